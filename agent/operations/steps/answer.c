/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds out whether a service answers on its floating IP, and which health check shows that. */
#include "agent/operations/steps/application.h"
#include "lib/proc/cgroup.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/dialog.h"
#include "lib/util/file.h"
#include "lib/util/port.h"
#include "lib/util/program.h"

#include <errno.h>
#include <glob.h>
#include <poll.h>
#include <string.h>

#define LISTENERS_MAX	   64
#define TRIALS_MAX	   4
#define TRIAL_TIMEOUT_US   (5 * USEC_PER_SEC)
#define GREETING_WAIT_US   USEC_PER_SEC
#define ACTIVITY_SAMPLE_US (200 * USEC_PER_MSEC)
#define BUSY_PERCENT	   5
/* Linux gives UDP clients ports from here on, and their sockets look like those of servers. */
#define EPHEMERAL_PORT_MIN 32768
#define ENDPOINT_SIZE	   (INET6_ADDRSTRLEN + 16)

struct listener {
	struct sockaddr_storage bound;
	struct sockaddr_storage target; /* the address to check, the same on all nodes; or unset */
	uint16_t port;
	bool udp, serves_fip;
};

struct search {
	struct sockaddr_storage fip; /* unset if the service has no floating IP */
	struct listener listeners[LISTENERS_MAX];
	size_t n;
	unsigned long *inodes; /* of the service's sockets, while they are being listed */
	size_t n_inodes;
	bool reachable, fatal, misaddressed;
	char error[200];
	struct health_check passed;
};

/* ---- dialogs ---- */

/* Returns 0 if the dialog passes, -ETIMEDOUT, or an error of dialog_continue(). */
static int hold_dialog(struct dialog_run *run, int fd, uint64_t timeout_us)
{
	const ha_time deadline = ha_time_add(clock_boottime(), timeout_us);
	struct pollfd p = {.fd = fd, .events = POLLOUT};
	int r = fd < 0 ? fd : 0;

	for (; r == 0; p.events = POLLIN) {
		if (poll(&p, 1, ha_time_poll_timeout_ms(deadline, clock_boottime())) <= 0)
			return run->phase == DIALOG_CLOSING ? 0 : -ETIMEDOUT;
		r = dialog_continue(run, fd);
	}
	return r < 0 ? r : 0;
}

static int try_dialog(const struct listener *l, const struct dialog *dialog)
{
	_cleanup_close_ int fd = dialog_connect(&l->target, l->udp);
	struct dialog_run run = {.dialog = *dialog, .udp = l->udp};

	return hold_dialog(&run, fd, TRIAL_TIMEOUT_US);
}

/*
 * A UDP server with a wildcard socket may answer from the address that the route to the client
 * selects, and clients discard that answer. Such a server answers a loopback client only if that
 * client asks the loopback address.
 */
