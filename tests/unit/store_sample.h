/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_STORE_SAMPLE_H
#define HF_TESTS_STORE_SAMPLE_H

/* Generates states and events for the store tests. The same seed always gives the same result. */

#include "lib/store/internal.h"
#include "lib/util/hash.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct sample_random {
	uint64_t state;
};

/*
 * Returns the next random number. xorshift64* is good enough for tests, and gives the same sequence
 * on every platform.
 */
static inline uint64_t sample_next(struct sample_random *random)
{
	random->state ^= random->state >> 12;
	random->state ^= random->state << 25;
	random->state ^= random->state >> 27;
	return random->state * 0x2545f4914f6cdd1dULL;
}

static inline struct sample_random sample_seed(uint64_t seed)
{
	return (struct sample_random){seed * 0x9e3779b97f4a7c15ULL | 1};
}

static inline uint8_t sample_node(struct sample_random *random)
{
	return sample_next(random) % 4 ? (uint8_t)(sample_next(random) % NODES_MAX) : NODE_NONE;
}

static inline void sample_record_header(struct sample_random *random,
					struct record_version *version, struct request_id *request)
{
	version->epoch = sample_next(random) % (EPOCH_MAX + 1);
	version->counter = (uint32_t)sample_next(random);
	request->incarnation = sample_next(random);
	request->number = (uint32_t)sample_next(random);
	request->node = sample_node(random);
}

/* Fills the fields that sample_state() does not fill itself. */
static inline void sample_remaining_state(struct sample_random *random, struct durable_state *state)
{
	sample_record_header(random, &state->cluster.version, &state->cluster.request);
	state->cluster.mode = (uint8_t)(sample_next(random) % CLUSTER_MODE_COUNT_);
	state->cluster.ratio = (uint16_t)(sample_next(random) % (RATIO_MAX + 1));
	state->cluster.config_generation = sample_next(random) % (EPOCH_MAX + 1);
	state->cluster.config_hash = sample_next(random);
	state->cluster.site = (uint8_t)(sample_next(random) % SITE_ROLE_COUNT_);
	state->cluster.site_term = (uint32_t)sample_next(random);
	state->ratio_left_us = sample_next(random) % (RATIO_TIME_MAX_US + 1);
	for (unsigned int i = 0; i < state->n_groups; i++) {
		struct group_desired *row = &state->desired_groups[i];
		unsigned int bytes =
			(unsigned int)(sample_next(random) % 65) >> sample_next(random) % 7;

		row->failovers = (uint8_t)sample_next(random);
		for (unsigned int k = 0; k < bytes; k++)
			row->stopped[k] = (uint8_t)sample_next(random);
		row->restarting = row->failovers % 4 || bytes > 56 ? 0 : row->stopped[0];
	}
	for (unsigned int i = 0; i < state->n_nodes; i++) {
		state->desired_nodes[i].power =
			(uint8_t)(sample_next(random) % POWER_ACTION_COUNT_);
		state->last_seen[i] = sample_next(random) % (EPOCH_MAX + 1);
		state->last_seen_stamp[i].us = sample_next(random) % (EPOCH_MAX + 1);
		state->last_seen_never_joined[i] = sample_next(random) % 2;
	}
	state->lost_state = sample_next(random) % 2;
	state->n_resources = (uint16_t)(sample_next(random) % (RESOURCES_MAX + 1));
	if (state->n_groups == 0)
		state->n_resources = 0;
	for (unsigned int i = 0; i < state->n_resources; i++) {
		(void)snprintf(state->resource_names[i], NAME_SIZE, "resource-%u", i);
		state->resource_groups[i] = (uint16_t)(sample_next(random) % state->n_groups);
	}
	state->n_monitors = (uint16_t)(sample_next(random) % (MONITORS_MAX + 1));
	for (unsigned int i = 0; i < state->n_monitors; i++) {
		struct monitor_desired *row = &state->desired_monitors[i];

		(void)snprintf(state->monitor_names[i], NAME_SIZE, "monitor-%u", i);
		if (i % 5)
			continue; /* This record was never written. */
		sample_record_header(random, &row->version, &row->request);
		row->suspended = (node_mask)sample_next(random);
		row->failing = (node_mask)sample_next(random);
	}
	state->n_volumes = (uint16_t)(sample_next(random) % (VOLUMES_MAX + 1));
	for (unsigned int i = 0; i < state->n_volumes; i++) {
		struct volume_desired *row = &state->volumes[i].desired;

		(void)snprintf(state->volumes[i].name, NAME_SIZE, "volume-%u", i);
		state->volumes[i].id = (uint32_t)sample_next(random);
		sample_record_header(random, &row->version, &row->request);
		row->up_to_date = (node_mask)sample_next(random);
		row->last_owner = sample_node(random);
		row->report_seq = sample_next(random) % (EPOCH_MAX + 1);
		row->lost_s = sample_next(random);
		row->force = sample_next(random) % 2;
		if (sample_next(random) % 2) {
			row->stamps[0] = sample_next(random);
			row->stamps[1] = sample_next(random);
			continue;
		}
		row->history = sample_next(random);
		row->acknowledged.lsn = sample_next(random);
		row->acknowledged.timeline = (uint32_t)sample_next(random);
	}
}

/*
 * Generates a valid state, using the generation number as the seed. Padding bytes are zero, so that
 * states can be compared with memcmp().
 */
