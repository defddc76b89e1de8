/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests parsing and formatting of routes and routing rules. */

#include "include/net.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <string.h>

struct route_case {
	int family;
	const char *text, *formatted; /* formatted is NULL if it equals text */
};

static void check_round_trip(const struct route_case *t, bool rule)
{
	char errmsg[NET_ROUTE_ERRMSG_SIZE], buf[NET_ROUTE_STRLEN];
	struct net_route r;

	assert_int_equal(net_route_parse(t->text, rule, &r, errmsg), 0);
	assert_int_equal(net_route_family(&r), t->family);
	assert_string_equal(net_route_format(buf, &r), t->formatted ? t->formatted : t->text);
}

TEST(parse_and_format_round_trip)
{
	static const struct route_case routes[] = {
		{AF_INET, "default via 10.0.0.1", NULL},
		{AF_INET, "  default\tvia 10.0.0.1 ", "default via 10.0.0.1"},
		{AF_INET, "10.9.0.0/16 via 10.0.0.9 dev eth1 src 10.0.0.5", NULL},
		{AF_INET, "default via 10.0.0.9 table 100 metric 7 mtu 1400 onlink", NULL},
		{AF_INET, "10.9.0.7/32 metric 1 table main", "10.9.0.7 table main metric 1"},
		{AF_INET, "0.0.0.0/0", NULL},
		{AF_INET, "10.8.0.0/13 src none", NULL},
		{0, "default table 7", NULL},
		{AF_INET6, "default via fe80::1", NULL},
		{AF_INET6, "2001:DB8:0::/47 via fd00::9", "2001:db8::/47 via fd00::9"},
	};
	static const struct route_case rules[] = {
		{0, "table 100", NULL},
		{AF_INET, "from 10.0.0.0/24 lookup 100", "from 10.0.0.0/24 table 100"},
		{AF_INET6, "from all to fd00::/8 iif eth1 fwmark 0x10/0xff table 7", NULL},
		{0, "table main suppress_prefixlength 0 priority 5", NULL},
		{0, "fwmark 16 table 7", "fwmark 0x10 table 7"},
	};

	for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
		check_round_trip(&routes[i], false);
	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
		check_round_trip(&rules[i], true);
}

TEST(invalid_text_is_rejected)
{
	static const struct {
		bool rule;
		const char *text, *errmsg;
	} bad[] = {
		{false, "", "must begin with its destination, such as default or 10.9.0.0/16"},
		{false, "via 10.0.0.1",
		 "must begin with its destination, such as default or 10.9.0.0/16"},
		{false, "10.9.0.1/16 via 10.0.0.9",
		 "10.9.0.1/16 is not a network address. Use 10.9.0.0/16"},
		{false, "10.9.0.0/33",
		 "\"10.9.0.0/33\" is not a valid IPv4 or IPv6 address or prefix"},
		{false, "default via 10.0.0.0/8", "10.0.0.0/8 must be an address without a prefix"},
		{false, "default via", "a value is missing after \"via\""},
		{false, "default via 10.0.0.1 via 10.0.0.2", "\"via\" is given twice"},
		{false, "default via 10.0.0.1 proto static",
		 "unknown keyword \"proto\". Valid keywords: via, src, dev, metric, mtu, table, "
		 "onlink"},
		{false, "10.9.0.0/16 via fd00::1",
		 "IPv4 and IPv6 addresses cannot be mixed in one route or rule"},
		{false, "default via 10.0.0.1 table 255", "table 255 is reserved for the kernel"},
		{false, "default via 10.0.0.1 table isp1",
		 "\"isp1\" must be a number from 1 to 4294967295"},
		{false, "default dev a/b", "\"a/b\" is not a valid interface name"},
		{false, "default onlink", "onlink needs a gateway, such as \"via 10.0.0.1\""},
		{true, "from 10.0.0.1", "a rule needs a table, such as \"table 100\""},
		{true, "fwmark -1 table 7", "\"-1\" is not a valid fwmark, such as 1 or 0x10/0xf0"},
		{true, "via 10.0.0.1 table 7",
		 "unknown keyword \"via\". Valid keywords: from, to, iif, fwmark, "
		 "suppress_prefixlength, priority, table"},
	};
	char errmsg[NET_ROUTE_ERRMSG_SIZE];
	struct net_route r;

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		assert_int_equal(net_route_parse(bad[i].text, bad[i].rule, &r, errmsg), -EINVAL);
		assert_string_equal(errmsg, bad[i].errmsg);
	}
}
