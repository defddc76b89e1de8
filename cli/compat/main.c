/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of the CLUSTERPRO-compatible commands, and their shared helpers. */
#include "cli/compat/compat.h"

#include "lib/util/file.h"

#include <getopt.h>
#include <string.h>

#define WORDS_MAX 16

int compat_run_holdfast(struct compat *c, const char *const *args)
{
	const char *argv[WORDS_MAX + 1] = {"holdfast", "--host", c->cli.host};
	FILE *devnull = fopen("/dev/null", "r+e");
	int n = c->cli.host ? 3 : 1, code;

	if (!devnull)
		return CLI_FAILED;
	while (*args && n < WORDS_MAX)
		argv[n++] = *args++;
	argv[n] = NULL;
	code = (int)cli_run_command_line_in_child((char **)argv, devnull, devnull, stderr);
	(void)fclose(devnull);
	return code;
}

int compat_report_success(int code)
{
	if (code == CLI_OK)
		(void)puts("Command succeeded.");
	return code;
}

void compat_usage_error(const struct compat *c)
{
	const struct compat_command *command = compat_commands;

	while (strcmp(command->name, c->command) != 0)
		command++;
	(void)fprintf(stderr, "Invalid option.\nUsage: %s %s\n", c->command, command->usage);
	_exit(CLI_FAILED);
}

/*
 * Parses the options and at most one object name, which may appear between options, as in "-s
 * failover1 -h server1". Returns false if the command line is invalid.
 */
static bool parse_compat_options(const struct compat_command *command, int argc, char **argv,
				 struct compat_options *ret)
{
	struct option longer[24] = {{0}};
	int letter;

	for (size_t i = 0; command->options && command->options[i].name; i++)
		longer[i] = (struct option){.name = command->options[i].name,
					    .has_arg = command->options[i].argument,
					    .val = command->options[i].letter};
	opterr = 0;
	while ((letter = getopt_long(argc, argv, command->letters, longer, NULL)) >= 0) {
		if (letter == '?')
			return false;
		ret->value[letter & 127] = optarg ? optarg : "";
	}
	ret->name = argv[optind];
	return optind + 1 >= argc;
}

int main(int argc, char **argv)
{
	const char *socket = getenv("HOLDFAST_SOCKET"), *slash = strrchr(argv[0], '/');
	struct compat c = {.command = slash ? slash + 1 : argv[0],
			   .cli = {.in = stdin,
				   .out = stdout,
				   .err = stderr,
				   .socket = socket && *socket ? socket : VARLINK_SOCKET_PATH}};
	const struct compat_command *command = compat_commands;

	if (file_ensure_stdio_open() < 0)
		return CLI_FAILED;
	while (command->name && strcmp(command->name, c.command) != 0)
		command++;
	if (!command->name) {
		(void)fputs(
			"holdfast-compat must be called as clpstat, clpgrp or a similar name; see "
			"holdfast-compat(8)\n",
			stderr);
		return CLI_USAGE;
	}
	cli_use_compat_exit_codes();
	c.cli.command = command->name;
	if (!parse_compat_options(command, argc, argv, &c.options))
		compat_usage_error(&c);
	c.cli.host = c.options.value['h'];
	cli_flush_and_exit(&c.cli, (enum cli_exit)command->run(&c));
}
