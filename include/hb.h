/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_H
#define HF_HB_H

/*
 * Heartbeats: cluster keys, the wire codec (hb/wire/wire.c, which does no I/O), and the UDP
 * transport (hb/udp/udp.c), which sends by unicast over 1 to 8 links. docs/design/wire.md describes
 * the format.
 */

#include "include/cluster.h"
#include "lib/util/cleanup.h"

#include <poll.h>
#include <sys/socket.h>

/* ---- keys ---- */

#define HB_KEY_BYTES 32
#define HB_KEYS_MAX  2 /* Two keys are accepted at the same time, which allows key rotation. */

struct hb_keys {
	uint8_t n;
	/* Index of the signing key. It is 0, except in hb/udp/udp.c during a rotation. */
	uint8_t sign;
	uint32_t id[HB_KEYS_MAX]; /* First 32 bits of the key's SHA-256; sent in each datagram. */
	uint8_t key[HB_KEYS_MAX][HB_KEY_BYTES];
};

#define HB_ERROR_SIZE 256

/*
 * Loads a key file, which has one or two lines of 64 hexadecimal digits. Blank lines and lines
 * starting with '#' are skipped. Returns -EPERM if the file is accessible to other users or not
 * owned by us, -EINVAL for a format error, or another -errno. `error` then has a message with the
 * file name and line.
 */
_must_check_ int hb_keys_load(const char *path, struct hb_keys *ret, char error[HB_ERROR_SIZE]);
/*
 * Parses the text of a key file like hb_keys_load(), for tests and fuzzing. `text` need not be
 * terminated.
 */
_must_check_ int hb_keys_parse(const char *text, size_t n, struct hb_keys *ret,
			       char error[HB_ERROR_SIZE]);
/*
 * Creates `path` with mode 0600 and a new random key, or returns -EEXIST. With `rotate`, the file
 * must exist: the new key becomes its first key, and the previous first key its second.
 */
_must_check_ int hb_keys_generate(const char *path, bool rotate, char error[HB_ERROR_SIZE]);
/* Makes `key` the only key of *ret. A witness key is used in this form. */
void hb_keys_from_bytes(const uint8_t key[HB_KEY_BYTES], struct hb_keys *ret);
/* Erases the keys from memory. */
void hb_keys_wipe(struct hb_keys *keys);

/* ---- wire codec ---- */

#define HB_DATAGRAM_MAX 1232 /* fits IPv6's minimum MTU of 1280, so it is never fragmented */

enum hb_message_type {
	HB_MESSAGE_HEARTBEAT = 1,
	HB_MESSAGE_EVENTS = 2,
	/* A reply from a peer's BPF responder. hb/wire/wire_probe.c decodes it. */
	HB_MESSAGE_PROBE_REPLY = 3,
	/* These are exchanged only with a witness (include/witness_wire.h). */
	HB_MESSAGE_OFFER = 4,	 /* a chunk of a data node's offer */
	HB_MESSAGE_FETCH = 5,	 /* A data node asks for the snapshot. */
	HB_MESSAGE_SNAPSHOT = 6, /* a chunk of the witness's reply */
	HB_MESSAGE_CONFIG_PUT =
		7, /* a chunk of an encrypted configuration for the witness (WT14) */
	HB_MESSAGE_CONFIG_QUERY = 8, /* A data node asks whether the witness has a configuration. */
	HB_MESSAGE_CONFIG_REPLY = 9, /* a chunk of the witness's reply */
};

/* Why a datagram was dropped. Each reason has a counter in the statistics. */
enum hb_drop_reason {
	HB_OK,
	HB_DROP_SIZE,	     /* truncated or oversized */
	HB_DROP_MAGIC,	     /* not a Holdfast datagram */
	HB_DROP_CLUSTER,     /* from a cluster with a different name */
	HB_DROP_VERSION,     /* a major version that is too new for us */
	HB_DROP_OLD_VERSION, /* a major version that is too old */
	HB_DROP_KEY,	     /* unknown key id */
	HB_DROP_HMAC,
	/*
	 * The sender is not a configured peer, is this node itself, or uses another node's address.
	 */
	HB_DROP_SENDER,
	HB_DROP_ADDRESS, /* from a peer, but not from its configured address */
	HB_DROP_REPLAY,	 /* the incarnation or sequence number is not newer than one already seen */
	HB_DROP_FORMAT,	 /* authentic but malformed or out of range */
	/* queued in our socket for longer than `timeout`, because this daemon was not running */
	HB_DROP_STALE,
	/* A BPF probe that reached the socket because no responder is attached here. */
	HB_DROP_PROBE,
	HB_DROP_RATE, /* from a witness that sends heartbeats far too often */
	HB_DROP_REASON_COUNT_
};
const char *hb_drop_reason_to_string(enum hb_drop_reason reason);

