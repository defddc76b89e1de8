/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/compat/compat.h"

#include "util/file.h"

#include <getopt.h>
#include <string.h>

#define WORDS_MAX 16

int compat_run_words(struct compat *c, const char *const *words)
{
	const char *argv[WORDS_MAX + 1] = {"holdfast", "--host", c->cli.host};
	FILE *nothing = fopen("/dev/null", "r+e");
	int n = c->cli.host ? 3 : 1, code;

	if (!nothing)
		return CLI_FAILED;
	while (*words && n < WORDS_MAX)
		argv[n++] = *words++;
	argv[n] = NULL;
	code = (int)cli_run_apart((char **)argv, nothing, nothing, stderr);
	(void)fclose(nothing);
	return code;
}

int compat_done(int code)
{
	if (code == CLI_OK)
		(void)puts("Command succeeded.");
	return code;
}

void compat_usage(const struct compat *c)
{
	const struct compat_command *command = compat_commands;

	while (strcmp(command->name, c->command) != 0)
		command++;
	(void)fprintf(stderr, "Invalid option.\nUsage: %s %s\n", c->command, command->usage);
	_exit(CLI_FAILED);
}

/* Names may stand before and behind options, as "-s failover1 -h server1". */
static bool read_options(const struct compat_command *command, int argc, char **argv,
			 struct given *ret)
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
				   .socket = socket && *socket ? socket : CTL_SOCKET_PATH}};
	const struct compat_command *command = compat_commands;

	if (file_open_standard() < 0)
		return CLI_FAILED;
	while (command->name && strcmp(command->name, c.command) != 0)
		command++;
	if (!command->name) {
		(void)fputs("holdfast-compat is started by the names clpstat, clpgrp and others: "
			    "holdfast-compat(8)\n",
			    stderr);
		return CLI_USAGE;
	}
	c.cli.command = command->name;
	if (!read_options(command, argc, argv, &c.given))
		compat_usage(&c);
	c.cli.host = c.given.value['h'];
	cli_end(&c.cli, (enum cli_exit)command->run(&c));
}
