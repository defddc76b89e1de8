/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_NET_H
#define HF_NET_H

/*
 * Floating IPs. They are added and removed through netlink (libnl), checked for duplicates with ARP
 * probes (RFC 5227) or neighbour solicitations (RFC 4862), announced with gratuitous ARP or
 * unsolicited neighbour advertisements (RFC 4861 section 7.2.6), and monitored through netlink
 * events. A `struct net` serves the network namespace of the thread that called net_new().
 */

#include "lib/util/cleanup.h"
#include "lib/util/mac.h"
#include "lib/util/mac_list.h"
#include "lib/util/time.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

struct net;

#define NET_FIPS_MAX   512
#define NET_IFNAME_MAX 128 /* Including the NUL; alternative interface names can be long. */
#define NET_TEXT_SIZE  96
/* buffer size for the primary name of an interface, including the NUL */
#define NET_DEVICE_SIZE 16
/*
 * The protocol (IFA_PROTO, Linux 5.18) that marks our addresses, so that addresses left by a
 * crashed daemon can be distinguished from other addresses. Older kernels ignore IFA_PROTO; there
 * net_remove_orphans() relies only on the list that it is passed.
 */
#define NET_ADDRESS_PROTO 0x48
/* Protocol of our routes and rules (RTA, FRA_PROTOCOL), which `ip route` shows as "proto 72". */
#define NET_ROUTE_PROTO	 0x48
#define NET_ROUTES_MAX	 16
#define NET_ROUTE_STRLEN 384

/* An address prefix in network byte order. Family 0 means unset. */
struct net_prefix {
	uint8_t family, length;
	uint8_t bytes[16];
};

/*
 * A route or a policy routing rule, as in ip-route(8) and ip-rule(8). It is added and removed
 * together with its floating IP.
 */
struct net_route {
	bool rule;
	bool onlink; /* the gateway need not be in a subnet of the interface */
	/* Set no source address at all, instead of defaulting to the floating IP. */
	bool any_source;
	struct net_prefix to; /* If unset, matches all destinations. */
	/*
	 * For a route, the preferred source address; for a rule, the source prefix to match.
	 * Defaults to the floating IP.
	 */
	struct net_prefix from;
	struct net_prefix via; /* the gateway */
	/* Output interface of a route, or input interface of a rule; "" if unset. */
	char interface[NET_IFNAME_MAX];
	uint8_t suppress; /* Rules only: suppress_prefixlength plus 1; 0 if unset. */
	/* 0 if unset. For a rule, `metric` is the priority. */
	uint32_t table, metric, mtu, mark, mark_mask;
};

/* Each renewal is an address event, and ntpd rescans only after 2 s without such an event. */
#define NET_RENEWAL_PAUSE_S 3

struct net_fip_config {
	int family; /* AF_INET or AF_INET6 */
	union {
		struct in_addr v4;
		struct in6_addr v6;
	} address;
	uint8_t prefix; /* Length in bits; 0 uses the prefix of the interface's subnet. */
	/* If "", the interface whose subnet contains the address. */
	char interface[NET_IFNAME_MAX];
	uint32_t check_ms;  /* How long the duplicate check waits for replies; 0 disables it. */
	uint32_t refresh_s; /* Interval for repeating announcements; 0 for never. */
	/*
	 * The address lifetime: the kernel removes the address this many seconds after the last
	 * net_renew_lifetimes(). 0 disables the expiry. An address that the BPF lease filter
	 * protects needs no lifetime (see net_guard_fn).
	 */
	uint32_t lifetime_s;
	/*
	 * If not 0, a protected address gets this lifetime instead of none. It is renewed
	 * NET_RENEWAL_PAUSE_S less often than `lifetime_s`, and must allow for that.
	 */
	uint32_t protected_lifetime_s;
	/*
	 * A routing daemon announces the address, which is on the loopback interface
	 * (docs/design/bgp.md). A missing routed address is restored only during a lease.
	 */
	bool routed;
	/* A load balancer delivers the packets. The address is on the loopback interface too. */
	bool unannounced;
	/* Interfaces through which clients reach the floating IP, or NULL for its own interface. */
	char **uplinks;
	/* The group moves away after the link has been down this long; 0 for never. */
	uint64_t link_timeout_us;
	/*
	 * Use the floating IP as the source address of the node's own connections to its subnet and
	 * over the default route.
	 */
	bool source;
	/* End the TCP connections of the address when it moves (docs/design/tcp.md). */
	bool reset_connections;
	/* The routes and rules of the floating IP. They are copied when the floating IP is
	 * started. */
	struct net_route *routes;
	uint8_t n_routes;
	/*
	 * A MAC address that moves with the floating IP (docs/design/virtual-mac.md). The guard
	 * callback must install it in the BPF programs, or return -ENOPROTOOPT.
	 */
	bool has_virtual_mac;
	uint8_t virtual_mac[6];
};

