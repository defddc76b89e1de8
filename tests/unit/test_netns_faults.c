/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Floating IPs against the real kernel: what goes wrong. */
#include "tests/unit/fip_world.h"
#include "net/internal.h"

/* ---- duplicates ---- */

static void await_failure(struct world *w, uint16_t fip, int error, const char *text)
{
	const struct net_event *e = await(w, fip, NET_EVENT_FAILED, 0);

	assert_int_equal(e->error, error);
	assert_string_equal(e->text, text);
}

FAMILY_TEST(duplicate)
{
	ha_time begin = clock_boot();

	give_there(w, ip);
	start_unproven(w, 0, FIP(ip, .check_ms = 30000));
	await_failure(w, 0, -EADDRINUSE, text_of("%s is in use on left by " RIGHT_MAC, ip));
	assert_true(us_since(begin) < 29000000); /* at the first answer */
	assert_false(on_left(ip));
	run_for(w, 50);
	assert_int_equal(w->log_n, 1);
	assert_int_equal(count_announcements(w, ip), 0);

	/* When the other host is gone it starts. */
	take_there(w, ip);
	start_unproven(w, 0, FIP(ip, .check_ms = 100));
	await(w, 0, NET_EVENT_STARTED, 0);
}

/* Two hosts that probe at once both stay away (RFC 5227 section 2.1.1). */
FIP_TEST(probed_by_another)
{
	struct net_ip ip = ip_of(V4);
	uint8_t probe[PACKET_ARP_SIZE];

	start_unproven(w, 0, FIP(V4, .check_ms = 30000));
	packet_build_arp(probe, PACKET_ARP_PROBE, &ip, right_mac);
	broadcast_there(w, probe, sizeof(probe));
	await_failure(w, 0, -EADDRINUSE, V4 " is also probed on left by " RIGHT_MAC);
}

/* The proof was wrong: started nevertheless, but told. */
FAMILY_TEST(proven_conflict)
{
	give_there(w, ip);
	start(w, 0, FIP(ip, .check_ms = 500));
	take_events(w);
	assert_non_null(find_event(w, 0, NET_EVENT_STARTED, 0));
	assert_has(await(w, 0, NET_EVENT_CONFLICT, 0)->text, RIGHT_MAC);
	assert_has(await(w, 0, NET_EVENT_CONFLICT, 0)->text, ip);
	assert_true(on_left(ip));
}

/* Starts it, and returns how many announcements there were after the last of the regular ones. */
static unsigned int start_and_settle(struct world *w, const char *ip)
{
	start(w, 5, FIP(ip));
	await_announcement(w, ip, false, 4);
	return count_announcements(w, ip);
}

FAMILY_TEST(conflict)
{
	unsigned int before = start_and_settle(w, ip);
	const struct net_event *e;

	claim_from_there(w, ip);
	e = await(w, 5, NET_EVENT_CONFLICT, 0);
	assert_int_equal(e->error, -EADDRINUSE);
	assert_has(e->text, "is also claimed on left by " RIGHT_MAC);
	await_announcement(w, ip, false, before); /* one defence */
	for (int i = 0; i < 500; i++)
		claim_from_there(w, ip);
	run_for(w, 200);
	assert_null(find_event(w, 5, NET_EVENT_CONFLICT, 1));
	/* one more when it is known that the other one does not answer */
	assert_in_range(count_announcements(w, ip), before + 1, before + 2);
	assert_true(answers(w, ip));
}

/* Each claim turns clients away, so the first ones are answered at once; then four a second, since
 * anybody can go on for ever. */
FIP_TEST(claims_without_end)
{
	unsigned int before = start_and_settle(w, V4);
	ha_time begin = clock_boot();
	uint64_t seconds;

	for (int i = 0; i < 60; i++) {
		claim_from_there(w, V4);
		run_for(w, 35);
	}
	seconds = us_since(begin) / USEC_PER_SEC + 1;
	assert_in_range(count_announcements(w, V4) - before, 8, 12 + 4 * seconds);
}

