/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Loads the daemon's configuration and key files. */
#include "agent/daemon/load_files.h"

#include "agent/daemon/worker_client.h"
#include "agent/daemon/hot_restart.h"
#include "include/config_values.h"
#include "include/config_key.h"
#include "include/proc.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define COMPARE_TIMEOUT_US (5 * USEC_PER_SEC)

int agent_exit_code(int error)
{
	switch (-error) {
	case 0:
		return AGENT_EXIT_OK;
	case EBUSY:
	case EADDRINUSE:
		return AGENT_EXIT_BUSY;
	case EACCES:
	case EPERM:
		return AGENT_EXIT_PERMISSION;
	case ENOENT:
		return AGENT_EXIT_NO_INPUT;
	case EINVAL:
		return AGENT_EXIT_CONFIG;
	case EBADMSG:
		return AGENT_EXIT_DAMAGED;
	default:
		return AGENT_EXIT_FAILURE;
	}
}

/*
 * Entry point of a child process that checks whether a killed daemon was running with the
 * configuration text in argv[1]. Exits with 0 if so. Finding the saved state requires parsing that
 * text, which has not been validated yet. A child process is used so that a parser crash is
 * harmless.
 */
static int compare_with_saved_config(int, char **argv)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;
	bool same = report && config_load_validated_text(argv[1], &config, report) >= 0 &&
		    hot_restart_config_matches(config->run_directory, argv[1]);

	(void)config_free(config);
	return same ? EXIT_SUCCESS : EXIT_FAILURE;
}

int agent_check_config(const char *path, const char *text, struct config_report *report)
{
	char *argv[] = {(char[]){"compare"}, (char *)(uintptr_t)text, NULL};
	const struct proc_program program = {.name = "compare",
					     .argv = argv,
					     .entry = compare_with_saved_config,
					     .timeout_us = COMPARE_TIMEOUT_US};
	char unused[64]; /* the output is ignored; the validation below reports any errors */
	struct proc_output output = {.data = unused, .size = sizeof unused};

	return proc_run_command(&program, &output) == 0
		       ? 0
		       : worker_check_config_sync(path, text, report);
}

static int validate_and_parse_config(const char *path, const char *text, bool check,
				     struct config **ret, struct config_report *report)
{
	int r = check ? agent_check_config(path, text, report) : 0;

	return r < 0 ? r : config_load_validated_text(text, ret, report);
}

/*
 * Replaces the section of the configuration that Holdfast itself writes with the latest copy from
 * the state directory. Without this step, volume definitions would be lost if an administrator
 * installed a file in which that section is missing or outdated.
 */
static int merge_managed_section(const char *path, bool check, struct config **config,
				 struct config_report *report, char **text)
{
	_cleanup_free_ char *managed = NULL, *joined = NULL;
	struct config *merged = NULL;
	char file[PATH_MAX];
	size_t n = 0;
	int r;

	(void)snprintf(file, sizeof file, "%s/" CONFIG_MANAGED_FILE, (*config)->state_directory);
	if (file_load(file, CONFIG_FILE_MAX, &managed, &n, &(mode_t){0}) < 0)
		return 0; /* no daemon has written the section yet */
	joined = config_replace_managed_part(*text, managed);
	if (!joined || strcmp(joined, *text) == 0)
		return joined ? 0 : -ENOMEM;
	log_notice(
		"the managed section of %s is missing or outdated; using the managed section of %s",
		path, file);
	r = validate_and_parse_config(path, joined, check, &merged, report);
	if (r < 0)
		return r;
	(void)config_free(*config);
	*config = merged;
	free(*text);
	*text = TAKE_PTR(joined);
	return 0;
}

int agent_load_config(const char *path, bool check, struct config **ret,
		      struct config_report *report, char **ret_text)
{
	int r = config_text_load(path, ret_text, &(mode_t){0}, report);

	if (r >= 0)
		r = validate_and_parse_config(path, *ret_text, check, ret, report);
	if (r >= 0)
		r = merge_managed_section(path, check, ret, report, ret_text);
	if (r == -ENOEXEC)
		return r;
	/*
	 * Log the report only on failure. For a valid configuration, holdfast-work logs the
	 * warnings later.
	 */
	if (r < 0)
		config_report_log(report, path);
	if (r == -ENOENT)
		log_err("%s does not exist. To create a cluster: holdfast setup", path);
	else if (r < 0 && report->errors == 0)
		log_err("cannot read %s: %s", path, strerror(-r));
	if (r == -EINVAL)
		log_err("%s has errors. To list them: holdfast config check %s", path, path);
	return r;
}

int agent_load_keys(const char *path, struct hb_keys *ret)
{
	char error[HB_ERROR_SIZE] = "";
	int r = hb_keys_load(path, ret, error);

	if (r < 0)
		log_err("%s", error);
	return r;
}
