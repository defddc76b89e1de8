/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fills the periods for which this node has no records from the history of a peer. */
#include "agent/manager/report/history.h"

#include "include/status.h"
#include "lib/util/utf8.h"

#include <stdlib.h>
#include <string.h>

struct import {
	struct history *history;
	const json_t *reply;
	int64_t shift_us; /* converts the peer's wall clock to that of this node */
	int64_t from_us, to_us;
};

static int64_t get_number(const json_t *object, const char *name)
{
	json_int_t number = field_get_int(object, name);

	return number > 0 && number <= HISTORY_NUMBER_MAX ? number : 0;
}

static int64_t get_time(const struct import *import, const json_t *object, const char *name)
{
	int64_t us = get_number(object, name) + import->shift_us;

	return us > 0 ? us : 1;
}

/* Converts an Interruption or a BlindSpot. Returns false if it lies outside the period. */
static bool convert_entry(const struct import *import, const json_t *json,
			  struct history_entry *ret)
{
	const json_t *resource;
	size_t n = 0;

	*ret = (struct history_entry){.planned = field_get_bool(json, "planned"),
				      .start_us = get_time(import, json, "started_wall_us"),
				      .unnoticed_us = get_number(json, "unnoticed_us"),
				      .unconfirmed_us = get_number(json, "unconfirmed_us")};
	ret->end_us = ret->start_us + get_number(json, "length_us");
	while (ret->kind < HISTORY_KIND_COUNT_ &&
	       !field_equals(json, "kind", history_kind_name(ret->kind)))
		ret->kind++;
	if (ret->kind == HISTORY_KIND_COUNT_ || ret->end_us > HISTORY_NUMBER_MAX ||
	    ret->start_us >= import->to_us || ret->end_us <= import->from_us)
		return false;
	if (ret->start_us < import->from_us)
		ret->start_us = import->from_us;
	if (ret->kind == HISTORY_NO_RECORDS && ret->end_us > import->to_us)
		ret->end_us = import->to_us;
	utf8_format(ret->group, sizeof ret->group, "%s", field_get_string(json, "group"));
	utf8_format(ret->from, sizeof ret->from, "%s", field_get_string(json, "from"));
	utf8_format(ret->to, sizeof ret->to, "%s", field_get_string(json, "to"));
	utf8_format(ret->cause, sizeof ret->cause, "%s", field_get_string(json, "cause"));
	field_each (resource, json, "resources") {
		utf8_format(ret->resources + n, sizeof ret->resources - n, "%s%s", n ? " " : "",
			    json_string_value(resource) ?: "");
		n = strlen(ret->resources);
		if (n + NAME_SIZE >= sizeof ret->resources)
			break;
	}
	return true;
}

/*
 * Copies the peer's entries of the period, or none if they do not fit. An entry that has not ended
 * would stay incomplete, so the import must then be repeated later.
 */
static bool copy_period(const struct import *import)
{
	static const char *const lists[] = {"interruptions", "blind_spots"};
	struct history *h = import->history;
	struct history_entry entry;
	size_t n = h->n_entries;
	const json_t *json;

	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		field_each (json, import->reply, lists[i]) {
			if (!convert_entry(import, json, &entry))
				continue;
			if (field_get_bool(json, "ongoing") || n == HISTORY_ENTRIES_MAX)
				return false;
			h->entries[n++] = entry;
		}
	h->n_entries = n;
	return true;
}

static bool copy_earlier_records(struct import *import)
{
	struct history *h = import->history;
	const json_t *group;

	import->from_us = get_time(import, import->reply, "records_since_wall_us");
	import->to_us = h->since_us;
	if (import->from_us >= import->to_us)
		return true;
	if (!copy_period(import))
		return false;
	h->since_us = import->from_us;
	for (size_t i = 0; i < h->n_groups; i++) {
		int64_t first_us;

		group = field_find_by_name(import->reply, "groups", h->groups[i].name);
		first_us = get_time(import, import->reply, "until_wall_us") -
			   get_number(group, "recorded_us");
		if (group && first_us > 0 && first_us < import->to_us)
			h->groups[i].first_us = first_us;
	}
	return true;
}

static int compare_ends(const void *a, const void *b)
{
	const struct history_entry *x = a, *y = b;

	return (x->end_us > y->end_us) - (x->end_us < y->end_us);
}

bool history_import(struct history *history, const json_t *reply, int64_t now_us)
{
	struct import import = {.history = history,
				.reply = reply,
				.shift_us = now_us - get_number(reply, "until_wall_us")};
	int64_t peer_since_us = get_time(&import, reply, "records_since_wall_us");
	bool is_complete = true;

	if (!get_number(reply, "records_since_wall_us") || !get_number(reply, "until_wall_us"))
		return true;
	/* If the peer lacks a part of the period too, its own blind spot is copied. */
	for (size_t i = history->n_entries; i-- > 0;) {
		struct history_entry *hole = &history->entries[i];

		if (hole->kind != HISTORY_NO_RECORDS || hole->start_us < peer_since_us)
			continue;
		import.from_us = hole->start_us;
		import.to_us = hole->end_us;
		if (copy_period(&import))
			*hole = history->entries[--history->n_entries];
		else
			is_complete = false;
	}
	is_complete &= copy_earlier_records(&import);
	qsort(history->entries, history->n_entries, sizeof *history->entries, compare_ends);
	return is_complete;
}
