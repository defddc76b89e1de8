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
	fputs("In the last ", out);
	text_put_time(out, for_us);
	fputs(" no heartbeat came more than ", out);
	text_put_time(out, worst_us);
	fprintf(out,
		" after the one before it.\nFailures could be detected faster: detection_time = "
		"\"%lldms\"\n\n",
		(long long)could_us / 1000);
}

/* Prints what this node has measured, if detection_time could be much shorter. */
static void advise_detection(const struct cli *cli)
{
	_cleanup_json_ json_t *status = NULL;
	struct cli quiet = call_quietly(cli);

	if (call_status(&quiet, &status) == CLI_OK)
		advice_print(cli->out, status);
	(void)fflush(cli->out);
}

/* ---- check, import, show ---- */

/* What holdfastd here runs with, as a file for another program. -1: none runs, or this user may not
 * read it. */
static int open_present(const struct cli *cli)
{
	_cleanup_free_ char *text = NULL;
	struct cli quiet = call_quietly(cli);
	size_t n = 0;
	int fd = -1;

	if (config_get_text(&quiet, &text, &n) == CLI_OK)
		fd = file_in_memory("present", text, n);
	return fd >= 0 && fcntl(fd, F_SETFD, 0) == 0 ? fd : -1;
}

enum cli_exit cli_config_check(struct cli *cli, const struct cli_args *args)
{
	const char *how = cli->json ? "--json" : cli_has(args, "print") ? "--print" : NULL;
	char file[TOOL_FILE_SIZE], present[32];
	char *argv[] = {(char *)TOOL, (char *)"check", file, (char *)how, NULL, NULL};
	enum cli_exit code = tool_file(cli, args->arg[0], file);
	int fd = code == CLI_OK ? open_present(cli) : -1;

	if (fd >= 0) {
		(void)snprintf(present, sizeof present, "/proc/self/fd/%d", fd);
		argv[3] = (char *)(how ? how : "");
		argv[4] = present;
	}
	if (fd >= 0 && !how)
		advise_detection(cli);
	return code == CLI_OK ? tool_exec(cli, argv, NULL) : code;
}

/* Runs the program of the import with `argv`, of which `n` are set, and with the files. */
static enum cli_exit run_import(struct cli *cli, const struct cli_args *args, char **argv, size_t n)
{
	if (access("/usr/bin/python3", X_OK) < 0)
		return cli_fail(cli, CLI_FAILED, "NoPython",
				"%s needs Python. To install it: apt install python3",
				cli->command);
	if (cli->json)
		argv[n++] = (char *)"--json";
	argv[n++] = (char *)"--";
	for (size_t i = 0; i < CLI_ARGS_MAX && args->arg[i]; i++)
		argv[n++] = (char *)(uintptr_t)args->arg[i];
	return tool_exec(cli, argv, NULL);
}

enum cli_exit cli_import(struct cli *cli, const struct cli_args *args)
{
	const char *output = cli_value(args, "output");
	char out[TOOL_FILE_SIZE];
	char *argv[CLI_ARGS_MAX + 7] = {(char *)"holdfast-import"};
	size_t n = 1;

	if (output && tool_file(cli, output, out) != CLI_OK)
		return CLI_USAGE;
	if (output) {
		argv[n++] = (char *)"--output";
		argv[n++] = out;
	}
	if (cli_has(args, "stopped"))
		argv[n++] = (char *)"--stopped";
	return run_import(cli, args, argv, n);
}

enum cli_exit cli_beside(struct cli *cli, const struct cli_args *args)
{
	char *argv[CLI_ARGS_MAX + 8] = {(char *)"holdfast-import", (char *)"--beside"};
	char seconds[32];
	uint64_t us = 0;
	size_t n = 2;

	if (cli_time(cli, args, "for", &us) != CLI_OK)
		return CLI_USAGE;
	if (cli_has(args, "for")) {
		(void)snprintf(seconds, sizeof seconds, "%.3f", (double)us / 1e6);
		argv[n++] = (char *)"--for";
		argv[n++] = seconds;
	}
	if (cli_has(args, "run-checks"))
		argv[n++] = (char *)"--run-checks";
	return run_import(cli, args, argv, n);
}

