/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_SPELLING_H
#define HF_LIB_CONFIG_SPELLING_H

/* The one reader of the ways in which people write a value, in a file or for `holdfast set`. */

#include "include/config_key.h"

#define CONFIG_SPELLING_SIZE 64

/*
 * Returns the spelling of `text` that the type parses, and that every version of Holdfast reads:
 * "true" for "Yes", "auto" for "Auto", "5m" for "5 min", "95%" for "95 %". Any other text is
 * returned as it is. The result is `text`, `buffer` or a static string.
 */
const char *config_spell_value(const struct config_type *type, const char *text,
			       char buffer[static CONFIG_SPELLING_SIZE]);

#endif
