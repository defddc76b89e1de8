/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Lets the name of a service stand for its group, resource, monitor or volume in every command, and
 * finds the nearest name for an unknown one (docs/design/settings.md).
 */
#include "cli/call.h"
#include "cli/node_name.h"
#include "cli/text.h"
#include "include/status.h"
#include "lib/util/distance.h"
#include "lib/util/time.h"

#include <string.h>

/* A command that is urgent must not wait long for a daemon that is slow to report. */
#define QUERY_TIMEOUT_US (2 * USEC_PER_SEC)

static const struct name_kind {
	const char *placeholder;
	const char *lists[5]; /* of the status */
	const char *field;    /* of a service, with the name or the names that it stands for */
} kinds[] = {
	{"GROUP", {"groups"}, "group"},
	{"GROUPS", {"groups"}, "group"},
	{"RESOURCE", {"resources"}, "resource"},
	{"MONITOR", {"monitors"}, "monitors"},
	{"MONITORS", {"monitors"}, "monitors"},
	{"VOLUME", {"volumes"}, "volumes"},
	{"DATABASE", {"databases"}, NULL},
	{"NODE", {"nodes"}, NULL},
	{"NODES", {"nodes"}, NULL},
	{"SERVICE", {"services"}, NULL},
	{"OBJECT", {"groups", "nodes", "resources", "monitors"}, "group"},
};

struct resolver {
	struct cli *cli;
	bool has_asked;
	const json_t *status; /* NULL if the daemon has not answered */
};

/* `text` begins with a placeholder, such as "[GROUP] NODE". */
static const struct name_kind *find_kind(const char *text)
{
	size_t n;

	text += strspn(text, "[=");
	n = strcspn(text, " .]");
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (strlen(kinds[i].placeholder) == n &&
		    strncmp(kinds[i].placeholder, text, n) == 0)
			return &kinds[i];
	return NULL;
}

/* Returns the only name in a field of the service, or NULL. */
static const char *get_only_name(const json_t *service, const char *field)
{
	const json_t *value = field ? json_object_get(service, field) : NULL;

	return json_string_value(json_array_size(value) == 1 ? json_array_get(value, 0) : value);
}

/* The result is never freed. */
static const char *suggest_name(const json_t *status, const char *placeholder, const char *name)
{
	const struct name_kind *kind = find_kind(placeholder);
	struct nearest_name nearest = {.typed = name};
	const json_t *object;

	field_each (object, status, "services")
		if (get_only_name(object, kind->field))
			nearest_name_offer(&nearest, field_get_string(object, "name"));
	for (const char *const *list = kind->lists; *list; list++)
		field_each (object, status, *list)
			nearest_name_offer(&nearest, field_get_string(object, "name"));
	return *nearest.name ? strdup(nearest.name) : NULL;
}

/* Returns the name that the command must use. */
static const char *resolve_name(struct resolver *r, const struct name_kind *kind, const char *name)
{
	struct cli quiet = cli_copy_quiet(r->cli);
	const json_t *service;
	const char *found;

	if (!r->has_asked)
		r->status = call_get_status_with_services(&quiet, QUERY_TIMEOUT_US);
	r->has_asked = true;
	if (strcmp(kind->lists[0], "nodes") == 0)
		name = cli_match_node(r->cli, r->status, name);
	for (const char *const *list = kind->lists; *list; list++)
		if (field_find_by_name(r->status, *list, name))
			return name;
	service = call_status_find_service(r->status, name);
	found = get_only_name(service, kind->field);
	if (!found) {
		if (!r->cli->meant_name)
			r->cli->meant_name = suggest_name(r->status, kind->placeholder, name);
		return name;
	}
	if (field_get_bool(service, "shares_group") && strncmp(kind->placeholder, "GROUP", 5) == 0)
		text_printf(r->cli->err,
			    "%s is in group %s with other services. This applies to all of them.\n",
			    name, found);
	return found;
}

/* Resolves each name in a list such as "web@n2,db". The result lasts until the command ends. */
static const char *resolve_list(struct resolver *r, const struct name_kind *kind, const char *text)
{
	char *result = NULL;
	size_t size;
	FILE *out = open_memstream(&result, &size);

	if (!out)
		return text;
	for (const char *at = text; *at;) {
		size_t n = strcspn(at, "@,"), rest = strcspn(at + n, ",");
		_cleanup_free_ char *name = strndup(at, n);

		rest += at[n + rest] == ',';
		(void)fprintf(out, "%s%.*s", name ? resolve_name(r, kind, name) : "", (int)rest,
			      at + n);
		at += n + rest;
	}
	return fclose(out) == 0 ? result : text;
}

static void resolve_value(struct resolver *r, const char *placeholder, const char **value)
{
	const struct name_kind *kind = placeholder ? find_kind(placeholder) : NULL;

	if (!kind || !*value || !**value)
		return;
	if (kind->placeholder[strlen(kind->placeholder) - 1] == 'S')
		*value = resolve_list(r, kind, *value);
	else
		*value = resolve_name(r, kind, *value);
}

void cli_resolve_names(struct cli *cli, const struct cli_command *command, struct cli_args *args)
{
	const char *placeholder = command->arguments;
	struct resolver r = {.cli = cli};

	/* The editor finds its objects itself, and fencing must not wait for a status. */
	if (cli_command_matches(command, "set", NULL) ||
	    cli_command_matches(command, "unset", NULL) ||
	    cli_command_matches(command, "fence", NULL))
		return;
	/* These commands take a service, although some call it a unit. */
	if (cli_command_matches(command, "service", NULL) &&
	    !cli_command_matches(command, "service", "add"))
		placeholder = "SERVICE";
	for (size_t i = 0; i < CLI_ARGS_MAX && args->arg[i]; i++) {
		resolve_value(&r, placeholder, &args->arg[i]);
		placeholder = cli_skip_placeholder(placeholder);
	}
	for (size_t i = 0; command->options && command->options[i].name; i++)
		resolve_value(&r, command->options[i].argument, &args->value[i]);
}
