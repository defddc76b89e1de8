/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What follows for each volume that has a copy here from what stands in the configuration and what
 * the other site says (docs/volumes.md, Y3 to Y9): whether it may be used, whether its data are
 * copied, and, on the node that has it, the next step of ctl/site/terms.c.
 */
#include "agent/api/internal.h"

#include "util/clock.h"

#include <stdio.h>
#include <string.h>

#define LOOK_US (100 * USEC_PER_MSEC)

/* One volume, at one moment. */
struct seen {
	uint8_t volume; /* index */
	uint32_t id;
	const struct pair_config *pair;
	struct pair_live *live;
	bool here;   /* this node has the volume */
	bool frozen; /* its writes wait: another node may be given the volume (rule U2) */
	const struct volume_pair_report *report; /* NULL: not `here`, or nothing is known yet */
	struct core_volume_info info;
	struct pair_own own; /* without `report` only what is written */
};

/* ---- what is seen ---- */

static struct seen look_at(struct api *api, uint8_t volume, const struct pair_config *pair)
{
	struct seen seen = {.volume = volume,
			    .id = api->host->config->volumes[volume].id,
			    .pair = pair,
			    .own = pair_written(pair)};
	const struct volume_report *copy = volumes_report(api->volumes, seen.id);

	seen.live = pair_live(api, seen.id);
	core_volume_info(api->host->core, volume, &seen.info);
	seen.here = copy && copy->promoted;
	seen.frozen = seen.here && copy->frozen;
	if (seen.here)
		seen.report = volumes_pair_report(api->volumes, seen.id);
	if (!seen.report)
		return seen;
	seen.own.alone = seen.report->ahead || seen.report->split;
	seen.own.stopped =
		seen.own.leaving && seen.info.quiet && !seen.report->serves && seen.report->in_sync;
	return seen;
}

bool pair_own(struct api *api, const struct pair_config *pair, struct pair_own *ret)
{
	int volume = config_find(api->host->config, CONFIG_VOLUME, pair->name);
	struct seen seen;

	if (volume < 0)
		return false;
	seen = look_at(api, (uint8_t)volume, pair);
	*ret = seen.own;
	return seen.report;
}

/* ---- whether it may be used here ---- */

/* Rule Y5: a cluster that has just begun to run does not know yet whether somebody has made the
 * other site the source meanwhile. One that runs does not ask. */
static bool is_asked(const struct api *api, const struct seen *seen, ha_time now)
{
	const struct config *config = api->host->config;
	uint16_t resource = config_volume_resource(config, seen->volume);
	int site = config_find(config, CONFIG_SITE, seen->pair->site);
	struct core_group_info group = {.current = NODE_NONE};

	if (resource != UINT16_MAX)
		core_group_info(api->host->core, config->resources[resource].group, now, &group);
	/* who is only about to start it has not asked either */
	if (group.current != NODE_NONE && group.current != api->host->self &&
	    core_resource_state(api->host->core, resource, group.current) == RESOURCE_ONLINE)
		return true;
	for (uint8_t i = 0; site >= 0 && i < SITES_MAX; i++)
		if (api->sites_heard[i].id == config->sites[site].id &&
		    api->sites_heard[i].pairs_at.us)
			return true;
	return seen->live->heard || !seen->info.away ||
	       ha_time_since(now, api->pairs_begun) >= config->site.start_wait_us;
}

/* Where a person has made both sites the source, neither stops for it; but none begins with old
 * data either. */
static bool is_wanted(struct api *api, const struct seen *seen, ha_time now)
{
	struct pair_term newest = pair_newest(api, seen->pair);

	seen->live->asked = seen->live->asked || is_asked(api, seen, now);
	return pair_serves(&seen->own, seen->live->asked) &&
	       (!seen->info.away || !newest.source || newest.number <= seen->own.term.number);
}

/* ---- whether its data are copied ---- */

static bool same_mode(const struct pair_config *pair, const struct pair_told *told)
{
	return pair->mode == told->mode && pair->wait_when_cut == told->wait_when_cut;
}

/* The source tells when a pair that is copied at snapshots only is connected. */
static bool is_due(const struct seen *seen)
{
	return seen->pair->mode != PAIR_SNAPSHOTS_ONLY ||
	       (seen->pair->source ? seen->pair->refresh != NULL
				   : seen->live->told.refresh[0] != '\0');
}

/* A link can change between Sync and Async; to make one, DRBD wants the same at both sites. */
static bool fits(const struct seen *seen, bool connected)
{
	const struct pair_told *told = &seen->live->told;

	return same_mode(seen->pair, told) ||
	       (connected && seen->pair->mode != PAIR_SNAPSHOTS_ONLY &&
		told->mode != PAIR_SNAPSHOTS_ONLY);
}

static bool may_link(const struct seen *seen)
{
	const struct pair_live *live = seen->live;
	bool connected = seen->report && seen->report->connected;

	if (!live->heard) /* this agent has just begun: as it is */
		return connected;
	return !seen->pair->paused && !live->told.paused && fits(seen, connected) && is_due(seen) &&
	       pair_agrees(&seen->own, &live->word);
}

