/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_WINDOW_H
#define HF_HB_WINDOW_H

/* What has been received: tells news from repetitions and replays, and counts gaps. Pure. */

#include "include/hb.h"

/* Names one datagram of a sender. Parts of one vector share incarnation and sequence. */
struct datagram_id {
	uint64_t incarnation, sequence;
	uint16_t part;
};

/* The newest vector and which of its parts came. Incarnation 0: none yet. */
struct rx_position {
	uint64_t incarnation, sequence;
	uint64_t parts[HB_PARTS_MAX / 64];
};

enum rx_order {
	RX_OLDER,  /* of an older vector */
	RX_DUPLICATE, /* this very part came before */
	RX_NEW_PART, /* another part of the newest vector */
	RX_NEWER,  /* of a newer vector */
};

enum rx_order rx_classify_datagram(const struct rx_position *s, const struct datagram_id *id);
/* Notes a datagram whose order is SENDING_PART or SENDING_NEW. */
void rx_record_datagram(struct rx_position *s, const struct datagram_id *id);

/* The same for one link, where numbers follow each other if nothing is lost. */
#define LINK_WINDOW 16 /* numbers after which a gap counts as lost */

struct link_window {
	struct rx_position newest;
	uint32_t seen; /* bit i: number newest.sequence - i came, or was before our time */
};

enum link_order {
	LINK_REPLAY,	/* older than what came, and came already, or too old to tell */
	LINK_DUPLICATE,	/* again a part of the newest vector of this link */
	LINK_REORDERED, /* fills a gap */
	LINK_NEW,
};

/* Notes the datagram and adds numbers that are now given up as lost to *lost. */
enum link_order link_window_record_datagram(struct link_window *w, const struct datagram_id *id,
				 uint64_t *lost);

/* Blobs: each once, in any order, within 64 numbers. */
struct event_msg_window {
	uint64_t incarnation, newest;
	uint64_t seen;
};

enum rx_order event_window_record_message(struct event_msg_window *w, const struct datagram_id *id);

/* Whether a link loses most of the probes to a peer's kernel, in either direction (rule D10). */
struct probe_loss {
	uint8_t missed; /* bit i: the probe sent i + 1 before the newest one got no answer */
	bool pending;	/* the newest probe has no answer yet */
	bool lossy;
};

/* Notes that a probe is sent. The previous one counts as missed if `pending` is still set. */
void probe_loss_record_send(struct probe_loss *loss);

/* Round-trip times, the newest 128. */
#define RTT_SAMPLES 128

struct rtt {
	ha_time echoed; /* our newest stamp that gave a sample */
	uint16_t n, next;
	uint32_t us[RTT_SAMPLES];
};

/* The vector that arrived at `arrival` is the answer of `entry`'s owner to our beat of
 * entry->stamp. One sample a stamp. */
void rtt_add_sample(struct rtt *rtt, const struct peer_entry *entry, ha_time arrival);
void rtt_compute_percentiles(const struct rtt *rtt, struct hb_link_stats *ret);

#endif
