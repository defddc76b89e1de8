/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Shell completion, derived from the command table. The scripts in packaging/completions only call
 * `holdfast __complete WORD...`, so they never need to change with the commands.
 */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "cli/text.h"
#include "include/status.h"

#include <string.h>

#define WORD_SIZE 64
/* Kept short, because the user's shell is blocked while the daemon is queried. */
#define QUERY_TIMEOUT_US 2000000

static void offer(struct cli *cli, const char *prefix, const char *word, const char *description)
{
	if (strncmp(word, prefix, strlen(prefix)) == 0)
		text_printf(cli->out, description ? "%s\t%s\n" : "%s%s\n", word, description ?: "");
}

static void offer_options(struct cli *cli, const char *prefix, const struct cli_option *options)
{
	char word[WORD_SIZE];

	for (const struct cli_option *o = options; o && o->name; o++) {
		snprintf(word, sizeof word, "--%s", o->name);
		offer(cli, prefix, word, o->help);
	}
}

/* Offers the subcommands of `first`, or all first words if it is NULL. */
static void offer_commands(struct cli *cli, const char *prefix, const char *first)
{
	char word[WORD_SIZE] = "";

	for (const struct cli_command *c = cli_commands; c->name; c++) {
		size_t n = strcspn(c->name, " ");

		if (first && c->name[n] && cli_command_matches(c, first, NULL))
			offer(cli, prefix, c->name + n + 1, c->summary);
		if (first || cli_command_matches(c, word, NULL))
			continue;
		snprintf(word, sizeof word, "%.*s", (int)n, c->name);
		offer(cli, prefix, word, c->name[n] ? NULL : c->summary);
	}
}

/* A service may have the name of its group. */
static void offer_services(struct cli *cli, const char *prefix, const char *except)
{
	struct cli quiet = cli_copy_quiet(cli);
	const json_t *status = call_get_status_with_services(&quiet, QUERY_TIMEOUT_US), *service;

	field_each (service, status, "services")
		if (!field_find_by_name(status, except, field_get_string(service, "name")))
			offer(cli, prefix, field_get_string(service, "name"), NULL);
}

static void offer_objects(struct cli *cli, const char *prefix, const char *list)
{
	struct cli quiet = cli_copy_quiet(cli);
	bool sites = strcmp(list, "sites") == 0;
	_cleanup_json_ json_t *reply =
		call_agent(&quiet, sites ? "SiteList" : "GetStatus", NULL, QUERY_TIMEOUT_US);
	const json_t *object;

	field_each (object, sites ? reply : field_get_object(reply, "status"), list)
		offer(cli, prefix, field_get_string(object, "name"), NULL);
}

static void offer_fence_devices(struct cli *cli, const char *prefix)
{
	struct cli quiet = cli_copy_quiet(cli);
	_cleanup_json_ json_t *reply = call_agent(&quiet, "FenceStatus", NULL, QUERY_TIMEOUT_US);
	const json_t *node, *level, *device;

	field_each (node, reply, "nodes")
		field_each (level, node, "levels")
			field_each (device, level, "devices") {
				const char *use = field_get_string(device, "name");
				char name[WORD_SIZE];

				snprintf(name, sizeof name, "%.*s", (int)strcspn(use, ":"), use);
				offer(cli, prefix, name, NULL);
			}
}

/* Offers the values for a placeholder of the help, such as "[NODE]", "FILE..." or "on|off". */
static void offer_values(struct cli *cli, const char *prefix, const char *placeholder)
{
	/*
	 * Maps each placeholder to the status list that provides its candidates. NULL stands for a
	 * file name.
	 */
	static const char *const kinds[][2] = {
		{"GROUP", "groups"},
		{"GROUPS", "groups"},
		{"NODE", "nodes"},
		{"NODES", "nodes"},
		{"FROM", "nodes"},
		{"TO", "nodes"},
		{"RESOURCE", "resources"},
		{"MONITOR", "monitors"},
		{"MONITORS", "monitors"},
		{"VOLUME", "volumes"},
		{"DATABASE", "databases"},
		{"SITE", "sites"},
		{"OBJECT", "groups"},
		{"OBJECT", "nodes"},
		{"OBJECT", "resources"},
		{"OBJECT", "monitors"},
		{"FILE", NULL},
		{"PATH", NULL},
		{"DIR", NULL},
		{"DEVICE", NULL},
	};
	char word[WORD_SIZE], *rest = word;

	placeholder += strspn(placeholder, "[=");
	snprintf(word, sizeof word, "%.*s", (int)strcspn(placeholder, " .]"), placeholder);
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (strcmp(word, kinds[i][0]) == 0 && kinds[i][1])
			offer_objects(cli, prefix, kinds[i][1]);
		else if (strcmp(word, kinds[i][0]) == 0)
			fputs(":files\n", cli->out);
	if (strcmp(word, "FENCE_DEVICE") == 0)
		offer_fence_devices(cli, prefix);
	if (strcmp(word, "SERVICE") == 0)
		offer_services(cli, prefix, "");
	if (strcmp(word, "GROUP") == 0 || strcmp(word, "OBJECT") == 0)
		offer_services(cli, prefix, "groups");
	for (bool choices = strchr(word, '|'); choices && rest;)
		offer(cli, prefix, strsep(&rest, "|"), NULL);
}

