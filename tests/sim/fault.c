/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/sim/world.h"

/* Applies the faults of a schedule to the simulated cluster, and reverts them when they end. */

static struct node *resolve_node_role(struct world *w, uint8_t node, uint32_t index)
{
	uint8_t id = node;

	if (node == ROLE_COORDINATOR)
		id = world_find_coordinator(w);
	else if (node & ROLE_OWNER)
		id = world_find_group_owner(w, node & (unsigned int)~ROLE_OWNER);
	if (id >= w->s->config.n_nodes)
		id = (uint8_t)(index % w->s->config.n_nodes);
	return &w->node[id];
}

/* ---- link cuts ---- */

static bool is_link_cut_fault(enum fault_type type)
{
	return type == FAULT_CUT || type == FAULT_PARTITION || type == FAULT_CUT_INBOUND ||
	       type == FAULT_CUT_OUTBOUND || type == FAULT_FLAP || type == FAULT_LINK ||
	       type == FAULT_CUT_PROBES || type == FAULT_CUT_HEARTBEATS;
}

static bool shape_cuts_path(const struct fault *f, uint8_t from, uint8_t to)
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

static bool fault_cuts_path(const struct fault *f, uint8_t from, uint8_t to)
{
	switch (f->type) {
	case FAULT_CUT:
		return from == f->node && to == f->peer;
	case FAULT_PARTITION:
		return node_mask_has(f->mask, from) != node_mask_has(f->mask, to);
	case FAULT_CUT_INBOUND:
		return to == f->node;
	case FAULT_CUT_OUTBOUND:
		return from == f->node;
	case FAULT_FLAP:
		return from == f->node || to == f->node;
	case FAULT_CUT_PROBES:
	case FAULT_CUT_HEARTBEATS:
		return shape_cuts_path(f, from, to);
	default:
		return true;
	}
}

static void apply_link_cuts(struct world *w, const struct fault *f, int delta)
{
	struct sim_net *net = &w->net;

	for (uint8_t from = 0; from < w->s->config.n_nodes; from++) {
		for (uint8_t to = 0; to < w->s->config.n_nodes; to++) {
			if (from == to || !fault_cuts_path(f, from, to))
				continue;
			sim_net_adjust_cut(f->type == FAULT_CUT_PROBES ? net->cut_probes[from]
					   : f->type == FAULT_CUT_HEARTBEATS
						   ? net->cut_heartbeats[from]
						   : net->cut[from],
					   to, f->link, delta);
		}
	}
	partitions_on_link_change(w);
}

/* Returns whether some node has no working heartbeat link to some other node. */
static bool is_any_path_severed(const struct world *w)
{
	const struct core_config *c = &w->s->config;

	for (unsigned int i = 0; i < c->n_nodes; i++) {
		for (unsigned int j = 0; j < c->n_nodes; j++) {
			unsigned int links_up = 0;

			for (unsigned int k = 0; k < c->n_links; k++)
				links_up += schedule_get_path(w->s, i, j, k).exists &&
					    !w->net.cut[i][j][k] && !w->net.cut_heartbeats[i][j][k];
			if (i != j && links_up == 0)
				return true;
		}
	}
	return false;
}

/* ---- faults of a single node ---- */

static void schedule_boot(struct world *w, const struct node *n, uint64_t after_us)
{
	world_schedule_event(w, w->now + after_us,
			     (struct sim_event){.type = SIM_EVENT_BOOT, .node = n->id});
}

static void crash_and_reboot_later(struct world *w, struct node *n, bool daemon_only,
				   uint64_t for_us)
{
	if (daemon_only ? !n->core || n->paused : !n->up)
		return; /* a paused machine does not crash */
	invariant_on_departure(w, n);
	node_crash(w, n, daemon_only);
	n->unpowered = !daemon_only;
	schedule_boot(w, n, for_us);
}

static void request_graceful_leave(struct world *w, struct node *n)
{
	struct core_event event = {.type = CORE_EVENT_LEAVE};

	if (!n->core || n->leave_requested)
		return;
	n->leave_requested = true;
	invariant_on_departure(w, n);
	node_post_event(w, n, &event);
}

/*
 * Simulates a working fence device. The node is always powered off first. The confirmation is
 * delivered afterwards, possibly much later.
 */
