/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Implements `holdfast config check`, `config diff` and `config apply --offline`. */
#include "cli/tool/tools.h"
#include "lib/util/delegation.h"

#include "include/config.h"
#include "include/config_guests.h"
#include "include/config_key.h"
#include "include/config_tiebreakers.h"
#include "include/disk_audit.h"
#include "include/fence.h"
#include "include/resource.h"
#include "include/status.h"
#include "lib/net/return_route.h"
#include "lib/util/dry_run.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <string.h>
#include <sysexits.h>

/* ---- check: report all problems of a file ---- */

static void check_return_routes(const struct config *config, struct config_report *report)
{
	const int self = config_find_local_node(config);
	struct return_routes routes = {};

	for (uint16_t i = 0; self >= 0 && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		const struct group_config *g = &config->groups[r->group];
		int link = r->fip && memchr(g->nodes, self, g->n_nodes)
				   ? return_route_find_missing(&routes, r->fip)
				   : 0;

		if (link)
			config_warning(report, CONFIG_RESOURCE, r,
				       "its interface has no gateway, so only its own subnet may "
				       "reach it. For other clients: " RETURN_ROUTE_REMEDY,
				       r->name, return_route_choose_table(link),
				       return_route_choose_table(link));
	}
}

static json_t *time_estimate_to_json(const struct config_span *span)
{
	return json_pack("{s:I, s:I, s:I}", "best_us", (json_int_t)span->best_us, "typical_us",
			 (json_int_t)span->typical_us, "worst_us", (json_int_t)span->worst_us);
}

static json_t *group_failover_times_to_json(const struct config *config,
					    const struct config_failover_times *times)
{
	json_t *groups = json_array();

	for (uint16_t i = 0; i < config->n_groups; i++) {
		const struct group_config *group = &config->groups[i];
		bool programs;
		uint64_t limit = config_group_max_start_us(config, i, &programs);
		json_int_t wait = group->n_start_after ? (json_int_t)group->start_wait_us : 0;
		const struct config_span takeover = config_group_takeover_time(config, i, times);
		json_t *outage =
			group->n_nodes < 2 ? json_null() : time_estimate_to_json(&takeover);

		(void)json_array_append_new(
			groups, json_pack("{s:s, s:b, s:o, s:I, s:I, s:b}", "name", group->name,
					  "programs", programs, "outage", outage, "start_limit_us",
					  (json_int_t)limit, "start_wait_us", wait, "unenforced",
					  config_is_group_unenforced(config, i)));
	}
	return groups;
}

static json_t *failover_times_to_json(const struct config *config)
{
	struct config_failover_times times;

	config_compute_failover_times(config, &times);
	return json_pack(
		"{s:o, s:o, s:o, s:o, s:o, s:I, s:o}", "detection",
		time_estimate_to_json(&times.detection), "view", time_estimate_to_json(&times.view),
		"lease", time_estimate_to_json(&times.lease), "fenced",
		time_estimate_to_json(&times.fenced), "takeover",
		time_estimate_to_json(&times.takeover), "alone_us", (json_int_t)times.solo_start_us,
		"groups", group_failover_times_to_json(config, &times));
}

/* Prints the result of the check as JSON. `config` is NULL if the file has errors. */
static int print_check_json(const char *path, const struct config *config,
			    const struct config_report *report)
{
	_cleanup_free_ char *resolved = config ? config_print(config) : NULL;
	char hash[20] = "";
	json_t *root = json_pack("{s:s, s:b, s:I, s:b, s:o}", "file", path, "valid", config != NULL,
				 "errors", (json_int_t)report->errors, "truncated",
				 report->truncated, "problems", config_report_to_json(report));

	if (root && config) {
		(void)snprintf(hash, sizeof hash, "%016" PRIx64, config->hash);
		(void)json_object_set_new(root, "hash", json_string(hash));
		(void)json_object_set_new(root, "config", json_string(resolved));
		(void)json_object_set_new(root, "budget", failover_times_to_json(config));
	}
	if (!root || json_dumpf(root, stdout, JSON_INDENT(2)) < 0) {
		json_decref(root);
		return -ENOMEM;
	}
	(void)fputc('\n', stdout);
	json_decref(root);
	return 0;
}

