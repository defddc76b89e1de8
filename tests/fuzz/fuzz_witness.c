/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parsers of what a witness and a data node receive or store. The first byte selects the
 * parser. Checksums and seals are corrected, so that the fuzzer gets past them. A witness's core
 * must survive all settings, labels and heartbeats that are accepted, because a crash would
 * disturb the witness's other clusters.
 */
#include "lib/util/digest.h"
#include "lib/util/hex.h"
#include "witness/state_file.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

#define INTERVALS 4

struct witness {
	struct core *core;
	ha_time now;
};

/* Passes an event to the core, completes its writes and encodes its heartbeats. */
static void step_core(struct witness *witness, struct core_event event)
{
	static const struct hb_keys keys = {.n = 1};
	static struct core_actions actions;
	static struct durable_state durable;
	uint8_t datagram[HB_DATAGRAM_MAX];
	bool has_written;

	do {
		core_step(witness->core, &event, witness->now, &actions);
		has_written = false;
		for (size_t i = 0; i < actions.n; i++) {
			if (actions.action[i].type == CORE_ACTION_PERSIST) {
				core_get_durable_state(witness->core, &durable);
				has_written = true;
			} else if (actions.action[i].type == CORE_ACTION_SEND) {
				const struct heartbeat *sent =
					core_build_heartbeat(witness->core, witness->now);

				(void)witness_encode_heartbeat(
					&sent->header, 0, &(struct hb_limits){}, &keys, datagram);
			}
		}
		event = (struct core_event){.type = CORE_EVENT_PERSISTED,
					    .persisted.generation = durable.generation};
	} while (has_written);
}

static void run_core(struct witness *witness, uint64_t interval_us)
{
	for (unsigned int i = 0; i < INTERVALS; i++) {
		step_core(witness, (struct core_event){.type = CORE_EVENT_TICK});
		witness->now = ha_time_add(witness->now, interval_us);
	}
}

/* Each heartbeat is a pause in units of 10 ms, a length and a body. */
static void deliver_heartbeats(struct witness *witness, const struct witness_settings *settings,
			       const uint8_t *data, size_t n)
{
	static struct heartbeat_records records;
	static struct heartbeat decoded, bare;
	const struct hb_limits limits = witness_get_limits("c", settings);
	struct codec r = codec_reader(data, n);

	while (codec_bytes_left(&r) > 0) {
		uint64_t pause_us = codec_get_u8(&r) * 10 * USEC_PER_MSEC;
		size_t length = codec_get_u16(&r);
		const uint8_t *body = codec_advance(&r, length);

		if (!body || !hb_wire_body_decode(body, length, &limits, &records, &decoded))
			continue;
		bare.header = decoded.header;
		bare.header.request = (struct request){};
		bare.header.n_replies = 0;
		witness->now = ha_time_add(witness->now, pause_us);
		step_core(witness, (struct core_event){.type = CORE_EVENT_HEARTBEAT,
						       .heartbeat.heartbeat = &bare});
	}
}

/* The place of the sealed snapshot holds heartbeats, which arrive before and after the offer. */
static void fuzz_offer(const uint8_t *data, size_t n)
{
	static struct witness_transfer again;
	struct sealed_snapshot sealed;
	struct snapshot_offer offer;
	struct witness_settings first;
	struct witness witness = {.now = {USEC_PER_SEC}};

	if (witness_decode_offer(data, n, &offer, &sealed) < 0)
		return;
	witness_prepare_offer(0, &offer, sealed.data, sealed.n, &again);
	assert(again.size == n && memcmp(again.data, data, n) == 0);
	first = offer.settings;
	first.config_hash++; /* The offer then replaces the core. */
	if (core_witness_new(&first, NULL, NULL, witness.now, &witness.core) < 0)
		return;
	run_core(&witness, first.timing.interval_us);
	deliver_heartbeats(&witness, &first, sealed.data, sealed.n / 2);
	offer.base = (struct snapshot_id){};
	offer.witness_incarnation = 1;
	if (core_witness_take_offer(&witness.core, &offer) > 0) {
		run_core(&witness, first.timing.interval_us);
		deliver_heartbeats(&witness, &offer.settings, sealed.data, sealed.n);
	}
	(void)core_free(witness.core);
}

