/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_TOKEN_H
#define HF_REST_TOKEN_H

/*
 * A login token holds the encrypted name and password with an expiry time, so that a browser need
 * not keep the password. The credentials are checked on every request, so the token is useless once
 * the user may no longer log in. The key is derived from the cluster key, so another node accepts
 * the token if this node fails.
 */

#include "lib/status/ended_sessions.h"
#include "lib/util/cleanup.h"

#include <gnutls/gnutls.h>
#include <stddef.h>
#include <stdint.h>

#define TOKEN_KEY_SIZE 32
/* Buffer size for a token in base64. It fits the longest user name and password. */
#define TOKEN_TEXT_SIZE 1120

/*
 * Derives the token key from the cluster key file at `path`, or generates a random key if that file
 * cannot be read. Returns 0 or -errno.
 */
_must_check_ int token_derive_key(const char *path, uint8_t ret[TOKEN_KEY_SIZE]);
/* Encrypts `text` into a token that expires at wall-clock time `until_s`. Returns 0 or -errno. */
_must_check_ int token_encrypt(const uint8_t key[TOKEN_KEY_SIZE], const void *text, size_t n,
			       uint64_t until_s, char ret[TOKEN_TEXT_SIZE]);
/*
 * Decrypts a token; free *ret with gnutls_free(). Returns -EBADMSG if it was not made with this
 * key, or -ETIMEDOUT if it has expired. The token's nonce identifies the session.
 */
_must_check_ int token_decrypt(const uint8_t key[TOKEN_KEY_SIZE], const char *token, uint64_t now_s,
			       gnutls_datum_t *ret, struct session *ret_session);

#endif
