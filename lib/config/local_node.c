/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Identifies the local machine among the configured nodes. */
#include "lib/config/internal.h"
#include "include/config_local_node.h"
#include "include/config_node_names.h"

#include "lib/util/address.h"
#include "lib/util/hostname.h"

#include <ifaddrs.h>

bool config_is_local_address(const struct sockaddr_storage *to)
{
	struct ifaddrs *all = NULL;
	bool found = false;

	if (getifaddrs(&all) < 0)
		return false;
	for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next)
		found = i->ifa_addr && address_equal(i->ifa_addr, to);
	freeifaddrs(all);
	return found;
}

bool config_has_local_link(const struct node_config *node)
{
	for (uint8_t k = 0; k < node->n_links; k++)
		if (config_is_local_address(&node->link[k]))
			return true;
	return false;
}

int config_find_local_node(const struct config *config)
{
	char name[HOSTNAME_SIZE] = "";
	int found = hostname_get_node_name(name) < 0 ? -1 : config_find_node(config, name);

	for (uint8_t n = 0; n < config->n_nodes && found < 0; n++)
		if (config_has_local_link(&config->nodes[n]))
			found = n;
	if (found < 0 && *name)
		found = config_match_object(config, CONFIG_NODE, name);
	return found;
}
