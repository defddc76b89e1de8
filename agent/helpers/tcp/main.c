/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-tcp: applies the daemon's settings and runs the event loop (docs/design/tcp.md). */
#include "agent/helpers/tcp/helper.h"

#include "lib/util/capability.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#define EXIT_USAGE 64
/*
 * A routing daemon needs time to announce an address. A client whose answer to the first tickle is
 * lost ignores further tickles for 500 ms, so a short wait is faster.
 */
#define ROUTE_WAIT_US (100 * USEC_PER_MSEC)

static int compare_addresses(const void *a, const void *b)
{
	return memcmp(&((const struct tcp_address *)a)->ip, &((const struct tcp_address *)b)->ip,
		      sizeof(struct in6_addr));
}

/* Chooses the task of the next scan from the change of an address's state. */
static void update_address(struct tcp_watched_address *a, const struct tcp_address *next)
{
	enum tcp_address_state was = a->settings.state;

	a->settings = *next;
	if (next->state != was)
		a->unreported = 0;
	if (next->state == TCP_ADDRESS_HELD) {
		a->task = TCP_SCAN_LIST;
		a->released = false;
		if (was != TCP_ADDRESS_HELD)
			a->tickle_from = HA_TIME_NEVER; /* until take_over_connections() */
	} else if (next->state == TCP_ADDRESS_RESETTING) {
		a->task = was == TCP_ADDRESS_RESETTING ? TCP_SCAN_SKIP : TCP_SCAN_RESET;
	} else if (was != TCP_ADDRESS_ABSENT) {
		a->task = TCP_SCAN_FINAL;
		a->released = true;
	}
}

static int replace_settings(struct tcp_helper *h, struct tcp_settings *next, bool *ret_changed)
{
	struct tcp_watched_address *list = calloc(next->n_addresses + 1U, sizeof *list);

	if (!list)
		return -ENOMEM;
	qsort(next->address, next->n_addresses, sizeof *next->address, compare_addresses);
	for (size_t i = 0; i < next->n_addresses; i++) {
		const struct tcp_watched_address *old = tcp_find_address(h, &next->address[i].ip);

		if (old)
			list[i] = *old;
		*ret_changed |= list[i].settings.state != next->address[i].state;
		update_address(&list[i], &next->address[i]);
		tcp_schedule_udp_sweeps(h, &list[i],
					old ? &old->settings : &(struct tcp_address){0});
	}
	free(h->address);
	h->address = list;
	memcpy(&h->settings, next, tcp_settings_message_size(next));
	return 0;
}

static bool is_newly_held(const struct tcp_watched_address *a)
{
	return a && a->settings.state == TCP_ADDRESS_HELD &&
	       !ha_time_before(a->tickle_from, HA_TIME_NEVER);
}

static bool has_new_address(const struct tcp_connection *c, const void *helper)
{
	return is_newly_held(tcp_find_address(helper, &c->local));
}

/* Schedules tickles for all known connections of the addresses that have just arrived (TC4). */
static void take_over_connections(struct tcp_helper *h)
{
	struct ifaddrs *interfaces = NULL;
	ha_time now = clock_boottime();

	for (size_t i = 0; i < h->stale.n; i++)
		if (has_new_address(&h->stale.item[i], h))
			h->stale.item[i].tickles = 0;
	tcp_mark_stale(h, &h->live, has_new_address);
	for (size_t n = 0; n < NODES_MAX; n++)
		tcp_mark_stale(h, &h->in[n].copy, has_new_address);
	for (size_t i = 0; i < h->settings.n_addresses; i++) {
		struct tcp_watched_address *a = &h->address[i];
		struct tcp_placement place;

		if (!is_newly_held(a))
			continue;
		if (!interfaces && getifaddrs(&interfaces) < 0)
			interfaces = NULL;
		place = tcp_kernel_locate_address(interfaces, &a->settings.ip);
		a->interface = place.interface;
		a->tickle_from = ha_time_add(now, place.routed ? ROUTE_WAIT_US : 0);
		h->tickle_at = now;
	}
	if (interfaces)
		freeifaddrs(interfaces);
}

static bool is_discarded(const struct tcp_connection *c, const void *helper)
{
	const struct tcp_watched_address *a = tcp_find_address(helper, &c->local);

	return !a || (a->settings.state == TCP_ADDRESS_ABSENT && !a->released);
}

/*
 * Hands over the connections of released addresses that are now assigned to another node (TC4).
 * Until then the sockets are kept, because they work again if the address returns (TC6).
 */
static void hand_over_connections(struct tcp_helper *h)
{
	bool any = false;

	for (size_t i = 0; i < h->settings.n_addresses; i++) {
		struct tcp_watched_address *a = &h->address[i];

		if (!a->released || a->settings.owner == NODE_NONE ||
		    a->settings.owner == h->settings.self)
			continue;
		a->released = false;
		a->task = TCP_SCAN_DISCARD;
		any = true;
	}
	if (any)
		tcp_scan(h, true, NULL);
	tcp_mark_stale(h, &h->live, is_discarded);
	tcp_list_remove_if(&h->live, is_discarded, h);
}

