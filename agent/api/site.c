/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Other clusters, as people pair and see them (docs/volumes.md, Y1). */
#include "agent/api/site.h"

#include "util/clock.h"
#include "util/hex.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define PAIRING_US (30 * USEC_PER_SEC) /* for the other site to answer */
#define LOOK_US	   (USEC_PER_SEC)

static const char *text_of(const json_t *parameters, const char *name)
{
	return json_string_value(json_object_get(parameters, name));
}

/* ---- which one ---- */

/* The one that the order is about. */
static struct site_config *find(const struct order *order, struct config *config)
{
	int i = site_by_id(config, order->id);

	return i < 0 ? NULL : &config->sites[i];
}

static unsigned int count_pairs(const struct config *config, const struct site_config *site)
{
	unsigned int n = 0;

	for (uint8_t i = 0; i < config->n_pairs; i++)
		n += strcmp(config->pairs[i].site, site->name) == 0;
	return n;
}

/* ---- a place in the list ---- */

static void remove_at(struct config *config, size_t i)
{
	config->n_sites--;
	memmove(&config->sites[i], &config->sites[i + 1],
		(config->n_sites - i) * sizeof config->sites[0]);
}

static bool is_old(const struct site_config *site)
{
	return !site->cluster_uuid && site->key_until_s * USEC_PER_SEC < clock_wall_us();
}

/* A new site in the list; keys that nobody can use any more give up their places. NULL: full. */
static struct site_config *add(struct order *order, struct config *config)
{
	for (size_t i = config->n_sites; i-- > 0;)
		if (is_old(&config->sites[i]))
			remove_at(config, i);
	if (config->n_sites == SITES_MAX) {
		(void)order_refuse(
			order, "busy",
			"another site was paired just now, and the cluster can have no more");
		return NULL;
	}
	config->sites[config->n_sites] =
		(struct site_config){.line = 1, .id = order_new_id(config)};
	order->id = config->sites[config->n_sites].id;
	return &config->sites[config->n_sites++];
}

static struct site_config *find_or_add(struct order *order, struct config *config)
{
	int i = site_by_id(config, order->id);

	return i < 0 ? add(order, config) : &config->sites[i];
}

static int set_notes(struct order *order, struct site_config *site)
{
	const char *notes = text_of(order->parameters, "notes");

	if (notes && strlen(notes) > NOTES_MAX)
		return order_refuse(order, "bad-value", "notes have at most %d bytes", NOTES_MAX);
	site->notes = (char *)(uintptr_t)notes;
	return 0;
}

/* This cluster has an address for sites, and room for one more. False: the call is answered. */
static bool has_room(const struct config *config, struct ctl_call *call)
{
	unsigned int n = 0;

	for (uint8_t i = 0; i < config->n_sites; i++)
		n += !is_old(&config->sites[i]);
	if (!config->site.address)
		ctl_refuse(call, "not-ready",
			   "this cluster has no address for other sites. Add to holdfast.conf, and "
			   "apply it: site = { address = \"ADDRESS\"; };");
	else if (n == SITES_MAX)
		ctl_reply_error(call, CTL_INTERFACE "TooMany",
				json_pack("{s:i}", "limit", SITES_MAX));
	return config->site.address && n < SITES_MAX;
}

/* A paired site can write to volumes that are used here, and so become root. False: the call has
 * been answered. */
static bool may_pair(const struct config *config, struct ctl_call *call)
{
	if (ctl_call_access(call) == CTL_ACCESS_ADMIN || config->site.operators_pair)
		return true;
	ctl_refuse(call, "not-ready",
		   "only an administrator may pair sites, because a paired site can become root "
		   "here. As root: holdfast site pair. To let operators and storage clients do it, "
		   "set accept_pairing_by_operators = true in the section site of holdfast.conf");
	return false;
}

/* ---- SiteStart: a key ---- */

/* The site is there from now on, and waits for who has the key. */
static int offer(struct order *order, struct config *config)
{
	struct site_config *site = find_or_add(order, config);
	json_t *p = order->parameters;
	uint8_t seed[SITE_SECRET_BYTES];
	struct site_key key;
	char *text;

	if (!site)
		return -EINVAL;
	site->uuid = (char *)(uintptr_t)text_of(p, "uuid");
	site->secret = (char *)(uintptr_t)text_of(p, "secret");
	site->key_here = true;
	site->key_until_s = order->wall_s + SITE_KEY_VALID_S;
	(void)snprintf(site->name, sizeof site->name, "waiting-%" PRIu32, site->id);
	memcpy(order->object, site->name, NAME_SIZE);
	if (hex_read(text_of(p, "seed"), SITE_SECRET_BYTES, seed) < 0)
		return -EINVAL;
	sites_make_key(config, site, seed, &key);
	text = site_key_print(&key);
	explicit_bzero(seed, sizeof seed);
	explicit_bzero(&key, sizeof key);
	(void)json_object_set_new(p, "key", text ? json_string(text) : json_null());
	free(text);
	return set_notes(order, site);
}

