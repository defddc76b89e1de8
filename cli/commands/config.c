/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The commands `config check`, `show`, `export` and `diff`, and `import`, `observe` and `cutover`.
 */
#include "cli/call.h"

#include "cli/commands/config.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/delegation.h"
#include "lib/util/distribution.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

/* ---- Suggesting a shorter detection time from this node's measurements ---- */

#define MIN_OBSERVATION_US ((json_int_t)(7 * 86400 * USEC_PER_SEC))
#define MARGIN		   4 /* Safety factor on the longest gap between heartbeats. */
#define STEP_US		   10000
#define MIN_DETECTION_US   30000 /* Smallest detection_time that is suggested. */

/*
 * Accumulates heartbeat statistics over the peers. *worst_us is the longest gap between heartbeats,
 * and *for_us is the shortest measurement period. Only each peer's best link counts, because one
 * working link keeps the peer alive.
 */
static void update_worst_heartbeat_gap(const json_t *server, json_int_t *worst_us,
				       json_int_t *for_us)
{
	json_int_t best_us = 0, heard_us = 0;
	const json_t *link;

	field_each (link, server, "links") {
		json_int_t gap_us = field_get_int(link, "gap_us_max");

		if (gap_us > 0 && (!best_us || gap_us < best_us)) {
			best_us = gap_us;
			heard_us = field_get_int(link, "connected_us");
		}
	}
	*worst_us = best_us > *worst_us ? best_us : *worst_us;
	*for_us = heard_us < *for_us ? heard_us : *for_us;
}

void config_suggest_detection_time(FILE *out, const json_t *status)
{
	json_int_t worst_us = 0, for_us = INT64_MAX, could_us;
	const json_t *server;

	field_each (server, status, "nodes")
		if (!field_get_bool(server, "self"))
			update_worst_heartbeat_gap(server, &worst_us, &for_us);
	could_us = (MARGIN * worst_us + STEP_US - 1) / STEP_US * STEP_US;
	could_us = could_us < MIN_DETECTION_US ? MIN_DETECTION_US : could_us;
	if (!worst_us || for_us < MIN_OBSERVATION_US ||
	    could_us * 10 > field_get_int(status, "timeout_us") * 7)
		return;
	fprintf(out,
		"In the last %s, the longest gap between heartbeats was %s.\n"
		"Failures could be detected faster with detection_time = \"%lldms\"\n\n",
		text_duration(for_us), text_duration(worst_us), (long long)could_us / 1000);
}

/*
 * Suggests lowering detection_time if it is far above the longest heartbeat gap that this node has
 * measured.
 */
static void show_detection_time_hint(const struct cli *cli)
{
	struct cli quiet = cli_copy_quiet(cli);

	config_suggest_detection_time(cli->out, call_get_status(&quiet));
}

/* ---- check, import, show ---- */

char *config_fetch_text(struct cli *cli)
{
	static const size_t capacity = CONFIG_TEXT_MAX + 1;
	char *all = calloc(1, capacity);
	size_t at = 0, total = 1;
	_cleanup_json_ json_t *hash = NULL; /* keeps all chunks from the same configuration */

	if (!all)
		(void)cli_report_error(cli, CLI_FAILED, "Error", "%s", strerror(errno));
	while (all && at < total) {
		_cleanup_json_ json_t *reply =
			call_agent(cli, "ConfigGet",
				   json_pack("{s:I, s:O*}", "offset", (json_int_t)at, "hash", hash),
				   CALL_TIMEOUT_US);
		const char *text = field_get_string(reply, "text");

		total = (size_t)field_get_int(reply, "total");
		if (!*text || total >= capacity || at + strlen(text) >= capacity) {
			if (reply)
				(void)cli_report_error(cli, CLI_FAILED, "BadMessage",
						       "the reply from holdfastd is incomplete");
			free(all);
			return NULL;
		}
		at = (size_t)(stpcpy(all + at, text) - all);
		hash = hash ?: json_incref(json_object_get(reply, "hash"));
	}
	return all;
}

