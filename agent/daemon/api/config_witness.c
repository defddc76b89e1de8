/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Gives the witness an encrypted copy of the configuration, from which a node that has missed a
 * change can catch up (docs/design/witness.md, WT14).
 */
#include "agent/daemon/api/config_txn.h"

#include "lib/util/backoff.h"
#include "lib/util/log.h"

#include <errno.h>
#include <string.h>

/* The first repetition precedes the end of most changes. Version 0.11.0 never answers. */
#define ASK_FIRST_US (50 * USEC_PER_MSEC)
#define ASK_MAX_US   (60 * USEC_PER_SEC)

uint8_t config_witness_find_reachable(const struct config_txn *txn, ha_time now,
				      struct core_peer_info *ret_info)
{
	node_mask witnesses = config_get_keyless_nodes(txn->ctx->config);

	if (!witnesses || !txn->lan)
		return NODE_NONE;
	core_get_peer_info(txn->ctx->core, (uint8_t)node_mask_first(witnesses), now, ret_info);
	return ret_info->paths ? (uint8_t)node_mask_first(witnesses) : (uint8_t)NODE_NONE;
}

/*
 * Returns the text that the witness needs next and its version, or NULL. A pending text is sent
 * before its commit, because this node may fail at any moment afterwards.
 */
static const char *choose_text(const struct config_txn *txn, ha_time now,
			       struct config_version *ret)
{
	const struct config *pending = txn->pending.restart ? NULL : txn->pending.config;
	struct core_cluster_info cluster;

	core_get_cluster_info(txn->ctx->core, now, &cluster);
	*ret = (struct config_version){cluster.desired.config_generation,
				       cluster.desired.config_hash};
	if (pending && pending->hash == ret->hash)
		return txn->pending.text;
	if (pending && !txn->abandoned && pending->hash != txn->ctx->config->hash) {
		if (ret->generation < txn->generation_max)
			ret->generation = txn->generation_max;
		*ret = (struct config_version){ret->generation + 1, pending->hash};
		return txn->pending.text;
	}
	return txn->ctx->config->hash == ret->hash ? txn->text : NULL;
}

void config_witness_recheck(struct config_txn *txn)
{
	txn->witness_copy = (struct witness_copy_state){0};
}

void config_witness_run_timers(struct config_txn *txn, ha_time now)
{
	struct witness_copy_state *s = &txn->witness_copy;
	struct hb_config_query query = {0};
	struct core_peer_info info;

	if (!ha_time_reached(s->check_at, now))
		return;
	uint8_t witness = config_witness_find_reachable(txn, now, &info);

	s->check_at = config_get_keyless_nodes(txn->ctx->config)
			      ? ha_time_add(now, CONFIG_FETCH_POLL_US)
			      : HA_TIME_NEVER;
	if (witness == NODE_NONE || !choose_text(txn, now, &query.version))
		return;
	if (s->incarnation != info.incarnation ||
	    !config_version_equal(&s->version, &query.version))
		*s = (struct witness_copy_state){.version = query.version,
						 .incarnation = info.incarnation,
						 .check_at = s->check_at};
	if (ha_time_reached(s->ask_at, now)) {
		hb_udp_query_config(txn->lan, witness, &query);
		s->pause_us = backoff_next_us(s->pause_us, ASK_FIRST_US, ASK_MAX_US);
		s->ask_at = ha_time_add(now, s->pause_us);
	}
	s->check_at = ha_time_min(s->check_at, s->ask_at);
}

void config_witness_on_reply(struct config_txn *txn, const struct hb_config_reply *reply,
			     ha_time now)
{
	struct witness_copy_state *s = &txn->witness_copy;
	struct config_version version;
	struct core_peer_info info;
	uint8_t witness = config_witness_find_reachable(txn, now, &info);
	const char *text = choose_text(txn, now, &version);
	int r = 0;

	if (witness == NODE_NONE || !text || !config_version_equal(&version, &reply->version))
		return;
	if (!reply->is_held)
		r = hb_udp_send_config(txn->lan, witness, &version, text);
	if (r == -EMSGSIZE)
		log_warning("the configuration is too large for witness %s to keep, so a node that "
			    "has missed a change needs another node to catch up",
			    txn->ctx->config->nodes[witness].name);
	else if (r < 0)
		log_warning("cannot send the configuration to witness %s: %s",
			    txn->ctx->config->nodes[witness].name, strerror(-r));
	if (reply->is_held || r == -EMSGSIZE) {
		s->pause_us = 0;
		s->ask_at = reply->is_held ? ha_time_add(now, ASK_MAX_US) : HA_TIME_NEVER;
	}
}
