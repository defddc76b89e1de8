/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/machine/places.h"

#include "util/log.h"
#include "util/secret.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* The directories are made by the unit or the package; a lone run makes the last one itself. */
static int make_directory(const char *path, mode_t mode)
{
	if (mkdir(path, mode) < 0 && errno != EEXIST) {
		int r = -errno;

		log_err("cannot make the directory %s: %s", path, strerror(-r));
		return r;
	}
	return 0;
}

/* What cannot be looked at fails where it is used, with a better word. */
static int judge(int r, const char *what, const char *why)
{
	if (r != -EINVAL)
		return 0;
	log_err("%s: %s", what, why);
	return -EPERM;
}

static int check_folder(const char *what, const char *path)
{
	char why[SECRET_WHY];

	return judge(secret_folder_check(path, why), what, why);
}

static int check_file(const char *what, const char *path)
{
	char real[PATH_MAX], why[SECRET_WHY];

	/* A relative one is of a person who tries something. */
	return path[0] == '/' ? judge(secret_path_check(path, false, real, why), what, why) : 0;
}

static int check_socket(const char *path)
{
	char folder[PATH_MAX];
	char *slash;

	(void)snprintf(folder, sizeof folder, "%s", path);
	slash = strrchr(folder, '/');
	if (!slash || slash == folder)
		return 0;
	*slash = '\0';
	return check_folder("folder of the socket", folder);
}

int places_check(const struct config *config, const char *path)
{
	int r;

	r = make_directory(config->state_directory, 0750);
	if (r >= 0)
		r = make_directory(config->run_directory, 0755);
	if (r >= 0)
		r = check_file("configuration", path);
	if (r >= 0)
		r = check_file("key_file", config->key_file);
	if (r >= 0)
		r = check_folder("state_directory", config->state_directory);
	if (r >= 0)
		r = check_folder("run_directory", config->run_directory);
	if (r >= 0)
		r = check_socket(config->socket_path);
	return r;
}
