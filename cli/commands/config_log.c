/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast config log`: who has changed what in the configuration, and when. */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "cli/text.h"
#include "include/status.h"

#define LINES_DEFAULT  20
#define LOG_TIMEOUT_US (30 * 1000000ULL)

/* A node that was away knows neither the author nor the versions in between. */
static bool knows_more(const json_t *version, const json_t *than)
{
	if (field_get_int(version, "previous") != field_get_int(than, "previous"))
		return field_get_int(version, "previous") > field_get_int(than, "previous");
	return *field_get_string(version, "author") && !*field_get_string(than, "author");
}

/* `log` has the newest version first. */
static void merge_version(json_t *log, json_t *version)
{
	json_int_t number = field_get_int(version, "version");
	size_t i = 0;

	while (i < json_array_size(log) &&
	       field_get_int(json_array_get(log, i), "version") > number)
		i++;
	if (i == json_array_size(log) || field_get_int(json_array_get(log, i), "version") < number)
		(void)json_array_insert(log, i, version);
	else if (knows_more(version, json_array_get(log, i)))
		(void)json_array_set(log, i, version);
}

/* Each answer costs a node the parsing of all listed versions, so the others are rarely asked. */
static bool is_complete(const json_t *status, const json_t *reply)
{
	const json_t *newest = json_array_get(field_get_array(reply, "versions"), 0), *version;

	field_each (version, reply, "versions")
		if (field_get_int(version, "version") > 0 &&
		    (!*field_get_string(version, "author") ||
		     !field_get_array(version, "differences") ||
		     field_get_int(version, "previous") + 1 != field_get_int(version, "version")))
			return false;
	/* A node stores a version shortly after it has applied it. */
	return newest && field_get_bool(status, "quorate") &&
	       field_get_int(newest, "version") == field_get_int(status, "config_generation");
}

static json_t *ask_for_log(struct cli *cli, uint64_t limit)
{
	return call_agent(cli, "GetConfigLog", json_pack("{s:I}", "limit", (json_int_t)limit),
			  LOG_TIMEOUT_US);
}

static void print_version(FILE *out, const json_t *version)
{
	const char *author = field_get_string(version, "author");
	const char *command = field_get_string(version, "command");
	const json_t *line;

	text_printf(out, "version %lld  %s%s%s%s%s\n", field_get_int(version, "version"),
		    text_timestamp(field_get_int(version, "wall_us")), *author ? "  " : "", author,
		    *command ? ": holdfast " : "", command);
	if (!field_get_array(version, "differences"))
		fputs("  the oldest version that is kept\n", out);
	field_each (line, version, "differences")
		text_printf(out, "  %s\n", json_string_value(line));
}

enum cli_exit cli_config_log(struct cli *cli, const struct cli_args *args)
{
	uint64_t limit = cli_option_number(cli, args, "lines") ?: LINES_DEFAULT;
	json_t *reply = ask_for_log(cli, limit), *log = json_object_get(reply, "versions"),
	       *version;
	const json_t *status = call_get_status(cli), *node;

	if (is_complete(status, reply))
		status = NULL;
	field_each (node, status, "nodes") {
		struct cli other = cli_copy_quiet(cli);
		_cleanup_json_ json_t *theirs = NULL;

		other.host = field_get_string(node, "name");
		if (!field_get_bool(node, "self") && status_node_runs_daemon(node) &&
		    (field_equals(node, "state", "member") ||
		     field_equals(node, "state", "reachable")))
			theirs = ask_for_log(&other, limit);
		field_each (version, theirs, "versions")
			merge_version(log, version);
	}
	while (json_array_size(log) > limit)
		(void)json_array_remove(log, json_array_size(log) - 1);
	if (cli->json)
		return cli_print_json(cli, reply);
	field_each (version, reply, "versions")
		print_version(cli->out, version);
	return CLI_OK;
}
