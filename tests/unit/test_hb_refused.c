/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Datagrams that are not what they should be, and those of a newer version. */

#include "hb/internal.h"
#include "tests/unit/hb_vector.h"
#include "tests/unit/test.h"

#include <gnutls/crypto.h>

struct sample {
	struct hb_keys keys;
	struct vector v;
	struct vector_rows rows;
	uint8_t datagram[HB_DATAGRAM_MAX];
	size_t n;
};

static struct sample *make_sample(void)
{
	static struct sample s;
	struct rng rng = {42};
	struct hb_cursor cursor = {};

	s.keys = keys_of('1', '2');
	rng_vector(&rng, &SMALL, true, &s.rows, &s.v);
	s.rows.fences[0].check = FENCE_CHECK_NORMAL; /* that section is there, and the last */
	s.n = hb_wire_encode_vector(&s.v, &SMALL, &s.keys, &cursor, s.datagram);
	return &s;
}

static enum hb_refusal decode(const struct sample *s, const uint8_t *data, size_t n,
			      const struct hb_limits *limits)
{
	static struct vector_rows scratch;
	static struct hb_decoded decoded;

	return hb_wire_decode(&(struct hb_datagram){data, n}, limits, &s->keys, &scratch, &decoded);
}

TEST(truncated)
{
	struct sample *s = make_sample();

	for (size_t n = 0; n < s->n; n++) {
		uint8_t *exact = malloc(n); /* so that a sanitizer sees a read beyond */

		assert_true(exact || n == 0);
		if (n > 0)
			memcpy(exact, s->datagram, n);
		assert_int_equal(decode(s, exact, n, &SMALL), HB_REFUSED_SIZE);
		free(exact);
	}
	assert_int_equal(decode(s, s->datagram, s->n, &SMALL), HB_OK);
}

TEST(oversized)
{
	struct sample *s = make_sample();
	static uint8_t large[HB_DATAGRAM_MAX + 100];

	memcpy(large, s->datagram, s->n);
	for (size_t n = s->n + 1; n <= sizeof large; n++)
		assert_int_equal(decode(s, large, n, &SMALL), HB_REFUSED_SIZE);
}

TEST(bit_flips)
{
	struct sample *s = make_sample();
	unsigned int refused[HB_REFUSAL_COUNT_] = {};

	for (size_t bit = 0; bit < s->n * 8; bit++) {
		enum hb_refusal r;

		s->datagram[bit / 8] ^= (uint8_t)(1U << bit % 8);
		r = decode(s, s->datagram, s->n, &SMALL);
		assert_int_not_equal(r, HB_OK);
		refused[r]++;
		s->datagram[bit / 8] ^= (uint8_t)(1U << bit % 8);
	}
	assert_int_equal(refused[HB_REFUSED_MAGIC], 32);
	assert_int_equal(refused[HB_REFUSED_CLUSTER], 64);
	assert_int_equal(refused[HB_REFUSED_VERSION] + refused[HB_REFUSED_OLD], 7);
	assert_int_equal(refused[HB_REFUSED_SIZE], 16);
	assert_int_equal(refused[HB_REFUSED_KEY], 32);
	/* one bit makes another version that we speak */
	assert_int_equal(refused[HB_REFUSED_HMAC], (s->n - 20) * 8 + 9);
}

/* Puts a right length and HMAC on a datagram that a test has changed. */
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

static enum hb_refusal decode_changed(size_t at, uint8_t value)
{
	struct sample *s = make_sample();

	s->datagram[at] = value;
	sign_again(s, s->n);
	return decode(s, s->datagram, s->n, &SMALL);
}

