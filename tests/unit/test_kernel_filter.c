/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The lease filter of the BPF programs, run by the kernel on frames (BPF_PROG_TEST_RUN). */
#include "tests/unit/kernel_check.h"

static const uint8_t fip_v4[16] = {[10] = 0xff, [11] = 0xff, [12] = 10, [13] = 1, [15] = 200};
static const uint8_t fip_v6[16] = {0xfd, [15] = 200};

struct packet {
	const char *name;
	enum rig_program program;
	bool l3; /* also without a link-layer header */
	void (*make)(struct frame *f, const uint8_t fip[16], const uint8_t peer[16]);
	bool v6;
	bool dropped; /* without a lease */
};

static void make_to(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	frame_ip(f, peer, fip, 6, 40);
}

static void make_from(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	frame_ip(f, fip, peer, 6, 40);
}

static void make_to_fragment(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	frame_ip(f, peer, fip, 17, 8);
	if (!f->v6)
		put16(f->bytes + f->network + 6, 100);
	else
		f->bytes[f->network + 6] = 44;
}

static void make_from_bare(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	frame_ip(f, fip, peer, 59, 0); /* nothing behind the base header */
}

static void make_other(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	uint8_t other[16];

	memcpy(other, fip, 16);
	other[14] ^= 0x10;
	frame_ip(f, other, peer, 6, 40);
}

static void make_other_in(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	uint8_t other[16];

	memcpy(other, fip, 16);
	other[f->v6 ? 3 : 14] ^= 0x10; /* IPv6: of the same class, so that the map decides */
	frame_ip(f, peer, other, 6, 40);
}

/* With another's hardware address. */
static void make_to_passing(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	make_to(f, fip, peer);
	f->bytes[0] = 2;
}

/* An ARP message; NULL: 0.0.0.0. */
static void make_arp(struct frame *f, uint16_t operation, const uint8_t *sender,
		     const uint8_t *target)
{
	uint8_t *arp;

	put16(f->bytes + f->network - 2, 0x0806);
	arp = f->bytes + f->network;
	put64(arp, 0x0001080006040000ULL | operation);
	memcpy(arp + 8, f->bytes + 6, 6);
	if (sender)
		memcpy(arp + 14, sender + 12, 4);
	if (target)
		memcpy(arp + 24, target + 12, 4);
	f->n = f->network + 28;
}

static void make_arp_ask(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	make_arp(f, 1, peer, fip);
}

static void make_arp_tell(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	make_arp(f, 2, fip, peer);
}

static void make_arp_announce(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	(void)peer;
	make_arp(f, 1, fip, fip);
}

static void make_arp_probe(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	(void)peer;
	make_arp(f, 1, NULL, fip);
}

static void make_arp_odd(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	make_arp(f, 1, peer, fip);
	f->bytes[f->network + 4] = 8; /* link addresses of another kind: elsewhere in the packet */
}

static void make_nd(struct frame *f, uint8_t type, const uint8_t *sender, const uint8_t *target)
{
	static const uint8_t group[16] = {0xff, 2, [11] = 1, 0xff, [15] = 200};
	static const uint8_t none[16];
	uint8_t *icmp;

	frame_ip(f, sender ? sender : none, group, 58, 24);
	icmp = f->bytes + f->transport;
	icmp[0] = type;
	memcpy(icmp + 8, target, 16);
}

static void make_nd_ask(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	make_nd(f, 135, peer, fip);
}

static void make_nd_probe(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	(void)peer;
	make_nd(f, 135, NULL, fip);
}

static void make_nd_tell(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	make_nd(f, 136, peer, fip); /* from another of our addresses */
}

static void make_nd_other(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	(void)fip;
	make_nd(f, 135, peer, peer);
}

static void make_nd_short(struct frame *f, const uint8_t fip[16], const uint8_t peer[16])
{
	make_nd(f, 135, peer, fip);
	f->n--;
}

static const struct packet packets[] = {
	{"to it", RIG_INGRESS, true, make_to, false, true},
	{"to it", RIG_INGRESS, true, make_to, true, true},
	{"a fragment to it", RIG_INGRESS, true, make_to_fragment, false, true},
	{"a fragment to it", RIG_INGRESS, true, make_to_fragment, true, true},
	{"to it by way of another host", RIG_INGRESS, false, make_to_passing, false, false},
	{"to it by way of another host", RIG_INGRESS, false, make_to_passing, true, false},
	{"from it", RIG_EGRESS, true, make_from, false, true},
	{"from it", RIG_EGRESS, true, make_from, true, true},
	{"an empty one from it", RIG_EGRESS, true, make_from_bare, false, true},
	{"an empty one from it", RIG_EGRESS, true, make_from_bare, true, true},
	{"to it, out", RIG_EGRESS, true, make_to, false, false},
	{"to it, out", RIG_EGRESS, true, make_to, true, false},
	{"from it, in", RIG_INGRESS, true, make_from, false, false},
	{"from it, in", RIG_INGRESS, true, make_from, true, false},
	{"from another", RIG_EGRESS, true, make_other, false, false},
	{"from another", RIG_EGRESS, true, make_other, true, false},
	{"to another", RIG_INGRESS, true, make_other_in, false, false},
	{"to another", RIG_INGRESS, true, make_other_in, true, false},
	{"ARP request for it", RIG_INGRESS, false, make_arp_ask, false, true},
	{"ARP reply of it", RIG_EGRESS, false, make_arp_tell, false, true},
	{"ARP reply of it, in", RIG_INGRESS, false, make_arp_tell, false, false},
	{"ARP request for it, out", RIG_EGRESS, false, make_arp_ask, false, false},
	{"ARP announcement", RIG_EGRESS, false, make_arp_announce, false, true},
	{"ARP announcement, in", RIG_INGRESS, false, make_arp_announce, false, false},
	{"ARP probe of ours", RIG_EGRESS, false, make_arp_probe, false, false},
	{"ARP probe of another", RIG_INGRESS, false, make_arp_probe, false, true},
	{"ARP of another link layer", RIG_INGRESS, false, make_arp_odd, false, false},
	{"solicitation", RIG_INGRESS, true, make_nd_ask, true, true},
	{"solicitation for another", RIG_INGRESS, true, make_nd_other, true, false},
	{"solicitation cut off", RIG_INGRESS, true, make_nd_short, true, false},
	{"solicitation of ours", RIG_EGRESS, true, make_nd_ask, true, false},
	{"probe of ours", RIG_EGRESS, true, make_nd_probe, true, false},
	{"probe of another", RIG_INGRESS, true, make_nd_probe, true, true},
	{"advertisement", RIG_EGRESS, true, make_nd_tell, true, true},
	{"advertisement, in", RIG_INGRESS, true, make_nd_tell, true, false},
};

