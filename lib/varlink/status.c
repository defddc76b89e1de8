/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Defines the status field tables and encodes status objects as JSON. */
#include "include/status.h"

/* ---- the table ---- */

/* clang-format off */
#define OBJECT(object) const struct status_field fields_of_##object[] = {
#define FIELD(object, kind, member, ...) \
	{.name = #member, .type = STATUS_##kind, \
	 .offset = offsetof(struct status_##object, member), ##__VA_ARGS__},
#define ALSO(object, member, ...) {.name = #member, .offset = STATUS_ALSO, __VA_ARGS__},
#define METRIC(text, meaning) .metric = text, .help = meaning
#define DOC(text)
#define END {.name = NULL}};
/* clang-format on */
#include "include/schema/status.h"

/* ---- writing ---- */

static json_t *encode_field_value(const struct status_field *field, const void *object)
{
	const void *at = (const char *)object + field->offset;
	uint64_t number;

	switch (field->type) {
	case STATUS_TEXT:
	case STATUS_STATE:
		return status_string_to_json(*(const char *const *)at);
	case STATUS_FLAG:
		return json_boolean(*(const bool *)at);
	case STATUS_JSON:
		return *(json_t *const *)at;
	case STATUS_NUMBER:
	case STATUS_US:
	case STATUS_MS:
	case STATUS_BYTES:
	case STATUS_LEFT:
	case STATUS_WALL:
	default:
		number = *(const uint64_t *)at;
		return number == STATUS_NONE ? json_null() : json_integer((json_int_t)number);
	}
}

json_t *status_encode_object(const struct status_field *fields, const void *object)
{
	json_t *json = json_object();
	int r = json ? 0 : -1;

	for (const struct status_field *f = fields; f->name; f++)
		/*
		 * Continue after a failure, because json_object_set_new() must still take ownership
		 * of each nested JSON value.
		 */
		if (f->offset != STATUS_ALSO)
			r |= json_object_set_new(json, f->name, encode_field_value(f, object));
	if (r == 0)
		return json;
	json_decref(json);
	return NULL;
}
