/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parses the command line, prints help and dispatches the command. */
#include "cli/cli.h"
#include "lib/util/distance.h"

#include <string.h>
#include <unistd.h>

#define WORD_MAX 64

/* ---- Help output ---- */

static void print_option_help(FILE *f, const struct cli_option *option)
{
	char text[64];

	snprintf(text, sizeof(text), "%s%c%s--%s%s%s%s", option->letter ? "-" : "  ",
		 option->letter ? option->letter : ' ', option->letter ? ", " : " ", option->name,
		 option->argument && *option->argument == '=' ? "["
		 : option->argument			      ? " "
							      : "",
		 option->argument ? option->argument : "",
		 option->argument && *option->argument == '=' ? "]" : "");
	fprintf(f, "  %-22s %s\n", text, option->help);
}

static void print_command_help(FILE *f, const struct cli_command *command)
{
	fprintf(f, "Usage: holdfast %s [OPTION...]%s%s\n\n%c%s.\n", command->name,
		*command->arguments ? " " : "", command->arguments, command->summary[0] & ~0x20,
		command->summary + 1);
	if (command->details)
		fprintf(f, "%s\n", command->details);
	fputs("\nOptions:\n", f);
	for (const struct cli_option *o = command->options; o && o->name; o++)
		print_option_help(f, o);
	for (const struct cli_option *o = cli_common_options; o->name; o++)
		print_option_help(f, o);
}

static void print_command_summary(FILE *f, const struct cli_command *command)
{
	char text[64];

	snprintf(text, sizeof(text), "%s %s", command->name, command->arguments);
	fprintf(f, "  %-26s %s\n", text, command->summary);
}

static void print_help_overview(FILE *f)
{
	fputs("Usage: holdfast COMMAND [OPTION...] [ARGUMENT...]\n\n"
	      "Shows and controls a Holdfast cluster.\n\nCommands:\n",
	      f);
	for (const struct cli_command *c = cli_commands; c->name; c++)
		print_command_summary(f, c);
	fputs("\nOptions of every command:\n", f);
	for (const struct cli_option *o = cli_common_options; o->name; o++)
		print_option_help(f, o);
	fputs("\n'holdfast COMMAND --help' shows more. Manual: holdfast(8).\n", f);
}

/* ---- Suggestions for typing errors ---- */

struct guess {
	const char *name;
	size_t distance;
};

static void update_typo_suggestion(struct guess *guess, const char *arg, const char *name)
{
	size_t d = edit_distance(arg, name);

	if (d < guess->distance) {
		guess->distance = d;
		guess->name = name;
	}
}

static void update_guess_from_options(struct guess *guess, const char *arg,
				      const struct cli_option *options)
{
	for (const struct cli_option *o = options; o && o->name; o++)
		update_typo_suggestion(guess, arg, o->name);
}

/*
 * Initial value for the search for a similar name. Only names at an edit distance below 3 are
 * suggested.
 */
#define NO_GUESS ((struct guess){NULL, 3})

static _Noreturn void fail_unknown_option(struct cli *cli, const struct cli_command *command,
					  const char *arg)
{
	struct guess guess = NO_GUESS;

	update_guess_from_options(&guess, arg, command ? command->options : NULL);
	update_guess_from_options(&guess, arg, cli_common_options);
	if (guess.name)
		cli_usage_error(cli, "unknown option '--%s'; did you mean '--%s'?", arg,
				guess.name);
	cli_usage_error(cli, "unknown option '--%s'", arg);
}

/*
 * Returns true if the command's name is "first" or "first second". If `second` is NULL, any second
 * word matches.
 */
static bool matches_command(const struct cli_command *command, const char *first,
			    const char *second)
{
	size_t n = strlen(first);

	if (strncmp(command->name, first, n) != 0)
		return false;
	if (command->name[n] == '\0')
		return true;
	return command->name[n] == ' ' && (!second || strcmp(command->name + n + 1, second) == 0);
}

static _Noreturn void fail_unknown_command(struct cli *cli, const char *first, const char *second)
{
	struct guess guess = NO_GUESS;
	const struct cli_command *c;
	char text[2 * WORD_MAX];

	for (c = cli_commands; c->name && !matches_command(c, first, NULL); c++)
		;
	if (c->name && !second)
		cli_usage_error(cli, "'%s' needs one more word, as in 'holdfast %s'", first,
				c->name);
	snprintf(text, sizeof(text), "%.60s%s%.60s", first, second && c->name ? " " : "",
		 second && c->name ? second : "");
	for (const struct cli_command *k = cli_commands; k->name; k++)
		update_typo_suggestion(&guess, text, k->name);
	if (guess.name)
		cli_usage_error(cli, "unknown command '%s'; did you mean '%s'?", text, guess.name);
	cli_usage_error(cli, "unknown command '%s'", text);
}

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

