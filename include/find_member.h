/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FIND_MEMBER_H
#define HF_FIND_MEMBER_H

#include "lib/util/cleanup.h"

/*
 * Chooses the node to query about the cluster. Returns 0 if the agent at `path` is a member or
 * knows that the whole cluster was stopped. Otherwise returns 1 with a member in `name`, or
 * -EHOSTUNREACH if none was found within 2 s. Any other -errno comes from the call to the local
 * agent.
 */
struct varlink_member {
	char self[32], name[32]; /* Empty if unknown. */
};
_must_check_ int varlink_find_member(const char *path, struct varlink_member *ret);

#endif
