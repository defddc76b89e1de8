/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds out whether a shared disk can be reserved, which files it would hide, and which accounts
 * must match between nodes.
 */
#include "agent/operations/steps/migrate.h"
#include "include/ipc/disk.h"
#include "include/proc.h"
#include "lib/util/program.h"
#include "lib/util/time.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define ENTRIES_MAX	 20000
#define SAMPLE_MAX	 64
#define SAMPLE_NAME_MAX	 200
#define ACCOUNTS_MAX	 200
#define MOUNT_TIMEOUT_US (30 * USEC_PER_SEC)
#define SCSI_TIMEOUT_US	 (30 * USEC_PER_SEC)
/* Any directory that exists will do, because only this process sees the mount. */
#define VIEW "/tmp"

struct survey {
	json_t *files;	  /* a sample of the names, relative to the directory; NULL for none */
	json_t *accounts; /* "user NAME" and "group NAME", as keys */
};

static void add_account(struct survey *s, const char *kind, const char *name)
{
	char key[LOGIN_NAME_MAX + 8];

	(void)snprintf(key, sizeof key, "%s %s", kind, name);
	if (*name && json_object_size(s->accounts) < ACCOUNTS_MAX)
		(void)json_object_set_new(s->accounts, key, json_true());
}

static void add_owner(struct survey *s, const struct stat *st)
{
	const struct passwd *user = getpwuid(st->st_uid);
	const struct group *group = getgrgid(st->st_gid);

	add_account(s, "user", user ? user->pw_name : "");
	add_account(s, "group", group ? group->gr_name : "");
}

static void survey_directory(struct survey *s, const char *directory)
{
	_cleanup_free_ char *top = realpath(directory, NULL);
	FTS *tree = top ? fts_open((char *[]){top, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
	struct stat last = {0};
	const FTSENT *e;

	for (size_t n = 0; tree && n < ENTRIES_MAX && (e = fts_read(tree)); n++) {
		if (e->fts_info != FTS_F && e->fts_info != FTS_D)
			continue;
		if (e->fts_statp->st_uid != last.st_uid || e->fts_statp->st_gid != last.st_gid)
			add_owner(s, e->fts_statp);
		last = *e->fts_statp;
		if (s->files && e->fts_info == FTS_F && e->fts_level > 0 &&
		    json_array_size(s->files) < SAMPLE_MAX &&
		    (!json_array_size(s->files) || e->fts_pathlen < SAMPLE_NAME_MAX))
			strings_append(s->files, e->fts_path + strlen(top) + 1);
	}
	if (tree)
		(void)fts_close(tree);
}

static void make_mounts_private(void)
{
	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
		step_fail("cannot create a mount namespace: %s", strerror(errno));
}

struct file_survey application_survey_files(const char *unit, const char *mount_point,
					    const json_t *paths)
{
	json_t *files = message_keep(json_array()), *accounts = message_keep(json_object());
	struct survey s = {NULL, accounts};
	const char *path;

	each_string (path, paths)
		survey_directory(&s, path);
	s.files = files;
	if (application_is_mount_point(mount_point)) {
		survey_directory(&(struct survey){NULL, accounts}, mount_point);
		make_mounts_private();
		if (umount2(mount_point, MNT_DETACH) < 0)
			step_fail("cannot look below %s: %s", mount_point, strerror(errno));
	}
	survey_directory(&s, mount_point);
	/* The IDs in a container's files belong to the accounts of its image. */
	if (container_is_engine_unit(unit))
		(void)json_object_clear(accounts);
	add_account(&s, "user", unit_get_string(unit, SERVICE_INTERFACE, "User"));
	add_account(&s, "group", unit_get_string(unit, SERVICE_INTERFACE, "Group"));
	return (struct file_survey){.files = files, .accounts = accounts};
}

json_t *application_resolve_accounts(const json_t *accounts)
{
	json_t *ids = check_alloc(json_object());
	const char *key;

	each_string (key, accounts) {
		const struct passwd *user = strncmp(key, "user ", 5) ? NULL : getpwnam(key + 5);
		const struct group *group = strncmp(key, "group ", 6) ? NULL : getgrnam(key + 6);

		if (user || group)
			(void)json_object_set_new(
				ids, key, json_integer(user ? user->pw_uid : group->gr_gid));
	}
	return ids;
}

/* Without the replay of its journal, the mount writes nothing, even if the disk is in use. */
const char *application_mount_for_reading(const char *device)
{
	json_auto_t *command = json_pack("[s, s, s, s, s, s, s]", "/bin/mount", "--no-mtab",
					 "--options=ro,norecovery,nodev,noexec,nosuid", "--source",
					 device, "--target", VIEW);
	_cleanup_free_ char *output = NULL;

	make_mounts_private();
	if (!application_run(command, NULL, MOUNT_TIMEOUT_US, true, &output))
		step_fail("cannot mount %s for reading: %.*s", device, (int)strcspn(output, "\n"),
			  output);
	return VIEW;
}

bool application_search_disk(const char *mount_point, const char *device, const json_t *files)
{
	bool mounted = application_is_mount_point(mount_point), found = false;
	const char *file;
	int top;

	if (!mounted)
		(void)application_mount_for_reading(device);
	top = open(mounted ? mount_point : VIEW, O_PATH | O_DIRECTORY | O_CLOEXEC);
	each_string (file, files)
		found |= faccessat(top, file, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
	if (top >= 0)
		(void)close(top);
	/* The end of the namespace would release the device only later. */
	if (!mounted)
		(void)umount2(VIEW, 0);
	return found;
}

struct reservation_report application_test_reservation(const struct reservation_request *request)
{
	char path[PATH_MAX], printed[1024], reason[PROC_TEXT_SIZE];
	const char *argv[] = {path,
			      "reservable",
			      message_format("device=%s", request->device),
			      message_format("cluster=%s", request->cluster),
			      message_format("others=%s", request->foreign_devices),
			      NULL};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
					     .timeout_us = SCSI_TIMEOUT_US,
					     .dies_with_parent = true};
	struct proc_output output = {.data = printed, .size = sizeof printed};
	struct proc_result end;

	if (program_find_executable(DISK_PROGRAM, path) < 0)
		return (struct reservation_report){.error = DISK_PROGRAM " is missing"};
	end = proc_run_and_wait(&program, &output);
	if (proc_succeeded(&end))
		return (struct reservation_report){.possible = true};
	proc_find_failure_reason(printed, output.n, DISK_REASON, reason);
	if (end.outcome == PROC_EXITED && end.code == DISK_UNRESERVABLE)
		return (struct reservation_report){.obstacle = message_keep_text(reason)};
	return (struct reservation_report){.error = message_keep_text(*reason ? reason : end.text)};
}
