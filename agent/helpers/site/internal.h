/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_SITE_INTERNAL_H
#define HF_AGENT_HELPERS_SITE_INTERNAL_H

/*
 * Internals of the site proxy. Like the proxy between nodes, it has one listener and one process
 * for each connection. A remote site is identified only by its key, and may call only the holdfastd
 * methods that are meant for other sites.
 */

#include "lib/proxy/proxy.h"
#include "include/ipc/site.h"

#define SITE_INBOUND_MAX 12 /* Maximum number of inbound connections per site. */
#define SITE_TIMER_US	 (500 * USEC_PER_MSEC)
#define SITE_RETRY_US	 (2 * USEC_PER_SEC) /* Interval between attempts to reach a site. */
/*
 * Initial backoff after a DRBD connection was closed because the link to the other site was too
 * slow.
 */
#define SLOW_FIRST_US (10 * USEC_PER_SEC)
#define SLOW_MAX_US   (600 * USEC_PER_SEC)

/* ---- site_proxy.c ---- */

struct site_proxy {
	/* The listener, with one DRBD port per volume, followed by SITES_PORT. */
	struct proxy proxy;
	struct site_settings settings, new_settings;
	int settings_fd; /* Socket on which holdfastd sends settings and receives statistics. */
	/*
	 * Time of the next connection attempt per site. The extra slot is for a site being paired.
	 */
	ha_time sync_at[SITES_MAX + 1];
	ha_time pair_at[SITE_VOLUMES_MAX]; /* Time of the next connection attempt, per volume. */
	struct {
		ha_time until; /* DRBD connections are rejected until this time. */
		uint64_t pause_us;
	} slow[SITE_VOLUMES_MAX];
};

/* ---- Pre-shared keys for connections between sites; no side effects ---- */

/* Builds the PSK identity and key for connecting to a site. */
void site_make_client_psk(const struct site_link *site, struct tls_key *ret);
/*
 * Returns the index of the site with this PSK identity and stores its key in `ret_key`, or returns
 * -ENOENT. *ret_first is set if the identity uses the pairing key, which is valid only for
 * obtaining the permanent secret.
 */
_must_check_ int site_find_by_psk_identity(const struct site_settings *settings,
					   const char *identity, size_t n,
					   uint8_t ret_key[SITE_SECRET_BYTES], bool *ret_first);

/* ---- Per-connection processes ---- */

/*
 * Entry points for an inbound connection, an outbound state exchange, and a connection from the
 * local DRBD.
 */
relay_fn site_run_inbound_relay, site_run_sync_relay, site_run_drbd_relay;
struct sockaddr_in site_loopback_address(const struct site_volume *volume, uint16_t port);
/* Forwards DRBD data between the two connected ends until one closes or the buffer is full. */
void site_forward_drbd(struct relay *relay);

#endif
