/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps the list of this node's connections up to date, and resets them before a move. */
#include "agent/helpers/tcp/helper.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netinet/tcp.h>
#include <sys/resource.h>

/* Leaves 200 ms for the scan and the transfer, so that backups know connections of one second. */
#define SCAN_INTERVAL_US (800 * USEC_PER_MSEC)
/* The interval grows so that periodic scans take at most 2 % of a processor (TC8). */
#define INTERVAL_PER_CPU_TIME 50

#define NFS_PORT 2049

#define STATE(name) (1U << TCP_##name)
#define OPEN_STATES (STATE(ESTABLISHED) | STATE(CLOSE_WAIT))
/* In these states the client may not have received the server's FIN yet. */
#define CLOSING_STATES (STATE(FIN_WAIT1) | STATE(CLOSING) | STATE(LAST_ACK))

/* The socket states that each enum tcp_scan_task lists and aborts. */
static const struct {
	uint32_t listed, aborted;
} task_states[] = {
	[TCP_SCAN_SKIP] = {0, 0},
	[TCP_SCAN_LIST] = {OPEN_STATES | CLOSING_STATES, 0},
	/* A reset would discard the last reply of a server that has closed its socket (TC1). */
	[TCP_SCAN_RESET] = {OPEN_STATES | CLOSING_STATES, OPEN_STATES},
	[TCP_SCAN_FINAL] = {OPEN_STATES | CLOSING_STATES | STATE(SYN_RECV), 0},
	[TCP_SCAN_DISCARD] = {OPEN_STATES | CLOSING_STATES | STATE(SYN_RECV),
			      OPEN_STATES | CLOSING_STATES},
};

struct scan {
	struct tcp_helper *helper;
	struct tcp_list found;
	bool has_sockets, has_forwarded; /* `found` is complete for this kind of connection */
	struct tcp_socket *doomed;	 /* the sockets to abort */
	size_t n_doomed, capacity;
};

static enum tcp_scan_task get_task(const struct tcp_helper *h, const struct tcp_connection *c)
{
	const struct tcp_watched_address *a = tcp_find_address(h, &c->local);

	return a ? a->task : TCP_SCAN_SKIP;
}

static void list_connection(struct scan *scan, const struct tcp_connection *c)
{
	if (tcp_connection_is_valid(c) && !tcp_list_append(&scan->found, c))
		tcp_report_problem(scan->helper, TCP_PROBLEM_FULL,
				   "too many TCP connections: only %zu are tracked for failover",
				   scan->found.n);
}

static void doom_socket(struct scan *scan, const struct tcp_socket *s)
{
	if (scan->n_doomed == scan->capacity) {
		size_t capacity = scan->capacity ? 2 * scan->capacity : 64;
		struct tcp_socket *more = capacity > TCP_LIST_MAX
						  ? NULL
						  : reallocarray(scan->doomed, capacity, sizeof *s);

		if (!more)
			return;
		scan->doomed = more;
		scan->capacity = capacity;
	}
	scan->doomed[scan->n_doomed++] = *s;
}

/*
 * An NFS client reconnects as soon as it is reset, and backs off for 1, 3 or 7 s while no node has
 * the address. It is back sooner if only the next owner resets it (TC1).
 */
static bool is_left_to_next_owner(const struct tcp_helper *h, const struct tcp_connection *c)
{
	const struct tcp_watched_address *a = tcp_find_address(h, &c->local);

	return a && a->settings.moving && c->local_port == htons(NFS_PORT);
}

static void on_socket(const struct tcp_socket *s, void *userdata)
{
	struct scan *scan = userdata;
	enum tcp_scan_task task = get_task(scan->helper, &s->connection);
	uint32_t state = 1U << s->state % 32;

	if (task_states[task].listed & state)
		list_connection(scan, &s->connection);
	/* Aborting a socket now would make the kernel skip others in the same dump. */
	if (task_states[task].aborted & state &&
	    !is_left_to_next_owner(scan->helper, &s->connection))
		doom_socket(scan, s);
}

