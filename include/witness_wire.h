/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_WITNESS_WIRE_H
#define HF_WITNESS_WIRE_H

/*
 * What data nodes and a witness send to each other (docs/design/wire.md, "Traffic with a witness").
 * All datagrams are signed with the witness key, and hb_wire_decode() decodes them. Nothing here
 * does I/O or allocates memory.
 */

#include "include/hb.h"
#include "include/store.h"
#include "include/witness.h"

#define WITNESS_DEFAULT_PORT 7414

/* ---- heartbeats ---- */

/*
 * Encodes a heartbeat from or to a witness as one datagram, and returns its length. The request,
 * the replies and the MAC addresses of `header` are left out, and there are no records (WT2).
 *
 * `link` is the link on which the datagram will be sent. A witness has only one socket address, so
 * it learns the link from hb_decoded.link.
 */
size_t witness_encode_heartbeat(const struct heartbeat_header *header, uint8_t link,
				const struct hb_limits *limits, const struct hb_keys *witness_key,
				uint8_t out[HB_DATAGRAM_MAX]);

/* ---- sealed snapshots (WT3, WT9) ---- */

#define WITNESS_SEALED_MAX (128 + STATE_PAYLOAD_BYTES)

/*
 * Encodes `snapshot` and seals it with each of `cluster_keys`. `cluster_id` is that of struct
 * hb_limits. Returns the length.
 */
size_t witness_seal_snapshot(const struct witness_snapshot *snapshot, uint64_t cluster_id,
			     const struct hb_keys *cluster_keys, uint8_t out[WITNESS_SEALED_MAX]);

/* A sealed snapshot, with the id that its sender states. `data` belongs to the caller. */
struct sealed_snapshot {
	struct snapshot_id id;
	const uint8_t *data;
	size_t n;
};

/*
 * Checks the seal, and only then decodes the snapshot. Returns 0, -EKEYREJECTED if no seal is from
 * one of `cluster_keys`, or -EBADMSG if the contents are invalid or have another id than
 * sealed->id. *ret is undefined after an error.
 */
_must_check_ int witness_unseal_snapshot(const struct sealed_snapshot *sealed, uint64_t cluster_id,
					 const struct hb_keys *cluster_keys,
					 struct witness_snapshot *ret);

/* ---- transfers: an offer or a reply, in chunks ---- */

#define WITNESS_TRANSFER_MAX (4096 + WITNESS_SEALED_MAX)
#define WITNESS_CHUNK_BYTES  (HB_BODY_MAX - 19)
#define WITNESS_CHUNKS_MAX   (WITNESS_TRANSFER_MAX / WITNESS_CHUNK_BYTES + 1)

/* A message that is ready to be sent, any number of times. All zeros: there is none. */
struct witness_transfer {
	uint8_t type; /* enum hb_message_type */
	uint8_t from;
	uint32_t n_sent; /* the number of chunks sent so far, which determines the next one */
	uint32_t size;
	uint8_t hash[HB_TRANSFER_HASH_BYTES];
	uint8_t data[WITNESS_TRANSFER_MAX];
};

/* Prepares an offer by the node `from`. `sealed` is the result of witness_seal_snapshot(). */
void witness_prepare_offer(uint8_t from, const struct snapshot_offer *offer, const uint8_t *sealed,
			   size_t n, struct witness_transfer *ret);
/* Prepares the reply of the witness `from` to a fetch. sealed->id must not be 0. */
void witness_prepare_reply(uint8_t from, const struct sealed_snapshot *sealed,
			   struct witness_transfer *ret);

unsigned int witness_count_chunks(const struct witness_transfer *transfer);
/* Returns the number of chunks in a reply whose sealed snapshot has `n_sealed` bytes. */
unsigned int witness_count_reply_chunks(uint32_t n_sealed);
/*
 * Encodes the next chunk and returns the datagram's length. To send the whole transfer once, call
 * it witness_count_chunks() times. Each such round begins with another chunk, so that a path which
 * drops the end of every burst still delivers all chunks in the end.
 */
size_t witness_encode_next_chunk(struct witness_transfer *transfer, const struct hb_limits *limits,
				 const struct hb_keys *witness_key, uint8_t out[HB_DATAGRAM_MAX]);

/* Encodes the request of node `from` for the witness's snapshot, and returns its length. */
size_t witness_encode_fetch(uint8_t from, const struct hb_limits *limits,
			    const struct hb_keys *witness_key, uint8_t out[HB_DATAGRAM_MAX]);

/* Collects the chunks of one sender's newest transfer. All zeros at the start. */
struct witness_assembly {
	uint32_t size;
	uint16_t n_received;
	uint8_t hash[HB_TRANSFER_HASH_BYTES];
	bool received[WITNESS_CHUNKS_MAX];
	uint8_t data[WITNESS_TRANSFER_MAX];
};

