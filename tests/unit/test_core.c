/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Core tests that the scenarios in tests/stories cannot express: the actions of single steps,
 * forged heartbeats, and two clusters on one quorum disk.
 */
#include "tests/stories/query.h"

#define MS 1000ULL

/* ---- BPF datapath ---- */

static void collect_lease_actions(struct core *core, const struct core_event *event, ha_time now,
				  struct core_action ret[], unsigned int *n)
{
	struct core_actions *list = calloc(1, sizeof *list);

	assert_non_null(list);
	core_step(core, event, now, list);
	core_assert_invariants(core);
	for (size_t k = 0; k < list->n; k++)
		if (list->action[k].type == CORE_ACTION_LEASE)
			ret[(*n)++] = list->action[k];
	free(list);
}

TEST(first_lease_action_clears_lease)
{
	struct world *w = world_new(3, 0);
	struct core_action leases[4];
	struct core *core;
	unsigned int n = 0;

	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), 0);
	collect_lease_actions(core, &(struct core_event){.type = CORE_EVENT_TICK}, w->now, leases,
			      &n);
	assert_int_equal(n, 1);
	assert_int_equal(leases[0].lease.until.us, 0);
	assert_int_equal(leases[0].lease.number, 1);
	assert_int_equal(leases[0].lease.epoch, 0);
	collect_lease_actions(core, &(struct core_event){.type = CORE_EVENT_TICK}, w->now, leases,
			      &n);
	assert_int_equal(n, 1);
	core_free(core);
	world_free(w);
}

/* ---- persistent state ---- */

static bool all_nodes_in_view(const struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++)
		if (self_at(w, i).view.members != (1U << w->n) - 1 || w->disk[i].lost_state)
			return false;
	return true;
}

static void send_forged_echo(struct world *w, ha_time stamp)
{
	struct heartbeat v = *core_build_heartbeat(w->core[0], w->now);

	v.header.peer[2] = (struct peer_entry){
		.incarnation = self_at(w, 2).incarnation, .stamp = stamp, .reachable = true};
	step(w, 2, &(struct core_event){.type = CORE_EVENT_HEARTBEAT, .heartbeat.heartbeat = &v});
}

/*
 * A node reuses an incarnation number on a machine with the same uptime as before. A peer that was
 * paused still remembers the earlier daemon with that number, and would never accept the new
 * daemon's heartbeats. The node itself must therefore detect that it has lost state.
 */
TEST(reused_incarnation_is_detected)
{
	struct world *w = world_new(3, 0);
	ha_time sent;

	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	assert_true(run_until(w, 5 * USEC_PER_SEC, on_0));
	run_until(w, USEC_PER_SEC, NULL);
	power_off(w, 2);
	isolate(w, 2, true);
	boot(w, 2);
	run_until(w, 300 * MS, NULL);
	sent = core_build_heartbeat(w->core[2], w->now)->header.stamp;
	run_until(w, 300 * MS, NULL);
	send_forged_echo(w, sent);
	assert_int_equal(w->seen[EVENT_STATE_LOST], 0);
	send_forged_echo(w, ha_time_add(sent, 1));
	assert_int_equal(w->seen[EVENT_STATE_LOST], 1);
	isolate(w, 2, false);
	assert_true(run_until(w, 2 * USEC_PER_SEC, all_nodes_in_view));
	world_free(w);
}

/*
 * The machine that holds the quorum disk lock is cloned together with its state. The clone must not
 * get the disk's vote.
 */
TEST(cloned_machine_gets_no_qdisk_vote)
{
	struct world *w = world_new(2, 0);
	struct world *copy = world_new(2, 0);

	w->config.disk_timeout_us = w->config.stall_timeout_us = 100 * MS;
	w->config.resources[0].address = false;
	for (uint8_t i = 0; i < 2; i++)
		boot(w, i);
	assert_true(run_until(w, 2000000 + 100 * MS, on_0));
	run_until(w, 500000, NULL);
	power_off(w, 1);
	run_until(w, 500000, NULL);
	assert_true(disk_at(w, 0).locked);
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
	assert_int_equal(disk_at(copy, 0).state, QDISK_STATE_SLOT_CONFLICT);
	world_free(copy);
	world_free(w);
}
