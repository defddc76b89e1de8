/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Copies configuration files from the owner, for `holdfast service sync`. */
#include "agent/operations/steps/standby.h"
#include "include/config_mounts.h"
#include "lib/util/file.h"
#include "lib/util/hex.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>

#define CHUNK_BYTES ((size_t)22 * 1024)
#define TEMPORARY   ".holdfast-sync~"
#define ACCESS_ACL  "system.posix_acl_access"

/* All that is needed to write a name, so that no later pass needs the owner. */
struct copy {
	const char *path;
	struct entry entry;
	struct content content;
	char label[LABEL_SIZE];
	struct timespec mtime;
	bool failed;
};

/* ---- on the owner ---- */

/* With an ACL, the group's bits are a mask, and a copy would grant them to the group. */
static bool has_acl(const char *path)
{
	return lgetxattr(path, ACCESS_ACL, NULL, 0) > 0;
}

json_t *sync_read_file(const struct standby *s, const json_t *input)
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	_cleanup_(content_free) struct content c = {0};
	_cleanup_free_ char *text = check_alloc(calloc(2, CHUNK_BYTES + 1));
	const char *path = field_get_string(input, "path");
	size_t offset = (size_t)field_get_int(input, "offset");
	char safe_path[PATH_MAX + 32], label[LABEL_SIZE];
	struct entry entry = {0};
	struct stat st;

	if (place_open(s->mounts, path, &p) >= 0)
		entry = entry_read(&p, &c);
	if (entry.type == ENTRY_ABSENT || !field_equals(input, "content", entry.content) ||
	    fstatat(p.directory, p.name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		step_fail("%s has changed meanwhile. Repeat this command", path);
	(void)snprintf(safe_path, sizeof safe_path, "/proc/self/fd/%d/%s", p.directory, p.name);
	if (c.n == CONTENT_MAX || has_acl(safe_path))
		step_fail("%s %s. Copy it by hand, or name the other paths", path,
			  c.n == CONTENT_MAX ? "is too large" : "has an ACL");
	if (offset < c.n)
		hex_encode(c.data + offset, MIN(c.n - offset, CHUNK_BYTES), text);
	label_get(safe_path, label);
	return json_pack("{s:s, s:b, s:o*, s:[I, I]}", "data", text, "more",
			 offset + CHUNK_BYTES < c.n, "label", json_string(label), "mtime",
			 (json_int_t)st.st_mtim.tv_sec, (json_int_t)st.st_mtim.tv_nsec);
}

/* ---- writing ---- */

static bool resolve_owners(const struct entry *entry, struct stat *ret)
{
	const struct passwd *user = getpwnam(entry->user);
	const struct group *group = getgrnam(entry->group);

	ret->st_uid = user ? user->pw_uid : (uid_t)strtoul(entry->user + 1, NULL, 10);
	ret->st_gid = group ? group->gr_gid : (gid_t)strtoul(entry->group + 1, NULL, 10);
	ret->st_mode = entry->mode;
	return (user || *entry->user == '#') && (group || *entry->group == '#');
}

static int set_attributes(int fd, const struct stat *st, const char *label)
{
	int r;

	/* The original has no ACL, but the copy may have inherited one from its directory. */
	if (fremovexattr(fd, ACCESS_ACL) < 0 && errno != ENODATA && errno != EOPNOTSUPP)
		return -errno;
	if (fchown(fd, st->st_uid, st->st_gid) < 0 || fchmod(fd, st->st_mode) < 0)
		return -errno;
	r = label_set(fd, label);
	if (r < 0)
		return r;
	return fsync(fd) < 0 ? -errno : 0;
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

static int write_directory(const struct place *p, const struct stat *st, const char *label)
{
	_cleanup_close_ int fd = -1;

	(void)mkdirat(p->directory, p->name, 0700);
	fd = openat(p->directory, p->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	if (!may_change_directory(p, fd))
		return -EPERM;
	return set_attributes(fd, st, label);
}

static int write_temporary_link(int directory, const struct copy *copy, const struct stat *wanted)
{
	_cleanup_close_ int fd = -1;
	struct stat st;

	if (symlinkat(copy->entry.content, directory, TEMPORARY) < 0)
		return -errno;
	fd = openat(directory, TEMPORARY, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	/* Another account could have replaced the new link with a file of root. */
	if (fd < 0 || fstat(fd, &st) < 0 || !S_ISLNK(st.st_mode))
		return -EEXIST;
	if (fchownat(fd, "", wanted->st_uid, wanted->st_gid, AT_EMPTY_PATH) < 0)
		return -errno;
	return label_set(fd, copy->label);
}

static int write_temporary_file(int directory, const struct copy *copy, const struct stat *st)
{
	_cleanup_close_ int fd =
		openat(directory, TEMPORARY, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	int r;

	if (fd < 0)
		return -errno;
	r = file_write_all(fd, copy->content.data, copy->content.n);
	if (r < 0)
		return r;
	return set_attributes(fd, st, copy->label);
}

/* A file or link is renamed into place, so nothing is written through a link that was there. */
static int write_entry(const struct place *p, const struct copy *copy)
{
	const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, copy->mtime};
	struct stat st;
	int r;

	if (!resolve_owners(&copy->entry, &st))
		return -EINVAL;
	if (copy->entry.type == ENTRY_DIRECTORY)
		return write_directory(p, &st, copy->label);
	(void)unlinkat(p->directory, TEMPORARY, 0);
	if (copy->entry.type == ENTRY_LINK)
		r = write_temporary_link(p->directory, copy, &st);
	else
		r = write_temporary_file(p->directory, copy, &st);
	if (r >= 0 && renameat(p->directory, TEMPORARY, p->directory, p->name) < 0)
		r = -errno;
	if (r < 0)
		(void)unlinkat(p->directory, TEMPORARY, 0);
	else if (copy->mtime.tv_sec) /* With the time of the copy, it would count as an edit. */
		(void)utimensat(p->directory, p->name, times, AT_SYMLINK_NOFOLLOW);
	return r;
}

/* Removes a name that is unwanted, or whose type a rename cannot replace. */
static int clear_place(const struct place *p, const struct copy *copy)
{
	const enum entry_type wanted = copy->entry.type;
	struct stat st;

	if (fstatat(p->directory, p->name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return 0;
	if (wanted != ENTRY_ABSENT && !!S_ISDIR(st.st_mode) == (wanted == ENTRY_DIRECTORY))
		return 0;
	if (unlinkat(p->directory, p->name, S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0) < 0)
		return -errno;
	return 0;
}

/* Runs write_entry() or clear_place() for a path, and makes the change durable. */
static int change_path(char *const *mounts, const char *path, const struct copy *copy,
		       int (*change)(const struct place *p, const struct copy *copy))
{
	_cleanup_(place_close) struct place p = {.directory = -1};
	_cleanup_close_ int directory = -1;
	int r = place_open(mounts, path, &p);

	/* Through a link of this node, the path would lead to a file that has no backup. */
	if (r >= 0 && strcmp(p.path, path) != 0)
		r = -ELOOP;
	if (r < 0)
		return change == clear_place ? 0 : r;
	r = change(&p, copy);
	if (r < 0)
		return r;
	directory = openat(p.directory, ".", O_RDONLY | O_CLOEXEC);
	return directory < 0 || fsync(directory) < 0 ? -errno : 0;
}

/* ---- the passes of a copy ---- */

static void fetch_file(const struct standby *s, struct copy *copy)
{
	struct content *c = &copy->content;
	char fingerprint[FINGERPRINT_SIZE];
	struct stat st;

	if (!resolve_owners(&copy->entry, &st))
		step_fail("the user or the group of %s does not exist here", copy->path);
	for (bool more = true; more && c->n < CONTENT_MAX;) {
		json_auto_t *chunk =
			owner_run_step(s, "read-file",
				       json_pack("{s:s, s:s, s:I}", "path", copy->path, "content",
						 copy->entry.content, "offset", (json_int_t)c->n));
		const json_t *mtime = field_get_array(chunk, "mtime");
		size_t length = strlen(field_get_string(chunk, "data")) / 2;

		if (json_object_get(chunk, "failure"))
			step_fail("%s", field_get_string(chunk, "failure"));
		c->data = check_alloc(realloc(c->data, c->n + length + 1));
		if (!chunk ||
		    hex_decode(field_get_string(chunk, "data"), length, c->data + c->n) < 0)
			step_fail("the owner has not sent %s", copy->path);
		c->n += length;
		(void)snprintf(copy->label, LABEL_SIZE, "%s", field_get_string(chunk, "label"));
		copy->mtime = (struct timespec){json_integer_value(json_array_get(mtime, 0)),
						json_integer_value(json_array_get(mtime, 1))};
		more = length && field_get_bool(chunk, "more");
	}
	fingerprint_data(c->data, c->n, fingerprint);
	if (copy->entry.type == ENTRY_FILE && strcmp(copy->entry.content, fingerprint) != 0)
		step_fail("%s has changed meanwhile. Repeat this command", copy->path);
}

/* Reads this node's own file, from which a backup is made and a copy undone. */
static void read_previous_file(const struct standby *s, struct copy *copy)
{
	_cleanup_(place_close) struct place from = {.directory = -1};
	char safe_path[PATH_MAX + 32];
	struct stat st;

	if (place_open(s->mounts, copy->path, &from) < 0 || strcmp(from.path, copy->path) != 0)
		return;
	copy->entry = entry_read(&from, &copy->content);
	if (fstatat(from.directory, from.name, &st, AT_SYMLINK_NOFOLLOW) == 0)
		copy->mtime = st.st_mtim;
	(void)snprintf(safe_path, sizeof safe_path, "/proc/self/fd/%d/%s", from.directory,
		       from.name);
	label_get(safe_path, copy->label);
}

static int back_up(const char *backup, const struct copy *previous)
{
	const struct copy copy = {.entry = previous->entry, .content = previous->content};
	const char *path = previous->path;
	char target[2 * PATH_MAX];
	struct stat st;

	if (copy.entry.type == ENTRY_ABSENT || copy.entry.type == ENTRY_DIRECTORY)
		return 0;
	if (copy.content.n == CONTENT_MAX)
		return -EFBIG;
	/* The backup may hold another account's link, so it must consist of real directories. */
	(void)snprintf(target, sizeof target, "%s%s", backup, path);
	for (char *slash = target + strlen(backup); (slash = strchr(slash + 1, '/'));
	     *slash = '/') {
		*slash = '\0';
		(void)mkdir(target, 0755);
		if (lstat(target, &st) < 0 || !S_ISDIR(st.st_mode))
			return -ENOTDIR;
	}
	return change_path((char *[]){NULL}, target, &copy, write_entry);
}

static void create_backup_directory(const struct standby *s, char ret[static PATH_MAX])
{
	const time_t now = time(NULL);
	char date[32];
	_cleanup_free_ char *state = realpath(s->state_directory, NULL);
	int n = snprintf(ret, PATH_MAX, "%s/service-backups", state ?: s->state_directory);

	(void)mkdir(ret, 0700);
	(void)strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime(&now));
	(void)snprintf(ret + n, (size_t)(PATH_MAX - n), "/%s-%.100s-XXXXXX", date, s->unit);
	if (!mkdtemp(ret))
		step_fail("cannot create %s: %s", ret, strerror(errno));
}

/* One obstacle must not leave the other files half changed, so only the first one is stored. */
static void record_error(const char *path, int r, char errmsg[static PATH_MAX])
{
	if (r < 0 && !*errmsg)
		(void)snprintf(errmsg, PATH_MAX, "cannot change %.1000s: %s", path,
			       r == -ELOOP ? "its path has a symbolic link" : strerror(-r));
}

/* A directory that could not be changed may be too open for the files below it. */
static bool is_below_failure(const struct copy *copies, size_t i)
{
	for (size_t k = 0; k < i; k++)
		if (copies[k].failed && config_path_is_inside(copies[i].path, copies[k].path))
			return true;
	return false;
}

static void write_copies(const struct standby *s, struct copy *copies, size_t n, const char *backup)
{
	char errmsg[PATH_MAX] = "";
	int r;

	for (size_t i = n; i-- > 0;) {
		r = change_path(s->mounts, copies[i].path, &copies[i], clear_place);
		record_error(copies[i].path, r, errmsg);
	}
	for (size_t i = 0; i < n; i++) {
		if (copies[i].entry.type != ENTRY_ABSENT && !is_below_failure(copies, i)) {
			r = change_path(s->mounts, copies[i].path, &copies[i], write_entry);
			record_error(copies[i].path, r, errmsg);
			copies[i].failed = r < 0;
		}
	}
	if (*errmsg)
		step_fail("%s. Change it by hand. The backup of the other files is in %s", errmsg,
			  backup);
}

bool sync_apply(const struct standby *s, const struct file_list *wanted,
		bool (*may_keep)(const struct standby *s, void *userdata), void *userdata,
		char ret_backup[static PATH_MAX])
{
	_cleanup_free_ struct copy *copies = check_alloc(calloc(wanted->n + 1, sizeof *copies));
	_cleanup_free_ struct copy *previous = check_alloc(calloc(wanted->n + 1, sizeof *previous));
	bool kept;
	int r;

	for (size_t i = 0; i < wanted->n; i++) {
		copies[i].path = previous[i].path = wanted->files[i]->path;
		copies[i].entry = wanted->files[i]->entry;
		if (copies[i].entry.type != ENTRY_ABSENT)
			fetch_file(s, &copies[i]);
	}
	create_backup_directory(s, ret_backup);
	for (size_t i = 0; i < wanted->n; i++) {
		read_previous_file(s, &previous[i]);
		r = back_up(ret_backup, &previous[i]);
		if (r < 0)
			step_fail("nothing was changed, because the backup of %s has failed: %s",
				  copies[i].path, strerror(-r));
	}
	write_copies(s, copies, wanted->n, ret_backup);
	kept = may_keep(s, userdata);
	if (!kept)
		write_copies(s, previous, wanted->n, ret_backup);
	for (size_t i = 0; i < wanted->n; i++) {
		content_free(&copies[i].content);
		content_free(&previous[i].content);
	}
	return kept;
}
