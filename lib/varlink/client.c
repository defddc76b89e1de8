/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The blocking client: one connection, one call at a time. */
#include "lib/varlink/internal.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/delegation.h"
#include "lib/util/dry_run.h"
#include "lib/util/quote.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

/*
 * The timeout for connecting to the socket. A running daemon accepts at once, unless its backlog is
 * full.
 */
#define CONNECT_TIMEOUT_S 5
#define SEND_TIMEOUT_US	  10000000ULL
/*
 * How long to wait for the proxy to connect to another node. This is only a fallback: the proxy has
 * a shorter timeout of its own and then reports the reason.
 */
#define HOST_TIMEOUT_US		 120000000ULL
#define STATUS_SOCKET_TIMEOUT_US 500000ULL
#define REPLY_MAX		 (VARLINK_QUEUE_MAX + 4096)
#define USER_VARIABLE		 "HOLDFAST_AUDIT_USER"
#define COMMAND_VARIABLE	 "HOLDFAST_AUDIT_COMMAND"

struct varlink_client {
	int fd;
	int broken; /* The -errno that ended the connection, or 0 while it is usable. */
	/* The current call was made with the "more" flag, and further replies are still to come. */
	bool more;
	bool hides_output;
	bool expects_exact_reply; /* to the current call */
	struct varlink_buffer in;
	size_t scanned;
	char *error;
	json_t *error_parameters;
};

static int connect_unix_socket(const struct sockaddr_un *address, int *ret)
{
	const struct timeval timeout = {.tv_sec = CONNECT_TIMEOUT_S};
	_cleanup_close_ int fd = -1;

	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) < 0)
		return -errno;
	while (connect(fd, (const struct sockaddr *)address, sizeof(*address)) < 0) {
		if (errno != EINTR)
			return errno == EAGAIN ? -ETIMEDOUT : -errno;
	}
	*ret = TAKE_FD(fd);
	return 0;
}

struct varlink_client *varlink_client_free(struct varlink_client *client)
{
	if (!client)
		return NULL;
	cleanup_closep(&client->fd);
	varlink_buffer_free(&client->in);
	free(client->error);
	json_decref(client->error_parameters);
	free(client);
	return NULL;
}

void varlink_client_hide_output(struct varlink_client *client)
{
	client->hides_output = true;
}

const char *varlink_client_error(const struct varlink_client *client)
{
	return client->error;
}

const json_t *varlink_client_error_parameters(const struct varlink_client *client)
{
	return client->error_parameters;
}

static ha_time deadline_after(uint64_t timeout_us)
{
	return ha_time_add(clock_boottime(), timeout_us);
}

/*
 * Waits until the descriptor is ready for `events`. Returns 0, or -ETIMEDOUT if the deadline passes
 * first.
 */
static int wait_fd_ready(int fd, short events, ha_time deadline)
{
	struct pollfd p = {.fd = fd, .events = events};

	for (;;) {
		ha_time now = clock_boottime();
		uint64_t us = ha_time_since(deadline, now);
		const struct timespec ts = {.tv_sec = (time_t)(us / USEC_PER_SEC),
					    .tv_nsec = (long)(us % USEC_PER_SEC) * 1000};
		bool forever = deadline.us == HA_TIME_NEVER.us;
		int r = ppoll(&p, 1, forever ? NULL : &ts, NULL);

		if (r > 0)
			return 0;
		if (r == 0)
			return -ETIMEDOUT;
		if (errno != EINTR)
			return -errno;
	}
}

/*
 * Sends all `n` bytes, and returns 0 or -errno. EPIPE is not treated as an error, because the
 * daemon may have sent an error reply before closing the connection. The next read returns either
 * that reply or the end of the stream.
 */
static int send_all(struct varlink_client *client, const char *data, size_t n)
{
	ha_time deadline = deadline_after(SEND_TIMEOUT_US);

	while (n > 0) {
		ssize_t sent = send(client->fd, data, n, MSG_DONTWAIT | MSG_NOSIGNAL);
		int r;

		if (sent >= 0) {
			data += sent;
			n -= (size_t)sent;
			continue;
		}
		if (errno == EPIPE || errno == ECONNRESET)
			return 0;
		if (errno == EINTR)
			continue;
		if (errno != EAGAIN)
			return -errno;
		r = wait_fd_ready(client->fd, POLLOUT, deadline);
		if (r < 0)
			return r;
	}
	return 0;
}

