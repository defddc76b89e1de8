/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * DRBD as it is (docs/volumes.md, rules U2 and U8), for two copies of each volume: who
 * acknowledges writes, who is overwritten when two copies meet, and what the agent hears of it, and
 * when. Whoever can acknowledge a write does so all the time. What must hold, at any instant:
 *
 * U2 Never do two copies acknowledge writes.
 * U5 No copy is used that lacks an acknowledged write.
 * U8 The newest data are never overwritten.
 * X1 Nobody is switched off for the sake of groups whose data are not there.
 *
 * I2 includes that a group runs wherever its data are complete (recovery.c). A person's word that
 * old data are to be used makes them the newest.
 */
#include "tests/sim/world.h"

#include <string.h>

enum step { STEP_REPORT, STEP_LEAVE, STEP_MEET, STEP_SYNCED };

static struct sim_copy *other_of(struct sim_volume *v, const struct sim_copy *x)
{
	return &v->copy[x == &v->copy[0]];
}

static struct sim_copy *copy_on(struct sim_volume *v, unsigned int node)
{
	return v->copy[0].node == node ? &v->copy[0] : v->copy[1].node == node ? &v->copy[1] : NULL;
}

/* NULL: it promotes none. */
static struct sim_volume *volume_of(struct world *w, unsigned int resource)
{
	const struct core_config *c = &w->s->config;

	for (unsigned int v = 0; v < c->n_volumes; v++)
		if (c->volumes[v].resource == resource)
			return &w->volumes.volume[v];
	return NULL;
}

/* A clearance and a connection are known by their numbers: a newer one may have come by then. */
static void later(struct world *w, const struct sim_volume *v, const struct sim_copy *x,
		  enum step step, uint64_t us)
{
	world_push(
		w, w->now + us,
		(struct happening_entry){.type = HAPPENS_COPY,
					 .node = x->node,
					 .a = (uint32_t)(v - w->volumes.volume),
					 .link = (uint8_t)step,
					 .b = step == STEP_LEAVE ? x->clearance.number : v->met});
}

static uint64_t late_us(struct world *w)
{
	uint64_t us = rng_range_log(&w->net.rng, 10, w->s->config.interval_us / 8 + 11);

	return w->volumes.slow && rng_chance(&w->net.rng, 700)
		       ? rng_below(&w->net.rng, w->volumes.slow_us)
		       : us;
}

/* ---- what must hold ---- */

static bool acknowledges(const struct world *w, const struct sim_volume *v,
			 const struct sim_copy *x)
{
	const struct node *n = &w->node[x->node];

	return x->primary && n->up && !n->paused && (x->alone || v->link == SIM_SAME);
}

static void settle(struct world *w, struct sim_volume *v)
{
	unsigned int id = (unsigned int)(v - w->volumes.volume);

	if (acknowledges(w, v, &v->copy[0]) && acknowledges(w, v, &v->copy[1]))
		world_violate(w, "U2", "n%u and n%u acknowledge writes to v%u", v->copy[0].node,
			      v->copy[1].node, id);
	for (struct sim_copy *x = v->copy; x < v->copy + 2; x++) {
		if (!acknowledges(w, v, x))
			continue;
		if (!x->has)
			world_violate(w, "U5", "n%u uses old data of v%u", x->node, id);
		if (v->link != SIM_SAME)
			other_of(v, x)->has = false;
	}
}

/* Its kernel has news. */
static void changed(struct world *w, struct sim_volume *v, struct sim_copy *x)
{
	x->change++;
	later(w, v, x, STEP_REPORT, late_us(w));
}

static void both_changed(struct world *w, struct sim_volume *v)
{
	changed(w, v, &v->copy[0]);
	changed(w, v, &v->copy[1]);
	settle(w, v);
}

/* ---- the link ---- */

static bool is_reached(const struct world *w, const struct sim_volume *v)
{
	const struct node *a = &w->node[v->copy[0].node], *b = &w->node[v->copy[1].node];
	bool shared =
		w->s->copies_share && (w->net.cut[a->id][b->id][0] || w->net.cut[b->id][a->id][0]);

	return a->up && b->up && !a->paused && !b->paused && !w->volumes.cut && !shared;
}

