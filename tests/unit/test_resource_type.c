/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the interfaces of resource types and drivers. This test defines a toy type and its driver
 * in its own tables. The generic code configures, validates, prints, compares, starts, stops and
 * probes a toy resource in the same way as a real one.
 */
#include "include/resource.h"
#include "lib/resource/run_marker.h"
#include "lib/resource/driver.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

/* ---- the toy type ---- */

struct toy_config {
	char *colour;
	char **friends;
	uint32_t size;
};

static int parse_colour(const struct config_slot *slot, const char *text,
			struct config_errmsg *errmsg)
{
	if (strcmp(text, "red") != 0 && strcmp(text, "blue") != 0)
		return config_set_errmsg(errmsg, "toys are red or blue");
	return config_set_text(slot, text);
}

static int parse_friend(const struct config_slot *slot, const char *text,
			struct config_errmsg *errmsg)
{
	return *text ? config_append_string(slot, text) : config_set_errmsg(errmsg, "who?");
}

static const struct config_type colour = {.expect = "a colour in quotes",
					  .kinds = KIND_STRING,
					  .parse = parse_colour,
					  .print = config_print_text,
					  .free = config_free_text};
static const struct config_type friends = {.expect = "a list of friends",
					   .kinds = KIND_LIST | KIND_STRING,
					   .parse = parse_friend,
					   .print = config_print_string_list,
					   .free = config_free_string_list};

static const struct config_key keys[] = {
	{.name = "colour",
	 .type = &colour,
	 PRIV_AT(toy_config, colour),
	 .required = true,
	 .help = "Its colour."},
	{.name = "friends",
	 .type = &friends,
	 PRIV_AT(toy_config, friends),
	 .max = 3,
	 .help = "of it"},
	{KEY("size", number32), PRIV_AT(toy_config, size), .min = 1, .max = 9, .default_value = "5",
	 .help = ""},
	RESOURCE_TIMEOUT_KEYS(SECONDS(1), SECONDS(9), "3s"),
	{.name = NULL},
};

static void toy_check_config(const struct config *config, uint16_t index,
			     struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct toy_config *own = r->priv;

	if (own->size == 9 && strcmp(own->colour, "red") == 0)
		config_report_error(report, r->line, "resource \"%s\": no toy is so big and red",
				    r->name);
}

static bool toy_prerequisite(const struct resource_config *r, unsigned int i,
			     char ret[static RESOURCE_PREREQ_SIZE])
{
	(void)snprintf(ret, RESOURCE_PREREQ_SIZE, "program /toys/%s",
		       ((const struct toy_config *)r->priv)->colour);
	return i == 0;
}

/* The last call that the toy type received, and its configured behaviour. */
static struct {
	struct resource_command order;
	char last_call[16];
	int result;
	int states;
	char *const *program; /* the program that runs starts, stops and probes; may be NULL */
	bool may_abandon;
} toy_state;

static int toy_init(struct resources *resources, void **ret_state)
{
	(void)resources;
	toy_state.states++;
	*ret_state = &toy_state;
	return 0;
}

static void toy_cleanup(void *state)
{
	assert_ptr_equal(state, &toy_state);
	toy_state.states--;
}

static int record_call(const struct resource_command *request, const char *name)
{
	toy_state.order = *request;
	(void)snprintf(toy_state.last_call, sizeof toy_state.last_call, "%s", name);
	return toy_state.result;
}

static int toy_run(const struct resource_command *request)
{
	struct proc_program program = {.argv = toy_state.program,
				       .env = (char *[]){NULL},
				       .reason_prefix = "reason: ",
				       .reason_on_success = true};

	return toy_state.program ? resources_run_program(request, &program)
				 : record_call(request, request->stop ? "stop" : "start");
}

static int toy_kill(const struct resource_command *request)
{
	(void)record_call(request, "kill");
	return RESOURCE_DONE;
}

static int toy_probe(const struct resource_command *request)
{
	struct proc_program program = {.argv = toy_state.program, .env = (char *[]){NULL}};

	return toy_state.program ? resources_run_program(request, &program)
				 : record_call(request, "look");
}

static enum resource_probe_result toy_evaluate_probe(const struct proc_result *end)
{
	if (end->code == 3)
		return RESOURCE_PROBE_UNKNOWN;
	return end->code == 0 || end->code == 8 ? RESOURCE_PROBE_RUNNING : RESOURCE_PROBE_STOPPED;
}

