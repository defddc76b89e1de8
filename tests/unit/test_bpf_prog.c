/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests the BPF programs on valid and malformed probes, run by the kernel (BPF_PROG_TEST_RUN).
 * Device-dependent behaviour (VLAN tags in metadata, checksum offload, no link-layer header) is
 * tested in tests/unit/test_netns_bpf_prog.c.
 */
#include "tests/unit/bpf_prog_fixture.h"

#include "tests/unit/hb_random.h"

/* Asserts that the frame is dropped or passed unmodified, and only counter `count` changes. */
static void check_not_answered(const char *name, struct frame f, int verdict, unsigned int count)
{
	struct kernel_state before = *bpf_fixture.state;
	struct frame out = f;
	int r = run_bpf_program(PROG_INGRESS, &out);

	if (r != verdict)
		fail_msg("%s: verdict %d, not %d", name, r, verdict);
	if (out.n != f.n || memcmp(out.bytes, f.bytes, f.n) != 0)
		fail_msg("%s: the frame was changed", name);
	check_state_unchanged(name, &before, count);
}

/*
 * Valid probes are answered for each peer, over IPv4 and IPv6, with up to two VLAN tags, and with
 * each key.
 */
TEST(valid_probes_are_answered, reset_state_map)
{
	for (unsigned int i = 0; i < 2 * 2 * 2 * 3; i++) {
		uint8_t from = 1 + i % 2, link = i / 2 % 2, key = i / 4 % 2;
		struct frame f = frame_probe(from, link, i / 8, i + 1);

		put32(frame_payload(&f) + AT_KEY, frame_keys[key].id);
		frame_sign(&f);
		frame_update_checksums(&f, false);
		assert_int_equal(check_probe_answered(format_text("case %u", i), f),
				 KERNEL_FLAG_GONE);
	}
	/* The program does not parse beyond two VLAN tags. */
	check_not_answered("three tags", frame_probe(1, 0, 3, 100), PASS, NONE);
}

TEST(reply_shows_whether_agent_listens, reset_state_map)
{
	for (uint8_t link = 0; link < 2; link++) {
		int fd = socket_at(SOCK_DGRAM, link ? "fd00::1" : "10.1.0.1", FRAME_PORT);

		assert_int_equal(check_probe_answered("with a socket", frame_probe(1, link, 0, 1)),
				 0);
		close(fd);
		assert_int_equal(check_probe_answered("without", frame_probe(1, link, 0, 2)),
				 KERNEL_FLAG_GONE);
	}
}

/*
 * In IPv4, a UDP checksum of 0 means "none" and is preserved. Other checksums must be correct in
 * the reply.
 */
TEST(reply_checksums, reset_state_map)
{
	struct frame f = frame_probe(1, 0, 0, 1);

	put16(f.bytes + f.transport + 6, 0);
	check_probe_answered("no sum", f);
	for (uint64_t stamp = 2; stamp < 1000; stamp++)
		check_probe_answered("sums", frame_probe(1, stamp & 1, 0, stamp));
}

/* ---- probe fields and their effects ---- */

struct field {
	int at;
	uint64_t value;
};

static struct frame build_probe_with_fields(uint64_t stamp, const struct field *fields, size_t n)
{
	struct frame f = frame_probe(1, 0, 0, stamp);

	for (size_t i = 0; i < n; i++) {
		if (fields[i].at == AT_FLAGS)
			frame_payload(&f)[AT_FLAGS] = (uint8_t)fields[i].value;
		else
			put64(frame_payload(&f) + fields[i].at, fields[i].value);
	}
	frame_sign(&f);
	frame_update_checksums(&f, false);
	return f;
}

#define PROBE_WITH(stamp, ...)                                                \
	build_probe_with_fields(stamp, (const struct field[]){__VA_ARGS__},   \
				sizeof((const struct field[]){__VA_ARGS__}) / \
					sizeof(struct field))

