/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_FIP_FIXTURE_H
#define HF_TESTS_UNIT_FIP_FIXTURE_H

/*
 * Helpers that test the floating IPs of include/net.h against the real kernel, in the namespaces of
 * tests/unit/netns.h. Requires root.
 */

#include "tests/unit/netns.h"

/*
 * FIP(V4, .check_ms = 100) yields a configuration that is valid until the end of the enclosing
 * block.
 */
#define FIP(ip, ...) with_address(&(struct net_fip_config){__VA_ARGS__}, ip)

static inline struct net_fip_config *with_address(struct net_fip_config *config, const char *ip)
{
	config->family = fip_config_for(ip).family;
	config->address = fip_config_for(ip).address;
	return config;
}

static inline int setup_with_addresses(void **state)
{
	netns_setup(state);
	add_host_addresses(*state);
	return 0;
}

/* In a FIP_TEST each host has one address of each family. In a BARE_TEST neither host has any. */
#define FIP_TEST(what) \
	TEST_WITH(what, struct netns_fixture *w, setup_with_addresses, netns_teardown)
#define BARE_TEST(what) TEST_WITH(what, struct netns_fixture *w, netns_setup, netns_teardown)

/* ---- operations of the daemon ---- */

/*
 * Starts a floating IP as if the cluster had confirmed that no other node has the address. The
 * address is not added until add_started_fips() runs.
 */
static inline int try_start_fip(struct netns_fixture *w, uint16_t fip,
				const struct net_fip_config *config)
{
	return net_fip_start(w->net, fip, config, true, clock_boottime());
}

static inline void start_fip(struct netns_fixture *w, uint16_t fip,
			     const struct net_fip_config *config)
{
	assert_int_equal(try_start_fip(w, fip, config), 0);
	add_started_fips(w);
}

/*
 * Starts a floating IP without a confirmation that no other node has it, so the network is probed
 * for a duplicate first.
 */
static inline void start_fip_with_probe(struct netns_fixture *w, uint16_t fip,
					const struct net_fip_config *config)
{
	assert_int_equal(net_fip_start(w->net, fip, config, false, clock_boottime()), 0);
	add_started_fips(w);
}

static inline void stop_fip(struct netns_fixture *w, uint16_t fip)
{
	assert_int_equal(net_fip_stop(w->net, fip), 0);
}

/*
 * Checks which interface is chosen for a floating IP. If an error is expected, `text` is the error
 * message. Otherwise `text` is the current name of the interface that was created as `left`.
 */
static inline void check_fip_interface(struct netns_fixture *w, const struct net_fip_config *config,
				       int error, const char *text)
{
	struct net_fip_location place;

	assert_int_equal(net_fip_locate(w->net, config, &place), error);
	assert_string_equal(error ? place.text : place.interface, text);
	if (!error)
		assert_int_equal(place.link, if_nametoindex("left"));
}

static inline void assert_no_timer(const struct netns_fixture *w)
{
	assert_int_equal(net_deadline(w->net).us, HA_TIME_NEVER.us);
}

#define PROBE_WAIT_US (300 * USEC_PER_MSEC)

static inline int try_probe_fip(struct net *net, uint16_t fip, const struct net_fip_config *config,
				bool claim)
{
	const struct net_query probe = {.claim = claim, .wait_us = PROBE_WAIT_US};

	return net_fip_start_query(net, fip, config, &probe, clock_boottime());
}

/* ---- network setup ---- */

static inline bool has_both_fips(const char *interface)
{
	return interface_has_address(interface, with_prefix_length(V4)) &&
	       interface_has_address(interface, with_prefix_length(V6));
}

/* Adds an interface that is up and has carrier. */
static inline void add_interface(const char *name)
{
	shell("ip link add %s type veth peer name %s-far", name, name);
	shell("ip link set %s up && ip link set %s-far up", name, name);
}

static inline void remove_remote_address(struct netns_fixture *w, const char *ip)
{
	shell_there(w, "ip addr del %s dev right", with_prefix_length(ip));
}

#endif
