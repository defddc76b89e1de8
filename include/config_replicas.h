/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CONFIG_REPLICAS_H
#define HF_CONFIG_REPLICAS_H

/*
 * Queries about a volume replica that is moving from the node volume_config.from to the node
 * volume_config.to (docs/design/volumes.md, U17). A move is identified by its start time,
 * volume_config.moved_s.
 */

#include "include/config.h"

enum config_replica_role {
	CONFIG_REPLICA_NONE,
	CONFIG_REPLICA_ACTIVE,
	CONFIG_REPLICA_INCOMING, /* Being created; not yet part of the replication. */
	/*
	 * The old replica no longer receives writes, but is kept until the new replica is in sync.
	 */
	CONFIG_REPLICA_OUTGOING,
};
enum config_replica_role config_get_replica_role(const struct config *config,
						 const struct volume_config *volume, uint8_t node);

/* The phases of a replica move. */
enum config_move_phase {
	CONFIG_MOVE_NONE,
	CONFIG_MOVE_CREATING, /* The new replica is being created. */
	CONFIG_MOVE_SYNCING,  /* Data is being copied to the new replica. */
	CONFIG_MOVE_REMOVING, /* The old replica is being removed. */
};
enum config_move_phase config_get_move_phase(const struct config *config,
					     const struct volume_config *volume);

#endif
