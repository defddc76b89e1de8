/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parser of the fencing process's output. Parsed fields must be bounded, and a power-off
 * may count as confirmed only if the line explicitly confirms it. Also checks that sanitized output
 * of a fence agent is printable and contains no secret.
 */
#include "fence/run/output.h"
#include "include/fence.h"
#include "lib/util/utf8.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_text_sanitized(const char *data, size_t size)
{
	static const struct fence_secrets secrets = {.n = 1, .value = {"hunter2\r"}};
	char text[64];

	memset(text, 'x', sizeof text);
	fence_redact_last_line(data, size, &secrets, text, sizeof text);
	if (!memchr(text, '\0', sizeof text) || strstr(text, "hunter2") || !utf8_is_printable(text))
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fence_line line;

	check_text_sanitized((const char *)data, size);
	if (size > FENCE_LINE_MAX || fence_parse_result_line((const char *)data, size, &line) < 0)
		return 0;
	if (line.is_end) {
		if (memchr(line.end.text, '\0', sizeof line.end.text) == NULL)
			abort();
		if (line.confirmed && (!line.end.ok || line.end.power != FENCE_READ_OFF ||
				       !memmem(data, size, "confirmed", 9)))
			abort();
		return 0;
	}
	if (line.confirmed || !line.step.device[0] || !line.step.step[0] ||
	    !memchr(line.step.device, '\0', sizeof line.step.device) ||
	    !memchr(line.step.plug, '\0', sizeof line.step.plug) ||
	    !memchr(line.step.step, '\0', sizeof line.step.step) ||
	    !memchr(line.step.text, '\0', sizeof line.step.text))
		abort();
	return 0;
}
