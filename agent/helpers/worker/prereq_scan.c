/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The worker's side of agent/daemon/node/prereq_client.c: checks for programs, devices, systemd
 * units and free space. These checks may block.
 */
#include "agent/helpers/worker/worker.h"
#include "include/config_guests.h"
#include "include/config_mounts.h"
#include "lib/util/file.h"
#include "lib/util/local_path.h"
#include "lib/util/systemd_bus.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <systemd/sd-bus.h>

#define FREE_SPACE_MIN	 (1 << 20) /* a file system with fewer free bytes counts as full */
#define SYSTEMD_BUS_NAME "org.freedesktop.systemd1"
#define SYSTEMD_BUS_PATH "/org/freedesktop/systemd1"
#define SERVICE		 SYSTEMD_BUS_NAME ".Service"
#define OWNER_QUERIES	 4

struct scan {
	FILE *reply;
	sd_bus *bus;
	char *mounts[RESOURCES_MAX + 1]; /* with symbolic links resolved; ends with NULL */
	size_t n_mounts;
	/* The following fields describe the current line of the request. */
	const char *resource, *user;
	enum prereq_need need;
};

static void report_item(const struct scan *s, const char *item, const char *problem)
{
	/* Shorten the item from the left, so that the problem fits into an event. */
	size_t room = EVENT_TEXT_SIZE - sizeof ": " - strlen(problem), n = strlen(item);

	if (!strchr(item, '\n'))
		(void)fprintf(s->reply, "%s %c %s: %s\n", s->resource, s->need,
			      item + (n > room ? n - room : 0), problem);
}

/* ---- files ---- */

static void add_mount(struct scan *s, const char *path)
{
	char real[PATH_MAX];

	if (s->n_mounts < RESOURCES_MAX && local_path_resolve(s->mounts, path, real) &&
	    (s->mounts[s->n_mounts] = strdup(real)))
		s->n_mounts++;
}

static bool has_entries(const char *directory)
{
	DIR *dir = opendir(directory);
	const struct dirent *entry;
	bool found = false;

	if (!dir)
		return false;
	while (!found && (entry = readdir(dir)))
		found = entry->d_name[0] != '.';
	(void)closedir(dir);
	return found;
}

/*
 * Returns whether a standby should have the file. If an earlier service may provide it, that is
 * assumed for a file in /run or in a missing or empty directory, such as a mount point.
 */
static bool is_file_expected(const struct scan *s, const char *path)
{
	char real[PATH_MAX];

	if (!local_path_resolve(s->mounts, path, real))
		return false;
	return s->need != NEED_PROVIDED ||
	       (!config_path_is_inside(real, "/run") && has_entries(dirname(real)));
}

/* Returns 0 if the current account may execute the file, or an errno value. */
static int test_execute_permission(const struct scan *s, const char *path)
{
	const struct passwd *user = *s->user && geteuid() == 0 ? getpwnam(s->user) : NULL;
	bool switched = user && initgroups(user->pw_name, user->pw_gid) == 0 &&
			setegid(user->pw_gid) == 0 && seteuid(user->pw_uid) == 0;
	int error = faccessat(AT_FDCWD, path, X_OK, AT_EACCESS) < 0 ? errno : 0;
	struct stat st;

	if (switched && seteuid(0) < 0)
		_exit(EXIT_FAILURE);
	return !error && stat(path, &st) == 0 && !S_ISREG(st.st_mode) ? EACCES : error;
}

/* Returns true if the file is known to be executable. */
static bool check_executable(const struct scan *s, const char *path)
{
	int error;

	if (!is_file_expected(s, path))
		return false;
	error = test_execute_permission(s, path);
	if (error == ENOENT || error == ENOTDIR || error == EACCES)
		report_item(s, path,
			    error == EACCES ? "cannot be executed" : "there is no such program");
	return !error;
}

static void check_program(const struct scan *s, const char *path)
{
	char line[256], *rest;
	const char *interpreter;

	if (!check_executable(s, path) || !file_read_line(path, line, sizeof line) ||
	    strncmp(line, "#!", 2) != 0)
		return;
	interpreter = strtok_r(line + 2, " \t", &rest);
	if (interpreter)
		(void)check_executable(s, interpreter);
}

static void check_file_exists(const struct scan *s, const char *path, const char *problem)
{
	if (is_file_expected(s, path) && access(path, F_OK) < 0 && errno == ENOENT)
		report_item(s, path, problem);
}

static void check_account(const struct scan *s, const char *name)
{
	errno = 0;
	if (*name && !getpwnam(name) && (errno == 0 || errno == ENOENT || errno == ESRCH))
		report_item(s, name, "there is no such account");
}

/*
 * Reports a file system that has no free space or inodes. Only the space available to ordinary
 * users counts, because a database cannot use root's reserve.
 */
