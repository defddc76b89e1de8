/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A tool of the system, found by PATH and run to its end. Tests of callers replace this file. */
#include "include/proc.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ARGUMENTS 40 /* of proc_run() */

bool proc_find(const char *name, char ret[static PATH_MAX])
{
	const char *folders = getenv("PATH");

	while (folders && *folders) {
		size_t n = strcspn(folders, ":");

		(void)snprintf(ret, PATH_MAX, "%.*s/%s", (int)n, folders, name);
		if (n > 0 && access(ret, X_OK) == 0)
			return true;
		folders += n + (folders[n] == ':');
	}
	return false;
}

int proc_run(const struct proc_program *wanted, struct proc_output *output)
{
	char path[PATH_MAX];
	char *argv[ARGUMENTS + 1] = {wanted->here ? wanted->argv[0] : path};
	struct proc_program program = *wanted;
	struct proc_end end;
	size_t n = 1;

	if (!wanted->here && !proc_find(wanted->argv[0], path))
		return -ENOENT;
	for (; wanted->argv[n]; n++) {
		if (n == ARGUMENTS)
			return -E2BIG;
		argv[n] = wanted->argv[n];
	}
	program.argv = argv;
	program.env = environ;
	program.in_our_group = program.ends_with_us = true;
	end = proc_complete(&program, output);
	if (end.cut)
		return -ETIME;
	return end.how == PROC_EXITED ? end.code : -EIO;
}
