/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_HB_RANDOM_H
#define HF_TESTS_UNIT_HB_RANDOM_H

/*
 * Helpers for the heartbeat tests: keys, seeded random heartbeats, and their comparison. Include
 * this header after cmocka.
 */

#include "include/record_codec.h"
#include "include/hb.h"
#include "include/request.h"
#include "tests/unit/test.h"

#include <string.h>

static const struct hb_limits SMALL_LIMITS = {.cluster_id = 7,
					      .n_nodes = 3,
					      .n_groups = 2,
					      .n_resources = 5,
					      .n_monitors = 4,
					      .n_volumes = 2};

/* Returns keys that each consist of one repeated hex digit. `second` is 0 for a single key. */
static inline struct hb_keys make_test_keys(char first, char second)
{
	char text[130], error[HB_ERROR_SIZE];
	struct hb_keys keys;

	memset(text, first, 64);
	text[64] = '\n';
	memset(text + 65, second, 64);
	assert_int_equal(hb_keys_parse(text, second ? 129 : 65, &keys, error), 0);
	return keys;
}

struct rng {
	uint64_t state;
};

static inline uint64_t rng_next(struct rng *rng) /* splitmix64 */
{
	uint64_t z = rng->state += 0x9e3779b97f4a7c15ULL;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ULL;
	z = (z ^ z >> 27) * 0x94d049bb133111ebULL;
	return z ^ z >> 31;
}

static inline unsigned int rng_below(struct rng *rng, unsigned int n)
{
	return (unsigned int)(rng_next(rng) % n);
}

/*
 * Returns a random number. Very small values and values close to the allowed maximum are especially
 * likely.
 */
static inline uint64_t rng_number(struct rng *rng)
{
	uint64_t number;

	switch (rng_below(rng, 4)) {
	case 0:
		return rng_below(rng, 3);
	case 1:
		return EPOCH_MAX - 1 - rng_below(rng, 3);
	default:
		number = rng_next(rng) % EPOCH_MAX;
		return number >> rng_below(rng, 60);
	}
}

static inline uint8_t rng_node(struct rng *rng, const struct hb_limits *limits, bool none)
{
	return none && rng_below(rng, 4) == 0 ? NODE_NONE
					      : (uint8_t)rng_below(rng, limits->n_nodes);
}

static inline node_mask rng_members(struct rng *rng, const struct hb_limits *limits)
{
	return (node_mask)(rng_next(rng) >> (64 - limits->n_nodes));
}

/*
 * Fills in a random request ID.
 *
 * Here and below, each random number is drawn in a separate statement: the evaluation order within
 * an initializer is unspecified, and the fuzzer's seeds must not depend on it. Records are zeroed
 * first and filled in place, so that their padding stays zero.
 */
static inline void rng_request_id(struct rng *rng, const struct hb_limits *limits,
				  struct request_id *id)
{
	id->node = NODE_NONE;
	if (rng_below(rng, 4) == 0)
		return;
	id->incarnation = rng_number(rng);
	id->number = (uint32_t)rng_next(rng);
	id->node = rng_node(rng, limits, false);
}

/* Fills the fields with which every desired-state record begins. */
static inline void rng_record_header(struct rng *rng, const struct hb_limits *limits,
				     struct record_version *version, struct request_id *id)
{
	version->epoch = rng_number(rng);
	version->counter = (uint32_t)rng_next(rng);
	rng_request_id(rng, limits, id);
}

static inline void rng_view(struct rng *rng, const struct hb_limits *limits, struct view *view)
{
	view->coordinator = NODE_NONE;
	if (rng_below(rng, 5) == 0)
		return;
	view->epoch = 1 + rng_number(rng) % (EPOCH_MAX - 1);
	if (rng_below(rng, 5) == 0)
		return; /* A discarded view has an epoch but no members. */
	view->coordinator = rng_node(rng, limits, false);
	view->members = rng_members(rng, limits) | node_bit(view->coordinator);
}

static inline void rng_cluster(struct rng *rng, const struct hb_limits *limits,
			       struct cluster_desired *row)
{
	rng_record_header(rng, limits, &row->version, &row->request);
	row->mode = (uint8_t)rng_below(rng, CLUSTER_MODE_COUNT_);
	row->ratio = (uint16_t)rng_below(rng, RATIO_MAX + 1);
	row->config_generation = rng_number(rng);
	row->config_hash = rng_next(rng);
}

