/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_NETWORK_H
#define HF_TEST_STORY_NETWORK_H

/*
 * Fixture: the floating IPs of include/net.h on the real kernel. network.words defines the scenario
 * steps.
 */
#include "tests/unit/fip_fixture.h"

#include "lib/net/internal.h"

#define X42	     "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
#define LONGEST_NAME X42 X42 X42 "x" /* longest valid interface name */
_Static_assert(sizeof LONGEST_NAME == NET_IFNAME_MAX, "");

static struct netns_fixture *w;
static struct net_fip_config CONFIG; /* configuration of the address that the scenario named last */
static struct net_event EVENT;	     /* the event that was awaited last */
static char INTERFACE[NET_IFNAME_MAX]; /* the interface that was reported last */
static bool FOREIGN;
static const char *numbered[16]; /* the address of each floating IP */

static inline void story_end(bool failed)
{
	if (failed && w)
		print_log(w);
	netns_teardown((void **)&w);
	w = NULL;
	memset(numbered, 0, sizeof numbered);
}

static inline void begin(const void *)
{
	story_end(false);
	if (!netns_allowed())
		skip();
	netns_setup((void **)&w);
}

/* Assigns a separate floating IP index to each address that a scenario names. */
static inline uint16_t number(const void *, const char *ip)
{
	uint16_t fip = 3;

	while (numbered[fip] && strcmp(numbered[fip], ip) != 0)
		fip++;
	numbered[fip] = ip;
	return fip;
}

static inline bool run_until(const void *, uint64_t us, bool (*is_so)(const struct netns_fixture *))
{
	for (ha_time until = in_ms(us / USEC_PER_MSEC); !is_so(w); run_for(w, 2))
		if (ha_time_reached(until, clock_boottime()))
			return false;
	return true;
}

static inline void probe_from_there(const void *, const char *text)
{
	struct net_ip ip = parse_test_ip(text);
	uint8_t probe[PACKET_ARP_SIZE];

	packet_build_arp(probe, PACKET_ARP_PROBE, &ip, right_mac);
	broadcast_from_remote(w, probe, sizeof probe);
}

/* Counts the captured requests for `ip`: claims if `claim` is set, otherwise plain requests. */
static inline unsigned int questions(const void *, const char *ip, bool claim)
{
	const struct net_ip target = parse_test_ip(ip);
	uint8_t want[PACKET_ARP_SIZE];
	unsigned int n = 0;

	packet_build_arp(want, claim ? PACKET_ARP_PROBE : PACKET_ARP_QUERY, &target, left_mac);
	for (const struct seen_packet *p = w->trace; p < w->trace + w->trace_n; p++)
		if (target.family == AF_INET)
			n += p->size >= sizeof(want) && !memcmp(p->data, want, sizeof(want));
		else /* a neighbour solicitation, from :: if it is a claim */
			n += p->protocol == ETH_P_IPV6 && p->data[40] == 135 &&
			     !memcmp(p->data + 48, target.bytes, 16) && (p->data[8] == 0) == claim;
	return n;
}

/* Counts the probes that this host sent before its first announcement. */
static inline unsigned int probes_before_announcement(const void *, const char *ip)
{
	size_t seen = w->trace_n;
	unsigned int n;

	w->trace_n = (size_t)(await_announcement(w, ip, false, 0) - w->trace);
	n = questions(w, ip, true);
	w->trace_n = seen;
	return n;
}

static inline bool has_rival(const void *)
{
	struct net_remote_dup rival;

	if (!net_find_remote_dup(w->net, &CONFIG, clock_boottime(), &rival))
		return false;
	assert_string_equal(rival.mac, RIGHT_MAC);
	return true;
}

static inline bool is_stray(const void *, enum net_local_dup stray, const char *interface)
{
	run_for(w, 20);
	INTERFACE[0] = '\0';
	return net_find_local_dup(w->net, &CONFIG, clock_boottime(), INTERFACE) == stray &&
	       strcmp(INTERFACE, interface) == 0;
}

/* Removes the address as soon as it appears. */
static inline void remove_at_once(const void *, const char *text)
{
	struct net_ip ip = parse_test_ip(text);
	const struct net_address *row;

	UNTIL (row = table_find_address(&w->net->table, (int)if_nametoindex("left"), &ip))
		run_for(w, 1);
	assert_int_equal(netlink_address_delete(&w->net->netlink, row), 0);
	run_for(w, 1);
}

/* Sends the remaining announcements of a series at once, without waiting between them. */
static inline void finish_series(const void *, const char *ip)
{
	struct fip *f = &w->net->fips[number(w, ip)];

	while (f->announce_at.us != HA_TIME_NEVER.us) {
		f->announce_at = clock_boottime();
		run_net_loop_once(w, HA_TIME_ZERO);
	}
	run_for(w, 20);
}

