/* SPDX-License-Identifier: GPL-3.0-or-later */
/* config check, show, export and diff; import, beside, changeover. */
#include "cli/call.h"

#include "cli/config.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

/* ---- how fast a failure could be detected, by what this node has measured ---- */

#define ENOUGH_US ((json_int_t)(7 * 86400 * USEC_PER_SEC))
#define MARGIN	  4 /* times the longest pause between heartbeats */
#define STEP_US	  10000
#define LEAST_US  30000 /* of detection_time */

/* The pauses of a node on its best link, since all others could fail but that one. */
static void look_at(const json_t *server, json_int_t *worst_us, json_int_t *for_us)
{
	json_int_t best_us = 0, heard_us = 0;
	const json_t *link;

	field_each (link, server, "links") {
		json_int_t gap_us = field_integer(link, "gap_us_max");

		if (gap_us > 0 && (!best_us || gap_us < best_us)) {
			best_us = gap_us;
			heard_us = field_integer(link, "heard_us");
		}
	}
	*worst_us = best_us > *worst_us ? best_us : *worst_us;
	*for_us = heard_us < *for_us ? heard_us : *for_us;
}

void advice_print(FILE *out, const json_t *status)
{
	json_int_t worst_us = 0, for_us = INT64_MAX, could_us;
	const json_t *server;

	field_each (server, status, "servers")
		if (!field_bool(server, "self"))
			look_at(server, &worst_us, &for_us);
	could_us = (MARGIN * worst_us + STEP_US - 1) / STEP_US * STEP_US;
	could_us = could_us < LEAST_US ? LEAST_US : could_us;
	if (!worst_us || for_us < ENOUGH_US ||
	    could_us * 10 > field_integer(status, "timeout_us") * 7)
		return;
	fprintf(out,
		"In the last %s no heartbeat came more than %s after the one before it.\n"
		"Failures could be detected faster: detection_time = \"%lldms\"\n\n",
		text_time(for_us), text_time(worst_us), (long long)could_us / 1000);
}

/* Prints what this node has measured, if detection_time could be much shorter. */
static void advise_detection(const struct cli *cli)
{
	struct cli quiet = cli_quietly(cli);

	advice_print(cli->out, call_status(&quiet));
}

/* ---- check, import, show ---- */

/* `hash` NULL: of what is in force. It comes in parts. */
static char *get_text(struct cli *cli, const char *hash)
{
	static const size_t room = CONFIG_TEXT_MAX + 1;
	char *all = calloc(1, room);
	size_t at = 0, total = 1;

	if (!all)
		(void)cli_trouble(cli, CLI_FAILED, "Error", "%s", strerror(errno));
	while (all && at < total) {
		_cleanup_json_ json_t *reply =
			call_agent(cli, "ConfigGet",
				   json_pack("{s:s*, s:I}", "hash", hash, "offset", (json_int_t)at),
				   CALL_TIMEOUT_US);
		const char *text = field_string(reply, "text");

		total = (size_t)field_integer(reply, "total");
		if (!*text || total >= room || at + strlen(text) >= room) {
			if (reply)
				(void)cli_trouble(cli, CLI_FAILED, "BadMessage",
						  "the answer of holdfastd is incomplete");
			free(all);
			return NULL;
		}
		at = (size_t)(stpcpy(all + at, text) - all);
	}
	return all;
}

/* What holdfastd here runs with, as a file for another program. -1: none runs, or this user may not
 * read it. */
static int open_present(const struct cli *cli)
{
	struct cli quiet = cli_quietly(cli);
	_cleanup_free_ char *text = get_text(&quiet, NULL);
	int fd = text ? file_in_memory("present", text, strlen(text)) : -1;

	return fd >= 0 && fcntl(fd, F_SETFD, 0) == 0 ? fd : -1;
}

enum cli_exit cli_config_check(struct cli *cli, const struct cli_args *args)
{
	const char *how = cli->json ? "--json" : cli_has(args, "print") ? "--print" : NULL;
	const char *verb = cli_has(args, "allow-missing-disks") ? "check-without-disks" : "check";
	char *argv[] = {(char *)TOOL, (char *)verb, tool_file(cli, args->arg[0]),
			(char *)how,  NULL,	    NULL};
	int fd = open_present(cli);
	char present[32];

	if (fd >= 0) {
		(void)snprintf(present, sizeof present, "/proc/self/fd/%d", fd);
		argv[3] = (char *)(how ? how : "");
		argv[4] = present;
	}
	if (fd >= 0 && !how)
		advise_detection(cli);
	tool_exec(cli, argv, NULL);
}

/* Becomes the program of the import: with `words`, the options that take no argument, and the
 * files. */
