/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: netns */
/*
 * Tests that the node's own address, not a floating IP, remains the source of outgoing connections.
 */
#include "tests/unit/fip_fixture.h"

static void start_on_left(struct netns_fixture *w, uint16_t fip, const char *ip, uint8_t prefix)
{
	start_fip(w, fip, FIP(ip, .interface = "left", .prefix = prefix));
	await_net_event(w, fip, NET_EVENT_STARTED, 0);
}

static bool is_source(const char *to, const char *node_address)
{
	return succeeds("ip route get %s | grep -qF ' src %s '", to, node_address);
}

/*
 * Returns whether `node_address` is the source address for four destinations: in the subnet, behind
 * a gateway, on a device route, and behind an onlink gateway outside every subnet.
 */
static bool is_source_of_all(const char *node_address)
{
	return is_source("10.0.0.2", node_address) && is_source("8.8.8.8", node_address) &&
	       is_source("9.9.9.9", node_address) && is_source("7.7.7.7", node_address);
}

static void await_source(struct netns_fixture *w, const char *node_address)
{
	run_for(w, 1);
	UNTIL (is_source_of_all(node_address))
		run_for(w, 10);
}

#define ROUTES                                                     \
	"ip route replace default via 10.0.0.2 dev left onlink &&" \
	"ip route replace 9.0.0.0/8 dev left &&"                   \
	"ip route replace 7.0.0.0/8 via 172.31.1.1 dev left onlink"

/* The node starts with `node_address`. Then `ip addr` is run with `first` and with `second`. */
static const struct change {
	const char *node_address, *first, *second, *expected_source;
} changes[] = {
	{"10.0.0.1/24", "flush", "add 10.0.0.1/24", "10.0.0.1"},
	{"10.0.0.1/24", "del 10.0.0.1/24", "add 10.0.0.1/24", "10.0.0.1"},
	{"10.0.0.1/24", "add 10.0.0.5/24", "del 10.0.0.1/24", "10.0.0.5"},
	{"10.0.0.1/24", "del 10.0.0.1/24", "add 10.0.0.1/23", "10.0.0.1"},
	{"10.0.0.1/32", "del 10.0.0.1/32", "add 10.0.0.1/32", "10.0.0.1"},
	{"10.0.0.1/32", "flush", "add 10.0.0.1/24", "10.0.0.1"},
};

/*
 * Applies each of the changes and checks the resulting source address. With `pause`, the floating
 * IPs are restored before the node's address returns.
 */
static void check_source_after_changes(struct netns_fixture *w, bool promote, bool pause,
				       uint8_t prefix)
{
	add_remote_address(w, "10.0.0.2");
	shell("echo %d >/proc/sys/net/ipv4/conf/left/promote_secondaries", promote);
	EACH (c, changes) {
		bool new_one_first = strstr(c->first, "add");

		if (new_one_first && !promote)
			continue; /* the kernel would remove the new address with the old one */
		if (strstr(c->node_address, "/32") && prefix != 0 && prefix != 32)
			/*
			 * The node has no address in the subnet. That case is tested separately
			 * below.
			 */
			continue;
		shell("ip addr flush dev left && ip addr add %s dev left && " ROUTES,
		      c->node_address);
		w->log_n = 0;
		start_on_left(w, 0, V4, prefix);
		start_on_left(w, 1, "10.0.0.98", prefix);
		await_source(w, "10.0.0.1");
		shell("ip addr %s dev left", c->first);
		if (pause && !new_one_first)
			run_for(w, 30);
		shell("ip addr %s dev left && " ROUTES, c->second);
		await_source(w, c->expected_source);
		run_for(w, 50); /* the source must remain stable */
		assert_true(is_source_of_all(c->expected_source));
		assert_true(accepts_tcp(w, V4) && accepts_tcp(w, "10.0.0.98"));
		shell("test $(ip -o addr show dev left | grep -c 'inet 10.0.0.9[89]/') = 2");
		stop_fip(w, 0);
		stop_fip(w, 1);
		assert_true(is_source_of_all(c->expected_source));
		shell("test $(ip -o -4 addr show dev left | wc -l) = 1");
	}
	shell("grep -q %d /proc/sys/net/ipv4/conf/left/promote_secondaries", promote);
}

#define CHANGES_TEST(name, promote, pause, prefix)                     \
	BARE_TEST(name)                                                \
	{                                                              \
		check_source_after_changes(w, promote, pause, prefix); \
	}

