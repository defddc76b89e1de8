/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What two sites tell each other of their pairs of volumes. Any node tells what stands in the
 * configuration; the two nodes that have the volume tell each other what they see besides
 * (docs/volumes.md, Y7a). All of it is told again and again, so nothing depends on a single word.
 */
#include "agent/api/internal.h"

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

static bool read_number(const json_t *said, const char *name, uint64_t max, uint64_t *ret)
{
	const json_t *value = json_object_get(said, name);

	*ret = (uint64_t)json_integer_value(value);
	return json_is_integer(value) && json_integer_value(value) >= 0 && *ret <= max;
}

static void read_name(const json_t *said, const char *member, char ret[static NAME_SIZE])
{
	const char *name = json_string_value(json_object_get(said, member));

	if (name && parse_name(name) >= 0)
		(void)snprintf(ret, NAME_SIZE, "%s", name);
}

bool pair_read(const json_t *said, struct pair_told *ret)
{
	const char *uuid = json_string_value(json_object_get(said, "uuid"));
	const char *name = json_string_value(json_object_get(said, "name"));
	const char *mode = json_string_value(json_object_get(said, "mode"));
	struct pair_told told = {
		.wait_when_cut = field_bool(said, "wait_when_cut"),
		.paused = field_bool(said, "paused"),
		.waiting = field_bool(said, "waiting"),
		.serves = field_bool(said, "serves"),
		.term = {.source = field_bool(said, "source"), .over = field_bool(said, "over")},
	};
	uint64_t id;

	while (mode && told.mode <= PAIR_SNAPSHOTS_ONLY &&
	       strcmp(pair_mode_word(told.mode), mode) != 0)
		told.mode++;
	if (!uuid || !site_uuid_valid(uuid) || !name || parse_name(name) < 0 || !mode ||
	    told.mode > PAIR_SNAPSHOTS_ONLY || !read_number(said, "id", UINT32_MAX, &id) ||
	    !read_number(said, "bytes", INT64_MAX, &told.bytes) ||
	    !read_number(said, "changes", INT64_MAX, &told.changes) ||
	    !read_number(said, "term", INT64_MAX, &told.term.number))
		return false;
	(void)read_number(said, "complete_us", INT64_MAX, &told.complete_us);
	(void)read_number(said, "behind", INT64_MAX, &told.behind);
	read_name(said, "refresh", told.refresh);
	read_name(said, "kept", told.kept);
	told.id = (uint32_t)id;
	(void)snprintf(told.uuid, sizeof told.uuid, "%s", uuid);
	(void)snprintf(told.name, sizeof told.name, "%s", name);
	*ret = told;
	return true;
}

/* ---- any node to any node ---- */

void pairs_hear(struct site_heard *heard, const json_t *list, ha_time now)
{
	const json_t *said;

	if (!json_is_array(list))
		return;
	heard->pairs_at = now;
	heard->n_pairs = 0;
	heard->strange = false;
	for (size_t i = 0; (said = json_array_get(list, i)) && heard->n_pairs < VOLUMES_MAX; i++) {
		if (pair_read(said, &heard->pairs[heard->n_pairs]))
			heard->n_pairs++;
		else
			heard->strange = true;
	}
}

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

/* ---- which site is to have the volume in use ---- */

/* DRBD takes longer to miss a site that has lost its power. */
static bool is_heard(struct api *api, const struct pair_config *pair)
{
	const struct site_heard *heard = pair_site(api, pair);

	return heard && site_is_connected(heard, clock_boot());
}

/* Who still sends data is there, and may write: it is only not heard yet, or not by this node. DRBD
 * misses one that has lost its power within 8 s. */
static bool is_lost(struct api *api, const struct pair_config *pair, enum pair_state state)
{
	return !is_heard(api, pair) && !pair_state_has_link(state);
}

/* Makes this site the source without the other one (rule Y7). */
static void take(struct api *api, const struct volume_config *volume,
		 const struct pair_config *pair)
{
	manager_order(api->manager, "pair-take", volume->id,
		      json_pack("{s:I}", "term", (json_int_t)pair_newest(api, pair).number));
}

/* The volume waits for the other site to give it away, and that site is lost since: takes it
 * without that site, if this was allowed. False: nothing of this is so. */
static bool take_lost(struct api *api, const struct volume_config *volume)
{
	const struct pair_config *pair = pair_find(api->host->config, volume->id);
	const struct pair_live *live = pair_live(api, volume->id);

	if (!pair->until_s || !pair->accept_loss || pair->source || !live->whole ||
	    live->state == PAIR_STATE_SWITCHING || !is_lost(api, pair, live->state))
		return false;
	take(api, volume, pair);
	return true;
}

void pair_follow(struct api *api, const struct volume_config *volume, bool here)
{
	const struct pair_config *pair = pair_find(api->host->config, volume->id);
	enum pair_state state;

	if (!pair || config_find(api->host->config, CONFIG_SITE, pair->site) < 0 ||
	    pair->source == here || pair->until_s || manager_is_changing(api->manager))
		return;
	state = pair_state(api, pair);
	if (state == PAIR_STATE_ACTIVE && is_heard(api, pair))
		manager_order(api->manager, "pair-switch", volume->id,
			      json_pack("{s:b}", "here", here));
	else if (here && is_lost(api, pair, state) && pair_live(api, volume->id)->whole)
		take(api, volume, pair);
}

/* ---- keys that were used, pairs that were ended, switches that were not possible ---- */

static void look_for_user(struct api *api, const struct volume_config *volume,
			  const struct pair_config *pair)
{
	const struct config *config = api->host->config;

	for (uint8_t i = 0; i < config->n_sites; i++) {
		const struct pair_told *told =
			site_pair_told(site_heard(api, config->sites[i].id), pair->uuid);

		if (!told || told->waiting)
			continue;
		manager_order(api->manager, "pair-bind", volume->id,
			      json_pack("{s:s, s:s, s:s, s:I}", "uuid", pair->uuid, "site",
					config->sites[i].name, "name", told->name, "id",
					(json_int_t)told->id));
		return;
	}
}

/* Ends a pair that its site, though it is heard and understood, has not told of for a while. */
static void look_for_end(struct api *api, const struct volume_config *volume,
			 const struct pair_config *pair, ha_time now)
{
	const struct site_heard *heard = pair_site(api, pair);
	struct pair_live *live = pair_live(api, volume->id);

	if (!heard || !heard->pairs_at.us || heard->strange || !site_is_connected(heard, now) ||
	    site_pair_told(heard, pair->uuid))
		live->gone_since = HA_TIME_ZERO;
	else if (!live->gone_since.us)
		live->gone_since = now;
	else if (ha_time_since(now, live->gone_since) > GONE_US)
		manager_order(api->manager, "pair-end", volume->id,
			      json_pack("{s:s}", "uuid", pair->uuid));
}

void pairs_follow(struct api *api, ha_time now)
{
	const struct config *config = api->host->config;
	struct core_self_info self;

	core_self_info(api->host->core, now, &self);
	if (!self.quorate || self.view.coordinator != api->host->self)
		return;
	for (uint8_t i = 0; i < config->n_pairs && !manager_is_changing(api->manager); i++) {
		const struct pair_config *pair = &config->pairs[i];
		int volume = config_find(config, CONFIG_VOLUME, pair->name);

		if (volume < 0)
			continue;
		if (take_lost(api, &config->volumes[volume]))
			continue;
		if (pair->until_s && pair->until_s < clock_wall_us() / USEC_PER_SEC)
			manager_order(api->manager, "pair-stay", config->volumes[volume].id,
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
