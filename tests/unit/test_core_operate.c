/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Commands about nodes and the cluster, and an agreed configuration (rules O1 to O4, C1, C2). */
#include "tests/unit/core_world.h"

#define SECOND	 1000000ULL
#define HASH_NEW 0xbeefULL

static uint8_t command(struct world *w, uint8_t at, uint8_t kind, uint8_t target)
{
	request(w, at, kind, target);
	run_until(w, 3 * SECOND, NULL);
	return w->last_answer;
}

static uint8_t configure(struct world *w, uint8_t at, uint64_t hash)
{
	struct core_event e = {.type = CORE_EVENT_REQUEST};

	e.request.kind = REQUEST_CONFIG;
	e.request.target = NODE_NONE;
	e.request.value = hash;
	w->last_answer = ANSWER_NONE;
	step(w, at, &e);
	run_until(w, SECOND / 2, NULL);
	return w->last_answer;
}

static void ready(struct world *w, uint8_t node, uint64_t hash)
{
	struct core_event e = {.type = CORE_EVENT_CONFIG_READY};

	e.config_ready.hash = hash;
	step(w, node, &e);
	run_until(w, SECOND / 10, NULL);
}

static struct core_self_info self(const struct world *w, uint8_t node)
{
	struct core_self_info info;

	core_self_info(w->core[node], w->now, &info);
	return info;
}

static struct core_cluster_info cluster(const struct world *w, uint8_t node)
{
	struct core_cluster_info info;

	core_cluster_info(w->core[node], w->now, &info);
	return info;
}

static struct core_group_info look(const struct world *w, uint8_t by)
{
	struct core_group_info info;

	core_group_info(w->core[by], 0, w->now, &info);
	return info;
}

static void kill_node(struct world *w, uint8_t node)
{
	w->dead[node] = true;
	memset(w->running[node], 0, sizeof w->running[node]);
}

static bool all_in(const struct world *w, uint8_t mode)
{
	for (uint8_t i = 0; i < w->n; i++)
		if (!w->dead[i] && self(w, i).mode != mode)
			return false;
	return true;
}

static struct world *started(uint8_t n)
{
	struct world *w = world_new(n, 0);

	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(owner(w), 0);
	return w;
}

/* ---- two orders about the same thing (N4) ---- */

static struct request about(const struct world *w, uint8_t at, uint8_t kind)
{
	struct request r = {.kind = kind, .target = 1};

	r.value = core_newest(w->core[at], &r);
	return r;
}

static uint8_t give(struct world *w, uint8_t at, const struct request *r)
{
	struct core_event e = {
		.type = CORE_EVENT_REQUEST,
		.request = {.kind = r->kind, .target = r->target, .value = r->value}};

	w->last_answer = ANSWER_NONE;
	step(w, at, &e);
	run_until(w, 3 * SECOND, NULL);
	return w->last_answer;
}

/* Wherever it is given, and although the first one has ended: its sender did not know of it. */
TEST(second_order)
{
	static const struct {
		uint8_t first, second, code; /* of the second one, if it is given knowingly */
	} table[] = {
		{REQUEST_GROUP_MOVE, REQUEST_GROUP_STOP, ANSWER_ACCEPTED},
		{REQUEST_GROUP_STOP, REQUEST_GROUP_START, ANSWER_ACCEPTED},
		{REQUEST_GROUP_STOP, REQUEST_RESOURCE_START, ANSWER_ACCEPTED},
		{REQUEST_RESOURCE_STOP, REQUEST_RESOURCE_START, ANSWER_ELSEWHERE},
		{REQUEST_NODE_STOP, REQUEST_NODE_START, ANSWER_ACCEPTED},
		{REQUEST_NODE_STOP, REQUEST_NODE_REBOOT, ANSWER_ACCEPTED},
		{REQUEST_NODE_STOP, REQUEST_CLUSTER_STOP, ANSWER_ACCEPTED},
	};

	for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
		struct world *w = started(3);
		struct request first = about(w, 0, table[i].first);
		struct request second = about(w, 2, table[i].second);

		assert_int_equal(give(w, 0, &first), ANSWER_ACCEPTED);
		assert_int_equal(give(w, 2, &second), ANSWER_BUSY);
		second = about(w, 2, table[i].second);
		assert_int_equal(give(w, 2, &second), table[i].code);
		world_free(w);
	}
}

static void enter(struct world *w, uint8_t at, const struct request *r)
{
	step(w, at,
	     &(struct core_event){.type = CORE_EVENT_REQUEST,
				  .request = {.kind = r->kind,
					      .target = r->target,
					      .object = r->object,
					      .ratio = r->ratio,
					      .value = r->value}});
}

