/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Converts the daemon's status reply into the initial state of the simulated nodes. */
#include "include/status.h"
#include "cli/simulate/simulate.h"

#include <string.h>

#define SEED_EPOCH   1000
#define SEED_ATTEMPT 1

struct reader {
	const struct config *config;
	struct core_sim_state *seed;
};

/* Returns the field clamped to 0..`max`, or 0 if it is not a number. */
static uint8_t get_clamped_u8(const json_t *object, const char *key, uint8_t max)
{
	json_int_t n = field_get_int(object, key);

	return n < 0 ? 0 : n > max ? max : (uint8_t)n;
}

/* Maps a state name to a value. The last entry has no name and gives the default. */
struct state_mapping {
	const char *name;
	uint8_t value;
};

static uint8_t map_state_name(const struct state_mapping *table, const char *name)
{
	while (table->name && strcmp(table->name, name) != 0)
		table++;
	return table->value;
}

/* Returns NODE_NONE for null or for a name that is not in this configuration. */
static uint8_t find_node_index(const struct reader *r, const char *name)
{
	int n = config_find_node(r->config, name);

	return n < 0 ? NODE_NONE : (uint8_t)n;
}

static node_mask names_to_node_mask(const struct reader *r, const json_t *names)
{
	node_mask mask = 0;
	const json_t *name;
	size_t i;

	json_array_foreach (names, i, name) {
		uint8_t n =
			find_node_index(r, json_string_value(name) ? json_string_value(name) : "");

		mask |= n == NODE_NONE ? 0 : node_bit(n);
	}
	return mask;
}

/* ---- Nodes and membership ---- */

static void load_node_states(struct reader *r, const json_t *status)
{
	/*
	 * A node whose daemon is unresponsive ("stalled") counts as up, on the assumption that the
	 * daemon will resume.
	 */
	static const struct state_mapping up[] = {{"member", 1},      {"stalled", 1},
						  {"reachable", 1},   {"isolated", 1},
						  {"quarantined", 1}, {NULL, 0}};
	static const struct state_mapping offline[] = {{"stopped", 1}, {"stopping", 1}, {NULL, 0}};
	const json_t *server;

	field_each (server, status, "nodes") {
		uint8_t n = find_node_index(r, field_get_string(server, "name"));

		if (n == NODE_NONE)
			continue; /* The node is not in the simulated configuration. */
		if (field_get_bool(server, "self") ||
		    map_state_name(up, field_get_string(server, "state")))
			r->seed->up |= node_bit(n);
		if (map_state_name(offline, field_get_string(server, "mode")))
			r->seed->offline |= node_bit(n);
		r->seed->standby |= field_get_bool(server, "standby") ? node_bit(n) : 0;
		r->seed->maintenance |= field_get_bool(server, "maintenance") ? node_bit(n) : 0;
		if (field_equals(server, "arbiter", "lost"))
			r->seed->arbiter_lost |= node_bit(n);
		if (field_equals(server, "disk_status", "Error") ||
		    field_get_bool(server, "disk_slow"))
			r->seed->disk_lost |= node_bit(n);
		if (json_is_false(json_object_get(server, "fenceable")))
			r->seed->unfenceable |= node_bit(n);
	}
}

static void load_membership_view(struct reader *r, const json_t *status)
{
	const json_t *view = json_object_get(status, "view");
	struct view *v = &r->seed->view;

	v->epoch = SEED_EPOCH;
	v->members = names_to_node_mask(r, json_object_get(view, "members")) & r->seed->up;
	v->coordinator = find_node_index(r, field_get_string(view, "coordinator"));
	if (v->members &&
	    (v->coordinator == NODE_NONE || !node_mask_has(v->members, v->coordinator)))
		v->coordinator = (uint8_t)node_mask_first(v->members);
}

static void load_cluster_mode(struct reader *r, const json_t *status)
{
	struct cluster_desired *c = &r->seed->cluster;
	json_int_t ratio = field_get_int(status, "ratio");
	json_int_t left = field_get_int(status, "ratio_left_us");

	c->mode = strcmp(field_get_string(status, "mode"), "maintenance") == 0 ? CLUSTER_SUSPENDED
									       : CLUSTER_RUN;
	c->ratio = ratio > 1 && ratio <= RATIO_MAX && left > 0 ? (uint16_t)ratio : 1;
	r->seed->ratio_left_us = c->ratio > 1 ? (uint64_t)left : 0;
}

/* ---- groups ---- */

static void load_resource_state(struct reader *r, const json_t *resource, uint16_t index)
{
	/*
	 * The status omits operations in progress, so a pending start or stop is simulated from its
	 * beginning.
	 */
	static const struct state_mapping states[] = {
		{"Online", RESOURCE_ONLINE},
		{"Offline", RESOURCE_OFFLINE},
		{"Online Pending", RESOURCE_OFFLINE},
		{"Offline Pending", RESOURCE_ONLINE},
		{"Online Failure", RESOURCE_START_FAILED},
		{"Offline Failure", RESOURCE_STOP_FAILED},
		{NULL, RESOURCE_UNKNOWN},
	};
	uint16_t group = r->config->resources[index].group, first = index;
	const json_t *server;

	while (first > 0 && r->config->resources[first - 1].group == group)
		first--;
	if (field_get_bool(resource, "stopped"))
		r->seed->desired_groups[group].stopped[(index - first) / 8] |=
			(uint8_t)(1U << (index - first) % 8);
	field_each (server, resource, "nodes") {
		uint8_t n = find_node_index(r, field_get_string(server, "node"));

		if (n != NODE_NONE)
			r->seed->resource_states[n][index] =
				map_state_name(states, field_get_string(server, "status"));
	}
}