/* Two links on one wire: the kernel answers our own probes through the other one. */
BARE_TEST(same_wire)
{
	shell("ip link add left2 type veth peer name right2 netns /proc/self/fd/%d", w->there);
	shell("ip addr add 10.0.0.1/24 dev left && ip link set left2 up");
	shell_there(w, "ip link add name wire type bridge && ip link set wire up &&"
		       "ip link set right master wire && ip link set right2 master wire up");
	shell_there(w, "ip addr add 10.0.0.2/24 dev wire");
	start(w, 0, FIP(V4, .interface = "left", .check_ms = 300));
	run_for(w, 600);
	assert_null(find_event(w, 0, NET_EVENT_CONFLICT, 0));
	claim_from_there(w, V4); /* goes from `right` to `left` as before */
	await(w, 0, NET_EVENT_CONFLICT, 0);
}

/* Traffic of others: the descriptor stays quiet. */
FIP_TEST(not_woken)
{
	start_both(w);
	run_for(w, 100);
	for (int i = 0; i < 50; i++) {
		claim_from_there(w, "10.0.0.2");
		claim_from_there(w, "fd00::2");
	}
	assert_true(answers(w, V4) && answers(w, V6)); /* resolved by ARP, ND */
	assert_false(readable(net_fd(w->net), 0));
	claim_from_there(w, V4);
	assert_true(readable(net_fd(w->net), PATIENCE_MS));
}

/* ---- the address is taken away ---- */

/* Each removal is put back at once; only the first few are told. */
FAMILY_TEST(removed)
{
	start(w, 2, FIP(ip));
	await(w, 2, NET_EVENT_ANNOUNCED, 0);
	for (unsigned int i = 0; i < 8; i++) {
		run_for(w, 120);
		shell("ip addr del %s dev left", cidr_of(ip));
		if (i < 5) {
			const struct net_event *e = await(w, 2, NET_EVENT_REPAIRED, i);

			assert_has(e->text, ip);
			assert_int_equal(!strstr(e->text, "again and again"), i < 4);
			await(w, 2, NET_EVENT_ANNOUNCED, i + 1);
		} else {
			run_for(w, 20);
		}
		assert_true(on_left(ip));
	}
	assert_true(answers(w, ip));
	assert_null(find_event(w, 2, NET_EVENT_REPAIRED, 5));
	stop(w, 2);
}

/* Who does nothing else is waited out longer and longer, and that is said where it is asked for. */
FIP_TEST(removed_at_once)
{
	struct net_ip ip = ip_of(V4);
	int left = (int)if_nametoindex("left");
	const struct net_address *row;

	start(w, 0, FIP(V4));
	run_for(w, 20);
	for (int i = 0; i < 9; i++) {
		UNTIL (row = table_address(&w->net->table, left, &ip))
			run_for(w, 1);
		assert_int_equal(netlink_address_delete(&w->net->netlink, row), 0);
		run_for(w, 1);
	}
	check_place(w, FIP(V4), -EADDRNOTAVAIL, V4 ": another program keeps removing it from left");
	assert_null(find_event(w, 0, NET_EVENT_REPAIRED, 1)); /* it was one removal */
	UNTIL (on_left(V4))
		run_for(w, 10);
	check_place(w, FIP(V4), 0, "left");
}

/* A cleaner that flushes everything, ours along with the primary that it hangs on. */
FIP_TEST(flushed)
{
	start_both(w);
	run_for(w, 20);
	shell("ip addr flush dev left");
	await_both(w, NET_EVENT_REPAIRED, 0);
	assert_true(both_on("left"));
}

/* More messages than the socket takes: the loss is noticed and the table read anew. */
FIP_TEST(overrun)
{
	int fd = netlink_monitor_fd(&w->net->netlink), size = 4096;

	start(w, 0, FIP(V4));
	run_for(w, 20);
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size)), 0);
	shell("for i in $(seq 100); do echo addr add 10.7.0.$i/32 dev left; done | ip -batch -");
	shell("ip addr del 10.0.0.99/24 dev left");
	assert_false(on_left(V4));
	await(w, 0, NET_EVENT_REPAIRED, 0);
	assert_true(on_left(V4));
	/* Its message was lost, too, but a start by this subnet knows it. */
	shell("for i in $(seq 100); do echo addr del 10.7.0.$i/32 dev left; done | ip -batch -");
	shell("ip addr add 10.8.0.1/24 dev left");
	run_for(w, 20);
	start(w, 1, FIP("10.8.0.99"));
	await(w, 1, NET_EVENT_STARTED, 0);
}

