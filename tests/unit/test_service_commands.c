/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What `holdfast service add` and `remove` do to the cluster, and in which order
 * (docs/design/applications.md). The service runs on n1, and the witness n3 is offline. The daemon,
 * the steps on the nodes, the drafts and the clock are faked.
 */
#include "agent/operations/service/operations.h"
#include "agent/operations/service/service.h"
#include "lib/util/clock.h"
#include "tests/unit/action_log.h"
#include "tests/unit/planner_fixture.h"

#include <poll.h>

#define ADD "service add app --address 10.0.0.100/24"

static struct cluster {
	/*
	 * Changes to the default outputs, as {"NODE STEP": FIELDS}. null means no reply. `later`
	 * applies when the configuration has changed.
	 */
	const char *outputs, *later;
	const char *plan;	  /* changes to the default plan, as an object */
	const char *event;	  /* the name of the group's only event */
	const char *volume;	  /* the fields of a volume that was created for the service */
	bool copy_is_complete;	  /* on that volume */
	bool has_leak;		  /* the group had one before the command */
	const char *edited_after; /* the action after which the administrator edits the file */
	const char *failing_text; /* The nodes refuse this configuration. */
	const char *witness;	  /* the fields of n3 in the status */
	bool is_new_group;	  /* The address is not in the cluster yet. */
} cluster;

static ha_time now = {USEC_PER_SEC};

FAKE(ha_time, clock_boottime)(void)
{
	return now;
}

__typeof__(poll) __real_poll;

FAKE(int, poll)(struct pollfd *fds, nfds_t n, int timeout_ms)
{
	if (n)
		return __real_poll(fds, n, timeout_ms);
	now = ha_time_add(now, (uint64_t)timeout_ms * 1000);
	return 0;
}

static json_t *describe_status(void)
{
	bool has_group = !cluster.is_new_group || strcmp(runner_world->text, "old") != 0;

	return parse_json(format_text(
		"{'status': {'self': 'n1', 'quorate': true, 'nodes': ["
		"{'name': 'n1', 'can_host': true, 'status': 'Online'}, "
		"{'name': 'n2', 'can_host': true, 'status': 'Online', 'state': 'member'}, "
		"{'name': 'n3', %s}], "
		"'groups': [{'name': '%s', 'status': 'Online', 'current': 'n1'}], "
		"'resources': [{'name': 'app-service', 'status': 'Online'}], "
		"'verdict': {'problems': [{'code': '%s', 'object': 'app'}]}}}",
		cluster.witness ?: "'status': 'Offline'", has_group ? "app" : "other",
		cluster.has_leak ? "isolation-leak" : "node-offline"));
}

static void edit_concurrently(void)
{
	if (cluster.edited_after && strstr(actions, cluster.edited_after))
		(void)strcpy(runner_world->text, "edited");
}

static json_t *answer_step(const char *node, const json_t *parameters)
{
	const char *step = format_text("%s %s", node, field_get_string(parameters, "step"));
	bool is_later = strcmp(runner_world->text, "old") != 0 && cluster.later;
	const char *outputs = is_later ? cluster.later : cluster.outputs;
	json_t *changes = json_object_get(parse_json(outputs ?: "{}"), step);
	json_t *output = parse_json(
		"{'main': 'app.service', 'units': [{'unit': 'app.service'}], 'done': true, "
		"'load_state': 'loaded', 'allows_private_mounts': true, 'reachable': true, "
		"'check': {'type': 'tcp'}, 'records_services': true}");

	log_action("%s", step);
	edit_concurrently();
	(void)json_object_update(output, changes);
	return json_is_null(changes) ? NULL : json_pack("{s:o}", "output", output);
}

