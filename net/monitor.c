/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the kernel tells: netlink messages keep the table. */
#include "net/filter.h"
#include "net/internal.h"

#include <errno.h>
#include <linux/rtnetlink.h>

/* How many messages are read at once; the rest waits for the next dispatch. */
#define DRAIN_MAX 64

/* Marks the floating IPs that are on this link, or could be now. */
static void mark_link(struct net *net, int link, bool named)
{
	for (size_t i = 0; i < net->fips_used; i++) {
		struct fip *f = &net->fips[i];

		if (f->address.link == link)
			f->ask.disturbed = true;
		f->dirty |= f->address.link == link || f->away || (named && *f->config.interface);
	}
}

/* Marks floating IPs with this address, or of its subnet. The order of addresses counts only beside
 * one of ours. */
static void mark_subnet(struct net *net, const struct net_address *address)
{
	for (size_t i = 0; i < net->fips_used; i++) {
		struct fip *f = &net->fips[i];

		f->dirty |= net_ip_equal(&address->ip, &f->address.ip) ||
			    net_ip_same_subnet(&address->subnet, &f->address.ip, address->prefix);
		net->sources_stale |=
			address->ip.family == AF_INET && address->link == f->address.link;
	}
}

/* Returns how many alternative names the link has. */
static int take_aliases(struct net_table *table, const struct nlmsghdr *message, int link)
{
	const char *name;
	int n = 0, r;

	while ((name = netlink_parse_alias(message, (unsigned int)n))) {
		r = table_append_alias(table, link, name);
		if (r < 0)
			return r;
		n++;
	}
	return n;
}

static int apply_link(struct net *net, const struct nlmsghdr *message)
{
	struct net_link link, *was;
	bool named = false; /* it has a name that it had not */
	int r = netlink_parse_link(message, &link);

	if (r < 0)
		return r;
	was = table_link(&net->table, link.index);
	if (message->nlmsg_type == RTM_DELLINK) {
		net->links_changed = true;
		table_drop_link(&net->table, link.index);
	} else {
		int before = (int)table_drop_aliases(&net->table, link.index);

		if (was && !net_link_is_running(was) && net_link_is_running(&link))
			net->link_back = link.index;
		named = !was || strcmp(was->name, link.name) != 0;
		net->links_changed |= !was || was->port != link.port ||
				      net_link_is_running(was) != net_link_is_running(&link);
		r = table_put_link(&net->table, &link);
		if (r >= 0)
			r = take_aliases(&net->table, message, link.index);
		named |= r != before;
		net->links_changed |= named;
	}
	mark_link(net, link.index, named);
	return r;
}

static int apply_address(struct net *net, const struct nlmsghdr *message)
{
	struct net_address address;
	int r = netlink_parse_address(message, &address);

	if (r < 0)
		return r;
	if (message->nlmsg_type == RTM_DELADDR) {
		table_drop_address(&net->table, &address);
		net->addresses_changed = true;
	} else {
		r = table_put_address(&net->table, &address);
		if (r > 0) /* not merely a lifetime renewed */
			net->addresses_changed = true;
	}
	mark_subnet(net, &address);
	return r;
}

static int apply_forwarding(struct net *net, const struct nlmsghdr *message)
{
	struct net_link *link;
	bool router;
	int index, r;

	r = netlink_parse_forwarding(message, &index, &router);
	if (r < 0)
		return r;
	link = table_link(&net->table, index);
	if (link)
		link->router = router;
	return 0;
}

static int apply(const struct nlmsghdr *message, void *arg)
{
	struct net *net = arg;
	int r = 0;

	if (message->nlmsg_type == RTM_NEWLINK || message->nlmsg_type == RTM_DELLINK)
		r = apply_link(net, message);
	else if (message->nlmsg_type == RTM_NEWADDR || message->nlmsg_type == RTM_DELADDR)
		r = apply_address(net, message);
	else if (message->nlmsg_type == RTM_NEWNETCONF)
		r = apply_forwarding(net, message);
	if (r < 0 && r != -ENOMSG)
		net->table_stale = true; /* not understood or no memory: a dump tells anew */
	/* The kernel removes routes with a link or an address, and does not always tell. */
	if (r != -ENOMSG)
		routes_look(net, message->nlmsg_type == RTM_NEWADDR);
	return 0;
}

bool monitor_drain(struct net *net)
{
	for (int i = 0; i < DRAIN_MAX; i++) {
		int r = netlink_monitor_read(&net->netlink, apply, net);

		if (r == 0)
			return true;
		if (r < 0)
			net->table_stale = true;
	}
	return false;
}

static int collect_link(const struct nlmsghdr *message, void *arg)
{
	struct net_table *table = arg;
	struct net_link link;
	int r;

	if (!message) {
		table->n_links = table->n_aliases = 0;
		return 0;
	}
	if (netlink_parse_link(message, &link) < 0)
		return 0;
	r = table_append_link(table, &link);
	return r < 0 ? r : take_aliases(table, message, link.index);
}

static int collect_address(const struct nlmsghdr *message, void *arg)
{
	struct net_table *table = arg;
	struct net_address address;
	int r;

	if (!message) {
		table->n_addresses = 0;
		return 0;
	}
	r = netlink_parse_address(message, &address);
	return r < 0 ? 0 : table_append_address(table, &address);
}

int monitor_addresses(struct net *net, struct net_table *table)
{
	return netlink_dump_addresses(&net->netlink, AF_UNSPEC, 0, collect_address, table);
}

int monitor_resync(struct net *net)
{
	_cleanup_(table_done) struct net_table fresh = {0};
	struct net_table old;
	int r;

	/* What waits is older than the dump. What comes meanwhile is read later, and does no harm:
	 * a repair finds the address there, and the last word is right. */
	(void)monitor_drain(net);
	r = netlink_dump_links(&net->netlink, collect_link, &fresh);
	if (r >= 0)
		r = monitor_addresses(net, &fresh);
	if (r < 0)
		return r;
	old = net->table;
	net->table = fresh;
	fresh = old;
	net->table_stale = false;
	net->addresses_changed = net->links_changed = net->sources_stale = true;
	for (size_t i = 0; i < net->fips_used; i++)
		net->fips[i].dirty = net->fips[i].ask.disturbed = true;
	routes_look(net, false);
	return 0;
}

static int filter_of(const struct net *net, struct sock *s)
{
	uint32_t tails[FILTER_ADDRESSES_MAX];
	size_t n = gateway_tails(net, s->family, tails);

	for (size_t i = 0; i < net->fips_used; i++) {
		const struct fip *f = &net->fips[i];

		if (f->address.ip.family == s->family &&
		    (f->state == FIP_CHECKING || f->state == FIP_ADDING || f->state == FIP_HELD ||
		     f->ask.open))
			tails[n++] = net_ip_tail(&f->address.ip);
	}
	return sock_listen(s, tails, n);
}

int monitor_filters(struct net *net)
{
	int r = filter_of(net, &net->arp);

	if (r >= 0)
		r = filter_of(net, &net->nd);
	if (r >= 0)
		net->filters_stale = false;
	return r;
}
