/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The methods of fencing against a core and an executor that are tables here: what is shown, what
 * is ordered for whom, what a client is told and what becomes of an order whose client goes.
 */
#include "agent/api/fence.h"
#include "agent/api/internal.h"
#include "agent/guard/watchdog.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES 3

/* ---- what is around ---- */

static struct world {
	struct core_self_info self;
	struct core_peer_info peer[NODES];
	struct core_fence_info fence[NODES];
	struct watchdog_status watchdog;
	struct fence_device devices[3];
	struct fence_record records[3]; /* newest first; the first without a target ends them */
	int refuse;			/* -errno of fencing_order() */
	struct fence_order_by_hand order;
	unsigned int n_orders, n_forgotten;
	const char *method; /* that is called */
} world;

void core_self_info(const struct core *core, ha_time now, struct core_self_info *ret)
{
	(void)core;
	(void)now;
	*ret = world.self;
}

void core_peer_info(const struct core *core, uint8_t node, ha_time now, struct core_peer_info *ret)
{
	(void)core;
	(void)now;
	*ret = world.peer[node];
}

void core_fence_info(const struct core *core, uint8_t target, ha_time now,
		     struct core_fence_info *ret)
{
	(void)core;
	(void)now;
	*ret = world.fence[target];
}

void watchdog_status(const struct own_watchdog *own, ha_time now, struct watchdog_status *ret)
{
	(void)own;
	(void)now;
	*ret = world.watchdog;
}

int fencing_order(struct fencing *fencing, const struct fence_order_by_hand *order,
		  char why[FENCE_WHY])
{
	(void)fencing;
	if (world.refuse < 0) {
		(void)snprintf(why, FENCE_WHY, "it is being fenced already");
		return world.refuse;
	}
	world.order = *order;
	world.n_orders++;
	return 0;
}

bool fencing_forget(struct fencing *fencing, const void *userdata)
{
	(void)fencing;
	assert_ptr_equal(userdata, world.order.userdata);
	world.n_forgotten++;
	return true;
}

const struct fence_device *fencing_device(const struct fencing *fencing, size_t i)
{
	(void)fencing;
	return i < 3 ? &world.devices[i] : NULL;
}

const struct fence_record *fencing_record(const struct fencing *fencing, size_t i)
{
	(void)fencing;
	return i < 3 && world.records[i].target[0] ? &world.records[i] : NULL;
}

/* ---- the client ---- */

struct ctl_call {
	bool more;
	unsigned int n_more;
	char error[64];
	json_t *last; /* of the newest reply or error */
	bool ended;
};

static void keep(struct ctl_call *call, json_t *json, bool ended)
{
	assert_false(call->ended);
	assert_non_null(json);
	json_decref(call->last);
	call->last = json;
	call->ended = ended;
}

void ctl_reply(struct ctl_call *call, json_t *parameters)
{
	keep(call, parameters, true);
}

void ctl_reply_error(struct ctl_call *call, const char *error, json_t *parameters)
{
	(void)snprintf(call->error, sizeof call->error, "%s", error);
	keep(call, parameters, true);
}

void ctl_reply_invalid(struct ctl_call *call, const char *parameter)
{
	ctl_reply_error(call, "invalid", json_pack("{s:s}", "message", parameter));
}

bool ctl_reply_more(struct ctl_call *call, json_t *parameters)
{
	call->n_more++;
	keep(call, parameters, false);
	return true;
}

bool ctl_call_wants_more(const struct ctl_call *call)
{
	return call->more;
}

const char *ctl_call_method(const struct ctl_call *call)
{
	(void)call;
	return world.method;
}

uid_t ctl_call_uid(const struct ctl_call *call)
{
	(void)call;
	return 1017;
}

/* "servers.1.levels.0.timeout_us" */
static const json_t *at(const json_t *json, const char *path)
{
	char words[128], *save = NULL;

	assert_true(strlen(path) < sizeof words);
	strcpy(words, path);
	for (char *w = strtok_r(words, ".", &save); w; w = strtok_r(NULL, ".", &save))
		json = json_is_array(json) ? json_array_get(json, (size_t)atoi(w))
					   : json_object_get(json, w);
	if (!json)
		fail_msg("there is no %s", path);
	return json;
}

static void is_text(const json_t *json, const char *path, const char *expected)
{
	const json_t *value = at(json, path);

	if (!expected) {
		assert_true(json_is_null(value));
		return;
	}
	assert_true(json_is_string(value));
	assert_string_equal(json_string_value(value), expected);
}

static void is_number(const json_t *json, const char *path, json_int_t expected)
{
	assert_true(json_is_integer(at(json, path)));
	assert_int_equal(json_integer_value(at(json, path)), expected);
}

