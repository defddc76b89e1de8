/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The engine of `holdfast simulate`. It runs the decision state machine (the core) of every node on
 * one virtual clock.
 */
#include "cli/simulate/simulate.h"
#include "include/fence_agents.h"
#include "cli/tool/tools.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

/*
 * Number of heartbeat intervals that are simulated before the faults occur at time 0, so that all
 * nodes have reached each other by then.
 */
#define WARMUP_HEARTBEATS 6
/*
 * Number of heartbeat intervals at the start of the simulation during which the arbiter does not
 * reply. Without this delay, two nodes would act as separate partitions before their first contact.
 */
#define CONNECT_HEARTBEATS 3
/* The simulation ends after this many heartbeat timeouts pass without a logged event. */
#define QUIET_ROUNDS 20

/* An event queued for delivery to a simulated node. */
struct scheduled_event {
	TAILQ_ENTRY(scheduled_event) link;
	uint64_t at;
	struct core_event event;
	uint8_t node; /* The target node or, for a heartbeat, its sender. */
	/*
	 * For a fence operation: the node that it powers off, or NODE_NONE if it powers a node on.
	 */
	uint8_t target;
	/*
	 * For a monitor result: the monitor's generation number, which increases at every start and
	 * stop. A result from an earlier generation is ignored.
	 */
	uint64_t round;
	/*
	 * For a quorum disk read: also deliver the states that the other nodes have stored on the
	 * disk.
	 */
	bool states;
	struct heartbeat vector;
	struct heartbeat_records *rows; /* Storage for the heartbeat's records, or NULL. */
};

struct sim_node {
	struct core *core; /* The node's state machine, or NULL if the node is down. */
	uint64_t round[MONITORS_MAX];
	bool start_fails[GROUPS_MAX]; /* The last start on the real node has failed. */
	struct monitor_observed initial[MONITORS_MAX]; /* as reported by the real node */
	bool injected[MONITORS_MAX];		       /* The scenario makes the monitor fail. */
};

struct simulator {
	const struct config *config;
	const struct simulate_scenario *scenario;
	struct simulate_result *result;
	ha_time now, zero;
	ha_time connected_at; /* Time by which all running nodes reach each other. */
	bool faults_active;   /* Time 0 has passed, so the scenario's faults are in effect. */
	node_mask arbiter_lost, disk_lost;
	uint64_t last_event_us;
	uint64_t retry_at_us; /* When the first retry of a group that has failed is due. */
	uint64_t takeover_us; /* The longest time for which a takeover may log no event. */
	uint64_t wait_us;     /* How much longer to wait for the groups that are down now. */
	TAILQ_HEAD(entries, scheduled_event) entries; /* Sorted by time, then by insertion order. */
	size_t lines_capacity;
	struct core_actions *actions;
	struct durable_state *durable;
	struct sim_node nodes[NODES_MAX];
	struct { /* The quorum disk, which never answers the nodes in `disk_lost`. */
		struct qdisk_heartbeat beats[NODES_MAX];
		struct qdisk_poison_pill orders[NODES_MAX];
		/* The state that each node has written to the disk, or NULL. */
		struct durable_state *states[NODES_MAX];
	} disk;
};

static struct scheduled_event *schedule_event(struct simulator *sim, uint8_t node,
					      const struct core_event *event, uint64_t delay_us)
{
	struct scheduled_event *e = check_alloc(calloc(1, sizeof *e)),
			       *before = TAILQ_LAST(&sim->entries, entries);

	e->node = node;
	e->event = *event;
	e->at = sim->now.us + delay_us;
	while (before && before->at > e->at)
		before = TAILQ_PREV(before, entries, link);
	if (before)
		TAILQ_INSERT_AFTER(&sim->entries, before, e, link);
	else
		TAILQ_INSERT_HEAD(&sim->entries, e, link);
	return e;
}

static void free_scheduled_event(struct scheduled_event *e)
{
	free(e->rows);
	free(e);
}

