/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "include/pairs.h"

#include "util/digest.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

int site_by_id(const struct config *config, uint32_t id)
{
	for (uint8_t i = 0; i < config->n_sites; i++)
		if (config->sites[i].id == id)
			return i;
	return -ENOENT;
}

bool site_is_connected(const struct site_heard *heard, ha_time now)
{
	return heard->at.us && ha_time_since(now, heard->at) < SITE_SILENT_US;
}

bool site_is_valid(const struct site_config *site, uint64_t wall_us)
{
	return site->cluster_uuid || site->key_until_s * USEC_PER_SEC >= wall_us;
}

void site_make_key(const struct config *config, const struct site_config *site,
		   const uint8_t seed[SITE_SECRET_BYTES], struct site_key *ret)
{
	*ret = (struct site_key){.id = site->id};
	(void)snprintf(ret->uuid, sizeof ret->uuid, "%s", site->uuid);
	(void)snprintf(ret->cluster, sizeof ret->cluster, "%s", config->managed.uuid);
	(void)snprintf(ret->name, sizeof ret->name, "%s", config->cluster_name);
	site_place_print(config->site.address, config->site.port, ret->address);
	site_key_fill(ret, seed);
}

const struct pair_told *site_pair_told(const struct site_heard *heard, const char *uuid)
{
	char offered[SITE_UUID_SIZE];

	pair_offered(uuid, offered);
	for (uint8_t i = 0; heard && i < heard->n_pairs; i++)
		if (strcmp(heard->pairs[i].uuid, heard->pairs[i].waiting ? offered : uuid) == 0)
			return &heard->pairs[i];
	return NULL;
}

struct pair_config *pair_find(const struct config *config, uint32_t id)
{
	int volume = config_volume_by_id(config, id);
	int i = volume < 0 ? -1 : config_find(config, CONFIG_PAIR, config->volumes[volume].name);

	return i < 0 ? NULL : (struct pair_config *)(uintptr_t)&config->pairs[i];
}

const char *pair_mode_word(uint8_t mode)
{
	static const char *const words[] = {"Sync", "Async", "SnapshotsOnly"};

	return words[mode % 3];
}

struct pair_own pair_written(const struct pair_config *pair)
{
	return (struct pair_own){.term = {pair->term, pair->source, pair->over},
				 .leaving = pair->source && pair->until_s};
}

bool pair_is_far(const struct pair_config *pair, const struct pair_told *told)
{
	return told->term.number > pair->term + SITE_TERMS_AHEAD ||
	       told->changes > pair->changes + SITE_TERMS_AHEAD;
}

void pair_offered(const char *uuid, char ret[SITE_UUID_SIZE])
{
	uint8_t digest[DIGEST_BYTES];

	digest_sha256(uuid, strlen(uuid), digest);
	site_uuid(digest, ret);
}
