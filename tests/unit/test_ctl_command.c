/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Admin commands in the agent, from entry over answer to end, against a core whose answers are a
 * table here: what is refused and how, what a client that waits is told, and when it is over.
 */
#include "agent/api/site.h"
#include "agent/api/command.h"
#include "agent/api/trial.h"
#include "agent/machine/obstacle.h"

#include "tests/unit/test.h"
#include "util/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES 3

/* ---- the core ---- */

static struct world {
	struct core_self_info self;
	struct core_peer_info peer[NODES];
	struct core_group_info group[2];
	enum resource_state resource[2][NODES];
	struct core_cluster_info cluster;
	struct core_monitor_info monitor;
	const char *method; /* that is called */
	struct verdict_facts facts;
	struct core_event posted; /* the newest request */
	unsigned int n_posted;
	bool waits; /* the newest client */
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

void core_group_info(const struct core *core, uint16_t group, ha_time now,
		     struct core_group_info *ret)
{
	(void)core;
	(void)now;
	*ret = world.group[group];
}

void core_cluster_info(const struct core *core, ha_time now, struct core_cluster_info *ret)
{
	(void)core;
	(void)now;
	*ret = world.cluster;
}

void core_monitor_info(const struct core *core, uint16_t monitor, struct core_monitor_info *ret)
{
	(void)core;
	assert_int_equal(monitor, 0);
	*ret = world.monitor;
}

void core_volume_info(const struct core *core, uint8_t volume, struct core_volume_info *ret)
{
	(void)core;
	(void)volume;
	*ret = (struct core_volume_info){};
}

void core_site_info(const struct core *core, ha_time now, struct core_site_info *ret)
{
	(void)core;
	(void)now;
	*ret = (struct core_site_info){};
}

enum resource_state core_resource_state(const struct core *core, uint16_t resource, uint8_t node)
{
	(void)core;
	return world.resource[resource][node];
}

static void post(struct host *host, const struct core_event *event)
{
	(void)host;
	world.posted = *event;
	world.n_posted++;
}

static void turn(struct host *host)
{
	(void)host;
}

uint64_t core_newest(const struct core *core, const struct request *about)
{
	(void)core;
	return 100U + about->kind;
}

void facts_collect(struct api *api, ha_time now)
{
	(void)now;
	assert_ptr_equal(api->facts, &world.facts);
}

bool status_is_stopped(const struct host *host, uint16_t resource, ha_time now)
{
	(void)host;
	(void)now;
	return resource == 1;
}

bool role_order_pass_on(struct api *api, struct ctl_call *call, const struct command *command,
			enum answer_code code)
{
	(void)api;
	(void)call;
	(void)command;
	(void)code;
	return false;
}

bool role_order_refuse(const struct api *api, struct ctl_call *call, uint8_t kind,
		       enum answer_code code)
{
	(void)api;
	(void)call;
	(void)kind;
	(void)code;
	return false;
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

const char *ctl_call_method(const struct ctl_call *call)
{
	(void)call;
	return world.method;
}

char *ctl_call_giver(const struct ctl_call *call, char giver[CTL_GIVER_SIZE])
{
	(void)call;
	giver[0] = '\0';
	return giver;
}

const void *ctl_call_client(const struct ctl_call *call)
{
	return call;
}

bool ctl_call_wants_more(const struct ctl_call *call)
{
	return call->more;
}

static const char *said(const struct ctl_call *call, const char *member)
{
	const char *s = json_string_value(json_object_get(call->last, member));

	return s ? s : "";
}

/* ---- fixture ---- */

static struct obstacles obstacles;

static struct api *new_api(void)
{
	struct api *api = calloc(1, sizeof *api);
	struct config *c;

