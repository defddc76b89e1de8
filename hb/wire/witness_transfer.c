/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The datagrams between a data node and a witness: heartbeats without records, fetches, and the
 * chunks of offers and replies (docs/design/wire.md). These functions perform no I/O.
 */
#include "hb/internal.h"
#include "include/witness_wire.h"
#include "lib/util/digest.h"

#include <assert.h>
#include <errno.h>

#define OFFER_VERSION 1

/* NOLINTNEXTLINE(misc-redundant-expression): the two definitions must be equivalent */
_Static_assert(WITNESS_CHUNK_BYTES == HB_BODY_MAX - WIRE_ORIGIN_BYTES,
	       "include/witness_wire.h knows the size of a chunk's header");

size_t witness_encode_heartbeat(const struct heartbeat_header *header, uint8_t link,
				const struct hb_limits *limits, const struct hb_keys *witness_key,
				uint8_t out[HB_DATAGRAM_MAX])
{
	struct heartbeat bare = {.header = *header};
	struct hb_cursor cursor = {.section = SECTION_END_};
	struct wire_frame frame = {.type = HB_MESSAGE_HEARTBEAT};
	uint8_t *body = out + WIRE_HEADER_BYTES, *section;
	struct codec w;
	size_t n;

	bare.header.request = (struct request){};
	bare.header.n_replies = 0;
	bare.header.hardware = HARDWARE_ABSENT;
	bare.header.macs = (struct mac_list){};
	n = hb_wire_body_encode(&bare, limits, &cursor, body, HB_BODY_MAX);
	w = codec_writer(body + n, HB_BODY_MAX - n);
	section = wire_section_begin(&w, SECTION_LINK);
	codec_put_u8(&w, link);
	wire_section_end(&w, section);
	assert(n > 0 && !w.failed);
	frame.major = wire_choose_major_version(&bare.header);
	return wire_add_header_and_hmac(frame, (size_t)(w.at - body), limits, witness_key, out);
}

size_t witness_encode_fetch(uint8_t from, const struct hb_limits *limits,
			    const struct hb_keys *witness_key, uint8_t out[HB_DATAGRAM_MAX])
{
	const struct wire_frame frame = {.major = WIRE_MAJOR_NO_SITES, .type = HB_MESSAGE_FETCH};
	struct codec w = codec_writer(out + WIRE_HEADER_BYTES, WIRE_ORIGIN_BYTES);

	codec_put_u8(&w, from);
	codec_zeros(&w, codec_bytes_left(&w));
	return wire_add_header_and_hmac(frame, WIRE_ORIGIN_BYTES, limits, witness_key, out);
}

bool wire_decode_fetch(const uint8_t *body, size_t n)
{
	struct codec r = codec_reader(body, n);

	(void)codec_get_u8(&r);
	codec_zeros(&r, WIRE_ORIGIN_BYTES - 1);
	return !r.failed && codec_bytes_left(&r) == 0;
}

/* ---- chunks ---- */

static unsigned int count_chunks(uint32_t size)
{
	return (size + WITNESS_CHUNK_BYTES - 1) / WITNESS_CHUNK_BYTES;
}

static size_t get_chunk_length(uint32_t size, unsigned int index)
{
	size_t left = size - (size_t)index * WITNESS_CHUNK_BYTES;

	return left < WITNESS_CHUNK_BYTES ? left : WITNESS_CHUNK_BYTES;
}

static void hash_transfer(const uint8_t *data, size_t n, uint8_t ret[HB_TRANSFER_HASH_BYTES])
{
	uint8_t digest[DIGEST_BYTES];

	digest_sha256(data, n, digest);
	memcpy(ret, digest, HB_TRANSFER_HASH_BYTES);
}

static void codec_chunk_header(struct codec *c, uint8_t *from, struct hb_chunk *chunk)
{
	codec_u8(c, from);
	codec_bytes(c, chunk->hash, sizeof chunk->hash);
	codec_u32(c, &chunk->size);
	codec_u16(c, &chunk->index);
}