/* ---- Heartbeats ---- */

static const void *copy_heartbeat_records(void *to, const void *rows, size_t bytes)
{
	return bytes ? memcpy(to, rows, bytes) : to;
}

static void send_heartbeat(struct simulator *sim, uint8_t from)
{
	static const struct core_event event = {.type = CORE_EVENT_HEARTBEAT};
	const struct heartbeat *v = core_build_heartbeat(sim->nodes[from].core, sim->now);
	struct scheduled_event *e =
		schedule_event(sim, from, &event, sim->scenario->times.network_us);

	e->vector = *v;
	e->rows = check_alloc(malloc(sizeof *e->rows));
#define COPY(name, n) \
	e->vector.name = copy_heartbeat_records(e->rows->name, v->name, v->n * sizeof *v->name)
	COPY(desired_groups, n_groups);
	COPY(observed_groups, n_groups);
	COPY(observed_resources, n_resources);
	COPY(desired_nodes, n_nodes);
	COPY(desired_monitors, n_monitors);
	COPY(observed_monitors, n_monitors);
	COPY(fences, n_fences);
	COPY(desired_volumes, n_volumes);
	COPY(observed_volumes, n_volumes);
#undef COPY
}

static bool can_receive_from(const struct simulator *sim, uint8_t node, uint8_t from)
{
	return sim->nodes[node].core && node != from &&
	       !(sim->faults_active && node_mask_has(sim->scenario->cut[node], from));
}

/* ---- Simulated drivers ---- */

/*
 * Schedules the arbiter's reply to a ping. The arbiter replies to the nodes that can reach it in
 * the real cluster, unless the scenario isolates them.
 */
static void simulate_arbiter_ping(struct simulator *sim, uint8_t node, uint32_t operation)
{
	const struct core_event event = {.type = CORE_EVENT_ARBITER,
					 .arbiter = {.asked = sim->now, .operation = operation}};

	if (config_pings_arbiter(sim->config) && ha_time_reached(sim->connected_at, sim->now) &&
	    !node_mask_has(sim->arbiter_lost, node) &&
	    !(sim->faults_active && node_mask_has(sim->scenario->cut_off, node)))
		(void)schedule_event(sim, node, &event, sim->scenario->times.network_us);
}

static bool is_group_running_on(const struct simulator *sim, uint8_t node, uint16_t group)
{
	struct core_group_info info;

	if (!sim->nodes[node].core)
		return false;
	core_get_group_info(sim->nodes[node].core, group, sim->now, &info);
	return info.state == GROUP_ONLINE && info.current == node;
}

/* The storage is assumed to answer at once, and to keep its reservations (L43). */
static void confirm_reservation(struct simulator *sim, uint8_t node, const struct core_action *a)
{
	struct core_event event = {.type = CORE_EVENT_RESERVATION,
				   .reservation = {.resource = a->reservation.resource,
						   .held = true,
						   .sent_at = a->reservation.sent_at}};

	(void)schedule_event(sim, node, &event, 0);
}

/*
 * Schedules the result of a probe for a group's floating IPs. The probe is answered if another node
 * runs the group and neither node is isolated.
 */
static void simulate_address_probe(struct simulator *sim, uint8_t node, const struct core_action *a)
{
	struct core_event event = {
		.type = CORE_EVENT_ADDRESS_PROBED,
		.asked = {a->address_probe.operation, ADDRESS_PROBE_NO_REPLY, NULL}};
	node_mask isolated = sim->faults_active ? sim->scenario->cut_off : 0;

	for (uint8_t n = 0; !a->address_probe.listen && n < sim->config->n_nodes; n++)
		if (n != node && !node_mask_has(isolated, n) && !node_mask_has(isolated, node) &&
		    is_group_running_on(sim, n, a->address_probe.group))
			event.asked.result = ADDRESS_PROBE_REPLIED;
	(void)schedule_event(sim, node, &event, a->address_probe.wait_us);
}