static void cut(struct world *w, struct sim_volume *v)
{
	trace(w, -1, "volume  v%td: its copies lose each other", v - w->volumes.volume);
	v->link = SIM_CUT;
	both_changed(w, v);
}

static void try_to_meet(struct world *w, struct sim_volume *v, uint64_t us)
{
	if (v->link == SIM_CUT && v->copy[0].links && v->copy[1].links && is_reached(w, v))
		later(w, v, v->copy, STEP_MEET, us);
}

void volume_changed(struct world *w)
{
	for (unsigned int i = 0; i < w->s->config.n_volumes; i++) {
		struct sim_volume *v = &w->volumes.volume[i];

		if (v->link != SIM_CUT && !is_reached(w, v))
			cut(w, v);
		settle(w, v);
		try_to_meet(w, v, late_us(w));
	}
}

/* The one that the other is overwritten from; NULL: both are the same. */
static struct sim_copy *find_source(struct sim_volume *v)
{
	struct sim_copy *a = &v->copy[0], *b = &v->copy[1];

	if (a->ahead != b->ahead)
		return a->ahead ? a : b;
	if (a->whole != b->whole)
		return a->whole ? a : b;
	if (a->primary != b->primary)
		return a->primary ? a : b;
	return a->last == b->last ? NULL : a->last ? a : b;
}

static void overwrite(struct world *w, struct sim_volume *v, struct sim_copy *source)
{
	struct sim_copy *x = other_of(v, source);

	if (x->has && !source->has)
		world_violate(w, "U8", "n%u overwrites the newest data of v%td with old ones",
			      source->node, v - w->volumes.volume);
	x->whole = x->has = false;
	source->ahead = true;
	source->alone = source->primary;
	v->link = SIM_RESYNC;
	v->source = (uint8_t)(source - v->copy);
	later(w, v, x, STEP_SYNCED, rng_range_log(&w->net.rng, 10, 4 * w->s->config.timeout_us));
}

/*
 * It thaws a frozen one, if the other was attached anew, before it asks anybody. Only if their
 * numbers are the same: else they would not simply connect.
 */
static bool thaws(struct world *w, struct sim_volume *v)
{
	for (struct sim_copy *x = v->copy; x < v->copy + 2; x++) {
		const struct sim_copy *o = other_of(v, x);

		if (!x->primary || x->alone || x->ahead || !o->anew || !o->whole || o->ahead)
			continue;
		trace(w, x->node, "volume  v%td: goes on since the other one is back",
		      v - w->volumes.volume);
		x->alone = x->ahead = true;
		return true;
	}
	return false;
}

static void meet(struct world *w, struct sim_volume *v)
{
	struct sim_copy *a = &v->copy[0], *b = &v->copy[1], *source = find_source(v);

	if (v->link != SIM_CUT || !a->links || !b->links || !is_reached(w, v))
		return;
	/* who is promoted is not overwritten: it refuses, and they try again */
	if ((a->primary && b->primary) || (source && other_of(v, source)->primary)) {
		later(w, v, a, STEP_MEET, w->s->config.timeout_us);
		return;
	}
	if (thaws(w, v)) {
		later(w, v, a, STEP_MEET, late_us(w));
		both_changed(w, v);
		return;
	}
	if ((a->ahead && b->ahead) || (!a->whole && !b->whole)) {
		if (!a->split && a->whole && b->whole) {
			trace(w, -1, "volume  v%td: split", v - w->volumes.volume);
			a->split = b->split = true;
			both_changed(w, v);
		}
		return;
	}
	v->met++;
	trace(w, -1, "volume  v%td: n%u and n%u meet%s%s", v - w->volumes.volume, a->node, b->node,
	      source == a ? ", the first is newer" : "",
	      source == b ? ", the second is newer" : "");
	if (source)
		overwrite(w, v, source);
	else
		v->link = SIM_SAME;
	a->anew = b->anew = false;
	both_changed(w, v);
}

