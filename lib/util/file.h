/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_FILE_H
#define HF_LIB_UTIL_FILE_H

/* Whole-file I/O, for processes that may block on a disk, and passing of file descriptors. */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Reads until `data` is full or the file ends. Returns the number of bytes read, or -errno. */
_must_check_ ssize_t file_read(int fd, char *data, size_t size);
/*
 * Reads to the end of the file, but at most `max` bytes. To detect an oversized file, pass one more
 * than the limit. The caller frees *ret_text, which holds *ret_n bytes and a terminating NUL.
 * Returns 0 or -errno.
 */
_must_check_ int file_read_all(int fd, size_t max, char **ret_text, size_t *ret_n);
/*
 * Like file_read_all(), but opens `path`. Returns -EISDIR for a directory. From a FIFO it reads the
 * available data and does not wait for more. `ret_mode` may be NULL.
 */
_must_check_ int file_load(const char *path, size_t max, char **ret_text, size_t *ret_n,
			   mode_t *ret_mode);
/*
 * Like file_load(), but for a file that a user has named on a command line. If the file is a pipe
 * or a FIFO, the function blocks until the writer closes its end. Daemons must therefore not call
 * this function.
 */
_must_check_ int file_load_input(const char *path, size_t max, char **ret_text, size_t *ret_n,
				 mode_t *ret_mode);
/*
 * Reads the first line of a small file, such as one in /proc or /sys, without the newline. Returns
 * false and leaves `ret` unchanged if nothing can be read.
 */
bool file_read_line(const char *path, char *ret, size_t size);
/*
 * Writes all `n` bytes. Returns 0 or -errno. After an error, some of the data may have been
 * written.
 */
_must_check_ int file_write_all(int fd, const void *data, size_t n);
/*
 * Creates a memfd with the given content, positioned at its start, for passing to another process.
 * `name` appears in /proc. Returns the descriptor or -errno.
 */
_must_check_ int file_create_memfd(const char *name, const void *data, size_t n);
/*
 * Syncs the directory that contains `path`, so that the file's directory entry survives a power
 * loss. Returns 0 or -errno.
 */
_must_check_ int file_sync_parent_dir(const char *path);

/*
 * Atomically replaces the content of a file: a reader never sees a partial or missing file. The new
 * file inherits the mode and owner of the old file. If `previous` is not NULL, the old file is kept
 * under that name. Returns 0 or -errno.
 */
_must_check_ int file_write_atomic(const char *path, const char *text, size_t n,
				   const char *previous);
/* Like file_write_atomic(), but follows a symbolic link and keeps the old file as PATH.previous. */
_must_check_ int file_replace_with_backup(const char *path, const char *text, size_t n);

/* File descriptors that accompany a message on a Unix socket (SCM_RIGHTS). */
struct passed_fds {
	unsigned int n;
	int fd[3];
};
/*
 * Sends a message with descriptors, without blocking. The caller keeps its descriptors. Returns 0
 * or -errno.
 */
_must_check_ int file_send_with_fds(int socket, const void *data, size_t n, struct passed_fds fds);
/*
 * Receives a message with descriptors. Returns and sets errno like recv(2). The caller must close
 * the descriptors in *ret.
 */
_must_check_ ssize_t file_receive_with_fds(int socket, void *data, size_t size, int flags,
					   struct passed_fds *ret);

/*
 * Opens /dev/null in place of any closed standard descriptor (0 to 2), so that a socket opened
 * later cannot be mistaken for a standard descriptor. Call this function at program start. Returns
 * 0 or -errno.
 */
_must_check_ int file_ensure_stdio_open(void);

#endif
