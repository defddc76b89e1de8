/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the search for paths in a configuration file. It returns only full paths from the text. */
#include "cli/service/node/standby.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size);
	json_auto_t *paths = manifest_find_references(text);
	const char *path;
	json_t *included;

	json_object_foreach (paths, path, included) {
		assert(*path == '/' && json_is_boolean(included));
		assert(memmem(data, size, path, strlen(path)));
	}
	return 0;
}
