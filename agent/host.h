/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HOST_H
#define HF_AGENT_HOST_H

/*
 * What the daemon hands to each of its modules. Each keeps a pointer to it, which is good for as
 * long as the agent runs, and whatever else it needs is given to it when it is made. Modules do not
 * know the agent itself: what must go up goes through the calls below, or is a callback of their
 * own.
 */

#include "include/config.h"
#include "include/core.h"
#include "include/event.h"
#include "include/proc.h"

#include <systemd/sd-event.h>

/* Order of service: what keeps the cluster alive first, answers to clients last. */
enum agent_priority {
	AGENT_PRIORITY_TIMER = -30,
	AGENT_PRIORITY_HEARTBEAT = -20,
	AGENT_PRIORITY_STORE = -10,
	AGENT_PRIORITY_NET = -10,
	AGENT_PRIORITY_EXEC = -5,
	AGENT_PRIORITY_SIGNAL = 0,
	AGENT_PRIORITY_STREAM = 10,
	/* the socket's sources have the default, 0, and come after the above by their number */
};

/*
 * The configuration is replaced only at the top of the main loop (loop_reload()), never inside a
 * handler or `turn`. A pointer into it is therefore valid until the handler returns. The previous
 * configuration is freed at once, so whatever is needed for longer must be copied.
 */
struct daemon_context {
	struct config *config; /* in force */
	const char *config_text;      /* `config` as it reads in its file */
	uint8_t self;	       /* this node */
	struct core *core;     /* to be asked; NULL: it has not begun */
	sd_event *event;
	struct proc_jobs *jobs; /* runs programs */
	struct proc_jobs *worker; /* runs what holdfast-work does (agent/work.h) */

	/* Keeps an event, and tells journal, clients and peers of it at the end of the turn. */
	void (*log_event)(struct daemon_context *host, const struct event *event);
	/* Tells of the kept events at once, while there is somebody to write them down. */
	void (*publish_events)(struct daemon_context *host);
	/* Queues an event for the core, which is stepped with it before the loop waits again. The
	 * text is copied; what else the event points to must be there until then. */
	void (*post_event)(struct daemon_context *host, const struct core_event *event);
	/* Handlers that are called by the event loop itself call this after they have posted: it
	 * steps what is queued, unless the turn that they are part of does it anyway. */
	void (*run_iteration)(struct daemon_context *host);
	/* A standing warning, for the status. */
	void (*warn)(struct daemon_context *host, const char *format, ...)
		__attribute__((format(printf, 2, 3)));
};

/* Why holdfastd cannot restart itself now without stopping groups (static text); NULL: it can. */
const char *context_restart_blocker(const struct daemon_context *ctx);

/* An event of this node and about it, to be filled in. */
struct event context_make_event(const struct daemon_context *ctx, enum event_id id);
/* Records one that has only numbers and a text, which is cut where it is too long. */
void context_log_event(struct daemon_context *ctx, enum event_id id, uint64_t arg0, uint64_t arg1, const char *text);

#endif
