/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates monitors, cluster-wide commands, the timeout multiplier and configuration changes
 * (rules M, O, R and C). They appear in two fifths of the schedules and use a separate random
 * stream.
 */
#include "include/request.h"
#include "tests/sim/world.h"

#include <errno.h>
#include <string.h>

#define OPERATE_STREAM	     5
#define CONSTRAINT_STREAM    8
#define PREFER_STREAM	     18
#define PRIORITY_STREAM	     155
#define STANDBY_STREAM	     53
#define BY_HAND_STREAM	     67
#define BROKEN_STREAM	     89
#define SCRIPT_HANG_PERMILLE 100

/* ---- schedule generation ---- */

static void gen_monitor_config(struct schedule *s, unsigned int i, struct rng *rng)
{
	static const uint8_t finals[] = {FINAL_NONE,	   FINAL_NONE,	       FINAL_NONE,
					 FINAL_STOP_GROUP, FINAL_STOP_SERVICE, FINAL_REBOOT};
	struct core_config *c = &s->config;
	struct core_monitor_config *m = &c->monitors[i];

	(void)snprintf(m->name, NAME_SIZE, "m%u", i);
	m->nodes = (node_mask)((1ULL << c->n_nodes) - 1);
	m->active_group = m->active_resource = UINT16_MAX;
	m->recovery = (uint8_t)rng_below(rng, 4);
	if (m->recovery == RECOVER_RESOURCE)
		m->target = (uint16_t)rng_below(rng, c->n_resources);
	if (m->recovery == RECOVER_GROUP)
		m->target = (uint16_t)rng_below(rng, c->n_groups);
	if (m->recovery == RECOVER_RESOURCE && rng_chance(rng, 600))
		m->active_resource = m->target;
	if (m->recovery == RECOVER_GROUP && rng_chance(rng, 600))
		m->active_group = m->target;
	m->restarts = (uint8_t)rng_below(rng, 3);
	m->failovers = (uint8_t)(rng_chance(rng, 500) ? FAILOVERS_NODES : rng_below(rng, 3));
	m->final = finals[rng_below(rng, sizeof(finals))];
	m->final_alone = rng_chance(rng, 200);
	m->critical = rng_chance(rng, 200);
	m->scripts = (uint8_t)(rng_chance(rng, 300) ? rng_below(rng, 8) : 0);
	m->script_timeout_us = c->timeout_us / 2;
}

/*
 * Turns some monitors into location constraints (M8). A separate random stream leaves the rest of
 * the schedule unchanged.
 */
static void gen_location_constraints(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, CONSTRAINT_STREAM);

	for (unsigned int i = 0; rng_chance(&rng, 250) && i < s->config.n_monitors; i++) {
		struct core_monitor_config *m = &s->config.monitors[i];

		m->gate = true;
		m->gated_group =
			(uint16_t)(rng_chance(&rng, 300) ? UINT16_MAX
							 : rng_below(&rng, s->config.n_groups));
		m->active_group = m->active_resource = UINT16_MAX;
		m->recovery = RECOVER_NOTHING;
		m->final = FINAL_NONE;
	}
}

/* Turns some location constraints into preferences, whose checks always fail on some nodes (M9). */
static void gen_location_preferences(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, PREFER_STREAM);
	bool any = rng_chance(&rng, 500);

	for (unsigned int i = 0; any && i < s->config.n_monitors; i++) {
		struct core_monitor_config *m = &s->config.monitors[i];

		if (!m->gate || rng_chance(&rng, 200))
			continue;
		m->gate = LOCATION_PREFERRED;
		m->lag_us = s->config.timeout_us;
		m->critical = false;
		s->always_failing[i] = (node_mask)rng_next(&rng) & m->nodes;
	}
}

/* Gives weights to the preference monitors, and priorities to some groups (M10). */
static void gen_priorities(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, PRIORITY_STREAM);
	bool any = false;

	if (!rng_chance(&rng, 500))
		return;
	for (unsigned int i = 0; i < s->config.n_monitors; i++)
		if (s->config.monitors[i].gate == LOCATION_PREFERRED) {
			s->config.monitors[i].weight = (uint8_t)rng_range(&rng, 1, 6);
			any = true;
		}
	for (unsigned int i = 0; any && i < s->config.n_groups; i++) {
		struct core_group_config *g = &s->config.groups[i];

		if (rng_chance(&rng, 200))
			continue;
		g->has_priorities = true;
		g->failback = rng_chance(&rng, 800);
		g->stickiness = (uint32_t)rng_below(&rng, 2);
		for (unsigned int n = 0; n < NODES_MAX; n++)
			g->priorities[n] = (uint32_t)rng_below(&rng, 6);
	}
}

