/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_TABLE_H
#define HF_LIB_NET_TABLE_H

/*
 * A cache of the links and addresses in this network namespace. It grows as large as the kernel's
 * table, which only the administrator can fill. No I/O.
 */

#include "lib/net/ip.h"
#include "lib/util/cleanup.h"

#include <stddef.h>

#define TABLE_NAME_SIZE	 16
#define TABLE_ALIAS_SIZE 128
/* IFF_LOWER_UP. <net/if.h> lacks it, and <linux/if.h> cannot be included together with it. */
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
	bool port;    /* It is a port of a bridge or bond, which owns the addresses. */
	bool router;  /* forwards IPv6 */
	bool promote; /* promote_secondaries when the link was read; changes are not notified. */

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
	uint8_t proto;	     /* IFA_PROTO; 0 if the kernel does not support it. */
	uint32_t flags;	     /* IFA_F_... */
	uint32_t lifetime_s; /* The lifetime with which we add it; 0 for permanent. */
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

/* Frees the table's arrays. A zero-initialized table is empty. */
void table_free_entries(struct net_table *t);

/* Return 1 if the entry was added, 0 if it was replaced, or -ENOMEM. */
_must_check_ int table_put_link(struct net_table *t, const struct net_link *link);
_must_check_ int table_put_address(struct net_table *t, const struct net_address *address);
/* Append an entry that is known to be new. Return 0 or -ENOMEM. */
_must_check_ int table_append_link(struct net_table *t, const struct net_link *link);
_must_check_ int table_append_address(struct net_table *t, const struct net_address *address);
_must_check_ int table_append_alias(struct net_table *t, int link, const char *name);
/* Returns the number of aliases removed. */
size_t table_drop_aliases(struct net_table *t, int link);
/* Also drops the link's addresses and aliases. */
void table_drop_link(struct net_table *t, int index);
void table_drop_address(struct net_table *t, const struct net_address *address);

/* The results are valid until the table changes. */
struct net_link *table_find_link(const struct net_table *t, int index);
/* Matches the primary name and all alternative names. */
struct net_link *table_find_link_by_name(const struct net_table *t, const char *name);
const struct net_address *table_find_address(const struct net_table *t, int link,
					     const struct net_ip *ip);
/*
 * Finds the same address on any link except `link`, or returns NULL. Foreign addresses on links
 * without ARP are ignored (net_link_is_noarp()).
 */
const struct net_address *table_find_on_other_link(const struct net_table *t, int link,
						   const struct net_ip *ip);
/*
 * Finds an address of the node (neither `ip` itself nor marked as ours) whose subnet contains `ip`,
 * or returns NULL. If `link` is 0, all links that are up and not ports are searched. Prefers the
 * longest prefix, then a running link, then the lowest index.
 */
const struct net_address *table_find_subnet_address(const struct net_table *t, int link,
						    const struct net_ip *ip);
const struct net_address *table_find_link_local(const struct net_table *t, int link);
bool table_is_local_mac(const struct net_table *t, const uint8_t mac[NET_MAC_SIZE]);
/*
 * Returns true if the link has no other address of this family, apart from link-local ones and
 * ours. The address is then most likely the node's own.
 */
bool table_is_sole_address(const struct net_table *t, const struct net_address *address);
/*
 * Returns true if this is a primary IPv4 address with secondaries, which the kernel removes with it
 * unless promotion is enabled.
 */
bool table_has_secondaries(const struct net_table *t, const struct net_address *address);

bool net_link_is_running(const struct net_link *link);
/* Returns true if the link uses ARP and ND, as Ethernet and similar links do. */
bool net_link_uses_arp(const struct net_link *link);
/*
 * Returns true if the link does not answer ARP or ND: loopback, dummy interfaces and tunnels.
 * Servers behind a load balancer (LVS, direct routing) have the service address on such a link.
 */
bool net_link_is_noarp(const struct net_link *link);

#endif
