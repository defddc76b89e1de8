/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Deletes outdated UDP flows from connection tracking (TC9). Netfilter chooses the NAT of a flow at
 * its first packet, and a client that keeps sending keeps that choice alive.
 */
#include "agent/helpers/tcp/helper.h"

#include "lib/util/clock.h"

/* A container runtime may add its NAT rules some time after its unit counts as started. */
#define SWEEP_PERIOD_US	  (10 * USEC_PER_SEC)
#define SWEEP_INTERVAL_US (2 * USEC_PER_SEC)

void tcp_schedule_udp_sweeps(struct tcp_helper *h, struct tcp_watched_address *a,
			     const struct tcp_address *old)
{
	bool arrived = old->state == TCP_ADDRESS_ABSENT;

	if (a->settings.state != TCP_ADDRESS_HELD) {
		a->sweep_until = HA_TIME_ZERO;
	} else if (arrived || a->settings.n_online > old->n_online) {
		/* A helper that has just started finds addresses whose flows are in use. */
		a->flows_outdated |= arrived && h->address;
		h->sweep_at = clock_boottime();
		a->sweep_until = ha_time_add(h->sweep_at, SWEEP_PERIOD_US);
	}
}

static bool is_outdated(const struct udp_flow *flow, const void *helper)
{
	const struct tcp_watched_address *a = tcp_find_address(helper, &flow->destination);

	return a && a->sweep_until.us &&
	       (a->flows_outdated || (!flow->forwarded && !flow->replied));
}

void tcp_sweep_udp_flows(struct tcp_helper *h, ha_time now)
{
	int r = h->settings.list_forwarded && tcp_kernel_tracks_connections()
			? tcp_kernel_delete_udp_flows(is_outdated, h)
			: 0;

	if (r < 0)
		tcp_report_problem(h, TCP_PROBLEM_TRACKING,
				   "cannot delete outdated UDP flows from connection tracking: %s",
				   strerror(-r));
	h->sweep_at = HA_TIME_NEVER;
	for (size_t i = 0; i < h->settings.n_addresses; i++) {
		struct tcp_watched_address *a = &h->address[i];

		a->flows_outdated = false;
		if (ha_time_reached(a->sweep_until, now))
			a->sweep_until = HA_TIME_ZERO;
		else
			h->sweep_at = ha_time_add(now, SWEEP_INTERVAL_US);
	}
}