static void gen_cluster_command(const struct schedule *s, struct fault *f, struct rng *rng)
{
	static const uint8_t kinds[] = {
		REQUEST_CLUSTER_SUSPEND, REQUEST_CLUSTER_SUSPEND, REQUEST_CLUSTER_RESUME,
		REQUEST_CLUSTER_STOP,	 REQUEST_CLUSTER_START,	  REQUEST_CLUSTER_REBOOT,
		REQUEST_NODE_SHUTDOWN,	 REQUEST_NODE_REBOOT,	  REQUEST_RATIO_SET,
		REQUEST_RATIO_SET,	 REQUEST_RATIO_SET,	  REQUEST_RATIO_RESET,
		REQUEST_RATIO_RESET,	 REQUEST_MONITOR_SUSPEND, REQUEST_MONITOR_RESUME,
		REQUEST_MONITOR_FAIL,	 REQUEST_MONITOR_FAIL,	  REQUEST_MONITOR_UNFAIL,
	};

	f->type = FAULT_REQUEST;
	f->kind = kinds[rng_below(rng, sizeof(kinds))];
	f->target = (uint8_t)rng_below(rng, s->config.n_nodes);
	f->object = (uint16_t)rng_below(rng, s->config.n_monitors);
	if (f->kind >= REQUEST_MONITOR_SUSPEND && rng_chance(rng, 300))
		f->target = NODE_NONE;
	f->retries = (uint8_t)rng_below(rng, 4);
	f->value = (uint32_t)rng_range(rng, 2, SIM_RATIO_MAX);
}

static void gen_operations_fault(const struct schedule *s, struct fault *f, struct rng *rng)
{
	uint64_t t = s->config.timeout_us, pick = rng_below(rng, 10);

	*f = (struct fault){.link = LINKS_MAX};
	f->at_us = rng_range(rng, 2 * t, s->faults_end_us > 3 * t ? s->faults_end_us : 3 * t);
	f->node = (uint8_t)rng_below(rng, s->config.n_nodes);
	if (rng_chance(rng, 300))
		f->node = ROLE_COORDINATOR;
	f->duration_us = rng_range_log(rng, t / 2, 12 * t);
	if (pick < 5) {
		gen_cluster_command(s, f, rng);
	} else if (pick < 9) {
		f->type = FAULT_MONITOR;
		f->value = (uint32_t)rng_below(rng, s->config.n_monitors);
		if (rng_chance(rng, 600))
			f->node = (uint8_t)(ROLE_OWNER | rng_below(rng, s->config.n_groups));
	} else {
		f->type = FAULT_CONFIG;
	}
}

void schedule_insert_fault(struct schedule *s, const struct fault *f)
{
	size_t i = s->n_faults;

	if (i == FAULTS_MAX)
		return;
	for (; i > 0 && s->faults[i - 1].at_us > f->at_us; i--)
		s->faults[i] = s->faults[i - 1];
	s->faults[i] = *f;
	s->n_faults++;
}

/* Adds commands for standby and for maintenance mode of single nodes and groups (O7, O8). */
static void gen_service_mode_commands(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, STANDBY_STREAM);
	uint64_t n = rng_chance(&rng, 250) ? rng_range(&rng, 2, 6) : 0;

	while (n-- > 0) {
		struct fault f;

		/* Generate a fault only to obtain a random time and a requesting node. */
		gen_operations_fault(s, &f, &rng);
		f.type = FAULT_REQUEST;
		f.kind = (uint8_t)(REQUEST_NODE_STANDBY + 2 * rng_below(&rng, 3) +
				   rng_chance(&rng, 250));
		f.target = (uint8_t)rng_below(&rng, s->config.n_nodes);
		f.group = (uint16_t)rng_below(&rng, s->config.n_groups);
		f.object = 0;
		f.value = 0;
		schedule_insert_fault(s, &f);
	}
}

void schedule_add_work_by_hand(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, BY_HAND_STREAM);

	s->by_hand = s->operations = true;
	for (unsigned int r = 0; r < s->config.n_resources; r++)
		if (!s->config.resources[r].address)
			s->config.resources[r].recheck = RECHECK_PROBE;
	for (uint64_t n = rng_range(&rng, 1, 3); n > 0; n--) {
		struct fault f;

		/* Generate a fault only to obtain a random time and a requesting node. */
		gen_operations_fault(s, &f, &rng);
		f = (struct fault){.type = FAULT_REQUEST,
				   .kind = REQUEST_CLUSTER_RESUME,
				   .at_us = f.at_us,
				   .node = f.node,
				   .target = NODE_NONE,
				   .link = LINKS_MAX,
				   .retries = 3};
		schedule_insert_fault(s, &f);
		f.kind = REQUEST_CLUSTER_SUSPEND;
		f.at_us = rng_range(&rng, f.at_us / 2, f.at_us);
		schedule_insert_fault(s, &f);
	}
	for (unsigned int r = 0; r < s->config.n_resources; r++)
		if (!s->config.resources[r].address)
			s->config.resources[r].restart_if_found = rng_chance(&rng, 300);
}