static void inject_external_fence(struct world *w, const struct fault *f)
{
	struct node *victim = &w->node[f->node], *observer = &w->node[f->peer];
	struct core_peer_info info;

	if (victim == observer || !observer->core || node_is_stalled(observer))
		return;
	core_get_peer_info(observer->core, victim->id, (ha_time){node_local_time(observer, w->now)},
			   &info);
	if (!info.incarnation)
		return;
	if (victim->up) {
		invariant_on_departure(w, victim);
		node_crash(w, victim, false);
		schedule_boot(w, victim, f->duration_us);
	}
	world_schedule_event(w, w->now + f->value,
			     (struct sim_event){.type = SIM_EVENT_FENCED,
						.node = observer->id,
						.a = victim->id,
						.b = info.incarnation});
}

/*
 * Applies the faults that are specific to two nodes with an arbiter. For the checks of such a
 * cluster, every fault counts as a topology change.
 */
static void apply_arbiter_fault(struct world *w, const struct fault *f, int delta)
{
	uint8_t *frames = &w->arbiter.cut_frames[f->node % PAIR_SIZE][f->peer % PAIR_SIZE];
	uint8_t *arbiter = &w->arbiter.cut_arbiter[f->node % PAIR_SIZE];

	if (f->type == FAULT_FRAMES)
		*frames = (uint8_t)(*frames + delta);
	if (f->type == FAULT_ARBITER)
		*arbiter = (uint8_t)(*arbiter + delta);
	if (f->type == FAULT_FRAMES)
		w->arbiter.frames_changed_at = w->now;
	if (f->type == FAULT_ARBITER)
		w->arbiter.arbiter_changed_at = w->now;
	sim_arbiter_on_topology_change(w);
}

static void apply_node_fault(struct node *n, const struct fault *f, int delta)
{
	switch (f->type) {
	case FAULT_DISK_SLOW:
		n->disk_slow = (uint8_t)(n->disk_slow + delta);
		n->disk_slow_us = f->value;
		break;
	case FAULT_DISK_FAIL:
		n->disk_fail = (uint8_t)(n->disk_fail + delta);
		break;
	case FAULT_START_SLOW:
		n->start_slow = (uint8_t)(n->start_slow + delta);
		n->start_slow_us = f->value;
		break;
	case FAULT_STOP_SLOW:
		n->stop_slow = (uint8_t)(n->stop_slow + delta);
		n->stop_slow_us = f->value;
		break;
	case FAULT_START_FAIL:
		n->start_fail = (uint8_t)(n->start_fail + delta);
		break;
	case FAULT_STOP_FAIL:
	case FAULT_REPLICA_HANG:
		n->stop_fail = (uint8_t)(n->stop_fail + delta);
		break;
	case FAULT_HANG:
		n->hang = (uint8_t)(n->hang + delta);
		break;
	case FAULT_MONITOR:
		n->monitor_broken[f->value] = (uint8_t)(n->monitor_broken[f->value] + delta);
		break;
	default:
		break;
	}
}

/* ---- faults that may disrupt a healthy node ---- */

static bool is_stall_fault(enum fault_type type)
{
	return type == FAULT_FREEZE || type == FAULT_FREEZE_IN_STEP || type == FAULT_OVERLOAD ||
	       type == FAULT_KILL;
}

/*
 * Returns whether the fault affects the quorum disk. The disk decides nothing while the nodes reach
 * each other (docs/design/disk.md, B10).
 */
static bool is_qdisk_fault(enum fault_type type)
{
	return type >= FAULT_QDISK_HANG && type <= FAULT_QDISK_CUT;
}

static bool is_harmless_fault_type(enum fault_type type)
{
	return (type >= FAULT_START_SLOW && type <= FAULT_RESOURCE_LOST) || type == FAULT_REQUEST ||
	       type == FAULT_DUPLICATE || type == FAULT_REPLAY || type == FAULT_MONITOR ||
	       type == FAULT_CONFIG || type == FAULT_FENCE_DEVICE || type == FAULT_CONFIRM ||
	       type == FAULT_CLIENT_LINK || type == FAULT_REPLICA_CUT ||
	       type == FAULT_REPLICA_SLOW || type == FAULT_BROKEN || is_qdisk_fault(type);
}

