/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_MODULES_H
#define HF_AGENT_DAEMON_MODULES_H

/*
 * Operations on all modules of the daemon. None of them is called in a loop iteration that only
 * handles a routine heartbeat.
 */

#include "lib/util/time.h"

struct agent;
struct hb_keys;

/* Returns the earliest time at which a module has work to do, or HA_TIME_NEVER. */
ha_time modules_next_deadline(const struct agent *agent);

/*
 * Lets each module do the work that is due at `now`. Calling this before any deadline is harmless.
 */
void modules_run_timers(struct agent *agent, ha_time now);

/* Applies a new configuration. The configuration and the core must already have been replaced. */
void modules_reload_config(struct agent *agent);

/* Passes on the keys that were read after SIGHUP. The caller keeps ownership of `keys`. */
void modules_set_keys(struct agent *agent, const struct hb_keys *keys);

#endif
