/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Whether another host has an address (net_fip_ask()), against the real kernel. The other host has a `struct net` of its own where two ask at once. */
#include "tests/unit/fip_world.h"

#include "include/resource.h"

#define WAIT_US (300 * USEC_PER_MSEC)

static int try_ask(struct net *net, const struct net_fip_config *config, bool claim)
{
	const struct net_question question = {.claim = claim, .wait_us = WAIT_US};

	return net_fip_ask(net, 5, config, &question, clock_boot());
}

static void ask(struct world *w, const char *ip, bool claim)
{
	assert_int_equal(try_ask(w->net, FIP(ip), claim), 0);
}

static void expect(struct world *w, enum net_asked asked, const char *text)
{
	const struct net_event *e = await(w, 5, NET_EVENT_ASKED, 0);

	assert_string_equal(e->text, text);
	assert_int_equal(e->asked, asked);
	run_for(w, 10);
	assert_int_equal(w->log_n, 1);
	w->log_n = 0;
	assert_no_timer(w);
}

static unsigned int count_questions(const struct world *w, const char *ip, bool claim)
{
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
FAMILY_TEST(nobody)
{
	run_for(w, 50);
	for (int claim = 0; claim < 2; claim++) {
		ha_time begin = clock_boot();

		w->trace_n = 0;
		ask(w, ip, claim);
		expect(w, NET_ASKED_NOBODY, "");
		assert_true(us_since(begin) >= WAIT_US);
		assert_int_equal(count_questions(w, ip, claim), claim ? 3 : 1);
		assert_int_equal(count_questions(w, ip, !claim), 0);
	}
	assert_false(on_left(ip));
}

FIP_TEST(somebody)
{
	run_for(w, 50);
	for (int i = 0; i < 4; i++) {
		ask(w, i / 2 ? "fd00::2" : "10.0.0.2", i % 2);
		expect(w, NET_ASKED_ANSWERED, RIGHT_MAC);
	}
}

/* An interface without any address of its own: many have only the floating IP. */
BARE_TEST(no_own_address)
{
	give_there(w, "10.0.0.2");
	assert_int_equal(try_ask(w->net, FIP("10.0.0.2", .interface = "left"), false), 0);
	expect(w, NET_ASKED_ANSWERED, RIGHT_MAC);
	assert_int_equal(try_ask(w->net, FIP("10.0.0.3", .interface = "left"), false), 0);
	expect(w, NET_ASKED_NOBODY, "");
}

/* Two hosts ask at once. Only who claims it is told of by the other. */
static void check_two(struct world *w, const char *ip, bool here, bool there)
{
	struct net_event e = {.type = NET_EVENT_STARTED};
	struct net *other;

	enter(w->there);
	assert_int_equal(net_new(&other), 0);
	assert_int_equal(try_ask(other, FIP(ip), there), 0);
	enter(w->here);
	ask(w, ip, here);
	UNTIL (net_next_event(other, &e) > 0 && e.type == NET_EVENT_ASKED) {
		turn(w, in_ms(5));
		net_dispatch(other, clock_boot());
	}
	assert_int_equal(e.asked, here ? NET_ASKED_CLAIMED : NET_ASKED_NOBODY);
	assert_string_equal(e.text, here ? LEFT_MAC : "");
	expect(w, there ? NET_ASKED_CLAIMED : NET_ASKED_NOBODY, there ? RIGHT_MAC : "");
	net_free(other);
}

FIP_TEST(two)
{
	run_for(w, 50);
	for (int i = 0; i < 8; i++)
		check_two(w, i / 4 ? V6 : V4, i & 1, i & 2);
}

/* The link is away for a moment while it is asked. A slow kernel may tell that in two messages:
 * then there is no link, and it happens again. */
static void flicker(struct world *w)
{
	const struct net_event *e;

	for (int i = 0; i < 20; i++) {
		UNTIL (net_has_link(w->net, "left"))
			run_for(w, 10);
		run_for(w, 50);
		w->log_n = 0;
		ask(w, V4, true);
		shell_there(w, "ip link set right down && ip link set right up");
		e = await(w, 5, NET_EVENT_ASKED, 0);
		if (strcmp(e->text, "10.0.0.99: there is no link on left") != 0)
			return;
	}
}

/* A question that nobody could hear, or whose answer may be lost, shows nothing. */
BARE_TEST(unconfirmed)
{
	const struct net_event *e;

	ask(w, V4, true);
	expect(w, NET_ASKED_UNCONFIRMED, "10.0.0.99: no active interface is in its subnet");
	give_addresses(w);
	run_for(w, 50);
	ask(w, V4, true);
	run_for(w, 30);
	set_cable(w, false);
	e = await(w, 5, NET_EVENT_ASKED, 0);
	assert_int_equal(e->asked, NET_ASKED_UNCONFIRMED);
	/* the next probe may fail before the kernel has told of the link */
	assert_true(!strcmp(e->text, "10.0.0.99: there is no link on left") ||
		    !strcmp(e->text, "10.0.0.99: the question could not be sent on left"));
	UNTIL (!net_has_link(w->net, "left"))
		run_for(w, 10);
	w->log_n = 0;
	ask(w, V4, false);
	expect(w, NET_ASKED_UNCONFIRMED, "10.0.0.99: there is no link on left");
	set_cable(w, true);
	flicker(w);
	expect(w, NET_ASKED_UNCONFIRMED, "10.0.0.99: the link has changed on left");
	add_interface("none");
	shell("ip link set none arp off && ip addr add 10.9.0.1/24 dev none");
	run_for(w, 50);
	ask(w, "10.9.0.99", false);
	expect(w, NET_ASKED_UNCONFIRMED, "10.9.0.99: nobody can be asked on none");
}

/* What is held here is asked for as well. Its rival is no conflict then: the core knows of it. When
 * that one has let go, clients are told at once where the address is. */
FAMILY_TEST(held)
{
	unsigned int before;

	run_for(w, 50);
	start(w, 5, FIP(ip));
	await_announcement(w, ip, false, 4); /* the last by itself */
	take_events(w);
	w->log_n = 0;
	ask(w, ip, false);
	assert_int_equal(await(w, 5, NET_EVENT_ASKED, 0)->asked, NET_ASKED_NOBODY);
	give_there(w, ip);
	ask(w, ip, false);
	assert_int_equal(await(w, 5, NET_EVENT_ASKED, 1)->asked, NET_ASKED_ANSWERED);
	assert_string_equal(find_event(w, 5, NET_EVENT_ASKED, 1)->text, RIGHT_MAC);
	before = count_announcements(w, ip);
	run_for(w, 1000);
	assert_int_equal(count_announcements(w, ip), before + (w->log_n > 2)); /* one defence */
	before = count_announcements(w, ip);
	take_there(w, ip);
	await_announcement(w, ip, false, before);
	run_for(w, 500);
	assert_int_equal(count_announcements(w, ip), before + 1);
	net_announce(w->net, clock_boot());
	await_announcement(w, ip, false, before + 5);
	stop(w, 5);
}

/* A start or stop has an end for it, also if its answer waits to be taken. */
FIP_TEST(ended)
{
	run_for(w, 50);
	ask(w, V4, true);
	assert_int_equal(try_ask(w->net, FIP(V4), true), -EALREADY);
	stop(w, 5);
	expect(w, NET_ASKED_UNCONFIRMED, "");
	ask(w, V4, true);
	start(w, 5, FIP(V4));
	await(w, 5, NET_EVENT_STARTED, 0);
	assert_int_equal(await(w, 5, NET_EVENT_ASKED, 0)->asked, NET_ASKED_UNCONFIRMED);
	assert_true(on_left(V4));
	stop(w, 5);
}

/* ---- a whole group ---- */

static struct core_event told;
static unsigned int n_told;

static void post(const struct core_event *event, void *)
{
	assert_int_equal(event->type, CORE_EVENT_ASKED);
	n_told++;
	told = *event;
	told.asked.text = text_of("%s", event->asked.text);
}

static void changed(bool, void *)
{
}

/* Returns the one result. */
static uint8_t ask_group(struct world *w, struct resources *resources, uint32_t operation)
{
	const struct core_action action = {
		.type = CORE_ACTION_ASK,
		.ask = {.operation = operation, .group = 0, .wait_us = WAIT_US}};

	n_told = 0;
	resources_ask(resources, &action);
	UNTIL (n_told > 0) {
		(void)readable(net_fd(w->net), 10);
		net_dispatch(w->net, clock_boot());
		resources_dispatch(resources);
	}
	assert_int_equal(n_told, 1);
	assert_int_equal(told.asked.operation, operation);
	return told.asked.result;
}

/* The worst answer of its addresses is that of the group, and that of other groups is none. */
FIP_TEST(group)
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
	struct resource_host host = {
		.types = (const struct resource_type *const[]){resource_types[0], NULL},
		.net = w->net,
		.post = post,
		.network_changed = changed};

	run_for(w, 50);
	assert_int_equal(config_load_text("test", text, &config, &report), 0);
	assert_string_equal(resource_types[0]->name, "fip");
	host.config = config;
	assert_int_equal(resources_new(&host, "/tmp", &resources), 0);
	assert_int_equal(ask_group(w, resources, 7), ASKED_NOBODY);
	give_there(w, V6);
	assert_int_equal(ask_group(w, resources, 8), ASKED_ANSWERED);
	assert_string_equal(told.asked.text, RIGHT_MAC);
	shell("ip addr del 10.0.0.1/24 dev left");
	assert_int_equal(ask_group(w, resources, 9), ASKED_ANSWERED); /* that is certain */
	take_there(w, V6);
	assert_int_equal(ask_group(w, resources, 10), ASKED_UNCONFIRMED);
	resources_free(resources);
	config_free(config);
}
