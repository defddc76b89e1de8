/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_INTERNAL_H
#define HF_LIB_NET_INTERNAL_H

#include "include/net.h"
#include "lib/net/netlink.h"
#include "lib/net/sock.h"

/* DEFEND_INTERVAL of RFC 5227: at most one conflict event and one defence in this time. */
#define DEFEND_INTERVAL_US (10 * USEC_PER_SEC)
#define PROBES		   3
/*
 * Bounds of the growing interval between probes for a remote duplicate, which is another host that
 * also has the address.
 */
#define REMOTE_DUP_MIN_US   (5 * USEC_PER_MSEC)
#define REMOTE_DUP_MAX_US   USEC_PER_SEC
#define REMOTE_DUP_REPLY_US (20 * USEC_PER_MSEC)

/*
 * The states of a floating IP:
 *
 *     IDLE -> CHECKING      start
 *     IDLE -> ADDING        start, if the address is known to be free or cannot be probed
 *     CHECKING -> ADDING    no host replied, or probing became impossible
 *     CHECKING -> IDLE      another host has the address
 *     ADDING -> HELD        net_add_pending_fips(); back to IDLE if the kernel refuses the address
 *     HELD -> IDLE          stop; the state is STOPPING until the removal succeeds
 *
 * A held address is either on its interface, or absent for a recorded reason.
 */
enum fip_state {
	FIP_IDLE,
	FIP_CHECKING, /* Probes have been sent; the address is not assigned yet. */
	FIP_ADDING,   /* Ready; the next net_add_pending_fips() adds it in a batch. */
	FIP_HELD,
	FIP_STOPPING, /* The removal failed; the next net_fip_stop() tries again. */
};

/* The space that a message has for an interface name next to an IPv6 address. */
#define FIP_NAME_SIZE 32

/* A running query of net_fip_start_query(). It is independent of the floating IP's state. */
struct query_state {
	bool active;
	bool claims;	/* Send RFC 5227 probes instead of neutral requests. */
	bool disturbed; /* The link changed, so replies may have been lost. */
	unsigned int probes_left;
	uint64_t gap_us;
	ha_time at;			/* Time of the next probe, or of the end of the query. */
	char contender[NET_MAC_STRLEN]; /* A host that is also probing for the address. */
	char foreign[NET_MAC_STRLEN];	/* A host other than `peer` that has replied. */
	struct mac_list peer;
	uint16_t peer_index;
};

/* Another host that also has the floating IP (lib/net/remote_dup.c). */
struct remote_dup_state {
	uint64_t interval_us; /* Interval between probes; 0 if there is no duplicate. */
	ha_time at;
	bool probed, replied;
	/* Advances with each defending announcement, to limit their rate. */
	ha_time rate_limit_until;
	ha_time last_seen; /* HA_TIME_ZERO if never. */
	uint8_t mac[NET_MAC_SIZE];
	bool reported; /* NET_EVENT_CONFLICT has been sent. */
	bool watched;  /* The address is probed periodically to detect duplicates. */
};

/* A local duplicate that we removed. */
struct removal {
	struct net_ip ip;
	ha_time at;
};
#define REMOVALS_MAX ((size_t)5 * NET_FIPS_MAX)

struct fip {
	enum fip_state state;
	bool dirty; /* The table changed, so process this floating IP immediately. */
	struct net_fip_config config;
	struct net_address address; /* .link is 0 until an interface has been chosen. */
	/* Interface name for messages; kept after the interface is gone. */
	char name[FIP_NAME_SIZE];
	int absent_error; /* -errno if it is held but not assigned; 0 if it is assigned. */
	char absent_reason[NET_TEXT_SIZE];
	uint8_t mac[NET_MAC_SIZE]; /* The MAC address that was announced. */

