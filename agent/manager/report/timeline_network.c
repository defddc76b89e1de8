/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Relates the outages of a client link to the start and to the parking of a group. */
#include "agent/manager/report/timeline_internal.h"

/*
 * A group fails over to a node without a client link if no other node can run it (G16). A link that
 * is lost while the group runs has a timeline of its own.
 */
static void find_link_return(struct timeline_context *ctx)
{
	const struct event_record *end = ctx->end;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];
		const struct event *e = &r->event;
		bool is_later = r->origin_number > end->origin_number;
		bool is_down = e->id == EVENT_PREREQUISITE_UNMET && e->arg[0] == PREREQ_NO_LINK;

		if (e->group != ctx->group || e->origin != ctx->owner ||
		    r->origin_incarnation != end->origin_incarnation)
			continue;
		if (is_later && (!ctx->started_without_link || e->id == EVENT_GROUP_STOPPING))
			return;
		if (e->id != EVENT_PREREQUISITE_UNMET && e->id != EVENT_PREREQUISITE_MET)
			continue;
		if (!is_later) {
			ctx->started_without_link = is_down;
		} else if (!is_down) {
			if (timeline_clock_convert(&ctx->clock, r, &ctx->reached_us))
				ctx->reached = r;
			return;
		}
	}
}

/* Looks for a gateway that was silent when the floating IPs were announced, and replied later. */
static void find_gateway_recovery(struct timeline_context *ctx, int64_t announced_us)
{
	int64_t at;

	for (size_t i = 0; i < ctx->source->n; i++) {
		const struct event_record *r = &ctx->source->records[i];

		if (r->event.id == EVENT_GATEWAY_RECOVERED && r->event.origin == ctx->owner &&
		    timeline_clock_convert(&ctx->clock, r, &at) && at > announced_us &&
		    at < ctx->next_us &&
		    at - (int64_t)r->event.arg[0] <= announced_us + ANNOUNCE_US) {
			ctx->reached = r;
			ctx->reached_us = at;
			return;
		}
	}
}

void timeline_find_network_recovery(struct timeline_context *ctx)
{
	if (!ctx->end || ctx->owner == NODE_NONE || ctx->end->event.id == EVENT_GROUP_FAILED)
		return;
	if (timeline_is_placement(ctx->anchor))
		find_link_return(ctx);
	find_gateway_recovery(ctx, ctx->reached ? ctx->reached_us : ctx->end_us);
}

bool timeline_is_part_of_parking(const struct timeline_source *source,
				 const struct event_record *end)
{
	const struct event *link = &end->event;

	for (size_t i = 0; i < source->n; i++) {
		const struct event *e = &source->records[i].event;

		if (e->id == EVENT_GROUP_UNPARKED && e->group == link->group &&
		    timeline_same_incarnation(&source->records[i], end) &&
		    e->at.us - e->arg[0] < link->at.us - link->arg[1] + USEC_PER_SEC &&
		    link->at.us < e->at.us + USEC_PER_SEC)
			return true;
	}
	return false;
}
