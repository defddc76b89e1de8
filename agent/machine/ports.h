/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MACHINE_PORTS_H
#define HF_AGENT_MACHINE_PORTS_H

/* The UDP port of heartbeats, where somebody else holds it: it is said who, and tried again. */

#include "agent/host.h"
#include "include/hb.h"

struct port_conflicts {
	struct daemon_context *ctx;
	const struct hb_udp *lan;
	uint8_t in_use; /* bit k: another process has the port of link k */
	char holder[EVENT_TEXT_SIZE];
};

/* After the sockets of the links were opened. -EADDRINUSE: another agent runs on this node. */
_must_check_ int port_conflict_detect(struct port_conflicts *ports);
/* Events for what ports_check() found. */
void port_conflict_log(struct port_conflicts *ports);
/* Called now and then: says which held ports this agent has got since. */
void port_conflict_recheck(struct port_conflicts *ports);

#endif