/* Rule K17: only what neighbours tell and ask each other is concerned, the end of the table. */
static bool only_neighbours;

static bool is_concerned(const struct packet *p)
{
	for (const struct packet *k = packets; k <= p; k++)
		if (!strncmp(k->name, "ARP", 3))
			return true;
	return !only_neighbours;
}

static void check_packet(const struct packet *p, enum rig_program program, unsigned int tags,
			 bool leased, const char *when)
{
	bool in = program == RIG_INGRESS || program == RIG_INGRESS_L3;
	bool dropped = p->dropped && !leased && is_concerned(p);
	struct kernel_state was = *rig.state;
	uint8_t peer[16];
	struct frame f;
	char name[128];
	int r;

	frame_address(peer, 1, p->v6);
	frame_ethernet(&f, p->v6 ? 0x86dd : 0x0800, tags);
	p->make(&f, p->v6 ? fip_v6 : fip_v4, peer);
	(void)snprintf(name, sizeof(name), "%s, %s, IPv%d, %u tags, %s", when, p->name,
		       p->v6 ? 6 : 4, tags, rig_names[program]);
	r = rig_run(&rig, program, &f, 1, NULL);
	if (r != (dropped ? DROP : PASS))
		fail_msg("%s: verdict %d", name, r);
	check_state(name, &was,
		    !dropped ? NONE
		    : in     ? KERNEL_COUNT_DROPPED_IN
			     : KERNEL_COUNT_DROPPED_OUT);
}

static void check_packets(bool leased, const char *when)
{
	for (size_t i = 0; i < COUNT(packets); i++) {
		for (unsigned int tags = 0; tags <= 2; tags++)
			check_packet(&packets[i], packets[i].program, tags, leased, when);
		if (packets[i].l3)
			check_packet(&packets[i], packets[i].program + RIG_INGRESS_L3, 0, leased,
				     when);
	}
}

static void protect(const uint8_t fip[16])
{
	const __u32 one = 1;

	lease_hint_set(rig.state, fip);
	assert_int_equal(bpf_map_update_elem(rig.addresses, fip, &one, BPF_ANY), 0);
}

static void grant(uint8_t node, uint64_t generation, uint64_t until)
{
	rig.state->peer[node].grant = generation << KERNEL_TIME_BITS | until;
}

TEST(filter, begin)
{
	uint64_t now = rig_now_us(), later = now + 600 * SECOND;

	check_packets(true, "nothing protected");
	protect(fip_v4);
	protect(fip_v6);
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
	const __u32 muted = KERNEL_ADDRESS_MUTED;

	protect(fip_v4);
	protect(fip_v6);
	lease_set_word(rig.state, 1, rig_now_us() + 600 * SECOND, 3, 3);
	rig.state->muted = 1;
	check_packets(true, "others are muted");
	assert_int_equal(bpf_map_update_elem(rig.addresses, fip_v4, &muted, BPF_ANY), 0);
	assert_int_equal(bpf_map_update_elem(rig.addresses, fip_v6, &muted, BPF_ANY), 0);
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
		protect(fip);
	}
	put16(fip + 14, 1);
	assert_int_equal(bpf_map_update_elem(rig.addresses, fip, &one, BPF_ANY), -E2BIG);
	for (unsigned int i = 0; i < 1024; i++) {
		put16(fip + 14, i);
		frame_ethernet(&f, 0x0800, 0);
		make_to(&f, fip, peer);
		assert_int_equal(rig_run(&rig, RIG_INGRESS, &f, 1, NULL), i & 1 ? PASS : DROP);
	}
	for (unsigned int i = 0; i < 512; i++) {
		put16(fip + 14, 2 * i);
		assert_int_equal(bpf_map_delete_elem(rig.addresses, fip), 0);
	}
}

/* Probes and answers are not what the filter is about. */
TEST(probe_without_lease, begin)
{
	struct frame f;

	protect(fip_v4);
	frame_probe(&f, 1, 0, 0, 1);
	(void)check_answer("protected addresses, no lease", &f);
	assert_int_equal(bpf_map_delete_elem(rig.addresses, fip_v4), 0);
}

int main(void)
{
	int r = rig_begin(&rig);

	if (r != 0)
		return r;
	r = tests_run(NULL, NULL);
	rig_unload(&rig);
	return r;
}
