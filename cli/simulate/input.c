/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the state from which a simulation starts. */
#include "cli/simulate/simulate.h"
#include "include/hb.h"
#include "include/status.h"
#include "lib/util/hex.h"

#include <string.h>

static bool decode_report(const char *hex, uint8_t node, struct cluster_snapshot *s)
{
	const struct hb_limits limits = {.n_nodes = s->config.n_nodes,
					 .n_groups = s->config.n_groups,
					 .n_resources = s->config.n_resources,
					 .n_monitors = s->config.n_monitors,
					 .n_volumes = s->config.n_volumes,
					 .objects_hash = s->config.objects_hash};
	size_t size = strlen(hex) / 2;
	_cleanup_free_ uint8_t *body = calloc(1, size + 1);
	struct heartbeat v = {0};

	if (!body || hex_decode(hex, size, body) < 0 ||
	    !hb_wire_body_decode(body, size, &limits, &s->records[node], &v))
		return false;
	s->headers[node] = v.header;
	return v.header.node == node && v.header.n_peers == limits.n_nodes &&
	       v.header.objects_hash == limits.objects_hash && v.n_groups == limits.n_groups;
}

/* Describes a sound member that runs the groups which `placement` gives to it. */
static void assume_report(const struct config *config, const json_t *placement, uint8_t node,
			  struct cluster_snapshot *s)
{
	struct heartbeat_records *r = &s->records[node];
	const json_t *errors = field_get_object(placement, "monitor_errors");

	s->headers[node] = (struct heartbeat_header){
		.incarnation = 1, .installed = {1, ~0U, NODE_NONE}, .qdisk_ok = true};
	for (uint16_t g = 0; g < config->n_groups; g++) {
		const json_t *name = json_object_get(json_object_get(placement, "groups"),
						     config->groups[g].name);
		int owner = config_find_node(config, json_string_value(name) ?: "");

		r->observed_groups[g].state = owner == node ? GROUP_ONLINE : GROUP_OFFLINE;
		r->desired_groups[g] = (struct group_desired){
			.version.epoch = name != NULL,
			.target_state = owner < 0 ? TARGET_OFFLINE : TARGET_ONLINE,
			.owner = owner < 0 ? NODE_NONE : (uint8_t)owner,
			.target = NODE_NONE,
			.attempt = 1};
	}
	for (uint16_t i = 0; i < config->n_resources; i++)
		r->observed_resources[i].state =
			r->desired_groups[config->resources[i].group].owner == node
				? RESOURCE_ONLINE
				: RESOURCE_OFFLINE;
	for (uint16_t m = 0; m < config->n_monitors; m++)
		if (string_array_contains(field_get_array(errors, config->monitors[m].name),
					  config->nodes[node].name))
			r->observed_monitors[m].status = MONITOR_ERROR;
	for (uint16_t v = 0; v < s->config.n_volumes; v++)
		r->observed_volumes[v].replica_state = REPLICA_CONSISTENT;
}

const char *simulate_load_state(const struct config *config, const json_t *state,
				struct cluster_snapshot *ret)
{
	const json_t *placement = field_get_object(state, "placement");

	memset(ret, 0, sizeof *ret);
	config_to_core(config, 0, &ret->config);
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		const char *name = config->nodes[n].name;
		const char *hex =
			field_get_string(field_find_by_name(state, "nodes", name), "report");

		if (string_array_contains(field_get_array(placement, "nodes"), name))
			assume_report(config, placement, n, ret);
		else if (!*hex)
			continue;
		else if (!decode_report(hex, n, ret))
			return "the saved state is damaged, or does not match its configuration";
		ret->up |= node_bit(n);
		ret->config.self = n;
	}
	if (!ret->up)
		return "the saved state has no node that is up. Save it again with: holdfast "
		       "simulate --save FILE";
	if (!(ret->headers[ret->config.self].installed.members & ret->up))
		return "the queried node has no quorum, so it cannot start groups. Query a "
		       "cluster member with --host NODE";
	return NULL;
}
