/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Admin commands, from their entry in the agent over the core's answer to what the manager tells of
 * them: what is refused and how, what a client that waits is told, and when it is over.
 */
#include "manage/command.h"
#include "tests/unit/api_fakes.h"

static struct core_group_info *const web = &world.group[WEB];
static struct core_peer_info *const n2 = &world.peer[1];

static const struct request_id own = {.incarnation = 9, .number = 5};
static const struct request_id later_one = {.incarnation = 9, .number = 6};
#define LATER "a later command, given on node n1, took its place"

static struct ctl_call call;

FAKE(char *, ctl_call_giver)(const struct ctl_call *, char giver[CTL_GIVER_SIZE])
{
	giver[0] = '\0';
	return giver;
}

/* ---- the manager, which answers at once and in this process ---- */

static struct {
	struct ctl_call *call;
	jmp_buf end;
	unsigned int waits;	 /* times that it has waited for the cluster */
	void (*meanwhile)(void); /* happens during the fifth of them */
	struct word checked;
} process;
enum { REFUSED = 1, HANDED_BACK };

static void ask(struct ctl_call *asker, const struct asking *asking, question_fn *answer)
{
	process.call = asker;
	process.waits = 0;
	*(struct asking *)&q = *asking;
	q.more = asker->more;
	q.config_number = api.board->signs.config_number;
	look(&q);
	ctl_reply(process.call, answer(&q));
}

FAKE(void, manager_ask)
(struct manager *, struct ctl_call *asker, const struct asking *asking, json_t *)
{
	if (setjmp(process.end) == 0)
		ask(asker, asking, answer_command);
}

FAKE(void, manager_check)
(struct manager *, struct ctl_call *asker, const struct asking *asking, json_t *parameters,
 manager_checked_fn *go_on)
{
	int end = setjmp(process.end);

	if (end == 0)
		ask(asker, asking, check_idle);
	else if (end == HANDED_BACK)
		go_on(&api, asker, parameters, &process.checked);
}

FAKE(void, hand_back)(struct word word)
{
	process.checked = word;
	longjmp(process.end, HANDED_BACK);
}

FAKE(void, look_later)(struct question *question)
{
	assert_in_range(++process.waits, 1, 5);
	if (process.waits == 5)
		process.meanwhile();
	look(question);
}

FAKE(void, take_turn)(enum lane lane)
{
	assert_int_equal(lane, LANE_ASIDE);
}

FAKE(void, reply_more)(json_t *parameters)
{
	(void)ctl_reply_more(process.call, parameters);
}

FAKE(void, refuse)(const char *answer, const char *format, ...)
{
	char message[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(message, sizeof message, format, args);
	va_end(args);
	ctl_refuse(process.call, answer, "%s", message);
	longjmp(process.end, REFUSED);
}

/* ---- entry and answers ---- */

static struct command command(enum request_kind kind, uint8_t target)
{
	return (struct command){.kind = (uint8_t)kind, .target = target};
}

static void enter(struct ctl_call *by, struct command c)
{
	*by = (struct ctl_call){.more = c.wait};
	command_enter(&api, by, c);
}

/* Of the core, to the newest request. */
static void answer(enum answer_code code)
{
	commands_answered(&api, world.posted.request.token, (uint8_t)code, &own);
}

/* Returns the message that the client gets. */
static const char *told(struct command c, enum answer_code code)
{
	enter(&call, c);
	assert_false(call.ended);
	answer(code);
	assert_true(call.ended);
	return said(&call, "message");
}

WORLD_TEST(request)
{
	struct command c = command(REQUEST_RESOURCE_START, 1);

	c.group = DB;
	c.object = EXEC1;
	c.ratio = 7;
	c.value = 1234567;
	(void)told(c, ANSWER_ACCEPTED);
	assert_int_equal(world.posted.type, CORE_EVENT_REQUEST);
	assert_int_equal(world.posted.request.kind, REQUEST_RESOURCE_START);
	assert_int_equal(world.posted.request.target, 1);
	assert_int_equal(world.posted.request.group, DB);
	assert_int_equal(world.posted.request.object, EXEC1);
	assert_int_equal(world.posted.request.ratio, 7);
	assert_int_equal(world.posted.request.value, 1234567);
	assert_string_equal(said(&call, "answer"), "accepted");
}

/* Each answer of the cluster has its word and a sentence that names the object, and the server if
 * that is the point. */
WORLD_TEST(refusals)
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
	const struct command c = command(REQUEST_MONITOR_FAIL, 1);

	for (size_t i = 0; i < COUNT(cases); i++) {
		if (!strstr(told(c, cases[i].code), cases[i].message))
			fail_msg("%s: %s", cases[i].word, said(&call, "message"));
		assert_string_equal(call.error, "Refused");
		assert_string_equal(said(&call, "answer"), cases[i].word);
	}
	world.self.mode = NODE_MODE_STOPPED;
	assert_non_null(strstr(told(c, ANSWER_NO_QUORUM), "To start it: holdfast cluster start"));
}

