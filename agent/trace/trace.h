/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_TRACE_TRACE_H
#define HF_AGENT_TRACE_TRACE_H

/*
 * A recording of all that a core was given: configuration, what was on disk, and every event with
 * its time. The simulator replays it, so a failure in the field becomes a test. The format is
 * in docs/trace.md.
 */

#include "include/core.h"
#include "include/hb.h"
#include "util/cleanup.h"

struct trace;

struct trace_start {
	struct core_config config;
	bool has_durable;
	struct durable_state durable;
	bool orphans[RESOURCES_MAX];
	ha_time now;
};

/* Creates the file, replacing an older one. -errno. */
_must_check_ int trace_new(const char *path, const struct trace_start *start, struct trace **ret);
/* After the first write error nothing more is written: that is logged once. */
void trace_record_event(struct trace *trace, ha_time now, const struct core_event *event);
/* core_vector() is called, with that time. */
void trace_record_heartbeat_sent(struct trace *trace, ha_time now);
/* From here on core_reconfigure() with this configuration. */
void trace_record_reconfigure(struct trace *trace, ha_time now, const struct core_config *config);
struct trace *trace_free(struct trace *trace);

/* Where an event points to its text; NULL: events of this type have none. */
const char **trace_event_text_field(struct core_event *event);

#endif
