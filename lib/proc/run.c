/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs a system command found through PATH and waits for it. This is a separate file so that unit
 * tests can link a fake instead.
 */
#include "include/proc.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ARGUMENTS_MAX 40

bool proc_find_in_path(const char *name, char ret[static PATH_MAX])
{
	const char *dirs = getenv("PATH");

	while (dirs && *dirs) {
		size_t n = strcspn(dirs, ":");

		(void)snprintf(ret, PATH_MAX, "%.*s/%s", (int)n, dirs, name);
		if (n > 0 && access(ret, X_OK) == 0)
			return true;
		dirs += n + (dirs[n] == ':');
	}
	return false;
}

int proc_run_command(const struct proc_program *spec, struct proc_output *output)
{
	char path[PATH_MAX];
	char *argv[ARGUMENTS_MAX + 1] = {spec->entry ? spec->argv[0] : path};
	struct proc_program program = *spec;
	struct proc_result result;
	size_t n = 1;

	if (!spec->entry && !proc_find_in_path(spec->argv[0], path))
		return -ENOENT;
	for (; spec->argv[n]; n++) {
		if (n == ARGUMENTS_MAX)
			return -E2BIG;
		argv[n] = spec->argv[n];
	}
	program.argv = argv;
	program.env = environ;
	program.shares_process_group = program.dies_with_parent = true;
	result = proc_run_and_wait(&program, output);
	if (result.aborted)
		return -ETIME;
	return result.outcome == PROC_EXITED ? result.code : -EIO;
}
