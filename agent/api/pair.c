/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Volumes that are paired with those of other sites: what people order. */
#include "agent/api/pair.h"

#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define OFFER_US (10 * USEC_PER_SEC) /* for the other site to tell of a key */

static const char *text_of(const json_t *parameters, const char *name)
{
	return json_string_value(json_object_get(parameters, name));
}

/* ---- which one ---- */

/* The one that the order changes; NULL: refused. */
static struct pair_config *find(struct order *order, const struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (!pair)
		(void)order_refuse(order, "not-paired", "volume %.40s is not paired any more",
				   order->object);
	return pair;
}

/* The volume that a call names; NULL: there is none, and it has been answered. */
static const struct volume_config *get_volume(const struct config *config, struct ctl_call *call,
					      const json_t *parameters)
{
	const char *name = text_of(parameters, "volume");
	int i = name ? config_find_volume(config, name) : -EINVAL;

	if (!name)
		ctl_reply_invalid(call, "volume");
	else if (i < 0 || config->volumes[i].deleted_s)
		ctl_reply_no_such(call, kind_find("volume"), name);
	else
		return &config->volumes[i];
	return NULL;
}

/* get_volume(), but only if the volume is paired, and the key of its pair has been used. */
const struct volume_config *pair_get(struct api *api, struct ctl_call *call,
				     const json_t *parameters)
{
	const struct config *config = api->host->config;
	const struct volume_config *volume = get_volume(config, call, parameters);
	const struct pair_config *pair = volume ? pair_find(config, volume->id) : NULL;

	if (!volume || (pair && pair->site[0]))
		return volume;
	ctl_refuse(call, "not-paired",
		   pair ? "the key of volume %s has not been used at another site yet"
			: "volume %s has no copy at another site",
		   volume->name);
	return NULL;
}

/* The fallback if there is no such parameter; -1: it is no mode, and the call has been answered. */
static int get_mode(struct ctl_call *call, const json_t *parameters, int fallback)
{
	const char *text = text_of(parameters, "mode");

	for (uint8_t i = 0; text && i <= PAIR_SNAPSHOTS_ONLY; i++)
		if (strcasecmp(pair_mode_word(i), text) == 0)
			return i;
	if (!text)
		return fallback;
	ctl_reply_invalid(call, "mode");
	return -1;
}

static int set_notes(struct order *order, struct pair_config *pair)
{
	const char *notes = text_of(order->parameters, "notes");

	if (notes && strlen(notes) > NOTES_MAX)
		return order_refuse(order, "bad-value", "notes have at most %d bytes", NOTES_MAX);
	if (notes)
		pair->notes = (char *)(uintptr_t)notes;
	return 0;
}

static struct pair_config *add(struct order *order, struct config *config,
			       const struct volume_config *volume)
{
	struct pair_config *pair = &config->pairs[config->n_pairs];

	if (config->n_pairs == VOLUMES_MAX) {
		(void)order_refuse(order, "busy", "there are too many pairs");
		return NULL;
	}
	*pair = (struct pair_config){.line = 1, .since_s = order->wall_s, .term = 1};
	memcpy(pair->name, volume->name, NAME_SIZE);
	config->n_pairs++;
	return pair;
}

static void refuse_paired(struct ctl_call *call, const struct volume_config *volume)
{
	ctl_reply_error(call, CTL_INTERFACE "AlreadyPaired",
			json_pack("{s:s}", "volume", volume->name));
}

/* ---- PairStart ---- */

/* A second key makes the first one void. */
static int offer(struct order *order, struct config *config)
{
	int volume = config_volume_by_id(config, order->id);
	struct pair_config *pair = pair_find(config, order->id);
	struct pair_key key = {.volume = order->id};
	char *text;

	if (volume < 0 || (pair && pair->site[0]))
		return order_refuse(order, "paired", "volume %.40s %s", order->object,
				    pair ? "is paired already" : "is not there any more");
	if (!pair)
		pair = add(order, config, &config->volumes[volume]);
	if (!pair)
		return -EINVAL;
	pair->uuid = (char *)(uintptr_t)text_of(order->parameters, "uuid");
	pair->mode = (uint8_t)order->value;
	pair->source = true;
	site_place_print(config->site.address, config->site.port, key.address);
	memcpy(key.name, order->object, NAME_SIZE);
	(void)snprintf(key.uuid, sizeof key.uuid, "%s", pair->uuid);
	text = pair_key_print(&key);
	(void)json_object_set_new(order->parameters, "key", text ? json_string(text) : json_null());
	free(text);
	return set_notes(order, pair);
}

