/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "report/names.h"

#include <string.h>

/*
 * record->names: for each name two bytes, with its kind in the upper four bits and its index in the
 * others, then the name and a zero; after the last one zeros.
 */
#define HEAD	  2
#define INDEX_MAX 0xfff

/* 0: there is nothing with such an index. */
static uint16_t head_of(enum names_kind kind, uint16_t index)
{
	return index <= INDEX_MAX ? (uint16_t)((unsigned int)kind << 12 | index) : 0;
}

/* The end of those that are kept, or the name that is looked for; NULL: what is there makes no
 * sense. */
static const uint8_t *find(const struct event_record *record, uint16_t head)
{
	const uint8_t *at = record->names, *end = at + sizeof record->names;

	while (end - at > HEAD && (at[0] || at[1])) {
		const uint8_t *zero = memchr(at + HEAD, 0, (size_t)(end - at) - HEAD);

		if (!zero)
			return NULL;
		if (at[0] == head >> 8 && at[1] == (head & 0xff))
			return at;
		at = zero + 1;
	}
	return at;
}

static const char *name_of(const struct event_record *record, enum names_kind kind, uint16_t index)
{
	const uint8_t *end = record->names + sizeof record->names;
	const uint8_t *at = find(record, head_of(kind, index));

	return at && end - at > HEAD && (at[0] || at[1]) ? (const char *)at + HEAD : NULL;
}

/* ---- those that are kept ---- */

static const char *kept(void *record, enum names_kind kind, uint16_t index)
{
	return name_of(record, kind, index);
}

struct event_names names_kept(const struct event_record *record)
{
	return (struct event_names){
		.name = kept, .userdata = (void *)(uintptr_t)record, /* only read */
	};
}

/* ---- keeping them ---- */

struct keeper {
	struct event_record *record;
	const struct event_names *names;
};

static const char *keep(void *userdata, enum names_kind kind, uint16_t index)
{
	const struct keeper *k = userdata;
	const char *name = event_name(k->names, kind, index);
	uint8_t *end = k->record->names + sizeof k->record->names;
	uint16_t head = head_of(kind, index);
	uint8_t *at = (uint8_t *)(uintptr_t)find(k->record, head);
	size_t size = name ? strlen(name) + 1 : 0;

	if (!head || !size || name_of(k->record, kind, index) || (size_t)(end - at) < HEAD + size)
		return name;
	at[0] = (uint8_t)(head >> 8);
	at[1] = (uint8_t)head;
	memcpy(at + HEAD, name, size);
	return name;
}

void names_keep(struct event_record *record, const struct event_names *names)
{
	struct keeper keeper = {.record = record, .names = names};
	const struct event_names asked = {.name = keep, .userdata = &keeper};
	const struct event *event = &record->event;
	char message[512];

	memset(record->names, 0, sizeof record->names);
	(void)keep(&keeper, NAMED_NODE, event->origin);
	(void)keep(&keeper, NAMED_NODE, event->node);
	(void)keep(&keeper, NAMED_GROUP, event->group);
	(void)keep(&keeper, NAMED_RESOURCE, event->resource);
	(void)keep(&keeper, NAMED_MONITOR, event_monitor(event));
	/* What its message asks for, lists last. */
	(void)event_format(event, &asked, message, sizeof message);
}

/* ---- as somebody else counts ---- */

struct finder {
	const struct event_record *record;
	names_find *find;
	void *userdata;
};

static uint16_t found(const struct finder *f, enum names_kind kind, uint64_t index)
{
	const char *name = index < UINT16_MAX ? name_of(f->record, kind, (uint16_t)index) : NULL;

	return name ? f->find(f->userdata, kind, name, (uint16_t)index) : (uint16_t)index;
}

void names_translate(struct event_record *record, names_find *find_index, void *userdata)
{
	const struct finder f = {record, find_index, userdata};
	struct event *event = &record->event;
	int monitor = event_monitor_arg(event);

	event->origin = (uint8_t)found(&f, NAMED_NODE, event->origin);
	event->node = (uint8_t)found(&f, NAMED_NODE, event->node);
	event->group = found(&f, NAMED_GROUP, event->group);
	event->resource = found(&f, NAMED_RESOURCE, event->resource);
	if (event->id == EVENT_GROUP_PLACED)
		event->arg[1] = found(&f, NAMED_NODE, event->arg[1]);
	if (monitor >= 0)
		event->arg[monitor] = found(&f, NAMED_MONITOR, event->arg[monitor]);
	if (event_is_of_volume(event))
		event->arg[0] = found(&f, NAMED_VOLUME, event->arg[0]);
}

static uint16_t find_now(void *userdata, enum names_kind kind, const char *name, uint16_t index)
{
	static const enum config_section sections[] = {
		[NAMED_NODE] = CONFIG_NODE,	    [NAMED_GROUP] = CONFIG_GROUP,
		[NAMED_RESOURCE] = CONFIG_RESOURCE, [NAMED_MONITOR] = CONFIG_MONITOR,
		[NAMED_VOLUME] = CONFIG_VOLUME,
	};
	const char *same =
		config_object(userdata, sections[kind], index); /* begins with its name */
	int r = same && strcmp(same, name) == 0 ? index
						: config_find(userdata, sections[kind], name);

	return r < 0 ? UINT16_MAX : (uint16_t)r; /* of a node: NODE_NONE */
}

struct event names_now(const struct event_record *record, const struct config *config)
{
	struct event_record now = *record;

	names_translate(&now, find_now, (void *)(uintptr_t)config); /* only read */
	return now.event;
}
