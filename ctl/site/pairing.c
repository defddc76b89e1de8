/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The secrets by which two sites are paired. All follow from one random seed at the site that made
 * the key (docs/volumes.md, Y1 and Y2). */
#include "include/site.h"

#include "util/address.h"
#include "util/digest.h"
#include "util/hex.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SALT	    "holdfast site 1"
#define USER_PREFIX "__SF_pair_"

/* ---- small parts ---- */

void site_uuid(const uint8_t random[16], char ret[SITE_UUID_SIZE])
{
	char hex[33];
	uint8_t b[16];

	memcpy(b, random, sizeof b);
	b[6] = (uint8_t)((b[6] & 0x0f) | 0x40); /* version 4 */
	b[8] = (uint8_t)((b[8] & 0x3f) | 0x80);
	hex_write(b, sizeof b, hex);
	(void)snprintf(ret, SITE_UUID_SIZE, "%.8s-%.4s-%.4s-%.4s-%.12s", hex, hex + 8, hex + 12,
		       hex + 16, hex + 20);
}

bool site_uuid_valid(const char *text)
{
	if (strlen(text) != SITE_UUID_SIZE - 1)
		return false;
	for (size_t i = 0; i < SITE_UUID_SIZE - 1; i++)
		if (i == 8 || i == 13 || i == 18 || i == 23 ? text[i] != '-'
							    : !strchr("0123456789abcdef", text[i]))
			return false;
	return true;
}

int site_place_parse(const char *text, struct sockaddr_storage *ret)
{
	struct sockaddr_storage place = {0};
	char address[INET6_ADDRSTRLEN] = "", port[6] = "";
	const char *colon = strrchr(text, ':');
	bool v6 = text[0] == '[' || (colon && strchr(text, ':') != colon);
	uint64_t number = SITE_PORT;
	char again[SITE_PLACE_SIZE];

	if (sscanf(text, v6 ? text[0] == '[' ? "[%45[^]]]:%5s" : "%45s" : "%45[^:]:%5s", address,
		   port) < 1 ||
	    (port[0] && parse_u64(port, 1, UINT16_MAX, &number) < 0))
		return -EINVAL;
	if (address_parse(address, &place) < 0 || (place.ss_family == AF_INET6) != v6)
		return -EINVAL;
	site_place_print(address, (uint16_t)number, again);
	if (strcmp(again, text) != 0)
		return -EINVAL;
	address_set_port(&place, (uint16_t)number);
	*ret = place;
	return 0;
}

void site_place_print(const char *address, uint16_t port, char ret[SITE_PLACE_SIZE])
{
	bool v6 = strchr(address, ':');

	if (port == SITE_PORT)
		(void)snprintf(ret, SITE_PLACE_SIZE, "%s", address);
	else
		(void)snprintf(ret, SITE_PLACE_SIZE, v6 ? "[%s]:%u" : "%s:%u", address, port);
}

