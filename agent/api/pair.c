/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How pairs of volumes stand ("States of a pair" in docs/volumes.md). The node that has the volume
 * sees it, and tells all others by events. */
#include "agent/api/internal.h"

#include "util/clock.h"
#include "util/parse.h"

#include <stdio.h>
#include <string.h>

/* A link that is only being made is not cut, and two that have yet to compare are not split. */
#define DOUBT_US (3 * USEC_PER_SEC)

/* ---- what is known ---- */

/* What was heard of a pair that has ended says nothing of the next one of the same volume. */
static struct pair_live *renew(const struct api *api, struct pair_live *live)
{
	const struct pair_config *pair = pair_find(api->host->config, live->id);

	if (!pair || strcmp(pair->uuid, live->uuid) == 0)
		return live;
	*live = (struct pair_live){.id = live->id};
	(void)snprintf(live->uuid, sizeof live->uuid, "%s", pair->uuid);
	return live;
}

struct pair_live *pair_live(struct api *api, uint32_t id)
{
	struct pair_live *free = &api->pairs[0];

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		struct pair_live *live = &api->pairs[i];

		if (live->id == id)
			return renew(api, live);
		if (!live->id || config_volume_by_id(api->host->config, live->id) < 0)
			free = live;
	}
	*free = (struct pair_live){.id = id};
	return renew(api, free);
}

struct site_heard *site_heard(struct api *api, uint32_t id)
{
	struct site_heard *free = &api->sites_heard[0];

	for (size_t i = 0; i < SITES_MAX; i++) {
		struct site_heard *h = &api->sites_heard[i];

		if (h->id == id)
			return h;
		if (site_by_id(api->host->config, h->id) < 0)
			free = h;
	}
	*free = (struct site_heard){.id = id};
	return free;
}

const struct site_heard *pair_site(struct api *api, const struct pair_config *pair)
{
	int site = config_find(api->host->config, CONFIG_SITE, pair->site);

	return site < 0 ? NULL : site_heard(api, api->host->config->sites[site].id);
}

struct pair_term pair_newest(struct api *api, const struct pair_config *pair)
{
	const struct config *config = api->host->config;
	const struct pair_told *told = site_pair_told(pair_site(api, pair), pair->uuid);
	int volume = config_find(config, CONFIG_VOLUME, pair->name);
	const struct pair_live *live =
		volume < 0 ? NULL : pair_live(api, config->volumes[volume].id);
	struct pair_term newest =
		told && !pair_is_far(pair, told) ? told->term : (struct pair_term){0};

	return live && live->heard && live->word.term.number > newest.number ? live->word.term
									     : newest;
}

/* ---- the node that has the volume ---- */

/* Whether there is a split, supposing that `ours` and `theirs` say which copy was written alone. */
static bool is_split(const struct pair_live *live, const struct pair_own *own, bool ours,
		     bool theirs)
{
	struct pair_own still = *own;
	struct pair_word word = live->word;

	still.leaving = false; /* a split says PAIR_STAY before */
	still.alone = ours;
	word.alone = theirs;
	return live->heard && pair_next(&still, &word) == PAIR_SPLIT;
}

enum pair_split pair_split(const struct pair_live *live, const struct volume_pair_report *report,
			   const struct pair_own *own)
{
	if (report->split || is_split(live, own, report->written, live->written))
		return PAIR_SPLIT_CERTAIN;
	return is_split(live, own, own->alone, live->word.alone) ? PAIR_SPLIT_POSSIBLE
								 : PAIR_SPLIT_NONE;
}

