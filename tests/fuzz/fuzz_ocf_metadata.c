/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parsers of OCF agent output. Accepted metadata must be usable, and the reason for a
 * failure must be NUL-terminated.
 */
#include "include/proc.h"
#include "lib/resource/ocf.h"
#include "lib/resource/inspect/ocf_metadata.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct ocf_metadata meta;
	char errmsg[EVENT_TEXT_SIZE] = "", reason[PROC_TEXT_SIZE];

	memset(reason, 'x', sizeof reason);
	proc_find_failure_reason((const char *)data, size, OCF_REASON, reason);
	if (!memchr(reason, '\0', sizeof reason))
		abort();
	if (ocf_metadata_parse((const char *)data, size, &meta, errmsg) < 0) {
		if (!errmsg[0] || !memchr(errmsg, '\0', sizeof errmsg))
			abort();
		return 0;
	}
	if (meta.n_parameters > OCF_PARAMETERS_MAX || meta.n_checks > RESOURCE_CHECKS_MAX)
		abort();
	for (uint16_t i = 0; i < meta.n_parameters; i++)
		if (!meta.parameters[i].name[0] ||
		    !memchr(meta.parameters[i].name, '\0', OCF_NAME_SIZE))
			abort();
	for (uint8_t i = 0; i < meta.n_checks; i++)
		if (!meta.checks[i].interval_s ||
		    (i > 0 && meta.checks[i].depth <= meta.checks[i - 1].depth))
			abort();
	return 0;
}
