/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: netns */
/*
 * Tests pinging arbiters against the real kernel. Needs root; see tests/unit/netns.h. Events for
 * the core stay in the event queue, where the tests inspect them.
 */
#include "tests/unit/netns.h"

#include "agent/daemon/peer/arbiter_ping.h"
#include "tests/unit/context_fixture.h"
#include "include/config_tiebreakers.h"
#include "lib/util/echo.h"

#define TIMEOUT_US (240 * USEC_PER_MSEC) /* one ping every 40 ms */

struct fixture {
	struct netns_fixture *net;
	struct context_fixture w;
	struct config config;
	struct arbiters *arbiters;
};

static int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);

	assert_non_null(f);
	assert_int_equal(netns_setup((void **)&f->net), 0);
	add_host_addresses(f->net);
	f->config.n_nodes = 2;
	f->config.nodes[0].votes = f->config.nodes[1].votes = 1;
	f->config.takeover = TAKEOVER_LEASE;
	f->config.timing.timeout_us = TIMEOUT_US;
	context_fixture_init(&f->w, &f->config);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	arbiters_free(f->arbiters);
	context_fixture_done(&f->w);
	netns_teardown((void **)&f->net);
	free(f);
	return 0;
}

#define ARBITER_TEST(what) TEST_WITH(what, struct fixture *f, setup, teardown)

static void start_arbiters(struct fixture *f, char **addresses)
{
	f->config.arbiters = addresses;
	assert_int_equal(arbiters_new(&f->w.host, f->net->net, &f->arbiters), 0);
}

static void run_for_ms(struct fixture *f, unsigned int ms)
{
	ha_time until = in_ms(ms);

	while (ha_time_before(clock_boottime(), until)) {
		net_dispatch(f->net->net, clock_boottime());
		arbiters_send_due_pings(f->arbiters, clock_boottime());
		assert_true(sd_event_run(f->w.host.event, 1000) >= 0);
	}
	capture_packets(f->net);
}

static struct arbiter_info get_arbiter_info(const struct fixture *f, size_t i)
{
	struct arbiter_info info = {0};

	assert_true(arbiters_get_info(f->arbiters, i, &info));
	return info;
}

static void await_state(struct fixture *f, size_t i, enum arbiter_state state)
{
	UNTIL (get_arbiter_info(f, i).state == state)
		run_for_ms(f, 10);
}

/*
 * Returns the number of replies queued for the core. Asserts that the replies are in the order of
 * their pings.
 */
static unsigned int drain_arbiter_events(struct fixture *f)
{
	struct pending_event item;
	ha_time last = HA_TIME_ZERO;
	unsigned int n = 0;

	for (; event_queue_pop(&f->w.queue, &item); n++) {
		assert_int_equal(item.event.type, CORE_EVENT_ARBITER);
		assert_true(ha_time_before(last, item.event.arbiter.asked));
		assert_true(ha_time_before(item.event.arbiter.asked, clock_boottime()));
		last = item.event.arbiter.asked;
	}
	return n;
}

ARBITER_TEST(state_follows_ping_replies)
{
	char *both[] = {"10.0.0.2", "fd00::2", NULL}, *one[] = {"fd00::2", NULL};
	uint64_t n_sent;

	start_arbiters(f, both);
	await_state(f, 0, ARBITER_REACHABLE);
	await_state(f, 1, ARBITER_REACHABLE);
	assert_true(drain_arbiter_events(f) > 0);
	n_sent = get_arbiter_info(f, 0).n_probes;
	run_for_ms(f, 200);
	assert_in_range(get_arbiter_info(f, 0).n_probes - n_sent, 0, 7);
	assert_int_equal(f->w.n_events, 0);
	/* One reachable arbiter is enough. */
	shell_there(f->net, "ip addr del 10.0.0.2/24 dev right");
	await_state(f, 0, ARBITER_UNREACHABLE);
	assert_int_equal(f->w.events[0].id, EVENT_ARBITER_UNREACHABLE);
	assert_string_equal(f->w.events[0].text, "10.0.0.2");
	(void)drain_arbiter_events(f);
	UNTIL (drain_arbiter_events(f) > 0)
		run_for_ms(f, 10);
	shell_there(f->net, "ip addr add 10.0.0.2/24 dev right");
	await_state(f, 0, ARBITER_REACHABLE);
	assert_int_equal(f->w.events[1].id, EVENT_ARBITER_REACHABLE);
	/* An arbiter that remains in a new configuration keeps its state. */
	f->config.arbiters = one;
	arbiters_reload(f->arbiters);
	assert_int_equal(get_arbiter_info(f, 0).state, ARBITER_REACHABLE);
	assert_false(arbiters_get_info(f->arbiters, 1, &(struct arbiter_info){.is_local = false}));
	/* With three nodes, quorum is decided by majority, and the pings affect only placement. */
	f->config.n_nodes = 3;
	arbiters_reload(f->arbiters);
	assert_int_equal(get_arbiter_info(f, 0).state, ARBITER_REACHABLE);
	assert_true(config_pings_arbiter(&f->config) && !config_has_arbiter(&f->config));
	f->config.arbiters = NULL;
	arbiters_reload(f->arbiters);
	assert_int_equal(arbiters_deadline(f->arbiters).us, HA_TIME_NEVER.us);
}

