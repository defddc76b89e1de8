/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Invites, calls and rejects machines that want to join the cluster. */
#include "cli/setup/internal.h"

#include "lib/varlink/internal.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/port.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/wait.h>

/*
 * Maximum number of unauthenticated connections. To keep idle connections of an attacker from
 * blocking a join, handshakes run in parallel, and the oldest connection is closed at the limit.
 */

#define PENDING_MAX 16
#define REPLY_US    (USEC_PER_SEC)

struct pending_conn {
	int fd; /* Socket to the tunnel process, or -1 if the slot is free. */
	pid_t pid;
	char remote_address[INET6_ADDRSTRLEN], local_address[INET6_ADDRSTRLEN];
};

struct join_listener {
	const uint8_t *key;
	int listen_fd;
	unsigned int n; /* Total number of connections accepted. */
	struct pending_conn pending[PENDING_MAX];
	struct log_ratelimit reject_log_limit;
};

/* ---- The listening socket ---- */

static int open_listen_socket(int family, uint16_t port, int *ret)
{
	_cleanup_close_ int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_storage any = {.ss_family = (sa_family_t)family};
	const int on = 1, off = 0;

	address_set_port(&any, port);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
	    (family == AF_INET6 &&
	     setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) < 0) ||
	    bind(fd, (const struct sockaddr *)&any, address_size(&any)) < 0 ||
	    listen(fd, PENDING_MAX) < 0)
		return -errno;
	*ret = TAKE_FD(fd);
	return 0;
}

static int open_join_listener(struct join_listener *listener, uint16_t port,
			      char errmsg[SETUP_ERRMSG_SIZE])
{
	struct sockaddr_storage any = {.ss_family = AF_INET};
	char holder_text[PORT_TEXT_SIZE] = "another program";
	struct port_holder holder;
	int r = open_listen_socket(AF_INET6, port, &listener->listen_fd);

	if (r == -EAFNOSUPPORT || r == -EADDRNOTAVAIL)
		r = open_listen_socket(AF_INET, port, &listener->listen_fd);
	if (r >= 0)
		return 0;
	address_set_port(&any, port);
	if (r == -EADDRINUSE && port_find_holder(true, &any, &holder) >= 0)
		port_describe_holder(&holder, holder_text);
	return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r,
			  r == -EADDRINUSE
				  ? "TCP port %d is in use by %s. Stop that program and run this "
				    "command again"
				  : "cannot listen on TCP port %d, which may be in use by %s",
			  port, holder_text);
}

/* ---- Pending connections ---- */

static void close_pending_conn(struct pending_conn *conn)
{
	if (conn->fd < 0)
		return;
	(void)kill(conn->pid, SIGKILL);
	(void)waitpid(conn->pid, NULL, 0);
	cleanup_closep(&conn->fd);
	conn->fd = -1;
}

