/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Stories in which a wrong core would lose data: each of them once did. */
#include "tests/unit/core_world.h"

/* Two groups of one resource each: a program, then an address. */
static struct world *world_of_two_groups(void)
{
	struct world *w = world_new(3, 0);
	struct core_config *c = &w->config;

	c->groups[1] = c->groups[0];
	(void)snprintf(c->groups[1].name, NAME_SIZE, "g1");
	c->n_groups = 2;
	for (uint16_t r = 0; r < 2; r++)
		c->resources[r] = (struct core_resource_config){.group = r,
								.address = r == 1,
								.start_timeout_us = 1000000,
								.stop_timeout_us = 1000000};
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	return w;
}

static void swap_groups(struct core_config *c)
{
	struct core_group_config first = c->groups[0];

	c->groups[0] = c->groups[1];
	c->groups[1] = first;
	c->safety_hash++;
}

static uint8_t wanted(const struct world *w, uint8_t node, uint16_t group)
{
	struct core_group_info info;

	core_group_info(w->core[node], group, w->now, &info);
	return info.intent.wanted;
}

/* P5: what was accepted for a group is kept under its name. */
TEST(rows_follow_names)
{
	struct world *w = world_of_two_groups();

	assert_true(run_until(w, 500000, on_0));
	run_until(w, 100000, NULL);
	request(w, 1, REQUEST_GROUP_STOP, NODE_NONE);
	run_until(w, 200000, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	swap_groups(&w->config);
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	run_until(w, 3000000, NULL);
	assert_int_equal(wanted(w, 0, 0), WANTED_ONLINE);
	assert_int_equal(wanted(w, 0, 1), WANTED_OFFLINE);
	world_free(w);
}

/* The same for nodes: in their own rows, as owner, target and origin of a command. */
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

/* D4: indexes of a node with other object lists mean something else. */
TEST(rows_of_a_mismatched_node)
{
	struct world *w = world_of_two_groups();

	assert_true(run_until(w, 500000, on_0));
	run_until(w, 100000, NULL);
	request(w, 1, REQUEST_GROUP_STOP, NODE_NONE);
	run_until(w, 200000, NULL);
	swap_groups(&w->config);
	boot(w, 2);
	run_until(w, 500000, NULL);
	assert_int_equal(wanted(w, 0, 0), WANTED_OFFLINE);
	assert_int_equal(wanted(w, 0, 1), WANTED_ONLINE);
	/* nor are its commands about what the others take them for */
	request(w, 2, REQUEST_GROUP_START, NODE_NONE);
	run_until(w, 500000, NULL);
	assert_int_equal(wanted(w, 0, 0), WANTED_OFFLINE);
	assert_int_not_equal(w->last_answer, ANSWER_ACCEPTED);
	world_free(w);
}

/* A view that a misconfigured node makes for itself ends nobody's lease. */
TEST(mismatched_node_refuses_nobody)
{
	struct world *w = world_new(3, 0);

	w->dead[2] = true;
	assert_true(run_until(w, 2000000, on_0));
	run_until(w, 100000, NULL);
	w->config.nodes[2].votes = 100;
	w->config.nodes[2].hosts = false;
	w->config.safety_hash++;
	boot(w, 2);
	run_until(w, 1000000, NULL);
	assert_int_equal(w->seen[EVENT_LEASE_REFUSED], 0);
	assert_int_equal(owner(w), 0);
	world_free(w);
}

/* L3: every address of every group before the first program, which is slow to order. */
TEST(addresses_end_first)
{
	struct world *w = world_of_two_groups();

	assert_true(run_until(w, 500000, on_0));
	run_until(w, 100000, NULL);
	w->n_stopped = 0;
	isolate(w, 0, true);
	run_until(w, 500000, NULL);
	assert_int_equal(w->n_stopped, 2);
	assert_int_equal(w->stopped[0], 1);
	assert_int_equal(w->stopped[1], 0);
	world_free(w);
}

/* L3: what cannot be stopped keeps nothing else running when the lease has ended. */
TEST(stuck_dependent_does_not_hold_the_rest)
{
	struct world *w = world_new(3, 0);

	w->stuck[0] = 2; /* resource 1 depends on resource 0 */
	assert_true(run_until(w, 500000, on_0));
	run_until(w, 100000, NULL);
	w->config.resources[0].address = false;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	w->stuck[0] = 0;
	assert_true(run_until(w, 500000, on_0));
	run_until(w, 100000, NULL);
	w->stuck[0] = 2;
	request(w, 0, REQUEST_GROUP_STOP, NODE_NONE);
	run_until(w, 100000, NULL);
	assert_true(w->running[0][0] && w->running[0][1]);
	w->stuck[0] = 0;
	isolate(w, 0, true);
	run_until(w, 100000, NULL);
	assert_false(w->running[0][0]);
	assert_false(w->running[0][1]); /* and it was tried again at once */
	world_free(w);
}

/* Q2: the node was turned on again; not the coordinator, but a member of its view has heard it. */
TEST(fencing_of_a_former_incarnation)
{
	struct world *w = world_new(3, 0);
	struct core_event fenced = {.type = CORE_EVENT_FENCED};

	w->config.lease_us = 200000;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	assert_true(run_until(w, 500000, on_0));
	run_until(w, 100000, NULL);
	w->dead[0] = true;
	w->running[0][0] = w->running[0][1] = false;
	w->lease[0] = HA_TIME_ZERO;
	run_until(w, 50000, NULL);
	fenced.fenced.incarnation = life_of(w, 0);
	step(w, 1, &fenced);
	assert_true(run_until(w, 100000, on_1)); /* before the lease has run out */
	w->cut[0][1] = w->cut[1][0] = true;
	boot(w, 0);
	w->cut[1][2] = w->cut[2][1] = true;
	assert_true(run_until(w, 2000000, on_0));
	run_until(w, 500000, NULL);
	w->cut[1][2] = w->cut[2][1] = false;
	w->cut[0][2] = w->cut[2][0] = true;
	assert_true(run_until(w, 2000000, on_1)); /* check_owners() looks at each step */
	world_free(w);
}

/* Q3: the same for a node that left in good order and came back where the coordinator is deaf. */
TEST(leaving_of_a_former_incarnation)
{
	struct world *w = world_new(3, 0);

	w->config.lease_us = 200000;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	assert_true(run_until(w, 500000, on_0));
	run_until(w, 100000, NULL);
	step(w, 0, &(struct core_event){.type = CORE_EVENT_LEAVE});
	assert_true(run_until(w, 500000, on_1));
	run_until(w, 500000, NULL);
	assert_true(w->dead[0]);
	w->cut[0][1] = w->cut[1][0] = true;
	boot(w, 0);
	w->cut[1][2] = w->cut[2][1] = true;
	assert_true(run_until(w, 2000000, on_0));
	run_until(w, 500000, NULL);
	w->cut[1][2] = w->cut[2][1] = false;
	w->cut[0][2] = w->cut[2][0] = true;
	assert_true(run_until(w, 2000000, on_1));
	world_free(w);
}

/* Q4: a lease that ran out does not end what could not be stopped. */
TEST(stop_failure_of_an_absent_node)
{
	struct world *w = world_new(3, 0);
	struct core_event fenced = {.type = CORE_EVENT_FENCED};
	struct core_group_info info;

	assert_true(run_until(w, 500000, on_0));
	run_until(w, 100000, NULL);
	w->fail_stop[0] = true;
	request(w, 0, REQUEST_GROUP_MOVE, 1);
	run_until(w, 100000, NULL);
	w->dead[0] = true;
	run_until(w, 1000000, NULL);
	assert_false(w->running[1][0] || w->running[2][0]);
	core_group_info(w->core[1], 0, w->now, &info);
	assert_int_equal(info.may_run_on, 0);
	w->running[0][0] = w->running[0][1] = false;
	fenced.fenced.incarnation = life_of(w, 0);
	step(w, 1, &fenced);
	assert_true(run_until(w, 100000, on_1));
	world_free(w);
}

static bool is_released(const struct world *w)
{
	return w->last[EVENT_PROOF].origin == 0 && w->last[EVENT_PROOF].arg[0] == PROOF_RELEASED;
}

static bool one_says_empty(const struct world *w)
{
	for (unsigned int k = 0; k < w->n_queue; k++) {
		const struct vector_head *h = &w->queue[k]->vector.head;

		if (w->queue[k]->from == 1 && w->queue[k]->to == 0 && h->empty &&
		    !h->accepted.members && h->promised >= 2)
			return true;
	}
	return false;
}

static bool one_is_back(const struct world *w)
{
	struct core_self_info info;

	core_self_info(w->core[1], w->now, &info);
	return info.lease_valid && info.view.members == 6;
}

/* What node 1 said to node 0 lies in a socket for so long. */
static void delay_word(struct world *w, uint64_t us)
{
	for (unsigned int k = 0; k < w->n_queue; k++)
		if (w->queue[k]->from == 1 && w->queue[k]->to == 0)
			w->queue[k]->at = ha_time_add(w->now, us);
}

/*
 * Q5: the coordinator takes a word for new that is older than a view without it, in which node 1
 * has a lease again. It gives the group to `heir`.
 */
static struct world *overtaken(uint8_t heir)
{
	struct world *w = world_new(3, 0);
	struct core_config *c = &w->config;

	w->strict = true;
	c->takeover = TAKEOVER_FENCE;
	c->lease_us = 2000000; /* so that node 0 still has one */
	c->groups[0].nodes[0] = 1;
	c->groups[0].nodes[1] = heir;
	c->groups[0].nodes[2] = 2 - heir;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	assert_true(run_until(w, 5000000, on_1));
	run_until(w, 100000, NULL);
	isolate(w, 1, true);
	run_until(w, 100000, NULL);
	isolate(w, 0, true);
	w->cut[1][2] = w->cut[2][1] = w->cut[1][0] = false;
	assert_true(run_until(w, 100000, one_says_empty));
	delay_word(w, 200000);
	w->cut[1][0] = true;
	assert_true(run_until(w, 150000, one_is_back));
	w->cut[0][heir] = false;
	assert_true(run_until(w, 200000, is_released));
	assert_int_equal(w->last[EVENT_GROUP_PLACED].node, heir);
	return w;
}

/* Node 2 has promised the newer view, and starts nothing by a row of the older one (G1). */
TEST(overtaken_gives_to_another)
{
	struct world *w = overtaken(2);

	w->starts = 0;
	run_until(w, 20000, NULL);
	assert_int_equal(w->starts, 0);
	isolate(w, 0, false);
	run_until(w, 5000000, NULL); /* check_owners() looks at each step */
	assert_int_not_equal(owner(w), -1);
	world_free(w);
}

/* Node 0 takes it itself: so nobody in the newer view gets it without a proof for node 0 (G3). */
TEST(overtaken_gives_to_itself)
{
	struct world *w = overtaken(0);

	assert_true(w->running[0][0]);
	run_until(w, 1000000, NULL);
	assert_true(w->running[0][0]);
	assert_false(w->running[1][0] || w->running[2][0]);
	isolate(w, 0, false);
	run_until(w, 5000000, NULL);
	assert_int_not_equal(owner(w), -1);
	world_free(w);
}

static bool two_proposes(const struct world *w)
{
	return w->last[EVENT_VIEW_PROPOSED].origin == 1;
}

/*
 * L8: node 0 serves, and is left out by a view that nobody installs, since one of its members dies.
 * It proposes the next one itself, so the others hear of that before they hear that the first one
 * came to nothing.
 */
TEST(left_out_for_nothing)
{
	struct world *w = world_new(4, 0);
	struct core_config *c = &w->config;
	unsigned int expired;

	c->interval_us = 3000;
	c->timeout_us = 30000;
	c->lease_us = 36000;
	c->n_groups = c->n_resources = 3;
	for (uint16_t g = 1; g < 3; g++) { /* node 3 has more of them */
		c->groups[g] = c->groups[0];
		(void)snprintf(c->groups[g].name, NAME_SIZE, "g%d", g);
		c->groups[g].nodes[0] = 3;
		c->groups[g].nodes[3] = 0;
		c->resources[g] = c->resources[0];
		c->resources[g].group = g;
	}
	for (uint8_t n = 0; n < 4; n++)
		boot(w, n);
	run_until(w, 2 * USEC_PER_SEC, NULL);
	assert_true(w->running[0][0] && w->running[3][1] && w->running[3][2]);
	expired = w->seen[EVENT_LEASE_EXPIRED];
	w->cut[0][3] = w->cut[3][0] = true;
	assert_true(run_until(w, 200000, two_proposes));
	power_off(w, 3);
	run_until(w, 200000, NULL);
	assert_int_equal(w->seen[EVENT_LEASE_EXPIRED], expired);
	assert_true(w->running[0][0]);
	world_free(w);
}

/* Each silence warns, not just the first one. */
TEST(every_late_beat_warns)
{
	struct world *w = world_new(3, 0);

	w->config.timeout_us = 35000; /* late: 28 ms */
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	assert_true(run_until(w, 500000, on_0));
	for (unsigned int i = 1; i <= 3; i++) {
		run_until(w, 100000, NULL);
		w->cut[0][1] = true;
		run_until(w, 20000, NULL);
		w->cut[0][1] = false;
		run_until(w, 50000, NULL);
		assert_int_equal(w->seen[EVENT_NODE_SILENT], 0);
		assert_in_range(w->seen[EVENT_NODE_LATE], i, i);
	}
	world_free(w);
}
