/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests command-line parsing, shell completion, and the commands that need no daemon. */
#define AS_ROOT_SOCKETS_ONLY
#include "tests/unit/as_root.h"
#include "tests/unit/cli_fixture.h"
#include "include/config_client.h"

#include <limits.h>

TEST(usage_errors_and_help)
{
	expect_cli("", CLI_USAGE, NULL, "Usage: holdfast COMMAND");
	expect_cli("--help", CLI_OK, "group move GROUP [NODE]", NULL);
	expect_cli("help", CLI_OK, "group move GROUP [NODE]", NULL);
	expect_cli("help group", CLI_OK, "group stop GROUP", NULL);
	expect_cli("help group move", CLI_OK, "Usage: holdfast group move [OPTION...] GROUP", NULL);
	expect_cli("group move --help", CLI_OK, "--timeout TIME", NULL);
	expect_cli("help staus", CLI_USAGE, NULL, "did you mean 'status'?");
	expect_cli("--version", CLI_OK, "holdfast " HOLDFAST_VERSION "\n", NULL);
	expect_cli("version", CLI_OK, "holdfast " HOLDFAST_VERSION "\n", NULL);
	expect_cli("staus", CLI_USAGE, NULL, "unknown command 'staus'; did you mean 'status'?");
	expect_cli("frobnicate", CLI_USAGE, NULL, "unknown command 'frobnicate'\n");
	expect_cli("group", CLI_USAGE, NULL, "'group' needs a subcommand");
	expect_cli("group strat web", CLI_USAGE, NULL, "did you mean 'group start'?");
	expect_cli("group start", CLI_USAGE, NULL, "needs an argument: GROUP [NODE]");
	expect_cli("group stop a b", CLI_USAGE, NULL, "unexpected argument 'b'");
	expect_cli("status --wacth", CLI_USAGE, NULL, "did you mean '--watch'?");
	expect_cli("status --frobnicate", CLI_USAGE, NULL,
		   "unknown option '--frobnicate'\nTry 'holdfast status --help'.");
	expect_cli("status -x", CLI_USAGE, NULL, "unknown option '-x'");
	expect_cli("status -H other", CLI_NO_AGENT, NULL,
		   "cannot reach other nodes through peer.sock");
	expect_cli("-H other status", CLI_NO_AGENT, NULL,
		   "cannot reach other nodes through peer.sock");
	expect_cli("status -H", CLI_USAGE, NULL, "option '--host' needs an argument");
	expect_cli("status --host=", CLI_USAGE, NULL, "--host needs the name or address of a node");
	expect_cli("status -g -m", CLI_USAGE, NULL, "choose one of --groups and --monitors");
	expect_cli("status -s web", CLI_USAGE, NULL, "--summary does not accept an object name");
	expect_cli("status -m web", CLI_USAGE, NULL, "--monitors does not accept an object name");
	expect_cli("status --cl web", CLI_USAGE, NULL, "--cl does not accept an object name");
	expect_cli("status --grp --mon", CLI_USAGE, NULL, "choose one of --grp and --mon");
	expect_cli("toratio", CLI_USAGE, NULL, "'toratio' needs a subcommand");
	expect_cli("timeouts set", CLI_USAGE, NULL, "needs an argument: RATIO [TIME]");
	expect_cli("timeouts set 3", CLI_USAGE, NULL,
		   "needs a duration, as in 'timeouts set 3 2m'");
	expect_cli("timeouts set 1 2m", CLI_USAGE, NULL, "cannot be given with ratio 1");
	expect_cli("timeouts set 0 2m", CLI_USAGE, NULL, "'0' is not a ratio from 1 to 10000");
	expect_cli("timeouts set 10001 2m", CLI_USAGE, NULL, "'10001' is not a ratio");
	expect_cli("timeouts set 2.5 2m", CLI_USAGE, NULL, "'2.5' is not a ratio");
	expect_cli("timeouts set 2 31d", CLI_USAGE, NULL,
		   "'31d' is not a duration of up to 30 days");
	expect_cli("timeouts set 2 0", CLI_USAGE, NULL, "'0' is not a duration");
	expect_cli("timeouts set 2 soon", CLI_USAGE, NULL, "'soon' is not a duration");
	expect_cli("timeouts set 2 90", CLI_USAGE, NULL, "'90' is not a duration");
	expect_cli("cluster stop web", CLI_USAGE, NULL, "unexpected argument 'web'");
	expect_cli("monitor fail", CLI_USAGE, NULL, "needs an argument: MONITOR");
	expect_cli("resource start fip1 beta", CLI_USAGE, NULL, "unexpected argument 'beta'");
	expect_cli("status --json=yes", CLI_USAGE, NULL, "takes no argument");
	expect_cli("status --watch=never", CLI_USAGE, NULL, "--watch: 'never' is not a duration");
	expect_cli("status --watch=0", CLI_USAGE, NULL, "longer than 0");
	expect_cli("status --watch=10ms", CLI_USAGE, NULL, "at least 0.1");
	expect_cli("status --socket", CLI_USAGE, NULL, "'--socket' needs an argument: PATH");
	expect_cli("status --socket=", CLI_USAGE, NULL, "--socket needs a path");
	expect_cli("events --since x", CLI_USAGE, NULL, "--since: 'x' is not a duration");
	expect_cli("events --since 20", CLI_USAGE, NULL, "use --after");
	expect_cli("events -n -5", CLI_USAGE, NULL, "--lines: '-5' is not a number");
	expect_cli("events --severity bad", CLI_USAGE, NULL, "'bad' is not one of info");
	expect_cli("explain web --event 5", CLI_USAGE, NULL, "not both");
	expect_cli("group stop web --timeout soon", CLI_USAGE, NULL, "'soon' is not a duration");
	expect_cli("status -s \x1b[2J", CLI_USAGE, NULL, "unexpected argument '\\x1b[2J'");
	expect_cli("status a b", CLI_USAGE, NULL, "unexpected argument 'b'");
	expect_cli("disk init", CLI_USAGE, NULL, "needs an argument: DEVICE");
	expect_cli("disk init /dev/x --cluster c --name a/b", CLI_USAGE, NULL,
		   "--name: 'a/b' is not a valid name");
	expect_cli("disk wipe /dev/x --host other", CLI_USAGE, NULL, "run them on the node itself");
}

