/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_ARCHIVE_ARCHIVE_H
#define HF_CLI_ARCHIVE_ARCHIVE_H

/* Code shared by `holdfast report`, `backup` and `restore`. Errors end the process. */

#include "cli/archive/tar.h"
#include "cli/tool/tools.h"
#include "include/collect.h"
#include "include/status.h"

#include <limits.h>

/* ---- command.c ---- */

#define ARCHIVE_EXIT_NO_DAEMON 3

/* Remembers the arguments, which have the form OPTION=VALUE. */
void archive_init(char **argv);
/* Returns the value of an option, which is "" for a flag, or `fallback` if it was not given. */
const char *archive_get_option(const char *name, const char *fallback);
void archive_fail(int code, const char *error_id, const char *format, ...)
	__attribute__((noreturn, format(printf, 3, 4)));
/* Prints a warning, and remembers it for archive_get_warnings() and the JSON result. */
void archive_warn(const char *format, ...) __attribute__((format(printf, 1, 2)));
json_t *archive_get_warnings(void);
/* Prints a progress line. Does nothing if JSON or the archive itself goes to standard output. */
void archive_print(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Prints `result` if JSON was requested. Takes ownership of it. */
void archive_print_json(json_t *result);
/* Returns a formatted string that stays valid until the process ends. */
char *archive_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Takes ownership of `json` and returns it. It stays valid until the process exits. */
json_t *archive_keep(json_t *json);
/*
 * Writes the archive and returns its path. The path is taken from the option "file", or else
 * generated from `kind`. Fails if the uncompressed archive exceeds `max` bytes.
 */
const char *archive_save(const char *kind, json_t *files, ssize_t max);

/* ---- gather.c ---- */

/* Returns the local daemon's status, or NULL with *ret_problem set. */
const json_t *archive_get_status(const char **ret_problem);
/*
 * Calls `method` on all nodes listed in `status`. Returns {node name: {"replies": [...]}}. A node
 * whose call failed also has the field "error". The caller keeps ownership of `parameters`.
 */
json_t *archive_gather(const json_t *status, const char *method, json_t *parameters);

/* ---- manifest.c ---- */

#define MANIFEST_NAME	"manifest.json"
#define MANIFEST_FORMAT 1

/* Returns the validated manifest of a backup, which the caller owns, or NULL with a reason. */
json_t *manifest_parse(const json_t *files, const char **ret_problem);
/* Returns whether `path` is absolute and printable, and has no ".." component. */
bool manifest_is_valid_path(const char *path);

/* ---- destination.c ---- */

/* Returns `path` with the symbolic links in its existing part resolved. */
char *destination_resolve(const char *path);
/* Returns whether the administrator allows a restore to write to this resolved path (BK5). */
bool destination_is_allowed(const char *path);
/* Fails unless the existing part of `directory` is a directory that only root can modify. */
void destination_check_directory(const char *path);
void destination_create_directory(const char *path, mode_t mode);
/* Renames the file, if it exists, to PATH.before-restore-N. */
const char *destination_move_aside(const char *path); /* Returns the new name, or NULL. */
bool destination_has_content(const char *path, const json_t *content);
/* Returns whether a file has the owner and mode that a restore of the manifest's entry sets. */
bool destination_has_permissions(const struct stat *st, const json_t *entry);
/* Creates the file with the "mode", "user" and "group" of `entry`. */
void destination_write_file(const char *path, const json_t *content, const json_t *entry);

#endif
