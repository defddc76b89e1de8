/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/core/state.h"
#include "tests/sim/world.h"

#include <string.h>

/*
 * Simulates a node's resources, its BPF lease filter and its watchdog. A resource counts as running
 * from the request to start it until a stop has succeeded, because a partly started or partly
 * stopped resource may serve clients.
 */

static uint64_t group_resource_count(const struct world *w, unsigned int resource)
{
	uint64_t n = 0;

	for (unsigned int r = 0; r < w->s->config.n_resources; r++)
		n += w->s->config.resources[r].group == w->s->config.resources[resource].group;
	return n;
}

static uint64_t random_start_duration(struct world *w, struct node *n)
{
	if (n->start_slow && rng_chance(&n->rng, 700))
		return rng_below(&n->rng, n->start_slow_us);
	return rng_range(&n->rng, 10, w->s->start_us);
}

/*
 * Returns a random duration for a stop. After losing its lease, a healthy node stops a group within
 * half of the lease margin (README.md).
 */
static uint64_t random_stop_duration(struct world *w, struct node *n,
				     const struct core_action *action)
{
	unsigned int r = action->resource.resource;
	uint64_t max_us = w->s->stop_us;

	if (n->stop_slow && rng_chance(&n->rng, 700))
		return rng_below(&n->rng, n->stop_slow_us);
	if (n->config.resources[r].address && max_us > n->config.interval_us / 8)
		max_us = n->config.interval_us / 8;
	if (action->resource.urgent && n->config.lease_margin_us)
		max_us = n->config.lease_margin_us / 2 / group_resource_count(w, r);
	return rng_below(&n->rng, max_us + 1);
}

static bool is_operation_broken(const struct world *w, const struct node *n, unsigned int resource,
				bool start)
{
	for (size_t i = 0; i < w->s->n_faults; i++) {
		const struct fault *f = &w->active[i].fault;

		if (w->active[i].in_effect && f->type == FAULT_BROKEN && f->value == resource &&
		    node_mask_has(f->mask, n->id) && start == !f->kind)
			return true;
	}
	return false;
}

static uint8_t random_operation_result(struct node *n, bool start)
{
	if (!rng_chance(&n->rng, start && n->start_fail ? 700 : !start && n->stop_fail ? 700 : 0))
		return RESOURCE_RESULT_OK;
	return rng_chance(&n->rng, 800) ? RESOURCE_RESULT_FAILED : RESOURCE_RESULT_UNCONFIRMED;
}

/* Checks that the dependencies of a resource are online before it starts (G7). */
static void check_start_order(struct world *w, const struct node *n, unsigned int resource)
{
	const struct core_resource_config *config = &n->config.resources[resource];

	for (unsigned int i = 0; i < config->n_deps; i++)
		if (!n->resource[config->deps[i]].online &&
		    n->config.resources[config->deps[i]].start_final != FINAL_CONTINUE)
			world_report_violation(w, "G7", "n%u starts %s before %s is online", n->id,
					       config->name,
					       n->config.resources[config->deps[i]].name);
}

static bool has_dependents(const struct core_config *config, unsigned int resource)
{
	for (unsigned int r = 0; r < config->n_resources; r++)
		for (unsigned int i = 0; i < config->resources[r].n_deps; i++)
			if (config->resources[r].deps[i] == resource)
				return true;
	return false;
}

/* Checks that the planned stop of a group removes no address from under a service (G7a). */
static void check_address_stop(struct world *w, const struct node *n, unsigned int address)
{
	const struct core_resource_config *all = n->config.resources;
	uint16_t group = all[address].group;

	if (n->core->groups.entries[group].run)
		return;
	for (unsigned int r = 0; r < n->config.n_resources; r++)
		if (all[r].group == group && !all[r].address && all[r].n_deps &&
		    all[all[r].deps[0]].address && !has_dependents(&n->config, r) &&
		    n->resource[r].pending && !n->resource[r].starting &&
		    !n->resource[r].stop_failed)
			world_report_violation(w, "G7", "n%u removes %s before %s has stopped",
					       n->id, all[address].name, all[r].name);
}