	assert_non_null(api);
	memset(&obstacles, 0, sizeof obstacles);
	api->obstacles = &obstacles;
	api->host = calloc(1, sizeof *api->host);
	assert_non_null(api->host);
	c = api->host->config = calloc(1, sizeof *api->host->config);
	assert_non_null(c);
	api->facts = &world.facts;
	api->host->post = post;
	api->host->turn = turn;
	c->n_nodes = NODES;
	for (unsigned int n = 0; n < NODES; n++)
		(void)snprintf(c->nodes[n].name, NAME_SIZE, "n%u", n + 1);
	c->n_groups = 2;
	(void)strcpy(c->groups[0].name, "web");
	(void)strcpy(c->groups[1].name, "db");
	for (unsigned int g = 0; g < 2; g++) {
		c->groups[g].n_nodes = 2;
		c->groups[g].nodes[1] = 1;
	}
	c->n_resources = 2;
	(void)strcpy(c->resources[0].name, "fip1");
	(void)strcpy(c->resources[1].name, "exec1");
	c->n_monitors = 1;
	(void)strcpy(c->monitors[0].name, "http");
	c->monitors[0].nodes = 7;
	world = (struct world){.self = {.quorate = true, .view = {.members = 7}}};
	for (unsigned int n = 0; n < NODES; n++)
		world.peer[n] =
			(struct core_peer_info){.state = PEER_MEMBER, .mode = NODE_MODE_ONLINE};
	for (unsigned int g = 0; g < 2; g++)
		world.group[g] =
			(struct core_group_info){.intent = {.wanted = WANTED_ONLINE, .owner = 0},
						 .state = GROUP_ONLINE,
						 .current = 0,
						 .may_run_on = NODE_NONE,
						 .waits_for = UINT16_MAX};
	for (unsigned int i = 0; i < 2; i++)
		for (unsigned int n = 0; n < NODES; n++)
			world.resource[i][n] = n == 0 ? RESOURCE_ONLINE : RESOURCE_OFFLINE;
	for (unsigned int n = 0; n < NODES; n++)
		world.monitor.on[n].status = MONITOR_NORMAL;
	return api;
}

static void free_api(struct api *api)
{
	free(api->host->config);
	free(api->host);
	free(api);
}

static void done(struct ctl_call *call)
{
	json_decref(call->last);
	*call = (struct ctl_call){0};
}

static struct command command(enum request_kind kind, uint8_t target)
{
	return (struct command){.kind = (uint8_t)kind, .target = target};
}

static void enter(struct api *api, struct ctl_call *call, struct command c, bool wait)
{
	json_t *parameters = json_pack("{s:b}", "wait", wait);

	world.waits = call->more = wait;
	command_enter(api, call, parameters, c);
	json_decref(parameters);
}

/* Whoever does not wait is told by then. */
static ha_time later(void)
{
	return ha_time_add(clock_boot(), USEC_PER_SEC);
}

static const struct request_id own = {.incarnation = 9, .number = 5, .node = 0};

static void answer(struct api *api, enum answer_code code)
{
	commands_answered(api, world.posted.request.token, (uint8_t)code, &own);
	if (code == ANSWER_ACCEPTED && !world.waits)
		commands_progress(api, later());
}

/* ---- entry and answers ---- */

TEST(request)
{
	struct api *api = new_api();
	struct ctl_call call = {0};
	struct command c = command(REQUEST_RESOURCE_START, 1);

	c.group = 1;
	c.object = 1;
	c.ratio = 7;
	c.value = 1234567;
	enter(api, &call, c, false);
	assert_int_equal(world.posted.type, CORE_EVENT_REQUEST);
	assert_int_equal(world.posted.request.kind, REQUEST_RESOURCE_START);
	assert_int_equal(world.posted.request.target, 1);
	assert_int_equal(world.posted.request.group, 1);
	assert_int_equal(world.posted.request.object, 1);
	assert_int_equal(world.posted.request.ratio, 7);
	assert_int_equal(world.posted.request.value, 1234567);
	assert_false(call.ended);
	answer(api, ANSWER_ACCEPTED);
	assert_true(call.ended);
	assert_string_equal(said(&call, "answer"), "accepted");
	done(&call);
	free_api(api);
}

/* Each answer of the cluster has its word and a sentence that names the object, and the server if
 * that is the point. */
TEST(refusals)
{
	static const struct {
		enum answer_code code;
		const char *word, *message;
	} cases[] = {
		{ANSWER_NO_QUORUM, "no-quorum",
		 "monitor http: command refused, this node has no quorum"},
		{ANSWER_BUSY, "busy",
		 "monitor http: another command, given at the same moment, came first"},
		{ANSWER_BAD_TARGET, "bad-target", "monitor http: node n2 is not in its list"},
		{ANSWER_TARGET_DOWN, "target-down", "monitor http: node n2 is not in the cluster"},
		{ANSWER_NO_TARGET, "no-target", "no other node can run it"},
		{ANSWER_OFFLINE, "offline", "monitor http is stopped"},
		{ANSWER_STORE_FAILED, "store-failed", "cannot write its state directory"},
		{ANSWER_TIMEOUT, "timeout", "may still take effect"},
		{ANSWER_SUSPENDED, "suspended", "monitor http: refused in maintenance mode"},
		{ANSWER_EXCLUDED, "excluded", "rule forbids it on node n2"},
		{ANSWER_UNFIT, "unfit", "monitor reports an error on node n2"},
		{ANSWER_BAD_VALUE, "bad-value", "the ratio must be 1 to 10000"},
		{ANSWER_NOT_READY, "not-ready", "does not have the new configuration"},
		{ANSWER_CODE_COUNT_, "?", "monitor http: command refused"},
	};
	struct api *api = new_api();
	struct ctl_call call = {0};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		enter(api, &call, command(REQUEST_MONITOR_FAIL, 1), true);
		answer(api, cases[i].code);
		assert_string_equal(call.error, "io.holdfast.Agent.Refused");
		assert_string_equal(said(&call, "answer"), cases[i].word);
		if (!strstr(said(&call, "message"), cases[i].message))
			fail_msg("%s: %s", cases[i].word, said(&call, "message"));
		done(&call);
	}
	world.self.mode = NODE_MODE_STOPPED;
	enter(api, &call, command(REQUEST_MONITOR_FAIL, 1), true);
	answer(api, ANSWER_NO_QUORUM);
	assert_non_null(strstr(said(&call, "message"), "To start it: holdfast cluster start"));
	done(&call);
	world.self.mode = NODE_MODE_ONLINE;
	free_api(api);
}

/* Where an order cannot reach, it says what a person can do. */
TEST(unreachable)
{
	struct api *api = new_api();
	struct ctl_call call = {0};

	enter(api, &call, command(REQUEST_NODE_START, 1), false);
	answer(api, ANSWER_TARGET_DOWN);
	assert_string_equal(said(&call, "message"),
			    "node n2 is unreachable. If it is on, start holdfastd there: "
			    "systemctl start holdfast");
	done(&call);
	free_api(api);
}

/* Rule O5: what to do instead, and how to insist. */
TEST(needed)
{
	struct api *api = new_api();
	struct ctl_call call = {0};

	world.facts.n_nodes = 3;
	world.facts.nodes[0] = (struct verdict_node){.name = "n1", .votes = 1, .usable = true};
	world.facts.nodes[2] = (struct verdict_node){.name = "n3", .votes = 1};
	enter(api, &call, command(REQUEST_NODE_SHUTDOWN, 1), false);
	answer(api, ANSWER_NEEDED);
	assert_string_equal(said(&call, "answer"), "needed");
	assert_string_equal(said(&call, "message"),
			    "node n2 is needed: without it the other nodes lose quorum and all "
			    "groups stop. Start n3 first. For all nodes at once: holdfast cluster "
			    "shutdown. To accept the outage, repeat the command with --force");
	done(&call);
	free_api(api);
}

/* With what the other node said of it, if that is known. */
TEST(obstacle_refused)
{
	struct api *api = new_api();
	struct ctl_call call = {0};
	struct event event = {.id = EVENT_GROUP_OBSTACLE, .group = 1, .node = 1, .text = "no eth7"};
	struct command c = command(REQUEST_GROUP_MOVE, 1);

	c.group = 1;
	for (int known = 0; known < 3; known++) {
		enter(api, &call, c, false);
		answer(api, ANSWER_OBSTACLE);
		assert_string_equal(said(&call, "answer"), "obstacle");
		assert_string_equal(said(&call, "message"),
				    known == 1 ? "group db: cannot run on node n2: no eth7"
					       : "group db: cannot run on node n2");
		done(&call);
		obstacles_note(&obstacles, &event);
		event.id = EVENT_GROUP_CLEAR;
	}
	free_api(api);
}

/* Why a group failed last, wherever that was, until it is online. */
TEST(failure_text)
{
	static const struct event failed = {.id = EVENT_RESOURCE_START_FAILED,
					    .group = 1,
					    .node = 1,
					    .text = "10.0.0.9 is in use"};
	static const struct event online = {.id = EVENT_GROUP_ONLINE, .group = 1, .node = 2};
	static const struct event stuck = {
		.id = EVENT_RESOURCE_STOP_FAILED, .group = 1, .node = 2, .text = "exit status 1"};
	static struct obstacles o;

	obstacles_note(&o, &failed);
	assert_string_equal(obstacles_text(&o, 1, NODE_NONE), failed.text);
	assert_null(obstacles_text(&o, 1, 1));
	assert_null(obstacles_text(&o, 0, NODE_NONE));
	obstacles_note(&o, &online);
	assert_null(obstacles_text(&o, 1, NODE_NONE));
	obstacles_note(&o, &stuck);
	assert_string_equal(obstacles_text(&o, 1, NODE_NONE), stuck.text);
}

/* What each kind of command is about, in words. */
TEST(names)
{
	static const struct {
		enum request_kind kind;
		const char *name;
	} cases[] = {
		{REQUEST_GROUP_STOP, "group web:"},
		{REQUEST_NODE_REBOOT, "node n2:"},
		{REQUEST_RESOURCE_STOP, "resource fip1:"},
		{REQUEST_MONITOR_RESUME, "monitor http:"},
		{REQUEST_CLUSTER_STOP, "the cluster:"},
		{REQUEST_RATIO_SET, "the timeout ratio:"},
		{REQUEST_CONFIG, "the cluster:"},
	};
	struct api *api = new_api();
	struct ctl_call call = {0};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		enter(api, &call, command(cases[i].kind, 1), false);
		answer(api, ANSWER_SUSPENDED);
		assert_ptr_equal(strstr(said(&call, "message"), cases[i].name),
				 said(&call, "message"));
		done(&call);
	}
	free_api(api);
}

