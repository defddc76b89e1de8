/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Life cycle of a core and the order of work within one step. */
#include "core/internal.h"

#include <errno.h>
#include <string.h>

static bool group_valid(const struct core_config *cfg, const struct core_group_config *g)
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

static bool resource_valid(const struct core_config *cfg, uint16_t i)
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

static bool volumes_valid(const struct core_config *cfg)
{
	/* rule U11: alone, each of two nodes could write a row of its own */
	if (cfg->n_volumes > VOLUMES_MAX || (cfg->n_volumes && cfg->arbiter))
		return false;
	for (uint8_t v = 0; v < cfg->n_volumes; v++) {
		const struct core_volume_config *volume = &cfg->volumes[v];

		if ((cfg->n_nodes < NODES_MAX && volume->copies >> cfg->n_nodes) ||
		    (volume->resource >= cfg->n_resources && volume->resource != UINT16_MAX))
			return false;
	}
	return true;
}

/* Rule A1. */
static bool arbiter_valid(const struct core_config *cfg)
{
	uint32_t votes[2] = {0};
	uint8_t n = 0;

	for (uint8_t i = 0; i < cfg->n_nodes; i++)
		if (!cfg->nodes[i].removed && n++ < 2)
			votes[n - 1] = cfg->nodes[i].votes;
	return n == 2 && votes[0] == votes[1] && cfg->takeover == TAKEOVER_LEASE;
}

static bool node_valid(const struct core_config *cfg, uint8_t i)
{
	const struct core_node_config *n = &cfg->nodes[i];

	if (n->removed)
		return !n->votes && i != cfg->self;
	return n->n_fence_levels <= FENCE_LEVELS_MAX &&
	       /* a voteless node could lead a half (X8), one only cut off go on (X13) */
	       !(cfg->fence_tie && (!n->votes || n->storage_levels));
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
	/* 0: none, so that a stalled agent counts as failed at once */
	if ((cfg->stall_timeout_us && cfg->stall_timeout_us < cfg->timeout_us) ||
	    cfg->stall_timeout_us > LEASE_CONFIG_MAX_US)
		return -EINVAL;
	if (cfg->lull_us && (cfg->lull_us < cfg->timeout_us || cfg->lull_us > LEASE_CONFIG_MAX_US))
		return -EINVAL;
	for (uint8_t i = 0; i < cfg->n_nodes; i++) {
		votes += cfg->nodes[i].votes;
		if (!node_valid(cfg, i))
			return -EINVAL;
	}
	if (cfg->quorum_loss >= FINAL_ACTION_COUNT_ ||
	    (cfg->fence_tie && cfg->takeover != TAKEOVER_FENCE))
		return -EINVAL;
	if (votes == 0 || votes > UINT32_MAX / 2)
		return -EINVAL;
	if (cfg->arbiter && !arbiter_valid(cfg))
		return -EINVAL;
	/* docs/disk.md, B5: only one of disk, arbiter and fencing decides between two halves */
	if (cfg->disk_timeout_us &&
	    (cfg->disk_timeout_us < cfg->timeout_us || cfg->disk_timeout_us > LEASE_CONFIG_MAX_US ||
	     cfg->arbiter || cfg->fence_tie))
		return -EINVAL;
	for (uint16_t g = 0; g < cfg->n_groups; g++)
		if (!group_valid(cfg, &cfg->groups[g]))
			return -EINVAL;
	for (uint16_t i = 0; i < cfg->n_resources; i++)
		if (!resource_valid(cfg, i))
			return -EINVAL;
	return volumes_valid(cfg) ? 0 : -EINVAL;
}

static void init_epochs(struct core *c, const struct durable_state *durable)
{
	uint64_t lease_before = durable ? durable->lease_max_us : 0;

	own(c)->incarnation = c->node.first_incarnation = (durable ? durable->incarnation : 0) + 1;
	c->persist.generation = durable ? durable->generation : 0;
	/* promises up to the reserve were not written one by one: any may have been made (P2) */
	own(c)->promised = durable ? durable->epoch_reserve : 0;
	c->membership.highest_epoch = own(c)->promised;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		epoch_heard(c, c->desired.groups[g].version.epoch);
	epoch_heard(c, c->desired.cluster.version.epoch);
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		epoch_heard(c, c->desired.volumes[v].version.epoch);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		/* rules L8, Q5: a view with it, or without it, may have been accepted */
		c->peers[n].excluded = c->peers[n].included = own(c)->promised;
	c->lease.longest_us = lease_before > c->cfg.lease_us ? lease_before : c->cfg.lease_us;
	c->lease.shortened_at = c->now;
	/* rule L5: whoever ran before us may have granted up to the moment of its death */
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		c->peers[n].granted_clear =
			ha_time_add(c->now, lease_clear_us(c, c->lease.longest_us));
}

