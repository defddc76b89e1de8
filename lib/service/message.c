/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Converts the messages of fields.h from and to JSON. */
#include "lib/service/message.h"

#include <err.h>
#include <string.h>
#include <sysexits.h>

/* clang-format off */
#define MESSAGE(message) \
	const struct message_type message_type_##message = { \
		sizeof(struct message), (const struct message_field[]){
#define ENTRY(message, member, ...) \
	{.name = #member, .offset = offsetof(struct message, member), __VA_ARGS__},
#define FIELD(message, type, member, ...) \
	ENTRY(message, member, .kind = MESSAGE_##type, __VA_ARGS__)
#define NESTED(message, type, member) \
	ENTRY(message, member, .kind = MESSAGE_NESTED, .inner = &message_type_##type)
#define LIST(message, type, member) \
	ENTRY(message, member, .kind = MESSAGE_LIST, .inner = &message_type_##type)
#define END {.name = NULL}}};
/* clang-format on */
#include "lib/service/fields.h"

/* Every struct NAME_list has this layout. */
struct any_list {
	char *items;
	size_t n;
};

static void require_memory(bool allocated)
{
	if (!allocated)
		errx(EX_OSERR, "cannot allocate memory");
}

/* ---- values that last until the process exits ---- */

static void *allocate_kept(size_t n, size_t item_size)
{
	static struct block {
		struct block *next;
		max_align_t data[];
	} * blocks;
	struct block *block = calloc(1, sizeof *block + n * item_size);

	require_memory(block);
	block->next = blocks;
	blocks = block;
	return block->data;
}

json_t *message_keep(json_t *value)
{
	require_memory(value);
	*(json_t **)allocate_kept(1, sizeof(json_t *)) = value;
	return value;
}

const char *message_keep_text(const char *text)
{
	if (!text)
		return "";
	return memcpy(allocate_kept(strlen(text) + 1, 1), text, strlen(text));
}

const char *message_format(const char *format, ...)
{
	_cleanup_free_ char *text = NULL;
	va_list args;
	int r;

	va_start(args, format);
	r = vasprintf(&text, format, args);
	va_end(args);
	require_memory(r >= 0);
	return message_keep_text(text);
}

/* The capacity of a list is its length, rounded up to a power of two. */
void *message_grow_list(void *items, size_t n, size_t item_size)
{
	if (n == 0)
		return allocate_kept(1, item_size);
	if (n & (n - 1))
		return items;
	return memcpy(allocate_kept(2 * n, item_size), items, n * item_size);
}

/* ---- conversion; no message contains itself, so the recursion is bounded ---- */

/* NOLINTBEGIN(misc-no-recursion) */

static void decode_list(const struct message_type *type, const json_t *array, void *ret)
{
	struct any_list list = {0};

	for (; list.n < json_array_size(array); list.n++) {
		list.items = message_grow_list(list.items, list.n, type->size);
		(void)message_decode_into(type, json_array_get(array, list.n),
					  list.items + list.n * type->size);
	}
	memcpy(ret, &list, sizeof list);
}

static void decode_field(const struct message_field *field, json_t *value, void *ret)
{
	switch (field->kind) {
	case MESSAGE_TEXT:
		*(const char **)ret = json_string_value(value) ?: "";
		break;
	case MESSAGE_FLAG:
		*(bool *)ret = json_is_true(value);
		break;
	case MESSAGE_NUMBER:
		*(json_int_t *)ret = json_integer_value(value);
		break;
	case MESSAGE_STRINGS:
		*(json_t **)ret = json_is_array(value) ? value : NULL;
		break;
	case MESSAGE_MAP:
		*(json_t **)ret = json_is_object(value) ? value : NULL;
		break;
	case MESSAGE_NESTED:
		(void)message_decode_into(field->inner, value, ret);
		break;
	case MESSAGE_LIST:
		decode_list(field->inner, value, ret);
		break;
	}
}

void *message_decode_into(const struct message_type *type, const json_t *json, void *ret)
{
	*(bool *)ret = json_is_object(json); /* `present` is the first member. */
	for (const struct message_field *f = type->fields; f->name; f++)
		decode_field(f, json_object_get(json, f->key ?: f->name), (char *)ret + f->offset);
	return ret;
}

static json_t *encode_list(const struct message_type *type, const struct any_list *list)
{
	json_t *array = json_array();

	for (size_t i = 0; i < list->n; i++) {
		json_t *item = message_encode_from(type, list->items + i * type->size);

		require_memory(json_array_append_new(array, item) == 0);
	}
	return array;
}

/* Returns JSON null for a field that is left out, and NULL if memory has run out. */
static json_t *encode_field(const struct message_field *field, const void *at)
{
	struct any_list list;
	const char *text;

	switch (field->kind) {
	case MESSAGE_TEXT:
		text = *(const char *const *)at;
		return text && *text ? status_string_to_json(text) : json_null();
	case MESSAGE_FLAG:
		return json_boolean(*(const bool *)at);
	case MESSAGE_NUMBER:
		return json_integer(*(const json_int_t *)at);
	case MESSAGE_STRINGS:
	case MESSAGE_MAP:
		return json_incref(*(json_t *const *)at) ?: json_null();
	case MESSAGE_NESTED:
		return *(const bool *)at ? message_encode_from(field->inner, at) : json_null();
	case MESSAGE_LIST:
	default:
		memcpy(&list, at, sizeof list);
		return list.n ? encode_list(field->inner, &list) : json_null();
	}
}

json_t *message_encode_from(const struct message_type *type, const void *message)
{
	json_t *json = json_object();

	require_memory(json);
	for (const struct message_field *f = type->fields; f->name; f++) {
		json_t *value = encode_field(f, (const char *)message + f->offset);

		if (!json_is_null(value))
			require_memory(json_object_set_new(json, f->key ?: f->name, value) == 0);
	}
	return json;
}

/* NOLINTEND(misc-no-recursion) */

/* ---- arrays of strings ---- */

const char *strings_get(const json_t *array, size_t i)
{
	return json_string_value(json_array_get(array, i)) ?: "";
}

void strings_append(json_t *array, const char *text)
{
	require_memory(json_array_append_new(array, status_string_to_json(text)) == 0);
}

void strings_add(json_t *array, const char *text)
{
	if (!string_array_contains(array, text))
		strings_append(array, text);
}

void strings_add_all(json_t *array, const json_t *others)
{
	const char *text;

	each_string (text, others)
		strings_add(array, text);
}

const char *strings_join(const json_t *array, const char *between)
{
	const char *joined = "", *text;

	each_string (text, array)
		joined = message_format("%s%s%s", joined, text_i ? between : "", text);
	return joined;
}
