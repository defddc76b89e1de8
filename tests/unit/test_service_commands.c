/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What `holdfast service add`, `remove`, `check` and `sync` do to the cluster, and in which order
 * (docs/design/applications.md). The service runs on n1, and the witness n3 is offline. The daemon,
 * the steps on the nodes, the plans and the clock are faked.
 */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "cli/service/service.h"
#include "tests/unit/action_log.h"
#include "tests/unit/cli_fixture.h"
#include "tests/unit/fake.h"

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
	const char *failing_text; /* `config apply` fails for this configuration */
	enum cli_exit failure;	  /* with this exit code */
} cluster;

static const char *config_text = "old";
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

FAKE(void, call_redirect_to_member)(struct cli *, FILE *)
{
}

FAKE(json_t *, call_get_status)(struct cli *)
{
	return parse_json(format_text(
		"{'self': 'n1', 'nodes': [{'name': 'n1', 'can_host': true, 'status': 'Online'}, "
		"{'name': 'n2', 'can_host': true, 'status': 'Online', 'state': 'member'}, "
		"{'name': 'n3', 'status': 'Offline'}], "
		"'groups': [{'name': 'app', 'status': 'Online', 'current': 'n1', "
		"'nodes': ['n1', 'n2']}], "
		"'resources': [{'name': 'app-service', 'status': 'Online', 'type': 'systemd', "
		"'provides': 'app.service', 'group': 'app'}], "
		"'verdict': {'problems': [{'code': '%s', 'object': 'app'}]}}",
		cluster.has_leak ? "isolation-leak" : "node-offline"));
}

static json_t *answer_step(const char *node, const json_t *parameters)
{
	const char *step = format_text("%s %s", node, field_get_string(parameters, "step"));
	const char *outputs = strcmp(config_text, "old") != 0 ? cluster.later : cluster.outputs;
	json_t *changes = json_object_get(parse_json(outputs ?: "{}"), step);
	json_t *ids = json_object_get(field_get_object(parameters, "input"), "ids");
	json_t *output = parse_json(
		"{'main': 'app.service', 'units': [{'unit': 'app.service'}], 'done': true, "
		"'load_state': 'loaded', 'allows_private_mounts': true, 'reachable': true, "
		"'check': {'type': 'tcp'}, 'compared': true}");

	log_action("%s%s", step, ids ? format_text(" %s", format_json(ids)) : "");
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

FAKE(json_t *, call_agent)(struct cli *cli, const char *method, json_t *parameters, uint64_t)
{
	if (strcmp(method, "UnitStep") == 0)
		return answer_step(cli->host ?: "n1", parameters);
	if (strcmp(method, "VolumeList") == 0)
		return list_volumes();
	return parse_json(format_text("{'events': [{'name': '%s', 'group': 'app'}, "
				      "{'name': 'resource-starting', 'resource': 'app-service', "
				      "'boot_us': 1}, {'name': 'resource-online', "
				      "'resource': 'app-service', 'boot_us': 2}]}",
				      cluster.event ?: ""));
}

/* The text of a plan is the name of its subcommand. */
FAKE(void, service_make_plan)(struct service *s, const char *subcommand)
{
	const struct plan_request *in = &s->request;
	json_t *plan =
		parse_json("{'group': 'app', 'resource': 'app-service', 'isolated': true, "
			   "'resources': [{'unit': 'app.service', 'resource': 'app-service'}], "
			   "'nodes': ['n1', 'n2'], 'mount_points': []}");

	(void)json_object_update(plan, parse_json(cluster.plan ?: "{}"));
	(void)json_object_set_new(plan, "text", json_string(subcommand));
	s->plan = message_decode(plan, plan);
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
}

FAKE(char *, config_fetch_text)(struct cli *)
{
	return strdup(config_text);
}

FAKE(char *, config_fetch_text_to_edit)(struct cli *)
{
	return strdup(config_text);
}

FAKE(bool, service_is_config_active)(struct cli *, const char *expected)
{
	return strcmp(config_text, expected) == 0 &&
	       !(cluster.edited_after && strstr(actions, cluster.edited_after));
}

FAKE(json_t *, service_apply_text)
(struct cli *cli, const char *text, const char *option, enum apply_output)
{
	if (strcmp(option ?: "", "--dry-run") == 0)
		return json_object();
	log_action("apply %s%s%s", text, option ? " " : "", option ?: "");
	if (strcmp(text, cluster.failing_text ?: "") == 0) {
		cli->failure = cluster.failure;
		return NULL;
	}
	config_text = text;
	return json_object();
}

FAKE(json_t *, service_run_command)(struct cli *, const char *const words[], FILE *)
{
	log_action("%s %s %s", words[0], words[1], words[2]);
	return json_object();
}

/* Runs a command that must print `message` as an error, and returns its actions. */
static const char *run(const char *line, enum cli_exit code, const char *message)
{
	clear_actions();
	expect_cli(line, code, "", message);
	return actions;
}

/* ---- service add ---- */

#define RUNS_ON_N1 "{'n1 inspect': {'running': true, 'enabled': true}}"
#define LEAKS	   "{'n1 inspect': {'leak': 'a raw socket'}}"

TEST(addition_sets_its_keys_although_the_witness_is_offline)
{
	cluster = (struct cluster){0};
	assert_has(run(ADD " --local-data", CLI_OK, ""),
		   "plan add-service read_only_shares local_data\n"
		   "n1 describe-profile\nn2 describe-profile\n"
		   "n1 take-lock\nn2 describe-lock\nn1 claim\nn2 claim\napply add-service\n");
	assert_has(actions, "local_data check of app.service\n");
	assert_has(actions, "apply complete-service\n");
	assert_lacks(run(ADD, CLI_OK, ""), "local_data");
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
		assert_lacks(run(ADD, CLI_FAILED, "nothing was changed"), "apply");
		assert_lacks(actions, "claim");
	}
}

