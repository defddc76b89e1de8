/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_SYSTEMD_H
#define HF_LIB_RESOURCE_SYSTEMD_H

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
	/* directory for runtime drop-in files, normally SYSTEMD_RUNTIME_DIR */
	const char *directory;
	sd_event *event;
	int64_t priority; /* sd-event priority of this module's event sources */
	/*
	 * Reports the result of an operation. Called exactly once for each
	 * systemd_start_stop_unit(), and never from within that call. `result` is an enum
	 * resource_result.
	 */
	void (*done)(uint32_t operation, uint8_t result, const char *text, void *userdata);
	/*
	 * Called when a watched unit has become inactive or has failed. It is called from the event
	 * loop, never from within a function of this module. The unit may belong to another
	 * resource by then.
	 */
	void (*lost)(const char *unit, const char *text, void *userdata);
	/*
	 * Called when a watched unit runs again after a failure, without our help. `down_us` is not
	 * 0. May be NULL.
	 */
	void (*repaired)(const char *unit, uint64_t down_us, const char *text, void *userdata);
	/* Called, possibly repeatedly, as soon as a watched unit is not running. May be NULL. */
	void (*interrupted)(const char *unit, void *userdata);
	/*
	 * Called when any unit was started or stopped outside Holdfast. `unit` is NULL if changes
	 * may have been missed. May be NULL.
	 */
	void (*changed)(const char *unit, void *userdata);
	/* Called when an assertion has kept a unit from starting outside Holdfast. May be NULL. */
	void (*refused)(const char *unit, void *userdata);
	/* Whether the unit is a resource, which is not stopped along with another. May be NULL. */
	bool (*is_resource)(const char *unit, void *userdata);
	/* Whether the daemon is shutting down, possibly with its machine. May be NULL. */
	bool (*is_leaving)(void *userdata);
	void *userdata;
};

/* Creates the systemd client, without connecting to the bus yet. Returns 0 or -ENOMEM. */
_must_check_ int systemd_new(const struct systemd_config *config, struct systemd **ret);
/*
 * Frees the systemd client and returns NULL. Pending operations report no result, but their systemd
 * jobs continue.
 */
struct systemd *systemd_free(struct systemd *systemd);

/*
 * Starts or stops `unit`, such as "nginx.service"; the name is copied. Returns -errno if no request
 * was sent, in which case no result follows.
 */
_must_check_ int systemd_start_stop_unit(struct systemd *systemd, uint32_t operation,
					 const char *unit, bool stop);

/*
 * If `unit` is a timer, makes its next start wait until its stamp has been fetched from the other
 * nodes through the daemon's `socket` (G39d). A failure is only logged.
 */
void systemd_prepare_timer(struct systemd *systemd, const char *unit, const char *socket);

/* The `flags` of an isolated unit. */
#define SYSTEMD_PRIVATE_MOUNTS 1U /* The unit gets its own mount namespace (K24). */
#define SYSTEMD_BEST_EFFORT    2U /* It may run without the filter (K26). */

/*
 * Like systemd_start_stop_unit(), but starts an isolated unit, whose traffic is blocked when the
 * node's lease expires (K18). systemd attaches the BPF program at the path `program` to the unit's
 * cgroup at every start. It starts the unit even if that fails, so the caller must check.
 */
_must_check_ int systemd_start_isolated_unit(struct systemd *systemd, uint32_t operation,
					     const char *unit, const char *program,
					     unsigned int flags);
/*
 * Queries the state of a unit. The result is a failure if the unit is inactive or failed, and
 * UNCONFIRMED if systemd returns an error. Returns -errno if no request was sent.
 */
_must_check_ int systemd_probe_unit(struct systemd *systemd, uint32_t operation, const char *unit);
/*
 * Like systemd_probe_unit(), but also configures systemd to attach the BPF program at the path
 * `program` to the unit. The first call reloads systemd, which is slow.
 */
_must_check_ int systemd_probe_isolated_unit(struct systemd *systemd, uint32_t operation,
					     const char *unit, const char *program,
					     unsigned int flags);
/* Undoes the configuration of an isolated unit. A failure is only logged. */
void systemd_end_isolation(struct systemd *systemd, const char *unit);
/*
 * Watches `unit`, and calls the callback `lost` whenever the unit stops and is not restarted at
 * once. Stops during Holdfast's own operations are ignored. `number` is the caller's key for the
 * watch.
 */
void systemd_watch_unit(struct systemd *systemd, uint16_t number, const char *unit);
void systemd_unwatch_unit(struct systemd *systemd, uint16_t number);
/*
 * Whether the watched unit was seen to stop running while systemd had no job for it, as after an
 * exit or a signal, and has not run since. False if the watch has missed the stop (G98).
 */
bool systemd_unit_ended_by_itself(const struct systemd *systemd, uint16_t number);
/*
 * Whether a job that Holdfast has not caused is stopping the watched unit, or has stopped it
 * (G98a). Returns true only once for each stop.
 */
bool systemd_take_stop_job(struct systemd *systemd, uint16_t number);
/*
 * Returns the cgroup of an inactive or failed unit if systemd has not released it because processes
 * remain in it, and NULL otherwise. May be called only from the callback `done`.
 */
const char *systemd_remaining_cgroup(const struct systemd *systemd);
/* Cancels the job of an operation, and immediately reports a timeout. */
void systemd_cancel_operation(struct systemd *systemd, uint32_t operation);

#endif