/*
 * Returns an inheritable descriptor of an in-memory file that holds the local agent's active
 * configuration. Returns -1 if no agent runs or this user may not read the configuration.
 */
static int open_active_config(const struct cli *cli)
{
	struct cli quiet = cli_copy_quiet(cli);
	_cleanup_free_ char *text = config_fetch_text(&quiet);
	int fd = text ? file_create_memfd("present", text, strlen(text)) : -1;

	return fd >= 0 && fcntl(fd, F_SETFD, 0) == 0 ? fd : -1;
}

enum cli_exit cli_config_check(struct cli *cli, const struct cli_args *args)
{
	const char *how = cli->json ? "--json" : cli_has_option(args, "print") ? "--print" : NULL;
	const char *verb =
		cli_has_option(args, "allow-missing-disks") ? "check-without-disks" : "check";
	const char *file = args->arg[0] ? args->arg[0] : CLI_DEFAULT_CONFIG;
	char *argv[] = {(char *)TOOL, (char *)verb, tool_escape_file_arg(cli, file),
			(char *)how,  NULL,	    NULL};
	int fd = open_active_config(cli);
	char present[32];

	if (fd >= 0) {
		(void)snprintf(present, sizeof present, "/proc/self/fd/%d", fd);
		argv[3] = (char *)(how ? how : "");
		argv[4] = present;
	}
	if (fd >= 0 && !how)
		show_detection_time_hint(cli);
	tool_exec(cli, argv, NULL);
}

/*
 * Replaces this process with holdfast-import. Its arguments are `fixed_args`, then the user's
 * options that take no argument, then the file names.
 */
static _Noreturn void exec_import_tool(struct cli *cli, const struct cli_args *args,
				       const char *const *fixed_args)
{
	const char *argv[CLI_OPTIONS_MAX + CLI_ARGS_MAX] = {"holdfast-import"};
	char flags[CLI_OPTIONS_MAX][32];
	size_t n = 1;

	if (access("/usr/bin/python3", X_OK) < 0)
		cli_fail_exit(cli, CLI_FAILED, "NoPython", "%s needs Python. To install it: %s",
			      cli->command, INSTALL_COMMAND("python3", "python3"));
	while (*fixed_args)
		argv[n++] = *fixed_args++;
	for (size_t i = 0; args->options[i].name; i++) {
		(void)snprintf(flags[i], sizeof flags[i], "--%s", args->options[i].name);
		if (args->value[i] && !args->options[i].argument)
			argv[n++] = flags[i];
	}
	if (cli->json)
		argv[n++] = "--json";
	argv[n++] = "--";
	memcpy(argv + n, args->arg, sizeof args->arg);
	tool_exec(cli, (char **)argv, NULL);
}

enum cli_exit cli_import_config(struct cli *cli, const struct cli_args *args)
{
	const char *output = cli_option_value(args, "output");

	exec_import_tool(cli, args,
			 (const char *[]){output ? "--output" : NULL,
					  output ? tool_escape_file_arg(cli, output) : NULL, NULL});
}

enum cli_exit cli_observe_other_cluster(struct cli *cli, const struct cli_args *args)
{
	uint64_t us = cli_option_duration_us(cli, args, "for", 0);
	char seconds[32];

	(void)snprintf(seconds, sizeof seconds, "%.3f", (double)us / 1e6);
	exec_import_tool(cli, args,
			 (const char *[]){"--observe", us ? "--for" : NULL, seconds, NULL});
}

enum cli_exit cli_cutover_cluster_manager(struct cli *cli, const struct cli_args *args)
{
	exec_import_tool(cli, args, (const char *[]){"--cutover", "--socket", cli->socket, NULL});
}

enum cli_exit cli_config_show(struct cli *cli, const struct cli_args *)
{
	json_t *reply = call_agent(cli, "GetConfig", NULL, CALL_TIMEOUT_US);

	if (cli->json)
		return cli_print_json(cli, reply);
	text_put_escaped_multiline(cli->out, field_get_string(reply, "text"));
	return CLI_OK;
}

/* ---- Programmatic configuration edits, and `config export` ---- */

