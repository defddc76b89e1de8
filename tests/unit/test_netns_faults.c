/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Floating IPs against the real kernel: what goes wrong. Root; see tests/unit/netns.h. */
#include "tests/unit/netns.h"
#include "net/internal.h"

static void start(struct world *w, uint16_t fip, const struct net_fip_config *config, bool proven)
{
	assert_int_equal(net_fip_start(w->net, fip, config, proven, clock_boot()), 0);
	add_started(w);
}

static struct net_fip_config config_on(const char *ip, const char *interface)
{
	struct net_fip_config config = config_of(ip);

	snprintf(config.interface, sizeof(config.interface), "%s", interface);
	return config;
}

/* ---- duplicates ---- */

static void duplicate_found(struct world *w, const char *ip, const char *cidr)
{
	struct net_fip_config config = config_of(ip);
	const struct net_event *e;
	ha_time begin = clock_boot();
	char want[NET_TEXT_SIZE];

	give_addresses(w);
	give_there(w, cidr);
	config.check_ms = 30000;
	start(w, 0, &config, false);
	e = await(w, 0, NET_EVENT_FAILED, 0);
	assert_int_equal(e->error, -EADDRINUSE);
	snprintf(want, sizeof(want), "%s is in use on left by " RIGHT_MAC, ip);
	assert_string_equal(e->text, want);
	assert_true(ha_time_since(clock_boot(), begin) < 29000000); /* at the first answer */
	assert_false(is_there("left", cidr));
	run_for(w, 50);
	assert_int_equal(w->log_n, 1);
	assert_int_equal(count_announcements(w, ip), 0);

	/* When the other host is gone it starts. */
	shell_there(w, "ip addr del %s dev right", cidr);
	config.check_ms = 100;
	start(w, 0, &config, false);
	await(w, 0, NET_EVENT_STARTED, 0);
}

TEST(duplicate_v4, world_setup, world_teardown)
{
	duplicate_found(*state, "10.0.0.99", "10.0.0.99/24");
}

TEST(duplicate_v6, world_setup, world_teardown)
{
	duplicate_found(*state, "fd00::99", "fd00::99/64");
}

/* Two hosts that probe at once both stay away (RFC 5227 section 2.1.1). */
TEST(probed_by_another, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.0.99");
	struct net_ip ip = ip_of("10.0.0.99");
	uint8_t packet[PACKET_ARP_SIZE];
	const struct net_event *e;
	struct sock s;

	give_addresses(w);
	config.check_ms = 30000;
	start(w, 0, &config, false);
	enter(w->there);
	assert_int_equal(sock_open(&s, AF_INET), 0);
	packet_build_arp(packet, PACKET_ARP_PROBE, &ip, (const uint8_t[]){2, 0, 0, 0, 0, 2});
	assert_int_equal(sock_send(&s, (int)if_nametoindex("right"),
				   (const uint8_t[]){255, 255, 255, 255, 255, 255}, packet,
				   sizeof(packet)),
			 0);
	enter(w->here);
	sock_close(&s);
	e = await(w, 0, NET_EVENT_FAILED, 0);
	assert_int_equal(e->error, -EADDRINUSE);
	assert_string_equal(e->text, "10.0.0.99 is also probed on left by " RIGHT_MAC);
}

/* The proof was wrong: started nevertheless, but told. */
static void proven_conflict(struct world *w, const char *ip, const char *cidr)
{
	struct net_fip_config config = config_of(ip);
	const struct net_event *e;

	give_addresses(w);
	give_there(w, cidr);
	config.check_ms = 500;
	start(w, 0, &config, true);
	take_events(w);
	assert_non_null(find_event(w, 0, NET_EVENT_STARTED, 0));
	e = await(w, 0, NET_EVENT_CONFLICT, 0);
	assert_non_null(strstr(e->text, RIGHT_MAC));
	assert_non_null(strstr(e->text, ip));
	assert_true(is_there("left", cidr));
}

TEST(proven_conflict_v4, world_setup, world_teardown)
{
	proven_conflict(*state, "10.0.0.99", "10.0.0.99/24");
}

TEST(proven_conflict_v6, world_setup, world_teardown)
{
	proven_conflict(*state, "fd00::99", "fd00::99/64");
}

