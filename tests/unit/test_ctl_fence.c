/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the fencing methods against a table-driven fake core and fence executor: the status that
 * they report, the requests that they submit, the replies to the client, and what happens to a
 * request whose client disconnects.
 */
#include "lib/status/event_names.h"
#include "tests/unit/api_fakes.h"

#include <errno.h>
#include <sys/wait.h>

FAKE(char *, varlink_call_format_requester)
(const struct varlink_call *, char requester[VARLINK_REQUESTER_SIZE])
{
	return strcpy(requester, "alice");
}

/* ---- fake fence executor and watchdog ---- */

static struct fence_step pdu_step = {
	.device = "pdu", .plug = "3", .step = "off", .took_us = 2, .text = "reads on"};

static const struct fake_fencing {
	struct watchdog_status watchdog;
	struct fence_device devices[3];
	struct fence_record records[3]; /* Newest first. */
	int submit_error;		/* -errno that fencing_start_manual_request() returns. */
	struct fence_manual_request request;
	unsigned int n_requests, n_forgotten;
} initial_fake = {
	.devices = {{.target = 0, .device = "bmc1"},
		    {.target = 1,
		     .device = "bmc2",
		     .state = FENCE_DEVICE_ERROR,
		     .checked_wall_us = 77,
		     .took_us = 20000000,
		     .text = "no answer"},
		    {.target = 1,
		     .level = 1,
		     .device = "pdu",
		     .plug = "3",
		     .state = FENCE_DEVICE_NORMAL,
		     .checked_wall_us = 78,
		     .took_us = 41000,
		     .text = "on",
		     .last_off_us = 5,
		     .longest_off_us = 3210000}},
	.records = {{.wall_us = 300,
		     .target = "n2",
		     .action = FENCE_OP_TEST,
		     .by = "operator",
		     .text = "a test"},
		    {.wall_us = 200,
		     .target = "n2",
		     .action = FENCE_OP_OFF,
		     .level = 1,
		     .by = "cluster",
		     .uid = (uid_t)-1,
		     .text = "reads on",
		     .n_steps = 1,
		     .steps = &pdu_step},
		    {.wall_us = 100,
		     .target = "n2",
		     .action = FENCE_OP_OFF,
		     .by = "cluster",
		     .uid = (uid_t)-1,
		     .text = "older"}},
};
static struct fake_fencing fake;
static struct varlink_call call;

FAKE(void, watchdog_get_status)
(const struct daemon_watchdog *, ha_time, struct watchdog_status *ret)
{
	*ret = fake.watchdog;
}

FAKE(int, fencing_start_manual_request)
(struct fencing *, const struct fence_manual_request *order, char errmsg[FENCE_ERRMSG_SIZE])
{
	if (fake.submit_error < 0) {
		(void)snprintf(errmsg, FENCE_ERRMSG_SIZE, "it is being fenced already");
		return fake.submit_error;
	}
	fake.request = *order;
	fake.n_requests++;
	return 0;
}

FAKE(bool, fencing_detach_client)(struct fencing *, const void *userdata)
{
	assert_ptr_equal(userdata, fake.request.userdata);
	fake.n_forgotten++;
	return true;
}

FAKE(const struct fence_device *, fencing_get_device)(const struct fencing *, size_t i)
{
	return i < COUNT(fake.devices) ? &fake.devices[i] : NULL;
}

FAKE(void, fencing_get_summary)(const struct fencing *, uint8_t, struct fence_summary *ret)
{
	*ret = (struct fence_summary){.verification = FENCE_SEEN_ON};
}

FAKE(const struct fence_record *, fencing_get_history_record)(const struct fencing *, size_t i)
{
	return i < COUNT(fake.records) ? &fake.records[i] : NULL;
}

