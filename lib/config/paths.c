/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Compares normalized paths, without looking at the file system. */
#include "include/config_mounts.h"

#include <string.h>

bool config_path_is_inside(const char *path, const char *outer)
{
	size_t n = strcmp(outer, "/") == 0 ? 0 : strlen(outer);

	return strncmp(path, outer, n) == 0 && path[n] == '/' && path[n + 1];
}

bool config_path_is_within(const char *path, const char *directory)
{
	return strcmp(path, directory) == 0 || config_path_is_inside(path, directory);
}