/* Whether ARP and neighbour discovery play no part in how clients find the address. */
static inline bool net_fip_is_on_loopback(const struct net_fip_config *fip)
{
	return fip->routed || fip->unannounced;
}

enum net_event_type {
	NET_EVENT_STARTED,   /* Result of net_fip_start(): this node now holds the address. */
	NET_EVENT_FAILED,    /* Result of net_fip_start(): see `error` and `text`. */
	NET_EVENT_ANNOUNCED, /* The first announcement was sent, also after a repair. */
	/* The address was restored after it had been removed or its interface had gone. */
	NET_EVENT_REPAIRED,
	/* Another host uses an address that we hold; `text` names its MAC. Sent once. */
	NET_EVENT_CONFLICT,
	/*
	 * Result of net_fip_start_query(): see `query_result`. `text` has the MAC of the other
	 * host, or the reason why probing failed.
	 */
	NET_EVENT_QUERY_DONE,
	/* A missing route or rule of the floating IP was restored, or cannot be restored yet. */
	NET_EVENT_ROUTE_RESTORED,
	NET_EVENT_ROUTE_MISSING,
	/* A local address was added or removed; closed heartbeat links can be retried. */
	NET_EVENT_ADDRESSES_CHANGED,
	/* An interface was added or removed, or its carrier or MAC address changed. */
	NET_EVENT_LINKS_CHANGED,
};

/*
 * The result of probing whether another host has an address. Treat the address as free only with
 * NET_QUERY_FREE.
 */
enum net_query_result {
	NET_QUERY_UNCONFIRMED, /* Not all probes could be sent. */
	NET_QUERY_FREE,
	NET_QUERY_IN_USE,
	/* Another host is probing for the address, and so is about to take it. */
	NET_QUERY_CLAIMED,
	NET_QUERY_FOREIGN, /* A host other than net_query.peer replied. */
};

struct net_event {
	enum net_event_type type;
	uint16_t fip;
	uint8_t query_result; /* enum net_query_result */
	int error; /* For NET_EVENT_FAILED: -EADDRINUSE for a duplicate, or another -errno. */
	char text[NET_TEXT_SIZE]; /* A message that names the address and interface, or "". */
};

/* Opens the netlink and packet sockets. Returns 0 or -errno. */
_must_check_ int net_new(struct net **ret);
/* Frees `net` and returns NULL. Floating IPs stay assigned unless they were stopped first. */
struct net *net_free(struct net *net);

/* A floating IP that is about to be added to `link`. */
struct net_guard_request {
	const struct net_fip_config *config;
	int link;
	/*
	 * Set by the guard callback. 1: the BPF lease filter protects the address. 0: it does not,
	 * so the address is added with a limited lifetime (valid_lft). -errno: the address must not
	 * be added.
	 */
	int result;
};
/*
 * The guard callback registers floating IPs with the lease filter just before they are added to
 * their interfaces.
 */
typedef void net_guard_fn(struct net_guard_request *list, size_t n, void *userdata);
void net_set_guard(struct net *net, net_guard_fn *guard, void *userdata);
/*
 * A callback that returns whether this node has a lease. Addresses are announced only while the
 * node has a lease. If no callback is set, announcements are always sent.
 */
typedef bool net_lease_fn(void *userdata);
void net_set_lease_check(struct net *net, net_lease_fn *has_lease, void *userdata);

