/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Writes traces. docs/design/trace.md describes the format. */
#include "agent/daemon/trace/trace.h"

#include "agent/daemon/trace/format.h"
#include "lib/util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct trace {
	FILE *file;
	bool failed;
	struct trace_scratch scratch;
	uint8_t entry[TRACE_ENTRY_MAX];
};

/* Starts an entry with a timestamp. write_trace_entry() completes it. */
static struct codec begin_trace_entry(struct trace *trace, ha_time now)
{
	struct codec w = codec_writer(trace->entry, sizeof trace->entry);

	codec_u64(&w, &now.us);
	return w;
}

static void write_trace_entry(struct trace *trace, enum trace_kind kind, const struct codec *body)
{
	uint8_t header[TRACE_HEADER_BYTES] = {0};
	struct codec w = codec_writer(header, sizeof header);
	size_t n = (size_t)(body->at - trace->entry);

	if (trace->failed)
		return;
	codec_put_u8(&w, (uint8_t)kind);
	codec_put_u32(&w, (uint32_t)n);
	if (!body->failed && fwrite(header, 1, sizeof header, trace->file) == sizeof header &&
	    fwrite(trace->entry, 1, n, trace->file) == n)
		return;
	trace->failed = true;
	log_err("cannot continue the trace: %s", body->failed ? "entry too long" : strerror(errno));
}

static void write_config_entry(struct trace *trace, ha_time now, const struct core_config *config,
			       const bool *orphans)
{
	struct codec w = begin_trace_entry(trace, now);

	trace_serialize_config(&w, codec_unconst(config), codec_unconst(orphans),
			       &trace->scratch.limits);
	write_trace_entry(trace, TRACE_KIND_CONFIG, &w);
}

static void write_initial_state(struct trace *trace, const struct trace_start *start)
{
	struct codec w;

	write_config_entry(trace, start->now, &start->config, start->orphans);
	if (!start->has_durable)
		return;
	w = codec_writer(trace->entry, sizeof trace->entry);
	trace_serialize_durable_state(&w, codec_unconst(&start->durable));
	write_trace_entry(trace, TRACE_KIND_DURABLE, &w);
}

int trace_new(const char *path, const struct trace_start *start, struct trace **ret)
{
	struct trace *trace = calloc(1, sizeof *trace);

	if (!trace)
		return -ENOMEM;
	trace->file = fopen(path, "we");
	if (!trace->file) {
		int r = -errno;

		free(trace);
		return r;
	}
	trace->failed = fputs(TRACE_MAGIC, trace->file) < 0;
	write_initial_state(trace, start);
	*ret = trace;
	return 0;
}

void trace_record_event(struct trace *trace, ha_time now, const struct core_event *event)
{
	struct codec w = begin_trace_entry(trace, now);

	trace_serialize_event(&w, &trace->scratch, codec_unconst(event));
	write_trace_entry(trace, TRACE_KIND_EVENT, &w);
}

void trace_record_heartbeat_sent(struct trace *trace, ha_time now)
{
	const struct codec w = begin_trace_entry(trace, now);

	write_trace_entry(trace, TRACE_KIND_SENT, &w);
}

void trace_record_reconfigure(struct trace *trace, ha_time now, const struct core_config *config)
{
	static const bool none[RESOURCES_MAX];

	write_config_entry(trace, now, config, none);
}

struct trace *trace_free(struct trace *trace)
{
	if (!trace)
		return NULL;
	if (fclose(trace->file) != 0 && !trace->failed)
		log_err("cannot finish writing the trace file: %s", strerror(errno));
	free(trace);
	return NULL;
}
