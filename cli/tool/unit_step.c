/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The steps of `holdfast service add` that holdfastd runs on each node (method UnitStep). */
#include "agent/resource/isolation.h"
#include "cli/tool/tools.h"
#include "include/status.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <systemd/sd-bus.h>

#define MANAGER_NAME   "org.freedesktop.systemd1"
#define MANAGER_PATH   "/org/freedesktop/systemd1"
#define UNIT_INTERFACE MANAGER_NAME ".Unit"

/* Returns a unit's property, or NULL if systemd does not answer. The caller frees it. */
static char *get_string(sd_bus *bus, const char *path, const char *property)
{
	char *value = NULL;

	return sd_bus_get_property_string(bus, MANAGER_NAME, path, UNIT_INTERFACE, property, NULL,
					  &value) < 0
		       ? NULL
		       : value;
}

/*
 * Returns the first unit in a list of dependencies that has the suffix, unless that is NULL.
 * Returns "" if there is none, and NULL on an error.
 */
static json_t *find_dependency(sd_bus *bus, const char *path, const char *property,
			       const char *suffix)
{
	json_t *found = NULL;
	char **units = NULL;

	if (sd_bus_get_property_strv(bus, MANAGER_NAME, path, UNIT_INTERFACE, property, NULL,
				     &units) < 0)
		return NULL;
	for (char **unit = units; unit && *unit; unit++) {
		if (!found && (!suffix || strcmp(strrchr(*unit, '.') ?: "", suffix) == 0))
			found = json_string(*unit);
		free(*unit);
	}
	free(units);
	return found ?: json_string("");
}

/* Returns a time limit of a service, at most a day, or 0 for another type of unit. */
static json_int_t get_limit_us(sd_bus *bus, const char *path, const char *property)
{
	const uint64_t day_us = 24 * 3600 * USEC_PER_SEC;
	uint64_t us = 0;

	if (sd_bus_get_property_trivial(bus, MANAGER_NAME, path, MANAGER_NAME ".Service", property,
					NULL, 't', &us) < 0)
		return 0;
	return (json_int_t)(us < day_us ? us : day_us);
}

static bool is_mount_point(const char *path)
{
	struct statx st;

	return statx(AT_FDCWD, path, 0, 0, &st) == 0 && st.stx_attributes & STATX_ATTR_MOUNT_ROOT;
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

/* Returns whether any word of the setting's command lines matches. An error counts as "yes". */
static bool has_command(sd_bus *bus, const char *path, const char *setting,
			bool (*matches)(const char *program, const char *word))
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m = NULL;
	const char *program, *word;

	if (sd_bus_get_property(bus, MANAGER_NAME, path, MANAGER_NAME ".Service", setting, NULL, &m,
				"a(sasbttttuii)") < 0 ||
	    sd_bus_message_enter_container(m, 'a', NULL) < 0)
		return true;
	while (sd_bus_message_enter_container(m, 'r', "sasbttttuii") > 0) {
		if (sd_bus_message_read(m, "s", &program) <= 0 ||
		    sd_bus_message_enter_container(m, 'a', "s") < 0)
			return true;
		while (sd_bus_message_read(m, "s", &word) > 0)
			if (matches(program, word))
				return true;
		if (sd_bus_message_exit_container(m) < 0 ||
		    sd_bus_message_skip(m, "bttttuii") < 0 || sd_bus_message_exit_container(m) < 0)
			return true;
	}
	return false;
}

/*
 * A mount namespace would hide the unit's own mounts from its other commands and from the host
 * (K24). A unit with Delegate= usually makes such mounts for containers. A stop command gets a
 * namespace of its own, in which the shares are writable, and may run after a takeover.
 */