/* 16 letters of 6 bits. */
static void letters(const uint8_t from[DIGEST_BYTES], char ret[17])
{
	static const char alphabet[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

	for (unsigned int i = 0, bit = 0; i < 16; i++, bit += 6) {
		unsigned int two = (unsigned int)from[bit / 8] << 8 | from[bit / 8 + 1];

		ret[i] = alphabet[two >> (10 - bit % 8) & 63];
	}
	ret[16] = '\0';
}

static void extract(const void *key, size_t n, uint8_t ret[DIGEST_BYTES])
{
	digest_hmac(SALT, strlen(SALT), key, n, ret);
}

/* ---- the key of a pair of sites ---- */

void site_key_username(const struct site_key *key, char ret[sizeof key->username])
{
	char id[16], text[17];
	const char *const words[] = {"username", id,	       key->uuid, key->cluster,
				     key->name,	 key->address, NULL};
	uint8_t prk[DIGEST_BYTES], digest[DIGEST_BYTES];

	(void)snprintf(id, sizeof id, "%" PRIu32, key->id);
	extract(key->password, strlen(key->password), prk);
	digest_expand(prk, words, digest);
	letters(digest, text);
	(void)snprintf(ret, sizeof key->username, USER_PREFIX "%s", text);
	explicit_bzero(prk, sizeof prk);
}

void site_key_fill(struct site_key *key, const uint8_t seed[SITE_SECRET_BYTES])
{
	const char *const words[] = {"password", key->uuid, NULL};
	uint8_t digest[DIGEST_BYTES];

	digest_expand(seed, words, digest);
	letters(digest, key->password);
	explicit_bzero(digest, sizeof digest);
	site_key_username(key, key->username);
}

/* ---- secrets ---- */

void site_first_secret(const struct site_key *key, uint8_t ret[SITE_SECRET_BYTES])
{
	const char *const words[] = {"first", key->uuid, key->username, NULL};
	uint8_t prk[DIGEST_BYTES];

	extract(key->password, strlen(key->password), prk);
	digest_expand(prk, words, ret);
	explicit_bzero(prk, sizeof prk);
}

void site_secret(const uint8_t seed[SITE_SECRET_BYTES], const uint8_t tag[SITE_TAG_BYTES],
		 uint8_t ret[SITE_SECRET_BYTES])
{
	char hex[2 * SITE_TAG_BYTES + 1];
	const char *const words[] = {"secret", hex, NULL};
	uint8_t digest[DIGEST_BYTES];

	hex_write(tag, SITE_TAG_BYTES, hex);
	digest_expand(seed, words, digest);
	memcpy(ret, tag, SITE_TAG_BYTES);
	memcpy(ret + SITE_TAG_BYTES, digest, SITE_SECRET_BYTES - SITE_TAG_BYTES);
	explicit_bzero(digest, sizeof digest);
}

/* ---- sealing: the secret is added to a pad that is used once, then all is signed ---- */

struct sealed {
	uint8_t random[16], secret[SITE_SECRET_BYTES], mark[16];
};
_Static_assert(SITE_SEALED_SIZE == 9 + 2 * sizeof(struct sealed) + 1, "id, colon, digits, NUL");

/* Adds the pad, or takes it away. */
static void pad(const uint8_t prk[DIGEST_BYTES], struct sealed *s)
{
	char hex[2 * sizeof s->random + 1];
	const char *const words[] = {"pad", hex, NULL};
	uint8_t digest[DIGEST_BYTES];

	hex_write(s->random, sizeof s->random, hex);
	digest_expand(prk, words, digest);
	for (size_t i = 0; i < sizeof s->secret; i++)
		s->secret[i] ^= digest[i];
	explicit_bzero(digest, sizeof digest);
}

static void mark(const uint8_t prk[DIGEST_BYTES], const struct sealed *s, uint8_t ret[16])
{
	char hex[2 * offsetof(struct sealed, mark) + 1];
	const char *const words[] = {"mark", hex, NULL};
	uint8_t digest[DIGEST_BYTES];

	hex_write(s, offsetof(struct sealed, mark), hex);
	digest_expand(prk, words, digest);
	memcpy(ret, digest, 16);
}

void site_seal(const struct hb_keys *keys, const uint8_t random[16],
	       const uint8_t secret[SITE_SECRET_BYTES], char ret[SITE_SEALED_SIZE])
{
	struct sealed s;
	uint8_t prk[DIGEST_BYTES];

	memcpy(s.random, random, sizeof s.random);
	memcpy(s.secret, secret, sizeof s.secret);
	extract(keys->key[0], HB_KEY_BYTES, prk);
	pad(prk, &s);
	mark(prk, &s, s.mark);
	explicit_bzero(prk, sizeof prk);
	(void)snprintf(ret, SITE_SEALED_SIZE, "%08" PRIx32 ":", keys->id[0]);
	hex_write(&s, sizeof s, ret + 9);
}

static int unseal(const uint8_t key[HB_KEY_BYTES], struct sealed s, uint8_t ret[SITE_SECRET_BYTES])
{
	uint8_t prk[DIGEST_BYTES], is[sizeof s.mark];
	bool same;

	extract(key, HB_KEY_BYTES, prk);
	mark(prk, &s, is);
	same = digest_equal(is, s.mark, sizeof is);
	if (same) {
		pad(prk, &s);
		memcpy(ret, s.secret, sizeof s.secret);
	}
	explicit_bzero(prk, sizeof prk);
	explicit_bzero(&s, sizeof s);
	return same ? 0 : -EINVAL;
}

int site_unseal(const struct hb_keys *keys, const char *text, uint8_t ret[SITE_SECRET_BYTES])
{
	struct sealed s;
	char id[10];

	if (strlen(text) != SITE_SEALED_SIZE - 1 || hex_read(text + 9, sizeof s, &s) < 0)
		return -EINVAL;
	for (uint8_t i = 0; i < keys->n; i++) {
		(void)snprintf(id, sizeof id, "%08" PRIx32 ":", keys->id[i]);
		if (memcmp(text, id, 9) == 0 && unseal(keys->key[i], s, ret) >= 0)
			return i > 0;
	}
	return -EINVAL;
}
