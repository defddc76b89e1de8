/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Conversion between bytes and lower-case hexadecimal digits. */
#include "lib/util/hex.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>

static const char digits[] = "0123456789abcdef";

void hex_encode(const void *data, size_t n, char *ret)
{
	const uint8_t *bytes = data;

	for (size_t i = 0; i < n; i++) {
		ret[2 * i] = digits[bytes[i] >> 4];
		ret[2 * i + 1] = digits[bytes[i] & 15];
	}
	ret[2 * n] = '\0';
}

int hex_decode(const char *text, size_t n, void *ret)
{
	uint8_t *bytes = ret;

	if (strlen(text) != 2 * n || strspn(text, digits) != 2 * n)
		return -EINVAL;
	for (size_t i = 0; i < 2 * n; i++)
		bytes[i / 2] = (uint8_t)(bytes[i / 2] << 4 | (strchr(digits, text[i]) - digits));
	return 0;
}
