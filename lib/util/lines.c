/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/lines.h"

#include <string.h>

#define BOM "\xef\xbb\xbf"

const char *lines_skip_bom(const char *text)
{
	return strncmp(text, BOM, strlen(BOM)) == 0 ? text + strlen(BOM) : text;
}

size_t lines_normalize(char *text, size_t n, enum lone_cr lone_cr)
{
	size_t length = 0;

	for (const char *at = lines_skip_bom(text); at < text + n; at++) {
		if (*at == '\r' && at[1] == '\n')
			continue;
		text[length++] = *at == '\r' && lone_cr == LONE_CR_ENDS_LINE ? '\n' : *at;
	}
	explicit_bzero(text + length, n - length);
	return length;
}