/*
 * Returns a margin to add to the duration of a stall, because the gap that peers see between
 * heartbeats can be longer than the stall.
 */
static uint64_t stall_margin_us(const struct schedule *s)
{
	return 3 * s->config.interval_us + 2 * (s->delay_us + s->delay_jitter_us) +
	       2 * s->step_jitter_us;
}

/*
 * Returns whether the cluster is required to tolerate this stall. A daemon that stalls for less
 * than stall_timeout harms neither its node nor its peers, provided that every node has the BPF
 * datapath and no other fault is active (K4 to K11).
 */
static bool is_stall_harmless(const struct world *w, const struct fault *f)
{
	const struct schedule *s = w->s;
	uint64_t stalled = f->type == FAULT_OVERLOAD ? f->value : f->duration_us;
	node_mask all = (node_mask)((1ULL << s->config.n_nodes) - 1);

	if ((s->arbiter && !sim_arbiter_both_nodes_up(w)) || sim_qdisk_is_needed(w) ||
	    sim_voters_are_reduced(w) || (s->bpf_nodes | s->witnesses) != all ||
	    sim_is_witness(w, f->node) || w->inv.disruptive_faults || w->now < w->changing_until ||
	    stalled + stall_margin_us(s) >= s->config.stall_timeout_us)
		return false;
	for (uint32_t i = 0; i < s->n_faults; i++) {
		const struct active_fault *a = &w->active[i];

		if (a->in_effect && &a->fault != f && !is_harmless_fault_type(a->fault.type))
			return false;
	}
	return true;
}

/*
 * Marks the active stalls as disruptive when the fault `f` begins, because a stall is no longer
 * guaranteed to be harmless once another fault overlaps it.
 */
static void mark_stalls_disruptive(struct world *w, const struct fault *f)
{
	if (is_harmless_fault_type(f->type))
		return;
	for (uint32_t i = 0; i < w->s->n_faults; i++) {
		struct active_fault *a = &w->active[i];

		if (&a->fault == f || !a->in_effect || a->disruptive ||
		    !is_stall_fault(a->fault.type))
			continue;
		a->disruptive = true;
		invariant_count_disruption(w, 1);
	}
}

/* Returns whether the fault may cause a healthy node to lose its view or its lease. */
static bool is_disruptive_fault(const struct world *w, const struct fault *f)
{
	/* The data nodes continue without a witness that does not store the records (WT13). */
	if (sim_is_witness(w, f->node) &&
	    (f->type == FAULT_DISK_FAIL || f->type == FAULT_DISK_SLOW))
		return true;
	switch (f->type) {
	case FAULT_CRASH_NODE:
	case FAULT_CRASH_DAEMON:
	case FAULT_REPLACE_DISK:
	case FAULT_LEAVE:
	case FAULT_FENCE:
	case FAULT_BLACKOUT:
		return false; /* invariant_on_departure() handles these faults */
	case FAULT_DISK_FAIL: /* After that time, the node may give up its lease (G100a). */
		return w->s->system_disks && f->duration_us >= SIM_HANDOVER_US;
	case FAULT_DISK_SLOW:
	case FAULT_START_SLOW:
	case FAULT_STOP_SLOW:
	case FAULT_START_FAIL:
	case FAULT_STOP_FAIL:
	case FAULT_HANG:
	case FAULT_BROKEN:
	case FAULT_RESOURCE_LOST:
	case FAULT_REQUEST:
	case FAULT_DUPLICATE:
	case FAULT_REPLAY:
	case FAULT_MONITOR:
	case FAULT_CONFIG:
	case FAULT_FENCE_DEVICE:
	case FAULT_CONFIRM:
	case FAULT_CLIENT_LINK:
	case FAULT_REPLICA_CUT:
	case FAULT_REPLICA_SLOW:
		return false;
	case FAULT_CUT:
	case FAULT_PARTITION:
	case FAULT_CUT_INBOUND:
	case FAULT_CUT_OUTBOUND:
	case FAULT_FLAP:
	case FAULT_LINK:
	case FAULT_CUT_HEARTBEATS:
		return is_any_path_severed(w);
	case FAULT_CUT_PROBES:
		return false; /* heartbeats are sufficient without probes */
	case FAULT_FRAMES:
		return false;
	case FAULT_ARBITER:
		return !sim_arbiter_both_nodes_up(w);
	case FAULT_QDISK_HANG:
	case FAULT_QDISK_SLOW:
	case FAULT_QDISK_FAIL:
	case FAULT_QDISK_CUT:
		return sim_qdisk_is_needed(w);
	case FAULT_FREEZE:
	case FAULT_FREEZE_IN_STEP:
	case FAULT_OVERLOAD:
	case FAULT_KILL:
		return !is_stall_harmless(w, f);
	default:
		return true;
	}
}

