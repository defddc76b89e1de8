/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps the table of links and addresses up to date from netlink notifications. */
#include "lib/net/filter.h"
#include "lib/net/internal.h"

#include <errno.h>
#include <linux/rtnetlink.h>

/*
 * The maximum number of netlink datagrams read in one call. The rest wait for the next
 * net_dispatch().
 */
#define DRAIN_MAX 64

/*
 * Schedules a re-evaluation of the floating IPs that are on this interface or could now be added to
 * it. `named` is set if the interface has a new name or alternative name.
 */
static void mark_fips_dirty_on_link(struct net *net, int link, bool named)
{
	for (size_t i = 0; i < net->fips_used; i++) {
		struct fip *f = &net->fips[i];

		if (f->address.link == link)
			f->query.disturbed = true;
		/* A macvlan interface takes its entry in the unicast filter with it. */
		f->dirty |= f->address.link == link || f->absent_error ||
			    f->config.has_virtual_mac || (named && *f->config.interface);
	}
}

/*
 * Schedules a re-evaluation of the floating IPs that equal this address or are in its subnet. Also
 * schedules a check of the address order if the interface carries a floating IP.
 */
static void mark_fips_dirty_in_subnet(struct net *net, const struct net_address *address)
{
	for (size_t i = 0; i < net->fips_used; i++) {
		struct fip *f = &net->fips[i];

		f->dirty |= net_ip_equal(&address->ip, &f->address.ip) ||
			    net_ip_same_subnet(&address->subnet, &f->address.ip, address->prefix);
		net->sources_stale |=
			address->ip.family == AF_INET && address->link == f->address.link;
	}
}

/* Stores the alternative names of an interface in the table. Returns their number, or -errno. */
static int store_link_aliases(struct net_table *table, const struct nlmsghdr *message, int link)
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

static int apply_link_message(struct net *net, const struct nlmsghdr *message)
{
	struct net_link link, *was;
	bool named = false; /* The interface has a new name or alternative name. */
	int r = netlink_parse_link(message, &link);

	if (r < 0)
		return r;
	was = table_find_link(&net->table, link.index);
	if (message->nlmsg_type == RTM_DELLINK) {
		net->links_changed = true;
		table_drop_link(&net->table, link.index);
	} else {
		int before = (int)table_drop_aliases(&net->table, link.index);

		if (was && !net_link_is_running(was) && net_link_is_running(&link))
			net->recovered_link = link.index;
		named = !was || strcmp(was->name, link.name) != 0;
		net->links_changed |= !was || was->port != link.port ||
				      memcmp(was->mac, link.mac, sizeof link.mac) != 0 ||
				      net_link_is_running(was) != net_link_is_running(&link);
		r = table_put_link(&net->table, &link);
		if (r >= 0)
			r = store_link_aliases(&net->table, message, link.index);
		named |= r != before;
		net->links_changed |= named;
	}
	mark_fips_dirty_on_link(net, link.index, named);
	return r;
}

static int apply_address_message(struct net *net, const struct nlmsghdr *message)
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
		/*
		 * Report only new addresses. RTM_NEWADDR is also sent when the lifetime of an
		 * existing address is renewed.
		 */
		if (r > 0)
			net->addresses_changed = true;
	}
	mark_fips_dirty_in_subnet(net, &address);
	return r;
}

static int apply_forwarding_message(struct net *net, const struct nlmsghdr *message)
{
	struct net_link *link;
	bool router;
	int index, r;

	r = netlink_parse_forwarding(message, &index, &router);
	if (r < 0)
		return r;
	link = table_find_link(&net->table, index);
	if (link)
		link->router = router;
	return 0;
}

static int apply_netlink_message(const struct nlmsghdr *message, void *arg)
{
	struct net *net = arg;
	int r = 0;

	if (message->nlmsg_type == RTM_NEWLINK || message->nlmsg_type == RTM_DELLINK)
		r = apply_link_message(net, message);
	else if (message->nlmsg_type == RTM_NEWADDR || message->nlmsg_type == RTM_DELADDR)
		r = apply_address_message(net, message);
	else if (message->nlmsg_type == RTM_NEWNETCONF)
		r = apply_forwarding_message(net, message);
	if (r < 0 && r != -ENOMSG)
		/* After a parse error or an allocation failure, resynchronize with a dump. */
		net->table_stale = true;
	/*
	 * Check the routes of the floating IPs, because the kernel removes routes together with an
	 * interface or address and does not always send a notification for them.
	 */
	if (r != -ENOMSG)
		routes_schedule_check(net, message->nlmsg_type == RTM_NEWADDR);
	return 0;
}

bool net_drain_notifications(struct net *net)
{
	for (int i = 0; i < DRAIN_MAX; i++) {
		int r = netlink_monitor_read(&net->netlink, apply_netlink_message, net);

		if (r == 0)
			return true;
		if (r < 0)
			net->table_stale = true;
	}
	return false;
}

static int collect_dumped_link(const struct nlmsghdr *message, void *arg)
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
	return r < 0 ? r : store_link_aliases(table, message, link.index);
}

static int collect_dumped_address(const struct nlmsghdr *message, void *arg)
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

int net_dump_addresses_to_table(struct net *net, struct net_table *table)
{
	return netlink_dump_addresses(&net->netlink, AF_UNSPEC, 0, collect_dumped_address, table);
}

int net_resync_table(struct net *net)
{
	_cleanup_(table_free_entries) struct net_table dumped = {0};
	struct net_table old;
	int r;

	/*
	 * Apply the pending notifications before the dump, so that they cannot overwrite the dump's
	 * newer data. A notification that arrives during the dump may still be older than the dump.
	 * That causes at worst an unnecessary repair, because later notifications correct the
	 * table.
	 */
	(void)net_drain_notifications(net);
	r = netlink_dump_links(&net->netlink, collect_dumped_link, &dumped);
	if (r >= 0)
		r = net_dump_addresses_to_table(net, &dumped);
	if (r < 0)
		return r;
	old = net->table;
	net->table = dumped;
	dumped = old;
	net->table_stale = false;
	net->addresses_changed = net->links_changed = net->sources_stale = true;
	for (size_t i = 0; i < net->fips_used; i++)
		net->fips[i].dirty = net->fips[i].query.disturbed = true;
	routes_schedule_check(net, false);
	return 0;
}

static int update_socket_filter(const struct net *net, struct sock *s)
{
	uint32_t tails[FILTER_ADDRESSES_MAX];
	size_t n = gateway_list_address_tails(net, s->family, tails);

	for (size_t i = 0; i < net->fips_used; i++) {
		const struct fip *f = &net->fips[i];

		if (f->address.ip.family == s->family &&
		    (f->state == FIP_CHECKING || f->state == FIP_ADDING || f->state == FIP_HELD ||
		     f->query.active))
			tails[n++] = net_ip_last_32_bits(&f->address.ip);
	}
	return sock_listen_for_addresses(s, tails, n);
}

int net_update_socket_filters(struct net *net)
{
	int r = update_socket_filter(net, &net->arp);

	if (r >= 0)
		r = update_socket_filter(net, &net->nd);
	/* A failure is tolerable, because it only disables a warning. */
	(void)!virtual_mac_update_socket_filter(net);
	if (r >= 0)
		net->filters_stale = false;
	return r;
}