static void run_and_discard_events(struct fixture *f)
{
	run_for_ms(f, 10);
	(void)drain_arbiter_events(f);
}

/*
 * Like a rate-limiting router, the arbiter answers one ping in three. The reply rate is measured,
 * and lost pings are repeated early.
 */
ARBITER_TEST(packet_loss_is_measured_and_retried)
{
	char *v4[] = {"10.0.0.2", NULL}, *v6[] = {"fd00::2", NULL};
	uint64_t n_sent;
	ha_time begin;

	shell_there(f->net,
		    "nft 'table inet busy { chain input { type filter hook input priority 0;"
		    "icmp type echo-request numgen inc mod 3 != 0 drop;"
		    "icmpv6 type echo-request numgen inc mod 3 != 0 drop; }; }'");
	start_arbiters(f, v4);
	for (int i = 0; i < 2; i++) {
		await_state(f, 0, ARBITER_REACHABLE);
		UNTIL (get_arbiter_info(f, 0).percent < 40)
			run_and_discard_events(f);
		assert_in_range(get_arbiter_info(f, 0).percent, 10, 39);
		f->config.arbiters = v6;
		arbiters_reload(f->arbiters);
	}
	f->config.timing.timeout_us = USEC_PER_SEC;
	n_sent = get_arbiter_info(f, 0).n_probes;
	begin = clock_boottime();
	/* These 60 pings would take 10 s if lost pings were not repeated early. */
	while (get_arbiter_info(f, 0).n_probes < n_sent + 60)
		run_and_discard_events(f);
	assert_in_range(us_since(begin), 0, 9 * USEC_PER_SEC);
	f->config.timing.timeout_us = TIMEOUT_US;
	shell_there(f->net, "nft flush ruleset");
	for (int k = 0; k < 1000 && get_arbiter_info(f, 0).percent < 90; k++)
		run_and_discard_events(f);
	assert_in_range(get_arbiter_info(f, 0).percent, 90, 100);
}

/*
 * Returns the number of pings sent within `us` on a virtual clock, without reading replies. Pings
 * must be at least 40 ms apart (A20).
 */
static unsigned int count_pings(struct fixture *f, uint64_t us)
{
	ha_time now = clock_boottime(), end = ha_time_add(now, us), last = HA_TIME_ZERO;
	unsigned int n = 0;

	for (; ha_time_before(now, end); now = ha_time_add(now, USEC_PER_MSEC)) {
		uint64_t n_sent = get_arbiter_info(f, 0).n_probes;

		arbiters_send_due_pings(f->arbiters, now);
		if (get_arbiter_info(f, 0).n_probes == n_sent)
			continue;
		assert_true(ha_time_since(now, last) >= 40 * USEC_PER_MSEC);
		last = now;
		n++;
	}
	return n;
}

