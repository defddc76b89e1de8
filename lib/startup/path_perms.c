/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks that only root can modify the files and directories that the daemon trusts. */
#include "lib/startup/path_perms.h"

#include "lib/util/log.h"
#include "lib/util/secret.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/*
 * Creates the directory if it is missing, but not its parents. The systemd unit or the package
 * normally creates it, so this matters only for a daemon that is started by hand.
 */
static int make_directory(const char *path, mode_t mode)
{
	if (mkdir(path, mode) < 0 && errno != EEXIST) {
		int r = -errno;

		log_err("cannot create the directory %s: %s", path, strerror(-r));
		return r;
	}
	return 0;
}

/*
 * Logs `errmsg` and returns -EPERM if the result `r` of a permission check says that the path is
 * unsafe. Returns 0 for other errors: a path that cannot be inspected fails later, where it is
 * used, with a better message.
 */
static int fail_if_path_unsafe(int r, const char *label, const char *errmsg)
{
	if (r != -EINVAL)
		return 0;
	log_err("%s: %s", label, errmsg);
	return -EPERM;
}

static int check_directory_permissions(const char *label, const char *path)
{
	char errmsg[SECRET_ERRMSG_SIZE];

	return fail_if_path_unsafe(secret_check_dir_perms(path, errmsg), label, errmsg);
}

static int check_file_permissions(const char *label, const char *path)
{
	char real[PATH_MAX], errmsg[SECRET_ERRMSG_SIZE];

	/*
	 * Relative paths are not checked, because they occur only when an administrator runs the
	 * daemon by hand for testing.
	 */
	return path[0] == '/'
		       ? fail_if_path_unsafe(secret_check_path_perms(path, false, real, errmsg),
					     label, errmsg)
		       : 0;
}

static int check_socket_directory(const char *path)
{
	char directory[PATH_MAX];
	char *slash;

	(void)snprintf(directory, sizeof directory, "%s", path);
	slash = strrchr(directory, '/');
	if (!slash || slash == directory)
		return 0;
	*slash = '\0';
	return check_directory_permissions("socket directory", directory);
}

int path_perms_check_all(const struct config *config, const char *path)
{
	int r;

	r = make_directory(config->state_directory, 0750);
	if (r >= 0)
		r = make_directory(config->run_directory, 0755);
	if (r >= 0)
		r = check_file_permissions("configuration", path);
	if (r >= 0)
		r = check_file_permissions("key_file", config->key_file);
	if (r >= 0)
		r = check_directory_permissions("state_directory", config->state_directory);
	if (r >= 0)
		r = check_directory_permissions("run_directory", config->run_directory);
	if (r >= 0)
		r = check_socket_directory(config->socket_path);
	return r;
}
