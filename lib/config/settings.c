/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the keys that a change names, applies its assignments, and lists an object's keys. */
#include "lib/config/settings.h"

#include "include/config_values.h"
#include "lib/util/distance.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <string.h>

#define TARGETS_MAX  (1 + RESOURCES_MAX + MONITORS_MAX)
#define CHECK_PREFIX "check_" /* selects a key of the monitors, as in check_interval */

/* ---- keys ---- */

struct target_list {
	struct settings_target items[TARGETS_MAX];
	size_t n;
};

/* Lists the objects whose keys the object has, in the order in which a key is looked up. */
static void list_targets(const struct config *config, const struct settings_object *object,
			 struct target_list *ret)
{
	const struct config_service *service = &object->service;

	ret->items[0] = object->target;
	ret->n = 1;
	if (!object->is_service)
		return;
	if (service->resource != UINT16_MAX)
		ret->items[ret->n++] = (struct settings_target){
			CONFIG_RESOURCE, &config->resources[service->resource]};
	for (uint16_t m = 0; m < config->n_monitors; m++)
		if (config_service_has_monitor(config, service, m))
			ret->items[ret->n++] =
				(struct settings_target){CONFIG_MONITOR, &config->monitors[m]};
	for (uint16_t r = 0; r < config->n_resources; r++)
		if (r != service->resource && config_service_has_resource(config, service, r))
			ret->items[ret->n++] =
				(struct settings_target){CONFIG_RESOURCE, &config->resources[r]};
}

/*
 * A name or type identifies the object, and every local user can see a command line. Each node
 * keeps its value of a local key, so a command can only give it a first one.
 */
static bool is_settable(struct settings_target target, const struct config_key *key)
{
	return key->type && !key->type->secret && strcmp(key->name, "name") != 0 &&
	       strcmp(key->name, "type") != 0 && strcmp(key->name, "removed") != 0 &&
	       (!key->local ||
		(target.section != CONFIG_AGENT &&
		 !*(char **)config_get_field(key, (void *)(uintptr_t)target.object)));
}

/* `name` may select a member, as in "parameters.port". */
const struct config_key *settings_find_key(struct settings_target target, const char *name)
{
	const char *dot = strchr(name, '.');
	const struct config_key *key;
	char base[64];

	(void)snprintf(base, sizeof base, "%.*s", (int)strcspn(name, "."), name);
	key = config_key_find(target.section, target.object, base);
	if (!key || !key->type ||
	    (dot && !(key->type->kinds & KIND_GROUP && settings_is_member_name(dot + 1))))
		return NULL;
	return key;
}

static bool is_common_key(enum config_section section, const struct config_key *key)
{
	for (const struct config_key *common = config_section_keys[section]; common->name; common++)
		if (common == key)
			return true;
	return false;
}

static bool has_shortcut(const struct settings_object *object, size_t i)
{
	return settings_shortcuts[i]->section == object->target.section;
}

const struct settings_shortcut *settings_find_shortcut(const struct settings_object *object,
						       const char *name)
{
	for (size_t i = 0; settings_shortcuts[i]; i++)
		if (has_shortcut(object, i) && strcmp(settings_shortcuts[i]->name, name) == 0)
			return settings_shortcuts[i];
	return NULL;
}

static bool is_key_of_missing_check(const struct settings_edit *edit,
				    const struct target_list *targets, const char *name)
{
	for (size_t i = 0; i < targets->n; i++)
		if (targets->items[i].section == CONFIG_MONITOR)
			return false;
	for (const struct config_key *key = config_section_keys[CONFIG_MONITOR]; key->name; key++)
		if (strcmp(key->name, name) == 0)
			return edit->object.is_service;
	return false;
}