static int write_export_file(const char *path, bool replace, const char *text, size_t n)
{
	_cleanup_close_ int fd = -1;
	int r;

	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | (replace ? O_TRUNC : O_EXCL),
		  0600);
	if (fd < 0)
		return -errno;
	r = file_write_all(fd, text, n);
	if (r < 0)
		return r;
	return fsync(fd) < 0 && errno != EINVAL ? -errno : 0;
}

enum cli_exit cli_config_export(struct cli *cli, const struct cli_args *args)
{
	_cleanup_free_ char *text = config_fetch_text(cli);
	const char *path = args->arg[0];
	size_t n = text ? strlen(text) : 0;
	int r = write_export_file(path, cli_has_option(args, "yes"), text, n);

	if (r == -EEXIST)
		cli_fail_exit(cli, CLI_FAILED, "Exists", "'%s' exists. To replace it: --yes", path);
	if (r < 0)
		cli_fail_exit(cli, CLI_FAILED, "Error", "%s: %s", path, strerror(-r));
	if (cli->json)
		cli_print_json(cli, json_pack("{s:s, s:I}", "file", path, "bytes", (json_int_t)n));
	return CLI_OK;
}

/* ---- diff ---- */

static json_t *diff_config_texts(struct cli *cli, const char *from, const char *to)
{
	char *argv[] = {(char *)TOOL, (char *)"diff", NULL};

	return tool_run_and_parse_json(cli, argv, json_pack("{s:s, s:s}", "from", from, "to", to));
}

static enum cli_exit diff_against_node(const struct cli *cli, const char *name, const char *local,
				       json_t *result)
{
	struct cli other = cli_copy_nonfatal(cli);
	json_t *remote, *lines;

	other.host = name;
	remote = call_agent(&other, "GetConfig", NULL, CALL_TIMEOUT_US);
	lines = remote ? diff_config_texts(&other, local, field_get_string(remote, "text")) : NULL;
	lines = json_object_get(lines, "differences");
	(void)json_object_set(result, name, lines);
	for (size_t i = 0; !cli->json && i < json_array_size(lines); i++)
		text_printf(cli->out, "%s: %s\n", name,
			    json_string_value(json_array_get(lines, i)));
	return other.failure;
}

/*
 * Compares the configuration `local` with the configurations of all other nodes, or only of the
 * node `only`. Returns exit code 0 if there are no differences, and 1 if there are.
 */
static enum cli_exit diff_against_all_nodes(struct cli *cli, const char *only, const char *local,
					    const json_t *status, json_t *result)
{
	const json_t *server, *lines;
	enum cli_exit worst = CLI_OK;
	const char *name;

	field_each (server, status, "nodes") {
		const char *server_name = field_get_string(server, "name");
		enum cli_exit code;

		if (only ? strcmp(only, server_name) != 0 : field_get_bool(server, "self"))
			continue;
		if (!only && !status_node_runs_daemon(server))
			continue;
		code = diff_against_node(cli, server_name, local, result);
		worst = worst == CLI_OK ? code : worst;
	}
	json_object_foreach (result, name, lines)
		if (worst == CLI_OK && json_array_size(lines) > 0)
			worst = CLI_FAILED;
	return worst;
}

enum cli_exit cli_config_diff(struct cli *cli, const struct cli_args *args)
{
	json_t *status = call_get_status(cli), *result = json_object(), *local;
	const char *only = args->arg[0];
	enum cli_exit code;

	if (only && !field_find_by_name(status, "nodes", only))
		cli_fail_exit(cli, CLI_FAILED, "NoSuchNode", "there is no node '%s'", only);
	local = call_agent(cli, "GetConfig", NULL, CALL_TIMEOUT_US);
	if (field_get_bool(local, "hidden"))
		fputs("holdfast: settings that may contain secrets are not compared, because "
		      "this user lacks admin rights\n",
		      cli->err);
	code = diff_against_all_nodes(cli, only, field_get_string(local, "text"), status, result);
	if (cli->json)
		cli_print_json(cli, json_pack("{s:O}", "differences", result));
	return code;
}
