/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the search of a stop script for the clients of engines (G34b). */
#include "include/config_guests.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size);
	struct guest_client client = guest_find_client(text);

	assert(client.command ? strstr(text, client.command) != NULL : !client.engine);
	free(text);
	return 0;
}