TEST(header)
{
	struct hb_limits other = SMALL;
	struct sample *s = make_sample();

	other.cluster_id++;
	assert_int_equal(decode(s, s->datagram, s->n, &other), HB_REFUSED_CLUSTER);
	s->keys.n = 1;
	assert_int_equal(decode(s, s->datagram, s->n, &SMALL), HB_OK);
	s->keys.id[0]++; /* another key */
	assert_int_equal(decode(s, s->datagram, s->n, &SMALL), HB_REFUSED_KEY);
	s = make_sample();
	s->keys.key[0][31] ^= 1; /* another key with the same id */
	assert_int_equal(decode(s, s->datagram, s->n, &SMALL), HB_REFUSED_HMAC);
	assert_int_equal(decode_changed(4, WIRE_MAJOR + 1), HB_REFUSED_VERSION);
	assert_int_equal(decode_changed(4, WIRE_BEFORE_SITES - 1), HB_REFUSED_OLD);
	assert_int_equal(decode_changed(4, 0), HB_REFUSED_OLD);
	assert_int_equal(decode_changed(5, WIRE_MINOR + 1), HB_OK);
	assert_int_equal(decode_changed(24, 0), HB_REFUSED_FORMAT);
	assert_int_equal(decode_changed(24, 3), HB_REFUSED_FORMAT);
	assert_int_equal(decode_changed(25, SMALL.n_nodes), HB_REFUSED_SENDER);
	assert_int_equal(decode_changed(25, 0xff), HB_REFUSED_SENDER);
	assert_int_equal(decode_changed(25, 0), HB_OK);
}

/* A sender of a newer minor version: one more section, also right after the known ones. */
TEST(unknown_section)
{
	struct sample *s = make_sample();
	size_t end = s->n - WIRE_MAC_BYTES;
	static const uint8_t extra[] = {200, 0, 5, 'h', 'e', 'l', 'l', 'o'};
	static const uint8_t again[] = {SECTION_FENCES, 0, 3, 0, 0, 0x10};

	memcpy(s->datagram + end, extra, sizeof extra);
	s->datagram[5] = WIRE_MINOR + 1;
	sign_again(s, s->n + sizeof extra);
	assert_int_equal(decode(s, s->datagram, s->n, &SMALL), HB_OK);
	s->datagram[end + 2] = 6; /* longer than the datagram */
	sign_again(s, s->n);
	assert_int_equal(decode(s, s->datagram, s->n, &SMALL), HB_REFUSED_FORMAT);
	s->datagram[end + 2] = 4; /* one byte is left over: not even a section */
	sign_again(s, s->n);
	assert_int_equal(decode(s, s->datagram, s->n, &SMALL), HB_REFUSED_FORMAT);
	memcpy(s->datagram + end, again, sizeof again);
	sign_again(s, end + sizeof again + WIRE_MAC_BYTES);
	assert_int_equal(decode(s, s->datagram, s->n, &SMALL), HB_REFUSED_FORMAT);
	memcpy(s->datagram + end, extra, sizeof extra);
	memcpy(s->datagram + end + sizeof extra, extra, sizeof extra); /* an unknown one twice */
	sign_again(s, end + 2 * sizeof extra + WIRE_MAC_BYTES);
	assert_int_equal(decode(s, s->datagram, s->n, &SMALL), HB_REFUSED_FORMAT);
}

/* Appends section 11 with `bytes` of contents, and decodes the datagram. */
static enum hb_refusal decode_with_macs(uint8_t bytes)
{
	struct sample *s = make_sample();
	size_t end = s->n - WIRE_MAC_BYTES;

	memcpy(s->datagram + end, (const uint8_t[]){SECTION_MACS, 0, bytes}, SECTION_BYTES);
	memset(s->datagram + end + SECTION_BYTES, 2, bytes);
	sign_again(s, s->n + SECTION_BYTES + bytes);
	return decode(s, s->datagram, s->n, &SMALL);
}

TEST(macs)
{
	assert_int_equal(decode_with_macs(MAC_LIST_BYTES), HB_OK);
	assert_int_equal(decode_with_macs(MAC_LIST_MAX * MAC_LIST_BYTES), HB_OK);
	assert_int_equal(decode_with_macs(0), HB_REFUSED_FORMAT);
	assert_int_equal(decode_with_macs(MAC_LIST_BYTES + 1), HB_REFUSED_FORMAT);
	assert_int_equal(decode_with_macs((MAC_LIST_MAX + 1) * MAC_LIST_BYTES), HB_REFUSED_FORMAT);
}