static int fence_api_setup(void **state)
{
	(void)api_fixture_setup(state);
	fake = initial_fake;
	config.takeover = TAKEOVER_FENCE;
	config.fencing.n_devices = 2;
	config.fencing.devices[0].agent = config.fencing.devices[1].agent = (char *)"fence_x";
	config.fencing.devices[0].timeout_us = 20000000;
	config.fencing.devices[1].timeout_us = 5000000;
	config.nodes[0].n_fence_levels = 1;
	config.nodes[1].n_fence_levels = 2;
	config.nodes[0].fence[0].n_devices = config.nodes[1].fence[0].n_devices = 1;
	config.nodes[1].fence[1].n_devices = 1;
	config.nodes[1].fence[1].devices[0].device = 1;
	fake_core.fence[1].check_by[0] = FENCE_CHECK_DEGRADED;
	fake_core.fence[1].check_by[2] = FENCE_CHECK_NORMAL;
	return 0;
}

/* ---- status ---- */

/* Returns the manager's reply to a query. */
static const json_t *manager_reply(manager_handler_fn *answer)
{
	json_t *json;

	state_copy_refresh(&q);
	q.admin = true; /* For other clients, this incomplete configuration would be printed. */
	q.parameters = json_from_text("{'lists': []}");
	json = answer(&q);
	json_decref(q.parameters);
	assert_int_equal(json_array_append_new(replies, json), 0);
	return json;
}

TEST(device_checks_are_aggregated, fence_api_setup, api_fixture_teardown)
{
	enum { U = FENCE_CHECK_UNKNOWN, N, D, E, X = FENCE_CHECK_NONE };
	static const struct {
		uint8_t by[3];
		node_mask members;
		enum fence_check want;
	} cases[] = {
		{{X, X, X}, 7, FENCE_CHECK_NONE},
		{{N, X, N}, 7, FENCE_CHECK_NORMAL},
		/* A node's check of its own device is ignored. */
		{{N, E, N}, 7, FENCE_CHECK_NORMAL},
		{{N, X, E}, 7, FENCE_CHECK_DEGRADED},
		{{N, X, E}, 3, FENCE_CHECK_NORMAL}, /* A check by a non-member is ignored too. */
		{{D, X, N}, 7, FENCE_CHECK_DEGRADED},
		{{E, X, D}, 7, FENCE_CHECK_DEGRADED},
		{{E, X, E}, 7, FENCE_CHECK_ERROR},
		{{E, X, U}, 7, FENCE_CHECK_ERROR},
		{{N, X, U}, 7, FENCE_CHECK_NORMAL},
		{{U, X, U}, 7, FENCE_CHECK_UNKNOWN},
		{{200, X, N}, 7, FENCE_CHECK_NORMAL},
	};
	struct core_fence_info info = {0};

	config.nodes[1].n_fence_levels = 0;
	for (size_t i = 0; i < COUNT(cases); i++) {
		memcpy(info.check_by, cases[i].by, NODES);
		fake_core.self.view.members = cases[i].members;
		assert_int_equal(fence_combined_check(&q, 1, &info), cases[i].want);
	}
	config.nodes[1].n_fence_levels = 2; /* The node has devices, but no node checks them. */
	memset(info.check_by, X, NODES);
	assert_int_equal(fence_combined_check(&q, 1, &info), FENCE_CHECK_UNKNOWN);
}

