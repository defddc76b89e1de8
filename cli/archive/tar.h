/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_ARCHIVE_TAR_H
#define HF_CLI_ARCHIVE_TAR_H

/*
 * Archives in the POSIX ustar format with gzip compression, restricted to regular files. In memory,
 * an archive is a JSON object that maps each name to a string of arbitrary bytes.
 */

#include "lib/util/cleanup.h"

#include <jansson.h>

#define TAR_NAME_SIZE 100
#define TAR_READ_MAX  (64 * 1024 * 1024) /* the largest uncompressed archive, in bytes */

/*
 * Writes `files` with mode 0600, below `directory`. Does not close `fd`. Returns the uncompressed
 * size in bytes, or -errno.
 */
_must_check_ ssize_t tar_write(int fd, const char *directory, json_t *files);
/*
 * Parses an uncompressed archive from tar_write(), and returns its files without their directory.
 * The caller owns the result. Returns NULL and sets *ret_problem for any other input.
 */
json_t *tar_parse(const char *data, size_t n, const char **ret_problem);
/* Like tar_parse(), but reads and decompresses `fd`, and closes it. */
json_t *tar_read(int fd, const char **ret_problem);

#endif