static json_t *reply_key(const struct order *order, uint64_t)
{
	return json_pack("{s:s, s:I}", "key", text_of(order->parameters, "key"), "id",
			 (json_int_t)order->id);
}

void ctl_site_start(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct order order = {.edit = offer, .reply = reply_key};
	char uuid[SITE_UUID_SIZE], sealed[SITE_SEALED_SIZE], text[2 * SITE_SECRET_BYTES + 1];
	uint8_t random[16 + SITE_SECRET_BYTES];
	json_t *p;

	if (!may_pair(api->host->config, call) || !has_room(api->host->config, call))
		return;
	if (getrandom(random, sizeof random, 0) != sizeof random ||
	    sites_seal(api->sites, random + 16, sealed) < 0) {
		ctl_refuse(call, "failed", "there are no random numbers");
		return;
	}
	site_uuid(random, uuid);
	hex_write(random + 16, SITE_SECRET_BYTES, text);
	p = json_pack("{s:s, s:s, s:s, s:O*}", "uuid", uuid, "secret", sealed, "seed", text,
		      "notes", json_object_get(parameters, "notes"));
	explicit_bzero(random, sizeof random);
	explicit_bzero(text, sizeof text);
	order_enter(api, call, p, &order);
	json_decref(p);
}

/* ---- SiteComplete: the key of another site ---- */

static void refuse_key(struct ctl_call *call, const char *reason)
{
	ctl_reply_error(call, CTL_INTERFACE "KeyRefused", json_pack("{s:s}", "reason", reason));
}

/* What is wrong with the key, as far as it is known here; NULL: nothing. */
static const char *check_key(const struct config *config, const char *text, struct site_key *key)
{
	int r = site_key_parse(text, key);

	if (r < 0)
		return r == -EBADMSG ? "other" : "damaged";
	if (config->managed.uuid && strcmp(key->cluster, config->managed.uuid) == 0)
		return "own";
	for (uint8_t i = 0; i < config->n_sites; i++)
		if (strcmp(config->sites[i].uuid, key->uuid) == 0)
			return "used";
	return NULL;
}

static const struct site_config *find_cluster(const struct config *config, const char *uuid)
{
	for (uint8_t i = 0; i < config->n_sites; i++)
		if (config->sites[i].cluster_uuid &&
		    strcmp(config->sites[i].cluster_uuid, uuid) == 0)
			return &config->sites[i];
	return NULL;
}

/* The site is paired: here at once, and there with the first word of this cluster. */
static int complete(struct order *order, struct config *config)
{
	struct site_config *site = find_or_add(order, config);
	json_t *p = order->parameters;

	if (!site)
		return -EINVAL;
	site->uuid = (char *)(uintptr_t)text_of(p, "pair_uuid");
	site->secret = (char *)(uintptr_t)text_of(p, "secret");
	if (set_notes(order, site) < 0 || site_take(order, config, site) < 0)
		return -EINVAL;
	memcpy(order->object, site->name, NAME_SIZE);
	return 0;
}

static json_t *reply_completed(const struct order *order, uint64_t job)
{
	return json_pack("{s:I, s:I}", "job", (json_int_t)job, "id", (json_int_t)order->id);
}

void ctl_site_complete(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	const char *text = text_of(parameters, "key"), *wrong;
	struct site_pairing *pairing = &api->site_pairing;
	const struct site_config *same;
	struct site_key key = {0};

	if (!text) {
		ctl_reply_invalid(call, "key");
		return;
	}
	if (!may_pair(config, call))
		return;
	wrong = check_key(config, text, &key);
	same = wrong ? NULL : find_cluster(config, key.cluster);
	if (wrong) {
		refuse_key(call, wrong);
	} else if (same) {
		ctl_refuse(call, "exists", "this cluster is paired with %s already", same->name);
	} else if (pairing->call) {
		ctl_refuse(call, "busy",
			   "another site is being paired on this node. Try again later");
	} else if (has_room(config, call)) {
		pairing->call = call;
		pairing->key = key;
		pairing->notes = json_incref(json_object_get(parameters, "notes"));
		pairing->until = ha_time_add(clock_boot(), PAIRING_US);
		sites_use(api->sites, &key);
	}
	explicit_bzero(&key, sizeof key);
}

