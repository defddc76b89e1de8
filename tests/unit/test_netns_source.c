/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A node's own address stays the source of its connections. Root; see tests/unit/netns.h. */
#include "tests/unit/netns.h"

static void start(struct world *w, uint16_t fip, const char *ip, uint8_t prefix)
{
	struct net_fip_config config = config_of(ip);

	snprintf(config.interface, sizeof(config.interface), "left");
	config.prefix = prefix;
	assert_int_equal(net_fip_start(w->net, fip, &config, true, clock_boot()), 0);
	await(w, fip, NET_EVENT_STARTED, 0);
}

static bool is_source(const char *to, const char *own)
{
	char command[256];

	snprintf(command, sizeof(command), "ip route get %s | grep -qF ' src %s '", to, own);
	return system(command) == 0;
}

/* Of an address on the link, one behind a gateway, one that the link itself leads to, and one
 * behind a gateway of no subnet. */
static bool is_source_of_all(const char *own)
{
	static const char *const to[] = {"10.0.0.2", "8.8.8.8", "9.9.9.9", "7.7.7.7"};

	for (size_t i = 0; i < sizeof(to) / sizeof(*to); i++)
		if (!is_source(to[i], own))
			return false;
	return true;
}

static void await_source(struct world *w, const char *own)
{
	ha_time until = ha_time_add(clock_boot(), PATIENCE_MS * USEC_PER_MSEC);

	run_for(w, 1);
	while (!is_source_of_all(own)) {
		if (ha_time_reached(until, clock_boot())) {
			(void)!system("ip addr show dev left; ip route; ip route get 8.8.8.8");
			fail_msg("%s is not the source", own);
		}
		run_for(w, 10);
	}
}

#define ROUTES                                                     \
	"ip route replace default via 10.0.0.2 dev left onlink &&" \
	"ip route replace 9.0.0.0/8 dev left &&"                   \
	"ip route replace 7.0.0.0/8 via 172.31.1.1 dev left onlink"

static const struct {
	const char *own, *commands, *own_then;
} changes[] = {
	{"10.0.0.1/24", "ip addr flush dev left; ip addr add 10.0.0.1/24 dev left", "10.0.0.1"},
	{"10.0.0.1/24", "ip addr del 10.0.0.1/24 dev left && ip addr add 10.0.0.1/24 dev left",
	 "10.0.0.1"},
	{"10.0.0.1/24", "ip addr add 10.0.0.5/24 dev left && ip addr del 10.0.0.1/24 dev left",
	 "10.0.0.5"},
	{"10.0.0.1/24", "ip addr del 10.0.0.1/24 dev left && ip addr add 10.0.0.1/23 dev left",
	 "10.0.0.1"},
	{"10.0.0.1/32", "ip addr del 10.0.0.1/32 dev left && ip addr add 10.0.0.1/32 dev left",
	 "10.0.0.1"},
	{"10.0.0.1/32", "ip addr flush dev left; ip addr add 10.0.0.1/24 dev left", "10.0.0.1"},
};

/* Between the commands `pause`, so that ours are put back before the own address. */
static void change(struct world *w, size_t i, bool pause)
{
	char text[256], *more;

	snprintf(text, sizeof(text), "%s", changes[i].commands);
	more = strstr(text, "ip addr add");
	if (pause && more > text) {
		char first[256];

		snprintf(first, sizeof(first), "%.*s true", (int)(more - text), text);
		shell("%s", first);
		run_for(w, 30);
		shell("%s", more);
	} else {
		shell("%s", text);
	}
	shell(ROUTES);
}

/* A kernel that does not promote takes the new address away with the old one. Where the node has no
 * address in the subnet that is configured for ours, that is another case. */
static bool applies(size_t i, bool promote, uint8_t prefix)
{
	bool only_host = strstr(changes[i].own, "/32");

	return (promote || !strstr(changes[i].own_then, ".5")) &&
	       (!only_host || prefix == 0 || prefix == 32);
}

static void survive_changes(struct world *w, bool promote, bool pause, uint8_t prefix)
{
	shell_there(w, "ip addr add 10.0.0.2/24 dev right");
	shell("echo %d >/proc/sys/net/ipv4/conf/left/promote_secondaries", promote);
	for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++) {
		if (!applies(i, promote, prefix))
			continue;
		shell("ip addr flush dev left && ip addr add %s dev left && " ROUTES,
		      changes[i].own);
		w->log_n = 0;
		start(w, 0, "10.0.0.99", prefix);
		start(w, 1, "10.0.0.98", prefix);
		await_source(w, "10.0.0.1");
		change(w, i, pause);
		await_source(w, changes[i].own_then);
		run_for(w, 50); /* and it stays so */
		assert_true(is_source_of_all(changes[i].own_then));
		assert_true(answers(w, "10.0.0.99") && answers(w, "10.0.0.98"));
		shell("test $(ip -o addr show dev left | grep -c 'inet 10.0.0.9[89]/') = 2");
		assert_int_equal(net_fip_stop(w->net, 0), 0);
		assert_int_equal(net_fip_stop(w->net, 1), 0);
		assert_true(is_source_of_all(changes[i].own_then));
		shell("test $(ip -o -4 addr show dev left | wc -l) = 1");
	}
	shell("grep -q %d /proc/sys/net/ipv4/conf/left/promote_secondaries", promote);
}

