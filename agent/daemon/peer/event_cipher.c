/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/peer/event_cipher.h"

#include "lib/util/digest.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

#define NONCE_BYTES CHACHA_POLY1305_NONCE_SIZE
#define TAG_BYTES   CHACHA_POLY1305_DIGEST_SIZE

void event_cipher_set_keys(struct event_cipher *cipher, const struct hb_keys *keys)
{
	explicit_bzero(cipher, sizeof *cipher);
	cipher->n = keys->n;
	for (uint8_t i = 0; i < keys->n; i++)
		digest_derive_key(keys->key[i], (const char *const[]){"holdfast events", NULL},
				  cipher->key[i]);
}

/* In every step of a key rotation, all nodes have the first key of every other node. */
ssize_t event_cipher_encrypt(const struct event_cipher *cipher, const uint8_t *plain, size_t n,
			     uint8_t *ret)
{
	struct chacha_poly1305_ctx state;

	if (cipher->n == 0)
		return -ENOKEY;
	if (getrandom(ret, NONCE_BYTES, GRND_NONBLOCK) != NONCE_BYTES)
		return -EAGAIN;
	chacha_poly1305_set_key(&state, cipher->key[0]);
	chacha_poly1305_set_nonce(&state, ret);
	chacha_poly1305_encrypt(&state, n, ret + NONCE_BYTES, plain);
	chacha_poly1305_digest(&state, TAG_BYTES, ret + NONCE_BYTES + n);
	explicit_bzero(&state, sizeof state);
	return (ssize_t)(n + EVENT_CIPHER_OVERHEAD);
}

ssize_t event_cipher_decrypt(const struct event_cipher *cipher, const uint8_t *data, size_t n,
			     uint8_t *ret)
{
	struct chacha_poly1305_ctx state;
	uint8_t tag[TAG_BYTES];

	for (uint8_t i = 0; n >= EVENT_CIPHER_OVERHEAD && i < cipher->n; i++) {
		size_t length = n - EVENT_CIPHER_OVERHEAD;

		chacha_poly1305_set_key(&state, cipher->key[i]);
		chacha_poly1305_set_nonce(&state, data);
		chacha_poly1305_decrypt(&state, length, ret, data + NONCE_BYTES);
		chacha_poly1305_digest(&state, TAG_BYTES, tag);
		explicit_bzero(&state, sizeof state);
		if (digest_equal(tag, data + NONCE_BYTES + length, TAG_BYTES))
			return (ssize_t)length;
	}
	return -EBADMSG;
}