int settings_refuse_unknown_key(struct settings_edit *edit, const char *object, const char *name)
{
	static struct target_list list;
	const struct target_list *targets = &list;
	struct nearest_name nearest = {.typed = name};
	char hint[sizeof nearest.name + 32] = "";

	list_targets(edit->config, &edit->object, &list);
	if (*name && strchr("+-", name[strlen(name) - 1]))
		return settings_set_error(edit->error, "NoSuchKey",
					  "a key cannot be changed with '%c='. To add or remove a "
					  "value, give the whole list, with commas",
					  name[strlen(name) - 1]);
	if (is_key_of_missing_check(edit, targets, name))
		return settings_set_error(edit->error, "NoSuchKey",
					  "%s has no health check, and therefore no key '%s'. Add "
					  "one with check=URL or check=tcp:PORT",
					  object, name);
	for (size_t i = 0; settings_shortcuts[i]; i++)
		if (has_shortcut(&edit->object, i))
			nearest_name_offer(&nearest, settings_shortcuts[i]->name);
	for (const struct settings_target *t = targets->items; t < targets->items + targets->n; t++)
		for (const struct config_key *key = NULL;
		     (key = config_key_next(t->section, t->object, key));)
			if (is_settable(*t, key))
				nearest_name_offer(&nearest, key->name);
	if (*nearest.name)
		(void)snprintf(hint, sizeof hint, " Did you mean '%s'?", nearest.name);
	if (edit->change->verb == CONFIG_VERB_ADD)
		return settings_set_error(edit->error, "NoSuchKey",
					  "%s has no key '%.100s'.%s holdfast.conf(5) has the keys",
					  object, name, hint);
	return settings_set_error(edit->error, "NoSuchKey",
				  "%s has no key '%.100s'.%s To list its keys: holdfast set %s",
				  object, name, hint, object);
}

/* Removes the targets that lack the key. Returns the key's name, without CHECK_PREFIX. */
static const char *select_targets(struct target_list *targets, const char *name)
{
	bool only_monitors = strncmp(name, CHECK_PREFIX, strlen(CHECK_PREFIX)) == 0;
	size_t kept = 0;

	for (size_t i = 0; i < targets->n; i++)
		only_monitors &= !settings_find_key(targets->items[i], name);
	if (only_monitors)
		name += strlen(CHECK_PREFIX);
	for (size_t i = 0; i < targets->n; i++)
		if (settings_find_key(targets->items[i], name) &&
		    (!only_monitors || targets->items[i].section == CONFIG_MONITOR))
			targets->items[kept++] = targets->items[i];
	targets->n = kept;
	return name;
}

static bool is_main_target(const struct settings_edit *edit, struct settings_target target)
{
	uint16_t resource = edit->object.service.resource;

	return target.object == edit->object.target.object ||
	       (resource != UINT16_MAX && target.object == &edit->config->resources[resource]);
}

/* The role may enable the watchdog, but neither disable it nor name its device. */
static bool is_delegable(const struct config_key *key, const char *value)
{
	return key->delegable &&
	       (key->type != &config_type_watchdog || (value && parse_boolean(value) > 0));
}

static int write_target(struct settings_edit *edit, struct settings_target target, const char *name,
			const char *value)
{
	const struct resource_config *resource = target.object;

	if (edit->is_delegated && !is_delegable(settings_find_key(target, name), value))
		return settings_need_root(edit, "only root may make this change to %.100s", name);
	if (target.section == CONFIG_RESOURCE && resource->fip && strcmp(name, "address") == 0)
		return settings_change_address(edit, resource, value);
	return settings_write(edit, target, name, value);
}

static int refuse_fixed_key(struct settings_edit *edit, struct settings_target target,
			    const char *key)
{
	const struct settings_object *object = &edit->object;

	if (strcmp(key, "type") == 0)
		return settings_refuse(
			edit, "the type cannot change. Remove %s %s, and add it again",
			config_section_to_string(target.section), settings_get_name(target));
	if (strcmp(key, "name") == 0 && object->is_service &&
	    object->service.resource != UINT16_MAX)
		return settings_refuse(edit,
				       "to rename the service: holdfast set %s service=NAME. To "
				       "rename its group: holdfast config edit",
				       object->service.name);
	return settings_refuse(edit, "%s can be changed only with: holdfast config edit", key);
}

static int assign_table_key(struct settings_edit *edit, const char *object,
			    const struct config_assignment *assignment)
{
	static struct target_list targets;
	const struct settings_target *first = targets.items;
	const struct config_key *key;
	const char *name;
	int r = 0;

	list_targets(edit->config, &edit->object, &targets);
	name = select_targets(&targets, assignment->key);
	if (targets.n == 0)
		return settings_refuse_unknown_key(edit, object, assignment->key);
	key = settings_find_key(*first, name);
	if (!is_settable(*first, key))
		return refuse_fixed_key(edit, *first, key->name);
	if (!assignment->value && key->required)
		return settings_refuse(edit, "%s has no default, so it needs a value", key->name);
	if (is_main_target(edit, *first))
		targets.n = 1;
	/* A key such as `interval` applies to all checks, but a URL or a device to only one. */
	if (targets.n > 1 && targets.items[1].section == first->section &&
	    !is_common_key(first->section, key))
		return settings_refuse(edit, "both %s and %s have the key %s. Name one of them",
				       settings_get_name(*first),
				       settings_get_name(targets.items[1]), key->name);
	for (size_t i = 0; r >= 0 && i < targets.n; i++)
		if (targets.items[i].section == first->section)
			r = write_target(edit, targets.items[i], name, assignment->value);
	return r;
}

