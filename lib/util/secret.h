/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_SECRET_H
#define HF_LIB_UTIL_SECRET_H

/* Support for processes that hold passwords: no core dumps, wiped memory and root-only files. */

#include "lib/util/cleanup.h"

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

/*
 * Disables core dumps for this process and its children, prevents users other than root from
 * inspecting it, and makes free() overwrite memory.
 */
void secret_harden_process(void);

/*
 * Memory that is locked, excluded from core dumps, not shared with children, and wiped when it is
 * released.
 */
struct secret_arena {
	char *data;
	size_t size;
	size_t used;
};
_must_check_ int secret_arena_open(struct secret_arena *arena, size_t size);
void secret_arena_close(struct secret_arena *arena);

#define SECRET_ERRMSG_SIZE 640

/*
 * Verifies that only root can modify `path`: the file and all its parent directories must belong to
 * root and must not be writable by others. If `secret` is set, the file must not be readable by
 * others either. On success, it returns 0 and stores the resolved path. On failure, it returns
 * -EINVAL, or the -errno of a failed lookup, with a message that includes the command to fix the
 * problem.
 */
_must_check_ int secret_check_path_perms(const char *path, bool secret, char ret_path[PATH_MAX],
					 char errmsg[SECRET_ERRMSG_SIZE]);

/* Like secret_check_path_perms(), but for a directory. */
_must_check_ int secret_check_dir_perms(const char *path, char errmsg[SECRET_ERRMSG_SIZE]);

#define SECRET_SIZE 514 /* Room for a secret of 512 bytes, a newline and a NUL. */

/*
 * Reduces the `n` bytes of `text`, which a NUL follows, to the secret in their first line: without
 * a byte order mark and a line end. The rest is wiped. Returns the length, or -EINVAL if the line
 * has a NUL byte.
 */
_must_check_ int secret_keep_first_line(char *text, size_t n);

/*
 * Reads a secret from the first line of a file that only root may read or modify. The rest of
 * `value` is wiped, as is the whole buffer on failure. The errors are the same as for
 * secret_check_path_perms().
 */
_must_check_ int secret_read_file(const char *path, char value[SECRET_SIZE],
				  char errmsg[SECRET_ERRMSG_SIZE]);

#endif
