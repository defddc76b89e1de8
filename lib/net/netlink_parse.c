/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parsers for netlink messages from the kernel (lib/net/netlink.h). They perform no I/O. */
#include "lib/net/netlink.h"
#include "lib/util/address.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/if_addr.h>
#include <linux/ip.h>
#include <linux/neighbour.h>
#include <linux/netconf.h>
#include <linux/rtnetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>

/*
 * The index of the IPv6 "forwarding" setting in the IFLA_INET6_CONF array. The kernel calls it
 * DEVCONF_FORWARDING, in a header that conflicts with the libc headers.
 */
#define INET6_CONF_FORWARDING 0
/*
 * The MII status of a bond port whose link is down. Higher values mean that the port is waiting for
 * its updelay to pass. The value is copied from <linux/if_bonding.h>, which conflicts with the
 * headers of libc.
 */
#define BOND_LINK_DOWN 2

/*
 * Casts away const for the parsers of libnl, which take non-const pointers although they do not
 * modify the message.
 */
static struct nlmsghdr *unconst_message(const struct nlmsghdr *message)
{
	return (struct nlmsghdr *)message;
}

/*
 * Extracts the header and the attributes up to type `max`. Returns false if the message is
 * malformed.
 */
static bool parse_header_and_attrs(const struct nlmsghdr *message, void *header, int size,
				   struct nlattr **tb, int max)
{
	if (!nlmsg_valid_hdr(message, size) ||
	    nlmsg_parse(unconst_message(message), size, tb, max, NULL) < 0)
		return false;
	memcpy(header, nlmsg_data(message), (size_t)size);
	return true;
}

static bool read_u32_attribute(const struct nlattr *attribute, uint32_t *ret)
{
	if (!attribute || nla_len(attribute) < (int)sizeof(*ret))
		return false;
	memcpy(ret, nla_data(attribute), sizeof(*ret));
	return true;
}

static bool read_ip_attribute(const struct nlattr *attribute, int family, struct net_ip *ret)
{
	if (!attribute || nla_len(attribute) != (int)net_ip_size(family))
		return false;
	*ret = net_ip_from(family, nla_data(attribute));
	return true;
}

int netlink_parse_address(const struct nlmsghdr *message, struct net_address *ret)
{
	struct nlattr *tb[IFA_PROTO + 1];
	struct net_address a = {0};
	struct ifaddrmsg body;

	if (!parse_header_and_attrs(message, &body, sizeof body, tb, IFA_PROTO))
		return -EBADMSG;
	if (body.ifa_family != AF_INET && body.ifa_family != AF_INET6)
		return -ENOMSG;
	if (body.ifa_prefixlen > net_ip_bits(body.ifa_family) || (int)body.ifa_index <= 0)
		return -EBADMSG;
	if (!read_ip_attribute(tb[IFA_LOCAL], body.ifa_family, &a.ip) &&
	    !read_ip_attribute(tb[IFA_ADDRESS], body.ifa_family, &a.ip))
		return -EBADMSG;
	if (!read_ip_attribute(tb[IFA_ADDRESS], body.ifa_family, &a.subnet))
		a.subnet = a.ip;

	a.link = (int)body.ifa_index;
	a.prefix = body.ifa_prefixlen;
	if (!read_u32_attribute(tb[IFA_FLAGS], &a.flags))
		a.flags = body.ifa_flags;
	if (tb[IFA_PROTO] && nla_len(tb[IFA_PROTO]) >= 1)
		a.proto = nla_get_u8(tb[IFA_PROTO]);
	*ret = a;
	return 0;
}

/*
 * Returns one per-interface setting, or 0 if it is missing. The setting is element `index` of the
 * 32-bit array at the attribute path IFLA_AF_SPEC / `family` / `conf`.
 */