static json_t *list_volumes(void)
{
	json_t *volume = parse_json(format_text("{'name': 'data', %s}", cluster.volume ?: "'': 0"));
	json_t *notes = json_pack("{s:s, s:b}", "unit", cluster.volume ? "app.service" : "other",
				  "complete", cluster.copy_is_complete);

	(void)json_object_set_new(volume, "notes", json_string(json_dumps(notes, 0)));
	return json_pack("{s:[o]}", "volumes", volume);
}

static json_t *answer_call(const char *node, const char *method, json_t *parameters)
{
	if (strcmp(method, "UnitStep") == 0)
		return answer_step(node, parameters);
	if (strcmp(method, "GetStatus") == 0)
		return describe_status();
	if (strcmp(method, "VolumeList") == 0)
		return list_volumes();
	if (strcmp(method, "JobGet") == 0)
		return parse_json("{'job': {'state': 'succeeded'}}");
	if (strcmp(method, "GetEvents") != 0)
		log_action("%s %s%s", method, field_get_string(parameters, "resource"),
			   field_get_string(parameters, "volume"));
	return parse_json(format_text("{'events': [{'name': '%s', 'group': 'app'}, "
				      "{'name': 'resource-starting', 'resource': 'app-service', "
				      "'boot_us': 1}, {'name': 'resource-online', "
				      "'resource': 'app-service', 'boot_us': 2}]}",
				      cluster.event ?: ""));
}

static bool make_draft(const struct draft_request *in, const char *subcommand, struct draft *ret)
{
	json_t *plan =
		parse_json("{'group': 'app', 'resource': 'app-service', 'isolated': true, "
			   "'resources': [{'unit': 'app.service', 'resource': 'app-service'}], "
			   "'nodes': ['n1', 'n2'], 'mount_points': []}");

	(void)json_object_update(plan, parse_json(cluster.plan ?: "{}"));
	(void)json_object_set_new(plan, "text", json_string(subcommand));
	*ret = message_decode(draft, plan);
	if (*in->service_id)
		log_action("with an identity");
	if (*in->mount_options)
		log_action("with the options %s", in->mount_options);
	log_action("plan %s%s%s%s%s%s", subcommand,
		   *in->not_reserved_because ? " not_reserved" : "",
		   in->read_only_shares ? " read_only_shares" : "",
		   in->local_data ? " local_data" : "",
		   *in->not_isolated_because
			   ? format_text(" not_isolated_because %s", in->not_isolated_because)
			   : "",
		   in->checks.n ? format_text(" check of %s", in->checks.items[0].unit) : "");
	return true;
}

FAKE(bool, draft_addition)(struct operation *, const struct draft_request *in, struct draft *ret)
{
	return make_draft(in, "add-service", ret);
}

FAKE(bool, draft_completion)(struct operation *, const struct draft_request *in, struct draft *ret)
{
	return make_draft(in, "complete-service", ret);
}

FAKE(bool, draft_removal)(struct operation *, const struct draft_request *in, struct draft *ret)
{
	(void)make_draft(in, "remove-service", ret);
	ret->units = parse_json("['app.service']");
	edit_concurrently();
	return true;
}

FAKE(bool, draft_is_applied)(struct operation *, const struct draft_request *, bool)
{
	return strcmp(runner_world->text, "old") != 0;
}

static bool apply_text(const char *text)
{
	log_action("apply %s", text);
	return strcmp(text, cluster.failing_text ?: "") != 0;
}

static const char *messages; /* of the last command */

/* Runs a command that must print `message`, and returns its actions. */
static const char *run(const char *line, int code, const char *message)
{
	bool adds = strncmp(line, "service add ", strlen("service add ")) == 0;

	clear_actions();
	messages = expect_operation(adds ? plan_service_add : plan_service_remove,
				    strchr(line + strlen("service "), ' '), code);
	assert_has(messages, message);
	return actions;
}

/* ---- service add ---- */

#define RUNS_ON_N1 "{'n1 inspect': {'running': true, 'enabled': true}}"
#define LEAKS	   "{'n1 inspect': {'leak': 'a raw socket'}}"