static void acknowledge_settings(struct tcp_helper *h)
{
	tcp_report(h, &(struct tcp_report){.type = TCP_REPORT_APPLIED,
					   .number = h->settings.generation});
}

static void ignore_socket(const struct tcp_socket *, void *)
{
}

/*
 * The first request makes the kernel load two modules, which must not happen during a takeover. A
 * failure is reported by the first real scan.
 */
static void load_kernel_modules(void)
{
	(void)!tcp_kernel_list_sockets(0, ignore_socket, NULL);
}

static int apply_settings(struct tcp_helper *h, struct tcp_settings *next)
{
	node_mask gone = h->settings.members & ~next->members;
	bool first = !h->address, changed = false;
	unsigned int node;
	int r = replace_settings(h, next, &changed);

	if (r < 0)
		return r;
	r = first ? tcp_share_listen(h) : 0;
	if (r < 0)
		tcp_report_problem(h, TCP_PROBLEM_RECEIVE,
				   "cannot listen for TCP connection lists from other nodes: %s",
				   strerror(-r));
	node_mask_for_each (node, gone)
		tcp_share_drop_node(h, (uint8_t)node);
	take_over_connections(h);
	if (changed)
		tcp_scan(h, true, acknowledge_settings);
	else
		acknowledge_settings(h);
	hand_over_connections(h);
	tcp_mark_changed(h);
	return 0;
}

/* Returns -ECONNRESET if the daemon has exited. */
static int receive_settings(struct tcp_helper *h)
{
	static struct tcp_settings next;
	ssize_t n = recv(h->daemon_fd, &next, sizeof next, MSG_TRUNC);

	if (n <= 0)
		return n < 0 && errno == EINTR ? 0 : -ECONNRESET;
	if (next.size != sizeof next || next.n_addresses > RESOURCES_MAX ||
	    (size_t)n != tcp_settings_message_size(&next))
		return -EPROTO;
	return apply_settings(h, &next);
}

static int run_iteration(struct tcp_helper *h)
{
	struct pollfd p[1 + TCP_SHARE_POLL_COUNT] = {{h->daemon_fd, POLLIN, 0}};
	ha_time next = tcp_share_prepare_poll(h, p + 1), now;

	next = ha_time_min(ha_time_min(next, h->sweep_at), ha_time_min(h->scan_at, h->tickle_at));
	if (poll(p, sizeof p / sizeof *p, ha_time_poll_timeout_ms(next, clock_boottime())) < 0)
		return errno == EINTR ? 0 : -errno;
	if (p[0].revents) /* The daemon may be waiting, and an address may have gone. */
		return receive_settings(h);
	tcp_share_dispatch(h, p + 1);
	now = clock_boottime();
	if (ha_time_reached(h->tickle_at, now))
		tcp_send_due_tickles(h, now);
	if (ha_time_reached(h->sweep_at, now))
		tcp_sweep_udp_flows(h, now);
	if (ha_time_reached(h->scan_at, now))
		tcp_scan(h, false, NULL);
	return 0;
}

/* Aborting sockets and reading conntrack need CAP_NET_ADMIN, and tickles need CAP_NET_RAW. */
static int drop_privileges(void)
{
	const uint64_t kept = CAPABILITY(CAP_NET_ADMIN) | CAPABILITY(CAP_NET_RAW);
	int r = prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? -errno
							   : capability_limit_bounding_set(kept);

	return r < 0 ? r : capability_drop_except(kept);
}

int main(int argc, char **)
{
	static struct tcp_helper h;
	socklen_t size = sizeof(int);
	int type = 0, r;

	log_set_name(TCP_PROGRAM);
	if (argc > 1 || getsockopt(STDIN_FILENO, SOL_SOCKET, SO_TYPE, &type, &size) < 0 ||
	    type != SOCK_SEQPACKET) {
		(void)fputs(TCP_PROGRAM ": internal helper of holdfastd; expects its settings on "
					"standard input\n",
			    stderr);
		return EXIT_USAGE;
	}
	h.daemon_fd = STDIN_FILENO;
	h.listener.fd = h.accepted_fd = -1;
	h.scan_at = h.tickle_at = h.sweep_at = HA_TIME_NEVER;
	for (size_t n = 0; n < NODES_MAX; n++)
		h.in[n].fd = -1;
	r = drop_privileges();
	load_kernel_modules();
	while (r >= 0)
		r = run_iteration(&h);
	varlink_listener_close(&h.listener);
	if (r == -ECONNRESET)
		return EXIT_SUCCESS;
	log_err("cannot continue: %s",
		r == -EPROTO ? "holdfastd has a different version" : strerror(-r));
	return EXIT_FAILURE;
}