static void simulate_qdisk_write(struct simulator *sim, uint8_t node, const struct core_action *a)
{
	const struct core_event done = {.type = CORE_EVENT_DISK,
					.disk = {.round = a->disk.round, .slots = sim->disk.beats}};
	struct durable_state **state = &sim->disk.states[node];

	if (node_mask_has(sim->disk_lost, node))
		return;
	if (a->disk.state) {
		*state = *state ? *state : check_alloc(malloc(sizeof **state));
		core_get_durable_state(sim->nodes[node].core, *state);
	}
	if (a->disk.command_to < NODES_MAX)
		sim->disk.orders[a->disk.command_to] = a->disk.command;
	if (a->disk.write)
		sim->disk.beats[node] = a->disk.beat;
	schedule_event(sim, node, &done, sim->scenario->times.disk_us)->states =
		a->disk.read_records;
}

/* A present error persists, because it is unknown whether a recovery would repair it. */
static bool is_monitor_failing(const struct simulator *sim, uint8_t node, uint16_t monitor)
{
	return sim->nodes[node].injected[monitor] ||
	       sim->nodes[node].initial[monitor].status == MONITOR_ERROR;
}

/*
 * Schedules the first result of a monitor that has just started. A failing monitor reports after
 * its initial wait and all retries, as the real one would.
 */
static void schedule_monitor_result(struct simulator *sim, uint8_t node, uint16_t monitor)
{
	const struct monitor_config *m = &sim->config->monitors[monitor];
	const struct core_event event = {.type = CORE_EVENT_MONITOR, .monitor.monitor = monitor};
	uint64_t failing = m->first_wait_us + m->retries * m->interval_us;

	if (!is_monitor_failing(sim, node, monitor))
		failing = 0;
	else if (!sim->faults_active) /* The next recovery step belongs in the result. */
		failing += ha_time_since(sim->zero, sim->now) + 1;
	schedule_event(sim, node, &event, failing)->round = sim->nodes[node].round[monitor];
}

static void simulate_resource_op(struct simulator *sim, uint8_t node, const struct core_action *a)
{
	const struct resource_config *r = &sim->config->resources[a->resource.resource];
	const struct simulate_times *times = &sim->scenario->times;
	struct core_event done = {
		.type = CORE_EVENT_RESOURCE_DONE,
		.resource_done = {a->resource.operation, RESOURCE_RESULT_OK, NULL}};

	if (a->type == CORE_ACTION_RESOURCE_START && !r->fip &&
	    sim->nodes[node].start_fails[r->group]) {
		done.resource_done.result = RESOURCE_RESULT_FAILED;
		done.resource_done.text = "the last start of its group on this node failed";
	}
	(void)schedule_event(sim, node, &done, r->fip ? times->address_us : times->program_us);
}

/* Answers the probes that follow maintenance (G37a). A probe that has failed keeps failing. */
static void simulate_resource_probes(struct simulator *sim, uint8_t node, uint16_t group)
{
	for (uint16_t r = 0; r < sim->config->n_resources; r++) {
		const struct core_event stopped = {.type = CORE_EVENT_UNMANAGED,
						   .unmanaged = {r, UNMANAGED_NONE, NULL}};

		if (sim->config->resources[r].group == group &&
		    !node_mask_has(core_get_failed_probes(sim->nodes[node].core, r), node))
			(void)schedule_event(sim, node, &stopped, 0);
	}
}

static void add_event_to_result(struct simulator *sim, const struct event *event)
{
	struct simulate_result *a = sim->result;

	sim->last_event_us = sim->now.us;
	if (!sim->faults_active)
		return;
	/* The first retry shows whether the group recovers without an administrator (G20). */
	if (event->id == EVENT_GROUP_RETRY_WAIT && event->arg[1] == 0 &&
	    a->before[event->group] != NODE_NONE)
		sim->retry_at_us = sim->now.us + event->arg[0];
	if (a->n == sim->lines_capacity) {
		sim->lines_capacity = sim->lines_capacity ? 2 * sim->lines_capacity : 128;
		a->lines =
			check_alloc(reallocarray(a->lines, sim->lines_capacity, sizeof *a->lines));
	}
	a->lines[a->n++] = (struct simulate_line){ha_time_since(sim->now, sim->zero), *event};
}

