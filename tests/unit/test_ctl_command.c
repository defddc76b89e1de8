/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests admin commands from their arrival in the daemon, through the core's reply, to the manager's
 * report: which commands are rejected and how, which progress a waiting client receives, and when a
 * command is complete.
 */
#include "agent/manager/command_result.h"
#include "agent/manager/history.h"
#include "tests/unit/api_fakes.h"

static struct core_group_info *const web = &fake_core.group[WEB];
static struct core_peer_info *const n2 = &fake_core.peer[1];

static const struct request_id own_request = {.incarnation = 9, .number = 5};
static const struct request_id later_request = {.incarnation = 9, .number = 6};
#define LATER "superseded by a later command issued on node n1"

static struct varlink_call call;

FAKE(char *, varlink_call_format_requester)
(const struct varlink_call *, char requester[VARLINK_REQUESTER_SIZE])
{
	requester[0] = '\0';
	return requester;
}

/* ---- fake manager, which replies synchronously in this process ---- */

static struct {
	struct varlink_call *call;
	jmp_buf end;
	unsigned int waits;	 /* How often the manager has waited for the cluster. */
	void (*meanwhile)(void); /* Called during the fifth wait. */
	struct manager_msg checked;
} fake_manager;
enum { REFUSED = 1, HANDED_BACK };

static void run_manager_request(struct varlink_call *caller, const struct manager_request *asking,
				manager_handler_fn *answer)
{
	fake_manager.call = caller;
	fake_manager.waits = 0;
	*(struct manager_request *)&q = *asking;
	q.more = caller->more;
	q.config_number = api.shm->seqlock.config_number;
	state_copy_refresh(&q);
	varlink_reply(fake_manager.call, answer(&q));
}

FAKE(void, manager_submit_request)
(struct manager *, struct varlink_call *caller, const struct manager_request *asking, json_t *)
{
	if (setjmp(fake_manager.end) == 0)
		run_manager_request(caller, asking, handle_command_result);
}

FAKE(void, manager_validate_call)
(struct manager *, struct varlink_call *caller, const struct manager_request *asking,
 json_t *parameters, manager_validated_fn *go_on)
{
	int end = setjmp(fake_manager.end);

	q.parameters = parameters;
	if (end == 0)
		run_manager_request(caller, asking, handle_idle_check);
	else if (end == HANDED_BACK)
		go_on(&api, caller, parameters, &fake_manager.checked);
}

FAKE(const char *, events_describe_failed_start)
(const struct event_ring *, const char *, char *, size_t)
{
	return "the cause";
}

FAKE(void, agent_conn_return_validated)(struct manager_msg word)
{
	fake_manager.checked = word;
	longjmp(fake_manager.end, HANDED_BACK);
}

FAKE(void, state_copy_sleep_and_refresh)(struct request_context *question)
{
	assert_in_range(++fake_manager.waits, 1, 5);
	if (fake_manager.waits == 5)
		fake_manager.meanwhile();
	state_copy_refresh(question);
}

FAKE(void, agent_conn_enter_queue)(enum request_queue lane)
{
	assert_int_equal(lane, QUEUE_WAITING);
}

FAKE(void, agent_conn_reply_partial)(json_t *parameters)
{
	(void)varlink_reply_more(fake_manager.call, parameters);
}

