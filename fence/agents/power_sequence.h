/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_POWER_SEQUENCE_H
#define HF_FENCE_AGENTS_POWER_SEQUENCE_H

/*
 * Sends power commands to a fence device and confirms them by reading the power state. This module
 * does no I/O itself: the caller supplies the driver, the clock and the sleep function.
 */

#include "fence/agents/agent_main.h"

struct fence_timing {
	uint64_t power_timeout_us; /* how long to wait for a power state to be reached */
	/*
	 * While the device answers, each reading restarts `power_timeout_us`, up to these totals.
	 * 0: the wait is not extended.
	 */
	uint64_t off_limit_us, on_limit_us;
	uint64_t power_wait_us; /* pause between a command and the first reading */
	uint64_t poll_us;	/* pause between readings that do not show the target state */
	uint64_t fail_us;	/* pause after a command or a reading has failed */
	uint64_t confirm_us; /* pause between the two readings that confirm that the power is off */
	/* the power-on command is repeated if the node is still off after this time */
	uint64_t repeat_on_us;
	unsigned int retry_on; /* number of further attempts to power on */
	/* pause for `confirm_us` even if the driver's saw_transition() returns true */
	bool always_confirm_wait;
};

struct fence_sequence {
	const struct fence_driver *driver;
	void *device;
	struct fence_timing timing;
	/* Waits end before this time, so that the agent can still explain; zero: no such time. */
	ha_time end;
	ha_time (*now)(void *userdata);
	void (*sleep)(void *userdata, uint64_t us);
	/* Prints a line for --verbose. May be NULL. */
	void (*trace)(void *userdata, const char *line);
	void *userdata;
};

/*
 * Sends the command `how` (OFF, SOFT or CYCLE), and reads the power state until two consecutive
 * readings, in separate sessions, report off. For CYCLE, off followed by on is enough, because
 * power was lost. If the driver `reads_exactly`, one reading is enough. Any other outcome is
 * FENCE_NOT_CONFIRMED, with the reason in `error`.
 */
_must_check_ enum fence_confirmation fence_sequence_power_off(struct fence_sequence *seq,
							      enum fence_power_command how,
							      struct fence_error *error);
/* Sends the power-on command, and reads the power state until it is on. */
_must_check_ int fence_sequence_power_on(struct fence_sequence *seq, struct fence_error *error);
/*
 * Sends FENCE_CMD_RESET or FENCE_CMD_DIAG. Succeeds if the command was accepted and the device
 * still responds. That does not confirm that the node has stopped.
 */
_must_check_ int fence_sequence_send_unconfirmed(struct fence_sequence *seq,
						 enum fence_power_command command,
						 struct fence_error *error);
_must_check_ int fence_sequence_read_power(struct fence_sequence *seq, enum fence_power *ret_power,
					   struct fence_error *error);

#endif
