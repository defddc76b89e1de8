/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Handles local duplicates, which are floating IPs that are present on this node although
 * net_fip_start() did not add them (rule G24). They were either left by a previous daemon or added
 * by another program.
 */
#include "lib/net/internal.h"

#include <linux/if_addr.h>
#include <stdio.h>

/* ---- addresses left by a previous daemon ---- */

/*
 * Returns whether an address that matches a configured floating IP may be removed as a leftover.
 * The only address of an interface is kept, unless the configuration names that interface. Such an
 * address may be the node's own, entered as a floating IP by mistake (rule G24).
 */
static bool may_be_leftover_fip(const struct net *net, const struct net_table *now,
				const struct net_address *entry,
				const struct net_fip_config *config)
{
	const struct net_link *link = table_find_link(&net->table, entry->link);

	return !fip_is_ignored_on_link(net, config, link) &&
	       !virtual_mac_is_on_link(config, link) &&
	       (!table_is_sole_address(now, entry) ||
		link == table_find_link_by_name(&net->table, config->interface));
}

static bool is_leftover_of_configured_fip(const struct net *net, const struct net_table *now,
					  const struct net_address *entry,
					  const struct net_fip_config *list, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		struct net_ip ip;

		if (list[i].family != entry->ip.family)
			continue;
		ip = net_ip_from(list[i].family, &list[i].address);
		if (net_ip_equal(&ip, &entry->ip))
			return may_be_leftover_fip(net, now, entry, &list[i]);
	}
	return false;
}

static bool belongs_to_active_fip(const struct net *net, const struct net_address *entry)
{
	for (size_t i = 0; i < net->fips_used; i++) {
		const struct fip *f = &net->fips[i];

		if ((f->state == FIP_ADDING || f->state == FIP_HELD) &&
		    f->address.link == entry->link && net_ip_equal(&f->address.ip, &entry->ip))
			return true;
	}
	return false;
}

bool net_kernel_has_ifa_proto(struct net *net)
{
	_cleanup_(table_free_entries) struct net_table now = {0};

	if (net_dump_addresses_to_table(net, &now) < 0)
		return false;
	for (size_t i = 0; i < now.n_addresses; i++)
		/*
		 * A kernel with IFA_PROTO support marks the addresses that it creates itself, such
		 * as ::1. Any marked address therefore shows support.
		 */
		if (now.addresses[i].proto)
			return true;
	return false;
}

int net_remove_orphans(struct net *net, const struct net_fip_config *list, size_t n)
{
	_cleanup_(table_free_entries) struct net_table now = {0};
	int removed = 0, failed = routes_remove_orphans(net), r;

	r = net_dump_addresses_to_table(net, &now);
	if (r < 0)
		return r;
	for (size_t i = 0; i < now.n_addresses; i++) {
		const struct net_address *entry = &now.addresses[i];

		if (entry->proto != NET_ADDRESS_PROTO &&
		    !is_leftover_of_configured_fip(net, &now, entry, list, n))
			continue;
		if (belongs_to_active_fip(net, entry))
			continue;
		r = fip_remove_address_verified(net, entry->link, &entry->ip);
		if (r < 0)
			/* Remember the error, but still remove the other addresses. */
			failed = r;
		else
			removed++;
	}
	return failed < 0 ? failed : removed;
}

/* ---- addresses added by other programs ---- */

/*
 * Holdfast gives up after removing a duplicate address REMOVAL_LIMIT times within this window, to
 * avoid an endless conflict with the program that keeps adding the address.
 */
#define REMOVAL_WINDOW_US (3600 * USEC_PER_SEC)
#define REMOVAL_LIMIT	  5

static bool is_started_fip(const struct net *net, const struct net_ip *ip)
{
	for (size_t i = 0; i < net->fips_used; i++)
		if (net->fips[i].state != FIP_IDLE && net_ip_equal(&net->fips[i].address.ip, ip))
			return true;
	return false;
}