/* Two at once on one object: the second is told so at once, and does not reach the core. */
TEST(two_at_once)
{
	struct api *api = new_api();
	struct ctl_call first = {0}, second = {0};
	struct command other = command(REQUEST_GROUP_STOP, NODE_NONE);
	uint64_t token;

	other.group = 1;
	enter(api, &first, command(REQUEST_GROUP_START, NODE_NONE), false);
	token = world.posted.request.token;
	enter(api, &second, command(REQUEST_GROUP_STOP, NODE_NONE), false);
	assert_int_equal(world.n_posted, 1);
	assert_string_equal(said(&second, "answer"), "busy");
	assert_string_equal(said(&second, "message"),
			    "group web: another command, given on node n1 at the same moment, came "
			    "first. To replace it, repeat this one");
	done(&second);
	enter(api, &second, other, false); /* of another group: fine */
	assert_int_equal(world.n_posted, 2);
	answer(api, ANSWER_ACCEPTED);
	done(&second);
	enter(api, &second, command(REQUEST_CLUSTER_SUSPEND, NODE_NONE), false);
	assert_int_equal(world.n_posted, 3);
	answer(api, ANSWER_ACCEPTED);
	done(&second);
	commands_answered(api, token, ANSWER_ACCEPTED, &own);
	commands_progress(api, later());
	assert_string_equal(said(&first, "answer"), "accepted");
	done(&first);
	enter(api, &first, command(REQUEST_GROUP_STOP, NODE_NONE), false);
	assert_int_equal(world.n_posted, 4); /* answered: the way is free */
	answer(api, ANSWER_ACCEPTED);
	done(&first);
	free_api(api);
}

TEST(full)
{
	struct api *api = new_api();
	struct ctl_call calls[40] = {0}, again = {0};
	unsigned int n = 0;

	do {
		enter(api, &calls[n], command(REQUEST_GROUP_START, NODE_NONE), true);
		if (!calls[n].ended)
			answer(api, ANSWER_ACCEPTED); /* followed from now on */
	} while (!calls[n++].ended && n < 40);
	assert_true(n > 16 && n < 40);
	assert_string_equal(said(&calls[n - 1], "answer"), "busy");
	for (unsigned int i = 0; i < n; i++) {
		commands_gone(api, &calls[i]);
		done(&calls[i]);
	}
	enter(api, &again, command(REQUEST_GROUP_START, NODE_NONE), false);
	assert_false(again.ended); /* they made room */
	free_api(api);
}

TEST(bad_wait)
{
	struct api *api = new_api();
	struct ctl_call call = {0};
	json_t *parameters = json_pack("{s:s}", "wait", "yes");

	command_enter(api, &call, parameters, command(REQUEST_CLUSTER_STOP, NODE_NONE));
	assert_string_equal(call.error, "invalid");
	assert_int_equal(world.n_posted, 0);
	json_decref(parameters);
	done(&call);
	free_api(api);
}

/* ---- the methods ---- */

static void order(struct api *api, struct ctl_call *call, const char *method,
		  const char *parameters)
{
	json_t *json = json_loads(parameters, 0, NULL);

	assert_non_null(json);
	world.method = method;
	world.waits = false;
	world.posted = (struct core_event){0};
	ctl_order(call, json, api);
	json_decref(json);
}

#define AGENT "io.holdfast.Agent."