	bool running;	/* State of the link when it was last examined. */
	bool announced; /* At least one announcement of the current series was sent. */
	/* One of the two forms of ARP was sent; the other follows immediately. */
	bool second_arp_pending;
	bool suppress_event; /* Emit no event when it is next restored. */
	unsigned int announce_step;
	bool announce_urgent;	     /* just added: the first announcement is not rate-limited */
	bool check_gateway;	     /* This series also probes the gateway. */
	uint8_t announce_packets;    /* sent in the previous step */
	uint8_t announce_reserved;   /* packets that are already counted against the rate limit */
	unsigned int next_neighbour; /* the next one to get a unicast copy */
	unsigned int probes_left;
	ha_time announce_at;
	ha_time probe_at;
	ha_time check_end;
	ha_time renewed_at;  /* When its lifetime was last renewed. */
	ha_time quiet_until; /* No conflict event is sent before this time. */
	ha_time added_at;
	/* While absent: the earliest time to add it again; HA_TIME_ZERO for as soon as possible. */
	ha_time readd_at;
	/* The delay before `readd_at`; grows while it keeps being removed or refused. */
	uint64_t backoff_us;
	unsigned int removals; /* Removals by other programs since the last quiet period. */
	struct query_state query;
	struct remote_dup_state remote_dup;

	bool routes_due; /* Verify its routes at `routes_at`. */
	bool routes_renew;
	char routes_errmsg[NET_TEXT_SIZE]; /* Describes a missing route, or is "". */
	ha_time routes_at;
	ha_time source_at; /* the routes of the key `source` are derived again then */
};

/* One fip_run_state_machine() or one received claim produces at most this many events. */
#define FIP_EVENTS_MAX 5
#define EVENTS_SIZE    ((size_t)FIP_EVENTS_MAX * NET_FIPS_MAX)

/* The routes and rules that are installed together with a floating IP. */
struct routes {
	struct net_route *list;
	uint8_t n;
	/* Number of configured routes. Those of the key `source` follow them in `list`. */
	uint8_t configured;
};
#define SOURCE_ROUTES 2 /* to the subnet, and the default route */
#define SOURCE_WORDS  8

/* A host in the kernel's neighbour table on the interface of a floating IP. */
struct neighbour {
	int link;
	uint8_t mac[NET_MAC_SIZE];
};
#define NEIGHBOURS_MAX 256

/* The default gateway of one interface and address family (gateway.c). */
struct gateway {
	int link; /* 0: the entry is unused */
	uint8_t family;
	struct net_ip ip; /* family 0: there is no gateway */
	ha_time looked_up;
	bool waiting;	     /* A reply is outstanding. */
	unsigned int probes; /* sent since `since` */
	ha_time since, probe_at;
	uint64_t recovered_us; /* Delay of a late reply that has not been reported yet, or 0. */
	bool has_mac;
	uint8_t mac[NET_MAC_SIZE];
};

struct net {
	struct netlink netlink;
	struct sock arp;
	struct sock nd;
	int epoll;
	net_guard_fn *guard; /* may be NULL */
	void *guard_userdata;
	net_lease_fn *has_lease; /* may be NULL */
	void *lease_userdata;
	struct net_table table;
	bool table_stale;    /* Netlink messages were lost, so a new dump is needed. */
	bool filters_stale;  /* the set of addresses changed */
	bool sources_stale;  /* the order of addresses may have changed */
	ha_time sources_at;  /* The order of addresses is not checked before this time. */
	ha_time retry_at;    /* When to retry a failed dump or filter update. */
	bool unfinished;     /* The last dispatch left work undone. */
	bool claims_pending; /* That work includes unread ARP or ND messages. */
	bool addresses_changed, links_changed; /* Pending events. */
	int recovered_link; /* the link that has just got its carrier back; 0: none */

	ha_time started_at; /* when a floating IP was last started */
	ha_time watch_at;   /* Time of the next round of probes for remote duplicates. */
	size_t watch_next;  /* The floating IP with which that round starts. */
	struct removal removals[REMOVALS_MAX]; /* A ring buffer; `n_removals` is the total count. */
	size_t n_removals;

	/* The packets sent so far use up the rate limit until this time. */
	ha_time announce_budget_at;
	struct neighbour neighbours[NEIGHBOURS_MAX];
	size_t n_neighbours;
	ha_time neighbours_at; /* when they were read */
	struct gateway gateways[NET_GATEWAYS_MAX];

