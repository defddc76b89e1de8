/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Loads the daemon's configuration and key files. */
#include "lib/startup/load_files.h"

#include "lib/startup/hot_restart.h"
#include "include/config_values.h"
#include "include/config_key.h"
#include "include/ipc/admin.h"
#include "include/ipc/worker.h"
#include "include/proc.h"
#include "include/resource.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>

#define CHECK_TIMEOUT_US   (30 * USEC_PER_SEC)
#define COMPARE_TIMEOUT_US (5 * USEC_PER_SEC)
/* the copy of the configuration in force, in the run directory (G38) */
#define ACTIVE_CONFIG "active.conf"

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

int worker_check_config_sync(const char *name, const char *text, struct config_report *report)
{
	char path[PATH_MAX], lines[2 * sizeof *report] = "";
	_cleanup_close_ int input = file_create_memfd("holdfast-config", text, strlen(text));
	const struct proc_program program = {
		.argv = (char *[]){path, (char[]){"--check"}, (char *)(uintptr_t)name, NULL},
		.input = input,
		.timeout_us = CHECK_TIMEOUT_US,
		.dies_with_parent = true};
	struct proc_output output = {
		.inherit_stderr = true, .data = lines, .size = sizeof lines - 1};
	struct proc_watch check;
	int r = input < 0 ? input : program_find_executable(ADMIN_PROGRAM, path);

	if (r >= 0) {
		proc_watch_start(&check, &program, &output);
		proc_watch_wait(&check);
		if (proc_succeeded(&check.result))
			return 0;
		config_report_add_lines(report, lines);
		if (check.result.outcome == PROC_EXITED && check.result.code == EX_CONFIG)
			return -EINVAL;
	}
	log_err("cannot run " ADMIN_PROGRAM " to check %s: %s. Reinstall Holdfast", name,
		r < 0 ? strerror(-r) : check.result.text);
	return -ENOEXEC;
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

void agent_save_active_config(const char *run_directory, const char *text)
{
	char path[PATH_MAX], temporary[PATH_MAX];
	size_t n = strlen(text);
	_cleanup_close_ int fd = -1;

	(void)snprintf(path, sizeof path, "%s/" ACTIVE_CONFIG, run_directory);
	(void)snprintf(temporary, sizeof temporary, "%s/" ACTIVE_CONFIG ".new", run_directory);
	/* The copy need not survive a reboot, so the daemon does not wait for a flush. */
	fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd >= 0 && write(fd, text, n) == (ssize_t)n && rename(temporary, path) == 0)
		return;
	log_warning("cannot write %s: %s; continuing", path, strerror(errno));
	(void)unlink(path);
}

static bool was_applied(const struct config *config)
{
	struct config_applied applied;

	return worker_read_applied_marker(config->state_directory, &applied) >= 0 &&
	       applied.hash == config->hash;
}

/*
 * Replaces *config and *text with the configuration that the previous daemon saved in
 * `run_directory`, if that differs. *config may be NULL.
 */
static void restore_active_config(const char *path, const char *run_directory,
				  struct config **config, char **text)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *saved = NULL;
	struct leftover_resources found;
	struct config *active = NULL;
	char file[PATH_MAX];
	size_t n;

	(void)snprintf(file, sizeof file, "%s/" ACTIVE_CONFIG, run_directory);
	if (!report || file_load(file, CONFIG_FILE_MAX, &saved, &n, &(mode_t){0}) < 0 ||
	    (*config && strcmp(saved, *text) == 0) ||
	    validate_and_parse_config(path, saved, true, &active, report) < 0)
		return;
	if ((*config && active->hash == (*config)->hash) ||
	    strcmp(active->run_directory, run_directory) != 0 ||
	    resources_find_leftovers(active, &found) < 0 || !found.any) {
		(void)config_free(active);
		return;
	}
	log_warning("%s was changed while resources were running; continuing with the previous "
		    "configuration. To use the file: holdfast config apply",
		    path);
	(void)config_free(*config);
	*config = active;
	free(*text);
	*text = TAKE_PTR(saved);
}

int agent_match_config_to_leftovers(const char *path, struct config **config, char **text)
{
	const char *systemd_directory = getenv("RUNTIME_DIRECTORY");
	struct leftover_resources found;
	int r;

	if (!*config && systemd_directory)
		restore_active_config(path, systemd_directory, config, text);
	if (!*config)
		return -EINVAL;
	r = resources_find_leftovers(*config, &found);
	if (r >= 0 && found.any && (found.unknown[0] || !was_applied(*config))) {
		restore_active_config(path, (*config)->run_directory, config, text);
		r = resources_find_leftovers(*config, &found);
	}
	if (r < 0) {
		log_err("cannot use the run directory %s: %s", (*config)->run_directory,
			strerror(-r));
		return r;
	}
	if (!found.unknown[0])
		return 0;
	log_err("resource %s may still be running on this node, but is not in %s. Add it again, or "
		"stop it by hand and remove %s/held/%s",
		found.unknown, path, (*config)->run_directory, found.unknown);
	return -EINVAL;
}

int agent_load_keys(const char *path, struct hb_keys *ret)
{
	char error[HB_ERROR_SIZE] = "";
	int r = hb_keys_load(path, ret, error);

	if (r < 0)
		log_err("%s", error);
	return r;
}
