/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the detection of resources that run on this node although Holdfast has not started them
 * here (G22, G30). The tests use a fake resource type that gets no notifications, so it must be
 * probed.
 */
#include "lib/resource/run_marker.h"
#include "lib/resource/unmanaged.h"
#include "lib/resource/driver.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stddef.h>
#include <string.h>

static const struct config_key keys[] = {
	RESOURCE_TIMEOUT_KEYS(SECONDS(1), SECONDS(9), "3s"),
	{.name = NULL},
};

struct fixture {
	struct config *config;
	struct resources *resources;
	char directory[32];
	sd_event *loop;
	struct proc_jobs *jobs;
	uint32_t operation; /* operation number of the last probe */
	unsigned int n_probes, n_reports;
	uint8_t found, priority;
	bool anywhere;
};

static struct fixture *f;

static int fake_run(const struct resource_command *)
{
	return RESOURCE_DONE;
}

static int fake_probe(const struct resource_command *order)
{
	f->operation = order->operation;
	f->n_probes++;
	return 0;
}

static bool fake_is_cluster_wide(const struct resource_config *)
{
	return f->anywhere;
}

static const struct resource_type fake_type = {
	.name = "thing",
	.keys = keys,
	.priv_size = sizeof(int),
	.has_probe = true,
};

static const struct resource_driver fake_driver = {
	.type = &fake_type,
	.start_stop = fake_run,
	.kill = fake_run,
	.probe = fake_probe,
	.needs_polling = resource_always_polled,
	.probe_on_mount_change = true,
	.can_probe_anywhere = fake_is_cluster_wide,
};

/* The linker prefers these tables to those of the product. */
const struct resource_type *const resource_types[] = {&fake_type, NULL};
const struct resource_driver *const resource_drivers[] = {&fake_driver, NULL};

static void on_core_event(const struct core_event *event, void *)
{
	if (event->type != CORE_EVENT_UNMANAGED)
		return;
	f->found = event->unmanaged.unmanaged;
	f->n_reports++;
}

static void on_loop_iteration(void *)
{
}

static void describe_group(uint16_t, struct exec_context *context, void *)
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
	char command[128];

	f->resources = resources_free(f->resources);
	f->jobs = proc_jobs_free(f->jobs);
	f->loop = sd_event_unref(f->loop);
	(void)config_free(f->config);
	/* The job helper exits a moment later, and may still create a file at the old path. */
	(void)snprintf(command, sizeof command, "d=%s; mv $d $d~ && rm -rf $d~", f->directory);
	assert_int_equal(system(command), 0);
	free(f);
	return 0;
}

static void open_resources(void)
{
	const struct resource_context host = {.drivers = resource_drivers,
					      .config = f->config,
					      .event = f->loop,
					      .jobs = f->jobs,
					      .post = on_core_event,
					      .process_events = on_loop_iteration,
					      .describe = describe_group};

	assert_int_equal(resources_new(&host, f->directory, &f->resources), 0);
}

/*
 * Waits for the next probe. Returns false if the event loop was idle for a second without starting
 * one.
 */
static bool wait_for_probe(void)
{
	unsigned int before = f->n_probes;

	while (f->n_probes == before)
		if (sd_event_run(f->loop, USEC_PER_SEC) <= 0)
			return false;
	return true;
}

TEST(probe_results_are_reported, setup, teardown)
{
	static const struct {
		uint8_t result, found;
	} cases[] = {{RESOURCE_RESULT_OK, UNMANAGED_RUNNING},
		     {UNMANAGED_IN_USE, UNMANAGED_DISK_IN_USE},
		     {RESOURCE_RESULT_FAILED, UNMANAGED_NONE}};

	open_resources();
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		assert_true(wait_for_probe());
		/* nothing is reported before the probe completes */
		assert_int_equal(f->n_reports, i);
		resources_report_result(f->resources, f->operation, cases[i].result, NULL);
		assert_int_equal(f->n_reports, i + 1);
		assert_int_equal(f->found, cases[i].found);
		resources_reload(f->resources, f->config); /* triggers another probe */
	}
	assert_true(wait_for_probe());
	resources_report_result(f->resources, f->operation, RESOURCE_RESULT_UNCONFIRMED, NULL);
	assert_int_equal(f->n_reports, 3); /* an unconfirmed result is not reported */
}

TEST(failed_probe_is_repeated, setup, teardown)
{
	open_resources();
	assert_true(wait_for_probe());
	resources_report_result(f->resources, f->operation, RESOURCE_RESULT_FAILED, NULL);
	resources_probe(f->resources, 0);
	resources_report_result(f->resources, f->operation, RESOURCE_RESULT_UNCONFIRMED, NULL);
	assert_int_equal(f->found, UNMANAGED_PROBE_FAILED);
	for (unsigned int before = f->n_probes; f->n_probes == before;)
		assert_true(sd_event_run(f->loop, 10 * USEC_PER_SEC) > 0);
	resources_report_result(f->resources, f->operation, RESOURCE_RESULT_FAILED, NULL);
	assert_int_equal(f->found, UNMANAGED_NONE);
}

TEST(lost_program_differs_from_missing_program)
{
	const struct proc_result lost = {.outcome = PROC_NOT_RUN},
				 missing = {.outcome = PROC_NOT_RUN, .code = 127};

	assert_int_equal(unmanaged_probe_result(&fake_driver, &lost), RESOURCE_RESULT_UNCONFIRMED);
	assert_int_equal(unmanaged_probe_result(&fake_driver, &missing), UNMANAGED_NO_PROBE);
}

TEST(running_resource_is_not_probed, setup, teardown)
{
	_cleanup_close_ int marker_dir = run_marker_open_dir(f->directory);

	assert_int_equal(run_marker_create(marker_dir, "t"), 0);
	open_resources();
	assert_false(wait_for_probe());
}

TEST(probing_on_non_hosting_node, setup, teardown)
{
	f->priority = 0;
	open_resources();
	assert_false(wait_for_probe());
	f->anywhere = true; /* the resource's name denotes the same object on all nodes */
	resources_reload(f->resources, f->config);
	assert_true(wait_for_probe());
}
