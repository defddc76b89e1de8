/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/sim/world.h"

/* What is done to the cluster: the faults of the schedule when their time comes. */

static struct node *resolve(struct world *w, uint8_t node, uint32_t index)
{
	uint8_t id = node;

	if (node == ROLE_COORDINATOR)
		id = world_coordinator(w);
	else if (node & ROLE_OWNER)
		id = world_owner(w, node & (unsigned int)~ROLE_OWNER);
	if (id >= w->s->config.n_nodes)
		id = (uint8_t)(index % w->s->config.n_nodes);
	return &w->node[id];
}

/* ---- cuts ---- */

static bool is_cut(enum fault_type type)
{
	return type == FAULT_CUT || type == FAULT_PARTITION || type == FAULT_DEAF ||
	       type == FAULT_MUTE || type == FAULT_FLAP || type == FAULT_LINK ||
	       type == FAULT_CUT_PROBES || type == FAULT_CUT_VECTORS;
}

static bool cuts_shape(const struct fault *f, uint8_t from, uint8_t to)
{
	switch ((enum cut_shape)f->kind) {
	case CUT_INTO:
		return to == f->node;
	case CUT_OUT_OF:
		return from == f->node;
	case CUT_AROUND:
		return from == f->node || to == f->node;
	case CUT_PARTITION:
		return node_mask_has(f->mask, from) != node_mask_has(f->mask, to);
	case CUT_ONE_WAY:
	case CUT_SHAPE_COUNT_:
	default:
		return from == f->node && to == f->peer;
	}
}

static bool cuts(const struct fault *f, uint8_t from, uint8_t to)
{
	switch (f->type) {
	case FAULT_CUT:
		return from == f->node && to == f->peer;
	case FAULT_PARTITION:
		return node_mask_has(f->mask, from) != node_mask_has(f->mask, to);
	case FAULT_DEAF:
		return to == f->node;
	case FAULT_MUTE:
		return from == f->node;
	case FAULT_FLAP:
		return from == f->node || to == f->node;
	case FAULT_CUT_PROBES:
	case FAULT_CUT_VECTORS:
		return cuts_shape(f, from, to);
	default:
		return true;
	}
}

static void apply_cut(struct world *w, const struct fault *f, int change)
{
	struct net *net = &w->net;

	for (uint8_t from = 0; from < w->s->config.n_nodes; from++) {
		for (uint8_t to = 0; to < w->s->config.n_nodes; to++) {
			if (from == to || !cuts(f, from, to))
				continue;
			net_cut(f->type == FAULT_CUT_PROBES    ? net->cut_probes[from]
				: f->type == FAULT_CUT_VECTORS ? net->cut_vectors[from]
							       : net->cut[from],
				to, f->link, change);
		}
	}
	cuts_changed(w);
}

/* Whether some pair of nodes is left without any link one way. */
static bool severed(const struct world *w)
{
	const struct core_config *c = &w->s->config;

	for (unsigned int i = 0; i < c->n_nodes; i++) {
		for (unsigned int j = 0; j < c->n_nodes; j++) {
			unsigned int whole = 0;

			for (unsigned int k = 0; k < c->n_links; k++)
				whole += !w->net.cut[i][j][k] && !w->net.cut_vectors[i][j][k];
			if (i != j && whole == 0)
				return true;
		}
	}
	return false;
}

/* ---- one node ---- */

static void boot_later(struct world *w, const struct node *n, uint64_t after_us)
{
	world_push(w, w->now + after_us,
		   (struct happening_entry){.type = HAPPENS_BOOT, .node = n->id});
}

static void crash(struct world *w, struct node *n, bool agent_only, uint64_t for_us)
{
	if (agent_only ? !n->core || n->paused : !n->up)
		return; /* in a machine that is paused nothing happens, not even a crash */
	invariant_departs(w, n);
	node_crash(w, n, agent_only);
	n->unpowered = !agent_only;
	boot_later(w, n, for_us);
}

static void ask_to_leave(struct world *w, struct node *n)
{
	struct core_event event = {.type = CORE_EVENT_LEAVE};

	if (!n->core || n->leave_asked)
		return;
	n->leave_asked = true;
	invariant_departs(w, n);
	node_event(w, n, &event);
}

