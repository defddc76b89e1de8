/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The listener of a network-facing proxy. holdfastd starts the listener with the settings on
 * standard input. The listener forks a process for each connection, and exits when holdfastd exits.
 */
#include "lib/proxy/proxy.h"

#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/port.h"

#include <errno.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#define NOBODY		   65534
#define ACCEPTS_PER_WAKEUP 32
#define BACKLOG		   64

void proxy_log_ratelimited(struct log_ratelimit *limit, enum log_level level, const char *format,
			   ...)
{
	unsigned int suppressed;
	char text[768];
	va_list ap;

	if (!log_ratelimit(limit, clock_boottime().us, &suppressed))
		return;
	va_start(ap, format);
	(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	if (suppressed)
		log_at_level(level, "%s (%u similar messages suppressed)", text, suppressed);
	else
		log_at_level(level, "%s", text);
}

/* ---- Connections to holdfastd that the listener opens for its children ---- */

/*
 * In the site proxy, each child process runs as user "nobody", so that an attacker who compromises
 * the child gains neither root's files nor root access to holdfastd. The child cannot connect to
 * holdfastd itself. It asks the parent over a "broker" socket. The parent opens one connection,
 * lowers the connection's access level and passes the descriptor to the child.
 */

/*
 * Connects to holdfastd and calls the method DropPrivileges, which reduces the connection's access
 * level. The reply to that call is the first message on the socket. Returns the socket or -errno.
 */
static int connect_agent_lowered(const struct proxy *proxy, const struct proxy_open_request *open,
				 const char *origin)
{
	json_auto_t *call =
		json_pack("{s:s, s:{s:s, s:s, s:I}}", "method", VARLINK_INTERFACE "DropPrivileges",
			  "parameters", "access", varlink_access_to_string(open->access) ?: "none",
			  "origin", origin, "uid", (json_int_t)open->uid);
	_cleanup_free_ char *text = call ? json_dumps(call, JSON_COMPACT) : NULL;
	struct sockaddr_un address;
	int r = text ? varlink_make_address(proxy->agent_socket, &address) : -ENOMEM;
	_cleanup_close_ int fd = r < 0 ? r : endpoint_start_connect(NULL, &address, sizeof address);

	if (fd < 0)
		return fd;
	/* Never hand out a connection whose access level was not lowered. */
	if (send(fd, text, strlen(text) + 1, MSG_DONTWAIT | MSG_NOSIGNAL) !=
	    (ssize_t)strlen(text) + 1)
		return -EPIPE;
	return TAKE_FD(fd);
}

static void close_broker_socket(struct proxy_child *child)
{
	if (child->broker_fd > 0)
		(void)close(child->broker_fd);
	child->broker_fd = 0;
}

/* Answers a child's request for a connection to holdfastd. Runs in the parent process. */
static void serve_agent_fd_request(const struct proxy *proxy, struct proxy_child *child)
{
	const struct proxy_open_request open = {.access = VARLINK_ACCESS_NONE, .uid = NOBODY};
	char origin[NAME_SIZE] = "";
	ssize_t n = recv(child->broker_fd, origin, sizeof origin - 1, MSG_DONTWAIT);
	_cleanup_close_ int agent = -1;

	if (n > 0 && proxy->is_origin_allowed(child->kind, origin))
		agent = connect_agent_lowered(proxy, &open, origin);
	if (agent >= 0) /* Sending fails only if the child has exited. */
		(void)!file_send_with_fds(child->broker_fd, "", 1, (struct passed_fds){1, {agent}});
	close_broker_socket(child); /* Closing without sending a descriptor denies the request. */
}

/*
 * Asks the parent for a connection to holdfastd with the origin relay->origin. Returns the socket
 * or -errno. Runs in the child, whose standard output is the socket to the parent.
 */
static int request_agent_fd(const struct relay *relay)
{
	struct pollfd broker = {.fd = STDOUT_FILENO, .events = POLLIN};
	struct passed_fds fds;
	char byte;

	if (send(broker.fd, relay->origin, strlen(relay->origin), MSG_NOSIGNAL) < 0)
		return -errno;
	if (poll(&broker, 1, ha_time_poll_timeout_ms(relay->deadline, clock_boottime())) == 0)
		return -ETIMEDOUT;
	if (file_receive_with_fds(broker.fd, &byte, 1, MSG_DONTWAIT, &fds) <= 0 || fds.n == 0)
		return -ECONNREFUSED;
	return fds.fd[0];
}

bool relay_connect_agent(struct relay *relay, struct endpoint *end)
{
	const struct proxy *proxy = relay->proxy;
	json_auto_t *reply = NULL;
	const char *error, *dot;
	int r;

	relay_set_timeout(relay, PROXY_LINE_US);
	r = end->fd = proxy->is_origin_allowed
			      ? request_agent_fd(relay)
			      : connect_agent_lowered(proxy, &relay->open, relay->origin);
	if (r >= 0)
		r = relay_receive_json(relay, end, &reply);
	error = json_string_value(json_object_get(reply, "error"));
	dot = error ? strrchr(error, '.') : NULL;
	if (json_is_object(reply) && !error)
		return true;
	if (end->fd < 0 && r != -EPIPE)
		relay_send_error(relay, "agent", "cannot reach holdfastd on %s: %s", proxy->name,
				 strerror(-r));
	else if (r == -ETIMEDOUT)
		relay_send_error(relay, "timeout", "holdfastd on %s is not responding",
				 proxy->name);
	else if (r < 0)
		relay_send_error(relay, "agent", "holdfastd on %s closed the connection",
				 proxy->name);
	else
		relay_send_error(relay, "agent", "holdfastd on %s refused the connection: %s",
				 proxy->name, dot ? dot + 1 : "invalid Varlink reply");
	return false;
}

/* ---- a process for each connection ---- */

static bool switch_to_nobody_user(void)
{
	if (getuid() != 0)
		return true; /* There are no root privileges to drop. */
	return setgroups(0, NULL) == 0 && setresgid(NOBODY, NOBODY, NOBODY) == 0 &&
	       setresuid(NOBODY, NOBODY, NOBODY) == 0 && prctl(PR_SET_DUMPABLE, 0) == 0;
}

/*
 * Prepares a newly forked child: `fd` becomes its standard input. If the child has a `broker`
 * socket to the parent, the socket becomes standard output, and the child drops root privileges.
 * All other inherited sockets are closed, because their peers would otherwise never see
 * end-of-file.
 */
static void init_relay_child(int fd, int broker, pid_t parent)
{
	sigset_t none;

	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	if ((fd < 0 ? close(STDIN_FILENO) : dup2(fd, STDIN_FILENO)) < 0 ||
	    (broker && dup2(broker, STDOUT_FILENO) < 0) ||
	    close_range(STDERR_FILENO + 1, ~0U, 0) < 0 || (broker && !switch_to_nobody_user()) ||
	    prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
		_exit(1);
}

int relay_spawn(struct proxy *proxy, int fd, const struct conn_slot *info, relay_fn *run)
{
	/* Only the child uses this. It is static so that its large queues are paged in lazily. */
	static struct relay relay;
	_cleanup_close_ int ours = fd;
	pid_t parent = getpid(), pid;
	int broker[2] = {0, 0}, r;
	struct conn_slot *slot;
	size_t i = 0;

	while (i < PROXY_SLOTS && proxy->child[i].pid)
		i++;
	if (i == PROXY_SLOTS)
		return -ENOSPC;
	if (proxy->is_origin_allowed &&
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, broker) < 0)
		return -errno;
	slot = &proxy->shared->slot[i];
	*slot = *info;
	slot->state = SLOT_STARTED;
	slot->since = clock_boottime();
	pid = fork();
	if (pid == 0) {
		init_relay_child(ours, broker[1], parent);
		relay.proxy = proxy;
		relay.slot = slot;
		relay.local.fd = fd >= 0 && info->kind == RELAY_DIAL ? STDIN_FILENO : -1;
		relay.remote.fd = fd >= 0 && info->kind == RELAY_ACCEPT ? STDIN_FILENO : -1;
		run(&relay);
		endpoint_close(&relay.local);
		endpoint_close(&relay.remote);
		_exit(0);
	}
	r = pid < 0 ? -errno : 0;
	proxy->child[i] = (struct proxy_child){pid < 0 ? 0 : pid, info->kind, broker[0]};
	if (broker[1])
		(void)close(broker[1]);
	if (r < 0) {
		close_broker_socket(&proxy->child[i]);
		slot->state = SLOT_FREE;
	}
	return r;
}

void relay_kill(struct proxy *proxy, struct conn_slot *slot)
{
	const struct proxy_child *child = &proxy->child[slot - proxy->shared->slot];

	slot->state = SLOT_CLOSING;
	if (child->pid > 0)
		(void)kill(child->pid, SIGKILL);
}

/*
 * Returns whether `p` is an unfinished inbound handshake from the same peer as `info`. If the node
 * is unknown, the peers are compared by address, ignoring the port.
 */
static bool is_handshake_from_peer(const struct conn_slot *p, const struct conn_slot *info)
{
	const char *colon = strrchr(info->address, ':');
	size_t n = colon ? (size_t)(colon - info->address) + 1 : 0;

	return p->kind == RELAY_ACCEPT && p->state == SLOT_STARTED && p->node == info->node &&
	       (info->node != NODE_NONE || strncmp(p->address, info->address, n) == 0);
}

void proxy_limit_handshakes(struct proxy *proxy, const struct conn_slot *info)
{
	struct conn_slot *oldest = NULL;
	unsigned int n = 0;

	for (size_t i = 0; i < PROXY_SLOTS; i++) {
		struct conn_slot *p = &proxy->shared->slot[i];

		if (!is_handshake_from_peer(p, info))
			continue;
		n++;
		if (!oldest || ha_time_before(p->since, oldest->since))
			oldest = p;
	}
	if (n < PROXY_HANDSHAKES_MAX)
		return;
	proxy_log_ratelimited(&proxy->shared->members, LOG_LEVEL_WARNING,
			      "%s: too many unauthenticated connections from %s", proxy->label,
			      info->address);
	relay_kill(proxy, oldest);
}

static void reap_relay_children(struct proxy *proxy, int signals)
{
	struct signalfd_siginfo ended;
	pid_t pid;

	(void)!read(signals, &ended, sizeof ended);
	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
		for (size_t i = 0; i < PROXY_SLOTS; i++) {
			if (proxy->child[i].pid != pid)
				continue;
			close_broker_socket(&proxy->child[i]);
			proxy->child[i].pid = 0;
			if (proxy->on_child_exit)
				proxy->on_child_exit(proxy, &proxy->shared->slot[i]);
			proxy->shared->slot[i] = (struct conn_slot){0};
		}
}

/* ---- ports ---- */

static int open_tcp_listener(const struct sockaddr_storage *address, int *ret)
{
	_cleanup_close_ int fd =
		socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	socklen_t n = address_size(address);
	const int on = 1;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0)
		return -errno;
	tcp_limit_segment_size(fd); /* accepted connections inherit the limit */
	if (bind(fd, (const struct sockaddr *)address, n) < 0 || listen(fd, BACKLOG) < 0)
		return -errno;
	*ret = TAKE_FD(fd);
	return 0;
}

