/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the table of links and addresses, and the parsing of the netlink messages that fill it. */
#include "include/net.h"
#include "lib/net/netlink.h"
#include "tests/unit/test.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_addr.h>
#include <linux/netconf.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netlink/msg.h>
#include <stdio.h>

#define RUNNING (IFF_UP | IFF_RUNNING | 1U << 16)

static struct net_ip parse_ip(const char *text)
{
	int family = strchr(text, ':') ? AF_INET6 : AF_INET;
	uint8_t bytes[16];

	assert_int_equal(inet_pton(family, text, bytes), 1);
	return net_ip_from(family, bytes);
}

static void put_link(struct net_table *t, int index, unsigned int flags)
{
	struct net_link link = {.index = index,
				.flags = flags,
				.type = ARPHRD_ETHER,
				.has_mac = true,
				.mac = {2, 0, 0, 0, 0, (uint8_t)index}};

	snprintf(link.name, sizeof(link.name), "eth%d", index);
	assert_true(table_put_link(t, &link) >= 0);
}

static struct net_address make_address(int link, const char *ip, uint8_t prefix)
{
	return (struct net_address){
		.link = link, .ip = parse_ip(ip), .subnet = parse_ip(ip), .prefix = prefix};
}

static void put_address(struct net_table *t, int link, const char *ip, uint8_t prefix)
{
	struct net_address entry = make_address(link, ip, prefix);

	assert_int_equal(table_put_address(t, &entry), 1);
}

TEST(subnet_lookup_selects_best_link)
{
	static const struct {
		const char *ip;
		int link, want;
	} cases[] = {
		{"10.0.0.99", 0, 1},
		{"10.1.0.99", 0, 2}, /* link 2 has the longer prefix */
		/* The subnet of 192.168.0.9 is also on link 4, which has no carrier. */
		{"10.1.9.99", 0, 1},
		{"192.168.0.9", 0, 3},
		{"172.16.0.9", 0, 0},
		{"172.16.0.9", 5, 5}, /* link 5 is down */
		/* Below, 10.9.0.1 finds no link, because it matches only its own /32 entry. */
		{"fd00::9", 0, 2},
		{"fd01::9", 0, 0},
		{"10.9.0.1", 0, 0},
		{"10.8.0.5", 0, 0}, /* only a floating IP is in this subnet */
		{"10.7.0.2", 0, 1}, /* peer of a point-to-point address */
		{"10.1.0.99", 1, 1},
		{"10.1.0.99", 3, 0},
	};
	struct net_table t = {0};
	struct net_address entry;

	for (int i = 1; i <= 3; i++)
		put_link(&t, i, RUNNING);
	put_link(&t, 4, IFF_UP);
	put_link(&t, 5, 0);
	put_address(&t, 1, "10.0.0.1", 8);
	put_address(&t, 2, "10.1.0.1", 24);
	put_address(&t, 4, "192.168.0.2", 24);
	put_address(&t, 3, "192.168.0.1", 24);
	put_address(&t, 5, "172.16.0.1", 16);
	put_address(&t, 2, "fd00::1", 64);
	table_drop_address(
		&t, &(struct net_address){.link = 1, .ip = parse_ip("10.0.0.1"), .prefix = 8});
	put_address(&t, 1, "10.0.0.1", 15);
	put_address(&t, 3, "10.9.0.1", 32);
	entry = make_address(3, "10.8.0.1", 24);
	entry.proto = NET_ADDRESS_PROTO;
	assert_int_equal(table_put_address(&t, &entry), 1);
	assert_int_equal(table_put_address(&t, &entry), 0); /* replaces the entry */
	entry = make_address(1, "10.200.0.1", 32);
	entry.subnet = parse_ip("10.7.0.2");
	assert_int_equal(table_put_address(&t, &entry), 1);

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct net_ip ip = parse_ip(cases[i].ip);
		const struct net_address *got = table_find_subnet_address(&t, cases[i].link, &ip);

		if ((got ? got->link : 0) != cases[i].want)
			fail_msg("%s: link %d", cases[i].ip, got ? got->link : 0);
	}
	table_free_entries(&t);
}

