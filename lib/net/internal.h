/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_INTERNAL_H
#define HF_LIB_NET_INTERNAL_H

#include "include/net.h"
#include "lib/net/netlink.h"
#include "lib/net/sock.h"

/*
 * The minimum interval at which an address conflict is reported and the address is defended with an
 * announcement. This is DEFEND_INTERVAL of RFC 5227.
 */
#define DEFEND_INTERVAL_US (10 * USEC_PER_SEC)
#define PROBES		   3
/*
 * The shortest and longest interval between probes of a remote duplicate, that is, another host
 * that also has the floating IP. The interval doubles while that host keeps replying.
 */
#define REMOTE_DUP_MIN_US   (5 * USEC_PER_MSEC)
#define REMOTE_DUP_MAX_US   USEC_PER_SEC
#define REMOTE_DUP_REPLY_US (20 * USEC_PER_MSEC)

/*
 * The states of a floating IP, with the condition for each transition:
 *
 *   IDLE -> CHECKING    it is started
 *   IDLE -> ADDING      it is started, and is known to be free or cannot be probed
 *   CHECKING -> ADDING  no host replied, or probing became impossible
 *   CHECKING -> IDLE    another host has the address
 *   ADDING -> HELD      net_add_pending_fips() adds it
 *   ADDING -> IDLE      the kernel refuses the address
 *   HELD -> IDLE        it is stopped (the state is STOPPING until removal succeeds)
 *
 * In the state HELD, the address is either on its interface or temporarily absent,
 * in which case `absent_reason` says why.
 */
enum fip_state {
	FIP_IDLE,
	/* Probing for another host with this address; it is not on the interface yet. */
	FIP_CHECKING,
	/* The address is queued, and the next net_add_pending_fips() adds it as part of a batch. */
	FIP_ADDING,
	FIP_HELD,
	FIP_STOPPING, /* The removal failed; the next net_fip_stop() tries again. */
};

/*
 * The buffer size for an interface name in messages, chosen so that a message also has room for an
 * IPv6 address.
 */
#define FIP_NAME_SIZE 32

/*
 * The state of a check for another host that has a floating IP (net_fip_start_query()). Such a
 * query can run in any `enum fip_state`.
 */
struct query_state {
	bool active;
	/*
	 * Send RFC 5227 probes, which signal that this node will take the address, instead of plain
	 * requests.
	 */
	bool claims;
	bool disturbed; /* The interface changed during the query, so replies may have been lost. */
	bool cancelled;
	unsigned int probes_left;
	uint64_t gap_us;
	ha_time at; /* Time of the next probe, or of the end of the query. */
	/* The MAC address of another host that is also probing for the address, or "". */
	char contender[NET_MAC_STRLEN];
	/* The MAC address of a replying host that is not listed in `peer`, or "". */
	char foreign[NET_MAC_STRLEN];
	struct mac_list peer;
	uint16_t peer_index;
};

/*
 * Tracks a remote duplicate, which is another host that also has the floating IP
 * (lib/net/remote_dup.c).
 */
struct remote_dup_state {
	uint64_t interval_us; /* Interval between probes; 0 if there is no duplicate. */
	ha_time at;
	bool probed, replied;
	/*
	 * State of the rate limiter for announcements sent in response to a conflict. Each
	 * announcement advances this time, and sending is delayed when the time is too far in the
	 * future.
	 */
	ha_time rate_limit_until;
	ha_time last_seen; /* When the duplicate was last seen, or HA_TIME_ZERO if it never was. */
	uint8_t mac[NET_MAC_SIZE];
	bool reported; /* NET_EVENT_CONFLICT has been sent. */
	bool watched;  /* The address is probed periodically to detect duplicates. */
};

/* Records when Holdfast removed a floating IP that another program had added to this node. */
struct removal {
	struct net_ip ip;
	ha_time at;
};
#define REMOVALS_MAX ((size_t)5 * NET_FIPS_MAX)

struct fip {
	enum fip_state state;
	/* An interface or address changed, so run this floating IP's state machine immediately. */
	bool dirty;
	struct net_fip_config config;
	struct net_address address; /* .link is 0 until an interface has been chosen. */
	/* Interface name for messages; kept after the interface is gone. */
	char name[FIP_NAME_SIZE];
	/*
	 * 0 while the address is on its interface; otherwise -errno, which says why it is absent.
	 */
	int absent_error;
	char absent_reason[NET_TEXT_SIZE];
	uint8_t mac[NET_MAC_SIZE]; /* The MAC address that was announced. */

