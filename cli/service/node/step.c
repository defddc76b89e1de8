/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The steps of `holdfast service add` that holdfastd runs on each node (method UnitStep). */
#include "lib/resource/isolation.h"
#include "cli/service/node/standby.h"
#include "cli/service/node/start.h"
#include "lib/proc/cgroup.h"

#include <errno.h>
#include <string.h>

#define JOURNAL_TIMEOUT_US (10 * USEC_PER_SEC)

/* Returns a time limit of a service, at most a day, or 0 for another type of unit. */
static json_int_t get_limit_us(const char *unit, const char *property)
{
	const uint64_t day_us = 24 * 3600 * USEC_PER_SEC;
	uint64_t us = 0;

	if (sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(unit),
					SERVICE_INTERFACE, property, NULL, 't', &us) < 0)
		return 0;
	return (json_int_t)(us < day_us ? us : day_us);
}

static bool may_mount(const char *, const char *word)
{
	return strstr(word, "mount");
}

static bool may_write(const char *program, const char *)
{
	return strcmp(basename(program), "kill") != 0 &&
	       strcmp(basename(program), "start-stop-daemon") != 0;
}

/*
 * A mount namespace would hide the unit's own mounts from its other commands and from the host
 * (K24). A unit with Delegate= usually makes such mounts for containers. A stop command gets a
 * namespace of its own, in which the shares are writable, and may run after a takeover.
 */
static bool allows_private_mounts(const char *unit)
{
	int delegate = 0;

	return sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(unit),
					   SERVICE_INTERFACE, "Delegate", NULL, 'b',
					   &delegate) >= 0 &&
	       !delegate && !unit_has_command(unit, "ExecStartPre", may_mount) &&
	       !unit_has_command(unit, "ExecStart", may_mount) &&
	       !unit_has_command(unit, "ExecStop", may_write) &&
	       !unit_has_command(unit, "ExecStopPost", may_write);
}

/*
 * Before a unit is isolated, only the shares that it writes to count, because K24 will protect the
 * others. Afterwards, any share that is still writable does.
 */
static json_t *find_leak(const char *unit)
{
	json_auto_t *filters = unit_get_list(unit, SERVICE_INTERFACE, "IPEgressFilterPath");
	enum share_policy shares = json_array_size(filters) ? SHARES_VISIBLE : SHARES_WRITTEN;
	pid_t main_pid = 0;
	_cleanup_close_ int cgroup = isolation_open_unit_cgroup(unit, &main_pid);
	char leak[PROC_TEXT_SIZE] = "";

	if ((cgroup >= 0 || cgroup == -ENOENT) &&
	    isolation_find_leak(cgroup, main_pid, shares, leak) == ISOLATION_OK)
		leak[0] = '\0';
	return status_string_to_json(leak);
}

static json_int_t get_timestamp_us(const char *unit, const char *property)
{
	uint64_t us = 0;

	if (sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(unit),
					UNIT_INTERFACE, property, NULL, 't', &us) < 0)
		return 0;
	return (json_int_t)us;
}

/* Returns how long systemd took to start the unit, and how long the unit has waited for a CPU. */
static json_t *measure_start(const char *unit)
{
	_cleanup_close_ int cgroup = cgroup_open_unit(unit);

	return json_pack("{s:I, s:I}", "activation_us",
			 get_timestamp_us(unit, "ActiveEnterTimestampMonotonic") -
				 get_timestamp_us(unit, "InactiveExitTimestampMonotonic"),
			 "cpu_wait_us", (json_int_t)cgroup_read_cpu_wait_us(cgroup));
}

/* Predicts the leaks that the unit would have without the restrictions of --isolate (K26). */
static json_t *predict_leak(const char *unit)
{
	char share[EVENT_TEXT_SIZE];

	if (container_is_engine_unit(unit))
		return json_string("it leaves its work to a container engine");
	if (!mounts_find_writable_shared(1, SHARES_VISIBLE, share))
		return json_string("");
	return status_string_to_json(share);
}

static json_t *inspect_unit(const char *unit, const json_t *parameters)
{
	json_auto_t *profile = profile_find(unit, false);

	return json_pack("{s:s, s:b, s:b, s:b, s:o, s:o, s:I, s:I, s:b, s:s, s:s, s:o, s:o, s:b}",
			 "load_state", unit_get_string(unit, UNIT_INTERFACE, "LoadState"),
			 "running", unit_is_running(unit), "enabled", unit_is_enabled(unit),
			 "mounted",
			 application_is_mount_point(field_get_string(parameters, "mount_point")),
			 "leak", find_leak(unit), "started_by", unit_list_launchers(unit),
			 "start_limit_us", get_limit_us(unit, "TimeoutStartUSec"), "stop_limit_us",
			 get_limit_us(unit, "TimeoutStopUSec"), "allows_private_mounts",
			 allows_private_mounts(unit), "no_isolation",
			 field_get_string(profile, "no_isolation"), "advice",
			 field_get_string(profile, "advice"), "start", measure_start(unit),
			 "predicted_leak", predict_leak(unit), "can_claim", true);
}