static void load_unmet_prerequisites(struct reader *r, const json_t *group, uint16_t g)
{
	const json_t *row;

	field_each (row, group, "unmet_prerequisites") {
		uint8_t n = find_node_index(r, field_get_string(row, "node"));

		for (unsigned int o = 0; n != NODE_NONE && o < PREREQ_COUNT_; o++)
			if (strcmp(field_get_string(row, "reason"),
				   unmet_prereq_to_string((enum unmet_prereq)o)) == 0)
				r->seed->observed_groups[n][g].unmet_prereq = (uint8_t)o;
	}
}

static void load_group_state(struct reader *r, const json_t *group, uint16_t g)
{
	struct group_desired *row = &r->seed->desired_groups[g];
	node_mask failed = names_to_node_mask(r, json_object_get(group, "failed_on"));
	node_mask stale = names_to_node_mask(r, json_object_get(group, "stale_on"));
	uint8_t current = find_node_index(r, field_get_string(group, "current"));
	bool pending = strstr(field_get_string(group, "status"), "Pending") != NULL;

	row->target_state = strcmp(field_get_string(group, "target_state"), "offline") == 0
				    ? TARGET_OFFLINE
				    : TARGET_ONLINE;
	row->owner = find_node_index(r, field_get_string(group, "owner"));
	row->failovers = get_clamped_u8(group, "failovers", UINT8_MAX - 1);
	row->maintenance = field_get_bool(group, "maintenance");
	row->cause = CAUSE_NONE;
	for (unsigned int c = 0; c < CAUSE_COUNT_; c++)
		if (strcmp(field_get_string(group, "cause"),
			   placement_cause_to_string((enum placement_cause)c)) == 0)
			row->cause = (uint8_t)c;
	for (uint8_t n = 0; n < r->config->n_nodes; n++) {
		struct group_observed *a = &r->seed->observed_groups[n][g];

		if (n == current)
			a->state = pending ? GROUP_STARTING : GROUP_ONLINE;
		a->failed_attempt = node_mask_has(failed, n) ? SEED_ATTEMPT : 0;
	}
	load_unmet_prerequisites(r, group, g);
	for (uint8_t n = 0; n < r->config->n_nodes; n++)
		if (n != current && node_mask_has(stale, n))
			r->seed->observed_groups[n][g].unmet_prereq = PREREQ_MISSING;
}

/*
 * Sets default states. The defaults remain in effect for groups and resources that are new in the
 * simulated configuration, and for anything that the status reply does not include.
 */
static void set_default_states(struct reader *r)
{
	for (uint16_t g = 0; g < r->config->n_groups; g++) {
		struct group_desired *row = &r->seed->desired_groups[g];

		row->target_state = r->config->groups[g].autostart ? TARGET_ONLINE : TARGET_OFFLINE;
		row->owner = row->target = NODE_NONE;
		row->attempt = SEED_ATTEMPT;
		for (uint8_t n = 0; n < NODES_MAX; n++)
			r->seed->observed_groups[n][g].state = GROUP_OFFLINE;
	}
	for (uint8_t n = 0; n < NODES_MAX; n++)
		for (uint16_t i = 0; i < RESOURCES_MAX; i++)
			r->seed->resource_states[n][i] = RESOURCE_OFFLINE;
}

/* ---- monitors ---- */

static void load_monitor_state(struct reader *r, const json_t *monitor, uint16_t m)
{
	static const struct state_mapping states[] = {
		{"Normal", MONITOR_NORMAL},   {"Caution", MONITOR_CAUTION},
		{"Error", MONITOR_ERROR},     {"Suspend", MONITOR_SUSPENDED},
		{"Offline", MONITOR_OFFLINE}, {NULL, MONITOR_UNUSED},
	};
	const json_t *server;

	field_each (server, monitor, "nodes") {
		uint8_t n = find_node_index(r, field_get_string(server, "node"));

		if (n == NODE_NONE)
			continue;
		r->seed->observed_monitors[n][m] = (struct monitor_observed){
			.status = map_state_name(states, field_get_string(server, "status")),
			.restarts = get_clamped_u8(server, "restarts", UINT8_MAX),
			.failovers = get_clamped_u8(server, "failovers", UINT8_MAX),
			.final = field_get_bool(server, "final"),
		};
		if (field_get_bool(server, "suspended"))
			r->seed->desired_monitors[m].suspended |= node_bit(n);
		if (field_get_bool(server, "failing"))
			r->seed->desired_monitors[m].failing |= node_bit(n);
	}
}

const char *simulate_load_status(const struct config *config, const json_t *status,
				 struct core_sim_state *ret)
{
	static const struct {
		const char *list;
		enum config_section section;
		void (*read)(struct reader *r, const json_t *object, uint16_t index);
	} lists[] = {
		{"groups", CONFIG_GROUP, load_group_state},
		{"resources", CONFIG_RESOURCE, load_resource_state},
		{"monitors", CONFIG_MONITOR, load_monitor_state},
	};
	struct reader r = {.config = config, .seed = ret};
	const json_t *object;
	size_t k;

	memset(ret, 0, sizeof *ret);
	set_default_states(&r);
	load_node_states(&r, status);
	load_membership_view(&r, status);
	load_cluster_mode(&r, status);
	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		json_array_foreach (json_object_get(status, lists[i].list), k, object) {
			int index = config_find_object(config, lists[i].section,
						       field_get_string(object, "name"));

			if (index >= 0)
				lists[i].read(&r, object, (uint16_t)index);
		}
	if (!json_is_object(status))
		return "status: not an object";
	if (!ret->up)
		return "status.nodes: no node of the configuration is up";
	if (!ret->view.members)
		return "the queried node has no quorum, so it cannot start groups. Query a "
		       "cluster member with --host NODE";
	return NULL;
}
