/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/ocf/hang.h"

#include "agent/drivers/ocf/io.h"
#include "lib/util/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Most actions end before the first probe is due. */
#define PROBE_INTERVAL_US USEC_PER_SEC

static uint64_t get_timeout_us(const char *variable)
{
	const char *text = getenv(variable);

	return text ? ocf_scale(strtoull(text, NULL, 10) * USEC_PER_MSEC) : UINT64_MAX;
}

static void discard_output(const char *, size_t, void *)
{
}

void hang_watch_init(struct hang_watch *w, const struct ocf *o)
{
	*w = (struct hang_watch){
		.output = {.on_data = discard_output},
		.probe_at = ha_time_add(clock_boottime(),
					replication_is_silent(o) ? 0 : PROBE_INTERVAL_US)};
}

static void kill_instance(struct ocf *o, uint64_t silent_us)
{
	json_t *reason = json_sprintf("it did not answer for %" PRIu64 " s and was killed",
				      (uint64_t)(silent_us / USEC_PER_SEC));

	o->killed = true;
	(void)json_object_set_new(o->step_state, "killed", reason);
	/* Save first, so that the stop can report the reason even if this process is aborted. */
	if (ocf_save_step_state(o) < 0)
		(void)fprintf(stderr, "%s, ignoring\n", o->errmsg);
	proc_cgroup_kill_others(o->run_directory, o->resource);
}

/*
 * Kills the instance if it is hung, and returns whether it did. An instance that may have the only
 * usable data, or that is working, gets the longer timeout.
 */
static bool kill_if_hung(const struct hang_watch *w, struct ocf *o, ha_time now)
{
	const ha_time silent_at = {(uint64_t)field_get_int(o->step_state, "silent_us")};
	uint64_t silent_us = ha_time_since(now, ha_time_min(w->probe_at, silent_at));
	bool idle = w->idle_us >= get_timeout_us(OCF_ENV_HANG_TIMEOUT);
	bool overdue = silent_us >= get_timeout_us(OCF_ENV_BUSY_TIMEOUT);
	_cleanup_json_ json_t *status = idle || overdue ? ocf_io_peek_status(o) : NULL;
	const struct ocf_context context = {.resource = o->resource, .status = status};
	const char *other = status ? ocf_find_intact_instance(&context, o->self) : NULL;

	if (!o->stops && (!status || field_get_bool(status, "maintenance")))
		return false;
	if (!overdue && !(idle && (o->stops || other)))
		return false;
	kill_instance(o, silent_us);
	return true;
}

static bool judge_unanswered_probe(struct hang_watch *w, struct ocf *o, const char *action,
				   ha_time now)
{
	enum proc_activity activity =
		proc_cgroup_sample_activity(o->run_directory, o->resource, w->probe.pid);
	uint64_t waited_us = ha_time_since(now, w->probe_at);

	w->idle_us = activity == PROC_ACTIVITY_IDLE ? w->idle_us + HANG_POLL_MS * USEC_PER_MSEC : 0;
	if (waited_us < ocf_scale(OCF_CHECK_TIMEOUT_US))
		return false;
	replication_set_silent(o, w->probe_at.us);
	if (o->reconciles && !o->was_silent && strcmp(action, "monitor") == 0)
		return true;
	/* Without known processes, the instance is left to the timeouts of holdfastd (G48). */
	return activity != PROC_ACTIVITY_UNKNOWN &&
	       waited_us >= get_timeout_us(OCF_ENV_HANG_TIMEOUT) && kill_if_hung(w, o, now);
}

bool hang_watch_poll(struct hang_watch *w, struct ocf *o, const char *action)
{
	const struct proc_program program = {
		.argv = o->check, .env = environ, .dies_with_parent = true};
	ha_time now = clock_boottime();

	if (w->probe.pid > 0) {
		proc_watch_process_events(&w->probe);
		if (w->probe.pid > 0)
			return judge_unanswered_probe(w, o, action, now);
		/* An error is an answer too. The agent decides whether the instance has failed. */
		replication_set_silent(o, 0);
		w->probe_at = ha_time_add(now, PROBE_INTERVAL_US);
	} else if (ha_time_reached(w->probe_at, now)) {
		w->probe_at = now;
		w->idle_us = 0;
		proc_watch_start(&w->probe, &program, &w->output);
	}
	return false;
}

void hang_watch_done(struct hang_watch *w)
{
	proc_watch_kill(&w->probe);
	proc_watch_wait(&w->probe);
}
