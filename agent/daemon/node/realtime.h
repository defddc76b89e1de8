/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_REALTIME_H
#define HF_AGENT_DAEMON_NODE_REALTIME_H

/*
 * Keeps the event loop responsive on an overloaded machine by using real-time scheduling and locked
 * memory.
 */

#include "lib/util/cleanup.h"
#include "lib/util/time.h"

#include <stdbool.h>

/*
 * The daemon's real-time priority: above all normal processes, but below the kernel's own real-time
 * threads.
 */
#define REALTIME_PRIORITY 10

/*
 * Sets SCHED_RR for this process. Its children get normal scheduling. While the process uses more
 * than a third of a processor, a handler of SIGXCPU suspends that priority, because nothing else
 * could run on a kernel without real-time throttling. Returns 0 or -errno.
 */
_must_check_ int realtime_enable_scheduling(void);
/*
 * Ends a suspension when the load has been low for some seconds. Call this about once a second.
 * Returns true once for each new suspension.
 */
bool realtime_update_suspension(ha_time now);
/* Restores normal scheduling and unlocks memory, before exec(). */
void realtime_disable(void);
/*
 * Locks all current and future pages, and preloads those that a failover needs. Returns 0 or
 * -errno.
 */
_must_check_ int realtime_lock_memory(void);

/*
 * Gives this process, but not its children, a larger share of the CPU until realtime_end_boost().
 * Unlike real-time scheduling, this does not starve services or the kernel's packet processing
 * during a long computation. Does nothing without the privilege to raise priorities.
 */
void realtime_begin_boost(void);
/* Restores the previous share. Does nothing if there is no boost. */
void realtime_end_boost(void);

#endif
