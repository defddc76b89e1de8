/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_SERVICE_NODE_MIGRATE_H
#define HF_CLI_SERVICE_NODE_MIGRATE_H

/* What the steps that move data share (docs/design/applications.md). */

#include "cli/service/layout.h"
#include "cli/service/node/application.h"

#define COPY_NAME_SIZE 240

/*
 * Stores the name of a directory's copy in COPIES_DIRECTORY, such as "var-lib-mysql". No two
 * directories get the same name, and none has a dot. Returns false if it would be too long.
 */
bool migrate_name_copy(const char *directory, char ret[static COPY_NAME_SIZE]);
/* Runs a command as root, and fails the step if it fails. Takes ownership of `words`. */
void migrate_run_or_fail(json_t *words);

/* Returns whether a guard of any unit on this node says that only the copy on `device` counts. */
bool guard_is_complete(const char *directory, const char *device);
/* Runs a step that reads or changes guards (guard.c). Returns NULL for any other step. */
json_t *guard_run_step(const char *unit, const char *step, const json_t *input);

/*
 * Mounts a device for this process alone, without writing to it (disk.c). Returns the mount point,
 * which is a constant.
 */
const char *application_mount_for_reading(const char *device);

#endif
