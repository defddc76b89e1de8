/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The power-cycle test (docs/design/fencing.md, rule X19). The test powers a standby node off with
 * one of its fencing levels, checks that only that node went down, and powers it on again. The
 * phases are:
 *
 *   SAVING --> OFF --> WATCHING --> ON --> RETURNING
 *
 * The ON phase runs even after a failure, because the devices may have powered off another machine.
 */
#include "agent/daemon/fence/internal.h"

#include "lib/util/clock.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define SAVE_US (30 * USEC_PER_SEC)
/* how long to watch the nodes, in addition to the failure detection time */
#define WATCH_US       (10 * USEC_PER_SEC)
#define RETURN_US      (900 * USEC_PER_SEC)
#define POLL_US	       (50 * USEC_PER_MSEC)
#define COMMAND_NUMBER 5 /* identifies this test in the first argument of EVENT_FENCE_COMMAND */

#define fail_with(why, error, ...) set_errmsg(why, FENCE_ERRMSG_SIZE, -(error), __VA_ARGS__)

static const char *get_node_name(const struct fencing *fencing, unsigned int node)
{
	return fencing->ctx->config->nodes[node].name;
}

/*
 * Returns the index of the tested fencing level in the active configuration, or -ENOENT if the
 * level's settings have changed.
 */
static int find_tested_level(const struct fencing *fencing)
{
	const struct fence_power_test *test = &fencing->power_test;
	const struct fence_target *target = &fencing->targets[test->request.target];

	for (uint8_t l = 0; l < target->n_levels; l++)
		if (target->levels[l].fingerprint == test->fingerprint)
			return l;
	return -ENOENT;
}

static void enter_test_phase(struct fence_power_test *test, enum power_test_phase phase)
{
	test->phase = phase;
	test->since = clock_boottime();
	/*
	 * The phases OFF and ON need no timer, because the end of their fence job advances the
	 * test.
	 */
	test->due = phase == POWER_TEST_OFF || phase == POWER_TEST_ON ? HA_TIME_NEVER : test->since;
}

/* ---- results ---- */

static void log_test_event(struct fencing *fencing, enum fence_command_phase phase,
			   const char *text)
{
	const struct fence_power_test *test = &fencing->power_test;
	struct event event = context_make_event(fencing->ctx, EVENT_FENCE_COMMAND);

	event.node = test->request.target;
	event.arg[0] = COMMAND_NUMBER;
	event.arg[1] = phase;
	event.arg[2] = ha_time_since(clock_boottime(), test->began);
	(void)snprintf(event.text, sizeof event.text, "%.95s", text);
	fencing->ctx->log_event(fencing->ctx, &event);
}

static void report_test_step(const struct fencing *fencing, const char *name, const char *text)
{
	const struct fence_power_test *test = &fencing->power_test;
	struct fence_step step = {.level = test->request.level,
				  .ok = true,
				  .took_us = ha_time_since(clock_boottime(), test->since)};

	(void)snprintf(step.device, sizeof step.device, "%s",
		       get_node_name(fencing, test->request.target));
	(void)snprintf(step.step, sizeof step.step, "%s", name);
	(void)snprintf(step.text, sizeof step.text, "%s", text);
	if (test->request.step)
		test->request.step(&step, test->request.userdata);
}

static void record_test_result(struct fencing *fencing, enum fence_test_result result)
{
	const struct fence_power_test *test = &fencing->power_test;
	uint8_t target = test->request.target;
	int l = find_tested_level(fencing);
	struct fence_level *level;

	if (l < 0)
		return;
	level = &fencing->targets[target].levels[l];
	(void)fence_evidence_add_test(&level->evidence, level->evidence.test_number + 1, result);
	level->fault[0] = '\0';
	if (result == FENCE_TEST_NOT_PASSED)
		(void)snprintf(level->fault, sizeof level->fault,
			       "the power-cycle test failed: %.200s", test->problem);
	fence_verify_on_evidence_change(fencing, target, (uint8_t)l, test->problem);
	fence_schedule_early_check(fencing, target);
}

