/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The power-cycle test (docs/fencing.md, rule X19): switches a standby node off with one level of
 * its devices, checks that this node and no other went away, and switches it on again.
 *
 *   SAVING --> OFF --> WATCHING --> ON --> RETURNING
 *
 * ON follows also after a failure, because the devices may have switched off some other machine.
 */
#include "agent/fence/internal.h"

#include "util/clock.h"
#include "util/why.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define SAVE_US	       (30 * USEC_PER_SEC)
#define WATCH_US       (10 * USEC_PER_SEC) /* in addition to the time that detection takes */
#define RETURN_US      (900 * USEC_PER_SEC)
#define POLL_US	       (50 * USEC_PER_MSEC)
#define COMMAND_NUMBER 5 /* first argument of EVENT_FENCE_COMMAND */

#define refuse(why, error, ...) say_why(why, FENCE_WHY, -(error), __VA_ARGS__)

static const char *name_of(const struct fencing *fencing, unsigned int node)
{
	return fencing->host->config->nodes[node].name;
}

/* The tested level in the configuration in force; -ENOENT if its settings have changed. */
static int find_level(const struct fencing *fencing)
{
	const struct fence_power_test *test = &fencing->power_test;
	const struct fence_target *target = &fencing->targets[test->order.target];

	for (uint8_t l = 0; l < target->n_levels; l++)
		if (target->levels[l].fingerprint == test->fingerprint)
			return l;
	return -ENOENT;
}

static void enter(struct fence_power_test *test, enum power_test_phase phase)
{
	test->phase = phase;
	test->since = clock_boot();
	/* In the other phases a job is running, and its end leads on. */
	test->due = phase == POWER_TEST_OFF || phase == POWER_TEST_ON ? HA_TIME_NEVER : test->since;
}

/* ---- results ---- */

static void say_command(struct fencing *fencing, enum command_word word, const char *text)
{
	const struct fence_power_test *test = &fencing->power_test;
	struct event event = host_event(fencing->host, EVENT_FENCE_COMMAND);

	event.node = test->order.target;
	event.arg[0] = COMMAND_NUMBER;
	event.arg[1] = word;
	event.arg[2] = ha_time_since(clock_boot(), test->began);
	(void)snprintf(event.text, sizeof event.text, "%.95s", text);
	fencing->host->record(fencing->host, &event);
}

static void say_step(const struct fencing *fencing, const char *name, const char *text)
{
	const struct fence_power_test *test = &fencing->power_test;
	struct fence_step step = {.level = test->order.level,
				  .ok = true,
				  .took_us = ha_time_since(clock_boot(), test->since)};

	(void)snprintf(step.device, sizeof step.device, "%s", name_of(fencing, test->order.target));
	(void)snprintf(step.step, sizeof step.step, "%s", name);
	(void)snprintf(step.text, sizeof step.text, "%s", text);
	if (test->order.step)
		test->order.step(&step, test->order.userdata);
}

static void record_result(struct fencing *fencing, enum fence_test_result result)
{
	const struct fence_power_test *test = &fencing->power_test;
	uint8_t target = test->order.target;
	int l = find_level(fencing);
	struct fence_level *level;

	if (l < 0)
		return;
	level = &fencing->targets[target].levels[l];
	(void)fence_evidence_add_test(&level->evidence, level->evidence.test_number + 1, result);
	level->fault[0] = '\0';
	if (result == FENCE_TEST_NOT_PASSED)
		(void)snprintf(level->fault, sizeof level->fault,
			       "the power-cycle test failed: %.200s", test->problem);
	fence_verify_changed(fencing, target, (uint8_t)l, test->problem);
	fence_check_soon(fencing, target);
}

/* Notes the first problem. `disproved`: it shows that the level does not fence the node. */
__attribute__((format(printf, 3, 4))) static void fail(struct fencing *fencing, bool disproved,
						       const char *format, ...)
{
	struct fence_power_test *test = &fencing->power_test;
	va_list ap;

	if (test->problem[0])
		return;
	va_start(ap, format);
	(void)vsnprintf(test->problem, sizeof test->problem, format, ap);
	va_end(ap);
	if (disproved)
		record_result(fencing, FENCE_TEST_NOT_PASSED);
}

