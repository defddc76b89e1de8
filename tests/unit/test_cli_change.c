/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the commands that change the cluster, their confirmation prompts, and their permission
 * checks.
 */
#include "cli/call.h"
#include "include/status.h"
#include "tests/unit/as_root.h"
#include "tests/unit/cli_fixture.h"
#include "tests/unit/fake.h"

#include <fcntl.h>
#include <grp.h>

#define NOBODY 65534

TEST(group_and_node_commands)
{
	json_t *json;

	agent_start("healthy");
	expect_cli("group start web", CLI_OK, "group web: accepted by the cluster\n", NULL);
	expect_cli("group start web beta", CLI_OK, "group web: accepted", NULL);
	expect_cli("group stop idle", CLI_OK, "group idle is online on alpha: nothing to do\n",
		   NULL);
	expect_cli("group move nope", CLI_FAILED, NULL, "there is no group 'nope'");
	expect_cli("node stop nope", CLI_FAILED, NULL, "there is no node 'nope'");
	expect_cli("group move refused", CLI_FAILED, NULL,
		   "refused: no server can take group refused\n");
	expect_cli("group move unstored", CLI_FAILED, NULL,
		   "holdfast: group unstored: not confirmed");
	expect_cli("node start alpha", CLI_FAILED, NULL, "holdfastd does not support 'node start'");
	expect_cli("group stop slow --timeout 0.05", CLI_TIMEOUT, NULL,
		   "group 'slow': timed out waiting for a reply");
	json = run_cli_json("group start web --json", CLI_OK);
	assert_string_equal(json_string_value(json_object_get(json, "outcome")), "accepted");
	json_decref(json);
	json = run_cli_json("group start refused --json", CLI_FAILED);
	assert_string_equal(
		json_string_value(json_object_get(json_object_get(json, "error"), "name")),
		"no-target");
	json_decref(json);
}

TEST(cluster_resource_monitor_commands)
{
	json_t *json;

	agent_start("monitors");
	expect_cli("cluster start", CLI_OK, "cluster: accepted by the cluster\n", NULL);
	expect_cli("maintenance on --wait", CLI_OK, "cluster: done\n", NULL);
	expect_cli("maintenance off", CLI_OK, "cluster: accepted", NULL);
	expect_cli("resource start fip1", CLI_OK, "resource fip1: accepted", NULL);
	expect_cli("resource stop idle", CLI_OK, "is online on alpha: nothing to do\n", NULL);
	expect_cli("resource start bad --wait", CLI_FAILED, "resource bad: starting fip1",
		   "resource start failed");
	expect_cli("resource stop nope", CLI_FAILED, NULL,
		   "there is no resource 'nope'. To list them: holdfast resource list");
	expect_cli("resource stop slow --timeout 50ms", CLI_TIMEOUT, NULL,
		   "resource 'slow': timed out waiting for a reply");
	expect_cli("monitor suspend disk", CLI_OK, "monitor disk: {\"monitor\":\"disk\"}\n", NULL);
	expect_cli("monitor resume disk --node alpha", CLI_OK,
		   "{\"monitor\":\"disk\",\"node\":\"alpha\"}\n", NULL);
	expect_cli("monitor fail nope", CLI_FAILED, NULL, "there is no monitor 'nope'");
	expect_cli("monitor unfail disk", CLI_OK, "monitor disk: ", NULL);
	json = run_cli_json("monitor fail disk --json", CLI_OK);
	assert_string_equal(json_string_value(json_object_get(json, "monitor")), "disk");
	json_decref(json);
	json = run_cli_json("maintenance off --json", CLI_OK);
	assert_string_equal(json_string_value(json_object_get(json, "command")), "maintenance off");
	json_decref(json);
}

