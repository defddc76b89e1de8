/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_STEPS_MIGRATE_H
#define HF_AGENT_OPERATIONS_STEPS_MIGRATE_H

/* What the steps that move data share (docs/design/applications.md). */

#include "lib/service/layout.h"
#include "agent/operations/steps/application.h"

/* Runs a command as root, and fails the step if it fails. Takes ownership of `words`. */
void migrate_run_or_fail(json_t *words);
/* Returns the path of a program as a new reference, or fails the step with the package's name. */
json_t *migrate_find_program(const char *name, const char *package);
/* Fills in the sizes, the number of files and the time of the last change. */
struct directory_contents migrate_measure(const char *path);
/* Fails the step unless `directory` is a mount point that only root can rename. */
void migrate_check_mounted_directory(const char *directory);
/* Appends ORIGINAL_SUFFIX, and if necessary a number. Returns 0, or -1 with errno. */
int migrate_rename_to_free_name(const char *directory);

/* Runs a step of `service remove --keep-running` (handover.c). Returns NULL for any other step. */
json_t *handover_run_step(const char *unit, const char *step, const json_t *input);
/* Deletes the record of an interrupted handover of the unit, whose copies may become outdated. */
void handover_forget(const char *unit);

/* Removes the guards of both arrays from all units, even the complete ones. */
void guard_remove_all(const json_t *directories, const json_t *volumes);
/* Returns whether a guard of any unit on this node says that only the copy on `device` counts. */
bool guard_is_complete(const char *directory, const char *device);
/* Returns whether a move of this directory has begun, or is complete. */
bool guard_exists(const char *directory);
/* Runs a step that reads or changes guards (guard.c). Returns NULL for any other step. */
json_t *guard_run_step(const char *unit, const char *step, const json_t *input);

/*
 * Mounts a device for this process alone, without writing to it (disk.c). Returns the mount point,
 * which is a constant.
 */
const char *application_mount_for_reading(const char *device);

#endif
