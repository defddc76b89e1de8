/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether another host has an address (net_fip_ask()), against the real kernel. Root; see
 * tests/unit/netns.h. The other host has a `struct net` of its own where two ask at once. */
#include "tests/unit/netns.h"

#include "include/resource.h"

#define WAIT_US	    (300 * USEC_PER_MSEC)
#define QUESTION(c) ((struct net_question){.claim = (c), .wait_us = WAIT_US})

static void ask(struct world *w, const char *ip, bool claim)
{
	struct net_fip_config config = config_of(ip);

	assert_int_equal(net_fip_ask(w->net, 5, &config, &QUESTION(claim), clock_boot()), 0);
}

static void expect(struct world *w, enum net_asked asked, const char *text)
{
	const struct net_event *e = await(w, 5, NET_EVENT_ASKED, 0);

	assert_string_equal(e->text, text);
	assert_int_equal(e->asked, asked);
	run_for(w, 10);
	assert_int_equal(w->log_n, 1);
	w->log_n = 0;
	assert_int_equal(net_deadline(w->net).us, HA_TIME_NEVER.us);
}

static unsigned int count_questions(const struct world *w, const char *ip, bool claim)
{
	const uint8_t left_mac[6] = {2, 0, 0, 0, 0, 1};
	const struct net_ip target = ip_of(ip);
	unsigned int n = 0;

	for (size_t i = 0; i < w->trace_n; i++) {
		const struct seen_packet *p = &w->trace[i];
		uint8_t want[PACKET_ARP_SIZE];

		packet_build_arp(want, claim ? PACKET_ARP_PROBE : PACKET_ARP_QUESTION, &target,
				 left_mac);
		if (target.family == AF_INET)
			n += p->size >= sizeof(want) && !memcmp(p->data, want, sizeof(want));
		else /* a solicitation; from :: if it is a claim */
			n += p->protocol == ETH_P_IPV6 && p->data[40] == 135 &&
			     !memcmp(p->data + 48, target.bytes, 16) && (p->data[8] == 0) == claim;
	}
	return n;
}

/* One question, or three probes with as much time for the last one as for the others. */
TEST(nobody, world_setup, world_teardown)
{
	static const char *const ips[] = {"10.0.0.99", "fd00::99"};
	struct world *w = *state;

	give_addresses(w);
	run_for(w, 50);
	for (int i = 0; i < 4; i++) {
		ha_time begin = clock_boot();

		w->trace_n = 0;
		ask(w, ips[i / 2], i % 2);
		expect(w, NET_ASKED_NOBODY, "");
		assert_true(ha_time_since(clock_boot(), begin) >= WAIT_US);
		assert_int_equal(count_questions(w, ips[i / 2], i % 2), i % 2 ? 3 : 1);
		assert_int_equal(count_questions(w, ips[i / 2], !(i % 2)), 0);
	}
	assert_false(is_there("left", "10.0.0.99/24") || is_there("left", "fd00::99/64"));
}

TEST(somebody, world_setup, world_teardown)
{
	struct world *w = *state;

	give_addresses(w);
	run_for(w, 50);
	for (int i = 0; i < 4; i++) {
		ask(w, i / 2 ? "fd00::2" : "10.0.0.2", i % 2);
		expect(w, NET_ASKED_ANSWERED, RIGHT_MAC);
	}
}

/* An interface without any address of its own: many have only the floating IP. */
TEST(no_own_address, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.0.2");

	strcpy(config.interface, "left");
	shell_there(w, "ip addr add 10.0.0.2/24 dev right");
	assert_int_equal(net_fip_ask(w->net, 5, &config, &QUESTION(false), clock_boot()), 0);
	expect(w, NET_ASKED_ANSWERED, RIGHT_MAC);
	assert_int_equal(inet_pton(AF_INET, "10.0.0.3", &config.address), 1);
	assert_int_equal(net_fip_ask(w->net, 5, &config, &QUESTION(false), clock_boot()), 0);
	expect(w, NET_ASKED_NOBODY, "");
}

