/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Creates and frees a core, validates its configuration, and defines the order of work within one
 * step.
 */
#include "agent/core/state.h"

#include <errno.h>
#include <string.h>

static bool is_group_config_valid(const struct core_config *cfg, const struct core_group_config *g)
{
	if (g->n_nodes > NODES_MAX || g->n_start_after > GROUP_WAITS_MAX ||
	    g->n_stop_after > GROUP_WAITS_MAX)
		return false;
	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (g->nodes[i] >= cfg->n_nodes)
			return false;
	for (uint8_t i = 0; i < g->n_start_after; i++)
		if (g->start_after[i] >= cfg->n_groups)
			return false;
	for (uint8_t i = 0; i < g->n_stop_after; i++)
		if (g->stop_after[i] >= cfg->n_groups)
			return false;
	return true;
}

static bool is_resource_config_valid(const struct core_config *cfg, uint16_t i)
{
	const struct core_resource_config *r = &cfg->resources[i];

	if (r->group >= cfg->n_groups || r->n_deps > DEPS_MAX ||
	    r->start_final >= FINAL_ACTION_COUNT_ || r->stop_final >= FINAL_ACTION_COUNT_)
		return false;
	if (i && r->group < cfg->resources[i - 1].group)
		return false;
	for (uint8_t d = 0; d < r->n_deps; d++)
		if (r->deps[d] >= i || cfg->resources[r->deps[d]].group != r->group)
			return false;
	return true;
}

static bool are_volume_configs_valid(const struct core_config *cfg)
{
	/*
	 * Volumes cannot be combined with an arbiter, because each of the two nodes could then
	 * write its own version of a volume's record (U11).
	 */
	if (cfg->n_volumes > VOLUMES_MAX || (cfg->n_volumes && cfg->arbiter))
		return false;
	for (uint16_t g = 0; g < cfg->n_groups && g < GROUPS_MAX; g++)
		if (cfg->groups[g].standby_of > cfg->n_volumes)
			return false;
	for (uint8_t v = 0; v < cfg->n_volumes; v++) {
		const struct core_volume_config *volume = &cfg->volumes[v];

		if ((cfg->n_nodes < NODES_MAX && volume->replica_nodes >> cfg->n_nodes) ||
		    (volume->resource >= cfg->n_resources && volume->resource != UINT16_MAX))
			return false;
	}
	return true;
}

/* An arbiter requires exactly two nodes with equal votes, and takeover by lease (A1). */
static bool is_arbiter_config_valid(const struct core_config *cfg)
{
	uint32_t votes[2] = {0};
	uint8_t n = 0;

	for (uint8_t i = 0; i < cfg->n_nodes; i++)
		if (!cfg->nodes[i].removed && n++ < 2)
			votes[n - 1] = cfg->nodes[i].votes;
	return n == 2 && votes[0] == votes[1] && cfg->takeover == TAKEOVER_LEASE;
}

static bool is_node_config_valid(const struct core_config *cfg, uint8_t i)
{
	const struct core_node_config *n = &cfg->nodes[i];

	if (n->removed)
		return !n->votes && i != cfg->self;
	return n->n_fence_levels <= FENCE_LEVELS_MAX &&
	       /*
	        * Fencing can be the tie-breaker only if every node has a vote (X8) and no node is
	        * fenced merely from its storage (X13). Without these conditions, a node without a
	        * vote could lead one half, or a fenced node could keep running.
	        */
	       !(cfg->fence_tie && (!n->votes || n->storage_levels));
}

/*
 * A witness without the cluster key runs nothing, and its cluster decides by majority. Two such
 * witnesses would have no key with which to reach each other (WT1).
 */
static bool is_witness_config_valid(const struct core_config *cfg)
{
	unsigned int witnesses = 0;

	for (uint8_t i = 0; i < cfg->n_nodes; i++) {
		const struct core_node_config *n = &cfg->nodes[i];

		if (n->keyless && (n->hosts || n->removed || n->n_fence_levels))
			return false;
		witnesses += n->keyless;
	}
	return !witnesses ||
	       (witnesses == 1 && !cfg->arbiter && !cfg->fence_tie && !cfg->disk_timeout_us);
}

