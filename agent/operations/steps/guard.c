/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A guard is a drop-in file that lets a unit start only while a directory is mounted. Only root can
 * write one, so it also records how far the move of that directory has come.
 */
#include "agent/operations/steps/migrate.h"
#include "agent/operations/steps/standby.h"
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

static void print_record(const char *key, const char *value, FILE *out)
{
	if (strpbrk(value, "\r\n"))
		step_fail("invalid %s", key);
	(void)fprintf(out, RECORD_PREFIX "%s=%s\n", key, value);
}

static json_t *add_guard(const char *unit, const json_t *input)
{
	const struct guard guard = message_decode(guard, input);
	char id[GUARD_ID_SIZE], path[PATH_MAX], parent[PATH_MAX];
	_cleanup_free_ char *text = NULL;
	size_t size;
	FILE *out = check_alloc(open_memstream(&text, &size));
	int r;

	(void)fputs("# Written by Holdfast. The data of this unit have moved to another device.\n",
		    out);
	print_condition(guard.directory, out);
	print_record("directory", guard.directory, out);
	print_record("device", guard.device, out);
	print_record("mount_point", guard.mount_point, out);
	print_record("source", guard.source, out);
	if (guard.complete)
		print_record("complete", "yes", out);
	(void)check_alloc(fclose(out) == 0 ? text : NULL);
	make_path(unit, make_id(guard.directory, id), "conf", path);
	(void)snprintf(parent, sizeof parent, UNITS "/%.255s.d", unit);
	(void)mkdir(parent, 0755);
	r = file_write_atomic(path, text, size, NULL);
	if (r < 0 || chmod(path, 0644) < 0)
		step_fail("cannot write %s: %s", path, strerror(r < 0 ? -r : errno));
	reload_units();
	return json_object();
}

/* Returns "" if the text has no such record. */
static const char *find_record(const char *text, const char *key)
{
	const char *prefix = message_format("\n" RECORD_PREFIX "%s=", key);
	const char *value = strstr(text, prefix);

	if (!value)
		return "";
	value += strlen(prefix);
	return message_format("%.*s", (int)strcspn(value, "\n"), value);
}

/* `path` is one of make_path(). */
static struct guard read_guard(const char *path)
{
	const char *unit = path + strlen(UNITS "/");
	_cleanup_free_ char *text = NULL;
	size_t n;
	int r = file_load(path, GUARD_SIZE_MAX, &text, &n, NULL);

	if (r < 0)
		step_fail("cannot read %s: %s", path, strerror(-r));
	return (struct guard){
		.directory = find_record(text, "directory"),
		.device = find_record(text, "device"),
		.mount_point = find_record(text, "mount_point"),
		.source = find_record(text, "source"),
		.complete = *find_record(text, "complete") != '\0',
		.unit = message_format("%.*s", (int)(strcspn(unit, "/") - strlen(".d")), unit),
		.path = message_keep_text(path),
	};
}

/* Returns the guards of all units whose ID matches the pattern. */
static struct guard_list list_guards(const char *id)
{
	_cleanup_(globfree) glob_t found = {0};
	struct guard_list guards = {0};
	char pattern[PATH_MAX];

	make_path("*", id, "conf", pattern);
	(void)glob(pattern, 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++)
		list_append(guards, read_guard(found.gl_pathv[i]));
	return guards;
}

bool guard_exists(const char *directory)
{
	char id[GUARD_ID_SIZE];

	return list_guards(make_id(directory, id)).n > 0;
}

bool guard_is_complete(const char *directory, const char *device)
{
	char id[GUARD_ID_SIZE];
	const struct guard_list guards = list_guards(make_id(directory, id));

	each_item (guard, guards)
		if (guard->complete && strcmp(guard->device, device) == 0)
			return true;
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
	return message_json(volume_guard, .found = found, .path = path,
			    .unfinished = access(marker, F_OK) == 0 ? marker : NULL);
}

static void remove_guards(const char *id, bool even_complete)
{
	_cleanup_(globfree) glob_t found = {0};
	char pattern[PATH_MAX];

	make_path("*", id, "{conf,unfinished}", pattern);
	(void)glob(pattern, GLOB_BRACE, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		if (!even_complete && read_guard(found.gl_pathv[i]).complete)
			continue;
		if (unlink(found.gl_pathv[i]) < 0)
			step_fail("cannot delete %s: %s", found.gl_pathv[i], strerror(errno));
		*strrchr(found.gl_pathv[i], '/') = '\0';
		(void)rmdir(found.gl_pathv[i]);
	}
}

void guard_remove_all(const json_t *directories, const json_t *volumes)
{
	char id[GUARD_ID_SIZE];
	const char *directory, *volume;

	each_string (directory, directories)
		remove_guards(make_id(directory, id), true);
	each_string (volume, volumes)
		if (parse_object_name(volume) >= 0)
			remove_guards(volume, true);
	if (json_array_size(directories))
		reload_units();
}

/* A complete guard stays, because the original may lack writes. */
static json_t *undo_copy(const struct storage_request *request)
{
	char id[GUARD_ID_SIZE];
	const char *directory;

	each_string (directory, request->directories)
		remove_guards(make_id(directory, id), false);
	if (parse_object_name(request->volume) >= 0)
		remove_guards(request->volume, false);
	reload_units();
	return json_object();
}

json_t *guard_run_step(const char *unit, const char *step, const json_t *input)
{
	const struct storage_request request = message_decode(storage_request, input);

	if (strcmp(step, "add-guard") == 0)
		return add_guard(unit, input);
	if (strcmp(step, "list-guards") == 0)
		return message_json(guard_report, .guards = list_guards("data+*"));
	if (strcmp(step, "find-guard") == 0)
		return find_volume_guard(unit, request.volume, request.directory);
	if (strcmp(step, "undo-copy") == 0)
		return undo_copy(&request);
	return NULL;
}
