/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What nodes said of obstacles and failures, to be shown and told to who asks for what they bar. */
#include "agent/machine/obstacle.h"

#include <string.h>

/* OBSTACLE_WORDS_MAX: there is none. */
static size_t find_word(const struct obstacles *o, uint16_t group, uint8_t node)
{
	size_t i = 0;

	while (i < OBSTACLE_WORDS_MAX &&
	       !(o->words[i].text[0] && o->words[i].group == group && o->words[i].node == node))
		i++;
	return i;
}

static size_t free_word(const struct obstacles *o)
{
	size_t i = 0;

	while (i < OBSTACLE_WORDS_MAX && o->words[i].text[0])
		i++;
	return i;
}

void obstacles_note(struct obstacles *o, const struct event *event)
{
	bool failure =
		event->id == EVENT_RESOURCE_START_FAILED || event->id == EVENT_RESOURCE_STOP_FAILED;
	bool begins =
		failure || event->id == EVENT_GROUP_OBSTACLE || event->id == EVENT_DISK_IN_USE;
	uint8_t node =
		failure || event->id == EVENT_GROUP_ONLINE ? (uint8_t)NODE_NONE : event->node;
	struct obstacle_word *word;
	size_t i;

	if (!begins && event->id != EVENT_GROUP_CLEAR && event->id != EVENT_DISK_FREE &&
	    event->id != EVENT_GROUP_ONLINE)
		return;
	i = find_word(o, event->group, node);
	if (i == OBSTACLE_WORDS_MAX && begins)
		i = free_word(o);
	if (i == OBSTACLE_WORDS_MAX)
		return;
	word = &o->words[i];
	*word = (struct obstacle_word){.group = event->group, .node = node};
	if (begins)
		memcpy(word->text, event->text, sizeof word->text);
}
