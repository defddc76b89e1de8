/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What clusters tell each other (docs/volumes.md, Y2). The process that connects them asks this
 * agent what is to be said (PeerTalk), says it to an agent of the other site (PeerPair, PeerHello),
 * and brings back the answer with its next question. Other sites can call nothing else, and each
 * only for itself.
 */
#include "agent/api/internal.h"

#include "util/clock.h"
#include "util/hex.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define CHANGE_US (30 * USEC_PER_SEC) /* from one change that a site asks for to the next */

static const char *text_of(const json_t *parameters, const char *name)
{
	return json_string_value(json_object_get(parameters, name));
}

/* ---- what we say of ourselves ---- */

/* First the address that people chose, then the nodes: it may be a floating IP that is down. */
static json_t *own_addresses(const struct config *config)
{
	json_t *list = json_array();
	char text[INET6_ADDRSTRLEN];

	(void)json_array_append_new(list, json_string(config->site.address));
	for (uint8_t n = 0; n < config->n_nodes && json_array_size(list) < SITE_ADDRESSES_MAX; n++)
		if (*config_link_text(&config->nodes[n].link[0], text) &&
		    strcmp(text, config->site.address) != 0)
			(void)json_array_append_new(list, json_string(text));
	return list;
}

static json_t *introduce(const struct config *config)
{
	return json_pack("{s:s, s:s, s:s*, s:o, s:i}", "version", HOLDFAST_VERSION, "name",
			 config->cluster_name, "uuid", config->managed.uuid, "addresses",
			 own_addresses(config), "port", config->site.port);
}

/* ---- PeerTalk ---- */

static void hear(struct api *api, uint32_t id, const json_t *parameters)
{
	const json_t *heard = json_object_get(parameters, "heard");
	const char *error = text_of(heard, "error");
	struct site_heard *h = site_heard(api, id);

	if (!error)
		error = text_of(parameters, "error");
	h->unknown = json_is_true(json_object_get(parameters, "unknown"));
	(void)snprintf(h->problem, sizeof h->problem, "%s", error ? error : "");
	if (error || !heard)
		return;
	h->at = clock_boot();
	pairs_hear(h, json_object_get(json_object_get(heard, "parameters"), "pairs"), h->at);
	h->latency_us = (uint64_t)json_integer_value(json_object_get(parameters, "latency_us"));
	(void)snprintf(
		h->version, sizeof h->version, "%.15s",
		json_string_value(json_object_get(json_object_get(heard, "parameters"), "version"))
			?: "");
	active_heard(api, &api->host->config->sites[site_by_id(api->host->config, id)],
		     json_object_get(heard, "parameters"));
}

/* What we tell `site` of ourselves, with our role and the pairs of volumes that it shares. */
static json_t *greet(struct api *api, const struct site_config *site)
{
	json_t *say = introduce(api->host->config), *pairs = pairs_tell(api, site);

	if (pairs)
		(void)json_object_set_new(say, "pairs", pairs);
	active_tell(api, site, say);
	return say;
}

static json_t *say_hello(struct api *api, const struct site_config *site)
{
	json_t *say = greet(api, site);
	char tag[2 * SITE_SECRET_BYTES + 1] = "";
	uint8_t secret[SITE_SECRET_BYTES];

	if (sites_unseal(api->sites, site->secret, secret) >= 0)
		hex_write(secret, SITE_SECRET_BYTES, tag);
	tag[2 * SITE_TAG_BYTES] = '\0'; /* the rest is secret */
	explicit_bzero(secret, sizeof secret);
	(void)json_object_set_new(say, "tag", json_string(tag));
	return say;
}

static void reply_talk(const struct api *api, struct ctl_call *call, const char *method,
		       json_t *say)
{
	ctl_reply_checked(call, json_pack("{s:s, s:o, s:i}", "method", method, "say", say,
					  "wait_ms", (int)active_pause_ms(api)));
}

/* Only our own process may ask. Nobody but root can have such an origin. */
static bool is_ours(struct ctl_call *call)
{
	const char *origin = ctl_call_origin(call);

	if (origin && ctl_call_access(call) == CTL_ACCESS_NONE && strcmp(origin, SITE_TALKS) == 0)
		return true;
	ctl_reply_error(call, CTL_INTERFACE "PermissionDenied",
			json_pack("{s:s}", "needs", "root"));
	return false;
}

