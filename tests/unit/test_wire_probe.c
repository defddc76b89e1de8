/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the probe codec against independently generated vectors, and every reason to reject a
 * reply.
 */

#include "tests/unit/hb_probe.h"
#include "tests/unit/test.h"

#define SELF 2
#define PEER 5

static const struct hb_probe_route ROUTE = {.cluster_id = 77, .from = SELF, .to = PEER, .link = 3};
static const struct bpf_probe_request PROBE = {.incarnation = 7,
					       .stamp = {1000001},
					       .lease_epoch = 12,
					       .installed = 13,
					       .to_incarnation = 1000,
					       .token = 5ULL << 52 | 999,
					       .lease_us = 400000,
					       .grant = true,
					       .excluded = true};
static const struct bpf_probe_reply REPLY = {.incarnation = 7,
					     .stamp = {1000001},
					     .from_incarnation = 1000,
					     .token = 6ULL << 52 | 555,
					     .lease_us = 400001,
					     .lease_epoch = 14,
					     .progress = 15,
					     .age_us = 16,
					     .from = PEER,
					     .grant = true,
					     .daemon_gone = true,
					     .lease_valid = true};

/* Generated from the values above with Python's hmac and struct modules and `openssl mac`. */
static const char PROBE_HEX[] =
	"48466b7001010205000000000000004d02d449a303030000000000000000000700000000000f4241"
	"000000000000000c000000000000000d00000000000003e800500000000003e70000000000061a80"
	"000000000000000000000000000000000000000000000000add82dbd03b4987eb6fe4710a6b7cfbf";
static const char REPLY_HEX[] =
	"48466b7001020502000000000000004d02d449a3030d0000000000000000000700000000000f4241"
	"000000000000000c000000000000000d00000000000003e8006000000000022b0000000000061a81"
	"000000000000000e000000000000000f000000000000001086f4a57ffb43203a998254462c9f0d3b";

static void unhex(const char *hex, uint8_t *out)
{
	for (; *hex; hex += 2)
		*out++ = (uint8_t)strtoul((char[]){hex[0], hex[1], 0}, NULL, 16);
}

static struct hb_keys make_keys(char first, char second)
{
	char text[130], error[HB_ERROR_SIZE];
	struct hb_keys keys;

	memset(text, first, 64);
	text[64] = '\n';
	memset(text + 65, second, 64);
	assert_int_equal(hb_keys_parse(text, second ? 129 : 65, &keys, error), 0);
	return keys;
}

static struct hb_probe_keys derive_probe_keys(char first, char second)
{
	struct hb_keys keys = make_keys(first, second);
	struct hb_probe_keys ret;

	hb_probe_keys_derive(&keys, &ret);
	return ret;
}

static enum hb_drop_reason decode_reply(const uint8_t *data, size_t n,
					const struct hb_probe_keys *keys)
{
	struct bpf_probe_reply answer;

	return hb_probe_decode_reply(&(struct hb_datagram){data, n}, &ROUTE, keys, &answer);
}

static void make_reply(uint8_t data[HB_PROBE_BYTES], const struct hb_probe_keys *keys)
{
	hb_probe_encode(&ROUTE, &PROBE, keys, data);
	probe_make_answer(data, &REPLY, keys);
}

/* The vectors come from the SipHash reference code and `openssl mac ... SIPHASH`. */
TEST(siphash_test_vectors)
{
	static const struct {
		uint32_t words;
		const char *hex;
	} vectors[] = {
		{0, "a3817f04ba25a8e66df67214c7550293"},
		{1, "3b62a9ba6258f5610f83e264f31497b4"},
		{13, "09214230d5748db1f1a3f029cc6bc44e"},
	};
	uint8_t bytes[104], want[16];
	__u64 words[13], key[2], mac[2];

	for (uint8_t i = 0; i < sizeof bytes; i++)
		bytes[i] = i;
	memcpy(words, bytes, sizeof words);
	key[0] = le64toh(words[0]);
	key[1] = le64toh(words[1]);
	for (size_t i = 0; i < sizeof vectors / sizeof *vectors; i++) {
		unhex(vectors[i].hex, want);
		siphash_128(words, vectors[i].words, key, mac);
		assert_memory_equal(mac, want, sizeof want);
	}
}