	/* Whether the interface was up and had a carrier when it was last examined. */
	bool running;
	bool announced; /* At least one announcement of the current series was sent. */
	/*
	 * The gratuitous ARP request has been sent, and the gratuitous ARP reply is due
	 * immediately.
	 */
	bool second_arp_pending;
	bool suppress_event; /* Emit no event the next time the address is restored. */
	unsigned int announce_step;
	/* The address was just added, so its first announcement bypasses the rate limit. */
	bool announce_urgent;
	/* The current series of announcements also probes the default gateway. */
	bool check_gateway;
	/* The number of packets that the previous announcement consisted of. */
	uint8_t announce_packets;
	/*
	 * The number of packets that are reserved under the rate limit for the next announcement.
	 */
	uint8_t announce_reserved;
	/* The index of the neighbour that gets the next unicast copy of an announcement. */
	unsigned int next_neighbour;
	unsigned int probes_left;
	ha_time announce_at;
	ha_time probe_at;
	ha_time check_end;
	ha_time renewed_at;  /* When the address's lifetime was last renewed or checked. */
	ha_time quiet_until; /* No conflict event is sent before this time. */
	ha_time added_at;
	/*
	 * The earliest time at which an absent address is added again. HA_TIME_ZERO means as soon
	 * as possible.
	 */
	ha_time readd_at;
	/*
	 * The current delay before the address is added again. It grows while another program keeps
	 * removing the address or the kernel keeps refusing it.
	 */
	uint64_t backoff_us;
	/*
	 * How often other programs have removed the address. The count is reset after QUIET_US
	 * without a removal.
	 */
	unsigned int removals;
	struct query_state query;
	struct remote_dup_state remote_dup;
	/* The last host that has sent from the virtual MAC address, and when; zero: never. */
	struct net_ip mac_user;
	ha_time mac_user_seen;

	bool routes_due; /* A check of this floating IP's routes is scheduled for `routes_at`. */
	bool routes_renew;
	char routes_errmsg[NET_TEXT_SIZE]; /* Describes a missing route, or is "". */
	ha_time routes_at;
	/*
	 * When to recompute the routes for the setting `source`, which make this address the source
	 * of outgoing connections.
	 */
	ha_time source_at;
};

/*
 * The maximum number of events that one call of fip_run_state_machine(), or one received ARP or
 * neighbour discovery message, can produce.
 */
#define FIP_EVENTS_MAX 5
#define EVENTS_SIZE    ((size_t)FIP_EVENTS_MAX * NET_FIPS_MAX)

/* The routes and rules that are installed together with a floating IP. */
struct routes {
	struct net_route *list;
	uint8_t n;
	/*
	 * The number of explicitly configured routes, which come first in `list`. They are followed
	 * by the routes derived for the configuration key `source`.
	 */
	uint8_t configured;
};
/* The key `source` adds up to two routes: a subnet route and a default route. */
#define SOURCE_ROUTES 2
#define SOURCE_WORDS  8

/* A host in the kernel's neighbour table on the interface of a floating IP. */
struct neighbour {
	int link;
	uint8_t mac[NET_MAC_SIZE];
};
#define NEIGHBOURS_MAX 256

/* The default gateway of one interface and address family (gateway.c). */
struct gateway {
	int link; /* The interface index, or 0 if this entry is unused. */
	uint8_t family;
	/* The gateway's address. Its family is 0 if the interface has no gateway. */
	struct net_ip ip;
	ha_time looked_up;
	bool waiting; /* The gateway is being probed and has not replied yet. */
	/* The number of probes sent so far; `since` is when the first one was sent. */
	unsigned int probes;
	ha_time since, probe_at;
	/*
	 * After the gateway has recovered, the duration of its outage. The field is reset to 0 once
	 * the recovery has been reported.
	 */
	uint64_t recovered_us;
	bool has_mac;
	uint8_t mac[NET_MAC_SIZE];
};

struct net {
	struct netlink netlink;
	struct sock arp;
	struct sock nd;
	struct sock virtual_macs;
	int epoll;
	/* Puts addresses under the BPF lease filter before they are added. May be NULL. */
	net_guard_fn *guard;
	void *guard_userdata;
	net_lease_fn *has_lease; /* Returns whether this node holds a valid lease. May be NULL. */
	void *lease_userdata;
	struct net_table table;
	bool table_stale; /* Netlink messages were lost, so a new dump is needed. */
	/* The set of addresses has changed, so the socket filters must be rebuilt. */
	bool filters_stale;
	/* The order of the addresses on an interface may have changed and must be checked. */
	bool sources_stale;
	ha_time sources_at; /* The order of addresses is not checked before this time. */
	ha_time retry_at;   /* When to retry a failed dump or filter update. */
	/* The last net_dispatch() left work undone and must be called again at once. */
	bool unfinished;
	bool claims_pending; /* ARP or neighbour discovery messages are still waiting to be read. */
	/* NET_EVENT_ADDRESSES_CHANGED or NET_EVENT_LINKS_CHANGED is waiting to be delivered. */
	bool addresses_changed, links_changed;
	/* The index of an interface that has just regained its carrier, or 0. */
	int recovered_link;