static void arm_step_interruption(struct node *n, const struct fault *f)
{
	if (!n->core || node_is_stalled(n))
		return;
	n->interruption =
		(struct step_interruption){.armed = true,
					   .mid_action = f->kind & INTERRUPT_MID_ACTION,
					   .key_actions_only = f->kind & INTERRUPT_KEY_ACTIONS,
					   .from_delegate = f->kind & INTERRUPT_AT_DELEGATE,
					   .skip_actions = f->value};
}

static void apply_one_shot_effect(struct world *w, struct fault *f, struct rng *rng)
{
	struct node *n = &w->node[f->node];
	uint64_t spread_us;
	unsigned int i;

	switch (f->type) {
	case FAULT_CRASH_NODE:
	case FAULT_CRASH_DAEMON:
		crash_and_reboot_later(w, n, f->type == FAULT_CRASH_DAEMON, f->duration_us);
		break;
	case FAULT_REPLACE_DISK:
		crash_and_reboot_later(w, n, false, f->duration_us);
		sim_replace_node_disk(w, n, f);
		break;
	case FAULT_BLACKOUT:
		/* A hostile witness could give old records to the node that boots first. */
		spread_us = w->s->hostile_witness ? w->s->config.interval_us : f->duration_us;
		node_mask_for_each (i, f->mask)
			crash_and_reboot_later(w, &w->node[i], false,
					       f->duration_us + rng_below(rng, spread_us));
		break;
	case FAULT_FREEZE:
	case FAULT_PAUSE:
		node_freeze(w, n, f->type == FAULT_PAUSE);
		break;
	case FAULT_OVERLOAD:
		node_freeze(w, n, false);
		break;
	case FAULT_FREEZE_IN_STEP:
		arm_step_interruption(n, f);
		break;
	case FAULT_KILL:
		sim_kill_daemon_from_fault(w, n, f);
		break;
	case FAULT_RESOURCE_LOST:
		sim_resource_inject_crash(w, n, f->value);
		break;
	case FAULT_BROKEN:
		node_mask_for_each (i, f->mask)
			sim_resource_inject_crash(w, &w->node[i], f->value);
		break;
	case FAULT_LEAVE:
		request_graceful_leave(w, n);
		break;
	case FAULT_REQUEST:
		command_issue_from_fault(w, f);
		break;
	case FAULT_CONFIG:
		if (!sim_member_is_unknown_spare(w, n) && !sim_member_is_removed(w, n->id))
			ops_propose_new_config(w, n);
		break;
	case FAULT_FENCE:
		inject_external_fence(w, f);
		break;
	case FAULT_CONFIRM:
		sim_fence_admin_confirm(w, &w->node[f->peer], n);
		break;
	case FAULT_REPLAY:
		sim_net_replay_heartbeats(w, f->peer, f->node, rng);
		sim_net_replay_probes(w, f->peer, f->node, rng);
		sim_witness_replay_snapshots(w, rng);
		break;
	case FAULT_ROTATE_KEY:
		sim_witness_rotate_key(w, 1);
		break;
	default:
		break;
	}
}

static void apply_network_impairment(struct world *w, const struct fault *f, int delta)
{
	if (f->type == FAULT_LOSS)
		w->net.loss_permille += (uint32_t)((int)f->value * delta);
	if (f->type == FAULT_DUPLICATE)
		w->net.duplicate_permille += (uint32_t)((int)f->value * delta);
	if (f->type == FAULT_DELAY)
		w->net.delay_us += (uint64_t)((int64_t)f->value * delta);
}

static bool is_resource_op_fault(enum fault_type type)
{
	return type >= FAULT_START_SLOW && type <= FAULT_HANG;
}

static bool is_restart_fault(enum fault_type type)
{
	return type == FAULT_CRASH_NODE || type == FAULT_CRASH_DAEMON || type == FAULT_LEAVE ||
	       type == FAULT_BLACKOUT;
}

