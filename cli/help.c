/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Looks up commands and options, prints the help, and suggests commands for unknown words. */
#include "cli/cli.h"
#include "cli/text.h"
#include "lib/util/distance.h"

#include <string.h>

#define HELP_WIDTH  80
#define TEXT_COLUMN 28 /* The column in which descriptions start. */

/* ---- Lookup ---- */

const char *cli_resolve_alias(const char *word)
{
	static const char *const aliases[][2] = {{"server", "node"},
						 {"toratio", "timeouts"},
						 {"beside", "observe"},
						 {"changeover", "cutover"}};

	for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
		if (strcmp(word, aliases[i][0]) == 0)
			return aliases[i][1];
	return word;
}

bool cli_command_matches(const struct cli_command *command, const char *first, const char *second)
{
	const char *word = cli_resolve_alias(first);
	size_t n = strlen(word);

	if (strncmp(command->name, word, n) != 0)
		return false;
	if (command->name[n] == '\0')
		return true;
	return command->name[n] == ' ' && (!second || strcmp(command->name + n + 1, second) == 0);
}

const struct cli_command *cli_find_command(const char *first, const char *second)
{
	for (const struct cli_command *c = cli_commands; first && c->name; c++)
		if (cli_command_matches(c, first, second ?: ""))
			return c;
	return NULL;
}

/* Returns true if `word` has subcommands, as "group" has in "group start". */
static bool has_subcommands(const char *word)
{
	for (const struct cli_command *c = cli_commands; c->name; c++)
		if (cli_command_matches(c, word, NULL))
			return strchr(c->name, ' ');
	return false;
}

const struct cli_option *cli_find_option(const struct cli_option *options, const char *arg)
{
	size_t n = strcspn(arg + 2, "=");

	for (const struct cli_option *o = options; o && o->name; o++)
		if (arg[1] == '-' ? strlen(o->name) == n && memcmp(o->name, arg + 2, n) == 0
				  : o->letter == arg[1])
			return o;
	return NULL;
}

const char *cli_skip_placeholder(const char *arguments)
{
	const char *space = strchr(arguments, ' ');

	if (space)
		return space + 1;
	return strstr(arguments, "...") ? arguments : "";
}

/* ---- Help output ---- */

/*
 * The sections of `holdfast --help`. An entry is a full command, or a command group such as
 * "volume" whose subcommands are listed on one line.
 */
static const struct {
	const char *title, *entries[16];
} sections[] = {
	{"Everyday commands",
	 {"status", "service list", "set", "unset", "events", "explain", "availability",
	  "group move", "node standby"}},
	{"Services and nodes",
	 {"service", "group", "address", "resource", "monitor", "notify", "link", "node",
	  "maintenance", "cluster", "fence", "may reboot", "timeouts", "script run"}},
	{"Data and sites", {"volume", "postgres", "site"}},
	{"Setup and configuration",
	 {"setup", "join", "config", "disk", "token", "certificate", "keygen", "backup",
	  "restore"}},
	{"Testing and support", {"simulate", "drill", "alert", "report", "version", "help"}},
	{"Migration from Pacemaker, keepalived or CLUSTERPRO", {"import", "observe", "cutover"}},
};

static void print_entry(FILE *f, const char *term, const char *description)
{
	size_t n = 2 + strlen(term);

	fprintf(f, "  %s%s", term, n < TEXT_COLUMN ? "" : "\n");
	text_put_repeated(f, ' ', n < TEXT_COLUMN ? TEXT_COLUMN - n : TEXT_COLUMN);
	text_put_wrapped(f, description, TEXT_COLUMN, HELP_WIDTH);
	fputc('\n', f);
}

static void print_options(FILE *f, const char *title, const struct cli_option *options)
{
	if (options)
		fprintf(f, "\n%s:\n", title);
	for (const struct cli_option *o = options; o && o->name; o++) {
		bool optional = o->argument && *o->argument == '=';
		char letter[] = {'-', o->letter, ',', '\0'}, text[HELP_WIDTH];

		snprintf(text, sizeof text, "%3s --%s%s%s%s", o->letter ? letter : "", o->name,
			 optional      ? "["
			 : o->argument ? " "
				       : "",
			 o->argument ?: "", optional ? "]" : "");
		print_entry(f, text, o->help);
	}
}

void cli_print_command_help(FILE *f, const struct cli_command *command)
{
	_cleanup_free_ char *details = strdup(command->details ?: "");

	fprintf(f, "Usage: holdfast %s [OPTION...]%s%s\n\n%c%s.\n", command->name,
		*command->arguments ? " " : "", command->arguments, command->summary[0] & ~0x20,
		command->summary + 1);
	for (char *rest = details; rest && *rest; fputc('\n', f))
		text_put_wrapped(f, strsep(&rest, "\n"), 0, HELP_WIDTH);
	print_options(f, "Options", command->options);
	print_options(f, "Common options", cli_common_options);
}

static void print_command_summary(FILE *f, const struct cli_command *command)
{
	char text[HELP_WIDTH];

	snprintf(text, sizeof(text), "%s %s", command->name, command->arguments);
	print_entry(f, text, command->summary);
}

