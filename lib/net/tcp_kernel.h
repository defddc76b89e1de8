/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_NET_TCP_KERNEL_H
#define HF_LIB_NET_TCP_KERNEL_H

/*
 * Lists and aborts the TCP connections of this network namespace. These functions may block, and
 * return 0 or -errno unless their comment says otherwise.
 */

#include "lib/util/cleanup.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include <linux/inet_diag.h>

struct tcp_connection {
	/* The identity, in network byte order. IPv4 addresses have the form ::ffff:a.b.c.d. */
	uint16_t remote_port, local_port;
	struct in6_addr remote, local;
	/* The remaining fields are not sent to other nodes. */
	uint32_t due_ms; /* Time of the next tickle, modulo 2^32; unused while `tickles` is 0. */
	uint8_t tickles; /* Number of tickles sent so far. */
	bool forwarded;	 /* The entry comes from connection tracking, and not from a socket. */
};

struct tcp_socket {
	struct tcp_connection connection;
	uint8_t state; /* such as TCP_ESTABLISHED */
	uint8_t family;
	struct inet_diag_sockid id;
	bool has_file;		 /* A process has the socket open. */
	bool has_timer;		 /* The kernel will retransmit, or probe the peer. */
	uint8_t retries;	 /* consecutive retransmissions or probes without an answer */
	uint32_t unacknowledged; /* bytes in the send queue */
	uint64_t cgroup;	 /* ID of the cgroup in which the socket was created; 0: unknown */
};

/* Calls `fn` for each socket of either IP version whose state has its bit set in `states`. */
_must_check_ int tcp_kernel_list_sockets(uint32_t states,
					 void (*fn)(const struct tcp_socket *, void *),
					 void *userdata);
/*
 * Aborts a socket, which sends a reset to its peer. Returns -EOPNOTSUPP if the kernel was built
 * without CONFIG_INET_DIAG_DESTROY, and -ENOENT if the socket no longer exists.
 */
_must_check_ int tcp_kernel_abort_socket(const struct tcp_socket *socket);

struct tcp_counters {
	uint64_t active_opens, passive_opens, established;
};
/* Reads counters that change whenever a connection opens or an established connection closes. */
_must_check_ int tcp_kernel_read_counters(struct tcp_counters *ret);

/* Returns whether netfilter tracks any connection. The test loads no kernel module. */
bool tcp_kernel_tracks_connections(void);
/* Calls `fn` for each open connection whose destination netfilter translates (DNAT). */
_must_check_ int tcp_kernel_list_forwarded(void (*fn)(const struct tcp_connection *, void *),
					   void *userdata);

struct udp_flow {
	struct in6_addr destination; /* of the first packet, before NAT */
	bool forwarded;		     /* Netfilter translates the destination. */
	bool replied;
};
/* Deletes each UDP flow that `filter` accepts from connection tracking. */
_must_check_ int tcp_kernel_delete_udp_flows(bool (*filter)(const struct udp_flow *, const void *),
					     const void *userdata);

struct tcp_placement {
	unsigned int copies; /* the number of interfaces that have the address */
	unsigned int interface;
	bool routed; /* No interface with ARP or neighbour discovery has the address. */
};
/* Looks up the interfaces that have `ip`. `interfaces` comes from getifaddrs(3). */
struct ifaddrs;
struct tcp_placement tcp_kernel_locate_address(const struct ifaddrs *interfaces,
					       const struct in6_addr *ip);

/*
 * Sends a segment without data, with sequence and acknowledgement number 0, from the local to the
 * remote end (TC5). `flags` consists of TH_SYN and TH_ACK. `interface` matters only for link-local
 * addresses. The kernel refuses the segment unless the local address is assigned.
 */
_must_check_ int tcp_kernel_send_tickle(const struct tcp_connection *connection, uint8_t flags,
					unsigned int interface);

#endif
