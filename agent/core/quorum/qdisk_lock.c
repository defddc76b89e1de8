/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Queries about the quorum disk lock (docs/design/disk.md): whether it is held, and what it allows.
 * agent/core/quorum/qdisk.c acquires and renews it.
 */
#include "agent/core/state.h"

#define CYCLES_PER_LOCK 5

uint64_t qdisk_lock_duration_us(const struct core *c)
{
	return c->cfg.disk_timeout_us * c->ratio.applied;
}

uint64_t qdisk_cycle_interval_us(const struct core *c)
{
	return qdisk_lock_duration_us(c) / CYCLES_PER_LOCK;
}

bool qdisk_lock_is_held(const struct core *c, node_mask outside)
{
	return !(outside & ~c->qdisk.against) && ha_time_before(c->now, c->qdisk.lock_until);
}

bool qdisk_lock_has_time_left(const struct core *c, node_mask outside)
{
	return qdisk_lock_is_held(c, outside) &&
	       ha_time_since(c->qdisk.lock_until, c->now) > c->qdisk.slot.lock_us / 2;
}

bool qdisk_lock_delays_member_change(const struct core *c)
{
	return c->cfg.disk_timeout_us && c->desired.cluster.changes_members &&
	       !c->desired.cluster.changes_takeover && c->lease.valid &&
	       ha_time_before(c->lease.quorum_until, c->lease.until);
}

bool qdisk_lock_is_released(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;

	/*
	 * The lock counts as released once the cleared entry has been written, that is, when no I/O
	 * cycle is in progress or due. If the disk is not working, waiting is pointless.
	 */
	return d->state != QDISK_STATE_OK ||
	       (!d->slot.lock_us && !d->round && ha_time_before(c->now, d->next));
}
