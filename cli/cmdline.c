/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parses the command line and dispatches the command. */
#include "cli/cli.h"
#include "cli/ssh_session.h"
#include "include/varlink.h"
#include "lib/util/dry_run.h"
#include "lib/util/parse.h"
#include "lib/util/utf8.h"

#include <string.h>
#include <unistd.h>

/* ---- Parsing ---- */

/* State of the command line parser. */
struct cmdline {
	int at;
	char *const *argv;
	const char *positional[2 + CLI_ARGS_MAX + 1]; /* The command words and arguments. */
	unsigned int n_positional;
	bool help, version, options_ended;
};

static void apply_common_option(struct cli *cli, struct cmdline *line,
				const struct cli_option *option, const char *value)
{
	if (strcmp(option->name, "json") == 0)
		cli->json = true;
	else if (strcmp(option->name, "no-color") == 0)
		cli->color = false;
	else if (strcmp(option->name, "help") == 0)
		line->help = true;
	else if (strcmp(option->name, "version") == 0)
		line->version = true;
	else if (strcmp(option->name, "host") == 0 && *value)
		cli->host = value;
	else if (strcmp(option->name, "host") == 0)
		cli_usage_error(cli, "--host needs the name or address of a node");
	else if (*value)
		cli->socket = value;
	else
		cli_usage_error(cli, "--socket needs a path");
}

/*
 * Returns the option's argument, or "" if it has none. The argument follows '=', is attached to a
 * short option, or is the next word of the command line.
 */
static const char *parse_option_value(struct cli *cli, struct cmdline *line,
				      const struct cli_option *option, const char *attached)
{
	if (!option->argument && attached)
		cli_usage_error(cli, "option '--%s' takes no argument", option->name);
	if (!option->argument || attached || *option->argument == '=')
		return attached ? attached : "";
	if (!line->argv[line->at + 1])
		cli_usage_error(cli, "option '--%s' needs an argument: %s", option->name,
				option->argument);
	return line->argv[++line->at];
}

static void parse_option(struct cli *cli, struct cmdline *line, const struct cli_command *command,
			 struct cli_args *args)
{
	const char *arg = line->argv[line->at], *attached = arg[2] ? arg + 2 : NULL, *value;
	const struct cli_option *specific = cli_find_option(command ? command->options : NULL, arg);
	const struct cli_option *option =
		specific ? specific : cli_find_option(cli_common_options, arg);

	if (arg[1] == '-') {
		attached = strchr(arg, '=');
		attached = attached ? attached + 1 : NULL;
	}
	if (!option && arg[1] == '-')
		cli_fail_unknown_option(cli, command, arg + 2);
	if (!option)
		cli_usage_error(cli, "unknown option '%s'", arg);
	value = parse_option_value(cli, line, option, attached);
	if (command && specific)
		args->value[specific - command->options] = value;
	else
		apply_common_option(cli, line, option, value);
}

static void parse_positional_arg(struct cli *cli, struct cmdline *line,
				 const struct cli_command *command)
{
	unsigned int max = command ? command->args_max + (strchr(command->name, ' ') ? 2 : 1) : 2;

	if (command && line->n_positional >= max)
		cli_usage_error(cli, "unexpected argument '%s'", line->argv[line->at]);
	line->positional[line->n_positional++] = line->argv[line->at];
}

/*
 * Parses the command line into `args` and returns the command, or NULL if the line names no
 * command.
 */
static const struct cli_command *parse_command_line(struct cli *cli, struct cmdline *line,
						    struct cli_args *args)
{
	const struct cli_command *command = NULL;
	unsigned int n = 0;

	for (const char *arg; (arg = line->argv[line->at]); line->at++) {
		if (line->options_ended || arg[0] != '-' || arg[1] == '\0')
			parse_positional_arg(cli, line, command);
		else if (strcmp(arg, "--") == 0)
			line->options_ended = true;
		else
			parse_option(cli, line, command, args);
		if (!command && line->n_positional > 0) {
			command = cli_find_command(line->positional[0], line->positional[1]);
			n = line->n_positional;
			if (command)
				cli->command = command->name;
			else if (line->n_positional == 2)
				cli_fail_unknown_command(cli, line->positional[0],
							 line->positional[1]);
		}
	}
	if (!command && line->n_positional > 0 && !line->help)
		cli_fail_unknown_command(cli, line->positional[0], NULL);
	if (!command)
		return NULL;
	for (unsigned int i = n; i < line->n_positional; i++)
		args->arg[i - n] = line->positional[i];
	args->options = command->options;
	args->userdata = command->userdata;
	if (!line->help && !line->version && line->n_positional - n < command->args_min)
		cli_usage_error(cli, "'%s' needs an argument: %s", command->name,
				command->arguments);
	return command;
}

