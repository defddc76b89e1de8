/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_SITES_H
#define HF_AGENT_PEERS_SITES_H

/* The agent's hold on the process that connects this cluster with other ones (include/site.h), and
 * the secrets that it needs for that. It runs where the configuration has an address for them. */

#include "agent/host.h"
#include "include/pairs.h"

struct site_client;

#define SITE_VOLUME_SECRET 33 /* with its NUL */

_must_check_ int site_client_new(struct daemon_context *ctx, const struct hb_keys *keys,
			   struct site_client **ret);
struct site_client *site_client_free(struct site_client *process);
/* The key file was read again. */
void site_client_set_keys(struct site_client *process, const struct hb_keys *keys);
/* host->config is another one now. */
void site_client_reload(struct site_client *process);
ha_time site_client_deadline(const struct site_client *process);
void site_client_start_if_due(struct site_client *process, ha_time now);

/* The key of another site that this one is using; NULL: none any more. It counts as site 0. */
void site_client_set_pairing_key(struct site_client *process, const struct site_key *key);

/* Volumes, by id, whose data this node sends or takes now; others are cut off. */
void site_client_set_volumes(struct site_client *process, const uint32_t *ids, size_t n);
/* What the process said last of a volume that it carries; NULL: nothing. */
const struct site_transfer_stats *site_client_get_volume_report(const struct site_client *process, uint32_t id);
/* What DRBD asks for at both ends of a pair: letters and digits; "": it cannot be made. */
void site_client_derive_drbd_secret(const struct site_client *process, const struct site_config *site,
			 const char *uuid, char ret[SITE_VOLUME_SECRET]);

/* What the record in etcd is sealed with; zeros: it cannot be made. */
void site_client_derive_etcd_secret(const struct site_client *process, const struct site_config *site,
			 uint8_t ret[SITE_SECRET_BYTES]);

/* Seals a secret as it is to stand in the configuration. -errno. */
_must_check_ int site_client_encrypt_secret(const struct site_client *process,
			    const uint8_t secret[SITE_SECRET_BYTES], char ret[SITE_ENCRYPTED_SIZE]);
/* 1: it is to be sealed anew; -EINVAL: it cannot be read. */
_must_check_ int site_client_decrypt_secret(const struct site_client *process, const char *encrypted,
			      uint8_t ret[SITE_SECRET_BYTES]);

#endif
