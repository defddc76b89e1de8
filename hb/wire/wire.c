/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Encodes and decodes heartbeat and event datagrams, which consist of a header, a body and an HMAC
 * (docs/design/wire.md). These functions perform no I/O.
 */
#include "hb/internal.h"
#include "lib/util/digest.h"

#include <errno.h>

const char *hb_drop_reason_to_string(enum hb_drop_reason reason)
{
	static const char *const names[HB_DROP_REASON_COUNT_] = {
		[HB_OK] = "ok",
		[HB_DROP_SIZE] = "size",
		[HB_DROP_MAGIC] = "magic",
		[HB_DROP_CLUSTER] = "cluster",
		[HB_DROP_VERSION] = "version",
		[HB_DROP_OLD_VERSION] = "old_version",
		[HB_DROP_KEY] = "key",
		[HB_DROP_HMAC] = "hmac",
		[HB_DROP_SENDER] = "sender",
		[HB_DROP_ADDRESS] = "address",
		[HB_DROP_REPLAY] = "replay",
		[HB_DROP_FORMAT] = "format",
		[HB_DROP_STALE] = "stale",
		[HB_DROP_PROBE] = "probe",
		[HB_DROP_RATE] = "rate",
	};

	return reason < HB_DROP_REASON_COUNT_ ? names[reason] : "unknown";
}

static void compute_datagram_hmac(const uint8_t key[HB_KEY_BYTES], const uint8_t *data, size_t n,
				  uint8_t ret[WIRE_MAC_BYTES])
{
	uint8_t digest[DIGEST_BYTES];

	digest_hmac(key, HB_KEY_BYTES, data, n, digest);
	memcpy(ret, digest, WIRE_MAC_BYTES);
}

/* The datagram header, which precedes the body. */
struct header {
	uint32_t magic;
	uint8_t major, minor;
	uint16_t size;
	uint64_t cluster_id;
	uint32_t key, newest_key;
	uint8_t type;
};

static void codec_datagram_header(struct codec *c, struct header *h)
{
	codec_u32(c, &h->magic);
	codec_u8(c, &h->major);
	codec_u8(c, &h->minor);
	codec_u16(c, &h->size);
	codec_u64(c, &h->cluster_id);
	codec_u32(c, &h->key);
	codec_u32(c, &h->newest_key);
	codec_u8(c, &h->type);
}

size_t wire_add_header_and_hmac(struct wire_frame frame, size_t body_bytes,
				const struct hb_limits *limits, const struct hb_keys *keys,
				uint8_t out[HB_DATAGRAM_MAX])
{
	size_t signed_bytes = WIRE_HEADER_BYTES + body_bytes;
	size_t total = signed_bytes + WIRE_MAC_BYTES;
	struct codec w = codec_writer(out, WIRE_HEADER_BYTES);
	struct header header = {.magic = WIRE_MAGIC,
				.major = frame.major,
				.minor = WIRE_MINOR,
				.size = (uint16_t)total,
				.cluster_id = limits->cluster_id,
				.key = keys->id[keys->sign],
				.newest_key = keys->id[0],
				.type = frame.type};

	codec_datagram_header(&w, &header);
	compute_datagram_hmac(keys->key[keys->sign], out, signed_bytes, out + signed_bytes);
	return total;
}

uint8_t wire_choose_major_version(const struct heartbeat_header *header)
{
	if (cluster_needs_voter_format(&header->cluster))
		return WIRE_MAJOR;
	return wire_needs_site_format(header) ? WIRE_MAJOR_ALL_VOTERS : WIRE_MAJOR_NO_SITES;
}

size_t hb_wire_encode_heartbeat(const struct heartbeat *v, const struct hb_limits *limits,
				const struct hb_keys *keys, struct hb_cursor *cursor,
				uint8_t out[HB_DATAGRAM_MAX])
{
	size_t n = hb_wire_body_encode(v, limits, cursor, out + WIRE_HEADER_BYTES, HB_BODY_MAX);
	uint8_t major = wire_choose_major_version(&v->header);

	return wire_add_header_and_hmac(
		(struct wire_frame){.major = major, .type = HB_MESSAGE_HEARTBEAT}, n, limits, keys,
		out);
}

/*
 * Encodes or decodes all fields of an event message except the payload, which fills the rest of the
 * body.
 */
static void codec_event_msg_header(struct codec *c, const struct hb_limits *limits,
				   struct hb_event_msg *msg)
{
	codec_u8(c, &msg->from);
	wire_codec_bounded_u64(c, &msg->incarnation);
	wire_codec_bounded_u64(c, &msg->sequence);
	codec_zeros(c, 2); /* These bytes are unused. In a heartbeat they hold the part number. */
	codec_u8(c, &msg->to);
	wire_codec_bounded_u64(c, &msg->to_incarnation);
	codec_validate(c, msg->from < limits->n_nodes && msg->to < limits->n_nodes &&
				  msg->incarnation > 0 && msg->to_incarnation > 0);
}

int hb_wire_encode_event_msg(const struct hb_event_msg *msg, const struct hb_limits *limits,
			     const struct hb_keys *keys, uint8_t out[HB_DATAGRAM_MAX])
{
	struct codec w = codec_writer(out + WIRE_HEADER_BYTES, HB_BODY_MAX);

	if (msg->n > HB_EVENT_MSG_MAX)
		return -EMSGSIZE;
	codec_event_msg_header(&w, limits, codec_unconst(msg));
	codec_put_bytes(&w, msg->data, msg->n);
	return (int)wire_add_header_and_hmac(
		(struct wire_frame){.major = WIRE_MAJOR_NO_SITES, .type = HB_MESSAGE_EVENTS},
		HB_BODY_MAX - codec_bytes_left(&w), limits, keys, out);
}

