/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the fence executor in the daemon, with the real job runner. The daemon runs its own binary
 * with `--fence`; here that binary is this test program. In that mode, the test program receives a
 * shell script in place of the configuration, and executes the script. The script's arguments are
 * the local node, the target, the fence level and the action.
 */
#include "agent/daemon/fence/internal.h"

/* The private header of the core uses two of the daemon's type names. */
#define fence_job  core_fence_job
#define pair_state core_pair_state
#include "agent/core/state.h"
#undef fence_job
#undef pair_state

#include "tests/unit/context_fixture.h"
#include "tests/unit/support.h"

#define STEP(ok, step)                                                            \
	"echo '{\"device\":\"d1\",\"plug\":null,\"step\":\"" step "\",\"ok\":" ok \
	",\"took_us\":1500,\"text\":\"word\"}'\n"
#define END(result, state)                                    \
	"echo '{\"result\":\"" result "\",\"state\":\"" state \
	"\",\"took_us\":9,\"text\":\"why\"}'\n"
#define CONFIRMED STEP("true", "off") END("confirmed", "off") "exit 0\n"
#define FAILED	  STEP("false", "off") END("failed", "unknown") "exit 1\n"
#define HANGS	  "touch $D/up; exec sleep 1000\n"
/* Fails at fence level 1, and runs `script` at level 2. */
#define AT_LEVEL_2(script) "[ $3 = 2 ] || {\n" FAILED "}\n" script

struct fixture {
	struct context_fixture w;
	struct fencing *fencing;
	struct config config;
	unsigned int n_steps, n_ends;
	struct fence_end end;
};

/* ---- two-node fixture ---- */

static void make_core(struct daemon_context *host)
{
	static const struct core_config config = {
		.n_nodes = 2,
		.n_links = 1,
		.nodes = {{.name = "n1", .votes = 1, .hosts = true},
			  {.name = "n2", .votes = 1, .hosts = true}},
		.interval_us = 100 * USEC_PER_MSEC,
		.timeout_us = USEC_PER_SEC,
		.lease_us = USEC_PER_SEC};

	assert_int_equal(core_new(&config, NULL, NULL, clock_boottime(), &host->core), 0);
}

static void set_verification(struct fixture *f, enum fence_verification verification)
{
	for (uint8_t l = 0; l < 2; l++) {
		struct fence_level *level = &f->fencing->targets[1].levels[l];

		level->evidence.device[0] = level->announced = (uint8_t)verification;
	}
}

/*
 * Creates the fixture. Fence level 1 of each node is the device d1, and level 2 is d2. Initially
 * only n2 has its levels enabled.
 */
static int setup(void **state)
{
	static struct fixture fixture;
	struct fixture *f = *state = &fixture;

	*f = (struct fixture){
		.config = {.n_nodes = 2,
			   .nodes = {{.name = "n1"}, {.name = "n2", .n_fence_levels = 2}},
			   .fencing = {.n_devices = 2, .check_interval_us = 60 * USEC_PER_SEC}}};
	for (uint8_t i = 0; i < 2; i++) {
		f->config.fencing.devices[i] =
			(struct fence_device_config){.name = {'d', (char)('1' + i)},
						     .agent = format_text("fence_x"),
						     .timeout_us = 20 * USEC_PER_SEC};
		f->config.nodes[0].fence[i] = f->config.nodes[1].fence[i] =
			(struct fence_level_config){.n_devices = 1, .devices = {{.device = i}}};
	}
	context_fixture_init(&f->w, &f->config);
	make_core(&f->w.host);
	assert_int_equal(fencing_new(&f->w.host, &f->fencing), 0);
	f->fencing->check_at[0] = f->fencing->check_at[1] = HA_TIME_NEVER;
	set_verification(f, FENCE_SEEN_ON);
	return scratch_new(state);
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	(void)fencing_free(f->fencing);
	context_fixture_done(&f->w);
	return scratch_remove(state);
}

#define EXECUTOR_TEST(what) TEST_WITH(what, struct fixture *f, setup, teardown)

/* Checks the arguments of all script runs so far. */
#define assert_log(lines) assert_string_equal(scratch_read("log"), lines)

/* Sets the script that the next fence process runs. $D is the test's directory. */
static void set_fence_script(struct fixture *f, const char *text)
{
	f->w.host.config_text = format_text("D=%s\necho \"$*\" >>$D/log\n%s", scratch, text);
}

/* Returns the longest recorded power-off time among the devices of n2. */
static uint64_t longest_off_us(const struct fixture *f)
{
	const struct fence_device *d;
	uint64_t longest = 0;

	for (size_t i = 0; (d = fencing_get_device(f->fencing, i)); i++)
		if (d->target == 1 && d->longest_off_us > longest)
			longest = d->longest_off_us;
	return longest;
}

static void run_loop_once(struct fixture *f)
{
	assert_true(sd_event_run(f->w.host.event, 10000) >= 0);
	fencing_run_timers(f->fencing, clock_boottime());
}

static bool has_pending_timer(const struct fixture *f)
{
	return fencing_deadline(f->fencing).us != HA_TIME_NEVER.us;
}

/* Runs the loop as the daemon does until an event is posted to the core, and returns that event. */
static const struct pending_event *await_core_event(struct fixture *f, enum core_event_type type)
{
	UNTIL (f->w.queue.n > 0)
		run_loop_once(f);
	f->w.queue.n--;
	assert_int_equal(f->w.queue.items[f->w.queue.head].event.type, type);
	return &f->w.queue.items[f->w.queue.head++];
}

