/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_SENSORS_H
#define HF_FENCE_AGENTS_SENSORS_H

/* Judges the sensors of a BMC (docs/design/hardware.md, P20). These functions do no I/O. */

#include "include/hardware.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* For each condition, a printable description of the first sensor that has it, or "". */
struct fence_faults {
	char text[BMC_CONDITIONS][80];
};

/* `name` and `celsius` may be NULL. */
void sensors_add_fault(struct fence_faults *faults, enum hardware_condition condition,
		       const char *name, const double *celsius);

struct ipmi_sensor {
	const char *name;
	uint8_t type, reading_type; /* the codes of IPMI 2.0, tables 42-3 and 42-1 */
	uint16_t states;	    /* the bits of Get Sensor Reading */
	const double *reading;	    /* NULL if the sensor has no numeric reading */
};

/* Returns whether sensors of this IPMI type are worth a request. */
bool sensors_is_ipmi_type_judged(uint8_t type);
void sensors_judge_ipmi(const struct ipmi_sensor *sensor, struct fence_faults *faults);
/*
 * Judges a Redfish resource of the type Thermal, Power, ThermalSubsystem or PowerSubsystem, or an
 * expanded collection of sensors. Ignores anything else, and NULL.
 */
void sensors_judge_redfish(const json_t *resource, struct fence_faults *faults);

#endif
