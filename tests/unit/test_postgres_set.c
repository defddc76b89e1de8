/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The decisions of `holdfast postgres set` that protect data (U54, U55). The command runs on n1.
 * The daemon and its steps on n1 and n2 are faked.
 */
#include "agent/operations/postgres/postgres.h"
#include "tests/unit/action_log.h"
#include "tests/unit/planner_fixture.h"

#include <poll.h>

/* The fields of a database in the status. */
#define READY "'status': 'Normal', 'created': true, 'current': 'n1'"

static struct cluster {
	/* The database before and after the command's first change. NULL: it does not exist. */
	const char *before, *after;
	/* Changes to the default outputs, as {"NODE STEP": FIELDS}. null means no reply. */
	const char *outputs;
} cluster;

static json_t *describe_status(void)
{
	const char *fields = strstr(actions, "write-settings") ? cluster.after : cluster.before;
	const char *database = format_text(
		"{'name': 'db', 'group': 'db', %s, 'replicas': [{'node': 'n1', 'state': 'stale'}, "
		"{'node': 'n2', 'state': 'stale', 'problem': 'it fails'}]}",
		fields ?: "");

	return parse_json(format_text(
		"{'status': {'self': 'n1', 'quorate': true, 'databases': [%s], "
		"'nodes': [{'name': 'n1', 'can_host': true, 'state': 'member', 'mode': 'online', "
		"'self': true}, {'name': 'n2', 'can_host': true, 'state': 'member', "
		"'mode': 'online'}]}}",
		fields ? database : ""));
}

static json_t *answer_call(const char *node, const char *method, json_t *parameters)
{
	const char *step = format_text("%s %s", node, field_get_string(parameters, "step"));
	json_t *changes = json_object_get(parse_json(cluster.outputs ?: "{}"), step);
	json_t *output = json_object();

	if (strcmp(method, "GetStatus") == 0)
		return describe_status();
	if (strcmp(method, "DatabaseStep") != 0)
		return json_object();
	log_action("%s", step);
	(void)json_object_update(output, changes);
	return json_is_null(changes) ? NULL : json_pack("{s:o}", "output", output);
}

static bool apply_text(const char *)
{
	return false;
}

__typeof__(poll) __real_poll;

/* Skips the command's pauses. */
FAKE(int, poll)(struct pollfd *fds, nfds_t n, int timeout_ms)
{
	return n ? __real_poll(fds, n, timeout_ms) : 0;
}

/* Runs a command that must print `message`, and returns its actions. */
static const char *run(const char *line, int code, const char *message)
{
	clear_actions();
	assert_has(expect_operation(plan_postgres_set, line, code), message);
	return actions;
}

#define SET "max_connections=200 --timeout 1000"
#define NEEDS_RESTART                                                   \
	"{'n1 check-settings': {'need_restart': ['max_connections']}, " \
	"'n1 get-pending': {'pending': ['max_connections']}}"

TEST(setting_is_written_only_after_all_checks_and_a_confirmed_restart)
{
	cluster = (struct cluster){READY, READY, .outputs = "{'n2 check-settings': null}"};
	assert_lacks(run(SET " --yes", OPERATION_FAILED, "nothing was changed"), "write-settings");
	cluster.outputs = NEEDS_RESTART;
	assert_lacks(run(SET, OPERATION_USAGE, "requires confirmation"), "write-settings");
	assert_lacks(run(SET " --no-restart", OPERATION_OK, ""), "restart-server");
}

TEST(primary_restarts_only_while_its_standbys_are_in_sync)
{
	cluster = (struct cluster){READY, READY, .outputs = NEEDS_RESTART};
	assert_has(run(SET " --yes", OPERATION_FAILED, "still uses the old value"),
		   "n1 restart-server");
	cluster.after = "'status': 'Caution', 'current': 'n1'";
	assert_lacks(run(SET " --yes", OPERATION_FAILED, "to be in sync"), "restart-server");
	cluster.after = "'status': 'Normal', 'current': 'n2'";
	assert_lacks(run(SET " --yes", OPERATION_FAILED, "has become the primary"),
		     "restart-server");
}
