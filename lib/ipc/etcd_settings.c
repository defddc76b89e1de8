/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Builds the settings message for holdfast-etcd. This file is used by the daemon, and by the check
 * that tests etcd before a new configuration is applied.
 */
#include "include/ipc/etcd.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define CYCLES_PER_LEASE 5 /* etcd requests per site lease, as in agent/core/site/site_role.c */

static void copy_string_or_empty(char *to, size_t size, const char *from)
{
	(void)snprintf(to, size, "%s", from ? from : "");
}

int etcd_send_settings(int fd, const struct config *config, struct etcd_settings *s)
{
	const struct local_site_config *site = &config->site;
	const struct site_config *other = config_get_paired_site(config);
	ssize_t n;

	s->kind = ETCD_SETTINGS;
	s->timeout_us = site->lease_us / CYCLES_PER_LEASE;
	s->fails_over = !site->failover_manual;
	s->hold_s = site->failover_hold_us / USEC_PER_SEC;
	s->limit = site->failover_limit;
	for (size_t i = 0; i < ETCD_MEMBERS_MAX && site->etcd[i]; i++)
		copy_string_or_empty(s->url[i], ETCD_URL_SIZE, site->etcd[i]);
	copy_string_or_empty(s->ca, sizeof s->ca, site->etcd_ca);
	copy_string_or_empty(s->certificate, sizeof s->certificate, site->etcd_certificate);
	copy_string_or_empty(s->key, sizeof s->key, site->etcd_key);
	copy_string_or_empty(s->user, sizeof s->user, site->etcd_user);
	copy_string_or_empty(s->password_file, sizeof s->password_file, site->etcd_password_file);
	copy_string_or_empty(s->pair, sizeof s->pair, other->uuid);
	copy_string_or_empty(s->site[0], sizeof s->site[0], config->managed.uuid);
	copy_string_or_empty(s->site[1], sizeof s->site[1], other->cluster_uuid);
	n = send(fd, s, sizeof *s, MSG_DONTWAIT | MSG_NOSIGNAL);
	explicit_bzero(s, sizeof *s);
	return n < 0 ? -errno : 0;
}