/* The last section as a release reads it that does not know it: the rest counts. */
TEST(unknown_skipped)
{
	struct sample *s = make_sample();
	struct hb_limits other = SMALL;
	static struct vector_rows scratch;
	static struct hb_decoded d;
	size_t at = WIRE_HEADER_BYTES + WIRE_ORIGIN_BYTES;

	other.objects_hash++; /* rule C3: nodes are the same, so these rows mean the same */
	assert_int_equal(hb_wire_decode(&(struct hb_datagram){s->datagram, s->n}, &other, &s->keys,
					&scratch, &d),
			 HB_OK);
	assert_int_equal(d.vector.n_fences, SMALL.n_nodes);
	assert_int_equal(d.vector.n_monitors, 0);
	while (s->datagram[at] != SECTION_VOLUMES) {
		at += SECTION_BYTES + ((size_t)s->datagram[at + 1] << 8 | s->datagram[at + 2]);
		assert_true(at < s->n - WIRE_MAC_BYTES);
	}
	s->datagram[at] = UINT8_MAX;
	sign_again(s, s->n);
	assert_int_equal(hb_wire_decode(&(struct hb_datagram){s->datagram, s->n}, &SMALL, &s->keys,
					&scratch, &d),
			 HB_OK);
	assert_int_equal(d.vector.n_volumes, 0);
	assert_int_equal(d.vector.n_fences, SMALL.n_nodes);
	assert_int_equal(d.vector.n_monitors, SMALL.n_monitors);
	assert_same_head(&s->v.head, &d.vector.head);
}

/* Breaks the `i`th rule, and returns how; the encoder writes what it is given. */
#define BROKEN(...)                          \
	do {                                 \
		if (i-- == 0) {              \
			__VA_ARGS__;         \
			return #__VA_ARGS__; \
		}                            \
	} while (0)

static const char *spoil_head(unsigned int i, struct sample *s)
{
	struct vector *v = &s->v;

	BROKEN(v->head.incarnation = 0);
	BROKEN(v->head.incarnation = EPOCH_MAX);
	BROKEN(v->head.sequence = EPOCH_MAX);
	BROKEN(v->head.stamp = HA_TIME_NEVER);
	BROKEN(v->head.promised = EPOCH_MAX);
	BROKEN(v->head.accepted.epoch = UINT64_MAX);
	BROKEN(v->head.accepted.members |= node_bit(3));
	BROKEN(v->head.installed.members |= node_bit(31));
	BROKEN(v->head.installed = (struct view){.epoch = 1, .members = 3, .coordinator = 2});
	BROKEN(v->head.installed = (struct view){.epoch = 0, .members = 0, .coordinator = 3});
	BROKEN(v->head.wanted = 8);
	BROKEN(v->head.quarantined = 8);
	BROKEN(v->head.released = 8);
	BROKEN(v->head.lease_us = UINT64_MAX);
	BROKEN(v->head.lease_epoch = EPOCH_MAX);
	BROKEN(v->head.accepted = (struct view){.epoch = 0, .members = 1, .coordinator = 0});
	BROKEN(v->head.mode = NODE_MODE_UNKNOWN);
	BROKEN(v->head.mode = NODE_MODE_COUNT_);
	BROKEN(v->head.n_peers = 0);
	BROKEN(v->head.n_peers = 2); /* another member is the third */
	BROKEN(v->head.peer[2].incarnation = EPOCH_MAX);
	BROKEN(v->head.peer[0].stamp = HA_TIME_NEVER);
	BROKEN(v->head.request.kind = REQUEST_KIND_COUNT_);
	BROKEN(v->head.request.target = 3);
	BROKEN(v->head.request.id = (struct request_id){.number = 1, .node = NODE_NONE});
	BROKEN(v->head.request.kind = REQUEST_GROUP_MOVE, v->head.request.group = SMALL.n_groups);
	BROKEN(v->head.answers[2].code = ANSWER_CODE_COUNT_);
	BROKEN(v->head.answers[0].id = (struct request_id){.number = 0, .node = 3});
	BROKEN(v->head.n_answers = 4);
	BROKEN(v->first_group = 1);
	BROKEN(v->first_resource = 0xffff);
	BROKEN(v->first_node = 1);
	BROKEN(v->head.timeout_us = UINT64_MAX);
	BROKEN(v->head.ratio_left_us = RATIO_TIME_MAX_US + 1);
	BROKEN(v->head.cluster.version.epoch = EPOCH_MAX);
	BROKEN(v->head.cluster.request = (struct request_id){.number = 1, .node = 3});
	BROKEN(v->head.cluster.mode = CLUSTER_MODE_COUNT_);
	BROKEN(v->head.cluster.ratio = RATIO_MAX + 1);
	BROKEN(v->head.cluster.config_generation = EPOCH_MAX);
	BROKEN(v->head.request = (struct request){.kind = REQUEST_RESOURCE_STOP,
						  .object = SMALL.n_resources});
	BROKEN(v->head.request =
		       (struct request){.kind = REQUEST_MONITOR_FAIL, .object = SMALL.n_monitors});
	BROKEN(v->first_monitor = 1);
	/* rule X11: done where it was entered */
	BROKEN(v->head.request = (struct request){.kind = REQUEST_FENCE_CONFIRM});
	BROKEN(v->first_fence = 1);
	return NULL;
}

