/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_HARDWARE_H
#define HF_INCLUDE_HARDWARE_H

/* The faults that a node looks for in its own machine (docs/design/hardware.md, P20). */

/* The values are arguments of events, so they must not change. */
enum hardware_condition {
	/* from the BMC */
	CONDITION_POWER_SUPPLY,
	CONDITION_FAN,
	CONDITION_WARM,
	CONDITION_OVERHEATING,
	/* from the kernel */
	CONDITION_MEMORY_ERRORS,
	CONDITION_MEMORY_EXHAUSTED,
	CONDITION_DISK_FILLING,
	CONDITION_DISK_FULL,
	CONDITION_COUNT_
};
#define BMC_CONDITIONS (CONDITION_OVERHEATING + 1)

/* Returns the name of one of the BMC's conditions in the output of the agents' action "sensors". */
static inline const char *hardware_sensor_key(enum hardware_condition condition)
{
	static const char *const keys[BMC_CONDITIONS] = {"power_supply", "fan", "warm",
							 "overheating"};

	return keys[condition];
}

#endif
