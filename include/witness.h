/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_WITNESS_H
#define HF_WITNESS_H

/*
 * A witness without the cluster key (docs/design/witness.md). The witness runs a core that has no
 * groups, and keeps the cluster's records as a snapshot that only data nodes can write. This file
 * has the types that both sides exchange, and their functions in the core. Nothing here does I/O.
 */

#include "include/core.h"

/* The part of the configuration that a witness needs. It contains no secret (WT2). */
struct witness_settings {
	struct core_timing timing;
	uint64_t site_lease_us, site_margin_us;
	uint64_t config_hash, safety_hash, objects_hash, config_generation;
	uint8_t n_nodes;
	uint8_t self; /* the witness's index in `nodes` */
	uint8_t n_links;
	uint8_t takeover; /* enum takeover */
	struct witness_node {
		char name[NAME_SIZE];
		uint32_t votes;
		bool hosts, keyless, removed; /* as in struct core_node_config */
	} nodes[NODES_MAX];
};

/*
 * The records that a witness keeps. A data node seals this struct with the cluster key, and the
 * witness never looks inside (WT3).
 */
struct witness_snapshot {
	struct snapshot_id id;
	uint64_t safety_hash, objects_hash; /* of the writer's configuration */
	/* Bit i is set if the witness has missed no record of state.volumes[i] (WT7). */
	uint64_t current_volumes;
	/*
	 * The writer's records, and the incarnations that it knows, including its own. It is valid
	 * for codec_durable_state(). `epoch_reserve` is the highest epoch that the writer knows.
	 */
	struct durable_state state;
};

/* Asks a witness to replace its snapshot. The sealed snapshot accompanies it (WT4). */
struct snapshot_offer {
	struct snapshot_id base;      /* the witness's snapshot that the writer has merged */
	uint64_t witness_incarnation; /* The offer is void for any other incarnation. */
	struct snapshot_label label;
	struct witness_settings settings;
};

/* ---- on a data node ---- */

/* Extracts the settings for node `witness` from the configuration of any node. */
void witness_settings_from_config(const struct core_config *config, uint8_t witness,
				  struct witness_settings *ret);

/*
 * Fills in what CORE_ACTION_OFFER_SNAPSHOT asks to send to node `witness`. Call it before the next
 * step. It does not change the core.
 */
void core_get_snapshot_offer(const struct core *core, uint8_t witness,
			     struct snapshot_offer *ret_offer,
			     struct witness_snapshot *ret_snapshot);

/* ---- on a witness ---- */

/*
 * Creates the core of a witness, like core_new(). `settings`, `label` and `durable` must come from
 * one write of the previous run. At the first start, `label` and `durable` are NULL.
 *
 * The caller passes CORE_EVENT_TICK, CORE_EVENT_HEARTBEAT, CORE_EVENT_PERSISTED and
 * CORE_EVENT_LEAVE. It carries out CORE_ACTION_SEND, CORE_ACTION_PERSIST, CORE_ACTION_EVENT and
 * CORE_ACTION_LEFT, and ignores all other actions. For CORE_ACTION_PERSIST it writes, atomically,
 * core_get_durable_state(), core_witness_get_settings(), core_witness_get_label() and the sealed
 * snapshot of that label.
 *
 * Returns 0, -ENOMEM, or -EINVAL if the settings are invalid.
 */
_must_check_ int core_witness_new(const struct witness_settings *settings,
				  const struct snapshot_label *label,
				  const struct durable_state *durable, ha_time now,
				  struct core **ret);

/*
 * Decides on an offer (WT4, WT8). Call it between two steps. If the result is 1, the witness has
 * taken the offer: the caller keeps the sealed snapshot in place of the previous one, and then
 * steps the core with CORE_EVENT_TICK. If the settings have changed, *core has been freed and
 * replaced.
 *
 * Nothing is changed if the result is 0, for an offer that is outdated or must be repeated later,
 * or -ENOMEM, or -EINVAL for settings that a running witness cannot adopt.
 */
_must_check_ int core_witness_take_offer(struct core **core, const struct snapshot_offer *offer);

/*
 * Returns the label of the witness's snapshot, which the core owns. Its id is 0 if there is no
 * snapshot. That can follow any step, because a witness that has lost state discards its snapshot.
 */
const struct snapshot_label *core_witness_get_label(const struct core *core);
void core_witness_get_settings(const struct core *core, struct witness_settings *ret);

#endif
