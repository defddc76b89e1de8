/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Builds the status of the witness service. holdfast-witness(8) describes the fields. */
#include "witness/service.h"

#include "lib/util/address.h"

#include <errno.h>

static json_t *report_age_ms(const struct witness_service *service, ha_time at)
{
	if (at.us == 0)
		return json_null();
	return json_integer((json_int_t)(ha_time_since(service->now, at) / USEC_PER_MSEC));
}

static json_t *report_addresses(const struct witness_node_state *node)
{
	json_t *addresses = json_array();

	for (uint8_t k = 0; node && k < LINKS_MAX; k++) {
		struct sockaddr_storage address = {};
		char text[INET6_ADDRSTRLEN];

		if (!node->paths[k].has_route)
			continue;
		memcpy(&address, &node->paths[k].route.remote, sizeof node->paths[k].route.remote);
		address_format_unmapped(&address, text);
		(void)json_array_append_new(addresses, json_string(text));
	}
	return addresses;
}

static json_t *report_node(const struct witness_cluster *cluster, uint8_t n, uint8_t state)
{
	const struct witness_node_state *node = cluster->nodes[n];

	return json_pack("{s:s, s:s, s:o, s:o}", "name", cluster->ticket.settings.nodes[n].name,
			 "state", peer_state_to_string(state), "last_heard_ms",
			 report_age_ms(cluster->service, node ? node->heard_at : HA_TIME_ZERO),
			 "addresses", report_addresses(node));
}

static json_t *report_view(const struct witness_cluster *cluster, const struct view *view)
{
	const struct witness_settings *settings = &cluster->ticket.settings;
	json_t *members;

	if (view->members == 0 || view->coordinator >= settings->n_nodes)
		return json_null();
	members = json_array();
	for (uint8_t n = 0; n < settings->n_nodes; n++)
		if (node_mask_has(view->members, n))
			(void)json_array_append_new(members, json_string(settings->nodes[n].name));
	return json_pack("{s:I, s:s, s:o}", "epoch", (json_int_t)view->epoch, "coordinator",
			 settings->nodes[view->coordinator].name, "members", members);
}

/* How the data nodes of a cluster appear to the witness. */
struct node_summary {
	bool any_reachable, all_members;
	ha_time heard_at;
};

static json_t *report_nodes(const struct witness_cluster *cluster, struct node_summary *ret)
{
	const struct witness_settings *settings = &cluster->ticket.settings;
	json_t *nodes = json_array();

	*ret = (struct node_summary){.all_members = true};
	for (uint8_t n = 0; n < settings->n_nodes; n++) {
		struct core_peer_info peer;

		if (settings->nodes[n].keyless || settings->nodes[n].removed)
			continue;
		core_get_peer_info(cluster->core, n, cluster->service->now, &peer);
		if (peer.paths != 0)
			ret->any_reachable = true;
		if (peer.paths == 0 || peer.state != PEER_MEMBER)
			ret->all_members = false;
		if (cluster->nodes[n])
			ret->heard_at = ha_time_max(ret->heard_at, cluster->nodes[n]->heard_at);
		(void)json_array_append_new(nodes, report_node(cluster, n, peer.state));
	}
	return nodes;
}

static const char *judge_cluster(const struct witness_cluster *cluster,
				 const struct core_self_info *self,
				 const struct node_summary *nodes)
{
	if (cluster->has_left)
		return "left";
	if (self->store_failed)
		return "failed";
	if (!nodes->any_reachable)
		return "silent";
	return nodes->all_members ? "healthy" : "degraded";
}

static json_t *report_running_cluster(const struct witness_cluster *cluster)
{
	const struct witness_settings *settings = &cluster->ticket.settings;
	struct node_summary summary;
	struct core_self_info self;
	json_t *nodes = report_nodes(cluster, &summary);

	core_get_self_info(cluster->core, cluster->service->now, &self);
	return json_pack(
		"{s:s, s:s, s:s, s:s*, s:s, s:o, s:o, s:o, s:I, s:I}", "id", cluster->id, "name",
		cluster->ticket.cluster_name, "state", judge_cluster(cluster, &self, &summary),
		"error", self.store_failed ? "the state file cannot be written" : NULL, "witness",
		settings->nodes[settings->self].name, "last_heard_ms",
		report_age_ms(cluster->service, summary.heard_at), "view",
		report_view(cluster, &self.view), "nodes", nodes, "snapshot_bytes",
		(json_int_t)cluster->n_sealed, "throttled", (json_int_t)cluster->n_throttled);
}

static json_t *report_unloaded_cluster(const struct witness_cluster *cluster)
{
	const char *error = strerror(-cluster->error);

	if (cluster->error == -EBADMSG)
		error = "the state file is damaged";
	else if (cluster->error == -EPROTONOSUPPORT)
		error = "a newer version has written the state file";
	return json_pack("{s:s, s:s%, s:s, s:s}", "id", cluster->id, "name", cluster->id,
			 (size_t)(strrchr(cluster->id, '.') - cluster->id), "state", "failed",
			 "error", error);
}

json_t *witness_report_status(const struct witness_service *service)
{
	json_t *clusters = json_array();

	for (unsigned int i = 0; i < service->n_clusters; i++) {
		const struct witness_cluster *cluster = service->clusters[i];
		json_t *entry;

		if (cluster->is_removed)
			continue;
		if (cluster->core)
			entry = report_running_cluster(cluster);
		else
			entry = report_unloaded_cluster(cluster);
		if (json_array_append_new(clusters, entry) < 0) {
			json_decref(clusters);
			return NULL;
		}
	}
	return json_pack("{s:b, s:s, s:i, s:I, s:o}", "running", true, "version", HOLDFAST_VERSION,
			 "port", service->port, "rejected_datagrams",
			 (json_int_t)service->n_rejected, "clusters", clusters);
}
