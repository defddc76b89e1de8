/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Other clusters, as they are written into the configuration and shown (docs/volumes.md, Y1). What
 * needs the cluster key, or the other site, is done in agent/api/site.c. */
#include "manage/order.h"

#include "util/clock.h"
#include "util/hex.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The one that the order is about; NULL: there is none. */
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

/* The one of the order, or a new one; keys that nobody can use any more give up their places. */
static struct site_config *find_or_add(struct order *order, struct config *config)
{
	int at = site_by_id(config, order->id);
	struct site_config *site;

	if (at >= 0)
		return &config->sites[at];
	for (size_t i = config->n_sites; i-- > 0;)
		if (!site_is_valid(&config->sites[i], clock_wall_us()))
			ORDER_REMOVE(config->sites, config->n_sites, &config->sites[i]);
	if (config->n_sites == SITES_MAX)
		refuse("busy",
		       "another site was paired just now, and the cluster can have no more");
	site = &config->sites[config->n_sites++];
	*site = (struct site_config){.line = 1, .id = order_new_id(config)};
	order->id = site->id;
	return site;
}

/* ---- what a site says of itself ---- */

/* False: they are none. */
static bool take_addresses(const json_t *said, struct site_config *site)
{
	static char *addresses[SITE_ADDRESSES_MAX + 1]; /* until the order is made into text */
	const json_t *port = json_object_get(said, "port"),
		     *list = json_object_get(said, "addresses");
	struct sockaddr_storage place;
	size_t n = json_array_size(list);

	if (n == 0 || n > SITE_ADDRESSES_MAX || json_integer_value(port) <= 0 ||
	    json_integer_value(port) > UINT16_MAX)
		return false;
	for (size_t i = 0; i < n; i++) {
		const char *text = json_string_value(json_array_get(list, i));

		if (!text || strchr(text, '[') || site_place_parse(text, &place) < 0)
			return false;
		addresses[i] = (char *)(uintptr_t)text;
	}
	addresses[n] = NULL;
	site->addresses = addresses;
	site->port = (uint16_t)json_integer_value(port);
	return true;
}

/* Name, addresses, port and uuid. */
static void take_site(struct order *order, const struct config *config, struct site_config *site)
{
	const json_t *said = order->q->parameters;
	const char *name = field_string(said, "name"), *uuid = field_string(said, "uuid");
	int same;

	if (parse_name(name) < 0 || !site_uuid_valid(uuid) || !take_addresses(said, site))
		refuse("bad-value", "the answer of the other cluster cannot be read. Do both "
				    "have the same version of Holdfast?");
	same = config_find(config, CONFIG_SITE, name);
	if (same >= 0 && &config->sites[same] != site)
		(void)snprintf(site->name, sizeof site->name, "%.20s-%" PRIu32, name, site->id);
	else
		(void)snprintf(site->name, sizeof site->name, "%s", name);
	site->cluster_uuid = (char *)(uintptr_t)uuid;
}

/* The key was used, or the other cluster has moved. */
void site_update(struct order *order, struct config *config)
{
	struct site_config *site = find(order, config);
	char *sealed = order_text(order, "secret");

	if (!site || (sealed && site->cluster_uuid))
		return; /* another node was first */
	if (sealed) {
		site->secret = sealed;
		site->key_until_s = 0;
		take_site(order, config, site);
	} else if (!take_addresses(order->q->parameters, site)) {
		refuse("bad-value", "the new address of site %s is none", site->name);
	}
}

void site_seal_anew(struct order *order, struct config *config)
{
	struct site_config *site = find(order, config);

	if (site && site->secret && field_is(order->q->parameters, "former", site->secret))
		site->secret = order_text(order, "secret");
}

/* ---- SiteStart, SiteComplete, SiteRemove ---- */

/* A paired site can write to volumes that are used here, and so become root. */
static void check_right(const struct question *q)
{
	if (!q->admin && !q->config->site.operators_pair)
		refuse("not-ready",
		       "only an administrator may pair sites, because a paired site can become "
		       "root here. As root: holdfast site pair. To let operators and storage "
		       "clients do it, set accept_pairing_by_operators = true in the section site "
		       "of holdfast.conf");
}

/* This cluster has an address for sites, and room for one more. */
static void check_room(const struct config *config)
{
	unsigned int n = 0;

	if (!config->site.address)
		refuse("not-ready",
		       "this cluster has no address for other sites. Add to holdfast.conf, and "
		       "apply it: site = { address = \"ADDRESS\"; };");
	for (uint8_t i = 0; i < config->n_sites; i++)
		n += site_is_valid(&config->sites[i], clock_wall_us());
	if (n == SITES_MAX)
		refuse_as("TooMany", json_pack("{s:i}", "limit", SITES_MAX));
}

/* The site is there from now on, and waits for who has the key. */
static void offer(struct order *order, struct config *config)
{
	struct site_config *site = find_or_add(order, config);
	uint8_t seed[SITE_SECRET_BYTES];
	struct site_key key;

	site->uuid = order_text(order, "uuid");
	site->secret = order_text(order, "secret");
	site->key_here = true;
	site->key_until_s = order->wall_s + SITE_KEY_VALID_S;
	(void)snprintf(site->name, sizeof site->name, "waiting-%" PRIu32, site->id);
	order_notes(order, &site->notes);
	if (hex_read(needed_text(order->q, "seed"), SITE_SECRET_BYTES, seed) < 0)
		refuse_invalid("seed");
	site_make_key(config, site, seed, &key);
	(void)json_object_set_new(order->q->parameters, "key", json_string(site_key_print(&key)));
}

