/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Encrypts and decrypts the copy of the configuration that a witness keeps (docs/design/witness.md,
 * WT14), with ChaCha20-Poly1305. These functions perform no I/O.
 */
#include "hb/internal.h"
#include "include/witness_wire.h"
#include "lib/util/digest.h"

#include <assert.h>
#include <errno.h>
#include <nettle/chacha-poly1305.h>

#define TAG_BYTES CHACHA_POLY1305_DIGEST_SIZE

static_assert(WITNESS_COPY_NONCE_BYTES == CHACHA_POLY1305_NONCE_SIZE &&
		      WITNESS_COPY_OVERHEAD - WITNESS_COPY_KEY_ID_BYTES -
				      WITNESS_COPY_NONCE_BYTES ==
			      TAG_BYTES,
	      "include/witness_wire.h knows the sizes of the cipher");

struct cipher_input {
	const uint8_t *cluster_key, *nonce;
	uint64_t cluster_id;
	struct config_version version;
};

/* The tag covers the cluster and the version, so a witness cannot pass one copy off as another. */
static void init_cipher(struct chacha_poly1305_ctx *cipher, struct cipher_input in)
{
	uint8_t key[DIGEST_BYTES], associated[sizeof in.cluster_id + sizeof in.version];
	struct codec w = codec_writer(associated, sizeof associated);

	codec_u64(&w, &in.cluster_id);
	codec_config_version(&w, &in.version);
	digest_derive_key(in.cluster_key, (const char *const[]){"witness configuration", NULL},
			  key);
	chacha_poly1305_set_key(cipher, key);
	chacha_poly1305_set_nonce(cipher, in.nonce);
	chacha_poly1305_update(cipher, sizeof associated, associated);
	explicit_bzero(key, sizeof key);
}

int witness_encrypt_config(const struct config_plaintext *plain, uint64_t cluster_id,
			   const struct hb_keys *cluster_keys, uint8_t out[WITNESS_COPY_MAX])
{
	struct codec w = codec_writer(out, WITNESS_COPY_MAX);
	struct chacha_poly1305_ctx cipher;
	size_t n = strlen(plain->text);

	if (n > WITNESS_COPY_MAX - WITNESS_COPY_OVERHEAD)
		return -EMSGSIZE;
	codec_put_u32(&w, cluster_keys->id[0]);
	codec_put_bytes(&w, plain->nonce, sizeof plain->nonce);
	init_cipher(&cipher, (struct cipher_input){cluster_keys->key[0], plain->nonce, cluster_id,
						   plain->version});
	chacha_poly1305_encrypt(&cipher, n, w.at, (const uint8_t *)plain->text);
	chacha_poly1305_digest(&cipher, TAG_BYTES, w.at + n);
	explicit_bzero(&cipher, sizeof cipher);
	return (int)(n + WITNESS_COPY_OVERHEAD);
}

static const uint8_t *find_key(const struct config_copy *copy, const struct hb_keys *cluster_keys)
{
	struct codec r = codec_reader(copy->data, copy->n);
	uint32_t id = codec_get_u32(&r);

	for (uint8_t k = 0; !r.failed && k < cluster_keys->n; k++)
		if (cluster_keys->id[k] == id)
			return cluster_keys->key[k];
	return NULL;
}

bool witness_copy_has_known_key(const struct config_copy *copy, const struct hb_keys *cluster_keys)
{
	return find_key(copy, cluster_keys) != NULL;
}

int witness_decrypt_config(const struct config_copy *copy, uint64_t cluster_id,
			   const struct hb_keys *cluster_keys, char ret_text[WITNESS_COPY_MAX])
{
	const uint8_t *key = find_key(copy, cluster_keys);
	struct chacha_poly1305_ctx cipher;
	uint8_t tag[TAG_BYTES];

	if (copy->n < WITNESS_COPY_OVERHEAD || copy->n > WITNESS_COPY_MAX)
		return -EBADMSG;
	if (!key)
		return -EKEYREJECTED;
	const uint8_t *nonce = copy->data + WITNESS_COPY_KEY_ID_BYTES;
	const uint8_t *encrypted = nonce + WITNESS_COPY_NONCE_BYTES;
	size_t n = copy->n - WITNESS_COPY_OVERHEAD;

	init_cipher(&cipher, (struct cipher_input){key, nonce, cluster_id, copy->version});
	chacha_poly1305_decrypt(&cipher, n, (uint8_t *)ret_text, encrypted);
	chacha_poly1305_digest(&cipher, TAG_BYTES, tag);
	explicit_bzero(&cipher, sizeof cipher);
	ret_text[n] = '\0';
	return digest_equal(tag, encrypted + n, TAG_BYTES) ? 0 : -EBADMSG;
}