static void synced(struct world *w, struct sim_volume *v, uint64_t met)
{
	struct sim_copy *source = &v->copy[v->source], *x = other_of(v, source);

	if (v->link != SIM_RESYNC || v->met != met)
		return;
	v->link = SIM_SAME;
	x->whole = true;
	x->has = source->has;
	source->alone = source->ahead = x->ahead = false;
	source->last = x->last = source->primary;
	trace(w, -1, "volume  v%td: in sync", v - w->volumes.volume);
	both_changed(w, v);
}

/* ---- the program beside the agent ---- */

static node_mask who_is_promoted(struct sim_volume *v, const struct sim_copy *x)
{
	const struct sim_copy *o = other_of(v, x);

	return (x->primary ? node_bit(x->node) : 0) |
	       (v->link != SIM_CUT && o->primary ? node_bit(o->node) : 0);
}

static void report(struct world *w, struct sim_volume *v, struct sim_copy *x)
{
	struct node *n = &w->node[x->node];
	node_mask other = node_bit(other_of(v, x)->node);
	struct core_event event = {.type = CORE_EVENT_VOLUME};

	if (!n->core || (x->change == x->reported && x->left == x->left_told))
		return;
	if (n->paused) { /* so is the program: it tells later */
		later(w, v, x, STEP_REPORT, w->s->config.interval_us);
		return;
	}
	event.volume = (struct copy_report){
		.volume = (uint8_t)(v - w->volumes.volume),
		.copy = x->split   ? COPY_SPLIT
			: x->whole ? COPY_WHOLE
				   : COPY_PARTIAL,
		.frozen = x->primary && !x->alone && v->link == SIM_CUT,
		.ahead = x->ahead,
		.change = x->change,
		.clearance = x->left,
		.connected = v->link != SIM_CUT ? other : 0,
		.in_sync = v->link == SIM_SAME ? other : 0,
		.promoted = who_is_promoted(v, x),
		.wall_s = 1 + w->now / USEC_PER_SEC,
	};
	x->reported = x->change;
	x->left_told = x->left;
	node_event(w, n, &event);
}

void volume_clearance(struct world *w, const struct node *n, const struct copy_clearance *clearance)
{
	struct sim_volume *v = &w->volumes.volume[clearance->volume];
	struct sim_copy *x = copy_on(v, n->id);

	if (!x) {
		world_violate(w, "bound", "n%u has no copy of v%u", n->id, clearance->volume);
		return;
	}
	x->clearance = *clearance;
	later(w, v, x, STEP_LEAVE, late_us(w));
}

/* In good order the other one is asked, and goes on; a copy says of itself that it is old. */
static void disconnect(struct world *w, struct sim_volume *v, struct sim_copy *x)
{
	struct sim_copy *o = other_of(v, x);

	if (x->clearance.leaves && v->link == SIM_SAME && o->primary) {
		x->whole = false;
		o->alone = o->ahead = true;
	}
	cut(w, v);
}

static void carry_out(struct world *w, struct sim_volume *v, struct sim_copy *x, uint64_t number)
{
	const struct copy_clearance *clearance = &x->clearance;

	if (!w->node[x->node].core || clearance->number != number || x->left == number)
		return;
	x->links = clearance->link != 0;
	if (!x->links && v->link != SIM_CUT)
		disconnect(w, v, x);
	if (clearance->go_on && x->primary && !x->alone && v->link == SIM_CUT &&
	    clearance->change == x->change) {
		trace(w, x->node, "volume  v%td: goes on alone", v - w->volumes.volume);
		x->alone = x->ahead = true;
		x->change++;
		settle(w, v);
	}
	x->left = (uint32_t)number;
	later(w, v, x, STEP_REPORT, late_us(w));
	try_to_meet(w, v, late_us(w));
}

void volume_started(struct world *w, const struct node *n)
{
	for (unsigned int i = 0; i < w->s->config.n_volumes; i++) {
		struct sim_volume *v = &w->volumes.volume[i];
		struct sim_copy *x = copy_on(v, n->id);

		if (!x)
			continue;
		x->links = x->links && v->link != SIM_CUT;
		x->left = x->left_told = 0;
		x->clearance = (struct copy_clearance){0};
		changed(w, v, x);
	}
}