static void power_off_node(struct simulator *sim, uint8_t node)
{
	sim->nodes[node].core = core_free(sim->nodes[node].core);
}

static void simulate_state_write(struct simulator *sim, uint8_t node)
{
	struct core_event done = {.type = CORE_EVENT_PERSISTED};

	core_get_durable_state(sim->nodes[node].core, sim->durable);
	done.persisted.generation = sim->durable->generation;
	(void)schedule_event(sim, node, &done, sim->scenario->times.disk_us);
}

/*
 * A fence device works unless its last check has failed, or its agent cannot confirm a node that is
 * already off (X26). A node that is powered on again does not rejoin.
 */
static void simulate_fence_operation(struct simulator *sim, uint8_t node,
				     const struct core_action *a)
{
	struct core_event done = {.type = CORE_EVENT_FENCE_DONE,
				  .fence_done = {a->fence.operation, RESOURCE_RESULT_OK, NULL}};
	bool off = a->fence.command == FENCE_COMMAND_OFF;

	if (a->fence.command == FENCE_COMMAND_ON_IF_OFF)
		return;
	if (off && node_mask_has(sim->scenario->down, a->fence.target) &&
	    fence_level_blind_device(sim->config, a->fence.target, a->fence.level)) {
		done.fence_done.result = RESOURCE_RESULT_FAILED;
		done.fence_done.text = "the agent cannot confirm a machine that is already off; "
				       "use 'holdfast fence confirm'";
	}
	schedule_event(sim, node, &done, sim->scenario->times.fence_us)->target =
		off ? a->fence.target : (uint8_t)NODE_NONE;
}

/*
 * Simulates one action requested by a node's state machine. Returns false if the action takes the
 * node down; the caller then drops its remaining actions.
 */
static bool execute_core_action(struct simulator *sim, uint8_t node, const struct core_action *a)
{
	const struct simulate_times *times = &sim->scenario->times;
	struct core_event done;

	switch (a->type) {
	case CORE_ACTION_SEND:
		send_heartbeat(sim, node);
		simulate_arbiter_ping(sim, node, 0);
		break;
	case CORE_ACTION_READ_RESERVATION:
		confirm_reservation(sim, node, a);
		break;
	case CORE_ACTION_PING:
		simulate_arbiter_ping(sim, node, a->ping.operation);
		break;
	case CORE_ACTION_PERSIST:
		simulate_state_write(sim, node);
		break;
	case CORE_ACTION_RESOURCE_START:
	case CORE_ACTION_RESOURCE_STOP:
		simulate_resource_op(sim, node, a);
		break;
	case CORE_ACTION_EVENT:
		add_event_to_result(sim, &a->event);
		if (a->event.id == EVENT_GROUP_RECHECK)
			simulate_resource_probes(sim, node, a->event.group);
		break;
	case CORE_ACTION_SCRIPT:
		done = (struct core_event){.type = CORE_EVENT_SCRIPT_DONE,
					   .script_done = {a->script.operation, true, NULL}};
		(void)schedule_event(sim, node, &done, times->program_us);
		break;
	case CORE_ACTION_MONITOR:
		sim->nodes[node].round[a->monitor.monitor]++;
		if (a->monitor.run)
			schedule_monitor_result(sim, node, a->monitor.monitor);
		break;
	case CORE_ACTION_POWER:
		if (a->power.action == FINAL_SHUTDOWN || a->power.action == FINAL_REBOOT ||
		    a->power.action == FINAL_PANIC)
			return false;
		break;
	case CORE_ACTION_FENCE:
		simulate_fence_operation(sim, node, a);
		break;
	case CORE_ACTION_PROBE_ADDRESS:
		simulate_address_probe(sim, node, a);
		break;
	case CORE_ACTION_DISK:
		simulate_qdisk_write(sim, node, a);
		break;
	case CORE_ACTION_RESOURCE_KILL: /* operations never hang here, so ignore it */
	case CORE_ACTION_FENCE_CANCEL:
	case CORE_ACTION_PROBE_CANCEL:
	case CORE_ACTION_LEASE:
	case CORE_ACTION_DELEGATE:
	case CORE_ACTION_REPLY:
	case CORE_ACTION_LEFT:
	case CORE_ACTION_RATIO:
	case CORE_ACTION_CONFIG:
	case CORE_ACTION_VOLUME:
	case CORE_ACTION_SITE:
	case CORE_ACTION_PROBE:
	case CORE_ACTION_OFFER_SNAPSHOT:
	case CORE_ACTION_FETCH_SNAPSHOT:
	case CORE_ACTION_TYPE_COUNT_:
	default:
		break;
	}
	return true;
}