static void supersede_other_instances(struct world *w, const struct node *n, uint16_t group)
{
	unsigned int other;

	for (unsigned int r = 0; r < n->config.n_resources; r++) {
		node_mask_for_each (other, w->inv.running[r] & ~node_bit(n->id))
			w->node[other].resource[r].superseded |=
				n->config.resources[r].group == group;
	}
}

/* No instance gets a new lease after another node has run its group, parked or stopping. */
static void check_new_lease(struct world *w, const struct node *n)
{
	for (unsigned int r = 0; r < n->config.n_resources; r++)
		if (n->resource[r].superseded)
			world_report_violation(w, "L31",
					       "n%u resumes g%u after another node ran it", n->id,
					       n->config.resources[r].group);
}

void sim_resource_set_running(struct world *w, struct node *n, unsigned int resource, bool running)
{
	struct sim_resource *r = &n->resource[resource];

	r->running = running;
	if (!running)
		r->excused = r->superseded = false;
	if (running)
		w->inv.running[resource] |= node_bit(n->id);
	else
		w->inv.running[resource] &= ~node_bit(n->id);
	if (running)
		invariant_check_single_owner(w);
}

bool node_has_valid_lease(const struct world *w, const struct node *n)
{
	return n->bpf.enabled ? sim_bpf_has_lease(w, n)
			      : node_local_time(n, w->now) < n->lease_until.us;
}

/* ---- unmanaged services that systemd starts at boot on every node (G22) ---- */

static bool is_in_group_node_list(const struct node *n, uint16_t group)
{
	const struct core_group_config *g = &n->config.groups[group];

	return memchr(g->nodes, n->id, g->n_nodes) != NULL;
}

void sim_resource_probe_unmanaged(struct world *w, struct node *n, const bool *orphans, bool booted)
{
	for (uint16_t r = 0; r < n->config.n_resources; r++) {
		struct core_event event = {.type = CORE_EVENT_UNMANAGED,
					   .unmanaged = {r, UNMANAGED_PROBING, NULL}};

		if (n->config.resources[r].address || orphans[r] ||
		    !is_in_group_node_list(n, n->config.resources[r].group))
			continue;
		n->resource[r].unmanaged = n->resource[r].unmanaged || booted;
		node_post_event(w, n, &event);
		event.unmanaged.unmanaged =
			n->resource[r].unmanaged ? UNMANAGED_RUNNING : UNMANAGED_NONE;
		node_post_event(w, n, &event);
	}
}

/* ---- starts and stops by hand in maintenance mode, and the probes after it (G37, G22b) ---- */

static void schedule_for_resource(struct world *w, struct node *n, enum sim_event_type type,
				  uint32_t resource)
{
	world_schedule_event(
		w, w->now + rng_range_log(&n->rng, 10, 2 * n->config.timeout_us),
		(struct sim_event){.type = type, .node = n->id, .a = resource, .b = n->run_id});
}

void sim_resource_on_logged_event(struct world *w, struct node *n, const struct event *e)
{
	if (e->id == EVENT_LEASE_VALID)
		check_new_lease(w, n);
	sim_reservation_on_logged_event(w, n, e);
	for (uint16_t r = 0; w->s->by_hand && r < n->config.n_resources; r++) {
		const struct core_resource_config *config = &n->config.resources[r];

		if (config->address || !is_in_group_node_list(n, config->group))
			continue;
		if (e->id == EVENT_GROUP_RECHECK && e->group == config->group)
			schedule_for_resource(w, n, SIM_EVENT_RESOURCE_PROBE, r);
		if (e->id == EVENT_MAINTENANCE_STARTED && rng_chance(&n->rng, 500))
			schedule_for_resource(w, n, SIM_EVENT_BY_HAND, r);
	}
}

