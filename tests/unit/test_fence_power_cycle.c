/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the power-cycle test (X19) and the reports that share its result. Node n1 tests the devices
 * of n2, and n3 is a bystander. The core, the fencing process and the ledger file are fakes.
 */
#include "agent/daemon/fence/internal.h"

#include "include/hb.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

enum { SELF, TARGET, BYSTANDER, NODES };
#define OPERATION 5

static struct {
	struct config config;
	struct daemon_context ctx;
	struct fencing *fencing;
	struct core_peer_info peers[NODES];
	struct core_group_info group;
	bool saved;
	struct fence_job job; /* the last job that was started */
	unsigned int n_jobs;
	unsigned int n_answers, n_confirmations; /* events for the core */
	bool ended, passed;
	struct fence_report sent;
} f;

FAKE(void, core_get_peer_info)
(const struct core *, uint8_t node, ha_time, struct core_peer_info *ret)
{
	*ret = f.peers[node];
}

FAKE(void, core_get_group_info)(const struct core *, uint16_t, ha_time, struct core_group_info *ret)
{
	*ret = f.group;
}

FAKE(void, core_get_cluster_info)(const struct core *, ha_time, struct core_cluster_info *ret)
{
	*ret = (struct core_cluster_info){.timeout_us = 60 * USEC_PER_SEC};
}

FAKE(void, core_get_fence_info)(const struct core *, uint8_t, ha_time, struct core_fence_info *ret)
{
	*ret = (struct core_fence_info){0};
}

FAKE(bool, fence_verify_is_saved)(const struct fencing *)
{
	return f.saved;
}

FAKE(int, fence_job_start)(struct fencing *, const struct fence_job *job)
{
	f.job = *job;
	f.n_jobs++;
	return 0;
}

FAKE(void, hb_udp_send_event_msg)(struct hb_udp *, uint8_t, const void *data, size_t n, ha_time)
{
	assert_int_equal(fence_report_decode(data, n, &f.sent), 0);
}

static void count_event(struct daemon_context *, const struct core_event *event)
{
	bool answer = event->type == CORE_EVENT_FENCE_DONE;

	f.n_answers += answer;
	f.n_confirmations += event->type == CORE_EVENT_FENCED ||
			     (answer && event->fence_done.result == RESOURCE_RESULT_OK);
}

static void ignore_event(struct daemon_context *, const struct event *)
{
}

static void on_end(const struct fence_end *end, void *)
{
	f.ended = true;
	f.passed = end->ok;
}

static struct fence_level *level_of(uint8_t node)
{
	return &f.fencing->targets[node].levels[0];
}

static enum fence_verification grade_of(uint8_t node)
{
	return fence_level_verification(f.fencing, node, 0);
}

/* Each node has one verified level of two devices. The only group runs on n1. */
static int setup(void **)
{
	memset(&f, 0, sizeof f);
	f.config.n_nodes = NODES;
	f.config.n_groups = 1;
	f.config.fencing.n_devices = 2;
	for (uint8_t i = 0; i < 2; i++)
		f.config.fencing.devices[i] = (struct fence_device_config){
			.name = {'d', (char)('1' + i)}, .agent = format_text("fence_x")};
	for (uint8_t n = 0; n < NODES; n++) {
		f.config.nodes[n] =
			(struct node_config){.name = {'n', (char)('1' + n)},
					     .n_fence_levels = 1,
					     .fence = {{.n_devices = 2, .devices = {{0}, {1}}}}};
		f.peers[n] = (struct core_peer_info){.state = PEER_MEMBER, .incarnation = 1};
	}
	f.ctx = (struct daemon_context){
		.config = &f.config, .post_event = count_event, .log_event = ignore_event};
	assert_int_equal(fencing_new(&f.ctx, &f.fencing), 0);
	for (uint8_t n = 0; n < NODES; n++)
		memset(level_of(n)->evidence.device, FENCE_SEEN_ON, 2);
	return 0;
}

static int teardown(void **)
{
	(void)fencing_free(f.fencing);
	return 0;
}

#define CYCLE_TEST(what) TEST(what, setup, teardown)

static int begin_test(void)
{
	const struct fence_manual_request request = {
		.action = FENCE_OP_TEST, .target = TARGET, .power_test = true, .end = on_end};
	char errmsg[FENCE_ERRMSG_SIZE];

	return fencing_start_manual_request(f.fencing, &request, errmsg);
}

static void advance(void)
{
	fence_power_test_advance(f.fencing, clock_boottime());
}

static void end_job(enum fence_op action, bool ok)
{
	struct fence_job job = f.job;

	assert_int_equal(job.action, action);
	assert_int_equal(job.target, TARGET);
	job.end = (struct fence_end){.ok = ok, .text = "why"};
	fence_dispatch_job_result(f.fencing, &job,
				  ok ? RESOURCE_RESULT_OK : RESOURCE_RESULT_FAILED);
}

/* Runs the test until the devices have answered "off". Meanwhile the core asks to fence n2. */
static void cut_power(bool ok)
{
	const struct core_action action = {
		.type = CORE_ACTION_FENCE,
		.fence = {.operation = OPERATION, .target = TARGET, .command = FENCE_COMMAND_OFF}};

	f.saved = true;
	assert_int_equal(begin_test(), 0);
	advance();
	fencing_execute_action(f.fencing, &action);
	assert_int_equal(f.n_jobs, 1);
	end_job(FENCE_OP_OFF, ok);
}

