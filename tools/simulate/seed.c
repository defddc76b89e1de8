/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From what a status tells to a state that cores can go on from. */
#include "include/status.h"
#include "tools/simulate/simulate.h"

#include <string.h>

#define SEED_EPOCH   1000
#define SEED_ATTEMPT 1

struct reader {
	const struct config *config;
	struct core_seed *seed;
};

/* At most `max`; 0 for what is no number. */
static uint8_t small(const json_t *object, const char *key, uint8_t max)
{
	json_int_t n = field_integer(object, key);

	return n < 0 ? 0 : n > max ? max : (uint8_t)n;
}

/* What a word of the status means here; the last row, without a word, is for all others. */
struct word {
	const char *word;
	uint8_t value;
};

static uint8_t meaning(const struct word *words, const char *word)
{
	while (words->word && strcmp(words->word, word) != 0)
		words++;
	return words->value;
}

/* NODE_NONE for null or a name that this configuration does not have. */
static uint8_t node_of(const struct reader *r, const char *name)
{
	int n = config_find_node(r->config, name);

	return n < 0 ? NODE_NONE : (uint8_t)n;
}

static node_mask nodes_of(const struct reader *r, const json_t *names)
{
	node_mask mask = 0;
	const json_t *name;
	size_t i;

	json_array_foreach (names, i, name) {
		uint8_t n = node_of(r, json_string_value(name) ? json_string_value(name) : "");

		mask |= n == NODE_NONE ? 0 : node_bit(n);
	}
	return mask;
}

/* ---- servers and view ---- */

static void read_servers(struct reader *r, const json_t *status)
{
	/* The agent of one that is stalled is there: in what is tried, it goes on. */
	static const struct word up[] = {{"member", 1},	  {"stalled", 1},     {"heard", 1},
					 {"isolated", 1}, {"quarantined", 1}, {NULL, 0}};
	static const struct word offline[] = {{"stopped", 1}, {"stopping", 1}, {NULL, 0}};
	const json_t *server;

	field_each (server, status, "servers") {
		uint8_t n = node_of(r, field_string(server, "name"));

		if (n == NODE_NONE)
			continue; /* not in the configuration that is tried */
		if (field_bool(server, "self") || meaning(up, field_string(server, "state")))
			r->seed->up |= node_bit(n);
		if (meaning(offline, field_string(server, "mode")))
			r->seed->offline |= node_bit(n);
		if (field_is(server, "arbiter", "lost"))
			r->seed->arbiter_lost |= node_bit(n);
	}
}

static void read_view(struct reader *r, const json_t *status)
{
	const json_t *view = json_object_get(status, "view");
	struct view *v = &r->seed->view;

	v->epoch = SEED_EPOCH;
	v->members = nodes_of(r, json_object_get(view, "members")) & r->seed->up;
	v->coordinator = node_of(r, field_string(view, "coordinator"));
	if (v->members &&
	    (v->coordinator == NODE_NONE || !node_mask_has(v->members, v->coordinator)))
		v->coordinator = (uint8_t)node_mask_first(v->members);
}

static void read_cluster(struct reader *r, const json_t *status)
{
	struct cluster_intent *c = &r->seed->cluster;
	json_int_t ratio = field_integer(status, "ratio");
	json_int_t left = field_integer(status, "ratio_left_us");

	c->mode = strcmp(field_string(status, "mode"), "suspended") == 0 ? CLUSTER_SUSPENDED
									 : CLUSTER_RUN;
	c->ratio = ratio > 1 && ratio <= RATIO_MAX && left > 0 ? (uint16_t)ratio : 1;
	r->seed->ratio_left_us = c->ratio > 1 ? (uint64_t)left : 0;
}

/* ---- groups ---- */

