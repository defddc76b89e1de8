/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The parameters of a fence agent: their tables, parsing and validation. */
#include "fence/agents/api_internal.h"

#include "lib/util/lines.h"
#include "lib/util/parse.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <strings.h>

/*
 * The parameters that every driver has. Their names, short options and defaults follow the package
 * fence-agents.
 */
/* clang-format off */
static const struct fence_param common_params[] = {
	{.name = "action", .old_name = "option", .letter = 'o', .text = "Fencing action"},
	{.name = "delay", .kind = FENCE_KIND_SECOND, .default_value = "0",
	 .text = "Wait X seconds before an action that switches power"},
	{.name = "power_timeout", .kind = FENCE_KIND_SECOND, .default_value = "20",
	 .text = "Wait up to X seconds for the power state to change after a command; unless set, "
		 "longer while the device answers"},
	{.name = "power_wait", .kind = FENCE_KIND_SECOND, .default_value = "0",
	 .text = "Wait X seconds after a command before reading the power state"},
	{.name = "login_timeout", .kind = FENCE_KIND_SECOND, .default_value = "5",
	 .text = "Wait up to X seconds to log in to the device"},
	{.name = "shell_timeout", .kind = FENCE_KIND_SECOND, .default_value = "3",
	 .text = "Wait up to X seconds for the reply to a command"},
	{.name = "stonith_status_sleep", .kind = FENCE_KIND_SECOND, .default_value = "0.25",
	 .text = "Wait X seconds between readings of the power state"},
	{.name = "confirm_wait", .kind = FENCE_KIND_SECOND, .default_value = "0.5",
	 .text = "Wait X seconds between the two readings that confirm power off"},
	{.name = "retry_on", .kind = FENCE_KIND_INTEGER, .default_value = "1", .max = 100,
	 .text = "Number of power-on retries"},
	{.name = "deadline", .kind = FENCE_KIND_SECOND,
	 .text = "Abort after X seconds in total (default: the sum of the other timeouts)"},
	{.name = "verbose", .letter = 'v', .kind = FENCE_KIND_BOOLEAN, .text = "Print each step"},
};
/* clang-format on */

static const char *const action_names[FENCE_ACTION_COUNT] = {
	[FENCE_ACTION_NONE] = "",
	[FENCE_ACTION_METADATA] = "metadata",
	[FENCE_ACTION_VALIDATE] = "validate-all",
	[FENCE_ACTION_STATUS] = "status",
	[FENCE_ACTION_MONITOR] = "monitor",
	[FENCE_ACTION_LIST] = "list",
	[FENCE_ACTION_OFF] = "off",
	[FENCE_ACTION_ON] = "on",
	[FENCE_ACTION_REBOOT] = "reboot",
	[FENCE_ACTION_RESET] = "reset",
	[FENCE_ACTION_CYCLE] = "cycle",
	[FENCE_ACTION_DIAG] = "diag",
	[FENCE_ACTION_SOFT] = "soft",
	[FENCE_ACTION_IDENTIFY] = "identify",
	[FENCE_ACTION_CERTIFICATE] = "certificate",
	[FENCE_ACTION_CHECK] = "check",
	[FENCE_ACTION_SENSORS] = "sensors",
};

const char *fence_action_name(enum fence_action action)
{
	return action_names[action];
}

unsigned int fence_supported_actions(const struct fence_driver *driver)
{
	return driver->actions | FENCE_ACTIONS_ALWAYS;
}

int fence_set_error(struct fence_error *error, bool final, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(error->text, sizeof error->text, format, ap);
	va_end(ap);
	error->final = final;
	return -EIO;
}

/* Returns the index of a parameter by its name or old name, or args->n. */
static size_t find_param_index(const struct fence_args *args, const char *name)
{
	size_t i = 0;

	for (; i < args->n; i++) {
		const struct fence_param *p = args->params[i];

		if (strcmp(p->name, name) == 0 || (p->old_name && strcmp(p->old_name, name) == 0))
			break;
	}
	return i;
}