/* Lets the nodes in `down` become unreachable, while all others send a heartbeat. */
static void observe(node_mask down)
{
	for (uint8_t n = 0; n < NODES; n++)
		if (node_mask_has(down, n))
			f.peers[n].state = PEER_UNREACHABLE;
		else
			f.peers[n].alive_at = ha_time_add(clock_boottime(), 1);
	advance();
}

static void return_target(uint64_t incarnation)
{
	end_job(FENCE_OP_ON, true);
	f.peers[TARGET] = (struct core_peer_info){.state = PEER_MEMBER, .incarnation = incarnation};
	advance();
	assert_true(f.ended);
}

/* ---- before the power is cut ---- */

CYCLE_TEST(node_with_a_group_is_not_tested)
{
	f.group.current = TARGET;
	assert_int_equal(begin_test(), -EBUSY);
	f.group = (struct core_group_info){
		.current = NODE_NONE, .desired = {.target_state = TARGET_ONLINE, .owner = TARGET}};
	assert_int_equal(begin_test(), -EBUSY);
}

/* The cluster might lose its quorum. */
CYCLE_TEST(no_test_while_a_node_is_offline)
{
	f.peers[BYSTANDER].state = PEER_UNREACHABLE;
	assert_int_equal(begin_test(), -EBUSY);
}

CYCLE_TEST(level_that_may_control_another_machine_is_not_tested)
{
	uint8_t *device = level_of(TARGET)->evidence.device;

	device[1] = FENCE_WRONG_MACHINE;
	assert_int_equal(begin_test(), -EINVAL);
	device[0] = device[1] = FENCE_UNVERIFIED;
	assert_int_equal(begin_test(), -EINVAL);
}

/* A miswired level cuts the power of the executor, which must then find the test failed. */
CYCLE_TEST(power_is_cut_only_after_the_ledger_is_saved)
{
	assert_int_equal(begin_test(), 0);
	advance();
	assert_int_equal(f.n_jobs, 0);
	fence_power_test_advance(f.fencing, in_ms(3600 * 1000));
	assert_int_equal(f.n_jobs, 0);
	assert_true(f.ended && !f.passed);
}

CYCLE_TEST(group_that_arrives_during_the_save_ends_the_test)
{
	assert_int_equal(begin_test(), 0);
	f.group.current = TARGET;
	f.saved = true;
	advance();
	assert_int_equal(f.n_jobs, 0);
	assert_true(f.ended && !f.passed);
}

/* ---- results ---- */

CYCLE_TEST(level_passes_if_only_the_target_restarts)
{
	cut_power(true);
	observe(node_bit(TARGET));
	assert_int_equal(f.n_confirmations, 2); /* the answer to the request, and "fenced" */
	return_target(2);
	assert_true(f.passed);
	assert_int_equal(grade_of(TARGET), FENCE_POWER_CYCLED);
}

static void assert_level_failed_without_confirmation(void)
{
	assert_int_equal(f.n_answers, 1);
	assert_int_equal(f.n_confirmations, 0);
	assert_int_equal(grade_of(TARGET), FENCE_TEST_FAILED);
	assert_int_equal(f.job.action, FENCE_OP_ON);
}

CYCLE_TEST(failed_power_off_confirms_nothing)
{
	cut_power(false);
	assert_level_failed_without_confirmation();
}

CYCLE_TEST(level_fails_if_the_target_survives)
{
	cut_power(true);
	observe(0);
	assert_level_failed_without_confirmation();
}

CYCLE_TEST(level_fails_if_a_bystander_goes_down_too)
{
	cut_power(true);
	observe(node_bit(TARGET) | node_bit(BYSTANDER));
	assert_level_failed_without_confirmation();
}

/* The devices have only disconnected the node from the network. */
CYCLE_TEST(level_fails_if_the_target_returns_without_a_restart)
{
	cut_power(true);
	observe(node_bit(TARGET));
	return_target(1);
	assert_false(f.passed);
	assert_int_equal(grade_of(TARGET), FENCE_TEST_FAILED);
}

/* Silence proves nothing before the target has returned in a new incarnation (X16). */
CYCLE_TEST(untrusted_level_confirms_nothing_during_its_test)
{
	level_of(TARGET)->evidence.device[1] = FENCE_READS_OFF;
	cut_power(true);
	observe(node_bit(TARGET));
	assert_int_equal(f.n_answers, 1);
	assert_int_equal(f.n_confirmations, 0);
}

/* ---- reports between nodes ---- */

static void receive_report(struct fence_report report)
{
	uint8_t data[FENCE_REPORT_SIZE];
	size_t n = fence_report_encode(&report, data);

	assert_true(fencing_receive_report(f.fencing, BYSTANDER, data, n));
}

CYCLE_TEST(peers_learn_of_a_failed_test)
{
	cut_power(false);
	receive_report((struct fence_report){.wants_reply = true});
	assert_int_equal(f.sent.n_tests, 1);
	assert_int_equal(f.sent.tests[0].fingerprint, level_of(TARGET)->fingerprint);
	assert_int_equal(f.sent.tests[0].result, FENCE_TEST_NOT_PASSED);
}

/* X20 */
CYCLE_TEST(reported_test_applies_only_to_the_level_with_its_fingerprint)
{
	receive_report((struct fence_report){
		.n_tests = 2,
		.tests = {{level_of(TARGET)->fingerprint, 1, FENCE_TEST_NOT_PASSED},
			  {level_of(TARGET)->fingerprint + 1, 2, FENCE_TEST_PASSED}}});
	assert_int_equal(grade_of(TARGET), FENCE_TEST_FAILED);
	assert_int_equal(grade_of(BYSTANDER), FENCE_SEEN_ON);
}
