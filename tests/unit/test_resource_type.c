/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A type of resources is one file and one row: this one is a toy, and its row stands in a table of
 * the test's own. It is configured, checked, printed, compared, started, stopped, looked at and
 * lost by the code that does so for the real ones.
 */
#include "include/resource.h"
#include "resource/held.h"
#include "resource/types.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

/* ---- the toy ---- */

struct toy_own {
	char *colour;
	char **friends;
	uint32_t size;
};

static int parse_colour(const struct config_slot *slot, const char *text, struct config_why *why)
{
	if (strcmp(text, "red") != 0 && strcmp(text, "blue") != 0)
		return config_why_set(why, "toys are red or blue");
	return config_set_text(slot, text);
}

static int parse_friend(const struct config_slot *slot, const char *text, struct config_why *why)
{
	return *text ? config_add_word(slot, text) : config_why_set(why, "who?");
}

static const struct config_type colour = {.expect = "a colour in quotes",
					  .kinds = KIND_STRING,
					  .parse = parse_colour,
					  .print = config_print_text,
					  .free = config_free_text};
static const struct config_type friends = {.expect = "a list of friends",
					   .kinds = KIND_LIST | KIND_STRING,
					   .parse = parse_friend,
					   .print = config_print_words,
					   .free = config_free_words};

static const struct config_key keys[] = {
	{.name = "colour", .type = &colour, OWN(toy_own, colour), .required = true, .help = "its"},
	{.name = "friends", .type = &friends, OWN(toy_own, friends), .max = 3, .help = "of it"},
	{KEY("size", number32), OWN(toy_own, size), .min = 1, .max = 9, .fallback = "5",
	 .help = ""},
	RESOURCE_LIMITS(SECONDS(1), SECONDS(9), "3s"),
	{.name = NULL},
};

static void check(const struct config *config, uint16_t index, struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct toy_own *own = r->own;

	if (own->size == 9 && strcmp(own->colour, "red") == 0)
		config_report_error(report, r->line, "resource \"%s\": no toy is so big and red",
				    r->name);
}

static bool need(const struct resource_config *r, unsigned int i,
		 char ret[static RESOURCE_NEED_SIZE])
{
	(void)snprintf(ret, RESOURCE_NEED_SIZE, "program /toys/%s",
		       ((const struct toy_own *)r->own)->colour);
	return i == 0;
}

/* What it was told last. */
static struct {
	struct resource_order order;
	char done[16];
	int answer;
	int states;
	char *const *program; /* that it starts, stops and looks by; NULL: none */
	bool lets_go;
} told;

static int begin(struct resources *resources, void **ret_state)
{
	(void)resources;
	told.states++;
	*ret_state = &told;
	return 0;
}

static void end(void *state)
{
	assert_ptr_equal(state, &told);
	told.states--;
}

static int tell(const struct resource_order *order, const char *what)
{
	told.order = *order;
	(void)snprintf(told.done, sizeof told.done, "%s", what);
	return told.answer;
}

static int run(const struct resource_order *order)
{
	struct proc_program program = {
		.argv = told.program, .env = (char *[]){NULL}, .mark = "reason: ", .says = true};

	return told.program ? resources_run_program(order, &program)
			    : tell(order, order->stop ? "stop" : "start");
}

static int end_order(const struct resource_order *order)
{
	(void)tell(order, "kill");
	return RESOURCE_DONE;
}

static int look(const struct resource_order *order)
{
	struct proc_program program = {.argv = told.program, .env = (char *[]){NULL}};

	return told.program ? resources_run_program(order, &program) : tell(order, "look");
}

static enum resource_found judge(const struct proc_end *end)
{
	if (end->code == 3)
		return RESOURCE_UNSURE;
	return end->code == 0 || end->code == 8 ? RESOURCE_RUNS : RESOURCE_GONE;
}

static void dispatch(struct resources *resources)
{
	assert_non_null(resources);
	(void)snprintf(told.done, sizeof told.done, "dispatch");
}