static void await_file(struct fixture *f, const char *name)
{
	UNTIL (access(in_scratch(name), F_OK) == 0)
		run_loop_once(f);
}

static void await_jobs(struct fixture *f)
{
	UNTIL (!f->fencing->jobs)
		run_loop_once(f);
}

static void await_end(struct fixture *f)
{
	UNTIL (f->n_ends > 0)
		run_loop_once(f);
	f->n_ends = 0;
}

/* Reloads the unchanged configuration, and discards the resulting events and device checks. */
static void reload_fencing(struct fixture *f)
{
	fencing_reload(f->fencing);
	while (f->w.queue.n > 0)
		(void)await_core_event(f, CORE_EVENT_FENCE_CHECK);
	f->fencing->check_at[0] = f->fencing->check_at[1] = HA_TIME_NEVER;
}

/* ---- requests from the core ---- */

/* Requests a fence action against the other node. */
static void request_fence_action(struct fixture *f, uint32_t operation, uint8_t level,
				 enum core_fence_command action_type)
{
	struct core_action action = {.type = CORE_ACTION_FENCE,
				     .fence = {.operation = operation,
					       .target = !f->w.host.self,
					       .level = level,
					       .command = (uint8_t)action_type}};

	fencing_execute_action(f->fencing, &action);
}

static void request_power_off(struct fixture *f, uint32_t operation, uint8_t level,
			      const char *text)
{
	set_fence_script(f, text);
	request_fence_action(f, operation, level, FENCE_COMMAND_OFF);
}

/* Waits for the result of an operation and returns its text. */
static const char *await_done(struct fixture *f, uint32_t operation, uint8_t result)
{
	const struct pending_event *e = await_core_event(f, CORE_EVENT_FENCE_DONE);

	assert_int_equal(e->event.fence_done.operation, operation);
	assert_int_equal(e->event.fence_done.result, result);
	return e->text;
}

static void assert_done(struct fixture *f, uint32_t operation, uint8_t result, const char *text)
{
	assert_has(await_done(f, operation, result), text);
	assert_null(f->fencing->jobs);
}

EXECUTOR_TEST(core_requests_are_run_and_recorded)
{
	const struct fence_record *newest;

	request_power_off(f, 5, 1, CONFIRMED);
	assert_done(f, 5, RESOURCE_RESULT_OK, "why");
	set_fence_script(f, END("done", "on"));
	request_fence_action(f, 6, 0, FENCE_COMMAND_ON);
	assert_done(f, 6, RESOURCE_RESULT_OK, "why");
	assert_log("n1 n2 2 off\nn1 n2 1 on\n");
	/* The script reported a step for d1, but level 2 uses d2, so no time was recorded. */
	assert_int_equal(longest_off_us(f), 0);
	request_power_off(f, 7, 0, CONFIRMED);
	assert_done(f, 7, RESOURCE_RESULT_OK, "why");
	assert_int_equal(longest_off_us(f), 1500);
	newest = fencing_get_history_record(f->fencing, 0);
	assert_non_null(fencing_get_history_record(f->fencing, 2));
	assert_null(fencing_get_history_record(f->fencing, 3));
	assert_int_equal(newest->action, FENCE_OP_OFF);
	assert_string_equal(newest->target, "n2");
	assert_string_equal(newest->by, "cluster");
	assert_int_equal(newest->n_steps, 1);
}

/*
 * A power-off is confirmed only if the last line says both "confirmed" and "off", and the exit code
 * is 0.
 */
EXECUTOR_TEST(partial_result_is_not_confirmed)
{
	static const struct {
		const char *script, *says;
	} table[] = {
		{END("done", "off"), "why"},
		{END("confirmed", "on"), "no result"},
		{END("confirmed", "off") "exit 1\n", "why"},
		{END("confirmed", "off") "kill -KILL $$\n", "why"},
		{"exit 0\n", "no result"},
		{"echo confirmed\n", "no result"},
		{"yes | head -c 100000; exit 0\n", "no result"},
		{"head -c 100000 /dev/zero\n", "no result"},
		{"exec 1>&-; exit 0\n", "no result"},
		{FAILED, "why"},
	};

	for (uint32_t i = 0; i < COUNT(table); i++) {
		request_power_off(f, i + 1, 0, table[i].script);
		assert_done(f, i + 1, RESOURCE_RESULT_FAILED, table[i].says);
	}
	assert_int_equal(longest_off_us(f), 0);
}

/* Returns after the fencing process has confirmed a power-off of n2, whose kernel still answers. */
static void power_off_answering_kernel(struct fixture *f, uint32_t operation)
{
	f->w.host.core->peers[1].responder.paths = 1;
	request_power_off(f, operation, 0, CONFIRMED);
	UNTIL (!f->fencing->jobs || f->fencing->jobs->finished.us)
		run_loop_once(f);
	assert_int_equal(f->w.queue.n, 0);
}

