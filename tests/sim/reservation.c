/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Shared disks with a reservation, in groups that are parked (L43). A start takes the disk. The
 * storage answers readings late or never, and sometimes loses the reservation.
 */
#include "tests/sim/world.h"
#include "agent/core/state.h"

/* The longest time for which one good reading may stand in for the watchdog. */
#define TRUSTED_US (4 * USEC_PER_SEC)

void schedule_add_reservations(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, 120);

	if (s->config.n_volumes || !rng_chance(&rng, 400))
		return;
	for (uint16_t i = 0; i < s->config.n_resources; i++) {
		struct core_resource_config *r = &s->config.resources[i];

		r->reserved = !r->address && !r->everywhere && rng_chance(&rng, 500);
	}
}

void sim_reservation_take(struct world *w, struct node *n, unsigned int resource)
{
	for (uint8_t i = 0; i < NODES_MAX; i++)
		w->node[i].resource[resource].holds_reservation = i == n->id;
}

void sim_reservation_send_reading(struct world *w, struct node *n, const struct core_action *action)
{
	struct sim_resource *r = &n->resource[action->reservation.resource];
	bool faulty = !w->faults_over && rng_chance(&n->rng, 100);

	r->reading_sent_us = action->reservation.sent_at.us;
	r->reading_in_view = true;
	if (faulty && rng_chance(&n->rng, 300))
		r->holds_reservation = false;
	r->reading_is_good = r->holds_reservation;
	world_schedule_event(w, w->now + rng_range_log(&n->rng, 100, faulty ? 9000000 : 20000),
			     (struct sim_event){.type = SIM_EVENT_RESERVATION,
						.node = n->id,
						.a = action->reservation.resource,
						.b = r->reading_sent_us});
}

void sim_reservation_answer(struct world *w, struct node *n, uint32_t resource, uint64_t sent_us)
{
	struct sim_resource *r = &n->resource[resource];
	bool newest = r->reading_sent_us == sent_us;
	/* The answer to an earlier reading claims success, which must not count. */
	const struct core_event event = {.type = CORE_EVENT_RESERVATION,
					 .reservation = {.resource = (uint16_t)resource,
							 .held = !newest || r->reading_is_good,
							 .sent_at = {sent_us}}};

	if (!n->core)
		return;
	if (newest && r->reading_is_good) {
		r->confirmed_us = sent_us;
		r->confirmed_in_view = r->reading_in_view;
	}
	node_post_event(w, n, &event);
}

static bool has_recent_reading(const struct node *n, uint16_t group)
{
	for (uint16_t i = 0; i < n->config.n_resources; i++)
		if (n->config.resources[i].group == group && n->resource[i].confirmed_us &&
		    n->core->now.us <= n->resource[i].confirmed_us + 2 * USEC_PER_SEC)
			return true;
	return false;
}

void sim_reservation_on_logged_event(struct world *w, struct node *n, const struct event *e)
{
	for (uint16_t i = 0; i < n->config.n_resources; i++) {
		struct sim_resource *r = &n->resource[i];
		bool concerned = e->group == n->config.resources[i].group;

		if (e->id == EVENT_VIEW_INSTALLED)
			r->reading_in_view = r->confirmed_in_view = false;
		if (e->id == EVENT_GROUP_PARKED && concerned)
			r->confirmed_us = r->reading_sent_us = 0;
		if (e->id == EVENT_GROUP_UNPARKED && concerned && n->config.resources[i].reserved &&
		    r->running && (!r->confirmed_us || !r->confirmed_in_view))
			world_report_violation(w, "L43", "n%u resumes %s without a fresh reading",
					       n->id, n->config.resources[i].name);
	}
	if (e->id == EVENT_PARKING_ENDED && e->arg[1] && !has_recent_reading(n, e->group))
		world_report_violation(w, "L44", "n%u thaws %s without a recent reading", n->id,
				       n->config.groups[e->group].name);
}

void sim_reservation_check_watchdog(struct world *w, const struct node *n)
{
	struct core_self_info self;

	for (uint16_t i = 0; !n->core->lease.valid && i < n->config.n_resources; i++) {
		const struct sim_resource *r = &n->resource[i];

		if (!n->config.resources[i].reserved || !r->online ||
		    (r->confirmed_us && n->core->now.us <= r->confirmed_us + TRUSTED_US))
			continue;
		core_get_self_info(n->core, n->core->now, &self);
		if (self.offline_or_contained)
			world_report_violation(w, "L43",
					       "n%u feeds its watchdog without a reading of %s",
					       n->id, n->config.resources[i].name);
	}
}
