/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The schedule of a monitor and the evaluation of its checks: initial grace period, interval,
 * timeout and retries (docs/design/operations.md, M1 and M3).
 */
#include "agent/helpers/monitor/plan.h"

/* A check counts as late only if its delay exceeds both this time and a tenth of its interval. */
#define LATE_MIN_US (50 * USEC_PER_MSEC)
/* Significant bits of a duration in the histogram: eight buckets for each power of two. */
#define STEP_BITS 3
#define STEPS	  (1U << STEP_BITS)
/* When the histogram holds this many samples, all counts are halved, so that old samples fade. */
#define KEEP_MAX 8192

/* ---- schedule ---- */

/*
 * Returns the offset of a monitor's checks within the interval, in 65536ths of the interval. The
 * offset is the monitor's index with its bits reversed, which spreads any number of monitors
 * evenly.
 */
static uint32_t slot_to_offset(uint16_t slot)
{
	uint32_t r = 0;

	for (unsigned int i = 0; i < 16; i++)
		if (slot & (1U << i))
			r |= 1U << (15 - i);
	return r;
}

void monitor_plan_init(struct monitor_plan *plan, const struct monitor_plan_config *config)
{
	*plan = (struct monitor_plan){.config = *config,
				      .phase = MONITOR_STOPPED,
				      .ratio = 1,
				      .status = MONITOR_OFFLINE,
				      .due = HA_TIME_NEVER};
}

void monitor_plan_start(struct monitor_plan *plan, bool wait, ha_time now)
{
	uint64_t over_us = plan->config.interval_us;

	if (over_us > MONITOR_SPREAD_US)
		over_us = MONITOR_SPREAD_US;
	plan->phase = MONITOR_WAITING;
	plan->first = true;
	plan->failures = 0;
	plan->good = 0;
	plan->status = MONITOR_OFFLINE;
	plan->busy_until = HA_TIME_NEVER;
	plan->grace_until = ha_time_add(now, wait ? plan->config.first_wait_us : 0);
	plan->due = ha_time_add(now, over_us * slot_to_offset(plan->config.slot) / 65536);
}

void monitor_plan_stop(struct monitor_plan *plan)
{
	plan->phase = MONITOR_STOPPED;
	plan->status = MONITOR_OFFLINE;
	plan->due = HA_TIME_NEVER;
}

void monitor_plan_set_timeout_ratio(struct monitor_plan *plan, uint16_t ratio)
{
	plan->ratio = ratio ? ratio : 1;
}

void monitor_plan_schedule_early(struct monitor_plan *plan, ha_time now)
{
	uint64_t apart_us = MONITOR_EXPEDITE_US;
	ha_time at;

	if (plan->phase != MONITOR_WAITING || plan->first)
		return;
	if (apart_us > plan->config.interval_us)
		apart_us = plan->config.interval_us;
	at = ha_time_max(now, ha_time_add(plan->started, apart_us));
	plan->due = ha_time_min(plan->due, at);
}

uint64_t monitor_plan_timeout_us(const struct monitor_plan *plan)
{
	return ha_time_scale(plan->config.timeout_us, plan->ratio);
}

ha_time monitor_plan_deadline(const struct monitor_plan *plan)
{
	switch (plan->phase) {
	case MONITOR_WAITING:
		return plan->due;
	case MONITOR_CHECKING:
		return ha_time_add(plan->started, monitor_plan_timeout_us(plan));
	case MONITOR_STOPPED:
	default:
		return HA_TIME_NEVER;
	}
}

uint64_t monitor_plan_begin_check(struct monitor_plan *plan, ha_time now)
{
	uint64_t late_us = ha_time_since(now, plan->due);

	plan->phase = MONITOR_CHECKING;
	plan->started = now;
	plan->first = false;
	return late_us;
}

/*
 * Schedules the next check one interval after the scheduled start of the last one, so that delays
 * do not accumulate. Missed checks are skipped.
 */
static void schedule_next_check(struct monitor_plan *plan, ha_time now)
{
	plan->phase = MONITOR_WAITING;
	plan->due = ha_time_max(ha_time_add(plan->due, plan->config.interval_us), now);
}

/* ---- results ---- */

static bool update_status(struct monitor_plan *plan, enum monitor_status status, bool force)
{
	bool must_report = plan->status != status || force;

	plan->status = status;
	return must_report;
}

bool monitor_plan_is_in_grace_period(const struct monitor_plan *plan, ha_time now)
{
	return plan->status == MONITOR_OFFLINE && ha_time_before(now, plan->grace_until);
}

void monitor_plan_end_grace_period(struct monitor_plan *plan)
{
	plan->grace_until = HA_TIME_ZERO;
}

static void schedule_startup_recheck(struct monitor_plan *plan, ha_time now)
{
	ha_time soon = ha_time_max(now, ha_time_add(plan->started, MONITOR_START_US));

	plan->due = ha_time_min(plan->due, soon);
}

/*
 * Counts a failure, and raises an error once the retries are used up. Returns whether to report the
 * status.
 */