/* Whether every running daemon is in maintenance mode, so that an administrator may rely on it. */
static bool is_whole_cluster_suspended(const struct world *w)
{
	for (unsigned int i = 0; i < w->n_nodes; i++)
		if (w->node[i].core && !w->node[i].suspended)
			return false;
	return true;
}

void sim_resource_work_by_hand(struct world *w, struct node *n, uint32_t resource)
{
	struct sim_resource *r = &n->resource[resource];

	if (!n->core || n->paused || r->pending || !is_whole_cluster_suspended(w))
		return;
	if (r->running) {
		sim_trace(w, n->id, "%s is stopped by hand", n->config.resources[resource].name);
		sim_resource_inject_crash(w, n, resource);
		return;
	}
	sim_trace(w, n->id, "%s is started by hand", n->config.resources[resource].name);
	r->unmanaged = true;
}

void sim_resource_complete_probe(struct world *w, struct node *n, uint32_t resource,
				 uint64_t run_id)
{
	struct core_event event = {.type = CORE_EVENT_UNMANAGED,
				   .unmanaged = {(uint16_t)resource, UNMANAGED_NONE, NULL}};

	if (!n->core || n->run_id != run_id)
		return;
	if (!w->faults_over && rng_chance(&n->rng, 300)) {
		event.unmanaged.unmanaged = UNMANAGED_PROBE_FAILED;
		schedule_for_resource(w, n, SIM_EVENT_RESOURCE_PROBE, resource);
	} else if (n->resource[resource].unmanaged) {
		event.unmanaged.unmanaged = UNMANAGED_RUNNING;
	}
	node_post_event(w, n, &event);
}

/*
 * Checks that, when the first resource of a group starts, no resource of that group runs unmanaged
 * on another member. A member that has just joined and is stopping the resource is exempt.
 */
static void check_no_unmanaged_duplicate(struct world *w, const struct node *n,
					 unsigned int resource)
{
	uint16_t group = n->config.resources[resource].group;
	struct core_group_info info;

	/* A move that began before maintenance mode continues in it (O1). */
	core_get_group_info(n->core, group, HA_TIME_ZERO, &info);
	if (w->s->by_hand && info.in_maintenance)
		return;
	for (unsigned int r = 0; r < n->config.n_resources; r++)
		if (n->config.resources[r].group == group && r != resource &&
		    n->resource[r].running)
			return;
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		const struct node *other = &w->node[i];

		if (other == n || !other->core || other->view.epoch != n->view.epoch)
			continue;
		for (unsigned int r = 0; r < n->config.n_resources; r++)
			if (n->config.resources[r].group == group && other->resource[r].unmanaged &&
			    !other->resource[r].pending)
				world_report_violation(
					w, "G22", "n%u starts g%u, of which n%u runs %s", n->id,
					group, i, n->config.resources[r].name);
	}
}