static void read_resource(struct reader *r, const json_t *resource, uint16_t index)
{
	/* Operations in progress are not told: a half started resource is started again, a half
	 * stopped one stopped again. */
	static const struct word states[] = {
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
	if (field_bool(resource, "stopped"))
		r->seed->group_intents[group].stopped[(index - first) / 8] |=
			(uint8_t)(1U << (index - first) % 8);
	field_each (server, resource, "servers") {
		uint8_t n = node_of(r, field_string(server, "server"));

		if (n != NODE_NONE)
			r->seed->resource_states[n][index] =
				meaning(states, field_string(server, "status"));
	}
}

static void read_obstacles(struct reader *r, const json_t *group, uint16_t g)
{
	const json_t *row;

	field_each (row, group, "obstacles") {
		uint8_t n = node_of(r, field_string(row, "server"));

		for (unsigned int o = 0; n != NODE_NONE && o < OBSTACLE_COUNT_; o++)
			if (strcmp(field_string(row, "what"),
				   group_obstacle_to_string((enum group_obstacle)o)) == 0)
				r->seed->group_actuals[n][g].obstacle = (uint8_t)o;
	}
}

static void read_group(struct reader *r, const json_t *group, uint16_t g)
{
	struct group_intent *row = &r->seed->group_intents[g];
	node_mask failed = nodes_of(r, json_object_get(group, "failed_on"));
	uint8_t current = node_of(r, field_string(group, "current"));
	bool pending = strstr(field_string(group, "status"), "Pending") != NULL;

	row->wanted = strcmp(field_string(group, "wanted"), "offline") == 0 ? WANTED_OFFLINE
									    : WANTED_ONLINE;
	row->owner = node_of(r, field_string(group, "owner"));
	row->failovers = small(group, "failovers", UINT8_MAX - 1);
	row->cause = CAUSE_NONE;
	for (unsigned int c = 0; c < CAUSE_COUNT_; c++)
		if (strcmp(field_string(group, "cause"),
			   intent_cause_to_string((enum intent_cause)c)) == 0)
			row->cause = (uint8_t)c;
	for (uint8_t n = 0; n < r->config->n_nodes; n++) {
		struct group_actual *a = &r->seed->group_actuals[n][g];

		if (n == current)
			a->state = pending ? GROUP_STARTING : GROUP_ONLINE;
		a->failed_attempt = node_mask_has(failed, n) ? SEED_ATTEMPT : 0;
	}
	read_obstacles(r, group, g);
}

/* Of groups and resources that the cluster does not know yet, and what the status does not tell. */
static void fill(struct reader *r)
{
	for (uint16_t g = 0; g < r->config->n_groups; g++) {
		struct group_intent *row = &r->seed->group_intents[g];

		row->wanted = r->config->groups[g].autostart ? WANTED_ONLINE : WANTED_OFFLINE;
		row->owner = row->target = NODE_NONE;
		row->attempt = SEED_ATTEMPT;
		for (uint8_t n = 0; n < NODES_MAX; n++)
			r->seed->group_actuals[n][g].state = GROUP_OFFLINE;
	}
	for (uint8_t n = 0; n < NODES_MAX; n++)
		for (uint16_t i = 0; i < RESOURCES_MAX; i++)
			r->seed->resource_states[n][i] = RESOURCE_OFFLINE;
}

/* ---- monitors ---- */

static void read_monitor(struct reader *r, const json_t *monitor, uint16_t m)
{
	static const struct word states[] = {
		{"Normal", MONITOR_NORMAL},   {"Caution", MONITOR_CAUTION},
		{"Error", MONITOR_ERROR},     {"Suspend", MONITOR_SUSPENDED},
		{"Offline", MONITOR_OFFLINE}, {NULL, MONITOR_UNUSED},
	};
	const json_t *server;

	field_each (server, monitor, "servers") {
		uint8_t n = node_of(r, field_string(server, "server"));

		if (n == NODE_NONE)
			continue;
		r->seed->monitor_actuals[n][m] = (struct monitor_actual){
			.status = meaning(states, field_string(server, "status")),
			.restarts = small(server, "restarts", UINT8_MAX),
			.failovers = small(server, "failovers", UINT8_MAX),
			.final = field_bool(server, "final"),
		};
		if (field_bool(server, "suspended"))
			r->seed->monitor_intents[m].suspended |= node_bit(n);
		if (field_bool(server, "failing"))
			r->seed->monitor_intents[m].failing |= node_bit(n);
	}
}

const char *simulate_seed(const struct config *config, const json_t *status, struct core_seed *ret)
{
	static const struct {
		const char *list;
		enum config_section section;
		void (*read)(struct reader *r, const json_t *object, uint16_t index);
	} lists[] = {
		{"groups", CONFIG_GROUP, read_group},
		{"resources", CONFIG_RESOURCE, read_resource},
		{"monitors", CONFIG_MONITOR, read_monitor},
	};
	struct reader r = {.config = config, .seed = ret};
	const json_t *object;
	size_t k;

	memset(ret, 0, sizeof *ret);
	fill(&r);
	read_servers(&r, status);
	read_view(&r, status);
	read_cluster(&r, status);
	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		json_array_foreach (json_object_get(status, lists[i].list), k, object) {
			int index =
				config_find(config, lists[i].section, field_string(object, "name"));

			if (index >= 0)
				lists[i].read(&r, object, (uint16_t)index);
		}
	if (!json_is_object(status))
		return "status: not an object";
	if (!ret->up)
		return "status.servers: no server of the configuration is up";
	if (!ret->view.members)
		return "the node that was asked has no quorum, so it starts nothing. Ask "
		       "a cluster member: --host NODE";
	return NULL;
}