/* A device that reports "off" may control another machine (X29). */
EXECUTOR_TEST(power_off_is_not_confirmed_while_the_kernel_answers)
{
	struct core *core = f->w.host.core;

	power_off_answering_kernel(f, 1);
	core->peers[1].responder.paths = 0;
	assert_done(f, 1, RESOURCE_RESULT_OK, "why");

	power_off_answering_kernel(f, 2);
	core->peers[1].verified = true;
	core->peers[1].responder.stamp = ha_time_add(clock_boottime(), 60 * USEC_PER_SEC);
	(void)await_core_event(f, CORE_EVENT_FENCE_CHECK);
	assert_done(f, 2, RESOURCE_RESULT_FAILED, "kernel still answers");
	assert_int_equal(fence_level_verification(f->fencing, 1, 0), FENCE_TEST_FAILED);
}

EXECUTOR_TEST(cancel_kills_fence_process)
{
	request_power_off(f, 5, 0, HANGS);
	await_file(f, "up");
	fencing_execute_action(f->fencing,
			       &(struct core_action){.type = CORE_ACTION_FENCE_CANCEL,
						     .fence = {.operation = 5, .target = 1}});
	assert_done(f, 5, RESOURCE_RESULT_TIMEOUT, "was cancelled");
	assert_int_equal(proc_jobs_count_running(f->w.host.jobs), 0);
}

/* The fence process is given slightly more time than the timeout of its fence level. */
EXECUTOR_TEST(fence_process_times_out)
{
	ha_time begin = clock_boottime();

	f->config.fencing.devices[0].timeout_us = 10 * USEC_PER_MSEC;
	request_power_off(f, 5, 0, "exec sleep 1000\n");
	assert_done(f, 5, RESOURCE_RESULT_TIMEOUT, "timed out");
	assert_true(us_since(begin) >= 2 * USEC_PER_SEC);
}

/* Several operations run concurrently, and each result is matched to its operation. */
EXECUTOR_TEST(concurrent_results_are_matched)
{
	f->config.nodes[0].n_fence_levels = 1;
	f->w.host.self = 1; /* With two nodes, all operations have the same target. */
	request_power_off(f, 8, 0,
			  "touch $D/up; while [ ! -e $D/go ]; do sleep 0.01; done\n" CONFIRMED);
	await_file(f, "up");
	request_power_off(f, 9, 0, FAILED);
	await_done(f, 9, RESOURCE_RESULT_FAILED);
	request_power_off(f, 10, 0, "touch $D/go\n");
	for (int i = 0; i < 2; i++) {
		const struct core_event *e = &await_core_event(f, CORE_EVENT_FENCE_DONE)->event;

		assert_int_equal(e->fence_done.result, e->fence_done.operation == 8
							       ? RESOURCE_RESULT_OK
							       : RESOURCE_RESULT_FAILED);
	}
}

/* ---- device checks ---- */

static void start_device_check(struct fixture *f, const char *text)
{
	set_fence_script(f, text);
	f->fencing->check_at[1] = HA_TIME_ZERO;
	fencing_run_timers(f->fencing, clock_boottime());
}

#define CHECK(d1, d2)                                                     \
	"[ $3 = 1 ] && ok=" d1 " || ok=" d2 "\n"                          \
	"echo '{\"device\":\"d'$3'\",\"step\":\"status\",\"took_us\":3,'" \
	"'\"text\":\"word\",\"ok\":'$ok'}'\n" END("done", "on")

EXECUTOR_TEST(periodic_device_check)
{
	static const struct {
		const char *script;
		uint8_t check;
		const char *text;
	} table[] = {
		{CHECK("true", "true"), FENCE_CHECK_NORMAL, ""},
		{CHECK("false", "true"), FENCE_CHECK_DEGRADED, "d1: word"},
		{CHECK("true", "false"), FENCE_CHECK_NORMAL, "d2: word"},
		{CHECK("false", "false"), FENCE_CHECK_ERROR, "d1: word"},
		{"exit 1\n", FENCE_CHECK_ERROR, "the fencing process failed"},
	};
	ha_time next;

	EACH (row, table) {
		const struct pending_event *e;

		start_device_check(f, row->script);
		e = await_core_event(f, CORE_EVENT_FENCE_CHECK);
		assert_int_equal(e->event.fence_check.target, 1);
		assert_int_equal(e->event.fence_check.check, row->check);
		assert_has(e->text, row->text);
		assert_true(*row->text || !*e->text);
	}
	/* The next check is due after roughly one interval. */
	next = fencing_deadline(f->fencing);
	assert_in_range(ha_time_since(next, clock_boottime()), 50 * USEC_PER_SEC,
			66 * USEC_PER_SEC);
	assert_null(fencing_get_history_record(f->fencing, 0));
}

/* No check starts during a fence action, and a check in progress is aborted without a result. */
EXECUTOR_TEST(fence_action_preempts_check)
{
	start_device_check(f, HANGS);
	await_file(f, "up");
	request_power_off(f, 5, 0, CONFIRMED);
	await_done(f, 5, RESOURCE_RESULT_OK);
	await_jobs(f);
	assert_int_equal(f->w.queue.n, 0);
	assert_int_equal(f->fencing->devices[0].state, FENCE_DEVICE_UNKNOWN);
	assert_true(has_pending_timer(f)); /* The check is rescheduled. */
	request_power_off(f, 6, 0,
			  "touch $D/up2; while [ ! -e $D/go ]; do sleep 0.01; done\n" CONFIRMED);
	await_file(f, "up2");
	start_device_check(f, HANGS);
	assert_null(f->fencing->jobs->next);
}

/* Runs the jobs that target the local node until none is left. */
static void run_local_node_jobs(struct fixture *f)
{
	f->fencing->check_at[0] = clock_boottime();
	run_loop_once(f);
	await_jobs(f);
}

