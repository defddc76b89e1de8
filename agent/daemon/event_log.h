/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_EVENT_LOG_H
#define HF_AGENT_DAEMON_EVENT_LOG_H

/* The event log: stores events, and publishes them to the journal, clients and peers. */

#include "agent/daemon/context.h"
#include "lib/util/notify.h"
#include "agent/peer/event_filter.h"
#include "agent/peer/event_sync.h"
#include "include/store.h"
#include "include/hb.h"

struct event_log {
	struct daemon_context *ctx;
	struct store *store;
	struct notify *notify;
	struct hb_udp *lan;
	struct event_sync *sync;    /* replicates events to the peers */
	struct event_filter filter; /* selects local events that are not replicated */
	uint64_t local_number;	    /* origin_number of the newest local event */
	uint64_t incarnation;	    /* this node's incarnation, stamped on new events */
	uint64_t published;	    /* number of the last published record */
	unsigned long long dropped; /* events that the journal did not accept */
	int64_t wall_ahead_us;	    /* wall clock minus boot clock at the last check */
};

/* Initializes the log. The caller has set all pointers except `sync`. Returns 0 or -errno. */
_must_check_ int event_log_init(struct event_log *records);
/*
 * Starts a new incarnation. Skips ahead, so that event numbers of incarnations that this node has
 * no record of are not reused.
 */
void event_log_set_incarnation(struct event_log *records, uint64_t incarnation);
void event_log_append(struct event_log *records, const struct event *event);
/*
 * Publishes the records added since the last call. Local ones go to the journal and the peers; all
 * are passed to `on_record`. Returns true if there were any.
 */
bool event_log_publish(struct event_log *records, ha_time now,
		       void (*on_record)(const struct event_record *record, void *userdata),
		       void *userdata);
void event_log_housekeeping(struct event_log *records);

#endif
