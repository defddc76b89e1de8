/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Recovery after a monitor's error (M1, M2, M3, M5). Each error leads to the first of these steps
 * that is not used up: a restart in place, a failover, the final action. struct monitor holds the
 * counters.
 *
 * If the step has a pre-recovery hook, the hook runs first, and the step is skipped if the monitor
 * has recovered or the step has become impossible meanwhile. A step is finished when none of the
 * affected resources is starting or stopping any more. The monitor then starts checking again.
 */
#include "agent/core/state.h"

/*
 * Returns the group of the monitor's recovery target, or UINT16_MAX if the target is the node or
 * there is none.
 */
static uint16_t recovery_target_group(const struct core *c, const struct core_monitor_config *cfg)
{
	if (cfg->recovery == RECOVER_RESOURCE)
		return c->cfg.resources[cfg->target].group;
	return cfg->recovery == RECOVER_GROUP ? cfg->target : UINT16_MAX;
}

static uint16_t recovery_target_resource(const struct core_monitor_config *cfg)
{
	return cfg->recovery == RECOVER_RESOURCE ? cfg->target : UINT16_MAX;
}

/*
 * Whether the group serves clients here, and is not stopping, restarting or waiting for its disk.
 */
static bool is_group_steadily_online(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	return g->run &&
	       (g->state == GROUP_ONLINE || node_serves_group_partly(c, group, c->self)) &&
	       !g->restarting && !g->storage.access;
}

static bool any_group_steadily_online(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (is_group_steadily_online(c, g))
			return true;
	return false;
}

static bool is_recovery_target_active(const struct core *c, const struct core_monitor_config *cfg)
{
	switch ((enum recovery_target)cfg->recovery) {
	case RECOVER_RESOURCE:
		return is_group_steadily_online(c, c->cfg.resources[cfg->target].group) &&
		       c->groups.resources[cfg->target].state == RESOURCE_ONLINE;
	case RECOVER_GROUP:
		/* A check of the whole group may fail because of the failed resource (G20a). */
		return is_group_steadily_online(c, cfg->target) &&
		       (c->groups.entries[cfg->target].state == GROUP_ONLINE ||
			cfg->active_resource != UINT16_MAX);
	case RECOVER_NODE:
	case RECOVER_NOTHING:
		break;
	}
	return true;
}

static bool any_group_restarting(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].restarting)
			return true;
	return false;
}

/*
 * Returns whether the group runs here but its disk does not respond. A check that fails for that
 * reason must not restart the group (E21, U15b).
 */
static bool group_lacks_storage(const struct core *c, uint16_t group)
{
	return c->groups.entries[group].run &&
	       (c->groups.entries[group].storage.access || replicas_disk_hangs(c, group));
}

/* Whether the group is parked, or one of its services was stopped on purpose (L30, G98, G98a). */
static bool is_outage_expected(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].upgrade == UPGRADE_RUNNING ||
		    c->groups.resources[i].upgrade == UPGRADE_STOP_REQUESTED)
			return true;
	return group_is_parked(g);
}

bool recovery_pauses_monitor(const struct core *c, uint16_t monitor)
{
	const struct core_monitor_config *cfg = &c->cfg.monitors[monitor];
	uint16_t group = recovery_target_group(c, cfg);

	if (c->monitors.entries[monitor].recovering)
		return true;
	if (group != UINT16_MAX)
		return c->groups.entries[group].restarting || group_lacks_storage(c, group) ||
		       is_outage_expected(c, group);
	for (uint16_t g = 0; !c->lease.valid && g < c->cfg.n_groups; g++)
		if (core_group_is_parked(c, g) &&
		    (cfg->recovery == RECOVER_NODE ||
		     (cfg->gate && (cfg->gated_group == g || cfg->gated_group == UINT16_MAX))))
			return true;
	return cfg->recovery == RECOVER_NODE && any_group_restarting(c);
}

/* Returns whether any resource in the groups that this monitor recovers is starting or stopping. */
static bool is_recovery_target_busy(const struct core *c, const struct core_monitor_config *cfg)
{
	uint16_t group = recovery_target_group(c, cfg);

	if (group != UINT16_MAX)
		return group_has_pending_operation(c, group);
	for (uint16_t g = 0; cfg->recovery == RECOVER_NODE && g < c->cfg.n_groups; g++)
		if (group_has_pending_operation(c, g))
			return true;
	return false;
}

/* ---- the next step (rule M2) ---- */

