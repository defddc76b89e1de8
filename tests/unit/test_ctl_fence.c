/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The methods of fencing against a core and an executor that are tables here: what is shown, what
 * is ordered for whom, what a client is told and what becomes of an order whose client goes.
 */
#include "report/names.h"
#include "tests/unit/api_fakes.h"

#include <errno.h>
#include <sys/wait.h>

/* ---- what is around ---- */

static struct fence_step pdu_step = {
	.device = "pdu", .plug = "3", .step = "off", .took_us = 2, .text = "reads on"};

static const struct around {
	struct watchdog_status watchdog;
	struct fence_device devices[3];
	struct fence_record records[3]; /* newest first */
	int refuse;			/* -errno of fencing_order() */
	struct fence_order_by_hand order;
	unsigned int n_orders, n_forgotten;
} at_first = {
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
		     .verb = FENCE_VERB_TEST,
		     .by = "operator",
		     .text = "a test"},
		    {.wall_us = 200,
		     .target = "n2",
		     .verb = FENCE_VERB_OFF,
		     .level = 1,
		     .by = "cluster",
		     .uid = (uid_t)-1,
		     .text = "reads on",
		     .n_steps = 1,
		     .steps = &pdu_step},
		    {.wall_us = 100,
		     .target = "n2",
		     .verb = FENCE_VERB_OFF,
		     .by = "cluster",
		     .uid = (uid_t)-1,
		     .text = "older"}},
};
static struct around around;
static struct ctl_call call;

FAKE(void, watchdog_status)(const struct own_watchdog *, ha_time, struct watchdog_status *ret)
{
	*ret = around.watchdog;
}

FAKE(int, fencing_order)
(struct fencing *, const struct fence_order_by_hand *order, char why[FENCE_WHY])
{
	if (around.refuse < 0) {
		(void)snprintf(why, FENCE_WHY, "it is being fenced already");
		return around.refuse;
	}
	around.order = *order;
	around.n_orders++;
	return 0;
}

FAKE(bool, fencing_forget)(struct fencing *, const void *userdata)
{
	assert_ptr_equal(userdata, around.order.userdata);
	around.n_forgotten++;
	return true;
}

FAKE(const struct fence_device *, fencing_device)(const struct fencing *, size_t i)
{
	return i < COUNT(around.devices) ? &around.devices[i] : NULL;
}

FAKE(void, fencing_summary)(const struct fencing *, uint8_t, struct fence_summary *ret)
{
	*ret = (struct fence_summary){.verification = FENCE_SEEN_ON};
}

FAKE(const struct fence_record *, fencing_record)(const struct fencing *, size_t i)
{
	return i < COUNT(around.records) ? &around.records[i] : NULL;
}

static int begin(void **state)
{
	(void)world_begin(state);
	around = at_first;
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
	world.fence[1].check_by[0] = FENCE_CHECK_DEGRADED;
	world.fence[1].check_by[2] = FENCE_CHECK_NORMAL;
	return 0;
}

/* ---- what is shown ---- */

/* The reply of the manager. */
static const json_t *shown(question_fn *answer)
{
	json_t *json;

	look(&q);
	q.parameters = json_of("{'lists': []}");
	json = answer(&q);
	json_decref(q.parameters);
	assert_int_equal(json_array_append_new(replies, json), 0);
	return json;
}

TEST(check_over_all, begin, world_end)
{
	enum { U = FENCE_CHECK_UNKNOWN, N, D, E, X = FENCE_CHECK_NONE };
	static const struct {
		uint8_t by[3];
		node_mask members;
		enum fence_check want;
	} cases[] = {
		{{X, X, X}, 7, FENCE_CHECK_NONE},
		{{N, X, N}, 7, FENCE_CHECK_NORMAL},
		{{N, E, N}, 7, FENCE_CHECK_NORMAL}, /* nobody counts for itself */
		{{N, X, E}, 7, FENCE_CHECK_DEGRADED},
		{{N, X, E}, 3, FENCE_CHECK_NORMAL}, /* nor who is not there */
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
		world.self.view.members = cases[i].members;
		assert_int_equal(fence_check_now(&q, 1, &info), cases[i].want);
	}
	config.nodes[1].n_fence_levels = 2; /* it has devices, and nobody checks them */
	memset(info.check_by, X, NODES);
	assert_int_equal(fence_check_now(&q, 1, &info), FENCE_CHECK_UNKNOWN);
}