/* A claim as another host sends it when it takes the address. */
static void claim_from_there(struct world *w, const char *text)
{
	static const uint8_t right_mac[] = {2, 0, 0, 0, 0, 2};
	struct net_ip ip = ip_of(text);
	uint8_t packet[PACKET_ND_SIZE];
	size_t size = PACKET_ARP_SIZE;
	struct sock s;

	if (ip.family == AF_INET) {
		packet_build_arp(packet, PACKET_ARP_ANNOUNCE_REQUEST, &ip, right_mac);
	} else {
		packet_build_advertisement(packet, &ip, right_mac, false);
		size = PACKET_ND_SIZE;
	}
	enter(w->there);
	assert_int_equal(sock_open(&s, ip.family), 0);
	assert_int_equal(sock_send(&s, (int)if_nametoindex("right"),
				   (const uint8_t[]){255, 255, 255, 255, 255, 255}, packet, size),
			 0);
	enter(w->here);
	sock_close(&s);
}

static void conflict_while_held(struct world *w, const char *ip)
{
	struct net_fip_config config = config_of(ip);
	const struct net_event *e;
	unsigned int before;

	give_addresses(w);
	start(w, 5, &config, true);
	await_announcement(w, ip, false, 4); /* the last of the regular ones */
	before = count_announcements(w, ip);
	claim_from_there(w, ip);
	e = await(w, 5, NET_EVENT_CONFLICT, 0);
	assert_int_equal(e->error, -EADDRINUSE);
	assert_non_null(strstr(e->text, "is also claimed on left by " RIGHT_MAC));
	await_announcement(w, ip, false, before); /* one defence */
	for (int i = 0; i < 500; i++)
		claim_from_there(w, ip);
	run_for(w, 200);
	assert_null(find_event(w, 5, NET_EVENT_CONFLICT, 1));
	/* one more when it is known that the other one does not answer */
	assert_in_range(count_announcements(w, ip), before + 1, before + 2);
	assert_true(answers(w, ip));
}

TEST(conflict_v4, world_setup, world_teardown)
{
	conflict_while_held(*state, "10.0.0.99");
}

TEST(conflict_v6, world_setup, world_teardown)
{
	conflict_while_held(*state, "fd00::99");
}

/* Each claim turns clients away, so the first ones are answered at once; then four a second, since
 * anybody can go on for ever. */
TEST(claims_without_end, world_setup, world_teardown)
{
	struct net_fip_config config = config_of("10.0.0.99");
	struct world *w = *state;
	unsigned int before;
	uint64_t seconds;
	ha_time begin;

	give_addresses(w);
	start(w, 5, &config, true);
	await_announcement(w, "10.0.0.99", false, 4); /* the last of the regular ones */
	before = count_announcements(w, "10.0.0.99");
	begin = clock_boot();
	for (int i = 0; i < 60; i++) {
		claim_from_there(w, "10.0.0.99");
		run_for(w, 35);
	}
	seconds = ha_time_since(clock_boot(), begin) / USEC_PER_SEC + 1;
	assert_in_range(count_announcements(w, "10.0.0.99") - before, 8, 12 + 4 * seconds);
}

/* Two links on one wire: the kernel answers our own probes through the other one. */
TEST(same_wire, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_on("10.0.0.99", "left");

	shell("ip link add left2 type veth peer name right2 netns /proc/self/fd/%d", w->there);
	shell("ip addr add 10.0.0.1/24 dev left && ip link set left2 up");
	shell_there(w, "ip link add name wire type bridge && ip link set wire up &&"
		       "ip link set right master wire && ip link set right2 master wire up");
	shell_there(w, "ip addr add 10.0.0.2/24 dev wire");
	config.check_ms = 300;
	start(w, 0, &config, true);
	run_for(w, 600);
	assert_null(find_event(w, 0, NET_EVENT_CONFLICT, 0));
	claim_from_there(w, "10.0.0.99"); /* goes from `right` to `left` as before */
	await(w, 0, NET_EVENT_CONFLICT, 0);
}

