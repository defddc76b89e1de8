/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* The lease filter of the BPF programs, run by the kernel on frames (BPF_PROG_TEST_RUN). */
#include "tests/unit/kernel_rig.h"

static const uint8_t fip_v4[16] = {[10] = 0xff, [11] = 0xff, [12] = 10, [13] = 1, [15] = 200};
static const uint8_t fip_v6[16] = {0xfd, [15] = 200};

enum kind {
	TCP, /* these with IPv4 and with IPv6 */
	FRAGMENT,
	EMPTY,	 /* nothing behind the base header */
	PASSING, /* to another's hardware address */
	ARP_REQUEST,
	ARP_REPLY,
	ARP_ODD, /* link addresses of another kind: the others are elsewhere in the packet */
	SOLICIT, /* neighbour discovery of IPv6 */
	SOLICIT_CUT,
	ADVERTISE,
};

/* NEAR, of IPv6, is in the class of FIP: no hint tells them apart, and the map decides. */
enum who { NOBODY, FIP, PEER, OTHER, NEAR };

static const struct packet {
	const char *name;
	enum rig_program program;
	enum kind kind;
	enum who sender, target;
	bool dropped; /* without a lease */
} packets[] = {
	{"to it", RIG_INGRESS, TCP, PEER, FIP, true},
	{"a fragment to it", RIG_INGRESS, FRAGMENT, PEER, FIP, true},
	{"to it by way of another host", RIG_INGRESS, PASSING, PEER, FIP, false},
	{"from it", RIG_EGRESS, TCP, FIP, PEER, true},
	{"an empty one from it", RIG_EGRESS, EMPTY, FIP, PEER, true},
	{"to it, out", RIG_EGRESS, TCP, PEER, FIP, false},
	{"from it, in", RIG_INGRESS, TCP, FIP, PEER, false},
	{"from another", RIG_EGRESS, TCP, OTHER, PEER, false},
	{"to another", RIG_INGRESS, TCP, PEER, NEAR, false},
	{"ARP request for it", RIG_INGRESS, ARP_REQUEST, PEER, FIP, true},
	{"ARP reply of it", RIG_EGRESS, ARP_REPLY, FIP, PEER, true},
	{"ARP reply of it, in", RIG_INGRESS, ARP_REPLY, FIP, PEER, false},
	{"ARP request for it, out", RIG_EGRESS, ARP_REQUEST, PEER, FIP, false},
	{"ARP announcement", RIG_EGRESS, ARP_REQUEST, FIP, FIP, true},
	{"ARP announcement, in", RIG_INGRESS, ARP_REQUEST, FIP, FIP, false},
	{"ARP probe of ours", RIG_EGRESS, ARP_REQUEST, NOBODY, FIP, false},
	{"ARP probe of another", RIG_INGRESS, ARP_REQUEST, NOBODY, FIP, true},
	{"ARP of another link layer", RIG_INGRESS, ARP_ODD, PEER, FIP, false},
	{"solicitation", RIG_INGRESS, SOLICIT, PEER, FIP, true},
	{"solicitation for another", RIG_INGRESS, SOLICIT, PEER, PEER, false},
	{"solicitation cut off", RIG_INGRESS, SOLICIT_CUT, PEER, FIP, false},
	{"solicitation of ours", RIG_EGRESS, SOLICIT, PEER, FIP, false},
	{"probe of ours", RIG_EGRESS, SOLICIT, NOBODY, FIP, false},
	{"probe of another", RIG_INGRESS, SOLICIT, NOBODY, FIP, true},
	{"advertisement from another of our addresses", RIG_EGRESS, ADVERTISE, PEER, FIP, true},
	{"advertisement, in", RIG_INGRESS, ADVERTISE, PEER, FIP, false},
};

static void address_of(enum who who, bool v6, uint8_t ret[16])
{
	memcpy(ret, v6 ? fip_v6 : fip_v4, 16);
	if (who == NOBODY)
		memset(ret, 0, 16);
	if (who == PEER)
		frame_address(ret, 1, v6);
	if (who == OTHER || who == NEAR)
		ret[who == NEAR && v6 ? 3 : 14] ^= 0x10;
}