void sim_resource_start_op(struct world *w, struct node *n, const struct core_action *action)
{
	bool start = action->type == CORE_ACTION_RESOURCE_START;
	unsigned int index = action->resource.resource;
	struct sim_resource *r = &n->resource[index];
	bool late = false;
	uint64_t duration_us;

	if (n->config.resources[index].everywhere) {
		if (start)
			check_start_order(w, n, index);
		sim_clone_start_operation(w, n, action);
		return;
	}

	/* An address may be stopped while it is still starting. No other operations may overlap. */
	if (r->pending && (start || !r->starting || !n->config.resources[index].address)) {
		world_report_violation(w, "bound", "n%u: two operations on %s at once", n->id,
				       n->config.resources[index].name);
		return;
	}
	if (!start && !action->resource.urgent && r->online && n->config.resources[index].address)
		check_address_stop(w, n, index);
	r->pending = true;
	r->starting = start;
	r->online = false;
	r->killed = false;
	r->operation = action->resource.operation;
	r->began_us = node_local_time(n, w->now);
	r->hangs = n->hang && rng_chance(&n->rng, 700);
	r->result = is_operation_broken(w, n, index, start) ? (uint8_t)RESOURCE_RESULT_FAILED
							    : random_operation_result(n, start);
	r->standalone = action->resource.standalone;
	r->force = action->resource.force;
	if (r->starting)
		sim_database_on_resource_start(w, n, (unsigned int)(r - n->resource));
	if (start) {
		check_start_order(w, n, index);
		sim_handover_check_start(w, n, index);
		if (action->resource.cause != CAUSE_RESTART)
			check_no_unmanaged_duplicate(w, n, index);
		r->unmanaged = false; /* the daemon has adopted the resource */
		/*
		 * A daemon that resumes in mid-step may start a resource after its lease has ended
		 * (README.md).
		 */
		late = !node_has_valid_lease(w, n);
		if (late && !n->resuming_step)
			world_report_violation(w, "G1", "n%u starts %s without a lease", n->id,
					       n->config.resources[index].name);
		w->stats.starts++;
		r->excused = late;
		sim_unfiltered_renew(w, n);
		if (n->config.resources[index].reserved)
			sim_reservation_take(w, n, index);
		sim_resource_set_running(w, n, index, true);
		if (sim_resource_is_serving(w, n, index))
			supersede_other_instances(w, n, n->config.resources[index].group);
		sim_watchdog_arm(w, n);
		duration_us = random_start_duration(w, n);
	} else {
		w->stats.stops++;
		w->stats.urgent_stops += action->resource.urgent;
		duration_us = random_stop_duration(w, n, action);
	}
	if (!r->hangs)
		world_schedule_event(w, w->now + duration_us,
				     (struct sim_event){.type = SIM_EVENT_OP_DONE,
							.node = n->id,
							.a = r->operation,
							.b = n->run_id});
}

static int find_resource_by_operation(const struct node *n, uint32_t operation)
{
	for (unsigned int r = 0; r < n->config.n_resources; r++)
		if (n->resource[r].pending && n->resource[r].operation == operation)
			return (int)r;
	return -1;
}

void sim_resource_kill_op(struct world *w, struct node *n, uint32_t operation)
{
	int index = find_resource_by_operation(n, operation);

	if (index < 0)
		return; /* the operation has just completed */
	if (n->config.resources[index].everywhere) {
		sim_clone_abort_operation(w, n, (unsigned int)index);
		return;
	}
	n->resource[index].killed = true;
	world_schedule_event(
		w, w->now + rng_below(&n->rng, n->config.lease_margin_us / 16 + 1),
		(struct sim_event){
			.type = SIM_EVENT_OP_DONE, .node = n->id, .a = operation, .b = n->run_id});
}

void sim_resource_complete_op(struct world *w, struct node *n, uint32_t operation, uint64_t run_id)
{
	struct core_event event = {.type = CORE_EVENT_RESOURCE_DONE};
	int index = find_resource_by_operation(n, operation);
	struct sim_resource *r;

	if (operation & CLONE_OPERATION_FLAG) {
		sim_clone_handle_event(w, n, operation, run_id);
		return;
	}
	if (!n->core || n->run_id != run_id || index < 0)
		return;
	if (n->paused) { /* the daemon's child processes are paused too */
		world_schedule_event(w, w->now + n->config.interval_us,
				     (struct sim_event){.type = SIM_EVENT_OP_DONE,
							.node = n->id,
							.a = operation,
							.b = run_id});
		return;
	}
	r = &n->resource[index];
	r->pending = false;
	r->ended_us = node_local_time(n, w->now);
	if (r->killed)
		r->result = RESOURCE_RESULT_TIMEOUT;
	if (r->starting && r->result == RESOURCE_RESULT_OK &&
	    !sim_volume_promote(w, n, (unsigned int)index))
		r->result = RESOURCE_RESULT_FAILED;
	if (!r->starting && r->result == RESOURCE_RESULT_OK)
		sim_volume_demote(w, n, (unsigned int)index);
	r->stop_failed = !r->starting && r->result != RESOURCE_RESULT_OK;
	if (r->starting && r->result == RESOURCE_RESULT_OK)
		r->online = true;
	else if (r->result == RESOURCE_RESULT_OK)
		sim_resource_set_running(w, n, (unsigned int)index, false);
	if (r->result == RESOURCE_RESULT_OK)
		r->unmanaged = false;
	event.resource_done.operation = operation;
	event.resource_done.result = r->result;
	event.resource_done.text = r->result == RESOURCE_RESULT_OK ? NULL : "simulated";
	sim_trace(w, n->id, "done    %s %s: %s", r->starting ? "start" : "stop",
		  n->config.resources[index].name,
		  r->result == RESOURCE_RESULT_OK ? "ok" : "failed");
	node_post_event(w, n, &event);
}

