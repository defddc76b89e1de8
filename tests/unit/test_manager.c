/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests queries that pass through the daemon's socket to the real holdfast-manager, which replies
 * to the client. Also tests the manager's copies of the daemon's memory. Scheduling and failures
 * are tested in tests/unit/test_manager_client.c.
 */
#include "include/ipc/admin.h"
#include "lib/status/event_names.h"
#include "tests/unit/as_root.h"
#include "tests/unit/api_fixture.h"
#include "tests/unit/varlink_fixture.h"
#include "tests/unit/fake.h"
#include "tests/unit/context_fixture.h"

#include <sys/mman.h>

#define N_CLIENTS 8 /* more clients than one queue serves at a time */

static struct context_fixture agent_fixture;
static struct daemon_context *const host = &agent_fixture.host;
static struct fixture f;
static struct raw client;
static sd_event_source *timer;
static uint8_t *memory; /* shared mapping of the core state */
static uint64_t first_event_number;

/* ---- the daemon ---- */

static char config_text[2048];

static struct config *load_config_text(const char *text)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;

	assert_int_equal(config_load_text("test", text, &config, report), 0);
	return config;
}

static struct config *make_config(void)
{
	(void)snprintf(
		config_text, sizeof config_text,
		"cluster = { name = \"c\"; };\n"
		"agent = { run_directory = \"%s\"; socket = \"%s\"; };\n"
		"nodes = ( { name = \"n1\"; links = [ \"192.0.2.1\" ]; },\n"
		"	{ name = \"n2\"; links = [ \"192.0.2.2\" ]; },\n"
		"	{ name = \"n3\"; links = [ \"192.0.2.3\" ]; } );\n"
		"groups = ( { name = \"empty\"; }, { name = \"web\";\n"
		"	accept_split_brain_risk = true; resources = (\n"
		"	{ type = \"ocf\"; name = \"r1\"; agent = \"heartbeat:redis\";\n"
		"	  parameters = { note = \"hush1\"; }; },\n"
		"	{ type = \"exec\"; name = \"r3\"; start = [ \"/bin/a\", \"hush2\" ];\n"
		"	  stop = [ \"/bin/a\", \"hush3\" ]; } ); } );\n"
		"monitors = ( { name = \"u\"; type = \"http\";\n"
		"	  url = \"http://192.0.2.9/?a=hush4\"; },\n"
		"	{ name = \"s\"; type = \"script\"; command = [ \"/bin/a\", \"hush5\" ];\n"
		"	  before_final = [ \"/bin/a\", \"hush6\" ]; } );\n",
		directory, path);
	return load_config_text(config_text);
}

static const char *lookup_event_name(void *, enum event_name_kind kind, uint16_t index)
{
	const struct event_names names = config_event_names(host->config);

	return kind == NAMED_VOLUME ? "data" : event_resolve_object_name(&names, kind, index);
}

/*
 * Appends the events of a failover: n2 becomes unreachable and the group web moves. One event names
 * a volume that no longer exists.
 */
static void append_failover_events(void)
{
	static const struct event events[] = {
		{.id = EVENT_VOLUME_IN_SYNC, .at = {1000000}},
		{.id = EVENT_NODE_UNREACHABLE, .node = 1, .at = {2000000}},
		{.id = EVENT_FENCE_STARTED, .node = 1, .at = {2100000}},
		{.id = EVENT_GROUP_PLACED, .node = 2, .at = {2300000}, .arg = {CAUSE_FAILOVER, 1}},
	};

	for (const struct event *e = events; e < events + COUNT(events); e++) {
		struct event_record record = {.event = *e,
					      .origin_incarnation = 1,
					      .wall_us = e->at.us,
					      .local_wall_us = e->at.us};

		record.event.group = e->id == EVENT_GROUP_PLACED ? 1 : UINT16_MAX;
		record.event.resource = UINT16_MAX;
		event_names_store(&record, &(struct event_names){.name = lookup_event_name});
		(void)store_append_event(api.store, &record);
	}
}

static void create_shared_core(void)
{
	static struct core_config config;
	struct core *core;

	config_to_core(host->config, 0, &config);
	assert_int_equal(core_new(&config, NULL, NULL, clock_boottime(), &core), 0);
	api.core_fd = memfd_create("core", MFD_CLOEXEC);
	assert_int_equal(ftruncate(api.core_fd, (off_t)(MANAGER_CORE_OFFSET + core_state_size())),
			 0);
	memory = mmap(NULL, core_state_size(), PROT_READ | PROT_WRITE, MAP_SHARED, api.core_fd,
		      MANAGER_CORE_OFFSET);
	host->core = core_move_to_memory(core, memory);
}