/* They are not about the same thing. */
TEST(other_orders)
{
	struct world *w = started(3);
	struct request resource = about(w, 0, REQUEST_RESOURCE_STOP);
	struct request group = about(w, 1, REQUEST_GROUP_MOVE),
		       node = about(w, 2, REQUEST_NODE_STOP);

	node.target = 2;
	assert_int_equal(give(w, 0, &resource), ANSWER_ACCEPTED);
	assert_int_equal(give(w, 1, &group), ANSWER_ACCEPTED);
	assert_int_equal(give(w, 2, &node), ANSWER_ACCEPTED);
	world_free(w);
}

/* Of two at the same moment, wherever they are given, none is accepted in vain. */
TEST(contrary_orders)
{
	static const struct {
		struct request first, second;
		bool contrary;
	} table[] = {
		{{.kind = REQUEST_GROUP_MOVE, .target = 1},
		 {.kind = REQUEST_GROUP_MOVE, .target = 2},
		 true},
		{{.kind = REQUEST_GROUP_MOVE, .target = 1},
		 {.kind = REQUEST_GROUP_MOVE, .target = 1},
		 false},
		{{.kind = REQUEST_GROUP_MOVE, .target = 1},
		 {.kind = REQUEST_GROUP_STOP, .target = NODE_NONE},
		 true},
		{{.kind = REQUEST_RESOURCE_STOP, .target = NODE_NONE},
		 {.kind = REQUEST_GROUP_STOP, .target = NODE_NONE},
		 true},
		{{.kind = REQUEST_RESOURCE_STOP, .target = NODE_NONE},
		 {.kind = REQUEST_RESOURCE_STOP, .object = 1, .target = NODE_NONE},
		 false},
		{{.kind = REQUEST_NODE_STOP, .target = 0},
		 {.kind = REQUEST_NODE_REBOOT, .target = 0},
		 true},
		{{.kind = REQUEST_NODE_STOP, .target = 0},
		 {.kind = REQUEST_NODE_STOP, .target = 2},
		 false},
		{{.kind = REQUEST_NODE_STOP, .target = 0},
		 {.kind = REQUEST_CLUSTER_REBOOT, .target = NODE_NONE},
		 true},
		{{.kind = REQUEST_CLUSTER_SUSPEND, .target = NODE_NONE},
		 {.kind = REQUEST_RATIO_SET, .target = NODE_NONE, .ratio = 2, .value = SECOND},
		 false},
		{{.kind = REQUEST_RATIO_SET, .target = NODE_NONE, .ratio = 2, .value = SECOND},
		 {.kind = REQUEST_RATIO_SET, .target = NODE_NONE, .ratio = 3, .value = SECOND},
		 true},
	};

	for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
		for (uint8_t at = 0; at < 3; at++) {
			struct world *w = started(3);

			enter(w, at, &table[i].first);
			enter(w, (uint8_t)((at + 1) % 3), &table[i].second);
			run_until(w, SECOND, NULL);
			if ((table[i].contrary && w->answered[ANSWER_ACCEPTED] != 1) ||
			    w->answered[ANSWER_BUSY] != table[i].contrary)
				fail_msg("case %zu at %u: %u accepted, %u busy", i, at,
					 w->answered[ANSWER_ACCEPTED], w->answered[ANSWER_BUSY]);
			world_free(w);
		}
}

/* What runs is started where it is, or refused: a start moves nothing. */
TEST(start_elsewhere)
{
	struct world *w = started(3);

	assert_int_equal(command(w, 1, REQUEST_GROUP_START, 0), ANSWER_NOTHING_TO_DO);
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, 2), ANSWER_ELSEWHERE);
	assert_int_equal(command(w, 1, REQUEST_RESOURCE_START, 2), ANSWER_ELSEWHERE);
	assert_int_equal(command(w, 1, REQUEST_RESOURCE_STOP, NODE_NONE), ANSWER_ACCEPTED);
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, 2), ANSWER_ELSEWHERE);
	assert_int_equal(command(w, 1, REQUEST_RESOURCE_START, 2), ANSWER_ELSEWHERE);
	assert_int_equal(look(w, 1).intent.owner, 0);
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, 0), ANSWER_ACCEPTED);
	assert_int_equal(command(w, 1, REQUEST_GROUP_STOP, NODE_NONE), ANSWER_ACCEPTED);
	assert_int_equal(command(w, 1, REQUEST_GROUP_START, 2), ANSWER_ACCEPTED);
	assert_int_equal(owner(w), 2);
	world_free(w);
}

static uint8_t phase(const struct world *w, uint8_t by, uint8_t node)
{
	struct core_peer_info info;

	core_peer_info(w->core[by], node, w->now, &info);
	return info.phase;
}

