/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The part of a virtual MAC address that the BPF programs cannot provide: the entry in the
 * interface's unicast filter. See docs/design/virtual-mac.md.
 */
#include "lib/net/internal.h"

#include <errno.h>

bool virtual_mac_is_on_link(const struct net_fip_config *config, const struct net_link *link)
{
	return config->has_virtual_mac && link && link->has_mac &&
	       !memcmp(link->mac, config->virtual_mac, NET_MAC_SIZE);
}

int virtual_mac_add_to_filter(struct net *net, const struct fip *f)
{
	const struct net_link *link = table_find_link(&net->table, f->address.link);
	int r;

	if (!f->config.has_virtual_mac)
		return 0;
	if (!link || !net_link_uses_arp(link) || virtual_mac_is_on_link(&f->config, link))
		return -EOPNOTSUPP;
	r = netlink_link_filter_mac(&net->netlink, f->address.link, f->config.virtual_mac, true);
	return r == -EEXIST ? 0 : r;
}

/*
 * Returns whether a held floating IP or a macvlan interface still needs the filter entry. The
 * kernel does not record who owns an entry, so a removal could take away that of the macvlan.
 */
static bool is_filter_entry_needed(const struct net *net, const struct net_fip_config *config,
				   int link)
{
	for (const struct fip *f = net->fips; f < net->fips + net->fips_used; f++)
		if (f->state == FIP_HELD && f->address.link == link && &f->config != config &&
		    f->config.has_virtual_mac &&
		    !memcmp(f->config.virtual_mac, config->virtual_mac, NET_MAC_SIZE))
			return true;
	for (size_t i = 0; i < net->table.n_links; i++)
		if (virtual_mac_is_on_link(config, &net->table.links[i]))
			return true;
	return false;
}

void virtual_mac_remove_from_filter(struct net *net, const struct net_fip_config *config, int link)
{
	/* A failure is tolerable, because the kernel discards the frames that the entry admits. */
	if (config->has_virtual_mac && link && !is_filter_entry_needed(net, config, link))
		(void)!netlink_link_filter_mac(&net->netlink, link, config->virtual_mac, false);
}

bool virtual_mac_is_in_claim(const struct net *net, const struct packet_claim *claim)
{
	for (const struct fip *f = net->fips; f < net->fips + net->fips_used; f++)
		if (f->config.has_virtual_mac && net_ip_equal(&f->address.ip, &claim->ip) &&
		    !memcmp(f->config.virtual_mac, claim->mac, NET_MAC_SIZE))
			return true;
	return false;
}