/* An epoll descriptor, readable when net_dispatch() has work. Owned by `net`. */
int net_fd(const struct net *net);
/* Returns the time at which net_dispatch() must run even if nothing is readable. */
ha_time net_deadline(const struct net *net);
/* Reads a bounded batch of netlink and ARP/ND messages, and sends any packets that are due. */
void net_dispatch(struct net *net, ha_time now);
/* Dequeues the oldest event. Returns 1, or 0 if there is none. */
_must_check_ int net_next_event(struct net *net, struct net_event *ret);

/*
 * Starts floating IP `fip`, a number from 0 to NET_FIPS_MAX - 1 that the caller chooses. Exactly
 * one STARTED or FAILED event follows, after a call of net_add_pending_fips().
 *
 * The address is then kept on the configured interface, or on the interface of its subnet. If that
 * interface disappears, the address is added and announced again as soon as a suitable interface
 * exists; until then, net_fip_locate() reports the problem. `known_free` asserts that no other host
 * has the address, so the address is added first and checked for duplicates afterwards. IPv6
 * addresses skip the kernel's DAD (IFA_F_NODAD) in favour of our own check.
 *
 * Returns -EALREADY if `fip` is already started, -EADDRINUSE if another floating IP has the same
 * address, -EAFNOSUPPORT or -EINVAL for an invalid configuration, and -EBUSY if the event queue is
 * full.
 */
_must_check_ int net_fip_start(struct net *net, uint16_t fip, const struct net_fip_config *config,
			       bool known_free, ha_time now);
/*
 * Assigns the next batch of pending floating IPs to their interfaces. Batching avoids thousands of
 * system calls when hundreds of addresses start at once. Returns true if more are pending.
 */
_must_check_ bool net_add_pending_fips(struct net *net, ha_time now);
/*
 * Parameters of net_fip_start_query(), which checks whether another host has an address. This node
 * may hold the address too. The query ends with one NET_EVENT_QUERY_DONE, as soon as a host replies
 * or the wait is over. Starting or stopping the floating IP aborts the query with
 * NET_QUERY_UNCONFIRMED. The errors are the same as for net_fip_start(), plus -EALREADY while a
 * query is running; no event follows an error.
 */
struct net_query {
	/*
	 * If true, send three probes (RFC 5227, duplicate address detection), which signal that we
	 * are about to take the address. If false, send one request that has no effect on other
	 * hosts.
	 */
	bool claim;
	uint64_t wait_us; /* Time to wait for replies. */
	/*
	 * Send no broadcast probe; only listen for announcements and for late replies to earlier
	 * probes.
	 */
	bool listen;
	bool unicast; /* with `listen`: one probe is sent to each entry of `peer` */
	/*
	 * The MAC addresses of the peer node, if known. Each probe is also sent by unicast to one
	 * of these addresses, chosen by `peer_index` modulo their count, in case a switch limits
	 * broadcasts. A reply from any other host results in NET_QUERY_FOREIGN, but does not end
	 * the query early.
	 */
	struct mac_list peer;
	uint16_t peer_index;
};
/* Whether the interface of this floating IP has a carrier, and uses ARP or ND. */
bool net_fip_can_probe(const struct net *net, const struct net_fip_config *config);
/*
 * Adds the MAC address of the floating IP's interface to `list`, if such an address exists. Returns
 * false if `list` is full.
 */
bool net_fip_collect_mac(const struct net *net, const struct net_fip_config *config,
			 struct mac_list *list);
_must_check_ int net_fip_start_query(struct net *net, uint16_t fip,
				     const struct net_fip_config *config,
				     const struct net_query *query, ha_time now);
/* Sends no more probes. The next net_dispatch() ends a running query as NET_QUERY_UNCONFIRMED. */
void net_fip_cancel_query(struct net *net, uint16_t fip);
/* The interface that has a floating IP, or that would get it if it were started now. */
struct net_fip_location {
	int link;
	char interface[NET_IFNAME_MAX];
	char text[NET_TEXT_SIZE]; /* The reason if there is no suitable interface. */
};
/*
 * Determines the interface of a floating IP without changing anything. On error only `ret->text` is
 * set. Returns -ENODEV, -ENETDOWN or -EINVAL if there is no suitable interface. For a started
 * floating IP, returns -EADDRNOTAVAIL if another program keeps removing the address, or another
 * -errno if the kernel rejects the address.
 */