void ctl_peer_talk(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config;
	bool first = !json_object_get(parameters, "heard") && !json_object_get(parameters, "error");
	uint64_t id, volume;
	json_t *demote;
	int i;

	if (!is_ours(call) || !ctl_get_number(call, parameters, "site", 0, &id) ||
	    !ctl_get_number(call, parameters, "volume", 0, &volume))
		return;
	if (volume) {
		pair_talk(api, call, (uint32_t)volume, parameters);
		return;
	}
	if (id == 0 && first) {
		reply_talk(api, call, CTL_INTERFACE "PeerPair", introduce(api->host->config));
		return;
	}
	if (id == 0)
		site_answered(api, parameters);
	config = api->host->config;
	i = site_by_id(config, (uint32_t)id);
	if (i >= 0 && !first && !active_answered(api, &config->sites[i], parameters))
		hear(api, (uint32_t)id, parameters);
	config = api->host->config; /* another configuration may have begun by that */
	i = site_by_id(config, (uint32_t)id);
	demote = i < 0 || json_object_get(parameters, "error") ? NULL
							       : active_say(api, &config->sites[i]);
	if (demote)
		reply_talk(api, call, CTL_INTERFACE "PeerDemote", demote);
	else if (i >= 0 && !json_object_get(parameters, "error"))
		reply_talk(api, call, CTL_INTERFACE "PeerHello", say_hello(api, &config->sites[i]));
	else
		ctl_reply(call, NULL); /* nothing more is to be said */
}

/* ---- PeerPair, PeerHello ---- */

/* Whoever has the key gets a secret of his own, as often as he asks. The first one who uses it is
 * the other site from then on, and all others have nothing. */
void ctl_peer_pair(struct ctl_call *call, json_t *, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	uint8_t seed[SITE_SECRET_BYTES], secret[SITE_SECRET_BYTES], tag[SITE_TAG_BYTES];
	char text[2 * SITE_SECRET_BYTES + 1];
	int i = site_caller(api, call, "first-");
	json_t *reply;

	if (i < 0)
		return;
	if (config->sites[i].key_until_s * USEC_PER_SEC < clock_wall_us()) {
		ctl_reply_error(call, CTL_INTERFACE "KeyRefused",
				json_pack("{s:s}", "reason", "old"));
		return;
	}
	if (sites_unseal(api->sites, config->sites[i].secret, seed) < 0 ||
	    getrandom(tag, sizeof tag, 0) != sizeof tag) {
		ctl_refuse(call, "failed", "the secret of this key cannot be read");
		return;
	}
	site_secret(seed, tag, secret);
	hex_write(secret, SITE_SECRET_BYTES, text);
	reply = introduce(config);
	(void)json_object_set_new(reply, "secret", json_string(text));
	explicit_bzero(seed, sizeof seed);
	explicit_bzero(secret, sizeof secret);
	explicit_bzero(text, sizeof text);
	ctl_reply_checked(call, reply);
}

/* Adds the site's secret to `said`, sealed for the configuration. False: it cannot be made. */
static bool add_secret(const struct api *api, const struct site_config *site, json_t *said)
{
	const char *text = text_of(said, "tag");
	uint8_t tag[SITE_TAG_BYTES], seed[SITE_SECRET_BYTES], secret[SITE_SECRET_BYTES];
	char sealed[SITE_SEALED_SIZE];
	bool ok = text && hex_read(text, SITE_TAG_BYTES, tag) >= 0 &&
		  sites_unseal(api->sites, site->secret, seed) >= 0;

	if (ok) {
		site_secret(seed, tag, secret);
		ok = sites_seal(api->sites, secret, sealed) >= 0;
		explicit_bzero(seed, sizeof seed);
		explicit_bzero(secret, sizeof secret);
	}
	return ok && json_object_set_new(said, "secret", json_string(sealed)) >= 0;
}

static bool has_moved(const struct site_config *site, const json_t *said)
{
	const json_t *list = json_object_get(said, "addresses");
	size_t n = 0;

	for (; site->addresses && site->addresses[n]; n++) {
		const char *text = json_string_value(json_array_get(list, n));

		if (!text || strcmp(text, site->addresses[n]) != 0)
			return true;
	}
	return n != json_array_size(list) ||
	       json_integer_value(json_object_get(said, "port")) != site->port;
}

void ctl_peer_hello(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	int i = site_caller(api, call, "site-");
	const struct site_config *site = &config->sites[i < 0 ? 0 : i];
	uint32_t id = site->id;
	struct site_heard *heard;
	ha_time now = clock_boot();
	json_t *said;
	bool changes;

	if (i < 0)
		return;
	heard = site_heard(api, site->id);
	heard->at = now;
	pairs_hear(heard, json_object_get(parameters, "pairs"), now);
	said = json_copy(parameters);
	(void)json_object_del(said, "secret");
	(void)json_object_del(said, "pairs");
	changes = ha_time_reached(heard->change_at, now) &&
		  (site->cluster_uuid ? has_moved(site, said) : add_secret(api, site, said));
	if (changes)
		heard->change_at = ha_time_add(now, CHANGE_US); /* it cannot keep us busy */
	active_heard(api, site, parameters);
	i = site_caller(api, call, "site-"); /* another configuration may have begun by that */
	if (i >= 0)
		ctl_reply_checked(call, greet(api, &api->host->config->sites[i]));
	if (changes)
		manager_order(api->manager, "site-update", id, json_incref(said));
	json_decref(said);
}