TEST(encoding_matches_test_vectors)
{
	struct hb_probe_keys keys = derive_probe_keys('1', 0);
	uint8_t want[HB_PROBE_BYTES], data[HB_PROBE_BYTES];
	struct bpf_probe_reply answer;

	unhex(PROBE_HEX, want);
	hb_probe_encode(&ROUTE, &PROBE, &keys, data);
	assert_memory_equal(data, want, sizeof want);
	assert_true(hb_is_probe_datagram(data, sizeof data));
	assert_false(hb_is_probe_datagram(data, 3));
	unhex(REPLY_HEX, want);
	assert_int_equal(hb_probe_decode_reply(&(struct hb_datagram){want, sizeof want}, &ROUTE,
					       &keys, &answer),
			 HB_OK);
	assert_memory_equal(&answer, &REPLY, offsetof(struct bpf_probe_reply, lease_valid) + 1);
	probe_make_answer(data, &REPLY, &keys);
	assert_memory_equal(data, want, sizeof want);
}

/* Without a grant, the token and the lease duration are not sent. */
TEST(grant_fields_are_zero_without_grant)
{
	struct hb_probe_keys keys = derive_probe_keys('1', 0);
	struct bpf_probe_request probe = PROBE;
	uint8_t data[HB_PROBE_BYTES];

	probe.grant = probe.excluded = false;
	hb_probe_encode(&ROUTE, &probe, &keys, data);
	assert_int_equal(data[PROBE_AT_FLAGS], 0);
	assert_int_equal(probe_get(data, PROBE_AT_TOKEN), 0);
	assert_int_equal(probe_get(data, PROBE_AT_LEASE), 0);
}

TEST(every_bit_is_verified)
{
	struct hb_probe_keys keys = derive_probe_keys('1', 0);
	uint8_t data[HB_PROBE_BYTES];

	make_reply(data, &keys);
	assert_int_equal(decode_reply(data, sizeof data, &keys), HB_OK);
	for (size_t bit = 0; bit < 8 * sizeof data; bit++) {
		data[bit / 8] ^= (uint8_t)(1U << bit % 8);
		assert_int_not_equal(decode_reply(data, sizeof data, &keys), HB_OK);
		data[bit / 8] ^= (uint8_t)(1U << bit % 8);
	}
	for (size_t n = 0; n < sizeof data; n++)
		assert_int_equal(decode_reply(data, n, &keys),
				 n < 4 ? HB_DROP_MAGIC : HB_DROP_SIZE);
}

/* Sets byte `at` to `v` and signs the reply again, as a holder of the key could. */
static enum hb_drop_reason decode_with_byte(enum probe_at at, uint8_t v)
{
	struct hb_probe_keys keys = derive_probe_keys('1', 0);
	uint8_t data[HB_PROBE_BYTES];

	make_reply(data, &keys);
	data[at] = v;
	probe_sign(data, &keys);
	return decode_reply(data, sizeof data, &keys);
}

static enum hb_drop_reason decode_with_number(enum probe_at at, uint64_t v)
{
	struct hb_probe_keys keys = derive_probe_keys('1', 0);
	uint8_t data[HB_PROBE_BYTES];

	make_reply(data, &keys);
	probe_put(data, at, v);
	probe_sign(data, &keys);
	return decode_reply(data, sizeof data, &keys);
}

