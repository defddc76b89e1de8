/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reconciles this node's groups: compares the desired state (the records and the lease) with the
 * observed state, and starts and stops resources until they agree. The coordinator decides which
 * node owns a group (agent/core/placement/scheduler.c).
 *
 * group_reconcile_all(), at the end of the file, does the following for each group, and the
 * sections are in the same order:
 *   1. Decide the goal, that is, whether the group should run here.
 *   2. Run operations. Each start or stop of a resource is an action for its driver,
 *      and the result comes back as an event.
 *   3. Order the operations within the group by their dependencies.
 *   4. Derive the group's state, which heartbeats report to the other nodes.
 *
 *   OFFLINE --may start--> STARTING --all resources online--> ONLINE
 *      ^                      |                                 |
 *      +------ STOPPING <-----+------ must stop, or failed -----+
 *                 |
 *                 +--> STOP_FAILED (retried; blocks takeovers)
 *
 * A STARTING or ONLINE group may also be PARKED between two leases (agent/core/group/parking.c).
 */
#include "agent/core/state.h"

#define HAND_OVER_US USEC_PER_SEC

void group_init_all(struct core *c, const bool *orphans)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		c->groups.entries[g].state = GROUP_OFFLINE;
		c->groups.entries[g].since = c->groups.entries[g].goal_since = c->now;
		c->groups.entries[g].last_owner = c->groups.entries[g].may_run_on = NODE_NONE;
	}
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		struct group *g = &c->groups.entries[c->cfg.resources[i].group];
		bool orphaned = orphans && orphans[i];

		if (g->n++ == 0)
			g->first = i;
		c->groups.resources[i].state = orphaned ? RESOURCE_UNKNOWN : RESOURCE_OFFLINE;
		c->groups.resources[i].deadline = HA_TIME_NEVER;
		if (orphaned)
			g->state = GROUP_UNKNOWN;
	}
	colocation_compute_sets(c);
	core_set_pending(c, TODO_GROUPS);
}

/* ---- 1. the goal: what should run here (G1, G2, G12) ---- */

/*
 * Returns whether this node may start the group. A start requires an assignment from the installed
 * view, no promise to a newer view, and a valid lease. If any condition fails, the group may have
 * been assigned to another node since (G1).
 */
static bool may_start_group(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	return local_hb(c)->installed.epoch &&
	       local_hb(c)->installed.epoch == local_hb(c)->promised &&
	       node_has_accepted_view(c, c->self) &&
	       record->version.epoch == local_hb(c)->installed.epoch && record->owner == c->self &&
	       record->target_state == TARGET_ONLINE && c->lease.valid &&
	       local_hb(c)->mode == NODE_MODE_ONLINE && c->cfg.nodes[c->self].hosts &&
	       c->groups.entries[group].failed_attempt != record->attempt &&
	       address_probe_allows_start(c, group) && site_group_may_start(c, group) &&
	       !config_pause_stops_group_here(c, group);
}

/*
 * Whether a running group may keep running on this node (G2). A group that should be offline keeps
 * its owner while it waits for another group to stop first (G13). A node that leaves during an even
 * split stops its groups on its own, because no coordinator can unassign them during the split
 * (L9).
 */
static bool may_keep_group(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	bool ours = c->cfg.arbiter ? arbiter_may_keep_group(c, group) : record->owner == c->self;

	return c->lease.valid && local_hb(c)->installed.epoch && ours &&
	       !(c->lease.by_even_split && local_hb(c)->mode == NODE_MODE_STOPPING) &&
	       site_group_may_run(c, group) && !config_pause_stops_group_here(c, group) &&
	       c->groups.entries[group].failed_attempt != record->attempt;
}

/* Whether the lease or the site lease has ended, so that another node may start the group soon. */
static bool has_lost_right_to_run(const struct core *c, uint16_t group)
{
	return !c->lease.valid || !site_group_may_run(c, group);
}

/*
 * Marks the group's stop as urgent because the lease has ended, and retries failed stops
 * immediately.
 */
static void make_stop_urgent(struct core *c, struct group *g)
{
	g->urgent = true;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].state == RESOURCE_STOP_FAILED)
			c->groups.resources[i].deadline = c->now;
}

static void reset_resource_failures(struct resource *r)
{
	r->failures = r->losses = 0;
	r->stop_tries = 0;
	r->failure_ignored = r->halted = r->retried = false;
	r->start_final = FINAL_OPEN;
}

/*
 * Records that a resource which is stopping has been requested to run again, so that it is started
 * even if the stop fails (G17). The stop is not cut short, because a database may need minutes to
 * flush its data.
 */
static void overrule_pending_stop(struct core *c, uint16_t group, uint16_t i)
{
	struct resource *r = &c->groups.resources[i];

	if ((r->state != RESOURCE_STOPPING && r->state != RESOURCE_STOP_FAILED) || r->restart ||
	    record_stops_resource(&c->desired.groups[group],
				  (unsigned int)i - c->groups.entries[group].first))
		return;
	r->stop_overruled = true;
}

/*
 * Returns whether another member has only just released the group. That member was watching for
 * duplicates of the floating IPs, so this node need not check for duplicates again (G29).
 */
static bool was_just_handed_over(const struct core *c, const struct group *g)
{
	return g->released_at.us && ha_time_since(c->now, g->released_at) < HAND_OVER_US;
}

/*
 * Returns why the group is being stopped on this node, as an enum placement_cause. After a local
 * failure, the cause of the failure is returned, because the group's record still says why the
 * group was placed here.
 */
static uint8_t reason_for_group_stop(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	const struct group_desired *record = &c->desired.groups[group];

	if (record->owner == c->self && config_pause_stops_group_here(c, group))
		return CAUSE_CONFIG_CHANGE;
	if (record->owner != c->self || g->failed_attempt != record->attempt)
		return record->cause;
	return g->storage.gave_up ? (uint8_t)CAUSE_LINK : g->failed_cause;
}

static void set_group_goal(struct core *c, uint16_t group, bool run)
{
	struct group *g = &c->groups.entries[group];
	const struct group_desired *record = &c->desired.groups[group];

	g->run = run;
	g->parked_until = HA_TIME_ZERO;
	g->urgent = g->restarting = false;
	g->was_parked &= !run;
	if (run && arbiter_in_single_node_view(c))
		c->membership.vouches_for_peer = false;
	if (!run && has_lost_right_to_run(c, group))
		make_stop_urgent(c, g);
	g->exclusive = run && (record->cause == CAUSE_FAILOVER || record->cause == CAUSE_LEAVE ||
			       record->cause == CAUSE_LINK || was_just_handed_over(c, g) ||
			       arbiter_ignores_probe_replies(c));
	g->cause = run ? record->cause : reason_for_group_stop(c, group);
	g->goal_since = c->now;
	if (run)
		g->last_request = record->request;
	g->restarts = 0;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		c->groups.resources[i].restart = c->groups.resources[i].stop_overruled = false;
		c->groups.resources[i].retried = false;
		if (!run)
			continue;
		reset_resource_failures(&c->groups.resources[i]);
		overrule_pending_stop(c, group, i);
	}
	core_log_group(c, run ? EVENT_GROUP_STARTING : EVENT_GROUP_STOPPING, group, c->self,
		       g->cause);
}

