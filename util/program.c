/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "util/program.h"

#include "util/file.h"
#include "util/parse.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

int program_find(const char *name, char ret[PATH_MAX])
{
	static const char *const places[] = {"", "../libexec/holdfast/", "../bin/"};
	char self[PATH_MAX] = "", path[PATH_MAX];
	int r = -ENOENT;
	char *slash;

	if (readlink("/proc/self/exe", self, sizeof self - 1) < 0)
		return -errno;
	slash = strrchr(self, '/');
	if (!slash)
		return -ENOENT;
	slash[1] = '\0';
	for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
		if (snprintf(path, sizeof path, "%s%s%s", self, places[i], name) >=
		    (int)sizeof path)
			continue;
		if (faccessat(AT_FDCWD, path, X_OK, AT_EACCESS) == 0) {
			memcpy(ret, path, PATH_MAX);
			return 0;
		}
		if (errno == EACCES)
			r = -EACCES;
	}
	return r;
}

const char *program_reason(int error, char ret[PROGRAM_REASON_SIZE])
{
	char self[PATH_MAX] = "";

	(void)snprintf(ret, PROGRAM_REASON_SIZE, "%s", strerror(abs(error)));
	if (abs(error) != EACCES || readlink("/proc/self/exe", self, sizeof self - 1) < 0)
		return ret;
	for (char *p = self + 1; (p = strchr(p, '/')) != NULL; p++) {
		*p = '\0';
		if (faccessat(AT_FDCWD, self, X_OK, AT_EACCESS) < 0 && errno == EACCES) {
			(void)snprintf(ret, PROGRAM_REASON_SIZE,
				       "this user may not enter the folder %s", self);
			break;
		}
		*p = '/';
	}
	return ret;
}

/* 0 or an error number, like what it calls. */
static int set_files(posix_spawn_file_actions_t *files, int in, int out, int error)
{
	int r = posix_spawn_file_actions_adddup2(files, in, STDIN_FILENO);

	if (r == 0)
		r = posix_spawn_file_actions_adddup2(files, out, STDOUT_FILENO);
	if (r == 0 && error >= 0)
		r = posix_spawn_file_actions_adddup2(files, error, STDERR_FILENO);
	return r == 0 ? posix_spawn_file_actions_addclosefrom_np(files, 3) : r;
}

int program_complete(char *const argv[], int in, int out, int error)
{
	posix_spawn_file_actions_t files;
	char path[PATH_MAX];
	int r = program_find(argv[0], path), status = 0;
	pid_t pid = -1;

	if (r < 0)
		return r;
	r = posix_spawn_file_actions_init(&files);
	if (r != 0)
		return -r;
	r = set_files(&files, in, out, error);
	if (r == 0)
		r = posix_spawn(&pid, path, &files, NULL, argv, environ);
	(void)posix_spawn_file_actions_destroy(&files);
	if (r != 0)
		return -r;
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE;
}

/* ---- programs of others ---- */

static bool holds(pid_t pid, program_match_fn *is_it, const void *what)
{
	char path[32], target[PATH_MAX];
	const struct dirent *entry;
	bool found = false;
	DIR *fds;

	(void)snprintf(path, sizeof path, "/proc/%d/fd", (int)pid);
	fds = opendir(path);
	if (!fds)
		return false;
	while (!found && (entry = readdir(fds))) {
		ssize_t n = readlinkat(dirfd(fds), entry->d_name, target, sizeof target - 1);

		target[n > 0 ? n : 0] = '\0';
		found = n > 0 && is_it(target, dirfd(fds), entry->d_name, what);
	}
	(void)closedir(fds);
	return found;
}

pid_t program_find_holder(program_match_fn *is_it, const void *what, char ret[PROGRAM_NAME_SIZE])
{
	DIR *proc = opendir("/proc");
	const struct dirent *entry;
	bool found = false;
	uint64_t pid = 0;
	char path[32];

	if (!proc)
		return 0;
	while (!found && (entry = readdir(proc)))
		found = parse_u64(entry->d_name, 1, INT_MAX, &pid) >= 0 &&
			holds((pid_t)pid, is_it, what);
	(void)closedir(proc);
	if (!found)
		return 0;
	(void)snprintf(path, sizeof path, "/proc/%d/comm", (int)pid);
	(void)file_line(path, ret, PROGRAM_NAME_SIZE);
	for (char *s = ret; *s; s++) /* the user of the process chooses this name */
		if (*s < ' ' || *s > '~')
			*s = '?';
	return (pid_t)pid;
}