	struct fip fips[NET_FIPS_MAX];
	size_t fips_used;	       /* All entries from this index on are idle. */
	uint16_t adding[NET_FIPS_MAX]; /* The floating IPs in FIP_ADDING, in start order. */
	size_t n_adding;
	struct routes routes[NET_FIPS_MAX];
	/*
	 * For large routing tables: one bit per hash value of the source addresses in their routes.
	 */
	uint64_t route_sources[SOURCE_WORDS];
	ha_time route_sources_until;
	unsigned int routes_restored; /* by foreign_routes_restore(), in total */
	struct net_event events[EVENTS_SIZE];
	bool dropped[EVENTS_SIZE]; /* The event was cancelled by a stop. */
	size_t events_at, events_n;
};

/* Call this immediately before each send, because a netlink request may have blocked. */
static inline bool net_has_lease(const struct net *net)
{
	return !net->has_lease || net->has_lease(net->lease_userdata);
}

/* lib/net/events.c: the event queue that net_next_event() reads */
bool net_event_queue_has_space(const struct net *net);
/* Queues an event and returns its text buffer of NET_TEXT_SIZE bytes. */
char *net_queue_event(struct net *net, const struct fip *f, enum net_event_type type, int error);
void net_queue_query_result(struct net *net, const struct fip *f, enum net_query_result result,
			    const char *text);
/* Cancels the queued events of a floating IP that was stopped. */
void net_cancel_fip_events(struct net *net, uint16_t fip);

/*
 * lib/net/netlink_monitor.c: applies pending netlink messages to the table. Returns false if more
 * are waiting.
 */
bool net_drain_notifications(struct net *net);
_must_check_ int net_resync_table(struct net *net);
/* Fills an empty table with all current addresses. */
_must_check_ int net_dump_addresses_to_table(struct net *net, struct net_table *table);
_must_check_ int net_update_socket_filters(struct net *net);

/* lib/net/address_order.c: reorders floating IPs after the node's own addresses. */
void net_fix_address_order(struct net *net, ha_time now);

/* announce.c */
/* Begins a series of announcements, with a NET_EVENT_ANNOUNCED. */
void announce_restart_series(struct fip *f, ha_time now);
/* The same for an address that was just added. */
void announce_new_address(struct fip *f, ha_time now);
/* Begins a series for each address on `link`, without events and without a gateway check. */
void announce_restart_on_link(struct net *net, int link, ha_time now);
/* Sends one announcement now. */
_must_check_ int announce_send_now(struct net *net, const struct fip *f,
				   const struct net_link *link);
/* Queues the packets that are due. They are sent in a batch, at the latest by announce_flush(). */
void announce_queue_due(struct net *net, struct fip *f, ha_time now);
void announce_flush(struct net *net);
/* Probes for the address. With `claims`, the probe signals that we are about to take it. */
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

/* gateway.c */
/* Probes the gateway of this address's interface until it answers. */
void gateway_start_probing(struct net *net, const struct fip *f, ha_time now);
void gateway_send_due_probes(struct net *net, ha_time now);
ha_time gateway_deadline(const struct net *net);
/* Returns true if the packet is a late answer: announcements on `link` may have been lost. */
bool gateway_handle_reply(struct net *net, const struct packet_claim *claim, int link, ha_time now);
/*
 * Writes net_ip_last_32_bits() of each gateway whose answer is awaited, and returns their number.
 */
size_t gateway_list_address_tails(const struct net *net, int family,
				  uint32_t ret[NET_GATEWAYS_MAX]);
/* Returns the gateway's MAC address, or NULL if it has not answered yet. */
const uint8_t *gateway_get_mac(const struct net *net, const struct fip *f);

/*
 * lib/net/remote_dup.c: other hosts that have an address we hold, and may attract its clients.
 * Returns true if the duplicate has not been reported yet.
 */
bool remote_dup_record_claim(struct fip *f, const struct packet_claim *claim, ha_time now);
void remote_dup_probe_and_defend(struct net *net, struct fip *f, const struct net_link *link,
				 ha_time now);
bool remote_dup_is_watched(const struct fip *f);
/* Probes for some of the watched addresses if a round is due. */
void remote_dup_probe_round(struct net *net, ha_time now);

