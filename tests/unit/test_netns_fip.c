/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Floating IPs against the real kernel: what should work. */
#include "tests/unit/fip_world.h"

/* A fresh one has nothing to say, and later every event comes once and in order. */
BARE_TEST(event_order)
{
	struct net_event e = {.fip = 77};

	net_dispatch(w->net, clock_boot());
	while (net_next_event(w->net, &e) > 0) /* the link came up while it was made */
		assert_int_equal(e.type, NET_EVENT_ADDRESSES_CHANGED);
	assert_no_timer(w);
	give_addresses(w);
	start(w, 9, FIP(V4));
	assert_int_equal(net_next_event(w->net, &e), 1);
	assert_int_equal(e.type, NET_EVENT_STARTED);
	assert_int_equal(e.fip, 9);
	assert_int_equal(e.error, 0);
	assert_string_equal(e.text, "10.0.0.99/24 added to left");
	assert_int_equal(net_next_event(w->net, &e), 1);
	assert_int_equal(e.type, NET_EVENT_ANNOUNCED);
	assert_string_equal(e.text, "10.0.0.99 announced on left");
	assert_int_equal(net_next_event(w->net, &e), 1);
	assert_int_equal(e.type, NET_EVENT_ADDRESSES_CHANGED);
	assert_int_equal(net_next_event(w->net, &e), 0);
}

static void check_told(struct world *w, const char *command)
{
	run_for(w, 50);
	w->links = 0;
	shell("%s", command);
	UNTIL (w->links > 0)
		run_for(w, 10);
}

FIP_TEST(links_change)
{
	char interface[NET_IFNAME_MAX];
	bool foreign = false;

	run_for(w, 50);
	assert_true(net_has_address(w->net, FIP("10.0.0.1"), interface, &foreign));
	assert_string_equal(interface, "left");
	assert_false(foreign || net_has_address(w->net, FIP(V4), interface, &foreign));
	check_told(w, "ip link add extra type veth peer name other");
	check_told(w, "ip link set extra up && ip link set other up");
	run_for(w, 50);
	assert_true(net_has_link(w->net, "extra"));
	assert_false(net_has_link(w->net, "eth7"));
	assert_null(net_link_fault(w->net, "extra"));
	assert_string_equal(net_link_fault(w->net, "eth7"), "no such interface");
	w->links = 0;
	shell("ip link set extra mtu 1400");
	run_for(w, 50);
	assert_int_equal(w->links, 0);
	check_told(w, "ip link set other down");
	assert_false(net_has_link(w->net, "extra"));
	check_told(w, "ip link del extra");
}

/* The kernel asks for a client in vain while the link is away, and again only a second later. */
FIP_TEST(answers_when_the_link_is_back)
{
	start(w, 0, FIP(V4));
	run_for(w, 50);
	set_cable(w, false);
	UNTIL (!net_has_link(w->net, "left"))
		run_for(w, 10);
	shell("ping -c1 -W0.1 10.0.0.77 >/dev/null 2>&1 || true");
	shell("ip neigh show dev left | grep -q '10.0.0.77.*INCOMPLETE'");
	set_cable(w, true);
	UNTIL (net_has_link(w->net, "left"))
		run_for(w, 1);
	shell("! ip neigh show dev left | grep -q '10.0.0.77.*INCOMPLETE'");
}

/* Where it would go, and why it cannot, without a start. */
BARE_TEST(place)
{
	check_place(w, FIP(V4), -ENODEV, V4 ": no active interface is in its subnet");
	give_addresses(w);
	net_dispatch(w->net, clock_boot());
	check_place(w, FIP(V4), 0, "left");
	start(w, 3, FIP(V4));
	await(w, 3, NET_EVENT_STARTED, 0);
	check_place(w, FIP(V4), 0, "left");
	check_place(w, FIP(V4, .interface = "eth7"), -ENODEV, V4 ": there is no interface eth7");
}

#define ALIAS "the-way-to-customers"