int fence_args_init(struct fence_args *args, const struct fence_driver *driver,
		    struct fence_error *error)
{
	*args = (struct fence_args){.driver = driver};
	if (FENCE_LENGTH(common_params) + driver->n_params > FENCE_PARAMS_MAX)
		return fence_set_error(
			error, true, "internal error: the fence agent defines too many parameters");
	for (size_t i = 0; i < FENCE_LENGTH(common_params); i++)
		args->params[args->n++] = &common_params[i];
	for (size_t i = 0; i < driver->n_params; i++) {
		size_t at = find_param_index(args, driver->params[i].name);

		args->params[at] = &driver->params[i];
		if (at == args->n)
			args->n++;
	}
	return 0;
}

const struct fence_param *fence_args_find_param(const struct fence_args *args, const char *name)
{
	size_t i = find_param_index(args, name);

	return i < args->n ? args->params[i] : NULL;
}

int fence_args_set(struct fence_args *args, const char *name, const char *value)
{
	size_t i = find_param_index(args, name);

	if (i == args->n)
		return -ENOENT;
	/* An empty value counts as unset, except that a password may be empty. */
	args->values[i] = value[0] || args->params[i]->secret ? value : NULL;
	return 0;
}

const char *fence_args_get_string(const struct fence_args *args, const char *name)
{
	size_t i = find_param_index(args, name);

	assert(i < args->n);
	return args->values[i] ? args->values[i] : args->params[i]->default_value;
}

bool fence_args_is_set(const struct fence_args *args, const char *name)
{
	size_t i = find_param_index(args, name);

	assert(i < args->n);
	return args->values[i] != NULL;
}

static int fence_parse_seconds(const char *s, uint64_t *ret_us)
{
	char text[32];

	/* A unit, as in "20s", is optional. It is common in Pacemaker configurations. */
	if (snprintf(text, sizeof text, "%s%s", s, s[strspn(s, "0123456789.")] ? "" : "s") >=
	    (int)sizeof text)
		return -EINVAL;
	return parse_duration_us(text, ret_us);
}

bool fence_args_get_bool(const struct fence_args *args, const char *name)
{
	const char *s = fence_args_get_string(args, name);

	return s && parse_boolean(s) > 0;
}

uint64_t fence_args_get_integer(const struct fence_args *args, const char *name)
{
	const char *s = fence_args_get_string(args, name);
	uint64_t v = 0;

	return s && parse_u64(s, 0, UINT64_MAX, &v) == 0 ? v : 0;
}

uint64_t fence_args_get_duration_us(const struct fence_args *args, const char *name)
{
	const char *s = fence_args_get_string(args, name);
	uint64_t us = 0;

	return s && fence_parse_seconds(s, &us) == 0 ? us : 0;
}

enum fence_action fence_args_get_action(const struct fence_args *args)
{
	return args->action;
}

/* Returns the position of `value` in "a|b|c", or -1. */
static int find_choice_index(const char *options, const char *value)
{
	size_t n = strlen(value);
	int i = 0;

	for (const char *at = strchr(value, '|') ? NULL : options; at; at = strchr(at, '|'), i++) {
		at += *at == '|';
		if (strncmp(at, value, n) == 0 && (at[n] == '|' || at[n] == '\0'))
			return i;
	}
	return -1;
}

unsigned int fence_args_get_choice(const struct fence_args *args, const char *name)
{
	return (unsigned int)find_choice_index(fence_args_find_param(args, name)->options,
					       fence_args_get_string(args, name));
}

/*
 * Checks one value against the type and range of its parameter. The error names the parameter, but
 * never shows the value of a secret.
 */
static int check_param_value(const struct fence_param *p, const char *value,
			     struct fence_error *error)
{
	uint64_t v;

