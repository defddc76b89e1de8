/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds the data that would stay behind when a service moves (docs/design/applications.md). A wrong
 * finding costs one option, whereas a missed one loses data, so the sources are added up.
 */
#include "agent/operations/steps/application.h"
#include "include/config_mounts.h"
#include "lib/util/file.h"

#include <fcntl.h>
#include <fts.h>
#include <glob.h>
#include <grp.h>
#include <limits.h>
#include <linux/magic.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#define FINDINGS_MAX	      16
#define UIDS_MAX	      16
#define GROUPS_OF_ACCOUNT_MAX 64
#define SURVEY_DEPTH_MAX      5
#define SURVEY_ENTRIES_MAX    200000
#define SAMPLE_ENTRIES_MAX    1000
#define COMMAND_TIMEOUT_US    (20 * USEC_PER_SEC)
#define UID_NOBODY	      65534
#define ANONYMOUS_NAME_LENGTH 64
#define GFS2_MAGIC	      0x01161970
#define STATE_DIRECTORIES     "{/var/lib,/var/spool,/var/opt,/srv}"
/* Lists the files of the package that contains the unit file $1. */
#define LIST_PACKAGE                                                              \
	"dpkg-query -L \"$(dpkg-query -S \"*${1#/usr}\" | sed 's/:.*//;q')\" || " \
	"rpm -qlf \"$1\""
/* Prints the script that configures that package. */
#define SHOW_PACKAGE_SCRIPT                                                                \
	"dpkg-query --control-show \"$(dpkg-query -S \"*${1#/usr}\" | sed 's/:.*//;q')\" " \
	"postinst || rpm -qf --scripts \"$1\""

struct search {
	const struct profile *profile;
	const json_t *exempt; /* the group's mount points, and the directories accepted as local */
	json_t *found;
	uid_t uids[UIDS_MAX]; /* of the service's accounts, except root and nobody */
	size_t n_uids;
	bool runs_as_root;
	bool keeps_links; /* A finding is the name that was found, instead of its target. */
};

