/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Turns the request for an operation into a command line, and decides whether it is permitted. */
#include "include/config_operation.h"

#include "lib/config/settings.h"
#include "lib/util/parse.h"
#include "lib/util/unit_name.h"
#include "lib/util/words.h"

#include <errno.h>
#include <string.h>

#define VALUE_MAX 1024

#define refuse_usage(b, ...) settings_set_error((b)->error, "Usage", __VA_ARGS__)

/* An option of a request. Its name in the request has '_' in place of '-'. */
struct option {
	const char *name;
	enum { OPTION_FLAG, OPTION_TEXT, OPTION_ARGUMENT } form;
	/* Returns whether the value is permitted. NULL: the option is for root alone. */
	bool (*permits)(const char *value);
};

struct builder {
	const struct config *config;
	const char *text, *object;
	json_t *options, *words;
	const char *root_option; /* the first one that only root may use, or NULL */
	struct config_settings_error *error;
};

struct operation_rule {
	struct operation_type type;
	const struct option *options;	 /* ends with a NULL name; NULL for none */
	int (*check)(struct builder *b); /* may be NULL */
};

/* ---- the values of options ---- */

/* The command checks the value, and can use it only for its declared purpose. */
static bool permit_any(const char *)
{
	return true;
}

/* A protocol such as "smtp:587", or "none". A URL could name any host. */
static bool permit_protocol(const char *value)
{
	return !strchr(value, '/');
}

/* ---- the objects ---- */

bool config_offers_unit(const struct config *config, const char *unit)
{
	for (char *const *offered = config->offered_units; offered && *offered; offered++)
		if (strcmp(*offered, unit) == 0)
			return true;
	return false;
}

static int check_unit_is_offered(struct builder *b)
{
	char unit[UNIT_NAME_SIZE];

	if (unit_name_complete(b->object, unit) && config_offers_unit(b->config, unit))
		return 0;
	return settings_set_error(b->error, "NeedsRoot",
				  "only root may protect %s, because it is not in "
				  "cluster.offered_units",
				  b->object);
}

/* The command would otherwise inspect a unit of the client's choice. */
static int check_service_exists(struct builder *b)
{
	struct config_service service;

	if (config_find_service(b->config, b->object, &service))
		return 0;
	return settings_set_error(b->error, "NoSuchObject", "there is no service '%s'", b->object);
}

/* An interrupted addition or removal is finished when the service is not in the configuration. */
static int check_service_is_removable(struct builder *b)
{
	return check_unit_is_offered(b) == 0 ? 0 : check_service_exists(b);
}

static int check_group_exists(struct builder *b)
{
	return config_find_group(b->config, b->object) >= 0 ? 0 : check_service_exists(b);
}

static int check_size_is_given(struct builder *b)
{
	return json_object_get(b->options, "size") ? 0 : refuse_usage(b, "\"size\" is missing");
}

/* ---- set and unset ---- */

static bool is_plain_text(const json_t *value)
{
	const char *text = json_string_value(value);

	return text && json_string_length(value) == strlen(text) && strlen(text) <= VALUE_MAX &&
	       config_is_valid_text(text, false);
}

/* The command splits each word at its first '=', and takes a leading '-' for an option. */
static bool is_key_name(const char *key)
{
	return strlen(key) < 64 && *key >= 'a' && *key <= 'z' &&
	       !key[strspn(key, "abcdefghijklmnopqrstuvwxyz0123456789_.-")];
}

static int read_assignments(struct builder *b, struct config_settings_change *ret)
{
	json_t *values = json_object_get(b->options, "values"), *value;
	const char *key;

	if (json_object_size(b->options) != 1 || json_object_size(values) == 0 ||
	    json_object_size(values) > CONFIG_ASSIGNMENTS_MAX / 2)
		return refuse_usage(b, "\"values\" must be the only option, and have 1 to %d keys",
				    CONFIG_ASSIGNMENTS_MAX / 2);
	json_object_foreach (values, key, value) {
		if (!is_key_name(key))
			return refuse_usage(b, "\"values\" has an invalid key");
		if (!json_is_null(value) && !is_plain_text(value))
			return refuse_usage(b, "the value of %s must be null or one line of text",
					    key);
		ret->assignments[ret->n++] =
			(struct config_assignment){key, json_string_value(value)};
		if (!ret->assignments[0].value != json_is_null(value))
			return refuse_usage(b,
					    "one change cannot both set keys and return others to "
					    "their defaults. Make two changes");
	}
	return 0;
}

