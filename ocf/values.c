/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "ocf/values.h"

#include "include/ocf_roles.h"

#include <stdio.h>
#include <string.h>

#define KEY_SIZE   (2 * VALUE_NAME_MAX + 16)
#define NUMBER_MAX (1LL << 60) /* one more can be counted */

enum { AT_EPOCH, AT_COUNTER, AT_TEXT, AT_COUNT_ };

static const char *const lifetimes[] = {
	[LIFETIME_REBOOT] = "reboot/", [LIFETIME_FOREVER] = "forever/"};

static json_t *all_of(const json_t *values)
{
	return json_object_get(values, "values");
}

static bool begins(const char *text, const char *start)
{
	return strncmp(text, start, strlen(start)) == 0;
}

static void make_key(const struct value_name *name, char ret[static KEY_SIZE])
{
	(void)snprintf(ret, KEY_SIZE, "%s%s/%s", lifetimes[name->lifetime], name->node, name->name);
}

json_t *values_new(void)
{
	return json_pack("{s:i, s:{}}", "era", 0, "values");
}

/* ---- as text ---- */

static bool is_count(const json_t *number)
{
	return json_is_integer(number) && json_integer_value(number) >= 0 &&
	       json_integer_value(number) < NUMBER_MAX;
}

static bool is_entry(const char *key, const json_t *entry)
{
	const json_t *text = json_array_get(entry, AT_TEXT);

	return (begins(key, lifetimes[0]) || begins(key, lifetimes[1])) &&
	       json_array_size(entry) == AT_COUNT_ && is_count(json_array_get(entry, AT_EPOCH)) &&
	       is_count(json_array_get(entry, AT_COUNTER)) &&
	       (json_is_string(text) || json_is_null(text));
}

json_t *values_parse(const char *text, size_t n)
{
	_cleanup_json_ json_t *values = n <= OCF_VALUES_MAX ? json_loadb(text, n, 0, NULL) : NULL;
	const json_t *known = json_object_get(values, "known");
	const char *key;
	json_t *entry;

	if (!is_count(json_object_get(values, "era")) || !json_is_object(all_of(values)))
		return NULL;
	if (known && (!is_count(json_object_get(known, "epoch")) ||
		      !json_object_size(json_object_get(known, "lives"))))
		return NULL;
	json_object_foreach (all_of(values), key, entry)
		if (!is_entry(key, entry))
			return NULL;
	return TAKE_PTR(values);
}

char *values_print(const json_t *values)
{
	return json_dumps(values, JSON_COMPACT | JSON_SORT_KEYS);
}

/* ---- copies ---- */

static json_int_t number_at(const json_t *entry, size_t at)
{
	return json_integer_value(json_array_get(entry, at));
}

/* Of two that were written at the same moment all nodes keep the same one. */
static bool is_newer(const json_t *entry, const json_t *than)
{
	const char *a = json_string_value(json_array_get(entry, AT_TEXT));
	const char *b = json_string_value(json_array_get(than, AT_TEXT));

	if (!than)
		return true;
	for (size_t at = AT_EPOCH; at <= AT_COUNTER; at++)
		if (number_at(entry, at) != number_at(than, at))
			return number_at(entry, at) > number_at(than, at);
	return b && (!a || strcmp(a, b) < 0);
}

void values_merge(json_t *values, const json_t *other)
{
	json_t *known = json_object_get(other, "known"), *entry;
	const char *key;

	if (field_integer(other, "era") < field_integer(values, "era"))
		return;
	if (field_integer(other, "era") > field_integer(values, "era")) {
		(void)json_object_set(values, "era", json_object_get(other, "era"));
		(void)json_object_del(values, "known");
		(void)json_object_clear(all_of(values));
	}
	if (field_integer(known, "epoch") > field_integer(field_object(values, "known"), "epoch"))
		(void)json_object_set(values, "known", known);
	json_object_foreach (all_of(other), key, entry)
		if (is_newer(entry, json_object_get(all_of(values), key)))
			(void)json_object_set(all_of(values), key, entry);
}

json_t *values_part(const json_t *values, enum lifetime lifetime)
{
	json_t *part = values_new(), *entry;
	const char *key;

	(void)json_object_set(part, "era", json_object_get(values, "era"));
	if (lifetime == LIFETIME_FOREVER && json_object_get(values, "known"))
		(void)json_object_set(part, "known", json_object_get(values, "known"));
	json_object_foreach (all_of(values), key, entry)
		if (begins(key, lifetimes[lifetime]))
			(void)json_object_set(all_of(part), key, entry);
	return part;
}

/* ---- one of them ---- */

static const char *text_at(const json_t *values, const char *key)
{
	return json_string_value(json_array_get(json_object_get(all_of(values), key), AT_TEXT));
}

const char *values_get(const json_t *values, const struct value_name *name)
{
	char key[KEY_SIZE];

	make_key(name, key);
	return text_at(values, key);
}

/* Later than all that is known here. */
static void put(json_t *values, const char *key, const char *text, json_int_t epoch)
{
	const char *was = text_at(values, key), *other;
	json_int_t counter = 0;
	json_t *entry;

	if (was && text ? strcmp(was, text) == 0 : was == text)
		return;
	json_object_foreach (all_of(values), other, entry) {
		if (number_at(entry, AT_EPOCH) > epoch)
			epoch = number_at(entry, AT_EPOCH);
		if (number_at(entry, AT_COUNTER) > counter)
			counter = number_at(entry, AT_COUNTER);
	}
	(void)json_object_set_new(all_of(values), key,
				  json_pack("[I, I, o]", epoch, counter + 1, status_text(text)));
}

void values_set(json_t *values, const struct value_name *name, const char *text, json_int_t epoch)
{
	char key[KEY_SIZE];

	make_key(name, key);
	put(values, key, text, epoch);
}

void values_forget(json_t *values, const char *node, json_int_t epoch)
{
	_cleanup_json_ json_t *before = json_copy(all_of(values));
	char start[KEY_SIZE];
	const char *key;
	json_t *entry;

	make_key(REBOOT(node, ""), start);
	json_object_foreach (before, key, entry)
		if (begins(key, start))
			put(values, key, NULL, epoch);
	values_set(values, FOREVER(node, VALUE_UP), NULL, epoch);
}
