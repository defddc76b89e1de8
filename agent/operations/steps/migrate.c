/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The steps of `holdfast service add` that put a directory on a disk or volume
 * (docs/design/applications.md, "Moving data to the storage"). None of them deletes the original.
 */
#include "agent/operations/steps/migrate.h"
#include "agent/operations/steps/standby.h"
#include "include/ipc/disk.h"
#include "include/ipc/volume.h"
#include "include/proc.h"
#include "lib/util/clock.h"
#include "lib/util/mountinfo.h"
#include "lib/util/parse.h"
#include "lib/util/program.h"

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <fts.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
/* With glibc before 2.36, this must follow <sys/mount.h>. */
#include <linux/fs.h>

/* systemd also reports success for a copy that was ended by SIGTERM. */
#define LAST_LINE	"\nThe copy %s is complete.\n"
#define TOOL_TIMEOUT_US (30 * USEC_PER_SEC)
#define LOG_TAIL_SIZE	1024
#define JOB_NAME_SIZE	(FINGERPRINT_SIZE + 32)
/* The times of files have the granularity of a clock tick, or of the file system. */
#define MTIME_SLACK_S	  2
#define CLOCK_TICK_MAX_US 20000
/* Only the process that copies sees these mounts. */
#define VIEW	"/tmp"
#define SOURCE	VIEW "/source"
#define TARGET	VIEW "/target"
#define STORAGE VIEW "/storage"

void migrate_run_or_fail(json_t *words)
{
	json_auto_t *command = words;
	_cleanup_free_ char *output = NULL;

	if (!application_run(command, NULL, TOOL_TIMEOUT_US, true, &output))
		step_fail("%s has failed: %.*s", strings_get(command, 0),
			  (int)strcspn(output, "\n"), output);
}

json_t *migrate_find_program(const char *name, const char *package)
{
	char path[PATH_MAX];

	if (!proc_find_in_path(name, path))
		step_fail("%s is not installed. Install the package %s", name, package);
	return json_string(path);
}

/* ---- the directory ---- */

static bool contains_path(const char *directory, const char *path)
{
	size_t n = strlen(directory);

	return n == 1 || (strncmp(path, directory, n) == 0 && (!path[n] || path[n] == '/'));
}

/*
 * Stores `path` without root's links, or else its nearest parent that only root can rename. Another
 * account could replace any directory below that one with a link.
 */
static void resolve_directory(const char *path, char ret[static PATH_MAX])
{
	struct place place = {.directory = -1};
	char wanted[PATH_MAX], target[PATH_MAX];
	struct stat st;

	if (*path != '/' || snprintf(wanted, sizeof wanted, "%s", path) >= (int)sizeof wanted)
		step_fail("%.200s is not an absolute path", path);
	for (int links = 0; links < 40;) {
		int r = place_open((char *[]){NULL}, wanted, &place);
		ssize_t n;

		if (r < 0 && r != -ELOOP && r != -ENOENT)
			step_fail("cannot open %.200s: %s", wanted, strerror(-r));
		place_close(&place);
		/* A standby may lack the parents too. The bind mount will create them. */
		if (r == -ENOENT && place.writer == ROOT_ONLY) {
			if (!contains_path(place.path, wanted) || strstr(wanted, "/.."))
				break;
			memcpy(ret, wanted, PATH_MAX);
			return;
		}
		if (r < 0 || place.writer != ROOT_ONLY) {
			*strrchr(wanted, '/') = '\0';
			continue;
		}
		memcpy(ret, place.path, PATH_MAX);
		if (lstat(ret, &st) < 0 || !S_ISLNK(st.st_mode))
			return;
		n = readlink(ret, target, sizeof target - 1);
		target[n < 0 ? 0 : n] = '\0';
		if (snprintf(wanted, sizeof wanted, "%.*s%s",
			     *target == '/' ? 0 : (int)(place.name - place.path), ret,
			     target) >= (int)sizeof wanted)
			break;
		links++;
	}
	step_fail("cannot resolve %.200s", path);
}

