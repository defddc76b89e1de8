/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_DIGEST_H
#define HF_UTIL_DIGEST_H

/* What an attacker cannot forge: SHA-256, HMAC-SHA256 (RFC 2104), keys from keys. Pure. */

#include <stddef.h>
#include <stdint.h>

#define DIGEST_BYTES 32

void digest_sha256(const void *data, size_t n, uint8_t ret[DIGEST_BYTES]);
void digest_hmac(const void *key, size_t key_n, const void *data, size_t n,
		 uint8_t ret[DIGEST_BYTES]);
/*
 * HKDF-Expand (RFC 5869) of one block: a key of its own for what `words` name. Each counts with its
 * NUL, so that no two lists are the same; a NULL ends them.
 */
void digest_derive_key(const uint8_t key[DIGEST_BYTES], const char *const *labels,
		   uint8_t ret[DIGEST_BYTES]);
/* In a time that does not tell where two secrets differ. */
_Bool digest_equal(const void *a, const void *b, size_t n);

#endif