TEST(status, begin, world_end)
{
	const json_t *status;

	world.fence[1].state = FENCE_RUNNING;
	world.fence[1].executor = 0;
	world.fence[1].level = 1;
	world.fence[1].off = 6;
	world.peer[1].state = PEER_SILENT;
	world.self.tie = true;
	status = shown(answer_fence_status);
	json_has(status, "{'takeover': 'fence', 'self': 'n1', 'action': 'reboot', 'tie': true, "
			 "'tie_breaking': false}");
	json_has(json_at(status, "servers.0"),
		 "{'self': true, 'levels.0.devices.0.status': 'Unused'}"); /* its own */
	json_has(json_at(status, "servers.1"),
		 "{'check': 'Caution', 'checks.0.server': 'n1', 'checks.0.status': 'Caution', "
		 "'checks.1.status': 'Normal', 'state': 'running', 'executor': 'n1', 'level': 2, "
		 "'try': 1, 'off': 6, 'member': false, "
		 "'failure_wall_us': 200, 'failure_text': 'reads on'}"); /* not that of a test */
	json_has(json_at(status, "servers.1.levels"),
		 "{'0.devices.0.status': 'Error', '0.devices.0.text': 'no answer', "
		 "'0.timeout_us': 20000000, '1.devices.0.name': 'pdu:3', "
		 "'1.devices.0.longest_off_us': 3210000, '1.timeout_us': 5000000}");
	json_has(json_at(status, "servers.2"),
		 "{'check': 'Unused', 'executor': null, 'level': null}");
}

/* Level and try are known of our own work only; a success forgets the failures before it. */
TEST(status_elsewhere, begin, world_end)
{
	world.fence[1].state = FENCE_RUNNING;
	world.fence[1].executor = 2;
	around.records[0].verb = FENCE_VERB_OFF;
	around.records[0].ok = true;
	json_has(shown(answer_fence_status),
		 "{'servers.1.level': null, 'servers.1.failure_text': null}");
}

/* An order that has failed is no news any more when its target is heard, or off. */
TEST(over, begin, world_end)
{
	static const struct {
		uint8_t state, peer;
		uint64_t off;
		uint8_t shown;
	} cases[] = {
		{FENCE_FAILED, PEER_SILENT, 6, FENCE_FAILED},
		{FENCE_FAILED, PEER_SILENT, 7, FENCE_IDLE},
		{FENCE_FAILED, PEER_HEARD, 0, FENCE_IDLE},
		{FENCE_DELAYED, PEER_MEMBER, 0, FENCE_IDLE},
		{FENCE_DELAYED, PEER_UNKNOWN, 0, FENCE_DELAYED},
		{FENCE_RUNNING, PEER_HEARD, 7, FENCE_RUNNING},
		{FENCE_CONFIRMED, PEER_SILENT, 7, FENCE_CONFIRMED},
	};
	struct core_fence_info info;

	for (size_t i = 0; i < COUNT(cases); i++) {
		world.fence[1].state = cases[i].state;
		world.fence[1].executor = 0;
		world.fence[1].off = cases[i].off;
		world.peer[1].state = cases[i].peer;
		fence_look(&q, 1, &info);
		assert_int_equal(info.state, cases[i].shown);
		assert_int_equal(info.executor, info.state == FENCE_IDLE ? NODE_NONE : 0);
	}
}

