/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_GUARD_WATCHDOG_H
#define HF_AGENT_GUARD_WATCHDOG_H

/*
 * The agent's own watchdog, agent.watchdog of the configuration (docs/fencing.md, W1 to W5):
 * util/watchdog.c is the device, watchdog_guard.c when it is fed, this is what joins them to the
 * agent.
 */

#include "agent/host.h"
#include "util/notify.h"
#include "util/watchdog.h"

#include "util/time.h"

/* The agent's own. */
struct daemon_watchdog {
	struct daemon_context *ctx;
	struct notify *notify;	     /* the service manager keeps the device for the next agent */
	struct watchdog_policy *policy;	     /* NULL: none is open */
	char error[EVENT_TEXT_SIZE]; /* why it may not reset this node in time; "" if it will */
};

struct watchdog_status {
	const char *device;   /* NULL: none is configured */
	const char *identity; /* what its driver calls itself; "": it is not open */
	uint64_t timeout_us;  /* that it really took */
	uint64_t fed_us;      /* since it was last fed */
	bool armed;	      /* open, and counting */
	bool expiring;	      /* not fed: this server will be reset */
	bool nowayout;	      /* it cannot be disarmed */
	const char *error;    /* why it is not armed, or cannot be fed; "" */
};
/* Strings are the agent's, until it changes something. */
void watchdog_get_status(const struct daemon_watchdog *watchdog, ha_time now, struct watchdog_status *ret);

/*
 * W1: opens the watchdog, or takes over one that the former agent left ticking. Everything is said
 * there. -errno only if something here must not run without one.
 */
_must_check_ int watchdog_start(struct daemon_watchdog *watchdog);
/* W2, at the end of a turn. `progress`: the core was stepped, and nothing is overdue. */
void watchdog_feed_if_allowed(struct daemon_watchdog *watchdog, bool progress);
ha_time watchdog_deadline(const struct daemon_watchdog *watchdog);
/* The agent ends. W4: only if it has left `in_order`, and holds nothing, is it disarmed. */
void watchdog_shutdown(struct daemon_watchdog *watchdog, bool graceful);
/* This process is about to execute itself again: the device stays open. */
void watchdog_keep_across_exec(struct daemon_watchdog *watchdog);

/* The final action watchdog-reset (W5). False: no watchdog is armed. */
_must_check_ bool watchdog_trigger_reset(struct daemon_watchdog *watchdog);
/* The watchdog will not be fed again either; the caller panics too. */
void watchdog_trigger_panic(struct daemon_watchdog *watchdog);

#endif
