/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_UNBLOCK_H
#define HF_LIB_RESOURCE_UNBLOCK_H

/*
 * Keeps the stop of a group from hanging on a multipath device that has lost all its paths
 * (docs/design/disk-paths.md, E14 and E15). The services that use a disk stop before it, and cannot
 * exit while their I/O is queued. Queued I/O is therefore made to fail as soon as the core decides
 * to stop the disk, before the disk's own stop operation begins. Queueing is restored only when the
 * rest of the group has stopped, because closing a LUKS mapping below the disk also does I/O.
 *
 * A periodic check compares the core's target state with the journal that holdfast-disk keeps in
 * the run directory. There is no other state, so a daemon that was killed or restarted continues
 * the work.
 */

#include "include/resource.h"

/* These functions are the callbacks `init`, `destroy` and `stop_begins` of the disk driver. */

/* Creates the state of this module. `resources` must outlive it. Returns 0 or -errno. */
_must_check_ int unblock_init(struct resources *resources, void **ret_state);
/* Frees the state, and starts helpers that restore the queueing of the stopped disks. */
void unblock_destroy(void *state);
/*
 * Starts the periodic check of queued I/O. The check repeats until three conditions hold: no disk
 * is due to stop, no stop is in progress in a group with a disk, and the multipath queueing
 * settings are all restored.
 */
void unblock_schedule_check(void *state);

#endif