#define SUBCOMMANDS_SIZE 256

static const char *join_subcommands(const char *first, char ret[static SUBCOMMANDS_SIZE])
{
	size_t at = 0;

	for (const struct cli_command *c = cli_commands; c->name && at < SUBCOMMANDS_SIZE; c++)
		if (cli_command_matches(c, first, NULL))
			at += (size_t)snprintf(ret + at, SUBCOMMANDS_SIZE - at, "%s%s",
					       at ? ", " : "", c->name + strcspn(c->name, " ") + 1);
	return ret;
}

void cli_print_overview(FILE *f)
{
	char list[SUBCOMMANDS_SIZE];

	fputs("Usage: holdfast COMMAND [OPTION...] [ARGUMENT...]\n", f);
	for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
		fprintf(f, "\n%s:\n", sections[i].title);
		for (const char *const *entry = sections[i].entries; *entry; entry++) {
			const struct cli_command *command = cli_find_command(*entry, NULL);

			if (command)
				print_command_summary(f, command);
			else if (has_subcommands(*entry))
				print_entry(f, *entry, join_subcommands(*entry, list));
		}
	}
	print_options(f, "Common options", cli_common_options);
	fputs("\nFor details, run 'holdfast COMMAND --help' or see holdfast(8).\n", f);
}

enum cli_exit cli_print_help(struct cli *cli, const struct cli_args *args)
{
	const char *first = args->arg[0], *second = args->arg[1];
	const struct cli_command *command = cli_find_command(first, second);

	if (!first) {
		cli_print_overview(cli->out);
	} else if (command) {
		cli_print_command_help(cli->out, command);
	} else if (!second && has_subcommands(first)) {
		fprintf(cli->out, "Usage: holdfast %s SUBCOMMAND [OPTION...] [ARGUMENT...]\n\n",
			cli_resolve_alias(first));
		for (const struct cli_command *c = cli_commands; c->name; c++)
			if (cli_command_matches(c, first, NULL))
				print_command_summary(cli->out, c);
	} else {
		cli_fail_unknown_command(cli, first, second);
	}
	return CLI_OK;
}

/* ---- The terms of Pacemaker, keepalived and other tools ---- */

/*
 * Hints for users who type a command of another cluster tool. The equivalent Holdfast command is
 * only suggested and never run, because it rarely has exactly the same effect. The first matching
 * entry is used.
 */
static const struct {
	const char *words, *advice;
} foreign_terms[] = {
	{"stonith|fencing|ipmi|sbd",
	 "to show the fence devices: holdfast fence status. For the other commands: holdfast fence "
	 "--help"},
	{"node fence|node kill|node poweroff",
	 "to power a node off through its fence device: holdfast fence off NODE"},
	{"unstandby|online|uncordon|undrain",
	 "to let a node run groups again: holdfast node unstandby [NODE]"},
	{"standby|drain|cordon|evacuate|offline",
	 "to move all groups off a node: holdfast node standby [NODE]"},
	{"unmaintenance|manage|ready|unfreeze|resume",
	 "to end maintenance mode: holdfast maintenance off [--node NODE | --group GROUP]"},
	{"maintenance|maintenance-mode|unmanage|freeze|pause|suspend",
	 "to leave services running without recovery: holdfast maintenance on [--node NODE | "
	 "--group GROUP]"},
	{"ban|unban",
	 "to ban a service from a node: holdfast set SERVICE ban=NODE. To end the ban: "
	 "holdfast unset SERVICE ban"},
	{"move|migrate|relocate|failover|failback|switchover|takeover|promote|demote",
	 "services and resources move with their group: holdfast group move NAME [NODE]"},
	{"clear|unmove|unmigrate",
	 "moving a group creates no constraint, so there is nothing to clear. To move a group "
	 "back: holdfast group move GROUP NODE. To clear its failures: holdfast group start GROUP"},
	{"cleanup|refresh|reprobe|failcount",
	 "to clear the failures of a group and try again: holdfast group start GROUP"},
	{"cluster enable|cluster disable", "to start Holdfast at boot: systemctl enable holdfast"},
	{"node restart|cluster restart",
	 "to restart the daemon: systemctl restart holdfast. To reboot: holdfast node reboot NODE"},
	{"enable|start",
	 "to start a service: holdfast group start NAME, or holdfast resource start RESOURCE"},
	{"disable|stop",
	 "to stop a service: holdfast group stop NAME, or holdfast resource stop RESOURCE"},
	{"restart|service reload",
	 "to restart a service: holdfast service restart SERVICE, or holdfast resource restart "
	 "RESOURCE"},
	{"cluster setup|cluster create|cluster init|init|auth",
	 "to create a cluster: holdfast setup"},
	{"verify|validate|configtest|config test|check",
	 "to check a configuration: holdfast config check FILE"},
	{"reload|sync|cib-push|commit",
	 "to apply a configuration on all nodes: holdfast config apply FILE"},
	{"cib|dump|resource config", "to print the configuration: holdfast config show"},
	{"set|get|update|modify|change|param|meta|constraint|colocation|location|order|property|"
	 "priority|prefer|preempt|nopreempt|track_script",
	 "to change a setting or a constraint: holdfast set OBJECT KEY=VALUE. To list the keys: "
	 "holdfast set OBJECT"},
	{"service delete|service del|service rm|forget",
	 "to take a service out of the cluster: holdfast service remove SERVICE [--keep-running]"},
	{"services|service ls|service show|service status",
	 "to list the services: holdfast service list"},
	{"watchdog", "to enable the watchdog on all nodes: holdfast set cluster watchdog=true"},
	{"rename|monitor rename|fence rename",
	 "to rename a monitor or a fence device: holdfast set OBJECT name=NAME. For a "
	 "service, the key is service"},
	{"undo|rollback", "to undo the last change of the configuration: holdfast config revert"},
	{"alert|alerts", "to edit the configuration: holdfast config edit"},
	{"address list", "to list the floating IPs: holdfast resource list"},
	{"link list", "to list the addresses of a link: holdfast link set NUMBER. For the "
		      "state of all links: holdfast status --heartbeats"},
	{"notify list", "to see the notify program: holdfast set SERVICE"},
	{"fence list", "to list the fence devices: holdfast fence status"},
	{"configure|edit|resource create|resource delete|group create|group delete",
	 "to add a service: holdfast service add UNIT. For other resources: holdfast resource add"},
	{"downtime|uptime|outages|sla", "to report the downtime: holdfast availability [SERVICE]"},
	{"log|logs|history|journal|why",
	 "to see what happened: holdfast events, or holdfast explain [SERVICE]. A service's own "
	 "log is in the journal of its node"},
	{"vip|vips|ip|address|vrrp|master|primary",
	 "to see which node has a floating IP (VIP): holdfast status [ADDRESS]"},
	{"mon|crm_mon|watch|top", "to watch the cluster: holdfast status --watch"},
	{"status|show|state|list|ls|info|health|quorum|corosync|members|nodes|groups|resources",
	 "to see where groups and resources are running: holdfast status [NAME]"},
};