TEST(timeout_ratio_commands)
{
	json_t *json;

	agent_start("healthy");
	expect_cli("timeouts show", CLI_OK,
		   "current ratio   : 1\ntimeout         : 1000 ms\nlease           : 1200 ms\n",
		   NULL);
	agent_start("monitors");
	expect_cli("timeouts show", CLI_OK,
		   "current ratio   : 3\ntime left       : 2 h\ntimeout         : 3000 ms\n"
		   "lease           : 3600 ms\n",
		   NULL);
	json = run_cli_json("timeouts show --json", CLI_OK);
	assert_int_equal(json_integer_value(json_object_get(json, "ratio")), 3);
	json_decref(json);
	expect_cli("timeouts set 3 2m", CLI_OK,
		   "timeout ratio: {\"ratio\":3,\"time_us\":120000000}\n", NULL);
	expect_cli("timeouts set 10000 30d", CLI_OK, "\"time_us\":2592000000000}", NULL);
	expect_cli("timeouts set 2 4h --wait", CLI_FAILED,
		   "{\"ratio\":2,\"time_us\":14400000000,\"wait\":true}",
		   "before the command finished");
	expect_cli("timeouts set 1", CLI_OK, "timeout ratio: {\"ratio\":1}\n", NULL);
	expect_cli("timeouts reset", CLI_OK, "timeout ratio: {}\n", NULL);
}

TEST(wait_reports_progress_and_result)
{
	json_t *json;

	agent_start("healthy");
	expect_cli(
		"group start web --wait", CLI_OK,
		"group web: accepted by the cluster\ngroup web: starting fip1\ngroup web: done\n",
		NULL);
	expect_cli("group start idle --wait", CLI_OK, "group idle is online on alpha\n", NULL);
	expect_cli("group start bad --wait", CLI_FAILED, "group bad: starting fip1\n",
		   "group start failed: fip1 is broken\n");
	json = run_cli_json("group start bad --wait --json", CLI_FAILED);
	assert_string_equal(json_string_value(json_object_get(json, "reason")), "fip1 is broken");
	json_decref(json);
	expect_cli("group start unfinished --wait", CLI_FAILED, "starting",
		   "stopped reporting progress before the command finished");
	expect_cli("group start nope --wait", CLI_FAILED, NULL, "there is no group 'nope'");
	expect_cli("group start slow --wait --timeout 50ms", CLI_TIMEOUT, "group slow: stopping\n",
		   "timed out waiting for the result");
	json = run_cli_json("group move web --wait --json", CLI_OK);
	assert_true(json_is_true(json_object_get(json, "done")));
	assert_true(json_is_false(json_object_get(json, "failed")));
	json_decref(json);
}

TEST(disruptive_commands_need_yes)
{
	agent_start("stopped");
	/* alpha runs no groups. */
	expect_cli("node stop alpha", CLI_OK, "node alpha: accepted", NULL);
	agent_start("node-down");
	expect_cli("node stop beta", CLI_USAGE, NULL,
		   "  group failover1 will move, or stop if no other node can run it\n"
		   "  group failover2 will move, or stop if no other node can run it\n"
		   "holdfast: 'node stop' requires confirmation. To run it without a terminal, add "
		   "--yes");
	expect_cli("node stop beta --yes", CLI_OK, "node beta: accepted", NULL);
	expect_cli("node stop -y beta --wait", CLI_OK, "node beta: done", NULL);
	expect_cli("node shutdown beta", CLI_USAGE, NULL,
		   "  group failover1 will move, or stop if no other node can run it\n"
		   "  group failover2 will move, or stop if no other node can run it\n"
		   "  node beta will be powered off\n");
	expect_cli("node reboot gamma", CLI_USAGE, NULL, "  node gamma will be rebooted\n");
	expect_cli("node reboot gamma --yes", CLI_OK, "node gamma: accepted", NULL);
	expect_cli("node shutdown nope", CLI_FAILED, NULL, "there is no node 'nope'");
	expect_cli("cluster stop", CLI_USAGE, NULL,
		   "  group failover1 will stop\n  group failover2 will stop\n"
		   "holdfast: 'cluster stop' requires confirmation");
	expect_cli("cluster shutdown", CLI_USAGE, NULL,
		   "  node beta will be powered off\n  node gamma will be powered off\nholdfast: ");
	expect_cli("cluster reboot --yes --wait", CLI_OK, "cluster: done\n", NULL);
	expect_cli("cluster stop -y", CLI_OK, "cluster: accepted", NULL);
}

