/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The Varlink server on sd-event. It never blocks on a client: each client has a bounded queue in
 * each direction, gets a bounded amount of work per loop iteration, and is disconnected if it does
 * not read its replies.
 */
#include "lib/varlink/internal.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/queue.h>
#include <sys/socket.h>

/*
 * The event priority of client connections. It is lower than the priority of the daemon's
 * heartbeats and timers.
 */
#define VARLINK_PRIORITY   (SD_EVENT_PRIORITY_NORMAL + 10)
#define ACCEPTS_PER_WAKEUP 16
#define ACCEPT_PAUSE_US	   1000000ULL /* Retry interval after running out of descriptors. */
#define READ_BYTES	   16384

struct varlink_conn {
	/*
	 * This must be the first member, because session callbacks cast the session pointer back to
	 * the connection.
	 */
	struct varlink_session session;
	struct varlink_server *server;
	int fd;
	bool end_of_input; /* The client will send nothing more, but may still read. */
	sd_event_source *io, *deferred, *slow_timer;
	LIST_ENTRY(varlink_conn) entry;
};

/* Tracks the work done for one client since the server last returned to the event loop. */
struct time_slice {
	ha_time start;
	unsigned int calls;
	bool exhausted;
};

struct varlink_server {
	sd_event *event;
	struct varlink_service service;
	char *group[VARLINK_ACCESS_COUNT_];
	struct varlink_groups groups;
	struct varlink_listener listener;
	sd_event_source *accept, *accept_pause;
	uint64_t slow_us;
	struct log_ratelimit log_limit;
	LIST_HEAD(ctl_conns, varlink_conn) conns;
};

/* ---- one client ---- */

static void close_client(int fd, uid_t uid)
{
	_varlink_close_timer_ struct varlink_close_timer timer =
		varlink_close_timer_start(uid != 0);

	(void)close(fd);
}

static ssize_t conn_recv(const struct varlink_conn *conn, void *buf, size_t n)
{
	_varlink_close_timer_ struct varlink_close_timer timer =
		varlink_close_timer_start(conn->session.peer.uid != 0);

	return recv(conn->fd, buf, n, MSG_DONTWAIT);
}

static void conn_free(struct varlink_conn *conn)
{
	varlink_session_cleanup(&conn->session);
	conn->io = sd_event_source_disable_unref(conn->io);
	conn->deferred = sd_event_source_disable_unref(conn->deferred);
	conn->slow_timer = sd_event_source_disable_unref(conn->slow_timer);
	close_client(conn->fd, conn->session.peer.uid);
	LIST_REMOVE(conn, entry);
	free(conn);
}

static void conn_log_and_close(struct varlink_conn *conn, const char *reason)
{
	const struct varlink_peer *peer = &conn->session.peer;
	unsigned int suppressed;

	if (log_ratelimit(&conn->server->log_limit, clock_boottime().us, &suppressed))
		log_notice(
			"closed the connection of a client (process %d, user %u): %s (%u similar "
			"messages were suppressed)",
			(int)peer->pid, (unsigned int)peer->uid, reason, suppressed);
	conn_free(conn);
}

/*
 * Sends queued replies. Returns 1 if any bytes were sent, 0 if the socket is full or nothing is
 * queued, or -errno.
 */
static int conn_flush(struct varlink_conn *conn)
{
	struct varlink_buffer *out = &conn->session.out;
	int progress = 0;

	while (varlink_buffer_length(out) > 0) {
		ssize_t n = send(conn->fd, out->data + out->start, varlink_buffer_length(out),
				 MSG_DONTWAIT | MSG_NOSIGNAL);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return errno == EAGAIN ? progress : -errno;
		varlink_buffer_consume(out, (size_t)n);
		progress = 1;
	}
	return progress;
}

/*
 * Reads once from the client's socket, at most as much as the session's input buffer can take.
 * Returns 0, or -errno if the connection is lost.
 */