static inline void rng_peers(struct rng *rng, const struct hb_limits *limits,
			     struct heartbeat_header *h)
{
	h->n_peers = limits->n_nodes;
	for (unsigned int i = 0; i < limits->n_nodes; i++) {
		struct peer_entry *p = &h->peer[i];

		p->incarnation = rng_number(rng);
		p->stamp.us = rng_number(rng);
		p->age_us = (uint32_t)rng_next(rng);
		p->grant_expiry_us = (uint32_t)rng_next(rng);
		p->paths = (uint8_t)rng_next(rng);
		p->reachable = rng_below(rng, 2);
		p->grant = rng_below(rng, 2);
	}
}

static inline void rng_header(struct rng *rng, const struct hb_limits *limits,
			      struct heartbeat_header *h)
{
	memset(h, 0, sizeof *h);
	h->incarnation = 1 + rng_number(rng) % (EPOCH_MAX - 1);
	h->sequence = rng_number(rng);
	h->stamp.us = rng_number(rng);
	h->config_hash = rng_next(rng);
	h->safety_hash = rng_next(rng);
	h->objects_hash = limits->objects_hash;
	h->pending_hash = rng_next(rng);
	h->promised = rng_number(rng);
	rng_view(rng, limits, &h->accepted);
	rng_view(rng, limits, &h->installed);
	h->proposed = rng_members(rng, limits);
	h->quarantined = rng_members(rng, limits);
	h->released = rng_members(rng, limits);
	h->left_out_epochs = (uint16_t)rng_next(rng);
	h->lease_us = rng_number(rng);
	h->lease_epoch = rng_number(rng);
	h->timeout_us = rng_number(rng);
	h->ratio_left_us = rng_next(rng) % (RATIO_TIME_MAX_US + 1);
	rng_cluster(rng, limits, &h->cluster);
	h->desired_digest = rng_next(rng);
	h->durable_digest = rng_next(rng);
	h->observed_digest = rng_next(rng);
	h->node = rng_node(rng, limits, false);
	h->mode = (uint8_t)(1 + rng_below(rng, NODE_MODE_COUNT_ - 1));
	h->startup_done = rng_below(rng, 2);
	h->store_failed = rng_below(rng, 2);
	h->agreed = rng_below(rng, 2);
	h->holds_nothing = rng_below(rng, 2);
	h->lost_state = rng_below(rng, 2);
	h->never_joined = rng_below(rng, 2);
	h->qdisk_ok = rng_below(rng, 2);
	h->etcd_ok = rng_below(rng, 2);
	h->site_lease_left = (uint16_t)rng_next(rng);
	h->cluster.site = (uint8_t)rng_below(rng, SITE_ROLE_COUNT_);
	h->cluster.site_term = (uint32_t)rng_next(rng);
	rng_peers(rng, limits, h);
	h->knows_continuity = limits->n_nodes < NODES_MAX && rng_below(rng, 2);
	h->may_continue = h->knows_continuity && rng_below(rng, 2);
	h->system_disk = h->knows_continuity ? (uint8_t)rng_below(rng, SYSTEM_DISK_COUNT_) : 0;
	h->hardware = h->may_continue ? HARDWARE_UNKNOWN + h->system_disk : HARDWARE_ABSENT;
}

/*
 * Fills in the operands that this kind of request uses. If the configuration has no object of the
 * required type, the request is changed to REQUEST_NODE_STOP.
 */
