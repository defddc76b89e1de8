/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the real node proxies of several nodes with fake daemons: calls, permissions, keys, links
 * and slow readers.
 */
#include "include/ipc/tcp.h"
#include "tests/unit/as_root.h"
#include "tests/unit/proxy_nodes.h"

#define BIG		   60000
#define BUFFERED_BYTES_MAX (64U << 20)

static void expect_call_reaches(const struct test_node *from, const char *name, const char *me)
{
	struct varlink_client *client = connect_when_ready(from, name);
	json_t *reply = call_expect_ok(client, "io.test.Who", NULL);

	assert_string_equal(json_string_value(json_object_get(reply, "me")), me);
	assert_string_equal(json_string_value(json_object_get(reply, "origin")),
			    from == node1 ? "node1" : "node2");
	assert_int_equal(json_integer_value(json_object_get(reply, "uid")), 0);
	assert_int_equal(json_integer_value(json_object_get(reply, "pid")), 0);
	json_decref(reply);
	varlink_client_free(client);
}

PROXY_TEST(calls_reach_remote_agent)
{
	struct varlink_client *client = connect_when_ready(node1, "node2");
	json_t *reply = NULL;
	int n = 0;

	json_decref(call_expect_ok(client, "io.test.Change", json_pack("{s:i}", "x", 1)));
	/* One call with many replies. */
	assert_int_equal(
		varlink_client_call_more(client, "io.test.Count", json_pack("{s:i}", "n", 500)), 0);
	while (varlink_client_next_reply(client, TEST_TIMEOUT_US, &reply) == 1) {
		assert_int_equal(json_integer_value(json_object_get(reply, "i")), ++n);
		json_decref(reply);
	}
	assert_int_equal(n, 500);
	varlink_client_free(client);
	expect_call_reaches(node1, "node2", "node2");
	expect_call_reaches(node2, "node1", "node1");
	/* A node can also be named by its address. */
	expect_call_reaches(node2, "127.5.0.1", "node1");
	/* A call to the local node bypasses the network. */
	expect_call_reaches(node1, "node1", "node1");
}

/* ---- permissions ---- */

static int child_view(void)
{
	struct varlink_client *client;
	json_t *reply = NULL;

	if (connect_host(node1, "node2", &client) < 0)
		return 10;
	if (varlink_client_call(client, "io.test.Echo", NULL, TEST_TIMEOUT_US, &reply) < 0)
		return 11;
	json_decref(reply);
	if (varlink_client_call(client, "io.test.Change", NULL, TEST_TIMEOUT_US, &reply) !=
		    -EREMOTEIO ||
	    strcmp(varlink_client_error(client), "io.holdfast.Agent.PermissionDenied") != 0)
		return 12;
	/* Once the access level has been lowered, the client cannot raise it again. */
	if (varlink_client_call(
		    client, "io.holdfast.Agent.DropPrivileges",
		    json_pack("{s:s, s:s, s:i}", "access", "operate", "origin", "node9", "uid", 0),
		    TEST_TIMEOUT_US, &reply) != -EREMOTEIO)
		return 13;
	if (varlink_client_call(client, "io.test.Who", NULL, TEST_TIMEOUT_US, &reply) < 0)
		return 14;
	if (json_integer_value(json_object_get(reply, "uid")) != NOBODY)
		return 15;
	json_decref(reply);
	varlink_client_free(client);
	return 0;
}

static int child_unauthorized(void)
{
	struct varlink_client *client;

	if (connect_host(node1, "node2", &client) != -EREMOTEIO)
		return 10;
	return strstr(connect_error, "no read permission") ? 0 : 11;
}

static void run_as(gid_t gid, int (*child)(void))
{
	pid_t pid = must_fork();

	if (pid == 0)
		_exit(setgroups(0, NULL) < 0 || setgid(gid) < 0 || seteuid(NOBODY) < 0 ? 99
										       : child());
	assert_int_equal(wait_exit_code(pid), 0);
}

/*
 * Read-only clients open connections to a node until they reach their limit. A more privileged
 * client must still be able to connect.
 */
static int child_readers(void)
{
	struct varlink_client *client;

	for (int i = 0; i < PROXY_READERS_NODE_MAX; i++)
		if (connect_host(node1, "node2", &client) < 0)
			return 10 + i;
	if (connect_host(node1, "node2", &client) != -EREMOTEIO ||
	    !strstr(connect_error, "read-only users"))
		return 20;
	return seteuid(0) < 0 || connect_host(node1, "node2", &client) < 0 ? 22 : 0;
}

/* pytest: root */
PROXY_TEST(read_only_connections_are_limited)
{
	run_as(getgrnam("nogroup")->gr_gid, child_readers);
}

/* pytest: root */
PROXY_TEST(access_level_is_forwarded)
{
	run_as(getgrnam("nogroup")->gr_gid, child_view);
	run_as(12345, child_unauthorized);
}

