/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The node's own addresses stay the source of its connections (rule G27). Of IPv4 the kernel takes
 * the first address of an interface, or of the subnet that a packet goes to. So floating IPs stand
 * behind the node's own, as secondary ones of its subnet: then they bring no route either, and take
 * nobody along when they go. Who removes own addresses and adds them again puts them behind ours.
 */
#include "net/internal.h"

#include <linux/if_addr.h>

/* How many addresses are moved at once; then no more for a while: the loop has other work, and
 * another program may want to be last, too. */
#define MOVES_MAX 16
#define PACE_US	  (20 * USEC_PER_MSEC)

/* Kernels before 5.18 do not keep the mark of ours. */
static void mark_ours(const struct net *net, struct net_table *t)
{
	for (size_t i = 0; i < t->n_addresses; i++)
		for (size_t k = 0; t->addresses[i].proto == 0 && k < net->fips_used; k++)
			if (net->fips[k].state == FIP_HELD &&
			    net->fips[k].address.link == t->addresses[i].link &&
			    net_ip_equal(&net->fips[k].address.ip, &t->addresses[i].ip))
				t->addresses[i].proto = NET_ADDRESS_PROTO;
}

/* Whether `row` stands before the node's first own address of its subnet (`in_subnet`), or else
 * before the first own primary address of its link. */
static bool is_before_own(const struct net_table *t, const struct net_address *row, bool in_subnet)
{
	bool passed = false;

	for (const struct net_address *a = t->addresses; a < t->addresses + t->n_addresses; a++) {
		if (a == row)
			passed = true;
		if (a->link != row->link || a->ip.family != AF_INET ||
		    a->proto == NET_ADDRESS_PROTO)
			continue;
		if (in_subnet ? a->prefix == row->prefix &&
					net_ip_same_subnet(&a->subnet, &row->subnet, a->prefix)
			      : !(a->flags & IFA_F_SECONDARY))
			return passed;
	}
	return false;
}

static bool is_wrong(const struct net_table *t, const struct net_address *row)
{
	return is_before_own(t, row, true) ||
	       (!(row->flags & IFA_F_SECONDARY) && is_before_own(t, row, false));
}

/* What is added goes to the end. Meanwhile the same address with another prefix stands in. */
static void move_behind(struct net *net, const struct fip *f, const struct net_address *row)
{
	struct net_address twin = f->address;

	twin.prefix = f->address.prefix == 32 ? 31 : 32;
	twin.flags = IFA_F_NOPREFIXROUTE;
	if (netlink_address_add(&net->netlink, &twin, true) < 0)
		return;
	if (remove_row(net, row, row->flags & IFA_F_SECONDARY) < 0 ||
	    netlink_address_add(&net->netlink, &f->address, false) >= 0)
		(void)remove_row(net, &twin, true);
	/* else the twin stays for the next look */
}

static const struct net_address *find(const struct net_table *t, const struct fip *f, bool shaped)
{
	for (size_t i = 0; i < t->n_addresses; i++) {
		const struct net_address *a = &t->addresses[i];

		if (a->link == f->address.link && net_ip_equal(&a->ip, &f->address.ip) &&
		    (a->prefix == f->address.prefix) == shaped)
			return a;
	}
	return NULL;
}

/* Returns whether something was changed. */
static bool put_right(struct net *net, struct fip *f, const struct net_table *t, bool secondary)
{
	const struct net_address *row, *other;

	f->address.prefix = choose_prefix(t, f);
	row = find(t, f, true);
	if (row && !(row->flags & IFA_F_SECONDARY) != secondary && is_wrong(t, row)) {
		move_behind(net, f, row);
		return true;
	}
	other = secondary ? NULL : find(t, f, false);
	if (!other || (row && other->proto != NET_ADDRESS_PROTO) ||
	    (!row && netlink_address_add(&net->netlink, &f->address, false) < 0))
		return false;
	return remove_row(net, other, false) >= 0;
}

void source_look(struct net *net, ha_time now)
{
	_cleanup_(table_done) struct net_table t = {0};
	int left = MOVES_MAX;

	net->sources_stale = false;
	if (net->fips_used == 0)
		return;
	if (monitor_addresses(net, &t) < 0) {
		net->sources_stale = true;
		net->sources_at = ha_time_add(now, PACE_US);
		return;
	}
	mark_ours(net, &t);
	/* Secondary addresses first: when a primary one goes, the next of its subnet takes its
	 * place, and by then that is none of ours. */
	for (int pass = 0; pass < 2; pass++)
		for (size_t i = 0; i < net->fips_used && left > 0; i++)
			if (net->fips[i].state == FIP_HELD &&
			    net->fips[i].address.ip.family == AF_INET)
				left -= put_right(net, &net->fips[i], &t, pass == 0);
	net->sources_stale = left == 0;
	if (left < MOVES_MAX)
		net->sources_at = ha_time_add(now, PACE_US);
}
