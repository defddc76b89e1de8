/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the list of logouts that another node sends. A merged list must survive being stored. */
#include "lib/status/ended_sessions.h"

#include <assert.h>

#define NOW 1800000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_auto_t *input = json_loadb((const char *)data, size, 0, NULL), *stored = NULL;
	struct ended_sessions list = {}, loaded = {};

	(void)ended_sessions_merge(&list, input, NOW);
	stored = ended_sessions_to_json(&list);
	assert(stored);
	(void)ended_sessions_merge(&loaded, stored, NOW);
	for (size_t i = 0; i < list.n; i++)
		assert(ended_sessions_contain(&loaded, &list.sessions[i]));
	return 0;
}