TEST(short_status, begin, world_end)
{
	const json_t *rows;

	world.fence[1].off = 7;
	world.fence[1].confirmed_by_person = true;
	rows = json_at(shown(answer_status), "status.fencing");
	assert_int_equal(json_array_size(rows), 2); /* nothing is to be said of n3 */
	json_has(rows, "{'0.server': 'n1', '0.check_text': null, '1.check': 'Caution', "
		       "'1.check_text': 'bmc2: no answer', '1.off': true, '1.by_person': true}");
	world.peer[1].incarnation = 8; /* a later life */
	world.fence[2].waived = true;
	json_has(json_at(shown(answer_status), "status.fencing"),
		 "{'1.off': false, '2.server': 'n3'}");
}

static void watchdog_is(const char *wanted)
{
	json_has(json_at(shown(answer_status), "status.watchdog"), wanted);
}

TEST(watchdog, begin, world_end)
{
	watchdog_is("{'state': 'off', 'text': null}");
	around.watchdog = (struct watchdog_status){.device = "/dev/watchdog", .error = "in use"};
	watchdog_is("{'state': 'refused', 'text': 'in use'}");
	around.watchdog.error = "";
	around.watchdog.armed = around.watchdog.nowayout = true;
	watchdog_is("{'state': 'armed', 'text': 'it cannot be disarmed (nowayout)'}");
	around.watchdog.silent = true;
	watchdog_is("{'state': 'silent', 'text': 'it cannot be disarmed (nowayout)'}");
}

/* There is one event. */
FAKE(uint64_t, event_ring_first)(const struct event_ring *)
{
	return 0;
}

FAKE(uint64_t, event_ring_end)(const struct event_ring *)
{
	return 1;
}

FAKE(bool, event_ring_read)(const struct event_ring *, uint64_t, struct event_record *ret)
{
	const struct event_names names = names_of(&config);

	*ret = (struct event_record){
		.event = {.id = EVENT_FENCE_STARTED, .node = 1, .group = UINT16_MAX},
		.wall_us = 1,
		.here_wall_us = 1};
	names_keep(ret, &names);
	return true;
}

/* Explain tells what holds up changes, and since when a node is being fenced. It frees nothing, as
 * its process ends. */
