/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Copies files from the owner, for `holdfast service sync` and for the follower (G16c, G16f). */
#include "agent/operations/steps/transfer.h"
#include "include/config_mounts.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <time.h>

#define TEMPORARY	  ".holdfast-sync~"
#define AUTOMATIC	  "automatic"
#define BACKUP_KEPT_S	  (7 * 24 * 3600)
#define BACKUP_KEPT_MIN_S (24 * 3600)
#define MANY_FILES	  32 /* From here on, one sync of the file system is faster. */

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

static int set_attributes(int fd, const struct stat *st, const struct copy *copy)
{
	int r;

	/* The original has no ACL, but the copy may have inherited one from its directory. */
	if (fremovexattr(fd, ACCESS_ACL) < 0 && errno != ENODATA && errno != EOPNOTSUPP)
		return -errno;
	if (fchown(fd, st->st_uid, st->st_gid) < 0 || fchmod(fd, st->st_mode) < 0)
		return -errno;
	r = label_set(fd, copy->label);
	if (r < 0)
		return r;
	return !copy->skips_sync && fsync(fd) < 0 ? -errno : 0;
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

static int write_directory(const struct place *p, const struct stat *st, const struct copy *copy)
{
	_cleanup_close_ int fd = -1;

	(void)mkdirat(p->directory, p->name, 0700);
	fd = openat(p->directory, p->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	if (!may_change_directory(p, fd))
		return -EPERM;
	return set_attributes(fd, st, copy);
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

static int append_range(int to, int from, off_t offset, uint64_t size)
{
	for (const off_t end = offset + (off_t)size; offset < end;) {
		const ssize_t n = sendfile(to, from, &offset, (size_t)(end - offset));

		if (n <= 0)
			return n < 0 ? -errno : -ESTALE;
	}
	return 0;
}

/* A change of the number of links must not count, because the copy itself can cause it. */
static uint64_t stamp_contents(struct stat st)
{
	st.st_ctim = (struct timespec){0};
	return entry_stamp(&st);
}

/* Such an edit would have no backup. */
static bool was_edited_meanwhile(const struct place *p, const struct copy *copy)
{
	struct stat st;

	return copy->checks_stamp &&
	       fstatat(p->directory, p->name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	       !S_ISDIR(st.st_mode) && stamp_contents(st) != copy->stamp;
}

static int write_temporary_file(int directory, const struct copy *copy, const struct stat *st)
{
	_cleanup_close_ int fd =
		openat(directory, TEMPORARY, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	int r;

	if (fd < 0)
		return -errno;
	r = append_range(fd, copy->spool, copy->offset, copy->size);
	if (r < 0)
		return r;
	return set_attributes(fd, st, copy);
}

/* A file or link is renamed into place, so nothing is written through a link that was there. */
static int write_entry(const struct place *p, const struct copy *copy)
{
	const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, copy->mtime};
	struct stat st;
	int r;

	if (!resolve_owners(&copy->entry, &st))
		return -EINVAL;
	if (!copy->may_use_reserve && !transfer_has_room(p->directory, copy->size))
		return -ENOSPC;
	if (copy->entry.type == ENTRY_DIRECTORY)
		return write_directory(p, &st, copy);
	(void)unlinkat(p->directory, TEMPORARY, 0);
	if (copy->entry.type == ENTRY_LINK)
		r = write_temporary_link(p->directory, copy, &st);
	else
		r = write_temporary_file(p->directory, copy, &st);
	if (r >= 0 && was_edited_meanwhile(p, copy))
		r = -ESTALE;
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
	if (was_edited_meanwhile(p, copy))
		return -ESTALE;
	if (unlinkat(p->directory, p->name, S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0) < 0)
		return -errno;
	return 0;
}

/* Syncs the file system of the previous call, unless `directory` is on it too. -1 ends a series. */
static void sync_later(int directory)
{
	static int last = -1;
	struct stat a, b;

	if (last >= 0 && fstat(last, &a) == 0 && fstat(directory, &b) == 0 && a.st_dev == b.st_dev)
		return;
	if (last >= 0) {
		(void)syncfs(last);
		(void)close(last);
	}
	last = fcntl(directory, F_DUPFD_CLOEXEC, 0);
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
	if (copy->skips_sync)
		sync_later(directory);
	return directory < 0 || (!copy->skips_sync && fsync(directory) < 0) ? -errno : 0;
}

/* ---- backups ---- */

/* Puts this node's own file into the spool. From there, a backup is made and a copy undone. */
static int read_previous_file(const struct standby *s, struct copy *previous, struct stat *st)
{
	_cleanup_(place_close) struct place from = {.directory = -1};
	_cleanup_close_ int fd = -1;
	char safe_path[PATH_MAX + 32];

	*st = (struct stat){0};
	if (place_open(s->mounts, previous->path, &from) < 0 ||
	    strcmp(from.path, previous->path) != 0 ||
	    fstatat(from.directory, from.name, st, AT_SYMLINK_NOFOLLOW) < 0)
		return 0;
	previous->entry = entry_read(&from, NULL);
	previous->mtime = st->st_mtim;
	(void)snprintf(safe_path, sizeof safe_path, "/proc/self/fd/%d/%s", from.directory,
		       from.name);
	label_get(safe_path, previous->label);
	if (!S_ISREG(st->st_mode))
		return 0;
	fd = place_open_file(&from, st);
	if (fd < 0 || previous->entry.type != ENTRY_FILE)
		return -EIO;
	previous->offset = lseek(previous->spool, 0, SEEK_END);
	previous->size = (uint64_t)st->st_size;
	if (!transfer_has_room(previous->spool, 2 * previous->size))
		return -ENOSPC;
	return append_range(previous->spool, fd, 0, previous->size);
}

static int back_up(const char *backup, const struct copy *previous)
{
	struct copy copy = *previous;
	const char *path = previous->path;
	char target[2 * PATH_MAX];
	struct stat st;

	*copy.label = '\0';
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

static void create_backup_directory(const struct standby *s, struct sync_job *job)
{
	const time_t now = time(NULL);
	char date[32], *ret = job->backup;
	_cleanup_free_ char *state = realpath(s->state_directory, NULL);
	int n = snprintf(ret, PATH_MAX, "%s/service-backups", state ?: s->state_directory);

	(void)mkdir(ret, 0700);
	(void)strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime(&now));
	(void)snprintf(ret + n, (size_t)(PATH_MAX - n), "/%s-%.100s-%sXXXXXX", date, s->unit,
		       job->is_automatic ? AUTOMATIC "-" : "");
	if (!mkdtemp(ret))
		step_fail("cannot create %s: %s", ret, strerror(errno));
}

static int remove_name(const char *path, const struct stat *, int, struct FTW *)
{
	(void)remove(path);
	return 0;
}

/* Such backups have earlier versions of the owner's files, and the disk may be needed for more. */
static time_t get_backup_lifetime_s(const char *backup)
{
	struct statvfs fs;

	return statvfs(backup, &fs) == 0 && fs.f_bavail < fs.f_blocks / 10 ? BACKUP_KEPT_MIN_S
									   : BACKUP_KEPT_S;
}

void sync_remove_old_backups(const struct standby *s)
{
	_cleanup_(globfree) glob_t backups = {0};
	struct stat st;

	(void)glob(message_format("%s/service-backups/*-" AUTOMATIC "-??????", s->state_directory),
		   0, NULL, &backups);
	for (size_t i = 0; i < backups.gl_pathc; i++)
		if (lstat(backups.gl_pathv[i], &st) == 0 &&
		    st.st_mtime + get_backup_lifetime_s(backups.gl_pathv[i]) < time(NULL))
			(void)nftw(backups.gl_pathv[i], remove_name, 16,
				   FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

static void keep_previous_file(const struct standby *s, struct sync_job *job, struct copy *copy,
			       struct copy *previous)
{
	struct stat st;
	int r = read_previous_file(s, previous, &st);

	/* The decision to copy was about the file as the ledger has it. */
	if (job->is_automatic && !S_ISDIR(st.st_mode) &&
	    (st.st_mode ? entry_stamp(&st) : 0) != copy->stamp) {
		copy_fail_as_outdated(copy);
		return;
	}
	copy->stamp = stamp_contents(st);
	copy->checks_stamp = job->is_automatic;
	/* A new file may be empty after a power cut, but an old one must not be. */
	copy->skips_sync &= !st.st_mode || copy->entry.type == ENTRY_ABSENT;
	if (r >= 0 && (previous->entry.type == ENTRY_FILE || previous->entry.type == ENTRY_LINK)) {
		if (!*job->backup)
			create_backup_directory(s, job);
		r = back_up(job->backup, previous);
	}
	if (r < 0)
		copy_fail(copy, "can have no backup: ", strerror(-r));
}

/* ---- the passes of a copy ---- */

static void record_error(struct copy *copy, int r)
{
	if (r == -ESTALE)
		copy_fail_as_outdated(copy);
	else if (r < 0 && !copy->error)
		copy->error =
			message_format("cannot change %s: %s", copy->path,
				       r == -ELOOP ? "its path has a symbolic link" : strerror(-r));
}

/* A directory that could not be changed may be too open for the files below it. */
static bool is_below_failure(const struct copy *copies, size_t i)
{
	for (size_t k = 0; k < i; k++)
		if (copies[k].error && config_path_is_inside(copies[i].path, copies[k].path))
			return true;
	return false;
}

/* One obstacle must not leave the other files half changed. */
static void write_copies(const struct standby *s, struct copy *copies, size_t n, bool is_automatic)
{
	for (size_t i = n; i-- > 0;) {
		struct copy *copy = &copies[i];
		const int r =
			copy->error ? 0 : change_path(s->mounts, copy->path, copy, clear_place);

		/* A directory may still hold files that are not compared. */
		copy->stays = is_automatic && r == -ENOTEMPTY && copy->entry.type == ENTRY_ABSENT;
		record_error(copy, copy->stays ? 0 : r);
	}
	for (size_t i = 0; i < n; i++) {
		struct copy *copy = &copies[i];

		if (copy->entry.type == ENTRY_ABSENT || copy->error)
			continue;
		copy->stays = is_below_failure(copies, i);
		if (!copy->stays)
			record_error(copy, change_path(s->mounts, copy->path, copy, write_entry));
	}
	sync_later(-1);
}

/* Stores the first error that will not pass by itself. Returns whether there is any. */
static bool collect_errors(struct sync_job *job, const struct copy *copies)
{
	for (size_t i = 0; i < job->wanted->n; i++) {
		if (!copies[i].error)
			continue;
		job->has_failed_directory |= copies[i].entry.type == ENTRY_DIRECTORY;
		if (job->error && (!job->is_outdated || copies[i].is_outdated))
			continue;
		job->error = copies[i].error;
		job->is_outdated = copies[i].is_outdated;
	}
	return job->error;
}

static int open_spool(const struct standby *s)
{
	char path[PATH_MAX];
	int fd;

	(void)snprintf(path, sizeof path, "%s/spool-XXXXXX", s->state_directory);
	fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0 || unlink(path) < 0)
		step_fail("cannot create a file in %s: %s", s->state_directory, strerror(errno));
	return fd;
}

/* A file that was not replaced may have a new edit, so it is left alone. */
static void undo_copies(const struct standby *s, struct sync_job *job, const struct copy *copies,
			struct copy *previous)
{
	for (size_t i = 0; i < job->wanted->n; i++) {
		previous[i].may_use_reserve = true;
		previous[i].skips_sync = false;
		previous[i].error = copies[i].is_outdated ? copies[i].error : NULL;
	}
	write_copies(s, previous, job->wanted->n, job->is_automatic);
	job->was_undone = !collect_errors(job, previous);
}

void sync_run(const struct standby *s, struct sync_job *job)
{
	const size_t n = job->wanted->n;
	_cleanup_free_ struct copy *copies = check_alloc(calloc(n + 1, sizeof *copies));
	_cleanup_free_ struct copy *previous = check_alloc(calloc(n + 1, sizeof *previous));
	_cleanup_close_ int spool = open_spool(s);
	struct stat st;

	for (size_t i = 0; i < n; i++) {
		const struct file *file = job->wanted->files[i];

		copies[i] = previous[i] = (struct copy){
			.path = file->path, .spool = spool, .skips_sync = n > MANY_FILES};
		copies[i].entry = file->entry;
		copies[i].stamp = file->stamp;
		if (file->entry.type != ENTRY_ABSENT && !resolve_owners(&file->entry, &st))
			copy_fail(&copies[i], "needs an account that does not exist here: ",
				  message_format("%s:%s", file->entry.user, file->entry.group));
	}
	transfer_fetch(s, copies, n);
	if (!job->is_partial && collect_errors(job, copies))
		return;
	if (!job->is_automatic)
		create_backup_directory(s, job);
	for (size_t i = 0; i < n; i++)
		if (!copies[i].error)
			keep_previous_file(s, job, &copies[i], &previous[i]);
	sync_later(-1);
	if (!job->is_partial && collect_errors(job, copies))
		return;
	job->has_begun = true;
	write_copies(s, copies, n, job->is_automatic);
	if (collect_errors(job, copies) ? job->is_automatic && !job->is_partial
					: job->may_keep && !job->may_keep(s, job->userdata)) {
		undo_copies(s, job, copies, previous);
		return;
	}
	for (size_t i = 0; i < n; i++)
		if (!copies[i].error && !copies[i].stays && job->n_changed++ == 0)
			job->first_changed = message_keep_text(copies[i].path);
}

bool sync_apply(const struct standby *s, const struct file_list *wanted,
		bool (*may_keep)(const struct standby *s, void *userdata), void *userdata,
		char ret_backup[static PATH_MAX])
{
	struct sync_job job = {.wanted = wanted, .may_keep = may_keep, .userdata = userdata};

	sync_run(s, &job);
	if (job.error && !job.has_begun)
		step_fail("nothing was changed, because %s%s", job.error,
			  job.is_outdated ? ". Repeat this command" : "");
	if (job.error)
		step_fail("%s. Change it by hand. The backup of the other files is in %s",
			  job.error, job.backup);
	memcpy(ret_backup, job.backup, PATH_MAX);
	return !job.was_undone;
}