static void toy_dispatch(struct resources *resources)
{
	assert_non_null(resources);
	(void)snprintf(toy_state.last_call, sizeof toy_state.last_call, "dispatch");
}

static bool toy_may_abandon(const struct resource_config *resource)
{
	(void)resource;
	return toy_state.may_abandon;
}

static const struct resource_type toy = {
	.name = "toy",
	.keys = keys,
	.priv_size = sizeof(struct toy_config),
	.check = toy_check_config,
	.get_prerequisite = toy_prerequisite,
	.is_self_fencing = toy_may_abandon,
	.has_probe = true,
};

static struct resource_driver toy_driver = {
	.type = &toy,
	.init = toy_init,
	.destroy = toy_cleanup,
	.start_stop = toy_run,
	.error_prefix = {"cannot wind it up", "cannot hold it"},
	.kill = toy_kill,
	.timeout_text = "it plays indefinitely",
	.probe = toy_probe,
	.evaluate_probe = toy_evaluate_probe,
	.dispatch = toy_dispatch,
};

/* A promotable variant, which clone_reconcile_results() completes. */
static struct resource_type promotable;
static struct resource_driver promotable_driver = {.type = &promotable};

/* The linker prefers these tables to those of the product. */
const struct resource_type *const resource_types[] = {&toy, NULL};
const struct resource_driver *const resource_drivers[] = {&toy_driver, &promotable_driver, NULL};

/* ---- configuration ---- */

#define HEAD \
	"cluster = { name = \"c\"; };\nnodes = ( { name = \"n1\"; } );\ngroups = ( { name = \"g\"; "
#define TOY(name, more) "{ type = \"toy\"; name = \"" name "\"; " more " }"
#define ONE(more)	HEAD "resources = (\n" TOY("t", more) " ); } );\n"

static struct config *load_config(const char *text)
{
	static struct config_report report;
	struct config *config = NULL;

	if (config_load_text("toys", text, &config, &report) < 0)
		config_report_write(&report, "toys", stderr);
	assert_non_null(config);
	return config;
}