/* Two hosts ask at once. Only who claims it is told of by the other. */
static void check_two(struct world *w, const char *ip, bool here, bool there)
{
	struct net_fip_config config = config_of(ip);
	ha_time until = ha_time_add(clock_boot(), PATIENCE_MS * USEC_PER_MSEC);
	struct net_event e = {.type = NET_EVENT_STARTED};
	struct net *other;

	enter(w->there);
	assert_int_equal(net_new(&other), 0);
	assert_int_equal(net_fip_ask(other, 5, &config, &QUESTION(there), clock_boot()), 0);
	enter(w->here);
	ask(w, ip, here);
	while (e.type != NET_EVENT_ASKED && ha_time_before(clock_boot(), until)) {
		turn(w, ha_time_add(clock_boot(), 5 * USEC_PER_MSEC));
		net_dispatch(other, clock_boot());
		while (e.type != NET_EVENT_ASKED && net_next_event(other, &e) > 0)
			;
	}
	assert_int_equal(e.asked, here ? NET_ASKED_CLAIMED : NET_ASKED_NOBODY);
	assert_string_equal(e.text, here ? LEFT_MAC : "");
	expect(w, there ? NET_ASKED_CLAIMED : NET_ASKED_NOBODY, there ? RIGHT_MAC : "");
	net_free(other);
}

TEST(two, world_setup, world_teardown)
{
	struct world *w = *state;

	give_addresses(w);
	run_for(w, 50);
	for (int i = 0; i < 8; i++)
		check_two(w, i / 4 ? "fd00::99" : "10.0.0.99", i & 1, i & 2);
}

/* A question that nobody could hear, or whose answer may be lost, shows nothing. */
/* The link is away for a moment while it is asked. A slow kernel may tell that in two messages:
 * then there is no link, and it happens again. */
static void flicker(struct world *w)
{
	const struct net_event *e;

	for (int i = 0; i < 20; i++) {
		while (!net_has_link(w->net, "left"))
			run_for(w, 10);
		run_for(w, 50);
		w->log_n = 0;
		ask(w, "10.0.0.99", true);
		shell_there(w, "ip link set right down && ip link set right up");
		e = await(w, 5, NET_EVENT_ASKED, 0);
		if (strcmp(e->text, "10.0.0.99: there is no link on left") != 0)
			return;
	}
}

TEST(unconfirmed, world_setup, world_teardown)
{
	struct world *w = *state;
	const struct net_event *e;

	ask(w, "10.0.0.99", true);
	expect(w, NET_ASKED_UNCONFIRMED, "10.0.0.99: no active interface is in its subnet");
	give_addresses(w);
	run_for(w, 50);
	ask(w, "10.0.0.99", true);
	run_for(w, 30);
	shell_there(w, "ip link set right down");
	e = await(w, 5, NET_EVENT_ASKED, 0);
	assert_int_equal(e->asked, NET_ASKED_UNCONFIRMED);
	/* the next probe may fail before the kernel has told of the link */
	assert_true(!strcmp(e->text, "10.0.0.99: there is no link on left") ||
		    !strcmp(e->text, "10.0.0.99: the question could not be sent on left"));
	while (net_has_link(w->net, "left"))
		run_for(w, 10);
	w->log_n = 0;
	ask(w, "10.0.0.99", false);
	expect(w, NET_ASKED_UNCONFIRMED, "10.0.0.99: there is no link on left");
	shell_there(w, "ip link set right up");
	flicker(w);
	expect(w, NET_ASKED_UNCONFIRMED, "10.0.0.99: the link has changed on left");
	shell("ip link add none type veth peer name none2 && ip link set none2 up &&"
	      "ip link set none arp off up &&"
	      "ip addr add 10.9.0.1/24 dev none");
	run_for(w, 50);
	ask(w, "10.9.0.99", false);
	expect(w, NET_ASKED_UNCONFIRMED, "10.9.0.99: nobody can be asked on none");
}

/* What is held here is asked for as well. Its rival is no conflict then: the core knows of it. When
 * that one has let go, clients are told at once where the address is. */
static void check_held(struct world *w, const char *ip, const char *cidr)
{
	struct net_fip_config config = config_of(ip);
	unsigned int before;

	assert_int_equal(net_fip_start(w->net, 5, &config, true, clock_boot()), 0);
	await_announcement(w, ip, false, 4); /* the last by itself */
	w->log_n = 0;
	ask(w, ip, false);
	assert_int_equal(await(w, 5, NET_EVENT_ASKED, 0)->asked, NET_ASKED_NOBODY);
	give_there(w, cidr);
	ask(w, ip, false);
	assert_int_equal(await(w, 5, NET_EVENT_ASKED, 1)->asked, NET_ASKED_ANSWERED);
	assert_string_equal(find_event(w, 5, NET_EVENT_ASKED, 1)->text, RIGHT_MAC);
	before = count_announcements(w, ip);
	run_for(w, 1000);
	assert_int_equal(count_announcements(w, ip), before + (w->log_n > 2)); /* one defence */
	before = count_announcements(w, ip);
	shell_there(w, "ip addr del %s dev right", cidr);
	await_announcement(w, ip, false, before);
	run_for(w, 500);
	assert_int_equal(count_announcements(w, ip), before + 1);
	net_announce(w->net, clock_boot());
	await_announcement(w, ip, false, before + 5);
	assert_int_equal(net_fip_stop(w->net, 5), 0);
	w->log_n = 0;
}

