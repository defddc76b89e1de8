/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The files with which a disabled unit can start on the owner, and cannot start on a standby. */
#include "agent/operations/steps/start.h"
#include "include/ipc/start_barrier.h"
#include "lib/util/file.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

/*
 * An alias in /etc would make the unit count as enabled, and its package would then start it on a
 * standby.
 */
#define ALIAS_DIRECTORY "/usr/local/lib/systemd/system"
#define UNIT_FILE_MAX	65536

static void reload_systemd(void)
{
	if (sd_bus_call_method(unit_get_bus(), MANAGER_NAME, "/org/freedesktop/systemd1",
			       MANAGER_NAME ".Manager", "Reload", NULL, NULL, NULL) < 0)
		step_fail("cannot reload systemd");
}

static void make_directory(const char *path)
{
	if (mkdir(path, 0755) == 0)
		(void)chmod(path, 0755);
	else if (errno != EEXIST)
		step_fail("cannot create %s: %s", path, strerror(errno));
}

/* ---- aliases ---- */

/* systemd does not report the section [Install]. The aliases of a template are left out. */
static json_t *list_aliases(const char *unit, const char *unit_file)
{
	json_t *aliases = check_alloc(json_array());
	_cleanup_free_ char *text = NULL;
	char *line, *name;
	size_t n;

	if (strchr(unit, '@') || file_load(unit_file, UNIT_FILE_MAX, &text, &n, NULL) < 0)
		return aliases;
	for (char *rest = text; (line = strsep(&rest, "\n"));) {
		if (strncmp(line, "Alias=", strlen("Alias=")) != 0)
			continue;
		for (line += strlen("Alias="); (name = strsep(&line, " \t"));)
			if (unit_name_has_type(name, strrchr(unit, '.')) && !strpbrk(name, "/%@") &&
			    strcmp(name, unit) != 0)
				(void)json_array_append_new(aliases, json_string(name));
	}
	return aliases;
}

static bool names_other_unit(const char *alias, const char *unit)
{
	return strcmp(unit_get_string(alias, UNIT_INTERFACE, "LoadState"), "not-found") != 0 &&
	       strcmp(unit_get_string(alias, UNIT_INTERFACE, "Id"), unit) != 0;
}

/* Returns whether the unit has a new alias. */
static bool add_aliases(const char *unit)
{
	const char *unit_file = unit_get_string(unit, UNIT_INTERFACE, "FragmentPath"), *alias;
	json_auto_t *aliases = list_aliases(unit, unit_file);
	char path[PATH_MAX];
	bool added = false;

	for (size_t i = 0; (alias = json_string_value(json_array_get(aliases, i))); i++) {
		if (names_other_unit(alias, unit))
			continue;
		make_directory("/usr/local/lib");
		make_directory("/usr/local/lib/systemd");
		make_directory(ALIAS_DIRECTORY);
		(void)snprintf(path, sizeof path, ALIAS_DIRECTORY "/%.255s", alias);
		if (symlink(unit_file, path) == 0)
			added = true;
		else if (errno != EEXIST)
			step_fail("cannot create %s: %s", path, strerror(errno));
	}
	return added;
}

static void remove_aliases(const char *unit)
{
	const char *unit_file = unit_get_string(unit, UNIT_INTERFACE, "FragmentPath"), *alias;
	json_auto_t *aliases = list_aliases(unit, unit_file);

	for (size_t i = 0; (alias = json_string_value(json_array_get(aliases, i))); i++) {
		char path[PATH_MAX], target[PATH_MAX] = "";

		(void)snprintf(path, sizeof path, ALIAS_DIRECTORY "/%.255s", alias);
		if (readlink(path, target, sizeof target - 1) > 0 && strcmp(target, unit_file) == 0)
			(void)unlink(path);
	}
}

/* ---- drop-in files ---- */

/* A socket that stayed active would start the service again on the node that it has left. */
static json_t *list_sockets(const char *unit)
{
	json_auto_t *triggers = unit_get_list(unit, UNIT_INTERFACE, "TriggeredBy");
	json_t *sockets = check_alloc(json_array());
	const char *name;

	for (size_t i = 0; (name = json_string_value(json_array_get(triggers, i))); i++)
		if (unit_name_has_type(name, ".socket"))
			(void)json_array_append_new(sockets, json_string(name));
	return sockets;
}

/*
 * pam_systemd would move the process of a login out of the unit's cgroup, where it would not be
 * observed, isolated or stopped (G39e). It registers no session of this class. For sshd, older
 * versions replace the class, but logind refuses the seat. A unit with PAMName= wants its session.
 */
static const char *keep_logins_in_unit(const char *unit)
{
	if (!unit_name_has_type(unit, ".service") ||
	    *unit_get_string(unit, SERVICE_INTERFACE, "PAMName"))
		return "";
	return "[Service]\nEnvironment=XDG_SESSION_CLASS=none XDG_SEAT=none\n";
}

/* A failed assertion also fails the units that require this one, which a condition would not. */
static void write_drop_in(const char *unit, const char *service, const char *run_directory)
{
	char path[PATH_MAX], text[PATH_MAX + 1024];
	int n, r;

	n = snprintf(text, sizeof text,
		     "# Written by Holdfast. This unit does not start on a standby, except in\n"
		     "# maintenance mode.\n"
		     "[Unit]\nAssertPathExists=!%.4000s/" START_BARRIER_DIRECTORY "/%.255s\n",
		     run_directory, service);
	if (strcmp(unit, service) != 0)
		(void)snprintf(text + n, sizeof text - (size_t)n, "PartOf=%.255s\n", service);
	else
		(void)snprintf(text + n, sizeof text - (size_t)n, "%s", keep_logins_in_unit(unit));
	(void)snprintf(path, sizeof path, DROP_IN_DIRECTORY, unit);
	make_directory(path);
	(void)snprintf(path, sizeof path, DROP_IN, unit);
	r = file_write_atomic(path, text, strlen(text), NULL);
	if (r < 0 || chmod(path, 0644) < 0)
		step_fail("cannot write %s: %s", path, strerror(r < 0 ? -r : errno));
}

static void remove_drop_in(const char *unit)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, DROP_IN, unit);
	if (unlink(path) < 0 && errno != ENOENT)
		step_fail("cannot remove %s: %s", path, strerror(errno));
	*strrchr(path, '/') = '\0';
	(void)rmdir(path); /* The directory may have the administrator's files. */
}

/* ---- the steps ---- */

/* A socket may activate the unit through an alias, so the aliases must exist first. */
static json_t *link_aliases_and_list_sockets(const char *unit)
{
	if (strchr(unit, '/') || !strchr(unit, '.'))
		step_fail("invalid unit");
	if (add_aliases(unit))
		reload_systemd();
	return list_sockets(unit);
}

void unit_claim(const char *unit, const char *run_directory)
{
	json_auto_t *sockets = link_aliases_and_list_sockets(unit);
	const char *name;

	for (size_t i = 0; (name = json_string_value(json_array_get(sockets, i))); i++)
		write_drop_in(name, unit, run_directory);
	write_drop_in(unit, unit, run_directory);
	reload_systemd();
}

void unit_release(const char *unit)
{
	json_auto_t *sockets = link_aliases_and_list_sockets(unit);
	const char *name;

	for (size_t i = 0; (name = json_string_value(json_array_get(sockets, i))); i++)
		remove_drop_in(name);
	remove_drop_in(unit);
	remove_aliases(unit);
	reload_systemd();
}
