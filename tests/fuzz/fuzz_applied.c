/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the parser of the file config.applied. Accepted values must be in range. */
#include "include/ipc/worker.h"
#include "include/cluster.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct config_applied applied;
	char text[256];

	if (size >= sizeof text)
		size = sizeof text - 1;
	memcpy(text, data, size);
	text[size] = '\0';
	if (worker_parse_applied_marker(text, &applied) == 0)
		assert(applied.generation <= EPOCH_MAX);
	return 0;
}
