/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tracks the state of each volume's replication to another site, called a pair ("States of a pair"
 * in docs/design/volumes.md). The node that uses the volume observes the state and announces it to
 * the other nodes in events.
 */
#include "agent/daemon/site/methods.h"

#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>

/*
 * Delay before reporting a lost link or a possible split brain. The link may still be connecting,
 * and the replicas may not have been compared yet.
 */
#define STATE_DEBOUNCE_US (3 * USEC_PER_SEC)

/* ---- lookups ---- */

/*
 * Resets the runtime state `live` if its volume has been paired again, because the state of the old
 * site replication does not apply. Returns `live`.
 */
static struct pair_runtime *reset_if_pair_replaced(const struct api *api, struct pair_runtime *live)
{
	const struct pair_config *pair = pair_find_by_volume_id(api->ctx->config, live->id);

	if (!pair || strcmp(pair->uuid, live->uuid) == 0)
		return live;
	*live = (struct pair_runtime){.id = live->id};
	(void)snprintf(live->uuid, sizeof live->uuid, "%s", pair->uuid);
	return live;
}

struct pair_runtime *pair_get_runtime(struct api *api, uint32_t id)
{
	struct pair_runtime *slot = &api->pairs[0];

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		struct pair_runtime *live = &api->pairs[i];

		if (live->id == id)
			return reset_if_pair_replaced(api, live);
		if (!live->id || config_find_volume_by_id(api->ctx->config, live->id) < 0)
			slot = live;
	}
	*slot = (struct pair_runtime){.id = id};
	return reset_if_pair_replaced(api, slot);
}

struct remote_site_state *site_get_remote_state(struct api *api, uint32_t id)
{
	struct remote_site_state *slot = &api->remote_sites[0];

	for (size_t i = 0; i < SITES_MAX; i++) {
		struct remote_site_state *h = &api->remote_sites[i];

		if (h->id == id)
			return h;
		if (site_find_by_id(api->ctx->config, h->id) < 0)
			slot = h;
	}
	*slot = (struct remote_site_state){.id = id};
	return slot;
}

const struct remote_site_state *pair_get_remote_site(struct api *api,
						     const struct pair_config *pair)
{
	int site = config_find_object(api->ctx->config, CONFIG_SITE, pair->site);

	return site < 0 ? NULL : site_get_remote_state(api, api->ctx->config->sites[site].id);
}

struct pair_term pair_newest_remote_term(struct api *api, const struct pair_config *pair)
{
	const struct config *config = api->ctx->config;
	const struct pair_report *remote =
		site_find_pair_report(pair_get_remote_site(api, pair), pair->uuid);
	int volume = config_find_object(config, CONFIG_VOLUME, pair->name);
	const struct pair_runtime *live =
		volume < 0 ? NULL : pair_get_runtime(api, config->volumes[volume].id);
	struct pair_term newest = remote && !pair_report_is_too_far_ahead(pair, remote)
					  ? remote->term
					  : (struct pair_term){0};

	return live && live->has_remote && live->remote.term.number > newest.number
		       ? live->remote.term
		       : newest;
}

/* ---- on the node that uses the volume ---- */

/*
 * Returns whether the two sites are in split brain. `ours` says that the local replica has writes
 * that were not replicated, and `theirs` says the same of the remote replica.
 */
static bool is_split_brain(const struct pair_runtime *live, const struct pair_local_state *local,
			   bool ours, bool theirs)
{
	struct pair_local_state staying = *local;
	struct pair_remote_state remote = live->remote;

	/*
	 * Ignore a pending switchover, because pair_next_step() would cancel it instead of
	 * reporting the split brain.
	 */
	staying.leaving = false;
	staying.diverged = ours;
	remote.diverged = theirs;
	return live->has_remote && pair_next_step(&staying, &remote) == PAIR_SPLIT;
}

enum pair_split pair_detect_split(const struct pair_runtime *live,
				  const struct volume_pair_report *report,
				  const struct pair_local_state *local)
{
	if (report->split || is_split_brain(live, local, report->written, live->remote_written))
		return PAIR_SPLIT_CERTAIN;
	return is_split_brain(live, local, local->diverged, live->remote.diverged)
		       ? PAIR_SPLIT_POSSIBLE
		       : PAIR_SPLIT_NONE;
}

