/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which configuration may follow which (rules C4, J1, J2, J4, J8), by direct calls. What a cluster
 * does with one that it takes is in tests/stories/reconfigure.story.
 */
#include "tests/unit/core_world.h"

#include <errno.h>

#define SECOND	 1000000ULL
#define HASH_OLD 0x100ULL
#define HASH_NEW 0x200ULL

/* Group g0 with resources r0 and r1, on top of it; `n` nodes. */
static struct world *started(uint8_t n)
{
	struct world *w = world_new(n, 0);

	w->config.config_hash = w->config.objects_hash = HASH_OLD;
	for (uint8_t r = 0; r < 2; r++)
		(void)snprintf(w->config.resources[r].name, NAME_SIZE, "r%u", r);
	for (uint8_t i = 0; i < n; i++)
		boot(w, i);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(owner(w), 0);
	return w;
}

/* Why the core of node 0 does not take it. */
static int refusal(const struct world *w, struct core_config *config)
{
	struct core *none = NULL;

	config->self = 0;
	return core_reconfigure(w->core[0], config, &none);
}

TEST(bad_configurations)
{
	struct world *w = started(3);
	struct core_config c = w->config;
	struct core *none = NULL;

	c.nodes[1].votes = 3;
	assert_int_equal(refusal(w, &c), -EINVAL);
	c.nodes[1].votes = 2;
	assert_int_equal(refusal(w, &c), -EBUSY); /* the others do not know of it */
	c = w->config;
	(void)snprintf(c.nodes[2].name, NAME_SIZE, "other");
	assert_int_equal(refusal(w, &c), -EINVAL);
	c = w->config;
	c.n_nodes = 2;
	assert_int_equal(refusal(w, &c), -EINVAL);
	c = w->config;
	c.takeover = TAKEOVER_FENCE;
	assert_int_equal(refusal(w, &c), -EBUSY); /* likewise */
	c = w->config;
	c.nodes[2].hosts = false;
	assert_int_equal(refusal(w, &c), -EINVAL);
	c = w->config;
	c.timeout_us = c.interval_us;
	assert_int_equal(refusal(w, &c), -EINVAL);
	c = w->config;
	c.self = 1;
	assert_int_equal(core_reconfigure(w->core[0], &c, &none), -EINVAL);
	assert_null(none);
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 0);
	world_free(w);
}

/* Rules J1 and J2: what may follow what while groups run. */
TEST(other_votes)
{
	static const struct {
		uint8_t n_nodes, then; /* nodes, and how many there are next */
		uint8_t votes[4], next[4];
		int r;
	} cases[] = {
		{3, 3, {1, 1, 1}, {1, 1, 1}, 0},
		{3, 4, {1, 1, 1}, {1, 1, 1, 1}, 1},
		{3, 4, {1, 1, 1}, {1, 1, 1, 0}, 1},
		{3, 4, {1, 1, 1}, {1, 1, 1, 2}, -EINVAL}, /* two of the old, three of the new */
		{2, 3, {1, 1}, {1, 1, 1}, 1},
		{3, 3, {1, 1, 1}, {2, 1, 1}, 1},
		{3, 3, {1, 1, 1}, {1, 1, 0}, 1},
		{3, 3, {1, 1, 1}, {2, 2, 1}, -EINVAL},
		{3, 3, {1, 1, 1}, {0, 1, 2}, -EINVAL},
		{3, 3, {3, 1, 1}, {3, 1, 2}, -EINVAL}, /* the first has a lease without an end */
		{3, 3, {3, 1, 1}, {3, 1, 0}, 1},
		{3, 2, {1, 1, 1}, {1, 1}, -EINVAL},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct world *w = world_new(cases[i].n_nodes, 0);
		struct core_config next;

		for (uint8_t n = 0; n < w->n; n++)
			w->config.nodes[n].votes = cases[i].votes[n];
		for (uint8_t n = 0; n < w->n; n++)
			boot(w, n);
		run_until(w, 2 * SECOND, NULL);
		next = w->config;
		next.self = 0;
		next.n_nodes = cases[i].then;
		for (uint8_t n = 0; n < cases[i].then; n++) {
			next.nodes[n].votes = cases[i].next[n];
			next.nodes[n].hosts = true;
		}
		assert_int_equal(core_regroups(w->core[0], &next), cases[i].r);
		world_free(w);
	}
}

/* Rule J4: with the same quorum disk before and after; which one it is only the agent knows. */
TEST(nodes_with_a_disk)
{
	struct world *w = world_new(2, 0);
	struct core_config next;

	w->config.disk_timeout_us = w->config.stall_timeout_us = 100000;
	for (uint8_t n = 0; n < 2; n++)
		boot(w, n);
	run_until(w, 2 * SECOND, NULL);
	next = w->config;
	next.self = 0;
	next.takeover = TAKEOVER_FENCE;
	assert_int_equal(core_regroups(w->core[0], &next), 1);
	next.takeover = w->config.takeover;
	next.nodes[next.n_nodes++] = (struct core_node_config){.votes = 1, .hosts = true};
	assert_int_equal(core_regroups(w->core[0], &next), 1);
	next.disk_timeout_us = 0;
	assert_int_equal(core_regroups(w->core[0], &next), -EINVAL);
	world_free(w);
}

/* Rule J8: only who surely holds nothing, and not the last but one. */
TEST(removed_node)
{
	struct world *w = started(3);
	struct core_config next = w->config;
	struct core *none = NULL;

	next.self = 0;
	next.config_hash = HASH_NEW;
	next.nodes[2].removed = true;
	assert_int_equal(core_new(&next, NULL, NULL, w->now, &none), -EINVAL); /* with a vote */
	next.nodes[2].votes = 0;
	assert_int_equal(core_regroups(w->core[0], &next), -EADDRINUSE);
	power_off(w, 2);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(core_regroups(w->core[0], &next), 1);
	next.nodes[1].removed = true;
	next.nodes[1].votes = 0;
	assert_int_equal(core_regroups(w->core[0], &next), -EINVAL);
	next.self = 1; /* it has nothing to do there */
	assert_int_equal(core_new(&next, NULL, NULL, w->now, &none), -EINVAL);
	world_free(w);
}
