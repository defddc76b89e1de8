/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads the profiles of applications (holdfast-profile(5)). */
#include "agent/operations/steps/application.h"
#include "lib/util/conftext.h"
#include "lib/util/dialog.h"
#include "lib/util/distribution.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <libconfig.h>
#include <string.h>
#include <sys/stat.h>

#define LOCAL_PROFILES "/etc/holdfast/profiles"

enum kind { TEXT, FILE_NAME, PORT, PROTOCOL, DIALOG_TEXT, NAMES, PATHS, COMMAND, CHECK, VARIANT };

struct profile_key {
	const char *name;
	enum kind kind;
};

static const struct profile_key profile_keys[] = {
	{"units", NAMES},
	{"data", PATHS},
	{"data_command", COMMAND},
	{"not_data", PATHS},
	{"caches", PATHS},
	{"check", CHECK},
	{"no_isolation", TEXT},
	{"advice", TEXT},
	{"title", TEXT},
	{"arguments", TEXT},
	{"unsynced", TEXT},
	{"limits", TEXT},
	{"mount_options", TEXT},
	{"durability", FILE_NAME},
	{"durability_user", TEXT},
	{"configuration", PATHS},
	{"not_configuration", PATHS},
	{"content", PATHS},
	{"names_host", PATHS},
	{"packages", NAMES},
	{"test", COMMAND},
	{"rhel", VARIANT},
	{0},
};
static const struct profile_key check_keys[] = {
	{"protocol", PROTOCOL},	 {"port", PORT},	   {"send", DIALOG_TEXT},
	{"expect", DIALOG_TEXT}, {"quit", DIALOG_TEXT},	   {"user", TEXT},
	{"command", COMMAND},	 {"refusal", DIALOG_TEXT}, {0},
};
static const char *const expectations[] = {
	[TEXT] = "a string in UTF-8",
	[FILE_NAME] = "the name of a file in the directory of the profile",
	[PORT] = "a number from 1 to 65535",
	[PROTOCOL] = "a protocol that holdfast.conf(5) lists",
	[DIALOG_TEXT] = "a string with two hexadecimal digits after each %",
	[NAMES] = "a list of strings",
	[PATHS] = "a list of full paths",
	[COMMAND] = "a list that begins with the full path of a program",
	[CHECK] = "a group with one of the keys protocol, expect and command",
	[VARIANT] = "a group at the top level",
};

static json_t *parse_list(const config_setting_t *list, enum kind kind)
{
	json_auto_t *result = json_array();

	if (!config_setting_is_array(list) || (kind == COMMAND && !config_setting_length(list)))
		return NULL;
	for (int i = 0; i < config_setting_length(list); i++) {
		const char *text = config_setting_get_string_elem(list, i);
		bool is_path = kind == PATHS || (kind == COMMAND && i == 0);

		if (!text || (is_path && *text != '/') ||
		    json_array_append_new(result, json_string(text)) < 0)
			return NULL;
	}
	return json_incref(result);
}

/* Returns NULL if the value is not of that kind. A check is returned without its keys. */
static json_t *parse_value(const config_setting_t *setting, enum kind kind)
{
	const char *text = config_setting_get_string(setting);
	int number = config_setting_get_int(setting);

	switch (kind) {
	case TEXT:
		return json_string(text);
	case FILE_NAME:
		return text && *text && !strchr(text, '/') ? json_string(text) : NULL;
	case PORT:
		return number >= 1 && number <= UINT16_MAX ? json_integer(number) : NULL;
	case PROTOCOL:
		return dialog_find_protocol(text) ? json_string(text) : NULL;
	case DIALOG_TEXT:
		return text && *text && dialog_is_valid_text(text) ? json_string(text) : NULL;
	case CHECK:
		number = !!config_setting_get_member(setting, "protocol") +
			 !!config_setting_get_member(setting, "expect") +
			 !!config_setting_get_member(setting, "command");
		return number == 1 ? json_object() : NULL;
	case VARIANT:
		return config_setting_is_group(setting) &&
				       config_setting_is_root(config_setting_parent(setting))
			       ? json_object()
			       : NULL;
	case NAMES:
	case PATHS:
	case COMMAND:
	default:
		return parse_list(setting, kind);
	}
}

static bool parse_keys(const config_setting_t *group, const struct profile_key *keys,
		       json_t *result, char errmsg[static PROFILE_ERRMSG_SIZE])
{
	for (int i = 0; group && i < config_setting_length(group); i++) {
		const config_setting_t *setting = config_setting_get_elem(group, (unsigned int)i);
		const struct profile_key *key = keys;

		while (key->name && strcmp(key->name, config_setting_name(setting)) != 0)
			key++;
		if (key->name &&
		    json_object_set_new(result, key->name, parse_value(setting, key->kind)) == 0)
			continue;
		(void)snprintf(errmsg, PROFILE_ERRMSG_SIZE, "%u: %.60s %s%s",
			       config_setting_source_line(setting), config_setting_name(setting),
			       key->name ? "must be " : "is not a key of a profile",
			       key->name ? expectations[key->kind] : "");
		return false;
	}
	return true;
}

static bool parse_profile_keys(const config_setting_t *group, json_t *result,
			       char errmsg[static PROFILE_ERRMSG_SIZE])
{
	return !group || (parse_keys(group, profile_keys, result, errmsg) &&
			  parse_keys(config_setting_get_member(group, "check"), check_keys,
				     json_object_get(result, "check"), errmsg));
}

