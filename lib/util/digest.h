/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_DIGEST_H
#define HF_LIB_UTIL_DIGEST_H

/* Cryptographic digests: SHA-256, HMAC-SHA256 (RFC 2104) and key derivation. */

#include <stddef.h>
#include <stdint.h>

#define DIGEST_BYTES 32

void digest_sha256(const void *data, size_t n, uint8_t ret[DIGEST_BYTES]);
void digest_hmac(const void *key, size_t key_n, const void *data, size_t n,
		 uint8_t ret[DIGEST_BYTES]);
/*
 * Derives a subkey for the purpose named by `labels`, using one block of HKDF-Expand (RFC 5869).
 * The list ends with NULL. Each label is hashed with its NUL, so different lists never produce the
 * same input.
 */
void digest_derive_key(const uint8_t key[DIGEST_BYTES], const char *const *labels,
		       uint8_t ret[DIGEST_BYTES]);
/* Compares two secrets in constant time. */
_Bool digest_equal(const void *a, const void *b, size_t n);

#endif