/* The call, which is to be answered; NULL: its client has gone. */
static struct ctl_call *end_pairing(struct api *api)
{
	struct ctl_call *call = api->site_pairing.call;

	json_decref(api->site_pairing.notes);
	explicit_bzero(&api->site_pairing, sizeof api->site_pairing);
	sites_use(api->sites, NULL);
	return call;
}

static void give_up(struct api *api, const json_t *parameters)
{
	const json_t *reply = json_object_get(parameters, "heard");
	const char *error = text_of(parameters, "error"), *reason;
	char address[SITE_PLACE_SIZE];
	struct ctl_call *call;

	memcpy(address, api->site_pairing.key.address, sizeof address);
	call = end_pairing(api);
	reason = text_of(json_object_get(reply, "parameters"), "reason");
	if (json_is_true(json_object_get(parameters, "unknown")))
		refuse_key(call, "used");
	else if (reason)
		refuse_key(call, reason);
	else
		ctl_refuse(call, "target-down", "cannot reach the other site at %s: %s", address,
			   error ? error : "it refuses");
}

void site_answered(struct api *api, const json_t *parameters)
{
	const struct order order = {
		.kind = JOB_SITE_COMPLETE, .edit = complete, .reply = reply_completed};
	json_t *theirs = json_object_get(json_object_get(parameters, "heard"), "parameters");
	const char *text = text_of(theirs, "secret"), *uuid = text_of(theirs, "uuid");
	const struct site_key *key = &api->site_pairing.key;
	uint8_t secret[SITE_SECRET_BYTES];
	char sealed[SITE_SEALED_SIZE];
	json_t *p;

	if (!api->site_pairing.call)
		return;
	if (!text || hex_read(text, SITE_SECRET_BYTES, secret) < 0 || !uuid ||
	    strcmp(uuid, key->cluster) != 0 || sites_seal(api->sites, secret, sealed) < 0) {
		give_up(api, parameters);
		return;
	}
	explicit_bzero(secret, sizeof secret);
	p = json_copy(theirs);
	(void)json_object_set_new(p, "secret", json_string(sealed));
	(void)json_object_set_new(p, "pair_uuid", json_string(key->uuid));
	(void)json_object_del(p, "notes");
	if (json_is_string(api->site_pairing.notes))
		(void)json_object_set(p, "notes", api->site_pairing.notes);
	order_enter(api, end_pairing(api), p, &order);
	json_decref(p);
}

/* ---- SiteRemove ---- */

static int drop(struct order *order, struct config *config)
{
	const struct site_config *site = find(order, config);

	if (!site)
		return 0; /* it has gone already */
	if (count_pairs(config, site) > 0)
		return order_refuse(order, "paired",
				    "volumes are paired with site %s. To end their pairs: holdfast "
				    "volume unpair NAME",
				    site->name);
	memcpy(order->object, site->name, NAME_SIZE);
	remove_at(config, (size_t)(site - config->sites));
	return 0;
}

void ctl_site_remove(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const char *name = text_of(parameters, "site");
	struct order order = {.kind = JOB_SITE_REMOVE, .edit = drop};
	int i = name ? site_find(api->host->config, name) : -EINVAL;

	if (!name) {
		ctl_reply_invalid(call, "site");
	} else if (i < 0) {
		ctl_reply_error(call, CTL_INTERFACE "NoSuchSite", json_pack("{s:s}", "site", name));
	} else {
		order.id = api->host->config->sites[i].id;
		order_enter(api, call, NULL, &order);
	}
}

/* ---- SiteList ---- */

static const char *state_of(const struct site_config *site, const struct site_heard *heard,
			    ha_time now, char message[static 320])
{
	message[0] = '\0';
	if (!site->cluster_uuid) {
		(void)snprintf(
			message, 320, "%s",
			site->key_until_s * USEC_PER_SEC > clock_wall_us()
				? "its key is not used yet. At the other cluster: holdfast "
				  "site pair --key"
				: "its key was not used in time. To make a new one: holdfast "
				  "site pair");
		return "waiting";
	}
	if (site_is_connected(heard, now)) {
		if (strcmp(heard->version, HOLDFAST_VERSION) == 0)
			return "connected";
		(void)snprintf(message, 320, "it has another version of Holdfast");
		return "misconfigured";
	}
	if (heard->unknown)
		(void)snprintf(message, 320,
			       "it was removed there. To remove it here: holdfast site remove %s",
			       site->name);
	else
		(void)snprintf(message, 320, "%s", heard->problem);
	return heard->unknown ? "misconfigured" : "disconnected";
}

