/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The steps of `holdfast service add --replicate` that put a directory on a volume
 * (docs/design/applications.md, "Moving data to a volume"). None of them deletes the original.
 */
#include "cli/service/node/application.h"
#include "cli/service/node/standby.h"
#include "include/ipc/volume.h"
#include "include/proc.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/mountinfo.h"
#include "lib/util/parse.h"
#include "lib/util/program.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <glob.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
/* With glibc before 2.36, this must follow <sys/mount.h>. */
#include <linux/fs.h>

/* systemd also reports success for a copy that was ended by SIGTERM. */
#define LAST_LINE	"The copy is complete."
#define TOOL_TIMEOUT_US (30 * USEC_PER_SEC)
#define LOG_TAIL_SIZE	1024
#define UNIT_NAME_SIZE	(NAME_SIZE + 32)
/* The times of files have the granularity of a clock tick, or of the file system. */
#define MTIME_SLACK_S	  2
#define CLOCK_TICK_MAX_US 20000
/* Only the process that copies sees these mounts. */
#define VIEW   "/tmp"
#define SOURCE VIEW "/source"
#define TARGET VIEW "/target"

static void run_or_fail(json_t *words)
{
	json_auto_t *command = words;
	_cleanup_free_ char *output = NULL;

	if (!application_run(command, NULL, TOOL_TIMEOUT_US, true, &output))
		step_fail("%s has failed: %.*s", json_string_value(json_array_get(command, 0)),
			  (int)strcspn(output, "\n"), output);
}

static json_t *find_program(const char *name, const char *package)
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

		if (r < 0 && r != -ELOOP)
			step_fail("cannot open %.200s: %s", wanted, strerror(-r));
		place_close(&place);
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
	static const char *const needed[] = {"/etc/holdfast", "/var/lib/holdfast", "/usr/libexec"};
	_cleanup_(mountinfo_close) struct mountinfo table =
		mountinfo_open(AT_FDCWD, MOUNTINFO_SELF);
	const struct mountinfo_entry *mount;
	char resolved[PATH_MAX];
	struct stat st;

	resolve_directory(directory, resolved);
	if (strcmp(resolved, directory) != 0)
		step_fail("%.200s leads to %.200s here", directory, resolved);
	for (const char *c = directory; *c; c++)
		if ((unsigned char)*c < ' ' || *c == '\\')
			step_fail("the name %.200s has a character that systemd rejects",
				  directory);
	for (size_t i = 0; i < sizeof needed / sizeof *needed; i++)
		if (contains_path(directory, needed[i]))
			step_fail("%s cannot be replicated, because it contains %s", directory,
				  needed[i]);
	while ((mount = mountinfo_next(&table)))
		if (contains_path(directory, mount->target))
			step_fail("%.200s cannot be replicated while %.200s is mounted", directory,
				  mount->target);
	if (lstat(directory, &st) == 0 && (!S_ISDIR(st.st_mode) || st.st_mode & S_ISVTX))
		step_fail(
			"%.200s is no directory, or one that all users share. Move the data into a "
			"directory of their own, and name it with --replicate=DIR",
			directory);
}

static json_t *inspect_directory(const char *path)
{
	json_int_t bytes = 0, files = 0, changed_s = 0;
	char directory[PATH_MAX], original[PATH_MAX + sizeof ORIGINAL_SUFFIX];
	const FTSENT *e;
	FTS *tree;

	json_decref(find_program("rsync", "rsync"));
	json_decref(find_program("mkfs.ext4", "e2fsprogs"));
	resolve_directory(path, directory);
	check_directory(directory);
	tree = fts_open((char *[]){directory, NULL}, FTS_PHYSICAL | FTS_XDEV, NULL);
	while (tree && (e = fts_read(tree))) {
		if (e->fts_info == FTS_NS || e->fts_info == FTS_ERR || e->fts_info == FTS_DP)
			continue;
		/* Each file needs an inode, and mkfs.ext4 creates one for each 16 KiB. */
		bytes += e->fts_statp->st_blocks < 32 ? 16384 : e->fts_statp->st_blocks * 512;
		files += e->fts_info != FTS_D;
		if (e->fts_info != FTS_D && e->fts_statp->st_mtime > changed_s)
			changed_s = e->fts_statp->st_mtime;
	}
	if (tree)
		(void)fts_close(tree);
	(void)snprintf(original, sizeof original, "%s" ORIGINAL_SUFFIX, directory);
	return json_pack("{s:o, s:b, s:I, s:I, s:I}", "directory", status_string_to_json(directory),
			 "was_moved", access(original, F_OK) == 0, "bytes", bytes, "files", files,
			 "changed_wall_us", changed_s * (json_int_t)USEC_PER_SEC);
}