static inline void rng_operands(struct rng *rng, const struct hb_limits *limits, struct request *r)
{
	bool group = request_kind_object_type(r->kind) == REQUEST_ON_GROUP;
	bool resource = r->kind == REQUEST_RESOURCE_START || r->kind == REQUEST_RESOURCE_STOP;
	bool monitor = r->kind >= REQUEST_MONITOR_SUSPEND && r->kind <= REQUEST_MONITOR_UNFAIL;
	bool volume = r->kind == REQUEST_VOLUME_PROMOTE;
	uint16_t n = monitor  ? limits->n_monitors
		     : volume ? limits->n_volumes
			      : limits->n_resources;

	if ((group && limits->n_groups == 0) || ((resource || monitor || volume) && n == 0))
		r->kind = REQUEST_NODE_STOP;
	else if (group)
		r->group = (uint16_t)rng_below(rng, limits->n_groups);
	else if (resource || monitor || volume)
		r->object = (uint16_t)rng_below(rng, n);
	if (r->kind == REQUEST_RATIO_SET)
		r->ratio = (uint16_t)rng_next(rng);
	if (r->kind == REQUEST_RATIO_SET || r->kind == REQUEST_CONFIG || rng_below(rng, 2))
		r->value = rng_next(rng);
}

static inline void rng_requests(struct rng *rng, const struct hb_limits *limits, bool most,
				struct heartbeat_header *h)
{
	if (most || rng_below(rng, 2)) {
		rng_request_id(rng, limits, &h->request.id);
		h->request.kind = (uint8_t)(1 + rng_below(rng, REQUEST_KIND_COUNT_ - 1));
		/* This kind of request never appears in a heartbeat. */
		if (request_kind_is_local(h->request.kind))
			h->request.kind = REQUEST_NODE_STOP;
		h->request.target = rng_node(rng, limits, true);
		rng_operands(rng, limits, &h->request);
	}
	h->n_replies = most ? limits->n_nodes : (uint8_t)rng_below(rng, limits->n_nodes + 1U);
	for (unsigned int i = 0; i < h->n_replies; i++) {
		rng_request_id(rng, limits, &h->replies[i].id);
		h->replies[i].code = (uint8_t)rng_below(rng, REPLY_HELD);
	}
}

/*
 * Fills the bitmap of stopped resources with no bits, a few bits, or bits across the whole range of
 * resources.
 */
static inline void rng_stopped(struct rng *rng, const struct hb_limits *limits, uint8_t *stopped)
{
	unsigned int n = rng_below(rng, 4) ? rng_below(rng, 3) : limits->n_resources;

	for (unsigned int i = 0; i < n && i < limits->n_resources; i++)
		if (rng_below(rng, 2))
			stopped[i / 8] |= (uint8_t)(1U << i % 8);
}

/*
 * Fills the monitor records. Most desired-state records are left unwritten, and most monitors have
 * no recovery counts.
 */
static inline void rng_monitors(struct rng *rng, const struct hb_limits *limits,
				struct heartbeat_records *rows)
{
	for (unsigned int i = 0; i < limits->n_monitors; i++) {
		struct monitor_desired *intent = &rows->desired_monitors[i];
		struct monitor_observed *actual = &rows->observed_monitors[i];

		if (rng_below(rng, 4) == 0) {
			intent->version.epoch = 1 + rng_number(rng) % (EPOCH_MAX - 1);
			intent->version.counter = (uint32_t)rng_next(rng);
			rng_request_id(rng, limits, &intent->request);
			intent->suspended = rng_members(rng, limits);
			intent->failing = rng_members(rng, limits);
		}
		actual->status = (uint8_t)rng_below(rng, MONITOR_STATUS_COUNT_);
		actual->restarts = rng_below(rng, 3) ? 0 : (uint8_t)rng_next(rng);
		actual->failovers = rng_below(rng, 3) ? 0 : (uint8_t)rng_next(rng);
		actual->final = rng_below(rng, 2);
	}
}

