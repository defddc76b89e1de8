/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/local_path.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SYMLINKS_MAX 16

bool local_path_is_in_any(char *const *directories, const char *path)
{
	for (; *directories; directories++) {
		size_t n = strlen(*directories);

		if (strncmp(path, *directories, n) == 0 && (path[n] == '\0' || path[n] == '/'))
			return true;
	}
	return false;
}

bool local_path_resolve(char *const *mounts, const char *path, char ret[static PATH_MAX])
{
	char pending[PATH_MAX], target[PATH_MAX], *rest = pending, *name;
	unsigned int links = 0;

	ret[0] = '\0';
	if (*path != '/' || snprintf(pending, PATH_MAX, "%s", path) >= PATH_MAX)
		return false;
	while ((name = strsep(&rest, "/"))) {
		size_t end = strlen(ret);
		ssize_t n;

		if (strcmp(name, "..") == 0 && end)
			*strrchr(ret, '/') = '\0';
		if (!*name || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
			continue;
		if ((size_t)snprintf(ret + end, PATH_MAX - end, "/%s", name) >= PATH_MAX - end ||
		    local_path_is_in_any(mounts, ret))
			return false;
		n = readlink(ret, target, PATH_MAX - 1);
		if (n <= 0)
			continue;
		if (++links > SYMLINKS_MAX ||
		    snprintf(target + n, (size_t)(PATH_MAX - n), "/%s", rest ?: "") >= PATH_MAX - n)
			return false;
		ret[*target == '/' ? 0 : end] = '\0';
		rest = memcpy(pending, target, strlen(target) + 1);
	}
	return true;
}
