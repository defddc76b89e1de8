/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The messages that two sites exchange about their replicated volumes (pairs). Any node can send
 * the configured settings of a pair. The runtime state is exchanged only between the two nodes that
 * use the volume (docs/design/volumes.md, Y7a). All messages are repeated periodically, so the loss
 * of a message is harmless.
 */
#include "agent/daemon/site/methods.h"

#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MESSAGE_INTERVAL_MS 500
/*
 * A pair is ended at this site after it has been missing from the other site's messages for this
 * long. The delay allows for a remote node with an outdated configuration.
 */
#define PAIR_GONE_TIMEOUT_US (30 * USEC_PER_SEC)

/* ---- JSON encoding ---- */

/*
 * Returns the configured settings of a site replication as JSON. They include no runtime state, so
 * any node can send them. Returns NULL if the volume no longer exists.
 */
static json_t *pair_config_to_json(const struct api *api, const struct pair_config *pair)
{
	const struct config *config = api->ctx->config;
	int i = config_find_object(config, CONFIG_VOLUME, pair->name);
	const struct volume_config *volume = &config->volumes[i < 0 ? 0 : i];
	uint16_t resource = i < 0 ? UINT16_MAX : config_get_volume_resource(config, (uint8_t)i);
	struct core_group_info group = {.current = NODE_NONE};
	char offered[SITE_UUID_SIZE];

	if (i < 0)
		return NULL;
	pair_hash_offered_uuid(pair->uuid, offered);
	if (resource != UINT16_MAX)
		core_get_group_info(api->ctx->core, config->resources[resource].group,
				    clock_boottime(), &group);
	return json_pack(
		"{s:s, s:s, s:I, s:I, s:s, s:b, s:I, s:b, s:b, s:b, s:I, s:b, s:b, s:s*, s:s*}",
		"uuid", pair->site[0] ? pair->uuid : offered, "name", volume->name, "id",
		(json_int_t)volume->id, "bytes", (json_int_t)volume->bytes, "mode",
		pair_mode_name(pair->mode), "wait_on_disconnect", pair->wait_when_cut, "changes",
		(json_int_t)pair->changes, "paused", pair->paused, "waiting", !pair->site[0],
		"serving", pair->source && group.current != NODE_NONE, "term",
		(json_int_t)pair->term, "source", pair->source, "overwrite", pair->over,
		"transfer_snapshot", pair->refresh, "common_snapshot", pair->kept);
}

static bool parse_number_member(const json_t *msg, const char *name, uint64_t max, uint64_t *ret)
{
	const json_t *value = json_object_get(msg, name);

	*ret = (uint64_t)json_integer_value(value);
	return json_is_integer(value) && json_integer_value(value) >= 0 && *ret <= max;
}

static void parse_name_member(const json_t *msg, const char *member, char ret[static NAME_SIZE])
{
	const char *name = json_string_value(json_object_get(msg, member));

	if (name && parse_object_name(name) >= 0)
		(void)snprintf(ret, NAME_SIZE, "%s", name);
}

