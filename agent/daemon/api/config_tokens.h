/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_API_CONFIG_TOKENS_H
#define HF_AGENT_DAEMON_API_CONFIG_TOKENS_H

/*
 * Remembers the API tokens that have left this node's configuration, and revokes them again if they
 * come back (C2a). That happens when another node has changed the configuration alone, without
 * knowing that it had missed the revocation.
 */

#include "agent/daemon/context.h"

#define REVOKED_TOKENS_MAX 256

struct manager;
struct worker_client;

/* A token is identified by the first 64 bits of its hash. */
struct token_memory {
	uint64_t active[TOKENS_MAX];
	uint64_t revoked[REVOKED_TOKENS_MAX]; /* the oldest first */
	size_t n_active, n_revoked;
	bool is_unsaved;
	ha_time retry_at;
};

/* Reads the state directory. Call this during start-up only, because it may block. */
void token_memory_load(struct token_memory *memory, const struct config *config);
/* Call this for each new configuration, before it is written, so that the memory is saved first. */
void token_memory_update(struct token_memory *memory, const struct config *config,
			 struct worker_client *files);
/* Repeats a failed save, and revokes a token that is back. Call it every second. */
void token_memory_enforce(struct token_memory *memory, const struct config *config,
			  struct worker_client *files, struct manager *manager, ha_time now);

#endif