TEST(addition_sets_its_keys_although_the_witness_is_offline)
{
	cluster = (struct cluster){0};
	assert_has(run(ADD " --local-data", OPERATION_OK, ""),
		   "plan add-service read_only_shares local_data\napply add-service\n");
	assert_has(actions, "n1 take-lock\nn2 describe-lock\nn1 claim\nn2 claim\n");
	assert_has(actions, "local_data check of app.service\n");
	assert_has(actions, "apply complete-service\n");
	assert_lacks(run(ADD, OPERATION_OK, ""), "local_data");
}

TEST(addition_changes_nothing_without_the_lock)
{
	static const char *const outputs[] = {
		"{'n1 take-lock': {'name': 'other'}}",
		"{'n1 take-lock': null}",
		"{'n2 describe-lock': {'name': 'other'}}",
	};

	EACH (output, outputs) {
		cluster = (struct cluster){.outputs = *output};
		assert_lacks(run(ADD, OPERATION_FAILED, "nothing was changed"), "apply");
		assert_lacks(actions, "claim");
	}
}

TEST(isolation_is_chosen_without_a_question)
{
	cluster = (struct cluster){.plan = "{'needs_isolation': true}"};
	assert_lacks(run(ADD " --no-isolate", OPERATION_FAILED, "watchdog=true"), "apply");
	assert_has(run(ADD, OPERATION_OK, ""), "apply add-service");
}

#define ADD_DISK       ADD " --yes --disk /dev/a --mount-point /srv"
#define NEW_DISK       "{'mount_points': ['/srv'], 'new_disk': {'device': '/dev/a'}"
#define RESERVES(node) "'" node " test-reservation': {'possible': true}"

TEST(disk_is_reserved_only_if_every_node_can_reserve_it)
{
	cluster = (struct cluster){.plan = NEW_DISK ", 'reservation': {'device': '/dev/a'}}"};
	cluster.outputs = "{" RESERVES("n1") ", " RESERVES("n2") "}";
	assert_lacks(run(ADD_DISK " --dry-run", OPERATION_OK, ""), "not_reserved");
	cluster.outputs = "{" RESERVES("n1") ", 'n2 test-reservation': {'obstacle': 'no SCSI'}}";
	assert_has(run(ADD_DISK " --dry-run", OPERATION_OK, ""), "not_reserved");
	cluster.outputs = "{" RESERVES("n1") ", 'n2 test-reservation': {'error': 'no answer'}}";
	assert_lacks(run(ADD_DISK, OPERATION_FAILED, "n2 cannot use /dev/a"), "apply");
	cluster.outputs = "{" RESERVES("n1") ", 'n2 test-reservation': null}";
	assert_lacks(run(ADD_DISK, OPERATION_FAILED, "n2 is online"), "apply");
}

#define HAS_SCRIPT "'n1 describe-profile': {'durability': '/a.sh'}"

TEST(service_that_would_lose_writes_needs_consent)
{
	static const char *const outputs[] = {
		"{" HAS_SCRIPT ", 'n2 test-durability': {'lines': ['It does not sync.', '  fix']}}",
		"{" HAS_SCRIPT ", 'n2 test-durability': null}",
		"{'n2 describe-profile': {'unsynced': 'It never syncs.'}}",
	};

	EACH (output, outputs) {
		cluster = (struct cluster){.plan = NEW_DISK "}", .outputs = *output};
		assert_lacks(run(ADD_DISK, OPERATION_FAILED, "--accept-data-loss"), "apply");
		(void)run(ADD_DISK " --dry-run --accept-data-loss", OPERATION_OK, "");
		cluster.plan = NULL;
		(void)run(ADD " --dry-run", OPERATION_OK, "");
	}
	cluster =
		(struct cluster){.plan = NEW_DISK "}",
				 .outputs = "{" HAS_SCRIPT ", 'n1 test-durability': "
					    "{'lines': ['It starts empty.'], 'mandatory': true}}"};
	assert_lacks(run(ADD_DISK " --accept-data-loss", OPERATION_FAILED, "It starts empty"),
		     "apply");
}

