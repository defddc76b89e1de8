/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests hostile input on the port of the node proxy. Each attempt must result in a clear log
 * message and nothing else, and the cluster members must still be served.
 */
#include "tests/unit/as_root.h"
#include "tests/unit/proxy_nodes.h"

/* Opens a TCP connection to the proxy of node2 from the address `from`. */
static int connect_from(const char *from)
{
	int fd = socket_at(SOCK_STREAM, from, 0);

	assert_int_equal(connect_to(fd, "127.5.0.2", fixture.port), 0);
	return fd;
}

/* Checks that the peer closes the connection, discarding any data that it sends first. */
static void expect_closed(int fd)
{
	char buf[512];
	ssize_t n;

	do {
		assert_true(readable(fd, 30000));
		n = recv(fd, buf, sizeof buf, 0);
	} while (n > 0);
	(void)close(fd);
}

PROXY_TEST(plain_text_is_rejected)
{
	int fd = connect_from("127.5.0.3");

	assert_int_equal(send(fd, "{\"method\":\"io.test.Change\"}", 28, MSG_NOSIGNAL), 28);
	expect_closed(fd);
	wait_for_log("connection from node3 (127.5.0.3:");
	wait_for_log("refused: the peer does not use TLS");
	expect_alive();
}

PROXY_TEST(truncated_handshake_is_rejected)
{
	static const uint8_t head[] = {22, 3, 1, 0x02, 0x00, 1, 0, 1, 0xfc, 3, 3};

	for (size_t n = 0; n <= sizeof head; n++) {
		int fd = connect_from("127.5.0.3");

		assert_int_equal(send(fd, head, n, MSG_NOSIGNAL), n);
		assert_int_equal(shutdown(fd, SHUT_WR), 0);
		expect_closed(fd);
	}
	wait_for_log("the peer closed the connection during the handshake");
	expect_alive();
}

/* A client that stops in the middle of the handshake is disconnected after the timeout. */
PROXY_TEST(stalled_handshake_times_out)
{
	static const uint8_t head[] = {22, 3, 1, 0x02, 0x00, 1};
	int fd = connect_from("127.5.0.3");

	assert_int_equal(send(fd, head, sizeof head, MSG_NOSIGNAL), sizeof head);
	expect_closed(fd);
	wait_for_log("refused: the TLS handshake timed out");
}

/* ---- with TLS ---- */

static struct {
	int fd;
	gnutls_session_t session;
	gnutls_psk_client_credentials_t credentials;
} tls;

/* Connects, performs the handshake and returns its GnuTLS result. */
static int tls_open(const char *client, const char *server, const char *priority)
{
	uint8_t bytes[PROXY_SECRET_BYTES];
	const gnutls_datum_t key = {bytes, sizeof bytes};
	char identity[PROXY_IDENTITY_SIZE];
	int r;

	proxy_format_psk_identity(&node1->settings.secret[0], client, server, identity);
	proxy_derive_psk(&node1->settings.secret[0], client, server, bytes);
	tls.fd = connect_from("127.5.0.3");
	assert_int_equal(gnutls_init(&tls.session, GNUTLS_CLIENT), 0);
	assert_int_equal(gnutls_priority_set_direct(tls.session, priority, NULL), 0);
	assert_int_equal(gnutls_psk_allocate_client_credentials(&tls.credentials), 0);
	assert_int_equal(gnutls_psk_set_client_credentials(tls.credentials, identity, &key,
							   GNUTLS_PSK_KEY_RAW),
			 0);
	assert_int_equal(gnutls_credentials_set(tls.session, GNUTLS_CRD_PSK, tls.credentials), 0);
	gnutls_transport_set_int(tls.session, tls.fd);
	gnutls_handshake_set_timeout(tls.session, 30000);
	do
		r = gnutls_handshake(tls.session);
	while (r < 0 && !gnutls_error_is_fatal(r));
	return r;
}

/* Sends `text` over the TLS session and returns the reply. */
static const char *tls_exchange(const char *text, size_t n)
{
	char reply[1024] = "";

	assert_int_equal(gnutls_record_send(tls.session, text, n), n);
	assert_true(gnutls_record_recv(tls.session, reply, sizeof reply - 1) > 0);
	return format_text("%s", reply);
}

static void tls_done(void)
{
	gnutls_deinit(tls.session);
	gnutls_psk_free_client_credentials(tls.credentials);
	(void)close(tls.fd);
}

#define TLS13 "NORMAL:-VERS-ALL:+VERS-TLS1.3:+ECDHE-PSK:+DHE-PSK:+PSK"

PROXY_TEST(only_tls13_with_ephemeral_psk)
{
	static const struct {
		const char *priority, *log;
	} rows[] = {
		{"NORMAL:-VERS-ALL:+VERS-TLS1.2:+ECDHE-PSK:+DHE-PSK:+PSK", "TLS 1.3"},
		{"NORMAL:-VERS-ALL:+VERS-TLS1.0:+VERS-TLS1.1:+ECDHE-PSK:+PSK:%COMPAT", "TLS 1.3"},
		/*
		 * These clients offer no pre-shared key at all, or a pre-shared key without an
		 * ephemeral key exchange.
		 */
		{"NORMAL:-VERS-ALL:+VERS-TLS1.3", "does not offer TLS 1.3 with a pre-shared key"},
		{"NORMAL:-VERS-ALL:+VERS-TLS1.3:-KX-ALL:+PSK", "the peer "},
	};

	EACH (row, rows) {
		unsigned int before = count_in_log("connection from node3");

		assert_true(tls_open("node3", "node2", row->priority) < 0);
		tls_done();
		WAIT_FOR(count_in_log("connection from node3") > before);
		wait_for_log(row->log);
	}
	/* The one permitted combination succeeds. */
	assert_int_equal(tls_open("node3", "node2", TLS13), 0);
	assert_int_equal(gnutls_protocol_get_version(tls.session), GNUTLS_TLS1_3);
	assert_int_equal(gnutls_kx_get(tls.session),
			 GNUTLS_KX_ECDHE_PSK); /* The key exchange is ephemeral. */
	tls_done();
	expect_alive();
}

