/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_GUARD_WATCHDOG_GUARD_H
#define HF_AGENT_GUARD_WATCHDOG_GUARD_H

/*
 * When the agent's own watchdog is fed (rules W2 to W4), over a device that may be a test's.
 *
 *   armed --lease over, something not OFFLINE--> silent --new lease, or all OFFLINE--> armed
 *     |                                            |
 *     +------------ guard_reset() ----------------+--> over: never again
 */

#include "util/watchdog.h"

#include "util/time.h"

struct watchdog_input {
	bool progress; /* the core was stepped since the last look, and nothing is overdue */
	bool all_offline;    /* every group here is OFFLINE */
	ha_time lease_until;
};

/* What has changed and is to be said. */
enum watchdog_change {
	WATCHDOG_UNCHANGED,
	WATCHDOG_EXPIRING,	/* not fed any more */
	WATCHDOG_FED_AGAIN,	/* fed again */
	WATCHDOG_FAILING,	/* the device does not take it: `error` */
	WATCHDOG_RECOVERED,	/* it does again */
	WATCHDOG_DISARMED, /* it was taken over and nobody wants it: closed in good order */
};

struct watchdog_policy {
	struct watchdog device;
	ha_time (*clock)(void);
	bool armed;
	bool expiring;
	bool final;
	bool unwanted;
	unsigned int timeout_s, max_s; /* wanted */
	ha_time fed_at, next_at;
	int failure;		    /* of the last feeding: -errno */
	unsigned int late_readings; /* consecutive readings of a countdown that is too slow (W6) */
	char error[WATCHDOG_ERRMSG_SIZE];
};

/* An open device, which counts from now on. */
void watchdog_policy_init(struct watchdog_policy *policy, const struct watchdog *device,
		const struct watchdog_times *times, ha_time (*clock)(void));
enum watchdog_change watchdog_policy_update(struct watchdog_policy *policy, const struct watchdog_input *input);
/* When guard_serve() is to be called at the latest. */
ha_time watchdog_policy_deadline(const struct watchdog_policy *policy);
/* Since it was last fed, and until it resets the machine if it is not. */
uint64_t watchdog_policy_since_fed_us(const struct watchdog_policy *policy, ha_time now);
uint64_t watchdog_policy_time_left_us(const struct watchdog_policy *policy, ha_time now);

/* W5: never fed again, with the shortest time that the device takes. */
void watchdog_policy_force_reset(struct watchdog_policy *policy);
/* The same; and if the device can, the kernel panics a second before. False: it cannot. */
bool watchdog_policy_force_panic(struct watchdog_policy *policy);

/* W4: the device is told to stop. The caller knows that this is the end, in good order. */
void watchdog_policy_disarm(struct watchdog_policy *policy);

#endif
