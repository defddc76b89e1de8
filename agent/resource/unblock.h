/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_UNBLOCK_H
#define HF_AGENT_RESOURCE_UNBLOCK_H

/*
 * Keeps the stop of a group from waiting for a multipath map without paths (docs/disk-stop.md, E14
 * and E15). The services that use a disk stop before it, and cannot exit while their I/O is queued.
 * Queued I/O is therefore failed as soon as the disk is due to stop, and not only when its own stop
 * begins.
 *
 * Each cycle compares the core's target state with the journal of holdfast-disk in the run
 * directory. There is no other state, so a daemon that was killed or restarted continues the work.
 */

#include "include/resource.h"

/* These are the hooks `begin`, `end` and `stop_begins` of the resource type disk. */

/* `resources` must outlive the state. Returns -errno. */
_must_check_ int unblock_begin(struct resources *resources, void **ret_state);
void unblock_end(void *state);
/* Rounds then run until no disk is due to stop, no stop is in progress in a group with a disk, and
 * all queueing is restored. */
void unblock_schedule_check(void *state);

#endif