bool pair_parse_remote(const json_t *msg, struct pair_report *ret)
{
	const char *uuid = json_string_value(json_object_get(msg, "uuid"));
	const char *name = json_string_value(json_object_get(msg, "name"));
	const char *mode = json_string_value(json_object_get(msg, "mode"));
	struct pair_report remote = {
		.wait_when_cut = field_get_bool(msg, "wait_on_disconnect"),
		.paused = field_get_bool(msg, "paused"),
		.waiting = field_get_bool(msg, "waiting"),
		.serves = field_get_bool(msg, "serving"),
		.term = {.source = field_get_bool(msg, "source"),
			 .overrides = field_get_bool(msg, "overwrite")},
	};
	uint64_t id;

	while (mode && remote.mode <= PAIR_SNAPSHOTS_ONLY &&
	       strcmp(pair_mode_name(remote.mode), mode) != 0)
		remote.mode++;
	if (!uuid || !site_is_valid_uuid(uuid) || !name || parse_object_name(name) < 0 || !mode ||
	    remote.mode > PAIR_SNAPSHOTS_ONLY || !parse_number_member(msg, "id", UINT32_MAX, &id) ||
	    !parse_number_member(msg, "bytes", INT64_MAX, &remote.bytes) ||
	    !parse_number_member(msg, "changes", INT64_MAX, &remote.changes) ||
	    !parse_number_member(msg, "term", INT64_MAX, &remote.term.number))
		return false;
	(void)parse_number_member(msg, "complete_us", INT64_MAX, &remote.complete_us);
	(void)parse_number_member(msg, "lag_bytes", INT64_MAX, &remote.behind);
	parse_name_member(msg, "transfer_snapshot", remote.refresh);
	parse_name_member(msg, "common_snapshot", remote.kept);
	remote.id = (uint32_t)id;
	(void)snprintf(remote.uuid, sizeof remote.uuid, "%s", uuid);
	(void)snprintf(remote.name, sizeof remote.name, "%s", name);
	*ret = remote;
	return true;
}

/* ---- messages between any two nodes of different sites ---- */

void pair_parse_remote_list(struct remote_site_state *site_state, const json_t *list, ha_time now)
{
	const json_t *msg;

	if (!json_is_array(list))
		return;
	site_state->pairs_at = now;
	site_state->n_pairs = 0;
	site_state->has_invalid_pair = false;
	for (size_t i = 0; (msg = json_array_get(list, i)) && site_state->n_pairs < VOLUMES_MAX;
	     i++) {
		if (pair_parse_remote(msg, &site_state->pairs[site_state->n_pairs]))
			site_state->n_pairs++;
		else
			site_state->has_invalid_pair = true;
	}
}

json_t *pair_list_to_json(const struct api *api, const struct site_config *site)
{
	const struct config *config = api->ctx->config;
	struct core_self_info self;
	json_t *list;

	core_get_self_info(api->ctx->core, clock_boottime(), &self);
	if (!self.quorate)
		return NULL;
	list = json_array();
	for (uint8_t i = 0; i < config->n_pairs; i++) {
		const struct pair_config *pair = &config->pairs[i];
		json_t *entry = pair->site[0] && strcmp(pair->site, site->name) != 0
					? NULL
					: pair_config_to_json(api, pair);

		if (entry)
			(void)json_array_append_new(list, entry);
	}
	return list;
}

/* ---- which site is the source ---- */

/*
 * Returns whether the other site's messages still arrive. This detects a site that has lost power
 * sooner than DRBD does.
 */
static bool is_remote_site_connected(struct api *api, const struct pair_config *pair)
{
	const struct remote_site_state *site_state = pair_get_remote_site(api, pair);

	return site_state && site_is_connected(site_state, clock_boottime());
}

/*
 * Returns whether the other site is lost, which requires that its messages have stopped and that
 * the DRBD link is down. Missing messages alone are not enough, because a site that still
 * replicates data is alive and may write. DRBD detects a power loss at the other site within 8 s.
 */
static bool is_remote_site_lost(struct api *api, const struct pair_config *pair,
				enum pair_state state)
{
	return !is_remote_site_connected(api, pair) && !pair_state_has_link(state);
}

/* Makes this site the source without the other site's consent (Y7). */
static void start_forced_takeover(struct api *api, const struct volume_config *volume,
				  const struct pair_config *pair)
{
	manager_start_job(
		api->manager, "pair-take", volume->id,
		json_pack("{s:I}", "term", (json_int_t)pair_newest_remote_term(api, pair).number));
}

/*
 * Forces a takeover of the volume if the other site was lost in the middle of a switchover and the
 * administrator has accepted data loss. Returns true if a takeover was started.
 */
static bool take_over_if_site_lost(struct api *api, const struct volume_config *volume)
{
	const struct pair_config *pair = pair_find_by_volume_id(api->ctx->config, volume->id);
	const struct pair_runtime *live = pair_get_runtime(api, volume->id);

	if (!pair->until_s || !pair->accept_loss || pair->source || !live->consistent ||
	    live->state == PAIR_STATE_SWITCHING || !is_remote_site_lost(api, pair, live->state))
		return false;
	start_forced_takeover(api, volume, pair);
	return true;
}

