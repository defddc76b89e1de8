/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Turns the arguments of `set`, `unset` and each `KIND add`, `set` and `remove` into an edit. */
#include "agent/operations/settings/settings.h"

#include "include/config_services.h"
#include "include/config_settings.h"
#include "include/resource_type.h"
#include "lib/util/delegation.h"
#include "lib/util/redact.h"
#include "lib/util/words.h"

#include <string.h>

static const char *keep(json_t *text)
{
	return json_string_value(operation_require(text));
}

static bool has_word(const struct operation *op, const char *word)
{
	return strncmp(op->name, word, strlen(word)) == 0;
}

static _Noreturn void refuse_edit(struct operation *op, const struct config_settings_error *error)
{
	operation_refuse(op, OPERATION_FAILED, error->name, "%s", error->text);
}

static void plan_edit(struct operation *op, struct plan *plan, struct config_settings_change *edit)
{
	uint16_t group = config_settings_get_group(op->config, edit->object);
	struct config_settings_error error;
	char *text;

	edit->is_delegated = delegation_is_active();
	if (config_settings_edit(op->text, edit, &text, &error) < 0)
		refuse_edit(op, &error);
	change_plan(&(struct change){.op = op,
				     .text = text,
				     .group = group == UINT16_MAX ? NULL
								  : op->config->groups[group].name,
				     .ends_bans_on_purpose = has_word(op, "unset"),
				     .brings_secrets = json_object_get(op->input, "password")},
		    plan);
}

/* Returns the reply of config_settings_describe(). */
static json_t *describe_keys(struct operation *op, const char *object)
{
	struct config_settings_error error;
	json_t *keys = config_settings_describe(op->config, object, &error);

	if (!keys)
		refuse_edit(op, &error);
	return keys;
}

static const char *get_value(struct operation *op, const char *object, const char *key)
{
	const json_t *keys = describe_keys(op, object);

	for (size_t i = 0; i < json_array_size(keys); i++)
		if (field_equals(json_array_get(keys, i), "key", key))
			return field_get_string(json_array_get(keys, i), "value");
	operation_refuse(op, OPERATION_FAILED, "NoSuchObject",
			 "%s is no service or group. To list them: holdfast service list", object);
}

/* ---- any object ---- */

/* Returns the name with the prefix that the first word of the command stands for. */
static const char *name_object(const struct operation *op, const char *name)
{
	int n = (int)strcspn(op->name, " ");

	if (!op->name[n] || has_word(op, "address "))
		return name;
	return keep(has_word(op, "fence ") ? json_sprintf("device:%s", name)
					   : json_sprintf("%.*s:%s", n, op->name, name));
}

/* Any key that a fence device lacks is a parameter of its agent. */
static const char *name_fence_key(struct operation *op, const char *key)
{
	if (strchr(key, '.') || config_settings_is_device_key(key))
		return key;
	if (redact_classify_name(key, strlen(key)) == SECRECY_CERTAIN)
		operation_refuse(op, OPERATION_USAGE, "Usage",
				 "every local user can read a command line. Choose another "
				 "password, and pass it with --ask-password or --password-file");
	return keep(json_sprintf("parameters.%s", key));
}

static void read_assignments(struct operation *op, struct plan *plan, size_t first,
			     struct config_settings_change *edit)
{
	bool unsets = has_word(op, "unset");
	const char *text;

	for (size_t i = first; (text = operation_get_argument(op, i)); i++) {
		size_t n = strcspn(text, "=");
		const char *key = keep(json_stringn(text, n));

		if (n == 0 || (text[n] == '=') == unsets)
			operation_refuse(op, OPERATION_USAGE, "Usage", "'%s' is not %s", text,
					 unsets ? "the name of a key" : "of the form KEY=VALUE");
		edit->assignments[edit->n++] = (struct config_assignment){
			has_word(op, "fence ") ? name_fence_key(op, key) : key,
			unsets ? NULL : text + n + 1};
	}
	if (json_object_get(op->input, "password"))
		edit->assignments[edit->n++] = (struct config_assignment){
			"secrets.password", password_plan(op, plan, operation_get_argument(op, 0))};
}

void plan_object_set(struct operation *op, struct plan *plan)
{
	struct config_settings_change edit = {
		.object = name_object(op, operation_get_argument(op, 0))};

	read_assignments(op, plan, 1, &edit);
	plan_edit(op, plan, &edit);
}