_must_check_ int net_fip_locate(const struct net *net, const struct net_fip_config *config,
				struct net_fip_location *ret);
/* Returns true if an interface has this primary or alternative name. */
bool net_has_interface(const struct net *net, const char *interface);
/* Returns true if the interface has a carrier, as does one of its physical ports if it has any. */
bool net_interface_has_carrier(const struct net *net, const char *interface);
/*
 * Describes the problem with an interface as part of a sentence, or returns NULL if there is none.
 */
const char *net_describe_link_fault(const struct net *net, const char *interface);

/* These return the index of the interface with the given name or address, or 0 if none matches. */
int net_interface_by_name(const struct net *net, const char *name);
int net_interface_by_address(const struct net *net, const struct sockaddr_storage *address);
/* Whether the interface exists and is administratively up. Writes the name only if it exists. */
bool net_interface_is_up(const struct net *net, int interface,
			 char ret_name[static NET_DEVICE_SIZE]);
/*
 * Returns whether two interfaces depend on the same device, as two VLANs on one NIC do. If so,
 * `ret` is the name of the topmost shared device.
 */
bool net_find_shared_device(const struct net *net, int a, int b, char ret[static NET_DEVICE_SIZE]);

/* A bond or team device. */
struct net_bond {
	char name[NET_DEVICE_SIZE];
	char failed_port[NET_DEVICE_SIZE]; /* The first failed port; "" if all work. */
	unsigned int ports, working;
};
bool net_has_bonds(const struct net *net);
/*
 * Searches `interface` and its underlying devices for a degraded bond. A bond with a failed port is
 * reported in preference to a bond with fewer than two ports.
 */
bool net_find_degraded_bond(const struct net *net, int interface, struct net_bond *ret);

/*
 * Returns true if the address is assigned to any interface of this node. The rest of `config` is
 * ignored.
 */
bool net_is_local_address(const struct net *net, const struct net_fip_config *config);
/*
 * Returns true if the floating IP is assigned where other hosts can reach it, and stores the
 * interface name. Only the address and interface of `config` are used; "" matches any interface
 * except loopback and others without ARP. *ret_foreign is set if DAD failed because another host
 * had the address first.
 */
bool net_is_fip_assigned(const struct net *net, const struct net_fip_config *config,
			 char ret_interface[NET_IFNAME_MAX], bool *ret_foreign);
/*
 * Classifies a local duplicate: a floating IP that is assigned on this node although
 * net_fip_start() did not add it. If the address is on several interfaces, the most severe case
 * applies (rule G24).
 */
enum net_local_dup {
	NET_LOCAL_DUP_NONE,
	/*
	 * The duplicate is on an interface without ARP, such as loopback, and need not be removed.
	 */
	NET_LOCAL_DUP_NOARP,
	/*
	 * The duplicate is the only address on its interface, so removing it might disconnect the
	 * node.
	 */
	NET_LOCAL_DUP_SOLE_ADDRESS,
	/*
	 * The duplicate is on an interface that has the floating IP's virtual MAC address, such as
	 * keepalived's macvlan during a cutover. It is left to the owner of that interface.
	 */
	NET_LOCAL_DUP_VIRTUAL_MAC,
	NET_LOCAL_DUP_REMOVABLE, /* The duplicate should be removed. */
	NET_LOCAL_DUP_RECURRING, /* The duplicate keeps coming back after it is removed. */
};
enum net_local_dup net_find_local_dup(const struct net *net, const struct net_fip_config *config,
				      ha_time now, char ret_interface[NET_IFNAME_MAX]);
/*
 * Removes a local duplicate that is NET_LOCAL_DUP_REMOVABLE or NET_LOCAL_DUP_RECURRING. Returns
 * -errno if the removal could not be confirmed.
 */
_must_check_ int net_remove_local_dup(struct net *net, const struct net_fip_config *config,
				      ha_time now);

