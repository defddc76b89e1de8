/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Validation and sanitizing of untrusted UTF-8 text for display or JSON. */
#include "lib/util/utf8.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

size_t utf8_decode_char(const char *s, size_t n, uint32_t *ret_code)
{
	/* Smallest code point for each encoded length. */
	static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
	uint8_t first = n ? (uint8_t)*s : 0xff;
	size_t length = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
	uint32_t code = length == 1 ? first : first & (0x7fU >> length);

	if ((first & 0xc0) == 0x80 || first >= 0xf8 || length > n)
		return 0;
	for (size_t i = 1; i < length; i++) {
		if (((uint8_t)s[i] & 0xc0) != 0x80)
			return 0;
		code = code << 6 | ((uint8_t)s[i] & 0x3f);
	}
	if (code < least[length] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000))
		return 0;
	*ret_code = code;
	return length;
}

size_t utf8_printable_length(const char *s, size_t n)
{
	uint32_t code = 0;
	size_t length = utf8_decode_char(s, n, &code);

	return code < 0x20 || (code >= 0x7f && code < 0xa0) ? 0 : length;
}

size_t utf8_sanitize(char *to, size_t size, const char *from, size_t n)
{
	size_t at = 0, step = 0;

	for (; n > 0; at += step, from += step, n -= step) {
		size_t length = utf8_printable_length(from, n);

		step = length ? length : 1;
		if (at + step >= size)
			break;
		memmove(to + at, length ? from : "?", step);
	}
	to[at] = '\0';
	return at;
}

size_t utf8_prefix_length(const char *s, size_t n, size_t max)
{
	size_t k = n < max ? n : max;

	while (k < n && k > 0 && ((unsigned char)s[k] & 0xc0) == 0x80)
		k--;
	return k ? k : n;
}

void utf8_mark_truncation(char *text, size_t size)
{
	size_t max = size - sizeof UTF8_TRUNCATION_MARK, n;

	if (strnlen(text, size) < size - 1)
		return;
	n = utf8_prefix_length(text, size, max);
	memcpy(text + (n < max ? n : max), UTF8_TRUNCATION_MARK, sizeof UTF8_TRUNCATION_MARK);
}

void utf8_format(char *to, size_t size, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(to, size, format, ap);
	va_end(ap);
	utf8_mark_truncation(to, size);
}

bool utf8_is_printable(const char *s)
{
	size_t left = strlen(s), n = 1;

	for (; left && n; s += n, left -= n)
		n = utf8_printable_length(s, left);
	return n > 0;
}
