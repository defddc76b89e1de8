/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs the BPF programs in user space on arbitrary packets in arbitrary lease states. The first
 * four bytes select the program and the state (see the enums below); the rest is the frame. With
 * SIGN, the datagram's MAC is recomputed so that the code after authentication is reached.
 *
 * A packet that is not answered may change nothing but a counter. A packet that is answered must be
 * authentic, and the reply must go to the configured address of that peer. With a virtual MAC
 * address and a lease, a packet may also be accepted for that address or be sent from it.
 */
#include <stdbool.h>

#include "tests/fuzz/bpf_shim.h"

#include "hb/bpf/holdfast.bpf.c"

#include "hb/bpf/writer.h"
#include "tests/unit/bpf_frame.h"

#define NOW_US 0x100000000ULL

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { FLAGS, STATE, LINEAR, NETWORK, FRAME }; /* offsets in the input */

enum {		   /* bits of the FLAGS byte */
       SIGN = 1,   /* recompute the MAC */
       SOCKET = 2, /* the daemon's socket exists */
       PARTIAL = 4,
       OTHERHOST = 8,
       PROGRAM = 48, /* mask: index of the program */
};

enum { /* bits of the STATE byte */
       PROTECTED = 1,
       DAEMON_LEASE = 2,  /* the daemon has set a lease */
       LEASE_EXPIRED = 4, /* that lease has expired */
       GRANTS = 8,
       DELEGATED = 16,
       NO_DAEMON = 32, /* no daemon has started yet */
       SINGLE_VOTE = 64,
       VIRTUAL_MAC = 128, /* with PROTECTED: the floating IPs have a virtual MAC address */
};

static const uint8_t fips[2][16] = {
	{[10] = 0xff, [11] = 0xff, [12] = 10, [13] = 1, [15] = 200},
	{0xfd, [15] = 200},
};

static void init_bpf_state(uint8_t flags)
{
	struct kernel_state *s = &shim.state;

	init_test_state_map(s);
	if (flags & (DAEMON_LEASE | LEASE_EXPIRED))
		lease_publish(s, 5, flags & LEASE_EXPIRED ? NOW_US - 1 : NOW_US + 1000, 7, 7);
	for (uint8_t n = 1; n < 3; n++) {
		if (flags & GRANTS)
			s->peer[n].grant = 5ULL << KERNEL_TIME_BITS | (NOW_US + 1);
		if (flags & DELEGATED)
			s->peer[n].grant_incarnation = FRAME_PEER;
	}
	s->grant_lease_us = 1234;
	s->progress_at = NOW_US - 500;
	if (flags & NO_DAEMON)
		s->incarnation = 0;
	if (flags & SINGLE_VOTE)
		s->votes_total = 1;
	shim.n_addresses = 0;
	shim.virtual_mac = (struct kernel_virtual_mac){};
	if (!(flags & PROTECTED))
		return;
	memcpy(shim.address, fips, sizeof(fips));
	shim.n_addresses = 2;
	lease_set_hint_bit(s, fips[0]);
	lease_set_hint_bit(s, fips[1]);
	if (!(flags & VIRTUAL_MAC))
		return;
	s->features = KERNEL_FEATURE_VIRTUAL_MAC;
	shim.virtual_mac = (struct kernel_virtual_mac){.link = 3, .mac = {0, 0, 0x5e, 0, 1, 51}};
}

/* Locates a complete datagram in the frame, without using the code under test. */
static bool find_datagram(struct frame *f, size_t network, bool ethernet)
{
	uint64_t type = 0;

	if (ethernet) {
		network = 14;
		if (f->n < 14)
			return false;
		type = get_be(f->bytes + 12, 2);
		for (int i = 0; i < 2 && (type == 0x8100 || type == 0x88a8); i++, network += 4) {
			if (f->n < network + 4)
				return false;
			type = get_be(f->bytes + network + 2, 2);
		}
	}
	if (f->n < network + 20)
		return false;
	f->network = network;
	f->v6 = ethernet ? type == 0x86dd : f->bytes[network] >> 4 == 6;
	f->transport = network + (f->v6 ? 40 : (f->bytes[network] & 15) * 4U);
	return f->n >= f->transport + 8 + KERNEL_PROBE_BYTES;
}