void fault_begin(struct world *w, uint32_t index)
{
	struct active_fault *a = &w->active[index];
	struct fault *f = &a->fault;
	struct rng rng = rng_make(w->s->seed, 100 + index);
	char text[160];

	*a = (struct active_fault){.fault = w->s->faults[index], .in_effect = true};
	f->node = resolve_node_role(w, f->node, index)->id;
	f->peer = resolve_node_role(w, f->peer, index + 1)->id;
	if (f->type == FAULT_CONFIG)
		f->node = sim_witness_pick_data_node(w, f->node);
	if (f->type == FAULT_FENCE || f->type == FAULT_CONFIRM)
		f->peer = sim_witness_pick_data_node(w, f->peer);
	if (w->s->hostile_witness && is_restart_fault(f->type) && !sim_hostile_allows_restart(w)) {
		a->in_effect = false;
		return;
	}
	if (f->type == FAULT_PARTITION && f->kind == CUT_AROUND)
		f->mask = node_bit(f->node);
	sim_trace(w, -1, "FAULT %-2u %s", index, fault_format(f, text, sizeof(text)));
	if (is_link_cut_fault(f->type))
		apply_link_cuts(w, f, 1);
	sim_fence_begin_race(w, f);
	mark_stalls_disruptive(w, f);
	a->disruptive = is_disruptive_fault(w, f);
	if (a->disruptive)
		invariant_count_disruption(w, 1);
	/* The witness sends no probes, so it regards a stalled daemon as unreachable. */
	else if (w->s->witnesses && is_stall_fault(f->type))
		w->changing_until = w->now + f->duration_us + recovery_view_change_bound(w);
	apply_network_impairment(w, f, 1);
	apply_arbiter_fault(w, f, 1);
	apply_node_fault(&w->node[f->node], f, 1);
	if (f->type == FAULT_FENCE_DEVICE)
		sim_fence_block_devices(w, &w->node[f->node], &w->node[f->peer], 1);
	if (f->type == FAULT_CLIENT_LINK)
		client_link_apply_fault(w, f->mask, 1);
	if (f->type == FAULT_DISK_FAIL || f->type == FAULT_DISK_SLOW)
		sim_system_disk_report(w, &w->node[f->node]);
	apply_one_shot_effect(w, f, &rng);
	sim_qdisk_apply_fault(w, f, 1);
	sim_volume_apply_fault(w, f, 1);
	world_schedule_event(w, w->now + f->duration_us,
			     (struct sim_event){.type = SIM_EVENT_FAULT_END, .a = index});
	if (f->type == FAULT_FLAP || f->type == FAULT_OVERLOAD)
		world_schedule_event(w, w->now + f->value,
				     (struct sim_event){.type = SIM_EVENT_FLAP, .a = index});
}

/*
 * Stops or resumes an overloaded daemon. Such a daemon runs only in short slices, just long enough
 * to notice that it is late.
 */
static void toggle_overload(struct world *w, struct active_fault *a, uint32_t index)
{
	struct node *n = &w->node[a->fault.node];
	uint64_t pause = a->fault.value;

	if (a->released)
		node_freeze(w, n, false);
	else
		node_resume(w, n);
	a->released = !a->released;
	if (a->released)
		pause = pause / 16 + 1;
	world_schedule_event(w, w->now + pause,
			     (struct sim_event){.type = SIM_EVENT_FLAP, .a = index});
}

void fault_toggle(struct world *w, uint32_t index)
{
	struct active_fault *a = &w->active[index];

	if (!a->in_effect)
		return;
	if (a->fault.type == FAULT_OVERLOAD) {
		toggle_overload(w, a, index);
		return;
	}
	apply_link_cuts(w, &a->fault, a->released ? 1 : -1);
	a->released = !a->released;
	sim_volume_on_topology_change(w);
	sim_trace(w, -1, "FAULT %-2u flap: n%u is %s", index, a->fault.node,
		  a->released ? "joined" : "cut");
	world_schedule_event(w, w->now + a->fault.value,
			     (struct sim_event){.type = SIM_EVENT_FLAP, .a = index});
}

