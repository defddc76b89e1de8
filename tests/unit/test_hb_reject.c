/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the decoding of invalid datagrams and of datagrams from a newer version. */

#include "hb/internal.h"
#include "tests/unit/hb_random.h"
#include "tests/unit/test.h"

#include <gnutls/crypto.h>

struct sample {
	struct hb_keys keys;
	struct heartbeat v;
	struct heartbeat_records rows;
	uint8_t datagram[HB_DATAGRAM_MAX];
	size_t n;
};

static struct sample *make_sample(void)
{
	static struct sample s;
	struct rng rng = {42};
	struct hb_cursor cursor = {};

	s.keys = make_test_keys('1', '2');
	rng_heartbeat(&rng, &SMALL_LIMITS, true, &s.rows, &s.v);
	s.rows.fences[0].check = FENCE_CHECK_NORMAL; /* Forces a fence section into the datagram. */
	s.v.header.knows_continuity = s.v.header.may_continue = false; /* Tests append sections. */
	s.v.header.system_disk = SYSTEM_DISK_UNKNOWN;
	s.v.header.hardware = HARDWARE_ABSENT;
	s.n = hb_wire_encode_heartbeat(&s.v, &SMALL_LIMITS, &s.keys, &cursor, s.datagram);
	return &s;
}

static enum hb_drop_reason decode_sample(const struct sample *s, const uint8_t *data, size_t n,
					 const struct hb_limits *limits)
{
	static struct heartbeat_records scratch;
	static struct hb_decoded decoded;

	return hb_wire_decode(&(struct hb_datagram){data, n}, limits, &s->keys, &scratch, &decoded);
}

TEST(truncated_datagram_is_rejected)
{
	struct sample *s = make_sample();

	for (size_t n = 0; n < s->n; n++) {
		uint8_t *exact = malloc(n); /* Exact size, so that a sanitizer sees an overread. */

		assert_true(exact || n == 0);
		if (n > 0)
			memcpy(exact, s->datagram, n);
		assert_int_equal(decode_sample(s, exact, n, &SMALL_LIMITS), HB_DROP_SIZE);
		free(exact);
	}
	assert_int_equal(decode_sample(s, s->datagram, s->n, &SMALL_LIMITS), HB_OK);
}

TEST(oversized_datagram_is_rejected)
{
	struct sample *s = make_sample();
	static uint8_t large[HB_DATAGRAM_MAX + 100];

	memcpy(large, s->datagram, s->n);
	for (size_t n = s->n + 1; n <= sizeof large; n++)
		assert_int_equal(decode_sample(s, large, n, &SMALL_LIMITS), HB_DROP_SIZE);
}

TEST(every_bit_flip_is_rejected)
{
	struct sample *s = make_sample();
	unsigned int refused[HB_DROP_REASON_COUNT_] = {};

	for (size_t bit = 0; bit < s->n * 8; bit++) {
		enum hb_drop_reason r;

		s->datagram[bit / 8] ^= (uint8_t)(1U << bit % 8);
		r = decode_sample(s, s->datagram, s->n, &SMALL_LIMITS);
		assert_int_not_equal(r, HB_OK);
		refused[r]++;
		s->datagram[bit / 8] ^= (uint8_t)(1U << bit % 8);
	}
	assert_int_equal(refused[HB_DROP_MAGIC], 32);
	assert_int_equal(refused[HB_DROP_CLUSTER], 64);
	assert_int_equal(refused[HB_DROP_VERSION] + refused[HB_DROP_OLD_VERSION], 7);
	assert_int_equal(refused[HB_DROP_SIZE], 16);
	assert_int_equal(refused[HB_DROP_KEY], 32);
	/*
	 * One of the bit flips produces another supported version number, so only the HMAC check
	 * rejects that datagram.
	 */
	assert_int_equal(refused[HB_DROP_HMAC], (s->n - 20) * 8 + 9);
}

/* Recomputes the length and the HMAC of a datagram that a test has modified. */
static void sign_again(struct sample *s, size_t n)
{
	uint8_t digest[32];

	s->n = n;
	s->datagram[6] = (uint8_t)(n >> 8);
	s->datagram[7] = (uint8_t)n;
	assert_int_equal(gnutls_hmac_fast(GNUTLS_MAC_SHA256, s->keys.key[0], HB_KEY_BYTES,
					  s->datagram, n - WIRE_MAC_BYTES, digest),
			 0);
	memcpy(s->datagram + n - WIRE_MAC_BYTES, digest, WIRE_MAC_BYTES);
}