static void is_flag(const json_t *json, const char *path, bool expected)
{
	assert_true(json_is_boolean(at(json, path)));
	assert_int_equal(json_is_true(at(json, path)), expected);
}

/* ---- fixture ---- */

static struct fence_step pdu_step = {
	.device = "pdu", .plug = "3", .step = "off", .took_us = 2, .text = "reads on"};

static const struct world around = {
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
	.self.view.members = 7,
	.method = "io.holdfast.Agent.FenceOff",
};

static struct api *new_api(void)
{
	static struct verdict_facts facts;
	struct api *api = calloc(1, sizeof *api);
	struct config *c;

	assert_non_null(api);
	api->facts = &facts;
	api->host = calloc(1, sizeof *api->host);
	api->facts = calloc(1, sizeof *api->facts);
	assert_non_null(api->host);
	c = api->host->config = calloc(1, sizeof *api->host->config);
	assert_non_null(c);
	(void)strcpy(c->cluster_name, "cluster1");
	c->takeover = TAKEOVER_FENCE;
	c->n_nodes = NODES;
	for (unsigned int n = 0; n < NODES; n++) {
		(void)snprintf(c->nodes[n].name, NAME_SIZE, "n%u", n + 1);
		c->nodes[n].votes = 1;
	}
	c->fencing.n_devices = 2;
	c->fencing.devices[0].agent = c->fencing.devices[1].agent = (char *)"fence_x";
	c->fencing.devices[0].timeout_us = 20000000;
	c->fencing.devices[1].timeout_us = 5000000;
	c->nodes[0].n_fence_levels = 1;
	c->nodes[1].n_fence_levels = 2;
	for (unsigned int l = 0; l < 2; l++) {
		c->nodes[1].fence[l].n_devices = 1;
		c->nodes[1].fence[l].devices[0].device = (uint8_t)l;
	}
	world = around;
	for (unsigned int n = 0; n < NODES; n++) {
		world.peer[n] = (struct core_peer_info){.state = PEER_MEMBER, .incarnation = 7};
		world.fence[n].executor = NODE_NONE;
	}
	world.fence[1].check_by[0] = FENCE_CHECK_DEGRADED;
	world.fence[1].check_by[2] = FENCE_CHECK_NORMAL;
	return api;
}

static void free_api(struct api *api)
{
	free(api->host->config);
	free(api->facts);
	free(api->host);
	free(api);
}

static void done(struct ctl_call *call)
{
	json_decref(call->last);
	*call = (struct ctl_call){0};
}

static void ask(struct api *api, struct ctl_call *call, const char *parameters,
		void (*method)(struct ctl_call *call, json_t *parameters, void *userdata))
{
	json_t *json = json_loads(parameters, 0, NULL);

	assert_non_null(json);
	method(call, json, api);
	json_decref(json);
}

/* ---- over all ---- */

TEST(check_over_all)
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

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct core_fence_info info = {0};

		memcpy(info.check_by, cases[i].by, 3);
		assert_int_equal(fence_check_over_all(&info, 1, cases[i].members), cases[i].want);
	}
}

/* ---- what is shown ---- */

TEST(status)
{
	struct api *api = new_api();
	struct ctl_call call = {0};

	world.fence[1].state = FENCE_RUNNING;
	world.fence[1].executor = 0;
	world.fence[1].level = 1;
	world.fence[1].off = 6;
	world.peer[1].state = PEER_SILENT;
	world.self.tie = true;
	ask(api, &call, "{}", ctl_fence_status);
	is_text(call.last, "takeover", "fence");
	is_text(call.last, "self", "n1");
	is_text(call.last, "action", "reboot");
	is_flag(call.last, "tie", true);
	is_flag(call.last, "tie_breaking", false);
	is_text(call.last, "servers.0.levels.0.devices.0.status", "Unused"); /* its own */
	is_flag(call.last, "servers.0.self", true);
	is_text(call.last, "servers.1.check", "Caution");
	is_text(call.last, "servers.1.checks.0.server", "n1");
	is_text(call.last, "servers.1.checks.0.status", "Caution");
	is_text(call.last, "servers.1.checks.1.status", "Normal");
	is_text(call.last, "servers.1.levels.0.devices.0.status", "Error");
	is_text(call.last, "servers.1.levels.0.devices.0.text", "no answer");
	is_number(call.last, "servers.1.levels.0.timeout_us", 20000000);
	is_text(call.last, "servers.1.levels.1.devices.0.name", "pdu:3");
	is_number(call.last, "servers.1.levels.1.devices.0.longest_off_us", 3210000);
	is_number(call.last, "servers.1.levels.1.timeout_us", 5000000);
	is_text(call.last, "servers.1.state", "running");
	is_text(call.last, "servers.1.executor", "n1");
	is_number(call.last, "servers.1.level", 2);
	is_number(call.last, "servers.1.try", 1);
	is_number(call.last, "servers.1.off", 6);
	is_number(call.last, "servers.1.failure_wall_us", 200); /* not that of a test */
	is_text(call.last, "servers.1.failure_text", "reads on");
	is_flag(call.last, "servers.1.member", false);
	is_text(call.last, "servers.2.check", "Unused");
	is_text(call.last, "servers.2.executor", NULL);
	is_text(call.last, "servers.2.level", NULL);
	done(&call);
	free_api(api);
}

