/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_PORT_H
#define HF_LIB_UTIL_PORT_H

/* Identifies the process that occupies a port. This scans /proc and can be slow. */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/types.h>

struct port_socket {
	struct sockaddr_storage address; /* without the port; an IPv4-mapped one is given as IPv4 */
	uint16_t port;
	bool udp;
	unsigned long inode;
};

/* Calls `fn` for each listening TCP socket and each unconnected UDP socket. */
void port_for_each_listener(void (*fn)(const struct port_socket *, void *), void *userdata);

struct port_holder {
	uid_t uid;
	/* The PID of the process, or 0 if unknown. Finding it requires full root privileges. */
	pid_t pid;
	char name[16]; /* Process name, or "" if unknown. */
};

/*
 * Finds the owner of the socket that is bound to `address` (including its port) in this network
 * namespace. Returns -ENOENT if there is none.
 */
_must_check_ int port_find_holder(bool tcp, const struct sockaddr_storage *address,
				  struct port_holder *ret);
/*
 * The size of the buffer for port_describe_holder(), which produces text such as "process 4711 (nc)
 * of user bob".
 */
#define PORT_TEXT_SIZE 96
void port_describe_holder(const struct port_holder *holder, char ret[PORT_TEXT_SIZE]);

/*
 * Returns true if only root can listen on the port (net.ipv4.ip_unprivileged_port_start), so that
 * no other user can take it over. Returns false if the setting cannot be read.
 */
bool port_needs_root(uint16_t port);

#endif
