/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_NET_H
#define HF_NET_H

/*
 * Floating IPs: added and removed by netlink (libnl), checked for duplicates by ARP probe
 * (RFC 5227) or neighbour solicitation (RFC 4862), announced by gratuitous ARP or unsolicited
 * neighbour advertisement (RFC 4861 section 7.2.6), and watched by netlink events. One `struct
 * net` serves one network namespace: that of the thread that called net_new().
 */

#include "util/cleanup.h"
#include "util/mac_list.h"
#include "util/time.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

struct net;

#define NET_FIPS_MAX	512
#define NET_IFNAME_MAX	128 /* with its NUL; interfaces may have long alternative names */
#define NET_TEXT_SIZE	96
#define NET_DEVICE_SIZE 16 /* the primary name of an interface, with its NUL */
/* Address protocol (IFA_PROTO, Linux 5.18) of our addresses: how leftovers of a
 * crashed agent are told from addresses of others. Older kernels ignore IFA_PROTO; there the
 * list that net_clean() is given decides alone. */
#define NET_ADDRESS_PROTO 0x48
/* Protocol of our routes and rules (RTA, FRA_PROTOCOL), which `ip route` shows as "proto 72". */
#define NET_ROUTE_PROTO	 0x48
#define NET_ROUTES_MAX	 16
#define NET_ROUTE_STRLEN 384

/* In network byte order; family 0: not given. */
struct net_prefix {
	uint8_t family, length;
	uint8_t bytes[16];
};

/* A route, or a rule that chooses a table: what ip-route(8) and ip-rule(8) call so. It is there
 * while its floating IP is. */
struct net_route {
	bool rule;
	bool onlink;	      /* the gateway need not be in a subnet of the interface */
	bool any_source;      /* no `from` at all, not even the floating IP */
	struct net_prefix to; /* not given: everywhere */
	/* What the node's own packets have as source; of a rule: whose packets it is about. Not
	 * given: the floating IP. */
	struct net_prefix from;
	struct net_prefix via;		/* the gateway */
	char interface[NET_IFNAME_MAX]; /* ""; of a rule: where packets come in */
	uint8_t suppress; /* of a rule: 1 + the longest prefix that does not count in its table */
	uint32_t table, metric, mtu, mark, mark_mask; /* 0: not given; metric: a rule's priority */
};

struct net_fip_config {
	int family; /* AF_INET or AF_INET6 */
	union {
		struct in_addr v4;
		struct in6_addr v6;
	} address;
	uint8_t prefix;			/* length in bits; 0: that of the interface's subnet */
	char interface[NET_IFNAME_MAX]; /* "": the one whose subnet holds the address */
	uint32_t check_ms;		/* how long a duplicate check listens; 0: no check */
	uint32_t refresh_s;		/* announce again this often while held; 0: never */
	/* the kernel removes the address so long after the last net_confirm(), unless its guard
	 * ends it in time; 0: never */
	uint32_t lifetime_s;
	char **uplinks;		  /* interfaces that lead to it; NULL: its own */
	uint64_t link_timeout_us; /* without a link for so long, its group goes; 0: never */
	/* The node's own connections use this address, to its subnet and by the default route. */
	bool source;
	/* Copied when the address is started. */
	struct net_route *routes;
	uint8_t n_routes;
};

enum net_event_type {
	NET_EVENT_STARTED,   /* answer to net_fip_start(): the address is held from now on */
	NET_EVENT_FAILED,    /* answer to net_fip_start(): see `error` and `text` */
	NET_EVENT_ANNOUNCED, /* first announcement sent (also after a repair) */
	NET_EVENT_REPAIRED,  /* somebody removed it, or its interface was away: it is back */
	NET_EVENT_CONFLICT,  /* another host has it while we hold it; `text` says its MAC. Once */
	NET_EVENT_QUERY_DONE,     /* answer to net_fip_ask(): see `asked`; `text` says who has it, by
			      * MAC, or why it could not be asked */
	/* A route or rule of the floating IP was gone and is back; or it cannot be put back yet. */
	NET_EVENT_ROUTE_RESTORED,
	NET_EVENT_ROUTE_MISSING,
	NET_EVENT_ADDRESSES_CHANGED, /* any local address came or went: retry closed links */
	NET_EVENT_LINKS_CHANGED,     /* an interface came or went, or its link did */
};

