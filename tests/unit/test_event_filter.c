/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests which events about first contact with a peer stay local instead of being replicated. */
#include "agent/daemon/peer/event_filter.h"
#include "tests/unit/test.h"

#define INCARNATION 3

static struct event_filter met;
static uint64_t number;

static struct event_record record_event(enum event_id id, uint8_t node)
{
	struct event_record r = {.event = {.id = (uint16_t)id, .node = node},
				 .origin_number = ++number,
				 .origin_incarnation = INCARNATION};

	event_filter_record(&met, &r.event, r.origin_number);
	return r;
}

static int setup(void **state)
{
	(void)state;
	met = (struct event_filter){0};
	return 0;
}

TEST(first_contact_events_stay_local, setup)
{
	struct event_record heard = record_event(EVENT_NODE_REACHABLE, 4),
			    up = record_event(EVENT_LINK_UP, 4),
			    kernel = record_event(EVENT_RESPONDER_UP, 4),
			    view = record_event(EVENT_VIEW_INSTALLED, NODE_NONE),
			    started = record_event(EVENT_AGENT_STARTED, 4);

	assert_true(event_filter_is_local_only(&met, &heard, INCARNATION));
	assert_true(event_filter_is_local_only(&met, &up, INCARNATION));
	assert_true(event_filter_is_local_only(&met, &kernel, INCARNATION));
	assert_false(event_filter_is_local_only(&met, &view, INCARNATION));
	assert_false(event_filter_is_local_only(&met, &started, INCARNATION));
}

TEST(reconnect_events_are_replicated, setup)
{
	struct event_record first = record_event(EVENT_NODE_REACHABLE, 4),
			    silent = record_event(EVENT_NODE_UNREACHABLE, 4),
			    again = record_event(EVENT_NODE_REACHABLE, 4),
			    other = record_event(EVENT_NODE_REACHABLE, 5);

	assert_true(event_filter_is_local_only(&met, &first, INCARNATION));
	assert_false(event_filter_is_local_only(&met, &silent, INCARNATION));
	assert_false(event_filter_is_local_only(&met, &again, INCARNATION));
	assert_true(event_filter_is_local_only(&met, &other, INCARNATION));
}

TEST(old_incarnation_is_replicated, setup)
{
	struct event_record old = record_event(EVENT_NODE_REACHABLE, 4);

	assert_false(event_filter_is_local_only(&met, &old, INCARNATION + 1));
}