static void try_open_port(const struct proxy *proxy, struct proxy_port *port, ha_time now)
{
	int r = open_tcp_listener(&port->address, &port->fd);
	char text[PROXY_ADDRESS_SIZE], holder_text[PORT_TEXT_SIZE];
	bool was_logged = port->error_logged;
	struct port_holder holder;

	port->error_logged = r < 0;
	if (r < 0)
		port->paused_until = ha_time_add(now, PROXY_RETRY_US);
	if (port->error_logged == was_logged)
		return;
	proxy_format_address(&port->address, text);
	if (r >= 0) {
		log_notice("%s: listening on %s%s", proxy->label, text, port->log_suffix);
	} else if (r != -EADDRINUSE || port_find_holder(true, &port->address, &holder) < 0) {
		log_warning("%s: cannot listen on %s%s: %s; trying again", proxy->label, text,
			    port->log_suffix, strerror(-r));
	} else { /* We can see which user owns the conflicting socket, but not which process. */
		port_describe_holder(&holder, holder_text);
		log_err("TCP port %s is in use by %s: %s until the port is free. Retrying every 2 "
			"s. To find the process: ss -ltnp",
			strrchr(text, ':') + 1, holder_text, port->impact);
	}
}

static void close_port(struct proxy_port *port)
{
	if (port->fd > 0)
		(void)close(port->fd);
	port->fd = 0;
}

