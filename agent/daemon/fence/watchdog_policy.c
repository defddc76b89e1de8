/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides when the daemon's watchdog is fed (W2 to W4). */
#include "agent/daemon/fence/watchdog_policy.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/*
 * Longest timeout, in seconds, that is tried when the watchdog's timeout is shortened for a forced
 * reset. If the device rejects every value up to this limit, it keeps its current timeout.
 */
#define SHORTEST_MAX_S 8
/*
 * Number of consecutive slow countdown readings after which the device counts as faulty. A single
 * one proves nothing, because an emulated device stops while its virtual machine is paused.
 */
#define LATE_READINGS_MAX 3

static uint64_t device_timeout_us(const struct watchdog_policy *policy)
{
	return policy->device.timeout_s * USEC_PER_SEC;
}

static void record_feeding(struct watchdog_policy *policy, ha_time now)
{
	uint64_t pretimeout_us = policy->device.pretimeout_s * USEC_PER_SEC;

	policy->fed_at = now;
	policy->next_at = ha_time_add(now, (device_timeout_us(policy) - pretimeout_us) / 4);
}

void watchdog_policy_init(struct watchdog_policy *policy, const struct watchdog *device,
			  const struct watchdog_times *times, ha_time (*clock)(void))
{
	*policy = (struct watchdog_policy){
		.device = *device,
		.clock = clock,
		.armed = true,
		.timeout_s = times->timeout_s,
		.max_s = times->max_s,
	};
	record_feeding(policy, clock());
	if (device->requested_s != times->timeout_s)
		/* set the configured timeout as soon as feeding is allowed */
		policy->next_at = policy->fed_at;
}

uint64_t watchdog_policy_since_fed_us(const struct watchdog_policy *policy, ha_time now)
{
	return ha_time_since(now, policy->fed_at);
}

uint64_t watchdog_policy_time_left_us(const struct watchdog_policy *policy, ha_time now)
{
	uint64_t elapsed = watchdog_policy_since_fed_us(policy, now);

	return elapsed < device_timeout_us(policy) ? device_timeout_us(policy) - elapsed : 0;
}

/*
 * Feeds the device, and sets the configured timeout if an inherited device has a different one.
 * Setting the timeout also feeds the device, so it has to wait until feeding is allowed. Returns
 * -ERANGE if the resulting timeout is too long.
 */
static int feed_device(struct watchdog_policy *policy)
{
	int r = policy->device.requested_s == policy->timeout_s
			? watchdog_feed(&policy->device)
			: watchdog_set_timeout(&policy->device, policy->timeout_s);

	if (r >= 0 && policy->max_s && policy->device.timeout_s > policy->max_s)
		return -ERANGE;
	return r;
}

/*
 * Sets the shortest timeout between `min_s` and `max_s` that the device accepts. The reset is
 * currently due in `left_us`, and a timeout that would delay it is not set.
 */
static void shorten_device_timeout(struct watchdog_policy *policy, unsigned int min_s,
				   unsigned int max_s, uint64_t left_us)
{
	unsigned int before = policy->device.timeout_s;

	for (unsigned int s = min_s; s <= max_s && s < before; s++) {
		if (s > 1 && s * USEC_PER_SEC > left_us)
			return;
		if (watchdog_set_timeout(&policy->device, s) >= 0) {
			record_feeding(policy, policy->clock());
			return;
		}
	}
}

/*
 * Compensates for a watchdog keepalive that was sent after the lease had expired, because the
 * daemon was descheduled between reading the clock and feeding. Restores the previous remaining
 * time, `left_us`, as closely as the device allows.
 */
static void undo_late_feeding(struct watchdog_policy *policy, uint64_t left_us)
{
	unsigned int left_s = (unsigned int)(left_us / USEC_PER_SEC);

	if (left_s < 1)
		left_s = 1;
	record_feeding(policy, policy->clock());
	if (left_s < policy->device.timeout_s && watchdog_set_timeout(&policy->device, left_s) >= 0)
		record_feeding(policy, policy->clock());
}

/*
 * If the watchdog device exposes a countdown, compares the countdown with the system clock before
 * each feeding (W6). A driver may accept a timeout that the hardware does not apply, or the timer
 * may not run.
 */
static void check_device_countdown(struct watchdog_policy *policy)
{
	/*
	 * Allow one unit of tolerance: the remaining time is rounded up, and some devices count a
	 * long timeout in minutes.
	 */
	uint64_t unit_us = (policy->device.timeout_s < 60 ? 1 : 60) * USEC_PER_SEC;
	uint64_t max_us = watchdog_policy_time_left_us(policy, policy->clock()) + unit_us;
	int left_s = watchdog_time_left(&policy->device);

	if (left_s < 0 || (unsigned int)left_s <= max_us / USEC_PER_SEC)
		policy->late_readings = 0;
	else if (policy->late_readings < LATE_READINGS_MAX)
		policy->late_readings++;
}

static enum watchdog_change record_feed_failure(struct watchdog_policy *policy, int r)
{
	bool logged = policy->failure < 0;