static int conn_read(struct varlink_conn *conn)
{
	char buf[READ_BYTES];
	size_t space = varlink_session_input_space(&conn->session);
	ssize_t n;

	if (space == 0 || conn->end_of_input)
		return 0;
	n = conn_recv(conn, buf, space < sizeof(buf) ? space : sizeof(buf));
	if (n < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : -errno;
	if (n == 0) {
		conn->end_of_input = true;
		return 0;
	}
	return varlink_session_add_input(&conn->session, buf, (size_t)n);
}

/* Starts, restarts or stops the timer that limits how long replies may stay unread. */
static int conn_update_unread_reply_timer(struct varlink_conn *conn, bool progress)
{
	int enabled, r;

	r = sd_event_source_get_enabled(conn->slow_timer, &enabled);
	if (r < 0)
		return r;
	if (varlink_buffer_length(&conn->session.out) == 0)
		return sd_event_source_set_enabled(conn->slow_timer, SD_EVENT_OFF);
	if (enabled != SD_EVENT_OFF && !progress)
		return 0;
	r = sd_event_source_set_time_relative(conn->slow_timer, conn->server->slow_us);
	if (r < 0)
		return r;
	return sd_event_source_set_enabled(conn->slow_timer, SD_EVENT_ONESHOT);
}

static int conn_update_events(struct varlink_conn *conn, bool progress, bool again)
{
	const struct varlink_session *session = &conn->session;
	uint32_t events = 0;
	int r;

	if (varlink_session_input_space(session) > 0 && !conn->end_of_input)
		events |= EPOLLIN;
	if (varlink_buffer_length(&session->out) > 0)
		events |= EPOLLOUT;
	r = sd_event_source_set_io_events(conn->io, events);
	if (r < 0)
		return r;
	r = sd_event_source_set_enabled(conn->deferred, again ? SD_EVENT_ONESHOT : SD_EVENT_OFF);
	if (r < 0)
		return r;
	return conn_update_unread_reply_timer(conn, progress);
}

static bool is_conn_finished(const struct varlink_conn *conn)
{
	const struct varlink_session *session = &conn->session;

	if (varlink_buffer_length(&session->out) > 0)
		return false;
	return session->close_reason || (conn->end_of_input && !session->call);
}

/* Handles one request. Returns false if none is ready. */
static bool conn_handle_request(struct varlink_conn *conn, struct time_slice *slice)
{
	bool again = varlink_session_handle_next(&conn->session);

	slice->calls++;
	slice->exhausted = slice->calls >= VARLINK_CALLS_PER_SLICE ||
			   ha_time_since(clock_boottime(), slice->start) >= VARLINK_SLICE_US;
	return again;
}

/*
 * Sends replies and handles requests until the socket would block or the client's time slice is
 * used up. Any remaining work is deferred to a later iteration of the event loop. May free `conn`.
 */
static void conn_process_requests(struct varlink_conn *conn)
{
	struct time_slice slice = {.start = clock_boottime()};
	bool progress = false, again = true;
	int r;

	while (again && !slice.exhausted) {
		r = conn_flush(conn);
		if (r < 0) { /* The client has disconnected, which is not worth logging. */
			conn_free(conn);
			return;
		}
		progress = progress || r > 0;
		if (conn->session.overrun) {
			conn_log_and_close(conn, "the client reads replies too slowly");
			return;
		}
		again = conn_handle_request(conn, &slice);
	}
	if (!again && is_conn_finished(conn)) {
		if (conn->session.close_reason)
			conn_log_and_close(conn, conn->session.close_reason);
		else
			conn_free(conn);
		return;
	}
	r = conn_update_events(conn, progress, again);
	if (r < 0)
		conn_log_and_close(conn, strerror(-r));
}

/*
 * The client has closed the connection and cannot read replies. Requests that it has already sent
 * are still executed, for up to one time slice.
 */
static void conn_run_requests_after_hangup(struct varlink_conn *conn)
{
	struct time_slice slice = {.start = clock_boottime()};

	do
		varlink_buffer_consume(&conn->session.out,
				       varlink_buffer_length(&conn->session.out));
	while (conn_handle_request(conn, &slice) && !slice.exhausted);
}

static int on_conn_io(sd_event_source *, int, uint32_t revents, void *userdata)
{
	struct varlink_conn *conn = userdata;
	int r;

	r = conn_read(conn);
	if (r >= 0 && (revents & (EPOLLHUP | EPOLLERR))) {
		conn_run_requests_after_hangup(conn);
		r = -ECONNRESET;
	}
	if (r < 0)
		conn_free(conn);
	else
		conn_process_requests(conn);
	return 0;
}

static int on_conn_deferred(sd_event_source *, void *userdata)
{
	conn_process_requests(userdata);
	return 0;
}

static int on_slow_client_timeout(sd_event_source *, uint64_t, void *userdata)
{
	conn_log_and_close(userdata, "the client does not read replies");
	return 0;
}

/*
 * Schedules the connection for processing after a reply was queued or a call has ended. Processing
 * is deferred to the event loop, because the code that triggered this callback may still be using
 * the call.
 */
static void on_session_changed(struct varlink_session *session)
{
	struct varlink_conn *conn = (struct varlink_conn *)session;

	if (sd_event_source_set_enabled(conn->deferred, SD_EVENT_ONESHOT) < 0)
		/* Setting `overrun` makes the server close the connection at its next event. */
		session->overrun = true;
}

static int conn_add_sources(struct varlink_conn *conn)
{
	sd_event *event = conn->server->event;
	int r;

	r = sd_event_add_io(event, &conn->io, conn->fd, EPOLLIN, on_conn_io, conn);
	if (r < 0)
		return r;
	r = sd_event_add_defer(event, &conn->deferred, on_conn_deferred, conn);
	if (r < 0)
		return r;
	r = sd_event_source_set_enabled(conn->deferred, SD_EVENT_OFF);
	if (r < 0)
		return r;
	r = sd_event_add_time_relative(event, &conn->slow_timer, CLOCK_MONOTONIC,
				       conn->server->slow_us, 0, on_slow_client_timeout, conn);
	if (r < 0)
		return r;
	r = sd_event_source_set_enabled(conn->slow_timer, SD_EVENT_OFF);
	if (r < 0)
		return r;
	r = sd_event_source_set_priority(conn->io, VARLINK_PRIORITY);
	if (r >= 0)
		r = sd_event_source_set_priority(conn->deferred, VARLINK_PRIORITY);
	return r;
}

/* Creates the state for a new client connection. Takes ownership of `fd`, even on failure. */
static int conn_new(struct varlink_server *server, int fd, const struct varlink_peer *peer)
{
	struct varlink_conn *conn = calloc(1, sizeof(*conn));
	int r;

	if (!conn) {
		close_client(fd, peer->uid);
		return -ENOMEM;
	}
	conn->server = server;
	conn->fd = fd;
	conn->session.service = &server->service;
	conn->session.peer = *peer;
	conn->session.on_change = on_session_changed;
	LIST_INSERT_HEAD(&server->conns, conn, entry);
	r = conn_add_sources(conn);
	if (r < 0)
		conn_free(conn);
	return r;
}

int varlink_call_get_socket(const struct varlink_call *call)
{
	return ((const struct varlink_conn *)varlink_call_client(call))->fd;
}

/* ---- accepting ---- */

static bool has_connection_slot(const struct varlink_server *server,
				const struct varlink_peer *peer)
{
	unsigned int all = 0, others = 0, same = 0, no_access = 0;
	const struct varlink_conn *conn;

	LIST_FOREACH (conn, &server->conns, entry) {
		const struct varlink_peer *p = &conn->session.peer;

		all++;
		others += p->uid != 0;
		same += p->uid == peer->uid;
		no_access += p->access == VARLINK_ACCESS_NONE;
	}
	if (peer->uid == 0)
		return all < VARLINK_CLIENTS_MAX;
	if (peer->access == VARLINK_ACCESS_NONE && no_access >= VARLINK_CLIENTS_NO_ACCESS_MAX)
		return false;
	return same < VARLINK_CLIENTS_UID_MAX &&
	       others < VARLINK_CLIENTS_MAX - VARLINK_CLIENTS_ROOT;
}

static unsigned int count_user_connections(const struct varlink_server *server, uid_t uid)
{
	unsigned int n = 0;
	const struct varlink_conn *conn;

	LIST_FOREACH (conn, &server->conns, entry)
		n += conn->session.peer.uid == uid;
	return n;
}

/*
 * Frees a connection slot for `peer`, so that one user cannot lock out the others. The slot is
 * taken from the user with the most connections, by closing that user's oldest idle connection, or
 * the oldest connection if none is idle.
 */
static void evict_connection(struct varlink_server *server, const struct varlink_peer *peer)
{
	/*
	 * Evict only from a user who has at least two more connections than the new client's user.
	 * Each candidate scores 2 per connection of its user, plus 1 if the candidate is idle.
	 */
	unsigned int most = 2 * count_user_connections(server, peer->uid) + 4;
	struct varlink_conn *last = NULL, *conn = NULL;

	if (peer->uid == 0 || peer->access == VARLINK_ACCESS_NONE)
		return;
	LIST_FOREACH (conn, &server->conns, entry) {
		const struct varlink_session *session = &conn->session;
		unsigned int weight =
			2 * count_user_connections(server, session->peer.uid) + !session->call;

		if (session->peer.uid == 0 || weight < most)
			continue;
		most = weight;
		last = conn;
	}
	if (last)
		conn_log_and_close(last,
				   "the connection limit is reached, and this user has the most "
				   "connections");
}

/* Sends the Busy error, which the client will read as the reply to its first call. */
static void send_busy_error(int fd)
{
	static const char busy[] = "{\"error\":\"io.holdfast.Agent.Busy\",\"parameters\":{}}";

	/* A failure is ignored, because the connection is closed anyway. */
	(void)send(fd, busy, sizeof(busy), MSG_DONTWAIT | MSG_NOSIGNAL);
}

/*
 * Returns 0 if a client was accepted or rejected, -EAGAIN if none is waiting, or another -errno if
 * accepting failed.
 */
static int accept_client(struct varlink_server *server)
{
	_cleanup_close_ int fd = -1;
	struct varlink_peer peer;
	int r;

	fd = accept4(server->listener.fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd < 0)
		return errno == EINTR || errno == ECONNABORTED ? 0 : -errno;
	r = varlink_read_peer_creds(fd, &server->groups, &peer);
	if (r < 0)
		return r;
	if (!has_connection_slot(server, &peer))
		evict_connection(server, &peer);
	if (!has_connection_slot(server, &peer)) {
		send_busy_error(fd);
		close_client(TAKE_FD(fd), peer.uid);
		return 0;
	}
	return conn_new(server, TAKE_FD(fd), &peer);
}

static int on_accept(sd_event_source *source, int, uint32_t, void *userdata)
{
	struct varlink_server *server = userdata;
	int r = 0;

	for (unsigned int i = 0; i < ACCEPTS_PER_WAKEUP && r >= 0; i++)
		r = accept_client(server);
	if (r >= 0 || r == -EAGAIN)
		return 0;
	/*
	 * The process is out of descriptors or memory, so stop accepting for a while. The client is
	 * still in the backlog and keeps the socket readable, which would make the event loop spin.
	 */
	log_warning("temporarily unable to accept client connections: %s", strerror(-r));
	r = sd_event_source_set_enabled(source, SD_EVENT_OFF);
	if (r >= 0)
		r = sd_event_source_set_time_relative(server->accept_pause, ACCEPT_PAUSE_US);
	if (r >= 0)
		r = sd_event_source_set_enabled(server->accept_pause, SD_EVENT_ONESHOT);
	if (r < 0)
		(void)sd_event_source_set_enabled(source, SD_EVENT_ON);
	return 0;
}

static int on_accept_pause_end(sd_event_source *, uint64_t, void *userdata)
{
	struct varlink_server *server = userdata;

	return sd_event_source_set_enabled(server->accept, SD_EVENT_ON);
}

/* ---- the server ---- */

static void cleanup_server(struct varlink_server **server)
{
	varlink_server_free(*server);
}

static int dup_group_name(const char *name, char **ret)
{
	char *copy = NULL;

	if (name && *name) {
		copy = strdup(name);
		if (!copy)
			return -ENOMEM;
	}
	*ret = copy;
	return 0;
}

static int server_add_sources(struct varlink_server *server)
{
	int r;

	r = sd_event_add_io(server->event, &server->accept, server->listener.fd, EPOLLIN, on_accept,
			    server);
	if (r < 0)
		return r;
	r = sd_event_source_set_priority(server->accept, VARLINK_PRIORITY);
	if (r < 0)
		return r;
	r = sd_event_add_time_relative(server->event, &server->accept_pause, CLOCK_MONOTONIC,
				       ACCEPT_PAUSE_US, 0, on_accept_pause_end, server);
	if (r < 0)
		return r;
	return sd_event_source_set_enabled(server->accept_pause, SD_EVENT_OFF);
}

int varlink_server_new(sd_event *event, const struct varlink_server_config *config,
		       struct varlink_server **ret)
{
	_cleanup_(cleanup_server) struct varlink_server *server = calloc(1, sizeof(*server));
	int r;

	if (!server)
		return -ENOMEM;
	server->listener.fd = -1;
	server->slow_us = VARLINK_SLOW_CLIENT_US;
	server->event = sd_event_ref(event);
	r = varlink_service_init(&server->service, config);
	if (r < 0)
		return r;
	for (size_t i = 0; i < VARLINK_ACCESS_COUNT_; i++) {
		r = dup_group_name(config->group[i], &server->group[i]);
		if (r < 0)
			return r;
		server->service.group[i] = server->group[i];
	}
	varlink_groups_load(&server->groups, server->service.group);
	r = varlink_listener_open(&server->listener, config->path);
	if (r < 0)
		return r;
	r = server_add_sources(server);
	if (r < 0)
		return r;
	*ret = TAKE_PTR(server);
	return 0;
}

struct varlink_server *varlink_server_free(struct varlink_server *server)
{
	struct varlink_conn *conn;

	if (!server)
		return NULL;
	server->accept = sd_event_source_disable_unref(server->accept);
	server->accept_pause = sd_event_source_disable_unref(server->accept_pause);
	while ((conn = LIST_FIRST(&server->conns))) {
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): conn_free() unlinks conn */
		(void)conn_flush(conn); /* Try to deliver a last reply. */
		conn_free(conn);
	}
	varlink_listener_close(&server->listener);
	for (size_t i = 0; i < VARLINK_ACCESS_COUNT_; i++)
		free(server->group[i]);
	sd_event_unref(server->event);
	free(server);
	return NULL;
}

const struct varlink_groups *varlink_server_groups(const struct varlink_server *server)
{
	return &server->groups;
}

void varlink_set_slow_client_timeout(struct varlink_server *server, uint64_t us)
{
	server->slow_us = us;
}

size_t varlink_server_client_count(const struct varlink_server *server)
{
	size_t n = 0;
	const struct varlink_conn *conn;

	LIST_FOREACH (conn, &server->conns, entry)
		n++;
	return n;
}