FAKE(void, fail_exit)(const char *answer, const char *format, ...)
{
	char message[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(message, sizeof message, format, args);
	va_end(args);
	api_reject_call(fake_manager.call, answer, "%s", message);
	longjmp(fake_manager.end, REFUSED);
}

/* ---- submission and replies ---- */

static struct command make_command(enum request_kind kind, uint8_t target)
{
	return (struct command){.kind = (uint8_t)kind, .target = target};
}

static void submit_command(struct varlink_call *by, struct command c)
{
	*by = (struct varlink_call){.more = c.wait};
	command_submit(&api, by, c);
}

/* Delivers the core's reply to the latest request. */
static void send_core_reply(enum reply_code code)
{
	command_on_core_result(&api, fake_core.posted.request.token, (uint8_t)code, &own_request);
}

/*
 * Submits a command, lets the core reply with `code`, and returns the message that the client gets.
 */
static const char *message_for_reply(struct command c, enum reply_code code)
{
	submit_command(&call, c);
	assert_false(call.ended);
	send_core_reply(code);
	assert_true(call.ended);
	return last_reply_string(&call, "message");
}

API_TEST(command_becomes_core_request)
{
	struct command c = make_command(REQUEST_RESOURCE_START, 1);

	c.group = DB;
	c.object = EXEC1;
	c.ratio = 7;
	c.value = 1234567;
	(void)message_for_reply(c, REPLY_ACCEPTED);
	assert_int_equal(fake_core.posted.type, CORE_EVENT_REQUEST);
	assert_int_equal(fake_core.posted.request.kind, REQUEST_RESOURCE_START);
	assert_int_equal(fake_core.posted.request.target, 1);
	assert_int_equal(fake_core.posted.request.group, DB);
	assert_int_equal(fake_core.posted.request.object, EXEC1);
	assert_int_equal(fake_core.posted.request.ratio, 7);
	assert_int_equal(fake_core.posted.request.value, 1234567);
	assert_string_equal(last_reply_string(&call, "outcome"), "accepted");
}

/*
 * Each reply code has a keyword and a message. The message names the object, and also the node
 * where that is relevant.
 */
API_TEST(rejection_messages)
{
	static const struct {
		enum reply_code code;
		const char *word, *message;
	} cases[] = {
		{REPLY_NO_QUORUM, "no-quorum",
		 "monitor http: command refused, this node has no quorum"},
		{REPLY_BUSY, "busy",
		 "monitor http: a conflicting command, issued at the same time, was "
		 "accepted first"},
		{REPLY_BAD_TARGET, "bad-target",
		 "monitor http: node n2 is not in the group's node list"},
		{REPLY_TARGET_DOWN, "target-down", "monitor http: node n2 is not in the cluster"},
		{REPLY_NO_TARGET, "no-target", "no other node can run it"},
		{REPLY_OFFLINE, "offline", "monitor http is stopped"},
		{REPLY_STORE_FAILED, "store-failed", "cannot write its state directory"},
		{REPLY_TIMEOUT, "timeout", "may still take effect"},
		{REPLY_SUSPENDED, "maintenance", "monitor http: refused in maintenance mode"},
		{REPLY_EXCLUDED, "excluded", "prevents the group from running on node n2"},
		{REPLY_MONITOR_ERROR, "monitor-error", "monitor reports an error on node n2"},
		{REPLY_BAD_VALUE, "bad-value", "ratio must be between 1 and 10000"},
		{REPLY_NOT_READY, "not-ready", "does not have the new configuration"},
		{REPLY_CODE_COUNT_, "?", "monitor http: command refused"},
	};
	const struct command c = make_command(REQUEST_MONITOR_FAIL, 1);

	for (size_t i = 0; i < COUNT(cases); i++) {
		if (!strstr(message_for_reply(c, cases[i].code), cases[i].message))
			fail_msg("%s: %s", cases[i].word, last_reply_string(&call, "message"));
		assert_string_equal(call.error, "Refused");
		assert_string_equal(last_reply_string(&call, "outcome"), cases[i].word);
	}
	fake_core.self.mode = NODE_MODE_STOPPED;
	assert_non_null(strstr(message_for_reply(c, REPLY_NO_QUORUM),
			       "To start it: holdfast cluster start"));
}

/* If a command cannot reach a node, the message tells the administrator how to proceed. */
API_TEST(unreachable_node_message)
{
	assert_string_equal(
		message_for_reply(make_command(REQUEST_NODE_START, 1), REPLY_TARGET_DOWN),
		"node n2 is unreachable. If the node is powered on, start holdfastd on it: "
		"systemctl start holdfast");
}

/*
 * If a node is needed for quorum, the rejection suggests alternatives and explains how to force the
 * command (O5).
 */
API_TEST(message_if_node_needed_for_quorum)
{
	fake_core.self.view.members = 3;
	assert_string_equal(
		message_for_reply(make_command(REQUEST_NODE_SHUTDOWN, 1), REPLY_NEEDED_FOR_QUORUM),
		"node n2 is needed for quorum: without it the other nodes lose quorum and all "
		"groups stop. Start n3 first. To apply the command to all nodes, run: "
		"holdfast cluster shutdown. To accept the outage, repeat the command with --force");
	assert_string_equal(last_reply_string(&call, "outcome"), "needed");
}

static void record_obstacle_event(enum event_id id, uint8_t node, const char *text)
{
	struct event event = {.id = (uint16_t)id, .group = DB, .node = node};

	(void)strcpy(event.text, text);
	prereq_apply_event(&obstacles, &event);
	state_copy_refresh(&q);
}

/* The rejection includes the reason that the other node reported, if it is known. */
API_TEST(rejection_names_prerequisite)
{
	struct command c = make_command(REQUEST_GROUP_MOVE, 1);

	c.group = DB;
	assert_string_equal(message_for_reply(c, REPLY_UNMET_PREREQ),
			    "group db: cannot run on node n2");
	assert_string_equal(last_reply_string(&call, "outcome"), "unmet-prerequisite");
	record_obstacle_event(EVENT_PREREQUISITE_UNMET, 1, "no eth7");
	assert_string_equal(message_for_reply(c, REPLY_UNMET_PREREQ),
			    "group db: cannot run on node n2: no eth7");
	record_obstacle_event(EVENT_PREREQUISITE_MET, 1, "no eth7");
	assert_string_equal(message_for_reply(c, REPLY_UNMET_PREREQ),
			    "group db: cannot run on node n2");
}

/*
 * The reason for a group's latest failure is remembered until the group is online again, whichever
 * node the failure occurred on.
 */
API_TEST(last_failure_kept_until_online)
{
	record_obstacle_event(EVENT_RESOURCE_START_FAILED, 1, "10.0.0.9 is in use");
	assert_string_equal(health_input_prereq_message(&q, DB, NODE_NONE), "10.0.0.9 is in use");
	assert_null(health_input_prereq_message(&q, DB, 1));
	assert_null(health_input_prereq_message(&q, WEB, NODE_NONE));
	record_obstacle_event(EVENT_GROUP_ONLINE, 2, "");
	assert_null(health_input_prereq_message(&q, DB, NODE_NONE));
	record_obstacle_event(EVENT_RESOURCE_STOP_FAILED, 2, "exit status 1");
	assert_string_equal(health_input_prereq_message(&q, DB, NODE_NONE), "exit status 1");
}

/* The message begins with the object to which each kind of command applies. */
API_TEST(messages_name_their_object)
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
		assert_memory_equal(
			message_for_reply(make_command(cases[i].kind, 1), REPLY_SUSPENDED),
			cases[i].name, strlen(cases[i].name));
}

