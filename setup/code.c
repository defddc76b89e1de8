/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Whoever sees the first packet of a connection can test guesses of its key by himself. So a code
 * has 60 bits, and each guess costs 2^17 rounds of a hash: 2^76 in the ten minutes that it is
 * valid. Later it opens nothing, not even a recording, for the keys of the connection are of both
 * sides.
 */
#include "setup/internal.h"

#include <errno.h>
#include <nettle/pbkdf2.h>
#include <string.h>

#define DIGITS 12
#define ROUNDS (1U << 17)
#define SALT   "holdfast join 1"

/* No letters that look like others. */
static const char alphabet[] = "0123456789abcdefghjkmnpqrstvwxyz";

void join_code_format(uint64_t random, char ret[CODE_SIZE])
{
	char *to = ret;

	for (int i = 0; i < DIGITS; i++, random >>= 5) {
		if (i > 0 && i % 4 == 0)
			*to++ = '-';
		*to++ = alphabet[random & 31];
	}
	*to = '\0';
}

/* The place of a character in the alphabet; -1: it has none. */
static int parse_code_digit(char c)
{
	static const char typed[] = "ABCDEFGHJKMNPQRSTVWXYZoOiIlL",
			  meant[] = "abcdefghjkmnpqrstvwxyz001111";
	const char *other = c ? strchr(typed, c) : NULL;
	const char *found = c ? strchr(alphabet, other ? meant[other - typed] : c) : NULL;

	return found ? (int)(found - alphabet) : -1;
}

int join_code_parse(const char *text, char ret[CODE_SIZE])
{
	uint64_t bits = 0;
	unsigned int n = 0;

	for (; *text; text++) {
		int d = parse_code_digit(*text);

		if (*text == '-' || *text == ' ')
			continue;
		if (d < 0 || n == DIGITS)
			return -EINVAL;
		bits |= (uint64_t)d << (5 * n++);
	}
	if (n < DIGITS)
		return -EINVAL;
	join_code_format(bits, ret);
	return 0;
}

void join_code_derive_key(const char code[CODE_SIZE], uint8_t ret[PROXY_SECRET_BYTES])
{
	pbkdf2_hmac_sha256(strlen(code), (const uint8_t *)code, ROUNDS, strlen(SALT),
			   (const uint8_t *)SALT, PROXY_SECRET_BYTES, ret);
}
