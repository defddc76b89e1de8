/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_VERSIONS_H
#define HF_INCLUDE_CONFIG_VERSIONS_H

/*
 * The configurations that a node has run, in the directory config.versions of its state directory.
 * A file has one line of JSON after "# ", and then the text. The JSON has "generation", "hash",
 * "wall_us", and if they are known "author" and "command". These functions block on the disk.
 */

#include "lib/util/cleanup.h"

#include <jansson.h>

#define CONFIG_VERSIONS_KEPT 100

/* Stores `file` unless the newest version has its hash, and drops the oldest. 0 or -errno. */
_must_check_ int config_versions_add(const char *state_directory, const char *file);
/* Returns the JSON of each version with the further field "path", the oldest first; or NULL. */
json_t *config_versions_list(const char *state_directory);
/* Returns the text of an element of that list, which the caller frees, or NULL. */
char *config_versions_read(const json_t *version);

/* Like config_replace_file(), but leaves PATH.previous as it is. */
_must_check_ int config_rewrite_file(const char *path, const char *text);

#endif