/*
 * Of two concurrent commands for one object, the second is rejected immediately and never reaches
 * the core.
 */
API_TEST(concurrent_command_is_rejected)
{
	struct command stop = make_command(REQUEST_GROUP_STOP, ANY), other = stop;
	struct varlink_call first;
	uint64_t token;

	submit_command(&first, make_command(REQUEST_GROUP_START, ANY));
	token = fake_core.posted.request.token;
	submit_command(&call, stop);
	assert_int_equal(fake_core.n_posted, 1);
	assert_json_has(call.last,
			"{'outcome': 'busy', 'message': 'group web: a conflicting command, issued "
			"on node n1 at the same time, was accepted first. Repeat this command to "
			"override it'}");
	other.group = DB;
	(void)message_for_reply(other, REPLY_ACCEPTED);
	(void)message_for_reply(make_command(REQUEST_CLUSTER_SUSPEND, ANY), REPLY_ACCEPTED);
	command_on_core_result(&api, token, REPLY_ACCEPTED, &own_request);
	assert_string_equal(last_reply_string(&first, "outcome"), "accepted");
	/* The second command is accepted now that the core has replied to the first. */
	(void)message_for_reply(stop, REPLY_ACCEPTED);
	assert_int_equal(fake_core.n_posted, 4);
}

/* A command occupies its slot until the core has replied, even if its client has disconnected. */
API_TEST(command_table_full)
{
	struct command c = make_command(REQUEST_MONITOR_FAIL, 0);

	for (; c.target < COMMANDS_MAX; c.target++) {
		submit_command(&call, c);
		assert_false(call.ended);
		command_drop_call(&api, &call);
	}
	submit_command(&call, make_command(REQUEST_GROUP_START, ANY));
	assert_string_equal(last_reply_string(&call, "outcome"), "busy");
	send_core_reply(REPLY_ACCEPTED); /* No client is left to notify. */
	(void)message_for_reply(make_command(REQUEST_GROUP_START, ANY), REPLY_ACCEPTED);
}

/* ---- methods ---- */

static const struct request *call_command_method(const char *method, const char *parameters)
{
	static struct request r;

	fake_core.posted = (struct core_event){0};
	call_method(&call, method_core_command, method, parameters);
	r = (struct request){.kind = fake_core.posted.request.kind,
			     .target = fake_core.posted.request.target,
			     .group = fake_core.posted.request.group,
			     .object = fake_core.posted.request.object,
			     .ratio = fake_core.posted.request.ratio,
			     .value = fake_core.posted.request.value};
	fault_inject_on_core_result(&api, fake_core.posted.request.token, REPLY_ACCEPTED);
	send_core_reply(REPLY_ACCEPTED);
	return &r;
}

