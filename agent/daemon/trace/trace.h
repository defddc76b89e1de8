/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_TRACE_TRACE_H
#define HF_AGENT_DAEMON_TRACE_TRACE_H

/*
 * Records all inputs of the core: its configuration, the state on disk, and every event with its
 * time. The simulator replays a trace, so a failure in production becomes a test.
 * docs/design/trace.md describes the format.
 */

#include "include/core.h"
#include "include/hb.h"
#include "lib/util/cleanup.h"

struct trace;

struct trace_start {
	struct core_config config;
	bool has_durable;
	struct durable_state durable;
	bool orphans[RESOURCES_MAX];
	ha_time now;
};

/* Creates the trace file, replacing an existing one. Returns 0 or -errno. */
_must_check_ int trace_new(const char *path, const struct trace_start *start, struct trace **ret);
/* Records an event. The first write error is logged, and ends the recording. */
void trace_record_event(struct trace *trace, ha_time now, const struct core_event *event);
/* Records a call of core_build_heartbeat() at `now`. */
void trace_record_heartbeat_sent(struct trace *trace, ha_time now);
/* Records a call of core_reconfigure() with `config`. */
void trace_record_reconfigure(struct trace *trace, ha_time now, const struct core_config *config);
struct trace *trace_free(struct trace *trace);

/* Returns the address of the event's text pointer, or NULL if events of this type have no text. */
const char **trace_event_text_field(struct core_event *event);

#endif
