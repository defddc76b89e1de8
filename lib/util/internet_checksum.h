/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_INTERNET_CHECKSUM_H
#define HF_LIB_UTIL_INTERNET_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>

/*
 * Computes the Internet checksum (RFC 1071) over big-endian words. `sum` is the sum of further
 * words, as of a pseudo-header. The result is 0 for data that includes a correct checksum.
 */
static inline uint16_t internet_checksum(const uint8_t *data, size_t n, uint32_t sum)
{
	for (size_t i = 0; i + 1 < n; i += 2)
		sum += (uint32_t)data[i] << 8 | data[i + 1];
	if (n & 1)
		sum += (uint32_t)data[n - 1] << 8;
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)~sum;
}

#endif
