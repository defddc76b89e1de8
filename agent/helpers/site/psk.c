/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The pre-shared keys for TLS between sites. The PSK identity of a connection is
 * `hfs1:UUID:TAG:ROLE`. UUID identifies the pair of sites, TAG is the public part of their secret,
 * and ROLE says which side initiates the connection. Each direction has its own key, so a
 * connection cannot be reflected to its initiator. With the pairing key, the identity is
 * `hfs1:UUID:first:guest`.
 */
#include "agent/helpers/site/internal.h"

#include "lib/util/digest.h"
#include "lib/util/hex.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define FIRST "first"

static const char *get_role_name(bool made_here)
{
	return made_here ? "maker" : "guest";
}

static void derive_link_psk(const uint8_t secret[SITE_SECRET_BYTES], const char *initiator,
			    uint8_t ret[SITE_SECRET_BYTES])
{
	const char *const labels[] = {"link", initiator, NULL};

	digest_derive_key(secret, labels, ret);
}

static void format_psk_identity(const struct site_link *site, const char *tag,
				const char *initiator, char ret[PROXY_IDENTITY_SIZE])
{
	(void)snprintf(ret, PROXY_IDENTITY_SIZE, "hfs1:%s:%s:%s", site->uuid, tag, initiator);
}

void site_make_client_psk(const struct site_link *site, struct tls_key *ret)
{
	bool first = site->state == SITE_USING;
	char tag[2 * SITE_TAG_BYTES + 1] = FIRST;

	if (!first)
		hex_encode(site->secret, SITE_TAG_BYTES, tag);
	format_psk_identity(site, tag, get_role_name(site->made_here), ret->identity);
	derive_link_psk(first ? site->bootstrap_secret : site->secret,
			get_role_name(site->made_here), ret->bytes);
	ret->unknown =
		first ? "it rejected the pairing key, which was already used, has expired or was "
			"removed"
		      : "it is no longer paired with this cluster";
}

/*
 * Returns whether `identity` belongs to a site that has just used this cluster's pairing key, and
 * if so derives that site's PSK. The site's secret is not stored yet, but can be derived from the
 * tag in `identity`.
 */
static bool match_newly_paired_site(const struct site_link *site, const char *identity,
				    uint8_t ret_key[SITE_SECRET_BYTES])
{
	size_t at = strlen("hfs1:") + strlen(site->uuid) + 1;
	char tag[2 * SITE_TAG_BYTES + 1] = "", expected[PROXY_IDENTITY_SIZE];
	uint8_t bytes[SITE_TAG_BYTES], secret[SITE_SECRET_BYTES];

	if (strlen(identity) > at)
		(void)snprintf(tag, sizeof tag, "%s", identity + at);
	format_psk_identity(site, tag, get_role_name(false), expected);
	if (hex_decode(tag, sizeof bytes, bytes) < 0 || strcmp(identity, expected) != 0)
		return false;
	site_derive_secret(site->secret, bytes, secret);
	derive_link_psk(secret, get_role_name(false), ret_key);
	explicit_bzero(secret, sizeof secret);
	return true;
}

static bool match_site_identity(const struct site_link *site, const char *identity,
				uint8_t ret_key[SITE_SECRET_BYTES], bool *ret_first)
{
	const char *initiator = get_role_name(!site->made_here);
	char tag[2 * SITE_TAG_BYTES + 1], expected[PROXY_IDENTITY_SIZE];

	*ret_first = false;
	if (site->state == SITE_PAIRED) {
		hex_encode(site->secret, SITE_TAG_BYTES, tag);
		format_psk_identity(site, tag, initiator, expected);
		derive_link_psk(site->secret, initiator, ret_key);
		return strcmp(identity, expected) == 0;
	}
	if (site->state == SITE_USING)
		return false;
	format_psk_identity(site, FIRST, initiator, expected);
	if (strcmp(identity, expected) != 0)
		return match_newly_paired_site(site, identity, ret_key);
	derive_link_psk(site->bootstrap_secret, initiator, ret_key);
	*ret_first = true;
	return true;
}

int site_find_by_psk_identity(const struct site_settings *settings, const char *identity, size_t n,
			      uint8_t ret_key[SITE_SECRET_BYTES], bool *ret_first)
{
	char text[PROXY_IDENTITY_SIZE];

	if (n >= sizeof text || memchr(identity, '\0', n))
		return -ENOENT;
	memcpy(text, identity, n);
	text[n] = '\0';
	for (uint8_t i = 0; i < settings->n; i++)
		if (match_site_identity(&settings->site[i], text, ret_key, ret_first))
			return i;
	return -ENOENT;
}