TEST(isolation_is_chosen_without_a_question)
{
	cluster = (struct cluster){.plan = "{'needs_isolation': true}"};
	assert_lacks(run(ADD " --no-isolate", CLI_FAILED, "watchdog=true"), "apply");
	assert_has(run(ADD, CLI_OK, ""), "apply add-service");
}

#define ADD_DISK       ADD " --yes --disk /dev/a --mount-point /srv"
#define NEW_DISK       "{'mount_points': ['/srv'], 'new_disk': {'device': '/dev/a'}"
#define RESERVES(node) "'" node " test-reservation': {'possible': true}"

TEST(disk_is_reserved_only_if_every_node_can_reserve_it)
{
	cluster = (struct cluster){.plan = NEW_DISK ", 'reservation': {'device': '/dev/a'}}"};
	cluster.outputs = "{" RESERVES("n1") ", " RESERVES("n2") "}";
	assert_lacks(run(ADD_DISK " --dry-run", CLI_OK, ""), "not_reserved");
	cluster.outputs = "{" RESERVES("n1") ", 'n2 test-reservation': {'obstacle': 'no SCSI'}}";
	assert_has(run(ADD_DISK " --dry-run", CLI_OK, ""), "not_reserved");
	cluster.outputs = "{" RESERVES("n1") ", 'n2 test-reservation': {'error': 'no answer'}}";
	assert_lacks(run(ADD_DISK, CLI_FAILED, "n2 cannot use /dev/a"), "apply");
	cluster.outputs = "{" RESERVES("n1") ", 'n2 test-reservation': null}";
	assert_lacks(run(ADD_DISK, CLI_FAILED, "n2 is online"), "apply");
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
		assert_lacks(run(ADD_DISK, CLI_FAILED, "--accept-data-loss"), "apply");
		(void)run(ADD_DISK " --dry-run --accept-data-loss", CLI_OK, "");
		cluster.plan = NULL;
		(void)run(ADD " --dry-run", CLI_OK, "");
	}
	cluster =
		(struct cluster){.plan = NEW_DISK "}",
				 .outputs = "{" HAS_SCRIPT ", 'n1 test-durability': "
					    "{'lines': ['It starts empty.'], 'mandatory': true}}"};
	assert_lacks(run(ADD_DISK " --accept-data-loss", CLI_FAILED, "It starts empty"), "apply");
}

