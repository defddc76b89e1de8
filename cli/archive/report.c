/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast report`: diagnostic information from all reachable nodes, without secrets (BK1). */
#include "cli/archive/archive.h"

#include <string.h>

struct node_files {
	json_t *files;
	const char *node;
};

static bool wants_service_logs(void)
{
	return archive_get_option("service-logs", NULL);
}

static void append_to_file(json_t *files, const char *name, const char *text)
{
	(void)json_object_set_new(
		files, name, check_alloc(json_pack("s+", field_get_string(files, name), text)));
}

static void add_item(json_t *item, void *userdata)
{
	const struct node_files *target = userdata;
	const char *name = field_get_string(item, "name");

	/*
	 * Accept only plain file names, so that another node cannot choose where its files are
	 * extracted.
	 */
	if (*name && *name != '.' && !strchr(name, '/'))
		append_to_file(target->files, archive_format("%s/%.40s", target->node, name),
			       field_get_string(item, "text"));
	json_decref(item);
}

/*
 * Collects diagnostics on this node directly: the firewall rules, and with `without_daemon` also
 * the data that the daemon normally provides. Requires root, to read the secrets that must be
 * redacted.
 */
static void collect_locally(struct node_files *target, bool without_daemon)
{
	static struct config_report problems;
	const char *path = archive_get_option("config", CONFIG_PATH);
	struct collector c = {.emit = add_item, .userdata = target};
	struct config *config = NULL;

	if (config_load(path, &config, &problems) < 0 && without_daemon)
		archive_warn("%s is not included, because it is missing or has errors. To list the "
			     "errors, run: holdfast config check",
			     path);
	c.redactor = collect_load_secrets(config);
	if (config && without_daemon)
		collect_public_config(&c, config);
	collect_diagnostics(&c, DIAGNOSTICS_FIREWALL);
	if (without_daemon)
		collect_diagnostics(&c, DIAGNOSTICS_BASIC | DIAGNOSTICS_KERNEL |
						(wants_service_logs() ? DIAGNOSTICS_SERVICES : 0));
	redactor_freep(&c.redactor);
	(void)config_free(config);
}

static void collect_from_nodes(const json_t *status, json_t *files, json_t *complete)
{
	json_t *parameters = archive_keep(
		wants_service_logs() ? json_pack("{s:b}", "service_logs", true) : json_object());
	json_t *results = archive_gather(status, "GetReport", parameters), *result, *item;
	const char *node;
	size_t i;

	json_object_foreach (results, node, result) {
		const json_t *replies = field_get_array(result, "replies");
		struct node_files target = {files, node};

		json_array_foreach (replies, i, item) {
			add_item(json_incref(item), &target);
		}
		if (json_object_get(result, "error"))
			archive_warn("the data of node %s is %s: %s. Run holdfast report on that "
				     "node too",
				     node, json_array_size(replies) ? "incomplete" : "not included",
				     field_get_string(result, "error"));
		else
			(void)json_array_append_new(complete, json_string(node));
		if (geteuid() == 0 && field_equals(status, "self", node))
			collect_locally(&target, json_array_size(replies) == 0);
	}
}

static void add_readme(json_t *files)
{
	json_t *warning;
	size_t i;

	append_to_file(
		files, "README.txt",
		"This report was created by Holdfast " HOLDFAST_VERSION ".\n"
		"It has one directory for each node. Start with status.json and events.txt.\n"
		"The secrets that Holdfast recognizes have been replaced by " REDACTED ".\n");
	json_array_foreach (archive_get_warnings(), i, warning) {
		append_to_file(files, "README.txt",
			       archive_format("\nWarning: %s.\n", json_string_value(warning)));
	}
}

int archive_report_main(int, char **argv)
{
	const char *problem, *path;
	const json_t *status;
	json_t *files, *nodes;

	archive_init(argv);
	files = archive_keep(json_object());
	nodes = archive_keep(json_array());
	status = archive_get_status(&problem);
	if (status) {
		collect_from_nodes(status, files, nodes);
	} else if (geteuid() == 0) {
		archive_warn("%s, so the report covers only this node and has no status", problem);
		collect_locally(&(struct node_files){files, "local"}, true);
	} else {
		archive_fail(
			ARCHIVE_EXIT_NO_DAEMON, "NoAgent",
			"%s. To create a report of this node only, run holdfast report as root",
			problem);
	}
	if (wants_service_logs())
		archive_warn(REPORT_SERVICES_FILE
			     " has the unfiltered output of services, which can "
			     "contain application data and passwords");
	add_readme(files);
	path = archive_save("report", files, SSIZE_MAX);
	archive_print("Wrote the report to %s.", path);
	archive_print(
		"Known secrets were removed, but the report still contains host names, addresses "
		"and logs.");
	archive_print("Review it before you share it.");
	archive_print_json(
		json_pack("{s:o, s:O}", "file", status_string_to_json(path), "nodes", nodes));
	return EXIT_SUCCESS;
}