static enum hb_drop_reason decode_with_byte_changed(size_t at, uint8_t value)
{
	struct sample *s = make_sample();

	s->datagram[at] = value;
	sign_again(s, s->n);
	return decode_sample(s, s->datagram, s->n, &SMALL_LIMITS);
}

TEST(header_fields_are_checked)
{
	struct hb_limits other = SMALL_LIMITS;
	struct sample *s = make_sample();

	other.cluster_id++;
	assert_int_equal(decode_sample(s, s->datagram, s->n, &other), HB_DROP_CLUSTER);
	s->keys.n = 1;
	assert_int_equal(decode_sample(s, s->datagram, s->n, &SMALL_LIMITS), HB_OK);
	s->keys.id[0]++; /* A different key. */
	assert_int_equal(decode_sample(s, s->datagram, s->n, &SMALL_LIMITS), HB_DROP_KEY);
	s = make_sample();
	s->keys.key[0][31] ^= 1; /* A different key with the same ID. */
	assert_int_equal(decode_sample(s, s->datagram, s->n, &SMALL_LIMITS), HB_DROP_HMAC);
	assert_int_equal(decode_with_byte_changed(4, WIRE_MAJOR + 1), HB_DROP_VERSION);
	assert_int_equal(decode_with_byte_changed(4, WIRE_MAJOR_NO_SITES - 1), HB_DROP_OLD_VERSION);
	assert_int_equal(decode_with_byte_changed(4, 0), HB_DROP_OLD_VERSION);
	assert_int_equal(decode_with_byte_changed(5, WIRE_MINOR + 1), HB_OK);
	assert_int_equal(decode_with_byte_changed(24, 0), HB_DROP_FORMAT);
	assert_int_equal(decode_with_byte_changed(24, 3), HB_DROP_FORMAT);
	assert_int_equal(decode_with_byte_changed(25, SMALL_LIMITS.n_nodes), HB_DROP_SENDER);
	assert_int_equal(decode_with_byte_changed(25, 0xff), HB_DROP_SENDER);
	assert_int_equal(decode_with_byte_changed(25, 0), HB_OK);
}

/* A sender with a newer minor version appends a section after the known ones. */
TEST(well_formed_unknown_section_is_ok)
{
	struct sample *s = make_sample();
	size_t end = s->n - WIRE_MAC_BYTES;
	static const uint8_t extra[] = {200, 0, 5, 'h', 'e', 'l', 'l', 'o'};
	static const uint8_t again[] = {SECTION_FENCES, 0, 3, 0, 0, 0x10};

	memcpy(s->datagram + end, extra, sizeof extra);
	s->datagram[5] = WIRE_MINOR + 1;
	sign_again(s, s->n + sizeof extra);
	assert_int_equal(decode_sample(s, s->datagram, s->n, &SMALL_LIMITS), HB_OK);
	s->datagram[end + 2] = 6; /* Longer than the datagram. */
	sign_again(s, s->n);
	assert_int_equal(decode_sample(s, s->datagram, s->n, &SMALL_LIMITS), HB_DROP_FORMAT);
	s->datagram[end + 2] = 4; /* One byte is left over, too short for a section. */
	sign_again(s, s->n);
	assert_int_equal(decode_sample(s, s->datagram, s->n, &SMALL_LIMITS), HB_DROP_FORMAT);
	memcpy(s->datagram + end, again, sizeof again);
	sign_again(s, end + sizeof again + WIRE_MAC_BYTES);
	assert_int_equal(decode_sample(s, s->datagram, s->n, &SMALL_LIMITS), HB_DROP_FORMAT);
	memcpy(s->datagram + end, extra, sizeof extra);
	/* Append the unknown section a second time. */
	memcpy(s->datagram + end + sizeof extra, extra, sizeof extra);
	sign_again(s, end + 2 * sizeof extra + WIRE_MAC_BYTES);
	assert_int_equal(decode_sample(s, s->datagram, s->n, &SMALL_LIMITS), HB_DROP_FORMAT);
}