static json_t *reply_key(const struct order *order, uint64_t)
{
	return json_pack("{s:s}", "key", text_of(order->parameters, "key"));
}

void ctl_pair_start(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	const struct volume_config *volume = get_volume(config, call, parameters);
	const struct pair_config *pair = volume ? pair_find(config, volume->id) : NULL;
	int mode = volume ? get_mode(call, parameters, PAIR_ASYNC) : -1;
	char uuid[SITE_UUID_SIZE];
	uint8_t random[16];
	struct order order;
	json_t *p;

	if (mode < 0)
		return;
	if (pair && pair->site[0]) {
		refuse_paired(call, volume);
		return;
	}
	if (volume->target || config->n_sites == 0 || !config->site.address) {
		ctl_refuse(call, "not-ready",
			   volume->target
				   ? "volume %s is a copy of another site. To use it here first: "
				     "holdfast volume unpair %s"
				   : "volume %s cannot be paired yet: this cluster is not paired "
				     "with another one. To do that: holdfast site pair",
			   volume->name, volume->name);
		return;
	}
	if (getrandom(random, sizeof random, 0) != sizeof random) {
		ctl_refuse(call, "failed", "there are no random numbers");
		return;
	}
	order = pair_order(volume, JOB_NONE, offer);
	order.reply = reply_key;
	order.value = (uint64_t)mode;
	site_uuid(random, uuid);
	p = json_pack("{s:s, s:O*}", "uuid", uuid, "notes", json_object_get(parameters, "notes"));
	order_enter(api, call, p, &order);
	json_decref(p);
}

/* ---- PairComplete ---- */

static int join(struct order *order, struct config *config)
{
	int volume = config_volume_by_id(config, order->id);
	struct pair_config *pair = pair_find(config, order->id);
	const json_t *p = order->parameters;

	if (pair && strcmp(pair->uuid, text_of(p, "uuid")) == 0)
		return 0; /* by the first try */
	if (volume < 0 || pair)
		return order_refuse(order, "paired", "volume %.40s is paired already",
				    order->object);
	pair = add(order, config, &config->volumes[volume]);
	if (!pair)
		return -EINVAL;
	config->volumes[volume].target = true;
	pair->uuid = (char *)(uintptr_t)text_of(p, "uuid");
	pair->remote_name = (char *)(uintptr_t)text_of(p, "name");
	pair->remote_id = (uint32_t)json_integer_value(json_object_get(p, "id"));
	pair->mode = (uint8_t)order->value;
	(void)snprintf(pair->site, sizeof pair->site, "%s", text_of(p, "site"));
	return set_notes(order, pair);
}

/* The group that uses the volume now, or NULL: a program must not lose its data under its feet. */
static const char *find_user(const struct api *api, const struct volume_config *volume)
{
	const struct config *config = api->host->config;
	uint16_t resource = config_volume_resource(config, (uint8_t)(volume - config->volumes));
	const struct group_config *group;
	struct core_group_info info;

	if (resource == UINT16_MAX)
		return NULL;
	group = &config->groups[config->resources[resource].group];
	core_group_info(api->host->core, config->resources[resource].group, clock_boot(), &info);
	return config_group_is_own(group) || volume->target || info.current == NODE_NONE
		       ? NULL
		       : group->name;
}

/* False: the call has been answered. */
static bool may_join(const struct api *api, struct ctl_call *call, const json_t *parameters,
		     const struct volume_config *volume, const struct pair_told *told)
{
	const char *user = find_user(api, volume);
	char size[SIZE_STRLEN];
	bool overwrite;

	if (!ctl_get_flag(call, parameters, "overwrite", &overwrite))
		return false;
	if (told->bytes > volume->bytes)
		ctl_refuse(call, "too-small",
			   "volume %s is too small: the one at the other site has %s. To enlarge "
			   "it: holdfast volume resize",
			   volume->name, format_size(size, told->bytes));
	else if (!overwrite && !volume->target)
		ctl_refuse(call, "data-loss",
			   "all data of volume %s will be overwritten by those of volume %s at "
			   "the other site. If that is right, add --overwrite",
			   volume->name, told->name);
	else if (user)
		ctl_refuse(call, "in-use",
			   "group %s uses volume %s. Stop it first: holdfast group stop %s", user,
			   volume->name, user);
	else
		return true;
	return false;
}

