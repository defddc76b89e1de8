/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_EVENT_LOG_H
#define HF_AGENT_DAEMON_EVENT_LOG_H

/* The event log: stores events, and publishes them to the journal, clients and peers. */

#include "agent/daemon/context.h"
#include "lib/util/notify.h"
#include "agent/daemon/peer/event_filter.h"
#include "agent/daemon/peer/event_sync.h"
#include "include/store.h"
#include "include/hb.h"

struct event_log {
	struct daemon_context *ctx;
	struct store *store;
	struct notify *notify;
	struct hb_udp *lan;
	struct event_sync *sync;    /* replicates events to the peers */
	struct event_cipher cipher; /* for events that quote a program; the caller sets the keys */
	struct event_filter filter; /* selects local events that are not replicated */
	uint64_t local_number;	    /* origin_number of the newest local event */
	uint64_t incarnation;	    /* this node's incarnation, stamped on new events */
	uint64_t published;	    /* number of the last published event */
	unsigned long long dropped; /* events that the journal did not accept */
	int64_t wall_ahead_us;	    /* wall clock minus boot clock at the last check */
	ha_time message_arrived;    /* of the message that event_log_receive() is handling */
};

/* Initializes the log. The caller has set all pointers except `sync`. Returns 0 or -errno. */
_must_check_ int event_log_init(struct event_log *records);
/*
 * Sets the incarnation that is stamped on new events. Also advances the event number, so that
 * numbers from earlier incarnations are not reused even if this node has lost those events.
 */
void event_log_set_incarnation(struct event_log *records, uint64_t incarnation);
void event_log_append(struct event_log *records, const struct event *event);
/*
 * Publishes the events that were stored since the last call. Local events go to the journal and the
 * peers, and every event is passed to `on_record`. Returns true if there were any.
 */
bool event_log_publish(struct event_log *records, ha_time now,
		       void (*on_record)(const struct event_record *record, void *userdata),
		       void *userdata);
/* Stores the events of a message of type HB_MESSAGE_EVENTS. Returns 0 or -EBADMSG. */
_must_check_ int event_log_receive(struct event_log *records, const struct hb_udp_message *message,
				   ha_time now);
void event_log_housekeeping(struct event_log *records);

#endif
