/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which link a floating IP belongs to, and why it belongs to none at the moment. */
#include "net/internal.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>

/* The link that has the subnet of the floating IP; `current` is preferred. */
static struct net_link *find_subnet(const struct net *net, const struct fip *f,
				    const struct net_link *current)
{
	const struct net_address *subnet = NULL;

	if (current && current->flags & IFF_UP)
		subnet = table_subnet(&net->table, current->index, &f->address.ip);
	if (!subnet)
		subnet = table_subnet(&net->table, 0, &f->address.ip);
	return subnet ? table_link(&net->table, subnet->link) : NULL;
}

/*
 * What became a port of a bridge or bond has no addresses any more: they are where the subnet is
 * now. An interface that was only renamed, or has lost its own addresses, keeps the floating IP.
 */
static int find_link(const struct net *net, const struct fip *f, struct net_link **ret_link,
		     char ret_text[NET_TEXT_SIZE])
{
	struct net_link *current = table_link(&net->table, f->address.link);
	const char *wanted = f->config.interface;
	struct net_link *named = wanted[0] ? table_link_by_name(&net->table, wanted) : NULL;
	bool port = named && named->port;
	char ip[NET_IP_STRLEN];

	net_ip_format(ip, &f->address.ip);
	if (!wanted[0] && f->address.ip.family == AF_INET6 &&
	    net_ip_is_link_local(&f->address.ip)) {
		snprintf(ret_text, NET_TEXT_SIZE,
			 "%s: a link-local address needs the key interface", ip);
		return -EINVAL;
	}
	if (current && current->port)
		current = NULL;
	*ret_link = named;
	if (!wanted[0] || port)
		*ret_link = find_subnet(net, f, current);
	if (!*ret_link)
		*ret_link = current;
	if (*ret_link)
		return 0;
	if (port)
		snprintf(ret_text, NET_TEXT_SIZE, "%s: %.*s is a port now", ip, FIP_NAME_SIZE - 1,
			 wanted);
	else if (wanted[0])
		snprintf(ret_text, NET_TEXT_SIZE, "%s: there is no interface %.*s", ip,
			 FIP_NAME_SIZE - 1, wanted);
	else
		snprintf(ret_text, NET_TEXT_SIZE, "%s: no active interface is in its subnet", ip);
	return -ENODEV;
}

/* Names the link as the configuration does, so that whoever reads a text finds it there. */
static void name_link(const struct net *net, struct fip *f, const struct net_link *link)
{
	const char *wanted = f->config.interface;
	bool fits =
		strlen(wanted) < sizeof(f->name) && link == table_link_by_name(&net->table, wanted);

	snprintf(f->name, sizeof(f->name), "%.*s", FIP_NAME_SIZE - 1, fits ? wanted : link->name);
}

int choose_link(const struct net *net, struct fip *f, char ret_text[NET_TEXT_SIZE])
{
	struct net_link *link;
	char ip[NET_IP_STRLEN];
	int r = find_link(net, f, &link, ret_text);

	if (r < 0)
		return r;
	name_link(net, f, link);
	if (!(link->flags & IFF_UP)) {
		snprintf(ret_text, NET_TEXT_SIZE, "%s: interface %s is down",
			 net_ip_format(ip, &f->address.ip), f->name);
		return -ENETDOWN;
	}
	f->address.link = link->index;
	f->address.prefix = source_prefix(&net->table, f);
	return 0;
}

bool choose_ignores(const struct net *net, const struct net_fip_config *config,
		    const struct net_link *link)
{
	struct fip f = {.config = *config,
			.address = {.ip = net_ip_from(config->family, &config->address)}};
	char text[NET_TEXT_SIZE];

	return link && net_link_is_quiet(link) &&
	       (choose_link(net, &f, text) < 0 || f.address.link != link->index);
}