/* By an alternative name, given and taken while we look, and called by it. */
FIP_TEST(alternative_name)
{
	struct net_fip_config *by_alias = FIP(V4, .interface = ALIAS), *by_longest = FIP(V4);
	char *longest = memset(by_longest->interface, 'x', NET_IFNAME_MAX - 1);
	char interface[NET_IFNAME_MAX];
	bool foreign;

	check_place(w, by_alias, -ENODEV, V4 ": there is no interface " ALIAS);
	check_told(w, "ip link property add dev left altname " ALIAS " altname l");
	shell("ip link property add dev left altname %s", longest);
	run_for(w, 20);
	check_place(w, by_alias, 0, ALIAS);
	assert_true(net_has_link(w->net, ALIAS) && net_has_link(w->net, "left"));
	assert_true(net_has_link(w->net, longest) && net_has_interface(w->net, "l"));
	start(w, 3, by_alias);
	assert_string_equal(await(w, 3, NET_EVENT_STARTED, 0)->text, V4 "/24 added to " ALIAS);
	assert_true(net_has_address(w->net, by_alias, interface, &foreign));
	assert_string_equal(interface, ALIAS);
	check_place(w, by_longest, 0, "left"); /* no room in a text */
	check_told(w, "ip link property del dev left altname " ALIAS);
	assert_false(net_has_interface(w->net, ALIAS));
	assert_true(net_has_interface(w->net, "l"));
	net_free(w->net); /* by a dump */
	assert_int_equal(net_new(&w->net), 0);
	assert_true(net_has_interface(w->net, "l") && net_has_interface(w->net, longest));
	assert_false(net_has_interface(w->net, ALIAS));
	assert_int_equal(net_clean(w->net, by_longest, 1), 1);
}

/* From `begin` to the `nth` announcement on the wire. */
static uint64_t announced_after(struct world *w, const char *ip, unsigned int nth, ha_time begin)
{
	return ha_time_since(await_announcement(w, ip, false, nth)->at, begin);
}

FAMILY_TEST(add_announce_remove)
{
	ha_time first;

	start(w, 3, FIP(ip));
	assert_true(on_left(ip));
	await(w, 3, NET_EVENT_STARTED, 0);
	await(w, 3, NET_EVENT_ANNOUNCED, 0);
	assert_true(w->changes > 0);
	assert_true(answers(w, ip));
	assert_int_equal(try_start(w, 3, FIP(ip)), -EALREADY);
	assert_int_equal(try_start(w, 4, FIP(ip)), -EADDRINUSE);

	/* 0, 50 ms, 200 ms, 1 s, 3 s, and no more */
	await_announcement(w, ip, true, 4);
	first = await_announcement(w, ip, false, 0)->at;
	assert_in_range(announced_after(w, ip, 4, first), 2900000, 8000000);
	assert_in_range(announced_after(w, ip, 1, first), 45000, 2000000);
	assert_no_timer(w);
	assert_int_equal(count_announcements(w, ip), 5);
	assert_int_equal(w->log_n, 2);

	stop(w, 3);
	assert_false(on_left(ip));
	stop(w, 3); /* not there is fine */
	run_for(w, 100);
	assert_int_equal(w->log_n, 2); /* neither repaired nor missed */
	assert_true(on_left("10.0.0.1") && on_left("fd00::1"));
}

static int find_row(const struct nlmsghdr *message, void *arg)
{
	struct net_address *wanted = arg, row;

	if (message && netlink_parse_address(message, &row) >= 0 &&
	    net_ip_equal(&row.ip, &wanted->ip))
		*wanted = row;
	return 0;
}

/* The mark that net_clean() needs, and what keeps an IPv6 address from becoming a source. */
FIP_TEST(attributes)
{
	struct net_address v4 = {.ip = ip_of(V4)}, v6 = {.ip = ip_of(V6)};
	struct netlink netlink;

	start(w, 0, FIP(V4, .prefix = 32));
	start(w, 1, FIP(V6, .interface = "left"));
	assert_int_equal(netlink_open(&netlink), 0);
	assert_int_equal(netlink_dump_addresses(&netlink, AF_INET, 0, find_row, &v4), 0);
	assert_int_equal(netlink_dump_addresses(&netlink, AF_INET6, 0, find_row, &v6), 0);
	netlink_close(&netlink);
	assert_int_equal(v4.proto, NET_ADDRESS_PROTO);
	assert_int_equal(v6.proto, NET_ADDRESS_PROTO);
	assert_int_equal(v4.prefix, 32);
	assert_int_equal(v6.prefix, 64);
	assert_true(is_there("left", "10.0.0.99/32") && on_left("10.0.0.1"));
	shell("ip -6 addr show dev left | grep fd00::99/64 | grep deprecated | grep -vq tentative");
	shell("ip -6 route get fd00::2 | grep -q 'src fd00::1 '");
}

/* Interfaces are found by the longest subnet that holds the address. */
BARE_TEST(by_subnet)
{
	add_interface("narrow");
	shell("ip addr add 10.0.0.1/16 dev left && ip addr add 10.0.5.1/24 dev narrow");
	start(w, 0, FIP("10.0.5.9"));
	await(w, 0, NET_EVENT_STARTED, 0);
	assert_true(is_there("narrow", "10.0.5.9/24"));
	start(w, 1, FIP("10.0.6.9"));
	assert_true(is_there("left", "10.0.6.9/16"));
	stop(w, 0);
	stop(w, 1);
	assert_false(is_there("narrow", "10.0.5.9/24") || is_there("left", "10.0.6.9/16"));
}

