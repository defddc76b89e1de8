/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Queries BIRD and FRR through the sockets that birdc and vtysh use. */
#include "agent/drivers/bgp/query.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

#define REPLY_TIMEOUT_US (3 * USEC_PER_SEC)
#define REPLY_SIZE	 ((size_t)4 << 20)
#define COMMAND_SIZE	 192
/* The longest hold time without a warning. FRR's "datacenter" defaults have 9 s. */
#define HOLD_TIME_MAX_S 10

static const struct routing_daemon {
	const char *name, *socket;
	bool greets;	 /* the daemon sends a reply as soon as a client connects */
	char terminator; /* the byte that ends a command */
	const char *list_sessions;
	bool (*is_reply_complete)(const char *data, size_t n);
	int (*parse_sessions)(const char *reply, struct bgp_sessions ret[static BGP_FAMILY_COUNT_]);
	const char *session_remedy, *restart_remedy;
	const char *no_graceful_restart, *short_hold_time; /* configuration statements */
} daemons[BGP_DAEMON_COUNT_] = {
	[BGP_BIRD] = {.name = "BIRD",
		      .socket = "/run/bird/bird.ctl",
		      .greets = true,
		      .terminator = '\n',
		      .list_sessions = "show protocols all",
		      .is_reply_complete = bird_is_reply_complete,
		      .parse_sessions = bird_parse_sessions,
		      .session_remedy = "To see why: birdc show protocols all",
		      .restart_remedy = "To restart it: systemctl restart bird",
		      .no_graceful_restart = "graceful restart off;",
		      .short_hold_time = "hold time 3;"},
	[BGP_FRR] = {.name = "FRR",
		     .socket = "/run/frr/bgpd.vty",
		     .list_sessions = "show bgp neighbors json",
		     .is_reply_complete = frr_is_reply_complete,
		     .parse_sessions = frr_parse_sessions,
		     .session_remedy = "To see why: vtysh -c 'show bgp neighbors'",
		     .restart_remedy = "To restart it: systemctl restart frr",
		     .no_graceful_restart = "bgp graceful-restart-disable",
		     .short_hold_time = "timers bgp 1 3"},
};

static const struct routing_daemon zebra = {.socket = "/run/frr/zebra.vty",
					    .is_reply_complete = frr_is_reply_complete};

/* The last reply, terminated by a NUL. Only the pages that a reply has touched use memory. */
static char reply[REPLY_SIZE];

static int receive_reply(const struct routing_daemon *daemon, int fd)
{
	const ha_time deadline = ha_time_add(clock_boottime(), REPLY_TIMEOUT_US);
	size_t n = 0;

	while (!daemon->is_reply_complete(reply, n)) {
		struct pollfd readable = {.fd = fd, .events = POLLIN};
		ssize_t got;

		if (n == sizeof reply - 1)
			return -EMSGSIZE;
		if (poll(&readable, 1, ha_time_poll_timeout_ms(deadline, clock_boottime())) == 0)
			return -ETIMEDOUT;
		got = recv(fd, reply + n, sizeof reply - 1 - n, 0);
		if (got == 0)
			return -ECONNRESET;
		if (got < 0 && errno != EAGAIN && errno != EINTR)
			return -errno;
		n += got > 0 ? (size_t)got : 0;
	}
	reply[n] = '\0';
	return 0;
}

/* Returns a connected socket, or -errno. */
static int connect_to_daemon(const struct routing_daemon *daemon)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int r;

	(void)snprintf(address.sun_path, sizeof address.sun_path, "%s", daemon->socket);
	/* A killed daemon leaves its socket behind, and a hung one lets its accept queue fill. */
	if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) < 0)
		return errno == ECONNREFUSED ? -ENOENT : errno == EAGAIN ? -ETIMEDOUT : -errno;
	r = daemon->greets ? receive_reply(daemon, fd) : 0;
	return r < 0 ? r : TAKE_FD(fd);
}

/*
 * Runs a command and leaves its output in `reply`. An error closes the connection, so that a late
 * reply cannot be mistaken for the reply to the next command.
 */
static int run_command(const struct routing_daemon *daemon, struct bgp_connection *c,
		       const char *command)
{
	char line[COMMAND_SIZE + 1];
	size_t n = (size_t)snprintf(line, sizeof line, "%s%c", command, daemon->terminator);
	int r = c->fd >= 0 ? c->fd : connect_to_daemon(daemon);

	if (r < 0)
		return r;
	c->fd = r;
	r = send(c->fd, line, n, MSG_NOSIGNAL) == (ssize_t)n ? receive_reply(daemon, c->fd)
							     : -ECONNRESET;
	if (r < 0) {
		cleanup_closep(&c->fd);
		c->fd = -1;
	}
	return r;
}

void bgp_state_init(struct bgp_state *state)
{
	for (enum bgp_daemon d = 0; d < BGP_DAEMON_COUNT_; d++)
		state->daemons[d] = (struct bgp_connection){.fd = -1, .error = -ENOENT};
	state->zebra = (struct bgp_connection){.fd = -1};
}

static int run_command_reconnecting(const struct routing_daemon *daemon, struct bgp_connection *c,
				    const char *command)
{
	int r = run_command(daemon, c, command);

	/* The daemon has exited, and may have been restarted. */
	return r == -ECONNRESET ? run_command(daemon, c, command) : r;
}