int core_config_validate(const struct core_config *cfg)
{
	uint64_t votes = 0;

	if (cfg->n_nodes == 0 || cfg->n_nodes > NODES_MAX || cfg->self >= cfg->n_nodes)
		return -EINVAL;
	if (cfg->n_groups > GROUPS_MAX || cfg->n_resources > RESOURCES_MAX ||
	    cfg->n_exclusions > EXCLUSIONS_MAX || cfg->n_monitors > MONITORS_MAX ||
	    cfg->n_links > LINKS_MAX || cfg->flap_limit > FLAPS_MAX)
		return -EINVAL;
	if (cfg->interval_us == 0 || cfg->timeout_us < 3 * cfg->interval_us ||
	    cfg->lease_us < cfg->timeout_us || cfg->lease_us > LEASE_CONFIG_MAX_US)
		return -EINVAL;
	/*
	 * A stall timeout of 0 is allowed. It means that a node with an unresponsive daemon counts
	 * as failed immediately.
	 */
	if ((cfg->stall_timeout_us && cfg->stall_timeout_us < cfg->timeout_us) ||
	    cfg->stall_timeout_us > LEASE_CONFIG_MAX_US)
		return -EINVAL;
	if (cfg->offload_interval_us && (cfg->offload_interval_us < cfg->timeout_us ||
					 cfg->offload_interval_us > LEASE_CONFIG_MAX_US))
		return -EINVAL;
	for (uint8_t i = 0; i < cfg->n_nodes; i++) {
		votes += cfg->nodes[i].votes;
		if (!is_node_config_valid(cfg, i))
			return -EINVAL;
	}
	if (cfg->quorum_loss >= FINAL_ACTION_COUNT_ ||
	    (cfg->fence_tie && cfg->takeover != TAKEOVER_FENCE))
		return -EINVAL;
	if (votes == 0 || votes > UINT32_MAX / 2)
		return -EINVAL;
	if ((cfg->arbiter && !is_arbiter_config_valid(cfg)) || !is_witness_config_valid(cfg))
		return -EINVAL;
	/*
	 * Only one of quorum disk, arbiter and fencing may decide an even split
	 * (docs/design/disk.md, B5).
	 */
	if (cfg->disk_timeout_us &&
	    (cfg->disk_timeout_us < cfg->timeout_us || cfg->disk_timeout_us > LEASE_CONFIG_MAX_US ||
	     cfg->arbiter || cfg->fence_tie))
		return -EINVAL;
	for (uint16_t g = 0; g < cfg->n_groups; g++)
		if (!is_group_config_valid(cfg, &cfg->groups[g]))
			return -EINVAL;
	for (uint16_t i = 0; i < cfg->n_resources; i++)
		if (!is_resource_config_valid(cfg, i))
			return -EINVAL;
	return are_volume_configs_valid(cfg) ? 0 : -EINVAL;
}

static void init_epochs_and_grants(struct core *c, const struct durable_state *durable)
{
	uint64_t lease_before = durable ? durable->lease_max_us : 0;

	local_hb(c)->incarnation = c->node.first_incarnation =
		(durable ? durable->incarnation : 0) + 1;
	c->persist.generation = durable ? durable->generation : 0;
	/*
	 * A node does not write each promised epoch to disk, only an upper bound, the epoch
	 * reserve. The previous run may therefore have promised any epoch up to that reserve (P2).
	 */
	local_hb(c)->promised = durable ? durable->epoch_reserve : 0;
	c->membership.highest_epoch = c->membership.forgotten_epoch = local_hb(c)->promised;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		records_observe_epoch(c, c->desired.groups[g].version.epoch);
	records_observe_epoch(c, c->desired.cluster.version.epoch);
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		records_observe_epoch(c, c->desired.volumes[v].version.epoch);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		/*
		 * Assume the worst: the previous run may have accepted both a view with node `n`
		 * and a view without it, in any epoch up to the reserve (L8, Q5).
		 */
		c->peers[n].excluded = c->peers[n].included = local_hb(c)->promised;
	c->lease.longest_us = lease_before > c->cfg.lease_us ? lease_before : c->cfg.lease_us;
	c->lease.shortened_at = c->now;
	/* The previous run may have granted leases up to the moment of its death (L5). */
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].grant_expiry =
			ha_time_add(c->now, lease_expiry_wait_us(c, c->lease.longest_us));
}

