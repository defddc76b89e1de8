/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reads the SCSI reservations of a parked group (docs/design/parking.md, L43). Without a lease,
 * these readings are the node's only evidence that no successor has taken the disks.
 */
#include "agent/core/state.h"

#define INTERVAL_US USEC_PER_SEC
/* The watchdog is not fed before the first answer, so a longer wait would endanger the stop. */
#define FIRST_ANSWER_US USEC_PER_SEC
#define ANSWER_US	(3 * USEC_PER_SEC)

/* Iterates over the reserved disks of the group that may be in use on this node. */
#define for_each_reserved_disk(i, c, group)                                            \
	for (uint16_t i = (c)->groups.entries[group].first;                            \
	     i < (c)->groups.entries[group].first + (c)->groups.entries[group].n; i++) \
		if ((c)->cfg.resources[i].reserved &&                                  \
		    (c)->groups.resources[i].state != RESOURCE_OFFLINE)

static ha_time answer_deadline(const struct reservation_reading *r)
{
	return ha_time_add(r->sent_at, r->confirmed_at.us ? ANSWER_US : FIRST_ANSWER_US);
}

static bool is_confirmed_in_view(const struct core *c, const struct reservation_reading *r)
{
	return r->confirmed_at.us && r->confirmed_epoch == local_hb(c)->installed.epoch;
}

/* Returns when the next reading is due. The lease of a new view waits for one. */
static ha_time next_reading_at(const struct core *c, const struct reservation_reading *r)
{
	if (!r->confirmed_at.us || (local_hb(c)->installed.epoch && !is_confirmed_in_view(c, r)))
		return c->now;
	return ha_time_add(r->sent_at, INTERVAL_US);
}

void reservation_reset(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		c->groups.resources[i].reading = (struct reservation_reading){0};
}

enum park_end reservation_reason_to_stop(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for_each_reserved_disk (i, c, group) {
		const struct resource *r = &c->groups.resources[i];

		/* No filter keeps a start from preempting other keys (E3). */
		if (r->state != RESOURCE_ONLINE)
			return PARK_END_RESOURCE;
		if (g->storage.access || (group_is_parked(g) && r->reading.pending &&
					  ha_time_reached(answer_deadline(&r->reading), c->now)))
			return PARK_END_RESERVATION;
	}
	return PARK_END_NONE;
}

void reservation_send_readings(struct core *c, uint16_t group)
{
	for_each_reserved_disk (i, c, group) {
		struct reservation_reading *r = &c->groups.resources[i].reading;

		if (r->pending || !ha_time_reached(next_reading_at(c, r), c->now))
			continue;
		struct core_action *a = core_emit_action(c, CORE_ACTION_READ_RESERVATION);

		r->pending = true;
		r->sent_at = a->reservation.sent_at = c->now;
		r->sent_epoch = local_hb(c)->installed.epoch;
		a->reservation.resource = i;
	}
}

ha_time reservation_next_deadline(const struct core *c, uint16_t group)
{
	ha_time t = HA_TIME_NEVER;

	for_each_reserved_disk (i, c, group) {
		const struct reservation_reading *r = &c->groups.resources[i].reading;

		t = ha_time_min(t, r->pending ? answer_deadline(r) : next_reading_at(c, r));
	}
	return t;
}

bool reservation_accept_reading(struct core *c, const struct core_event *event)
{
	uint16_t i = event->reservation.resource;

	if (i >= c->cfg.n_resources)
		return false;
	struct reservation_reading *r = &c->groups.resources[i].reading;

	if (!group_is_parked(&c->groups.entries[c->cfg.resources[i].group]) || !r->pending ||
	    r->sent_at.us != event->reservation.sent_at.us)
		return false;
	r->pending = false;
	r->confirmed_at = event->reservation.held ? r->sent_at : HA_TIME_ZERO;
	r->confirmed_epoch = r->sent_epoch;
	return true;
}

bool reservation_contains_group(const struct core *c, uint16_t group)
{
	for_each_reserved_disk (i, c, group) {
		ha_time confirmed_at = c->groups.resources[i].reading.confirmed_at;

		if (!group_is_parked(&c->groups.entries[group]) || !confirmed_at.us ||
		    ha_time_since(c->now, confirmed_at) > INTERVAL_US + ANSWER_US)
			return false;
	}
	return true;
}

bool reservation_allows_resuming(const struct core *c, uint16_t group)
{
	for_each_reserved_disk (i, c, group)
		if (!is_confirmed_in_view(c, &c->groups.resources[i].reading))
			return false;
	return reservation_contains_group(c, group);
}

bool reservation_rules_out_successor(const struct core *c, uint16_t group)
{
	bool has_disk = false;

	for_each_reserved_disk (i, c, group) {
		ha_time confirmed_at = c->groups.resources[i].reading.confirmed_at;

		if (!confirmed_at.us || ha_time_since(c->now, confirmed_at) > 2 * INTERVAL_US)
			return false;
		has_disk = true;
	}
	return has_disk;
}
