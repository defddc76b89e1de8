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

#define RX_BATCH 32 /* datagrams of one system call */

union udp_address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
	struct sockaddr_storage storage;
};

/* A datagram that waits to be handed out. */
struct udp_slot {
	struct udp_slot *next;
	uint16_t n;
	uint8_t link;
	uint8_t key; /* index of the key that signed it */
	uint8_t data[HB_DATAGRAM_MAX];
};

struct udp_queue {
	struct udp_slot *head, *tail;
};

/* One link to one peer. */
struct udp_path {
	union udp_address address;
	socklen_t address_bytes; /* 0: the peer has no such link */
	struct link_window window;
	ha_time arrived; /* the newest beat by this link */
	bool offload;	 /* that beat offered a lull: the next need not come soon (K20) */
	struct rtt rtt;
	struct hb_link_stats stats;
	/* The kernel path: stamps of the newest probe sent, and of the newest one answered. */
	ha_time probed, replied;
	struct probe_loss loss;
	struct bpf_probe_reply reply; /* newest; to be handed out if `answers` of the peer says so */
};

/* Of the vector of which a part 0 came: later parts may leave out what it says of each peer. */
struct heartbeat_id {
	uint64_t incarnation, sequence;
	ha_time stamp;
};

struct udp_peer {
	/* Moved by vectors that echo our incarnation only. */
	struct rx_position newest;
	ha_time newest_stamp; /* on the peer's clock */
	uint64_t duplicate_incarnation;	      /* an incarnation that two lives of it have; 0: none */
	struct event_msg_window event_window;
	struct heartbeat_id received_part0;	/* the newest that came */
	struct peer_entry echo; /* what it said of us */
	struct heartbeat_id delivered_part0;	/* the newest that was handed out */
	struct peer_entry entries[NODES_MAX];

	struct udp_queue pending; /* parts of the newest vector, to be handed out */
	struct udp_slot *last;	/* the newest datagram that was fresh; NULL: none yet */
	uint8_t repeated;	/* links that delivered nothing newer: hand out `last` */
	uint8_t reply_links;	/* links with an answer of its kernel to be handed out */

	/* The newest vector that does not echo our incarnation, and when one may be handed out. */
	struct udp_slot *unverified;
	struct datagram_id unverified_id;
	ha_time unverified_arrived, unverified_from;

	uint8_t minor;	       /* the version that it speaks; 0: not heard yet */
	bool knows_newest_key; /* it accepts our first key */
	bool offload;	       /* its newest vector offers a lull */
	ha_time key_seen_at;      /* when it last told which keys it knows; zero: never */

	struct udp_path path[LINKS_MAX];
};

struct udp_link {
	union udp_address address;
	socklen_t address_bytes; /* 0: we have no such link */
	int fd;
	int error;	 /* why it is closed */
	ha_time drained_at; /* when nothing waited in it: what came since waited no longer */
	/* Probes that go out with the next datagrams, and to whom. */
	uint8_t probe[NODES_MAX][HB_PROBE_BYTES];
	node_mask probing;
};

/* Where recvmmsg() puts datagrams. Filled in once, since it is large and mostly one comes. */
struct udp_rx_batch {
	struct mmsghdr message[RX_BATCH];
	struct iovec iov[RX_BATCH];
	union udp_address source[RX_BATCH];
	_Alignas(struct cmsghdr) uint8_t control[RX_BATCH][CMSG_SPACE(sizeof(struct timespec))];
	uint8_t data[RX_BATCH][HB_DATAGRAM_MAX];
};

struct hb_udp {
	struct hb_limits limits;
	uint8_t self;
	uint8_t n_links;
	uint64_t timeout_us, late_us;
	struct hb_keys keys;
	struct hb_probe_keys probe_keys; /* of `keys` */
	uint64_t dropped[HB_DROP_REASON_COUNT_];
	ha_time unknown_peer_at; /* when the next datagram of a stranger is looked at */
	int icmp_fd[2];	       /* of IPv4 and IPv6; -1: not open */
	struct udp_link link[LINKS_MAX];

	/* sending */
	uint64_t incarnation; /* of the newest vector that was sent; 0: none */
	uint64_t safety_hash; /* likewise */
	uint64_t event_sequence;
	struct hb_tx_state tx;
	uint8_t out[HB_DATAGRAM_MAX];

	/* receiving */
	bool delivering;
	uint8_t first_link;    /* where the next drain starts */
	struct udp_slot *free; /* slots in no queue */
	unsigned int n_free;
	struct udp_slot *delivered; /* the one that the caller is looking at */
	struct udp_queue event_queue;
	struct heartbeat_records records;
	struct hb_decoded decoded;
	struct udp_rx_batch in;
	struct udp_slot *slots; /* the memory of all of them */

	struct udp_peer peer[]; /* limits.n_nodes; our own one stays empty */
};

/* ---- hb/lan_receive.c ---- */

/* Makes place i ready for the next datagram. */
void udp_reset_rx_buffer(struct udp_rx_batch *in, unsigned int i);

/* ---- hb/lan_probe.c ---- */

/* When and by which link a datagram came. */
struct udp_arrival {
	const uint8_t *data;
	size_t n;
	uint8_t link;
	ha_time at;  /* when the kernel took it in */
	ha_time now; /* when we look at it */
};

/* From the address of `node` on that link. */
enum hb_drop_reason udp_receive_probe_reply(struct hb_udp *udp, uint8_t node, const struct udp_arrival *a);
/* The next answer that waits: true and *ret. */
bool udp_next_probe_reply(struct hb_udp *udp, struct hb_udp_message *ret);

/* ---- hb/lan.c ---- */

/* A host of which the kernel says that it takes nothing on this port. */
struct udp_port_rejection {
	uint16_t port;
	bool firewall; /* a firewall forbids it; else nobody listens */
};
/* Whether `from` says so of itself by ICMP; `data` is as a raw socket gives it. Pure. */
bool udp_parse_icmp_rejection(const uint8_t *data, size_t n, const union udp_address *from,
		      struct udp_port_rejection *ret);

/* Chooses the key that `lan` signs with. */
void udp_choose_signing_key(struct hb_udp *udp, ha_time now);

#endif
