/* SPDX-License-Identifier: GPL-3.0-or-later */
/* VolumeSnapshots: each node tells of its own copies, and is asked for them (docs/volumes.md). */
#include "manage/question.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ASK_US (5 * USEC_PER_SEC) /* for what an agent answers from memory */

struct listing {
	const struct config *config;
	const char *volume; /* NULL: all */
	json_t *found;	    /* "7/monday": the snapshot, with all nodes that have it */
	node_mask missing;
};

static void add_found(json_t *found, json_t *snapshot)
{
	json_int_t created = field_integer(snapshot, "created_wall_us");
	char key[NAME_SIZE + 24];
	json_t *known;

	(void)snprintf(key, sizeof key, "%" JSON_INTEGER_FORMAT "/%s",
		       field_integer(snapshot, "id"), field_string(snapshot, "name"));
	known = json_object_get(found, key);
	if (known &&
	    llabs(field_integer(known, "created_wall_us") - created) > VOLUME_SNAPSHOT_APART_US) {
		key[strcspn(key, "/")] = '+'; /* the other one of that name */
		known = NULL;
	}
	if (known)
		(void)json_array_extend(json_object_get(known, "servers"),
					json_object_get(snapshot, "servers"));
	else
		(void)json_object_set(found, key, snapshot);
}

/* Those of the copies on this node. */
static json_t *list_own(const struct question *q)
{
	json_t *list = json_array();

	for (uint8_t i = 0; i < q->config->n_volumes; i++) {
		const struct volume_config *volume = &q->config->volumes[i];
		const struct board_volume *here = &q->board->volumes[i];

		for (size_t k = 0; volume->thin && !volume->purged_s && k < here->n_snapshots;
		     k++) {
			const struct volume_snapshot *s = &here->snapshots[k];

			(void)json_array_append_new(
				list,
				json_pack("{s:s, s:I, s:s, s:I, s:I, s:[s]}", "volume",
					  volume->name, "id", (json_int_t)s->id, "name", s->name,
					  "created_wall_us", (json_int_t)s->created_wall_us,
					  "bytes", (json_int_t)s->bytes, "servers",
					  q->config->nodes[q->self].name));
		}
	}
	return json_pack("{s:o, s:[]}", "snapshots", list, "missing");
}

/* The same of any node; NULL: it does not answer. */
static json_t *list_of(const struct question *q, uint8_t node)
{
	char error[CTL_HOST_ERROR_SIZE];
	struct ctl_client *client = NULL;
	json_t *reply = NULL;

	if (node == q->self)
		return list_own(q);
	if (!q->facts->nodes[node].member ||
	    ctl_client_connect_host(q->config->socket_path, q->config->nodes[node].name, error,
				    &client) < 0 ||
	    ctl_client_call(client, "VolumeSnapshots", json_pack("{s:b}", "own", 1), ASK_US,
			    &reply) < 0)
		reply = NULL;
	(void)ctl_client_free(client);
	return reply;
}

static bool is_asked_for(const struct listing *l, const struct volume_config *volume)
{
	return volume->thin && !volume->purged_s &&
	       (!l->volume || strcmp(l->volume, volume->name) == 0);
}

/* Nodes with copies of what was asked for. */
static node_mask who_knows(const struct listing *l)
{
	node_mask mask = 0;

	for (uint8_t i = 0; i < l->config->n_volumes; i++)
		for (uint8_t k = 0; k < l->config->volumes[i].n_nodes; k++)
			if (is_asked_for(l, &l->config->volumes[i]))
				mask |= node_bit(l->config->volumes[i].nodes[k]);
	return mask;
}

static void take_from(struct listing *l, uint8_t node, json_t *reply)
{
	json_t *snapshot;

	if (!reply)
		l->missing |= node_bit(node);
	field_each (snapshot, reply, "snapshots")
		if (!l->volume || field_is(snapshot, "volume", l->volume))
			add_found(l->found, snapshot);
}

/* Without a copy that was asked, "there are none" would be a guess. */
static void check_known(const struct listing *l, const struct volume_config *volume)
{
	for (uint8_t k = 0; k < volume->n_nodes; k++)
		if (!node_mask_has(l->missing, volume->nodes[k]))
			return;
	refuse("target-down",
	       "no node with a copy of volume %s can be reached, so its snapshots are not known",
	       volume->name);
}

json_t *answer_snapshots(struct question *q)
{
	struct listing l = {.config = q->config, .found = json_object()};
	json_t *list = json_array(), *snapshot;
	const char *key;
	unsigned int n;

	if (given_flag(q, "own"))
		return list_own(q);
	if (given(q, "volume"))
		l.volume = needed_volume(q)->name;
	node_mask_for_each (n, who_knows(&l))
		take_from(&l, (uint8_t)n, list_of(q, (uint8_t)n));
	for (uint8_t i = 0; i < q->config->n_volumes; i++)
		if (is_asked_for(&l, &q->config->volumes[i]))
			check_known(&l, &q->config->volumes[i]);
	json_object_foreach (l.found, key, snapshot)
		(void)json_array_append(list, snapshot);
	return json_pack("{s:o, s:o}", "snapshots", list, "missing",
			 status_nodes(q->config, l.missing));
}
