/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_STATUS_H
#define HF_STATUS_H

/* What the agent tells (ctl/io.holdfast.Agent.varlink): the table of its status, and reading. */

#include "util/cleanup.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* ---- the table ---- */

enum status_type {
	STATUS_TEXT,   /* NULL: null */
	STATUS_STATE,  /* the same: one of the twelve words of holdfast(8), OUTPUT */
	STATUS_FLAG,   /* true or false */
	STATUS_NUMBER, /* from here to WALL: STATUS_NONE is null */
	STATUS_US,     /* microseconds; people read milliseconds, metrics are in seconds */
	STATUS_MS,
	STATUS_BYTES,
	STATUS_LEFT, /* microseconds until something ends, 0: there is nothing */
	STATUS_WALL, /* microseconds since 1970 */
	STATUS_JSON, /* a list or an object, taken over; NULL: there was no memory for it */
};
#define STATUS_NONE UINT64_MAX

/* See include/status_fields.h. The last one of an object has no name. */
struct status_field {
	const char *name;
	enum status_type type;
	size_t offset; /* in the struct of its object; STATUS_ALSO: it is there before */
	const char *label, *column, *none, *metric, *help, *words;
	bool detail, rare;
	unsigned int rest;
};
#define STATUS_ALSO SIZE_MAX

/* struct status_server and its like, with the members' names, and the tables fields_of_server[]. */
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
#include "include/status_fields.h"
#undef OBJECT
#undef FIELD
#undef ALSO
#undef END

/* The object as JSON: status_json(server, .name = "n1", .id = 0, ...). NULL: no memory. */
#define status_json(object, ...) \
	status_encode_object(fields_of_##object, &(struct status_##object){__VA_ARGS__})
_must_check_ json_t *status_encode_object(const struct status_field *fields, const void *object);
/* A JSON string; bytes that are no UTF-8 become '?'. null for NULL. */
_must_check_ json_t *status_string_to_json(const char *text);

/* ---- reading ---- */

/*
 * An agent of another version may lack members: none of these fails, and objects and lists may be
 * NULL. What they return is borrowed.
 */

/* "" if it is missing or not a string. */
const char *field_get_string(const json_t *object, const char *name);
bool field_equals(const json_t *object, const char *name, const char *text);
/* 0 */
json_int_t field_get_int(const json_t *object, const char *name);
double field_get_double(const json_t *object, const char *name);
bool field_get_bool(const json_t *object, const char *name);
/* An empty one. */
const json_t *field_get_array(const json_t *object, const char *name);
const json_t *field_get_object(const json_t *object, const char *name);
/* The object in array `name` whose member "name" is `wanted`, or NULL. */
json_t *field_find_by_name(const json_t *object, const char *name, const char *wanted);
/* Whether the array `names` has this string. */
bool string_array_contains(const json_t *names, const char *name);

/* Runs over the array `name` of `object`; the index of `row` is row_i. */
#define field_each(row, object, name)                                                            \
	for (size_t row##_i = 0; (row = json_array_get(json_object_get(object, name), row##_i)); \
	     row##_i++)

/* Snapshots of one name whose `created_wall_us` are further apart are two: a node was away when
 * the first one was removed (docs/volumes.md, U14b). */
#define VOLUME_SNAPSHOT_APART_US (10 * INT64_C(1000000))

#endif
