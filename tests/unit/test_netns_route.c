/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: netns */
/* Tests the routes and rules of a floating IP against the real kernel. Needs root; see netns.h. */
#include "tests/unit/netns.h"
#include "lib/net/internal.h"

#define ROUTES_MAX 8

/* A floating IP with its routes and rules. In the tests, the text of a rule starts with "rule ". */
struct routed_fip {
	struct net_fip_config config;
	struct net_route routes[ROUTES_MAX];
};

static void init_routed_fip(struct routed_fip *routed, const char *ip, const char *const *texts)
{
	char errmsg[NET_ROUTE_ERRMSG_SIZE];

	routed->config = fip_config_for(ip);
	routed->config.prefix = routed->config.family == AF_INET ? 32 : 128;
	snprintf(routed->config.interface, sizeof routed->config.interface, "left");
	routed->config.routes = routed->routes;
	for (; *texts; texts++) {
		bool rule = strncmp(*texts, "rule ", 5) == 0;
		struct net_route *route = &routed->routes[routed->config.n_routes++];

		if (net_route_parse(*texts + (rule ? 5 : 0), rule, route, errmsg) < 0)
			fail_msg("%s: %s", *texts, errmsg);
	}
}
#define ROUTED_FIP(name, ip, ...)    \
	struct routed_fip name = {}; \
	init_routed_fip(&name, ip, (const char *const[]){__VA_ARGS__, NULL})

static void start_routed_fip(struct netns_fixture *w, uint16_t fip, const struct routed_fip *routed)
{
	assert_int_equal(net_fip_start(w->net, fip, &routed->config, true, clock_boottime()), 0);
	collect_net_events(w);
}

static bool ip_output_has(const char *ip_args, const char *line)
{
	char command[256];

	snprintf(command, sizeof command, "ip %s | grep -qF -- '%s'", ip_args, line);
	return system(command) == 0;
}

static void await_ip_output(struct netns_fixture *w, const char *ip_args, const char *line)
{
	ha_time until = ha_time_add(clock_boottime(), WAIT_LIMIT_MS * USEC_PER_MSEC);

	while (!ip_output_has(ip_args, line)) {
		if (!ha_time_before(clock_boottime(), until)) {
			print_log(w);
			shell("ip %s >&2", ip_args);
			fail_msg("ip %s does not show %s", ip_args, line);
		}
		run_for(w, 5);
	}
}

/*
 * The routes of a floating IP are added before its STARTED event and removed when it stops. The
 * node's own routes are never removed, so they take effect again after the stop.
 */
TEST(ipv4_routes_follow_floating_ip, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(routed, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2", "default via 10.0.0.2",
		   "default via 10.0.0.2 table 100 mtu 1400",
		   "rule table main suppress_prefixlength 0", "rule table 100");

	add_host_addresses(w);
	shell("ip route add default via 10.0.0.3");
	start_routed_fip(w, 0, &routed);
	assert_non_null(find_event(w, 0, NET_EVENT_STARTED, 0));
	assert_true(
		ip_output_has("route", "10.9.0.0/16 via 10.0.0.2 dev left proto 72 src 10.0.0.99"));
	assert_true(ip_output_has("route show table 100",
				  "default via 10.0.0.2 dev left proto 72 src 10.0.0.99 mtu 1400"));
	assert_true(ip_output_has("rule",
				  "30000:\tfrom 10.0.0.99 lookup main suppress_prefixlength 0"));
	assert_true(ip_output_has("rule", "30001:\tfrom 10.0.0.99 lookup 100 proto 72"));
	assert_true(ip_output_has("route get 8.8.8.8", "via 10.0.0.2 dev left src 10.0.0.99"));
	run_for(w, 50); /* the daemon's own changes must trigger no repair */
	assert_null(find_event(w, 0, NET_EVENT_ROUTE_RESTORED, 0));
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_false(ip_output_has("route show table all", "proto 72") ||
		     ip_output_has("rule", "proto 72"));
	assert_true(ip_output_has("route get 8.8.8.8", "via 10.0.0.3 dev left src 10.0.0.1"));
}

