/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_STATUS_H
#define HF_STATUS_H

/*
 * The schema of the daemon's status, and helpers to encode and read it.
 */

#include "lib/util/cleanup.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* ---- Schema ---- */

enum status_type {
	STATUS_TEXT,  /* A string; NULL is encoded as null. */
	STATUS_STATE, /* Like TEXT, but one of the twelve states in holdfast(8), OUTPUT. */
	STATUS_FLAG,  /* true or false */
	/* An integer. For this and all types up to STATUS_WALL, STATUS_NONE is encoded as null. */
	STATUS_NUMBER,
	STATUS_US, /* Microseconds; displayed in milliseconds, exported to metrics in seconds. */
	STATUS_MS,
	STATUS_BYTES,
	STATUS_LEFT, /* Microseconds remaining; 0 if nothing is pending. */
	STATUS_WALL, /* microseconds since 1970 */
	/* A JSON array or object. The encoder takes ownership, and treats NULL as out of memory. */
	STATUS_JSON,
};
#define STATUS_NONE UINT64_MAX

/* Describes one field; see include/schema/status.h. A NULL name ends the table of an object. */
struct status_field {
	const char *name;
	enum status_type type;
	/*
	 * Offset in the object's struct, or STATUS_ALSO for a further metric of an earlier field.
	 */
	size_t offset;
	const char *label, *column, *none, *metric, *help, *words, *shape;
	bool detail, rare, nullable;
	unsigned int rest;
};
#define STATUS_ALSO SIZE_MAX

/*
 * These macros declare a struct (such as struct status_node) and a field table
 * (fields_of_node[]) for each object.
 */
#define STATUS_C_TEXT	const char *
#define STATUS_C_STATE	const char *
#define STATUS_C_FLAG	bool
#define STATUS_C_NUMBER uint64_t
#define STATUS_C_US	uint64_t
#define STATUS_C_MS	uint64_t
#define STATUS_C_BYTES	uint64_t
#define STATUS_C_LEFT	uint64_t
#define STATUS_C_WALL	uint64_t
#define STATUS_C_JSON	json_t *
/* clang-format off */
#define OBJECT(object) \
	extern const struct status_field fields_of_##object[]; \
	struct status_##object {
#define FIELD(object, type, name, ...) STATUS_C_##type name;
#define ALSO(object, name, ...)
#define END };
/* clang-format on */
#include "include/schema/status.h"
#undef OBJECT
#undef FIELD
#undef ALSO
#undef END

/*
 * Encodes an object as JSON, as in status_json(node, .name = "n1", .id = 0, ...). Returns NULL if
 * out of memory.
 */
#define status_json(object, ...) \
	status_encode_object(fields_of_##object, &(struct status_##object){__VA_ARGS__})
_must_check_ json_t *status_encode_object(const struct status_field *fields, const void *object);
/* Returns a JSON string with invalid UTF-8 bytes replaced by '?', or JSON null for NULL. */
_must_check_ json_t *status_string_to_json(const char *text);

/* ---- reading ---- */

/*
 * A daemon of another version may omit fields, so these accessors never fail and accept NULL
 * objects and arrays. Returned pointers are borrowed.
 */

/* Returns "" if the field is missing or not a string. */
const char *field_get_string(const json_t *object, const char *name);
bool field_equals(const json_t *object, const char *name, const char *text);
/* These return 0 or false if the field is missing. */
json_int_t field_get_int(const json_t *object, const char *name);
double field_get_double(const json_t *object, const char *name);
bool field_get_bool(const json_t *object, const char *name);
/* These return NULL, which jansson treats as empty, if the field is missing. */
const json_t *field_get_array(const json_t *object, const char *name);
const json_t *field_get_object(const json_t *object, const char *name);
/* Returns the element of array `name` whose "name" field equals `wanted`, or NULL. */
json_t *field_find_by_name(const json_t *object, const char *name, const char *wanted);
/* Returns true if the array `names` contains the string. */
bool string_array_contains(const json_t *names, const char *name);
/*
 * Returns whether an element of the status's "nodes" runs holdfastd, as config_runs_daemon() does.
 * Only such a node can be asked or commanded.
 */
bool status_node_runs_daemon(const json_t *node);

/* Iterates over the array `name` of `object`. The index of `row` is row_i. */
#define field_each(row, object, name)                                                            \
	for (size_t row##_i = 0; (row = json_array_get(json_object_get(object, name), row##_i)); \
	     row##_i++)

/*
 * Two snapshots with the same name count as different snapshots if their creation times differ by
 * more than this. Names can clash if a snapshot was deleted and recreated while a node was absent
 * (docs/design/volumes.md, U14b).
 */
#define VOLUME_SNAPSHOT_APART_US (10 * INT64_C(1000000))

#endif