static enum pair_state look(struct api *api, const struct pair_config *pair, uint32_t id,
			    const struct pair_own *own)
{
	const struct volume_pair_report *report = volumes_pair_report(api->volumes, id);
	const struct site_carried *carried = sites_carried(api->sites, id);
	const struct pair_live *live = pair_live(api, id);
	bool moves = !pair->source && live->heard && !live->word.term.source;

	if (pair_split(live, report, own) != PAIR_SPLIT_NONE)
		return PAIR_STATE_SPLIT;
	if (pair->until_s && pair->accept_loss && !pair->source && !report->connected)
		return PAIR_STATE_CUT; /* so that take_lost() need not wait for it */
	if (pair->until_s || moves)
		return PAIR_STATE_SWITCHING;
	if (pair->paused || (live->heard && live->told.paused))
		return PAIR_STATE_PAUSED;
	if (report->connected)
		return report->in_sync ? PAIR_STATE_ACTIVE : PAIR_STATE_COPYING;
	if (pair->mode == PAIR_SNAPSHOTS_ONLY)
		return PAIR_STATE_IDLE;
	if (pair->taken)
		return PAIR_STATE_TAKEN_OVER;
	return carried && carried->full ? PAIR_STATE_SLOW : PAIR_STATE_CUT;
}

static enum event_id event_of(enum pair_state state)
{
	switch (state) {
	case PAIR_STATE_ACTIVE:
	case PAIR_STATE_IDLE:
		return EVENT_PAIR_ACTIVE;
	case PAIR_STATE_COPYING:
		return EVENT_PAIR_COPYING;
	case PAIR_STATE_SWITCHING:
		return EVENT_PAIR_SWITCHING;
	case PAIR_STATE_SPLIT:
		return EVENT_PAIR_SPLIT;
	case PAIR_STATE_NONE:
	case PAIR_STATE_WAITING:
	case PAIR_STATE_PAUSED:
	case PAIR_STATE_CUT:
	case PAIR_STATE_SLOW:
	case PAIR_STATE_FULL:
	case PAIR_STATE_TAKEN_OVER:
	case PAIR_STATE_BROKEN:
	case PAIR_STATE_COUNT_:
	default:
		return EVENT_PAIR_BEHIND;
	}
}

/* "osaka cannot be reached. The copy lacks the last 1.5 s" */
static void describe(const struct pair_config *pair, enum pair_state state, uint64_t complete_us,
		     char text[static EVENT_TEXT_SIZE])
{
	static const char *const reasons[PAIR_STATE_COUNT_] = {
		[PAIR_STATE_PAUSED] = " (paused)",
		[PAIR_STATE_CUT] = " cannot be reached",
		[PAIR_STATE_SLOW] = " (the link is too slow)",
		[PAIR_STATE_TAKEN_OVER] = " does not know yet that it has been taken over",
	};
	uint64_t now = clock_wall_us();
	char span[DURATION_STRLEN];
	bool behind = event_of(state) == EVENT_PAIR_BEHIND && complete_us && complete_us < now;

	(void)snprintf(text, EVENT_TEXT_SIZE, "%s%s%s%s", pair->site,
		       reasons[state] ? reasons[state] : "",
		       behind ? ". The copy lacks at least the last " : "",
		       behind ? format_time_span(span, now - complete_us) : "");
}

static void say(struct api *api, uint8_t volume, const struct pair_config *pair, enum event_id id,
		const uint64_t arg[3])
{
	struct event event = host_event(api->host, id);

	event.arg[0] = volume;
	if (arg) {
		event.arg[1] = arg[0];
		event.arg[2] = arg[1];
		event.arg[3] = arg[2];
		describe(pair, (enum pair_state)arg[0], arg[1], event.text);
	} else {
		(void)snprintf(event.text, sizeof event.text, "%s", pair->site);
	}
	api->host->record(api->host, &event);
}

/* Says by an event when the volume has changed from one site to the other. */
static void say_place(struct api *api, uint8_t volume, const struct pair_config *pair,
		      struct pair_live *live)
{
	uint8_t serves = pair->source ? 2 : 1, before = live->served;

	live->served = serves;
	if (before && before != serves)
		say(api, volume, pair,
		    !pair->source ? EVENT_PAIR_THERE
		    : pair->taken ? EVENT_PAIR_FORCED
				  : EVENT_PAIR_HERE,
		    NULL);
}

/* A state that is told only if it lasts (DOUBT_US). */
static bool is_doubtful(enum pair_state state, enum pair_split split)
{
	return state == PAIR_STATE_CUT || state == PAIR_STATE_TAKEN_OVER ||
	       (state == PAIR_STATE_SPLIT && split != PAIR_SPLIT_CERTAIN);
}

