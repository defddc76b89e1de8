/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Schedules the tickles for the stale connections of the addresses that this node has (TC5). */
#include "agent/helpers/tcp/helper.h"

#include "lib/util/file.h"

#include <errno.h>
#include <netinet/tcp.h>

#define TICKLES_PER_BURST 128
#define BURST_INTERVAL_US USEC_PER_MSEC
#define PASS_INTERVAL_MS  20 /* Tickles that are due within this time are sent in one pass. */
/* A pass begins with a new scan if the last one is older than this. */
#define SCAN_AGE_MAX_US (500 * USEC_PER_MSEC)

/*
 * Linux answers at most one invalid segment of a connection in 500 ms, so shorter pauses would be
 * useless. The last pauses cover a switch port that is slow to start forwarding.
 */
static const struct {
	bool syn;
	uint32_t pause_ms; /* until the next tickle */
} schedule[] = {{true, 600}, {false, 600}, {true, 1800}, {false, 7000}, {true, 20000}, {true, 0}};
#define TICKLES (sizeof schedule / sizeof *schedule)

static uint32_t to_ms(ha_time t)
{
	return (uint32_t)(t.us / USEC_PER_MSEC);
}

static ha_time get_due_time(const struct tcp_helper *h, const struct tcp_connection *c, ha_time now)
{
	const struct tcp_watched_address *a = tcp_find_address(h, &c->local);
	int32_t wait_ms = (int32_t)(c->due_ms - to_ms(now));

	if (!a || a->settings.state != TCP_ADDRESS_HELD || c->tickles == TICKLES)
		return HA_TIME_NEVER;
	if (c->tickles == 0)
		return ha_time_max(now, a->tickle_from);
	return wait_ms < PASS_INTERVAL_MS ? now
					  : ha_time_add(now, (uint32_t)wait_ms * USEC_PER_MSEC);
}

static ha_time get_earliest_due_time(const struct tcp_helper *h, ha_time now)
{
	ha_time earliest = HA_TIME_NEVER;

	for (size_t i = 0; i < h->stale.n; i++)
		earliest = ha_time_min(earliest, get_due_time(h, &h->stale.item[i], now));
	return earliest;
}

static void exclude_listener(const struct tcp_socket *s, void *helper)
{
	uint16_t port = ntohs(s->connection.local_port);

	((struct tcp_helper *)helper)->outgoing_ports[port / 8] &= (uint8_t) ~(1U << port % 8);
}

/*
 * The list does not say which end has opened a connection. The kernel takes the port of an outgoing
 * one from its ephemeral range, and no service listens on it (TC10).
 */
static void find_outgoing_ports(struct tcp_helper *h)
{
	char range[32] = "32768 60999", *rest;
	unsigned long first, last;

	(void)file_read_line("/proc/sys/net/ipv4/ip_local_port_range", range, sizeof range);
	first = strtoul(range, &rest, 10);
	last = strtoul(rest, NULL, 10);
	memset(h->outgoing_ports, 0, sizeof h->outgoing_ports);
	for (unsigned long port = first; port <= last && port <= UINT16_MAX; port++)
		h->outgoing_ports[port / 8] |= (uint8_t)(1U << port % 8);
	/* After a failure, some clients get a SYN that they do not need. */
	(void)!tcp_kernel_list_sockets(1U << TCP_LISTEN, exclude_listener, h);
}

static bool is_outgoing(const struct tcp_helper *h, const struct tcp_connection *c)
{
	uint16_t port = ntohs(c->local_port);

	return h->outgoing_ports[port / 8] & 1U << port % 8;
}

static void tickle_client(struct tcp_helper *h, struct tcp_connection *c, bool tracked, ha_time now)
{
	struct tcp_watched_address *a = tcp_find_address(h, &c->local);
	/*
	 * Connection tracking would record a plain ACK as a connection from the server to the
	 * client, and then class the client's next SYN from the same port as invalid.
	 */
	bool syn = schedule[c->tickles].syn || tracked;
	int r = 0;

	/* A firewall drops a SYN-ACK from the end that has opened the connection (TC10). */
	if (syn && is_outgoing(h, c))
		r = tcp_kernel_send_tickle(c, TH_SYN, a->interface);
	if (r >= 0)
		r = tcp_kernel_send_tickle(c, syn ? TH_SYN | TH_ACK : TH_ACK, a->interface);
	if (r == -EPERM || r == -EACCES) /* Other errors concern one client, or are temporary. */
		tcp_report_problem(h, TCP_PROBLEM_TICKLE,
				   "cannot send tickle ACKs: %s. Check the outbound firewall rules",
				   strerror(-r));
	a->unreported += c->tickles == 0 && r >= 0;
	c->due_ms = to_ms(now) + schedule[c->tickles++].pause_ms;
}

static bool is_finished(const struct tcp_connection *c, const void *helper)
{
	return c->tickles == TICKLES || !tcp_find_address(helper, &c->local);
}

void tcp_send_due_tickles(struct tcp_helper *h, ha_time now)
{
	unsigned int sent = 0;
	bool tracked = tcp_kernel_tracks_connections();

	if (h->tickle_position == 0 && ha_time_reached(get_earliest_due_time(h, now), now)) {
		/* Skip the connections that exist here, such as after a hot restart. */
		if (ha_time_since(now, h->scanned_at) > SCAN_AGE_MAX_US)
			tcp_scan(h, false, NULL);
		tcp_list_subtract(&h->stale, &h->live);
		find_outgoing_ports(h);
	}
	for (; h->tickle_position < h->stale.n && sent < TICKLES_PER_BURST; h->tickle_position++) {
		struct tcp_connection *c = &h->stale.item[h->tickle_position];

		if (!ha_time_reached(get_due_time(h, c, now), now))
			continue;
		tickle_client(h, c, tracked, now);
		sent++;
	}
	h->tickle_at = ha_time_add(now, BURST_INTERVAL_US);
	if (h->tickle_position < h->stale.n)
		return;
	h->tickle_position = 0;
	tcp_abort_local_clients(h);
	tcp_report_counts(h, TCP_ADDRESS_HELD, TCP_REPORT_TICKLED);
	tcp_list_remove_if(&h->stale, is_finished, h);
	h->tickle_at = ha_time_max(h->tickle_at, get_earliest_due_time(h, now));
}
