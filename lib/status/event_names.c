/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Resolves the object indexes in events to names. */
#include "lib/status/event_names.h"

#include <string.h>

/*
 * Each entry of record->names has a two-byte header, with the kind in the upper four bits and the
 * index in the rest, followed by the NUL-terminated name. Zeros follow the last entry.
 */
#define HEADER_SIZE 2
#define INDEX_MAX   0xfff

/* Returns the two-byte header of a name entry, or 0 if the index is out of range. */
static uint16_t encode_entry_header(enum event_name_kind kind, uint16_t index)
{
	return index <= INDEX_MAX ? (uint16_t)((unsigned int)kind << 12 | index) : 0;
}

/* Returns the matching entry or the end of the list, or NULL if the list is corrupt. */
static const uint8_t *find_name_entry(const struct event_record *record, uint16_t header)
{
	const uint8_t *at = record->names, *end = at + sizeof record->names;

	while (end - at > HEADER_SIZE && (at[0] || at[1])) {
		const uint8_t *zero = memchr(at + HEADER_SIZE, 0, (size_t)(end - at) - HEADER_SIZE);

		if (!zero)
			return NULL;
		if (at[0] == header >> 8 && at[1] == (header & 0xff))
			return at;
		at = zero + 1;
	}
	return at;
}

static const char *get_stored_name(const struct event_record *record, enum event_name_kind kind,
				   uint16_t index)
{
	const uint8_t *end = record->names + sizeof record->names;
	const uint8_t *at = find_name_entry(record, encode_entry_header(kind, index));

	return at && end - at > HEADER_SIZE && (at[0] || at[1]) ? (const char *)at + HEADER_SIZE
								: NULL;
}

/* ---- Reading stored names ---- */

static const char *resolve_stored_name(void *record, enum event_name_kind kind, uint16_t index)
{
	return get_stored_name(record, kind, index);
}

struct event_names event_names_from_record(const struct event_record *record)
{
	return (struct event_names){
		/* Casting away const is safe, because the resolver does not modify the record. */
		.name = resolve_stored_name,
		.userdata = (void *)(uintptr_t)record,
	};
}

/* ---- Storing names ---- */

struct name_writer {
	struct event_record *record;
	const struct event_names *names;
};

static const char *resolve_and_store_name(void *userdata, enum event_name_kind kind, uint16_t index)
{
	const struct name_writer *k = userdata;
	const char *name = event_resolve_object_name(k->names, kind, index);
	uint8_t *end = k->record->names + sizeof k->record->names;
	uint16_t header = encode_entry_header(kind, index);
	uint8_t *at = (uint8_t *)(uintptr_t)find_name_entry(k->record, header);
	size_t size = name ? strlen(name) + 1 : 0;

	if (!header || !size || get_stored_name(k->record, kind, index) ||
	    (size_t)(end - at) < HEADER_SIZE + size)
		return name;
	at[0] = (uint8_t)(header >> 8);
	at[1] = (uint8_t)header;
	memcpy(at + HEADER_SIZE, name, size);
	return name;
}

void event_names_store(struct event_record *record, const struct event_names *names)
{
	struct name_writer writer = {.record = record, .names = names};
	const struct event_names recorder = {.name = resolve_and_store_name, .userdata = &writer};
	const struct event *event = &record->event;
	char message[512];

	memset(record->names, 0, sizeof record->names);
	(void)resolve_and_store_name(&writer, NAMED_NODE, event->origin);
	(void)resolve_and_store_name(&writer, NAMED_NODE, event->node);
	(void)resolve_and_store_name(&writer, NAMED_GROUP, event->group);
	(void)resolve_and_store_name(&writer, NAMED_RESOURCE, event->resource);
	(void)resolve_and_store_name(&writer, NAMED_MONITOR, event_monitor_index(event));
	/*
	 * Format the message only for its side effect: the recorder stores each remaining name that
	 * the message mentions. Lists of nodes are stored last.
	 */
	(void)event_format_message(event, &recorder, message, sizeof message);
}

/* ---- Translating indexes ---- */

struct index_mapper {
	const struct event_record *record;
	event_names_map_fn *find;
	void *userdata;
};

static uint16_t map_index(const struct index_mapper *f, enum event_name_kind kind, uint64_t index)
{
	const char *name =
		index < UINT16_MAX ? get_stored_name(f->record, kind, (uint16_t)index) : NULL;

	return name ? f->find(f->userdata, kind, name, (uint16_t)index) : (uint16_t)index;
}

void event_names_remap_indexes(struct event_record *record, event_names_map_fn *find_index,
			       void *userdata)
{
	const struct index_mapper f = {record, find_index, userdata};
	struct event *event = &record->event;

	event->origin = (uint8_t)map_index(&f, NAMED_NODE, event->origin);
	event->node = (uint8_t)map_index(&f, NAMED_NODE, event->node);
	event->group = map_index(&f, NAMED_GROUP, event->group);
	event->resource = map_index(&f, NAMED_RESOURCE, event->resource);
	for (size_t i = 0; i < sizeof event->arg / sizeof event->arg[0]; i++)
		for (enum event_name_kind kind = NAMED_NODE; kind <= NAMED_VOLUME; kind++)
			if (event_arg_is_index(event, i, kind))
				event->arg[i] = map_index(&f, kind, event->arg[i]);
}

static uint16_t find_index_in_config(void *userdata, enum event_name_kind kind, const char *name,
				     uint16_t index)
{
	static const enum config_section sections[] = {
		[NAMED_NODE] = CONFIG_NODE,	    [NAMED_GROUP] = CONFIG_GROUP,
		[NAMED_RESOURCE] = CONFIG_RESOURCE, [NAMED_MONITOR] = CONFIG_MONITOR,
		[NAMED_VOLUME] = CONFIG_VOLUME,
	};
	/*
	 * Try the same index first. The object can be read as a string, because the name is the
	 * first member of every configuration object.
	 */
	const char *same = config_get_object(userdata, sections[kind], index);
	int r = same && strcmp(same, name) == 0
			? index
			: config_find_object(userdata, sections[kind], name);

	return r < 0 ? UINT16_MAX : (uint16_t)r; /* For a node, this is truncated to NODE_NONE. */
}

struct event event_names_map_to_config(const struct event_record *record,
				       const struct config *config)
{
	struct event_record now = *record;

	/* Casting away const is safe, because the callback does not modify the configuration. */
	event_names_remap_indexes(&now, find_index_in_config, (void *)(uintptr_t)config);
	return now.event;
}
