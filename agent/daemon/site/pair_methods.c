/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Pairing with other clusters (docs/design/volumes.md, Y1): the steps that need the cluster key or
 * the site connection, and tracking of whether each site is connected. The manager authorizes
 * pairings, validates keys, and writes sites into the configuration (agent/manager/site_jobs.c).
 */
#include "agent/daemon/site/methods.h"

#include "lib/util/clock.h"
#include "lib/util/hex.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define PAIRING_TIMEOUT_US (30 * USEC_PER_SEC) /* how long to wait for the other site's reply */
#define POLL_INTERVAL_US   (USEC_PER_SEC)

static const char *get_string_param(const json_t *parameters, const char *name)
{
	return json_string_value(json_object_get(parameters, name));
}

int site_identify_caller(const struct api *api, struct varlink_call *call, const char *prefix)
{
	const char *origin = varlink_call_origin(call);
	size_t n = strlen(prefix);
	uint64_t id;
	int i = -1;

	if (origin && varlink_call_access(call) == VARLINK_ACCESS_NONE &&
	    strncmp(origin, prefix, n) == 0 && parse_u64(origin + n, 1, UINT32_MAX, &id) >= 0)
		i = site_find_by_id(api->ctx->config, (uint32_t)id);
	if (i < 0)
		varlink_reply_error(call, VARLINK_INTERFACE "PermissionDenied",
				    json_pack("{s:s}", "needs", "site"));
	return i;
}

/*
 * Passes `call` to the manager's handler `job_name`, with new `parameters`. Takes ownership of
 * `parameters`.
 */
static void continue_call_in_manager(struct api *api, struct varlink_call *call,
				     const char *job_name, json_t *parameters)
{
	struct manager_request request = {.queue = QUEUE_JOB};

	(void)snprintf(request.method, sizeof request.method, "%s", job_name);
	manager_submit_request(api->manager, call, &request, parameters);
}

/* ---- SiteStart: creating a pairing key ---- */

void method_site_start_pairing(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	char encrypted[SITE_ENCRYPTED_SIZE], text[2 * SITE_SECRET_BYTES + 1];
	uint8_t seed[SITE_SECRET_BYTES];
	json_t *p;

	if (getrandom(seed, sizeof seed, 0) != sizeof seed ||
	    site_client_encrypt_secret(api->sites, seed, encrypted) < 0) {
		api_reject_call(call, "failed", "cannot generate random numbers");
		return;
	}
	hex_encode(seed, SITE_SECRET_BYTES, text);
	p = json_pack("{s:s, s:s, s:O*}", "secret", encrypted, "seed", text, "notes",
		      json_object_get(parameters, "notes"));
	explicit_bzero(seed, sizeof seed);
	explicit_bzero(text, sizeof text);
	continue_call_in_manager(api, call, "site-offer", p);
}

/* ---- SiteComplete: using another site's pairing key ---- */

static void start_pairing_with_key(struct api *api, struct varlink_call *call, json_t *parameters,
				   const struct manager_msg *checked)
{
	struct site_pairing *pairing = &api->site_pairing;

	if (pairing->call) {
		api_reject_call(call, "busy",
				"another site is being paired on this node. Try again later");
		return;
	}
	pairing->call = call;
	pairing->key = checked->key;
	pairing->notes = json_incref(json_object_get(parameters, "notes"));
	pairing->until = ha_time_add(clock_boottime(), PAIRING_TIMEOUT_US);
	site_client_set_pairing_key(api->sites, &pairing->key);
}

void method_site_complete_pairing(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const struct api *api = userdata;

	manager_validate_call(api->manager, call,
			      &(struct manager_request){.method = "site-key", .queue = QUEUE_JOB},
			      parameters, start_pairing_with_key);
}

/*
 * Clears the state of the pairing in progress. Returns the call that still needs a reply, or NULL
 * if its client has disconnected.
 */
static struct varlink_call *end_pairing(struct api *api)
{
	struct varlink_call *call = api->site_pairing.call;

	json_decref(api->site_pairing.notes);
	explicit_bzero(&api->site_pairing, sizeof api->site_pairing);
	site_client_set_pairing_key(api->sites, NULL);
	return call;
}

/*
 * Ends a failed pairing and asks the manager to report the reason to the client. `parameters` comes
 * from the PeerExchange call that delivered the other site's reply. It is NULL after a timeout.
 */
