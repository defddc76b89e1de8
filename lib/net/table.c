/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A cache of the links and addresses in this network namespace. */
#include "lib/net/table.h"
#include "include/net.h"

#include <errno.h>
#include <linux/if_addr.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <stdio.h>

_Static_assert(TABLE_NAME_SIZE == IF_NAMESIZE, "names are as long as the kernel's");
_Static_assert(TABLE_ALIAS_SIZE == NET_IFNAME_MAX, "and any can be configured");

void table_free_entries(struct net_table *t)
{
	free(t->links);
	free(t->aliases);
	free(t->addresses);
	*t = (struct net_table){0};
}

/*
 * Makes room for one more item. Returns the array, which may have been reallocated. If memory runs
 * out, returns NULL and leaves the array unchanged.
 */
static void *grow_array(void *array, size_t n, size_t *size, size_t item)
{
	size_t new_size = *size ? *size * 2 : 32;
	void *p;

	if (n < *size)
		return array;
	p = reallocarray(array, new_size, item);
	if (p)
		*size = new_size;
	return p;
}

struct net_link *table_find_link(const struct net_table *t, int index)
{
	for (size_t i = 0; i < t->n_links; i++)
		if (t->links[i].index == index)
			return &t->links[i];
	return NULL;
}

struct net_link *table_find_link_by_name(const struct net_table *t, const char *name)
{
	for (size_t i = 0; i < t->n_links; i++)
		if (!strcmp(t->links[i].name, name))
			return &t->links[i];
	for (size_t i = 0; i < t->n_aliases; i++)
		if (!strcmp(t->aliases[i].name, name))
			return table_find_link(t, t->aliases[i].link);
	return NULL;
}

int table_append_link(struct net_table *t, const struct net_link *link)
{
	struct net_link *p = grow_array(t->links, t->n_links, &t->links_size, sizeof(*p));

	if (!p)
		return -ENOMEM;
	t->links = p;
	t->links[t->n_links++] = *link;
	return 0;
}

int table_put_link(struct net_table *t, const struct net_link *link)
{
	struct net_link *old = table_find_link(t, link->index);
	int r;

	if (old) {
		*old = *link;
		return 0;
	}
	r = table_append_link(t, link);
	return r < 0 ? r : 1;
}

int table_append_alias(struct net_table *t, int link, const char *name)
{
	struct net_alias *p = grow_array(t->aliases, t->n_aliases, &t->aliases_size, sizeof(*p));

	if (!p)
		return -ENOMEM;
	t->aliases = p;
	p += t->n_aliases++;
	p->link = link;
	snprintf(p->name, sizeof(p->name), "%s", name);
	return 0;
}

size_t table_drop_aliases(struct net_table *t, int link)
{
	size_t kept = 0, n = t->n_aliases;

	for (size_t i = 0; i < n; i++)
		if (t->aliases[i].link != link)
			t->aliases[kept++] = t->aliases[i];
	t->n_aliases = kept;
	return n - kept;
}

/*
 * Returns the entry with the same interface, address and prefix length, or NULL. The prefix length
 * matters because an interface can have the same address twice with different lengths.
 */
static struct net_address *find_exact_address(const struct net_table *t,
					      const struct net_address *entry)
{
	for (size_t i = 0; i < t->n_addresses; i++) {
		struct net_address *a = &t->addresses[i];

		if (a->link == entry->link && a->prefix == entry->prefix &&
		    net_ip_equal(&a->ip, &entry->ip))
			return a;
	}
	return NULL;
}

int table_append_address(struct net_table *t, const struct net_address *address)
{
	struct net_address *p;

	p = grow_array(t->addresses, t->n_addresses, &t->addresses_size, sizeof(*p));
	if (!p)
		return -ENOMEM;
	t->addresses = p;
	t->addresses[t->n_addresses++] = *address;
	return 0;
}

int table_put_address(struct net_table *t, const struct net_address *address)
{
	struct net_address *old = find_exact_address(t, address);
	int r;

	if (old) {
		*old = *address;
		return 0;
	}
	r = table_append_address(t, address);
	return r < 0 ? r : 1;
}

void table_drop_address(struct net_table *t, const struct net_address *address)
{
	struct net_address *old = find_exact_address(t, address);

	if (old)
		*old = t->addresses[--t->n_addresses];
}

void table_drop_link(struct net_table *t, int index)
{
	struct net_link *old = table_find_link(t, index);
	size_t kept = 0;

	if (old)
		*old = t->links[--t->n_links];
	(void)table_drop_aliases(t, index);
	for (size_t i = 0; i < t->n_addresses; i++)
		if (t->addresses[i].link != index)
			t->addresses[kept++] = t->addresses[i];
	t->n_addresses = kept;
}

