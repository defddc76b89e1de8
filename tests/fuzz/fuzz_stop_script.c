/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the reader of stop scripts. A key must fit into one line of a footprint file. */
#include "lib/resource/guest.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char action[] = "stop", *text = strndup((const char *)data, size);
	struct guest_claims claims = {0};

	guest_claim_from_script(text, (char *[]){action, NULL}, &claims);
	assert(claims.n <= GUEST_CLAIMS_MAX);
	for (size_t i = 0; i < claims.n; i++)
		assert(strchr(claims.list[i].key, '/') && !strpbrk(claims.list[i].key, "\n$"));
	free(text);
	return 0;
}
