/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* Tests the eBPF lease filter. The kernel runs it on crafted frames (BPF_PROG_TEST_RUN). */
#include "tests/unit/bpf_prog_fixture.h"

static const uint8_t fip_v4[16] = {[10] = 0xff, [11] = 0xff, [12] = 10, [13] = 1, [15] = 200};
static const uint8_t fip_v6[16] = {0xfd, [15] = 200};

enum packet_kind {
	TCP, /* the kinds from TCP to TRANSIT are tested with IPv4 and IPv6 */
	FRAGMENT,
	EMPTY,	 /* no payload after the base header */
	TRANSIT, /* addressed to the MAC of another host */
	ARP_REQUEST,
	ARP_REPLY,
	ARP_NON_ETHERNET, /* another hardware address length, which shifts the IP addresses */
	SOLICIT,	  /* IPv6 neighbour discovery */
	SOLICIT_TRUNCATED,
	ADVERTISE,
};

/*
 * The addresses in a test packet. With IPv6, the addresses SAME_HINT and FIP share a bit in the
 * filter's hint bitmap. The filter needs a map lookup to tell them apart.
 */
enum address_role { UNSPECIFIED, FIP, PEER, OTHER, SAME_HINT };

static const struct packet {
	const char *name;
	enum test_program program;
	enum packet_kind kind;
	enum address_role sender, target;
	bool dropped; /* whether the packet must be dropped while there is no lease */
} packets[] = {
	{"to it", PROG_INGRESS, TCP, PEER, FIP, true},
	{"a fragment to it", PROG_INGRESS, FRAGMENT, PEER, FIP, true},
	{"to it by way of another host", PROG_INGRESS, TRANSIT, PEER, FIP, false},
	{"from it", PROG_EGRESS, TCP, FIP, PEER, true},
	{"an empty one from it", PROG_EGRESS, EMPTY, FIP, PEER, true},
	{"to it, out", PROG_EGRESS, TCP, PEER, FIP, false},
	{"from it, in", PROG_INGRESS, TCP, FIP, PEER, false},
	{"from another", PROG_EGRESS, TCP, OTHER, PEER, false},
	{"to another", PROG_INGRESS, TCP, PEER, SAME_HINT, false},
	{"ARP request for it", PROG_INGRESS, ARP_REQUEST, PEER, FIP, true},
	{"ARP reply of it", PROG_EGRESS, ARP_REPLY, FIP, PEER, true},
	{"ARP reply of it, in", PROG_INGRESS, ARP_REPLY, FIP, PEER, false},
	{"ARP request for it, out", PROG_EGRESS, ARP_REQUEST, PEER, FIP, false},
	{"ARP announcement", PROG_EGRESS, ARP_REQUEST, FIP, FIP, true},
	{"ARP announcement, in", PROG_INGRESS, ARP_REQUEST, FIP, FIP, false},
	{"ARP probe of ours", PROG_EGRESS, ARP_REQUEST, UNSPECIFIED, FIP, false},
	{"ARP probe of another", PROG_INGRESS, ARP_REQUEST, UNSPECIFIED, FIP, true},
	{"ARP of another link layer", PROG_INGRESS, ARP_NON_ETHERNET, PEER, FIP, false},
	{"solicitation", PROG_INGRESS, SOLICIT, PEER, FIP, true},
	{"solicitation for another", PROG_INGRESS, SOLICIT, PEER, PEER, false},
	{"solicitation cut off", PROG_INGRESS, SOLICIT_TRUNCATED, PEER, FIP, false},
	{"solicitation of ours", PROG_EGRESS, SOLICIT, PEER, FIP, false},
	{"probe of ours", PROG_EGRESS, SOLICIT, UNSPECIFIED, FIP, false},
	{"probe of another", PROG_INGRESS, SOLICIT, UNSPECIFIED, FIP, true},
	{"advertisement from another of our addresses", PROG_EGRESS, ADVERTISE, PEER, FIP, true},
	{"advertisement, in", PROG_INGRESS, ADVERTISE, PEER, FIP, false},
};