TEST(invalid_config_is_rejected)
{
	static const struct {
		const char *keys, *errmsg;
	} cases[] = {
		{"colour = \"green\";", "resource \"t\": colour = \"green\": toys are red or blue"},
		{"colour = 5;", "resource \"t\": colour = 5: must be a colour in quotes"},
		{"", "resource \"t\": key \"colour\" is missing. Its colour."},
		{"colour = \"red\"; size = 10;",
		 "resource \"t\": size = 10: must be a number from 1 to 9"},
		{"colour = \"red\"; friends = [ \"\" ];", "resource \"t\": friends = \"\": who?"},
		{"colour = \"red\"; sice = 3;",
		 "resource \"t\": unknown key \"sice\". Did you mean \"size\"?"},
		{"colour = \"red\"; size = 9;", "resource \"t\": no toy is so big and red"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		static struct config_report report;
		struct config *config = NULL;
		char text[512];

		(void)snprintf(text, sizeof text,
			       HEAD "resources = (\n" TOY("t", "%s") " ); } );\n", cases[i].keys);
		assert_int_equal(config_load_text("toys", text, &config, &report), -EINVAL);
		assert_int_equal(report.errors, 1);
		assert_int_equal(report.problem[0].line, 4);
		assert_string_equal(report.problem[0].text, cases[i].errmsg);
	}
}

TEST(config_print_round_trip)
{
	struct config *config = load_config(ONE("colour = \"red\"; friends = [ \"a\", \"b\" ];")),
		      *again;
	char *text = config_print(config), *more, ret[RESOURCE_PREREQ_SIZE];

	assert_non_null(strstr(text, "\t\t\t\ttype = \"toy\";\n"));
	assert_non_null(strstr(text, "\t\t\t\tcolour = \"red\";\n"
				     "\t\t\t\tfriends = [ \"a\", \"b\" ];\n"
				     "\t\t\t\tsize = 5;\n"
				     "\t\t\t\tstart_timeout = \"3s\";\n"));
	again = load_config(text);
	more = config_print(again);
	assert_string_equal(text, more);
	assert_int_equal(config->hash, again->hash);
	assert_true(config->resources[0].type->get_prerequisite(&config->resources[0], 0, ret));
	assert_string_equal(ret, "program /toys/red");
	free(text);
	free(more);
	(void)config_free(config);
	(void)config_free(again);
}

TEST(config_differences)
{
	struct config *from = load_config(ONE("colour = \"red\"; size = 2;"));
	struct config *to = load_config(ONE("colour = \"blue\"; friends = \"a\"; size = 2;"));
	struct config *slower =
		load_config(ONE("colour = \"red\"; size = 2; start_timeout = \"9s\";"));
	char *text = config_format_differences(from, to);
	uint8_t affected[GROUPS_MAX / 8];

	assert_string_equal(text, "resource t of group g: colour: \"red\" -> \"blue\"\n"
				  "resource t of group g: friends: [ \"a\" ] added\n");
	config_find_affected_groups(from, to, affected);
	assert_int_equal(affected[0], 1);
	/* The changed resource counts as a different resource. */
	assert_int_equal(config_classify_change(from, to, 0), CONFIG_RESOURCE_REMOVED);
	assert_int_equal(config_classify_change(from, slower, 0), CONFIG_RESOURCE_UNCHANGED);
	/* A timeout does not affect the resource's identity. */
	config_find_affected_groups(from, slower, affected);
	assert_int_equal(affected[0], 0);
	free(text);
	(void)config_free(from);
	(void)config_free(to);
	(void)config_free(slower);
}

/* ---- operations ---- */

struct fixture {
	struct config *config;
	struct resources *resources;
	char directory[32];
	struct core_event event; /* the most recent event; `n` counts them */
	char text[EVENT_TEXT_SIZE];
	int n, iterations;
	uint8_t found; /* last enum unmanaged_state reported; not counted in `n` */
	enum event_id last_logged;
	struct clone_input clone_input;
	sd_event *loop;
	struct proc_jobs *jobs;
};

static void on_core_event(const struct core_event *event, void *userdata)
{
	struct fixture *f = userdata;
	const char *text = event->type == CORE_EVENT_RESOURCE_LOST ? event->resource_lost.text
								   : event->resource_done.text;

	if (event->type == CORE_EVENT_UNMANAGED) {
		f->found = event->unmanaged.unmanaged;
		return;
	}
	f->event = *event;
	(void)snprintf(f->text, sizeof f->text, "%s", text ? text : "");
	f->n++;
}

static void on_loop_iteration(void *userdata)
{
	((struct fixture *)userdata)->iterations++;
}

static void on_log_event(enum event_id id, uint16_t resource, const char *text, void *userdata)
{
	(void)resource;
	(void)text;
	((struct fixture *)userdata)->last_logged = id;
}

static void describe_group(uint16_t resource, struct exec_context *context, void *userdata)
{
	(void)resource;
	(void)userdata;
	context->priority = 7;
}

static void get_clone_input(uint16_t resource, struct clone_input *ret, void *userdata);

static const char *filter_pin; /* The job of L40 fails to attach the filter "broken". */

static int get_filter_pin(char ret[static PATH_MAX], char[static EVENT_TEXT_SIZE], void *)
{
	(void)snprintf(ret, PATH_MAX, "%s", filter_pin);
	return 0;
}

static int filter_toy(int, char **argv)
{
	return strcmp(argv[1], "broken") == 0;
}

static void open_resources(struct fixture *f)
{
	const struct resource_context host = {.drivers = resource_drivers,
					      .config = f->config,
					      .event = f->loop,
					      .jobs = f->jobs,
					      .userdata = f,
					      .post = on_core_event,
					      .process_events = on_loop_iteration,
					      .log_event = on_log_event,
					      .describe = describe_group,
					      .get_lease_filter = get_filter_pin,
					      .filter_instance = filter_toy,
					      .instance = get_clone_input};

	assert_int_equal(resources_new(&host, f->directory, &f->resources), 0);
}

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);

	memset(&toy_state, 0, sizeof toy_state);
	toy_driver.untrusted_probe = false;
	(void)snprintf(f->directory, sizeof f->directory, "/tmp/test_toy.XXXXXX");
	assert_non_null(mkdtemp(f->directory));
	f->config = load_config(HEAD "resources = ( " TOY("a", "colour = \"red\";") ", " TOY(
		"b", "colour = \"blue\";") " ); } );\n");
	assert_true(sd_event_new(&f->loop) >= 0);
	assert_int_equal(proc_jobs_new(f->loop, 0, f->directory, &f->jobs), 0);
	open_resources(f);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	char command[128];

	f->resources = resources_free(f->resources);
	assert_int_equal(toy_state.states, 0);
	f->jobs = proc_jobs_free(f->jobs);
	f->loop = sd_event_unref(f->loop);
	(void)config_free(f->config);
	/* The job helper exits a moment later, and may still create a file at the old path. */
	(void)snprintf(command, sizeof command, "d=%s; mv $d $d~ && rm -rf $d~", f->directory);
	assert_int_equal(system(command), 0);
	free(f);
	return 0;
}

