/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/sites.h"

#include "agent/peers/companion.h"
#include "include/volume.h"
#include "util/address.h"
#include "util/digest.h"
#include "util/hex.h"
#include "util/log.h"
#include "util/program.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>

#define PAUSE_FIRST_US (USEC_PER_SEC)
#define PAUSE_MAX_US   (60 * USEC_PER_SEC)

struct site_process {
	struct host *host;
	char program[PATH_MAX]; /* "": it is not installed */
	char *argv[2];
	struct hb_keys keys;
	struct site_key used;		    /* uuid "": none */
	uint32_t volumes[SITE_VOLUMES_MAX]; /* ids of those that are copied from here or to here,
						* each at its place; 0: free */
	struct site_carried carried[SITE_VOLUMES_MAX];
	struct companion process;
};

/* ---- secrets ---- */

int sites_seal(const struct site_process *p, const uint8_t secret[SITE_SECRET_BYTES],
	       char ret[SITE_SEALED_SIZE])
{
	uint8_t random[16];

	if (getrandom(random, sizeof random, 0) != sizeof random)
		return -EIO;
	site_seal(&p->keys, random, secret, ret);
	return 0;
}

int sites_unseal(const struct site_process *p, const char *sealed, uint8_t ret[SITE_SECRET_BYTES])
{
	return sealed ? site_unseal(&p->keys, sealed, ret) : -EINVAL;
}

void sites_volume_secret(const struct site_process *p, const struct site_config *site,
			 const char *uuid, char ret[SITE_VOLUME_SECRET])
{
	const char *const words[] = {"volume", uuid, NULL};
	uint8_t secret[SITE_SECRET_BYTES], own[SITE_SECRET_BYTES];

	*ret = '\0';
	if (sites_unseal(p, site->secret, secret) < 0)
		return;
	digest_expand(secret, words, own);
	hex_write(own, SITE_VOLUME_SECRET / 2, ret);
	explicit_bzero(secret, sizeof secret);
	explicit_bzero(own, sizeof own);
}

void sites_record_secret(const struct site_process *p, const struct site_config *site,
			 uint8_t ret[SITE_SECRET_BYTES])
{
	static const char *const words[] = {"record", NULL};
	uint8_t secret[SITE_SECRET_BYTES];

	memset(ret, 0, SITE_SECRET_BYTES);
	if (sites_unseal(p, site->secret, secret) >= 0)
		digest_expand(secret, words, ret);
	explicit_bzero(secret, sizeof secret);
}

/* ---- settings ---- */

/* The addresses of the site, as far as they can be parsed. */
static void fill_addresses(const struct site_config *site, struct site_link *link)
{
	char text[SITE_PLACE_SIZE];

	for (char *const *a = site->addresses; a && *a && link->n_addresses < SITE_ADDRESSES_MAX;
	     a++) {
		site_place_print(*a, site->port, text);
		if (site_place_parse(text, &link->address[link->n_addresses]) >= 0)
			link->n_addresses++;
	}
}

static bool fill_link(const struct site_process *p, const struct site_config *site,
		      struct site_link *link)
{
	const struct config *config = p->host->config;
	struct site_key key;

	*link = (struct site_link){.id = site->id,
				   .state = site->cluster_uuid ? SITE_PAIRED : SITE_OFFERED,
				   .made_here = site->key_here};
	(void)snprintf(link->uuid, sizeof link->uuid, "%s", site->uuid);
	if (sites_unseal(p, site->secret, link->secret) < 0) {
		log_warning("the secret of site %s cannot be read with the present cluster key. "
			    "Remove the site at both clusters, and pair them again",
			    site->name);
		return false;
	}
	if (link->state == SITE_PAIRED) {
		fill_addresses(site, link);
		return true;
	}
	site_make_key(config, site, link->secret, &key);
	site_first_secret(&key, link->first);
	explicit_bzero(&key, sizeof key);
	return true;
}

static void fill_used(const struct site_key *key, struct site_link *link)
{
	*link = (struct site_link){.state = SITE_USING};
	memcpy(link->uuid, key->uuid, sizeof link->uuid);
	site_first_secret(key, link->first);
	if (site_place_parse(key->address, &link->address[0]) >= 0)
		link->n_addresses = 1;
}

static void fill_volume(const struct config *config, uint32_t id, const struct site_settings *s,
			struct site_volume *ret)
{
	int volume = id ? config_volume_by_id(config, id) : -1;
	const struct pair_config *pair =
		volume < 0 ? NULL : config_volume_pair(config, (uint8_t)volume);
	int site = pair ? config_find(config, CONFIG_SITE, pair->site) : -1;

	for (uint8_t i = 0; site >= 0 && i < s->n; i++) {
		if (s->site[i].id != config->sites[site].id)
			continue;
		*ret = (struct site_volume){.id = id,
					    .site = i,
					    .loopback = VOLUME_LOOPBACK + id % VOLUME_PORTS,
					    .port = VOLUME_SITE_PORT,
					    .carrier = VOLUME_CARRIER_PORT};
		(void)snprintf(ret->uuid, sizeof ret->uuid, "%s", pair->uuid);
	}
}

/* Any address of this node: what others use may be a floating IP, or be translated on its way. */
static struct sockaddr_storage listen_address(const struct config *config)
{
	struct sockaddr_storage ret = {.ss_family = AF_INET};

