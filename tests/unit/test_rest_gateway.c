/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests behaviour of the API server that depends on the order of events. */
#include <stdarg.h>

#include "lib/util/quote.h"
#include "tests/unit/rest_fixture.h"
#include "tests/unit/test.h"

#include <fcntl.h>
#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <poll.h>
#include <time.h>

#define LOGIN		   "Authorization: Basic dXNlcjpwYXNzd29yZA==\r\n"
#define BUFFER_SIZE	   (256 * 1024)
#define HEAD(method, path) method " " path " HTTP/1.1\r\nHost: x\r\n" LOGIN

static char received[BUFFER_SIZE];

/*
 * Runs the server until it is idle, and returns all data received. This function never sleeps, so a
 * test fails if the server needs a timer to make progress.
 */
static const char *receive_all(int fd)
{
	size_t n = 0;
	ssize_t got;

	do {
		run_until_idle();
		got = recv(fd, received + n, BUFFER_SIZE - 1 - n, MSG_DONTWAIT);
		n += got > 0 ? (size_t)got : 0;
	} while (got > 0);
	received[n] = '\0';
	return received;
}

static int send_request(const char *request)
{
	int fd = connect_client();

	assert_int_equal(send(fd, request, strlen(request), MSG_NOSIGNAL), strlen(request));
	return fd;
}

static void hang_up(int fd)
{
	(void)close(fd);
	expect_no_leftovers();
}

/*
 * The request is suspended twice, for the login and for the status, and resumes each time without
 * waiting for a timer.
 */
TEST(suspended_request_resumes_immediately)
{
	int fd = send_request("GET /api/v1/cluster HTTP/1.1\r\nHost: x\r\n" LOGIN "\r\n");

	assert_non_null(strstr(receive_all(fd), "HTTP/1.1 200 OK"));
	hang_up(fd);
	fd = send_request("POST /api/v1/groups/failover1/move HTTP/1.1\r\nHost: x\r\n" LOGIN
			  "Content-Length: 0\r\n\r\n");
	assert_non_null(strstr(receive_all(fd), "HTTP/1.1 200 OK"));
	hang_up(fd);
}

/* Marks the cached status as just fetched, or as never fetched. */
static void set_status_cache_valid(bool valid)
{
	gateway_lock();
	gateway.status.local.requested_at =
		valid ? ha_time_add(clock_boottime(), TEST_TIMEOUT_US) : HA_TIME_ZERO;
	gateway_unlock();
}

static const char *get_groups_body(void)
{
	int fd = send_request(HEAD("GET", "/api/v1/groups") "\r\n");
	const char *body = strstr(receive_all(fd), "\r\n\r\n{");

	hang_up(fd);
	assert_non_null(body);
	return body;
}

/* One status query serves many requests, but a stale status is never returned. */
TEST(status_is_cached_until_stale)
{
	json_t *saved = json_deep_copy(json_object_get(status, "groups"));

	(void)get_groups_body();
	set_status_cache_valid(true);
	(void)json_object_set_new(status, "groups", json_array());
	assert_non_null(strstr(get_groups_body(), "failover1"));

	set_status_cache_valid(false);
	assert_null(strstr(get_groups_body(), "failover1"));
	(void)json_object_set_new(status, "groups", saved);
	set_status_cache_valid(false);
}

/*
 * A client that has shut down its sending side still gets the reply, even if the daemon must be
 * queried first.
 */
TEST(half_closed_client_gets_reply)
{
	int other = send_request(HEAD("GET", "/api/v1/groups") "\r\n"), fd;

	assert_non_null(strstr(receive_all(other), "HTTP/1.1 200 OK"));
	set_status_cache_valid(false);
	fd = send_request(HEAD("GET", "/api/v1/groups") "\r\n");
	assert_int_equal(shutdown(fd, SHUT_WR), 0);
	assert_non_null(strstr(receive_all(fd), "HTTP/1.1 200 OK"));
	(void)close(other);
	hang_up(fd);
}