static _Noreturn void run_import(struct cli *cli, const struct cli_args *args,
				 const char *const *words)
{
	const char *argv[CLI_OPTIONS_MAX + CLI_ARGS_MAX] = {"holdfast-import"};
	char flags[CLI_OPTIONS_MAX][32];
	size_t n = 1;

	if (access("/usr/bin/python3", X_OK) < 0)
		cli_fail(cli, CLI_FAILED, "NoPython",
			 "%s needs Python. To install it: apt install python3", cli->command);
	while (*words)
		argv[n++] = *words++;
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

enum cli_exit cli_import(struct cli *cli, const struct cli_args *args)
{
	const char *output = cli_value(args, "output");

	run_import(cli, args,
		   (const char *[]){output ? "--output" : NULL,
				    output ? tool_file(cli, output) : NULL, NULL});
}

enum cli_exit cli_beside(struct cli *cli, const struct cli_args *args)
{
	uint64_t us = cli_time(cli, args, "for", 0);
	char seconds[32];

	(void)snprintf(seconds, sizeof seconds, "%.3f", (double)us / 1e6);
	run_import(cli, args, (const char *[]){"--beside", us ? "--for" : NULL, seconds, NULL});
}

enum cli_exit cli_changeover(struct cli *cli, const struct cli_args *args)
{
	run_import(cli, args, (const char *[]){"--changeover", "--socket", cli->socket, NULL});
}

enum cli_exit cli_config_show(struct cli *cli, const struct cli_args *)
{
	json_t *reply = call_agent(cli, "GetConfig", NULL, CALL_TIMEOUT_US);

	if (cli->json)
		return cli_print_json(cli, reply);
	text_put_lines(cli->out, field_string(reply, "text"));
	return CLI_OK;
}

/* ---- changes by other commands; export ---- */

json_t *config_ask_changed(struct cli *cli, const char *word, const char *key, const char *value)
{
	char *argv[] = {(char *)TOOL, (char *)(uintptr_t)word, NULL};
	_cleanup_free_ char *text = get_text(cli, NULL);

	return tool_ask(cli, argv, json_pack("{s:s, s:s}", "text", text, key, value));
}

void config_apply_text(struct cli *cli, const char *text)
{
	const char *argv[] = {"holdfast", "config",   "apply",	   "/dev/stdin",
			      "--yes",	  "--socket", cli->socket, cli->host ? "--host" : NULL,
			      cli->host,  NULL};
	_cleanup_close_ int in = file_in_memory("holdfast-changed", text, strlen(text));
	_cleanup_close_ int silence = cli->json ? open("/dev/null", O_WRONLY | O_CLOEXEC) : -1;
	int r;

	fflush(cli->out);
	r = in < 0 ? in
		   : program_complete((char **)argv, in, silence < 0 ? STDOUT_FILENO : silence, -1);
	if (r != 0)
		cli_end(cli, r < 0 ? CLI_FAILED : (enum cli_exit)r);
}

static int write_text(const char *path, bool replace, const char *text, size_t n)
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
	_cleanup_free_ char *text = get_text(cli, NULL);
	const char *path = args->arg[0];
	size_t n = text ? strlen(text) : 0;
	int r = write_text(path, cli_has(args, "yes"), text, n);

	if (r == -EEXIST)
		cli_fail(cli, CLI_FAILED, "Exists", "'%s' exists. To replace it: --yes", path);
	if (r < 0)
		cli_fail(cli, CLI_FAILED, "Error", "%s: %s", path, strerror(-r));
	if (cli->json)
		cli_print_json(cli, json_pack("{s:s, s:I}", "file", path, "bytes", (json_int_t)n));
	return CLI_OK;
}

/* ---- diff ---- */

static json_t *compare(struct cli *cli, const char *from, const char *to)
{
	char *argv[] = {(char *)TOOL, (char *)"diff", NULL};

	return json_object_get(tool_ask(cli, argv, json_pack("{s:s, s:s}", "from", from, "to", to)),
			       "differences");
}

json_t *config_compare_prepared(struct cli *cli, const char *hash)
{
	_cleanup_free_ char *to = get_text(cli, hash), *from = to ? get_text(cli, NULL) : NULL;
	const json_t *resolved;

	if (!to || from)
		return from ? compare(cli, from, to) : NULL;
	resolved = call_agent(cli, "GetConfig", NULL, CALL_TIMEOUT_US); /* the text is not UTF-8 */
	return resolved ? compare(cli, field_string(resolved, "text"), to) : NULL;
}

static enum cli_exit compare_with(const struct cli *cli, const char *name, const char *own,
				  json_t *result)
{
	struct cli other = cli_trying(cli);
	json_t *theirs, *lines;

	other.host = name;
	theirs = call_agent(&other, "GetConfig", NULL, CALL_TIMEOUT_US);
	lines = theirs ? compare(&other, own, field_string(theirs, "text")) : NULL;
	(void)json_object_set(result, name, lines);
	for (size_t i = 0; !cli->json && i < json_array_size(lines); i++)
		text_print(cli->out, "%s: %s\n", name, json_string_value(json_array_get(lines, i)));
	return other.failure;
}

/* Exit code 0: no difference, 1: there are some. */
static enum cli_exit diff_all(struct cli *cli, const char *only, const char *own,
			      const json_t *status, json_t *result)
{
	const json_t *server, *lines;
	enum cli_exit worst = CLI_OK;
	const char *name;

	field_each (server, status, "servers") {
		const char *server_name = field_string(server, "name");
		enum cli_exit code;

		if (only ? strcmp(only, server_name) != 0 : field_bool(server, "self"))
			continue;
		code = compare_with(cli, server_name, own, result);
		worst = worst == CLI_OK ? code : worst;
	}
	json_object_foreach (result, name, lines)
		if (worst == CLI_OK && json_array_size(lines) > 0)
			worst = CLI_FAILED;
	return worst;
}

enum cli_exit cli_config_diff(struct cli *cli, const struct cli_args *args)
{
	json_t *status = call_status(cli), *result = json_object(), *own;
	const char *only = args->arg[0];
	enum cli_exit code;

	if (only && !field_find(status, "servers", only))
		cli_fail(cli, CLI_FAILED, "NoSuchServer", "there is no node '%s'", only);
	own = call_agent(cli, "GetConfig", NULL, CALL_TIMEOUT_US);
	if (field_bool(own, "hidden"))
		fputs("holdfast: values that may be secrets are not compared: this user may not "
		      "change the configuration\n",
		      cli->err);
	code = diff_all(cli, only, field_string(own, "text"), status, result);
	if (cli->json)
		cli_print_json(cli, json_pack("{s:O}", "differences", result));
	return code;
}