TEST(lease_state_in_replies, reset_state_map)
{
	uint64_t now = clock_boottime().us, token;

	lease_publish(bpf_fixture.state, 5, now + 60 * SECOND, 9, 9);
	assert_int_equal(check_probe_answered("leased", frame_probe(1, 0, 0, 1)),
			 KERNEL_FLAG_LEASED | KERNEL_FLAG_GONE);

	/* A valid grant is accepted (K4). */
	token = 5ULL << KERNEL_TIME_BITS | now;
	check_probe_answered("grant", PROBE_WITH(2, {AT_FLAGS, KERNEL_FLAG_GRANT},
						 {AT_TOKEN, token}, {AT_LEASE, 1000}));
	assert_int_equal(bpf_fixture.state->peer[1].grant, token + 1000);
	assert_int_equal(bpf_fixture.state->count[KERNEL_COUNT_GRANT], 1);

	/* A grant for another generation or another local incarnation is ignored. */
	check_probe_answered("stale grant", PROBE_WITH(3, {AT_FLAGS, KERNEL_FLAG_GRANT},
						       {AT_TOKEN, 4ULL << KERNEL_TIME_BITS | now},
						       {AT_LEASE, 9000}));
	assert_int_equal(bpf_fixture.state->count[KERNEL_COUNT_LAPSED], 1);
	check_probe_answered("for another life",
			     PROBE_WITH(4, {AT_FLAGS, KERNEL_FLAG_GRANT}, {AT_TOKEN, token},
					{AT_LEASE, 9000},
					{AT_TO_INCARNATION, FRAME_INCARNATION - 1}));
	assert_int_equal(bpf_fixture.state->count[KERNEL_COUNT_UNVERIFIED], 1);
	assert_int_equal(bpf_fixture.state->peer[1].grant, token + 1000);

	/* The kernel grants a lease on behalf of the local daemon (K8). */
	bpf_fixture.state->grant_lease_us = 4321;
	bpf_fixture.state->peer[1].grant_excluded = 8;
	bpf_fixture.state->peer[1].grant_incarnation = FRAME_PEER;
	assert_int_equal(check_probe_answered("granted", PROBE_WITH(5, {AT_LEASE_EPOCH, 8})),
			 KERNEL_FLAG_GRANT | KERNEL_FLAG_LEASED | KERNEL_FLAG_GONE);
	assert_in_range(bpf_fixture.state->peer[1].granted_at, now, clock_boottime().us);
	assert_int_equal(check_probe_answered("L8", PROBE_WITH(6, {AT_LEASE_EPOCH, 7})),
			 KERNEL_FLAG_LEASED | KERNEL_FLAG_GONE);

	/* A refusal ends the lease immediately (K5). */
	assert_int_equal(
		check_probe_answered("refusal", PROBE_WITH(7, {AT_FLAGS, KERNEL_FLAG_OUTSIDE},
							   {AT_ACCEPTED, 10})),
		KERNEL_FLAG_GONE | KERNEL_FLAG_FIPS_BLOCKED);
	assert_int_equal(bpf_fixture.state->refused_epoch, 10);
	assert_int_equal(bpf_fixture.state->refused_by, 1);
}

/* ---- rejected probes ---- */

enum frame_layer { ETHERNET, NETWORK, TRANSPORT, PROBE };

/* A one-byte modification of a valid probe, and the expected result. */
struct bad_probe {
	const char *name;
	enum frame_layer part;
	int at;
	uint8_t value;
	bool sign;
	int verdict;
	unsigned int count;
};