/* Nobody answers three probes: it starts when the time is over, not earlier. */
FAMILY_TEST(check)
{
	ha_time begin = clock_boot();
	const struct seen_packet *p;
	struct packet_claim claim;
	unsigned int probes = 0;

	start_unproven(w, 7, FIP(ip, .check_ms = 400));
	assert_null(find_event(w, 7, NET_EVENT_STARTED, 0));
	await(w, 7, NET_EVENT_STARTED, 0);
	assert_in_range(us_since(begin), 400000, PATIENCE_MS * USEC_PER_MSEC);
	p = await_announcement(w, ip, false, 0);
	assert_in_range(ha_time_since(p->at, begin), 399000, PATIENCE_MS * USEC_PER_MSEC);
	for (const struct seen_packet *q = w->trace; q < p; q++) {
		int r = (strchr(ip, ':') ? packet_parse_nd : packet_parse_arp)(q->data, q->size,
									       &claim);

		probes += r >= 0 && claim.probe && q->source[5] == 1 &&
			  !net_ip_equal(&claim.ip, &(struct net_ip){0});
	}
	assert_int_equal(probes, 3);
	assert_true(answers(w, ip));
}

FIP_TEST(stop_while_checking)
{
	start_unproven(w, 0, FIP(V4, .check_ms = 100));
	stop(w, 0);
	start(w, 1, FIP(V4, .check_ms = 100)); /* answered, not taken yet: taken back as well */
	stop(w, 1);
	run_for(w, 300);
	assert_int_equal(w->log_n, 0);
	assert_false(on_left(V4));
	assert_no_timer(w);
}

