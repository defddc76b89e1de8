/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_CONTEXT_H
#define HF_AGENT_DAEMON_CONTEXT_H

/*
 * The context that the daemon passes to each of its modules. A module keeps the pointer, which is
 * valid for as long as the daemon runs, and receives its other dependencies when it is created.
 * Modules cannot see `struct agent`: they call the daemon through the functions below, or through
 * callbacks of their own.
 */

#include "include/config.h"
#include "include/core.h"
#include "include/event.h"
#include "include/proc.h"

#include <systemd/sd-event.h>

/* Priorities of event sources: work that keeps the cluster alive comes first, clients last. */
enum agent_priority {
	AGENT_PRIORITY_TIMER = -30,
	AGENT_PRIORITY_HEARTBEAT = -20,
	AGENT_PRIORITY_STORE = -10,
	AGENT_PRIORITY_NET = -10,
	AGENT_PRIORITY_EXEC = -5,
	AGENT_PRIORITY_SIGNAL = 0,
	AGENT_PRIORITY_STREAM = 10,
	/* The event sources of the API socket use sd-event's default priority, 0. */
};

/*
 * The configuration is replaced only at the top of the main loop (loop_reload_if_due()), never
 * inside a handler or `run_iteration`. A pointer into it is therefore valid until the handler
 * returns. The previous configuration is freed at once, so data that is needed for longer must be
 * copied.
 */
struct daemon_context {
	struct config *config;	 /* the active configuration */
	const char *config_text; /* the source text of `config` */
	uint8_t self;		 /* index of this node */
	struct core *core;	 /* for queries; NULL until the core exists */
	uint16_t timeout_ratio;	 /* for ha_time_scale() */
	sd_event *event;
	struct proc_jobs *jobs;	  /* runs external programs */
	struct proc_jobs *worker; /* runs jobs in holdfast-work (include/ipc/worker.h) */

	/*
	 * Stores an event. The journal, clients and peers receive it at the end of the loop
	 * iteration.
	 */
	void (*log_event)(struct daemon_context *host, const struct event *event);
	/* Publishes the stored events immediately, for example before the daemon exits. */
	void (*publish_events)(struct daemon_context *host);
	/*
	 * Queues an event for the core, which processes it before the loop waits again. The event's
	 * text is copied; any other data that it points to must stay valid until then.
	 */
	void (*post_event)(struct daemon_context *host, const struct core_event *event);
	/*
	 * Processes the queued events. If a loop iteration is already in progress, the events are
	 * left to that iteration. Handlers that sd-event calls directly must call this after
	 * posting an event.
	 */
	void (*run_iteration)(struct daemon_context *host);
	/* Adds a permanent warning to the status. */
	void (*warn)(struct daemon_context *host, const char *format, ...)
		__attribute__((format(printf, 2, 3)));
};

/*
 * Returns why holdfastd cannot restart itself now without stopping groups (a static string), or
 * NULL if it can.
 */
const char *context_restart_blocker(const struct daemon_context *ctx);

/* Returns an event that originates from and is about this node. The caller fills in the rest. */
struct event context_make_event(const struct daemon_context *ctx, enum event_id id);
/* Logs an event about this node with two numeric arguments and a text. A long text is truncated. */
void context_log_event(struct daemon_context *ctx, enum event_id id, uint64_t arg0, uint64_t arg1,
		       const char *text);

/* Returns the links on which heartbeats pass to and from `peer`, one bit for each. */
uint8_t context_get_working_links(const struct daemon_context *ctx, uint8_t peer);
/*
 * Returns the links to `peer` whose heartbeats have timed out while those on another link arrive,
 * and which connections should therefore avoid (U59). `previous` is the last result, or 0.
 */
uint8_t context_find_dead_links(const struct daemon_context *ctx, uint8_t peer, uint8_t previous,
				ha_time now);

#endif
