/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * How the agent waits. It has two kinds of descriptors: those of heartbeats, which wake it up some
 * hundred times a second, and all others, which the event loop has. Only if one of the latter is
 * ready, or a turn was about more than heartbeats, the event loop is asked.
 */
#include "agent/agent.h"

#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <systemd/sd-event.h>

#define WAIT_US		  USEC_PER_SEC /* at most */
#define TIMER_ACCURACY_US 1	       /* 0 would mean sd-event's default, a quarter of a second */

/* ---- sleep ---- */

static int on_timer(sd_event_source *source, uint64_t, void *userdata)
{
	struct host *host = userdata;
	int r = sd_event_source_set_time(source, clock_boot().us + 2 * WAIT_US);

	host->turn(host);
	return r;
}

/* The time that poll() waits for stands still while the machine sleeps. This timer does not: it is
 * due at once when the machine wakes up. */
static int add_timer(struct agent *agent)
{
	sd_event_source *timer = NULL;
	int r = sd_event_add_time(agent->host.event, &timer, CLOCK_BOOTTIME, 0, TIMER_ACCURACY_US,
				  on_timer, agent);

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
 * Heartbeats come before all else. Returns when the event loop may have something to do: at once if
 * it `has` already.
 */
static int serve_beats(struct agent *agent, bool has)
{
	struct pollfd fds[2 + LINKS_MAX] = {
		{.fd = sd_event_get_fd(agent->host.event), .events = POLLIN}, {.events = POLLIN}};

	agent->news = has;
	do {
		uint64_t us = has ? 0 : ha_time_since(agent->armed, clock_boot());
		struct timespec wait = {.tv_sec = us >= WAIT_US,
					.tv_nsec = us >= WAIT_US ? 0 : 1000 * (long)us};
		nfds_t links = agent->looks ? 0 : hb_lan_poll(agent->lan, fds + 2);
		int ready;

		fds[1].fd = kernel_bell_fd(&agent->kernel);
		ready = ppoll(fds, 2 + links, &wait, NULL);
		if (ready < 0)
			return errno == EINTR ? 0 : -errno;
		if (fds[1].revents)
			kernel_bell_heard(&agent->kernel);
		if (ready > (fds[0].revents ? 1 : 0) || ha_time_reached(agent->armed, clock_boot()))
			loop_beat(agent);
	} while (!agent->news && !fds[0].revents);
	return 0;
}

/* ---- all ---- */

static int turn_once(struct agent *agent)
{
	sd_event *event = agent->host.event;
	int ready, r;

	loop_reload(agent);
	ready = sd_event_prepare(event);
	if (ready < 0)
		return ready;
	r = serve_beats(agent, ready > 0);
	if (r >= 0 && !ready)
		ready = sd_event_wait(event, 0);
	if (r < 0 || ready <= 0)
		return r < 0 ? r : ready;
	if (core_sleeps(agent->host.core)) /* whoever is served now may ask about its lease */
		loop_turn(&agent->host);
	agent->whole_at = HA_TIME_ZERO; /* whoever is served now may change anything */
	board_spoil(agent->api.board);
	r = sd_event_dispatch(event);
	/* a question may have been handed to the manager outside of a turn */
	agent->others_at = ha_time_min(agent->others_at, api_deadline(&agent->api));
	agent->armed = ha_time_min(agent->armed, ha_time_max(agent->others_at, clock_boot()));
	return r;
}

int wait_run(struct agent *agent)
{
	int r = add_timer(agent), code = AGENT_EXIT_FAILURE;

	if (r >= 0)
		loop_begin(agent);
	while (r >= 0 && sd_event_get_state(agent->host.event) != SD_EVENT_FINISHED)
		r = turn_once(agent);
	if (r >= 0)
		r = sd_event_get_exit_code(agent->host.event, &code);
	if (r < 0)
		log_err("the event loop failed: %s", strerror(-r));
	return code;
}
