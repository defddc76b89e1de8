/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Encodes and decodes the results of fence verification. */
#include "agent/daemon/fence/ledger.h"

#include "lib/util/codec.h"
#include "lib/util/hex.h"

#include <errno.h>

#define LEDGER_MAGIC	   "HFfence1"
#define LEDGER_BYTES	   ((FENCE_LEDGER_SIZE - 2) / 2)
#define CHECKSUM_SIZE	   4
#define REPORT_HEADER_SIZE 10 /* bytes before the part that the digest covers */

/* ---- fingerprints ---- */

static uint64_t hash_text(uint64_t hash, const char *text)
{
	return hash64(hash, text, strlen(text) + 1);
}

/*
 * Adds a list of strings to `hash`. Their hashes are summed, so the result does not depend on their
 * order in the configuration file.
 */
static uint64_t hash_unordered_strings(uint64_t hash, char *const *entries)
{
	uint64_t sum = 0;

	for (size_t i = 0; entries && entries[i]; i++)
		sum += hash64_u64(HASH64_INIT, hash_text(HASH64_INIT, entries[i]));
	return hash64_u64(hash, sum);
}

/*
 * The fencing timeout is not part of the fingerprint, so that it can be raised while the target is
 * down without losing the verification.
 */
uint64_t fence_level_fingerprint(const struct config *config, uint8_t target, uint8_t level)
{
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
	uint8_t n = config_list_fence_outlets(config, &config->nodes[target].fence[level], outlets);
	uint64_t hash = hash_text(HASH64_INIT, config->nodes[target].name);

	for (uint8_t i = 0; i < n; i++) {
		const struct fence_device_config *device = outlets[i].device;

		hash = hash_text(hash_text(hash, device->agent), outlets[i].plug);
		hash = hash64_u64(hash64_u64(hash, device->cuts), device->check_identity);
		hash = hash_unordered_strings(hash_unordered_strings(hash, device->parameters),
					      device->secrets);
	}
	return hash;
}

/* ---- the ledger ---- */

/* Returns `n` if it is at most `max`. Otherwise marks the codec as failed and returns 0. */
static size_t check_count_limit(struct codec *c, size_t n, size_t max)
{
	codec_validate(c, n <= max);
	return n <= max ? n : 0;
}

static void serialize_identity(struct codec *c, struct fence_identity *identity)
{
	codec_bytes(c, identity->uuid, sizeof identity->uuid);
	codec_u64(c, &identity->serials[0]);
	codec_u64(c, &identity->serials[1]);
}

static void serialize_evidence(struct codec *c, struct fence_evidence *evidence)
{
	codec_u32(c, &evidence->test_number);
	codec_u8(c, &evidence->test);
	codec_validate(c, evidence->test <= FENCE_TEST_NOT_PASSED);
	codec_u8(c, &evidence->n_devices);
	for (size_t i = 0; i < check_count_limit(c, evidence->n_devices, FENCE_LEVEL_DEVICES_MAX);
	     i++) {
		codec_u8(c, &evidence->device[i]);
		codec_validate(c, evidence->device[i] <= FENCE_IDENTIFIED &&
					  evidence->device[i] != FENCE_TEST_FAILED);
	}
}

/* The durations are omitted while all are zero. */
static void serialize_ledger_durations(struct codec *c, struct fence_ledger *ledger)
{
	size_t n = check_count_limit(c, ledger->n_levels, (size_t)FENCE_LEDGER_LEVELS);
	bool present = c->is_reader && codec_bytes_left(c) > CHECKSUM_SIZE, any = false;

	for (size_t i = 0; i < n; i++)
		present = present || ledger->levels[i].off_s;
	for (size_t i = 0; present && i < n; i++) {
		codec_u8(c, &ledger->levels[i].off_s);
		any = any || ledger->levels[i].off_s;
	}
	codec_validate(c, present == any);
}

static void serialize_ledger(struct codec *c, struct fence_ledger *ledger)
{
	const uint8_t *start = c->at;

	codec_magic(c, LEDGER_MAGIC);
	codec_u8(c, &ledger->n_nodes);
	for (size_t i = 0; i < check_count_limit(c, ledger->n_nodes, NODES_MAX); i++) {
		codec_u64(c, &ledger->nodes[i].name_hash);
		serialize_identity(c, &ledger->nodes[i].identity);
	}
	codec_u16(c, &ledger->n_levels);
	for (size_t i = 0; i < check_count_limit(c, ledger->n_levels, (size_t)FENCE_LEDGER_LEVELS);
	     i++) {
		codec_u64(c, &ledger->levels[i].fingerprint);
		serialize_evidence(c, &ledger->levels[i].evidence);
	}
	serialize_ledger_durations(c, ledger);
	codec_checksum(c, start);
}

