/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Watches a unit that has just been started, to tell whether it keeps running (G49a). */
#include "agent/operations/steps/application.h"

#include "lib/util/clock.h"

#include <string.h>
#include <time.h>
#include <unistd.h>

#define SETTLE_US (2 * USEC_PER_SEC)
#define POLL_US	  (50 * USEC_PER_MSEC)

/* With these types, systemd reports a start as done before the program has done anything. */
static bool has_unconfirmed_start(const char *unit)
{
	const char *type = unit_get_string(unit, SERVICE_INTERFACE, "Type");

	return strcmp(type, "simple") == 0 || strcmp(type, "exec") == 0 ||
	       strcmp(type, "idle") == 0;
}

static uint64_t get_age_us(const char *unit)
{
	uint64_t since_us = 0;
	struct timespec now;

	(void)sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(unit),
					  UNIT_INTERFACE, "ActiveEnterTimestampMonotonic", NULL,
					  't', &since_us);
	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * USEC_PER_SEC + (uint64_t)now.tv_nsec / 1000 - since_us;
}

static bool is_active(const char *unit)
{
	const char *state = unit_get_string(unit, UNIT_INTERFACE, "ActiveState");

	return strcmp(state, "active") == 0 || strcmp(state, "reloading") == 0 ||
	       strcmp(state, "refreshing") == 0;
}

json_t *application_settle(const char *unit)
{
	uint64_t age_us = get_age_us(unit);
	bool runs = is_active(unit);

	while (runs && age_us < SETTLE_US && has_unconfirmed_start(unit) &&
	       !application_is_listening(unit)) {
		uint64_t previous_us = age_us;

		(void)usleep(POLL_US);
		age_us = get_age_us(unit);
		/* A restart by systemd can be too quick to be seen, but it resets the age. */
		runs = is_active(unit) && age_us >= previous_us;
	}
	return json_pack("{s:b, s:s}", "exited", !runs, "result",
			 unit_get_string(unit, SERVICE_INTERFACE, "Result"));
}
