/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_FENCE_WATCHDOG_POLICY_H
#define HF_AGENT_DAEMON_FENCE_WATCHDOG_POLICY_H

/*
 * Decides when the daemon's watchdog is fed (W2 to W4). Tests can substitute the device and the
 * clock.
 *
 *   armed    --lease expired, a group is not OFFLINE-->  expiring
 *   expiring --new lease, or all groups OFFLINE------->  armed
 *   either   --watchdog_policy_force_reset()---------->  final: never fed again
 */

#include "lib/util/watchdog.h"

#include "lib/util/time.h"

struct watchdog_input {
	bool progress;	  /* the core has run since the last call and has no overdue deadline */
	bool all_offline; /* every local group is OFFLINE */
	/* `all_offline` may be true in a moment, so an expiry is not reported yet (L43). */
	bool undecided;
	ha_time lease_until;
	/* Updates this input, because the device may have made the caller wait. May be NULL. */
	void (*refresh)(struct watchdog_input *input, void *userdata);
	void *userdata;
};

/* A state change that the caller should log. */
enum watchdog_change {
	WATCHDOG_UNCHANGED,
	WATCHDOG_EXPIRING, /* the watchdog is no longer being fed */
	WATCHDOG_FED_AGAIN,
	WATCHDOG_FAILING,   /* feeding fails; see `error` */
	WATCHDOG_RECOVERED, /* feeding works again */
	WATCHDOG_DISARMED, /* an inherited watchdog was closed because it is no longer configured */
	WATCHDOG_DUE,	   /* not for the log: see watchdog_policy_decide() */
};

struct watchdog_policy {
	struct watchdog device;
	ha_time (*clock)(void);
	bool armed;
	bool expiring;
	bool unreported; /* with `expiring`: WATCHDOG_EXPIRING has not been returned yet */
	bool final;
	bool unwanted;
	/* the configured timeout, and the longest acceptable one (0: no limit) */
	unsigned int timeout_s, max_s;
	ha_time fed_at, next_at;
	int failure;		    /* -errno of the last keepalive, or 0 */
	unsigned int late_readings; /* consecutive readings of a countdown that is too slow (W6) */
	char error[WATCHDOG_ERRMSG_SIZE];
};

/* Initializes the policy for an open watchdog device, whose countdown starts now. */
void watchdog_policy_init(struct watchdog_policy *policy, const struct watchdog *device,
			  const struct watchdog_times *times, ha_time (*clock)(void));
/* Does no I/O. If it returns WATCHDOG_DUE, call watchdog_policy_operate() with the same input. */
enum watchdog_change watchdog_policy_decide(struct watchdog_policy *policy,
					    const struct watchdog_input *input);
/* Feeds or disarms the device, and may block. */
enum watchdog_change watchdog_policy_operate(struct watchdog_policy *policy,
					     const struct watchdog_input *input);
/* Returns the latest time for the next call of watchdog_policy_decide(). */
ha_time watchdog_policy_deadline(const struct watchdog_policy *policy);
/*
 * watchdog_policy_since_fed_us() returns the time since the watchdog was last fed, and
 * watchdog_policy_time_left_us() the time until it resets the node. Both are in microseconds.
 */
uint64_t watchdog_policy_since_fed_us(const struct watchdog_policy *policy, ha_time now);
uint64_t watchdog_policy_time_left_us(const struct watchdog_policy *policy, ha_time now);

/*
 * Permanently stops feeding the watchdog, and sets the shortest timeout that the device accepts
 * (W5).
 */
void watchdog_policy_force_reset(struct watchdog_policy *policy);
/*
 * Like watchdog_policy_force_reset(), but also makes the kernel panic one second before the reset.
 * Returns false if the device cannot do that.
 */
bool watchdog_policy_force_panic(struct watchdog_policy *policy);

/* Disarms the device. Call this only for a graceful exit (W4). */
void watchdog_policy_disarm(struct watchdog_policy *policy);

#endif
