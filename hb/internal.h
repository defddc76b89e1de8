/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_INTERNAL_H
#define HF_HB_INTERNAL_H

/*
 * Definitions shared by the files of the wire codec: section types, sizes (docs/design/wire.md) and
 * range checks. One function both encodes and decodes each part (lib/util/codec.h). Checks apply
 * only when decoding; the sender is responsible for the values that it encodes.
 */

#include "include/hb.h"
#include "include/record_codec.h"

#define WIRE_MAGIC 0x48466862U /* "HFhb" */
#define WIRE_MAJOR 5
/* The oldest supported major version. It is sent as long as no site field is in use. */
#define WIRE_MAJOR_NO_SITES	4
#define WIRE_MINOR		3
#define WIRE_MINOR_CONTINUATION 2 /* The first minor version that supports continuation parts. */
#define WIRE_HEADER_BYTES	25
#define WIRE_ORIGIN_BYTES	19 /* start of each body: from, incarnation, sequence, part */
#define WIRE_MAC_BYTES		16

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
	SECTION_END_,		     /* End of the record sections. */
	SECTION_MACS = SECTION_END_, /* Present in every part, after the records. */
};

_Static_assert(SECTION_END_ - SECTION_GROUPS == HB_RECORD_SECTIONS, "include/hb.h knows how many");

/* Encoded sizes, for computing how much fits into one datagram. */
#define SECTION_BYTES	    3 /* type, length */
#define REQUEST_ID_BYTES    13
#define RECORD_HEADER_BYTES (12 + REQUEST_ID_BYTES) /* version, request */
#define HB_HEADER_BYTES	    (148 + RECORD_HEADER_BYTES + 23)
#define HB_HEADER_OLD_BYTES (HB_HEADER_BYTES - 6) /* WIRE_MAJOR_NO_SITES */
#define PEERS_FIXED_BYTES   9			  /* count, heard, grant */
#define PEER_BYTES	    25
#define REQUEST_BYTES	    (REQUEST_ID_BYTES + 16)
#define WIRE_REPLY_BYTES    (REQUEST_ID_BYTES + 1)
#define RECORDS_FIXED_BYTES 2 /* Index of the first record. */
/* The largest record of any type. */
#define GROUP_RECORD_MAX (RECORD_HEADER_BYTES + 7 + RESOURCES_MAX / 8 + 11)

/* Incarnations, sequences, epochs, instants and durations on the wire are all below EPOCH_MAX,
 * so that the sum of two never overflows. */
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

/* The node may be NODE_NONE only if the number is 0, which means no request. */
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

/* Decodes a datagram whose header and HMAC have been checked; sets all of *ret but `key`. */
enum hb_drop_reason wire_decode_authenticated(const uint8_t *data, size_t n,
					      const struct hb_limits *limits,
					      struct heartbeat_records *records,
					      struct hb_decoded *ret);

/* ---- hb/wire/wire_body.c ---- */

/*
 * Returns true if a successfully decoded body is a continuation, which omits the per-peer entries
 * of part 0.
 */
bool wire_is_continuation(const uint8_t *body, size_t n);
/* Returns true if the header uses fields that the oldest supported version lacks. */
bool wire_needs_site_format(const struct heartbeat_header *header);

#endif
