/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The hold on the quorum disk (docs/disk.md), for who asks: whether it lasts, and what it is good
 * for. disk.c gets it and renews it.
 */
#include "core/internal.h"

#define BEATS_PER_HOLD 5

uint64_t hold_length_us(const struct core *c)
{
	return c->cfg.disk_timeout_us * c->ratio.applied;
}

uint64_t hold_interval_us(const struct core *c)
{
	return hold_length_us(c) / BEATS_PER_HOLD;
}

bool hold_lasts(const struct core *c, node_mask outside)
{
	return !(outside & ~c->qdisk.against) && ha_time_before(c->now, c->qdisk.hold_until);
}

bool hold_is_steady(const struct core *c, node_mask outside)
{
	return hold_lasts(c, outside) &&
	       ha_time_since(c->qdisk.hold_until, c->now) > c->qdisk.beat.hold_us / 2;
}

bool hold_outlives_halves(const struct core *c)
{
	return c->cfg.disk_timeout_us && c->desired.cluster.regroups &&
	       !c->desired.cluster.fences && c->lease.valid &&
	       ha_time_before(c->lease.quorum_until, c->lease.until);
}

bool hold_is_given_back(const struct core *c)
{
	const struct quorum_disk *d = &c->qdisk;

	/* and that is written, too: nothing is under way, or due */
	return d->state != DISK_STATE_WORKS ||
	       (!d->beat.hold_us && !d->round && ha_time_before(c->now, d->next));
}
