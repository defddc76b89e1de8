/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Supervises the proxy that connects this cluster with other sites (include/ipc/site.h), and
 * manages its secrets.
 */
#include "agent/daemon/site/site_client.h"

#include "agent/daemon/supervise.h"
#include "include/ipc/volume.h"
#include "lib/util/address.h"
#include "lib/util/digest.h"
#include "lib/util/hex.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>

#define PAUSE_FIRST_US (USEC_PER_SEC)
#define PAUSE_MAX_US   (60 * USEC_PER_SEC)

struct site_client {
	struct daemon_context *ctx;
	char program[PATH_MAX]; /* path of the proxy program; "" if it is not installed */
	char *argv[2];
	struct hb_keys keys;
	/* key of a pairing in progress; its uuid is "" if there is none */
	struct site_key pairing_key;
	/* IDs of the replicated volumes, each of which keeps its slot; 0: the slot is free */
	uint32_t volumes[SITE_VOLUMES_MAX];
	struct site_transfer_stats reports[SITE_VOLUMES_MAX];
	struct supervised_helper process;
};

/* ---- secrets ---- */

int site_client_encrypt_secret(const struct site_client *client,
			       const uint8_t secret[SITE_SECRET_BYTES],
			       char ret[SITE_ENCRYPTED_SIZE])
{
	uint8_t random[16];

	if (getrandom(random, sizeof random, 0) != sizeof random)
		return -EIO;
	site_encrypt_secret(&client->keys, random, secret, ret);
	return 0;
}

int site_client_decrypt_secret(const struct site_client *client, const char *encrypted,
			       uint8_t ret[SITE_SECRET_BYTES])
{
	return encrypted ? site_decrypt_secret(&client->keys, encrypted, ret) : -EINVAL;
}

void site_client_derive_drbd_secret(const struct site_client *client,
				    const struct site_config *site, const char *uuid,
				    char ret[SITE_VOLUME_SECRET])
{
	const char *const labels[] = {"volume", uuid, NULL};
	uint8_t secret[SITE_SECRET_BYTES], derived[SITE_SECRET_BYTES];

	*ret = '\0';
	if (site_client_decrypt_secret(client, site->secret, secret) < 0)
		return;
	digest_derive_key(secret, labels, derived);
	hex_encode(derived, SITE_VOLUME_SECRET / 2, ret);
	explicit_bzero(secret, sizeof secret);
	explicit_bzero(derived, sizeof derived);
}

void site_client_derive_etcd_secret(const struct site_client *client,
				    const struct site_config *site, uint8_t ret[SITE_SECRET_BYTES])
{
	static const char *const labels[] = {"record", NULL};
	uint8_t secret[SITE_SECRET_BYTES];

	memset(ret, 0, SITE_SECRET_BYTES);
	if (site_client_decrypt_secret(client, site->secret, secret) >= 0)
		digest_derive_key(secret, labels, ret);
	explicit_bzero(secret, sizeof secret);
}

/* ---- settings ---- */

/*
 * Copies the site's addresses into the proxy settings `link`. Addresses that cannot be parsed are
 * skipped.
 */
static void fill_site_addresses(const struct site_config *site, struct site_link *link)
{
	char text[SITE_ENDPOINT_SIZE];

	for (char *const *a = site->addresses; a && *a && link->n_addresses < SITE_ADDRESSES_MAX;
	     a++) {
		site_format_endpoint(*a, site->port, text);
		if (site_parse_endpoint(text, &link->address[link->n_addresses]) >= 0)
			link->n_addresses++;
	}
}

static bool fill_site_settings(const struct site_client *client, const struct site_config *site,
			       struct site_link *link)
{
	const struct config *config = client->ctx->config;
	struct site_key key;

