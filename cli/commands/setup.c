/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `setup`, `join` and `node replace` run holdfast-setup and then show the cluster status. */
#include "cli/call.h"

#include "cli/cli.h"
#include "cli/commands/config.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/hb.h"
#include "include/status.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <string.h>

#define PROGRAM		   "holdfast-setup"
#define HEALTHY_TIMEOUT_US (90 * USEC_PER_SEC)
#define POLL_US		   (USEC_PER_SEC / 2)

/*
 * Returns whether the cluster is as healthy as its configuration and the administrator's commands
 * allow. Errors are not printed, because the agent takes a moment to start.
 */
static bool is_cluster_healthy(const struct cli *cli)
{
	struct cli quiet = cli_copy_quiet(cli);
	_cleanup_json_ json_t *status = call_get_status(&quiet);
	const json_t *verdict = field_get_object(status, "verdict");

	return field_equals(verdict, "level", "healthy") ||
	       field_equals(verdict, "level", "maintenance") ||
	       field_get_bool(verdict, "config_limited");
}

static bool run_holdfast(char *const argv[])
{
	pid_t pid = fork();
	int status = 1;

	if (pid == 0) {
		(void)execv("/proc/self/exe", argv);
		_exit(1);
	}
	return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

static bool user_wants_power_cycle(struct cli *cli, const struct cli_args *args, const char *node)
{
	char answer[16] = "";

	if (cli_has_option(args, "measure"))
		return true;
	if (!cli->interactive || cli_has_option(args, "yes"))
		return false;
	text_printf(
		cli->err,
		"\nProve and measure the BMC of %s now? That cuts its power without a shutdown, "
		"and boots it again [y/N]: ",
		node);
	return fgets(answer, sizeof answer, stdin) && (*answer == 'y' || *answer == 'Y');
}

/* Until a BMC has switched its node off, the cluster has to assume that it is slow (X43). */
static enum cli_exit offer_to_measure_bmcs(struct cli *cli, const struct cli_args *args)
{
	struct cli quiet = cli_copy_quiet(cli);
	_cleanup_json_ json_t *status = call_get_status(&quiet);
	const json_t *entry;

	field_each (entry, status, "fencing") {
		const char *node = field_get_string(entry, "node");
		char *argv[] = {(char *)"holdfast",
				(char *)"fence",
				(char *)"test",
				(char *)node,
				(char *)"--power-cycle",
				(char *)"--yes",
				NULL};

		if (field_equals(status, "self", node) || !user_wants_power_cycle(cli, args, node))
			text_printf(
				cli->out,
				"to prove and measure the BMC of %s, run on another node while %s "
				"is idle:\n  holdfast fence test %s --power-cycle\n",
				node, node, node);
		else if (fflush(cli->out) != 0 || !run_holdfast(argv))
			return CLI_FAILED;
	}
	return CLI_OK;
}

static enum cli_exit show_status_when_healthy(struct cli *cli, const struct cli_args *args)
{
	ha_time until = ha_time_add(clock_boottime(), HEALTHY_TIMEOUT_US);
	char *argv[] = {(char *)"holdfast", (char *)"status", NULL};
	bool healthy;

	fputs("waiting until the cluster is healthy\n\n", cli->out);
	fflush(cli->out);
	while (!(healthy = is_cluster_healthy(cli)) && !ha_time_reached(until, clock_boottime()))
		(void)usleep(POLL_US);
	/* `status` exits with 1 if a group has no failover, which is no failure of this command. */
	if (healthy) {
		(void)run_holdfast(argv);
		return strcmp(args->userdata, "setup") == 0 ? offer_to_measure_bmcs(cli, args)
							    : CLI_OK;
	}
	(void)execv("/proc/self/exe", argv);
	cli_fail_exit(cli, CLI_FAILED, "Error", "to see the cluster: holdfast status");
}

/* Appends "name=value" to the NULL-terminated vector. */
static void append_argument(char **argv, const char *name, const char *value)
{
	while (*argv)
		argv++;
	if (value && asprintf(argv, "%s=%s", name, value) < 0)
		*argv = NULL;
}

enum cli_exit cli_run_setup_tool(struct cli *cli, const struct cli_args *args)
{
	char *argv[CLI_OPTIONS_MAX + 5] = {(char *)PROGRAM, (char *)args->userdata};
	bool adds = strcmp(args->userdata, "add") == 0;
	bool asks = !adds && strcmp(args->userdata, "replace") != 0;
	bool joins_as_witness =
		strcmp(args->userdata, "join") == 0 && cli_has_option(args, "witness");
	enum cli_exit code;

	if (cli->host || cli->json)
		cli_usage_error(
			cli,
			"'%s' is interactive and runs only on the local machine, so it does not "
			"accept --%s",
			cli->command, cli->host ? "host" : "json");
	if (args->arg[1])
		cli_reject_key_argument(cli, "'holdfast join ADDRESS', which prompts for it");
	append_argument(argv, asks ? "address" : "node", args->arg[0]);
	for (const struct cli_option *o = args->options; o && o->name; o++)
		append_argument(argv, o->name, cli_option_value(args, o->name));
	if (asks && !cli->interactive && !cli_has_option(args, "yes"))
		cli_usage_error(cli,
				"'%s' is interactive and needs a terminal. To accept the proposed "
				"settings without prompting, use --yes",
				cli->command);
	code = tool_run_and_wait(cli, argv);
	/* Without systemd the daemon has not been started, and a witness has no daemon. */
	if (code != CLI_OK || adds || joins_as_witness || access("/run/systemd/system", F_OK) < 0)
		return code;
	return show_status_when_healthy(cli, args);
}

enum cli_exit cli_config_ticket(struct cli *cli, const struct cli_args *args)
{
	char *argv[4] = {(char *)PROGRAM, (char *)"ticket", NULL};
	json_t *reply;

	if (cli->host)
		cli_usage_error(cli, "'%s' reads a local file, so it does not accept --host",
				cli->command);
	append_argument(argv, "file", args->arg[0] ? args->arg[0] : CLI_DEFAULT_CONFIG);
	reply = tool_run_and_parse_json(cli, argv, NULL);
	if (!reply)
		return CLI_FAILED;
	if (cli->json)
		return cli_print_json(cli, reply);
	fprintf(cli->out, "%s\n", field_get_string(reply, "ticket"));
	json_decref(reply);
	return CLI_OK;
}

/* ---- Generating the cluster key ---- */

enum cli_exit cli_generate_cluster_key(struct cli *cli, const struct cli_args *args)
{
	bool rotate = cli_has_option(args, "rotate");
	const char *file = args->arg[0];
	char error[HB_ERROR_SIZE] = "";
	int r = hb_keys_generate(file, rotate, error);

	if (r == -EEXIST)
		cli_fail_exit(cli, CLI_FAILED, "Exists",
			      "'%s' already exists. To add a new key to the file, use --rotate",
			      file);
	if (r < 0)
		cli_fail_exit(cli, r == -EACCES || r == -EPERM ? CLI_DENIED : CLI_FAILED, "Error",
			      "%s", *error ? error : strerror(-r));
	if (cli->json)
		return cli_print_json(cli,
				      json_pack("{s:s, s:b}", "file", file, "rotated", rotate));
	text_put_escaped(cli->out, file);
	fputs(rotate ? ": new key added; the old key is still accepted. Copy the file to every "
		       "node\n"
		     : ": key written, readable by its owner only. Copy the file to every node\n",
	      cli->out);
	return CLI_OK;
}
