/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The tcp and udp monitors hold a dialog with a server, which for tcp may be empty. The http
 * monitor checks that a web server replies with the expected status.
 */
#include "agent/helpers/monitor/parse.h"
#include "agent/helpers/monitor/https.h"
#include "agent/helpers/monitor/worker.h"
#include "lib/util/dialog.h"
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

/* The state of one tcp, udp or http check, which makes one connection. */
struct tcp_check {
	sd_event_source *source;      /* owns the socket */
	char endpoint[ENDPOINT_SIZE]; /* address and port for messages, such as "10.0.0.9:80" */
	struct dialog_run dialog;     /* not used by the http monitor */
	/* The remaining fields are used only by the http monitor. */
	bool connected;
	char request[REQUEST_SIZE];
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

/* Connects to `host` and `port`, and calls `on_ready` whenever the socket is ready. */
static void begin_connection_check(struct monitor *m, const char *host, const char *port,
				   sd_event_io_handler_t on_ready)
{
	struct tcp_check *tcp = m->priv;
	struct sockaddr_storage to;
	_cleanup_close_ int fd = -1;
	int r;

	if (check_parse_address(host, port, &to) < 0) {
		check_fail(m, "%.60s: not a numeric address", host);
		return;
	}
	format_endpoint(host, port, tcp->endpoint);
	check_set_timeout_text(m, "%.60s: no answer", tcp->endpoint);
	r = fd = dialog_connect(&to, tcp->dialog.udp);
	if (r >= 0)
		r = sd_event_add_io(m->worker->event, &tcp->source, fd, EPOLLOUT, on_ready, m);
	if (r < 0)
		fail_endpoint(m, lowercase_strerror(-r));
	else if (sd_event_source_set_io_fd_own(tcp->source, true) >= 0)
		(void)TAKE_FD(fd);
}

/* The answer goes only to the log, because every viewer can read the result of a check. */
static void log_answer(struct monitor *m, const struct dialog_run *run)
{
	char line[LINE_MAX_BYTES] = "";

	for (size_t i = 0, n = 0; i < run->n && n + sizeof "%XX" <= sizeof line; i++) {
		unsigned char c = (unsigned char)run->answer[i];

		n += (size_t)snprintf(line + n, sizeof line - n,
				      c < ' ' || c > '~' || c == '%' ? "%%%02X" : "%c", c);
	}
	check_log_output_line(m, line);
}

static int on_dialog_socket_ready(sd_event_source *source, int fd, uint32_t, void *userdata)
{
	struct monitor *m = userdata;
	struct tcp_check *tcp = m->priv;
	int r = dialog_continue(&tcp->dialog, fd);

	m->has_passed = tcp->dialog.phase == DIALOG_CLOSING;
	if (r == 0)
		r = sd_event_source_set_io_events(source, EPOLLIN);
	else if (r > 0)
		check_succeed(m);
	if (r == -EBADMSG)
		log_answer(m, &tcp->dialog);
	if (r < 0)
		fail_endpoint(m, dialog_describe_error(r) ?: lowercase_strerror(-r));
	return 0;
}

static void begin_dialog_check(struct monitor *m)
{
	const struct monitor_config *config = m->config;
	const struct dialog_protocol *protocol = dialog_find_protocol(config->protocol);
	struct tcp_check *tcp = m->priv;
	char port[8];

	tcp->dialog.udp = config->type == MONITOR_UDP;
	tcp->dialog.dialog = protocol ? protocol->dialog
				      : (struct dialog){.send = config->send,
							.expect = config->expect,
							.quit = config->quit};
	(void)snprintf(port, sizeof port, "%u", config->port);
	begin_connection_check(m, config->address, port, on_dialog_socket_ready);
}

static int on_http_socket_ready(sd_event_source *, int fd, uint32_t, void *userdata)
{
	struct monitor *m = userdata;
	struct tcp_check *tcp = m->priv;
	int r = tcp->connected ? 0 : dialog_get_connect_result(fd);

	tcp->connected = true;
	if (r < 0)
		fail_endpoint(m, lowercase_strerror(-r));
	else if (tcp->sent < tcp->request_n)
		send_http_request(m, fd);
	else
		read_http_reply(m, fd);
	return 0;
}

static void begin_plain_http_check(struct monitor *m, const struct http_url *url)
{
	struct tcp_check *tcp = m->priv;

	format_endpoint(url->host, url->port, tcp->endpoint);
	tcp->request_n = (size_t)snprintf(
		tcp->request, sizeof tcp->request,
		"GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: holdfast/%s\r\n"
		"Accept: */*\r\nConnection: close\r\n\r\n",
		url->path, m->config->http_host ?: tcp->endpoint, HOLDFAST_VERSION);
	begin_connection_check(m, url->host, url->port, on_http_socket_ready);
}

static void begin_http_check(struct monitor *m)
{
	struct http_url url;

	if (http_url_parse(m->config->url, &url) < 0)
		check_fail(m, "its url must have the form http://ADDRESS:PORT/PATH");
	else if (url.tls)
		begin_https_check(m, &url);
	else
		begin_plain_http_check(m, &url);
}

static void close_check_connection(struct monitor *m)
{
	struct tcp_check *tcp = m->priv;

	sd_event_source_disable_unref(tcp->source);
	*tcp = (struct tcp_check){0};
}

const struct monitor_driver monitor_driver_dialog = {.priv_size = sizeof(struct tcp_check),
						     .begin = begin_dialog_check,
						     .end = close_check_connection};
const struct monitor_driver monitor_driver_http = {.priv_size = sizeof(struct tcp_check),
						   .begin = begin_http_check,
						   .end = close_check_connection};