/* Appends section 11 with `bytes` of contents, and decodes the datagram. */
static enum hb_drop_reason decode_with_macs(uint8_t bytes)
{
	struct sample *s = make_sample();
	size_t end = s->n - WIRE_MAC_BYTES;

	memcpy(s->datagram + end, (const uint8_t[]){SECTION_MACS, 0, bytes}, SECTION_BYTES);
	memset(s->datagram + end + SECTION_BYTES, 2, bytes);
	sign_again(s, s->n + SECTION_BYTES + bytes);
	return decode_sample(s, s->datagram, s->n, &SMALL_LIMITS);
}

TEST(mac_list_length_is_checked)
{
	assert_int_equal(decode_with_macs(MAC_LIST_BYTES), HB_OK);
	assert_int_equal(decode_with_macs(MAC_LIST_MAX * MAC_LIST_BYTES), HB_OK);
	assert_int_equal(decode_with_macs(0), HB_DROP_FORMAT);
	assert_int_equal(decode_with_macs(MAC_LIST_BYTES + 1), HB_DROP_FORMAT);
	assert_int_equal(decode_with_macs((MAC_LIST_MAX + 1) * MAC_LIST_BYTES), HB_DROP_FORMAT);
}

/* Appends section 12 with `bytes` bytes of the value `flags`, and decodes the datagram. */
static enum hb_drop_reason decode_with_continuity(uint8_t bytes, uint8_t flags)
{
	struct sample *s = make_sample();
	size_t end = s->n - WIRE_MAC_BYTES;

	memcpy(s->datagram + end, (const uint8_t[]){SECTION_CONTINUITY, 0, bytes}, SECTION_BYTES);
	memset(s->datagram + end + SECTION_BYTES, flags, bytes);
	sign_again(s, s->n + SECTION_BYTES + bytes);
	return decode_sample(s, s->datagram, s->n, &SMALL_LIMITS);
}

TEST(continuity_section_is_checked)
{
	assert_int_equal(decode_with_continuity(1, 0), HB_OK);
	assert_int_equal(decode_with_continuity(1, 1), HB_OK);
	assert_int_equal(decode_with_continuity(1, 7), HB_OK);
	assert_int_equal(decode_with_continuity(1, 8), HB_DROP_FORMAT);
	assert_int_equal(decode_with_continuity(0, 0), HB_DROP_FORMAT);
	assert_int_equal(decode_with_continuity(2, 0), HB_DROP_FORMAT);
}

/*
 * Simulates an older release that does not know the last section of a datagram. The decoder must
 * still accept the other sections.
 */
TEST(unknown_section_leaves_rest_intact)
{
	struct sample *s = make_sample();
	struct hb_limits other = SMALL_LIMITS;
	static struct heartbeat_records scratch;
	static struct hb_decoded d;
	size_t at = WIRE_HEADER_BYTES + WIRE_ORIGIN_BYTES;

	other.objects_hash++; /* The nodes are the same, so per-node records stay valid (C3). */
	assert_int_equal(hb_wire_decode(&(struct hb_datagram){s->datagram, s->n}, &other, &s->keys,
					&scratch, &d),
			 HB_OK);
	assert_int_equal(d.heartbeat.n_fences, SMALL_LIMITS.n_nodes);
	assert_int_equal(d.heartbeat.n_monitors, 0);
	while (s->datagram[at] != SECTION_VOLUMES) {
		at += SECTION_BYTES + ((size_t)s->datagram[at + 1] << 8 | s->datagram[at + 2]);
		assert_true(at < s->n - WIRE_MAC_BYTES);
	}
	s->datagram[at] = UINT8_MAX;
	sign_again(s, s->n);
	assert_int_equal(hb_wire_decode(&(struct hb_datagram){s->datagram, s->n}, &SMALL_LIMITS,
					&s->keys, &scratch, &d),
			 HB_OK);
	assert_int_equal(d.heartbeat.n_volumes, 0);
	assert_int_equal(d.heartbeat.n_fences, SMALL_LIMITS.n_nodes);
	assert_int_equal(d.heartbeat.n_monitors, SMALL_LIMITS.n_monitors);
	assert_same_header(&s->v.header, &d.heartbeat.header);
}

/*
 * Applies the `i`th corruption and returns its source text. The encoder does not validate its
 * input.
 */
