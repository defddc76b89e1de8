/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Probes of the kernel path and their answers (docs/kernel.md, Datagram). Pure. */
#include "hb/internal.h"
#include "include/kernel.h"
#include "util/digest.h"

#include <linux/types.h>

/* these need the types included above */
#include "hb/bpf/layout.h"
#include "hb/bpf/siphash.h"

#define DERIVE_TEXT "holdfast kernel path 1"
#define WORDS	    (KERNEL_SIGNED_BYTES / 8)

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

static void make_mac(const uint8_t *data, const uint64_t key[2], __u64 ret[2])
{
	const __u64 k[2] = {key[0], key[1]};
	__u64 words[WORDS];

	memcpy(words, data, sizeof words); /* `data` may lie anywhere */
	siphash_128(words, WORDS, k, ret);
}

/* All but the MAC. */
struct datagram {
	uint32_t magic;
	uint8_t version;
	uint64_t cluster_id;
	uint32_t key;
	struct kernel_probe body;
};

static void code_datagram(struct codec *c, struct datagram *d)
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
		uint64_t v = *numbers[i]; /* of another type than __u64 here and there */

		codec_u64(c, &v);
		*numbers[i] = v;
	}
}

void hb_probe_encode(const struct hb_probe_route *route, const struct probe *probe,
		     const struct hb_probe_keys *keys, uint8_t out[HB_PROBE_BYTES])
{
	uint8_t sign = keys->sign < keys->n ? keys->sign : 0;
	struct codec w = codec_writer(out, KERNEL_SIGNED_BYTES);
	struct datagram d = {
		.magic = KERNEL_MAGIC,
		.version = KERNEL_VERSION,
		.cluster_id = route->cluster_id,
		.key = keys->id[sign],
		/* The rest is for the answer. */
		.body = {.type = KERNEL_PROBE,
			 .from = route->from,
			 .to = route->to,
			 .link = route->link,
			 .flags = (uint8_t)((probe->grant ? KERNEL_FLAG_GRANT : 0) |
					    (probe->outside ? KERNEL_FLAG_OUTSIDE : 0)),
			 .incarnation = probe->incarnation,
			 .stamp = probe->stamp.us,
			 .lease_epoch = probe->lease_epoch,
			 .installed = probe->installed,
			 .to_incarnation = probe->to_incarnation,
			 .token = probe->grant ? probe->token : 0,
			 .lease_us = probe->grant ? probe->lease_us : 0,
			 .progress = probe->alarm_us,
			 .age_us = probe->grant ? probe->token_age_us : 0},
	};
	__u64 mac[2] = {};

	code_datagram(&w, &d);
	/* Without a key the MAC is zero, which nobody accepts. */
	if (keys->n > 0)
		make_mac(out, keys->key[sign], mac);
	memcpy(out + KERNEL_SIGNED_BYTES, mac, sizeof mac);
}

bool hb_probe_is(const uint8_t *data, size_t n)
{
	struct codec r = codec_reader(data, n);

	return codec_get_u32(&r) == KERNEL_MAGIC;
}

static bool mac_ok(const uint8_t *data, const uint64_t key[2])
{
	__u64 mac[2], theirs[2];

	make_mac(data, key, mac);
	memcpy(theirs, data + KERNEL_SIGNED_BYTES, sizeof theirs);
	return ((mac[0] ^ theirs[0]) | (mac[1] ^ theirs[1])) == 0; /* in constant time */
}

static enum hb_refusal check_key(const uint8_t *data, uint32_t id, const struct hb_probe_keys *keys)
{
	for (uint8_t i = 0; i < keys->n; i++) {
		if (keys->id[i] == id)
			return mac_ok(data, keys->key[i]) ? HB_OK : HB_REFUSED_HMAC;
	}
	return HB_REFUSED_KEY;
}

static bool answer_ok(const struct kernel_probe *p)
{
	const unsigned int flags =
		KERNEL_FLAG_GRANT | KERNEL_FLAG_GONE | KERNEL_FLAG_LEASED | KERNEL_FLAG_DARK;

	return p->type == KERNEL_ANSWER && !(p->flags & ~flags) && p->incarnation > 0 &&
	       wire_number_ok(p->incarnation) && wire_number_ok(p->stamp) &&
	       wire_number_ok(p->lease_epoch) && wire_number_ok(p->installed) &&
	       p->to_incarnation > 0 && wire_number_ok(p->to_incarnation) &&
	       wire_number_ok(p->lease_us) && wire_number_ok(p->to_lease_epoch) &&
	       wire_number_ok(p->progress) && wire_number_ok(p->age_us) &&
	       (p->flags & KERNEL_FLAG_GRANT || p->lease_us == 0) &&
	       (!(p->flags & KERNEL_FLAG_DARK) || p->installed > 0);
}

enum hb_refusal hb_probe_decode(const struct hb_datagram *datagram,
				const struct hb_probe_route *route,
				const struct hb_probe_keys *keys, struct probe_answer *ret)
{
	struct codec r = codec_reader(datagram->data, datagram->n);
	struct datagram d = {};
	const struct kernel_probe *p = &d.body;
	enum hb_refusal refusal;

	code_datagram(&r, &d);
	if (d.magic != KERNEL_MAGIC)
		return HB_REFUSED_MAGIC;
	if (datagram->n != HB_PROBE_BYTES)
		return HB_REFUSED_SIZE;
	if (d.version != KERNEL_VERSION)
		return HB_REFUSED_VERSION;
	if (d.cluster_id != route->cluster_id)
		return HB_REFUSED_CLUSTER;
	refusal = check_key(datagram->data, d.key, keys);
	if (refusal != HB_OK)
		return refusal;
	if (p->from != route->to || p->to != route->from || p->link != route->link)
		return HB_REFUSED_SENDER;
	if (p->type == KERNEL_PROBE)
		return HB_REFUSED_PROBE;
	if (r.bad || !answer_ok(p))
		return HB_REFUSED_FORMAT;
	*ret = (struct probe_answer){.incarnation = p->incarnation,
				     .stamp = {p->stamp},
				     .from_incarnation = p->to_incarnation,
				     .token = p->token,
				     .lease_us = p->lease_us,
				     .lease_epoch = p->to_lease_epoch,
				     .progress = p->progress,
				     .age_us = p->age_us,
				     .dark = p->flags & KERNEL_FLAG_DARK ? p->installed : 0,
				     .from = p->from,
				     .grant = p->flags & KERNEL_FLAG_GRANT,
				     .gone = p->flags & KERNEL_FLAG_GONE,
				     .leased = p->flags & KERNEL_FLAG_LEASED};
	return HB_OK;
}
