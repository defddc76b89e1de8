/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_PROC_CGROUP_HISTORY_H
#define HF_LIB_PROC_CGROUP_HISTORY_H

/*
 * Remembers the paths of the host's cgroups. A socket outlives its cgroup, and the kernel then
 * shows only the cgroup's ID (G99b). The job helper writes the history to the run directory, and
 * jobs read it. The history can lack a cgroup, but never has a wrong path. All functions may block.
 */

#include "lib/util/cleanup.h"
#include "lib/util/clock.h"

#include <stddef.h>
#include <stdint.h>

struct cgroup_record {
	uint64_t id;
	/* When the helper has noticed the cgroup and its removal. `removed` is 0 until then. */
	ha_time created, removed;
	char *path; /* relative to the root, such as "./system.slice/nginx.service" */
	int watch;  /* the writer's inotify watch, or -1 */
};

struct cgroup_history {
	struct cgroup_record *list;
	size_t n;
};

/* Reads the history. A missing file counts as empty. Returns 0 or -errno. */
_must_check_ int cgroup_history_load(const char *run_directory, struct cgroup_history *ret);
void cgroup_history_free(const struct cgroup_history *history);
/* Returns a pointer into `history`, or NULL. */
struct cgroup_record *cgroup_history_find(const struct cgroup_history *history, uint64_t id);

/*
 * Makes this process the writer, which continues the history of its predecessor. Returns a
 * descriptor that is readable when cgroup_history_update() has work to do, or -errno.
 */
_must_check_ int cgroup_history_follow(const char *run_directory);
void cgroup_history_update(void);

#endif
