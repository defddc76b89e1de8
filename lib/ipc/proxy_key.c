/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Key derivation with HKDF-SHA256 (RFC 5869). The cluster key yields a secret specific to the proxy
 * and the cluster, and that secret yields a key for each ordered pair of nodes. A connection can
 * therefore neither be reflected to its initiator nor be forwarded to a third node (RFC 9257,
 * section 4.1).
 */
#include "include/ipc/proxy.h"
#include "lib/util/digest.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SALT	     "holdfast channel 1"
#define LABEL_SECRET "secret"
#define LABEL_PAIR   "pair"

void proxy_derive_secret(const uint8_t key[PROXY_SECRET_BYTES], uint32_t id, const char *cluster,
			 struct proxy_secret *ret)
{
	const char *const labels[] = {LABEL_SECRET, cluster, NULL};
	uint8_t prk[PROXY_SECRET_BYTES];

	digest_hmac(SALT, strlen(SALT), key, PROXY_SECRET_BYTES, prk);
	ret->id = id;
	digest_derive_key(prk, labels, ret->bytes);
	explicit_bzero(prk, sizeof prk);
}

void proxy_derive_psk(const struct proxy_secret *secret, const char *client, const char *server,
		      uint8_t ret[PROXY_SECRET_BYTES])
{
	const char *const labels[] = {LABEL_PAIR, client, server, NULL};

	digest_derive_key(secret->bytes, labels, ret);
}

void proxy_format_psk_identity(const struct proxy_secret *secret, const char *client,
			       const char *server, char ret[PROXY_IDENTITY_SIZE])
{
	(void)snprintf(ret, PROXY_IDENTITY_SIZE, "hf1:%08" PRIx32 ":%s:%s", secret->id, client,
		       server);
}