static void fuzz_copy(const uint8_t *data, size_t n)
{
	static const struct hb_keys keys = {.n = 1, .id = {0x01020304}, .key = {{1, 2, 3}}};
	static char text[WITNESS_COPY_MAX];
	struct config_copy copy;

	if (witness_decode_copy(data, n, &copy) >= 0 &&
	    witness_decrypt_config(&copy, 7, &keys, text) >= 0)
		assert(strlen(text) <= copy.n - WITNESS_COPY_OVERHEAD);
}

/* The input is a reply whose one seal is replaced by a valid one. */
static void fuzz_reply(uint8_t *data, size_t n)
{
	static const char *const labels[] = {"witness snapshot", "0000000000000007", NULL};
	static const struct hb_keys keys = {.n = 1, .key = {{1, 2, 3}}};
	static struct witness_snapshot snapshot;
	struct sealed_snapshot sealed;
	uint8_t key[DIGEST_BYTES], *seal;

	fuzz_copy(data, n);
	if (witness_decode_reply(data, n, &sealed) < 0)
		return;
	assert(sealed.data + sealed.n == data + n);
	(void)!witness_unseal_snapshot(&sealed, 7, &keys, &snapshot);
	if (sealed.n <= 1 + DIGEST_BYTES || sealed.data[0] != 1)
		return;
	seal = data + (n - sealed.n) + 1;
	digest_derive_key(keys.key[0], labels, key);
	digest_hmac(key, sizeof key, seal + DIGEST_BYTES, sealed.n - 1 - DIGEST_BYTES, seal);
	assert(witness_unseal_snapshot(&sealed, 7, &keys, &snapshot) != -EKEYREJECTED);
}

static void correct_checksum(uint8_t *data, size_t n)
{
	struct codec w = codec_writer(data, n);

	if (n < 4)
		return;
	(void)codec_advance(&w, n - 4);
	codec_checksum(&w, data);
}

/* The input is used as a text, and then as the bytes of a ticket. */
static void fuzz_ticket(uint8_t *data, size_t n)
{
	char text[2 * WITNESS_TICKET_SIZE], again[WITNESS_TICKET_SIZE];
	struct witness_ticket ticket;

	(void)!witness_decode_ticket((const char *)data, n, &ticket);
	if (n > WITNESS_TICKET_SIZE - 32)
		return;
	correct_checksum(data, n);
	hex_encode(data, n, stpcpy(text, "holdfast-witness-1:"));
	if (witness_decode_ticket(text, strlen(text), &ticket) < 0)
		return;
	assert(!strchr(ticket.cluster_name, '/'));
	witness_encode_ticket(&ticket, again);
	assert(strcmp(text, again) == 0);
}

static void fuzz_state_file(uint8_t *data, size_t n)
{
	static struct witness_file file;
	struct config_copy copies[WITNESS_COPIES];
	struct witness witness = {.now = {USEC_PER_SEC}};

	correct_checksum(data, n);
	if (witness_copies_decode(data, n, copies) >= 0)
		assert(copies[1].data + copies[1].n == data + n - 4);
	if (witness_file_decode(data, n, &file) < 0 || !file.has_state)
		return;
	assert(file.sealed + file.n_sealed == data + n - 4);
	if (core_witness_new(&file.ticket.settings, &file.label, &file.durable, witness.now,
			     &witness.core) < 0)
		return;
	run_core(&witness, file.ticket.settings.timing.interval_us);
	(void)core_free(witness.core);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	uint8_t *copy;

	if (n < 2)
		return 0;
	copy = malloc(n - 1);
	assert(copy);
	memcpy(copy, data + 1, n - 1);
	if (data[0] % 4 == 0)
		fuzz_offer(copy, n - 1);
	else if (data[0] % 4 == 1)
		fuzz_reply(copy, n - 1);
	else if (data[0] % 4 == 2)
		fuzz_ticket(copy, n - 1);
	else
		fuzz_state_file(copy, n - 1);
	free(copy);
	return 0;
}
