/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs one cell of the protection matrix. If the service stays down, an administrator reads the
 * status and does only what it says.
 */
#include "agent/manager/request.h"
#include "tests/sim/matrix/matrix.h"

#include <string.h>

/* The service must be stable for this long before the outcome is certain. */
#define SETTLED_US (30 * USEC_PER_SEC)

struct cell {
	struct world *w;
	const struct config *config;
	const struct single_fault *fault;
	struct outcome *outcome;
	node_mask answering; /* the nodes on which any part of the group acts */
	bool is_served;
	uint64_t changed_at;
};

/* ---- what the clients see ---- */

static bool is_acting(const struct world *w, const struct node *n, unsigned int resource)
{
	bool is_filtered = n->config.resources[resource].address || w->s->isolated;

	return n->up && !n->paused && n->resource[resource].running &&
	       (!is_filtered || node_has_valid_lease(w, n));
}

/* If their whole network fails, the clients reach nothing, and it only counts that a node serves. */
static bool do_clients_reach(const struct cell *cell, unsigned int node)
{
	const struct single_fault *f = cell->fault;

	return cell->w->now < FAULT_AT_US || f->kind != DEAD_PORT || f->link != CLIENT_LINK ||
	       f->node != node;
}

static void observe_service(struct cell *cell)
{
	const struct world *w = cell->w;
	bool is_served = false;

	cell->answering = 0;
	for (unsigned int i = OWNER; i <= STANDBY; i++) {
		bool is_complete = do_clients_reach(cell, i);

		for (unsigned int r = 0; r < w->s->config.n_resources; r++) {
			bool acts = is_acting(w, &w->node[i], r);

			cell->answering |= acts ? node_bit(i) : 0;
			is_complete &= acts && w->node[i].resource[r].online;
		}
		is_served |= is_complete;
	}
	cell->outcome->two_owners |= node_mask_count(cell->answering) > 1;
	if (is_served != cell->is_served)
		cell->changed_at = w->now;
	cell->is_served = is_served;
}

static bool is_device_busy(const struct world *w)
{
	for (unsigned int i = 0; i < FENCE_OPS_MAX; i++)
		if (w->fencing.ops[i].used && w->fencing.ops[i].pending_effects)
			return true;
	return false;
}

/* Runs until `limit`, or until the service has been stable for a while after the fault. */
static void run_until(struct cell *cell, uint64_t limit)
{
	struct world *w = cell->w;
	uint64_t began = w->now,
		 wait_us = SETTLED_US + w->s->config.fence_priority_us * w->s->fencing;

	while (!w->violated && world_next_event_time(w) < limit) {
		uint64_t before = w->now;

		world_process_next_event(w);
		if (!cell->is_served && before >= FAULT_AT_US)
			cell->outcome->downtime_us += w->now - before;
		observe_service(cell);
		if (cell->is_served && w->now > began + wait_us &&
		    w->now > cell->changed_at + SETTLED_US && !is_device_busy(w))
			return;
	}
}

/* ---- the administrator ---- */

/* Returns the record that demands an action in the node's status, or NULL. It is static. */
static const struct health_problem *find_required_action(const struct cell *cell,
							 const struct node *n)
{
	static struct health_problem problems[HEALTH_PROBLEMS_MAX];
	static struct health_input input;
	static struct status_shm shm;
	const struct request_context req = {.config = cell->config,
					    .core = n->core,
					    .shm = &shm,
					    .health = &input,
					    .self = n->id,
					    .now = {node_local_time(n, cell->w->now)}};
	struct health_report report;

	input = (struct health_input){.problem_buffer = problems};
	health_input_collect(&req);
	health_input_predict_failovers(&req);
	health_evaluate(&input, &report);
	for (size_t i = 0; i < report.n_reasons; i++)
		sim_trace(cell->w, n->id, "status: %s", report.reasons[i]);
	for (size_t i = 0; i < report.n_problems; i++)
		if (problems[i].code == PROBLEM_ACTION_REQUIRED)
			return &problems[i];
	/* Only the clients know that they are not served. */
	for (size_t i = 0; i < report.n_problems; i++)
		if (problems[i].code == PROBLEM_LINK_FAULT && *problems[i].remedy)
			return &problems[i];
	return NULL;
}