static void refuse_key(struct ctl_call *call, const char *reason)
{
	ctl_reply_error(call, CTL_INTERFACE "KeyRefused", json_pack("{s:s}", "reason", reason));
}

/* True: the call has been answered, or is an order now. */
static bool complete(struct api *api, struct ctl_call *call, const json_t *parameters,
		     const struct pair_key *key)
{
	const struct config *config = api->host->config;
	const struct volume_config *volume;
	const struct pair_told *told = NULL;
	struct order order;
	uint8_t site = 0;
	json_t *p;

	while (site < config->n_sites &&
	       !(told = pair_told_by(api, &config->sites[site], key->uuid)))
		site++;
	if (!told)
		return false;
	volume = get_volume(config, call, parameters);
	if (!volume)
		return true;
	if (!told->waiting) {
		refuse_key(call, "used");
		return true;
	}
	if (!may_join(api, call, parameters, volume, told))
		return true;
	order = pair_order(volume, JOB_PAIR_COMPLETE, join);
	order.value = told->mode;
	p = json_pack("{s:s, s:s, s:s, s:I, s:O*}", "uuid", key->uuid, "site",
		      config->sites[site].name, "name", told->name, "id", (json_int_t)told->id,
		      "notes", json_object_get(parameters, "notes"));
	order_enter(api, call, p, &order);
	json_decref(p);
	return true;
}

/* No site has told of the key. */
static void give_up(struct api *api, struct ctl_call *call, const struct pair_key *key)
{
	const struct config *config = api->host->config;
	char address[SITE_PLACE_SIZE];

	for (uint8_t i = 0; i < config->n_sites; i++) {
		const struct site_config *site = &config->sites[i];

		if (!site->addresses)
			continue;
		site_place_print(site->addresses[0], site->port, address);
		if (strcmp(address, key->address) != 0 ||
		    site_is_connected(site_heard(api, site->id), clock_boot()))
			continue;
		ctl_refuse(call, "target-down", "site %s cannot be reached", site->name);
		return;
	}
	refuse_key(call, "used");
}

/* What is wrong with the key itself; NULL: nothing. */
static const char *check_key(const struct config *config, const char *text, struct pair_key *key)
{
	int r = pair_key_parse(text, key);

	if (r < 0)
		return r == -EBADMSG ? "other" : "damaged";
	for (uint8_t i = 0; i < config->n_pairs; i++)
		if (strcmp(config->pairs[i].uuid, key->uuid) == 0)
			return config->pairs[i].source && !config->pairs[i].site[0] ? "own"
										    : "used";
	return NULL;
}

/* The key comes first: a wrong one is told whatever volume is named. */
void ctl_pair_complete(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	const char *text = text_of(parameters, "key");
	const struct volume_config *volume;
	struct pairing *pairing = api->pairings;
	const char *wrong;
	struct pair_key key;

	if (!text) {
		ctl_reply_invalid(call, "key");
		return;
	}
	wrong = check_key(config, text, &key);
	if (wrong) {
		refuse_key(call, wrong);
		return;
	}
	volume = get_volume(config, call, parameters);
	if (volume && pair_find(config, volume->id))
		refuse_paired(call, volume);
	if (!volume || pair_find(config, volume->id) || complete(api, call, parameters, &key))
		return;
	while (pairing < api->pairings + PAIRINGS_MAX && pairing->call)
		pairing++;
	if (pairing == api->pairings + PAIRINGS_MAX)
		ctl_refuse(call, "busy",
			   "too many volumes are being paired on this node. Try again later");
	else /* its site tells of it every few seconds */
		*pairing = (struct pairing){call, json_incref(parameters),
					    ha_time_add(clock_boot(), OFFER_US)};
}

