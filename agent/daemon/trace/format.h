/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_TRACE_FORMAT_H
#define HF_AGENT_DAEMON_TRACE_FORMAT_H

/*
 * The trace format (docs/design/trace.md). Writer and reader share one description of each entry
 * (lib/util/codec.h).
 */

#include "agent/daemon/trace/trace.h"
#include "include/witness.h"
#include "lib/util/codec.h"

#define TRACE_MAGIC	   "HFtraceR"
#define TRACE_HEADER_BYTES 5 /* an entry's header: its kind and the length of its body */
/* maximum entry size; the largest configuration needs 110 KiB */
#define TRACE_ENTRY_MAX (160 * 1024)

enum trace_kind { TRACE_KIND_CONFIG = 1, TRACE_KIND_DURABLE, TRACE_KIND_EVENT, TRACE_KIND_SENT };

/*
 * Context for encoding and decoding events, and storage for the data that decoded events point to.
 */
struct trace_scratch {
	struct hb_limits limits; /* object counts of the newest configuration */
	struct heartbeat_records rows;
	struct heartbeat vector;
	char text[UINT8_MAX + 1];
	struct qdisk_heartbeat beats[NODES_MAX];
	struct durable_state durable; /* another node's state, as read from the quorum disk */
	struct witness_snapshot snapshot;
};

/* Encodes or decodes a configuration and `orphans`, one flag per resource. Sets *ret_limits. */
void trace_serialize_config(struct codec *c, struct core_config *config, bool *orphans,
			    struct hb_limits *ret_limits);
void trace_serialize_durable_state(struct codec *c, struct durable_state *durable);
/* Encodes or decodes an event's type and all its fields. */
void trace_serialize_event(struct codec *c, struct trace_scratch *scratch,
			   struct core_event *event);

#endif