static uint32_t read_devconf_value(struct nlattr *spec, int family, int conf, size_t index)
{
	struct nlattr *of_family, *array;
	uint32_t value;

	of_family = spec ? nla_find(nla_data(spec), nla_len(spec), family) : NULL;
	array = of_family ? nla_find(nla_data(of_family), nla_len(of_family), conf) : NULL;
	if (!array || (size_t)nla_len(array) < (index + 1) * sizeof(value))
		return 0;
	memcpy(&value, (const uint8_t *)nla_data(array) + index * sizeof(value), sizeof(value));
	return value;
}

static struct nlattr *find_nested_attribute(struct nlattr *outer, int type)
{
	return outer ? nla_find(nla_data(outer), nla_len(outer), type) : NULL;
}

/*
 * Copies the string attribute `type`, which is IFLA_INFO_KIND or IFLA_INFO_SLAVE_KIND, into `ret`.
 * Stores "" if the attribute is missing.
 */
static void read_link_kind(struct nlattr *info, int type, char ret[TABLE_NAME_SIZE])
{
	struct nlattr *kind = find_nested_attribute(info, type);

	ret[0] = '\0';
	if (kind && nla_len(kind) > 0)
		(void)nla_strlcpy(ret, kind, TABLE_NAME_SIZE);
}

static void read_link_master(struct nlattr *const tb[], struct net_link *link)
{
	struct nlattr *data = find_nested_attribute(tb[IFLA_LINKINFO], IFLA_INFO_SLAVE_DATA),
		      *state;
	char kind[TABLE_NAME_SIZE];
	uint32_t master;

	read_link_kind(tb[IFLA_LINKINFO], IFLA_INFO_SLAVE_KIND, kind);
	link->port = interface_is_port(kind);
	if (read_u32_attribute(tb[IFLA_MASTER], &master))
		link->master = (int)master;
	state = strcmp(kind, "bond") == 0 ? find_nested_attribute(data, IFLA_BOND_SLAVE_MII_STATUS)
					  : NULL;
	link->port_failed = state && nla_len(state) > 0 && nla_get_u8(state) >= BOND_LINK_DOWN;
}

/*
 * Inside a container, the uplink is a veth device too, and only its name tells it from the port of
 * a guest. The ports of Xen guests have no kind.
 */
static bool is_guest_interface(const char *kind, const char *name)
{
	if (strcmp(kind, "veth") == 0 || strcmp(kind, "netkit") == 0)
		return strncmp(name, "eth", 3) != 0 && strcmp(name, "host0") != 0;
	return strcmp(kind, "tun") == 0 || strcmp(kind, "dummy") == 0 ||
	       (!*kind && strncmp(name, "vif", 3) == 0);
}

static void read_link_parent(struct nlattr *const tb[], struct net_link *link)
{
	struct nlattr *parent = tb[IFLA_LINK];
	char kind[TABLE_NAME_SIZE];
	uint32_t value;

	read_link_kind(tb[IFLA_LINKINFO], IFLA_INFO_KIND, kind);
	link->guest = is_guest_interface(kind, link->name);
	if (strcmp(kind, "bond") == 0 || strcmp(kind, "team") == 0)
		link->kind = LINK_BOND;
	else if (strcmp(kind, "bridge") == 0)
		link->kind = LINK_BRIDGE;
	else if (strcmp(kind, "veth") == 0 || strcmp(kind, "netkit") == 0)
		/* For these devices, IFLA_LINK names the other end of the pair, not a parent. */
		return;
	else if (strcmp(kind, "vxlan") == 0)
		parent = find_nested_attribute(
			find_nested_attribute(tb[IFLA_LINKINFO], IFLA_INFO_DATA), IFLA_VXLAN_LINK);
	if (read_u32_attribute(parent, &value))
		link->parent = (int)value;
	if (read_u32_attribute(tb[IFLA_LINK_NETNSID], &value))
		link->parent_namespace = value + 1;
}

