/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_ETCD_INTERNAL_H
#define HF_AGENT_HELPERS_ETCD_INTERNAL_H

/* Internals of the etcd helper. */

#include "include/ipc/etcd.h"

#include <sys/types.h>

/* ---- client.c ---- */

struct etcd_client;

/* Creates a client. `old` is the client that it replaces, or NULL. */
_must_check_ int etcd_client_new(const struct etcd_settings *settings,
				 const struct etcd_client *old, struct etcd_client **ret);
struct etcd_client *etcd_client_free(struct etcd_client *client);
/*
 * Posts the transaction `body` to the etcd member that replied last, and on failure to the next
 * member. Returns 0 and a reply that the caller frees, or -errno with a message in `errmsg`. A
 * failed request may still have been executed.
 */
_must_check_ int etcd_client_post_txn(struct etcd_client *client, const char *body, char **ret,
				      char errmsg[static ETCD_TEXT_SIZE]);
/*
 * Compacts etcd's history before `revision`. Without compaction, old revisions would eventually
 * fill etcd's database.
 */
void etcd_client_compact(struct etcd_client *client, uint64_t revision);
/*
 * Posts the read-only transaction `body` to each member in turn, over new connections. Returns the
 * set of members that did not execute it, with bit i for url[i]. Blocks, so call it in a child.
 */
uint8_t etcd_client_find_silent_members(const struct etcd_client *client, const char *body);
/* Fetches the status of an etcd member as JSON text. The caller frees *ret. */
_must_check_ int etcd_client_get_status(struct etcd_client *client, char **ret);

/* ---- survey.c ---- */

/* The periodic check of all members (sites.md, "Where to run etcd"). Starts zeroed. */
struct etcd_survey {
	pid_t pid; /* The child that asks the members, or 0. */
	ha_time next;
	uint8_t suspected; /* Members that were silent in the last survey; bit i is url[i]. */
	uint8_t silent;	   /* Members that were silent in the last two surveys. */
};

/* Collects a finished survey, or starts one that is due. Does not block. */
void etcd_survey_advance(struct etcd_survey *survey, const struct etcd_client *client,
			 const struct etcd_settings *settings, ha_time now);
/* Ends a running survey and forgets all results. */
void etcd_survey_reset(struct etcd_survey *survey);

#endif