/* ---- editing ---- */

static int report_invalid_text(struct settings_edit *edit, const struct config_report *report)
{
	for (size_t i = 0; i < report->n; i++) {
		struct config_problem problem = report->problem[i];

		if (edit->is_delegated)
			problem = config_problem_unquote(problem);
		if (!problem.warning)
			return settings_refuse(edit, "%s", problem.text);
	}
	return settings_refuse(edit, "out of memory");
}

/*
 * Parses the edited text. Several keys may be valid only together, so only the last parse checks
 * their combination. `object` may be NULL.
 */
static int reload(struct settings_edit *edit, const char *object, bool is_final)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;
	int r;

	if (!report)
		return settings_refuse(edit, "out of memory");
	r = is_final ? config_load_text("", edit->text, &config, report)
		     : config_load_validated_text(edit->text, &config, report);
	if (r < 0)
		return report_invalid_text(edit, report);
	config_free(edit->config);
	edit->config = config;
	if (object && *edit->renamed)
		object = edit->renamed;
	/* A service may be called after its unit, which is a key too. */
	return object ? settings_find_object(config, object, &edit->object, edit->error) : 0;
}

enum edit_pass { PASS_NEW_OBJECTS, PASS_TABLE_KEYS, PASS_RULES, PASS_COUNT_ };

static int run_pass(struct settings_edit *edit, const char *object, enum edit_pass pass,
		    const struct config_assignment *assignments, size_t n)
{
	bool is_outdated = pass == PASS_RULES;
	int r = 0;

	for (const struct config_assignment *a = assignments; r >= 0 && a < assignments + n; a++) {
		const struct settings_shortcut *shortcut =
			settings_find_shortcut(&edit->object, a->key);

		if (!shortcut) {
			if (pass == PASS_TABLE_KEYS && edit->change->verb == CONFIG_VERB_SET)
				r = assign_table_key(edit, object, a);
			continue;
		}
		if (edit->is_delegated && shortcut->needs_root)
			return settings_need_root(edit, "only root may change %s", shortcut->name);
		if (pass != (shortcut->creates_objects ? PASS_NEW_OBJECTS : PASS_RULES))
			continue;
		if (is_outdated)
			r = reload(edit, object, false);
		is_outdated = false;
		if (r >= 0)
			r = shortcut->set(edit, a->value);
		if (r >= 0)
			r = reload(edit, object, false);
	}
	return r;
}

static bool has_contradiction(const struct config *config, const char *a, const char *b)
{
	int first = config_find_group(config, a), second = config_find_group(config, b);

	return first >= 0 && second >= 0 &&
	       config_rules_contradict(config, (uint16_t)first, (uint16_t)second);
}

/* A contradiction that the file had before does not prevent other changes. */
static int check_rules(struct settings_edit *edit, const struct config *before)
{
	const struct config *config = edit->config;

	for (uint16_t a = 0; a < config->n_groups; a++)
		for (uint16_t b = a + 1U; b < config->n_groups; b++)
			if (config_rules_contradict(config, a, b) &&
			    !has_contradiction(before, config->groups[a].name,
					       config->groups[b].name))
				return settings_refuse(
					edit,
					"groups %s and %s would have to run both together and "
					"apart. First end the older rule: holdfast unset SERVICE "
					"together, or holdfast unset SERVICE apart",
					config->groups[a].name, config->groups[b].name);
	return 0;
}

static int check_assignments(struct settings_edit *edit,
			     const struct config_assignment *assignments, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const struct config_assignment *a = &assignments[i];

		if (!config_is_valid_text(a->key, false) ||
		    !config_is_valid_text(a->value ?: "", true))
			return settings_refuse(
				edit, "keys and values must be UTF-8 without control characters");
		for (size_t k = 0; k < i; k++)
			if (strcmp(assignments[k].key, a->key) == 0)
				return settings_refuse(
					edit, "%.100s is given twice. Separate values with commas",
					a->key);
	}
	return 0;
}