/*
 * Adds a chunk from hb_wire_decode(). Chunks accumulate over repetitions of a transfer, and a chunk
 * of another transfer discards them. Returns true if the transfer is complete. Its assembly->size
 * bytes are then in assembly->data until the next call, which begins again.
 */
bool witness_assemble_chunk(struct witness_assembly *assembly, const struct hb_chunk *chunk);

/*
 * These decode a complete transfer, and return 0 or -EBADMSG. ret_sealed->data points into `data`.
 * The label and the settings of an offer are checked as by the codecs below.
 */
_must_check_ int witness_decode_offer(const uint8_t *data, size_t n, struct snapshot_offer *ret,
				      struct sealed_snapshot *ret_sealed);
_must_check_ int witness_decode_reply(const uint8_t *data, size_t n,
				      struct sealed_snapshot *ret_sealed);

/*
 * A reader of settings fails for values that no configuration file can produce. A reader of a label
 * fails for values that are out of range in a cluster of `n_nodes`. A reader needs a zeroed struct.
 */
void codec_witness_settings(struct codec *c, struct witness_settings *settings);
void codec_snapshot_label(struct codec *c, uint8_t n_nodes, struct snapshot_label *label);

/* ---- copies of the configuration (WT14) ---- */

/* A copy is the id of a cluster key, a nonce, the encrypted text and an authentication tag. */
#define WITNESS_COPY_KEY_ID_BYTES 4
#define WITNESS_COPY_NONCE_BYTES  12
#define WITNESS_COPY_OVERHEAD	  (WITNESS_COPY_KEY_ID_BYTES + WITNESS_COPY_NONCE_BYTES + 16)
#define WITNESS_COPY_MAX	  (WITNESS_TRANSFER_MAX - sizeof(struct config_version))

/* `data` belongs to the caller. In a reply, it may be empty, or end after the key id. */
struct config_copy {
	struct config_version version;
	const uint8_t *data;
	size_t n;
};

struct config_plaintext {
	struct config_version version;
	const char *text;
	uint8_t nonce[WITNESS_COPY_NONCE_BYTES]; /* random */
};

/* Encrypts with the first of `cluster_keys`. Returns the length, or -EMSGSIZE. */
_must_check_ int witness_encrypt_config(const struct config_plaintext *plain, uint64_t cluster_id,
					const struct hb_keys *cluster_keys,
					uint8_t out[WITNESS_COPY_MAX]);
/* Whether the copy claims to be encrypted with one of `cluster_keys`. */
bool witness_copy_has_known_key(const struct config_copy *copy, const struct hb_keys *cluster_keys);
/*
 * Writes the text and a NUL. Returns 0, -EKEYREJECTED if the key is unknown, or -EBADMSG if the
 * copy was altered or is of another version or cluster. `ret_text` is undefined after an error.
 */
_must_check_ int witness_decrypt_config(const struct config_copy *copy, uint64_t cluster_id,
					const struct hb_keys *cluster_keys,
					char ret_text[WITNESS_COPY_MAX]);

/* `type` is HB_MESSAGE_CONFIG_PUT or HB_MESSAGE_CONFIG_REPLY. */
void witness_prepare_copy(enum hb_message_type type, uint8_t from, const struct config_copy *copy,
			  struct witness_transfer *ret);
/* Decodes a whole transfer of either type. ret->data points into `data`. Returns 0 or -EBADMSG. */
_must_check_ int witness_decode_copy(const uint8_t *data, size_t n, struct config_copy *ret);
/* Returns the datagram's length. */
size_t witness_encode_config_query(uint8_t from, const struct hb_config_query *query,
				   const struct hb_limits *limits,
				   const struct hb_keys *witness_key, uint8_t out[HB_DATAGRAM_MAX]);
void codec_config_version(struct codec *c, struct config_version *version);

/* ---- tickets ---- */

/* Everything that a witness needs to begin serving a cluster. It contains a secret. */
struct witness_ticket {
	char cluster_name[NAME_SIZE];
	uint8_t key[HB_KEY_BYTES]; /* the witness key (WT2) */
	struct witness_settings settings;
};

#define WITNESS_TICKET_SIZE 4096 /* buffer size of a ticket's text, including the NUL */

/* Writes the ticket as one word of printable ASCII characters, without a newline. */
void witness_encode_ticket(const struct witness_ticket *ticket, char out[WITNESS_TICKET_SIZE]);
/*
 * Parses a ticket, ignoring white space around it. `text` need not be terminated. Returns 0,
 * -EINVAL if the text is no ticket, -EPROTONOSUPPORT if a newer version wrote it, or -EBADMSG if it
 * is damaged or has invalid settings.
 */
_must_check_ int witness_decode_ticket(const char *text, size_t n, struct witness_ticket *ret);
void codec_witness_ticket(struct codec *c, struct witness_ticket *ticket);

/* Returns the limits with which a witness encodes and decodes the datagrams of a cluster. */
struct hb_limits witness_get_limits(const char *cluster_name,
				    const struct witness_settings *settings);

#endif