/* Where an order cannot reach, it says what a person can do. */
WORLD_TEST(unreachable)
{
	assert_string_equal(told(command(REQUEST_NODE_START, 1), ANSWER_TARGET_DOWN),
			    "node n2 is unreachable. If it is on, start holdfastd there: "
			    "systemctl start holdfast");
}

/* Rule O5: what to do instead, and how to insist. */
WORLD_TEST(needed)
{
	world.self.view.members = 3;
	assert_string_equal(told(command(REQUEST_NODE_SHUTDOWN, 1), ANSWER_NEEDED),
			    "node n2 is needed: without it the other nodes lose quorum and all "
			    "groups stop. Start n3 first. For all nodes at once: holdfast cluster "
			    "shutdown. To accept the outage, repeat the command with --force");
	assert_string_equal(said(&call, "answer"), "needed");
}

static void note(enum event_id id, uint8_t node, const char *text)
{
	struct event event = {.id = (uint16_t)id, .group = DB, .node = node};

	(void)strcpy(event.text, text);
	obstacles_note(&obstacles, &event);
	look(&q);
}

/* With what the other node said of it, if that is known. */
WORLD_TEST(obstacle_refused)
{
	struct command c = command(REQUEST_GROUP_MOVE, 1);

	c.group = DB;
	assert_string_equal(told(c, ANSWER_OBSTACLE), "group db: cannot run on node n2");
	assert_string_equal(said(&call, "answer"), "obstacle");
	note(EVENT_GROUP_OBSTACLE, 1, "no eth7");
	assert_string_equal(told(c, ANSWER_OBSTACLE), "group db: cannot run on node n2: no eth7");
	note(EVENT_GROUP_CLEAR, 1, "no eth7");
	assert_string_equal(told(c, ANSWER_OBSTACLE), "group db: cannot run on node n2");
}

/* Why a group failed last, wherever that was, until it is online. */
WORLD_TEST(failure_text)
{
	note(EVENT_RESOURCE_START_FAILED, 1, "10.0.0.9 is in use");
	assert_string_equal(facts_obstacle(&q, DB, NODE_NONE), "10.0.0.9 is in use");
	assert_null(facts_obstacle(&q, DB, 1));
	assert_null(facts_obstacle(&q, WEB, NODE_NONE));
	note(EVENT_GROUP_ONLINE, 2, "");
	assert_null(facts_obstacle(&q, DB, NODE_NONE));
	note(EVENT_RESOURCE_STOP_FAILED, 2, "exit status 1");
	assert_string_equal(facts_obstacle(&q, DB, NODE_NONE), "exit status 1");
}

/* What each kind of command is about, in words. */
WORLD_TEST(names)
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

	for (size_t i = 0; i < COUNT(cases); i++)
		assert_memory_equal(told(command(cases[i].kind, 1), ANSWER_SUSPENDED),
				    cases[i].name, strlen(cases[i].name));
}

