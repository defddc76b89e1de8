/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Determines the lower devices on which a network interface depends, such as the parent of a VLAN
 * or the ports of a bond or bridge.
 */
#include "lib/net/internal.h"

#include <net/if.h>
#include <stdio.h>

/*
 * The maximum number of devices considered. Any others, typically guests on a bridge, are ignored.
 */
#define STACK_MAX 64

/* An interface and the devices below it, in breadth-first order. */
struct stack {
	const struct net_link *links[STACK_MAX];
	size_t n;
};

static void push_unique_link(struct stack *stack, const struct net_link *link)
{
	if (!link || stack->n == STACK_MAX)
		return;
	for (size_t i = 0; i < stack->n; i++)
		if (stack->links[i] == link)
			return;
	stack->links[stack->n++] = link;
}

static void collect_lower_devices(const struct net_table *t, int index, struct stack *ret)
{
	ret->n = 0;
	push_unique_link(ret, table_find_link(t, index));
	for (size_t i = 0; i < ret->n; i++) {
		const struct net_link *link = ret->links[i];

		if (link->parent && !link->parent_namespace)
			push_unique_link(ret, table_find_link(t, link->parent));
		for (size_t k = 0; link->kind != LINK_OTHER && k < t->n_links; k++)
			if (t->links[k].port && t->links[k].master == link->index)
				push_unique_link(ret, &t->links[k]);
	}
}

static void copy_device_name(char ret[static NET_DEVICE_SIZE], const char *name)
{
	(void)snprintf(ret, NET_DEVICE_SIZE, "%s", name);
}

/*
 * Returns whether both interfaces have the same parent device in another network namespace. For
 * example, inside a container the parent of two macvlan interfaces is known only by its index.
 */
static bool share_parent_in_other_netns(const struct net_link *a, const struct net_link *b)
{
	return a->parent && a->parent_namespace && a->parent == b->parent &&
	       a->parent_namespace == b->parent_namespace;
}

bool net_find_shared_device(const struct net *net, int a, int b, char ret[static NET_DEVICE_SIZE])
{
	struct stack first, second;

	collect_lower_devices(&net->table, a, &first);
	collect_lower_devices(&net->table, b, &second);
	for (size_t i = 0; i < first.n; i++) {
		for (size_t k = 0; k < second.n; k++) {
			const struct net_link *x = first.links[i], *y = second.links[k];

			if (x != y && !share_parent_in_other_netns(x, y))
				continue;
			copy_device_name(ret, x == y ? x->name : "(on the host)");
			return true;
		}
	}
	return false;
}

static void count_bond_ports(const struct net_table *t, const struct net_link *bond,
			     struct net_bond *ret)
{
	*ret = (struct net_bond){0};
	copy_device_name(ret->name, bond->name);
	for (const struct net_link *port = t->links; port < t->links + t->n_links; port++) {
		if (!port->port || port->master != bond->index)
			continue;
		ret->ports++;
		if (net_link_is_running(port) && !port->port_failed)
			ret->working++;
		else if (!ret->failed_port[0])
			copy_device_name(ret->failed_port, port->name);
	}
}

bool net_find_degraded_bond(const struct net *net, int interface, struct net_bond *ret)
{
	struct stack stack;
	bool found = false;

	collect_lower_devices(&net->table, interface, &stack);
	for (size_t i = 0; i < stack.n; i++) {
		struct net_bond bond;

		if (stack.links[i]->kind != LINK_BOND)
			continue;
		count_bond_ports(&net->table, stack.links[i], &bond);
		if (bond.working == bond.ports && bond.ports >= 2)
			continue;
		*ret = bond;
		found = true;
		if (bond.working < bond.ports)
			break;
	}
	return found;
}

static bool has_lower_devices(const struct net_link *link)
{
	return link->kind != LINK_OTHER ||
	       (link->parent && !link->parent_namespace && link->parent != link->index);
}

/* Returns whether a physical device lies below `top`, if `working` through running devices only. */
static bool reaches_physical_device(const struct net_table *t, const struct net_link *top,
				    bool working)
{
	struct stack stack = {.links = {top}, .n = 1};

	for (size_t i = 0; i < stack.n; i++) {
		const struct net_link *link = stack.links[i];

		if (working && (!net_link_is_running(link) || link->port_failed))
			continue;
		if (!has_lower_devices(link))
			return true;
		for (const struct net_link *l = t->links; l < t->links + t->n_links; l++)
			if (!l->guest &&
			    (l->index == link->parent || (l->port && l->master == link->index)))
				push_unique_link(&stack, l);
	}
	return false;
}

bool net_link_has_lost_uplink(const struct net_table *t, const struct net_link *link)
{
	return !reaches_physical_device(t, link, true) && reaches_physical_device(t, link, false);
}

bool net_has_bonds(const struct net *net)
{
	for (size_t i = 0; i < net->table.n_links; i++)
		if (net->table.links[i].kind == LINK_BOND)
			return true;
	return false;
}

int net_interface_by_name(const struct net *net, const char *name)
{
	const struct net_link *link = table_find_link_by_name(&net->table, name);

	return link ? link->index : 0;
}

int net_interface_by_address(const struct net *net, const struct sockaddr_storage *address)
{
	struct net_ip ip;

	if (address->ss_family == AF_INET)
		ip = net_ip_from(AF_INET, &((const struct sockaddr_in *)address)->sin_addr);
	else if (address->ss_family == AF_INET6)
		ip = net_ip_from(AF_INET6, &((const struct sockaddr_in6 *)address)->sin6_addr);
	else
		return 0;
	for (size_t i = 0; i < net->table.n_addresses; i++)
		if (net_ip_equal(&net->table.addresses[i].ip, &ip))
			return net->table.addresses[i].link;
	return 0;
}

bool net_interface_is_up(const struct net *net, int interface,
			 char ret_name[static NET_DEVICE_SIZE])
{
	const struct net_link *link = table_find_link(&net->table, interface);

	if (link)
		copy_device_name(ret_name, link->name);
	return link && link->flags & IFF_UP;
}
