/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_SYSTEM_DISK_H
#define HF_AGENT_DAEMON_NODE_SYSTEM_DISK_H

/* Decides whether this node's system disk has failed, and tells the core (P12). */

#include "agent/daemon/context.h"
#include "include/ipc/worker.h"

/* Times are counted in ticks of a second, so that the pause of a virtual machine does not count. */
struct system_disk_check {
	struct daemon_context *ctx;
	struct worker_client *worker;
	struct system_disk_device {
		struct system_disk_reading reading; /* The name outlasts a reading without one. */
		uint64_t busy_ms;		    /* total time of the completed requests */
		unsigned int stalled;		    /* ticks without a completed request */
	} devices[SYSTEM_DISK_ROLE_COUNT_];
	bool has_ticked;
	bool running;	      /* A reading is in progress. */
	bool passed;	      /* The last reading has succeeded. */
	unsigned int age;     /* ticks since the last reading began */
	unsigned int errors;  /* consecutive readings that have found a fault */
	unsigned int suspect; /* remaining ticks of SYSTEM_DISK_SUSPECT */
	bool failed;	      /* It is cleared only by a reading that succeeds. */
	char reason[EVENT_TEXT_SIZE];
	/* for each node, according to its events: the last failure, or "" */
	char failures[NODES_MAX][EVENT_TEXT_SIZE];
};

/* `check` keeps the pointers, but does not own them. */
void system_disk_init(struct system_disk_check *check, struct daemon_context *ctx,
		      struct worker_client *worker);
/* Call this once a second. */
void system_disk_tick(struct system_disk_check *check);
/* Call this with the events of all nodes, in order. */
void system_disk_apply_event(struct system_disk_check *check, const struct event *event);

#endif
