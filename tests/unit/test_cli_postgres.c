/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The decisions of `holdfast postgres create` and `set` that protect data (U50 to U55). The command
 * runs on n1. The daemon, its steps on n1 and n2 and the change of the configuration are faked.
 */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "tests/unit/action_log.h"
#include "tests/unit/cli_fixture.h"
#include "tests/unit/fake.h"

#include <poll.h>

#define CREATE "postgres create --address 10.0.0.100/24 --timeout 200ms"

/* The fields of a database in the status. */
#define READY	"'status': 'Normal', 'created': true, 'current': 'n1'"
#define FAILING "'status': 'Error', 'created': true"
#define NEW	"'status': 'Error', 'created': false"

static struct cluster {
	/* The database before and after the command's first change. NULL: it does not exist. */
	const char *before, *after;
	/* Changes to the default outputs, as {"NODE STEP": FIELDS}. null means no reply. */
	const char *outputs;
	const char *edited_after; /* the action after which the administrator edits the file */
} cluster;

static const char *config_text = "old";
static bool changed;

FAKE(json_t *, call_get_status)(struct cli *)
{
	const char *fields = changed ? cluster.after : cluster.before;
	const char *database = format_text(
		"{'name': 'db', 'group': 'db', %s, 'replicas': [{'node': 'n1', 'state': 'stale'}, "
		"{'node': 'n2', 'state': 'stale', 'problem': 'it fails'}]}",
		fields ?: "");

	return parse_json(format_text(
		"{'self': 'n1', 'databases': [%s], 'groups': [{'name': 'db', 'status': 'Online'}], "
		"'nodes': [{'name': 'n1', 'can_host': true, 'state': 'member', 'mode': 'online', "
		"'self': true}, {'name': 'n2', 'can_host': true, 'state': 'member', "
		"'mode': 'online'}]}",
		fields ? database : ""));
}

FAKE(json_t *, call_agent)(struct cli *cli, const char *method, json_t *parameters, uint64_t)
{
	const char *step =
		format_text("%s %s", cli->host ?: "n1", field_get_string(parameters, "step"));
	json_t *changes = json_object_get(parse_json(cluster.outputs ?: "{}"), step);
	json_t *output = parse_json("{'data_directory': '/srv/db', 'running': true, "
				    "'usable': true, 'timeline': 1}");

	if (strcmp(method, "DatabaseStep") != 0) {
		log_action("%s %s", method, field_get_string(parameters, "node"));
		return json_object();
	}
	log_action("%s", step);
	if (strstr(step, "check-standby"))
		log_action("as %s",
			   field_get_string(field_get_object(parameters, "input"), "user"));
	changed |= strstr(step, "write-settings") != NULL;
	(void)json_object_update(output, changes);
	return json_is_null(changes) ? NULL : json_pack("{s:o}", "output", output);
}

FAKE(char *, config_fetch_text)(struct cli *)
{
	char *text = strdup(config_text);

	if (cluster.edited_after && strstr(actions, cluster.edited_after))
		config_text = "edited";
	return text;
}

FAKE(json_t *, config_edit_with_tool)(struct cli *, const char *, const char *, const char *)
{
	return parse_json("{'text': 'new'}");
}

FAKE(enum cli_exit, config_try_apply_text)(struct cli *, const char *text, bool stop_groups)
{
	log_action("apply %s%s", text, stop_groups ? " and stop" : "");
	config_text = text;
	changed = true;
	return CLI_OK;
}

__typeof__(poll) __real_poll;

/* Skips the command's pauses. */
FAKE(int, poll)(struct pollfd *fds, nfds_t n, int timeout_ms)
{
	return n ? __real_poll(fds, n, timeout_ms) : 0;
}

/* Runs a command that must print `message`, and returns its actions. */
static const char *run(const char *line, enum cli_exit code, const char *message)
{
	clear_actions();
	expect_cli(line, code, "", message);
	return actions;
}

/* ---- postgres create ---- */

TEST(creation_needs_confirmation)
{
	cluster = (struct cluster){.after = READY};
	assert_lacks(run(CREATE, CLI_USAGE, "requires confirmation"), "apply");
	assert_lacks(run(CREATE " --yes --dry-run", CLI_OK, ""), "apply");
	assert_has(run(CREATE " --yes", CLI_OK, ""), "apply new\n");
}