static const char *spoil_rows(unsigned int i, struct sample *s)
{
	struct vector_rows *rows = &s->rows;

	BROKEN(rows->group_intents[1].version.epoch = EPOCH_MAX);
	BROKEN(rows->group_intents[0].request.incarnation = EPOCH_MAX);
	BROKEN(rows->group_intents[0].wanted = WANTED_COUNT_);
	BROKEN(rows->group_intents[0].owner = 3);
	BROKEN(rows->group_intents[1].target = 0xfe);
	BROKEN(rows->group_intents[1].cause = CAUSE_COUNT_);
	BROKEN(rows->group_actuals[1].since = HA_TIME_NEVER);
	BROKEN(rows->group_actuals[1].state = GROUP_STATE_COUNT_);
	BROKEN(rows->resource_actuals[4].state = RESOURCE_STATE_COUNT_);
	BROKEN(rows->node_intents[0].version.epoch = EPOCH_MAX);
	BROKEN(rows->node_intents[2].incarnation = EPOCH_MAX);
	BROKEN(rows->node_intents[2].wanted = WANTED_COUNT_);
	BROKEN(rows->node_intents[0].power = POWER_ACTION_COUNT_);
	BROKEN(rows->group_intents[1].stopped[0] = 1U << SMALL.n_resources);
	BROKEN(rows->group_intents[1].stopped[63] = 1);
	BROKEN(rows->monitor_actuals[3].status = MONITOR_STATUS_COUNT_);
	BROKEN(rows->monitor_intents[0].version.epoch = EPOCH_MAX);
	BROKEN(rows->monitor_intents[0].version.epoch = 1, rows->monitor_intents[0].suspended = 8);
	BROKEN(rows->monitor_intents[1].version.epoch = 1,
	       rows->monitor_intents[1].failing = 1U << 31);
	BROKEN(rows->monitor_intents[2].version.epoch = 1,
	       rows->monitor_intents[2].request.incarnation = EPOCH_MAX);
	BROKEN(rows->fences[1].by = 3, rows->fences[1].by_epoch = 1);
	BROKEN(rows->fences[1].by = 2, rows->fences[1].by_epoch = 0);
	BROKEN(rows->fences[1].by = NODE_NONE, rows->fences[1].by_epoch = 1);
	BROKEN(rows->fences[2].by = 0, rows->fences[2].by_epoch = EPOCH_MAX);
	BROKEN(rows->fences[0].off = EPOCH_MAX);
	BROKEN(rows->fences[0].state = FENCE_STATE_COUNT_);
	BROKEN(rows->fences[2].check = FENCE_CHECK_COUNT_);
	return NULL;
}

static void refuse_all(const char *(*spoil)(unsigned int i, struct sample *s))
{
	for (unsigned int i = 0;; i++) {
		struct sample *s = make_sample();
		struct hb_cursor cursor = {};
		const char *what = spoil(i, s);

		if (!what)
			break;
		s->n = hb_wire_encode_vector(&s->v, &SMALL, &s->keys, &cursor, s->datagram);
		assert_int_equal(cursor.part, 0);
		if (decode(s, s->datagram, s->n, &SMALL) != HB_REFUSED_FORMAT)
			fail_msg("accepted: %s", what);
	}
}

