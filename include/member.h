/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_MEMBER_H
#define HF_MEMBER_H

#include "util/cleanup.h"

/*
 * Whom to ask about the cluster. 0: the agent at `path`, which is in the cluster, or knows that all
 * of it was stopped. 1: the node `name`, since this agent is outside. -EHOSTUNREACH: this agent is
 * outside, and no member was found in 2 s. Else -errno of asking this agent.
 */
struct varlink_member {
	char self[32], name[32]; /* "": not known */
};
_must_check_ int varlink_find_member(const char *path, struct varlink_member *ret);

#endif