static int run_passes(struct settings_edit *edit)
{
	const struct config_settings_change *change = edit->change;
	int r = reload(edit, change->object, false);

	if (r >= 0 && edit->is_delegated && !edit->object.is_service &&
	    edit->object.target.section != CONFIG_CLUSTER)
		r = settings_need_root(edit, "only root may change %.100s, which is not a service",
				       change->object);
	for (enum edit_pass pass = 0; r >= 0 && pass < PASS_COUNT_; pass++)
		r = run_pass(edit, change->object, pass, change->assignments, change->n);
	return r;
}

static int edit_text(struct settings_edit *edit)
{
	const struct config_settings_change *change = edit->change;
	const char *link = settings_skip_kind(change->object, "link");
	bool removes = change->verb == CONFIG_VERB_REMOVE && !link;
	int r;

	if (change->verb == CONFIG_VERB_SET && !link)
		return run_passes(edit);
	r = reload(edit, removes ? change->object : NULL, false);
	if (r < 0)
		return r;
	if (link)
		return settings_edit_link(edit, link, change);
	if (removes)
		return settings_remove_object(edit);
	r = settings_add_object(edit, change);
	return r < 0 ? r : run_passes(edit);
}

/* What is still invalid after a removal has referred to the object. */
static int explain_failed_removal(struct settings_edit *edit)
{
	const struct config_settings_error cause = *edit->error;

	return settings_refuse(edit, "it is still needed. Without it: %.600s", cause.text);
}

int config_settings_edit(const char *text, const struct config_settings_change *change, char **ret,
			 struct config_settings_error *error)
{
	struct settings_edit edit = {.text = strdup(text),
				     .change = change,
				     .is_delegated = change->is_delegated,
				     .error = error};
	struct config *before;
	int r = edit.text ? check_assignments(&edit, change->assignments, change->n)
			  : settings_refuse(&edit, "out of memory");

	if (r >= 0)
		r = reload(&edit, NULL, false);
	before = TAKE_PTR(edit.config);
	if (r >= 0)
		r = edit_text(&edit);
	if (r >= 0 && reload(&edit, NULL, true) < 0)
		r = change->verb == CONFIG_VERB_REMOVE ? explain_failed_removal(&edit) : -EINVAL;
	if (r >= 0)
		r = check_rules(&edit, before);
	if (r >= 0 && edit.is_delegated)
		r = settings_check_role(&edit, text, before);
	if (r >= 0)
		*ret = TAKE_PTR(edit.text);
	free(edit.text);
	config_free(before);
	config_free(edit.config);
	return r;
}

/* ---- describing ---- */

static json_t *describe_shortcut(const struct config *config, const struct settings_object *object,
				 const struct settings_shortcut *shortcut)
{
	_cleanup_list_ struct settings_list list = {};
	_cleanup_free_ char *value = NULL;

	shortcut->get(config, object, &list);
	value = settings_list_join(&list);
	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:[]}", "key", shortcut->name, "object",
			 object->is_service ? object->service.name
					    : settings_get_name(object->target),
			 "value", value, "default", "", "expects", shortcut->expects, "help",
			 shortcut->help, "choices");
}

static json_t *list_choices(const struct config_type *type)
{
	json_t *choices =
		type->kinds & KIND_BOOL ? json_pack("[s, s]", "true", "false") : json_array();

	for (const char *const *word = type->choices; word && *word; word++)
		if (**word && (!(type->kinds & KIND_BOOL) ||
			       (strcmp(*word, "true") != 0 && strcmp(*word, "false") != 0)))
			(void)json_array_append_new(choices, json_string(*word));
	return choices;
}

/* The texts of the types describe the syntax of the file, with its quotes and brackets. */
static const char *describe_type(const struct config_key *key)
{
	const struct config_type *type = key->type;

	if (type == &config_type_command)
		return "a program and its arguments";
	if (type->kinds & KIND_GROUP)
		return "KEY.NAME=VALUE";
	if (type->kinds & KIND_LIST)
		return "a list with commas";
	if (type->unit)
		return "a duration, such as 10s";
	if (type->kinds == KIND_BOOL)
		return "true or false";
	if (type->kinds == (KIND_STRING | KIND_NUMBER) || type->kinds == (KIND_STRING | KIND_BOOL))
		return type->expect;
	return type->kinds & KIND_NUMBER ? "a number" : "a text";
}

