/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node's copy of each replicated volume (docs/volumes.md): what it tells of it, and what its
 * kernel may do. Whoever has a volume says which copies have every write, and when the row says the
 * same, and is kept (rule U4a), his kernel need not wait for the others:
 *
 *   report --> word --> coordinator: row (copies.c) --> on disks --> CORE_ACTION_VOLUME
 */
#include "core/internal.h"

#define WAIT_TOLD_US (10 * USEC_PER_SEC)

static const struct core_volume_config *config_of(const struct core *c, unsigned int v)
{
	return &c->cfg.volumes[v];
}

/* ---- its word (rules U4, U6) ---- */

/* The row is of this view, and this node was given the volume last. */
static bool is_ours(const struct core *c, unsigned int v)
{
	const struct volume_intent *row = &c->desired.volumes[v];

	return own(c)->installed.epoch && row->version.epoch == own(c)->installed.epoch &&
	       row->by == c->self;
}

/* The row says what this node said last. */
static bool is_in_row(const struct core *c, unsigned int v)
{
	const struct volume_intent *row = &c->desired.volumes[v];
	const struct volume_actual *told = &c->peers[c->self].volumes[v];

	return is_ours(c, v) && told->with && row->word >= told->word && row->current == told->with;
}

static bool is_promoted(const struct core *c, unsigned int v)
{
	return node_mask_has(c->replicas.entries[v].report.promoted, c->self);
}

static bool is_cut_off(const struct copy *k)
{
	return k->told && !k->clearance.link && k->report.clearance == k->clearance.number &&
	       !k->report.connected;
}

/* The copy was not promoted, and that is not tried again at once. */
static bool is_given_up(const struct core *c, unsigned int v)
{
	uint16_t i = config_of(c, v)->resource;
	const struct resource *r = &c->groups.resources[i];

	return r->state == RESOURCE_START_FAILED ||
	       (r->state == RESOURCE_OFFLINE &&
		(!c->groups.entries[c->cfg.resources[i].group].run || r->stop));
}

/*
 * The row names this copy alone, and nothing was written here without the others: it was to be
 * promoted by a former agent, and was not. What a person chose is nothing of that kind.
 */
static bool is_for_nothing(const struct core *c, unsigned int v)
{
	const struct volume_intent *row = &c->desired.volumes[v];
	const struct copy_report *report = &c->replicas.entries[v].report;

	return is_ours(c, v) && row->current == node_bit(c->self) && !row->request.number &&
	       copy_is_whole(report->copy) && !report->ahead && !c->replicas.entries[v].used &&
	       !c->replicas.entries[v].ran;
}

/*
 * Rule U6: if it could not be promoted nothing was written, and the row is to say what it said
 * before. One that was online was promoted, also if it stopped before that was reported.
 */
static void update_solo(struct core *c, unsigned int v)
{
	struct copy *k = &c->replicas.entries[v];
	uint16_t i = config_of(c, v)->resource;

	k->ran |= i != UINT16_MAX && c->groups.resources[i].state == RESOURCE_ONLINE;
	if (k->solo == SOLO_NOT && config_of(c, v)->resource != UINT16_MAX &&
	    is_for_nothing(c, v) && is_given_up(c, v)) {
		k->before = config_of(c, v)->copies;
		k->solo = SOLO_UNDONE;
	}
	if (k->solo == SOLO_NOT)
		return;
	if (is_promoted(c, v) || c->desired.volumes[v].by != c->self ||
	    (k->solo == SOLO_UNDONE && is_in_row(c, v)))
		k->solo = SOLO_NOT;
	else if (is_given_up(c, v))
		k->solo = k->report.ahead || k->ran ? SOLO_NOT : SOLO_UNDONE;
}

/*
 * Others were brought up to date while nobody had the volume, and nobody could write. If nobody
 * knows who had everything before, it takes all of them (rule U11).
 */
static node_mask who_was_mended(const struct core *c, unsigned int v)
{
	const struct copy_report *report = &c->replicas.entries[v].report;
	node_mask current = c->desired.volumes[v].current, copies = config_of(c, v)->copies;
	node_mask same = report->in_sync & own(c)->installed.members;

	if (report->promoted || !copy_is_whole(report->copy))
		return 0;
	if (copies_in_doubt(c, v))
		return (same | node_bit(c->self)) == copies ? copies : 0;
	return is_ours(c, v) && node_mask_has(current, c->self) && (same & ~current)
		       ? (current & copies) | same
		       : 0;
}