static bool lets_go(const struct resource_config *resource)
{
	(void)resource;
	return told.lets_go;
}

static struct resource_type toy = {
	.name = "toy",
	.keys = keys,
	.own_size = sizeof(struct toy_own),
	.check = check,
	.need = need,
	.begin = begin,
	.end = end,
	.run = run,
	.cannot = {"cannot wind it up", "cannot hold it"},
	.kill = end_order,
	.too_late = "it plays for ever",
	.look = look,
	.judge = judge,
	.lets_go = lets_go,
	.dispatch = dispatch,
};

/* The linker takes it before that of resource/types.c. */
const struct resource_type *const resource_types[] = {&toy, NULL};

/* ---- configuration ---- */

#define HEAD \
	"cluster = { name = \"c\"; };\nnodes = ( { name = \"n1\"; } );\ngroups = ( { name = \"g\"; "
#define TOY(name, more) "{ type = \"toy\"; name = \"" name "\"; " more " }"
#define ONE(more)	HEAD "resources = (\n" TOY("t", more) " ); } );\n"

static struct config *load(const char *text)
{
	static struct config_report report;
	struct config *config = NULL;

	if (config_load_text("toys", text, &config, &report) < 0)
		config_report_write(&report, "toys", stderr);
	assert_non_null(config);
	return config;
}

TEST(refused)
{
	static const struct {
		const char *keys, *why;
	} rows[] = {
		{"colour = \"green\";", "resource \"t\": colour = \"green\": toys are red or blue"},
		{"colour = 5;", "resource \"t\": colour = 5: must be a colour in quotes"},
		{"", "resource \"t\": key \"colour\" is missing (its)"},
		{"colour = \"red\"; size = 10;",
		 "resource \"t\": size = 10: must be a number from 1 to 9"},
		{"colour = \"red\"; friends = [ \"\" ];", "resource \"t\": friends = \"\": who?"},
		{"colour = \"red\"; sice = 3;",
		 "resource \"t\": unknown key \"sice\". Did you mean \"size\"?"},
		{"colour = \"red\"; size = 9;", "resource \"t\": no toy is so big and red"},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		static struct config_report report;
		struct config *config = NULL;
		char text[512];

		(void)snprintf(text, sizeof text,
			       HEAD "resources = (\n" TOY("t", "%s") " ); } );\n", rows[i].keys);
		assert_int_equal(config_load_text("toys", text, &config, &report), -EINVAL);
		assert_int_equal(report.errors, 1);
		assert_int_equal(report.problem[0].line, 4);
		assert_string_equal(report.problem[0].text, rows[i].why);
	}
}

TEST(printed_back)
{
	struct config *config = load(ONE("colour = \"red\"; friends = [ \"a\", \"b\" ];")), *again;
	char *text = config_print(config), *more, ret[RESOURCE_NEED_SIZE];

	assert_non_null(strstr(text, "\t\t\t\ttype = \"toy\";\n"));
	assert_non_null(strstr(text, "\t\t\t\tcolour = \"red\";\n"
				     "\t\t\t\tfriends = [ \"a\", \"b\" ];\n"
				     "\t\t\t\tsize = 5;\n"
				     "\t\t\t\tstart_timeout = \"3s\";\n"));
	again = load(text);
	more = config_print(again);
	assert_string_equal(text, more);
	assert_int_equal(config->hash, again->hash);
	assert_true(config->resources[0].type->need(&config->resources[0], 0, ret));
	assert_string_equal(ret, "program /toys/red");
	free(text);
	free(more);
	(void)config_free(config);
	(void)config_free(again);
}

