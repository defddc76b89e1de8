/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * One of two nodes with an arbiter, whose other one is never heard (rules A3, A5, A6), but in the
 * last story. What both do is the simulator's (--two).
 */
#include "include/core.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define INTERVAL 100000
#define TIMEOUT	 300000
#define LEASE	 360000
#define STARTUP	 1000000

struct node {
	struct core *core;
	struct core_config config;
	ha_time now, next_question, answer_at;
	struct core_action ask;	   /* the open one; operation 0: none */
	enum asked_result result;  /* of all of them, but: */
	enum asked_result claimed; /* of claims */
	bool arbiter;		   /* it answers */
	bool runs, stuck;	   /* its stop fails */
	unsigned int asked, claims;
	struct event last[700]; /* by id */
	struct node *other;	/* who hears it, and can be asked; NULL: nobody */
};

static void step(struct node *n, const struct core_event *event);

static void carry_out(struct node *n, const struct core_action *a)
{
	struct core_event e = {0};
	struct durable_state disk;
	bool stuck;

	switch ((unsigned int)a->type) {
	case CORE_ACTION_PERSIST:
		core_durable(n->core, &disk);
		e.type = CORE_EVENT_PERSISTED;
		e.persisted.generation = disk.generation;
		step(n, &e);
		break;
	case CORE_ACTION_RESOURCE_START:
	case CORE_ACTION_RESOURCE_STOP:
		stuck = n->stuck && a->type == CORE_ACTION_RESOURCE_STOP;
		n->runs = stuck || a->type == CORE_ACTION_RESOURCE_START;
		e.type = CORE_EVENT_RESOURCE_DONE;
		e.resource_done.operation = a->resource.operation;
		e.resource_done.result = stuck ? RESOURCE_RESULT_FAILED : RESOURCE_RESULT_OK;
		step(n, &e);
		break;
	case CORE_ACTION_SEND:
		e.type = CORE_EVENT_VECTOR;
		e.vector.vector = core_vector(n->core, n->now);
		if (n->other)
			step(n->other, &e);
		break;
	case CORE_ACTION_ASK:
		n->ask = *a;
		n->answer_at = ha_time_add(n->now, a->ask.wait_us);
		n->asked++;
		n->claims += a->ask.claim;
		break;
	case CORE_ACTION_EVENT:
		n->last[a->event.id] = a->event;
		break;
	default:
		break;
	}
}

static void step(struct node *n, const struct core_event *event)
{
	struct core_actions *mine = malloc(sizeof *mine);

	assert_non_null(mine);
	core_step(n->core, event, n->now, mine);
	core_check(n->core);
	for (size_t i = 0; i < mine->n; i++)
		carry_out(n, &mine->action[i]);
	free(mine);
}

static enum asked_result ask_others(const struct node *n)
{
	if (n->other && n->other->runs)
		return ASKED_ANSWERED;
	return n->ask.ask.claim ? n->claimed : n->result;
}

static void tick(struct node *n)
{
	step(n, &(struct core_event){.type = CORE_EVENT_TICK});
}

static void run(struct node *n, uint64_t us)
{
	ha_time until = ha_time_add(n->now, us);

	while (ha_time_before(n->now, until)) {
		ha_time next =
			ha_time_min(ha_time_min(core_deadline(n->core), until), n->next_question);

		if (n->ask.ask.operation)
			next = ha_time_min(next, n->answer_at);
		n->now = ha_time_max(next, n->now);
		if (ha_time_reached(n->next_question, n->now)) {
			n->next_question = ha_time_add(n->now, INTERVAL);
			if (n->arbiter)
				step(n, &(struct core_event){.type = CORE_EVENT_ARBITER,
							     .arbiter = {n->now}});
		} else if (n->ask.ask.operation && ha_time_reached(n->answer_at, n->now)) {
			struct core_event e = {
				.type = CORE_EVENT_ASKED,
				.asked = {n->ask.ask.operation, (uint8_t)ask_others(n), "02:aa"}};

			n->ask.ask.operation = 0;
			step(n, &e);
		} else {
			tick(n);
		}
	}
}