void pair_move_source(struct api *api, const struct volume_config *volume, bool here)
{
	const struct pair_config *pair = pair_find_by_volume_id(api->ctx->config, volume->id);
	enum pair_state state;

	if (!pair || config_find_object(api->ctx->config, CONFIG_SITE, pair->site) < 0 ||
	    pair->source == here || pair->until_s || manager_is_changing_config(api->manager))
		return;
	state = pair_get_state(api, pair);
	if (state == PAIR_STATE_ACTIVE && is_remote_site_connected(api, pair))
		manager_start_job(api->manager, "pair-switch", volume->id,
				  json_pack("{s:b}", "here", here));
	else if (here && is_remote_site_lost(api, pair, state) &&
		 pair_get_runtime(api, volume->id)->consistent)
		start_forced_takeover(api, volume, pair);
}

/* ---- used pairing keys, ended site replications, expired switchovers ---- */

static void bind_pair_if_key_used(struct api *api, const struct volume_config *volume,
				  const struct pair_config *pair)
{
	const struct config *config = api->ctx->config;

	for (uint8_t i = 0; i < config->n_sites; i++) {
		const struct pair_report *remote = site_find_pair_report(
			site_get_remote_state(api, config->sites[i].id), pair->uuid);

		if (!remote || remote->waiting)
			continue;
		manager_start_job(api->manager, "pair-bind", volume->id,
				  json_pack("{s:s, s:s, s:s, s:I}", "uuid", pair->uuid, "site",
					    config->sites[i].name, "name", remote->name, "id",
					    (json_int_t)remote->id));
		return;
	}
}

/*
 * Ends a site replication that the other site has not listed for PAIR_GONE_TIMEOUT_US, although
 * that site is connected and its messages are valid.
 */
static void end_pair_if_gone_remotely(struct api *api, const struct volume_config *volume,
				      const struct pair_config *pair, ha_time now)
{
	const struct remote_site_state *site_state = pair_get_remote_site(api, pair);
	struct pair_runtime *live = pair_get_runtime(api, volume->id);

	if (!site_state || !site_state->pairs_at.us || site_state->has_invalid_pair ||
	    !site_is_connected(site_state, now) || site_find_pair_report(site_state, pair->uuid))
		live->gone_since = HA_TIME_ZERO;
	else if (!live->gone_since.us)
		live->gone_since = now;
	else if (ha_time_since(now, live->gone_since) > PAIR_GONE_TIMEOUT_US)
		manager_start_job(api->manager, "pair-end", volume->id,
				  json_pack("{s:s}", "uuid", pair->uuid));
}

void pair_reconcile_with_remote(struct api *api, ha_time now)
{
	const struct config *config = api->ctx->config;
	struct core_self_info self;

	core_get_self_info(api->ctx->core, now, &self);
	if (!self.quorate || self.view.coordinator != api->ctx->self)
		return;
	for (uint8_t i = 0; i < config->n_pairs && !manager_is_changing_config(api->manager); i++) {
		const struct pair_config *pair = &config->pairs[i];
		int volume = config_find_object(config, CONFIG_VOLUME, pair->name);

		if (volume < 0)
			continue;
		if (take_over_if_site_lost(api, &config->volumes[volume]))
			continue;
		if (pair->until_s && pair->until_s < clock_wall_us() / USEC_PER_SEC)
			manager_start_job(api->manager, "pair-stay", config->volumes[volume].id,
					  json_pack("{s:I}", "term", (json_int_t)pair->term));
		else if (pair->site[0])
			end_pair_if_gone_remotely(api, &config->volumes[volume], pair, now);
		else
			bind_pair_if_key_used(api, &config->volumes[volume], pair);
	}
}

/* ---- messages between the two nodes that use the volume ---- */

