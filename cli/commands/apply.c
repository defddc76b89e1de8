/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast config apply`: reads the file, shows the planned changes and asks for confirmation. The
 * transaction itself is described in include/config_client.h.
 */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/commands/config.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "include/config_client.h"
#include "lib/util/file.h"
#include "lib/util/hostname.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

/* ---- Reading the configuration file ---- */

/* Returns the line number of the first invalid UTF-8 byte, or 0 if the text is valid. */
static unsigned int find_invalid_utf8_line(const char *text, size_t n)
{
	unsigned int line = 1;
	uint32_t code;

	for (size_t at = 0, step; at < n; at += step) {
		step = utf8_decode_char(text + at, n - at, &code);
		if (step == 0)
			return line;
		line += code == '\n';
	}
	return 0;
}

static void print_host_name_note(bool failed, unsigned int line, const char *message, void *stream)
{
	text_printf(stream, "line %u: %s: %s\n", line, failed ? "error" : "note", message);
}

static char *read_config_file(struct cli *cli, const char *path)
{
	char *text = NULL;
	size_t n = 0;
	int r = file_load_input(path, CONFIG_TEXT_MAX + 1, &text, &n, NULL);

	if (r >= 0 && n > CONFIG_TEXT_MAX)
		cli_fail_exit(cli, CLI_FAILED, "TooLong", "%s: over 1 MiB", path);
	if (r < 0 || !text)
		cli_fail_exit(cli, CLI_FAILED, "NoFile", "%s: %s", path, strerror(-r));
	if (memchr(text, '\0', n))
		cli_fail_exit(cli, CLI_FAILED, "NoText",
			      "%s is not a text file: it contains a NUL byte", path);
	if (find_invalid_utf8_line(text, n))
		cli_fail_exit(cli, CLI_FAILED, "NoText", "%s:%u: this line is not UTF-8", path,
			      find_invalid_utf8_line(text, n));
	if (hostname_replace_in_config(&text, print_host_name_note, cli->err) < 0)
		cli_fail_exit(cli, CLI_FAILED, "NotResolved",
			      "%s: some host names cannot be resolved", path);
	return text;
}

/* ---- Preview ---- */

/* Prints lines such as "n2: file:12: error: ...". */
static void print_validation_problems(const struct cli *cli, const struct transaction *t,
				      const char *file)
{
	const json_t *problem;

	/* `node remove` passes its text as a descriptor, whose path means nothing to the user. */
	if (strstr(file, "/proc/self/fd/") == file)
		file = "new configuration";
	for (size_t i = 0; (problem = json_array_get(t->problems, i)); i++) {
		char line[24] = "";

		if (field_get_int(problem, "line"))
			snprintf(line, sizeof line, ":%lld", field_get_int(problem, "line"));
		text_printf(cli->err, "%s: %s%s: %s: %s\n", field_get_string(problem, "node"), file,
			    line, field_get_bool(problem, "warning") ? "warning" : "error",
			    field_get_string(problem, "text"));
	}
}

static void print_apply_plan(const struct cli *cli, const struct transaction *t,
			     const json_t *differences)
{
	bool differs = json_array_size(differences) > 0;
	FILE *out = cli->out;

	if (cli->json)
		return;
	fputs(differs ? "  " : "", out);
	text_put_joined(out, differences, "\n  ");
	fputs(differs ? "\n" : "", out);
	if (json_array_size(t->affected)) {
		fputs("groups that must be restarted: ", out);
		text_put_joined(out, t->affected, ", ");
		fputc('\n', out);
	}
	if (json_array_size(t->fips)) {
		fputs("floating IPs that will be stopped: ", out);
		text_put_joined(out, t->fips, ", ");
		fputc('\n', out);
	}
	if (json_array_size(t->restart)) {
		fputs("changes that require stopping the cluster: ", out);
		text_put_joined(out, t->restart, "; ");
		fputc('\n', out);
	}
	for (size_t i = 0; i < t->n; i++)
		if (!t->nodes[i].client && !json_array_size(t->restart))
			text_printf(out,
				    "%s is unreachable: it will get the new configuration when it "
				    "returns\n",
				    t->nodes[i].name);
	fflush(out);
}

static enum cli_exit confirm_apply_plan(struct cli *cli, const struct transaction *t,
					const struct cli_args *args)
{
	bool stops = json_array_size(t->running) > 0;

	if (stops && !cli_has_option(args, "stop-groups"))
		return confirm_prompt(
			cli, "--stop-groups",
			"Stop these groups, apply the configuration and start them again");
	stops |= json_array_size(t->fips) > 0 && cli_has_option(args, "stop-groups");
	if (cli_has_option(args, "yes") || (stops && !cli->interactive))
		return CLI_OK;
	return confirm_prompt(cli, "--yes", "Apply the configuration");
}

/* ---- Interruption ---- */

static volatile sig_atomic_t *interrupted;

static void on_interrupt_signal(int)
{
	*interrupted = 1;
}

/*
 * Catches the first SIGINT, SIGTERM or SIGHUP, so that the command can report what happens to the
 * groups that it has stopped, or finish installing the file on all nodes. A second signal
 * terminates the program.
 */
static void install_interrupt_handler(struct transaction *t)
{
	static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
	const struct sigaction once = {.sa_handler = on_interrupt_signal,
				       .sa_flags = (int)SA_RESETHAND};
	struct sigaction old;

	interrupted = &t->interrupted;
	(void)signal(SIGPIPE, SIG_IGN);
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		if (sigaction(signals[i], NULL, &old) == 0 && old.sa_handler != SIG_IGN)
			(void)sigaction(signals[i], &once, NULL);
}

/* ---- Result ---- */

static enum cli_exit report_apply_failure(struct cli *cli, const struct transaction *t, int r,
					  const char *file)
{
	bool reported = false;

	if (!t->error_id)
		return call_report_error(cli, t->client,
					 r == -EREMOTEIO && !t->client ? -ECONNRESET : r);
	for (const struct txn_participant *node = t->nodes; node < t->nodes + t->n; node++) {
		if (node->failed)
			(void)cli_report_error(cli, CLI_FAILED, t->error_id, "%s: %s", node->name,
					       node->error);
		reported |= node->failed;
	}
	if (t->restarted)
		text_printf(cli->err,
			    "On each node that still has the old file, stop holdfastd and "
			    "run: holdfast config apply --offline FILE\n");
	if (strcmp(t->error_id, "NotPrepared") == 0)
		return cli_report_error(cli, CLI_FAILED, t->error_id,
					"nothing was changed: at least one node did not accept %s",
					file);
	return reported ? CLI_FAILED
			: cli_report_error(cli, r == -ETIMEDOUT ? CLI_TIMEOUT : CLI_FAILED,
					   t->error_id, "%s", t->errmsg);
}

static const char *describe_node_apply_result(const struct transaction *t,
					      const struct txn_participant *node)
{
	if (!node->client)
		return "absent";
	if (!t->commit_sent)
		return "unchanged";
	if (field_get_bool(node->prepared, "removed"))
		return "removed";
	if (t->restarted)
		return "restarted";
	return field_equals(node->state, "hash", t->hash) ? "applied" : "behind";
}

static enum cli_exit print_apply_result(struct cli *cli, const struct transaction *t,
					json_t *differences, const char *message)
{
	json_t *servers;

	if (!cli->json) {
		fputs(message, cli->out);
		return CLI_OK;
	}
	servers = json_array();
	for (size_t i = 0; i < t->n; i++)
		(void)json_array_append_new(
			servers, json_pack("{s:s, s:s}", "name", t->nodes[i].name, "result",
					   describe_node_apply_result(t, &t->nodes[i])));
	return cli_print_json(cli, json_pack("{s:s, s:b, s:o, s:O, s:O, s:O, s:O}", "hash", t->hash,
					     "applied", t->commit_sent, "nodes", servers,
					     "differences", differences, "affected", t->affected,
					     "restart", t->restart, "problems", t->problems));
}

/*
 * Returns an array of lines that describe how the new configuration differs from the active one. If
 * the comparison fails, the function prints a notice and returns an empty array. The user must
 * still be able to replace a configuration that this version cannot parse.
 */
static json_t *diff_against_active_config(const struct cli *cli, const struct transaction *t)
{
	struct cli quiet = cli_copy_quiet(cli);
	bool same = field_equals(t->status, "config_hash", t->hash);
	json_t *lines = same ? NULL : config_diff_new_vs_active(&quiet, t->text);

	if (!same && !lines)
		text_printf(cli->err, "cannot compare the file with the active configuration\n");
	return lines ? lines : json_array();
}

static enum cli_exit run_apply_transaction(struct cli *cli, struct transaction *t,
					   const struct cli_args *args)
{
	_cleanup_json_ json_t *differences = NULL;
	int r = cli_has_option(args, "dry-run") ? config_txn_check(t) : config_txn_prepare(t);
	enum cli_exit code;

	print_validation_problems(cli, t, args->arg[0]);
	if (r < 0)
		return report_apply_failure(cli, t, r, args->arg[0]);
	differences = diff_against_active_config(cli, t);
	if (config_txn_is_noop(t))
		return print_apply_result(
			cli, t, differences,
			"nothing to change: all nodes use this configuration already\n");
	print_apply_plan(cli, t, differences);
	if (cli_has_option(args, "dry-run"))
		return print_apply_result(cli, t, differences, "");
	r = config_txn_check_restart(t);
	if (r < 0)
		return report_apply_failure(cli, t, r, args->arg[0]);
	code = confirm_apply_plan(cli, t, args);
	if (code != CLI_OK)
		return code;
	install_interrupt_handler(t);
	r = config_txn_commit(t);
	return r < 0 ? report_apply_failure(cli, t, r, args->arg[0])
		     : print_apply_result(cli, t, differences, "applied on all nodes\n");
}

static _Noreturn void exec_offline_config_install(struct cli *cli, const struct cli_args *args)
{
	char *argv[] = {(char *)TOOL, (char *)"install", tool_escape_file_arg(cli, args->arg[0]),
			(char *)cli_option_value(args, "config"), NULL};

	tool_exec(cli, argv, NULL);
}

enum cli_exit cli_config_apply(struct cli *cli, const struct cli_args *args)
{
	static struct transaction t; /* Static because the signal handler refers to it. */
	enum cli_exit code;

	if (cli_has_option(args, "offline"))
		exec_offline_config_install(cli, args);
	if (cli_has_option(args, "config"))
		cli_usage_error(cli, "--config requires --offline");
	t = (struct transaction){.socket = cli->socket,
				 .text = read_config_file(cli, args->arg[0]),
				 .leave_running = cli_has_option(args, "leave-running")};
	call_redirect_to_member(cli, cli->err);
	t.host = cli->host;
	t.status = call_get_status(cli);
	/* Keep errors from exiting the process before the transaction is cleaned up. */
	cli->keep_going = true;
	code = run_apply_transaction(cli, &t, args);
	config_txn_cleanup(&t);
	return code;
}
