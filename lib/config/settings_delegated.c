/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What the configure role must leave as root has written it, whichever keys it sets. The rules
 * compare the configurations before and after the edit (docs/design/delegation.md).
 */
#include "lib/config/settings.h"

#include "lib/util/redact.h"

#include <string.h>

static const char *find_url_path(const char *url)
{
	return strchr(url + strlen("https://"), '/') ?: "/";
}

static bool is_request_redirected(const struct monitor_config *old,
				  const struct monitor_config *next)
{
	return next && (next->send || next->quit) &&
	       (next->port != old->port || strcmp(next->address ?: "", old->address ?: "") != 0);
}

/* The role can neither restore a program, nor read a path or a request, which may be secret. */
static int check_monitor(struct settings_edit *edit, const struct monitor_config *old, bool is_set)
{
	int i = config_find_monitor(edit->config, old->name);
	const struct monitor_config *next = i < 0 ? NULL : &edit->config->monitors[i];

	if (old->type == MONITOR_SCRIPT && (!next || next->type != MONITOR_SCRIPT))
		return settings_need_root(edit, "only root may replace the program of check %s",
					  old->name);
	if (is_request_redirected(old, next))
		return settings_need_root(edit,
					  "only root may send the hidden request of check %s to "
					  "another address. You can set the address and the check "
					  "together",
					  old->name);
	if (!old->url || !next || !next->url || strcmp(old->url, next->url) == 0)
		return 0;
	if (strstr(next->url, REDACTED))
		return settings_refuse(edit, "the URL contains \"" REDACTED "\". Enter its path");
	if (!is_set && strcmp(find_url_path(old->url), "/") != 0)
		return settings_need_root(
			edit,
			"only root may send the hidden path of check %s to another "
			"address. You can set the address and the check together",
			old->name);
	return 0;
}

/* The command cannot verify an address that is routed, or has no duplicate check. */
static int check_address(struct settings_edit *edit, const struct config *before,
			 const struct resource_config *resource)
{
	const struct net_fip_config *fip = resource->fip;

	for (uint16_t r = 0; r < before->n_resources; r++) {
		const struct net_fip_config *old = before->resources[r].fip;

		if (!old || old->family != fip->family ||
		    memcmp(&old->address, &fip->address, fip->family == AF_INET ? 4 : 16) != 0)
			continue;
		if (old->prefix == fip->prefix)
			return 0;
		return settings_need_root(edit, "only root may change the prefix length of %s",
					  resource->name);
	}
	if (fip->routed || !fip->check_ms)
		return settings_need_root(edit, "only root may change the address of %s",
					  resource->name);
	return 0;
}

static int check_exclusion(struct settings_edit *edit, const struct exclusion_config *old)
{
	int i = config_find_object(edit->config, CONFIG_EXCLUSION, old->name);

	if (!old->absolute ||
	    (i >= 0 && edit->config->exclusions[i].absolute &&
	     memcmp(old->groups, edit->config->exclusions[i].groups, sizeof old->groups) == 0))
		return 0;
	return settings_need_root(edit, "only root may change the absolute exclusion %s",
				  old->name);
}

/* `together` uses the same key, so ending it would also end an order that root has set. */
static int check_start_order(struct settings_edit *edit, const struct group_config *old,
			     const struct group_config *next)
{
	if (old->n_start_after == 0 || old->start_same_node || !next->start_same_node)
		return 0;
	return settings_need_root(edit, "only root may change the start order of group %s",
				  old->name);
}

/* The nodes of a database's group are those of its replicas. */
static int check_database(struct settings_edit *edit, const struct config *before,
			  const struct resource_config *database)
{
	if (group_node_mask(&before->groups[database->group]) ==
	    group_node_mask(&edit->config->groups[database->group]))
		return 0;
	return settings_need_root(edit, "only root may add or remove a replica of database %s",
				  database->name);
}

int settings_check_delegated_edit(struct settings_edit *edit, const struct config *before)
{
	const struct config *after = edit->config;
	const char *device = before->cluster_watchdog.device;
	int r = 0;

	if (device && strcmp(device, after->cluster_watchdog.device ?: "") != 0)
		return settings_need_root(edit, "only root may change the watchdog");
	for (uint16_t i = 0; r >= 0 && i < before->n_monitors; i++)
		r = check_monitor(edit, &before->monitors[i],
				  strcmp(before->monitors[i].name, edit->replaced_check) == 0);
	for (uint16_t i = 0; r >= 0 && i < after->n_resources; i++)
		if (after->resources[i].fip)
			r = check_address(edit, before, &after->resources[i]);
	for (uint8_t i = 0; r >= 0 && i < before->n_exclusions; i++)
		r = check_exclusion(edit, &before->exclusions[i]);
	for (uint16_t i = 0; r >= 0 && i < before->n_groups; i++)
		r = check_start_order(edit, &before->groups[i], &after->groups[i]);
	for (uint8_t i = 0; r >= 0 && i < before->n_databases; i++)
		r = check_database(edit, before, &before->resources[before->databases[i].resource]);
	return r;
}
