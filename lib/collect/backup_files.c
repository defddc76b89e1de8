/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Selects and reads the files of this node that belong in a backup (BK3). */
#include "lib/collect/internal.h"

#include "include/config_key.h"
#include "include/config_refs.h"
#include "include/status.h"
#include "lib/util/file.h"
#include "lib/util/hex.h"
#include "lib/util/secret.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <fts.h>
#include <grp.h>
#include <libgen.h>
#include <pwd.h>
#include <string.h>

struct selection {
	const struct collector *collector;
	const struct config *config;
	json_t *seen; /* The set of paths already handled, stored as JSON object keys. */
};

bool collect_path_is_within(const char *path, const char *directory)
{
	size_t n = strlen(directory);

	while (n > 0 && directory[n - 1] == '/')
		n--;
	return *directory && strncmp(path, directory, n) == 0 && (!path[n] || path[n] == '/');
}

json_t *collect_encode_bytes(const char *data, size_t n)
{
	_cleanup_free_ char *digits = require_memory(calloc(2 * n + 1, 1));

	hex_encode(data, n, digits);
	return require_memory(json_string(digits));
}

static bool is_first_visit(struct selection *s, const char *path)
{
	if (json_object_get(s->seen, path))
		return false;
	(void)json_object_set_new_nocheck(s->seen, path, json_true());
	return true;
}

static void emit_omission(struct selection *s, const char *path, const char *reason)
{
	s->collector->emit(
		require_memory(json_pack("{s:o, s:s}", "path", status_string_to_json(path),
					 "omitted", reason)),
		s->collector->userdata);
}

/*
 * Returns the mode with which to restore a file. A restore creates world-readable directories, so
 * any restriction that the parent directories impose now is applied to the file itself.
 */
static mode_t restrict_mode_by_parents(const char *path, const struct stat *file)
{
	_cleanup_free_ char *resolved = realpath(path, NULL);
	mode_t mode = file->st_mode & 0755;
	struct stat st;

	for (char *at = resolved; at && strcmp(at = dirname(at), "/") != 0;)
		if (stat(at, &st) == 0 && !(st.st_mode & S_IXOTH))
			mode &= st.st_gid == file->st_gid && st.st_mode & S_IXGRP ? 0750 : 0700;
	return mode;
}

static void emit_file(struct selection *s, const char *path, const struct stat *st)
{
	const struct passwd *user = getpwuid(st->st_uid);
	const struct group *group = getgrgid(st->st_gid);
	_cleanup_free_ char *data = NULL;
	size_t n;
	int r = file_load(path, BACKUP_FILE_MAX + 1, &data, &n, NULL);

	if (r < 0 || n > BACKUP_FILE_MAX) {
		emit_omission(s, path, r < 0 ? strerror(-r) : "it is larger than 1 MiB");
		return;
	}
	s->collector->emit(require_memory(json_pack("{s:s, s:i, s:s, s:s, s:o}", "path", path,
						    "mode", (int)restrict_mode_by_parents(path, st),
						    "user", user ? user->pw_name : "root", "group",
						    group ? group->gr_name : "root", "data",
						    collect_encode_bytes(data, n))),
			   s->collector->userdata);
}

/*
 * Returns whether the path is on a file system that the cluster mounts. Such files are application
 * data and are not backed up; a restored copy would be hidden by the next mount.
 */
static bool is_on_cluster_disk(const struct config *config, const char *path)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const char *mount_point = config_get_mount_point(&config->resources[i]);

		if (mount_point && collect_path_is_within(path, mount_point))
			return true;
	}
	return false;
}

static void add_file(struct selection *s, const char *path)
{
	_cleanup_free_ char *copy = require_memory(strdup(path));
	char errmsg[SECRET_ERRMSG_SIZE];
	struct stat st;

	if (is_on_cluster_disk(s->config, path) || !is_first_visit(s, path))
		return;
	if (!utf8_is_printable(path) || strstr(path, "/../"))
		emit_omission(s, path, "its path contains \"..\" or unprintable characters");
	else if (stat(path, &st) < 0)
		emit_omission(s, path, strerror(errno));
	else if (!S_ISREG(st.st_mode))
		emit_omission(s, path, "it is not a regular file");
	else if (secret_check_dir_perms(dirname(copy), errmsg) < 0)
		emit_omission(s, path, "users other than root can modify its directory");
	else
		emit_file(s, path, &st);
}

static void add_directory(struct selection *s, const char *path)
{
	_cleanup_free_ char *root = require_memory(strdup(path));
	FTS *tree = require_memory(
		fts_open((char *[]){root, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL));

	for (const FTSENT *entry; (entry = fts_read(tree));)
		/*
		 * Skip the configuration file and its older versions, because the backup contains
		 * the active configuration instead.
		 */
		if (entry->fts_level > 0 && entry->fts_info != FTS_D && entry->fts_info != FTS_DP &&
		    strncmp(entry->fts_path, CONFIG_PATH, strlen(CONFIG_PATH)) != 0)
			add_file(s, entry->fts_path);
	(void)fts_close(tree);
}

static bool belongs_to_distribution(const char *path)
{
	static const char *const directories[] = {"/usr", "/bin", "/sbin", "/lib", "/etc/init.d"};

	for (size_t i = 0; i < sizeof directories / sizeof *directories; i++)
		if (collect_path_is_within(path, directories[i]))
			return !collect_path_is_within(path, "/usr/local");
	return false;
}

static bool is_script(const char *path)
{
	char line[8] = "";
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_size > 0 &&
	       file_read_line(path, line, sizeof line) && strncmp(line, "#!", 2) == 0;
}

static void add_reference(enum config_ref kind, const char *value, void *userdata)
{
	struct selection *s = userdata;
	bool is_file = kind == CONFIG_REF_SECRET_FILE || kind == CONFIG_REF_PUBLIC_FILE;

	if (*value != '/' || is_on_cluster_disk(s->config, value) ||
	    (kind != CONFIG_REF_SECRET_FILE && belongs_to_distribution(value)))
		return;
	if (is_file || is_script(value))
		add_file(s, value);
	else if (kind == CONFIG_REF_PROGRAM && access(value, F_OK) == 0 && is_first_visit(s, value))
		emit_omission(s, value, "it is not a script");
}

void collect_backup_files(const struct collector *c, const struct config *config)
{
	struct selection s = {c, config, require_memory(json_object())};

	add_directory(&s, CONFIG_DIRECTORY);
	add_directory(&s, config->script_directory);
	config_visit_refs(config, add_reference, &s);
	json_decref(s.seen);
}
