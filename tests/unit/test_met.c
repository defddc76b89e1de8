/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/met.h"
#include "tests/unit/test.h"

#define LIFE 3

static struct met met;
static uint64_t number;

static struct event_record happens(enum event_id id, uint8_t node)
{
	struct event_record r = {.event = {.id = (uint16_t)id, .node = node},
				 .origin_number = ++number,
				 .origin_incarnation = LIFE};

	met_note(&met, &r.event, r.origin_number);
	return r;
}

static int begin(void **state)
{
	(void)state;
	met = (struct met){0};
	return 0;
}

TEST(what_each_sees_is_kept, begin)
{
	struct event_record heard = happens(EVENT_NODE_HEARD, 4), up = happens(EVENT_LINK_UP, 4),
			    kernel = happens(EVENT_KERNEL_UP, 4),
			    view = happens(EVENT_VIEW_INSTALLED, NODE_NONE),
			    started = happens(EVENT_AGENT_STARTED, 4);

	assert_true(met_keeps(&met, &heard, LIFE));
	assert_true(met_keeps(&met, &up, LIFE));
	assert_true(met_keeps(&met, &kernel, LIFE));
	assert_false(met_keeps(&met, &view, LIFE));
	assert_false(met_keeps(&met, &started, LIFE));
}

TEST(a_return_is_told, begin)
{
	struct event_record first = happens(EVENT_NODE_HEARD, 4),
			    silent = happens(EVENT_NODE_SILENT, 4),
			    again = happens(EVENT_NODE_HEARD, 4),
			    other = happens(EVENT_NODE_HEARD, 5);

	assert_true(met_keeps(&met, &first, LIFE));
	assert_false(met_keeps(&met, &silent, LIFE));
	assert_false(met_keeps(&met, &again, LIFE));
	assert_true(met_keeps(&met, &other, LIFE));
}

TEST(a_former_life_is_told, begin)
{
	struct event_record former = happens(EVENT_NODE_HEARD, 4);

	assert_false(met_keeps(&met, &former, LIFE + 1));
}
