/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parser for the output of replication checks. An accepted replication position must be
 * unchanged after it is printed and parsed again.
 */
#include "agent/drivers/ocf/position.h"
#include "lib/util/cleanup.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size);
	struct position first, second;

	if (!position_parse(text, &first))
		return 0;
	if (!position_parse(first.text, &second) || position_went_back(&second, &first) ||
	    position_contains(&second, &first) != (first.n_points > 0))
		abort();
	return 0;
}