/* From the acceptance of an order until it is done there is no moment in which it does not show. */
TEST(phase)
{
	struct world *w = started(3);

	request(w, 0, REQUEST_NODE_STOP, 1);
	while (w->last_answer == ANSWER_NONE)
		run_until(w, SECOND / 1000, NULL);
	assert_int_not_equal(phase(w, 0, 1), NODE_MODE_ONLINE);
	run_until(w, SECOND, NULL);
	assert_int_equal(phase(w, 0, 1), NODE_MODE_STOPPED);
	request(w, 0, REQUEST_NODE_START, 1);
	while (self(w, 0).view.members != 7) {
		if (w->last_answer != ANSWER_NONE)
			assert_int_equal(phase(w, 0, 1), NODE_MODE_STARTING);
		run_until(w, SECOND / 1000, NULL);
	}
	assert_int_equal(phase(w, 0, 1), NODE_MODE_ONLINE);
	world_free(w);
}

/* ---- suspended (O1, O4) ---- */

TEST(suspended_is_told)
{
	struct world *w = started(3);

	assert_int_equal(command(w, 2, REQUEST_CLUSTER_RESUME, NODE_NONE), ANSWER_NOTHING_TO_DO);
	assert_int_equal(command(w, 2, REQUEST_CLUSTER_SUSPEND, NODE_NONE), ANSWER_ACCEPTED);
	assert_int_equal(w->seen[EVENT_CLUSTER_SUSPENDED], 3); /* each node says it */
	assert_int_equal(w->last[EVENT_CLUSTER_SUSPENDED].node, 2);
	assert_int_equal(w->last[EVENT_CLUSTER_SUSPENDED].arg[0], 2);
	for (uint8_t i = 0; i < 3; i++)
		assert_int_equal(cluster(w, i).intent.mode, CLUSTER_SUSPENDED);
	assert_int_equal(command(w, 0, REQUEST_CLUSTER_SUSPEND, NODE_NONE), ANSWER_NOTHING_TO_DO);
	assert_int_equal(command(w, 1, REQUEST_CLUSTER_RESUME, NODE_NONE), ANSWER_ACCEPTED);
	assert_int_equal(w->seen[EVENT_CLUSTER_RESUMED], 3);
	assert_int_equal(w->last[EVENT_CLUSTER_RESUMED].node, 1);
	world_free(w);
}

TEST(suspended_refuses)
{
	static const struct {
		uint8_t kind, code;
	} table[] = {
		{REQUEST_GROUP_START, ANSWER_SUSPENDED},
		{REQUEST_GROUP_STOP, ANSWER_SUSPENDED},
		{REQUEST_GROUP_MOVE, ANSWER_SUSPENDED},
		{REQUEST_RESOURCE_START, ANSWER_SUSPENDED},
		{REQUEST_RESOURCE_STOP, ANSWER_SUSPENDED},
		{REQUEST_NODE_STOP, ANSWER_SUSPENDED},
		{REQUEST_NODE_SHUTDOWN, ANSWER_SUSPENDED},
		{REQUEST_NODE_REBOOT, ANSWER_SUSPENDED},
		{REQUEST_CLUSTER_STOP, ANSWER_SUSPENDED},
		{REQUEST_CLUSTER_SHUTDOWN, ANSWER_SUSPENDED},
		{REQUEST_CLUSTER_REBOOT, ANSWER_SUSPENDED},
		{REQUEST_NODE_START, ANSWER_NOTHING_TO_DO},
		{REQUEST_CLUSTER_START, ANSWER_NOTHING_TO_DO},
		{REQUEST_RATIO_RESET, ANSWER_NOTHING_TO_DO},
		{REQUEST_CONFIG, ANSWER_BAD_VALUE},
	};
	struct world *w = started(3);

	command(w, 1, REQUEST_CLUSTER_SUSPEND, NODE_NONE);
	for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
		assert_int_equal(command(w, 1, table[i].kind, 1), table[i].code);
	assert_int_equal(owner(w), 0);
	assert_true(all_in(w, NODE_MODE_ONLINE));
	world_free(w);
}

/* It stays suspended when a node, the coordinator, and all start again; what was lost waits. */
TEST(suspended_outlives_restarts)
{
	struct world *w = started(3);

	command(w, 1, REQUEST_CLUSTER_SUSPEND, NODE_NONE);
	kill_node(w, 0);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(owner(w), -1);
	assert_int_equal(look(w, 1).blocked, GROUP_BLOCK_SUSPENDED);
	boot(w, 0);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(owner(w), -1); /* its node is back, and nothing starts by itself */
	for (uint8_t i = 0; i < 3; i++) {
		kill_node(w, i);
		boot(w, i);
	}
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(self(w, 1).view.members, 7);
	assert_int_equal(cluster(w, 2).intent.mode, CLUSTER_SUSPENDED);
	assert_int_equal(owner(w), -1);
	assert_int_equal(command(w, 2, REQUEST_CLUSTER_RESUME, NODE_NONE), ANSWER_ACCEPTED);
	assert_int_equal(owner(w), 0);
	world_free(w);
}