TEST(usual_spellings_work)
{
	expect_cli("-h", CLI_OK, "Everyday commands:\n  status ", NULL);
	expect_cli("-V", CLI_OK, "holdfast " HOLDFAST_VERSION "\n", NULL);
	expect_cli("group --help", CLI_OK, "Usage: holdfast group SUBCOMMAND", NULL);
	expect_cli("status web -h", CLI_OK, "Usage: holdfast status", NULL);
	expect_cli("server stop -h", CLI_OK, "Usage: holdfast node stop", NULL);
	expect_cli("gruop list", CLI_USAGE, NULL, "did you mean 'group list'?");
	expect_cli("group stop web --wait --no-wait", CLI_USAGE, NULL, "choose one of");
}

TEST(terms_of_other_tools_lead_to_our_commands)
{
	expect_cli("resource migrate web n2", CLI_USAGE, NULL, "holdfast group move");
	expect_cli("resource cleanup", CLI_USAGE, NULL, "holdfast group start");
	expect_cli("resource unmanage web", CLI_USAGE, NULL, "holdfast maintenance on");
	expect_cli("node online n1", CLI_USAGE, NULL, "holdfast node unstandby");
	expect_cli("stonith status", CLI_USAGE, NULL, "holdfast fence status");
	expect_cli("help vip", CLI_USAGE, NULL, "holdfast status [ADDRESS]");
	expect_cli("monitor stop disk", CLI_USAGE, NULL, "the subcommands are: list, suspend");
}

