/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Two sites, of which one is active (docs/sites.md): values and times. */
#include "config/internal.h"

#include <string.h>

/* ---- members of etcd ---- */

static int parse_endpoint(const struct config_slot *slot, const char *text, struct config_why *why)
{
	size_t n = strlen(text);

	if ((strncmp(text, "http://", 7) != 0 && strncmp(text, "https://", 8) != 0) ||
	    n >= ETCD_URL_SIZE || strpbrk(text, " \t@") || text[n - 1] == '/')
		return config_why_set(why,
				      "must be a URL such as \"https://192.0.2.20:2379\", with at "
				      "most %d characters",
				      ETCD_URL_SIZE - 1);
	return config_add_word(slot, text);
}

const struct config_type config_type_endpoints = {.expect = "a list of URLs in quotes",
						  .kinds = KIND_LIST | KIND_STRING,
						  .parse = parse_endpoint,
						  .print = config_print_words,
						  .free = config_free_words};

/* ---- questions ---- */

const struct site_config *config_partner(const struct config *config)
{
	for (uint8_t i = 0; i < config->n_sites; i++)
		if (config->sites[i].cluster_uuid && config->managed.uuid)
			return &config->sites[i];
	return NULL;
}

bool config_group_by_site(const struct config *config, uint16_t group)
{
	return config->groups[group].site && config->site.etcd;
}

static uint64_t margin_us(const struct config *config)
{
	uint64_t watchdog = 2 * config->watchdog.timeout_us,
		 margin = config->timing.lease_margin_us;

	return config->watchdog.device && watchdog > margin ? watchdog : margin;
}

/* As core/site.c has it, with the timeout ratio 1. */
uint64_t config_site_wait_us(const struct config *config)
{
	const struct timing_config *t = &config->timing;
	uint64_t both = config->site.lease_us + t->lease_us;

	return both + both / 1000000 * t->drift_ppm + margin_us(config) + t->lease_margin_us +
	       t->stall_timeout_us;
}

void config_site_to_core(const struct config *config, struct core_config *ret)
{
	const struct site_config *other = config_partner(config);
	const struct own_site_config *site = &config->site;

	if (!other || !site->address)
		return;
	ret->site = true;
	ret->site_odd = strcmp(config->managed.uuid, other->cluster_uuid) > 0;
	ret->site_wait_us = site->start_wait_us;
	if (!site->etcd)
		return;
	ret->site_lease_us = site->lease_us;
	ret->site_margin_us = margin_us(config);
	ret->site_failover_us = site->failover_after_us;
}
