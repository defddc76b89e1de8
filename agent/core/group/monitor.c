/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Monitors on this node: when they check, how their results are recorded, and what peers are told
 * (M1, M3, M4, M6, M7). In a monitor's events, arg[0] is its index. agent/core/group/recovery.c
 * handles errors.
 */
#include "agent/core/state.h"

#include <string.h>

/* ---- when a monitor checks (M1) ---- */

/* Whether the monitor's target runs here and is not about to stop or restart. */
static bool is_monitor_target_active(const struct core *c, const struct core_monitor_config *cfg)
{
	if (cfg->active_resource != UINT16_MAX) {
		const struct resource *r = &c->groups.resources[cfg->active_resource];
		uint16_t group = c->cfg.resources[cfg->active_resource].group;

		return r->state == RESOURCE_ONLINE && !r->stop && !r->restart &&
		       c->groups.entries[group].run && !core_group_is_parked(c, group);
	}
	if (cfg->active_group != UINT16_MAX)
		return c->groups.entries[cfg->active_group].state == GROUP_ONLINE &&
		       !replicas_used_by_other_site(c, cfg->active_group);
	return true;
}

static bool is_monitor_suspended(const struct core *c, uint16_t monitor)
{
	return node_mask_has(c->desired.monitors[monitor].suspended, c->self);
}

static bool should_monitor_run(const struct core *c, uint16_t monitor)
{
	return local_hb(c)->mode == NODE_MODE_ONLINE && c->node.incarnation_stored &&
	       !is_monitor_suspended(c, monitor) &&
	       is_monitor_target_active(c, &c->cfg.monitors[monitor]) &&
	       !recovery_pauses_monitor(c, monitor);
}

static void reset_recovery_counters(struct monitor *m)
{
	m->restarts = m->failovers = 0;
	m->final = false;
	m->skips = 0;
}

static void update_monitor_suspension(struct core *c, uint16_t monitor)
{
	struct monitor *m = &c->monitors.entries[monitor];
	bool suspended = is_monitor_suspended(c, monitor);

	if (suspended == m->suspended)
		return;
	core_log_monitor(c, suspended ? EVENT_MONITOR_SUSPENDED : EVENT_MONITOR_RESUMED, monitor);
	m->suspended = suspended;
	if (!suspended)
		/*
		 * An administrator has resumed the monitor, so its recovery begins again with the
		 * first step (M7).
		 */
		reset_recovery_counters(m);
}

static void start_or_stop_monitor(struct core *c, uint16_t monitor)
{
	struct monitor *m = &c->monitors.entries[monitor];
	bool run = should_monitor_run(c, monitor);
	bool failing = node_mask_has(c->desired.monitors[monitor].failing, c->self);

	update_monitor_suspension(c, monitor);
	if (failing != m->failing)
		core_log_monitor(c, failing ? EVENT_MONITOR_FAILING : EVENT_MONITOR_FAILING_ENDED,
				 monitor);
	if (run != m->run) {
		core_log_monitor(c, run ? EVENT_MONITOR_STARTED : EVENT_MONITOR_STOPPED, monitor);
		m->recovery_due = m->result_logged = false;
	}
	/*
	 * Keep the last result while a recovery pauses the monitor, because pausing the checks does
	 * not make the target healthy.
	 */
	if (!run && !recovery_pauses_monitor(c, monitor)) {
		m->result = MONITOR_OFFLINE;
		m->untried = false;
	}
	if (run == m->run && failing == m->failing)
		return;
	m->run = run;
	m->failing = failing;
	struct core_action *a = core_emit_action(c, CORE_ACTION_MONITOR);
	a->monitor.monitor = monitor;
	a->monitor.run = run;
	a->monitor.failing = failing;
}

/* ---- results ---- */

static bool is_monitor_local(const struct core *c, uint16_t monitor)
{
	return node_mask_has(c->cfg.monitors[monitor].nodes, c->self);
}

/*
 * Returns whether the monitor is a new location constraint that has never passed and applies to a
 * group that runs here. Such a monitor may be misconfigured, so it must not stop the running group
 * (M3).
 */