static bool is_out_of_start_retries(const struct core *c, uint16_t i)
{
	const struct resource *r = &c->groups.resources[i];

	return r->state == RESOURCE_START_FAILED && !r->stop && !r->failure_ignored &&
	       r->failures > c->cfg.resources[i].start_retries;
}

void group_mark_dependencies(const struct core *c, const struct group *g, bool *marked)
{
	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;)
		for (uint8_t d = 0; marked[i] && d < c->cfg.resources[i].n_deps; d++)
			marked[c->cfg.resources[i].deps[d]] = true;
}

/*
 * Marks the services that have not failed and depend on nothing that has. Returns whether clients
 * can use one of them, which they cannot if a failure affects a floating IP (G20a).
 */
static bool find_sound_services(const struct core *c, const struct group *g,
				bool sound[static RESOURCES_MAX])
{
	bool affected[RESOURCES_MAX] = {false}, found = false, reachable = true;

	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];
		const struct resource *r = &c->groups.resources[i];

		affected[i] = is_out_of_start_retries(c, i) ||
			      (r->retried && r->state != RESOURCE_ONLINE);
		for (uint8_t d = 0; d < cfg->n_deps; d++)
			affected[i] |= affected[cfg->deps[d]];
		sound[i] = cfg->purpose == PURPOSE_SERVICE && !affected[i];
		found |= sound[i];
		reachable &= !(cfg->address && affected[i]);
	}
	return found && reachable;
}

/*
 * Restarts the resources that have used up their start retries, with their dependents. The layers
 * below a failed disk restart too, unless a sound service uses them, because the cause may be a
 * LUKS mapping of the wrong size (G20).
 */
static void retry_failed_resources(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool failed[RESOURCES_MAX] = {false}, below_disk[RESOURCES_MAX] = {false},
	     in_use[RESOURCES_MAX] = {false};

	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		failed[i] = is_out_of_start_retries(c, i);
		below_disk[i] = failed[i] && c->cfg.resources[i].purpose == PURPOSE_STORAGE;
	}
	group_mark_dependencies(c, g, below_disk);
	if (find_sound_services(c, g, in_use))
		group_mark_dependencies(c, g, in_use);
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (failed[i] ||
		    (below_disk[i] && !in_use[i] && c->cfg.resources[i].purpose == PURPOSE_STORAGE))
			group_restart_in_place(c, group, i);
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		c->groups.resources[i].retried |= failed[i];
}

/* Reacts to a new start attempt in the group's record by retrying failed stops and starts. */
static void apply_new_attempt(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	const struct group_desired *record = &c->desired.groups[group];
	bool requested = !request_id_equal(&g->last_request, &record->request);

	g->last_request = record->request;
	if (g->tried_attempt == record->attempt)
		return;
	g->tried_attempt = record->attempt;
	/* A restart would fail the I/O that is waiting for a storage path (E21). */
	if (!requested && g->run && !g->storage.access && !group_in_maintenance_mode(c, group))
		retry_failed_resources(c, group);
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		struct resource *r = &c->groups.resources[i];

		if (requested && r->in_doubt) {
			r->stop_tries = 0;
			core_set_pending(c, TODO_GROUPS | TODO_AGAIN);
		}
		if (r->state == RESOURCE_STOP_FAILED) {
			r->stop_tries = 0;
			r->deadline = c->now;
		}
		if (!requested && r->state == RESOURCE_START_FAILED && !r->failure_ignored) {
			/*
			 * Reset the counters, since the cause of the failure may have gone away by
			 * now (G20).
			 */
			r->failures = r->losses = g->restarts = 0;
		}
		if (!requested || !g->run)
			continue;
		if (r->state == RESOURCE_START_FAILED || r->halted) {
			reset_resource_failures(r);
			g->restarts = 0;
		}
		overrule_pending_stop(c, group, i);
	}
}

/*
 * While another site uses a volume of the group, only the volumes and their dependencies run here
 * (Y5).
 */
static void stop_all_but_volumes(struct core *c, const struct group *g)
{
	bool needed[RESOURCES_MAX] = {false};

	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];

		needed[i] |= replicas_resource_is_volume(c, i);
		for (uint8_t d = 0; needed[i] && d < cfg->n_deps; d++)
			needed[cfg->deps[d]] = true;
		c->groups.resources[i].stop |= !needed[i];
	}
}

/*
 * Marks the resources that must be stopped although their group runs, and their dependents (G12).
 */
static void mark_resources_to_stop(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t k = 0; k < g->n; k++) {
		uint16_t i = (uint16_t)(g->first + k);
		const struct core_resource_config *cfg = &c->cfg.resources[i];
		struct resource *r = &c->groups.resources[i];

		r->stop = r->halted || record_stops_resource(&c->desired.groups[group], k);
		for (uint8_t d = 0; d < cfg->n_deps; d++)
			r->stop |= c->groups.resources[cfg->deps[d]].stop;
		if (r->stop && r->state == RESOURCE_OFFLINE)
			r->failures = 0;
	}
	if (replicas_used_by_other_site(c, group) ||
	    (replicas_span_sites(c, group) && !site_group_may_serve(c, group)))
		stop_all_but_volumes(c, g);
}

/*
 * Logs when a running group enters or leaves maintenance mode. The daemon also reacts to this event
 * by checking which services exited during maintenance (O8).
 */
static void log_maintenance_change(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	bool suspended = g->run && (c->desired.nodes[c->self].maintenance ||
				    group_has_maintenance_flag(c, group));

	if (g->run && suspended != g->maintenance_logged)
		core_log_group(c, EVENT_GROUP_MAINTENANCE, group, c->self, suspended);
	g->maintenance_logged = suspended;
}

/* `text` may be NULL, or replaces the usual text for `reason`. */
static void end_parking(struct core *c, uint16_t group, enum park_end reason, const char *text)
{
	static const char *const reasons[] = {
		[PARK_END_UNASSIGNED] = "it is no longer assigned to this node",
		[PARK_END_TIMEOUT] = "park_timeout has passed",
		[PARK_END_REQUESTED] = "a stop was requested",
		[PARK_END_RESOURCE] = "one of its resources cannot stay as it is",
		[PARK_END_UNFILTERED] = "the kernel does not block all its traffic",
		[PARK_END_CONFIG] = "the configuration has changed",
		[PARK_END_DATA] = "its replica may no longer be the current one",
		[PARK_END_COLOCATED] = "its suspended writes may hold up the stop of another group",
		[PARK_END_RESERVATION] = "its shared disk does not answer",
	};
	struct event *event = core_log_group(c, EVENT_PARKING_ENDED, group, c->self, reason);

	/* The daemon thaws the instance for its stop only if this is set (L44). */
	event->arg[1] = reason != PARK_END_UNASSIGNED && reason != PARK_END_RESERVATION &&
			reservation_rules_out_successor(c, group);
	core_set_event_text(event, text ? text : reasons[reason]);
	set_group_goal(c, group, false);
}