/*
 * A node that rejoins restores its own storage access on every fence level. The result is logged
 * only if it differs from the previous result (X14).
 */
EXECUTOR_TEST(node_restores_its_storage_access)
{
	ha_time lease_until = HA_TIME_NEVER;

	fencing_on_lease_regained(f->fencing,
				  &lease_until); /* No fence device cuts off storage yet. */
	assert_false(has_pending_timer(f));
	f->config.fencing.devices[0].cuts = f->config.fencing.devices[1].cuts = FENCE_CUTS_STORAGE;
	f->config.nodes[0].n_fence_levels = 2;
	set_fence_script(f, END("failed", "unknown") "exit 1\n");
	fencing_on_lease_regained(f->fencing, &lease_until);
	assert_true(ha_time_reached(fencing_deadline(f->fencing), clock_boottime()));
	run_local_node_jobs(f);
	run_local_node_jobs(f);
	assert_log("n1 n1 1 on\nn1 n1 1 on\n");
	assert_int_equal(f->w.n_events, 1);
	assert_int_equal(f->w.events[0].id, EVENT_FENCE_ON);
	assert_int_equal(f->w.events[0].arg[0], FENCE_ON_STORAGE_FAILED);
	assert_true(has_pending_timer(f));
	assert_true(fencing_is_storage_cut_off(f->fencing));
	set_fence_script(f, END("done", "on") "exit 0\n");
	lease_until = HA_TIME_ZERO; /* A retry could now undo the next fencing. */
	run_local_node_jobs(f);
	assert_log("n1 n1 1 on\nn1 n1 1 on\n");
	lease_until = HA_TIME_NEVER;
	run_local_node_jobs(f);
	assert_log("n1 n1 1 on\nn1 n1 1 on\nn1 n1 1 on\nn1 n1 2 on\n");
	assert_false(fencing_is_storage_cut_off(f->fencing));
	assert_int_equal(f->w.n_events, 2);
	assert_int_equal(f->w.events[1].arg[0], FENCE_ON_STORAGE_RESTORED);
	assert_false(has_pending_timer(f));
}

EXECUTOR_TEST(reload_keeps_device_state)
{
	struct fencing *fencing = f->fencing;

	start_device_check(f, CHECK("true", "true"));
	await_core_event(f, CORE_EVENT_FENCE_CHECK);
	/* Swap the fence levels and add a third device. */
	f->config.nodes[1].fence[0].devices[0].device = 1;
	f->config.nodes[1].fence[1].devices[0].device = 0;
	f->config.nodes[1].fence[1].n_devices = 2;
	f->config.nodes[1].fence[1].devices[1] = (struct fence_device_ref){0, format_text("plug")};
	fencing_reload(f->fencing);
	assert_int_equal(fencing->n_devices, 3);
	assert_int_equal(fencing->devices[0].state, FENCE_DEVICE_NORMAL);
	assert_string_equal(fencing->devices[0].device, "d2");
	assert_int_equal(fencing->devices[0].level, 0);
	assert_int_equal(fencing->devices[1].state, FENCE_DEVICE_NORMAL);
	assert_int_equal(fencing->devices[2].state, FENCE_DEVICE_UNKNOWN);
	assert_true(fencing->check_at[1].us != HA_TIME_NEVER.us);
	assert_true(fencing->check_at[0].us == HA_TIME_NEVER.us);
	assert_string_equal(fencing_get_device(f->fencing, 2)->target_name, "n2");
	assert_null(fencing_get_device(f->fencing, 3));
	/*
	 * A fence level stays verified if only its position in the list has changed. The core is
	 * told the verification state again (X20).
	 */
	assert_int_equal(await_core_event(f, CORE_EVENT_FENCE_CHECK)->event.fence_check.unverified,
			 2);
}

/* ---- manual requests ---- */

static void on_step(const struct fence_step *step, void *userdata)
{
	struct fixture *f = userdata;

	assert_string_equal(step->device,
			    strcmp(step->step, "verify") == 0 && step->level ? "d2" : "d1");
	f->n_steps++;
}

static void on_end(const struct fence_end *end, void *userdata)
{
	struct fixture *f = userdata;

	f->n_ends++;
	f->end = *end;
}

static int submit_manual_request(struct fixture *f, enum fence_op verb, uint8_t target)
{
	struct fence_manual_request request = {.action = verb,
					       .target = target,
					       .uid = 4,
					       .step = on_step,
					       .end = on_end,
					       .userdata = f};
	char errmsg[FENCE_ERRMSG_SIZE] = "";
	int r = fencing_start_manual_request(f->fencing, &request, errmsg);

	assert_int_equal(errmsg[0] != '\0', r < 0);
	return r;
}

/* Runs a manual request to completion and returns whether it succeeded. */
static bool run_manual_request(struct fixture *f, enum fence_op verb, const char *text)
{
	set_fence_script(f, text);
	assert_int_equal(submit_manual_request(f, verb, 1), 0);
	await_end(f);
	return f->end.ok;
}