/* The numbers of configured objects. The decoder rejects indexes that exceed them. */
struct hb_limits {
	uint64_t cluster_id; /* hash of the cluster's name */
	uint8_t n_nodes;
	uint16_t n_groups;
	uint16_t n_resources;
	uint16_t n_monitors;
	uint16_t n_volumes;
	/*
	 * Hash of the names of the configured objects. Two nodes with different hashes cannot
	 * interpret each other's object indexes.
	 */
	uint64_t objects_hash;
};

#define HB_RECORD_SECTIONS 6
/* A set of records of a heartbeat, by section and index. */
struct hb_record_set {
	uint64_t bits[HB_RECORD_SECTIONS][RESOURCES_MAX / 64];
};

/*
 * The encoder's position in a heartbeat that spans several parts (datagrams). All zero at the
 * start.
 */
struct hb_cursor {
	const struct hb_record_set *only; /* Encode only these records; NULL for all. */
	uint16_t section, record;	  /* The record with which the next datagram starts. */
	uint16_t part; /* Part number, which lets the receiver distinguish parts from duplicates. */
	uint8_t reply; /* The index of the first reply to put into the next datagram. */
	/* Save space by omitting the per-peer entries from all datagrams except the first. */
	bool use_continuation;
};

/* Maximum number of request replies per datagram. Further replies are sent in rotation. */
#define HB_REPLIES_PER_PART 8
/* The maximum number of datagrams in one heartbeat. Even the largest heartbeat needs fewer. */
#define HB_PARTS_MAX 512
/* Maximum size of a datagram's body, without its header and HMAC. */
#define HB_BODY_MAX (HB_DATAGRAM_MAX - 25 - 16)

/*
 * Encodes the body of one heartbeat datagram, without the datagram header or HMAC. The body holds
 * the heartbeat header and as many records as fit into `size` bytes, starting at `cursor`. The
 * cursor advances, and returns to part 0 after the last record. The header of `v` must contain only
 * values that a decoder accepts.
 *
 * A datagram carries at most HB_REPLIES_PER_PART replies, or fewer with 29 or more nodes. The rest
 * follow in later datagrams and heartbeats, so the caller must preserve cursor->reply.
 *
 * Returns the length, or 0 if the header does not fit. HB_BODY_MAX bytes are always enough.
 */
size_t hb_wire_body_encode(const struct heartbeat *v, const struct hb_limits *limits,
			   struct hb_cursor *cursor, uint8_t *out, size_t size);
/*
 * Decodes a body, with all the checks that hb_wire_decode() applies to it. If the result is false,
 * *ret and *records are undefined. Records, peers and replies beyond the counts in *ret are left
 * untouched. If the sender's objects_hash differs from ours, the sender's request and its group,
 * resource and monitor records are skipped, because their indexes cannot be interpreted (rule C3).
 */
_must_check_ bool hb_wire_body_decode(const uint8_t *data, size_t n, const struct hb_limits *limits,
				      struct heartbeat_records *records, struct heartbeat *ret);

/*
 * Encodes one part of `v` as hb_wire_body_encode() does, and signs it with keys->sign. Returns
 * the datagram's length. Cannot fail.
 */
size_t hb_wire_encode_heartbeat(const struct heartbeat *v, const struct hb_limits *limits,
				const struct hb_keys *keys, struct hb_cursor *cursor,
				uint8_t out[HB_DATAGRAM_MAX]);

/*
 * Selection of the records that each peer receives with a heartbeat (docs/design/wire.md, Parts). A
 * zeroed struct hb_tx_state means that nothing has been sent yet. Call hb_tx_plan_heartbeat() for
 * each heartbeat, then encode one part for each cursor that hb_tx_next_part() returns.
 */
