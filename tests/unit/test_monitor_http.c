/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the TCP, UDP and HTTP monitors. */
#include "lib/util/dialog.h"
#include "tests/unit/monitor_fixture.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

struct server {
	pid_t pid;
	uint16_t port;
};

/* Listens on the loopback address, with IPv6 if `v6` is set. */
static int open_listener(bool v6, uint16_t *ret_port)
{
	struct sockaddr_in6 a6 = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
	struct sockaddr_in a4 = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = v6 ? sizeof a6 : sizeof a4;
	struct sockaddr *a = v6 ? (struct sockaddr *)&a6 : (struct sockaddr *)&a4;
	int fd = socket(a->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_true(fd >= 0);
	assert_int_equal(bind(fd, a, size), 0);
	assert_int_equal(listen(fd, 64), 0);
	assert_int_equal(getsockname(fd, a, &size), 0);
	*ret_port = ntohs(v6 ? a6.sin6_port : a4.sin_port);
	return fd;
}

TEST(tcp_connect_results, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	uint16_t p4, p6, closed;
	int l4 = open_listener(false, &p4), l6 = open_listener(true, &p6),
	    gone = open_listener(false, &closed);
	struct monitor_config *m;
	char text[EVENT_TEXT_SIZE];

	assert_int_equal(close(gone), 0);
	m = add_monitor(w, MONITOR_TCP);
	m->address = (char *)(uintptr_t) "127.0.0.1";
	m->port = p4;
	m = add_monitor(w, MONITOR_TCP);
	m->address = (char *)(uintptr_t) "::1";
	m->port = p6;
	m = add_monitor(w, MONITOR_TCP);
	m->address = (char *)(uintptr_t) "127.0.0.1";
	m->port = closed;
	m = add_monitor(w, MONITOR_TCP);
	m->address = (char *)(uintptr_t) "localhost";
	m->port = 1;
	enable_all_monitors(w);
	expect_healthy(w, 0);
	w->read = 0;
	expect_healthy(w, 1);
	w->read = 0;
	(void)snprintf(text, sizeof text, "127.0.0.1:%u: connection refused", closed);
	expect_error(w, 2, text);
	w->read = 0;
	expect_error(w, 3, "localhost: not a numeric address");
	/* The service stops listening. */
	assert_int_equal(close(l6), 0);
	(void)snprintf(text, sizeof text, "[::1]:%u: connection refused", p6);
	w->read = w->n;
	while (strcmp(await_status(w, 1, MONITOR_ERROR)->text, text) != 0)
		; /* a connection that is in progress is reset, not refused */
	assert_int_equal(close(l4), 0);
}

/*
 * Starts a server that answers every request with `response`. With `drip` it sends one byte every
 * 50 ms. It then closes the connection unless `keep` is set.
 */
static struct server start_server(const char *response, bool drip, bool keep)
{
	struct server server;
	int fd = open_listener(false, &server.port);

	server.pid = fork();
	assert_true(server.pid >= 0);
	if (server.pid > 0) {
		(void)close(fd);
		return server;
	}
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGCHLD, SIG_IGN);
	for (;;) {
		int c = accept(fd, NULL, NULL);
		char request[2048];

		if (c < 0 || fork() > 0) {
			(void)close(c);
			continue;
		}
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (read(c, request, sizeof request) <= 0)
			_exit(1);
		for (size_t i = 0; drip && response[i]; i++)
			if (write(c, response + i, 1) != 1 || usleep(50000) < 0)
				_exit(1);
		if (!drip && write(c, response, strlen(response)) < 0)
			_exit(1);
		if (keep)
			(void)sleep(1000);
		_exit(0);
	}
}

static void stop_server(const struct server *server)
{
	assert_int_equal(kill(server->pid, SIGKILL), 0);
	assert_int_equal(waitpid(server->pid, NULL, 0), server->pid);
}

struct http_case {
	const char *response;
	uint16_t want; /* the configured http_status */
	bool drip, keep;
	const char *text; /* expected error after the endpoint; NULL for success */
};

