/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_COPIES_H
#define HF_COPIES_H

/*
 * A copy of a volume moves from the node `from` to the node `to` (docs/volumes.md, rule U17). The
 * newest move began at `moved_s`, which is its number, too.
 */

#include "include/config.h"

enum config_replica_role {
	CONFIG_REPLICA_NONE,
	CONFIG_REPLICA_ACTIVE,
	CONFIG_REPLICA_INCOMING, /* it is being made, and takes no part yet */
	CONFIG_REPLICA_OUTGOING,  /* it takes no part any more: kept until the new one is complete */
};
enum config_replica_role config_get_replica_role(const struct config *config, const struct volume_config *volume,
				uint8_t node);

/* How far the move of a copy is. */
enum config_move_phase {
	CONFIG_MOVE_NONE,
	CONFIG_MOVE_CREATING,   /* the new copy */
	CONFIG_MOVE_SYNCING,  /* the data to it */
	CONFIG_MOVE_REMOVING, /* the former copy */
};
enum config_move_phase config_get_move_phase(const struct config *config, const struct volume_config *volume);

#endif