/* Who has every write, by what the kernel says; 0: this node does not have the volume. */
static node_mask who_has_all(const struct core *c, unsigned int v)
{
	const struct copy *k = &c->replicas.entries[v];
	uint16_t i = config_of(c, v)->resource;

	if (k->solo == SOLO_UNDONE)
		return k->before;
	if (k->solo == SOLO_ASKED)
		return is_cut_off(k) && copies_usable(c, v, c->self) ? node_bit(c->self) : 0;
	if (i == UINT16_MAX)
		return 0;
	if (c->groups.resources[i].state == RESOURCE_OFFLINE)
		return who_was_mended(c, v);
	if (!is_promoted(c, v))
		return 0;
	if (!own(c)->installed.epoch) /* nobody writes rows */
		return c->peers[c->self].volumes[v].with;
	return (copy_is_whole(k->report.copy) ? node_bit(c->self) : 0) |
	       (k->report.in_sync & own(c)->installed.members & config_of(c, v)->copies);
}

/* True if it is a new word. */
static bool tell_word(struct core *c, unsigned int v)
{
	const struct volume_intent *row = &c->desired.volumes[v];
	struct volume_actual *told = &c->peers[c->self].volumes[v];
	node_mask with = who_has_all(c, v);
	bool overwritten = is_ours(c, v) && row->word >= told->word && row->current != with;

	if (with == told->with && !(with && overwritten))
		return false;
	told->word = (told->word > row->word ? told->word : row->word) + 1;
	told->lost_s = row->current & ~with ? c->replicas.entries[v].report.wall_s : row->lost_s;
	told->with = with;
	return true;
}

/* ---- what its kernel may do (rules U4, U8, U16) ---- */

/*
 * Whether this copy may connect to that of `node` (U8). DRBD overwrites by who was promoted last,
 * and a frozen copy goes on without asking when the other is back from a reboot.
 */
static bool may_join(const struct core *c, unsigned int v, unsigned int node)
{
	const struct volume_intent *row = &c->desired.volumes[v];

	if (!node_mask_has(own(c)->installed.members, node))
		return false;
	if (copies_in_doubt(c, v)) /* both are there, so DRBD finds the newer one (rule U11) */
		return !copies_in_use(c, v);
	if (row->version.epoch != own(c)->installed.epoch)
		return false;
	return !node_mask_has(row->current, c->self) || is_promoted(c, v) ||
	       c->replicas.entries[v].report.ahead ||
	       (node_mask_has(row->current, node) && !copies_in_use(c, v));
}

/* The copy on `node` is connected, or is allowed to connect and has not dropped out since. */
static bool is_linked(const struct core *c, unsigned int v, unsigned int node)
{
	const struct copy *k = &c->replicas.entries[v];

	return node_mask_has(k->report.connected, node) ||
	       (k->told && node_mask_has(k->clearance.link & ~k->fell, node) &&
		node_mask_has(own(c)->installed.members, node));
}

static node_mask link_of(const struct core *c, unsigned int v)
{
	const struct copy *k = &c->replicas.entries[v];
	node_mask mask = 0;
	unsigned int n;

	if (k->solo != SOLO_NOT || own(c)->mode == NODE_MODE_STOPPED)
		return 0;
	if (!own(c)->installed.epoch)
		return k->report.connected;
	node_mask_for_each (n, config_of(c, v)->copies & ~node_bit(c->self)) {
		/* whoever has it waits for nobody who has left the view */
		bool stays = is_linked(c, v, n) &&
			     (!is_promoted(c, v) || node_mask_has(own(c)->installed.members, n));

		mask |= stays || may_join(c, v, n) ? node_bit(n) : 0;
	}
	return mask;
}

/*
 * All members have told what they know, and nobody remembers that it was ever used: two copies that
 * were never written are complete. If it was, their data are lost (rule U11b).
 */
static bool is_new(const struct core *c, unsigned int v)
{
	if (!own(c)->installed.epoch || !copies_unused(c, v))
		return false;
	return copies_in_doubt(c, v)
		       ? forget_has_caught_up(c)
		       : c->desired.volumes[v].version.epoch == own(c)->installed.epoch;
}