void schedule_add_broken_resources(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, BROKEN_STREAM);
	node_mask all = (node_mask)((1ULL << s->config.n_nodes) - 1);
	uint64_t timeout_us = s->config.timeout_us;

	s->failing = true;
	for (unsigned int r = 0; r < s->config.n_resources; r++)
		if (!s->config.resources[r].address)
			s->config.resources[r].purpose =
				(uint8_t)rng_below(&rng, PURPOSE_SERVICE + 1);
	for (uint64_t n = rng_range(&rng, 1, 3); n > 0 && s->config.n_resources; n--) {
		struct fault f = {.type = FAULT_BROKEN, .link = LINKS_MAX};

		f.value = (uint32_t)rng_below(&rng, s->config.n_resources);
		f.kind = rng_chance(&rng, 250);
		f.mask = rng_chance(&rng, 600) ? all : (node_mask)rng_range(&rng, 1, all);
		f.duration_us = rng_range_log(&rng, timeout_us, 50 * timeout_us);
		f.at_us = rng_below(&rng, s->faults_end_us);
		/* After the last fault, no unrelated event hides a lost wake-up. */
		if (n == 1) {
			f.at_us = s->faults_end_us + 10 * timeout_us;
			s->faults_end_us = f.at_us + f.duration_us;
		}
		schedule_insert_fault(s, &f);
	}
}

void schedule_add_operations(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, OPERATE_STREAM);
	unsigned int n;

	s->config.config_hash = CONFIG_HASH;
	s->operations = rng_chance(&rng, 400);
	if (!s->operations)
		return;
	s->config.n_monitors = (uint16_t)rng_range(&rng, 1, SIM_MONITORS_MAX);
	for (unsigned int i = 0; i < s->config.n_monitors; i++)
		gen_monitor_config(s, i, &rng);
	gen_location_constraints(s);
	gen_location_preferences(s);
	gen_priorities(s);
	n = (unsigned int)rng_range(&rng, 1, 7);
	for (unsigned int i = 0; i < n; i++) {
		struct fault f;

		gen_operations_fault(s, &f, &rng);
		schedule_insert_fault(s, &f);
	}
	gen_service_mode_commands(s);
}

/* ---- monitors ---- */

static uint64_t monitor_cycle_id(const struct node *n, unsigned int monitor)
{
	return n->run_id << 32 | n->monitor_cycle[monitor];
}

static void schedule_monitor_check(struct world *w, struct node *n, unsigned int monitor)
{
	uint64_t t = w->s->config.timeout_us;

	world_schedule_event(w, w->now + rng_range(&n->rng, t / 8, t),
			     (struct sim_event){.type = SIM_EVENT_MONITOR,
						.node = n->id,
						.a = monitor,
						.b = monitor_cycle_id(n, monitor)});
}

void ops_control_monitor(struct world *w, struct node *n, const struct core_action *action)
{
	unsigned int i = action->monitor.monitor;

	if (i >= n->config.n_monitors) {
		world_report_violation(w, "bound", "n%u orders monitor %u", n->id, i);
		return;
	}
	n->monitor_cycle[i]++;
	n->monitor_failing = action->monitor.failing ? n->monitor_failing | 1U << i
						     : n->monitor_failing & ~(1U << i);
	if (action->monitor.run)
		schedule_monitor_check(w, n, i);
}

/*
 * Reports the result of one check. The next check is scheduled first, because the result may stop
 * the monitor.
 */
void ops_run_monitor_check(struct world *w, struct node *n, unsigned int monitor, uint64_t cycle)
{
	struct core_event event = {.type = CORE_EVENT_MONITOR};

	if (!n->core || cycle != monitor_cycle_id(n, monitor))
		return;
	schedule_monitor_check(w, n, monitor);
	if (node_is_stalled(n))
		return;
	event.monitor.monitor = (uint16_t)monitor;
	event.monitor.status = MONITOR_NORMAL;
	if (n->monitor_broken[monitor] || (n->monitor_failing & 1U << monitor))
		event.monitor.status = rng_chance(&n->rng, 300) ? MONITOR_CAUTION : MONITOR_ERROR;
	if (node_mask_has(w->s->always_failing[monitor], n->id))
		event.monitor.status = MONITOR_ERROR;
	node_post_event(w, n, &event);
}

/*
 * Returns the total weight of the group's preference monitors that fail on `node`. A suspended
 * monitor reports nothing, and neither does a new one until it has passed once on the group's owner
 * (M3). A monitor without a result has no influence on placement.
 */
static unsigned int count_failing_preferences(const struct world *w, unsigned int group,
					      unsigned int node, bool is_owner)
{
	const struct node *n = &w->node[node];
	unsigned int sum = 0;

	for (uint16_t i = 0; n->core && i < n->config.n_monitors; i++) {
		const struct core_monitor_config *m = &n->config.monitors[i];
		struct core_monitor_info info;

		core_get_monitor_info(n->core, i, &info);
		if (m->gate == LOCATION_PREFERRED &&
		    (m->gated_group == UINT16_MAX || m->gated_group == group))
			sum += (m->weight ? m->weight : 1U) *
			       (is_owner ? info.on[node].status == MONITOR_ERROR
					 : node_mask_has(info.desired.suspended |
								 w->s->always_failing[i],
							 node));
	}
	return sum;
}

