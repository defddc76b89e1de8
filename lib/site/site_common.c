/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Queries about sites and replicated site pairs, for status reports. */
#include "include/site_pairs.h"

#include "lib/util/digest.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

int site_find_by_id(const struct config *config, uint32_t id)
{
	for (uint8_t i = 0; i < config->n_sites; i++)
		if (config->sites[i].id == id)
			return i;
	return -ENOENT;
}

bool site_is_connected(const struct remote_site_state *remote, ha_time now)
{
	return remote->at.us && ha_time_since(now, remote->at) < SITE_TIMEOUT_US;
}

bool site_is_paired_or_pending(const struct site_config *site, uint64_t wall_us)
{
	return site->cluster_uuid || site->key_until_s * USEC_PER_SEC >= wall_us;
}

void site_build_pairing_key(const struct config *config, const struct site_config *site,
			    const uint8_t seed[SITE_SECRET_BYTES], struct site_key *ret)
{
	*ret = (struct site_key){.id = site->id};
	(void)snprintf(ret->uuid, sizeof ret->uuid, "%s", site->uuid);
	(void)snprintf(ret->cluster, sizeof ret->cluster, "%s", config->managed.uuid);
	(void)snprintf(ret->name, sizeof ret->name, "%s", config->cluster_name);
	site_format_endpoint(config->site.address, config->site.port, ret->address);
	site_key_derive_credentials(ret, seed);
}

const struct pair_report *site_find_pair_report(const struct remote_site_state *remote,
						const char *uuid)
{
	char offered[SITE_UUID_SIZE];

	pair_hash_offered_uuid(uuid, offered);
	for (uint8_t i = 0; remote && i < remote->n_pairs; i++)
		if (strcmp(remote->pairs[i].uuid, remote->pairs[i].waiting ? offered : uuid) == 0)
			return &remote->pairs[i];
	return NULL;
}

struct pair_config *pair_find_by_volume_id(const struct config *config, uint32_t id)
{
	int volume = config_find_volume_by_id(config, id);
	int i = volume < 0 ? -1
			   : config_find_object(config, CONFIG_PAIR, config->volumes[volume].name);

	return i < 0 ? NULL : (struct pair_config *)(uintptr_t)&config->pairs[i];
}

const char *pair_mode_name(uint8_t mode)
{
	static const char *const names[] = {"Sync", "Async", "SnapshotsOnly"};

	return names[mode % 3];
}

struct pair_local_state pair_state_from_config(const struct pair_config *pair)
{
	return (struct pair_local_state){.term = {pair->term, pair->source, pair->over},
					 .leaving = pair->source && pair->until_s};
}

bool pair_report_is_too_far_ahead(const struct pair_config *pair, const struct pair_report *report)
{
	return report->term.number > pair->term + SITE_TERMS_AHEAD ||
	       report->changes > pair->changes + SITE_TERMS_AHEAD;
}

void pair_hash_offered_uuid(const char *uuid, char ret[SITE_UUID_SIZE])
{
	uint8_t digest[DIGEST_BYTES];

	digest_sha256(uuid, strlen(uuid), digest);
	site_format_uuid(digest, ret);
}