#define HB_TX_REPEAT_COUNT 4 /* A change is repeated in this many periodic heartbeats. */
struct hb_tx_state {
	/*
	 * `rotation` tracks the round-robin retransmission of all records across heartbeats.
	 * `parts` tracks the progress through the datagrams of the current stage.
	 */
	struct hb_cursor rotation, parts;
	/* Whether `last_sent` is valid, and whether all records fit into one datagram. */
	bool initialized, fits_one_part;
	bool from_start; /* The current sending stage started with the first record. */
	uint8_t stage, period;
	/* The number of datagrams produced for this heartbeat, and in the current stage. */
	uint16_t part, n;
	uint8_t reply;
	node_mask to[3]; /* Recipients of each sending stage. */
	uint64_t digest; /* Digest of the records in `last_sent`. */
	/*
	 * For each record, a hash of this node's own fields at the time when the record was last
	 * sent.
	 */
	uint32_t last_sent[HB_RECORD_SECTIONS][RESOURCES_MAX];
	/* The records that changed in each recent heartbeat period, and the union of those sets. */
	struct hb_record_set changed[HB_TX_REPEAT_COUNT], recent;
};

/* The recipients of a heartbeat. The nodes in `full` lack records and are sent all of them. */
struct hb_tx_targets {
	node_mask to, full;
	bool periodic; /* A periodic heartbeat, as opposed to an extra one triggered by a change. */
};
void hb_tx_plan_heartbeat(struct hb_tx_state *t, const struct heartbeat *v,
			  const struct hb_limits *limits, const struct hb_tx_targets *targets);
/* Returns the cursor for the next part and its recipients in *ret_to, or NULL when done. */
struct hb_cursor *hb_tx_next_part(struct hb_tx_state *t, node_mask *ret_to);

#define HB_EVENT_MSG_MAX 1100
/* A small authenticated message to one peer, used to replicate events. */
struct hb_event_msg {
	uint8_t from, to;
	uint64_t incarnation; /* the sender's incarnation */
	/*
	 * The receiver's incarnation, so that a recorded message cannot be replayed to a later
	 * incarnation.
	 */
	uint64_t to_incarnation;
	uint64_t sequence;   /* Sequence number, counted separately from that of heartbeats. */
	const uint8_t *data; /* After decoding, points into the datagram. */
	size_t n;
};
/* Returns the length of the datagram, or -EMSGSIZE if msg->n exceeds HB_EVENT_MSG_MAX. */
_must_check_ int hb_wire_encode_event_msg(const struct hb_event_msg *msg,
					  const struct hb_limits *limits,
					  const struct hb_keys *keys, uint8_t out[HB_DATAGRAM_MAX]);

#define HB_TRANSFER_HASH_BYTES 12
/* One datagram's share of an offer or a snapshot. The decoder has checked that it lies within. */
struct hb_chunk {
	uint8_t hash[HB_TRANSFER_HASH_BYTES]; /* of the whole transfer, which it identifies */
	uint32_t size;			      /* of the whole transfer */
	uint16_t index;
	const uint8_t *data; /* Points into the datagram. */
	size_t n;
};

/* Identifies a configuration as the cluster record does (C1). */
struct config_version {
	uint64_t generation, hash;
};

static inline bool config_version_equal(const struct config_version *a,
					const struct config_version *b)
{
	return a->generation == b->generation && a->hash == b->hash;
}

struct hb_config_query {
	struct config_version version;
	bool wants_text; /* Otherwise the witness only says whether it has the configuration. */
};

struct hb_datagram {
	const uint8_t *data;
	size_t n;
};

struct hb_decoded {
	enum hb_message_type type;
	uint8_t from;
	uint8_t minor;	     /* The sender's minor protocol version. */
	bool continuation;   /* The part has no per-peer entries; those of part 0 apply. */
	uint16_t part;	     /* For a heartbeat: the number of this datagram within it. */
	uint8_t key;	     /* index of the key with which the datagram was signed */
	uint32_t newest_key; /* ID of the first (newest) key in the sender's key file */
	uint8_t link;	     /* For a heartbeat to a witness: the link on which it was sent. */
	uint64_t incarnation, sequence; /* 0 in an offer, a fetch and a snapshot */
	struct heartbeat heartbeat; /* The heartbeat's records point into the caller's buffer. */
	struct hb_event_msg event_msg;
	struct hb_chunk chunk;
	struct hb_config_query config_query;
	/* For a probe reply, only this, `type` and `from` are set. */
	struct bpf_probe_reply probe_reply;
};

/*
 * Authenticates and decodes a datagram. Unknown sections are skipped, which allows rolling
 * upgrades. In an accepted datagram all node, group and resource indexes and all enums are in
 * range, and epochs are below EPOCH_MAX. Replays are detected later, by the transport and the core.
 * *ret is defined only if the result is HB_OK.
 */
