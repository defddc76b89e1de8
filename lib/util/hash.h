/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_HASH_H
#define HF_LIB_UTIL_HASH_H

/*
 * Non-cryptographic checksums and hashes. They do not protect against an attacker; heartbeats use
 * an HMAC for that.
 */

#include <stddef.h>
#include <stdint.h>

/*
 * Updates a CRC-32C checksum (Castagnoli, RFC 3720 appendix B.4), which protects records on disk.
 * Pass 0 as `crc` in the first call.
 */
uint32_t crc32c(uint32_t crc, const void *data, size_t n);

/*
 * The initial value for hash64(), a 64-bit FNV-1a hash with which nodes check that their tables are
 * equal.
 */
#define HASH64_INIT 0xcbf29ce484222325ULL
uint64_t hash64(uint64_t hash, const void *data, size_t n);
/*
 * Adds the eight bytes of `v` to a hash64() hash. The result does not depend on the machine's byte
 * order.
 */
uint64_t hash64_u64(uint64_t hash, uint64_t v);

/*
 * Mixes `v` into a fast hash for detecting changes. Its values are only for use within this
 * process, and must never be stored or sent.
 */
static inline uint64_t hash64_mix(uint64_t hash, uint64_t v)
{
	hash = (hash ^ v) * 0x9e3779b97f4a7c15ULL;
	return hash ^ hash >> 32;
}

#endif
