/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_SERVICE_MESSAGE_H
#define HF_LIB_SERVICE_MESSAGE_H

/*
 * Declares `struct NAME` and `struct NAME_list` for each message in fields.h, and converts them
 * from and to JSON. A struct owns nothing. Its strings and arrays belong to the JSON value that it
 * was decoded from, and its lists last until the process exits. All functions exit if memory runs
 * out.
 */

#include "include/status.h"

/*
 * A node with another version may omit any field. A field that is missing, or has another type, is
 * decoded as the value in brackets. That value is not encoded, except for flags and numbers.
 */
enum message_kind {
	MESSAGE_TEXT,	 /* [""] NULL is encoded like "". */
	MESSAGE_FLAG,	 /* [false] */
	MESSAGE_NUMBER,	 /* [0] */
	MESSAGE_STRINGS, /* [NULL] a JSON array of strings */
	MESSAGE_MAP,	 /* [NULL] a JSON object whose keys are data, such as the names of labels */
	MESSAGE_NESTED,	 /* [not `present`] another message */
	MESSAGE_LIST,	 /* [no items] several messages of one type */
};

struct message_field {
	const char *name; /* NULL ends the table */
	const char *key;  /* in JSON, if another program has chosen one that differs from `name` */
	enum message_kind kind;
	size_t offset;
	const struct message_type *inner; /* of a nested message or a list */
};

struct message_type {
	size_t size;
	const struct message_field *fields;
};

/* ---- the structs ---- */

#define MESSAGE_C_TEXT	  const char *
#define MESSAGE_C_FLAG	  bool
#define MESSAGE_C_NUMBER  json_int_t
#define MESSAGE_C_STRINGS json_t *
#define MESSAGE_C_MAP	  json_t *
/* clang-format off */
#define MESSAGE(message) \
	extern const struct message_type message_type_##message; \
	struct message##_list { struct message *items; size_t n; }; \
	struct message { \
		bool present; /* It was decoded from an object; false if a node has not answered. */
#define FIELD(message, kind, name, ...) MESSAGE_C_##kind name;
#define NESTED(message, inner, name) struct inner name;
#define LIST(message, inner, name) struct inner##_list name;
#define END };
/* clang-format on */
#include "lib/service/fields.h"
#undef MESSAGE
#undef FIELD
#undef NESTED
#undef LIST
#undef END

/* ---- conversion ---- */

/* Returns the struct for a JSON value, which may be NULL. */
#define message_decode(message, json)                                          \
	(*(struct message *)message_decode_into(&message_type_##message, json, \
						&(struct message){0}))
/* Returns a struct in which every field is missing. */
#define message_empty(message) message_decode(message, NULL)
/* These return a new reference: message_json(unit_change, .alone = true). */
#define message_encode(message, pointer) \
	message_encode_from(&message_type_##message, (const struct message *){pointer})
#define message_json(message, ...) \
	message_encode_from(&message_type_##message, &(struct message){__VA_ARGS__})

/* Fills in and returns `ret`. */
void *message_decode_into(const struct message_type *type, const json_t *json, void *ret);
json_t *message_encode_from(const struct message_type *type, const void *message);

/* ---- values that last until the process exits ---- */

/* Takes ownership of `value`, and returns it. */
json_t *message_keep(json_t *value);
/* Returns a copy of `text`, or "" for NULL. */
const char *message_keep_text(const char *text);
const char *message_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Returns an array that begins with the `n` items, and has room for one more. */
void *message_grow_list(void *items, size_t n, size_t item_size);

/* ---- lists ---- */

/* These work on any struct with `items` and `n`. A list that is appended to starts as {0}. */
#define list_append(list, ...)                                                           \
	((list).items = message_grow_list((list).items, (list).n, sizeof *(list).items), \
	 (list).items[(list).n++] = (__VA_ARGS__))
#define each_item(item, list)                                \
	for (__typeof__(*(list).items) *item = (list).items; \
	     item && item < (list).items + (list).n; item++)

/* ---- arrays of strings ---- */

/* Sets the `const char *text` to each string. Its index is text_i. */
#define each_string(text, array)                                                               \
	for (size_t text##_i = 0; (text = json_string_value(json_array_get(array, text##_i))); \
	     text##_i++)
/* Returns "" if the array has no such string. */
const char *strings_get(const json_t *array, size_t i);
/* Appends a copy of `text`, in which '?' replaces invalid UTF-8. */
void strings_append(json_t *array, const char *text);
/* Likewise, unless the array has that string. */
void strings_add(json_t *array, const char *text);
void strings_add_all(json_t *array, const json_t *others);
/* The result lasts until the process exits. */
const char *strings_join(const json_t *array, const char *between);

#endif