/*
 * Records why the test failed; only the first problem is kept. `disproved` is true if the fencing
 * level has been shown not to fence the target.
 */
__attribute__((format(printf, 3, 4))) static void record_test_failure(struct fencing *fencing,
								      bool disproved,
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
		record_test_result(fencing, FENCE_TEST_NOT_PASSED);
}

/*
 * Answers the fence request that the core issued when the target became unreachable during the
 * test.
 */
static void answer_deferred_core_request(struct fencing *fencing, bool off)
{
	struct fence_power_test *test = &fencing->power_test;

	if (test->deferred_operation)
		fence_post_result_to_core(fencing->ctx, test->deferred_operation,
					  off ? RESOURCE_RESULT_OK : RESOURCE_RESULT_FAILED,
					  off ? "switched off by the power-cycle test"
					      : "a power-cycle test is running");
	test->deferred_operation = 0;
}

/* The default delay assumes slow devices, which is needless once all are measured (X43). */
static void propose_shorter_delay(const struct fencing *fencing)
{
	const struct config *config = fencing->ctx->config;
	unsigned int longest_s = 0, delay_s;
	char text[FENCE_TEXT];

	for (uint8_t n = 0; n < config->n_nodes; n++) {
		if (fencing->targets[n].n_levels == 0)
			continue;
		if (fencing->targets[n].levels[0].evidence.test != FENCE_TEST_PASSED)
			return;
		longest_s = MAX(longest_s, fence_share_get_off_s(fencing, n));
	}
	delay_s = config_advise_priority_delay_s(config, longest_s);
	if (!config->fencing.priority_is_auto || !delay_s ||
	    delay_s * USEC_PER_SEC >= config->fencing.priority_us)
		return;
	(void)snprintf(text, sizeof text,
		       "all nodes power off within %u s. To replace a hung node %u s sooner: "
		       "holdfast set fencing priority_delay=%us",
		       longest_s + 1,
		       (unsigned int)(config->fencing.priority_us / USEC_PER_SEC) - delay_s,
		       delay_s);
	report_test_step(fencing, "advice", text);
}

static void finish_power_test(struct fencing *fencing)
{
	struct fence_power_test *test = &fencing->power_test;
	const struct fence_manual_request request = test->request;
	struct fence_end end = {.ok = !test->problem[0],
				.level = request.level,
				.took_us = ha_time_since(clock_boottime(), test->began)};

	answer_deferred_core_request(fencing, false);
	if (end.ok) {
		record_test_result(fencing, FENCE_TEST_PASSED);
		propose_shorter_delay(fencing);
	}
	memcpy(end.text, test->problem, sizeof end.text);
	log_test_event(fencing, end.ok ? COMMAND_DONE : COMMAND_FAILED, end.text);
	*test = (struct fence_power_test){.due = HA_TIME_NEVER};
	fencing->save_at = clock_boottime();
	if (request.end)
		request.end(&end, request.userdata);
}

/* ---- phases ---- */

static void start_power_switch_job(struct fencing *fencing, enum fence_op action)
{
	struct fence_power_test *test = &fencing->power_test;
	int level = find_tested_level(fencing), r = level;

	if (level >= 0) {
		fence_check_abort_all(fencing);
		r = fence_job_start(fencing, &(struct fence_job){.kind = FENCE_JOB_POWER_TEST,
								 .action = action,
								 .target = test->request.target,
								 .level = (uint8_t)level,
								 .request = test->request});
	}
	if (r >= 0) {
		enter_test_phase(test, action == FENCE_OP_OFF ? POWER_TEST_OFF : POWER_TEST_ON);
		return;
	}
	record_test_failure(
		fencing, false, "cannot switch node %s %s: %s",
		get_node_name(fencing, test->request.target), fence_op_to_string(action),
		level < 0 ? "the settings of its fencing devices have changed" : strerror(-r));
	finish_power_test(fencing);
}