	ha_time started_at; /* When a floating IP was last started. */
	/* When the next round of probes for other hosts that have our floating IPs is due. */
	ha_time watch_at;
	size_t watch_next; /* The position in `fips` at which the next round of probes starts. */
	/* A ring buffer of recent removals. `n_removals` counts all entries ever added. */
	struct removal removals[REMOVALS_MAX];
	size_t n_removals;

	/*
	 * State of the rate limiter for announcements. Each packet advances this time by a fixed
	 * amount, and sending is delayed when the time is too far in the future.
	 */
	ha_time announce_budget_at;
	struct neighbour neighbours[NEIGHBOURS_MAX];
	size_t n_neighbours;
	ha_time neighbours_at; /* When `neighbours` was last read from the kernel. */
	struct gateway gateways[NET_GATEWAYS_MAX];

	struct fip fips[NET_FIPS_MAX];
	size_t fips_used;	       /* All entries from this index on are idle. */
	uint16_t adding[NET_FIPS_MAX]; /* The floating IPs in FIP_ADDING, in start order. */
	size_t n_adding;
	struct routes routes[NET_FIPS_MAX];
	/*
	 * A bitmap of the hashed source addresses of all routes, filled by the last scan of a large
	 * routing table. A clear bit means that no route uses the address, so a scan can be
	 * skipped.
	 */
	uint64_t route_sources[SOURCE_WORDS];
	ha_time route_sources_until;
	/* The total number of routes that foreign_routes_restore() has restored. */
	unsigned int routes_restored;
	struct net_event events[EVENTS_SIZE];
	/* The event at the same index was cancelled because its floating IP was stopped. */
	bool dropped[EVENTS_SIZE];
	size_t events_at, events_n;
};

/*
 * Returns whether this node holds a valid lease. Call it immediately before sending each packet,
 * because the lease may have expired while a netlink request blocked.
 */
static inline bool net_has_lease(const struct net *net)
{
	return !net->has_lease || net->has_lease(net->lease_userdata);
}

/*
 * Returns whether the event queue, which net_next_event() reads, has room for the events of one
 * more floating IP (lib/net/events.c).
 */
bool net_event_queue_has_space(const struct net *net);
/* Queues an event and returns its text buffer of NET_TEXT_SIZE bytes. */
char *net_queue_event(struct net *net, const struct fip *f, enum net_event_type type, int error);
void net_queue_query_result(struct net *net, const struct fip *f, enum net_query_result result,
			    const char *text);
/* Cancels the queued events of a floating IP that was stopped. */
void net_cancel_fip_events(struct net *net, uint16_t fip);

/*
 * Applies pending netlink notifications to the cached table of interfaces and addresses
 * (lib/net/netlink_monitor.c). Returns false if more notifications are waiting.
 */
bool net_drain_notifications(struct net *net);
_must_check_ int net_resync_table(struct net *net);
/* Fills an empty table with all current addresses. */
_must_check_ int net_dump_addresses_to_table(struct net *net, struct net_table *table);
_must_check_ int net_update_socket_filters(struct net *net);

/*
 * Moves floating IPs behind the node's own addresses on each interface, so that the kernel does not
 * choose them as source addresses (lib/net/address_order.c).
 */
void net_fix_address_order(struct net *net, ha_time now);

/* ---- announce.c ---- */
/*
 * Begins a new series of announcements for the floating IP. The first announcement that is sent
 * produces a NET_EVENT_ANNOUNCED.
 */
void announce_restart_series(struct fip *f, ha_time now);
/*
 * Begins a series of announcements for an address that was just added. The first announcement is
 * exempt from the rate limit.
 */
void announce_new_address(struct fip *f, ha_time now);
/*
 * Begins a new series of announcements for each floating IP on the interface `link`. These series
 * emit no events and do not probe the gateway.
 */
void announce_restart_on_link(struct net *net, int link, ha_time now);
/* Sends one announcement now. */
_must_check_ int announce_send_now(struct net *net, const struct fip *f,
				   const struct net_link *link);
