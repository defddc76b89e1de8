/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which copies of a replicated volume have every acknowledged write, and so on which nodes its
 * group may start (docs/volumes.md). DRBD cannot tell: a copy that was cut off still takes itself
 * for up to date. So the cluster keeps a row for each volume (struct volume_intent), and the row's
 * `current` names those copies. What this node does with its own copy is in volume.c.
 *
 * A volume is given to a node together with its group (`by` in the row). That node promotes its
 * copy, that is, makes it the one in use, and reports which copies have all writes: its "word".
 * (`with` names them, `word` counts the reports.) The coordinator writes that into the row
 * (copies_take()); only when the row is on disks may writes go on without a lost copy (U4a).
 * If nodes have lost their state, a newer row may exist than any member knows: the row
 * is "in doubt" until a node that remembers is back, all copies turn out to be the same, or an
 * administrator chooses one (copies_promote()).
 *
 * A copy is, each step asking more than the one before:
 *   there     it holds data, perhaps old or half written
 *   usable    whole (by its own metadata neither old nor half written), or forced by a command
 *   complete  usable, named in `current`, and the row is not in doubt: it may be promoted
 *
 * The questions about a group and nodes (a group without volumes is complete everywhere):
 *   copies_complete()     all of its volumes are complete on the node: it may be placed there
 *   copies_complete_in()  the same, on at least one of several nodes
 *   copies_old_in()       some of the nodes have data of it, but on none of those it is complete
 *   copies_unknown()      too early to say: a copy is not reported yet, or is being created
 *   copies_lost()         a volume is neither complete nor promoted there: the owner cannot start
 * About a group and a second site: copies_paired(), a volume of it is replicated to that site;
 * copies_away(), and this site may not use that volume now.
 */
#include "core/internal.h"

static const struct core_volume_config *config_of(const struct core *c, unsigned int v)
{
	return &c->cfg.volumes[v];
}

/* What `node` last reported of volume `v`. */
static const struct volume_actual *told_by(const struct core *c, unsigned int v, unsigned int node)
{
	return &c->peers[node].volumes[v];
}

/* The volume's resource is promoted on `node`, or may be: starting, stopping, failed, unknown. */
static bool is_promoted_on(const struct core *c, uint16_t resource, unsigned int node)
{
	uint8_t state = c->peers[node].resources[resource].state;

	return state != RESOURCE_OFFLINE && state != RESOURCE_STANDBY;
}

struct event *copies_say(const struct core *c, struct event *e)
{
	const struct core_volume_config *cfg = config_of(c, (unsigned int)e->arg[0]);

	if (!cfg->database)
		return e;
	/* the events of databases stand in the same order as those of volumes */
	e->id += EVENT_DATABASE_ALONE - EVENT_VOLUME_COPY_LOST;
	e->resource = cfg->resource;
	e->group = c->cfg.resources[cfg->resource].group;
	return e;
}

/* ---- who knows the newest row (rule U11) ---- */

void copies_forget(struct core *c)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		c->replicas.entries[v].doubt = UINT64_MAX;
	todo(c, TODO_PERSIST);
}

/*
 * Keeps this node's own doubt up to date. It ends with a row written in a view that this node was
 * in since it forgot, for the writer knew of the doubt. With a quorum disk any member may go on
 * alone after a restart, so each takes on the doubt of its view.
 */
void copies_recall(struct core *c)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++) {
		uint64_t *doubt = &c->replicas.entries[v].doubt;

		if (!*doubt && c->cfg.disk_timeout_us && copies_in_doubt(c, v)) {
			*doubt = own(c)->installed.epoch;
			todo(c, TODO_PERSIST);
		}
		if (*doubt == UINT64_MAX && own(c)->installed.epoch)
			*doubt = own(c)->installed.epoch;
		if (!*doubt || c->desired.volumes[v].version.epoch < *doubt)
			continue;
		*doubt = 0;
		todo(c, TODO_PERSIST);
	}
}

/*
 * What this node reports. A coordinator has written every known row in its epoch; an older row
 * means that the whole view is in doubt.
 */
uint8_t copies_doubt(const struct core *c, unsigned int v)
{
	if (core_decides(c) && c->desired.volumes[v].version.epoch != own(c)->installed.epoch)
		return DOUBT_VIEW;
	return c->replicas.entries[v].doubt ? DOUBT_HERE : DOUBT_NONE;
}

