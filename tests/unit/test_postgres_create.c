/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The decisions of `holdfast postgres create` that protect data (U50 to U53). The command runs on
 * n1. The daemon, its steps on n1 and n2 and the change of the configuration are faked.
 */
#include "agent/operations/postgres/postgres.h"
#include "include/config_editor.h"
#include "tests/unit/action_log.h"
#include "tests/unit/planner_fixture.h"

#include <poll.h>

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

static json_t *describe_status(void)
{
	const char *fields =
		strcmp(runner_world->text, "old") != 0 ? cluster.after : cluster.before;
	const char *database = format_text(
		"{'name': 'db', 'group': 'db', %s, 'replicas': [{'node': 'n1', 'state': 'stale'}, "
		"{'node': 'n2', 'state': 'stale', 'problem': 'it fails'}]}",
		fields ?: "");

	if (cluster.edited_after && strstr(actions, cluster.edited_after))
		(void)strcpy(runner_world->text, "edited");
	return parse_json(format_text(
		"{'status': {'self': 'n1', 'quorate': true, 'databases': [%s], "
		"'groups': [{'name': 'db', 'status': 'Online'}], "
		"'nodes': [{'name': 'n1', 'can_host': true, 'state': 'member', 'mode': 'online'}, "
		"{'name': 'n2', 'can_host': true, 'state': 'member', 'mode': 'online'}]}}",
		fields ? database : ""));
}

static json_t *answer_call(const char *node, const char *method, json_t *parameters)
{
	const char *step = format_text("%s %s", node, field_get_string(parameters, "step"));
	json_t *changes = json_object_get(parse_json(cluster.outputs ?: "{}"), step);
	json_t *output = parse_json("{'data_directory': '/srv/db', 'running': true, "
				    "'usable': true, 'timeline': 1}");

	if (strcmp(method, "GetStatus") == 0)
		return describe_status();
	if (strcmp(method, "DatabaseStep") != 0) {
		log_action("%s %s", method, field_get_string(parameters, "node"));
		return json_object();
	}
	log_action("%s", step);
	if (strstr(step, "check-standby"))
		log_action("as %s",
			   field_get_string(field_get_object(parameters, "input"), "user"));
	(void)json_object_update(output, changes);
	return json_is_null(changes) ? NULL : json_pack("{s:o}", "output", output);
}

static bool apply_text(const char *text)
{
	log_action("apply %s", text);
	return true;
}

FAKE(int, config_editor_add)(char **text, struct config_place, json_t *)
{
	*text = strdup("new");
	return 0;
}

FAKE(struct config *, cluster_parse)(struct operation *, const char *)
{
	return calloc(1, sizeof(struct config));
}

FAKE(const char *, config_find_parking_obstacle)
(const struct config *, uint16_t, char[static CONFIG_OBSTACLE_SIZE])
{
	return NULL;
}

__typeof__(poll) __real_poll;

/* Skips the command's pauses. */
FAKE(int, poll)(struct pollfd *fds, nfds_t n, int timeout_ms)
{
	return n ? __real_poll(fds, n, timeout_ms) : 0;
}

static void plan_creation(struct operation *op, struct plan *plan)
{
	op->input = parse_json("{'address': '10.0.0.100/24'}");
	(void)json_object_set_new((json_t *)(uintptr_t)op->options, "timeout",
				  json_integer(200000));
	plan_postgres_create(op, plan);
}

/* Runs a command that must print `message`, and returns its actions. */
static const char *run(const char *options, int code, const char *message)
{
	clear_actions();
	assert_has(expect_operation(plan_creation, options, code), message);
	return actions;
}

TEST(creation_needs_confirmation)
{
	cluster = (struct cluster){.after = READY};
	assert_lacks(run("", OPERATION_USAGE, "requires confirmation"), "apply");
	assert_lacks(run("--yes --dry-run", OPERATION_OK, ""), "apply");
	assert_has(run("--yes", OPERATION_OK, ""), "apply new\n");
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
		assert_lacks(run("--yes", OPERATION_FAILED, "nothing was changed"), "apply");
	}
}

/* U50: the database's account controls the output of a step. */
TEST(output_of_a_step_does_not_choose_the_user_of_the_next_step)
{
	cluster = (struct cluster){.outputs = "{'n1 check-primary': {'user': 'backup'}}"};
	assert_has(run("--dry-run", OPERATION_OK, ""), "n2 check-standby\nas postgres\n");
}

/* The administrator may have repeated the command on the node that lacks the data. */
TEST(repeated_creation_chooses_the_local_data_only_after_confirmation)
{
	cluster = (struct cluster){.before = NEW};
	assert_string_equal(run("", OPERATION_USAGE, "requires confirmation"), "");
	assert_has(run("--yes", OPERATION_FAILED, "not ready"), "VolumePromote n1\n");
	assert_lacks(actions, "VolumePromote n2");
}

TEST(repeated_creation_leaves_an_existing_database_alone)
{
	cluster = (struct cluster){.before = FAILING};
	assert_string_equal(run("--yes", OPERATION_FAILED, "not ready"), "");
}

/* U52 */
TEST(undo_stops_the_database_before_it_restores_the_servers)
{
	cluster = (struct cluster){.after = FAILING};
	assert_has(run("--yes", OPERATION_FAILED, "The previous state is restored"),
		   "apply old\nn1 get-timeline\nn2 get-timeline\nn1 restore-files\n"
		   "n1 start-server\n");
	cluster.outputs = "{'n2 restore-files': null}";
	assert_lacks(run("--yes", OPERATION_FAILED, "only partly restored"), "n2 start-server");
}

TEST(undo_does_not_return_to_a_primary_that_may_lack_commits)
{
	static const char *const outputs[] = {"{'n2 get-timeline': {'timeline': 2}}",
					      "{'n2 get-timeline': null}"};

	cluster = (struct cluster){.after = FAILING ", 'current': 'n2'"};
	assert_lacks(run("--yes", OPERATION_FAILED, "not ready"), "apply old");
	EACH (output, outputs) {
		cluster = (struct cluster){.after = FAILING, .outputs = *output};
		assert_lacks(run("--yes", OPERATION_FAILED, "remain stopped"), "restore-files");
	}
}

TEST(undo_does_not_revert_a_later_configuration)
{
	cluster = (struct cluster){.after = FAILING, .edited_after = "apply new"};
	assert_lacks(run("--yes", OPERATION_FAILED, "meanwhile"), "apply old");
}

TEST(creation_is_finished_or_undone_wherever_its_runner_dies)
{
	static const char *const outcomes[] = {READY, FAILING};

	EACH (outcome, outcomes) {
		int n = 2;

		cluster = (struct cluster){.after = *outcome};
		for (; clear_actions(), kill_and_resume(plan_creation, "--yes", n); n++) {
			const char *applied = strstr(actions, "apply new");

			if (strcmp(runner_world->text, "new") == 0)
				assert_has(applied, "n2 finish-creation");
			else if (applied)
				assert_has(strstr(applied, "apply old"), "n2 start-server");
			else
				assert_lacks(actions, "restore-files");
		}
		assert_true(n > 4);
	}
}