static enum pair_state observe_pair_state(struct api *api, const struct pair_config *pair,
					  uint32_t id, const struct pair_local_state *local)
{
	const struct volume_pair_report *report = volumes_get_pair_report(api->volumes, id);
	const struct site_transfer_stats *carried = site_client_get_volume_report(api->sites, id);
	const struct pair_runtime *live = pair_get_runtime(api, id);
	bool moves = !pair->source && live->has_remote && !live->remote.term.source;

	if (pair_detect_split(live, report, local) != PAIR_SPLIT_NONE)
		return PAIR_STATE_SPLIT;
	if (pair->until_s && pair->accept_loss && !pair->source && !report->connected)
		/*
		 * A forced switchover is pending and the link is down. Report the lost link rather
		 * than the switchover, so that take_over_if_site_lost() can act at once.
		 */
		return PAIR_STATE_CUT;
	if (pair->until_s || moves)
		return PAIR_STATE_SWITCHING;
	if (pair->paused || (live->has_remote && live->remote_config.paused))
		return PAIR_STATE_PAUSED;
	if (report->connected)
		return report->in_sync ? PAIR_STATE_ACTIVE : PAIR_STATE_COPYING;
	if (pair->mode == PAIR_SNAPSHOTS_ONLY)
		return PAIR_STATE_IDLE;
	if (pair->taken)
		return PAIR_STATE_TAKEN_OVER;
	return carried && carried->full ? PAIR_STATE_SLOW : PAIR_STATE_CUT;
}

static enum event_id event_for_pair_state(enum pair_state state)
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

/*
 * Formats the event text for a state of a site replication, for example "osaka cannot be reached.
 * The replica lags by at least 1.5 s".
 */
static void format_pair_state_text(const struct pair_config *pair, enum pair_state state,
				   uint64_t complete_us, char text[static EVENT_TEXT_SIZE])
{
	static const char *const reasons[PAIR_STATE_COUNT_] = {
		[PAIR_STATE_PAUSED] = " (paused)",
		[PAIR_STATE_CUT] = " cannot be reached",
		[PAIR_STATE_SLOW] = " (the link is too slow)",
		[PAIR_STATE_TAKEN_OVER] = " has not been informed of the takeover yet",
	};
	uint64_t now = clock_wall_us();
	char span[DURATION_STRLEN];
	bool behind = event_for_pair_state(state) == EVENT_PAIR_BEHIND && complete_us &&
		      complete_us < now;

	(void)snprintf(text, EVENT_TEXT_SIZE, "%s%s%s%s", pair->site,
		       reasons[state] ? reasons[state] : "",
		       behind ? ". The replica lags by at least " : "",
		       behind ? format_time_span(span, now - complete_us) : "");
}

static void log_pair_event(struct api *api, uint8_t volume, const struct pair_config *pair,
			   enum event_id id, const uint64_t arg[3])
{
	struct event event = context_make_event(api->ctx, id);

	event.arg[0] = volume;
	if (arg) {
		event.arg[1] = arg[0];
		event.arg[2] = arg[1];
		event.arg[3] = arg[2];
		format_pair_state_text(pair, (enum pair_state)arg[0], arg[1], event.text);
	} else {
		(void)snprintf(event.text, sizeof event.text, "%s", pair->site);
	}
	api->ctx->log_event(api->ctx, &event);
}

/* Logs an event when the volume's source has moved between the sites. */
static void log_source_change(struct api *api, uint8_t volume, const struct pair_config *pair,
			      struct pair_runtime *live)
{
	uint8_t serves = pair->source ? 2 : 1, before = live->last_source;

	live->last_source = serves;
	if (before && before != serves)
		log_pair_event(api, volume, pair,
			       !pair->source ? EVENT_PAIR_DEMOTED
			       : pair->taken ? EVENT_PAIR_FORCED
					     : EVENT_PAIR_PROMOTED,
			       NULL);
}

/* Returns true for states that are reported only if they last for STATE_DEBOUNCE_US. */
static bool state_needs_debounce(enum pair_state state, enum pair_split split)
{
	return state == PAIR_STATE_CUT || state == PAIR_STATE_TAKEN_OVER ||
	       (state == PAIR_STATE_SPLIT && split != PAIR_SPLIT_CERTAIN);
}

