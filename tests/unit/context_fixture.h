/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A fake daemon context for testing one module in isolation. Events that the module posts to the
 * core stay in the queue, and events that it logs are recorded.
 */
#ifndef HF_TESTS_UNIT_CONTEXT_FIXTURE_H
#define HF_TESTS_UNIT_CONTEXT_FIXTURE_H

#include "agent/daemon/context.h"
#include "agent/daemon/event_queue.h"
#include "tests/unit/test.h"

#define LOGGED_EVENTS_MAX 16

struct context_fixture {
	struct daemon_context host; /* Must be first: the callbacks cast it to the fixture. */
	struct event_queue queue;
	struct event events[LOGGED_EVENTS_MAX];
	unsigned int n_events;
};

static void fixture_log_event(struct daemon_context *host, const struct event *event)
{
	struct context_fixture *fixture = (struct context_fixture *)host;

	if (fixture->n_events < LOGGED_EVENTS_MAX)
		fixture->events[fixture->n_events++] = *event;
}

static void fixture_post_event(struct daemon_context *host, const struct core_event *event)
{
	event_queue_push(&((struct context_fixture *)host)->queue, event);
}

static void fixture_noop(struct daemon_context *host)
{
	(void)host; /* The fixture has no core that could process events. */
}

/* Initializes the fixture, including an event loop and the helper process that starts programs. */
static void context_fixture_init(struct context_fixture *fixture, struct config *config)
{
	struct daemon_context *host = &fixture->host;

	host->config = config;
	host->log_event = fixture_log_event;
	host->post_event = fixture_post_event;
	host->run_iteration = host->publish_events = fixture_noop;
	assert_int_equal(event_queue_init(&fixture->queue, config), 0);
	assert_true(sd_event_new(&host->event) >= 0);
	assert_int_equal(proc_jobs_new(host->event, 0, NULL, &host->jobs), 0);
}

static void context_fixture_done(struct context_fixture *fixture)
{
	(void)proc_jobs_free(fixture->host.jobs);
	(void)core_free(fixture->host.core);
	sd_event_unref(fixture->host.event);
	event_queue_destroy(&fixture->queue);
}

#endif
