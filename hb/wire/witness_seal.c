/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Seals and unseals the snapshot that a witness keeps (docs/design/witness.md, WT3). A sealed
 * snapshot is a count of seals, the seals, and the contents. These functions perform no I/O.
 */
#include "hb/internal.h"
#include "include/witness_wire.h"
#include "lib/util/digest.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define SNAPSHOT_VERSION 1

/* The key is derived, so that a seal is useless as an HMAC of a datagram or of another cluster. */
static void compute_seal(const uint8_t cluster_key[HB_KEY_BYTES], uint64_t cluster_id,
			 const uint8_t *contents, size_t n, uint8_t ret[DIGEST_BYTES])
{
	char cluster[sizeof "0123456789abcdef"];
	const char *const labels[] = {"witness snapshot", cluster, NULL};
	uint8_t key[DIGEST_BYTES];

	(void)snprintf(cluster, sizeof cluster, "%016" PRIx64, cluster_id);
	digest_derive_key(cluster_key, labels, key);
	digest_hmac(key, sizeof key, contents, n, ret);
	explicit_bzero(key, sizeof key);
}

static void codec_snapshot(struct codec *c, struct witness_snapshot *snapshot)
{
	uint8_t version = SNAPSHOT_VERSION;

	codec_u8(c, &version);
	codec_validate(c, version == SNAPSHOT_VERSION);
	wire_codec_snapshot_id(c, NODES_MAX, &snapshot->id);
	codec_u64(c, &snapshot->safety_hash);
	codec_u64(c, &snapshot->objects_hash);
	codec_u64(c, &snapshot->current_volumes);
	codec_u64(c, &snapshot->state.generation);
	codec_unpadded_state(c, &snapshot->state);
}

size_t witness_seal_snapshot(const struct witness_snapshot *snapshot, uint64_t cluster_id,
			     const struct hb_keys *cluster_keys, uint8_t out[WITNESS_SEALED_MAX])
{
	struct codec w = codec_writer(out, WITNESS_SEALED_MAX);
	uint8_t *seals, *contents;

	codec_put_u8(&w, cluster_keys->n);
	seals = codec_advance(&w, (size_t)cluster_keys->n * DIGEST_BYTES);
	contents = w.at;
	codec_snapshot(&w, codec_unconst(snapshot));
	assert(!w.failed);
	for (size_t i = 0; i < cluster_keys->n; i++)
		compute_seal(cluster_keys->key[i], cluster_id, contents, (size_t)(w.at - contents),
			     seals + i * DIGEST_BYTES);
	return (size_t)(w.at - out);
}

/* Reads the seals, and returns whether one of them is valid for the remaining bytes. */
static bool check_seals(struct codec *r, uint64_t cluster_id, const struct hb_keys *cluster_keys)
{
	size_t n_seals = codec_get_u8(r);
	const uint8_t *seals = codec_advance(r, n_seals * DIGEST_BYTES);

	if (r->failed || n_seals > HB_KEYS_MAX)
		return false;
	for (size_t k = 0; k < cluster_keys->n; k++) {
		uint8_t expected[DIGEST_BYTES];

		compute_seal(cluster_keys->key[k], cluster_id, r->at, codec_bytes_left(r),
			     expected);
		for (size_t i = 0; i < n_seals; i++)
			if (digest_equal(expected, seals + i * DIGEST_BYTES, DIGEST_BYTES))
				return true;
	}
	return false;
}

int witness_unseal_snapshot(const struct sealed_snapshot *sealed, uint64_t cluster_id,
			    const struct hb_keys *cluster_keys, struct witness_snapshot *ret)
{
	struct codec r = codec_reader(sealed->data, sealed->n);

	if (!check_seals(&r, cluster_id, cluster_keys))
		return -EKEYREJECTED;
	memset(ret, 0, sizeof *ret);
	codec_snapshot(&r, ret);
	if (r.failed || codec_bytes_left(&r) > 0)
		return -EBADMSG;
	if (ret->id.incarnation != sealed->id.incarnation || ret->id.number != sealed->id.number ||
	    ret->id.node != sealed->id.node)
		return -EBADMSG;
	return 0;
}
