/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Creates and verifies login tokens. */
#include "rest/token.h"

#include "lib/util/file.h"
#include "lib/util/hex.h"
#include "lib/util/log.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <gnutls/crypto.h>
#include <stdio.h>
#include <string.h>

#define FILE_MAX   (64 * 1024)
#define NONCE_SIZE 12 /* Size of an AES-GCM nonce, in bytes. */
#define TAG_SIZE   16
#define PLAIN_MAX  (TOKEN_TEXT_SIZE * 3 / 4 - NONCE_SIZE - TAG_SIZE)
/*
 * Label for deriving the token key, which keeps it distinct from other keys derived from the
 * cluster key.
 */
#define PURPOSE "holdfast-rest login 1"

int token_derive_key(const char *path, uint8_t ret[TOKEN_KEY_SIZE])
{
	char *text = NULL;
	size_t n = 0;
	mode_t mode;
	int r = *path ? file_load(path, FILE_MAX, &text, &n, &mode) : -ENOENT;

	if (r < 0 && *path && r != -ENOENT)
		log_warning("cluster_key: cannot read %s: %s. Web UI users must log in on each "
			    "node",
			    path, strerror(-r));
	if (r >= 0 && n > 0)
		r = gnutls_hmac_fast(GNUTLS_MAC_SHA256, text, n, PURPOSE, strlen(PURPOSE), ret);
	else
		r = gnutls_rnd(GNUTLS_RND_KEY, ret, TOKEN_KEY_SIZE);
	if (text)
		explicit_bzero(text, n);
	free(text);
	return r < 0 ? -EIO : 0;
}

static gnutls_aead_cipher_hd_t init_cipher(const uint8_t key[TOKEN_KEY_SIZE])
{
	gnutls_datum_t datum = {(unsigned char *)key, TOKEN_KEY_SIZE};
	gnutls_aead_cipher_hd_t cipher;

	return gnutls_aead_cipher_init(&cipher, GNUTLS_CIPHER_AES_256_GCM, &datum) < 0 ? NULL
										       : cipher;
}

/* A token consists of a nonce, the encrypted expiry time and text, and the authentication tag. */
int token_encrypt(const uint8_t key[TOKEN_KEY_SIZE], const void *text, size_t n, uint64_t until_s,
		  char ret[TOKEN_TEXT_SIZE])
{
	unsigned char plain[PLAIN_MAX], token[NONCE_SIZE + PLAIN_MAX + TAG_SIZE];
	const uint64_t until = htobe64(until_s);
	size_t size = sizeof token - NONCE_SIZE, capacity = TOKEN_TEXT_SIZE;
	gnutls_aead_cipher_hd_t cipher;
	gnutls_datum_t all = {token, 0}, base64 = {NULL, 0};
	int r;

	if (n > sizeof plain - sizeof until)
		return -EMSGSIZE;
	cipher = init_cipher(key);
	if (!cipher)
		return -EIO;
	memcpy(plain, &until, sizeof until);
	memcpy(plain + sizeof until, text, n);
	r = gnutls_rnd(GNUTLS_RND_NONCE, token, NONCE_SIZE);
	if (r >= 0)
		r = gnutls_aead_cipher_encrypt(cipher, token, NONCE_SIZE, NULL, 0, TAG_SIZE, plain,
					       n + sizeof until, token + NONCE_SIZE, &size);
	gnutls_aead_cipher_deinit(cipher);
	explicit_bzero(plain, sizeof plain);
	all.size = (unsigned int)(NONCE_SIZE + size);
	if (r >= 0)
		r = gnutls_base64_encode2(&all, &base64);
	if (r < 0)
		return -EIO;
	r = base64.size < capacity ? 0 : -EMSGSIZE;
	if (r >= 0)
		(void)snprintf(ret, capacity, "%.*s", (int)base64.size, (char *)base64.data);
	gnutls_free(base64.data);
	return r;
}

/* Replaces *token with its plaintext. */
static int decrypt_in_place(const uint8_t key[TOKEN_KEY_SIZE], gnutls_datum_t *token,
			    struct session *ret_session)
{
	unsigned char plain[PLAIN_MAX];
	uint64_t until;
	size_t n = sizeof plain;
	gnutls_aead_cipher_hd_t cipher;
	int r;

	if (token->size < NONCE_SIZE + sizeof until + TAG_SIZE ||
	    token->size > NONCE_SIZE + sizeof plain + TAG_SIZE)
		return -EBADMSG;
	cipher = init_cipher(key);
	if (!cipher)
		return -EIO;
	r = gnutls_aead_cipher_decrypt(cipher, token->data, NONCE_SIZE, NULL, 0, TAG_SIZE,
				       token->data + NONCE_SIZE, token->size - NONCE_SIZE, plain,
				       &n);
	gnutls_aead_cipher_deinit(cipher);
	if (r < 0)
		return -EBADMSG;
	memcpy(&until, plain, sizeof until);
	ret_session->until_s = be64toh(until);
	static_assert(SESSION_ID_SIZE == 2 * NONCE_SIZE + 1);
	hex_encode(token->data, NONCE_SIZE, ret_session->id);
	token->size = (unsigned int)(n - sizeof until);
	memcpy(token->data, plain + sizeof until, token->size);
	explicit_bzero(plain, sizeof plain);
	return 0;
}

int token_decrypt(const uint8_t key[TOKEN_KEY_SIZE], const char *token, uint64_t now_s,
		  gnutls_datum_t *ret, struct session *ret_session)
{
	const gnutls_datum_t base64 = {(unsigned char *)token, (unsigned int)strlen(token)};
	gnutls_datum_t text = {NULL, 0};
	int r;

	if (base64.size == 0 || base64.size >= TOKEN_TEXT_SIZE ||
	    gnutls_base64_decode2(&base64, &text) < 0)
		return -EBADMSG;
	r = decrypt_in_place(key, &text, ret_session);
	if (r >= 0 && now_s >= ret_session->until_s)
		r = -ETIMEDOUT;
	if (r >= 0) {
		*ret = text;
		return 0;
	}
	explicit_bzero(text.data, text.size);
	gnutls_free(text.data);
	return r;
}
