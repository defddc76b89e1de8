/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A queue of input events that the core has not processed yet. */
#include "agent/daemon/event_queue.h"

#include "agent/daemon/trace/trace.h"
#include "include/ipc/monitor.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/*
 * Queue slots in addition to the slots for configured objects. Each resource may have one result
 * and one loss pending, and each monitor one script result. The extra slots cover fencing, powering
 * on and checking each node, and one batch of monitor results.
 */
#define QUEUE_EXTRA (64 + MONITOR_RESULTS_MAX + 6 * NODES_MAX)

int event_queue_init(struct event_queue *queue, const struct config *config)
{
	size_t size = 2 * (size_t)config->n_resources + config->n_monitors + config->n_groups +
		      QUEUE_EXTRA;

	*queue = (struct event_queue){.items = calloc(size, sizeof *queue->items), .size = size};
	return queue->items ? 0 : -ENOMEM;
}

void event_queue_destroy(struct event_queue *queue)
{
	free(queue->items);
	*queue = (struct event_queue){0};
}

/* Copies the event's text into the item and points the event at the copy. */
static void copy_event_text(struct pending_event *item)
{
	const char **text = trace_event_text_field(&item->event);

	if (!text || !*text)
		return;
	if (*text != item->text)
		(void)strncpy(item->text, *text, sizeof item->text - 1);
	item->text[sizeof item->text - 1] = '\0';
	*text = item->text;
}

void event_queue_push(struct event_queue *queue, const struct core_event *event)
{
	struct pending_event *item = &queue->items[(queue->head + queue->n) % queue->size];

	/*
	 * The queue cannot overflow: its length is bounded by the core's outstanding operations and
	 * the commands in progress.
	 */
	assert(queue->n < queue->size);
	assert(event->type != CORE_EVENT_HEARTBEAT);
	item->event = *event;
	copy_event_text(item);
	queue->n++;
}

bool event_queue_pop(struct event_queue *queue, struct pending_event *ret)
{
	if (!queue->n)
		return false;
	/* Copy the event, because processing it may reuse the slot. */
	ret->event = queue->items[queue->head].event;
	copy_event_text(ret);
	queue->head = (queue->head + 1) % queue->size;
	queue->n--;
	return true;
}
