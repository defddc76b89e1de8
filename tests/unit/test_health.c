/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests invariants of the health status in random states. Specific states are tested in
 * tests/stories/health.story.
 */
#include "tests/stories/health.h"

struct rng {
	uint64_t state;
};

static unsigned int rng_below(struct rng *r, unsigned int n)
{
	r->state = r->state * 6364136223846793005U + 1442695040888963407U;
	return (unsigned int)(r->state >> 33) % n;
}

static bool rng_chance(struct rng *r, unsigned int permille)
{
	return rng_below(r, 1000) < permille;
}

static void randomize_node(struct rng *r, struct health_input *f, unsigned int n)
{
	struct health_node *node = &f->nodes[n];

	node->state = (uint8_t)rng_below(r, PEER_STATE_COUNT_);
	node->member = f->quorate && rng_chance(r, 700);
	node->usable = node->member && rng_chance(r, 800);
	node->reachable = rng_chance(r, 700);
	node->one_way = rng_chance(r, 100);
	node->on_disk = rng_chance(r, 200);
	node->cut_off = node->on_disk && !node->reachable;
	node->refused = (uint8_t)(rng_chance(r, 100) ? rng_below(r, HB_DROP_REASON_COUNT_) : HB_OK);
	node->leaving = rng_chance(r, 100);
	node->config_differs = rng_chance(r, 100);
	node->lost_state = rng_chance(r, 100);
	node->keeps_us_out = rng_chance(r, 100);
	node->unresponsive_us = rng_chance(r, 100) ? 5000 : 0;
	node->receives_from = (node_mask)rng_below(r, 32);
	node->fence_state = (uint8_t)rng_below(r, FENCE_STATE_COUNT_);
	node->fence_check = (uint8_t)rng_below(r, FENCE_CHECK_COUNT_);
	node->fence_executor = (uint8_t)rng_below(r, f->n_nodes);
	node->shared_view = rng_chance(r, 500);
}

static void randomize_group(struct rng *r, struct health_input *f, unsigned int g)
{
	struct health_group *group = &f->groups[g];

	group->wanted = rng_chance(r, 800);
	group->state =
		(uint8_t)(rng_chance(r, 700) ? GROUP_ONLINE : rng_below(r, GROUP_STATE_COUNT_));
	group->current =
		(uint8_t)(group->state == GROUP_OFFLINE ? NODE_NONE : rng_below(r, f->n_nodes));
	group->owner = group->current;
	group->failover_manual = rng_chance(r, 100);
	group->failover.node = (uint8_t)(rng_chance(r, 800) ? rng_below(r, f->n_nodes) : NODE_NONE);
	group->failed = group->state != GROUP_ONLINE && rng_chance(r, 200);
	group->address_holder = "02:00:00:00:00:02";
	group->waits_for = rng_chance(r, 500) ? UINT16_MAX : 0;
	if (group->state == GROUP_OFFLINE)
		group->blocked = (uint8_t)rng_below(r, GROUP_BLOCK_COUNT_);
	group->may_run_on = (uint8_t)(rng_chance(r, 700) ? NODE_NONE : rng_below(r, f->n_nodes));
}

static void randomize_cluster(struct rng *r, struct health_input *f)
{
	f->quorate = rng_chance(r, 800);
	f->lease_valid = f->quorate && rng_chance(r, 900);
	f->suspended = rng_chance(r, 300);
	f->starting = rng_chance(r, 100);
	f->startup_left_us = rng_chance(r, 500) ? 1000000 : 0;
	f->takeover_fence = rng_chance(r, 300);
	f->fence_tie = f->takeover_fence && rng_chance(r, 500);
	f->disk.state = (uint8_t)(rng_chance(r, 300) ? rng_below(r, QDISK_STATE_COUNT_) : 0);
	f->disk.holders = (node_mask)rng_below(r, 32);
	f->disk.problem = "";
	f->arbiter = rng_chance(r, 200);
	f->arbiter_answers = rng_chance(r, 500);
	f->self_mode = (uint8_t)(NODE_MODE_STARTING + rng_below(r, 4));
	f->votes_view = rng_below(r, 6);
	f->elsewhere = f->quorate ? 0 : (node_mask)rng_below(r, 16) << 1;
	for (unsigned int n = 0; n < f->n_nodes; n++)
		randomize_node(r, f, n);
}

static void randomize_input(struct rng *r, struct health_input *f)
{
	healthy(f);
	if (rng_chance(r, 800))
		randomize_cluster(r, f);
	f->store_ok = rng_chance(r, 800);
	f->suspended |= rng_chance(r, 100);
	for (unsigned int g = 0; g < f->n_groups; g++)
		randomize_group(r, f, g);
}

static void check_health_invariants(const struct health_input *f, const struct health_report *v)
{
	bool good = v->level <= HEALTH_DEGRADED, all_up = true;

	for (unsigned int g = 0; g < f->n_groups; g++) {
		const struct health_group *group = &f->groups[g];

		if (group->wanted && v->level == HEALTH_HEALTHY)
			assert_int_not_equal(health_get_failover_node(f, group), NODE_NONE);
		if (!group->wanted ||
		    (group->state == GROUP_ONLINE &&
		     (group->current == f->self || !f->nodes[group->current].member ||
		      f->nodes[group->current].state != PEER_UNREACHABLE)))
			continue;
		all_up = false;
		if (f->quorate && group->blocked != GROUP_BLOCK_ADDRESS_IN_USE)
			assert_int_equal(v->level, HEALTH_DOWN);
	}
	/*
	 * A node that an administrator has stopped reports maintenance as long as the rest of the
	 * cluster keeps running.
	 */
	good = good && !(f->elsewhere &&
			 (f->self_mode == NODE_MODE_STOPPED || f->self_mode == NODE_MODE_STOPPING));
	assert_false(good && (!all_up || !f->quorate || !f->lease_valid));
	assert_false(v->level == HEALTH_HEALTHY && f->suspended);
	if (f->quorate && all_up)
		assert_int_not_equal(v->level, HEALTH_DOWN);
	assert_true(v->level == HEALTH_HEALTHY || v->n_reasons > 0);
}

/*
 * A service that is down is never reported as up, and a running service is never reported as down.
 */
TEST(health_invariants_hold_in_random_states)
{
	static struct health_report health;
	unsigned int seen[HEALTH_LEVEL_COUNT_] = {0};

	for (uint64_t seed = 1; seed <= 20000; seed++) {
		struct rng r = {seed};

		randomize_input(&r, &facts);
		health_evaluate(&facts, &health);
		check_health_invariants(&facts, &health);
		seen[health.level]++;
		for (size_t i = 0; i < health.n_reasons; i++)
			assert_true(strlen(health.reasons[i]) < HEALTH_TEXT_SIZE - 1);
	}
	for (unsigned int level = 0; level < HEALTH_LEVEL_COUNT_; level++)
		assert_true(seen[level] > 10);
}
