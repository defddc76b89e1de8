/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Copies configuration files from the owner, for `holdfast service sync`. */
#include "cli/service/node/standby.h"
#include "include/config_mounts.h"
#include "lib/util/file.h"
#include "lib/util/hex.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>

#define CHUNK_BYTES ((size_t)22 * 1024)
#define TEMPORARY   ".holdfast-sync~"
#define ACCESS_ACL  "system.posix_acl_access"

/* ---- on the owner ---- */

/* With an ACL, the group's bits are a mask, and a copy would grant them to the group. */
static bool has_acl(const char *path)
{
	return lgetxattr(path, ACCESS_ACL, NULL, 0) > 0;
}

json_t *sync_read_file(const struct standby *s, const json_t *input)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	const char *path = field_get_string(input, "path");
	size_t n = 0, offset = (size_t)field_get_int(input, "offset");
	_cleanup_free_ char *data = NULL, *text = check_alloc(calloc(2, CHUNK_BYTES + 1));
	json_auto_t *entry =
		place_open(s->mounts, path, &p) < 0 ? NULL : place_read_entry(&p, &data, &n);
	char safe_path[PATH_MAX + 32], label[LABEL_SIZE];
	struct stat st;

	if (!entry || fstatat(p.directory, p.name, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
	    !json_equal(json_object_get(entry, "content"), json_object_get(input, "content")))
		step_fail("%s has changed meanwhile. Repeat this command", path);
	(void)snprintf(safe_path, sizeof safe_path, "/proc/self/fd/%d/%s", p.directory, p.name);
	if (n == CONTENT_MAX || has_acl(safe_path))
		step_fail("%s %s. Copy it by hand, or name the other paths", path,
			  n == CONTENT_MAX ? "is too large" : "has an ACL");
	if (offset < n)
		hex_encode(data + offset, n - offset < CHUNK_BYTES ? n - offset : CHUNK_BYTES,
			   text);
	label_get(safe_path, label);
	return json_pack("{s:s, s:b, s:o*, s:[I, I]}", "data", text, "more",
			 offset + CHUNK_BYTES < n, "label", json_string(label), "mtime",
			 (json_int_t)st.st_mtim.tv_sec, (json_int_t)st.st_mtim.tv_nsec);
}

/* ---- writing ---- */

static bool resolve_owners(const json_t *entry, struct stat *ret)
{
	const json_t *user = json_object_get(entry, "user"),
		     *group = json_object_get(entry, "group");
	const struct passwd *account = getpwnam(field_get_string(entry, "user"));
	const struct group *members = getgrnam(field_get_string(entry, "group"));

	ret->st_uid = account ? account->pw_uid : (uid_t)json_integer_value(user);
	ret->st_gid = members ? members->gr_gid : (gid_t)json_integer_value(group);
	ret->st_mode = (mode_t)field_get_int(entry, "mode");
	return (account || json_is_integer(user)) && (members || json_is_integer(group));
}

static int set_attributes(int fd, const struct stat *st, const char *label)
{
	int r;

	if (fd < 0)
		return -errno;
	/* The original has no ACL, but the copy may have inherited one from its directory. */
	if (fremovexattr(fd, ACCESS_ACL) < 0 && errno != ENODATA && errno != EOPNOTSUPP)
		return -errno;
	if (fchown(fd, st->st_uid, st->st_gid) < 0 || fchmod(fd, st->st_mode) < 0)
		return -errno;
	r = label_set(fd, label);
	return r >= 0 && fsync(fd) < 0 ? -errno : r;
}

/* Another account could have replaced the new link with a file of root. */
static int set_link_attributes(int fd, const struct stat *wanted, const char *label)
{
	struct stat st;

	if (fstat(fd, &st) < 0 || !S_ISLNK(st.st_mode))
		return -EEXIST;
	return fchownat(fd, "", wanted->st_uid, wanted->st_gid, AT_EMPTY_PATH) < 0
		       ? -errno
		       : label_set(fd, label);
}

/* Otherwise an account could gain the files in a directory of root, by renaming directories. */
static bool may_change_directory(const struct place *p, int fd)
{
	struct dirent **names = NULL;
	struct stat st;
	int n;

	if (p->writer == ROOT_ONLY || (fstat(fd, &st) == 0 && st.st_uid == p->writer))
		return true;
	n = scandirat(fd, ".", &names, NULL, NULL);
	for (int i = 0; i < n; i++)
		free(names[i]);
	free(names);
	return n == 2;
}