static void expect_options_in_manual(const char *manual, const struct cli_option *options)
{
	char word[64];

	for (const struct cli_option *o = options; o && o->name; o++) {
		snprintf(word, sizeof(word), "--%s", o->name);
		if (!strstr(manual, word))
			fail_msg("holdfast(8) lacks option %s", word);
	}
}

/* Every command must appear in the help overview, and with its options in the manual page. */
TEST(commands_are_documented)
{
	static char manual[1 << 17];
	FILE *f = fopen("docs/man/holdfast.8", "r");
	struct result help = run_cli("--help");
	char line[64];
	size_t n = 0;

	assert_non_null(f);
	for (int c; n + 1 < sizeof manual && (c = fgetc(f)) != EOF;)
		if (c != '\\')
			manual[n++] = (char)c;
	fclose(f);
	for (const struct cli_command *c = cli_commands; c->name; c++) {
		snprintf(line, sizeof line, "\n  %.*s ", (int)strcspn(c->name, " "), c->name);
		if (!strstr(help.out, line))
			fail_msg("no section in cli/help.c has command %s", c->name);
		if (!strstr(manual, c->name))
			fail_msg("holdfast(8) lacks command %s", c->name);
		expect_options_in_manual(manual, c->options);
	}
	expect_options_in_manual(manual, cli_common_options);
	result_free(&help);
}

TEST(bash_completion)
{
	static const struct {
		const char *words, *reply;
	} cases[] = {
		{"holdfast gr", "group\n"},
		{"holdfast group mo", "move\n"},
		{"holdfast --socket /x group st", "start stop\n"},
		{"holdfast events --sev", "--severity\n"},
		{"holdfast events --severity w", "warning\n"},
		{"holdfast status -n --wat", "--watch\n"},
		{"holdfast events -n 5 --fol", "--follow\n"},
		{"holdfast group start f", "failover1 failover2\n"},
		{"holdfast group move web ", "alpha beta gamma\n"},
		{"holdfast group move web beta ", "\n"},
		{"holdfast server stop a", "alpha\n"},
		{"holdfast node reb", "reboot\n"},
		{"holdfast help cluster st", "start stop\n"},
		{"holdfast resource stop e", "exec1\n"},
		{"holdfast monitor fail --node = b", "beta\n"},
		{"holdfast monitor fail --node alpha w", "web-http\n"},
		{"holdfast timeouts ", "set reset show\n"},
		{"holdfast site failover ", "on off\n"},
		{"holdfast import a b Makef", "Makefile\n"},
		{"holdfast status g", "gamma\n"},
		{"holdfast status --de", "--detail\n"},
		{"holdfast fence ",
		 "status test off on reset cycle history confirm add set remove\n"},
		{"holdfast fence off a", "alpha\n"},
		{"holdfast fence off --y", "--yes\n"},
		{"holdfast fence status --wa", "--watch\n"},
		{"holdfast fence confirm beta --i", "--i-checked-that-it-is-off\n"},
		{"holdfast import --o", "--output\n"},
		{"holdfast disk ", "init status dump wipe\n"},
		{"holdfast disk init --name a --f", "--force\n"},
	};

	agent_start("monitors");
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		char command[1024], got[256] = "";
		FILE *f;

		snprintf(command, sizeof(command),
			 "PATH=$(dirname '%s')/../bin:$PATH "
			 "bash -c '. packaging/completions/holdfast.bash; line=\"%s\"; "
			 "read -ra COMP_WORDS <<<\"$line\"; "
			 "[[ $line != *\" \" ]] || COMP_WORDS+=(\"\"); "
			 "COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _holdfast; "
			 "echo \"${COMPREPLY[*]}\"'",
			 tests_program_path(), cases[i].words);
		f = popen(command, "r");
		assert_non_null(f);
		(void)!fgets(got, sizeof(got), f);
		(void)pclose(f);
		if (strcmp(got, cases[i].reply) != 0)
			fail_msg("'%s' completes to %s", cases[i].words, got);
	}
}