/* Whether the group must leave its owner for `node` (M9, M10). */
static bool must_prefer_node(const struct world *w, unsigned int group,
			     const struct group_desired *record, unsigned int node)
{
	const struct core_group_config *g = &w->s->config.groups[group];
	unsigned int there = count_failing_preferences(w, group, node, false),
		     here = count_failing_preferences(w, group, record->owner, true);

	if (!g->has_priorities)
		return there < here;
	/* A command or a recent failure can prevent a failback (G9). */
	return g->failback && record->target != record->owner && !record->failovers &&
	       g->priorities[node] + here > g->priorities[record->owner] + g->stickiness + there;
}

/*
 * Checks the owner against the preference monitors only if the schedule has no other placement
 * rules (tests/sim/group_rules_gen.c). Otherwise any owner is acceptable.
 */
bool ops_is_owner_preferred(const struct world *w, unsigned int group,
			    const struct core_group_info *info, node_mask members)
{
	const struct core_group_config *g = &w->s->config.groups[group];

	for (unsigned int i = 0;
	     !w->s->group_rules && info->desired.owner < w->n_nodes && i < g->n_nodes; i++) {
		unsigned int n = g->nodes[i];

		if (node_mask_has(members & ~info->failed_on & ~info->banned_on, n) &&
		    w->s->config.nodes[n].hosts && must_prefer_node(w, group, &info->desired, n))
			return false;
	}
	return true;
}

void ops_start_recovery_hook(struct world *w, struct node *n, const struct core_action *action)
{
	if (rng_chance(&n->rng, SCRIPT_HANG_PERMILLE))
		return;
	world_schedule_event(w, w->now + rng_below(&n->rng, w->s->config.timeout_us / 2),
			     (struct sim_event){.type = SIM_EVENT_SCRIPT,
						.node = n->id,
						.a = action->script.operation,
						.b = n->run_id});
}

void ops_finish_recovery_hook(struct world *w, struct node *n, uint32_t operation, uint64_t run_id)
{
	struct core_event event = {.type = CORE_EVENT_SCRIPT_DONE};

	if (!n->core || n->run_id != run_id)
		return;
	event.script_done.operation = operation;
	event.script_done.ok = rng_chance(&n->rng, 700);
	node_post_event(w, n, &event);
}

/* ---- power ---- */

void ops_power_cycle_node(struct world *w, struct node *n)
{
	sim_trace(w, n->id, "power: off, and on again later");
	invariant_on_departure(w, n);
	node_crash(w, n, false);
	world_schedule_event(
		w,
		w->now + rng_range_log(&n->rng, n->config.timeout_us / 4, n->config.timeout_us * 6),
		(struct sim_event){.type = SIM_EVENT_BOOT, .node = n->id});
}

/* ---- configurations ---- */

#define NODE_REMOVED_BIT     40
#define TAKEOVER_SWAPPED_BIT 41
#define RESOURCE_REMOVED_BIT 42

/*
 * Every configuration gets a distinct hash, which encodes how it differs from the first one:
 *   bit 0       the last monitor is removed (in every second configuration)
 *   bits 1-6    1 + the node with an extra vote, or 0
 *   bit 7       the spare node is added
 *   bits 8-39   serial number
 *   bit 40      the leaving node is removed
 *   bit 41      the other takeover mode is used
 *   bit 42      the last resource is removed
 */
static uint64_t encode_variant_hash(uint64_t count, const struct config_variant *v,
				    bool drop_monitor)
{
	return CONFIG_HASH + ((uint64_t)v->resource_removed << RESOURCE_REMOVED_BIT |
			      (uint64_t)v->takeover_swapped << TAKEOVER_SWAPPED_BIT |
			      (uint64_t)v->node_removed << NODE_REMOVED_BIT | count << 8 |
			      (unsigned int)v->with_spare << 7 | v->extra_voter << 1 |
			      drop_monitor);
}

static struct config_variant decode_variant_hash(uint64_t hash)
{
	hash -= CONFIG_HASH;
	return (struct config_variant){.extra_voter = (unsigned int)(hash >> 1 & 63),
				       .with_spare = hash >> 7 & 1,
				       .node_removed = hash >> NODE_REMOVED_BIT & 1,
				       .takeover_swapped = hash >> TAKEOVER_SWAPPED_BIT & 1,
				       .resource_removed = hash >> RESOURCE_REMOVED_BIT & 1};
}

static void apply_config_variant(const struct world *w, uint64_t hash, struct core_config *config)
{
	const struct config_variant v = decode_variant_hash(hash);
	bool drop_monitor = (hash - CONFIG_HASH) & 1;

	config->n_monitors = (uint16_t)(w->s->config.n_monitors - drop_monitor);
	config->n_resources = (uint16_t)(w->s->config.n_resources - v.resource_removed);
	config->config_hash = hash;
	config->objects_hash = w->s->config.objects_hash + drop_monitor + 2U * v.resource_removed;
	sim_member_apply_variant(w, config, &v);
}

