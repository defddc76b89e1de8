/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Lets root read files in directories that a service's account controls. */
#include "agent/operations/steps/standby.h"
#include "lib/util/local_path.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#define SYMLINKS_MAX	16
#define LABEL_ATTRIBUTE "security.selinux"

void label_get(const char *path, char ret[static LABEL_SIZE])
{
	ssize_t n = lgetxattr(path, LABEL_ATTRIBUTE, ret, LABEL_SIZE - 1);

	ret[n < 0 ? 0 : n] = '\0';
}

int label_set(int fd, const char *label)
{
	char path[32];

	/* This path leads to the open file itself, even if that is a symbolic link. */
	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	if (!*label || setxattr(path, LABEL_ATTRIBUTE, label, strlen(label) + 1, 0) == 0)
		return 0;
	return errno == EOPNOTSUPP ? 0 : -errno;
}

uid_t place_add_writers(uid_t writer, const struct stat *st)
{
	/* With an ACL, the group's bits show the rights of any account that it names. */
	if (!S_ISLNK(st->st_mode) && st->st_mode & (S_IWGRP | S_IWOTH))
		return MANY_WRITERS;
	if (st->st_uid == 0 || st->st_uid == writer)
		return writer;
	return writer == ROOT_ONLY ? st->st_uid : MANY_WRITERS;
}

static bool is_mount_root(int directory, const char *path)
{
	struct statx st;

	return statx(directory, path, AT_EMPTY_PATH | AT_NO_AUTOMOUNT, 0, &st) == 0 &&
	       st.stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

const char *unit_make_full_path(const char *unit, const char *path, char ret[static PATH_MAX])
{
	const char *directory = unit_get_string(unit, SERVICE_INTERFACE, "WorkingDirectory");

	directory += strspn(directory, "!-");
	if (*path == '/' || *directory != '/')
		directory = "";
	(void)snprintf(ret, PATH_MAX, "%s/%s", directory, path + (*path == '/'));
	return ret;
}

bool unit_find_script(const char *unit, char ret[static PATH_MAX])
{
	static const char interpreters[] =
		"@(?(ba|da)sh|java|lua|node?(js)|perl|php|python|ruby)*([0-9.])";
	json_auto_t *words = unit_list_start_words(unit);
	size_t i = strcmp(basename(strings_get(words, 0)), "env") == 0;

	if (fnmatch(interpreters, basename(strings_get(words, i++)), FNM_EXTMATCH) != 0)
		return false;
	/* Any other option may take an argument, or stand in place of a script. */
	while (fnmatch("-@(+([BEIOsSuwx])|jar|[DX]?*)", strings_get(words, i), FNM_EXTMATCH) == 0)
		i++;
	if (strchr("-", *strings_get(words, i)) || strpbrk(strings_get(words, i), "$="))
		return false;
	return unit_make_full_path(unit, strings_get(words, i), ret);
}

bool path_is_mount_point(const char *path)
{
	return *path && is_mount_root(AT_FDCWD, path);
}

bool place_is_mount_point(const struct place *place)
{
	struct statx st;

	return statx(place->directory, place->name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, 0,
		     &st) == 0 &&
	       st.stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

void place_close(const struct place *place)
{
	if (place->directory >= 0)
		(void)close(place->directory);
}

/* Replaces the link at the end of p->path with its target. Returns 1 or -errno. */
static int expand_link(const struct place *p, int link, const char *rest, char ret[static PATH_MAX])
{
	char target[PATH_MAX] = "";

	if (readlinkat(link, "", target, sizeof target - 1) < 0)
		return -errno;
	return snprintf(ret, PATH_MAX, "%.*s%s/%s", *target == '/' ? 0 : (int)(p->name - p->path),
			p->path, target, rest) < PATH_MAX
		       ? 1
		       : -ENAMETOOLONG;
}

/* Makes the last name of p->path the open directory. Returns 0, or as expand_link() does. */
static int enter_directory(struct place *p, const char *rest, char ret_next[static PATH_MAX])
{
	_cleanup_close_ int fd = openat(p->directory, p->name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	bool is_parent = strcmp(p->name, "..") == 0;
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if ((S_ISLNK(st.st_mode) || is_parent) && place_add_writers(p->writer, &st) != ROOT_ONLY)
		return -ELOOP;
	if (S_ISLNK(st.st_mode))
		return expand_link(p, fd, rest, ret_next);
	if (!S_ISDIR(st.st_mode))
		return -ENOTDIR;
	for (int i = 0; is_parent && i < 2 && *p->path; i++)
		*strrchr(p->path, '/') = '\0';
	if (is_mount_root(fd, "") || p->mount_length > strlen(p->path))
		p->mount_length = is_mount_root(fd, "") ? strlen(p->path) : 0;
	p->writer = place_add_writers(p->writer, &st);
	place_close(p);
	p->directory = TAKE_FD(fd);
	return 0;
}

/* Walks from the root. Returns 0, -errno, or 1 if the walk must be repeated with `path` changed. */
static int walk(char *const *mounts, char path[static PATH_MAX], struct place *p)
{
	_cleanup_free_ char *copy = check_alloc(strdup(path));
	char *rest = copy;
	const char *name;
	int r = 0;

	place_close(p);
	*p = (struct place){.directory = open("/", O_PATH | O_CLOEXEC)};
	while (r == 0 && (name = strsep(&rest, "/"))) {
		size_t end = strlen(p->path);

		if (!*name || strcmp(name, ".") == 0)
			continue;
		(void)snprintf(p->path + end, PATH_MAX - end, "/%s", name);
		p->name = p->path + end + 1;
		if (local_path_is_in_any(mounts, p->path))
			return -EXDEV;
		if (!rest || !rest[strspn(rest, "/")])
			return strcmp(name, "..") == 0 ? -EINVAL : 0;
		r = enter_directory(p, rest, path);
	}
	return r ?: -EINVAL;
}

int place_open(char *const *mounts, const char *path, struct place *ret)
{
	char pending[PATH_MAX];
	int r = 1;

	*ret = (struct place){.directory = -1};
	if (*path != '/' || snprintf(pending, sizeof pending, "%s", path) >= PATH_MAX)
		return -EINVAL;
	for (int i = 0; r == 1 && i < SYMLINKS_MAX; i++)
		r = walk(mounts, pending, ret);
	return r == 1 ? -ELOOP : r;
}