static struct node *node_new(uint8_t self)
{
	struct node *n = calloc(1, sizeof *n);
	struct core_config *c = &n->config;

	assert_non_null(n);
	c->n_nodes = 2;
	c->self = self;
	c->n_links = 1;
	c->n_groups = c->n_resources = 1;
	c->takeover = TAKEOVER_LEASE;
	c->arbiter = true;
	c->interval_us = INTERVAL;
	c->timeout_us = c->stall_timeout_us = TIMEOUT;
	c->lease_us = LEASE;
	c->lease_margin_us = 10000;
	c->drift_ppm = 1000;
	c->startup_wait_us = STARTUP;
	c->request_timeout_us = 2000000;
	for (uint8_t i = 0; i < 2; i++)
		c->nodes[i] = (struct core_node_config){.votes = 1, .hosts = true};
	c->groups[0] = (struct core_group_config){.autostart = true, .n_nodes = 2, .nodes = {0, 1}};
	c->resources[0] = (struct core_resource_config){
		.address = true, .start_timeout_us = 1000000, .stop_timeout_us = 1000000};
	n->now = n->next_question = (ha_time){5000000};
	n->result = n->claimed = ASKED_NOBODY;
	n->arbiter = true;
	assert_int_equal(core_new(c, NULL, NULL, n->now, &n->core), 0);
	tick(n);
	return n;
}

static void node_free(struct node *n)
{
	(void)core_free(n->core);
	free(n);
}

static struct core_self_info self(const struct node *n)
{
	struct core_self_info info;

	core_self_info(n->core, n->now, &info);
	return info;
}

/* A3, A5, A6: alone after a start it serves what nobody answers for, and claims it first. */
TEST(starts_alone)
{
	struct node *n = node_new(1);

	run(n, STARTUP - INTERVAL);
	assert_false(n->runs);
	assert_int_equal(n->claims, 0);
	run(n, 4 * INTERVAL);
	assert_true(n->runs);
	assert_int_equal(n->claims, 1);
	assert_true(n->asked >= 4);
	assert_true(self(n).alone && self(n).lease_valid && self(n).arbiter_asked.us);
	node_free(n);
}

/* A3: without an arbiter it has no view; when that ceases to answer, its lease ends. */
TEST(needs_arbiter)
{
	struct node *n = node_new(0);

	n->arbiter = false;
	run(n, 3 * STARTUP);
	assert_false(n->runs || self(n).quorate);
	n->arbiter = true;
	run(n, TIMEOUT + 2 * LEASE);
	assert_true(n->runs);
	n->arbiter = false;
	run(n, LEASE - 2 * INTERVAL);
	assert_true(n->runs);
	run(n, 2 * INTERVAL);
	assert_false(n->runs || self(n).lease_valid);
	n->arbiter = true; /* and it comes back by itself */
	run(n, TIMEOUT + 2 * LEASE);
	assert_true(n->runs);
	node_free(n);
}

/* A5: whose address answers is served: it stays where it is, and the status says by whom. */
TEST(answered)
{
	struct node *n = node_new(1);
	struct core_group_info info;

	n->result = ASKED_ANSWERED;
	run(n, 3 * STARTUP);
	assert_false(n->runs);
	assert_int_equal(n->claims, 0);
	core_group_info(n->core, 0, n->now, &info);
	assert_int_equal(info.blocked, GROUP_BLOCK_ANSWERED);
	assert_string_equal(info.answered_by, "02:aa");
	assert_int_equal(event_severity(&n->last[EVENT_ADDRESS_ANSWERED]), EVENT_NOTICE);
	n->result = ASKED_UNCONFIRMED; /* nor when it could not be asked */
	run(n, STARTUP);
	assert_false(n->runs);
	n->result = ASKED_NOBODY;
	run(n, LEASE - INTERVAL);
	assert_false(n->runs);
	run(n, 4 * INTERVAL);
	assert_true(n->runs);
	node_free(n);
}