static unsigned int monitor_failover_limit(const struct core *c,
					   const struct core_monitor_config *cfg)
{
	uint16_t group = recovery_target_group(c, cfg);

	if (cfg->failovers != FAILOVERS_NODES)
		return cfg->failovers;
	return group == UINT16_MAX ? c->cfg.n_nodes : c->cfg.groups[group].n_nodes;
}

/* Whether the limit of the target's group replaces the monitor's own `restarts` (G18a). */
static bool uses_group_restart_limit(const struct core *c, const struct core_monitor_config *cfg)
{
	uint16_t group = recovery_target_group(c, cfg);

	return group != UINT16_MAX && c->cfg.groups[group].limits_restarts;
}

static bool has_restarts_left(const struct core *c, uint16_t monitor)
{
	const struct core_monitor_config *cfg = &c->cfg.monitors[monitor];
	uint16_t group = recovery_target_group(c, cfg);

	if (uses_group_restart_limit(c, cfg))
		return restart_limit_used(c, group) < c->cfg.groups[group].restarts;
	return c->monitors.entries[monitor].restarts < cfg->restarts;
}

/* Whether the coordinator would assign the group to another node. */
static bool group_could_fail_over(const struct core *c, uint16_t group)
{
	return is_group_steadily_online(c, group) && !placement_at_failover_limit(c, group) &&
	       placement_select_among(c, group, ~node_bit(c->self)) != NODE_NONE;
}

static bool target_could_fail_over(const struct core *c, const struct core_monitor_config *cfg)
{
	uint16_t group = recovery_target_group(c, cfg);

	if (group != UINT16_MAX)
		return group_could_fail_over(c, group);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (group_could_fail_over(c, g))
			return true;
	return false;
}

static enum recovery_step next_recovery_step(const struct core *c, uint16_t monitor)
{
	const struct core_monitor_config *cfg = &c->cfg.monitors[monitor];
	const struct monitor *m = &c->monitors.entries[monitor];
	bool has_target = cfg->recovery != RECOVER_NOTHING &&
			  (cfg->recovery != RECOVER_NODE || any_group_steadily_online(c));

	if (has_target && has_restarts_left(c, monitor))
		return RECOVERY_RESTART;
	if (has_target && m->failovers < monitor_failover_limit(c, cfg) &&
	    target_could_fail_over(c, cfg))
		return RECOVERY_FAILOVER;
	return m->final ? RECOVERY_STEP_COUNT_ : RECOVERY_FINAL;
}

/*
 * Returns whether another monitor has a recovery in progress that affects the same group. A
 * recovery of the whole node overlaps with any other.
 */
static bool has_overlapping_recovery(const struct core *c, uint16_t monitor)
{
	const struct core_monitor_config *cfg = &c->cfg.monitors[monitor];
	uint16_t group = recovery_target_group(c, cfg);

	if (cfg->recovery == RECOVER_NOTHING)
		return false;
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct core_monitor_config *other = &c->cfg.monitors[i];
		uint16_t theirs = recovery_target_group(c, other);

		if (i != monitor && other->recovery != RECOVER_NOTHING &&
		    (c->monitors.entries[i].script || c->monitors.entries[i].recovering) &&
		    (theirs == group || theirs == UINT16_MAX || group == UINT16_MAX))
			return true;
	}
	return false;
}

/* ---- executing recovery steps ---- */

static void restart_group(struct core *c, uint16_t group, uint16_t monitor)
{
	if (!is_group_steadily_online(c, group))
		return;
	core_log_group(c, EVENT_GROUP_RESTARTING, group, c->self, monitor);
	group_restart_in_place(c, group, UINT16_MAX);
}

static void restart_resource(struct core *c, uint16_t index, uint16_t monitor)
{
	core_log_resource_event(c, EVENT_RESOURCE_RESTARTING, index)->arg[0] = monitor;
	group_restart_in_place(c, c->cfg.resources[index].group, index);
}

static void restart_recovery_target(struct core *c, uint16_t monitor)
{
	const struct core_monitor_config *cfg = &c->cfg.monitors[monitor];
	struct monitor *m = &c->monitors.entries[monitor];
	uint16_t group = recovery_target_group(c, cfg);
	uint8_t number = (uint8_t)(m->restarts + 1), limit = cfg->restarts;

	if (uses_group_restart_limit(c, cfg)) {
		(void)restart_limit_take(c, group); /* next_recovery_step() has checked it. */
		number = c->groups.entries[group].restarts;
		limit = c->cfg.groups[group].restarts;
	}
	if (m->restarts < UINT8_MAX)
		m->restarts++;
	struct event *e = core_log_monitor(c, EVENT_MONITOR_RESTART, monitor, number, limit);
	e->group = group;
	e->resource = recovery_target_resource(cfg);
	if (cfg->recovery == RECOVER_RESOURCE) {
		restart_resource(c, cfg->target, monitor);
	} else if (cfg->recovery == RECOVER_GROUP) {
		restart_group(c, cfg->target, monitor);
	} else {
		for (uint16_t g = 0; g < c->cfg.n_groups; g++)
			restart_group(c, g, monitor);
	}
}