#define CORRUPTION(...)                      \
	do {                                 \
		if (i-- == 0) {              \
			__VA_ARGS__;         \
			return #__VA_ARGS__; \
		}                            \
	} while (0)

static const char *corrupt_header_field(unsigned int i, struct sample *s)
{
	struct heartbeat *v = &s->v;

	CORRUPTION(v->header.incarnation = 0);
	CORRUPTION(v->header.incarnation = EPOCH_MAX);
	CORRUPTION(v->header.sequence = EPOCH_MAX);
	CORRUPTION(v->header.stamp = HA_TIME_NEVER);
	CORRUPTION(v->header.promised = EPOCH_MAX);
	CORRUPTION(v->header.accepted.epoch = UINT64_MAX);
	CORRUPTION(v->header.accepted.members |= node_bit(3));
	CORRUPTION(v->header.installed.members |= node_bit(31));
	CORRUPTION(v->header.installed = (struct view){.epoch = 1, .members = 3, .coordinator = 2});
	CORRUPTION(v->header.installed = (struct view){.epoch = 0, .members = 0, .coordinator = 3});
	CORRUPTION(v->header.proposed = 8);
	CORRUPTION(v->header.quarantined = 8);
	CORRUPTION(v->header.released = 8);
	CORRUPTION(v->header.lease_us = UINT64_MAX);
	CORRUPTION(v->header.lease_epoch = EPOCH_MAX);
	CORRUPTION(v->header.accepted = (struct view){.epoch = 0, .members = 1, .coordinator = 0});
	CORRUPTION(v->header.mode = NODE_MODE_UNKNOWN);
	CORRUPTION(v->header.mode = NODE_MODE_COUNT_);
	CORRUPTION(v->header.n_peers = 0);
	CORRUPTION(v->header.n_peers = 2); /* The cluster has three nodes. */
	CORRUPTION(v->header.peer[2].incarnation = EPOCH_MAX);
	CORRUPTION(v->header.peer[0].stamp = HA_TIME_NEVER);
	CORRUPTION(v->header.request.kind = REQUEST_KIND_COUNT_);
	CORRUPTION(v->header.request.target = 3);
	CORRUPTION(v->header.request.id = (struct request_id){.number = 1, .node = NODE_NONE});
	CORRUPTION(v->header.request.kind = REQUEST_GROUP_MOVE,
		   v->header.request.group = SMALL_LIMITS.n_groups);
	CORRUPTION(v->header.replies[2].code = REPLY_HELD);
	CORRUPTION(v->header.replies[0].id = (struct request_id){.number = 0, .node = 3});
	CORRUPTION(v->header.n_replies = 4);
	CORRUPTION(v->first_group = 1);
	CORRUPTION(v->first_resource = 0xffff);
	CORRUPTION(v->first_node = 1);
	CORRUPTION(v->header.timeout_us = UINT64_MAX);
	CORRUPTION(v->header.ratio_left_us = RATIO_TIME_MAX_US + 1);
	CORRUPTION(v->header.cluster.version.epoch = EPOCH_MAX);
	CORRUPTION(v->header.cluster.request = (struct request_id){.number = 1, .node = 3});
	CORRUPTION(v->header.cluster.mode = CLUSTER_MODE_COUNT_);
	CORRUPTION(v->header.cluster.ratio = RATIO_MAX + 1);
	CORRUPTION(v->header.cluster.config_generation = EPOCH_MAX);
	CORRUPTION(v->header.request = (struct request){.kind = REQUEST_RESOURCE_STOP,
							.object = SMALL_LIMITS.n_resources});
	CORRUPTION(v->header.request = (struct request){.kind = REQUEST_MONITOR_FAIL,
							.object = SMALL_LIMITS.n_monitors});
	CORRUPTION(v->first_monitor = 1);
	/*
	 * This request is handled on the node that received it, and is never sent in a heartbeat
	 * (X11).
	 */
	CORRUPTION(v->header.request = (struct request){.kind = REQUEST_FENCE_CONFIRM});
	CORRUPTION(v->first_fence = 1);
	return NULL;
}