static const struct bad_probe bad_both[] = {
	{"magic", PROBE, 3, 'q', true, PASS, NONE},
	{"an answer", PROBE, AT_TYPE, 2, true, PASS, NONE},
	{"type 0", PROBE, AT_TYPE, 0, true, DROP, KERNEL_COUNT_FORMAT},
	{"type 3", PROBE, AT_TYPE, 3, true, DROP, KERNEL_COUNT_FORMAT},
	{"type 3, unsigned", PROBE, AT_TYPE, 3, false, DROP, KERNEL_COUNT_MAC},
	{"version 0", PROBE, AT_VERSION, 0, true, DROP, KERNEL_COUNT_VERSION},
	{"version 2", PROBE, AT_VERSION, 2, true, DROP, KERNEL_COUNT_VERSION},
	{"cluster, first byte", PROBE, AT_CLUSTER, 0x12, true, DROP, KERNEL_COUNT_CLUSTER},
	{"cluster, last byte", PROBE, AT_CLUSTER + 7, 0, true, DROP, KERNEL_COUNT_CLUSTER},
	{"reflected", PROBE, AT_FROM, 0, true, DROP, KERNEL_COUNT_SENDER},
	{"from another peer", PROBE, AT_FROM, 2, true, DROP, KERNEL_COUNT_SENDER},
	{"from no peer", PROBE, AT_FROM, 3, true, DROP, KERNEL_COUNT_SENDER},
	{"from beyond the nodes", PROBE, AT_FROM, 4, true, DROP, KERNEL_COUNT_SENDER},
	{"from beyond all", PROBE, AT_FROM, 33, true, DROP, KERNEL_COUNT_SENDER},
	{"to another node", PROBE, AT_TO, 2, true, DROP, KERNEL_COUNT_SENDER},
	{"to the sender", PROBE, AT_TO, 1, true, DROP, KERNEL_COUNT_SENDER},
	{"link beyond all", PROBE, AT_LINK, 8, true, DROP, KERNEL_COUNT_SENDER},
	{"link 255", PROBE, AT_LINK, 255, true, DROP, KERNEL_COUNT_SENDER},
	{"key, first byte", PROBE, AT_KEY, 0, false, DROP, KERNEL_COUNT_KEY},
	{"key, last byte", PROBE, AT_KEY + 3, 0, false, DROP, KERNEL_COUNT_KEY},
	{"MAC, first byte", PROBE, AT_MAC, 0x5b, false, DROP, KERNEL_COUNT_MAC},
	{"MAC, last byte", PROBE, AT_MAC + 15, 0x5b, false, DROP, KERNEL_COUNT_MAC},
	{"stamp, unsigned", PROBE, AT_STAMP, 1, false, DROP, KERNEL_COUNT_MAC},
	{"flag of an answer", PROBE, AT_FLAGS, 4, true, DROP, KERNEL_COUNT_FORMAT},
	{"unknown flag", PROBE, AT_FLAGS, 0x80, true, DROP, KERNEL_COUNT_FORMAT},
	{"zeros, first byte", PROBE, AT_ZERO, 1, true, DROP, KERNEL_COUNT_FORMAT},
	{"zeros, second byte", PROBE, AT_ZERO + 1, 1, true, DROP, KERNEL_COUNT_FORMAT},
	{"source port", TRANSPORT, 1, 1, true, DROP, KERNEL_COUNT_SENDER},
	{"port", TRANSPORT, 3, 1, true, PASS, NONE},
	{"UDP shorter", TRANSPORT, 5, 127, true, DROP, KERNEL_COUNT_SIZE},
	{"UDP longer", TRANSPORT, 5, 129, true, DROP, KERNEL_COUNT_SIZE},
	{"UDP much longer", TRANSPORT, 4, 4, true, DROP, KERNEL_COUNT_SIZE},
	{"from many", ETHERNET, 6, 3, true, DROP, KERNEL_COUNT_SENDER},
	{"to a MAC of another", ETHERNET, 5, 9, true, PASS, NONE},
	{"to a multicast MAC", ETHERNET, 0, 1, true, DROP, KERNEL_COUNT_SENDER},
	{"not IP", NETWORK, -2, 0x99, true, PASS, NONE},
};

static const struct bad_probe bad_v4[] = {
	{"another source", NETWORK, 15, 9, true, DROP, KERNEL_COUNT_SENDER},
	{"source of a multicast", NETWORK, 12, 239, true, DROP, KERNEL_COUNT_SENDER},
	{"source 0.x", NETWORK, 12, 0, true, DROP, KERNEL_COUNT_SENDER},
	{"another destination", NETWORK, 19, 9, true, PASS, NONE},
	{"multicast", NETWORK, 16, 239, true, PASS, NONE},
	{"broadcast of the subnet", NETWORK, 19, 255, true, PASS, NONE},
	{"total length shorter", NETWORK, 3, 147, true, DROP, KERNEL_COUNT_SIZE},
	{"total length longer", NETWORK, 3, 149, true, DROP, KERNEL_COUNT_SIZE},
	{"first fragment", NETWORK, 6, 0x20, true, DROP, KERNEL_COUNT_SIZE},
	{"second fragment", NETWORK, 7, 1, true, PASS, NONE},
	{"late fragment", NETWORK, 6, 0x10, true, PASS, NONE},
	{"version 5", NETWORK, 0, 0x55, true, DROP, KERNEL_COUNT_SIZE},
	{"header of 16", NETWORK, 0, 0x44, true, PASS, NONE},
	{"TCP", NETWORK, 9, 6, true, PASS, NONE},
};