void pair_track_state(struct api *api, uint8_t volume, const struct pair_config *pair,
		      const struct pair_local_state *local, ha_time now)
{
	uint32_t id = api->ctx->config->volumes[volume].id;
	const struct volume_pair_report *report = volumes_get_pair_report(api->volumes, id);
	const struct site_transfer_stats *carried = site_client_get_volume_report(api->sites, id);
	struct pair_runtime *live = pair_get_runtime(api, id);
	enum pair_state state = observe_pair_state(api, pair, id, local);

	log_source_change(api, volume, pair, live);
	if (report->in_sync)
		live->complete_us = pair->source ? live->remote_config.complete_us
				    : carried	 ? carried->complete_us
						 : 0;
	if (state == live->state) {
		live->candidate_since = HA_TIME_ZERO;
		return;
	}
	if (!live->candidate_since.us || live->candidate != state)
		live->candidate_since = now;
	live->candidate = (uint8_t)state;
	if (state_needs_debounce(state, pair_detect_split(live, report, local)) &&
	    ha_time_since(now, live->candidate_since) < STATE_DEBOUNCE_US)
		return;
	log_pair_event(api, volume, pair, event_for_pair_state(state),
		       (const uint64_t[]){state, live->complete_us,
					  report->consistent || report->consistent_wall_us});
}

/* ---- all nodes ---- */

void pair_apply_event(struct api *api, const struct event *event, const struct event_record *record)
{
	const struct config *config = api->ctx->config;
	struct pair_runtime *live;

	if (event->id < EVENT_PAIR_ACTIVE || event->id > EVENT_PAIR_SPLIT ||
	    event->arg[0] >= config->n_volumes || event->arg[1] >= PAIR_STATE_COUNT_)
		return;
	live = pair_get_runtime(api, config->volumes[event->arg[0]].id);
	live->state = (uint8_t)event->arg[1];
	live->since_us = record->local_wall_us;
	live->consistent = event->arg[3] != 0;
	if (event->arg[2])
		live->complete_us = event->arg[2];
}

/*
 * Returns true if no node uses the volume, because its group is down or failed to start. No node
 * then observes the state of its site replication.
 */
static bool is_volume_inactive(const struct api *api, uint16_t resource)
{
	const struct core *core = api->ctx->core;
	struct core_group_info group = {.current = NODE_NONE};

	if (resource != UINT16_MAX)
		core_get_group_info(core, api->ctx->config->resources[resource].group,
				    clock_boottime(), &group);
	return group.current == NODE_NONE ||
	       core_get_resource_state(core, resource, group.current) == RESOURCE_START_FAILED;
}

enum pair_state pair_get_state(struct api *api, const struct pair_config *pair)
{
	const struct config *config = api->ctx->config;
	int volume = config_find_object(config, CONFIG_VOLUME, pair->name);
	uint16_t resource =
		volume < 0 ? UINT16_MAX : config_get_volume_resource(config, (uint8_t)volume);
	enum pair_state state;

	if (!pair->site[0])
		return PAIR_STATE_WAITING;
	state = volume < 0
			? PAIR_STATE_BROKEN
			: (enum pair_state)pair_get_runtime(api, config->volumes[volume].id)->state;
	if (state == PAIR_STATE_SPLIT)
		return state;
	if (pair->until_s)
		return PAIR_STATE_SWITCHING;
	if (pair->paused)
		return PAIR_STATE_PAUSED;
	return state == PAIR_STATE_NONE || is_volume_inactive(api, resource) ? PAIR_STATE_CUT
									     : state;
}

void pair_write_status(struct api *api, uint32_t id, struct shm_pair *to)
{
	const struct pair_config *pair = pair_find_by_volume_id(api->ctx->config, id);
	const struct volume_pair_report *report = volumes_get_pair_report(api->volumes, id);
	const struct pair_runtime *live = pair ? pair_get_runtime(api, id) : NULL;

	*to = (struct shm_pair){.state = PAIR_STATE_NONE};
	if (!pair)
		return;
	to->state = (uint8_t)pair_get_state(api, pair);
	to->consistent = live->consistent;
	to->paused_remotely = live->remote_config.paused;
	to->newest_term = pair_newest_remote_term(api, pair).number;
	to->since_us = live->since_us;
	to->complete_us = live->complete_us;
	if (report)
		to->report = *report;
}