static inline void sample_state(uint64_t generation, struct durable_state *state)
{
	struct sample_random random = sample_seed(generation);

	memset(state, 0, sizeof *state);
	state->generation = generation;
	state->incarnation = sample_next(&random) >> 16;
	state->epoch_reserve = sample_next(&random) % (EPOCH_MAX + 1);
	state->lease_max_us = sample_next(&random);
	state->n_groups = (uint16_t)(sample_next(&random) % (GROUPS_MAX + 1));
	state->n_nodes = (uint16_t)(sample_next(&random) % (NODES_MAX + 1));
	for (unsigned int i = 0; i < state->n_groups; i++) {
		struct group_desired *row = &state->desired_groups[i];

		(void)snprintf(state->group_names[i], NAME_SIZE, "group-%u", i);
		sample_record_header(&random, &row->version, &row->request);
		row->target_state = (uint8_t)(sample_next(&random) % TARGET_STATE_COUNT_);
		row->paused = row->target_state == TARGET_ONLINE && sample_next(&random) % 2;
		row->owner = sample_node(&random);
		row->target = sample_node(&random);
		row->cause = (uint8_t)(sample_next(&random) % CAUSE_COUNT_);
		row->attempt = (uint8_t)sample_next(&random);
	}
	for (unsigned int i = 0; i < state->n_nodes; i++) {
		struct node_desired *row = &state->desired_nodes[i];

		(void)snprintf(state->node_names[i], NAME_SIZE, "node-%u", i);
		sample_record_header(&random, &row->version, &row->request);
		row->incarnation = sample_next(&random);
		row->target_state = (uint8_t)(sample_next(&random) % TARGET_STATE_COUNT_);
	}
	sample_remaining_state(&random, state);
}

/* Encodes a single record. */
static inline void ring_record_encode(const struct ring_record *record,
				      uint8_t out[EVENT_RECORD_BYTES])
{
	struct codec w = codec_writer(out, EVENT_RECORD_BYTES);

	codec_ring_record(&w, codec_unconst(record));
}

static inline int ring_record_decode(const uint8_t in[EVENT_RECORD_BYTES], struct ring_record *ret)
{
	struct codec r = codec_reader(in, EVENT_RECORD_BYTES);

	codec_ring_record(&r, ret);
	return r.failed ? -EBADMSG : 0;
}

static inline void event_record_encode(const struct event_record *record,
				       uint8_t out[EVENT_RECORD_BYTES])
{
	struct codec w = codec_writer(out, EVENT_RECORD_BYTES);

	codec_event_record(&w, codec_unconst(record));
}

static inline int event_record_decode(const uint8_t in[EVENT_RECORD_BYTES],
				      struct event_record *ret)
{
	struct codec r = codec_reader(in, EVENT_RECORD_BYTES);

	codec_event_record(&r, ret);
	return r.failed ? -EBADMSG : 0;
}

/*
 * Generates an arbitrary event. store_append_event() must turn it into a valid record for every
 * seed.
 */
static inline struct event sample_event(uint64_t seed)
{
	struct sample_random random = sample_seed(seed);
	struct event event;

	memset(&event, 0, sizeof event);
	event.id = (uint16_t)sample_next(&random);
	event.at.us = sample_next(&random);
	event.epoch = sample_next(&random);
	for (size_t i = 0; i < 4; i++)
		event.arg[i] = sample_next(&random);
	event.group = (uint16_t)sample_next(&random);
	event.resource = (uint16_t)sample_next(&random);
	event.origin = (uint8_t)(sample_next(&random) % 4);
	event.node = (uint8_t)sample_next(&random);
	(void)snprintf(event.text, sizeof event.text, "event of seed %llu",
		       (unsigned long long)seed);
	if (seed % 7 == 0)
		memset(event.text, 'x', sizeof event.text); /* No terminating NUL. */
	return event;
}

/* Generates a valid record in the form in which the store keeps it. */
static inline void sample_record(uint64_t number, struct event_record *record)
{
	memset(record, 0, sizeof *record);
	record->event = sample_event(number);
	record->number = number;
	record->origin_number = number * 2;
	record->origin_incarnation = number / 10;
	record->wall_us = number * 1000003;
	record->local_wall_us = number * 3;
	record->local_us = 1000 - (int64_t)number * 7;
	record->local_incarnation = number / 3;
	memset(record->names, (int)number, sizeof record->names);
	event_record_sanitize(record);
}

/*
 * Returns whether two event records are equal. It compares their encoded forms, because the padding
 * of the structs may differ.
 */
static inline bool sample_same_record(const struct event_record *a, const struct event_record *b)
{
	uint8_t x[EVENT_RECORD_BYTES], y[EVENT_RECORD_BYTES];

	event_record_encode(a, x);
	event_record_encode(b, y);
	return memcmp(x, y, sizeof x) == 0;
}

static inline bool sample_same_state(const struct durable_state *a, const struct durable_state *b)
{
	uint8_t x[STATE_SLOT_BYTES], y[STATE_SLOT_BYTES];

	if (a->generation != b->generation || memcmp(a, b, sizeof *a) == 0)
		return a->generation == b->generation;
	state_encode_slot(a, 0, x);
	state_encode_slot(b, 0, y);
	return memcmp(x, y, sizeof x) == 0;
}

#endif