void volume_happen(struct world *w, const struct happening_entry *e)
{
	struct sim_volume *v = &w->volumes.volume[e->a];
	struct sim_copy *x = copy_on(v, e->node);

	switch ((enum step)e->link) {
	case STEP_REPORT:
		report(w, v, x);
		break;
	case STEP_LEAVE:
		carry_out(w, v, x, e->b);
		break;
	case STEP_MEET:
		if (v->met == e->b)
			meet(w, v);
		break;
	case STEP_SYNCED:
	default:
		synced(w, v, e->b);
	}
}

/* ---- resources ---- */

bool volume_start(struct world *w, const struct node *n, unsigned int resource)
{
	const struct sim_resource *r = &n->resource[resource];
	struct sim_volume *v = volume_of(w, resource);
	struct sim_copy *x = v ? copy_on(v, n->id) : NULL, *o;

	if (!v)
		return true;
	if (!x)
		return false;
	o = other_of(v, x);
	if (r->alone && (x->links || v->link != SIM_CUT))
		world_violate(w, "U6", "n%u is promoted alone, and not cut off", n->id);
	if ((v->link != SIM_CUT && o->primary) || (!x->whole && !r->force) ||
	    (v->link == SIM_CUT && !r->alone)) {
		trace(w, n->id, "volume  v%td cannot be promoted", v - w->volumes.volume);
		return false;
	}
	if (v->chosen == n->id) {
		x->has = true;
		o->has = false;
	}
	v->chosen = NODE_NONE;
	x->primary = x->whole = x->last = true;
	o->last = false;
	x->alone = v->link != SIM_SAME;
	x->ahead = x->ahead || x->alone;
	changed(w, v, x);
	if (v->link != SIM_CUT)
		changed(w, v, o);
	settle(w, v);
	return true;
}

/* What still waits is told to nobody: whoever did has been ended before (rule U7). */
void volume_stop(struct world *w, const struct node *n, unsigned int resource)
{
	struct sim_volume *v = volume_of(w, resource);
	struct sim_copy *x = v ? copy_on(v, n->id) : NULL;

	if (!x || !x->primary)
		return;
	x->anew = x->anew || (v->link == SIM_CUT && !x->alone);
	x->primary = x->alone = false;
	both_changed(w, v);
}

bool volume_is_promoted(struct world *w, const struct node *n, unsigned int resource)
{
	struct sim_volume *v = volume_of(w, resource);
	const struct sim_copy *x = v ? copy_on(v, n->id) : NULL;

	return x && x->primary;
}

void volume_power_off(struct world *w, const struct node *n)
{
	for (unsigned int i = 0; i < w->s->config.n_volumes; i++) {
		struct sim_copy *x = copy_on(&w->volumes.volume[i], n->id);

		if (!x)
			continue;
		x->primary = x->alone = x->links = false;
		x->anew = true;
	}
}

void volume_fault(struct world *w, const struct fault *f, int change)
{
	if (f->type == FAULT_COPY_CUT)
		w->volumes.cut = (uint8_t)(w->volumes.cut + change);
	if (f->type == FAULT_COPY_SLOW) {
		w->volumes.slow = (uint8_t)(w->volumes.slow + change);
		w->volumes.slow_us = f->value;
	}
	volume_changed(w);
}

/* ---- groups ---- */

static int volume_in(const struct world *w, unsigned int group)
{
	const struct core_config *c = &w->s->config;

	for (int v = 0; v < c->n_volumes; v++)
		if (c->resources[c->volumes[v].resource].group == group)
			return v;
	return -1;
}

/* One of them has all data of the group, or it needs none. */
static bool has_data(const struct world *w, unsigned int group, node_mask nodes)
{
	int i = volume_in(w, group);
	const struct sim_volume *v = &w->volumes.volume[i < 0 ? 0 : i];

	if (i < 0 || node_mask_has(nodes, v->chosen))
		return true;
	for (const struct sim_copy *x = v->copy; x < v->copy + 2; x++)
		if (x->has && x->whole && node_mask_has(nodes, x->node))
			return true;
	return false;
}