static int on_timer(sd_event_source *source, uint64_t, void *)
{
	manager_dispatch(api.manager, clock_boottime());
	return sd_event_source_set_time_relative(source, 10 * USEC_PER_MSEC);
}

static int setup(void **)
{
	const struct store_config store = {.directory = directory, .ring_records = 256};
	static struct durable_state durable;
	char error[STORE_ERROR_SIZE];

	agent_fixture = (struct context_fixture){.host.config_text = config_text};
	context_fixture_init(&agent_fixture, make_config());
	init_idle_api(host);
	create_shared_core();
	if (store_new(&store, &api.store, &durable, error) < 0)
		fail_msg("%s", error);
	first_event_number = store_next_event_number(api.store);
	append_failover_events();
	assert_int_equal(api_start(&api), 0);
	assert_true(sd_event_add_time(host->event, &timer, CLOCK_BOOTTIME, 0, 1, on_timer, NULL) >=
		    0);
	assert_true(sd_event_source_set_enabled(timer, SD_EVENT_ON) >= 0);
	f = (struct fixture){.event = host->event, .server = api.ctl};
	client = raw_connect();
	return 0;
}

static int teardown(void **)
{
	static const char *const files[] = {EVENTS_FILE, STORE_LOCK_FILE, STATE_FILE,
					    "agent.sock.problems"};
	_cleanup_close_ int dir_fd = open(directory, O_PATH | O_CLOEXEC);

	raw_close(&client);
	api_stop(&api);
	api.store = store_free(api.store, TEST_TIMEOUT_US);
	timer = sd_event_source_unref(timer);
	(void)munmap(TAKE_PTR(host->core), core_state_size());
	(void)close(api.core_fd);
	context_fixture_done(&agent_fixture);
	(void)config_free(host->config);
	for (size_t i = 0; i < COUNT(files); i++)
		(void)unlinkat(dir_fd, files[i], 0);
	return 0;
}

/* ---- clients ---- */

/*
 * Sends a method call. `parameters` is passed to json_from_text(). `flag` is "more", "oneway" or
 * NULL.
 */
static void send_call(struct raw *conn, const char *method, const char *parameters,
		      const char *flag)
{
	json_t *json =
		json_pack("{s:s+, s:o, s:b}", "method", VARLINK_INTERFACE, method, "parameters",
			  json_from_text(parameters), flag ?: "more", flag != NULL);
	_cleanup_free_ char *text = json_dumps(json, JSON_COMPACT);

	json_decref(json);
	raw_send_text(&f, conn, text);
}

/* Waits for the next reply and returns it. The reply is valid until the next call. */
static const json_t *next_reply(struct raw *conn)
{
	static json_t *reply;

	json_decref(reply);
	reply = raw_next_reply(&f, conn);
	assert_non_null(reply);
	return reply;
}

/*
 * Calls `method` and asserts that the reply contains all of `parts`. Returns the reply as text with
 * single instead of double quotes, valid until the next call.
 */
static const char *call_and_expect(const char *method, const char *parameters,
				   const char *const parts[])
{
	static char *text;

	send_call(&client, method, parameters, NULL);
	free(text);
	text = json_dumps(next_reply(&client), JSON_COMPACT);
	for (char *c = text; (c = strchr(c, '"'));)
		*c = '\'';
	for (; *parts; parts++)
		if (!strstr(text, *parts))
			fail_msg("%s\nhas no %s", text, *parts);
	return text;
}

#define CALL_AND_EXPECT(method, parameters, ...) \
	call_and_expect(method, parameters, (const char *const[]){__VA_ARGS__, NULL})

/* ---- replies ---- */

TEST(manager_replies_to_queries, setup, teardown)
{
	CALL_AND_EXPECT("Explain", "{'group':'web'}",
			"'title':'group web failed over from n2 to n3", "'waits':['",
			"'name':'group-placed'");
	CALL_AND_EXPECT("Explain", "{}", "group web failed over");
	CALL_AND_EXPECT("Explain", "{'group':'empty'}", "no failover has been recorded",
			"'waits':['");
	CALL_AND_EXPECT("Explain", "{'group':'none'}", "io.holdfast.Agent.NoSuchGroup", "'none'");
	CALL_AND_EXPECT("Explain", "{'group':''}", "io.holdfast.Agent.NoSuchGroup");
	CALL_AND_EXPECT("Explain", "{'group':1}", "org.varlink.service.InvalidParameter", "group");
	CALL_AND_EXPECT("Explain", "{'number':-1}", "org.varlink.service.InvalidParameter",
			"number");
	CALL_AND_EXPECT("Explain", "{'number':99}", "io.holdfast.Agent.NoSuchEvent", "99");
	CALL_AND_EXPECT("GetFailovers", "{}", "'failovers':[{", "'group':'web','planned':false",
			"'origin':'n1'");
	CALL_AND_EXPECT("GetStatus", "{}", "'cluster':'c'", "'quorate':false", "'name':'r3'");
	CALL_AND_EXPECT("VolumeDelete", "{'volume':'data'}", "NoSuchVolume");
}