static const struct http_case http_cases[] = {
	{"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", 0, false, false, NULL},
	{"HTTP/1.0 302 Found\r\nLocation: /x\r\n\r\nbody", 0, false, true, NULL},
	{"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n\r\n", 0, false, true, NULL},
	{"HTTP/1.1 404 Not Found\r\n\r\n", 0, false, false, "HTTP status 404"},
	{"HTTP/1.1 404 Not Found\r\n\r\n", 404, false, false, NULL},
	{"HTTP/1.1 200 OK\r\n\r\n", 204, false, false, "HTTP status 200, not 204"},
	{"HTTP/1.1 503 Busy\r\n\r\n", 0, false, false, "HTTP status 503"},
	{"SSH-2.0-OpenSSH\r\n", 0, false, true, "the response is not HTTP"},
	{"HTTP/1.1 200 OK\r\nA: b\r\n", 0, false, false,
	 "connection closed before the response was complete"},
	{"HTTP/1.1 200 OK\r\nSlow: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
	 0, true, true, "incomplete response within 1s"},
	{"", 0, false, true, "incomplete response within 1s"},
};
#define N_HTTP_CASES (sizeof http_cases / sizeof *http_cases)

TEST(http_response_results, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	struct server servers[N_HTTP_CASES];
	static char urls[N_HTTP_CASES][64];

	for (size_t i = 0; i < N_HTTP_CASES; i++) {
		const struct http_case *s = &http_cases[i];
		struct monitor_config *m = add_monitor(w, MONITOR_HTTP);

		servers[i] = start_server(s->response, s->drip, s->keep);
		(void)snprintf(urls[i], sizeof urls[i], "http://127.0.0.1:%u/x?y=1",
			       servers[i].port);
		m->url = urls[i];
		m->http_status = s->want;
		m->interval_us = 500 * USEC_PER_MSEC;
		if (s->text && strstr(s->text, "within"))
			m->timeout_us = USEC_PER_SEC;
	}
	enable_all_monitors(w);
	for (size_t i = 0; i < N_HTTP_CASES; i++) {
		char text[EVENT_TEXT_SIZE];

		w->read = 0;
		(void)snprintf(text, sizeof text, "127.0.0.1:%u: %s", servers[i].port,
			       http_cases[i].text ? http_cases[i].text : "");
		if (http_cases[i].text)
			expect_error(w, (uint16_t)i, text);
		else
			expect_healthy(w, (uint16_t)i);
	}
	for (size_t i = 0; i < N_HTTP_CASES; i++)
		stop_server(&servers[i]);
}

/* The monitor stops reading a header that never ends. */
TEST(http_header_size_is_limited, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	static char response[100000], url[64];
	struct server server;
	char text[EVENT_TEXT_SIZE];

	(void)memset(response, 'a', sizeof response - 1);
	(void)memcpy(response, "HTTP/1.1 200 OK\r\n", 17);
	server = start_server(response, false, true);
	(void)snprintf(url, sizeof url, "http://127.0.0.1:%u", server.port);
	add_monitor(w, MONITOR_HTTP)->url = url;
	add_monitor(w, MONITOR_HTTP)->url = (char *)(uintptr_t) "ftp://127.0.0.1/";
	enable_all_monitors(w);
	(void)snprintf(text, sizeof text, "127.0.0.1:%u: the response header is too long",
		       server.port);
	expect_error(w, 0, text);
	w->read = 0;
	expect_error(w, 1, "its url must have the form http://ADDRESS:PORT/PATH");
	stop_server(&server);
}

/* ---- dialogs (M11) ---- */

