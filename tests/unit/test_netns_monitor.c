/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: netns */
/*
 * Tests the network monitors in namespaces, with unreachable addresses, failing links, removed
 * floating IPs, and a network that drops all packets.
 */
#include "netns.h"

#include "tests/unit/monitor_fixture.h"

struct fixture {
	struct netns_fixture *net;
	struct monitor_fixture *w;
};

static int setup(void **state)
{
	struct fixture *p = calloc(1, sizeof *p);
	void *net = NULL, *w = NULL;

	assert_non_null(p);
	assert_int_equal(netns_setup(&net), 0);
	assert_int_equal(monitor_fixture_setup(&w), 0);
	p->net = net;
	p->w = w;
	add_host_addresses(p->net);
	*state = p;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *p = *state;
	void *net, *w;

	if (!p)
		return 0;
	net = p->net;
	w = p->w;
	free(p);
	assert_int_equal(monitor_fixture_teardown(&w), 0);
	return netns_teardown(&net);
}

static char *unconst(const char *text)
{
	return (char *)(uintptr_t)text;
}

/* ---- ping ---- */

TEST(ping_results, setup, teardown)
{
	struct fixture *p = *state;
	static char *v4[] = {NULL, NULL}, *v6[] = {NULL, NULL}, *one_of[] = {NULL, NULL, NULL},
		    *none[] = {NULL, NULL}, *nowhere[] = {NULL, NULL}, *bad[] = {NULL, NULL};
	char **lists[] = {v4, v6, one_of, none, nowhere, bad};

	v4[0] = unconst("10.0.0.2");
	v6[0] = unconst("fd00::2");
	one_of[0] = unconst("10.0.0.77");
	one_of[1] = unconst("fd00::2");
	none[0] = unconst("10.0.0.77");
	nowhere[0] = unconst("192.0.2.1");
	bad[0] = unconst("gateway");
	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
		struct monitor_config *m = add_monitor(p->w, MONITOR_PING);

		m->addresses = lists[i];
		if (i == 3)
			m->timeout_us = 500 * USEC_PER_MSEC;
	}
	enable_all_monitors(p->w);
	for (uint16_t i = 0; i < 3; i++) {
		p->w->read = 0;
		(void)await_status(p->w, i, MONITOR_NORMAL);
	}
	p->w->read = 0;
	expect_error(p->w, 3, "10.0.0.77: no answer within 500ms");
	p->w->read = 0;
	expect_error(p->w, 4, "192.0.2.1: network is unreachable");
	p->w->read = 0;
	expect_error(p->w, 5, "gateway: not a numeric address");
	/* An unanswered ping is a failure, not a timeout. */
	assert_int_equal(fetch_monitor_stats(p->w, 3).timeouts, 0);
	assert_true(fetch_monitor_stats(p->w, 3).failures >= 1);
}

TEST(ping_fails_and_recovers, setup, teardown)
{
	struct fixture *p = *state;
	static char *list[] = {NULL, NULL};
	struct monitor_config *m = add_monitor(p->w, MONITOR_PING);

	list[0] = unconst("10.0.0.2");
	m->addresses = list;
	m->timeout_us = 300 * USEC_PER_MSEC;
	enable_all_monitors(p->w);
	(void)await_status(p->w, 0, MONITOR_NORMAL);
	shell_there(p->net, "ip addr del 10.0.0.2/24 dev right");
	expect_error(p->w, 0, "10.0.0.2: no answer within 300ms");
	shell_there(p->net, "ip addr add 10.0.0.2/24 dev right");
	(void)await_status(p->w, 0, MONITOR_NORMAL);
}

/* Concurrent monitors accept neither each other's replies nor those meant for ping(8). */
TEST(concurrent_pings_are_not_confused, setup, teardown)
{
	struct fixture *p = *state;
	static char *good[] = {NULL, NULL}, *silent[] = {NULL, NULL};

	good[0] = unconst("10.0.0.2");
	silent[0] = unconst("10.0.0.88");
	for (uint16_t i = 0; i < 64; i++) {
		struct monitor_config *m = add_monitor(p->w, MONITOR_PING);

		m->addresses = i % 2 ? silent : good;
		m->timeout_us = i % 2 ? 300 * USEC_PER_MSEC : 20 * USEC_PER_SEC;
	}
	enable_all_monitors(p->w);
	shell("ping -q -c 5 -i 0.05 10.0.0.2 >/dev/null");
	for (uint16_t i = 0; i < 64; i++) {
		p->w->read = 0;
		assert_int_equal(await_result(p->w, i)->status,
				 i % 2 ? MONITOR_ERROR : MONITOR_NORMAL);
	}
	run_loop_for(p->w, 500000);
	for (size_t i = 0; i < p->w->n; i++)
		assert_int_equal(p->w->reports[i].status,
				 p->w->reports[i].monitor % 2 ? MONITOR_ERROR : MONITOR_NORMAL);
}

/* ---- link ---- */