TEST(unknown_application_gets_the_option_sync_unless_the_loss_is_accepted)
{
	cluster = (struct cluster){.plan = NEW_DISK "}",
				   .outputs = "{'n1 describe-profile': {'units': null}, "
					      "'n2 describe-profile': {'units': null}}"};
	assert_has(run(ADD_DISK " --dry-run", CLI_OK, ""), "options sync");
	assert_lacks(run(ADD_DISK " --dry-run --accept-data-loss", CLI_OK, ""), "options sync");
	cluster.outputs = NULL;
	assert_lacks(run(ADD_DISK " --dry-run", CLI_OK, ""), "options sync");
}

TEST(file_server_needs_the_option_sync_on_the_disk_of_its_group)
{
	static const char plan[] =
		"{'mount_points': ['/srv'], 'disks': [{'resource': 'd', 'options': '%s'}]}";

	cluster = (struct cluster){
		.plan = format_text(plan, "nodev"),
		.outputs = "{'n1 describe-profile': {'mount_options': 'sync', 'data': ['/srv']}}"};
	(void)run(ADD " --dry-run", CLI_FAILED, "holdfast set resource:d options=nodev,sync");
	(void)run(ADD " --dry-run --local-data=/srv", CLI_OK, "");
	cluster.plan = format_text(plan, "sync,nodev");
	(void)run(ADD " --dry-run", CLI_OK, "");
}

TEST(yes_does_not_choose_a_clone)
{
	cluster = (struct cluster){.plan = "{'needs_clone': true}"};
	assert_lacks(run(ADD " --yes", CLI_USAGE, "add --clone"), "apply");
}

/* Only new processes get the restrictions on sockets. */
TEST(running_service_is_restarted_for_its_isolation_after_confirmation)
{
	cluster = (struct cluster){.outputs = "{'n1 inspect': {'running': true}}"};
	assert_lacks(run(ADD, CLI_USAGE, "requires confirmation"), "apply");
	assert_lacks(run(ADD " --yes --dry-run", CLI_OK, ""), "apply");
	assert_has(run(ADD " --yes", CLI_OK, ""), "resource restart app-service\n");
}

/* Field case data-4 */
TEST(running_service_is_restarted_unless_the_administrator_declines)
{
	cluster = (struct cluster){.outputs = RUNS_ON_N1};
	assert_lacks(run(ADD " --yes --no-restart", CLI_FAILED, "must be restarted"), "apply");
	cluster.plan = "{'isolated': false}";
	assert_has(run(ADD " --yes", CLI_OK, ""), "resource restart app-service\n");
	config_text = "old";
	assert_lacks(run(ADD " --yes --no-restart", CLI_OK, ""), "resource restart");
	config_text = "old";
	cluster.plan = "{'isolated': false, 'protection': 'clone'}";
	assert_has(run(ADD " --yes", CLI_OK, ""), "resource restart app-service\n");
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
		assert_has(run(ADD, CLI_FAILED, "was not added"), "apply old --stop-groups\n");
	}
}

#define BEST_EFFORT "{'best_effort': true}"

/* K26 */
TEST(best_effort_isolation_does_not_restrict_a_running_service)
{
	cluster = (struct cluster){"{'n1 inspect': {'running': true}}", .plan = BEST_EFFORT};
	assert_lacks(run(ADD " --no-restart", CLI_OK, ""), "resource restart");
	assert_lacks(actions, "read_only_shares");
	assert_lacks(actions, "not_isolated_because");
	assert_has(run(ADD " --no-isolate --yes", CLI_OK, ""), "not_isolated_because");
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
		assert_has(run(ADD " --dry-run", CLI_OK, ""), "it cannot be isolated on n2: ");
		cluster.plan = "{'prefers_isolation': true}";
		assert_has(run(ADD " --dry-run", CLI_OK, ""), "it cannot be isolated on n2: ");
	}
}

