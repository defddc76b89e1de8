/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_FIP_WORLD_H
#define HF_TESTS_FIP_WORLD_H

/* Floating IPs of include/net.h against the real kernel, in the namespaces of netns.h. Root. */

#include "tests/unit/netns.h"

/* FIP(V4, .check_ms = 100): a configuration that lasts until the end of its block. */
#define FIP(ip, ...) with_address(&(struct net_fip_config){__VA_ARGS__}, ip)

static inline struct net_fip_config *with_address(struct net_fip_config *config, const char *ip)
{
	config->family = config_of(ip).family;
	config->address = config_of(ip).address;
	return config;
}

static inline int setup_with_addresses(void **state)
{
	world_setup(state);
	give_addresses(*state);
	return 0;
}

/* Each host has an address of each family; in a BARE_TEST none. */
#define FIP_TEST(what)	TEST_WITH(what, struct world *w, setup_with_addresses, world_teardown)
#define BARE_TEST(what) TEST_WITH(what, struct world *w, world_setup, world_teardown)

/* ---- what the agent does ---- */

/* With a proof that nobody else has the address, which is added only by add_started(). */
static inline int try_start(struct world *w, uint16_t fip, const struct net_fip_config *config)
{
	return net_fip_start(w->net, fip, config, true, clock_boot());
}

static inline void start(struct world *w, uint16_t fip, const struct net_fip_config *config)
{
	assert_int_equal(try_start(w, fip, config), 0);
	add_started(w);
}

/* Without a proof: the network is asked first. */
static inline void start_unproven(struct world *w, uint16_t fip,
				  const struct net_fip_config *config)
{
	assert_int_equal(net_fip_start(w->net, fip, config, false, clock_boot()), 0);
	add_started(w);
}

static inline void stop(struct world *w, uint16_t fip)
{
	assert_int_equal(net_fip_stop(w->net, fip), 0);
}

/* `text`: why the address has no place, or what its place, `left`, is called. */
static inline void check_place(struct world *w, const struct net_fip_config *config, int error,
			       const char *text)
{
	struct net_place place;

	assert_int_equal(net_fip_place(w->net, config, &place), error);
	assert_string_equal(error ? place.text : place.interface, text);
	if (!error)
		assert_int_equal(place.link, if_nametoindex("left"));
}

static inline void assert_no_timer(const struct world *w)
{
	assert_int_equal(net_deadline(w->net).us, HA_TIME_NEVER.us);
}

#define ASK_US (300 * USEC_PER_MSEC)

static inline int try_ask(struct net *net, uint16_t fip, const struct net_fip_config *config,
			  bool claim)
{
	const struct net_question question = {.claim = claim, .wait_us = ASK_US};

	return net_fip_ask(net, fip, config, &question, clock_boot());
}

/* ---- the network ---- */

static inline bool both_on(const char *interface)
{
	return is_there(interface, cidr_of(V4)) && is_there(interface, cidr_of(V6));
}

/* An interface that is up and has a link. */
static inline void add_interface(const char *name)
{
	shell("ip link add %s type veth peer name %s-far", name, name);
	shell("ip link set %s up && ip link set %s-far up", name, name);
}

static inline void take_there(struct world *w, const char *ip)
{
	shell_there(w, "ip addr del %s dev right", cidr_of(ip));
}

#endif
