/* SPDX-License-Identifier: GPL-3.0-or-later */
/* tcp: a connection is accepted. http: a web server answers, and with the right status. */
#include "monitor/parse.h"
#include "monitor/worker.h"
#include "util/address.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define ENDPOINT_SIZE 80
#define REQUEST_SIZE  (HTTP_PATH_MAX + 512)
#define READ_SIZE     4096

/* One connection. */
struct tcp {
	sd_event_source *source;      /* closes its socket */
	char endpoint[ENDPOINT_SIZE]; /* "10.0.0.9:80" */
	bool connected;
	/* http */
	char request[REQUEST_SIZE]; /* "": tcp */
	size_t request_n, sent;
	struct http_reply reply;
};

static void fail(struct monitor *m, const char *why)
{
	worker_failed(m, "%.60s: %s", ((const struct tcp *)m->own)->endpoint, why);
}

/* ---- http ---- */

static void judge_status(struct monitor *m, unsigned int status)
{
	const struct tcp *tcp = m->own;
	unsigned int want = m->config->http_status;

	if (want ? status == want : status < 400)
		worker_good(m);
	else if (want)
		worker_failed(m, "%.60s: HTTP status %u, not %u", tcp->endpoint, status, want);
	else
		worker_failed(m, "%.60s: HTTP status %u", tcp->endpoint, status);
}

static void read_reply(struct monitor *m, int fd)
{
	struct tcp *tcp = m->own;
	char data[READ_SIZE];
	ssize_t n = recv(fd, data, sizeof data, MSG_DONTWAIT);
	int r = n > 0 ? http_reply_feed(&tcp->reply, data, (size_t)n) : 0;

	if (n < 0 && errno != EAGAIN && errno != EINTR)
		fail(m, error_words(errno));
	else if (n == 0)
		fail(m, "closed before its answer was complete");
	else if (r < 0)
		fail(m, r == -EMSGSIZE ? "the header of its answer is too long"
				       : "its answer is not HTTP");
	else if (r > 0)
		judge_status(m, tcp->reply.status);
}

static void send_request(struct monitor *m, int fd)
{
	struct tcp *tcp = m->own;
	ssize_t n = send(fd, tcp->request + tcp->sent, tcp->request_n - tcp->sent,
			 MSG_DONTWAIT | MSG_NOSIGNAL);

	if (n < 0 && errno != EAGAIN && errno != EINTR)
		fail(m, error_words(errno));
	if (n < 0)
		return;
	tcp->sent += (size_t)n;
	if (tcp->sent < tcp->request_n)
		return;
	worker_waits(m, "%.60s: no complete answer", tcp->endpoint);
	if (sd_event_source_set_io_events(tcp->source, EPOLLIN) < 0)
		worker_failed(m, "no memory");
}

/* ---- connections ---- */

/* A port of our own range that nobody listens on may connect to itself. */
static bool is_own_end(int fd)
{
	struct sockaddr_storage here = {0}, there = {0};
	socklen_t n = sizeof here, k = sizeof there;

	return getsockname(fd, (struct sockaddr *)&here, &n) == 0 &&
	       getpeername(fd, (struct sockaddr *)&there, &k) == 0 && n == k &&
	       memcmp(&here, &there, n) == 0;
}

static void connected(struct monitor *m, int fd)
{
	struct tcp *tcp = m->own;
	int error = 0;
	socklen_t size = sizeof error;

	if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) < 0)
		error = errno;
	if (error == 0 && is_own_end(fd))
		error = ECONNREFUSED;
	tcp->connected = true;
	if (error)
		fail(m, error_words(error));
	else if (tcp->request_n)
		send_request(m, fd);
	else
		worker_good(m);
}

static int on_socket(sd_event_source *, int fd, uint32_t, void *userdata)
{
	struct monitor *m = userdata;
	struct tcp *tcp = m->own;

	if (!tcp->connected)
		connected(m, fd);
	else if (tcp->sent < tcp->request_n)
		send_request(m, fd);
	else
		read_reply(m, fd);
	return 0;
}

static int connect_to(struct monitor *m, const struct sockaddr_storage *to)
{
	_cleanup_close_ int fd =
		socket(to->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct tcp *tcp = m->own;
	int r;

	if (fd < 0 || (connect(fd, (const struct sockaddr *)to, address_size(to)) < 0 &&
		       errno != EINPROGRESS))
		return -errno;
	r = sd_event_add_io(m->worker->event, &tcp->source, fd, EPOLLOUT, on_socket, m);
	if (r >= 0 && sd_event_source_set_io_fd_own(tcp->source, true) >= 0)
		(void)TAKE_FD(fd);
	return r;
}

/* `path`: what a web server is asked for; NULL: nothing is sent. */
static void begin(struct monitor *m, const char *host, const char *port, const char *path)
{
	struct tcp *tcp = m->own;
	struct sockaddr_storage to;
	int r;

	if (worker_address(host, port, &to) < 0) {
		worker_failed(m, "%.60s: not a numeric address", host);
		return;
	}
	(void)snprintf(tcp->endpoint, sizeof tcp->endpoint,
		       to.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
	if (path)
		tcp->request_n = (size_t)snprintf(
			tcp->request, sizeof tcp->request,
			"GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: holdfast/%s\r\n"
			"Accept: */*\r\nConnection: close\r\n\r\n",
			path, tcp->endpoint, HOLDFAST_VERSION);
	worker_waits(m, "%.60s: no answer", tcp->endpoint);
	r = connect_to(m, &to);
	if (r < 0)
		fail(m, error_words(-r));
}

static void tcp_begin(struct monitor *m)
{
	char port[8];

	(void)snprintf(port, sizeof port, "%u", m->config->port);
	begin(m, m->config->address, port, NULL);
}

static void http_begin(struct monitor *m)
{
	struct http_url url;

	if (http_url_parse(m->config->url, &url) < 0)
		worker_failed(m, "its url must have the form http://ADDRESS:PORT/PATH");
	else
		begin(m, url.host, url.port, url.path);
}

static void tcp_end(struct monitor *m)
{
	struct tcp *tcp = m->own;

	sd_event_source_disable_unref(tcp->source);
	*tcp = (struct tcp){0};
}

const struct monitor_driver monitor_driver_tcp = {
	.own_size = sizeof(struct tcp), .begin = tcp_begin, .end = tcp_end};
const struct monitor_driver monitor_driver_http = {
	.own_size = sizeof(struct tcp), .begin = http_begin, .end = tcp_end};