TEST(methods)
{
	static const struct {
		const char *method, *parameters;
		enum request_kind kind;
		uint16_t group, object;
		uint8_t target;
	} table[] = {
		{AGENT "GroupStart", "{\"group\":\"db\",\"server\":\"n2\"}", REQUEST_GROUP_START, 1,
		 0, 1},
		{AGENT "GroupMove", "{\"group\":\"db\"}", REQUEST_GROUP_MOVE, 1, 0, NODE_NONE},
		{AGENT "GroupStop", "{\"group\":\"web\",\"server\":\"n1\"}", REQUEST_GROUP_STOP, 0,
		 0, NODE_NONE},
		{AGENT "ResourceStop", "{\"resource\":\"exec1\"}", REQUEST_RESOURCE_STOP, 0, 1,
		 NODE_NONE},
		{AGENT "MonitorFail", "{\"monitor\":\"http\",\"server\":\"n3\"}",
		 REQUEST_MONITOR_FAIL, 0, 0, 2},
		{AGENT "ServerReboot", "{\"server\":\"n2\"}", REQUEST_NODE_REBOOT, 0, 0, 1},
		{AGENT "ClusterResume", "{}", REQUEST_CLUSTER_RESUME, 0, 0, NODE_NONE},
		{AGENT "FenceConfirm", "{\"server\":\"n3\"}", REQUEST_FENCE_CONFIRM, 0, 0, 2},
	};
	struct api *api = new_api();

	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		struct ctl_call call = {0};

		order(api, &call, table[i].method, table[i].parameters);
		assert_int_equal(world.posted.request.kind, table[i].kind);
		assert_int_equal(world.posted.request.group, table[i].group);
		assert_int_equal(world.posted.request.object, table[i].object);
		assert_int_equal(world.posted.request.target, table[i].target);
		assert_int_equal(world.posted.request.value, 0);
		answer(api, ANSWER_ACCEPTED);
		done(&call);
	}
	free_api(api);
}

/* Only of an order that can cost the quorum (rule O5). */
TEST(forced)
{
	static const char *const methods[] = {AGENT "ServerStart", AGENT "ServerStop",
					      AGENT "ServerShutdown", AGENT "ServerReboot"};
	struct api *api = new_api();

	for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
		struct ctl_call call = {0};

		order(api, &call, methods[i], "{\"server\":\"n2\",\"force\":true}");
		assert_int_equal(world.posted.request.ratio, i > 0);
		answer(api, ANSWER_ACCEPTED);
		done(&call);
	}
	free_api(api);
}

TEST(bad_orders)
{
	static const struct {
		const char *method, *parameters, *error, *answer;
	} table[] = {
		{AGENT "GroupStart", "{}", "invalid", ""},
		{AGENT "GroupStart", "{\"group\":\"none\"}", AGENT "NoSuchGroup", ""},
		{AGENT "GroupStart", "{\"group\":\"web\",\"server\":\"n9\"}", AGENT "NoSuchServer",
		 ""},
		{AGENT "FenceConfirm", "{\"server\":\"n9\"}", AGENT "NoSuchServer", ""},
		{AGENT "GroupStart", "{\"group\":\"web\",\"idle\":1}", "invalid", ""},
		{AGENT "GroupStop", "{\"group\":\"web\",\"server\":\"n2\"}", AGENT "Refused",
		 "elsewhere"},
	};
	struct api *api = new_api();

	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		struct ctl_call call = {0};

		order(api, &call, table[i].method, table[i].parameters);
		assert_string_equal(call.error, table[i].error);
		assert_string_equal(said(&call, "answer"), table[i].answer);
		assert_int_equal(world.posted.request.kind, REQUEST_NONE);
		done(&call);
	}
	free_api(api);
}

/* With idle: refused while another operation is under way, and if one comes in between. */
TEST(idle)
{
	struct api *api = new_api();
	struct ctl_call call = {0};

	world.facts = (struct verdict_facts){.quorate = true, .n_nodes = 3, .n_groups = 2};
	world.facts.groups[0] = (struct verdict_group){
		.wanted = true, .state = GROUP_ONLINE, .waits_for = UINT16_MAX};
	world.facts.nodes[0] = (struct verdict_node){.member = true, .state = PEER_MEMBER};
	order(api, &call, AGENT "GroupMove", "{\"group\":\"web\",\"idle\":true}");
	assert_int_equal(world.posted.request.value, 100 + REQUEST_GROUP_MOVE);
	answer(api, ANSWER_ACCEPTED);
	done(&call);
	order(api, &call, AGENT "ClusterStart", "{\"idle\":true}");
	assert_int_equal(world.posted.request.kind, REQUEST_CLUSTER_START);
	assert_int_equal(world.posted.request.value, 0); /* of who has stopped, nobody knows */
	answer(api, ANSWER_ACCEPTED);
	done(&call);
	order(api, &call, AGENT "ResourceStop", "{\"resource\":\"exec1\",\"idle\":true}");
	assert_string_equal(said(&call, "message"), /* it is to be stopped, and runs */
			    "resource exec1: another operation is under way");
	done(&call);
	order(api, &call, AGENT "ResourceStop", "{\"resource\":\"fip1\",\"idle\":true}");
	assert_int_equal(world.posted.request.kind, REQUEST_RESOURCE_STOP);
	answer(api, ANSWER_ACCEPTED);
	done(&call);
	world.resource[0][0] = RESOURCE_STARTING;
	order(api, &call, AGENT "ResourceStop", "{\"resource\":\"fip1\",\"idle\":true}");
	assert_string_equal(said(&call, "answer"), "busy");
	done(&call);
	world.facts.groups[0].owner = 1;
	order(api, &call, AGENT "GroupStop", "{\"group\":\"web\",\"idle\":true}");
	assert_string_equal(said(&call, "answer"), "busy");
	done(&call);
	world.facts.nodes[2].changing = true;
	order(api, &call, AGENT "ClusterStop", "{\"idle\":true}");
	assert_string_equal(said(&call, "answer"), "busy");
	done(&call);
	free_api(api);
}