/* Renames the original, and leaves an empty mount point. A repetition changes nothing. */
static json_t *set_original_aside(const char *directory)
{
	char name[PATH_MAX + 32] = "", label[LABEL_SIZE];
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
	errno = EEXIST;
	for (unsigned int i = 1; r < 0 && errno == EEXIST; i++) {
		(void)snprintf(name, sizeof name, "%s" ORIGINAL_SUFFIX "%.0u", directory,
			       i > 1 ? i : 0);
		r = renameat2(AT_FDCWD, directory, AT_FDCWD, name, RENAME_NOREPLACE);
	}
	if (r == 0 && mkdir(directory, 0700) == 0)
		fd = open(directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 || fchown(fd, st.st_uid, st.st_gid) < 0 || fchmod(fd, st.st_mode & 07777) < 0)
		step_fail("cannot rename %.200s: %s", directory, strerror(errno));
	(void)label_set(fd, label); /* The volume will cover the directory. */
	return *name ? json_pack("{s:o}", "original", status_string_to_json(name)) : json_object();
}

/* ---- the guard, which lets the unit start only on the volume ---- */

struct guard {
	char directory[PATH_MAX]; /* of the unit's drop-in files */
	char path[PATH_MAX + NAME_SIZE + 16];
	char text[2 * PATH_MAX + 128];
	/* This file exists on the source node from the first pass until the last has succeeded. */
	char unfinished_path[PATH_MAX + NAME_SIZE + 32];
};

static struct guard make_guard(const char *unit, const char *volume, const char *directory)
{
	struct guard guard = {0};
	char *at = guard.text;

	if (strchr(unit, '/'))
		step_fail("invalid unit");
	(void)snprintf(guard.directory, sizeof guard.directory, "/etc/systemd/system/%.255s.d",
		       unit);
	(void)snprintf(guard.path, sizeof guard.path, "%s/holdfast-%s.conf", guard.directory,
		       volume);
	(void)snprintf(guard.unfinished_path, sizeof guard.unfinished_path,
		       "%s/holdfast-%s.unfinished", guard.directory, volume);
	at += sprintf(at,
		      "# Written by Holdfast. The data of this unit are on volume %s.\n"
		      "[Unit]\nConditionPathIsMountPoint=",
		      volume);
	for (const char *c = directory; *c && c < directory + PATH_MAX; *at++ = *c++)
		if (*c == '%')
			*at++ = '%';
	*at = '\n';
	return guard;
}

static json_t *add_guard(const char *unit, const char *volume, const char *directory)
{
	const struct guard guard = make_guard(unit, volume, directory);
	int r;

	(void)mkdir(guard.directory, 0755);
	r = file_write_atomic(guard.path, guard.text, strlen(guard.text), NULL);
	if (r < 0 || chmod(guard.path, 0644) < 0)
		step_fail("cannot write %s: %s", guard.path, strerror(r < 0 ? -r : errno));
	run_or_fail(json_pack("[s, s]", "/bin/systemctl", "daemon-reload"));
	return json_object();
}

/* Only root can write a guard, so it proves that an administrator has chosen the directory. */
static json_t *find_guard(const char *unit, const char *volume, const char *directory)
{
	_cleanup_free_ char *text = NULL;
	const struct guard guard = make_guard(unit, volume, directory);
	size_t n;
	bool found;

	found = file_load(guard.path, sizeof guard.text, &text, &n, NULL) >= 0 &&
		strcmp(text, guard.text) == 0;
	return json_pack("{s:b, s:s, s:s*}", "found", found, "path", guard.path, "unfinished",
			 access(guard.unfinished_path, F_OK) == 0 ? guard.unfinished_path : NULL);
}

/* The notes of the volume say the same, but operators can change those. */
static void record_unfinished_copy(const char *unit, const char *volume)
{
	const struct guard guard = make_guard(unit, volume, "");
	int r;

	(void)mkdir(guard.directory, 0755);
	r = file_write_atomic(guard.unfinished_path, "", 0, NULL);
	if (r < 0)
		step_fail("cannot write %s: %s", guard.unfinished_path, strerror(-r));
}

