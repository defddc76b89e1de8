/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests bonds and VLANs with handcrafted netlink messages, because not every test kernel has those
 * drivers. tests/lab/test_vm_bond.py uses the real ones.
 */
#include "lib/net/internal.h"
#include "tests/unit/test.h"
#include "lib/util/address.h"

#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netlink/msg.h>

enum { ETH0 = 2, ETH1, ETH2, BOND0, VLAN10, BR0, OTHER_A, OTHER_B };
enum { MII_UP, MII_FAIL, MII_DOWN, MII_BACK };

struct device {
	int index;
	const char *name, *kind, *master_kind;
	uint32_t master, link, vxlan_link;
	bool no_carrier, in_other_namespace;
	uint8_t mii;
};

static struct net net;

static void put_link_info(struct nl_msg *msg, const struct device *d)
{
	struct nlattr *info = nla_nest_start(msg, IFLA_LINKINFO), *data;

	if (d->kind)
		assert_int_equal(nla_put_string(msg, IFLA_INFO_KIND, d->kind), 0);
	if (d->vxlan_link) {
		data = nla_nest_start(msg, IFLA_INFO_DATA);
		assert_int_equal(nla_put_u32(msg, IFLA_VXLAN_LINK, d->vxlan_link), 0);
		nla_nest_end(msg, data);
	}
	if (d->master_kind) {
		assert_int_equal(nla_put_string(msg, IFLA_INFO_SLAVE_KIND, d->master_kind), 0);
		data = nla_nest_start(msg, IFLA_INFO_SLAVE_DATA);
		assert_int_equal(nla_put_u8(msg, IFLA_BOND_SLAVE_MII_STATUS, d->mii), 0);
		nla_nest_end(msg, data);
	}
	nla_nest_end(msg, info);
}

static void report_link(const struct device *d)
{
	struct nl_msg *msg = nlmsg_alloc_simple(RTM_NEWLINK, 0);
	struct ifinfomsg body = {.ifi_index = d->index,
				 .ifi_flags =
					 IFF_UP | (d->no_carrier ? 0 : IFF_RUNNING | LOWER_UP)};
	struct net_link link;

	assert_int_equal(nlmsg_append(msg, &body, sizeof body, NLMSG_ALIGNTO), 0);
	assert_int_equal(nla_put_string(msg, IFLA_IFNAME, d->name), 0);
	if (d->master)
		assert_int_equal(nla_put_u32(msg, IFLA_MASTER, d->master), 0);
	if (d->link)
		assert_int_equal(nla_put_u32(msg, IFLA_LINK, d->link), 0);
	if (d->in_other_namespace)
		assert_int_equal(nla_put_u32(msg, IFLA_LINK_NETNSID, 0), 0);
	put_link_info(msg, d);
	assert_int_equal(netlink_parse_link(nlmsg_hdr(msg), &link), 0);
	assert_true(table_put_link(&net.table, &link) >= 0);
	nlmsg_free(msg);
}
#define REPORT_LINK(i, ...) report_link(&(struct device){.index = i, .name = __VA_ARGS__})
#define PORT_OF(i, kind_)   .master = i, .master_kind = kind_

/* Builds the stack br0 - bond0.10 - bond0 - eth0 and eth1. eth2 is independent. */
static void build_stack(void)
{
	table_free_entries(&net.table);
	REPORT_LINK(ETH0, "eth0", PORT_OF(BOND0, "bond"));
	REPORT_LINK(ETH1, "eth1", PORT_OF(BOND0, "bond"));
	REPORT_LINK(ETH2, "eth2");
	REPORT_LINK(BOND0, "bond0", .kind = "bond");
	REPORT_LINK(VLAN10, "bond0.10", .kind = "vlan", .link = BOND0, PORT_OF(BR0, "bridge"));
	REPORT_LINK(BR0, "br0", .kind = "bridge");
}

static const char *shared_device_name(int a, int b)
{
	static char name[NET_DEVICE_SIZE];

	return net_find_shared_device(&net, a, b, name) ? name : "none";
}

TEST(shared_devices)
{
	build_stack();
	assert_string_equal(shared_device_name(BOND0, VLAN10), "bond0");
	assert_string_equal(shared_device_name(BR0, BOND0), "bond0");
	assert_string_equal(shared_device_name(ETH2, ETH2), "eth2");
	assert_string_equal(shared_device_name(BR0, ETH2), "none");
	assert_string_equal(shared_device_name(0, 0), "none");
	REPORT_LINK(OTHER_A, "vx0", .kind = "vxlan", .vxlan_link = ETH2);
	assert_string_equal(shared_device_name(OTHER_A, ETH2), "eth2");
}