static void fail_group_for_monitor(struct core *c, uint16_t group, uint16_t resource,
				   uint16_t monitor)
{
	group_fail_locally(c, group, resource, CAUSE_MONITOR);
	c->groups.entries[group].failed_by = (uint16_t)(monitor + 1);
}

static void fail_over_recovery_target(struct core *c, uint16_t monitor)
{
	const struct core_monitor_config *cfg = &c->cfg.monitors[monitor];
	uint16_t group = recovery_target_group(c, cfg);

	c->monitors.entries[monitor].failovers++;
	struct event *e = core_log_monitor(c, EVENT_MONITOR_FAILOVER, monitor,
					   c->monitors.entries[monitor].failovers,
					   monitor_failover_limit(c, cfg));
	e->group = group;
	e->resource = recovery_target_resource(cfg);
	if (group != UINT16_MAX) {
		fail_group_for_monitor(c, group, recovery_target_resource(cfg), monitor);
		return;
	}
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (group_could_fail_over(c, g))
			fail_group_for_monitor(c, g, UINT16_MAX, monitor);
}

static void take_monitor_final_action(struct core *c, uint16_t monitor)
{
	const struct core_monitor_config *cfg = &c->cfg.monitors[monitor];
	struct final_origin origin = {
		.group = recovery_target_group(c, cfg),
		.resource = recovery_target_resource(cfg),
		.monitor = monitor,
	};

	c->monitors.entries[monitor].final = true;
	if (cfg->final == FINAL_STOP_GROUP && origin.group == UINT16_MAX) {
		for (origin.group = 0; origin.group < c->cfg.n_groups; origin.group++)
			if (is_group_steadily_online(c, origin.group))
				(void)group_take_final_action(c, cfg->final, cfg->final_alone,
							      &origin);
		return;
	}
	(void)group_take_final_action(c, cfg->final, cfg->final_alone, &origin);
}