static void send_action(struct fixture *f, enum core_action_type type, uint32_t operation)
{
	f->n = 0;
	resources_execute_action(
		f->resources,
		&(struct core_action){.type = type,
				      .resource = {.operation = operation, .resource = 1}});
}

static void assert_done_event(struct fixture *f, uint32_t operation, uint8_t result,
			      const char *text)
{
	assert_int_equal(f->n, 1);
	assert_int_equal(f->event.type, CORE_EVENT_RESOURCE_DONE);
	assert_int_equal(f->event.resource_done.operation, operation);
	assert_int_equal(f->event.resource_done.result, result);
	assert_string_equal(f->text, text);
}

/* A floating IP counts as served until the other resources of its group have stopped (K12). */
TEST(fip_is_served_until_group_has_stopped, setup, teardown)
{
	const struct net_fip_config fip = {.family = AF_INET, .address.v4.s_addr = 7};
	const struct in_addr other = {8};
	struct leftover_resources left;
	struct fixture *f = *state;

	f->config->resources[0].fip = &fip;
	free(f->config->run_directory);
	f->config->run_directory = strdup(f->directory);
	toy_state.result = RESOURCE_DONE;
	assert_false(resources_fip_group_may_run(f->resources, AF_INET, &fip.address));
	send_action(f, CORE_ACTION_RESOURCE_START, 11);
	toy_state.result = -EIO;
	send_action(f, CORE_ACTION_RESOURCE_STOP, 12);
	assert_true(resources_fip_group_may_run(f->resources, AF_INET, &fip.address));
	assert_false(resources_fip_group_may_run(f->resources, AF_INET, &other));
	assert_int_equal(resources_find_leftovers(f->config, &left), 0);
	assert_true(left.any);
	assert_string_equal(left.unknown, "");
	assert_true(resources_fip_group_has_orphans(f->config));
	toy_state.result = RESOURCE_DONE;
	send_action(f, CORE_ACTION_RESOURCE_STOP, 13);
	assert_false(resources_fip_group_may_run(f->resources, AF_INET, &fip.address));
	assert_false(resources_fip_group_has_orphans(f->config));
}

TEST(start_and_stop, setup, teardown)
{
	struct fixture *f = *state;

	send_action(f, CORE_ACTION_RESOURCE_START, 11);
	assert_string_equal(toy_state.last_call, "start");
	assert_string_equal(((struct toy_config *)toy_state.order.priv)->colour, "blue");
	assert_ptr_equal(toy_state.order.state, &toy_state);
	assert_string_equal(toy_state.order.context.group, "g");
	assert_int_equal(toy_state.order.context.priority, 7);
	assert_int_equal(f->n, 0);
	resources_report_result(f->resources, 11, RESOURCE_RESULT_OK, NULL);
	assert_done_event(f, 11, RESOURCE_RESULT_OK, "");

	/* A new daemon knows that the resource must be stopped. */
	f->resources = resources_free(f->resources);
	open_resources(f);
	resources_find_orphans(f->resources);
	assert_false(resources_get_orphans(f->resources)[0]);
	assert_true(resources_get_orphans(f->resources)[1]);
	toy_state.result = RESOURCE_DONE;
	send_action(f, CORE_ACTION_RESOURCE_STOP, 12);
	assert_string_equal(toy_state.last_call, "stop");
	assert_true(toy_state.order.orphan);
	assert_done_event(f, 12, RESOURCE_RESULT_OK, "");
	assert_int_equal(f->last_logged, EVENT_ORPHAN_STOPPED);
	resources_find_orphans(f->resources);
	assert_false(resources_get_orphans(f->resources)[1]);
}

