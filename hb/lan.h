/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_LAN_H
#define HF_HB_LAN_H

/*
 * Inside of the LAN path. One socket a link, bound to our address of that link; peers are known
 * by their address on it. See hb/lan_receive.c for the way of a datagram.
 */

#include "hb/internal.h"
#include "hb/window.h"
#include "include/kernel.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <time.h>

#define BATCH 32 /* datagrams of one system call */

union lan_address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
	struct sockaddr_storage storage;
};

/* A datagram that waits to be handed out. */
struct lan_slot {
	struct lan_slot *next;
	uint16_t n;
	uint8_t link;
	uint8_t key; /* index of the key that signed it */
	uint8_t data[HB_DATAGRAM_MAX];
};

struct lan_queue {
	struct lan_slot *head, *tail;
};

/* One link to one peer. */
struct lan_path {
	union lan_address address;
	socklen_t address_bytes; /* 0: the peer has no such link */
	struct link_window window;
	ha_time arrived; /* the newest beat by this link */
	bool lull;	 /* that beat offered a lull: the next need not come soon (K20) */
	struct rtt rtt;
	struct hb_link_stats stats;
	/* The kernel path: stamps of the newest probe sent, and of the newest one answered. */
	ha_time probed, answered;
	struct probe_loss loss;
	struct probe_answer answer; /* newest; to be handed out if `answers` of the peer says so */
};

/* Of the vector of which a part 0 came: later parts may leave out what it says of each peer. */
struct lan_full {
	uint64_t incarnation, sequence;
	ha_time stamp;
};

struct lan_peer {
	/* Moved by vectors that echo our incarnation only. */
	struct sending newest;
	ha_time newest_stamp; /* on the peer's clock */
	uint64_t twin;	      /* an incarnation that two lives of it have; 0: none */
	struct blob_window blobs;
	struct lan_full full;	/* the newest that came */
	struct peer_entry echo; /* what it said of us */
	struct lan_full given;	/* the newest that was handed out */
	struct peer_entry entries[NODES_MAX];

	struct lan_queue fresh; /* parts of the newest vector, to be handed out */
	struct lan_slot *last;	/* the newest datagram that was fresh; NULL: none yet */
	uint8_t repeated;	/* links that delivered nothing newer: hand out `last` */
	uint8_t answers;	/* links with an answer of its kernel to be handed out */

	/* The newest vector that does not echo our incarnation, and when one may be handed out. */
	struct lan_slot *unverified;
	struct datagram_id unverified_id;
	ha_time unverified_arrived, unverified_from;

	uint8_t minor;	       /* the version that it speaks; 0: not heard yet */
	bool knows_newest_key; /* it accepts our first key */
	bool lull;	       /* its newest vector offers a lull */
	ha_time key_told;      /* when it last told which keys it knows; zero: never */

	struct lan_path path[LINKS_MAX];
};

struct lan_link {
	union lan_address address;
	socklen_t address_bytes; /* 0: we have no such link */
	int fd;
	int error;	 /* why it is closed */
	ha_time emptied; /* when nothing waited in it: what came since waited no longer */
	/* Probes that go out with the next datagrams, and to whom. */
	uint8_t probe[NODES_MAX][HB_PROBE_BYTES];
	node_mask probing;
};

/* Where recvmmsg() puts datagrams. Filled in once, since it is large and mostly one comes. */
struct lan_inbox {
	struct mmsghdr message[BATCH];
	struct iovec iov[BATCH];
	union lan_address source[BATCH];
	_Alignas(struct cmsghdr) uint8_t control[BATCH][CMSG_SPACE(sizeof(struct timespec))];
	uint8_t data[BATCH][HB_DATAGRAM_MAX];
};

struct hb_lan {
	struct hb_limits limits;
	uint8_t self;
	uint8_t n_links;
	uint64_t timeout_us, late_us;
	struct hb_keys keys;
	struct hb_probe_keys probe_keys; /* of `keys` */
	uint64_t refused[HB_REFUSAL_COUNT_];
	ha_time stranger_from; /* when the next datagram of a stranger is looked at */
	int icmp_fd[2];	       /* of IPv4 and IPv6; -1: not open */
	struct lan_link link[LINKS_MAX];

	/* sending */
	uint64_t incarnation; /* of the newest vector that was sent; 0: none */
	uint64_t safety_hash; /* likewise */
	uint64_t blob_sequence;
	struct hb_teller teller;
	uint8_t out[HB_DATAGRAM_MAX];

	/* receiving */
	bool handing_out;
	uint8_t first_link;    /* where the next drain starts */
	struct lan_slot *free; /* slots in no queue */
	unsigned int n_free;
	struct lan_slot *handed; /* the one that the caller is looking at */
	struct lan_queue blobs;
	struct vector_rows rows;
	struct hb_decoded decoded;
	struct lan_inbox in;
	struct lan_slot *slots; /* the memory of all of them */

	struct lan_peer peer[]; /* limits.n_nodes; our own one stays empty */
};

/* ---- hb/lan_receive.c ---- */

/* Makes place i ready for the next datagram. */
void lan_inbox_clear(struct lan_inbox *in, unsigned int i);

/* ---- hb/lan_probe.c ---- */

/* When and by which link a datagram came. */
struct lan_arrival {
	const uint8_t *data;
	size_t n;
	uint8_t link;
	ha_time at;  /* when the kernel took it in */
	ha_time now; /* when we look at it */
};

/* From the address of `node` on that link. */
enum hb_refusal lan_take_answer(struct hb_lan *lan, uint8_t node, const struct lan_arrival *a);
/* The next answer that waits: true and *ret. */
bool lan_next_answer(struct hb_lan *lan, struct hb_lan_message *ret);

/* ---- hb/lan.c ---- */

/* A host of which the kernel says that it takes nothing on this port. */
struct lan_closed {
	uint16_t port;
	bool firewall; /* a firewall forbids it; else nobody listens */
};
/* Whether `from` says so of itself by ICMP; `data` is as a raw socket gives it. Pure. */
bool lan_parse_closed(const uint8_t *data, size_t n, const union lan_address *from,
		      struct lan_closed *ret);

/* Chooses the key that `lan` signs with. */
void lan_choose_key(struct hb_lan *lan, ha_time now);

#endif