/* The coordinator's verdict; without a view, this node's own. */
bool copies_in_doubt(const struct core *c, unsigned int v)
{
	const struct view *view = &own(c)->installed;

	if (view->epoch && !is_coordinator(c))
		return told_by(c, v, view->coordinator)->doubt != DOUBT_NONE;
	return copies_doubt(c, v) != DOUBT_NONE;
}

bool copies_are_known(const struct core *c)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		if (c->desired.volumes[v].version.epoch != own(c)->installed.epoch)
			return false;
	return core_settled(c, c->self);
}

/* The members that have not lost their row of the volume. */
static node_mask who_remembers(const struct core *c, unsigned int v)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (is_self(c, n) ? !c->replicas.entries[v].doubt
				  : told_by(c, v, n)->doubt != DOUBT_HERE)
			mask |= node_bit(n);
	}
	return mask;
}

/* The member that the row names has the volume online, so no other node was given it since. */
static bool is_had(const struct core *c, unsigned int v)
{
	uint8_t by = c->desired.volumes[v].by;
	uint16_t resource = config_of(c, v)->resource;

	return resource != UINT16_MAX && node_mask_has(own(c)->installed.members, by) &&
	       c->peers[by].resources[resource].state == RESOURCE_ONLINE;
}

/*
 * No newer row than the one here can exist (U11a). Any of these shows it: a member comes straight
 * from the view that wrote this row (`stood`); is_had(); the members that remember are a majority,
 * so one was in each former view; or all members remember and, where fencing lets half of the votes
 * go on, this node has known all rows since it was with each absent voter (`sure`).
 */
static bool is_known(const struct core *c, unsigned int v)
{
	node_mask members = own(c)->installed.members, knowing = who_remembers(c, v);

	if ((c->replicas.source_epoch &&
	     c->desired.volumes[v].version.epoch >= c->replicas.source_epoch) ||
	    is_had(c, v))
		return true;
	return core_majority(c, knowing) ||
	       (knowing == members && (!(c->cfg.fence_tie || core_fences_halves(c)) ||
				       !(core_voters(c) & ~members & ~c->replicas.known_peers)));
}

/* ---- who has the data (rule U5) ---- */

/* By its own metadata. Of two copies that were written apart (SPLIT), the row says which counts. */
bool copy_is_whole(uint8_t copy)
{
	return copy == COPY_WHOLE || copy == COPY_SPLIT;
}

/* The copy holds data, however old: `primary --force` could use it. */
static bool is_there(uint8_t copy)
{
	return copy_is_whole(copy) || copy == COPY_OLD || copy == COPY_PARTIAL;
}

bool copies_usable(const struct core *c, unsigned int v, unsigned int node)
{
	uint8_t copy = c->peers[node].volumes[v].copy;

	return copy_is_whole(copy) || (c->desired.volumes[v].force && is_there(copy));
}

/* The copy on `node` has every acknowledged write, or an administrator has chosen it. */
static bool is_complete(const struct core *c, unsigned int v, unsigned int node)
{
	return node_mask_has(c->desired.volumes[v].current & config_of(c, v)->copies, node) &&
	       copies_usable(c, v, node) && !copies_in_doubt(c, v);
}

bool copies_complete(const struct core *c, uint16_t group, unsigned int node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = config_of(c, v)->resource;

		if (resource != UINT16_MAX && c->cfg.resources[resource].group == group &&
		    !is_complete(c, v, node))
			return false;
	}
	return true;
}

bool copies_unused(const struct core *c, unsigned int v)
{
	const struct volume_intent *row = &c->desired.volumes[v];

	return row->by == NODE_NONE && !row->word && !row->request.number;
}

/* Never used, and no row can have been forgotten that says otherwise: there are no data to lose. */
static bool is_fresh(const struct core *c, unsigned int v)
{
	return copies_unused(c, v) && !c->replicas.entries[v].doubt && !copies_in_doubt(c, v);
}

/* Only copies that the row names count: no report could make another one complete. */
bool copies_unknown(const struct core *c, uint16_t group, unsigned int node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = config_of(c, v)->resource;
		uint8_t copy = c->peers[node].volumes[v].copy;

		if (resource != UINT16_MAX && c->cfg.resources[resource].group == group &&
		    node_mask_has(c->desired.volumes[v].current, node) &&
		    (copy == COPY_UNKNOWN || (is_fresh(c, v) && !copies_usable(c, v, node))))
			return true;
	}
	return false;
}

bool copies_lost(const struct core *c, uint16_t group, unsigned int node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = config_of(c, v)->resource;

		if (resource != UINT16_MAX && c->cfg.resources[resource].group == group &&
		    !is_promoted_on(c, resource, node) && !is_complete(c, v, node))
			return true;
	}
	return false;
}