TEST(unreachable_daemon_is_reported)
{
	json_t *json;

	agent_stop();
	expect_cli("status", CLI_NO_AGENT, NULL, "holdfastd not reachable at /tmp/test_cli");
	expect_cli("status", CLI_NO_AGENT, NULL, "To start it: systemctl start holdfast");
	expect_cli("status --socket /no/such/socket", CLI_NO_AGENT, NULL,
		   "holdfastd not reachable at /no/such/socket: No such file");
	expect_cli("group stop web", CLI_NO_AGENT, NULL, "holdfastd not reachable");
	expect_cli("node stop web", CLI_NO_AGENT, NULL, "holdfastd not reachable");
	expect_cli("cluster stop", CLI_NO_AGENT, NULL, "holdfastd not reachable");
	expect_cli("maintenance on", CLI_NO_AGENT, NULL, "holdfastd not reachable");
	expect_cli("timeouts show", CLI_NO_AGENT, NULL, "holdfastd not reachable");
	expect_cli("timeouts set 2 1m", CLI_NO_AGENT, NULL, "holdfastd not reachable");
	expect_cli("events -f", CLI_NO_AGENT, NULL, "holdfastd not reachable");
	json = run_cli_json("status --json", CLI_NO_AGENT);
	assert_string_equal(
		json_string_value(json_object_get(json_object_get(json, "error"), "name")),
		"NoAgent");
	json_decref(json);
}

/*
 * Runs the real holdfast binary from a directory in which scripts replace its helper programs.
 * Returns its exit code.
 */
static int run_copied_binary(const char *line, char *out, size_t size)
{
	char command[512];
	FILE *f;
	size_t n;

	assert_in_range(snprintf(command, sizeof(command), "%s/holdfast %s 2>&1", directory, line),
			1, sizeof(command) - 1);
	f = popen(command, "r");
	assert_non_null(f);
	n = fread(out, 1, size - 1, f);
	out[n] = '\0';
	return WEXITSTATUS(pclose(f));
}

/*
 * Checks the confirmation prompt of a node stop. `first` is the fake tool's prediction for the
 * group failover1.
 */
static void check_stop_prediction(const char *tool, const char *status, const char *first,
				  const char *expected)
{
	char line[200], text[512];
	FILE *f = fopen(tool, "w");

	assert_non_null(f);
	fprintf(f,
		"#!/bin/sh\ncat >/dev/null\n[ \"$*\" = 'simulate json leave=beta' ] || exit 1\n"
		"echo '{\"groups\": [{\"name\": \"failover1\", %s}, "
		"{\"name\": \"failover2\", \"text\": \"group failover2 will stop: no other node "
		"can run it\"}]}'\n",
		first);
	fclose(f);
	agent_start(status);
	snprintf(line, sizeof(line), "--socket %s server stop beta", path);
	assert_int_equal(run_copied_binary(line, text, sizeof(text)), CLI_USAGE);
	assert_ptr_equal(strstr(text, expected), text);
}

/*
 * Checks that the confirmation prompt shows where groups will move. The prediction comes from the
 * simulator, which uses the same placement logic as the daemon.
 */
static void check_stop_predictions(const char *tool)
{
	check_stop_prediction(tool, "node-down",
			      "\"text\": \"group failover1 will probably move to gamma\"",
			      "  group failover1 will probably move to gamma\n"
			      "  group failover2 will stop: no other node can run it\n");
	check_stop_prediction(tool, "healthy",
			      "\"text\": \"group failover1 will also stop on alpha\"",
			      "  group failover1 will also stop on alpha\n"
			      "  group failover2 will stop: no other node can run it\n");
	check_stop_prediction(tool, "healthy", "\"text\": \"\"",
			      "  group failover2 will stop: no other node can run it\n");
}

