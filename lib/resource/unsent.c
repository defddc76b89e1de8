/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/resource/unsent.h"

#include "lib/net/tcp_kernel.h"
#include "include/proc.h"
#include "lib/net/netlink.h"
#include "lib/proc/cgroup.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <linux/neighbour.h>
#include <netinet/tcp.h>
#include <string.h>

#define CLOSED_STATES (1U << TCP_FIN_WAIT1 | 1U << TCP_CLOSING | 1U << TCP_LAST_ACK)
#define POLL_US	      5000
/* A peer that has missed this many retransmissions has been silent for at least 0.6 s. */
#define RETRIES_MAX 2
/* How long a node with a lease waits for a neighbour. A dead one delays each stop by this time. */
#define RESOLVE_US	  (100 * USEC_PER_MSEC)
#define FILEID_KERNFS	  0xfe /* the type of a file handle that consists of a cgroup's ID */
#define ROOT_CGROUP_INODE 1

/* ---- TCP connections ---- */

struct sockets {
	struct tcp_socket *list;
	size_t n;
	bool incomplete;
};

static void sockets_free(const struct sockets *sockets)
{
	free(sockets->list);
}

static bool stays_on_node(const struct tcp_connection *c)
{
	return IN6_ARE_ADDR_EQUAL(&c->local, &c->remote) ||
	       (IN6_IS_ADDR_V4MAPPED(&c->remote) && c->remote.s6_addr[12] == IN_LOOPBACKNET);
}

/* The FIN counts as one byte. It is left to tell the peer that the connection has ended. */
static bool is_orphan_with_data(const struct tcp_socket *s)
{
	return !s->has_file && s->unacknowledged > 1 && !stays_on_node(&s->connection);
}

static void collect_socket(const struct tcp_socket *s, void *userdata)
{
	struct sockets *all = userdata;
	struct tcp_socket *more;

	if (s->state != TCP_LISTEN && !is_orphan_with_data(s))
		return;
	more = reallocarray(all->list, all->n + 1, sizeof *more);
	all->incomplete |= !more;
	if (!more)
		return;
	all->list = more;
	more[all->n++] = *s;
}

static int list_sockets(uint32_t states, comparison_fn_t order, struct sockets *ret)
{
	int r = tcp_kernel_list_sockets(states, collect_socket, ret);

	if (ret->n)
		qsort(ret->list, ret->n, sizeof *ret->list, order);
	return ret->incomplete ? -ENOMEM : r;
}

/* Orders by cgroup, and puts the listening sockets of each cgroup first. */
static int compare_cgroups(const void *left, const void *right)
{
	const struct tcp_socket *a = left, *b = right;

	if (a->cgroup != b->cgroup)
		return a->cgroup < b->cgroup ? -1 : 1;
	return (b->state == TCP_LISTEN) - (a->state == TCP_LISTEN);
}

static int compare_cookies(const void *left, const void *right)
{
	const struct tcp_socket *a = left, *b = right;

	return memcmp(a->id.idiag_cookie, b->id.idiag_cookie, sizeof a->id.idiag_cookie);
}

/*
 * Returns 1 if the cgroup with this ID is empty or removed and may have been the resource's, 0 if
 * not, or -errno.
 */
