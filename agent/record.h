/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RECORD_H
#define HF_AGENT_RECORD_H

/* Events: where they are kept, and who is told of them. */

#include "agent/host.h"
#include "util/notify.h"
#include "agent/peers/met.h"
#include "agent/peers/replicate.h"
#include "include/store.h"
#include "include/hb.h"

struct event_log {
	struct daemon_context *ctx;
	struct store *store;
	struct notify *notify;
	struct hb_udp *lan;
	struct event_sync *sync; /* copies for the peers */
	struct event_filter filter;		     /* which of ours stay here */
	uint64_t local_number;	     /* origin_number of the newest own event */
	uint64_t incarnation;	     /* of this node when it happened */
	uint64_t published;	     /* number up to which records were published */
	unsigned long long dropped;  /* that the journal did not take */
	int64_t wall_ahead_us;	     /* of the boot-time clock, when it was last looked at */
};

/* The pointers but `replicate` are given. -errno. */
_must_check_ int event_log_init(struct event_log *records);
/* Numbers of events of a life that this node does not remember are not used again. */
void event_log_set_incarnation(struct event_log *records, uint64_t incarnation);
void event_log_append(struct event_log *records, const struct event *event);
/* Tells the journal and the peers of what is new since the last call, and each record, of whatever
 * node, to `heard`. True: there was one. */
bool event_log_publish(struct event_log *records, ha_time now,
		    void (*on_record)(const struct event_record *record, void *userdata),
		    void *userdata);
void event_log_housekeeping(struct event_log *records);

#endif