static void check_directory(const char *directory)
{
	static const char *const needed[] = {"/etc/holdfast", "/var/lib/holdfast", "/usr/libexec",
					     "/etc/systemd/system", STORAGE_MOUNT_POINTS};
	_cleanup_(mountinfo_close) struct mountinfo table =
		mountinfo_open(AT_FDCWD, MOUNTINFO_SELF);
	const struct mountinfo_entry *mount;
	char resolved[PATH_MAX], name[COPY_NAME_SIZE];
	struct stat st;

	resolve_directory(directory, resolved);
	if (strcmp(resolved, directory) != 0)
		step_fail("%.200s leads to %.200s here", directory, resolved);
	for (const char *c = directory; *c; c++)
		if ((unsigned char)*c < ' ' || *c == '\\' || strcmp(c, " ") == 0)
			step_fail("the name %.200s has a character that systemd rejects",
				  directory);
	if (application_is_system_state(directory))
		step_fail("%s cannot be moved, because each node needs its own", directory);
	for (size_t i = 0; i < sizeof needed / sizeof *needed; i++)
		if (contains_path(directory, needed[i]))
			step_fail("%s cannot be moved, because it contains %s", directory,
				  needed[i]);
	if (!layout_name_copy(directory, name))
		step_fail("the name %.200s is too long", directory);
	while ((mount = mountinfo_next(&table)))
		if (contains_path(directory, mountinfo_unescape(mount->target, resolved)))
			step_fail("%.200s cannot be moved while %.200s is mounted. Name the "
				  "directories beside that one",
				  directory, mount->target);
	if (lstat(directory, &st) == 0 && (!S_ISDIR(st.st_mode) || st.st_mode & S_ISVTX))
		step_fail(
			"%.200s is no directory, or one that all users share. Move the data into a "
			"directory of their own, and name it with --data DIR",
			directory);
}

/* Returns whether a parent keeps other accounts out. A bind mount creates missing ones open. */
static bool has_private_parent(const char *directory)
{
	char path[PATH_MAX], *slash;
	struct stat st;

	(void)snprintf(path, sizeof path, "%s", directory);
	while ((slash = strrchr(path, '/')) && slash != path) {
		*slash = '\0';
		if (lstat(path, &st) == 0 && !(st.st_mode & S_IXOTH))
			return true;
	}
	return false;
}

struct directory_contents migrate_measure(const char *path)
{
	_cleanup_free_ char *directory = check_alloc(strdup(path));
	struct directory_contents found = {0};
	json_int_t changed_s = 0;
	const FTSENT *e;
	FTS *tree;

	tree = fts_open((char *[]){directory, NULL}, FTS_PHYSICAL | FTS_XDEV, NULL);
	while (tree && (e = fts_read(tree))) {
		if (e->fts_info == FTS_NS || e->fts_info == FTS_ERR || e->fts_info == FTS_DP)
			continue;
		/* Each file needs an inode, and mkfs.ext4 creates one for each 16 KiB. */
		found.bytes += e->fts_statp->st_blocks < 32 ? 16384 : e->fts_statp->st_blocks * 512;
		found.used_bytes += e->fts_statp->st_blocks * 512;
		found.files += e->fts_info != FTS_D;
		if (e->fts_info != FTS_D && e->fts_statp->st_mtime > changed_s)
			changed_s = e->fts_statp->st_mtime;
	}
	if (tree)
		(void)fts_close(tree);
	found.changed_wall_us = changed_s * (json_int_t)USEC_PER_SEC;
	return found;
}

/* A spool passes its files from one directory to the next, and a rename cannot cross mounts. */
static void widen_to_spool(char *directory)
{
	while (fnmatch("/var/spool/*/*", directory, 0) == 0 &&
	       application_has_twin_directory(directory))
		*strrchr(directory, '/') = '\0';
}

static json_t *inspect_directory(const char *path, bool format)
{
	char directory[PATH_MAX], original[PATH_MAX + sizeof ORIGINAL_SUFFIX];
	struct directory_contents found;

	json_decref(migrate_find_program("rsync", "rsync"));
	if (format)
		json_decref(migrate_find_program("mkfs.ext4", "e2fsprogs"));
	resolve_directory(path, directory);
	if (!guard_exists(directory))
		widen_to_spool(directory);
	check_directory(directory);
	found = migrate_measure(directory);
	(void)snprintf(original, sizeof original, "%s" ORIGINAL_SUFFIX, directory);
	found.directory = directory;
	found.was_moved = access(original, F_OK) == 0;
	found.has_private_parent = has_private_parent(directory);
	return message_encode(directory_contents, &found);
}

