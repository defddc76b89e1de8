/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a data node knows about the snapshot that the witness holds (docs/design/witness.md). */
#include "agent/core/state.h"
#include "include/witness.h"

static const struct snapshot_id *get_held_id(const struct core *c)
{
	return &c->peers[core_witness_node(c)].header.snapshot;
}

bool snapshot_is_of_this_run(const struct core *c, const struct snapshot_id *id)
{
	const struct snapshot_id *last = &c->witness.offer.id;

	return id->number && id->node == c->self && id->incarnation == last->incarnation &&
	       id->incarnation == local_hb(c)->incarnation && id->number <= last->number;
}

bool snapshot_is_local_offer(const struct core *c)
{
	const struct snapshot_id *held = get_held_id(c);

	return snapshot_is_of_this_run(c, held) && held->number > c->witness.offers_before_read;
}

bool snapshot_was_read(const struct core *c)
{
	return c->witness.read.state != SNAPSHOT_NOT_READ &&
	       snapshot_id_equal(get_held_id(c), &c->witness.read.id);
}

bool snapshot_is_merged(const struct core *c)
{
	return !get_held_id(c)->number || snapshot_is_local_offer(c) ||
	       (snapshot_was_read(c) && c->witness.read.state == SNAPSHOT_MERGED);
}

bool snapshot_is_unreadable(const struct core *c)
{
	return snapshot_was_read(c) && c->witness.read.state == SNAPSHOT_UNREADABLE;
}
