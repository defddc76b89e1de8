/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_QUEUE_H
#define HF_AGENT_QUEUE_H

/* Events that wait for the core's next step. */

#include "include/config.h"
#include "include/core.h"

/* An event, with the text that it points to. */
struct pending_event {
	struct core_event event;
	char text[EVENT_TEXT_SIZE];
};

/* A ring. */
struct event_queue {
	struct pending_event *items;
	size_t size, head, n;
};

/* Empty, with room for all that can wait with this configuration. -ENOMEM. */
_must_check_ int event_queue_init(struct event_queue *queue, const struct config *config);
void event_queue_destroy(struct event_queue *queue);

/* The text is copied; what else it points to stays the caller's. */
void event_queue_push(struct event_queue *queue, const struct core_event *event);
/* False: it is empty. *ret points to itself. */
bool event_queue_pop(struct event_queue *queue, struct pending_event *ret);

#endif