ARBITER_TEST(rate_is_bounded_for_every_timeout)
{
	static const unsigned int timeouts_ms[] = {30, 100, 240, 1000, 60000};
	char *addresses[] = {"10.0.0.2", NULL};
	unsigned int pings = 0;

	for (size_t i = 0; i < sizeof timeouts_ms / sizeof *timeouts_ms; i++) {
		f->arbiters = arbiters_free(f->arbiters);
		f->config.timing.timeout_us = TIMEOUT_US;
		start_arbiters(f, addresses);
		await_state(f, 0, ARBITER_REACHABLE);
		f->config.timing.timeout_us = timeouts_ms[i] * USEC_PER_MSEC;
		pings = count_pings(f, 2 * f->config.timing.timeout_us + USEC_PER_SEC);
	}
	assert_true(pings > 24); /* 13 regular pings, plus repeats within the rate limit */
}

/*
 * The arbiter stays reachable when the next hop changes its MAC address. The kernel is configured
 * never to revalidate the neighbour entry, so the daemon must trigger the revalidation (A21).
 */
ARBITER_TEST(next_hop_changes_its_hardware_address)
{
	static char *const addresses[] = {"10.0.0.2", "fd00::2", "10.9.0.1", "fd09::1"};

	shell("for v in 4 6; do cd /proc/sys/net/ipv$v/neigh/left &&"
	      "echo 3600 >delay_first_probe_time && echo 3600000 >base_reachable_time_ms; done &&"
	      "ip route add 10.9.0.0/24 via 10.0.0.2 && ip route add fd09::/64 via fd00::2");
	shell_there(f->net, "ip link set lo up && ip addr add 10.9.0.1/32 dev lo &&"
			    "ip addr add fd09::1/128 dev lo nodad");
	for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
		char *one[] = {addresses[i], NULL};
		uint64_t n_replies;

		start_arbiters(f, one);
		await_state(f, 0, ARBITER_REACHABLE);
		shell_there(f->net, "ip link set right address 02:00:00:00:01:%02zx", i);
		n_replies = get_arbiter_info(f, 0).n_replies;
		UNTIL (get_arbiter_info(f, 0).n_replies > n_replies + 5)
			run_and_discard_events(f);
		f->arbiters = arbiters_free(f->arbiters);
	}
}

ARBITER_TEST(resolving_keeps_static_neighbours)
{
	struct net_fip_config on_link = fip_config_for("10.0.0.2"),
			      unroutable = fip_config_for("10.9.0.1");

	shell("ip neigh replace 10.0.0.2 lladdr 02:00:00:00:00:77 nud permanent dev left");
	UNTIL (net_resolve_next_hop(f->net->net, &on_link) == 0)
		run_for(f->net, 10);
	run_for(f->net, 50);
	shell("ip neigh show 10.0.0.2 | grep -q '00:77 PERMANENT'");
	assert_int_equal(net_resolve_next_hop(f->net->net, &unroutable), -ENETUNREACH);
}

ARBITER_TEST(changed_mac_address_without_a_twin)
{
	const struct in_addr own = {htonl(0x0a070001)}, foreign = {htonl(0x0a090001)};
	char mac[MAC_TEXT_SIZE], again[MAC_TEXT_SIZE];

	(void)f;
	shell("ip addr add 10.7.0.1/24 dev left label left:1");
	assert_int_equal(net_find_twin(foreign, "", mac), -ENODEV);
	assert_int_equal(net_find_twin(own, "", mac), 0);
	assert_int_equal(net_find_twin(own, "02:00:00:00:00:77", again), 0);
	assert_string_equal(mac, again);
}

ARBITER_TEST(neighbour_answers_a_query)
{
	const struct in_addr used = {htonl(0x0a000002)}, unused = {htonl(0x0a00004d)};

	(void)f;
	assert_int_equal(net_query_neighbour("left", AF_INET, &used), 1);
	assert_int_equal(net_query_neighbour("left", AF_INET, &unused), 0);
	assert_int_equal(net_query_neighbour("absent", AF_INET, &used), -ENODEV);
}

/* Returns the most recent ICMP echo request in the packet trace. */
static struct echo last_echo_request(struct fixture *f)
{
	const struct netns_fixture *w = f->net;

	for (size_t i = w->trace_n; i-- > 0;) {
		const struct seen_packet *p = &w->trace[i];
		struct echo echo = {.cookie = 0};

		if (p->protocol != ETH_P_IP || p->data[9] != IPPROTO_ICMP || p->data[20] != 8)
			continue;
		for (int k = 0; k < 8; k++)
			echo.cookie = echo.cookie << 8 | p->data[36 + k];
		echo.sequence = (uint16_t)(p->data[26] << 8 | p->data[27]);
		echo.id = (uint16_t)(p->data[24] << 8 | p->data[25]);
		return echo;
	}
	fail_msg("no question was seen");
	return (struct echo){.cookie = 0};
}