void pair_watch(struct api *api, uint8_t volume, const struct pair_config *pair,
		const struct pair_own *own, ha_time now)
{
	uint32_t id = api->host->config->volumes[volume].id;
	const struct volume_pair_report *report = volumes_pair_report(api->volumes, id);
	const struct site_carried *carried = sites_carried(api->sites, id);
	struct pair_live *live = pair_live(api, id);
	enum pair_state state = look(api, pair, id, own);

	say_place(api, volume, pair, live);
	if (report->in_sync)
		live->complete_us = pair->source ? live->told.complete_us
				    : carried	 ? carried->complete_us
						 : 0;
	if (state == live->state) {
		live->other_since = HA_TIME_ZERO;
		return;
	}
	if (!live->other_since.us || live->other != state)
		live->other_since = now;
	live->other = (uint8_t)state;
	if (is_doubtful(state, pair_split(live, report, own)) &&
	    ha_time_since(now, live->other_since) < DOUBT_US)
		return;
	say(api, volume, pair, event_of(state),
	    (const uint64_t[]){state, live->complete_us, report->whole || report->whole_wall_us});
}

/* ---- all nodes ---- */

void pairs_heard(struct api *api, const struct event *event, const struct event_record *record)
{
	const struct config *config = api->host->config;
	struct pair_live *live;

	if (event->id < EVENT_PAIR_ACTIVE || event->id > EVENT_PAIR_SPLIT ||
	    event->arg[0] >= config->n_volumes || event->arg[1] >= PAIR_STATE_COUNT_)
		return;
	live = pair_live(api, config->volumes[event->arg[0]].id);
	live->state = (uint8_t)event->arg[1];
	live->since_us = record->here_wall_us;
	live->whole = event->arg[3] != 0;
	if (event->arg[2])
		live->complete_us = event->arg[2];
}

/* No node has the volume (its group is down, or did not start): nobody sees how the pair is. */
static bool is_idle(const struct api *api, uint16_t resource)
{
	const struct core *core = api->host->core;
	struct core_group_info group = {.current = NODE_NONE};

	if (resource != UINT16_MAX)
		core_group_info(core, api->host->config->resources[resource].group, clock_boot(),
				&group);
	return group.current == NODE_NONE ||
	       core_resource_state(core, resource, group.current) == RESOURCE_START_FAILED;
}

enum pair_state pair_state(struct api *api, const struct pair_config *pair)
{
	const struct config *config = api->host->config;
	int volume = config_find(config, CONFIG_VOLUME, pair->name);
	uint16_t resource =
		volume < 0 ? UINT16_MAX : config_volume_resource(config, (uint8_t)volume);
	enum pair_state state;

	if (!pair->site[0])
		return PAIR_STATE_WAITING;
	state = volume < 0 ? PAIR_STATE_BROKEN
			   : (enum pair_state)pair_live(api, config->volumes[volume].id)->state;
	if (state == PAIR_STATE_SPLIT)
		return state;
	if (pair->until_s)
		return PAIR_STATE_SWITCHING;
	if (pair->paused)
		return PAIR_STATE_PAUSED;
	return state == PAIR_STATE_NONE || is_idle(api, resource) ? PAIR_STATE_CUT : state;
}

void pair_write_board(struct api *api, uint32_t id, struct board_pair *to)
{
	const struct pair_config *pair = pair_find(api->host->config, id);
	const struct volume_pair_report *report = volumes_pair_report(api->volumes, id);
	const struct pair_live *live = pair ? pair_live(api, id) : NULL;

	*to = (struct board_pair){.state = PAIR_STATE_NONE};
	if (!pair)
		return;
	to->state = (uint8_t)pair_state(api, pair);
	to->whole = live->whole;
	to->paused_there = live->told.paused;
	to->newest_term = pair_newest(api, pair).number;
	to->since_us = live->since_us;
	to->complete_us = live->complete_us;
	if (report)
		to->report = *report;
}
