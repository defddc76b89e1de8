/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_PROBE_RESPONDER_H
#define HF_LIB_RESOURCE_PROBE_RESPONDER_H

/* The process that answers a load balancer's health checks while this node has a lease (K27). */

#include "include/hb_lease.h"

/*
 * Returns a TCP socket that is bound to `port` on all IPv4 and IPv6 addresses, but does not listen
 * yet, or -errno.
 */
_must_check_ int probe_responder_bind(uint16_t port);
/*
 * Listens on `listener` whenever `lease` is valid, and answers every HTTP request with status 200.
 * Closes `ready_fd` once the port is open or the lease is found invalid. Returns only after an
 * error, with -errno.
 */
_must_check_ int probe_responder_run(int listener, const struct hb_lease *lease, int ready_fd);

#endif