TEST(compared)
{
	struct config *from = load(ONE("colour = \"red\"; size = 2;"));
	struct config *to = load(ONE("colour = \"blue\"; friends = \"a\"; size = 2;"));
	struct config *slower = load(ONE("colour = \"red\"; size = 2; start_timeout = \"9s\";"));
	char *text = config_differences(from, to);
	uint8_t affected[GROUPS_MAX / 8];

	assert_string_equal(text, "resource t of group g: colour: \"red\" -> \"blue\"\n"
				  "resource t of group g: friends: [ \"a\" ] added\n");
	config_affected(from, to, affected);
	assert_int_equal(affected[0], 1);
	assert_int_equal(config_fate(from, to, 0), CONFIG_REMOVES); /* it is another toy */
	assert_int_equal(config_fate(from, slower, 0), CONFIG_KEEPS);
	config_affected(from, slower, affected); /* how it is looked after, not what it is */
	assert_int_equal(affected[0], 0);
	free(text);
	(void)config_free(from);
	(void)config_free(to);
	(void)config_free(slower);
}

/* ---- work ---- */

struct fixture {
	struct config *config;
	struct resources *resources;
	char directory[32];
	struct core_event event; /* the last one, and how many there were */
	char text[EVENT_TEXT_SIZE];
	int n, turns;
	uint8_t found; /* enum found_state: told last, and not counted */
	enum event_id said;
	struct instance_facts facts;
	sd_event *loop;
	struct proc_jobs *jobs;
};

static void post(const struct core_event *event, void *userdata)
{
	struct fixture *f = userdata;
	const char *text = event->type == CORE_EVENT_RESOURCE_LOST ? event->resource_lost.text
								   : event->resource_done.text;

	if (event->type == CORE_EVENT_FOUND) {
		f->found = event->found.found;
		return;
	}
	f->event = *event;
	(void)snprintf(f->text, sizeof f->text, "%s", text ? text : "");
	f->n++;
}

static void turn(void *userdata)
{
	((struct fixture *)userdata)->turns++;
}

static void say(enum event_id id, uint16_t resource, const char *text, void *userdata)
{
	(void)resource;
	(void)text;
	((struct fixture *)userdata)->said = id;
}

static void describe(uint16_t resource, struct exec_context *context, void *userdata)
{
	(void)resource;
	(void)userdata;
	context->priority = 7;
}

static void instance(uint16_t resource, struct instance_facts *ret, void *userdata);