static void accept_pending_conn(struct join_listener *listener)
{
	struct pending_conn *conn = &listener->pending[listener->n % PENDING_MAX];
	struct sockaddr_storage remote = {0}, local = {0};
	socklen_t n = sizeof remote, m = sizeof local;
	_cleanup_close_ int tcp = accept4(listener->listen_fd, (struct sockaddr *)&remote, &n,
					  SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (tcp < 0 || getsockname(tcp, (struct sockaddr *)&local, &m) < 0)
		return;
	close_pending_conn(conn);
	address_format_unmapped(&remote, conn->remote_address);
	address_format_unmapped(&local, conn->local_address);
	conn->fd = tunnel_spawn(tcp, NULL, listener->key, &conn->pid);
	listener->n++;
}

/*
 * Reads the result of the TLS handshake from a connection's tunnel process. Returns 1 and fills
 * `ret` if the peer has the right key, and 0 otherwise.
 */
static int check_joiner_authenticated(struct join_listener *listener, struct pending_conn *conn,
				      struct join_connection *ret)
{
	char error[VARLINK_HOST_ERROR_SIZE] = "";
	unsigned int suppressed;

	if (varlink_client_from_fd(TAKE_FD(conn->fd), REPLY_US, error, &ret->client) >= 0) {
		memcpy(ret->remote_address, conn->remote_address, sizeof ret->remote_address);
		memcpy(ret->local_address, conn->local_address, sizeof ret->local_address);
		return 1;
	}
	(void)waitpid(conn->pid, NULL, 0);
	if (log_ratelimit(&listener->reject_log_limit, clock_boottime().us, &suppressed))
		log_warning("%s was rejected: %s", conn->remote_address,
			    *error ? error : "it closed the connection");
	return 0;
}

/*
 * Waits for activity on the listening socket and the pending connections. Returns 1 and fills `ret`
 * if a machine has authenticated, and 0 otherwise.
 */
static int poll_join_listener(struct join_listener *listener, ha_time until,
			      struct join_connection *ret)
{
	struct pollfd p[PENDING_MAX + 1];

	for (size_t i = 0; i < PENDING_MAX; i++)
		p[i] = (struct pollfd){.fd = listener->pending[i].fd, .events = POLLIN};
	p[PENDING_MAX] = (struct pollfd){.fd = listener->listen_fd, .events = POLLIN};
	if (poll(p, PENDING_MAX + 1, ha_time_poll_timeout_ms(until, clock_boottime())) <= 0)
		return 0;
	for (size_t i = 0; i < PENDING_MAX; i++)
		if (p[i].revents &&
		    check_joiner_authenticated(listener, &listener->pending[i], ret))
			return 1;
	if (p[PENDING_MAX].revents)
		accept_pending_conn(listener);
	return 0;
}

/*
 * Waits for the first machine that authenticates with the listener's key. Returns 0 on success.
 * Otherwise returns -ETIMEDOUT or another -errno, with a message in `errmsg`.
 */
static int wait_for_joiner(struct join_listener *listener, struct join_connection *ret,
			   char errmsg[SETUP_ERRMSG_SIZE])
{
	ha_time until = ha_time_add(clock_boottime(), SETUP_CODE_US);
	int r = 0;

	for (size_t i = 0; i < PENDING_MAX; i++)
		listener->pending[i].fd = -1;
	while (r == 0 && !ha_time_reached(until, clock_boottime()))
		r = poll_join_listener(listener, until, ret);
	for (size_t i = 0; i < PENDING_MAX; i++)
		close_pending_conn(&listener->pending[i]);
	if (r == 0)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -ETIMEDOUT,
			"no node has joined within 10 minutes. Nothing was changed. Run this "
			"command again to get a new code");
	return r < 0 ? r : 0;
}

/* ---- Authenticated machines ---- */

#define CALL_US	 (30 * USEC_PER_SEC)
#define START_US (120 * USEC_PER_SEC)

int join_invite_machine(const struct invitation *invitation, struct join_connection *ret,
			char errmsg[SETUP_ERRMSG_SIZE])
{
	const char *target = invitation->target;
	uint16_t port = invitation->port;
	uint8_t key[PROXY_SECRET_BYTES];
	struct join_listener listener = {.key = key, .listen_fd = -1};
	char code[CODE_SIZE], suffix[8] = "";
	uint64_t random;
	int r;

	if (getrandom(&random, sizeof random, 0) != sizeof random)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EIO,
				  "cannot generate random numbers");
	join_code_format(random, code);
	join_code_derive_key(code, key);
	/* Open the port before showing the code, which a script may use at once. */
	r = open_join_listener(&listener, port, errmsg);
	if (port != SETUP_PORT)
		(void)snprintf(suffix, sizeof suffix, "/%u", port);
	if (r == 0)
		(void)printf("\nOn %s, run this as root within 10 minutes:\n\n"
			     "    holdfast join %s%s%s\n\n"
			     "When prompted, enter this code: %s\n\n"
			     "waiting for %s to connect to TCP port %u\n",
			     target, invitation->address, suffix,
			     invitation->witness ? " --witness" : "", code, target, port);
	explicit_bzero(code, sizeof code);
	(void)fflush(stdout);
	if (r == 0)
		r = wait_for_joiner(&listener, ret, errmsg);
	cleanup_closep(&listener.listen_fd);
	explicit_bzero(key, sizeof key);
	return r;
}