/* A file or link is renamed into place, so nothing is written through a link that was there. */
static int write_entry(const struct place *p, const json_t *entry, const json_t *data,
		       const char *label)
{
	const int flags = O_NOFOLLOW | O_CLOEXEC;
	_cleanup_close_ int fd = -1;
	struct stat st;
	int r;

	if (!resolve_owners(entry, &st))
		return -EINVAL;
	if (field_equals(entry, "type", "directory")) {
		(void)mkdirat(p->directory, p->name, 0700);
		fd = openat(p->directory, p->name, O_RDONLY | O_DIRECTORY | flags);
		return fd < 0 || may_change_directory(p, fd) ? set_attributes(fd, &st, label)
							     : -EPERM;
	}
	(void)unlinkat(p->directory, TEMPORARY, 0);
	if (field_equals(entry, "type", "link")) {
		r = symlinkat(field_get_string(entry, "content"), p->directory, TEMPORARY);
		if (r == 0)
			fd = openat(p->directory, TEMPORARY, O_PATH | flags);
		r = fd < 0 ? -errno : set_link_attributes(fd, &st, label);
	} else {
		fd = openat(p->directory, TEMPORARY, O_WRONLY | O_CREAT | O_EXCL | flags, 0600);
		r = fd < 0 ? -errno
			   : file_write_all(fd, json_string_value(data), json_string_length(data));
		r = r < 0 ? r : set_attributes(fd, &st, label);
	}
	if (r >= 0 && renameat(p->directory, TEMPORARY, p->directory, p->name) < 0)
		r = -errno;
	if (r < 0)
		(void)unlinkat(p->directory, TEMPORARY, 0);
	return r;
}

static int sync_directory(const struct place *p)
{
	_cleanup_close_ int fd = openat(p->directory, ".", O_RDONLY | O_CLOEXEC);

	return fd < 0 || fsync(fd) < 0 ? -errno : 0;
}

/* ---- the three passes of a copy ---- */

/* Adds the "data", "label" and "mtime" to a change, so that no later pass needs the owner. */
static void fetch_file(const struct standby *s, json_t *change)
{
	const char *path = field_get_string(change, "path");
	const json_t *wanted = json_object_get(change, "wanted");
	_cleanup_free_ char *data = check_alloc(malloc(CONTENT_MAX + CHUNK_BYTES));
	char fingerprint[FINGERPRINT_SIZE];
	bool more = true;
	struct stat st;
	size_t n = 0;

	if (!resolve_owners(wanted, &st))
		step_fail("the user or the group of %s does not exist here", path);
	while (more && n < CONTENT_MAX) {
		json_auto_t *chunk = owner_run_step(
			s, "read-file",
			json_pack("{s:s, s:s, s:I}", "path", path, "content",
				  field_get_string(wanted, "content"), "offset", (json_int_t)n));
		size_t length = strlen(field_get_string(chunk, "data")) / 2;

		if (json_object_get(chunk, "failure"))
			step_fail("%s", field_get_string(chunk, "failure"));
		if (!chunk || length > CHUNK_BYTES ||
		    hex_decode(field_get_string(chunk, "data"), length, data + n) < 0)
			step_fail("the owner has not sent %s", path);
		(void)json_object_set(change, "label", json_object_get(chunk, "label"));
		(void)json_object_set(change, "mtime", json_object_get(chunk, "mtime"));
		n += length;
		more = length && field_get_bool(chunk, "more");
	}
	fingerprint_data(data, n, fingerprint);
	if (field_equals(wanted, "type", "file") && !field_equals(wanted, "content", fingerprint))
		step_fail("%s has changed meanwhile. Repeat this command", path);
	(void)json_object_set_new(change, "data", check_alloc(json_stringn_nocheck(data, n)));
}

/* The backup may hold another account's link, so it must consist of real directories. */
static void back_up(const struct standby *s, const char *backup, const char *path)
{
	_cleanup_(place_close) struct place from = {.directory = -1}, to = {.directory = -1};
	_cleanup_free_ char *bytes = NULL;
	json_auto_t *entry = NULL, *data = NULL;
	char copy[2 * PATH_MAX];
	struct stat st;
	size_t n = 0;
	int r = 0;

	if (place_open(s->mounts, path, &from) >= 0 && strcmp(from.path, path) == 0)
		entry = place_read_entry(&from, &bytes, &n);
	if (!entry || field_equals(entry, "type", "directory"))
		return;
	(void)snprintf(copy, sizeof copy, "%s%s", backup, path);
	for (char *slash = copy + strlen(backup); r == 0 && (slash = strchr(slash + 1, '/'));) {
		*slash = '\0';
		(void)mkdir(copy, 0755);
		r = lstat(copy, &st) == 0 && S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
		*slash = '/';
	}
	data = check_alloc(json_stringn_nocheck(bytes ?: "", n));
	r = r < 0 ? r : n == CONTENT_MAX ? -EFBIG : place_open((char *[]){NULL}, copy, &to);
	r = r < 0 ? r : write_entry(&to, entry, data, "");
	r = r < 0 ? r : sync_directory(&to);
	if (r < 0)
		step_fail("nothing was changed, because the backup of %s has failed: %s", path,
			  strerror(-r));
}

