/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_MONITOR_PLAN_H
#define HF_AGENT_HELPERS_MONITOR_PLAN_H

/*
 * The schedule of a monitor and the evaluation of its checks: initial grace period, interval,
 * timeout and retries (docs/design/operations.md, M1 and M3). This module also keeps the statistics
 * of the checks. It does no I/O; the monitor process runs the checks.
 */

#include "include/ipc/monitor.h"
#include "lib/util/time.h"

/*
 * When several monitors start together, their first checks are staggered over at most this period.
 */
#define MONITOR_SPREAD_US USEC_PER_SEC
/* Minimum time between two checks when a kernel event triggers an early check. */
#define MONITOR_EXPEDITE_US (100 * USEC_PER_MSEC)
/* Check interval for a service that may still be starting. */
#define MONITOR_START_US USEC_PER_SEC

struct monitor_plan_config {
	uint64_t interval_us, timeout_us;
	/*
	 * The initial grace period. Failed checks do not count during this time, unless a check has
	 * already succeeded.
	 */
	uint64_t first_wait_us;
	uint64_t
		progress_timeout_us; /* how long the failed checks of a busy service do not count */
	uint8_t retries, rise;
	bool retry_on_timeout, recover_on_timeout;
	uint16_t slot; /* index among all monitors; it staggers their checks within the interval */
};

enum monitor_outcome {
	MONITOR_FAILED,
	MONITOR_GOOD,
	MONITOR_TIMED_OUT,
	MONITOR_IMPOSSIBLE, /* the check cannot run until an administrator fixes the cause */
};

/*
 * The phases of a monitor:
 *
 *   stopped --start--> waiting --due--> checking --end--> waiting ...
 *
 * A stop is possible in any phase. The monitor process ends a check that exceeds its
 * timeout as MONITOR_TIMED_OUT.
 */
enum monitor_phase { MONITOR_STOPPED, MONITOR_WAITING, MONITOR_CHECKING };

struct monitor_plan {
	struct monitor_plan_config config;
	enum monitor_phase phase;
	uint16_t ratio;	     /* timeout multiplier */
	ha_time due;	     /* scheduled time of the next check, or of the running one */
	ha_time started;     /* start of the running or last check */
	ha_time grace_until; /* end of the initial grace period */
	ha_time busy_until;  /* end of progress_timeout for the current series of failed checks */
	bool busy;	     /* the caller sets this before the end of a check (M12) */
	bool first;	     /* the first check has not begun yet */
	uint16_t failures;   /* number of failed checks in the current series of retries */
	uint8_t good;	     /* consecutive successful checks since an error */
	/* an error was reported and has not cleared; kept when the monitor is stopped */
	bool failed;
	enum monitor_status status; /* MONITOR_OFFLINE: there is no result yet */
};

void monitor_plan_init(struct monitor_plan *plan, const struct monitor_plan_config *config);
/* Starts the schedule from the beginning, with the initial grace period if `wait` is set. */
void monitor_plan_start(struct monitor_plan *plan, bool wait, ha_time now);
void monitor_plan_stop(struct monitor_plan *plan);
void monitor_plan_set_timeout_ratio(struct monitor_plan *plan, uint16_t ratio);
/*
 * Schedules the next check early, because the monitored object may have changed. Has no effect
 * before the first check.
 */
void monitor_plan_schedule_early(struct monitor_plan *plan, ha_time now);

/*
 * Returns whether the monitor is in its initial grace period, in which the service may still be
 * starting. During that period, a failed check is ignored and repeated soon (M3).
 */
bool monitor_plan_is_in_grace_period(const struct monitor_plan *plan, ha_time now);
void monitor_plan_end_grace_period(struct monitor_plan *plan);

/* Returns when the next check must begin, or when the running one times out. */
ha_time monitor_plan_deadline(const struct monitor_plan *plan);
/* Returns the timeout of one check, including the multiplier. */
uint64_t monitor_plan_timeout_us(const struct monitor_plan *plan);
/* Records the start of a check. Returns how late it is, in microseconds. */
uint64_t monitor_plan_begin_check(struct monitor_plan *plan, ha_time now);
/*
 * Records the end of a check. Returns true if the caller must report `plan->status`, together with
 * the reason that this check gave.
 */
bool monitor_plan_end_check(struct monitor_plan *plan, enum monitor_outcome outcome, ha_time now);

#define MONITOR_DURATIONS 256
struct monitor_durations {
	struct monitor_stats stats; /* the mean and the 99th percentile are not filled in here */
	uint64_t sum_us;
	uint32_t n; /* number of samples in the histogram `count` */
	uint16_t count[MONITOR_DURATIONS];
};

void monitor_stats_add_check(struct monitor_durations *d, enum monitor_outcome outcome,
			     uint64_t us);
/* Records that a check started `late_us` behind schedule. */
void monitor_stats_add_lateness(struct monitor_durations *d, uint64_t late_us,
				uint64_t interval_us);
void monitor_stats_summarize(const struct monitor_durations *d, struct monitor_stats *ret);

#endif
