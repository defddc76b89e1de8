/* SPDX-License-Identifier: GPL-3.0-or-later */
/* VolumeSnapshots: each node tells of its own copies, and is asked for them (docs/volumes.md). */
#include "manage/question.h"

#include "include/config.h"
#include "include/ctl.h"
#include "include/status.h"
#include "util/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ASK_US (5 * USEC_PER_SEC) /* for what an agent answers from memory */

struct listing {
	struct question *question;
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

/* NULL: it does not answer. */
static json_t *ask(const struct listing *l, const char *node, const char *method,
		   json_t *parameters)
{
	char error[CTL_HOST_ERROR_SIZE];
	struct ctl_client *client = NULL;
	const char *path = l->question->agent;
	json_t *reply = NULL;
	int r = node ? ctl_client_connect_host(path, node, error, &client)
		     : ctl_client_connect(path, &client);

	if (r < 0)
		json_decref(parameters);
	else if (ctl_client_call(client, method, parameters, ASK_US, &reply) < 0)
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

static void take_from(struct listing *l, uint8_t n, const json_t *status)
{
	const char *node = l->config->nodes[n].name;
	bool self = field_is(status, "self", node);
	json_t *reply = NULL;
	const json_t *snapshot;

	if (self || names_have(field_array(field_object(status, "view"), "members"), node))
		reply = ask(l, self ? NULL : node, "VolumeSnapshots", json_pack("{s:b}", "own", 1));
	if (!reply)
		l->missing |= node_bit(n);
	field_each (snapshot, reply, "snapshots")
		if (!l->volume || field_is(snapshot, "volume", l->volume))
			add_found(l->found, (json_t *)(uintptr_t)snapshot);
	json_decref(reply);
}

/* "There are none" would be a guess. NULL: each volume has a copy that was asked. */
static json_t *refuse_unknown(const struct listing *l)
{
	for (uint8_t i = 0; i < l->config->n_volumes; i++) {
		const struct volume_config *volume = &l->config->volumes[i];
		bool known = !is_asked_for(l, volume);

		for (uint8_t k = 0; k < volume->n_nodes; k++)
			known |= !node_mask_has(l->missing, volume->nodes[k]);
		if (!known)
			return reply_refused("target-down",
					     "no node with a copy of volume %s can be reached, so "
					     "its snapshots are not known",
					     volume->name);
	}
	return NULL;
}

static json_t *make_reply(const struct listing *l)
{
	json_t *list = json_array(), *missing = json_array(), *snapshot;
	const char *key;
	unsigned int n;

	json_object_foreach (l->found, key, snapshot)
		(void)json_array_append(list, snapshot);
	node_mask_for_each (n, l->missing)
		(void)json_array_append_new(missing, json_string(l->config->nodes[n].name));
	return reply_with(json_pack("{s:o, s:o}", "snapshots", list, "missing", missing));
}

json_t *answer_snapshots(struct question *question)
{
	json_t *name = json_object_get(question->parameters, "volume"), *refusal = NULL, *status;
	struct listing l = {.question = question,
			    .config = question_config(question, &refusal),
			    .volume = json_string_value(name),
			    .found = json_object()};
	unsigned int n;

	if (!l.config)
		return refusal;
	if (name && !json_is_null(name) && !l.volume)
		return reply_invalid("volume");
	if (l.volume && config_find_volume(l.config, l.volume) < 0)
		return reply_error(CTL_INTERFACE "NoSuchVolume",
				   json_pack("{s:O}", "volume", name));
	if (l.volume) /* it may have been named by its id */
		l.volume = l.config->volumes[config_find_volume(l.config, l.volume)].name;
	status = ask(&l, NULL, "GetStatus", json_pack("{s:[]}", "lists"));
	node_mask_for_each (n, who_knows(&l))
		take_from(&l, (uint8_t)n, json_object_get(status, "status"));
	refusal = refuse_unknown(&l);
	return refusal ? refusal : make_reply(&l);
}