TEST(invalid_replies_are_rejected)
{
	static const enum probe_at numbers[] = {
		PROBE_AT_INCARNATION,	 PROBE_AT_STAMP,	  PROBE_AT_LEASE_EPOCH,
		PROBE_AT_ACCEPTED,	 PROBE_AT_TO_INCARNATION, PROBE_AT_LEASE,
		PROBE_AT_TO_LEASE_EPOCH, PROBE_AT_PROGRESS,	  PROBE_AT_AGE,
	};

	assert_int_equal(decode_with_byte(0, 'h'), HB_DROP_MAGIC);
	assert_int_equal(decode_with_byte(PROBE_AT_VERSION, 2), HB_DROP_VERSION);
	assert_int_equal(decode_with_number(PROBE_AT_CLUSTER, 78), HB_DROP_CLUSTER);
	assert_int_equal(decode_with_byte(PROBE_AT_KEY, 0xff), HB_DROP_KEY);
	assert_int_equal(decode_with_byte(PROBE_AT_TYPE, 1), HB_DROP_PROBE);
	assert_int_equal(decode_with_byte(PROBE_AT_TYPE, 0), HB_DROP_FORMAT);
	assert_int_equal(decode_with_byte(PROBE_AT_TYPE, 3), HB_DROP_FORMAT);
	assert_int_equal(decode_with_byte(PROBE_AT_FROM, SELF), HB_DROP_SENDER);
	assert_int_equal(decode_with_byte(PROBE_AT_FROM, PEER + 1), HB_DROP_SENDER);
	assert_int_equal(decode_with_byte(PROBE_AT_TO, PEER), HB_DROP_SENDER);
	assert_int_equal(decode_with_byte(PROBE_AT_LINK, 2), HB_DROP_SENDER);
	/* This flag is valid only in probes, not in replies. */
	assert_int_equal(decode_with_byte(PROBE_AT_FLAGS, 0x02), HB_DROP_FORMAT);
	assert_int_equal(decode_with_byte(PROBE_AT_FLAGS, 0x10), HB_DROP_FORMAT);
	/* A reply must not have lease_us without a grant. */
	assert_int_equal(decode_with_byte(PROBE_AT_FLAGS, 0x08), HB_DROP_FORMAT);
	assert_int_equal(decode_with_byte(PROBE_AT_PAD, 1), HB_DROP_FORMAT);
	assert_int_equal(decode_with_number(PROBE_AT_INCARNATION, 0), HB_DROP_FORMAT);
	assert_int_equal(decode_with_number(PROBE_AT_TO_INCARNATION, 0), HB_DROP_FORMAT);
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
		assert_int_equal(decode_with_number(numbers[i], EPOCH_MAX), HB_DROP_FORMAT);
		assert_int_equal(decode_with_number(numbers[i], EPOCH_MAX - 1), HB_OK);
	}
	/* The token is opaque, so any value is accepted. */
	assert_int_equal(decode_with_number(PROBE_AT_TOKEN, UINT64_MAX), HB_OK);
}

/* A node's own probe that is sent back to it must not pass as a probe from a peer. */
TEST(reflected_probe_is_rejected)
{
	struct hb_probe_keys keys = derive_probe_keys('1', 0);
	uint8_t data[HB_PROBE_BYTES];

	hb_probe_encode(&ROUTE, &PROBE, &keys, data);
	assert_int_equal(decode_reply(data, sizeof data, &keys), HB_DROP_SENDER);
}

TEST(key_rotation)
{
	struct hb_probe_keys old = derive_probe_keys('1', 0), both = derive_probe_keys('2', '1'),
			     new = derive_probe_keys('2', 0);
	uint8_t data[HB_PROBE_BYTES];

	assert_int_equal(both.n, 2);
	assert_int_equal(both.sign, 0);
	make_reply(data, &old);
	assert_int_equal(decode_reply(data, sizeof data, &both), HB_OK);
	assert_int_equal(decode_reply(data, sizeof data, &new), HB_DROP_KEY);
	make_reply(data, &both);
	assert_int_equal(decode_reply(data, sizeof data, &new), HB_OK);
	assert_int_equal(decode_reply(data, sizeof data, &old), HB_DROP_KEY);
	both.sign = 1;
	hb_probe_encode(&ROUTE, &PROBE, &both, data);
	probe_make_answer(data, &REPLY, &both);
	assert_int_equal(decode_reply(data, sizeof data, &old), HB_OK);
	new.id[0] = old.id[0]; /* the ID of one key with the signature of another */
	make_reply(data, &new);
	assert_int_equal(decode_reply(data, sizeof data, &old), HB_DROP_HMAC);
	new.n = 0; /* no signing key */
	hb_probe_encode(&ROUTE, &PROBE, &new, data);
	assert_int_equal(probe_get(data, PROBE_AT_MAC), 0);
	assert_int_equal(decode_reply(data, sizeof data, &new), HB_DROP_KEY);
}