void migrate_check_mounted_directory(const char *directory)
{
	char resolved[PATH_MAX];

	resolve_directory(directory, resolved);
	if (strcmp(resolved, directory) != 0)
		step_fail("%.200s is a link, or another account than root can rename it. Copy its "
			  "data yourself, and leave out --keep-running",
			  directory);
	if (!path_is_mount_point(directory))
		step_fail("%.200s is not mounted. Start the group first", directory);
}

int migrate_rename_to_free_name(const char *directory)
{
	char name[PATH_MAX + 32];

	(void)snprintf(name, sizeof name, "%s" ORIGINAL_SUFFIX, directory);
	for (unsigned int i = 2;
	     renameat2(AT_FDCWD, directory, AT_FDCWD, name, RENAME_NOREPLACE) < 0; i++) {
		if (errno != EEXIST)
			return -1;
		(void)snprintf(name, sizeof name, "%s" ORIGINAL_SUFFIX "%u", directory, i);
	}
	return 0;
}

/* Renames the original, and leaves an empty mount point. A repetition changes nothing. */
static json_t *set_original_aside(const char *directory)
{
	char label[LABEL_SIZE];
	_cleanup_close_ int fd = -1;
	struct stat st;
	int r;

	check_directory(directory);
	if (lstat(directory, &st) < 0) {
		(void)mkdir(directory, 0755);
		return json_object();
	}
	label_get(directory, label);
	r = rmdir(directory);
	if (r < 0)
		r = migrate_rename_to_free_name(directory);
	if (r == 0 && mkdir(directory, 0700) == 0)
		fd = open(directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 || fchown(fd, st.st_uid, st.st_gid) < 0 || fchmod(fd, st.st_mode & 07777) < 0)
		step_fail("cannot rename %.200s: %s", directory, strerror(errno));
	(void)label_set(fd, label); /* The volume will cover the directory. */
	return json_object();
}

/* ---- an empty disk ---- */

static json_t *use_empty_disk(const char *device, const char *group)
{
	json_auto_t *probe =
		json_pack("[o, s, s, s, s]", migrate_find_program("wipefs", "util-linux"),
			  "--noheadings", "--output=TYPE", "--", device);
	_cleanup_free_ char *found = NULL;
	uint64_t bytes = 0;
	int sector = 0, fd = open(device, O_RDONLY | O_EXCL | O_CLOEXEC);

	if (fd < 0 || ioctl(fd, BLKGETSIZE64, &bytes) < 0 || ioctl(fd, BLKSSZGET, &sector) < 0)
		step_fail("cannot use %.200s as a disk: %s", device, strerror(errno));
	(void)close(fd);
	if (!application_run(probe, NULL, TOOL_TIMEOUT_US, true, &found) || *found)
		step_fail("%.200s is not empty (%.*s)", device, (int)strcspn(found, "\n"), found);
	if (*group)
		migrate_run_or_fail(json_pack("[o, s, s, s]",
					      migrate_find_program("vgcreate", "lvm2"), "--", group,
					      device));
	return message_json(storage_space, .free_bytes = (json_int_t)bytes, .sector_bytes = sector);
}

/* ---- a thin pool, and a larger volume ---- */

/* LVM creates a pool without thin_check, but does not activate it after the next boot. */
static json_t *create_pool(const struct storage_request *request)
{
	json_decref(migrate_find_program("thin_check", "thin-provisioning-tools"));
	if (*request->thin_pool)
		migrate_run_or_fail(json_pack(
			"[o, s, s, s, o, s, s, s]", migrate_find_program("lvcreate", "lvm2"),
			"--type", "thin-pool", "--size", json_sprintf("%lldb", request->bytes),
			"--name", request->thin_pool, request->volume_group));
	return json_object();
}

static json_t *grow_file_system(const char *volume)
{
	char path[PATH_MAX], text[256] = "";
	struct proc_output output = {.data = text, .size = sizeof text - 1};
	const char *argv[] = {path, "grow", message_format("device=" VOLUME_DEVICES "%s", volume),
			      NULL};
	const char *reason;
	struct proc_result end;

	if (parse_object_name(volume) < 0)
		step_fail("invalid volume");
	if (program_find_executable(DISK_PROGRAM, path) < 0)
		step_fail(DISK_PROGRAM " is not installed");
	end = proc_run_and_wait(&(struct proc_program){.argv = (char *const *)(uintptr_t)argv},
				&output);
	if (end.outcome == PROC_EXITED && end.code == DISK_GONE)
		return message_json(storage_state, .unmounted = true);
	reason = strstr(text, DISK_REASON) ? strstr(text, DISK_REASON) + strlen(DISK_REASON)
					   : end.text;
	if (!proc_succeeded(&end))
		step_fail("%.*s", (int)strcspn(reason, "\n"), reason);
	return message_json(storage_state, .usable = true);
}