EXECUTOR_TEST(manual_off_falls_back_to_level_2)
{
	const struct core_event *e;

	set_fence_script(f, AT_LEVEL_2(CONFIRMED));
	assert_int_equal(submit_manual_request(f, FENCE_OP_OFF, 1), 0);
	f->fencing->jobs->incarnation = 7;
	assert_int_equal(submit_manual_request(f, FENCE_OP_STATUS, 1), -EBUSY);
	await_end(f);
	assert_true(f->end.ok);
	assert_int_equal(f->end.level, 1);
	assert_int_equal(f->n_steps, 2);
	e = &await_core_event(f, CORE_EVENT_FENCED)->event;
	assert_int_equal(e->fenced.node, 1);
	assert_int_equal(e->fenced.incarnation, 7);
	assert_int_equal(f->w.n_events, 2);
	assert_int_equal(f->w.events[0].id, EVENT_FENCE_COMMAND);
	assert_int_equal(f->w.events[0].arg[1], 0);
	assert_int_equal(f->w.events[1].arg[0], FENCE_OP_OFF);
	assert_int_equal(f->w.events[1].arg[1], 2); /* The power-off was confirmed. */
	assert_log("n1 n2 1 off\nn1 n2 2 off\n");
	assert_true(e->fenced.since.us > 0 && e->fenced.since.us <= clock_boottime().us);
	/*
	 * No incarnation of the target is known, so the event says only that the target was off at
	 * that time.
	 */
	run_manual_request(f, FENCE_OP_OFF, CONFIRMED);
	assert_int_equal(await_core_event(f, CORE_EVENT_FENCED)->event.fenced.incarnation, 0);
}

/*
 * An administrator may fence a node through an unverified fence level, but the cluster does not
 * accept the result as proof that the node is off. A faulty level is not used at all (X16).
 */
EXECUTOR_TEST(unverified_level_confirms_nothing)
{
	set_verification(f, FENCE_UNVERIFIED);
	assert_false(run_manual_request(f, FENCE_OP_OFF, CONFIRMED));
	assert_has(f->end.text, "not verified");
	assert_int_equal(f->w.queue.n, 0);
	set_verification(f, FENCE_WRONG_MACHINE);
	assert_int_equal(submit_manual_request(f, FENCE_OP_OFF, 1), -ENODEV);
	assert_int_equal(submit_manual_request(f, FENCE_OP_CYCLE, 1), -ENODEV);
	f->fencing->targets[1].levels[1].evidence.device[0] = FENCE_SEEN_ON;
	assert_true(run_manual_request(f, FENCE_OP_OFF, CONFIRMED));
	assert_int_equal(await_core_event(f, CORE_EVENT_FENCED)->event.fenced.level, 1);
	assert_log("n1 n2 1 off\nn1 n2 2 off\nn1 n2 2 off\n");
}

/*
 * A manual power-off uses a verified fence level if there is one, because an unverified level might
 * power off another machine.
 */
EXECUTOR_TEST(manual_off_prefers_verified_level)
{
	f->fencing->targets[1].levels[0].evidence.device[0] = FENCE_UNVERIFIED;
	assert_true(run_manual_request(f, FENCE_OP_OFF, CONFIRMED));
	assert_int_equal(await_core_event(f, CORE_EVENT_FENCED)->event.fenced.level, 1);
	assert_log("n1 n2 2 off\n");
}

#define READS(outlet, state)                                                      \
	"echo '{\"device\":\"d1\",\"step\":\"status\",\"ok\":true,\"took_us\":1," \
	"\"outlet\":" outlet ",\"state\":\"" state "\"}'\n"

/*
 * Tests the local node's only fence level and returns the verification result. The correct power
 * state is known, because the local node is running.
 */
static enum fence_verification verify_local_level(struct fixture *f, const char *text)
{
	const struct fence_manual_request request = {
		.action = FENCE_OP_TEST, .end = on_end, .userdata = f};
	char errmsg[FENCE_ERRMSG_SIZE];

	f->config.nodes[0].n_fence_levels = 1;
	assert_int_equal(fence_check_reschedule_all(f->fencing), 0);
	f->fencing->check_at[1] = HA_TIME_NEVER;
	set_fence_script(f, text);
	assert_int_equal(fencing_start_manual_request(f->fencing, &request, errmsg), 0);
	await_end(f);
	return fence_level_verification(f->fencing, 0, 0);
}

EXECUTOR_TEST(off_counts_in_a_failed_check)
{
	assert_int_equal(verify_local_level(f, READS("0", "on") FAILED), FENCE_UNVERIFIED);
	assert_int_equal(verify_local_level(f, READS("0", "on") END("done", "on")), FENCE_SEEN_ON);
	assert_int_equal(verify_local_level(f, FAILED), FENCE_SEEN_ON);
	assert_int_equal(verify_local_level(f, READS("0", "off") FAILED), FENCE_READS_OFF);
}

/*
 * A storage fence device reports "off" for the local node while another node has reserved the disk.
 * That reading must not mark the device as faulty.
 */
EXECUTOR_TEST(reserved_disk_may_read_off)
{
	f->config.fencing.devices[0].cuts = FENCE_CUTS_STORAGE;
	assert_int_equal(verify_local_level(f, READS("0", "off") END("done", "off")),
			 FENCE_UNVERIFIED);
	f->config.fencing.devices[0].agent = format_text("fence_holdfast_scsi");
	assert_int_equal(verify_local_level(f, READS("0", "off") END("done", "off")),
			 FENCE_SEEN_ON);
}

