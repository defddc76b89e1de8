/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_ATTRIBUTION_H
#define HF_LIB_RESOURCE_ATTRIBUTION_H

/*
 * Decides whether a cgroup without processes may have belonged to a resource that has stopped
 * (G99b). The functions may block, so holdfastd calls them only in jobs.
 */

#include "lib/proc/cgroup.h"
#include "lib/proc/cgroup_history.h"

#include <stdbool.h>

struct attribution {
	const char *run_directory, *resource;
	const char *unit; /* "" for a resource that runs programs */
	bool contained;	  /* The last check has found the resource isolated (K18). */
	ha_time stop_began;
	/* The remaining fields are set by attribution_load(). */
	ha_time start_began, start_ended;
	char base[CGROUP_NAME_SIZE];
	struct cgroup_history history;
};

/*
 * Record that a start begins, and ends within `limit_us`; that it has ended; and that the resource
 * has stopped. The functions return 0 or -errno.
 */
_must_check_ int attribution_begin_start(const struct attribution *a, uint64_t limit_us);
_must_check_ int attribution_end_start(const struct attribution *a);
_must_check_ int attribution_forget(const struct attribution *a);

/* Returns 0 or -errno. Call attribution_free() in either case. */
_must_check_ int attribution_load(struct attribution *a);
void attribution_free(const struct attribution *a);
/* `exists` says that the kernel has not removed the cgroup yet. In doubt, the result is true. */
bool attribution_includes(const struct attribution *a, uint64_t cgroup, bool exists);

#endif
