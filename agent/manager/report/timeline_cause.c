/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Searches the time since a group's previous placement for the cause of the current one. */
#include "agent/manager/report/timeline_internal.h"

static bool is_since_last_placement(const struct timeline_context *ctx,
				    const struct event_record *r)
{
	int64_t at;

	return timeline_clock_convert(&ctx->clock, r, &at) && at > ctx->previous_us &&
	       at <= (int64_t)ctx->anchor->event.at.us + SLACK_US;
}

const struct event_record *timeline_find_since_placement(const struct timeline_context *ctx,
							 uint16_t id, uint8_t origin)
{
	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.id == id && (origin == NODE_NONE || r->event.origin == origin) &&
		    is_since_last_placement(ctx, r))
			return r;
	}
	return NULL;
}

bool timeline_final_action_stopped_node(const struct timeline_context *ctx)
{
	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];
		const struct event *e = &r->event;

		if (e->id == EVENT_FINAL_ACTION &&
		    (ctx->lost == NODE_NONE || e->origin == ctx->lost) &&
		    e->arg[0] >= FINAL_STOP_SERVICE && e->arg[0] != FINAL_STOP_RESOURCE &&
		    is_since_last_placement(ctx, r))
			return true;
	}
	return false;
}