/* The command repeats this edit on the same text, so it makes no other change. */
static int check_assignments(struct builder *b)
{
	struct config_settings_change change = {.object = b->object, .is_delegated = true};
	_cleanup_free_ char *edited = NULL;
	struct config_service service;
	int r = read_assignments(b, &change);

	if (r < 0)
		return r;
	/* A node, for example, can have the name of a service. */
	if (config_find_service(b->config, b->object, &service) &&
	    strcmp(b->object, "cluster") != 0 &&
	    config_settings_get_group(b->config, b->object) == UINT16_MAX) {
		if (json_array_set_new(b->words, 1, json_sprintf("service:%s", b->object)) < 0)
			return refuse_usage(b, "out of memory");
		change.object = json_string_value(json_array_get(b->words, 1));
	}
	if (!change.assignments[0].value)
		(void)json_array_set_new(b->words, 0, json_string("unset"));
	for (const struct config_assignment *a = change.assignments;
	     a < change.assignments + change.n; a++)
		if (json_array_append_new(b->words,
					  a->value ? json_sprintf("%s=%s", a->key, a->value)
						   : json_string(a->key)) < 0)
			return refuse_usage(b, "out of memory");
	return config_settings_edit(b->text, &change, &edited, b->error);
}

/* ---- the table ---- */

/* clang-format off */
static const struct option add_options[] = {
	{"address", OPTION_TEXT, permit_any},
	{"check", OPTION_TEXT, permit_protocol},
	{"clone", OPTION_FLAG, permit_any},
	{"local_data", OPTION_FLAG, permit_any},
	{"replicate", OPTION_FLAG, permit_any},
	{"from", OPTION_TEXT, permit_any},
	{"size", OPTION_TEXT, permit_any},
	{"snapshots", OPTION_FLAG, permit_any},
	{"volume_group", OPTION_TEXT, NULL},
	{"empty_disk", OPTION_TEXT, NULL},
	{"disk", OPTION_TEXT, NULL},
	{"data", OPTION_TEXT, NULL},
	{},
};
static const struct option remove_options[] = {{"keep_running", OPTION_FLAG, permit_any}, {}};
static const struct option sync_options[] = {
	{"from", OPTION_TEXT, permit_any},
	{"replace_newer", OPTION_FLAG, NULL},
	{},
};
static const struct option drill_options[] = {{"back", OPTION_FLAG, permit_any}, {}};
static const struct option resize_options[] = {{"size", OPTION_ARGUMENT, permit_any}, {}};

#define CHANGE(job) job, .configures = true, .has_dry_run = true, .confirmation = "--yes"

static const struct operation_rule rules[] = {
	{{"service add", CHANGE(JOB_SERVICE_ADD)}, add_options, check_unit_is_offered},
	{{"service remove", CHANGE(JOB_SERVICE_REMOVE)}, remove_options,
	 check_service_is_removable},
	{{"service sync", CHANGE(JOB_SERVICE_SYNC)}, sync_options, check_service_exists},
	{{"set", CHANGE(JOB_SET)}, NULL, check_assignments},
	{{"service check", JOB_NONE, .configures = true}, NULL, check_service_exists},
	{{"service restart", .job = JOB_SERVICE_RESTART}, NULL, check_group_exists},
	{{"group start", JOB_GROUP_START, .confirmation = "--wait"}, NULL, check_group_exists},
	{{"drill", JOB_DRILL, .confirmation = "--yes"}, drill_options, check_group_exists},
	{{"volume resize", JOB_VOLUME_RESIZE, .confirmation = "--wait"}, resize_options,
	 check_size_is_given},
};
/* clang-format on */

/* ---- the command line ---- */

static const struct option *find_option(const struct option *options, const char *name)
{
	for (const struct option *option = options; option && option->name; option++)
		if (strcmp(option->name, name) == 0)
			return option;
	return NULL;
}

/* An option and its value are one word, so that no value can be taken for another option. */
static json_t *format_option(const struct option *option, const char *value)
{
	char name[32];

	if (option->form == OPTION_ARGUMENT)
		return json_string(value);
	(void)snprintf(name, sizeof name, "%s", option->name);
	for (char *at = name; (at = strchr(at, '_'));)
		*at = '-';
	return value ? json_sprintf("--%s=%s", name, value) : json_sprintf("--%s", name);
}