TEST(add_find_and_drop_links)
{
	struct net_table t = {0};
	struct net_ip ip = parse_ip("10.0.0.1");

	for (int i = 1; i <= 100; i++) /* the table grows several times */
		put_link(&t, i, RUNNING);
	put_address(&t, 1, "10.0.0.1", 24);
	put_address(&t, 2, "10.0.0.1", 24);
	put_address(&t, 2, "10.0.0.1", 32);
	assert_string_equal(table_find_link(&t, 77)->name, "eth77");
	assert_int_equal(table_find_link_by_name(&t, "eth100")->index, 100);
	assert_null(table_find_link_by_name(&t, "eth101"));
	assert_int_equal(table_find_on_other_link(&t, 1, &ip)->link, 2);
	assert_true(table_is_local_mac(&t, table_find_link(&t, 5)->mac));
	table_drop_link(&t, 2);
	assert_null(table_find_link(&t, 2));
	assert_null(table_find_address(&t, 2, &ip));
	assert_null(table_find_on_other_link(&t, 1, &ip));
	assert_non_null(table_find_address(&t, 1, &ip));
	assert_int_equal(t.n_links, 99);
	put_link(&t, 1, 0);
	assert_false(net_link_is_running(table_find_link(&t, 1)));
	assert_int_equal(t.n_links, 99);
	table_free_entries(&t);
	assert_null(table_find_link(&t, 1));
}

TEST(secondaries_depend_on_primary)
{
	struct net_address primary = make_address(1, "10.0.0.1", 24),
			   other = make_address(1, "10.0.0.2", 24);
	struct net_table t = {0};

	put_link(&t, 1, RUNNING);
	assert_int_equal(table_put_address(&t, &primary), 1);
	assert_false(table_has_secondaries(&t, &primary));
	assert_int_equal(table_put_address(&t, &other), 1);
	assert_false(table_has_secondaries(&t, &primary));
	other.flags = IFA_F_SECONDARY;
	assert_int_equal(table_put_address(&t, &other), 0);
	assert_true(table_has_secondaries(&t, &primary));
	assert_false(table_has_secondaries(&t, &other));
	primary.prefix = 25;
	assert_false(table_has_secondaries(&t, &primary));
	table_free_entries(&t);
}

static struct nl_msg *new_message(int type, const void *body, size_t size)
{
	struct nl_msg *msg = nlmsg_alloc_simple(type, 0);

	assert_non_null(msg);
	assert_int_equal(nlmsg_append(msg, (void *)(uintptr_t)body, size, NLMSG_ALIGNTO), 0);
	return msg;
}

TEST(parse_address)
{
	struct ifaddrmsg body = {.ifa_family = AF_INET,
				 .ifa_prefixlen = 24,
				 .ifa_index = 7,
				 .ifa_flags = IFA_F_SECONDARY};
	struct nl_msg *msg = new_message(RTM_NEWADDR, &body, sizeof(body));
	struct net_ip ip = parse_ip("10.0.0.9"), peer = parse_ip("10.0.0.1");
	struct net_address entry;
	uint8_t proto = 0x48;

	assert_int_equal(netlink_parse_address(nlmsg_hdr(msg), &entry), -EBADMSG); /* no address */
	assert_int_equal(nla_put(msg, IFA_ADDRESS, 4, peer.bytes), 0);
	assert_int_equal(netlink_parse_address(nlmsg_hdr(msg), &entry), 0);
	assert_true(net_ip_equal(&entry.ip, &peer));
	assert_int_equal(nla_put(msg, IFA_LOCAL, 4, ip.bytes), 0);
	assert_int_equal(nla_put(msg, 11, 1, &proto), 0);
	assert_int_equal(netlink_parse_address(nlmsg_hdr(msg), &entry), 0);
	assert_true(net_ip_equal(&entry.ip, &ip));
	assert_true(net_ip_equal(&entry.subnet, &peer));
	assert_int_equal(entry.link, 7);
	assert_int_equal(entry.prefix, 24);
	assert_int_equal(entry.flags, IFA_F_SECONDARY);
	assert_int_equal(entry.proto, 0x48);
	assert_int_equal(nla_put_u32(msg, IFA_FLAGS, IFA_F_NODAD), 0);
	assert_int_equal(netlink_parse_address(nlmsg_hdr(msg), &entry), 0);
	assert_int_equal(entry.flags, IFA_F_NODAD);

	((struct ifaddrmsg *)nlmsg_data(nlmsg_hdr(msg)))->ifa_prefixlen = 33;
	assert_int_equal(netlink_parse_address(nlmsg_hdr(msg), &entry), -EBADMSG);
	((struct ifaddrmsg *)nlmsg_data(nlmsg_hdr(msg)))->ifa_family = AF_INET6;
	assert_int_equal(netlink_parse_address(nlmsg_hdr(msg), &entry), -EBADMSG);
	((struct ifaddrmsg *)nlmsg_data(nlmsg_hdr(msg)))->ifa_family = AF_PACKET;
	assert_int_equal(netlink_parse_address(nlmsg_hdr(msg), &entry), -ENOMSG);
	nlmsg_free(msg);
}

