/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_INTERNAL_H
#define HF_HB_INTERNAL_H

/*
 * Definitions shared by the files that encode and decode heartbeats: section types, sizes
 * (docs/design/wire.md) and range checks. For each structure, a single function does both the
 * encoding and the decoding (lib/util/codec.h). The range checks apply only when decoding; the
 * sender is responsible for the values that it encodes.
 */

#include "include/hb.h"
#include "include/record_codec.h"

#define WIRE_MAGIC 0x48466862U /* "HFhb" in ASCII */
#define WIRE_MAJOR 6
/* The version that a node sends while all nodes vote (V16). */
#define WIRE_MAJOR_ALL_VOTERS 5
/*
 * The oldest supported major version of the heartbeat format. A node sends this version as long as
 * it uses none of the fields for multi-site clusters.
 */
#define WIRE_MAJOR_NO_SITES 4
#define WIRE_MINOR	    6
#define WIRE_HEADER_BYTES   25
/*
 * The size of the fields that start each body: sender, incarnation, sequence number and part
 * number.
 */
#define WIRE_ORIGIN_BYTES 19
#define WIRE_MAC_BYTES	  16

/* NOLINTNEXTLINE(misc-redundant-expression): the two definitions must be equivalent */
_Static_assert(HB_BODY_MAX == HB_DATAGRAM_MAX - WIRE_HEADER_BYTES - WIRE_MAC_BYTES,
	       "include/hb.h knows the sizes of header and HMAC");

enum wire_section {
	SECTION_HEADER = 1,
	SECTION_PEERS,
	SECTION_REQUEST,
	SECTION_REPLIES,
	SECTION_GROUPS, /* This and the following sections contain records. */
	SECTION_RESOURCES,
	SECTION_NODES,
	SECTION_MONITORS,
	SECTION_FENCES,
	SECTION_VOLUMES,
	SECTION_END_, /* End of the record sections. */
	/*
	 * The sender's MAC addresses. This section follows the records in every datagram of a
	 * heartbeat.
	 */
	SECTION_MACS = SECTION_END_,
	SECTION_CONTINUITY, /* Like SECTION_MACS, this section is in every datagram. */
	SECTION_SNAPSHOT,   /* only from a witness */
	SECTION_LINK,	    /* only from and to a witness */
	SECTION_HARDWARE,   /* in every datagram between data nodes */
};

_Static_assert(SECTION_END_ - SECTION_GROUPS == HB_RECORD_SECTIONS, "include/hb.h knows how many");

/* Encoded sizes, for computing how much fits into one datagram. */
/* The size of a section header, which holds the type and the length. */
#define SECTION_BYTES	  3
#define REQUEST_ID_BYTES  13
#define SNAPSHOT_ID_BYTES 13
/* The size of the version and request ID that start each desired-state record. */
#define RECORD_HEADER_BYTES    (12 + REQUEST_ID_BYTES)
#define HB_HEADER_BYTES	       (148 + RECORD_HEADER_BYTES + 23)
#define HB_HEADER_VOTERS_BYTES (HB_HEADER_BYTES + CLUSTER_VOTERS_BYTES)
/* The size of the heartbeat header in version WIRE_MAJOR_NO_SITES. */
#define HB_HEADER_OLD_BYTES (HB_HEADER_BYTES - 6)
/*
 * The size of the fields that precede the per-peer entries: their count, and the masks of heard and
 * granted nodes.
 */
#define PEERS_FIXED_BYTES 9
#define PEER_BYTES	  25
#define REQUEST_BYTES	  (REQUEST_ID_BYTES + 16)
#define WIRE_REPLY_BYTES  (REQUEST_ID_BYTES + 1)
/*
 * The size of the field that starts a section of records, which is the index of its first record.
 */
#define RECORDS_FIXED_BYTES 2
/* The maximum encoded size of a group record, which is the largest of all record types. */
#define GROUP_RECORD_MAX (RECORD_HEADER_BYTES + 7 + RESOURCES_MAX / 8 + 11)

/*
 * Returns whether a number is in the range that the wire format allows. Incarnations, sequence
 * numbers, epochs, times and durations must all be below EPOCH_MAX, so that the sum of two never
 * overflows.
 */
static inline bool wire_is_valid_number(uint64_t v)
{
	return v < EPOCH_MAX;
}

