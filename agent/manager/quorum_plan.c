/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What `holdfast cluster force-quorum` would do on this node (docs/design/voters.md, V17). */
#include "agent/manager/request.h"

static json_t *replica_to_json(const struct request_context *req, uint8_t v,
			       enum forced_replica state)
{
	const struct config *config = req->config;
	const char *name = v < config->n_volumes
				   ? config->volumes[v].name
				   : config->resources[config_replicated_resource(config, v)].name;
	static const char *const states[] = {
		[FORCED_REPLICA_CURRENT] = "current",
		[FORCED_REPLICA_ELSEWHERE] = "elsewhere",
		[FORCED_REPLICA_MAYBE_STALE] = "maybe-stale",
		[FORCED_REPLICA_STALE] = "stale",
	};
	struct core_volume_info info;

	core_get_volume_info(req->core, v, &info);
	return json_pack("{s:s, s:s, s:s?, s:o?}", "name", name, "state", states[state],
			 "last_owner", config_node_name(config, info.desired.last_owner),
			 "stale_since_wall_us",
			 state == FORCED_REPLICA_STALE && info.desired.lost_s
				 ? json_integer((json_int_t)(info.desired.lost_s * USEC_PER_SEC))
				 : NULL);
}

json_t *handle_get_quorum_plan(struct request_context *req)
{
	const struct config *config = req->config;
	json_t *replicas = json_array();
	struct core_self_info self;
	node_mask absent = 0;

	core_get_self_info(req->core, req->now, &self);
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (n != req->self && !config->nodes[n].removed && !node_mask_has(self.proposed, n))
			absent |= node_bit(n);
	for (uint8_t v = 0; v < config_count_core_volumes(config); v++) {
		enum forced_replica state = core_judge_forced_replica(req->core, v);

		if (state != FORCED_REPLICA_NONE)
			(void)json_array_append_new(replicas, replica_to_json(req, v, state));
	}
	return json_pack("{s:s, s:b, s:o, s:b, s:o}", "node", config->nodes[req->self].name,
			 "quorate", self.quorate && self.lease_valid, "absent",
			 status_node_names_json(config, absent), "may_lack_records",
			 self.may_lack_records, "replicas", replicas);
}