static bool is_untested_constraint(const struct core *c, uint16_t monitor)
{
	const struct core_monitor_config *cfg = &c->cfg.monitors[monitor];

	if (!cfg->gate || !c->monitors.entries[monitor].untried)
		return false;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].run &&
		    (cfg->gated_group == UINT16_MAX || cfg->gated_group == g))
			return true;
	return false;
}

static uint8_t reported_monitor_status(const struct core *c, uint16_t monitor)
{
	uint8_t result = c->monitors.entries[monitor].result;

	if (!is_monitor_local(c, monitor))
		return MONITOR_UNUSED;
	if (is_monitor_suspended(c, monitor))
		return MONITOR_SUSPENDED;
	return result == MONITOR_ERROR && is_untested_constraint(c, monitor)
		       ? (uint8_t)MONITOR_CAUTION
		       : result;
}

static void log_monitor_result(struct core *c, uint16_t monitor, uint8_t result, const char *text)
{
	static const enum event_id ids[MONITOR_STATUS_COUNT_] = {
		[MONITOR_NORMAL] = EVENT_MONITOR_NORMAL,
		[MONITOR_CAUTION] = EVENT_MONITOR_CAUTION,
		[MONITOR_ERROR] = EVENT_MONITOR_ERROR,
	};
	core_set_event_text(
		core_log_monitor(c, ids[result], monitor, c->monitors.entries[monitor].result),
		text);
}

void monitor_on_check_result(struct core *c, const struct core_event *event)
{
	uint16_t i = event->monitor.monitor;
	uint8_t result = event->monitor.status;
	struct monitor *m;

	if (i >= c->cfg.n_monitors || !c->monitors.entries[i].run ||
	    (result != MONITOR_NORMAL && result != MONITOR_CAUTION && result != MONITOR_ERROR))
		return; /* The result is invalid, or arrived after the monitor was stopped. */
	m = &c->monitors.entries[i];
	if (result != m->result || !m->result_logged)
		log_monitor_result(c, i, result, event->monitor.text);
	m->result_logged = true;
	if (result == MONITOR_NORMAL && m->result != MONITOR_NORMAL) {
		m->normal_since = c->now;
		m->skips = 0;
		m->untried = false;
	}
	m->result = result;
	m->recovery_due = result == MONITOR_ERROR;
}

/*
 * Resets a monitor's restart and failover counters once the monitor has been healthy for long
 * enough. With an earlier reset, the recovery of a service that dies a second after each start
 * would never escalate (M4).
 */
static void expire_recovery_counters(struct core *c, uint16_t monitor)
{
	struct monitor *m = &c->monitors.entries[monitor];
	ha_time at;

	if (!m->run || m->result != MONITOR_NORMAL || !c->cfg.failure_expiry_us ||
	    (!m->restarts && !m->failovers && !m->final))
		return;
	at = ha_time_add(m->normal_since, c->cfg.failure_expiry_us);
	if (!ha_time_reached(at, c->now)) {
		c->monitors.deadline = ha_time_min(c->monitors.deadline, at);
		return;
	}
	core_log_monitor(c, EVENT_FAIL_COUNT_EXPIRED, monitor, m->restarts, m->failovers);
	reset_recovery_counters(m);
}

/*
 * Clears the group's failure mark on this node once the monitor that caused the failover is healthy
 * again (G20).
 */
static void clear_failure_if_monitor_ok(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	if (!node_has_failed_group(c, group, c->self) || !g->failed_by ||
	    g->state != GROUP_OFFLINE || c->desired.groups[group].owner == c->self ||
	    c->monitors.entries[g->failed_by - 1].result != MONITOR_NORMAL)
		return;
	g->failed_attempt = c->peers[c->self].groups[group].failed_attempt = 0;
	core_set_pending(c, TODO_GROUPS | TODO_PLACE | TODO_AGAIN);
}

/* ---- reporting to peers, and evaluating their reports ---- */

static void publish_monitor_states(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct monitor *m = &c->monitors.entries[i];
		struct monitor_observed *published = &c->peers[c->self].monitors[i];
		struct monitor_observed a = {.status = reported_monitor_status(c, i),
					     .restarts = m->restarts,
					     .failovers = m->failovers,
					     .final = m->final};

		if (memcmp(&a, published, sizeof a) == 0)
			continue;
		*published = a;
		core_set_pending(c, TODO_MONITORS);
	}
}