TEST(failed_and_timed_out_operations, setup, teardown)
{
	struct fixture *f = *state;

	toy_state.result = -ENOENT;
	send_action(f, CORE_ACTION_RESOURCE_START, 1);
	assert_done_event(f, 1, RESOURCE_RESULT_FAILED,
			  "cannot wind it up: No such file or directory");
	toy_state.result = 0;
	send_action(f, CORE_ACTION_RESOURCE_START, 2);
	resources_report_result(f->resources, 2, RESOURCE_RESULT_FAILED, "ouch");
	assert_done_event(f, 2, RESOURCE_RESULT_FAILED, "ouch");
	send_action(f, CORE_ACTION_RESOURCE_STOP, 3);
	send_action(f, CORE_ACTION_RESOURCE_KILL, 3);
	assert_string_equal(toy_state.last_call, "kill");
	assert_true(toy_state.order.pending);
	assert_done_event(f, 3, RESOURCE_RESULT_TIMEOUT, "it plays indefinitely");
	resources_find_orphans(f->resources);
	assert_true(resources_get_orphans(f->resources)[1]); /* the resource may still be running */
	/* When the configuration changes, only a stop in progress is aborted. */
	send_action(f, CORE_ACTION_RESOURCE_STOP, 4);
	resources_abort_stop(f->resources, 0);
	assert_int_equal(f->n, 0);
	resources_abort_stop(f->resources, 1);
	assert_done_event(f, 4, RESOURCE_RESULT_TIMEOUT, "it plays indefinitely");
}

/* A failed stop is tolerated if the next owner will cut this node off from the resource anyway. */
TEST(failed_stop_is_tolerated_if_safe, setup, teardown)
{
	struct fixture *f = *state;

	toy_state.may_abandon = true;
	send_action(f, CORE_ACTION_RESOURCE_START, 1);
	resources_report_result(f->resources, 1, RESOURCE_RESULT_FAILED, "ouch");
	assert_done_event(f, 1, RESOURCE_RESULT_FAILED, "ouch");
	send_action(f, CORE_ACTION_RESOURCE_STOP, 2);
	resources_report_result(f->resources, 2, RESOURCE_RESULT_FAILED, "ouch");
	assert_done_event(f, 2, RESOURCE_RESULT_OK, "stop incomplete, but failover is safe: ouch");
	send_action(f, CORE_ACTION_RESOURCE_STOP, 3);
	send_action(f, CORE_ACTION_RESOURCE_KILL, 3);
	assert_done_event(f, 3, RESOURCE_RESULT_OK,
			  "stop incomplete, but failover is safe: it plays indefinitely");
}

TEST(process_exit_maps_to_result)
{
	static const struct {
		struct proc_result end;
		uint8_t result;
	} cases[] = {
		{{.outcome = PROC_EXITED}, RESOURCE_RESULT_OK},
		{{.outcome = PROC_EXITED, .code = 1}, RESOURCE_RESULT_FAILED},
		{{.outcome = PROC_NOT_RUN}, RESOURCE_RESULT_FAILED},
		{{.outcome = PROC_EXITED, .aborted = true}, RESOURCE_RESULT_TIMEOUT},
		{{.outcome = PROC_STUCK, .aborted = true}, RESOURCE_RESULT_TIMEOUT},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		assert_int_equal(resource_result_from_exit(&cases[i].end), cases[i].result);
}

TEST(failed_probe_reports_lost_resource, setup, teardown)
{
	struct fixture *f = *state;

	resources_probe(f->resources, 1);
	assert_string_equal(toy_state.last_call, "look");
	assert_int_equal(f->found, UNMANAGED_PROBING);
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_int_equal(f->found, UNMANAGED_RUNNING);
	assert_int_equal(f->n, 0);
	resources_probe(f->resources, 1);
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_FAILED,
				"gone");
	assert_int_equal(f->n, 1);
	assert_int_equal(f->event.type, CORE_EVENT_RESOURCE_LOST);
	assert_int_equal(f->event.resource_lost.resource, 1);
	assert_string_equal(f->text, "gone");
	resources_dispatch_events(f->resources);
	assert_string_equal(toy_state.last_call, "dispatch");
	resources_stop_all_fips(f->resources); /* the toy has no addresses */
	assert_string_equal(toy_state.last_call, "dispatch");
}

/*
 * Simulates a probe that finds the resource running, and then stops the resource. Returns the
 * operation ID of the next probe.
 */
static uint32_t find_and_stop(struct fixture *f)
{
	resources_probe(f->resources, 1);
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_OK, NULL);
	send_action(f, CORE_ACTION_RESOURCE_STOP, 1);
	resources_report_result(f->resources, 1, RESOURCE_RESULT_OK, NULL);
	assert_string_equal(toy_state.last_call, "look");
	f->found = UNMANAGED_NONE;
	return toy_state.order.operation;
}