/*
 * Returns the longest scheduled gap between two announcements in the first `us` microseconds of a
 * series. The function does not actually wait.
 */
static inline uint64_t longest_interval(const void *, const char *ip, uint64_t us)
{
	const struct fip *f = &w->net->fips[number(w, ip)];
	const ha_time begin = clock_boottime();
	uint64_t longest = 0;

	for (ha_time now = begin; ha_time_since(now, begin) < us; now = f->announce_at) {
		net_dispatch(w->net, now);
		if (ha_time_since(f->announce_at, now) > longest)
			longest = ha_time_since(f->announce_at, now);
	}
	return longest;
}

/*
 * Counts the packets from this host whose ARP sender or advertised target is in 10.0.0.0/8 or
 * fd00::/8.
 */
static inline unsigned int claims_on_wire(const void *, bool unicast)
{
	unsigned int n = 0;

	capture_packets(w);
	for (const struct seen_packet *p = w->trace; p < w->trace + w->trace_n; p++)
		n += p->unicast == unicast &&
		     ((p->protocol == ETH_P_ARP && p->data[14] == 10) ||
		      (p->protocol == ETH_P_IPV6 && p->data[40] == 136 && p->data[48] == 0xfd));
	return n;
}

static bool LEASE;

static inline bool has_test_lease(void *)
{
	return LEASE;
}

static inline void set_lease(const void *, bool valid)
{
	LEASE = valid;
	net_set_lease_check(w->net, has_test_lease, NULL);
}

static struct net_gateway GATEWAY __attribute__((unused));

#define gateway_is_silent(w)	net_find_unresponsive_gateway((w)->net, clock_boottime(), &GATEWAY)
#define gateway_recovered(w)	net_pop_recovered_gateway((w)->net, &GATEWAY)
#define gateway_is_known(w, ip) (gateway_get_mac((w)->net, &(w)->net->fips[number(w, ip)]) != NULL)

#define runs(w, command)       succeeds("%s", command)
#define runs_there(w, command) succeeds_in((w)->there, (w)->here, command)
#define now(w)		       clock_boottime().us
#define name(w, ip)	       (CONFIG = fip_config_for(ip))
#define name_longest(w)	       strcpy(CONFIG.interface, LONGEST_NAME)
#define take_event(w, ...)     (EVENT = *await_net_event(w, __VA_ARGS__))
#define has(w, interface, ip) \
	((void)(w), interface_has_address(interface, strchr(ip, '/') ? ip : with_prefix_length(ip)))
#define add(w, interface, ip) add_address(interface, ip)
#define drop(w, ip)	      shell("ip addr del %s dev left", with_prefix_length(ip))
#define plug_in(w, interface) add_interface(interface)
#define lay_second_cable(w) \
	shell("ip link add left2 type veth peer name right2 netns /proc/self/fd/%d", (w)->there)
#define announced_at(w, ip, nth) await_announcement(w, ip, false, (nth)-1)->at.us
#define woken(w, ms)		 readable(net_fd((w)->net), ms)
#define shrink_buffer(w)                                                                        \
	setsockopt(netlink_monitor_fd(&(w)->net->netlink), SOL_SOCKET, SO_RCVBUF, &(int){4096}, \
		   sizeof(int))

/* Wrappers for include/net.h. Those that need an address use CONFIG. */
#define crash(w)    net_free((w)->net)
#define restart(w)  net_new(&(w)->net)
#define dispatch(w) net_dispatch((w)->net, clock_boottime())
#define confirm(w)  net_renew_lifetimes((w)->net, clock_boottime())
#define announce(w) net_reannounce_all((w)->net, clock_boottime())
#define clean(w, ...)                                                        \
	net_remove_orphans((w)->net, (struct net_fip_config[]){__VA_ARGS__}, \
			   COUNT(((struct net_fip_config[]){__VA_ARGS__})))
#define plain(w, ip)		    fip_config_for(ip)
#define place(w)		    net_fip_locate((w)->net, &CONFIG, &(struct net_fip_location){})
#define ask(w, fip, claim)	    try_probe_fip((w)->net, fip, &CONFIG, claim)
#define has_link(w, interface)	    net_interface_has_carrier((w)->net, interface)
#define has_interface(w, interface) net_has_interface((w)->net, interface)
#define link_fault(w, interface)    net_describe_link_fault((w)->net, interface)
#define has_address(w)		    net_is_fip_assigned((w)->net, &CONFIG, INTERFACE, &FOREIGN)
#define is_local(w)		    net_is_local_address((w)->net, &CONFIG)
#define mark_contended(w)	    net_mark_address_contended((w)->net, &CONFIG, clock_boottime())
#define is_contended(w)		    net_is_address_contended((w)->net, &CONFIG, clock_boottime())
#define remove_stray(w)		    net_remove_local_dup((w)->net, &CONFIG, clock_boottime())

#endif