void group_on_reservation_reading(struct core *c, const struct core_event *event)
{
	if (!reservation_accept_reading(c, event))
		return;
	if (!event->reservation.held)
		end_parking(c, c->cfg.resources[event->reservation.resource].group,
			    PARK_END_RESERVATION, event->reservation.text);
	core_set_pending(c, TODO_GROUPS | TODO_AGAIN);
}

static void update_parked_group(struct core *c, uint16_t group)
{
	enum park_end reason = parking_reason_to_stop(c, group);

	if (reason)
		end_parking(c, group, reason, NULL);
	else
		reservation_send_readings(c, group);
}

static void update_group_goal(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	unmanaged_track_maintenance(c, group);
	apply_new_attempt(c, group);
	if (c->desired.groups[group].target_state != TARGET_ONLINE)
		/*
		 * Forget the handover: while the group is offline, another host may take its
		 * addresses.
		 */
		g->released_at = HA_TIME_ZERO;
	mark_resources_to_stop(c, group);
	if (group_is_parked(g)) {
		update_parked_group(c, group);
	} else if (g->run && !may_keep_group(c, group)) {
		set_group_goal(c, group, false);
	} else if (!g->run && !g->urgent && has_lost_right_to_run(c, group)) {
		make_stop_urgent(c, g); /* The lease has ended during a graceful stop. */
	} else if (!g->run && g->state != GROUP_UNKNOWN && !g->outlasts_lease &&
		   !parking_awaits_new_assignment(c, group) && may_start_group(c, group) &&
		   !unmanaged_blocks_start(c, group)) {
		set_group_goal(c, group, true);
	}
	log_maintenance_change(c, group);
}

/* ---- 1a. failures and unmet prerequisites, which change the goal (G6, G14, G16, M2) ---- */

/*
 * Marks the group as failed on this node for the current start attempt. All its resources are
 * stopped, and the coordinator places the group elsewhere (G6).
 */
static void mark_group_failed(struct core *c, uint16_t group, enum placement_cause cause)
{
	struct group *g = &c->groups.entries[group];

	g->failed_attempt = c->desired.groups[group].attempt;
	g->failed_cause = (uint8_t)cause;
	g->failed_by = 0;
	g->halted = false;
	if (g->run)
		set_group_goal(c, group, false);
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

void group_fail_locally(struct core *c, uint16_t group, uint16_t resource,
			enum placement_cause cause)
{
	struct event *e = core_log_group(c, EVENT_GROUP_FAILED, group, c->self, resource);
	e->resource = resource;
	mark_group_failed(c, group, cause);
}

/*
 * Takes a final action, the last step of a recovery. FINAL_STOP_GROUP stops the whole group here
 * and keeps other nodes from taking it (G14). FINAL_STOP_RESOURCE keeps one resource and its
 * dependents stopped until an administrator starts them or the group starts again.
 */
bool group_take_final_action(struct core *c, enum final_action action, bool alone,
			     const struct final_origin *origin)
{
	if (!final_action_execute(c, action, alone, origin))
		return false;
	if (action == FINAL_STOP_GROUP && origin->group < c->cfg.n_groups) {
		mark_group_failed(c, origin->group, CAUSE_FAILURE);
		c->groups.entries[origin->group].halted = true;
	} else if (action == FINAL_STOP_RESOURCE && origin->resource < c->cfg.n_resources) {
		c->groups.resources[origin->resource].halted = true;
		core_set_pending(c, TODO_GROUPS | TODO_AGAIN);
	}
	return true;
}

void group_restart_in_place(struct core *c, uint16_t group, uint16_t resource)
{
	struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];
		struct resource *r = &c->groups.resources[i];

		r->restart |= resource == UINT16_MAX || i == resource;
		for (uint8_t d = 0; d < cfg->n_deps; d++)
			r->restart |= c->groups.resources[cfg->deps[d]].restart;
		if (r->restart && !r->stop)
			reset_resource_failures(r); /* Only failures of the coming start count. */
	}
	g->restarting = true;
	g->goal_since = c->now;
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

bool group_has_pending_operation(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].operation)
			return true;
	return false;
}

/*
 * Clears the group's failure on this node because its cause has gone, so that the group may start
 * here again (G24).
 */
static void clear_group_failure(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	g->failed_attempt = 0;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		struct resource *r = &c->groups.resources[i];

		if (r->state != RESOURCE_START_FAILED)
			continue;
		r->failures = 0;
		r->start_final = FINAL_OPEN;
	}
}

/*
 * Returns the group's most severe unmet prerequisite, among those that the daemon has reported and
 * those that the core knows itself (G30, E21, A24).
 */
static uint8_t effective_unmet_prereq(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	if (unmanaged_disk_in_use(c, group))
		return PREREQ_DISK_IN_USE;
	if (g->storage.access)
		return PREREQ_MISSING;
	return g->cut_off && g->unmet_prereq < PREREQ_NO_LINK ? (uint8_t)PREREQ_NO_LINK
							      : g->unmet_prereq;
}