/* ---- the copy, in a transient unit, because it may take hours ---- */

/* A device has one copy at a time. */
static void name_job(const char *device, char unit[static JOB_NAME_SIZE], char log[static PATH_MAX])
{
	char id[FINGERPRINT_SIZE];

	fingerprint_data(device, strlen(device), id);
	(void)snprintf(unit, JOB_NAME_SIZE, "holdfast-copy-%.12s.service", id);
	(void)snprintf(log, PATH_MAX, "/run/holdfast/copy-%.12s.log", id);
}

static json_t *end_copy(const char *device)
{
	char unit[JOB_NAME_SIZE], log[PATH_MAX];

	name_job(device, unit, log);
	migrate_run_or_fail(
		json_pack("[s, s, s, s]", "/bin/sh", "-c",
			  "systemctl stop \"$0\"; systemctl reset-failed \"$0\"; :", unit));
	(void)unlink(log);
	return json_object();
}

/* Returns the "since" for the last pass. systemd would expand parts of a command line. */
static json_t *begin_copy(const json_t *input)
{
	const struct copy_job copy = message_decode(copy_job, input);
	json_int_t now_s = (json_int_t)(clock_wall_us() / USEC_PER_SEC);
	_cleanup_free_ char *text = check_alloc(json_dumps(input, JSON_ENSURE_ASCII));
	char unit[JOB_NAME_SIZE], log[PATH_MAX], tool[PATH_MAX];

	if (!copy.discard && copy.back)
		migrate_check_mounted_directory(copy.directory);
	else if (!copy.discard)
		check_directory(copy.directory);
	/* Another command may have finished the move since the caller has read the guards. */
	if ((copy.replace || copy.retire) && guard_is_complete(copy.directory, copy.device))
		step_fail("the copy of %.200s on %.200s is complete, and will not be deleted",
			  copy.directory, copy.device);
	json_decref(end_copy(copy.device));
	name_job(copy.device, unit, log);
	if (program_find_executable("holdfast-tool", tool) < 0)
		step_fail("holdfast-tool is not installed");
	migrate_run_or_fail(json_pack("[s, s, s, s, s, o, o, s, s]", "/usr/bin/systemd-run",
				      "--remain-after-exit", "--unit", unit,
				      "--property=UMask=0077",
				      json_sprintf("--property=StandardOutput=append:%s", log),
				      json_sprintf("--setenv=COPY=%s", text), tool, "copy"));
	return message_json(copy_progress, .since = now_s - MTIME_SLACK_S);
}

/* rsync ends each report of its progress with a carriage return. */
static json_t *describe_copy(const json_t *input)
{
	const struct copy_job copy = message_decode(copy_job, input);
	char id[FINGERPRINT_SIZE], last_line[sizeof LAST_LINE + FINGERPRINT_SIZE];
	char unit[JOB_NAME_SIZE], log[PATH_MAX], tail[LOG_TAIL_SIZE] = "", *line;
	const char *state, *error = "";
	_cleanup_close_ int fd = -1;
	int percent = 0;
	bool done;

	name_job(copy.device, unit, log);
	/* Another command may have replaced this copy with its own. */
	fingerprint_json(input, id);
	(void)snprintf(last_line, sizeof last_line, LAST_LINE, id);
	state = unit_get_string(unit, UNIT_INTERFACE, "SubState");
	fd = open(log, O_RDONLY | O_CLOEXEC);
	if (fd >= 0 && lseek(fd, 1 - LOG_TAIL_SIZE, SEEK_END) < 0)
		(void)lseek(fd, 0, SEEK_SET);
	if (fd >= 0)
		(void)!read(fd, tail, sizeof tail - 1);
	done = strcmp(state, "exited") == 0 && strstr(tail, last_line);
	for (char *rest = tail; (line = strsep(&rest, "\r\n"));)
		/* NOLINTNEXTLINE(cert-err34-c) */
		if (sscanf(line, " %*[0-9,.] %d%%", &percent) != 1 && !*error &&
		    (strncmp(line, "rsync", 5) == 0 || strncmp(line, "holdfast:", 9) == 0))
			error = line;
	if (!done && strcmp(state, "running") != 0)
		step_fail("the copy has failed: %s", *error ? error : "it was stopped");
	return message_json(copy_progress, .done = done, .percent = percent);
}

