/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a running core does when its own state is inconsistent. The tests damage that state. */
#include "agent/core/state.h"
#include "tests/unit/core_fixture.h"

struct outcome {
	unsigned int violations, stops;
};

static struct world *start_cluster(void)
{
	struct world *w = world_new(3, 0);

	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	assert_true(run_until(w, 10 * USEC_PER_SEC, on_0));
	assert_true(w->core[0]->groups.entries[0].run);
	return w;
}

/* Steps the core directly, because the fixture would abort on the violation. */
static struct outcome step_n0(struct world *w)
{
	struct core_actions *list = calloc(1, sizeof *list);
	struct outcome outcome = {0};

	assert_non_null(list);
	core_step(w->core[0], &(struct core_event){.type = CORE_EVENT_TICK}, w->now, list);
	for (const struct core_action *a = list->action; a < list->action + list->n; a++) {
		outcome.violations +=
			a->type == CORE_ACTION_EVENT && a->event.id == EVENT_INVARIANT_VIOLATED;
		outcome.stops += a->type == CORE_ACTION_RESOURCE_STOP;
	}
	free(list);
	return outcome;
}

TEST(unrelated_violation_is_logged_once_and_stops_nothing)
{
	struct world *w = start_cluster();
	struct core_self_info self;
	struct outcome outcome;

	assert_int_equal(step_n0(w).violations, 0);
	w->core[0]->not_converged = true;
	outcome = step_n0(w);
	assert_int_equal(outcome.violations, 1);
	assert_int_equal(outcome.stops, 0);
	assert_int_equal(step_n0(w).violations, 0);
	core_get_self_info(w->core[0], w->now, &self);
	assert_true(self.invariant_violated);
	assert_true(self.lease_valid);
	world_free(w);
}

TEST(ownership_violation_stops_the_groups)
{
	struct world *w = start_cluster();
	struct outcome outcome;

	w->core[0]->lease.valid = false; /* as if the groups had not been told */
	outcome = step_n0(w);
	assert_true(outcome.violations > 0);
	assert_true(outcome.stops > 0);
	assert_false(w->core[0]->groups.entries[0].run);
	world_free(w);
}