static void fail_pairing(struct api *api, const json_t *parameters)
{
	json_t *p = json_pack("{s:s, s:o*}", "address", api->site_pairing.key.address, "talk",
			      json_deep_copy(parameters));

	continue_call_in_manager(api, end_pairing(api), "site-refused", p);
}

void site_on_pairing_reply(struct api *api, const json_t *parameters)
{
	json_t *theirs = json_object_get(json_object_get(parameters, "reply"), "parameters");
	const char *text = get_string_param(theirs, "secret"),
		   *uuid = get_string_param(theirs, "uuid");
	const struct site_key *key = &api->site_pairing.key;
	uint8_t secret[SITE_SECRET_BYTES];
	char encrypted[SITE_ENCRYPTED_SIZE];
	json_t *p;

	if (!api->site_pairing.call)
		return;
	if (!text || hex_decode(text, SITE_SECRET_BYTES, secret) < 0 || !uuid ||
	    strcmp(uuid, key->cluster) != 0 ||
	    site_client_encrypt_secret(api->sites, secret, encrypted) < 0) {
		fail_pairing(api, parameters);
		return;
	}
	explicit_bzero(secret, sizeof secret);
	p = json_copy(theirs);
	(void)json_object_set_new(p, "secret", json_string(encrypted));
	(void)json_object_set_new(p, "pair_uuid", json_string(key->uuid));
	(void)json_object_del(p, "notes");
	if (json_is_string(api->site_pairing.notes))
		(void)json_object_set(p, "notes", api->site_pairing.notes);
	continue_call_in_manager(api, end_pairing(api), "site-complete", p);
}

/* ---- timers ---- */

/*
 * Records that a site has connected or been lost. `log_event` is set on only one node, so that the
 * event is logged once.
 */
static void track_site_connectivity(struct api *api, const struct site_config *site, bool log_event,
				    ha_time now)
{
	struct remote_site_state *remote = site_get_remote_state(api, site->id);
	bool connected = site_is_connected(remote, now);
	char text[EVENT_TEXT_SIZE];

	if (connected == remote->connected)
		return;
	remote->connected = connected;
	if (!log_event)
		return;
	(void)snprintf(text, sizeof text, "%s%s%.50s", site->name,
		       connected || !*remote->problem ? "" : ": ",
		       connected ? "" : remote->problem);
	context_log_event(api->ctx, connected ? EVENT_SITE_CONNECTED : EVENT_SITE_LOST, 0, 0, text);
}

/*
 * Re-encrypts a site's secret with the current cluster key if it was encrypted with the previous
 * one. This must happen after `keygen --rotate`, before the old key is dropped.
 */
static void reencrypt_site_secret(struct api *api, const struct site_config *site)
{
	uint8_t secret[SITE_SECRET_BYTES];
	char encrypted[SITE_ENCRYPTED_SIZE];

	if (!manager_is_changing_config(api->manager) &&
	    site_client_decrypt_secret(api->sites, site->secret, secret) == 1 &&
	    site_client_encrypt_secret(api->sites, secret, encrypted) >= 0)
		manager_start_job(
			api->manager, "site-seal", site->id,
			json_pack("{s:s, s:s}", "former", site->secret, "secret", encrypted));
	explicit_bzero(secret, sizeof secret);
}

void site_pairing_run_timers(struct api *api, ha_time now)
{
	const struct config *config = api->ctx->config;
	struct core_self_info self;
	bool coordinates;

	if (!ha_time_reached(api->sites_at, now))
		return;
	api->sites_at = ha_time_add(now, POLL_INTERVAL_US);
	if (api->site_pairing.call && ha_time_reached(api->site_pairing.until, now))
		fail_pairing(api, NULL);
	core_get_self_info(api->ctx->core, now, &self);
	coordinates = self.quorate && self.view.coordinator == api->ctx->self;
	for (uint8_t i = 0; i < config->n_sites; i++) {
		if (config->sites[i].cluster_uuid)
			track_site_connectivity(api, &config->sites[i], coordinates, now);
		if (coordinates)
			reencrypt_site_secret(api, &config->sites[i]);
	}
}

bool site_pairing_drop_call(struct api *api, const struct varlink_call *call)
{
	if (api->site_pairing.call != call)
		return false;
	(void)end_pairing(api);
	return true;
}
