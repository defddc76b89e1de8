/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Accessors for fields of JSON messages (include/status.h). */
#include "include/status.h"

#include "include/varlink.h"
#include "lib/util/quote.h"
#include "lib/util/utf8.h"

#include <string.h>

/* ---- writing ---- */

json_t *status_string_to_json(const char *text)
{
	_cleanup_free_ char *copy = text ? strdup(text) : NULL;
	uint32_t code;
	size_t n;

	if (!text)
		return json_null();
	if (!copy)
		return NULL;
	for (char *s = copy; *s; s += n) {
		n = utf8_decode_char(s, strnlen(s, 4), &code);
		if (n == 0) {
			*s = '?';
			n = 1;
		}
	}
	return json_string_nocheck(copy);
}

char *varlink_serialize_reply(const json_t *message, bool admin)
{
	_cleanup_free_ char *text = message ? json_dumps(message, JSON_COMPACT) : NULL;

	if (text && !admin && strstr(text, QUOTE_OPEN))
		return quote_hide_in_json(text);
	return TAKE_PTR(text);
}

/* ---- reading ---- */

const char *field_get_string(const json_t *object, const char *name)
{
	const char *s = json_string_value(json_object_get(object, name));

	return s ? s : "";
}

bool field_equals(const json_t *object, const char *name, const char *text)
{
	return strcmp(field_get_string(object, name), text) == 0;
}

json_int_t field_get_int(const json_t *object, const char *name)
{
	return json_integer_value(json_object_get(object, name));
}

double field_get_double(const json_t *object, const char *name)
{
	return json_number_value(json_object_get(object, name));
}

bool field_get_bool(const json_t *object, const char *name)
{
	return json_is_true(json_object_get(object, name));
}

/*
 * Returns the array field `name`, or NULL if there is none. Callers can use NULL without a check,
 * because jansson treats it as an empty array or object.
 */
const json_t *field_get_array(const json_t *object, const char *name)
{
	const json_t *array = json_object_get(object, name);

	return json_is_array(array) ? array : NULL;
}

const json_t *field_get_object(const json_t *object, const char *name)
{
	const json_t *member = json_object_get(object, name);

	return json_is_object(member) ? member : NULL;
}

json_t *field_find_by_name(const json_t *object, const char *name, const char *wanted)
{
	json_t *row;

	field_each (row, object, name)
		if (field_equals(row, "name", wanted))
			break;
	return row;
}

bool string_array_contains(const json_t *names, const char *name)
{
	const char *text;

	for (size_t i = 0; (text = json_string_value(json_array_get(names, i))); i++)
		if (strcmp(text, name) == 0)
			return true;
	return false;
}

bool status_node_runs_daemon(const json_t *node)
{
	return !field_get_bool(node, "keyless");
}
