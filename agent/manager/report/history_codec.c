/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Converts the history to and from JSON. A field that is missing is empty, and an unknown one is
 * ignored, so that neighbouring versions can read each other's file.
 */
#include "agent/manager/report/history.h"

#include "include/status.h"

#include <errno.h>
#include <string.h>

enum field_type { TYPE_NUMBER, TYPE_FLAG, TYPE_TEXT, TYPE_KIND };

struct field {
	const char *name;
	enum field_type type;
	size_t offset, size;
};

/* clang-format off */
#define FIELD(object, type, name) \
	{#name, TYPE_##type, offsetof(struct object, name), sizeof((struct object *)0)->name}

static const struct field entry_fields[] = {
	FIELD(history_entry, KIND, kind),
	FIELD(history_entry, FLAG, planned),
	FIELD(history_entry, TEXT, group),
	FIELD(history_entry, TEXT, resources),
	FIELD(history_entry, TEXT, from),
	FIELD(history_entry, TEXT, to),
	FIELD(history_entry, TEXT, cause),
	FIELD(history_entry, NUMBER, start_us),
	FIELD(history_entry, NUMBER, end_us),
	FIELD(history_entry, NUMBER, unnoticed_us),
	FIELD(history_entry, NUMBER, unconfirmed_us),
	FIELD(history_entry, NUMBER, first_number),
	FIELD(history_entry, NUMBER, last_number),
	FIELD(history_entry, NUMBER, number),
	{0},
}, group_fields[] = {
	FIELD(history_group, TEXT, name),
	FIELD(history_group, TEXT, owner),
	FIELD(history_group, FLAG, online),
	FIELD(history_group, FLAG, is_new),
	FIELD(history_group, FLAG, is_stopping),
	FIELD(history_group, FLAG, blocked),
	FIELD(history_group, TEXT, recovering),
	FIELD(history_group, TEXT, stopped),
	FIELD(history_group, TEXT, failing),
	FIELD(history_group, TEXT, cut_off),
	FIELD(history_group, NUMBER, first_us),
	FIELD(history_group, NUMBER, served_us),
	FIELD(history_group, NUMBER, maintenance_us),
	FIELD(history_group, NUMBER, link_unknown_us),
	{0},
}, node_fields[] = {
	FIELD(history_node, TEXT, name),
	FIELD(history_node, NUMBER, incarnation),
	FIELD(history_node, NUMBER, origin_number),
	FIELD(history_node, NUMBER, heard_us),
	FIELD(history_node, NUMBER, started_us),
	FIELD(history_node, NUMBER, watched_us),
	FIELD(history_node, NUMBER, silent_us),
	FIELD(history_node, NUMBER, unnoticed_us),
	FIELD(history_node, NUMBER, lease_lost_us),
	FIELD(history_node, FLAG, stopped),
	{0},
}, history_fields[] = {
	FIELD(history, NUMBER, since_us),
	FIELD(history, NUMBER, now_us),
	FIELD(history, NUMBER, folded_number),
	FIELD(history, NUMBER, complete_us),
	FIELD(history, NUMBER, maintenance_us),
	FIELD(history, FLAG, has_asked_peers),
	{0},
};
/* clang-format on */

static json_t *encode_value(const struct field *field, const void *value)
{
	switch (field->type) {
	case TYPE_NUMBER:
		return json_integer(*(const int64_t *)value);
	case TYPE_FLAG:
		return json_boolean(*(const bool *)value);
	case TYPE_KIND:
		return json_string(history_kind_name(*(const uint8_t *)value));
	case TYPE_TEXT:
	default:
		return status_string_to_json(value);
	}
}

static json_t *encode_object(const struct field *fields, const void *object)
{
	json_auto_t *json = json_object();

	for (const struct field *field = fields; field->name; field++)
		if (json_object_set_new(json, field->name,
					encode_value(field, (const char *)object + field->offset)) <
		    0)
			return NULL;
	return json_incref(json);
}

json_t *history_encode(const struct history *history)
{
	json_auto_t *json = encode_object(history_fields, history);
	json_auto_t *nodes = json_array(), *groups = json_array(), *entries = json_array();
	int r = 0;

	for (size_t i = 0; i < history->n_nodes; i++)
		r |= json_array_append_new(nodes, encode_object(node_fields, &history->nodes[i]));
	for (size_t i = 0; i < history->n_groups; i++) {
		json_t *group = encode_object(group_fields, &history->groups[i]);

		r |= json_object_set_new(group, "open",
					 encode_object(entry_fields, &history->groups[i].open));
		r |= json_array_append_new(groups, group);
	}
	for (size_t i = 0; i < history->n_entries; i++)
		r |= json_array_append_new(entries,
					   encode_object(entry_fields, &history->entries[i]));
	r |= json_object_set(json, "nodes", nodes);
	r |= json_object_set(json, "groups", groups);
	r |= json_object_set(json, "entries", entries);
	return r ? NULL : json_incref(json);
}

static bool decode_value(const struct field *field, const json_t *json, void *ret)
{
	json_int_t number = json_integer_value(json);
	const char *text = json_string_value(json);

	switch (field->type) {
	case TYPE_NUMBER:
		*(int64_t *)ret = number;
		return json_is_integer(json) && number >= 0 && number <= HISTORY_NUMBER_MAX;
	case TYPE_FLAG:
		*(bool *)ret = json_is_true(json);
		return json_is_boolean(json);
	case TYPE_KIND:
		for (uint8_t kind = 0; text && kind < HISTORY_KIND_COUNT_; kind++)
			if (strcmp(text, history_kind_name(kind)) == 0) {
				*(uint8_t *)ret = kind;
				return true;
			}
		return false;
	case TYPE_TEXT:
	default:
		if (!text || strlen(text) >= field->size)
			return false;
		memcpy(ret, text, strlen(text) + 1);
		return true;
	}
}

static bool decode_object(const struct field *fields, const json_t *json, void *ret)
{
	for (const struct field *field = fields; field->name; field++) {
		const json_t *value = json_object_get(json, field->name);

		if (value && !decode_value(field, value, (char *)ret + field->offset))
			return false;
	}
	return json_is_object(json);
}

int history_decode(const json_t *json, struct history *ret)
{
	const json_t *item;

	ret->n_nodes = json_array_size(field_get_array(json, "nodes"));
	ret->n_groups = json_array_size(field_get_array(json, "groups"));
	ret->n_entries = json_array_size(field_get_array(json, "entries"));
	if (!decode_object(history_fields, json, ret) ||
	    ret->n_nodes > sizeof ret->nodes / sizeof *ret->nodes ||
	    ret->n_groups > sizeof ret->groups / sizeof *ret->groups ||
	    ret->n_entries > HISTORY_ENTRIES_MAX)
		return -EBADMSG;
	field_each (item, json, "nodes")
		if (!decode_object(node_fields, item, &ret->nodes[item_i]))
			return -EBADMSG;
	field_each (item, json, "groups")
		if (!decode_object(group_fields, item, &ret->groups[item_i]) ||
		    !decode_object(entry_fields, json_object_get(item, "open"),
				   &ret->groups[item_i].open))
			return -EBADMSG;
	field_each (item, json, "entries")
		if (!decode_object(entry_fields, item, &ret->entries[item_i]))
			return -EBADMSG;
	return 0;
}
