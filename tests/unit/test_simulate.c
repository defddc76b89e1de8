/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the simulator behind `holdfast simulate`. Each test starts from an assumed placement
 * and checks the decisions of the real core.
 */
#include "cli/simulate/simulate.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char conf[] =
	"cluster = { name = \"t\"; detection_time = \"300ms\"; };\n"
	"nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; },\n"
	"  { name = \"n2\"; links = [ \"10.0.0.2\" ]; }, { name = \"n3\"; links = "
	"[ \"10.0.0.3\" ]; } );\n"
	"groups = ( { name = \"web\"; accept_split_brain_risk = true; resources = (\n"
	"    { type = \"fip\"; name = \"ip\"; address = \"10.0.0.100/24\"; "
	"interface = \"eth0\"; },\n"
	"    { type = \"exec\"; name = \"svc\"; depends = [ \"ip\" ]; start = [ \"/bin/true\" ];\n"
	"      stop = [ \"/bin/true\" ]; } ); },\n"
	"  { name = \"db\"; nodes = [ \"n1\", \"n2\" ]; failover = \"manual\";\n"
	"    accept_split_brain_risk = true; resources = ( { type = \"exec\"; name = \"dbs\";\n"
	"      start = [ \"/bin/true\" ]; stop = [ \"/bin/true\" ]; } ); } );\n"
	"monitors = ( { name = \"watch\"; type = \"script\"; command = [ "
	"\"/bin/true\" ]; target = \"svc\";\n"
	"  restarts = 1; interval = \"1s\"; } );\n";

static const char state_text[] = "{\"placement\": {\"nodes\": [\"n1\", \"n2\", \"n3\"],"
				 " \"groups\": {\"web\": \"n1\", \"db\": \"n1\"}}}";

struct fixture {
	struct config *config;
	struct cluster_snapshot *seed;
	struct simulate_scenario scenario;
	struct simulate_result result;
};

static int setup(void **state)
{
	struct fixture *w = calloc(1, sizeof *w);
	struct config_report *report = calloc(1, sizeof *report);
	json_t *status = json_loads(state_text, 0, NULL);

	assert_non_null(w);
	assert_non_null(report);
	assert_non_null(status);
	w->seed = calloc(1, sizeof *w->seed);
	assert_int_equal(config_load_text("t.conf", conf, &w->config, report), 0);
	assert_null(simulate_load_state(w->config, status, w->seed));
	w->scenario.times.network_us = 200;
	w->scenario.times.disk_us = 2000;
	w->scenario.times.address_us = 1000;
	w->scenario.horizon_us = 3600 * USEC_PER_SEC;
	json_decref(status);
	free(report);
	*state = w;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *w = *state;

	free(w->result.lines);
	free(w->seed);
	w->config = config_free(w->config);
	free(w);
	return 0;
}

static void run_simulation(struct fixture *w)
{
	free(w->result.lines);
	assert_int_equal(simulate_run_scenario(w->config, w->seed, &w->scenario, &w->result), 0);
}

static unsigned int count_events(const struct fixture *w, enum event_id id)
{
	unsigned int n = 0;

	for (size_t i = 0; i < w->result.n; i++)
		n += w->result.lines[i].event.id == id;
	return n;
}

/* Without any fault the cluster does not change, which shows that the initial state is stable. */
TEST(idle_cluster_is_stable, setup, teardown)
{
	struct fixture *w = *state;

	run_simulation(w);
	assert_int_equal(w->result.n, 0);
	assert_true(w->result.settled);
	for (int g = 0; g < 2; g++) {
		assert_int_equal(w->result.before[g], 0);
		assert_int_equal(w->result.after[g], 0);
		assert_int_equal(w->result.outage_us[g], 0);
	}
}

TEST(parked_group_fails_over_after_a_long_delay, setup, teardown)
{
	struct fixture *w = *state;

	w->config->resources[1].isolated = true;
	w->config->groups[0].park_timeout_us = 120 * USEC_PER_SEC;
	w->config->groups[0].failover_delay_us = 50 * USEC_PER_SEC;
	w->scenario.cut[0] = node_bit(1) | node_bit(2);
	w->scenario.cut[1] = w->scenario.cut[2] = node_bit(0);
	run_simulation(w);
	assert_int_equal(w->result.after[0], 1);
	assert_in_range(w->result.outage_us[0], 50 * USEC_PER_SEC, 51 * USEC_PER_SEC);
	assert_int_equal(count_events(w, EVENT_GROUP_PARKED), 1);

	/* The other nodes do not wait for an owner that stops its whole node. */
	w->config->quorum_loss = FINAL_REBOOT;
	run_simulation(w);
	assert_in_range(w->result.outage_us[0], 1, USEC_PER_SEC);
	w->config->quorum_loss = FINAL_STOP_GROUP;

	/* An owner that has to stop the group can still start it again in place. */
	w->config->kernel_support = KERNEL_SUPPORT_OFF;
	run_simulation(w);
	assert_in_range(w->result.outage_us[0], 50 * USEC_PER_SEC, 51 * USEC_PER_SEC);
	assert_int_equal(count_events(w, EVENT_GROUP_PARKED), 0);
}

