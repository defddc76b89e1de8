/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FIND_MEMBER_H
#define HF_FIND_MEMBER_H

#include "lib/util/cleanup.h"

/*
 * varlink_find_member() chooses the node to query about the cluster. It returns 0 if the local
 * daemon at `path` can answer, because that daemon is a cluster member or knows that the whole
 * cluster was stopped. If the local daemon cannot answer, the function returns 1 with a member's
 * name in `name`, or
 * -EHOSTUNREACH if no member was found within 2 s. Any other -errno comes from the call to the
 * local daemon.
 */
struct varlink_member {
	/* Names of the local node and of the member found; empty if unknown. */
	char self[32], name[32];
};
_must_check_ int varlink_find_member(const char *path, struct varlink_member *ret);

#endif