int core_new(const struct core_config *config, const struct durable_state *durable,
	     const bool *leftovers, ha_time now, struct core **ret)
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
	core_count_votes(c);
	c->now = c->node.started_at = c->heartbeat.next_at = c->lease.grants_after = now;
	c->peers[c->self].life_since = now;
	core_identify(c);
	own(c)->mode = NODE_MODE_STARTING;
	c->monitors.deadline = HA_TIME_NEVER;
	own(c)->timeout_us = config->timeout_us;
	own(c)->lease_us = config->lease_us;
	c->ratio.applied = 1;
	c->lease.number = 1;
	c->ratio.since_shrink_us = UINT64_MAX / 2; /* it never did */
	restore_intents(c, durable);
	init_epochs(c, durable);
	group_init(c, leftovers);
	own(c)->intent_digest = intent_digest(c);
	todo(c, TODO_PERSIST | TODO_MONITORS);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		for (uint8_t t = 0; t < c->cfg.n_nodes; t++)
			c->peers[n].fences[t].by = NODE_NONE;
		c->peers[c->self].fences[n].check = n != c->self && c->cfg.nodes[n].n_fence_levels
							    ? FENCE_CHECK_UNKNOWN
							    : FENCE_CHECK_NONE;
		c->peers[n].actual_stale = true;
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

static void take_fenced(struct core *c, const struct core_event *event)
{
	uint8_t node = event->fenced.node;

	if (node >= c->cfg.n_nodes || is_self(c, node))
		return;
	if (!fence_is_verified(c, node, event->fenced.level))
		return;
	fence_is_off(c, node, event->fenced.incarnation, event->fenced.since);
	if (!event->fenced.by_person)
		return;
	c->quorum.admin_confirmed |= node_bit(node);
	alone_confirmed(c);
}

/* This node is to stop: for good (LEAVE), or until a newer order, as after a final action. */
static void told_to_stop(struct core *c, const struct core_event *event)
{
	const struct node_intent *row = &c->desired.nodes[c->self];

	if (event->type == CORE_EVENT_LEAVE) {
		c->node.leave_requested = true;
		return;
	}
	c->node.stop_request = row->request;
	c->node.stop_latched = true;
	c->node.stopped_incarnation = row->incarnation ? row->incarnation : own(c)->incarnation;
}

/* Returns false if the event is not about the resources or monitors of this node. */
static bool take_resource_event(struct core *c, const struct core_event *event)
{
	switch ((unsigned int)event->type) {
	case CORE_EVENT_RESOURCE_DONE:
		resource_done(c, event);
		break;
	case CORE_EVENT_RESOURCE_LOST:
		resource_lost(c, event);
		break;
	case CORE_EVENT_MONITOR:
		monitor_verdict(c, event);
		break;
	case CORE_EVENT_SCRIPT_DONE:
		recover_script_done(c, event);
		break;
	case CORE_EVENT_OBSTACLE:
		group_obstacle(c, event);
		break;
	case CORE_EVENT_STORAGE:
		storage_report(c, event);
		break;
	case CORE_EVENT_FOUND:
		found_note(c, event);
		break;
	default:
		return false;
	}
	return true;
}

