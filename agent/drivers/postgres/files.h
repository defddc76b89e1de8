/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_POSTGRES_FILES_H
#define HF_AGENT_DRIVERS_POSTGRES_FILES_H

/* File operations on data directories. Unless stated otherwise, they return 0 or -errno. */

#include "lib/util/cleanup.h"

#include <glob.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#define _cleanup_glob_ __attribute__((cleanup(globfree)))

/* Formats a path and returns `ret`. A path that is too long becomes "", which names no file. */
__attribute__((format(printf, 2, 3))) char *pg_files_format(char ret[static PATH_MAX],
							    const char *format, ...);
/* A formatted path that is valid until the end of the enclosing block. */
#define PG_PATH(...) pg_files_format((char[PATH_MAX]){0}, __VA_ARGS__)

bool pg_files_exist(const char *path);
/*
 * Adds to `list`, which is initially zeroed, the sorted paths that consist of the literal `prefix`
 * followed by a match of `pattern`.
 */
void pg_files_list(glob_t *list, const char *prefix, const char *pattern);
/* Creates a private directory durably, unless it exists. */
int pg_files_make_directory(const char *path);
/* Replaces a file atomically and durably. The file is group-readable if its directory is. */
int pg_files_store(const char *path, const char *data, size_t n);
/* Copies a file through memory, with the guarantees of pg_files_store(). */
int pg_files_copy(const char *from, const char *to);
/* Returns whether `path` is a mount point. Bind mounts count too. */
bool pg_files_is_mount_point(const char *path);
/*
 * Removes the contents of a directory, if it exists. It follows no symbolic link below `path`, and
 * returns -EXDEV instead of entering another mount.
 */
int pg_files_empty_directory(const char *path);

/* The position of a WAL segment. */
struct wal_segment {
	uint32_t timeline;
	uint64_t lsn; /* LSN of the segment's first byte */
};
#define WAL_NAME_SIZE 25
/* Parses the name of a segment of `size` bytes. Returns false for the name of any other file. */
bool pg_files_parse_segment(const char *name, uint64_t size, struct wal_segment *ret);
void pg_files_format_segment(struct wal_segment segment, uint64_t size,
			     char ret[static WAL_NAME_SIZE]);

#endif