	switch (p->kind) {
	case FENCE_KIND_STRING:
		if (p->secret && strlen(value) > FENCE_SECRET_MAX)
			return fence_set_error(error, true, "%s is longer than %d bytes", p->name,
					       FENCE_SECRET_MAX);
		return 0;
	case FENCE_KIND_BOOLEAN:
		if (parse_boolean(value) < 0)
			return fence_set_error(error, true, "%s=%.64s must be yes or no", p->name,
					       value);
		return 0;
	case FENCE_KIND_INTEGER:
		if (parse_u64(value, p->min, p->max, &v) < 0)
			return fence_set_error(
				error, true, "%s=%.64s is not a number from %llu to %llu", p->name,
				value, (unsigned long long)p->min, (unsigned long long)p->max);
		return 0;
	case FENCE_KIND_SECOND:
		if (fence_parse_seconds(value, &v) < 0 || v > 86400 * USEC_PER_SEC)
			return fence_set_error(
				error, true,
				"%s=%.64s must be a number of seconds, at most one day", p->name,
				value);
		return 0;
	case FENCE_KIND_SELECT:
		if (find_choice_index(p->options, value) < 0)
			return fence_set_error(error, true, "%s=%.64s is not one of %s", p->name,
					       value, p->options);
		return 0;
	}
	return fence_set_error(error, true, "%s has no type", p->name);
}

/* Checks the values of all parameters, and returns the first error. */
static int check_all_param_values(const struct fence_args *args, struct fence_error *error)
{
	for (size_t i = 0; i < args->n; i++) {
		int r = args->values[i] ? check_param_value(args->params[i], args->values[i], error)
					: 0;

		if (r < 0)
			return r;
	}
	return 0;
}

int fence_args_validate(struct fence_args *args, struct fence_error *error)
{
	const char *text = fence_args_get_string(args, "action");
	unsigned int a = FENCE_ACTION_NONE + 1;

	/*
	 * The action has no default. In the package fence-agents it defaults to reboot, but
	 * forgetting the parameter must not power a node off.
	 */
	if (!text)
		return fence_set_error(
			error, true,
			"the parameter action is missing. Specify an action such as off, on, "
			"reboot or status");
	while (a < FENCE_ACTION_COUNT && strcasecmp(text, action_names[a]) != 0)
		a++;
	if (a == FENCE_ACTION_COUNT ||
	    !(fence_supported_actions(args->driver) & FENCE_ACTION_BIT(a)))
		return fence_set_error(error, true, "action=%.64s is not supported by %s", text,
				       args->driver->name);
	args->action = (enum fence_action)a;
	return args->action == FENCE_ACTION_METADATA ? 0 : check_all_param_values(args, error);
}

/* ---- standard input: NAME=VALUE lines, whose text never appears in messages ---- */

/*
 * Returns whether this is a parameter that cluster managers pass to every fence agent, and that the
 * agent need not know.
 */
static bool is_cluster_manager_param(const char *name)
{
	static const char *const known[] = {"agent",  "name",	      "nodename",
					    "nodeid", "server_local", "disable_timeout"};

	for (size_t i = 0; i < FENCE_LENGTH(known); i++) {
		if (strcmp(name, known[i]) == 0)
			return true;
	}
	return strncmp(name, "pcmk_", 5) == 0 || strncmp(name, "CRM_meta_", 9) == 0 ||
	       strcmp(name, "crm_feature_set") == 0;
}

static bool is_valid_param_name(const char *s)
{
	for (size_t i = 0; s[i]; i++) {
		if (!isalnum((unsigned char)s[i]) && !strchr("_-.", s[i]))
			return false;
	}
	return s[0] != '\0';
}

static int parse_input_line(struct fence_args *args, char *line, unsigned int number,
			    struct fence_error *error)
{
	char *value;

	line += strspn(line, " \t");
	if (line[0] == '\0' || line[0] == '#')
		return 0;
	value = strchr(line, '=');
	if (!value)
		return fence_set_error(error, true, "line %u of the standard input has no '='",
				       number);
	*value++ = '\0';
	if (!is_valid_param_name(line))
		return fence_set_error(error, true,
				       "line %u of the standard input has no name before the '='",
				       number);
	for (const char *at = value; *at; at++) {
		if (iscntrl((unsigned char)*at) && *at != '\t')
			return fence_set_error(error, true,
					       "%.64s contains a control character in its value",
					       line);
	}
	/* The interface requires that unrecognized names are ignored. */
	if (fence_args_set(args, line, value) == -ENOENT && !is_cluster_manager_param(line))
		args->unknown = line;
	return 0;
}