int core_new(const struct core_config *config, const struct durable_state *durable,
	     const bool *orphans, ha_time now, struct core **ret)
{
	_cleanup_free_ struct core *c = NULL;
	int r = core_config_validate(config);

	if (r < 0)
		return r;
	c = calloc(1, sizeof *c);
	if (!c)
		return -ENOMEM;
	c->cfg = *config;
	c->self = config->self;
	votes_load_from_config(c);
	c->now = c->node.started_at = c->heartbeat.next_at = c->lease.grants_after = now;
	c->peers[c->self].incarnation_since = now;
	core_init_local_header(c);
	local_hb(c)->mode = NODE_MODE_STARTING;
	c->monitors.deadline = HA_TIME_NEVER;
	local_hb(c)->timeout_us = config->timeout_us;
	local_hb(c)->lease_us = config->lease_us;
	c->ratio.applied = 1;
	c->lease.number = 1;
	c->ratio.since_shrink_us = UINT64_MAX / 2; /* The timeout has never been shortened. */
	restore_initial_state(c, durable);
	init_epochs_and_grants(c, durable);
	group_init_all(c, orphans);
	local_hb(c)->desired_digest = records_desired_digest(c);
	core_set_pending(c, TODO_PERSIST | TODO_MONITORS);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		for (uint8_t t = 0; t < c->cfg.n_nodes; t++)
			c->peers[n].fences[t].executor = NODE_NONE;
		c->peers[c->self].fences[n].check = n != c->self && c->cfg.nodes[n].n_fence_levels
							    ? FENCE_CHECK_UNKNOWN
							    : FENCE_CHECK_NONE;
		c->peers[n].observed_digest_stale = true;
	}
	fence_reset_verification(c);
	*ret = TAKE_PTR(c);
	return 0;
}

struct core *core_free(struct core *core)
{
	free(core);
	return NULL;
}

static void on_node_fenced(struct core *c, const struct core_event *event)
{
	uint8_t node = event->fenced.node;

	if (node >= c->cfg.n_nodes || is_self(c, node))
		return;
	if (!fence_level_is_verified(c, node, event->fenced.level))
		return;
	down_record_fenced(c, node, event->fenced.level, event->fenced.incarnation,
			   event->fenced.since);
	if (!event->fenced.by_admin)
		return;
	c->quorum.admin_confirmed |= node_bit(node);
	arbiter_on_admin_confirm(c);
}

/*
 * Stops this node's cluster service. After CORE_EVENT_LEAVE, the service cannot be started again in
 * this process. After CORE_EVENT_STAY_STOPPED, the service stays stopped until an administrator
 * runs `node start` or `cluster start`.
 */
static void handle_local_stop_event(struct core *c, const struct core_event *event)
{
	const struct node_desired *record = &c->desired.nodes[c->self];

	if (event->type == CORE_EVENT_LEAVE) {
		c->node.leave_requested = true;
		return;
	}
	c->node.stop_request = record->request;
	c->node.stop_latched = true;
	c->node.stopped_incarnation =
		record->incarnation ? record->incarnation : local_hb(c)->incarnation;
}

/* Handles an event about this node's resources or monitors. Returns false for any other event. */
static bool dispatch_resource_event(struct core *c, const struct core_event *event)
{
	switch ((unsigned int)event->type) {
	case CORE_EVENT_RESOURCE_DONE:
		group_on_resource_done(c, event);
		break;
	case CORE_EVENT_RESOURCE_LOST:
		group_on_resource_lost(c, event);
		break;
	case CORE_EVENT_LEAK:
		leak_on_check_result(c, event);
		break;
	case CORE_EVENT_RESERVATION:
		group_on_reservation_reading(c, event);
		break;
	case CORE_EVENT_UPGRADE:
		group_on_upgrade(c, event);
		break;
	case CORE_EVENT_MONITOR:
		monitor_on_check_result(c, event);
		break;
	case CORE_EVENT_SCRIPT_DONE:
		recovery_on_hook_done(c, event);
		break;
	case CORE_EVENT_PREREQ:
		group_on_prereq_change(c, event);
		break;
	case CORE_EVENT_CLIENT_LINKS:
		client_link_on_report(c, event);
		break;
	case CORE_EVENT_HOLD:
		readiness_on_report(c, event);
		break;
	case CORE_EVENT_STORAGE:
		storage_loss_on_report(c, event);
		break;
	case CORE_EVENT_HARDWARE:
		auto_move_on_hardware_report(c, event->hardware.state);
		break;
	case CORE_EVENT_SYSTEM_DISK:
		persist_on_system_disk_report(c, event);
		break;
	case CORE_EVENT_UNMANAGED:
		unmanaged_on_probe_result(c, event);
		break;
	default:
		return false;
	}
	return true;
}

