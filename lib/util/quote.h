/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_QUOTE_H
#define HF_LIB_UTIL_QUOTE_H

/*
 * Quotations of the output of another party's program, which only administrators may see (BK10).
 * The quotation marks are printable text, so they stay with the output wherever it is copied.
 */

#include <stddef.h>

#define QUOTE_OPEN   "\u2039"
#define QUOTE_CLOSE  "\u203a"
#define QUOTE_HIDDEN "(output hidden)"
/* Begins a failure reason that one of Holdfast's helpers, not the program, has printed. */
#define QUOTE_EXEMPT "holdfast says: "

/*
 * Stores `line` in quotation marks, or "" if it is empty. Unprintable bytes and quotation marks in
 * the line become '?'. `size` is at least 16, and the buffers must not overlap.
 */
void quote_program_output(char *ret, size_t size, const char *line);

/*
 * Replaces the unprintable bytes of `text`, marks a truncation, and closes a quotation that the
 * truncation has cut. `size` is the size of the buffer, and at least 16.
 */
void quote_clean_text(char *text, size_t size);

/*
 * Return a copy in which QUOTE_HIDDEN replaces each quotation, or NULL if memory runs out. The
 * caller frees it. A quotation that is not closed extends to the end of its line or JSON string.
 */
char *quote_hide_in_text(const char *text);
char *quote_hide_in_json(const char *serialized);

#endif
