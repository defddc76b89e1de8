/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the read-only commands: status, lists, events and explain. */
#include "cli/tool.h"
#include "tests/unit/as_root.h"
#include "tests/unit/cli_fixture.h"

TEST(status_exit_code_shows_health)
{
	static const struct {
		const char *fixture;
		enum cli_exit code;
		const char *first;
	} cases[] = {
		{"healthy", CLI_OK, "healthy: both groups are online"},
		{"node-down", CLI_FAILED, "degraded: all groups"},
		{"failover", CLI_DOWN, "down: group failover1"},
		{"no-quorum", CLI_DOWN, "no quorum: "},
		{"hostile", CLI_DOWN, "\\x1b[31mhealthy"},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct result r;

		agent_start(cases[i].fixture);
		r = run_cli("status");
		assert_int_equal(r.code, cases[i].code);
		assert_ptr_equal(r.out, strstr(r.out, cases[i].first));
		assert_null(strchr(r.out, '\x1b'));
		if (*r.err) /* Without quorum the CLI tries to query another node. */
			assert_non_null(strstr(r.err, "cannot reach a cluster member"));
		result_free(&r);
	}
}

TEST(status_views)
{
	static const struct {
		const char *line, *begin;
	} cases[] = {
		{"status -s", "healthy: "},
		{"status --local --long", "healthy: "},
		{"status -g", " ======================  GROUPMAP"},
		{"status --heartbeats", " ================== HEARTBEAT"},
		{"status -m", " ====================  MONITOR"},
		{"--no-color status -i", " =======================  CLUSTER INFO"},
	};
	json_t *json, *want;

	agent_start("healthy");
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct result r = run_cli(cases[i].line);

		assert_int_equal(r.code, CLI_OK);
		assert_ptr_equal(r.out, strstr(r.out, cases[i].begin));
		result_free(&r);
	}
	expect_cli("status -n", CLI_OK, "o working, x failed", NULL);
	agent_start("monitors");
	expect_cli("status --mon web-http", CLI_FAILED, "   On gamma ", NULL);
	expect_cli("status --mon db-unit --detail", CLI_FAILED,
		   "   interval                                               : \"10s\"\n"
		   "   retries                                                : 3\n"
		   " ====",
		   NULL);
	expect_cli("status --grp failover2", CLI_FAILED, " [Group1 : failover2]\n", NULL);
	expect_cli("status --sv gamma --detail", CLI_FAILED, ": disk-root web-http\n", NULL);
	expect_cli("status --xcl", CLI_FAILED, " [Exclusion0 : apart]\n", NULL);
	expect_cli("status --cl --detail", CLI_FAILED, ": 2 h\n", NULL);
	expect_cli("status -m --detail", CLI_FAILED, "[o] : Error, 1 restart, test failure\n",
		   NULL);
	expect_cli("status -i --detail", CLI_FAILED, " [Monitor2 : db-unit]\n", NULL);
	expect_cli("status --mon nope", CLI_FAILED, NULL, "there is no monitor 'nope'");
	json = run_cli_json("status --mon db-unit --json", CLI_FAILED);
	assert_int_equal(json_object_size(json), 2);
	assert_int_equal(json_array_size(json_object_get(json, "monitors")), 1);
	json_decref(json);
	agent_start("healthy");
	/* The JSON output is exactly the Status object plus the schema version. */
	json = run_cli_json("status --json", CLI_OK);
	want = json_load_file("tests/golden/cli/healthy.json", 0, NULL);
	json_object_del(json, "schema");
	assert_true(json_equal(json, want));
	json_decref(json);
	json_decref(want);
}

TEST(status_of_one_object)
{
	json_t *json;

	agent_start("healthy");
	expect_cli("status 10.0.0.102", CLI_OK,
		   "RESOURCES\nfailover2  online  beta  10.0.0.102\n\n", NULL);
	expect_cli("status failover1", CLI_OK, "\nexec1  Online  alpha", NULL);
	expect_cli("status gamma", CLI_OK, "GROUPS\ngamma  online", NULL);
	expect_cli("status nope", CLI_FAILED, NULL, "there is no group, node");
	json = run_cli_json("status fip1 --json", CLI_OK);
	assert_int_equal(json_array_size(json_object_get(json, "groups")), 1);
	json_decref(json);
}