static void make_address(enum address_role role, bool v6, uint8_t ret[16])
{
	memcpy(ret, v6 ? fip_v6 : fip_v4, 16);
	if (role == UNSPECIFIED)
		memset(ret, 0, 16);
	if (role == PEER)
		frame_address(ret, 1, v6);
	if (role == OTHER || role == SAME_HINT)
		ret[role == SAME_HINT && v6 ? 3 : 14] ^= 0x10;
}

static struct frame build_frame(const struct packet *p, bool v6, unsigned int tags)
{
	static const uint8_t group[16] = {0xff, 2, [11] = 1, 0xff, [15] = 200};
	uint8_t sender[16], target[16];
	struct frame f;

	make_address(p->sender, v6, sender);
	make_address(p->target, v6, target);
	frame_ethernet(&f, v6 ? 0x86dd : p->kind >= ARP_REQUEST ? 0x0806 : 0x0800, tags);
	if (p->kind >= SOLICIT) {
		frame_ip(&f, sender, group, IPPROTO_ICMPV6, 24);
		f.bytes[f.transport] = p->kind == ADVERTISE ? 136 : 135;
		memcpy(f.bytes + f.transport + 8, target, 16);
		f.n -= p->kind == SOLICIT_TRUNCATED;
	} else if (p->kind >= ARP_REQUEST) {
		put64(f.bytes + f.network,
		      p->kind == ARP_REPLY ? 0x0001080006040002 : 0x0001080006040001);
		f.bytes[f.network + 4] = p->kind == ARP_NON_ETHERNET ? 8 : 6;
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
		f.bytes[0] = p->kind == TRANSIT ? 2 : 0;
	}
	return f;
}

/* Set while only ARP and neighbour discovery are expected to be dropped (K17). */
static bool neighbour_discovery_only;

/*
 * Tests the packet with 0, 1 and 2 VLAN tags, and then without a link-layer header if the packet
 * type allows that.
 */
