/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Polls the routing daemon, and tells holdfastd whether routed floating IPs can be announced. */
#include "agent/drivers/bgp/helper.h"

#include "agent/drivers/bgp/query.h"
#include "lib/net/loopback.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>

#define POLL_INTERVAL_US (500 * USEC_PER_MSEC)
/* The number of addresses that one poll checks. Further addresses take turns. */
#define ADDRESSES_PER_POLL 16
/* The time that the routing daemon gets to follow an address, or to use a new session. */
#define ANNOUNCE_TIMEOUT_US (5 * USEC_PER_SEC)

struct announcement {
	bool held;
	ha_time wrong_since; /* zero if the announcement agrees with `held`, or is unknown */
	bool overdue;
};

struct watch {
	int guard; /* the socket to the guard */
	struct bgp_state state;
	struct bgp_settings settings;
	struct announcement announcements[NET_FIPS_MAX]; /* indexed like settings.routed */
	uint16_t next;					 /* the address to check next */
	struct bgp_report reported;
	ha_time reported_at;
};

static int update_settings(struct watch *w)
{
	const struct bgp_addresses before = w->settings.routed;
	_cleanup_close_ int lease = bgp_receive_settings(STDIN_FILENO, &w->settings);

	if (lease < 0)
		return lease;
	for (uint16_t i = 0; i < w->settings.routed.n; i++)
		if (i >= before.n || !net_ip_equal(&before.list[i], &w->settings.routed.list[i]))
			w->announcements[i] = (struct announcement){0};
	return file_send_with_fds(w->guard, &w->settings, sizeof w->settings,
				  (struct passed_fds){1, {lease}});
}

static void record_announcement(struct announcement *a, bool wrong)
{
	const ha_time now = clock_boottime();

	if (!wrong)
		a->wrong_since = HA_TIME_ZERO;
	else if (!a->wrong_since.us)
		a->wrong_since = now;
	a->overdue = wrong && ha_time_since(now, a->wrong_since) >= ANNOUNCE_TIMEOUT_US;
}

static bool is_held(const struct net_ip *held, int n, const struct net_ip *ip)
{
	for (int i = 0; i < n; i++)
		if (net_ip_equal(&held[i], ip))
			return true;
	return false;
}

/*
 * An established session is not enough. An export filter may reject the address, and a static route
 * may announce it from a node that does not hold it.
 */
static void check_announcements(struct watch *w)
{
	const struct bgp_addresses *routed = &w->settings.routed;
	_cleanup_free_ struct net_ip *held = NULL;
	const int n_held = loopback_list_expiring_addresses(&held);
	const uint16_t first = w->next;
	unsigned int budget = ADDRESSES_PER_POLL;

	for (uint16_t k = 0; k < routed->n; k++) {
		const uint16_t i = (uint16_t)((first + k) % routed->n);
		struct announcement *a = &w->announcements[i];
		int r;

		if (a->held != is_held(held, n_held, &routed->list[i]))
			*a = (struct announcement){.held = !a->held};
		if (budget == 0)
			continue;
		r = bgp_query_announced(&w->state, &routed->list[i]);
		record_announcement(a, a->held ? r == 0 : r > 0);
		budget = r == -ETIMEDOUT ? 0 : budget - 1;
		w->next = i + 1;
	}
}

static void poll_and_report(struct watch *w)
{
	struct bgp_report report;
	const char *remedy;
	ha_time now;

	memset(&report, 0, sizeof report); /* including the padding, for memcmp() */
	bgp_query_sessions(&w->state);
	check_announcements(w);
	for (enum bgp_family family = 0; family < BGP_FAMILY_COUNT_; family++)
		if (!bgp_find_problem(&w->state, family, report.problem[family], &remedy))
			memset(report.problem[family], 0, EVENT_TEXT_SIZE);
	report.frozen = w->state.zebra.error < 0;
	for (uint16_t i = 0; i < w->settings.routed.n; i++) {
		struct bgp_addresses *set =
			w->announcements[i].held ? &report.unannounced : &report.stale;

		if (w->announcements[i].overdue)
			set->list[set->n++] = w->settings.routed.list[i];
	}
	now = clock_boottime();
	if (bgp_report_equal(&report, &w->reported) &&
	    ha_time_since(now, w->reported_at) < BGP_REPORT_INTERVAL_US)
		return;
	/* If a stalled daemon has let the socket fill up, the next poll tries again. */
	if (send(STDIN_FILENO, &report, sizeof report, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return;
	w->reported = report;
	w->reported_at = now;
}

int bgp_watch_run(const char *run_directory)
{
	_cleanup_free_ struct watch *w = calloc(1, sizeof *w);
	_cleanup_close_ int guard = bgp_guard_start(run_directory);
	int r;

	if (!w || guard < 0)
		return w ? guard : -ENOMEM;
	w->guard = guard;
	bgp_state_init(&w->state);
	r = update_settings(w);
	while (r >= 0) {
		struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN},
				       {.fd = guard, .events = POLLIN}};

		poll_and_report(w);
		if (poll(fds, 2, POLL_INTERVAL_US / USEC_PER_MSEC) <= 0)
			continue;
		/* If the guard has died, exit, so that the daemon restarts both processes. */
		r = fds[1].revents ? -ECHILD : update_settings(w);
	}
	return r == -EPIPE ? 0 : r;
}