/* What an order took from its node is brought to the other one; nothing else starts. */
TEST(suspended_on_its_way)
{
	static const uint8_t kinds[] = {REQUEST_GROUP_MOVE, REQUEST_NODE_STOP};

	for (size_t i = 0; i < sizeof kinds; i++) {
		struct world *w = started(3);

		w->slow[1] = 2; /* resource 1 takes its time */
		assert_int_equal(command(w, 0, REQUEST_GROUP_MOVE, 1), ANSWER_ACCEPTED);
		request(w, 0, kinds[i], kinds[i] == REQUEST_GROUP_MOVE ? 2 : 1);
		run_until(w, SECOND / 10, NULL);
		assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
		request(w, 0, REQUEST_CLUSTER_SUSPEND, NODE_NONE);
		run_until(w, SECOND / 10, NULL);
		assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
		assert_int_equal(look(w, 1).intent.owner, NODE_NONE);
		w->slow[1] = 0;
		answer(w, 1, 1, true);
		run_until(w, SECOND, NULL);
		assert_int_equal(owner(w), kinds[i] == REQUEST_GROUP_MOVE ? 2 : 0);
		kill_node(w, (uint8_t)owner(w));
		run_until(w, SECOND, NULL);
		assert_int_equal(owner(w), -1);
		world_free(w);
	}
}

/* Node 0 has something to do at once, again and again. */
static bool spins(const struct world *w)
{
	static unsigned int times;

	times = ha_time_reached(core_deadline(w->core[0]), w->now) ? times + 1 : 0;
	return times > 1000;
}