static void feed_event_to_core(struct simulator *sim, uint8_t node, const struct core_event *event)
{
	if (!sim->nodes[node].core)
		return;
	core_step(sim->nodes[node].core, event, sim->now, sim->actions);
	for (size_t i = 0; i < sim->actions->n; i++) {
		if (execute_core_action(sim, node, &sim->actions->action[i]))
			continue;
		power_off_node(sim, node);
		return;
	}
}

static void deliver_monitor_result(struct simulator *sim, struct scheduled_event *e)
{
	uint16_t monitor = e->event.monitor.monitor;
	const struct monitor_config *m = &sim->config->monitors[monitor];
	const uint64_t *round = &sim->nodes[e->node].round[monitor];
	bool bad = is_monitor_failing(sim, e->node, monitor);

	if (e->round != *round)
		return;
	e->event.monitor.status = bad ? MONITOR_ERROR : MONITOR_NORMAL;
	e->event.monitor.text = bad ? "simulated failure" : NULL;
	feed_event_to_core(sim, e->node, &e->event);
	if (bad && sim->nodes[e->node].core && e->round == *round) /* The monitor keeps failing. */
		schedule_event(sim, e->node, &e->event, (m->retries + 1) * m->interval_us)->round =
			*round;
}

static void deliver_heartbeat(struct simulator *sim, struct scheduled_event *e)
{
	e->event.heartbeat.heartbeat = &e->vector;
	for (uint8_t n = 0; n < sim->config->n_nodes; n++)
		for (uint8_t k = 0; k < sim->config->n_links && can_receive_from(sim, n, e->node);
		     k++) {
			e->event.heartbeat.link = k;
			feed_event_to_core(sim, n, &e->event);
		}
}

static void deliver_qdisk_read(struct simulator *sim, struct scheduled_event *e)
{
	struct core_event rows = {.type = CORE_EVENT_DISK_RECORDS};

	for (uint8_t n = 0; n < sim->config->n_nodes && e->states; n++) {
		rows.disk_records.state = sim->disk.states[n];
		if (n != e->node && sim->disk.states[n])
			feed_event_to_core(sim, e->node, &rows);
	}
	e->event.disk.poison_pill = sim->disk.orders[e->node];
	feed_event_to_core(sim, e->node, &e->event);
}

static void dispatch_scheduled_event(struct simulator *sim, struct scheduled_event *e)
{
	if (e->event.type == CORE_EVENT_HEARTBEAT) {
		deliver_heartbeat(sim, e);
	} else if (e->event.type == CORE_EVENT_MONITOR) {
		deliver_monitor_result(sim, e);
	} else if (e->event.type == CORE_EVENT_DISK) {
		deliver_qdisk_read(sim, e);
	} else {
		/* The target is powered off only if the node that fences it is still running. */
		if (e->event.type == CORE_EVENT_FENCE_DONE && sim->nodes[e->node].core &&
		    e->target != NODE_NONE)
			power_off_node(sim, e->target);
		feed_event_to_core(sim, e->node, &e->event);
	}
}