static inline void wire_codec_bounded_u64(struct codec *c, uint64_t *v)
{
	codec_u64(c, v);
	codec_validate(c, wire_is_valid_number(*v));
}

static inline bool wire_is_node_or_none(uint8_t node, const struct hb_limits *limits)
{
	return node < limits->n_nodes || node == NODE_NONE;
}

static inline bool wire_is_valid_node_mask(node_mask mask, const struct hb_limits *limits)
{
	return limits->n_nodes >= NODES_MAX || mask >> limits->n_nodes == 0;
}

/*
 * Returns whether a request ID is valid. Its node must be a configured node, except that NODE_NONE
 * with the number 0 stands for no request.
 */
static inline bool wire_is_valid_request_id(const struct request_id *id,
					    const struct hb_limits *limits)
{
	return wire_is_valid_number(id->incarnation) &&
	       (id->node < limits->n_nodes || (id->number == 0 && id->node == NODE_NONE));
}

/* Checks the fields with which every desired-state record starts. */
static inline bool wire_is_valid_record_header(const struct record_version *version,
					       const struct request_id *request,
					       const struct hb_limits *limits)
{
	return wire_is_valid_number(version->epoch) && wire_is_valid_request_id(request, limits);
}

/* An id is either all zeros, or names an incarnation of one of `n_nodes` nodes. */
static inline void wire_codec_snapshot_id(struct codec *c, uint8_t n_nodes, struct snapshot_id *id)
{
	wire_codec_bounded_u64(c, &id->incarnation);
	codec_u32(c, &id->number);
	codec_u8(c, &id->node);
	if (id->number == 0)
		codec_validate(c, id->incarnation == 0 && id->node == 0);
	else
		codec_validate(c, id->incarnation > 0 && id->node < n_nodes);
}

/* Writes the section type and returns the position of the length field, for wire_section_end(). */
static inline uint8_t *wire_section_begin(struct codec *c, enum wire_section type)
{
	codec_put_u8(c, (uint8_t)type);
	return codec_advance(c, 2);
}

static inline void wire_section_end(const struct codec *c, uint8_t *length)
{
	struct codec w;

	if (!length)
		return;
	w = codec_writer(length, 2);
	codec_put_u16(&w, (uint16_t)(c->at - length - 2));
}

/* ---- hb/wire/wire.c ---- */

/* The fields of the datagram header that depend on the message. */
struct wire_frame {
	uint8_t major;
	uint8_t type; /* enum hb_message_type */
};

/*
 * Completes a datagram whose body of `body_bytes` bytes is already in `out`, by writing the header
 * before it and the HMAC after it. Returns the datagram's length.
 */
size_t wire_add_header_and_hmac(struct wire_frame frame, size_t body_bytes,
				const struct hb_limits *limits, const struct hb_keys *keys,
				uint8_t out[HB_DATAGRAM_MAX]);
/* Returns the oldest major version that can express the header. */
uint8_t wire_choose_major_version(const struct heartbeat_header *header);

/*
 * Decodes a datagram whose header and HMAC have already been verified. Sets all fields of *ret
 * except `key`.
 */
enum hb_drop_reason wire_decode_authenticated(const uint8_t *data, size_t n,
					      const struct hb_limits *limits,
					      struct heartbeat_records *records,
					      struct hb_decoded *ret);

/* ---- hb/wire/wire_body.c ---- */

/*
 * Returns whether a successfully decoded body is a continuation. When a heartbeat spans several
 * datagrams, a continuation is any later datagram that does not repeat the per-peer entries.
 */
bool wire_is_continuation(const uint8_t *body, size_t n);
/*
 * Reads the link section of a successfully decoded body. The link is 0 if the section is absent.
 * Returns false if it is invalid.
 */
bool wire_decode_link(const uint8_t *body, size_t n, uint8_t *ret);
/*
 * Returns whether the heartbeat header uses fields for multi-site clusters, which version
 * WIRE_MAJOR_NO_SITES lacks.
 */
bool wire_needs_site_format(const struct heartbeat_header *header);

/* ---- hb/wire/witness_transfer.c ---- */

/* These decode the body of a datagram, and return false if it is invalid. */
bool wire_decode_chunk(const uint8_t *body, size_t n, struct hb_chunk *ret);
bool wire_decode_fetch(const uint8_t *body, size_t n);
bool wire_decode_config_query(const uint8_t *body, size_t n, struct hb_config_query *ret);

#endif
