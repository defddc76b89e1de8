/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the core refuses as a configuration of groups. The rest is in tests/stories/groups.story. */
#include "tests/unit/core_groups.h"

#include <errno.h>

TEST(bad_configurations)
{
	struct world *w = two_groups(3, 0);
	struct core_config good = w->config, bad;
	struct core *core;

	bad = good;
	bad.groups[1].n_start_after = 1;
	bad.groups[1].start_after[0] = 2;
	assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL);
	bad = good;
	bad.groups[0].n_stop_after = GROUP_WAITS_MAX + 1;
	assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL);
	bad = good;
	bad.groups[0].nodes[1] = 3;
	assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL);
	bad = good;
	bad.n_exclusions = EXCLUSIONS_MAX + 1;
	assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL);
	bad = good;
	bad.resources[3].stop_final = FINAL_ACTION_COUNT_;
	assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL);
	assert_int_equal(core_new(&good, NULL, NULL, w->now, &core), 0);
	core_free(core);
	world_free(w);
}
