/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_PEER_ARBITER_PING_H
#define HF_AGENT_DAEMON_PEER_ARBITER_PING_H

/*
 * Continuously pings the configured arbiters by ICMP echo (A1). For each reply, the core learns
 * when its ping was sent. A reply counts only if it comes from the pinged address and echoes that
 * ping's random cookie.
 */

#include "agent/daemon/context.h"
#include "include/ipc/status_shm.h"
#include "include/net.h"

struct arbiters;

/*
 * Creates the state for pinging the arbiters. `net` is used to recognize local addresses and to
 * resolve next hops (A21), and must outlive the new object. Returns 0 or -ENOMEM.
 */
_must_check_ int arbiters_new(struct daemon_context *ctx, struct net *net, struct arbiters **ret);
struct arbiters *arbiters_free(struct arbiters *arbiters);
/* Call this after a configuration change. */
void arbiters_reload(struct arbiters *arbiters);

/*
 * Executes CORE_ACTION_PING: pings the most reliable arbiter now. The caller must keep such pings
 * at least 40 ms apart.
 */
void arbiters_send_control_ping(struct arbiters *arbiters, uint32_t operation);

/*
 * Finds the router through which the peer may be reachable on a heartbeat link (A27). Returns false
 * if the link has neither a default gateway nor the path to an arbiter.
 */
bool arbiters_find_router(const struct arbiters *arbiters, uint8_t link,
			  struct sockaddr_storage *ret);

ha_time arbiters_deadline(const struct arbiters *arbiters);
void arbiters_send_due_pings(struct arbiters *arbiters, ha_time now);

/* Gets the status of arbiter `i`. Returns false if `i` is out of range. */
bool arbiters_get_info(const struct arbiters *arbiters, size_t i, struct arbiter_info *ret);

#endif