static gnutls_session_t tls_handshake(int fd, gnutls_certificate_credentials_t credentials)
{
	gnutls_session_t session;
	int r;

	assert_int_equal(gnutls_init(&session, GNUTLS_CLIENT | GNUTLS_NONBLOCK), 0);
	assert_int_equal(gnutls_set_default_priority(session), 0);
	(void)gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials);
	gnutls_transport_set_int(session, fd);
	do {
		r = gnutls_handshake(session);
		run_until_idle();
	} while (r < 0 && !gnutls_error_is_fatal(r));
	assert_int_equal(r, 0);
	return session;
}

/* Reads until the received text ends with `end`. */
static void receive_reply(gnutls_session_t session, const char *end)
{
	size_t at = 0;

	do {
		ssize_t n;

		run_until_idle();
		n = gnutls_record_recv(session, received + at, BUFFER_SIZE - 1 - at);
		assert_true(n > 0 || n == GNUTLS_E_AGAIN);
		at += n > 0 ? (size_t)n : 0;
		received[at] = '\0';
	} while (at < strlen(end) || strcmp(received + at - strlen(end), end) != 0);
}

TEST(requests_over_tls)
{
	static const char *const requests[] = {
		HEAD("GET", "/api/v1/groups") "\r\n",
		HEAD("HEAD", "/api/v1/groups") "\r\n",
		HEAD("GET", "/api/v1/groups") "Connection: close\r\n\r\n",
	};
	struct rest_config *config = (struct rest_config *)gateway.config;
	gnutls_certificate_credentials_t credentials;
	gnutls_session_t session;
	int fd = connect_client();

	config->https = true;
	assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
	assert_int_equal(gnutls_certificate_allocate_credentials(&credentials), 0);
	session = tls_handshake(fd, credentials);
	for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
		assert_int_equal(gnutls_record_send(session, requests[i], strlen(requests[i])),
				 strlen(requests[i]));
		receive_reply(session, *requests[i] == 'G' ? "}" : "\r\n\r\n");
		assert_non_null(strstr(received, "HTTP/1.1 200 OK"));
		assert_int_equal(strstr(received, "failover1") != NULL, *requests[i] == 'G');
	}
	assert_int_equal(gnutls_record_recv(session, received, BUFFER_SIZE - 1), 0);
	gnutls_deinit(session);
	gnutls_certificate_free_credentials(credentials);
	config->https = false;
	hang_up(fd);
}

/*
 * Returns whether the reply has a result in the API's JSON format. Since version 1, libmicrohttpd
 * answers some bad requests itself in HTML and closes the connection. Such a reply is accepted too.
 */
static bool has_result(const char *reply, bool closes)
{
	return strstr(reply, "\r\n\r\n{\"result\"") ||
	       (closes && strverscmp(MHD_get_version(), "1") >= 0 &&
		strstr(reply, "\r\n\r\n<html>"));
}

#define STOP HEAD("POST", "/api/v1/groups/none/stop")
#define BODY "2\r\n{}\r\n0\r\n\r\n"

/*
 * Tests HTTP conformance. The requests share one connection, so each request also verifies that the
 * server found the end of the previous request.
 */
TEST(http_conformance)
{
	static const struct {
		const char *request, *status;
		bool closes;
	} cases[] = {
		{HEAD("HEAD", "/api/v1/cluster") "\r\n", "200", false},
		{HEAD("HEAD", "/healthz") "\r\n", "200", false},
		{HEAD("HEAD", "/nowhere") "\r\n", "400", false},
		{HEAD("HEAD", "/api/v1/cluster/stop") "\r\n", "405", false},
		{HEAD("HEAD", "/api/v1/events") "Accept: text/event-stream\r\n\r\n", "200", true},
		{HEAD("GET", "http://x:29009/healthz") "\r\n", "200", false},
		{HEAD("GET", "HTTPS://x/healthz?a=b") "\r\n", "400", false},
		{HEAD("GET", "/api/v1/servers?select") "\r\n", "400", false},
		{HEAD("GET", "/api/v1/explain?group=%ff") "\r\n", "400", false},
		{STOP "Transfer-Encoding: chunked\r\n\r\n" BODY, "400", false},
		{STOP "Content-Length: 0\r\nContent-Length: 2\r\n\r\n{}", "400", true},
		{STOP "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n" BODY, "400", true},
		{STOP "Transfer-Encoding: gzip, chunked\r\n\r\n" BODY, "400", true},
		{STOP "Transfer-Encoding: chunked\r\nTransfer-Encoding: x\r\n\r\n", "400", true},
	};
	int fd = -1;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const char *request = cases[i].request, *reply;
		bool head = strncmp(request, "HEAD", 4) == 0;

		fd = fd < 0 ? connect_client() : fd;
		assert_int_equal(send(fd, request, strlen(request), MSG_NOSIGNAL), strlen(request));
		reply = receive_all(fd);
		if (strncmp(reply, "HTTP/1.1 ", 9) != 0 || strncmp(reply + 9, cases[i].status, 3))
			fail_msg("%s\ngot %s", request, reply);
		if (strstr(reply + 9, "HTTP/1.1 ") || head == has_result(reply, cases[i].closes))
			fail_msg("%s\ngot %s", request, reply);
		if (recv(fd, received, 1, MSG_DONTWAIT) == 0) {
			assert_true(cases[i].closes);
			hang_up(fd);
			fd = -1;
		} else {
			assert_false(cases[i].closes);
		}
	}
}

