/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_NET_INTERNAL_H
#define HF_NET_INTERNAL_H

#include "include/net.h"
#include "net/netlink.h"
#include "net/sock.h"

/* DEFEND_INTERVAL of RFC 5227: at most one conflict event and one defence in this time. */
#define DEFEND_INTERVAL_US (10 * USEC_PER_SEC)
#define PROBES		   3
/* Gaps between questions to a rival, another host that has the address too: they grow. */
#define REMOTE_DUP_MIN_US	(5 * USEC_PER_MSEC)
#define REMOTE_DUP_MAX_US	USEC_PER_SEC
#define REMOTE_DUP_REPLY_US (20 * USEC_PER_MSEC)

/*
 *               somebody has it, or the kernel refuses it
 *        +-------------------+
 *        v                   |   nobody answers, or can be asked
 *      IDLE --start--> CHECKING -------------> ADDING --net_add()--> HELD --stop--> IDLE
 *        |                                                      ^               ^
 *        +---start, proven--------------------------------------+    ENDING ----+
 *
 * Held, it is where it belongs, or away with its cause.
 */
enum fip_state {
	FIP_IDLE,
	FIP_CHECKING, /* probes are out, the address is not there yet */
	FIP_ADDING,   /* not there yet, but nothing is in the way: it is added with others */
	FIP_HELD,
	FIP_STOPPING, /* it could not be removed: that is for the next net_fip_stop() */
};

/* What a text has room for beside an IPv6 address. */
#define FIP_NAME_SIZE 32

/* A question of net_fip_ask(), in whatever state the floating IP is. */
struct query_state {
	bool active;
	bool claims;	   /* by probes */
	bool disturbed;	   /* something has happened to the link: answers may be lost */
	unsigned int probes_left; /* questions still to be sent */
	uint64_t gap_us;
	ha_time at;			/* of the next question, or of the end */
	char contender[NET_MAC_STRLEN]; /* who probes it too */
	char foreign[NET_MAC_STRLEN];	/* who has replied, other than `peer` */
	struct mac_list peer;
	uint16_t peer_index;
};

/* Another host that has the floating IP too (rival.c). */
struct remote_dup_state {
	uint64_t interval_us; /* between questions to it; 0: there is none */
	ha_time at;
	bool probed, replied;
	ha_time rate_limit_until; /* runs ahead with each announcement against it, to slow them down */
	ha_time last_seen; /* heard; ZERO: never */
	uint8_t mac[NET_MAC_SIZE];
	bool reported;    /* it has had its event */
	bool watched; /* the address is asked for now and then, to find a rival */
};

/* An address that somebody else had put here, and that was taken away. */
struct removal {
	struct net_ip ip;
	ha_time at;
};
#define REMOVALS_MAX ((size_t)5 * NET_FIPS_MAX)

struct fip {
	enum fip_state state;
	bool dirty; /* the table changed: look at it whatever the time */
	struct net_fip_config config;
	struct net_address address; /* .link is 0 while none was chosen */
	char name[FIP_NAME_SIZE];   /* of the link, for texts, also after its end */
	int absent_error;		    /* -errno: it is held, but not there; 0: it is there */
	char absent_reason[NET_TEXT_SIZE];    /* why it is away */
	uint8_t mac[NET_MAC_SIZE];  /* as announced */

	bool running;	/* the link, when last looked */
	bool announced; /* at least once since the last doubt */
	bool second_arp_pending;	/* announced in one of the two forms of ARP; the other follows at once */
	bool suppress_event;	/* its next return is not told */
	unsigned int announce_step;
	bool announce_urgent;	     /* just added: the first announcement is not rate-limited */
	bool check_gateway;	     /* this series asks whether the gateway answers */
	uint8_t announce_packets;    /* sent in the previous step */
	uint8_t announce_reserved;   /* packets that are already counted against the rate limit */
	unsigned int next_neighbour; /* the next one to get a unicast copy */
	unsigned int probes_left;
	ha_time announce_at;
	ha_time probe_at;
	ha_time check_end;
	ha_time renewed_at;     /* its lifetime began then */
	ha_time quiet_until;   /* no conflict event before */
	ha_time added_at;	       /* last */
	ha_time readd_at;	       /* away: not before; HA_TIME_ZERO: as soon as its place is there */
	uint64_t backoff_us;      /* the wait before `put_at`; grows while it is removed or refused */
	unsigned int removals; /* by others, since it was left alone for a while */
	struct query_state query;
	struct remote_dup_state remote_dup;

	bool routes_due; /* look whether all of its routes are there, at `routes_at` */
	bool routes_renew;
	char routes_errmsg[NET_TEXT_SIZE]; /* which one is missing, and why; "": none */
	ha_time routes_at;
	ha_time source_at; /* the routes of the key `source` are derived again then */
};

/* A fip_step() or a claim gives at most this many events. */
#define FIP_EVENTS_MAX 5
#define EVENTS_SIZE    ((size_t)FIP_EVENTS_MAX * NET_FIPS_MAX)

