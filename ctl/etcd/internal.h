/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CTL_ETCD_INTERNAL_H
#define HF_CTL_ETCD_INTERNAL_H

/* Inside the process that asks etcd. */

#include "include/etcd.h"

#include <sys/types.h>

/* ---- client.c ---- */

struct etcd_client;

/* `former`: the one that it replaces, or NULL. */
_must_check_ int etcd_client_new(const struct etcd_settings *settings, const struct etcd_client *old,
			    struct etcd_client **ret);
struct etcd_client *etcd_client_free(struct etcd_client *client);
/*
 * Posts `body` to the member that answered last, and if that does not, to the next one. 0 with the
 * answer, allocated; or -errno: it may have been done all the same. `why`: in words.
 */
_must_check_ int etcd_client_post_txn(struct etcd_client *client, const char *body, char **ret,
			    char errmsg[static ETCD_TEXT_SIZE]);
/* Has etcd forget all that was written before `revision`: else it keeps that until it is full. */
void etcd_client_compact(struct etcd_client *client, uint64_t revision);
/* What a member says of itself. Allocated. */
_must_check_ int etcd_client_get_status(struct etcd_client *client, char **ret);

#endif