/* Whether another host has an address. Only NOBODY says that it is free. */
enum net_query_result {
	NET_QUERY_UNCONFIRMED, /* not every question could be sent */
	NET_QUERY_FREE,
	NET_QUERY_IN_USE,
	NET_QUERY_CLAIMED, /* somebody else is about to take it (a probe) */
	NET_QUERY_FOREIGN, /* answered, but not by the host that net_question.peer names */
};

struct net_event {
	enum net_event_type type;
	uint16_t fip;
	uint8_t query_result;		  /* enum net_asked */
	int error;		  /* FAILED: -EADDRINUSE duplicate, -errno */
	char text[NET_TEXT_SIZE]; /* one sentence that names address and interface; "" if none */
};

/* -errno of netlink. */
_must_check_ int net_new(struct net **ret);
/* Frees; addresses that are held stay: stop them first if they should go. */
struct net *net_free(struct net *net);

/* A floating IP that is about to be added to `link`. */
struct net_guard_request {
	const struct net_fip_config *config;
	int link;
	/* 1: the kernel ends it in time if the agent does not; 0: it needs a lifetime; -errno: it
	 * must not be there. */
	int result;
};
/* Called before each time that floating IPs are added, with all of them. */
typedef void net_guard_fn(struct net_guard_request *list, size_t n, void *userdata);
void net_set_guard(struct net *net, net_guard_fn *guard, void *userdata);
/* Called before announcements are sent; they are dropped unless it returns true. Without this
 * callback they are always sent. */
typedef bool net_lease_fn(void *userdata);
void net_set_lease_check(struct net *net, net_lease_fn *has_lease, void *userdata);

/* An epoll descriptor, readable when net_dispatch() has work. Owned by `net`. */
int net_fd(const struct net *net);
/* When net_dispatch() wants to run although nothing is readable (announcements, checks). */
ha_time net_deadline(const struct net *net);
/* Reads bounded batches of netlink and ARP/ND messages, sends what is due. */
void net_dispatch(struct net *net, ha_time now);
/* Takes the oldest event out: 1, or 0 if there is none. */
_must_check_ int net_next_event(struct net *net, struct net_event *ret);

/*
 * Starts to hold floating IP `fip` (0..NET_FIPS_MAX-1, the caller's number). Answered by one
 * STARTED or FAILED event, after a net_add(). From then on it is where it belongs: on its
 * interface, or where its subnet is. While there is no such place it is away (net_fip_place() says
 * why), and it is put back and announced the moment that there is one. `proven`: nobody else can
 * have it, so the next net_add() adds it, and the duplicate check runs afterwards as a watch only.
 * IPv6 addresses are added without waiting for DAD (IFA_F_NODAD), after our own check if any.
 * -EALREADY if it is started already, -EADDRINUSE if another number has the same address,
 * -EAFNOSUPPORT or -EINVAL for a configuration that cannot be, -EBUSY while very many events wait
 * to be taken.
 */
_must_check_ int net_fip_start(struct net *net, uint16_t fip, const struct net_fip_config *config,
			       bool known_free, ha_time now);
/* Adds the floating IPs that were started and have nothing in their way: many together, as hundreds
 * would take thousands of system calls. True: there are more. */
_must_check_ bool net_add_pending_fips(struct net *net, ha_time now);
/*
 * Asks whether another host has this address, be it here or not. Followed by one ASKED event, at
 * once if somebody has it. A start or stop of the same number ends it: UNCONFIRMED. Errors as of
 * net_fip_start(), -EALREADY also while it is asked: then no event follows.
 */
struct net_query {
	/* By three probes (RFC 5227, duplicate address detection), which tell others that we are
	 * about to take it; else by one question that disturbs nobody. */
	bool claim;
	uint64_t wait_us; /* for answers */
	bool listen;	  /* no broadcast; replies to earlier probes and announcements count */
	bool unicast;	  /* with `listen`: one probe is sent to each entry of `peer` */
	/* The host whose reply matters; may be empty. Each probe is also sent by unicast to entry
	 * `turn` (modulo their count), which passes a limit on broadcasts. Another host's reply
	 * does not end the question early, and gives FOREIGN. */
	struct mac_list peer;
	uint16_t peer_index;
};
/* Whether the interface of this floating IP has a carrier, and uses ARP or ND. */
bool net_fip_can_probe(const struct net *net, const struct net_fip_config *config);
/* Adds the hardware address of its interface, if there is one. False: `list` is full. */
bool net_fip_collect_mac(const struct net *net, const struct net_fip_config *config,
		     struct mac_list *list);
