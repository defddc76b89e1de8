/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Events keep the names of what they speak of, whatever the configuration says later. */
#include "report/names.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <string.h>

/* "n3" and its like, as long as is asked for. */
struct namer {
	size_t length;
	char name[NAME_SIZE];
};

static const char *name(void *userdata, enum names_kind kind, uint16_t index)
{
	static const uint16_t ends[] = {0, NODES_MAX, GROUPS_MAX, RESOURCES_MAX, MONITORS_MAX};
	struct namer *namer = userdata;
	int n = index < ends[kind] ? snprintf(namer->name, NAME_SIZE, "%c%u", " ngrm"[kind], index)
				   : -1;

	for (; n > 0 && (size_t)n < namer->length; n++)
		namer->name[n] = 'x';
	if (n > 0)
		namer->name[n] = '\0';
	return n > 0 ? namer->name : NULL;
}

static struct event_record keep(const struct event *event, size_t length)
{
	struct namer namer = {.length = length};
	struct event_record record = {.event = *event};

	names_keep(&record, &(struct event_names){.name = name, .userdata = &namer});
	return record;
}

static void check_message(const struct event_record *record, const char *message)
{
	const struct event_names names = names_kept(record);
	char text[512];

	assert_string_equal(event_format(&record->event, &names, text, sizeof text), message);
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

/* All that a message can name, and lists as far as there is room. */
TEST(kept)
{
	struct event_record record = keep(&restart, 0);
	struct event_names names = names_kept(&record);
	char text[512];

	assert_int_equal(event_monitor_arg(&restart), 0);
	assert_int_equal(event_monitor_arg(&members), -1);
	check_message(&record,
		      "monitor m511 restarts resource r511 of group g127 on n31, restart 1 of 3");
	assert_null(event_name(&names, NAMED_NODE, 1));
	assert_null(event_name(&names, NAMED_NODE, NODE_NONE));
	assert_null(event_name(&names, NAMED_GROUP, UINT16_MAX));
	record = keep(&restart, NAME_SIZE - 1);
	names = names_kept(&record);
	(void)event_format(&record.event, &names, text, sizeof text);
	assert_null(strchr(text, '#'));
	record = keep(&members, 18);
	names = names_kept(&record);
	(void)event_format(&record.event, &names, text, sizeof text);
	assert_null(strchr(text, '#'));
	assert_non_null(strstr(text, " more have joined the cluster, which now consists of "
				     "n0xxxxxxxxxxxxxxxx, "));
}

/* From the disk or another node may come anything. */
TEST(nonsense)
{
	struct event_record record = keep(&restart, 0);

	for (int byte = 0; byte < 256; byte++) {
		for (size_t end = 0; end <= sizeof record.names; end++) {
			const struct event_names names = names_kept(&record);

			memset(record.names, byte, end);
			for (uint8_t i = 0; i < NODES_MAX; i++) {
				const char *found = event_name(&names, NAMED_NODE, i);

				assert_true(!found || memchr(found, 0, sizeof record.names));
			}
		}
		record = keep(&restart, 0);
	}
}

/* Another node counts from the other end, and knows no monitor. */
static uint16_t find(void *userdata, enum names_kind kind, const char *name, uint16_t index)
{
	(void)userdata;
	assert_int_equal(name[0], " ngrm"[kind]);
	return kind == NAMED_MONITOR ? UINT16_MAX : 1000 - index;
}

TEST(translated)
{
	struct event_record record = keep(&restart, 0);

	names_translate(&record, find, NULL);
	assert_int_equal(record.event.group, 1000 - (GROUPS_MAX - 1));
	assert_int_equal(record.event.resource, 1000 - (RESOURCES_MAX - 1));
	assert_int_equal(record.event.node, (uint8_t)(1000 - (NODES_MAX - 1)));
	assert_int_equal(record.event.arg[0], UINT16_MAX);
	assert_int_equal(record.event.arg[1], 1);
	record = keep(&members, 0);
	names_translate(&record, find, NULL);
	assert_int_equal(record.event.group, UINT16_MAX);
	assert_int_equal(record.event.arg[0], 0xffffffff);
}
