/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_FILE_H
#define HF_UTIL_FILE_H

/* Whole files, by programs that may wait for a disk. */

#include "util/cleanup.h"

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Fills `data` as far as the file goes. The number of bytes, or -errno. */
_must_check_ ssize_t file_read(int fd, char *data, size_t size);
/*
 * Reads on to the end, but `max` bytes at most: ask for one more than is allowed to see that it is
 * too much. *ret_text is allocated, with a NUL behind its *ret_n bytes. -errno, -ENOMEM.
 */
_must_check_ int file_read_all(int fd, size_t max, char **ret_text, size_t *ret_n);
/* As file_read_all(), by a name. -EISDIR. Of a FIFO it takes what is there, and does not wait for
 * more. `ret_mode` may be NULL. */
_must_check_ int file_load(const char *path, size_t max, char **ret_text, size_t *ret_n,
			   mode_t *ret_mode);
/* As file_load(), for a file that a user has named on a command line. It may be a pipe or a FIFO,
 * and this blocks until the writer closes it. Daemons must not call it. */
_must_check_ int file_load_input(const char *path, size_t max, char **ret_text, size_t *ret_n,
				 mode_t *ret_mode);
/* The first line of a small file, as of /proc and /sys, without its end. False: there is none, and
 * `ret` is as it was. */
bool file_read_line(const char *path, char *ret, size_t size);
/* -errno: an unknown part of it was written. */
_must_check_ int file_write_all(int fd, const void *data, size_t n);
/*
 * A new file in memory with this content, to be read from its start by a process that gets the
 * descriptor; `name` is shown in /proc. -errno.
 */
_must_check_ int file_create_memfd(const char *name, const void *data, size_t n);
/* Makes the entry of `path` in its folder survive a power loss. -errno. */
_must_check_ int file_sync_parent_dir(const char *path);

/*
 * Puts a text in the place of a file: nobody ever sees half a file, or misses one that was there.
 * The new one has mode and owner of the former one, which keeps the name `previous` (NULL: it
 * goes). -errno.
 */
_must_check_ int file_write_atomic(const char *path, const char *text, size_t n, const char *previous);
/* The same behind a symbolic link; the former one stays as PATH.previous. */
_must_check_ int file_replace_with_backup(const char *path, const char *text, size_t n);

/* Descriptors that go along with a message of a local socket. */
struct passed_fds {
	unsigned int n;
	int fd[3];
};
/* Never waits. The descriptors stay ours, too. -errno. */
_must_check_ int file_send_with_fds(int socket, const void *data, size_t n, struct passed_fds fds);
/* As recv(2), with errno. What is in *ret is the caller's to close. */
_must_check_ ssize_t file_receive_with_fds(int socket, void *data, size_t size, int flags,
				  struct passed_fds *ret);

/* For the start of a program: descriptors 0 to 2 must be open, or a socket would get their number.
 * -errno. */
_must_check_ int file_ensure_stdio_open(void);

#endif
