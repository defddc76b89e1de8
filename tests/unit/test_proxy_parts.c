/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the parts of the node proxy that need no I/O: the line protocol, connection slots, key
 * derivation and queues.
 */
#include "lib/proxy/proxy.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#define X60 "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"

TEST(parse_target_line)
{
	static const struct {
		const char *text;
		const char *name; /* NULL if the line is rejected. */
	} rows[] = {
		{"node2", "node2"}, {"node2\r", "node2"},     {"a", "a"},
		{"", NULL},	    {" node2", NULL},	      {"node2 ", NULL},
		{"node 2", NULL},   {"10.0.0.1", "10.0.0.1"}, {"fe80::1%eth0", "fe80::1%eth0"},
		{"a/b", NULL},	    {"a\"b", NULL},	      {"no\tde", NULL},
		{"n\x80", NULL},    {X60 "123", X60 "123"},   {X60 "1234", NULL},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		char name[PROXY_TARGET_SIZE] = "untouched";
		int r = line_parse_target(rows[i].text, strlen(rows[i].text), name);

		assert_int_equal(r, rows[i].name ? 0 : -EINVAL);
		assert_string_equal(name, rows[i].name ? rows[i].name : "untouched");
	}
}

TEST(open_line_round_trip)
{
	static const struct {
		const char *text;
		int result;
		struct proxy_open_request open;
	} rows[] = {
		{"open 1 operate 0", 0, {VARLINK_ACCESS_OPERATE, 0}},
		{"open 1 view 1000", 0, {VARLINK_ACCESS_VIEW, 1000}},
		{"open 1 view 4294967294", 0, {VARLINK_ACCESS_VIEW, 4294967294U}},
		{"open 1 view 4294967295", -EINVAL, {0}},
		{"open 1 admin 0", 0, {VARLINK_ACCESS_ADMIN, 0}},
		{"open 1 root 0", -EINVAL, {0}},
		{"open 1 operate", -EINVAL, {0}},
		{"open 1 operate 0 x", -EINVAL, {0}},
		{"open 1 operate -1", -EINVAL, {0}},
		{"open  1 operate 0", -EINVAL, {0}},
		{"open 2 what ever", -EPROTONOSUPPORT, {0}},
		{"open x operate 0", -EINVAL, {0}},
		{"shut 1 operate 0", -EINVAL, {0}},
		{"", -EINVAL, {0}},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct proxy_open_request open = {0};
		char line[PROXY_LINE_MAX];
		size_t n;

		assert_int_equal(line_parse_open_request(rows[i].text, strlen(rows[i].text), &open),
				 rows[i].result);
		if (rows[i].result < 0)
			continue;
		assert_int_equal(open.access, rows[i].open.access);
		assert_int_equal(open.uid, rows[i].open.uid);
		n = line_format_open_request(&open, line);
		assert_int_equal(line[n - 1], '\n');
		line[n - 1] = '\0';
		assert_string_equal(line, rows[i].text);
	}
}

TEST(reply_line_parse_and_format)
{
	char line[PROXY_LINE_MAX], long_text[2 * PROXY_LINE_MAX];
	size_t n;

	assert_int_equal(line_parse_reply("ok", 2), 0);
	assert_int_equal(line_parse_reply("ok ", 3), -EINVAL);
	assert_int_equal(line_parse_reply("error ", 6), -EINVAL);
	assert_int_equal(line_parse_reply("error a b", 9), -EREMOTEIO);
	assert_int_equal(line_parse_reply("error a\033b", 9), -EINVAL);
	n = line_format_error("word", "one\033[2Jtwo\nthree", line);
	assert_string_equal(line, "error word one[2Jtwothree\n");
	assert_int_equal(line_parse_reply(line, n - 1), -EREMOTEIO);
	memset(long_text, 'x', sizeof long_text);
	long_text[sizeof long_text - 1] = '\0';
	n = line_format_error("word", long_text, line);
	assert_true(n < PROXY_LINE_MAX && strlen(line) == n && line[n - 1] == '\n');
}

/*
 * Checks the key derivation against values that were computed independently, with Python's hmac
 * module according to RFC 5869.
 */