/* An administrator applies a new configuration only if this holds (C1). */
bool ops_is_config_converged(const struct world *w)
{
	struct core_cluster_info info;
	uint64_t hash = 0;

	for (unsigned int i = 0; i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];

		if (!n->core || (w->s->has_spare && i + 1 == w->n_nodes) ||
		    (w->s->removes_node && i == w->s->leaving_node))
			continue;
		core_get_cluster_info(n->core, (ha_time){node_local_time(n, w->now)}, &info);
		if ((hash && hash != n->config.config_hash) ||
		    (info.desired.config_hash && info.desired.config_hash != n->config.config_hash))
			return false;
		hash = n->config.config_hash;
	}
	return true;
}

/*
 * Returns whether `voter` may get an extra vote. In a two-node cluster this is not allowed, because
 * the voter would permanently have a majority on its own (J2).
 */
static bool may_get_extra_vote(const struct world *w, const struct core_config *c,
			       unsigned int voter)
{
	unsigned int n_present = 0;

	for (unsigned int i = 0; i < c->n_nodes; i++)
		n_present += !c->nodes[i].removed;
	return n_present > 2 && voter < c->n_nodes && !c->nodes[voter].removed &&
	       !node_mask_has(w->s->absent, voter);
}

/*
 * Chooses how the next configuration differs from the current one. At most one vote changes at a
 * time (J2). A cluster with an arbiter would have to be stopped to change the votes.
 */
static struct config_variant gen_next_variant(const struct world *w, struct node *n)
{
	const struct core_config *c = &w->s->config;
	struct config_variant to = decode_variant_hash(n->config.config_hash);
	unsigned int voter = (unsigned int)rng_below(&n->rng, w->n_nodes);

	if (c->arbiter || !ops_is_config_converged(w) || rng_chance(&n->rng, 300))
		return to;
	if (w->s->takeover_changes && !w->faults_over && rng_chance(&n->rng, 500))
		to.takeover_swapped = !to.takeover_swapped;
	else if (sim_member_can_remove_node(w) && !to.extra_voter && !to.node_removed)
		to.node_removed = true;
	else if (w->s->has_spare && !to.with_spare && (w->faults_over || rng_chance(&n->rng, 400)))
		to.with_spare = true;
	else if (to.extra_voter || !may_get_extra_vote(w, &n->config, voter))
		to.extra_voter = 0;
	else
		to.extra_voter = voter + 1;
	return to;
}

/*
 * Validates a membership change on node `n` before it is proposed, because an agreed configuration
 * cannot be rolled back.
 */
static int validate_member_change(const struct world *w, const struct node *n, uint64_t hash)
{
	static struct core_config config;

	config = n->config;
	apply_config_variant(w, hash, &config);
	if (config.nodes[n->id].removed || !sim_witness_allows_config(&config))
		return -EINVAL;
	return core_check_member_change(n->core, &config);
}

static void report_config_ready(struct world *w, struct node *n, uint64_t hash)
{
	struct core_event event = {.type = CORE_EVENT_CONFIG_READY};
	int r;

	if (!n->core || node_is_stalled(n) || sim_is_witness(w, n->id))
		return;
	r = validate_member_change(w, n, hash);
	if (r < 0)
		return;
	n->pending_config = hash;
	n->reload_delayed = false;
	event.config_ready.hash = hash;
	event.config_ready.changes_takeover =
		decode_variant_hash(hash).takeover_swapped !=
		decode_variant_hash(n->config.config_hash).takeover_swapped;
	/* A new margin needs a hot restart, which the daemon reports as a membership change. */
	event.config_ready.changes_members = r > 0 || event.config_ready.changes_takeover;
	if (decode_variant_hash(hash).node_removed &&
	    !decode_variant_hash(n->config.config_hash).node_removed)
		event.config_ready.removes = node_bit(w->s->leaving_node);
	sim_handover_mark_affected(w, n, &event);
	node_post_event(w, n, &event);
}

/* Boots the newly set up spare node, which then waits for the other nodes to add it. */
static void boot_spare_node(struct world *w, uint64_t hash)
{
	struct node *spare = &w->node[w->n_nodes - 1];

	w->spare_added = true;
	apply_config_variant(w, hash, &spare->config);
	world_schedule_event(w, w->now + rng_below(&spare->rng, 2 * w->s->config.timeout_us),
			     (struct sim_event){.type = SIM_EVENT_BOOT, .node = spare->id});
}

/* Gracefully stops the node that is about to be removed, unless it is already down. */
static bool maybe_stop_leaving_node(struct world *w, struct node *n)
{
	const struct sim_command cmd = {
		.node = n->id, .kind = REQUEST_NODE_STOP, .target = w->s->leaving_node};

	if (!w->s->removes_node || w->node_removed || w->faults_over ||
	    sim_member_can_remove_node(w) || !rng_chance(&n->rng, 500))
		return false;
	command_issue(w, &cmd);
	return true;
}

