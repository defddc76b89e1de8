/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What no story (tests/stories) can tell: direct calls of the core, bad configurations, forged
 * vectors and state files, two worlds on one quorum disk.
 */
#include "tests/stories/look.h"

#include <errno.h>

#define MS 1000ULL

/* Of a few nodes each word is read when it comes, also while nothing happens. */
TEST(few_are_heard_at_once)
{
	struct world *w = world_new(3, 0);
	ha_time look;

	assert_true(run_until(w, 500000, on_0));
	run_until(w, 2000000, NULL);
	assert_false(core_is_calm(w->core[0], w->now, &look));
	world_free(w);
}

/* Of many nodes that start together none has anything to lose before there is a view. */
TEST(many_start_calmly)
{
	for (uint8_t nodes = 8; nodes <= 9; nodes++) {
		struct world *w = world_new(3, 0);
		ha_time look;

		w->config.n_nodes = nodes;
		for (uint8_t i = 3; i < nodes; i++) {
			(void)snprintf(w->config.nodes[i].name, NAME_SIZE, "n%u", i);
			w->config.nodes[i].votes = 1;
		}
		boot(w, 0);
		run_until(w, 500000, NULL);
		assert_int_equal(core_is_calm(w->core[0], w->now, &look), nodes == 9);
		world_free(w);
	}
}

/* Every value of every enum has a name of its own; what is out of range has one too. */
TEST(names)
{
	for (int i = 0; i < PEER_STATE_COUNT_; i++)
		assert_string_not_equal(peer_state_to_string(i), "?");
	for (int i = 0; i < NODE_MODE_COUNT_; i++)
		assert_string_not_equal(node_mode_to_string(i), "?");
	for (int i = 0; i < GROUP_STATE_COUNT_; i++)
		assert_string_not_equal(group_state_to_string(i), "?");
	for (int i = 0; i < RESOURCE_STATE_COUNT_; i++)
		assert_string_not_equal(resource_state_to_string(i), "?");
	for (int i = 0; i < ANSWER_CODE_COUNT_; i++)
		assert_string_not_equal(answer_code_to_string(i), "?");
	assert_string_equal(copy_state_to_string(COPY_WHOLE), "whole");
	assert_string_equal(answer_code_to_string(99), "?");
}

TEST(bad_configurations)
{
	struct world *w = world_new(3, 0);
	struct core_config good = w->config, bad;
	struct core *core = NULL;

#define REFUSED(change)                                                               \
	do {                                                                          \
		bad = good;                                                           \
		change;                                                               \
		assert_int_equal(core_new(&bad, NULL, NULL, w->now, &core), -EINVAL); \
		assert_null(core);                                                    \
	} while (0)
	REFUSED(bad.n_nodes = 0);
	REFUSED(bad.n_nodes = NODES_MAX + 1);
	REFUSED(bad.self = 3);
	REFUSED(bad.n_groups = GROUPS_MAX + 1);
	REFUSED(bad.timeout_us = 3 * bad.interval_us - 1);
	REFUSED(bad.lease_us = bad.timeout_us - 1);
	REFUSED(bad.nodes[0].votes = bad.nodes[1].votes = bad.nodes[2].votes = 0);
	REFUSED(bad.resources[1].group = 1);
	REFUSED(bad.resources[1].deps[0] = 1);
	REFUSED(bad.flap_limit = 9);
	REFUSED(bad.groups[0].n_start_after = 1; bad.groups[0].start_after[0] = 1);
	REFUSED(bad.groups[0].n_stop_after = GROUP_WAITS_MAX + 1);
	REFUSED(bad.groups[0].nodes[1] = 3);
	REFUSED(bad.n_exclusions = EXCLUSIONS_MAX + 1);
	REFUSED(bad.resources[1].stop_final = FINAL_ACTION_COUNT_);
#undef REFUSED
	assert_int_equal(core_resource_state(w->core[0], 0, 0), RESOURCE_OFFLINE);
	assert_int_equal(core_paths(w->core[0], 1, 2), 0); /* never heard */
	assert_true(run_until(w, 500000, on_0));
	run_until(w, 100000, NULL);
	assert_int_equal(core_paths(w->core[0], 0, 1), 1);
	assert_int_equal(core_paths(w->core[0], 1, 2), 1);
	world_free(w);
}

/* With an arbiter both halves could have a row of their own; and a copy needs a node. */
TEST(bad_volumes)
{
	struct world *w = world_new(2, 0);
	struct core_config *c = &w->config;
	struct core *core;

	c->resources[0].address = false;
	c->n_volumes = 1;
	c->volumes[0] = (struct core_volume_config){.name = "db", .copies = 3, .id = 1};
	c->arbiter = true;
	assert_int_equal(core_new(c, NULL, NULL, w->now, &core), -EINVAL);
	c->arbiter = false;
	c->volumes[0].copies = 4;
	assert_int_equal(core_new(c, NULL, NULL, w->now, &core), -EINVAL);
	world_free(w);
}