/* A call that is not listed here counts as a change, so a new method is safe by default (C11). */
static bool is_allowed_in_dry_run(const char *method, const json_t *parameters)
{
	static const struct {
		const char *method, *parameter, *value;
	} queries[] = {
		{.method = "GetStatus"},
		{.method = "GetConfig"},
		{.method = "GetConfigVersion"},
		{.method = "GetPrediction"},
		{.method = "ConfigGet"},
		{.method = "ConfigState"},
		{.method = "ConfigCheck"},
		{.method = "StorageCheck"},
		{.method = "VolumeList"},
		{"UnitStep", "step", "resolve"},
		{"UnitStep", "step", "query-address"},
		{"UnitStep", "step", "inspect"},
		{"UnitStep", "step", "find-data"},
		{"UnitStep", "step", "survey-files"},
		{"UnitStep", "step", "resolve-accounts"},
		{"UnitStep", "step", "search-disk"},
		{"UnitStep", "step", "test-reservation"},
		{"UnitStep", "step", "test-durability"},
		{"UnitStep", "step", "rehearse"},
		{"UnitStep", "step", "check-standby"},
		{"UnitStep", "step", "inspect-directory"},
		{"UnitStep", "step", "inspect-empty-disk"},
		{"UnitStep", "step", "inspect-storage"},
		{"UnitStep", "step", "inspect-handover"},
		{"UnitStep", "step", "inspect-pool-tools"},
		{"UnitStep", "step", "read-handover"},
		{"UnitStep", "step", "find-guard"},
		{"UnitStep", "step", "list-guards"},
		{"UnitStep", "step", "describe-profile"},
		{"UnitStep", "step", "find-setting"},
		{"UnitStep", "step", "describe-timer"},
		{"DatabaseStep", "step", "check-primary"},
		{"DatabaseStep", "step", "check-standby"},
		{"ScriptRun", "script", "keepalived-status"},
	};

	for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
		if (strcmp(method, queries[i].method) == 0 &&
		    (!queries[i].parameter ||
		     field_equals(parameters, queries[i].parameter, queries[i].value)))
			return true;
	return false;
}

/*
 * Commands write these replies back, as the configuration or as paths. They contain no quotations
 * (BK10), so hiding could only alter them. Only administrators may call these methods.
 */
static bool is_reply_written_back(const char *method)
{
	return strcmp(method, "ConfigGet") == 0 || strcmp(method, "GetConfigVersion") == 0 ||
	       strcmp(method, "GetJournal") == 0 || strcmp(method, "UnitStep") == 0;
}

void varlink_set_audit_context(const char *user, const char *command)
{
	if (user)
		(void)setenv(USER_VARIABLE, user, 1);
	/* A command that runs further commands remains the one that was typed. */
	(void)setenv(COMMAND_VARIABLE, command, user != NULL);
}

static int send_call(struct varlink_client *client, const char *method, json_t *parameters,
		     bool more)
{
	_cleanup_json_ json_t *message = NULL;
	_cleanup_free_ char *text = NULL;
	size_t n;
	int r;

	if (!parameters)
		parameters = json_object();
	message = json_pack("{s:s+, s:o}", "method", strchr(method, '.') ? "" : VARLINK_INTERFACE,
			    method, "parameters", parameters);
	if (client->broken)
		return client->broken;
	if (client->more)
		return -EBUSY;
	if (!message || (more && json_object_set_new(message, "more", json_true()) < 0))
		return -ENOMEM;
	if (dry_run_is_active() && !is_allowed_in_dry_run(method, parameters))
		return -EROFS;
	/* jansson adds no member for a NULL string. */
	(void)json_object_set_new(message, VARLINK_USER_MEMBER, json_string(getenv(USER_VARIABLE)));
	(void)json_object_set_new(message, VARLINK_COMMAND_MEMBER,
				  json_string(getenv(COMMAND_VARIABLE)));
	text = json_dumps(message, JSON_COMPACT);
	if (!text)
		return -ENOMEM;
	n = strlen(text) + 1;
	if (n > VARLINK_MESSAGE_MAX)
		return -EMSGSIZE;
	client->expects_exact_reply = is_reply_written_back(method);
	r = send_all(client, text, n);
	if (r < 0)
		client->broken = r;
	return r;
}