/*
 * Sometimes pauses a group for a configuration change (C7). Returns true to simulate a client that
 * disconnects after pausing the group.
 */
static bool maybe_pause_group(struct world *w, const struct node *n)
{
	uint64_t which = w->s->seed + w->n_configs;
	const struct sim_command cmd = {.node = n->id,
					.retries = 3,
					.kind = REQUEST_GROUP_PAUSE,
					.target = NODE_NONE,
					.group = (uint16_t)(which % w->s->config.n_groups)};

	if (w->s->member_changes || which % 3)
		return false;
	command_issue(w, &cmd);
	return which % 2;
}

void ops_propose_new_config(struct world *w, struct node *n)
{
	struct config_variant to =
		w->s->member_changes ? gen_next_variant(w, n)
				     : (struct config_variant){.resource_removed = w->s->handover};
	uint64_t count = ++w->n_configs;
	bool grows = to.with_spare && !decode_variant_hash(n->config.config_hash).with_spare;
	const struct sim_command cmd = {
		.node = n->id,
		.retries = w->s->member_changes ? 3 : 0,
		.kind = REQUEST_CONFIG,
		.value = encode_variant_hash(count, &to, !w->s->handover && (count & 1))};

	if (w->s->member_changes && maybe_stop_leaving_node(w, n))
		return;
	if (w->s->handover && (!ops_is_config_converged(w) || !sim_handover_may_commit(w, n)))
		return;
	if (grows && !w->spare_added)
		boot_spare_node(w, cmd.value);

	/* A daemon refuses a new configuration while it applies the last one. */
	for (unsigned int i = 0; i < w->n_nodes && !w->violated; i++)
		if (!w->node[i].pending_config || !w->node[i].reload_delayed)
			report_config_ready(w, &w->node[i], cmd.value);
	if (!w->violated && !maybe_pause_group(w, n))
		command_issue(w, &cmd);
}

static bool is_in_view_of(const struct world *w, const struct node *n, unsigned int node)
{
	struct core_self_info self;

	core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, &self);
	return node_mask_has(self.view.members, node);
}

/*
 * Returns whether `next` shortens the lease margin during a stop that may take the longer one. A
 * real group that relies on the margin has stopped before it shrinks (J11).
 */
static bool cuts_stop_short(const struct world *w, const struct node *n,
			    const struct core_config *next)
{
	if (!w->s->margins || next->lease_margin_us >= n->config.lease_margin_us)
		return false;
	for (unsigned int i = 0; i < n->config.n_resources; i++)
		if (n->resource[i].pending && !n->resource[i].starting)
			return true;
	return false;
}

/*
 * Executes CORE_ACTION_CONFIG after all other actions of the step. A node that is to be removed may
 * be running again, but must not be in any view (J8).
 */
void ops_apply_config(struct world *w, struct node *n, uint64_t hash, uint64_t generation)
{
	struct core_config config = n->config;
	struct core *core = NULL;
	int r;

	if (hash != n->pending_config)
		world_report_violation(w, "C2", "n%u applies a configuration that it does not have",
				       n->id);
	apply_config_variant(w, hash, &config);
	/* WT8 reads the generation. Other schedules keep 0, on which the recorded seeds rely. */
	if (w->s->witnesses)
		config.config_generation = generation;
	/*
	 * Delay the reload, so that many events occur while the nodes use different configurations.
	 * Do not delay it while a node is being removed: a node that lost its disk in that period
	 * would depend on the leaving node to recover its state (P7).
	 */
	if (((w->s->takeover_changes || w->s->handover) && !w->s->removes_node && !w->faults_over &&
	     rng_chance(&n->rng, 850)) ||
	    cuts_stop_short(w, n, &config)) {
		sim_trace(w, n->id, "takes its time to change over");
		n->reload_delayed = true; /* retried by ops_fetch_missing_configs() */
		return;
	}
	r = core_reconfigure(n->core, &config, &core);
	if ((r == -EBUSY || (r == -EADDRINUSE && (w->s->takeover_changes ||
						  !is_in_view_of(w, n, w->s->leaving_node)))) &&
	    (w->s->handover || config.safety_hash != n->config.safety_hash)) {
		sim_trace(w, n->id, "cannot change over yet");
		n->pending_config = 0; /* retried by ops_fetch_missing_configs() */
		return;
	}
	if (r < 0) {
		world_report_violation(w, "C4", "n%u cannot apply: %s", n->id, strerror(-r));
		return;
	}
	n->core = (core_free(n->core), core);
	n->config = config;
	sim_handover_on_reload(w, n);
	if (w->s->margins) /* The timer of the former margin may be too late. */
		n->watchdog_armed = false;
	sim_watchdog_arm(w, n); /* the new takeover mode may need the watchdog */
	w->node_removed |= decode_variant_hash(hash).node_removed;
	sim_bpf_update_votes(n);
	n->pending_config = 0;
	n->tx_state = (struct hb_tx_state){0}; /* the number of objects may have changed */
	for (unsigned int i = 0; i < SIM_MONITORS_MAX; i++)
		n->monitor_cycle[i]++; /* a new monitor process starts idle */
	sim_trace(w, n->id, "applies configuration %llu", (unsigned long long)hash);
	core_assert_invariants(n->core);
}

