/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides what a written file means. Only a standard or a declaration makes a file harmless. A
 * guess at most turns a problem into a mention, because keys have been found in /var/cache, and
 * databases call their journals logs.
 */
#include "agent/helpers/observer/observer.h"
#include "lib/util/systemd_bus.h"
#include "lib/util/utf8.h"

#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

#define BUS_TIMEOUT_US (2 * USEC_PER_SEC)

bool rules_is_exempt(const struct observed_service *service, const char *path)
{
	for (size_t i = 0; i < json_array_size(service->exempt); i++)
		if (config_path_is_within(path,
					  json_string_value(json_array_get(service->exempt, i))))
			return true;
	return false;
}

/* Returns the unit's CacheDirectory=, or NULL. A silent systemd must not end the observation. */
static char **list_cache_directories(const char *unit)
{
	_cleanup_(sd_bus_flush_close_unrefp) sd_bus *bus = NULL;
	_cleanup_free_ char *path = NULL;
	char **names = NULL;

	if (systemd_bus_open(&bus) < 0 || sd_bus_set_method_call_timeout(bus, BUS_TIMEOUT_US) < 0 ||
	    sd_bus_path_encode("/org/freedesktop/systemd1/unit", unit, &path) < 0)
		return NULL;
	(void)sd_bus_get_property_strv(bus, MANAGER_NAME, path, SERVICE_INTERFACE, "CacheDirectory",
				       NULL, &names);
	return names;
}

bool rules_is_cache_of_unit(const char *unit, const char *file)
{
	_cleanup_free_ char **names = NULL;
	const char *rest = file + strlen("/var/cache/");
	bool found = false;

	if (!config_path_is_inside(file, "/var/cache"))
		return false;
	/* systemd keeps the directories of a unit with DynamicUser= there. */
	if (config_path_is_inside(file, "/var/cache/private"))
		rest += strlen("private/");
	names = list_cache_directories(unit);
	for (char **name = names; name && *name; name++) {
		found |= config_path_is_within(rest, *name);
		free(*name);
	}
	return found;
}

/* Podman runs in the unit, and keeps its own state and the containers' top layers there. */
static bool is_state_of_podman(const char *file)
{
	static const char *const patterns[] = {"/var/lib/cni", "/var/lib/containers",
					       "*/.local/share/containers", NULL};

	return application_matches_any(file, patterns) && !strstr(file, "/storage/volumes/");
}

enum write_kind rules_classify(const struct observed_service *service, const char *file)
{
	if (rules_is_exempt(service, file))
		return WRITE_HARMLESS;
	if (application_is_listed(file, service->profile.data))
		return WRITE_DATA;
	if (application_is_listed(file, service->profile.caches) ||
	    application_is_log_or_runtime_file(file) || application_is_system_state(file))
		return WRITE_HARMLESS;
	if (application_looks_disposable(file) || is_state_of_podman(file))
		return WRITE_DOUBTFUL;
	return WRITE_DATA;
}

/* ---- the directory to report ---- */

/* Removes the last component. Returns false if that would leave only the root directory. */
static bool go_up(char *path)
{
	char *slash = strrchr(path, '/');

	if (!slash || slash == path)
		return false;
	*slash = '\0';
	return true;
}

static bool contains_exempt_path(const struct observed_service *service, const char *directory)
{
	for (size_t i = 0; i < json_array_size(service->exempt); i++)
		if (config_path_is_within(json_string_value(json_array_get(service->exempt, i)),
					  directory))
			return true;
	return false;
}

/* The programs of an application are usually beside its data there, as are an engine's files. */
static bool is_installation_directory(const char *path)
{
	return fnmatch("/@(opt|usr/@(lib|local|share)|usr/local/@(lib|share))/*", path,
		       FNM_EXTMATCH | FNM_PATHNAME) == 0 ||
	       fnmatch("/var/lib/containers/storage/volumes/*", path, FNM_PATHNAME) == 0;
}

/* Returns whether the parent may be reported instead of the directory. */
static bool may_use_parent(const struct observed_service *service, const char *directory,
			   bool *ret_same_owner)
{
	char parent[PATH_MAX];
	struct stat inner, outer;

	(void)snprintf(parent, sizeof parent, "%s", directory);
	if (!go_up(parent) || application_is_common_directory(parent) ||
	    is_installation_directory(parent) || contains_exempt_path(service, parent))
		return false;
	if (lstat(directory, &inner) < 0 || lstat(parent, &outer) < 0)
		return false;
	*ret_same_owner = inner.st_uid == outer.st_uid;
	return inner.st_dev == outer.st_dev;
}

/*
 * Two directories of one owner are parts of one tree, such as uploads and uploads/2027, or a mail
 * server's incoming and queue.
 */
static void go_to_top_of_tree(const struct observed_service *service, char *directory)
{
	bool same_owner = true;

	while (same_owner && may_use_parent(service, directory, &same_owner) &&
	       (same_owner || application_has_twin_directory(directory)))
		(void)go_up(directory);
}

/* The service's account chooses the names, and the administrator will paste them into a shell. */
static bool can_be_named(const char *path)
{
	return strlen(path) < EVENT_TEXT_SIZE && utf8_is_printable(path) && !strpbrk(path, "',");
}

void rules_choose_directory(const struct observed_service *service, const char *file,
			    char ret[static EVENT_TEXT_SIZE])
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%s", file);
	if (!go_up(path) || application_is_common_directory(path) ||
	    contains_exempt_path(service, path)) {
		(void)snprintf(path, sizeof path, "%s", file);
	} else {
		go_to_top_of_tree(service, path);
	}
	while (!can_be_named(path))
		if (!go_up(path))
			(void)snprintf(path, sizeof path, "/");
	memcpy(ret, path, strlen(path) + 1);
}
