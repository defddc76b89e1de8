/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs Holdfast's own executables synchronously, for callers that may block. */
#include "lib/util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

const char *program_strerror(int error, char ret[PROGRAM_REASON_SIZE])
{
	char self[PATH_MAX] = "";

	(void)snprintf(ret, PROGRAM_REASON_SIZE, "%s", strerror(abs(error)));
	if (abs(error) != EACCES || readlink("/proc/self/exe", self, sizeof self - 1) < 0)
		return ret;
	for (char *p = self + 1; (p = strchr(p, '/')) != NULL; p++) {
		*p = '\0';
		if (faccessat(AT_FDCWD, self, X_OK, AT_EACCESS) < 0 && errno == EACCES) {
			(void)snprintf(ret, PROGRAM_REASON_SIZE,
				       "this user is not allowed to access the directory %s", self);
			break;
		}
		*p = '/';
	}
	return ret;
}

/*
 * Adds posix_spawn() file actions that redirect standard input, output and error, and close all
 * other descriptors. Returns 0 or a positive error number, like the posix_spawn functions.
 */
static int set_spawn_stdio(posix_spawn_file_actions_t *files, int in, int out, int error)
{
	int r = posix_spawn_file_actions_adddup2(files, in, STDIN_FILENO);

	if (r == 0)
		r = posix_spawn_file_actions_adddup2(files, out, STDOUT_FILENO);
	if (r == 0 && error >= 0)
		r = posix_spawn_file_actions_adddup2(files, error, STDERR_FILENO);
	return r == 0 ? posix_spawn_file_actions_addclosefrom_np(files, 3) : r;
}

int program_run_and_wait(char *const argv[], int in, int out, int error)
{
	posix_spawn_file_actions_t files;
	char path[PATH_MAX];
	int r = program_find_executable(argv[0], path), status = 0;
	pid_t pid = -1;

	if (r < 0)
		return r;
	r = posix_spawn_file_actions_init(&files);
	if (r != 0)
		return -r;
	r = set_spawn_stdio(&files, in, out, error);
	if (r == 0)
		r = posix_spawn(&pid, path, &files, NULL, argv, environ);
	(void)posix_spawn_file_actions_destroy(&files);
	if (r != 0)
		return -r;
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return -errno;
	return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE;
}