static uint32_t config_serial_from_hash(uint64_t hash)
{
	return (uint32_t)((hash - CONFIG_HASH) >> 8);
}

void ops_copy_config(const struct world *w, struct node *n, const struct node *from)
{
	apply_config_variant(w, from->config.config_hash, &n->config);
	n->config.config_generation = from->config.config_generation;
}

/* Gives `n` the newest configuration that any running node has. */
void ops_copy_newest_config(const struct world *w, struct node *n)
{
	const struct node *from = NULL;

	for (unsigned int i = 0; w->s->member_changes && i < w->n_nodes; i++) {
		const struct node *other = &w->node[i];

		if (other == n || !other->core || other->config.n_nodes <= n->id ||
		    other->config.nodes[n->id].removed)
			continue;
		if (!from || config_serial_from_hash(other->config.config_hash) >
				     config_serial_from_hash(from->config.config_hash))
			from = other;
	}
	if (from)
		ops_copy_config(w, n, from);
}

void ops_abandon_pending_config(struct world *w, struct node *n)
{
	struct core_event event = {.type = CORE_EVENT_CONFIG_READY,
				   .config_ready = {.hash = n->pending_config, .abandoned = true}};

	sim_handover_mark_affected(w, n, &event);
	node_post_event(w, n, &event);
}

/* Lets each node fetch the agreed configuration if it does not have it yet (C2). */
void ops_fetch_missing_configs(struct world *w)
{
	for (unsigned int i = 0; i < w->n_nodes && !w->violated; i++) {
		struct node *n = &w->node[i];
		struct core_cluster_info info;

		if (!n->core || node_is_stalled(n))
			continue;
		core_get_cluster_info(n->core, (ha_time){node_local_time(n, w->now)}, &info);
		if (info.desired.config_hash && info.desired.config_hash != n->config.config_hash &&
		    (n->pending_config != info.desired.config_hash || n->reload_delayed))
			report_config_ready(w, n, info.desired.config_hash);
		else if (n->pending_config && !w->s->member_changes)
			ops_abandon_pending_config(w, n);
	}
}

/* ---- the administrator ---- */

/*
 * Looks for a node or group in standby or maintenance mode, and stores the command that ends the
 * mode in *ret.
 */
static void find_service_mode_to_end(const struct node *n, struct sim_command *ret)
{
	struct core_group_info group;
	struct core_peer_info peer;

	for (uint8_t i = 0; !ret->kind && i < n->config.n_nodes; i++) {
		core_get_peer_info(n->core, i, HA_TIME_ZERO, &peer);
		if (!peer.standby && !peer.maintenance)
			continue;
		ret->kind = peer.standby ? REQUEST_NODE_UNSTANDBY : REQUEST_NODE_RESUME;
		ret->target = i;
	}
	for (uint16_t g = 0; !ret->kind && g < n->config.n_groups; g++) {
		core_get_group_info(n->core, g, HA_TIME_ZERO, &group);
		if (!group.desired.maintenance)
			continue;
		ret->kind = REQUEST_GROUP_RESUME;
		ret->group = g;
	}
}

/*
 * Finds a command that is still in force at the coordinator, and stores the command that undoes it
 * in *ret.
 */
bool ops_find_undo_command(const struct world *w, struct sim_command *ret)
{
	uint8_t id = world_find_coordinator(w);
	struct core_cluster_info info;

	*ret = (struct sim_command){.node = id, .target = NODE_NONE};
	if (id >= w->n_nodes || !w->node[id].core || node_is_stalled(&w->node[id]))
		return false;
	core_get_cluster_info(w->node[id].core, (ha_time){node_local_time(&w->node[id], w->now)},
			      &info);
	if (info.desired.mode == CLUSTER_SUSPENDED)
		ret->kind = REQUEST_CLUSTER_RESUME;
	else if (info.desired.ratio > 1)
		ret->kind = REQUEST_RATIO_RESET;
	for (uint16_t m = 0; !ret->kind && m < w->node[id].config.n_monitors; m++) {
		struct core_monitor_info monitor;

		core_get_monitor_info(w->node[id].core, m, &monitor);
		if (!monitor.desired.failing)
			continue;
		ret->kind = REQUEST_MONITOR_UNFAIL;
		ret->object = m;
	}
	find_service_mode_to_end(&w->node[id], ret);
	return ret->kind != REQUEST_NONE;
}

/*
 * Requests the addition of the spare node again, on the node that has prepared the new
 * configuration. The request is repeated until all other nodes have that configuration.
 */