/* Two at once on one object: the second is told so at once, and does not reach the core. */
WORLD_TEST(two_at_once)
{
	struct command stop = command(REQUEST_GROUP_STOP, ANY), other = stop;
	struct ctl_call first;
	uint64_t token;

	enter(&first, command(REQUEST_GROUP_START, ANY));
	token = world.posted.request.token;
	enter(&call, stop);
	assert_int_equal(world.n_posted, 1);
	json_has(call.last, "{'answer': 'busy', 'message': 'group web: another command, given on "
			    "node n1 at the same moment, came first. To replace it, repeat this "
			    "one'}");
	other.group = DB;
	(void)told(other, ANSWER_ACCEPTED);
	(void)told(command(REQUEST_CLUSTER_SUSPEND, ANY), ANSWER_ACCEPTED);
	commands_answered(&api, token, ANSWER_ACCEPTED, &own);
	assert_string_equal(said(&first, "answer"), "accepted");
	(void)told(stop, ANSWER_ACCEPTED); /* answered: the way is free */
	assert_int_equal(world.n_posted, 4);
}

/* A command keeps its place until the core has answered, with or without its client. */
WORLD_TEST(full)
{
	struct command c = command(REQUEST_MONITOR_FAIL, 0);

	for (; c.target < COMMANDS_MAX; c.target++) {
		enter(&call, c);
		assert_false(call.ended);
		commands_gone(&api, &call);
	}
	enter(&call, command(REQUEST_GROUP_START, ANY));
	assert_string_equal(said(&call, "answer"), "busy");
	answer(ANSWER_ACCEPTED); /* nobody is told */
	(void)told(command(REQUEST_GROUP_START, ANY), ANSWER_ACCEPTED);
}

/* ---- the methods ---- */

static const struct request *order(const char *method, const char *parameters)
{
	static struct request r;

	world.posted = (struct core_event){0};
	call_method(&call, ctl_command, method, parameters);
	r = (struct request){.kind = world.posted.request.kind,
			     .target = world.posted.request.target,
			     .group = world.posted.request.group,
			     .object = world.posted.request.object,
			     .ratio = world.posted.request.ratio,
			     .value = world.posted.request.value};
	trials_answered(&api, world.posted.request.token, ANSWER_ACCEPTED);
	answer(ANSWER_ACCEPTED);
	return &r;
}

WORLD_TEST(methods)
{
	static const struct {
		const char *method, *parameters;
		enum request_kind kind;
		uint16_t group, object;
		uint8_t target;
	} table[] = {
		{"GroupStart", "{'group':'db','server':'n2'}", REQUEST_GROUP_START, DB, 0, 1},
		{"GroupMove", "{'group':'db'}", REQUEST_GROUP_MOVE, DB, 0, ANY},
		{"GroupStop", "{'group':'web','server':'n1'}", REQUEST_GROUP_STOP, WEB, 0, ANY},
		{"ResourceStop", "{'resource':'exec1'}", REQUEST_RESOURCE_STOP, WEB, EXEC1, ANY},
		{"MonitorFail", "{'monitor':'http','server':'n3'}", REQUEST_MONITOR_FAIL, 0, 0, 2},
		{"ServerReboot", "{'server':'n2'}", REQUEST_NODE_REBOOT, 0, 0, 1},
		{"ClusterResume", "{}", REQUEST_CLUSTER_RESUME, 0, 0, ANY},
		{"FenceConfirm", "{'server':'n3'}", REQUEST_FENCE_CONFIRM, 0, 0, 2},
	};

	for (size_t i = 0; i < COUNT(table); i++) {
		const struct request *r = order(table[i].method, table[i].parameters);

		assert_int_equal(r->kind, table[i].kind);
		assert_int_equal(r->group, table[i].group);
		assert_int_equal(r->object, table[i].object);
		assert_int_equal(r->target, table[i].target);
		assert_int_equal(r->value, 0);
	}
}