TEST(requests_need_a_login_with_their_permission)
{
	static const struct {
		const char *request, *login, *status;
	} cases[] = {
		{"GET /api/v1/cluster", "", " 401 "},
		{"GET /api/v1/cluster", GUEST_LOGIN, " 403 "},
		{"GET /api/v1/cluster", READER_LOGIN, " 200 "},
		{"GET /api/v1/report", READER_LOGIN, " 403 "},
		{"POST /api/v1/groups/web/stop", "", " 401 "},
		{"POST /api/v1/groups/web/stop", GUEST_LOGIN, " 403 "},
		{"POST /api/v1/groups/web/stop", READER_LOGIN, " 403 "},
		{"POST /api/v1/groups/web/stop", LOGIN, " 200 "},
		{"POST /api/v1/groups/web/stop", LOGIN "Origin: http://x\r\n", " 200 "},
		{"POST /api/v1/groups/web/stop", LOGIN "Origin: http://other\r\n", " 403 "},
		{"GET /api/v1/cluster", LOGIN "Sec-Fetch-Site: cross-site\r\n", " 403 "},
	};
	char request[256];

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const char *reply;

		(void)snprintf(request, sizeof request,
			       "%s HTTP/1.1\r\nHost: x\r\nConnection: close\r\n%s\r\n",
			       cases[i].request, cases[i].login);
		reply = http_exchange(request);
		if (strstr(reply, cases[i].status) != reply + strlen("HTTP/1.1"))
			fail_msg("%s%s", request, reply);
		expect_no_leftovers();
	}
}

/* ---- logins ---- */

#define WRONG_LOGIN "Authorization: Basic dXNlcjp3cm9uZw==\r\n" /* the same user as in LOGIN */

static const uint8_t token_key[TOKEN_KEY_SIZE] = "a key that the test knows";
static struct rest_config saved_config;

static void replace_authenticator(void)
{
	int r;

	gateway_lock();
	gateway.auth = auth_free(gateway.auth);
	r = auth_new(&gateway, token_key, &gateway.auth);
	gateway_unlock();
	assert_true(r >= 0);
}

/* No cached login and no lockout expires during a test, and one wrong password locks a user out. */
static int setup_logins(void **)
{
	struct rest_config *config = (struct rest_config *)gateway.config;

	saved_config = *config;
	config->login_cache_us = config->lockout_time_us = 3600 * USEC_PER_SEC;
	config->lockout_failures = 1;
	replace_authenticator();
	return 0;
}

static int teardown_logins(void **)
{
	logins_wait = false;
	expect_no_leftovers();
	*(struct rest_config *)gateway.config = saved_config;
	replace_authenticator();
	return 0;
}

