/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What holdfast-etcd is told first, by the agent and by who tries a configuration. */
#include "agent/peers/etcd.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define ROUNDS 5 /* while a lease lasts, as in core/site.c */

static void copy(char *to, size_t size, const char *from)
{
	(void)snprintf(to, size, "%s", from ? from : "");
}

int etcd_send_settings(int fd, const struct config *config, struct etcd_settings *s)
{
	const struct own_site_config *site = &config->site;
	const struct site_config *other = config_partner(config);
	ssize_t n;

	s->kind = ETCD_SETTINGS;
	s->timeout_us = site->lease_us / ROUNDS;
	s->fails_over = !site->failover_manual;
	s->hold_s = site->failover_hold_us / USEC_PER_SEC;
	s->limit = site->failover_limit;
	for (size_t i = 0; i < ETCD_MEMBERS_MAX && site->etcd[i]; i++)
		copy(s->url[i], ETCD_URL_SIZE, site->etcd[i]);
	copy(s->ca, sizeof s->ca, site->etcd_ca);
	copy(s->certificate, sizeof s->certificate, site->etcd_certificate);
	copy(s->key, sizeof s->key, site->etcd_key);
	copy(s->user, sizeof s->user, site->etcd_user);
	copy(s->password_file, sizeof s->password_file, site->etcd_password_file);
	copy(s->pair, sizeof s->pair, other->uuid);
	copy(s->site[0], sizeof s->site[0], config->managed.uuid);
	copy(s->site[1], sizeof s->site[1], other->cluster_uuid);
	n = send(fd, s, sizeof *s, MSG_DONTWAIT | MSG_NOSIGNAL);
	explicit_bzero(s, sizeof *s);
	return n < 0 ? -errno : 0;
}