/* ---- the kernel path ---- */

static void note_lease(struct core *core, const struct core_event *event, ha_time now,
		       struct core_action ret[], unsigned int *n)
{
	struct core_actions *list = calloc(1, sizeof *list);

	assert_non_null(list);
	core_step(core, event, now, list);
	core_check(core);
	for (size_t k = 0; k < list->n; k++)
		if (list->action[k].type == CORE_ACTION_LEASE)
			ret[(*n)++] = list->action[k];
	free(list);
}

TEST(first_word_is_none)
{
	struct world *w = world_new(3, 0);
	struct core_action said[4];
	struct core *core;
	unsigned int n = 0;

	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), 0);
	note_lease(core, &(struct core_event){.type = CORE_EVENT_TICK}, w->now, said, &n);
	assert_int_equal(n, 1);
	assert_int_equal(said[0].lease.until.us, 0);
	assert_int_equal(said[0].lease.number, 1);
	assert_int_equal(said[0].lease.epoch, 0);
	note_lease(core, &(struct core_event){.type = CORE_EVENT_TICK}, w->now, said, &n);
	assert_int_equal(n, 1);
	core_free(core);
	world_free(w);
}

TEST(limits_of_the_stall_timeout)
{
	struct world *w = world_new(2, 0);
	struct core *core;

	w->config.stall_timeout_us = w->config.timeout_us - 1;
	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), -22);
	w->config.stall_timeout_us = UINT64_MAX / 4;
	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), -22);
	w->config.stall_timeout_us = w->config.timeout_us;
	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), 0);
	core_free(core);
	world_free(w);
}

TEST(name_of_the_block)
{
	assert_string_equal(group_block_to_string(GROUP_BLOCK_STALLED), "stalled");
}

/* ---- what is on disks ---- */

/* P5: nodes are kept by name, in their own rows, and as owner, target and origin of a command. */
TEST(rows_follow_node_names)
{
	struct world *w = world_new(3, 0);
	struct durable_state *d = &w->disk[0];
	struct core_node_config first = w->config.nodes[0];
	struct core_group_info info;
	struct durable_state out;

	assert_true(run_until(w, 500000, on_0));
	run_until(w, 200000, NULL);
	assert_int_equal(d->group_intents[0].owner, 0);
	d->group_intents[0].target = 1;
	d->group_intents[0].request = (struct request_id){7, 8, 0};
	d->node_intents[0] = (struct node_intent){.version = {1, 1}, .incarnation = 5};
	w->config.nodes[0] = w->config.nodes[2];
	w->config.nodes[2] = first;
	(void)snprintf(w->config.nodes[1].name, NAME_SIZE, "new");
	boot(w, 0);
	core_group_info(w->core[0], 0, w->now, &info);
	assert_int_equal(info.intent.owner, 2);
	assert_int_equal(info.intent.target, NODE_NONE); /* it is gone */
	assert_int_equal(info.intent.request.node, 2);
	core_durable(w->core[0], &out);
	assert_int_equal(out.node_intents[2].incarnation, 5);
	assert_string_equal(out.node_names[2], "n0");
	world_free(w);
}

static bool all_in(const struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++)
		if (self_at(w, i).view.members != (1U << w->n) - 1 || w->disk[i].forgetful)
			return false;
	return true;
}

static void hear_of_itself(struct world *w, ha_time stamp)
{
	struct vector v = *core_vector(w->core[0], w->now);

	v.head.peer[2] = (struct peer_entry){
		.incarnation = self_at(w, 2).incarnation, .stamp = stamp, .heard = true};
	step(w, 2, &(struct core_event){.type = CORE_EVENT_VECTOR, .vector.vector = &v});
}

/*
 * A life with the same number, on a machine that had run for just as long: who was paused knows
 * only that one, and would never hear this one.
 */
TEST(same_number_and_time)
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
	sent = core_vector(w->core[2], w->now)->head.stamp;
	run_until(w, 300 * MS, NULL);
	hear_of_itself(w, sent);
	assert_int_equal(w->seen[EVENT_STATE_LOST], 0);
	hear_of_itself(w, ha_time_add(sent, 1));
	assert_int_equal(w->seen[EVENT_STATE_LOST], 1);
	isolate(w, 2, false);
	assert_true(run_until(w, 2 * USEC_PER_SEC, all_in));
	world_free(w);
}

/* A copy of the machine that holds the quorum disk, with its state, must not take the vote. */
TEST(copy_of_the_holder)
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
	assert_true(disk_at(w, 0).held);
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
	assert_int_equal(disk_at(copy, 0).state, DISK_STATE_TAKEN);
	world_free(copy);
	world_free(w);
}
