/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "include/config_versions.h"

#include "lib/util/file.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

/* A file is named after its place in the order, because a clock may be set back. */
#define DIRECTORY "%s/config.versions"
#define FILE_MAX  (2 * 1024 * 1024)

static json_t *parse_header(const char *text)
{
	return strncmp(text, "# ", 2) == 0 ? json_loads(text + 2, JSON_DISABLE_EOF_CHECK, NULL)
					   : NULL;
}

static int is_version(const struct dirent *entry)
{
	return !entry->d_name[strspn(entry->d_name, "0123456789")];
}

json_t *config_versions_list(const char *state_directory)
{
	json_t *versions = json_array();
	struct dirent **entries = NULL;
	char path[PATH_MAX], line[1024];
	int n;

	(void)snprintf(path, sizeof path, DIRECTORY, state_directory);
	n = scandir(path, &entries, is_version, versionsort);
	for (int i = 0; i < n; free(entries[i++])) {
		json_t *version;

		(void)snprintf(path, sizeof path, DIRECTORY "/%s", state_directory,
			       entries[i]->d_name);
		version = file_read_line(path, line, sizeof line) ? parse_header(line) : NULL;
		if (json_object_set_new(version, "path", json_string(path)) == 0)
			(void)json_array_append(versions, version);
		json_decref(version);
	}
	free(entries);
	return versions;
}

static const char *get_path(const json_t *version)
{
	return json_string_value(json_object_get(version, "path")) ?: "/";
}

char *config_versions_read(const json_t *version)
{
	_cleanup_free_ char *file = NULL;
	size_t n;

	if (file_load(get_path(version), FILE_MAX, &file, &n, NULL) < 0 || !strchr(file, '\n'))
		return NULL;
	return strdup(strchr(file, '\n') + 1);
}

int config_versions_add(const char *state_directory, const char *file)
{
	json_auto_t *versions = config_versions_list(state_directory), *header = parse_header(file);
	size_t n = json_array_size(versions);
	const json_t *newest = json_array_get(versions, n - 1);
	char path[PATH_MAX];

	if (!versions || !header)
		return -EINVAL;
	if (json_equal(json_object_get(newest, "hash"), json_object_get(header, "hash")))
		return 0;
	(void)snprintf(path, sizeof path, DIRECTORY, state_directory);
	if (mkdir(path, 0700) < 0 && errno != EEXIST)
		return -errno;
	for (size_t i = 0; i + CONFIG_VERSIONS_KEPT <= n; i++)
		(void)unlink(get_path(json_array_get(versions, i)));
	(void)snprintf(path, sizeof path, DIRECTORY "/%llu", state_directory,
		       strtoull(strrchr(get_path(newest), '/') + 1, NULL, 10) + 1);
	return file_write_atomic(path, file, strlen(file), NULL);
}