/* ---- Advancing the virtual clock ---- */

static uint8_t find_next_core_deadline(const struct simulator *sim, ha_time *ret_at)
{
	uint8_t best = NODE_NONE;

	*ret_at = HA_TIME_NEVER;
	for (uint8_t n = 0; n < sim->config->n_nodes; n++) {
		ha_time at;

		if (!sim->nodes[n].core)
			continue;
		at = core_next_deadline(sim->nodes[n].core);
		if (best == NODE_NONE || at.us < ret_at->us) {
			best = n;
			*ret_at = at;
		}
	}
	return best;
}

/* Processes one event or timer that is due by `until`. Returns false if there is none. */
static bool process_next_event(struct simulator *sim, ha_time until)
{
	static const struct core_event tick = {.type = CORE_EVENT_TICK};
	ha_time at;
	uint8_t node = find_next_core_deadline(sim, &at);
	struct scheduled_event *e = TAILQ_FIRST(&sim->entries);

	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): TAILQ_REMOVE() updates the head */
	if (e && e->at <= at.us) {
		if (e->at > until.us)
			return false;
		TAILQ_REMOVE(&sim->entries, e, link);
		sim->now = ha_time_max(sim->now, (ha_time){e->at});
		dispatch_scheduled_event(sim, e);
		free_scheduled_event(e);
		return true;
	}
	if (node == NODE_NONE || at.us > until.us)
		return false;
	sim->now = ha_time_max(sim->now, at);
	feed_event_to_core(sim, node, &tick);
	return true;
}

static void advance_clock_until(struct simulator *sim, ha_time until)
{
	while (process_next_event(sim, until))
		;
	sim->now = ha_time_max(sim->now, until);
}

/*
 * Returns the node on which the group is online, according to that node's own state, or NODE_NONE.
 */
static uint8_t find_node_where_group_is_online(const struct simulator *sim, uint16_t group)
{
	for (uint8_t n = 0; n < sim->config->n_nodes; n++)
		if (is_group_running_on(sim, n, group))
			return n;
	return NODE_NONE;
}

static void update_group_outages(struct simulator *sim)
{
	struct simulate_result *a = sim->result;

	sim->wait_us = 0;
	for (uint16_t g = 0; g < sim->config->n_groups; g++) {
		const struct group_config *group = &sim->config->groups[g];
		uint64_t delay_us = group->failover_delay_us +
				    (group->start_wait_continue ? group->start_wait_us : 0);

		a->after[g] = find_node_where_group_is_online(sim, g);
		if (a->after[g] == NODE_NONE && a->before[g] != NODE_NONE)
			sim->wait_us = MAX(sim->wait_us, sim->takeover_us + delay_us);
		if (a->after[g] == NODE_NONE)
			a->outage_us[g] = UINT64_MAX;
		else if (a->outage_us[g] == UINT64_MAX)
			a->outage_us[g] = ha_time_since(sim->now, sim->zero);
	}
}

/*
 * Marks the groups that have ended up on a node that clients cannot reach, which can happen if no
 * other node is eligible (G16, A24).
 */
static void mark_unreachable_groups(struct simulator *sim)
{
	struct simulate_result *a = sim->result;
	struct core_group_info info;

	for (uint16_t g = 0; g < sim->config->n_groups; g++) {
		if (a->after[g] == NODE_NONE || !sim->nodes[a->after[g]].core)
			continue;
		core_get_group_info(sim->nodes[a->after[g]].core, g, sim->now, &info);
		a->unreachable[g] = info.unmet_prereq[a->after[g]] == PREREQ_NO_LINK;
		if (a->unreachable[g])
			a->outage_us[g] = UINT64_MAX;
	}
}

/*
 * Submits the scenario's group commands to the first running node. Any node will do, because
 * commands are forwarded to the coordinator.
 */