/* The disk commands are delegated to holdfast-disk, whose result or error is shown. */
static void check_disk_commands(void)
{
	char program[160], text[512];
	FILE *f;

	snprintf(program, sizeof(program), "%s/holdfast-disk", directory);
	f = fopen(program, "w");
	assert_non_null(f);
	fputs("#!/bin/sh\n"
	      "if [ \"$*\" = 'init device=/dev/x name=q cluster=c force=true' ]; then\n"
	      "  echo '{\"id\": \"0123456789abcdef\", \"name\": \"q\", \"cluster\": \"c\", "
	      "\"timeout_us\": 60000000}'\n"
	      "else\n"
	      "  echo '{\"error\": {\"name\": \"InUse\", \"message\": \"/dev/x is mounted\"}}'\n"
	      "  exit 1\n"
	      "fi\n",
	      f);
	fclose(f);
	assert_int_equal(chmod(program, 0755), 0);
	if (geteuid() == 0) {
		assert_int_equal(run_copied_binary("disk init /dev/x --name q --cluster c --force",
						   text, sizeof(text)),
				 CLI_OK);
		assert_non_null(strstr(text, "\nquorum_disk = { device = \"/dev/holdfast/q\"; "
					     "id = \"0123456789abcdef\"; timeout = \"60s\"; };\n"));
		assert_int_equal(run_copied_binary("disk wipe /dev/x", text, sizeof(text)),
				 CLI_FAILED);
		assert_string_equal(text, "holdfast: /dev/x is mounted\n");
	}
	unlink(program);
}

/* Only --force may overwrite a disk that has data, and a query must not write. */
static void check_disk_commands_ask_for_no_more_than_was_typed(void)
{
	static const char *const rows[][2] = {
		{"disk init /dev/x --name q --cluster c",
		 "holdfast: init device=/dev/x name=q cluster=c\n"},
		{"disk wipe /dev/x", "holdfast: wipe device=/dev/x\n"},
		{"disk status /dev/x", "holdfast: status device=/dev/x\n"},
		{"disk dump /dev/x", "holdfast: dump device=/dev/x\n"},
	};
	char program[160], text[512];
	FILE *f;

	snprintf(program, sizeof(program), "%s/holdfast-disk", directory);
	f = fopen(program, "w");
	assert_non_null(f);
	fputs("#!/bin/sh\n"
	      "printf '{\"error\": {\"name\": \"Echo\", \"message\": \"%s\"}}' \"$*\"\n"
	      "exit 1\n",
	      f);
	fclose(f);
	assert_int_equal(chmod(program, 0755), 0);
	for (size_t i = 0; geteuid() == 0 && i < sizeof rows / sizeof *rows; i++) {
		assert_int_equal(run_copied_binary(rows[i][0], text, sizeof(text)), CLI_FAILED);
		assert_string_equal(text, rows[i][1]);
	}
	unlink(program);
}

TEST(helper_programs_get_arguments)
{
	char self[PATH_MAX] = "", program[160], tool[160], command[PATH_MAX + 200], text[512];
	FILE *f;

	assert_true(readlink("/proc/self/exe", self, sizeof(self) - 1) > 0);
	*strrchr(self, '/') = '\0';
	snprintf(program, sizeof(program), "%s/holdfast", directory);
	snprintf(tool, sizeof(tool), "%s/holdfast-tool", directory);
	snprintf(command, sizeof(command), "cp %s/../bin/holdfast %s", self, program);
	assert_int_equal(system(command), 0);
	assert_int_equal(run_copied_binary("config check x.conf", text, sizeof(text)), CLI_FAILED);
	assert_non_null(strstr(text, "cannot run the helper program holdfast-tool"));
	f = fopen(tool, "w");
	assert_non_null(f);
	fputs("#!/bin/sh\necho \"$#:$1:$2:$3\"\nexit 78\n", f);
	fclose(f);
	assert_int_equal(chmod(tool, 0755), 0);
	assert_int_equal(run_copied_binary("config check x.conf", text, sizeof(text)), 78);
	assert_string_equal(text, "2:check:x.conf:\n");
	assert_int_equal(run_copied_binary("config check", text, sizeof(text)), 78);
	assert_string_equal(text, "2:check:/etc/holdfast/holdfast.conf:\n");
	assert_int_equal(run_copied_binary("config check --print x.conf", text, sizeof(text)), 78);
	assert_string_equal(text, "3:check:x.conf:--print\n");
	assert_int_equal(run_copied_binary("config check --json -- -x", text, sizeof(text)), 78);
	assert_string_equal(text, "3:check:./-x:--json\n");
	snprintf(program, sizeof(program), "%s/holdfast-import", directory);
	assert_int_equal(rename(tool, program), 0);
	assert_int_equal(run_copied_binary("import old.conf", text, sizeof(text)), 78);
	assert_string_equal(text, "2:--:old.conf:\n");
	assert_int_equal(run_copied_binary("import", text, sizeof(text)), 78);
	assert_string_equal(text, "1:--::\n");
	assert_int_equal(
		run_copied_binary("import -o new.conf --json -- -x y z", text, sizeof(text)), 78);
	assert_string_equal(text, "7:--output:new.conf:--json\n");
	assert_int_equal(run_copied_binary("beside --for 10m --run-checks", text, sizeof(text)),
			 78);
	assert_string_equal(text, "5:--observe:--for:600.000\n");
	assert_int_equal(rename(program, tool), 0);
	snprintf(program, sizeof(program), "%s/holdfast", directory);
	check_stop_predictions(tool);
	check_disk_commands();
	check_disk_commands_ask_for_no_more_than_was_typed();
	unlink(tool);
	unlink(program);
}