/*
 * Finds the option that `arg` names, either in the long form "--name=value" or by its letter.
 * Returns NULL if there is none.
 */
static const struct cli_option *find_option(const struct cli_option *options, const char *arg)
{
	size_t n = strcspn(arg + 2, "=");

	for (const struct cli_option *o = options; o && o->name; o++)
		if (arg[1] == '-' ? strlen(o->name) == n && memcmp(o->name, arg + 2, n) == 0
				  : o->letter == arg[1])
			return o;
	return NULL;
}

static void parse_option(struct cli *cli, struct cmdline *line, const struct cli_command *command,
			 struct cli_args *args)
{
	const char *arg = line->argv[line->at], *attached = arg[2] ? arg + 2 : NULL, *value;
	const struct cli_option *specific = find_option(command ? command->options : NULL, arg);
	const struct cli_option *option =
		specific ? specific : find_option(cli_common_options, arg);

	if (!command && strcmp(arg, "--version") == 0) {
		line->version = true;
		return;
	}
	if (arg[1] == '-') {
		attached = strchr(arg, '=');
		attached = attached ? attached + 1 : NULL;
	}
	if (!option && arg[1] == '-')
		fail_unknown_option(cli, command, arg + 2);
	if (!option)
		cli_usage_error(cli, "unknown option '%s'", arg);
	value = parse_option_value(cli, line, option, attached);
	if (command && specific)
		args->value[specific - command->options] = value;
	else
		apply_common_option(cli, line, option, value);
}

static const struct cli_command *find_command(const struct cmdline *line, unsigned int *ret_words)
{
	for (const struct cli_command *c = cli_commands; c->name; c++) {
		bool two = strchr(c->name, ' ');

		if (line->n_positional < (two ? 2U : 1U) ||
		    !matches_command(c, line->positional[0], two ? line->positional[1] : NULL))
			continue;
		*ret_words = two ? 2 : 1;
		return c;
	}
	return NULL;
}

static void parse_positional_arg(struct cli *cli, struct cmdline *line,
				 const struct cli_command *command)
{
	unsigned int max = command ? command->args_max + (strchr(command->name, ' ') ? 2 : 1) : 2;

	if (command && line->n_positional >= max)
		cli_usage_error(cli, "'%s' is one argument too many", line->argv[line->at]);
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
			command = find_command(line, &n);
			if (command)
				cli->command = command->name;
			else if (line->n_positional == 2)
				fail_unknown_command(cli, line->positional[0], line->positional[1]);
		}
	}
	if (!command && line->n_positional > 0 && !line->help)
		fail_unknown_command(cli, line->positional[0], NULL);
	if (!command)
		return NULL;
	for (unsigned int i = n; i < line->n_positional; i++)
		args->arg[i - n] = line->positional[i];
	args->options = command->options;
	args->userdata = command->userdata;
	if (!line->help && line->n_positional - n < command->args_min)
		cli_usage_error(cli, "'%s' needs an argument: %s", command->name,
				command->arguments);
	return command;
}

/* ---- The commands `version` and `help` ---- */

enum cli_exit cli_print_version(struct cli *cli, const struct cli_args *)
{
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s}", "version", HOLDFAST_VERSION));
	fprintf(cli->out, "holdfast %s\n", HOLDFAST_VERSION);
	return CLI_OK;
}

enum cli_exit cli_print_help(struct cli *cli, const struct cli_args *args)
{
	if (!args->arg[0]) {
		print_help_overview(cli->out);
		return CLI_OK;
	}
	for (const struct cli_command *c = cli_commands; c->name; c++) {
		if (!matches_command(c, args->arg[0], args->arg[1]))
			continue;
		if (args->arg[1] || !c[1].name || !matches_command(c + 1, args->arg[0], NULL)) {
			print_command_help(cli->out, c);
			return CLI_OK;
		}
		/*
		 * The argument is the first word of several commands, which are adjacent in the
		 * table.
		 */
		for (; c->name && matches_command(c, args->arg[0], NULL); c++)
			print_command_summary(cli->out, c);
		return CLI_OK;
	}
	fail_unknown_command(cli, args->arg[0], args->arg[1]);
}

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

/* Parses the argument vector in `input->userdata` and runs the command that it names. */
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
	command = parse_command_line(cli, &line, &args);
	if (line.version)
		return cli_print_version(cli, &args);
	if (command && !line.help)
		return command->run(cli, &args);
	if (command)
		print_command_help(cli->out, command);
	else
		print_help_overview(line.help ? cli->out : cli->err);
	return line.help ? CLI_OK : CLI_USAGE;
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