/* ---- Running the command ---- */

static bool is_terminal(FILE *f)
{
	int fd = fileno(f);

	return fd >= 0 && isatty(fd);
}

static bool supports_escape_sequences(FILE *out)
{
	const char *term = getenv("TERM");

	return is_terminal(out) && term && *term && strcmp(term, "dumb") != 0;
}

/*
 * Makes waiting for the result the default on a terminal. This applies to commands that have the
 * option --no-wait, which turns waiting off.
 */
static void apply_wait_default(struct cli *cli, struct cli_args *args)
{
	const struct cli_option *wait = cli_find_option(args->options, "--wait");

	if (!wait || !cli_find_option(args->options, "--no-wait"))
		return;
	if (cli_has_option(args, "no-wait") && cli_has_option(args, "wait"))
		cli_usage_error(cli, "choose one of --wait and --no-wait");
	if (!cli_has_option(args, "no-wait") && is_terminal(cli->out))
		args->value[wait - args->options] = "";
}

/* Viewers read the events, so options and arguments other than names are left out. */
static void announce_command(const struct cli_command *command, const struct cli_args *args)
{
	char text[VARLINK_REQUESTER_SIZE];

	(void)snprintf(text, sizeof text, "%s", command->name);
	for (size_t i = 0; i < CLI_ARGS_MAX && args->arg[i] && parse_object_name(args->arg[i]) >= 0;
	     i++)
		(void)snprintf(text + strlen(text), sizeof text - strlen(text), " %s",
			       args->arg[i]);
	utf8_mark_truncation(text, sizeof text);
	varlink_set_audit_context(NULL, text);
}

/* Parses the argument vector in `input->userdata` and runs the command that it names. */
/* Returns whether the command asks for confirmation, can wait for a change, or drains a node. */
static bool may_move_groups(const struct cli_args *args)
{
	return cli_find_option(args->options, "--yes") ||
	       cli_find_option(args->options, "--wait") ||
	       (cli_find_option(args->options, "--take") && cli_has_option(args, "take"));
}

static enum cli_exit execute_command_line(struct cli *cli, const struct cli_args *input)
{
	const char *socket = getenv("HOLDFAST_SOCKET");
	const char *no_color = getenv("NO_COLOR");
	struct cmdline line = {.argv = input->userdata, .at = 1};
	const struct cli_command *command;
	struct cli_args args = {0};

	cli->interactive = is_terminal(cli->in);
	cli->terminal = supports_escape_sequences(cli->out);
	cli->color = cli->terminal && !(no_color && *no_color);
	cli->socket = socket && *socket ? socket : VARLINK_SOCKET_PATH;
	cli->command = "";
	if (line.argv[1] && strcmp(line.argv[1], "__complete") == 0)
		return cli_complete(cli, line.argv + 2);
	command = parse_command_line(cli, &line, &args);
	if (line.version)
		return cli_print_version(cli, &args);
	if (line.help)
		return cli_print_help(
			cli, &(struct cli_args){.arg = {line.positional[0], line.positional[1]}});
	if (!command) {
		cli_print_overview(cli->err);
		return CLI_USAGE;
	}
	apply_wait_default(cli, &args);
	if (cli_find_option(args.options, "--dry-run") && cli_has_option(&args, "dry-run") &&
	    !dry_run_enter())
		cli_fail_exit(cli, CLI_FAILED, "OutOfMemory", "out of memory");
	announce_command(command, &args);
	cli_resolve_names(cli, command, &args);
	if (may_move_groups(&args))
		ssh_session_prepare_for_loss(cli);
	return command->run(cli, &args);
}

enum cli_exit cli_run_command_line_in_child(char **argv, FILE *in, FILE *out, FILE *err)
{
	struct cli cli = {.in = in, .out = out, .err = err};

	return cli_run_function_in_child(&cli, execute_command_line,
					 &(struct cli_args){.userdata = argv}, true);
}

void cli_main(char **argv, FILE *in, FILE *out, FILE *err)
{
	struct cli cli = {.in = in, .out = out, .err = err};

	cli_flush_and_exit(&cli, execute_command_line(&cli, &(struct cli_args){.userdata = argv}));
}