static const struct bad_probe bad_v6[] = {
	{"another source", NETWORK, 23, 9, true, DROP, KERNEL_COUNT_SENDER},
	{"source of a multicast", NETWORK, 8, 0xff, true, DROP, KERNEL_COUNT_SENDER},
	{"another destination", NETWORK, 39, 9, true, PASS, NONE},
	{"multicast", NETWORK, 24, 0xff, true, PASS, NONE},
	{"payload shorter", NETWORK, 5, 127, true, DROP, KERNEL_COUNT_SIZE},
	{"payload longer", NETWORK, 5, 129, true, DROP, KERNEL_COUNT_SIZE},
	{"hop-by-hop options", NETWORK, 6, 0, true, PASS, NONE},
	{"fragment header", NETWORK, 6, 44, true, PASS, NONE},
	{"TCP", NETWORK, 6, 6, true, PASS, NONE},
};

static void check_bad_probe(const struct bad_probe *bad, uint8_t link, unsigned int tags)
{
	const char *name = format_text("%s, link %u, %u tags", bad->name, link, tags);
	struct frame f = frame_probe(1, link, tags, 0x1000);
	const size_t layer_offset[] = {0, f.network, f.transport, f.transport + 8};
	uint8_t *at = f.bytes + layer_offset[bad->part] + bad->at;

	if (*at == bad->value)
		fail_msg("%s: no change", name);
	*at = bad->value;
	if (bad->sign)
		frame_sign(&f);
	check_not_answered(name, f, bad->verdict, bad->count);
}

TEST(malformed_probes_are_not_answered, reset_state_map)
{
	for (unsigned int tags = 0; tags <= 2; tags++) {
		EACH (bad, bad_both) {
			check_bad_probe(bad, 0, tags);
			check_bad_probe(bad, 1, tags);
		}
		EACH (bad, bad_v4)
			check_bad_probe(bad, 0, tags);
		EACH (bad, bad_v6)
			check_bad_probe(bad, 1, tags);
	}
}

/* An incarnation of 0 always means "none". */
TEST(zero_incarnation_is_not_answered, reset_state_map)
{
	check_not_answered("prober without", PROBE_WITH(1, {AT_INCARNATION, 0}), DROP,
			   KERNEL_COUNT_FORMAT);
	bpf_fixture.state->incarnation = 0;
	check_not_answered("no agent yet", frame_probe(1, 0, 0, 1), PASS, NONE);
	bpf_fixture.state->port = 0;
	check_not_answered("no agent ever", frame_probe(1, 0, 0, 1), PASS, NONE);
}

/*
 * An address that is not configured never matches a packet, and a probe that is signed with a
 * removed key is rejected.
 */
TEST(unset_address_and_key_never_match, reset_state_map)
{
	struct frame f = frame_probe(1, 1, 0, 1);

	memset(f.bytes + f.network + 8, 0, 16);
	memset(bpf_fixture.state->peer[1].address[1], 0, 16);
	check_not_answered("source ::", f, DROP, KERNEL_COUNT_SENDER);
	f = frame_probe(1, 1, 0, 1);
	memset(f.bytes + f.network + 24, 0, 16);
	memset(bpf_fixture.state->address[1], 0, 16);
	check_not_answered("destination ::", f, PASS, NONE);
	f = frame_probe(1, 0, 0, 1);
	bpf_fixture.state->key[0].present = 0;
	check_not_answered("key taken out", f, DROP, KERNEL_COUNT_KEY);
}

