/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The systemd monitor asks systemd over the system bus whether a unit is active. */
#include "agent/helpers/monitor/worker.h"
#include "lib/util/systemd_bus.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <systemd/sd-bus.h>

#define DESTINATION "org.freedesktop.systemd1"
#define OBJECT	    "/org/freedesktop/systemd1/unit"
#define INTERFACE   "org.freedesktop.systemd1.Unit"
#define RETRY_MS    50

enum property { ACTIVE_STATE, SUB_STATE, LOAD_STATE, PROPERTY_COUNT_ };

struct unit_query {
	sd_bus *bus;
	sd_bus_error error;
	char *path, *state[PROPERTY_COUNT_];
};

static void free_unit_query(struct unit_query *unit)
{
	for (int i = 0; i < PROPERTY_COUNT_; i++)
		free(unit->state[i]);
	free(unit->path);
	sd_bus_error_free(&unit->error);
	sd_bus_close_unref(unit->bus);
}

static int query_unit_state(const char *name, struct unit_query *unit)
{
	static const char *const properties[PROPERTY_COUNT_] = {"ActiveState", "SubState",
								"LoadState"};
	int r = systemd_bus_open(&unit->bus);

	if (r >= 0) /* disable the D-Bus timeout, because the check has its own */
		r = sd_bus_set_method_call_timeout(unit->bus, UINT64_MAX);
	if (r >= 0)
		r = sd_bus_path_encode(OBJECT, name, &unit->path);
	for (int i = 0; r >= 0 && i < PROPERTY_COUNT_; i++)
		r = sd_bus_get_property_string(unit->bus, DESTINATION, unit->path, INTERFACE,
					       properties[i], &unit->error, &unit->state[i]);
	return r;
}

/*
 * Returns whether an ActiveState means that the unit is running. That includes a unit that is
 * reloading its configuration.
 */
static bool is_active_state(const char *active)
{
	return strcmp(active, "active") == 0 || strcmp(active, "reloading") == 0 ||
	       strcmp(active, "refreshing") == 0;
}

/* Returns whether the bus has replied in place of systemd, as during `systemctl daemon-reexec`. */
static bool is_systemd_off_bus(const sd_bus_error *error)
{
	return sd_bus_error_has_names(error, SD_BUS_ERROR_NO_REPLY, SD_BUS_ERROR_SERVICE_UNKNOWN,
				      SD_BUS_ERROR_NAME_HAS_NO_OWNER,
				      "org.freedesktop.DBus.Error.Spawn.ChildExited");
}

static void check_unit_active(const struct monitor *m, struct job_result *ret)
{
	_cleanup_(free_unit_query) struct unit_query unit = {.bus = NULL};
	const char *name = m->config->unit;
	int r = query_unit_state(name, &unit);

	while (r < 0 && is_systemd_off_bus(&unit.error)) { /* until the check's timeout */
		free_unit_query(&unit);
		unit = (struct unit_query){.bus = NULL};
		(void)poll(NULL, 0, RETRY_MS);
		r = query_unit_state(name, &unit);
	}
	if (r >= 0 && is_active_state(unit.state[ACTIVE_STATE]))
		return;
	if (r >= 0)
		job_failed(ret, "%.40s is %s (%s, %s)", name, unit.state[ACTIVE_STATE],
			   unit.state[SUB_STATE], unit.state[LOAD_STATE]);
	else if (sd_bus_error_is_set(&unit.error) && unit.error.message)
		job_failed(ret, "%.30s: %.60s", name, unit.error.message);
	else
		job_failed(ret, "%.40s: no connection to systemd: %s", name,
			   lowercase_strerror(-r));
}

static const struct check_job unit_job = {.run = check_unit_active,
					  .subject_offset = offsetof(struct monitor_config, unit),
					  .timeout_text = "no answer from systemd"};

const struct monitor_driver monitor_driver_systemd = {.job = &unit_job};