TEST(prefix_24, world_setup, world_teardown)
{
	survive_changes(*state, false, false, 24);
}

TEST(prefix_24_later, world_setup, world_teardown)
{
	survive_changes(*state, false, true, 24);
}

TEST(prefix_24_promoted, world_setup, world_teardown)
{
	survive_changes(*state, true, true, 24);
}

TEST(prefix_32, world_setup, world_teardown)
{
	survive_changes(*state, false, true, 32);
}

TEST(prefix_open, world_setup, world_teardown)
{
	survive_changes(*state, true, true, 0);
}

TEST(prefix_16, world_setup, world_teardown)
{
	survive_changes(*state, false, true, 16);
}

/* The kernel removes a route when its source is gone, be it for a moment. */
TEST(never_away, world_setup, world_teardown)
{
	struct world *w = *state;

	start(w, 0, "10.0.0.99", 24);
	start(w, 1, "10.0.0.98", 32);
	shell("ip route add 1.1.1.0/24 dev left src 10.0.0.99 &&"
	      "ip route add 1.1.2.0/24 dev left src 10.0.0.98");
	shell("ip addr add 10.0.0.1/24 dev left && " ROUTES);
	await_source(w, "10.0.0.1");
	shell("ip route | grep -q '^1.1.1.0/24 .* src 10.0.0.99' &&"
	      "ip route | grep -q '^1.1.2.0/24 .* src 10.0.0.98'");
	assert_null(find_event(w, 0, NET_EVENT_REPAIRED, 0));
	assert_null(find_event(w, 1, NET_EVENT_REPAIRED, 0));
}

/* Where the node has no address of its own in the subnet, ours brings the route, and is the only
 * one that can be the source there. */
TEST(own_elsewhere, world_setup, world_teardown)
{
	struct world *w = *state;

	shell("ip addr add 192.168.0.1/24 dev left");
	start(w, 0, "10.0.0.99", 24);
	shell("ip route add default via 10.0.0.2 && ip route add 9.0.0.0/8 dev left");
	for (int i = 0; i < 2; i++) {
		assert_true(is_source("10.0.0.2", "10.0.0.99") &&
			    is_source("8.8.8.8", "10.0.0.99"));
		assert_true(is_source("9.9.9.9", "192.168.0.1"));
		if (i == 0)
			shell("ip addr del 192.168.0.1/24 dev left &&"
			      "ip addr add 192.168.0.1/24 dev left");
		run_for(w, 100);
	}
}

/* Of IPv6 it is deprecated, and stays so when its lifetime is renewed. */
TEST(v6, world_setup, world_teardown)
{
	struct net_fip_config config = config_of("fd00::99");
	struct world *w = *state;

	snprintf(config.interface, sizeof(config.interface), "left");
	config.prefix = 64;
	config.lifetime_s = 3;
	assert_int_equal(net_fip_start(w->net, 0, &config, true, clock_boot()), 0);
	add_started(w);
	shell("ip -6 route add default via fd00::2 dev left");
	assert_true(is_source("fd00::2", "fd00::99")); /* there is no other */
	for (int i = 0; i < 3; i++) {
		shell("ip addr add fd00::1/64 dev left nodad");
		assert_true(is_source("fd00::2", "fd00::1") && is_source("2001:db8::1", "fd00::1"));
		shell("ip addr del fd00::1/64 dev left");
		run_for(w, 1100);
		net_confirm(w->net, clock_boot());
	}
	assert_null(find_event(w, 0, NET_EVENT_REPAIRED, 0));
}

static uint64_t cpu_us(void)
{
	struct timespec t;

	assert_int_equal(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t), 0);
	return (uint64_t)t.tv_sec * USEC_PER_SEC + (uint64_t)t.tv_nsec / 1000;
}

/* The most that there can be: the loop goes on meanwhile. */
TEST(many, world_setup, world_teardown)
{
	struct net_fip_config config = config_of("10.0.0.99");
	struct world *w = *state;
	uint64_t longest = 0, all = 0;
	unsigned int turns;

	shell("ip addr add 10.0.0.1/16 dev left && " ROUTES);
	for (uint16_t i = 0; i < NET_FIPS_MAX; i++) {
		config.address.v4.s_addr = htonl(0x0a000100U + i);
		assert_int_equal(net_fip_start(w->net, i, &config, true, clock_boot()), 0);
	}
	run_for(w, 50);
	shell("ip addr del 10.0.0.1/16 dev left");
	for (uint16_t i = 0; i < NET_FIPS_MAX; i++)
		await(w, i, NET_EVENT_REPAIRED, 0);
	shell("ip addr add 10.0.0.1/16 dev left && " ROUTES);
	for (turns = 0; !is_source_of_all("10.0.0.1"); turns++) {
		uint64_t before = cpu_us(), us;

		net_dispatch(w->net, clock_boot());
		us = cpu_us() - before;
		all += us;
		longest = us > longest ? us : longest;
		take_events(w);
	}
	printf("figure: own address before %d floating IPs after %llu us of work in %u turns, "
	       "longest %llu us\n",
	       NET_FIPS_MAX, (unsigned long long)all, turns, (unsigned long long)longest);
}

int main(void)
{
	if (!netns_allowed())
		return 77;
	return tests_run(NULL, NULL);
}