TEST(answers_are_compared_with_patterns)
{
	static const struct {
		const char *expect, *answer;
		int result;
	} cases[] = {
		{"+OK", "+OK ready", 1},	{"+OK", "+O", 0},
		{"+OK", "-ERR", -EBADMSG},	{"%2A OK", "* OK", 1},
		{"%2A OK", "x OK", -EBADMSG},	{"*220 ", "220-wait\r\n", 0},
		{"*220 ", "220-a\r\n220 b", 1}, {"a*ab", "aaab", 1},
		{"??%FE", "ab\xfe", 1},		{"?", "", 0},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		assert_int_equal(
			dialog_match(cases[i].expect, cases[i].answer, strlen(cases[i].answer)),
			cases[i].result);
	for (const struct dialog_protocol *p = dialog_protocols; p->name; p++)
		assert_true(dialog_is_valid_text(p->dialog.send ?: "") &&
			    dialog_is_valid_text(p->dialog.expect) &&
			    dialog_is_valid_text(p->dialog.quit ?: ""));
}

static struct monitor_config *add_dialog(struct monitor_fixture *w, enum monitor_type type,
					 uint16_t port, const char *protocol)
{
	struct monitor_config *m = add_monitor(w, type);

	m->address = (char *)(uintptr_t) "127.0.0.1";
	m->port = port;
	m->protocol = (char *)(uintptr_t)protocol;
	return m;
}

TEST(dialog_results, monitor_fixture_setup, monitor_fixture_teardown)
{
	static const struct http_case cases[] = {
		{"HTTP/1.1 503 Busy\r\n\r\n", 0, false, false, NULL},
		{"HTTP/1.1 200 OK\r\n\r\n", 0, false, true, NULL}, /* the server does not close */
		{"SSH-2.0-OpenSSH\r\n", 0, false, true, "unexpected answer"},
		{"HTT", 0, false, false, "unexpected answer"},
		{"", 0, false, false, "connection closed without an answer"},
		{"", 0, false, true, "no answer within 3s"},
	};
	enum { N = sizeof cases / sizeof *cases };
	struct monitor_fixture *w = *state;
	struct server servers[N];
	char text[EVENT_TEXT_SIZE];

	for (size_t i = 0; i < N; i++) {
		servers[i] = start_server(cases[i].response, false, cases[i].keep);
		add_dialog(w, MONITOR_TCP, servers[i].port, "http")->timeout_us = 3 * USEC_PER_SEC;
	}
	enable_all_monitors(w);
	for (uint16_t i = 0; i < N; i++) {
		(void)snprintf(text, sizeof text, "127.0.0.1:%u: %s", servers[i].port,
			       cases[i].text ?: "");
		w->read = 0;
		if (cases[i].text)
			expect_error(w, i, text);
		else
			expect_healthy(w, i);
	}
	for (size_t i = 0; i < N; i++)
		stop_server(&servers[i]);
}

/* Runs the monitors until `fd` is readable. */
static void await_readable(struct monitor_fixture *w, int fd)
{
	ha_time until = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) == 0) {
		assert_true(ha_time_before(clock_boottime(), until));
		run_loop_once(w, 10000);
	}
}

/* Postfix's postscreen blocks a client that speaks before the last line of the greeting. */
TEST(smtp_check_waits_for_its_turn_and_says_goodbye, monitor_fixture_setup,
     monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	char data[16] = "";
	uint16_t port;
	_cleanup_close_ int listener = open_listener(false, &port), client = -1;

	(void)add_dialog(w, MONITOR_TCP, port, "smtp");
	enable_all_monitors(w);
	await_readable(w, listener);
	client = accept(listener, NULL, NULL);
	assert_int_equal(write(client, "220-wait\r\n", 10), 10);
	run_loop_for(w, 300 * USEC_PER_MSEC);
	assert_int_equal(recv(client, data, sizeof data, MSG_DONTWAIT), -1);
	assert_int_equal(write(client, "220 mail\r\n", 10), 10);
	await_readable(w, client);
	assert_int_equal(read(client, data, sizeof data), 6);
	assert_string_equal(data, "QUIT\r\n");
	assert_int_equal(shutdown(client, SHUT_WR), 0);
	expect_healthy(w, 0);
}

TEST(udp_check_needs_an_answer, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	_cleanup_close_ int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	socklen_t size = sizeof a;
	char query[64];

	assert_int_equal(bind(fd, (struct sockaddr *)&a, size), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&a, &size), 0);
	add_dialog(w, MONITOR_UDP, ntohs(a.sin_port), "dns")->timeout_us = 3 * USEC_PER_SEC;
	enable_all_monitors(w);
	await_readable(w, fd);
	assert_int_equal(recvfrom(fd, query, sizeof query, 0, (struct sockaddr *)&a, &size), 30);
	assert_int_equal(sendto(fd, query, 30, 0, (struct sockaddr *)&a, size), 30);
	expect_healthy(w, 0);
	assert_non_null(strstr(await_status(w, 0, MONITOR_ERROR)->text, "no answer within 3s"));
}
