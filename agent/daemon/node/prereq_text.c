/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Stores each node's messages about unmet prerequisites and failed groups. The messages appear in
 * the status, and in the reply when a command is refused because of such a problem.
 */
#include "agent/daemon/node/prereq.h"

#include <string.h>

/*
 * Returns the index of the message about `group` on `node`, or PREREQ_MESSAGES_MAX if there is
 * none.
 */
static size_t find_prereq_message(const struct prereqs *prereqs, uint16_t group, uint8_t node)
{
	size_t i = 0;

	while (i < PREREQ_MESSAGES_MAX &&
	       !(prereqs->messages[i].text[0] && prereqs->messages[i].group == group &&
		 prereqs->messages[i].node == node))
		i++;
	return i;
}

static size_t find_free_message_slot(const struct prereqs *prereqs)
{
	size_t i = 0;

	while (i < PREREQ_MESSAGES_MAX && prereqs->messages[i].text[0])
		i++;
	return i;
}

void prereq_apply_event(struct prereqs *prereqs, const struct event *event)
{
	bool failure =
		event->id == EVENT_RESOURCE_START_FAILED || event->id == EVENT_RESOURCE_STOP_FAILED;
	bool begins = failure || event->id == EVENT_PREREQUISITE_UNMET ||
		      event->id == EVENT_DISK_IN_USE || event->id == EVENT_LEAK_FOUND;
	uint8_t node =
		failure || event->id == EVENT_GROUP_ONLINE ? (uint8_t)NODE_NONE : event->node;
	struct prereq_message *message;
	size_t i;

	if (event->id == EVENT_LEAK_FOUND || event->id == EVENT_LEAK_ENDED)
		node = PREREQ_MESSAGE_LEAK;
	else if (!begins && event->id != EVENT_PREREQUISITE_MET && event->id != EVENT_DISK_FREE &&
		 event->id != EVENT_GROUP_ONLINE)
		return;
	i = find_prereq_message(prereqs, event->group, node);
	if (i == PREREQ_MESSAGES_MAX && begins)
		i = find_free_message_slot(prereqs);
	if (i == PREREQ_MESSAGES_MAX)
		return;
	message = &prereqs->messages[i];
	*message = (struct prereq_message){
		.group = event->group, .resource = event->resource, .node = node};
	if (begins)
		memcpy(message->text, event->text, sizeof message->text);
}