EXECUTOR_TEST(storage_is_no_power_supply)
{
	f->config.fencing.devices[1].cuts = FENCE_CUTS_STORAGE;
	f->config.nodes[0].fence[0] =
		(struct fence_level_config){.n_devices = 2, .devices = {{0}, {1}}};
	assert_int_equal(verify_local_level(f, READS("0", "on") READS("1", "on") END("done", "on")),
			 FENCE_SEEN_ON);
	assert_int_equal(
		verify_local_level(f, READS("0", "off") READS("1", "on") END("done", "on")),
		FENCE_READS_OFF);
}

EXECUTOR_TEST(invalid_manual_request_is_rejected)
{
	assert_int_equal(submit_manual_request(f, FENCE_OP_OFF, 2), -EINVAL);
	assert_int_equal(submit_manual_request(f, FENCE_OP_OFF, 0), -EINVAL);
	assert_int_equal(submit_manual_request(f, FENCE_OP_CHECK, 1), -EINVAL);
	assert_int_equal(submit_manual_request(f, FENCE_OP_TEST, 0), -ENODEV);
	f->config.nodes[1].n_fence_levels = 0;
	assert_int_equal(submit_manual_request(f, FENCE_OP_OFF, 1), -ENODEV);
	assert_int_equal(f->w.n_events, 0);
}

/* The actions "status" and "test" use all fence levels, and every level affects the result. */
EXECUTOR_TEST(status_and_test_use_all_levels)
{
	assert_true(run_manual_request(
		f, FENCE_OP_STATUS,
		"[ $3 = 1 ] || {\n" END("done", "off") "exit 0; }\n" END("done", "on")));
	assert_int_equal(f->end.power, FENCE_READ_ON);
	assert_int_equal(f->w.n_events, 0);
	assert_false(run_manual_request(f, FENCE_OP_TEST, AT_LEVEL_2(END("done", "on"))));
	assert_int_equal(f->w.n_events, 1); /* Only the outcome is logged. */
	assert_log("n1 n2 1 status\nn1 n2 2 status\nn1 n2 1 test\nn1 n2 2 test\n");
}

EXECUTOR_TEST(detached_request_still_completes)
{
	set_fence_script(f, STEP("true", "on") END("done", "on"));
	assert_int_equal(submit_manual_request(f, FENCE_OP_ON, 1), 0);
	assert_true(fencing_detach_client(f->fencing, f));
	assert_false(fencing_detach_client(f->fencing, f));
	await_jobs(f);
	assert_int_equal(f->n_ends + f->n_steps, 0);
	assert_int_equal(f->w.events[1].arg[1], 1); /* The logged outcome is "done". */
}

/* A request from the core preempts a manual one. */
EXECUTOR_TEST(core_request_preempts_manual_one)
{
	set_fence_script(f, HANGS);
	assert_int_equal(submit_manual_request(f, FENCE_OP_CYCLE, 1), 0);
	await_file(f, "up");
	request_power_off(f, 5, 0, CONFIRMED);
	await_done(f, 5, RESOURCE_RESULT_OK);
	await_end(f);
	assert_false(f->end.ok);
	assert_int_equal(f->w.events[1].arg[1], 3); /* The logged outcome is "failed". */
	assert_log("n1 n2 1 cycle\nn1 n2 1 off\n"); /* The manual request did not try level 2. */
	request_fence_action(f, 6, 0, FENCE_COMMAND_OFF);
	assert_int_equal(submit_manual_request(f, FENCE_OP_ON, 1), -EBUSY);
}

/* A node that was reset or power-cycled runs again, so the core must not count it as off (X12). */
EXECUTOR_TEST(manual_reset_and_cycle_confirm_nothing)
{
	assert_true(run_manual_request(f, FENCE_OP_RESET, END("done", "unknown")));
	assert_true(run_manual_request(f, FENCE_OP_CYCLE, END("done", "on")));
	assert_int_equal(f->w.queue.n, 0);
}

/* After a reload, the level that has switched may not be the level that is trusted (X20). */
EXECUTOR_TEST(manual_off_across_a_reload_confirms_nothing)
{
	set_fence_script(f, CONFIRMED);
	assert_int_equal(submit_manual_request(f, FENCE_OP_OFF, 1), 0);
	reload_fencing(f);
	await_end(f);
	assert_false(f->end.ok);
	assert_int_equal(f->w.queue.n, 0);
}

EXECUTOR_TEST(request_that_waited_for_an_unverified_manual_off_fails)
{
	set_verification(f, FENCE_UNVERIFIED);
	f->w.host.core->peers[1].responder.paths = 1;
	set_fence_script(f, CONFIRMED);
	assert_int_equal(submit_manual_request(f, FENCE_OP_OFF, 1), 0);
	UNTIL (f->fencing->jobs->finished.us)
		run_loop_once(f);
	request_fence_action(f, 5, 0, FENCE_COMMAND_OFF);
	f->w.host.core->peers[1].responder.paths = 0;
	await_done(f, 5, RESOURCE_RESULT_FAILED);
	/* The manual request goes on to level 2, and the core's request has run no process. */
	await_end(f);
	assert_false(f->end.ok);
	assert_log("n1 n2 1 off\nn1 n2 2 off\n");
}

/* ---- power readings while a fence request is delayed ---- */

static void configure_even_split(struct fixture *f)
{
	f->config.takeover = TAKEOVER_FENCE;
	f->config.nodes[0].votes = f->config.nodes[1].votes = 1;
	f->config.nodes[0].n_fence_levels = 1;
}