/* ---- links ---- */

/* Held, though there is no link; the guard is asked before it is there. */
FIP_TEST(start_without_link)
{
	set_cable(w, false);
	run_for(w, 20);
	start_unproven(w, 0, FIP(V4, .check_ms = 30000));
	start_unproven(w, 1, FIP(V6, .check_ms = 30000));
	await_both(w, NET_EVENT_STARTED, 0);
	assert_true(both_on("left"));
	set_cable(w, true);
	await_both(w, NET_EVENT_ANNOUNCED, 0);
}

/* The cable is lost while others are asked. */
FIP_TEST(link_lost_in_check)
{
	start_unproven(w, 0, FIP(V4, .check_ms = 30000));
	run_for(w, 20);
	assert_null(find_event(w, 0, NET_EVENT_STARTED, 0));
	set_cable(w, false);
	await(w, 0, NET_EVENT_STARTED, 0);
	set_cable(w, true);
	await(w, 0, NET_EVENT_ANNOUNCED, 0);
}

/* Not fatal: announced again when the link is back. */
FIP_TEST(link_returns)
{
	unsigned int before4, before6;

	start_both(w);
	await_announcement(w, V4, false, 4);
	await_announcement(w, V6, false, 4);
	set_cable(w, false);
	run_for(w, 300);
	before4 = count_announcements(w, V4);
	before6 = count_announcements(w, V6);
	set_cable(w, true);
	await_both(w, NET_EVENT_ANNOUNCED, 1);
	await_announcement(w, V4, false, before4 + 1);
	await_announcement(w, V6, false, before6 + 1);
}

/* Set down by the administrator the link loses its IPv6 addresses. */
FIP_TEST(set_down)
{
	start_both(w);
	run_for(w, 20);
	for (unsigned int i = 0; i < 7; i++) { /* more often than repairs are allowed */
		shell("ip link set left down");
		run_for(w, 30);
		shell("ip link set left up");
		await(w, 1, NET_EVENT_REPAIRED, i);
		await_both(w, NET_EVENT_ANNOUNCED, i + 1);
		assert_true(both_on("left"));
	}
}

struct guarded {
	const struct net *net;
	int calls, link;
};

/* It may not be there before it was asked. */
static void guard(struct net_guarded *list, size_t n, void *userdata)
{
	struct guarded *g = userdata;

	for (size_t i = 0; i < n; i++) {
		struct net_ip ip = net_ip_from(list[i].config->family, &list[i].config->address);

		assert_null(table_address(&g->net->table, list[i].link, &ip));
		g->calls++;
		g->link = list[i].link;
		list[i].result = 1;
	}
}

static void refuse_one(struct net_guarded *list, size_t n, void *userdata)
{
	for (size_t i = 0; i < n; i++)
		if (list[i].config->address.v4.s_addr == *(const in_addr_t *)userdata)
			list[i].result = -ENOSPC;
}

/* Of many that start together each one has its own end: refused by the kernel or the guard, without
 * a place, on the interface before, stopped before it was added, or fine. */
