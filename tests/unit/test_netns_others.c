/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Others that have a floating IP, on this node and on the network (rule G24), against the real
 * kernel. Root; see tests/unit/netns.h. */
#include "tests/unit/netns.h"

#define SECOND_US USEC_PER_SEC

static enum net_stray look(struct world *w, const struct net_fip_config *config, const char *on)
{
	char interface[NET_IFNAME_MAX] = "";
	enum net_stray stray;

	run_for(w, 20);
	stray = net_find_stray(w->net, config, clock_boot(), interface);
	assert_string_equal(interface, stray == NET_STRAY_NONE ? "" : on);
	return stray;
}

/* ---- on this node ---- */

static void check_stray(struct world *w, const char *ip, const char *cidr)
{
	const char *nodad = strchr(ip, ':') ? "nodad" : "";
	struct net_fip_config config = config_of(ip);

	assert_int_equal(look(w, &config, ""), NET_STRAY_NONE);
	assert_false(net_is_contended(w->net, &config, clock_boot()));
	shell("ip addr add %s dev left %s", cidr, nodad);
	for (int i = 0; i < 5; i++) { /* another program puts it back */
		while (look(w, &config, "left") != NET_STRAY_FOUND)
			; /* the kernel is late with IPv6 */
		assert_int_equal(net_remove_stray(w->net, &config, clock_boot()), 0);
		assert_false(is_there("left", cidr));
		shell("ip addr add %s dev left %s", cidr, nodad);
	}
	while (look(w, &config, "left") != NET_STRAY_FOUGHT)
		;
	assert_true(net_is_contended(w->net, &config, clock_boot()));
	shell("ip addr add %s dev lo", ip); /* it is needed there */
	run_for(w, 20);
	assert_false(net_is_contended(w->net, &config, clock_boot()));
	shell("ip addr del %s dev lo", ip);
	/* one that is started here is not astray */
	assert_int_equal(net_fip_start(w->net, 0, &config, true, clock_boot()), 0);
	assert_int_equal(look(w, &config, ""), NET_STRAY_NONE);
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_int_equal(net_remove_stray(w->net, &config, clock_boot()), 0);
	assert_int_equal(look(w, &config, ""), NET_STRAY_NONE);
}

TEST(stray, world_setup, world_teardown)
{
	struct world *w = *state;

	give_addresses(w);
	check_stray(w, "10.0.0.99", "10.0.0.99/24");
	check_stray(w, "fd00::99", "fd00::99/64");
}

/* A node's own address, configured as a floating IP by mistake, must not be taken from it. */
TEST(lone, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.6.0.1");

	shell("ip link add up0 type veth peer name up1 && ip addr add 10.6.0.1/24 dev up0 &&"
	      "ip link set up0 up && ip link set up1 up");
	assert_int_equal(look(w, &config, "up0"), NET_STRAY_LONE);
	assert_int_equal(net_remove_stray(w->net, &config, clock_boot()), 0);
	assert_int_equal(net_clean(w->net, &config, 1), 0); /* as each agent that starts */
	assert_true(is_there("up0", "10.6.0.1/24"));
	/* where the configuration puts it, there need not be another */
	snprintf(config.interface, sizeof(config.interface), "up0");
	assert_int_equal(look(w, &config, "up0"), NET_STRAY_FOUND);
	assert_int_equal(net_remove_stray(w->net, &config, clock_boot()), 0);
	assert_false(is_there("up0", "10.6.0.1/24"));
}

TEST(quiet, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.0.99");

	give_addresses(w);
	shell("ip addr add 10.0.0.99/32 dev lo");
	assert_int_equal(look(w, &config, "lo"), NET_STRAY_QUIET);
	assert_int_equal(net_remove_stray(w->net, &config, clock_boot()), 0);
	assert_true(is_there("lo", "10.0.0.99/32"));
	shell("ip addr add 10.0.0.99/24 dev left"); /* the worst one counts */
	assert_int_equal(look(w, &config, "left"), NET_STRAY_FOUND);
}

/* An address of another interface goes when the floating IP is started where it belongs. */
TEST(start_moves_it, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.0.99");

	give_addresses(w);
	shell("ip link add up0 type veth peer name up1 && ip addr add 10.6.0.1/24 dev up0 &&"
	      "ip addr add 10.0.0.99/32 dev up0 && ip link set up0 up && ip link set up1 up");
	assert_int_equal(net_fip_start(w->net, 0, &config, true, clock_boot()), 0);
	await(w, 0, NET_EVENT_STARTED, 0);
	assert_true(is_there("left", "10.0.0.99/24") && !is_there("up0", "10.0.0.99/32"));
}