/* Queues the packets that are due. They are sent in a batch, at the latest by announce_flush(). */
void announce_queue_due(struct net *net, struct fip *f, ha_time now);
void announce_flush(struct net *net);
/*
 * Sends an ARP or neighbour discovery probe that asks whether another host has the address. If
 * `claims` is set, the probe also signals that this node is about to take the address.
 */
_must_check_ int dad_send_probe(struct net *net, const struct fip *f, const struct net_link *link,
				bool claims);
/* Like dad_send_probe(), but to one hardware address, or to all hosts if `mac` is NULL. */
_must_check_ int dad_send_probe_to(struct net *net, const struct fip *f,
				   const struct net_link *link, bool claims, const uint8_t *mac);
void dad_restart_probes(struct fip *f, ha_time now);
void dad_send_due_probe(struct net *net, struct fip *f, ha_time now);
/*
 * After a link has recovered, deletes its unresolved neighbour entries, so that replies to clients
 * are not delayed.
 */
void neighbours_flush_unresolved(struct net *net);

/* ---- gateway.c ---- */
/*
 * Starts probing the default gateway on the floating IP's interface. The probes are repeated until
 * the gateway answers.
 */
void gateway_start_probing(struct net *net, const struct fip *f, ha_time now);
void gateway_send_due_probes(struct net *net, ha_time now);
ha_time gateway_deadline(const struct net *net);
/*
 * Handles an ARP or neighbour discovery packet that may be a gateway's reply. Returns true if the
 * gateway has replied only after several probes, which means that earlier announcements on `link`
 * may have been lost.
 */
bool gateway_handle_reply(struct net *net, const struct packet_claim *claim, int link, ha_time now);
/*
 * Stores in `ret` the last 32 bits of the address of each gateway whose reply is outstanding, for
 * use in a socket filter. Returns the number of gateways.
 */
size_t gateway_list_address_tails(const struct net *net, int family,
				  uint32_t ret[NET_GATEWAYS_MAX]);
/* Returns the gateway's MAC address, or NULL if it has not answered yet. */
const uint8_t *gateway_get_mac(const struct net *net, const struct fip *f);

/*
 * Records that another host has claimed a floating IP that this node holds, and may be attracting
 * its clients (lib/net/remote_dup.c). Returns true if this duplicate has not been reported yet.
 */
bool remote_dup_record_claim(struct fip *f, const struct packet_claim *claim, ha_time now);
void remote_dup_probe_and_defend(struct net *net, struct fip *f, const struct net_link *link,
				 ha_time now);
bool remote_dup_is_watched(const struct fip *f);
/*
 * Sends the next round of probes for other hosts that have one of this node's floating IPs, if a
 * round is due. Each round covers only some of the addresses.
 */
void remote_dup_probe_round(struct net *net, ha_time now);

/*
 * Starts checking whether another host has the floating IP. This implements net_fip_start_query()
 * (lib/net/remote_dup.c).
 */
void fip_query_start(struct net *net, struct fip *f, const struct net_query *query, ha_time now);
void fip_query_advance(struct net *net, struct fip *f, ha_time now);
ha_time fip_query_deadline(const struct fip *f);
void fip_query_handle_claim(struct net *net, struct fip *f, const struct packet_claim *claim);
/* Ends the query and queues its event. Does nothing if no query is active. */
void fip_query_finish(struct net *net, struct fip *f, enum net_query_result result,
		      const char *text);

/* ---- virtual_mac.c ---- */
/* Returns whether `link`, which may be NULL, has the floating IP's virtual MAC as its address. */
bool virtual_mac_is_on_link(const struct net_fip_config *config, const struct net_link *link);
/*
 * Makes the floating IP's interface receive frames for the virtual MAC address, if there is one.
 * Idempotent. Returns 0 or -errno.
 */
_must_check_ int virtual_mac_add_to_filter(struct net *net, const struct fip *f);
void virtual_mac_remove_from_filter(struct net *net, const struct net_fip_config *config, int link);
/* Returns whether a claim for a floating IP names its virtual MAC address instead of a host. */
bool virtual_mac_is_in_claim(const struct net *net, const struct packet_claim *claim);
/* Makes net->virtual_macs receive from the held virtual MAC addresses. Returns 0 or -errno. */
_must_check_ int virtual_mac_update_socket_filter(struct net *net);
/* Records the hosts that send from those addresses. It may leave frames for the next call. */
void virtual_mac_receive_foreign_frames(struct net *net, ha_time now);

