/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs an action of the resource agent, and watches the instance meanwhile. */
#include "agent/drivers/ocf/hang.h"
#include "agent/drivers/ocf/io.h"
#include "lib/util/clock.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

/* Copies the agent's output to standard error. The agent is given a pipe, as under Pacemaker. */
static void forward_to_stderr(const char *data, size_t n, void *)
{
	(void)fwrite(data, 1, n, stderr);
}

static bool has_primary_changed(const struct ocf *o)
{
	_cleanup_json_ json_t *status = ocf_io_peek_status(o);
	const struct ocf_context now = {.resource = o->resource, .status = status};

	return status && strcmp(ocf_promoted_node(&now), ocf_promoted_node(OCF_CONTEXT(o))) != 0;
}

/*
 * Waits for an action of the agent of a clone with a replication check. Returns false if the action
 * must be aborted, because the instance does not answer (G89), or because a replica is being
 * notified of a primary that has disappeared. The redis agent would wait forever for a connection
 * to that primary, which would prevent the primary's restart (G79).
 */
static bool await_action(struct ocf *o, struct proc_watch *watch, const char *action)
{
	bool follows = strcmp(action, "notify") == 0 && *ocf_promoted_node(OCF_CONTEXT(o)) &&
		       !field_get_bool(o->step_state, "promoted");
	ha_time check_at = ha_time_add(clock_boottime(), HANG_POLL_MS * USEC_PER_MSEC);
	_cleanup_(hang_watch_done) struct hang_watch hang;

	hang_watch_init(&hang, o);
	while (watch->pid > 0) {
		struct pollfd fds[] = {{.fd = watch->pidfd, .events = POLLIN},
				       {.fd = watch->output, .events = POLLIN}};

		if (ha_time_reached(check_at, clock_boottime())) {
			if ((follows && has_primary_changed(o)) ||
			    (!o->starts && !o->killed && hang_watch_poll(&hang, o, action)))
				return false;
			check_at = ha_time_add(clock_boottime(), HANG_POLL_MS * USEC_PER_MSEC);
		}
		(void)poll(fds, 2, ha_time_poll_timeout_ms(check_at, clock_boottime()));
		proc_watch_process_events(watch);
	}
	return true;
}

int ocf_io_run_agent(struct ocf *o, const char *action)
{
	char *argv[] = {o->agent, (char *)(uintptr_t)action, NULL};
	const struct proc_program program = {.argv = argv,
					     .env = environ,
					     .dies_with_parent = true,
					     .shares_process_group = true};
	struct proc_output output = {.on_data = forward_to_stderr};
	struct proc_watch watch;

	proc_watch_start(&watch, &program, &output);
	if (o->check && !await_action(o, &watch, action)) {
		proc_kill_tree(watch.pid);
		proc_watch_wait(&watch);
		return 1;
	}
	proc_watch_wait(&watch);
	if (watch.result.outcome == PROC_EXITED)
		return watch.result.code;
	ocf_io_report_reason(watch.result.text);
	return 1;
}