/* What the words before the last one say about the object whose keys are completed. */
struct subject {
	const char *command, *name, *type;
};

/* Bash splits "type=disk" into three words. */
static const char *find_type(char *const *words)
{
	for (; words[1]; words++) {
		if (strncmp(*words, "type=", strlen("type=")) == 0)
			return *words + strlen("type=");
		if (strcmp(*words, "type") == 0 && strcmp(words[1], "=") == 0 && words[2] &&
		    words[3])
			return words[2];
	}
	return NULL;
}

/* Offers the keys of `object`, or the values of `key` if that is not NULL. */
static void offer_keys(struct cli *cli, const char *prefix, const struct subject *object,
		       const char *key, bool with_values)
{
	struct cli quiet = cli_copy_quiet(cli);
	const json_t *reply = config_describe_keys(&quiet, object->command, object->name,
						   object->type),
		     *entry, *choice;
	char word[2 * WORD_SIZE];

	field_each (entry, reply, "keys") {
		const char *name = field_get_string(entry, "key");

		/* The shells other than Bash pass "KEY=" as part of the prefix. */
		if (!key && !strchr(prefix, '=')) {
			snprintf(word, sizeof word, "%s%s", name, with_values ? "=" : "");
			offer(cli, prefix, word, field_get_string(entry, "help"));
			continue;
		}
		field_each (choice, entry, "choices") {
			snprintf(word, sizeof word, "%s%s%s", key ? "" : name, key ? "" : "=",
				 json_string_value(choice));
			if (!key || strcmp(key, name) == 0)
				offer(cli, prefix, word, NULL);
		}
	}
}

/* `last` points to the word to complete, which follows at least the command and the object. */
static void offer_assignment(struct cli *cli, const struct subject *object, char *const *last,
			     bool with_values)
{
	if (strcmp(*last, "=") == 0)
		offer_keys(cli, "", object, last[-1], true);
	else if (strcmp(last[-1], "=") == 0)
		offer_keys(cli, *last, object, last[-2], true);
	else
		offer_keys(cli, *last, object, NULL, with_values);
}

/* Whether the first placeholder is KEY, or has the form NAME=VALUE. */
static bool is_assignment(const char *arguments)
{
	return strncmp(arguments, "KEY", strlen("KEY")) == 0 ||
	       arguments[strcspn(arguments, " =")] == '=';
}

enum cli_exit cli_complete(struct cli *cli, char *const *words)
{
	const struct cli_command *command = NULL;
	const struct cli_option *pending = NULL; /* The option whose value is the next word. */
	const char *first = NULL, *arguments = "", *object = NULL;
	const char *type = *words ? find_type(words) : NULL;

	if (!*words)
		return CLI_USAGE;
	for (; words[1]; words++) {
		const char *word = *words;

		if (strcmp(word, "=") == 0 || (!first && strcmp(word, "help") == 0))
			continue; /* Bash splits "--name=value" into three words. */
		if (pending) {
			cli->socket = strcmp(pending->name, "socket") == 0 ? word : cli->socket;
			pending = NULL;
		} else if (word[0] == '-' && word[1]) {
			const struct cli_option *o =
				cli_find_option(command ? command->options : NULL, word)
					?: cli_find_option(cli_common_options, word);
			bool attached =
				word[1] == '-' ? strchr(word, '=') != NULL : word[2] != '\0';

			pending = o && o->argument && *o->argument != '=' && !attached ? o : NULL;
		} else if (command) {
			arguments = cli_skip_placeholder(arguments);
			object = object ?: word;
		} else {
			command = first ? cli_find_command(first, word)
					: cli_find_command(word, NULL);
			arguments = command ? command->arguments : "";
			first = first ?: word;
		}
	}
	if (pending) {
		offer_values(cli, strcmp(*words, "=") == 0 ? "" : *words, pending->argument);
	} else if (**words == '-') {
		offer_options(cli, *words, command ? command->options : NULL);
		offer_options(cli, *words, cli_common_options);
	} else if (command && is_assignment(arguments)) {
		offer_assignment(cli, &(struct subject){command->name, object ?: "", type}, words,
				 strchr(arguments, '='));
	} else if (command) {
		offer_values(cli, *words, arguments);
		if (strncmp(arguments, "OBJECT", strlen("OBJECT")) == 0 && strstr(arguments, "KEY"))
			offer(cli, *words, "cluster", NULL);
	} else {
		offer_commands(cli, *words, first);
	}
	return CLI_OK;
}