static int receive_bytes(struct varlink_client *client, ha_time deadline)
{
	char buf[16384];
	ssize_t n;
	int r;

	r = wait_fd_ready(client->fd, POLLIN, deadline);
	if (r < 0)
		return r;
	n = recv(client->fd, buf, sizeof(buf), MSG_DONTWAIT);
	if (n < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : -errno;
	if (n == 0)
		return -ECONNRESET;
	r = varlink_buffer_append(&client->in, buf, (size_t)n, REPLY_MAX);
	return r == -ENOBUFS ? -EBADMSG : r;
}

static int receive_message(struct varlink_client *client, ha_time deadline, json_t **ret)
{
	_cleanup_free_ char *public = NULL;
	const char *text;
	json_t *message;
	size_t n;
	int r;

	while ((n = varlink_buffer_find_message(&client->in, &client->scanned)) == 0) {
		r = receive_bytes(client, deadline);
		if (r < 0)
			return r;
	}
	text = client->in.data + client->in.start;
	if ((client->hides_output || (delegation_is_active() && !client->expects_exact_reply)) &&
	    !(text = public = quote_hide_in_json(text)))
		return -ENOMEM;
	message = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
	varlink_buffer_consume(&client->in, n);
	client->scanned = 0;
	if (!json_is_object(message)) {
		json_decref(message);
		return -EBADMSG;
	}
	*ret = message;
	return 0;
}

static int save_error_reply(struct varlink_client *client, const char *name, json_t *parameters)
{
	char *copy = strdup(name);

	if (!copy)
		return -ENOMEM;
	free(client->error);
	json_decref(client->error_parameters);
	client->error = copy;
	client->error_parameters =
		json_is_object(parameters) ? json_incref(parameters) : json_object();
	return -EREMOTEIO;
}

/*
 * Receives one reply and stores its parameters in *ret. Returns 1 if more replies follow, 0 if this
 * is the last one, or -errno.
 */
static int receive_reply(struct varlink_client *client, ha_time deadline, json_t **ret)
{
	_cleanup_json_ json_t *message = NULL;
	json_t *parameters;
	const json_t *error;
	int r;

	if (client->broken)
		return client->broken;
	r = receive_message(client, deadline, &message);
	if (r == -ETIMEDOUT && client->more)
		return r;
	if (r < 0) {
		/*
		 * Mark the connection as unusable. After a timeout, a late reply would otherwise be
		 * mistaken for the reply to the next call.
		 */
		client->broken = r;
		return r;
	}
	parameters = json_object_get(message, "parameters");
	error = json_object_get(message, "error");
	if (json_is_string(error))
		return save_error_reply(client, json_string_value(error), parameters);
	if (error || (parameters && !json_is_object(parameters))) {
		client->broken = -EBADMSG;
		return -EBADMSG;
	}
	*ret = parameters ? json_incref(parameters) : json_object();
	if (!*ret)
		return -ENOMEM;
	return json_is_true(json_object_get(message, "continues")) ? 1 : 0;
}

/* ---- Connections to other nodes ---- */

/* Reads the proxy's result line: "ok" or "error ID MESSAGE". */
static int receive_line(struct varlink_client *client, ha_time deadline, char *line, size_t size)
{
	size_t n;

	for (;;) {
		const char *start = client->in.data ? client->in.data + client->in.start : "";
		const char *end = memchr(start, '\n', varlink_buffer_length(&client->in));
		int r;

		n = end ? (size_t)(end - start) : varlink_buffer_length(&client->in);
		if (n >= size)
			return -EBADMSG;
		if (end) {
			memcpy(line, start, n);
			break;
		}
		r = receive_bytes(client, deadline);
		if (r < 0)
			return r;
	}
	line[n] = '\0';
	varlink_buffer_consume(&client->in, n + 1);
	return 0;
}

/*
 * Reads the line in which the proxy reports whether it has connected to the other node. Returns 0
 * on success. On failure, returns -ENXIO for an unknown node or -EREMOTEIO for an unreachable node,
 * with a message in `error`.
 */
static int receive_proxy_result(struct varlink_client *client, ha_time deadline,
				char error[VARLINK_HOST_ERROR_SIZE])
{
	char line[VARLINK_HOST_ERROR_SIZE], error_id[32];
	int r = receive_line(client, deadline, line, sizeof line), n = 0;

	if (r < 0 || strcmp(line, "ok") == 0)
		return r;
	if (sscanf(line, "error %31s %n", error_id, &n) != 1)
		return -EBADMSG;
	(void)snprintf(error, VARLINK_HOST_ERROR_SIZE, "%s", line + n);
	return strcmp(error_id, "no-such-node") == 0 ? -ENXIO : -EREMOTEIO;
}

/* Tells the proxy which node to connect to. */
static int send_proxy_target(struct varlink_client *client, const char *node)
{
	char line[VARLINK_HOST_ERROR_SIZE];

	if (strpbrk(node, "\r\n"))
		return -EINVAL;
	if (snprintf(line, sizeof line, "%s\n", node) >= (int)sizeof line)
		return -ENAMETOOLONG;
	return send_all(client, line, strlen(line));
}

static int open_client(const struct sockaddr_un *address, struct varlink_client **ret)
{
	struct varlink_client *client = calloc(1, sizeof(*client));
	int r;

	if (!client)
		return -ENOMEM;
	client->fd = -1;
	r = connect_unix_socket(address, &client->fd);
	if (r >= 0)
		*ret = client;
	else
		(void)varlink_client_free(client);
	return r;
}

int varlink_client_connect(const char *path, struct varlink_client **ret)
{
	struct sockaddr_un address;
	int r = varlink_make_address(path, &address);

	return r < 0 ? r : open_client(&address, ret);
}

int varlink_client_start_connect(const char *path, const char *node, struct varlink_client **ret)
{
	struct varlink_client *client = NULL;
	struct sockaddr_un address;
	int r = varlink_proxy_address(path, &address);

	if (r >= 0)
		r = open_client(&address, &client);
	if (r >= 0)
		r = send_proxy_target(client, node);
	if (r >= 0)
		*ret = client;
	else
		(void)varlink_client_free(client);
	return r;
}

int varlink_client_fd(const struct varlink_client *client)
{
	return client->fd;
}

int varlink_client_finish_connect(struct varlink_client *client, uint64_t timeout_us,
				  char error[VARLINK_HOST_ERROR_SIZE])
{
	return receive_proxy_result(client, deadline_after(timeout_us), error);
}

int varlink_client_connect_host(const char *path, const char *node,
				char error[VARLINK_HOST_ERROR_SIZE], struct varlink_client **ret)
{
	struct varlink_client *client = NULL;
	int r = varlink_client_start_connect(path, node, &client);

	if (r >= 0)
		r = varlink_client_finish_connect(client, HOST_TIMEOUT_US, error);
	if (r >= 0)
		*ret = client;
	else
		(void)varlink_client_free(client);
	return r;
}

int varlink_client_from_fd(int fd, uint64_t timeout_us, char error[VARLINK_HOST_ERROR_SIZE],
			   struct varlink_client **ret)
{
	struct varlink_client *client = calloc(1, sizeof *client);
	int r;

	if (!client) {
		(void)close(fd);
		return -ENOMEM;
	}
	client->fd = fd;
	r = varlink_client_finish_connect(client, timeout_us, error);
	if (r >= 0)
		*ret = client;
	else
		(void)varlink_client_free(client);
	return r;
}

/* ---- calls ---- */

int varlink_client_call(struct varlink_client *client, const char *method, json_t *parameters,
			uint64_t timeout_us, json_t **ret_parameters)
{
	json_t *reply = NULL;
	int r;

	r = send_call(client, method, parameters, false);
	if (r < 0)
		return r;
	r = receive_reply(client, deadline_after(timeout_us), &reply);
	if (r < 0)
		return r;
	/* The server announces further replies, although the call did not ask for more than one. */
	if (r > 0) {
		json_decref(reply);
		client->broken = -EBADMSG;
		return -EBADMSG;
	}
	*ret_parameters = reply;
	return 0;
}

/*
 * Returns whether the process at the other end of `fd` runs as the user who owns the daemon's
 * socket `path`. This guards against a fake status socket, which any user who can write to the
 * directory could have created.
 */
static bool is_peer_socket_owner(int fd, const char *path)
{
	struct ucred peer;
	struct stat st;

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}) == 0 &&
	       stat(path, &st) == 0 && st.st_uid == peer.uid;
}

json_t *varlink_read_cached_status(const char *path)
{
	struct varlink_client *client = calloc(1, sizeof *client);
	struct sockaddr_un address;
	json_t *reply = NULL;

	if (!client)
		return NULL;
	client->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (client->fd >= 0 && varlink_status_address(path, &address) >= 0 &&
	    connect(client->fd, (const struct sockaddr *)&address, sizeof address) == 0 &&
	    is_peer_socket_owner(client->fd, path))
		(void)receive_reply(client, deadline_after(STATUS_SOCKET_TIMEOUT_US), &reply);
	(void)varlink_client_free(client);
	return reply;
}

int varlink_client_call_more(struct varlink_client *client, const char *method, json_t *parameters)
{
	int r;

	r = send_call(client, method, parameters, true);
	if (r < 0)
		return r;
	client->more = true;
	return 0;
}

int varlink_client_next_reply(struct varlink_client *client, uint64_t timeout_us,
			      json_t **ret_parameters)
{
	int r;

	if (!client->more)
		return 0;
	r = receive_reply(client, deadline_after(timeout_us), ret_parameters);
	if (r <= 0 && r != -ETIMEDOUT)
		client->more = false;
	return r < 0 ? r : 1;
}