static int print_check_text(const struct config *config, bool print)
{
	_cleanup_free_ char *text =
		print ? config_print(config) : config_format_failover_times(config);

	if (!text)
		return -ENOMEM;
	(void)fputs(text, stdout);
	return 0;
}

/* Runs this machine's fence agents and resource agents to validate their parameters. */
static void validate_with_fence_and_ocf_agents(const struct config *config, bool needs_disks,
					       struct config_report *report)
{
	fence_check_device_parameters(config, report);
	resource_check_quorum_disk(config, false, report);
	disk_audit_all(config, needs_disks, report);
	resource_check_on_machine(config, report);
	config_report_sort(report);
}

/*
 * Warns about changes that need a restart of holdfastd or of the cluster. They are not errors,
 * because the administrator may intend to install the file while the daemon is stopped.
 */
static void warn_about_restarts(const struct config *active, const struct config *config,
				struct config_report *report)
{
	_cleanup_free_ struct config_report *watchdog = calloc(1, sizeof *watchdog);
	_cleanup_free_ char *reasons = config_list_restart_reasons(active, config, true);
	char *save = NULL;

	if (!watchdog || !reasons)
		return;
	config_check_local_watchdog(config, active, watchdog);
	for (size_t i = 0; i < watchdog->n; i++)
		config_report_warning(report, watchdog->problem[i].line, "%s",
				      watchdog->problem[i].text);
	for (char *s = strtok_r(reasons, "\n", &save); s; s = strtok_r(NULL, "\n", &save))
		config_report_warning(
			report, 0,
			"this change requires stopping the cluster first ('holdfast cluster "
			"stop'): %s",
			s);
}

/*
 * Compares `config` with the active configuration in the file `path`, and reports changes that are
 * forbidden or need a restart.
 */
static void check_against_active_config(const char *path, const struct config *config,
					struct config_report *report)
{
	_cleanup_free_ struct config_report *ignored = calloc(1, sizeof *ignored);
	struct config *present = NULL;

	if (ignored && config_load(path, &present, ignored) >= 0 &&
	    strcmp(present->cluster_name, config->cluster_name) == 0) {
		config_check_storage_change(present, config, NODE_NONE, report);
		warn_about_restarts(present, config, report);
	}
	(void)config_free(present);
}

/*
 * Loads and validates a configuration file without inspecting this machine, so that the result is
 * the same everywhere.
 */
static int load_without_host_checks(const char *path, struct config **ret,
				    struct config_report *report)
{
	_cleanup_free_ char *text = NULL;
	int r;

	memset(report, 0, sizeof *report);
	r = config_text_load_input(path, &text, &(mode_t){0}, report);
	return r < 0 ? r : config_load_text(path, text, ret, report);
}

int config_check_main(int argc, char **argv)
{
	const char *path = argc > 1 ? argv[1] : NULL, *how = argc > 2 ? argv[2] : "";
	/* The importer also wants the guests, for which only the stop scripts are read. */
	bool guests = strcmp(how, "--file-and-guests") == 0;
	bool file_only = guests || strcmp(how, "--file") == 0;
	bool print = strcmp(how, "--print") == 0, json = file_only || strcmp(how, "--json") == 0;
	_cleanup_free_ char *text = NULL;
	struct config_report report;
	struct config *config = NULL;
	int loaded, r = 0;

	if (!path || argc > 4 || (*how && !print && !json))
		return EX_USAGE;
	loaded = file_only ? load_without_host_checks(path, &config, &report)
			   : config_load_with_text(path, &config, &report, &text);
	if (config && guests)
		config_check_undeclared_guests(config, &report);
	if (config && !file_only) {
		config_ping_arbiters(config, false, &report);
		config_check_interfaces(config, &report);
		check_return_routes(config, &report);
		config_check_fips_probeable(config, &report);
		config_check_quorum_device(config, &report);
		if (argc > 3)
			check_against_active_config(argv[3], config, &report);
		validate_with_fence_and_ocf_agents(
			config, strcmp(argv[0], "check-without-disks") != 0, &report);
	}
	if (config && report.errors > 0) {
		config = config_free(config);
		loaded = -EINVAL;
	}
	if (json)
		r = print_check_json(path, config, &report);
	else {
		config_report_write(&report, path, stderr);
		if (config)
			r = print_check_text(config, print);
	}
	(void)config_free(config);
	if (r < 0) {
		(void)fprintf(stderr, "%s: out of memory\n", path);
		return CHECK_EXIT_ERRORS;
	}
	if (loaded < 0 && loaded != -EINVAL && loaded != -ENOMEM)
		return EX_NOINPUT;
	return loaded < 0 ? CHECK_EXIT_ERRORS : EX_OK;
}

