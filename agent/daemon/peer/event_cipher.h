/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_PEER_EVENT_CIPHER_H
#define HF_AGENT_DAEMON_PEER_EVENT_CIPHER_H

/* Encrypts the event messages that quote a program's output (BK10), with ChaCha20-Poly1305. */

#include "include/hb.h"

#include <nettle/chacha-poly1305.h>
#include <sys/types.h>

/* A message has a random nonce before the ciphertext, and the tag after it. */
#define EVENT_CIPHER_OVERHEAD (CHACHA_POLY1305_NONCE_SIZE + CHACHA_POLY1305_DIGEST_SIZE)

/* Keys that are derived from the cluster keys, in their order. A zeroed structure has none. */
struct event_cipher {
	uint8_t n;
	uint8_t key[HB_KEYS_MAX][HB_KEY_BYTES];
};

void event_cipher_set_keys(struct event_cipher *cipher, const struct hb_keys *keys);
/* Writes n + EVENT_CIPHER_OVERHEAD bytes. Returns that number, or -errno. Never blocks. */
_must_check_ ssize_t event_cipher_encrypt(const struct event_cipher *cipher, const uint8_t *plain,
					  size_t n, uint8_t *ret);
/* Writes up to n - EVENT_CIPHER_OVERHEAD bytes. Returns that number, or -EBADMSG. */
_must_check_ ssize_t event_cipher_decrypt(const struct event_cipher *cipher, const uint8_t *data,
					  size_t n, uint8_t *ret);

#endif
