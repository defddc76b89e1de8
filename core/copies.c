/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The copies of replicated volumes (docs/volumes.md): which of them have every acknowledged write,
 * and who may be given a volume. DRBD alone does not know it, since nobody could tell a copy that
 * was cut off that another one went on. What this node does with its own copy is in volume.c.
 */
#include "core/internal.h"

static const struct core_volume_config *config_of(const struct core *c, unsigned int v)
{
	return &c->cfg.volumes[v];
}

static const struct volume_actual *told_by(const struct core *c, unsigned int v, unsigned int node)
{
	return &c->peers[node].volumes[v];
}

/* Or may be. */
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
	e->id += EVENT_DATABASE_ALONE - EVENT_VOLUME_COPY_LOST;
	e->resource = cfg->resource;
	e->group = c->cfg.resources[cfg->resource].group;
	return e;
}

/* ---- who knows the newest row (rule U11) ---- */

void copies_forget(struct core *c)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		c->copies[v].doubt = UINT64_MAX;
	todo(c, TODO_PERSIST);
}

/*
 * Whoever writes a row into a view has heard of the doubts of its members. With a quorum disk any
 * of them may go on alone after a restart, so each remembers that nobody knew.
 */
void copies_recall(struct core *c)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++) {
		uint64_t *doubt = &c->copies[v].doubt;

		if (!*doubt && c->cfg.disk_timeout_us && copies_in_doubt(c, v)) {
			*doubt = own(c)->installed.epoch;
			todo(c, TODO_PERSIST);
		}
		if (*doubt == UINT64_MAX && own(c)->installed.epoch)
			*doubt = own(c)->installed.epoch;
		if (!*doubt || c->volume_intents[v].version.epoch < *doubt)
			continue;
		*doubt = 0;
		todo(c, TODO_PERSIST);
	}
}

/* As coordinator it has written each row that is known into its view. */
uint8_t copies_doubt(const struct core *c, unsigned int v)
{
	if (core_decides(c) && c->volume_intents[v].version.epoch != own(c)->installed.epoch)
		return DOUBT_VIEW;
	return c->copies[v].doubt ? DOUBT_HERE : DOUBT_NONE;
}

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
		if (c->volume_intents[v].version.epoch != own(c)->installed.epoch)
			return false;
	return core_settled(c, c->self);
}

/* Members that have not forgotten anything. */
static node_mask who_remembers(const struct core *c, unsigned int v)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (is_self(c, n) ? !c->copies[v].doubt : told_by(c, v, n)->doubt != DOUBT_HERE)
			mask |= node_bit(n);
	}
	return mask;
}

/* Nobody else was given it since, whatever others have forgotten. */
static bool is_had(const struct core *c, unsigned int v)
{
	uint8_t by = c->volume_intents[v].by;
	uint16_t resource = config_of(c, v)->resource;

	return resource != UINT16_MAX && node_mask_has(own(c)->installed.members, by) &&
	       c->peers[by].resources[resource].state == RESOURCE_ONLINE;
}

/*
 * No newer row can have been forgotten: some member comes from the view that wrote this one; or
 * those who have forgotten nothing are enough to have a part in each former view; or they are a
 * half, and this node has known all that the others did.
 */
static bool is_known(const struct core *c, unsigned int v)
{
	node_mask members = own(c)->installed.members, knowing = who_remembers(c, v);

	if ((c->stood && c->volume_intents[v].version.epoch >= c->stood) || is_had(c, v))
		return true;
	return core_majority(c, knowing) ||
	       (knowing == members && (!(c->cfg.fence_tie || core_fences_halves(c)) ||
				       !(core_voters(c) & ~members & ~c->sure)));
}

/* ---- who has the data (rule U5) ---- */

/* By its metadata. Which one of two that were written without each other counts, the row says. */
bool copy_is_whole(uint8_t copy)
{
	return copy == COPY_WHOLE || copy == COPY_SPLIT;
}

/* The copy could be used with `primary --force`. */
static bool is_there(uint8_t copy)
{
	return copy_is_whole(copy) || copy == COPY_OLD || copy == COPY_PARTIAL;
}

bool copies_usable(const struct core *c, unsigned int v, unsigned int node)
{
	uint8_t copy = c->peers[node].volumes[v].copy;

	return copy_is_whole(copy) || (c->volume_intents[v].force && is_there(copy));
}

