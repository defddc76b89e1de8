/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MACHINE_PORTS_H
#define HF_AGENT_MACHINE_PORTS_H

/* The UDP port of heartbeats, where somebody else holds it: it is said who, and tried again. */

#include "agent/host.h"
#include "include/hb.h"

struct ports {
	struct host *host;
	const struct hb_lan *lan;
	uint8_t held; /* bit k: another process has the port of link k */
	char holder[EVENT_TEXT_SIZE];
};

/* After the sockets of the links were opened. -EADDRINUSE: another agent runs on this node. */
_must_check_ int ports_check(struct ports *ports);
/* Events for what ports_check() found. */
void ports_say(struct ports *ports);
/* Called now and then: says which held ports this agent has got since. */
void ports_look(struct ports *ports);

#endif
