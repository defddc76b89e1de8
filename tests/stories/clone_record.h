/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_CLONE_RECORD_H
#define HF_TEST_STORY_CLONE_RECORD_H

/* The reports and queries of holdfast-ocf, for a clone whose record is volume 0. */
#include "tests/stories/query.h"

static inline struct log_position clone_sequence(const struct world *w, uint8_t n, uint64_t number)
{
	return (struct log_position){.timeline = (uint32_t)self_at(w, n).view.epoch, .lsn = number};
}

static inline void clone_report(struct world *w, uint8_t n, struct replica_report report)
{
	step(w, n, &(struct core_event){.type = CORE_EVENT_VOLUME, .volume = report});
}

static inline void clone_publish(struct world *w, uint8_t n, uint64_t number)
{
	clone_report(w, n, (struct replica_report){.acknowledged = clone_sequence(w, n, number)});
}

static inline void clone_verify(struct world *w, uint8_t n, uint64_t number)
{
	const struct database_observed evidence = {clone_sequence(w, n, number), .verified = true};

	clone_report(w, n, (struct replica_report){.database = evidence});
}

static inline void clone_restrict(struct world *w, uint8_t n, node_mask nodes, uint64_t number)
{
	const struct database_observed stored = {.position = clone_sequence(w, n, number)};

	clone_report(w, n, (struct replica_report){.in_sync = nodes, .database = stored});
}

/* `number` is from the view in which the last number was published. */
static inline struct core_clone_record clone_record_at(const struct world *w, uint8_t n,
						       uint64_t number)
{
	struct log_position position = {number, volume_at(w, n, 0).desired.acknowledged.timeline};
	struct core_clone_record record;

	core_get_clone_record(w->core[n], 0, position, w->now, &record);
	return record;
}

static inline bool clone_is_committed(const struct world *w, uint8_t n)
{
	return clone_record_at(w, n, 0).committed;
}

static inline bool clone_may_promote(const struct world *w, uint8_t n, uint64_t number)
{
	return clone_record_at(w, n, number).may_promote;
}

#endif