static int add_option(struct builder *b, const struct option *option, const json_t *value)
{
	const char *text = json_string_value(value);

	if (option->form == OPTION_FLAG && !json_is_boolean(value))
		return refuse_usage(b, "\"%s\" must be true or false", option->name);
	if (option->form != OPTION_FLAG && (!is_plain_text(value) || !*text || *text == '-'))
		return refuse_usage(b, "\"%s\" must be a text that does not begin with '-'",
				    option->name);
	if (json_is_false(value))
		return 0;
	if (!b->root_option && (!option->permits || !option->permits(text)))
		b->root_option = option->name;
	return json_array_append_new(b->words, format_option(option, text)) < 0
		       ? refuse_usage(b, "out of memory")
		       : 0;
}

static int add_options_of_request(struct builder *b, const struct operation_rule *rule)
{
	const char *name;
	json_t *value;
	int r = 0;

	if (rule->check == check_assignments)
		return 0;
	json_object_foreach (b->options, name, value) {
		const struct option *option = find_option(rule->options, name);

		if (!option)
			return refuse_usage(b, "'%s' has no option \"%s\"", rule->type.name,
					    is_key_name(name) ? name : "?");
		r = add_option(b, option, value);
		if (r < 0)
			break;
	}
	return r;
}

static int begin_command(struct builder *b, const struct operation_rule *rule)
{
	const char *name = rule->type.name, *space = strchrnul(name, ' ');
	char unit[UNIT_NAME_SIZE];

	/* The names of all objects consist of the characters of a unit's name. */
	if (*b->object == '-' || !unit_name_complete(b->object, unit))
		return refuse_usage(b, "\"object\" is not a valid name");
	b->words =
		*space ? json_pack("[s%, s, s]", name, (size_t)(space - name), space + 1, b->object)
		       : json_pack("[s, s]", name, b->object);
	return b->words ? 0 : refuse_usage(b, "out of memory");
}

static const struct operation_rule *find_rule(const char *name)
{
	for (size_t i = 0; name && i < sizeof rules / sizeof *rules; i++)
		if (strcmp(rules[i].type.name, name) == 0)
			return &rules[i];
	return NULL;
}

int operation_prepare(const struct config *config, const char *text, const json_t *request,
		      struct operation *ret, struct config_settings_error *error)
{
	const struct operation_rule *rule =
		find_rule(json_string_value(json_object_get(request, "operation")));
	struct builder b = {.config = config,
			    .text = text,
			    .object = json_string_value(json_object_get(request, "object")) ?: "",
			    .options = json_object_get(request, "options"),
			    .error = error};
	int r;

	*ret = (struct operation){};
	if (!rule)
		return refuse_usage(&b, "there is no such operation");
	ret->type = &rule->type;
	if (b.options && !json_is_null(b.options) && !json_is_object(b.options))
		return refuse_usage(&b, "\"options\" must be an object");
	r = begin_command(&b, rule);
	if (r >= 0)
		r = add_options_of_request(&b, rule);
	if (r >= 0 && rule->check)
		r = rule->check(&b);
	if (r >= 0 && b.root_option)
		r = settings_set_error(error, "NeedsRoot", "only root may give \"%s\" this value",
				       b.root_option);
	if (r < 0 && strcmp(error->name, "Usage") == 0)
		json_decref(TAKE_PTR(b.words));
	ret->words = b.words;
	return r;
}

/* ---- display ---- */

char *operation_format_command(const struct operation *operation, bool hide_secrets)
{
	_cleanup_free_ char *text = NULL;
	size_t size, i;
	FILE *out = open_memstream(&text, &size);
	json_t *item;

	if (!out)
		return NULL;
	(void)fputs("holdfast", out);
	json_array_foreach (operation->words, i, item) {
		const char *word = json_string_value(item), *host = strstr(word, "://");
		const char *path = host && hide_secrets ? strchr(host + strlen("://"), '/') : NULL;
		char hidden[2 * VALUE_MAX];

		if (path && path[1]) {
			(void)snprintf(hidden, sizeof hidden, "%.*s/" REDACTED, (int)(path - word),
				       word);
			word = hidden;
		}
		words_print(out, WORDS_COMMAND, word, false);
	}
	return fclose(out) == 0 ? TAKE_PTR(text) : NULL;
}
