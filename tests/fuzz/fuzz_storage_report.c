/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the parser of `holdfast-disk paths` output. It must accept only consistent counts. */
#include "agent/daemon/storage/path_report.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct storage_report report;
	char *text = strndup(size ? (const char *)data : "", size);

	if (!text)
		return 0;
	path_report_parse(text, &report);
	for (size_t i = 0; i < DISK_PATHS_DISKS_MAX; i++)
		assert(report.disks[i].working <= report.disks[i].total);
	free(text);
	return 0;
}
