/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: netns */
/* Routes and rules that go with a floating IP, against the real kernel. Root; see netns.h. */
#include "tests/unit/netns.h"
#include "net/internal.h"

#define ROUTES_MAX 8

/* A floating IP with what goes with it: "rule ..." or a route. */
struct plan {
	struct net_fip_config config;
	struct net_route routes[ROUTES_MAX];
};

static void plan_fill(struct plan *plan, const char *ip, const char *const *texts)
{
	char why[NET_ROUTE_WHY];

	plan->config = config_of(ip);
	plan->config.prefix = plan->config.family == AF_INET ? 32 : 128;
	snprintf(plan->config.interface, sizeof plan->config.interface, "left");
	plan->config.routes = plan->routes;
	for (; *texts; texts++) {
		bool rule = strncmp(*texts, "rule ", 5) == 0;
		struct net_route *route = &plan->routes[plan->config.n_routes++];

		if (net_route_parse(*texts + (rule ? 5 : 0), rule, route, why) < 0)
			fail_msg("%s: %s", *texts, why);
	}
}
#define PLAN(name, ip, ...)    \
	struct plan name = {}; \
	plan_fill(&name, ip, (const char *const[]){__VA_ARGS__, NULL})

static void start(struct world *w, uint16_t fip, const struct plan *plan)
{
	assert_int_equal(net_fip_start(w->net, fip, &plan->config, true, clock_boot()), 0);
	take_events(w);
}

static bool shows(const char *what, const char *line)
{
	char command[256];

	snprintf(command, sizeof command, "ip %s | grep -qF -- '%s'", what, line);
	return system(command) == 0;
}

static void await_shown(struct world *w, const char *what, const char *line)
{
	ha_time until = ha_time_add(clock_boot(), PATIENCE_MS * USEC_PER_MSEC);

	while (!shows(what, line)) {
		if (!ha_time_before(clock_boot(), until)) {
			print_log(w);
			shell("ip %s >&2", what);
			fail_msg("ip %s does not show %s", what, line);
		}
		run_for(w, 5);
	}
}

/* They come before STARTED, and go with a stop; those of the node itself stay, and count again. */
TEST(v4, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(plan, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2", "default via 10.0.0.2",
	     "default via 10.0.0.2 table 100 mtu 1400", "rule table main suppress_prefixlength 0",
	     "rule table 100");

	give_addresses(w);
	shell("ip route add default via 10.0.0.3");
	start(w, 0, &plan);
	assert_non_null(find_event(w, 0, NET_EVENT_STARTED, 0));
	assert_true(shows("route", "10.9.0.0/16 via 10.0.0.2 dev left proto 72 src 10.0.0.99"));
	assert_true(shows("route show table 100",
			  "default via 10.0.0.2 dev left proto 72 src 10.0.0.99 mtu 1400"));
	assert_true(shows("rule", "30000:\tfrom 10.0.0.99 lookup main suppress_prefixlength 0"));
	assert_true(shows("rule", "30001:\tfrom 10.0.0.99 lookup 100 proto 72"));
	assert_true(shows("route get 8.8.8.8", "via 10.0.0.2 dev left src 10.0.0.99"));
	run_for(w, 50); /* our own changes are no reason to do anything */
	assert_null(find_event(w, 0, NET_EVENT_ROUTE_BACK, 0));
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_false(shows("route show table all", "proto 72") || shows("rule", "proto 72"));
	assert_true(shows("route get 8.8.8.8", "via 10.0.0.3 dev left src 10.0.0.1"));
}

TEST(v6, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(plan, "fd00::99", "default via fd00::2", "2001:db8::/32 via fe80::ff:fe00:2",
	     "default via fd00::2 table 100", "rule table 100");

	give_addresses(w);
	shell("ip route add default via fd00::3");
	start(w, 0, &plan);
	assert_non_null(find_event(w, 0, NET_EVENT_STARTED, 0));
	assert_true(shows("-6 route get 2003::1", "via fd00::2 dev left proto 72 src fd00::99"));
	assert_true(shows("-6 route", "2001:db8::/32 via fe80::ff:fe00:2 dev left proto 72"));
	assert_true(shows("-6 rule", "30000:\tfrom fd00::99 lookup 100 proto 72"));
	shell("ip addr del fd00::99/128 dev left"); /* the kernel takes the source off the route */
	await(w, 0, NET_EVENT_REPAIRED, 0);
	await_shown(w, "-6 route get 2003::1", "src fd00::99");
	assert_null(find_event(w, 0, NET_EVENT_ROUTE_BACK, 0));
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_false(shows("-6 route show table all", "proto 72") || shows("-6 rule", "proto 72"));
	assert_true(shows("-6 route get 2003::1", "via fd00::3"));
}

