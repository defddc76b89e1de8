/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The guard removes routed floating IPs while this node has no lease, which makes the routing
 * daemon withdraw their routes (docs/design/bgp.md). It never adds or renews an address, so a guard
 * that acts late cannot create a second owner.
 */
#include "agent/drivers/bgp/helper.h"

#include "include/hb_lease.h"
#include "include/proc.h"
#include "lib/net/loopback.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>

/* The interval between checks while the daemon is stalled and only grants keep the lease valid. */
#define STALLED_INTERVAL_US (5 * USEC_PER_MSEC)
#define IDLE_INTERVAL_US    (250 * USEC_PER_MSEC)

struct guard {
	int socket; /* -1 once the process that started the guard has gone */
	int lock_fd;
	struct hb_lease *lease; /* NULL until the first settings arrive */
	struct bgp_settings settings;
};

int bgp_receive_settings(int socket, struct bgp_settings *ret)
{
	struct passed_fds passed = {0};
	ssize_t n = file_receive_with_fds(socket, ret, sizeof *ret, MSG_TRUNC, &passed);

	if (n == sizeof *ret && passed.n == 1 && ret->routed.n <= NET_FIPS_MAX)
		return passed.fd[0];
	for (unsigned int i = 0; i < passed.n; i++)
		cleanup_closep(&passed.fd[i]);
	return n <= 0 ? -EPIPE : -EPROTO;
}

/*
 * A guard holds a read lock for as long as its daemon is connected. Applies `command` to a lock of
 * `type`, and returns the type that the kernel reports, or F_UNLCK on failure.
 */
static int apply_lock(const struct guard *g, int command, short type)
{
	struct flock lock = {.l_type = type, .l_whence = SEEK_SET};

	return fcntl(g->lock_fd, command, &lock) < 0 ? F_UNLCK : lock.l_type;
}

/* The overload or swapping that stalls the daemon must not stall the guard too. */
static void request_realtime(void)
{
	const struct sched_param lowest = {.sched_priority = 1};

	/* The daemon has the same privileges, and already warns if they do not suffice. */
	(void)sched_setscheduler(0, SCHED_RR, &lowest);
	(void)mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
}

static int update_settings(struct guard *g)
{
	struct bgp_settings settings;
	_cleanup_close_ int fd = bgp_receive_settings(g->socket, &settings);
	int r = fd < 0 ? fd : g->lease ? 0 : hb_lease_open(fd, &g->lease);

	if (r < 0)
		return r;
	g->settings = settings;
	if (settings.realtime)
		request_realtime();
	(void)apply_lock(g, F_OFD_SETLK, F_RDLCK);
	return 0;
}

/*
 * Returns the number of routed floating IPs that remain on this node, or -errno. With `withdraw`,
 * the addresses are removed for as long as the lease is not valid.
 */
static int scan_addresses(const struct guard *g, bool withdraw)
{
	_cleanup_free_ struct net_ip *held = NULL;
	int n = loopback_list_expiring_addresses(&held), remaining = n < 0 ? n : 0;

	for (int i = 0; i < n; i++) {
		char text[NET_IP_STRLEN];

		if (!bgp_addresses_contain(&g->settings.routed, &held[i]))
			continue;
		if (withdraw && !hb_lease_is_valid(g->lease, clock_boottime()) &&
		    loopback_remove_address(&held[i]) >= 0)
			log_notice("the quorum lease of this node has expired; removed %s to "
				   "withdraw its BGP route",
				   net_ip_format(text, &held[i]));
		else
			remaining++;
	}
	return remaining;
}

/* Returns whether a guard without a daemon has nothing left to do. */
static bool is_obsolete(const struct guard *g)
{
	return apply_lock(g, F_OFD_GETLK, F_WRLCK) != F_UNLCK || scan_addresses(g, false) == 0;
}

/*
 * A running daemon removes its addresses itself, and keeps moving the end of the lease. The guard
 * therefore sleeps until that end, and checks frequently only after it has passed.
 */
static ha_time get_next_check(const struct guard *g, bool leased, ha_time now)
{
	const ha_time latest = ha_time_add(now, IDLE_INTERVAL_US);

	if (!leased)
		return latest;
	return ha_time_min(latest, ha_time_max(hb_lease_get_daemon_expiry(g->lease),
					       ha_time_add(now, STALLED_INTERVAL_US)));
}

static void guard_addresses(struct guard *g)
{
	ha_time obsolete_check_at = HA_TIME_ZERO;

	for (;;) {
		const ha_time now = clock_boottime();
		const bool leased = hb_lease_is_valid(g->lease, now);
		struct pollfd input = {.fd = g->socket, .events = POLLIN};

		/* Check this first, because the next daemon may keep its lease in other memory. */
		if (g->socket < 0 && (!leased || ha_time_reached(obsolete_check_at, now))) {
			if (is_obsolete(g))
				return;
			obsolete_check_at = ha_time_add(now, IDLE_INTERVAL_US);
		}
		if (!leased)
			(void)scan_addresses(g, true); /* a failure is retried at the next check */
		if (poll(&input, 1, ha_time_poll_timeout_ms(get_next_check(g, leased, now), now)) >
			    0 &&
		    update_settings(g) < 0) {
			(void)apply_lock(g, F_OFD_SETLK, F_UNLCK);
			cleanup_closep(&g->socket);
			g->socket = -1;
		}
	}
}

static _Noreturn void run_guard(int socket, void *lock_fd)
{
	struct guard g = {.socket = socket, .lock_fd = *(const int *)lock_fd};
	struct pollfd input = {.fd = socket, .events = POLLIN};
	int r;

	/*
	 * Leave the daemon's process tree, so that whatever stops or kills the daemon together with
	 * its children spares the guard.
	 */
	if (setsid() < 0 || fork() != 0)
		_exit(0);
	(void)close(STDIN_FILENO); /* the socket to the daemon */
	(void)signal(SIGPIPE, SIG_IGN);
	(void)poll(&input, 1, -1);
	r = update_settings(&g);
	if (r >= 0)
		guard_addresses(&g);
	else if (r != -EPIPE)
		log_err("cannot read the lease of this node: %s", strerror(-r));
	_exit(r < 0);
}

int bgp_guard_start(const char *run_directory)
{
	_cleanup_close_ int directory = open(run_directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
	_cleanup_close_ int lock_fd = directory < 0 ? -1
						    : openat(directory, "bgp-guard.lock",
							     O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	const struct proc_child child = {.name = "holdfast-guard",
					 .run = run_guard,
					 .userdata = &lock_fd,
					 .keep_fds = {lock_fd}};
	int socket = -1;
	pid_t pid = lock_fd < 0 ? -errno : proc_fork_helper(&child, &socket);

	if (pid < 0)
		return pid;
	(void)waitpid(pid, NULL, 0);
	return socket;
}