static inline void rng_groups(struct rng *rng, const struct hb_limits *limits,
			      struct heartbeat_records *rows)
{
	for (unsigned int i = 0; i < limits->n_groups; i++) {
		struct group_desired *intent = &rows->desired_groups[i];
		struct group_observed *actual = &rows->observed_groups[i];

		rng_record_header(rng, limits, &intent->version, &intent->request);
		intent->target_state = (uint8_t)rng_below(rng, TARGET_STATE_COUNT_);
		intent->paused = intent->target_state == TARGET_ONLINE && rng_below(rng, 2);
		intent->owner = rng_node(rng, limits, true);
		intent->target = rng_node(rng, limits, true);
		intent->cause = (uint8_t)rng_below(rng, CAUSE_COUNT_);
		intent->attempt = (uint8_t)rng_next(rng);
		intent->failovers = (uint8_t)rng_next(rng);
		rng_stopped(rng, limits, intent->stopped);
		intent->restarting = intent->attempt % 4 || stopped_bitmap_length(intent) > 56
					     ? 0
					     : intent->stopped[0];
		actual->since.us = rng_number(rng);
		actual->state = (uint8_t)rng_below(rng, GROUP_STATE_COUNT_);
		actual->failed_attempt = (uint8_t)rng_next(rng);
		actual->by_monitor = rng_below(rng, 2);
		actual->halted = rng_below(rng, 2);
		actual->unmanaged = (uint8_t)rng_below(rng, UNMANAGED_COUNT_);
		actual->leak = actual->failed_attempt % LEAK_KIND_COUNT_;
		intent->leak = intent->failovers % LEAK_KIND_COUNT_;
		record_set_leak_node(intent, !intent->leak		  ? NODE_NONE
					     : intent->owner != NODE_NONE ? intent->owner
									  : intent->target);
	}
}

/*
 * Fills the fence records. They are empty in half of the heartbeats, as in a cluster without fence
 * devices.
 */
static inline void rng_fences(struct rng *rng, const struct hb_limits *limits,
			      struct heartbeat_records *rows)
{
	bool none = rng_below(rng, 2);

	for (unsigned int i = 0; i < limits->n_nodes; i++) {
		struct fence_target_record *row = &rows->fences[i];

		row->executor = NODE_NONE;
		if (none || rng_below(rng, 4) == 0)
			continue;
		row->state = (uint8_t)rng_below(rng, FENCE_STATE_COUNT_);
		row->check = (uint8_t)rng_below(rng, FENCE_CHECK_COUNT_);
		row->off_incarnation = rng_number(rng);
		if (rng_below(rng, 2)) {
			row->executor = rng_node(rng, limits, false);
			row->executor_epoch = 1 + rng_number(rng) % (EPOCH_MAX - 1);
		}
	}
}

static inline void rng_volumes(struct rng *rng, const struct hb_limits *limits,
			       struct heartbeat_records *rows)
{
	for (unsigned int i = 0; i < limits->n_volumes; i++) {
		struct volume_desired *intent = &rows->desired_volumes[i];
		struct volume_observed *actual = &rows->observed_volumes[i];

		rng_record_header(rng, limits, &intent->version, &intent->request);
		intent->up_to_date = rng_members(rng, limits);
		intent->last_owner = rng_node(rng, limits, true);
		intent->report_seq = rng_number(rng);
		intent->lost_s = rng_next(rng);
		intent->force = rng_below(rng, 2);
		actual->report_seq = rng_number(rng);
		actual->lost_s = rng_next(rng);
		actual->in_sync = rng_members(rng, limits);
		actual->replica_state = (uint8_t)rng_below(rng, REPLICA_STATE_COUNT_);
		actual->percent = (uint8_t)rng_below(rng, 101);
		actual->maybe_stale = (uint8_t)rng_below(rng, MAYBE_STALE_COUNT_);
		if (rng_below(rng, 2)) {
			intent->stamps[0] = rng_number(rng);
			intent->stamps[1] = rng_number(rng);
			continue;
		}
		intent->history = rng_next(rng);
		intent->acknowledged.lsn = rng_next(rng);
		intent->acknowledged.timeline = (uint32_t)rng_next(rng);
		actual->database.position.lsn = rng_next(rng);
		actual->database.position.timeline = (uint32_t)rng_next(rng);
		actual->database.verified = rng_below(rng, 2);
		actual->database.primary = rng_below(rng, 2);
		actual->database.diverged = rng_below(rng, 2);
		actual->database.readable = rng_below(rng, 2);
		actual->database.has_slots = rng_below(rng, 2);
		actual->database.has_space = rng_below(rng, 2);
	}
}