static bool is_complete(const struct core *c, unsigned int v, unsigned int node)
{
	return node_mask_has(c->volume_intents[v].current & config_of(c, v)->copies, node) &&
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
	const struct volume_intent *row = &c->volume_intents[v];

	return row->by == NODE_NONE && !row->word && !row->request.number;
}

static bool is_fresh(const struct core *c, unsigned int v)
{
	return copies_unused(c, v) && !c->copies[v].doubt && !copies_in_doubt(c, v);
}

/* The node has not said yet what it has of a volume that the row names it for; or that is being
 * made. */
bool copies_unknown(const struct core *c, uint16_t group, unsigned int node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = config_of(c, v)->resource;
		uint8_t copy = c->peers[node].volumes[v].copy;

		if (resource != UINT16_MAX && c->cfg.resources[resource].group == group &&
		    node_mask_has(c->volume_intents[v].current, node) &&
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
		const struct copy *k = &c->copies[v];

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

static bool take_word(struct core *c, unsigned int v)
{
	struct volume_intent *row = &c->volume_intents[v];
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
		row->request = (struct request_id){.node = NODE_NONE}; /* it is as any other */
	row->version = intent_next_version(c);
	return true;
}

static bool is_given(const struct core *c, unsigned int v)
{
	uint16_t resource = config_of(c, v)->resource;

	return resource != UINT16_MAX &&
	       c->intents[c->cfg.resources[resource].group].owner != NODE_NONE;
}

/* Rule U11: nobody remembers who has the newest data, and nobody uses it; they are all the same. */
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
		c->volume_intents[v] = (struct volume_intent){.version = intent_next_version(c),
							      .request.node = NODE_NONE,
							      .current = copies,
							      .by = NODE_NONE,
							      .word = told->word};
		return true;
	}
	return false;
}

/*
 * A group that runs has got the volume by a change of the configuration, or before anybody knew who
 * has the newest data: so nobody has given it to the owner of the group yet.
 */
static bool give_to_owner(struct core *c, unsigned int v)
{
	uint16_t resource = config_of(c, v)->resource;
	uint16_t group = resource == UINT16_MAX ? 0 : c->cfg.resources[resource].group;
	uint8_t owner = c->intents[group].owner, by = c->volume_intents[v].by;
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
		struct volume_intent *row = &c->volume_intents[v];

		if (row->version.epoch == own(c)->installed.epoch) {
			changed |= take_word(c, v) || give_to_owner(c, v);
		} else if (is_known(c, v)) { /* rule N3 */
			row->version = intent_next_version(c);
			(void)take_word(c, v);
			changed = true;
		} else { /* what others may know must not look older than this */
			changed |= take_same(c, v);
		}
	}
	return changed;
}

void copies_given(struct core *c, uint16_t group, uint8_t node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		struct volume_intent *row = &c->volume_intents[v];
		uint16_t resource = config_of(c, v)->resource;

		if (resource == UINT16_MAX || c->cfg.resources[resource].group != group ||
		    row->by == node || copies_in_doubt(c, v))
			continue;
		row->by = node;
		row->word = c->peers[node].volumes[v].word; /* what it said before is void */
		row->version = intent_next_version(c);
	}
}

/* ---- old data by command (rule U12) ---- */

/* Somebody has it, or may have it for all that is known. */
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

uint8_t copies_promote(struct core *c, const struct request *r)
{
	struct volume_intent *row = &c->volume_intents[r->object];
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
	       request_is(&c->volume_intents[r->object].request, &r->id);
}

/* ---- queries ---- */

/* What is to stop for that has stopped. */
static bool is_quiet(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->resources[i].stop && c->resources[i].state != RESOURCE_OFFLINE)
			return false;
	return copies_away(c, group);
}

void core_volume_info(const struct core *c, uint8_t volume, struct core_volume_info *ret)
{
	const struct volume_intent *row = &c->volume_intents[volume];
	uint16_t resource = config_of(c, volume)->resource;
	unsigned int n;

	*ret = (struct core_volume_info){
		.intent = *row,
		.fresh = is_fresh(c, volume),
		.doubt = copies_in_doubt(c, volume),
		.frozen = c->copies[volume].reported && c->copies[volume].report.frozen,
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
