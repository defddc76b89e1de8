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
#include "include/witness_wire.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <time.h>

#define DSCP_CS6 0xc0 /* The DSCP class for network control traffic. */
#define RX_BATCH 32   /* The maximum number of datagrams read by one recvmmsg() call. */

union udp_address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
	struct sockaddr_storage storage;
};

/* A received datagram that waits to be delivered to the caller. */
struct udp_slot {
	struct udp_slot *next;
	ha_time arrived; /* When the kernel received the datagram. */
	uint16_t n;
	uint8_t link;
	uint8_t key; /* The index of the cluster key with which the datagram was signed. */
	uint8_t data[HB_DATAGRAM_MAX];
};

struct udp_queue {
	struct udp_slot *head, *tail;
};

/* One link to one peer. */
struct udp_path {
	union udp_address address;
	/* The length of `address`, or 0 if the peer has no address on this link. */
	socklen_t address_bytes;
	struct link_window window;
	ha_time arrived; /* Arrival time of the newest heartbeat on this link. */
	/*
	 * Set if the peer has offered to rely on kernel probes instead of heartbeats (heartbeat
	 * offload). The peer may then send less often, so its next heartbeat does not count as late
	 * (rule K20).
	 */
	bool offload;
	struct rtt rtt;
	struct hb_link_stats stats;
	/* Timestamps of the newest BPF probe sent, and of the newest one answered. */
	ha_time probed, replied;
	struct probe_loss loss;
	/*
	 * The newest probe reply on this link. It has yet to be returned to the caller if the
	 * link's bit in the peer's `reply_links` is set.
	 */
	struct bpf_probe_reply reply;
};

/*
 * Identifies a heartbeat whose first datagram has arrived. Its later datagrams may omit the
 * per-peer entries, which are then taken from the first.
 */
struct heartbeat_id {
	uint64_t incarnation, sequence;
	ha_time stamp;
};

enum udp_fetch_state {
	FETCH_NONE,
	FETCH_SENT,
	FETCH_COMPLETE, /* The whole reply has arrived, and has yet to be returned to the caller. */
};

/* A peer that lacks the cluster key (docs/design/witness.md). */
struct udp_witness {
	struct hb_keys key;
	ha_time budget_full_at[LINKS_MAX]; /* the rate limit for its heartbeats */
	bool has_offer;
	enum udp_fetch_state fetch;
	struct witness_transfer offer;
	struct witness_assembly reply;
	/* The last copy of a configuration is kept, so that the chunks of repetitions add up. */
	bool has_put;
	struct config_version put_version;
	struct witness_transfer put;
	enum udp_fetch_state query; /* like `fetch`, for a configuration (WT14) */
	struct witness_assembly config_reply;
	char *config_text; /* the decrypted text of the last reply, or NULL */
	/* Buffers that are too large for the stack. */
	uint8_t sealed[WITNESS_SEALED_MAX];
	struct witness_snapshot snapshot;
};

struct udp_peer {
	struct udp_witness *witness; /* NULL if the peer has the cluster key */
	/*
	 * The peer's newest heartbeat, counting only heartbeats that echo this node's incarnation.
	 */
	struct rx_position newest;
	ha_time newest_stamp; /* The timestamp of that newest heartbeat, on the peer's clock. */
	/*
	 * An incarnation number that two different runs of the peer's daemon have used, or 0 if
	 * none has been detected.
	 */
	uint64_t duplicate_incarnation;
	struct event_msg_window event_window;
	/* The newest heartbeat whose first datagram has been received. */
	struct heartbeat_id received_part0;
	/*
	 * What the peer reported about this node in that heartbeat, including the echoed
	 * incarnation.
	 */
	struct peer_entry echo;
	/* The newest heartbeat whose first datagram has been returned to the caller. */
	struct heartbeat_id delivered_part0;
	struct peer_entry entries[NODES_MAX];

	/* Datagrams of the newest heartbeat that have yet to be returned to the caller. */
	struct udp_queue pending;
	/*
	 * A copy of the newest queued datagram that can be decoded on its own, or NULL if there is
	 * none yet.
	 */
	struct udp_slot *last;
	/*
	 * A bit mask of the links on which a heartbeat arrived after another link had already
	 * delivered the same heartbeat. hb_udp_receive() returns `last` again for each of these
	 * links, so that the caller learns that the link works too.
	 */
	uint8_t repeated;
	/* A bit for each link with a probe reply that has yet to be returned to the caller. */
	uint8_t reply_links;

	/*
	 * The peer's newest unverified heartbeat, with its ID and arrival time. A heartbeat is
	 * unverified if it does not echo this node's incarnation. Such heartbeats are rate-limited:
	 * none is returned to the caller before `unverified_from`.
	 */
	struct udp_slot *unverified;
	struct datagram_id unverified_id;
	ha_time unverified_arrived, unverified_from;

	/*
	 * The peer is known to accept the newest cluster key, which is the first in our key file.
	 */
	bool knows_newest_key;
	/*
	 * The peer's newest heartbeat offers heartbeat offload, so it may send heartbeats less
	 * often.
	 */
	bool offload;
	/* When a heartbeat last showed which cluster keys the peer has, or zero if none has. */
	ha_time key_seen_at;

	struct udp_path path[LINKS_MAX];
};

