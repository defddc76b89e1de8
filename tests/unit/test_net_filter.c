/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the socket filters by sending datagrams through a Unix socket pair in the real kernel. */
#include "lib/net/filter.h"
#include "lib/net/packet.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

static const uint8_t mac[NET_MAC_SIZE] = {0x02, 0x11, 0x22, 0x33, 0x44, 0x55};

struct filtered_pair {
	int in, out;
};

static struct filtered_pair open_filtered_pair(int family, const uint32_t *tails, size_t n)
{
	struct filter filter;
	struct sock_fprog program;
	int pair[2];

	filter_build_arp_nd(&filter, family, tails, n);
	program = (struct sock_fprog){.len = filter.n, .filter = filter.code};
	assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, pair), 0);
	assert_int_equal(
		setsockopt(pair[1], SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)), 0);
	return (struct filtered_pair){pair[0], pair[1]};
}

static void close_filtered_pair(struct filtered_pair sockets)
{
	close(sockets.in);
	close(sockets.out);
}

static bool passes_filter(struct filtered_pair sockets, const void *packet, size_t size)
{
	uint8_t got[256];
	ssize_t n;

	/*
	 * On a Unix socket, send() can fail with EPERM if the receiver's filter drops the packet.
	 */
	if (send(sockets.in, packet, size, 0) < 0)
		assert_int_equal(errno, EPERM);
	n = recv(sockets.out, got, sizeof(got), 0);
	if (n >= 0)
		assert_int_equal(n, size); /* not truncated */
	return n >= 0;
}

static struct net_ip ip4(uint32_t host)
{
	uint8_t bytes[4] = {(uint8_t)(host >> 24), (uint8_t)(host >> 16), (uint8_t)(host >> 8),
			    (uint8_t)host};

	return net_ip_from(AF_INET, bytes);
}

static struct net_ip ip6(uint32_t tail)
{
	struct net_ip ip = {AF_INET6, {0xfd, 0x12}}, end = ip4(tail);

	memcpy(ip.bytes + 12, end.bytes, 4);
	return ip;
}

static bool passes_arp(struct filtered_pair sockets, enum packet_arp_form form, uint32_t host)
{
	uint8_t packet[PACKET_ARP_SIZE];
	struct net_ip ip = ip4(host);

	packet_build_arp(packet, form, &ip, mac);
	return passes_filter(sockets, packet, sizeof(packet));
}

static bool passes_nd(struct filtered_pair sockets, uint32_t tail, bool solicitation)
{
	uint8_t packet[PACKET_ND_SIZE];
	struct net_ip ip = ip6(tail);
	size_t size = sizeof(packet);

	if (solicitation)
		size = packet_build_solicitation(packet, &ip, NULL, mac);
	else
		packet_build_advertisement(packet, &ip, mac, false);
	return passes_filter(sockets, packet, size);
}

/* Address counts around the block size of the filter, and the maximum. */
static const size_t counts[] = {1, 2, 199, 200, 201, 255, 256, 400, 401, NET_FIPS_MAX};

static void fill_address_tails(uint32_t *tails)
{
	for (uint32_t i = 0; i < NET_FIPS_MAX; i++)
		tails[i] = 0xc0a80000 + i * 7 + 1;
}

TEST(arp_for_watched_addresses_passes)
{
	uint32_t tails[NET_FIPS_MAX];

	fill_address_tails(tails);
	for (size_t c = 0; c < sizeof(counts) / sizeof(counts[0]); c++) {
		struct filtered_pair sockets = open_filtered_pair(AF_INET, tails, counts[c]);

		for (size_t i = 0; i < NET_FIPS_MAX; i++) {
			bool expected = i < counts[c];

			assert_int_equal(passes_arp(sockets, PACKET_ARP_PROBE, tails[i]), expected);
			assert_int_equal(passes_arp(sockets, PACKET_ARP_ANNOUNCE_REPLY, tails[i]),
					 expected);
			assert_false(
				passes_arp(sockets, PACKET_ARP_ANNOUNCE_REQUEST, tails[i] + 1));
		}
		close_filtered_pair(sockets);
	}
}

/*
 * An ordinary ARP request for the address is filtered. The kernel answers it, so the daemon need
 * not wake up.
 */
TEST(ordinary_arp_is_filtered)
{
	const uint32_t tail = 0x0a000063;
	struct filtered_pair sockets = open_filtered_pair(AF_INET, &tail, 1);
	struct net_ip client = ip4(0x0a000001);
	uint8_t packet[PACKET_ARP_SIZE];

	packet_build_arp(packet, PACKET_ARP_ANNOUNCE_REQUEST, &client, mac);
	memcpy(packet + 24, ip4(tail).bytes, 4);
	assert_false(passes_filter(sockets, packet, sizeof(packet)));
	assert_false(passes_filter(sockets, packet, 20)); /* too short for the inspected fields */
	close_filtered_pair(sockets);
}

TEST(nd_for_watched_addresses_passes)
{
	uint32_t tails[NET_FIPS_MAX];

	fill_address_tails(tails);
	for (size_t c = 0; c < sizeof(counts) / sizeof(counts[0]); c++) {
		struct filtered_pair sockets = open_filtered_pair(AF_INET6, tails, counts[c]);

		for (size_t i = 0; i < NET_FIPS_MAX; i++) {
			assert_int_equal(passes_nd(sockets, tails[i], false), i < counts[c]);
			assert_int_equal(passes_nd(sockets, tails[i], true), i < counts[c]);
			assert_false(passes_nd(sockets, tails[i] + 1, true));
		}
		close_filtered_pair(sockets);
	}
}

TEST(ordinary_nd_is_filtered)
{
	const uint32_t tail = 0x00000099;
	struct filtered_pair sockets = open_filtered_pair(AF_INET6, &tail, 1);
	struct net_ip ip = ip6(tail);
	uint8_t packet[PACKET_ND_SIZE];

	packet_build_advertisement(packet, &ip, mac, false);
	packet[6] = 6; /* TCP */
	assert_false(passes_filter(sockets, packet, sizeof(packet)));
	packet[6] = 58;
	packet[40] = 128; /* echo request */
	assert_false(passes_filter(sockets, packet, sizeof(packet)));
	packet[40] = 136;
	assert_true(passes_filter(sockets, packet, sizeof(packet)));
	/*
	 * A client's neighbour solicitation is filtered, whichever byte of its source address is
	 * nonzero.
	 */
	for (size_t i = 0; i < 16; i++) {
		struct net_ip client = {.family = AF_INET6};

		client.bytes[i] = 1;
		packet_build_solicitation(packet, &ip, &client, mac);
		assert_false(passes_filter(sockets, packet, sizeof(packet)));
	}
	close_filtered_pair(sockets);
}

TEST(empty_filter_passes_nothing)
{
	struct filtered_pair sockets = open_filtered_pair(AF_INET, NULL, 0);

	assert_false(passes_arp(sockets, PACKET_ARP_PROBE, 0));
	assert_false(passes_arp(sockets, PACKET_ARP_ANNOUNCE_REPLY, 1));
	close_filtered_pair(sockets);
}
