/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parsers of the keys that pair sites and volumes. If the first byte is odd, the input
 * is hex-encoded first. An accepted key must print exactly as it was read. Also fuzzes the key
 * identity that a peer sends before it is authenticated.
 */
#include "agent/helpers/site/internal.h"
#include "lib/util/hex.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void check_key_round_trip(const char *text)
{
	struct site_key site = {.id = 77};
	struct pair_key pair = {.volume = 77};
	int a = site_key_parse(text, &site), b = pair_key_parse(text, &pair);
	char *again = a >= 0 ? site_key_format(&site) : b >= 0 ? pair_key_format(&pair) : NULL;

	assert(a < 0 || b < 0);
	assert(a >= 0 || site.id == 77);
	assert(b >= 0 || pair.volume == 77);
	assert(!again || strcmp(again, text) == 0);
	free(again);
}

/*
 * Looks up the key for a peer's claimed identity. Only an identity that starts with the UUID of a
 * site may yield a key.
 */
static void fuzz_key_identity(const char *identity, size_t n)
{
	static const struct site_settings settings = {
		.n = 3,
		.site = {{.uuid = "11111111-1111-4111-8111-111111111111",
			  .state = SITE_OFFERED,
			  .made_here = true},
			 {.uuid = "22222222-2222-4222-8222-222222222222", .state = SITE_USING},
			 {.uuid = "33333333-3333-4333-8333-333333333333", .state = SITE_PAIRED}}};
	uint8_t key[SITE_SECRET_BYTES];
	bool first;
	int i = site_find_by_psk_identity(&settings, identity, n, key, &first);

	assert(i < 3 && i != 1);
	assert(i < 0 || (n > 41 && memcmp(identity + 5, settings.site[i].uuid, 36) == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	char *text = calloc(2 * n + 1, 1);

	assert(text);
	fuzz_key_identity((const char *)data, n);
	if (n > 0 && data[0] & 1)
		hex_encode(data + 1, n - 1, text);
	else if (n > 0)
		memcpy(text, data + 1, n - 1);
	check_key_round_trip(text);
	free(text);
	return 0;
}