/* ---- route.c ---- */
/* Replaces the routes stored for the floating IP with a copy of the routes in `config`. */
_must_check_ int routes_copy_from_config(struct net *net, const struct fip *f,
					 const struct net_fip_config *config);
/*
 * Installs all routes and routing rules of the floating IP. If any of them fails, nothing stays
 * installed, and the function returns -errno with a message in `ret_text`.
 */
_must_check_ int routes_install_all(struct net *net, struct fip *f, char ret_text[NET_TEXT_SIZE]);
void routes_remove_all(struct net *net, struct fip *f);
/*
 * Schedules all routes of the floating IP for reinstallation. While the address was absent, the
 * kernel deleted them or cleared their source address.
 */
void routes_schedule_reinstall(struct fip *f);
/*
 * Schedules a check of the routes of all floating IPs after a change in the network configuration.
 * If `only_missing` is set, only the routes that are known to be missing are tried again.
 */
void routes_schedule_check(struct net *net, bool only_missing);
void routes_repair_if_due(struct net *net, struct fip *f, ha_time now);
/*
 * Removes each route and routing rule that Holdfast added and that no held floating IP uses any
 * more.
 */
_must_check_ int routes_remove_orphans(struct net *net);

/*
 * The routes of other programs that use a floating IP as their source address. They are saved
 * before the address is removed, and restored afterwards (foreign_routes.c).
 */
struct saved_routes {
	struct net_ip address;
	struct nlmsghdr **list;
	size_t n;
	uint64_t sources[SOURCE_WORDS];
};
/*
 * Saves the routes of other programs that have `ip` as their source address. Call this before
 * removing `ip`, because the kernel deletes such routes together with the address.
 */
void foreign_routes_save(struct net *net, const struct net_ip *ip, struct saved_routes *ret);
/*
 * Restores the saved routes and frees the list. Call this after removing the address, which makes
 * the kernel delete these routes. The restored routes no longer use the address as their source.
 */
void foreign_routes_restore(struct net *net, struct saved_routes *saved);
/*
 * Stores in `ret` the routes that make the floating IP the source address of outgoing connections.
 * Returns their number, or -errno.
 */
int foreign_routes_derive_source(const struct fip *f, struct net_route ret[static SOURCE_ROUTES]);

/* ---- fip.c ---- */
/*
 * Chooses the interface for a floating IP, and sets f->address.link, f->address.prefix and f->name.
 * Returns -ENODEV or -ENETDOWN if no suitable interface is available at the moment, or -EINVAL if
 * the configuration can never match an interface. On failure, `ret_text` holds a message.
 */
_must_check_ int fip_choose_link(const struct net *net, struct fip *f,
				 char ret_text[NET_TEXT_SIZE]);
/*
 * Returns whether it is harmless for another program to have added the floating IP to `link`. That
 * is the case if the interface does not use ARP (net_link_is_noarp()) and Holdfast would not choose
 * that interface for the address. `link` may be NULL.
 */
bool fip_is_ignored_on_link(const struct net *net, const struct net_fip_config *config,
			    const struct net_link *link);
uint8_t fip_choose_prefix(const struct net_table *t, const struct fip *f);
/*
 * Removes exactly this address entry from its interface, without affecting other addresses.
 * `current` says whether the cached table has been updated with all pending netlink notifications.
 */
int fip_remove_address_entry(struct net *net, const struct net_address *entry, bool current);
/*
 * Removes an address from a link, with any prefix, and verifies the removal. Returns 0 or -errno.
 */
_must_check_ int fip_remove_address_verified(struct net *net, int link, const struct net_ip *ip);
/*
 * fip_check_config() checks that `config` is valid. fip_check_start() also checks that the floating
 * IP can be started in slot `fip`. Both store the address in *ret_ip, and return 0 or -errno.
 */
_must_check_ int fip_check_config(const struct net_fip_config *config, struct net_ip *ret_ip);
_must_check_ int fip_check_start(const struct net *net, uint16_t fip,
				 const struct net_fip_config *config, struct net_ip *ret_ip);
void fip_run_state_machine(struct net *net, struct fip *f, ha_time now);
/* Reads ARP or ND messages from other hosts. Returns false if more are waiting. */
bool fip_receive_claims(struct net *net, struct sock *s, ha_time now);
ha_time fip_deadline(const struct fip *f);
void fip_renew_lifetime(struct net *net, struct fip *f, ha_time now);

/*
 * Returns true if the interface has physical devices below it, and none of them works. A bridge
 * keeps its carrier in that case as long as a guest is attached.
 */
bool net_link_has_lost_uplink(const struct net_table *t, const struct net_link *link);

#endif