/* The device works: the node is off for certain before anybody is told, however late. */
static void fence(struct world *w, const struct fault *f)
{
	struct node *victim = &w->node[f->node], *by = &w->node[f->peer];
	struct core_peer_info info;

	if (victim == by || !by->core || node_stalled(by))
		return;
	core_peer_info(by->core, victim->id, (ha_time){node_local(by, w->now)}, &info);
	if (!info.incarnation)
		return;
	if (victim->up) {
		invariant_departs(w, victim);
		node_crash(w, victim, false);
		boot_later(w, victim, f->for_us);
	}
	world_push(w, w->now + f->value,
		   (struct happening_entry){.type = HAPPENS_FENCED,
					    .node = by->id,
					    .a = victim->id,
					    .b = info.incarnation});
}

/* Of two nodes with an arbiter; any fault is a change to them. */
static void two_fault(struct world *w, const struct fault *f, int change)
{
	uint8_t *frames = &w->two.cut_frames[f->node % TWO][f->peer % TWO];
	uint8_t *arbiter = &w->two.cut_arbiter[f->node % TWO];

	if (f->type == FAULT_FRAMES)
		*frames = (uint8_t)(*frames + change);
	if (f->type == FAULT_ARBITER)
		*arbiter = (uint8_t)(*arbiter + change);
	if (f->type == FAULT_FRAMES)
		w->two.frames_at = w->now;
	if (f->type == FAULT_ARBITER)
		w->two.arbiter_at = w->now;
	two_changed(w);
}

static void node_fault(struct node *n, const struct fault *f, int change)
{
	switch (f->type) {
	case FAULT_DISK_SLOW:
		n->disk_slow = (uint8_t)(n->disk_slow + change);
		n->disk_slow_us = f->value;
		break;
	case FAULT_DISK_FAIL:
		n->disk_fail = (uint8_t)(n->disk_fail + change);
		break;
	case FAULT_START_SLOW:
		n->start_slow = (uint8_t)(n->start_slow + change);
		n->start_slow_us = f->value;
		break;
	case FAULT_STOP_SLOW:
		n->stop_slow = (uint8_t)(n->stop_slow + change);
		n->stop_slow_us = f->value;
		break;
	case FAULT_START_FAIL:
		n->start_fail = (uint8_t)(n->start_fail + change);
		break;
	case FAULT_STOP_FAIL:
		n->stop_fail = (uint8_t)(n->stop_fail + change);
		break;
	case FAULT_HANG:
		n->hang = (uint8_t)(n->hang + change);
		break;
	case FAULT_MONITOR:
		n->monitor_broken[f->value] = (uint8_t)(n->monitor_broken[f->value] + change);
		break;
	default:
		break;
	}
}

/* ---- what harms a healthy node ---- */

static bool is_stall(enum fault_type type)
{
	return type == FAULT_FREEZE || type == FAULT_SPLIT || type == FAULT_OVERLOAD ||
	       type == FAULT_KILL;
}

/* While the nodes hear each other it decides nothing (docs/disk.md, B10). */
static bool is_of_disk(enum fault_type type)
{
	return type >= FAULT_QUORUM_HANG && type <= FAULT_QUORUM_CUT;
}

static bool never_harms(enum fault_type type)
{
	return (type >= FAULT_START_SLOW && type <= FAULT_RESOURCE_LOST) || type == FAULT_REQUEST ||
	       type == FAULT_DUPLICATE || type == FAULT_REPLAY || type == FAULT_MONITOR ||
	       type == FAULT_CONFIG || type == FAULT_DEVICE || type == FAULT_CONFIRM ||
	       type == FAULT_REACH || type == FAULT_COPY_CUT || type == FAULT_COPY_SLOW ||
	       is_of_disk(type);
}

/* From the last vector before a stall to the first one after it, at all peers. */
static uint64_t stall_margin(const struct schedule *s)
{
	return 3 * s->config.interval_us + 2 * (s->delay_us + s->delay_jitter_us) +
	       2 * s->step_jitter_us;
}