_must_check_ int net_fip_start_query(struct net *net, uint16_t fip, const struct net_fip_config *config,
			     const struct net_query *query, ha_time now);
/* Where a floating IP is, or would go to now. */
struct net_fip_location {
	int link;
	char interface[NET_IFNAME_MAX];
	char text[NET_TEXT_SIZE]; /* why it is nowhere, or could go nowhere */
};
/* Changes nothing. After an error only `ret->text` is written: -ENODEV, -ENETDOWN, -EINVAL: it has
 * no place; -EADDRNOTAVAIL: it is held, and others remove it; -errno: it is held, and refused. */
_must_check_ int net_fip_locate(const struct net *net, const struct net_fip_config *config,
			       struct net_fip_location *ret);
/* There is an interface of that name, its own or an alternative one. */
bool net_has_interface(const struct net *net, const char *interface);
/* There is such an interface, and it has a link. */
bool net_interface_has_carrier(const struct net *net, const char *interface);
/* What is wrong with an interface, for the middle of a sentence; NULL: nothing. */
const char *net_describe_link_fault(const struct net *net, const char *interface);

/* Interfaces by their index; 0 means that there is none. */
int net_interface_by_name(const struct net *net, const char *name);
int net_interface_by_address(const struct net *net, const struct sockaddr_storage *address);
/* Whether the interface exists and is administratively up. Writes the name only if it exists. */
bool net_interface_is_up(const struct net *net, int interface,
			 char ret_name[static NET_DEVICE_SIZE]);
/* Whether both interfaces are, or are stacked on, the same device. `ret` is the topmost one. */
bool net_find_shared_device(const struct net *net, int a, int b, char ret[static NET_DEVICE_SIZE]);

/* A bond or team device. */
struct net_bond {
	char name[NET_DEVICE_SIZE];
	char failed_port[NET_DEVICE_SIZE]; /* the first one; "": all work */
	unsigned int ports, working;
};
bool net_has_bonds(const struct net *net);
/* Finds a bond at or below `interface` that has a failed port, or else fewer than two ports. */
bool net_find_degraded_bond(const struct net *net, int interface, struct net_bond *ret);

/* An address is on this node, on whatever interface. Only the address counts. */
bool net_is_local_address(const struct net *net, const struct net_fip_config *config);
/*
 * Whether a floating IP is on this node where others reach it: *ret_interface is where. Of the
 * configuration only address and interface ("": any, but none that answers nobody, such as
 * loopback) count. `ret_foreign`: another host had it first (DAD), so it is useless.
 */
bool net_is_fip_assigned(const struct net *net, const struct net_fip_config *config,
		     char ret_interface[NET_IFNAME_MAX], bool *ret_foreign);
/*
 * Where a floating IP is on this node although net_fip_start() has not put it there; of several
 * places the worst (rule G24).
 */
enum net_local_dup {
	NET_LOCAL_DUP_NONE,
	NET_LOCAL_DUP_NOARP,  /* on an interface that answers nobody, such as loopback: it may stay */
	NET_LOCAL_DUP_SOLE_ADDRESS,	  /* the only address of its interface: it may be the node's own */
	NET_LOCAL_DUP_REMOVABLE,  /* to be removed */
	NET_LOCAL_DUP_RECURRING, /* the same, but it was removed too often: it comes back each time */
};
enum net_local_dup net_find_local_dup(const struct net *net, const struct net_fip_config *config,
			      ha_time now, char ret_interface[NET_IFNAME_MAX]);
/* Removes an address that is FOUND or FOUGHT. -errno if it may remain. */
_must_check_ int net_remove_local_dup(struct net *net, const struct net_fip_config *config,
				  ha_time now);

/* A stray address was removed lately, so another program of this node may put it back at any
 * moment; false if the address is also on an interface that answers nobody, where it may stay. */
bool net_is_address_contended(const struct net *net, const struct net_fip_config *config, ha_time now);

/* Another host that answered for a floating IP while it was held here, in the last seconds. Those
 * that only answer are found within a second, as long as few are held. */
struct net_remote_dup {
	char mac[18]; /* its hardware address */
};
bool net_find_remote_dup(const struct net *net, const struct net_fip_config *config, ha_time now,
		    struct net_remote_dup *ret);
typedef bool (*net_host_fn)(const struct sockaddr_storage *address, void *userdata);
/* Which host a rival is: calls `is_it` with the addresses that the kernel has talked to at this
 * hardware address, until it says true. */
