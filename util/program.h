/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_PROGRAM_H
#define HF_UTIL_PROGRAM_H

/* Our own programs, and which program of others has something open. */

#include "util/cleanup.h"

#include <limits.h>
#include <stdbool.h>

/* Where a program is: beside the running program in a build tree, else where `make install` puts
 * it. -ENOENT; -EACCES: this user may not go there or not run it; -errno. */
_must_check_ int program_find_executable(const char *name, char ret[PATH_MAX]);

/* Runs argv[0] with these as its standard input, output and error (-1: ours), and no other
 * descriptor. Waits for its end: its exit status, EXIT_FAILURE if a signal ended it; -errno.
 * -ECHILD: the program ran, but its status is lost because the caller ignores SIGCHLD. */
_must_check_ int program_run_and_wait(char *const argv[], int in, int out, int error);

enum { PROGRAM_REASON_SIZE = PATH_MAX + 100 };
/* What such an error means, with the folder that this user may not enter. */
const char *program_strerror(int error, char ret[PROGRAM_REASON_SIZE]);

/* Whether the link `name` in `folder`, which is /proc/PID/fd, is what is looked for. */
typedef bool program_match_fn(const char *target, int dir_fd, const char *name, const void *userdata);
#define PROGRAM_NAME_SIZE 16
/* Looks at every process. The first one that has it open, and its name if that can be read; 0: none
 * that can be seen. */
pid_t program_find_file_holder(program_match_fn *match, const void *userdata, char ret[PROGRAM_NAME_SIZE]);

#endif