static void tell_volumes(struct api *api, const struct seen *seen, ha_time now)
{
	const struct config *config = api->host->config;
	const struct pair_config *pair = seen->pair;
	int site = config_find(config, CONFIG_SITE, pair->site);
	bool wanted = is_wanted(api, seen, now);
	struct volume_pair to;

	if (site < 0)
		return;
	memset(&to, 0, sizeof to); /* it is compared as a whole */
	to.kind = VOLUME_MESSAGE_PAIR;
	to.id = seen->id;
	/* what uses it is stopped first */
	to.serves = wanted || (seen->report && seen->report->serves && !seen->info.quiet);
	to.first = config->sites[site].key_here;
	to.link = may_link(seen);
	to.sync = pair->mode == PAIR_SYNC;
	to.wait = pair->wait_when_cut && !pair->paused && !seen->live->told.paused;
	to.discard = !pair->source && pair->over && seen->own.alone;
	(void)snprintf(to.uuid, sizeof to.uuid, "%s", pair->uuid);
	sites_volume_secret(api->sites, &config->sites[site], pair->uuid, to.secret);
	volumes_pair(api->volumes, &to, wanted);
	explicit_bzero(to.secret, sizeof to.secret);
}

/* ---- the next step ---- */

/* Our mode has fewer changes than the other site's; with as many, the source's mode counts. */
static bool is_mode_old(const struct seen *seen)
{
	const struct pair_told *told = &seen->live->told;

	return !same_mode(seen->pair, told) &&
	       (told->changes > seen->pair->changes ||
		(told->changes == seen->pair->changes && !seen->pair->source));
}

static void advance(struct api *api, const struct seen *seen)
{
	const struct pair_config *pair = seen->pair;
	const struct pair_live *live = seen->live;
	struct pair_word theirs = live->word;
	enum pair_step step;

	if (!seen->report || !live->heard || manager_is_changing(api->manager))
		return;
	theirs.able &= seen->report->in_sync; /* else it would stand still for long (Y6) */
	step = pair_next(&seen->own, &theirs);
	if (step != PAIR_REST && step != PAIR_SPLIT)
		manager_order(api->manager, "pair-step", seen->id,
			      json_pack("{s:i, s:I, s:I, s:I, s:b, s:b}", "step", (int)step,
					"until", (json_int_t)pair->until_s, "from",
					(json_int_t)seen->own.term.number, "term",
					(json_int_t)theirs.term.number, "source",
					theirs.term.source, "over", theirs.term.over));
	else if (is_mode_old(seen))
		manager_order(api->manager, "pair-mode", seen->id,
			      json_pack("{s:i, s:b, s:I}", "mode", live->told.mode, "wait",
					live->told.wait_when_cut, "changes",
					(json_int_t)live->told.changes));
	else if (pair->refresh && pair->source && seen->report->in_sync)
		manager_order(api->manager, "pair-keep", seen->id, NULL);
	else if ((pair->taken || pair->over || pair->resigns) && seen->report->in_sync)
		manager_order(api->manager, "pair-settle", seen->id,
			      json_pack("{s:I}", "term", (json_int_t)pair->term));
}

/* SnapshotsOnly: takes a snapshot here of what has come for one that the source has taken. */
static void keep_here(struct api *api, const struct seen *seen)
{
	struct pair_live *live = seen->live;
	const char *name = live->told.kept;

	if (seen->pair->source || seen->pair->mode != PAIR_SNAPSHOTS_ONLY || !*name ||
	    strcmp(live->kept, name) == 0 || !seen->report || seen->report->connected ||
	    !seen->report->whole)
		return;
	memcpy(live->kept, name, sizeof live->kept);
	manager_order(api->manager, "volume-keep", seen->id, json_pack("{s:s}", "name", name));
}

/* ---- all of them ---- */

/* No device while data are to be brought back; with VOLUME_BACK_NOW a user keeps the one it has. */
static bool has_device(const struct api *api, uint8_t index)
{
	const char *back = api->host->config->volumes[index].back;
	struct core_volume_info info;

	core_volume_info(api->host->core, index, &info);
	return !back || (strcmp(back, VOLUME_BACK_NOW) == 0 && !info.away);
}

static void look_at_alone(struct api *api, uint8_t index)
{
	const struct volume_config *volume = &api->host->config->volumes[index];
	struct volume_pair to;

	memset(&to, 0, sizeof to);
	to.kind = VOLUME_MESSAGE_PAIR;
	to.id = volume->id;
	to.serves = !volume->target && has_device(api, index);
	(void)snprintf(to.back, sizeof to.back, "%s", volume->back ? volume->back : "");
	volumes_pair(api->volumes, &to, to.serves);
	if (volume->back && volumes_is_back(api->volumes, volume->id) &&
	    !manager_is_changing(api->manager))
		manager_order(api->manager, "volume-back", volume->id,
			      json_pack("{s:s}", "snapshot", volume->back));
}

void pairs_progress(struct api *api, ha_time now)
{
	const struct config *config = api->host->config;
	uint32_t carried[VOLUMES_MAX];
	size_t n = 0;

	if (!ha_time_reached(api->pairs_at, now))
		return;
	api->pairs_at = ha_time_add(now, LOOK_US);
	pairs_follow(api, now);
	if (!api->pairs_begun.us)
		api->pairs_begun = now;
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		const struct volume_config *volume = &config->volumes[i];
		const struct pair_config *pair = config_volume_pair(config, i);
		struct seen seen;

		if (!memchr(volume->nodes, api->host->self, volume->n_nodes))
			continue;
		if (!pair) {
			look_at_alone(api, i);
			continue;
		}
		seen = look_at(api, i, pair);
		tell_volumes(api, &seen, now);
		if (!seen.here) {
			seen.live->heard = false; /* it is another node's business */
			continue;
		}
		if (!seen.frozen) /* else its connections could outlive it, and what it had */
			carried[n++] = volume->id;
		if (seen.report)
			pair_watch(api, i, pair, &seen.own, now);
		advance(api, &seen);
		keep_here(api, &seen);
	}
	sites_carry(api->sites, carried, n);
}
