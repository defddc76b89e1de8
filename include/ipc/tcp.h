/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_TCP_H
#define HF_IPC_TCP_H

/*
 * Interface of `holdfast-tcp`, the helper that ends the TCP connections of a floating IP that moves
 * (docs/design/tcp.md). The helper's standard input is a SOCK_SEQPACKET socket to the daemon. Both
 * programs must come from the same build.
 */

#include "include/cluster.h"
#include "include/event.h"

#include <netinet/in.h>
#include <stddef.h>
#include <string.h>

#define TCP_PROGRAM "holdfast-tcp"
/* Appended to the daemon's socket path to name the socket on which the helper receives lists. */
#define TCP_SOCKET_SUFFIX ".tcp"
#define TCP_PATH_SIZE	  108 /* Size of a Unix socket path. */
/*
 * A client of the node proxy puts this prefix before a node name to reach the helper of that node.
 * The remote proxy first sends one byte to that helper: the index of the originating node.
 */
#define TCP_TARGET_PREFIX "tcp "

enum tcp_address_state {
	TCP_ADDRESS_ABSENT, /* This node does not have the address. */
	TCP_ADDRESS_HELD,
	/* This node still has the address, and waits for the helper to reset its connections. */
	TCP_ADDRESS_RESETTING,
};

struct tcp_address {
	struct in6_addr ip; /* An IPv4 address has the form ::ffff:a.b.c.d. */
	node_mask backups;  /* The nodes that keep a copy of this node's list (TC3). */
	uint8_t state;	    /* enum tcp_address_state */
	uint8_t owner;	    /* The member to which the group is assigned, or NODE_NONE. */
	/* With TCP_ADDRESS_RESETTING: the address moves to another node, rather than stops. */
	bool moving;
	uint8_t n_online; /* The resources of its group that are online here, at most 255. */
};

/* The daemon sends its complete state whenever any part of it changes. */
struct tcp_settings {
	uint32_t size;	     /* Size of this struct, used to reject another build. */
	uint32_t generation; /* Increases with each message. */
	node_mask members;
	uint8_t self;
	/* Also list the connections that destination NAT forwards to a container or host (TC7). */
	bool list_forwarded;
	uint16_t n_addresses;
	char agent_socket[TCP_PATH_SIZE];
	char node_name[NODES_MAX][NAME_SIZE];
	struct tcp_address address[RESOURCES_MAX]; /* Only `n_addresses` entries are sent. */
};

static inline size_t tcp_settings_message_size(const struct tcp_settings *settings)
{
	return offsetof(struct tcp_settings, address) +
	       settings->n_addresses * sizeof(struct tcp_address);
}

enum tcp_report_type {
	/* The settings with the generation `number` are applied, and their resets are sent. */
	TCP_REPORT_APPLIED,
	TCP_REPORT_RESET,   /* `number` connections of `ip` were reset. */
	TCP_REPORT_TICKLED, /* `number` clients of `ip` were sent their first tickle. */
	TCP_REPORT_PROBLEM, /* `text` describes a problem. */
};

/* A message from the helper to the daemon. */
struct tcp_report {
	uint32_t type; /* enum tcp_report_type */
	uint32_t number;
	struct in6_addr ip;
	char text[EVENT_TEXT_SIZE];
};

/* Converts 4 (AF_INET) or 16 bytes in network order to the form of tcp_address.ip. */
static inline struct in6_addr tcp_ip_from(int family, const void *bytes)
{
	struct in6_addr ip = {.s6_addr = {[10] = 0xff, [11] = 0xff}};

	if (family == AF_INET)
		memcpy(ip.s6_addr + 12, bytes, 4);
	else
		memcpy(ip.s6_addr, bytes, 16);
	return ip;
}

#endif