/* Sends an echo reply as an attacker could. */
static void send_forged_reply(struct fixture *f, const char *from, const struct echo *echo)
{
	struct sockaddr_storage source = endpoint(from, 0);
	uint8_t packet[ECHO_SIZE];
	int s, sum;

	echo_build_request(echo, false, packet);
	packet[0] = 0; /* echo reply: the type drops by 8, so the checksum rises by 8 */
	sum = packet[2] + 8;
	packet[2] = (uint8_t)(sum & 0xff);
	packet[3] = (uint8_t)(packet[3] + (sum >> 8));
	enter_netns(f->net->there);
	s = socket(AF_INET, SOCK_RAW, IPPROTO_ICMP);
	enter_netns(f->net->here);
	assert_int_equal(bind(s, (struct sockaddr *)&source, sizeof source), 0);
	assert_true(send_datagram_to(s, "10.0.0.1", 0, packet, sizeof packet));
	close(s);
}

ARBITER_TEST(forged_replies_are_ignored)
{
	char *addresses[] = {"10.0.0.2", NULL};
	struct echo echo, guess;

	shell_there(f->net, "echo 1 >/proc/sys/net/ipv4/icmp_echo_ignore_all &&"
			    "ip addr add 10.0.0.3/24 dev right");
	start_arbiters(f, addresses);
	f->config.timing.timeout_us = 5 * USEC_PER_SEC; /* delays the next ping */
	run_for_ms(f, 100);
	echo = last_echo_request(f);
	guess = echo;
	guess.cookie ^= 1;
	send_forged_reply(f, "10.0.0.2", &guess);
	guess.cookie = 0;
	send_forged_reply(f, "10.0.0.2", &guess);
	send_forged_reply(f, "10.0.0.3", &echo);
	run_for_ms(f, 100);
	assert_int_equal(drain_arbiter_events(f), 0);
	send_forged_reply(f, "10.0.0.2", &echo);
	send_forged_reply(f, "10.0.0.2", &echo);
	UNTIL (get_arbiter_info(f, 0).n_replies > 0)
		run_for_ms(f, 10);
	run_for_ms(f, 50);
	assert_int_equal(get_arbiter_info(f, 0).n_replies, 1);
	assert_int_equal(drain_arbiter_events(f), 1);
}

/* A local address would reply during any network failure, so it cannot be an arbiter. */
ARBITER_TEST(local_address_is_no_arbiter)
{
	char *addresses[] = {"10.0.0.1", NULL};

	start_arbiters(f, addresses);
	await_state(f, 0, ARBITER_UNREACHABLE);
	assert_true(get_arbiter_info(f, 0).is_local);
	assert_int_equal(drain_arbiter_events(f), 0);
	assert_string_equal(f->w.events[0].text, "10.0.0.1 is an address of the node itself");
}

/*
 * `config check` pings the arbiters too, and recognizes local addresses even with ip_nonlocal_bind.
 */
ARBITER_TEST(config_check_pings_arbiters)
{
	static struct config_report report;
	char *addresses[] = {"10.0.0.1", "10.0.0.2", "10.0.0.3", "fd00::1", "fd00::2", NULL};

	shell("echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind &&"
	      "echo 1 >/proc/sys/net/ipv6/ip_nonlocal_bind");
	f->config.arbiters = addresses;
	config_ping_arbiters(&f->config, false, &report);
	assert_int_equal(report.n, 3);
	assert_has(report.problem[0].text, "10.0.0.1\" is an address of this machine");
	assert_has(report.problem[1].text, "10.0.0.3\" does not answer");
	assert_has(report.problem[2].text, "fd00::1\" is an address of this machine");
	/* If the arbiters are required, at least one of them must reply. */
	report.n = report.errors = 0;
	config_ping_arbiters(&f->config, true, &report);
	assert_int_equal(report.errors, 0);
	addresses[1] = addresses[4] = "10.0.0.3";
	config_ping_arbiters(&f->config, true, &report);
	assert_int_equal(report.errors, 1);
}
