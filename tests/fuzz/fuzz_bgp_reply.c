/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the parsers of BIRD's and FRR's replies. Session names must be bounded and terminated. */
#include "agent/drivers/bgp/parse.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_sessions(const struct bgp_sessions sessions[static BGP_FAMILY_COUNT_])
{
	for (enum bgp_family family = 0; family < BGP_FAMILY_COUNT_; family++) {
		assert(sessions[family].n <= BGP_SESSIONS_MAX);
		for (unsigned int i = 0; i < sessions[family].n; i++)
			assert(memchr(sessions[family].list[i].name, '\0', BGP_NAME_SIZE));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = size ? strndup((const char *)data, size) : NULL;
	struct bgp_sessions sessions[BGP_FAMILY_COUNT_];

	(void)bird_is_reply_complete((const char *)data, size);
	(void)frr_is_reply_complete((const char *)data, size);
	if (!text)
		return 0;
	if (bird_parse_sessions(text, sessions) >= 0) {
		bird_parse_bfd(text, &sessions[BGP_IPV4]);
		check_sessions(sessions);
	}
	if (frr_parse_sessions(text, sessions) >= 0)
		check_sessions(sessions);
	assert(bird_parse_announced(text) <= 1 && frr_parse_announced(text) <= 1);
	return 0;
}