TEST(node_failure_causes_failover, setup, teardown)
{
	struct fixture *w = *state;

	w->scenario.down = node_bit(0);
	run_simulation(w);
	assert_int_equal(w->result.before[0], 0);
	assert_int_equal(w->result.after[0], 1);
	assert_true(w->result.outage_us[0] >= w->config->timing.timeout_us);
	assert_true(w->result.outage_us[0] < 2 * w->config->timing.timeout_us);
	assert_int_equal(w->result.after[1], NODE_NONE); /* db has manual failover */
	assert_int_equal(w->result.outage_us[1], UINT64_MAX);
	assert_int_equal(w->result.up, 6);
	assert_int_equal(count_events(w, EVENT_TAKEOVER_SAFE), 1);
	assert_true(w->result.settled);
	for (size_t i = 1; i < w->result.n; i++) /* events are in chronological order */
		assert_true(w->result.lines[i].at_us >= w->result.lines[i - 1].at_us);
}

/* Simulating the same scenario twice gives the same result. */
TEST(simulation_is_deterministic, setup, teardown)
{
	struct fixture *w = *state;
	uint64_t outage, end;
	size_t n;

	w->scenario.down = node_bit(0);
	run_simulation(w);
	n = w->result.n;
	outage = w->result.outage_us[0];
	end = w->result.end_us;
	run_simulation(w);
	assert_int_equal(w->result.n, n);
	assert_int_equal(w->result.outage_us[0], outage);
	assert_int_equal(w->result.end_us, end);
}

TEST(partition_causes_failover, setup, teardown)
{
	struct fixture *w = *state;

	w->scenario.cut[0] = 6;
	w->scenario.cut[1] = w->scenario.cut[2] = 1;
	run_simulation(w);
	assert_int_equal(w->result.after[0], 1);
	assert_int_equal(count_events(w, EVENT_LEASE_EXPIRED), 1);
	assert_int_equal(w->result.up, 7);
}

TEST(no_quorum_is_left, setup, teardown)
{
	struct fixture *w = *state;

	w->scenario.down = 6;
	run_simulation(w);
	assert_int_equal(w->result.after[0], NODE_NONE);
	assert_int_equal(w->result.outage_us[0], UINT64_MAX);
}

TEST(graceful_leave_moves_group, setup, teardown)
{
	struct fixture *w = *state;

	w->scenario.leave = node_bit(0);
	run_simulation(w);
	assert_int_equal(w->result.after[0], 1);
	assert_int_equal(count_events(w, EVENT_NODE_UNREACHABLE), 0);
	assert_true(w->result.outage_us[0] < w->config->timing.timeout_us);
}

/* A move command moves the group to the node that it names. */
TEST(move_command, setup, teardown)
{
	struct fixture *w = *state;

	w->scenario.n_commands = 1;
	w->scenario.command[0].kind = REQUEST_GROUP_MOVE;
	w->scenario.command[0].node = 2;
	run_simulation(w);
	assert_int_equal(w->result.after[0], 2);
	assert_true(w->result.outage_us[0] > 0 && w->result.outage_us[0] < UINT64_MAX);
	assert_int_equal(w->result.after[1], 0);
}

/* The resource is restarted locally once, and then the group fails over. */
TEST(monitor_failure_restarts_then_moves, setup, teardown)
{
	struct fixture *w = *state;

	w->scenario.n_fails = 1;
	w->scenario.fail[0].monitor = 0;
	w->scenario.fail[0].node = 0;
	run_simulation(w);
	assert_int_equal(count_events(w, EVENT_MONITOR_RESTART), 1);
	assert_int_equal(count_events(w, EVENT_MONITOR_FAILOVER), 1);
	assert_int_equal(w->result.after[0], 1);
	assert_int_equal(w->result.after[1], 0);
}

/* The configured run time of programs is added to the outage. */
TEST(program_time_adds_to_outage, setup, teardown)
{
	struct fixture *w = *state;

	w->scenario.down = node_bit(0);
	run_simulation(w);
	uint64_t without = w->result.outage_us[0];
	w->scenario.times.program_us = 5 * USEC_PER_SEC;
	run_simulation(w);
	assert_int_equal(w->result.outage_us[0], without + 5 * USEC_PER_SEC);
}