/*
 * Compares the event numbers in the next reply with a list such as "1 2 3". The suffix " and
 * others" means that events were omitted.
 */
static void expect_events(struct raw *conn, const char *expected)
{
	const json_t *parameters = json_at(next_reply(conn), "parameters"), *event;
	char actual[256] = "";
	size_t i, n = 0;

	json_array_foreach (json_at(parameters, "events"), i, event)
		n += (size_t)snprintf(actual + n, sizeof actual - n, "%s%d", n ? " " : "",
				      (int)json_integer_value(json_at(event, "number")) -
					      (int)first_event_number);
	if (json_is_true(json_at(parameters, "truncated")))
		(void)snprintf(actual + n, sizeof actual - n, " and others");
	assert_string_equal(actual, expected);
}

TEST(get_events_ranges, setup, teardown)
{
	static const struct {
		unsigned int limit;
		const char *from; /* NULL: the newest events */
		int number;
		const char *wanted;
	} cases[] = {
		{9, NULL, 0, "0 1 2 3"},	 {2, NULL, 0, "2 3 and others"},
		{0, NULL, 0, " and others"},	 {2, "before", 3, "1 2 and others"},
		{2, "before", 2, "0 1"},	 {9, "before", 0, ""},
		{9, "since", -1, "0 1 2 3"},	 {9, "since", 1, "2 3"},
		{1, "since", 0, "1 and others"}, {9, "since", 3, ""},
		{9, "since", 1000000, ""},
	};
	char text[100];

	for (size_t i = 0; i < COUNT(cases); i++) {
		(void)snprintf(
			text, sizeof text, cases[i].from ? "{'limit':%u,'%s':%d}" : "{'limit':%u}",
			cases[i].limit, cases[i].from, (int)first_event_number + cases[i].number);
		send_call(&client, "GetEvents", text, NULL);
		expect_events(&client, cases[i].wanted);
	}
	CALL_AND_EXPECT("GetEvents", "{'follow':true}", "InvalidParameter", "follow");
	CALL_AND_EXPECT("GetEvents", "{'limit':-1}", "InvalidParameter", "limit");
}

/*
 * Clients that follow events occupy no query slot, and keep receiving events after the manager has
 * been terminated. A new manager answers further queries.
 */
TEST(event_followers_survive_manager_exit, setup, teardown)
{
	struct raw followers[N_CLIENTS];

	for (unsigned int i = 0; i < N_CLIENTS; i++) {
		followers[i] = raw_connect();
		send_call(&followers[i], "GetEvents", "{'follow':true,'limit':1}", "more");
		expect_events(&followers[i], "3");
	}
	CALL_AND_EXPECT("Explain", "{}", "group web failed over");
	proc_job_abort(host->jobs, 1); /* the manager is the only job */
	while (agent_fixture.n_events == 0)
		run_once(&f);
	assert_int_equal(agent_fixture.events[0].id, EVENT_MANAGER_EXITED);
	append_failover_events();
	store_wake_event_readers(api.store);
	for (unsigned int i = 0; i < N_CLIENTS; i++) {
		expect_events(&followers[i], "4 5 6 7");
		raw_close(&followers[i]);
	}
	run_until_clients(&f, 1);
	CALL_AND_EXPECT("Explain", "{}", "group web failed over");
}

TEST(get_settings, setup, teardown)
{
	CALL_AND_EXPECT("GetSettings", "{'kind':'monitor'}", "'name':'u'", "'name':'s'", "hush4");
	CALL_AND_EXPECT("GetSettings", "{'kind':'group','name':'web'}", "[{'name':'web'",
			"failback");
	CALL_AND_EXPECT("GetSettings", "{'kind':'cluster','name':'x'}", "'objects':[{");
	CALL_AND_EXPECT("GetSettings", "{'kind':'group','name':'x'}", "NoSuchGroup", "'group':'x'");
	CALL_AND_EXPECT("GetSettings", "{'kind':'group','name':1}", "InvalidParameter", "name");
	CALL_AND_EXPECT("GetSettings", "{'kind':'x'}", "InvalidParameter", "kind");
}

