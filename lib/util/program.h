/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_PROGRAM_H
#define HF_LIB_UTIL_PROGRAM_H

/* Locating and running Holdfast's own executables, and finding the process that has a file open. */

#include "lib/util/cleanup.h"

#include <limits.h>
#include <stdbool.h>

/*
 * Finds one of Holdfast's executables: next to the running executable in a build tree, and
 * otherwise where `make install` puts it. Returns 0, -ENOENT, -EACCES if this user may not reach or
 * execute the file, or another -errno.
 */
_must_check_ int program_find_executable(const char *name, char ret[PATH_MAX]);

/*
 * Runs argv[0] with the given standard input, output and error (-1 inherits ours) and no other
 * descriptor, and waits for it. Returns its exit status, EXIT_FAILURE if a signal killed it, or
 * -errno. -ECHILD means that the program ran, but its status was lost because the caller ignores
 * SIGCHLD.
 */
_must_check_ int program_run_and_wait(char *const argv[], int in, int out, int error);

enum { PROGRAM_REASON_SIZE = PATH_MAX + 100 };
/*
 * Describes an error returned by program_find_executable() or program_run_and_wait(). For EACCES,
 * the text names the directory that this user may not enter. Returns `ret`.
 */
const char *program_strerror(int error, char ret[PROGRAM_REASON_SIZE]);

/*
 * Returns true if the link `name` in the directory /proc/PID/fd, which points to `target`, is the
 * file being searched for.
 */
typedef bool program_match_fn(const char *target, int dir_fd, const char *name,
			      const void *userdata);
#define PROGRAM_NAME_SIZE 16
/*
 * Scans all processes and returns the first that has a matching file open, or 0 if none is visible.
 * Stores the process name in `ret` if it can be read.
 */
pid_t program_find_file_holder(program_match_fn *match, const void *userdata,
			       char ret[PROGRAM_NAME_SIZE]);

#endif