	*link = (struct site_link){.id = site->id,
				   .state = site->cluster_uuid ? SITE_PAIRED : SITE_OFFERED,
				   .made_here = site->key_here};
	(void)snprintf(link->uuid, sizeof link->uuid, "%s", site->uuid);
	if (site_client_decrypt_secret(client, site->secret, link->secret) < 0) {
		log_warning("the secret of site %s cannot be decrypted with the current cluster "
			    "key. Remove the site at both clusters, and pair them again",
			    site->name);
		return false;
	}
	if (link->state == SITE_PAIRED) {
		fill_site_addresses(site, link);
		return true;
	}
	site_build_pairing_key(config, site, link->secret, &key);
	site_derive_bootstrap_secret(&key, link->bootstrap_secret);
	explicit_bzero(&key, sizeof key);
	return true;
}

static void fill_pairing_settings(const struct site_key *key, struct site_link *link)
{
	*link = (struct site_link){.state = SITE_USING};
	memcpy(link->uuid, key->uuid, sizeof link->uuid);
	site_derive_bootstrap_secret(key, link->bootstrap_secret);
	if (site_parse_endpoint(key->address, &link->address[0]) >= 0)
		link->n_addresses = 1;
}

static void fill_volume_settings(const struct config *config, uint32_t id,
				 const struct site_settings *s, struct site_volume *ret)
{
	int volume = id ? config_find_volume_by_id(config, id) : -1;
	const struct pair_config *pair =
		volume < 0 ? NULL : config_get_volume_pair(config, (uint8_t)volume);
	int site = pair ? config_find_object(config, CONFIG_SITE, pair->site) : -1;

	for (uint8_t i = 0; site >= 0 && i < s->n; i++) {
		if (s->site[i].id != config->sites[site].id)
			continue;
		*ret = (struct site_volume){.id = id,
					    .site = i,
					    .loopback = VOLUME_LOOPBACK + id % VOLUME_PORTS,
					    .port = VOLUME_SITE_PORT,
					    .proxy_port = VOLUME_PROXY_PORT};
		(void)snprintf(ret->uuid, sizeof ret->uuid, "%s", pair->uuid);
	}
}

/*
 * Returns the wildcard address on which the proxy listens. It cannot bind to the address that other
 * sites use, which may be a floating IP or be translated by NAT.
 */
static struct sockaddr_storage listen_address(const struct config *config)
{
	struct sockaddr_storage ret = {.ss_family = AF_INET};

	if (strchr(config->site.address, ':'))
		ret.ss_family = AF_INET6;
	address_set_port(&ret, config->site.port);
	return ret;
}

static int send_proxy_settings(const struct site_client *client)
{
	const struct config *config = client->ctx->config;
	struct site_settings s = {.size = sizeof s,
				  .buffer_mib = config->site.buffer_mib,
				  .address = listen_address(config)};
	ssize_t n;

	(void)snprintf(s.cluster, sizeof s.cluster, "%s", config->cluster_name);
	(void)snprintf(s.agent_socket, sizeof s.agent_socket, "%s", config->socket_path);
	for (uint8_t i = 0; i < config->n_sites; i++)
		s.n = (uint8_t)(s.n + fill_site_settings(client, &config->sites[i], &s.site[s.n]));
	if (client->pairing_key.uuid[0])
		fill_pairing_settings(&client->pairing_key, &s.site[s.n++]);
	for (size_t i = 0; i < SITE_VOLUMES_MAX; i++)
		fill_volume_settings(config, client->volumes[i], &s, &s.volume[i]);
	n = send(client->process.fd, &s, sizeof s, MSG_DONTWAIT | MSG_NOSIGNAL);
	explicit_bzero(&s, sizeof s);
	return n < 0 ? -errno : 0;
}

static int on_proxy_starting(void *userdata)
{
	return send_proxy_settings(userdata);
}

static void on_proxy_exited(void *userdata, uint64_t pause_us, const char *errmsg)
{
	const struct site_client *client = userdata;

	context_log_event(client->ctx, EVENT_SITE_PROXY_EXITED, pause_us, 0, errmsg);
}

