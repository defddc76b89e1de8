/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Safe printing of untrusted strings. */
#include "cli/text.h"

#include "include/status.h"
#include "lib/util/parse.h"
#include "lib/util/utf8.h"

#include <assert.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>
#include <time.h>

#define CHAR_TEXT_SIZE 16

/* Returns false for control characters, line separators and bidirectional marks. */
static bool is_safe_for_terminal(uint32_t c)
{
	static const struct {
		uint32_t first, last;
	} harmful[] = {{0x00, 0x1f},	 {0x7f, 0x9f},	   {0x61c, 0x61c},
		       {0x200b, 0x200f}, {0x2028, 0x202e}, {0x2060, 0x206f},
		       {0xfeff, 0xfeff}, {0xfff9, 0xfffb}, {0xe0000, 0xe007f}};

	for (size_t i = 0; i < sizeof(harmful) / sizeof(*harmful); i++)
		if (c >= harmful[i].first && c <= harmful[i].last)
			return false;
	return true;
}

/*
 * Writes the next character of `s` to `out`, escaped if necessary. Returns the number of bytes
 * consumed, and stores the display width in *ret_width.
 */
static size_t escape_next_char(const char *s, char out[CHAR_TEXT_SIZE], size_t *ret_width)
{
	uint32_t c;
	size_t n = utf8_decode_char(s, strnlen(s, 4), &c);

	if (n == 0) {
		*ret_width = (size_t)snprintf(out, CHAR_TEXT_SIZE, "\\x%02x", (uint8_t)*s);
		return 1;
	}
	if (!is_safe_for_terminal(c)) {
		*ret_width = (size_t)snprintf(out, CHAR_TEXT_SIZE, c < 0x80 ? "\\x%02x" : "\\u%04x",
					      (unsigned int)c);
		return n;
	}
	memcpy(out, s, n);
	out[n] = '\0';
	*ret_width = 1;
	return n;
}

static size_t write_escaped(FILE *f, const char *s, size_t max, const char *keep)
{
	char shown[CHAR_TEXT_SIZE];
	size_t columns = 0, width;

	s = s ? s : "?";
	while (*s) {
		if (strchr(keep, *s)) {
			fputc(*s++, f);
			continue;
		}
		s += escape_next_char(s, shown, &width);
		if (width > max - columns)
			break;
		if (f)
			fputs(shown, f);
		columns += width;
	}
	return columns;
}

void text_put_escaped(FILE *f, const char *s)
{
	(void)write_escaped(f, s, TEXT_ALL, "");
}

void text_put_escaped_multiline(FILE *f, const char *s)
{
	(void)write_escaped(f, s, TEXT_ALL, "\n\t");
}

size_t text_put_truncated(FILE *f, const char *s, size_t max)
{
	return write_escaped(f, s, max, "");
}

void text_put_padded(FILE *f, const char *s, size_t max, size_t width)
{
	size_t n = write_escaped(f, s, max, "");

	if (n < width)
		text_put_repeated(f, ' ', width - n);
}

/*
 * Prints the printf conversion at the start of `format`, such as "%-8s", and consumes its
 * arguments. Returns the length of the conversion specification.
 */
static size_t print_format_conversion(FILE *f, const char *format, va_list *args)
{
	size_t n = 1 + strspn(format + 1, "*+-.0123456789lz");
	char one[16];
	va_list copy;

	assert(n + 1 < sizeof one);
	if (format[n] == 's') {
		size_t width = format[n - 1] == '*'
				       ? (size_t)va_arg(*args, int)
				       : strtoul(format + 1 + (format[1] == '-'), NULL, 10);

		text_put_padded(f, va_arg(*args, const char *), TEXT_ALL, width);
		return n + 1;
	}
	memcpy(one, format, n + 1);
	one[n + 1] = '\0';
	va_copy(copy, *args);
	(void)vfprintf(f, one, copy);
	va_end(copy);
	if (strchr("fg", format[n]))
		(void)va_arg(*args, double);
	else if (strpbrk(one, "lz"))
		(void)va_arg(*args, long long);
	else if (format[n] != '%')
		(void)va_arg(*args, int);
	return n + 1;
}

static void vprint_escaped(FILE *f, const char *format, va_list *args)
{
	while (*format) {
		size_t n = strcspn(format, "%");

		(void)fwrite(format, 1, n, f);
		format += n;
		if (*format)
			format += print_format_conversion(f, format, args);
	}
}

void text_printf(FILE *f, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vprint_escaped(f, format, &args);
	va_end(args);
}

void text_printf_color(FILE *f, bool use, enum text_color color, const char *format, ...)
{
	static const char *const codes[TEXT_COLOR_COUNT_] = {
		[TEXT_GOOD] = "32", [TEXT_WARNING] = "33", [TEXT_BAD] = "31", [TEXT_BOLD] = "1"};
	va_list args;

	va_start(args, format);
	use = use && codes[color];
	if (use)
		fprintf(f, "\x1b[%sm", codes[color]);
	vprint_escaped(f, format, &args);
	fputs(use ? "\x1b[0m" : "", f);
	va_end(args);
}

void text_put_joined(FILE *f, const json_t *names, const char *between)
{
	for (size_t i = 0; i < json_array_size(names); i++) {
		fputs(i > 0 ? between : "", f);
		text_put_escaped(f, json_string_value(json_array_get(names, i)));
	}
}

size_t text_display_width(const char *s)
{
	return write_escaped(NULL, s, TEXT_ALL, "");
}

void text_put_repeated(FILE *f, char c, size_t n)
{
	while (n-- > 0)
		fputc(c, f);
}

int text_max_field_width(const json_t *rows, const char *key, const char *title)
{
	size_t most = strlen(title);

	for (size_t i = 0; i < json_array_size(rows); i++) {
		size_t n = text_display_width(field_get_string(json_array_get(rows, i), key));

		most = n > most ? n : most;
	}
	return (int)most;
}

void text_put_wrapped(FILE *f, const char *s, size_t left, size_t right)
{
	size_t at = left;

	while (*s) {
		size_t n = strcspn(s, " "), width;
		_cleanup_free_ char *word = strndup(s, n);

		if (!word)
			return;
		width = text_display_width(word);
		if (at > left && at + 1 + width > right) {
			fputc('\n', f);
			text_put_repeated(f, ' ', left);
			at = left;
		} else if (at > left) {
			fputc(' ', f);
			at++;
		}
		text_put_escaped(f, word);
		at += width;
		s += n + strspn(s + n, " ");
	}
}