void sim_resource_inject_crash(struct world *w, struct node *n, uint32_t resource)
{
	struct core_event event = {.type = CORE_EVENT_RESOURCE_LOST};
	struct sim_resource *r = &n->resource[resource];

	if (n->config.resources[resource].everywhere) {
		sim_clone_instance_failed(w, n, (uint16_t)resource);
		return;
	}
	if ((!n->core && !n->saved_core) || n->paused || !r->online || r->pending)
		return;
	r->online = false;
	sim_resource_set_running(w, n, resource, false);
	event.resource_lost.resource = (uint16_t)resource;
	event.resource_lost.text = "simulated";
	node_post_event(w, n, &event);
}

/* ---- lease enforcement by the kernel and the watchdog ---- */

/*
 * Returns the longest lease that a node can have. A timeout multiplier may have been in force at
 * the time of the grant. With a quorum disk, a node sets its own lease, for up to stall_timeout.
 */
static uint64_t longest_lease_us(const struct world *w)
{
	uint64_t us = w->s->max_lease_us, self_lease_us = w->s->config.stall_timeout_us;

	if (w->s->config.disk_timeout_us && self_lease_us > us)
		us = self_lease_us;
	return (w->s->operations ? SIM_RATIO_MAX : 1) * us;
}

/*
 * Returns whether the machine resumed from a pause less than one lease plus the lease margin ago. A
 * process may outlive its lease for that long (docs/design/protocol.md, L6).
 */
static bool was_paused_recently(const struct world *w, const struct node *n)
{
	const struct core_config *c = &n->config;

	return n->woke_local && c->takeover == TAKEOVER_LEASE &&
	       node_local_time(n, w->now) <
		       n->woke_local + longest_lease_us(w) + c->lease_margin_us;
}

static bool is_in_post_pause_exemption(const struct world *w, const struct node *n)
{
	return n->just_woke && node_local_time(n, w->now) < n->woke_local + longest_lease_us(w);
}

bool sim_resource_is_serving(const struct world *w, const struct node *n, unsigned int resource)
{
	if (!n->up || n->paused || !n->resource[resource].running)
		return false;
	/* Neither a pause nor a late stop excuses a group that needs fencing (Q8). */
	if (n->config.groups[n->config.resources[resource].group].needs_fencing)
		return (!n->config.resources[resource].address && !w->s->isolated) ||
		       node_has_valid_lease(w, n);
	if (n->config.resources[resource].address)
		return !is_in_post_pause_exemption(w, n) &&
		       (node_has_valid_lease(w, n) || sim_unfiltered_answers(w, n));
	/* An isolated process may keep running, but cannot communicate without a lease (K18). */
	if (w->s->isolated)
		return !is_in_post_pause_exemption(w, n) && node_has_valid_lease(w, n);
	return !n->resource[resource].excused && !was_paused_recently(w, n) &&
	       !sim_fence_is_storage_cut(w, n->id);
}