void bgp_query_sessions(struct bgp_state *state)
{
	for (enum bgp_daemon d = 0; d < BGP_DAEMON_COUNT_; d++) {
		struct bgp_connection *c = &state->daemons[d];
		int r = run_command_reconnecting(&daemons[d], c, daemons[d].list_sessions);

		c->error = r < 0 ? r : daemons[d].parse_sessions(reply, c->sessions);
		if (c->error < 0)
			c->sessions[BGP_IPV4].n = c->sessions[BGP_IPV6].n = 0;
	}
	state->zebra.error =
		state->daemons[BGP_FRR].error
			? 0
			: run_command_reconnecting(&zebra, &state->zebra, "show version");
}

bool bgp_find_problem(const struct bgp_state *state, enum bgp_family family,
		      char ret_text[static EVENT_TEXT_SIZE], const char **ret_remedy)
{
	(void)snprintf(ret_text, EVENT_TEXT_SIZE, "neither BIRD nor FRR's bgpd is running");
	*ret_remedy = "Run systemctl enable --now bird; or for FRR, set bgpd=yes in "
		      "/etc/frr/daemons and run systemctl restart frr";
	for (enum bgp_daemon d = 0; d < BGP_DAEMON_COUNT_; d++) {
		const struct bgp_connection *c = &state->daemons[d];

		if (c->sessions[family].n > 0)
			return false;
		if (c->error == -ENOENT)
			continue;
		*ret_remedy = c->error ? daemons[d].restart_remedy : daemons[d].session_remedy;
		if (c->error == -ETIMEDOUT)
			(void)snprintf(ret_text, EVENT_TEXT_SIZE, "%s does not answer on %s",
				       daemons[d].name, daemons[d].socket);
		else if (c->error)
			(void)snprintf(ret_text, EVENT_TEXT_SIZE, "cannot query %s: %s",
				       daemons[d].name, strerror(-c->error));
		else
			(void)snprintf(
				ret_text, EVENT_TEXT_SIZE,
				"%s has no established BGP session that exports IPv%c routes",
				daemons[d].name, family == BGP_IPV4 ? '4' : '6');
	}
	return true;
}

static void print_unsafe_session(const struct routing_daemon *daemon, const struct bgp_session *s,
				 FILE *out)
{
	if (!s->bfd_up)
		(void)fprintf(
			out,
			"BGP session %s has no working BFD session, so if this node loses power, "
			"the router keeps the route until the hold time expires. Enable BFD in "
			"%s and on the router\n",
			s->name, daemon->name);
	if (s->graceful_restart)
		(void)fprintf(out,
			      "BGP session %s uses graceful restart, so the router keeps the route "
			      "if %s exits or hangs. Set \"%s\"\n",
			      s->name, daemon->name, daemon->no_graceful_restart);
	if (s->hold_time_s == 0 || s->hold_time_s > HOLD_TIME_MAX_S)
		(void)fprintf(
			out,
			"BGP session %s has a hold time of %u s, so the router keeps the route "
			"too long if %s hangs. Set \"%s\"\n",
			s->name, s->hold_time_s, daemon->name, daemon->short_hold_time);
}

void bgp_print_unsafe_settings(struct bgp_state *state, enum bgp_family family, FILE *out)
{
	struct bgp_connection *bird = &state->daemons[BGP_BIRD];

	if (bird->sessions[family].n > 0 &&
	    run_command(&daemons[BGP_BIRD], bird, "show bfd sessions") >= 0)
		bird_parse_bfd(reply, &bird->sessions[family]);
	for (enum bgp_daemon d = 0; d < BGP_DAEMON_COUNT_; d++) {
		const struct bgp_sessions *sessions = &state->daemons[d].sessions[family];

		for (unsigned int i = 0; i < sessions->n; i++)
			print_unsafe_session(&daemons[d], &sessions->list[i], out);
	}
}

/*
 * "exported" shows what BIRD has sent, whereas "export" would apply the present filter again. A
 * route that BIRD has learned by BGP leads to another node.
 */
static int query_bird_announced(struct bgp_connection *c, const struct net_ip *ip)
{
	const struct bgp_sessions *sessions = &c->sessions[bgp_family_from_af(ip->family)];
	char command[COMMAND_SIZE], text[NET_IP_STRLEN];
	int r = 0;

	for (unsigned int i = 0; r == 0 && i < sessions->n; i++) {
		(void)snprintf(command, sizeof command,
			       "show route %s/%u where source != RTS_BGP exported '%s'",
			       net_ip_format(text, ip), net_ip_bits(ip->family),
			       sessions->list[i].name);
		r = run_command(&daemons[BGP_BIRD], c, command);
		r = r < 0 ? r : bird_parse_announced(reply);
	}
	return r;
}

static int query_frr_announced(struct bgp_connection *c, const struct net_ip *ip)
{
	char command[COMMAND_SIZE], text[NET_IP_STRLEN];
	int r;

	(void)snprintf(command, sizeof command, "show bgp ipv%c unicast %s/%u json",
		       ip->family == AF_INET ? '4' : '6', net_ip_format(text, ip),
		       net_ip_bits(ip->family));
	r = run_command(&daemons[BGP_FRR], c, command);
	return r < 0 ? r : frr_parse_announced(reply);
}

int bgp_query_announced(struct bgp_state *state, const struct net_ip *ip)
{
	const enum bgp_family family = bgp_family_from_af(ip->family);
	struct bgp_connection *bird = &state->daemons[BGP_BIRD], *frr = &state->daemons[BGP_FRR];
	int r = bird->sessions[family].n > 0 ? query_bird_announced(bird, ip) : -ENOTCONN;

	return r <= 0 && frr->sessions[family].n > 0 ? query_frr_announced(frr, ip) : r;
}