/*
 * A client is rejected if it knows the cluster key but derives the session key for the wrong pair
 * of nodes.
 */
PROXY_TEST(key_of_other_node_pair_is_rejected)
{
	static const char *const pairs[][2] = {
		/* A reflection attack: the key that node2 would use as a client. */
		{"node2", "node3"},
		{"node1", "node2"}, /* The key of another member. */
		{"node3", "node1"}, /* The key for another server. */
		{"node2", "node2"},
	};

	for (size_t i = 0; i < COUNT(pairs); i++) {
		assert_true(tls_open(pairs[i][0], pairs[i][1], TLS13) < 0);
		tls_done();
	}
	wait_for_log("node names or cluster name do not match");
	expect_alive();
}

/* An invalid opening line is rejected, even from an authenticated member. */
PROXY_TEST(malformed_open_line_is_rejected)
{
	static char long_line[2 * PROXY_LINE_MAX];
	static const struct {
		const char *line, *reply;
	} rows[] = {
		{"open 1 root 0\n", "error protocol the request line is malformed\n"},
		{"\n", "error protocol the request line is malformed\n"},
		{"open 7 operate 0\n", "error protocol protocol version mismatch\n"},
		{long_line, "error protocol the request line is too long\n"},
		{"open 1 operate 0\n{}", "error protocol the client sent more data "
					 "without waiting for the reply\n"},
		{"open 1 view 5\n", "ok\n"},
	};

	memset(long_line, 'x', sizeof long_line - 1);
	EACH (row, rows) {
		assert_int_equal(tls_open("node3", "node2", TLS13), 0);
		assert_string_equal(tls_exchange(row->line, strlen(row->line)), row->reply);
		tls_done();
	}
	wait_for_log("connection from node3 (127.5.0.3:");
	wait_for_log("refused: the request line is too long");
	expect_alive();
}

/* A view-only user on a trusted node can neither change anything nor raise the access level. */
PROXY_TEST(remote_viewer_cannot_escalate)
{
	static const char change[] = "{\"method\":\"io.test.Change\"}";
	static const char lower[] = "{\"method\":\"io.holdfast.Agent.DropPrivileges\","
				    "\"parameters\":{\"access\":\"operate\","
				    "\"origin\":\"node1\",\"uid\":0}}";

	assert_int_equal(tls_open("node3", "node2", TLS13), 0);
	assert_string_equal(tls_exchange("open 1 view 5\n", 14), "ok\n");
	assert_has(tls_exchange(change, sizeof change), "PermissionDenied");
	assert_has(tls_exchange(lower, sizeof lower), "PermissionDenied");
	tls_done();
}

/* ---- floods ---- */

/*
 * Hundreds of connections from an unknown address are closed immediately. They take no slot and
 * cause only a few log lines.
 */
PROXY_TEST(flood_from_unknown_address)
{
	int fd[200];

	for (int round = 0; round < 3; round++) {
		for (size_t i = 0; i < COUNT(fd); i++)
			fd[i] = connect_from("127.5.0.77");
		expect_alive();
		for (size_t i = 0; i < COUNT(fd); i++)
			expect_closed(fd[i]);
	}
	wait_for_log("connection from 127.5.0.77:");
	/* The rate limit is ten lines in ten seconds. */
	assert_true(count_in_log("connection from 127.5.0.77:") <= 60);
}

/*
 * Unfinished handshakes from the address of one member lock out neither the other members nor that
 * member itself.
 */
PROXY_TEST(half_open_flood_blocks_no_member)
{
	int fd[100];

	for (size_t i = 0; i < COUNT(fd); i++) {
		fd[i] = connect_from("127.5.0.3");
		assert_int_equal(send(fd[i], "\026\003\001", 3, MSG_NOSIGNAL), 3);
	}
	expect_alive();
	assert_int_equal(tls_open("node3", "node2", TLS13), 0);
	assert_string_equal(tls_exchange("open 1 view 5\n", 14), "ok\n");
	tls_done();
	wait_for_log("too many unauthenticated connections");
	for (size_t i = 0; i < COUNT(fd); i++)
		expect_closed(fd[i]);
}

/* ---- clients that do not wait for the reply ---- */

/*
 * Opens a proxied connection from node1 to itself, sends an invalid call, and disconnects while the
 * error reply is under way.
 */
static void disconnect_mid_reply(void)
{
	static const char more[200 * 1024];
	int fd = open_proxied_socket("node1");

	assert_int_equal(send(fd, "{}", 3, MSG_NOSIGNAL), 3);
	(void)!send(fd, more, sizeof more, MSG_NOSIGNAL | MSG_DONTWAIT);
	(void)close(fd);
}

/* If both ends of a proxied connection close at the same time, no proxy process is left behind. */
PROXY_TEST(no_process_left_after_disconnect)
{
	for (int i = 0; i < 50; i++)
		disconnect_mid_reply();
	WAIT_FOR(!*read_text_file(
		format_text("/proc/%d/task/%d/children", node1->channel, node1->channel)));
}

/* ---- the settings socket ---- */

PROXY_TEST(invalid_settings_end_proxy)
{
	node1->settings.n_nodes = NODES_MAX + 1;
	send_settings(node1);
	assert_int_equal(wait_exit_code(node1->channel), 1);
	node1->channel = 0;
	wait_for_log("version mismatch");
}