TEST(keygen_creates_and_rotates_key)
{
	char file[160], line[256];
	struct stat st;
	json_t *json;

	snprintf(file, sizeof(file), "%s/key", directory);
	snprintf(line, sizeof(line), "keygen %s", file);
	expect_cli(line, CLI_OK, "key written", NULL);
	assert_int_equal(stat(file, &st), 0);
	assert_int_equal(st.st_mode & 0777, 0600);
	expect_cli(line, CLI_FAILED, NULL, "exists. To add a new key");
	snprintf(line, sizeof(line), "keygen --rotate --json %s", file);
	json = run_cli_json(line, CLI_OK);
	assert_true(json_is_true(json_object_get(json, "rotated")));
	json_decref(json);
	expect_cli("keygen /no/such/folder/key", CLI_FAILED, NULL, "/no/such/folder/key");
	unlink(file);
}

/*
 * A typical configuration fits into one message. A larger one is split into chunks that stay within
 * the message size limit, whatever characters they contain.
 */
TEST(config_chunks_fit_in_a_message)
{
	static const char *const fill[] = {"a", "\n", "\"", "\x01", "\xc3\xa4", "\xf0\x9f\x98\x80"};
	static char text[2 * VARLINK_MESSAGE_MAX + 1];

	for (size_t i = 0; i < sizeof fill / sizeof *fill; i++) {
		size_t one = strlen(fill[i]), n = 0, part;
		char *json;

		while (n + one < sizeof text) {
			memcpy(text + n, fill[i], one);
			n += one;
		}
		part = config_txn_chunk_length(text, n);
		assert_int_equal(part % one, 0);
		assert_int_equal(config_txn_chunk_length(text, 5 * one), 5 * one);
		json_t *string = json_stringn(text, part);
		json = json_dumps(string, JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
		assert_non_null(json);
		assert_in_range(strlen(json), VARLINK_MESSAGE_MAX / 8, VARLINK_MESSAGE_MAX - 2048);
		free(json);
		json_decref(string);
	}
	memset(text, 'a', sizeof text);
	assert_in_range(config_txn_chunk_length(text, sizeof text), 50000, VARLINK_MESSAGE_MAX);
}

int main(void)
{
	return tests_run(cli_group_setup, cli_group_teardown);
}

/* A new command must make room for itself. */
TEST(overview_is_no_longer_than_75_lines)
{
	struct result help = run_cli("--help");
	unsigned int lines = 0;

	for (const char *at = help.out; *at; at++)
		lines += *at == '\n';
	assert_in_range(lines, 1, 75);
	result_free(&help);
}
