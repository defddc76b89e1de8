/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The method VolumeSnapshots. It queries all nodes, because each node knows only the snapshots of
 * its own replicas (docs/design/volumes.md).
 */
#include "agent/manager/request.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Timeout for querying a peer. It can be short, because the peer answers from memory. */
#define QUERY_TIMEOUT_US (5 * USEC_PER_SEC)

struct snapshot_listing {
	const struct config *config;
	const char *volume; /* NULL: all volumes */
	/* the snapshots found so far, with their nodes; keyed by "VOLUME_ID/SNAPSHOT_NAME" */
	json_t *found;
	node_mask missing;
};

static void merge_snapshot(json_t *found, json_t *snapshot)
{
	json_int_t created = field_get_int(snapshot, "created_wall_us");
	char key[NAME_SIZE + 24];
	json_t *existing;

	(void)snprintf(key, sizeof key, "%" JSON_INTEGER_FORMAT "/%s",
		       field_get_int(snapshot, "id"), field_get_string(snapshot, "name"));
	existing = json_object_get(found, key);
	if (existing && llabs(field_get_int(existing, "created_wall_us") - created) >
				VOLUME_SNAPSHOT_APART_US) {
		/*
		 * This is a different snapshot with the same name, so store it under a separate
		 * key.
		 */
		key[strcspn(key, "/")] = '+';
		existing = NULL;
	}
	if (existing)
		(void)json_array_extend(json_object_get(existing, "nodes"),
					json_object_get(snapshot, "nodes"));
	else
		(void)json_object_set(found, key, snapshot);
}

static json_t *list_local_snapshots(const struct request_context *req)
{
	json_t *list = json_array();

	for (uint8_t i = 0; i < req->config->n_volumes; i++) {
		const struct volume_config *volume = &req->config->volumes[i];
		const struct shm_volume *here = &req->shm->volumes[i];

		for (size_t k = 0; volume->thin && !volume->purged_s && k < here->n_snapshots;
		     k++) {
			const struct volume_snapshot *s = &here->snapshots[k];

			(void)json_array_append_new(
				list,
				json_pack("{s:s, s:I, s:s, s:I, s:I, s:[s]}", "volume",
					  volume->name, "id", (json_int_t)s->id, "name", s->name,
					  "created_wall_us", (json_int_t)s->created_wall_us,
					  "bytes", (json_int_t)s->bytes, "nodes",
					  req->config->nodes[req->self].name));
		}
	}
	return json_pack("{s:o, s:[]}", "snapshots", list, "missing");
}

/* Returns the list of snapshots on `node`, or NULL if the node does not reply. */
static json_t *fetch_node_snapshots(const struct request_context *req, uint8_t node)
{
	char error[VARLINK_HOST_ERROR_SIZE];
	struct varlink_client *client = NULL;
	json_t *reply = NULL;

	if (node == req->self)
		return list_local_snapshots(req);
	if (!req->health->nodes[node].member ||
	    varlink_client_connect_host(req->config->socket_path, req->config->nodes[node].name,
					error, &client) < 0 ||
	    varlink_client_call(client, "VolumeSnapshots", json_pack("{s:b}", "local", 1),
				QUERY_TIMEOUT_US, &reply) < 0)
		reply = NULL;
	(void)varlink_client_free(client);
	return reply;
}

static bool is_volume_requested(const struct snapshot_listing *l,
				const struct volume_config *volume)
{
	return volume->thin && !volume->purged_s &&
	       (!l->volume || strcmp(l->volume, volume->name) == 0);
}

static node_mask nodes_with_requested_volumes(const struct snapshot_listing *l)
{
	node_mask mask = 0;

	for (uint8_t i = 0; i < l->config->n_volumes; i++)
		for (uint8_t k = 0; k < l->config->volumes[i].n_nodes; k++)
			if (is_volume_requested(l, &l->config->volumes[i]))
				mask |= node_bit(l->config->volumes[i].nodes[k]);
	return mask;
}

static void merge_node_reply(struct snapshot_listing *l, uint8_t node, json_t *reply)
{
	json_t *snapshot;

	if (!reply)
		l->missing |= node_bit(node);
	field_each (snapshot, reply, "snapshots")
		if (!l->volume || field_equals(snapshot, "volume", l->volume))
			merge_snapshot(l->found, snapshot);
}

/*
 * Fails the request if no node with a replica of `volume` has replied, because an empty list would
 * wrongly suggest that there are no snapshots.
 */
static void fail_if_no_replica_replied(const struct snapshot_listing *l,
				       const struct volume_config *volume)
{
	for (uint8_t k = 0; k < volume->n_nodes; k++)
		if (!node_mask_has(l->missing, volume->nodes[k]))
			return;
	fail_exit("target-down",
		  "no node with a replica of volume %s can be reached, so its snapshots are not "
		  "known",
		  volume->name);
}

json_t *handle_volume_snapshots(struct request_context *req)
{
	struct snapshot_listing l = {.config = req->config, .found = json_object()};
	json_t *list = json_array(), *snapshot;
	const char *key;
	unsigned int n;

	if (param_optional_flag(req, "local"))
		return list_local_snapshots(req);
	if (param_get(req, "volume"))
		l.volume = param_required_volume(req)->name;
	node_mask_for_each (n, nodes_with_requested_volumes(&l))
		merge_node_reply(&l, (uint8_t)n, fetch_node_snapshots(req, (uint8_t)n));
	for (uint8_t i = 0; i < req->config->n_volumes; i++)
		if (is_volume_requested(&l, &req->config->volumes[i]))
			fail_if_no_replica_replied(&l, &req->config->volumes[i]);
	json_object_foreach (l.found, key, snapshot)
		(void)json_array_append(list, snapshot);
	return json_pack("{s:o, s:o}", "snapshots", list, "missing",
			 status_node_names_json(req->config, l.missing));
}
