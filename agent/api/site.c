/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Other clusters (docs/volumes.md, Y1): the part of pairing that needs the cluster key or the
 * connection with them, and whether each is heard. The manager writes them into the configuration
 * (manage/sites.c). */
#include "agent/api/internal.h"

#include "util/clock.h"
#include "util/hex.h"
#include "util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define PAIRING_US (30 * USEC_PER_SEC) /* for the other site to answer */
#define LOOK_US	   (USEC_PER_SEC)

static const char *text_of(const json_t *parameters, const char *name)
{
	return json_string_value(json_object_get(parameters, name));
}

int site_caller(const struct api *api, struct ctl_call *call, const char *prefix)
{
	const char *origin = ctl_call_origin(call);
	size_t n = strlen(prefix);
	uint64_t id;
	int i = -1;

	if (origin && ctl_call_access(call) == CTL_ACCESS_NONE && strncmp(origin, prefix, n) == 0 &&
	    parse_u64(origin + n, 1, UINT32_MAX, &id) >= 0)
		i = site_by_id(api->host->config, (uint32_t)id);
	if (i < 0)
		ctl_reply_error(call, CTL_INTERFACE "PermissionDenied",
				json_pack("{s:s}", "needs", "site"));
	return i;
}

/* Has the manager go on with a call, by other parameters, which are taken over. */
static void go_on(struct api *api, struct ctl_call *call, const char *order, json_t *parameters)
{
	struct asking asking = {.lane = LANE_ORDER};

	(void)snprintf(asking.method, sizeof asking.method, "%s", order);
	manager_ask(api->manager, call, &asking, parameters);
}

/* This cluster has an address for sites, and room for one more. False: the call is answered. */
static bool has_room(const struct config *config, struct ctl_call *call)
{
	unsigned int n = 0;

	for (uint8_t i = 0; i < config->n_sites; i++)
		n += site_is_valid(&config->sites[i], clock_wall_us());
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

void ctl_site_start(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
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
	go_on(api, call, "site-offer", p);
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
	go_on(api, end_pairing(api), "site-complete", p);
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

/* After `keygen --rotate`, before the former key is forgotten. */
static void seal_anew(struct api *api, const struct site_config *site)
{
	uint8_t secret[SITE_SECRET_BYTES];
	char sealed[SITE_SEALED_SIZE];

	if (!manager_is_changing(api->manager) &&
	    sites_unseal(api->sites, site->secret, secret) == 1 &&
	    sites_seal(api->sites, secret, sealed) >= 0)
		manager_order(api->manager, "site-seal", site->id,
			      json_pack("{s:s, s:s}", "former", site->secret, "secret", sealed));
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
