/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Encodes probes for the BPF responder and decodes its replies (docs/design/kernel.md, Datagram).
 * These functions perform no I/O.
 */
#include "hb/internal.h"
#include "include/hb_bpf.h"
#include "lib/util/digest.h"

#include <linux/types.h>

/* These headers must come last, because they need the types that are included above. */
#include "hb/bpf/layout.h"
#include "hb/bpf/siphash.h"

#define DERIVE_TEXT  "holdfast kernel path 1"
#define SIGNED_WORDS (KERNEL_SIGNED_BYTES / 8)

_Static_assert(HB_PROBE_BYTES == KERNEL_PROBE_BYTES, "the codec and BPF agree");
_Static_assert(HB_KEYS_MAX == KERNEL_KEYS_MAX, "the codec and BPF agree");
_Static_assert(LINKS_MAX == KERNEL_LINKS_MAX && NODES_MAX == KERNEL_NODES_MAX,
	       "the codec and BPF agree");

void hb_probe_keys_derive(const struct hb_keys *keys, struct hb_probe_keys *ret)
{
	uint8_t digest[DIGEST_BYTES];

	*ret = (struct hb_probe_keys){.n = keys->n, .sign = keys->sign};
	for (uint8_t i = 0; i < keys->n; i++) {
		digest_hmac(keys->key[i], HB_KEY_BYTES, DERIVE_TEXT, strlen(DERIVE_TEXT), digest);
		ret->id[i] = keys->id[i];
		memcpy(ret->key[i], digest, sizeof ret->key[i]);
		ret->key[i][0] = le64toh(ret->key[i][0]);
		ret->key[i][1] = le64toh(ret->key[i][1]);
	}
	explicit_bzero(digest, sizeof digest);
}

static void compute_probe_mac(const uint8_t *data, const uint64_t key[2], __u64 ret[2])
{
	const __u64 k[2] = {key[0], key[1]};
	__u64 words[SIGNED_WORDS];

	memcpy(words, data, sizeof words); /* `data` may be unaligned. */
	siphash_128(words, SIGNED_WORDS, k, ret);
}

/* All fields of a probe or reply datagram except its message authentication code. */
struct datagram {
	uint32_t magic;
	uint8_t version;
	uint64_t cluster_id;
	uint32_t key;
	struct kernel_probe body;
};

static void codec_probe_datagram(struct codec *c, struct datagram *d)
{
	__u64 *const numbers[] = {
		&d->body.incarnation, &d->body.stamp,	       &d->body.lease_epoch,
		&d->body.installed,   &d->body.to_incarnation, &d->body.token,
		&d->body.lease_us,    &d->body.to_lease_epoch, &d->body.progress,
		&d->body.age_us,
	};

	codec_u32(c, &d->magic);
	codec_u8(c, &d->version);
	codec_u8(c, &d->body.type);
	codec_u8(c, &d->body.from);
	codec_u8(c, &d->body.to);
	codec_u64(c, &d->cluster_id);
	codec_u32(c, &d->key);
	codec_u8(c, &d->body.link);
	codec_u8(c, &d->body.flags);
	codec_zeros(c, 2);
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
		/* On some platforms uint64_t and __u64 are different types. */
		uint64_t v = *numbers[i];

		codec_u64(c, &v);
		*numbers[i] = v;
	}
}

void hb_probe_encode(const struct hb_probe_route *route, const struct bpf_probe_request *probe,
		     const struct hb_probe_keys *keys, uint8_t out[HB_PROBE_BYTES])
{
	uint8_t sign = keys->sign < keys->n ? keys->sign : 0;
	struct codec w = codec_writer(out, KERNEL_SIGNED_BYTES);
	struct datagram d = {
		.magic = KERNEL_MAGIC,
		.version = KERNEL_VERSION,
		.cluster_id = route->cluster_id,
		.key = keys->id[sign],
		/* The fields that are not set here are used only in replies. */
		.body = {.type = KERNEL_PROBE,
			 .from = route->from,
			 .to = route->to,
			 .link = route->link,
			 .flags = (uint8_t)((probe->grant ? KERNEL_FLAG_GRANT : 0) |
					    (probe->excluded ? KERNEL_FLAG_OUTSIDE : 0)),
			 .incarnation = probe->incarnation,
			 .stamp = probe->stamp.us,
			 .lease_epoch = probe->lease_epoch,
			 .installed = probe->installed,
			 .to_incarnation = probe->to_incarnation,
			 .token = probe->grant ? probe->token : 0,
			 .lease_us = probe->grant ? probe->lease_us : 0,
			 .progress = probe->wakeup_us,
			 .age_us = probe->grant ? probe->token_age_us : 0},
	};
	__u64 mac[2] = {};

	codec_probe_datagram(&w, &d);
	/* Without a key the MAC is zero, which no peer accepts. */
	if (keys->n > 0)
		compute_probe_mac(out, keys->key[sign], mac);
	memcpy(out + KERNEL_SIGNED_BYTES, mac, sizeof mac);
}

