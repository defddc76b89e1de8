/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node has lost what it had promised, or another one has (rules P6, P7): a disk was replaced,
 * or an old copy of the state directory restored.
 */
#include "core/internal.h"
#include "util/hash.h"

/* More than a node can have accepted that others have not heard of. */
#define FORGOTTEN_EPOCHS (1ULL << 20)

static uint64_t *stamp_word(struct core *c, ha_time stamp, uint64_t *ret_bit)
{
	uint64_t hash = hash64_u64(HASH64_INIT, stamp.us);

	*ret_bit = 1ULL << (hash & 63);
	return &c->heartbeat.sent_stamps[(hash >> 6) % STAMP_WORDS];
}

/* Notes the stamps sent before the first view: the echo of another one shows a forgotten life. */
void forget_sends(struct core *c, ha_time stamp)
{
	uint64_t bit, *word = stamp_word(c, stamp, &bit);

	if (!c->node.has_joined)
		*word |= bit;
}

/* May be true of a stamp that was not sent, but is never false of one that was. */
static bool was_sent(struct core *c, ha_time stamp)
{
	uint64_t bit, *word = stamp_word(c, stamp, &bit);

	return *word & bit;
}

static bool is_own_stamp(struct core *c, const struct peer_entry *mine)
{
	return ha_time_reached(c->node.started_at, mine->stamp) &&
	       ha_time_reached(mine->stamp, c->now) && was_sent(c, mine->stamp);
}

/*
 * A life of this node that we do not remember: a newer one, one that had our number before, or any
 * that others knew before anybody heard this blank one.
 */
static bool is_forgotten_life(struct core *c, const struct peer_entry *mine)
{
	bool ours = mine->incarnation >= c->node.first_incarnation &&
		    mine->incarnation <= own(c)->incarnation && is_own_stamp(c, mine);

	if (!mine->incarnation || ours)
		return mine->incarnation && own(c)->blank && mine->age_us == UINT32_MAX;
	return own(c)->blank || mine->incarnation >= own(c)->incarnation;
}

static void assume_grants(struct core *c, uint64_t lease_us)
{
	if (lease_us > c->lease.longest_us)
		c->lease.longest_us = lease_us;
	c->lease.shortened_at = c->now;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		p->granted_clear =
			ha_time_max(p->granted_clear,
				    ha_time_add(c->now, lease_clear_us(c, c->lease.longest_us)));
	}
	todo(c, TODO_PERSIST);
}

/* What can have been promised and granted is counted at its worst. */
static void assume_the_worst(struct core *c, uint64_t lease_us)
{
	c->membership.highest_epoch += FORGOTTEN_EPOCHS;
	own(c)->promised = c->membership.highest_epoch;
	own(c)->accepted.members = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].excluded = c->peers[n].included = own(c)->promised;
	assume_grants(c, lease_us);
}

/*
 * The node does not know yet that it has been here before: nothing of it is taken in, so that we go
 * on telling it of its former life. It may have started alone more often than that one had.
 */
bool forget_is_stranger(struct core *c, uint8_t node, const struct vector_head *h)
{
	struct peer *p = &c->peers[node];

	if (h->blank && p->known && !p->blank &&
	    (rows_newest(c) || h->intent_digest != own(c)->intent_digest))
		return true;
	if (p->blank != h->blank)
		todo(c, TODO_PERSIST);
	p->blank = h->blank;
	return false;
}

/* Who was in a view remembers all since. */
static bool may_have_forgotten(const struct core *c)
{
	return (own(c)->mode == NODE_MODE_STARTING || own(c)->mode == NODE_MODE_ONLINE) &&
	       !c->node.has_joined && !c->node.leave_requested;
}

static void begin_above(struct core *c, uint64_t incarnation, uint64_t lease_us)
{
	core_say(c, EVENT_STATE_LOST, c->self, incarnation, own(c)->incarnation);
	own(c)->forgetful = true;
	own(c)->blank = false;
	copies_forget(c);
	if (incarnation > own(c)->incarnation)
		own(c)->incarnation = incarnation;
	if (c->lease.valid)
		lease_end(c); /* it was alone until now */
	assume_the_worst(c, lease_us);
	mode_restart(c);
	c->node.first_incarnation = own(c)->incarnation;
}

void forget_heard(struct core *c, const struct vector_head *h)
{
	const struct peer_entry *mine = &h->peer[c->self];

	/* with other nodes, that entry may be about somebody else (rule D4) */
	if ((h->safety_hash != c->cfg.safety_hash && !regroup_has_newer(c, h)) ||
	    !may_have_forgotten(c))
		return;
	if (own(c)->forgetful && h->lease_us > c->lease.longest_us)
		assume_grants(c, h->lease_us); /* the disk did not tell how long leases were */
	if (!is_forgotten_life(c, mine))
		return;
	epoch_heard(c, h->promised);
	epoch_heard(c, h->installed.epoch);
	begin_above(c, mine->incarnation, h->lease_us);
}

void forget_read(struct core *c, const struct disk_beat *slot)
{
	if (!may_have_forgotten(c))
		return;
	epoch_heard(c, slot->epoch);
	epoch_heard(c, slot->installed);
	begin_above(c, slot->incarnation, 0);
}

ha_time forget_waits_until(const struct core *c)
{
	ha_time until = ha_time_add(c->node.started_at, hold_length_us(c));

	return c->cfg.disk_timeout_us && own(c)->blank && !c->qdisk.answered.us &&
			       !ha_time_reached(until, c->now)
		       ? until
		       : HA_TIME_ZERO;
}

bool forget_has_caught_up(const struct core *c)
{
	unsigned int n;

	if (!own(c)->installed.epoch || own(c)->durable_digest != own(c)->intent_digest)
		return false;
	node_mask_for_each (n, own(c)->installed.members) {
		if (!core_settled(c, n) || c->peers[n].head.intent_digest != own(c)->intent_digest)
			return false;
	}
	return true;
}

void forget_step(struct core *c)
{
	/* alone it hears nothing of what it has forgotten (rule A4) */
	c->node.has_joined |= own(c)->installed.epoch != 0 && !alone_in_view(c);
	copies_recall(c);
	own(c)->blank = own(c)->blank && !c->node.has_joined;
	if (!own(c)->forgetful || !forget_has_caught_up(c))
		return;
	own(c)->forgetful = false;
	todo(c, TODO_PERSIST | TODO_AGAIN);
}

node_mask forget_who(const struct core *c)
{
	node_mask mask = own(c)->forgetful ? node_bit(c->self) : 0;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		mask |= c->peers[n].heard && c->peers[n].head.forgetful ? node_bit(n) : 0;
	return mask;
}

/* A whole view that is installed knows all that was accepted before it. */
static bool has_a_view(const struct core *c, node_mask nodes)
{
	unsigned int n;

	node_mask_for_each (n, nodes) {
		const struct view *v = &c->peers[n].head.installed;

		if (v->members && !(v->members & ~nodes))
			return true;
	}
	return false;
}

bool forget_knows_all(const struct core *c, node_mask members)
{
	node_mask knowing = members & ~forget_who(c);

	return knowing == members || c->cfg.arbiter || core_quorate(c, knowing) ||
	       has_a_view(c, knowing) || !(core_voters(c) & ~members);
}