/*
 * When a peer's heartbeats are late, its power state is read once, before the peer counts as
 * unreachable. A peer that is found to be off is powered on a little later.
 */
EXECUTOR_TEST(late_peer_is_read_early)
{
	configure_even_split(f);
	set_fence_script(f, END("done", "off"));
	fencing_on_peer_late(f->fencing, 1);
	await_jobs(f);
	fencing_on_peer_late(f->fencing, 1); /* A repeated call starts no job. */
	assert_null(f->fencing->jobs);
	/* The reading is not reported until a fence request needs it. */
	assert_int_equal(f->w.queue.n, 0);
	assert_false(has_pending_timer(f));
	fencing_on_fence_delayed(f->fencing, 1);
	assert_int_equal(await_core_event(f, CORE_EVENT_FENCED)->event.fenced.node, 1);
	assert_log("n1 n2 1 status\n");
	assert_true(ha_time_before(clock_boottime(), fencing_deadline(f->fencing)));
	f->fencing->on_at[1] = clock_boottime();
	fencing_run_timers(f->fencing, clock_boottime());
	await_jobs(f);
	assert_log("n1 n2 1 status\nn1 n2 1 on\n");
	assert_int_equal(f->w.n_events, 2);
	assert_int_equal(f->w.events[1].id, EVENT_FENCE_ON);
	assert_false(has_pending_timer(f));
	set_fence_script(f, END("done", "on"));
	fencing_on_fence_delayed(f->fencing, 1); /* The peer has power by now. */
	await_jobs(f);
	assert_int_equal(f->w.queue.n, 0);
	assert_false(has_pending_timer(f));
}

/*
 * If the early power reading is still in progress when it is needed, the executor waits for its
 * result. If the early reading found the peer on, the power state is read again.
 */
EXECUTOR_TEST(early_reading_counts_or_is_repeated)
{
	/*
	 * The power state is read early only if the cluster can split evenly, because fence
	 * requests are delayed only in an even split.
	 */
	fencing_on_peer_late(f->fencing, 1);
	assert_null(f->fencing->jobs);
	configure_even_split(f);
	set_fence_script(f, END("done", "on"));
	fencing_on_peer_late(f->fencing, 1);
	await_jobs(f);
	set_fence_script(f, END("done", "off"));
	fencing_on_fence_delayed(f->fencing, 1);
	await_core_event(f, CORE_EVENT_FENCED);
	f->fencing->early[1].began = HA_TIME_ZERO;
	fencing_on_peer_late(f->fencing, 1);
	fencing_on_fence_delayed(f->fencing, 1);
	await_core_event(f, CORE_EVENT_FENCED);
	await_jobs(f);
	assert_log("n1 n2 1 status\nn1 n2 1 status\nn1 n2 1 status\n");
}

/* "Off" from an unverified device does not mean that the node is already off (X16). */
EXECUTOR_TEST(unverified_is_not_read)
{
	configure_even_split(f);
	set_verification(f, FENCE_UNVERIFIED);
	fencing_on_peer_late(f->fencing, 1);
	fencing_on_fence_delayed(f->fencing, 1);
	assert_null(f->fencing->jobs);
}

/* A guest that may be suspended is neither confirmed off nor resumed after a reading (X26). */
EXECUTOR_TEST(ambiguous_reading_is_not_used)
{
	configure_even_split(f);
	f->config.fencing.devices[0].agent = format_text("/usr/sbin/fence_vmware_rest");
	set_fence_script(f, END("done", "off"));
	fencing_on_peer_late(f->fencing, 1);
	fencing_on_fence_delayed(f->fencing, 1);
	request_fence_action(f, 0, 0, FENCE_COMMAND_ON_IF_OFF);
	assert_null(f->fencing->jobs);
	assert_false(has_pending_timer(f));
}

/* A node that is cut off from its storage still runs (X10a). */
EXECUTOR_TEST(storage_device_is_not_read)
{
	f->config.fencing.devices[0].cuts = FENCE_CUTS_STORAGE;
	set_fence_script(f, END("done", "off"));
	fencing_on_fence_delayed(f->fencing, 1);
	assert_null(f->fencing->jobs);
}

static void assert_reading_confirms_nothing(struct fixture *f, const char *script)
{
	set_fence_script(f, script);
	fencing_on_fence_delayed(f->fencing, 1);
	await_jobs(f);
	assert_int_equal(f->w.queue.n, 0);
}

EXECUTOR_TEST(failed_or_unknown_reading_is_not_off)
{
	assert_reading_confirms_nothing(f, FAILED);
	assert_reading_confirms_nothing(f, END("done", "unknown"));
	assert_reading_confirms_nothing(f, END("done", "off") "exit 1\n");
}

EXECUTOR_TEST(reading_across_a_reload_confirms_nothing)
{
	set_fence_script(f, END("done", "off"));
	fencing_on_fence_delayed(f->fencing, 1);
	reload_fencing(f);
	await_jobs(f);
	assert_int_equal(f->w.queue.n, 0);
}

static void read_off_early(struct fixture *f)
{
	configure_even_split(f);
	set_fence_script(f, END("done", "off"));
	fencing_on_peer_late(f->fencing, 1);
	await_jobs(f);
	assert_true(f->fencing->early[1].off);
}