/* Returns the text from GetConfig, and asserts that the reply's flag equals `hidden`. */
static const char *get_config(bool hidden)
{
	const json_t *reply;

	send_call(&client, "GetConfig", "{}", NULL);
	reply = next_reply(&client);
	assert_int_equal(json_is_true(json_at(reply, "parameters.hidden")), hidden);
	return json_string_value(json_at(reply, "parameters.text"));
}

/*
 * Values that could be secrets are hidden from clients without permission to change the
 * configuration. The redacted text must still be a valid configuration, because `holdfast simulate`
 * reads it.
 */
TEST(secrets_are_hidden_from_non_admins, setup, teardown)
{
	_cleanup_free_ char *full_text = config_print(host->config);
	const char *text = get_config(false);

	assert_string_equal(text, full_text);
	for (char c = '1'; c <= '6'; c++)
		assert_non_null(strstr(text, (char[]){'h', 'u', 's', 'h', c, '\0'}));
	CALL_AND_EXPECT("DropPrivileges", "{'access':'operate','origin':'n9','uid':7}", "{}");
	text = get_config(true);
	assert_null(strstr(text, "hush"));
	(void)config_free(load_config_text(text));
	assert_null(strstr(CALL_AND_EXPECT("GetSettings", "{'kind':'resource'}", "r3"), "hush"));
}

/* Clients that do not read their replies must not delay other clients. */
/* ---- operators ---- */

static void become_operator(void)
{
	CALL_AND_EXPECT("DropPrivileges", "{'access':'operate','origin':'n9','uid':7}", "{}");
}

TEST(operator_cannot_pair_sites, setup, teardown)
{
	CALL_AND_EXPECT("SiteComplete", "{'key':'x'}", "KeyRefused");
	become_operator();
	CALL_AND_EXPECT("SiteComplete", "{'key':'x'}", "only an administrator may pair sites");
}

/* The proxy makes the first call of a forwarded connection, and the user makes the second. */
TEST(operator_cannot_replace_the_login_name, setup, teardown)
{
	become_operator();
	CALL_AND_EXPECT("SetLogin", "{'name':'alice'}", "{}");
	CALL_AND_EXPECT("SetLogin", "{'name':'root'}", "PermissionDenied");
}

static char log_user[16]; /* the user as whom the latest script was to open its log file */

__typeof__(proc_job_start) __real_proc_job_start;

FAKE(int, proc_job_start)
(struct proc_jobs *jobs, const struct proc_program *program, proc_done_fn *done, void *userdata)
{
	if (!program->name || strcmp(program->name, "check") != 0)
		return __real_proc_job_start(jobs, program, done, userdata);
	(void)snprintf(log_user, sizeof log_user, "%s", program->argv[4]);
	return -EAGAIN;
}

TEST(operator_cannot_write_a_log_file_as_root, setup, teardown)
{
	static const char parameters[] = "{'script':'check','log':'/nonexistent/log'}";

	CALL_AND_EXPECT("ScriptRun", parameters, "not-run");
	assert_string_equal(log_user, SCRIPT_LOG_ROOT);
	become_operator();
	CALL_AND_EXPECT("ScriptRun", parameters, "not-run");
	assert_string_equal(log_user, SCRIPT_LOG_NOBODY);
}

/* ---- slow and one-way clients ---- */

TEST(slow_clients_block_no_others, setup, teardown)
{
	struct raw slow[N_CLIENTS];

	for (unsigned int i = 0; i < N_CLIENTS; i++) {
		slow[i] = raw_connect();
		for (unsigned int k = 0; k < 300; k++)
			send_call(&slow[i], "Explain", "{}", NULL);
	}
	CALL_AND_EXPECT("Explain", "{}", "group web failed over");
	for (unsigned int i = 0; i < N_CLIENTS; i++)
		raw_close(&slow[i]);
	run_until_clients(&f, 1);
}

/* A one-way call gets no reply, whether it is a query or a rejected command. */
TEST(oneway_calls_get_no_reply, setup, teardown)
{
	send_call(&client, "GetFailovers", "{}", "oneway");
	send_call(&client, "VolumeDelete", "{'volume':'data'}", "oneway");
	CALL_AND_EXPECT("Explain", "{}", "group web failed over");
}

/* ---- state copies (agent/manager/state_copy.c); a child process acts as the daemon ---- */

#define ITERATIONS	  1500
#define CONFIG_ITERATIONS 100 /* iterations between configuration changes */

FAKE(void, health_input_collect)(const struct request_context *)
{
}

FAKE(uint64_t, agent_conn_send)(struct manager_msg)
{
	/*
	 * Sleep instead of sending a request, because the child process rewrites the snapshot
	 * continuously.
	 */
	return (uint64_t)usleep(100);
}

