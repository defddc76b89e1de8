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
/* Fetches the status of an etcd member as JSON text. The caller frees *ret. */
_must_check_ int etcd_client_get_status(struct etcd_client *client, char **ret);

#endif