static const char *corrupt_record_field(unsigned int i, struct sample *s)
{
	struct heartbeat_records *rows = &s->rows;

	CORRUPTION(rows->desired_groups[1].version.epoch = EPOCH_MAX);
	CORRUPTION(rows->desired_groups[0].request.incarnation = EPOCH_MAX);
	CORRUPTION(rows->desired_groups[0].target_state = TARGET_STATE_COUNT_);
	CORRUPTION(rows->desired_groups[0].owner = 3);
	CORRUPTION(rows->desired_groups[1].target = 0xfe);
	CORRUPTION(rows->desired_groups[1].cause = CAUSE_COUNT_);
	CORRUPTION(rows->observed_groups[1].since = HA_TIME_NEVER);
	CORRUPTION(rows->observed_groups[1].state = GROUP_STATE_COUNT_);
	CORRUPTION(rows->observed_resources[4].state = RESOURCE_STATE_COUNT_);
	CORRUPTION(rows->desired_nodes[0].version.epoch = EPOCH_MAX);
	CORRUPTION(rows->desired_nodes[2].incarnation = EPOCH_MAX);
	CORRUPTION(rows->desired_nodes[2].target_state = TARGET_STATE_COUNT_);
	CORRUPTION(rows->desired_nodes[0].power = POWER_ACTION_COUNT_);
	CORRUPTION(rows->desired_groups[1].stopped[0] = 1U << SMALL_LIMITS.n_resources);
	CORRUPTION(rows->desired_groups[1].restarting = 1U << 8);
	CORRUPTION(rows->desired_groups[1].stopped[63] = 1);
	CORRUPTION(rows->observed_monitors[3].status = MONITOR_STATUS_COUNT_);
	CORRUPTION(rows->desired_monitors[0].version.epoch = EPOCH_MAX);
	CORRUPTION(rows->desired_monitors[0].version.epoch = 1,
		   rows->desired_monitors[0].suspended = 8);
	CORRUPTION(rows->desired_monitors[1].version.epoch = 1,
		   rows->desired_monitors[1].failing = 1U << 31);
	CORRUPTION(rows->desired_monitors[2].version.epoch = 1,
		   rows->desired_monitors[2].request.incarnation = EPOCH_MAX);
	CORRUPTION(rows->fences[1].executor = 3, rows->fences[1].executor_epoch = 1);
	CORRUPTION(rows->fences[1].executor = 2, rows->fences[1].executor_epoch = 0);
	CORRUPTION(rows->fences[1].executor = NODE_NONE, rows->fences[1].executor_epoch = 1);
	CORRUPTION(rows->fences[2].executor = 0, rows->fences[2].executor_epoch = EPOCH_MAX);
	CORRUPTION(rows->fences[0].off_incarnation = EPOCH_MAX);
	CORRUPTION(rows->fences[0].state = FENCE_STATE_COUNT_);
	CORRUPTION(rows->fences[2].check = FENCE_CHECK_COUNT_);
	return NULL;
}

static void assert_all_rejected(const char *(*corrupt)(unsigned int i, struct sample *s))
{
	for (unsigned int i = 0;; i++) {
		struct sample *s = make_sample();
		struct hb_cursor cursor = {};
		const char *description = corrupt(i, s);

		if (!description)
			break;
		s->n = hb_wire_encode_heartbeat(&s->v, &SMALL_LIMITS, &s->keys, &cursor,
						s->datagram);
		assert_int_equal(cursor.part, 0);
		if (decode_sample(s, s->datagram, s->n, &SMALL_LIMITS) != HB_DROP_FORMAT)
			fail_msg("accepted: %s", description);
	}
}

TEST(out_of_range_values_are_rejected)
{
	assert_all_rejected(corrupt_header_field);
	assert_all_rejected(corrupt_record_field);
}

/*
 * Tests valid and invalid encodings of monitor and fence records. Each case appends one section to
 * a valid heartbeat without records, so that this section alone decides the result.
 */