static void tell_kernel(struct core *c, unsigned int v, bool written)
{
	struct copy *k = &c->replicas.entries[v];
	node_mask with = c->peers[c->self].volumes[v].with;
	const struct copy_clearance clearance = {
		.volume = (uint8_t)v,
		.number = k->clearance.number + 1,
		.change = k->report.change,
		.go_on = written && is_promoted(c, v) && node_mask_has(with, c->self) &&
			 with != config_of(c, v)->copies,
		.leaves = own(c)->mode == NODE_MODE_STOPPED,
		.fresh = is_new(c, v),
		.link = link_of(c, v),
	};

	k->fell = 0;
	/* to go on is allowed for that very state; all else stands */
	if (k->told && clearance.go_on == k->clearance.go_on &&
	    clearance.leaves == k->clearance.leaves && clearance.fresh == k->clearance.fresh &&
	    clearance.link == k->clearance.link &&
	    (!clearance.go_on || clearance.change == k->clearance.change))
		return;
	k->told = true;
	k->clearance = clearance;
	core_act(c, CORE_ACTION_VOLUME)->volume = clearance;
}

static const char *why_it_waits(const struct core *c, unsigned int v)
{
	if (!own(c)->installed.epoch)
		return "this node has no quorum";
	if (copies_in_doubt(c, v))
		return "no node remembers which copy is the newest";
	return is_in_row(c, v) ? "too few nodes can write their state file"
			       : "the other nodes have not answered yet";
}

static void say_waiting(struct core *c, unsigned int v)
{
	struct copy *k = &c->replicas.entries[v];
	ha_time at = ha_time_add(k->frozen_since, WAIT_TOLD_US);

	if (!k->report.frozen || k->wait_said)
		return;
	if (!ha_time_reached(at, c->now)) {
		c->groups.deadline = ha_time_min(c->groups.deadline, at);
		return;
	}
	k->wait_said = true;
	core_say_text(copies_say(c, core_say(c, EVENT_VOLUME_WAITS, c->self, v,
					     ha_time_since(c->now, k->frozen_since))),
		      why_it_waits(c, v));
}

/* The end of a wait, and which copies it was for. */
static void say_missing(struct core *c, unsigned int v)
{
	struct copy *k = &c->replicas.entries[v];
	node_mask missing = config_of(c, v)->copies & ~c->peers[c->self].volumes[v].with;
	uint64_t waited_us = k->report.frozen ? ha_time_since(c->now, k->frozen_since) : 0;

	if (missing & ~k->missing)
		copies_say(c, core_say(c, EVENT_VOLUME_COPY_LOST, c->self, v, missing & ~k->missing,
				       waited_us));
	else if (k->missing && !missing)
		copies_say(c, core_say(c, EVENT_VOLUME_COMPLETE, c->self, v));
	k->missing = missing;
}

/*
 * Others that are there, and as good, have a moment to connect, as after a start of all nodes: else
 * they would have to be brought up to date.
 */
static ha_time wait_until(const struct core *c, unsigned int v)
{
	const struct group *g =
		&c->groups.entries[c->cfg.resources[config_of(c, v)->resource].group];

	return ha_time_add(g->goal_since, 2 * c->cfg.timeout_us);
}

/* So long a start waits for clearance to promote alone; then it is tried, and says why it fails. */
static ha_time ask_until(const struct core *c, unsigned int v)
{
	return ha_time_add(c->replicas.entries[v].asked,
			   c->cfg.resources[config_of(c, v)->resource].start_timeout_us);
}

/* The next moment that its start depends on. */
static void set_deadline(struct core *c, unsigned int v)
{
	const struct copy *k = &c->replicas.entries[v];
	ha_time at = k->waits ? wait_until(c, v) : ask_until(c, v);

	if ((k->waits || (k->solo == SOLO_ASKED && !k->ready)) && !ha_time_reached(at, c->now))
		c->groups.deadline = ha_time_min(c->groups.deadline, at);
}

static bool update(struct core *c, unsigned int v, bool kept)
{
	struct copy *k = &c->replicas.entries[v];
	struct volume_actual *told = &c->peers[c->self].volumes[v];
	const struct volume_actual before = *told;
	bool written;

	told->doubt = copies_doubt(c, v);
	if (config_of(c, v)->resource == UINT16_MAX) { /* it was deleted */
		k->solo = SOLO_NOT;
		k->waits = false;
	}
	if (!k->reported)
		return told->doubt != before.doubt;
	told->copy = k->report.copy;
	told->percent = k->report.percent;
	update_solo(c, v);
	bool said = tell_word(c, v);
	written = kept && is_in_row(c, v);
	if (k->solo == SOLO_ASKED && written && !k->ready)
		todo(c, TODO_GROUPS | TODO_AGAIN);
	k->ready = k->solo == SOLO_ASKED && written;
	if (!told->with)
		k->missing = 0;
	else if (written && is_promoted(c, v))
		say_missing(c, v);
	say_waiting(c, v);
	tell_kernel(c, v, written);
	if (config_of(c, v)->resource != UINT16_MAX)
		set_deadline(c, v);
	return said || told->copy != before.copy || told->doubt != before.doubt;
}

