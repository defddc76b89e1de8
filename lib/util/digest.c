/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Cryptographic digests: SHA-256, HMAC-SHA256 (RFC 2104) and key derivation. */
#include "lib/util/digest.h"

#include <nettle/hmac.h>
#include <nettle/memops.h>
#include <string.h>

void digest_sha256(const void *data, size_t n, uint8_t ret[DIGEST_BYTES])
{
	struct sha256_ctx sha;

	sha256_init(&sha);
	sha256_update(&sha, n, data);
	sha256_digest(&sha, DIGEST_BYTES, ret);
	explicit_bzero(&sha, sizeof sha);
}

void digest_hmac(const void *key, size_t key_n, const void *data, size_t n,
		 uint8_t ret[DIGEST_BYTES])
{
	struct hmac_sha256_ctx hmac;

	hmac_sha256_set_key(&hmac, key_n, key);
	hmac_sha256_update(&hmac, n, data);
	hmac_sha256_digest(&hmac, DIGEST_BYTES, ret);
	explicit_bzero(&hmac, sizeof hmac);
}

void digest_derive_key(const uint8_t key[DIGEST_BYTES], const char *const *labels,
		       uint8_t ret[DIGEST_BYTES])
{
	struct hmac_sha256_ctx hmac;
	const uint8_t block = 1;

	hmac_sha256_set_key(&hmac, DIGEST_BYTES, key);
	for (; *labels; labels++)
		hmac_sha256_update(&hmac, strlen(*labels) + 1, (const uint8_t *)*labels);
	hmac_sha256_update(&hmac, sizeof block, &block);
	hmac_sha256_digest(&hmac, DIGEST_BYTES, ret);
	explicit_bzero(&hmac, sizeof hmac);
}

_Bool digest_equal(const void *a, const void *b, size_t n)
{
	return memeql_sec(a, b, n);
}
