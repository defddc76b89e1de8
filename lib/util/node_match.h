/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_NODE_MATCH_H
#define HF_LIB_UTIL_NODE_MATCH_H

/*
 * Finds the node that a typed name or a host name means. An exact match wins, then one that differs
 * only in case, and then one in which only one of the two names has a domain.
 */

#include "lib/util/cleanup.h"

#define NODE_MATCH_AMBIGUOUS \
	"several nodes have this name, apart from its case or domain. Write the exact name"

/* The caller sets `typed`, and zeroes the rest. */
struct node_match {
	const char *typed;
	int rank, index;
};

/* Compares the name of one node. `index` is not negative. */
void node_match_offer(struct node_match *match, const char *name, int index);
/* Returns the index of the best match, -ENOENT, or -ENOTUNIQ if several match equally well. */
_must_check_ int node_match_get(const struct node_match *match);

#endif