TEST(waits, begin, world_end)
{
	pid_t pid;
	int status;

	world.self.view.members = 5;
	world.peer[1].state = PEER_SILENT;
	world.fence[1].state = FENCE_RUNNING;
	world.fence[1].executor = 0;
	pid = fork();
	if (pid == 0) {
		const char *waits = json_dumps(json_at(shown(answer_explain), "waits"), 0);

		_exit(!strstr(waits, ", \"fencing of node n2 began "));
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

static const char *history(const char *parameters)
{
	call_method(&call, ctl_fence_history, "FenceHistory", parameters);
	return call.error;
}

TEST(history, begin, world_end)
{
	assert_null(history("{}"));
	assert_int_equal(json_array_size(json_at(call.last, "orders")), 3);
	json_has(json_at(call.last, "orders"),
		 "{'0.server': 'n2', '0.order': 'test', "
		 "'1.steps.0.device': 'pdu:3', '1.steps.0.level': 2}");
	assert_null(json_at(call.last, "orders.0.verb"));
	assert_null(history("{'server':'n2','limit':1}"));
	assert_int_equal(json_array_size(json_at(call.last, "orders")), 1);
	assert_string_equal(history("{'server':'n9'}"), "NoSuchServer");
	assert_string_equal(history("{'limit':-1}"), "InvalidParameter");
	assert_string_equal(history("{'limit':'x'}"), "InvalidParameter");
}

/* ---- orders ---- */

TEST(orders, begin, world_end)
{
	static const struct {
		const char *method;
		enum fence_verb verb;
		const char *result;
	} orders[] = {
		{"FenceOff", FENCE_VERB_OFF, "confirmed"}, {"FenceOn", FENCE_VERB_ON, "done"},
		{"FenceReset", FENCE_VERB_RESET, "done"},  {"FenceCycle", FENCE_VERB_CYCLE, "done"},
		{"FenceTest", FENCE_VERB_TEST, "done"},
	};
	static const struct fence_step step = {
		.level = 1, .device = "pdu", .plug = "3", .step = "off", .ok = true, .text = "off"};
	struct fence_end end = {.level = 1, .power = FENCE_READ_OFF, .took_us = 9, .text = "t"};

	for (size_t i = 0; i < 2 * COUNT(orders); i++) {
		call.more = i % 2 == 0;
		call_method(&call, ctl_fence_order, orders[i / 2].method, "{'server':'n2'}");
		assert_int_equal(around.order.verb, orders[i / 2].verb);
		assert_int_equal(around.order.target, 1);
		assert_int_equal(around.order.uid, 1017);
		assert_false(call.ended);
		around.order.step(&step, around.order.userdata);
		assert_int_equal(call.n_more, call.more);
		if (call.more)
			json_has(call.last,
				 "{'step.device': 'pdu:3', 'step.level': 2, 'step.ok': true}");
		end.ok = i != 1;
		around.order.end(&end, around.order.userdata);
		assert_true(call.ended);
		assert_string_equal(said(&call, "result"),
				    i == 1 ? "failed" : orders[i / 2].result);
		json_has(call.last, "{'power': 'off', 'level': 2}");
	}
	assert_int_equal(around.n_orders, 10); /* places are free again */
}

TEST(power_test, begin, world_end)
{
	const struct fence_end end = {.ok = true};

	call_method(&call, ctl_fence_order, "FenceTest", "{'server':'n2'}");
	assert_false(around.order.power_test);
	around.order.end(&end, around.order.userdata);
	call_method(&call, ctl_fence_order, "FencePowerTest", "{'server':'n2','level':2}");
	assert_true(around.order.power_test && around.order.level == 1);
	around.order.end(&end, around.order.userdata);
	call_method(&call, ctl_fence_order, "FencePowerTest", "{'server':'n2','level':257}");
	assert_int_equal(around.n_orders, 2);
}

TEST(refused, begin, world_end)
{
	static const struct {
		const char *parameters;
		int refuse;
		const char *error, *answer;
	} cases[] = {
		{"{}", 0, "InvalidParameter", ""},
		{"{'server':1}", 0, "InvalidParameter", ""},
		{"{'server':'n9'}", 0, "NoSuchServer", ""},
		{"{'server':'n2'}", -EBUSY, "Refused", "busy"},
		{"{'server':'n2'}", -ENODEV, "Refused", "no-device"},
		{"{'server':'n2'}", -EIO, "Refused", "not-begun"},
	};

	for (size_t i = 0; i < COUNT(cases); i++) {
		around.refuse = cases[i].refuse;
		call_method(&call, ctl_fence_order, "FenceOff", cases[i].parameters);
		assert_string_equal(call.error, cases[i].error);
		assert_string_equal(said(&call, "answer"), cases[i].answer);
	}
	assert_int_equal(around.n_orders, 0);
	around.refuse = 0;
	for (size_t i = 0; i <= FENCE_CLIENTS_MAX; i++)
		call_method(&call, ctl_fence_order, "FenceOff", "{'server':'n2'}");
	assert_int_equal(around.n_orders, FENCE_CLIENTS_MAX);
	assert_string_equal(said(&call, "answer"), "busy");
}

TEST(gone, begin, world_end)
{
	call_method(&call, ctl_fence_order, "FenceOff", "{'server':'n2'}");
	assert_false(ctl_fence_gone(&api, &(struct ctl_call){0}));
	assert_true(ctl_fence_gone(&api, &call));
	assert_int_equal(around.n_forgotten, 1);
	assert_false(ctl_fence_gone(&api, &call));
}