void pairings_progress(struct api *api, ha_time now)
{
	for (struct pairing *p = api->pairings; p < api->pairings + PAIRINGS_MAX; p++) {
		struct pair_key key;

		if (!p->call || pair_key_parse(text_of(p->parameters, "key"), &key) < 0)
			continue;
		if (!complete(api, p->call, p->parameters, &key)) {
			if (!ha_time_reached(p->until, now))
				continue;
			give_up(api, p->call, &key);
		}
		json_decref(p->parameters);
		*p = (struct pairing){0};
	}
}

bool pairs_gone(struct api *api, const struct ctl_call *call)
{
	for (struct pairing *p = api->pairings; p < api->pairings + PAIRINGS_MAX; p++) {
		if (p->call != call)
			continue;
		json_decref(p->parameters);
		*p = (struct pairing){0};
		return true;
	}
	return false;
}

/* ---- PairModify ---- */

static int modify(struct order *order, struct config *config)
{
	struct pair_config *pair = find(order, config);
	const json_t *p = order->parameters, *paused = json_object_get(p, "paused");
	const char *cut = text_of(p, "when_cut");
	bool wait = cut && strcmp(cut, "wait") == 0;
	uint8_t mode;

	if (!pair)
		return -EINVAL;
	if (cut && !wait && strcmp(cut, "continue") != 0)
		return order_refuse(order, "bad-value", "when_cut is wait or continue");
	mode = order->value ? (uint8_t)(order->value - 1) : pair->mode;
	wait = cut ? wait : pair->wait_when_cut && mode == PAIR_SYNC;
	if (wait && mode != PAIR_SYNC)
		return order_refuse(order, "bad-value",
				    "writes can wait for the other site in mode Sync only");
	if (mode != pair->mode || wait != pair->wait_when_cut)
		pair->changes++;
	pair->mode = mode;
	pair->wait_when_cut = wait;
	if (json_is_boolean(paused))
		pair->paused = json_is_true(paused);
	return 0;
}

/* False: the call has been answered. */
static bool may_pause(struct api *api, struct ctl_call *call, const struct volume_config *volume,
		      const json_t *paused)
{
	const struct pair_config *pair = pair_find(api->host->config, volume->id);
	enum pair_state state = pair_state(api, pair);

	if (json_is_false(paused) && !pair->paused && pair_live(api, volume->id)->told.paused) {
		ctl_refuse(call, "elsewhere",
			   "copying of volume %s was paused at site %s. Resume it there",
			   volume->name, pair->site);
		return false;
	}
	if (!json_is_true(paused) || (state != PAIR_STATE_SWITCHING && state != PAIR_STATE_SPLIT))
		return true;
	ctl_refuse(call, "busy", "volume %s %s", volume->name,
		   state == PAIR_STATE_SPLIT ? "is not copied: it was written at both sites"
					     : "is changing to the other site");
	return false;
}

void ctl_pair_modify(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct volume_config *volume = pair_get(api, call, parameters);
	int mode = volume ? get_mode(call, parameters, -2) : -1;
	struct order order;

	if (mode == -1 || !may_pause(api, call, volume, json_object_get(parameters, "paused")))
		return;
	order = pair_order(volume, JOB_PAIR_MODIFY, modify);
	order.value = mode < 0 ? 0 : (uint64_t)mode + 1;
	order_enter(api, call, parameters, &order);
}

/* ---- PairRemove ---- */

/* The volume here is one of its own from then on, whoever had it in use. */
static int part(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);
	int volume = config_volume_by_id(config, order->id);

	if (volume < 0)
		return 0;
	if (config->volumes[volume].target || (pair && !pair->source))
		config->volumes[volume].back = (char *)VOLUME_BACK_NOW;
	config->volumes[volume].target = false;
	if (!pair)
		return 0;
	if (pair->until_s)
		return order_refuse(order, "busy", "volume %s is changing to the other site",
				    pair->name);
	config->n_pairs--;
	memmove(pair, pair + 1, (size_t)(&config->pairs[config->n_pairs] - pair) * sizeof *pair);
	return 0;
}

void ctl_pair_remove(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	const struct volume_config *volume = get_volume(config, call, parameters);
	struct order order;

	if (!volume)
		return;
	if (!volume->target && !pair_find(config, volume->id)) {
		ctl_refuse(call, "not-paired", "volume %s has no copy at another site",
			   volume->name);
		return;
	}
	order = pair_order(volume, JOB_PAIR_REMOVE, part);
	order_enter(api, call, NULL, &order);
}