/* Answers the order that the core gave meanwhile, when it saw the target fall silent. */
static void release_order(struct fencing *fencing, bool off)
{
	struct fence_power_test *test = &fencing->power_test;

	if (test->held_operation)
		fence_answer_core(fencing->host, test->held_operation,
				  off ? RESOURCE_RESULT_OK : RESOURCE_RESULT_FAILED,
				  off ? "switched off by the power-cycle test"
				      : "a power-cycle test is running");
	test->held_operation = 0;
}

static void finish(struct fencing *fencing)
{
	struct fence_power_test *test = &fencing->power_test;
	const struct fence_order_by_hand order = test->order;
	struct fence_end end = {.ok = !test->problem[0],
				.level = order.level,
				.took_us = ha_time_since(clock_boot(), test->began)};

	release_order(fencing, false);
	if (end.ok)
		record_result(fencing, FENCE_TEST_PASSED);
	memcpy(end.text, test->problem, sizeof end.text);
	say_command(fencing, end.ok ? COMMAND_DONE : COMMAND_FAILED, end.text);
	*test = (struct fence_power_test){.due = HA_TIME_NEVER};
	fencing->save_at = clock_boot();
	if (order.end)
		order.end(&end, order.userdata);
}

/* ---- phases ---- */

static void switch_power(struct fencing *fencing, enum fence_verb verb)
{
	struct fence_power_test *test = &fencing->power_test;
	int level = find_level(fencing), r = level;

	if (level >= 0) {
		fence_check_stop(fencing);
		r = fence_job_start(fencing, &(struct fence_job){.kind = FENCE_JOB_POWER_TEST,
								 .verb = verb,
								 .target = test->order.target,
								 .level = (uint8_t)level,
								 .order = test->order});
	}
	if (r >= 0) {
		enter(test, verb == FENCE_VERB_OFF ? POWER_TEST_OFF : POWER_TEST_ON);
		return;
	}
	fail(fencing, false, "cannot switch node %s %s: %s", name_of(fencing, test->order.target),
	     fence_verb_to_string(verb),
	     level < 0 ? "the settings of its devices have changed" : strerror(-r));
	finish(fencing);
}

/* The cluster must be able to lose the target. */
static int check_cluster(const struct fencing *fencing, uint8_t target, char why[FENCE_WHY])
{
	const struct config *config = fencing->host->config;
	struct core_peer_info info;
	uint16_t group;

	for (uint8_t n = 0; n < config->n_nodes; n++) {
		(void)fence_peer_is_heard(fencing, n, &info);
		if (!config->nodes[n].removed && info.state != PEER_MEMBER)
			return refuse(why, EBUSY,
				      "node %s is not online. The power-cycle test needs all nodes",
				      name_of(fencing, n));
	}
	if (fence_runs_group(fencing, target, &group))
		return refuse(why, EBUSY,
			      "node %s runs group %s. Only a standby node is tested: move the "
			      "group first",
			      name_of(fencing, target), config->groups[group].name);
	return 0;
}

static void await_saved(struct fencing *fencing, ha_time now)
{
	struct fence_power_test *test = &fencing->power_test;
	struct core_peer_info info;
	char why[FENCE_WHY] = "cannot write to the state directory; nothing was switched";
	bool saved = fence_verify_is_saved(fencing);

	if (!saved && ha_time_since(now, test->since) < SAVE_US)
		return;
	if (!saved || check_cluster(fencing, test->order.target, why) < 0) {
		fail(fencing, false, "%s", why);
		finish(fencing);
		return;
	}
	for (uint8_t n = 0; n < fencing->host->config->n_nodes; n++) {
		(void)fence_peer_is_heard(fencing, n, &info);
		test->incarnations[n] = info.incarnation;
	}
	switch_power(fencing, FENCE_VERB_OFF);
}

/* The node has sent a heartbeat since the devices read off, and has not restarted. */
static bool has_survived(const struct fencing *fencing, uint8_t node)
{
	const struct fence_power_test *test = &fencing->power_test;
	struct core_peer_info info;

	(void)fence_peer_is_heard(fencing, node, &info);
	return info.incarnation == test->incarnations[node] &&
	       ha_time_before(test->since, info.alive_at);
}