static void on_forwarded(const struct tcp_connection *c, void *userdata)
{
	struct scan *scan = userdata;

	if (task_states[get_task(scan->helper, c)].listed)
		list_connection(scan, c);
}

/*
 * Cancels the aborts for an address that stays on another interface. A real server of a load
 * balancer has such a copy on `lo`, and its connections survive the move (TC7).
 */
static void spare_remaining_addresses(struct tcp_helper *h)
{
	struct ifaddrs *interfaces = NULL;
	bool known = getifaddrs(&interfaces) == 0;

	for (size_t i = 0; i < h->settings.n_addresses; i++) {
		struct tcp_watched_address *a = &h->address[i];
		bool held = a->task == TCP_SCAN_RESET;

		if (task_states[a->task].aborted &&
		    (!known ||
		     tcp_kernel_locate_address(interfaces, &a->settings.ip).copies > held))
			a->task = held ? TCP_SCAN_LIST : TCP_SCAN_SKIP;
	}
	if (known)
		freeifaddrs(interfaces);
}

static void abort_doomed_sockets(const struct scan *scan)
{
	struct tcp_helper *h = scan->helper;

	spare_remaining_addresses(h);
	for (size_t i = 0; i < scan->n_doomed; i++) {
		struct tcp_watched_address *a =
			tcp_find_address(h, &scan->doomed[i].connection.local);
		int r = task_states[a->task].aborted ? tcp_kernel_abort_socket(&scan->doomed[i])
						     : -ENOENT;

		if (r < 0 && r != -ENOENT) {
			tcp_report_problem(h, TCP_PROBLEM_RESET, "cannot abort sockets: %s",
					   r == -EOPNOTSUPP
						   ? "the kernel lacks CONFIG_INET_DIAG_DESTROY"
						   : strerror(-r));
			return;
		}
		a->unreported += r == 0 && a->task == TCP_SCAN_RESET;
	}
}

static void scan_sockets(struct scan *scan, uint32_t states, bool forced)
{
	struct tcp_helper *h = scan->helper;
	struct tcp_counters counters = {0};
	int r = tcp_kernel_read_counters(&counters);

	if (!forced && r >= 0 && memcmp(&counters, &h->counters, sizeof counters) == 0)
		return;
	r = tcp_kernel_list_sockets(states, on_socket, scan);
	scan->has_sockets = r >= 0;
	if (r >= 0)
		h->counters = counters;
	else
		tcp_report_problem(h, TCP_PROBLEM_SOCKETS, "cannot list sockets: %s", strerror(-r));
	if (scan->n_doomed)
		abort_doomed_sockets(scan);
}

static void scan_forwarded(struct scan *scan)
{
	int r = scan->helper->settings.list_forwarded && tcp_kernel_tracks_connections()
			? tcp_kernel_list_forwarded(on_forwarded, scan)
			: 0;

	scan->has_forwarded = r >= 0;
	if (r < 0)
		tcp_report_problem(scan->helper, TCP_PROBLEM_TRACKING,
				   "cannot read the connection tracking table: %s", strerror(-r));
}

/* Returns whether the scan has replaced this entry of the live list. */
static bool is_replaced(const struct tcp_connection *c, const void *userdata)
{
	const struct scan *scan = userdata;
	enum tcp_scan_task task;

	if (!(c->forwarded ? scan->has_forwarded : scan->has_sockets))
		return false;
	task = get_task(scan->helper, c);
	return task == TCP_SCAN_LIST || task == TCP_SCAN_RESET;
}

