/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_OCF_HANG_H
#define HF_AGENT_DRIVERS_OCF_HANG_H

/*
 * Detects and kills a hung instance while an action of its agent is running (G89). The duration of
 * the action proves nothing, because agents sleep and wait for other nodes. The replication check
 * is therefore run beside the action, without a timeout, as the probe. Only io_agent.c uses it.
 */

#include "agent/drivers/ocf/ocf.h"
#include "include/proc.h"

/* The interval between calls of hang_watch_poll(). It must not be called more often. */
#define HANG_POLL_MS 200

struct hang_watch {
	struct proc_watch probe;
	struct proc_output output;
	ha_time probe_at; /* when the running probe began, or when the next one is due */
	/*
	 * For how long neither the instance nor the probe has been seen working. It counts samples,
	 * so that a pause of the whole machine is not taken for a hang.
	 */
	uint64_t idle_us;
};

void hang_watch_init(struct hang_watch *w, const struct ocf *o);
/*
 * Starts or evaluates the probe. Returns true if the action must be aborted, either because the
 * instance has been killed (o->killed), or because holdfastd must first learn that it is silent.
 */
bool hang_watch_poll(struct hang_watch *w, struct ocf *o, const char *action);
/* Ends the probe, if one is running. */
void hang_watch_done(struct hang_watch *w);

#endif
