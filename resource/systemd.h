/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_SYSTEMD_H
#define HF_RESOURCE_SYSTEMD_H

/*
 * Resources of type systemd: units started and stopped over the system bus, as described in
 * org.freedesktop.systemd1(5). Nothing here waits: calls are asynchronous, and the end of a job is
 * told by the manager's signal JobRemoved.
 *
 * A start is good when its job is done and the unit is active then; a stop when the unit is
 * inactive or failed, or is not known at all. Everything else, a lost connection too, is a
 * failure: of a stop it means that the unit may be running.
 */

#include "include/event.h"
#include "util/cleanup.h"

#include <stdbool.h>
#include <stdint.h>
#include <systemd/sd-event.h>

struct systemd;

#define SYSTEMD_RUNTIME_DIR "/run/systemd/system"

struct systemd_config {
	const char *directory; /* of units until the next boot: SYSTEMD_FOLDER */
	sd_event *event;
	int64_t priority; /* of the event sources */
	/* Answer to systemd_run(), exactly one, never from within it. `result` is an enum
	 * resource_result. */
	void (*done)(uint32_t operation, uint8_t result, const char *text, void *userdata);
	/* A watched unit is inactive or has failed; never from within a call. Whose it is may have
	 * changed since. */
	void (*lost)(const char *unit, const char *text, void *userdata);
	/* Rule K18: the kernel ends what this process, the main one of a unit, sends and receives
	 * with the lease; else `why`. */
	bool (*is_isolated)(uint32_t process, char errmsg[static EVENT_TEXT_SIZE], void *userdata);
	/* Somebody else has started or stopped some unit. NULL: that does not matter. */
	void (*changed)(const char *unit, void *userdata);
	void *userdata;
};

/* Does not connect yet. -ENOMEM. */
_must_check_ int systemd_new(const struct systemd_config *config, struct systemd **ret);
/* Nothing is answered any more; jobs in progress go on. */
struct systemd *systemd_free(struct systemd *systemd);

/*
 * Starts or stops `unit` ("nginx.service", copied). -errno: nothing was asked, and no answer
 * follows.
 */
_must_check_ int systemd_start_stop_unit(struct systemd *systemd, uint32_t operation, const char *unit,
			     bool stop);
/*
 * The same for a unit under lease (rule K18): systemd puts the BPF program of this name at its
 * cgroup whenever it starts it. A start is good only if that holds its main process.
 */
_must_check_ int systemd_start_stop_isolated(struct systemd *systemd, uint32_t operation, const char *unit,
				  bool stop, const char *program);
/*
 * Only looks: the answer is bad if the unit is inactive or has failed, and UNCONFIRMED if
 * systemd does not say. -errno: nothing was asked.
 */
_must_check_ int systemd_probe_unit(struct systemd *systemd, uint32_t operation, const char *unit);
/* The same, and systemd is told of the program, which takes it a moment the first time. */
_must_check_ int systemd_probe_isolated_unit(struct systemd *systemd, uint32_t operation, const char *unit,
				   const char *program);
/* From now on it is told when `unit` stops and is not started again at once, but for what is done
 * by operations. `number` is the caller's. */
void systemd_watch_unit(struct systemd *systemd, uint16_t number, const char *unit);
/* A watched unit is under lease: it is lost, too, when that holds it no more. */
void systemd_watch_isolation(struct systemd *systemd, uint16_t number);
void systemd_unwatch_unit(struct systemd *systemd, uint16_t number);
/* Only within `done`, for a unit that is inactive or has failed: the cgroup that systemd has not
 * released, because processes remain in it. NULL: there is none. */
const char *systemd_remaining_cgroup(const struct systemd *systemd);
/* Cancels the job of an operation; it is answered as timed out, at once. */
void systemd_cancel_operation(struct systemd *systemd, uint32_t operation);

#endif