static node_mask nodes_with_monitor_status(const struct core *c, uint16_t monitor,
					   enum monitor_status status)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, c->cfg.monitors[monitor].nodes)
		mask |= c->peers[n].monitors[monitor].status == status ? node_bit(n) : 0;
	return mask;
}

/*
 * Recomputes two sets: the nodes on which any monitor reports an error, and the nodes on which a
 * critical monitor does. Returns true if either set has changed.
 */
static bool update_error_node_sets(struct core *c)
{
	node_mask error = 0, critical = 0;
	bool changed;

	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		node_mask on = nodes_with_monitor_status(c, i, MONITOR_ERROR);

		error |= on;
		critical |= c->cfg.monitors[i].critical ? on : 0;
	}
	changed = error != c->monitors.error_on || critical != c->monitors.critical_on;
	c->monitors.error_on = error;
	c->monitors.critical_on = critical;
	return changed;
}

/*
 * Recomputes the nodes from which location constraints ban each group (M8). Returns true if they
 * have changed.
 */
static bool update_location_bans(struct core *c)
{
	node_mask banned[GROUPS_MAX + 1] = {0}, unchecked[GROUPS_MAX + 1] = {0};
	bool changed = false;

	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct core_monitor_config *cfg = &c->cfg.monitors[i];
		/*
		 * The extra array entry at GROUPS_MAX collects the monitors that apply to all
		 * groups.
		 */
		uint16_t g = cfg->gated_group == UINT16_MAX ? GROUPS_MAX : cfg->gated_group;

		if (cfg->gate != LOCATION_REQUIRED)
			continue;
		banned[g] |= nodes_with_monitor_status(c, i, MONITOR_ERROR);
		unchecked[g] |= nodes_with_monitor_status(c, i, MONITOR_OFFLINE);
	}
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		struct group *g = &c->groups.entries[i];
		const struct group previous = *g;

		g->banned_on = banned[i] | banned[GROUPS_MAX];
		g->unchecked = unchecked[i] | unchecked[GROUPS_MAX];
		changed |= g->banned_on != previous.banned_on || g->unchecked != previous.unchecked;
	}
	return changed;
}

static uint16_t add_weights(uint16_t a, uint16_t b)
{
	return a > UINT16_MAX - b ? UINT16_MAX : (uint16_t)(a + b);
}

/*
 * Recomputes the total weight of each group's failing preference monitors on each node (M9).
 * Returns true after a change.
 */
static bool update_location_preferences(struct core *c)
{
	uint16_t failed[GROUPS_MAX + 1][NODES_MAX] = {0};
	node_mask unchecked[GROUPS_MAX + 1] = {0};
	bool changed = false;
	unsigned int n;

	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct core_monitor_config *cfg = &c->cfg.monitors[i];
		/*
		 * The extra array entry at GROUPS_MAX collects the monitors that apply to all
		 * groups.
		 */
		uint16_t g = cfg->gated_group == UINT16_MAX ? GROUPS_MAX : cfg->gated_group;

		if (cfg->gate != LOCATION_PREFERRED)
			continue;
		node_mask_for_each (n, nodes_with_monitor_status(c, i, MONITOR_ERROR))
			failed[g][n] = add_weights(failed[g][n], cfg->weight ? cfg->weight : 1);
		unchecked[g] |= nodes_with_monitor_status(c, i, MONITOR_OFFLINE);
	}
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		struct group *g = &c->groups.entries[i];

		for (n = 0; n < c->cfg.n_nodes; n++) {
			uint16_t sum = add_weights(failed[i][n], failed[GROUPS_MAX][n]);

			changed |= g->failed_preferences[n] != sum;
			g->failed_preferences[n] = sum;
		}
		changed |= g->preference_unchecked != (unchecked[i] | unchecked[GROUPS_MAX]);
		g->preference_unchecked = unchecked[i] | unchecked[GROUPS_MAX];
	}
	return changed;
}

