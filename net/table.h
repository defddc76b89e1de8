/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_NET_TABLE_H
#define HF_NET_TABLE_H

/*
 * What the kernel told about links and addresses of this network namespace. As large as the
 * kernel's own table, which only the administrator can fill. No I/O.
 */

#include "net/ip.h"
#include "util/cleanup.h"

#include <stddef.h>

#define TABLE_NAME_SIZE	 16
#define TABLE_ALIAS_SIZE 128
/* Of link flags. <net/if.h> lacks it, and <linux/if.h> cannot be included beside it. */
#define LOWER_UP (1U << 16)

enum link_kind {
	LINK_OTHER,
	LINK_BOND, /* or team */
	LINK_BRIDGE,
};

struct net_link {
	int index;
	unsigned int flags; /* IFF_... */
	uint16_t type;	    /* ARPHRD_... */
	char name[TABLE_NAME_SIZE];
	uint8_t mac[NET_MAC_SIZE];
	bool has_mac;
	bool port;    /* of a bridge or bond, which has the addresses */
	bool router;  /* forwards IPv6 */
	bool promote; /* promote_secondaries, as of when it was read: there are no events */

	uint8_t kind;	  /* enum link_kind */
	bool port_failed; /* the bond does not use this port, whatever its carrier */
	int master;	  /* index; 0: none */
	int parent;	  /* index of the device below a VLAN, macvlan or tunnel; 0: none */
	uint32_t parent_namespace; /* 1 + the ID of the parent's namespace; 0: this one */
};

struct net_address {
	int link;
	struct net_ip ip;
	struct net_ip subnet; /* any address of the subnet; the peer of a point-to-point link */
	uint8_t prefix;
	uint8_t proto;	     /* IFA_PROTO; 0 where the kernel does not know it */
	uint32_t flags;	     /* IFA_F_... */
	uint32_t lifetime_s; /* of ours, when added; 0: for ever */
};

/* An alternative name. */
struct net_alias {
	int link;
	char name[TABLE_ALIAS_SIZE];
};

struct net_table {
	struct net_link *links;
	size_t n_links, links_size;
	struct net_alias *aliases;
	size_t n_aliases, aliases_size;
	struct net_address *addresses;
	size_t n_addresses, addresses_size;
};

/* Frees what it holds; an all-zero table is an empty one. */
void table_free_entries(struct net_table *t);

/* Add (result 1) or replace (0). -ENOMEM. */
_must_check_ int table_put_link(struct net_table *t, const struct net_link *link);
_must_check_ int table_put_address(struct net_table *t, const struct net_address *address);
/* Add what is known not to be there. 0 or -ENOMEM. */
_must_check_ int table_append_link(struct net_table *t, const struct net_link *link);
_must_check_ int table_append_address(struct net_table *t, const struct net_address *address);
_must_check_ int table_append_alias(struct net_table *t, int link, const char *name);
/* Returns how many there were. */
size_t table_drop_aliases(struct net_table *t, int link);
/* A link takes its addresses and names with it. */
void table_drop_link(struct net_table *t, int index);
void table_drop_address(struct net_table *t, const struct net_address *address);

/* The results are valid until the table changes. */
struct net_link *table_find_link(const struct net_table *t, int index);
/* By any of its names. */
struct net_link *table_find_link_by_name(const struct net_table *t, const char *name);
const struct net_address *table_find_address(const struct net_table *t, int link,
					const struct net_ip *ip);
/* The same address on any link but `link`, or NULL. One of somebody else on a quiet link does not
 * count (net_link_is_quiet()). */
const struct net_address *table_find_on_other_link(const struct net_table *t, int link,
						  const struct net_ip *ip);
/* The address of somebody else (neither `ip` itself nor marked as ours) whose subnet contains
 * `ip`, on `link` (0: on any link that is up and no port): longest prefix, then a running link,
 * then the lowest index. NULL if there is none. */
const struct net_address *table_find_subnet_address(const struct net_table *t, int link,
				       const struct net_ip *ip);
const struct net_address *table_find_link_local(const struct net_table *t, int link);
bool table_is_local_mac(const struct net_table *t, const uint8_t mac[NET_MAC_SIZE]);
/* The link of this address has no other one of this family, but for link-local ones and ours: it is
 * the node's own, in all likelihood. */
bool table_is_sole_address(const struct net_table *t, const struct net_address *address);
/* Other IPv4 addresses hang on this one: without promotion the kernel removes them with it. */
bool table_has_secondaries(const struct net_table *t, const struct net_address *address);

bool net_link_is_running(const struct net_link *link);
/* Has neighbours that ARP or ND can reach: Ethernet and what looks like it. */
bool net_link_uses_arp(const struct net_link *link);
/* Answers nobody for its addresses: loopback, dummy interfaces, tunnels. Servers behind a load
 * balancer (LVS, direct routing) have the address that it serves there. */
bool net_link_is_noarp(const struct net_link *link);

#endif
