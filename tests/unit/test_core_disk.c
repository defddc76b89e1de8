/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Two nodes with programs and a quorum disk (docs/disk.md, B4 to B13): never two owners, which the
 * world checks after each step, and never none. Slow and failing disks in depth are the
 * simulator's.
 */
#include "tests/unit/core_world.h"

#include <errno.h>

#define HOLD_US 100000
/* A lost owner: silence, the end of its lease, rounds on the disk. */
#define TAKEOVER_US 100000

static struct world *two_nodes(uint64_t hold_us)
{
	struct world *w = world_new(2, 0);

	w->config.disk_timeout_us = w->config.stall_timeout_us = hold_us;
	w->config.resources[0].address = false;
	for (uint8_t i = 0; i < 2; i++)
		boot(w, i);
	return w;
}

static struct world *running_for(uint64_t hold_us)
{
	struct world *w = two_nodes(hold_us);

	assert_true(run_until(w, 2000000 + hold_us, on_0));
	run_until(w, 500000, NULL);
	return w;
}

static struct world *running(void)
{
	return running_for(HOLD_US);
}

static void cut_link(struct world *w, bool cut)
{
	w->cut[0][1] = w->cut[1][0] = cut;
}

/* For so long, and in each moment of it, that node serves. */
static void stays_on(struct world *w, int node, uint64_t us)
{
	for (uint64_t t = 0; t < us; t += 1000) {
		run_until(w, 1000, NULL);
		assert_int_equal(owner(w), node);
	}
}

static struct core_disk_info disk_of(const struct world *w, uint8_t i)
{
	struct core_disk_info info;

	core_disk_info(w->core[i], w->now, &info);
	return info;
}

TEST(together)
{
	struct world *w = running();

	assert_int_equal(disk_of(w, 0).state, DISK_STATE_WORKS);
	assert_int_equal(disk_of(w, 0).fresh, 2);
	assert_false(disk_of(w, 0).held || disk_of(w, 1).held);
	w->disk_cut[0] = w->disk_cut[1] = true;
	stays_on(w, 0, 1000000);
	assert_int_equal(disk_of(w, 0).state, DISK_STATE_LOST);
	assert_int_equal(w->seen[EVENT_DISK_LOST], 2);
	w->disk_cut[0] = w->disk_cut[1] = false;
	stays_on(w, 0, 200000);
	assert_int_equal(w->seen[EVENT_DISK_BACK], 2);
	assert_int_equal(w->seen[EVENT_DISK_HELD], 0);
	world_free(w);
}

TEST(owner_lost)
{
	struct world *w = running();

	power_off(w, 0);
	assert_true(run_until(w, TAKEOVER_US, on_1));
	stays_on(w, 1, 1000000);
	world_free(w);
}

TEST(other_lost)
{
	struct world *w = running();

	power_off(w, 1);
	stays_on(w, 0, 1000000);
	assert_true(disk_of(w, 0).held);
	world_free(w);
}

TEST(link_lost)
{
	struct world *w = running();

	cut_link(w, true);
	stays_on(w, 0, 1000000);
	assert_int_equal(w->seen[EVENT_DISK_SEEN], 2);
	cut_link(w, false);
	stays_on(w, 0, 1000000);
	assert_false(disk_of(w, 0).held || disk_of(w, 1).held);
	world_free(w);
}

/* The owner has neither the link nor the disk. */
TEST(owner_cut_off)
{
	struct world *w = running();

	w->disk_cut[0] = true;
	run_until(w, 200000, NULL);
	cut_link(w, true);
	assert_true(run_until(w, TAKEOVER_US, on_1));
	stays_on(w, 1, 500000);
	w->disk_cut[0] = false;
	stays_on(w, 1, 500000);
	cut_link(w, false);
	stays_on(w, 1, 1000000);
	world_free(w);
}