int netlink_parse_link(const struct nlmsghdr *message, struct net_link *ret)
{
	struct nlattr *tb[IFLA_LINK_NETNSID + 1], *name;
	struct net_link link = {0};
	struct ifinfomsg body;

	if (!parse_header_and_attrs(message, &body, sizeof body, tb, IFLA_LINK_NETNSID))
		return -EBADMSG;
	if (body.ifi_family != AF_UNSPEC)
		/*
		 * Ignore family-specific messages, such as AF_BRIDGE updates about a bridge port.
		 */
		return -ENOMSG;
	name = tb[IFLA_IFNAME];
	if (!name || body.ifi_index <= 0 || nla_len(name) < 2 || nla_len(name) > TABLE_NAME_SIZE)
		return -EBADMSG;

	memcpy(link.name, nla_data(name), (size_t)nla_len(name));
	link.name[TABLE_NAME_SIZE - 1] = '\0';
	if (!link.name[0])
		return -EBADMSG;
	link.index = body.ifi_index;
	link.flags = body.ifi_flags;
	link.type = body.ifi_type;
	if (tb[IFLA_ADDRESS] && nla_len(tb[IFLA_ADDRESS]) == NET_MAC_SIZE) {
		memcpy(link.mac, nla_data(tb[IFLA_ADDRESS]), NET_MAC_SIZE);
		link.has_mac = true;
	}
	read_link_master(tb, &link);
	read_link_parent(tb, &link);
	link.router = read_devconf_value(tb[IFLA_AF_SPEC], AF_INET6, IFLA_INET6_CONF,
					 INET6_CONF_FORWARDING) != 0;
	link.promote = read_devconf_value(tb[IFLA_AF_SPEC], AF_INET, IFLA_INET_CONF,
					  IPV4_DEVCONF_PROMOTE_SECONDARIES - 1) != 0;
	*ret = link;
	return 0;
}

const char *netlink_parse_alias(const struct nlmsghdr *message, unsigned int nth)
{
	struct nlattr *list = NULL, *a;
	int rest;

	if (nlmsg_valid_hdr(message, sizeof(struct ifinfomsg)))
		list = nlmsg_find_attr(unconst_message(message), sizeof(struct ifinfomsg),
				       IFLA_PROP_LIST);
	if (!list)
		return NULL;
	nla_for_each_nested(a, list, rest)
	{
		const char *name = nla_data(a);
		int n = nla_len(a);

		if (nla_type(a) == IFLA_ALT_IFNAME && n > 0 && n <= TABLE_ALIAS_SIZE &&
		    !name[n - 1] && nth-- == 0)
			return name;
	}
	return NULL;
}

int netlink_parse_forwarding(const struct nlmsghdr *message, int *ret_link, bool *ret_router)
{
	struct nlattr *tb[NETCONFA_FORWARDING + 1];
	uint32_t link, forwarding;
	struct netconfmsg body;

	if (!parse_header_and_attrs(message, &body, sizeof body, tb, NETCONFA_FORWARDING))
		return -EBADMSG;
	if (body.ncm_family != AF_INET6 || !read_u32_attribute(tb[NETCONFA_IFINDEX], &link) ||
	    !read_u32_attribute(tb[NETCONFA_FORWARDING], &forwarding) || (int)link <= 0)
		return -ENOMSG;
	*ret_link = (int)link;
	*ret_router = forwarding != 0;
	return 0;
}

int netlink_parse_neighbour(const struct nlmsghdr *message, struct sockaddr_storage *ret_address,
			    uint8_t ret_mac[NET_MAC_SIZE])
{
	struct sockaddr_storage address = {.ss_family = AF_UNSPEC};
	struct nlattr *tb[NDA_LLADDR + 1];
	struct net_ip ip;
	struct ndmsg body;

	if (!parse_header_and_attrs(message, &body, sizeof body, tb, NDA_LLADDR))
		return -EBADMSG;
	if ((body.ndm_family != AF_INET && body.ndm_family != AF_INET6) ||
	    !read_ip_attribute(tb[NDA_DST], body.ndm_family, &ip) || !tb[NDA_LLADDR] ||
	    nla_len(tb[NDA_LLADDR]) != NET_MAC_SIZE)
		return -ENOMSG;
	address.ss_family = ip.family;
	if (ip.family == AF_INET)
		memcpy(&((struct sockaddr_in *)&address)->sin_addr, ip.bytes, 4);
	else
		memcpy(&((struct sockaddr_in6 *)&address)->sin6_addr, ip.bytes, 16);
	*ret_address = address;
	memcpy(ret_mac, nla_data(tb[NDA_LLADDR]), NET_MAC_SIZE);
	return 0;
}