void group_on_prereq_change(struct core *c, const struct core_event *event)
{
	uint16_t group = event->prereq.group;
	uint8_t prereq = event->prereq.prereq;
	bool clear = prereq == PREREQ_OK;
	uint64_t unreachable_us = event->prereq.unreachable_us;

	if (group >= c->cfg.n_groups || prereq >= PREREQ_COUNT_)
		return;
	uint8_t logged_prereq = !clear		 ? prereq
				: unreachable_us ? PREREQ_NO_LINK
						 : c->groups.entries[group].unmet_prereq;
	core_set_event_text(
		core_log_group(c, clear ? EVENT_PREREQUISITE_MET : EVENT_PREREQUISITE_UNMET, group,
			       c->self, logged_prereq, unreachable_us),
		event->prereq.text);
	if (clear && logged_prereq == PREREQ_OK)
		clear_group_failure(c, group);
	c->groups.entries[group].unmet_prereq = prereq;
	c->groups.entries[group].last_start_failed = event->prereq.last_start_failed;
	c->groups.entries[group].unfiltered = event->prereq.unfiltered;
	c->peers[c->self].groups[group].unmet_prereq = effective_unmet_prereq(c, group);
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

/* ---- 2. operations: one at a time for each resource, with a deadline (rules G6, G7) ---- */

static void begin_resource_operation(struct core *c, uint16_t index, uint8_t state,
				     uint64_t limit_us)
{
	struct resource *r = &c->groups.resources[index];

	r->adopting = state == RESOURCE_STARTING && r->unmanaged == UNMANAGED_RUNNING;
	r->state = state;
	r->unmanaged = UNMANAGED_NONE;
	r->probe_failed = false;
	r->in_doubt &=
		state == RESOURCE_STOPPING && c->cfg.resources[index].recheck == RECHECK_STOP;
	r->upgrade = UPGRADE_NONE;
	r->operation = core_next_operation_id(c);
	r->killed = false;
	r->started = c->now;
	r->deadline = ha_time_add(c->now, limit_us);
	core_set_pending(c, TODO_GROUPS);
}

static void emit_resource_action(struct core *c, enum core_action_type type, uint16_t index)
{
	const struct group *g = &c->groups.entries[c->cfg.resources[index].group];
	struct core_action *a = core_emit_action(c, type);

	a->resource.operation = c->groups.resources[index].operation;
	a->resource.resource = index;
	a->resource.cause = g->restarting ? (uint8_t)CAUSE_RESTART : g->cause;
	/*
	 * When a single resource restarts within an online group, do not assume exclusive use:
	 * another host may have taken the resource, such as an IP address, while it was stopped.
	 */
	a->resource.exclusive = g->exclusive && g->state != GROUP_ONLINE;
	a->resource.urgent = g->urgent;
	if (type == CORE_ACTION_RESOURCE_START)
		replica_set_promotion_flags(c, index, a);
}

static void start_resource(struct core *c, uint16_t index)
{
	c->groups.resources[index].failure_ignored = c->groups.resources[index].stop_overruled =
		false;
	begin_resource_operation(
		c, index, RESOURCE_STARTING,
		ha_time_scale(c->cfg.resources[index].start_timeout_us, c->ratio.applied));
	emit_resource_action(c, CORE_ACTION_RESOURCE_START, index);
	core_log_resource_event(c, EVENT_RESOURCE_STARTING, index);
}

static void stop_resource(struct core *c, uint16_t index)
{
	const struct core_resource_config *cfg = &c->cfg.resources[index];
	/* A watchdog or systemd would not wait for a longer stop (R7). */
	bool is_pressed =
		c->groups.entries[cfg->group].urgent || local_hb(c)->mode != NODE_MODE_ONLINE;

	c->groups.resources[index].failure_ignored = false;
	begin_resource_operation(
		c, index, RESOURCE_STOPPING,
		ha_time_scale(cfg->stop_timeout_us, is_pressed ? 1 : c->ratio.applied));
	emit_resource_action(c, CORE_ACTION_RESOURCE_STOP, index);
	core_log_resource_event(c, EVENT_RESOURCE_STOPPING, index);
}

/*
 * Kills the resource's start or stop operation. The operation stays pending until the driver
 * reports its result or KILL_GRACE_US has passed.
 */
static void kill_resource_operation(struct core *c, uint16_t index)
{
	struct resource *r = &c->groups.resources[index];

	if (r->killed)
		return;
	r->killed = true;
	r->deadline = ha_time_add(c->now, KILL_GRACE_US);
	emit_resource_action(c, CORE_ACTION_RESOURCE_KILL, index);
	core_set_pending(c, TODO_GROUPS);
}

static void log_resource_retry(struct core *c, uint16_t index, uint8_t try, uint8_t retries,
			       bool stop)
{
	struct event *e = core_log_resource_event(c, EVENT_RESOURCE_RETRY, index);

	e->arg[0] = try;
	e->arg[1] = retries;
	e->arg[2] = stop;
}

static void on_start_finished(struct core *c, uint16_t index, enum resource_result result,
			      const char *text)
{
	struct resource *r = &c->groups.resources[index];
	const struct core_resource_config *cfg = &c->cfg.resources[index];
	const struct group *g = &c->groups.entries[cfg->group];
	bool ok = result == RESOURCE_RESULT_OK && !r->killed, is_wanted = g->run && !r->stop;
	struct event *e = core_log_resource_event(
		c, ok ? EVENT_RESOURCE_ONLINE : EVENT_RESOURCE_START_FAILED, index);

	e->arg[2] = result == RESOURCE_RESULT_REFUSED;
	core_set_event_text(e, text);
	r->state = ok ? RESOURCE_ONLINE : RESOURCE_START_FAILED;
	/* The start may have failed because it was blocked, so the failure is not counted (L30). */
	if (ok || core_group_is_parked(c, cfg->group))
		return;
	/* A restart leaves `failures` as it is, so that no node takes the start as given up. */
	if (is_wanted && !cfg->address && r->failures == cfg->start_retries &&
	    restart_limit_take(c, cfg->group)) {
		log_resource_retry(c, index, g->restarts, c->cfg.groups[cfg->group].restarts,
				   false);
		return;
	}
	if (r->failures < UINT8_MAX)
		r->failures++;
	if (is_wanted && r->failures <= cfg->start_retries)
		log_resource_retry(c, index, r->failures, cfg->start_retries, false);
}

/*
 * Returns whether the failed stop on this node is the only reason why the group cannot start on
 * another node.
 */
static bool failed_stop_blocks_takeover(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint16_t other;

	return record->target_state == TARGET_ONLINE && record->owner == NODE_NONE &&
	       placement_blocking_reason(c, group, &other) == GROUP_BLOCK_NONE &&
	       placement_select_among(c, group, ~node_bit(c->self)) != NODE_NONE;
}

/*
 * Resets this node through the watchdog if a resource that cannot be stopped prevents its group
 * from starting elsewhere (E13). A reset interrupts all groups on this node, whereas waiting
 * endangers no data, so the stop is first tried for at least STOP_RETRY_US.
 */
static void reset_node_if_stop_blocks_takeover(struct core *c, const struct final_origin *origin)
{
	struct resource *r = &c->groups.resources[origin->resource];
	uint8_t retries = c->cfg.resources[origin->resource].stop_retries;
	uint8_t attempt = c->desired.groups[origin->group].attempt;
	bool had_time =
		r->stop_tries > retries || ha_time_since(c->now, r->started) >= STOP_RETRY_US;

	r->stop_tries = (uint8_t)(retries + 1);
	if (had_time && r->stop_final_attempt != attempt && !core_in_maintenance_mode(c) &&
	    failed_stop_blocks_takeover(c, origin->group) &&
	    group_take_final_action(c, FINAL_WATCHDOG_RESET, false, origin))
		r->stop_final_attempt = attempt;
}

/*
 * Handles a resource that has failed to stop. The stop is first retried immediately. Then the
 * configured final action is taken, and after that the stop is retried periodically (G15).
 */
static void on_stop_failed(struct core *c, uint16_t index)
{
	struct resource *r = &c->groups.resources[index];
	const struct core_resource_config *cfg = &c->cfg.resources[index];
	const struct final_origin origin = {cfg->group, index, UINT16_MAX};
	uint8_t attempt = c->desired.groups[cfg->group].attempt;

	/*
	 * The resource is meant to run again, so do not escalate the failed stop.
	 * start_group_resources() will start the resource or retry the stop.
	 */
	if (r->stop_overruled) {
		r->deadline = ha_time_add(c->now, STOP_RETRY_US);
		return;
	}
	if (r->stop_tries < cfg->stop_retries) {
		r->stop_tries++;
		log_resource_retry(c, index, r->stop_tries, cfg->stop_retries, true);
		stop_resource(c, index);
		return;
	}
	r->deadline = ha_time_add(c->now, STOP_RETRY_US);
	r->failure_ignored = cfg->stop_final == FINAL_CONTINUE;
	if (cfg->reset_if_blocking)
		reset_node_if_stop_blocks_takeover(c, &origin);
	/* In maintenance mode, the final action waits for a later retry (O1). */
	if (r->stop_final_attempt == attempt || cfg->stop_final == FINAL_NONE ||
	    core_in_maintenance_mode(c))
		return;
	r->stop_final_attempt = attempt;
	(void)group_take_final_action(c, cfg->stop_final, cfg->final_alone, &origin);
}

static void on_stop_finished(struct core *c, uint16_t index, enum resource_result result,
			     const char *text)
{
	struct resource *r = &c->groups.resources[index];
	bool precaution = r->in_doubt && !c->groups.entries[c->cfg.resources[index].group].run;
	bool ok = result == RESOURCE_RESULT_OK;

	r->in_doubt = false;
	if (precaution && result == RESOURCE_RESULT_FAILED && unmanaged_lacks_storage(c, index)) {
		ok = true;
		text = "its stop command has failed, but its storage is not active on this node";
	}
	core_set_event_text(
		core_log_resource_event(c, ok ? EVENT_RESOURCE_OFFLINE : EVENT_RESOURCE_STOP_FAILED,
					index),
		text);
	r->state = ok ? RESOURCE_OFFLINE : RESOURCE_STOP_FAILED;
	r->operation = 0;
	if (!ok) {
		if (precaution)
			unmanaged_on_stop_failed(c, index);
		else
			on_stop_failed(c, index);
		return;
	}
	r->stop_tries = 0;
	r->failure_ignored = r->stop_overruled = r->misplaced = false;
}

static void on_operation_finished(struct core *c, uint16_t index, enum resource_result result,
				  const char *text)
{
	struct resource *r = &c->groups.resources[index];

	r->deadline = HA_TIME_NEVER;
	if (r->state == RESOURCE_STARTING) {
		on_start_finished(c, index, result, text);
		r->operation = 0;
	} else {
		on_stop_finished(c, index, result, text);
	}
	core_set_pending(c, TODO_PLACE | TODO_GROUPS);
}

void group_on_resource_done(struct core *c, const struct core_event *event)
{
	if (!event->resource_done.operation)
		return;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++)
		if (c->groups.resources[i].operation == event->resource_done.operation) {
			on_operation_finished(c, i, event->resource_done.result,
					      event->resource_done.text);
			return;
		}
	/* No resource matches: the result belongs to an operation that was abandoned. */
}

