/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast config check`: everything there is to say about a configuration file. */
#include "include/config_key.h"
#include "include/deciders.h"
#include "include/fence.h"
#include "include/resource.h"
#include "tools/tools.h"
#include "util/file.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <string.h>
#include <sysexits.h>

static json_t *span_to_json(const struct config_span *span)
{
	return json_pack("{s:I, s:I, s:I}", "best_us", (json_int_t)span->best_us, "typical_us",
			 (json_int_t)span->typical_us, "worst_us", (json_int_t)span->worst_us);
}

static json_t *groups_to_json(const struct config *config, const struct config_times *times)
{
	json_t *groups = json_array();

	for (uint16_t i = 0; i < config->n_groups; i++) {
		const struct group_config *group = &config->groups[i];
		bool programs;
		uint64_t limit = config_group_start_limit(config, i, &programs);
		json_int_t wait = group->n_start_after ? (json_int_t)group->start_wait_us : 0;
		json_t *outage = group->n_nodes < 2 ? json_null() : span_to_json(&times->takeover);

		(void)json_array_append_new(
			groups, json_pack("{s:s, s:b, s:o, s:I, s:I, s:b}", "name", group->name,
					  "programs", programs, "outage", outage, "start_limit_us",
					  (json_int_t)limit, "start_wait_us", wait, "unenforced",
					  config_group_unenforced(config, i)));
	}
	return groups;
}

static json_t *budget_to_json(const struct config *config)
{
	struct config_times times;

	config_times(config, &times);
	return json_pack("{s:o, s:o, s:o, s:o, s:o, s:I, s:o}", "detection",
			 span_to_json(&times.detection), "view", span_to_json(&times.view), "lease",
			 span_to_json(&times.lease), "fenced", span_to_json(&times.fenced),
			 "takeover", span_to_json(&times.takeover), "alone_us",
			 (json_int_t)times.alone_us, "groups", groups_to_json(config, &times));
}

/* `config` is NULL if the file has errors. */
static int print_json(const char *path, const struct config *config,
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
		(void)json_object_set_new(root, "budget", budget_to_json(config));
	}
	if (!root || json_dumpf(root, stdout, JSON_INDENT(2)) < 0) {
		json_decref(root);
		return -ENOMEM;
	}
	(void)fputc('\n', stdout);
	json_decref(root);
	return 0;
}

static int print_text(const struct config *config, bool print)
{
	_cleanup_free_ char *text = print ? config_print(config) : config_budget(config);

	if (!text)
		return -ENOMEM;
	(void)fputs(text, stdout);
	return 0;
}

/* What fence agents and resource agents of this machine say of their parameters; runs them. */
static void check_agents(const struct config *config, struct config_report *report)
{
	fence_inspect(config, report);
	resource_check_quorum_disk(config, false, report);
	resource_inspect(config, report);
	config_report_sort(report);
}

/* With the configuration that this machine runs with: what must not change. */
static void compare(const char *path, const struct config *config, struct config_report *report)
{
	_cleanup_free_ struct config_report *ignored = calloc(1, sizeof *ignored);
	struct config *present = NULL;

	if (ignored && config_load(path, &present, ignored) >= 0 &&
	    strcmp(present->cluster_name, config->cluster_name) == 0)
		config_check_storage(present, config, NODE_NONE, report);
	(void)config_free(present);
}

/* By what it says alone, on whatever machine. */
static int load_alone(const char *path, struct config **ret, struct config_report *report)
{
	_cleanup_free_ char *text = NULL;
	mode_t mode;
	size_t size;
	int r = file_load(path, CONFIG_FILE_MAX + 1, &text, &size, &mode);

	memset(report, 0, sizeof *report);
	return r < 0 ? r : config_load_text(path, text, ret, report);
}

int check_main(int argc, char **argv)
{
	const char *path = argc > 1 ? argv[1] : NULL, *how = argc > 2 ? argv[2] : "";
	bool alone = strcmp(how, "--file") == 0;
	bool print = strcmp(how, "--print") == 0, json = alone || strcmp(how, "--json") == 0;
	struct config_report report;
	struct config *config = NULL;
	int loaded, r = 0;

	if (!path || argc > 4 || (*how && !print && !json))
		return EX_USAGE;
	loaded = alone ? load_alone(path, &config, &report) : config_load(path, &config, &report);
	if (config && !alone) {
		config_try_arbiters(config, false, &report);
		config_check_quorum_device(config, &report);
		if (argc > 3)
			compare(argv[3], config, &report);
		check_agents(config, &report);
	}
	if (config && report.errors > 0) {
		config = config_free(config);
		loaded = -EINVAL;
	}
	if (json)
		r = print_json(path, config, &report);
	else {
		config_report_write(&report, path, stderr);
		if (config)
			r = print_text(config, print);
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