/* An early "off" counts only if nothing was received from the target since it began (X10a). */
EXECUTOR_TEST(heartbeat_invalidates_early_reading)
{
	read_off_early(f);
	f->w.host.core->now = clock_boottime();
	f->w.host.core->peers[1].silence_us = 0;
	assert_reading_confirms_nothing(f, END("done", "on"));
}

EXECUTOR_TEST(reply_of_the_kernel_invalidates_early_reading)
{
	read_off_early(f);
	f->w.host.core->peers[1].responder.stamp = clock_boottime();
	assert_reading_confirms_nothing(f, END("done", "on"));
}

EXECUTOR_TEST(restart_invalidates_early_reading)
{
	read_off_early(f);
	f->w.host.core->peers[1].header.incarnation++;
	assert_reading_confirms_nothing(f, END("done", "on"));
}

EXECUTOR_TEST(reload_invalidates_early_reading)
{
	read_off_early(f);
	reload_fencing(f);
	assert_reading_confirms_nothing(f, END("done", "on"));
}

/* ---- powering on again ---- */

static const char *power_on_failure_text(const struct fixture *f)
{
	static struct fence_summary summary;

	fencing_get_summary(f->fencing, 1, &summary);
	return summary.on_failure;
}

static void switch_on_now(struct fixture *f)
{
	assert_true(f->fencing->on_at[1].us > 0);
	set_fence_script(f, END("done", "on"));
	f->fencing->on_at[1] = clock_boottime();
	run_loop_once(f);
	await_jobs(f);
}

EXECUTOR_TEST(failed_on_is_repeated)
{
	set_fence_script(f, FAILED);
	request_fence_action(f, 5, 1, FENCE_COMMAND_ON);
	await_done(f, 5, RESOURCE_RESULT_FAILED);
	assert_string_equal(power_on_failure_text(f), "why");
	switch_on_now(f);
	assert_log("n1 n2 2 on\nn1 n2 2 on\n");
	assert_string_equal(power_on_failure_text(f), "");
	assert_false(has_pending_timer(f));
}

/*
 * If "off" was sent twice, the power-on is delayed. The second "off" may still be queued in the
 * device when the first takes effect.
 */
EXECUTOR_TEST(on_waits_for_repeated_off)
{
	request_power_off(f, 5, 0, FAILED);
	await_done(f, 5, RESOURCE_RESULT_FAILED);
	f->fencing->targets[1].first_off[0].us -= 25 * USEC_PER_SEC;
	request_power_off(f, 6, 0, CONFIRMED);
	await_done(f, 6, RESOURCE_RESULT_OK);
	request_fence_action(f, 7, 0, FENCE_COMMAND_ON);
	assert_done(f, 7, RESOURCE_RESULT_FAILED, "postponed");
	assert_true(ha_time_since(f->fencing->on_at[1], clock_boottime()) > 10 * USEC_PER_SEC);
	assert_has(power_on_failure_text(f), "postponed");
	switch_on_now(f);
	assert_log("n1 n2 1 off\nn1 n2 1 off\nn1 n2 1 on\n");
}

static void assert_due_power_on_is_dropped(struct fixture *f)
{
	set_fence_script(f, END("done", "on"));
	f->fencing->on_at[1] = clock_boottime();
	fencing_run_timers(f->fencing, clock_boottime());
	assert_null(f->fencing->jobs);
	assert_false(has_pending_timer(f));
}

/* A technician may be working on the machine (X7b). */
EXECUTOR_TEST(node_confirmed_by_an_administrator_stays_off)
{
	f->w.host.core->quorum.admin_confirmed = node_bit(1);
	assert_due_power_on_is_dropped(f);
}

EXECUTOR_TEST(node_stays_off_in_maintenance_mode)
{
	f->w.host.core->desired.cluster.mode = CLUSTER_SUSPENDED;
	assert_due_power_on_is_dropped(f);
}

EXECUTOR_TEST(node_stays_off_while_it_is_fenced)
{
	f->w.host.core->fencing.jobs[1].state = FENCE_RUNNING;
	assert_due_power_on_is_dropped(f);
}

/* Only the fenced node knows that it has nothing left to write (X14). */
EXECUTOR_TEST(storage_access_of_a_peer_is_never_restored)
{
	f->config.fencing.devices[0].cuts = FENCE_CUTS_STORAGE;
	assert_due_power_on_is_dropped(f);
}

/* ---- self-fencing ---- */

EXECUTOR_TEST(self_fencing_tries_each_level)
{
	assert_int_equal(fencing_fence_local_node(f->fencing, FENCE_OP_RESET, on_end, f), -ENODEV);
	f->config.nodes[0].n_fence_levels = 2;
	set_fence_script(f, AT_LEVEL_2(END("done", "unknown")));
	assert_int_equal(fencing_fence_local_node(f->fencing, FENCE_OP_RESET, on_end, f), 0);
	await_jobs(f);
	assert_int_equal(f->n_ends, 1);
	assert_true(f->end.ok);
	assert_log("n1 n1 1 reset\nn1 n1 2 reset\n");
	assert_int_equal(f->w.queue.n, 0);
}

int main(int argc, char **argv)
{
	/* --fence --config /dev/stdin --node SELF TARGET LEVEL ORDER */
	if (argc == 9 && strcmp(argv[1], "--fence") == 0 && strcmp(argv[2], "--config") == 0) {
		(void)execl("/bin/sh", "sh", argv[3], argv[5], argv[6], argv[7], argv[8], NULL);
		return 1;
	}
	return tests_run(NULL, NULL);
}
