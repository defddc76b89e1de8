/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The RPCs between sites (docs/design/volumes.md, Y2). The site proxy asks this daemon for the next
 * message (PeerExchange), sends it to a daemon of the other site (PeerPair, PeerHello), and returns
 * the reply with its next PeerExchange. Another site can call only the Peer methods, and only on
 * its own behalf.
 */
#include "agent/daemon/site/methods.h"

#include "lib/util/clock.h"
#include "lib/util/hex.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

/* minimum interval between configuration changes that another site triggers */
#define UPDATE_INTERVAL_MIN_US (30 * USEC_PER_SEC)

static const char *get_string_param(const json_t *parameters, const char *name)
{
	return json_string_value(json_object_get(parameters, name));
}

/* ---- describing this cluster ---- */

/*
 * Returns the addresses at which another site can reach this cluster. The configured site address
 * comes first. The nodes' addresses follow, because the site address may be a floating IP that is
 * down.
 */
static json_t *local_addresses_to_json(const struct config *config)
{
	json_t *list = json_array();
	char text[INET6_ADDRSTRLEN];

	(void)json_array_append_new(list, json_string(config->site.address));
	for (uint8_t n = 0; n < config->n_nodes && json_array_size(list) < SITE_ADDRESSES_MAX; n++)
		if (config_runs_daemon(config, n) &&
		    *config_format_link(&config->nodes[n].link[0], text) &&
		    strcmp(text, config->site.address) != 0)
			(void)json_array_append_new(list, json_string(text));
	return list;
}

static json_t *cluster_identity_to_json(const struct config *config)
{
	return json_pack("{s:s, s:s, s:s*, s:o, s:i}", "version", HOLDFAST_VERSION, "name",
			 config->cluster_name, "uuid", config->managed.uuid, "addresses",
			 local_addresses_to_json(config), "port", config->site.port);
}

/* ---- PeerExchange ---- */

static void handle_hello_reply(struct api *api, uint32_t id, const json_t *parameters)
{
	const json_t *reply = json_object_get(parameters, "reply");
	const char *error = get_string_param(reply, "error");
	struct remote_site_state *h = site_get_remote_state(api, id);

	if (!error)
		error = get_string_param(parameters, "error");
	h->unknown = json_is_true(json_object_get(parameters, "unknown"));
	(void)snprintf(h->problem, sizeof h->problem, "%s", error ? error : "");
	if (error || !reply)
		return;
	h->at = clock_boottime();
	pair_parse_remote_list(h, json_object_get(json_object_get(reply, "parameters"), "pairs"),
			       h->at);
	h->latency_us = (uint64_t)json_integer_value(json_object_get(parameters, "latency_us"));
	(void)snprintf(
		h->version, sizeof h->version, "%.15s",
		json_string_value(json_object_get(json_object_get(reply, "parameters"), "version"))
			?: "");
	site_role_on_message(api, &api->ctx->config->sites[site_find_by_id(api->ctx->config, id)],
			     json_object_get(reply, "parameters"));
}

/*
 * Builds the message for `site`: our identity, our role, and the volume pairs that we share with
 * it.
 */
static json_t *build_site_status_message(struct api *api, const struct site_config *site)
{
	json_t *msg = cluster_identity_to_json(api->ctx->config),
	       *pairs = pair_list_to_json(api, site);

	if (pairs)
		(void)json_object_set_new(msg, "pairs", pairs);
	site_role_add_to_message(api, site, msg);
	return msg;
}

static json_t *build_hello_message(struct api *api, const struct site_config *site)
{
	json_t *msg = build_site_status_message(api, site);
	char tag[2 * SITE_SECRET_BYTES + 1] = "";
	uint8_t secret[SITE_SECRET_BYTES];

	if (site_client_decrypt_secret(api->sites, site->secret, secret) >= 0)
		hex_encode(secret, SITE_SECRET_BYTES, tag);
	/*
	 * The secret begins with a public identifier, its tag. Truncate the string so that only the
	 * tag is sent.
	 */
	tag[2 * SITE_TAG_BYTES] = '\0';
	explicit_bzero(secret, sizeof secret);
	(void)json_object_set_new(msg, "tag", json_string(tag));
	return msg;
}

static void reply_with_next_message(const struct api *api, struct varlink_call *call,
				    const char *method, json_t *msg)
{
	api_reply_or_oom(call, json_pack("{s:s, s:o, s:i}", "method", method, "request", msg,
					 "wait_ms", (int)site_role_message_interval_ms(api)));
}

/*
 * Returns whether the caller is this node's own site proxy, and otherwise rejects the call. The
 * proxy is recognized by its origin name, which only root can set.
 */
static bool check_caller_is_site_proxy(struct varlink_call *call)
{
	const char *origin = varlink_call_origin(call);

	if (origin && varlink_call_access(call) == VARLINK_ACCESS_NONE &&
	    strcmp(origin, SITE_SYNC_ORIGIN) == 0)
		return true;
	varlink_reply_error(call, VARLINK_INTERFACE "PermissionDenied",
			    json_pack("{s:s}", "needs", "root"));
	return false;
}