API_TEST(methods_map_to_requests)
{
	static const struct {
		const char *method, *parameters;
		enum request_kind kind;
		uint16_t group, object;
		uint8_t target;
	} table[] = {
		{"GroupStart", "{'group':'db','node':'n2'}", REQUEST_GROUP_START, DB, 0, 1},
		{"GroupMove", "{'group':'db'}", REQUEST_GROUP_MOVE, DB, 0, ANY},
		{"GroupStop", "{'group':'web','node':'n1'}", REQUEST_GROUP_STOP, WEB, 0, ANY},
		{"ResourceStop", "{'resource':'exec1'}", REQUEST_RESOURCE_STOP, WEB, EXEC1, ANY},
		{"MonitorFail", "{'monitor':'http','node':'n3'}", REQUEST_MONITOR_FAIL, 0, 0, 2},
		{"NodeReboot", "{'node':'n2'}", REQUEST_NODE_REBOOT, 0, 0, 1},
		{"ClusterMaintenanceOff", "{}", REQUEST_CLUSTER_RESUME, 0, 0, ANY},
		{"FenceConfirm", "{'node':'n3'}", REQUEST_FENCE_CONFIRM, 0, 0, 2},
	};

	for (size_t i = 0; i < COUNT(table); i++) {
		const struct request *r = call_command_method(table[i].method, table[i].parameters);

		assert_int_equal(r->kind, table[i].kind);
		assert_int_equal(r->group, table[i].group);
		assert_int_equal(r->object, table[i].object);
		assert_int_equal(r->target, table[i].target);
		assert_int_equal(r->value, 0);
	}
}

/* "force" applies only to commands that could cause a loss of quorum (O5). */
API_TEST(force_applies_only_to_node_stops)
{
	static const char *const methods[] = {"NodeStart", "NodeStop", "NodeShutdown",
					      "NodeReboot"};

	for (size_t i = 0; i < COUNT(methods); i++)
		assert_int_equal(
			call_command_method(methods[i], "{'node':'n2','force':true}")->force,
			i > 0);
}

API_TEST(invalid_commands_are_rejected)
{
	static const struct {
		const char *method, *parameters, *error, *answer;
	} table[] = {
		{"GroupStart", "{}", "InvalidParameter", ""},
		{"GroupStart", "{'group':'none'}", "NoSuchGroup", ""},
		{"GroupStart", "{'group':'web','node':'n9'}", "NoSuchNode", ""},
		{"FenceConfirm", "{'node':'n9'}", "NoSuchNode", ""},
		{"GroupStart", "{'group':'web','idle':1}", "InvalidParameter", ""},
		{"ClusterStop", "{'wait':'yes'}", "InvalidParameter", ""},
		{"GroupStop", "{'group':'web','node':'n2'}", "Refused", "wrong-node"},
		/*
		 * `while_connected` is allowed only for the local node, because another node may be
		 * unreachable when the stop must be undone.
		 */
		{"NodeStop", "{'node':'n2','while_connected':true}", "Refused", "wrong-node"},
	};

	for (size_t i = 0; i < COUNT(table); i++) {
		assert_int_equal(call_command_method(table[i].method, table[i].parameters)->kind,
				 REQUEST_NONE);
		assert_string_equal(call.error, table[i].error);
		assert_string_equal(last_reply_string(&call, "outcome"), table[i].answer);
	}
}

static bool is_busy(const char *method, const char *parameters)
{
	return !call_command_method(method, parameters)->kind &&
	       strcmp(last_reply_string(&call, "outcome"), "busy") == 0;
}

/*
 * With the option "idle", a command is rejected while another operation is in progress, or if
 * another operation begins before the command reaches the core.
 */
API_TEST(idle_option_rejects_when_busy)
{
	assert_int_equal(call_command_method("GroupMove", "{'group':'web','idle':true}")->value,
			 100 + REQUEST_GROUP_MOVE);
	/* ClusterStart carries no precondition, because the state of stopped nodes is unknown. */
	assert_int_equal(call_command_method("ClusterStart", "{'idle':true}")->value, 0);
	assert_int_equal(fake_core.posted.request.kind, REQUEST_CLUSTER_START);
	web->desired.stopped[0] = 1 << EXEC1; /* exec1 should be stopped, but still runs. */
	assert_true(is_busy("ResourceStop", "{'resource':'exec1','idle':true}"));
	assert_string_equal(last_reply_string(&call, "message"),
			    "resource exec1: another operation is in progress");
	assert_int_equal(
		call_command_method("ResourceStop", "{'resource':'fip1','idle':true}")->kind,
		REQUEST_RESOURCE_STOP);
	fake_core.resource[FIP1][0] = RESOURCE_STARTING;
	assert_true(is_busy("ResourceStop", "{'resource':'fip1','idle':true}"));
	web->desired.owner = 1;
	assert_true(is_busy("GroupStop", "{'group':'web','idle':true}"));
	fake_core.peer[2].phase = NODE_MODE_STOPPING;
	assert_true(is_busy("ClusterStop", "{'idle':true}"));
}

/*
 * A temporary node stop or simulated monitor failure is undone when the client that requested it
 * disconnects.
 */
