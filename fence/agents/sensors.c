/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "fence/agents/sensors.h"

#include "lib/util/utf8.h"

#include <stdio.h>
#include <string.h>

void sensors_add_fault(struct fence_faults *faults, enum hardware_condition condition,
		       const char *name, const double *celsius)
{
	static const char *const phrases[BMC_CONDITIONS] = {
		[CONDITION_POWER_SUPPLY] = "a fault of the power supply",
		[CONDITION_FAN] = "a fault of the fans",
		[CONDITION_WARM] = "a high temperature",
		[CONDITION_OVERHEATING] = "a critical temperature",
	};
	char printable[33], value[16] = "";

	if (faults->text[condition][0])
		return;
	name = name && *name ? name : "unnamed sensor";
	(void)utf8_sanitize(printable, sizeof printable, name, strlen(name));
	if (celsius && *celsius > 0 && *celsius < 1000)
		(void)snprintf(value, sizeof value, ", %u C", (unsigned int)*celsius % 1000);
	(void)snprintf(faults->text[condition], sizeof faults->text[condition], "%.30s (%s%.7s)",
		       phrases[condition], printable, value);
}

/* ---- IPMI ---- */

enum { TYPE_TEMPERATURE = 0x01, TYPE_FAN = 0x04, TYPE_POWER_SUPPLY = 0x08, TYPE_POWER_UNIT = 0x09 };
enum { READING_THRESHOLD = 0x01, READING_REDUNDANCY = 0x0b, READING_SPECIFIC = 0x6f };

#define BELOW_CRITICAL	   0x06 /* or below the non-recoverable threshold */
#define ABOVE_NON_CRITICAL 0x08
#define ABOVE_CRITICAL	   0x30 /* or above the non-recoverable threshold */
#define NOT_REDUNDANT	   0x3a
#define SUPPLY_FAILED	   0x3a /* failure, or input that is lost or out of range */

static const struct {
	uint8_t type, reading_type;
	uint16_t states;
	enum hardware_condition condition;
} ipmi_faults[] = {
	{TYPE_TEMPERATURE, READING_THRESHOLD, ABOVE_CRITICAL, CONDITION_OVERHEATING},
	{TYPE_TEMPERATURE, READING_THRESHOLD, ABOVE_NON_CRITICAL, CONDITION_WARM},
	{TYPE_FAN, READING_THRESHOLD, BELOW_CRITICAL, CONDITION_FAN},
	{TYPE_FAN, READING_REDUNDANCY, NOT_REDUNDANT, CONDITION_FAN},
	{TYPE_POWER_SUPPLY, READING_SPECIFIC, SUPPLY_FAILED, CONDITION_POWER_SUPPLY},
	{TYPE_POWER_SUPPLY, READING_REDUNDANCY, NOT_REDUNDANT, CONDITION_POWER_SUPPLY},
	{TYPE_POWER_UNIT, READING_REDUNDANCY, NOT_REDUNDANT, CONDITION_POWER_SUPPLY},
};
#define N_IPMI_FAULTS (sizeof ipmi_faults / sizeof *ipmi_faults)

bool sensors_is_ipmi_type_judged(uint8_t type)
{
	for (size_t i = 0; i < N_IPMI_FAULTS; i++)
		if (ipmi_faults[i].type == type)
			return true;
	return false;
}

void sensors_judge_ipmi(const struct ipmi_sensor *sensor, struct fence_faults *faults)
{
	for (size_t i = 0; i < N_IPMI_FAULTS; i++) {
		if (ipmi_faults[i].type != sensor->type ||
		    ipmi_faults[i].reading_type != sensor->reading_type ||
		    !(ipmi_faults[i].states & sensor->states))
			continue;
		sensors_add_fault(faults, ipmi_faults[i].condition, sensor->name,
				  sensor->type == TYPE_TEMPERATURE ? sensor->reading : NULL);
		return;
	}
}
