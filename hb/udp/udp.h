/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_UDP_UDP_H
#define HF_HB_UDP_UDP_H

/*
 * Internal state of the UDP transport. Each link has one socket, bound to our address on that link,
 * and peers are identified by their addresses. hb/udp/udp_rx.c describes the receive path.
 */

#include "hb/internal.h"
#include "hb/udp/replay_window.h"
#include "include/hb_bpf.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <time.h>

#define RX_BATCH 32 /* Datagrams per recvmmsg() call. */

union udp_address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
	struct sockaddr_storage storage;
};

/* A received datagram that waits to be delivered to the caller. */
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
	ha_time arrived; /* Arrival time of the newest heartbeat on this link. */
	bool offload;	 /* That heartbeat offered offload, so the next one may come late (K20). */
	struct rtt rtt;
	struct hb_link_stats stats;
	/* Timestamps of the newest BPF probe sent, and of the newest one answered. */
	ha_time probed, replied;
	struct probe_loss loss;
	/*
	 * The newest probe reply. It awaits delivery if its bit in the peer's `reply_links` is set.
	 */
	struct bpf_probe_reply reply;
};

/*
 * Identifies a heartbeat whose part 0 has arrived. Its later parts may omit the per-peer entries.
 */
struct heartbeat_id {
	uint64_t incarnation, sequence;
	ha_time stamp;
};

struct udp_peer {
	/* Advanced only by heartbeats that echo our incarnation. */
	struct rx_position newest;
	ha_time newest_stamp; /* on the peer's clock */
	/* An incarnation that two runs of the peer have used; 0 if none. */
	uint64_t duplicate_incarnation;
	struct event_msg_window event_window;
	struct heartbeat_id received_part0;  /* The newest heartbeat whose part 0 was received. */
	struct peer_entry echo;		     /* That heartbeat's entry about this node. */
	struct heartbeat_id delivered_part0; /* The newest heartbeat whose part 0 was delivered. */
	struct peer_entry entries[NODES_MAX];

	struct udp_queue pending; /* Parts of the newest heartbeat that await delivery. */
	/* A copy of the newest complete datagram that was queued; NULL if there is none yet. */
	struct udp_slot *last;
	/* Links that received only a duplicate; `last` is delivered again for each. */
	uint8_t repeated;
	uint8_t reply_links; /* Links with a probe reply that awaits delivery. */

	/*
	 * The newest heartbeat that does not echo our incarnation, and the earliest time to deliver
	 * one.
	 */
	struct udp_slot *unverified;
	struct datagram_id unverified_id;
	ha_time unverified_arrived, unverified_from;

	uint8_t minor;	       /* Its minor protocol version; 0 if not yet known. */
	bool knows_newest_key; /* it accepts our first key */
	bool offload;	       /* Its newest heartbeat offers offload. */
	ha_time key_seen_at;   /* When we last learned which keys it has; zero for never. */

	struct udp_path path[LINKS_MAX];
};

struct udp_link {
	union udp_address address;
	socklen_t address_bytes; /* 0: we have no such link */
	int fd;
	int error; /* Why the socket is closed, as -errno. */
	/* When the socket was last empty. No queued datagram is older than that. */
	ha_time drained_at;
	/* Probes to send with the next datagrams, and their recipients. */
	uint8_t probe[NODES_MAX][HB_PROBE_BYTES];
	node_mask probing;
};

/*
 * Buffers for recvmmsg(). They are set up once, because they are large and usually only one
 * datagram arrives.
 */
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
	struct hb_probe_keys probe_keys; /* Derived from `keys`. */
	uint64_t dropped[HB_DROP_REASON_COUNT_];
	/* The earliest time to examine another datagram from an unknown address. */
	ha_time unknown_peer_at;
	int icmp_fd[2]; /* For IPv4 and IPv6; -1 if not open. */
	struct udp_link link[LINKS_MAX];

	/* sending */
	uint64_t incarnation; /* From the newest heartbeat sent; 0 if none was sent. */
	uint64_t safety_hash; /* From the same heartbeat. */
	uint64_t event_sequence;
	struct hb_tx_state tx;
	uint8_t out[HB_DATAGRAM_MAX];

	/* receiving */
	bool delivering;
	uint8_t first_link;    /* where the next drain starts */
	struct udp_slot *free; /* slots in no queue */
	unsigned int n_free;
	struct udp_slot *delivered; /* The slot that was last returned to the caller. */
	struct udp_queue event_queue;
	struct heartbeat_records records;
	struct hb_decoded decoded;
	struct udp_rx_batch in;
	struct udp_slot *slots; /* The allocation that holds all slots. */

	struct udp_peer peer[]; /* limits.n_nodes entries; our own is unused. */
};

/* ---- hb/udp/udp_rx.c ---- */

/* Prepares buffer `i` for the next datagram. */
void udp_reset_rx_buffer(struct udp_rx_batch *in, unsigned int i);

/* ---- hb/udp/udp_probe.c ---- */

/* A received datagram with its link and arrival time. */
struct udp_arrival {
	const uint8_t *data;
	size_t n;
	uint8_t link;
	ha_time at;  /* When the kernel received it. */
	ha_time now; /* When we process it. */
};

/* Processes a probe reply that came from the address of `node`. */
enum hb_drop_reason udp_receive_probe_reply(struct hb_udp *udp, uint8_t node,
					    const struct udp_arrival *a);
/* Gets the next probe reply that awaits delivery. Returns false if there is none. */
bool udp_next_probe_reply(struct hb_udp *udp, struct hb_udp_message *ret);

/* ---- hb/udp/udp.c ---- */

/* An ICMP error that says that a host does not accept datagrams on a port. */
struct udp_port_rejection {
	uint16_t port;
	bool firewall; /* A firewall rejects them. Otherwise no process is listening. */
};
/*
 * Returns true if the ICMP packet is such an error from the destination host itself. `data` is as
 * read from a raw socket. Pure.
 */
bool udp_parse_icmp_rejection(const uint8_t *data, size_t n, const union udp_address *from,
			      struct udp_port_rejection *ret);

/* Selects the key for signing outgoing datagrams. */
void udp_choose_signing_key(struct hb_udp *udp, ha_time now);

#endif