/*
 * Tests a faulty probe that still reports the resource as running after a stop. That result is not
 * passed to the core, which would otherwise stop the resource again and again (G22a).
 */
TEST(always_running_probe_is_detected, setup, teardown)
{
	struct fixture *f = *state;
	uint32_t operation;

	toy_driver.untrusted_probe = true;
	resources_report_result(f->resources, find_and_stop(f), RESOURCE_RESULT_FAILED, NULL);
	assert_false(resources_monitor_always_running(f->resources, 1));

	/* A start begins before the probe has completed, so the probe's result is meaningless. */
	operation = find_and_stop(f);
	send_action(f, CORE_ACTION_RESOURCE_START, 2);
	resources_report_result(f->resources, operation, RESOURCE_RESULT_OK, NULL);
	assert_false(resources_monitor_always_running(f->resources, 1));
	send_action(f, CORE_ACTION_RESOURCE_STOP, 3);
	resources_report_result(f->resources, 3, RESOURCE_RESULT_OK, NULL);
	assert_string_equal(toy_state.last_call, "stop");

	resources_report_result(f->resources, find_and_stop(f), RESOURCE_RESULT_OK, NULL);
	assert_true(resources_monitor_always_running(f->resources, 1));
	assert_int_equal(f->last_logged, EVENT_MONITOR_UNRELIABLE);
	assert_int_equal(f->found, UNMANAGED_NONE);

	resources_probe(f->resources, 1);
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_FAILED,
				NULL);
	assert_false(resources_monitor_always_running(f->resources, 1));
}

/* A successful program can report a message, for example that it has repaired something. */
TEST(successful_program_can_report_text, setup, teardown)
{
	struct fixture *f = *state;
	char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"},
			(char[]){"echo reason: it was mended >&2"}, NULL};

	toy_state.program = argv;
	for (uint32_t i = 1; i <= 2; i++) {
		f->iterations = 0;
		send_action(f, i == 1 ? CORE_ACTION_RESOURCE_START : CORE_ACTION_RESOURCE_STOP, i);
		while (f->iterations == 0)
			assert_true(sd_event_run(f->loop, UINT64_MAX) >= 0);
		assert_done_event(f, i, RESOURCE_RESULT_OK, "it was mended");
	}
	toy_state.program = NULL;
}

/* A resource counts as lost only if the probe's exit status clearly says that it is not running. */
TEST(inconclusive_probe_is_no_loss, setup, teardown)
{
	static const struct {
		const char *path, *script;
		int lost;
		enum unmanaged_state found;
	} cases[] = {
		{"/bin/sh", "exit 0", 0, UNMANAGED_RUNNING},
		{"/bin/sh", "exit 7", 1, UNMANAGED_NONE},
		{"/bin/sh", "exit 8", 0, UNMANAGED_RUNNING}, /* the type treats 8 as running */
		{"/bin/sh", "exit 3", 0, UNMANAGED_PROBE_FAILED},
		{"/bin/sh", "kill -9 $$", 0, UNMANAGED_PROBE_FAILED},
		{"/no/such/program", "", 0, UNMANAGED_NONE},
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char *argv[] = {(char *)(uintptr_t)cases[i].path, (char[]){"-c"},
				(char *)(uintptr_t)cases[i].script, NULL};

		toy_state.program = argv;
		f->n = f->iterations = 0;
		resources_probe(f->resources, 1);
		while (f->iterations == 0)
			assert_true(sd_event_run(f->loop, UINT64_MAX) >= 0);
		assert_int_equal(f->n, cases[i].lost);
		assert_int_equal(f->found, cases[i].found);
	}
}

/*
 * Repeated probes must not add further watches on the resource's processes, because each watch
 * holds file descriptors for as long as the resource runs.
 */
/* pytest: root */
TEST(processes_are_watched_only_once, setup, teardown)
{
	struct fixture *f = *state;
	_cleanup_close_ int marker_dir = run_marker_open_dir(f->directory);

	if (proc_jobs_check_cgroups(f->jobs) < 0)
		skip();
	assert_int_equal(run_marker_create(marker_dir, "b"), 0);
	assert_int_equal(run_marker_set_processes(marker_dir, "b"), 0);
	for (int i = 0; i < 3; i++) {
		resources_probe(f->resources, 1);
		resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_OK,
					NULL);
	}
	assert_int_equal(proc_jobs_count_running(f->jobs), 1);
}