static void check_packet(const struct packet *p, bool v6, bool leased, const char *when)
{
	bool dropped =
		p->dropped && !leased && (p->kind >= ARP_REQUEST || !neighbour_discovery_only);
	bool l3 = p->kind < TRANSIT || p->kind >= SOLICIT;
	unsigned int count =
		p->program == PROG_INGRESS ? KERNEL_COUNT_DROPPED_IN : KERNEL_COUNT_DROPPED_OUT;

	for (unsigned int variant = 0; variant < 3U + l3; variant++) {
		enum test_program program = p->program + (variant == 3 ? PROG_INGRESS_L3 : 0);
		const char *name = format_text("%s, %s, IPv%d, %u tags, %s", when, p->name,
					       v6 ? 6 : 4, variant % 3, program_names[program]);
		struct kernel_state before = *bpf_fixture.state;
		struct frame f = build_frame(p, v6, variant % 3);
		int r = run_bpf_program(program, &f);

		if (r != (dropped ? DROP : PASS))
			fail_msg("%s: verdict %d", name, r);
		check_state_unchanged(name, &before, dropped ? count : NONE);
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

static void set_grant(uint8_t node, uint64_t generation, uint64_t until)
{
	bpf_fixture.state->peer[node].grant = generation << KERNEL_TIME_BITS | until;
}

TEST(fips_are_blocked_without_lease, reset_state_map)
{
	uint64_t now = clock_boottime().us, later = now + 600 * SECOND;

	check_packets(true, "nothing protected");
	protect_address(fip_v4, 1);
	protect_address(fip_v6, 1);
	check_packets(false, "no lease");
	lease_publish(bpf_fixture.state, 1, later, 3, 3);
	check_packets(true, "by the agent's word");
	bpf_fixture.state->refused = 1ULL << KERNEL_TIME_BITS | 1;
	check_packets(false, "refused");
	lease_publish(bpf_fixture.state, 2, later, 4, 4);
	check_packets(true, "another lease");
	lease_publish(bpf_fixture.state, 2, now - 1, 4, 4);
	check_packets(false, "lapsed");
	set_grant(1, 2, later);
	check_packets(false, "two votes of four");
	set_grant(2, 2, later);
	check_packets(true, "by grants");
	set_grant(2, 2, now - 1);
	check_packets(false, "a grant is over");
	set_grant(2, 1, later);
	check_packets(false, "a grant of another lease");
	set_grant(2, 2, later);
	lease_publish(bpf_fixture.state, 2, 0, 4, 4);
	check_packets(false, "the agent says no");
	lease_publish(bpf_fixture.state, 3, later, 4, 4);
	bpf_fixture.state->votes_total = 1; /* a single-node cluster */
	check_packets(true, "single node");
	lease_publish(bpf_fixture.state, 4, now - 1, 4, 4);
	check_packets(true, "single node, by its own vote");
	bpf_fixture.state->votes_total = 4;
	check_packets(false, "its own vote alone");
	lease_rebuild_hints(bpf_fixture.state, NULL, 0);
	check_packets(true, "no hint");
	assert_int_equal(bpf_map_delete_elem(bpf_fixture.addresses, fip_v4), 0);
	assert_int_equal(bpf_map_delete_elem(bpf_fixture.addresses, fip_v6), 0);
	lease_set_hint_bit(bpf_fixture.state, fip_v4);
	lease_set_hint_bit(bpf_fixture.state, fip_v6);
	check_packets(true, "a hint, but no address");
}

/* A muted address is hidden from ARP and neighbour discovery even with a valid lease (K17). */
TEST(muted_fips_block_neighbour_discovery, reset_state_map)
{
	protect_address(fip_v4, 1);
	protect_address(fip_v6, 1);
	lease_publish(bpf_fixture.state, 1, clock_boottime().us + 600 * SECOND, 3, 3);
	bpf_fixture.state->features = KERNEL_FEATURE_MUTED;
	check_packets(true, "others are muted");
	protect_address(fip_v4, KERNEL_ADDRESS_MUTED);
	protect_address(fip_v6, KERNEL_ADDRESS_MUTED);
	neighbour_discovery_only = true;
	check_packets(false, "muted");
	neighbour_discovery_only = false;
	bpf_fixture.state->features = 0;
	assert_int_equal(bpf_map_delete_elem(bpf_fixture.addresses, fip_v4), 0);
	assert_int_equal(bpf_map_delete_elem(bpf_fixture.addresses, fip_v6), 0);
}

/*
 * When the address map is full, the filter still matches every protected address and none of the
 * adjacent addresses.
 */
TEST(lookup_in_full_address_map, reset_state_map)
{
	uint8_t peer[16], fip[16] = {[10] = 0xff, [11] = 0xff, [12] = 10, [13] = 9};
	struct frame f;
	const __u32 one = 1;

	frame_address(peer, 1, 0);
	for (unsigned int i = 0; i < 512; i++) {
		put16(fip + 14, 2 * i);
		protect_address(fip, 1);
	}
	put16(fip + 14, 1);
	assert_int_equal(bpf_map_update_elem(bpf_fixture.addresses, fip, &one, BPF_ANY), -E2BIG);
	for (unsigned int i = 0; i < 1024; i++) {
		put16(fip + 14, i);
		frame_ethernet(&f, 0x0800, 0);
		frame_ip(&f, peer, fip, IPPROTO_TCP, 40);
		assert_int_equal(run_bpf_program(PROG_INGRESS, &f), i & 1 ? PASS : DROP);
	}
	for (unsigned int i = 0; i < 512; i++) {
		put16(fip + 14, 2 * i);
		assert_int_equal(bpf_map_delete_elem(bpf_fixture.addresses, fip), 0);
	}
}

/* The lease filter does not apply to heartbeat probes and their replies. */
TEST(probe_is_answered_without_lease, reset_state_map)
{
	protect_address(fip_v4, 1);
	check_probe_answered("protected addresses, no lease", frame_probe(1, 0, 0, 1));
	assert_int_equal(bpf_map_delete_elem(bpf_fixture.addresses, fip_v4), 0);
}
