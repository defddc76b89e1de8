/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the `holdfast fence` commands. */
#include "tests/unit/as_root.h"
#include "tests/unit/cli_fixture.h"

TEST(fence_status_and_history)
{
	json_t *json;

	agent_start("healthy");
	expect_cli("fence status", CLI_OK, "    beta ............: Normal  ", NULL);
	expect_cli("fence status nope", CLI_FAILED, NULL, "there is no node 'nope'");
	agent_start("node-down");
	expect_cli("fence status", CLI_FAILED,
		   "      operation      : fencing by alpha failed, "
		   "next attempt",
		   NULL);
	expect_cli("fence status alpha", CLI_OK, "   *alpha ...........: Normal  ", NULL);
	expect_cli("fence status gamma", CLI_FAILED, "being fenced by alpha, level 2, attempt 1",
		   NULL);
	expect_cli("fence status delta --long", CLI_FAILED, "to be fenced by gamma in 2.6 s", NULL);
	expect_cli("fence status epsilon", CLI_OK, "fenced by gamma", NULL);
	json = run_cli_json("fence status epsilon --json", CLI_OK);
	assert_int_equal(json_array_size(json_object_get(json, "nodes")), 1);
	json_decref(json);
	json = run_cli_json("fence status --json", CLI_FAILED);
	assert_int_equal(json_array_size(json_object_get(json, "nodes")), 7);
	json_decref(json);
	expect_cli("fence history", CLI_OK,
		   "beta      off     confirmed  23.4 s, level 2, cluster\n", NULL);
	expect_cli("fence history beta --detail", CLI_OK, "pdu:3 off: ok, 210 ms\n", NULL);
	expect_cli("fence history -n 0", CLI_OK, NULL, NULL);
	expect_cli("fence history nope", CLI_FAILED, NULL, "there is no node 'nope'");
	json = run_cli_json("fence history --json", CLI_OK);
	assert_int_equal(json_array_size(json_object_get(json, "operations")), 5);
	json_decref(json);
	agent_stop();
	expect_cli("fence status", CLI_NO_AGENT, NULL, "holdfastd not reachable");
	expect_cli("fence status -H other", CLI_NO_AGENT, NULL, "cannot reach other nodes");
	expect_cli("fence off beta", CLI_NO_AGENT, NULL, "holdfastd not reachable");
}

TEST(fence_power_commands)
{
	json_t *json;

	agent_start("node-down");
	/*
	 * Without confirmation, the command only prints its consequences and does not fence the
	 * node.
	 */
	expect_cli("fence off beta", CLI_USAGE, NULL,
		   "  node beta will be switched off immediately, without stopping its services\n"
		   "  by bmc-beta, else pdu:3 + pdu:4\n"
		   "  group failover1 will move, or stop if no other node can run it\n"
		   "  group failover2 will move, or stop if no other node can run it\n"
		   "holdfast: 'fence off' requires confirmation. To run it without a terminal, add "
		   "--yes");
	expect_cli("fence reset zeta", CLI_USAGE, NULL,
		   "  To stop it cleanly instead: holdfast node shutdown zeta");
	expect_cli("fence cycle beta", CLI_USAGE, NULL,
		   "will be switched off and on again immediately");
	expect_cli("fence off nope", CLI_FAILED, NULL, "there is no node 'nope'");
	expect_cli("fence off nope -y", CLI_FAILED, NULL, "there is no node 'nope'");
	expect_cli("fence off beta --yes", CLI_OK, "beta: is off, confirmed (3.20 s)\n", NULL);
	expect_cli("fence reset beta -y", CLI_OK, "beta: was reset (3.20 s)\n", NULL);
	expect_cli("fence cycle beta -y", CLI_OK, "beta: was switched off and on again", NULL);
	expect_cli("fence on beta", CLI_OK, "beta: was switched on (3.20 s)\n", NULL);
	expect_cli("fence off gamma -y", CLI_FAILED, "gamma: level 1: bmc: off: ok",
		   "holdfast: gamma: failed: bmc: reads on\n");
	expect_cli("fence off delta -y", CLI_FAILED, NULL, "refused: server delta is being fenced");
	expect_cli("fence off epsilon -y", CLI_FAILED, "ordered", "holdfastd stopped reporting");
	expect_cli("fence off zeta -y --timeout 50ms", CLI_TIMEOUT, "ordered",
		   "not finished in time");
	expect_cli("fence off beta --yes --timeout soon", CLI_USAGE, NULL,
		   "'soon' is not a duration");
	json = run_cli_json("fence off beta -y --json", CLI_OK);
	assert_string_equal(json_string_value(json_object_get(json, "result")), "confirmed");
	json_decref(json);
	json = run_cli_json("fence off gamma -y --json", CLI_FAILED);
	assert_string_equal(json_string_value(json_object_get(json, "power")), "on");
	json_decref(json);
}

TEST(fence_test_command)
{
	json_t *json;

	agent_start("healthy");
	expect_cli("fence test beta", CLI_OK, "beta: Normal, all devices answer (3.20 s)\n", NULL);
	expect_cli("fence test gamma", CLI_FAILED, "gamma: level 1",
		   "gamma: failed: bmc: reads on");
	expect_cli("fence test", CLI_OK, "beta: Normal", NULL); /* alpha is the local node. */
	json = run_cli_json("fence test --json", CLI_OK);
	assert_int_equal(json_array_size(json_object_get(json, "tests")), 1);
	json_decref(json);
	expect_cli("fence test --power-cycle", CLI_USAGE, NULL, "a node that runs no groups");
	expect_cli("fence test beta --level 2", CLI_USAGE, NULL, "--level needs --power-cycle");
	expect_cli("fence test beta --power-cycle", CLI_USAGE, NULL, "--yes");
	agent_start("node-down");
	expect_cli("fence test --timeout 50ms", CLI_FAILED, "beta: Normal", "gamma: failed");
}

TEST(fence_confirm_needs_long_option)
{
	json_t *json;

	agent_start("healthy");
	expect_cli("fence confirm beta", CLI_USAGE, NULL, "according to the machine, its PDU");
	expect_cli("fence confirm beta", CLI_USAGE, NULL,
		   "'fence confirm' needs --i-checked-that-it-is-off: holdfast fence confirm beta "
		   "--i-checked-that-it-is-off\n");
	/* The option has no alias and cannot be abbreviated. */
	expect_cli("fence confirm beta --yes", CLI_USAGE, NULL, "unknown option '--yes'");
	expect_cli("fence confirm beta --i-checked", CLI_USAGE, NULL, "unknown option");
	expect_cli("fence confirm beta --i-checked-that-it-is-of", CLI_USAGE, NULL,
		   "unknown option");
	expect_cli("fence confirm beta --i-checked-that-it-is-off", CLI_OK,
		   "beta: manually confirmed off\n", "are lost\n");
	expect_cli("fence confirm gamma --i-checked-that-it-is-off", CLI_FAILED, NULL,
		   "refused: server gamma: it is heard");
	json = run_cli_json("fence confirm beta --json", CLI_USAGE);
	assert_non_null(json_object_get(json, "error"));
	json_decref(json);
	json = run_cli_json("fence confirm beta --i-checked-that-it-is-off --json", CLI_OK);
	assert_string_equal(json_string_value(json_object_get(json, "outcome")), "accepted");
	json_decref(json);
}

int main(void)
{
	return tests_run(cli_group_setup, cli_group_teardown);
}
