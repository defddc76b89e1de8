/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/tool.h"

#include "cli/call.h"
#include "include/status.h"
#include "util/file.h"
#include "util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static enum cli_exit cannot_run(struct cli *cli, const char *name, int r)
{
	return cli_fail(cli, CLI_FAILED, "NoTool",
			"cannot run %s (part of the package, in libexec/holdfast): %s", name,
			strerror(-r));
}

static int input_file(const json_t *input)
{
	_cleanup_free_ char *text = input ? json_dumps(input, JSON_COMPACT) : strdup("");

	return text ? file_in_memory("holdfast-input", text, strlen(text)) : -ENOMEM;
}

enum cli_exit tool_exec(struct cli *cli, char *const argv[], const json_t *input)
{
	_cleanup_close_ int fd = input ? input_file(input) : -1;
	char path[PATH_MAX];
	int r = program_find(argv[0], path);

	if (r < 0 || (input && fd < 0))
		return cannot_run(cli, argv[0], r < 0 ? r : fd);
	if (input && dup2(fd, STDIN_FILENO) < 0)
		return cannot_run(cli, argv[0], -errno);
	fflush(cli->out);
	fflush(cli->err);
	(void)execv(path, argv);
	return cannot_run(cli, argv[0], -errno);
}

enum cli_exit tool_run(struct cli *cli, char *const argv[])
{
	int r;

	fflush(cli->out);
	fflush(cli->err);
	r = program_complete(argv, STDIN_FILENO, STDOUT_FILENO, -1);
	return r < 0 ? cannot_run(cli, argv[0], r) : (enum cli_exit)r;
}

enum cli_exit tool_ask(struct cli *cli, char *const argv[], const json_t *input, json_t **ret)
{
	_cleanup_close_ int in = input_file(input),
			    out = memfd_create("holdfast-output", MFD_CLOEXEC);
	_cleanup_json_ json_t *answer = NULL;
	const json_t *error;
	int r = in < 0 ? in : out < 0 ? -errno : program_complete(argv, in, out, -1);

	if (r < 0)
		return cannot_run(cli, argv[0], r);
	answer = lseek(out, 0, SEEK_SET) == 0 ? json_loadfd(out, 0, NULL) : NULL;
	error = field_object(answer, "error");
	if (error)
		return cli_fail(cli, CLI_FAILED, field_string(error, "name"), "%s",
				field_string(error, "message"));
	if (r > 0)
		return cli_fail(cli, CLI_FAILED, "ToolFailed", "%s did not succeed", argv[0]);
	*ret = TAKE_PTR(answer);
	return *ret ? CLI_OK
		    : cli_fail(cli, CLI_FAILED, "ToolFailed",
			       "%s printed something that is not JSON", argv[0]);
}

enum cli_exit tool_file(struct cli *cli, const char *name, char ret[TOOL_FILE_SIZE])
{
	if (strlen(name) >= PATH_MAX)
		return cli_fail(cli, CLI_USAGE, "TooLong", "the file name is too long");
	snprintf(ret, TOOL_FILE_SIZE, "%s%s", name[0] == '-' ? "./" : "", name);
	return CLI_OK;
}

/* ---- simulate: the tool plays what would happen, with the code that decides in the agent ---- */

/* What `simulate` wants to know: configuration and status of the agent. */
static enum cli_exit simulate_state(struct cli *cli, json_t **ret)
{
	_cleanup_json_ json_t *status = NULL, *config = NULL;
	enum cli_exit code;

	call_member(cli, cli->err);
	code = call_status(cli, &status);
	if (code == CLI_OK)
		code = call_agent(cli, "GetConfig", NULL, CALL_TIMEOUT_US, &config);
	if (code != CLI_OK)
		return code;
	*ret = json_pack("{s:s, s:O}", "config", field_string(config, "text"), "status", status);
	return *ret ? CLI_OK : cli_fail(cli, CLI_FAILED, "NoMemory", "out of memory");
}

enum cli_exit tool_foresee(struct cli *cli, const char *fault, const char *what, json_t **ret)
{
	_cleanup_json_ json_t *state = NULL;
	char option[160];
	char *argv[] = {(char *)TOOL, (char *)"simulate", (char *)"json", option, NULL};
	enum cli_exit code = simulate_state(cli, &state);

	(void)snprintf(option, sizeof option, "%s=%s", fault, what);
	return code == CLI_OK ? tool_ask(cli, argv, state, ret) : code;
}

static enum cli_exit load_state(struct cli *cli, const char *path, json_t **ret)
{
	json_error_t error;

	*ret = json_load_file(path, 0, &error);
	if (*ret)
		return CLI_OK;
	return cli_fail(cli, CLI_USAGE, "BadState", "%s:%d: %s", path, error.line, error.text);
}

static enum cli_exit save(struct cli *cli, const char *path, const json_t *state)
{
	/* it has all that the configuration has, also what only root may see */
	_cleanup_close_ int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (fd < 0 || json_dumpfd(state, fd, JSON_INDENT(1)) < 0)
		return cli_fail(cli, CLI_FAILED, "CannotWrite", "cannot write %s: %s", path,
				strerror(errno));
	return CLI_OK;
}

/* What the tool is to know of the command line, as OPTION=VALUE. */
static enum cli_exit play(struct cli *cli, const struct cli_args *args, const json_t *state)
{
	char *argv[CLI_OPTIONS_MAX + 4] = {(char *)TOOL, (char *)"simulate"};
	size_t n = 2;

	for (size_t i = 0; args->options[i].name; i++) {
		const char *name = args->options[i].name;

		if (args->value[i] && strcmp(name, "state") != 0 &&
		    asprintf(&argv[n++], "%s=%s", name, args->value[i]) < 0)
			return cli_fail(cli, CLI_FAILED, "NoMemory", "out of memory");
	}
	if (cli->json)
		argv[n++] = (char *)"json";
	return tool_exec(cli, argv, state);
}

enum cli_exit cli_simulate(struct cli *cli, const struct cli_args *args)
{
	_cleanup_json_ json_t *state = NULL;
	enum cli_exit code;

	code = cli_has(args, "state") ? load_state(cli, cli_value(args, "state"), &state)
				      : simulate_state(cli, &state);
	if (code == CLI_OK && cli_has(args, "save"))
		return save(cli, cli_value(args, "save"), state);
	return code == CLI_OK ? play(cli, args, state) : code;
}