static bool decode_event_msg(const uint8_t *data, size_t n, const struct hb_limits *limits,
			     struct hb_event_msg *ret)
{
	struct codec r = codec_reader(data, n);

	codec_event_msg_header(&r, limits, ret);
	ret->data = r.at;
	ret->n = codec_bytes_left(&r);
	return !r.failed && ret->n <= HB_EVENT_MSG_MAX;
}

enum hb_drop_reason wire_decode_authenticated(const uint8_t *data, size_t n,
					      const struct hb_limits *limits,
					      struct heartbeat_records *records,
					      struct hb_decoded *ret)
{
	struct codec r = codec_reader(data, WIRE_HEADER_BYTES);
	const uint8_t *body = data + WIRE_HEADER_BYTES;
	size_t body_bytes = n - WIRE_HEADER_BYTES - WIRE_MAC_BYTES;
	struct header header;

	codec_datagram_header(&r, &header);
	ret->newest_key = header.newest_key;
	ret->minor = header.minor;
	ret->type = header.type;
	ret->from = body[0];
	ret->part = (uint16_t)(body[WIRE_ORIGIN_BYTES - 2] << 8 | body[WIRE_ORIGIN_BYTES - 1]);
	if (ret->from >= limits->n_nodes)
		return HB_DROP_SENDER;
	switch (ret->type) {
	case HB_MESSAGE_HEARTBEAT:
		if (!hb_wire_body_decode(body, body_bytes, limits, records, &ret->heartbeat))
			return HB_DROP_FORMAT;
		if (!wire_decode_link(body, body_bytes, &ret->link))
			return HB_DROP_FORMAT;
		ret->continuation = wire_is_continuation(body, body_bytes);
		ret->incarnation = ret->heartbeat.header.incarnation;
		ret->sequence = ret->heartbeat.header.sequence;
		return HB_OK;
	case HB_MESSAGE_EVENTS:
		if (!decode_event_msg(body, body_bytes, limits, &ret->event_msg))
			return HB_DROP_FORMAT;
		ret->incarnation = ret->event_msg.incarnation;
		ret->sequence = ret->event_msg.sequence;
		return HB_OK;
	case HB_MESSAGE_OFFER:
	case HB_MESSAGE_SNAPSHOT:
	case HB_MESSAGE_CONFIG_PUT:
	case HB_MESSAGE_CONFIG_REPLY:
		ret->incarnation = ret->sequence = 0;
		return wire_decode_chunk(body, body_bytes, &ret->chunk) ? HB_OK : HB_DROP_FORMAT;
	case HB_MESSAGE_FETCH:
		ret->incarnation = ret->sequence = 0;
		return wire_decode_fetch(body, body_bytes) ? HB_OK : HB_DROP_FORMAT;
	case HB_MESSAGE_CONFIG_QUERY:
		ret->incarnation = ret->sequence = 0;
		return wire_decode_config_query(body, body_bytes, &ret->config_query)
			       ? HB_OK
			       : HB_DROP_FORMAT;
	case HB_MESSAGE_PROBE_REPLY: /* Probe replies have their own format. */
	default:
		return HB_DROP_FORMAT;
	}
}

/* Returns the index of the cluster key with this ID, or keys->n if there is none. */
static uint8_t find_key_index(const struct hb_keys *keys, uint32_t id)
{
	uint8_t i = 0;

	while (i < keys->n && keys->id[i] != id)
		i++;
	return i;
}

static enum hb_drop_reason check_datagram_header(const struct hb_datagram *d,
						 const struct hb_limits *limits, struct header *ret)
{
	struct codec r = codec_reader(d->data, d->n);

	if (d->n < WIRE_HEADER_BYTES + WIRE_ORIGIN_BYTES + WIRE_MAC_BYTES || d->n > HB_DATAGRAM_MAX)
		return HB_DROP_SIZE;
	codec_datagram_header(&r, ret);
	if (ret->magic != WIRE_MAGIC)
		return HB_DROP_MAGIC;
	/*
	 * Only the major version is checked. The additions of a newer minor version are skipped
	 * when decoding.
	 */
	if (ret->major > WIRE_MAJOR)
		return HB_DROP_VERSION;
	if (ret->major < WIRE_MAJOR_NO_SITES)
		return HB_DROP_OLD_VERSION;
	if (ret->size != d->n)
		return HB_DROP_SIZE;
	return ret->cluster_id == limits->cluster_id ? HB_OK : HB_DROP_CLUSTER;
}

uint32_t hb_wire_peek_key_id(const struct hb_datagram *datagram)
{
	struct codec r = codec_reader(datagram->data, datagram->n);
	struct header header;

	codec_datagram_header(&r, &header);
	return header.key;
}

enum hb_drop_reason hb_wire_decode(const struct hb_datagram *datagram,
				   const struct hb_limits *limits, const struct hb_keys *keys,
				   struct heartbeat_records *records, struct hb_decoded *ret)
{
	struct header header;
	enum hb_drop_reason reason = check_datagram_header(datagram, limits, &header);
	size_t signed_bytes = datagram->n - WIRE_MAC_BYTES;
	uint8_t mac[WIRE_MAC_BYTES];
	uint8_t key;

	if (reason != HB_OK)
		return reason;
	key = find_key_index(keys, header.key);
	if (key >= keys->n)
		return HB_DROP_KEY;
	compute_datagram_hmac(keys->key[key], datagram->data, signed_bytes, mac);
	if (!digest_equal(mac, datagram->data + signed_bytes, WIRE_MAC_BYTES))
		return HB_DROP_HMAC;
	ret->key = key;
	return wire_decode_authenticated(datagram->data, datagram->n, limits, records, ret);
}