API_TEST(fault_is_undone_on_disconnect)
{
	static const struct {
		const char *method, *parameters;
		enum request_kind made, ended;
	} table[] = {
		{"NodeStop", "{'node':'n1','while_connected':true}", REQUEST_NODE_STOP,
		 REQUEST_NODE_START},
		{"MonitorFail", "{'monitor':'http','node':'n1','while_connected':true}",
		 REQUEST_MONITOR_FAIL, REQUEST_MONITOR_UNFAIL},
	};

	for (size_t i = 0; i < COUNT(table); i++) {
		assert_int_equal(call_command_method(table[i].method, table[i].parameters)->kind,
				 table[i].made);
		assert_int_equal(fault_inject_has_stopped_node(&api), i == 0);
		fault_inject_undo_abandoned(&api, q.now);
		assert_int_equal(fake_core.posted.request.kind, table[i].made);
		fault_inject_on_disconnect(&api, &call);
		fault_inject_undo_abandoned(&api, q.now);
		assert_int_equal(fake_core.posted.request.kind, table[i].ended);
		assert_int_equal(fake_core.posted.request.target, 0);
		fault_inject_on_core_result(&api, fake_core.posted.request.token, REPLY_NO_QUORUM);
		fake_core.posted.request.kind = REQUEST_NONE;
		fault_inject_undo_abandoned(&api, ha_time_add(q.now, 2 * USEC_PER_SEC));
		/* The undo command is sent again. */
		assert_int_equal(fake_core.posted.request.kind, table[i].ended);
		fault_inject_on_core_result(&api, fake_core.posted.request.token, REPLY_ACCEPTED);
		assert_int_equal(api.injections[0].undo, REQUEST_NONE);
	}
}

/* ---- progress of a command ---- */

static struct tracked_command followed;

/*
 * Advances the clock by `seconds` and checks the outcome and progress text of the current command.
 */
static void expect_progress_after(unsigned int seconds, enum command_outcome wanted,
				  const char *part)
{
	char text[COMMAND_TEXT_SIZE] = "";
	enum command_outcome outcome;

	q.now = ha_time_add(q.now, seconds * USEC_PER_SEC);
	outcome = command_evaluate_progress(&q, &followed, text);
	if (outcome != wanted || !strstr(text, part))
		fail_msg("kind %d: outcome %d, %s; not %d, %s", followed.kind, (int)outcome, text,
			 (int)wanted, part);
}

/*
 * Checks the outcome and progress text that a client waiting for this command gets in the current
 * cluster state.
 */