static void check_free_space(const struct scan *s, const char *path)
{
	struct statvfs fs;

	if (statvfs(path, &fs) < 0 || fs.f_blocks == 0 || fs.f_flag & ST_RDONLY)
		return;
	if (fs.f_bavail * fs.f_frsize < FREE_SPACE_MIN || (fs.f_files > 0 && fs.f_favail == 0))
		(void)fprintf(s->reply, "%s %c no %s left on %s\n", s->resource, s->need,
			      fs.f_bavail * fs.f_frsize < FREE_SPACE_MIN ? "space" : "inodes",
			      path);
}

static void check_ipv6(const struct scan *s, const char *interface)
{
	char path[PATH_MAX], value[8];

	(void)snprintf(path, sizeof path, "/proc/sys/net/ipv6/conf/%s/disable_ipv6", interface);
	if (file_read_line(path, value, sizeof value)
		    ? *value != '0'
		    : access("/proc/sys/net/ipv4", F_OK) == 0 && access(path, F_OK) < 0)
		report_item(s, interface, "IPv6 is disabled");
}

/* ---- systemd units; `object` is the D-Bus path of a unit ---- */

/* Returns the value, which the caller frees, or NULL if it is unknown. */
static char *get_string(const struct scan *s, const char *object, const char *interface,
			const char *name)
{
	char *value = NULL;

	(void)sd_bus_get_property_string(s->bus, SYSTEMD_BUS_NAME, object, interface, name, NULL,
					 &value);
	return value;
}

/* Returns a message that is positioned at the first element, or NULL. The caller frees it. */
static sd_bus_message *get_array(const struct scan *s, const char *object, const char *name,
				 const char *type)
{
	const char *interface = strcmp(type, "as") == 0 ? SYSTEMD_BUS_NAME ".Unit" : SERVICE;
	sd_bus_message *m = NULL;

	if (sd_bus_get_property(s->bus, SYSTEMD_BUS_NAME, object, interface, name, NULL, &m, type) <
		    0 ||
	    sd_bus_message_enter_container(m, 'a', type + 1) < 0)
		return sd_bus_message_unref(m);
	return m;
}

/* Returns false if the service may see other files than this process, or is no service. */
static bool uses_host_files(const struct scan *s, const char *object)
{
	static const char *const arrays[][2] = {{"BindPaths", "a(ssbt)"},
						{"BindReadOnlyPaths", "a(ssbt)"},
						{"MountImages", "a(ssba(ss))"},
						{"ExtensionImages", "a(sba(ss))"}};
	_cleanup_free_ char *root = get_string(s, object, SERVICE, "RootDirectory");
	_cleanup_free_ char *image = get_string(s, object, SERVICE, "RootImage");

	if (!root || *root || !image || *image)
		return false;
	for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++) {
		_cleanup_(sd_bus_message_unrefp) sd_bus_message *m =
			get_array(s, object, arrays[i][0], arrays[i][1]);

		if (!m || sd_bus_message_at_end(m, false) <= 0)
			return false;
	}
	return true;
}

static bool is_unit_active(const struct scan *s, const char *unit)
{
	_cleanup_free_ char *object = NULL, *state = NULL;

	if (sd_bus_path_encode(SYSTEMD_BUS_PATH "/unit", unit, &object) >= 0)
		state = get_string(s, object, SYSTEMD_BUS_NAME ".Unit", "ActiveState");
	return state && strcmp(state, "active") == 0;
}

static bool starts_other_units(const struct scan *s, const char *object)
{
	static const char *const names[] = {"Requires", "Wants", "BindsTo"};
	const char *unit;

	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		_cleanup_(sd_bus_message_unrefp) sd_bus_message *m =
			get_array(s, object, names[i], "as");

		if (!m)
			return true;
		while (sd_bus_message_read(m, "s", &unit) > 0)
			if (!strstr(unit, ".slice") && !is_unit_active(s, unit))
				return true;
	}
	return false;
}

/* Checks a list of commands. Each of them may create the items that are checked later. */
static void check_unit_commands(struct scan *s, const char *object, const char *name)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m =
		get_array(s, object, name, "a(sasbttttuii)");
	const char *path;
	int may_fail;

	if (!m)
		s->need = NEED_PROVIDED;
	while (m && sd_bus_message_enter_container(m, 'r', "sasbttttuii") > 0 &&
	       sd_bus_message_read(m, "s", &path) > 0 && sd_bus_message_skip(m, "as") >= 0 &&
	       sd_bus_message_read(m, "b", &may_fail) > 0 &&
	       sd_bus_message_skip(m, "ttttuii") >= 0 && sd_bus_message_exit_container(m) >= 0) {
		if (!may_fail)
			check_program(s, path);
		s->need = NEED_PROVIDED;
	}
}