static void dispatch_core_event(struct core *c, const struct core_event *event)
{
	if (dispatch_resource_event(c, event))
		return;
	switch ((unsigned int)event->type) {
	case CORE_EVENT_HEARTBEAT:
		heartbeat_receive(c, event->heartbeat.heartbeat, event->heartbeat.link);
		break;
	case CORE_EVENT_PERSISTED:
		persist_on_write_done(c, event->persisted.generation, event->persisted.result);
		break;
	case CORE_EVENT_REQUEST:
		request_submit(c, event);
		break;
	case CORE_EVENT_FENCED:
		on_node_fenced(c, event);
		break;
	case CORE_EVENT_LEAVE:
	case CORE_EVENT_STAY_STOPPED:
		handle_local_stop_event(c, event);
		break;
	case CORE_EVENT_PEER_WAS_ABSENT:
		c->node.was_alone = c->cfg.arbiter;
		core_set_pending(c, TODO_PLACE);
		break;
	case CORE_EVENT_CONFIG_READY:
		cluster_on_config_staged(c, event);
		break;
	case CORE_EVENT_CONFIG_BLOCKED:
		c->reconfig.blocked = true;
		core_set_pending(c, TODO_GROUPS);
		break;
	case CORE_EVENT_PROBE_REPLY:
		responder_on_probe_reply(c, event);
		break;
	case CORE_EVENT_DELEGATION_REVOKED:
		delegation_on_revoked(c, event);
		break;
	case CORE_EVENT_FENCE_DONE:
		fence_exec_on_result(c, event);
		break;
	case CORE_EVENT_FENCE_CHECK:
		fence_on_device_check(c, event);
		break;
	case CORE_EVENT_ARBITER:
		address_probe_on_ping_reply(c, event);
		connectivity_on_ping_reply(c, event);
		break;
	case CORE_EVENT_ADDRESS_PROBED:
		address_probe_on_result(c, event);
		break;
	case CORE_EVENT_MACS:
		local_hb(c)->macs = event->macs;
		break;
	case CORE_EVENT_DISK_RECORDS:
		qdisk_on_peer_records(c, event);
		break;
	case CORE_EVENT_DISK:
		qdisk_on_cycle_done(c, event);
		break;
	case CORE_EVENT_SNAPSHOT:
		snapshot_on_fetched(c, event);
		break;
	case CORE_EVENT_KEYS_CHANGED:
		snapshot_on_keys_changed(c);
		break;
	case CORE_EVENT_VOLUME:
		replica_on_drbd_report(c, event);
		break;
	/* Only site events remain to be handled. site_dispatch_event() ignores all others. */
	default:
		site_dispatch_event(c, event);
		break;
	}
}

static void run_decisions(struct core *c)
{
	label_update(c);
	timeout_ratio_update(c);
	detector_evaluate_peers(c);
	witness_update_exclusion(c);
	node_mode_advance(c);
	arbiter_update_quorum_state(c);
	view_run_membership_protocol(c); /* also updates which absent voters count as off */
	qdisk_update_state(c);
	lease_acquire_or_extend(c);
	owner_wait_update_report(c);
	connectivity_update_report(c);
	down_update_released_nodes(c);
	request_process_pending(c);
	site_update_role(c);
	scheduler_place_groups(c);
	state_loss_update_recovery(c);
	fence_plan_and_execute(c);
	storage_loss_update_groups(c);
	hung_disk_update_groups(c);
	group_reconcile_all(c);
	monitor_update_all(c);
	persist_start_write_if_needed(c);
	/*
	 * This must follow the previous call, which updates which records count as being on
	 * disk. Writes to a volume may resume only when its record is on disk.
	 */
	replica_update_all_local(c);
	cluster_apply_agreed_config(c);
}