TEST(unknown_application_gets_the_option_sync_unless_the_loss_is_accepted)
{
	cluster = (struct cluster){.plan = NEW_DISK "}",
				   .outputs = "{'n1 describe-profile': {'units': null}, "
					      "'n2 describe-profile': {'units': null}}"};
	assert_has(run(ADD_DISK " --dry-run", OPERATION_OK, ""), "options sync");
	assert_lacks(run(ADD_DISK " --dry-run --accept-data-loss", OPERATION_OK, ""),
		     "options sync");
	cluster.outputs = NULL;
	assert_lacks(run(ADD_DISK " --dry-run", OPERATION_OK, ""), "options sync");
}

TEST(file_server_needs_the_option_sync_on_the_disk_of_its_group)
{
	static const char plan[] =
		"{'mount_points': ['/srv'], 'disks': [{'resource': 'd', 'options': '%s'}]}";

	cluster = (struct cluster){
		.plan = format_text(plan, "nodev"),
		.outputs = "{'n1 describe-profile': {'mount_options': 'sync', 'data': ['/srv']}}"};
	(void)run(ADD " --dry-run", OPERATION_FAILED, "holdfast set resource:d options=nodev,sync");
	(void)run(ADD " --dry-run --local-data=/srv", OPERATION_OK, "");
	cluster.plan = format_text(plan, "sync,nodev");
	(void)run(ADD " --dry-run", OPERATION_OK, "");
}

TEST(yes_does_not_choose_a_clone)
{
	cluster = (struct cluster){.plan = "{'needs_clone': true}"};
	assert_lacks(run(ADD " --yes", OPERATION_USAGE, "add --clone"), "apply");
}

/* Only new processes get the restrictions on sockets. */
TEST(running_service_is_restarted_for_its_isolation_after_confirmation)
{
	cluster = (struct cluster){.outputs = "{'n1 inspect': {'running': true}}"};
	assert_lacks(run(ADD, OPERATION_USAGE, "requires confirmation"), "apply");
	assert_lacks(run(ADD " --yes --dry-run", OPERATION_OK, ""), "apply");
	assert_has(run(ADD " --yes", OPERATION_OK, ""), "ResourceRestart app-service\n");
}

/* Field case data-4 */
TEST(running_service_is_restarted_unless_the_administrator_declines)
{
	cluster = (struct cluster){.outputs = RUNS_ON_N1};
	assert_lacks(run(ADD " --yes --no-restart", OPERATION_FAILED, "must be restarted"),
		     "apply");
	cluster.plan = "{'isolated': false}";
	assert_has(run(ADD " --yes", OPERATION_OK, ""), "ResourceRestart app-service\n");
	assert_lacks(run(ADD " --yes --no-restart", OPERATION_OK, ""), "ResourceRestart");
	cluster.plan = "{'isolated': false, 'protection': 'clone'}";
	assert_has(run(ADD " --yes", OPERATION_OK, ""), "ResourceRestart app-service\n");
}

/* K18 */
TEST(service_with_a_leak_or_with_local_data_is_removed_again)
{
	static const struct cluster rows[] = {
		{.later = LEAKS},
		{.event = "leak-found"},
		{.later = "{'n1 find-data': {'data': ['/srv/orders']}}"},
		{.later = "{'n1 find-data': {'restart_policy': 'always'}}"},
		{.later = "{'n1 find-data': null}"},
	};

	EACH (row, rows) {
		cluster = *row;
		assert_has(run(ADD, OPERATION_FAILED, "was not added"), "apply old\n");
	}
}

#define BEST_EFFORT "{'best_effort': true}"