static bool is_ip_checksum_valid(const struct frame *f)
{
	const uint8_t *ip = f->bytes + f->network;

	return f->v6 || sum_fold(sum_add(0, ip, 20)) == 0;
}

static bool is_udp_checksum_valid(const struct frame *f)
{
	struct frame copy = *f;

	frame_update_checksums(&copy, true);
	return get_be(f->bytes + f->transport + 6, 2) != 0 &&
	       !memcmp(f->bytes + f->transport, copy.bytes + f->transport, 8);
}

static bool is_authentic(const struct frame *f)
{
	struct frame copy = *f;

	frame_sign(&copy);
	return !memcmp(copy.bytes, f->bytes, f->n) && get_be(frame_payload(&copy) + AT_MAC, 8) != 0;
}

static void check_address(const uint8_t *at, const struct frame *f, uint8_t node, uint8_t link)
{
	uint8_t expected[16];

	frame_address(expected, node, link);
	assert(!memcmp(at, expected + (f->v6 ? 0 : 12), f->v6 ? 16 : 4));
}

/*
 * Checks the headers of an answered probe and of its reply. The probe must have the exact size, no
 * IP options and no fragmentation. The reply must go back to the probe's source MAC address.
 */
static void check_headers(const struct frame *f, const struct frame *out)
{
	const uint8_t *ip = f->bytes + f->network, *back = out->bytes + f->network;

	if (f->v6) {
		assert(get_be(ip + 4, 2) == 128 && ip[6] == 17 && back[7] == 64);
	} else {
		assert(ip[0] == 0x45 && get_be(ip + 2, 2) == 148 && ip[9] == 17 && back[8] == 64);
		assert((get_be(ip + 6, 2) & 0x3fff) == 0);
	}
	assert(get_be(f->bytes + f->transport + 4, 2) == 128);
	if (f->network)
		assert(!(f->bytes[6] & 1) && !memcmp(f->bytes, out->bytes + 6, 6) &&
		       !memcmp(f->bytes + 6, out->bytes, 6));
}

static void check_probe_reply(struct frame *f, const struct kernel_state *before)
{
	struct frame out = *f;
	uint8_t *p = frame_payload(f), *q, *ip;

	assert(f->n == shim.skb.len && f->n == f->transport + 8 + KERNEL_PROBE_BYTES);
	memcpy(out.bytes, shim.bytes, f->n);
	q = frame_payload(&out);
	ip = out.bytes + out.network;
	assert(is_authentic(f) && is_authentic(&out));
	check_headers(f, &out);
	assert(p[AT_TYPE] == KERNEL_PROBE && q[AT_TYPE] == KERNEL_REPLY);
	assert(q[AT_FROM] == 0 && q[AT_TO] == p[AT_FROM] && (q[AT_TO] == 1 || q[AT_TO] == 2));
	check_address(ip + (f->v6 ? 8 : 12), f, 0, f->v6); /* Link 1 uses IPv6. */
	check_address(ip + (f->v6 ? 24 : 16), f, q[AT_TO], f->v6);
	assert(get_be(out.bytes + out.transport, 4) == (FRAME_PORT << 16 | FRAME_PORT));
	/*
	 * The reply must echo the probe's fields from the incarnation up to and including the
	 * installed epoch.
	 */
	assert(!memcmp(p + AT_INCARNATION, q + AT_INCARNATION, 32));
	assert(!(q[AT_FLAGS] & KERNEL_FLAG_GONE) == shim.has_socket);
	if (is_ip_checksum_valid(f))
		assert(is_ip_checksum_valid(&out));
	if (!shim.csum_partial && is_udp_checksum_valid(f))
		assert(is_udp_checksum_valid(&out));
	if (!shim.csum_partial)
		assert(shim.csum == shim_packet_checksum());
	if (shim.csum_partial)
		assert(!memcmp(f->bytes + f->transport, out.bytes + out.transport, 8));
	assert(shim.state.count[KERNEL_COUNT_ANSWERED] == before->count[KERNEL_COUNT_ANSWERED] + 1);
	if (get_be(p + AT_TO_INCARNATION, 8) == before->incarnation)
		return;
	for (unsigned int n = 0; n < KERNEL_NODES_MAX; n++)
		assert(shim.state.peer[n].grant == before->peer[n].grant &&
		       shim.state.peer[n].granted_at == before->peer[n].granted_at);
	assert(shim.state.refused == before->refused && !(q[AT_FLAGS] & KERNEL_FLAG_GRANT));
}

