/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the comparison of a server's answer with a pattern. The input is the pattern, a newline
 * and the answer. Further bytes must never change a result.
 */
#include "lib/util/dialog.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data, *end = size ? memchr(text, '\n', size) : NULL;
	_cleanup_free_ char *pattern = end ? strndup(text, (size_t)(end - text)) : NULL;

	if (!pattern || !dialog_is_valid_text(pattern))
		return 0;
	size_t n = size - (size_t)(end + 1 - text);
	int early = dialog_match(pattern, end + 1, n / 2), late = dialog_match(pattern, end + 1, n);

	assert(early == 0 || early == late);
	return 0;
}