static void submit_group_commands(struct simulator *sim)
{
	const struct simulate_scenario *q = sim->scenario;
	uint8_t node = 0;

	while (node < sim->config->n_nodes && !sim->nodes[node].core)
		node++;
	for (uint8_t i = 0; i < q->n_commands && node < sim->config->n_nodes; i++) {
		const struct core_event request = {.type = CORE_EVENT_REQUEST,
						   .request = {.kind = q->command[i].kind,
							       .target = q->command[i].node,
							       .group = q->command[i].group}};

		feed_event_to_core(sim, node, &request);
	}
}

/* Returns the node on which the monitor is active, or else the first node of its list. */
static uint8_t find_monitor_node(const struct simulator *sim, uint16_t monitor)
{
	for (uint8_t n = 0; n < sim->config->n_nodes; n++) {
		uint8_t status = sim->nodes[n].initial[monitor].status;

		if (status != MONITOR_OFFLINE && status != MONITOR_UNUSED)
			return n;
	}
	return (uint8_t)node_mask_first(sim->config->monitors[monitor].nodes);
}

static void inject_scenario_faults(struct simulator *sim)
{
	static const struct core_event leave = {.type = CORE_EVENT_LEAVE};
	const struct simulate_scenario *q = sim->scenario;
	unsigned int n;

	for (uint16_t g = 0; g < sim->config->n_groups; g++)
		sim->result->before[g] = find_node_where_group_is_online(sim, g);
	sim->faults_active = true;
	sim->last_event_us = sim->now.us;
	node_mask_for_each (n, q->down)
		power_off_node(sim, (uint8_t)n);
	node_mask_for_each (n, q->leave)
		feed_event_to_core(sim, (uint8_t)n, &leave);
	for (uint8_t i = 0; i < q->n_fails; i++) {
		uint16_t monitor = q->fail[i].monitor;

		n = q->fail[i].node == NODE_NONE ? find_monitor_node(sim, monitor)
						 : q->fail[i].node;
		if (n >= NODES_MAX)
			continue;
		sim->nodes[n].injected[monitor] = true;
		schedule_monitor_result(sim, (uint8_t)n, monitor);
	}
	submit_group_commands(sim);
	update_group_outages(sim);
}

/* Returns whether the monitor has already had all its effects on the node before time 0. */
static bool is_recovery_over(const struct simulator *sim, uint8_t node, uint16_t monitor)
{
	const struct monitor_observed *observed = &sim->nodes[node].initial[monitor];

	return observed->status == MONITOR_ERROR &&
	       (observed->final || sim->config->monitors[monitor].gate);
}

static uint64_t get_required_quiet_time_us(const struct simulator *sim)
{
	uint64_t us =
		QUIET_ROUNDS * sim->config->timing.timeout_us + sim->scenario->times.program_us;

	for (uint16_t m = 0; m < sim->config->n_monitors; m++) {
		const struct monitor_config *c = &sim->config->monitors[m];
		uint64_t round = c->first_wait_us + (c->retries + 1U) * c->interval_us;

		for (uint8_t n = 0; n < sim->config->n_nodes; n++)
			if (is_monitor_failing(sim, n, m) && !is_recovery_over(sim, n, m) &&
			    us < 2 * round)
				us = 2 * round;
	}
	return us;
}

static void run_until_stable(struct simulator *sim)
{
	ha_time end = ha_time_add(sim->zero, sim->scenario->horizon_us);
	uint64_t quiet = get_required_quiet_time_us(sim);

	for (;;) {
		ha_time quiet_since = {MAX(sim->last_event_us, sim->retry_at_us)};
		ha_time until = ha_time_add(quiet_since, quiet + sim->wait_us);

		sim->result->settled = until.us <= end.us;
		if (!process_next_event(sim, ha_time_min(until, end)))
			break;
		update_group_outages(sim);
	}
	sim->result->end_us = ha_time_since(sim->now, sim->zero);
}

