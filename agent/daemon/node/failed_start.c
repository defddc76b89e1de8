/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Remembers the groups whose last start on this node has failed (G16b). */
#include "agent/daemon/node/failed_start.h"

#include "lib/util/utf8.h"

#include <stdio.h>
#include <string.h>

/*
 * Returns whether the reasons for this failed start are checked continuously: those of a floating
 * IP (G16, G24), and those for which a promotion is refused (G48).
 */
static bool is_checked_continuously(const struct resource_config *r, const struct event *failure)
{
	bool refused = failure->arg[2];

	return refused || r->fip;
}

/* An OCF instance is often restarted after a failed promotion, which proves nothing. */
static bool shows_repair(const struct failed_start *entry, const struct resource_config *r,
			 const struct event *event)
{
	if (event->id == EVENT_INSTANCE_STARTED)
		return entry->instance_failed || r->replication == REPLICATION_NONE;
	return event->id == EVENT_RESOURCE_ONLINE;
}

static void apply_resource_event(struct failed_starts *all, const struct config *config,
				 const struct event *event)
{
	const struct resource_config *r = &config->resources[event->resource];
	struct failed_start *entry = &all->groups[r->group];

	if (event->id == EVENT_RESOURCE_START_FAILED && !entry->gave_up &&
	    !is_checked_continuously(r, event)) {
		memcpy(entry->resource, r->name, sizeof entry->resource);
		memcpy(entry->reason, event->text, sizeof entry->reason);
	} else if (event->id == EVENT_INSTANCE_FAILED && !entry->resource[0]) {
		entry->instance_failed = true;
	} else if (shows_repair(entry, r, event) && strcmp(entry->resource, r->name) == 0) {
		*entry = (struct failed_start){0};
	}
}

void failed_start_apply_event(struct failed_starts *all, const struct daemon_context *ctx,
			      const struct event *event)
{
	bool local = event->origin == ctx->self;
	struct failed_start *entry;

	if (local && event->resource < ctx->config->n_resources)
		apply_resource_event(all, ctx->config, event);
	if (event->group >= ctx->config->n_groups)
		return;
	entry = &all->groups[event->group];
	if (local && event->id == EVENT_GROUP_FAILED)
		entry->gave_up = entry->resource[0] != '\0';
	else if (event->id == EVENT_FAILURES_CLEARED ||
		 (local && event->id == EVENT_GROUP_STARTING && !entry->gave_up))
		*entry = (struct failed_start){0};
}

void failed_start_reload(struct failed_starts *all, const struct config *config)
{
	const struct failed_starts old = *all;

	memset(all, 0, sizeof *all);
	for (uint16_t g = 0; g < GROUPS_MAX; g++) {
		int i = config_find_resource(config, old.groups[g].resource);

		if (i >= 0)
			all->groups[config->resources[i].group] = old.groups[g];
	}
}

bool failed_start_describe(const struct failed_starts *all, uint16_t group,
			   char ret[EVENT_TEXT_SIZE])
{
	const struct failed_start *entry = &all->groups[group];
	char text[3 * EVENT_TEXT_SIZE];

	if (!entry->gave_up)
		return false;
	(void)snprintf(text, sizeof text,
		       "the last start of %s failed (to clear: holdfast group start): %s",
		       entry->resource, entry->reason);
	(void)utf8_sanitize(ret, EVENT_TEXT_SIZE, text, strlen(text));
	return true;
}
