/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Other clusters (docs/volumes.md, Y1): the part of pairing that needs the cluster key or the
 * connection with them, and whether each is heard. The manager says who may pair, checks keys, and
 * writes sites into the configuration (manage/sites.c). */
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

/* ---- SiteStart: a key ---- */

void ctl_site_start(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	char sealed[SITE_SEALED_SIZE], text[2 * SITE_SECRET_BYTES + 1];
	uint8_t seed[SITE_SECRET_BYTES];
	json_t *p;

	if (getrandom(seed, sizeof seed, 0) != sizeof seed ||
	    sites_seal(api->sites, seed, sealed) < 0) {
		ctl_refuse(call, "failed", "there are no random numbers");
		return;
	}
	hex_write(seed, SITE_SECRET_BYTES, text);
	p = json_pack("{s:s, s:s, s:O*}", "secret", sealed, "seed", text, "notes",
		      json_object_get(parameters, "notes"));
	explicit_bzero(seed, sizeof seed);
	explicit_bzero(text, sizeof text);
	go_on(api, call, "site-offer", p);
}

/* ---- SiteComplete: the key of another site ---- */

static void use_key(struct api *api, struct ctl_call *call, json_t *parameters,
		    const struct word *checked)
{
	struct site_pairing *pairing = &api->site_pairing;

	if (pairing->call) {
		ctl_refuse(call, "busy",
			   "another site is being paired on this node. Try again later");
		return;
	}
	pairing->call = call;
	pairing->key = checked->key;
	pairing->notes = json_incref(json_object_get(parameters, "notes"));
	pairing->until = ha_time_add(clock_boot(), PAIRING_US);
	sites_use(api->sites, &pairing->key);
}

void ctl_site_complete(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const struct api *api = userdata;

	manager_check(api->manager, call,
		      &(struct asking){.method = "site-key", .lane = LANE_ORDER}, parameters,
		      use_key);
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

/* `parameters`: of PeerTalk, with what the other site has answered; NULL: it is silent. */
static void give_up(struct api *api, const json_t *parameters)
{
	json_t *p = json_pack("{s:s, s:o*}", "address", api->site_pairing.key.address, "talk",
			      json_deep_copy(parameters));

	go_on(api, end_pairing(api), "site-refused", p);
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
