/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the daemon hands to a module, for tests of one alone: what it posts waits in the queue, and
 * what it says is kept. */
#ifndef HF_TESTS_UNIT_HOST_WORLD_H
#define HF_TESTS_UNIT_HOST_WORLD_H

#include "agent/host.h"
#include "agent/queue.h"
#include "tests/unit/test.h"

#define SAID_MAX 16

struct host_world {
	struct host host; /* first: it is found by this */
	struct queue queue;
	struct event said[SAID_MAX];
	unsigned int n_said;
};

static void world_record(struct host *host, const struct event *event)
{
	struct host_world *world = (struct host_world *)host;

	if (world->n_said < SAID_MAX)
		world->said[world->n_said++] = *event;
}

static void world_post(struct host *host, const struct core_event *event)
{
	queue_add(&((struct host_world *)host)->queue, event);
}

static void world_stays(struct host *host)
{
	(void)host; /* nothing is stepped */
}

/* With a loop, and the process that starts programs. */
static void world_begin(struct host_world *world, struct config *config)
{
	struct host *host = &world->host;

	host->config = config;
	host->record = world_record;
	host->post = world_post;
	host->turn = host->publish = world_stays;
	assert_int_equal(queue_init(&world->queue, config), 0);
	assert_true(sd_event_new(&host->event) >= 0);
	assert_int_equal(proc_jobs_new(host->event, 0, NULL, &host->jobs), 0);
}

static void world_end(struct host_world *world)
{
	(void)proc_jobs_free(world->host.jobs);
	(void)core_free(world->host.core);
	sd_event_unref(world->host.event);
	queue_done(&world->queue);
}

#endif