void proxy_set_port(struct proxy *proxy, size_t port, const struct proxy_port *next)
{
	close_port(&proxy->port[port]);
	proxy->port[port] = *next;
}

/*
 * Accepts a batch of connections on port `i`. When descriptors or memory run out, pending
 * connections keep the socket readable, so the port is paused to keep the loop from spinning.
 */
static void accept_connections(struct proxy *proxy, size_t i)
{
	struct proxy_port *port = &proxy->port[i];
	int r = 0;

	for (unsigned int count = 0; count < ACCEPTS_PER_WAKEUP && r >= 0; count++) {
		struct sockaddr_storage from = {0};
		socklen_t n = sizeof from;
		int fd = accept4(port->fd, (struct sockaddr *)&from, &n,
				 SOCK_CLOEXEC | SOCK_NONBLOCK);

		if (fd >= 0)
			r = port->accepted(proxy, i, fd, &from);
		else if (errno != EINTR && errno != ECONNABORTED && errno != EPROTO)
			r = -errno;
	}
	if (r >= 0 || r == -EAGAIN)
		return;
	port->paused_until = ha_time_add(clock_boottime(), PROXY_RETRY_US);
	if (port->address.ss_family == AF_UNIX) {
		log_warning("%s: temporarily unable to accept local connections: %s", proxy->label,
			    strerror(-r));
		return;
	}
	proxy_log_ratelimited(&proxy->shared->members, LOG_LEVEL_WARNING,
			      "%s: cannot accept connections for now%s: %s", proxy->label,
			      port->log_suffix, strerror(-r));
	close_port(port);
}

