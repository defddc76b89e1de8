/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Floating IPs on this node that net_fip_start() has not put here (rule G24): those that a former
 * agent has left, and those that other programs add.
 */
#include "net/internal.h"

#include <linux/if_addr.h>
#include <stdio.h>

/* ---- left by a former agent ---- */

/* The only address of an interface that the configuration does not name may be the node's own,
 * configured by mistake (rule G24). */
static bool may_be_left(const struct net *net, const struct net_table *now,
			const struct net_address *row, const struct net_fip_config *config)
{
	const struct net_link *link = table_link(&net->table, row->link);

	return !choose_ignores(net, config, link) &&
	       (!table_is_lone(now, row) ||
		link == table_link_by_name(&net->table, config->interface));
}

static bool is_in_list(const struct net *net, const struct net_table *now,
		       const struct net_address *row, const struct net_fip_config *list, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		struct net_ip ip;

		if (list[i].family != row->ip.family)
			continue;
		ip = net_ip_from(list[i].family, &list[i].address);
		if (net_ip_equal(&ip, &row->ip))
			return may_be_left(net, now, row, &list[i]);
	}
	return false;
}

static bool is_in_use(const struct net *net, const struct net_address *row)
{
	for (size_t i = 0; i < net->fips_used; i++) {
		const struct fip *f = &net->fips[i];

		if ((f->state == FIP_ADDING || f->state == FIP_HELD) &&
		    f->address.link == row->link && net_ip_equal(&f->address.ip, &row->ip))
			return true;
	}
	return false;
}

bool net_keeps_marks(struct net *net)
{
	_cleanup_(table_done) struct net_table now = {0};

	if (monitor_addresses(net, &now) < 0)
		return false;
	for (size_t i = 0; i < now.n_addresses; i++)
		if (now.addresses[i].proto) /* that of loopback has one of the kernel itself */
			return true;
	return false;
}

int net_clean(struct net *net, const struct net_fip_config *list, size_t n)
{
	_cleanup_(table_done) struct net_table now = {0};
	int removed = 0, failed = routes_clean(net), r;

	r = monitor_addresses(net, &now);
	if (r < 0)
		return r;
	for (size_t i = 0; i < now.n_addresses; i++) {
		const struct net_address *row = &now.addresses[i];

		if (row->proto != NET_ADDRESS_PROTO && !is_in_list(net, &now, row, list, n))
			continue;
		if (is_in_use(net, row))
			continue;
		r = remove_address(net, row->link, &row->ip);
		if (r < 0)
			failed = r; /* the others go nevertheless */
		else
			removed++;
	}
	return failed < 0 ? failed : removed;
}

/* ---- added by other programs ---- */

/* How often an address is taken away, then it stays: two programs that never give in help
 * nobody. */
#define FIGHT_US (3600 * USEC_PER_SEC)
#define FIGHTS	 5

static bool is_looked_after(const struct net *net, const struct net_ip *ip)
{
	for (size_t i = 0; i < net->fips_used; i++)
		if (net->fips[i].state != FIP_IDLE && net_ip_equal(&net->fips[i].address.ip, ip))
			return true;
	return false;
}

static enum net_stray judge(const struct net *net, const struct net_address *row,
			    const struct net_fip_config *config)
{
	const struct net_link *link = table_link(&net->table, row->link);
	const struct net_link *home = table_link_by_name(&net->table, config->interface);

	if (!link || row->flags & (IFA_F_TENTATIVE | IFA_F_DADFAILED))
		return NET_STRAY_NONE; /* it is not in use */
	if (link == home)
		return NET_STRAY_FOUND;
	if (row->ip.family == AF_INET6 && net_ip_is_link_local(&row->ip))
		return NET_STRAY_NONE; /* each link may have the same link-local address */
	if (choose_ignores(net, config, link))
		return NET_STRAY_QUIET;
	return table_is_lone(&net->table, row) ? NET_STRAY_LONE : NET_STRAY_FOUND;
}

/* The worst, of several interfaces. */
static enum net_stray find(const struct net *net, const struct net_fip_config *config,
			   const struct net_address **ret)
{
	const struct net_ip ip = net_ip_from(config->family, &config->address);
	enum net_stray worst = NET_STRAY_NONE;

	for (size_t i = 0; i < net->table.n_addresses; i++) {
		const struct net_address *row = &net->table.addresses[i];
		enum net_stray stray =
			net_ip_equal(&row->ip, &ip) ? judge(net, row, config) : NET_STRAY_NONE;

		if (stray <= worst)
			continue;
		worst = stray;
		*ret = row;
	}
	return worst;
}

static unsigned int count_removals(const struct net *net, const struct net_ip *ip, ha_time now)
{
	unsigned int n = 0;

	for (size_t i = 0; i < REMOVALS_MAX && i < net->n_removals; i++)
		n += net_ip_equal(&net->removals[i].ip, ip) &&
		     ha_time_since(now, net->removals[i].at) < FIGHT_US;
	return n;
}

bool net_is_contended(const struct net *net, const struct net_fip_config *config, ha_time now)
{
	const struct net_ip ip = net_ip_from(config->family, &config->address);

	if (count_removals(net, &ip, now) == 0)
		return false;
	for (size_t i = 0; i < net->table.n_addresses; i++) {
		const struct net_address *row = &net->table.addresses[i];

		if (net_ip_equal(&row->ip, &ip) && judge(net, row, config) == NET_STRAY_QUIET)
			return false;
	}
	return true;
}

enum net_stray net_find_stray(const struct net *net, const struct net_fip_config *config,
			      ha_time now, char ret_interface[NET_IFNAME_MAX])
{
	const struct net_address *row = NULL;
	enum net_stray stray = find(net, config, &row);

	if (stray == NET_STRAY_NONE)
		return NET_STRAY_NONE;
	if (stray != NET_STRAY_QUIET && is_looked_after(net, &row->ip))
		return NET_STRAY_NONE;
	snprintf(ret_interface, NET_IFNAME_MAX, "%s", table_link(&net->table, row->link)->name);
	return stray == NET_STRAY_FOUND && count_removals(net, &row->ip, now) >= FIGHTS
		       ? NET_STRAY_FOUGHT
		       : stray;
}

int net_remove_stray(struct net *net, const struct net_fip_config *config, ha_time now)
{
	const struct net_address *row = NULL;

	(void)monitor_drain(net); /* one may have come a moment ago */
	while (find(net, config, &row) == NET_STRAY_FOUND) {
		struct removal removal = {.ip = row->ip, .at = now};
		int r = remove_address(net, row->link, &removal.ip);

		if (r < 0)
			return r;
		net->removals[net->n_removals++ % REMOVALS_MAX] = removal;
	}
	return 0;
}
