/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Adds other sites to the configuration, removes them, and shows their status
 * (docs/design/volumes.md, Y1). The steps that need the cluster key or the other site are in
 * agent/daemon/site/pair_methods.c.
 */
#include "agent/manager/config_job.h"

#include "lib/util/clock.h"
#include "lib/util/hex.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Returns the job's site, or NULL. */
static struct site_config *find_job_site(const struct config_job *job, struct config *config)
{
	int i = site_find_by_id(config, job->id);

	return i < 0 ? NULL : &config->sites[i];
}

static unsigned int count_pairs_with_site(const struct config *config,
					  const struct site_config *site)
{
	unsigned int n = 0;

	for (uint8_t i = 0; i < config->n_pairs; i++)
		n += strcmp(config->pairs[i].site, site->name) == 0;
	return n;
}

/*
 * Returns the job's site, which is added to the configuration if necessary. Adding a site also
 * removes the entries of sites whose pairing key has expired.
 */
static struct site_config *find_or_add_site(struct config_job *job, struct config *config)
{
	int at = site_find_by_id(config, job->id);
	struct site_config *site;

	if (at >= 0)
		return &config->sites[at];
	for (size_t i = config->n_sites; i-- > 0;)
		if (!site_is_paired_or_pending(&config->sites[i], clock_wall_us()))
			CONFIG_LIST_REMOVE(config->sites, config->n_sites, &config->sites[i]);
	if (config->n_sites == SITES_MAX)
		fail_exit("busy", "the maximum number of paired sites has been reached");
	site = &config->sites[config->n_sites++];
	*site = (struct site_config){.line = 1, .id = config_job_allocate_id(config)};
	job->id = site->id;
	return site;
}

/* ---- the name and addresses that the other site reports ---- */

/*
 * Reads the addresses and port of the other site from `msg`. Returns false if they are missing or
 * invalid.
 */
static bool parse_site_addresses(const json_t *msg, struct site_config *site)
{
	/* static, because the list must stay valid until the configuration is printed */
	static char *addresses[SITE_ADDRESSES_MAX + 1];
	const json_t *port = json_object_get(msg, "port"),
		     *list = json_object_get(msg, "addresses");
	struct sockaddr_storage place;
	size_t n = json_array_size(list);

	if (n == 0 || n > SITE_ADDRESSES_MAX || json_integer_value(port) <= 0 ||
	    json_integer_value(port) > UINT16_MAX)
		return false;
	for (size_t i = 0; i < n; i++) {
		const char *text = json_string_value(json_array_get(list, i));

		if (!text || strchr(text, '[') || site_parse_endpoint(text, &place) < 0)
			return false;
		addresses[i] = (char *)(uintptr_t)text;
	}
	addresses[n] = NULL;
	site->addresses = addresses;
	site->port = (uint16_t)json_integer_value(port);
	return true;
}

/* Sets the name, addresses, port and cluster UUID of `site` from the other site's message. */
static void parse_site_identity(struct config_job *job, const struct config *config,
				struct site_config *site)
{
	const json_t *msg = job->req->parameters;
	const char *name = field_get_string(msg, "name"), *uuid = field_get_string(msg, "uuid");
	int same;

	if (parse_object_name(name) < 0 || !site_is_valid_uuid(uuid) ||
	    !parse_site_addresses(msg, site))
		fail_exit("bad-value", "the reply from the other cluster cannot be read. Check "
				       "that both clusters run the same version of Holdfast");
	same = config_find_object(config, CONFIG_SITE, name);
	if (same >= 0 && &config->sites[same] != site)
		(void)snprintf(site->name, sizeof site->name, "%.20s-%" PRIu32, name, site->id);
	else
		(void)snprintf(site->name, sizeof site->name, "%s", name);
	site->cluster_uuid = (char *)(uintptr_t)uuid;
}

/*
 * Updates a site's entry after the other cluster has used the pairing key, or after its addresses
 * have changed.
 */
void site_edit_update_identity(struct config_job *job, struct config *config)
{
	struct site_config *site = find_job_site(job, config);
	char *encrypted = config_job_string_param(job, "secret");

	if (!site || (encrypted && site->cluster_uuid))
		return; /* the site is gone, or another node has already made this change */
	if (encrypted) {
		site->secret = encrypted;
		site->key_until_s = 0;
		parse_site_identity(job, config, site);
	} else if (!parse_site_addresses(job->req->parameters, site)) {
		fail_exit("bad-value", "the new address of site %s is invalid", site->name);
	}
}

void site_edit_replace_secret(struct config_job *job, struct config *config)
{
	struct site_config *site = find_job_site(job, config);

	if (site && site->secret && field_equals(job->req->parameters, "former", site->secret))
		site->secret = config_job_string_param(job, "secret");
}