	if (strchr(config->site.address, ':'))
		ret.ss_family = AF_INET6;
	address_set_port(&ret, config->site.port);
	return ret;
}

static int send_settings(const struct site_process *p)
{
	const struct config *config = p->host->config;
	struct site_settings s = {.size = sizeof s,
				  .buffer_mib = config->site.buffer_mib,
				  .address = listen_address(config)};
	ssize_t n;

	(void)snprintf(s.cluster, sizeof s.cluster, "%s", config->cluster_name);
	(void)snprintf(s.agent_socket, sizeof s.agent_socket, "%s", config->socket_path);
	for (uint8_t i = 0; i < config->n_sites; i++)
		s.n = (uint8_t)(s.n + fill_link(p, &config->sites[i], &s.site[s.n]));
	if (p->used.uuid[0])
		fill_used(&p->used, &s.site[s.n++]);
	for (size_t i = 0; i < SITE_VOLUMES_MAX; i++)
		fill_volume(config, p->volumes[i], &s, &s.volume[i]);
	n = send(p->process.fd, &s, sizeof s, MSG_DONTWAIT | MSG_NOSIGNAL);
	explicit_bzero(&s, sizeof s);
	return n < 0 ? -errno : 0;
}

static int on_opened(void *userdata)
{
	return send_settings(userdata);
}

static void on_ended(void *userdata, uint64_t pause_us, const char *why)
{
	const struct site_process *p = userdata;

	host_say(p->host, EVENT_SITES_ENDED, pause_us, 0, why);
}

static bool on_message(void *userdata)
{
	struct site_process *p = userdata;
	struct site_carried carried;
	ssize_t n = recv(p->process.fd, &carried, sizeof carried, MSG_DONTWAIT);

	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR);
	for (size_t i = 0; n == sizeof carried && i < SITE_VOLUMES_MAX; i++)
		if (carried.id && p->volumes[i] == carried.id)
			p->carried[i] = carried;
	return true;
}

/* ---- life cycle ---- */

int sites_new(struct host *host, const struct hb_keys *keys, struct site_process **ret)
{
	struct site_process *p = calloc(1, sizeof *p);

	if (!p)
		return -ENOMEM;
	p->host = host;
	p->keys = *keys;
	p->argv[0] = p->program;
	p->process = (struct companion){.host = host,
					.name = "site",
					.argv = p->argv,
					.pause_first_us = PAUSE_FIRST_US,
					.pause_max_us = PAUSE_MAX_US,
					.userdata = p,
					.opened = on_opened,
					.spoke = on_message,
					.ended = on_ended,
					.fd = -1};
	*ret = p;
	if (program_find(SITE_PROGRAM, p->program) < 0 && host->config->site.address)
		host->warn(host, SITE_PROGRAM " is not installed: no connection to other sites");
	return 0;
}

struct site_process *sites_free(struct site_process *p)
{
	if (!p)
		return NULL;
	companion_close(&p->process); /* it ends by that */
	explicit_bzero(p, sizeof *p);
	free(p);
	return NULL;
}

/* The process takes the settings over; where it does not read, the end of its input ends it. */
static void tell(struct site_process *p)
{
	if (p->process.fd >= 0 && (!p->host->config->site.address || send_settings(p) < 0))
		companion_close(&p->process);
}

void sites_keys(struct site_process *p, const struct hb_keys *keys)
{
	p->keys = *keys;
	tell(p);
}

void sites_reload(struct site_process *p)
{
	tell(p);
}

void sites_use(struct site_process *p, const struct site_key *key)
{
	explicit_bzero(&p->used, sizeof p->used);
	if (key)
		p->used = *key;
	tell(p);
}

/* ---- volumes ---- */

static bool has(const uint32_t *ids, size_t n, uint32_t id)
{
	for (size_t i = 0; i < n; i++)
		if (ids[i] == id)
			return true;
	return false;
}

void sites_carry(struct site_process *p, const uint32_t *ids, size_t n)
{
	bool changed = false;

	for (size_t i = 0; i < SITE_VOLUMES_MAX; i++)
		if (p->volumes[i] && !has(ids, n, p->volumes[i])) {
			p->volumes[i] = 0;
			changed = true;
		}
	for (size_t k = 0, i = 0; k < n; k++) {
		if (has(p->volumes, SITE_VOLUMES_MAX, ids[k]))
			continue;
		while (i < SITE_VOLUMES_MAX && p->volumes[i])
			i++;
		if (i == SITE_VOLUMES_MAX)
			break;
		p->volumes[i] = ids[k];
		p->carried[i] = (struct site_carried){0};
		changed = true;
	}
	if (changed)
		tell(p);
}

const struct site_carried *sites_carried(const struct site_process *p, uint32_t id)
{
	for (size_t i = 0; i < SITE_VOLUMES_MAX; i++)
		if (id && p->carried[i].id == id && p->volumes[i] == id)
			return &p->carried[i];
	return NULL;
}

ha_time sites_deadline(const struct site_process *p)
{
	return p->host->config->site.address ? companion_deadline(&p->process) : HA_TIME_NEVER;
}

void sites_dispatch(struct site_process *p, ha_time now)
{
	if (p->host->config->site.address)
		companion_dispatch(&p->process, now);
}