static bool answers_from_other_address(const struct listener *l, const struct dialog *dialog)
{
	_cleanup_close_ int fd = socket(l->target.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct dialog_run run = {.dialog = *dialog, .udp = true};
	struct listener loopback = {.udp = true};
	const char *address = l->target.ss_family == AF_INET ? "127.0.0.1" : "::1";

	if (!l->udp || !l->serves_fip || address_equal(&l->bound, &l->target) ||
	    address_parse(address, &loopback.target) < 0 ||
	    bind(fd, (struct sockaddr *)&loopback.target, address_size(&loopback.target)) < 0 ||
	    connect(fd, (const struct sockaddr *)&l->target, address_size(&l->target)) < 0)
		return false;
	address_set_port(&loopback.target, l->port);
	return try_dialog(&loopback, dialog) == 0 &&
	       hold_dialog(&run, fd, TRIAL_TIMEOUT_US) == -ETIMEDOUT;
}

/* ---- listening sockets ---- */

static void add_socket_inodes(pid_t pid, void *search)
{
	_cleanup_(globfree) glob_t links = {0};
	struct search *s = search;
	char pattern[32];

	(void)snprintf(pattern, sizeof pattern, "/proc/%d/fd/*", (int)pid);
	(void)glob(pattern, GLOB_NOSORT, NULL, &links);
	s->inodes = check_alloc(
		reallocarray(s->inodes, s->n_inodes + links.gl_pathc + 1, sizeof *s->inodes));
	for (size_t i = 0; i < links.gl_pathc; i++) {
		char target[40] = "";

		if (readlink(links.gl_pathv[i], target, sizeof target - 1) > 0 &&
		    strncmp(target, "socket:[", strlen("socket:[")) == 0)
			s->inodes[s->n_inodes++] = strtoul(strchr(target, '[') + 1, NULL, 10);
	}
}

/* Docker's containers are outside the unit's cgroup, and may use the node's network. */
static void add_container_inodes(struct search *s, pid_t pid)
{
	_cleanup_close_ int cgroup = -1;
	char path[PATH_MAX];

	if (pid > 0 && cgroup_get_process_path(pid, path))
		cgroup = cgroup_open_by_path(path);
	if (cgroup >= 0)
		cgroup_for_each_process(cgroup, ".", add_socket_inodes, s);
}

/* /proc does not show whether a socket on "::" also accepts IPv4. */
static bool accepts_connections(const struct listener *l)
{
	return l->udp || try_dialog(l, &(struct dialog){0}) == 0;
}

static void choose_target(const struct search *s, struct listener *l)
{
	char text[INET6_ADDRSTRLEN];
	bool any4 = strcmp(address_format(&l->bound, text), "0.0.0.0") == 0;
	bool any6 = strcmp(text, "::") == 0;

	l->target = s->fip;
	address_set_port(&l->target, l->port);
	if (s->fip.ss_family == AF_INET)
		l->serves_fip = any4 || (any6 && (s->reachable || accepts_connections(l)));
	else if (s->fip.ss_family == AF_INET6)
		l->serves_fip = any6;
	l->serves_fip |= address_equal(&l->bound, &s->fip);
	if (l->serves_fip)
		return;
	l->target.ss_family = AF_UNSPEC;
	if (any4 || any6)
		(void)snprintf(text, sizeof text, any4 ? "127.0.0.1" : "::1");
	if ((strncmp(text, "127.", 4) == 0 || strcmp(text, "::1") == 0) &&
	    address_parse(text, &l->target) >= 0)
		address_set_port(&l->target, l->port);
}

static void add_listener(struct search *s, struct listener l)
{
	/* Skip the second address family of a port, and its SO_REUSEPORT sockets. */
	for (const struct listener *o = s->listeners; o < s->listeners + s->n; o++)
		if (o->port == l.port && o->udp == l.udp &&
		    (o->serves_fip || address_equal(&o->bound, &l.bound)))
			return;
	if (s->n == LISTENERS_MAX)
		return;
	choose_target(s, &l);
	s->reachable |= l.serves_fip;
	s->listeners[s->n++] = l;
}

/* A published port is a NAT rule, for which no process of the unit needs to have a socket. */
static void add_published_ports(struct search *s, const struct container *container)
{
	const char *name;
	json_t *bindings;

	json_object_foreach (container->ports, name, bindings) {
		for (size_t i = 0; i < json_array_size(bindings); i++) {
			const struct port_binding b =
				message_decode(port_binding, json_array_get(bindings, i));
			struct listener l = {.udp = strstr(name, "/udp"),
					     .port = (uint16_t)strtoul(b.port, NULL, 10)};

			if (address_parse(*b.address ? b.address : "0.0.0.0", &l.bound) >= 0)
				add_listener(s, l);
		}
	}
}

static void add_socket(const struct port_socket *socket, void *search)
{
	struct search *s = search;

	if (socket->udp && socket->port >= EPHEMERAL_PORT_MIN)
		return;
	for (size_t i = 0; i < s->n_inodes; i++)
		if (s->inodes[i] == socket->inode)
			add_listener(s, (struct listener){.bound = socket->address,
							  .port = socket->port,
							  .udp = socket->udp});
}

static int compare_listeners(const void *a, const void *b)
{
	const struct listener *x = a, *y = b;

	return y->serves_fip - x->serves_fip ?: x->port - y->port;
}

static const char *format_endpoint(const struct sockaddr_storage *address, const struct listener *l,
				   char ret[static ENDPOINT_SIZE])
{
	char text[INET6_ADDRSTRLEN];

	(void)snprintf(ret, ENDPOINT_SIZE, address->ss_family == AF_INET6 ? "[%s]:%u%s" : "%s:%u%s",
		       address_format(address, text), l->port, l->udp ? "/udp" : "");
	return ret;
}

static const char *describe_listeners(const struct search *s)
{
	char text[TRIALS_MAX * (ENDPOINT_SIZE + 2)] = "", endpoint[ENDPOINT_SIZE];

	for (size_t i = 0; i < s->n && i < TRIALS_MAX; i++)
		(void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s",
			       i ? ", " : "",
			       format_endpoint(&s->listeners[i].bound, &s->listeners[i], endpoint));
	return message_keep_text(text);
}

/* ---- checks ---- */

static const char *describe_error(int error)
{
	if (error == -EKEYREJECTED)
		return "the server refuses all clients";
	if (error == -EADDRNOTAVAIL)
		return "the answer comes from another address, so clients discard it";
	if (error == -ETIMEDOUT)
		return "no answer";
	return dialog_describe_error(error) ?: strerror(-error);
}

static const char *null_if_empty(const char *text)
{
	return *text ? text : NULL;
}

/* `keys` has a protocol, or send, expect and quit. Sets s->passed if the dialog passes. */
static void try_check(struct search *s, const struct listener *l, const struct health_check *keys)
{
	const struct dialog_protocol *protocol = dialog_find_protocol(keys->protocol);
	const struct dialog own = {.send = null_if_empty(keys->send),
				   .expect = null_if_empty(keys->expect),
				   .quit = null_if_empty(keys->quit)};
	const struct dialog *dialog = protocol ? &protocol->dialog : &own;
	const struct dialog refused = {
		.send = dialog->send, .expect = keys->refusal, .quit = dialog->quit};
	char text[ENDPOINT_SIZE];
	int r = answers_from_other_address(l, dialog) ? -EADDRNOTAVAIL : try_dialog(l, dialog);

	if (r == 0 && *refused.expect && try_dialog(l, &refused) == 0)
		r = -EKEYREJECTED;
	if (r < 0) {
		s->misaddressed = r == -EADDRNOTAVAIL;
		s->fatal = r == -EKEYREJECTED || r == -ETIMEDOUT || r == -EADDRNOTAVAIL;
		(void)snprintf(s->error, sizeof s->error, "%s: %s",
			       format_endpoint(&l->target, l, text), describe_error(r));
		return;
	}
	s->passed = *keys;
	s->passed.present = true;
	s->passed.type = l->udp ? "udp" : "tcp";
	s->passed.address = message_keep_text(address_format(&l->target, text));
	s->passed.port = l->port;
}

/* Tries the check on its own port or, if the service does not listen there, on its other ports. */
static void try_known_check(struct search *s, const struct health_check *keys)
{
	const struct dialog_protocol *protocol = dialog_find_protocol(keys->protocol);
	bool udp = protocol && protocol->udp, has_port = keys->port != 0;
	json_int_t port = protocol && !has_port ? protocol->port : keys->port;
	size_t trials = 0;

	for (size_t i = 0; i < s->n; i++)
		has_port |= s->listeners[i].port == port && s->listeners[i].udp == udp;
	(void)snprintf(s->error, sizeof s->error, "it has no %s socket for that check",
		       udp ? "UDP" : "TCP");
	for (const struct listener *l = s->listeners; !s->passed.present && l < s->listeners + s->n;
	     l++)
		if (l->udp == udp && l->serves_fip == s->reachable && l->target.ss_family &&
		    (!has_port || l->port == port) && trials++ < TRIALS_MAX)
			try_check(s, l, keys);
}

static void try_command(struct search *s, const char *unit, const struct health_check *keys)
{
	json_t *command = message_keep(json_array());
	_cleanup_free_ char *output = NULL;
	const char *word;

	/* With %I replaced as in systemd, each instance of a template checks itself. */
	each_string (word, keys->command)
		(void)json_array_append_new(command, unit_insert_instance(unit, word));
	if (!application_run(command, null_if_empty(keys->user), TRIAL_TIMEOUT_US, true, &output)) {
		(void)snprintf(s->error, sizeof s->error, "%.*s", (int)strcspn(output, "\n"),
			       output);
		return;
	}
	s->passed = *keys;
	s->passed.present = true;
	s->passed.type = "script";
	s->passed.command = command;
}

/*
 * Returns the protocol that the port's number or the server's greeting shows, "http" for a silent
 * server, or NULL.
 */
static const char *guess_protocol(const struct listener *l)
{
	struct dialog_run run = {.dialog.expect =
					 "*%00%00%00%00"}; /* reads any text until the timeout */
	const char *name = NULL;
	_cleanup_close_ int fd = -1;

	for (const struct dialog_protocol *p = dialog_protocols; p->name; p++)
		if (p->port == l->port && p->udp == l->udp)
			return p->name;
	if (l->udp)
		return NULL;
	fd = dialog_connect(&l->target, false);
	if (hold_dialog(&run, fd, GREETING_WAIT_US) == -ETIMEDOUT && run.n == 0)
		return "http";
	run.answer[sizeof run.answer - 1] = '\0';
	for (const struct dialog_protocol *p = dialog_protocols; p->name; p++)
		if (p->port && !p->dialog.send &&
		    dialog_match(p->dialog.expect, run.answer, run.n) > 0 &&
		    (!name || strcasestr(run.answer, p->name)))
			name = p->name;
	return name;
}

static void guess_check(struct search *s)
{
	struct health_check keys = message_empty(health_check);

	for (size_t i = 0; !s->passed.present && i < s->n && i < TRIALS_MAX; i++) {
		const struct listener *l = &s->listeners[i];

		keys.protocol = l->target.ss_family ? guess_protocol(l) : NULL;
		if (!keys.protocol)
			continue;
		try_check(s, l, &keys);
		if (!s->passed.present && l->udp && s->fatal)
			return;
	}
	/* A server need not answer a protocol that was only guessed. */
	s->fatal = false;
	s->error[0] = '\0';
}

/* A port that the kernel has chosen changes at the next start, which would fail the check. */
static bool has_fixed_port(const struct listener *l, const char *unit, port_test_fn *is_configured)
{
	unsigned long low = EPHEMERAL_PORT_MIN, high = UINT16_MAX;
	char range[32], *rest;

	if (file_read_line("/proc/sys/net/ipv4/ip_local_port_range", range, sizeof range)) {
		low = strtoul(range, &rest, 10);
		high = strtoul(rest, NULL, 10);
	}
	return l->port < low || l->port > high || is_configured(unit, l->port);
}

/*
 * Servers count connections without a login against the client's address, and may ban it. They
 * mostly exempt the loopback address, and no other client shares it.
 */
static void prefer_loopback(struct listener *l)
{
	char text[INET6_ADDRSTRLEN];

	(void)address_format(&l->bound, text);
	if ((strcmp(text, "0.0.0.0") == 0 || strcmp(text, "::") == 0) &&
	    address_parse(l->target.ss_family == AF_INET ? "127.0.0.1" : "::1", &l->target) >= 0)
		address_set_port(&l->target, l->port);
}

static void try_last_resort(struct search *s, const char *unit, port_test_fn *is_configured)
{
	struct health_check keys = message_empty(health_check);
	size_t trials = 0;

	keys.protocol = "any";
	for (size_t i = 0; !s->passed.present && i < s->n; i++) {
		struct listener l = s->listeners[i];

		if (l.udp || !l.target.ss_family || !has_fixed_port(&l, unit, is_configured) ||
		    trials++ >= TRIALS_MAX)
			continue;
		/* A server that takes one client at a time would fail while it serves another. */
		_cleanup_close_ int other_client = dialog_connect(&l.target, false);

		prefer_loopback(&l);
		if (other_client >= 0)
			try_check(s, &l, &keys);
	}
	s->fatal = false;
	s->error[0] = '\0';
}

static void try_any_check(struct search *s, const char *unit, const struct health_check *keys)
{
	if (keys->command)
		try_command(s, unit, keys);
	else if (keys->present)
		try_known_check(s, keys);
	else
		guess_check(s);
}

static bool is_unit_busy(const char *unit)
{
	_cleanup_close_ int cgroup = cgroup_open_unit(unit);
	uint64_t before_us = cgroup_read_cpu_usage_us(cgroup) + cgroup_read_stall_time_us(cgroup);

	(void)usleep(ACTIVITY_SAMPLE_US);
	return cgroup_read_cpu_usage_us(cgroup) + cgroup_read_stall_time_us(cgroup) - before_us >
	       ACTIVITY_SAMPLE_US / 100 * BUSY_PERCENT;
}

/* Returns the monitor that notices the death of a container, if the unit needs and passes it. */
static struct health_check try_container_check(const char *unit)
{
	struct health_check keys = message_empty(health_check);
	struct search s = {.passed = keys};
	char tool[PATH_MAX];

	if (container_needs_monitor(unit) && program_find_executable("holdfast-tool", tool) >= 0) {
		keys.command = message_keep(json_pack("[s, s, s]", tool, "containers", unit));
		try_command(&s, unit, &keys);
	}
	return s.passed;
}

static void find_listeners(struct search *s, const char *unit)
{
	json_auto_t *pids = NULL;
	struct container_list containers;

	(void)container_find_all(unit, &containers);
	pids = unit_list_processes(unit);
	for (size_t i = 0; i < json_array_size(pids); i++)
		add_socket_inodes((pid_t)json_integer_value(json_array_get(pids, i)), s);
	each_item (container, containers)
		add_container_inodes(s, (pid_t)container->pid);
	port_for_each_listener(add_socket, s);
	free(TAKE_PTR(s->inodes));
	each_item (container, containers)
		add_published_ports(s, container);
	qsort(s->listeners, s->n, sizeof *s->listeners, compare_listeners);
}

bool application_is_listening(const char *unit)
{
	struct search s = {0};

	find_listeners(&s, unit);
	return s.n > 0;
}

struct check_report application_find_check(const char *unit, const struct profile *profile,
					   const struct check_request *request,
					   port_test_fn *is_configured)
{
	struct check_report report = {.error = "", .at_us = (json_int_t)clock_boottime().us};
	struct search s = {.passed = message_empty(health_check)};

	if (address_parse(request->address, &s.fip) < 0)
		s.fip.ss_family = AF_UNSPEC;
	find_listeners(&s, unit);
	if (request->last_resort)
		try_last_resort(&s, unit, is_configured);
	else if (!request->no_trial)
		try_any_check(&s, unit, request->check.present ? &request->check : &profile->check);
	report.listeners = describe_listeners(&s);
	report.reachable = s.reachable;
	report.check = s.passed;
	report.alive = try_container_check(unit);
	report.busy = !(s.passed.present && s.reachable) && is_unit_busy(unit);
	if (!s.passed.present) {
		report.error = message_keep_text(s.error);
		report.fatal = s.fatal;
		report.misaddressed = s.misaddressed;
	}
	return report;
}

struct listening_socket_list application_list_listeners(const char *unit)
{
	struct listening_socket_list list = {0};
	struct search s = {0};
	char text[INET6_ADDRSTRLEN];

	find_listeners(&s, unit);
	for (const struct listener *l = s.listeners; l < s.listeners + s.n; l++) {
		const char *address = message_keep_text(address_format(&l->bound, text));

		list_append(list, (struct listening_socket){
					  .address = address, .port = l->port, .udp = l->udp});
	}
	return list;
}
