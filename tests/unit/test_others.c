/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What others do on this node with what Holdfast does not run here (rules G22, G30). The resources
 * are of a type of the test's own, which nobody tells of that. */
#include "resource/held.h"
#include "resource/others.h"
#include "resource/types.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stddef.h>
#include <string.h>

static const struct config_key keys[] = {
	RESOURCE_LIMITS(SECONDS(1), SECONDS(9), "3s"),
	{.name = NULL},
};

struct fixture {
	struct config *config;
	struct resources *resources;
	char directory[32];
	sd_event *loop;
	struct proc_jobs *jobs;
	uint32_t operation; /* the last look */
	unsigned int looks, told;
	uint8_t found, priority;
	bool anywhere;
};

static struct fixture *f;

static int run(const struct resource_order *)
{
	return RESOURCE_DONE;
}

static int look(const struct resource_order *order)
{
	f->operation = order->operation;
	f->looks++;
	return 0;
}

static bool anywhere(const struct resource_config *)
{
	return f->anywhere;
}

static const struct resource_type thing = {
	.name = "thing",
	.keys = keys,
	.own_size = sizeof(int),
	.run = run,
	.kill = run,
	.look = look,
	.unheard = true,
	.mounts = true,
	.anywhere = anywhere,
};

/* The linker takes it before that of resource/types.c. */
const struct resource_type *const resource_types[] = {&thing, NULL};

static void post(const struct core_event *event, void *)
{
	if (event->type != CORE_EVENT_FOUND)
		return;
	f->found = event->found.found;
	f->told++;
}

static void turn(void *)
{
}

static void describe(uint16_t, struct exec_context *context, void *)
{
	context->priority = f->priority;
}

static int setup(void **)
{
	static struct config_report report;

	f = calloc(1, sizeof *f);
	f->priority = 1;
	(void)snprintf(f->directory, sizeof f->directory, "/tmp/test_others.XXXXXX");
	assert_non_null(mkdtemp(f->directory));
	assert_true(
		config_load_text("things",
				 "cluster = { name = \"c\"; };\nnodes = ( { name = \"n1\"; } );\n"
				 "groups = ( { name = \"g\"; resources = ( { type = \"thing\"; "
				 "name = \"t\"; } ); } );\n",
				 &f->config, &report) >= 0);
	assert_true(sd_event_new(&f->loop) >= 0);
	assert_int_equal(proc_jobs_new(f->loop, 0, f->directory, &f->jobs), 0);
	return 0;
}

static int teardown(void **)
{
	char command[64];

	f->resources = resources_free(f->resources);
	f->jobs = proc_jobs_free(f->jobs);
	f->loop = sd_event_unref(f->loop);
	(void)config_free(f->config);
	(void)snprintf(command, sizeof command, "rm -rf %s", f->directory);
	assert_int_equal(system(command), 0);
	free(f);
	return 0;
}

static void open_resources(void)
{
	const struct resource_host host = {.types = resource_types,
					   .config = f->config,
					   .event = f->loop,
					   .jobs = f->jobs,
					   .post = post,
					   .turn = turn,
					   .describe = describe};

	assert_int_equal(resources_new(&host, f->directory, &f->resources), 0);
}

/* False: the agent was waiting for other things for a second. */
static bool looked(void)
{
	unsigned int before = f->looks;

	while (f->looks == before)
		if (sd_event_run(f->loop, USEC_PER_SEC) <= 0)
			return false;
	return true;
}

TEST(without_an_order, setup, teardown)
{
	static const struct {
		uint8_t result, found;
	} rows[] = {{RESOURCE_RESULT_OK, FOUND_RUNNING},
		    {OTHERS_IN_USE, FOUND_IN_USE},
		    {RESOURCE_RESULT_FAILED, FOUND_NOTHING}};

	open_resources();
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		assert_true(looked());
		assert_int_equal(f->told, i); /* nobody has to wait for the answer */
		resources_done(f->resources, f->operation, rows[i].result, NULL);
		assert_int_equal(f->told, i + 1);
		assert_int_equal(f->found, rows[i].found);
		resources_reload(f->resources, f->config); /* so that it looks again */
	}
	assert_true(looked());
	resources_done(f->resources, f->operation, RESOURCE_RESULT_UNCONFIRMED, NULL);
	assert_int_equal(f->told, 3); /* that says nothing new */
}

TEST(not_what_runs_here, setup, teardown)
{
	_cleanup_close_ int held = held_open(f->directory);

	assert_int_equal(held_mark(held, "t"), 0);
	open_resources();
	assert_false(looked());
}

TEST(where_it_never_runs, setup, teardown)
{
	f->priority = 0;
	open_resources();
	assert_false(looked());
	f->anywhere = true; /* its name stands for the same thing on all nodes */
	resources_reload(f->resources, f->config);
	assert_true(looked());
}