/* Traffic of others: the descriptor stays quiet. */
TEST(not_woken, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config v4 = config_of("10.0.0.99"), v6 = config_of("fd00::99");
	struct pollfd pfd = {.events = POLLIN};

	give_addresses(w);
	start(w, 0, &v4, true);
	start(w, 1, &v6, true);
	run_for(w, 100);
	for (int i = 0; i < 50; i++) {
		claim_from_there(w, "10.0.0.2");
		claim_from_there(w, "fd00::2");
	}
	assert_true(answers(w, "10.0.0.99") && answers(w, "fd00::99")); /* resolved by ARP, ND */
	pfd.fd = net_fd(w->net);
	assert_int_equal(poll(&pfd, 1, 0), 0);
	claim_from_there(w, "10.0.0.99");
	assert_int_equal(poll(&pfd, 1, PATIENCE_MS), 1);
}

/* ---- the address is taken away ---- */

/* Each removal is put back at once; only the first few are told. */
static void removed_by_others(struct world *w, const char *ip, const char *cidr)
{
	struct net_fip_config config = config_of(ip);
	const struct net_event *e;

	give_addresses(w);
	start(w, 2, &config, true);
	await(w, 2, NET_EVENT_ANNOUNCED, 0);
	for (unsigned int i = 0; i < 5; i++) {
		run_for(w, 120);
		shell("ip addr del %s dev left", cidr);
		e = await(w, 2, NET_EVENT_REPAIRED, i);
		assert_non_null(strstr(e->text, ip));
		assert_int_equal(!strstr(e->text, "again and again"), i < 4);
		await(w, 2, NET_EVENT_ANNOUNCED, i + 1);
		assert_true(is_there("left", cidr));
	}
	for (int i = 0; i < 3; i++) {
		run_for(w, 120);
		shell("ip addr del %s dev left", cidr);
		run_for(w, 20);
		assert_true(is_there("left", cidr));
	}
	assert_true(answers(w, ip));
	assert_null(find_event(w, 2, NET_EVENT_REPAIRED, 5));
	assert_int_equal(net_fip_stop(w->net, 2), 0);
}

TEST(removed_v4, world_setup, world_teardown)
{
	removed_by_others(*state, "10.0.0.99", "10.0.0.99/24");
}

TEST(removed_v6, world_setup, world_teardown)
{
	removed_by_others(*state, "fd00::99", "fd00::99/64");
}

/* Who does nothing else is waited out longer and longer, and that is said where it is asked for. */
TEST(removed_at_once, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.0.99");
	struct net_ip ip = ip_of("10.0.0.99");
	int left = (int)if_nametoindex("left");
	const struct net_address *row;
	struct net_place place;

	give_addresses(w);
	start(w, 0, &config, true);
	run_for(w, 20);
	for (int i = 0; i < 9; i++) {
		while (!(row = table_address(&w->net->table, left, &ip)))
			run_for(w, 1);
		assert_int_equal(netlink_address_delete(&w->net->netlink, row), 0);
		run_for(w, 1);
	}
	assert_int_equal(net_fip_place(w->net, &config, &place), -EADDRNOTAVAIL);
	assert_string_equal(place.text, "10.0.0.99: another program keeps removing it from left");
	assert_null(find_event(w, 0, NET_EVENT_REPAIRED, 1)); /* it was one removal */
	while (!is_there("left", "10.0.0.99/24"))
		run_for(w, 10);
	assert_int_equal(net_fip_place(w->net, &config, &place), 0);
}

/* A cleaner that flushes everything, ours along with the primary that it hangs on. */
TEST(flushed, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config v4 = config_of("10.0.0.99"), v6 = config_of("fd00::99");

	give_addresses(w);
	start(w, 0, &v4, true);
	start(w, 1, &v6, true);
	run_for(w, 20);
	shell("ip addr flush dev left");
	await(w, 0, NET_EVENT_REPAIRED, 0);
	await(w, 1, NET_EVENT_REPAIRED, 0);
	assert_true(is_there("left", "10.0.0.99/24") && is_there("left", "fd00::99/64"));
}

