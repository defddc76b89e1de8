/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_PORT_CONFLICT_H
#define HF_AGENT_DAEMON_NODE_PORT_CONFLICT_H

/* Reports when another process uses the UDP heartbeat port, and when the port becomes free. */

#include "agent/daemon/context.h"
#include "include/hb.h"

struct port_conflicts {
	struct daemon_context *ctx;
	const struct hb_udp *lan;
	uint8_t in_use; /* bit k: another process uses the port of link k */
	char holder[EVENT_TEXT_SIZE];
};

/*
 * Finds out which heartbeat ports another process uses. Call this after opening the heartbeat
 * sockets. Returns -EADDRINUSE if another daemon is running on this node.
 */
_must_check_ int port_conflict_detect(struct port_conflicts *ports);
/* Logs events for the conflicts that port_conflict_detect() found. */
void port_conflict_log(struct port_conflicts *ports);
/* Called periodically. Logs an event for each port that has become free. */
void port_conflict_recheck(struct port_conflicts *ports);

#endif
