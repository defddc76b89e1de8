/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_SYSTEMD_H
#define HF_AGENT_RESOURCE_SYSTEMD_H

/*
 * Starts and stops systemd units over the system bus; see org.freedesktop.systemd1(5). Nothing here
 * blocks: calls are asynchronous, and the signal JobRemoved reports the end of a job.
 *
 * A start succeeds if the unit is active when its job has ended. A stop succeeds if the unit is
 * inactive, failed or unknown. Everything else is a failure, including a lost connection. After a
 * failed stop the unit may still be running.
 */

#include "include/event.h"
#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stdint.h>
#include <systemd/sd-event.h>

struct systemd;

#define SYSTEMD_RUNTIME_DIR "/run/systemd/system"

struct systemd_config {
	const char *directory; /* for runtime drop-ins: SYSTEMD_RUNTIME_DIR */
	sd_event *event;
	int64_t priority; /* of the event sources */
	/*
	 * Called exactly once for each systemd_start_stop_unit(), never from within it. `result` is
	 * an enum resource_result.
	 */
	void (*done)(uint32_t operation, uint8_t result, const char *text, void *userdata);
	/*
	 * Called when a watched unit has become inactive or failed, never from within a call. The
	 * unit may belong to another resource by then.
	 */
	void (*lost)(const char *unit, const char *text, void *userdata);
	/*
	 * Whether the kernel blocks the traffic of this main process of a unit when the lease
	 * expires (K18). Sets `errmsg` if not.
	 */
	bool (*is_isolated)(uint32_t process, char errmsg[static EVENT_TEXT_SIZE], void *userdata);
	/* Called when any unit was started or stopped outside Holdfast. May be NULL. */
	void (*changed)(const char *unit, void *userdata);
	void *userdata;
};

/* Does not connect yet. Returns 0 or -ENOMEM. */
_must_check_ int systemd_new(const struct systemd_config *config, struct systemd **ret);
/* Pending operations get no result. Their systemd jobs continue. */
struct systemd *systemd_free(struct systemd *systemd);

/*
 * Starts or stops `unit`, such as "nginx.service"; the name is copied. Returns -errno if no request
 * was sent, in which case no result follows.
 */
_must_check_ int systemd_start_stop_unit(struct systemd *systemd, uint32_t operation,
					 const char *unit, bool stop);
/*
 * Like systemd_start_stop_unit(), for an isolated unit (K18). systemd attaches the BPF program at
 * path `program` to the unit's cgroup at every start. A start succeeds only if the program applies
 * to the main process.
 */
_must_check_ int systemd_start_stop_isolated(struct systemd *systemd, uint32_t operation,
					     const char *unit, bool stop, const char *program);
/*
 * Queries the state of a unit. The result is a failure if the unit is inactive or failed, and
 * UNCONFIRMED if systemd returns an error. Returns -errno if no request was sent.
 */
_must_check_ int systemd_probe_unit(struct systemd *systemd, uint32_t operation, const char *unit);
/*
 * Like systemd_probe_unit(), but also configures the BPF program in systemd, which takes a moment
 * the first time.
 */
_must_check_ int systemd_probe_isolated_unit(struct systemd *systemd, uint32_t operation,
					     const char *unit, const char *program);
/*
 * Calls `lost` whenever `unit` stops and is not restarted at once, except during our own
 * operations. `number` is the caller's key for the watch.
 */
void systemd_watch_unit(struct systemd *systemd, uint16_t number, const char *unit);
/* Also calls `lost` if the watched unit is no longer isolated by the BPF program. */
void systemd_watch_isolation(struct systemd *systemd, uint16_t number);
void systemd_unwatch_unit(struct systemd *systemd, uint16_t number);
/* Only within `done`, for a unit that is inactive or has failed: the cgroup that systemd has not
 * released, because processes remain in it. NULL: there is none. */
const char *systemd_remaining_cgroup(const struct systemd *systemd);
/* Cancels the job of an operation, and immediately reports a timeout. */
void systemd_cancel_operation(struct systemd *systemd, uint32_t operation);

#endif