TEST(former_instance_starts_only_after_the_cluster_has_given_up_the_service)
{
	cluster = (struct cluster){RUNS_ON_N1, LEAKS, .failure = CLI_FAILED};
	assert_has(run(ADD " --yes", CLI_FAILED, "was not added"),
		   "apply old --stop-groups\nn1 release\nn1 enable\nn1 start\n");
	cluster.failing_text = "old";
	assert_lacks(run(ADD " --yes", CLI_FAILED, "is still configured"), "n1 start");
}

TEST(former_instance_does_not_start_while_the_addition_may_still_take_effect)
{
	cluster = (struct cluster){RUNS_ON_N1, .failing_text = "add-service"};
	cluster.failure = CLI_TIMEOUT;
	assert_lacks(run(ADD " --yes", CLI_TIMEOUT, "remain disabled"), "n1 enable");
	cluster.failure = CLI_FAILED;
	assert_has(run(ADD " --yes", CLI_FAILED, "did not accept"), "n1 enable");
}

TEST(undo_keeps_an_earlier_leak_of_the_group)
{
	cluster = (struct cluster){.later = LEAKS, .has_leak = true};
	assert_lacks(run(ADD, CLI_FAILED, "was not added"), "clear-leak");
}

TEST(concurrent_change_of_the_configuration_is_not_overwritten)
{
	cluster = (struct cluster){.edited_after = "plan"};
	assert_lacks(run(ADD, CLI_FAILED, "has changed meanwhile"), "apply");
	assert_lacks(run("service remove app --yes", CLI_FAILED, "has changed meanwhile"), "apply");
	cluster = (struct cluster){.edited_after = "apply", .later = LEAKS};
	assert_lacks(run(ADD, CLI_FAILED, "is still configured"), "apply old");
}

/* ---- service remove ---- */

TEST(removal_needs_confirmation_and_stops_the_service)
{
	cluster = (struct cluster){0};
	assert_lacks(run("service remove app", CLI_USAGE, "requires confirmation"), "apply");
	assert_lacks(run("service remove app --yes --dry-run", CLI_OK, ""), "apply");
	assert_has(run("service remove app --yes", CLI_OK, ""),
		   "apply remove-service --stop-groups\n");
}

TEST(removal_deletes_only_an_unfinished_copy_after_confirmation)
{
	cluster = (struct cluster){.volume = "'group': 'data'"};
	assert_lacks(run("service remove app", CLI_USAGE, "requires confirmation"), "delete");
	assert_lacks(run("service remove app --yes --dry-run", CLI_OK, ""), "delete");
	assert_has(run("service remove app --yes", CLI_OK, ""), "volume delete data\n");
	cluster.copy_is_complete = true;
	assert_lacks(run("service remove app --yes", CLI_FAILED, "may be outdated"), "delete");
	cluster.volume = "'group': 'app'";
	assert_lacks(run("service remove app --yes", CLI_OK, ""), "delete");
}

/* ---- service check and sync (G16c) ---- */

#define FINDINGS                                                                                   \
	"{'n2 check-standby': {'findings': [{'id': 'plain', 'path': '/etc/app', 'newer': false}, " \
	"{'id': 'accepted', 'path': '/etc/own', 'accepted': true, 'newer': false}, "               \
	"{'id': 'guessed', 'path': '/etc/shared', 'guessed': true, 'newer': false}, "              \
	"{'id': 'package'}]}}"

TEST(sync_copies_accepted_and_guessed_files_only_if_they_are_named)
{
	cluster = (struct cluster){.outputs = FINDINGS};
	assert_string_equal(
		run("service sync app --yes", CLI_OK, ""),
		"n2 check-standby\nn1 rehearse\nn2 rehearse\nn2 sync-standby ['plain']\n");
	assert_has(run("service sync app /etc --yes", CLI_OK, ""),
		   "n2 sync-standby ['plain', 'accepted', 'guessed']\n");
}