enum hb_drop_reason hb_wire_decode(const struct hb_datagram *datagram,
				   const struct hb_limits *limits, const struct hb_keys *keys,
				   struct heartbeat_records *records, struct hb_decoded *ret);

/* Returns the id of the key that a datagram claims to be signed with, or 0 if it is too short. */
uint32_t hb_wire_peek_key_id(const struct hb_datagram *datagram);

/* ---- UDP transport ---- */

struct hb_udp;
struct snapshot_offer;
struct witness_snapshot;

struct hb_udp_config {
	struct hb_limits limits;
	uint8_t self;
	uint8_t n_links;
	uint16_t port; /* the UDP port */
	uint64_t timeout_us;
	/* Percentage of timeout_us after which a heartbeat counts as late. */
	uint32_t late_percent;
	/*
	 * Each node's address on each link, or AF_UNSPEC if it has none there. Ports are ignored.
	 */
	struct sockaddr_storage address[NODES_MAX][LINKS_MAX];
	struct hb_keys keys;
	/* The port and key of each witness that lacks the cluster key. Other nodes have port 0. */
	struct {
		uint16_t port;
		uint8_t key[HB_KEY_BYTES];
	} witness[NODES_MAX];
};

struct hb_link_stats {
	uint64_t sent, received, send_errors;
	uint64_t lost;			/* gaps in the sequence numbers that were never filled */
	uint64_t probes, probe_replies; /* BPF probes sent, and replies accepted. */
	/* Heartbeats that arrived more than late_percent of the timeout after the previous one. */
	uint64_t late;
	/* The longest gap between two heartbeats that stayed below the timeout. */
	uint64_t gap_us_max;
	ha_time reachable_since; /* Start of the period that `gap_us_max` covers. */
	uint64_t duplicate;	 /* Heartbeats that had already arrived, on this link or another. */
	ha_time last_received;
	/*
	 * Why and when a datagram from the peer's address was last dropped, and when a heartbeat
	 * last arrived that did not echo our incarnation. An attacker can influence these values,
	 * so they are used only for diagnostics.
	 */
	enum hb_drop_reason drop_reason; /* HB_OK: no datagram was dropped */
	ha_time dropped_at, no_echo_at;
	/* for HB_DROP_ADDRESS: the address that the datagram came from */
	struct sockaddr_storage unexpected_address;
	/*
	 * When the peer's kernel last rejected a heartbeat by ICMP. ICMP can be forged, so this is
	 * only for diagnostics.
	 */
	ha_time closed_at;
	/*
	 * If `closed_at` is set: a firewall rejected the heartbeat. If false, no process was
	 * listening.
	 */
	bool firewall;
	/* round-trip statistics over the newest 128 samples; 0: no samples */
	uint32_t rtt_us_p50, rtt_us_p99, rtt_us_max;
	bool lossy; /* most of the recent probes went unanswered (D10) */
	bool open;  /* Our socket for this link is open. */
	int error;  /* If not `open`: the reason, as -errno. */
};

/*
 * Creates the transport and opens its sockets. Returns -ENOMEM, -EMFILE, or -EINVAL (for wildcard,
 * multicast or duplicate addresses, or a mix of loopback and others) with a message in `error`. Any
 * other error, such as a missing local address, only leaves that link closed until
 * hb_udp_reopen_links() succeeds. That includes -EADDRINUSE, which shows in the link's statistics
 * and may indicate a second daemon.
 */
_must_check_ int hb_udp_new(const struct hb_udp_config *config, struct hb_udp **ret,
			    char error[HB_ERROR_SIZE]);
struct hb_udp *hb_udp_free(struct hb_udp *udp);

/*
 * Fills in one pollfd per link and returns their number. Call it again after hb_udp_reopen_links().
 */
unsigned int hb_udp_get_pollfds(const struct hb_udp *udp, struct pollfd ret[LINKS_MAX]);
/*
 * Tries to open closed links, and reads ICMP errors from unreachable peers. Call it periodically
 * and after address changes. Returns the number of links that were opened.
 */
int hb_udp_reopen_links(struct hb_udp *udp);
/* Updates the object counts after a configuration change that keeps the same nodes. */
void hb_udp_set_object_limits(struct hb_udp *udp, const struct hb_limits *limits);
/* Updates the heartbeat timeout and the lateness threshold; see struct hb_udp_config. */
void hb_udp_set_timing(struct hb_udp *udp, uint64_t timeout_us, uint32_t late_percent);
/* Replaces the accepted keys (rotation). */
void hb_udp_set_keys(struct hb_udp *udp, const struct hb_keys *keys);