bool copies_away(const struct core *c, uint16_t group)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		const struct core_volume_config *cfg = config_of(c, v);
		const struct copy *k = &c->replicas.entries[v];

		if (cfg->paired && cfg->resource != UINT16_MAX &&
		    c->cfg.resources[cfg->resource].group == group &&
		    !(k->reported && k->report.serves))
			return true;
	}
	return false;
}

bool copies_paired(const struct core *c, uint16_t group)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		const struct core_volume_config *cfg = config_of(c, v);

		if (cfg->paired && cfg->resource != UINT16_MAX &&
		    c->cfg.resources[cfg->resource].group == group)
			return true;
	}
	return false;
}

bool copies_is_volume(const struct core *c, uint16_t resource)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++)
		if (config_of(c, v)->resource == resource)
			return true;
	return false;
}

bool copies_complete_in(const struct core *c, uint16_t group, node_mask nodes)
{
	unsigned int n;

	node_mask_for_each (n, nodes) {
		if (copies_complete(c, group, n))
			return true;
	}
	return false;
}

bool copies_old_in(const struct core *c, uint16_t group, node_mask nodes)
{
	node_mask there = 0;
	unsigned int n;

	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = config_of(c, v)->resource;

		if (resource == UINT16_MAX || c->cfg.resources[resource].group != group)
			continue;
		node_mask_for_each (n, nodes & config_of(c, v)->copies)
			there |= is_there(c->peers[n].volumes[v].copy) ? node_bit(n) : 0;
	}
	return there && !copies_complete_in(c, group, there);
}

/* ---- the row, written by the coordinator (rules U3, U4) ---- */

/* Writes a newer word of the node that was given the volume into the row (U4). True if it did. */
static bool take_word(struct core *c, unsigned int v)
{
	struct volume_intent *row = &c->desired.volumes[v];
	const struct volume_actual *told;

	if (!node_mask_has(own(c)->installed.members, row->by) || !core_settled(c, row->by) ||
	    !core_same_objects(c, row->by))
		return false;
	told = &c->peers[row->by].volumes[v];
	if (!told->with || told->word <= row->word)
		return false;
	row->current = told->with;
	row->word = told->word;
	row->lost_s = told->lost_s;
	row->force = row->force && !copy_is_whole(told->copy);
	if (node_mask_count(told->with) > 1)
		row->request = (struct request_id){.node = NODE_NONE}; /* the command is history */
	row->version = intent_next_version(c);
	return true;
}

/* The volume's group has an owner. */
static bool is_given(const struct core *c, unsigned int v)
{
	uint16_t resource = config_of(c, v)->resource;

	return resource != UINT16_MAX &&
	       c->desired.groups[c->cfg.resources[resource].group].owner != NODE_NONE;
}

/*
 * Ends a doubt (U11b): the group has no owner, all nodes with a copy are members, and one reports
 * that all copies are the same. Then the row begins anew and names them all. True if so.
 */
static bool take_same(struct core *c, unsigned int v)
{
	node_mask copies = config_of(c, v)->copies;
	unsigned int n;

	if ((copies & ~own(c)->installed.members) || is_given(c, v))
		return false;
	node_mask_for_each (n, copies) {
		const struct volume_actual *told = told_by(c, v, n);

		if (!core_settled(c, n) || !core_same_objects(c, n) || told->with != copies)
			continue;
		c->desired.volumes[v] = (struct volume_intent){.version = intent_next_version(c),
							       .request.node = NODE_NONE,
							       .current = copies,
							       .by = NODE_NONE,
							       .word = told->word};
		return true;
	}
	return false;
}

/*
 * Gives the volumes of a group to its owner, if the group was placed without this one: it was
 * added to the configuration later, or its row was in doubt. Only if the owner's copy is complete,
 * no member uses the volume, and the node that had it last is not absent. True if it did.
 */
static bool give_to_owner(struct core *c, unsigned int v)
{
	uint16_t resource = config_of(c, v)->resource;
	uint16_t group = resource == UINT16_MAX ? 0 : c->cfg.resources[resource].group;
	uint8_t owner = c->desired.groups[group].owner, by = c->desired.volumes[v].by;
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members)
		if (!core_settled(c, n) || !core_same_objects(c, n))
			return false;
	if (resource == UINT16_MAX || owner == by || owner == NODE_NONE ||
	    (by != NODE_NONE && !node_mask_has(own(c)->installed.members, by)) ||
	    !is_complete(c, v, owner) || copies_in_use(c, v))
		return false;
	copies_given(c, group, owner);
	return true;
}