/* Level and try are known of our own work only; a success forgets the failures before it. */
TEST(status_elsewhere)
{
	struct api *api = new_api();
	struct ctl_call call = {0};

	world.fence[1].state = FENCE_RUNNING;
	world.fence[1].executor = 2;
	world.records[0].verb = FENCE_VERB_OFF;
	world.records[0].ok = true;
	ask(api, &call, "{}", ctl_fence_status);
	is_text(call.last, "servers.1.level", NULL);
	is_text(call.last, "servers.1.failure_text", NULL);
	done(&call);
	free_api(api);
}

/* An order that has failed is no news any more when its target is heard, or off. */
TEST(over)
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
	struct api *api = new_api();
	struct core_fence_info info;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		world.fence[1].state = cases[i].state;
		world.fence[1].executor = 0;
		world.fence[1].off = cases[i].off;
		world.peer[1].state = cases[i].peer;
		fence_look(api->host, 1, HA_TIME_ZERO, &info);
		assert_int_equal(info.state, cases[i].shown);
		assert_int_equal(info.executor, info.state == FENCE_IDLE ? NODE_NONE : 0);
	}
	world.fence[1].check_by[0] = world.fence[1].check_by[2] = FENCE_CHECK_NONE;
	core_fence_info(NULL, 1, HA_TIME_ZERO, &info);
	assert_int_equal(fence_check_now(api->host, 1, &info, HA_TIME_ZERO), FENCE_CHECK_UNKNOWN);
	assert_int_equal(fence_check_now(api->host, 2, &info, HA_TIME_ZERO), FENCE_CHECK_NONE);
	free_api(api);
}

TEST(short_status)
{
	struct api *api = new_api();
	json_t *rows;

	world.fence[1].off = 7;
	world.fence[1].confirmed_by_person = true;
	rows = status_fencing(api, HA_TIME_ZERO);
	assert_int_equal(json_array_size(rows), 2); /* nothing is to be said of n3 */
	is_text(rows, "0.server", "n1");
	is_text(rows, "0.check_text", NULL);
	is_text(rows, "1.check", "Caution");
	is_text(rows, "1.check_text", "bmc2: no answer");
	is_flag(rows, "1.off", true);
	is_flag(rows, "1.by_person", true);
	json_decref(rows);
	world.peer[1].incarnation = 8; /* a later life */
	world.fence[2].waived = true;
	rows = status_fencing(api, HA_TIME_ZERO);
	assert_int_equal(json_array_size(rows), 3);
	is_flag(rows, "1.off", false);
	json_decref(rows);
	free_api(api);
}

static void watchdog_is(struct api *api, const char *expected, const char *text)
{
	json_t *json = status_watchdog(api, HA_TIME_ZERO);

	is_text(json, "state", expected);
	is_text(json, "text", text);
	json_decref(json);
}

TEST(watchdog)
{
	struct api *api = new_api();

	watchdog_is(api, "off", NULL);
	world.watchdog = (struct watchdog_status){.device = "/dev/watchdog", .error = "in use"};
	watchdog_is(api, "refused", "in use");
	world.watchdog.error = "";
	world.watchdog.armed = world.watchdog.nowayout = true;
	watchdog_is(api, "armed", "it cannot be disarmed (nowayout)");
	world.watchdog.silent = true;
	watchdog_is(api, "silent", "it cannot be disarmed (nowayout)");
	free_api(api);
}

TEST(history)
{
	struct api *api = new_api();
	struct ctl_call call = {0};

	ask(api, &call, "{}", ctl_fence_history);
	assert_int_equal(json_array_size(json_object_get(call.last, "orders")), 3);
	is_text(call.last, "orders.0.server", "n2");
	is_text(call.last, "orders.0.order", "test");
	is_text(call.last, "orders.1.steps.0.device", "pdu:3");
	is_number(call.last, "orders.1.steps.0.level", 2);
	assert_null(json_object_get(at(call.last, "orders.0"), "verb"));
	done(&call);
	ask(api, &call, "{\"server\":\"n2\",\"limit\":1}", ctl_fence_history);
	assert_int_equal(json_array_size(json_object_get(call.last, "orders")), 1);
	done(&call);
	ask(api, &call, "{\"server\":\"n9\"}", ctl_fence_history);
	assert_string_equal(call.error, "io.holdfast.Agent.NoSuchServer");
	done(&call);
	ask(api, &call, "{\"limit\":-1}", ctl_fence_history);
	assert_string_equal(call.error, "invalid");
	done(&call);
	ask(api, &call, "{\"limit\":\"x\"}", ctl_fence_history);
	assert_string_equal(call.error, "invalid");
	done(&call);
	free_api(api);
}