/* ---- apply --offline: validate and install ---- */

static bool is_agent_running(const struct config *config)
{
	struct varlink_client *client = NULL;
	int r = varlink_client_connect(config->socket_path, &client);

	(void)varlink_client_free(client);
	return r >= 0;
}

/*
 * holdfastd writes one section of the configuration itself, for example the volumes. Returns `text`
 * with that section carried over from the old file at `path`, or NULL if out of memory.
 */
static char *keep_daemon_managed_section(const char *path, const char *text)
{
	_cleanup_free_ char *old = NULL;
	size_t n = 0;

	if (file_load(path, CONFIG_FILE_MAX, &old, &n, &(mode_t){0}) < 0)
		return strdup(text); /* There is no old file. */
	return config_replace_managed_part(text, old);
}

static int replace_config_file(const char *path, const char *text)
{
	int r = config_replace_file(path, text);

	if (r < 0) {
		log_err("cannot write %s: %s", path, strerror(-r));
		return r == -EACCES || r == -EPERM ? EX_NOPERM
		       : r == -ENOENT		   ? EX_NOINPUT
						   : EXIT_FAILURE;
	}
	log_notice("replaced %s; the old file is %s.previous", path, path);
	return EX_OK;
}

int config_install_main(int argc, char **argv)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = NULL, *merged = NULL;
	const char *path = argc > 2 ? argv[2] : CONFIG_PATH;
	struct config *config = NULL;
	int r, code = EX_TEMPFAIL;

	if (argc < 2 || argc > 3 || !report)
		return EX_USAGE;
	r = config_load_with_text(argv[1], &config, report, &text);
	config_report_write(report, argv[1], stderr);
	if (r < 0)
		return r == -EINVAL ? CHECK_EXIT_ERRORS : EX_NOINPUT;
	if (is_agent_running(config))
		log_err("holdfastd is running on this node: repeat the command without --offline");
	else
		merged = keep_daemon_managed_section(path, text);
	if (merged && dry_run_is_active()) {
		log_notice("the file is valid, and would replace %s. Nothing was changed", path);
		code = EX_OK;
	} else if (merged) {
		code = replace_config_file(path, merged);
	}
	(void)config_free(config);
	return code;
}

/* ---- diff: compare two configuration texts, with JSON input and output ---- */

static int load_config_from_json_field(const json_t *input, const char *which, struct config **ret)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	const char *text = json_string_value(json_object_get(input, which));
	int r = text && report ? config_load_text(which, text, ret, report) : -EINVAL;

	if (r < 0 && report)
		config_report_write(report, which, stderr);
	return r;
}

static json_t *lines_to_json_array(char *text)
{
	json_t *list = json_array();
	char *save = NULL;

	for (char *s = strtok_r(text, "\n", &save); s; s = strtok_r(NULL, "\n", &save))
		(void)json_array_append_new(list, json_string(s));
	return list;
}

static int print_differences(const struct config *from, const struct config *to)
{
	_cleanup_free_ char *text = config_format_differences(from, to);
	json_t *reply;
	int r;

	if (!text)
		return EX_OSERR;
	reply = json_pack("{s:o}", "differences", lines_to_json_array(text));
	r = json_dumpf(reply, stdout, JSON_ENSURE_ASCII);
	json_decref(reply);
	return r < 0 || fflush(stdout) != 0 ? EX_IOERR : EX_OK;
}

/* Loads "to" as a node would apply it: with the managed section and local settings of "from". */
int config_diff_main(int argc, char **)
{
	struct config *from = NULL, *to = NULL;
	json_t *input = argc == 1 ? json_loadf(stdin, 0, NULL) : NULL;
	int code = EX_CONFIG;

	if (!input)
		return EX_USAGE;
	if (load_config_from_json_field(input, "from", &from) >= 0 &&
	    load_config_from_json_field(input, "to", &to) >= 0)
		code = print_differences(from, to);
	(void)config_free(from);
	(void)config_free(to);
	json_decref(input);
	return code;
}