/* A6: of two that claim at once the first in rank goes on. */
TEST(claimed)
{
	for (uint8_t i = 0; i < 2; i++) {
		struct node *n = node_new(i);

		n->claimed = ASKED_CLAIMED;
		run(n, 3 * STARTUP);
		assert_int_equal(n->runs, i == 0);
		node_free(n);
	}
}

/* A8: alone it asks for the address that it has; of two that answer the second in rank stops. */
TEST(answered_while_it_runs)
{
	for (uint8_t i = 0; i < 2; i++) {
		struct node *n = node_new(i);

		run(n, 2 * STARTUP);
		assert_true(n->runs);
		n->result = ASKED_ANSWERED;
		run(n, TIMEOUT + 2 * INTERVAL);
		assert_int_equal(n->runs, i == 0);
		assert_int_equal(n->last[EVENT_ADDRESS_ANSWERED].arg[0], i + 1);
		node_free(n);
	}
}

/* A5: what was not answered while the agent stood still counts for nothing. */
TEST(late_step)
{
	struct node *n = node_new(1);

	n->result = ASKED_ANSWERED;
	run(n, 2 * STARTUP);
	n->result = ASKED_NOBODY;
	run(n, LEASE - INTERVAL);
	n->now = ha_time_add(n->now, 25 * INTERVAL / 10); /* no lease is over yet */
	run(n, LEASE - INTERVAL);
	assert_false(n->runs);
	run(n, 5 * INTERVAL);
	assert_true(n->runs);
	node_free(n);
}

static void command(struct node *n, uint8_t kind)
{
	struct core_event e = {.type = CORE_EVENT_REQUEST};

	e.request.kind = kind;
	e.request.target = NODE_NONE;
	step(n, &e);
}

static uint8_t state_of(const struct node *n)
{
	struct core_group_info info;

	core_group_info(n->core, 0, n->now, &info);
	return info.state;
}

/* G17: the later order wins here too, if nobody else answers for what did not stop. */
TEST(later_order)
{
	struct node *n = node_new(1);

	run(n, 2 * STARTUP);
	n->stuck = true;
	command(n, REQUEST_GROUP_STOP);
	run(n, STARTUP);
	assert_int_equal(state_of(n), GROUP_STOP_FAILED);
	n->result = n->claimed = ASKED_ANSWERED;
	command(n, REQUEST_GROUP_START);
	run(n, STARTUP);
	assert_int_equal(state_of(n), GROUP_STOP_FAILED);
	n->result = n->claimed = ASKED_NOBODY;
	run(n, 3 * STARTUP);
	assert_int_equal(state_of(n), GROUP_ONLINE);
	node_free(n);
}

/* As after `config apply` with another monitor. */
static void change_objects(struct node *n)
{
	struct core *core;

	n->config.config_hash = n->config.objects_hash = 1;
	assert_int_equal(core_reconfigure(n->core, &n->config, &core), 0);
	(void)core_free(n->core);
	n->core = core;
}

static void run_both(struct node *a, struct node *b, uint64_t us)
{
	for (uint64_t t = 0; t < us; t += INTERVAL / 10) {
		run(a, INTERVAL / 10);
		run(b, INTERVAL / 10);
	}
}

/*
 * A8, C3: cut off from each other they got different configurations, and both serve. When they hear
 * each other again, the rows of one say nothing to the other.
 */
TEST(other_objects)
{
	struct node *a = node_new(0), *b = node_new(1);
	struct core_group_info info;

	run_both(a, b, 2 * STARTUP);
	assert_true(a->runs && b->runs);
	change_objects(a);
	a->other = b;
	b->other = a;
	run_both(a, b, LEASE + TIMEOUT);
	assert_true(a->runs);
	assert_false(b->runs);
	core_group_info(b->core, 0, b->now, &info);
	assert_int_equal(info.blocked, GROUP_BLOCK_ANSWERED);
	/* so it stays, and the other one takes over as ever */
	run_both(a, b, 3 * STARTUP);
	assert_true(a->runs && !b->runs);
	b->other = NULL;
	run(b, 2 * TIMEOUT + 2 * LEASE);
	assert_true(b->runs);
	node_free(a);
	node_free(b);
}