TEST(list_commands)
{
	json_t *json;

	agent_start("healthy");
	expect_cli("group list", CLI_OK,
		   "NAME       STATUS  NODE   TARGET  NODES\n"
		   "failover1  Online  alpha  online  alpha,beta,gamma\n"
		   "failover2  Online  beta   online  beta,gamma\n",
		   NULL);
	expect_cli("node list beta", CLI_OK,
		   "NAME  STATUS  STATE   MODE    ROLE\n"
		   "beta  Online  member  online  host\n",
		   NULL);
	expect_cli("resource list fip1", CLI_OK,
		   "NAME  STATUS  NODE   TYPE  GROUP      PROVIDES\n"
		   "fip1  Online  alpha  fip   failover1  10.0.0.101\n",
		   NULL);
	expect_cli("resource list nope", CLI_FAILED, NULL, "there is no resource 'nope'");
	expect_cli("monitor list nope", CLI_FAILED, NULL, "there is no monitor 'nope'");
	expect_cli("group list nope", CLI_FAILED, NULL, "there is no group 'nope'");
	json = run_cli_json("node list --json", CLI_OK);
	assert_int_equal(json_array_size(json_object_get(json, "nodes")), 3);
	json_decref(json);
	agent_start("monitors");
	expect_cli("monitor list web-http", CLI_OK,
		   "NAME      STATUS   TYPE  RECOVERS   NODES\n"
		   "web-http  Caution  http  failover1  alpha=Caution,beta=Offline,gamma=Error\n",
		   NULL);
}

/* ---- events, explain, config ---- */

static size_t count_lines(const char *text)
{
	size_t n = 0;

	for (; *text; text++)
		n += *text == '\n';
	return n;
}

static void expect_lines(const char *line, size_t n, const char *begin)
{
	struct result r = run_cli(line);

	if (r.code != CLI_OK || count_lines(r.out) != n || strstr(r.out, begin) != r.out)
		fail_msg("holdfast %s: exit %d\n%s%s", line, (int)r.code, r.out, r.err);
	result_free(&r);
}

TEST(events_paging_and_filters)
{
	json_t *json;
	struct result r;

	agent_start("healthy");
	expect_lines(
		"events", 25,
		"     1  2024-11-23 22:13:21.123  notice   alpha       something\\x0ahappened\n");
	r = run_cli("events -n 16");
	assert_string_equal(r.err, "holdfast: the clock of node beta is 1 h ahead. All times are "
				   "shown according to this node's clock\n");
	assert_non_null(strstr(r.out, " beta "));
	assert_true(strncmp(r.out, "    10  2024-11-23 22:13:22.623", 31) == 0);
	result_free(&r);
	expect_lines("events -n 3", 3, "    23  ");
	expect_lines("events -n0", 0, "");
	expect_lines("events --after 20", 5, "    21  ");
	expect_lines("events --since 1h", 0, "");
	expect_lines("events --since 2024-11-23", 25, "     1  ");
	expect_lines("events --since 2024-11-23T22:13:43", 3, "    23  ");
	/* Errors and worse, including a severity that this client does not know. */
	expect_lines("events --severity error", 10, "     3  ");
	expect_lines("events --severity warning --lines 4", 4, "    19  ");
	expect_lines("events --follow", 13, "    16  ");
	expect_lines("events -f -n 1", 4, "    25  ");
	expect_lines("events -f --after 22 --severity error", 3, "    23  ");
	json = run_cli_json("events --json -n 2", CLI_OK);
	assert_int_equal(json_array_size(json_object_get(json, "events")), 2);
	json_decref(json);

	r = run_cli("events --json --follow -n 2");
	assert_int_equal(count_lines(r.out), 5);
	for (char *line = strtok(r.out, "\n"); line; line = strtok(NULL, "\n")) {
		json = json_loads(line, 0, NULL);
		assert_int_equal(json_integer_value(json_object_get(json, "schema")), 1);
		assert_true(json_is_integer(json_object_get(json, "number")));
		json_decref(json);
	}
	result_free(&r);
}

TEST(explain_prints_timeline)
{
	json_t *json;

	agent_start("healthy");
	expect_cli("explain", CLI_OK,
		   "2024-11-23 22:13:20  the last failover\n  - beat 17 of beta\n\n"
		   "Now:\n  - waits for beta\n",
		   NULL);
	expect_cli("explain --detail", CLI_OK,
		   "2024-11-23 22:13:20  the last failover\n  - beat 17 of beta\n\n"
		   "       at ms    step ms  node                what\n"
		   "       0.000     +0.000  alpha               last beat of beta\n"
		   "    1234.568  +1234.568  a-long-server-name  address announced\n"
		   "\nNow:\n  - waits for beta\n",
		   NULL);
	expect_cli("explain web", CLI_OK, "2024-11-23 22:13:20  web\n  - ", NULL);
	expect_cli("explain --event 5", CLI_OK, "2024-11-23 22:13:20  the last failover\n", NULL);
	expect_cli("explain --event 5000", CLI_FAILED, NULL, "there is no event 5000");
	expect_cli("explain --list", CLI_OK,
		   "     7  2024-11-22 18:26:40  group db failed over\n"
		   "    90  2024-11-23 22:13:20  group web moved\n",
		   NULL);
	expect_cli("explain --list db", CLI_OK,
		   "     7  2024-11-22 18:26:40  group db failed over\n", NULL);
	expect_cli("explain --list --event 5", CLI_USAGE, NULL, "not both");
	json = run_cli_json("explain --json", CLI_OK);
	assert_int_equal(json_array_size(json_object_get(json, "steps")), 2);
	json_decref(json);
}