static int child_tcp_helper(void)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	char answer[PROXY_LINE_MAX] = "";
	struct sockaddr_un path;

	if (varlink_proxy_address(node1->settings.agent_socket, &path) < 0 ||
	    connect(fd, (struct sockaddr *)&path, sizeof path) < 0 ||
	    dprintf(fd, TCP_TARGET_PREFIX "node2\n") < 0 ||
	    recv(fd, answer, sizeof answer - 1, 0) <= 0)
		return 10;
	return strstr(answer, "invalid node name") ? 0 : 11;
}

/* pytest: root */
PROXY_TEST(only_root_reaches_the_tcp_helper)
{
	run_as(getgrnam("nogroup")->gr_gid, child_tcp_helper);
	run_as(0, child_tcp_helper); /* an operator */
}

/* Returns 0 if the process has no capability but CAP_NET_BIND_SERVICE, and cannot gain any. */
static int check_helper_privileges(int)
{
	const char *status = read_text_file("/proc/self/status");

	return !strstr(status, "CapPrm:\t0000000000000400\n") ||
	       !strstr(status, "CapBnd:\t0000000000000400\n") ||
	       !strstr(status, "NoNewPrivs:\t1\n");
}

/* pytest: root */
TEST(helper_drops_its_capabilities)
{
	pid_t pid = must_fork();
	int pair[2];

	if (pid == 0) {
		if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair) < 0 ||
		    dup2(pair[0], STDIN_FILENO) < 0)
			_exit(99);
		_exit(proxy_helper_main(1, "helper", 0, check_helper_privileges));
	}
	assert_int_equal(wait_exit_code(pid), 0);
}

/* ---- connection errors ---- */

static void expect_connect_error(const char *name, const char *words)
{
	struct varlink_client *client;

	assert_int_equal(connect_host(node1, name, &client),
			 strstr(words, "address '") ? -ENXIO : -EREMOTEIO);
	assert_has(connect_error, words);
}

PROXY_TEST(connect_errors_are_explained)
{
	expect_connect_error("nobody", "there is no node with the name or address 'nobody'");
	expect_connect_error("127.5.0.99", "name or address '127.5.0.99'");
	expect_connect_error("no body", "invalid node name or address");
	expect_connect_error("node3", "link 1 (127.5.0.3:");
	expect_connect_error("node3", "Connection refused");
	/* The proxy is running, but its daemon has exited. */
	kill_agent(node2);
	expect_connect_error("node2", "cannot reach holdfastd on node2");
}

/*
 * The remote daemon immediately notices that a caller has disconnected, even while the daemon has
 * no reply to send.
 */
PROXY_TEST(client_disconnect_reaches_agent)
{
	struct varlink_client *client = connect_when_ready(node1, "node2"), *other;

	assert_int_equal(varlink_client_call_more(client, "io.test.Hold", NULL), 0);
	/* node2 receives the Hold call before this one. */
	other = connect_when_ready(node1, "node2");
	json_decref(call_expect_ok(other, "io.test.Echo", NULL));
	varlink_client_free(other);
	varlink_client_free(client);
	wait_for_log("a caller of node2 has gone");
}

/* When the daemon exits, the connections of its callers are reset. */
PROXY_TEST(agent_exit_resets_clients)
{
	struct varlink_client *client = connect_when_ready(node1, "node2");
	json_t *reply;

	json_decref(call_expect_ok(client, "io.test.Echo", NULL));
	kill_agent(node2);
	assert_int_equal(varlink_client_call(client, "io.test.Echo", NULL, TEST_TIMEOUT_US, &reply),
			 -ECONNRESET);
	varlink_client_free(client);
}

/* ---- load ---- */

/*
 * Sends requests without reading until all buffers are full, and then reads the replies. No reply
 * may be lost or interleaved with another.
 */
PROXY_TEST(slow_reader_loses_no_replies)
{
	char *out = malloc(BIG + 200), *in = malloc(4 * BIG);
	int fd = open_proxied_socket("node2");
	size_t sent = 0, got = 0, n = 0, length, blocked = 0;
	/*
	 * An upper bound for the number of requests, because the kernel decides how much it
	 * buffers.
	 */
	size_t requests = BUFFERED_BYTES_MAX / BIG;

	length = (size_t)snprintf(out, BIG + 200,
				  "{\"method\":\"io.test.Echo\",\"parameters\":{\"x\":\"%0*d\"}}",
				  BIG, 7) +
		 1;
	/* `sent` counts bytes and `got` counts replies. A reply is shorter than its request. */
	while (got < requests) {
		struct pollfd p = {.fd = fd,
				   .events = (short)(sent < requests * length ? POLLOUT : 0)};
		size_t at = sent % length;
		ssize_t r = 0;

		if (blocked || !p.events)
			p.events |= POLLIN;
		r = poll(&p, 1, blocked || !p.events ? 30000 : 500);
		assert_true(r >= 0);
		if (r == 0) { /* All buffers are full; start reading. */
			assert_false(blocked);
			blocked = sent;
			requests = sent / length + 20;
			continue;
		}
		if (p.revents & POLLOUT) {
			r = send(fd, out + at, length - at, MSG_DONTWAIT | MSG_NOSIGNAL);
			assert_true(r > 0 || errno == EAGAIN);
			sent += r > 0 ? (size_t)r : 0;
		}
		if (p.revents & POLLIN) {
			r = recv(fd, in + n, 4 * BIG - n, MSG_DONTWAIT);
			assert_true(r > 0);
			n += (size_t)r;
			for (char *end; (end = memchr(in, 0, n)); got++) {
				json_t *reply = json_loadb(in, (size_t)(end - in), 0, NULL);

				assert_int_equal(
					json_string_length(json_object_get(
						json_object_get(reply, "parameters"), "x")),
					BIG);
				json_decref(reply);
				n -= (size_t)(end + 1 - in);
				memmove(in, end + 1, n);
			}
		}
	}
	assert_true(blocked > 0);
	assert_int_equal(sent, requests * length);
	(void)close(fd);
	free(in);
	free(out);
}