bool wire_decode_chunk(const uint8_t *body, size_t n, struct hb_chunk *ret)
{
	struct codec r = codec_reader(body, n);
	uint8_t from;

	codec_chunk_header(&r, &from, ret);
	ret->data = r.at;
	ret->n = codec_bytes_left(&r);
	if (r.failed || ret->size > WITNESS_TRANSFER_MAX || ret->index >= count_chunks(ret->size))
		return false;
	return ret->n == get_chunk_length(ret->size, ret->index);
}

unsigned int witness_count_chunks(const struct witness_transfer *transfer)
{
	return count_chunks(transfer->size);
}

unsigned int witness_count_reply_chunks(uint32_t n_sealed)
{
	return count_chunks(SNAPSHOT_ID_BYTES + n_sealed);
}

/*
 * Returns the index of the chunk that is the `sent`th to be sent. Each round begins about a third
 * of the transfer later than the previous one, and the rounds begin at every chunk in turn.
 */
static uint16_t choose_chunk(unsigned int sent, unsigned int n_chunks)
{
	unsigned int round = sent / n_chunks;
	unsigned int first = round % 3 * (n_chunks / 3) + round / 3;

	return (uint16_t)((first + sent) % n_chunks);
}

size_t witness_encode_next_chunk(struct witness_transfer *transfer, const struct hb_limits *limits,
				 const struct hb_keys *witness_key, uint8_t out[HB_DATAGRAM_MAX])
{
	const struct wire_frame frame = {.major = WIRE_MAJOR_NO_SITES, .type = transfer->type};
	struct codec w = codec_writer(out + WIRE_HEADER_BYTES, HB_BODY_MAX);
	struct hb_chunk chunk = {.size = transfer->size};

	assert(transfer->size > 0);
	chunk.index = choose_chunk(transfer->n_sent++, count_chunks(transfer->size));
	memcpy(chunk.hash, transfer->hash, sizeof chunk.hash);
	codec_chunk_header(&w, &transfer->from, &chunk);
	codec_put_bytes(&w, transfer->data + (size_t)chunk.index * WITNESS_CHUNK_BYTES,
			get_chunk_length(chunk.size, chunk.index));
	return wire_add_header_and_hmac(frame, HB_BODY_MAX - codec_bytes_left(&w), limits,
					witness_key, out);
}

static void forget_chunks(struct witness_assembly *assembly)
{
	assembly->n_received = 0;
	memset(assembly->received, 0, sizeof assembly->received);
}

bool witness_assemble_chunk(struct witness_assembly *assembly, const struct hb_chunk *chunk)
{
	uint8_t hash[HB_TRANSFER_HASH_BYTES];

	if (assembly->size != chunk->size ||
	    memcmp(assembly->hash, chunk->hash, sizeof chunk->hash) != 0) {
		forget_chunks(assembly);
		assembly->size = chunk->size;
		memcpy(assembly->hash, chunk->hash, sizeof chunk->hash);
	}
	if (assembly->received[chunk->index])
		return false;
	assembly->received[chunk->index] = true;
	assembly->n_received++;
	memcpy(assembly->data + (size_t)chunk->index * WITNESS_CHUNK_BYTES, chunk->data, chunk->n);
	if (assembly->n_received < count_chunks(assembly->size))
		return false;
	forget_chunks(assembly);
	hash_transfer(assembly->data, assembly->size, hash);
	return memcmp(hash, assembly->hash, sizeof hash) == 0;
}

/* ---- the contents of transfers ---- */

static void codec_offer(struct codec *c, struct snapshot_offer *offer)
{
	uint8_t version = OFFER_VERSION;

	codec_u8(c, &version);
	codec_validate(c, version == OFFER_VERSION);
	wire_codec_snapshot_id(c, NODES_MAX, &offer->base);
	wire_codec_bounded_u64(c, &offer->witness_incarnation);
	codec_witness_settings(c, &offer->settings);
	codec_snapshot_label(c, offer->settings.n_nodes, &offer->label);
	codec_validate(c, offer->label.id.number > 0);
}

/* Appends a sealed snapshot or a copy to the bytes that `w` has written into the transfer. */
static void finish_transfer(struct witness_transfer *transfer, struct codec *w,
			    const uint8_t *sealed, size_t n)
{
	if (n > 0)
		codec_put_bytes(w, sealed, n);
	assert(!w->failed);
	transfer->n_sent = 0;
	transfer->size = (uint32_t)(w->at - transfer->data);
	hash_transfer(transfer->data, transfer->size, transfer->hash);
}