int fence_args_parse_stdin(struct fence_args *args, char *text, size_t n, struct fence_error *error)
{
	char *at = text;
	unsigned int number = 0;

	if (memchr(text, '\0', n))
		return fence_set_error(error, true, "the standard input contains a NUL byte");
	text[n] = '\0';
	(void)lines_normalize(text, n, LONE_CR_STAYS); /* A value must not begin another line. */
	while (at) {
		char *end = strchr(at, '\n');
		int r;

		if (end)
			*end++ = '\0';
		r = parse_input_line(args, at, ++number, error);
		if (r < 0)
			return r;
		at = end;
	}
	return 0;
}

/* ---- command-line options; secrets are rejected, because every user can see them ---- */

/*
 * Returns whether a long option is for the parameter `name`. For example, "power-timeout=5" matches
 * power_timeout.
 */
static bool option_matches_name(const char *option, const char *name)
{
	size_t n = name ? strlen(name) : 0;

	for (size_t i = 0; i < n; i++)
		if (option[i] != (name[i] == '_' ? '-' : name[i]))
			return false;
	return n > 0 && (option[n] == '=' || option[n] == '\0');
}

/* Returns the parameter for "--name" or "-n", or NULL. */
static const struct fence_param *find_param_by_option(const struct fence_args *args,
						      const char *arg)
{
	bool is_long = strncmp(arg, "--", 2) == 0;

	for (size_t i = 0; i < args->n && arg[0] == '-' && arg[1]; i++) {
		const struct fence_param *p = args->params[i];

		if (is_long ? option_matches_name(arg + 2, p->name) ||
				      option_matches_name(arg + 2, p->old_name)
			    : p->letter == arg[1])
			return p;
	}
	return NULL;
}

static int set_param_from_option(struct fence_args *args, const struct fence_param *p, char *value,
				 struct fence_error *error)
{
	if (!p->secret)
		return fence_args_set(args, p->name, value);
	explicit_bzero(value, strlen(value));
	return fence_set_error(error, true,
			       "%s on the command line is visible to all users: pass it on the "
			       "standard input or by %s_file",
			       p->name, p->name);
}

/* Handles --help and --version. Returns false if the argument is neither of them. */
static bool print_help_or_version(const struct fence_args *args, const char *arg)
{
	if (strcmp(arg, "-h") == 0 || strcmp(arg, "--help") == 0)
		fence_print_help(args, stdout);
	else if (strcmp(arg, "-V") == 0 || strcmp(arg, "--version") == 0)
		(void)printf("%s %s\n", args->driver->name, HOLDFAST_VERSION);
	else
		return false;
	return true;
}

/*
 * Returns the value of an option if it is part of the same argument, as in "--name=value" or
 * "-nvalue". The value may be empty. Returns NULL if the next argument is the value.
 */
static char *get_inline_option_value(char *arg)
{
	char *equals = strchr(arg, '=');

	if (arg[1] == '-')
		return equals ? equals + 1 : NULL;
	return arg[2] ? arg + 2 : NULL;
}

int fence_args_parse_argv(struct fence_args *args, int argc, char **argv, bool *ret_stop,
			  struct fence_error *error)
{
	static char yes[] = "1";
	int r = 0;

	*ret_stop = false;
	for (int i = 1; i < argc && r >= 0 && !*ret_stop; i++) {
		const struct fence_param *p = find_param_by_option(args, argv[i]);
		char *value;

		*ret_stop = print_help_or_version(args, argv[i]);
		if (*ret_stop)
			break;
		if (!p) /* do not print the argument: it may be a misplaced password */
			return fence_set_error(error, true,
					       "argument %d is not an option; see --help", i);
		/* `verbose` is the only option without a value. -vv is the same as -v. */
		value = strcmp(p->name, "verbose") == 0 ? yes : get_inline_option_value(argv[i]);
		if (!value && i + 1 == argc)
			return fence_set_error(error, true, "option %.64s needs a value", argv[i]);
		r = set_param_from_option(args, p, value ? value : argv[++i], error);
	}
	return r;
}
