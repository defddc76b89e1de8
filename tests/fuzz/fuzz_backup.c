/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the parsers of a backup: the tar format and the manifest (BK5). */
#include "cli/archive/archive.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	const char *problem;
	const json_t *node, *entry;
	json_t *files = tar_parse((const char *)data, n, &problem);
	json_t *manifest = files ? manifest_parse(files, &problem) : NULL;

	assert(!manifest != !problem);
	field_each (node, manifest, "nodes")
		field_each (entry, node, "files") {
			assert(*field_get_string(entry, "path") == '/');
			assert(!(field_get_int(entry, "mode") & (S_ISUID | S_ISGID | S_IWOTH)));
			assert(json_object_get(files, field_get_string(entry, "member")));
		}
	json_decref(manifest);
	json_decref(files);
	return 0;
}
