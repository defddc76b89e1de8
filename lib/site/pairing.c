/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Secrets for pairing two sites. All are derived from one random seed at the site that issues the
 * pairing key (docs/design/volumes.md, Y1 and Y2).
 */
#include "include/ipc/site.h"

#include "lib/util/address.h"
#include "lib/util/digest.h"
#include "lib/util/hex.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SALT	    "holdfast site 1"
#define USER_PREFIX "__SF_pair_"

/* ---- Helpers ---- */

void site_format_uuid(const uint8_t random[16], char ret[SITE_UUID_SIZE])
{
	char hex[33];
	uint8_t b[16];

	memcpy(b, random, sizeof b);
	b[6] = (uint8_t)((b[6] & 0x0f) | 0x40); /* mark the UUID as version 4 (random) */
	b[8] = (uint8_t)((b[8] & 0x3f) | 0x80);
	hex_encode(b, sizeof b, hex);
	(void)snprintf(ret, SITE_UUID_SIZE, "%.8s-%.4s-%.4s-%.4s-%.12s", hex, hex + 8, hex + 12,
		       hex + 16, hex + 20);
}

bool site_is_valid_uuid(const char *text)
{
	if (strlen(text) != SITE_UUID_SIZE - 1)
		return false;
	for (size_t i = 0; i < SITE_UUID_SIZE - 1; i++)
		if (i == 8 || i == 13 || i == 18 || i == 23 ? text[i] != '-'
							    : !strchr("0123456789abcdef", text[i]))
			return false;
	return true;
}

int site_parse_endpoint(const char *text, struct sockaddr_storage *ret)
{
	struct sockaddr_storage endpoint = {0};
	char address[INET6_ADDRSTRLEN] = "", port[6] = "";
	const char *colon = strrchr(text, ':');
	bool v6 = text[0] == '[' || (colon && strchr(text, ':') != colon);
	uint64_t number = SITE_PORT;
	char canonical[SITE_ENDPOINT_SIZE];

	if (sscanf(text, v6 ? text[0] == '[' ? "[%45[^]]]:%5s" : "%45s" : "%45[^:]:%5s", address,
		   port) < 1 ||
	    (port[0] && parse_u64(port, 1, UINT16_MAX, &number) < 0))
		return -EINVAL;
	if (address_parse(address, &endpoint) < 0 || (endpoint.ss_family == AF_INET6) != v6)
		return -EINVAL;
	site_format_endpoint(address, (uint16_t)number, canonical);
	if (strcmp(canonical, text) != 0)
		return -EINVAL;
	address_set_port(&endpoint, (uint16_t)number);
	*ret = endpoint;
	return 0;
}

void site_format_endpoint(const char *address, uint16_t port, char ret[SITE_ENDPOINT_SIZE])
{
	bool v6 = strchr(address, ':');

	if (port == SITE_PORT)
		(void)snprintf(ret, SITE_ENDPOINT_SIZE, "%s", address);
	else
		(void)snprintf(ret, SITE_ENDPOINT_SIZE, v6 ? "[%s]:%u" : "%s:%u", address, port);
}

