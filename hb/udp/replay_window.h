/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_UDP_REPLAY_WINDOW_H
#define HF_HB_UDP_REPLAY_WINDOW_H

/*
 * Receive windows, which distinguish new datagrams from duplicates and replays, and link
 * statistics. These functions perform no I/O.
 */

#include "include/hb.h"

/*
 * Identifies one datagram of a sender. A large heartbeat is split into several datagrams, called
 * parts, which share the incarnation and the sequence number.
 */
struct datagram_id {
	uint64_t incarnation, sequence;
	uint16_t part;
};

/*
 * Identifies a sender's newest heartbeat, and records which of its datagrams (parts) have arrived.
 * An incarnation of 0 means that none has arrived yet.
 */
struct rx_position {
	uint64_t incarnation, sequence;
	uint64_t parts[HB_PARTS_MAX / 64];
};

enum rx_order {
	RX_OLDER,     /* The datagram belongs to a heartbeat older than the newest one. */
	RX_DUPLICATE, /* This datagram of the newest heartbeat has already arrived. */
	RX_NEW_PART,  /* The datagram is a further part of the newest heartbeat. */
	RX_NEWER,     /* The datagram belongs to a heartbeat newer than any received so far. */
};

enum rx_order rx_classify_datagram(const struct rx_position *s, const struct datagram_id *id);
/*
 * Records the arrival of a datagram that rx_classify_datagram() has classified as RX_NEW_PART or
 * RX_NEWER.
 */
void rx_record_datagram(struct rx_position *s, const struct datagram_id *id);

/* A missing heartbeat counts as lost once the sequence number has advanced by this much. */
#define LINK_WINDOW 16

/*
 * The receive window for one link to one peer. On a single link, heartbeat sequence numbers are
 * consecutive unless datagrams are lost.
 */
struct link_window {
	struct rx_position newest;
	/*
	 * Bit i is set if the heartbeat with sequence number newest.sequence - i has arrived, or
	 * was sent before the window started.
	 */
	uint32_t seen;
};

enum link_order {
	/*
	 * The datagram is from an older heartbeat that has already arrived or is too old for the
	 * window.
	 */
	LINK_REPLAY,
	LINK_DUPLICATE, /* The datagram repeats a part of the newest heartbeat on this link. */
	LINK_REORDERED, /* The datagram is from an older heartbeat that was still missing. */
	LINK_NEW,
};

/*
 * Records a datagram in the link's window and returns its classification. Adds to *lost the number
 * of heartbeats that drop out of the window without having arrived.
 */
enum link_order link_window_record_datagram(struct link_window *w, const struct datagram_id *id,
					    uint64_t *lost);

/*
 * The receive window for messages that carry event log entries. Each message is accepted once, in
 * any order, within a window of 64 sequence numbers.
 */
struct event_msg_window {
	uint64_t incarnation, newest;
	uint64_t seen;
};

enum rx_order event_window_record_message(struct event_msg_window *w, const struct datagram_id *id);

/*
 * Tracks whether a link loses most of the probes to a peer's kernel, or their replies (rule D10).
 * One probe at a time is the sample. Probes that are sent while its reply is due are not counted.
 */
struct probe_loss {
	/*
	 * A bit mask of the eight samples that preceded the current one, with the most recent in
	 * bit 0. A set bit means that the sample was not answered.
	 */
	uint8_t missed;
	bool pending; /* The current sample has no reply yet. */
	bool lossy;
	ha_time stamp;	 /* of the current sample */
	uint64_t rtt_us; /* of the newest reply */
};

/*
 * Records that a probe is being sent at `stamp`. The current sample counts as missed if it has not
 * been answered for two round trips.
 */
void probe_loss_record_send(struct probe_loss *loss, ha_time stamp);
/* Records that the reply to the probe of `stamp` was read at `now`. */
void probe_loss_record_reply(struct probe_loss *loss, ha_time stamp, ha_time now);

/* The number of most recent round-trip times that are kept for each link. */
#define RTT_SAMPLES 128

struct rtt {
	/* The echoed timestamp from which the last round-trip time was computed. */
	ha_time echoed;
	uint16_t n, next;
	uint32_t us[RTT_SAMPLES];
};

/*
 * Adds a sample from a peer's heartbeat that arrived at `arrival` and echoes our timestamp
 * entry->stamp. Each timestamp yields at most one sample.
 */
void rtt_add_sample(struct rtt *rtt, const struct peer_entry *entry, ha_time arrival);
void rtt_compute_percentiles(const struct rtt *rtt, struct hb_link_stats *ret);

#endif