/* ---- Creating and freeing the simulator ---- */

static int create_node_cores(struct simulator *sim, const struct cluster_snapshot *seed)
{
	_cleanup_free_ struct core_config *config = check_alloc(calloc(1, sizeof *config));
	struct heartbeat own;
	unsigned int old;
	int r = -EINVAL;

	node_mask_for_each (old, seed->up) {
		struct connectivity links = heartbeat_connectivity(&seed->headers[old]);
		int found = config_find_node(sim->config, seed->config.nodes[old].name);
		uint8_t n = (uint8_t)found;

		if (found < 0)
			continue;
		config_to_core(sim->config, n, config);
		/* A simulated core assumes that the lease filter is active. */
		if (sim->config->kernel_support == KERNEL_SUPPORT_OFF)
			for (uint16_t g = 0; g < config->n_groups; g++)
				config->groups[g].park_timeout_us = 0;
		r = core_new_simulated(config, seed, sim->now, &sim->nodes[n].core);
		if (r < 0)
			break;
		(void)core_get_report(sim->nodes[n].core, n, &own);
		sim->takeover_us =
			MAX(sim->takeover_us,
			    (config->lease_us + config->disk_timeout_us) *
					    (own.header.cluster.ratio ?: 1) +
				    config->lease_margin_us + config->fence_grace_us +
				    config->fence_priority_us + config->nodes[n].fence_delay_us);
		memcpy(sim->nodes[n].initial, own.observed_monitors,
		       own.n_monitors * sizeof *own.observed_monitors);
		for (uint16_t g = 0; g < own.n_groups; g++)
			sim->nodes[n].start_fails[g] =
				group_last_start_failed(&own.observed_groups[g]);
		if (links.arbiter == ARBITER_REACH_LOST)
			sim->arbiter_lost |= node_bit(n);
		if (seed->config.disk_timeout_us &&
		    (links.slow_disk || !seed->headers[old].qdisk_ok))
			sim->disk_lost |= node_bit(n);
	}
	return r;
}

static void simulator_free(struct simulator *sim)
{
	struct scheduled_event *e;

	while ((e = TAILQ_FIRST(&sim->entries))) {
		TAILQ_REMOVE(&sim->entries, e, link);
		free_scheduled_event(e);
	}
	for (uint8_t n = 0; n < NODES_MAX; n++) {
		sim->nodes[n].core = core_free(sim->nodes[n].core);
		free(sim->disk.states[n]);
	}
	free(sim->actions);
	free(sim->durable);
	free(sim);
}

int simulate_run_scenario(const struct config *config, const struct cluster_snapshot *seed,
			  const struct simulate_scenario *scenario, struct simulate_result *ret)
{
	struct simulator *sim = check_alloc(calloc(1, sizeof *sim));
	int r;

	*sim = (struct simulator){.config = config,
				  .scenario = scenario,
				  .result = ret,
				  .now = {USEC_PER_SEC * 3600},
				  .actions = check_alloc(calloc(1, sizeof *sim->actions)),
				  .durable = check_alloc(calloc(1, sizeof *sim->durable))};
	sim->connected_at = sim->now;
	if (node_mask_count(seed->up) > 1)
		sim->connected_at =
			ha_time_add(sim->now, CONNECT_HEARTBEATS * config->timing.interval_us);
	TAILQ_INIT(&sim->entries);
	*ret = (struct simulate_result){0};
	r = create_node_cores(sim, seed);
	if (r >= 0) {
		sim->zero = ha_time_add(sim->now, WARMUP_HEARTBEATS * config->timing.interval_us);
		advance_clock_until(sim, sim->zero);
		inject_scenario_faults(sim);
		run_until_stable(sim);
		mark_unreachable_groups(sim);
		for (uint8_t n = 0; n < config->n_nodes; n++)
			ret->up |= sim->nodes[n].core ? node_bit(n) : 0;
	}
	simulator_free(sim);
	return r;
}