static int check_cluster_can_lose_target(const struct fencing *fencing, uint8_t target,
					 char errmsg[FENCE_ERRMSG_SIZE])
{
	const struct config *config = fencing->ctx->config;
	struct core_peer_info info;
	uint16_t group;

	for (uint8_t n = 0; n < config->n_nodes; n++) {
		(void)fence_peer_is_reachable(fencing, n, &info);
		if (!config->nodes[n].removed && info.state != PEER_MEMBER)
			return fail_with(errmsg, EBUSY,
					 "node %s is not online. The power-cycle test requires all "
					 "nodes to be online",
					 get_node_name(fencing, n));
	}
	if (fence_node_runs_group(fencing, target, &group))
		return fail_with(errmsg, EBUSY,
				 "node %s runs group %s. Only an idle node can be tested: move the "
				 "group first",
				 get_node_name(fencing, target), config->groups[group].name);
	return 0;
}

static void power_off_once_ledger_saved(struct fencing *fencing, ha_time now)
{
	struct fence_power_test *test = &fencing->power_test;
	struct core_peer_info info;
	char errmsg[FENCE_ERRMSG_SIZE] = "cannot write to the state directory; no power was cut";
	bool saved = fence_verify_is_saved(fencing);

	if (!saved && ha_time_since(now, test->since) < SAVE_US)
		return;
	if (!saved || check_cluster_can_lose_target(fencing, test->request.target, errmsg) < 0) {
		record_test_failure(fencing, false, "%s", errmsg);
		finish_power_test(fencing);
		return;
	}
	for (uint8_t n = 0; n < fencing->ctx->config->n_nodes; n++) {
		(void)fence_peer_is_reachable(fencing, n, &info);
		test->incarnations[n] = info.incarnation;
	}
	start_power_switch_job(fencing, FENCE_OP_OFF);
}

/*
 * Returns true if the node has sent a heartbeat since the devices reported that the power is off,
 * and has not restarted.
 */
static bool node_survived_power_off(const struct fencing *fencing, uint8_t node)
{
	const struct fence_power_test *test = &fencing->power_test;
	struct core_peer_info info;

	(void)fence_peer_is_reachable(fencing, node, &info);
	return info.incarnation == test->incarnations[node] &&
	       ha_time_before(test->since, info.alive_at);
}

/*
 * Returns a node, other than the target, that is not yet known to have survived the power-off.
 * Returns NODE_NONE if there is none.
 */
static uint8_t find_unconfirmed_bystander(const struct fencing *fencing)
{
	const struct daemon_context *ctx = fencing->ctx;

	for (uint8_t n = 0; n < ctx->config->n_nodes; n++)
		if (n != ctx->self && n != fencing->power_test.request.target &&
		    !ctx->config->nodes[n].removed && !node_survived_power_off(fencing, n))
			return n;
	return NODE_NONE;
}

/*
 * Reports that the target has gone down as expected. The core accepts this as confirmation that the
 * node is off only if the fencing level was already trusted before the test (X16).
 */
static void confirm_target_went_down(struct fencing *fencing)
{
	const struct fence_power_test *test = &fencing->power_test;
	uint8_t target = test->request.target;
	int level = find_tested_level(fencing);

	report_test_step(fencing, "heartbeats", "stopped; all other nodes are still running");
	if (level < 0 || !fence_verification_is_trusted(
				 fence_level_verification(fencing, target, (uint8_t)level)))
		return;
	answer_deferred_core_request(fencing, true);
	fencing->ctx->post_event(
		fencing->ctx,
		&(struct core_event){.type = CORE_EVENT_FENCED,
				     .fenced = {.node = target,
						.incarnation = test->incarnations[target],
						.since = test->began,
						.level = (uint8_t)level}});
}