/*
 * Returns whether a resource that has exited unexpectedly may be restarted in place. A restart is
 * allowed `start_retries` times, but at least once (G18). A floating IP is never restarted in
 * place, because its driver has already tried to restore the address. If the group has a limit of
 * its own, that limit decides, and the restart is counted (G18a).
 */
static bool may_restart_lost_resource(struct core *c, uint16_t index)
{
	const struct core_resource_config *cfg = &c->cfg.resources[index];
	struct resource *r = &c->groups.resources[index];

	if (c->cfg.groups[cfg->group].limits_restarts)
		return !cfg->address && restart_limit_take_for_exit(c, index);
	if (c->cfg.failure_expiry_us &&
	    ha_time_since(c->now, r->started) >= c->cfg.failure_expiry_us)
		r->losses = 0;
	return !cfg->address && r->losses < (cfg->start_retries ? cfg->start_retries : 1);
}

void group_on_resource_lost(struct core *c, const struct core_event *event)
{
	uint16_t i = event->resource_lost.resource;
	struct resource *r;

	if (i >= c->cfg.n_resources || c->groups.resources[i].state != RESOURCE_ONLINE)
		return;
	r = &c->groups.resources[i];
	r->state = RESOURCE_START_FAILED;
	core_set_pending(c, TODO_PLACE | TODO_GROUPS);
	if (r->upgrade == UPGRADE_NEEDS_START)
		return;
	core_set_event_text(core_log_resource_event(c, EVENT_RESOURCE_LOST, i),
			    event->resource_lost.text);
	/* The service may have exited because it was blocked, so the exit is not counted (L30). */
	if (core_group_is_parked(c, c->cfg.resources[i].group))
		return;
	r->retried &= ha_time_since(c->now, r->started) < START_RETRY_US;
	if (may_restart_lost_resource(c, i))
		r->losses++;
	else if (c->cfg.resources[i].address && r->failures < UINT8_MAX)
		r->failures++;
	else /* Use up all retries, so that the resource is not started here again. */
		r->failures = UINT8_MAX;
}

void group_on_upgrade(struct core *c, const struct core_event *event)
{
	uint16_t i = event->upgrade.resource;

	if (i >= c->cfg.n_resources)
		return;
	bool online = c->groups.resources[i].state == RESOURCE_ONLINE;

	c->groups.resources[i].upgrade = online ? event->upgrade.phase : (uint8_t)UPGRADE_NONE;
	core_set_pending(c, TODO_GROUPS);
	if (online && event->upgrade.phase == UPGRADE_RUNNING)
		core_log_resource_event(c, EVENT_UPGRADE_WAIT, i);
	if (online && event->upgrade.phase == UPGRADE_STOP_REQUESTED)
		core_log_resource_event(c, EVENT_UNIT_STOP_REQUESTED, i);
}

/* A start that the kernel blocks may wait for the network, so its timeout does not run (L30). */
static ha_time operation_deadline(const struct core *c, uint16_t index)
{
	const struct resource *r = &c->groups.resources[index];
	bool rests = r->state == RESOURCE_STARTING && !r->killed &&
		     core_group_is_parked(c, c->cfg.resources[index].group);

	return rests ? HA_TIME_NEVER : r->deadline;
}

void group_time_out_operations(struct core *c)
{
	if (!ha_time_reached(c->groups.deadline, c->now))
		return;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		struct resource *r = &c->groups.resources[i];

		if (!r->operation || !ha_time_reached(operation_deadline(c, i), c->now))
			continue;
		if (r->killed) {
			on_operation_finished(c, i, RESOURCE_RESULT_TIMEOUT,
					      "did not exit when killed");
			continue;
		}
		core_log_resource_event(c, EVENT_RESOURCE_TIMEOUT, i);
		kill_resource_operation(c, i);
	}
}

/* ---- 3. stop order: dependents first (G7, L3) ---- */

