/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests that events store the names of the objects that they refer to, so that a configuration
 * change does not alter past events.
 */
#include "lib/status/event_names.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <string.h>

/* Generates names such as "n3", padded to `length` characters. */
struct namer {
	size_t length;
	char name[NAME_SIZE];
};

static const char *generate_name(void *userdata, enum event_name_kind kind, uint16_t index)
{
	static const uint16_t ends[] = {
		0, NODES_MAX, GROUPS_MAX, RESOURCES_MAX, MONITORS_MAX, VOLUMES_MAX};
	struct namer *namer = userdata;
	int n = index < ends[kind] ? snprintf(namer->name, NAME_SIZE, "%c%u", " ngrmv"[kind], index)
				   : -1;

	for (; n > 0 && (size_t)n < namer->length; n++)
		namer->name[n] = 'x';
	if (n > 0)
		namer->name[n] = '\0';
	return n > 0 ? namer->name : NULL;
}

static struct event_record make_record_with_names(const struct event *event, size_t length)
{
	struct namer namer = {.length = length};
	struct event_record record = {.event = *event};

	event_names_store(&record,
			  &(struct event_names){.name = generate_name, .userdata = &namer});
	return record;
}

static void check_message(const struct event_record *record, const char *message)
{
	const struct event_names names = event_names_from_record(record);
	char text[512];

	assert_string_equal(event_format_message(&record->event, &names, text, sizeof text),
			    message);
}

static const struct event restart = {.id = EVENT_MONITOR_RESTART,
				     .origin = NODES_MAX - 1,
				     .node = NODES_MAX - 1,
				     .group = GROUPS_MAX - 1,
				     .resource = RESOURCES_MAX - 1,
				     .arg = {MONITORS_MAX - 1, 1, 3}};

static const struct event members = {.id = EVENT_VIEW_INSTALLED,
				     .node = 1,
				     .group = UINT16_MAX,
				     .resource = UINT16_MAX,
				     .arg = {0xffffffff, 0x3}};

/*
 * An event record stores the name of every object that its message can mention. A list of names is
 * truncated if it does not fit.
 */
TEST(names_are_stored_in_record)
{
	struct event_record record = make_record_with_names(&restart, 0);
	struct event_names names = event_names_from_record(&record);
	char text[512];

	assert_int_equal(event_monitor_arg_position(&restart), 0);
	assert_int_equal(event_monitor_arg_position(&members), -1);
	check_message(&record,
		      "monitor m511 is restarting resource r511 of group g127 on n31, restart 1 "
		      "of 3");
	assert_null(event_resolve_object_name(&names, NAMED_NODE, 1));
	assert_null(event_resolve_object_name(&names, NAMED_NODE, NODE_NONE));
	assert_null(event_resolve_object_name(&names, NAMED_GROUP, UINT16_MAX));
	record = make_record_with_names(&restart, NAME_SIZE - 1);
	names = event_names_from_record(&record);
	(void)event_format_message(&record.event, &names, text, sizeof text);
	assert_null(strchr(text, '#'));
	record = make_record_with_names(&members, 18);
	names = event_names_from_record(&record);
	(void)event_format_message(&record.event, &names, text, sizeof text);
	assert_null(strchr(text, '#'));
	assert_non_null(strstr(text, " more have joined the cluster, which now consists of "
				     "n0xxxxxxxxxxxxxxxx, "));
}

/* Records read from disk or received from another node can contain arbitrary bytes. */
TEST(corrupt_names_stay_terminated)
{
	struct event_record record = make_record_with_names(&restart, 0);

	for (int byte = 0; byte < 256; byte++) {
		for (size_t end = 0; end <= sizeof record.names; end++) {
			const struct event_names names = event_names_from_record(&record);

			memset(record.names, byte, end);
			for (uint8_t i = 0; i < NODES_MAX; i++) {
				const char *found =
					event_resolve_object_name(&names, NAMED_NODE, i);

				assert_true(!found || memchr(found, 0, sizeof record.names));
			}
		}
		record = make_record_with_names(&restart, 0);
	}
}

/* Simulates a node that numbers its objects in reverse and has no monitors. */
static uint16_t find_reversed_index(void *userdata, enum event_name_kind kind, const char *name,
				    uint16_t index)
{
	(void)userdata;
	assert_int_equal(name[0], " ngrm"[kind]);
	return kind == NAMED_MONITOR ? UINT16_MAX : 1000 - index;
}

TEST(indices_are_translated_by_name)
{
	struct event_record record = make_record_with_names(&restart, 0);

	event_names_remap_indexes(&record, find_reversed_index, NULL);
	assert_int_equal(record.event.group, 1000 - (GROUPS_MAX - 1));
	assert_int_equal(record.event.resource, 1000 - (RESOURCES_MAX - 1));
	assert_int_equal(record.event.node, (uint8_t)(1000 - (NODES_MAX - 1)));
	assert_int_equal(record.event.arg[0], UINT16_MAX);
	assert_int_equal(record.event.arg[1], 1);
	record = make_record_with_names(&members, 0);
	event_names_remap_indexes(&record, find_reversed_index, NULL);
	assert_int_equal(record.event.group, UINT16_MAX);
	assert_int_equal(record.event.arg[0], 0xffffffff);
}

static uint16_t find_next_index(void *, enum event_name_kind, const char *, uint16_t index)
{
	return index + 1;
}

static const char *generate_previous_name(void *userdata, enum event_name_kind kind, uint16_t index)
{
	return index ? generate_name(userdata, kind, index - 1) : NULL;
}

/* The reader's configuration has one more object of each kind, at the beginning of the list. */
TEST(every_message_survives_translation)
{
	const struct event_info *info;
	struct namer namer = {0};
	const struct event_names shifted = {.name = generate_previous_name, .userdata = &namer};

	for (size_t i = 0; (info = event_info_by_index(i)); i++) {
		const struct event event = {.id = info->id, .arg = {1, 1, 1, 1}};
		const struct event_record original = make_record_with_names(&event, 0);
		struct event_record record = original;
		char text[512];

		/* Sets of nodes are not translated. */
		if (strstr(info->message, "nodes}"))
			continue;
		event_names_remap_indexes(&record, find_next_index, NULL);
		check_message(&original,
			      event_format_message(&record.event, &shifted, text, sizeof text));
	}
}

TEST(translation_keeps_quantities)
{
	const struct event event = {.id = EVENT_FILL_LEVEL, .arg = {5ULL << 30, 8ULL << 30}};
	struct event_record record = make_record_with_names(&event, 0);

	event_names_remap_indexes(&record, find_next_index, NULL);
	assert_memory_equal(record.event.arg, event.arg, sizeof event.arg);
}
