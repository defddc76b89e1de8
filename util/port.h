/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_UTIL_PORT_H
#define HF_UTIL_PORT_H

/* Who holds a port that cannot be had. Looks through /proc, which takes its time. */

#include "util/cleanup.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/types.h>

struct port_holder {
	uid_t uid;
	pid_t pid;     /* 0: not known; only root with all rights sees it */
	char name[16]; /* of that process; "" */
};

/* `address` with its port, of this network namespace. -ENOENT: nobody holds it, or no longer. */
_must_check_ int port_find_holder(bool tcp, const struct sockaddr_storage *address,
				  struct port_holder *ret);
/* "process 4711 (nc) of user bob" */
#define PORT_TEXT_SIZE 96
void port_describe_holder(const struct port_holder *holder, char ret[PORT_TEXT_SIZE]);

/* Whether only root can listen there (net.ipv4.ip_unprivileged_port_start), so that nobody else
 * can come between. false where nobody can tell. */
bool port_needs_root(uint16_t port);

#endif