TEST(fence_status_fields, fence_api_setup, api_fixture_teardown)
{
	const json_t *status;

	fake_core.fence[1].state = FENCE_RUNNING;
	fake_core.fence[1].executor = 0;
	fake_core.fence[1].level = 1;
	fake_core.fence[1].off_incarnation = 6;
	fake_core.peer[1].state = PEER_UNREACHABLE;
	fake_core.self.even_split = true;
	status = manager_reply(handle_fence_status);
	assert_json_has(
		status,
		"{'takeover': 'fence', 'self': 'n1', 'action': 'reboot', 'even_split': true, "
		"'tie_breaking': false}");
	assert_json_has(json_at(status, "nodes.0"),
			/* The local node's own device. */
			"{'self': true, 'levels.0.devices.0.status': 'Unused'}");
	assert_json_has(
		json_at(status, "nodes.1"),
		"{'check': 'Caution', 'checks.0.node': 'n1', 'checks.0.status': 'Caution', "
		"'checks.1.status': 'Normal', 'state': 'running', 'executor': 'n1', 'level': 2, "
		"'attempt': 1, 'off': 6, 'member': false, "
		/* A failed fence test does not count as a fencing failure. */
		"'failure_wall_us': 200, 'failure_text': 'reads on'}");
	assert_json_has(json_at(status, "nodes.1.levels"),
			"{'0.devices.0.status': 'Error', '0.devices.0.text': 'no answer', "
			"'0.timeout_us': 20000000, '1.devices.0.name': 'pdu:3', "
			"'1.devices.0.longest_off_us': 3210000, '1.timeout_us': 5000000}");
	assert_json_has(json_at(status, "nodes.2"),
			"{'check': 'Unused', 'executor': null, 'level': null}");
}

/*
 * The fence level and the attempt are known only if the local node executes the fencing. A success
 * clears the earlier failures.
 */
TEST(status_of_remote_executor, fence_api_setup, api_fixture_teardown)
{
	fake_core.fence[1].state = FENCE_RUNNING;
	fake_core.fence[1].executor = 2;
	fake.records[0].action = FENCE_OP_OFF;
	fake.records[0].ok = true;
	assert_json_has(manager_reply(handle_fence_status),
			"{'nodes.1.level': null, 'nodes.1.failure_text': null}");
}

/* A failed fence request is no longer shown once its target is reachable or confirmed off. */
TEST(obsolete_failure_is_shown_as_idle, fence_api_setup, api_fixture_teardown)
{
	static const struct {
		uint8_t state, peer;
		uint64_t off;
		uint8_t shown;
	} cases[] = {
		{FENCE_FAILED, PEER_UNREACHABLE, 6, FENCE_FAILED},
		{FENCE_FAILED, PEER_UNREACHABLE, 7, FENCE_IDLE},
		{FENCE_FAILED, PEER_REACHABLE, 0, FENCE_IDLE},
		{FENCE_DELAYED, PEER_MEMBER, 0, FENCE_IDLE},
		{FENCE_DELAYED, PEER_UNKNOWN, 0, FENCE_DELAYED},
		{FENCE_RUNNING, PEER_REACHABLE, 7, FENCE_RUNNING},
		{FENCE_CONFIRMED, PEER_UNREACHABLE, 7, FENCE_CONFIRMED},
	};
	struct core_fence_info info;

	for (size_t i = 0; i < COUNT(cases); i++) {
		fake_core.fence[1].state = cases[i].state;
		fake_core.fence[1].executor = 0;
		fake_core.fence[1].off_incarnation = cases[i].off;
		fake_core.peer[1].state = cases[i].peer;
		fence_get_effective_info(&q, 1, &info);
		assert_int_equal(info.state, cases[i].shown);
		assert_int_equal(info.executor, info.state == FENCE_IDLE ? NODE_NONE : 0);
	}
}

TEST(fencing_in_cluster_status, fence_api_setup, api_fixture_teardown)
{
	const json_t *rows;

	fake_core.fence[1].off_incarnation = 7;
	fake_core.fence[1].confirmed_by_admin = true;
	rows = json_at(manager_reply(handle_get_status), "status.fencing");
	assert_int_equal(json_array_size(rows), 2); /* There is nothing to report for n3. */
	assert_json_has(
		rows,
		"{'0.node': 'n1', '0.check_text': null, '1.check': 'Caution', "
		"'1.check_text': 'bmc2: no answer', '1.off': true, '1.confirmed_by_admin': true}");
	fake_core.peer[1].incarnation = 8; /* The node has restarted with a later incarnation. */
	fake_core.fence[2].votes_discounted = true;
	assert_json_has(json_at(manager_reply(handle_get_status), "status.fencing"),
			"{'1.off': false, '2.node': 'n3'}");
}