TEST(ipv6_routes_follow_floating_ip, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(routed, "fd00::99", "default via fd00::2", "2001:db8::/32 via fe80::ff:fe00:2",
		   "default via fd00::2 table 100", "rule table 100");

	add_host_addresses(w);
	shell("ip route add default via fd00::3");
	start_routed_fip(w, 0, &routed);
	assert_non_null(find_event(w, 0, NET_EVENT_STARTED, 0));
	assert_true(ip_output_has("-6 route get 2003::1",
				  "via fd00::2 dev left proto 72 src fd00::99"));
	assert_true(
		ip_output_has("-6 route", "2001:db8::/32 via fe80::ff:fe00:2 dev left proto 72"));
	assert_true(ip_output_has("-6 rule", "30000:\tfrom fd00::99 lookup 100 proto 72"));
	shell("ip addr del fd00::99/128 dev left"); /* the kernel clears the route's source */
	await_net_event(w, 0, NET_EVENT_REPAIRED, 0);
	await_ip_output(w, "-6 route get 2003::1", "src fd00::99");
	assert_null(find_event(w, 0, NET_EVENT_ROUTE_RESTORED, 0));
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_false(ip_output_has("-6 route show table all", "proto 72") ||
		     ip_output_has("-6 rule", "proto 72"));
	assert_true(ip_output_has("-6 route get 2003::1", "via fd00::3"));
}

