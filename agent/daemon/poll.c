/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The daemon's poll loop. Heartbeat sockets, which wake it hundreds of times per second, are polled
 * directly. All other descriptors belong to sd-event, which is run only if one of them is ready or
 * an iteration handled more than routine heartbeats.
 */
#include "agent/daemon/agent.h"

#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <systemd/sd-event.h>

#define POLL_TIMEOUT_MAX_US USEC_PER_SEC
#define TIMER_ACCURACY_US   1 /* 0 would mean sd-event's default, a quarter of a second */

/* ---- system suspend ---- */

static int on_boottime_timer(sd_event_source *source, uint64_t, void *userdata)
{
	struct daemon_context *ctx = userdata;
	int r = sd_event_source_set_time(source, clock_boottime().us + 2 * POLL_TIMEOUT_MAX_US);

	ctx->run_iteration(ctx);
	return r;
}

/*
 * Adds a timer that wakes the loop as soon as the machine resumes from suspend. The timeout of
 * poll() does not advance during suspend, but CLOCK_BOOTTIME does.
 */
static int add_suspend_wakeup_timer(struct agent *agent)
{
	sd_event_source *timer = NULL;
	int r = sd_event_add_time(agent->ctx.event, &timer, CLOCK_BOOTTIME, 0, TIMER_ACCURACY_US,
				  on_boottime_timer, agent);

	if (r >= 0)
		r = sd_event_source_set_enabled(timer, SD_EVENT_ON);
	if (r >= 0)
		r = sd_event_source_set_priority(timer, AGENT_PRIORITY_TIMER);
	if (r >= 0)
		r = sd_event_source_set_floating(timer, 1);
	sd_event_source_unref(timer);
	return r;
}

/* ---- heartbeats ---- */

/*
 * Waits for heartbeats and processes them, with priority over all other work. Returns when sd-event
 * may have work to do, or after one pass if `event_pending` is set.
 */
static int poll_heartbeats(struct agent *agent, bool event_pending)
{
	struct pollfd fds[2 + LINKS_MAX] = {
		{.fd = sd_event_get_fd(agent->ctx.event), .events = POLLIN}, {.events = POLLIN}};

	agent->needs_full_pass = event_pending;
	do {
		uint64_t us = event_pending ? 0 : ha_time_since(agent->wake_at, clock_boottime());
		struct timespec wait = {.tv_sec = us >= POLL_TIMEOUT_MAX_US,
					.tv_nsec = us >= POLL_TIMEOUT_MAX_US ? 0 : 1000 * (long)us};
		nfds_t links = agent->rx_batching ? 0 : hb_udp_get_pollfds(agent->lan, fds + 2);
		int ready;

		fds[1].fd = datapath_wakeup_fd(&agent->bpf);
		ready = ppoll(fds, 2 + links, &wait, NULL);
		if (ready < 0)
			return errno == EINTR ? 0 : -errno;
		if (fds[1].revents)
			datapath_ack_wakeup(&agent->bpf);
		if (ready > (fds[0].revents ? 1 : 0) ||
		    ha_time_reached(agent->wake_at, clock_boottime()))
			loop_run_heartbeat_iteration(agent);
	} while (!agent->needs_full_pass && !fds[0].revents);
	return 0;
}

/* ---- main loop ---- */

static int poll_and_dispatch_once(struct agent *agent)
{
	sd_event *event = agent->ctx.event;
	int ready, r;

	loop_reload_if_due(agent);
	ready = sd_event_prepare(event);
	if (ready < 0)
		return ready;
	r = poll_heartbeats(agent, ready > 0);
	if (r >= 0 && !ready)
		ready = sd_event_wait(event, 0);
	if (r < 0 || ready <= 0)
		return r < 0 ? r : ready;
	/* update the lease first, because the next handler may query it */
	if (core_is_offload_idle(agent->ctx.core))
		loop_run_iteration(&agent->ctx);
	/* the handler may change any state, so the next iteration must run all modules */
	agent->full_pass_at = HA_TIME_ZERO;
	status_shm_invalidate(agent->api.shm);
	r = sd_event_dispatch(event);
	/*
	 * The handler may have forwarded a request to the manager process. Wake up in time for that
	 * request's timeout.
	 */
	agent->modules_due_at = ha_time_min(agent->modules_due_at, api_deadline(&agent->api));
	agent->wake_at =
		ha_time_min(agent->wake_at, ha_time_max(agent->modules_due_at, clock_boottime()));
	return r;
}

int poll_run_main_loop(struct agent *agent)
{
	int r = add_suspend_wakeup_timer(agent), code = AGENT_EXIT_FAILURE;

	if (r >= 0)
		loop_run_first_iteration(agent);
	while (r >= 0 && sd_event_get_state(agent->ctx.event) != SD_EVENT_FINISHED)
		r = poll_and_dispatch_once(agent);
	if (r >= 0)
		r = sd_event_get_exit_code(agent->ctx.event, &code);
	if (r < 0)
		log_err("the event loop failed: %s", strerror(-r));
	return code;
}