/*
 * Sends `v` to every peer on every link. The peers in `full` receive all records; for `periodic`,
 * see struct hb_tx_targets. Never blocks: a full socket buffer or a missing address is counted as a
 * send error. A keyless witness receives only the header, and never a probe or an event message.
 */
void hb_udp_send_heartbeat(struct hb_udp *udp, const struct heartbeat *v, node_mask full,
			   bool periodic, ha_time now);
/*
 * Queues a probe for the kernel of `peer` on every link, using the heartbeat port and keys. The
 * probe is sent by the next hb_udp_send_heartbeat() or hb_udp_flush_probes(). probe->stamp must
 * increase: a second probe in the same microsecond is not sent, because the peer's kernel would
 * drop it as a replay.
 */
void hb_udp_queue_probe(struct hb_udp *udp, uint8_t peer, const struct bpf_probe_request *probe,
			ha_time now);
void hb_udp_flush_probes(struct hb_udp *udp);
/*
 * From now on, each datagram on `link` is sent a second time, with `router` as its next hop (A27).
 * NULL ends that.
 */
void hb_udp_set_detour(struct hb_udp *udp, uint8_t link, const struct sockaddr_storage *router);
/* Sends an event message to one peer, on every link. */
void hb_udp_send_event_msg(struct hb_udp *udp, uint8_t peer, const void *data, size_t n,
			   ha_time now);

/* Seals `snapshot` with the cluster keys, and sends it to a witness on every link (WT4). */
void hb_udp_send_offer(struct hb_udp *udp, uint8_t node, const struct snapshot_offer *offer,
		       const struct witness_snapshot *snapshot);
/* Sends the previous offer again. Returns false if there is none, or if the keys have changed. */
bool hb_udp_repeat_offer(struct hb_udp *udp, uint8_t node);
/* Asks a witness for its snapshot. hb_udp_receive() returns at most one reply for each call. */
void hb_udp_send_fetch(struct hb_udp *udp, uint8_t node);
/*
 * Encrypts the text of a configuration with the first cluster key, and sends it to a witness
 * (WT14). Returns 0, -EMSGSIZE if the text is too long for a witness, or another -errno.
 */
_must_check_ int hb_udp_send_config(struct hb_udp *udp, uint8_t node,
				    const struct config_version *version, const char *text);
/* Asks a witness about a configuration. hb_udp_receive() returns at most one reply per call. */
void hb_udp_query_config(struct hb_udp *udp, uint8_t node, const struct hb_config_query *query);

struct hb_config_reply {
	struct config_version version;
	bool is_held;	  /* The witness says that it has this version, under one of our keys. */
	const char *text; /* NULL unless the reply has an authentic text of this version */
};

/*
 * A received message. `repeated` is set if the heartbeat is a duplicate of one from another link.
 * The message then holds the peer's newest heartbeat once more, so that the core learns that this
 * link works too.
 */
struct hb_udp_message {
	struct hb_decoded decoded;
	ha_time arrived; /* when the kernel received it, which may be long before it is read */
	uint8_t link;
	bool repeated;
	/* For HB_MESSAGE_SNAPSHOT, only these, decoded.type and decoded.from are set. */
	struct snapshot_id snapshot_id;		 /* as the witness states it */
	const struct witness_snapshot *snapshot; /* NULL if the seal is invalid */
	struct hb_config_reply config;		 /* for HB_MESSAGE_CONFIG_REPLY, like the above */
};
/*
 * Returns the next received message: a part of a peer's newest heartbeat, an event message, the
 * newest probe reply on a link, or a witness's reply. The result is 1 with the message in *ret,
 * or 0 if none is left. Pointers in *ret are valid until the next call. Only a bounded number of
 * datagrams is read at a time, so a flood cannot stall the caller; the rest stay in the socket.
 */
_must_check_ int hb_udp_receive(struct hb_udp *udp, ha_time now, struct hb_udp_message *ret);

void hb_udp_get_link_stats(const struct hb_udp *udp, uint8_t peer, uint8_t link,
			   struct hb_link_stats *ret);
/* Returns the number of datagrams dropped for this reason since the start. */
uint64_t hb_udp_get_drop_count(const struct hb_udp *udp, enum hb_drop_reason reason);

#endif