/* The routes and rules that are there while a floating IP is. */
struct routes {
	struct net_route *list;
	uint8_t n;
	uint8_t configured; /* the routes of the key `source` follow; `list` has room for them */
};
#define SOURCE_ROUTES 2 /* to the subnet, and the default route */
#define SOURCE_WORDS  8

/* A host that the kernel has talked to on the interface of a floating IP. */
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
	bool waiting;	     /* for an answer */
	unsigned int probes; /* sent since `since` */
	ha_time since, probe_at;
	uint64_t recovered_us; /* it answered after so long, and that is not reported yet; or 0 */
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
	bool table_stale;   /* netlink messages were lost: take a dump */
	bool filters_stale; /* the set of addresses changed */
	bool sources_stale; /* the order of addresses may have changed */
	ha_time sources_at; /* not looked at before */
	ha_time retry_at;   /* when to try a failed dump or change of filters again */
	bool unfinished;    /* the last dispatch left work */
	bool claims_pending;   /* messages of other hosts are among that work */
	bool addresses_changed, links_changed; /* events to be given */
	int recovered_link; /* the link that has just got its carrier back; 0: none */

	ha_time started_at;		       /* when a floating IP was last started */
	ha_time watch_at;		       /* next round of questions for rivals */
	size_t watch_next;		       /* who is first in it */
	struct removal removals[REMOVALS_MAX]; /* a ring; `n_removals` counts all of them */
	size_t n_removals;

	ha_time announce_budget_at; /* the packets so far use up the rate limit until then */
	struct neighbour neighbours[NEIGHBOURS_MAX];
	size_t n_neighbours;
	ha_time neighbours_at; /* when they were read */
	struct gateway gateways[NET_GATEWAYS_MAX];

	struct fip fips[NET_FIPS_MAX];
	size_t fips_used;	       /* all beyond are idle */
	uint16_t adding[NET_FIPS_MAX]; /* the floating IPs in FIP_ADDING, in their order */
	size_t n_adding;
	struct routes routes[NET_FIPS_MAX];
	/* Of a large routing table: a bit for the hash of each source address in its routes. */
	uint64_t route_sources[SOURCE_WORDS];
	ha_time route_sources_until;
	unsigned int routes_restored; /* by foreign_routes_restore(), in total */
	struct net_event events[EVENTS_SIZE];
	bool dropped[EVENTS_SIZE]; /* taken back by a stop */
	size_t events_at, events_n;
};

/* Asked immediately before each send, because a netlink request may have blocked. */
static inline bool net_has_lease(const struct net *net)
{
	return !net->has_lease || net->has_lease(net->lease_userdata);
}

/* events.c: they wait for the caller of net_next_event() */
bool net_event_queue_has_space(const struct net *net);
/* Queues an event and returns where its text goes, NET_TEXT_SIZE bytes. */
char *net_queue_event(struct net *net, const struct fip *f, enum net_event_type type, int error);
void net_queue_query_result(struct net *net, const struct fip *f, enum net_query_result result, const char *text);
/* Takes back the events of a floating IP that has stopped. */
void net_cancel_fip_events(struct net *net, uint16_t fip);

/* monitor.c: keeps the table. Returns false if more is waiting. */
bool net_drain_notifications(struct net *net);
_must_check_ int net_resync_table(struct net *net);
/* Adds all addresses that there are to an empty table. */
_must_check_ int net_dump_addresses_to_table(struct net *net, struct net_table *table);
_must_check_ int net_update_socket_filters(struct net *net);

/* source.c: puts floating IPs behind the node's own addresses. */
void net_fix_address_order(struct net *net, ha_time now);

/* announce.c */
/* Begins a series of announcements, with a NET_EVENT_ANNOUNCED. */
void announce_restart_series(struct fip *f, ha_time now);
/* The same for an address that was just added. */
void announce_new_address(struct fip *f, ha_time now);
/* Begins a series for each address on `link`, without events and without a gateway check. */
void announce_restart_on_link(struct net *net, int link, ha_time now);
/* Sends one announcement now. */
_must_check_ int announce_send_now(struct net *net, const struct fip *f, const struct net_link *link);
/* What is due goes with that of others, at the latest with announce_flush(). */
void announce_queue_due(struct net *net, struct fip *f, ha_time now);
void announce_flush(struct net *net);
/* Asks who has the address. `claims`: as who is about to take it. */
_must_check_ int dad_send_probe(struct net *net, const struct fip *f, const struct net_link *link,
			    bool claims);
/* The same probe, to one hardware address; NULL: to all hosts. */
_must_check_ int dad_send_probe_to(struct net *net, const struct fip *f, const struct net_link *link,
			       bool claims, const uint8_t *mac);
void dad_restart_probes(struct fip *f, ha_time now);
void dad_send_due_probe(struct net *net, struct fip *f, ha_time now);
/* Clients are to be answered at once: after link_back. */
void neighbours_flush_unresolved(struct net *net);

