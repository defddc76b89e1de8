/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What `holdfast service check` and `sync` do on the nodes, and in which order (G16c). The service
 * runs on n1. The daemon and the steps on the nodes are faked.
 */
#include "cli/call.h"
#include "tests/unit/action_log.h"
#include "tests/unit/cli_fixture.h"
#include "tests/unit/fake.h"

static struct cluster {
	/* Changes to the default outputs, as {"NODE STEP": FIELDS}. null means no reply. */
	const char *outputs;
} cluster;

FAKE(void, call_redirect_to_member)(struct cli *, FILE *)
{
}

FAKE(const json_t *, call_get_status_with_services)(struct cli *, uint64_t)
{
	return parse_json("{'groups': [{'name': 'g', 'status': 'Online', 'current': 'n1', "
			  "'nodes': ['n1', 'n2']}], "
			  "'services': [{'name': 'app', 'resource': 'renamed'}], "
			  "'resources': [{'name': 'renamed', 'type': 'systemd', "
			  "'provides': 'worker.service', 'group': 'g'}]}");
}

FAKE(json_t *, call_agent)(struct cli *cli, const char *, json_t *parameters, uint64_t)
{
	const char *step = format_text("%s %s", cli->host, field_get_string(parameters, "step"));
	json_t *changes = json_object_get(parse_json(cluster.outputs ?: "{}"), step);
	json_t *ids = json_object_get(field_get_object(parameters, "input"), "ids");
	json_t *output = parse_json("{'compared': true}");

	log_action("%s%s", step, ids ? format_text(" %s", format_json(ids)) : "");
	(void)json_object_update(output, changes);
	return json_is_null(changes) ? NULL : json_pack("{s:o}", "output", output);
}

/* Runs a command that must print `message` as an error, and returns its actions. */
static const char *run(const char *line, enum cli_exit code, const char *message)
{
	clear_actions();
	expect_cli(line, code, "", message);
	return actions;
}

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
