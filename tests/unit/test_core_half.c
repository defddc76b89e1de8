/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Two halves and a quorum disk (docs/disk.md): witnesses, nodes that do not reach the disk, and
 * beside fencing. Never two owners, which the world checks after each step, and never none.
 */
#include "tests/unit/core_fencing.h"

#define HOLD_US (100 * MS)

static struct world *config_of(uint8_t n, uint8_t witnesses)
{
	struct world *w = world_new(n, witnesses);

	w->config.disk_timeout_us = w->config.stall_timeout_us = HOLD_US;
	w->config.resources[0].address = false;
	return w;
}

static struct world *started(struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, 500 * MS, NULL);
	memset(w->seen, 0, sizeof w->seen);
	return w;
}

static struct core_disk_info disk_of(const struct world *w, uint8_t i)
{
	struct core_disk_info info;

	core_disk_info(w->core[i], w->now, &info);
	return info;
}

/* Witnesses serve nothing: the disk's vote is not for them while others could. */
TEST(witnesses_give_way)
{
	struct world *w = started(config_of(4, 2));

	w->disk_cut[0] = w->disk_cut[1] = true;
	split(w, 3, true);
	run_until(w, USEC_PER_SEC, NULL);
	assert_int_equal(owner(w), -1);
	w->disk_cut[0] = w->disk_cut[1] = false;
	assert_true(run_until(w, USEC_PER_SEC, on_0));
	no_outage(w, 0, 500 * MS);
	world_free(w);
}

/* A node that is left alone, and is no half, keeps no half from serving. */
TEST(no_half_no_word)
{
	struct world *w = started(config_of(4, 0));

	w->disk_cut[1] = true;
	power_off(w, 3);
	run_until(w, 500 * MS, NULL);
	isolate(w, 2, true);
	run_until(w, 500 * MS, NULL);
	no_outage(w, 0, 500 * MS);
	world_free(w);
}

/* The lowest node of a half does not reach the disk: the other one has the vote, and serves. */
TEST(lowest_without_disk)
{
	struct world *w = started(config_of(4, 0));

	w->disk_cut[0] = true;
	run_until(w, 300 * MS, NULL);
	power_off(w, 2);
	power_off(w, 3);
	assert_true(run_until(w, 500 * MS, on_1));
	no_outage(w, 1, 500 * MS);
	w->disk_cut[0] = false;
	no_outage(w, 1, 500 * MS);
	w->disk_cut[0] = true;
	no_outage(w, 1, 500 * MS);
	world_free(w);
}

/* It hangs for the lowest node while the other one serves: nobody notices. */
TEST(lowest_hangs)
{
	struct world *w = started(config_of(4, 0));

	request(w, 0, REQUEST_GROUP_MOVE, 1);
	assert_true(run_until(w, 500 * MS, on_1));
	split(w, 3, true);
	no_outage(w, 1, 300 * MS);
	while (w->round[0].at.us == UINT64_MAX)
		run_until(w, 100, NULL);
	w->round[0].at = ha_time_add(w->now, 10 * HOLD_US);
	no_outage(w, 1, USEC_PER_SEC);
	world_free(w);
}

