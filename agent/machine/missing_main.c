/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The other side of missing.c: a process of its own, which may wait. */
#include "agent/machine/missing.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <systemd/sd-bus.h>

#define ROOM_LEAST   (1 << 20) /* bytes */
#define MANAGER	     "org.freedesktop.systemd1"
#define MANAGER_PATH "/org/freedesktop/systemd1"

static void look_for_program(const char *number, const char *path, FILE *answer)
{
	if (access(path, X_OK) < 0 && (errno == ENOENT || errno == ENOTDIR || errno == EACCES))
		(void)fprintf(answer, "%s %s: %s\n", number, path,
			      errno == EACCES ? "cannot be executed" : "there is no such program");
}

static void look_for_device(const char *number, const char *path, FILE *answer)
{
	if (access(path, F_OK) < 0 && errno == ENOENT)
		(void)fprintf(answer, "%s %s: there is no such device\n", number, path);
}

/* Counts the room of ordinary users: what only root may use is no room for a database. */
static void look_for_room(const char *number, const char *path, FILE *answer)
{
	struct statvfs fs;

	if (statvfs(path, &fs) < 0 || fs.f_blocks == 0 || fs.f_flag & ST_RDONLY)
		return;
	if (fs.f_bavail * fs.f_frsize < ROOM_LEAST || (fs.f_files > 0 && fs.f_favail == 0))
		(void)fprintf(answer, "%s no %s left on %s\n", number,
			      fs.f_bavail * fs.f_frsize < ROOM_LEAST ? "space" : "inodes", path);
}

/* "not-found", "masked", "loaded", ...; allocated; NULL: systemd does not tell. */
static char *load_state(sd_bus *bus, const char *unit)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
	const char *path;
	char *state = NULL;

	if (!bus ||
	    sd_bus_call_method(bus, MANAGER, MANAGER_PATH, MANAGER ".Manager", "LoadUnit", NULL,
			       &reply, "s", unit) < 0 ||
	    sd_bus_message_read(reply, "o", &path) < 0 ||
	    sd_bus_get_property_string(bus, MANAGER, path, MANAGER ".Unit", "LoadState", NULL,
				       &state) < 0)
		return NULL;
	return state;
}

static void look_for_unit(sd_bus *bus, const char *number, const char *unit, FILE *answer)
{
	_cleanup_free_ char *state = load_state(bus, unit);

	if (state && strcmp(state, "not-found") == 0)
		(void)fprintf(answer, "%s %s: there is no such unit\n", number, unit);
	else if (state && strcmp(state, "masked") == 0)
		(void)fprintf(answer, "%s %s: the unit is masked\n", number, unit);
}

void missing_find(const char *question, FILE *answer)
{
	_cleanup_free_ char *text = strdup(question);
	char *rest = text, *line;
	sd_bus *bus = NULL;

	while ((line = strsep(&rest, "\n"))) {
		const char *number = strsep(&line, " "), *kind = strsep(&line, " ");

		if (!kind || !line)
			continue;
		if (strcmp(kind, "program") == 0)
			look_for_program(number, line, answer);
		else if (strcmp(kind, "device") == 0)
			look_for_device(number, line, answer);
		else if (strcmp(kind, "room") == 0)
			look_for_room(number, line, answer);
		else if (bus || sd_bus_open_system(&bus) >= 0)
			look_for_unit(bus, number, line, answer);
	}
	(void)sd_bus_flush_close_unref(bus);
}