/* A resource keeps its state when a reload changes its index. */
TEST(reload_keeps_resource_identity, setup, teardown)
{
	struct fixture *f = *state;
	struct config *config = load_config(HEAD "resources = ( " TOY(
		"b", "colour = \"blue\";") ", " TOY("c", "colour = \"red\";") " ); } );\n");
	uint16_t number;

	send_action(f, CORE_ACTION_RESOURCE_START, 5);
	number = toy_state.order.number;
	resources_reload(f->resources, config);
	(void)config_free(f->config);
	f->config = config;
	resources_probe(f->resources, 0);
	assert_int_equal(toy_state.order.number, number);
	resources_probe(f->resources, 1);
	assert_int_not_equal(toy_state.order.number, number);
}

static void get_clone_input(uint16_t resource, struct clone_input *ret, void *userdata)
{
	assert_int_equal(resource, 1);
	*ret = ((struct fixture *)userdata)->clone_input;
}

/*
 * A clone instance starts automatically, so the core's start action only promotes it. A restarted
 * daemon adopts the running instance.
 */
TEST(clone_life_cycle, setup, teardown)
{
	struct fixture *f = *state;

	f->config->resources[1].everywhere = true;
	f->clone_input =
		(struct clone_input){.may_act = true, .should_run = true, .lease_valid = true};
	resources_advance_clones(f->resources);
	assert_string_equal(toy_state.last_call, "start");
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_int_equal(f->found, UNMANAGED_STANDBY);
	assert_int_equal(f->last_logged, EVENT_INSTANCE_STARTED);
	assert_true(resources_have_active_clones(f->resources));
	toy_state.last_call[0] = '\0';
	send_action(f, CORE_ACTION_RESOURCE_START, 21); /* the toy has nothing to promote */
	assert_done_event(f, 21, RESOURCE_RESULT_OK, "");
	f->resources = resources_free(f->resources);
	open_resources(f);
	resources_find_orphans(f->resources);
	assert_true(resources_get_orphans(f->resources)[1]);
	send_action(f, CORE_ACTION_RESOURCE_STOP, 22);
	assert_done_event(f, 22, RESOURCE_RESULT_OK, "");
	assert_string_equal(toy_state.last_call, "");

	resources_report_lost(f->resources, 1, "gone"); /* a failed standby is handled locally */
	assert_int_equal(f->n, 1);
	assert_int_equal(f->last_logged, EVENT_INSTANCE_FAILED);
	assert_int_equal(f->found, UNMANAGED_NONE);
	assert_string_equal(toy_state.last_call, "stop");
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_string_equal(toy_state.last_call, "start");
	assert_null(resources_clone_failure_reason(f->resources, 1));
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_FAILED,
				"no spring");
	assert_string_equal(resources_clone_failure_reason(f->resources, 1), "no spring");
	assert_string_equal(toy_state.last_call, "stop");
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_string_equal(resources_clone_failure_reason(f->resources, 1), "no spring");
	assert_false(resources_have_active_clones(f->resources));
}

static const char *reconcile_script; /* the shell command that acts as the reconcile program */

static int toy_reconcile(const struct resource_command *request, bool)
{
	char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, (char *)(uintptr_t)reconcile_script,
			NULL};

	return resources_run_program(request, &(struct proc_program){.argv = argv,
								     .env = (char *[]){NULL},
								     .reason_prefix = "reason: "});
}

static bool toy_is_promotable(const struct resource_config *)
{
	return true;
}

/* Waits until the current or the next reconcile run has finished. */
static void await_reconcile(struct fixture *f)
{
	for (f->iterations = 0; f->iterations == 0; resources_advance_clones(f->resources))
		assert_true(sd_event_run(f->loop, 10000) >= 0);
}

