/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Judges the Redfish resources that describe sensors. This file does no I/O. */
#include "fence/agents/sensors.h"

#include <string.h>

static bool has_text(const json_t *object, const char *key, const char *text)
{
	const char *value = json_string_value(json_object_get(object, key));

	return value && strcmp(value, text) == 0;
}

/* BMCs list empty bays and sockets too, with any health and reading. */
static bool is_installed(const json_t *part)
{
	const json_t *status = json_object_get(part, "Status");

	return !has_text(status, "State", "Absent") && !has_text(status, "State", "Disabled");
}

static bool has_health(const json_t *part, const char *health)
{
	return has_text(json_object_get(part, "Status"), "Health", health);
}

static const char *get_name(const json_t *part)
{
	return json_string_value(json_object_get(part, "Name") ?: json_object_get(part, "FanName"));
}

static void judge_part(const json_t *part, enum hardware_condition condition,
		       struct fence_faults *faults)
{
	if (is_installed(part) && (has_health(part, "Warning") || has_health(part, "Critical")))
		sensors_add_fault(faults, condition, get_name(part), NULL);
}

static void judge_parts(const json_t *resource, const char *key, enum hardware_condition condition,
			struct fence_faults *faults)
{
	const json_t *parts = json_object_get(resource, key);

	for (size_t i = 0; i < json_array_size(parts); i++)
		judge_part(json_array_get(parts, i), condition, faults);
}

/* Returns 0 for a threshold that is not set, as some BMCs do themselves. */
static double get_threshold(const json_t *sensor, const char *old_key, const char *key)
{
	const json_t *threshold = json_object_get(json_object_get(sensor, "Thresholds"), key);

	return json_number_value(json_object_get(sensor, old_key)
					 ?: json_object_get(threshold, "Reading"));
}

/*
 * A sensor that is too cold or broken is "Critical" too, so the health decides only if the sensor
 * has no upper threshold.
 */
static void judge_temperature(const json_t *sensor, struct fence_faults *faults)
{
	const double celsius = json_number_value(json_object_get(sensor, "ReadingCelsius")
							 ?: json_object_get(sensor, "Reading"));
	const double critical = get_threshold(sensor, "UpperThresholdCritical", "UpperCritical");
	const double caution = get_threshold(sensor, "UpperThresholdNonCritical", "UpperCaution");
	const double cold = get_threshold(sensor, "LowerThresholdCritical", "LowerCritical");

	if (!is_installed(sensor) || celsius <= 0 || celsius <= cold)
		return;
	if (critical > 0 ? celsius >= critical : has_health(sensor, "Critical"))
		sensors_add_fault(faults, CONDITION_OVERHEATING, get_name(sensor), &celsius);
	else if (caution > 0 ? celsius >= caution
			     : has_health(sensor, "Warning") || has_health(sensor, "Critical"))
		sensors_add_fault(faults, CONDITION_WARM, get_name(sensor), &celsius);
}

void sensors_judge_redfish(const json_t *resource, struct fence_faults *faults)
{
	const json_t *temperatures = json_object_get(resource, "Temperatures");
	const json_t *members = json_object_get(resource, "Members");

	for (size_t i = 0; i < json_array_size(temperatures); i++)
		judge_temperature(json_array_get(temperatures, i), faults);
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *sensor = json_array_get(members, i);

		if (has_text(sensor, "ReadingType", "Temperature"))
			judge_temperature(sensor, faults);
		else if (has_text(sensor, "ReadingType", "Rotational"))
			judge_part(sensor, CONDITION_FAN, faults);
	}
	judge_parts(resource, "Fans", CONDITION_FAN, faults);
	judge_parts(resource, "FanRedundancy", CONDITION_FAN, faults);
	judge_parts(resource, "PowerSupplies", CONDITION_POWER_SUPPLY, faults);
	judge_parts(resource, "PowerSupplyRedundancy", CONDITION_POWER_SUPPLY, faults);
	judge_parts(resource, "Redundancy",
		    json_object_get(resource, "PowerSupplies") ? CONDITION_POWER_SUPPLY
							       : CONDITION_FAN,
		    faults);
}