TEST(creation_needs_the_checks_and_the_saved_state_of_every_node)
{
	static const char *const outputs[] = {
		"{'n2 check-standby': {'problems': ['it has another database']}}",
		"{'n2 check-standby': null}",
		"{'n2 save-state': null}",
	};

	EACH (output, outputs) {
		cluster = (struct cluster){.after = READY, .outputs = *output};
		assert_lacks(run(CREATE " --yes", CLI_FAILED, "nothing was changed"), "apply");
	}
}

/* U50: the database's account controls the output of a step. */
TEST(output_of_a_step_does_not_choose_the_user_of_the_next_step)
{
	cluster = (struct cluster){.outputs = "{'n1 check-primary': {'user': 'backup'}}"};
	assert_has(run(CREATE " --dry-run", CLI_OK, ""), "n2 check-standby\nas postgres\n");
}

/* The administrator may have repeated the command on the node that lacks the data. */
TEST(repeated_creation_chooses_the_local_data_only_after_confirmation)
{
	cluster = (struct cluster){.before = NEW};
	assert_string_equal(run(CREATE, CLI_USAGE, "requires confirmation"), "");
	assert_has(run(CREATE " --yes", CLI_FAILED, "not ready"), "VolumePromote n1\n");
	assert_lacks(actions, "VolumePromote n2");
}

TEST(repeated_creation_leaves_an_existing_database_alone)
{
	cluster = (struct cluster){.before = FAILING};
	assert_string_equal(run(CREATE " --yes", CLI_FAILED, "not ready"), "");
}

/* U52 */
TEST(undo_stops_the_database_before_it_restores_the_servers)
{
	cluster = (struct cluster){.after = FAILING};
	assert_has(run(CREATE " --yes", CLI_FAILED, "The previous state is restored"),
		   "apply old and stop\nn1 get-timeline\nn2 get-timeline\nn1 restore-files\n"
		   "n1 start-server\n");
	cluster.outputs = "{'n2 restore-files': null}";
	assert_lacks(run(CREATE " --yes", CLI_FAILED, "only partly restored"), "n2 start-server");
}

TEST(undo_does_not_return_to_a_primary_that_may_lack_commits)
{
	static const char *const outputs[] = {"{'n2 get-timeline': {'timeline': 2}}",
					      "{'n2 get-timeline': null}"};

	cluster = (struct cluster){.after = FAILING ", 'current': 'n2'"};
	assert_lacks(run(CREATE " --yes", CLI_FAILED, "not ready"), "apply old");
	EACH (output, outputs) {
		cluster = (struct cluster){.after = FAILING, .outputs = *output};
		assert_lacks(run(CREATE " --yes", CLI_FAILED, "remain stopped"), "restore-files");
	}
}

TEST(undo_does_not_revert_a_later_configuration)
{
	cluster = (struct cluster){.after = FAILING, .edited_after = "apply new"};
	assert_lacks(run(CREATE " --yes", CLI_FAILED, "not ready"), "apply old");
}

/* ---- postgres set ---- */

#define SET "postgres set max_connections=200 --timeout 1ms"
#define NEEDS_RESTART                                                   \
	"{'n1 check-settings': {'need_restart': ['max_connections']}, " \
	"'n1 get-pending': {'pending': ['max_connections']}}"

TEST(setting_is_written_only_after_all_checks_and_a_confirmed_restart)
{
	cluster = (struct cluster){READY, READY, .outputs = "{'n2 check-settings': null}"};
	assert_lacks(run(SET " --yes", CLI_FAILED, "nothing was changed"), "write-settings");
	cluster.outputs = NEEDS_RESTART;
	assert_lacks(run(SET, CLI_USAGE, "requires confirmation"), "write-settings");
	assert_lacks(run(SET " --no-restart", CLI_OK, ""), "restart-server");
}

TEST(primary_restarts_only_while_its_standbys_are_in_sync)
{
	cluster = (struct cluster){READY, READY, .outputs = NEEDS_RESTART};
	assert_has(run(SET " --yes", CLI_FAILED, "still uses the old value"), "n1 restart-server");
	cluster.after = "'status': 'Caution', 'current': 'n1'";
	assert_lacks(run(SET " --yes", CLI_FAILED, "to be in sync"), "restart-server");
	cluster.after = "'status': 'Normal', 'current': 'n2'";
	assert_lacks(run(SET " --yes", CLI_FAILED, "has become the primary"), "restart-server");
}