/* Only of an order that can cost the quorum (rule O5). */
WORLD_TEST(forced)
{
	static const char *const methods[] = {"ServerStart", "ServerStop", "ServerShutdown",
					      "ServerReboot"};

	for (size_t i = 0; i < COUNT(methods); i++)
		assert_int_equal(order(methods[i], "{'server':'n2','force':true}")->force, i > 0);
}

WORLD_TEST(bad_orders)
{
	static const struct {
		const char *method, *parameters, *error, *answer;
	} table[] = {
		{"GroupStart", "{}", "InvalidParameter", ""},
		{"GroupStart", "{'group':'none'}", "NoSuchGroup", ""},
		{"GroupStart", "{'group':'web','server':'n9'}", "NoSuchServer", ""},
		{"FenceConfirm", "{'server':'n9'}", "NoSuchServer", ""},
		{"GroupStart", "{'group':'web','idle':1}", "InvalidParameter", ""},
		{"ClusterStop", "{'wait':'yes'}", "InvalidParameter", ""},
		{"GroupStop", "{'group':'web','server':'n2'}", "Refused", "elsewhere"},
		/* it may be alone when the drill is to end */
		{"ServerStop", "{'server':'n2','while_connected':true}", "Refused", "elsewhere"},
	};

	for (size_t i = 0; i < COUNT(table); i++) {
		assert_int_equal(order(table[i].method, table[i].parameters)->kind, REQUEST_NONE);
		assert_string_equal(call.error, table[i].error);
		assert_string_equal(said(&call, "answer"), table[i].answer);
	}
}

static bool is_busy(const char *method, const char *parameters)
{
	return !order(method, parameters)->kind && strcmp(said(&call, "answer"), "busy") == 0;
}

/* With idle: refused while another operation is under way, and if one comes in between. */
WORLD_TEST(idle)
{
	assert_int_equal(order("GroupMove", "{'group':'web','idle':true}")->value,
			 100 + REQUEST_GROUP_MOVE);
	/* of who has stopped, nobody knows */
	assert_int_equal(order("ClusterStart", "{'idle':true}")->value, 0);
	assert_int_equal(world.posted.request.kind, REQUEST_CLUSTER_START);
	web->intent.stopped[0] = 1 << EXEC1; /* it is to be stopped, and runs */
	assert_true(is_busy("ResourceStop", "{'resource':'exec1','idle':true}"));
	assert_string_equal(said(&call, "message"),
			    "resource exec1: another operation is under way");
	assert_int_equal(order("ResourceStop", "{'resource':'fip1','idle':true}")->kind,
			 REQUEST_RESOURCE_STOP);
	world.resource[FIP1][0] = RESOURCE_STARTING;
	assert_true(is_busy("ResourceStop", "{'resource':'fip1','idle':true}"));
	web->intent.owner = 1;
	assert_true(is_busy("GroupStop", "{'group':'web','idle':true}"));
	world.peer[2].phase = NODE_MODE_STOPPING;
	assert_true(is_busy("ClusterStop", "{'idle':true}"));
}

/* A node is stopped, or a monitor made to fail, for as long as somebody is connected. */
WORLD_TEST(while_connected)
{
	static const struct {
		const char *method, *parameters;
		enum request_kind made, ended;
	} table[] = {
		{"ServerStop", "{'server':'n1','while_connected':true}", REQUEST_NODE_STOP,
		 REQUEST_NODE_START},
		{"MonitorFail", "{'monitor':'http','server':'n1','while_connected':true}",
		 REQUEST_MONITOR_FAIL, REQUEST_MONITOR_UNFAIL},
	};

	for (size_t i = 0; i < COUNT(table); i++) {
		assert_int_equal(order(table[i].method, table[i].parameters)->kind, table[i].made);
		assert_int_equal(trials_stop_us(&api), i == 0);
		trials_progress(&api, q.now);
		assert_int_equal(world.posted.request.kind, table[i].made);
		trials_client_gone(&api, &call);
		trials_progress(&api, q.now);
		assert_int_equal(world.posted.request.kind, table[i].ended);
		assert_int_equal(world.posted.request.target, 0);
		trials_answered(&api, world.posted.request.token, ANSWER_NO_QUORUM);
		world.posted.request.kind = REQUEST_NONE;
		trials_progress(&api, ha_time_add(q.now, 2 * USEC_PER_SEC));
		assert_int_equal(world.posted.request.kind, table[i].ended); /* again */
		trials_answered(&api, world.posted.request.token, ANSWER_ACCEPTED);
		assert_int_equal(api.trials[0].undo, REQUEST_NONE);
	}
}