/* Who serves by the disk's vote goes on when another node of its half loses the disk. */
TEST(member_loses_disk)
{
	struct world *w = started(config_of(4, 0));

	split(w, 3, true);
	no_outage(w, 0, 500 * MS);
	w->disk_cut[1] = true;
	no_outage(w, 0, 500 * MS);
	request(w, 0, REQUEST_GROUP_STOP, NODE_NONE);
	run_until(w, 300 * MS, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	world_free(w);
}

/* Rule B10: nobody who has lost the others of his half keeps the vote from the other one. */
TEST(rest_of_a_half)
{
	struct world *w = started(config_of(4, 0));

	request(w, 0, REQUEST_GROUP_MOVE, 1);
	assert_true(run_until(w, 500 * MS, on_1));
	w->fail_stop[1] = true;
	isolate(w, 1, true);
	run_until(w, 500 * MS, NULL);
	isolate(w, 1, false);
	run_until(w, 500 * MS, NULL);
	assert_false(self(w, 1).lease_valid);
	split(w, 3, true);
	run_until(w, 500 * MS, NULL);
	power_off(w, 0);
	run_until(w, USEC_PER_SEC, NULL);
	assert_true(disk_of(w, 2).held);
	world_free(w);
}

/* A view of half of the votes needs the vote of the disk also when its last member accepts it. */
static bool proposed(const struct world *w)
{
	return w->seen[EVENT_VIEW_PROPOSED] != 0;
}

TEST(vote_lost_while_proposed)
{
	struct world *w = config_of(4, 0);

	w->config.disk_timeout_us = 50 * MS;
	boot(w, 0);
	boot(w, 1);
	power_off(w, 2);
	power_off(w, 3);
	assert_true(run_until(w, USEC_PER_SEC, proposed));
	w->lose[1][0] = true;
	w->slot[2] = (struct disk_beat){
		.incarnation = 1, .number = 1, .claim = 3200, .hold_us = 50 * MS};
	run_until(w, 15 * MS, NULL);
	w->lose[1][0] = false;
	run_until(w, 10 * MS, NULL);
	assert_false(disk_of(w, 0).held);
	assert_int_equal(self(w, 0).view.epoch, 0);
	assert_true(run_until(w, 3 * USEC_PER_SEC, on_0));
	world_free(w);
}

/* Who serves by the disk's vote has it for its time, whatever becomes of one access to the disk. */
TEST(disk_fails_once)
{
	struct world *w = started(config_of(2, 0));

	split(w, 1, true);
	no_outage(w, 0, 300 * MS);
	w->disk_cut[0] = true;
	no_outage(w, 0, 25 * MS);
	w->disk_cut[0] = false;
	no_outage(w, 0, 500 * MS);
	world_free(w);
}

/* Rule B10b: who stops has written that it has no hold any more before it ends. */
TEST(left_in_order)
{
	struct world *w = started(config_of(2, 0));

	split(w, 1, true);
	no_outage(w, 0, 300 * MS);
	assert_true(w->slot[0].hold_us > 0);
	leave(w, 0);
	assert_true(run_until(w, 500 * MS, off_0));
	assert_int_equal(w->slot[0].hold_us, 0);
	world_free(w);
}

/* Rule F2: the other node could not go on without this one. */
TEST(final_action)
{
	struct world *w = config_of(2, 0);
	struct core_event e = {.type = CORE_EVENT_RESOURCE_LOST, .resource_lost.resource = 1};

	w->config.resources[1].start_final = FINAL_REBOOT;
	w->config.resources[1].failovers = 0;
	(void)started(w);
	w->disk_cut[1] = true;
	run_until(w, 500 * MS, NULL);
	w->broken[0] = 2;
	w->running[0][1] = false;
	step(w, 0, &e);
	run_until(w, 500 * MS, NULL);
	assert_int_equal(w->power[0], FINAL_NONE);
	assert_true(w->seen[EVENT_FINAL_SUPPRESSED] > 0);
	world_free(w);
}

/* Rule B3a: a node that did not run for a while has not seen that the other one wrote nothing. */
TEST(frozen)
{
	struct world *w = started(config_of(2, 0));

	w->frozen[0] = true;
	power_off(w, 1);
	run_until(w, USEC_PER_SEC, NULL);
	thaw(w, 0);
	assert_true(run_until(w, USEC_PER_SEC, on_0));
	assert_int_equal(w->seen[EVENT_DISK_OTHER], 0);
	world_free(w);
}

/* All state directories are new, and the disk is not. */
TEST(disk_remembers)
{
	struct world *w = config_of(2, 0);

	for (uint8_t i = 0; i < 2; i++) {
		w->on_disk[i] = false;
		w->slot[i] = (struct disk_beat){.incarnation = 50, .number = 7, .claim = 64U + i};
	}
	(void)started(w);
	assert_int_equal(disk_of(w, 0).state, DISK_STATE_WORKS);
	power_off(w, 0);
	assert_true(run_until(w, 500 * MS, on_1));
	world_free(w);
}

/* ---- beside fencing ---- */

static void add_devices(struct world *w)
{
	w->device_us = MS;
	for (uint8_t i = 0; i < w->n; i++) {
		w->config.nodes[i].n_fence_levels = 1;
		w->config.nodes[i].fence_timeout_us[0] = 200 * MS;
	}
}

/* Each node runs a group, and a lease is proof enough: nobody is shot, or told to end. */
TEST(lease_is_enough)
{
	struct world *w = config_of(2, 0);
	struct core_config *c = &w->config;

	add_devices(w);
	c->n_groups = 2;
	c->groups[1] = c->groups[0];
	(void)snprintf(c->groups[1].name, NAME_SIZE, "g1");
	c->groups[1].nodes[0] = 1;
	c->groups[1].nodes[1] = 0;
	c->n_resources = 3;
	c->resources[2] = c->resources[0];
	c->resources[2].group = 1;
	c->kernel = true;
	w->kernels = calloc(1, sizeof *w->kernels);
	assert_non_null(w->kernels);
	(void)started(w);
	assert_true(w->running[1][2]);
	split(w, 1, true);
	run_until(w, USEC_PER_SEC, NULL);
	assert_true(w->running[0][2] || w->running[1][0]);
	assert_int_equal(w->seen[EVENT_DISK_ORDERED], 0);
	assert_int_equal(orders(w), 0);
	world_free(w);
}

/* Who is only cut off from its storage has its hold for as long as that lasts. */
TEST(cut_off_from_storage)
{
	struct world *w = config_of(2, 0);
	struct core_event e = {.type = CORE_EVENT_FENCED};

	add_devices(w);
	w->config.nodes[0].storage_levels = w->config.nodes[1].storage_levels = 1;
	(void)started(w);
	split(w, 1, true);
	no_outage(w, 0, 300 * MS);
	w->disk_cut[0] = true;
	e.fenced.node = 0;
	e.fenced.incarnation = self(w, 0).incarnation;
	e.fenced.since = w->now;
	step(w, 1, &e);
	assert_true(run_until(w, 500 * MS, on_1));
	world_free(w);
}

/*
 * Node 1 has left; its next life is heard by nobody, and has the disk's vote for a while. Then it
 * hangs with what it runs: that it left before proves nothing of it.
 */
TEST(later_life)
{
	struct world *w = config_of(2, 0);

	add_devices(w);
	w->strict = true;
	w->config.takeover = TAKEOVER_FENCE;
	w->config.nodes[0].storage_levels = 1;
	(void)started(w);
	leave(w, 1);
	assert_true(run_until(w, 500 * MS, off_1));
	run_until(w, 300 * MS, NULL);
	split(w, 1, true);
	boot(w, 1);
	run_until(w, 500 * MS, NULL);
	w->disk_cut[0] = true;
	assert_true(run_until(w, USEC_PER_SEC, on_1));
	w->frozen[1] = true;
	w->disk_cut[0] = false;
	assert_true(run_until(w, USEC_PER_SEC, on_0));
	assert_true(w->dead[1]);
	world_free(w);
}

/* The devices fail, and node 1 has neither heartbeats nor the disk: it stops what it ran. */
static struct world *told_for_nothing(void)
{
	struct world *w = config_of(2, 0);

	add_devices(w);
	w->config.takeover = TAKEOVER_FENCE;
	w->config.fence_retry_wait_us = 500 * MS;
	w->unable[0] = w->unable[1] = true;
	(void)started(w);
	request(w, 0, REQUEST_GROUP_MOVE, 1);
	assert_true(run_until(w, 500 * MS, on_1));
	w->disk_cut[1] = true;
	run_until(w, 300 * MS, NULL);
	split(w, 1, true);
	run_until(w, 500 * MS, NULL);
	assert_int_equal(w->seen[EVENT_DISK_ORDERED], 1);
	w->disk_cut[1] = false;
	run_until(w, 300 * MS, NULL);
	return w;
}

/* Rule B13: whoever runs nothing is in nobody's way. */
TEST(runs_nothing)
{
	struct world *w = told_for_nothing();

	assert_int_equal(w->power[1], FINAL_NONE);
	world_free(w);
}

/* And once it is back with who told it so, that is settled, whatever comes later. */
TEST(old_order)
{
	struct world *w = told_for_nothing();

	split(w, 1, false);
	run_until(w, USEC_PER_SEC, NULL);
	request(w, 0, REQUEST_GROUP_MOVE, 1);
	assert_true(run_until(w, 500 * MS, on_1));
	w->disk_cut[1] = true;
	w->slow[1] = 3;
	power_off(w, 0);
	run_until(w, 300 * MS, NULL);
	assert_false(self(w, 1).lease_valid);
	w->disk_cut[1] = false;
	run_until(w, 300 * MS, NULL);
	assert_int_equal(w->power[1], FINAL_NONE);
	world_free(w);
}