void witness_prepare_offer(uint8_t from, const struct snapshot_offer *offer, const uint8_t *sealed,
			   size_t n, struct witness_transfer *ret)
{
	struct codec w = codec_writer(ret->data, sizeof ret->data);

	ret->type = HB_MESSAGE_OFFER;
	ret->from = from;
	codec_offer(&w, codec_unconst(offer));
	finish_transfer(ret, &w, sealed, n);
}

void witness_prepare_reply(uint8_t from, const struct sealed_snapshot *sealed,
			   struct witness_transfer *ret)
{
	struct codec w = codec_writer(ret->data, sizeof ret->data);

	ret->type = HB_MESSAGE_SNAPSHOT;
	ret->from = from;
	wire_codec_snapshot_id(&w, NODES_MAX, codec_unconst(&sealed->id));
	finish_transfer(ret, &w, sealed->data, sealed->n);
}

/* The sealed snapshot fills the rest of a transfer. */
static int take_sealed_bytes(const struct codec *r, struct sealed_snapshot *ret)
{
	ret->data = r->at;
	ret->n = codec_bytes_left(r);
	if (r->failed || ret->id.number == 0 || ret->n == 0 || ret->n > WITNESS_SEALED_MAX)
		return -EBADMSG;
	return 0;
}

int witness_decode_offer(const uint8_t *data, size_t n, struct snapshot_offer *ret,
			 struct sealed_snapshot *ret_sealed)
{
	struct codec r = codec_reader(data, n);

	memset(ret, 0, sizeof *ret);
	codec_offer(&r, ret);
	ret_sealed->id = ret->label.id;
	return take_sealed_bytes(&r, ret_sealed);
}

int witness_decode_reply(const uint8_t *data, size_t n, struct sealed_snapshot *ret_sealed)
{
	struct codec r = codec_reader(data, n);

	wire_codec_snapshot_id(&r, NODES_MAX, &ret_sealed->id);
	return take_sealed_bytes(&r, ret_sealed);
}

/* ---- copies of the configuration (WT14) ---- */

void codec_config_version(struct codec *c, struct config_version *version)
{
	wire_codec_bounded_u64(c, &version->generation);
	codec_u64(c, &version->hash);
}

static void codec_config_query(struct codec *c, uint8_t *from, struct hb_config_query *query)
{
	codec_u8(c, from);
	codec_config_version(c, &query->version);
	codec_bool(c, &query->wants_text);
	codec_zeros(c, 1);
}

size_t witness_encode_config_query(uint8_t from, const struct hb_config_query *query,
				   const struct hb_limits *limits,
				   const struct hb_keys *witness_key, uint8_t out[HB_DATAGRAM_MAX])
{
	const struct wire_frame frame = {.major = WIRE_MAJOR_NO_SITES,
					 .type = HB_MESSAGE_CONFIG_QUERY};
	struct codec w = codec_writer(out + WIRE_HEADER_BYTES, WIRE_ORIGIN_BYTES);

	codec_config_query(&w, &from, codec_unconst(query));
	return wire_add_header_and_hmac(frame, WIRE_ORIGIN_BYTES, limits, witness_key, out);
}

bool wire_decode_config_query(const uint8_t *body, size_t n, struct hb_config_query *ret)
{
	struct codec r = codec_reader(body, n);
	uint8_t from;

	codec_config_query(&r, &from, ret);
	return !r.failed && codec_bytes_left(&r) == 0;
}

void witness_prepare_copy(enum hb_message_type type, uint8_t from, const struct config_copy *copy,
			  struct witness_transfer *ret)
{
	struct codec w = codec_writer(ret->data, sizeof ret->data);

	ret->type = (uint8_t)type;
	ret->from = from;
	codec_config_version(&w, codec_unconst(&copy->version));
	finish_transfer(ret, &w, copy->data, copy->n);
}

int witness_decode_copy(const uint8_t *data, size_t n, struct config_copy *ret)
{
	struct codec r = codec_reader(data, n);

	codec_config_version(&r, &ret->version);
	ret->data = r.at;
	ret->n = codec_bytes_left(&r);
	return r.failed || ret->n > WITNESS_COPY_MAX ? -EBADMSG : 0;
}
