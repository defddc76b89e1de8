/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_SYNTAX_H
#define HF_LIB_CONFIG_SYNTAX_H

/* Converts between a typed value (include/config_editor.h) and the syntax of the file. */

#include <jansson.h>

/*
 * Returns the text of the value, which the caller frees, or NULL. `depth` is the indentation of its
 * first line, in tabs.
 */
char *config_syntax_format(const json_t *value, int depth);
/* Returns a new reference, or NULL unless the `n` bytes are one value. */
json_t *config_syntax_parse(const char *text, size_t n);

#endif