/* Map entries beyond the configured nodes and links are ignored, as is the local node's entry. */
TEST(out_of_range_nodes_and_links, reset_state_map)
{
	static const struct {
		const char *name;
		int at;
		uint8_t value;
	} cases[] = {
		{"ourselves", AT_FROM, 0},
		{"node 4 of 4", AT_FROM, 4},
		{"node 36", AT_FROM, 36},
		{"link 10", AT_LINK, 10},
	};

	for (size_t i = 0; i < COUNT(cases); i++) {
		struct kernel_state *s = bpf_fixture.state;
		struct frame f = frame_probe(1, 0, 0, 1);

		frame_payload(&f)[cases[i].at] = cases[i].value;
		frame_sign(&f);
		s->peer[0].configured = s->peer[4].configured = 1;
		memcpy(s->peer[0].address, s->peer[1].address, sizeof(s->peer[0].address));
		memcpy(s->peer[4].address, s->peer[1].address, sizeof(s->peer[4].address));
		memcpy(s->peer[1].address[2], s->peer[1].address[0], 16);
		memcpy(s->address[2], s->address[0], 16);
		check_not_answered(cases[i].name, f, DROP, KERNEL_COUNT_SENDER);
	}
}

TEST(both_addresses_must_belong_to_one_configured_link, reset_state_map)
{
	struct kernel_state *s = bpf_fixture.state;

	memcpy(s->peer[1].address[1], s->peer[1].address[0], 16);
	memcpy(s->peer[1].address[2], s->peer[1].address[0], 16);
	memset(s->peer[1].address[0], 1, 16);
	memcpy(s->address[2], s->address[0], 16);
	check_not_answered("two links", frame_probe(1, 0, 0, 1), DROP, KERNEL_COUNT_SENDER);
	s->n_links = 3;
	assert_int_equal(check_probe_answered("renumbered", frame_probe(1, 0, 0, 1)),
			 KERNEL_FLAG_GONE);
}

/*
 * Asserts that the frame and the state, apart from its counters, are unchanged. Returns the total
 * increase of the counters.
 */
static uint64_t check_untouched(const struct frame *f, const struct frame *out,
				struct kernel_state *before)
{
	uint64_t counted = 0;

	assert_int_equal(out->n, f->n);
	assert_memory_equal(out->bytes, f->bytes, f->n);
	for (unsigned int i = 0; i < KERNEL_COUNT_COUNT_; i++)
		counted += bpf_fixture.state->count[i] - before->count[i];
	memcpy(before->count, bpf_fixture.state->count, sizeof(before->count));
	assert_memory_equal(before, bpf_fixture.state, sizeof(*before));
	return counted;
}

TEST(every_payload_byte_is_verified, reset_state_map)
{
	for (int at = 0; at < KERNEL_PROBE_BYTES; at++) {
		struct kernel_state before = *bpf_fixture.state;
		struct frame f = frame_probe(1, at & 1, 0, 0x1000), out;

		frame_payload(&f)[at] ^= 1;
		out = f;
		if (run_bpf_program(PROG_INGRESS, &out) == ANSWER)
			fail_msg("byte %d is not looked at", at);
		check_untouched(&f, &out, &before);
	}
}

/*
 * Frames are truncated at every length, or have trailing bytes. BPF_PROG_TEST_RUN requires a
 * complete IP header in untagged frames, so only tagged frames can be shorter than that.
 */
TEST(truncated_and_padded_frames, reset_state_map)
{
	for (unsigned int i = 0; i < 2 * 3; i++) {
		unsigned int link = i % 2, tags = i / 2;
		struct frame f = frame_probe(1, link == 1, tags, 0x1000);
		/*
		 * A probe is recognized only if it includes the fields from the magic number up to
		 * `to`.
		 */
		size_t full_size = f.n, min_recognized = f.transport + 8 + 8;

		for (f.n = tags ? 15 : f.transport; f.n <= full_size + 40; f.n++)
			if (f.n != full_size)
				check_not_answered(
					format_text("%zu bytes, link %u, %u tags", f.n, link, tags),
					f, f.n < min_recognized ? PASS : DROP,
					f.n < min_recognized ? NONE : KERNEL_COUNT_SIZE);
	}
}

/*
 * Probes with IP options such as source routes are dropped. Packets without the probe's magic
 * number pass.
 */