/*
 * Returns whether the resource counts as stopped, so that its dependencies may stop. A resource
 * that failed to stop counts too if the lease is lost, or if its final action is to continue (G15).
 */
static bool counts_as_stopped(const struct group *g, const struct resource *r)
{
	return r->state == RESOURCE_OFFLINE ||
	       (r->state == RESOURCE_STOP_FAILED && (g->urgent || r->failure_ignored));
}

static bool are_dependents_stopped(const struct core *c, const struct group *g, uint16_t index)
{
	for (uint16_t i = (uint16_t)(index + 1); i < g->first + g->n; i++) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];

		for (uint8_t d = 0; d < cfg->n_deps; d++)
			if (cfg->deps[d] == index && !counts_as_stopped(g, &c->groups.resources[i]))
				return false;
	}
	return true;
}

static bool resource_needs_stop(const struct resource *r)
{
	return r->state == RESOURCE_UNKNOWN || r->state == RESOURCE_ONLINE ||
	       r->state == RESOURCE_START_FAILED;
}

static void stop_resource_when_ready(struct core *c, const struct group *g, uint16_t i)
{
	struct resource *r = &c->groups.resources[i];
	bool address = c->cfg.resources[i].address;

	if (r->state == RESOURCE_STARTING && !address) {
		kill_resource_operation(c, i);
	} else if (r->state == RESOURCE_STARTING) {
		/*
		 * A floating IP can be stopped at once, because its start runs no process that
		 * would have to be killed first.
		 */
		stop_resource(c, i);
	} else if (r->state == RESOURCE_STOP_FAILED) {
		if (ha_time_reached(r->deadline, c->now))
			stop_resource(c, i);
	} else if (resource_needs_stop(r) &&
		   ((g->urgent && address) || are_dependents_stopped(c, g, i))) {
		stop_resource(c, i);
	}
}

/* Returns whether the group's floating IPs are the only dependents of `database` that still run. */
static bool only_addresses_depend_on(const struct core *c, const struct group *g, uint16_t database)
{
	bool depends[RESOURCES_MAX] = {false};

	depends[database] = true;
	for (uint16_t i = (uint16_t)(database + 1); i < g->first + g->n; i++) {
		for (uint8_t d = 0; d < c->cfg.resources[i].n_deps; d++)
			depends[i] |= depends[c->cfg.resources[i].deps[d]];
		if (depends[i] && !c->cfg.resources[i].address &&
		    !counts_as_stopped(g, &c->groups.resources[i]))
			return false;
	}
	return true;
}

/*
 * In a planned stop, a database shuts down before its floating IPs are removed,  so that the
 * database can close its clients' connections (U46). Returns true while the addresses have to wait.
 */
static bool stop_databases_before_addresses(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool stopping = false;

	for (uint8_t v = 0; !g->urgent && v < c->cfg.n_volumes; v++) {
		uint16_t i = c->cfg.volumes[v].resource;

		if (!c->cfg.volumes[v].database || i == UINT16_MAX ||
		    c->cfg.resources[i].group != group)
			continue;
		if (c->groups.resources[i].state == RESOURCE_ONLINE &&
		    only_addresses_depend_on(c, g, i))
			stop_resource(c, i);
		stopping |= c->groups.resources[i].state == RESOURCE_STOPPING;
	}
	return stopping;
}

/*
 * Returns whether a service that depends on a floating IP has yet to stop. Its clients may use the
 * group's other addresses too (G7a). A service on which an address depends is ignored, because two
 * such addresses would wait for each other.
 */
static bool has_service_on_addresses(const struct core *c, const struct group *g)
{
	bool below_address[RESOURCES_MAX] = {false}, above_address[RESOURCES_MAX] = {false};

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		below_address[i] = above_address[i] = c->cfg.resources[i].address;
	group_mark_dependencies(c, g, below_address);
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		for (uint8_t d = 0; d < c->cfg.resources[i].n_deps; d++)
			above_address[i] |= above_address[c->cfg.resources[i].deps[d]];
		if (above_address[i] && !below_address[i] &&
		    !counts_as_stopped(g, &c->groups.resources[i]))
			return true;
	}
	return false;
}

/* Stops the group's resources, dependents before their dependencies (G7). */
static void stop_group_resources(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool keep_addresses = stop_databases_before_addresses(c, group);

	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;) {
		bool in_use = !g->urgent && c->groups.resources[i].state == RESOURCE_ONLINE;

		if (!c->cfg.resources[i].address ||
		    !(keep_addresses || (in_use && has_service_on_addresses(c, g))))
			stop_resource_when_ready(c, g, i);
	}
}

/*
 * After the loss of the lease, removes the floating IPs of all groups before any service is
 * stopped, because launching many service stops would delay the removal (L3). A parked group starts
 * an address again later, because the filter would defeat the check for duplicates (G29).
 */
static void stop_fips_after_lease_loss(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		const struct group *g = &c->groups.entries[c->cfg.resources[i].group];
		bool starting = c->groups.resources[i].state == RESOURCE_STARTING;

		if (c->cfg.resources[i].address &&
		    (g->run ? group_is_parked(g) && starting : g->urgent))
			stop_resource_when_ready(c, g, i);
	}
}

/*
 * Stops the unmanaged resources that must not run here, dependents first (G22). These stops are not
 * urgent.
 */
static void stop_misplaced_resources(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;) {
		if (!unmanaged_is_misplaced(c, i) || !are_dependents_stopped(c, g, i))
			continue;
		g->urgent = false;
		g->stopping_misplaced |= g->state == GROUP_OFFLINE;
		c->groups.resources[i].misplaced = true;
		stop_resource(c, i);
	}
}

/* ---- 3a. a start that has failed after all retries (G14) ---- */

/*
 * Counts the failovers that this resource has caused in the group's current start attempt. The
 * count is derived from the failures that the members report.
 */
static unsigned int count_resource_failovers(const struct core *c, uint16_t group, uint16_t i)
{
	unsigned int n, count = 0;

	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self)) {
		if (node_has_failed_group(c, group, n) &&
		    c->peers[n].resources[i].failures > c->cfg.resources[i].start_retries)
			count++;
	}
	return count;
}

/*
 * Returns the nodes for which a failure of resource `i` justifies stopping the group here. A sound
 * service is not stopped if the group could start nowhere, or after every retry for a node on which
 * the resource has failed too (G20a).
 */
static node_mask find_failover_nodes(const struct core *c, uint16_t group, uint16_t i)
{
	node_mask nodes = ~node_bit(c->self);
	bool sound[RESOURCES_MAX];

	if (!find_sound_services(c, &c->groups.entries[group], sound))
		return nodes;
	if (placement_at_failover_limit(c, group))
		return 0;
	for (uint8_t n = 0; c->groups.resources[i].retried && n < c->cfg.n_nodes; n++)
		if (c->peers[n].resources[i].failures > c->cfg.resources[i].start_retries)
			nodes &= ~node_bit(n);
	return nodes;
}