bool copies_take(struct core *c)
{
	bool changed = false;

	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		struct volume_intent *row = &c->desired.volumes[v];

		if (row->version.epoch == own(c)->installed.epoch) {
			changed |= take_word(c, v) || give_to_owner(c, v);
		} else if (is_known(c, v)) { /* first in this view: the row gets its epoch (N3) */
			row->version = intent_next_version(c);
			(void)take_word(c, v);
			changed = true;
		} else { /* in doubt: the old epoch stays, or it would beat an absent node's row */
			changed |= take_same(c, v);
		}
	}
	return changed;
}

void copies_given(struct core *c, uint16_t group, uint8_t node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		struct volume_intent *row = &c->desired.volumes[v];
		uint16_t resource = config_of(c, v)->resource;

		if (resource == UINT16_MAX || c->cfg.resources[resource].group != group ||
		    row->by == node || copies_in_doubt(c, v))
			continue;
		row->by = node;
		row->word = c->peers[node].volumes[v].word; /* only its later words count */
		row->version = intent_next_version(c);
	}
}

/* ---- old data by command (rule U12) ---- */

/* A member has promoted the volume or may have, or still gives its word on the copies. */
bool copies_in_use(const struct core *c, unsigned int v)
{
	uint16_t resource = config_of(c, v)->resource;
	unsigned int n;

	if (resource == UINT16_MAX)
		return false;
	node_mask_for_each (n, own(c)->installed.members) {
		if (is_promoted_on(c, resource, n) || c->peers[n].volumes[v].with)
			return true;
	}
	return false;
}

/*
 * The command `volume promote`: the row names the target's copy alone, though it is not complete.
 * What only other copies have is given up. Returns an enum answer_code; ANSWER_NONE: written.
 */
uint8_t copies_promote(struct core *c, const struct request *r)
{
	struct volume_intent *row = &c->desired.volumes[r->object];
	uint8_t copy = c->peers[r->target].volumes[r->object].copy;

	if (!node_mask_has(config_of(c, r->object)->copies, r->target))
		return ANSWER_BAD_TARGET;
	if (!node_mask_has(own(c)->installed.members, r->target) || place_leaves(c, r->target))
		return ANSWER_TARGET_DOWN;
	if (is_complete(c, r->object, r->target))
		return ANSWER_NOTHING_TO_DO;
	if (!is_there(copy))
		return ANSWER_OBSTACLE;
	if (is_given(c, r->object) || copies_in_use(c, r->object))
		return ANSWER_ELSEWHERE;
	*row = (struct volume_intent){
		.version = intent_next_version(c),
		.request = r->id,
		.current = node_bit(r->target),
		.by = NODE_NONE,
		.word = row->word,
		.lost_s = r->value,
		.force = !copy_is_whole(copy),
	};
	copies_say(c, core_say(c, EVENT_VOLUME_OLD_COPY, r->target, r->object, r->id.number));
	intent_changed(c);
	return ANSWER_NONE;
}

bool copies_written(const struct core *c, const struct request *r)
{
	return r->kind == REQUEST_VOLUME_PROMOTE &&
	       request_is(&c->desired.volumes[r->object].request, &r->id);
}

/* ---- queries ---- */

/* The other site may use a volume of the group, and all that must stop here for that has (Y5). */
static bool is_quiet(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].stop && c->groups.resources[i].state != RESOURCE_OFFLINE)
			return false;
	return copies_away(c, group);
}

void core_volume_info(const struct core *c, uint8_t volume, struct core_volume_info *ret)
{
	const struct volume_intent *row = &c->desired.volumes[volume];
	uint16_t resource = config_of(c, volume)->resource;
	unsigned int n;

	*ret = (struct core_volume_info){
		.intent = *row,
		.fresh = is_fresh(c, volume),
		.doubt = copies_in_doubt(c, volume),
		.frozen = c->replicas.entries[volume].reported &&
			  c->replicas.entries[volume].report.frozen,
	};
	if (resource != UINT16_MAX) {
		ret->away = copies_away(c, c->cfg.resources[resource].group);
		ret->quiet = is_quiet(c, c->cfg.resources[resource].group);
	}
	node_mask_for_each (n, own(c)->installed.members | node_bit(c->self)) {
		ret->on[n] = c->peers[n].volumes[volume];
		ret->complete |= is_complete(c, volume, n) ? node_bit(n) : 0;
	}
}
