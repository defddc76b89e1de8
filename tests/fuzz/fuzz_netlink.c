/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the rtnetlink parsers. The kernel is trusted, but validating its messages is cheap. */
#include "lib/net/netlink.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct net_address address;
	char text[NET_ROUTE_STRLEN];
	struct nlmsghdr *message;
	struct net_kernel_route any;
	struct net_next_hop hop;
	struct net_route route;
	struct net_link link;
	const char *name;
	bool router;
	int index;

	if (size < sizeof(*message) || size > 65536)
		return 0;
	message = malloc(size);
	assert(message);
	memcpy(message, data, size);
	message->nlmsg_len = (uint32_t)size; /* the real reader has validated this length */
	if (netlink_parse_address(message, &address) >= 0)
		assert(address.link > 0 && address.prefix <= net_ip_bits(address.ip.family));
	if (netlink_parse_link(message, &link) >= 0)
		assert(link.index > 0 && link.name[0] && strlen(link.name) < TABLE_NAME_SIZE);
	for (unsigned int i = 0; (name = netlink_parse_alias(message, i)); i++)
		assert(strlen(name) < TABLE_ALIAS_SIZE);
	if (netlink_parse_forwarding(message, &index, &router) >= 0)
		assert(index > 0);
	if (netlink_parse_next_hop(message, &hop) >= 0)
		assert(hop.link > 0 && hop.address.family != AF_UNSPEC);
	if (netlink_parse_route(message, &route) >= 0) {
		assert(route.to.length <= net_ip_bits(route.to.family));
		assert(strlen(net_route_format(text, &route)) < sizeof text);
	}
	if (netlink_parse_kernel_route(message, &any) >= 0)
		assert(any.route.to.length <= net_ip_bits(any.route.to.family));
	free(message);
	return 0;
}
