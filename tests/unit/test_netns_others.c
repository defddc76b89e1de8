/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Others that have a floating IP, on this node and on the network (rule G24), against the real
 * kernel. */
#include "tests/unit/fip_world.h"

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

static void remove_stray(struct world *w, const struct net_fip_config *config)
{
	assert_int_equal(net_remove_stray(w->net, config, clock_boot()), 0);
}

FAMILY_TEST(stray)
{
	struct net_fip_config *config = FIP(ip);

	assert_int_equal(look(w, config, ""), NET_STRAY_NONE);
	assert_false(net_is_contended(w->net, config, clock_boot()));
	add_address("left", ip);
	for (int i = 0; i < 5; i++) { /* another program puts it back */
		WAIT_FOR(look(w, config, "left") == NET_STRAY_FOUND); /* IPv6 is told late */
		remove_stray(w, config);
		assert_false(on_left(ip));
		add_address("left", ip);
	}
	WAIT_FOR(look(w, config, "left") == NET_STRAY_FOUGHT);
	assert_true(net_is_contended(w->net, config, clock_boot()));
	shell("ip addr add %s dev lo", ip); /* it is needed there */
	run_for(w, 20);
	assert_false(net_is_contended(w->net, config, clock_boot()));
	shell("ip addr del %s dev lo", ip);
	/* one that is started here is not astray */
	start(w, 0, config);
	assert_int_equal(look(w, config, ""), NET_STRAY_NONE);
	stop(w, 0);
	remove_stray(w, config);
	assert_int_equal(look(w, config, ""), NET_STRAY_NONE);
}

/* A node's own address, configured as a floating IP by mistake, must not be taken from it. */
BARE_TEST(lone)
{
	add_interface("up0");
	add_address("up0", "10.6.0.1");
	assert_int_equal(look(w, FIP("10.6.0.1"), "up0"), NET_STRAY_LONE);
	remove_stray(w, FIP("10.6.0.1"));
	assert_int_equal(net_clean(w->net, FIP("10.6.0.1"), 1), 0); /* as each agent that starts */
	assert_true(is_there("up0", "10.6.0.1/24"));
	/* where the configuration puts it, there need not be another */
	assert_int_equal(look(w, FIP("10.6.0.1", .interface = "up0"), "up0"), NET_STRAY_FOUND);
	remove_stray(w, FIP("10.6.0.1", .interface = "up0"));
	assert_false(is_there("up0", "10.6.0.1/24"));
}

FIP_TEST(quiet)
{
	shell("ip addr add 10.0.0.99/32 dev lo");
	assert_int_equal(look(w, FIP(V4), "lo"), NET_STRAY_QUIET);
	remove_stray(w, FIP(V4));
	assert_true(is_there("lo", "10.0.0.99/32"));
	add_address("left", V4); /* the worst one counts */
	assert_int_equal(look(w, FIP(V4), "left"), NET_STRAY_FOUND);
}

/* An address of another interface goes when the floating IP is started where it belongs. */
FIP_TEST(start_moves_it)
{
	add_interface("up0");
	shell("ip addr add 10.6.0.1/24 dev up0 && ip addr add 10.0.0.99/32 dev up0");
	start(w, 0, FIP(V4));
	await(w, 0, NET_EVENT_STARTED, 0);
	assert_true(on_left(V4) && !is_there("up0", "10.0.0.99/32"));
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

/* A rival says nothing by itself, and goes as quietly as it came. */
FAMILY_TEST(silent)
{
	struct net_fip_config *config = FIP(ip, .check_ms = 100);
	ha_time since;

	run_for(w, 50);
	start(w, 0, config);
	await_announcement(w, ip, false, 4);
	assert_false(has_rival(w, config));
	give_there(w, ip);
	since = clock_boot();
	UNTIL (has_rival(w, config))
		turn(w, in_ms(10));
	assert_true(us_since(since) < USEC_PER_SEC);
	assert_string_equal(await(w, 0, NET_EVENT_CONFLICT, 0)->text + strlen(ip),
			    " is also claimed on left by " RIGHT_MAC);
	run_for(w, 1500); /* it is told once */
	assert_true(has_rival(w, config));
	assert_null(find_event(w, 0, NET_EVENT_CONFLICT, 1));
	take_there(w, ip);
	UNTIL (!has_rival(w, config))
		turn(w, in_ms(10));
	give_there(w, ip);
	await(w, 0, NET_EVENT_CONFLICT, 1);
	stop(w, 0);
	assert_false(has_rival(w, config));
}

/* However many there are, the network hears few questions a second, and all are asked for. */
FIP_TEST(many)
{
	unsigned int questions = 0;
	bool asked[100] = {false};

	for (uint16_t i = 0; i < 100; i++)
		assert_int_equal(try_start(w, i, FIP(text_of("10.0.0.%d", 100 + i), .check_ms = 1)),
				 0);
	run_for(w, 1000); /* the probes of starts are over */
	w->trace_n = 0;
	run_for(w, 6000);
	for (struct seen_packet *p = w->trace; p < w->trace + w->trace_n; p++) {
		const uint8_t *sender = p->data + 14, *target = p->data + 24;

		if (p->protocol != ETH_P_ARP || sender[0] != 0)
			continue;
		questions++;
		asked[target[3] - 100] = true;
	}
	assert_in_range(questions, 100, 6 * 25);
	assert_null(memchr(asked, false, sizeof(asked)));
}

static bool is_10_0_0_2(const struct sockaddr_storage *address, void *userdata)
{
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;

	*(unsigned int *)userdata += 1;
	return address->ss_family == AF_INET && v4->sin_addr.s_addr == htonl(0x0a000002);
}

FIP_TEST(who)
{
	struct net_rival rival = {.mac = RIGHT_MAC}, stranger = {.mac = "02:00:00:00:00:77"};
	unsigned int n = 0;

	net_find_host(w->net, &rival, is_10_0_0_2, &n);
	assert_int_equal(n, 0);
	shell("ping -c 1 -W 5 10.0.0.2 >/dev/null");
	net_find_host(w->net, &stranger, is_10_0_0_2, &n);
	assert_int_equal(n, 0);
	net_find_host(w->net, &rival, is_10_0_0_2, &n);
	assert_int_not_equal(n, 0);
}