/* Two commands demand that the administrator first makes sure that the other nodes are off. */
static void switch_off(struct world *w, struct node *n)
{
	if (!n->up)
		return;
	invariant_on_departure(w, n);
	node_crash(w, n, false);
	n->unpowered = true;
}

/* Returns false if the remedy has no command that the simulator knows. */
static bool run_remedy(struct cell *cell, struct node *at, const char *remedy)
{
	const char *command = strstr(remedy, "holdfast ");
	struct sim_command cmd = {.node = at->id,
				  .target = at->id,
				  .ratio = 1,
				  .value = world_calendar_time(cell->w)};
	struct world *w = cell->w;
	char name[NAME_SIZE];

	if (command && sscanf(command, "holdfast fence confirm %31s", name) == 1) {
		cmd.kind = REQUEST_FENCE_CONFIRM;
		cmd.target = (uint8_t)config_find_node(cell->config, name);
		switch_off(w, &w->node[cmd.target]);
		sim_fence_on_admin_confirm(w, at, cmd.target);
	} else if (command && strcmp(command, "holdfast cluster force-quorum") == 0) {
		cmd.kind = REQUEST_FORCE_QUORUM;
		for (unsigned int n = 0; n < w->n_nodes; n++)
			if (n != at->id)
				switch_off(w, &w->node[n]);
	} else if (command && strcmp(command, "holdfast group move main") == 0) {
		cmd.kind = REQUEST_GROUP_MOVE;
		cmd.target = NODE_NONE;
		cmd.value = 0;
	} else {
		return false;
	}
	(void)snprintf(cell->outcome->command, sizeof cell->outcome->command, "%s", command);
	run_until(cell, w->now + 2 * w->s->config.stall_timeout_us);
	command_issue(w, &cmd);
	return true;
}

static void follow_the_status(struct cell *cell, uint64_t limit_us)
{
	struct outcome *o = cell->outcome;
	const char *error = "no status names a command that restores the service";
	struct world *w = cell->w;

	for (unsigned int i = OWNER; i <= STANDBY && !*o->command; i++) {
		struct node *n = &w->node[i];
		const struct health_problem *p = NULL;

		if (n->core && !node_is_stalled(n) && do_clients_reach(cell, i))
			p = find_required_action(cell, n);
		if (p && run_remedy(cell, n, p->remedy))
			error = "the command in the status does not restore the service";
	}
	run_until(cell, w->now + limit_us);
	if (!cell->is_served)
		(void)snprintf(o->error, sizeof o->error, "%s", error);
}

void cell_run(struct world *w, const struct cluster *cluster, const struct single_fault *fault,
	      struct outcome *ret)
{
	static struct schedule s;
	struct config *config = cluster_load_config(cluster);
	struct cell cell = {.w = w, .config = config, .fault = fault, .outcome = ret};

	*ret = (struct outcome){.is_valid = config &&
					    cluster_build_schedule(cluster, config, fault, &s)};
	if (!ret->is_valid) {
		config_free(config);
		return;
	}
	/* Both halves may wait for each other, and then try their devices twice. */
	uint64_t limit_us = 2 * SETTLED_US + 3 * s.config.fence_priority_us * s.fencing +
			    2 * s.config.nodes[OWNER].fence_timeout_us[0];

	world_start_schedule(w, &s);
	run_until(&cell, FAULT_AT_US);
	if (!cell.is_served || cell.answering != node_bit(OWNER))
		world_report_violation(w, "start", "the group does not run on its first node");
	run_until(&cell, FAULT_AT_US + limit_us);
	ret->survived = cell.is_served;
	/* No command helps clients that have no network. */
	if (!ret->survived && !w->violated &&
	    !(fault->kind == DEAD_NETWORK && fault->link == CLIENT_LINK))
		follow_the_status(&cell, limit_us);
	if (w->violated)
		(void)snprintf(ret->error, sizeof ret->error, "%s", w->violation);
	config_free(config);
}