/* lib/net/remote_dup.c: queries of net_fip_start_query() */
void fip_query_start(struct net *net, struct fip *f, const struct net_query *query, ha_time now);
void fip_query_advance(struct net *net, struct fip *f, ha_time now);
ha_time fip_query_deadline(const struct fip *f);
void fip_query_handle_claim(struct net *net, struct fip *f, const struct packet_claim *claim);
/* Ends the query and queues its event. Does nothing if no query is active. */
void fip_query_finish(struct net *net, struct fip *f, enum net_query_result result,
		      const char *text);

/* route.c */
/* Replaces the stored routes with a copy of those in `config`. */
_must_check_ int routes_copy_from_config(struct net *net, const struct fip *f,
					 const struct net_fip_config *config);
/* Installs all routes and rules. On failure installs none, and returns -errno with a message. */
_must_check_ int routes_install_all(struct net *net, struct fip *f, char ret_text[NET_TEXT_SIZE]);
void routes_remove_all(struct net *net, struct fip *f);
/*
 * Schedules all routes for reinstallation. While the address was absent, they were deleted or lost
 * their source.
 */
void routes_schedule_reinstall(struct fip *f);
/*
 * Schedules a check of the routes after a change. With `only_missing`, only retries routes that are
 * known to be missing.
 */
void routes_schedule_check(struct net *net, bool only_missing);
void routes_repair_if_due(struct net *net, struct fip *f, ha_time now);
/* Removes all our routes and rules that no held floating IP uses. */
_must_check_ int routes_remove_orphans(struct net *net);

/* foreign_routes.c */
struct saved_routes {
	struct net_ip address;
	struct nlmsghdr **list;
	size_t n;
	uint64_t sources[SOURCE_WORDS];
};
/* Call before removing `ip`: saves the foreign routes that have it as their source. */
void foreign_routes_save(struct net *net, const struct net_ip *ip, struct saved_routes *ret);
/*
 * Call after the removal: restores the routes that the kernel deleted, without that source, and
 * frees the list.
 */
void foreign_routes_restore(struct net *net, struct saved_routes *saved);
/* The routes that make `f` the source address. Returns their number, or -errno. */
int foreign_routes_derive_source(const struct fip *f, struct net_route ret[static SOURCE_ROUTES]);

/* fip.c */
/*
 * Chooses the interface, and sets address.link, address.prefix and name. Returns -ENODEV or
 * -ENETDOWN if there is none at the moment, or -EINVAL if there can never be one, with a message in
 * *ret_text.
 */
_must_check_ int fip_choose_link(const struct net *net, struct fip *f,
				 char ret_text[NET_TEXT_SIZE]);
/*
 * Returns true if the floating IP on `link` (which may be NULL) belongs to another program and is
 * harmless: the link has no ARP (net_link_is_noarp()), and we would not choose it.
 */
bool fip_is_ignored_on_link(const struct net *net, const struct net_fip_config *config,
			    const struct net_link *link);
uint8_t fip_choose_prefix(const struct net_table *t, const struct fip *f);
/*
 * Removes exactly this address entry, without affecting others. `current` means that the table
 * reflects all messages from the kernel.
 */
int fip_remove_address_entry(struct net *net, const struct net_address *entry, bool current);
/*
 * Removes an address from a link, with any prefix, and verifies the removal. Returns 0 or -errno.
 */
_must_check_ int fip_remove_address_verified(struct net *net, int link, const struct net_ip *ip);
/*
 * Check that `config` is valid and, in the second case, that it can be started as number `fip`.
 * Return 0 or -errno.
 */
_must_check_ int fip_check_config(const struct net_fip_config *config, struct net_ip *ret_ip);
_must_check_ int fip_check_start(const struct net *net, uint16_t fip,
				 const struct net_fip_config *config, struct net_ip *ret_ip);
void fip_run_state_machine(struct net *net, struct fip *f, ha_time now);
/* Reads ARP or ND messages from other hosts. Returns false if more are waiting. */
bool fip_receive_claims(struct net *net, struct sock *s, ha_time now);
ha_time fip_deadline(const struct fip *f);
void fip_renew_lifetime(struct net *net, struct fip *f, ha_time now);

#endif
