/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SITE_INTERNAL_H
#define HF_SITE_INTERNAL_H

/*
 * Inside the process that connects sites. It works as the channel between nodes, with the same
 * parts: one process listens, and each connection has one of its own. Other than a node a site is
 * known by its key alone, and may only call what agents have for other sites.
 */

#include "ctl/channel/internal.h"
#include "include/site.h"

#define SITE_INBOUND_MAX 12 /* connections of one site */
#define SITE_TIMER_US	 (500 * USEC_PER_MSEC)
#define SITE_RETRY_US	 (2 * USEC_PER_SEC)  /* from one try to reach a site to the next */
#define SLOW_FIRST_US	 (10 * USEC_PER_SEC) /* after a link was cut since it is too slow */
#define SLOW_MAX_US	 (600 * USEC_PER_SEC)

/* ---- site.c ---- */

struct site_proxy {
	struct proxy proxy; /* its ports: by volume where DRBD connects to, then SITES_PORT */
	struct site_settings settings, new_settings;
	int settings_fd;		   /* the way back, too */
	ha_time sync_at[SITES_MAX + 1];	   /* the next try, by site */
	ha_time pair_at[SITE_VOLUMES_MAX]; /* likewise, by volume */
	struct {
		ha_time until; /* it is not connected before */
		uint64_t pause_us;
	} slow[SITE_VOLUMES_MAX];
};

/* ---- link.c: the keys of connections between two sites; pure ---- */

/* What we say to a site that we connect to. */
void site_make_client_psk(const struct site_link *site, struct tls_key *ret);
/* Whose key an identity is: the index of the site, or -ENOENT. *ret_first: it is the one that was
 * printed, with which nothing can be done but to get another one. */
_must_check_ int site_find_by_psk_identity(const struct site_settings *settings, const char *identity, size_t n,
			   uint8_t ret_key[SITE_SECRET_BYTES], bool *ret_first);

/* ---- connection.c, carry.c: the process of a connection ---- */

/* Another site has come; we tell one what our agent says; DRBD has connected to us. */
relay_fn site_run_inbound_relay, site_run_sync_relay, site_run_drbd_relay;
struct sockaddr_in site_loopback_address(const struct site_volume *volume, uint16_t port);
/* Both ends are there: carries the data of DRBD until one of them ends, or the buffer is full. */
void site_forward_drbd(struct relay *relay);

#endif