_Static_assert(15 + NODES_MAX * 40 + FENCE_LEDGER_LEVELS * (15 + FENCE_LEVEL_DEVICES_MAX) <=
		       LEDGER_BYTES,
	       "the largest ledger fits");

void fence_ledger_format(const struct fence_ledger *ledger, char ret[FENCE_LEDGER_SIZE])
{
	uint8_t bytes[LEDGER_BYTES];
	struct codec c = codec_writer(bytes, sizeof bytes);
	size_t n;

	serialize_ledger(&c, codec_unconst(ledger));
	n = sizeof bytes - codec_bytes_left(&c);
	hex_encode(bytes, n, ret);
	memcpy(ret + 2 * n, "\n", 2);
}

int fence_ledger_parse(const char *text, size_t n, struct fence_ledger *ret)
{
	char digits[FENCE_LEDGER_SIZE] = "";
	uint8_t bytes[LEDGER_BYTES] = {0};
	struct codec c;

	*ret = (struct fence_ledger){0};
	if (n % 2 == 0 || n / 2 > sizeof bytes || text[n - 1] != '\n')
		return -EBADMSG;
	memcpy(digits, text, n - 1);
	if (hex_decode(digits, n / 2, bytes) < 0)
		return -EBADMSG;
	c = codec_reader(bytes, n / 2);
	serialize_ledger(&c, ret);
	if (!c.failed && codec_bytes_left(&c) == 0)
		return 0;
	*ret = (struct fence_ledger){0};
	return -EBADMSG;
}

/* ---- reports ---- */

static void serialize_finding(struct codec *c, struct fence_finding *finding)
{
	codec_u8(c, &finding->verification);
	codec_u8(c, &finding->fault);
	codec_u8(c, &finding->controls);
	codec_validate(c,
		       finding->verification < FENCE_VERIFICATION_COUNT_ &&
			       finding->fault <= FENCE_TEST_FAILED &&
			       (finding->controls < NODES_MAX || finding->controls == NODE_NONE));
}

/* The durations are omitted while all are zero. */
static void serialize_report_durations(struct codec *c, struct fence_report *report)
{
	size_t n = check_count_limit(c, report->n_nodes, NODES_MAX);
	bool present = c->is_reader && codec_bytes_left(c) >= n;

	for (size_t i = 0; i < n; i++)
		present = present || report->findings[i].off_s;
	for (size_t i = 0; present && i < n; i++)
		codec_u8(c, &report->findings[i].off_s);
}

static void serialize_report(struct codec *c, struct fence_report *report)
{
	uint8_t format = FENCE_REPORT_FORMAT;

	codec_u8(c, &format);
	codec_validate(c, format == FENCE_REPORT_FORMAT);
	codec_bool(c, &report->wants_reply);
	codec_u64(c, &report->acknowledges);
	serialize_identity(c, &report->identity);
	codec_u8(c, &report->n_nodes);
	for (size_t i = 0; i < check_count_limit(c, report->n_nodes, NODES_MAX); i++)
		serialize_finding(c, &report->findings[i]);
	codec_u8(c, &report->n_tests);
	for (size_t i = 0; i < check_count_limit(c, report->n_tests, FENCE_REPORT_TESTS); i++) {
		codec_u64(c, &report->tests[i].fingerprint);
		codec_u32(c, &report->tests[i].number);
		codec_u8(c, &report->tests[i].result);
		codec_validate(c, report->tests[i].result <= FENCE_TEST_NOT_PASSED);
	}
	serialize_report_durations(c, report);
}

_Static_assert(REPORT_HEADER_SIZE + 34 + NODES_MAX * 4 + FENCE_REPORT_TESTS * 13 <=
		       FENCE_REPORT_SIZE,
	       "the largest report fits");

static uint64_t compute_report_digest(const uint8_t *data, size_t n)
{
	return hash64(HASH64_INIT, data + REPORT_HEADER_SIZE, n - REPORT_HEADER_SIZE) | 1;
}

size_t fence_report_encode(struct fence_report *report, uint8_t ret[FENCE_REPORT_SIZE])
{
	struct codec c = codec_writer(ret, FENCE_REPORT_SIZE);
	size_t n;

	serialize_report(&c, report);
	n = FENCE_REPORT_SIZE - codec_bytes_left(&c);
	report->digest = compute_report_digest(ret, n);
	return n;
}

/* Further bytes at the end are ignored: a newer version may append fields. */
int fence_report_decode(const void *data, size_t n, struct fence_report *ret)
{
	struct codec c = codec_reader(data, n);

	*ret = (struct fence_report){0};
	serialize_report(&c, ret);
	if (c.failed)
		return -EBADMSG;
	ret->digest = compute_report_digest(data, n);
	return 0;
}
