/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A guard is a drop-in file that lets a unit start only while a directory is mounted. Only root can
 * write one, so it also records how far the move of that directory has come.
 */
#include "cli/service/node/migrate.h"
#include "cli/service/node/standby.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>

#define UNITS	       "/etc/systemd/system"
#define GUARD_SIZE_MAX (4 * PATH_MAX)
#define GUARD_ID_SIZE  32
/* systemd ignores the keys that begin with "X-". */
#define RECORD_PREFIX "X-Holdfast-"

static const char *const record_keys[] = {"directory", "device", "mount_point", "source"};

/* No volume has a plus sign in its name, which was the ID of a guard in earlier versions. */
static const char *make_id(const char *directory, char ret[static GUARD_ID_SIZE])
{
	char fingerprint[FINGERPRINT_SIZE];

	fingerprint_data(directory, strlen(directory), fingerprint);
	(void)snprintf(ret, GUARD_ID_SIZE, "data+%.16s", fingerprint);
	return ret;
}

static void make_path(const char *unit, const char *id, const char *suffix,
		      char ret[static PATH_MAX])
{
	if (strchr(unit, '/'))
		step_fail("invalid unit");
	(void)snprintf(ret, PATH_MAX, UNITS "/%.255s.d/holdfast-%s.%s", unit, id, suffix);
}

static void print_condition(const char *directory, FILE *out)
{
	(void)fputs("[Unit]\nConditionPathIsMountPoint=", out);
	for (const char *c = directory; *c; c++) {
		if (*c == '%')
			(void)fputc('%', out);
		(void)fputc(*c, out);
	}
	(void)fputc('\n', out);
}

static void reload_units(void)
{
	migrate_run_or_fail(json_pack("[s, s]", "/bin/systemctl", "daemon-reload"));
}

static json_t *add_guard(const char *unit, const json_t *input)
{
	const char *directory = field_get_string(input, "directory");
	char id[GUARD_ID_SIZE], path[PATH_MAX], parent[PATH_MAX];
	_cleanup_free_ char *text = NULL;
	size_t size;
	FILE *out = check_alloc(open_memstream(&text, &size));
	int r;

	(void)fputs("# Written by Holdfast. The data of this unit have moved to another device.\n",
		    out);
	print_condition(directory, out);
	for (size_t i = 0; i < sizeof record_keys / sizeof *record_keys; i++) {
		const char *value = field_get_string(input, record_keys[i]);

		if (strpbrk(value, "\r\n"))
			step_fail("invalid %s", record_keys[i]);
		(void)fprintf(out, RECORD_PREFIX "%s=%s\n", record_keys[i], value);
	}
	if (field_get_bool(input, "complete"))
		(void)fputs(RECORD_PREFIX "complete=yes\n", out);
	(void)check_alloc(fclose(out) == 0 ? text : NULL);
	make_path(unit, make_id(directory, id), "conf", path);
	(void)snprintf(parent, sizeof parent, UNITS "/%.255s.d", unit);
	(void)mkdir(parent, 0755);
	r = file_write_atomic(path, text, size, NULL);
	if (r < 0 || chmod(path, 0644) < 0)
		step_fail("cannot write %s: %s", path, strerror(r < 0 ? -r : errno));
	reload_units();
	return json_object();
}

/* Returns the guard's "path", the keys of its record, and "complete" only if it is. */
static json_t *read_guard(const char *path)
{
	json_t *guard = json_pack("{s:o}", "path", status_string_to_json(path));
	_cleanup_free_ char *text = NULL;
	size_t n;
	int r = file_load(path, GUARD_SIZE_MAX, &text, &n, NULL);

	if (r < 0)
		step_fail("cannot read %s: %s", path, strerror(-r));
	for (char *rest = text, *value; (value = strsep(&rest, "\n"));) {
		const char *key = strsep(&value, "=");

		if (value && strncmp(key, RECORD_PREFIX, strlen(RECORD_PREFIX)) == 0)
			(void)json_object_set_new(guard, key + strlen(RECORD_PREFIX),
						  json_string(value));
	}
	return guard;
}

static json_t *list_guards(const char *unit)
{
	_cleanup_(globfree) glob_t found = {0};
	json_t *guards = json_array();
	char pattern[PATH_MAX];

	make_path(unit, "data+*", "conf", pattern);
	(void)glob(pattern, GLOB_NOESCAPE, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++)
		(void)json_array_append_new(guards, read_guard(found.gl_pathv[i]));
	return json_pack("{s:o}", "guards", guards);
}

bool guard_is_complete(const char *directory, const char *device)
{
	_cleanup_(globfree) glob_t found = {0};
	char id[GUARD_ID_SIZE], pattern[PATH_MAX];

	make_path("*", make_id(directory, id), "conf", pattern);
	(void)glob(pattern, 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		json_auto_t *guard = read_guard(found.gl_pathv[i]);

		if (json_object_get(guard, "complete") && field_equals(guard, "device", device))
			return true;
	}
	return false;
}

/* Looks for the guard that an earlier version has written for a volume of one directory. */
static json_t *find_volume_guard(const char *unit, const char *volume, const char *directory)
{
	_cleanup_free_ char *text = NULL, *condition = NULL;
	char path[PATH_MAX], marker[PATH_MAX];
	size_t n;
	FILE *out = check_alloc(open_memstream(&condition, &n));
	bool found;

	if (parse_object_name(volume) < 0)
		step_fail("invalid volume");
	print_condition(directory, out);
	(void)check_alloc(fclose(out) == 0 ? condition : NULL);
	make_path(unit, volume, "conf", path);
	make_path(unit, volume, "unfinished", marker);
	found = file_load(path, GUARD_SIZE_MAX, &text, &n, NULL) >= 0 && strstr(text, condition);
	return json_pack("{s:b, s:s, s:s*}", "found", found, "path", path, "unfinished",
			 access(marker, F_OK) == 0 ? marker : NULL);
}

/* A complete guard stays, because the original may lack writes. */
static void remove_guards(const char *id)
{
	_cleanup_(globfree) glob_t found = {0};
	char pattern[PATH_MAX];

	make_path("*", id, "{conf,unfinished}", pattern);
	(void)glob(pattern, GLOB_BRACE, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		json_auto_t *guard = read_guard(found.gl_pathv[i]);

		if (json_object_get(guard, "complete"))
			continue;
		if (unlink(found.gl_pathv[i]) < 0)
			step_fail("cannot delete %s: %s", found.gl_pathv[i], strerror(errno));
		*strrchr(found.gl_pathv[i], '/') = '\0';
		(void)rmdir(found.gl_pathv[i]);
	}
}

static json_t *undo_copy(const json_t *input)
{
	char id[GUARD_ID_SIZE];
	const json_t *directory;

	field_each (directory, input, "directories")
		remove_guards(make_id(json_string_value(directory) ?: "", id));
	if (parse_object_name(field_get_string(input, "volume")) >= 0)
		remove_guards(field_get_string(input, "volume"));
	reload_units();
	return json_object();
}

json_t *guard_run_step(const char *unit, const char *step, const json_t *input)
{
	if (strcmp(step, "add-guard") == 0)
		return add_guard(unit, input);
	if (strcmp(step, "list-guards") == 0)
		return list_guards(unit);
	if (strcmp(step, "find-guard") == 0)
		return find_volume_guard(unit, field_get_string(input, "volume"),
					 field_get_string(input, "directory"));
	return strcmp(step, "undo-copy") == 0 ? undo_copy(input) : NULL;
}