/* Removes a name that is unwanted, or whose type a rename cannot replace. */
static int clear_place(const struct place *p, const json_t *wanted)
{
	struct stat st;

	if (fstatat(p->directory, p->name, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
	    (wanted && !!S_ISDIR(st.st_mode) == field_equals(wanted, "type", "directory")))
		return 0;
	return unlinkat(p->directory, p->name, S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0) < 0 ? -errno
											   : 0;
}

/* With the time of the copy, a file would count as a newer edit. Version 0.10.0 sends no time. */
static void restore_time(const struct place *p, const json_t *mtime)
{
	const struct timespec times[2] = {
		{.tv_nsec = UTIME_OMIT},
		{.tv_sec = json_integer_value(json_array_get(mtime, 0)),
		 .tv_nsec = json_integer_value(json_array_get(mtime, 1))}};

	if (mtime)
		(void)utimensat(p->directory, p->name, times, AT_SYMLINK_NOFOLLOW);
}

/*
 * Returns false after an error, and stores the first one in `errmsg`. One obstacle must not leave
 * the other files half changed.
 */
static bool change_path(const struct standby *s, const json_t *change, bool write,
			char errmsg[static PATH_MAX])
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	const char *path = field_get_string(change, "path");
	const json_t *wanted = json_object_get(change, "wanted");
	int r = place_open(s->mounts, path, &p);

	/* Through a link of this node, the path would lead to a file that has no backup. */
	if (r >= 0 && strcmp(p.path, path) != 0)
		r = -ELOOP;
	if (write ? !wanted : r < 0)
		return true;
	if (r >= 0)
		r = write ? write_entry(&p, wanted, json_object_get(change, "data"),
					field_get_string(change, "label"))
			  : clear_place(&p, wanted);
	if (r >= 0 && write && !field_equals(wanted, "type", "directory"))
		restore_time(&p, json_object_get(change, "mtime"));
	r = r < 0 ? r : sync_directory(&p);
	if (r < 0 && !*errmsg)
		(void)snprintf(errmsg, PATH_MAX, "cannot change %.1000s: %s", path,
			       r == -ELOOP ? "its path has a symbolic link" : strerror(-r));
	return r >= 0;
}

/* A directory that could not be changed may be too open for the files below it. */
static void write_paths(const struct standby *s, const json_t *changes,
			char errmsg[static PATH_MAX])
{
	json_auto_t *failed = check_alloc(json_array());
	json_t *change, *above;
	size_t i, k;

	json_array_foreach (changes, i, change) {
		bool is_blocked = false;

		json_array_foreach (failed, k, above) {
			is_blocked |= config_path_is_inside(field_get_string(change, "path"),
							    json_string_value(above));
		}
		if (!is_blocked && !change_path(s, change, true, errmsg))
			(void)json_array_append(failed, json_object_get(change, "path"));
	}
}

static void create_backup_directory(const struct standby *s, char ret[static PATH_MAX])
{
	const time_t now = time(NULL);
	char date[32];
	int n = snprintf(ret, PATH_MAX, "%s/service-backups",
			 field_get_string(s->context, "state_directory"));

	(void)mkdir(ret, 0700);
	(void)strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime(&now));
	(void)snprintf(ret + n, (size_t)(PATH_MAX - n), "/%s-%.100s-XXXXXX", date, s->unit);
	if (!mkdtemp(ret))
		step_fail("cannot create %s: %s", ret, strerror(errno));
}

json_t *sync_apply(const struct standby *s, const json_t *changes)
{
	char backup[PATH_MAX], errmsg[PATH_MAX] = "";
	json_t *change;
	size_t i;

	json_array_foreach (changes, i, change) {
		if (json_object_get(change, "wanted"))
			fetch_file(s, change);
	}
	create_backup_directory(s, backup);
	json_array_foreach (changes, i, change) {
		back_up(s, backup, field_get_string(change, "path"));
	}
	for (i = json_array_size(changes); i-- > 0;)
		(void)change_path(s, json_array_get(changes, i), false, errmsg);
	write_paths(s, changes, errmsg);
	if (*errmsg)
		step_fail("%s. Change it by hand. The backup of the other files is in %s", errmsg,
			  backup);
	return json_string(backup);
}