void fault_end(struct world *w, uint32_t index)
{
	struct active_fault *a = &w->active[index];
	const struct fault *f = &a->fault;
	struct node *n = &w->node[f->node];

	if (!a->in_effect)
		return;
	a->in_effect = false;
	sim_trace(w, -1, "FAULT %-2u %s ends", index, fault_to_string(f->type));
	if (is_link_cut_fault(f->type) && !a->released)
		apply_link_cuts(w, f, -1);
	apply_network_impairment(w, f, -1);
	apply_arbiter_fault(w, f, -1);
	sim_qdisk_apply_fault(w, f, -1);
	sim_volume_apply_fault(w, f, -1);
	apply_node_fault(n, f, -1);
	if (f->type == FAULT_FENCE_DEVICE)
		sim_fence_block_devices(w, n, &w->node[f->peer], -1);
	if (f->type == FAULT_CLIENT_LINK)
		client_link_apply_fault(w, f->mask, -1);
	if (f->type == FAULT_DISK_FAIL || f->type == FAULT_DISK_SLOW)
		sim_system_disk_report(w, n);
	if (f->type == FAULT_ROTATE_KEY)
		sim_witness_rotate_key(w, -1);
	if (f->type == FAULT_PARTITION)
		sim_fence_end_race(w);
	if (is_resource_op_fault(f->type) && n->up)
		n->resource_fault_local = node_local_time(n, w->now);
	n->interruption.armed =
		n->interruption.armed && f->type != FAULT_FREEZE_IN_STEP && f->type != FAULT_KILL;
	if (f->type == FAULT_KILL && n->saved_core)
		node_boot(w, n);
	if (f->type == FAULT_FREEZE || f->type == FAULT_PAUSE || f->type == FAULT_FREEZE_IN_STEP ||
	    f->type == FAULT_OVERLOAD)
		node_resume(w, n);
	if (a->disruptive)
		invariant_count_disruption(w, -1);
	sim_arbiter_on_fault_end(w);
}

static void make_permanently_absent(struct world *w, struct node *n)
{
	if (!n->core && w->s->absence != ABSENCE_OFF)
		node_boot(w, n);
	if (!n->up)
		return;
	invariant_on_departure(w, n);
	if (w->s->absence == ABSENCE_OFF) {
		node_crash(w, n, false);
		n->unpowered = true;
		return;
	}
	w->lost |= node_bit(n->id);
	sim_trace(w, n->id, "is lost for good");
	if (w->s->absence == ABSENCE_FROZEN) {
		node_freeze(w, n, false);
		return;
	}
	sim_qdisk_disconnect_node(w, n);
	for (uint8_t i = 0; i < w->n_nodes; i++) {
		sim_net_adjust_cut(w->net.cut_heartbeats[n->id], i, LINKS_MAX, 1);
		sim_net_adjust_cut(w->net.cut_heartbeats[i], n->id, LINKS_MAX, 1);
	}
}

/*
 * Returns whether any node has lost its state. Such a node can recover only when all other nodes
 * are present (P7). A node that was paused right after its start also believes that it has lost its
 * state, although the schedule has no such fault.
 */
static bool any_node_has_state_loss(const struct world *w)
{
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];
		struct core_self_info self;

		if (!n->core)
			continue;
		core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, &self);
		if (self.lost_state)
			return true;
	}
	return false;
}

/*
 * Returns whether the routine work of `--regroup` has left the cluster unable to lose a node. After
 * a node stop, fewer votes may count (V13). A witness cannot pass on a missed configuration.
 */
static bool needs_all_nodes(const struct world *w)
{
	return w->s->member_changes &&
	       (sim_voters_are_reduced(w) || (w->s->witnesses && !ops_is_config_converged(w)));
}

void fault_end_all(struct world *w)
{
	for (uint32_t k = 0; k < w->s->n_faults; k++)
		fault_end(w, k);
	client_link_apply_fault(w, w->s->client_link_down, 1);
	for (unsigned int i = 0; i < w->n_nodes; i++)
		if (!node_mask_has(w->s->absent, i))
			node_boot(w, &w->node[i]);
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		if (!node_mask_has(w->s->absent, i))
			continue;
		if (any_node_has_state_loss(w) || needs_all_nodes(w))
			node_boot(w, &w->node[i]);
		else
			make_permanently_absent(w, &w->node[i]);
	}
}