/* ---- on the network ---- */

static bool has_rival(const struct world *w, const struct net_fip_config *config)
{
	struct net_rival rival;

	if (!net_find_rival(w->net, config, clock_boot(), &rival))
		return false;
	assert_string_equal(rival.mac, RIGHT_MAC);
	return true;
}

/* It says nothing by itself; and goes as quietly as it came. */
static void check_silent(struct world *w, const char *ip, const char *cidr)
{
	struct net_fip_config config = config_of(ip);
	ha_time since;

	config.check_ms = 100;
	assert_int_equal(net_fip_start(w->net, 0, &config, true, clock_boot()), 0);
	await_announcement(w, ip, false, 4);
	assert_false(has_rival(w, &config));
	give_there(w, cidr);
	since = clock_boot();
	while (!has_rival(w, &config))
		turn(w, ha_time_add(clock_boot(), 10000));
	assert_true(ha_time_since(clock_boot(), since) < SECOND_US);
	assert_string_equal(await(w, 0, NET_EVENT_CONFLICT, 0)->text + strlen(ip),
			    " is also claimed on left by " RIGHT_MAC);
	run_for(w, 1500); /* it is told once */
	assert_true(has_rival(w, &config));
	assert_null(find_event(w, 0, NET_EVENT_CONFLICT, 1));
	shell_there(w, "ip addr del %s dev right", cidr);
	while (has_rival(w, &config))
		turn(w, ha_time_add(clock_boot(), 10000));
	give_there(w, cidr);
	await(w, 0, NET_EVENT_CONFLICT, 1);
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_false(has_rival(w, &config));
	w->log_n = w->trace_n = 0;
}

TEST(silent, world_setup, world_teardown)
{
	struct world *w = *state;

	give_addresses(w);
	run_for(w, 50);
	check_silent(w, "10.0.0.99", "10.0.0.99/24");
	check_silent(w, "fd00::99", "fd00::99/64");
}

/* However many there are, the network hears few questions a second, and all are asked for. */
TEST(many, world_setup, world_teardown)
{
	struct world *w = *state;
	unsigned int questions = 0;
	bool asked[100] = {false};

	give_addresses(w);
	for (uint16_t i = 0; i < 100; i++) {
		char ip[16];
		struct net_fip_config config;

		snprintf(ip, sizeof(ip), "10.0.0.%u", 100U + i);
		config = config_of(ip);
		config.check_ms = 1;
		assert_int_equal(net_fip_start(w->net, i, &config, true, clock_boot()), 0);
	}
	run_for(w, 1000); /* the probes of starts are over */
	w->trace_n = 0;
	run_for(w, 6000);
	for (size_t i = 0; i < w->trace_n; i++) {
		const struct seen_packet *p = &w->trace[i];
		const uint8_t *sender = p->data + 14, *target = p->data + 24;

		if (p->protocol != ETH_P_ARP || sender[0] != 0)
			continue;
		questions++;
		asked[target[3] - 100] = true;
	}
	assert_in_range(questions, 100, 6 * 25);
	for (int i = 0; i < 100; i++)
		assert_true(asked[i]);
}

static bool is_10_0_0_2(const struct sockaddr_storage *address, void *userdata)
{
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;

	*(unsigned int *)userdata += 1;
	return address->ss_family == AF_INET && v4->sin_addr.s_addr == htonl(0x0a000002);
}

TEST(who, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_rival rival = {.mac = RIGHT_MAC}, stranger = {.mac = "02:00:00:00:00:77"};
	unsigned int n = 0;

	give_addresses(w);
	net_find_host(w->net, &rival, is_10_0_0_2, &n);
	assert_int_equal(n, 0);
	shell("ping -c 1 -W 5 10.0.0.2 >/dev/null");
	net_find_host(w->net, &stranger, is_10_0_0_2, &n);
	assert_int_equal(n, 0);
	net_find_host(w->net, &rival, is_10_0_0_2, &n);
	assert_int_not_equal(n, 0);
}

int main(void)
{
	if (!netns_allowed())
		return 77;
	return tests_run(NULL, NULL);
}