/* ---- how far a command is ---- */

static struct followed followed;

/* What is told of `followed` when `seconds` more have passed. */
static void after(unsigned int seconds, enum outcome wanted, const char *part)
{
	char text[COMMAND_TEXT] = "";
	enum outcome outcome;

	q.now = ha_time_add(q.now, seconds * USEC_PER_SEC);
	outcome = command_look(&q, &followed, text);
	if (outcome != wanted || !strstr(text, part))
		fail_msg("kind %d: outcome %d, %s; not %d, %s", followed.kind, (int)outcome, text,
			 (int)wanted, part);
}

/* What a client that waits for this command is told in the present state of the cluster. */
#define SEES(kind_, target_, outcome, part)                    \
	(followed = (struct followed){.kind = REQUEST_##kind_, \
				      .target = target_,       \
				      .code = ANSWER_ACCEPTED, \
				      .id = own,               \
				      .ratio = 3},             \
	 after(0, OUTCOME_##outcome, part))

static void put_web(enum group_state state, uint8_t current)
{
	web->state = (uint8_t)state;
	web->current = current;
}

static void put_n2(enum peer_state state, enum node_mode mode)
{
	n2->state = (uint8_t)state;
	n2->mode = (uint8_t)mode;
}

WORLD_TEST(group_online)
{
	SEES(GROUP_START, ANY, DONE, "web is online on n1");
	SEES(GROUP_START, 1, FAILED, "web is online on n1, not on n2");
	SEES(GROUP_STOP, ANY, RUNNING, "web is online on n1");
	SEES(RESOURCE_START, ANY, DONE, "fip1 is online on n1");
	SEES(RESOURCE_START, 1, FAILED, "fip1 is online on n1");
	web->intent.target = 1;
	SEES(GROUP_START, 1, RUNNING, "web is online on n1");
	SEES(GROUP_MOVE, ANY, RUNNING, "web is online on n1");
	web->intent.target = NODE_NONE;
	SEES(GROUP_MOVE, ANY, FAILED, "did not start on another node and is online on n1 again");
	web->failed_on = node_bit(1);
	SEES(GROUP_START, 1, FAILED, "web failed on n2 and is online on n1");
	SEES(RESOURCE_START, 1, FAILED, "fip1 is online on n1");
	world.self.quorate = false;
	SEES(GROUP_START, ANY, RUNNING, "waiting: node n1 has no quorum");
	world.self.mode = NODE_MODE_STOPPED;
	SEES(GROUP_START, ANY, FAILED, "n1 is not in the cluster any more");
}

WORLD_TEST(group_not_online)
{
	put_web(GROUP_STARTING, 1);
	SEES(GROUP_START, ANY, RUNNING, "web is starting on n2");
	put_web(GROUP_STOP_FAILED, 1);
	SEES(GROUP_START, ANY, FAILED, "did not stop on n2");
	SEES(GROUP_STOP, ANY, FAILED, "stop-failed on n2");
	put_web(GROUP_OFFLINE, NODE_NONE);
	SEES(GROUP_STOP, ANY, DONE, "web is offline");
	SEES(RESOURCE_START, ANY, RUNNING, "fip1 is offline");
	web->failed = true;
	SEES(GROUP_START, ANY, FAILED, "failed on every available node");
	SEES(RESOURCE_START, ANY, FAILED, "web is offline");
	web->failed = false;
	web->blocked = GROUP_BLOCK_LIMIT;
	SEES(GROUP_START, ANY, FAILED, "failed over too often");
	web->blocked = GROUP_BLOCK_SUSPENDED;
	SEES(GROUP_START, ANY, RUNNING, "maintenance mode");
	web->blocked = GROUP_BLOCK_WAIT;
	web->waits_for = DB;
	SEES(GROUP_START, ANY, RUNNING, "it waits for group db");
}

/* A later command takes the place of one only if it wants something else. */
WORLD_TEST(group_ordered_again)
{
	web->intent.request = later_one;
	SEES(GROUP_START, ANY, DONE, "web is online on n1");
	SEES(GROUP_STOP, ANY, REPLACED, LATER);
	SEES(RESOURCE_START, ANY, DONE, "fip1 is online on n1");
	SEES(RESOURCE_STOP, ANY, REPLACED, LATER);
	web->intent.target = 2;
	SEES(GROUP_START, 1, REPLACED, LATER);
	SEES(GROUP_MOVE, 2, RUNNING, "web is online on n1");
	web->intent.wanted = WANTED_OFFLINE;
	SEES(GROUP_START, ANY, REPLACED, LATER);
	SEES(RESOURCE_START, ANY, REPLACED, LATER);
}

WORLD_TEST(resources)
{
	world.resource[FIP1][0] = RESOURCE_STOPPING;
	SEES(RESOURCE_STOP, ANY, RUNNING, "fip1 is stopping");
	world.resource[FIP1][0] = RESOURCE_STOP_FAILED;
	SEES(RESOURCE_STOP, ANY, FAILED, "stop-failed on n1");
	world.resource[FIP1][0] = RESOURCE_OFFLINE;
	SEES(RESOURCE_START, ANY, RUNNING, "fip1 is offline on n1");
	SEES(RESOURCE_STOP, ANY, DONE, "fip1 is offline");
	world.resource[FIP1][1] = RESOURCE_ONLINE; /* the last word of who is absent */
	world.self.view.members = 5;
	SEES(RESOURCE_STOP, ANY, DONE, "fip1 is offline");
}

WORLD_TEST(nodes)
{
	SEES(NODE_START, 1, DONE, "node n2 is online");
	SEES(CLUSTER_START, ANY, DONE, "are online");
	put_n2(PEER_MISMATCH, NODE_MODE_ONLINE);
	SEES(NODE_START, 1, FAILED, "holdfast config diff n2");
	put_n2(PEER_SILENT, NODE_MODE_STOPPING);
	SEES(NODE_REBOOT, 1, FAILED, "unreachable before it had stopped");
	SEES(NODE_START, 1, FAILED, "unreachable before it had joined");
	SEES(FENCE_CONFIRM, 1, DONE, "n2 is");
	put_n2(PEER_MEMBER, NODE_MODE_STOPPING);
	SEES(NODE_SHUTDOWN, 1, RUNNING, "n2 is stopping");
	world.resource[EXEC1][1] = RESOURCE_STOP_FAILED;
	SEES(NODE_STOP, 1, FAILED, "group web did not stop on n2");
	SEES(CLUSTER_STOP, ANY, FAILED, "group web did not stop on n2");

	calm();
	n2->phase = NODE_MODE_ONLINE;
	n2->order = later_one;
	SEES(NODE_STOP, 1, REPLACED, LATER);

	calm();
	put_n2(PEER_LEFT, NODE_MODE_STOPPED);
	SEES(NODE_START, 1, RUNNING, "n2 is stopped, not a member");
	SEES(NODE_STOP, 1, DONE, "n2 is stopped, not a member");
	SEES(CLUSTER_START, ANY, RUNNING, "waiting for n2");
	SEES(CLUSTER_REBOOT, ANY, RUNNING, "waiting for n1, n3");
	world.peer[0].mode = NODE_MODE_STOPPED; /* this node still sees itself as a member */
	world.peer[2].state = PEER_SILENT;
	SEES(CLUSTER_STOP, ANY, DONE, "have stopped");
}

WORLD_TEST(cluster)
{
	SEES(CLUSTER_SUSPEND, ANY, RUNNING, "mode is off");
	SEES(CLUSTER_RESUME, ANY, DONE, "mode is off");
	SEES(RATIO_SET, ANY, RUNNING, "as configured");
	SEES(RATIO_RESET, ANY, DONE, "as configured");
	world.cluster.intent.ratio = 3;
	world.cluster.ratio_left_us = 125 * USEC_PER_SEC;
	SEES(RATIO_SET, ANY, DONE, "multiplied by 3 for 2.1 min");
	SEES(RATIO_RESET, ANY, RUNNING, "multiplied by 3");
	world.cluster.intent.request = later_one;
	SEES(CLUSTER_SUSPEND, ANY, REPLACED, LATER);
	world.cluster.intent.mode = CLUSTER_SUSPENDED;
	SEES(CLUSTER_SUSPEND, ANY, DONE, "mode is on");
}

WORLD_TEST(monitors)
{
	SEES(MONITOR_UNFAIL, ANY, DONE, "done on");
	world.monitor.intent.failing = node_bit(1);
	SEES(MONITOR_FAIL, 1, DONE, "done on");
	SEES(MONITOR_FAIL, ANY, RUNNING, "waiting for n1, n3");
	SEES(MONITOR_UNFAIL, ANY, RUNNING, "waiting for n2");
	world.monitor.on[1].status = MONITOR_SUSPENDED;
	SEES(MONITOR_SUSPEND, ANY, RUNNING, "waiting for n1, n3");
	SEES(MONITOR_SUSPEND, 1, DONE, "done on n2");
	SEES(MONITOR_RESUME, ANY, RUNNING, "waiting for n2");
	world.monitor.intent.request = later_one;
	SEES(MONITOR_SUSPEND, 0, REPLACED, LATER);
	world.monitor.on[0].status = MONITOR_SUSPENDED;
	world.monitor.on[2].status = MONITOR_UNUSED;
	SEES(MONITOR_SUSPEND, ANY, DONE, "done on every node");
}

/* Its holdfastd was killed meanwhile: the next one knows of no order, and waiting would not end. */
WORLD_TEST(stop_of_a_former_life)
{
	n2->phase = NODE_MODE_STOPPING;
	SEES(NODE_STOP, 1, RUNNING, "");
	n2->phase = NODE_MODE_ONLINE;
	after(10, OUTCOME_RUNNING, "");
	after(4, OUTCOME_FAILED, "holdfastd on n2 restarted before it had stopped");
}

/* A failed start that nothing follows is the end; one that is repeated is not. */
WORLD_TEST(stuck)
{
	put_web(GROUP_STARTING, 0);
	world.resource[FIP1][0] = RESOURCE_START_FAILED;
	world.resource[EXEC1][0] = RESOURCE_STARTING;
	SEES(GROUP_START, ANY, RUNNING, "");
	after(10, OUTCOME_RUNNING, "");
	world.resource[EXEC1][0] = RESOURCE_OFFLINE;
	after(0, OUTCOME_RUNNING, "");
	world.resource[FIP1][0] = RESOURCE_STARTING; /* tried again */
	after(2, OUTCOME_RUNNING, "");
	world.resource[FIP1][0] = RESOURCE_START_FAILED;
	after(2, OUTCOME_RUNNING, "");
	after(4, OUTCOME_FAILED, "resource fip1 did not start on n1");
	put_web(GROUP_OFFLINE, NODE_NONE);
	web->blocked = GROUP_BLOCK_SUSPENDED; /* nothing that goes on ends this, either */
	SEES(GROUP_START, ANY, RUNNING, "");
	after(4, OUTCOME_FAILED, "group web is offline: the cluster is in maintenance mode");
}

/* ---- clients that wait ---- */

static void stop_web(void)
{
	put_web(GROUP_OFFLINE, NODE_NONE);
}

static void fence_n2(void)
{
	n2->proof = PROOF_FENCED;
}

static void change_config(void)
{
	ctl_config_changed(&api);
}

/* The client waits for the stop of web, which does not end before `meanwhile` has happened. */
static void follow_stop(void (*meanwhile)(void))
{
	struct command c = command(REQUEST_GROUP_STOP, ANY);

	c.wait = true;
	process.meanwhile = meanwhile;
	(void)told(c, ANSWER_ACCEPTED);
	assert_int_equal(process.waits, 5);
}

/* Progress comes only when it is news. */
WORLD_TEST(progress)
{
	put_web(GROUP_STOPPING, 0);
	follow_stop(stop_web);
	assert_int_equal(call.n_more, 1);
	json_has(replies, "{'0.progress': 'group web is stopping on n1'}");
	json_has(call.last, "{'done': true, 'failed': false}");
}

/* Nobody who is heard runs the group; the node on which it ran does not answer. */
WORLD_TEST(stopped_where_nobody_sees_it)
{
	stop_web();
	put_n2(PEER_SILENT, NODE_MODE_STOPPING);
	world.self.view.members = 5;
	followed = (struct followed){.kind = REQUEST_GROUP_STOP, .target = ANY, .from = 1};
	after(0, OUTCOME_RUNNING,
	      "group web may still run on n2, which is unreachable and not confirmed off");
	after(11, OUTCOME_FAILED, "");
	follow_stop(fence_n2); /* also if that node was lost before the order */
	json_has(call.last, "{'done': true}");
	after(0, OUTCOME_DONE, "");
}

/* Of two at the same moment the first is told if the other one takes its place. */
WORLD_TEST(settled)
{
	const struct command start = command(REQUEST_GROUP_START, 1);
	ha_time begun = clock_boot();

	assert_string_equal(told(start, ANSWER_ACCEPTED), "");
	assert_string_equal(said(&call, "answer"), "accepted");
	assert_true(ha_time_since(clock_boot(), begun) >= 50 * USEC_PER_MSEC);
	web->intent.request = later_one;
	web->intent.target = 2;
	assert_string_equal(told(start, ANSWER_ACCEPTED), "group web: " LATER);
	assert_string_equal(said(&call, "answer"), "busy");

	calm();
	stop_web();
	web->blocked = GROUP_BLOCK_SUSPENDED; /* it does not begin yet, which is said */
	(void)told(command(REQUEST_GROUP_START, ANY), ANSWER_ACCEPTED);
	json_has(call.last,
		 "{'answer': 'accepted', "
		 "'progress': 'group web is offline: the cluster is in maintenance mode'}");

	process.call = NULL;
	(void)told(command(REQUEST_NODE_STOP, 0), ANSWER_ACCEPTED);
	assert_null(process.call); /* not by the manager: this agent may be the one that ends */
}

/* After a change of the configuration nothing can be followed; answers still come. */
WORLD_TEST(config_changed)
{
	struct ctl_call open, renumbered;

	put_web(GROUP_STOPPING, 0);
	follow_stop(change_config);
	json_has(call.last, "{'failed': true}");
	enter(&renumbered, command(REQUEST_GROUP_START, ANY));
	enter(&open, command(REQUEST_CLUSTER_SUSPEND, ANY));
	api.board->monitors[0].wall_us = 1;
	change_config();
	assert_string_equal(said(&renumbered, "answer"), "timeout");
	assert_int_equal(api.board->monitors[0].wall_us, 0);
	assert_false(open.ended);
	answer(ANSWER_BUSY);
	assert_string_equal(said(&open, "answer"), "busy");
}
