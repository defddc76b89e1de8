/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_SITE_SITE_CLIENT_H
#define HF_AGENT_DAEMON_SITE_SITE_CLIENT_H

/*
 * Supervises the proxy that connects this cluster with other sites (include/ipc/site.h), and
 * manages the proxy's secrets. The proxy runs only if the configuration has a site address.
 */

#include "agent/daemon/context.h"
#include "include/site_pairs.h"

struct site_client;

#define SITE_VOLUME_SECRET 33 /* size of a DRBD shared secret, including the NUL */

_must_check_ int site_client_new(struct daemon_context *ctx, const struct hb_keys *keys,
				 struct site_client **ret);
struct site_client *site_client_free(struct site_client *client);
/* Call this after the key file was reloaded. */
void site_client_set_keys(struct site_client *client, const struct hb_keys *keys);
/* Call this after a configuration change. */
void site_client_reload(struct site_client *client);
ha_time site_client_deadline(const struct site_client *client);
void site_client_start_if_due(struct site_client *client, ha_time now);

/*
 * Sets the pairing key of the site with which this cluster is being paired; NULL clears it. Until
 * the pairing is complete, that site has the ID 0.
 */
void site_client_set_pairing_key(struct site_client *client, const struct site_key *key);

/*
 * Sets the IDs of the volumes that this node now replicates with other sites. The connections of
 * all other volumes are closed.
 */
void site_client_set_volumes(struct site_client *client, const uint32_t *ids, size_t n);
/* Returns the proxy's last report on a replicated volume, or NULL. */
const struct site_transfer_stats *site_client_get_volume_report(const struct site_client *client,
								uint32_t id);
/*
 * Derives the DRBD shared secret for the site replication with this `uuid`, as letters and digits.
 * On failure, `ret` is empty.
 */
void site_client_derive_drbd_secret(const struct site_client *client,
				    const struct site_config *site, const char *uuid,
				    char ret[SITE_VOLUME_SECRET]);

/*
 * Derives the key that authenticates the two sites' record in etcd. On failure, `ret` is filled
 * with zeros.
 */
void site_client_derive_etcd_secret(const struct site_client *client,
				    const struct site_config *site, uint8_t ret[SITE_SECRET_BYTES]);

/* Encrypts a secret for storage in the configuration. Returns 0 or -errno. */
_must_check_ int site_client_encrypt_secret(const struct site_client *client,
					    const uint8_t secret[SITE_SECRET_BYTES],
					    char ret[SITE_ENCRYPTED_SIZE]);
/*
 * Decrypts a site's secret. Returns 0, 1 if the secret should be re-encrypted with the current
 * cluster key, or -EINVAL if it cannot be decrypted.
 */
_must_check_ int site_client_decrypt_secret(const struct site_client *client, const char *encrypted,
					    uint8_t ret[SITE_SECRET_BYTES]);

#endif