/*
 * Fills the core state and the status snapshot with the iteration number. The cluster name is one
 * letter that advances with each configuration, and is also the first byte of the core state.
 */
static void simulate_loop_iteration(unsigned int iteration)
{
	char *name = strchr(config_text, '"') + 1, number[16];

	status_shm_lock_core(api.shm, clock_boottime());
	if (iteration % CONFIG_ITERATIONS == 0) {
		++*name;
		status_shm_on_config_change(&api);
	}
	memset(memory, (int)iteration, core_state_size());
	memory[0] = (uint8_t)*name;
	status_shm_unlock_core(api.shm, HA_TIME_NEVER);
	(void)snprintf(number, sizeof number, "%u", iteration);
	api.late_us_max = iteration;
	for (warnings.n = 0; warnings.n < WARNINGS_MAX;)
		warnings.text[warnings.n++] = number;
	status_shm_write(&api, false);
	warnings.n = 0;
}

/*
 * Returns empty information. The shared core state holds only a byte pattern, which the real
 * function would use as array indices.
 */
FAKE(void, core_get_disk_info)(const struct core *, ha_time, struct core_disk_info *ret)
{
	*ret = (struct core_disk_info){};
}

FAKE(void, core_get_peer_info)(const struct core *, uint8_t, ha_time, struct core_peer_info *ret)
{
	*ret = (struct core_peer_info){};
}

FAKE(void, core_get_self_info)(const struct core *, ha_time, struct core_self_info *ret)
{
	*ret = (struct core_self_info){};
}

TEST(state_copy_is_never_torn, setup, teardown)
{
	const int fds[] = {api.shm_fd, api.core_fd, store_events_fd(api.store)};
	static struct request_context q;
	pid_t agent;

	assert_int_equal(state_copy_open(&q, fds), 0);
	simulate_loop_iteration(1);
	agent = fork();
	if (agent == 0) {
		for (unsigned int iteration = 2; iteration < ITERATIONS; iteration++) {
			simulate_loop_iteration(iteration);
			(void)usleep(iteration % 8 * 100);
		}
		_exit(0);
	}
	while (waitpid(agent, NULL, WNOHANG) == 0) {
		const uint8_t *core;

		state_copy_refresh(&q);
		core = (const uint8_t *)q.core;
		assert_int_equal(core[0], q.config->cluster_name[0]);
		assert_int_equal(memcmp(core + 1, core + 2, core_state_size() - 2), 0);
		assert_int_equal(core[0], 'c' + q.shm->late_us_max / CONFIG_ITERATIONS);
		for (size_t i = 0; i < WARNINGS_MAX; i++)
			assert_int_equal(atoi(q.shm->warnings[i]), q.shm->late_us_max);
	}
}

/*
 * Copies the daemon's state as a process on the status fast path does. Returns false if the process
 * had to ask the daemon.
 */
static bool can_copy_without_agent(void)
{
	const int fds[] = {api.shm_fd, api.core_fd, store_events_fd(api.store)};
	static struct request_context q;
	int status, gone[2];
	pid_t pid;

	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, gone), 0);
	(void)close(gone[1]);
	pid = fork();
	if (pid == 0) {
		if (state_copy_open(&q, fds) < 0)
			abort();
		state_copy_refresh_fast_path(&q, gone[0]);
		_exit(EXIT_SUCCESS);
	}
	(void)close(gone[0]);
	assert_true(waitpid(pid, &status, 0) == pid && WIFEXITED(status));
	return WEXITSTATUS(status) == EXIT_SUCCESS;
}

TEST(fast_path_asks_agent_only_if_stale, setup, teardown)
{
	simulate_loop_iteration(1);
	api.shm->at.us -= USEC_PER_SEC / 2;
	api.shm->seqlock.valid_until = HA_TIME_NEVER;
	assert_true(can_copy_without_agent());
	/* Simulate a daemon that hangs. */
	status_shm_unlock_core(api.shm, (ha_time){clock_boottime().us - USEC_PER_SEC / 2});
	assert_false(can_copy_without_agent());
	status_shm_unlock_core(api.shm, HA_TIME_NEVER);
	assert_true(can_copy_without_agent());
	status_shm_invalidate(api.shm);
	assert_false(can_copy_without_agent());
}

/* The last manager exits a moment later, and may still have or create its status socket. */
static int discard_directory(void **)
{
	char command[128];

	(void)snprintf(command, sizeof command, "d=%s; mv $d $d~ && rm -rf $d~", directory);
	return system(command);
}

int main(void)
{
	return tests_run(make_directory, discard_directory);
}