static bool may_fail_over(const struct core *c, uint16_t group, uint16_t i)
{
	unsigned int limit = c->cfg.resources[i].failovers;

	if (limit == FAILOVERS_NODES)
		limit = c->cfg.groups[group].n_nodes;
	return count_resource_failovers(c, group, i) < limit &&
	       placement_select_among(c, group, find_failover_nodes(c, group, i)) != NODE_NONE;
}

/*
 * Handles a resource that has used up its start retries. The group fails over if possible. If the
 * group cannot fail over, the configured final action is taken once. If no final action was taken,
 * the group still fails over as soon as another node becomes eligible.
 */
static void escalate_start_failure(struct core *c, uint16_t group, uint16_t i)
{
	const struct core_resource_config *cfg = &c->cfg.resources[i];
	const struct final_origin origin = {group, i, UINT16_MAX};
	struct resource *r = &c->groups.resources[i];

	if (r->start_final != FINAL_TAKEN && may_fail_over(c, group, i)) {
		group_fail_locally(c, group, i, CAUSE_FAILURE);
		return;
	}
	c->groups.start_failed = true;
	if (r->start_final != FINAL_OPEN)
		return;
	bool taken = group_take_final_action(c, cfg->start_final, cfg->final_alone, &origin);
	r->start_final = taken && cfg->start_final != FINAL_NONE ? FINAL_TAKEN : FINAL_NOT_TAKEN;
	r->failure_ignored = cfg->start_final == FINAL_CONTINUE;
}

static bool resource_has_failed(const struct resource *r)
{
	return !r->stop && (r->state == RESOURCE_STOP_FAILED ||
			    (r->state == RESOURCE_START_FAILED && !r->failure_ignored));
}

/*
 * Returns whether a resource of the group has failed. In maintenance mode such a resource is left
 * as it is, and nothing more is started (O1).
 */
static bool any_resource_failed(const struct core *c, const struct group *g)
{
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (resource_has_failed(&c->groups.resources[i]))
			return true;
	return false;
}

/*
 * Fails the group over, or takes the final action, for resources that cannot be started or stopped.
 * Returns false if the group's start must not proceed, or the group should no longer run here.
 */
static bool handle_resource_failures(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool proceed = true, sound[RESOURCES_MAX];

	/* A service that was restarted by hand may work, and could not be started again (G37). */
	if (group_in_maintenance_mode(c, group) || g->awaits_recheck)
		return !any_resource_failed(c, g);
	for (uint16_t i = g->first; g->run && i < g->first + g->n; i++) {
		const struct resource *r = &c->groups.resources[i];

		if (r->state == RESOURCE_STOP_FAILED && !r->stop && !r->stop_overruled) {
			group_fail_locally(c, group, i, CAUSE_FAILURE);
		} else if (is_out_of_start_retries(c, i)) {
			escalate_start_failure(c, group, i);
			proceed &= r->failure_ignored || (r->start_final == FINAL_NOT_TAKEN &&
							  find_sound_services(c, g, sound));
		}
	}
	return g->run && proceed;
}

/* ---- 3b. start order: dependencies first (G7, G12, M2) ---- */

/* Whether the resource runs or its failure is ignored, so that its dependents may run. */
static bool counts_as_running(const struct core *c, uint16_t index)
{
	const struct resource *r = &c->groups.resources[index];

	return r->state == RESOURCE_ONLINE ||
	       (r->state == RESOURCE_START_FAILED && r->failure_ignored);
}

static bool are_dependencies_running(const struct core *c, uint16_t index)
{
	const struct core_resource_config *cfg = &c->cfg.resources[index];

	for (uint8_t d = 0; d < cfg->n_deps; d++)
		if (!counts_as_running(c, cfg->deps[d]))
			return false;
	return true;
}

/*
 * Stops the direct and indirect dependents of `index` in reverse order, and then the resource
 * itself.
 */
static void stop_with_dependents(struct core *c, const struct group *g, uint16_t index)
{
	bool affected[RESOURCES_MAX] = {false};

	affected[index] = true;
	for (uint16_t i = (uint16_t)(index + 1); i < g->first + g->n; i++)
		for (uint8_t d = 0; d < c->cfg.resources[i].n_deps; d++)
			affected[i] |= affected[c->cfg.resources[i].deps[d]];
	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > index;)
		if (affected[i] && resource_needs_stop(&c->groups.resources[i]) &&
		    are_dependents_stopped(c, g, i))
			stop_resource(c, i);
}

/*
 * Performs the first half of a restart in place: stops all affected resources, dependents first.
 * They may start again only when all of them have stopped (M2).
 */
static void stop_resources_for_restart(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool stopped = true;

	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;) {
		const struct resource *r = &c->groups.resources[i];

		if (!r->restart)
			continue;
		if (resource_needs_stop(r) && are_dependents_stopped(c, g, i))
			stop_resource(c, i);
		stopped &= r->state == RESOURCE_OFFLINE;
	}
	for (uint16_t i = g->first; stopped && i < g->first + g->n; i++)
		c->groups.resources[i].restart = false;
}

/* Starts each resource whose dependencies are running (G7). */
static void start_group_resources(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = (uint16_t)(g->first + g->n); i-- > g->first;)
		if (c->groups.resources[i].stop)
			stop_resource_when_ready(c, g, i);
	/*
	 * Do not restart resources now, because I/O that is waiting for a storage path would then
	 * fail (E21).
	 */
	if (g->storage.access)
		return;
	if (!handle_resource_failures(c, group))
		return;
	if (g->restarting)
		stop_resources_for_restart(c, group);
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		struct resource *r = &c->groups.resources[i];

		if (r->stop)
			continue;
		/*
		 * Retry the failed stop, because a dependency may be unable to restart until it
		 * succeeds (G15).
		 */
		if (r->state == RESOURCE_STOP_FAILED &&
		    (r->restart || !are_dependencies_running(c, i)))
			stop_resource_when_ready(c, g, i);
		if (r->restart || is_out_of_start_retries(c, i))
			continue;
		if ((r->state == RESOURCE_START_FAILED && !r->failure_ignored) ||
		    unmanaged_is_misplaced(c, i))
			stop_with_dependents(c, g, i);
		else if ((r->state == RESOURCE_OFFLINE || r->state == RESOURCE_STOP_FAILED) &&
			 !g->awaits_recheck && are_dependencies_running(c, i) &&
			 replica_prepare_promotion(c, i))
			start_resource(c, i);
	}
}

/* ---- 4. the state of the group, as reported to other nodes ---- */

/*
 * Ends a restart in place once none of the group's resources is starting or stopping, whether or
 * not the restart has succeeded.
 */