TEST(config_show)
{
	agent_start("healthy");
	expect_cli("config show", CLI_OK, "a = 1;\n\tb = \"\\x1b\";\n", NULL);
}

/* ---- watch ---- */

/* Reads from `fd` until the output contains `text`. */
static void read_until(int fd, const char *text)
{
	static char buf[262144];
	size_t n = 0;

	memset(buf, 0, sizeof(buf));
	while (!strstr(buf, text)) {
		ssize_t got = read(fd, buf + n, sizeof(buf) - 1 - n);

		if (got <= 0)
			fail_msg("'%s' did not come; got: %s", text, buf);
		n += (size_t)got;
	}
}

static pid_t start_watch(const char *option, int *ret_fd)
{
	int p[2];
	pid_t pid;

	assert_int_equal(pipe(p), 0);
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		char *argv[] = {(char *)"holdfast", (char *)"status", (char *)"--watch=0.1",
				(char *)option, NULL};
		FILE *out = fdopen(p[1], "w"), *in = fopen("/dev/null", "r");

		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		close(p[0]);
		alarm(30);
		cli_main(argv, in, out, stderr);
	}
	close(p[1]);
	*ret_fd = p[0];
	return pid;
}

static void end_watch(pid_t pid, int fd)
{
	close(fd);
	kill(pid, SIGTERM);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
}

static void on_term(int)
{
	_exit(CLI_TIMEOUT);
}

static enum cli_exit signal_parent_and_pause(struct cli *, const struct cli_args *args)
{
	if (args)
		(void)signal(SIGTERM, on_term);
	(void)kill(getppid(), SIGTERM);
	return (enum cli_exit)pause();
}

/*
 * A signal must reach a CLI command that another command has called, such as `config apply` within
 * `config edit`. The test covers nested commands with and without their own signal handling.
 */
TEST(signal_reaches_nested_command)
{
	struct cli cli = {.out = stdout, .err = stderr};
	const struct cli_args args = {0};
	int status;

	for (int catches = 0; catches < 2; catches++) {
		pid_t pid = fork();

		if (pid == 0)
			_exit((int)cli_run_function_in_child(&cli, signal_parent_and_pause,
							     catches ? &args : NULL, true));
		assert_int_equal(waitpid(pid, &status, 0), pid);
		assert_int_equal(status, catches ? W_EXITCODE(CLI_TIMEOUT, 0) : SIGTERM);
	}
}

/* --watch keeps running across restarts of the daemon. */
TEST(watch_survives_daemon_restart)
{
	pid_t pid;
	int fd;

	agent_start("healthy");
	pid = start_watch(NULL, &fd);
	read_until(fd, "healthy: both groups");
	agent_stop();
	read_until(fd, "holdfast: holdfastd not reachable");
	agent_start("failover");
	read_until(fd, "down: group failover1");
	end_watch(pid, fd);

	agent_start("healthy");
	pid = start_watch("--json", &fd);
	read_until(fd, "}\n{\"schema\":1,");
	agent_stop();
	read_until(fd, "{\"schema\":1,\"error\":{\"name\":\"NoAgent\"");
	end_watch(pid, fd);
}

/* A daemon that accepts the call but never replies also counts as unreachable. */
TEST(hanging_daemon_times_out)
{
	agent_start("healthy");
	assert_int_equal(kill(agent, SIGSTOP), 0);
	expect_cli("status", CLI_NO_AGENT, NULL, "timed out waiting for holdfastd");
	assert_int_equal(kill(agent, SIGCONT), 0);
}

/*
 * The suggested detection time is based on the better of each node's two links. No suggestion is
 * made until a week of measurements is available.
 */
TEST(detection_time_advice)
{
	static const struct {
		json_int_t days, gap_us;
		const char *text;
	} cases[] = {
		{90, 31000,
		 "In the last 90 days, the longest gap between heartbeats was 31 ms.\n"
		 "Failures could be detected faster with detection_time = \"130ms\"\n\n"},
		{90, 90000, ""},
		{6, 31000, ""},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		json_t *status = json_pack(
			"{s:i, s:[{s:b}, {s:[{s:I, s:I}, {s:I, s:I}]}]}", "timeout_us", 300000,
			"nodes", "self", 1, "links", "gap_us_max", (json_int_t)250000,
			"connected_us", (json_int_t)1, "gap_us_max", cases[i].gap_us,
			"connected_us", cases[i].days * 86400 * (json_int_t)USEC_PER_SEC);
		char *text = NULL;
		size_t n = 0;
		FILE *f = open_memstream(&text, &n);

		assert_non_null(status);
		config_suggest_detection_time(f, status);
		assert_int_equal(fclose(f), 0);
		assert_string_equal(text, cases[i].text);
		free(text);
		json_decref(status);
	}
}

int main(void)
{
	return tests_run(cli_group_setup, cli_group_teardown);
}