static uint64_t watchdog_deadline_local(const struct node *n)
{
	return ha_time_add((ha_time){n->lease_end_local}, n->config.lease_margin_us * 3 / 4).us;
}

/* Updates the node's lease end from the BPF map, because the kernel may have extended the lease. */
static void update_lease_end(struct node *n)
{
	uint64_t until = n->bpf.enabled ? sim_bpf_lease_expiry(n) : 0;

	if (until > n->lease_end_local)
		n->lease_end_local = until;
}

void sim_watchdog_arm(struct world *w, struct node *n)
{
	uint64_t at;

	if (n->watchdog_armed || !n->up || n->paused)
		return;
	update_lease_end(n);
	at = node_true_time(n, watchdog_deadline_local(n));
	n->watchdog_armed = true;
	if (at == NEVER) {
		n->watchdog_armed = false; /* the node alone is a quorum, so its lease never ends */
		return;
	}
	world_schedule_event(w, at < w->now ? w->now : at,
			     (struct sim_event){.type = SIM_EVENT_WATCHDOG, .node = n->id});
}

/* Returns whether an injected fault keeps the whole node from stopping its resources in time. */
static bool is_node_delayed_by_fault(const struct node *n)
{
	return !n->core || node_is_stalled(n) || n->stalled_local >= n->lease_end_local ||
	       n->stop_slow || n->stop_fail || n->hang || n->start_slow ||
	       (n->resource_fault_local && n->resource_fault_local >= n->lease_end_local);
}

/*
 * Returns whether a resource may stop late because of another stop in the same group. The other
 * stop must either have failed or have been in progress when the lease ended.
 */
static bool is_late_stop_excused(const struct node *n, unsigned int resource)
{
	uint16_t group = n->config.resources[resource].group;

	for (unsigned int i = 0; i < n->config.n_resources; i++) {
		const struct sim_resource *r = &n->resource[i];

		if (n->config.resources[i].group == group &&
		    (r->excused || r->stop_failed ||
		     (!r->starting && r->began_us < n->lease_end_local &&
		      (r->pending || r->ended_us >= n->lease_end_local))))
			return true;
	}
	return is_node_delayed_by_fault(n);
}

/*
 * Handles the watchdog timer. If the node's lease has ended, its processes must have stopped by
 * now.
 */
void sim_watchdog_on_timer(struct world *w, struct node *n)
{
	bool late = false;

	n->watchdog_armed = false;
	if (!n->up || n->paused)
		return;
	update_lease_end(n);
	if (node_local_time(n, w->now) < watchdog_deadline_local(n)) {
		sim_watchdog_arm(w, n);
		return;
	}
	for (unsigned int i = 0; i < n->config.n_resources; i++) {
		struct sim_resource *r = &n->resource[i];

		if (!r->running || n->config.resources[i].address ||
		    n->config.groups[n->config.resources[i].group].park_timeout_us ||
		    n->config.groups[n->config.resources[i].group].needs_fencing)
			continue;
		if (!is_late_stop_excused(n, i) && n->config.takeover == TAKEOVER_LEASE)
			world_report_violation(w, "I1", "n%u: process %s outlives the lease", n->id,
					       n->config.resources[i].name);
		late = true;
		r->excused = !w->s->watchdog && n->config.takeover == TAKEOVER_LEASE;
	}
	if (!late || !w->s->watchdog || n->config.takeover == TAKEOVER_FENCE)
		return;
	w->stats.resets++;
	sim_trace(w, n->id, "watchdog resets the node");
	invariant_on_departure(w, n);
	node_crash(w, n, false);
	world_schedule_event(
		w,
		w->now + rng_range_log(&n->rng, n->config.timeout_us / 4, n->config.timeout_us * 4),
		(struct sim_event){.type = SIM_EVENT_BOOT, .node = n->id});
}