static void propose_adding_spare(struct world *w, struct node *n)
{
	const struct sim_command cmd = {
		.node = n->id, .kind = REQUEST_CONFIG, .value = n->pending_config};

	if (!n->pending_config || !decode_variant_hash(n->pending_config).with_spare ||
	    !ops_is_config_converged(w)) {
		ops_propose_new_config(w, n);
		return;
	}
	for (unsigned int i = 0; i < w->n_nodes && !w->violated; i++)
		if (w->node[i].pending_config != cmd.value)
			report_config_ready(w, &w->node[i], cmd.value);
	if (!w->violated)
		command_issue(w, &cmd);
}

static bool is_spare_still_outside(const struct world *w)
{
	uint8_t id = world_find_coordinator(w);

	return w->s->has_spare && id < w->n_nodes && w->node[id].core &&
	       !decode_variant_hash(w->node[id].config.config_hash).with_spare;
}

/*
 * Simulates an administrator's repair, and returns true if the administrator acted. Commands are
 * undone first, because a simulated monitor failure that reboots nodes would keep the spare node
 * from joining.
 */
bool ops_admin_repair(struct world *w)
{
	struct sim_command cmd;

	if (ops_find_undo_command(w, &cmd)) {
		command_issue(w, &cmd);
		return true;
	}
	if (!is_spare_still_outside(w))
		return false;
	propose_adding_spare(w, &w->node[world_find_coordinator(w)]);
	return true;
}

/* ---- invariants ---- */

static bool is_planned_move(uint8_t cause)
{
	return cause != CAUSE_START && cause != CAUSE_FAILOVER && cause != CAUSE_FAILURE;
}

/*
 * Checks that no group is placed on a node that is out of service (O7, O8), and that a group in
 * maintenance mode is placed only to complete a planned move. Steps that execute a command are
 * skipped, because the command may have set the mode after the placement.
 */
static void check_service_modes(struct world *w, const struct node *n, const struct event *e)
{
	struct core_group_info group;
	struct core_peer_info peer;

	for (size_t i = 0; i < w->n_commands; i++)
		if (!w->command[i].replied && request_kind_sets_service_mode(w->command[i].kind))
			return;
	core_get_group_info(n->core, e->group, HA_TIME_ZERO, &group);
	core_get_peer_info(n->core, e->node, HA_TIME_ZERO, &peer);
	if (peer.standby || peer.maintenance)
		world_report_violation(w, "O7", "n%u places g%u on n%u, which is out of service",
				       n->id, e->group, e->node);
	if (group.desired.maintenance && !is_planned_move((uint8_t)e->arg[0]))
		world_report_violation(w, "O8", "n%u places g%u in maintenance mode", n->id,
				       e->group);
}

/*
 * Checks a logged event against two rules. A peer is not declared unreachable before the timeout
 * that it promised (R4). In maintenance mode no group is placed, except a healthy one that was
 * already moving (O1).
 */
void ops_check_logged_event(struct world *w, const struct node *n, const struct event *e)
{
	struct core_cluster_info info;

	if (e->id == EVENT_NODE_UNREACHABLE && e->node < w->n_nodes &&
	    e->arg[0] < n->promised_us[e->node])
		world_report_violation(w, "R4",
				       "n%u gives up on n%u after %llu us, promised were %llu",
				       n->id, e->node, (unsigned long long)e->arg[0],
				       (unsigned long long)n->promised_us[e->node]);
	if (e->id == EVENT_GROUP_PLACED && e->node != NODE_NONE)
		check_service_modes(w, n, e);
	/* The same step may have begun or ended maintenance mode. */
	if (e->id != EVENT_GROUP_PLACED || !n->suspended || is_planned_move((uint8_t)e->arg[0]))
		return;
	core_get_cluster_info(n->core, HA_TIME_ZERO, &info);
	if (info.desired.mode == CLUSTER_SUSPENDED)
		world_report_violation(w, "O1", "n%u places g%u while suspended", n->id, e->group);
}

/*
 * Records whether the node is in maintenance mode after a step, and thus at the beginning of the
 * next step.
 */
void ops_record_maintenance_mode(struct node *n)
{
	struct core_cluster_info info;

	core_get_cluster_info(n->core, HA_TIME_ZERO, &info);
	n->suspended = info.desired.mode == CLUSTER_SUSPENDED;
}

/*
 * Checks that a node never grants a longer lease than the maximum recorded on its disk (P4), nor a
 * lease shorter than its timeout (R5).
 */
void ops_check_heartbeat_lease(struct world *w, const struct node *n,
			       const struct heartbeat_header *h)
{
	if (n->has_state_file && h->lease_us > n->disk.lease_max_us)
		world_report_violation(w, "P4", "n%u grants %llu us, on disk are %llu", n->id,
				       (unsigned long long)h->lease_us,
				       (unsigned long long)n->disk.lease_max_us);
	if (h->timeout_us > h->lease_us)
		world_report_violation(w, "R5", "n%u waits for %llu us and grants %llu", n->id,
				       (unsigned long long)h->timeout_us,
				       (unsigned long long)h->lease_us);
}