static struct frame make(const struct packet *p, bool v6, unsigned int tags)
{
	static const uint8_t group[16] = {0xff, 2, [11] = 1, 0xff, [15] = 200};
	uint8_t sender[16], target[16];
	struct frame f;

	address_of(p->sender, v6, sender);
	address_of(p->target, v6, target);
	frame_ethernet(&f, v6 ? 0x86dd : p->kind >= ARP_REQUEST ? 0x0806 : 0x0800, tags);
	if (p->kind >= SOLICIT) {
		frame_ip(&f, sender, group, IPPROTO_ICMPV6, 24);
		f.bytes[f.transport] = p->kind == ADVERTISE ? 136 : 135;
		memcpy(f.bytes + f.transport + 8, target, 16);
		f.n -= p->kind == SOLICIT_CUT;
	} else if (p->kind >= ARP_REQUEST) {
		put64(f.bytes + f.network,
		      p->kind == ARP_REPLY ? 0x0001080006040002 : 0x0001080006040001);
		f.bytes[f.network + 4] = p->kind == ARP_ODD ? 8 : 6;
		memcpy(f.bytes + f.network + 8, f.bytes + 6, 6);
		memcpy(f.bytes + f.network + 14, sender + 12, 4);
		memcpy(f.bytes + f.network + 24, target + 12, 4);
		f.n = f.network + 28;
	} else if (p->kind == FRAGMENT) {
		frame_ip(&f, sender, target, v6 ? IPPROTO_FRAGMENT : IPPROTO_UDP, 8);
		if (!v6)
			put16(f.bytes + f.network + 6, 100);
	} else {
		frame_ip(&f, sender, target, p->kind == EMPTY ? IPPROTO_NONE : IPPROTO_TCP,
			 p->kind == EMPTY ? 0 : 40);
		f.bytes[0] = p->kind == PASSING ? 2 : 0;
	}
	return f;
}

/* Rule K17: only what neighbours tell and ask each other is concerned. */
static bool only_neighbours;

/* With each number of tags; the last time without a link-layer header, if it can do without. */
static void check_packet(const struct packet *p, bool v6, bool leased, const char *when)
{
	bool dropped = p->dropped && !leased && (p->kind >= ARP_REQUEST || !only_neighbours);
	bool l3 = p->kind < PASSING || p->kind >= SOLICIT;
	unsigned int count =
		p->program == RIG_INGRESS ? KERNEL_COUNT_DROPPED_IN : KERNEL_COUNT_DROPPED_OUT;

	for (unsigned int way = 0; way < 3U + l3; way++) {
		enum rig_program program = p->program + (way == 3 ? RIG_INGRESS_L3 : 0);
		const char *name = text_of("%s, %s, IPv%d, %u tags, %s", when, p->name, v6 ? 6 : 4,
					   way % 3, rig_names[program]);
		struct kernel_state was = *rig.state;
		struct frame f = make(p, v6, way % 3);
		int r = rig_run(program, &f);

		if (r != (dropped ? DROP : PASS))
			fail_msg("%s: verdict %d", name, r);
		check_state(name, &was, dropped ? count : NONE);
	}
}

static void check_packets(bool leased, const char *when)
{
	EACH (p, packets) {
		if (p->kind < SOLICIT)
			check_packet(p, false, leased, when);
		if (p->kind < ARP_REQUEST || p->kind >= SOLICIT)
			check_packet(p, true, leased, when);
	}
}

static void grant(uint8_t node, uint64_t generation, uint64_t until)
{
	rig.state->peer[node].grant = generation << KERNEL_TIME_BITS | until;
}