/*
 * Returns true if a local duplicate of the address was removed recently, which suggests that
 * another program may add it again. Always returns false if the address is also on an interface
 * without ARP, where a duplicate is allowed.
 */
bool net_is_address_contended(const struct net *net, const struct net_fip_config *config,
			      ha_time now);
/* Records that a local duplicate of the address was removed. */
void net_mark_address_contended(struct net *net, const struct net_fip_config *config, ha_time now);

/*
 * A remote duplicate: another host that has answered for one of this node's floating IPs within the
 * last few seconds. Even a host that sends no announcements is detected within a second, unless
 * this node has many floating IPs.
 */
struct net_remote_dup {
	char mac[18]; /* the other host's MAC address */
};
bool net_find_remote_dup(const struct net *net, const struct net_fip_config *config, ha_time now,
			 struct net_remote_dup *ret);
/*
 * Returns whether another host has sent from the virtual MAC address of this held floating IP
 * within the last two minutes, and if so, that host's IP address.
 */
bool net_find_virtual_mac_user(const struct net *net, const struct net_fip_config *config,
			       ha_time now, char ret_address[static INET6_ADDRSTRLEN]);
typedef bool (*net_host_fn)(const struct sockaddr_storage *address, void *userdata);
/*
 * Identifies the host that uses one of our floating IPs. The function looks up the host's MAC
 * address in the kernel's neighbour table, and passes each IP address found to `match`. The search
 * stops when `match` returns true.
 */
void net_identify_remote_dup(struct net *net, const struct net_remote_dup *dup, net_host_fn match,
			     void *userdata);

/*
 * Applies the routes, duplicate check and announcement interval of `config` to a floating IP. On
 * -ENOMEM the routes are unchanged.
 */
_must_check_ int net_fip_reconfigure(struct net *net, uint16_t fip,
				     const struct net_fip_config *config, ha_time now);
/*
 * Describes a route or rule of a held floating IP that cannot be restored at the moment, or returns
 * NULL if none is missing. The text is valid until the next net_dispatch().
 */
const char *net_fip_get_missing_route(const struct net *net, uint16_t fip);
/*
 * Removes a floating IP synchronously and verifies that it is gone; it need not be present. Cancels
 * a pending start without an event. Returns 0 if the address is confirmed gone, or -errno if it may
 * remain.
 */
_must_check_ int net_fip_stop(struct net *net, uint16_t fip);
/*
 * Stops managing a floating IP, and leaves its address in place without an expiry time. Its routes
 * and its virtual MAC address are removed. Returns 0, or -errno if the address may still expire.
 */
_must_check_ int net_fip_abandon(struct net *net, uint16_t fip);

/*
 * Restarts the announcements for all floating IPs, because clients may have missed the earlier
 * ones. No NET_EVENT_ANNOUNCED follows. Returns the number of addresses affected, which excludes
 * addresses whose announcements have only just started.
 */
size_t net_reannounce_all(struct net *net, ha_time now);

/* Maximum number of gateways probed at a time, one per interface and address family. */
#define NET_GATEWAYS_MAX 16

/*
 * While floating IPs are announced, the interface's default gateway is probed until it answers. If
 * the first probes go unanswered, the announcements were probably lost too, so the announcements
 * are repeated when the gateway answers.
 */
struct net_gateway {
	char address[INET6_ADDRSTRLEN];
	char interface[NET_DEVICE_SIZE];
	uint64_t unanswered_us; /* time since the first unanswered probe */
};
/*
 * Finds a gateway that has not answered for at least two seconds. Returns false if there is none.
 */
bool net_find_unresponsive_gateway(const struct net *net, ha_time now, struct net_gateway *ret);
/*
 * Gets the next gateway that has answered after a delay. Each such recovery is reported once.
 * Returns false if there is none.
 */
bool net_pop_recovered_gateway(struct net *net, struct net_gateway *ret);

/*
 * Finds a router on the interface of the address `local`: the default gateway, or else the next hop
 * towards `remote`. Returns false if that interface leads to neither. Does not block.
 */
bool net_find_router(struct net *net, const struct sockaddr_storage *local,
		     const struct sockaddr_storage *remote, struct sockaddr_storage *ret);