/* Returns the HTTP status. A password check, if the server asks for one, has the result `bits`. */
static long get_with_login(const char *login, uint32_t bits)
{
	char request[2048];
	struct login_request q;
	int fd;

	(void)snprintf(request, sizeof request, "GET /api/v1/cluster HTTP/1.1\r\nHost: x\r\n%s\r\n",
		       login);
	logins_wait = true;
	fd = send_request(request);
	while (!*receive_all(fd))
		if (recv(privsep_fd, &q, sizeof q, MSG_DONTWAIT) == sizeof q) {
			const struct login_reply a = {q.id, bits};

			assert_int_equal(send(privsep_fd, &a, sizeof a, 0), sizeof a);
		}
	hang_up(fd);
	return strtol(received + strlen("HTTP/1.1 "), NULL, 10);
}

/* The cache would otherwise let an attacker test passwords without any limit. */
TEST(login_cache_admits_no_wrong_password_and_no_locked_user, setup_logins, teardown_logins)
{
	assert_int_equal(get_with_login(LOGIN, LOGIN_PASSWORD_OK | LOGIN_MAY_READ), 200);
	assert_int_equal(get_with_login(LOGIN, 0), 200);
	assert_int_equal(get_with_login(WRONG_LOGIN, 0), 401);
	assert_int_equal(get_with_login(LOGIN, LOGIN_PASSWORD_OK | LOGIN_MAY_READ), 401);
}

static long get_with_token(uint64_t until_s)
{
	static const char text[] = "user:password";
	char token[TOKEN_TEXT_SIZE], login[TOKEN_TEXT_SIZE + 32];

	assert_int_equal(token_encrypt(token_key, text, strlen(text), until_s, token), 0);
	(void)snprintf(login, sizeof login, "Authorization: Bearer %s\r\n", token);
	return get_with_login(login, LOGIN_PASSWORD_OK | LOGIN_MAY_READ);
}

TEST(expired_token_is_refused, setup_logins, teardown_logins)
{
	uint64_t now_s = clock_wall_us() / USEC_PER_SEC;

	assert_int_equal(get_with_token(now_s + 3600), 200);
	assert_int_equal(get_with_token(now_s - 3600), 401);
}

/* ---- an API server whose account is an administrator ---- */

static void get_secret_config(struct varlink_call *call, json_t *, void *)
{
	varlink_reply(call, json_pack("{s:b, s:s}", "hidden", false, "text", "hush"));
}

TEST(configuration_with_secrets_is_not_shown)
{
	static const struct varlink_method admin_methods[] = {
		{METHOD("GetConfig"), VARLINK_ACCESS_NONE, get_secret_config},
		{NULL, VARLINK_ACCESS_NONE, NULL},
	};
	struct rest_config *config = (struct rest_config *)gateway.config;
	char path[64], *agent = config->socket;
	const struct varlink_server_config settings = {.path = path, .methods = admin_methods};
	struct varlink_server *server;
	const char *reply;

	(void)snprintf(path, sizeof path, "%s/admin", test_directory);
	assert_true(varlink_server_new(gateway.event, &settings, &server) >= 0);
	config->socket = path;
	reply = http_exchange(HEAD("GET", "/api/v1/config") "Connection: close\r\n\r\n");
	config->socket = agent;
	(void)varlink_server_free(server);
	assert_null(strstr(reply, "hush"));
	assert_non_null(strstr(reply, "it would include secrets"));
	expect_no_leftovers();
}

TEST(output_of_programs_is_not_shown)
{
	int fd;

	event_text = QUOTE_OPEN "hush" QUOTE_CLOSE;
	fd = send_request(HEAD("GET", "/api/v1/events") "\r\n");
	(void)receive_all(fd);
	event_text = "";
	hang_up(fd);
	assert_non_null(strstr(received, QUOTE_HIDDEN));
	assert_null(strstr(received, "hush"));
}

/* ---- event streams and limits ---- */

/*
 * More events arrive at once than fit into the client's buffer. The remaining events must be
 * delivered as soon as there is space, even though no new input wakes the server.
 */
TEST(event_backlog_is_delivered)
{
	static char text[1000];
	int fd;

	memset(text, 'x', sizeof text - 1);
	event_text = text;
	n_events = 70;
	fd = send_request(
		"GET /api/v1/events HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n" LOGIN
		"\r\n");
	(void)receive_all(fd);
	assert_non_null(strstr(received, "id: 1\n"));
	assert_non_null(strstr(received, "id: 70\n"));
	hang_up(fd);
}