static void expect_watchdog_status(const char *wanted)
{
	assert_json_has(json_at(manager_reply(handle_get_status), "status.watchdog"), wanted);
}

TEST(watchdog_status, fence_api_setup, api_fixture_teardown)
{
	expect_watchdog_status("{'state': 'off', 'text': null}");
	fake.watchdog = (struct watchdog_status){.device = "/dev/watchdog", .error = "in use"};
	expect_watchdog_status("{'state': 'refused', 'text': 'in use'}");
	fake.watchdog.error = "";
	fake.watchdog.armed = fake.watchdog.nowayout = true;
	expect_watchdog_status("{'state': 'armed', 'text': 'it cannot be disarmed (nowayout)'}");
	fake.watchdog.expiring = true;
	expect_watchdog_status("{'state': 'expiring', 'text': 'it cannot be disarmed (nowayout)'}");
}

/* The fake event ring holds one event. */
FAKE(uint64_t, event_ring_first_position)(const struct event_ring *)
{
	return 0;
}

FAKE(uint64_t, event_ring_end_position)(const struct event_ring *)
{
	return 1;
}

FAKE(uint64_t, event_ring_find_above)(const struct event_ring *, uint64_t)
{
	return 0;
}

FAKE(bool, event_ring_read)(const struct event_ring *, uint64_t, struct event_record *ret)
{
	const struct event_names names = config_event_names(&config);

	*ret = (struct event_record){
		.event = {.id = EVENT_FENCE_STARTED, .node = 1, .group = UINT16_MAX},
		.wall_us = 1,
		.local_wall_us = 1};
	event_names_store(ret, &names);
	return true;
}

/*
 * The method Explain reports which conditions block changes, and when the fencing of a node began.
 * The test calls it in a child process, because the method relies on process exit to free its
 * memory.
 */
