/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/ocf/attrs.h"

#include "include/ipc/ocf.h"

#include <stdio.h>
#include <string.h>

#define KEY_SIZE (2 * ATTR_NAME_MAX + 16)
/* upper limit of epochs and counters, so that incrementing cannot overflow */
#define NUMBER_MAX (1LL << 62)

enum { AT_EPOCH, AT_COUNTER, AT_TEXT, AT_COUNT_ };

static const char *const lifetimes[] = {
	[LIFETIME_REBOOT] = "reboot/", [LIFETIME_FOREVER] = "forever/"};

static json_t *get_entry_table(const json_t *values)
{
	return json_object_get(values, "values");
}

static bool has_prefix(const char *text, const char *start)
{
	return strncmp(text, start, strlen(start)) == 0;
}

static void format_attr_key(const struct attr_name *name, char ret[static KEY_SIZE])
{
	(void)snprintf(ret, KEY_SIZE, "%s%s/%s", lifetimes[name->lifetime], name->node, name->name);
}

json_t *attrs_new(void)
{
	return json_pack("{s:i, s:{}}", "era", 0, "values");
}

/* ---- serialization ---- */

static bool is_valid_counter(const json_t *number)
{
	return json_is_integer(number) && json_integer_value(number) >= 0 &&
	       json_integer_value(number) < NUMBER_MAX;
}

static bool is_valid_entry(const char *key, const json_t *entry)
{
	const json_t *text = json_array_get(entry, AT_TEXT);

	return (has_prefix(key, lifetimes[0]) || has_prefix(key, lifetimes[1])) &&
	       json_array_size(entry) == AT_COUNT_ &&
	       is_valid_counter(json_array_get(entry, AT_EPOCH)) &&
	       is_valid_counter(json_array_get(entry, AT_COUNTER)) &&
	       (json_is_string(text) || json_is_null(text));
}

json_t *attrs_parse(const char *text, size_t n)
{
	_cleanup_json_ json_t *values = n <= OCF_VALUES_MAX ? json_loadb(text, n, 0, NULL) : NULL;
	const char *key;
	json_t *entry;

	if (!is_valid_counter(json_object_get(values, "era")) ||
	    !json_is_object(get_entry_table(values)))
		return NULL;
	json_object_foreach (get_entry_table(values), key, entry)
		if (!is_valid_entry(key, entry))
			return NULL;
	return TAKE_PTR(values);
}

char *attrs_to_string(const json_t *values)
{
	return json_dumps(values, JSON_COMPACT | JSON_SORT_KEYS);
}

/* ---- merging ---- */

static json_int_t get_entry_number(const json_t *entry, size_t at)
{
	return json_integer_value(json_array_get(entry, at));
}

/*
 * Returns whether `entry` is newer than the entry `than`, by epoch and then by counter. Ties are
 * broken by the text, so that all nodes pick the same winner among concurrent writes.
 */
static bool is_entry_newer(const json_t *entry, const json_t *than)
{
	const char *a = json_string_value(json_array_get(entry, AT_TEXT));
	const char *b = json_string_value(json_array_get(than, AT_TEXT));

	if (!than)
		return true;
	for (size_t at = AT_EPOCH; at <= AT_COUNTER; at++)
		if (get_entry_number(entry, at) != get_entry_number(than, at))
			return get_entry_number(entry, at) > get_entry_number(than, at);
	return b && (!a || strcmp(a, b) < 0);
}

void attrs_merge(json_t *values, const json_t *other)
{
	const char *key;
	json_t *entry;

	if (field_get_int(other, "era") < field_get_int(values, "era"))
		return;
	if (field_get_int(other, "era") > field_get_int(values, "era")) {
		(void)json_object_set(values, "era", json_object_get(other, "era"));
		(void)json_object_clear(get_entry_table(values));
	}
	json_object_foreach (get_entry_table(other), key, entry)
		if (is_entry_newer(entry, json_object_get(get_entry_table(values), key)))
			(void)json_object_set(get_entry_table(values), key, entry);
}

json_t *attrs_filter_by_lifetime(const json_t *values, enum attr_lifetime lifetime)
{
	json_t *part = attrs_new(), *entry;
	const char *key;

	(void)json_object_set(part, "era", json_object_get(values, "era"));
	json_object_foreach (get_entry_table(values), key, entry)
		if (has_prefix(key, lifetimes[lifetime]))
			(void)json_object_set(get_entry_table(part), key, entry);
	return part;
}

/* ---- single attributes ---- */

static const char *get_entry_text(const json_t *values, const char *key)
{
	return json_string_value(
		json_array_get(json_object_get(get_entry_table(values), key), AT_TEXT));
}

const char *attrs_get(const json_t *values, const struct attr_name *name)
{
	char key[KEY_SIZE];

	format_attr_key(name, key);
	return get_entry_text(values, key);
}

/* Stores a value with an epoch and a counter that make it newer than every entry in `values`. */
static void write_entry(json_t *values, const char *key, const char *text, json_int_t epoch)
{
	const char *other;
	json_int_t counter = 0;
	json_t *entry;

	json_object_foreach (get_entry_table(values), other, entry) {
		if (get_entry_number(entry, AT_EPOCH) > epoch)
			epoch = get_entry_number(entry, AT_EPOCH);
		if (get_entry_number(entry, AT_COUNTER) > counter)
			counter = get_entry_number(entry, AT_COUNTER);
	}
	(void)json_object_set_new(
		get_entry_table(values), key,
		json_pack("[I, I, o]", epoch, counter + 1, status_string_to_json(text)));
}

static void change_entry(json_t *values, const char *key, const char *text, json_int_t epoch)
{
	const char *was = get_entry_text(values, key);

	if (was && text ? strcmp(was, text) != 0 : was != text)
		write_entry(values, key, text, epoch);
}

struct log_position attrs_get_sequence(const json_t *values)
{
	char key[KEY_SIZE];

	format_attr_key(PERMANENT_ATTR("", ATTR_SEQUENCE), key);
	return ocf_sequence_from_json(get_entry_table(values), key);
}

void attrs_advance_sequence(json_t *values, json_int_t epoch)
{
	char key[KEY_SIZE];

	format_attr_key(PERMANENT_ATTR("", ATTR_SEQUENCE), key);
	write_entry(values, key, NULL, epoch);
}

void attrs_set(json_t *values, const struct attr_name *name, const char *text, json_int_t epoch)
{
	char key[KEY_SIZE];

	format_attr_key(name, key);
	change_entry(values, key, text, epoch);
}

void attrs_clear_transient(json_t *values, const char *node, json_int_t epoch)
{
	_cleanup_json_ json_t *before = json_copy(get_entry_table(values));
	char start[KEY_SIZE];
	const char *key;
	json_t *entry;

	format_attr_key(TRANSIENT_ATTR(node, ""), start);
	json_object_foreach (before, key, entry)
		if (has_prefix(key, start))
			change_entry(values, key, NULL, epoch);
	attrs_set(values, PERMANENT_ATTR(node, ATTR_UP), NULL, epoch);
}