PROXY_TEST(connections_per_node_are_limited)
{
	struct varlink_client *client[PROXY_INBOUND_NODE_MAX], *late;

	for (int i = 0; i < PROXY_INBOUND_NODE_MAX; i++)
		client[i] = connect_when_ready(node1, "node2");
	assert_int_equal(connect_host(node1, "node2", &late), -EREMOTEIO);
	assert_string_equal(connect_error, "node2 has too many connections from node1");
	varlink_client_free(client[0]);
	WAIT_FOR(connect_host(node1, "node2", &client[0]) == 0);
	for (int i = 0; i < PROXY_INBOUND_NODE_MAX; i++) {
		json_decref(call_expect_ok(client[i], "io.test.Echo", NULL));
		varlink_client_free(client[i]);
	}
}

/* ---- keys ---- */

/*
 * The nodes stay connected during a key rotation. First node1 has the new and the old key, and
 * node2 has only the old one. Then node2 receives the new key while it runs, and node1 drops the
 * old one.
 */
PROXY_TEST(key_rotation_keeps_connectivity)
{
	set_secret(&node1->settings, 0, 2);
	set_secret(&node1->settings, 1, 1);
	send_settings(node1);
	for (int i = 0; i < 2; i++) {
		varlink_client_free(connect_when_ready(node1, "node2"));
		varlink_client_free(connect_when_ready(node2, "node1"));
	}
	node2->settings.secret[1] = node2->settings.secret[0];
	set_secret(&node2->settings, 0, 2);
	node2->settings.n_secrets = 2;
	send_settings(node2);
	node1->settings.n_secrets = 1;
	send_settings(node1);
	varlink_client_free(connect_when_ready(node1, "node2"));
	varlink_client_free(connect_when_ready(node2, "node1"));
}

PROXY_TEST(wrong_key_is_rejected)
{
	set_secret(&node2->settings, 0, 9);
	send_settings(node2);
	/* node2 applies its settings asynchronously and accepts the old key until then. */
	UNTIL (count_in_log("which is not in the local key file") > 0) {
		struct varlink_client *client = NULL;

		(void)connect_host(node1, "node2", &client);
		varlink_client_free(client);
	}
	expect_connect_error("node2", "rejected the cluster key");
	wait_for_log("connection from node1 (127.5.0.1:");
	wait_for_log("the peer uses the key 00000001, which is not in the local key file");
	/* A different key with the same ID cannot occur by accident, but must be rejected too. */
	node2->settings.secret[0].id = 1;
	send_settings(node2);
	UNTIL (count_in_log("the peer has a different key with this ID") > 0)
		expect_connect_error("node2", "link 1");
}

/* ---- links ---- */

TEST(falls_back_to_second_link, NULL, proxy_fixture_teardown)
{
	proxy_fixture_init(2);
	/*
	 * Configure node1 with a wrong address for the first link of node2. No process listens on
	 * that address.
	 */
	node1->settings.node[1].link[0] = endpoint("127.5.9.9", 1);
	start_node(node1);
	start_node(node2);
	expect_call_reaches(node1, "node2", "node2");
	stop_node(node1);
	/* Now a socket at that address accepts connections but never responds. */
	fixture.taken = listener_at("127.5.9.9", fixture.port);
	(void)unlink(node1->settings.agent_socket);
	start_node(node1);
	expect_call_reaches(node1, "node2", "node2");
	(void)close(fixture.taken);
}

/* If an address is in use when the proxy starts, the proxy listens on it as soon as it is free. */
TEST(listens_once_address_is_free, NULL, proxy_fixture_teardown)
{
	proxy_fixture_init(1);
	fixture.taken = listener_at("127.5.0.2", fixture.port);
	start_node(node1);
	start_node(node2);
	wait_for_log(" is in use by ");
	(void)close(fixture.taken);
	wait_for_log("listening on 127.5.0.2:");
	expect_alive();
}