static bool on_proxy_report(void *userdata)
{
	struct site_client *client = userdata;
	struct site_transfer_stats carried;
	ssize_t n = recv(client->process.fd, &carried, sizeof carried, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	for (size_t i = 0; n == sizeof carried && i < SITE_VOLUMES_MAX; i++)
		if (carried.id && client->volumes[i] == carried.id)
			client->reports[i] = carried;
	return true;
}

/* ---- life cycle ---- */

int site_client_new(struct daemon_context *ctx, const struct hb_keys *keys,
		    struct site_client **ret)
{
	struct site_client *client = calloc(1, sizeof *client);

	if (!client)
		return -ENOMEM;
	client->ctx = ctx;
	client->keys = *keys;
	client->argv[0] = client->program;
	client->process = (struct supervised_helper){.ctx = ctx,
						     .name = "site",
						     .argv = client->argv,
						     .pause_first_us = PAUSE_FIRST_US,
						     .pause_max_us = PAUSE_MAX_US,
						     .userdata = client,
						     .on_starting = on_proxy_starting,
						     .on_message = on_proxy_report,
						     .on_exited = on_proxy_exited,
						     .fd = -1};
	*ret = client;
	if (program_find_executable(SITE_PROGRAM, client->program) < 0 && ctx->config->site.address)
		ctx->warn(ctx, SITE_PROGRAM
			  " is not installed, so this node cannot connect to other sites");
	return 0;
}

struct site_client *site_client_free(struct site_client *client)
{
	if (!client)
		return NULL;
	supervise_close_socket(&client->process); /* closing the socket makes the proxy exit */
	explicit_bzero(client, sizeof *client);
	free(client);
	return NULL;
}

/*
 * Sends the current settings to a running proxy. If the proxy has stopped reading or is no longer
 * needed, closes the socket instead, which makes the proxy exit.
 */
static void resend_proxy_settings(struct site_client *client)
{
	if (client->process.fd >= 0 &&
	    (!client->ctx->config->site.address || send_proxy_settings(client) < 0))
		supervise_close_socket(&client->process);
}

void site_client_set_keys(struct site_client *client, const struct hb_keys *keys)
{
	client->keys = *keys;
	resend_proxy_settings(client);
}

void site_client_reload(struct site_client *client)
{
	resend_proxy_settings(client);
}

void site_client_set_pairing_key(struct site_client *client, const struct site_key *key)
{
	explicit_bzero(&client->pairing_key, sizeof client->pairing_key);
	if (key)
		client->pairing_key = *key;
	resend_proxy_settings(client);
}

/* ---- volumes ---- */

static bool id_list_contains(const uint32_t *ids, size_t n, uint32_t id)
{
	for (size_t i = 0; i < n; i++)
		if (ids[i] == id)
			return true;
	return false;
}

void site_client_set_volumes(struct site_client *client, const uint32_t *ids, size_t n)
{
	bool changed = false;

	for (size_t i = 0; i < SITE_VOLUMES_MAX; i++)
		if (client->volumes[i] && !id_list_contains(ids, n, client->volumes[i])) {
			client->volumes[i] = 0;
			changed = true;
		}
	for (size_t k = 0, i = 0; k < n; k++) {
		if (id_list_contains(client->volumes, SITE_VOLUMES_MAX, ids[k]))
			continue;
		while (i < SITE_VOLUMES_MAX && client->volumes[i])
			i++;
		if (i == SITE_VOLUMES_MAX)
			break;
		client->volumes[i] = ids[k];
		client->reports[i] = (struct site_transfer_stats){0};
		changed = true;
	}
	if (changed)
		resend_proxy_settings(client);
}

const struct site_transfer_stats *site_client_get_volume_report(const struct site_client *client,
								uint32_t id)
{
	for (size_t i = 0; i < SITE_VOLUMES_MAX; i++)
		if (id && client->reports[i].id == id && client->volumes[i] == id)
			return &client->reports[i];
	return NULL;
}

ha_time site_client_deadline(const struct site_client *client)
{
	return client->ctx->config->site.address ? supervise_next_start_time(&client->process)
						 : HA_TIME_NEVER;
}

void site_client_start_if_due(struct site_client *client, ha_time now)
{
	if (client->ctx->config->site.address)
		supervise_start_if_due(&client->process, now);
}