static void watch_power_off_effect(struct fencing *fencing, ha_time now)
{
	struct fence_power_test *test = &fencing->power_test;
	const char *name = get_node_name(fencing, test->request.target);
	uint8_t other = find_unconfirmed_bystander(fencing);
	struct core_cluster_info cluster;
	struct core_peer_info info;
	bool reachable = fence_peer_is_reachable(fencing, test->request.target, &info);
	bool survived = node_survived_power_off(fencing, test->request.target), late, lost = false;

	core_get_cluster_info(fencing->ctx->core, now, &cluster);
	late = ha_time_since(now, test->since) > 2 * cluster.timeout_us + WATCH_US;
	if (other != NODE_NONE)
		lost = late || !fence_peer_is_reachable(fencing, other, &info);
	if (lost && survived)
		record_test_failure(fencing, true, "node %s went down instead of node %s",
				    get_node_name(fencing, other), name);
	else if (lost && (!reachable || late))
		record_test_failure(fencing, true, "node %s went down together with node %s",
				    get_node_name(fencing, other), name);
	else if (other == NODE_NONE && (survived || (reachable && late)))
		record_test_failure(
			fencing, true,
			"the fencing devices report power off, but node %s is still running", name);
	else if (other == NODE_NONE && !reachable)
		confirm_target_went_down(fencing);
	else
		return;
	answer_deferred_core_request(fencing, false);
	start_power_switch_job(fencing, FENCE_OP_ON);
}

static void wait_for_target_restart(struct fencing *fencing, ha_time now)
{
	struct fence_power_test *test = &fencing->power_test;
	const char *name = get_node_name(fencing, test->request.target);
	struct core_peer_info info;
	bool reachable = fence_peer_is_reachable(fencing, test->request.target, &info);

	if (!reachable && ha_time_since(now, test->since) < RETURN_US)
		return;
	if (!reachable)
		record_test_failure(fencing, false,
				    "node %s was switched off and on, but has not come back", name);
	else if (info.incarnation == test->incarnations[test->request.target])
		record_test_failure(fencing, true,
				    "node %s did not restart: the fencing devices disconnected it "
				    "from the network but did not power it off",
				    name);
	else
		report_test_step(fencing, "restart",
				 "the node has restarted and is reachable again");
	finish_power_test(fencing);
}

void fence_power_test_advance(struct fencing *fencing, ha_time now)
{
	struct fence_power_test *test = &fencing->power_test;

	test->due = ha_time_add(now, POLL_US);
	if (test->phase == POWER_TEST_SAVING)
		power_off_once_ledger_saved(fencing, now);
	else if (test->phase == POWER_TEST_WATCHING)
		watch_power_off_effect(fencing, now);
	else if (test->phase == POWER_TEST_RETURNING)
		wait_for_target_restart(fencing, now);
	else
		test->due = HA_TIME_NEVER;
}

static bool level_has_script_device(const struct fencing *fencing, const struct fence_job *job)
{
	const struct config *config = fencing->ctx->config;
	const struct fence_level_config *level = &config->nodes[job->target].fence[job->level];

	for (uint8_t i = 0; !job->stale && i < level->n_devices; i++)
		if (config_fence_agent_is(&config->fencing.devices[level->devices[i].device],
					  "fence_holdfast_script"))
			return true;
	return false;
}

static void warn_if_slower_than_delay(const struct fencing *fencing, const struct fence_job *job)
{
	char text[FENCE_TEXT];

	if (!job->stale && job->level == 0 &&
	    config_explain_fence_race(fencing->ctx->config, job->target,
				      fencing->targets[job->target].levels[0].off_s, text,
				      sizeof text))
		report_test_step(fencing, "warning", text);
}