/* A5: the lease of who is cut off counts from the first heartbeat that is missing. */
TEST(counts_from_first_missing)
{
	struct node *a = node_new(0), *b = node_new(1);

	a->other = b;
	b->other = a;
	run_both(a, b, 2 * STARTUP);
	assert_true(a->runs && !b->runs);
	b->asked = 0;
	a->other = b->other = NULL;
	run(b, LEASE);
	assert_false(b->runs);
	assert_true(b->asked >= 2);
	run(b, 2 * INTERVAL);
	assert_true(b->runs);
	node_free(a);
	node_free(b);
}

/* For a program nobody would answer: there it counts from the end of the timeout. */
TEST(program_counts_later)
{
	struct node *b = node_new(1), *a = node_new(0);
	struct core *core;

	a->config.resources[0].address = b->config.resources[0].address = false;
	for (int i = 0; i < 2; i++) {
		struct node *n = i ? a : b;

		assert_int_equal(core_new(&n->config, NULL, NULL, n->now, &core), 0);
		(void)core_free(n->core);
		n->core = core;
		n->other = i ? b : a;
	}
	run_both(a, b, 2 * STARTUP);
	assert_true(a->runs && !b->runs);
	a->other = b->other = NULL;
	run(b, TIMEOUT - INTERVAL + LEASE);
	assert_false(b->runs);
	run(b, 4 * INTERVAL);
	assert_true(b->runs);
	node_free(a);
	node_free(b);
}

/* A lost heartbeat or two: who answers for the address is asked, and nothing else follows. */
TEST(one_missing)
{
	struct node *a = node_new(0), *b = node_new(1);

	a->other = b;
	b->other = a;
	run_both(a, b, 2 * STARTUP);
	memset(b->last, 0, sizeof b->last);
	b->asked = b->claims = 0;
	for (int i = 0; i < 5; i++) {
		a->other = NULL; /* b hears nothing of it, but still can ask it */
		run_both(a, b, INTERVAL);
		a->other = b;
		run_both(a, b, INTERVAL);
	}
	assert_true(a->runs && !b->runs);
	assert_true(b->asked);
	assert_int_equal(b->claims, 0);
	assert_int_equal(b->last[EVENT_ADDRESS_ANSWERED].id, 0);
	assert_int_equal(b->last[EVENT_NODE_SILENT].id, 0);
	node_free(a);
	node_free(b);
}

/*
 * A7: they do not hear each other, but the address is still answered. Its row stays that of who
 * serves it, and there it goes on when they meet again.
 */
TEST(row_of_the_other)
{
	struct core_group_info info;

	for (int first = 0; first < 2; first++) {
		struct node *a = node_new(0), *b = node_new(1);

		if (first)
			run(b, 2 * STARTUP); /* so b has it */
		a->now = a->next_question = b->now;
		a->other = b;
		b->other = a;
		run_both(a, b, 2 * STARTUP);
		assert_int_equal(a->runs, !first);
		assert_int_equal(b->runs, first);
		memset(a->last, 0, sizeof a->last);
		memset(b->last, 0, sizeof b->last);
		a->other = b->other = NULL;
		(first ? a : b)->result = ASKED_ANSWERED;
		run_both(a, b, 3 * STARTUP);
		core_group_info((first ? a : b)->core, 0, a->now, &info);
		assert_int_equal(info.intent.owner, first);
		a->other = b;
		b->other = a;
		run_both(a, b, 2 * STARTUP);
		assert_int_equal(a->runs, !first);
		assert_int_equal(b->runs, first);
		assert_int_equal(a->last[EVENT_GROUP_STOPPING].id, 0);
		assert_int_equal(b->last[EVENT_GROUP_STOPPING].id, 0);
		node_free(a);
		node_free(b);
	}
}

/* Its first life, with what `config` says now. */
static void begin_anew(struct node *n)
{
	(void)core_free(n->core);
	assert_int_equal(core_new(&n->config, NULL, NULL, n->now, &n->core), 0);
	tick(n);
}