/* K26 */
TEST(best_effort_isolation_does_not_restrict_a_running_service)
{
	cluster = (struct cluster){"{'n1 inspect': {'running': true}}", .plan = BEST_EFFORT};
	assert_lacks(run(ADD " --no-restart", OPERATION_OK, ""), "ResourceRestart");
	assert_lacks(actions, "read_only_shares");
	assert_lacks(actions, "not_isolated_because");
	assert_has(run(ADD " --no-isolate --yes", OPERATION_OK, ""), "not_isolated_because");
}

TEST(best_effort_isolation_is_left_out_if_any_node_has_an_obstacle)
{
	static const char *const outputs[] = {
		"{'n2 inspect': {'leak': 'a raw socket'}}",
		"{'n2 inspect': {'no_isolation': 'a helper'}}",
		"{'n2 inspect': {'predicted_leak': 'a share'}}",
		"{'n2 inspect': {'started_by': ['app.socket']}}",
	};

	EACH (output, outputs) {
		cluster = (struct cluster){.outputs = *output, .plan = BEST_EFFORT};
		assert_has(run(ADD " --dry-run", OPERATION_OK, ""),
			   "it cannot be isolated on n2: ");
		cluster.plan = "{'prefers_isolation': true}";
		assert_has(run(ADD " --dry-run", OPERATION_OK, ""),
			   "it cannot be isolated on n2: ");
	}
}

TEST(former_instance_starts_only_after_the_cluster_has_given_up_the_service)
{
	cluster = (struct cluster){RUNS_ON_N1, .later = LEAKS};
	assert_has(run(ADD " --yes", OPERATION_FAILED, "was not added"),
		   "apply old\nn1 release\nn1 enable\nn1 start\n");
	cluster.failing_text = "old";
	assert_lacks(run(ADD " --yes", OPERATION_FAILED, "is still configured"), "n1 start");
}

TEST(former_instance_returns_if_the_nodes_refuse_the_configuration)
{
	cluster = (struct cluster){RUNS_ON_N1, .failing_text = "add-service"};
	assert_has(run(ADD " --yes", OPERATION_FAILED, "did not accept"), "n1 enable");
}

/* The last action on a unit must agree with the configuration, or it would run twice or nowhere. */
TEST(addition_is_finished_or_undone_wherever_its_runner_dies)
{
	static const struct cluster rows[] = {{.outputs = RUNS_ON_N1},
					      {RUNS_ON_N1, .later = LEAKS}};

	EACH (row, rows) {
		int n = 2;

		cluster = *row;
		for (; clear_actions(),
		       kill_and_resume(plan_service_add, "app --address 10.0.0.100/24 --yes", n);
		     n++) {
			bool is_undone = strcmp(runner_world->text, "old") == 0;

			assert_true(is_undone == (row->later || n == 2));
			if (!is_undone)
				assert_string_equal(runner_world->text, "complete-service");
			assert_true(!strstr(actions, "n1 enable") == !(is_undone && n > 2));
			if (strstr(actions, "n1 start"))
				assert_lacks(strstr(actions, "n1 start"), "apply");
		}
		assert_true(n > 5);
	}
}

TEST(service_is_recorded_only_if_every_node_can_read_the_record)
{
	cluster = (struct cluster){0};
	assert_lacks(run(ADD, OPERATION_OK, ""), "identity");
	cluster.witness = "'status': 'Offline', 'keyless': true";
	assert_has(run(ADD, OPERATION_OK, ""), "identity");
	cluster.witness = "'status': 'Online'";
	assert_has(run(ADD, OPERATION_OK, ""), "identity");
	cluster.outputs =
		"{'n3 describe-version': {'failure': 'unknown step', 'records_services': null}}";
	assert_lacks(run(ADD, OPERATION_OK, ""), "identity");
}

