/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The settings that every node needs, but that the cluster's configuration lacks (G16f). */
#include "agent/operations/steps/standby.h"

#include <grp.h>
#include <string.h>

#define TEST_TIMEOUT_US (10 * USEC_PER_SEC)
#define UNITS		"/etc/systemd/system/"
#define REST_UNIT	"holdfast-rest.service"
#define REST_SETTINGS	"/etc/holdfast/holdfast-rest.conf"
#define ALERT_PROGRAM	"/etc/holdfast/notify"
#define ACCOUNTS_MAX	100

static const struct unit {
	const char *name, *target;
	const char *settings; /* a file whose change needs a restart, or NULL */
} units[] = {
	{"holdfast-notify.service", "multi-user.target", NULL},
	{REST_UNIT, "multi-user.target", REST_SETTINGS},
	{"holdfast-drill.timer", "timers.target", NULL},
	{"holdfast-reboot.timer", "timers.target", NULL},
};

/* The link that `systemctl enable` creates. */
static const char *get_link(const struct unit *unit)
{
	return message_format(UNITS "%s.wants/%s", unit->target, unit->name);
}

json_t *node_files_list(void)
{
	json_t *patterns = json_pack("[s, s, s, s, s, s]", "/etc/holdfast/profiles/*",
				     ALERT_PROGRAM, REST_SETTINGS, "/etc/pam.d/holdfast-rest",
				     UNITS "holdfast-drill.service.d/*.conf",
				     UNITS "holdfast-reboot.service.d/*.conf");

	for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
		strings_append(patterns, get_link(&units[i]));
		strings_append(patterns, message_format(UNITS "%s.d/*.conf", units[i].name));
	}
	return patterns;
}

enum test_result node_files_test(const struct manifest *manifest)
{
	json_auto_t *command =
		json_pack("[s, s]", strings_get(message_keep(unit_list_start_words(REST_UNIT)), 0),
			  "--check");
	_cleanup_free_ char *output = NULL;

	if (manifest->writer != ROOT_ONLY)
		return TEST_INCONCLUSIVE;
	if (!profile_are_all_valid())
		return TEST_FAILED;
	if (access(REST_SETTINGS, F_OK) < 0 || node_files_find_missing_package(REST_SETTINGS))
		return TEST_PASSED;
	return application_run(command, NULL, TEST_TIMEOUT_US, true, &output) ? TEST_PASSED
									      : TEST_FAILED;
}

const char *node_files_find_missing_package(const char *path)
{
	return strstr(path, "holdfast-rest") &&
			       strcmp(unit_get_string(REST_UNIT, UNIT_INTERFACE, "LoadState"),
				      "not-found") == 0
		       ? "holdfast-rest"
		       : NULL;
}

static const char *choose_method(const struct unit *unit, const struct file_list *copied)
{
	const struct file *link = file_list_find(copied, get_link(unit));

	if (link && link->entry.type == ENTRY_ABSENT)
		return "StopUnit";
	for (size_t i = 0; i < copied->n; i++)
		if (strstr(copied->files[i]->path, message_format("%s.d/", unit->name)) ||
		    strcmp(copied->files[i]->path, unit->settings ?: "") == 0)
			return link ? "RestartUnit" : "TryRestartUnit";
	return link ? "StartUnit" : NULL;
}

void node_files_activate(const struct file_list *copied)
{
	for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
		const char *method = choose_method(&units[i], copied);

		if (method)
			(void)sd_bus_call_method(unit_get_bus(), MANAGER_NAME,
						 "/org/freedesktop/systemd1",
						 MANAGER_NAME ".Manager", method, NULL, NULL, "ss",
						 units[i].name, "replace");
	}
}

/* ---- what a copy cannot supply ---- */

static void add_accounts(const struct standby *s, json_t *accounts)
{
	const char *name;

	each_string (name, s->following.access_groups) {
		const struct group *group = getgrnam(name);

		for (char **member = group ? group->gr_mem : NULL; member && *member; member++)
			if (json_array_size(accounts) < ACCOUNTS_MAX)
				strings_add(accounts, *member);
	}
}

json_t *node_files_describe_needs(const struct standby *s, const json_t *)
{
	static const char *const clients[] = {"/usr/bin/curl", "/usr/bin/jq", "/usr/bin/mail",
					      "/usr/bin/wget", "/usr/sbin/sendmail"};
	_cleanup_(content_free) struct content program = {0};
	json_t *programs = json_array(), *accounts = json_array();

	(void)entry_read_path(s, ALERT_PROGRAM, &program);
	for (size_t i = 0; program.data && i < sizeof clients / sizeof *clients; i++)
		if (strstr(program.data, message_format("%s ", basename(clients[i]))) &&
		    access(clients[i], X_OK) == 0)
			strings_append(programs, clients[i]);
	if (unit_is_running(REST_UNIT))
		add_accounts(s, accounts);
	return json_pack("{s:o, s:o}", "programs", programs, "accounts", accounts);
}

const char *node_files_find_unmet_needs(const json_t *needs)
{
	json_auto_t *missing = json_array();
	const char *name;

	each_string (name, field_get_array(needs, "programs"))
		if (access(name, X_OK) < 0)
			strings_append(missing, message_format("the program %s", basename(name)));
	each_string (name, field_get_array(needs, "accounts")) {
		json_auto_t *ids = account_describe(name);

		if (!json_object_size(ids))
			strings_append(missing, message_format("the account %s", name));
	}
	return strings_join(missing, ", ");
}