static int is_ended_cgroup_of(const struct attribution *owner, uint64_t id)
{
	_cleanup_close_ int hierarchy = proc_open_cgroup(getpid()), cgroup = -1, events = -1;
	_cleanup_free_ struct file_handle *handle = malloc(sizeof *handle + sizeof id);

	if (hierarchy < 0)
		return hierarchy;
	if (!id || !handle)
		return id ? -ENOMEM : -EOPNOTSUPP;
	/* The root has no cgroup.events. A 32-bit kernel has a generation in the upper half. */
	if ((uint32_t)id == ROOT_CGROUP_INODE)
		return 0;
	*handle = (struct file_handle){.handle_bytes = sizeof id, .handle_type = FILEID_KERNFS};
	memcpy(handle->f_handle, &id, sizeof id);
	cgroup = open_by_handle_at(hierarchy, handle, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	events = cgroup < 0 ? -errno : cgroup_open_events(cgroup, ".");
	if (events == -ESTALE || events == -ENOENT || events == -ENODEV)
		return attribution_includes(owner, id, false);
	if (events < 0)
		return events;
	return !cgroup_is_populated(events) && attribution_includes(owner, id, true);
}

/* The cgroup of a socket unit has no process, so a listener also shows that a service lives. */
static int find_abandoned(const struct attribution *owner, struct sockets *ret)
{
	int ended = list_sockets(CLOSED_STATES | 1U << TCP_LISTEN, compare_cgroups, ret);
	size_t n = 0;

	for (size_t i = 0; ended >= 0 && i < ret->n; i++) {
		const struct tcp_socket s = ret->list[i];

		if (i == 0 || s.cgroup != ret->list[i - 1].cgroup)
			ended = s.state == TCP_LISTEN ? 0 : is_ended_cgroup_of(owner, s.cgroup);
		if (ended > 0)
			ret->list[n++] = s;
	}
	ret->n = n;
	return ended < 0 ? ended : 0;
}

/* Adds no socket, because a service that has stopped meanwhile is entitled to its own wait. */
static int forget_delivered(struct sockets *pending)
{
	_cleanup_(sockets_free) struct sockets now = {0};
	int r = list_sockets(CLOSED_STATES, compare_cookies, &now);
	size_t n = 0;

	for (size_t i = 0; now.n && i < pending->n; i++) {
		const struct tcp_socket *s =
			bsearch(&pending->list[i], now.list, now.n, sizeof *s, compare_cookies);

		if (s)
			pending->list[n++] = *s;
	}
	pending->n = n;
	return r;
}

/*
 * A socket cannot send from a floating IP that has been removed. Older kernels keep an aborted
 * socket in their table, without its data and its timer.
 */
static bool is_worth_waiting(const struct sockets *pending)
{
	struct ifaddrs *interfaces;
	bool found = false;

	if (getifaddrs(&interfaces) < 0)
		return true;
	for (size_t i = 0; !found && i < pending->n; i++) {
		const struct tcp_socket *s = &pending->list[i];

		found = s->has_timer && s->retries < RETRIES_MAX &&
			tcp_kernel_locate_address(interfaces, &s->connection.local).copies;
	}
	freeifaddrs(interfaces);
	return found;
}

static int drain_connections(const struct attribution *owner, uint64_t wait_us)
{
	_cleanup_(sockets_free) struct sockets pending = {0};
	ha_time until = ha_time_add(clock_boottime(), wait_us);
	int r = find_abandoned(owner, &pending), hopeless = 0, aborted = 0;

	while (r >= 0 && pending.n && ha_time_before(clock_boottime(), until)) {
		/* The kernel lists sockets without locking them, so one sample is not enough. */
		hopeless = is_worth_waiting(&pending) ? 0 : hopeless + 1;
		if (hopeless == 2)
			break;
		(void)usleep(POLL_US);
		r = forget_delivered(&pending);
	}
	for (size_t i = 0; r >= 0 && i < pending.n; i++) {
		r = tcp_kernel_abort_socket(&pending.list[i]);
		aborted += r >= 0;
		r = r == -ENOENT ? 0 : r;
	}
	return r < 0 ? r : aborted;
}

/* ---- packets that wait for ARP or neighbour discovery ---- */

struct neighbour {
	int link;
	struct net_ip ip;
};

struct neighbours {
	struct neighbour *list;
	size_t n;
};

static void neighbours_free(const struct neighbours *neighbours)
{
	free(neighbours->list);
}

static int collect_unresolved(const struct nlmsghdr *message, void *arg)
{
	struct neighbours *all = arg;
	struct neighbour found, *more;

	if (!message)
		all->n = 0;
	if (!message || netlink_parse_unresolved(message, &found.link, &found.ip) < 0)
		return 0;
	more = reallocarray(all->list, all->n + 1, sizeof *more);
	if (!more)
		return -ENOMEM;
	all->list = more;
	more[all->n++] = found;
	return 0;
}

static bool has_neighbour(const struct neighbours *all, const struct neighbour *wanted)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->list[i].link == wanted->link &&
		    net_ip_equal(&all->list[i].ip, &wanted->ip))
			return true;
	return false;
}

