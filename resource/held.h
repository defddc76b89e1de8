/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_HELD_H
#define HF_RESOURCE_HELD_H

/*
 * Which resources may be running on this machine, for the next agent if this one dies: one file a
 * resource in a directory below /run, which a reboot empties as it ends what ran. It is empty, or
 * has one byte if processes run for the resource: there is no half-written state.
 */

#include "util/cleanup.h"

#include <stdbool.h>
#include <stdint.h>

#define RUN_MARKER_DIRECTORY "held" /* in the run directory */

/* Opens (makes) the directory: a descriptor, -errno. */
_must_check_ int run_marker_open_dir(const char *run_directory);
/* Before a start. -errno: it must not be started. */
_must_check_ int run_marker_create(int fd, const char *resource);
/* Processes run for it: when the last one ends it is lost. -errno. */
_must_check_ int run_marker_set_processes(int fd, const char *resource);
bool run_marker_has_processes(int fd, const char *resource);
/* After a confirmed stop. */
_must_check_ int run_marker_remove(int fd, const char *resource);
bool run_marker_exists(int fd, const char *resource);
/* Of a resource that runs on all nodes of its group: instance_mark(). In a file of its own, since
 * it changes while the resource runs. 0: nothing is known of it. */
_must_check_ int run_marker_save_instance(int fd, const char *resource, uint8_t mark);
uint8_t run_marker_load_instance(int fd, const char *resource);

#endif
