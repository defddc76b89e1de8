/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/files.h"

#include "lib/util/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

char *pg_files_format(char ret[static PATH_MAX], const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	if (vsnprintf(ret, PATH_MAX, format, ap) >= PATH_MAX)
		ret[0] = '\0';
	va_end(ap);
	return ret;
}

bool pg_files_exist(const char *path)
{
	return access(path, F_OK) == 0;
}

void pg_files_list(glob_t *list, const char *prefix, const char *pattern)
{
	char escaped[2 * PATH_MAX + 1] = "";

	for (size_t n = 0; *prefix && n + 2 < sizeof escaped; prefix++) {
		if (strchr("*?[\\", *prefix))
			escaped[n++] = '\\';
		escaped[n++] = *prefix;
	}
	(void)glob(PG_PATH("%s%s", escaped, pattern), list->gl_pathv ? GLOB_APPEND : 0, NULL, list);
}

int pg_files_make_directory(const char *path)
{
	if (mkdir(path, 0700) < 0)
		return errno == EEXIST ? 0 : -errno;
	return file_sync_parent_dir(path);
}

int pg_files_store(const char *path, const char *data, size_t n)
{
	const char *directory = PG_PATH("%.*s", (int)(basename(path) - path), path);
	const char *next = PG_PATH("%s.%s.tmp", directory, basename(path));
	_cleanup_close_ int fd = -1;
	struct stat st;
	int r;

	if (stat(directory, &st) < 0)
		return -errno;
	fd = open(next, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, st.st_mode & 0640);
	r = fd < 0 ? -errno : file_write_all(fd, data, n);
	if (r >= 0 && (fsync(fd) < 0 || rename(next, path) < 0))
		r = -errno;
	if (r >= 0)
		return file_sync_parent_dir(path);
	(void)unlink(next);
	return r;
}

int pg_files_copy(const char *from, const char *to)
{
	_cleanup_free_ char *data = NULL;
	struct stat st;
	size_t n = 0;
	int r = stat(from, &st) < 0 ? -errno : file_load(from, (size_t)st.st_size, &data, &n, NULL);

	return r < 0 ? r : pg_files_store(to, data, n);
}

bool pg_files_is_mount_point(const char *path)
{
	struct statx st;

	return statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, 0, &st) == 0 &&
	       st.stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

int pg_files_empty_directory(const char *path)
{
	DIR *dir = opendir(path);
	const struct dirent *entry;
	int r = 0;

	if (!dir)
		return errno == ENOENT ? 0 : -errno;
	while (r >= 0 && (entry = readdir(dir))) {
		const char *child = PG_PATH("%s/%s", path, entry->d_name);

		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
		    remove(child) == 0)
			continue;
		r = errno == ENOTEMPTY || errno == EEXIST ? 0 : -errno;
		if (pg_files_is_mount_point(child))
			r = -EXDEV;
		if (r >= 0)
			r = pg_files_empty_directory(child);
		if (r >= 0 && rmdir(child) < 0)
			r = -errno;
	}
	(void)closedir(dir);
	return r;
}

bool pg_files_parse_segment(const char *name, uint64_t size, struct wal_segment *ret)
{
	uint32_t high, number;

	if (strspn(name, "0123456789ABCDEF") != WAL_NAME_SIZE - 1 || name[WAL_NAME_SIZE - 1])
		return false;
	/* NOLINTNEXTLINE(cert-err34-c): the digits were checked above */
	if (sscanf(name, "%8" SCNx32 "%8" SCNx32 "%8" SCNx32, &ret->timeline, &high, &number) != 3)
		return false;
	ret->lsn = ((uint64_t)high << 32) + number * size;
	return number * size <= UINT32_MAX;
}

void pg_files_format_segment(struct wal_segment segment, uint64_t size,
			     char ret[static WAL_NAME_SIZE])
{
	(void)snprintf(ret, WAL_NAME_SIZE, "%08" PRIX32 "%08" PRIX32 "%08" PRIX32, segment.timeline,
		       (uint32_t)(segment.lsn >> 32), (uint32_t)((uint32_t)segment.lsn / size));
}
