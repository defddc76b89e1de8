/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * HKDF-SHA256 (RFC 5869). From the cluster key a secret of this purpose and cluster; from that a
 * key for each ordered pair of nodes, so that a connection cannot be reflected to the node that
 * opened it, nor passed on to a third one (RFC 9257, section 4.1).
 */
#include "ctl/channel/internal.h"
#include "util/digest.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SALT	     "holdfast channel 1"
#define LABEL_SECRET "secret"
#define LABEL_PAIR   "pair"

void proxy_derive_secret(const uint8_t key[PROXY_SECRET_BYTES], uint32_t id,
			   const char *cluster, struct proxy_secret *ret)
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

void proxy_format_psk_identity(const struct proxy_secret *secret, const char *client, const char *server,
		      char ret[PROXY_IDENTITY_SIZE])
{
	(void)snprintf(ret, PROXY_IDENTITY_SIZE, "hf1:%08" PRIx32 ":%s:%s", secret->id, client,
		       server);
}
