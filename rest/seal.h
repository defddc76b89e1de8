/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_SEAL_H
#define HF_REST_SEAL_H

/*
 * What a browser keeps instead of a password: name and password, encrypted, good until a time. They
 * are checked at each request as if they had been typed: who may not log in any more has nothing in
 * it. The key is made of that of the cluster, so the next node knows who it is when one is lost.
 */

#include "util/cleanup.h"

#include <gnutls/gnutls.h>
#include <stddef.h>
#include <stdint.h>

#define TOKEN_KEY_SIZE  32
#define TOKEN_TEXT_SIZE 1120 /* in base64, of the longest name and password */

/* From the file of the cluster's key; if it cannot be read, one that nobody else has. -errno. */
_must_check_ int token_derive_key(const char *path, uint8_t ret[TOKEN_KEY_SIZE]);
/* `until_s`: of the calendar. -errno. */
_must_check_ int token_encrypt(const uint8_t key[TOKEN_KEY_SIZE], const void *text, size_t n,
			    uint64_t until_s, char ret[TOKEN_TEXT_SIZE]);
/* What was in it, to be freed by gnutls_free(). -EBADMSG: it is not of this key; -ETIMEDOUT. */
_must_check_ int token_decrypt(const uint8_t key[TOKEN_KEY_SIZE], const char *token, uint64_t now_s,
			   gnutls_datum_t *ret);

#endif