/*
 * Rules K4 to K11: an agent that stands still for less than stall_timeout harms nobody, neither
 * its own node nor its peers, if the kernel path is whole and nothing else is wrong meanwhile.
 */
static bool stall_is_harmless(const struct world *w, const struct fault *f)
{
	const struct schedule *s = w->s;
	uint64_t stalled = f->type == FAULT_OVERLOAD ? f->value : f->for_us;
	node_mask all = (node_mask)((1ULL << s->config.n_nodes) - 1);

	if ((s->two && !two_together(w)) || quorum_is_needed(w) || s->kernels != all ||
	    w->inv.disturbing || w->now < w->changing_until ||
	    stalled + stall_margin(s) >= s->config.stall_timeout_us)
		return false;
	for (uint32_t i = 0; i < s->n_faults; i++) {
		const struct active_fault *a = &w->active[i];

		if (a->holds && &a->fault != f && !never_harms(a->fault.type))
			return false;
	}
	return true;
}

/* What else begins while an agent stands still may be one too many. */
static void disturb_stalls(struct world *w, const struct fault *f)
{
	if (never_harms(f->type))
		return;
	for (uint32_t i = 0; i < w->s->n_faults; i++) {
		struct active_fault *a = &w->active[i];

		if (&a->fault == f || !a->holds || a->disturbs || !is_stall(a->fault.type))
			continue;
		a->disturbs = true;
		invariant_disturb(w, 1);
	}
}

/* Whether a healthy node may lose its view or its lease by it. */
static bool disturbs(const struct world *w, const struct fault *f)
{
	switch (f->type) {
	case FAULT_CRASH_NODE:
	case FAULT_CRASH_AGENT:
	case FAULT_REPLACE:
	case FAULT_LEAVE:
	case FAULT_FENCE:
	case FAULT_BLACKOUT:
		return false; /* invariant_departs() judges those */
	case FAULT_DISK_SLOW:
	case FAULT_DISK_FAIL:
	case FAULT_START_SLOW:
	case FAULT_STOP_SLOW:
	case FAULT_START_FAIL:
	case FAULT_STOP_FAIL:
	case FAULT_HANG:
	case FAULT_RESOURCE_LOST:
	case FAULT_REQUEST:
	case FAULT_DUPLICATE:
	case FAULT_REPLAY:
	case FAULT_MONITOR:
	case FAULT_CONFIG:
	case FAULT_DEVICE:
	case FAULT_CONFIRM:
	case FAULT_REACH:
	case FAULT_COPY_CUT:
	case FAULT_COPY_SLOW:
		return false;
	case FAULT_CUT:
	case FAULT_PARTITION:
	case FAULT_DEAF:
	case FAULT_MUTE:
	case FAULT_FLAP:
	case FAULT_LINK:
	case FAULT_CUT_VECTORS:
		return severed(w);
	case FAULT_CUT_PROBES:
		return false; /* vectors do */
	case FAULT_FRAMES:
		return false;
	case FAULT_ARBITER:
		return !two_together(w);
	case FAULT_QUORUM_HANG:
	case FAULT_QUORUM_SLOW:
	case FAULT_QUORUM_FAIL:
	case FAULT_QUORUM_CUT:
		return quorum_is_needed(w);
	case FAULT_FREEZE:
	case FAULT_SPLIT:
	case FAULT_OVERLOAD:
	case FAULT_KILL:
		return !stall_is_harmless(w, f);
	default:
		return true;
	}
}

static void begin_split(struct node *n, const struct fault *f)
{
	if (!n->core || node_stalled(n))
		return;
	n->split = (struct split){.armed = true,
				  .half = f->kind & SPLIT_HALF,
				  .choosy = f->kind & SPLIT_CHOOSY,
				  .delegate = f->kind & SPLIT_DELEGATE,
				  .after = f->value};
}

