/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: netns */
/*
 * Tests floating IPs against the real kernel. This file has the cases that inspect packets, guards
 * or timing, or use hundreds of addresses. The others are in tests/stories/netns_fip.story and
 * netns_faults.story.
 */
#include "tests/unit/fip_fixture.h"

#include "include/config_tiebreakers.h"
#include "include/resource.h"
#include "lib/net/internal.h"

/*
 * A new struct net has no floating IP events. After a start, each event arrives once and in order.
 */
BARE_TEST(event_order)
{
	struct net_event e = {.fip = 77};

	net_dispatch(w->net, clock_boottime());
	while (net_next_event(w->net, &e) > 0) /* the link came up during setup */
		assert_int_equal(e.type, NET_EVENT_ADDRESSES_CHANGED);
	assert_no_timer(w);
	add_host_addresses(w);
	start_fip(w, 9, FIP(V4));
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

static int find_address_entry(const struct nlmsghdr *message, void *arg)
{
	struct net_address *result = arg, entry;

	if (message && netlink_parse_address(message, &entry) >= 0 &&
	    net_ip_equal(&entry.ip, &result->ip))
		*result = entry;
	return 0;
}

/*
 * Addresses carry the protocol mark that net_remove_orphans() needs. An IPv6 address is deprecated,
 * so that it is not chosen as a source.
 */
FIP_TEST(address_attributes)
{
	struct net_address v4 = {.ip = parse_test_ip(V4)}, v6 = {.ip = parse_test_ip(V6)};
	struct netlink netlink;

	start_fip(w, 0, FIP(V4, .prefix = 32));
	start_fip(w, 1, FIP(V6, .interface = "left"));
	assert_int_equal(netlink_open(&netlink), 0);
	assert_int_equal(netlink_dump_addresses(&netlink, AF_INET, 0, find_address_entry, &v4), 0);
	assert_int_equal(netlink_dump_addresses(&netlink, AF_INET6, 0, find_address_entry, &v6), 0);
	netlink_close(&netlink);
	assert_int_equal(v4.proto, NET_ADDRESS_PROTO);
	assert_int_equal(v6.proto, NET_ADDRESS_PROTO);
	assert_int_equal(v4.prefix, 32);
	assert_int_equal(v6.prefix, 64);
	assert_true(interface_has_address("left", "10.0.0.99/32") &&
		    interface_has_address("left", "10.0.0.1/24"));
	shell("ip -6 addr show dev left | grep fd00::99/64 | grep deprecated | grep -vq tentative");
	shell("ip -6 route get fd00::2 | grep -q 'src fd00::1 '");
}

static int compare_u64(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

/*
 * Measures how long a floating IP takes to start during a failover. Such a start must not wait for
 * a conflict check, whatever the value of check_ms.
 */
static void measure_failover_start(struct netns_fixture *w, const char *ip)
{
	enum { ROUNDS = 51, MEDIAN = ROUNDS / 2, MOST = ROUNDS - 1 };
	uint64_t wire[ROUNDS], start_us[ROUNDS], stop_us[ROUNDS];

	for (unsigned int i = 0; i < ROUNDS; i++) {
		ha_time begin = clock_boottime();

		w->log_n = w->trace_n = 0;
		start_fip(w, 0, FIP(ip, .check_ms = 5000));
		start_us[i] = us_since(begin);
		collect_net_events(w); /* without running the event loop */
		assert_non_null(find_event(w, 0, NET_EVENT_STARTED, 0));
		assert_non_null(find_event(w, 0, NET_EVENT_ANNOUNCED, 0));
		wire[i] = ha_time_since(await_announcement(w, ip, false, 0)->at, begin);
		run_for(w, 1);
		begin = clock_boottime();
		stop_fip(w, 0);
		stop_us[i] = us_since(begin);
		run_for(w, 1);
	}
	qsort(wire, ROUNDS, sizeof(wire[0]), compare_u64);
	qsort(start_us, ROUNDS, sizeof(wire[0]), compare_u64);
	qsort(stop_us, ROUNDS, sizeof(wire[0]), compare_u64);
	printf("figure: %-10s start to announcement on the wire %lu us (max %lu), call %lu us, "
	       "stop %lu us (max %lu)\n",
	       ip, wire[MEDIAN], wire[MOST], start_us[MEDIAN], stop_us[MEDIAN], stop_us[MOST]);
	assert_true(wire[MEDIAN] < 20000); /* about 100 times the usual duration */
}

FIP_TEST(failover_start_does_not_wait)
{
	measure_failover_start(w, V4);
	measure_failover_start(w, V6);
}

/*
 * A router must set the router flag in its advertisements, or its neighbours would stop treating it
 * as a router.
 */
FIP_TEST(router_flag)
{
	uint8_t want[PACKET_ND_SIZE];
	struct net_ip ip = parse_test_ip(V6);

	shell("echo 1 >/proc/sys/net/ipv6/conf/all/forwarding");
	start_fip(w, 0, FIP(V6));
	packet_build_advertisement(want, &ip, left_mac, true);
	UNTIL (find_packet(w, want, sizeof(want), 0))
		run_for(w, 1);
}

static void guard_with_fixed_result(struct net_guard_request *list, size_t n, void *userdata)
{
	for (size_t i = 0; i < n; i++)
		list[i].result = *(const int *)userdata;
}

/*
 * A guard is the mechanism that blocks an address when the lease ends. If the guard is lost, for
 * example because the packet filter is detached, the address gets a finite lifetime instead.
 */
FIP_TEST(lifetime_is_set_when_guard_is_lost)
{
	int ends = 1;

	net_set_guard(w->net, guard_with_fixed_result, &ends);
	start_fip(w, 0, FIP(V4, .lifetime_s = 3));
	for (; ends >= 0; ends--) {
		run_for(w, 1100);
		net_renew_lifetimes(w->net, clock_boottime());
		shell("ip addr show dev left to 10.0.0.99 | grep -q 'valid_lft %s'",
		      ends ? "forever" : "[0-9]");
	}
	stop_fip(w, 0);
}

/* Starts the maximum number of floating IPs at once. */
BARE_TEST(start_and_stop_maximum_number)
{
	uint64_t start_us, stop_us;
	ha_time begin;

	shell("ip addr add 10.0.0.1/16 dev left");
	shell_there(w, "ip addr add 10.0.0.2/16 dev right");
	begin = clock_boottime();
	for (uint16_t i = 0; i < NET_FIPS_MAX; i++)
		assert_int_equal(try_start_fip(w, i, FIP(nth_test_address(i), .check_ms = 100)), 0);
	add_started_fips(w);
	start_us = us_since(begin);
	for (uint16_t i = 0; i < NET_FIPS_MAX; i++) {
		await_net_event(w, i, NET_EVENT_STARTED, 0);
		await_net_event(w, i, NET_EVENT_ANNOUNCED, 0);
	}
	run_for(w, 300);
	assert_int_equal(w->log_n, 2 * NET_FIPS_MAX);
	assert_true(accepts_tcp(w, "10.0.1.0") && accepts_tcp(w, "10.0.2.255"));
	shell("test $(ip -o addr show dev left | grep -c 'inet 10.0.[12].') = %d", NET_FIPS_MAX);
	begin = clock_boottime();
	for (uint16_t i = 0; i < NET_FIPS_MAX; i++)
		stop_fip(w, i);
	stop_us = us_since(begin);
	shell("test $(ip -o addr show dev left | grep -c 'inet 10.0.[12].') = 0");
	printf("figure: %d floating IPs started in %lu ms, stopped in %lu ms\n", NET_FIPS_MAX,
	       start_us / 1000, stop_us / 1000);
}

/*
 * Counts packets since the last call, including those that did not fit into the sniffer's buffer.
 */
static unsigned int packets_on_wire(const struct netns_fixture *w)
{
	struct tpacket_stats stats;
	socklen_t size = sizeof stats;

	assert_int_equal(getsockopt(w->sniffer, SOL_PACKET, PACKET_STATISTICS, &stats, &size), 0);
	return stats.tp_packets;
}

/*
 * Announcements are rate-limited, even if a flapping link requests a new series ten times a second.
 * The clock is simulated.
 */
BARE_TEST(announcements_are_rate_limited)
{
	const unsigned int addresses = 256, seconds = 6, ticks_per_second = 50;
	unsigned int steps[256] = {0};
	bool repeated[256] = {false};
	ha_time now;

	shell("ip addr add 10.0.0.1/16 dev left");
	for (uint16_t i = 0; i < addresses; i++)
		assert_int_equal(try_start_fip(w, i, FIP(nth_test_address(i))), 0);
	add_started_fips(w);
	now = clock_boottime();
	(void)packets_on_wire(w);
	for (unsigned int tick = 0; tick < seconds * ticks_per_second; tick++) {
		now = ha_time_add(now, USEC_PER_SEC / ticks_per_second);
		if (tick % 5 == 0)
			(void)net_reannounce_all(w->net, now);
		while (ha_time_reached(net_deadline(w->net), now)) {
			net_dispatch(w->net, now);
			collect_net_events(w);
		}
		for (size_t i = 0; i < addresses; i++) {
			unsigned int step = w->net->fips[i].announce_step;

			repeated[i] |= tick > 3 * ticks_per_second && step > steps[i];
			steps[i] = step;
		}
	}
	/*
	 * The upper bound adds up four sources of packets: announcements in ARP reply form (which
	 * are not rate-limited), the initial burst, the steady rate, and the kernel's own IPv6
	 * traffic.
	 */
	assert_in_range(packets_on_wire(w), 500 * seconds,
			2 * addresses + 1024 + 500 * seconds + 50);
	for (size_t i = 0; i < addresses; i++)
		assert_true(repeated[i]); /* no address was starved */
}

/*
 * All addresses are announced with ARP requests before any is announced with an ARP reply. Only a
 * few hosts need the replies, so sending them must not delay the other hosts.
 */
FIP_TEST(arp_requests_precede_arp_replies)
{
	struct packet_claim claim;
	char forms[5] = "";

	start_fip(w, 0, FIP("10.0.0.98"));
	start_fip(w, 1, FIP(V4));
	await_announcement(w, V4, false, 1);
	for (struct seen_packet *p = w->trace; p < w->trace + w->trace_n && !forms[3]; p++)
		if (packet_parse_arp(p->data, p->size, &claim) >= 0 && !claim.probe)
			strcat(forms, p->data[7] == 1 ? "q" : "a"); /* the ARP opcode */
	assert_string_equal(forms, "qqaa");
}

static void await_failure(struct netns_fixture *w, uint16_t fip, int error, const char *text)
{
	const struct net_event *e = await_net_event(w, fip, NET_EVENT_FAILED, 0);

	assert_int_equal(e->error, error);
	assert_string_equal(e->text, text);
}

struct guard_calls {
	const struct net *net;
	int calls, link;
};

/* A guard callback that records its calls. It must be called before the address is added. */
static void record_guard_call(struct net_guard_request *list, size_t n, void *userdata)
{
	struct guard_calls *g = userdata;

	for (size_t i = 0; i < n; i++) {
		struct net_ip ip = net_ip_from(list[i].config->family, &list[i].config->address);

		assert_null(table_find_address(&g->net->table, list[i].link, &ip));
		g->calls++;
		g->link = list[i].link;
		list[i].result = 1;
	}
}

static void reject_one_address(struct net_guard_request *list, size_t n, void *userdata)
{
	for (size_t i = 0; i < n; i++)
		if (list[i].config->address.v4.s_addr == *(const in_addr_t *)userdata)
			list[i].result = -ENOSPC;
}

/*
 * Floating IPs that start together have individual outcomes. Each may be rejected by the kernel, be
 * rejected by the guard callback, find no interface, be assigned already, be stopped before it is
 * added, or start normally.
 */
BARE_TEST(batch_start_has_individual_results)
{
	enum { BY_KERNEL = 70, NO_PLACE = 80, STOPPED = 90, BY_GUARD = 150, MANY = 200 };

	shell("ip addr add 10.0.0.1/16 dev left && ip addr add 10.0.1.7/16 dev left &&"
	      "echo 1 >/proc/sys/net/ipv6/conf/left/disable_ipv6");
	run_for(w, 20);
	net_set_guard(w->net, reject_one_address, &FIP(nth_test_address(BY_GUARD))->address);
	for (uint16_t i = 0; i < MANY; i++) {
		struct net_fip_config *c = i == BY_KERNEL  ? FIP(V6, .interface = "left")
					   : i == NO_PLACE ? FIP("10.0.3.1", .interface = "nowhere")
							   : FIP(nth_test_address(i));

		assert_int_equal(try_start_fip(w, i, c), 0);
		assert_int_equal(try_start_fip(w, i, c), -EALREADY);
	}
	stop_fip(w, STOPPED);
	collect_net_events(w);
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

/*
 * If the interface is deleted and recreated, even under a different name, the floating IP is
 * restored as soon as its subnet is configured again.
 */
FIP_TEST(restored_when_link_is_recreated)
{
	struct net_fip_config *checked = FIP("10.0.0.98", .interface = "left", .check_ms = 30000);
	struct guard_calls g = {.net = w->net};

	net_set_guard(w->net, record_guard_call, &g);
	start_fip(w, 0, FIP(V4));
	assert_int_equal(g.calls, 1);
	net_set_guard(w->net, NULL, NULL);
	start_fip(w, 1, FIP(V6));
	start_fip_with_probe(w, 2, checked);
	run_for(w, 20);
	shell("ip link del left");
	await_net_event(w, 2, NET_EVENT_STARTED, 0); /* probing is no longer possible */
	run_for(w, 20);
	check_fip_interface(w, FIP(V4), -ENODEV, V4 ": no active interface is in the same subnet");
	check_fip_interface(w, checked, -ENODEV, "10.0.0.98: there is no interface left");
	net_set_guard(w->net, record_guard_call, &g);
	add_interface("lan0");
	shell("ip addr add 10.0.0.1/24 dev lan0 && ip addr add fd00::1/64 dev lan0 nodad");
	await_net_event(w, 0, NET_EVENT_REPAIRED, 0);
	await_net_event(w, 1, NET_EVENT_REPAIRED, 0);
	assert_int_equal(g.link, (int)if_nametoindex("lan0"));
	assert_true(has_both_fips("lan0"));
	assert_null(find_event(w, 2, NET_EVENT_REPAIRED, 0));
	shell("ip link set lan0 down && ip link set lan0 name left && ip link set left up");
	await_net_event(w, 2, NET_EVENT_REPAIRED, 0);
	await_net_event(w, 1, NET_EVENT_REPAIRED, 1);
	assert_true(has_both_fips("left"));
	shell("ip link del left");
	run_for(w, 20);
	for (uint16_t i = 0; i < 3; i++)
		stop_fip(w, i);
}

FIP_TEST(invalid_config_is_rejected)
{
	struct net_fip_config *no_ip = FIP(V4), *endless_name = FIP(V4);

	no_ip->family = AF_UNIX;
	memset(endless_name->interface, 'x', sizeof(endless_name->interface));
	assert_int_equal(try_start_fip(w, NET_FIPS_MAX, FIP(V4)), -EINVAL);
	assert_int_equal(net_fip_stop(w->net, NET_FIPS_MAX), -EINVAL);
	assert_int_equal(try_start_fip(w, 0, no_ip), -EAFNOSUPPORT);
	assert_int_equal(try_start_fip(w, 0, FIP(V4, .prefix = 33)), -EINVAL);
	assert_int_equal(try_start_fip(w, 0, endless_name), -EINVAL);
	assert_int_equal(try_start_fip(w, 0, FIP("224.0.0.1")), -EINVAL);
	assert_int_equal(try_start_fip(w, 0, FIP("::1")), -EINVAL);
	run_for(w, 20);
	assert_int_equal(w->log_n, 0);
}

/*
 * Conflict probes are limited to a few per second, regardless of the number of addresses. Every
 * address is still probed eventually.
 */
FIP_TEST(conflict_probes_are_rate_limited)
{
	unsigned int probes = 0;
	bool probed[100] = {false};

	for (uint16_t i = 0; i < 100; i++)
		assert_int_equal(
			try_start_fip(w, i, FIP(format_text("10.0.0.%d", 100 + i), .check_ms = 1)),
			0);
	run_for(w, 1000); /* wait until the start-up probes are over */
	w->trace_n = 0;
	run_for(w, 6000);
	for (struct seen_packet *p = w->trace; p < w->trace + w->trace_n; p++) {
		const uint8_t *sender = p->data + 14, *target = p->data + 24;

		if (p->protocol != ETH_P_ARP || sender[0] != 0)
			continue;
		probes++;
		probed[target[3] - 100] = true;
	}
	assert_in_range(probes, 100, 6 * 25);
	assert_null(memchr(probed, false, sizeof(probed)));
}

static bool is_10_0_0_2(const struct sockaddr_storage *address, void *userdata)
{
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;

	*(unsigned int *)userdata += 1;
	return address->ss_family == AF_INET && v4->sin_addr.s_addr == htonl(0x0a000002);
}

FIP_TEST(find_host_by_mac)
{
	struct net_remote_dup duplicate = {.mac = RIGHT_MAC},
			      unknown = {.mac = "02:00:00:00:00:77"};
	unsigned int n = 0;

	net_identify_remote_dup(w->net, &duplicate, is_10_0_0_2, &n);
	assert_int_equal(n, 0);
	shell("ping -c 1 -W 5 10.0.0.2 >/dev/null");
	net_identify_remote_dup(w->net, &unknown, is_10_0_0_2, &n);
	assert_int_equal(n, 0);
	net_identify_remote_dup(w->net, &duplicate, is_10_0_0_2, &n);
	assert_int_not_equal(n, 0);
}

/*
 * Lets two hosts probe an address at the same time. Each reports a conflict only if the other one
 * claims the address.
 */
static void check_concurrent_probes(struct netns_fixture *w, const char *ip, bool here, bool there)
{
	struct net_event e = {.type = NET_EVENT_STARTED};
	struct net *other;

	enter_netns(w->there);
	assert_int_equal(net_new(&other), 0);
	assert_int_equal(try_probe_fip(other, 5, FIP(ip), there), 0);
	enter_netns(w->here);
	assert_int_equal(try_probe_fip(w->net, 5, FIP(ip), here), 0);
	UNTIL (net_next_event(other, &e) > 0 && e.type == NET_EVENT_QUERY_DONE) {
		run_net_loop_once(w, in_ms(5));
		net_dispatch(other, clock_boottime());
	}
	assert_int_equal(e.query_result, here ? NET_QUERY_CLAIMED : NET_QUERY_FREE);
	assert_string_equal(e.text, here ? LEFT_MAC : "");
	assert_int_equal(await_net_event(w, 5, NET_EVENT_QUERY_DONE, 0)->query_result,
			 there ? NET_QUERY_CLAIMED : NET_QUERY_FREE);
	assert_string_equal(w->log[0].text, there ? RIGHT_MAC : "");
	run_for(w, 10);
	assert_int_equal(w->log_n, 1);
	assert_no_timer(w);
	w->log_n = 0;
	net_free(other);
}

FIP_TEST(concurrent_probes_of_two_hosts)
{
	run_for(w, 50);
	for (int i = 0; i < 8; i++)
		check_concurrent_probes(w, i / 4 ? V6 : V4, i & 1, i & 2);
}

static struct core_event last_event;
static unsigned int n_events;

static void on_core_event(const struct core_event *event, void *)
{
	assert_int_equal(event->type, CORE_EVENT_ADDRESS_PROBED);
	n_events++;
	last_event = *event;
	last_event.asked.text = format_text("%s", event->asked.text);
}

static void on_network_changed(bool, void *)
{
}

static uint8_t await_probe_result(struct netns_fixture *w, struct resources *resources,
				  uint32_t operation)
{
	UNTIL (n_events > 0) {
		(void)readable(net_fd(w->net), 10);
		net_dispatch(w->net, clock_boottime());
		resources_dispatch_events(resources);
	}
	assert_int_equal(n_events, 1);
	assert_int_equal(last_event.asked.operation, operation);
	return last_event.asked.result;
}

/* Probes the addresses of group 0 and returns the single result. */
static uint8_t probe_group(struct netns_fixture *w, struct resources *resources, uint32_t operation)
{
	const struct core_action action = {
		.type = CORE_ACTION_PROBE_ADDRESS,
		.address_probe = {
			.operation = operation, .group = 0, .wait_us = PROBE_WAIT_US, .all = true}};

	n_events = 0;
	resources_probe_addresses(resources, &action);
	return await_probe_result(w, resources, operation);
}

/* Claims the addresses of group 0 as `operation`, and cancels the operation `cancelled`. */
static uint8_t cancel_claim(struct netns_fixture *w, struct resources *resources,
			    uint32_t operation, uint32_t cancelled)
{
	struct core_action action = {
		.type = CORE_ACTION_PROBE_ADDRESS,
		.address_probe = {.operation = operation, .claim = true, .wait_us = PROBE_WAIT_US}};

	n_events = 0;
	resources_probe_addresses(resources, &action);
	action.type = CORE_ACTION_PROBE_CANCEL;
	action.address_probe.operation = cancelled;
	resources_cancel_probe(resources, &action);
	if (operation == cancelled) {
		/* The query ends at once, and not when its next probe is due. */
		net_dispatch(w->net, clock_boottime());
		resources_dispatch_events(resources);
		assert_int_equal(n_events, 1);
	}
	return await_probe_result(w, resources, operation);
}

/*
 * The result for a group is the worst result among its addresses. Addresses of other groups do not
 * count.
 */
FIP_TEST(group_probe_takes_worst_result)
{
	static const char text[] =
		"cluster = { name = \"c\"; arbiter = \"10.0.0.254\"; };\n"
		"nodes = ( { name = \"a\"; links = \"10.0.0.1\"; },"
		" { name = \"b\"; links = \"10.0.0.9\"; } );\n"
		"groups = ( { name = \"g\"; resources = ("
		" { name = \"x\"; type = \"fip\"; address = \"10.0.0.98\"; },"
		" { name = \"y\"; type = \"fip\"; address = \"fd00::99\"; } ); },"
		" { name = \"h\"; resources = ("
		" { name = \"z\"; type = \"fip\"; address = \"10.0.0.2\"; } ); } );\n";
	struct config_report report;
	struct config *config = NULL;
	struct resources *resources = NULL;
	struct mac_list macs = {0};
	struct resource_context host = {
		.drivers = (const struct resource_driver *const[]){resource_drivers[0], NULL},
		.net = w->net,
		.post = on_core_event,
		.network_changed = on_network_changed};

	run_for(w, 50);
	assert_int_equal(config_load_text("test", text, &config, &report), 0);
	assert_string_equal(resource_drivers[0]->type->name, "fip");
	host.config = config;
	assert_int_equal(resources_new(&host, "/tmp", &resources), 0);
	assert_int_equal(probe_group(w, resources, 7), ADDRESS_PROBE_NO_REPLY);
	assert_int_equal(cancel_claim(w, resources, 20, 21), ADDRESS_PROBE_NO_REPLY);
	assert_int_equal(cancel_claim(w, resources, 22, 22), ADDRESS_PROBE_UNCONFIRMED);
	add_remote_address(w, V6);
	assert_int_equal(probe_group(w, resources, 8), ADDRESS_PROBE_REPLIED);
	assert_string_equal(last_event.asked.text, RIGHT_MAC);
	shell("ip addr del 10.0.0.1/24 dev left");
	/* A reply for any one of the addresses decides the result for the group. */
	assert_int_equal(probe_group(w, resources, 9), ADDRESS_PROBE_REPLIED);
	remove_remote_address(w, V6);
	/* The address that can still be probed decides the result. */
	assert_int_equal(probe_group(w, resources, 10), ADDRESS_PROBE_NO_REPLY);
	assert_false(net_fip_can_probe(w->net, config->resources[0].fip));
	assert_true(net_fip_can_probe(w->net, config->resources[1].fip));
	for (int i = 0; i < 3; i++) /* repeated calls add the interface's MAC address only once */
		assert_true(net_fip_collect_mac(w->net, config->resources[1].fip, &macs));
	assert_int_equal(macs.n, 1);
	shell("ip link set left down");
	run_for(w, 50);
	assert_int_equal(probe_group(w, resources, 11), ADDRESS_PROBE_UNCONFIRMED);
	config_check_fips_probeable(config, &report);
	assert_int_equal(report.errors, 0);
	strcpy((char *)config->resources[2].fip->interface, "lo");
	config_check_fips_probeable(config, &report);
	assert_int_equal(report.errors, 1);
	resources_free(resources);
	config_free(config);
}

int main(void)
{
	return netns_allowed() ? tests_run(NULL, NULL) : 77;
}
