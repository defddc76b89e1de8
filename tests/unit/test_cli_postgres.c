/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The decisions of `holdfast postgres set` that protect data (U54, U55). The command runs on n1.
 * The daemon and its steps on n1 and n2 are faked.
 */
#include "cli/call.h"
#include "tests/unit/action_log.h"
#include "tests/unit/cli_fixture.h"
#include "tests/unit/fake.h"

#include <poll.h>

/* The fields of a database in the status. */
#define READY "'status': 'Normal', 'created': true, 'current': 'n1'"

static struct cluster {
	/* The database before and after the command's first change. NULL: it does not exist. */
	const char *before, *after;
	/* Changes to the default outputs, as {"NODE STEP": FIELDS}. null means no reply. */
	const char *outputs;
} cluster;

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
	changed |= strstr(step, "write-settings") != NULL;
	(void)json_object_update(output, changes);
	return json_is_null(changes) ? NULL : json_pack("{s:o}", "output", output);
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