void volume_step(struct core *c)
{
	bool changed = false;

	if (!c->cfg.n_volumes)
		return;
	bool kept = own(c)->installed.epoch && rows_are_kept(c);
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++)
		changed |= update(c, v, kept);
	if (!changed)
		return;
	own(c)->actual_digest = actual_digest(c, &c->peers[c->self]);
	todo(c, TODO_PLACE | TODO_AGAIN);
}

void volume_heard(struct core *c, const struct core_event *event)
{
	const struct copy_report *report = &event->volume;
	struct copy *k = &c->replicas.entries[report->volume % VOLUMES_MAX];

	if (report->volume >= c->cfg.n_volumes || report->copy >= COPY_STATE_COUNT_)
		return;
	if (report->frozen && !(k->reported && k->report.frozen)) {
		k->frozen_since = c->now;
		k->wait_said = false;
	}
	k->used |= report->promoted || report->connected;
	k->fell |= k->reported ? k->report.connected & ~report->connected : 0;
	k->report = *report;
	k->reported = true;
	k->told = k->told && report->clearance; /* 0: that process began after the last one */
	todo(c, TODO_GROUPS);
}

/* ---- its start (rule U6) ---- */

/* Which volume this resource promotes; n_volumes: none. */
static unsigned int volume_of(const struct core *c, uint16_t resource)
{
	unsigned int v = 0;

	while (v < c->cfg.n_volumes && config_of(c, v)->resource != resource)
		v++;
	return v;
}

/*
 * The other copies that each write will wait for. Who has it promoted was to stop it, which may
 * have failed (U10). A standby connects afterwards, and nothing is acknowledged before (U23).
 */
static node_mask who_takes_part(const struct core *c, unsigned int v)
{
	const struct copy_report *report = &c->replicas.entries[v].report;
	node_mask members = own(c)->installed.members, complete = 0;
	unsigned int n;

	if (!config_of(c, v)->database)
		return report->connected & members & ~report->promoted;
	node_mask_for_each (n, members & c->desired.volumes[v].current)
		complete |= copy_is_whole(c->peers[n].volumes[v].copy) ? node_bit(n) : 0;
	return complete;
}

bool volume_may_start(struct core *c, uint16_t index)
{
	unsigned int v = volume_of(c, index);
	struct copy *k = &c->replicas.entries[v % VOLUMES_MAX];
	const struct volume_intent *row = &c->desired.volumes[v % VOLUMES_MAX];
	node_mask members = own(c)->installed.members, missing;

	if (v == c->cfg.n_volumes)
		return true;
	k->waits = false;
	if (!k->reported || !is_ours(c, v))
		return false;
	if (!copy_is_whole(k->report.copy) && !row->force)
		return false; /* it is being overwritten: another node is given the group (U5) */
	if (k->solo == SOLO_NOT) {
		missing = config_of(c, v)->copies & ~node_bit(c->self) & ~who_takes_part(c, v);
		if (!missing && copy_is_whole(k->report.copy)) /* nobody has it (G3) */
			return true;
		k->waits = !config_of(c, v)->database &&
			   (missing & members & (row->current | k->report.promoted)) &&
			   !ha_time_reached(wait_until(c, v), c->now);
		if (k->waits)
			return false;
		k->before = is_for_nothing(c, v) ? config_of(c, v)->copies : row->current;
	}
	if (k->solo != SOLO_ASKED) {
		k->solo = SOLO_ASKED;
		k->asked = c->now;
		k->ready = k->ran = false;
		todo(c, TODO_AGAIN);
	}
	return k->ready || ha_time_reached(ask_until(c, v), c->now);
}

void volume_order(const struct core *c, uint16_t index, struct core_action *start)
{
	unsigned int v = volume_of(c, index);

	if (v == c->cfg.n_volumes)
		return;
	start->resource.alone = c->replicas.entries[v].ready;
	start->resource.force = start->resource.alone && c->desired.volumes[v].force &&
				!copy_is_whole(c->replicas.entries[v].report.copy);
}