void monitor_update_all(struct core *c)
{
	c->monitors.deadline = HA_TIME_NEVER;
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		if (is_monitor_local(c, i))
			start_or_stop_monitor(c, i);
	recovery_process_errors(c);
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		expire_recovery_counters(c, i);
	for (uint16_t i = 0; i < c->cfg.n_groups; i++)
		clear_failure_if_monitor_ok(c, i);
	publish_monitor_states(c);
	if (!core_is_pending(c, TODO_MONITORS))
		return;
	core_clear_pending(c, TODO_MONITORS);
	local_hb(c)->observed_digest = records_observed_digest(c, &c->peers[c->self]);
	bool errors = update_error_node_sets(c), gates = update_location_bans(c),
	     preferences = update_location_preferences(c);
	if (errors || gates || preferences)
		core_set_pending(c, TODO_PLACE | TODO_AGAIN);
}

/* ---- desired records (M7) ---- */

uint8_t monitor_handle_request(struct core *c, const struct request *r)
{
	struct monitor_desired *record = &c->desired.monitors[r->object];
	node_mask all = c->cfg.monitors[r->object].nodes;
	node_mask nodes = r->target == NODE_NONE ? all : node_bit(r->target);
	bool dummy = r->kind == REQUEST_MONITOR_FAIL || r->kind == REQUEST_MONITOR_UNFAIL;
	bool set = r->kind == REQUEST_MONITOR_FAIL || r->kind == REQUEST_MONITOR_SUSPEND;
	node_mask *mask = dummy ? &record->failing : &record->suspended;
	node_mask updated = set ? *mask | nodes : *mask & ~nodes;

	if (nodes & ~all)
		return REPLY_BAD_TARGET;
	if (updated == *mask)
		return REPLY_NOTHING_TO_DO;
	*mask = updated;
	record->version = records_next_version(c);
	record->request = r->id;
	records_on_desired_change(c);
	return REPLY_NONE;
}

bool monitor_request_is_applied(const struct core *c, const struct request *r)
{
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		if (request_id_equal(&c->desired.monitors[i].request, &r->id))
			return true;
	return false;
}

/*
 * Merges the newer monitor records from a peer's heartbeat. Returns true if a record has changed.
 */
bool monitor_merge_peer_records(struct core *c, const struct heartbeat *v)
{
	bool changed = false;

	for (uint16_t i = 0; i < v->n_monitors; i++) {
		const struct monitor_desired *record = &v->desired_monitors[i];
		unsigned int m = v->first_monitor + i;

		if (m >= c->cfg.n_monitors ||
		    !lease_check_newer_record(c, v->header.node, &record->version,
					      &c->desired.monitors[m].version))
			continue;
		c->desired.monitors[m] = *record;
		changed = true;
	}
	return changed;
}

void monitor_recommit_records(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		if (c->desired.monitors[i].version.epoch)
			c->desired.monitors[i].version = records_next_version(c);
}

/* ---- queries ---- */

/*
 * Returns the monitor's cluster-wide status. It is ERROR only if every node that runs the monitor
 * reports an error (M6).
 */
static uint8_t aggregate_monitor_status(const struct core_monitor_info *info, uint8_t n_nodes)
{
	unsigned int count[MONITOR_STATUS_COUNT_] = {0}, checking;

	for (uint8_t n = 0; n < n_nodes; n++)
		count[info->on[n].status]++;
	checking = count[MONITOR_NORMAL] + count[MONITOR_CAUTION] + count[MONITOR_ERROR];
	if (!checking && count[MONITOR_OFFLINE])
		return MONITOR_OFFLINE;
	if (!checking)
		return count[MONITOR_SUSPENDED] ? MONITOR_SUSPENDED : MONITOR_UNUSED;
	if (count[MONITOR_ERROR] == checking)
		return MONITOR_ERROR;
	return count[MONITOR_ERROR] || count[MONITOR_CAUTION] ? MONITOR_CAUTION : MONITOR_NORMAL;
}

void core_get_monitor_info(const struct core *c, uint16_t monitor, struct core_monitor_info *ret)
{
	*ret = (struct core_monitor_info){.desired = c->desired.monitors[monitor]};
	for (uint8_t n = 0; n < NODES_MAX; n++) {
		bool known = is_self(c, n) || node_mask_has(local_hb(c)->installed.members, n);

		ret->on[n].status = MONITOR_UNUSED;
		if (n < c->cfg.n_nodes && known && node_mask_has(c->cfg.monitors[monitor].nodes, n))
			ret->on[n] = c->peers[n].monitors[monitor];
	}
	ret->status = aggregate_monitor_status(ret, c->cfg.n_nodes);
}