static void append_to_log(const char *data, size_t n, void *)
{
	(void)!write(STDOUT_FILENO, data, n);
}

static int run_program(const char *const argv[])
{
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv};

	return proc_run_command(&program, &(struct proc_output){.on_data = append_to_log});
}

/* The kernel grants no read lease on a file that any process has open or mapped for writing. */
static bool has_writer(const char *path)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);

	return (fd < 0 || fcntl(fd, F_SETLEASE, F_RDLCK) < 0) && errno == EAGAIN;
}

static FTS *open_source(const char *directory)
{
	FTS *tree = fts_open((char *[]){(char[]){SOURCE}, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);

	if (!tree)
		err(EXIT_FAILURE, "cannot read %s", directory);
	return tree;
}

/* Returns the next entry, which has a status, or NULL at the end. Exits on an error. */
static FTSENT *read_source(FTS *tree, const char *directory)
{
	FTSENT *e;

	errno = 0;
	e = fts_read(tree);
	if (e)
		errno = e->fts_errno;
	if (errno)
		err(EXIT_FAILURE, "cannot read all files in %s", directory);
	return e;
}

/*
 * Stores a digest of the names, inodes and change times in the source. No account can set a change
 * time. A directory is examined after its contents, so a rename that hides a change from this walk
 * shows in the directory above.
 */
static void digest_source(const char *directory, char ret[static FINGERPRINT_SIZE])
{
	FTS *tree = open_source(directory);
	const FTSENT *e;

	*ret = '\0';
	while ((e = read_source(tree, directory))) {
		char line[FINGERPRINT_SIZE + NAME_MAX + 80];
		struct stat st = *e->fts_statp;

		if (e->fts_info == FTS_DP && lstat(e->fts_path, &st) < 0)
			err(EXIT_FAILURE, "cannot read all files in %s", directory);
		(void)snprintf(line, sizeof line, "%s %ju %jd.%ld %s", ret, (uintmax_t)st.st_ino,
			       (intmax_t)st.st_ctim.tv_sec, st.st_ctim.tv_nsec, e->fts_name);
		fingerprint_data(line, strlen(line), ret);
	}
	(void)fts_close(tree);
}

/* Waits until any further change gets another change time than the changes so far. */
static void await_next_change_time(void)
{
	struct stat st;

	if (stat(SOURCE, &st) == 0 && st.st_ctim.tv_nsec != 0)
		(void)usleep(CLOCK_TICK_MAX_US);
	else
		(void)sleep(MTIME_SLACK_S);
}

/*
 * A rename changes the times of a directory and of its parent, but not those of its contents. An
 * account may thus have made the first pass read another directory under this name.
 */
static bool may_have_been_renamed(const FTSENT *e, time_t since)
{
	for (; e->fts_level > FTS_ROOTLEVEL; e = e->fts_parent) {
		const struct stat *parent = e->fts_parent->fts_statp;

		if (e->fts_statp->st_ctime >= since && parent->st_ctime >= since &&
		    place_add_writers(ROOT_ONLY, parent) != ROOT_ONLY)
			return true;
	}
	return false;
}

/*
 * A file can change and keep its size and time, so this removes the copy of each file that has
 * changed since the first pass began. Another program that still writes would lose data.
 */
static void prepare_last_pass(const char *directory, time_t since)
{
	FTS *tree = open_source(directory);
	_cleanup_close_ int target = open(TARGET, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const FTSENT *e;

	(void)signal(SIGIO, SIG_IGN); /* which announces the end of a lease */
	while ((e = read_source(tree, directory))) {
		if (e->fts_info != FTS_F)
			continue;
		const char *name = e->fts_path + sizeof SOURCE;

		if (has_writer(e->fts_path))
			errx(EXIT_FAILURE,
			     "another program still writes to %s/%.200s. Stop it, or name its unit "
			     "too",
			     directory, name);
		if (e->fts_statp->st_ctime < since && !may_have_been_renamed(e->fts_parent, since))
			continue;
		if (unlinkat(target, name, 0) < 0 && errno != ENOENT && errno != ENOTDIR &&
		    errno != ELOOP && errno != EISDIR)
			err(EXIT_FAILURE, "cannot compare %s with its copy", directory);
	}
	(void)fts_close(tree);
}

static int run_rsync(void)
{
	return run_program((const char *[]){"rsync", "--archive", "--hard-links", "--acls",
					    "--xattrs", "--sparse", "--numeric-ids", "--delete",
					    "--modify-window=-1", "--no-inc-recursive",
					    "--info=progress2", (SOURCE "/"), (TARGET), NULL});
}

static void run_first_pass(void)
{
	int status = run_rsync();

	/* While the service runs, its files may vanish or change their type (23 and 24). */
	if (status != 0 && status != 23 && status != 24)
		errx(EXIT_FAILURE, "rsync has ended with status %d", status);
}

/*
 * rsync reads the owner of a file long before its content. An account that exchanges two names in
 * between would own the content of another account's file. The pass therefore counts only if
 * nothing in the directory has changed meanwhile.
 */
static void run_last_pass(const char *directory, time_t since)
{
	char before[FINGERPRINT_SIZE], after[FINGERPRINT_SIZE];
	int status;

	digest_source(directory, before);
	await_next_change_time();
	prepare_last_pass(directory, since);
	status = run_rsync();
	digest_source(directory, after);
	if (strcmp(before, after) != 0)
		errx(EXIT_FAILURE,
		     "another program has changed %s during the last pass. Stop it, or name its "
		     "unit too",
		     directory);
	if (status != 0)
		errx(EXIT_FAILURE, "rsync has ended with status %d", status);
}

/* ---- the storage ---- */

/* Another node may have written to the device, so this also drops its cached blocks. */
static int check_device_unused(const char *device)
{
	_cleanup_close_ int fd = open(device, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);

	return fd < 0 || ioctl(fd, BLKFLSBUF, 0) < 0 ? -errno : 0;
}

/* An account that can change the top directory could replace the data of every other one. */
static bool is_controlled_by_root(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0 && S_ISDIR(st.st_mode) &&
	       place_add_writers(ROOT_ONLY, &st) == ROOT_ONLY;
}

/* Returns the name of an entry at the top of a file system that is no copy of ours, or "". */
static const char *find_other_entry(const char *top)
{
	static const char *const expected[] = {".", "..", "lost+found", COPIES_DIRECTORY};
	DIR *directory = opendir(top);
	const struct dirent *entry;
	const char *found = "";

	if (!directory)
		step_fail("cannot read the file system: %s", strerror(errno));
	while (!*found && (entry = readdir(directory))) {
		bool is_expected = false;

		for (size_t i = 0; i < sizeof expected / sizeof *expected; i++)
			is_expected |= strcmp(entry->d_name, expected[i]) == 0;
		if (!is_expected)
			found = message_keep_text(entry->d_name);
	}
	(void)closedir(directory);
	return found;
}

/* Fails if a disk that the cluster does not manage is in use, except by an earlier copy. */
static json_t *inspect_storage(const char *device, const char *mount_point)
{
	char unit[JOB_NAME_SIZE], log[PATH_MAX], top[PATH_MAX + 2];
	struct statvfs fs = {0};
	struct storage_state state = {0};

	if (*mount_point && !path_is_mount_point(mount_point))
		return message_json(storage_state, .unmounted = true);
	if (!*mount_point) {
		int r = check_device_unused(device);

		name_job(device, unit, log);
		if (r == -EBUSY &&
		    strcmp(unit_get_string(unit, UNIT_INTERFACE, "SubState"), "running") == 0)
			return message_json(storage_state, .copying = true);
		if (r < 0)
			step_fail("cannot use %.200s: %s%s", device, strerror(-r),
				  r == -EBUSY ? ". Unmount it" : "");
	}
	(void)snprintf(top, sizeof top, "%s/.",
		       *mount_point ? mount_point : application_mount_for_reading(device));
	state.usable = is_controlled_by_root(top) && statvfs(top, &fs) == 0;
	state.other_entry = find_other_entry(top);
	state.free_bytes = (json_int_t)fs.f_bavail * (json_int_t)fs.f_frsize;
	/* The end of the namespace would release the device only later. */
	if (!*mount_point)
		(void)umount2(top, 0);
	return message_encode(storage_state, &state);
}

static void mount_storage(const struct copy_job *copy)
{
	bool mounted;

	if (*copy->mount_point)
		mounted = path_is_mount_point(copy->mount_point) &&
			  mount(copy->mount_point, STORAGE, NULL, MS_BIND, NULL) == 0;
	else if (strncmp(copy->device, VOLUME_DEVICES, strlen(VOLUME_DEVICES)) == 0)
		mounted = mount(copy->device, STORAGE, "ext4", 0, NULL) == 0;
	else
		mounted = check_device_unused(copy->device) == 0 &&
			  run_program((const char *[]){"mount", "--no-mtab", "--read-write",
						       "--source", copy->device, "--target",
						       (STORAGE), NULL}) == 0;
	if (!mounted)
		errx(EXIT_FAILURE, "cannot mount %s", copy->device);
	if (!is_controlled_by_root(STORAGE) ||
	    (mkdir(STORAGE "/" COPIES_DIRECTORY, 0700) < 0 && errno != EEXIST) ||
	    !is_controlled_by_root(STORAGE "/" COPIES_DIRECTORY))
		errx(EXIT_FAILURE, "cannot create a directory that only root controls on %s",
		     copy->device);
}

static void unmount_storage(const char *device)
{
	int top = open(STORAGE, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (top < 0 || syncfs(top) < 0 || close(top) < 0 || umount(STORAGE) < 0)
		err(EXIT_FAILURE, "cannot write to %s", device);
}

/* On these mounts the kernel follows no link, whatever the service does during the copy. */
static bool bind_safely(const char *path, const char *view, unsigned long flags)
{
	const unsigned long safe = MS_NOSYMFOLLOW | MS_NOSUID | MS_NODEV | MS_NOEXEC;

	return mkdir(view, 0700) == 0 && mount(path, view, NULL, MS_BIND, NULL) == 0 &&
	       mount(NULL, view, NULL, MS_REMOUNT | MS_BIND | flags | safe, NULL) == 0;
}

static void copy_directory(const struct copy_job *copy, int source, const char *partial)
{
	char link[32];

	(void)snprintf(link, sizeof link, "/proc/self/fd/%d", source);
	/* After syncfs(), the next write to a mapped page changes the file's time. */
	if (syncfs(source) < 0 || !bind_safely(link, SOURCE, MS_RDONLY))
		err(EXIT_FAILURE, "cannot read %s", copy->directory);
	if ((!copy->since && mkdir(partial, 0700) < 0) || !bind_safely(partial, TARGET, 0))
		err(EXIT_FAILURE, "cannot write to %s", copy->device);
	if (copy->since)
		run_last_pass(copy->directory, (time_t)copy->since);
	else
		run_first_pass();
	if (umount(TARGET) < 0)
		err(EXIT_FAILURE, "cannot write to %s", copy->device);
}

static void delete_tree(const char *path)
{
	if (run_program((const char *[]){"rm", "-rf", "--one-file-system", path, NULL}) != 0)
		errx(EXIT_FAILURE, "cannot delete an earlier copy");
}

static void run_copy(const struct copy_job *copy, int source)
{
	char name[COPY_NAME_SIZE], partial[PATH_MAX], finished[PATH_MAX];

	if (!layout_name_copy(copy->directory, name))
		errx(EXIT_FAILURE, "invalid directory");
	(void)snprintf(finished, sizeof finished, STORAGE "/" COPIES_DIRECTORY "/%s", name);
	(void)snprintf(partial, sizeof partial, STORAGE "/" COPIES_DIRECTORY "/%s.partial", name);
	if (!copy->since)
		delete_tree(partial);
	if (copy->replace)
		delete_tree(finished);
	if (copy->retire && access(finished, F_OK) == 0 &&
	    migrate_rename_to_free_name(finished) < 0)
		err(EXIT_FAILURE, "cannot write to %s", copy->device);
	if (copy->discard)
		return;
	if (access(finished, F_OK) == 0)
		errx(EXIT_FAILURE,
		     "%s already has the directory " COPIES_DIRECTORY
		     "/%s, which may be newer than "
		     "%s. Rename it if it is obsolete",
		     copy->device, name, copy->directory);
	copy_directory(copy, source, partial);
	if (copy->since && rename(partial, finished) < 0)
		err(EXIT_FAILURE, "cannot write to %s", copy->device);
}

/* After a failover, the same path leads to an empty or outdated directory. */
static bool is_mount_root(int fd)
{
	struct statx st;

	return statx(fd, "", AT_EMPTY_PATH, 0, &st) == 0 &&
	       st.stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

/* The copy belongs to the service's account, so a directory that only root can enter holds it. */
static void run_copy_back(const struct copy_job *copy, int source)
{
	const char *holder = message_format("%s" RETURN_SUFFIX, copy->directory);

	if (!copy->since)
		delete_tree(holder);
	if (copy->discard)
		return;
	if (!is_mount_root(source))
		errx(EXIT_FAILURE, "%s is no longer mounted", copy->directory);
	if ((!copy->since && mkdir(holder, 0700) < 0) || !is_controlled_by_root(holder) ||
	    mount(holder, STORAGE, NULL, MS_BIND, NULL) < 0)
		err(EXIT_FAILURE, "cannot write to %s", copy->device);
	copy_directory(copy, source, STORAGE "/partial");
	if (copy->since && rename(STORAGE "/partial", STORAGE "/" RETURNED_COPY) < 0)
		err(EXIT_FAILURE, "cannot write to %s", copy->device);
	unmount_storage(copy->device);
}

int migrate_copy_main(int, char **)
{
	json_auto_t *input = json_loads(getenv("COPY") ?: "", 0, NULL);
	const struct copy_job copy = message_decode(copy_job, input);
	_cleanup_close_ int source = -1;
	char id[FINGERPRINT_SIZE];

	if (!input)
		errx(EXIT_FAILURE, "this command is only for holdfast service add");
	/* Blocks of 4 KiB suit every disk, and ea_inode allows large extended attributes. */
	if (copy.format &&
	    run_program((const char *[]){"mkfs.ext4", "-q", "-F", "-b", "4096", "-m", "0", "-O",
					 "ea_inode", "-E", "nodiscard", copy.device, NULL}) != 0)
		errx(EXIT_FAILURE, "cannot create a file system on %s", copy.device);
	/* A private copy of the cluster's mounts would keep other groups from stopping. */
	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
		err(EXIT_FAILURE, "cannot create a mount namespace");
	source = open(copy.directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (source < 0 && !copy.discard)
		err(EXIT_FAILURE, "cannot read %s", copy.directory);
	if (mount("view", VIEW, "tmpfs", 0, "mode=700") < 0 || mkdir(STORAGE, 0700) < 0)
		err(EXIT_FAILURE, "cannot create a mount namespace");
	if (copy.back) {
		run_copy_back(&copy, source);
	} else {
		mount_storage(&copy);
		run_copy(&copy, source);
		unmount_storage(copy.device);
	}
	fingerprint_json(input, id);
	return printf(LAST_LINE, id) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

json_t *migrate_run_step(const char *unit, const char *step, const json_t *input)
{
	const struct storage_request request = message_decode(storage_request, input);
	const char *directory = request.directory, *device = request.device;

	if (strcmp(step, "inspect-directory") == 0)
		return inspect_directory(directory, request.format);
	if (strcmp(step, "inspect-storage") == 0)
		return inspect_storage(device, request.mount_point);
	if (strcmp(step, "inspect-empty-disk") == 0)
		return use_empty_disk(device, "");
	if (strcmp(step, "use-empty-disk") == 0)
		return use_empty_disk(device, request.volume_group);
	if (strcmp(step, "inspect-pool-tools") == 0)
		return create_pool(&message_empty(storage_request));
	if (strcmp(step, "create-pool") == 0)
		return create_pool(&request);
	if (strcmp(step, "grow-file-system") == 0)
		return grow_file_system(request.volume);
	if (strcmp(step, "begin-copy") == 0)
		return begin_copy(input);
	if (strcmp(step, "describe-copy") == 0)
		return describe_copy(input);
	if (strcmp(step, "end-copy") == 0)
		return end_copy(device);
	if (strcmp(step, "set-aside") == 0)
		return set_original_aside(directory);
	if (strcmp(step, "add-guard") == 0)
		check_directory(directory);
	return guard_run_step(unit, step, input);
}