TEST(held, world_setup, world_teardown)
{
	struct world *w = *state;

	give_addresses(w);
	run_for(w, 50);
	check_held(w, "10.0.0.99", "10.0.0.99/24");
	check_held(w, "fd00::99", "fd00::99/64");
}

/* A start or stop has an end for it, also if its answer waits to be taken. */
TEST(ended, world_setup, world_teardown)
{
	struct world *w = *state;
	struct net_fip_config config = config_of("10.0.0.99");

	give_addresses(w);
	run_for(w, 50);
	ask(w, "10.0.0.99", true);
	assert_int_equal(net_fip_ask(w->net, 5, &config, &QUESTION(true), clock_boot()), -EALREADY);
	assert_int_equal(net_fip_stop(w->net, 5), 0);
	expect(w, NET_ASKED_UNCONFIRMED, "");
	ask(w, "10.0.0.99", true);
	assert_int_equal(net_fip_start(w->net, 5, &config, true, clock_boot()), 0);
	await(w, 5, NET_EVENT_STARTED, 0);
	assert_int_equal(await(w, 5, NET_EVENT_ASKED, 0)->asked, NET_ASKED_UNCONFIRMED);
	assert_true(is_there("left", "10.0.0.99/24"));
	assert_int_equal(net_fip_stop(w->net, 5), 0);
}

/* ---- a whole group ---- */

static struct {
	unsigned int n;
	uint32_t operation;
	uint8_t result;
	char text[NET_TEXT_SIZE];
} told;

static void post(const struct core_event *event, void *userdata)
{
	(void)userdata;
	assert_int_equal(event->type, CORE_EVENT_ASKED);
	told.n++;
	told.operation = event->asked.operation;
	told.result = event->asked.result;
	(void)snprintf(told.text, sizeof told.text, "%s", event->asked.text);
}

static void ask_group(struct world *w, struct resources *resources, uint32_t operation)
{
	const struct core_action action = {
		.type = CORE_ACTION_ASK,
		.ask = {.operation = operation, .group = 0, .wait_us = WAIT_US}};

	told.n = 0;
	resources_ask(resources, &action);
	for (int i = 0; i < 1000 && told.n == 0; i++) {
		(void)poll(&(struct pollfd){.fd = net_fd(w->net), .events = POLLIN}, 1, 10);
		net_dispatch(w->net, clock_boot());
		resources_dispatch(resources);
	}
	assert_int_equal(told.n, 1);
	assert_int_equal(told.operation, operation);
}

static void changed(bool addresses, void *userdata)
{
	(void)addresses;
	(void)userdata;
}

/* The worst answer of its addresses is that of the group, and that of other groups is none. */
TEST(group, world_setup, world_teardown)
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
	struct world *w = *state;
	struct config_report report;
	struct config *config = NULL;
	struct resources *resources = NULL;
	struct resource_host host = {
		.types = (const struct resource_type *const[]){resource_types[0], NULL},
		.net = w->net,
		.post = post,
		.network_changed = changed};

	give_addresses(w);
	run_for(w, 50);
	assert_int_equal(config_load_text("test", text, &config, &report), 0);
	assert_string_equal(resource_types[0]->name, "fip");
	host.config = config;
	assert_int_equal(resources_new(&host, "/tmp", &resources), 0);
	ask_group(w, resources, 7);
	assert_int_equal(told.result, ASKED_NOBODY);
	give_there(w, "fd00::99/64");
	ask_group(w, resources, 8);
	assert_int_equal(told.result, ASKED_ANSWERED);
	assert_string_equal(told.text, RIGHT_MAC);
	shell("ip addr del 10.0.0.1/24 dev left");
	ask_group(w, resources, 9);
	assert_int_equal(told.result, ASKED_ANSWERED); /* that is certain */
	shell_there(w, "ip addr del fd00::99/64 dev right");
	ask_group(w, resources, 10);
	assert_int_equal(told.result, ASKED_UNCONFIRMED);
	resources_free(resources);
	config_free(config);
}