/* A node is stopped, or a monitor made to fail, for as long as somebody is connected. */
TEST(while_connected)
{
	static const struct {
		const char *method, *parameters;
		enum request_kind made, ended;
	} table[] = {
		{AGENT "ServerStop", "{\"server\":\"n1\",\"while_connected\":true}",
		 REQUEST_NODE_STOP, REQUEST_NODE_START},
		{AGENT "MonitorFail",
		 "{\"monitor\":\"http\",\"server\":\"n1\",\"while_connected\":true}",
		 REQUEST_MONITOR_FAIL, REQUEST_MONITOR_UNFAIL},
	};
	struct api *api = new_api();
	struct ctl_call call = {0};

	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		order(api, &call, table[i].method, table[i].parameters);
		assert_int_equal(world.posted.request.kind, table[i].made);
		trials_answered(api, world.posted.request.token, ANSWER_ACCEPTED);
		answer(api, ANSWER_ACCEPTED);
		assert_int_equal(trials_stop_us(api), i == 0);
		trials_progress(api, later());
		assert_int_equal(world.posted.request.kind, table[i].made);
		trials_client_gone(api, &call);
		trials_progress(api, later());
		assert_int_equal(world.posted.request.kind, table[i].ended);
		assert_int_equal(world.posted.request.target, 0);
		trials_answered(api, world.posted.request.token, ANSWER_NO_QUORUM);
		world.posted.request.kind = REQUEST_NONE;
		trials_progress(api, ha_time_add(later(), 2 * USEC_PER_SEC));
		assert_int_equal(world.posted.request.kind, table[i].ended); /* again */
		trials_answered(api, world.posted.request.token, ANSWER_ACCEPTED);
		assert_int_equal(api->trials[0].undo, REQUEST_NONE);
		done(&call);
	}
	order(api, &call, AGENT "ServerStop", "{\"server\":\"n2\",\"while_connected\":true}");
	assert_string_equal(said(&call, "answer"), "elsewhere"); /* it may be alone then */
	done(&call);
	free_api(api);
}

/* ---- following ---- */

static void put_group(uint8_t g, enum group_state state, uint8_t current)
{
	world.group[g].state = (uint8_t)state;
	world.group[g].current = current;
}

static void group_starting(void)
{
	put_group(0, GROUP_STARTING, 1);
}

static void group_blocked_limit(void)
{
	put_group(0, GROUP_OFFLINE, NODE_NONE);
	world.group[0].blocked = GROUP_BLOCK_LIMIT;
}

static void group_blocked_wait(void)
{
	put_group(0, GROUP_OFFLINE, NODE_NONE);
	world.group[0].blocked = GROUP_BLOCK_WAIT;
	world.group[0].waits_for = 1;
}

static void group_stopped(void)
{
	put_group(0, GROUP_OFFLINE, NODE_NONE);
}

static void group_stop_failed(void)
{
	put_group(0, GROUP_STOP_FAILED, 1);
}

static void group_failed(void)
{
	put_group(0, GROUP_OFFLINE, NODE_NONE);
	world.group[0].failed = true;
}

static void group_sent(void)
{
	world.group[0].intent.target = 1;
}

static void group_back(void)
{
	world.group[0].intent.target = NODE_NONE;
}

static void group_elsewhere(void)
{
	put_group(0, GROUP_ONLINE, 0);
	world.group[0].failed_on = 2;
}

static void group_ordered(void)
{
	world.group[0].intent.request = (struct request_id){.incarnation = 9, .number = 6};
}

static void group_ordered_off(void)
{
	group_ordered();
	world.group[0].intent.wanted = WANTED_OFFLINE;
}

static void group_ordered_away(void)
{
	group_ordered();
	world.group[0].intent.target = 2;
}

static void group_suspended(void)
{
	put_group(0, GROUP_OFFLINE, NODE_NONE);
	world.group[0].blocked = GROUP_BLOCK_SUSPENDED;
}

static void left_itself(void)
{
	world.self.quorate = false;
	world.self.mode = NODE_MODE_STOPPED;
}

static void second_ordered(void)
{
	world.peer[1].phase = NODE_MODE_ONLINE;
	world.peer[1].order = (struct request_id){.incarnation = 9, .number = 6};
}

static void second_differs(void)
{
	world.peer[1].state = PEER_MISMATCH;
}

static void no_quorum(void)
{
	world.self.quorate = false;
}

static void resource_failing(void)
{
	world.resource[0][0] = RESOURCE_STOP_FAILED;
}

static void resource_stopping(void)
{
	world.resource[0][0] = RESOURCE_STOPPING;
}

static void resource_off(void)
{
	world.resource[0][0] = RESOURCE_OFFLINE;
}

static void resource_on_absent(void)
{
	resource_off();
	world.resource[0][1] = RESOURCE_ONLINE; /* its last word */
	world.self.view.members = 5;
}

static void second_left(void)
{
	world.peer[1].state = PEER_LEFT;
	world.peer[1].mode = NODE_MODE_STOPPED;
}

static void second_stopping(void)
{
	world.peer[1].mode = NODE_MODE_STOPPING;
}

static void second_stuck(void)
{
	second_stopping();
	world.resource[1][1] = RESOURCE_STOP_FAILED;
}

static void second_silent(void)
{
	world.peer[1].state = PEER_SILENT;
	world.peer[1].mode = NODE_MODE_STOPPING;
}

static void all_left(void)
{
	second_left();
	world.peer[0] = world.peer[1];
	world.peer[0].state = PEER_MEMBER; /* this node sees itself like that */
	world.peer[2].state = PEER_SILENT;
}

static void suspended(void)
{
	world.cluster.intent.mode = CLUSTER_SUSPENDED;
}

static void ratio(void)
{
	world.cluster.intent.ratio = 3;
	world.cluster.ratio_left_us = 125 * USEC_PER_SEC;
}

static void cluster_superseded(void)
{
	world.cluster.intent.request = (struct request_id){.incarnation = 9, .number = 6};
}