static int compare_u64(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

/* The failover path: no waiting, whatever check_ms says. */
FAMILY_TEST(proven)
{
	enum { ROUNDS = 51, MEDIAN = ROUNDS / 2, MOST = ROUNDS - 1 };
	uint64_t wire[ROUNDS], start_us[ROUNDS], stop_us[ROUNDS];

	for (unsigned int i = 0; i < ROUNDS; i++) {
		ha_time begin = clock_boot();

		w->log_n = w->trace_n = 0;
		start(w, 0, FIP(ip, .check_ms = 5000));
		start_us[i] = us_since(begin);
		take_events(w); /* no turn of the loop in between */
		assert_non_null(find_event(w, 0, NET_EVENT_STARTED, 0));
		assert_non_null(find_event(w, 0, NET_EVENT_ANNOUNCED, 0));
		wire[i] = announced_after(w, ip, 0, begin);
		run_for(w, 1);
		begin = clock_boot();
		stop(w, 0);
		stop_us[i] = us_since(begin);
		run_for(w, 1);
	}
	qsort(wire, ROUNDS, sizeof(wire[0]), compare_u64);
	qsort(start_us, ROUNDS, sizeof(wire[0]), compare_u64);
	qsort(stop_us, ROUNDS, sizeof(wire[0]), compare_u64);
	printf("figure: %-10s start to announcement on the wire %lu us (max %lu), call %lu us, "
	       "stop %lu us (max %lu)\n",
	       ip, wire[MEDIAN], wire[MOST], start_us[MEDIAN], stop_us[MEDIAN], stop_us[MOST]);
	assert_true(wire[MEDIAN] < 20000); /* a hundredfold of what it takes */
}

/* Refreshed while held. */
FIP_TEST(refresh)
{
	start(w, 0, FIP(V6, .refresh_s = 1));
	await_announcement(w, V6, false, 6); /* five, and two refreshes */
}

/* A router says so in its advertisements, or its neighbours would forget it as one. */
FIP_TEST(router_flag)
{
	uint8_t want[PACKET_ND_SIZE];
	struct net_ip ip = ip_of(V6);

	shell("echo 1 >/proc/sys/net/ipv6/conf/all/forwarding");
	start(w, 0, FIP(V6));
	packet_build_advertisement(want, &ip, left_mac, true);
	UNTIL (find_packet(w, want, sizeof(want), 0))
		run_for(w, 1);
}

/* Without an address of the node's own, the first of two is primary and the other hangs on it. */
BARE_TEST(two_in_one_subnet)
{
	give_there(w, "10.0.0.2");
	start(w, 0, FIP("10.0.0.98", .interface = "left", .prefix = 24));
	start(w, 1, FIP(V4, .interface = "left", .prefix = 24));
	shell("ip -o addr show dev left | grep 10.0.0.99/24 | grep -q secondary");
	run_for(w, 20);
	stop(w, 0);
	assert_true(on_left(V4) && !on_left("10.0.0.98"));
	run_for(w, 100);
	assert_null(find_event(w, 1, NET_EVENT_REPAIRED, 0)); /* not gone for a moment */
	assert_true(answers(w, V4));
	shell("grep -q 0 /proc/sys/net/ipv4/conf/left/promote_secondaries"); /* as before */
}

/* The node's own address comes and goes while ours stays, and ours goes without taking it along. */
FIP_TEST(own_address_changes)
{
	start(w, 0, FIP(V4));
	run_for(w, 20);
	shell("ip addr del 10.0.0.1/24 dev left"); /* takes ours along */
	await(w, 0, NET_EVENT_REPAIRED, 0);
	await(w, 0, NET_EVENT_ANNOUNCED, 1);
	assert_true(on_left(V4));
	shell("ip addr add 10.0.0.1/24 dev left");
	shell("ip -o addr show dev left | grep 10.0.0.1/24 | grep -q secondary"); /* for a moment */
	stop(w, 0);
	assert_true(on_left("10.0.0.1") && !on_left(V4));
}

/* Confirmed, it stays; left alone by an agent that no longer runs, the kernel removes it. */
FAMILY_TEST(lifetime)
{
	start(w, 0, FIP(ip, .lifetime_s = 2));
	for (ha_time end = in_ms(5000); ha_time_before(clock_boot(), end);) {
		net_confirm(w->net, clock_boot());
		run_for(w, 100);
		assert_true(on_left(ip));
	}
	assert_null(find_event(w, 0, NET_EVENT_REPAIRED, 0)); /* it was never away */
	WAIT_FOR(!on_left(ip));				      /* nobody looks at `net` any more */
	stop(w, 0);
}

static void guard(struct net_guarded *list, size_t n, void *userdata)
{
	for (size_t i = 0; i < n; i++)
		list[i].result = *(const int *)userdata;
}

/* What ends it in time loses its place, as a packet filter may: from then on it has a lifetime. */
FIP_TEST(guard_lost)
{
	int ends = 1;

	net_set_guard(w->net, guard, &ends);
	start(w, 0, FIP(V4, .lifetime_s = 3));
	for (; ends >= 0; ends--) {
		run_for(w, 1100);
		net_confirm(w->net, clock_boot());
		shell("ip addr show dev left to 10.0.0.99 | grep -q 'valid_lft %s'",
		      ends ? "forever" : "[0-9]");
	}
	stop(w, 0);
}

/* The most that there can be, all at once. */
BARE_TEST(many)
{
	uint64_t start_us, stop_us;
	ha_time begin;

	shell("ip addr add 10.0.0.1/16 dev left");
	shell_there(w, "ip addr add 10.0.0.2/16 dev right");
	begin = clock_boot();
	for (uint16_t i = 0; i < NET_FIPS_MAX; i++)
		assert_int_equal(try_start(w, i, FIP(one_of_many(i), .check_ms = 100)), 0);
	add_started(w);
	start_us = us_since(begin);
	for (uint16_t i = 0; i < NET_FIPS_MAX; i++) {
		await(w, i, NET_EVENT_STARTED, 0);
		await(w, i, NET_EVENT_ANNOUNCED, 0);
	}
	run_for(w, 300);
	assert_int_equal(w->log_n, 2 * NET_FIPS_MAX);
	assert_true(answers(w, "10.0.1.0") && answers(w, "10.0.2.255"));
	shell("test $(ip -o addr show dev left | grep -c 'inet 10.0.[12].') = %d", NET_FIPS_MAX);
	begin = clock_boot();
	for (uint16_t i = 0; i < NET_FIPS_MAX; i++)
		stop(w, i);
	stop_us = us_since(begin);
	shell("test $(ip -o addr show dev left | grep -c 'inet 10.0.[12].') = 0");
	printf("figure: %d floating IPs started in %lu ms, stopped in %lu ms\n", NET_FIPS_MAX,
	       start_us / 1000, stop_us / 1000);
}

/* Nobody's clients wait for what only some hosts need: the other form of an announcement. */
FIP_TEST(told_first)
{
	struct packet_claim claim;
	char forms[5] = "";

	start(w, 0, FIP("10.0.0.98"));
	start(w, 1, FIP(V4));
	await_announcement(w, V4, false, 1);
	for (struct seen_packet *p = w->trace; p < w->trace + w->trace_n && !forms[3]; p++)
		if (packet_parse_arp(p->data, p->size, &claim) >= 0 && !claim.probe)
			strcat(forms, p->data[7] == 1 ? "q" : "a"); /* ARP's operation */
	assert_string_equal(forms, "qqaa");
}

/* Loopback has no neighbours: nothing to check, nothing to announce. */
BARE_TEST(loopback)
{
	start_unproven(w, 0, FIP(V4, .interface = "lo", .check_ms = 5000));
	take_events(w);
	assert_non_null(find_event(w, 0, NET_EVENT_STARTED, 0));
	run_for(w, 50);
	assert_int_equal(w->log_n, 1);
	assert_true(is_there("lo", "10.0.0.99/32"));
	stop(w, 0);
}
