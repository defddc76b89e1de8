/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_SITES_H
#define HF_AGENT_PEERS_SITES_H

/* The agent's hold on the process that connects this cluster with other ones (include/site.h), and
 * the secrets that it needs for that. It runs where the configuration has an address for them. */

#include "agent/host.h"
#include "include/pairs.h"

struct site_process;

#define SITE_VOLUME_SECRET 33 /* with its NUL */

_must_check_ int sites_new(struct host *host, const struct hb_keys *keys,
			   struct site_process **ret);
struct site_process *sites_free(struct site_process *process);
/* The key file was read again. */
void sites_keys(struct site_process *process, const struct hb_keys *keys);
/* host->config is another one now. */
void sites_reload(struct site_process *process);
ha_time sites_deadline(const struct site_process *process);
void sites_dispatch(struct site_process *process, ha_time now);

/* The key of another site that this one is using; NULL: none any more. It counts as site 0. */
void sites_use(struct site_process *process, const struct site_key *key);

/* Volumes, by id, whose data this node sends or takes now; others are cut off. */
void sites_carry(struct site_process *process, const uint32_t *ids, size_t n);
/* What the process said last of a volume that it carries; NULL: nothing. */
const struct site_carried *sites_carried(const struct site_process *process, uint32_t id);
/* What DRBD asks for at both ends of a pair: letters and digits; "": it cannot be made. */
void sites_volume_secret(const struct site_process *process, const struct site_config *site,
			 const char *uuid, char ret[SITE_VOLUME_SECRET]);

/* What the record in etcd is sealed with; zeros: it cannot be made. */
void sites_record_secret(const struct site_process *process, const struct site_config *site,
			 uint8_t ret[SITE_SECRET_BYTES]);

/* Seals a secret as it is to stand in the configuration. -errno. */
_must_check_ int sites_seal(const struct site_process *process,
			    const uint8_t secret[SITE_SECRET_BYTES], char ret[SITE_SEALED_SIZE]);
/* 1: it is to be sealed anew; -EINVAL: it cannot be read. */
_must_check_ int sites_unseal(const struct site_process *process, const char *sealed,
			      uint8_t ret[SITE_SECRET_BYTES]);

#endif