/* Routes and rules are restored immediately, however they were removed. */
TEST(deleted_routes_are_restored, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(routed, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2", "rule table 100");
	const char *route = "10.9.0.0/16 via 10.0.0.2 dev left proto 72 src 10.0.0.99";
	const struct net_event *e;

	add_host_addresses(w);
	start_routed_fip(w, 0, &routed);
	shell("ip addr del 10.0.0.99/32 dev left"); /* the kernel also removes the route */
	await_net_event(w, 0, NET_EVENT_REPAIRED, 0);
	assert_true(ip_output_has("route", route));
	assert_null(find_event(w, 0, NET_EVENT_ROUTE_RESTORED, 0));
	run_for(w, 50);

	shell("ip route del 10.9.0.0/16");
	e = await_net_event(w, 0, NET_EVENT_ROUTE_RESTORED, 0);
	assert_string_equal(e->text, "route 10.9.0.0/16 via 10.0.0.2 was missing, restored");
	assert_true(ip_output_has("route", route));
	shell("ip rule del from 10.0.0.99 table 100");
	e = await_net_event(w, 0, NET_EVENT_ROUTE_RESTORED, 1);
	assert_string_equal(e->text, "rule table 100 priority 30000 was missing, restored");
	assert_true(ip_output_has("rule", "from 10.0.0.99 lookup 100"));
}

/*
 * The kernel deletes routes when their link or subnet disappears. The daemon restores them when the
 * link or subnet returns.
 */
TEST(routes_return_with_link_or_subnet, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(routed, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2");
	const struct net_event *e;

	add_host_addresses(w);
	start_routed_fip(w, 0, &routed);
	shell("ip link set left down && ip link set left up");
	await_ip_output(w, "route", "10.9.0.0/16 via 10.0.0.2 dev left proto 72");
	await_net_event(w, 0, NET_EVENT_ROUTE_RESTORED, 0);

	shell("ip addr del 10.0.0.1/24 dev left && ip route del 10.9.0.0/16");
	e = await_net_event(w, 0, NET_EVENT_ROUTE_MISSING, 0);
	assert_string_equal(e->text, "route 10.9.0.0/16 via 10.0.0.2: Network is unreachable");
	run_for(w, 1500);
	assert_null(find_event(w, 0, NET_EVENT_ROUTE_MISSING, 1));
	assert_string_equal(net_fip_get_missing_route(w->net, 0), e->text);
	assert_true(interface_has_address("left", "10.0.0.99/32"));
	shell("ip addr add 10.0.0.1/24 dev left");
	await_net_event(w, 0, NET_EVENT_ROUTE_RESTORED, 1);
	assert_null(net_fip_get_missing_route(w->net, 0));
	assert_true(
		ip_output_has("route", "10.9.0.0/16 via 10.0.0.2 dev left proto 72 src 10.0.0.99"));
}

/* A route that cannot be added fails the start, and nothing is left behind. */
TEST(unusable_route_fails_start, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(routed, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2", "rule table 7",
		   "10.8.0.0/16 via 10.7.0.9");
	ROUTED_FIP(taken, "fd00::99", "2001:db8::/32 via fd00::2 metric 5");

	add_host_addresses(w);
	start_routed_fip(w, 0, &routed);
	assert_string_equal(await_net_event(w, 0, NET_EVENT_FAILED, 0)->text,
			    "route 10.8.0.0/16 via 10.7.0.9: Network is unreachable");
	assert_false(interface_has_address("left", "10.0.0.99/32") ||
		     ip_output_has("route", "proto 72") || ip_output_has("rule", "proto 72"));
	shell("ip route add 2001:db8::/32 via fd00::3 metric 5");
	start_routed_fip(w, 1, &taken);
	assert_string_equal(
		await_net_event(w, 1, NET_EVENT_FAILED, 0)->text,
		"route 2001:db8::/32 via fd00::2 metric 5: a route with this metric exists");
	assert_true(ip_output_has("-6 route", "2001:db8::/32 via fd00::3 dev left metric 5"));
}

/*
 * A route that several floating IPs share stays in place as long as at least one of them is
 * running.
 */
TEST(routes_shared_by_floating_ips, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(a, "10.0.0.98", "default via 10.0.0.2",
		   "rule from all to 10.9.0.0/16 table 100");
	ROUTED_FIP(b, "10.0.0.99", "default via 10.0.0.2",
		   "rule from all to 10.9.0.0/16 table 100");
	ROUTED_FIP(a6, "fd00::98", "default via fd00::2");
	ROUTED_FIP(b6, "fd00::99", "default via fd00::2");

	add_host_addresses(w);
	start_routed_fip(w, 0, &a);
	start_routed_fip(w, 1, &b);
	start_routed_fip(w, 2, &a6);
	start_routed_fip(w, 3, &b6);
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_int_equal(net_fip_stop(w->net, 2), 0);
	assert_true(ip_output_has("rule", "from all to 10.9.0.0/16 lookup 100"));
	await_ip_output(w, "route get 8.8.8.8", "src 10.0.0.99");
	await_ip_output(w, "-6 route get 2003::1", "src fd00::99");
	run_for(w, 50);
	assert_null(find_event(w, 1, NET_EVENT_ROUTE_RESTORED, 0));
	assert_null(find_event(w, 3, NET_EVENT_ROUTE_RESTORED, 0));
	assert_int_equal(net_fip_stop(w->net, 1), 0);
	assert_int_equal(net_fip_stop(w->net, 3), 0);
	assert_false(ip_output_has("route show table all", "proto 72") ||
		     ip_output_has("rule", "proto 72"));
}

/* The routes and rules can be changed without removing the address. */
TEST(routes_change_while_address_stays, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(before, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2", "10.8.0.0/16 via 10.0.0.2");
	ROUTED_FIP(after, "10.0.0.99", "10.9.0.0/16 via 10.0.0.3", "rule table 100");

	add_host_addresses(w);
	start_routed_fip(w, 0, &before);
	assert_int_equal(net_fip_reconfigure(w->net, 0, &after.config, clock_boottime()), 0);
	assert_true(ip_output_has("route", "10.9.0.0/16 via 10.0.0.3 dev left proto 72"));
	assert_true(ip_output_has("rule", "from 10.0.0.99 lookup 100"));
	assert_false(ip_output_has("route", "via 10.0.0.2"));
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_false(ip_output_has("route", "proto 72") || ip_output_has("rule", "proto 72"));
}

/* A new daemon removes a leftover entry of the unicast filter, unless it holds the address. */
TEST(next_agent_removes_virtual_mac, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(routed, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2");

	routed.config.has_virtual_mac = true;
	memcpy(routed.config.virtual_mac, (uint8_t[]){0, 0, 0x5e, 0, 1, 51}, NET_MAC_SIZE);
	add_host_addresses(w);
	start_routed_fip(w, 0, &routed);
	net_remove_orphaned_virtual_mac(w->net, &routed.config);
	shell("bridge fdb show dev left | grep -q 00:00:5e:00:01:33");
	w->net = net_free(w->net); /* as if the daemon had been killed */
	assert_int_equal(net_new(&w->net), 0);
	net_remove_orphaned_virtual_mac(w->net, &routed.config);
	shell("! bridge fdb show dev left | grep 00:00:5e:00:01:33");
}

static void check_takeover(struct netns_fixture *w, const struct routed_fip *routed,
			   const struct routed_fip *other)
{
	char changes[] = "/tmp/holdfast-route.XXXXXX";
	int fd = mkstemp(changes);

	assert_true(fd >= 0);
	start_routed_fip(w, 0, routed);
	start_routed_fip(w, 1, other);
	w->net = net_free(w->net); /* as if the daemon had been killed */
	shell("ip route add 10.7.0.0/16 via 10.0.0.2 proto 73");
	shell("(ip monitor route rule >%s & echo $! >%s.pid); sleep 0.2", changes, changes);
	assert_int_equal(net_new(&w->net), 0);
	start_routed_fip(w, 0, routed);
	assert_true(net_kernel_has_ifa_proto(w->net)); /* needed to find the orphaned address */
	assert_int_equal(net_remove_orphans(w->net, NULL, 0), 1);
	shell("sleep 0.1; kill $(cat %s.pid); ! grep Deleted.*100.*72 %s || { cat %s; false; }",
	      changes, changes, changes);
	shell("rm %s %s.pid; ip route del 10.7.0.0/16 proto 73", changes, changes);
	close(fd);
}

/*
 * A restarted daemon adopts the routes that it still needs, without interrupting them, and removes
 * its predecessor's other routes. Routes of other programs are left alone.
 */
TEST(next_agent_adopts_or_removes_routes, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(routed, "10.0.0.99", "default via 10.0.0.2 table 100", "rule table 100");
	ROUTED_FIP(plan6, "fd00::99", "default via fd00::2 table 100", "rule table 100");
	ROUTED_FIP(other, "fd00::97", "2001:db8::/32 via fd00::2", "rule table 7",
		   "default table 7");

	add_host_addresses(w);
	check_takeover(w, &routed, &other);
	assert_true(
		ip_output_has("route show table 100", "default via 10.0.0.2 dev left proto 72"));
	assert_false(ip_output_has("-6 route show table all", "proto 72") ||
		     ip_output_has("-6 rule", "proto 72"));
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	check_takeover(w, &plan6, &other);
	assert_true(
		ip_output_has("-6 route show table 100", "default via fd00::2 dev left proto 72"));
	assert_false(ip_output_has("-6 route", "proto 72") || ip_output_has("-6 rule", "lookup 7"));
}

static int ignore_message(const struct nlmsghdr *, void *)
{
	return 0;
}

/*
 * An unsupported address family, such as IPv6 under ipv6.disable=1, has no routes and must not make
 * a stop fail.
 */
TEST(unsupported_family_is_no_error, netns_setup, netns_teardown)
{
	const struct net_route like = {.rule = true, .to.family = AF_IPX};
	struct netns_fixture *w = *state;

	assert_int_equal(netlink_dump_routes(&w->net->netlink, &like, ignore_message, NULL), 0);
}

/* On a router with many constantly changing routes, unrelated changes must not wake the daemon. */
TEST(unrelated_route_changes_cause_no_wakeup, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(routed, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2");
	struct pollfd fd = {.events = POLLIN};

	add_host_addresses(w);
	start_routed_fip(w, 0, &routed);
	run_for(w, 100);
	fd.fd = net_fd(w->net);
	shell("for i in $(seq 0 9999); do echo route add 11.$((i / 100)).$((i %% 100)).0/24 via "
	      "10.0.0.2; done | ip -batch -");
	shell("ip route flush root 11.0.0.0/8");
	assert_int_equal(poll(&fd, 1, 0), 0);
	shell("ip route del 10.9.0.0/16");
	assert_int_equal(poll(&fd, 1, 1000), 1);
	await_net_event(w, 0, NET_EVENT_ROUTE_RESTORED, 0);
}

int main(void)
{
	if (!netns_allowed())
		return 77;
	return tests_run(NULL, NULL);
}

/* ---- the node's own routes (G36) ---- */

/*
 * Routes that use the floating IP as their source, such as those that IPsrcaddr creates, survive
 * the removal of the floating IP (case ocf-3).
 */
TEST(removal_keeps_routes, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(routed, V4, "10.7.0.0/16 via 10.0.0.2");

	add_host_addresses(w);
	for (int prefix = 24; prefix <= 32; prefix += 8) {
		routed.config.prefix = (uint8_t)prefix;
		start_routed_fip(w, 0, &routed);
		shell("ip -batch - <<E\n"
		      "route replace 10.0.0.0/24 dev left proto kernel src " V4 "\n"
		      "route replace default via 10.0.0.2 dev left onlink src " V4 " mtu 1400\n"
		      "route replace 10.1.0.0/16 dev left src " V4 " metric 5\n"
		      "route replace 10.2.0.0/16 via 10.1.0.1 src " V4 "\n"
		      "route replace 10.3.0.0/16 src " V4
		      " nexthop via 10.0.0.2 nexthop via 10.0.0.3\n"
		      "route replace default via 10.0.0.3 src " V4 " table 7\nE");
		w->log_n = 0;
		assert_int_equal(net_fip_stop(w->net, 0), 0);
		assert_true(ip_output_has(
			"route", "10.0.0.0/24 dev left proto kernel scope link src 10.0.0.1"));
		assert_true(
			ip_output_has("route", "default via 10.0.0.2 dev left onlink mtu 1400"));
		assert_true(ip_output_has("route", "10.1.0.0/16 dev left scope link metric 5"));
		assert_true(ip_output_has("route", "10.2.0.0/16 via 10.1.0.1 dev left"));
		assert_true(ip_output_has("route show 10.3.0.0/16", "nexthop via 10.0.0.3"));
		assert_false(ip_output_has("route", V4) || ip_output_has("route", "10.7.0.0"));
		assert_true(succeeds("[ $(ip route show table 7 | wc -l) = 1 ]"));
		await_net_event(w, 0, NET_EVENT_ROUTE_RESTORED, 0);
	}
}

/*
 * The subnet route of a floating IP is removed with the address if the node has no address of its
 * own in that subnet. The node's other routes are restored, even those over a link without carrier.
 * The kernel keeps IPv6 routes by itself.
 */
TEST(removal_keeps_only_routes_of_the_node, netns_setup, netns_teardown)
{
	struct netns_fixture *w = *state;
	ROUTED_FIP(alone, "10.5.0.99", "10.7.0.0/16 via 10.0.0.2");
	ROUTED_FIP(v6, V6, "2001:db8::/32 via fd00::2");

	add_host_addresses(w);
	alone.config.prefix = 24;
	start_routed_fip(w, 0, &alone);
	start_routed_fip(w, 1, &v6);
	shell("ip route add default via 10.0.0.2 src 10.5.0.99");
	WAIT_FOR(succeeds("ip route add default via fd00::2 src " V6 " 2>/dev/null"));
	shell_there(w, "ip link set right down");
	WAIT_FOR(ip_output_has("route", "linkdown"));
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_int_equal(net_fip_stop(w->net, 1), 0);
	assert_false(ip_output_has("route", "10.5.0."));
	assert_true(ip_output_has("route", "default via 10.0.0.2"));
	assert_true(ip_output_has("-6 route", "default via fd00::2"));
}

/* The configuration key `source` adds routes. These routes are updated when the gateway changes. */
TEST(source_address, netns_setup, netns_teardown)
{
	static const struct {
		const char *ip, *local, *remote, *gateway, *next;
	} families[] = {{V4, "10.0.0.1", "8.8.8.8", "10.0.0.2", "10.0.0.3"},
			{V6, "fd00::1", "2003::1", "fd00::2", "fd00::3"}};
	struct netns_fixture *w = *state;

	add_host_addresses(w);
	EACH (f, families) {
		struct net_fip_config config = fip_config_for(f->ip);
		char *get = strdupa(format_text("route get %s", f->remote));
		char *get_on_link = strdupa(format_text("route get %s", f->next));
		char *source = strdupa(format_text("src %s ", f->ip));

		shell("ip route add default via %s dev left onlink metric 100", f->gateway);
		config.source = true;
		assert_int_equal(net_fip_start(w->net, 0, &config, true, clock_boottime()), 0);
		collect_net_events(w);
		assert_true(ip_output_has(get, source) && ip_output_has(get_on_link, source));
		shell("ip route del default via %s proto boot metric 100 && "
		      "ip route append default via %s metric 100",
		      f->gateway, f->next);
		w->net->fips[0].source_at = HA_TIME_ZERO;
		run_for(w, 5);
		await_ip_output(w, get, strdupa(format_text("via %s ", f->next)));
		await_ip_output(w, get, source);
		config.source = false;
		assert_int_equal(net_fip_reconfigure(w->net, 0, &config, clock_boottime()), 0);
		assert_false(ip_output_has(get, source) || ip_output_has(get_on_link, source));
		config.source = true;
		assert_int_equal(net_fip_reconfigure(w->net, 0, &config, clock_boottime()), 0);
		assert_true(ip_output_has(get, source));
		assert_int_equal(net_fip_stop(w->net, 0), 0);
		assert_true(ip_output_has(get, format_text("src %s ", f->local)));
		assert_false(ip_output_has("route", "proto 72") ||
			     ip_output_has("-6 route", "proto 72"));
	}
}