	policy->failure = r;
	(void)snprintf(policy->error, sizeof policy->error,
		       r == -ERANGE  ? "the device's minimum timeout of %u s is too long"
		       : r == -ETIME ? "the device's timer is not counting down (timeout %u s)"
				     : "the device does not respond within %u s: %s",
		       policy->device.timeout_s, strerror(-r));
	return logged ? WATCHDOG_UNCHANGED : WATCHDOG_FAILING;
}

static enum watchdog_change feed_and_recheck_lease(struct watchdog_policy *policy,
						   struct watchdog_input input)
{
	bool failed = policy->failure < 0;
	uint64_t left_us;
	ha_time after;
	int r;

	check_device_countdown(policy);
	r = feed_device(policy);
	after = policy->clock();
	if (input.refresh)
		input.refresh(&input, input.userdata);
	left_us = watchdog_policy_time_left_us(policy, after);
	if (!input.all_offline && !ha_time_before(after, input.lease_until)) {
		if (r >= 0)
			undo_late_feeding(policy, left_us);
		policy->expiring = true;
		return WATCHDOG_EXPIRING;
	}
	if (r >= 0 || r == -ERANGE)
		record_feeding(policy, after);
	else
		policy->next_at = ha_time_add(after, device_timeout_us(policy) / 8);
	if (r >= 0 && policy->late_readings == LATE_READINGS_MAX)
		r = -ETIME;
	if (r < 0)
		return record_feed_failure(policy, r);
	policy->failure = 0;
	policy->error[0] = '\0';
	return failed ? WATCHDOG_RECOVERED : WATCHDOG_UNCHANGED;
}

enum watchdog_change watchdog_policy_decide(struct watchdog_policy *policy,
					    const struct watchdog_input *input)
{
	ha_time now = policy->clock();

	if (!policy->armed || policy->final)
		return WATCHDOG_UNCHANGED;
	if (!input->all_offline && !ha_time_before(now, input->lease_until)) {
		if (policy->expiring && !policy->unreported)
			return WATCHDOG_UNCHANGED;
		policy->expiring = true;
		policy->unreported = input->undecided;
		return policy->unreported ? WATCHDOG_UNCHANGED : WATCHDOG_EXPIRING;
	}
	/*
	 * Feed only while the core makes progress. After a lease expiry, a new lease is enough to
	 * resume feeding: a node acquires one only if no other node has had a group that is not
	 * OFFLINE here (L8, L36).
	 */
	if (!input->progress)
		return WATCHDOG_UNCHANGED;
	if ((policy->unwanted && input->all_offline) || policy->expiring ||
	    ha_time_reached(policy->next_at, now))
		return WATCHDOG_DUE;
	return WATCHDOG_UNCHANGED;
}

enum watchdog_change watchdog_policy_operate(struct watchdog_policy *policy,
					     const struct watchdog_input *input)
{
	if (policy->unwanted && input->all_offline) {
		watchdog_policy_disarm(policy);
		return WATCHDOG_DISARMED;
	}
	if (policy->expiring) {
		bool unreported = policy->unreported;
		enum watchdog_change change;

		policy->expiring = policy->unreported = false;
		change = feed_and_recheck_lease(policy, *input);
		return unreported || change == WATCHDOG_FAILING || change == WATCHDOG_EXPIRING
			       ? change
			       : WATCHDOG_FED_AGAIN;
	}
	return feed_and_recheck_lease(policy, *input);
}

ha_time watchdog_policy_deadline(const struct watchdog_policy *policy)
{
	return !policy->armed || policy->final || policy->expiring ? HA_TIME_NEVER
								   : policy->next_at;
}

void watchdog_policy_force_reset(struct watchdog_policy *policy)
{
	if (!policy->armed)
		return;
	policy->final = true;
	shorten_device_timeout(policy, 1, SHORTEST_MAX_S,
			       watchdog_policy_time_left_us(policy, policy->clock()));
}

static bool select_panic_governor(struct watchdog_policy *policy)
{
	static const char governor[] = "panic";
	_cleanup_close_ int fd =
		policy->device.io->attribute(policy->device.fd, "pretimeout_governor", O_WRONLY);

	return fd >= 0 && write(fd, governor, sizeof governor - 1) == sizeof governor - 1;
}

bool watchdog_policy_force_panic(struct watchdog_policy *policy)
{
	int before_s = 1;

	if (!policy->armed)
		return false;
	policy->final = true;
	/*
	 * The timeout must be at least two seconds, because the panic is triggered one second
	 * before the reset.
	 */
	shorten_device_timeout(policy, 2, SHORTEST_MAX_S,
			       watchdog_policy_time_left_us(policy, policy->clock()));
	return (policy->device.options & WDIOF_PRETIMEOUT) && policy->device.timeout_s >= 2 &&
	       select_panic_governor(policy) &&
	       policy->device.io->ioctl(policy->device.fd, WDIOC_SETPRETIMEOUT, &before_s) >= 0;
}

void watchdog_policy_disarm(struct watchdog_policy *policy)
{
	if (!policy->armed)
		return;
	watchdog_close(&policy->device);
	policy->armed = policy->expiring = false;
}
