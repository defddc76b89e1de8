/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * compat_tables config|commands|exit-codes|events
 * compat_tables metrics <STATUS
 *
 * Prints an interface from the tables that the programs themselves use, in the form of a snapshot
 * (README.md). `metrics` instead prints the Prometheus text for a status in JSON.
 */
#include "cli/cli.h"
#include "include/event.h"
#include "lib/config/internal.h"
#include "rest/metrics.h"

#include <err.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static void print_key(const char *table, const char *name, const struct config_key *key)
{
	const struct config_type *type = key->type;

	printf("%s.%s: exists\n", table, name);
	if (key->required && name == key->name)
		printf("%s: requires %s\n", table, name);
	if (key->default_value)
		printf("%s.%s: default %s\n", table, name, key->default_value);
	if (key->max)
		printf("%s.%s: minimum %" PRIu64 "\n%s.%s: maximum %" PRIu64 "\n", table, name,
		       key->min, table, name, key->max);
	if (!type)
		return;
	if (type->kinds & KIND_STRING)
		printf("%s.%s: accepts a %s\n", table, name, type->unit ? "duration" : "string");
	if (type->kinds & KIND_LIST)
		printf("%s.%s: accepts a list\n", table, name);
	if (type->kinds & KIND_NUMBER)
		printf("%s.%s: accepts a number\n", table, name);
	if (type->kinds & KIND_BOOL)
		printf("%s.%s: accepts a boolean\n", table, name);
	for (const char *const *choice = type->choices; choice && *choice; choice++)
		printf("%s.%s: accepts \"%s\"\n", table, name, *choice);
}

/* Returns the key under which a section appears in the file. */
static const char *get_section_name(enum config_section section)
{
	struct config_keys keys;

	for (size_t i = 0; section != CONFIG_FILE && config_get_key_table(i, &keys); i++)
		for (const struct config_key *key = keys.keys; key->name; key++)
			if (!key->type && key->section == section)
				return key->name;
	return "file";
}

static void print_config_keys(void)
{
	struct config_keys keys;
	char table[64];

	for (size_t i = 0; config_get_key_table(i, &keys); i++) {
		(void)snprintf(table, sizeof table, "%s%s%s", get_section_name(keys.section),
			       keys.type ? "/" : "", keys.type ?: "");
		printf("%s: exists\n", table);
		for (const struct config_key *key = keys.keys; key->name; key++) {
			print_key(table, key->name, key);
			if (key->alias)
				print_key(table, key->alias, key);
		}
	}
}

static void print_options(const char *command, const struct cli_option *option)
{
	for (; option && option->name; option++) {
		const char *value = !option->argument	       ? ""
				    : *option->argument == '=' ? "[=VALUE]"
							       : " VALUE";

		printf("%s: --%s%s\n", command, option->name, value);
		/* An option may gain an optional value, because it still works without one. */
		if (option->argument && *option->argument == '=')
			printf("%s: --%s\n", command, option->name);
		if (option->letter)
			printf("%s: -%c is --%s\n", command, option->letter, option->name);
	}
}

static void print_commands(void)
{
	print_options("every command", cli_common_options);
	for (const struct cli_command *command = cli_commands; command->name; command++) {
		printf("%s: minimum %u arguments\n", command->name, command->args_min);
		printf("%s: maximum %u arguments\n", command->name, command->args_max);
		print_options(command->name, command->options);
	}
}

static void print_exit_codes(void)
{
	printf("healthy or succeeded: %d\ndegraded or failed: %d\n", CLI_OK, CLI_FAILED);
	printf("down or no quorum: %d\ndaemon unreachable: %d\n", CLI_DOWN, CLI_NO_AGENT);
	printf("usage error: %d\npermission denied: %d\n", CLI_USAGE, CLI_DENIED);
	printf("timeout: %d\n", CLI_TIMEOUT);
}

static void print_events(void)
{
	const struct event_info *info;

	for (size_t i = 0; (info = event_info_by_index(i)); i++) {
		printf("%s: number %u\n", info->name, info->id);
		for (size_t k = 0; k < sizeof info->arg / sizeof *info->arg; k++)
			if (info->arg[k])
				printf("%s: has argument %zu\n", info->name, k);
	}
}

static void print_metrics(void)
{
	json_t *status = json_loadf(stdin, 0, NULL);
	char *text;
	size_t n;

	if (!status ||
	    metrics_format_prometheus(status, &(struct metrics_gateway){}, &text, &n) < 0)
		errx(EXIT_FAILURE, "cannot convert standard input to metrics");
	(void)fputs(text, stdout);
	free(text);
	json_decref(status);
}

int main(int argc, char **argv)
{
	static const struct {
		const char *name;
		void (*print)(void);
	} interfaces[] = {{"config", print_config_keys},
			  {"commands", print_commands},
			  {"exit-codes", print_exit_codes},
			  {"events", print_events},
			  {"metrics", print_metrics}};

	for (size_t i = 0; argc == 2 && i < sizeof interfaces / sizeof *interfaces; i++)
		if (strcmp(argv[1], interfaces[i].name) == 0) {
			interfaces[i].print();
			return EXIT_SUCCESS;
		}
	errx(EXIT_FAILURE, "usage: compat_tables config|commands|exit-codes|events|metrics");
}
