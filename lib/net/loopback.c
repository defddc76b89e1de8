/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Access to the host addresses of the loopback interface. */
#include "lib/net/loopback.h"

#include "lib/net/netlink.h"

#include <errno.h>
#include <linux/if_addr.h>

struct ip_list {
	struct net_ip *ips;
	size_t n;
};

static int collect_expiring_address(const struct nlmsghdr *message, void *arg)
{
	struct ip_list *list = arg;
	struct net_address entry;
	struct net_ip *more;

	if (!message) {
		list->n = 0;
		return 0;
	}
	if (netlink_parse_address(message, &entry) < 0 || entry.link != LOOPBACK_INDEX ||
	    entry.prefix != net_ip_bits(entry.ip.family) || entry.flags & IFA_F_PERMANENT)
		return 0;
	more = reallocarray(list->ips, list->n + 1, sizeof *more);
	if (!more)
		return -ENOMEM;
	list->ips = more;
	more[list->n++] = entry.ip;
	return 0;
}

int loopback_list_expiring_addresses(struct net_ip **ret)
{
	_cleanup_(netlink_close) struct netlink netlink = {0};
	struct ip_list list = {0};
	int r = netlink_open_requests(&netlink);

	if (r >= 0)
		r = netlink_dump_addresses(&netlink, AF_UNSPEC, LOOPBACK_INDEX,
					   collect_expiring_address, &list);
	if (r < 0) {
		free(list.ips);
		return r;
	}
	*ret = list.ips;
	return (int)list.n;
}

int loopback_remove_address(const struct net_ip *ip)
{
	const struct net_address entry = {.link = LOOPBACK_INDEX,
					  .ip = *ip,
					  .subnet = *ip,
					  .prefix = net_ip_bits(ip->family)};
	_cleanup_(netlink_close) struct netlink netlink = {0};
	int r = netlink_open_requests(&netlink);

	return r < 0 ? r : netlink_address_delete(&netlink, &entry);
}