TEST(link_state_changes, setup, teardown)
{
	struct fixture *p = *state;
	struct monitor_config *m = add_monitor(p->w, MONITOR_LINK);

	m->interface = unconst("left");
	m->interval_us = 3600 * USEC_PER_SEC; /* changes must be detected through netlink */
	m = add_monitor(p->w, MONITOR_LINK);
	m->interface = unconst("absent0");
	m = add_monitor(p->w, MONITOR_LINK);
	m->interface = unconst("a-name-that-is-too-long-for-it");
	enable_all_monitors(p->w);
	expect_healthy(p->w, 0);
	p->w->read = 0;
	expect_error(p->w, 1, "absent0: no such interface");
	p->w->read = 0;
	expect_error(p->w, 2, "a-name-that-is-too-long-for-it: no such interface");
	monitor_set_running(p->w->monitors, 1, false, false);
	monitor_set_running(p->w->monitors, 2, false, false);
	shell_there(p->net, "ip link set right down");
	assert_string_equal(await_status(p->w, 0, MONITOR_ERROR)->text, "left: no carrier");
	shell_there(p->net, "ip link set right up");
	(void)await_status(p->w, 0, MONITOR_NORMAL);
	shell("ip link set left down");
	do
		(void)await_status(p->w, 0, MONITOR_ERROR);
	while (strcmp(p->w->reports[p->w->read - 1].text, "left: the interface is down") != 0);
	shell("ip link set left up");
	(void)await_status(p->w, 0, MONITOR_NORMAL);
	shell("ip link del left");
	do
		(void)await_status(p->w, 0, MONITOR_ERROR);
	while (strcmp(p->w->reports[p->w->read - 1].text, "left: no such interface") != 0);
}

/* ---- floating IP ---- */

static void add_fip(struct fixture *p, const char *ip, const char *interface, bool check_link)
{
	static struct net_fip_config fips[8];
	struct config *config = p->w->config;
	struct net_fip_config *fip = &fips[config->n_resources];
	struct monitor_config *m = add_monitor(p->w, MONITOR_FIP);

	*fip = fip_config_for(ip);
	(void)snprintf(fip->interface, sizeof fip->interface, "%s", interface);
	config->resources[config->n_resources].fip = fip;
	m->resource = config->n_resources++;
	m->check_link = check_link;
}

TEST(floating_ip_presence_and_link, setup, teardown)
{
	struct fixture *p = *state;

	add_fip(p, "10.0.0.50", "left", true);
	add_fip(p, "fd00::50", "", false);
	add_fip(p, "10.0.0.51", "", true);
	add_fip(p, "10.0.0.1", "lo", true); /* assigned, but on another interface */
	add_fip(p, "10.0.0.1", "absent0", true);
	p->w->config->monitors[0].interval_us = 3600 * USEC_PER_SEC;
	shell("ip addr add 10.0.0.50/24 dev left && ip addr add fd00::50/64 dev left nodad");
	enable_all_monitors(p->w);
	expect_healthy(p->w, 0);
	p->w->read = 0;
	expect_healthy(p->w, 1);
	p->w->read = 0;
	expect_error(p->w, 2, "10.0.0.51 is not on any interface");
	p->w->read = 0;
	expect_error(p->w, 3, "10.0.0.1 is not on lo");
	p->w->read = 0;
	expect_error(p->w, 4, "10.0.0.1: no interface absent0");
	for (uint16_t i = 2; i < 5; i++)
		monitor_set_running(p->w->monitors, i, false, false);
	/* The removal of the address is detected immediately. */
	shell("ip addr del 10.0.0.50/24 dev left");
	p->w->read = p->w->n;
	expect_error(p->w, 0, "10.0.0.50 is not on left");
	shell("ip addr add 10.0.0.50/24 dev left");
	(void)await_status(p->w, 0, MONITOR_NORMAL);
	/* When the link goes down, only the monitor with check_link fails. */
	shell_there(p->net, "ip link set right down");
	assert_string_equal(await_status(p->w, 0, MONITOR_ERROR)->text,
			    "10.0.0.50 on left: no carrier");
	run_loop_for(p->w, 300000);
	for (size_t i = 0; i < p->w->n; i++)
		if (p->w->reports[i].monitor == 1)
			assert_int_equal(p->w->reports[i].status, MONITOR_NORMAL);
}

/* ---- servers behind a network that drops packets ---- */

TEST(tcp_and_http_time_out_on_packet_loss, setup, teardown)
{
	struct fixture *p = *state;
	struct monitor_config *m = add_monitor(p->w, MONITOR_TCP);
	struct monitor_stats stats;

	/* No host has this MAC address, so all packets to it are lost. */
	shell("ip neigh add 10.0.0.99 lladdr 02:00:00:00:00:99 dev left nud permanent");
	m->address = unconst("10.0.0.99");
	m->port = 80;
	m->timeout_us = 400 * USEC_PER_MSEC;
	m = add_monitor(p->w, MONITOR_HTTP);
	m->url = unconst("http://10.0.0.99:81/x");
	m->timeout_us = 400 * USEC_PER_MSEC;
	m = add_monitor(p->w, MONITOR_TCP);
	m->address = unconst("fd00::2");
	m->port = 80;
	enable_all_monitors(p->w);
	expect_error(p->w, 0, "10.0.0.99:80: no answer within 400ms");
	p->w->read = 0;
	expect_error(p->w, 1, "10.0.0.99:81: no answer within 400ms");
	p->w->read = 0;
	expect_error(p->w, 2, "[fd00::2]:80: connection refused");
	stats = fetch_monitor_stats(p->w, 0);
	assert_true(stats.timeouts >= 1 && stats.timeouts == stats.failures);
	assert_true(stats.min_us >= 400 * USEC_PER_MSEC);
}

int main(void)
{
	if (!netns_allowed())
		return 77;
	return tests_run(NULL, NULL);
}