void volume_fences(struct world *w, const struct node *n)
{
	struct core_self_info self;
	struct core_group_info info;
	ha_time now = {node_local(n, w->now)};

	if (!w->s->config.n_volumes)
		return;
	core_self_info(n->core, now, &self);
	for (uint16_t g = 0; g < w->s->config.n_groups; g++) {
		core_group_info(n->core, g, now, &info);
		if (info.intent.wanted == WANTED_ONLINE &&
		    has_data(w, g, self.wanted | self.view.members))
			return;
	}
	world_violate(w, "X1", "n%u has somebody switched off for data that are not there", n->id);
}

bool volume_lets_live(const struct world *w, const struct node *n, const struct node *dead)
{
	struct core_volume_info volume;
	struct core_group_info info;

	for (uint16_t g = 0; g < w->s->config.n_groups; g++) {
		int v = volume_in(w, g);

		core_group_info(n->core, g, (ha_time){node_local(n, w->now)}, &info);
		if (info.intent.wanted != WANTED_ONLINE)
			continue;
		if (v < 0)
			return false;
		core_volume_info(n->core, (uint8_t)v, &volume);
		if (volume.complete & ~node_bit(dead->id))
			return false;
	}
	return w->s->config.n_volumes > 0;
}

bool volume_is_blocked(const struct world *w, unsigned int group,
		       const struct core_group_info *info, node_mask here)
{
	int v = volume_in(w, group);

	return v >= 0 && info->blocked == GROUP_BLOCK_DATA &&
	       (w->s->config.volumes[v].copies & ~here);
}

bool volume_is_away(const struct world *w, unsigned int group, const struct core_group_info *info,
		    node_mask here)
{
	return info->blocked == GROUP_BLOCK_DATA && !has_data(w, group, here);
}

void volume_by_person(struct world *w, const struct event *e)
{
	w->volumes.volume[e->arg[0]].chosen = e->node;
}

/* The copy that the row does not name is to be overwritten (rule U13). */
static void heal(struct world *w, struct sim_volume *v, node_mask current)
{
	for (struct sim_copy *x = v->copy; x < v->copy + 2; x++) {
		x->split = false;
		if (!node_mask_has(current, x->node))
			x->ahead = x->whole = x->has = false;
		changed(w, v, x);
	}
	try_to_meet(w, v, late_us(w));
}

bool volume_repair(struct world *w, unsigned int group, const struct core_group_info *info)
{
	uint8_t id = world_coordinator(w);
	int i = volume_in(w, group);
	struct sim_volume *v = &w->volumes.volume[i < 0 ? 0 : i];
	struct core_volume_info volume;

	if (i < 0 || id >= w->n_nodes || !w->node[id].core)
		return false;
	core_volume_info(w->node[id].core, (uint8_t)i, &volume);
	if (v->copy[0].split && node_mask_count(volume.intent.current) == 1) {
		heal(w, v, volume.intent.current);
		return true;
	}
	for (struct sim_copy *x = v->copy; info->blocked == GROUP_BLOCK_DATA && x < v->copy + 2;
	     x++) {
		const struct token promote = {.node = id,
					      .kind = REQUEST_VOLUME_PROMOTE,
					      .target = x->node,
					      .object = (uint16_t)i,
					      .value = 1 + w->now / USEC_PER_SEC};

		struct node *gone = &w->node[other_of(v, x)->node];

		if (!w->node[x->node].core || node_mask_has(w->lost, x->node) ||
		    (gone->up && !node_mask_has(w->lost, gone->id)))
			continue;
		if (gone->up) { /* he pulls its plug first */
			w->lost &= ~node_bit(gone->id);
			invariant_departs(w, gone);
			node_crash(w, gone, false);
		}
		request_issue(w, &promote);
		return true;
	}
	return false;
}

/* Reports, leaves, and rows that follow each other, before a start; then perhaps in vain. */
uint64_t volume_bound(const struct schedule *s)
{
	const struct core_config *c = &s->config;
	uint64_t way = s->delay_us + s->delay_jitter_us + 2 * s->disk_us + c->interval_us;

	if (!c->n_volumes)
		return 0;
	/* or before that copies that nobody remembers meet, and are made the same */
	return 12 * way + 2 * (s->start_us + s->stop_us) + (s->forgotten ? 12 : 4) * c->timeout_us;
}