/* Runs a command on a pseudo-terminal, where it prompts for confirmation, and types `answer`. */
static void check_prompt_on_terminal(const char *line, const char *answer, enum cli_exit code,
				     const char *out, const char *question)
{
	int master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
	struct result r;
	FILE *in;

	assert_true(master >= 0 && grantpt(master) == 0 && unlockpt(master) == 0);
	in = fopen(ptsname(master), "r+");
	assert_non_null(in);
	assert_int_equal(write(master, answer, strlen(answer)), (ssize_t)strlen(answer));
	r = run_cli_with_input(in, line);
	assert_int_equal(r.code, code);
	assert_string_equal(r.out, out);
	assert_non_null(strstr(r.err, question));
	result_free(&r);
	fclose(in);
	close(master);
}

TEST(confirmation_on_terminal)
{
	agent_start("node-down");
	check_prompt_on_terminal(
		"node stop beta", "y\n", CLI_OK, "node beta: accepted by the cluster\n",
		"  group failover2 will move, or stop if no other node can run it\n"
		"Stop node beta? [y/N] ");
	check_prompt_on_terminal("node stop beta", "n\n", CLI_FAILED, "", "Stop node beta? ");
	check_prompt_on_terminal("node stop beta", "\n", CLI_FAILED, "", "Stop node beta? ");
	/* The user types Ctrl-D (end of file). */
	check_prompt_on_terminal("node stop beta", "\x04", CLI_FAILED, "", "?");
	check_prompt_on_terminal("fence off beta", "y\n", CLI_OK,
				 "beta: level 1: bmc: off: ok, ordered \\x1b (0.21 s)\n"
				 "beta: is off, confirmed (3.20 s)\n",
				 "Switch off node beta? [y/N] ");
	check_prompt_on_terminal("fence off beta", "n\n", CLI_FAILED, "", "nothing was changed");
	check_prompt_on_terminal("fence reset beta", "\n", CLI_FAILED, "",
				 "Reset node beta? [y/N] ");
	check_prompt_on_terminal("fence cycle beta", "\x04", CLI_FAILED, "",
				 "Cycle the power of node beta? [y/N] ");
}

static bool beta_answers; /* on the network, according to FenceStatus */

__typeof__(call_read_only_method) __real_call_read_only_method;

FAKE(json_t *, call_read_only_method)(struct cli *cli, const char *method)
{
	json_t *reply = __real_call_read_only_method(cli, method);

	if (beta_answers && strcmp(method, "FenceStatus") == 0)
		json_object_set_new(field_find_by_name(reply, "nodes", "beta"), "alive",
				    json_true());
	return reply;
}

TEST(fence_confirm_asks_again_if_the_node_answers)
{
	static const char line[] = "fence confirm beta --i-checked-that-it-is-off";
	static const char done[] = "beta: manually confirmed off\n";

	agent_start("healthy");
	check_prompt_on_terminal(line, "n\n", CLI_OK, done, "");
	beta_answers = true;
	check_prompt_on_terminal(line, "n\n", CLI_FAILED, "", "Do you still want to confirm");
	check_prompt_on_terminal(line, "y\n", CLI_OK, done, "probably powered on");
	check_prompt_on_terminal("fence confirm beta", "y\n", CLI_USAGE, "", "needs --i-checked");
	/* Without a terminal it only warns, or forged packets could block a failover. */
	expect_cli(line, CLI_OK, done, "probably powered on");
	beta_answers = false;
}

/* pytest: root */
TEST(viewer_cannot_give_commands)
{
	int status;
	pid_t pid;

	if (geteuid() != 0)
		skip();
	agent_start("healthy");
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		struct result r;

		/* The Unix group bin (ID 2) has read-only access. */
		if (setgroups(0, NULL) < 0 || setresgid(2, 2, 2) < 0 ||
		    setresuid(NOBODY, NOBODY, NOBODY) < 0)
			_exit(99);
		r = run_cli("status");
		if (r.code != CLI_OK)
			_exit(98);
		r = run_cli("group stop web");
		if (r.code != CLI_DENIED ||
		    !strstr(r.err,
			    "permission denied: 'group stop' needs the right to run commands, "
			    "which root and the members of group 'daemon' have\n"))
			_exit(97);
		_exit(0);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	assert_int_equal(WEXITSTATUS(status), 0);
}

int main(void)
{
	return tests_run(cli_group_setup, cli_group_teardown);
}
