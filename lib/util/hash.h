/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_HASH_H
#define HF_LIB_UTIL_HASH_H

/*
 * Non-cryptographic checksums. They do not protect against an attacker; heartbeats use an HMAC for
 * that. Pure.
 */

#include <stddef.h>
#include <stdint.h>

/* CRC-32C (Castagnoli, RFC 3720 appendix B.4), used for records on disk. Start with 0. */
uint32_t crc32c(uint32_t crc, const void *data, size_t n);

/* 64-bit FNV-1a, used for tables that two nodes compare. Start with HASH64_INIT. */
#define HASH64_INIT 0xcbf29ce484222325ULL
uint64_t hash64(uint64_t hash, const void *data, size_t n);
/* hash64() over the eight bytes of `v`, independent of byte order. */
uint64_t hash64_u64(uint64_t hash, uint64_t v);

/* A fast hash for change detection. Its values must never leave this process. */
static inline uint64_t hash64_mix(uint64_t hash, uint64_t v)
{
	hash = (hash ^ v) * 0x9e3779b97f4a7c15ULL;
	return hash ^ hash >> 32;
}

#endif
