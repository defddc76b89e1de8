/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Non-cryptographic checksums. */
#include "lib/util/hash.h"

#include <endian.h>
#include <string.h>

#define FNV_PRIME 0x100000001b3ULL

uint64_t hash64(uint64_t hash, const void *data, size_t n)
{
	const uint8_t *p = data;

	for (size_t i = 0; i < n; i++)
		hash = (hash ^ p[i]) * FNV_PRIME;
	return hash;
}

uint64_t hash64_u64(uint64_t hash, uint64_t v)
{
	for (int i = 0; i < 8; i++, v >>= 8)
		hash = (hash ^ (v & 0xff)) * FNV_PRIME;
	return hash;
}

/* ---- CRC-32C ---- */

#define POLYNOMIAL 0x82f63b78 /* The Castagnoli polynomial, bit-reversed. */

/*
 * Lookup tables for computing CRC-32C eight bytes at a time (slicing-by-8). Speed matters because
 * every write of the state file checksums a slot of 80 KiB. Table 0 is the usual byte table. Entry
 * i of table k is the CRC of entry i of table k - 1 extended by one more zero byte.
 */
static uint32_t crc_table[8][256];

static __attribute__((constructor)) void init_crc32c_table(void)
{
	for (uint32_t i = 0; i < 256; i++) {
		uint32_t crc = i;

		for (int bit = 0; bit < 8; bit++)
			crc = crc >> 1 ^ (crc & 1 ? POLYNOMIAL : 0);
		crc_table[0][i] = crc;
	}
	for (size_t k = 1; k < 8; k++)
		for (size_t i = 0; i < 256; i++)
			crc_table[k][i] =
				crc_table[k - 1][i] >> 8 ^ crc_table[0][crc_table[k - 1][i] & 0xff];
}

uint32_t crc32c(uint32_t crc, const void *data, size_t n)
{
	const uint8_t *p = data;

	crc = ~crc;
	for (; n >= 8; n -= 8, p += 8) {
		uint64_t v;

		memcpy(&v, p, sizeof v);
		v = le64toh(v) ^ crc;
		/*
		 * This is unrolled by hand, because gcc -O2 does not unroll the equivalent loop,
		 * which runs at half the speed.
		 */
		crc = crc_table[7][v & 0xff] ^ crc_table[6][v >> 8 & 0xff] ^
		      crc_table[5][v >> 16 & 0xff] ^ crc_table[4][v >> 24 & 0xff] ^
		      crc_table[3][v >> 32 & 0xff] ^ crc_table[2][v >> 40 & 0xff] ^
		      crc_table[1][v >> 48 & 0xff] ^ crc_table[0][v >> 56];
	}
	for (; n > 0; n--, p++)
		crc = crc >> 8 ^ crc_table[0][(crc ^ *p) & 0xff];
	return ~crc;
}
