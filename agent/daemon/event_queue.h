/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_EVENT_QUEUE_H
#define HF_AGENT_DAEMON_EVENT_QUEUE_H

/* A queue of input events that the core has not processed yet. */

#include "include/config.h"
#include "include/core.h"

/* An event, with a copy of its text. */
struct pending_event {
	struct core_event event;
	char text[EVENT_TEXT_SIZE];
};

/* A ring buffer of pending events. */
struct event_queue {
	struct pending_event *items;
	size_t size, head, n;
};

/*
 * Creates an empty queue with space for all events that can be pending with this configuration.
 * Returns 0 or -ENOMEM.
 */
_must_check_ int event_queue_init(struct event_queue *queue, const struct config *config);
void event_queue_destroy(struct event_queue *queue);

/*
 * Appends `event` to the queue. Its text is copied; the caller keeps ownership of any other data
 * that it points to.
 */
void event_queue_push(struct event_queue *queue, const struct core_event *event);
/*
 * Moves the oldest event from the queue to *ret. Returns false if the queue is empty. The event's
 * text pointer then points into *ret.
 */
bool event_queue_pop(struct event_queue *queue, struct pending_event *ret);

#endif