#define EXPECT_PROGRESS(kind_, target_, outcome, part)                \
	(followed = (struct tracked_command){.kind = REQUEST_##kind_, \
					     .target = target_,       \
					     .code = REPLY_ACCEPTED,  \
					     .id = own_request,       \
					     .ratio = 3},             \
	 expect_progress_after(0, OUTCOME_##outcome, part))

static void set_web_state(enum group_state state, uint8_t current)
{
	web->state = (uint8_t)state;
	web->current = current;
}

static void set_n2_state(enum peer_state state, enum node_mode mode)
{
	n2->state = (uint8_t)state;
	n2->mode = (uint8_t)mode;
}

API_TEST(progress_of_online_group)
{
	EXPECT_PROGRESS(GROUP_START, ANY, DONE, "web is online on n1");
	EXPECT_PROGRESS(GROUP_START, 1, FAILED, "web is online on n1, not on n2");
	EXPECT_PROGRESS(GROUP_STOP, ANY, RUNNING, "web is online on n1");
	EXPECT_PROGRESS(RESOURCE_START, ANY, DONE, "fip1 is online on n1");
	EXPECT_PROGRESS(RESOURCE_START, 1, FAILED, "fip1 is online on n1");
	web->desired.target = 1;
	EXPECT_PROGRESS(GROUP_START, 1, RUNNING, "web is online on n1");
	EXPECT_PROGRESS(GROUP_MOVE, ANY, RUNNING, "web is online on n1");
	web->desired.target = NODE_NONE;
	EXPECT_PROGRESS(GROUP_MOVE, ANY, FAILED,
			"did not start on another node and is online on n1 again");
	web->failed_on = node_bit(1);
	EXPECT_PROGRESS(GROUP_START, 1, FAILED, "web failed on n2 and is online on n1: the cause");
	EXPECT_PROGRESS(RESOURCE_START, 1, FAILED, "fip1 is online on n1");
	fake_core.self.quorate = false;
	EXPECT_PROGRESS(GROUP_START, ANY, RUNNING, "waiting: node n1 has no quorum");
	fake_core.self.mode = NODE_MODE_STOPPED;
	EXPECT_PROGRESS(GROUP_START, ANY, FAILED, "n1 has left the cluster");
}

API_TEST(progress_of_group_not_online)
{
	set_web_state(GROUP_STARTING, 1);
	EXPECT_PROGRESS(GROUP_START, ANY, RUNNING, "web is starting on n2");
	set_web_state(GROUP_STOP_FAILED, 1);
	EXPECT_PROGRESS(GROUP_START, ANY, FAILED, "did not stop on n2");
	EXPECT_PROGRESS(GROUP_STOP, ANY, FAILED, "stop-failed on n2");
	set_web_state(GROUP_OFFLINE, NODE_NONE);
	EXPECT_PROGRESS(GROUP_STOP, ANY, DONE, "web is offline");
	EXPECT_PROGRESS(RESOURCE_START, ANY, RUNNING, "fip1 is offline");
	web->failed = true;
	EXPECT_PROGRESS(GROUP_START, ANY, FAILED, "failed on every available node");
	EXPECT_PROGRESS(RESOURCE_START, ANY, FAILED, "web is offline");
	web->failed = false;
	web->blocked = GROUP_BLOCK_LIMIT;
	EXPECT_PROGRESS(GROUP_START, ANY, FAILED, "failed over too often");
	web->blocked = GROUP_BLOCK_SUSPENDED;
	EXPECT_PROGRESS(GROUP_START, ANY, RUNNING, "maintenance mode");
	web->blocked = GROUP_BLOCK_WAIT;
	web->waits_for = DB;
	EXPECT_PROGRESS(GROUP_START, ANY, RUNNING, "it waits for group db");
}

/* A later command supersedes an earlier one only if it asks for a different state. */
API_TEST(later_command_supersedes)
{
	web->desired.request = later_request;
	EXPECT_PROGRESS(GROUP_START, ANY, DONE, "web is online on n1");
	EXPECT_PROGRESS(GROUP_STOP, ANY, REPLACED, LATER);
	EXPECT_PROGRESS(RESOURCE_START, ANY, DONE, "fip1 is online on n1");
	EXPECT_PROGRESS(RESOURCE_STOP, ANY, REPLACED, LATER);
	web->desired.target = 2;
	EXPECT_PROGRESS(GROUP_START, 1, REPLACED, LATER);
	EXPECT_PROGRESS(GROUP_MOVE, 2, RUNNING, "web is online on n1");
	web->desired.target_state = TARGET_OFFLINE;
	EXPECT_PROGRESS(GROUP_START, ANY, REPLACED, LATER);
	EXPECT_PROGRESS(RESOURCE_START, ANY, REPLACED, LATER);
}

API_TEST(progress_of_resource_commands)
{
	fake_core.resource[FIP1][0] = RESOURCE_STOPPING;
	EXPECT_PROGRESS(RESOURCE_STOP, ANY, RUNNING, "fip1 is stopping");
	fake_core.resource[FIP1][0] = RESOURCE_STOP_FAILED;
	EXPECT_PROGRESS(RESOURCE_STOP, ANY, FAILED, "stop-failed on n1");
	fake_core.resource[FIP1][0] = RESOURCE_OFFLINE;
	EXPECT_PROGRESS(RESOURCE_START, ANY, RUNNING, "fip1 is offline on n1");
	EXPECT_PROGRESS(RESOURCE_STOP, ANY, DONE, "fip1 is offline");
	/* The last report of a node that has left the view is ignored. */
	fake_core.resource[FIP1][1] = RESOURCE_ONLINE;
	fake_core.self.view.members = 5;
	EXPECT_PROGRESS(RESOURCE_STOP, ANY, DONE, "fip1 is offline");
}

API_TEST(progress_of_node_commands)
{
	EXPECT_PROGRESS(NODE_START, 1, DONE, "node n2 is online");
	EXPECT_PROGRESS(CLUSTER_START, ANY, DONE, "are online");
	set_n2_state(PEER_MISMATCH, NODE_MODE_ONLINE);
	EXPECT_PROGRESS(NODE_START, 1, FAILED, "holdfast config diff n2");
	set_n2_state(PEER_UNREACHABLE, NODE_MODE_STOPPING);
	EXPECT_PROGRESS(NODE_REBOOT, 1, FAILED, "unreachable before it had stopped");
	EXPECT_PROGRESS(NODE_START, 1, FAILED, "unreachable before it had joined");
	EXPECT_PROGRESS(FENCE_CONFIRM, 1, DONE, "n2 is");
	set_n2_state(PEER_MEMBER, NODE_MODE_STOPPING);
	EXPECT_PROGRESS(NODE_SHUTDOWN, 1, RUNNING, "n2 is stopping");
	fake_core.resource[EXEC1][1] = RESOURCE_STOP_FAILED;
	EXPECT_PROGRESS(NODE_STOP, 1, FAILED, "group web did not stop on n2");
	EXPECT_PROGRESS(CLUSTER_STOP, ANY, FAILED, "group web did not stop on n2");

	reset_to_healthy_cluster();
	n2->phase = NODE_MODE_ONLINE;
	n2->last_request = later_request;
	EXPECT_PROGRESS(NODE_STOP, 1, REPLACED, LATER);

	reset_to_healthy_cluster();
	set_n2_state(PEER_LEFT, NODE_MODE_STOPPED);
	EXPECT_PROGRESS(NODE_START, 1, RUNNING, "n2 is stopped, not a member");
	EXPECT_PROGRESS(NODE_STOP, 1, DONE, "n2 is stopped, not a member");
	EXPECT_PROGRESS(CLUSTER_START, ANY, RUNNING, "waiting for n2");
	EXPECT_PROGRESS(CLUSTER_REBOOT, ANY, RUNNING, "waiting for n1, n3");
	fake_core.peer[0].mode = NODE_MODE_STOPPED; /* This node still sees itself as a member. */
	fake_core.peer[2].state = PEER_UNREACHABLE;
	EXPECT_PROGRESS(CLUSTER_STOP, ANY, DONE, "have stopped");
}

API_TEST(progress_of_cluster_commands)
{
	EXPECT_PROGRESS(CLUSTER_SUSPEND, ANY, RUNNING, "mode is off");
	EXPECT_PROGRESS(CLUSTER_RESUME, ANY, DONE, "mode is off");
	EXPECT_PROGRESS(RATIO_SET, ANY, RUNNING, "configured values");
	EXPECT_PROGRESS(RATIO_RESET, ANY, DONE, "configured values");
	fake_core.cluster.desired.ratio = 3;
	fake_core.cluster.ratio_left_us = 125 * USEC_PER_SEC;
	EXPECT_PROGRESS(RATIO_SET, ANY, DONE, "multiplied by 3 for 2.1 min");
	EXPECT_PROGRESS(RATIO_RESET, ANY, RUNNING, "multiplied by 3");
	fake_core.cluster.desired.request = later_request;
	EXPECT_PROGRESS(CLUSTER_SUSPEND, ANY, REPLACED, LATER);
	fake_core.cluster.desired.mode = CLUSTER_SUSPENDED;
	EXPECT_PROGRESS(CLUSTER_SUSPEND, ANY, DONE, "mode is on");
}

API_TEST(progress_of_monitor_commands)
{
	EXPECT_PROGRESS(MONITOR_UNFAIL, ANY, DONE, "done on");
	fake_core.monitor.desired.failing = node_bit(1);
	EXPECT_PROGRESS(MONITOR_FAIL, 1, DONE, "done on");
	EXPECT_PROGRESS(MONITOR_FAIL, ANY, RUNNING, "waiting for n1, n3");
	EXPECT_PROGRESS(MONITOR_UNFAIL, ANY, RUNNING, "waiting for n2");
	fake_core.monitor.on[1].status = MONITOR_SUSPENDED;
	EXPECT_PROGRESS(MONITOR_SUSPEND, ANY, RUNNING, "waiting for n1, n3");
	EXPECT_PROGRESS(MONITOR_SUSPEND, 1, DONE, "done on n2");
	EXPECT_PROGRESS(MONITOR_RESUME, ANY, RUNNING, "waiting for n2");
	fake_core.monitor.desired.request = later_request;
	EXPECT_PROGRESS(MONITOR_SUSPEND, 0, REPLACED, LATER);
	fake_core.monitor.on[0].status = MONITOR_SUSPENDED;
	fake_core.monitor.on[2].status = MONITOR_UNUSED;
	EXPECT_PROGRESS(MONITOR_SUSPEND, ANY, DONE, "done on every node");
}

/*
 * holdfastd is killed while its node is stopping. The restarted daemon does not know about the stop
 * command. The command must therefore fail, or the client would wait forever.
 */
API_TEST(node_stop_fails_if_daemon_restarts)
{
	n2->phase = NODE_MODE_STOPPING;
	EXPECT_PROGRESS(NODE_STOP, 1, RUNNING, "");
	n2->phase = NODE_MODE_ONLINE;
	expect_progress_after(10, OUTCOME_RUNNING, "");
	expect_progress_after(4, OUTCOME_FAILED,
			      "holdfastd on n2 restarted before the stop was complete");
}

/* A failed start ends the command, unless the start is retried. */
API_TEST(stuck_start_is_reported_as_failed)
{
	set_web_state(GROUP_STARTING, 0);
	fake_core.resource[FIP1][0] = RESOURCE_START_FAILED;
	fake_core.resource[EXEC1][0] = RESOURCE_STARTING;
	EXPECT_PROGRESS(GROUP_START, ANY, RUNNING, "");
	expect_progress_after(10, OUTCOME_RUNNING, "");
	fake_core.resource[EXEC1][0] = RESOURCE_OFFLINE;
	expect_progress_after(0, OUTCOME_RUNNING, "");
	fake_core.resource[FIP1][0] = RESOURCE_STARTING; /* The start is retried. */
	expect_progress_after(2, OUTCOME_RUNNING, "");
	fake_core.resource[FIP1][0] = RESOURCE_START_FAILED;
	expect_progress_after(2, OUTCOME_RUNNING, "");
	expect_progress_after(4, OUTCOME_FAILED, "resource fip1 did not start on n1");
	set_web_state(GROUP_OFFLINE, NODE_NONE);
	/*
	 * The command also fails if the group is blocked and no running operation will unblock it.
	 */
	web->blocked = GROUP_BLOCK_SUSPENDED;
	EXPECT_PROGRESS(GROUP_START, ANY, RUNNING, "");
	expect_progress_after(4, OUTCOME_FAILED, "group web is offline: maintenance mode is on");
}

/* ---- waiting clients ---- */

static void stop_web(void)
{
	set_web_state(GROUP_OFFLINE, NODE_NONE);
}

static void fence_n2(void)
{
	n2->down_confirmation = DOWN_FENCED;
}

static void change_config(void)
{
	api_on_config_change(&api);
}

/* Lets a client wait for web to stop. The wait must not end before `meanwhile` has run. */
static void wait_for_web_stop(void (*meanwhile)(void))
{
	struct command c = make_command(REQUEST_GROUP_STOP, ANY);

	c.wait = true;
	fake_manager.meanwhile = meanwhile;
	(void)message_for_reply(c, REPLY_ACCEPTED);
	assert_int_equal(fake_manager.waits, 5);
}

/* Progress is sent only when it changes. */
API_TEST(progress_sent_only_on_change)
{
	set_web_state(GROUP_STOPPING, 0);
	wait_for_web_stop(stop_web);
	assert_int_equal(call.n_more, 1);
	assert_json_has(replies, "{'0.progress': 'group web is stopping on n1'}");
	assert_json_has(call.last, "{'done': true, 'failed': false}");
}

/*
 * A group stop is not complete while the node on which the group ran is unreachable, even though no
 * reachable node runs the group.
 */
API_TEST(stop_waits_for_unreachable_node)
{
	stop_web();
	set_n2_state(PEER_UNREACHABLE, NODE_MODE_STOPPING);
	fake_core.self.view.members = 5;
	followed = (struct tracked_command){.kind = REQUEST_GROUP_STOP, .target = ANY, .from = 1};
	expect_progress_after(
		0, OUTCOME_RUNNING,
		"group web may still run on n2, which is unreachable and not confirmed off");
	expect_progress_after(11, OUTCOME_FAILED, "");
	/* The stop also waits if the node was lost before the command. */
	wait_for_web_stop(fence_n2);
	assert_json_has(call.last, "{'done': true}");
	expect_progress_after(0, OUTCOME_DONE, "");
}

/*
 * If a second command supersedes a command that is still in progress, the client of the first
 * command is told so.
 */
API_TEST(superseded_command_is_reported)
{
	const struct command start = make_command(REQUEST_GROUP_START, 1);
	ha_time begun = clock_boottime();

	assert_string_equal(message_for_reply(start, REPLY_ACCEPTED), "");
	assert_string_equal(last_reply_string(&call, "outcome"), "accepted");
	assert_true(ha_time_since(clock_boottime(), begun) >= 50 * USEC_PER_MSEC);
	web->desired.request = later_request;
	web->desired.target = 2;
	assert_string_equal(message_for_reply(start, REPLY_ACCEPTED), "group web: " LATER);
	assert_string_equal(last_reply_string(&call, "outcome"), "busy");

	reset_to_healthy_cluster();
	stop_web();
	web->blocked = GROUP_BLOCK_SUSPENDED; /* The reply says that the start is blocked. */
	(void)message_for_reply(make_command(REQUEST_GROUP_START, ANY), REPLY_ACCEPTED);
	assert_json_has(call.last, "{'outcome': 'accepted', "
				   "'progress': 'group web is offline: maintenance mode is on'}");

	fake_manager.call = NULL;
	(void)message_for_reply(make_command(REQUEST_NODE_STOP, 0), REPLY_ACCEPTED);
	/* The manager is bypassed, because this daemon may be the one that exits. */
	assert_null(fake_manager.call);
}

/*
 * After a configuration change the progress of a command cannot be tracked, but the core's replies
 * are still delivered.
 */
API_TEST(config_change_ends_waiting)
{
	struct varlink_call open, renumbered;

	set_web_state(GROUP_STOPPING, 0);
	wait_for_web_stop(change_config);
	assert_json_has(call.last, "{'failed': true}");
	submit_command(&renumbered, make_command(REQUEST_GROUP_START, ANY));
	submit_command(&open, make_command(REQUEST_CLUSTER_SUSPEND, ANY));
	api.shm->monitors[0].wall_us = 1;
	change_config();
	assert_string_equal(last_reply_string(&renumbered, "outcome"), "timeout");
	assert_int_equal(api.shm->monitors[0].wall_us, 0);
	assert_false(open.ended);
	send_core_reply(REPLY_BUSY);
	assert_string_equal(last_reply_string(&open, "outcome"), "busy");
}