void net_identify_remote_dup(struct net *net, const struct net_remote_dup *dup, net_host_fn match,
		   void *userdata);

/* Routes, checks and announcements of a floating IP are now as in `config`, all else stays as it
 * is. -ENOMEM: the routes are as before. */
_must_check_ int net_fip_reconfigure(struct net *net, uint16_t fip, const struct net_fip_config *config,
				ha_time now);
/* Which route or rule of a floating IP that is held cannot be put back for now, and why; NULL: all
 * are there. Good until the next dispatch. */
const char *net_fip_get_missing_route(const struct net *net, uint16_t fip);
/* Removes a floating IP now and verifies that it is gone. Fine if it is not there. Ends a start
 * that has not been answered (no event follows). Returns 0: confirmed gone; -errno: it may be
 * there. */
_must_check_ int net_fip_stop(struct net *net, uint16_t fip);

/*
 * Begins a new series of announcements for all addresses, because clients may have missed the
 * previous one. No NET_EVENT_ANNOUNCED follows. Returns the number of addresses, not counting those
 * whose series has only just begun.
 */
size_t net_reannounce_all(struct net *net, ha_time now);

/*
 * With each series of announcements, the default gateway of the interface is probed until it
 * answers. A late answer shows that the announcements were lost, and begins a new series.
 */
#define NET_GATEWAYS_MAX 16 /* pairs of interface and address family that are probed at a time */
struct net_gateway {
	char address[INET6_ADDRSTRLEN];
	char interface[NET_DEVICE_SIZE];
	uint64_t unanswered_us; /* since the first unanswered probe */
};
/* Finds a gateway that has not answered for at least two seconds. Returns false if none. */
bool net_find_unresponsive_gateway(const struct net *net, ha_time now, struct net_gateway *ret);
/* Returns each late answer once; false if there is none. */
bool net_pop_recovered_gateway(struct net *net, struct net_gateway *ret);

/*
 * Sends one ARP request or neighbour solicitation for the next hop towards `destination`, of which
 * only family and address are read. The reply updates the kernel's neighbour entry, unless that is
 * static. Does not wait. -EOPNOTSUPP: the interface has no neighbours; -errno: there is no route or
 * link, or the packet could not be sent.
 */
_must_check_ int net_resolve_next_hop(struct net *net, const struct net_fip_config *destination);

/*
 * All that is held may still be held: those with a lifetime get it anew, once a third of it has
 * passed. An agent that is frozen or killed does not come here, so its addresses go by
 * themselves, if only after seconds: a backstop, not a lease.
 */
void net_renew_lifetimes(struct net *net, ha_time now);

/* As a configuration has it: "10.9.0.0/16 via 10.0.0.9", "from 10.0.0.100 table 100". -EINVAL and
 * why, as the end of a sentence. */
#define NET_ROUTE_ERRMSG_SIZE 160
_must_check_ int net_route_parse(const char *text, bool rule, struct net_route *ret,
				 char ret_errmsg[static NET_ROUTE_ERRMSG_SIZE]);
/* The family of the addresses in a route; 0: it has none. */
int net_route_family(const struct net_route *route);
/* A route as net_route_parse() reads it. Returns `buf`. */
char *net_route_format(char buf[static NET_ROUTE_STRLEN], const struct net_route *route);

/* Removes addresses that a former agent left: every one with NET_ADDRESS_PROTO, and those in
 * `list` wherever they are, but for loopback and its like, where servers behind a load balancer
 * have them; and all routes and rules of ours that none of those held here has. Returns how many
 * addresses were removed, -errno if something may remain. */
_must_check_ int net_remove_orphans(struct net *net, const struct net_fip_config *list, size_t n);
/* An address on an interface of this node. */
struct net_local_address {
	int family;		     /* AF_INET or AF_INET6 */
	char text[INET6_ADDRSTRLEN]; /* as inet_ntop(3) writes it */
	int link;		     /* interface index */
	bool permanent;		     /* it has no lifetime, unlike those from DHCP or SLAAC */
	bool link_local;
	bool floating; /* it carries NET_ADDRESS_PROTO */
};
/* Asks the kernel for all addresses, and needs no struct net. Returns their number, or -errno. The
 * caller frees *ret_list, which may be NULL if there are none. */
_must_check_ int net_list_addresses(struct net_local_address **ret_list);
/* Whether this kernel keeps NET_ADDRESS_PROTO: then an address without it is none of ours. */
bool net_kernel_has_ifa_proto(struct net *net);

#endif