static json_t *site_json(struct api *api, const struct site_config *site, ha_time now)
{
	const struct site_heard *heard = site_heard(api, site->id);
	char message[320], address[SITE_PLACE_SIZE] = "";
	const char *state = state_of(site, heard, now, message);
	bool connected = site_is_connected(heard, now);

	if (site->addresses && site->addresses[0])
		site_place_print(site->addresses[0], site->port, address);
	return status_json(
		site, .name = site->name, .id = site->id, .state = state, .address = address,
		.latency_us = connected ? heard->latency_us : STATUS_NONE,
		.volumes = count_pairs(api->host->config, site), .version = heard->version,
		.uuid = site->uuid, .cluster_uuid = site->cluster_uuid ? site->cluster_uuid : "",
		.message = *message ? message : NULL, .notes = site->notes ? site->notes : "");
}

void ctl_site_list(struct ctl_call *call, json_t *, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	char address[SITE_PLACE_SIZE] = "";
	json_t *list = json_array();
	ha_time now = clock_boot();

	for (uint8_t i = 0; i < config->n_sites; i++)
		(void)json_array_append_new(list, site_json(api, &config->sites[i], now));
	if (config->site.address)
		site_place_print(config->site.address, config->site.port, address);
	ctl_reply_checked(call, json_pack("{s:s, s:s, s:o}", "cluster_uuid",
					  config->managed.uuid ? config->managed.uuid : "",
					  "address", address, "sites", list));
}

/* ---- time ---- */

/* Notes that a site was connected or lost. `says`: this node writes the event, one for all. */
static void tell_change(struct api *api, const struct site_config *site, bool says, ha_time now)
{
	struct site_heard *heard = site_heard(api, site->id);
	bool connected = site_is_connected(heard, now);
	char text[EVENT_TEXT_SIZE];

	if (connected == heard->connected)
		return;
	heard->connected = connected;
	if (!says)
		return;
	(void)snprintf(text, sizeof text, "%s%s%.50s", site->name,
		       connected || !*heard->problem ? "" : ": ", connected ? "" : heard->problem);
	host_say(api->host, connected ? EVENT_SITE_CONNECTED : EVENT_SITE_LOST, 0, 0, text);
}

static int renew(struct order *order, struct config *config)
{
	struct site_config *site = find(order, config);
	const char *former = text_of(order->parameters, "former");

	if (site && site->secret && strcmp(site->secret, former) == 0)
		site->secret = (char *)(uintptr_t)text_of(order->parameters, "secret");
	return 0;
}

/* After `keygen --rotate`, before the former key is forgotten. */
static void seal_anew(struct api *api, const struct site_config *site)
{
	const struct order order = {.edit = renew, .id = site->id};
	uint8_t secret[SITE_SECRET_BYTES];
	char sealed[SITE_SEALED_SIZE];
	json_t *p;

	if (orders_busy(api->orders) || sites_unseal(api->sites, site->secret, secret) != 1)
		return;
	if (sites_seal(api->sites, secret, sealed) >= 0) {
		p = json_pack("{s:s, s:s}", "former", site->secret, "secret", sealed);
		order_enter(api, NULL, p, &order);
		json_decref(p);
	}
	explicit_bzero(secret, sizeof secret);
}

void sites_progress(struct api *api, ha_time now)
{
	const struct config *config = api->host->config;
	struct core_self_info self;
	bool coordinates;

	if (!ha_time_reached(api->sites_at, now))
		return;
	api->sites_at = ha_time_add(now, LOOK_US);
	if (api->site_pairing.call && ha_time_reached(api->site_pairing.until, now))
		give_up(api, NULL);
	core_self_info(api->host->core, now, &self);
	coordinates = self.quorate && self.view.coordinator == api->host->self;
	for (uint8_t i = 0; i < config->n_sites; i++) {
		if (config->sites[i].cluster_uuid)
			tell_change(api, &config->sites[i], coordinates, now);
		if (coordinates)
			seal_anew(api, &config->sites[i]);
	}
}

bool sites_gone(struct api *api, const struct ctl_call *call)
{
	if (api->site_pairing.call != call)
		return false;
	(void)end_pairing(api);
	return true;
}