static bool has_logged_since(const struct core *c, size_t first_action)
{
	for (size_t i = first_action; i < c->actions->n; i++)
		if (c->actions->action[i].type == CORE_ACTION_EVENT)
			return true;
	return false;
}

/*
 * Runs all decisions once. Each of them may depend on the result of a later one, so a pass that has
 * changed what this node reports, logged an event or left work pending requests another (T4).
 */
static void run_pass(struct core *c)
{
	size_t first_action = c->actions->n;
	unsigned char header[sizeof *local_hb(c)];

	memcpy(header, local_hb(c), sizeof header);
	run_decisions(c);
	if (memcmp(header, (const void *)local_hb(c), sizeof header) != 0 ||
	    has_logged_since(c, first_action))
		core_set_pending(c, TODO_PLACE);
	if (core_is_pending(c, TODO_PLACE | TODO_GROUPS | TODO_MONITORS))
		core_set_pending(c, TODO_AGAIN);
}

void core_step(struct core *c, const struct core_event *event, ha_time now,
	       struct core_actions *actions)
{
	uint64_t elapsed_us = ha_time_since(now, c->now);

	c->actions = actions;
	actions->n = 0;
	c->now = ha_time_max(now, c->now);
	elapsed_us = offload_advance_time(c, event, elapsed_us);
	if (event->type == CORE_EVENT_BPF_STATE)
		lease_apply_bpf_grants(c, event, elapsed_us);
	/*
	 * End an expired lease before processing any input, so that a late grant cannot revive it
	 * (T3).
	 */
	lease_end_if_expired(c);
	detector_advance_time(c, elapsed_us);
	group_time_out_operations(c);
	dispatch_core_event(c, event);
	address_probe_finish_round(c);
	core_set_pending(c, TODO_AGAIN);
	for (int pass = 0; core_is_pending(c, TODO_AGAIN) && pass < STEP_PASSES_MAX; pass++) {
		core_clear_pending(c, TODO_AGAIN);
		run_pass(c);
		if (!core_is_pending(c, TODO_AGAIN))
			invariants_enforce_ownership(c);
	}
	c->not_converged |= core_is_pending(c, TODO_AGAIN);
	address_probe_schedule(c);
	qdisk_start_cycle_if_due(c);
	snapshot_exchange_if_due(c);
	/*
	 * Revoke the kernel's permission to grant leases before a heartbeat reports that the grants
	 * have stopped (K9).
	 */
	delegation_update(c);
	heartbeat_send_if_due(c);
	invariants_check(c);
	c->actions = NULL;
}

ha_time core_next_deadline(const struct core *c)
{
	ha_time t = ha_time_min(heartbeat_next_deadline(c), view_next_deadline(c));

	/*
	 * While heartbeats are offloaded and the daemon sleeps, the BPF datapath detects silent
	 * peers and lease expiry, so the daemon needs no timer for them (K21).
	 */
	if (!core_is_offload_idle(c))
		t = ha_time_min(t, detector_next_deadline(c));
	if (!core_is_offload_idle(c) && c->lease.valid)
		t = ha_time_min(t, c->lease.until);
	t = ha_time_min(t, request_next_deadline(c));
	t = ha_time_min(t, timeout_ratio_next_deadline(c));
	t = ha_time_min(t, node_mode_next_deadline(c));
	t = ha_time_min(t, c->placement.deadline);
	t = ha_time_min(t, fence_exec_next_deadline(c));
	t = ha_time_min(t, qdisk_next_deadline(c));
	t = ha_time_min(t, site_next_deadline(c));
	t = ha_time_min(t, ha_time_min(witness_next_deadline(c), snapshot_next_deadline(c)));
	t = ha_time_min(t, label_next_deadline(c));
	t = ha_time_min(t, c->groups.deadline);
	t = ha_time_min(t, c->monitors.deadline);
	if (c->cfg.arbiter)
		t = ha_time_min(t,
				ha_time_min(c->arbiter.probe_deadline, arbiter_next_deadline(c)));
	if (core_is_pending(c, TODO_PERSIST) && !c->persist.busy)
		t = ha_time_min(t, c->persist.retry_at);
	return t;
}