static void update_live_list(struct scan *scan)
{
	struct tcp_helper *h = scan->helper;
	size_t old = h->live.n;

	tcp_list_remove_if(&h->live, is_replaced, scan);
	if (h->live.n != old || scan->found.n)
		tcp_mark_changed(h);
	tcp_list_sort(&scan->found);
	if (h->live.n == 0)
		tcp_list_move(&h->live, &scan->found);
	else
		tcp_list_merge(&h->live, &scan->found, NULL, NULL);
}

static uint64_t get_cpu_time_us(void)
{
	struct rusage usage = {0};

	(void)getrusage(RUSAGE_SELF, &usage);
	return (uint64_t)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * USEC_PER_SEC +
	       (uint64_t)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec);
}

void tcp_scan(struct tcp_helper *h, bool forced, void (*on_reset)(struct tcp_helper *))
{
	struct scan scan = {.helper = h};
	uint64_t cpu_us = get_cpu_time_us(), interval_us;
	uint32_t states = 0;
	bool any_held = false;

	h->scanned_at = clock_boottime();
	for (size_t i = 0; i < h->settings.n_addresses; i++)
		states |= task_states[h->address[i].task].listed |
			  task_states[h->address[i].task].aborted;
	if (states)
		scan_sockets(&scan, states, forced);
	if (on_reset)
		on_reset(h);
	tcp_report_counts(h, TCP_ADDRESS_RESETTING, TCP_REPORT_RESET);
	if (states) {
		scan_forwarded(&scan);
		update_live_list(&scan);
	}
	for (size_t i = 0; i < h->settings.n_addresses; i++) {
		bool held = h->address[i].settings.state == TCP_ADDRESS_HELD;

		h->address[i].task = held ? TCP_SCAN_LIST : TCP_SCAN_SKIP;
		any_held |= held;
	}
	interval_us = forced ? 0 : (get_cpu_time_us() - cpu_us) * INTERVAL_PER_CPU_TIME;
	interval_us = interval_us > SCAN_INTERVAL_US ? interval_us : SCAN_INTERVAL_US;
	h->scan_at = any_held ? ha_time_add(h->scanned_at, interval_us) : HA_TIME_NEVER;
	tcp_list_clear(&scan.found);
	free(scan.doomed);
}

/* ---- clients on this node ---- */

static bool has_local_client(const struct tcp_helper *h)
{
	struct ifaddrs *interfaces;
	bool found = false;

	if (h->stale.n == 0 || getifaddrs(&interfaces) < 0)
		return false;
	for (size_t i = 0; !found && i < h->stale.n; i++)
		found = tcp_is_held_here(&h->stale.item[i], h) &&
			tcp_kernel_locate_address(interfaces, &h->stale.item[i].remote).copies;
	freeifaddrs(interfaces);
	return found;
}

static bool is_stale_client(const struct tcp_helper *h, const struct tcp_socket *s)
{
	const struct tcp_connection *c = &s->connection;
	const struct tcp_connection server = {.local = c->remote,
					      .local_port = c->remote_port,
					      .remote = c->local,
					      .remote_port = c->local_port};

	return tcp_is_held_here(&server, h) && tcp_list_contains(&h->stale, &server) &&
	       !tcp_list_contains(&h->live, &server);
}

static void on_client_socket(const struct tcp_socket *s, void *userdata)
{
	struct scan *scan = userdata;

	if (is_stale_client(scan->helper, s))
		doom_socket(scan, s);
}

void tcp_abort_local_clients(struct tcp_helper *h)
{
	struct scan scan = {.helper = h};

	if (has_local_client(h) &&
	    tcp_kernel_list_sockets(STATE(ESTABLISHED) | STATE(FIN_WAIT2), on_client_socket,
				    &scan) >= 0 &&
	    scan.n_doomed) {
		tcp_scan(h, true, NULL); /* A client may have reconnected from the same port. */
		for (size_t i = 0; i < scan.n_doomed; i++)
			if (is_stale_client(h, &scan.doomed[i]))
				(void)!tcp_kernel_abort_socket(&scan.doomed[i]);
	}
	free(scan.doomed);
}
