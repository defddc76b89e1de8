/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What two sites tell each other of their pairs of volumes. Any node tells what stands in the
 * configuration; the two nodes that have the volume tell each other what they see besides
 * (docs/volumes.md, Y7a). All of it is told again and again, so nothing depends on a single word.
 */
#include "agent/api/pair.h"

#include "util/clock.h"
#include "util/parse.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TALK_MS 500
#define GONE_US (30 * USEC_PER_SEC) /* a node there may be behind with its configuration */

/* ---- as JSON ---- */

/* What any node can tell; NULL: there is no such volume any more. */
static json_t *tell(const struct api *api, const struct pair_config *pair)
{
	const struct config *config = api->host->config;
	int i = config_find(config, CONFIG_VOLUME, pair->name);
	const struct volume_config *volume = &config->volumes[i < 0 ? 0 : i];
	uint16_t resource = i < 0 ? UINT16_MAX : config_volume_resource(config, (uint8_t)i);
	struct core_group_info group = {.current = NODE_NONE};
	char offered[SITE_UUID_SIZE];

	if (i < 0)
		return NULL;
	pair_offered(pair->uuid, offered);
	if (resource != UINT16_MAX)
		core_group_info(api->host->core, config->resources[resource].group, clock_boot(),
				&group);
	return json_pack(
		"{s:s, s:s, s:I, s:I, s:s, s:b, s:I, s:b, s:b, s:b, s:I, s:b, s:b, s:s*, s:s*}",
		"uuid", pair->site[0] ? pair->uuid : offered, "name", volume->name, "id",
		(json_int_t)volume->id, "bytes", (json_int_t)volume->bytes, "mode",
		pair_mode_word(pair->mode), "wait_when_cut", pair->wait_when_cut, "changes",
		(json_int_t)pair->changes, "paused", pair->paused, "waiting", !pair->site[0],
		"serves", pair->source && group.current != NODE_NONE, "term",
		(json_int_t)pair->term, "source", pair->source, "over", pair->over, "refresh",
		pair->refresh, "kept", pair->kept);
}

/* ---- any node to any node ---- */

json_t *pairs_tell(const struct api *api, const struct site_config *site)
{
	const struct config *config = api->host->config;
	struct core_self_info self;
	json_t *list;

	core_self_info(api->host->core, clock_boot(), &self);
	if (!self.quorate)
		return NULL;
	list = json_array();
	for (uint8_t i = 0; i < config->n_pairs; i++) {
		const struct pair_config *pair = &config->pairs[i];
		json_t *told = pair->site[0] && strcmp(pair->site, site->name) != 0
				       ? NULL
				       : tell(api, pair);

		if (told)
			(void)json_array_append_new(list, told);
	}
	return list;
}

/* ---- keys that were used, pairs that were ended, switches that were not possible ---- */

/* The key of the pair was used: binds the pair to the site that says so first. */
static int bind_pair(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);
	const json_t *p = order->parameters;

	if (!pair || pair->site[0] ||
	    strcmp(pair->uuid, json_string_value(json_object_get(p, "uuid"))) != 0)
		return 0;
	(void)snprintf(pair->site, sizeof pair->site, "%s",
		       json_string_value(json_object_get(p, "site")));
	pair->remote_name = (char *)(uintptr_t)json_string_value(json_object_get(p, "name"));
	pair->remote_id = (uint32_t)json_integer_value(json_object_get(p, "id"));
	return 0;
}

/* The volume stays as it is: a copy that nobody asked for stays unused. */
static int end_pair(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (!pair ||
	    strcmp(pair->uuid, json_string_value(json_object_get(order->parameters, "uuid"))) != 0)
		return 0;
	config->n_pairs--;
	memmove(pair, pair + 1, (size_t)(&config->pairs[config->n_pairs] - pair) * sizeof *pair);
	return 0;
}

/* The volume did not change sites in time: the switch is given up. */
static int stay(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (pair && json_integer_value(json_object_get(order->parameters, "term")) ==
			    (json_int_t)pair->term) {
		pair->until_s = 0;
		pair->accept_loss = false;
	}
	return 0;
}

static void enter(struct api *api, const struct volume_config *volume, order_edit *edit,
		  json_t *parameters)
{
	const struct order order = pair_order(volume, JOB_NONE, edit);

	order_enter(api, NULL, parameters, &order);
	json_decref(parameters);
}

static void look_for_user(struct api *api, const struct volume_config *volume,
			  const struct pair_config *pair)
{
	const struct config *config = api->host->config;

	for (uint8_t i = 0; i < config->n_sites; i++) {
		const struct pair_told *told = pair_told_by(api, &config->sites[i], pair->uuid);

		if (!told || told->waiting)
			continue;
		enter(api, volume, bind_pair,
		      json_pack("{s:s, s:s, s:s, s:I}", "uuid", pair->uuid, "site",
				config->sites[i].name, "name", told->name, "id",
				(json_int_t)told->id));
		return;
	}
}