BARE_TEST(some_of_many)
{
	enum { BY_KERNEL = 70, NO_PLACE = 80, STOPPED = 90, BY_GUARD = 150, MANY = 200 };

	shell("ip addr add 10.0.0.1/16 dev left && ip addr add 10.0.1.7/16 dev left &&"
	      "echo 1 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	run_for(w, 20);
	net_set_guard(w->net, refuse_one, &FIP(one_of_many(BY_GUARD))->address);
	for (uint16_t i = 0; i < MANY; i++) {
		struct net_fip_config *c = i == BY_KERNEL  ? FIP(V6, .interface = "left")
					   : i == NO_PLACE ? FIP("10.0.3.1", .interface = "nowhere")
							   : FIP(one_of_many(i));

		assert_int_equal(try_start(w, i, c), 0);
		assert_int_equal(try_start(w, i, c), -EALREADY);
	}
	stop(w, STOPPED);
	take_events(w);
	net_set_guard(w->net, NULL, NULL);
	assert_string_equal(find_event(w, NO_PLACE, NET_EVENT_STARTED, 0)->text,
			    "10.0.3.1: there is no interface nowhere");
	for (uint16_t i = 0; i < MANY; i++) {
		bool failed = i == BY_KERNEL || i == BY_GUARD;
		bool fine = !failed && i != NO_PLACE && i != STOPPED;

		assert_true(failed == !!find_event(w, i, NET_EVENT_FAILED, 0));
		assert_true(fine == !!find_event(w, i, NET_EVENT_ANNOUNCED, 0));
		assert_true(!fine || find_event(w, i, NET_EVENT_STARTED, 0));
	}
	await_failure(w, BY_KERNEL, -EACCES, V6 ": cannot be added to left: Permission denied");
	await_failure(w, BY_GUARD, -ENOSPC,
		      "10.0.1.150: cannot be added to left: No space left on device");
	assert_null(find_event(w, STOPPED, NET_EVENT_STARTED, 0));
	shell("test $(ip -o -4 addr show dev left to 10.0.1.0/24 | wc -l) = %d", MANY - 4);
}

/* Deleted and made again, under its name or another one: back with the subnet. */
FIP_TEST(link_removed)
{
	struct net_fip_config *checked = FIP("10.0.0.98", .interface = "left", .check_ms = 30000);
	struct guarded g = {.net = w->net};

	net_set_guard(w->net, guard, &g);
	start(w, 0, FIP(V4));
	assert_int_equal(g.calls, 1);
	net_set_guard(w->net, NULL, NULL);
	start(w, 1, FIP(V6));
	start_unproven(w, 2, checked);
	run_for(w, 20);
	shell("ip link del left");
	await(w, 2, NET_EVENT_STARTED, 0); /* nobody can be asked any more */
	run_for(w, 20);
	check_place(w, FIP(V4), -ENODEV, V4 ": no active interface is in its subnet");
	check_place(w, checked, -ENODEV, "10.0.0.98: there is no interface left");
	net_set_guard(w->net, guard, &g);
	add_interface("lan0");
	shell("ip addr add 10.0.0.1/24 dev lan0 && ip addr add fd00::1/64 dev lan0 nodad");
	await_both(w, NET_EVENT_REPAIRED, 0);
	assert_int_equal(g.link, (int)if_nametoindex("lan0"));
	assert_true(both_on("lan0"));
	assert_null(find_event(w, 2, NET_EVENT_REPAIRED, 0));
	shell("ip link set lan0 down && ip link set lan0 name left && ip link set left up");
	await(w, 2, NET_EVENT_REPAIRED, 0);
	await(w, 1, NET_EVENT_REPAIRED, 1);
	assert_true(both_on("left"));
	shell("ip link del left");
	run_for(w, 20);
	for (uint16_t i = 0; i < 3; i++)
		stop(w, i);
}

/* Neighbours have to learn the new address. */
FIP_TEST(mac_changes)
{
	start(w, 0, FIP(V4));
	await(w, 0, NET_EVENT_ANNOUNCED, 0);
	shell("ip link set left address 02:00:00:00:00:09");
	await(w, 0, NET_EVENT_ANNOUNCED, 1);
}

/* The addresses of a port belong on its bridge: there it goes when its subnet is there, also if the
 * port is configured, and comes back with it. */
FIP_TEST(bridge_port)
{
	start(w, 0, FIP(V4, .interface = "left"));
	start(w, 1, FIP("10.0.0.98"));
	run_for(w, 20);
	shell("ip link add name hfbr type bridge && ip link set hfbr up &&"
	      "ip link set left master hfbr");
	run_for(w, 20);
	assert_false(on_left(V4) || on_left("10.0.0.98"));
	check_place(w, FIP(V4, .interface = "left"), -ENODEV, V4 ": left is a port now");
	shell("ip addr flush dev left && ip addr add 10.0.0.1/24 dev hfbr");
	await_both(w, NET_EVENT_REPAIRED, 0);
	assert_true(is_there("hfbr", "10.0.0.99/24") && is_there("hfbr", "10.0.0.98/24"));
	assert_true(answers(w, V4));
	/* All the way back. The port sends a message much like that of a link that is removed. */
	shell("ip link set left nomaster && ip link del hfbr && ip addr add 10.0.0.1/24 dev left");
	UNTIL (on_left(V4) && on_left("10.0.0.98"))
		run_for(w, 10);
}

/* In a vrf the interface keeps its addresses. */
FIP_TEST(vrf)
{
	if (!succeeds("ip link add name hfvrf type vrf table 99 2>/dev/null"))
		return; /* this kernel has none */
	start(w, 0, FIP(V4));
	run_for(w, 20);
	shell("ip link set hfvrf up && ip link set left master hfvrf");
	run_for(w, 50);
	assert_true(on_left(V4));
}

/* ---- starts that cannot be ---- */

/* Without a place it is held, and away. */
FIP_TEST(nowhere)
{
	const struct {
		struct net_fip_config *config;
		int error;
		const char *text;
	} cases[] = {
		{FIP(V4, .interface = "eth9"), -ENODEV, V4 ": there is no interface eth9"},
		{FIP("172.16.0.1"), -ENODEV, "172.16.0.1: no active interface is in its subnet"},
		{FIP("fd77::1"), -ENODEV, "fd77::1: no active interface is in its subnet"},
		{FIP("10.5.0.9", .interface = "down0"), -ENETDOWN,
		 "10.5.0.9: interface down0 is down"},
		{FIP("10.5.0.9"), -ENODEV, "10.5.0.9: no active interface is in its subnet"},
		{FIP("fe80::77"), -EINVAL,
		 "fe80::77: a link-local address needs the key interface"},
		{FIP("10.6.0.1", .interface = "left"), -EADDRINUSE,
		 "10.6.0.1 is already on up0 of this node"},
	};

	shell("ip link add down0 type veth peer name down1 && ip addr add 10.5.0.1/24 dev down0");
	shell("ip link add up0 type veth peer name up1 && ip addr add 10.6.0.1/24 dev up0 &&"
	      "ip link set up0 up");
	for (uint16_t i = 0; i < COUNT(cases); i++) {
		bool away = cases[i].error == -ENODEV || cases[i].error == -ENETDOWN;
		const struct net_event *e;

		start(w, i, cases[i].config);
		e = await(w, i, away ? NET_EVENT_STARTED : NET_EVENT_FAILED, 0);
		assert_string_equal(e->text, cases[i].text);
		assert_int_equal(e->error, away ? 0 : cases[i].error);
		if (away)
			check_place(w, cases[i].config, cases[i].error, cases[i].text);
		stop(w, i);
	}
	assert_true(is_there("up0", "10.6.0.1/24"));
}

FIP_TEST(refused)
{
	struct net_fip_config *no_ip = FIP(V4), *endless_name = FIP(V4);

	no_ip->family = AF_UNIX;
	memset(endless_name->interface, 'x', sizeof(endless_name->interface));
	assert_int_equal(try_start(w, NET_FIPS_MAX, FIP(V4)), -EINVAL);
	assert_int_equal(net_fip_stop(w->net, NET_FIPS_MAX), -EINVAL);
	assert_int_equal(try_start(w, 0, no_ip), -EAFNOSUPPORT);
	assert_int_equal(try_start(w, 0, FIP(V4, .prefix = 33)), -EINVAL);
	assert_int_equal(try_start(w, 0, endless_name), -EINVAL);
	assert_int_equal(try_start(w, 0, FIP("224.0.0.1")), -EINVAL);
	assert_int_equal(try_start(w, 0, FIP("::1")), -EINVAL);
	run_for(w, 20);
	assert_int_equal(w->log_n, 0);
}

/* IPv6 switched off on the link: the kernel's reason is passed on. */
BARE_TEST(kernel_refuses)
{
	struct net_fip_config *config = FIP(V6, .interface = "left");
	struct net_place place;
	const struct net_event *e;

	shell("echo 1 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	start(w, 0, config);
	e = await(w, 0, NET_EVENT_FAILED, 0);
	assert_true(e->error == -EACCES || e->error == -EPERM);
	assert_has(e->text, V6 ": cannot be added to left: ");
	shell("echo 0 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	start(w, 0, config);
	await(w, 0, NET_EVENT_STARTED, 0);
	shell("echo 1 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	run_for(w, 50);
	assert_in_range(-net_fip_place(w->net, config, &place), 1, 200);
	shell("echo 0 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	await(w, 0, NET_EVENT_REPAIRED, 0); /* it is tried now and then */
}

/* ---- what a crashed agent left ---- */

FIP_TEST(clean)
{
	struct net_fip_config list[] = {config_of("10.0.0.97"), config_of("fd00::97")};

	start_both(w);
	net_free(w->net); /* no stop: a crash */
	assert_true(both_on("left"));
	shell("ip addr add 10.0.0.97/24 dev left && ip addr add fd00::97/64 dev left nodad");
	shell("ip addr add 10.0.0.97/32 dev left && ip addr add 10.0.0.50/24 dev left");
	assert_int_equal(net_new(&w->net), 0);
	start(w, 0, FIP("10.0.0.96"));
	assert_int_equal(net_clean(w->net, list, 2), 5);
	assert_false(on_left(V4) || on_left(V6));
	assert_false(on_left("10.0.0.97") || is_there("left", "10.0.0.97/32") ||
		     on_left("fd00::97"));
	assert_true(on_left("10.0.0.1") && on_left("10.0.0.50") && on_left("fd00::1"));
	assert_true(on_left("10.0.0.96")); /* in use */
	assert_int_equal(net_clean(w->net, list, 2), 0);
}

/* A start over what is left: on the same link it is taken over, elsewhere it is removed. */
FIP_TEST(leftovers)
{
	add_interface("up0");
	start(w, 0, FIP(V4, .interface = "up0"));
	start(w, 1, FIP(V6));
	net_free(w->net);
	/* As the kernel's own duplicate check leaves it: useless until it is done. */
	shell("ip addr del fd00::99/64 dev left");
	shell("echo 1 >/proc/sys/net/ipv6/conf/left/accept_dad");
	shell("ip addr add fd00::99/64 dev left && ip addr add fd00::98/64 dev left nodad");
	assert_int_equal(net_new(&w->net), 0);
	start_both(w);
	start(w, 2, FIP("fd00::98"));
	for (uint16_t i = 0; i < 3; i++)
		await(w, i, NET_EVENT_STARTED, 0);
	assert_false(is_there("up0", "10.0.0.99/32"));
	assert_true(on_left(V4));
	assert_true(answers(w, V4) && answers(w, V6) && answers(w, "fd00::98"));
	for (uint16_t i = 0; i < 3; i++)
		stop(w, i);
	shell("test $(ip -o addr show dev left | grep -c -e 10.0.0.99 -e fd00::9) = 0");
}

/* As servers behind LVS have it (direct routing, tunnels): a start, a stop and what cleans up leave
 * it there, and it does not count as served. */
FAMILY_TEST(beside_quiet)
{
	const char *quiet = strchr(ip, ':') ? V6 "/128" : V4 "/32";
	char interface[NET_IFNAME_MAX];
	bool foreign;

	add_interface("dummy0");
	shell("ip link set dummy0 arp off");
	shell("ip addr add %s dev lo && ip addr add %s dev dummy0", quiet, quiet);
	run_for(w, 20);
	assert_false(net_has_address(w->net, FIP(ip), interface, &foreign));
	assert_true(net_is_local(w->net, FIP(ip)));
	assert_int_equal(net_clean(w->net, FIP(ip), 1), 0);
	start_unproven(w, 0, FIP(ip, .check_ms = 50));
	await(w, 0, NET_EVENT_STARTED, 0);
	assert_true(on_left(ip) && answers(w, ip));
	assert_true(net_has_address(w->net, FIP(ip), interface, &foreign));
	assert_string_equal(interface, "left");
	stop(w, 0);
	assert_false(on_left(ip));
	assert_true(is_there("lo", quiet) && is_there("dummy0", quiet));
	/* where the configuration wants it, it may be left from a former agent */
	assert_int_equal(net_clean(w->net, FIP(ip, .interface = "dummy0"), 1), 1);
	assert_true(is_there("lo", quiet) && !is_there("dummy0", quiet));
}