/* Whatever removes them: they are back at once. */
TEST(put_back, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(plan, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2", "rule table 100");
	const char *route = "10.9.0.0/16 via 10.0.0.2 dev left proto 72 src 10.0.0.99";
	const struct net_event *e;

	give_addresses(w);
	start(w, 0, &plan);
	shell("ip addr del 10.0.0.99/32 dev left"); /* the kernel removes the route with it */
	await(w, 0, NET_EVENT_REPAIRED, 0);
	assert_true(shows("route", route));
	assert_null(find_event(w, 0, NET_EVENT_ROUTE_BACK, 0));
	run_for(w, 50);

	shell("ip route del 10.9.0.0/16");
	e = await(w, 0, NET_EVENT_ROUTE_BACK, 0);
	assert_string_equal(e->text, "route 10.9.0.0/16 via 10.0.0.2 was gone, put back");
	assert_true(shows("route", route));
	shell("ip rule del from 10.0.0.99 table 100");
	e = await(w, 0, NET_EVENT_ROUTE_BACK, 1);
	assert_string_equal(e->text, "rule table 100 priority 30000 was gone, put back");
	assert_true(shows("rule", "from 10.0.0.99 lookup 100"));
}

/* What takes them away with the link or the subnet gives them back. */
TEST(cause, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(plan, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2");
	const struct net_event *e;

	give_addresses(w);
	start(w, 0, &plan);
	shell("ip link set left down && ip link set left up");
	await_shown(w, "route", "10.9.0.0/16 via 10.0.0.2 dev left proto 72");
	await(w, 0, NET_EVENT_ROUTE_BACK, 0);

	shell("ip addr del 10.0.0.1/24 dev left && ip route del 10.9.0.0/16");
	e = await(w, 0, NET_EVENT_ROUTE_MISSING, 0);
	assert_string_equal(e->text, "route 10.9.0.0/16 via 10.0.0.2: Network is unreachable");
	run_for(w, 1500);
	assert_null(find_event(w, 0, NET_EVENT_ROUTE_MISSING, 1));
	assert_string_equal(net_fip_lacks_route(w->net, 0), e->text);
	assert_true(is_there("left", "10.0.0.99/32"));
	shell("ip addr add 10.0.0.1/24 dev left");
	await(w, 0, NET_EVENT_ROUTE_BACK, 1);
	assert_null(net_fip_lacks_route(w->net, 0));
	assert_true(shows("route", "10.9.0.0/16 via 10.0.0.2 dev left proto 72 src 10.0.0.99"));
}

/* One that cannot be added fails the start, and leaves nothing. */
TEST(impossible, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(plan, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2", "rule table 7",
	     "10.8.0.0/16 via 10.7.0.9");
	PLAN(taken, "fd00::99", "2001:db8::/32 via fd00::2 metric 5");

	give_addresses(w);
	start(w, 0, &plan);
	assert_string_equal(await(w, 0, NET_EVENT_FAILED, 0)->text,
			    "route 10.8.0.0/16 via 10.7.0.9: Network is unreachable");
	assert_false(is_there("left", "10.0.0.99/32") || shows("route", "proto 72") ||
		     shows("rule", "proto 72"));
	shell("ip route add 2001:db8::/32 via fd00::3 metric 5");
	start(w, 1, &taken);
	assert_string_equal(
		await(w, 1, NET_EVENT_FAILED, 0)->text,
		"route 2001:db8::/32 via fd00::2 metric 5: the node has one with this metric");
	assert_true(shows("-6 route", "2001:db8::/32 via fd00::3 dev left metric 5"));
}

/* Several floating IPs with the same routes: each has them for as long as it is there. */
TEST(shared, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(a, "10.0.0.98", "default via 10.0.0.2", "rule from all to 10.9.0.0/16 table 100");
	PLAN(b, "10.0.0.99", "default via 10.0.0.2", "rule from all to 10.9.0.0/16 table 100");
	PLAN(a6, "fd00::98", "default via fd00::2");
	PLAN(b6, "fd00::99", "default via fd00::2");

	give_addresses(w);
	start(w, 0, &a);
	start(w, 1, &b);
	start(w, 2, &a6);
	start(w, 3, &b6);
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_int_equal(net_fip_stop(w->net, 2), 0);
	assert_true(shows("rule", "from all to 10.9.0.0/16 lookup 100"));
	await_shown(w, "route get 8.8.8.8", "src 10.0.0.99");
	await_shown(w, "-6 route get 2003::1", "src fd00::99");
	run_for(w, 50);
	assert_null(find_event(w, 1, NET_EVENT_ROUTE_BACK, 0));
	assert_null(find_event(w, 3, NET_EVENT_ROUTE_BACK, 0));
	assert_int_equal(net_fip_stop(w->net, 1), 0);
	assert_int_equal(net_fip_stop(w->net, 3), 0);
	assert_false(shows("route show table all", "proto 72") || shows("rule", "proto 72"));
}

/* What changes while the address stays: the rest is never away. */
TEST(change, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(before, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2", "10.8.0.0/16 via 10.0.0.2");
	PLAN(after, "10.0.0.99", "10.9.0.0/16 via 10.0.0.3", "rule table 100");

	give_addresses(w);
	start(w, 0, &before);
	assert_int_equal(net_fip_change(w->net, 0, &after.config, clock_boot()), 0);
	assert_true(shows("route", "10.9.0.0/16 via 10.0.0.3 dev left proto 72"));
	assert_true(shows("rule", "from 10.0.0.99 lookup 100"));
	assert_false(shows("route", "via 10.0.0.2"));
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_false(shows("route", "proto 72") || shows("rule", "proto 72"));
}

static void check_takeover(struct world *w, const struct plan *plan, const struct plan *other)
{
	char changes[] = "/tmp/holdfast-route.XXXXXX";
	int fd = mkstemp(changes);

	assert_true(fd >= 0);
	start(w, 0, plan);
	start(w, 1, other);
	w->net = net_free(w->net); /* as if it were killed */
	shell("ip route add 10.7.0.0/16 via 10.0.0.2 proto 73");
	shell("(ip monitor route rule >%s & echo $! >%s.pid); sleep 0.2", changes, changes);
	assert_int_equal(net_new(&w->net), 0);
	start(w, 0, plan);
	assert_true(net_keeps_marks(w->net)); /* by which the other one is found */
	assert_int_equal(net_clean(w->net, NULL, 0), 1);
	shell("sleep 0.1; kill $(cat %s.pid); ! grep Deleted.*100.*72 %s || { cat %s; false; }",
	      changes, changes, changes);
	shell("rm %s %s.pid; ip route del 10.7.0.0/16 proto 73", changes, changes);
	close(fd);
}

/* The next agent takes over what it needs without a gap, and removes the rest, but of others. */
TEST(leftovers, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(plan, "10.0.0.99", "default via 10.0.0.2 table 100", "rule table 100");
	PLAN(plan6, "fd00::99", "default via fd00::2 table 100", "rule table 100");
	PLAN(other, "fd00::97", "2001:db8::/32 via fd00::2", "rule table 7", "default table 7");

	give_addresses(w);
	check_takeover(w, &plan, &other);
	assert_true(shows("route show table 100", "default via 10.0.0.2 dev left proto 72"));
	assert_false(shows("-6 route show table all", "proto 72") || shows("-6 rule", "proto 72"));
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	check_takeover(w, &plan6, &other);
	assert_true(shows("-6 route show table 100", "default via fd00::2 dev left proto 72"));
	assert_false(shows("-6 route", "proto 72") || shows("-6 rule", "lookup 7"));
}

static int ignore(const struct nlmsghdr *, void *)
{
	return 0;
}

/* As IPv6 with ipv6.disable=1: nothing is left there, and no stop fails for it. */
TEST(no_such_family, world_setup, world_teardown)
{
	const struct net_route like = {.rule = true, .to.family = AF_IPX};
	struct world *w = *state;

	assert_int_equal(netlink_dump_routes(&w->net->netlink, &like, ignore, NULL), 0);
}

/* A router with very many routes that change all the time: none of them wakes us. */
TEST(flood, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(plan, "10.0.0.99", "10.9.0.0/16 via 10.0.0.2");
	struct pollfd fd = {.events = POLLIN};

	give_addresses(w);
	start(w, 0, &plan);
	run_for(w, 100);
	fd.fd = net_fd(w->net);
	shell("for i in $(seq 0 9999); do echo route add 11.$((i / 100)).$((i %% 100)).0/24 via "
	      "10.0.0.2; done | ip -batch -");
	shell("ip route flush root 11.0.0.0/8");
	assert_int_equal(poll(&fd, 1, 0), 0);
	shell("ip route del 10.9.0.0/16");
	assert_int_equal(poll(&fd, 1, 1000), 1);
	await(w, 0, NET_EVENT_ROUTE_BACK, 0);
}

int main(void)
{
	if (!netns_allowed())
		return 77;
	return tests_run(NULL, NULL);
}

/* ---- the routes of the node (rule G36) ---- */

/* Case ocf-3: what IPsrcaddr does, and other forms of routes with the floating IP as source. */
TEST(removal_keeps_routes, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(plan, V4, "10.7.0.0/16 via 10.0.0.2");

	give_addresses(w);
	for (int prefix = 24; prefix <= 32; prefix += 8) {
		plan.config.prefix = (uint8_t)prefix;
		start(w, 0, &plan);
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
		assert_true(shows("route",
				  "10.0.0.0/24 dev left proto kernel scope link src 10.0.0.1"));
		assert_true(shows("route", "default via 10.0.0.2 dev left onlink mtu 1400"));
		assert_true(shows("route", "10.1.0.0/16 dev left scope link metric 5"));
		assert_true(shows("route", "10.2.0.0/16 via 10.1.0.1 dev left"));
		assert_true(shows("route show 10.3.0.0/16", "nexthop via 10.0.0.3"));
		assert_false(shows("route", V4) || shows("route", "10.7.0.0"));
		assert_true(succeeds("[ $(ip route show table 7 | wc -l) = 1 ]"));
		await(w, 0, NET_EVENT_ROUTE_BACK, 0);
	}
}

/* The subnet of a floating IP goes with it if the node has no address there. The routes of a link
 * without carrier are restored too, and those of IPv6 stay by themselves. */
TEST(removal_keeps_only_routes_of_the_node, world_setup, world_teardown)
{
	struct world *w = *state;
	PLAN(alone, "10.5.0.99", "10.7.0.0/16 via 10.0.0.2");
	PLAN(v6, V6, "2001:db8::/32 via fd00::2");

	give_addresses(w);
	alone.config.prefix = 24;
	start(w, 0, &alone);
	start(w, 1, &v6);
	shell("ip route add default via 10.0.0.2 src 10.5.0.99");
	WAIT_FOR(succeeds("ip route add default via fd00::2 src " V6 " 2>/dev/null"));
	shell_there(w, "ip link set right down");
	WAIT_FOR(shows("route", "linkdown"));
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_int_equal(net_fip_stop(w->net, 1), 0);
	assert_false(shows("route", "10.5.0."));
	assert_true(shows("route", "default via 10.0.0.2"));
	assert_true(shows("-6 route", "default via fd00::2"));
}

/* The key `source` adds routes of its own, and follows a change of the gateway. */
TEST(source_address, world_setup, world_teardown)
{
	static const struct {
		const char *ip, *own, *far, *gateway, *next;
	} families[] = {{V4, "10.0.0.1", "8.8.8.8", "10.0.0.2", "10.0.0.3"},
			{V6, "fd00::1", "2003::1", "fd00::2", "fd00::3"}};
	struct world *w = *state;

	give_addresses(w);
	EACH (f, families) {
		struct net_fip_config config = config_of(f->ip);
		char *get = strdupa(text_of("route get %s", f->far));
		char *near = strdupa(text_of("route get %s", f->next));
		char *source = strdupa(text_of("src %s ", f->ip));

		shell("ip route add default via %s dev left onlink metric 100", f->gateway);
		config.source = true;
		assert_int_equal(net_fip_start(w->net, 0, &config, true, clock_boot()), 0);
		take_events(w);
		assert_true(shows(get, source) && shows(near, source));
		shell("ip route del default via %s proto boot metric 100 && "
		      "ip route append default via %s metric 100",
		      f->gateway, f->next);
		w->net->fips[0].source_at = HA_TIME_ZERO;
		run_for(w, 5);
		await_shown(w, get, strdupa(text_of("via %s ", f->next)));
		await_shown(w, get, source);
		config.source = false;
		assert_int_equal(net_fip_change(w->net, 0, &config, clock_boot()), 0);
		assert_false(shows(get, source) || shows(near, source));
		config.source = true;
		assert_int_equal(net_fip_change(w->net, 0, &config, clock_boot()), 0);
		assert_true(shows(get, source));
		assert_int_equal(net_fip_stop(w->net, 0), 0);
		assert_true(shows(get, text_of("src %s ", f->own)));
		assert_false(shows("route", "proto 72") || shows("-6 route", "proto 72"));
	}
}
