/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_PEERS_ARBITER_H
#define HF_AGENT_PEERS_ARBITER_H

/*
 * Asks the arbiters of the configuration all the time (rule A1), by ICMP echo: the core is told of
 * each answer when its question was sent. An answer counts only if it comes from the address that
 * was asked and repeats what only that question had in it.
 */

#include "agent/host.h"
#include "include/board.h"
#include "include/net.h"

struct arbiters;

/* `net` is borrowed. It tells which addresses are local, and resolves next hops (rule A21). */
_must_check_ int arbiters_new(struct daemon_context *ctx, struct net *net, struct arbiters **ret);
struct arbiters *arbiters_free(struct arbiters *arbiters);
/* host->config is another one now. */
void arbiters_reload(struct arbiters *arbiters);

/* CORE_ACTION_PING: pings the best arbiter now. The caller keeps such pings 40 ms apart. */
void arbiters_send_control_ping(struct arbiters *arbiters, uint32_t operation);

ha_time arbiters_deadline(const struct arbiters *arbiters);
void arbiters_send_due_pings(struct arbiters *arbiters, ha_time now);

/* Arbiter `i`. False: there are fewer. */
bool arbiters_get_info(const struct arbiters *arbiters, size_t i, struct arbiter_info *ret);

#endif