enum cli_exit cli_changeover(struct cli *cli, const struct cli_args *args)
{
	char *argv[CLI_ARGS_MAX + 10] = {(char *)"holdfast-import", (char *)"--changeover",
					 (char *)"--socket", (char *)(uintptr_t)cli->socket};
	size_t n = 4;

	if (cli_has(args, "back"))
		argv[n++] = (char *)"--back";
	if (cli_has(args, "dry-run"))
		argv[n++] = (char *)"--dry-run";
	if (cli_has(args, "yes"))
		argv[n++] = (char *)"--yes";
	return run_import(cli, args, argv, n);
}

enum cli_exit cli_config_show(struct cli *cli, const struct cli_args *)
{
	_cleanup_json_ json_t *reply = NULL;
	enum cli_exit code = call_agent(cli, "GetConfig", NULL, CALL_TIMEOUT_US, &reply);

	if (code != CLI_OK)
		return code;
	if (cli->json)
		return cli_print_json(cli, json_incref(reply));
	text_put_lines(cli->out, field_string(reply, "text"));
	return CLI_OK;
}

/* ---- export ---- */

static enum cli_exit get_parts(struct cli *cli, const char *hash, FILE *to)
{
	size_t at = 0, total = 1;

	while (at < total) {
		_cleanup_json_ json_t *reply = NULL;
		const char *text;
		enum cli_exit code =
			call_agent(cli, "ConfigGet",
				   json_pack("{s:s*, s:I}", "hash", hash, "offset", (json_int_t)at),
				   CALL_TIMEOUT_US, &reply);

		if (code != CLI_OK)
			return code;
		text = field_string(reply, "text");
		total = (size_t)field_integer(reply, "total");
		if (!*text || total > CONFIG_TEXT_MAX)
			return cli_fail(cli, CLI_FAILED, "BadMessage",
					"the answer of holdfastd is incomplete");
		at += strlen(text);
		fputs(text, to);
	}
	return CLI_OK;
}

/* `hash` NULL: of what is in force. */
static enum cli_exit get_text(struct cli *cli, const char *hash, char **ret, size_t *ret_n)
{
	FILE *to = open_memstream(ret, ret_n);
	enum cli_exit code;

	if (!to)
		return cli_fail(cli, CLI_FAILED, "Error", "%s", strerror(errno));
	code = get_parts(cli, hash, to);
	if (fclose(to) != 0 && code == CLI_OK)
		code = cli_fail(cli, CLI_FAILED, "Error", "%s", strerror(errno));
	return code;
}

enum cli_exit config_get_text(struct cli *cli, char **ret, size_t *ret_n)
{
	return get_text(cli, NULL, ret, ret_n);
}

enum cli_exit config_ask_changed(struct cli *cli, const char *word, const char *key,
				 const char *value, json_t **ret)
{
	char *argv[] = {(char *)TOOL, (char *)(uintptr_t)word, NULL};
	_cleanup_json_ json_t *input = NULL;
	_cleanup_free_ char *text = NULL;
	size_t n = 0;
	enum cli_exit code = config_get_text(cli, &text, &n);

	if (code != CLI_OK)
		return code;
	input = json_pack("{s:s, s:s}", "text", text, key, value);
	return tool_ask(cli, argv, input, ret);
}

enum cli_exit config_apply_text(const struct cli *cli, const char *text)
{
	char *argv[] = {(char *)"holdfast",
			(char *)"config",
			(char *)"apply",
			(char *)"/dev/stdin",
			(char *)"--yes",
			(char *)"--socket",
			(char *)(uintptr_t)cli->socket,
			cli->host ? (char *)"--host" : NULL,
			(char *)(uintptr_t)cli->host,
			NULL};
	_cleanup_close_ int in = file_in_memory("holdfast-changed", text, strlen(text));
	_cleanup_close_ int silence = cli->json ? open("/dev/null", O_WRONLY | O_CLOEXEC) : -1;
	int r;