void method_peer_talk(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config;
	bool first = !json_object_get(parameters, "reply") && !json_object_get(parameters, "error");
	uint64_t id, volume;
	json_t *demote;
	int i;

	if (!check_caller_is_site_proxy(call) ||
	    !api_get_number_param(call, parameters, "site", 0, &id) ||
	    !api_get_number_param(call, parameters, "volume", 0, &volume))
		return;
	if (volume) {
		pair_handle_peer_talk(api, call, (uint32_t)volume, parameters);
		return;
	}
	if (id == 0 && first) {
		reply_with_next_message(api, call, VARLINK_INTERFACE "PeerPair",
					cluster_identity_to_json(api->ctx->config));
		return;
	}
	if (id == 0)
		site_on_pairing_reply(api, parameters);
	config = api->ctx->config;
	i = site_find_by_id(config, (uint32_t)id);
	if (i >= 0 && !first && !site_role_on_demote_reply(api, &config->sites[i], parameters))
		handle_hello_reply(api, (uint32_t)id, parameters);
	config = api->ctx->config;
	i = site_find_by_id(config, (uint32_t)id);
	demote = i < 0 || json_object_get(parameters, "error")
			 ? NULL
			 : site_role_demote_params(api, &config->sites[i]);
	if (demote)
		reply_with_next_message(api, call, VARLINK_INTERFACE "PeerDemote", demote);
	else if (i >= 0 && !json_object_get(parameters, "error"))
		reply_with_next_message(api, call, VARLINK_INTERFACE "PeerHello",
					build_hello_message(api, &config->sites[i]));
	else
		varlink_reply(call, NULL); /* nothing more to send */
}

/* ---- PeerPair, PeerHello ---- */

/*
 * Handles PeerPair, in which another cluster exchanges the pairing key for a permanent secret. Each
 * call gets a different secret. The first cluster that connects with its secret becomes the paired
 * site, and all other secrets become invalid.
 */
void method_peer_pair(struct varlink_call *call, json_t *, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->ctx->config;
	uint8_t seed[SITE_SECRET_BYTES], secret[SITE_SECRET_BYTES], tag[SITE_TAG_BYTES];
	char text[2 * SITE_SECRET_BYTES + 1];
	int i = site_identify_caller(api, call, "first-");
	json_t *reply;

	if (i < 0)
		return;
	if (config->sites[i].key_until_s * USEC_PER_SEC < clock_wall_us()) {
		varlink_reply_error(call, VARLINK_INTERFACE "KeyRefused",
				    json_pack("{s:s}", "reason", "expired"));
		return;
	}
	if (site_client_decrypt_secret(api->sites, config->sites[i].secret, seed) < 0 ||
	    getrandom(tag, sizeof tag, 0) != sizeof tag) {
		api_reject_call(call, "failed", "the secret of this pairing key cannot be read");
		return;
	}
	site_derive_secret(seed, tag, secret);
	hex_encode(secret, SITE_SECRET_BYTES, text);
	reply = cluster_identity_to_json(config);
	(void)json_object_set_new(reply, "secret", json_string(text));
	explicit_bzero(seed, sizeof seed);
	explicit_bzero(secret, sizeof secret);
	explicit_bzero(text, sizeof text);
	api_reply_or_oom(call, reply);
}

/*
 * Derives the calling site's secret from the public tag in `msg`, and adds it to `msg`, encrypted
 * for storage in the configuration. Returns false if the secret cannot be derived.
 */
static bool add_encrypted_secret(const struct api *api, const struct site_config *site, json_t *msg)
{
	const char *text = get_string_param(msg, "tag");
	uint8_t tag[SITE_TAG_BYTES], seed[SITE_SECRET_BYTES], secret[SITE_SECRET_BYTES];
	char encrypted[SITE_ENCRYPTED_SIZE];
	bool ok = text && hex_decode(text, SITE_TAG_BYTES, tag) >= 0 &&
		  site_client_decrypt_secret(api->sites, site->secret, seed) >= 0;

	if (ok) {
		site_derive_secret(seed, tag, secret);
		ok = site_client_encrypt_secret(api->sites, secret, encrypted) >= 0;
		explicit_bzero(seed, sizeof seed);
		explicit_bzero(secret, sizeof secret);
	}
	return ok && json_object_set_new(msg, "secret", json_string(encrypted)) >= 0;
}

static bool site_address_changed(const struct site_config *site, const json_t *msg)
{
	const json_t *list = json_object_get(msg, "addresses");
	size_t n = 0;

	for (; site->addresses && site->addresses[n]; n++) {
		const char *text = json_string_value(json_array_get(list, n));

		if (!text || strcmp(text, site->addresses[n]) != 0)
			return true;
	}
	return n != json_array_size(list) ||
	       json_integer_value(json_object_get(msg, "port")) != site->port;
}

void method_peer_hello(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->ctx->config;
	int i = site_identify_caller(api, call, "site-");
	const struct site_config *site = &config->sites[i < 0 ? 0 : i];
	uint32_t id = site->id;
	struct remote_site_state *remote;
	ha_time now = clock_boottime();
	json_t *msg;
	bool changes;

	if (i < 0)
		return;
	remote = site_get_remote_state(api, site->id);
	remote->at = now;
	pair_parse_remote_list(remote, json_object_get(parameters, "pairs"), now);
	msg = json_copy(parameters);
	(void)json_object_del(msg, "secret");
	(void)json_object_del(msg, "pairs");
	changes = ha_time_reached(remote->change_at, now) &&
		  (site->cluster_uuid ? site_address_changed(site, msg)
				      : add_encrypted_secret(api, site, msg));
	if (changes)
		/*
		 * limit the rate, so that the other site cannot keep this cluster busy with
		 * configuration changes
		 */
		remote->change_at = ha_time_add(now, UPDATE_INTERVAL_MIN_US);
	site_role_on_message(api, site, parameters);
	i = site_identify_caller(api, call, "site-");
	if (i >= 0)
		api_reply_or_oom(call, build_site_status_message(api, &api->ctx->config->sites[i]));
	if (changes)
		manager_start_job(api->manager, "site-update", id, json_incref(msg));
	json_decref(msg);
}
