/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Two nodes whose takeover changes while they run (rule J9), and one of them is lost meanwhile. */
#include "tests/unit/core_fencing.h"

#include <errno.h>

#define SECOND	 1000000ULL
#define HASH_OLD 0x100ULL
#define HASH_NEW 0x200ULL

/* Either goes by an arbiter, which is never reached here, or by fencing; both have the devices. */
static struct core_config by(const struct core_config *config, enum takeover takeover)
{
	struct core_config c = *config;

	c.takeover = (uint8_t)takeover;
	c.fence_tie = takeover == TAKEOVER_FENCE;
	c.arbiter = !c.fence_tie;
	return c;
}

static struct world *started(enum takeover takeover)
{
	struct world *w = fence_config(2);

	w->config = by(&w->config, takeover);
	w->config.config_hash = w->config.safety_hash = HASH_OLD;
	for (uint8_t r = 0; r < 2; r++)
		(void)snprintf(w->config.resources[r].name, NAME_SIZE, "r%u", r);
	fence_boot(w);
	return w;
}

static void get_ready(struct world *w, uint8_t node)
{
	struct core_event e = {.type = CORE_EVENT_CONFIG_READY};

	e.config_ready.hash = HASH_NEW;
	e.config_ready.regroups = e.config_ready.fences = true;
	step(w, node, &e);
}

static void order_at(struct world *w, uint8_t node)
{
	struct core_event e = {.type = CORE_EVENT_REQUEST};

	e.request.kind = REQUEST_CONFIG;
	e.request.target = NODE_NONE;
	e.request.value = HASH_NEW;
	step(w, node, &e);
}

static void order(struct world *w)
{
	order_at(w, 0);
}

/* Both have agreed on the other one, and go by the former one. */
static struct core_config agreed(struct world *w)
{
	struct core_config next = by(
		&w->config, w->config.takeover == TAKEOVER_FENCE ? TAKEOVER_LEASE : TAKEOVER_FENCE);

	next.config_hash = next.safety_hash = HASH_NEW;
	for (uint8_t i = 0; i < 2; i++)
		get_ready(w, i);
	run_until(w, 100 * MS, NULL);
	order(w);
	run_until(w, 100 * MS, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	return next;
}

static void change_over(struct world *w, uint8_t node, struct core_config *next)
{
	struct core *c = NULL;

	next->self = node;
	assert_int_equal(core_reconfigure(w->core[node], next, &c), 0);
	core_free(w->core[node]);
	w->core[node] = c;
	core_check(c);
}

static struct cluster_intent row(const struct world *w, uint8_t node)
{
	struct core_cluster_info info;