CHANGES_TEST(prefix_24, false, false, 24)
/* pytest: slow */
CHANGES_TEST(prefix_24_with_pause, false, true, 24)
CHANGES_TEST(prefix_24_promoted, true, true, 24)
/* pytest: slow */
CHANGES_TEST(prefix_32, false, true, 32)
/* pytest: slow */
CHANGES_TEST(prefix_unspecified, true, true, 0)
/* pytest: slow */
CHANGES_TEST(prefix_16, false, true, 16)

/*
 * A floating IP must not be removed even briefly, because the kernel would delete the routes that
 * use it as their source.
 */
BARE_TEST(reordering_never_removes_floating_ip)
{
	start_on_left(w, 0, V4, 24);
	start_on_left(w, 1, "10.0.0.98", 32);
	shell("ip route add 1.1.1.0/24 dev left src 10.0.0.99 &&"
	      "ip route add 1.1.2.0/24 dev left src 10.0.0.98");
	shell("ip addr add 10.0.0.1/24 dev left && " ROUTES);
	await_source(w, "10.0.0.1");
	shell("ip route | grep -q '^1.1.1.0/24 .* src 10.0.0.99' &&"
	      "ip route | grep -q '^1.1.2.0/24 .* src 10.0.0.98'");
	assert_null(find_event(w, 0, NET_EVENT_REPAIRED, 0));
	assert_null(find_event(w, 1, NET_EVENT_REPAIRED, 0));
}

/*
 * If the node has no address in the subnet, the floating IP provides the subnet route and is the
 * only possible source address for that route.
 */
BARE_TEST(node_address_in_other_subnet)
{
	shell("ip addr add 192.168.0.1/24 dev left");
	start_on_left(w, 0, V4, 24);
	shell("ip route add default via 10.0.0.2 && ip route add 9.0.0.0/8 dev left");
	for (int i = 0; i < 2; i++) {
		assert_true(is_source("10.0.0.2", V4) && is_source("8.8.8.8", V4));
		assert_true(is_source("9.9.9.9", "192.168.0.1"));
		if (i == 0)
			shell("ip addr del 192.168.0.1/24 dev left &&"
			      "ip addr add 192.168.0.1/24 dev left");
		run_for(w, 100);
	}
}

/* An IPv6 floating IP is deprecated, and stays so when its lifetime is renewed. */
BARE_TEST(ipv6_floating_ip_stays_deprecated)
{
	start_fip(w, 0, FIP(V6, .interface = "left", .prefix = 64, .lifetime_s = 3));
	shell("ip -6 route add default via fd00::2 dev left");
	assert_true(is_source("fd00::2", V6)); /* there is no other address */
	for (int i = 0; i < 3; i++) {
		shell("ip addr add fd00::1/64 dev left nodad");
		assert_true(is_source("fd00::2", "fd00::1") && is_source("2001:db8::1", "fd00::1"));
		shell("ip addr del fd00::1/64 dev left");
		run_for(w, 1100);
		net_renew_lifetimes(w->net, clock_boottime());
	}
	assert_null(find_event(w, 0, NET_EVENT_REPAIRED, 0));
}

static uint64_t cpu_us(void)
{
	struct timespec t;

	assert_int_equal(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t), 0);
	return (uint64_t)t.tv_sec * USEC_PER_SEC + (uint64_t)t.tv_nsec / 1000;
}

/* With the maximum number of floating IPs, the event loop keeps running during the reordering. */
BARE_TEST(reorder_maximum_number)
{
	uint64_t longest = 0, total = 0;
	unsigned int iterations;

	shell("ip addr add 10.0.0.1/16 dev left && " ROUTES);
	for (uint16_t i = 0; i < NET_FIPS_MAX; i++)
		assert_int_equal(try_start_fip(w, i, FIP(nth_test_address(i))), 0);
	run_for(w, 50);
	shell("ip addr del 10.0.0.1/16 dev left");
	for (uint16_t i = 0; i < NET_FIPS_MAX; i++)
		await_net_event(w, i, NET_EVENT_REPAIRED, 0);
	shell("ip addr add 10.0.0.1/16 dev left && " ROUTES);
	for (iterations = 0; !is_source_of_all("10.0.0.1"); iterations++) {
		uint64_t before = cpu_us(), us;

		net_dispatch(w->net, clock_boottime());
		us = cpu_us() - before;
		total += us;
		longest = us > longest ? us : longest;
		collect_net_events(w);
	}
	printf("figure: own address before %d floating IPs after %llu us of work in %u turns, "
	       "longest %llu us\n",
	       NET_FIPS_MAX, (unsigned long long)total, iterations, (unsigned long long)longest);
}

int main(void)
{
	return netns_allowed() ? tests_run(NULL, NULL) : 77;
}
