/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How pairs of volumes stand ("States of a pair" in docs/volumes.md). The node that has the volume
 * sees it, and tells all others by events. */
#include "agent/api/pair.h"

#include "util/clock.h"
#include "util/parse.h"

#include <stdio.h>
#include <string.h>

#define BOUND_US (30 * USEC_PER_SEC) /* for the other site to tell that its key was used */
/* A link that is only being made is not cut, and two that have yet to compare are not split. */
#define DOUBT_US (3 * USEC_PER_SEC)

static const char *const words[PAIR_STATE_COUNT_] = {
	[PAIR_STATE_NONE] = "cut",
	[PAIR_STATE_WAITING] = "waiting",
	[PAIR_STATE_COPYING] = "copying",
	[PAIR_STATE_ACTIVE] = "active",
	[PAIR_STATE_IDLE] = "idle",
	[PAIR_STATE_PAUSED] = "paused",
	[PAIR_STATE_CUT] = "cut",
	[PAIR_STATE_SLOW] = "slow",
	[PAIR_STATE_FULL] = "full",
	[PAIR_STATE_SWITCHING] = "switching",
	[PAIR_STATE_TAKEN_OVER] = "taken-over",
	[PAIR_STATE_SPLIT] = "split",
	[PAIR_STATE_BROKEN] = "broken",
};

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
		return PAIR_STATE_CUT; /* the coordinator need not wait for it: pair_take_lost() */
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

void pair_facts(struct api *api, struct verdict_volume *fact, uint32_t id)
{
	const struct pair_config *pair = pair_find(api->host->config, id);
	uint64_t complete_us = pair ? pair_live(api, id)->complete_us : 0, now = clock_wall_us();

	if (!pair || !pair->site[0])
		return;
	fact->pair = (uint8_t)pair_state(api, pair);
	fact->site = pair->site;
	fact->pair_old_us = complete_us && complete_us < now ? now - complete_us : 0;
}

/* Why the pair is in this state, and what to do; "": nothing. */
static void explain(const struct pair_config *pair, enum pair_state state,
		    const struct pair_told *told, const struct volume_pair_report *report,
		    char text[static 320])
{
	text[0] = '\0';
	if (told && pair_is_far(pair, told))
		(void)snprintf(text, 320,
			       "site %s tells a number of switches that cannot be right. End the "
			       "pairing at both sites, and pair the volume again: holdfast volume "
			       "unpair %s",
			       pair->site, pair->name);
	else if (state == PAIR_STATE_WAITING)
		(void)snprintf(text, 320,
			       "its key is not used yet. At the other site: holdfast volume pair "
			       "NAME --key");
	else if (state == PAIR_STATE_SPLIT)
		(void)snprintf(text, 320,
			       "written at both sites without each other. To keep the data of one: "
			       "holdfast volume heal %s --keep SITE",
			       pair->name);
	else if (state == PAIR_STATE_PAUSED && pair->paused)
		(void)snprintf(text, 320, "to continue: holdfast volume resume %s", pair->name);
	else if (state == PAIR_STATE_TAKEN_OVER)
		(void)snprintf(text, 320, "taken over without site %s, which does not know it yet",
			       pair->site);
	else if (report)
		(void)snprintf(text, 320, "%s", report->problem);
}

json_t *pair_json(struct api *api, uint8_t volume)
{
	const struct config *config = api->host->config;
	uint32_t id = config->volumes[volume].id;
	const struct pair_config *pair = pair_find(config, id);
	const struct volume_pair_report *report = volumes_pair_report(api->volumes, id);
	const struct pair_live *live = pair ? pair_live(api, id) : NULL;
	int site = pair ? config_find(config, CONFIG_SITE, pair->site) : -1;
	enum pair_state state = pair ? pair_state(api, pair) : PAIR_STATE_NONE;
	bool copies = report && state == PAIR_STATE_COPYING;
	uint64_t now = clock_wall_us(), complete_us = live ? live->complete_us : 0;
	char message[320];

	if (!pair)
		return json_null();
	explain(pair, state, site < 0 ? NULL : pair_told_by(api, &config->sites[site], pair->uuid),
		report, message);
	return status_json(
		pair, .uuid = pair->uuid, .site = pair->site,
		.site_id = site < 0 ? 0 : config->sites[site].id, .remote_id = pair->remote_id,
		.remote_name = pair->remote_name ? pair->remote_name : "",
		.mode = pair_mode_word(pair->mode),
		.when_cut = pair->wait_when_cut ? "wait" : "continue", .source = pair->source,
		.state = words[state],
		.since_wall_us =
			live && live->since_us ? live->since_us : pair->since_s * USEC_PER_SEC,
		.paused = state != PAIR_STATE_PAUSED ? NULL
			  : pair->paused	     ? "here"
						     : "there",
		.behind_us = complete_us && complete_us < now ? now - complete_us : STATUS_NONE,
		.behind_bytes = report ? report->behind_bytes : STATUS_NONE,
		.complete_wall_us = complete_us ? complete_us : STATUS_NONE,
		.percent = copies ? report->percent : STATUS_NONE,
		.left_us = copies && report->left_us ? report->left_us : STATUS_NONE,
		.message = *message ? message : NULL, .notes = pair->notes ? pair->notes : "");
}

/* ---- how far they are ---- */

/* `value` of a PairSwitch is not 0 if this site is to have the volume. */
enum job_state pair_job_look(struct api *api, const struct job *job, uint8_t *,
			     char why[static EVENT_TEXT_SIZE])
{
	const struct config *config = api->host->config;
	const struct pair_config *pair = pair_find(config, job->id);
	int site = pair ? config_find(config, CONFIG_SITE, pair->site) : -1;
	const struct pair_told *told =
		site < 0 ? NULL : pair_told_by(api, &config->sites[site], pair->uuid);

	if (!pair) {
		(void)snprintf(why, EVENT_TEXT_SIZE, "the pair was ended meanwhile");
		return JOB_FAILED;
	}
	if (job->kind == JOB_PAIR_COMPLETE)
		return (told && !told->waiting) || clock_wall_us() > job->began_wall_us + BOUND_US
			       ? JOB_SUCCEEDED
			       : JOB_RUNNING;
	if (job->kind == JOB_PAIR_MODIFY)
		return job->value != PAIR_HEALS || pair_state(api, pair) != PAIR_STATE_SPLIT
			       ? JOB_SUCCEEDED
			       : JOB_RUNNING;
	if (pair->source == (job->value != 0))
		return JOB_SUCCEEDED;
	if (pair->until_s)
		return JOB_RUNNING;
	(void)snprintf(why, EVENT_TEXT_SIZE, "not possible in time. It stays at %s",
		       pair->source ? "this site" : pair->site);
	return JOB_FAILED;
}