static bool record_failed_check(struct monitor_plan *plan, enum monitor_outcome outcome)
{
	bool timed_out = outcome == MONITOR_TIMED_OUT;
	bool at_once =
		outcome == MONITOR_IMPOSSIBLE || (timed_out && !plan->config.retry_on_timeout);

	plan->failures++;
	plan->good = 0;
	if (!at_once && plan->failures <= plan->config.retries)
		/*
		 * Retries remain, so report only a warning. An existing error is not downgraded; it
		 * persists until a check succeeds.
		 */
		return plan->status != MONITOR_ERROR && update_status(plan, MONITOR_CAUTION, false);
	plan->failures = 0;
	if (timed_out && !plan->config.recover_on_timeout)
		return plan->status != MONITOR_ERROR && update_status(plan, MONITOR_CAUTION, true);
	plan->failed = true;
	return update_status(plan, MONITOR_ERROR, true);
}

/* A restart does not help an overloaded server, and can cost it data or a long recovery (M12). */
static bool is_excused_as_busy(struct monitor_plan *plan, ha_time now)
{
	plan->busy_until = ha_time_min(
		plan->busy_until,
		ha_time_add(now, ha_time_scale(plan->config.progress_timeout_us, plan->ratio)));
	return plan->busy && ha_time_before(now, plan->busy_until);
}

bool monitor_plan_end_check(struct monitor_plan *plan, enum monitor_outcome outcome, ha_time now)
{
	schedule_next_check(plan, now);
	if (outcome != MONITOR_GOOD && outcome != MONITOR_IMPOSSIBLE &&
	    monitor_plan_is_in_grace_period(plan, now)) {
		schedule_startup_recheck(plan, now);
		return false;
	}
	if (outcome != MONITOR_GOOD && outcome != MONITOR_IMPOSSIBLE &&
	    is_excused_as_busy(plan, now)) {
		plan->failures = 0;
		plan->good = 0;
		return plan->status != MONITOR_ERROR && update_status(plan, MONITOR_CAUTION, false);
	}
	if (outcome != MONITOR_GOOD)
		return record_failed_check(plan, outcome);
	plan->failures = 0;
	plan->busy_until = HA_TIME_NEVER;
	if (plan->failed && ++plan->good < plan->config.rise)
		return false;
	plan->good = 0;
	plan->failed = false;
	return update_status(plan, MONITOR_NORMAL, false);
}

/* ---- statistics ---- */

/*
 * Returns the histogram bucket of a duration. The values 0 to 7 have a bucket each; above that,
 * each power of two is divided into eight buckets.
 */
static unsigned int duration_to_bucket(uint64_t us)
{
	unsigned int bits, bucket;

	if (us < STEPS)
		return (unsigned int)us;
	bits = 63 - (unsigned int)__builtin_clzll(us);
	bucket = (bits - STEP_BITS + 1) * STEPS +
		 ((unsigned int)(us >> (bits - STEP_BITS)) & (STEPS - 1));
	return bucket < MONITOR_DURATIONS ? bucket : MONITOR_DURATIONS - 1;
}

static uint64_t bucket_upper_bound(unsigned int bucket)
{
	unsigned int octave = bucket / STEPS;

	if (octave == 0)
		return bucket;
	return (((uint64_t)STEPS + bucket % STEPS + 1) << (octave - 1)) - 1;
}

static void halve_histogram(struct monitor_durations *d)
{
	d->n = 0;
	for (unsigned int i = 0; i < MONITOR_DURATIONS; i++) {
		d->count[i] /= 2;
		d->n += d->count[i];
	}
}

void monitor_stats_add_check(struct monitor_durations *d, enum monitor_outcome outcome, uint64_t us)
{
	struct monitor_stats *s = &d->stats;

	if (s->checks == 0 || us < s->min_us)
		s->min_us = us;
	if (us > s->max_us)
		s->max_us = us;
	s->last_us = us;
	s->checks++;
	s->failures += outcome != MONITOR_GOOD;
	s->timeouts += outcome == MONITOR_TIMED_OUT;
	d->sum_us += us;
	if (d->n >= KEEP_MAX)
		halve_histogram(d);
	d->count[duration_to_bucket(us)]++;
	d->n++;
}

void monitor_stats_add_lateness(struct monitor_durations *d, uint64_t late_us, uint64_t interval_us)
{
	if (late_us > d->stats.late_max_us)
		d->stats.late_max_us = late_us;
	if (late_us > LATE_MIN_US && late_us > interval_us / 10)
		d->stats.late++;
}

static uint64_t compute_p99(const struct monitor_durations *d)
{
	uint32_t above = d->n / 100; /* number of samples above the percentile */
	uint32_t seen = 0;

	for (unsigned int i = MONITOR_DURATIONS; i-- > 0;) {
		seen += d->count[i];
		if (seen > above)
			return bucket_upper_bound(i);
	}
	return 0;
}

void monitor_stats_summarize(const struct monitor_durations *d, struct monitor_stats *ret)
{
	*ret = d->stats;
	if (ret->checks == 0)
		return;
	ret->mean_us = d->sum_us / ret->checks;
	ret->p99_us = compute_p99(d);
	if (ret->p99_us > ret->max_us)
		ret->p99_us = ret->max_us;
}
