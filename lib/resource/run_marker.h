/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_RUN_MARKER_H
#define HF_LIB_RESOURCE_RUN_MARKER_H

/*
 * Run markers record which resources may be running on this machine, for the next daemon in case
 * this one dies. Each marker is a file below /run, so a reboot removes the markers together with
 * the resources. The file is empty, or has one byte if the resource has processes, so it cannot be
 * half written.
 */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stdint.h>

/* the subdirectory of the run directory that holds the markers */
#define RUN_MARKER_DIRECTORY "held"

/* Opens the marker directory, creating it if necessary. Returns a descriptor or -errno. */
_must_check_ int run_marker_open_dir(const char *run_directory);
/*
 * Creates the run marker of a resource before it is started. Returns 0 or -errno. After an error,
 * the resource must not be started.
 */
_must_check_ int run_marker_create(int fd, const char *resource);
/*
 * Records in the run marker that the resource has processes, so that the exit of the last one
 * counts as a failure of the resource. Returns 0 or -errno.
 */
_must_check_ int run_marker_set_processes(int fd, const char *resource);
bool run_marker_has_processes(int fd, const char *resource);
/* Removes the marker after a confirmed stop. Returns 0 or -errno. */
_must_check_ int run_marker_remove(int fd, const char *resource);
bool run_marker_exists(int fd, const char *resource);
/* Records whether the resource's instance may be frozen (L44). Returns 0 or -errno. */
_must_check_ int run_marker_set_frozen(int fd, const char *resource, bool frozen);
bool run_marker_is_frozen(int fd, const char *resource);
/*
 * Calls `visit` for each resource that has a marker, until a call returns a value other than 0.
 * Returns that value, 0, or -errno if the directory cannot be read.
 */
_must_check_ int run_marker_for_each(int fd, int (*visit)(const char *resource, void *userdata),
				     void *userdata);
/*
 * Save and load the state of a clone instance, as encoded by clone_encode_state(). The state is
 * kept in a file separate from the run marker, because it changes while the resource runs. The
 * value 0 means that no state is recorded.
 */
_must_check_ int run_marker_save_instance(int fd, const char *resource, uint8_t mark);
uint8_t run_marker_load_instance(int fd, const char *resource);

#endif