/* Calls systemctl, because only systemctl also handles init scripts. */
static json_t *change_unit(const char *unit, const char *verb, bool alone)
{
	json_auto_t *command = json_pack(
		"[s, s, s, s, s]", "/bin/systemctl",
		alone ? "--job-mode=ignore-dependencies" : "--job-mode=replace", verb, "--", unit);
	_cleanup_free_ char *output = NULL;
	bool done = application_run(command, NULL, 0, true, &output);

	output[strcspn(output, "\n")] = '\0';
	return json_pack("{s:b, s:o}", "done", done, "error", status_string_to_json(output));
}

static json_t *read_journal(const char *unit, json_int_t seconds)
{
	json_auto_t *command =
		json_pack("[s, s, s, s, s, s, o]", "/bin/journalctl", "--quiet", "--output=cat",
			  "--lines=8", "--unit", unit, json_sprintf("--since=-%ds", (int)seconds));
	_cleanup_free_ char *output = NULL;
	json_t *lines = json_array();
	char *line;

	(void)application_run(command, NULL, JOURNAL_TIMEOUT_US, false, &output);
	for (char *rest = output; (line = strsep(&rest, "\n")) && json_array_size(lines) < 16;) {
		line[strnlen(line, 300)] = '\0';
		if (*line)
			(void)json_array_append_new(lines, status_string_to_json(line));
	}
	return json_pack("{s:s, s:o}", "result", unit_get_string(unit, SERVICE_INTERFACE, "Result"),
			 "lines", lines);
}

static json_t *find_data(const char *unit, const json_t *profile, const json_t *input)
{
	struct application_data data = application_find_data(unit, profile, input);

	return json_pack("{s:o, s:o, s:o, s:b, s:o*}", "data", data.found, "used", data.used,
			 "writable", data.writable, "runs_as_root", data.runs_as_root,
			 "restart_policy", container_find_restart_policy(unit));
}

static json_t *describe_profile(const json_t *profile)
{
	return json_pack("{s:s, s:s, s:s}", "limits", field_get_string(profile, "limits"),
			 "unsynced", field_get_string(profile, "unsynced"), "mount_options",
			 field_get_string(profile, "mount_options"));
}

/* "saw_listener" is true if a unit listens on the floating IP, which may be "". */
static json_t *resolve_units(const json_t *input)
{
	json_t *resolved = check_alloc(unit_resolve(field_get_array(input, "units")));
	bool saw_listener = unit_order_starts(json_object_get(resolved, "units"),
					      field_get_string(input, "address"));

	(void)json_object_set_new(resolved, "saw_listener", json_boolean(saw_listener));
	return resolved;
}

static json_t *run_step(const json_t *parameters)
{
	const char *unit = field_get_string(parameters, "unit");
	const char *step = field_get_string(parameters, "step");
	const char *mount_point = field_get_string(parameters, "mount_point");
	const json_t *input = field_get_object(parameters, "input");
	json_auto_t *profile = NULL;

	if (strcmp(step, "resolve") == 0 && json_array_size(field_get_array(input, "units")))
		return resolve_units(input);
	if (strcmp(step, "inspect") == 0)
		return inspect_unit(unit, parameters);
	if (strcmp(step, "survey-files") == 0)
		return application_survey_files(unit, mount_point, input);
	if (strcmp(step, "resolve-accounts") == 0)
		return application_resolve_accounts(input);
	if (strcmp(step, "search-disk") == 0)
		return application_search_disk(mount_point, input);
	if (strcmp(step, "settle") == 0)
		return application_settle(unit);
	if (strcmp(step, "journal") == 0)
		return read_journal(unit, field_get_int(input, "seconds"));
	if (strcmp(step, "start") == 0 || strcmp(step, "stop") == 0 ||
	    strcmp(step, "enable") == 0 || strcmp(step, "disable") == 0)
		return change_unit(unit, step, field_get_bool(input, "alone"));
	if (strcmp(step, "claim") == 0) {
		unit_claim(unit, field_get_string(parameters, "run_directory"));
		return json_pack("{s:b}", "done", true);
	}
	if (strcmp(step, "release") == 0) {
		unit_release(unit);
		return json_pack("{s:b}", "done", true);
	}
	if (strcmp(step, "describe-timer") == 0)
		return json_pack("{s:I}", "stamp_us", (json_int_t)timer_read_stamp_us(unit));
	if (standby_has_step(step))
		return standby_run_step(unit, step, parameters);
	profile = profile_find(unit, false);
	if (strcmp(step, "describe-profile") == 0)
		return describe_profile(profile);
	if (strcmp(step, "find-data") == 0)
		return find_data(unit, profile, input);
	return strcmp(step, "find-check") == 0 ? application_find_check(unit, profile, input)
					       : migrate_run_step(unit, step, input);
}

int unit_step_main(int argc, char **)
{
	json_auto_t *parameters = argc == 1 ? json_loadf(stdin, 0, NULL) : NULL;
	json_t *reply = run_step(parameters);

	if (!reply)
		step_fail("invalid step");
	return step_reply(reply);
}