/* More messages than the socket takes: the loss is noticed and the table read anew. */
TEST(overrun, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.0.99");
	int size = 4096;

	give_addresses(w);
	start(w, 0, &config, true);
	run_for(w, 20);
	assert_int_equal(setsockopt(netlink_monitor_fd(&w->net->netlink), SOL_SOCKET, SO_RCVBUF,
				    &size, sizeof(size)),
			 0);
	shell("for i in $(seq 100); do echo addr add 10.7.0.$i/32 dev left; done | ip -batch -");
	shell("ip addr del 10.0.0.99/24 dev left");
	assert_false(is_there("left", "10.0.0.99/24"));
	await(w, 0, NET_EVENT_REPAIRED, 0);
	assert_true(is_there("left", "10.0.0.99/24"));
	/* Its message was lost, too, but a start by this subnet knows it. */
	config = config_of("10.8.0.99");
	shell("for i in $(seq 100); do echo addr del 10.7.0.$i/32 dev left; done | ip -batch -");
	shell("ip addr add 10.8.0.1/24 dev left");
	run_for(w, 20);
	start(w, 1, &config, true);
	await(w, 1, NET_EVENT_STARTED, 0);
}

/* ---- links ---- */

/* Held, though there is no link; the guard is asked before it is there. */
TEST(start_without_link, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config v4 = config_of("10.0.0.99"), v6 = config_of("fd00::99");

	give_addresses(w);
	v4.check_ms = v6.check_ms = 30000;
	shell_there(w, "ip link set right down"); /* the cable */
	run_for(w, 20);
	start(w, 0, &v4, false);
	start(w, 1, &v6, false);
	await(w, 0, NET_EVENT_STARTED, 0);
	await(w, 1, NET_EVENT_STARTED, 0);
	assert_true(is_there("left", "10.0.0.99/24") && is_there("left", "fd00::99/64"));
	shell_there(w, "ip link set right up");
	await(w, 0, NET_EVENT_ANNOUNCED, 0);
	await(w, 1, NET_EVENT_ANNOUNCED, 0);
}

/* The cable is lost while others are asked. */
TEST(link_lost_in_check, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.0.99");

	give_addresses(w);
	config.check_ms = 30000;
	start(w, 0, &config, false);
	run_for(w, 20);
	assert_null(find_event(w, 0, NET_EVENT_STARTED, 0));
	shell_there(w, "ip link set right down");
	await(w, 0, NET_EVENT_STARTED, 0);
	shell_there(w, "ip link set right up");
	await(w, 0, NET_EVENT_ANNOUNCED, 0);
}

/* Not fatal: announced again when the link is back. */
TEST(link_returns, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config v4 = config_of("10.0.0.99"), v6 = config_of("fd00::99");
	unsigned int before4, before6;

	give_addresses(w);
	start(w, 0, &v4, true);
	start(w, 1, &v6, true);
	await_announcement(w, "10.0.0.99", false, 4);
	await_announcement(w, "fd00::99", false, 4);
	shell_there(w, "ip link set right down");
	run_for(w, 300);
	before4 = count_announcements(w, "10.0.0.99");
	before6 = count_announcements(w, "fd00::99");
	shell_there(w, "ip link set right up");
	await(w, 0, NET_EVENT_ANNOUNCED, 1);
	await(w, 1, NET_EVENT_ANNOUNCED, 1);
	await_announcement(w, "10.0.0.99", false, before4 + 1);
	await_announcement(w, "fd00::99", false, before6 + 1);
}