static int forget_resolved(struct netlink *netlink, struct neighbours *pending)
{
	_cleanup_(neighbours_free) struct neighbours now = {0};
	int r = netlink_dump_neighbours(netlink, collect_unresolved, &now);
	size_t n = 0;

	for (size_t i = 0; i < pending->n; i++)
		if (has_neighbour(&now, &pending->list[i]))
			pending->list[n++] = pending->list[i];
	pending->n = n;
	return r;
}

static bool is_gone(int error)
{
	return error == -ENOENT || error == -ENODEV;
}

static int delete_in_state(struct netlink *netlink, const struct neighbour *neighbour,
			   uint16_t state)
{
	int r = netlink_neighbour_set_state(netlink, neighbour->link, &neighbour->ip, state);

	return r < 0 ? r : netlink_neighbour_delete(netlink, neighbour->link, &neighbour->ip);
}

/*
 * Deleting an incomplete entry reports an error for each packet in its queue, which fails the
 * pending connect() of any program. In the state NUD_NONE, the packets are freed silently with the
 * entry, and TCP repeats them. An entry that the kernel is using at that moment survives with its
 * queue, so it is deleted again with the errors.
 */
static int drop_queue(struct netlink *netlink, const struct neighbour *neighbour)
{
	int r = delete_in_state(netlink, neighbour, NUD_NONE);

	if (!is_gone(r))
		r = delete_in_state(netlink, neighbour, NUD_INCOMPLETE);
	return is_gone(r) ? 0 : r;
}

/* The queue also has the packets of other programs, so this waits at least once. */
static int drop_unresolved(uint64_t wait_us)
{
	_cleanup_(neighbours_free) struct neighbours pending = {0};
	_cleanup_(netlink_close) struct netlink netlink = {0};
	ha_time until = ha_time_add(clock_boottime(), wait_us);
	int r = netlink_open_requests(&netlink);

	if (r >= 0)
		r = netlink_dump_neighbours(&netlink, collect_unresolved, &pending);
	while (r >= 0 && pending.n) {
		(void)usleep(POLL_US);
		r = forget_resolved(&netlink, &pending);
		if (!ha_time_before(clock_boottime(), until))
			break;
	}
	for (size_t i = 0; r >= 0 && i < pending.n; i++)
		r = drop_queue(&netlink, &pending.list[i]);
	return r;
}

int unsent_drop_unresolved_main(int, char **)
{
	return drop_unresolved(0) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* sock_diag(7) answers ENOENT if the kernel has no module for TCP. */
static bool is_unsupported(int error)
{
	return error == -ENOENT || error == -EPROTONOSUPPORT || error == -ENOSYS ||
	       error == -EPERM || error == -EACCES || error == -EXDEV;
}

int unsent_drain(const struct attribution *owner, uint64_t wait_us, bool urgent)
{
	/* In the opposite order, a retransmission could enter the neighbour's queue again. */
	int aborted = drain_connections(owner, wait_us);
	uint64_t resolve_us = wait_us / 2 < RESOLVE_US ? wait_us / 2 : RESOLVE_US;
	int r = drop_unresolved(urgent ? 0 : resolve_us);

	if (aborted < 0 || r >= 0)
		r = aborted;
	return is_unsupported(r) ? -EOPNOTSUPP : r;
}