static void monitor_suspended(void)
{
	for (unsigned int n = 0; n < NODES; n++)
		world.monitor.on[n].status = n == 2 ? MONITOR_UNUSED : MONITOR_SUSPENDED;
}

static void monitor_half(void)
{
	world.monitor.on[1].status = MONITOR_SUSPENDED;
}

static void monitor_failing(void)
{
	world.monitor.intent.failing = 2;
}

static void monitor_superseded(void)
{
	world.monitor.intent.request = (struct request_id){.incarnation = 9, .number = 6};
}

static void nothing(void)
{
}

#define LATER "a later command, given on node n1, took its place"

/* What a client that waits is told in this state of the cluster. */
static const struct {
	enum request_kind kind;
	uint8_t target;
	void (*change)(void);
	enum outcome outcome;
	const char *text;
} looks[] = {
	{REQUEST_GROUP_START, NODE_NONE, nothing, OUTCOME_DONE, "web is online on n1"},
	{REQUEST_GROUP_START, NODE_NONE, group_starting, OUTCOME_RUNNING, "web is starting on n2"},
	{REQUEST_GROUP_START, NODE_NONE, no_quorum, OUTCOME_RUNNING,
	 "waiting: node n1 has no quorum"},
	{REQUEST_GROUP_START, NODE_NONE, group_failed, OUTCOME_FAILED,
	 "failed on every available node"},
	{REQUEST_GROUP_START, NODE_NONE, group_stop_failed, OUTCOME_FAILED, "did not stop on n2"},
	{REQUEST_GROUP_START, NODE_NONE, group_blocked_limit, OUTCOME_FAILED,
	 "failed over too often"},
	{REQUEST_GROUP_START, NODE_NONE, group_blocked_wait, OUTCOME_RUNNING,
	 "it waits for group db"},
	{REQUEST_GROUP_START, 1, group_elsewhere, OUTCOME_FAILED,
	 "web failed on n2 and is online on n1"},
	{REQUEST_GROUP_START, 1, group_sent, OUTCOME_RUNNING, "web is online on n1"},
	{REQUEST_GROUP_START, 1, nothing, OUTCOME_FAILED, "web is online on n1, not on n2"},
	{REQUEST_GROUP_START, NODE_NONE, left_itself, OUTCOME_FAILED,
	 "n1 is not in the cluster any more"},
	{REQUEST_GROUP_START, NODE_NONE, group_suspended, OUTCOME_RUNNING, "maintenance mode"},
	{REQUEST_GROUP_START, NODE_NONE, group_ordered, OUTCOME_DONE, "web is online on n1"},
	{REQUEST_GROUP_START, NODE_NONE, group_ordered_off, OUTCOME_REPLACED, LATER},
	{REQUEST_GROUP_START, 1, group_ordered_away, OUTCOME_REPLACED, LATER},
	{REQUEST_GROUP_MOVE, NODE_NONE, group_sent, OUTCOME_RUNNING, "web is online on n1"},
	{REQUEST_GROUP_MOVE, NODE_NONE, group_back, OUTCOME_FAILED,
	 "did not start on another node and is online on n1 again"},
	{REQUEST_GROUP_MOVE, 2, group_ordered_away, OUTCOME_RUNNING, "web is online on n1"},
	{REQUEST_GROUP_STOP, NODE_NONE, group_ordered, OUTCOME_REPLACED, LATER},
	{REQUEST_GROUP_STOP, NODE_NONE, group_stopped, OUTCOME_DONE, "web is offline"},
	{REQUEST_GROUP_STOP, NODE_NONE, nothing, OUTCOME_RUNNING, "web is online on n1"},
	{REQUEST_GROUP_STOP, NODE_NONE, group_stop_failed, OUTCOME_FAILED, "stop-failed on n2"},
	{REQUEST_RESOURCE_START, NODE_NONE, nothing, OUTCOME_DONE, "fip1 is online on n1"},
	{REQUEST_RESOURCE_START, NODE_NONE, resource_off, OUTCOME_RUNNING, "fip1 is offline on n1"},
	{REQUEST_RESOURCE_START, NODE_NONE, group_stopped, OUTCOME_RUNNING, "fip1 is offline"},
	{REQUEST_RESOURCE_START, 1, group_elsewhere, OUTCOME_FAILED, "fip1 is online on n1"},
	{REQUEST_RESOURCE_START, NODE_NONE, group_failed, OUTCOME_FAILED, "web is offline"},
	{REQUEST_RESOURCE_START, 1, nothing, OUTCOME_FAILED, "fip1 is online on n1"},
	{REQUEST_RESOURCE_START, NODE_NONE, group_ordered, OUTCOME_DONE, "fip1 is online on n1"},
	{REQUEST_RESOURCE_START, NODE_NONE, group_ordered_off, OUTCOME_REPLACED, LATER},
	{REQUEST_RESOURCE_STOP, NODE_NONE, group_ordered, OUTCOME_REPLACED, LATER},
	{REQUEST_RESOURCE_STOP, NODE_NONE, resource_off, OUTCOME_DONE, "fip1 is offline"},
	{REQUEST_RESOURCE_STOP, NODE_NONE, resource_on_absent, OUTCOME_DONE, "fip1 is offline"},
	{REQUEST_RESOURCE_STOP, NODE_NONE, resource_stopping, OUTCOME_RUNNING, "fip1 is stopping"},
	{REQUEST_RESOURCE_STOP, NODE_NONE, resource_failing, OUTCOME_FAILED, "stop-failed on n1"},
	{REQUEST_NODE_START, 1, nothing, OUTCOME_DONE, "node n2 is online"},
	{REQUEST_NODE_START, 1, second_left, OUTCOME_RUNNING, "n2 is stopped, not a member"},
	{REQUEST_NODE_STOP, 1, second_left, OUTCOME_DONE, "n2 is stopped, not a member"},
	{REQUEST_NODE_SHUTDOWN, 1, second_stopping, OUTCOME_RUNNING, "n2 is stopping"},
	{REQUEST_NODE_REBOOT, 1, second_silent, OUTCOME_FAILED,
	 "unreachable before it had stopped"},
	{REQUEST_NODE_STOP, 1, second_stuck, OUTCOME_FAILED, "group web did not stop on n2"},
	{REQUEST_NODE_STOP, 1, second_ordered, OUTCOME_REPLACED, LATER},
	{REQUEST_NODE_START, 1, second_silent, OUTCOME_FAILED, "unreachable before it had joined"},
	{REQUEST_NODE_START, 1, second_differs, OUTCOME_FAILED, "holdfast config diff n2"},
	{REQUEST_FENCE_CONFIRM, 1, second_silent, OUTCOME_DONE, "n2 is"},
	{REQUEST_CLUSTER_START, NODE_NONE, nothing, OUTCOME_DONE, "are online"},
	{REQUEST_CLUSTER_START, NODE_NONE, second_left, OUTCOME_RUNNING, "waiting for n2"},
	{REQUEST_CLUSTER_STOP, NODE_NONE, all_left, OUTCOME_DONE, "have stopped"},
	{REQUEST_CLUSTER_STOP, NODE_NONE, second_stuck, OUTCOME_FAILED,
	 "group web did not stop on n2"},
	{REQUEST_CLUSTER_REBOOT, NODE_NONE, second_left, OUTCOME_RUNNING, "waiting for n1, n3"},
	{REQUEST_CLUSTER_SUSPEND, NODE_NONE, suspended, OUTCOME_DONE, "mode is on"},
	{REQUEST_CLUSTER_SUSPEND, NODE_NONE, nothing, OUTCOME_RUNNING, "mode is off"},
	{REQUEST_CLUSTER_SUSPEND, NODE_NONE, cluster_superseded, OUTCOME_REPLACED, LATER},
	{REQUEST_CLUSTER_RESUME, NODE_NONE, nothing, OUTCOME_DONE, "mode is off"},
	{REQUEST_RATIO_SET, NODE_NONE, ratio, OUTCOME_DONE, "multiplied by 3 for 2.1 min"},
	{REQUEST_RATIO_SET, NODE_NONE, nothing, OUTCOME_RUNNING, "as configured"},
	{REQUEST_RATIO_RESET, NODE_NONE, nothing, OUTCOME_DONE, "as configured"},
	{REQUEST_RATIO_RESET, NODE_NONE, ratio, OUTCOME_RUNNING, "multiplied by 3"},
	{REQUEST_MONITOR_SUSPEND, NODE_NONE, monitor_suspended, OUTCOME_DONE, "done on every node"},
	{REQUEST_MONITOR_SUSPEND, NODE_NONE, monitor_half, OUTCOME_RUNNING, "waiting for n1, n3"},
	{REQUEST_MONITOR_SUSPEND, 1, monitor_half, OUTCOME_DONE, "done on n2"},
	{REQUEST_MONITOR_SUSPEND, 0, monitor_superseded, OUTCOME_REPLACED, LATER},
	{REQUEST_MONITOR_RESUME, NODE_NONE, monitor_half, OUTCOME_RUNNING, "waiting for n2"},
	{REQUEST_MONITOR_FAIL, 1, monitor_failing, OUTCOME_DONE, "done on"},
	{REQUEST_MONITOR_FAIL, NODE_NONE, monitor_failing, OUTCOME_RUNNING, "waiting for n1, n3"},
	{REQUEST_MONITOR_UNFAIL, NODE_NONE, monitor_failing, OUTCOME_RUNNING, "waiting for n2"},
	{REQUEST_MONITOR_UNFAIL, NODE_NONE, nothing, OUTCOME_DONE, "done on"},
};

