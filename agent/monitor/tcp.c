/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The tcp monitor checks that a connection is accepted. The http monitor checks that a web server
 * replies with the expected status.
 */
#include "agent/monitor/parse.h"
#include "agent/monitor/https.h"
#include "agent/monitor/worker.h"
#include "lib/util/address.h"
#include "lib/util/parse.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define ENDPOINT_SIZE 80
#define REQUEST_SIZE  (HTTP_PATH_MAX + 512)
#define READ_SIZE     4096

/* The state of one tcp or http check, which makes one connection. */
struct tcp_check {
	sd_event_source *source;      /* owns the socket */
	char endpoint[ENDPOINT_SIZE]; /* address and port for messages, such as "10.0.0.9:80" */
	bool connected;
	/* The remaining fields are used only by the http monitor. */
	char request[REQUEST_SIZE]; /* the HTTP request; empty for the tcp monitor */
	size_t request_n, sent;
	struct http_reply reply;
};

static void format_endpoint(const char *host, const char *port, char ret[ENDPOINT_SIZE])
{
	(void)snprintf(ret, ENDPOINT_SIZE, strchr(host, ':') ? "[%s]:%s" : "%s:%s", host, port);
}

static void fail_endpoint(struct monitor *m, const char *reason)
{
	check_fail(m, "%.60s: %s", ((const struct tcp_check *)m->priv)->endpoint, reason);
}

/* ---- http ---- */

static void evaluate_http_status(struct monitor *m, unsigned int status)
{
	const struct tcp_check *tcp = m->priv;
	unsigned int want = m->config->http_status;

	if (want ? status == want : status < 400)
		check_succeed(m);
	else if (want)
		check_fail(m, "%.60s: HTTP status %u, not %u", tcp->endpoint, status, want);
	else
		check_fail(m, "%.60s: HTTP status %u", tcp->endpoint, status);
}

static void read_http_reply(struct monitor *m, int fd)
{
	struct tcp_check *tcp = m->priv;
	char data[READ_SIZE];
	ssize_t n = recv(fd, data, sizeof data, MSG_DONTWAIT);
	int r = n > 0 ? http_reply_feed(&tcp->reply, data, (size_t)n) : 0;

	if (n < 0 && errno != EAGAIN && errno != EINTR)
		fail_endpoint(m, lowercase_strerror(errno));
	else if (n == 0)
		fail_endpoint(m, "connection closed before the response was complete");
	else if (r < 0)
		fail_endpoint(m, r == -EMSGSIZE ? "the response header is too long"
						: "the response is not HTTP");
	else if (r > 0)
		evaluate_http_status(m, tcp->reply.status);
}

static void send_http_request(struct monitor *m, int fd)
{
	struct tcp_check *tcp = m->priv;
	ssize_t n = send(fd, tcp->request + tcp->sent, tcp->request_n - tcp->sent,
			 MSG_DONTWAIT | MSG_NOSIGNAL);

	if (n < 0 && errno != EAGAIN && errno != EINTR)
		fail_endpoint(m, lowercase_strerror(errno));
	if (n < 0)
		return;
	tcp->sent += (size_t)n;
	if (tcp->sent < tcp->request_n)
		return;
	check_set_timeout_text(m, "%.60s: incomplete response", tcp->endpoint);
	if (sd_event_source_set_io_events(tcp->source, EPOLLIN) < 0)
		check_fail(m, "out of memory");
}

/* ---- https ---- */

/* Runs holdfast-https, and stores the HTTP status in ret->value[0]. */
static void run_https_request(const struct monitor *m, struct job_result *ret)
{
	char path[PATH_MAX], endpoint[ENDPOINT_SIZE], printed[EVENT_TEXT_SIZE] = "";
	char url_variable[REQUEST_SIZE], connect_variable[2 * ENDPOINT_SIZE];
	struct proc_output output = {.data = printed, .size = sizeof printed - 1};
	struct proc_program program = {.argv = (char *[]){path, NULL},
				       .env = (char *[]){url_variable, connect_variable, NULL},
				       .dies_with_parent = true,
				       .shares_process_group = true};
	struct proc_result end;
	struct http_url url;

	if (http_url_parse(m->config->url, &url) < 0 ||
	    program_find_executable(HTTPS_PROGRAM, path) < 0) {
		job_failed(ret, "cannot run " HTTPS_PROGRAM);
		ret->outcome = MONITOR_IMPOSSIBLE;
		return;
	}
	format_endpoint(url.host, url.port, endpoint);
	(void)snprintf(url_variable, sizeof url_variable, HTTPS_URL "=https://%s%s",
		       m->config->http_host ?: endpoint, url.path);
	(void)snprintf(connect_variable, sizeof connect_variable, HTTPS_CONNECT_TO "=::%s",
		       endpoint);
	end = proc_run_and_wait(&program, &output);
	if (!proc_succeeded(&end) || parse_u64(printed, 100, 999, &ret->value[0]) < 0)
		job_failed(ret, "%.47s: %.46s", endpoint, *printed ? printed : end.text);
}