static bool allows_private_mounts(sd_bus *bus, const char *path)
{
	int delegate = 0;

	return sd_bus_get_property_trivial(bus, MANAGER_NAME, path, MANAGER_NAME ".Service",
					   "Delegate", NULL, 'b', &delegate) >= 0 &&
	       !delegate && !has_command(bus, path, "ExecStartPre", may_mount) &&
	       !has_command(bus, path, "ExecStart", may_mount) &&
	       !has_command(bus, path, "ExecStop", may_write) &&
	       !has_command(bus, path, "ExecStopPost", may_write);
}

/*
 * Before a unit is isolated, only the shares that it writes to count, because K24 will protect the
 * others. Afterwards, any share that is still writable does.
 */
static enum share_policy choose_share_policy(sd_bus *bus, const char *path)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m = NULL;
	bool isolated = sd_bus_get_property(bus, MANAGER_NAME, path, MANAGER_NAME ".Service",
					    "IPEgressFilterPath", NULL, &m, "as") >= 0 &&
			sd_bus_message_enter_container(m, 'a', "s") > 0 &&
			sd_bus_message_at_end(m, false) == 0;

	return isolated ? SHARES_VISIBLE : SHARES_WRITTEN;
}

static json_t *inspect_unit(sd_bus *bus, const char *unit, const char *path,
			    const char *mount_point)
{
	_cleanup_free_ char *load = get_string(bus, path, "LoadState");
	_cleanup_free_ char *state = get_string(bus, path, "ActiveState");
	_cleanup_free_ char *file = get_string(bus, path, "UnitFileState");
	pid_t main_pid = 0;
	_cleanup_close_ int cgroup = isolation_open_unit_cgroup(unit, &main_pid);
	char leak[PROC_TEXT_SIZE] = "";

	if (!load || !state || !file)
		return NULL;
	if ((cgroup >= 0 || cgroup == -ENOENT) &&
	    isolation_find_leak(cgroup, main_pid, choose_share_policy(bus, path), leak) ==
		    ISOLATION_OK)
		leak[0] = '\0';
	return json_pack("{s:s, s:b, s:b, s:b, s:o, s:[o, o, o], s:I, s:I, s:b}", "load_state",
			 load, "running",
			 strcmp(state, "inactive") != 0 && strcmp(state, "failed") != 0, "enabled",
			 strncmp(file, "enabled", 7) == 0, "mounted", is_mount_point(mount_point),
			 "leak", status_string_to_json(leak), "started_by",
			 find_dependency(bus, path, "WantedBy", ".target"),
			 find_dependency(bus, path, "RequiredBy", ".target"),
			 find_dependency(bus, path, "TriggeredBy", NULL), "start_limit_us",
			 get_limit_us(bus, path, "TimeoutStartUSec"), "stop_limit_us",
			 get_limit_us(bus, path, "TimeoutStopUSec"), "allows_private_mounts",
			 allows_private_mounts(bus, path));
}

int unit_step_main(int argc, char **)
{
	json_auto_t *input = argc == 1 ? json_loadf(stdin, 0, NULL) : NULL, *reply = NULL;
	_cleanup_(sd_bus_flush_close_unrefp) sd_bus *bus = NULL;
	const char *unit = field_get_string(input, "unit");
	_cleanup_free_ char *path = NULL;

	if (sd_bus_open_system(&bus) < 0 ||
	    sd_bus_path_encode(MANAGER_PATH "/unit", unit, &path) < 0)
		errx(EX_UNAVAILABLE, "cannot connect to systemd");
	if (field_equals(input, "step", "inspect"))
		reply = inspect_unit(bus, unit, path, field_get_string(input, "mount_point"));
	else if (field_equals(input, "step", "start") &&
		 sd_bus_call_method(bus, MANAGER_NAME, MANAGER_PATH, MANAGER_NAME ".Manager",
				    "StartUnit", NULL, NULL, "ss", unit, "replace") >= 0)
		reply = json_object();
	if (!reply)
		errx(EX_UNAVAILABLE, "systemd has refused a request about %s", unit);
	return json_dumpf(reply, stdout, JSON_ENSURE_ASCII) < 0 || fflush(stdout) != 0 ? EX_IOERR
										       : EX_OK;
}
