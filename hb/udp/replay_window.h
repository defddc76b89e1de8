/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_UDP_REPLAY_WINDOW_H
#define HF_HB_UDP_REPLAY_WINDOW_H

/*
 * Receive windows, which distinguish new datagrams from duplicates and replays, and link
 * statistics. Pure.
 */

#include "include/hb.h"

/* Identifies one datagram of a sender. The parts of a heartbeat share incarnation and sequence. */
struct datagram_id {
	uint64_t incarnation, sequence;
	uint16_t part;
};

/* The newest heartbeat and the parts of it that have arrived. Incarnation 0 means none yet. */
struct rx_position {
	uint64_t incarnation, sequence;
	uint64_t parts[HB_PARTS_MAX / 64];
};

enum rx_order {
	RX_OLDER,     /* belongs to an older heartbeat */
	RX_DUPLICATE, /* this part has already arrived */
	RX_NEW_PART,  /* another part of the newest heartbeat */
	RX_NEWER,     /* belongs to a newer heartbeat */
};

enum rx_order rx_classify_datagram(const struct rx_position *s, const struct datagram_id *id);
/* Records a datagram whose order is RX_NEW_PART or RX_NEWER. */
void rx_record_datagram(struct rx_position *s, const struct datagram_id *id);

/*
 * The window of a single link, on which sequence numbers are consecutive unless datagrams are lost.
 */
#define LINK_WINDOW 16 /* A gap counts as lost after this many further sequence numbers. */

struct link_window {
	struct rx_position newest;
	/* Bit i: sequence newest.sequence - i has arrived, or predates this window. */
	uint32_t seen;
};

enum link_order {
	LINK_REPLAY,	/* An older datagram that has already arrived, or is outside the window. */
	LINK_DUPLICATE, /* A repeated part of the link's newest heartbeat. */
	LINK_REORDERED, /* fills a gap */
	LINK_NEW,
};

/*
 * Records the datagram, and adds to *lost the number of sequences that leave the window without
 * having arrived.
 */
enum link_order link_window_record_datagram(struct link_window *w, const struct datagram_id *id,
					    uint64_t *lost);

/* Event messages are accepted once each, in any order, within a window of 64 sequence numbers. */
struct event_msg_window {
	uint64_t incarnation, newest;
	uint64_t seen;
};

enum rx_order event_window_record_message(struct event_msg_window *w, const struct datagram_id *id);

/* Whether a link loses most of the probes to a peer's kernel, in either direction (rule D10). */
struct probe_loss {
	/* Bit i is set if the probe sent i + 1 before the newest one got no reply. */
	uint8_t missed;
	bool pending; /* The newest probe has no reply yet. */
	bool lossy;
};

/* Notes that a probe is sent. The previous one counts as missed if `pending` is still set. */
void probe_loss_record_send(struct probe_loss *loss);

/* Round-trip times, the newest 128. */
#define RTT_SAMPLES 128

struct rtt {
	ha_time echoed; /* The newest of our timestamps that has yielded a sample. */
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