/* gateway.c */
/* Probes the gateway of this address's interface until it answers. */
void gateway_start_probing(struct net *net, const struct fip *f, ha_time now);
void gateway_send_due_probes(struct net *net, ha_time now);
ha_time gateway_deadline(const struct net *net);
/* Returns true if the packet is a late answer: announcements on `link` may have been lost. */
bool gateway_handle_reply(struct net *net, const struct packet_claim *claim, int link, ha_time now);
/* Writes net_ip_tail() of each gateway whose answer is awaited, and returns their number. */
size_t gateway_list_address_tails(const struct net *net, int family, uint32_t ret[NET_GATEWAYS_MAX]);
/* NULL if it has not answered yet. */
const uint8_t *gateway_get_mac(const struct net *net, const struct fip *f);

/* rival.c: other hosts that have what is held here: clients may go there. True: it is news. */
bool remote_dup_record_claim(struct fip *f, const struct packet_claim *claim, ha_time now);
void remote_dup_probe_and_defend(struct net *net, struct fip *f, const struct net_link *link, ha_time now);
bool remote_dup_is_watched(const struct fip *f);
/* Asks for some of the addresses that are watched, if it is time. */
void remote_dup_probe_round(struct net *net, ha_time now);

/* rival.c: questions of net_fip_ask() */
void fip_query_start(struct net *net, struct fip *f, const struct net_query *query,
		    ha_time now);
void fip_query_advance(struct net *net, struct fip *f, ha_time now);
ha_time fip_query_deadline(const struct fip *f);
void fip_query_handle_claim(struct net *net, struct fip *f, const struct packet_claim *claim);
/* With its one event; nothing if there is no question. */
void fip_query_finish(struct net *net, struct fip *f, enum net_query_result result, const char *text);

/* route.c */
/* Keeps a copy of the routes of `config`, instead of the former ones. */
_must_check_ int routes_copy_from_config(struct net *net, const struct fip *f,
			     const struct net_fip_config *config);
/* Adds all routes and rules, or none: then -errno and *ret_text. */
_must_check_ int routes_install_all(struct net *net, struct fip *f, char ret_text[NET_TEXT_SIZE]);
void routes_remove_all(struct net *net, struct fip *f);
/* The address was away, so its routes are gone or lack their source: all are to be put anew. */
void routes_schedule_reinstall(struct fip *f);
/* Something has changed: routes may be gone; with `only_missing`, missing ones could come back. */
void routes_schedule_check(struct net *net, bool only_missing);
void routes_repair_if_due(struct net *net, struct fip *f, ha_time now);
/* Removes all routes and rules of ours that no floating IP that is held here has. */
_must_check_ int routes_remove_orphans(struct net *net);

/* foreign_routes.c */
struct saved_routes {
	struct net_ip address;
	struct nlmsghdr **list;
	size_t n;
	uint64_t sources[SOURCE_WORDS];
};
/* Before `ip` is removed: saves the routes of others that have it as their source. */
void foreign_routes_save(struct net *net, const struct net_ip *ip, struct saved_routes *ret);
/* Afterwards: adds those that the kernel has deleted, without that source, and frees the list. */
void foreign_routes_restore(struct net *net, struct saved_routes *saved);
/* The routes that make `f` the source address. Returns their number, or -errno. */
int foreign_routes_derive_source(const struct fip *f, struct net_route ret[static SOURCE_ROUTES]);

/* fip.c */
/*
 * Fills address.link, address.prefix and name. On failure *ret_text and -ENODEV,
 * -ENETDOWN: there is no place for it now; -EINVAL: there cannot be one.
 */
_must_check_ int fip_choose_link(const struct net *net, struct fip *f, char ret_text[NET_TEXT_SIZE]);
/* This floating IP on that link (or NULL) is somebody else's, and does no harm: the link is quiet
 * (net_link_is_quiet()), and ours would not go there. */
bool fip_is_ignored_on_link(const struct net *net, const struct net_fip_config *config,
		    const struct net_link *link);
uint8_t fip_choose_prefix(const struct net_table *t, const struct fip *f);
/* Removes this address and no other. `current`: the table has seen all messages of the kernel. */
int fip_remove_address_entry(struct net *net, const struct net_address *entry, bool current);
/* Takes one address off one link, whatever its prefix, and verifies it. 0, -errno. */
_must_check_ int fip_remove_address_verified(struct net *net, int link, const struct net_ip *ip);
/* Whether `config` makes sense; and whether it can be started as number `fip`, too. 0, -errno. */
_must_check_ int fip_check_config(const struct net_fip_config *config, struct net_ip *ret_ip);
_must_check_ int fip_check_start(const struct net *net, uint16_t fip,
				 const struct net_fip_config *config, struct net_ip *ret_ip);
void fip_run_state_machine(struct net *net, struct fip *f, ha_time now);
/* Reads claims of other hosts. Returns false if more is waiting. */
bool fip_receive_claims(struct net *net, struct sock *s, ha_time now);
ha_time fip_deadline(const struct fip *f);
void fip_renew_lifetime(struct net *net, struct fip *f, ha_time now);

#endif