TEST(looks)
{
	for (size_t i = 0; i < sizeof looks / sizeof *looks; i++) {
		struct api *api = new_api();
		struct command c = command(looks[i].kind, looks[i].target);
		char text[COMMAND_TEXT] = "";
		enum outcome outcome;

		c.code = ANSWER_ACCEPTED;
		c.id = own;
		c.ratio = 3;
		looks[i].change();
		outcome = command_look(api->host, &c, clock_boot(), text);
		if (outcome != looks[i].outcome || !strstr(text, looks[i].text))
			fail_msg("case %zu (%s): outcome %d, %s", i, looks[i].text, (int)outcome,
				 text);
		free_api(api);
	}
}

/* Nobody who is heard runs it; the node on which it ran does not answer. */
TEST(stopped_where_nobody_sees_it)
{
	struct api *api = new_api();
	struct command c = command(REQUEST_GROUP_STOP, NODE_NONE);
	char text[COMMAND_TEXT];
	ha_time now = {USEC_PER_SEC};

	c.from = 1;
	group_stopped();
	second_silent();
	world.self.view.members = 5;
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_RUNNING);
	assert_string_equal(text, "group web may still run on n2, which is unreachable and not "
				  "confirmed off");
	now = ha_time_add(now, 11 * USEC_PER_SEC);
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_FAILED);
	world.peer[1].proof = PROOF_FENCED;
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_DONE);
	free_api(api);
}

/* Its holdfastd was killed meanwhile: the next one knows of no order, and waiting would not end. */
TEST(stop_of_a_former_life)
{
	struct api *api = new_api();
	struct command c = command(REQUEST_NODE_STOP, 1);
	char text[COMMAND_TEXT];
	ha_time now = {USEC_PER_SEC};

	world.peer[1].phase = NODE_MODE_STOPPING;
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_RUNNING);
	world.peer[1].phase = NODE_MODE_ONLINE;
	now = ha_time_add(now, 10 * USEC_PER_SEC);
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_RUNNING);
	now = ha_time_add(now, 4 * USEC_PER_SEC);
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_FAILED);
	assert_string_equal(text, "holdfastd on n2 restarted before it had stopped");
	free_api(api);
}