static inline void rng_records(struct rng *rng, const struct hb_limits *limits,
			       struct heartbeat_records *rows)
{
	memset(rows, 0, sizeof *rows);
	rng_groups(rng, limits, rows);
	for (unsigned int i = 0; i < limits->n_resources; i++) {
		rows->observed_resources[i].state = (uint8_t)rng_below(rng, RESOURCE_STATE_COUNT_);
		rows->observed_resources[i].failures = (uint8_t)rng_next(rng);
	}
	for (unsigned int i = 0; i < limits->n_nodes; i++) {
		struct node_desired *row = &rows->desired_nodes[i];

		rng_record_header(rng, limits, &row->version, &row->request);
		row->incarnation = rng_number(rng);
		row->target_state = (uint8_t)rng_below(rng, TARGET_STATE_COUNT_);
		row->power = (uint8_t)rng_below(rng, POWER_ACTION_COUNT_);
	}
	rng_monitors(rng, limits, rows);
	rng_fences(rng, limits, rows);
	rng_volumes(rng, limits, rows);
}

/*
 * Generates a heartbeat with all records. If `most` is set, the heartbeat also has a request and
 * the maximum number of replies.
 */
static inline void rng_heartbeat(struct rng *rng, const struct hb_limits *limits, bool most,
				 struct heartbeat_records *rows, struct heartbeat *v)
{
	*v = (struct heartbeat){.n_groups = limits->n_groups,
				.n_resources = limits->n_resources,
				.n_nodes = limits->n_nodes,
				.n_monitors = limits->n_monitors,
				.n_fences = limits->n_nodes,
				.n_volumes = limits->n_volumes,
				.desired_groups = rows->desired_groups,
				.observed_groups = rows->observed_groups,
				.observed_resources = rows->observed_resources,
				.desired_nodes = rows->desired_nodes,
				.desired_monitors = rows->desired_monitors,
				.observed_monitors = rows->observed_monitors,
				.fences = rows->fences,
				.desired_volumes = rows->desired_volumes,
				.observed_volumes = rows->observed_volumes};
	rng_header(rng, limits, &v->header);
	rng_requests(rng, limits, most, &v->header);
	rng_records(rng, limits, rows);
}

/*
 * Records are compared bytewise, so that no field is overlooked. The decoder writes into memory
 * filled with POISON_BYTE, which exposes any field that it fails to set. This works only with GCC,
 * because other compilers cannot clear the fill bytes that remain in the padding.
 */
#if __has_builtin(__builtin_clear_padding)
#define POISON_BYTE	 0xa5
#define clear_padding(p) __builtin_clear_padding(p)
#else
#define POISON_BYTE	 0
#define clear_padding(p) (void)(p)
#endif

#define ASSERT_SAME(a, b, count)                                        \
	for (unsigned int row = 0; row < (count); row++) {              \
		clear_padding(&(a)[row]);                               \
		clear_padding(&(b)[row]);                               \
		assert_memory_equal(&(a)[row], &(b)[row], sizeof *(a)); \
	}

/*
 * Asserts that two headers are equal. The replies are not compared, because a fragment carries only
 * some of them.
 */
static inline void assert_same_header(struct heartbeat_header *a, struct heartbeat_header *b)
{
	clear_padding(a);
	clear_padding(b);
	assert_memory_equal(a, b, offsetof(struct heartbeat_header, peer));
	ASSERT_SAME(a->peer, b->peer, a->n_peers);
	ASSERT_SAME(&a->request, &b->request, 1);
}

static inline void assert_same_records(struct heartbeat_records *a, struct heartbeat_records *b,
				       const struct hb_limits *limits)
{
	ASSERT_SAME(a->desired_groups, b->desired_groups, limits->n_groups);
	ASSERT_SAME(a->observed_groups, b->observed_groups, limits->n_groups);
	ASSERT_SAME(a->observed_resources, b->observed_resources, limits->n_resources);
	ASSERT_SAME(a->desired_nodes, b->desired_nodes, limits->n_nodes);
	ASSERT_SAME(a->desired_monitors, b->desired_monitors, limits->n_monitors);
	ASSERT_SAME(a->observed_monitors, b->observed_monitors, limits->n_monitors);
	ASSERT_SAME(a->fences, b->fences, limits->n_nodes);
	ASSERT_SAME(a->desired_volumes, b->desired_volumes, limits->n_volumes);
	ASSERT_SAME(a->observed_volumes, b->observed_volumes, limits->n_volumes);
}

#endif
