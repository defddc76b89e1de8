/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_CONFIGURATIONS_H
#define HF_TEST_STORY_CONFIGURATIONS_H

/* Helpers that ask whether a core would accept the fixture's configuration, without applying it. */
#include "tests/unit/core_fixture.h"

#include <errno.h>

static inline int verdict_of(int r, struct core *made)
{
	assert_int_equal(r < 0, !made);
	core_free(made);
	return r;
}

static inline int as_first(const struct world *w)
{
	struct core *made = NULL;
	int r = core_new(&w->config, NULL, NULL, w->now, &made);

	return verdict_of(r, made);
}

/* Returns the result that a reload of the configuration would have on n0. */
static inline int as_next(const struct world *w)
{
	struct core *made = NULL;
	int r = core_reconfigure(w->core[0], &w->config, &made);

	return verdict_of(r, made);
}
#define paths(w, from, to)     core_get_working_links((w)->core[0], from, to)
#define is_calm(w)	       core_is_quiescent((w)->core[0], (w)->now, &(ha_time){0})
#define write_state(w)	       core_get_durable_state((w)->core[0], &(w)->next[0])
#define check_member_change(w) core_check_member_change((w)->core[0], &(w)->config)

#endif
