/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Locating and running Holdfast's own executables, and finding the process that has a file open. */
#include "lib/util/program.h"

#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int program_find_executable(const char *name, char ret[PATH_MAX])
{
	static const char *const dirs[] = {"", "../libexec/holdfast/", "../bin/", "../../bin/"};
	char self[PATH_MAX] = "", path[PATH_MAX];
	int r = -ENOENT;
	char *slash;

	if (readlink("/proc/self/exe", self, sizeof self - 1) < 0)
		return -errno;
	slash = strrchr(self, '/');
	if (!slash)
		return -ENOENT;
	slash[1] = '\0';
	for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++) {
		if (snprintf(path, sizeof path, "%s%s%s", self, dirs[i], name) >= (int)sizeof path)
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

/* ---- other processes ---- */

static bool process_has_file_open(pid_t pid, program_match_fn *match, const void *userdata)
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
		found = n > 0 && match(target, dirfd(fds), entry->d_name, userdata);
	}
	(void)closedir(fds);
	return found;
}

pid_t program_find_file_holder(program_match_fn *match, const void *userdata,
			       char ret[PROGRAM_NAME_SIZE])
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
			process_has_file_open((pid_t)pid, match, userdata);
	(void)closedir(proc);
	if (!found)
		return 0;
	(void)snprintf(path, sizeof path, "/proc/%d/comm", (int)pid);
	(void)file_read_line(path, ret, PROGRAM_NAME_SIZE);
	/*
	 * Replace unprintable characters, because the owner of a process can set its name to
	 * anything.
	 */
	for (char *s = ret; *s; s++)
		if (*s < ' ' || *s > '~')
			*s = '?';
	return (pid_t)pid;
}