/* What did not stop before it was to be started again is left alone, and costs no processor. */
TEST(suspended_while_it_restarts)
{
	struct world *w = started(3);
	struct core_event lost = {.type = CORE_EVENT_RESOURCE_LOST};

	lost.resource_lost.resource = 1;
	w->slow[0] = 2;
	step(w, 0, &lost);
	request(w, 1, REQUEST_CLUSTER_SUSPEND, NODE_NONE);
	run_until(w, SECOND / 10, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	answer(w, 0, 1, false);
	w->slow[0] = 0;
	assert_false(run_until(w, 40 * SECOND, spins));
	assert_int_equal(w->n_stopped, 1);
	assert_int_equal(command(w, 1, REQUEST_CLUSTER_RESUME, NODE_NONE), ANSWER_ACCEPTED);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* Safety goes on: who loses its lease stops its groups. */
TEST(suspended_lease_ends)
{
	struct world *w = started(3);

	command(w, 1, REQUEST_CLUSTER_SUSPEND, NODE_NONE);
	isolate(w, 0, true);
	run_until(w, SECOND, NULL);
	assert_false(w->running[0][0] || w->running[0][1]);
	assert_int_equal(owner(w), -1);
	isolate(w, 0, false);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(owner(w), -1);
	assert_int_equal(command(w, 0, REQUEST_CLUSTER_RESUME, NODE_NONE), ANSWER_ACCEPTED);
	assert_int_equal(owner(w), 0);
	world_free(w);
}

/* An agent that is told to end by its system must not hang; nothing else takes over. */
TEST(suspended_agent_can_leave)
{
	struct world *w = started(3);

	command(w, 1, REQUEST_CLUSTER_SUSPEND, NODE_NONE);
	step(w, 0, &(struct core_event){.type = CORE_EVENT_LEAVE});
	run_until(w, 2 * SECOND, NULL);
	assert_true(w->dead[0]);
	assert_int_equal(owner(w), -1);
	assert_int_equal(command(w, 1, REQUEST_CLUSTER_RESUME, NODE_NONE), ANSWER_ACCEPTED);
	assert_int_equal(owner(w), 1);
	world_free(w);
}

/* ---- stopping nodes (O2) ---- */

TEST(server_stop)
{
	for (uint8_t at = 0; at < 3; at++)
		for (uint8_t target = 0; target < 3; target++) {
			struct world *w = started(3);

			assert_int_equal(command(w, at, REQUEST_NODE_STOP, target),
					 ANSWER_ACCEPTED);
			assert_int_equal(self(w, target).mode, NODE_MODE_STOPPED);
			assert_int_equal(owner(w), target == 0 ? 1 : 0);
			assert_int_equal(w->power[target], FINAL_NONE);
			assert_int_equal(w->seen[EVENT_NODE_SILENT], 0);
			assert_int_equal(command(w, at, REQUEST_NODE_START, target),
					 ANSWER_ACCEPTED);
			assert_true(all_in(w, NODE_MODE_ONLINE));
			world_free(w);
		}
}

TEST(server_power)
{
	struct world *w = started(3);

	w->slow[0] = 2; /* resource 1 takes its time */
	request(w, 1, REQUEST_NODE_SHUTDOWN, 0);
	run_until(w, SECOND / 2, NULL);
	assert_int_equal(self(w, 0).mode, NODE_MODE_STOPPING);
	assert_int_equal(w->power[0], FINAL_NONE);
	assert_int_equal(w->seen[EVENT_NODE_POWER], 0);
	w->slow[0] = 0;
	answer(w, 0, 1, true);
	assert_true(run_until(w, SECOND, on_1));
	run_until(w, SECOND, NULL);
	assert_int_equal(w->power[0], FINAL_SHUTDOWN);
	assert_int_equal(w->seen[EVENT_NODE_POWER], 1);
	assert_int_equal(w->last[EVENT_NODE_POWER].arg[0], POWER_SHUTDOWN);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	/*
	 * the machine goes; nobody is fenced, nothing is lost; its next life is not told to
	 * leave
	 */
	w->dead[0] = true;
	run_until(w, SECOND, NULL);
	assert_int_equal(owner(w), 1);
	w->power[0] = FINAL_NONE;
	boot(w, 0);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(self(w, 0).mode, NODE_MODE_ONLINE);
	assert_int_equal(w->power[0], FINAL_NONE);
	/* one that has stopped already can still be sent to reboot */
	assert_int_equal(command(w, 1, REQUEST_NODE_STOP, 2), ANSWER_ACCEPTED);
	assert_int_equal(command(w, 1, REQUEST_NODE_STOP, 2), ANSWER_NOTHING_TO_DO);
	assert_int_equal(command(w, 1, REQUEST_NODE_REBOOT, 2), ANSWER_ACCEPTED);
	assert_int_equal(w->power[2], FINAL_REBOOT);
	assert_int_equal(command(w, 1, REQUEST_NODE_REBOOT, 9), ANSWER_BAD_TARGET);
	world_free(w);
}

/* ---- the last vote (O5) ---- */

/* With one of three away, the second one is what the last one's groups run by. */
TEST(server_is_needed)
{
	static const uint8_t kinds[] = {REQUEST_NODE_STOP, REQUEST_NODE_SHUTDOWN,
					REQUEST_NODE_REBOOT};
	struct world *w = started(3);

	kill_node(w, 2);
	run_until(w, SECOND, NULL);
	for (uint8_t target = 0; target < 2; target++) /* the group could go on elsewhere, too */
		for (size_t i = 0; i < sizeof kinds; i++)
			assert_int_equal(command(w, 1, kinds[i], target), ANSWER_NEEDED);
	assert_int_equal(owner(w), 0);
	assert_true(all_in(w, NODE_MODE_ONLINE));
	boot(w, 2);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(command(w, 1, REQUEST_NODE_STOP, 1), ANSWER_ACCEPTED);
	assert_int_equal(command(w, 0, REQUEST_NODE_STOP, 2), ANSWER_NEEDED); /* who left is away */
	w->force = true;
	assert_int_equal(command(w, 0, REQUEST_NODE_STOP, 2), ANSWER_ACCEPTED);
	assert_int_equal(owner(w), -1);
	world_free(w);
}

/* Nothing is lost by it that would go on. */
TEST(server_is_not_needed)
{
	struct world *w = started(3);

	kill_node(w, 2);
	run_until(w, SECOND, NULL);
	assert_int_equal(command(w, 1, REQUEST_GROUP_STOP, NODE_NONE), ANSWER_ACCEPTED);
	assert_int_equal(command(w, 1, REQUEST_NODE_STOP, 1), ANSWER_ACCEPTED);
	world_free(w);
	w = started(3);
	kill_node(w, 2);
	run_until(w, SECOND, NULL);
	assert_int_equal(command(w, 1, REQUEST_CLUSTER_STOP, NODE_NONE), ANSWER_ACCEPTED);
	assert_true(all_in(w, NODE_MODE_STOPPED));
	world_free(w);
	w = world_new(3, 0); /* the others could not run it */
	w->config.groups[0].n_nodes = 1;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	run_until(w, 2 * SECOND, NULL);
	kill_node(w, 2);
	run_until(w, SECOND, NULL);
	assert_int_equal(command(w, 1, REQUEST_NODE_STOP, 1), ANSWER_NEEDED);
	assert_int_equal(command(w, 1, REQUEST_NODE_STOP, 0), ANSWER_ACCEPTED);
	world_free(w);
}

/* Of two at the same moment one is carried out, wherever they are given. */
TEST(servers_are_needed_together)
{
	for (uint8_t at = 0; at < 3; at++) {
		struct world *w = started(3);

		enter(w, at, &(struct request){.kind = REQUEST_NODE_STOP, .target = 1});
		enter(w, (uint8_t)((at + 1) % 3),
		      &(struct request){.kind = REQUEST_NODE_REBOOT, .target = 2});
		run_until(w, 2 * SECOND, NULL);
		assert_int_equal(w->answered[ANSWER_ACCEPTED], 1);
		assert_int_equal(w->answered[ANSWER_NEEDED], 1);
		assert_int_equal(owner(w), 0);
		world_free(w);
	}
}

/* ---- the permit (O6) ---- */

static uint8_t permit(struct world *w, uint8_t at, uint8_t kind, uint8_t target)
{
	return give(w, at,
		    &(struct request){.kind = kind, .target = target, .value = VALUE_PERMIT});
}

/* Of all that ask at the same moment one may go, and the next one only when that is back. */
TEST(permit_for_one)
{
	for (uint8_t at = 0; at < 5; at++) {
		struct world *w = started(5);
		struct core_peer_info info;
		uint8_t gone = 0, next;

		for (uint8_t i = 0; i < 5; i++)
			enter(w, (uint8_t)((at + i) % 5),
			      &(struct request){.kind = REQUEST_NODE_STOP,
						.target = (uint8_t)((at + i) % 5),
						.value = VALUE_PERMIT});
		run_until(w, 2 * SECOND, NULL);
		assert_int_equal(w->answered[ANSWER_ACCEPTED], 1);
		assert_int_equal(w->answered[ANSWER_BUSY], 4);
		while (self(w, gone).mode != NODE_MODE_STOPPED)
			gone++;
		next = (uint8_t)((gone + 1) % 5);
		core_peer_info(w->core[next], gone, w->now, &info);
		assert_true(info.permit);
		kill_node(w, gone);
		run_until(w, SECOND, NULL);
		assert_int_equal(permit(w, next, REQUEST_NODE_STOP, next), ANSWER_BUSY);
		boot(w, gone);
		run_until(w, 2 * SECOND, NULL);
		assert_int_equal(permit(w, next, REQUEST_NODE_STOP, next), ANSWER_ACCEPTED);
		assert_int_equal(permit(w, next, REQUEST_NODE_STOP, next), ANSWER_NOTHING_TO_DO);
		world_free(w);
	}
}

/* From one that does not come back a person takes it. */
TEST(permit_taken_back)
{
	struct world *w = started(5);

	assert_int_equal(permit(w, 1, REQUEST_NODE_STOP, 1), ANSWER_ACCEPTED);
	kill_node(w, 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(command(w, 2, REQUEST_NODE_START, 1), ANSWER_TARGET_DOWN);
	assert_int_equal(permit(w, 2, REQUEST_NODE_STOP, 2), ANSWER_BUSY);
	assert_int_equal(permit(w, 3, REQUEST_NODE_START, 1), ANSWER_ACCEPTED);
	assert_int_equal(permit(w, 3, REQUEST_NODE_START, 1), ANSWER_TARGET_DOWN);
	assert_int_equal(permit(w, 2, REQUEST_NODE_STOP, 2), ANSWER_ACCEPTED);
	assert_int_equal(permit(w, 3, REQUEST_NODE_START, 2), ANSWER_ACCEPTED); /* still there */
	assert_int_equal(self(w, 2).mode, NODE_MODE_ONLINE);
	boot(w, 1);
	run_until(w, 2 * SECOND, NULL);
	assert_true(all_in(w, NODE_MODE_ONLINE));
	world_free(w);
}

/* From the row on it is no candidate, though it has not said so itself yet. */
TEST(leaving_is_no_candidate)
{
	struct world *w = started(3);

	w->frozen[1] = true;
	run_until(w, 5000, NULL);
	request(w, 0, REQUEST_NODE_STOP, 1);
	run_until(w, 5000, NULL);
	request(w, 0, REQUEST_GROUP_MOVE, NODE_NONE);
	w->frozen[1] = false;
	run_until(w, 3 * SECOND, NULL);
	assert_int_equal(owner(w), 2);
	assert_int_equal(w->starts, 4); /* two resources, here and there */
	world_free(w);
}

/* ---- the whole cluster (O3) ---- */

static void stop_and_start(uint8_t stop_at, uint8_t start_at, bool groups)
{
	struct world *w = world_new(3, 0);

	if (!groups)
		w->config.n_groups = w->config.n_resources = 0;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	run_until(w, 2 * SECOND, NULL);
	unsigned int starts = w->starts;
	assert_int_equal(command(w, stop_at, REQUEST_CLUSTER_STOP, NODE_NONE), ANSWER_ACCEPTED);
	assert_true(all_in(w, NODE_MODE_STOPPED));
	assert_int_equal(w->starts, starts); /* nothing has wandered */
	assert_int_equal(owner(w), -1);
	assert_int_equal(w->seen[EVENT_NODE_SILENT] + w->seen[EVENT_LEASE_EXPIRED], 0);
	run_until(w, 5 * SECOND, NULL);
	assert_true(all_in(w, NODE_MODE_STOPPED));
	assert_int_equal(command(w, start_at, REQUEST_CLUSTER_START, NODE_NONE), ANSWER_ACCEPTED);
	assert_true(all_in(w, NODE_MODE_ONLINE));
	assert_int_equal(owner(w), groups ? 0 : -1);
	assert_int_equal(command(w, start_at, REQUEST_CLUSTER_START, NODE_NONE),
			 ANSWER_NOTHING_TO_DO);
	/* that start does not bring back who is stopped later */
	assert_int_equal(command(w, start_at, REQUEST_NODE_STOP, 2), ANSWER_ACCEPTED);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(self(w, 2).mode, NODE_MODE_STOPPED);
	world_free(w);
}

TEST(cluster_stop_and_start)
{
	for (uint8_t at = 0; at < 3; at++) {
		stop_and_start(at, (uint8_t)(2 - at), true);
		stop_and_start(at, at, false);
	}
}

/* Their systems tell them one after the other: the last one still has groups to stop. */
TEST(all_are_told_to_end)
{
	struct world *w = started(3);

	w->slow[0] = 2;
	for (uint8_t i = 3; i-- > 0;) {
		step(w, i, &(struct core_event){.type = CORE_EVENT_LEAVE});
		run_until(w, w->config.timeout_us / 2, NULL);
	}
	run_until(w, SECOND / 2, NULL);
	assert_int_equal(w->seen[EVENT_LEASE_EXPIRED], 0);
	assert_true(self(w, 0).lease_valid);
	w->slow[0] = 0;
	answer(w, 0, 1, true);
	run_until(w, 2 * SECOND, NULL);
	assert_true(w->dead[0] && w->dead[1] && w->dead[2]);
	assert_int_equal(w->seen[EVENT_LEASE_EXPIRED], 0);
	world_free(w);
}

TEST(cluster_reboot)
{
	struct world *w = started(3);

	assert_int_equal(command(w, 1, REQUEST_CLUSTER_REBOOT, NODE_NONE), ANSWER_ACCEPTED);
	for (uint8_t i = 0; i < 3; i++)
		assert_int_equal(w->power[i], FINAL_REBOOT);
	assert_int_equal(w->seen[EVENT_NODE_POWER], 3);
	assert_int_equal(w->starts, 2);
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	run_until(w, 3 * SECOND, NULL);
	assert_int_equal(owner(w), 0);
	world_free(w);
}

/* The coordinator has nothing to stop, but it alone knows the rows that tell the others to go. */
TEST(cluster_reboot_reaches_all)
{
	struct world *w = world_new(3, 0);

	w->config.groups[0].nodes[0] = 1;
	w->config.groups[0].nodes[1] = 0;
	w->power_is_quick = true;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(owner(w), 1);
	request(w, 2, REQUEST_CLUSTER_REBOOT, NODE_NONE);
	run_until(w, 2 * SECOND, NULL);
	for (uint8_t i = 0; i < 3; i++)
		assert_int_equal(w->power[i], FINAL_REBOOT);
	assert_int_equal(w->seen[EVENT_NODE_SILENT], 0);
	world_free(w);
}

/* ---- an agreed configuration (C1, C2) ---- */

TEST(config_needs_all)
{
	struct world *w = started(3);

	assert_int_equal(configure(w, 1, 0), ANSWER_BAD_VALUE);
	assert_int_equal(configure(w, 1, HASH_NEW), ANSWER_NOT_READY);
	ready(w, 0, HASH_NEW);
	ready(w, 1, HASH_NEW);
	assert_int_equal(w->seen[EVENT_CONFIG_READY], 2);
	assert_int_equal(configure(w, 1, HASH_NEW), ANSWER_NOT_READY);
	ready(w, 2, HASH_NEW + 1);
	assert_int_equal(configure(w, 1, HASH_NEW), ANSWER_NOT_READY);
	assert_int_equal(w->applied[0] + w->applied[1] + w->applied[2], 0);
	ready(w, 2, HASH_NEW);
	ready(w, 0, 0); /* one has lost it again */
	assert_int_equal(configure(w, 1, HASH_NEW), ANSWER_NOT_READY);
	ready(w, 0, HASH_NEW);
	assert_int_equal(configure(w, 1, HASH_NEW), ANSWER_ACCEPTED);
	for (uint8_t i = 0; i < 3; i++) {
		assert_int_equal(w->applied[i], 1);
		assert_int_equal(w->apply_generation[i], 1);
		assert_int_equal(w->apply_hash[i], HASH_NEW);
		assert_int_equal(cluster(w, i).intent.config_generation, 1);
	}
	assert_int_equal(w->seen[EVENT_CONFIG_AGREED], 3);
	world_free(w);
}

/* All or none: nobody applies it before all have it on disk. */
TEST(config_waits_for_disks)
{
	struct world *w = started(3);

	for (uint8_t i = 0; i < 3; i++)
		ready(w, i, HASH_NEW);
	w->disk_slow[2] = true;
	assert_int_equal(configure(w, 1, HASH_NEW), ANSWER_NONE);
	assert_int_equal(w->applied[0] + w->applied[1] + w->applied[2], 0);
	w->disk_slow[2] = false;
	disk_done(w, 2);
	run_until(w, SECOND / 10, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	assert_int_equal(w->applied[0] + w->applied[1] + w->applied[2], 3);
	world_free(w);
}

/* One had no view for a moment, and applied it: two halves that differ would never have another. */
TEST(config_has_begun)
{
	struct world *w = started(3);
	struct core_config config = w->config;
	struct core *c;

	for (uint8_t i = 0; i < 3; i++)
		ready(w, i, HASH_NEW);
	w->disk_slow[2] = true;
	assert_int_equal(configure(w, 1, HASH_NEW), ANSWER_NONE);
	config.self = 1;
	config.config_hash = config.objects_hash = HASH_NEW;
	assert_int_equal(core_reconfigure(w->core[1], &config, &c), 0);
	core_free(w->core[1]);
	w->core[1] = c;
	run_until(w, SECOND / 10, NULL);
	assert_int_equal(w->applied[0], 1);
	assert_int_equal(w->applied[2], 0); /* not before it is on its own disk */
	w->disk_slow[2] = false;
	disk_done(w, 2);
	run_until(w, SECOND / 10, NULL);
	assert_int_equal(w->applied[2], 1);
	world_free(w);
}

/* The coordinator dies with the row told and nothing answered: the others go on without it. */
TEST(config_outlives_its_coordinator)
{
	struct world *w = started(3);

	for (uint8_t i = 0; i < 3; i++)
		ready(w, i, HASH_NEW);
	w->disk_slow[2] = true;
	configure(w, 1, HASH_NEW);
	kill_node(w, 0);
	w->disk_slow[2] = false;
	disk_done(w, 2);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	assert_int_equal(w->applied[1], 1);
	assert_int_equal(w->applied[2], 1);
	world_free(w);
}

/* The coordinator is cut off with a row that nobody else has heard of: it would run with what the
 * cluster never agreed on, and with a newer generation, for ever. */
TEST(config_of_one_cut_off)
{
	struct world *w = started(3);

	for (uint8_t i = 0; i < 3; i++)
		ready(w, i, HASH_NEW);
	isolate(w, 0, true);
	assert_int_not_equal(configure(w, 0, HASH_NEW), ANSWER_ACCEPTED);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(w->applied[0], 0);
	assert_int_equal(command(w, 1, REQUEST_CLUSTER_SUSPEND, NODE_NONE), ANSWER_ACCEPTED);
	isolate(w, 0, false);
	run_until(w, 2 * SECOND, NULL);
	for (uint8_t i = 0; i < 3; i++) {
		assert_int_equal(w->applied[i], 0);
		assert_int_equal(cluster(w, i).intent.config_generation, 0);
	}
	world_free(w);
}

/* Who was away gets the row when it is back, and applies it as soon as it has the text. */
TEST(config_and_who_was_away)
{
	struct world *w = started(3);

	kill_node(w, 2);
	run_until(w, SECOND, NULL);
	ready(w, 0, HASH_NEW);
	ready(w, 1, HASH_NEW);
	assert_int_equal(configure(w, 1, HASH_NEW), ANSWER_ACCEPTED);
	boot(w, 2);
	run_until(w, 2 * SECOND, NULL);
	assert_int_equal(cluster(w, 2).intent.config_hash, HASH_NEW);
	assert_int_equal(w->applied[2], 0);
	ready(w, 2, HASH_NEW);
	assert_int_equal(w->applied[2], 1);
	run_until(w, SECOND, NULL);
	assert_int_equal(w->applied[2], 1); /* once */
	ready(w, 2, HASH_NEW);		    /* it did not succeed, and says so by another try */
	assert_int_equal(w->applied[2], 2);
	world_free(w);
}

/* Generations go on from what is configured, though the rows on disk were lost. */
TEST(config_generation)
{
	struct world *w = world_new(3, 0);

	w->config.config_generation = 7;
	w->config.config_hash = HASH_NEW - 1;
	for (uint8_t i = 0; i < 3; i++)
		boot(w, i);
	run_until(w, 2 * SECOND, NULL);
	for (uint8_t i = 0; i < 3; i++)
		ready(w, i, HASH_NEW);
	assert_int_equal(configure(w, 1, HASH_NEW), ANSWER_ACCEPTED);
	assert_int_equal(w->apply_generation[2], 8);
	world_free(w);
}