/* ---- orders ---- */

static const struct {
	const char *method;
	enum fence_verb verb;
	const char *result;
} orders[] = {
	{"io.holdfast.Agent.FenceOff", FENCE_VERB_OFF, "confirmed"},
	{"io.holdfast.Agent.FenceOn", FENCE_VERB_ON, "done"},
	{"io.holdfast.Agent.FenceReset", FENCE_VERB_RESET, "done"},
	{"io.holdfast.Agent.FenceCycle", FENCE_VERB_CYCLE, "done"},
	{"io.holdfast.Agent.FenceTest", FENCE_VERB_TEST, "done"},
};

TEST(orders)
{
	static const struct fence_step step = {
		.level = 1, .device = "pdu", .plug = "3", .step = "off", .ok = true, .text = "off"};
	struct fence_end end = {.level = 1, .power = FENCE_READ_OFF, .took_us = 9, .text = "t"};
	struct api *api = new_api();

	for (size_t i = 0; i < 2 * sizeof orders / sizeof *orders; i++) {
		struct ctl_call call = {.more = i % 2 == 0};

		world.method = orders[i / 2].method;
		ask(api, &call, "{\"server\":\"n2\"}", ctl_fence_order);
		assert_int_equal(world.order.verb, orders[i / 2].verb);
		assert_int_equal(world.order.target, 1);
		assert_int_equal(world.order.uid, 1017);
		assert_false(call.ended);
		world.order.step(&step, world.order.userdata);
		assert_int_equal(call.n_more, call.more);
		if (call.more) {
			is_text(call.last, "step.device", "pdu:3");
			is_number(call.last, "step.level", 2);
			is_flag(call.last, "step.ok", true);
		}
		end.ok = i != 1;
		world.order.end(&end, world.order.userdata);
		assert_true(call.ended);
		is_text(call.last, "result", i == 1 ? "failed" : orders[i / 2].result);
		is_text(call.last, "power", "off");
		is_number(call.last, "level", 2);
		done(&call);
	}
	assert_int_equal(world.n_orders, 10); /* places are free again */
	free_api(api);
}

static void refused(struct api *api, const char *parameters, const char *error, const char *answer)
{
	struct ctl_call call = {0};

	ask(api, &call, parameters, ctl_fence_order);
	assert_string_equal(call.error, error);
	if (answer)
		is_text(call.last, "answer", answer);
	done(&call);
}

TEST(refused)
{
	struct api *api = new_api();
	struct ctl_call calls[40] = {0};
	size_t n;

	refused(api, "{}", "invalid", NULL);
	refused(api, "{\"server\":1}", "invalid", NULL);
	refused(api, "{\"server\":\"n9\"}", "io.holdfast.Agent.NoSuchServer", NULL);
	world.refuse = -EBUSY;
	refused(api, "{\"server\":\"n2\"}", "io.holdfast.Agent.Refused", "busy");
	world.refuse = -ENODEV;
	refused(api, "{\"server\":\"n2\"}", "io.holdfast.Agent.Refused", "no-device");
	world.refuse = -EIO;
	refused(api, "{\"server\":\"n2\"}", "io.holdfast.Agent.Refused", "not-begun");
	assert_int_equal(world.n_orders, 0);
	world.refuse = 0;
	for (n = 0; n < 40 && !calls[n ? n - 1 : 0].ended; n++)
		ask(api, &calls[n], "{\"server\":\"n2\"}", ctl_fence_order);
	assert_true(n < 40); /* bounded */
	assert_int_equal(world.n_orders, n - 1);
	is_text(calls[n - 1].last, "answer", "busy");
	done(&calls[n - 1]);
	free_api(api);
}

TEST(gone)
{
	struct api *api = new_api();
	struct ctl_call call = {.more = true}, other = {0};

	ask(api, &call, "{\"server\":\"n2\"}", ctl_fence_order);
	assert_false(ctl_fence_gone(api, &other));
	assert_true(ctl_fence_gone(api, &call));
	assert_int_equal(world.n_forgotten, 1);
	assert_false(ctl_fence_gone(api, &call));
	free_api(api);
}
