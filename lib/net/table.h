/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_TABLE_H
#define HF_LIB_NET_TABLE_H

/*
 * A cache of the interfaces (links) and addresses in this network namespace. Its size is not
 * limited, because it mirrors kernel tables that only the administrator can fill. These functions
 * perform no I/O.
 */

#include "lib/net/ip.h"
#include "lib/util/cleanup.h"

#include <stddef.h>

#define TABLE_NAME_SIZE	 16
#define TABLE_ALIAS_SIZE 128
/* A copy of IFF_LOWER_UP from <linux/if.h>, which conflicts with <net/if.h>. */
#define LOWER_UP (1U << 16)

enum link_kind {
	LINK_OTHER,
	LINK_BOND, /* A bond or a team device. */
	LINK_BRIDGE,
};

struct net_link {
	int index;
	unsigned int flags; /* the kernel's IFF_* interface flags */
	uint16_t type;	    /* the kernel's ARPHRD_* hardware type */
	char name[TABLE_NAME_SIZE];
	uint8_t mac[NET_MAC_SIZE];
	bool has_mac;
	/*
	 * The interface is a port of a bridge or bond, so addresses must be added to the master
	 * device instead.
	 */
	bool port;
	bool router; /* IPv6 forwarding is enabled on the interface. */
	/*
	 * The promote_secondaries setting as last read. It may be stale, because the kernel does
	 * not notify changes.
	 */
	bool promote;

	uint8_t kind; /* enum link_kind */
	bool guest;   /* The interface leads to a local guest or nowhere, and not to the network. */
	bool port_failed; /* The bond does not use this port, even if the port has a carrier. */
	/* The index of the master device, such as a bond or bridge, or 0 if there is none. */
	int master;
	/* The index of the device underneath a VLAN, macvlan or tunnel, or 0 if there is none. */
	int parent;
	/*
	 * The ID of the parent's network namespace plus 1, or 0 if the parent is in this namespace.
	 */
	uint32_t parent_namespace;
};

struct net_address {
	int link;
	struct net_ip ip;
	/*
	 * An address that identifies the subnet. On a point-to-point link, it is the peer's
	 * address.
	 */
	struct net_ip subnet;
	uint8_t prefix;
	/*
	 * The IFA_PROTO value, which identifies the program that added the address, or 0 if the
	 * kernel does not support IFA_PROTO.
	 */
	uint8_t proto;
	uint32_t flags; /* the kernel's IFA_F_* address flags */
	/*
	 * The lifetime in seconds with which Holdfast adds the address, or 0 for a permanent
	 * address.
	 */
	uint32_t lifetime_s;
};

/* An alternative name of a network interface. */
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

/*
 * These two functions insert or replace an entry. They return 1 if it was inserted, 0 if it
 * replaced an existing entry, or -ENOMEM.
 */
_must_check_ int table_put_link(struct net_table *t, const struct net_link *link);
_must_check_ int table_put_address(struct net_table *t, const struct net_address *address);
/* These functions append an entry that the caller knows to be new. They return 0 or -ENOMEM. */
_must_check_ int table_append_link(struct net_table *t, const struct net_link *link);
_must_check_ int table_append_address(struct net_table *t, const struct net_address *address);
_must_check_ int table_append_alias(struct net_table *t, int link, const char *name);
/* Removes all alternative names of an interface from the table, and returns how many there were. */
size_t table_drop_aliases(struct net_table *t, int link);
/* Removes an interface from the table, together with its addresses and alternative names. */
void table_drop_link(struct net_table *t, int index);
void table_drop_address(struct net_table *t, const struct net_address *address);

/* The following lookups return pointers into the table, which are valid until the table changes. */
struct net_link *table_find_link(const struct net_table *t, int index);
/* Returns the interface whose primary name or one of whose alternative names is `name`, or NULL. */
struct net_link *table_find_link_by_name(const struct net_table *t, const char *name);
const struct net_address *table_find_address(const struct net_table *t, int link,
					     const struct net_ip *ip);
/*
 * Returns an entry for the same address on any interface except `link`, or NULL. An address that
 * another program has put on an interface without ARP (net_link_is_noarp()) is ignored.
 */
const struct net_address *table_find_on_other_link(const struct net_table *t, int link,
						   const struct net_ip *ip);
/*
 * Returns one of the node's own addresses whose subnet contains `ip`, or NULL. Floating IPs and
 * `ip` itself do not count as own addresses. If `link` is 0, all interfaces that are up and are not
 * bond or bridge ports are searched. The longest prefix wins, then an interface with a carrier,
 * then the lowest interface index.
 */
const struct net_address *table_find_subnet_address(const struct net_table *t, int link,
						    const struct net_ip *ip);
const struct net_address *table_find_link_local(const struct net_table *t, int link);
bool table_is_local_mac(const struct net_table *t, const uint8_t mac[NET_MAC_SIZE]);
/*
 * Returns whether this is the only address of its family on the interface, not counting link-local
 * addresses and floating IPs. Such an address is most likely the node's own.
 */
bool table_is_sole_address(const struct net_table *t, const struct net_address *address);
/*
 * Returns whether this is a primary IPv4 address that has secondary addresses. The kernel removes
 * the secondary addresses together with the primary unless promote_secondaries is enabled.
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