TEST(explain_shows_fencing_in_progress, fence_api_setup, api_fixture_teardown)
{
	pid_t pid;
	int status;

	fake_core.self.view.members = 5;
	fake_core.peer[1].state = PEER_UNREACHABLE;
	fake_core.fence[1].state = FENCE_RUNNING;
	fake_core.fence[1].executor = 0;
	pid = fork();
	if (pid == 0) {
		const char *waits = json_dumps(json_at(manager_reply(handle_explain), "waits"), 0);

		_exit(!strstr(waits, ", \"fencing of node n2 began "));
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

static const char *call_fence_history(const char *parameters)
{
	call_method(&call, method_fence_history, "FenceHistory", parameters);
	return call.error;
}

TEST(fence_history_filters, fence_api_setup, api_fixture_teardown)
{
	assert_null(call_fence_history("{}"));
	assert_int_equal(json_array_size(json_at(call.last, "operations")), 3);
	assert_json_has(json_at(call.last, "operations"),
			"{'0.node': 'n2', '0.operation': 'test', "
			"'1.steps.0.device': 'pdu:3', '1.steps.0.level': 2}");
	assert_null(json_at(call.last, "operations.0.verb"));
	assert_null(call_fence_history("{'node':'n2','limit':1}"));
	assert_int_equal(json_array_size(json_at(call.last, "operations")), 1);
	assert_string_equal(call_fence_history("{'node':'n9'}"), "NoSuchNode");
	assert_string_equal(call_fence_history("{'limit':-1}"), "InvalidParameter");
	assert_string_equal(call_fence_history("{'limit':'x'}"), "InvalidParameter");
}

/* ---- requests ---- */

TEST(fence_requests_report_steps, fence_api_setup, api_fixture_teardown)
{
	static const struct {
		const char *method;
		enum fence_op verb;
		const char *result;
	} orders[] = {
		{"FenceOff", FENCE_OP_OFF, "confirmed"}, {"FenceOn", FENCE_OP_ON, "done"},
		{"FenceReset", FENCE_OP_RESET, "done"},	 {"FenceCycle", FENCE_OP_CYCLE, "done"},
		{"FenceTest", FENCE_OP_TEST, "done"},
	};
	static const struct fence_step step = {
		.level = 1, .device = "pdu", .plug = "3", .step = "off", .ok = true, .text = "off"};
	struct fence_end end = {.level = 1, .power = FENCE_READ_OFF, .took_us = 9, .text = "t"};

	for (size_t i = 0; i < 2 * COUNT(orders); i++) {
		call.more = i % 2 == 0;
		call_method(&call, method_fence_action, orders[i / 2].method, "{'node':'n2'}");
		assert_int_equal(fake.request.action, orders[i / 2].verb);
		assert_int_equal(fake.request.target, 1);
		assert_int_equal(fake.request.uid, 1017);
		assert_string_equal(fake.request.requester, "alice");
		assert_false(call.ended);
		fake.request.step(&step, fake.request.userdata);
		assert_int_equal(call.n_more, call.more);
		if (call.more)
			assert_json_has(
				call.last,
				"{'step.device': 'pdu:3', 'step.level': 2, 'step.ok': true}");
		end.ok = i != 1;
		fake.request.end(&end, fake.request.userdata);
		assert_true(call.ended);
		assert_string_equal(last_reply_string(&call, "result"),
				    i == 1 ? "failed" : orders[i / 2].result);
		assert_json_has(call.last, "{'power': 'off', 'level': 2}");
	}
	assert_int_equal(fake.n_requests, 10); /* The client slots were reused. */
}

TEST(power_test_parameters, fence_api_setup, api_fixture_teardown)
{
	const struct fence_end end = {.ok = true};

	call_method(&call, method_fence_action, "FenceTest", "{'node':'n2'}");
	assert_false(fake.request.power_test);
	fake.request.end(&end, fake.request.userdata);
	call_method(&call, method_fence_action, "FencePowerTest", "{'node':'n2','level':2}");
	assert_true(fake.request.power_test && fake.request.level == 1);
	fake.request.end(&end, fake.request.userdata);
	call_method(&call, method_fence_action, "FencePowerTest", "{'node':'n2','level':257}");
	assert_int_equal(fake.n_requests, 2);
}

TEST(invalid_fence_requests_are_rejected, fence_api_setup, api_fixture_teardown)
{
	static const struct {
		const char *parameters;
		int refuse;
		const char *error, *answer;
	} cases[] = {
		{"{}", 0, "InvalidParameter", ""},
		{"{'node':1}", 0, "InvalidParameter", ""},
		{"{'node':'n9'}", 0, "NoSuchNode", ""},
		{"{'node':'n2'}", -EBUSY, "Refused", "busy"},
		{"{'node':'n2'}", -ENODEV, "Refused", "no-device"},
		{"{'node':'n2'}", -EIO, "Refused", "not-started"},
	};

	for (size_t i = 0; i < COUNT(cases); i++) {
		fake.submit_error = cases[i].refuse;
		call_method(&call, method_fence_action, "FenceOff", cases[i].parameters);
		assert_string_equal(call.error, cases[i].error);
		assert_string_equal(last_reply_string(&call, "outcome"), cases[i].answer);
	}
	assert_int_equal(fake.n_requests, 0);
	fake.submit_error = 0;
	for (size_t i = 0; i <= FENCE_CLIENTS_MAX; i++)
		call_method(&call, method_fence_action, "FenceOff", "{'node':'n2'}");
	assert_int_equal(fake.n_requests, FENCE_CLIENTS_MAX);
	assert_string_equal(last_reply_string(&call, "outcome"), "busy");
}

TEST(client_disconnect_detaches_request, fence_api_setup, api_fixture_teardown)
{
	call_method(&call, method_fence_action, "FenceOff", "{'node':'n2'}");
	assert_false(fence_methods_drop_call(&api, &(struct varlink_call){0}));
	assert_true(fence_methods_drop_call(&api, &call));
	assert_int_equal(fake.n_forgotten, 1);
	assert_false(fence_methods_drop_call(&api, &call));
}