json_t *site_offer(struct question *q)
{
	struct order order = {0};

	check_right(q);
	check_room(q->config);
	(void)json_object_set_new(q->parameters, "uuid", json_string(order_new_uuid()));
	order_carry_out(q, &order, offer);
	return json_pack("{s:O, s:I}", "key", given(q, "key"), "id", (json_int_t)order.id);
}

static _Noreturn void refuse_key(const char *reason)
{
	refuse_as("KeyRefused", json_pack("{s:s}", "reason", reason));
}

/* As far as that can be known here. Then holdfastd shows the key to the other site. */
json_t *site_check_key(struct question *q)
{
	const struct config *config = q->config;
	const char *text = needed_text(q, "key");
	struct word word = {0};
	int r;

	check_right(q);
	r = site_key_parse(text, &word.key);
	if (r < 0)
		refuse_key(r == -EBADMSG ? "other" : "damaged");
	if (config->managed.uuid && strcmp(word.key.cluster, config->managed.uuid) == 0)
		refuse_key("own");
	for (uint8_t i = 0; i < config->n_sites; i++)
		if (strcmp(config->sites[i].uuid, word.key.uuid) == 0)
			refuse_key("used");
	for (uint8_t i = 0; i < config->n_sites; i++)
		if (strcmp(config->sites[i].cluster_uuid ?: "", word.key.cluster) == 0)
			refuse("exists", "this cluster is paired with %s already",
			       config->sites[i].name);
	check_room(config);
	hand_back(word);
}

/* The other site has not taken the key. */
json_t *site_refused(struct question *q)
{
	const json_t *talk = given(q, "talk");
	const json_t *answer = field_object(field_object(talk, "heard"), "parameters");
	const char *error = field_string(talk, "error");

	if (field_bool(talk, "unknown"))
		refuse_key("used");
	if (*field_string(answer, "reason"))
		refuse_key(field_string(answer, "reason"));
	refuse("target-down", "cannot reach the other site at %s: %s", needed_text(q, "address"),
	       *error ? error : "it refuses");
}

/* The site is paired: here at once, and there with the first word of this cluster. */
static void complete(struct order *order, struct config *config)
{
	struct site_config *site = find_or_add(order, config);

	site->uuid = order_text(order, "pair_uuid");
	site->secret = order_text(order, "secret");
	order_notes(order, &site->notes);
	take_site(order, config, site);
	memcpy(order->object, site->name, NAME_SIZE);
}

json_t *site_complete(struct question *q)
{
	return order_job(q, (struct order){0}, complete, JOB_SITE_COMPLETE);
}

static void drop(struct order *order, struct config *config)
{
	struct site_config *site = find(order, config);

	if (!site)
		return; /* it has gone already */
	if (count_pairs(config, site) > 0)
		refuse("paired",
		       "volumes are paired with site %s. To end their pairs: holdfast "
		       "volume unpair NAME",
		       site->name);
	memcpy(order->object, site->name, NAME_SIZE);
	ORDER_REMOVE(config->sites, config->n_sites, site);
}

/* By its name, or its number. */
json_t *site_unpair(struct question *q)
{
	const char *name = needed_text(q, "site");
	uint64_t id;
	int i = parse_u64(name, 1, UINT32_MAX, &id) < 0 ? config_find(q->config, CONFIG_SITE, name)
							: site_by_id(q->config, (uint32_t)id);

	if (i < 0)
		refuse_as("NoSuchSite", json_pack("{s:s}", "site", name));
	return order_job(q, (struct order){.id = q->config->sites[i].id}, drop, JOB_SITE_REMOVE);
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

static json_t *site_json(const struct question *q, const struct site_config *site)
{
	const struct site_heard *heard = &q->board->sites[site - q->config->sites];
	char message[320], address[SITE_PLACE_SIZE] = "";
	const char *state = state_of(site, heard, q->now, message);
	bool connected = site_is_connected(heard, q->now);

	if (site->addresses && site->addresses[0])
		site_place_print(site->addresses[0], site->port, address);
	return status_json(
		site, .name = site->name, .id = site->id, .state = state, .address = address,
		.latency_us = connected ? heard->latency_us : STATUS_NONE,
		.volumes = count_pairs(q->config, site), .version = heard->version,
		.uuid = site->uuid, .cluster_uuid = site->cluster_uuid ? site->cluster_uuid : "",
		.message = *message ? message : NULL, .notes = site->notes ? site->notes : "");
}

json_t *answer_site_list(struct question *q)
{
	const struct config *config = q->config;
	char address[SITE_PLACE_SIZE] = "";
	json_t *list = json_array();

	for (uint8_t i = 0; i < config->n_sites; i++)
		(void)json_array_append_new(list, site_json(q, &config->sites[i]));
	if (config->site.address)
		site_place_print(config->site.address, config->site.port, address);
	return json_pack("{s:s, s:s, s:o}", "cluster_uuid",
			 config->managed.uuid ? config->managed.uuid : "", "address", address,
			 "sites", list);
}
