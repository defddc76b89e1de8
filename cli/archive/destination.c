/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Validates the destination paths of a restore and writes the files (BK5). Only root can modify the
 * permitted directories, so no other user can replace a path between its check and its use.
 */
#include "cli/archive/archive.h"

#include "lib/util/file.h"
#include "lib/util/secret.h"
#include "lib/util/dry_run.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <pwd.h>
#include <string.h>

#define DEFAULT_DESTINATIONS CONFIG_DIRECTORY ",/var/lib/holdfast"

static _Noreturn void fail_on_path(const char *path, int error)
{
	archive_fail(EXIT_FAILURE, "CannotWrite", "cannot restore %s: %s", path, strerror(error));
}

static char *get_parent(const char *path)
{
	return dirname(archive_format("%s", path));
}

static bool exists(const char *path)
{
	return lstat(path, &(struct stat){0}) == 0;
}

/* Returns the length of the longest prefix of `path` that exists, and copies it to `ret`. */
static size_t find_existing_ancestor(const char *path, char ret[static PATH_MAX])
{
	size_t n = strlen(path);

	if (n >= PATH_MAX)
		fail_on_path(path, ENAMETOOLONG);
	memcpy(ret, path, n + 1);
	while (n > 0 && !exists(ret)) {
		if (errno != ENOENT)
			fail_on_path(path, errno);
		while (n > 0 && ret[--n] != '/')
			continue;
		ret[n] = '\0';
	}
	if (n == 0)
		(void)snprintf(ret, PATH_MAX, "%s", *path == '/' ? "/" : ".");
	return n;
}

char *destination_resolve(const char *path)
{
	char ancestor[PATH_MAX], resolved[2 * PATH_MAX + 1], *end;
	char *missing = archive_format("%s", path + find_existing_ancestor(path, ancestor));

	/*
	 * A dangling symbolic link, or ".." after a missing directory, cannot be resolved safely.
	 */
	if (!realpath(ancestor, resolved))
		fail_on_path(path, errno);
	end = resolved[1] ? strchr(resolved, '\0') : resolved;
	for (const char *name; (name = strsep(&missing, "/"));) {
		if (strcmp(name, "..") == 0)
			fail_on_path(path, ENOENT);
		if (*name && strcmp(name, ".") != 0)
			end = stpcpy(stpcpy(end, "/"), name);
	}
	return archive_format("%s", resolved);
}

bool destination_is_allowed(const char *path)
{
	char *rest = archive_format(DEFAULT_DESTINATIONS ",%s", archive_get_option("allow", ""));

	for (const char *directory; (directory = strsep(&rest, ","));)
		if (*directory && collect_path_is_within(path, destination_resolve(directory)))
			return true;
	return false;
}

void destination_check_directory(const char *path)
{
	char errmsg[SECRET_ERRMSG_SIZE], directory[PATH_MAX];

	(void)find_existing_ancestor(path, directory);
	if (secret_check_dir_perms(directory, errmsg) < 0)
		archive_fail(EXIT_FAILURE, "UnsafeDirectory", "cannot restore to %s: %s", directory,
			     errmsg);
}

void destination_create_directory(const char *path, mode_t mode)
{
	_cleanup_free_ char *copy = check_alloc(strdup(path));
	int r;

	if (dry_run_is_active())
		fail_on_path(path, EROFS);
	if (exists(path)) {
		destination_check_directory(path);
		return;
	}
	destination_create_directory(dirname(copy), 0755);
	r = mkdir(path, mode) < 0 || chmod(path, mode) < 0 ? -errno : file_sync_parent_dir(path);
	if (r < 0)
		fail_on_path(path, -r);
}

const char *destination_move_aside(const char *path)
{
	const char *aside = path;
	int r;

	if (dry_run_is_active())
		fail_on_path(path, EROFS);
	if (!exists(path))
		return NULL;
	for (unsigned int i = 1; exists(aside); i++)
		aside = archive_format("%s.before-restore-%u", path, i);
	r = rename(path, aside) < 0 ? -errno : file_sync_parent_dir(path);
	if (r < 0)
		fail_on_path(path, -r);
	return aside;
}

bool destination_has_content(const char *path, const json_t *content)
{
	_cleanup_free_ char *data = NULL;
	size_t n;

	return file_load(path, json_string_length(content) + 1, &data, &n, NULL) >= 0 &&
	       n == json_string_length(content) && memcmp(data, json_string_value(content), n) == 0;
}

bool destination_has_permissions(const struct stat *st, const json_t *entry)
{
	const struct passwd *user = getpwnam(field_get_string(entry, "user"));
	const struct group *group = getgrnam(field_get_string(entry, "group"));

	return st->st_uid == (user ? user->pw_uid : 0) &&
	       st->st_gid == (group ? group->gr_gid : 0) &&
	       (st->st_mode & ALLPERMS) == field_get_int(entry, "mode");
}

static int set_owner_and_mode(int fd, const char *path, const json_t *entry)
{
	const struct passwd *user = getpwnam(field_get_string(entry, "user"));
	const struct group *group = getgrnam(field_get_string(entry, "group"));

	if (!user || !group)
		archive_warn("%s was owned by %s:%s, but that user or group does not exist on "
			     "this node; using root instead",
			     path, field_get_string(entry, "user"),
			     field_get_string(entry, "group"));
	if (fchown(fd, user ? user->pw_uid : 0, group ? group->gr_gid : 0) < 0 ||
	    fchmod(fd, (mode_t)field_get_int(entry, "mode")) < 0)
		return -errno;
	return 0;
}

void destination_write_file(const char *path, const json_t *content, const json_t *entry)
{
	char *temporary = archive_format("%s/.restore-XXXXXX", get_parent(path));
	_cleanup_close_ int fd = -1;
	int r;

	destination_create_directory(get_parent(path), 0755);
	fd = mkostemp(temporary, O_CLOEXEC);
	if (fd < 0)
		fail_on_path(path, errno);
	r = file_write_all(fd, json_string_value(content), json_string_length(content));
	if (r >= 0)
		r = set_owner_and_mode(fd, path, entry);
	if (r >= 0 && fsync(fd) < 0)
		r = -errno;
	if (r >= 0) {
		if (!destination_has_content(path, content))
			destination_move_aside(path);
		r = rename(temporary, path) < 0 ? -errno : file_sync_parent_dir(path);
	}
	if (r < 0) {
		(void)unlink(temporary);
		fail_on_path(path, -r);
	}
}