bool application_is_mount_point(const char *path)
{
	struct statx st;

	return statx(AT_FDCWD, path, 0, 0, &st) == 0 && st.stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

/* Logs, caches and configuration are not data, unless the profile says so. */
static bool may_be_data(const struct search *s, const char *path)
{
	if (strcmp(path, "/") == 0 || config_path_is_within(path, "/etc") ||
	    strstr(path, ORIGINAL_SUFFIX))
		return false;
	if (application_is_log_or_runtime_file(path) || application_looks_disposable(path))
		return false;
	return !application_is_listed(path, s->profile->not_data) &&
	       !application_is_listed(path, s->profile->caches);
}

/* `file` is on a disk of the group, on a file system that all nodes share, or only in memory. */
static bool cannot_stay_behind(const struct search *s, const char *file)
{
	static const unsigned long types[] = {NFS_SUPER_MAGIC,	 CIFS_SUPER_MAGIC, SMB2_SUPER_MAGIC,
					      CEPH_SUPER_MAGIC,	 GFS2_MAGIC,	   TMPFS_MAGIC,
					      OCFS2_SUPER_MAGIC, RAMFS_MAGIC};
	const char *point;
	struct statx st, disk;
	struct statfs fs;

	if (statx(AT_FDCWD, file, 0, 0, &st) < 0 || statfs(file, &fs) < 0)
		return false;
	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if ((uint32_t)fs.f_type == types[i])
			return true;
	each_string (point, s->exempt)
		if (statx(AT_FDCWD, point, 0, 0, &disk) == 0 &&
		    disk.stx_attributes & STATX_ATTR_MOUNT_ROOT &&
		    disk.stx_dev_major == st.stx_dev_major &&
		    disk.stx_dev_minor == st.stx_dev_minor)
			return true;
	return false;
}

enum relation { APART, ON_DISK, ABOVE_DISK };

static enum relation relate_to_disks(const struct search *s, const char *path)
{
	enum relation relation = APART;
	const char *point;

	each_string (point, s->exempt) {
		_cleanup_free_ char *real = realpath(point, NULL);
		const char *disk = real ?: point;

		if (config_path_is_within(path, disk))
			return ON_DISK;
		if (config_path_is_within(disk, path))
			relation = ABOVE_DISK;
	}
	return relation;
}

/* Keeps only the outermost directories. */
static void record_finding(struct search *s, const char *path)
{
	for (size_t i = json_array_size(s->found); i-- > 0;) {
		const char *other = strings_get(s->found, i);

		if (config_path_is_within(path, other))
			return;
		if (config_path_is_within(other, path))
			(void)json_array_remove(s->found, i);
	}
	if (json_array_size(s->found) < FINDINGS_MAX)
		strings_append(s->found, path);
}

/* A server usually creates further files beside one of its own, so their directory counts. */
static void record_file(struct search *s, char *path)
{
	char *slash = strrchr(path, '/');

	*slash = '\0';
	if (!*path || application_is_common_directory(path) ||
	    relate_to_disks(s, path) == ABOVE_DISK)
		*slash = '/';
	if (relate_to_disks(s, path) != ON_DISK)
		record_finding(s, path);
}

enum source { CERTAIN, GUESSED };

static void add_paths(struct search *s, const char *pattern, enum source source);

/* Adds a path if it exists. A link into an unmounted disk does not exist. */
static void add_path(struct search *s, const char *name, /* NOLINT(misc-no-recursion) */
		     enum source source)
{
	_cleanup_free_ char *path = realpath(name, NULL);
	char entries[PATH_MAX + 2];
	struct stat st;

	if (!path || (source == GUESSED && !may_be_data(s, path)) || cannot_stay_behind(s, path))
		return;
	if (s->keeps_links && !config_path_is_within(name, "/proc")) {
		free(path);
		path = check_alloc(strdup(name));
	}
	(void)snprintf(entries, sizeof entries, "%s/*", path);
	if (source == CERTAIN && stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
	    !config_path_is_within(path, "/etc"))
		record_file(s, path);
	else if (relate_to_disks(s, path) == APART)
		record_finding(s, path);
	/* Following a link here could lead in a circle. */
	else if (relate_to_disks(s, path) == ABOVE_DISK && strcmp(path, name) == 0)
		add_paths(s, entries, source);
}

static void add_paths(struct search *s, const char *pattern, /* NOLINT(misc-no-recursion) */
		      enum source source)
{
	_cleanup_(globfree) glob_t paths = {0};

	(void)glob(pattern, GLOB_BRACE | GLOB_NOESCAPE, NULL, &paths);
	for (size_t i = 0; i < paths.gl_pathc; i++)
		add_path(s, paths.gl_pathv[i], source);
}

/* ---- the profile ---- */

static void add_from_profile(struct search *s)
{
	const json_t *command = s->profile->data_command;
	_cleanup_free_ char *output = NULL;
	const char *path, *line;

	each_string (path, s->profile->data)
		add_paths(s, path, CERTAIN);
	if (!json_array_size(command))
		return;
	/* The command reads the service's configuration, which other accounts may control. */
	if (!application_run(command, "nobody", COMMAND_TIMEOUT_US, false, &output))
		record_finding(s, "further directories (the profile's data_command has failed)");
	for (char *rest = output; (line = strsep(&rest, "\n"));)
		if (*line == '/')
			add_path(s, line, GUESSED);
}

/* ---- accounts ---- */

static bool is_account_of_service(const struct search *s, uid_t uid)
{
	for (size_t i = 0; i < s->n_uids; i++)
		if (s->uids[i] == uid)
			return true;
	return false;
}

static void add_account(struct search *s, uid_t uid)
{
	if (uid == 0)
		s->runs_as_root = true;
	else if (uid != UID_NOBODY && !is_account_of_service(s, uid) && s->n_uids < UIDS_MAX)
		s->uids[s->n_uids++] = uid;
}

static void add_if_owned(struct search *s, const char *path)
{
	struct stat st;

	if (stat(path, &st) == 0 && S_ISDIR(st.st_mode) && is_account_of_service(s, st.st_uid))
		add_path(s, path, GUESSED);
}

static void add_from_accounts(struct search *s)
{
	_cleanup_(globfree) glob_t paths = {0};

	for (size_t i = 0; i < s->n_uids; i++) {
		const struct passwd *account = getpwuid(s->uids[i]);

		if (account)
			add_if_owned(s, account->pw_dir);
	}
	if (s->n_uids)
		(void)glob(STATE_DIRECTORIES "/*", GLOB_BRACE, NULL, &paths);
	for (size_t i = 0; i < paths.gl_pathc; i++)
		add_if_owned(s, paths.gl_pathv[i]);
}

static bool is_group_of_service(const struct search *s, gid_t gid)
{
	for (size_t i = 0; i < s->n_uids; i++) {
		const struct passwd *account = getpwuid(s->uids[i]);
		gid_t groups[GROUPS_OF_ACCOUNT_MAX];
		int n = GROUPS_OF_ACCOUNT_MAX;

		if (!account || getgrouplist(account->pw_name, account->pw_gid, groups, &n) < 0)
			continue;
		for (int k = 0; k < n; k++)
			if (groups[k] == gid)
				return true;
	}
	return false;
}

/* Nothing in such a directory needs to be mentioned as writable. */
static bool is_accounted_for(const struct search *s, const char *path)
{
	for (size_t i = 0; i < json_array_size(s->found); i++)
		if (config_path_is_within(path, strings_get(s->found, i)))
			return true;
	return application_is_log_or_runtime_file(path) || strstr(path, ORIGINAL_SUFFIX) ||
	       application_is_listed(path, s->profile->caches) ||
	       relate_to_disks(s, path) == ON_DISK || cannot_stay_behind(s, path);
}

/* Such files were written before the observer could see it, as the keys of a signed zone are. */
static bool has_files_of_service(const struct search *s, char *directory)
{
	FTS *walk =
		fts_open((char *[]){directory, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
	const FTSENT *entry;
	bool found = false;

	for (size_t n = 0; walk && !found && n < SAMPLE_ENTRIES_MAX && (entry = fts_read(walk));
	     n++)
		found = entry->fts_info == FTS_F && entry->fts_statp->st_size > 0 &&
			is_account_of_service(s, entry->fts_statp->st_uid) &&
			!is_accounted_for(s, entry->fts_path);
	if (walk)
		(void)fts_close(walk);
	return found;
}

/* Goes by owners and modes, and follows no link. */
static void list_writable_directories(const struct search *s, struct data_report *ret)
{
	char *roots[] = {(char[]){"/var"},
			 (char[]){"/srv"},
			 (char[]){"/opt"},
			 (char[]){"/etc"},
			 (char[]){"/usr/local"},
			 (char[]){"/home"},
			 NULL};
	FTS *walk =
		s->n_uids ? fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_NOSTAT, NULL) : NULL;
	FTSENT *entry;

	ret->writable = message_keep(json_array());
	ret->used = message_keep(json_array());
	for (size_t n = 0; walk && n < SURVEY_ENTRIES_MAX && (entry = fts_read(walk)); n++) {
		const char *path = entry->fts_path;
		struct stat st;

		if (entry->fts_info != FTS_D)
			continue;
		if (entry->fts_level == SURVEY_DEPTH_MAX)
			(void)fts_set(walk, entry, FTS_SKIP);
		if (is_accounted_for(s, path) || lstat(path, &st) < 0) {
			(void)fts_set(walk, entry, FTS_SKIP);
		} else if (is_account_of_service(s, st.st_uid) ||
			   (st.st_mode & S_IWGRP && is_group_of_service(s, st.st_gid))) {
			json_t *list = has_files_of_service(s, entry->fts_path) ? ret->used
										: ret->writable;

			if (json_array_size(list) < FINDINGS_MAX)
				strings_append(list, path);
			(void)fts_set(walk, entry, FTS_SKIP);
		}
	}
	if (walk)
		(void)fts_close(walk);
}

/* ---- processes ---- */

/* `link` is in /proc/PID/fd or /proc/PID/map_files, where its mode shows how the file is open. */
static void add_if_written(struct search *s, const char *link)
{
	char path[PATH_MAX] = "";
	struct stat st;

	if (lstat(link, &st) < 0 || !(st.st_mode & S_IWUSR) || stat(link, &st) < 0 ||
	    !S_ISREG(st.st_mode) || st.st_nlink == 0 || readlink(link, path, sizeof path - 1) < 0 ||
	    *path != '/' || !may_be_data(s, path) || cannot_stay_behind(s, link))
		return;
	record_file(s, path);
}

static void add_from_process(struct search *s, pid_t pid)
{
	_cleanup_(globfree) glob_t links = {0};
	_cleanup_free_ char *status = NULL;
	char path[64];
	size_t n;

	(void)snprintf(path, sizeof path, "/proc/%d/status", pid);
	if (file_load(path, 4096, &status, &n, NULL) >= 0 && strstr(status, "\nUid:"))
		add_account(s, (uid_t)strtoul(strstr(status, "\nUid:") + 5, NULL, 10));
	(void)snprintf(path, sizeof path, "/proc/%d/cwd", pid);
	add_if_owned(s, path);
	(void)snprintf(path, sizeof path, "/proc/%d/{fd,map_files}/*", pid);
	(void)glob(path, GLOB_BRACE | GLOB_NOSORT, NULL, &links);
	for (size_t i = 0; i < links.gl_pathc; i++)
		add_if_written(s, links.gl_pathv[i]);
}

/* ---- the unit and its package ---- */

static void add_from_setting(struct search *s, const char *unit, const char *setting,
			     const char *prefix)
{
	json_auto_t *list = unit_get_list(unit, SERVICE_INTERFACE, setting);
	char path[PATH_MAX];
	const char *text;

	each_string (text, list) {
		(void)snprintf(path, sizeof path, "%s%s", prefix, text + strspn(text, "-+"));
		/* systemd creates a state directory at the first start. */
		if (*prefix && access(path, F_OK) < 0 && may_be_data(s, path) &&
		    relate_to_disks(s, path) == APART)
			record_finding(s, path);
		add_path(s, path, GUESSED);
	}
}

static void add_from_unit(struct search *s, const char *unit)
{
	const char *user = unit_get_string(unit, SERVICE_INTERFACE, "User");
	const struct passwd *account = *user ? getpwnam(user) : NULL;
	const char *directory = unit_get_string(unit, SERVICE_INTERFACE, "WorkingDirectory");
	char pattern[PATH_MAX];

	if (account)
		add_account(s, account->pw_uid);
	else if (!*user && !unit_is_running(unit))
		s->runs_as_root = true;
	add_if_owned(s, directory + strspn(directory, "!"));
	add_from_setting(s, unit, "StateDirectory", "/var/lib/");
	add_from_setting(s, unit, "ReadWritePaths", "");
	(void)snprintf(pattern, sizeof pattern, STATE_DIRECTORIES "/%.*s", (int)strcspn(unit, "@."),
		       unit);
	add_paths(s, pattern, GUESSED);
}

/* Runs a shell command for the unit's file. Returns its output, which the caller frees, or NULL. */
static char *query_package(const char *unit, const char *script)
{
	const char *source = unit_get_string(unit, UNIT_INTERFACE, "SourcePath");
	const char *file = *source ? source : unit_get_string(unit, UNIT_INTERFACE, "FragmentPath");
	json_auto_t *command = json_pack("[s, s, s, s, s]", "/bin/sh", "-c", script, "sh", file);
	_cleanup_free_ char *output = NULL;

	if (!command || !*file || config_path_is_within(file, "/etc/systemd") ||
	    !application_run(command, "nobody", COMMAND_TIMEOUT_US, false, &output))
		return NULL;
	return TAKE_PTR(output);
}

static void add_from_package(struct search *s, const char *unit)
{
	static const char *const state[] = {"/var/lib/*", "/var/spool/*", "/var/opt/*", "/srv/*",
					    NULL};
	static const char *const common[] = {"/var/lib/misc", "/var/lib/systemd", NULL};
	_cleanup_free_ char *output = query_package(unit, LIST_PACKAGE);
	const char *line;

	for (char *rest = output; (line = strsep(&rest, "\n"));)
		if (application_matches_any(line, state) && !application_matches_any(line, common))
			add_path(s, line, GUESSED);
}

static bool only_root_can_write(const struct stat *st)
{
	return st->st_uid == 0 && !(st->st_mode & (S_IWGRP | S_IWOTH));
}

/* Returns whether the directory has files, all of which belong to root and occur in `script`. */
static bool has_only_generated_files(const char *directory, const char *script)
{
	_cleanup_(globfree) glob_t files = {0};
	struct stat st;

	if (!strstr(script, directory) || lstat(directory, &st) < 0 || !only_root_can_write(&st) ||
	    glob(message_format("%s/{*,.[!.]*}", directory), GLOB_BRACE, NULL, &files) != 0)
		return false;
	for (size_t i = 0; i < files.gl_pathc; i++)
		if (lstat(files.gl_pathv[i], &st) < 0 || !S_ISREG(st.st_mode) ||
		    !only_root_can_write(&st) || !strstr(script, strrchr(files.gl_pathv[i], '/')))
			return false;
	return true;
}

/* The package writes such files on each node, and a service without root cannot change them. */
static void drop_generated_directories(struct search *s, const char *unit)
{
	_cleanup_free_ char *script = NULL;

	if (s->n_uids && !s->runs_as_root && json_array_size(s->found))
		script = query_package(unit, SHOW_PACKAGE_SCRIPT);
	for (size_t i = json_array_size(s->found); script && i-- > 0;)
		if (has_only_generated_files(strings_get(s->found, i), script))
			(void)json_array_remove(s->found, i);
}

/* ---- containers ---- */

static void add_from_mount(struct search *s, const struct container_mount *mount)
{
	struct stat st;

	if (!mount->writable)
		return;
	if (strspn(mount->name, "0123456789abcdef") == ANONYMOUS_NAME_LENGTH)
		record_finding(s,
			       message_format("the anonymous volume on %s (give it a name first)",
					      mount->destination));
	else if (stat(mount->source, &st) == 0 && (S_ISDIR(st.st_mode) || S_ISREG(st.st_mode)))
		add_path(s, mount->source, strcmp(mount->type, "volume") == 0 ? CERTAIN : GUESSED);
}

static void add_from_containers(struct search *s, const char *unit)
{
	struct container_list containers;

	if (!container_find_all(unit, &containers))
		record_finding(s, "any volumes (the container engine has not answered)");
	each_item (container, containers)
		each_item (mount, container->mounts)
			add_from_mount(s, mount);
}

struct data_report application_find_data(const char *unit, const struct profile *profile,
					 const struct data_request *request)
{
	json_auto_t *exempt = check_alloc(json_array()), *pids = unit_list_processes(unit);
	struct search s = {.profile = profile,
			   .exempt = exempt,
			   .found = message_keep(json_array()),
			   .keeps_links = request->keep_links};
	struct data_report report = {.data = s.found, .restart_policy = ""};

	strings_add_all(exempt, request->mount_points);
	strings_add_all(exempt, request->local_directories);
	add_from_profile(&s);
	/* The open files of such a unit are the engine's own, or have paths inside a container. */
	if (container_is_engine_unit(unit)) {
		add_from_containers(&s, unit);
	} else {
		add_from_unit(&s, unit);
		if (!profile->present)
			add_from_package(&s, unit);
		for (size_t i = 0; i < json_array_size(pids); i++)
			add_from_process(&s, (pid_t)json_integer_value(json_array_get(pids, i)));
		add_from_accounts(&s);
		if (!profile->present)
			drop_generated_directories(&s, unit);
	}
	report.runs_as_root = s.runs_as_root;
	list_writable_directories(&s, &report);
	return report;
}