	core_cluster_info(w->core[node], w->now, &info);
	return info.intent;
}

/* Nobody is lost: nothing moves, nobody is switched off, and in the end only the new one counts. */
TEST(both_stay)
{
	for (int t = TAKEOVER_FENCE; t <= TAKEOVER_LEASE; t++) {
		struct world *w = started((enum takeover)t);
		struct core_config next = agreed(w);

		assert_true(row(w, 1).regroups && row(w, 1).fences);
		change_over(w, 0, &next);
		run_until(w, 200 * MS, NULL);
		assert_true(row(w, 0).fences);
		change_over(w, 1, &next);
		run_until(w, 300 * MS, NULL);
		assert_false(row(w, 0).regroups || row(w, 0).fences || row(w, 1).regroups);
		assert_true(on_0(w) && w->starts == 0 && !orders(w));
		world_free(w);
	}
}

static bool is_known_to_1(const struct world *w)
{
	return row(w, 1).regroups;
}

static bool is_applied_by_0(const struct world *w)
{
	return w->applied[0] > 0;
}

/* The coordinator goes by it, and his word that it was accepted is lost: that is word enough. */
TEST(answer_is_lost)
{
	struct world *w = started(TAKEOVER_LEASE);
	struct core_config next = by(&w->config, TAKEOVER_FENCE);

	next.config_hash = next.safety_hash = HASH_NEW;
	for (uint8_t i = 0; i < 2; i++)
		get_ready(w, i);
	run_until(w, 100 * MS, NULL);
	w->last_answer = ANSWER_NONE;
	order_at(w, 1);
	assert_true(run_until(w, 100 * MS, is_known_to_1));
	w->lose[0][1] = true;
	assert_true(run_until(w, 100 * MS, is_applied_by_0));
	assert_int_equal(w->last_answer, ANSWER_NONE);
	change_over(w, 0, &next);
	w->lose[0][1] = false;
	w->no_answers[0] = true;
	run_until(w, 50 * MS, NULL);
	assert_int_equal(w->last_answer, ANSWER_ACCEPTED);
	world_free(w);
}

/*
 * Whoever is left switches the other one off and takes its group over, whichever configuration
 * either goes by.
 */
TEST(one_is_lost)
{
	for (unsigned int i = 0; i < 4; i++) {
		struct world *w = started(i & 1 ? TAKEOVER_FENCE : TAKEOVER_LEASE);
		struct core_config next = agreed(w);

		change_over(w, 0, &next);
		if (i & 2) {
			run_until(w, 20 * MS, NULL);
			change_over(w, 1, &next);
		}
		isolate(w, 0, true); /* it runs on */
		power_off(w, 0);
		run_until(w, 300 * MS, NULL);
		if (!(i & 2) && w->config.takeover == TAKEOVER_LEASE)
			change_over(w, 1, &next); /* it has no devices before */
		assert_true(run_until(w, 5 * SECOND, on_1));
		assert_true(orders(w) > 0);
		world_free(w);
	}
}

/*
 * J3: a half has gone on by the quorum disk, and may do so again by the former configuration. So
 * the next one is not applied before the other half surely runs nothing.
 */
TEST(who_does_not_know_is_out)
{
	struct world *w = fence_config(2);
	struct core_event e = {.type = CORE_EVENT_FENCED};

	w->config.fence_tie = false;
	w->config.disk_timeout_us = w->config.stall_timeout_us = 100 * MS;
	w->config.interval_us = 5 * MS;
	w->config.config_hash = w->config.safety_hash = HASH_OLD;
	fence_boot(w);
	w->device[1][0] = w->device[1][1] = DEVICE_FAILS;
	e.fenced.node = 1;
	e.fenced.incarnation = self(w, 1).incarnation;
	for (uint8_t i = 0; i < 2; i++)
		get_ready(w, i);
	run_until(w, 100 * MS, NULL);
	w->disk_slow[1] = true; /* it is lost before the row is on its disk */
	order(w);
	run_until(w, 10 * MS, NULL);
	power_off(w, 1);
	run_until(w, 5 * SECOND, NULL);
	assert_int_equal(self(w, 0).view.members, 1);
	assert_true(on_0(w) && row(w, 0).regroups);
	assert_int_equal(w->applied[0], 0);
	step(w, 0, &e);
	run_until(w, 100 * MS, NULL);
	assert_int_equal(w->applied[0], 1);
	assert_int_equal(w->apply_hash[0], HASH_NEW);
	world_free(w);
}

/* What cannot follow what while groups run. */
TEST(refused)
{
	struct world *w = started(TAKEOVER_FENCE);
	struct core_config next = by(&w->config, TAKEOVER_LEASE);

	next.self = 0;
	next.safety_hash = next.config_hash = HASH_NEW;
	assert_int_equal(core_regroups(w->core[0], &next), 1);
	next.nodes[1].n_fence_levels = 0; /* who goes by fencing must be switched off by it */
	assert_int_equal(core_regroups(w->core[0], &next), -EINVAL);
	next.nodes[1].n_fence_levels = 2;
	next.arbiter = false;
	next.nodes[1].votes = 0;
	assert_int_equal(core_regroups(w->core[0], &next), -EINVAL);
	next.nodes[1].votes = 1;
	next.disk_timeout_us = next.timeout_us;
	assert_int_equal(core_regroups(w->core[0], &next), -EINVAL);
	world_free(w);
}