/* Another node than the target that has not yet shown that it survived; NODE_NONE. */
static uint8_t missing_node(const struct fencing *fencing)
{
	const struct host *host = fencing->host;

	for (uint8_t n = 0; n < host->config->n_nodes; n++)
		if (n != host->self && n != fencing->power_test.order.target &&
		    !host->config->nodes[n].removed && !has_survived(fencing, n))
			return n;
	return NODE_NONE;
}

/* Only a level that was trusted before proves anything to the core (X16). */
static void went_away(struct fencing *fencing)
{
	const struct fence_power_test *test = &fencing->power_test;
	uint8_t target = test->order.target;
	int level = find_level(fencing);

	say_step(fencing, "heartbeats", "stopped; all other nodes are still running");
	if (level < 0 || !fence_is_trusted(fence_level_grade(fencing, target, (uint8_t)level)))
		return;
	release_order(fencing, true);
	fencing->host->post(
		fencing->host,
		&(struct core_event){.type = CORE_EVENT_FENCED,
				     .fenced = {.node = target,
						.incarnation = test->incarnations[target],
						.since = test->began,
						.level = (uint8_t)level}});
}

static void watch(struct fencing *fencing, ha_time now)
{
	struct fence_power_test *test = &fencing->power_test;
	const char *name = name_of(fencing, test->order.target);
	uint8_t other = missing_node(fencing);
	struct core_cluster_info cluster;
	struct core_peer_info info;
	bool heard = fence_peer_is_heard(fencing, test->order.target, &info);
	bool survived = has_survived(fencing, test->order.target), late, lost = false;

	core_cluster_info(fencing->host->core, now, &cluster);
	late = ha_time_since(now, test->since) > 2 * cluster.timeout_us + WATCH_US;
	if (other != NODE_NONE)
		lost = late || !fence_peer_is_heard(fencing, other, &info);
	if (lost && survived)
		fail(fencing, true, "node %s went away instead of node %s", name_of(fencing, other),
		     name);
	else if (lost && (!heard || late))
		fail(fencing, true, "node %s went away together with node %s",
		     name_of(fencing, other), name);
	else if (other == NODE_NONE && (survived || (heard && late)))
		fail(fencing, true, "the devices read off, but node %s is still running", name);
	else if (other == NODE_NONE && !heard)
		went_away(fencing);
	else
		return;
	release_order(fencing, false);
	switch_power(fencing, FENCE_VERB_ON);
}

static void await_return(struct fencing *fencing, ha_time now)
{
	struct fence_power_test *test = &fencing->power_test;
	const char *name = name_of(fencing, test->order.target);
	struct core_peer_info info;
	bool heard = fence_peer_is_heard(fencing, test->order.target, &info);

	if (!heard && ha_time_since(now, test->since) < RETURN_US)
		return;
	if (!heard)
		fail(fencing, false, "node %s was switched off and on, but has not come back",
		     name);
	else if (info.incarnation == test->incarnations[test->order.target])
		fail(fencing, true, "node %s did not restart: the devices cut only its network",
		     name);
	else
		say_step(fencing, "restart", "the node has restarted and is heard again");
	finish(fencing);
}

void fence_power_test_dispatch(struct fencing *fencing, ha_time now)
{
	struct fence_power_test *test = &fencing->power_test;

	test->due = ha_time_add(now, POLL_US);
	if (test->phase == POWER_TEST_SAVING)
		await_saved(fencing, now);
	else if (test->phase == POWER_TEST_WATCHING)
		watch(fencing, now);
	else if (test->phase == POWER_TEST_RETURNING)
		await_return(fencing, now);
	else
		test->due = HA_TIME_NEVER;
}

static bool has_script(const struct fencing *fencing, const struct fence_job *job)
{
	const struct config *config = fencing->host->config;
	const struct fence_level_config *level = &config->nodes[job->target].fence[job->level];

	for (uint8_t i = 0; !job->stale && i < level->n_devices; i++)
		if (config_fence_agent_is(&config->fencing.devices[level->devices[i].device],
					  "fence_holdfast_script"))
			return true;
	return false;
}