/* ---- SiteStart, SiteComplete, SiteRemove ---- */

/*
 * Fails the request unless the client may pair sites. This is restricted because a paired site can
 * write to volumes that are used here, and can thereby gain root access.
 */
static void check_pairing_permission(const struct request_context *req)
{
	if (!req->admin && !req->config->site.operators_pair)
		fail_exit(
			"not-ready",
			"only an administrator may pair sites, because a paired site can gain root "
			"access to this cluster. Run 'holdfast site pair' as root. To let "
			"operators and storage clients pair sites, set accept_pairing_by_operators "
			"= true in the site section of holdfast.conf");
}

/*
 * Fails the request if this cluster has no site address or already has the maximum number of sites.
 */
static void check_can_add_site(const struct config *config)
{
	unsigned int n = 0;

	if (!config->site.address)
		fail_exit("not-ready",
			  "no address is configured at which other sites can reach this cluster. "
			  "Add this line to holdfast.conf and apply the file: site = { address = "
			  "\"ADDRESS\"; };");
	for (uint8_t i = 0; i < config->n_sites; i++)
		n += site_is_paired_or_pending(&config->sites[i], clock_wall_us());
	if (n == SITES_MAX)
		fail_exit_with_error("TooMany", json_pack("{s:i}", "limit", SITES_MAX));
}

/*
 * Adds the entry for a site that is not paired yet, and builds the pairing key that the other
 * cluster must use.
 */
static void edit_offer_site(struct config_job *job, struct config *config)
{
	struct site_config *site = find_or_add_site(job, config);
	uint8_t seed[SITE_SECRET_BYTES];
	struct site_key key;

	site->uuid = config_job_string_param(job, "uuid");
	site->secret = config_job_string_param(job, "secret");
	site->key_here = true;
	site->key_until_s = job->wall_s + SITE_KEY_VALID_S;
	(void)snprintf(site->name, sizeof site->name, "waiting-%" PRIu32, site->id);
	config_job_set_notes(job, &site->notes);
	if (hex_decode(param_required_string(job->req, "seed"), SITE_SECRET_BYTES, seed) < 0)
		fail_exit_invalid_param("seed");
	site_build_pairing_key(config, site, seed, &key);
	(void)json_object_set_new(job->req->parameters, "key", json_string(site_key_format(&key)));
}

json_t *handle_site_offer(struct request_context *req)
{
	struct config_job job = {0};

	check_pairing_permission(req);
	check_can_add_site(req->config);
	(void)json_object_set_new(req->parameters, "uuid", json_string(config_job_new_uuid()));
	config_job_apply(req, &job, edit_offer_site);
	return json_pack("{s:O, s:I}", "key", param_get(req, "key"), "id", (json_int_t)job.id);
}

static _Noreturn void fail_key_rejected(const char *reason)
{
	fail_exit_with_error("KeyRefused", json_pack("{s:s}", "reason", reason));
}

/*
 * Validates a site pairing key as far as that is possible locally. holdfastd then presents the key
 * to the other site.
 */
json_t *handle_site_check_key(struct request_context *req)
{
	const struct config *config = req->config;
	const char *text = param_required_string(req, "key");
	struct manager_msg msg = {0};
	int r;

	check_pairing_permission(req);
	r = site_key_parse(text, &msg.key);
	if (r < 0)
		fail_key_rejected(r == -EBADMSG ? "other" : "damaged");
	if (config->managed.uuid && strcmp(msg.key.cluster, config->managed.uuid) == 0)
		fail_key_rejected("local");
	for (uint8_t i = 0; i < config->n_sites; i++)
		if (strcmp(config->sites[i].uuid, msg.key.uuid) == 0)
			fail_key_rejected("used");
	for (uint8_t i = 0; i < config->n_sites; i++)
		if (strcmp(config->sites[i].cluster_uuid ?: "", msg.key.cluster) == 0)
			fail_exit("exists", "this cluster is already paired with %s",
				  config->sites[i].name);
	check_can_add_site(config);
	agent_conn_return_validated(msg);
}

/* Reports to the client why the other site has not accepted the pairing key. */
json_t *handle_site_pairing_failed(struct request_context *req)
{
	const json_t *talk = param_get(req, "talk");
	const json_t *answer = field_get_object(field_get_object(talk, "reply"), "parameters");
	const char *error = field_get_string(talk, "error");

	if (field_get_bool(talk, "unknown"))
		fail_key_rejected("used");
	if (*field_get_string(answer, "reason"))
		fail_key_rejected(field_get_string(answer, "reason"));
	fail_exit("target-down", "cannot reach the other site at %s: %s",
		  param_required_string(req, "address"), *error ? error : "request refused");
}

