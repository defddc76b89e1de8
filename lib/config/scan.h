/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_SCAN_H
#define HF_LIB_CONFIG_SCAN_H

/*
 * Finds settings and list entries in the text of a configuration. libconfig cannot do this, because
 * it keeps neither positions nor comments. Each result points into the text, at most to its end.
 */

#include <stdbool.h>

/* Skips white space and comments. */
const char *scan_skip_blank(const char *at);
bool scan_is_name(const char *at, const char *name);

/* The following `at` is the name of a setting. */
const char *scan_find_value(const char *at);
/* Returns the position after the setting and its terminator, if it has one. */
const char *scan_skip_setting(const char *at);

/* Returns the end of the last token of the value at `at`. */
const char *scan_skip_value(const char *at);
/* Returns the setting `key` among those that begin at `at`, or else the end of these settings. */
const char *scan_find_setting(const char *at, const char *key);

/*
 * Returns the next entry of a list, or NULL. `at` is the list's opening parenthesis, or the
 * previous entry.
 */
const char *scan_next_entry(const char *at);
/* Returns the entry with this name in the list that opens at `list`, or NULL. */
const char *scan_find_entry(const char *list, const char *name);

#endif
