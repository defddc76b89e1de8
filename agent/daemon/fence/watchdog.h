/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_FENCE_WATCHDOG_H
#define HF_AGENT_DAEMON_FENCE_WATCHDOG_H

/*
 * The daemon's watchdog (docs/design/fencing.md, W1 to W7). This module connects the device
 * (lib/util/watchdog.c) and the feeding policy (agent/daemon/fence/watchdog_policy.c) to the
 * daemon.
 */

#include "agent/daemon/context.h"
#include "lib/util/notify.h"
#include "lib/util/watchdog.h"

#include "lib/util/time.h"

struct daemon_watchdog {
	struct daemon_context *ctx;
	/* lets the service manager keep the device open for the next daemon */
	struct notify *notify;
	struct watchdog_policy *policy; /* NULL: no device is open */
	struct watchdog_thread *thread; /* operates the device while `policy` is set */
	sd_event_source *source;	/* for the thread's results */
	/* when the thread got its command, or zero; `policy` is from before that time */
	ha_time busy_since;
	uint8_t final_command; /* enum watchdog_command that waits for the thread (W5) */
	/* why the watchdog may fail to reset this node in time; "": no problem */
	char error[EVENT_TEXT_SIZE];
};

struct watchdog_status {
	const char *device;   /* NULL: none is configured */
	const char *identity; /* the driver's name; "" if the device is not open */
	uint64_t timeout_us;  /* the timeout that the device has accepted */
	uint64_t fed_us;      /* time since the watchdog was last fed */
	bool armed;	      /* open and counting down */
	bool expiring;	      /* no longer fed: this node will be reset */
	bool nowayout;	      /* the watchdog cannot be disarmed */
	const char *error;    /* why the watchdog is not armed or cannot be fed, or "" */
};
/* The strings in *ret are borrowed, and valid until the watchdog or the configuration changes. */
void watchdog_get_status(const struct daemon_watchdog *watchdog, ha_time now,
			 struct watchdog_status *ret);

/*
 * Opens the watchdog, or adopts one that the previous daemon left armed (W1). Errors are logged.
 * Returns -errno only if a group requires a watchdog.
 */
_must_check_ int watchdog_start(struct daemon_watchdog *watchdog);
/*
 * Feeds the watchdog if that is allowed (W2). Call this at the end of each loop iteration.
 * `progress` is true if the core has run since the last call and has no overdue deadline.
 */
void watchdog_feed_if_allowed(struct daemon_watchdog *watchdog, bool progress);
bool watchdog_is_open(const struct daemon_watchdog *watchdog);
ha_time watchdog_deadline(const struct daemon_watchdog *watchdog);
/*
 * Call this when the daemon exits. Disarms the watchdog only if the exit is `graceful` and the node
 * runs nothing (W4).
 */
void watchdog_shutdown(struct daemon_watchdog *watchdog, bool graceful);
/* Keeps the device open while this process executes itself again. */
void watchdog_keep_across_exec(struct daemon_watchdog *watchdog);

/* Makes the watchdog reset this node as soon as possible (W5). Returns false if it is not armed. */
_must_check_ bool watchdog_trigger_reset(struct daemon_watchdog *watchdog);
/*
 * Permanently stops feeding the watchdog. The caller then triggers a kernel panic; if the panic
 * fails, the watchdog resets the node.
 */
void watchdog_trigger_panic(struct daemon_watchdog *watchdog);

#endif
