/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_POWER_SEQUENCE_H
#define HF_FENCE_AGENTS_POWER_SEQUENCE_H

/*
 * The sequence of power commands and readings. Pure: the device, the clock and sleeping are
 * injected.
 */

#include "fence/agents/agent_main.h"

struct fence_timing {
	uint64_t power_timeout_us; /* for a state to be reached */
	uint64_t power_wait_us;	   /* after a command, before the first reading */
	uint64_t poll_us;	   /* between readings that do not show the target state */
	uint64_t fail_us;	   /* after a command or a reading has failed */
	uint64_t confirm_us;	   /* between the two readings that confirm off */
	uint64_t repeat_on_us;	   /* an "on" without effect is repeated after this */
	unsigned int retry_on;	   /* further attempts to power on */
	bool always_confirm_wait;  /* even if the driver's saw_transition() is true */
};

struct fence_sequence {
	const struct fence_driver *driver;
	void *device;
	struct fence_timing timing;
	ha_time (*now)(void *userdata);
	void (*sleep)(void *userdata, uint64_t us);
	/* Prints a line for --verbose. May be NULL. */
	void (*trace)(void *userdata, const char *line);
	void *userdata;
};

/*
 * Sends `how` (OFF, SOFT or CYCLE), and reads the state until two consecutive readings, in separate
 * sessions, report off. For CYCLE, off followed by on is enough, because power was lost. Any other
 * outcome is FENCE_NOT_CONFIRMED, with the reason in `error`.
 */
_must_check_ enum fence_confirmation fence_sequence_power_off(struct fence_sequence *seq,
							      enum fence_power_command how,
							      struct fence_error *error);
/* Sends "on", and reads the state until it is on. */
_must_check_ int fence_sequence_power_on(struct fence_sequence *seq, struct fence_error *error);
/*
 * For RESET and DIAG: succeeds if the command was accepted and the device still responds. That
 * confirms nothing about the node.
 */
_must_check_ int fence_sequence_send_unconfirmed(struct fence_sequence *seq,
						 enum fence_power_command command,
						 struct fence_error *error);
_must_check_ int fence_sequence_read_power(struct fence_sequence *seq, enum fence_power *ret_power,
					   struct fence_error *error);

#endif