void fence_power_test_job_ended(struct fencing *fencing, const struct fence_job *job)
{
	struct fence_power_test *test = &fencing->power_test;

	fence_history_add(fencing, job);
	if (job->action == FENCE_OP_OFF && job->end.ok) {
		warn_if_slower_than_delay(fencing, job);
		enter_test_phase(test, POWER_TEST_WATCHING);
	} else if (job->action == FENCE_OP_OFF) {
		record_test_failure(fencing, true, "%s", job->end.text);
		answer_deferred_core_request(fencing, false);
		start_power_switch_job(fencing, FENCE_OP_ON);
	} else if (job->end.ok && !test->problem[0]) {
		enter_test_phase(test, POWER_TEST_RETURNING);
	} else if (!test->problem[0] && level_has_script_device(fencing, job)) {
		report_test_step(fencing, "wait",
				 "a fencing script cannot power the node on; power it on manually");
		enter_test_phase(test, POWER_TEST_RETURNING);
	} else {
		if (!job->end.ok && !job->stale)
			fence_record_power_on_failure(fencing, job->target, job->level,
						      job->end.text);
		record_test_failure(fencing, false, "cannot switch node %s on again: %.180s",
				    get_node_name(fencing, job->target), job->end.text);
		finish_power_test(fencing);
	}
}

/* ---- commands ---- */

bool fence_power_test_is_cutting(const struct fencing *fencing, uint8_t target)
{
	const struct fence_power_test *test = &fencing->power_test;

	return test->request.target == target &&
	       (test->phase == POWER_TEST_OFF || test->phase == POWER_TEST_WATCHING);
}

bool fence_power_test_defer_action(struct fencing *fencing, const struct core_action *action)
{
	struct fence_power_test *test = &fencing->power_test;

	if (action->type == CORE_ACTION_FENCE_CANCEL) {
		if (test->deferred_operation == action->fence.operation)
			answer_deferred_core_request(fencing, false);
		return false;
	}
	if (action->fence.command != FENCE_COMMAND_OFF ||
	    !fence_power_test_is_cutting(fencing, action->fence.target))
		return false;
	answer_deferred_core_request(fencing, false);
	test->deferred_operation = action->fence.operation;
	return true;
}

static int check_level_is_testable(const struct fencing *fencing, uint8_t target, uint8_t l,
				   char errmsg[FENCE_ERRMSG_SIZE])
{
	const struct fence_evidence *evidence;
	bool any_trusted = false;

	if (l >= fencing->targets[target].n_levels)
		return fail_with(errmsg, EINVAL, "node %s has no fencing level %u",
				 get_node_name(fencing, target), l + 1U);
	if (config_storage_fence_levels(fencing->ctx->config, target) & 1U << l)
		return fail_with(errmsg, EINVAL,
				 "fencing level %u of node %s only blocks storage access and "
				 "cannot be power-cycle tested",
				 l + 1U, get_node_name(fencing, target));
	evidence = &fencing->targets[target].levels[l].evidence;
	for (uint8_t i = 0; i < evidence->n_devices; i++)
		any_trusted = any_trusted || fence_verification_is_trusted(evidence->device[i]);
	if (!any_trusted || fence_evidence_grade(evidence) == FENCE_WRONG_MACHINE)
		return fail_with(
			errmsg, EINVAL,
			"fencing level %u of node %s is not verified, and could switch off "
			"another machine. Check: holdfast fence test %s",
			l + 1U, get_node_name(fencing, target), get_node_name(fencing, target));
	return 0;
}

int fence_power_test_begin(struct fencing *fencing, const struct fence_manual_request *request,
			   char errmsg[FENCE_ERRMSG_SIZE])
{
	struct fence_power_test *test = &fencing->power_test;
	int r = check_level_is_testable(fencing, request->target, request->level, errmsg);
	char text[EVENT_TEXT_SIZE];

	if (r >= 0 && test->phase != POWER_TEST_NONE)
		r = fail_with(errmsg, EBUSY, "the power-cycle test of node %s is still running",
			      get_node_name(fencing, test->request.target));
	if (r >= 0)
		r = check_cluster_can_lose_target(fencing, request->target, errmsg);
	if (r < 0)
		return r;
	*test = (struct fence_power_test){
		.request = *request,
		.fingerprint = fencing->targets[request->target].levels[request->level].fingerprint,
		.began = clock_boottime()};
	enter_test_phase(test, POWER_TEST_SAVING);
	fencing->save_at = clock_boottime();
	(void)snprintf(text, sizeof text, "by %s", request->requester);
	log_test_event(fencing, COMMAND_BEGUN, text);
	return 0;
}