const struct net_address *table_find_address(const struct net_table *t, int link,
					     const struct net_ip *ip)
{
	for (size_t i = 0; i < t->n_addresses; i++)
		if (t->addresses[i].link == link && net_ip_equal(&t->addresses[i].ip, ip))
			return &t->addresses[i];
	return NULL;
}

const struct net_address *table_find_on_other_link(const struct net_table *t, int link,
						   const struct net_ip *ip)
{
	for (size_t i = 0; i < t->n_addresses; i++) {
		const struct net_address *a = &t->addresses[i];
		const struct net_link *on;

		if (a->link == link || !net_ip_equal(&a->ip, ip))
			continue;
		on = table_find_link(t, a->link);
		if (a->proto == NET_ADDRESS_PROTO || !on || !net_link_is_noarp(on))
			return a;
	}
	return NULL;
}

/*
 * Given two addresses whose subnets both contain the address being looked up, returns whether `a`
 * is a better match than `b`.
 */
static bool is_better_subnet_match(const struct net_table *t, const struct net_address *a,
				   const struct net_address *b)
{
	const struct net_link *link_a = table_find_link(t, a->link),
			      *link_b = table_find_link(t, b->link);
	bool runs_a = link_a && net_link_is_running(link_a);
	bool runs_b = link_b && net_link_is_running(link_b);

	if (a->prefix != b->prefix)
		return a->prefix > b->prefix;
	if (runs_a != runs_b)
		return runs_a;
	return a->link < b->link;
}

const struct net_address *table_find_subnet_address(const struct net_table *t, int link,
						    const struct net_ip *ip)
{
	const struct net_address *best = NULL;

	for (size_t i = 0; i < t->n_addresses; i++) {
		const struct net_address *a = &t->addresses[i];
		const struct net_link *on;

		if (a->proto == NET_ADDRESS_PROTO || net_ip_equal(&a->ip, ip) ||
		    !net_ip_same_subnet(&a->subnet, ip, a->prefix))
			continue;
		if (link && a->link != link)
			continue;
		on = table_find_link(t, a->link);
		if (!link && (!on || !(on->flags & IFF_UP) || on->port))
			continue;
		if (!best || is_better_subnet_match(t, a, best))
			best = a;
	}
	return best;
}

const struct net_address *table_find_link_local(const struct net_table *t, int link)
{
	for (size_t i = 0; i < t->n_addresses; i++) {
		const struct net_address *a = &t->addresses[i];

		if (a->link == link && a->ip.family == AF_INET6 && net_ip_is_link_local(&a->ip) &&
		    !(a->flags & (IFA_F_TENTATIVE | IFA_F_DADFAILED)))
			return a;
	}
	return NULL;
}

bool table_is_local_mac(const struct net_table *t, const uint8_t mac[NET_MAC_SIZE])
{
	for (size_t i = 0; i < t->n_links; i++)
		if (t->links[i].has_mac && !memcmp(t->links[i].mac, mac, NET_MAC_SIZE))
			return true;
	return false;
}

bool table_has_secondaries(const struct net_table *t, const struct net_address *address)
{
	if (address->ip.family != AF_INET || address->flags & IFA_F_SECONDARY)
		return false;
	for (size_t i = 0; i < t->n_addresses; i++) {
		const struct net_address *a = &t->addresses[i];

		if (a->link == address->link && a->prefix == address->prefix &&
		    a->flags & IFA_F_SECONDARY &&
		    net_ip_same_subnet(&a->subnet, &address->subnet, a->prefix))
			return true;
	}
	return false;
}

bool table_is_sole_address(const struct net_table *t, const struct net_address *address)
{
	for (size_t i = 0; i < t->n_addresses; i++) {
		const struct net_address *a = &t->addresses[i];

		if (a->link == address->link && a->ip.family == address->ip.family &&
		    a->proto != NET_ADDRESS_PROTO && !net_ip_equal(&a->ip, &address->ip) &&
		    !net_ip_is_link_local(&a->ip))
			return false;
	}
	return true;
}

bool net_link_is_running(const struct net_link *link)
{
	const unsigned int all = IFF_UP | IFF_RUNNING | LOWER_UP;

	return (link->flags & all) == all;
}

bool net_link_uses_arp(const struct net_link *link)
{
	return link->type == ARPHRD_ETHER && link->has_mac &&
	       !(link->flags & (IFF_NOARP | IFF_LOOPBACK));
}

bool net_link_is_noarp(const struct net_link *link)
{
	return link->flags & (IFF_LOOPBACK | IFF_NOARP);
}