static bool is_in_word_list(const char *list, const char *word)
{
	for (size_t n; *list; list += n + (list[n] == '|')) {
		n = strcspn(list, "|");
		if (strlen(word) == n && strncmp(list, word, n) == 0)
			return true;
	}
	return false;
}

/*
 * Returns the hint for the unknown command `typed`, whose last word is `last`, or NULL if there is
 * no hint.
 */
static const char *find_advice(const char *typed, const char *last)
{
	for (size_t i = 0; i < sizeof foreign_terms / sizeof *foreign_terms; i++)
		if (is_in_word_list(foreign_terms[i].words, typed) ||
		    is_in_word_list(foreign_terms[i].words, last))
			return foreign_terms[i].advice;
	return NULL;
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

void cli_fail_unknown_option(struct cli *cli, const struct cli_command *command, const char *arg)
{
	struct guess guess = NO_GUESS;

	update_guess_from_options(&guess, arg, command ? command->options : NULL);
	update_guess_from_options(&guess, arg, cli_common_options);
	/* A typing error must not lead to an option that overrides the checks. */
	if (guess.name && (strcmp(guess.name, "force") != 0 || guess.distance < 2))
		cli_usage_error(cli, "unknown option '--%s'; did you mean '--%s'?", arg,
				guess.name);
	cli_usage_error(cli, "unknown option '--%s'", arg);
}

void cli_fail_unknown_command(struct cli *cli, const char *first, const char *second)
{
	bool noun = has_subcommands(first);
	struct guess guess = NO_GUESS;
	char text[128], both[128], list[SUBCOMMANDS_SIZE];
	const char *advice;

	if (noun)
		cli->command = cli_resolve_alias(first);
	if (noun && !second)
		cli_usage_error(cli, "'%s' needs a subcommand: %s", first,
				join_subcommands(first, list));
	snprintf(both, sizeof both, "%.60s %.60s", first, second ?: "");
	snprintf(text, sizeof text, "%s", noun ? both : first);
	/*
	 * For commands that other cluster tools also have, such as "resource", match hints by the
	 * subcommand too. For other commands, such as "volume start", matching by the subcommand
	 * would give an unrelated hint.
	 */
	advice = find_advice(
		text,
		noun && is_in_word_list("service|group|resource|node|cluster|config", cli->command)
			? second
			: text);
	if (advice)
		cli_usage_error(cli, "unknown command '%s'; %s", text, advice);
	for (const struct cli_command *k = cli_commands; k->name; k++)
		update_typo_suggestion(&guess, strchr(k->name, ' ') ? both : text, k->name);
	if (guess.name)
		cli_usage_error(cli, "unknown command '%s'; did you mean '%s'?", text, guess.name);
	if (noun)
		cli_usage_error(cli, "unknown command '%s'; the subcommands are: %s", text,
				join_subcommands(first, list));
	cli_usage_error(cli, "unknown command '%s'", text);
}

enum cli_exit cli_print_version(struct cli *cli, const struct cli_args *)
{
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s}", "version", HOLDFAST_VERSION));
	fprintf(cli->out, "holdfast %s\n", HOLDFAST_VERSION);
	return CLI_OK;
}
