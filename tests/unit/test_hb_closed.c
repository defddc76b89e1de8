/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the parsing of the ICMP errors that a peer's kernel sends when no process receives the
 * heartbeats.
 */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "hb/udp/udp.h"
#include "tests/unit/test.h"

#include <arpa/inet.h>

#define V4_AT_TYPE 20
#define V4_AT_TO   (20 + 8 + 16)
#define V4_AT_PORT (20 + 8 + 20 + 2)
#define V6_AT_TO   (8 + 24)
#define V6_AT_PORT (8 + 40 + 2)

/* ICMP "port unreachable" from 10.0.0.2 for port 7410. */
static const uint8_t v4[] = {
	0x45, 0,    0,	  56,	0, 0,  0,  0, 64, 1,
	0,    0,    10,	  0,	0, 2,  10, 0, 0,  1, /* IP */
	3,    3,    0,	  0,	0, 0,  0,  0,	     /* ICMP */
	0x45, 0,    0,	  99,	0, 0,  0,  0, 64, 17,
	0,    0,    10,	  0,	0, 1,  10, 0, 0,  2, /* The original datagram. */
	0x1c, 0xf2, 0x1c, 0xf2, 0, 79, 0,  0,
};

/* The corresponding ICMPv6 error from fd00::2. */
static const uint8_t v6[] = {
	1, 4, 0, 0, 0, 0, 0, 0, 0x60, 0, 0,    0,    0,	   79,	 17, 64, 0xfd, 0, 0,
	0, 0, 0, 0, 0, 0, 0, 0, 0,    0, 0,    0,    1,	   0xfd, 0,  0,	 0,    0, 0,
	0, 0, 0, 0, 0, 0, 0, 0, 0,    2, 0x1c, 0xf2, 0x1c, 0xf2, 0,  79, 0,    0,
};

static union udp_address parse_address(const char *text)
{
	union udp_address a = {0};

	a.any.sa_family = strchr(text, ':') ? AF_INET6 : AF_INET;
	if (a.any.sa_family == AF_INET)
		assert_int_equal(inet_pton(AF_INET, text, &a.v4.sin_addr), 1);
	else
		assert_int_equal(inet_pton(AF_INET6, text, &a.v6.sin6_addr), 1);
	return a;
}

/*
 * Replaces the byte at offset `at`, unless `at` is NO_CHANGE, and parses the packet. Returns 0 for
 * an irrelevant packet, 1 for a closed port, and 2 for a rejection by a firewall.
 */
static int classify_icmp(const uint8_t *data, size_t n, size_t at, uint8_t value)
{
	union udp_address host = parse_address(data == v4 ? "10.0.0.2" : "fd00::2");
	uint8_t *copy = malloc(n + 1); /* On the heap, so that a sanitizer sees an overread. */
	struct udp_port_rejection closed = {0};
	bool is;

	assert_non_null(copy);
	memcpy(copy, data, n);
	if (at < n)
		copy[at] = value;
	is = udp_parse_icmp_rejection(copy, n, &host, &closed);
	free(copy);
	if (is)
		assert_int_equal(closed.port, 7410);
	return is ? 1 + closed.firewall : 0;
}

#define NO_CHANGE SIZE_MAX

TEST(icmpv4_classification)
{
	assert_int_equal(classify_icmp(v4, sizeof v4, NO_CHANGE, 0), 1);
	assert_int_equal(classify_icmp(v4, sizeof v4, V4_AT_TYPE + 1, 13), 2);
	assert_int_equal(classify_icmp(v4, sizeof v4, V4_AT_TYPE + 1, 10), 2);
	/* "Host unreachable" says nothing about the heartbeat port. */
	assert_int_equal(classify_icmp(v4, sizeof v4, V4_AT_TYPE + 1, 1), 0);
	assert_int_equal(classify_icmp(v4, sizeof v4, V4_AT_TYPE, 11), 0);
	/* An error from a router's firewall, not from the peer. */
	assert_int_equal(classify_icmp(v4, sizeof v4, V4_AT_TO + 3, 9), 0);
	/* The original datagram is TCP. */
	assert_int_equal(classify_icmp(v4, sizeof v4, V4_AT_TYPE + 8 + 9, 6), 0);
	for (size_t n = 0; n < V4_AT_PORT + 2; n++)
		assert_int_equal(classify_icmp(v4, n, NO_CHANGE, 0), 0);
	/* The inner header is longer than the packet. */
	assert_int_equal(classify_icmp(v4, sizeof v4, 28, 0x4f), 0);
}

TEST(icmpv6_classification)
{
	assert_int_equal(classify_icmp(v6, sizeof v6, NO_CHANGE, 0), 1);
	assert_int_equal(classify_icmp(v6, sizeof v6, 1, 1), 2);
	assert_int_equal(classify_icmp(v6, sizeof v6, 1, 0), 0);
	assert_int_equal(classify_icmp(v6, sizeof v6, 0, 3), 0);
	assert_int_equal(classify_icmp(v6, sizeof v6, V6_AT_TO + 15, 9), 0);
	for (size_t n = 0; n < V6_AT_PORT + 2; n++)
		assert_int_equal(classify_icmp(v6, n, NO_CHANGE, 0), 0);
}