TEST(out_of_range)
{
	refuse_all(spoil_head);
	refuse_all(spoil_rows);
}

/* One section behind a good vector without rows, which alone decides. */
TEST(row_bytes)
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
		{ROW(0x06), false}, /* no such status */
		{ROW(0x40), false}, /* unknown flags */
		{ROW(0x80), false},
		{ROW(0x11, 1, 0), true},  /* counters */
		{ROW(0x11, 0, 0), false}, /* that need not be there */
		{ROW(0x11, 1), false},	  /* or are cut off */
		{ROW(0x01, 1), false},	  /* a row behind the last monitor */
		{ROW(0x21), false},	  /* a cut off intent */
		{ROW(0x21, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1,
		     2, 0, 0, 0, 5, 0, 0, 0, 2),
		 true},
		{ROW(0x21, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1,
		     2, 0, 0, 0, 5, 0, 0, 0, 2),
		 false},				 /* that nobody wrote */
		{{SECTION_MONITORS, 0, 2, 0, 0}, false}, /* no row */
		{{SECTION_MONITORS, 0, 1, 0}, false},
		{FENCE(0x28), false},			    /* no such check */
		{{SECTION_MONITORS, 0, 3, 0, 4, 1}, false}, /* none of the monitors */
		{FENCE(0x00), true},			    /* nothing to say */
		{FENCE(0x24), true},			    /* confirmed, check says error */
		{FENCE(0x05), false},			    /* no such state */
		{FENCE(0x40, 0, 0, 0, 0, 0, 0, 0, 9, 1), true},
		{FENCE(0x40, 0, 0, 0, 0, 0, 0, 0, 9, 3), false},    /* no such node */
		{FENCE(0x40, 0, 0, 0, 0, 0, 0, 0, 9, 0xff), false}, /* an order to nobody */
		{FENCE(0x40, 0, 0, 0, 0, 0, 0, 0, 0, 1), false},    /* of no view */
		{FENCE(0x40, 0, 0, 0, 0, 0, 0, 0, 9), false},	    /* cut off */
		{FENCE(0x80, 0, 0, 0, 0, 0, 0, 0, 9), true},
		{FENCE(0x80, 0, 0, 0, 0, 0, 0, 0, 0), false}, /* that need not be there */
		{FENCE(0x80, 0, 0, 0, 0, 0, 0, 0), false},
		{FENCE(0xc0, 0, 0, 0, 0, 0, 0, 0, 9, 1, 0, 0, 0, 0, 0, 0, 0, 9), true},
		{FENCE(0x00, 0), false}, /* a row behind the last node */
		{{SECTION_FENCES, 0, 2, 0, 0}, false},
	};
#undef ROW
#undef FENCE
	static struct vector_rows rows, scratch;
	struct hb_cursor cursor = {};
	struct rng rng = {8};
	struct vector v, back;
	uint8_t body[HB_BODY_MAX];
	size_t n;

	rng_vector(&rng, &SMALL, false, &rows, &v);
	v.n_groups = v.n_resources = v.n_nodes = v.n_monitors = v.n_fences = v.n_volumes = 0;
	n = hb_wire_body_encode(&v, &SMALL, &cursor, body, sizeof body);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		size_t bytes = SECTION_BYTES + cases[i].section[2];

		memcpy(body + n, cases[i].section, bytes);
		if (hb_wire_body_decode(body, n + bytes, &SMALL, &scratch, &back) != cases[i].good)
			fail_msg("case %zu", i);
		assert_true(!cases[i].good || back.n_monitors + back.n_fences == 1);
	}
}

TEST(names)
{
	for (int i = 0; i < HB_REFUSAL_COUNT_; i++)
		assert_non_null(hb_refusal_to_string((enum hb_refusal)i));
	assert_string_equal(hb_refusal_to_string(HB_REFUSAL_COUNT_), "unknown");
}