TEST(dry_run_finds_an_address_that_cannot_be_used)
{
	cluster = (struct cluster){"{'n2 query-address': {'obstacle': 'no subnet'}}",
				   .is_new_group = true};
	(void)run(ADD " --dry-run", OPERATION_FAILED, "n2: cannot use the address 10.0.0.100");
	cluster.outputs = "{'n2 query-address': {'in_use': true}}";
	(void)run(ADD " --dry-run", OPERATION_FAILED, "another machine");
	cluster.outputs =
		"{'n2 query-address': {'in_use': true}, 'n1 query-address': {'is_own': true}}";
	(void)run(ADD " --dry-run", OPERATION_OK, "All checks passed");
}

TEST(plan_for_a_packaged_server_has_at_most_eight_lines)
{
	size_t n = 0;

	cluster = (struct cluster){"{'n1 inspect': {'running': true, 'enabled': true}, "
				   "'n2 inspect': {'running': true, 'enabled': true}, "
				   "'n1 find-data': {'runs_as_root': true}, "
				   "'n1 describe-profile': {'limits': 'Deploy its files.'}}",
				   .plan = "{'needs_isolation': true, 'protection': 'isolation'}",
				   .is_new_group = true};
	(void)run(ADD " --dry-run", OPERATION_OK, "will be restarted once");
	for (const char *at = messages; (at = strchr(at, '\n')); at++)
		n++;
	assert_in_range(n, 1, 8);
	assert_lacks(messages, "processes of root");
	(void)run(ADD " --dry-run --verbose", OPERATION_OK, "processes of root");
}

TEST(undo_keeps_an_earlier_leak_of_the_group)
{
	cluster = (struct cluster){.later = LEAKS, .has_leak = true};
	assert_lacks(run(ADD, OPERATION_FAILED, "was not added"), "GroupClearLeak");
}

TEST(concurrent_change_of_the_configuration_is_not_overwritten)
{
	cluster = (struct cluster){.edited_after = "plan"};
	assert_lacks(run(ADD, OPERATION_FAILED, "has changed meanwhile"), "apply");
	assert_lacks(run("service remove app --yes", OPERATION_FAILED, "has changed meanwhile"),
		     "apply");
	cluster = (struct cluster){.edited_after = "find-check", .later = LEAKS};
	assert_lacks(run(ADD, OPERATION_FAILED, "is still configured"), "apply old");
}

/* ---- service remove ---- */

TEST(removal_needs_confirmation_and_stops_the_service)
{
	cluster = (struct cluster){0};
	assert_lacks(run("service remove app", OPERATION_USAGE, "requires confirmation"), "apply");
	assert_lacks(run("service remove app --yes --dry-run", OPERATION_OK, ""), "apply");
	assert_has(run("service remove app --yes", OPERATION_OK, ""), "apply remove-service\n");
}

TEST(removal_deletes_only_an_unfinished_copy_after_confirmation)
{
	cluster = (struct cluster){.volume = "'group': 'data'"};
	assert_lacks(run("service remove app", OPERATION_USAGE, "requires confirmation"),
		     "VolumeDelete");
	assert_lacks(run("service remove app --yes --dry-run", OPERATION_OK, ""), "VolumeDelete");
	assert_has(run("service remove app --yes", OPERATION_OK, ""), "VolumeDelete data\n");
	cluster.copy_is_complete = true;
	assert_lacks(run("service remove app --yes", OPERATION_FAILED, "may be outdated"),
		     "VolumeDelete");
	cluster.volume = "'group': 'app'";
	assert_lacks(run("service remove app --yes", OPERATION_OK, ""), "VolumeDelete");
}

TEST(removal_releases_the_units_if_and_only_if_it_has_taken_effect)
{
	int n = 2;

	cluster = (struct cluster){0};
	for (; clear_actions(), kill_and_resume(plan_service_remove, "app --yes", n); n++) {
		assert_string_equal(runner_world->text, "remove-service");
		assert_has(strstr(actions, "apply remove-service"), "n2 release");
	}
	assert_true(n > 3);
	cluster.failing_text = "remove-service";
	assert_lacks(run("service remove app --yes", OPERATION_FAILED, ""), "release");
}