int netlink_parse_next_hop(const struct nlmsghdr *message, struct net_next_hop *ret)
{
	struct nlattr *tb[RTA_VIA + 1];
	struct net_next_hop hop;
	struct rtmsg body;
	uint32_t link;

	if (!parse_header_and_attrs(message, &body, sizeof body, tb, RTA_VIA))
		return -EBADMSG;
	if ((body.rtm_family != AF_INET && body.rtm_family != AF_INET6) ||
	    body.rtm_type != RTN_UNICAST || tb[RTA_VIA] ||
	    !read_u32_attribute(tb[RTA_OIF], &link) || (int)link <= 0 ||
	    !read_ip_attribute(tb[tb[RTA_GATEWAY] ? RTA_GATEWAY : RTA_DST], body.rtm_family,
			       &hop.address))
		return -ENOMSG;
	if (!read_ip_attribute(tb[RTA_PREFSRC], body.rtm_family, &hop.source))
		hop.source = (struct net_ip){.family = AF_UNSPEC};
	hop.link = (int)link;
	*ret = hop;
	return 0;
}

int netlink_parse_unresolved(const struct nlmsghdr *message, int *ret_link, struct net_ip *ret_ip)
{
	struct nlattr *tb[NDA_DST + 1];
	struct net_ip ip;
	struct ndmsg body;

	if (!parse_header_and_attrs(message, &body, sizeof body, tb, NDA_DST))
		return -EBADMSG;
	if ((body.ndm_family != AF_INET && body.ndm_family != AF_INET6) ||
	    body.ndm_state != NUD_INCOMPLETE ||
	    !read_ip_attribute(tb[NDA_DST], body.ndm_family, &ip))
		return -ENOMSG;
	*ret_link = body.ndm_ifindex;
	*ret_ip = ip;
	return 0;
}

static struct net_prefix read_prefix_attribute(const struct nlattr *attribute, int family,
					       uint8_t length)
{
	struct net_prefix prefix = {.family = (uint8_t)family, .length = length};

	if (attribute && nla_len(attribute) == (int)net_ip_size(family))
		memcpy(prefix.bytes, nla_data(attribute), net_ip_size(family));
	return prefix;
}

static uint32_t read_route_mtu(struct nlattr *metrics)
{
	uint32_t mtu = 0;

	if (metrics)
		(void)read_u32_attribute(nla_find(nla_data(metrics), nla_len(metrics), RTAX_MTU),
					 &mtu);
	return mtu;
}

/*
 * Reads the attributes that are specific to a routing rule. The caller reads the attributes that
 * rules share with routes.
 */
static void read_rule_attributes(struct nlattr *const tb[], const struct rtmsg *body,
				 struct net_route *r)
{
	const struct nlattr *name = tb[FRA_IIFNAME];
	uint32_t suppress;

	if (read_u32_attribute(tb[FRA_SUPPRESS_PREFIXLEN], &suppress) && suppress <= 128)
		r->suppress = (uint8_t)(suppress + 1);
	if (body->rtm_src_len)
		r->from = read_prefix_attribute(tb[FRA_SRC], body->rtm_family, body->rtm_src_len);
	(void)read_u32_attribute(tb[FRA_FWMARK], &r->mark);
	(void)read_u32_attribute(tb[FRA_FWMASK], &r->mark_mask);
	if (name && nla_len(name) > 0 && nla_len(name) <= NET_IFNAME_MAX)
		memcpy(r->interface, nla_data(name), (size_t)nla_len(name) - 1);
}