/* Set down by the administrator the link loses its IPv6 addresses. */
TEST(set_down, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config v4 = config_of("10.0.0.99"), v6 = config_of("fd00::99");

	give_addresses(w);
	start(w, 0, &v4, true);
	start(w, 1, &v6, true);
	run_for(w, 20);
	for (unsigned int i = 0; i < 7; i++) { /* more often than repairs are allowed */
		shell("ip link set left down");
		run_for(w, 30);
		shell("ip link set left up");
		await(w, 0, NET_EVENT_ANNOUNCED, i + 1);
		await(w, 1, NET_EVENT_REPAIRED, i);
		await(w, 1, NET_EVENT_ANNOUNCED, i + 1);
		assert_true(is_there("left", "10.0.0.99/24") && is_there("left", "fd00::99/64"));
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

#define MANY 200

/* Of many that start together each one has its own end: refused by the kernel or the guard, without
 * a place, on the interface before, stopped before it was added, or fine. */
static void refuse_one(struct net_guarded *list, size_t n, void *userdata)
{
	for (size_t i = 0; i < n; i++)
		if (list[i].config->address.v4.s_addr == *(const in_addr_t *)userdata)
			list[i].result = -ENOSPC;
}

static void expect_failure(const struct world *w, uint16_t fip, int error, const char *text)
{
	const struct net_event *e = find_event(w, fip, NET_EVENT_FAILED, 0);

	assert_non_null(e);
	assert_int_equal(e->error, error);
	assert_string_equal(e->text, text);
}

TEST(some_of_many, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.1.0"), v6 = config_on("fd00::99", "left");
	struct net_fip_config lost = config_on("10.0.3.1", "nowhere");
	in_addr_t bad = htonl(0x0a000100U + 150);

	shell("ip addr add 10.0.0.1/16 dev left && ip addr add 10.0.1.7/16 dev left &&"
	      "echo 1 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	run_for(w, 20);
	net_set_guard(w->net, refuse_one, &bad);
	for (uint16_t i = 0; i < MANY; i++) {
		struct net_fip_config *c = i == 70 ? &v6 : i == 80 ? &lost : &config;

		config.address.v4.s_addr = htonl(0x0a000100U + i);
		assert_int_equal(net_fip_start(w->net, i, c, true, clock_boot()), 0);
		assert_int_equal(net_fip_start(w->net, i, c, true, clock_boot()), -EALREADY);
	}
	assert_int_equal(net_fip_stop(w->net, 90), 0);
	take_events(w);
	net_set_guard(w->net, NULL, NULL);
	expect_failure(w, 70, -EACCES, "fd00::99: cannot be added to left: Permission denied");
	expect_failure(w, 150, -ENOSPC,
		       "10.0.1.150: cannot be added to left: No space left on device");
	assert_string_equal(find_event(w, 80, NET_EVENT_STARTED, 0)->text,
			    "10.0.3.1: there is no interface nowhere");
	for (uint16_t i = 0; i < MANY; i++) {
		bool fine = i != 70 && i != 80 && i != 90 && i != 150;

		assert_true(fine == !!find_event(w, i, NET_EVENT_ANNOUNCED, 0));
		assert_true(!fine || find_event(w, i, NET_EVENT_STARTED, 0));
	}
	assert_null(find_event(w, 90, NET_EVENT_STARTED, 0));
	shell("test $(ip -o -4 addr show dev left to 10.0.1.0/24 | wc -l) = %d", MANY - 4);
}

/* Deleted and made again, under its name or another one: back with the subnet. */
TEST(link_removed, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config v4 = config_of("10.0.0.99"), v6 = config_of("fd00::99");
	struct net_fip_config checked = config_on("10.0.0.98", "left");
	struct net_place place;
	struct guarded g = {.net = w->net};

	give_addresses(w);
	net_set_guard(w->net, guard, &g);
	start(w, 0, &v4, true);
	assert_int_equal(g.calls, 1);
	net_set_guard(w->net, NULL, NULL);
	start(w, 1, &v6, true);
	checked.check_ms = 30000;
	start(w, 2, &checked, false);
	run_for(w, 20);
	shell("ip link del left");
	await(w, 2, NET_EVENT_STARTED, 0); /* nobody can be asked any more */
	run_for(w, 20);
	assert_int_equal(net_fip_place(w->net, &v4, &place), -ENODEV);
	assert_string_equal(place.text, "10.0.0.99: no active interface is in its subnet");
	assert_int_equal(net_fip_place(w->net, &checked, &place), -ENODEV);
	assert_string_equal(place.text, "10.0.0.98: there is no interface left");
	net_set_guard(w->net, guard, &g);
	shell("ip link add lan0 type veth peer name far0 && ip link set far0 up &&"
	      "ip link set lan0 up &&"
	      "ip addr add 10.0.0.1/24 dev lan0 && ip addr add fd00::1/64 dev lan0 nodad");
	await(w, 0, NET_EVENT_REPAIRED, 0);
	await(w, 1, NET_EVENT_REPAIRED, 0);
	assert_int_equal(g.link, (int)if_nametoindex("lan0"));
	assert_true(is_there("lan0", "10.0.0.99/24") && is_there("lan0", "fd00::99/64"));
	assert_null(find_event(w, 2, NET_EVENT_REPAIRED, 0));
	shell("ip link set lan0 down && ip link set lan0 name left && ip link set left up");
	await(w, 2, NET_EVENT_REPAIRED, 0);
	await(w, 1, NET_EVENT_REPAIRED, 1);
	assert_true(is_there("left", "10.0.0.99/24") && is_there("left", "fd00::99/64"));
	shell("ip link del left");
	run_for(w, 20);
	for (uint16_t i = 0; i < 3; i++)
		assert_int_equal(net_fip_stop(w->net, i), 0);
}

/* Neighbours have to learn the new address. */
TEST(mac_changes, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.0.99");

	give_addresses(w);
	start(w, 0, &config, true);
	await(w, 0, NET_EVENT_ANNOUNCED, 0);
	shell("ip link set left address 02:00:00:00:00:09");
	await(w, 0, NET_EVENT_ANNOUNCED, 1);
}

/* The addresses of a port belong on its bridge: there it goes when its subnet is there, also if the
 * port is configured, and comes back with it. */
TEST(bridge_port, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_on("10.0.0.99", "left"),
			      other = config_of("10.0.0.98");
	struct net_place place;

	give_addresses(w);
	start(w, 0, &config, true);
	start(w, 1, &other, true);
	run_for(w, 20);
	shell("ip link add name hfbr type bridge && ip link set hfbr up &&"
	      "ip link set left master hfbr");
	run_for(w, 20);
	assert_false(is_there("left", "10.0.0.99/24") || is_there("left", "10.0.0.98/24"));
	assert_int_equal(net_fip_place(w->net, &config, &place), -ENODEV);
	assert_string_equal(place.text, "10.0.0.99: left is a port now");
	shell("ip addr flush dev left && ip addr add 10.0.0.1/24 dev hfbr");
	await(w, 0, NET_EVENT_REPAIRED, 0);
	await(w, 1, NET_EVENT_REPAIRED, 0);
	assert_true(is_there("hfbr", "10.0.0.99/24") && is_there("hfbr", "10.0.0.98/24"));
	assert_true(answers(w, "10.0.0.99"));
	/* All the way back. The port sends a message much like that of a link that is removed. */
	shell("ip link set left nomaster && ip link del hfbr && ip addr add 10.0.0.1/24 dev left");
	while (!is_there("left", "10.0.0.99/24") || !is_there("left", "10.0.0.98/24"))
		run_for(w, 10);
}

/* In a vrf the interface keeps its addresses. */
TEST(vrf, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.0.99");

	give_addresses(w);
	if (system("ip link add name hfvrf type vrf table 99 2>/dev/null") != 0)
		return; /* this kernel has none */
	start(w, 0, &config, true);
	run_for(w, 20);
	shell("ip link set hfvrf up && ip link set left master hfvrf");
	run_for(w, 50);
	assert_true(is_there("left", "10.0.0.99/24"));
}

/* ---- starts that cannot be ---- */

/* Without a place it is held, and away. */
TEST(nowhere, world_setup, world_teardown)
{
	static const struct {
		const char *ip, *interface;
		int error;
		const char *text;
	} cases[] = {
		{"10.0.0.99", "eth9", -ENODEV, "10.0.0.99: there is no interface eth9"},
		{"172.16.0.1", "", -ENODEV, "172.16.0.1: no active interface is in its subnet"},
		{"fd77::1", "", -ENODEV, "fd77::1: no active interface is in its subnet"},
		{"10.5.0.9", "down0", -ENETDOWN, "10.5.0.9: interface down0 is down"},
		{"10.5.0.9", "", -ENODEV, "10.5.0.9: no active interface is in its subnet"},
		{"fe80::77", "", -EINVAL, "fe80::77: a link-local address needs the key interface"},
		{"10.6.0.1", "left", -EADDRINUSE, "10.6.0.1 is already on up0 of this node"},
	};
	struct world *w = *state;

	give_addresses(w);
	shell("ip link add down0 type veth peer name down1 && ip addr add 10.5.0.1/24 dev down0");
	shell("ip link add up0 type veth peer name up1 && ip addr add 10.6.0.1/24 dev up0 &&"
	      "ip link set up0 up");
	for (uint16_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct net_fip_config config = config_on(cases[i].ip, cases[i].interface);
		bool away = cases[i].error == -ENODEV || cases[i].error == -ENETDOWN;
		const struct net_event *e;
		struct net_place place;

		start(w, i, &config, true);
		e = await(w, i, away ? NET_EVENT_STARTED : NET_EVENT_FAILED, 0);
		assert_string_equal(e->text, cases[i].text);
		assert_int_equal(e->error, away ? 0 : cases[i].error);
		if (away)
			assert_int_equal(net_fip_place(w->net, &config, &place), cases[i].error);
		assert_int_equal(net_fip_stop(w->net, i), 0);
	}
	assert_true(is_there("up0", "10.6.0.1/24"));
}

TEST(refused, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config good = config_of("10.0.0.99"), bad;

	give_addresses(w);
	assert_int_equal(net_fip_start(w->net, NET_FIPS_MAX, &good, true, clock_boot()), -EINVAL);
	assert_int_equal(net_fip_stop(w->net, NET_FIPS_MAX), -EINVAL);
	bad = good;
	bad.family = AF_UNIX;
	assert_int_equal(net_fip_start(w->net, 0, &bad, true, clock_boot()), -EAFNOSUPPORT);
	bad = good;
	bad.prefix = 33;
	assert_int_equal(net_fip_start(w->net, 0, &bad, true, clock_boot()), -EINVAL);
	bad = good;
	memset(bad.interface, 'x', sizeof(bad.interface));
	assert_int_equal(net_fip_start(w->net, 0, &bad, true, clock_boot()), -EINVAL);
	bad = config_of("224.0.0.1");
	assert_int_equal(net_fip_start(w->net, 0, &bad, true, clock_boot()), -EINVAL);
	bad = config_of("::1");
	assert_int_equal(net_fip_start(w->net, 0, &bad, true, clock_boot()), -EINVAL);
	run_for(w, 20);
	assert_int_equal(w->log_n, 0);
}

/* IPv6 switched off on the link: the kernel's reason is passed on. */
TEST(kernel_refuses, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_on("fd00::99", "left");
	struct net_place place;
	const struct net_event *e;

	shell("echo 1 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	start(w, 0, &config, true);
	e = await(w, 0, NET_EVENT_FAILED, 0);
	assert_true(e->error == -EACCES || e->error == -EPERM);
	assert_non_null(strstr(e->text, "fd00::99: cannot be added to left: "));
	shell("echo 0 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	start(w, 0, &config, true);
	await(w, 0, NET_EVENT_STARTED, 0);
	shell("echo 1 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	run_for(w, 50);
	assert_in_range(-net_fip_place(w->net, &config, &place), 1, 200);
	shell("echo 0 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	await(w, 0, NET_EVENT_REPAIRED, 0); /* it is tried now and then */
}

/* ---- what a crashed agent left ---- */

TEST(clean, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config list[] = {config_of("10.0.0.97"), config_of("fd00::97")};
	struct net_fip_config v4 = config_of("10.0.0.99"), v6 = config_of("fd00::99");

	give_addresses(w);
	start(w, 0, &v4, true);
	start(w, 1, &v6, true);
	net_free(w->net); /* no stop: a crash */
	assert_true(is_there("left", "10.0.0.99/24") && is_there("left", "fd00::99/64"));
	shell("ip addr add 10.0.0.97/24 dev left && ip addr add fd00::97/64 dev left nodad");
	shell("ip addr add 10.0.0.97/32 dev left");
	shell("ip addr add 10.0.0.50/24 dev left");
	assert_int_equal(net_new(&w->net), 0);
	v4 = config_of("10.0.0.96");
	start(w, 0, &v4, true);
	assert_int_equal(net_clean(w->net, list, 2), 5);
	assert_false(is_there("left", "10.0.0.99/24") || is_there("left", "fd00::99/64"));
	assert_false(is_there("left", "10.0.0.97/24") || is_there("left", "10.0.0.97/32"));
	assert_false(is_there("left", "fd00::97/64"));
	assert_true(is_there("left", "10.0.0.1/24") && is_there("left", "10.0.0.50/24"));
	assert_true(is_there("left", "fd00::1/64"));
	assert_true(is_there("left", "10.0.0.96/24")); /* in use */
	assert_int_equal(net_clean(w->net, list, 2), 0);
}

/* A start over what is left: on the same link it is taken over, elsewhere it is removed. */
TEST(leftovers, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config v4 = config_on("10.0.0.99", "up0"), v6 = config_of("fd00::99");

	give_addresses(w);
	shell("ip link add up0 type veth peer name up1 && ip link set up0 up &&"
	      "ip link set up1 up");
	start(w, 0, &v4, true);
	start(w, 1, &v6, true);
	net_free(w->net);
	/* As the kernel's own duplicate check leaves it: useless until it is done. */
	shell("ip addr del fd00::99/64 dev left");
	shell("echo 1 >/proc/sys/net/ipv6/conf/left/accept_dad");
	shell("ip addr add fd00::99/64 dev left && ip addr add fd00::98/64 dev left nodad");
	assert_int_equal(net_new(&w->net), 0);
	v4 = config_of("10.0.0.99");
	start(w, 0, &v4, true);
	start(w, 1, &v6, true);
	v6 = config_of("fd00::98");
	start(w, 2, &v6, true);
	for (uint16_t i = 0; i < 3; i++)
		await(w, i, NET_EVENT_STARTED, 0);
	assert_false(is_there("up0", "10.0.0.99/32"));
	assert_true(is_there("left", "10.0.0.99/24"));
	assert_true(answers(w, "10.0.0.99") && answers(w, "fd00::99") && answers(w, "fd00::98"));
	for (uint16_t i = 0; i < 3; i++)
		assert_int_equal(net_fip_stop(w->net, i), 0);
	shell("test $(ip -o addr show dev left | grep -c -e 10.0.0.99 -e fd00::9) = 0");
}

/* As servers behind LVS have it (direct routing, tunnels): a start, a stop and what cleans up leave
 * it there, and it does not count as served. */
static void beside_quiet(struct world *w, const char *ip, const char *cidr, const char *quiet)
{
	struct net_fip_config config = config_of(ip);
	char interface[NET_IFNAME_MAX];
	bool foreign;

	shell("ip addr add %s dev lo", quiet);
	shell("ip addr add %s dev dummy0", quiet);
	run_for(w, 20);
	assert_false(net_has_address(w->net, &config, interface, &foreign));
	assert_true(net_is_local(w->net, &config));
	assert_int_equal(net_clean(w->net, &config, 1), 0);
	config.check_ms = 50;
	start(w, 0, &config, false);
	await(w, 0, NET_EVENT_STARTED, 0);
	assert_true(is_there("left", cidr) && answers(w, ip));
	assert_true(net_has_address(w->net, &config, interface, &foreign));
	assert_string_equal(interface, "left");
	assert_int_equal(net_fip_stop(w->net, 0), 0);
	assert_false(is_there("left", cidr));
	assert_true(is_there("lo", quiet) && is_there("dummy0", quiet));
	/* where the configuration wants it, it may be left from a former agent */
	snprintf(config.interface, sizeof(config.interface), "dummy0");
	assert_int_equal(net_clean(w->net, &config, 1), 1);
	assert_true(is_there("lo", quiet) && !is_there("dummy0", quiet));
	w->log_n = 0;
}

TEST(beside_quiet, world_setup, world_teardown)
{
	struct world *w = *state;

	give_addresses(w);
	shell("ip link add dummy0 type veth peer name dummy1 &&"
	      "ip link set dummy0 arp off up && ip link set dummy1 up");
	beside_quiet(w, "10.0.0.99", "10.0.0.99/24", "10.0.0.99/32");
	beside_quiet(w, "fd00::99", "fd00::99/64", "fd00::99/128");
}

int main(void)
{
	if (!netns_allowed())
		return 77;
	return tests_run(NULL, NULL);
}