json_t *profile_parse(const char *text, char ret_errmsg[static PROFILE_ERRMSG_SIZE])
{
	_cleanup_(config_destroy) config_t file;
	json_auto_t *profile = json_object();
	struct conftext_problem problem;

	config_init(&file);
	if (conftext_precheck("the profile", text, PROFILE_SIZE_MAX, &problem) < 0)
		(void)snprintf(ret_errmsg, PROFILE_ERRMSG_SIZE, "%u: %s", problem.line,
			       problem.errmsg);
	else if (!config_read_string(&file, text))
		(void)snprintf(ret_errmsg, PROFILE_ERRMSG_SIZE, "%d: %s", config_error_line(&file),
			       conftext_diagnose_line(text, (unsigned int)config_error_line(&file))
				       ?: config_error_text(&file));
	else if (!config_lookup(&file, "units"))
		(void)snprintf(ret_errmsg, PROFILE_ERRMSG_SIZE, "1: the key units is missing");
	else if (parse_profile_keys(config_root_setting(&file), profile, ret_errmsg) &&
		 parse_profile_keys(config_lookup(&file, "rhel"), json_object_get(profile, "rhel"),
				    ret_errmsg))
		return json_incref(profile);
	return NULL;
}

/* Root runs the commands of a profile, so no other account may be able to change or replace it. */
static void require_root_ownership(char *path)
{
	struct stat st;

	for (char *end = strchr(path, '\0'); end > path; end = strrchr(path, '/')) {
		*end = '\0';
		if (lstat(path, &st) < 0 || st.st_uid != 0 || st.st_mode & (S_IWGRP | S_IWOTH))
			step_fail("%s must belong to root, be writable only by root, and not "
				  "be a link",
				  path);
	}
}

static bool is_local_profile(const char *path)
{
	return strncmp(path, LOCAL_PROFILES, strlen(LOCAL_PROFILES)) == 0;
}

/* Replaces the name of the script by its path, which its remedies may show. */
static void locate_script(json_t *profile, const char *path)
{
	const char *name = json_string_value(json_object_get(profile, "durability"));
	char script[2 * PATH_MAX], real[PATH_MAX];

	if (!name)
		return;
	(void)snprintf(script, sizeof script, "%.*s%s", (int)(basename(path) - path), path, name);
	if (!realpath(script, real))
		step_fail("%s: %s", script, strerror(errno));
	if (is_local_profile(path))
		require_root_ownership(script);
	(void)json_object_set_new(profile, "durability", status_string_to_json(real));
}

static json_t *read_profile_file(const char *path)
{
	_cleanup_free_ char *text = NULL, *copy = check_alloc(strdup(path));
	char errmsg[PROFILE_ERRMSG_SIZE];
	json_t *profile;
	size_t n;
	int r;

	if (is_local_profile(path))
		require_root_ownership(copy);
	r = file_load(path, PROFILE_SIZE_MAX + 1, &text, &n, NULL);
	if (r < 0)
		step_fail("%s: %s", path, strerror(-r));
	if (n <= PROFILE_SIZE_MAX) /* A longer text is incomplete, and must still be refused. */
		(void)conftext_normalize(text, n);
	profile = profile_parse(text, errmsg);
	if (!profile)
		step_fail("%s:%s", path, errmsg);
	if (distribution_is_rhel())
		(void)json_object_update(profile, json_object_get(profile, "rhel"));
	locate_script(profile, path);
	return profile;
}

static bool lists_unit(const json_t *values, const char *unit)
{
	const struct profile profile = message_decode(profile, values);
	const char *pattern;

	each_string (pattern, profile.units)
		if (fnmatch(pattern, unit, FNM_NOESCAPE) == 0)
			return true;
	return false;
}

static bool is_named_like(const char *path, const char *unit)
{
	const char *file = basename(path);
	size_t n = strlen(file) - strlen("conf");

	return strncmp(file, unit, n) == 0 && strcmp(unit + n, "service") == 0;
}

json_t *profile_load(const char *unit, bool by_name)
{
	_cleanup_(globfree) glob_t files = {0};
	char tool[PATH_MAX], shipped[PATH_MAX + 64];

	(void)glob(LOCAL_PROFILES "/*.conf", 0, NULL, &files);
	if (program_find_executable("holdfast-tool", tool) >= 0) {
		(void)snprintf(shipped, sizeof shipped, "%.*s../../share/holdfast/profiles/*.conf",
			       (int)(basename(tool) - tool), tool);
		(void)glob(shipped, GLOB_APPEND, NULL, &files);
	}
	for (size_t i = 0; i < files.gl_pathc; i++) {
		json_auto_t *profile = read_profile_file(files.gl_pathv[i]);

		if (by_name ? is_named_like(files.gl_pathv[i], unit) : lists_unit(profile, unit))
			return json_incref(profile);
	}
	return NULL;
}

struct profile profile_find(const char *unit, bool by_name)
{
	json_t *values = profile_load(unit, by_name);

	return message_decode(profile, values ? message_keep(values) : NULL);
}

bool profile_are_all_valid(void)
{
	_cleanup_(globfree) glob_t files = {0};
	char errmsg[PROFILE_ERRMSG_SIZE];

	(void)glob(LOCAL_PROFILES "/*.conf", 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		_cleanup_free_ char *text = NULL;
		json_auto_t *profile = NULL;
		size_t n;

		if (file_load(files.gl_pathv[i], PROFILE_SIZE_MAX + 1, &text, &n, NULL) < 0 ||
		    n > PROFILE_SIZE_MAX)
			return false;
		(void)conftext_normalize(text, n);
		profile = profile_parse(text, errmsg);
		if (!profile)
			return false;
	}
	return true;
}