static void begin_once(struct world *w, struct fault *f, struct rng *rng)
{
	struct node *n = &w->node[f->node];
	unsigned int i;

	switch (f->type) {
	case FAULT_CRASH_NODE:
	case FAULT_CRASH_AGENT:
		crash(w, n, f->type == FAULT_CRASH_AGENT, f->for_us);
		break;
	case FAULT_REPLACE:
		crash(w, n, false, f->for_us);
		replace_disk(w, n, f);
		break;
	case FAULT_BLACKOUT:
		node_mask_for_each (i, f->mask)
			crash(w, &w->node[i], false, f->for_us + rng_below(rng, f->for_us));
		break;
	case FAULT_FREEZE:
	case FAULT_PAUSE:
		node_freeze(w, n, f->type == FAULT_PAUSE);
		break;
	case FAULT_OVERLOAD:
		node_freeze(w, n, false);
		break;
	case FAULT_SPLIT:
		begin_split(n, f);
		break;
	case FAULT_KILL:
		kill_begin(w, n, f);
		break;
	case FAULT_RESOURCE_LOST:
		service_lost(w, n, f->value);
		break;
	case FAULT_LEAVE:
		ask_to_leave(w, n);
		break;
	case FAULT_REQUEST:
		request_draw(w, f);
		break;
	case FAULT_CONFIG:
		if (!regroup_waits(w, n) && !regroup_is_gone(w, n->id))
			operate_new_config(w, n);
		break;
	case FAULT_FENCE:
		fence(w, f);
		break;
	case FAULT_CONFIRM:
		fence_confirm(w, &w->node[f->peer], n);
		break;
	case FAULT_REPLAY:
		net_replay(w, f->peer, f->node, rng);
		probe_replay(w, f->peer, f->node, rng);
		break;
	default:
		break;
	}
}

static void change_net(struct world *w, const struct fault *f, int change)
{
	if (f->type == FAULT_LOSS)
		w->net.loss_permille += (uint32_t)((int)f->value * change);
	if (f->type == FAULT_DUPLICATE)
		w->net.duplicate_permille += (uint32_t)((int)f->value * change);
	if (f->type == FAULT_DELAY)
		w->net.delay_us += (uint64_t)((int64_t)f->value * change);
}

static bool changes_health(enum fault_type type)
{
	return type >= FAULT_START_SLOW && type <= FAULT_HANG;
}

void fault_begin(struct world *w, uint32_t index)
{
	struct active_fault *a = &w->active[index];
	struct fault *f = &a->fault;
	struct rng rng = rng_make(w->s->seed, 100 + index);
	char text[160];

	*a = (struct active_fault){.fault = w->s->faults[index], .holds = true};
	f->node = resolve(w, f->node, index)->id;
	f->peer = resolve(w, f->peer, index + 1)->id;
	if (f->type == FAULT_PARTITION && f->kind == CUT_AROUND)
		f->mask = node_bit(f->node);
	trace(w, -1, "FAULT %-2u %s", index, fault_format(f, text, sizeof(text)));
	if (is_cut(f->type))
		apply_cut(w, f, 1);
	fence_duel_begin(w, f);
	disturb_stalls(w, f);
	a->disturbs = disturbs(w, f);
	if (a->disturbs)
		invariant_disturb(w, 1);
	change_net(w, f, 1);
	two_fault(w, f, 1);
	node_fault(&w->node[f->node], f, 1);
	if (f->type == FAULT_DEVICE)
		fence_cut(w, &w->node[f->node], &w->node[f->peer], 1);
	if (f->type == FAULT_REACH)
		reach_change(w, f->mask, 1);
	begin_once(w, f, &rng);
	quorum_fault(w, f, 1);
	volume_fault(w, f, 1);
	world_push(w, w->now + f->for_us,
		   (struct happening_entry){.type = HAPPENS_FAULT_END, .a = index});
	if (f->type == FAULT_FLAP || f->type == FAULT_OVERLOAD)
		world_push(w, w->now + f->value,
			   (struct happening_entry){.type = HAPPENS_FLAP, .a = index});
}

/* It runs for moments only: long enough to find out that it is late. */
static void overload(struct world *w, struct active_fault *a, uint32_t index)
{
	struct node *n = &w->node[a->fault.node];
	uint64_t pause = a->fault.value;

	if (a->joined)
		node_freeze(w, n, false);
	else
		node_wake(w, n);
	a->joined = !a->joined;
	if (a->joined)
		pause = pause / 16 + 1;
	world_push(w, w->now + pause, (struct happening_entry){.type = HAPPENS_FLAP, .a = index});
}