void fence_power_test_job_ended(struct fencing *fencing, const struct fence_job *job)
{
	struct fence_power_test *test = &fencing->power_test;

	fence_history_add(fencing, job);
	if (job->verb == FENCE_VERB_OFF && job->end.ok) {
		enter(test, POWER_TEST_WATCHING);
	} else if (job->verb == FENCE_VERB_OFF) {
		fail(fencing, true, "%s", job->end.text);
		release_order(fencing, false);
		switch_power(fencing, FENCE_VERB_ON);
	} else if (job->end.ok && !test->problem[0]) {
		enter(test, POWER_TEST_RETURNING);
	} else if (!test->problem[0] && has_script(fencing, job)) {
		say_step(fencing, "wait",
			 "a script cannot switch the node on; do that by hand now");
		enter(test, POWER_TEST_RETURNING);
	} else {
		if (!job->end.ok && !job->stale)
			fence_on_failed(fencing, job->target, job->level, job->end.text);
		fail(fencing, false, "cannot switch node %s on again: %.180s",
		     name_of(fencing, job->target), job->end.text);
		finish(fencing);
	}
}

/* ---- commands ---- */

bool fence_power_test_switches(const struct fencing *fencing, uint8_t target)
{
	const struct fence_power_test *test = &fencing->power_test;

	return test->order.target == target &&
	       (test->phase == POWER_TEST_OFF || test->phase == POWER_TEST_WATCHING);
}

bool fence_power_test_holds(struct fencing *fencing, const struct core_action *action)
{
	struct fence_power_test *test = &fencing->power_test;

	if (action->type == CORE_ACTION_FENCE_CANCEL) {
		if (test->held_operation == action->fence.operation)
			release_order(fencing, false);
		return false;
	}
	if (action->fence.order != FENCE_ORDER_OFF ||
	    !fence_power_test_switches(fencing, action->fence.target))
		return false;
	release_order(fencing, false);
	test->held_operation = action->fence.operation;
	return true;
}

static int check_level(const struct fencing *fencing, uint8_t target, uint8_t l,
		       char why[FENCE_WHY])
{
	const struct fence_evidence *evidence;
	bool any_trusted = false;

	if (l >= fencing->targets[target].n_levels)
		return refuse(why, EINVAL, "node %s has no fencing level %u",
			      name_of(fencing, target), l + 1U);
	if (config_storage_levels(fencing->host->config, target) & 1U << l)
		return refuse(why, EINVAL, "level %u of node %s cuts off storage, not power",
			      l + 1U, name_of(fencing, target));
	evidence = &fencing->targets[target].levels[l].evidence;
	for (uint8_t i = 0; i < evidence->n_devices; i++)
		any_trusted = any_trusted || fence_is_trusted(evidence->device[i]);
	if (!any_trusted || fence_evidence_grade(evidence) == FENCE_WRONG_MACHINE)
		return refuse(why, EINVAL,
			      "level %u of node %s is not verified, and could switch off another "
			      "machine. Check: holdfast fence test %s",
			      l + 1U, name_of(fencing, target), name_of(fencing, target));
	return 0;
}

int fence_power_test_begin(struct fencing *fencing, const struct fence_order_by_hand *order,
			   char why[FENCE_WHY])
{
	struct fence_power_test *test = &fencing->power_test;
	int r = check_level(fencing, order->target, order->level, why);
	char text[EVENT_TEXT_SIZE];

	if (r >= 0 && test->phase != POWER_TEST_NONE)
		r = refuse(why, EBUSY, "the power-cycle test of node %s is still running",
			   name_of(fencing, test->order.target));
	if (r >= 0)
		r = check_cluster(fencing, order->target, why);
	if (r < 0)
		return r;
	*test = (struct fence_power_test){
		.order = *order,
		.fingerprint = fencing->targets[order->target].levels[order->level].fingerprint,
		.began = clock_boot()};
	enter(test, POWER_TEST_SAVING);
	fencing->save_at = clock_boot();
	(void)snprintf(text, sizeof text, "by user %u", (unsigned int)order->uid);
	say_command(fencing, COMMAND_BEGUN, text);
	return 0;
}