TEST(probes_with_ip_options_are_dropped, reset_state_map)
{
	for (unsigned int words = 1; words <= 10; words++) {
		struct frame plain = frame_probe(1, 0, 0, 0x1000), f = plain;

		memcpy(f.bytes + f.transport + 4 * words, plain.bytes + plain.transport,
		       plain.n - plain.transport);
		memset(f.bytes + f.transport, 1, 4 * words); /* NOP options */
		f.bytes[f.network] = (uint8_t)(0x45 + words);
		f.n += 4 * words;
		f.transport += 4 * words;
		put16(f.bytes + f.network + 2, f.n - f.network);
		frame_update_checksums(&f, false);
		check_not_answered("options", f, DROP, KERNEL_COUNT_SIZE);
		frame_payload(&f)[0] ^= 1;
		check_not_answered("options, not ours", f, PASS, NONE);
	}
}

TEST(replayed_probes_are_dropped, reset_state_map)
{
	struct frame f = frame_probe(1, 0, 0, 100);

	check_probe_answered("first", f);
	check_not_answered("twice", f, DROP, KERNEL_COUNT_REPLAY);
	check_not_answered("older", frame_probe(1, 0, 0, 99), DROP, KERNEL_COUNT_REPLAY);
	check_probe_answered("another link",
			     /* Replays are tracked separately for each link and peer. */
			     frame_probe(1, 1, 0, 50));
	check_probe_answered("another peer", frame_probe(2, 0, 0, 50));
	check_probe_answered("newer", frame_probe(1, 0, 0, 101));
	check_probe_answered("next life", PROBE_WITH(1, {AT_INCARNATION, FRAME_PEER + 1}));
	check_probe_answered("who does not know us", PROBE_WITH(2, {AT_INCARNATION, FRAME_PEER + 1},
								{AT_TO_INCARNATION, 0}));
	check_not_answered("former life", frame_probe(1, 0, 0, 1000), DROP, KERNEL_COUNT_REPLAY);
	f = PROBE_WITH(0, {AT_INCARNATION, FRAME_PEER + 2});
	check_probe_answered("stamp 0 of a new life", f);
	check_not_answered("stamp 0 again", f, DROP, KERNEL_COUNT_REPLAY);
}

/* ---- random mutations ---- */

static void mutate_frame(struct rng *rng, struct frame *f)
{
	unsigned int size = (unsigned int)f->n;

	for (unsigned int n = 1 + rng_below(rng, 4); n > 0; n--)
		f->bytes[rng_below(rng, size)] ^= (uint8_t)(1 << rng_below(rng, 8));
	if (rng_below(rng, 8) == 0)
		f->n = 14 + rng_below(rng, size + 20);
}

/*
 * Runs a mutated frame, and returns whether it was answered. The program may answer only if the
 * datagram and its addresses are unchanged. For any other frame, it must change nothing but a
 * counter.
 */
static bool check_mutation(const struct frame *good, const struct frame *f)
{
	size_t addresses = good->network + (good->v6 ? 8 : 12), udp = good->transport;
	struct kernel_state before = *bpf_fixture.state;
	struct frame out = *f;
	int r = run_bpf_program(PROG_INGRESS, &out);

	if (r != ANSWER) {
		assert_int_equal(check_untouched(f, &out, &before), r == DROP);
		return false;
	}
	/* The payload, ports, length and addresses equal those of the valid probe. */
	assert_memory_equal(f->bytes + udp, good->bytes + udp, 6);
	assert_memory_equal(f->bytes + udp + 8, good->bytes + udp + 8, KERNEL_PROBE_BYTES);
	assert_memory_equal(f->bytes + addresses, good->bytes + addresses, good->v6 ? 32 : 8);
	assert_int_equal(f->n, out.n);
	assert_int_equal(f->n, good->n);
	*bpf_fixture.state = before;
	return true;
}

TEST(random_mutations, reset_state_map)
{
	unsigned int answers = 0, rounds = 60000;
	struct rng rng = {42};

	for (unsigned int i = 0; i < rounds; i++) {
		struct frame good = frame_probe(1 + (i & 1), i >> 1 & 1, (i >> 2) % 3, 0x1000),
			     f = good;

		mutate_frame(&rng, &f);
		answers += check_mutation(&good, &f);
	}
	print_message("%u mutations, %u still were the probe and were answered\n", rounds, answers);
	assert_in_range(answers, 1, rounds / 2);
}