bool hb_is_probe_datagram(const uint8_t *data, size_t n)
{
	struct codec r = codec_reader(data, n);

	return codec_get_u32(&r) == KERNEL_MAGIC;
}

static bool is_probe_mac_valid(const uint8_t *data, const uint64_t key[2])
{
	__u64 mac[2], theirs[2];

	compute_probe_mac(data, key, mac);
	memcpy(theirs, data + KERNEL_SIGNED_BYTES, sizeof theirs);
	/* Compare without branches, so that the time taken reveals nothing about the MAC. */
	return ((mac[0] ^ theirs[0]) | (mac[1] ^ theirs[1])) == 0;
}

static enum hb_drop_reason authenticate_probe(const uint8_t *data, uint32_t id,
					      const struct hb_probe_keys *keys)
{
	for (uint8_t i = 0; i < keys->n; i++) {
		if (keys->id[i] == id)
			return is_probe_mac_valid(data, keys->key[i]) ? HB_OK : HB_DROP_HMAC;
	}
	return HB_DROP_KEY;
}

static bool is_probe_reply_valid(const struct kernel_probe *p)
{
	const unsigned int flags = KERNEL_FLAG_GRANT | KERNEL_FLAG_GONE | KERNEL_FLAG_LEASED |
				   KERNEL_FLAG_FIPS_BLOCKED;

	return p->type == KERNEL_REPLY && !(p->flags & ~flags) && p->incarnation > 0 &&
	       wire_is_valid_number(p->incarnation) && wire_is_valid_number(p->stamp) &&
	       wire_is_valid_number(p->lease_epoch) && wire_is_valid_number(p->installed) &&
	       p->to_incarnation > 0 && wire_is_valid_number(p->to_incarnation) &&
	       wire_is_valid_number(p->lease_us) && wire_is_valid_number(p->to_lease_epoch) &&
	       wire_is_valid_number(p->progress) && wire_is_valid_number(p->age_us) &&
	       (p->flags & KERNEL_FLAG_GRANT || p->lease_us == 0) &&
	       (!(p->flags & KERNEL_FLAG_FIPS_BLOCKED) || p->installed > 0);
}

enum hb_drop_reason hb_probe_decode_reply(const struct hb_datagram *datagram,
					  const struct hb_probe_route *route,
					  const struct hb_probe_keys *keys,
					  struct bpf_probe_reply *ret)
{
	struct codec r = codec_reader(datagram->data, datagram->n);
	struct datagram d = {};
	const struct kernel_probe *p = &d.body;
	enum hb_drop_reason reason;

	codec_probe_datagram(&r, &d);
	if (d.magic != KERNEL_MAGIC)
		return HB_DROP_MAGIC;
	if (datagram->n != HB_PROBE_BYTES)
		return HB_DROP_SIZE;
	if (d.version != KERNEL_VERSION)
		return HB_DROP_VERSION;
	if (d.cluster_id != route->cluster_id)
		return HB_DROP_CLUSTER;
	reason = authenticate_probe(datagram->data, d.key, keys);
	if (reason != HB_OK)
		return reason;
	if (p->from != route->to || p->to != route->from || p->link != route->link)
		return HB_DROP_SENDER;
	if (p->type == KERNEL_PROBE)
		return HB_DROP_PROBE;
	if (r.failed || !is_probe_reply_valid(p))
		return HB_DROP_FORMAT;
	*ret = (struct bpf_probe_reply){
		.incarnation = p->incarnation,
		.stamp = {p->stamp},
		.from_incarnation = p->to_incarnation,
		.token = p->token,
		.lease_us = p->lease_us,
		.lease_epoch = p->to_lease_epoch,
		.progress = p->progress,
		.age_us = p->age_us,
		.fips_blocked_epoch = p->flags & KERNEL_FLAG_FIPS_BLOCKED ? p->installed : 0,
		.from = p->from,
		.grant = p->flags & KERNEL_FLAG_GRANT,
		.daemon_gone = p->flags & KERNEL_FLAG_GONE,
		.lease_valid = p->flags & KERNEL_FLAG_LEASED};
	return HB_OK;
}
