/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parser of /proc/PID/mountinfo, which contains names chosen by any user allowed to
 * mount. It must not crash, and a shared mount must have a path and a type. Also fuzzes the parser
 * for the lines of a resource's footprint file.
 */
#include "lib/resource/footprint.h"
#include "lib/resource/mounts.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct mountinfo_entry mount;
	struct footprint_item item;
	char line[4096];
	size_t n = size < sizeof line ? size : sizeof line - 1;

	memcpy(line, data, n);
	line[n] = '\0';
	if (mountinfo_parse_line(line, &mount) && mounts_is_writable_shared(&mount))
		assert(*mount.target && *mount.type);
	memcpy(line, data, n);
	if (footprint_parse_mount(line, &item))
		assert(item.name[0] == '/' && !strchr(item.name, ' ') && !strchr(item.source, ' '));
	memcpy(line, data, n);
	if (footprint_parse_record(line, &item))
		assert(item.kind < FOOTPRINT_KINDS && item.name && item.source);
	return 0;
}
