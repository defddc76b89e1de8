/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/copy_links.h"

#include "include/copies.h"
#include "util/clock.h"
#include "util/digest.h"
#include "util/file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NOTE_MAX 4096

int copy_links_own(const struct host *host, const struct volume_config *volume)
{
	for (uint8_t i = 0; i < volume->n_nodes; i++)
		if (volume->nodes[i] == host->self)
			return i;
	return -1;
}

bool copy_links_here(const struct host *host, const struct volume_config *volume)
{
	return config_copy_of(host->config, volume, host->self) != CONFIG_COPY_NONE;
}

/* copy_links_own(), but a copy that comes has the place of the one that it replaces, and one that
 * has gone the place of the one that replaced it. */
static int find_place(const struct host *host, const struct volume_config *volume)
{
	int own = copy_links_own(host, volume);

	for (int i = 0; own < 0 && i < volume->n_nodes; i++)
		if (config_copy_of(host->config, volume, host->self) == CONFIG_COPY_COMES
			    ? strcmp(host->config->nodes[volume->nodes[i]].name, volume->from) == 0
			    : volume->to && strcmp(host->config->nodes[volume->nodes[i]].name,
						   volume->to) == 0)
			return i;
	return own < 0 ? 0 : own;
}

static uint8_t wanted(const struct host *host, const struct volume_config *volume)
{
	bool goes = config_copy_of(host->config, volume, host->self) == CONFIG_COPY_GOES;

	if (volume->purged_s || (goes && !volume->to))
		return VOLUME_PURGED;
	return volume->deleted_s || goes ? VOLUME_KEPT : VOLUME_IN_USE;
}

/* The place of a volume, or that of one that is gone: there are as many as volumes. */
static size_t find(struct copy_links *links, const struct host *host, uint32_t id)
{
	size_t free = 0;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		if (links->volume[i].id == id)
			return i;
		if (config_volume_by_id(host->config, links->volume[i].id) < 0)
			free = i;
	}
	links->volume[free].id = id;
	links->volume[free].may = false;
	links->volume[free].choice = (struct copy_link){0};
	return free;
}

uint8_t copy_links_get(struct copy_links *links, const struct host *host, uint32_t id)
{
	return links->volume[find(links, host, id)].choice.link;
}

void copy_links_allow(struct copy_links *links, const struct host *host, uint32_t id, bool may)
{
	links->volume[find(links, host, id)].may = may;
}

/* The copy says that it is there, so nothing but the link keeps it from being connected. */
static bool can_connect(uint8_t copy)
{
	return copy == COPY_WHOLE || copy == COPY_OLD || copy == COPY_PARTIAL;
}

/* The link that an agent has told last since this node was booted, from 1; 0: none. */
static uint8_t read_former(const struct host *host, uint32_t id)
{
	static const char key[] = "\nlink=";
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX];
	const char *line;
	uint8_t link;
	size_t n;

	(void)snprintf(path, sizeof path, "%s/" VOLUME_FOLDER "/%" PRIu32 VOLUME_NOTE,
		       host->config->run_directory, id);
	if (file_load(path, NOTE_MAX, &text, &n, NULL) < 0)
		return 0;
	line = strstr(text, key);
	link = line ? (uint8_t)strtoul(line + strlen(key), NULL, 10) : 0;
	explicit_bzero(text, n); /* it has the secret of the link */
	return link;
}

bool copy_links_choose(struct copy_links *links, const struct host *host, uint8_t index,
		       const struct volume_report *report)
{
	const struct volume_config *volume = &host->config->volumes[index];
	size_t i = find(links, host, volume->id);
	struct copy_link_facts facts = {.connected = report && report->connected,
					.leads = volume->nodes[0] == host->self};
	uint8_t self = host->self, other = volume->nodes[facts.leads];
	struct core_volume_info info;
	struct core_peer_info peer;

	facts.n = config_copy_links(host->config, volume, facts.links);
	facts.apart = report && report->copy != COPY_UNKNOWN && !report->connected;
	if (!links->volume[i].choice.chosen)
		facts.former = read_former(host, volume->id);
	if (host->core) {
		facts.hears = core_paths(host->core, self, other);
		facts.heard = facts.hears & core_paths(host->core, other, self);
		core_peer_info(host->core, other, clock_boot(), &peer);
		facts.silence_us = peer.silence_us;
		facts.late = peer.silence_us > 2 * host->config->timing.interval_us;
		core_volume_info(host->core, index, &info);
		facts.tries = links->volume[i].may && can_connect(info.on[self].copy) &&
			      can_connect(info.on[other].copy);
	}
	return copy_link_choose(&links->volume[i].choice, &facts, clock_boot());
}

/* ---- what is told ---- */

static void put_copy(const struct node_config *node, uint8_t link, struct volume_settings *s, int i)
{
	memcpy(s->copy[i].name, node->name, NAME_SIZE);
	s->copy[i].address = node->link[link];
}

/* Letters and digits that only the nodes of this cluster know. */
static void put_secret(const struct channel_secret *secret, uint32_t id, struct volume_settings *s)
{
	uint8_t digest[DIGEST_BYTES];

	digest_hmac(secret->bytes, sizeof secret->bytes, &id, sizeof id, digest);
	for (size_t i = 0; i < sizeof digest / 2; i++)
		(void)snprintf(s->secret + 2 * i, 3, "%02x", digest[i]);
}

void copy_links_settings(struct copy_links *links, const struct host *host,
			 const struct channel_secret *secret, uint8_t index,
			 struct volume_settings *ret)
{
	const struct config *config = host->config;
	const struct volume_config *volume = &config->volumes[index];
	uint8_t link = copy_links_get(links, host, volume->id);
	int place = find_place(host, volume);
	const char *self = config->nodes[host->self].name;

	*ret = (struct volume_settings){
		.kind = VOLUME_MESSAGE_SETTINGS,
		.wanted = wanted(host, volume),
		.id = volume->id,
		.bytes = volume->bytes,
		.moved = volume->to && strcmp(volume->to, self) == 0 ? volume->moved_s : 0,
		.first = place == 0,
		.link = (uint8_t)(link + 1),
	};
	memcpy(ret->name, volume->name, NAME_SIZE);
	(void)snprintf(ret->group, sizeof ret->group, "%s", config->storage.volume_group);
	if (volume->thin)
		(void)snprintf(ret->pool, sizeof ret->pool, "%s", config->storage.thin_pool);
	put_copy(&config->nodes[host->self], link, ret, 0);
	put_copy(&config->nodes[volume->nodes[!place]], link, ret, 1);
	put_secret(secret, volume->id, ret);
}