TEST(key_derivation_vectors)
{
	static const uint8_t expected_secret[] = {
		0x94, 0x5b, 0x54, 0x6a, 0xb3, 0xeb, 0x2a, 0x06, 0x62, 0xcc, 0x3d,
		0x50, 0x6b, 0x57, 0x99, 0x49, 0x0f, 0xee, 0xad, 0x4f, 0xdb, 0x2b,
		0x81, 0x6b, 0x6f, 0xd4, 0xad, 0x7a, 0xb6, 0x6e, 0xdf, 0x94,
	};
	static const uint8_t expected_pair[] = {
		0xbf, 0xf3, 0x7e, 0x36, 0xd8, 0x1e, 0x7b, 0xcb, 0xc8, 0x81, 0xe0,
		0x6f, 0xd6, 0x1c, 0x55, 0x79, 0x42, 0x76, 0x25, 0x23, 0x56, 0xd7,
		0x86, 0xfd, 0x17, 0x54, 0xef, 0xd3, 0x32, 0x75, 0x37, 0x61,
	};
	uint8_t key[PROXY_SECRET_BYTES], pair[PROXY_SECRET_BYTES], other[PROXY_SECRET_BYTES];
	char identity[PROXY_IDENTITY_SIZE];
	struct proxy_secret secret;

	for (uint8_t i = 0; i < sizeof key; i++)
		key[i] = i;
	proxy_derive_secret(key, 0x1234abcd, "demo", &secret);
	assert_memory_equal(secret.bytes, expected_secret, sizeof secret.bytes);
	proxy_derive_psk(&secret, "node1", "node2", pair);
	assert_memory_equal(pair, expected_pair, sizeof pair);
	proxy_derive_psk(&secret, "node2", "node1", other);
	assert_memory_not_equal(pair, other, sizeof pair);
	proxy_format_psk_identity(&secret, "node1", "node2", identity);
	assert_string_equal(identity, "hf1:1234abcd:node1:node2");
}

TEST(inbound_slot_limits)
{
	uint8_t open[NODES_MAX] = {0};
	unsigned int all = 0;

	/*
	 * Even if one node occupies as many connection slots as it can, two slots remain for each
	 * other node.
	 */
	for (unsigned int node = 1; node < NODES_MAX; node++)
		while (proxy_admits_node(open, NODES_MAX, 0, (uint8_t)node) && all < 1000) {
			open[node]++;
			all++;
		}
	assert_int_equal(all, PROXY_INBOUND_MAX);
	for (unsigned int node = 1; node < NODES_MAX; node++)
		assert_true(open[node] >= PROXY_INBOUND_NODE_RESERVED);
	/* In a small cluster the per-node limit is reached first. */
	memset(open, 0, sizeof open);
	while (proxy_admits_node(open, 3, 0, 1))
		open[1]++;
	assert_int_equal(open[1], PROXY_INBOUND_NODE_MAX);
	assert_true(proxy_admits_node(open, 3, 0, 2));
}

TEST(client_slot_limits)
{
	static const struct {
		struct client_counts counts;
		struct varlink_peer peer;
		bool ok;
	} rows[] = {
		{{0, 0, 0, 0}, {1000, 1, VARLINK_ACCESS_VIEW}, true},
		{{15, 15, 15, 15}, {1000, 1, VARLINK_ACCESS_VIEW}, true},
		{{16, 16, 16, 16}, {1000, 1, VARLINK_ACCESS_VIEW}, false},
		{{28, 28, 0, 28}, {1000, 1, VARLINK_ACCESS_VIEW}, false},
		{{28, 28, 0, 28}, {1000, 1, VARLINK_ACCESS_OPERATE}, true},
		{{56, 56, 1, 28}, {1000, 1, VARLINK_ACCESS_OPERATE}, false},
		{{55, 55, 55, 0}, {1000, 1, VARLINK_ACCESS_ADMIN}, true},
		{{56, 56, 0, 28}, {1000, 1, VARLINK_ACCESS_ADMIN}, false},
		{{56, 56, 0, 28}, {0, 1, VARLINK_ACCESS_ADMIN}, true},
		{{63, 55, 8, 28}, {0, 1, VARLINK_ACCESS_ADMIN}, true},
		{{64, 55, 9, 28}, {0, 1, VARLINK_ACCESS_ADMIN}, false},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		assert_int_equal(proxy_admits_client(&rows[i].counts, &rows[i].peer), rows[i].ok);
}

/* Bytes come out in order for any chunk sizes, and the queue never exceeds its capacity. */
TEST(queue_preserves_bytes)
{
	struct relay_queue q = {0};
	uint8_t in = 0, out = 0;
	size_t room, total = 0;

	for (unsigned int i = 0; total < 4 * PROXY_QUEUE_BYTES; i++) {
		char *to = relay_queue_reserve(&q, &room);
		size_t n = room < 777 * (i % 7 + 1) ? room : 777 * (i % 7 + 1);

		for (size_t k = 0; k < n; k++)
			to[k] = (char)in++;
		relay_queue_commit(&q, n);
		assert_true(relay_queue_length(&q) <= PROXY_QUEUE_BYTES);
		n = relay_queue_length(&q) < 501 * (i % 11 + 1) ? relay_queue_length(&q)
								: 501 * (i % 11 + 1);
		for (size_t k = 0; k < n; k++)
			assert_int_equal((uint8_t)q.data[q.start + k], out++);
		relay_queue_consume(&q, n);
		total += n;
	}
}