static void take_event(struct core *c, const struct core_event *event)
{
	if (take_resource_event(c, event))
		return;
	switch ((unsigned int)event->type) {
	case CORE_EVENT_VECTOR:
		vector_heard(c, event->vector.vector, event->vector.link);
		break;
	case CORE_EVENT_PERSISTED:
		persist_done(c, event->persisted.generation, event->persisted.result);
		break;
	case CORE_EVENT_REQUEST:
		request_enter(c, event);
		break;
	case CORE_EVENT_FENCED:
		take_fenced(c, event);
		break;
	case CORE_EVENT_LEAVE:
	case CORE_EVENT_STAY_STOPPED:
		told_to_stop(c, event);
		break;
	case CORE_EVENT_WAS_ALONE:
		c->node.was_alone = c->cfg.arbiter;
		todo(c, TODO_PLACE);
		break;
	case CORE_EVENT_CONFIG_READY:
		operate_config_ready(c, event);
		break;
	case CORE_EVENT_PROBE_ANSWER:
		kernel_answer(c, event);
		break;
	case CORE_EVENT_TAKEN_BACK:
		delegate_taken_back(c, event);
		break;
	case CORE_EVENT_FENCE_DONE:
		execute_done(c, event);
		break;
	case CORE_EVENT_FENCE_CHECK:
		fence_checked(c, event);
		break;
	case CORE_EVENT_ARBITER:
		ask_arbiter_answered(c, event);
		connectivity_arbiter_replied(c, event);
		break;
	case CORE_EVENT_ASKED:
		ask_answered(c, event);
		break;
	case CORE_EVENT_MACS:
		own(c)->macs = event->macs;
		break;
	case CORE_EVENT_DISK_ROWS:
		disk_rows(c, event);
		break;
	case CORE_EVENT_DISK:
		disk_done(c, event);
		break;
	case CORE_EVENT_VOLUME:
		volume_heard(c, event);
		break;
	default: /* KERNEL has been looked at */
		site_event(c, event);
		break;
	}
}

void core_step(struct core *c, const struct core_event *event, ha_time now,
	       struct core_actions *actions)
{
	uint64_t elapsed_us = ha_time_since(now, c->now);

	c->actions = actions;
	actions->n = 0;
	c->now = ha_time_max(now, c->now);
	elapsed_us = lull_advance(c, event, elapsed_us);
	if (event->type == CORE_EVENT_KERNEL)
		lease_kernel_heard(c, event, elapsed_us);
	lease_check(c); /* rule T3: before anything is taken in */
	detect_advance(c, elapsed_us);
	resource_expire(c);
	take_event(c, event);
	ask_end_round(c);
	todo(c, TODO_AGAIN);
	for (int pass = 0; todo_is(c, TODO_AGAIN) && pass < SETTLE_MAX; pass++) {
		todo_done(c, TODO_AGAIN);
		ratio_step(c);
		detect_judge(c);
		mode_step(c);
		alone_step(c);
		view_step(c); /* and what is waived */
		disk_step(c);
		lease_step(c);
		connectivity_step(c);
		proof_step(c);
		request_step(c);
		site_step(c);
		place_step(c);
		forget_step(c);
		fence_step(c);
		storage_step(c);
		group_step(c);
		monitor_step(c);
		persist_step(c);
		volume_step(c); /* goes by what is on the disks */
		operate_config_step(c);
	}
	c->not_converged |= todo_is(c, TODO_AGAIN);
	ask_step(c);
	disk_send(c);
	delegate_step(c); /* rule K9: before anything is sent */
	send_step(c);
	c->actions = NULL;
}

ha_time core_deadline(const struct core *c)
{
	ha_time t = ha_time_min(send_deadline(c), view_deadline(c));

	if (!core_sleeps(c)) /* asleep, the kernel watches silence and lease (K21) */
		t = ha_time_min(t, detect_deadline(c));
	if (!core_sleeps(c) && c->lease.valid)
		t = ha_time_min(t, c->lease.until);
	t = ha_time_min(t, request_deadline(c));
	t = ha_time_min(t, ratio_deadline(c));
	t = ha_time_min(t, mode_deadline(c));
	t = ha_time_min(t, c->placement.deadline);
	t = ha_time_min(t, execute_deadline(c));
	t = ha_time_min(t, disk_deadline(c));
	t = ha_time_min(t, site_deadline(c));
	t = ha_time_min(t, c->groups.deadline);
	t = ha_time_min(t, c->monitors.deadline);
	if (c->cfg.arbiter)
		t = ha_time_min(t, ha_time_min(c->arbiter.probe_deadline, alone_deadline(c)));
	if (todo_is(c, TODO_PERSIST) && !c->persist.busy)
		t = ha_time_min(t, c->persist.retry_at);
	return t;
}