static void look_for_end(struct api *api, const struct volume_config *volume,
			 const struct pair_config *pair, ha_time now)
{
	const struct config *config = api->host->config;
	int site = config_find(config, CONFIG_SITE, pair->site);
	struct pair_live *live = pair_live(api, volume->id);
	const struct site_heard *heard = site < 0 ? NULL : site_heard(api, config->sites[site].id);

	if (!heard || !heard->pairs_at.us || heard->strange || !site_is_connected(heard, now) ||
	    pair_told_by(api, &config->sites[site], pair->uuid))
		live->gone_since = HA_TIME_ZERO;
	else if (!live->gone_since.us)
		live->gone_since = now;
	else if (ha_time_since(now, live->gone_since) > GONE_US)
		enter(api, volume, end_pair, json_pack("{s:s}", "uuid", pair->uuid));
}

void pairs_follow(struct api *api, ha_time now)
{
	const struct config *config = api->host->config;
	struct core_self_info self;

	core_self_info(api->host->core, now, &self);
	if (!self.quorate || self.view.coordinator != api->host->self)
		return;
	for (uint8_t i = 0; i < config->n_pairs && !orders_busy(api->orders); i++) {
		const struct pair_config *pair = &config->pairs[i];
		int volume = config_find(config, CONFIG_VOLUME, pair->name);

		if (volume < 0)
			continue;
		if (pair_take_lost(api, &config->volumes[volume]))
			continue;
		if (pair->until_s && pair->until_s < clock_wall_us() / USEC_PER_SEC)
			enter(api, &config->volumes[volume], stay,
			      json_pack("{s:I}", "term", (json_int_t)pair->term));
		else if (pair->site[0])
			look_for_end(api, &config->volumes[volume], pair, now);
		else
			look_for_user(api, &config->volumes[volume], pair);
	}
}

/* ---- the nodes that have the volume ---- */

static json_t *say(struct api *api, const struct pair_config *pair, uint32_t id)
{
	const struct volume_pair_report *report = volumes_pair_report(api->volumes, id);
	const struct site_carried *carried = sites_carried(api->sites, id);
	json_t *said = tell(api, pair);
	struct pair_own own;

	if (!said || !pair_own(api, pair, &own))
		return said; /* the rest is not known yet */
	(void)json_object_update_new(
		said, json_pack("{s:b, s:b, s:b, s:b, s:b}", "able", report->whole, "wants",
				!pair->source && pair->until_s, "alone", own.alone, "written",
				report->written || report->split, "resigns", pair->resigns));
	if (!pair->source && report->in_sync && carried)
		(void)json_object_update_new(said,
					     json_pack("{s:I, s:I}", "complete_us",
						       (json_int_t)carried->complete_us, "behind",
						       (json_int_t)carried->behind));
	return said;
}

static void hear(struct api *api, const struct pair_config *pair, uint32_t id, const json_t *said)
{
	struct pair_live *live = pair_live(api, id);
	struct pair_told told;

	if (!pair_read(said, &told) || strcmp(told.uuid, pair->uuid) != 0 ||
	    pair_is_far(pair, &told))
		return;
	live->told = told;
	if (!json_is_boolean(json_object_get(said, "alone")))
		return; /* that node does not know the rest yet */
	live->word = (struct pair_word){.term = told.term,
					.able = json_is_true(json_object_get(said, "able")),
					.wants = json_is_true(json_object_get(said, "wants")),
					.alone = json_is_true(json_object_get(said, "alone")),
					.resigns = json_is_true(json_object_get(said, "resigns"))};
	live->written = json_is_true(json_object_get(said, "written"));
	live->heard = true;
	live->heard_at = clock_boot();
}

void pair_talk(struct api *api, struct ctl_call *call, uint32_t id, const json_t *parameters)
{
	const struct pair_config *pair = pair_find(api->host->config, id);
	const json_t *heard = json_object_get(json_object_get(parameters, "heard"), "parameters");
	json_t *said;

	if (pair && json_object_get(heard, "pair"))
		hear(api, pair, id, json_object_get(heard, "pair"));
	said = pair && !json_object_get(parameters, "error") ? say(api, pair, id) : NULL;
	if (said)
		ctl_reply_checked(call, json_pack("{s:s, s:{s:o}, s:i}", "method",
						  CTL_INTERFACE "PeerTerm", "say", "pair", said,
						  "wait_ms", TALK_MS));
	else
		ctl_reply(call, NULL); /* nothing more is to be said */
}

void ctl_peer_term(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *origin = ctl_call_origin(call), *prefix = "pair-";
	size_t n = strlen(prefix);
	struct api *api = userdata;
	const struct pair_config *pair = NULL;
	uint64_t id = 0;
	json_t *said;

	if (origin && ctl_call_access(call) == CTL_ACCESS_NONE && strncmp(origin, prefix, n) == 0 &&
	    parse_u64(origin + n, 1, UINT32_MAX, &id) >= 0)
		pair = pair_find(api->host->config, (uint32_t)id);
	if (!pair) {
		ctl_reply_error(call, CTL_INTERFACE "PermissionDenied",
				json_pack("{s:s}", "needs", "site"));
		return;
	}
	hear(api, pair, (uint32_t)id, json_object_get(parameters, "pair"));
	said = say(api, pair, (uint32_t)id);
	ctl_reply_checked(call, said ? json_pack("{s:o}", "pair", said) : NULL);
}
