/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs the helper programs that work without a daemon. */
#include "cli/tool.h"

#include "cli/call.h"
#include "include/status.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static enum cli_exit report_exec_failure(struct cli *cli, const char *name, int r)
{
	return cli_report_error(cli, CLI_FAILED, "NoTool",
				"cannot run the helper program %s from libexec/holdfast: %s", name,
				strerror(-r));
}

static int create_input_memfd(const json_t *input)
{
	_cleanup_free_ char *text = input ? json_dumps(input, JSON_COMPACT) : strdup("");

	return text ? file_create_memfd("holdfast-input", text, strlen(text)) : -ENOMEM;
}

void tool_exec(struct cli *cli, char *const argv[], const json_t *input)
{
	int fd = input ? create_input_memfd(input) : STDIN_FILENO;
	char path[PATH_MAX];
	int r = program_find_executable(argv[0], path);

	fflush(NULL);
	if (r >= 0 && fd >= 0 && (!input || dup2(fd, STDIN_FILENO) >= 0))
		(void)execv(path, argv);
	cli_flush_and_exit(cli, report_exec_failure(cli, argv[0],
						    r < 0    ? r
						    : fd < 0 ? fd
							     : -errno));
}

enum cli_exit tool_run_and_wait(struct cli *cli, char *const argv[])
{
	int r;

	fflush(NULL);
	r = program_run_and_wait(argv, STDIN_FILENO, STDOUT_FILENO, -1);
	return r < 0 ? report_exec_failure(cli, argv[0], r) : (enum cli_exit)r;
}

json_t *tool_run_and_parse_json(struct cli *cli, char *const argv[], const json_t *input)
{
	_cleanup_close_ int in = create_input_memfd(input),
			    out = memfd_create("holdfast-output", MFD_CLOEXEC);
	int r = in < 0 ? in : out < 0 ? -errno : program_run_and_wait(argv, in, out, -1);
	json_t *reply = r >= 0 && lseek(out, 0, SEEK_SET) == 0 ? json_loadfd(out, 0, NULL) : NULL;
	const json_t *error = field_get_object(reply, "error");

	if (r < 0)
		(void)report_exec_failure(cli, argv[0], r);
	else if (error)
		(void)cli_report_error(cli, CLI_FAILED, field_get_string(error, "name"), "%s",
				       field_get_string(error, "message"));
	else if (r > 0 || !reply)
		(void)cli_report_error(cli, CLI_FAILED, "ToolFailed", "%s %s", argv[0],
				       r > 0 ? "failed" : "returned invalid JSON");
	return r == 0 && !error ? reply : NULL;
}

char *tool_escape_file_arg(struct cli *cli, const char *name)
{
	static char path[PATH_MAX + 3];

	if (strlen(name) >= PATH_MAX)
		cli_fail_exit(cli, CLI_USAGE, "TooLong", "the file name is too long");
	snprintf(path, sizeof path, "%s%s", name[0] == '-' ? "./" : "", name);
	return path;
}

static char *format_tool_option(struct cli *cli, const char *name, const char *value)
{
	char *option;

	if (asprintf(&option, "%s=%s", name, value) < 0)
		cli_fail_exit(cli, CLI_FAILED, "OutOfMemory", "out of memory");
	return option;
}

enum cli_exit cli_run_archive_tool(struct cli *cli, const struct cli_args *args)
{
	char *argv[CLI_OPTIONS_MAX + 6] = {(char *)TOOL, (char *)cli->command};
	size_t n = 2;

	if (cli->host)
		cli_usage_error(cli, "this command does not support --host");
	argv[n++] = format_tool_option(cli, "socket", cli->socket);
	if (args->arg[0])
		argv[n++] = format_tool_option(cli, "file", args->arg[0]);
	if (cli->json)
		argv[n++] = format_tool_option(cli, "json", "");
	for (size_t i = 0; args->options[i].name; i++)
		if (args->value[i])
			argv[n++] = format_tool_option(cli, args->options[i].name, args->value[i]);
	tool_exec(cli, argv, NULL);
}

/* ---- simulate: holdfast-tool predicts the outcome with the agent's decision code ---- */

static json_t *fetch_simulation_input(struct cli *cli)
{
	call_redirect_to_member(cli, cli->err);
	return call_agent(cli, "GetPrediction", NULL, CALL_TIMEOUT_US);
}

json_t *tool_simulate_fault(struct cli *cli, const char *fault, const char *value)
{
	_cleanup_json_ json_t *state = fetch_simulation_input(cli);
	char option[160];
	char *argv[] = {(char *)TOOL, (char *)"simulate", (char *)"json", option, NULL};

	(void)snprintf(option, sizeof option, "%s=%s", fault, value);
	return state ? tool_run_and_parse_json(cli, argv, state) : NULL;
}

static json_t *load_simulation_input(struct cli *cli, const char *path)
{
	json_error_t error;
	json_t *state = json_load_file(path, 0, &error);

	if (!state)
		cli_fail_exit(cli, CLI_USAGE, "BadState", "%s:%d: %s", path, error.line,
			      error.text);
	return state;
}

static enum cli_exit save_simulation_input(struct cli *cli, const char *path, const json_t *state)
{
	/*
	 * Create the file with mode 0600, because the state contains the whole configuration,
	 * including parts that only root may see.
	 */
	_cleanup_close_ int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (fd < 0 || json_dumpfd(state, fd, JSON_INDENT(1)) < 0)
		cli_fail_exit(cli, CLI_FAILED, "CannotWrite", "cannot write %s: %s", path,
			      strerror(errno));
	return CLI_OK;
}

/*
 * Replaces this process with `holdfast-tool simulate`, and passes the command's options to it as
 * OPTION=VALUE.
 */
static _Noreturn void exec_simulator(struct cli *cli, const struct cli_args *args,
				     const json_t *state)
{
	char *argv[CLI_OPTIONS_MAX + 4] = {(char *)TOOL, (char *)"simulate"};
	size_t n = 2;

	for (size_t i = 0; args->options[i].name; i++) {
		const char *name = args->options[i].name;

		if (args->value[i] && strcmp(name, "state") != 0)
			argv[n++] = format_tool_option(cli, name, args->value[i]);
	}
	if (cli->json)
		argv[n++] = (char *)"json";
	tool_exec(cli, argv, state);
}

enum cli_exit cli_simulate(struct cli *cli, const struct cli_args *args)
{
	const char *from = cli_option_value(args, "state");
	json_t *state = from ? load_simulation_input(cli, from) : fetch_simulation_input(cli);

	if (!state)
		cli_fail_exit(cli, CLI_FAILED, "OutOfMemory", "out of memory");
	if (cli_has_option(args, "save"))
		return save_simulation_input(cli, cli_option_value(args, "save"), state);
	exec_simulator(cli, args, state);
}