TEST(parse_link)
{
	struct ifinfomsg body = {.ifi_family = AF_UNSPEC,
				 .ifi_index = 3,
				 .ifi_type = ARPHRD_ETHER,
				 .ifi_flags = IFF_UP};
	struct nl_msg *msg = new_message(RTM_NEWLINK, &body, sizeof(body));
	const uint8_t mac[NET_MAC_SIZE] = {2, 1, 2, 3, 4, 5};
	uint32_t v4[25] = {[19] = 1}, v6[10] = {1};
	struct nlattr *spec, *family;
	struct net_link link;

	assert_int_equal(netlink_parse_link(nlmsg_hdr(msg), &link), -EBADMSG); /* no name */
	assert_int_equal(nla_put_string(msg, IFLA_IFNAME, "eth0"), 0);
	assert_int_equal(netlink_parse_link(nlmsg_hdr(msg), &link), 0);
	assert_false(link.has_mac || link.router || link.promote);
	assert_int_equal(nla_put(msg, IFLA_ADDRESS, sizeof(mac), mac), 0);
	spec = nla_nest_start(msg, IFLA_AF_SPEC);
	family = nla_nest_start(msg, AF_INET);
	assert_int_equal(nla_put(msg, IFLA_INET_CONF, sizeof(v4), v4), 0);
	nla_nest_end(msg, family);
	family = nla_nest_start(msg, AF_INET6);
	assert_int_equal(nla_put(msg, IFLA_INET6_CONF, sizeof(v6), v6), 0);
	nla_nest_end(msg, family);
	nla_nest_end(msg, spec);
	assert_int_equal(netlink_parse_link(nlmsg_hdr(msg), &link), 0);
	assert_true(link.has_mac && link.router && link.promote);
	assert_memory_equal(link.mac, mac, sizeof(mac));
	assert_string_equal(link.name, "eth0");
	assert_int_equal(link.index, 3);

	/*
	 * The message for a port that leaves a bridge differs from that for a deleted link only in
	 * the address family.
	 */
	((struct ifinfomsg *)nlmsg_data(nlmsg_hdr(msg)))->ifi_family = AF_BRIDGE;
	assert_int_equal(netlink_parse_link(nlmsg_hdr(msg), &link), -ENOMSG);
	nlmsg_free(msg);

	msg = new_message(RTM_NEWLINK, &body, sizeof(body));
	assert_int_equal(nla_put_string(msg, IFLA_IFNAME, "a-name-of-17-char"), 0);
	assert_int_equal(netlink_parse_link(nlmsg_hdr(msg), &link), -EBADMSG);
	nlmsg_free(msg);
}

TEST(parse_forwarding)
{
	struct netconfmsg body = {.ncm_family = AF_INET6};
	struct nl_msg *msg = new_message(RTM_NEWNETCONF, &body, sizeof(body));
	bool router = false;
	int link = 0;

	assert_int_equal(nla_put_u32(msg, NETCONFA_IFINDEX, 4), 0);
	assert_int_equal(netlink_parse_forwarding(nlmsg_hdr(msg), &link, &router), -ENOMSG);
	assert_int_equal(nla_put_u32(msg, NETCONFA_FORWARDING, 1), 0);
	assert_int_equal(netlink_parse_forwarding(nlmsg_hdr(msg), &link, &router), 0);
	assert_int_equal(link, 4);
	assert_true(router);
	((struct netconfmsg *)nlmsg_data(nlmsg_hdr(msg)))->ncm_family = AF_INET;
	assert_int_equal(netlink_parse_forwarding(nlmsg_hdr(msg), &link, &router), -ENOMSG);
	nlmsg_free(msg);
}