/*
 * Adds the other site to the configuration after that site has accepted the pairing key. The
 * pairing takes effect immediately in this cluster. At the other site it takes effect when the
 * first message from this cluster arrives.
 */
static void edit_complete_pairing(struct config_job *job, struct config *config)
{
	struct site_config *site = find_or_add_site(job, config);

	site->uuid = config_job_string_param(job, "pair_uuid");
	site->secret = config_job_string_param(job, "secret");
	config_job_set_notes(job, &site->notes);
	parse_site_identity(job, config, site);
	memcpy(job->object, site->name, NAME_SIZE);
}

json_t *handle_site_complete(struct request_context *req)
{
	return config_job_apply_and_track(req, (struct config_job){0}, edit_complete_pairing,
					  JOB_SITE_COMPLETE);
}

static void edit_remove_site(struct config_job *job, struct config *config)
{
	struct site_config *site = find_job_site(job, config);

	if (!site)
		return; /* already removed */
	if (count_pairs_with_site(config, site) > 0)
		fail_exit("paired",
			  "volumes are paired with site %s. To unpair them: holdfast volume "
			  "unpair NAME",
			  site->name);
	memcpy(job->object, site->name, NAME_SIZE);
	CONFIG_LIST_REMOVE(config->sites, config->n_sites, site);
}

/* Handles SiteRemove. The client specifies the site by name or by ID. */
json_t *handle_site_remove(struct request_context *req)
{
	const char *name = param_required_string(req, "site");
	uint64_t id;
	int i = parse_u64(name, 1, UINT32_MAX, &id) < 0
			? config_find_object(req->config, CONFIG_SITE, name)
			: site_find_by_id(req->config, (uint32_t)id);

	if (i < 0)
		fail_exit_with_error("NoSuchSite", json_pack("{s:s}", "site", name));
	return config_job_apply_and_track(req, (struct config_job){.id = req->config->sites[i].id},
					  edit_remove_site, JOB_SITE_REMOVE);
}

/* ---- SiteList ---- */

static const char *describe_site_state(const struct site_config *site,
				       const struct remote_site_state *remote, ha_time now,
				       char message[static 320])
{
	message[0] = '\0';
	if (!site->cluster_uuid) {
		(void)snprintf(
			message, 320, "%s",
			site->key_until_s * USEC_PER_SEC > clock_wall_us()
				? "its pairing key has not been used yet. On the other cluster, "
				  "run: holdfast site pair --key"
				: "its pairing key has expired. To create a new one: holdfast "
				  "site pair");
		return "waiting";
	}
	if (site_is_connected(remote, now)) {
		if (strcmp(remote->version, HOLDFAST_VERSION) == 0)
			return "connected";
		(void)snprintf(message, 320, "it runs a different version of Holdfast");
		return "misconfigured";
	}
	if (remote->unknown)
		(void)snprintf(message, 320,
			       "the other site has removed the pairing. To remove it at this site "
			       "too: holdfast site remove %s",
			       site->name);
	else
		(void)snprintf(message, 320, "%s", remote->problem);
	return remote->unknown ? "misconfigured" : "disconnected";
}

static json_t *site_to_json(const struct request_context *req, const struct site_config *site)
{
	const struct remote_site_state *remote = &req->shm->sites[site - req->config->sites];
	char message[320], address[SITE_ENDPOINT_SIZE] = "";
	const char *state = describe_site_state(site, remote, req->now, message);
	bool connected = site_is_connected(remote, req->now);

	if (site->addresses && site->addresses[0])
		site_format_endpoint(site->addresses[0], site->port, address);
	return status_json(
		site, .name = site->name, .id = site->id, .state = state, .address = address,
		.latency_us = connected ? remote->latency_us : STATUS_NONE,
		.volumes = count_pairs_with_site(req->config, site), .version = remote->version,
		.uuid = site->uuid, .cluster_uuid = site->cluster_uuid ? site->cluster_uuid : "",
		.message = *message ? message : NULL, .notes = site->notes ? site->notes : "");
}

json_t *handle_site_list(struct request_context *req)
{
	const struct config *config = req->config;
	char address[SITE_ENDPOINT_SIZE] = "";
	json_t *list = json_array();

	for (uint8_t i = 0; i < config->n_sites; i++)
		(void)json_array_append_new(list, site_to_json(req, &config->sites[i]));
	if (config->site.address)
		site_format_endpoint(config->site.address, config->site.port, address);
	return json_pack("{s:s, s:s, s:o}", "cluster_uuid",
			 config->managed.uuid ? config->managed.uuid : "", "address", address,
			 "sites", list);
}