/* What was accepted by one node alone is known to the other one that starts alone after it. */
TEST(nothing_forgotten)
{
	struct world *w = running();

	power_off(w, 1);
	run_until(w, 300000, NULL);
	request(w, 0, REQUEST_GROUP_STOP, NODE_NONE);
	run_until(w, 300000, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	assert_int_equal(owner(w), -1);
	power_off(w, 0);
	boot(w, 1);
	run_until(w, 3000000, NULL);
	assert_true(disk_of(w, 1).held);
	assert_int_equal(owner(w), -1);
	request(w, 1, REQUEST_GROUP_START, NODE_NONE);
	assert_true(run_until(w, 300000, on_1));
	world_free(w);
}

/* Who held it dies, and the other one waits for as long as that may have lasted. */
TEST(holder_lost)
{
	struct world *w = running();

	cut_link(w, true);
	run_until(w, 300000, NULL);
	assert_true(disk_of(w, 0).held);
	assert_int_equal(disk_of(w, 1).holders, 1);
	power_off(w, 0);
	assert_true(run_until(w, HOLD_US + TAKEOVER_US, on_1));
	stays_on(w, 1, 500000);
	world_free(w);
}

/*
 * Rule B10b: one node after the other is stopped and started. The one that goes last still has a
 * hold from before, and gives it back in time for the other one's lease.
 */
TEST(stopped_in_turn)
{
	struct world *w = running_for(20 * HOLD_US);

	request(w, 0, REQUEST_NODE_STOP, 1);
	stays_on(w, 0, 300000);
	request(w, 0, REQUEST_NODE_START, 1);
	stays_on(w, 0, 300000);
	assert_true(disk_of(w, 0).held);
	request(w, 1, REQUEST_NODE_STOP, 0);
	assert_true(run_until(w, TAKEOVER_US, on_1));
	stays_on(w, 1, 1000000);
	world_free(w);
}

/*
 * Rules B8, B12: somebody claims above a node that has written down its first hold, and may have
 * had it, and accepted something, before he died. It reads what that was before it goes on.
 */
TEST(contested)
{
	struct world *w = running();
	const struct core_action *a = &w->round[1].action;
	uint32_t round;

	power_off(w, 0);
	while (!a->disk.beat.hold_us)
		run_until(w, 100, NULL);
	assert_false(disk_of(w, 1).held);
	w->slot[0].number++;
	w->slot[0].claim = a->disk.beat.claim + NODES_MAX;
	for (round = a->disk.round; a->disk.round == round;)
		run_until(w, 100, NULL);
	assert_true(a->disk.rows && a->disk.beat.claim > w->slot[0].claim);
	assert_true(run_until(w, TAKEOVER_US, on_1));
	world_free(w);
}

/* Rule O5: a half goes on with the disk, and only with it. */
TEST(stop_without_the_disk)
{
	struct world *w = running();

	w->disk_cut[0] = true;
	run_until(w, 3 * HOLD_US, NULL);
	request(w, 0, REQUEST_NODE_STOP, 1);
	stays_on(w, 0, 300000);
	assert_int_equal(w->last_answer, ANSWER_NEEDED);
	w->disk_cut[0] = false;
	run_until(w, 3 * HOLD_US, NULL);
	request(w, 0, REQUEST_NODE_STOP, 1);
	stays_on(w, 0, 300000);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	world_free(w);
}

TEST(started_apart)
{
	struct world *w = two_nodes(HOLD_US);

	cut_link(w, true);
	run_until(w, 3000000, NULL);
	assert_int_equal(owner(w), 0);
	stays_on(w, 0, 1000000);
	world_free(w);
}

/* Rule B9: what a killed agent has left running still has its hold, until it has stopped. */
TEST(agent_restarted)
{
	struct world *w = running();

	cut_link(w, true);
	run_until(w, 300000, NULL);
	w->dead[0] = true;
	w->slow[0] = 1;
	boot(w, 0);
	run_until(w, 9 * HOLD_US / 10, NULL);
	assert_false(disk_of(w, 0).held);
	assert_int_equal(disk_of(w, 1).holders, 1);
	assert_false(disk_of(w, 1).held);
	answer(w, 0, 0, true);
	run_until(w, HOLD_US / 2, NULL);
	assert_true(disk_of(w, 0).held || disk_of(w, 1).held);
	run_until(w, 3000000, NULL);
	assert_true(owner(w) >= 0);
	world_free(w);
}

/* Rule B3: it finds in its slot what it did not write. While the nodes are together that is all. */
TEST(name_taken)
{
	struct world *w = running();

	w->doubled[0] = true;
	stays_on(w, 0, 500000);
	assert_int_equal(disk_of(w, 0).state, DISK_STATE_TAKEN);
	assert_int_equal(disk_of(w, 1).state, DISK_STATE_WORKS);
	assert_int_equal(w->seen[EVENT_DISK_NAME_TAKEN], 1);
	assert_int_equal(w->last[EVENT_DISK_NAME_TAKEN].arg[0], 99);
	world_free(w);
}

/* Rule B3a: one node uses a copy of the disk, and is stopped so that this can be mended. */
TEST(copy_is_mended)
{
	struct world *w = running();

	memcpy(w->copy, w->slot, sizeof w->copy);
	w->uses_copy[1] = true;
	stays_on(w, 0, 500000);
	assert_int_equal(w->seen[EVENT_DISK_OTHER], 2);
	assert_false(disk_of(w, 0).held);
	request(w, 0, REQUEST_NODE_STOP, 1);
	stays_on(w, 0, 500000);
	assert_true(disk_of(w, 0).held);
	world_free(w);
}

static void forget_all(struct world *w)
{
	for (uint8_t i = 0; i < 2; i++) {
		power_off(w, i);
		w->on_disk[i] = false;
	}
	for (uint8_t i = 0; i < 2; i++)
		boot(w, i);
}

/* Both machines were installed anew, and the disk was kept. */
TEST(installed_anew)
{
	struct world *w = running();

	for (int i = 0; i < 3; i++) {
		power_off(w, 0);
		boot(w, 0);
		power_off(w, 1);
		boot(w, 1);
		run_until(w, 500000, NULL);
	}
	forget_all(w);
	run_until(w, 2000000, NULL);
	assert_int_equal(disk_of(w, 0).state, DISK_STATE_WORKS);
	assert_int_equal(disk_of(w, 1).fresh, 1);
	power_off(w, 0);
	assert_true(run_until(w, TAKEOVER_US, on_1));
	/* and it is remembered: one alone goes on */
	power_off(w, 1);
	boot(w, 1);
	assert_true(run_until(w, 3000000, on_1));
	world_free(w);
}

/* Rule B9: the disk answers late, but is waited for: who is in a view could not begin above. */
TEST(installed_anew_slowly)
{
	struct world *w = running();

	run_until(w, 500000, NULL);
	w->disk_cut[0] = w->disk_cut[1] = true;
	forget_all(w);
	run_until(w, HOLD_US * 3 / 4, NULL);
	w->disk_cut[0] = w->disk_cut[1] = false;
	run_until(w, 2000000, NULL);
	assert_int_equal(disk_of(w, 0).state, DISK_STATE_WORKS);
	assert_int_equal(disk_of(w, 1).state, DISK_STATE_WORKS);
	assert_int_equal(owner(w), 0);
	world_free(w);
}

/*
 * Rule B12a: what a half accepted before both were installed anew, such as maintenance mode, is
 * not found again by who goes on alone later.
 */
TEST(former_rows)
{
	struct world *w = running();

	power_off(w, 1);
	run_until(w, 300000, NULL);
	request(w, 0, REQUEST_CLUSTER_SUSPEND, NODE_NONE);
	run_until(w, 300000, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	assert_int_equal(w->shared[0].cluster.mode, CLUSTER_SUSPENDED);
	forget_all(w);
	assert_true(run_until(w, 2000000, on_0));
	run_until(w, 500000, NULL);
	power_off(w, 0);
	assert_true(run_until(w, TAKEOVER_US, on_1));
	stays_on(w, 1, 500000);
	world_free(w);
}

/*
 * Rule B3b: the disk is set back to a snapshot from before node 0 had the hold, which cannot reach
 * it just now. Node 1 starts, and finds no trace of it.
 */
TEST(hold_is_lost)
{
	struct world *w = running();
	struct disk_beat older[N_MAX];

	memcpy(older, w->slot, sizeof older);
	power_off(w, 1);
	run_until(w, 300000, NULL);
	assert_true(disk_of(w, 0).held);
	cut_link(w, true);
	w->disk_cut[0] = true;
	memcpy(w->slot, older, sizeof older);
	boot(w, 1);
	for (unsigned int ms = 0; ms < 1000; ms++) {
		run_until(w, 1000, NULL);
		assert_false(disk_of(w, 0).held && disk_of(w, 1).held);
	}
	assert_true(disk_of(w, 1).held);
	world_free(w);
}

/* And who has the hold writes again what only the disk could tell the other one. */
TEST(set_back)
{
	struct world *w = running();
	struct core_event e = {.type = CORE_EVENT_DISK, .disk.result = -ESTALE};

	power_off(w, 1);
	run_until(w, 300000, NULL);
	while (w->round[0].at.us == UINT64_MAX)
		run_until(w, 100, NULL);
	w->round[0].at = HA_TIME_NEVER;
	w->is_shared[0] = false;
	e.disk.round = w->round[0].action.disk.round;
	step(w, 0, &e);
	assert_int_equal(w->seen[EVENT_DISK_OLDER], 1);
	stays_on(w, 0, 500000);
	assert_true(w->is_shared[0] && disk_of(w, 0).held);
	world_free(w);
}

/* A copy of the machine that holds it, with its state: it must not take the vote from him. */
TEST(copy_of_the_holder)
{
	struct world *w = running();
	struct world *copy = world_new(2, 0);

	power_off(w, 1);
	run_until(w, 500000, NULL);
	assert_true(disk_of(w, 0).held);
	copy->config = w->config;
	copy->now = w->now;
	copy->disk[0] = w->disk[0];
	copy->on_disk[0] = true;
	boot(copy, 0);
	copy->dead[1] = true;
	for (int i = 0; i < 1000; i++) {
		memcpy(copy->slot, w->slot, sizeof w->slot);
		run_until(copy, 1000, NULL);
		memcpy(w->slot, copy->slot, sizeof w->slot);
		run_until(w, 1000, NULL);
		assert_int_equal(owner(w), 0);
		assert_int_equal(owner(copy), -1);
	}
	assert_int_equal(disk_of(copy, 0).state, DISK_STATE_TAKEN);
	world_free(copy);
	world_free(w);
}

/* Rule B13: a group did not stop there, and only that stands in the way. */
TEST(told_to_end)
{
	struct world *w = running();

	w->fail_stop[0] = true;
	request(w, 0, REQUEST_GROUP_MOVE, 1);
	run_until(w, 200000, NULL);
	cut_link(w, true);
	run_until(w, 1000000, NULL);
	assert_int_equal(w->seen[EVENT_DISK_ORDERED], 1);
	assert_int_equal(w->seen[EVENT_DISK_ORDER], 1);
	assert_int_equal(w->power[0], FINAL_REBOOT);
	world_free(w);
}