/*
 * Sends one ARP request or neighbour solicitation for the next hop towards `destination`. Only the
 * family and address of `destination` are used. The reply updates the kernel's neighbour entry,
 * unless the entry is static. Does not wait. Returns -EOPNOTSUPP if the interface has no
 * neighbours, and another -errno if there is no route or link, or the packet could not be sent.
 */
_must_check_ int net_resolve_next_hop(struct net *net, const struct net_fip_config *destination);

/*
 * Looks for the machine from which this one may have been copied. `address` is one of this node's
 * own addresses, and `previous_mac` the MAC address that its interface used to have, or "". Stores
 * the present MAC address in `ret_mac`. Returns 1 if `previous_mac` belongs to another machine that
 * answers for `address`, 0 if not, -ENODEV if no Ethernet interface has the address, or another
 * -errno. Blocks for 300 ms if the MAC address has changed.
 */
_must_check_ int net_find_twin(struct in_addr address, const char *previous_mac,
			       char ret_mac[static MAC_TEXT_SIZE]);
/*
 * Asks for `address`, a struct in_addr or in6_addr, with ARP or neighbour discovery. Returns 1 if a
 * host answers, 0 if none does, or -errno. Blocks for up to 300 ms.
 */
_must_check_ int net_query_neighbour(const char *interface, int family, const void *address);

/*
 * Resets the expiry time (valid_lft) of each floating IP that has used up a third of its lifetime.
 * Call this function only while the node may keep its addresses. If the daemon hangs or dies, the
 * renewals stop and the kernel removes the addresses. The removal takes seconds, so it is only a
 * fallback and does not replace the lease.
 */
void net_renew_lifetimes(struct net *net, ha_time now);

#define NET_ROUTE_ERRMSG_SIZE 160

/*
 * Parses a route or rule as written in the configuration: "10.9.0.0/16 via 10.0.0.9", "from
 * 10.0.0.100 table 100". Returns 0, or -EINVAL with a reason that completes a sentence.
 */
_must_check_ int net_route_parse(const char *text, bool rule, struct net_route *ret,
				 char ret_errmsg[static NET_ROUTE_ERRMSG_SIZE]);
/*
 * Returns the address family of a route, 0 if it has no addresses, or -EINVAL if it mixes families.
 */
int net_route_family(const struct net_route *route);
/* Formats a route in the syntax of net_route_parse(). Returns `buf`. */
char *net_route_format(char buf[static NET_ROUTE_STRLEN], const struct net_route *route);

/*
 * Cleans up after a previous daemon. Removes all addresses marked with NET_ADDRESS_PROTO, the
 * addresses in `list`, and any Holdfast routes and rules that no active floating IP uses. Addresses
 * in `list` are not removed from loopback and similar interfaces, because servers behind a load
 * balancer need them there. Returns the number of addresses removed, or -errno if a removal could
 * not be confirmed.
 */
_must_check_ int net_remove_orphans(struct net *net, const struct net_fip_config *list, size_t n);
/*
 * Removes the virtual MAC address of a floating IP from its interface's unicast filter, where a
 * previous daemon may have left it. Does nothing if a held floating IP uses that MAC address.
 */
void net_remove_orphaned_virtual_mac(struct net *net, const struct net_fip_config *config);
/* An address on an interface of this node. */
struct net_local_address {
	int family;		     /* AF_INET or AF_INET6 */
	char text[INET6_ADDRSTRLEN]; /* as inet_ntop(3) writes it */
	int link;		     /* interface index */
	bool permanent; /* the address has no lifetime, unlike one from DHCP or SLAAC */
	bool link_local;
	/* the address is marked with NET_ADDRESS_PROTO as one of our floating IPs */
	bool floating;
};
/* Asks the kernel for all addresses, and needs no struct net. Returns their number, or -errno. The
 * caller frees *ret_list, which may be NULL if there are none. */
_must_check_ int net_list_addresses(struct net_local_address **ret_list);
/*
 * Returns true if this kernel stores NET_ADDRESS_PROTO. An unmarked address is then certainly not
 * ours.
 */
bool net_kernel_has_ifa_proto(struct net *net);

#endif