void plan_keys(struct operation *op, struct plan *)
{
	const char *type = operation_get_argument(op, 2), *object;

	op->name = operation_get_argument(op, 0);
	object = name_object(op, operation_get_argument(op, 1));
	op->result = json_pack("{s:o?}", "keys",
			       strcmp(op->name + strcspn(op->name, " "), " add") == 0
				       ? config_settings_describe_new(op->config, object, type)
				       : describe_keys(op, object));
	if (type && has_word(op, "fence "))
		(void)json_object_set_new(op->result, "has_no_password",
					  json_boolean(!password_is_accepted(type)));
}

/* A link has no name, and a resource has its service or group before it. */
void plan_object_add(struct operation *op, struct plan *plan)
{
	size_t n_names = has_word(op, "link ") ? 0 : has_word(op, "resource ") ? 2 : 1;
	struct config_settings_change edit = {
		.verb = CONFIG_VERB_ADD,
		.object = name_object(op, n_names ? operation_get_argument(op, n_names - 1) : ""),
		.owner = n_names == 2 ? operation_get_argument(op, 0) : NULL};

	read_assignments(op, plan, n_names, &edit);
	plan_edit(op, plan, &edit);
}

void plan_object_remove(struct operation *op, struct plan *plan)
{
	plan_edit(op, plan,
		  &(struct config_settings_change){
			  .verb = CONFIG_VERB_REMOVE,
			  .object = name_object(op, operation_get_argument(op, 0))});
}

/* ---- addresses and notify programs, which are keys of a service ---- */

static void plan_key(struct operation *op, struct plan *plan, const char *object, const char *key,
		     const char *value)
{
	plan_edit(op, plan,
		  &(struct config_settings_change){
			  .object = object, .assignments = {{key, value}}, .n = 1});
}

void plan_address_add(struct operation *op, struct plan *plan)
{
	const char *service = operation_get_argument(op, 0),
		   *address = operation_get_argument(op, 1);
	const char *present = get_value(op, service, "address");
	int r = config_find_floating_ip(op->config, address);

	if (r >= 0)
		operation_refuse(op, OPERATION_FAILED, "Exists",
				 "group %s has this address already",
				 op->config->groups[op->config->resources[r].group].name);
	plan_key(op, plan, service, "address", keep(json_sprintf("%s,%s", present, address)));
}

void plan_address_remove(struct operation *op, struct plan *plan)
{
	const char *address = operation_get_argument(op, 0), *group, *word;
	int r = config_find_floating_ip(op->config, address);
	json_t *kept = json_string("");
	char *rest;

	if (r < 0)
		operation_refuse(op, OPERATION_FAILED, "NoSuchObject",
				 "there is no floating IP %s. To list them: holdfast resource list",
				 address);
	group = keep(
		json_sprintf("group:%s", op->config->groups[op->config->resources[r].group].name));
	rest = (char *)(uintptr_t)get_value(op, group, "address");
	while (words_take(&rest, WORDS_LIST, &word) > 0)
		if (config_find_floating_ip(op->config, word) != r)
			kept = json_sprintf("%s,%s", keep(kept), word);
	plan_key(op, plan, group, "address", keep(kept));
}

/* One argument is a whole command line, as in `set`. */
static const char *join_command(const struct operation *op)
{
	_cleanup_free_ char *text = NULL;
	const char *word;
	size_t size;
	FILE *out;

	if (!operation_get_argument(op, 2))
		return operation_get_argument(op, 1);
	out = operation_require(open_memstream(&text, &size));
	for (size_t i = 1; (word = operation_get_argument(op, i)); i++)
		words_print(out, WORDS_COMMAND, word, i == 1);
	(void)fclose(out);
	return keep(json_string(text));
}

void plan_notify(struct operation *op, struct plan *plan)
{
	const char *service = operation_get_argument(op, 0);
	const char *present = get_value(op, service, "notify");

	if (*present && strcmp(op->name, "notify add") == 0)
		operation_refuse(op, OPERATION_FAILED, "Exists",
				 "a group has one notify program, and that of %s is %s. To replace "
				 "it: holdfast notify set",
				 service, present);
	plan_key(op, plan, service, "notify", join_command(op));
}