/* The reconcile program decides when a clone instance may start and when it has failed (G48). */
TEST(clone_reconcile_results, setup, teardown)
{
	struct fixture *f = *state;

	promotable = toy;
	promotable.has_reconcile = true;
	promotable.is_promotable = toy_is_promotable;
	promotable_driver.start_stop = toy_run;
	promotable_driver.reconcile = toy_reconcile;
	promotable_driver.kill = resources_kill_program;
	f->config->resources[1].type = &promotable;
	f->config->resources[1].everywhere = true;
	f->clone_input =
		(struct clone_input){.may_act = true, .should_run = true, .lease_valid = true};
	assert_non_null(resources_clone_wait_reason(f->resources, 1));
	reconcile_script = "echo reason: too early >&2; exit 101";
	await_reconcile(f);
	assert_string_equal(resources_clone_wait_reason(f->resources, 1), "too early");
	assert_string_equal(toy_state.last_call, "");
	reconcile_script = "exit 100";
	while (!toy_state.last_call[0])
		await_reconcile(f);
	assert_string_equal(toy_state.last_call, "start");
	reconcile_script = "exit 0";
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_non_null(resources_clone_wait_reason(f->resources, 1));
	while (resources_clone_wait_reason(f->resources, 1))
		await_reconcile(f);
	reconcile_script = "echo reason: no space >&2; exit 103";
	while (!resources_clone_storage_warning(f->resources, 1))
		await_reconcile(f);
	assert_string_equal(resources_clone_storage_warning(f->resources, 1), "no space");
	assert_null(resources_clone_wait_reason(f->resources, 1));
	reconcile_script = "echo reason: no answer >&2; exit 104";
	while (!resources_clone_is_silent(f->resources, 1))
		await_reconcile(f);
	assert_string_equal(resources_clone_wait_reason(f->resources, 1), "no answer");
	assert_string_equal(toy_state.last_call, "start");
	reconcile_script = "echo reason: broken >&2; exit 7";
	while (f->last_logged != EVENT_INSTANCE_FAILED)
		await_reconcile(f);
	assert_false(resources_clone_is_silent(f->resources, 1));
	assert_string_equal(toy_state.last_call, "stop");
	/* an action must not wait for the reconcile program */
	reconcile_script = "exec sleep 1000";
	f->config->resources[1].start_timeout_us = HOURS(1);
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_OK, NULL);
	send_action(f, CORE_ACTION_RESOURCE_STOP, 5);
	while (f->n == 0)
		assert_true(sd_event_run(f->loop, UINT64_MAX) >= 0);
	assert_done_event(f, 5, RESOURCE_RESULT_OK, "");
	f->config->resources[1].type = &toy;
}

/* Waits for the next job, and returns whether the instance then counts as filtered. */
static bool is_filtered_after_job(struct fixture *f)
{
	for (f->iterations = 0; f->iterations == 0;)
		assert_true(sd_event_run(f->loop, 10 * USEC_PER_SEC) > 0);
	return resources_clone_is_filtered(f->resources, 1);
}

static void change_role(struct fixture *f, enum core_action_type action)
{
	send_action(f, action, 7);
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_done_event(f, 7, RESOURCE_RESULT_OK, "");
}

TEST(primary_counts_as_filtered_only_after_a_check, setup, teardown)
{
	struct fixture *f = *state;

	promotable = toy;
	promotable.is_promotable = promotable.is_contained = toy_is_promotable;
	promotable_driver = (struct resource_driver){.type = &promotable, .start_stop = toy_run};
	f->config->resources[0].isolated = true;
	f->config->resources[1].type = &promotable;
	f->config->resources[1].everywhere = true;
	f->config->groups[0].park_timeout_us = USEC_PER_SEC;
	f->clone_input =
		(struct clone_input){.may_act = true, .should_run = true, .lease_valid = true};
	filter_pin = "sound";
	resources_advance_clones(f->resources);
	resources_report_result(f->resources, toy_state.order.operation, RESOURCE_RESULT_OK, NULL);
	/* The job that removes the filter of an earlier daemon is still running. */
	change_role(f, CORE_ACTION_RESOURCE_START);
	assert_false(is_filtered_after_job(f));
	assert_true(is_filtered_after_job(f));

	f->resources = resources_free(f->resources);
	open_resources(f);
	resources_advance_clones(f->resources);
	assert_false(resources_clone_is_filtered(f->resources, 1));
	assert_true(is_filtered_after_job(f));

	change_role(f, CORE_ACTION_RESOURCE_STOP);
	assert_false(resources_clone_is_filtered(f->resources, 1));
	assert_false(is_filtered_after_job(f));
	filter_pin = "broken";
	change_role(f, CORE_ACTION_RESOURCE_START);
	assert_false(is_filtered_after_job(f));
	f->config->resources[1].type = &toy;
}

TEST(demotion_leaves_time_for_a_stop)
{
	const struct resource_config config = {.stop_timeout_us = SECONDS(60)};
	struct resource_command cmd = {.config = &config, .stop = true};

	assert_int_equal(resources_instance_timeout_us(&cmd), SECONDS(60));
	cmd.role_change = true;
	assert_int_equal(resources_instance_timeout_us(&cmd), SECONDS(30));
}