int join_format_call_error(const struct varlink_client *client, const char *name, int r,
			   char errmsg[SETUP_ERRMSG_SIZE])
{
	const char *text = NULL;

	if (r == -EREMOTEIO)
		text = json_string_value(
			json_object_get(varlink_client_error_parameters(client), "why"));
	return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r, "%s: %.500s", name,
			  text		    ? text
			  : r == -ETIMEDOUT ? "timed out"
					    : "the connection was closed");
}

int join_call_machine(struct varlink_client *client, const char *method, json_t *parameters,
		      json_t **ret)
{
	uint64_t limit_us = CALL_US;

	/*
	 * The administrator of the other machine may have to answer prompts before Describe
	 * returns.
	 */
	if (strcmp(method, SETUP_INTERFACE "Describe") == 0)
		limit_us = SETUP_CODE_US;
	else if (strcmp(method, SETUP_INTERFACE "Start") == 0 ||
		 strcmp(method, SETUP_INTERFACE "AddTicket") == 0)
		limit_us = START_US;
	return varlink_client_call(client, method, parameters, limit_us, ret);
}

void join_reject_machine(struct varlink_client *client, const char *errmsg)
{
	json_t *reply = NULL;

	/* Errors are ignored, because the peer also notices when the connection closes. */
	(void)!varlink_client_call(client, SETUP_INTERFACE "Refuse",
				   json_pack("{s:s}", "why", errmsg), USEC_PER_SEC, &reply);
	json_decref(reply);
}

static int validate_joiner(const struct machine *machine, const struct machine *self,
			   const char *version, char errmsg[SETUP_ERRMSG_SIZE])
{
	if (machine_has_address(self, machine->remote_address))
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"this machine is running the setup. Run 'holdfast join' on another "
			"machine");
	/* A witness serves clusters of any version whose tickets it can read. */
	if (!machine->witness && (!version || strcmp(version, HOLDFAST_VERSION) != 0))
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "%s has version %.32s of Holdfast, but %s has " HOLDFAST_VERSION
				  ". Install the same version on both",
				  machine->name, version ? version : "?", self->name);
	if (!machine_has_address(machine, machine->remote_address))
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"%s connects from %s, which is not one of its addresses. The nodes must "
			"reach each other without address translation (NAT)",
			machine->name, machine->remote_address);
	return 0;
}

int join_fetch_machine_info(const struct join_connection *joiner, json_t *parameters,
			    const struct machine *self, struct machine *ret,
			    char errmsg[SETUP_ERRMSG_SIZE])
{
	json_auto_t *reply = NULL;
	int r = join_call_machine(joiner->client, SETUP_INTERFACE "Describe", parameters, &reply);

	if (r < 0)
		return join_format_call_error(joiner->client, joiner->remote_address, r, errmsg);
	if (machine_from_json(json_object_get(reply, "machine"), ret) < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EBADMSG,
				  "%s: it runs a different version of Holdfast",
				  joiner->remote_address);
	memcpy(ret->remote_address, joiner->remote_address, sizeof ret->remote_address);
	memcpy(ret->local_address, joiner->local_address, sizeof ret->local_address);
	ret->ahead_us = time_diff_saturated_us(
		(int64_t)clock_wall_us(), json_integer_value(json_object_get(reply, "now_us")));
	return validate_joiner(ret, self, json_string_value(json_object_get(reply, "version")),
			       errmsg);
}