static void execute_recovery_step(struct core *c, uint16_t monitor, enum recovery_step step)
{
	c->monitors.entries[monitor].recovering = true;
	if (step == RECOVERY_RESTART)
		restart_recovery_target(c, monitor);
	else if (step == RECOVERY_FAILOVER)
		fail_over_recovery_target(c, monitor);
	else
		take_monitor_final_action(c, monitor);
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

/* ---- pre-recovery hooks (M5) ---- */

enum script_progress { SCRIPT_STARTED, SCRIPT_SUCCEEDED, SCRIPT_FAILED };

static void log_recovery_hook(struct core *c, uint16_t monitor, enum script_progress progress,
			      const char *text)
{
	struct event *e = core_log_monitor(c, EVENT_MONITOR_SCRIPT, monitor);

	e->group = recovery_target_group(c, &c->cfg.monitors[monitor]);
	e->arg[1] = c->monitors.entries[monitor].step;
	e->arg[2] = progress;
	core_set_event_text(e, text);
}

static void start_recovery_hook(struct core *c, uint16_t monitor, enum recovery_step step)
{
	struct monitor *m = &c->monitors.entries[monitor];
	struct core_action *a = core_emit_action(c, CORE_ACTION_SCRIPT);

	m->script = core_next_operation_id(c);
	m->step = (uint8_t)step;
	/*
	 * The monitor's driver normally enforces the hook's time limit and reports the result. This
	 * deadline applies if the driver reports nothing.
	 */
	m->script_deadline =
		ha_time_add(c->now, c->cfg.monitors[monitor].script_timeout_us + KILL_GRACE_US);
	a->script.operation = m->script;
	a->script.monitor = monitor;
	a->script.step = (uint8_t)step;
	log_recovery_hook(c, monitor, SCRIPT_STARTED, NULL);
}

/* ---- choosing the recovery action after an error (rule M2) ---- */

static void log_recovery_skipped(struct core *c, uint16_t monitor, enum monitor_skip reason)
{
	struct monitor *m = &c->monitors.entries[monitor];

	if (m->skips & 1U << reason)
		return;
	m->skips |= (uint8_t)(1U << reason);
	struct event *e = core_log_monitor(c, EVENT_MONITOR_SKIPPED, monitor);
	e->group = recovery_target_group(c, &c->cfg.monitors[monitor]);
	e->arg[1] = reason;
}

/*
 * Returns whether maintenance mode suspends this monitor's recovery. A recovery of the whole node
 * is suspended if any group on the node is in maintenance mode (O8).
 */
static bool is_recovery_suspended(const struct core *c, const struct core_monitor_config *cfg)
{
	uint16_t group = recovery_target_group(c, cfg);

	/* No node could start the group again before the standbys have been checked (G37). */
	if (group != UINT16_MAX && c->groups.entries[group].awaits_recheck)
		return true;
	return core_in_maintenance_mode(c) || c->desired.nodes[c->self].maintenance ||
	       (group == UINT16_MAX ? node_owns_group_in_maintenance(c, c->self)
				    : group_in_maintenance_mode(c, group));
}

/* Whether the error may trigger a recovery now. If not, logs the reason. */
static bool check_recovery_allowed(struct core *c, uint16_t monitor)
{
	if (local_hb(c)->mode != NODE_MODE_ONLINE)
		log_recovery_skipped(c, monitor, SKIP_LEAVING);
	else if (is_recovery_suspended(c, &c->cfg.monitors[monitor]))
		log_recovery_skipped(c, monitor, SKIP_SUSPENDED);
	else if (c->monitors.entries[monitor].untried)
		log_recovery_skipped(c, monitor, SKIP_NEW);
	else if (has_overlapping_recovery(c, monitor))
		log_recovery_skipped(c, monitor, SKIP_BUSY);
	else if (!c->lease.valid || !is_recovery_target_active(c, &c->cfg.monitors[monitor]))
		log_recovery_skipped(c, monitor, SKIP_INACTIVE);
	else
		return true;
	return false;
}

static void start_monitor_recovery(struct core *c, uint16_t monitor)
{
	const struct core_monitor_config *cfg = &c->cfg.monitors[monitor];
	struct monitor *m = &c->monitors.entries[monitor];
	enum recovery_step step;

	m->recovery_due = false;
	if (cfg->recovery == RECOVER_NOTHING && cfg->final == FINAL_NONE)
		return; /* No recovery is configured. */
	if (!check_recovery_allowed(c, monitor))
		return;
	step = next_recovery_step(c, monitor);
	if (step == RECOVERY_STEP_COUNT_) {
		log_recovery_skipped(c, monitor, SKIP_DONE);
		return;
	}
	m->skips = 0;
	if (cfg->scripts & 1U << step)
		start_recovery_hook(c, monitor, step);
	else
		execute_recovery_step(c, monitor, step);
}

/*
 * Executes the recovery step after its pre-recovery hook, unless the step became unnecessary while
 * the hook ran.
 */
static void continue_after_hook(struct core *c, uint16_t monitor, bool ok, const char *text)
{
	struct monitor *m = &c->monitors.entries[monitor];

	log_recovery_hook(c, monitor, ok ? SCRIPT_SUCCEEDED : SCRIPT_FAILED, text);
	m->script = 0;
	m->recovery_due = false;
	if (!m->run || m->result != MONITOR_ERROR || !check_recovery_allowed(c, monitor))
		return;
	if (next_recovery_step(c, monitor) == m->step)
		execute_recovery_step(c, monitor, (enum recovery_step)m->step);
	else
		/* The planned recovery step is no longer possible, so choose another step. */
		m->recovery_due = true;
}

void recovery_on_hook_done(struct core *c, const struct core_event *event)
{
	if (!event->script_done.operation)
		return;
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		if (c->monitors.entries[i].script == event->script_done.operation) {
			continue_after_hook(c, i, event->script_done.ok, event->script_done.text);
			return;
		}
}

void recovery_process_errors(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		struct monitor *m = &c->monitors.entries[i];

		if (!m->recovering || is_recovery_target_busy(c, &c->cfg.monitors[i]))
			continue;
		m->recovering = false; /* The monitor starts checking again (M3). */
		core_set_pending(c, TODO_AGAIN);
	}
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		struct monitor *m = &c->monitors.entries[i];

		if (m->script && ha_time_reached(m->script_deadline, c->now))
			continue_after_hook(c, i, false, "timed out");
		if (m->recovery_due && !m->script)
			start_monitor_recovery(c, i);
		if (m->script)
			c->monitors.deadline =
				ha_time_min(c->monitors.deadline, m->script_deadline);
	}
}