/* ---- the loop ---- */

bool proxy_is_nul_terminated(const char *s, size_t size)
{
	return memchr(s, '\0', size) != NULL;
}

/*
 * Reads new settings from holdfastd and applies them. Returns -ECONNRESET if holdfastd has exited,
 * or else the result of apply_settings().
 */
static int receive_settings(struct proxy *proxy, int fd)
{
	ssize_t n = recv(fd, proxy->new_settings, proxy->settings_size, MSG_DONTWAIT | MSG_TRUNC);
	uint32_t declared_size = *(const uint32_t *)proxy->new_settings;
	int r;

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -ECONNRESET;
	r = n == (ssize_t)proxy->settings_size && declared_size == n ? proxy->apply_settings(proxy)
								     : -EBADMSG;
	explicit_bzero(proxy->new_settings, proxy->settings_size);
	if (r == -EBADMSG)
		log_err("%s: version mismatch or invalid message from holdfastd", proxy->label);
	return r;
}

static int log_fatal_errno(const struct proxy *proxy)
{
	log_err("%s: cannot continue: %s", proxy->label, strerror(errno));
	return -EIO;
}

/* Indexes into the poll array. */
enum {
	POLL_AGENT,
	POLL_SIGCHLD,
	POLL_PORTS,
	POLL_BROKERS = POLL_PORTS + PROXY_PORTS,
	POLL_COUNT = POLL_BROKERS + PROXY_SLOTS
};
_Static_assert(POLL_COUNT <= PROXY_FILES_MAX, "poll() takes no more");

static int run_poll_iteration(struct proxy *proxy, int agent, int signals)
{
	struct pollfd p[POLL_COUNT] = {
		[POLL_AGENT] = {agent, POLLIN, 0}, [POLL_SIGCHLD] = {signals, POLLIN, 0}};
	ha_time now = clock_boottime(), until;

	if (ha_time_reached(proxy->timer_at, now))
		proxy->on_timer(proxy, now);
	until = proxy->timer_at;
	for (size_t i = 0; i < PROXY_PORTS; i++) {
		struct proxy_port *port = &proxy->port[i];

		if (port->accepted && !port->fd && ha_time_reached(port->paused_until, now))
			try_open_port(proxy, port, now);
		p[POLL_PORTS + i] = (struct pollfd){port->fd ?: -1, POLLIN, 0};
		if (ha_time_before(now, port->paused_until)) {
			p[POLL_PORTS + i].fd = -1;
			until = ha_time_min(until, port->paused_until);
		}
	}
	for (size_t i = 0; i < PROXY_SLOTS; i++)
		p[POLL_BROKERS + i] = (struct pollfd){proxy->child[i].broker_fd ?: -1, POLLIN, 0};
	if (poll(p, POLL_COUNT, ha_time_poll_timeout_ms(until, now)) < 0)
		return errno == EINTR ? 0 : log_fatal_errno(proxy);
	if (p[POLL_AGENT].revents) /* Apply new settings before accepting more connections. */
		return receive_settings(proxy, agent);
	for (size_t i = 0; i < PROXY_SLOTS; i++)
		if (p[POLL_BROKERS + i].revents)
			serve_agent_fd_request(proxy, &proxy->child[i]);
	if (p[POLL_SIGCHLD].revents)
		reap_relay_children(proxy, signals);
	for (size_t i = 0; i < PROXY_PORTS; i++)
		if (p[POLL_PORTS + i].revents)
			accept_connections(proxy, i);
	return 0;
}

int proxy_run_listener(struct proxy *proxy, int settings_fd)
{
	sigset_t ended;
	int signals, r = 0;

	proxy->timer_at = HA_TIME_NEVER;
	proxy->shared = mmap(NULL, sizeof *proxy->shared, PROT_READ | PROT_WRITE,
			     MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	(void)sigemptyset(&ended);
	(void)sigaddset(&ended, SIGCHLD);
	signals = signalfd(-1, &ended, SFD_CLOEXEC | SFD_NONBLOCK);
	if (proxy->shared == MAP_FAILED || signals < 0 || sigprocmask(SIG_BLOCK, &ended, NULL) < 0)
		r = log_fatal_errno(proxy);
	while (r >= 0)
		r = run_poll_iteration(proxy, settings_fd, signals);
	/*
	 * Exit successfully if holdfastd has closed the socket (-ECONNRESET), or if the new
	 * settings require a restart of the proxy (-ESTALE).
	 */
	return r == -ECONNRESET || r == -ESTALE ? 0 : 1;
}
