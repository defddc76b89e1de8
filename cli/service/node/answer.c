/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds out whether a service answers on its floating IP, and which health check shows that. */
#include "cli/service/node/application.h"
#include "lib/proc/cgroup.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/dialog.h"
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
static void add_published_ports(struct search *s, const json_t *container)
{
	json_t *ports = json_object_get(container, "ports"), *bindings;
	const json_t *binding;
	const char *name;

	json_object_foreach (ports, name, bindings) {
		field_each (binding, ports, name) {
			const char *address = field_get_string(binding, "HostIp");
			struct listener l = {
				.udp = strstr(name, "/udp"),
				.port = (uint16_t)strtoul(field_get_string(binding, "HostPort"),
							  NULL, 10)};

			if (address_parse(*address ? address : "0.0.0.0", &l.bound) >= 0)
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

static json_t *describe_listeners(const struct search *s)
{
	char text[TRIALS_MAX * (ENDPOINT_SIZE + 2)] = "", endpoint[ENDPOINT_SIZE];

	for (size_t i = 0; i < s->n && i < TRIALS_MAX; i++)
		(void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s",
			       i ? ", " : "",
			       format_endpoint(&s->listeners[i].bound, &s->listeners[i], endpoint));
	return json_string(text);
}

/* ---- checks ---- */

static const char *describe_error(int error)
{
	if (error == -EKEYREJECTED)
		return "the server refuses all clients";
	if (error == -EADDRNOTAVAIL)
		return "the answer comes from another address, so clients discard it";
	return error == -ETIMEDOUT ? "no answer" : dialog_describe_error(error) ?: strerror(-error);
}

/* `keys` has a protocol, or send, expect and quit. Returns the monitor if the dialog passes. */
static json_t *try_check(struct search *s, const struct listener *l, const json_t *keys)
{
	const struct dialog_protocol *protocol =
		dialog_find_protocol(field_get_string(keys, "protocol"));
	const struct dialog own = {json_string_value(json_object_get(keys, "send")),
				   json_string_value(json_object_get(keys, "expect")),
				   json_string_value(json_object_get(keys, "quit"))};
	const struct dialog *dialog = protocol ? &protocol->dialog : &own;
	const struct dialog refused = {dialog->send, field_get_string(keys, "refusal"),
				       dialog->quit};
	char text[ENDPOINT_SIZE];
	int r = answers_from_other_address(l, dialog) ? -EADDRNOTAVAIL : try_dialog(l, dialog);
	json_t *check;

	if (r == 0 && *refused.expect && try_dialog(l, &refused) == 0)
		r = -EKEYREJECTED;
	if (r < 0) {
		s->misaddressed = r == -EADDRNOTAVAIL;
		s->fatal = r == -EKEYREJECTED || r == -ETIMEDOUT || r == -EADDRNOTAVAIL;
		(void)snprintf(s->error, sizeof s->error, "%s: %s",
			       format_endpoint(&l->target, l, text), describe_error(r));
		return NULL;
	}
	check = check_alloc(json_deep_copy(keys));
	(void)json_object_update_new(
		check, json_pack("{s:s, s:s, s:i}", "type", l->udp ? "udp" : "tcp", "address",
				 address_format(&l->target, text), "port", l->port));
	return check;
}

/* Tries the check on its own port or, if the service does not listen there, on its other ports. */
static json_t *try_known_check(struct search *s, const json_t *keys)
{
	const struct dialog_protocol *protocol =
		dialog_find_protocol(field_get_string(keys, "protocol"));
	json_int_t port = field_get_int(keys, "port") ?: protocol ? protocol->port : 0;
	bool udp = protocol && protocol->udp, has_port = field_get_int(keys, "port");
	json_t *check = NULL;
	size_t trials = 0;

	for (size_t i = 0; i < s->n; i++)
		has_port |= s->listeners[i].port == port && s->listeners[i].udp == udp;
	(void)snprintf(s->error, sizeof s->error, "it has no %s socket for that check",
		       udp ? "UDP" : "TCP");
	for (const struct listener *l = s->listeners; !check && l < s->listeners + s->n; l++)
		if (l->udp == udp && l->serves_fip == s->reachable && l->target.ss_family &&
		    (!has_port || l->port == port) && trials++ < TRIALS_MAX)
			check = try_check(s, l, keys);
	return check;
}

static json_t *try_command(struct search *s, const char *unit, const json_t *keys)
{
	json_auto_t *check = check_alloc(json_deep_copy(keys));
	_cleanup_free_ char *output = NULL;
	const json_t *word;

	/* With %I replaced as in systemd, each instance of a template checks itself. */
	field_each (word, keys, "command")
		(void)json_array_set_new(json_object_get(check, "command"), word_i,
					 unit_insert_instance(unit, json_string_value(word)));
	(void)json_object_set_new(check, "type", json_string("script"));
	if (application_run(field_get_array(check, "command"),
			    json_string_value(json_object_get(check, "user")), TRIAL_TIMEOUT_US,
			    true, &output))
		return json_incref(check);
	(void)snprintf(s->error, sizeof s->error, "%.*s", (int)strcspn(output, "\n"), output);
	return NULL;
}

/*
 * Returns the protocol that the port's number or the server's greeting shows, "http" for a silent
 * server, or NULL. A server with an unknown greeting might block a client that leaves after it.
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
		if (!p->dialog.send && dialog_match(p->dialog.expect, run.answer, run.n) > 0 &&
		    (!name || strcasestr(run.answer, p->name)))
			name = p->name;
	return name;
}

static json_t *guess_check(struct search *s)
{
	json_t *check = NULL;

	for (size_t i = 0; !check && i < s->n && i < TRIALS_MAX; i++) {
		const struct listener *l = &s->listeners[i];
		const char *protocol = l->target.ss_family ? guess_protocol(l) : NULL;
		json_auto_t *keys = json_pack("{s:s?}", "protocol", protocol);

		if (!protocol)
			continue;
		check = try_check(s, l, keys);
		if (!check && l->udp && s->fatal)
			return NULL;
	}
	/* A server need not answer a protocol that was only guessed. */
	s->fatal = false;
	s->error[0] = '\0';
	return check;
}

static json_t *try_any_check(struct search *s, const char *unit, const json_t *keys)
{
	if (json_object_get(keys, "command"))
		return try_command(s, unit, keys);
	return keys ? try_known_check(s, keys) : guess_check(s);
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
static json_t *try_container_check(const char *unit)
{
	struct search unused = {0};
	json_auto_t *keys = NULL;
	char tool[PATH_MAX];

	if (!container_needs_monitor(unit) || program_find_executable("holdfast-tool", tool) < 0)
		return NULL;
	keys = json_pack("{s:[s, s, s]}", "command", tool, "containers", unit);
	return try_command(&unused, unit, keys);
}

static void find_listeners(struct search *s, const char *unit)
{
	json_auto_t *containers = container_list(unit), *pids = unit_list_processes(unit);

	for (size_t i = 0; i < json_array_size(pids); i++)
		add_socket_inodes((pid_t)json_integer_value(json_array_get(pids, i)), s);
	for (size_t i = 0; i < json_array_size(containers); i++)
		add_container_inodes(s, (pid_t)field_get_int(json_array_get(containers, i), "pid"));
	port_for_each_listener(add_socket, s);
	free(TAKE_PTR(s->inodes));
	for (size_t i = 0; i < json_array_size(containers); i++)
		add_published_ports(s, json_array_get(containers, i));
	qsort(s->listeners, s->n, sizeof *s->listeners, compare_listeners);
}

bool application_is_listening(const char *unit)
{
	struct search s = {0};

	find_listeners(&s, unit);
	return s.n > 0;
}

json_t *application_find_check(const char *unit, const json_t *profile, const json_t *input)
{
	const json_t *keys = field_get_object(input, "check") ?: field_get_object(profile, "check");
	ha_time began = clock_boottime();
	struct search s = {0};
	json_t *check = NULL;

	if (address_parse(field_get_string(input, "address"), &s.fip) < 0)
		s.fip.ss_family = AF_UNSPEC;
	find_listeners(&s, unit);
	if (!field_get_bool(input, "no_trial"))
		check = try_any_check(&s, unit, keys);
	return json_pack(
		"{s:o, s:b, s:o*, s:o*, s:o, s:b, s:b, s:b, s:I}", "listeners",
		describe_listeners(&s), "reachable", s.reachable, "check", check, "alive",
		try_container_check(unit), "error", status_string_to_json(check ? "" : s.error),
		"fatal", !check && s.fatal, "misaddressed", !check && s.misaddressed, "busy",
		!(check && s.reachable) && is_unit_busy(unit), "at_us", (json_int_t)began.us);
}

json_t *application_list_listeners(const char *unit)
{
	_cleanup_free_ struct search *s = check_alloc(calloc(1, sizeof *s));
	json_t *list = check_alloc(json_array());
	char text[INET6_ADDRSTRLEN];

	find_listeners(s, unit);
	for (const struct listener *l = s->listeners; l < s->listeners + s->n; l++)
		(void)json_array_append_new(list, json_pack("{s:s, s:i, s:b}", "address",
							    address_format(&l->bound, text), "port",
							    l->port, "udp", l->udp));
	return list;
}