/* Encodes the first 96 bits as 16 characters. */
static void encode_base64url_prefix(const uint8_t from[DIGEST_BYTES], char ret[17])
{
	static const char alphabet[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

	for (unsigned int i = 0, bit = 0; i < 16; i++, bit += 6) {
		unsigned int two = (unsigned int)from[bit / 8] << 8 | from[bit / 8 + 1];

		ret[i] = alphabet[two >> (10 - bit % 8) & 63];
	}
	ret[16] = '\0';
}

static void hkdf_extract(const void *key, size_t n, uint8_t ret[DIGEST_BYTES])
{
	digest_hmac(SALT, strlen(SALT), key, n, ret);
}

/* ---- the key for pairing two sites ---- */

void site_key_derive_username(const struct site_key *key, char ret[sizeof key->username])
{
	char id[16], text[17];
	const char *const labels[] = {"username", id,		key->uuid, key->cluster,
				      key->name,  key->address, NULL};
	uint8_t prk[DIGEST_BYTES], digest[DIGEST_BYTES];

	(void)snprintf(id, sizeof id, "%" PRIu32, key->id);
	hkdf_extract(key->password, strlen(key->password), prk);
	digest_derive_key(prk, labels, digest);
	encode_base64url_prefix(digest, text);
	(void)snprintf(ret, sizeof key->username, USER_PREFIX "%s", text);
	explicit_bzero(prk, sizeof prk);
}

void site_key_derive_credentials(struct site_key *key, const uint8_t seed[SITE_SECRET_BYTES])
{
	const char *const labels[] = {"password", key->uuid, NULL};
	uint8_t digest[DIGEST_BYTES];

	digest_derive_key(seed, labels, digest);
	encode_base64url_prefix(digest, key->password);
	explicit_bzero(digest, sizeof digest);
	site_key_derive_username(key, key->username);
}

/* ---- secrets ---- */

void site_derive_bootstrap_secret(const struct site_key *key, uint8_t ret[SITE_SECRET_BYTES])
{
	const char *const labels[] = {"first", key->uuid, key->username, NULL};
	uint8_t prk[DIGEST_BYTES];

	hkdf_extract(key->password, strlen(key->password), prk);
	digest_derive_key(prk, labels, ret);
	explicit_bzero(prk, sizeof prk);
}

void site_derive_secret(const uint8_t seed[SITE_SECRET_BYTES], const uint8_t tag[SITE_TAG_BYTES],
			uint8_t ret[SITE_SECRET_BYTES])
{
	char hex[2 * SITE_TAG_BYTES + 1];
	const char *const labels[] = {"secret", hex, NULL};
	uint8_t digest[DIGEST_BYTES];

	hex_encode(tag, SITE_TAG_BYTES, hex);
	digest_derive_key(seed, labels, digest);
	memcpy(ret, tag, SITE_TAG_BYTES);
	memcpy(ret + SITE_TAG_BYTES, digest, SITE_SECRET_BYTES - SITE_TAG_BYTES);
	explicit_bzero(digest, sizeof digest);
}

/* ---- Encryption: the secret is XORed with a single-use keystream, then a MAC is added ---- */

struct encrypted_secret {
	uint8_t random[16], secret[SITE_SECRET_BYTES], mac[16];
};
_Static_assert(SITE_ENCRYPTED_SIZE == 9 + 2 * sizeof(struct encrypted_secret) + 1,
	       "id, colon, digits, NUL");

/*
 * XORs the secret with a keystream derived from `prk` and s->random. The same operation encrypts
 * and decrypts.
 */
static void xor_keystream(const uint8_t prk[DIGEST_BYTES], struct encrypted_secret *s)
{
	char hex[2 * sizeof s->random + 1];
	const char *const labels[] = {"pad", hex, NULL};
	uint8_t digest[DIGEST_BYTES];

	hex_encode(s->random, sizeof s->random, hex);
	digest_derive_key(prk, labels, digest);
	for (size_t i = 0; i < sizeof s->secret; i++)
		s->secret[i] ^= digest[i];
	explicit_bzero(digest, sizeof digest);
}

static void compute_secret_mac(const uint8_t prk[DIGEST_BYTES], const struct encrypted_secret *s,
			       uint8_t ret[16])
{
	char hex[2 * offsetof(struct encrypted_secret, mac) + 1];
	const char *const labels[] = {"mark", hex, NULL};
	uint8_t digest[DIGEST_BYTES];

	hex_encode(s, offsetof(struct encrypted_secret, mac), hex);
	digest_derive_key(prk, labels, digest);
	memcpy(ret, digest, 16);
}

void site_encrypt_secret(const struct hb_keys *keys, const uint8_t random[16],
			 const uint8_t secret[SITE_SECRET_BYTES], char ret[SITE_ENCRYPTED_SIZE])
{
	struct encrypted_secret s;
	uint8_t prk[DIGEST_BYTES];

	memcpy(s.random, random, sizeof s.random);
	memcpy(s.secret, secret, sizeof s.secret);
	hkdf_extract(keys->key[0], HB_KEY_BYTES, prk);
	xor_keystream(prk, &s);
	compute_secret_mac(prk, &s, s.mac);
	explicit_bzero(prk, sizeof prk);
	(void)snprintf(ret, SITE_ENCRYPTED_SIZE, "%08" PRIx32 ":", keys->id[0]);
	hex_encode(&s, sizeof s, ret + 9);
}

static int decrypt_with_key(const uint8_t key[HB_KEY_BYTES], struct encrypted_secret s,
			    uint8_t ret[SITE_SECRET_BYTES])
{
	uint8_t prk[DIGEST_BYTES], expected[sizeof s.mac];
	bool same;

	hkdf_extract(key, HB_KEY_BYTES, prk);
	compute_secret_mac(prk, &s, expected);
	same = digest_equal(expected, s.mac, sizeof expected);
	if (same) {
		xor_keystream(prk, &s);
		memcpy(ret, s.secret, sizeof s.secret);
	}
	explicit_bzero(prk, sizeof prk);
	explicit_bzero(&s, sizeof s);
	return same ? 0 : -EINVAL;
}

int site_decrypt_secret(const struct hb_keys *keys, const char *text,
			uint8_t ret[SITE_SECRET_BYTES])
{
	struct encrypted_secret s;
	char id[10];

	if (strlen(text) != SITE_ENCRYPTED_SIZE - 1 || hex_decode(text + 9, sizeof s, &s) < 0)
		return -EINVAL;
	for (uint8_t i = 0; i < keys->n; i++) {
		(void)snprintf(id, sizeof id, "%08" PRIx32 ":", keys->id[i]);
		if (memcmp(text, id, 9) == 0 && decrypt_with_key(keys->key[i], s, ret) >= 0)
			return i > 0;
	}
	return -EINVAL;
}
