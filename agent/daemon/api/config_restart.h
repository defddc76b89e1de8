/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_API_CONFIG_RESTART_H
#define HF_AGENT_DAEMON_API_CONFIG_RESTART_H

/* Whether a hot restart can apply a configuration change while groups run (C4, J7 to J9). */

#include "agent/daemon/context.h"

/*
 * Asks the core whether the membership may change to the node list of `config`. Returns the result
 * of core_check_member_change(), or -ENOMEM.
 */
int config_restart_check_members(const struct daemon_context *ctx, const struct config *config);

/* Returns the nodes of the active configuration that `config` removes. */
node_mask config_restart_removed_nodes(const struct daemon_context *ctx,
				       const struct config *config);

/*
 * Returns the absent node whose name or addresses `config` changes, provided that it changes those
 * of no other node (J10).
 */
node_mask config_restart_replaced_nodes(const struct daemon_context *ctx,
					const struct config *config);
/* Returns whether `config` replaces the other node of a pair. */
bool config_restart_replaces_only_peer(const struct daemon_context *ctx,
				       const struct config *config);

/*
 * Returns whether this node has been stopped as a cluster member. The daemon itself keeps running
 * in that state.
 */
bool config_restart_is_node_stopped(const struct daemon_context *ctx);

/*
 * Returns why a hot restart cannot change nodes, votes, links or `takeover` while groups run, or
 * NULL if it can. The string is static, and empty if this node is stopped. `survives_restart` says
 * whether the local groups would survive a hot restart (K16).
 */
const char *config_restart_find_blocker(const struct daemon_context *ctx,
					const struct config *config, bool survives_restart);

/*
 * Adds an error to `report` for each new address or port of `to` that this node cannot use, and for
 * each absent node that could not follow a change of the port (C10).
 */
void config_restart_check_endpoints(const struct daemon_context *ctx, const struct config *to,
				    struct config_report *report);

#endif
