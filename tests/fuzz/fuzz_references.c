/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the search for paths in a configuration file. It returns only full paths from the text. */
#include "agent/operations/steps/standby.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_path(const char *path, bool, void *original)
{
	assert(*path == '/' && strstr(original, path));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size), *original = strdup(text);

	manifest_find_references(text, check_path, original);
	return 0;
}