TEST(long_waits_do_not_end_the_simulation, setup, teardown)
{
	struct fixture *w = *state;

	w->scenario.down = node_bit(0);
	w->seed->headers[w->seed->config.self].cluster =
		(struct cluster_desired){.version.epoch = 1, .ratio = 50};
	w->seed->headers[w->seed->config.self].ratio_left_us = 600 * USEC_PER_SEC;
	run_simulation(w);
	assert_int_equal(w->result.after[0], 1);
	w->scenario.times.program_us = 25 * USEC_PER_SEC;
	run_simulation(w);
	assert_int_equal(w->result.after[0], 1);
}

TEST(suspended_cluster_does_not_fail_over, setup, teardown)
{
	struct fixture *w = *state;

	w->seed->headers[w->seed->config.self].cluster =
		(struct cluster_desired){.version.epoch = 1, .mode = CLUSTER_SUSPENDED};
	w->scenario.down = node_bit(0);
	run_simulation(w);
	assert_int_equal(w->result.after[0], NODE_NONE);
	assert_int_equal(count_events(w, EVENT_GROUP_PLACED), 0);
}

/* The report of an idle node counts in every scenario, not only in those of the predictor. */
TEST(failed_probe_prevents_a_failover, setup, teardown)
{
	struct fixture *w = *state;

	w->scenario.cut[0] = 6;
	w->scenario.cut[1] = w->scenario.cut[2] = 1;
	w->seed->records[2].observed_groups[0].unmanaged = UNMANAGED_PROBING;
	run_simulation(w);
	assert_int_equal(w->result.after[0], 1); /* A probe in progress is assumed to end. */
	w->seed->records[2].observed_resources[1].state = RESOURCE_UNKNOWN;
	run_simulation(w);
	assert_int_equal(w->result.after[0], NODE_NONE);
}

TEST(other_configuration_is_matched_by_name, setup, teardown)
{
	static struct config_report report;
	static const char other[] =
		"cluster = { name = \"t\"; detection_time = \"300ms\"; };"
		"nodes = ( { name = \"n3\"; links = [ \"10.0.0.3\" ]; },"
		"  { name = \"n2\"; links = [ \"10.0.0.2\" ]; },"
		"  { name = \"n1\"; links = [ \"10.0.0.1\" ]; } );"
		"groups = ( { name = \"db\"; accept_split_brain_risk = true; resources = ( {"
		"  type = \"exec\"; name = \"dbs\"; start = [ \"/bin/true\" ];"
		"  stop = [ \"/bin/true\" ]; } ); } );";
	struct fixture *w = *state;

	w->seed->records[2].observed_groups[1].unmet_prereq = PREREQ_MISSING;
	w->config = config_free(w->config);
	assert_int_equal(config_load_text("other.conf", other, &w->config, &report), 0);
	w->scenario.down = node_bit(2);
	run_simulation(w);
	assert_int_equal(w->result.before[0], 2);
	assert_int_equal(w->result.after[0], 1);
}

TEST(invalid_state_is_rejected, setup, teardown)
{
	static const struct {
		const char *text, *errmsg;
	} table[] = {
		{"[]", "no node"},
		{"{\"placement\":{\"nodes\":[\"n9\"]}}", "no node"},
		{"{\"nodes\":[{\"name\":\"n1\",\"report\":\"0\"}]}", "damaged"},
		{"{\"nodes\":[{\"name\":\"n1\",\"report\":\"0001\"}]}", "damaged"},
		{"{\"nodes\":7}", "no node"},
	};
	struct fixture *w = *state;
	struct cluster_snapshot *seed = calloc(1, sizeof *seed);

	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		json_t *json = json_loads(table[i].text, 0, NULL);
		const char *errmsg = simulate_load_state(w->config, json, seed);

		assert_non_null(json);
		if (!errmsg || !strstr(errmsg, table[i].errmsg))
			fail_msg("%s: \"%s\"", table[i].text, errmsg ? errmsg : "");
		json_decref(json);
	}
	free(seed);
}

/* core_new_simulated() rejects a configuration that core_new() would reject. */
TEST(invalid_core_config_is_rejected, setup, teardown)
{
	struct fixture *w = *state;
	struct core_config *config = calloc(1, sizeof *config);
	struct core *core = NULL;

	config_to_core(w->config, 0, config);
	config->self = 9;
	assert_int_equal(core_new_simulated(config, w->seed, (ha_time){1}, &core), -EINVAL);
	assert_null(core);
	free(config);
}
