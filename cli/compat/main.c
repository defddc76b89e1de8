/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/compat/compat.h"

#include "util/file.h"

#include <getopt.h>
#include <string.h>

#define WORDS_MAX 16

int compat_run_words(struct compat *c, const char *const *words)
{
	char *argv[WORDS_MAX + 1] = {(char *)"holdfast"};
	FILE *in = fopen("/dev/null", "re"), *out = fopen("/dev/null", "we");
	int argc = 1, code = CLI_FAILED;

	if (c->cli.host) {
		argv[argc++] = (char *)"--host";
		argv[argc++] = (char *)c->cli.host;
	}
	while (*words && argc < WORDS_MAX)
		argv[argc++] = (char *)(uintptr_t)*words++;
	if (in && out)
		code = (int)cli_run(argc, argv, in, out, stderr);
	if (in)
		(void)fclose(in);
	if (out)
		(void)fclose(out);
	return code;
}

int compat_done(int code)
{
	if (code == CLI_OK)
		(void)puts("Command succeeded.");
	return code;
}

int compat_usage(const struct compat *c)
{
	const struct compat_command *command = compat_commands;

	while (strcmp(command->name, c->command) != 0)
		command++;
	(void)fprintf(stderr, "Invalid option.\nUsage: %s %s\n", c->command, command->usage);
	return CLI_FAILED;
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
		return compat_usage(&c);
	c.cli.host = c.given.value['h'];
	return command->run(&c);
}