static json_t *pair_status_to_json(struct api *api, const struct pair_config *pair, uint32_t id)
{
	const struct volume_pair_report *report = volumes_get_pair_report(api->volumes, id);
	const struct site_transfer_stats *carried = site_client_get_volume_report(api->sites, id);
	json_t *msg = pair_config_to_json(api, pair);
	struct pair_local_state local;

	if (!msg || !pair_get_local_side(api, pair, &local))
		return msg; /* this node does not know the replica's state yet */
	(void)json_object_update_new(
		msg, json_pack("{s:b, s:b, s:b, s:b, s:b}", "consistent", report->consistent,
			       "wants_source", !pair->source && pair->until_s, "diverged",
			       local.diverged, "written", report->written || report->split,
			       "discard_local", pair->resigns));
	if (!pair->source && report->in_sync && carried)
		(void)json_object_update_new(msg,
					     json_pack("{s:I, s:I}", "complete_us",
						       (json_int_t)carried->complete_us,
						       "lag_bytes", (json_int_t)carried->behind));
	return msg;
}

static void apply_remote_pair_status(struct api *api, const struct pair_config *pair, uint32_t id,
				     const json_t *msg)
{
	struct pair_runtime *live = pair_get_runtime(api, id);
	struct pair_report remote;

	if (!pair_parse_remote(msg, &remote) || strcmp(remote.uuid, pair->uuid) != 0 ||
	    pair_report_is_too_far_ahead(pair, &remote))
		return;
	live->remote_config = remote;
	if (!json_is_boolean(json_object_get(msg, "diverged")))
		return; /* the remote node does not know its replica's state yet */
	live->remote = (struct pair_remote_state){
		.term = remote.term,
		.eligible = json_is_true(json_object_get(msg, "consistent")),
		.wants_source = json_is_true(json_object_get(msg, "wants_source")),
		.diverged = json_is_true(json_object_get(msg, "diverged")),
		.resigns = json_is_true(json_object_get(msg, "discard_local"))};
	live->remote_written = json_is_true(json_object_get(msg, "written"));
	live->has_remote = true;
	live->remote_at = clock_boottime();
}

void pair_handle_peer_talk(struct api *api, struct varlink_call *call, uint32_t id,
			   const json_t *parameters)
{
	const struct pair_config *pair = pair_find_by_volume_id(api->ctx->config, id);
	const json_t *reply = json_object_get(json_object_get(parameters, "reply"), "parameters");
	json_t *msg;

	if (pair && json_object_get(reply, "pair"))
		apply_remote_pair_status(api, pair, id, json_object_get(reply, "pair"));
	msg = pair && !json_object_get(parameters, "error") ? pair_status_to_json(api, pair, id)
							    : NULL;
	if (msg)
		api_reply_or_oom(call, json_pack("{s:s, s:{s:o}, s:i}", "method",
						 VARLINK_INTERFACE "PeerTerm", "request", "pair",
						 msg, "wait_ms", MESSAGE_INTERVAL_MS));
	else
		varlink_reply(call, NULL); /* nothing more to send */
}

void method_peer_term(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const char *origin = varlink_call_origin(call), *prefix = "pair-";
	size_t n = strlen(prefix);
	struct api *api = userdata;
	const struct pair_config *pair = NULL;
	uint64_t id = 0;
	json_t *msg;

	if (origin && varlink_call_access(call) == VARLINK_ACCESS_NONE &&
	    strncmp(origin, prefix, n) == 0 && parse_u64(origin + n, 1, UINT32_MAX, &id) >= 0)
		pair = pair_find_by_volume_id(api->ctx->config, (uint32_t)id);
	if (!pair) {
		varlink_reply_error(call, VARLINK_INTERFACE "PermissionDenied",
				    json_pack("{s:s}", "needs", "site"));
		return;
	}
	apply_remote_pair_status(api, pair, (uint32_t)id, json_object_get(parameters, "pair"));
	msg = pair_status_to_json(api, pair, (uint32_t)id);
	api_reply_or_oom(call, msg ? json_pack("{s:o}", "pair", msg) : NULL);
}