static void check_unit_environment(const struct scan *s, const char *object)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *m =
		get_array(s, object, "EnvironmentFiles", "a(sb)");
	_cleanup_free_ char *user = get_string(s, object, SERVICE, "User");
	int optional, dynamic = 1;
	const char *path;

	while (m && sd_bus_message_read(m, "(sb)", &path, &optional) > 0)
		if (!optional && !strpbrk(path, "*?[{"))
			check_file_exists(s, path, "there is no such file");
	(void)sd_bus_get_property_trivial(s->bus, SYSTEMD_BUS_NAME, object, SERVICE, "DynamicUser",
					  NULL, 'b', &dynamic);
	/* A numeric user needs no account. */
	if (user && !dynamic && user[strspn(user, "0123456789")])
		check_account(s, user);
}

static void check_service(struct scan *s, const char *object)
{
	if (!uses_host_files(s, object))
		return;
	if (starts_other_units(s, object))
		s->need = NEED_PROVIDED;
	check_unit_commands(s, object, "ExecCondition");
	check_unit_commands(s, object, "ExecStartPre");
	check_unit_environment(s, object);
	check_unit_commands(s, object, "ExecStart");
}

/* Returns false if `systemctl link` has put the unit or its template on storage of the cluster. */
static bool is_unit_file_expected(const struct scan *s, const char *unit)
{
	const char *at = strchr(unit, '@'), *suffix = strrchr(unit, '.');
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "/etc/systemd/system/%s", unit);
	if (!is_file_expected(s, path))
		return false;
	if (at && suffix)
		(void)snprintf(path, sizeof path, "/etc/systemd/system/%.*s@%s", (int)(at - unit),
			       unit, suffix);
	return is_file_expected(s, path);
}

static void check_unit(struct scan *s, const char *unit)
{
	_cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
	_cleanup_free_ char *state = NULL;
	const char *object;

	if (!is_unit_file_expected(s, unit) || (!s->bus && systemd_bus_open(&s->bus) < 0) ||
	    sd_bus_call_method(s->bus, SYSTEMD_BUS_NAME, SYSTEMD_BUS_PATH,
			       SYSTEMD_BUS_NAME ".Manager", "LoadUnit", NULL, &reply, "s",
			       unit) < 0 ||
	    sd_bus_message_read(reply, "o", &object) < 0)
		return;
	/* Without a reference, systemd would load a stopped unit again for each query. */
	(void)sd_bus_call_method(s->bus, SYSTEMD_BUS_NAME, object, SYSTEMD_BUS_NAME ".Unit", "Ref",
				 NULL, NULL, "");
	state = get_string(s, object, SYSTEMD_BUS_NAME ".Unit", "LoadState");
	if (!state)
		return;
	if (strcmp(state, "not-found") == 0)
		report_item(s, unit, "there is no such unit");
	else if (strcmp(state, "masked") == 0)
		report_item(s, unit, "the unit is masked");
	else if (strcmp(state, "bad-setting") == 0)
		report_item(s, unit, "the unit file has an invalid setting");
	else
		check_service(s, object);
}

/* ---- the peer of a pair (A26) ---- */

static void check_owner_answers(const struct scan *s, char *argument)
{
	const char *text = strsep(&argument, " ");
	int family = strchr(text, ':') ? AF_INET6 : AF_INET;
	struct in6_addr address;

	if (!argument || inet_pton(family, text, &address) != 1)
		return;
	for (int i = 0; i < OWNER_QUERIES; i++)
		if (net_query_neighbour(argument, family, &address) != 0)
			return;
	report_item(s, text, "its owner does not answer. Are the switch ports isolated?");
}

/* ---- the request ---- */

static void check_item(struct scan *s, const char *kind, char *argument)
{
	if (strcmp(kind, "mount") == 0)
		add_mount(s, argument);
	else if (strcmp(kind, "account") == 0)
		check_account(s, s->user = argument);
	else if (strcmp(kind, "program") == 0)
		check_program(s, argument);
	else if (strcmp(kind, "device") == 0 && s->need != NEED_PROVIDED)
		check_file_exists(s, argument, "there is no such device");
	else if (strcmp(kind, "room") == 0)
		check_free_space(s, argument);
	else if (strcmp(kind, "ipv6") == 0)
		check_ipv6(s, argument);
	else if (strcmp(kind, "owner") == 0)
		check_owner_answers(s, argument);
	else if (strcmp(kind, "unit") == 0)
		check_unit(s, argument);
	else if (strcmp(kind, "script") == 0 && guest_find_client_in_script(argument).engine)
		report_item(s, argument, "may control a guest");
}

void prereq_scan_run(const char *request, FILE *reply)
{
	_cleanup_free_ char *text = strdup(request);
	struct scan s = {.reply = reply, .user = ""};
	char *rest = text, *line;

	while ((line = strsep(&rest, "\n"))) {
		const char *resource = strsep(&line, " "), *need = strsep(&line, " "),
			   *kind = strsep(&line, " ");

		if (!line)
			continue;
		s.resource = resource;
		s.need = (enum prereq_need)need[0];
		check_item(&s, kind, line);
	}
	while (s.n_mounts)
		free(s.mounts[--s.n_mounts]);
	(void)sd_bus_flush_close_unref(s.bus);
}
