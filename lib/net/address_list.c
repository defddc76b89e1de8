/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Lists all addresses of this node, for processes that have no struct net. */
#include "lib/net/netlink.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_addr.h>

struct address_list {
	struct net_local_address *list;
	size_t n;
};

static int collect_local_address(const struct nlmsghdr *message, void *arg)
{
	struct address_list *all = arg;
	struct net_local_address *more;
	struct net_address address;

	if (!message)
		all->n = 0;
	if (!message || netlink_parse_address(message, &address) < 0)
		return 0;
	more = reallocarray(all->list, all->n + 1, sizeof *more);
	if (!more)
		return -ENOMEM;
	all->list = more;
	more += all->n++;
	*more = (struct net_local_address){.family = address.ip.family,
					   .link = address.link,
					   .permanent = address.flags & IFA_F_PERMANENT,
					   .link_local = net_ip_is_link_local(&address.ip),
					   .floating = address.proto == NET_ADDRESS_PROTO};
	(void)inet_ntop(more->family, address.ip.bytes, more->text, sizeof more->text);
	return 0;
}

int net_list_addresses(struct net_local_address **ret_list)
{
	struct address_list all = {0};
	struct netlink netlink;
	int r = netlink_open_requests(&netlink);

	if (r < 0)
		return r;
	r = netlink_dump_addresses(&netlink, AF_UNSPEC, 0, collect_local_address, &all);
	netlink_close(&netlink);
	if (r < 0) {
		free(all.list);
		return r;
	}
	*ret_list = all.list;
	return (int)all.n;
}
