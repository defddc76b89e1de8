/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Makes sure that the node's outgoing connections use its own addresses, not a floating IP, as
 * their source (rule G27). For IPv4, the kernel uses the first address of the interface or of the
 * destination's subnet. Floating IPs must therefore come after the node's own addresses, as
 * secondary addresses. A secondary address also creates no route, and its removal affects no other
 * address. The order must be repaired when another program removes the node's addresses and adds
 * them again.
 */
#include "lib/net/internal.h"

#include <linux/if_addr.h>

/*
 * The maximum number of addresses to reorder before pausing. The pause keeps the event loop
 * responsive even if another program keeps changing the order back.
 */
#define MOVES_MAX 16
#define PAUSE_US  (20 * USEC_PER_MSEC)

/*
 * Marks the table entries of held floating IPs with NET_ADDRESS_PROTO. Kernels before 5.18 do not
 * store this mark (IFA_PROTO) themselves.
 */
static void mark_our_addresses(const struct net *net, struct net_table *t)
{
	for (size_t i = 0; i < t->n_addresses; i++)
		for (size_t k = 0; t->addresses[i].proto == 0 && k < net->fips_used; k++)
			if (net->fips[k].state == FIP_HELD &&
			    net->fips[k].address.link == t->addresses[i].link &&
			    net_ip_equal(&net->fips[k].address.ip, &t->addresses[i].ip))
				t->addresses[i].proto = NET_ADDRESS_PROTO;
}

/*
 * Returns whether `entry` precedes the node's own addresses in the interface's address list. With
 * `in_subnet`, `entry` is compared with the addresses in the same subnet. Without `in_subnet`, it
 * is compared with all primary addresses.
 */
static bool precedes_node_address(const struct net_table *t, const struct net_address *entry,
				  bool in_subnet)
{
	bool passed = false;

	for (const struct net_address *a = t->addresses; a < t->addresses + t->n_addresses; a++) {
		if (a == entry)
			passed = true;
		if (a->link != entry->link || a->ip.family != AF_INET ||
		    a->proto == NET_ADDRESS_PROTO)
			continue;
		if (in_subnet ? a->prefix == entry->prefix &&
					net_ip_same_subnet(&a->subnet, &entry->subnet, a->prefix)
			      : !(a->flags & IFA_F_SECONDARY))
			return passed;
	}
	return false;
}

static bool fip_precedes_node_address(const struct net_table *t, const struct net_address *entry)
{
	return precedes_node_address(t, entry, true) ||
	       (!(entry->flags & IFA_F_SECONDARY) && precedes_node_address(t, entry, false));
}

/*
 * Moves an address to the end of its interface's list by removing it and adding it again. To avoid
 * an outage in between, the same address is added temporarily with another prefix length.
 */
static void move_address_to_end(struct net *net, const struct fip *f,
				const struct net_address *entry)
{
	struct net_address placeholder = f->address;

	placeholder.prefix = f->address.prefix == 32 ? 31 : 32;
	placeholder.flags = IFA_F_NOPREFIXROUTE;
	if (netlink_address_add(&net->netlink, &placeholder, true) < 0)
		return;
	if (fip_remove_address_entry(net, entry, entry->flags & IFA_F_SECONDARY) < 0 ||
	    netlink_address_add(&net->netlink, &f->address, false) >= 0)
		(void)fip_remove_address_entry(net, &placeholder, true);
	/*
	 * If the address was removed but could not be added again, the placeholder is left in
	 * place, so that the floating IP stays reachable until the next attempt.
	 */
}

static const struct net_address *find_fip_entry(const struct net_table *t, const struct fip *f,
						bool same_prefix)
{
	for (size_t i = 0; i < t->n_addresses; i++) {
		const struct net_address *a = &t->addresses[i];

		if (a->link == f->address.link && net_ip_equal(&a->ip, &f->address.ip) &&
		    (a->prefix == f->address.prefix) == same_prefix)
			return a;
	}
	return NULL;
}

/*
 * Corrects the position and the prefix length of one floating IP on its interface. Returns whether
 * anything was changed.
 */
static bool fix_fip_order_and_prefix(struct net *net, struct fip *f, const struct net_table *t,
				     bool secondary)
{
	const struct net_address *entry, *other;

	f->address.prefix = fip_choose_prefix(t, f);
	entry = find_fip_entry(t, f, true);
	if (entry && !(entry->flags & IFA_F_SECONDARY) != secondary &&
	    fip_precedes_node_address(t, entry)) {
		move_address_to_end(net, f, entry);
		return true;
	}
	other = secondary ? NULL : find_fip_entry(t, f, false);
	if (!other || (entry && other->proto != NET_ADDRESS_PROTO) ||
	    (!entry && netlink_address_add(&net->netlink, &f->address, false) < 0))
		return false;
	return fip_remove_address_entry(net, other, false) >= 0;
}

void net_fix_address_order(struct net *net, ha_time now)
{
	_cleanup_(table_free_entries) struct net_table t = {0};
	int left = MOVES_MAX;

	net->sources_stale = false;
	if (net->fips_used == 0)
		return;
	if (net_dump_addresses_to_table(net, &t) < 0) {
		net->sources_stale = true;
		net->sources_at = ha_time_add(now, PAUSE_US);
		return;
	}
	mark_our_addresses(net, &t);
	/*
	 * Move the secondary addresses in the first pass, and the primary ones in the second. When
	 * a primary address is removed, the kernel promotes the next address of its subnet, which
	 * must not be another floating IP.
	 */
	for (int pass = 0; pass < 2; pass++)
		for (size_t i = 0; i < net->fips_used && left > 0; i++)
			if (net->fips[i].state == FIP_HELD &&
			    net->fips[i].address.ip.family == AF_INET)
				left -= fix_fip_order_and_prefix(net, &net->fips[i], &t, pass == 0);
	net->sources_stale = left == 0;
	if (left < MOVES_MAX)
		net->sources_at = ha_time_add(now, PAUSE_US);
}