static void record_finished_copy(const char *unit, const char *volume)
{
	const struct guard guard = make_guard(unit, volume, "");

	(void)unlink(guard.unfinished_path);
}

static void remove_guards(const char *volume)
{
	_cleanup_(globfree) glob_t found = {0};
	char pattern[NAME_SIZE + 64];

	(void)snprintf(pattern, sizeof pattern,
		       "/etc/systemd/system/*.d/holdfast-%s.{conf,unfinished}", volume);
	(void)glob(pattern, GLOB_BRACE, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		if (unlink(found.gl_pathv[i]) < 0)
			step_fail("cannot delete %s: %s", found.gl_pathv[i], strerror(errno));
		*strrchr(found.gl_pathv[i], '/') = '\0';
		(void)rmdir(found.gl_pathv[i]);
	}
	run_or_fail(json_pack("[s, s]", "/bin/systemctl", "daemon-reload"));
}

/* ---- an empty disk ---- */

static json_t *use_empty_disk(const char *device, const char *group)
{
	json_auto_t *probe = json_pack("[o, s, s, s, s]", find_program("wipefs", "util-linux"),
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
		run_or_fail(json_pack("[o, s, s, s]", find_program("vgcreate", "lvm2"), "--", group,
				      device));
	return json_pack("{s:I, s:i}", "free_bytes", (json_int_t)bytes, "sector_bytes", sector);
}

/* ---- the copy, in a transient unit, because it may take hours ---- */

static void name_copy(const char *volume, char unit[static UNIT_NAME_SIZE],
		      char log[static PATH_MAX])
{
	(void)snprintf(unit, UNIT_NAME_SIZE, "holdfast-copy-%s.service", volume);
	(void)snprintf(log, PATH_MAX, "/run/holdfast/copy-%s.log", volume);
}

static json_t *end_copy(const char *volume)
{
	char unit[UNIT_NAME_SIZE], log[PATH_MAX];

	name_copy(volume, unit, log);
	run_or_fail(json_pack("[s, s, s, s]", "/bin/sh", "-c",
			      "systemctl stop \"$0\"; systemctl reset-failed \"$0\"; :", unit));
	(void)unlink(log);
	return json_object();
}

/* The first pass has no `since`, and returns the one for the last pass. */
static json_t *begin_copy(const char *volume, const char *directory, json_int_t since)
{
	json_int_t now_s = (json_int_t)(clock_wall_us() / USEC_PER_SEC);
	char unit[UNIT_NAME_SIZE], log[PATH_MAX], tool[PATH_MAX];

	json_decref(end_copy(volume));
	name_copy(volume, unit, log);
	if (program_find_executable("holdfast-tool", tool) < 0)
		step_fail("holdfast-tool is not installed");
	run_or_fail(json_pack("[s, s, s, s, s, o, o, s, s, s, o]", "/usr/bin/systemd-run",
			      "--remain-after-exit", "--unit", unit, "--property=UMask=0077",
			      json_sprintf("--property=StandardOutput=append:%s", log),
			      json_sprintf("--setenv=SOURCE=%s", directory), tool, "copy", volume,
			      json_sprintf("%" JSON_INTEGER_FORMAT, since)));
	return json_pack("{s:I}", "since", now_s - MTIME_SLACK_S);
}

/* rsync ends each report of its progress with a carriage return. */
static json_t *describe_copy(const char *volume)
{
	char unit[UNIT_NAME_SIZE], log[PATH_MAX], tail[LOG_TAIL_SIZE] = "", *line;
	const char *state, *error = "";
	_cleanup_close_ int fd = -1;
	int percent = 0;
	bool done;

	name_copy(volume, unit, log);
	state = unit_get_string(unit, UNIT_INTERFACE, "SubState");
	fd = open(log, O_RDONLY | O_CLOEXEC);
	if (fd >= 0 && lseek(fd, 1 - LOG_TAIL_SIZE, SEEK_END) < 0)
		(void)lseek(fd, 0, SEEK_SET);
	if (fd >= 0)
		(void)!read(fd, tail, sizeof tail - 1);
	done = strcmp(state, "exited") == 0 && strstr(tail, "\n" LAST_LINE "\n");
	for (char *rest = tail; (line = strsep(&rest, "\r\n"));)
		/* NOLINTNEXTLINE(cert-err34-c) */
		if (sscanf(line, " %*[0-9,.] %d%%", &percent) != 1 && !*error &&
		    (strncmp(line, "rsync", 5) == 0 || strncmp(line, "holdfast:", 9) == 0))
			error = line;
	if (!done && strcmp(state, "running") != 0)
		step_fail("the copy has failed: %s", *error ? error : "it was stopped");
	return json_pack("{s:b, s:i}", "done", done, "percent", percent);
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

/* On these mounts the kernel follows no link, whatever the service does during the copy. */
static void mount_both_sides(const char *directory, const char *device)
{
	const unsigned long safe = MS_NOSYMFOLLOW | MS_NOSUID | MS_NODEV | MS_NOEXEC;
	_cleanup_close_ int source = -1;
	char link[32];

	/* A private copy of the cluster's mounts would keep other groups from stopping. */
	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
		err(EXIT_FAILURE, "cannot create a mount namespace");
	source = open(directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	(void)snprintf(link, sizeof link, "/proc/self/fd/%d", source);
	/* After syncfs(), the next write to a mapped page changes the file's time. */
	if (source < 0 || syncfs(source) < 0 || mount("view", VIEW, "tmpfs", 0, "mode=700") < 0 ||
	    mkdir(SOURCE, 0700) < 0 || mkdir(TARGET, 0700) < 0 ||
	    mount(link, SOURCE, NULL, MS_BIND, NULL) < 0 ||
	    mount(NULL, SOURCE, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | safe, NULL) < 0)
		err(EXIT_FAILURE, "cannot read %s", directory);
	if (mount(device, TARGET, "ext4", safe, NULL) < 0)
		err(EXIT_FAILURE, "cannot mount %s", device);
}

int migrate_copy_main(int argc, char **argv)
{
	const char *directory = getenv("SOURCE");
	char device[sizeof VOLUME_DEVICES + NAME_SIZE];
	_cleanup_close_ int target = -1;
	uint64_t since;

	if (argc != 3 || !directory || parse_u64(argv[2], 0, INT64_MAX, &since) < 0)
		errx(EXIT_FAILURE, "this command is only for holdfast service add");
	(void)snprintf(device, sizeof device, VOLUME_DEVICES "%s", argv[1]);
	/* Blocks of 4 KiB suit every disk, and ea_inode allows large extended attributes. */
	if (!since &&
	    run_program((const char *[]){"mkfs.ext4", "-q", "-F", "-b", "4096", "-m", "0", "-O",
					 "ea_inode", "-E", "nodiscard", device, NULL}) != 0)
		errx(EXIT_FAILURE, "cannot create a file system on %s", device);
	mount_both_sides(directory, device);
	if (since)
		run_last_pass(directory, (time_t)since);
	else
		run_first_pass();
	target = open(TARGET, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (target < 0 || syncfs(target) < 0 || close(TAKE_FD(target)) < 0 || umount(TARGET) < 0)
		err(EXIT_FAILURE, "cannot write to %s", device);
	return puts("\n" LAST_LINE) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

json_t *migrate_run_step(const char *unit, const char *step, const json_t *input)
{
	const char *directory = field_get_string(input, "directory");
	const char *volume = field_get_string(input, "volume");

	if (strcmp(step, "inspect-directory") == 0)
		return inspect_directory(directory);
	if (strcmp(step, "inspect-empty-disk") == 0 || strcmp(step, "use-empty-disk") == 0)
		return use_empty_disk(field_get_string(input, "device"),
				      *step == 'u' ? field_get_string(input, "volume_group") : "");
	if (parse_object_name(volume) < 0)
		return NULL;
	if (strcmp(step, "set-aside") == 0 ||
	    (strcmp(step, "end-copy") == 0 && field_get_bool(input, "copied")))
		record_finished_copy(unit, volume);
	if (strcmp(step, "undo-copy") == 0)
		remove_guards(volume);
	if (strcmp(step, "undo-copy") == 0 || strcmp(step, "end-copy") == 0)
		return end_copy(volume);
	if (strcmp(step, "describe-copy") == 0)
		return describe_copy(volume);
	if (strcmp(step, "find-guard") == 0)
		return find_guard(unit, volume, directory);
	if (strcmp(step, "set-aside") == 0)
		return set_original_aside(directory);
	check_directory(directory);
	if (strcmp(step, "add-guard") == 0)
		return add_guard(unit, volume, directory);
	if (strcmp(step, "begin-copy") != 0)
		return NULL;
	record_unfinished_copy(unit, volume);
	return begin_copy(volume, directory, field_get_int(input, "since"));
}