void fault_flap(struct world *w, uint32_t index)
{
	struct active_fault *a = &w->active[index];

	if (!a->holds)
		return;
	if (a->fault.type == FAULT_OVERLOAD) {
		overload(w, a, index);
		return;
	}
	apply_cut(w, &a->fault, a->joined ? 1 : -1);
	a->joined = !a->joined;
	volume_changed(w);
	trace(w, -1, "FAULT %-2u flap: n%u is %s", index, a->fault.node,
	      a->joined ? "joined" : "cut");
	world_push(w, w->now + a->fault.value,
		   (struct happening_entry){.type = HAPPENS_FLAP, .a = index});
}

void fault_end(struct world *w, uint32_t index)
{
	struct active_fault *a = &w->active[index];
	const struct fault *f = &a->fault;
	struct node *n = &w->node[f->node];

	if (!a->holds)
		return;
	a->holds = false;
	trace(w, -1, "FAULT %-2u %s ends", index, fault_to_string(f->type));
	if (is_cut(f->type) && !a->joined)
		apply_cut(w, f, -1);
	change_net(w, f, -1);
	two_fault(w, f, -1);
	quorum_fault(w, f, -1);
	volume_fault(w, f, -1);
	node_fault(n, f, -1);
	if (f->type == FAULT_DEVICE)
		fence_cut(w, n, &w->node[f->peer], -1);
	if (f->type == FAULT_REACH)
		reach_change(w, f->mask, -1);
	if (f->type == FAULT_PARTITION)
		fence_duel_end(w);
	if (changes_health(f->type) && n->up)
		n->resource_fault_local = node_local(n, w->now);
	n->split.armed = n->split.armed && f->type != FAULT_SPLIT && f->type != FAULT_KILL;
	if (f->type == FAULT_KILL && n->memory)
		node_boot(w, n);
	if (f->type == FAULT_FREEZE || f->type == FAULT_PAUSE || f->type == FAULT_SPLIT ||
	    f->type == FAULT_OVERLOAD)
		node_wake(w, n);
	if (a->disturbs)
		invariant_disturb(w, -1);
	two_healed(w);
}

static void leave_for_good(struct world *w, struct node *n)
{
	if (!n->core && w->s->absence != ABSENCE_OFF)
		node_boot(w, n);
	if (!n->up)
		return;
	invariant_departs(w, n);
	if (w->s->absence == ABSENCE_OFF) {
		node_crash(w, n, false);
		n->unpowered = true;
		return;
	}
	w->lost |= node_bit(n->id);
	trace(w, n->id, "is lost for good");
	if (w->s->absence == ABSENCE_FROZEN) {
		node_freeze(w, n, false);
		return;
	}
	quorum_cut_off(w, n);
	for (uint8_t i = 0; i < w->n_nodes; i++) {
		net_cut(w->net.cut_vectors[n->id], i, LINKS_MAX, 1);
		net_cut(w->net.cut_vectors[i], n->id, LINKS_MAX, 1);
	}
}

/*
 * A node that has lost its memory needs the others (P7). One that was paused in its first moments
 * takes itself for such a one, and nobody has drawn that.
 */
static bool is_forgetful(const struct world *w)
{
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];
		struct core_self_info self;

		if (!n->core)
			continue;
		core_self_info(n->core, (ha_time){node_local(n, w->now)}, &self);
		if (self.forgetful)
			return true;
	}
	return false;
}

void fault_end_all(struct world *w)
{
	for (uint32_t k = 0; k < w->s->n_faults; k++)
		fault_end(w, k);
	reach_change(w, w->s->unreached, 1);
	for (unsigned int i = 0; i < w->n_nodes; i++)
		if (!node_mask_has(w->s->absent, i))
			node_boot(w, &w->node[i]);
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		if (!node_mask_has(w->s->absent, i))
			continue;
		if (is_forgetful(w))
			node_boot(w, &w->node[i]);
		else
			leave_for_good(w, &w->node[i]);
	}
}