TEST(peers_and_vrfs_share_no_device)
{
	build_stack();
	REPORT_LINK(OTHER_A, "veth0", .kind = "veth", .link = ETH2); /* eth2 is its veth peer */
	assert_string_equal(shared_device_name(OTHER_A, ETH2), "none");
	REPORT_LINK(OTHER_A, "red0", PORT_OF(ETH2, "vrf"));
	assert_string_equal(shared_device_name(OTHER_A, ETH2), "none");
	REPORT_LINK(OTHER_A, "mv0", .kind = "macvlan", .link = ETH2, .in_other_namespace = true);
	assert_string_equal(shared_device_name(OTHER_A, ETH2), "none");
	REPORT_LINK(OTHER_B, "mv1", .kind = "macvlan", .link = ETH2, .in_other_namespace = true);
	assert_string_equal(shared_device_name(OTHER_A, OTHER_B), "(on the host)");
}

TEST(bond_loses_a_port)
{
	struct net_bond bond;

	build_stack();
	assert_true(net_has_bonds(&net));
	assert_false(net_find_degraded_bond(&net, BR0, &bond));

	REPORT_LINK(ETH1, "eth1", PORT_OF(BOND0, "bond"), .no_carrier = true);
	assert_true(net_find_degraded_bond(&net, BR0, &bond));
	assert_string_equal(bond.name, "bond0");
	assert_string_equal(bond.failed_port, "eth1");
	assert_int_equal(bond.ports, 2);
	assert_int_equal(bond.working, 1);
	assert_false(net_find_degraded_bond(&net, ETH2, &bond));

	/* The bond's ARP monitor can fail a port that still has a carrier. */
	REPORT_LINK(ETH1, "eth1", PORT_OF(BOND0, "bond"), .mii = MII_DOWN);
	assert_true(net_find_degraded_bond(&net, BOND0, &bond));
	REPORT_LINK(ETH1, "eth1", PORT_OF(BOND0, "bond"), .mii = MII_UP);
	assert_false(net_find_degraded_bond(&net, BOND0, &bond));

	REPORT_LINK(ETH1, "eth1");
	assert_true(net_find_degraded_bond(&net, BOND0, &bond));
	assert_int_equal(bond.ports, 1);
	assert_string_equal(bond.failed_port, "");
}

TEST(interface_lookup)
{
	const uint8_t bytes[4] = {10, 0, 0, 1};
	const struct net_address local = {.link = BR0, .ip = net_ip_from(AF_INET, bytes)};
	struct sockaddr_storage address = {.ss_family = AF_UNSPEC};
	char name[NET_DEVICE_SIZE] = "";

	build_stack();
	assert_int_equal(table_put_address(&net.table, &local), 1);
	assert_int_equal(net_interface_by_address(&net, &address), 0);
	assert_int_equal(address_parse("10.0.0.2", &address), 0);
	assert_int_equal(net_interface_by_address(&net, &address), 0);
	assert_int_equal(address_parse("10.0.0.1", &address), 0);
	assert_int_equal(net_interface_by_address(&net, &address), BR0);
	assert_int_equal(net_interface_by_name(&net, "bond0"), BOND0);
	assert_int_equal(net_interface_by_name(&net, "bond1"), 0);

	assert_true(net_interface_is_up(&net, ETH2, name));
	table_find_link(&net.table, BR0)->flags = 0;
	assert_false(net_interface_is_up(&net, BR0, name));
	assert_false(net_interface_is_up(&net, OTHER_A, name));
	assert_string_equal(name, "br0"); /* unchanged by a lookup of a missing interface */
}

TEST(bridge_needs_a_working_physical_port)
{
	build_stack();
	for (int i = 0; i < 100; i++)
		REPORT_LINK(100 + i, "guest", .kind = i % 2 ? "tun" : "veth",
			    PORT_OF(BR0, "bridge"));
	REPORT_LINK(OTHER_A, "br0.20", .kind = "vlan", .link = BR0);
	REPORT_LINK(ETH0, "eth0", PORT_OF(BOND0, "bond"), .no_carrier = true);
	assert_true(net_interface_has_carrier(&net, "br0.20"));
	REPORT_LINK(ETH1, "eth1", PORT_OF(BOND0, "bond"), .mii = MII_DOWN);
	assert_false(net_interface_has_carrier(&net, "br0"));
	assert_false(net_interface_has_carrier(&net, "br0.20"));
	assert_non_null(net_describe_link_fault(&net, "br0"));
	REPORT_LINK(ETH2, "eth2", PORT_OF(BR0, "bridge"));
	assert_true(net_interface_has_carrier(&net, "br0.20"));
	assert_null(net_describe_link_fault(&net, "br0"));
}

TEST(virtual_bridge_follows_its_own_carrier)
{
	table_free_entries(&net.table);
	REPORT_LINK(BR0, "br0", .kind = "bridge");
	REPORT_LINK(OTHER_A, "tap0", .kind = "tun", PORT_OF(BR0, "bridge"));
	REPORT_LINK(OTHER_B, "veth1", .kind = "veth", PORT_OF(BR0, "bridge"), .no_carrier = true);
	assert_true(net_interface_has_carrier(&net, "br0"));
	assert_true(net_interface_has_carrier(&net, "tap0"));
}
