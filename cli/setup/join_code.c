/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Formats and parses join codes, and derives the connection key from them.
 *
 * An attacker that sees the first packet of a connection can test guesses of its key offline. A
 * code therefore has 60 bits and each guess costs 2^17 hash rounds, so an attack needs 2^76 rounds
 * on average within the ten minutes for which the code is valid. Afterwards the code is useless,
 * even for decrypting recorded traffic, because the session keys come from an ephemeral key
 * exchange.
 */
#include "cli/setup/internal.h"

#include <errno.h>
#include <nettle/pbkdf2.h>
#include <string.h>

#define DIGITS 12
#define ROUNDS (1U << 17)
#define SALT   "holdfast join 1"

/* The 32 digits of a join code. Letters that are easily confused are omitted. */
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

/* Returns the character's index in the alphabet, or -1. */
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