static void check_not_answered(const struct frame *f, const struct kernel_state *before,
			       int verdict)
{
	struct kernel_state after = shim.state;
	uint64_t counted = 0;

	assert(shim.skb.len == f->n && !memcmp(shim.bytes, f->bytes, f->n));
	for (unsigned int i = 0; i < KERNEL_COUNT_COUNT_; i++)
		counted += after.count[i] - before->count[i];
	assert(counted == (verdict == TC_ACT_SHOT));
	if (lease_is_valid_at(before, NOW_US))
		assert(after.count[KERNEL_COUNT_DROPPED_IN] == 0 &&
		       after.count[KERNEL_COUNT_DROPPED_OUT] == 0);
	memcpy(after.count, before->count, sizeof(after.count));
	assert(!memcmp(&after, before, sizeof(after)));
}

/* Checks the effects of a virtual MAC address, and applies the permitted ones to `f`. */
static void check_virtual_mac(struct frame *f, bool sent, bool accepted)
{
	const bool active = shim.virtual_mac.link && lease_is_valid_at(&shim.state, NOW_US);
	/* the source address, the sender in ARP, and the link-layer address option in ND */
	static const size_t fields[] = {6, 22, 80};
	uint32_t sum = sum_fold(sum_add(0, f->bytes, f->n));

	assert(!accepted || (active && !memcmp(f->bytes, shim.virtual_mac.mac, 6)));
	for (size_t i = 0; active && sent && i < sizeof fields / sizeof *fields; i++) {
		size_t at = fields[i];

		if (at + 6 > f->n || memcmp(shim.bytes + at, shim.virtual_mac.mac, 6) != 0 ||
		    !memcmp(f->bytes + at, shim.virtual_mac.mac, 6))
			continue;
		memcpy(f->bytes + at, shim.virtual_mac.mac, 6);
		if (at != 80)
			continue;
		memcpy(f->bytes + 56, shim.bytes + 56, 2); /* the ICMPv6 checksum */
		assert(sum_fold(sum_add(0, f->bytes, f->n)) % 65535 == sum % 65535);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static int (*const programs[])(struct __sk_buff *) = {hf_ingress, hf_egress, hf_ingress_l3,
							      hf_egress_l3};
	struct frame f = {};
	struct kernel_state before;
	unsigned int program;
	bool ethernet, has_datagram;
	int r;

	if (size < FRAME + 14 || size - FRAME > FRAME_BYTES)
		return 0;
	program = (data[FLAGS] & PROGRAM) / 16;
	ethernet = program < 2;
	f.n = size - FRAME;
	memcpy(f.bytes, data + FRAME, f.n);
	shim.network = ethernet ? 14 : data[NETWORK] & 1 ? 14 : 0;
	has_datagram = find_datagram(&f, shim.network, ethernet);
	if (has_datagram && data[FLAGS] & SIGN)
		frame_sign(&f);
	init_bpf_state(data[STATE]);
	shim.now_us = NOW_US;
	shim.has_socket = data[FLAGS] & SOCKET;
	shim.csum_partial = data[FLAGS] & PARTIAL;
	shim.skb.pkt_type = data[FLAGS] & OTHERHOST	 ? PACKET_OTHERHOST
			    : ethernet && f.bytes[0] & 1 ? PACKET_MULTICAST
							 : PACKET_HOST;
	shim.skb.ifindex = 3;
	shim.skb.protocol = __builtin_bswap16(f.bytes[shim.network] >> 4 == 6 ? 0x86dd : 0x0800);
	shim_set_packet(f.bytes, f.n, 14 + data[LINEAR]);
	before = shim.state;
	r = programs[program](&shim.skb);
	assert(shim.socket_refs == 0);
	assert(r == TC_ACT_UNSPEC || r == TC_ACT_SHOT || r == TC_ACT_REDIRECT);
	if (r != TC_ACT_REDIRECT) {
		check_virtual_mac(&f, program == 1,
				  data[FLAGS] & OTHERHOST && shim.skb.pkt_type == PACKET_HOST);
		check_not_answered(&f, &before, r);
		return 0;
	}
	assert(has_datagram && program % 2 == 0 && before.incarnation &&
	       shim.skb.pkt_type != PACKET_OTHERHOST);
	check_probe_reply(&f, &before);
	return 0;
}
