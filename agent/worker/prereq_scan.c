/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The worker's side of agent/node/prereq_client.c: checks for programs, devices, systemd units and
 * free space. These checks may block.
 */
#include "agent/node/prereq_client.h"
#include "agent/resource/isolation.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <systemd/sd-bus.h>

#define FREE_SPACE_MIN	 (1 << 20) /* a file system with fewer free bytes counts as full */
#define SYSTEMD_BUS_NAME "org.freedesktop.systemd1"
#define SYSTEMD_BUS_PATH "/org/freedesktop/systemd1"

static void check_program_executable(const char *number, const char *path, FILE *reply)
{
	if (access(path, X_OK) < 0 && (errno == ENOENT || errno == ENOTDIR || errno == EACCES))
		(void)fprintf(reply, "%s %s: %s\n", number, path,
			      errno == EACCES ? "cannot be executed" : "there is no such program");
}

static void check_device_exists(const char *number, const char *path, FILE *reply)
{
	if (access(path, F_OK) < 0 && errno == ENOENT)
		(void)fprintf(reply, "%s %s: there is no such device\n", number, path);
}

/*
 * Reports a file system that has no free space or inodes. Only the space available to ordinary
 * users counts, because a database cannot use root's reserve.
 */
static void check_free_space(const char *number, const char *path, FILE *reply)
{
	struct statvfs fs;

	if (statvfs(path, &fs) < 0 || fs.f_blocks == 0 || fs.f_flag & ST_RDONLY)
		return;
	if (fs.f_bavail * fs.f_frsize < FREE_SPACE_MIN || (fs.f_files > 0 && fs.f_favail == 0))
		(void)fprintf(reply, "%s no %s left on %s\n", number,
			      fs.f_bavail * fs.f_frsize < FREE_SPACE_MIN ? "space" : "inodes",
			      path);
}

/*
 * Returns the load state of a systemd unit, such as "not-found", "masked" or "loaded", or NULL if
 * systemd does not respond. The caller frees it.
 */
static char *get_unit_load_state(sd_bus *bus, const char *unit)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
	const char *path;
	char *state = NULL;

	if (!bus ||
	    sd_bus_call_method(bus, SYSTEMD_BUS_NAME, SYSTEMD_BUS_PATH, SYSTEMD_BUS_NAME ".Manager",
			       "LoadUnit", NULL, &reply, "s", unit) < 0 ||
	    sd_bus_message_read(reply, "o", &path) < 0 ||
	    sd_bus_get_property_string(bus, SYSTEMD_BUS_NAME, path, SYSTEMD_BUS_NAME ".Unit",
				       "LoadState", NULL, &state) < 0)
		return NULL;
	return state;
}

static void check_unit_loadable(sd_bus *bus, const char *number, const char *unit, FILE *reply)
{
	_cleanup_free_ char *state = get_unit_load_state(bus, unit);

	if (state && strcmp(state, "not-found") == 0)
		(void)fprintf(reply, "%s %s: there is no such unit\n", number, unit);
	else if (state && strcmp(state, "masked") == 0)
		(void)fprintf(reply, "%s %s: the unit is masked\n", number, unit);
}

static void check_isolation(const char *number, const char *unit, FILE *reply)
{
	char leak[PROC_TEXT_SIZE];

	if (isolation_predict_leak(unit, leak))
		(void)fprintf(reply, "%s cannot be isolated: %s\n", number, leak);
}

void prereq_scan_run(const char *request, FILE *reply)
{
	_cleanup_free_ char *text = strdup(request);
	char *rest = text, *line;
	sd_bus *bus = NULL;

	while ((line = strsep(&rest, "\n"))) {
		const char *number = strsep(&line, " "), *kind = strsep(&line, " ");

		if (!kind || !line)
			continue;
		if (strcmp(kind, "program") == 0)
			check_program_executable(number, line, reply);
		else if (strcmp(kind, "device") == 0)
			check_device_exists(number, line, reply);
		else if (strcmp(kind, "room") == 0)
			check_free_space(number, line, reply);
		else if (strcmp(kind, "isolation") == 0)
			check_isolation(number, line, reply);
		else if (bus || sd_bus_open_system(&bus) >= 0)
			check_unit_loadable(bus, number, line, reply);
	}
	(void)sd_bus_flush_close_unref(bus);
}