static void open_resources(struct fixture *f)
{
	const struct resource_host host = {.types = resource_types,
					   .config = f->config,
					   .jobs = f->jobs,
					   .userdata = f,
					   .post = post,
					   .turn = turn,
					   .say = say,
					   .describe = describe,
					   .instance = instance};

	assert_int_equal(resources_new(&host, f->directory, &f->resources), 0);
}

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);

	memset(&told, 0, sizeof told);
	toy.untrusted_look = false;
	(void)snprintf(f->directory, sizeof f->directory, "/tmp/test_toy.XXXXXX");
	assert_non_null(mkdtemp(f->directory));
	f->config = load(HEAD "resources = ( " TOY("a", "colour = \"red\";") ", " TOY(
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
	char command[64];

	f->resources = resources_free(f->resources);
	assert_int_equal(told.states, 0);
	f->jobs = proc_jobs_free(f->jobs);
	f->loop = sd_event_unref(f->loop);
	(void)config_free(f->config);
	(void)snprintf(command, sizeof command, "rm -rf %s", f->directory);
	assert_int_equal(system(command), 0);
	free(f);
	return 0;
}

static void order(struct fixture *f, enum core_action_type type, uint32_t operation)
{
	f->n = 0;
	resources_action(f->resources, &(struct core_action){.type = type,
							     .resource = {.operation = operation,
									  .resource = 1}});
}

static void assert_answer(struct fixture *f, uint32_t operation, uint8_t result, const char *text)
{
	assert_int_equal(f->n, 1);
	assert_int_equal(f->event.type, CORE_EVENT_RESOURCE_DONE);
	assert_int_equal(f->event.resource_done.operation, operation);
	assert_int_equal(f->event.resource_done.result, result);
	assert_string_equal(f->text, text);
}

/* Rule K12: a floating IP counts as served until the other resources of its group have stopped. */
TEST(may_serve, setup, teardown)
{
	const struct net_fip_config fip = {.family = AF_INET, .address.v4.s_addr = 7};
	const struct in_addr other = {8};
	struct fixture *f = *state;

	f->config->resources[0].fip = &fip;
	free(f->config->run_directory);
	f->config->run_directory = strdup(f->directory);
	told.answer = RESOURCE_DONE;
	assert_false(resources_may_serve(f->resources, AF_INET, &fip.address));
	order(f, CORE_ACTION_RESOURCE_START, 11);
	told.answer = -EIO;
	order(f, CORE_ACTION_RESOURCE_STOP, 12);
	assert_true(resources_may_serve(f->resources, AF_INET, &fip.address));
	assert_false(resources_may_serve(f->resources, AF_INET, &other));
	assert_true(resources_left_serving(f->config));
	told.answer = RESOURCE_DONE;
	order(f, CORE_ACTION_RESOURCE_STOP, 13);
	assert_false(resources_may_serve(f->resources, AF_INET, &fip.address));
	assert_false(resources_left_serving(f->config));
}

TEST(start_and_stop, setup, teardown)
{
	struct fixture *f = *state;

	order(f, CORE_ACTION_RESOURCE_START, 11);
	assert_string_equal(told.done, "start");
	assert_string_equal(((struct toy_own *)told.order.own)->colour, "blue");
	assert_ptr_equal(told.order.state, &told);
	assert_string_equal(told.order.context.group, "g");
	assert_int_equal(told.order.context.priority, 7);
	assert_int_equal(f->n, 0);
	resources_done(f->resources, 11, RESOURCE_RESULT_OK, NULL);
	assert_answer(f, 11, RESOURCE_RESULT_OK, "");

	/* a successor knows that it must be stopped */
	f->resources = resources_free(f->resources);
	open_resources(f);
	resources_find_marked(f->resources);
	assert_false(resources_leftovers(f->resources)[0]);
	assert_true(resources_leftovers(f->resources)[1]);
	told.answer = RESOURCE_DONE;
	order(f, CORE_ACTION_RESOURCE_STOP, 12);
	assert_string_equal(told.done, "stop");
	assert_true(told.order.leftover);
	assert_answer(f, 12, RESOURCE_RESULT_OK, "");
	assert_int_equal(f->said, EVENT_CLEANED_LEFTOVER);
	resources_find_marked(f->resources);
	assert_false(resources_leftovers(f->resources)[1]);
}

TEST(failures, setup, teardown)
{
	struct fixture *f = *state;

	told.answer = -ENOENT;
	order(f, CORE_ACTION_RESOURCE_START, 1);
	assert_answer(f, 1, RESOURCE_RESULT_FAILED, "cannot wind it up: No such file or directory");
	told.answer = 0;
	order(f, CORE_ACTION_RESOURCE_START, 2);
	resources_done(f->resources, 2, RESOURCE_RESULT_FAILED, "ouch");
	assert_answer(f, 2, RESOURCE_RESULT_FAILED, "ouch");
	order(f, CORE_ACTION_RESOURCE_STOP, 3);
	order(f, CORE_ACTION_RESOURCE_KILL, 3);
	assert_string_equal(told.done, "kill");
	assert_true(told.order.running);
	assert_answer(f, 3, RESOURCE_RESULT_TIMEOUT, "it plays for ever");
	resources_find_marked(f->resources);
	assert_true(resources_leftovers(f->resources)[1]); /* it may run */
	/* its configuration changes: only a stop is ended */
	order(f, CORE_ACTION_RESOURCE_STOP, 4);
	resources_end_stop(f->resources, 0);
	assert_int_equal(f->n, 0);
	resources_end_stop(f->resources, 1);
	assert_answer(f, 4, RESOURCE_RESULT_TIMEOUT, "it plays for ever");
}

/* What its next owner cuts off may go on here. */
TEST(lets_go, setup, teardown)
{
	struct fixture *f = *state;

	told.lets_go = true;
	order(f, CORE_ACTION_RESOURCE_START, 1);
	resources_done(f->resources, 1, RESOURCE_RESULT_FAILED, "ouch");
	assert_answer(f, 1, RESOURCE_RESULT_FAILED, "ouch");
	order(f, CORE_ACTION_RESOURCE_STOP, 2);
	resources_done(f->resources, 2, RESOURCE_RESULT_FAILED, "ouch");
	assert_answer(f, 2, RESOURCE_RESULT_OK, "not completely, which harms no other node: ouch");
	order(f, CORE_ACTION_RESOURCE_STOP, 3);
	order(f, CORE_ACTION_RESOURCE_KILL, 3);
	assert_answer(f, 3, RESOURCE_RESULT_OK,
		      "not completely, which harms no other node: it plays for ever");
}

TEST(ends)
{
	static const struct {
		struct proc_end end;
		uint8_t result;
	} rows[] = {
		{{.how = PROC_EXITED}, RESOURCE_RESULT_OK},
		{{.how = PROC_EXITED, .code = 1}, RESOURCE_RESULT_FAILED},
		{{.how = PROC_NOT_RUN}, RESOURCE_RESULT_FAILED},
		{{.how = PROC_EXITED, .cut = true}, RESOURCE_RESULT_TIMEOUT},
		{{.how = PROC_STUCK, .cut = true}, RESOURCE_RESULT_TIMEOUT},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		assert_int_equal(resource_result_of(&rows[i].end), rows[i].result);
}

TEST(lost, setup, teardown)
{
	struct fixture *f = *state;

	resources_look(f->resources, 1);
	assert_string_equal(told.done, "look");
	assert_int_equal(f->found, FOUND_LOOKING);
	resources_done(f->resources, told.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_int_equal(f->found, FOUND_RUNNING);
	assert_int_equal(f->n, 0);
	resources_look(f->resources, 1);
	resources_done(f->resources, told.order.operation, RESOURCE_RESULT_FAILED, "gone");
	assert_int_equal(f->n, 1);
	assert_int_equal(f->event.type, CORE_EVENT_RESOURCE_LOST);
	assert_int_equal(f->event.resource_lost.resource, 1);
	assert_string_equal(f->text, "gone");
	resources_dispatch(f->resources);
	assert_string_equal(told.done, "dispatch");
	resources_stop_addresses(f->resources); /* it has none */
	assert_string_equal(told.done, "dispatch");
}

/* Finds the resource running and stops it. Returns the operation of the look that follows. */
static uint32_t find_and_stop(struct fixture *f)
{
	resources_look(f->resources, 1);
	resources_done(f->resources, told.order.operation, RESOURCE_RESULT_OK, NULL);
	order(f, CORE_ACTION_RESOURCE_STOP, 1);
	resources_done(f->resources, 1, RESOURCE_RESULT_OK, NULL);
	assert_string_equal(told.done, "look");
	f->found = FOUND_NOTHING;
	return told.order.operation;
}

/* Rule G22a. The core hears nothing of the second look, or it would stop the resource forever. */
TEST(blind_monitor, setup, teardown)
{
	struct fixture *f = *state;
	uint32_t operation;

	toy.untrusted_look = true;
	resources_done(f->resources, find_and_stop(f), RESOURCE_RESULT_FAILED, NULL);
	assert_false(resources_monitor_is_blind(f->resources, 1));

	/* A start overtakes the look, whose answer then means nothing. */
	operation = find_and_stop(f);
	order(f, CORE_ACTION_RESOURCE_START, 2);
	resources_done(f->resources, operation, RESOURCE_RESULT_OK, NULL);
	assert_false(resources_monitor_is_blind(f->resources, 1));
	order(f, CORE_ACTION_RESOURCE_STOP, 3);
	resources_done(f->resources, 3, RESOURCE_RESULT_OK, NULL);
	assert_string_equal(told.done, "stop");

	resources_done(f->resources, find_and_stop(f), RESOURCE_RESULT_OK, NULL);
	assert_true(resources_monitor_is_blind(f->resources, 1));
	assert_int_equal(f->said, EVENT_MONITOR_BLIND);
	assert_int_equal(f->found, FOUND_NOTHING);

	resources_look(f->resources, 1);
	resources_done(f->resources, told.order.operation, RESOURCE_RESULT_FAILED, NULL);
	assert_false(resources_monitor_is_blind(f->resources, 1));
}

/* What its program has mended, for one. */
TEST(success_says, setup, teardown)
{
	struct fixture *f = *state;
	char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"},
			(char[]){"echo reason: it was mended >&2"}, NULL};

	told.program = argv;
	for (uint32_t i = 1; i <= 2; i++) {
		f->turns = 0;
		order(f, i == 1 ? CORE_ACTION_RESOURCE_START : CORE_ACTION_RESOURCE_STOP, i);
		while (f->turns == 0)
			assert_true(sd_event_run(f->loop, UINT64_MAX) >= 0);
		assert_answer(f, i, RESOURCE_RESULT_OK, "it was mended");
	}
	told.program = NULL;
}

/* Only what a program answers says that it is gone. */
TEST(look_in_doubt, setup, teardown)
{
	static const struct {
		const char *path, *script;
		int lost;
		enum found_state found;
	} rows[] = {
		{"/bin/sh", "exit 0", 0, FOUND_RUNNING},
		{"/bin/sh", "exit 7", 1, FOUND_NOTHING},
		{"/bin/sh", "exit 8", 0, FOUND_RUNNING}, /* as the type says */
		{"/bin/sh", "exit 3", 0, FOUND_NOTHING},
		{"/bin/sh", "kill -9 $$", 0, FOUND_NOTHING},
		{"/no/such/program", "", 0, FOUND_NOTHING},
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		char *argv[] = {(char *)(uintptr_t)rows[i].path, (char[]){"-c"},
				(char *)(uintptr_t)rows[i].script, NULL};

		told.program = argv;
		f->n = f->turns = 0;
		resources_look(f->resources, 1);
		while (f->turns == 0)
			assert_true(sd_event_run(f->loop, UINT64_MAX) >= 0);
		assert_int_equal(f->n, rows[i].lost);
		assert_int_equal(f->found, rows[i].found);
	}
}

/* However often it is looked at: each watch takes descriptors for as long as the resource runs. */
/* pytest: root */
TEST(watched_once, setup, teardown)
{
	struct fixture *f = *state;
	_cleanup_close_ int held = held_open(f->directory);

	if (proc_jobs_cgroups(f->jobs) < 0)
		skip();
	assert_int_equal(held_mark(held, "b"), 0);
	assert_int_equal(held_mark_processes(held, "b"), 0);
	for (int i = 0; i < 3; i++) {
		resources_look(f->resources, 1);
		resources_done(f->resources, told.order.operation, RESOURCE_RESULT_OK, NULL);
	}
	assert_int_equal(proc_jobs_running(f->jobs), 1);
}

/* What a resource had stays with it when its index becomes another one. */
TEST(reload, setup, teardown)
{
	struct fixture *f = *state;
	struct config *config = load(HEAD "resources = ( " TOY("b", "colour = \"blue\";") ", " TOY(
		"c", "colour = \"red\";") " ); } );\n");
	uint16_t number;

	order(f, CORE_ACTION_RESOURCE_START, 5);
	number = told.order.number;
	resources_reload(f->resources, config);
	(void)config_free(f->config);
	f->config = config;
	resources_look(f->resources, 0);
	assert_int_equal(told.order.number, number);
	resources_look(f->resources, 1);
	assert_int_not_equal(told.order.number, number);
}

static void instance(uint16_t resource, struct instance_facts *ret, void *userdata)
{
	assert_int_equal(resource, 1);
	*ret = ((struct fixture *)userdata)->facts;
}

/* It runs without an order, which only promotes it, and the next agent goes on with it. */
TEST(everywhere, setup, teardown)
{
	struct fixture *f = *state;

	f->config->resources[1].everywhere = true;
	f->facts = (struct instance_facts){.settled = true, .wanted = true, .leased = true};
	resources_settle(f->resources);
	assert_string_equal(told.done, "start");
	resources_done(f->resources, told.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_int_equal(f->found, FOUND_STANDBY);
	assert_int_equal(f->said, EVENT_INSTANCE_STARTED);
	assert_true(resources_have_instances(f->resources));
	told.done[0] = '\0';
	order(f, CORE_ACTION_RESOURCE_START, 21); /* toys are the same on all nodes */
	assert_answer(f, 21, RESOURCE_RESULT_OK, "");
	f->resources = resources_free(f->resources);
	open_resources(f);
	resources_find_marked(f->resources);
	assert_true(resources_leftovers(f->resources)[1]);
	order(f, CORE_ACTION_RESOURCE_STOP, 22);
	assert_answer(f, 22, RESOURCE_RESULT_OK, "");
	assert_string_equal(told.done, "");

	resources_lost(f->resources, 1, "gone"); /* a standby: nobody else need know */
	assert_int_equal(f->n, 1);
	assert_int_equal(f->said, EVENT_INSTANCE_FAILED);
	assert_int_equal(f->found, FOUND_NOTHING);
	assert_string_equal(told.done, "stop");
	resources_done(f->resources, told.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_string_equal(told.done, "start");
	assert_null(resources_instance_problem(f->resources, 1));
	resources_done(f->resources, told.order.operation, RESOURCE_RESULT_FAILED, "no spring");
	assert_string_equal(resources_instance_problem(f->resources, 1), "no spring");
	assert_string_equal(told.done, "stop");
	resources_done(f->resources, told.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_string_equal(resources_instance_problem(f->resources, 1), "no spring");
	assert_false(resources_have_instances(f->resources));
}

static const char *tending; /* a line of sh */

static int tend(const struct resource_order *order, bool)
{
	char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, (char *)(uintptr_t)tending, NULL};

	return resources_run_program(
		order,
		&(struct proc_program){.argv = argv, .env = (char *[]){NULL}, .mark = "reason: "});
}

static bool promotes(const struct resource_config *)
{
	return true;
}

/* Until the one that is under way has ended, or the next one. */
static void await_tending(struct fixture *f)
{
	for (f->turns = 0; f->turns == 0; resources_settle(f->resources))
		assert_true(sd_event_run(f->loop, 10000) >= 0);
}

/* Rule G48. */
TEST(tended, setup, teardown)
{
	static struct resource_type tended;
	struct fixture *f = *state;

	tended = toy;
	tended.tend = tend;
	tended.promotes = promotes;
	tended.kill = resources_end_program;
	f->config->resources[1].type = &tended;
	f->config->resources[1].everywhere = true;
	f->facts = (struct instance_facts){.settled = true, .wanted = true, .leased = true};
	assert_non_null(resources_instance_waits(f->resources, 1));
	tending = "echo reason: too early >&2; exit 101";
	await_tending(f);
	assert_string_equal(resources_instance_waits(f->resources, 1), "too early");
	assert_string_equal(told.done, "");
	tending = "exit 100";
	while (!told.done[0])
		await_tending(f);
	assert_string_equal(told.done, "start");
	tending = "exit 0";
	resources_done(f->resources, told.order.operation, RESOURCE_RESULT_OK, NULL);
	assert_non_null(resources_instance_waits(f->resources, 1));
	while (resources_instance_waits(f->resources, 1))
		await_tending(f);
	tending = "echo reason: broken >&2; exit 7";
	while (f->said != EVENT_INSTANCE_FAILED)
		await_tending(f);
	assert_string_equal(told.done, "stop");
	tending = "exec sleep 1000"; /* an order does not wait for it */
	f->config->resources[1].start_timeout_us = HOURS(1);
	resources_done(f->resources, told.order.operation, RESOURCE_RESULT_OK, NULL);
	order(f, CORE_ACTION_RESOURCE_STOP, 5);
	while (f->n == 0)
		assert_true(sd_event_run(f->loop, UINT64_MAX) >= 0);
	assert_answer(f, 5, RESOURCE_RESULT_OK, "");
	f->config->resources[1].type = &toy;
}