/*
 * A browser gets an event ID to resume from even before its first event, and does not notice a
 * restart of the daemon.
 */
TEST(event_stream_survives_agent_restart)
{
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);
	int fd;

	event_text = "";
	n_events = 1;
	events_end = true;
	fd = send_request(
		"GET /api/v1/events HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n" LOGIN
		"\r\n");
	assert_non_null(strstr(receive_all(fd), "id: 1\n"));
	assert_null(strstr(received, "data:"));
	assert_non_null(strstr(received, "Connection: close\r\n"));
	while (!strstr(receive_all(fd), "id: "))
		assert_true(ha_time_before(clock_boottime(), end));
	assert_non_null(strstr(received, "id: 2\ndata: {"));
	assert_null(strstr(received, "id: 1\n"));
	hang_up(fd);
}

/* Waiting for the rest of a TLS handshake must not busy-loop. */
TEST(partial_handshake_uses_no_cpu)
{
	int fd = send_request("\x16-");
	clock_t before;

	run_until_idle();
	before = clock();
	(void)poll(NULL, 0, 200);
	assert_in_range(clock() - before, 0, CLOCKS_PER_SEC / 20);
	hang_up(fd);
}

/*
 * The daemon limits the connections of the API server's user, so queries must leave some
 * connections free for commands.
 */
TEST(concurrent_queries_are_limited)
{
	int fd[8];

	explain_later = true;
	for (size_t i = 0; i < sizeof fd / sizeof *fd; i++)
		fd[i] = send_request("GET /api/v1/explain HTTP/1.1\r\nHost: x\r\n" LOGIN "\r\n");
	for (size_t left = sizeof fd / sizeof *fd; left > 0; left -= QUERIES_MAX) {
		run_until_idle();
		assert_int_equal(n_waiting, QUERIES_MAX);
		while (n_waiting > 0)
			varlink_reply(waiting[--n_waiting], NULL);
	}
	explain_later = false;
	for (size_t i = 0; i < sizeof fd / sizeof *fd; i++) {
		assert_non_null(strstr(receive_all(fd[i]), "HTTP/1.1 200 OK"));
		(void)close(fd[i]);
	}
	expect_no_leftovers();
}

/*
 * A connection that was evicted while its request was in transit must not wait for a login result.
 * It would keep occupying a connection slot during that wait.
 */
TEST(evicted_client_does_not_wait_for_login)
{
	int fd = send_request(HEAD("GET", "/api/v1/cluster") "\r\n");
	const char *more = "GET /api/v1/cluster HTTP/1.1\r\nHost: x\r\nAuthorization: Basic "
			   "bGF0ZTpwYXNzd29yZA==\r\n\r\n";

	assert_non_null(strstr(receive_all(fd), "HTTP/1.1 200 OK"));
	logins_wait = true;
	gateway_lock();
	gateway.connections->closing = true;
	gateway_unlock();
	assert_int_equal(send(fd, more, strlen(more), MSG_NOSIGNAL), strlen(more));
	assert_non_null(strstr(receive_all(fd), "HTTP/1.1 503 "));
	logins_wait = false;
	hang_up(fd);
}

/*
 * One client address occupies all connection slots with pending logins. Further connections must be
 * rejected immediately, because the thread that accepts them also receives the login results.
 */
TEST(excess_connections_are_rejected_at_once)
{
	int fd[8 + CONNECTIONS_MORE + 20];
	ha_time before = clock_boottime();

	logins_wait = true;
	for (size_t i = 0; i < sizeof fd / sizeof *fd; i++) {
		fd[i] = send_request(
			"GET /api/v1/cluster HTTP/1.1\r\nHost: x\r\nAuthorization: Basic "
			"b3RoZXI6cGFzc3dvcmQ=\r\n\r\n");
		run_until_idle();
	}
	assert_in_range(ha_time_since(clock_boottime(), before), 0, 10 * USEC_PER_SEC);
	logins_wait = false;
	for (size_t i = 0; i < sizeof fd / sizeof *fd; i++)
		(void)close(fd[i]);
	expect_no_leftovers();
}

int main(void)
{
	start_api_server();
	return tests_run(NULL, NULL);
}