TEST(files_are_copied_and_findings_accepted_only_after_confirmation)
{
	static const char only_compared[] = "n2 check-standby\nn1 rehearse\nn2 rehearse\n";

	cluster = (struct cluster){.outputs = FINDINGS};
	assert_string_equal(run("service sync app", CLI_USAGE, "confirmation"), only_compared);
	assert_string_equal(run("service sync app --yes --dry-run", CLI_OK, ""), only_compared);
	assert_string_equal(run("service check app --accept", CLI_USAGE, "confirmation"),
			    "n2 check-standby\n");
}

/* A finding without the field "newer" may be newer. */
TEST(file_that_is_or_may_be_newer_is_replaced_only_on_request)
{
	static const char *const fields[] = {", 'newer': true", ""};

	EACH (field, fields) {
		cluster = (struct cluster){
			.outputs =
				format_text("{'n2 check-standby': {'findings': [{'id': 'new', "
					    "'path': '/etc/a', 'newer': false}, {'id': 'edited', "
					    "'path': '/etc/b', 'action': 'replace'%s}]}}",
					    *field)};
		assert_string_equal(run("service sync app /etc --yes", CLI_FAILED, "newer on n2"),
				    "n2 check-standby\nn1 rehearse\nn2 rehearse\n");
		assert_has(run("service sync app --yes --replace-newer", CLI_OK, ""),
			   "n2 sync-standby ['new', 'edited']\n");
	}
}

TEST(sync_copies_from_a_standby_on_request)
{
	cluster = (struct cluster){.outputs = "{'n1 check-standby': {'source': 'n2', 'findings': "
					      "[{'id': 'a', 'path': '/etc/a', 'newer': false}]}}"};
	assert_string_equal(run("service sync app --yes --from n2", CLI_OK, ""),
			    "n1 check-standby\nn2 rehearse\nn1 rehearse\nn1 sync-standby ['a']\n");
	(void)run("service sync app --yes --from n3", CLI_USAGE, "not a node that can run");
}

#define EDITED(node, source)                            \
	"'" node " check-standby': {'source': '" source \
	"', 'findings': [{'id': 'a', 'path': '/etc/a', 'newer': true}]}"
#define BROKEN(node) "'" node " rehearse': {'obstacle': 'it fails the test'}"

TEST(files_that_fail_the_test_never_replace_files_that_may_pass)
{
	cluster = (struct cluster){.outputs = "{" EDITED("n1", "n2") ", " BROKEN("n2") "}"};
	assert_lacks(run("service sync app --yes --from n2 --replace-newer", CLI_FAILED,
			 "service sync app --from n1"),
		     "sync-standby");
	cluster.outputs = "{" EDITED("n2", "n1") ", " BROKEN("n1") "}";
	assert_lacks(run("service sync app --yes --replace-newer", CLI_FAILED, "files of n1"),
		     "sync-standby");
	cluster.outputs = "{" EDITED("n2", "n1") ", " BROKEN("n1") ", 'n2 rehearse': null}";
	assert_lacks(
		run("service sync app /etc/a --yes --replace-newer", CLI_FAILED, "files of n1"),
		"sync-standby");
}

TEST(newer_files_that_fail_the_test_are_replaced)
{
	cluster = (struct cluster){.outputs = "{" EDITED("n2", "n1") ", " BROKEN("n2") "}"};
	assert_has(run("service sync app --yes", CLI_OK, ""), "n2 sync-standby");
	cluster.outputs = "{" EDITED("n2", "n1") ", " BROKEN("n2") ", 'n1 rehearse': null}";
	assert_lacks(run("service sync app --yes", CLI_FAILED, "newer on n2"), "sync-standby");
}

TEST(standby_that_was_not_compared_does_not_count_as_equal)
{
	static const char *const outputs[] = {"{'n2 check-standby': null}",
					      "{'n2 check-standby': {'compared': false}}"};

	EACH (output, outputs) {
		cluster = (struct cluster){.outputs = *output};
		(void)run("service check app", CLI_FAILED, "cannot compare");
		(void)run("service sync app --yes", CLI_FAILED, "may still differ");
	}
}