TEST(filter, begin)
{
	uint64_t now = clock_boot().us, later = now + 600 * SECOND;

	check_packets(true, "nothing protected");
	rig_protect(fip_v4, 1);
	rig_protect(fip_v6, 1);
	check_packets(false, "no lease");
	lease_set_word(rig.state, 1, later, 3, 3);
	check_packets(true, "by the agent's word");
	rig.state->refused = 1ULL << KERNEL_TIME_BITS | 1;
	check_packets(false, "refused");
	lease_set_word(rig.state, 2, later, 4, 4);
	check_packets(true, "another lease");
	lease_set_word(rig.state, 2, now - 1, 4, 4);
	check_packets(false, "lapsed");
	grant(1, 2, later);
	check_packets(false, "two votes of four");
	grant(2, 2, later);
	check_packets(true, "by grants");
	grant(2, 2, now - 1);
	check_packets(false, "a grant is over");
	grant(2, 1, later);
	check_packets(false, "a grant of another lease");
	grant(2, 2, later);
	lease_set_word(rig.state, 2, 0, 4, 4);
	check_packets(false, "the agent says no");
	lease_set_word(rig.state, 3, later, 4, 4);
	rig.state->votes_total = 1; /* alone */
	check_packets(true, "single node");
	lease_set_word(rig.state, 4, now - 1, 4, 4);
	check_packets(true, "single node, by its own vote");
	rig.state->votes_total = 4;
	check_packets(false, "its own vote alone");
	lease_hint_only(rig.state, NULL, 0);
	check_packets(true, "no hint");
	assert_int_equal(bpf_map_delete_elem(rig.addresses, fip_v4), 0);
	assert_int_equal(bpf_map_delete_elem(rig.addresses, fip_v6), 0);
	lease_hint_set(rig.state, fip_v4);
	lease_hint_set(rig.state, fip_v6);
	check_packets(true, "a hint, but no address");
}

/* Rule K17: whatever the lease, neighbours learn nothing of it. */
TEST(muted, begin)
{
	rig_protect(fip_v4, 1);
	rig_protect(fip_v6, 1);
	lease_set_word(rig.state, 1, clock_boot().us + 600 * SECOND, 3, 3);
	rig.state->muted = 1;
	check_packets(true, "others are muted");
	rig_protect(fip_v4, KERNEL_ADDRESS_MUTED);
	rig_protect(fip_v6, KERNEL_ADDRESS_MUTED);
	only_neighbours = true;
	check_packets(false, "muted");
	only_neighbours = false;
	rig.state->muted = 0;
	assert_int_equal(bpf_map_delete_elem(rig.addresses, fip_v4), 0);
	assert_int_equal(bpf_map_delete_elem(rig.addresses, fip_v6), 0);
}

/* A full map: each address is found, each of its neighbours is not. */
TEST(filter_many, begin)
{
	uint8_t peer[16], fip[16] = {[10] = 0xff, [11] = 0xff, [12] = 10, [13] = 9};
	struct frame f;
	const __u32 one = 1;

	frame_address(peer, 1, 0);
	for (unsigned int i = 0; i < 512; i++) {
		put16(fip + 14, 2 * i);
		rig_protect(fip, 1);
	}
	put16(fip + 14, 1);
	assert_int_equal(bpf_map_update_elem(rig.addresses, fip, &one, BPF_ANY), -E2BIG);
	for (unsigned int i = 0; i < 1024; i++) {
		put16(fip + 14, i);
		frame_ethernet(&f, 0x0800, 0);
		frame_ip(&f, peer, fip, IPPROTO_TCP, 40);
		assert_int_equal(rig_run(RIG_INGRESS, &f), i & 1 ? PASS : DROP);
	}
	for (unsigned int i = 0; i < 512; i++) {
		put16(fip + 14, 2 * i);
		assert_int_equal(bpf_map_delete_elem(rig.addresses, fip), 0);
	}
}

/* Probes and answers are not what the filter is about. */
TEST(probe_without_lease, begin)
{
	rig_protect(fip_v4, 1);
	check_answer("protected addresses, no lease", frame_probe(1, 0, 0, 1));
	assert_int_equal(bpf_map_delete_elem(rig.addresses, fip_v4), 0);
}