json_t *settings_describe_key(const struct config_key *key, const char *name)
{
	return json_pack("{s:s, s:s, s:s, s:s, s:o}", "key", name, "help", key->help, "default",
			 key->default_value ?: "", "expects", describe_type(key), "choices",
			 list_choices(key->type));
}

static json_t *describe_key(const struct config *config, struct settings_target target,
			    const struct config_key *key, const char *name)
{
	_cleanup_free_ char *value = settings_format_value(config, target, key);
	json_t *entry = settings_describe_key(key, name);

	(void)json_object_update_new(entry, json_pack("{s:s, s:s}", "object",
						      settings_get_name(target), "value", value));
	return entry;
}

/* Adds a key unless an earlier one hides it. A hidden key of a monitor has CHECK_PREFIX. */
static void add_key(const struct config *config, struct settings_target target,
		    const struct config_key *key, json_t *keys)
{
	const json_t *earlier = json_object_get(keys, key->name);
	char name[96];

	(void)snprintf(name, sizeof name, "%s%s", earlier ? CHECK_PREFIX : "", key->name);
	if (earlier &&
	    (target.section != CONFIG_MONITOR ||
	     config_find_monitor(config, json_string_value(json_object_get(earlier, "object"))) >=
		     0))
		return;
	if (!json_object_get(keys, name))
		(void)json_object_set_new(keys, name, describe_key(config, target, key, name));
}

json_t *config_settings_describe(const struct config *config, const char *object,
				 struct config_settings_error *error)
{
	static struct target_list targets;
	json_auto_t *keys = json_object();
	struct settings_object found;
	json_t *list, *entry;
	const char *key_name;

	if (settings_skip_kind(object, "link"))
		return settings_describe_link(config, settings_skip_kind(object, "link"), error);
	if (settings_find_object(config, object, &found, error) < 0)
		return NULL;
	for (size_t i = 0; settings_shortcuts[i]; i++)
		if (has_shortcut(&found, i))
			(void)json_object_set_new(
				keys, settings_shortcuts[i]->name,
				describe_shortcut(config, &found, settings_shortcuts[i]));
	list_targets(config, &found, &targets);
	for (const struct settings_target *t = targets.items; t < targets.items + targets.n; t++)
		for (const struct config_key *key = NULL;
		     (key = config_key_next(t->section, t->object, key));)
			if (is_settable(*t, key))
				add_key(config, *t, key, keys);
	list = json_array();
	json_object_foreach (keys, key_name, entry)
		(void)json_array_append(list, entry);
	return list;
}

/* Returns whether the entry of config_settings_describe() is a shortcut or a delegable key. */
static bool describes_delegable_key(const struct config *config,
				    const struct settings_object *object, const char *name)
{
	static struct target_list targets;

	if (settings_find_shortcut(object, name))
		return object->is_service && !settings_find_shortcut(object, name)->needs_root;
	list_targets(config, object, &targets);
	name = select_targets(&targets, name);
	return targets.n > 0 && settings_find_key(targets.items[0], name)->delegable;
}

json_t *config_settings_describe_delegable(const struct config *config, const char *object,
					   struct config_settings_error *error)
{
	json_auto_t *all = config_settings_describe(config, object, error);
	struct settings_object found;
	json_t *list, *entry;
	size_t i;

	if (!all || settings_find_object(config, object, &found, error) < 0)
		return NULL;
	list = json_array();
	json_array_foreach (all, i, entry) {
		const char *key = json_string_value(json_object_get(entry, "key"));
		const char *value = json_string_value(json_object_get(entry, "value"));
		_cleanup_free_ char *shown = NULL;

		if (!key || !describes_delegable_key(config, &found, key))
			continue;
		if (strcmp(key, settings_check_key.name) == 0 && strncmp(value, "http", 4) == 0 &&
		    strstr(value, "://")) {
			shown = config_hide_url_path(value);
			(void)json_object_set_new(entry, "value", json_string(shown ?: ""));
		} else if (strcmp(key, settings_check_key.name) == 0) {
			/* The arguments of a program may be secret. */
			(void)json_object_set_new(entry, "value",
						  json_stringn(value, strcspn(value, " ")));
		}
		(void)json_array_append(list, entry);
	}
	return list;
}