static enum net_local_dup classify_local_dup(const struct net *net, const struct net_address *entry,
					     const struct net_fip_config *config)
{
	const struct net_link *link = table_find_link(&net->table, entry->link);
	const struct net_link *configured = table_find_link_by_name(&net->table, config->interface);

	if (!link || entry->flags & (IFA_F_TENTATIVE | IFA_F_DADFAILED))
		/* The kernel does not use this address, so it is harmless. */
		return NET_LOCAL_DUP_NONE;
	if (virtual_mac_is_on_link(config, link))
		return NET_LOCAL_DUP_VIRTUAL_MAC;
	if (link == configured)
		return NET_LOCAL_DUP_REMOVABLE;
	if (entry->ip.family == AF_INET6 && net_ip_is_link_local(&entry->ip))
		/* Several interfaces may legitimately have the same link-local address. */
		return NET_LOCAL_DUP_NONE;
	if (fip_is_ignored_on_link(net, config, link))
		return NET_LOCAL_DUP_NOARP;
	return table_is_sole_address(&net->table, entry) ? NET_LOCAL_DUP_SOLE_ADDRESS
							 : NET_LOCAL_DUP_REMOVABLE;
}

/*
 * Looks for copies of the floating IP on all interfaces. Returns the class of the most severe
 * duplicate, and stores its table entry in *ret.
 */
static enum net_local_dup find_worst_local_dup(const struct net *net,
					       const struct net_fip_config *config,
					       const struct net_address **ret)
{
	const struct net_ip ip = net_ip_from(config->family, &config->address);
	enum net_local_dup worst = NET_LOCAL_DUP_NONE;

	for (size_t i = 0; i < net->table.n_addresses; i++) {
		const struct net_address *entry = &net->table.addresses[i];
		enum net_local_dup dup = net_ip_equal(&entry->ip, &ip)
						 ? classify_local_dup(net, entry, config)
						 : NET_LOCAL_DUP_NONE;

		if (dup <= worst)
			continue;
		worst = dup;
		*ret = entry;
	}
	return worst;
}

static unsigned int count_recent_removals(const struct net *net, const struct net_ip *ip,
					  ha_time now)
{
	unsigned int n = 0;

	for (size_t i = 0; i < REMOVALS_MAX && i < net->n_removals; i++)
		n += net_ip_equal(&net->removals[i].ip, ip) &&
		     ha_time_since(now, net->removals[i].at) < REMOVAL_WINDOW_US;
	return n;
}

void net_mark_address_contended(struct net *net, const struct net_fip_config *config, ha_time now)
{
	net->removals[net->n_removals++ % REMOVALS_MAX] =
		(struct removal){.ip = net_ip_from(config->family, &config->address), .at = now};
}

bool net_is_address_contended(const struct net *net, const struct net_fip_config *config,
			      ha_time now)
{
	const struct net_ip ip = net_ip_from(config->family, &config->address);

	if (count_recent_removals(net, &ip, now) == 0)
		return false;
	for (size_t i = 0; i < net->table.n_addresses; i++) {
		const struct net_address *entry = &net->table.addresses[i];

		if (net_ip_equal(&entry->ip, &ip) &&
		    classify_local_dup(net, entry, config) == NET_LOCAL_DUP_NOARP)
			return false;
	}
	return true;
}

enum net_local_dup net_find_local_dup(const struct net *net, const struct net_fip_config *config,
				      ha_time now, char ret_interface[NET_IFNAME_MAX])
{
	const struct net_address *entry = NULL;
	enum net_local_dup dup = find_worst_local_dup(net, config, &entry);

	if (dup == NET_LOCAL_DUP_NONE)
		return NET_LOCAL_DUP_NONE;
	if (dup != NET_LOCAL_DUP_NOARP && is_started_fip(net, &entry->ip))
		return NET_LOCAL_DUP_NONE;
	snprintf(ret_interface, NET_IFNAME_MAX, "%s",
		 table_find_link(&net->table, entry->link)->name);
	return dup == NET_LOCAL_DUP_REMOVABLE &&
			       count_recent_removals(net, &entry->ip, now) >= REMOVAL_LIMIT
		       ? NET_LOCAL_DUP_RECURRING
		       : dup;
}

int net_remove_local_dup(struct net *net, const struct net_fip_config *config, ha_time now)
{
	const struct net_address *entry = NULL;

	/* Update the cached table first, so that recently added copies are removed too. */
	(void)net_drain_notifications(net);
	while (find_worst_local_dup(net, config, &entry) == NET_LOCAL_DUP_REMOVABLE) {
		const struct net_ip ip = entry->ip;
		int r = fip_remove_address_verified(net, entry->link, &ip);

		if (r < 0)
			return r;
		net_mark_address_contended(net, config, now);
	}
	return 0;
}