/* A failed start that nothing follows is the end; one that is repeated is not. */
TEST(stuck)
{
	struct api *api = new_api();
	struct command c = command(REQUEST_GROUP_START, NODE_NONE);
	char text[COMMAND_TEXT];
	ha_time now = {USEC_PER_SEC};

	put_group(0, GROUP_STARTING, 0);
	world.resource[0][0] = RESOURCE_START_FAILED;
	world.resource[1][0] = RESOURCE_STARTING;
	for (int i = 0; i < 10; i++, now = ha_time_add(now, USEC_PER_SEC))
		assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_RUNNING);
	world.resource[1][0] = RESOURCE_OFFLINE;
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_RUNNING);
	world.resource[0][0] = RESOURCE_STARTING; /* tried again */
	now = ha_time_add(now, 2 * USEC_PER_SEC);
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_RUNNING);
	world.resource[0][0] = RESOURCE_START_FAILED;
	now = ha_time_add(now, 2 * USEC_PER_SEC);
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_RUNNING);
	now = ha_time_add(now, 4 * USEC_PER_SEC);
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_FAILED);
	assert_string_equal(text, "resource fip1 did not start on n1");
	c.stuck_since = HA_TIME_ZERO;
	group_suspended(); /* nothing that goes on ends this, either */
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_RUNNING);
	now = ha_time_add(now, 4 * USEC_PER_SEC);
	assert_int_equal(command_look(api->host, &c, now, text), OUTCOME_FAILED);
	assert_string_equal(text, "group web is offline: the cluster is in maintenance mode");
	free_api(api);
}

/* Progress comes only when it is news; the end frees the place. */
TEST(progress)
{
	struct api *api = new_api();
	struct ctl_call call = {0};
	ha_time now = {USEC_PER_SEC};

	put_group(0, GROUP_STOPPING, 0);
	enter(api, &call, command(REQUEST_GROUP_STOP, NODE_NONE), true);
	answer(api, ANSWER_ACCEPTED);
	assert_int_equal(call.n_more, 0);
	for (int i = 0; i < 5; i++, now = ha_time_add(now, USEC_PER_SEC))
		commands_progress(api, now);
	assert_int_equal(call.n_more, 1);
	assert_string_equal(said(&call, "progress"), "group web is stopping on n1");
	put_group(0, GROUP_OFFLINE, NODE_NONE);
	commands_progress(api, now);
	assert_true(call.ended);
	assert_true(json_is_true(json_object_get(call.last, "done")));
	assert_true(json_is_false(json_object_get(call.last, "failed")));
	done(&call);
	free_api(api);
}

/* Its node was lost before the order, and nobody could fence it. */
TEST(stopped_where_nobody_saw_it)
{
	struct api *api = new_api();
	struct ctl_call call = {0};

	group_stopped();
	second_silent();
	world.self.view.members = 5;
	enter(api, &call, command(REQUEST_GROUP_STOP, NODE_NONE), true);
	answer(api, ANSWER_ACCEPTED);
	commands_progress(api, (ha_time){USEC_PER_SEC});
	assert_false(call.ended);
	world.peer[1].proof = PROOF_FENCED;
	commands_progress(api, (ha_time){2 * USEC_PER_SEC});
	assert_true(call.ended);
	assert_true(json_is_true(json_object_get(call.last, "done")));
	done(&call);
	free_api(api);
}

/* Of two at the same moment the first is told if the other one takes its place. */
TEST(settled)
{
	struct api *api = new_api();
	struct ctl_call call = {0};

	for (int replaced = 0; replaced < 2; replaced++) {
		enter(api, &call, command(REQUEST_GROUP_START, 1), false);
		commands_answered(api, world.posted.request.token, ANSWER_ACCEPTED, &own);
		commands_progress(api, clock_boot());
		assert_false(call.ended);
		if (replaced)
			group_ordered_away();
		commands_progress(api, later());
		assert_string_equal(said(&call, "answer"), replaced ? "busy" : "accepted");
		assert_string_equal(said(&call, "message"), replaced ? "group web: " LATER : "");
		done(&call);
	}
	world.group[0].intent = (struct group_intent){.wanted = WANTED_ONLINE};
	group_suspended(); /* it does not begin yet, which is said */
	enter(api, &call, command(REQUEST_GROUP_START, NODE_NONE), false);
	answer(api, ANSWER_ACCEPTED);
	assert_string_equal(said(&call, "answer"), "accepted");
	assert_string_equal(said(&call, "progress"),
			    "group web is offline: the cluster is in maintenance mode");
	done(&call);
	enter(api, &call, command(REQUEST_NODE_STOP, 0), false);
	commands_answered(api, world.posted.request.token, ANSWER_ACCEPTED, &own);
	assert_true(call.ended); /* this agent may be the one that ends */
	done(&call);
	free_api(api);
}

/* After a change of the configuration nothing can be followed; answers still come. */
TEST(config_changed)
{
	struct api *api = new_api();
	struct ctl_call followed = {0}, open = {0}, renumbered = {0};

	put_group(0, GROUP_STOPPING, 0);
	enter(api, &followed, command(REQUEST_GROUP_STOP, NODE_NONE), true);
	answer(api, ANSWER_ACCEPTED);
	enter(api, &open, command(REQUEST_CLUSTER_SUSPEND, NODE_NONE), false);
	answer(api, ANSWER_BUSY);
	done(&open);
	enter(api, &renumbered, command(REQUEST_GROUP_START, NODE_NONE), true);
	enter(api, &open, command(REQUEST_CLUSTER_SUSPEND, NODE_NONE), false);
	api->monitor_words[0].wall_us = 1;
	ctl_config_changed(api);
	assert_string_equal(said(&renumbered, "answer"), "timeout");
	done(&renumbered);
	assert_int_equal(api->monitor_words[0].wall_us, 0);
	assert_true(followed.ended);
	assert_true(json_is_true(json_object_get(followed.last, "failed")));
	assert_false(open.ended);
	answer(api, ANSWER_BUSY);
	assert_string_equal(said(&open, "answer"), "busy");
	done(&followed);
	done(&open);
	free_api(api);
}