	fflush(cli->out);
	r = in < 0 ? in : program_complete(argv, in, silence < 0 ? STDOUT_FILENO : silence, -1);
	return r < 0 ? CLI_FAILED : (enum cli_exit)r;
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
	_cleanup_free_ char *text = NULL;
	const char *path = args->arg[0];
	size_t n = 0;
	enum cli_exit code = config_get_text(cli, &text, &n);
	int r;

	if (code != CLI_OK)
		return code;
	r = write_text(path, cli_has(args, "yes"), text, n);
	if (r == -EEXIST)
		return cli_fail(cli, CLI_FAILED, "Exists", "'%s' exists. To replace it: --yes",
				path);
	if (r < 0)
		return cli_fail(cli, CLI_FAILED, "Error", "%s: %s", path, strerror(-r));
	if (cli->json)
		return cli_print_json(
			cli, json_pack("{s:s, s:I}", "file", path, "bytes", (json_int_t)n));
	return CLI_OK;
}

/* ---- diff ---- */

static enum cli_exit get_resolved(struct cli *cli, const char *host, json_t **ret)
{
	struct cli other = *cli;

	other.host = host;
	return call_agent(&other, "GetConfig", NULL, CALL_TIMEOUT_US, ret);
}

static enum cli_exit compare(struct cli *cli, const char *from, const char *to, json_t **ret_lines)
{
	char *argv[] = {(char *)TOOL, (char *)"diff", NULL};
	_cleanup_json_ json_t *input = json_pack("{s:s, s:s}", "from", from, "to", to);
	_cleanup_json_ json_t *answer = NULL;
	enum cli_exit code = tool_ask(cli, argv, input, &answer);

	if (code == CLI_OK)
		*ret_lines = json_incref(json_object_get(answer, "differences"));
	return code;
}

enum cli_exit config_compare_prepared(struct cli *cli, const char *hash, json_t **ret_lines)
{
	_cleanup_free_ char *from = NULL, *to = NULL;
	_cleanup_json_ json_t *resolved = NULL;
	struct cli quiet = call_quietly(cli);
	enum cli_exit code;
	size_t n = 0;

	code = get_text(cli, hash, &to, &n);
	if (code == CLI_OK && get_text(&quiet, NULL, &from, &n) != CLI_OK) /* it is not UTF-8 */
		code = get_resolved(cli, cli->host, &resolved);
	if (code != CLI_OK)
		return code;
	return compare(cli, resolved ? field_string(resolved, "text") : from, to, ret_lines);
}

static enum cli_exit compare_with(struct cli *cli, const char *name, const char *own,
				  json_t *result)
{
	_cleanup_json_ json_t *theirs = NULL, *lines = NULL;
	enum cli_exit code = get_resolved(cli, name, &theirs);

	if (code == CLI_OK)
		code = compare(cli, own, field_string(theirs, "text"), &lines);
	if (code != CLI_OK)
		return code;
	(void)json_object_set(result, name, lines);
	for (size_t i = 0; !cli->json && i < json_array_size(lines); i++)
		text_print(cli->out, "%s: %s\n", name, json_string_value(json_array_get(lines, i)));
	return CLI_OK;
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
	_cleanup_json_ json_t *own = NULL, *status = NULL, *result = json_object();
	const char *only = args->arg[0];
	enum cli_exit code = call_status(cli, &status), written;

	if (code != CLI_OK)
		return code;
	if (only && !field_find(status, "servers", only))
		return cli_fail(cli, CLI_FAILED, "NoSuchServer", "there is no node '%s'", only);
	code = get_resolved(cli, cli->host, &own);
	if (code != CLI_OK)
		return code;
	if (field_bool(own, "hidden"))
		fputs("holdfast: values that may be secrets are not compared: this user may not "
		      "change the configuration\n",
		      cli->err);
	code = diff_all(cli, only, field_string(own, "text"), status, result);
	if (!cli->json)
		return code;
	written = cli_print_json(cli, json_pack("{s:O}", "differences", result));
	return written == CLI_OK ? code : written;
}