TEST(monitor_and_fence_record_encoding)
{
#define ROW(flags, ...)                                                                          \
	{                                                                                        \
		SECTION_MONITORS, 0, 2 + sizeof((uint8_t[]){flags, ##__VA_ARGS__}), 0, 3, flags, \
			##__VA_ARGS__                                                            \
	}
#define FENCE(flags, ...)                                                                      \
	{                                                                                      \
		SECTION_FENCES, 0, 2 + sizeof((uint8_t[]){flags, ##__VA_ARGS__}), 0, 2, flags, \
			##__VA_ARGS__                                                          \
	}
	static const struct {
		uint8_t section[64];
		bool good;
	} cases[] = {
		{ROW(MONITOR_NORMAL), true},
		{ROW(MONITOR_UNUSED | 0x08), true},
		{ROW(0x06), false}, /* Unknown status. */
		{ROW(0x40), false}, /* Unknown flags. */
		{ROW(0x80), false},
		{ROW(0x11, 1, 0), true},  /* With counters. */
		{ROW(0x11, 0, 0), false}, /* Zero counters must be omitted. */
		{ROW(0x11, 1), false},	  /* Truncated counters. */
		{ROW(0x01, 1), false},	  /* A record beyond the last monitor. */
		{ROW(0x21), false},	  /* Truncated desired state. */
		{ROW(0x21, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1,
		     2, 0, 0, 0, 5, 0, 0, 0, 2),
		 true},
		{ROW(0x21, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1,
		     2, 0, 0, 0, 5, 0, 0, 0, 2),
		 false},				 /* Desired state that was never written. */
		{{SECTION_MONITORS, 0, 2, 0, 0}, false}, /* No record. */
		{{SECTION_MONITORS, 0, 1, 0}, false},
		{FENCE(0x28), false},			    /* Unknown check result. */
		{{SECTION_MONITORS, 0, 3, 0, 4, 1}, false}, /* Monitor index out of range. */
		{FENCE(0x00), true},			    /* Empty record. */
		{FENCE(0x24), true},  /* Confirmed, and the check reports an error. */
		{FENCE(0x05), false}, /* Unknown state. */
		{FENCE(0x40, 0, 0, 0, 0, 0, 0, 0, 9, 1), true},
		{FENCE(0x40, 0, 0, 0, 0, 0, 0, 0, 9, 3), false}, /* Unknown node. */
		/* A fence request without an executing node. */
		{FENCE(0x40, 0, 0, 0, 0, 0, 0, 0, 9, 0xff), false},
		/* A fence request without an epoch. */
		{FENCE(0x40, 0, 0, 0, 0, 0, 0, 0, 0, 1), false},
		{FENCE(0x40, 0, 0, 0, 0, 0, 0, 0, 9), false}, /* Truncated. */
		{FENCE(0x80, 0, 0, 0, 0, 0, 0, 0, 9), true},
		{FENCE(0x80, 0, 0, 0, 0, 0, 0, 0, 0), false}, /* A zero value must be omitted. */
		{FENCE(0x80, 0, 0, 0, 0, 0, 0, 0), false},
		{FENCE(0xc0, 0, 0, 0, 0, 0, 0, 0, 9, 1, 0, 0, 0, 0, 0, 0, 0, 9), true},
		{FENCE(0x00, 0), false}, /* A record beyond the last node. */
		{{SECTION_FENCES, 0, 2, 0, 0}, false},
	};
#undef ROW
#undef FENCE
	static struct heartbeat_records rows, scratch;
	struct hb_cursor cursor = {};
	struct rng rng = {8};
	struct heartbeat v, back;
	uint8_t body[HB_BODY_MAX];
	size_t n;

	rng_heartbeat(&rng, &SMALL_LIMITS, false, &rows, &v);
	v.n_groups = v.n_resources = v.n_nodes = v.n_monitors = v.n_fences = v.n_volumes = 0;
	n = hb_wire_body_encode(&v, &SMALL_LIMITS, &cursor, body, sizeof body);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		size_t bytes = SECTION_BYTES + cases[i].section[2];

		memcpy(body + n, cases[i].section, bytes);
		if (hb_wire_body_decode(body, n + bytes, &SMALL_LIMITS, &scratch, &back) !=
		    cases[i].good)
			fail_msg("case %zu", i);
		assert_true(!cases[i].good || back.n_monitors + back.n_fences == 1);
	}
}

TEST(every_drop_reason_has_a_name)
{
	for (int i = 0; i < HB_DROP_REASON_COUNT_; i++)
		assert_non_null(hb_drop_reason_to_string((enum hb_drop_reason)i));
	assert_string_equal(hb_drop_reason_to_string(HB_DROP_REASON_COUNT_), "unknown");
}