struct udp_link {
	union udp_address address;
	/* The length of `address`, or 0 if this node has no address on this link. */
	socklen_t address_bytes;
	int fd;
	int error;		  /* 0, or the -errno with which opening the socket failed. */
	union udp_address router; /* of the detour; AF_UNSPEC: there is none */
	int detour_fd;		  /* a raw socket, or -1 until the first detour */
	/* When the socket was last empty. No queued datagram is older than that. */
	ha_time drained_at;
	/*
	 * The encoded probes that will be sent together with the next datagram, indexed by node.
	 * `probing` is the set of nodes that have a queued probe.
	 */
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
	node_mask witnesses; /* the peers that lack the cluster key */
	uint64_t timeout_us, late_us;
	struct hb_keys keys;
	struct hb_probe_keys probe_keys; /* Derived from `keys`. */
	uint64_t dropped[HB_DROP_REASON_COUNT_];
	/*
	 * Datagrams from unknown addresses are authenticated only for diagnostics, at a limited
	 * rate. This is the earliest time for the next such check.
	 */
	ha_time unknown_peer_at;
	/* Raw sockets that receive ICMP errors, for IPv4 and IPv6. Each is -1 if it is not open. */
	int icmp_fd[2];
	struct udp_link link[LINKS_MAX];

	/* State for sending. */
	/*
	 * This node's incarnation, taken from the newest heartbeat sent, or 0 if none has been
	 * sent.
	 */
	uint64_t incarnation;
	/*
	 * This node's hash of the safety-relevant settings, taken from the newest heartbeat sent.
	 */
	uint64_t safety_hash;
	uint64_t event_sequence;
	struct hb_tx_state tx;
	uint8_t out[HB_DATAGRAM_MAX];

	/* State for receiving. */
	bool delivering;
	uint8_t first_link;    /* The link whose socket is read next. */
	struct udp_slot *free; /* The list of unused datagram buffers. */
	unsigned int n_free;
	/* The buffer of the datagram that was last returned to the caller. */
	struct udp_slot *delivered;
	struct udp_queue event_queue;
	struct heartbeat_records records;
	struct hb_decoded decoded;
	struct udp_rx_batch in;
	struct udp_slot *slots; /* The single allocation that holds all datagram buffers. */

	/* One entry for each of the limits.n_nodes nodes. This node's own entry is unused. */
	struct udp_peer peer[];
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
	ha_time at;  /* When the kernel received the datagram. */
	ha_time now; /* When the daemon processes the datagram. */
};

/* Processes a probe reply that came from the address of `node`. */
enum hb_drop_reason udp_receive_probe_reply(struct hb_udp *udp, uint8_t node,
					    const struct udp_arrival *a);
/*
 * Stores in *ret the next probe reply that has not been returned to the caller yet. Returns false
 * if there is none.
 */
bool udp_next_probe_reply(struct hb_udp *udp, struct hb_udp_message *ret);

/* ---- hb/udp/udp_witness.c ---- */

/* Returns 0 or -ENOMEM. */
_must_check_ int udp_create_witnesses(struct hb_udp *udp, const struct hb_udp_config *config);
void udp_free_witnesses(struct hb_udp *udp);
void udp_send_witness_heartbeats(struct hb_udp *udp, const struct heartbeat_header *header);
/* Forgets the prepared offers, so that none is repeated. */
void udp_discard_offers(struct hb_udp *udp);
/* Returns whether the datagram is a heartbeat without records, or a chunk of a snapshot. */
bool udp_may_witness_send(const struct hb_decoded *d);
/* Counts a new heartbeat against the rate limit. Returns false if it must be dropped. */
bool udp_admit_witness_heartbeat(struct udp_witness *witness, const struct udp_arrival *a);
void udp_receive_snapshot_chunk(struct udp_witness *witness, const struct hb_chunk *chunk);
/* Stores the next complete snapshot in *ret. Returns false if there is none. */
bool udp_next_snapshot(struct hb_udp *udp, struct hb_udp_message *ret);
/* Sends each chunk of the transfer once to the witness `node`, on every link. */
void udp_send_transfer(struct hb_udp *udp, uint8_t node, struct witness_transfer *transfer);

/* ---- hb/udp/udp_witness_config.c ---- */

void udp_receive_config_chunk(struct udp_witness *witness, const struct hb_chunk *chunk);
/* Returns true, and fills in *ret, if a witness has answered a query about a configuration. */
bool udp_next_config_reply(struct hb_udp *udp, struct hb_udp_message *ret);

/* ---- hb/udp/udp_tx.c ---- */

/* Selects the key for signing outgoing datagrams. */
void udp_choose_signing_key(struct hb_udp *udp, ha_time now);
/* Sends `n` bytes of udp->out to the nodes in `to`, together with the queued probes. */
void udp_send_on_link(struct hb_udp *udp, uint8_t link, size_t n, node_mask to);
void udp_send_on_all_links(struct hb_udp *udp, size_t n, node_mask to);

/* ---- hb/udp/udp_detour.c ---- */

/* Sends a copy of the datagram for `to` through the link's router, if it has one. */
void udp_send_detour(const struct udp_link *link, const union udp_address *to,
		     const struct iovec *payload);

/* ---- hb/udp/udp.c ---- */

/* An ICMP error that says that a host does not accept datagrams on a port. */
struct udp_port_rejection {
	uint16_t port;
	/*
	 * True if a firewall rejects the datagrams, false if no process is listening on the port.
	 */
	bool firewall;
};
/*
 * Returns whether an ICMP packet is an error in which the destination host itself rejects a UDP
 * datagram, and if so fills in *ret. `data` is the packet as read from a raw socket.
 */
bool udp_parse_icmp_rejection(const uint8_t *data, size_t n, const union udp_address *from,
			      struct udp_port_rejection *ret);

#endif