static void read_route_attributes(struct nlattr *const tb[], const struct rtmsg *body,
				  struct net_route *r)
{
	const uint8_t bits = net_ip_bits(body->rtm_family);

	if (tb[RTA_PREFSRC])
		r->from = read_prefix_attribute(tb[RTA_PREFSRC], body->rtm_family, bits);
	if (tb[RTA_GATEWAY])
		r->via = read_prefix_attribute(tb[RTA_GATEWAY], body->rtm_family, bits);
	r->onlink = body->rtm_flags & RTNH_F_ONLINK;
	r->mtu = read_route_mtu(tb[RTA_METRICS]);
}

int netlink_parse_route(const struct nlmsghdr *message, struct net_route *ret)
{
	struct net_route r = {.rule = message->nlmsg_type == RTM_NEWRULE ||
				      message->nlmsg_type == RTM_DELRULE};
	struct nlattr *tb[FRA_PROTOCOL + 1];
	struct rtmsg body;

	if (!parse_header_and_attrs(message, &body, sizeof body, tb, FRA_PROTOCOL))
		return -EBADMSG;
	/* A routing rule carries its protocol in an attribute instead of in the header. */
	if (r.rule)
		body.rtm_protocol = tb[FRA_PROTOCOL] && nla_len(tb[FRA_PROTOCOL]) > 0
					    ? nla_get_u8(tb[FRA_PROTOCOL])
					    : 0;
	if ((body.rtm_family != AF_INET && body.rtm_family != AF_INET6) ||
	    body.rtm_protocol != NET_ROUTE_PROTO)
		return -ENOMSG;
	if (body.rtm_dst_len > net_ip_bits(body.rtm_family) ||
	    body.rtm_src_len > net_ip_bits(body.rtm_family))
		return -EBADMSG;
	r.to = read_prefix_attribute(tb[RTA_DST], body.rtm_family, body.rtm_dst_len);
	r.table = body.rtm_table;
	(void)read_u32_attribute(tb[RTA_TABLE], &r.table);
	(void)read_u32_attribute(tb[RTA_PRIORITY], &r.metric);
	(r.rule ? read_rule_attributes : read_route_attributes)(tb, &body, &r);
	*ret = r;
	return 0;
}

int netlink_parse_kernel_route(const struct nlmsghdr *message, struct net_kernel_route *ret)
{
	struct net_kernel_route r = {0};
	struct nlattr *tb[RTA_ENCAP + 1];
	struct rtmsg body;
	uint32_t link = 0;

	if (!parse_header_and_attrs(message, &body, sizeof body, tb, RTA_ENCAP))
		return -EBADMSG;
	if (message->nlmsg_type != RTM_NEWROUTE || body.rtm_type != RTN_UNICAST ||
	    body.rtm_flags & RTM_F_CLONED ||
	    (body.rtm_family != AF_INET && body.rtm_family != AF_INET6))
		return -ENOMSG;
	if (body.rtm_dst_len > net_ip_bits(body.rtm_family))
		return -EBADMSG;
	r.route.to = read_prefix_attribute(tb[RTA_DST], body.rtm_family, body.rtm_dst_len);
	r.route.table = body.rtm_table;
	(void)read_u32_attribute(tb[RTA_TABLE], &r.route.table);
	(void)read_u32_attribute(tb[RTA_PRIORITY], &r.route.metric);
	read_route_attributes(tb, &body, &r.route);
	if (!tb[RTA_VIA] && !tb[RTA_ENCAP] && !body.rtm_src_len && !body.rtm_tos)
		(void)read_u32_attribute(tb[RTA_OIF], &link);
	r.link = (int)link;
	r.protocol = body.rtm_protocol;
	r.on_link = body.rtm_scope >= RT_SCOPE_LINK;
	*ret = r;
	return 0;
}