static void on_https_response(struct monitor *m, const struct job_result *result)
{
	evaluate_http_status(m, (unsigned int)result->value[0]);
}

static void begin_https_check(struct monitor *m, const struct http_url *url)
{
	static const struct check_job job = {.run = run_https_request,
					     .done = on_https_response,
					     .timeout_text = "no HTTPS response"};
	struct tcp_check *tcp = m->priv;

	format_endpoint(url->host, url->port, tcp->endpoint);
	child_pool_start_job(m, &job);
}

/* ---- connections ---- */

/*
 * Returns whether the socket is connected to itself. That can happen when it connects to an unused
 * local port in the ephemeral range.
 */
static bool is_self_connection(int fd)
{
	struct sockaddr_storage here = {0}, there = {0};
	socklen_t n = sizeof here, k = sizeof there;

	return getsockname(fd, (struct sockaddr *)&here, &n) == 0 &&
	       getpeername(fd, (struct sockaddr *)&there, &k) == 0 && n == k &&
	       memcmp(&here, &there, n) == 0;
}

static void on_connect_done(struct monitor *m, int fd)
{
	struct tcp_check *tcp = m->priv;
	int error = 0;
	socklen_t size = sizeof error;

	if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) < 0)
		error = errno;
	if (error == 0 && is_self_connection(fd))
		error = ECONNREFUSED;
	tcp->connected = true;
	if (error)
		fail_endpoint(m, lowercase_strerror(error));
	else if (tcp->request_n)
		send_http_request(m, fd);
	else
		check_succeed(m);
}

static int on_socket_ready(sd_event_source *, int fd, uint32_t, void *userdata)
{
	struct monitor *m = userdata;
	struct tcp_check *tcp = m->priv;

	if (!tcp->connected)
		on_connect_done(m, fd);
	else if (tcp->sent < tcp->request_n)
		send_http_request(m, fd);
	else
		read_http_reply(m, fd);
	return 0;
}

static int start_connect(struct monitor *m, const struct sockaddr_storage *to)
{
	_cleanup_close_ int fd =
		socket(to->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct tcp_check *tcp = m->priv;
	int r;

	if (fd < 0 || (connect(fd, (const struct sockaddr *)to, address_size(to)) < 0 &&
		       errno != EINPROGRESS))
		return -errno;
	r = sd_event_add_io(m->worker->event, &tcp->source, fd, EPOLLOUT, on_socket_ready, m);
	if (r >= 0 && sd_event_source_set_io_fd_own(tcp->source, true) >= 0)
		(void)TAKE_FD(fd);
	return r;
}

/*
 * Begins a check by connecting to `host` and `port`. If `path` is not NULL, an HTTP request for
 * that path is sent.
 */
static void begin_connection_check(struct monitor *m, const char *host, const char *port,
				   const char *path)
{
	struct tcp_check *tcp = m->priv;
	struct sockaddr_storage to;
	int r;

	if (check_parse_address(host, port, &to) < 0) {
		check_fail(m, "%.60s: not a numeric address", host);
		return;
	}
	format_endpoint(host, port, tcp->endpoint);
	if (path)
		tcp->request_n = (size_t)snprintf(
			tcp->request, sizeof tcp->request,
			"GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: holdfast/%s\r\n"
			"Accept: */*\r\nConnection: close\r\n\r\n",
			path, m->config->http_host ?: tcp->endpoint, HOLDFAST_VERSION);
	check_set_timeout_text(m, "%.60s: no answer", tcp->endpoint);
	r = start_connect(m, &to);
	if (r < 0)
		fail_endpoint(m, lowercase_strerror(-r));
}

static void begin_tcp_check(struct monitor *m)
{
	char port[8];

	(void)snprintf(port, sizeof port, "%u", m->config->port);
	begin_connection_check(m, m->config->address, port, NULL);
}

static void begin_http_check(struct monitor *m)
{
	struct http_url url;

	if (http_url_parse(m->config->url, &url) < 0)
		check_fail(m, "its url must have the form http://ADDRESS:PORT/PATH");
	else if (url.tls)
		begin_https_check(m, &url);
	else
		begin_connection_check(m, url.host, url.port, url.path);
}

static void close_check_connection(struct monitor *m)
{
	struct tcp_check *tcp = m->priv;

	sd_event_source_disable_unref(tcp->source);
	*tcp = (struct tcp_check){0};
}

const struct monitor_driver monitor_driver_tcp = {.priv_size = sizeof(struct tcp_check),
						  .begin = begin_tcp_check,
						  .end = close_check_connection};
const struct monitor_driver monitor_driver_http = {.priv_size = sizeof(struct tcp_check),
						   .begin = begin_http_check,
						   .end = close_check_connection};
