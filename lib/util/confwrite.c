/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/confwrite.h"

#include "lib/util/utf8.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

static void print_escaped(FILE *out, const char *text)
{
	for (size_t n; *text; text += n ? n : 1) {
		n = utf8_printable_length(text, strnlen(text, 4));
		if (*text == '"' || *text == '\\')
			(void)fprintf(out, "\\%c", *text);
		else if (*text == '\n' || *text == '\t')
			(void)fputs(*text == '\n' ? "\\n" : "\\t", out);
		else if (n)
			(void)fwrite(text, 1, n, out);
		else
			(void)fprintf(out, "\\x%02x", (unsigned char)*text);
	}
}

void confwrite_print(FILE *out, const char *format, ...)
{
	bool quoted = false;
	va_list args;

	va_start(args, format);
	for (const char *at = format; *at; at++) {
		quoted ^= *at == '"';
		if (*at != '%')
			(void)fputc(*at, out);
		else if (*++at == 'u')
			(void)fprintf(out, "%u", va_arg(args, unsigned int));
		else if (*at == 's' && quoted)
			print_escaped(out, va_arg(args, const char *));
		else
			abort();
	}
	va_end(args);
}