static void finish_group_restart(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	if (!g->restarting || group_has_pending_operation(c, group) || g->storage.access ||
	    group_is_parked(g))
		return;
	g->restarting = false;
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		c->groups.resources[i].restart = false;
	core_set_pending(c, TODO_AGAIN);
}

static uint8_t compute_group_state(const struct core *c, const struct group *g)
{
	bool unknown = false, stop_failed = false, offline = true, online = true;

	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct resource *r = &c->groups.resources[i];
		uint8_t s = r->state;

		unknown |= s == RESOURCE_UNKNOWN;
		stop_failed |= s == RESOURCE_STOP_FAILED && !(g->run && r->stop);
		offline &= s == RESOURCE_OFFLINE;
		online &= r->stop || counts_as_running(c, i);
	}
	if (stop_failed)
		return GROUP_STOP_FAILED;
	if (unknown)
		return GROUP_UNKNOWN;
	if (group_is_parked(g))
		return GROUP_PARKED;
	if (g->run)
		return online ? GROUP_ONLINE : GROUP_STARTING;
	return offline ? GROUP_OFFLINE : GROUP_STOPPING;
}

static void update_group_state(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	uint8_t state = compute_group_state(c, g);
	/*
	 * The start time of the transition, for the duration in the event below. Restarting a
	 * resource that has exited, or stopping one after maintenance, does not update
	 * `goal_since`, so the last state change counts if it is later.
	 */
	ha_time began = ha_time_max(g->goal_since, g->since);
	bool resumed = g->state == GROUP_PARKED && state == GROUP_ONLINE && !g->parked_in_start;
	bool misplaced;

	if (state == g->state)
		return;
	g->parked_in_start = state == GROUP_PARKED && g->state != GROUP_ONLINE;
	g->state = state;
	g->since = c->now;
	core_set_pending(c, TODO_PLACE | TODO_AGAIN);
	if (g->outlasts_lease) /* The group may be waiting for the end of its stop (L36). */
		core_set_pending(c, TODO_GROUPS);
	if (resumed || (state != GROUP_ONLINE && state != GROUP_OFFLINE))
		return;
	misplaced = g->stopping_misplaced;
	g->stopping_misplaced = false;
	if (misplaced && state == GROUP_OFFLINE)
		return; /* No start was logged for the group, so no stop is logged either. */
	core_log_group(c, state == GROUP_ONLINE ? EVENT_GROUP_ONLINE : EVENT_GROUP_OFFLINE, group,
		       c->self, g->restarting ? (uint8_t)CAUSE_RESTART : g->cause,
		       ha_time_since(c->now, began));
}

/*
 * Returns the resource's next deadline. An overdue retry of a failed stop is ignored, because the
 * retry is waiting for something else, such as the end of maintenance mode. A deadline in the past
 * would make the daemon spin.
 */
static ha_time resource_next_deadline(const struct core *c, uint16_t index)
{
	const struct resource *r = &c->groups.resources[index];

	if (r->operation)
		return operation_deadline(c, index);
	return ha_time_reached(r->deadline, c->now) ? HA_TIME_NEVER : r->deadline;
}

/* A retry reports one failure, so that other nodes can tell it from a first start (G20a). */
static uint8_t count_reported_failures(const struct resource *r)
{
	return r->failures
		       ?: r->retried && r->state != RESOURCE_ONLINE &&
				  r->state != RESOURCE_START_FAILED;
}

/* A simulated node repeats the real node's report about a group until it runs that group (G96). */
static bool keeps_real_report(const struct core *c, uint16_t group)
{
	return c->simulated && c->groups.entries[group].state == GROUP_OFFLINE &&
	       c->peers[c->self].groups[group].state == GROUP_OFFLINE;
}

/*
 * A resource that waits for a package upgrade is reported as starting, so that every node knows
 * that it does not serve. Its group stays online, so that the placement is not affected (G98). A
 * resource that was stopped with systemctl is likewise reported as stopping (G98a).
 */
static uint8_t reported_resource_state(const struct core *c, uint16_t index)
{
	enum resource_state state = core_get_resource_state(c, index, c->self);

	if (state == RESOURCE_ONLINE && c->groups.resources[index].upgrade == UPGRADE_RUNNING)
		return RESOURCE_STARTING;
	if (state == RESOURCE_ONLINE &&
	    c->groups.resources[index].upgrade == UPGRADE_STOP_REQUESTED)
		return RESOURCE_STOPPING;
	return (uint8_t)state;
}

static void publish_observed_state(struct core *c)
{
	struct peer *local = &c->peers[c->self];

	c->groups.deadline = HA_TIME_NEVER;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		if (keeps_real_report(c, c->cfg.resources[i].group))
			continue;
		local->resources[i] = (struct resource_observed){
			.state = reported_resource_state(c, i),
			.failures = count_reported_failures(&c->groups.resources[i]),
		};
		c->groups.deadline = ha_time_min(c->groups.deadline, resource_next_deadline(c, i));
	}
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		const struct group *g = &c->groups.entries[i];
		bool has_mark = g->failed_attempt == c->desired.groups[i].attempt;
		uint8_t attempt = g->last_start_failed && !has_mark ? 0 : g->failed_attempt;

		if (ha_time_before(c->now, g->parked_until))
			c->groups.deadline = ha_time_min(c->groups.deadline, g->parked_until);
		if (group_is_parked(g))
			c->groups.deadline =
				ha_time_min(c->groups.deadline, reservation_next_deadline(c, i));
		if (keeps_real_report(c, i))
			continue;
		local->groups[i] = (struct group_observed){
			.since = g->since,
			.state = parking_reported_state(c, i),
			.failed_attempt = attempt,
			.by_monitor = g->failed_cause == CAUSE_MONITOR,
			.halted = attempt ? g->halted : g->last_start_failed,
			.unmet_prereq = effective_unmet_prereq(c, i),
			.unmanaged = unmanaged_group_state(c, i),
			.leak = leak_update_local(c, i),
		};
	}
	c->groups.has_unmanaged = false;
	for (uint16_t i = 0; i < c->cfg.n_groups; i++)
		c->groups.has_unmanaged |= local->groups[i].unmanaged == UNMANAGED_RUNNING ||
					   c->groups.entries[i].awaits_recheck;
	local->header.observed_digest = records_observed_digest(c, local);
}

void group_reconcile_all(struct core *c)
{
	if (!core_is_pending(c, TODO_GROUPS) && !ha_time_reached(c->groups.deadline, c->now))
		return;
	core_clear_pending(c, TODO_GROUPS);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		update_group_goal(c, g);
	c->groups.start_failed = false;
	stop_fips_after_lease_loss(c);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		stop_misplaced_resources(c, g);
		if (c->groups.entries[g].run && !core_group_is_parked(c, g))
			start_group_resources(c, g);
		if (!c->groups.entries[g].run)
			stop_group_resources(c, g);
		update_group_state(c, g);
		parking_track_stop(c, g);
		finish_group_restart(c, g);
	}
	publish_observed_state(c);
}
