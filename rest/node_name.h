/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_NODE_NAME_H
#define HF_REST_NODE_NAME_H

#include <jansson.h>

/*
 * Returns the name under which `status` lists the one node that `typed` means
 * (lib/util/node_match.h), or else `typed`, which may be NULL.
 */
const char *rest_match_node(const json_t *status, const char *typed);

#endif