/* A6, A8, J8: the first in rank need not have the number 0. */
TEST(rank_after_a_removal)
{
	for (uint8_t i = 1; i < 3; i++) {
		struct node *n = node_new(0);
		struct core_config *c = &n->config;

		c->n_nodes = 3;
		c->self = i;
		c->nodes[2] = c->nodes[0];
		c->nodes[0] = (struct core_node_config){.removed = true};
		c->groups[0].nodes[0] = 2;
		begin_anew(n);
		n->claimed = ASKED_CLAIMED;
		run(n, 3 * STARTUP);
		assert_int_equal(n->runs, i == 1);
		n->claimed = ASKED_NOBODY;
		run(n, 3 * STARTUP);
		n->result = ASKED_ANSWERED;
		run(n, TIMEOUT + 2 * INTERVAL);
		assert_int_equal(n->runs, i == 1);
		assert_int_equal(n->last[EVENT_ADDRESS_ANSWERED].arg[0], i);
		node_free(n);
	}
}

/* G8: that a node has once started alone makes no later failover a start of the whole cluster. */
TEST(manual_failover)
{
	struct node *a = node_new(0), *b = node_new(1);
	struct core_event move = {.type = CORE_EVENT_REQUEST};
	struct core_group_info info;

	a->config.groups[0].failover_manual = b->config.groups[0].failover_manual = true;
	begin_anew(b);
	run(b, 2 * STARTUP);
	a->now = a->next_question = b->now;
	begin_anew(a);
	a->other = b;
	b->other = a;
	run_both(a, b, 2 * STARTUP);
	move.request.kind = REQUEST_GROUP_MOVE;
	step(a, &move);
	run_both(a, b, 2 * STARTUP);
	assert_true(a->runs && !b->runs);
	b->other = NULL;
	run(b, 5 * STARTUP);
	assert_false(b->runs);
	core_group_info(b->core, 0, b->now, &info);
	assert_int_equal(info.blocked, GROUP_BLOCK_MANUAL);
	node_free(a);
	node_free(b);
}

/* As if it had lost its power, and has it again. */
static void begin_later_life(struct node *n)
{
	struct durable_state disk;

	core_durable(n->core, &disk);
	(void)core_free(n->core);
	n->runs = false;
	assert_int_equal(core_new(&n->config, &disk, NULL, n->now, &n->core), 0);
	tick(n);
}

/*
 * A3, X11: without an arbiter a person says that the other node is off, and that is enough to go on
 * alone, until it is heard again: in the life that was meant, or by one word of a later one.
 */
TEST(said_to_be_off)
{
	struct core_event off = {.type = CORE_EVENT_REQUEST};

	off.request.kind = REQUEST_FENCE_CONFIRM;
	for (int later = 0; later < 2; later++) {
		struct node *a = node_new(0), *b = node_new(1);

		a->arbiter = b->arbiter = false;
		a->other = b;
		b->other = a;
		run_both(a, b, 3 * STARTUP);
		assert_true(a->runs && !self(a).alone);
		a->other = b->other = NULL;
		run_both(a, b, 2 * STARTUP);
		assert_false(a->runs || b->runs);
		off.request.target = 1;
		step(a, &off);
		run_both(a, b, 2 * STARTUP);
		assert_true(a->runs && self(a).alone);
		if (later)
			begin_later_life(b);
		b->other = a;
		run_both(a, b, later ? 2 * INTERVAL : TIMEOUT);
		b->other = later ? NULL : a;
		run_both(a, b, TIMEOUT + LEASE);
		assert_false(a->runs);
		node_free(a);
		node_free(b);
	}
}

/* A1 */
TEST(config)
{
	struct node *n = node_new(0);
	struct core *core;

	n->config.nodes[1].votes = 2;
	assert_int_equal(core_new(&n->config, NULL, NULL, n->now, &core), -EINVAL);
	n->config.nodes[1].votes = 1;
	n->config.takeover = TAKEOVER_FENCE;
	assert_int_equal(core_new(&n->config, NULL, NULL, n->now, &core), -EINVAL);
	node_free(n);
}
