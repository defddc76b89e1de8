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
#include "lib/util/conftext.h"
#include "lib/util/delegation.h"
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
			      "%s is not a text file: it contains a NUL byte. Save it as UTF-8",
			      path);
	n = conftext_normalize(text, n);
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

/* With --json, the result has the plan. The web UI shows the text of a delegated command too. */
static bool prints_plan(const struct cli *cli)
{
	return !cli->json || delegation_is_active();
}

static void print_apply_plan(const struct cli *cli, const struct transaction *t,
			     const json_t *comparison, const json_t *effects)
{
	const json_t *differences = field_get_array(comparison, "differences"), *cost;
	bool differs = json_array_size(differences) > 0;
	FILE *out = cli_progress_stream(cli);

	if (!prints_plan(cli))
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
	field_each (cost, comparison, "costs")
		text_printf(out, "%s\n", json_string_value(cost));
	for (size_t i = 0; i < json_array_size(effects); i++)
		text_printf(out, "%s\n", json_string_value(json_array_get(effects, i)));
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

static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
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
	const struct sigaction once = {.sa_handler = on_interrupt_signal,
				       .sa_flags = (int)SA_RESETHAND};
	struct sigaction old;

	interrupted = &t->interrupted;
	(void)signal(SIGPIPE, SIG_IGN);
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		if (sigaction(signals[i], NULL, &old) == 0 && old.sa_handler != SIG_IGN)
			(void)sigaction(signals[i], &once, NULL);
}

static void remove_interrupt_handler(void)
{
	struct sigaction old;

	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		if (sigaction(signals[i], NULL, &old) == 0 && old.sa_handler == on_interrupt_signal)
			(void)signal(signals[i], SIG_DFL);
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

static json_t *describe_apply_result(const struct transaction *t, json_t *differences)
{
	json_t *servers = json_array();

	for (size_t i = 0; i < t->n; i++)
		(void)json_array_append_new(
			servers, json_pack("{s:s, s:s}", "name", t->nodes[i].name, "result",
					   describe_node_apply_result(t, &t->nodes[i])));
	return json_pack("{s:s, s:b, s:o, s:O, s:O, s:O, s:O}", "hash", t->hash, "applied",
			 t->commit_sent, "nodes", servers, "differences", differences, "affected",
			 t->affected, "restart", t->restart, "problems", t->problems);
}

/*
 * Compares the new configuration with the active one, like config_diff_new_vs_active(). If the
 * comparison fails, the function prints a notice and returns no differences. The user must still
 * be able to replace a configuration that this version cannot parse.
 */
static json_t *diff_against_active_config(const struct cli *cli, const struct transaction *t)
{
	struct cli quiet = cli_copy_quiet(cli);
	bool same = field_equals(t->status, "config_hash", t->hash);
	json_t *comparison = same ? NULL : config_diff_new_vs_active(&quiet, t->text);

	if (!same && !comparison)
		text_printf(cli->err, "cannot compare the file with the active configuration\n");
	return comparison ?: json_pack("{s:[]}", "differences");
}

/* ---- The transaction ---- */

struct apply_job {
	struct transaction t;
	const struct cli_args *args;
	const char *file;		/* for messages */
	const struct config_edit *edit; /* NULL for a file of the administrator */
	json_t *comparison;
};

/* The nodes are reserved by now, so no other change can slip in after this check. */
static bool is_edit_outdated(const struct cli *cli, const struct config_edit *edit)
{
	struct cli quiet = cli_copy_quiet(cli);
	_cleanup_free_ char *active = config_fetch_text(&quiet);

	return !active || !conftext_admin_parts_equal(active, edit->base);
}

static bool has_problem(const json_t *problems, const json_t *problem)
{
	for (size_t i = 0; i < json_array_size(problems); i++)
		if (field_equals(json_array_get(problems, i), "text",
				 field_get_string(problem, "text")))
			return true;
	return false;
}

/*
 * Keeps only the warnings that the edit causes, including that of an overwritten file (C9). An edit
 * may well revert the previous one.
 */
static void drop_old_warnings(const struct cli *cli, struct apply_job *job)
{
	static struct transaction old;
	struct cli quiet = cli_copy_quiet(cli);
	json_t *problems = job->t.problems;

	if (json_array_size(problems) == 0)
		return;
	old = (struct transaction){.socket = cli->socket,
				   .host = cli->host,
				   .text = job->edit->base,
				   .may_discard_missed = true,
				   .status = call_get_status(&quiet)};
	if (config_txn_check(&old) < 0)
		(void)json_array_clear(old.problems);
	for (size_t i = json_array_size(problems); i-- > 0;) {
		const json_t *problem = json_array_get(problems, i);

		if (field_get_bool(problem, "warning") &&
		    !strstr(field_get_string(problem, "text"), CONFIG_WARNING_MANUAL_EDITS) &&
		    (has_problem(old.problems, problem) ||
		     strstr(field_get_string(problem, "text"), CONFIG_WARNING_REVERTS)))
			(void)json_array_remove(problems, i);
	}
	config_txn_cleanup(&old);
}

/* Returns CLI_OK unless the edit must not be applied. */
static enum cli_exit check_edit(struct cli *cli, const struct apply_job *job)
{
	if (is_edit_outdated(cli, job->edit))
		return cli_report_error(cli, CLI_FAILED, "Conflict",
					"nothing was changed, because another command has changed "
					"the configuration meanwhile. Repeat this command");
	for (size_t i = 0; i < json_array_size(job->t.problems); i++)
		if (!job->edit->force && !job->edit->is_confirmed &&
		    strstr(field_get_string(json_array_get(job->t.problems, i), "text"),
			   CONFIG_WARNING_UNUSABLE_ADDRESS))
			return cli_report_error(
				cli, CLI_FAILED, "CheckFailed",
				"nothing was changed, because a node cannot use the "
				"address. To set it anyway, add --force");
	return CLI_OK;
}

/* An edit says what to change, so a script must confirm only an interruption or a warning. */
static enum cli_exit confirm_edit(struct cli *cli, const struct apply_job *job)
{
	bool interrupts = json_array_size(job->t.running) || json_array_size(job->t.fips) ||
			  json_array_size(job->edit->effects);

	if (job->edit->is_confirmed ||
	    (!interrupts && !json_array_size(job->t.problems) && !cli->interactive))
		return CLI_OK;
	return confirm_unless_yes(cli, job->args, "Apply the change");
}

static enum cli_exit report_success(const struct cli *cli, const char *message)
{
	if (prints_plan(cli))
		fputs(message, cli_progress_stream(cli));
	return CLI_OK;
}

/* The hash of a configuration covers its values, and not its comments. */
static enum cli_exit report_no_change(const struct cli *cli, const struct transaction *t)
{
	struct cli quiet = cli_copy_quiet(cli);
	_cleanup_free_ char *active = config_fetch_text(&quiet);

	if (active && !conftext_admin_parts_equal(active, t->text))
		fputs("No value differs, so this text was not installed. Comments and layout reach "
		      "the nodes only together with a changed value.\n",
		      cli->err);
	return report_success(cli, "nothing to change: all nodes use this configuration already\n");
}

static enum cli_exit run_apply_transaction(struct cli *cli, struct apply_job *job)
{
	struct transaction *t = &job->t;
	bool dry_run = cli_has_option(job->args, "dry-run");
	int r = dry_run ? config_txn_check(t) : config_txn_prepare(t);
	enum cli_exit code;

	if (job->edit)
		drop_old_warnings(cli, job);
	print_validation_problems(cli, t, job->file);
	if (r < 0)
		return report_apply_failure(cli, t, r, job->file);
	if (t->discards_missed)
		fputs("warning: this discards the change that this node has missed, on all nodes. "
		      "All API tokens are revoked, because that change may have revoked one.\n",
		      cli->err);
	code = job->edit ? check_edit(cli, job) : CLI_OK;
	if (code != CLI_OK)
		return code;
	job->comparison = diff_against_active_config(cli, t);
	if (config_txn_is_noop(t))
		return report_no_change(cli, t);
	print_apply_plan(cli, t, job->comparison, job->edit ? job->edit->effects : NULL);
	if (dry_run)
		return CLI_OK;
	r = config_txn_check_restart(t);
	if (r < 0)
		return report_apply_failure(cli, t, r, job->file);
	code = job->edit ? confirm_edit(cli, job) : confirm_apply_plan(cli, t, job->args);
	if (code != CLI_OK)
		return code;
	install_interrupt_handler(t);
	r = config_txn_commit(t);
	if (r < 0)
		return report_apply_failure(cli, t, r, job->file);
	for (size_t i = 0; i < t->n; i++)
		if (!t->nodes[i].client)
			return report_success(cli, "applied on all nodes that are reachable\n");
	return report_success(cli, "applied on all nodes\n");
}

/* `job` must be static, because the signal handler refers to it. */
static enum cli_exit run_apply_job(const struct cli *caller, struct apply_job *job,
				   json_t **ret_result)
{
	/* An error must not end the process before the transaction is cleaned up. */
	struct cli cli = cli_copy_nonfatal(caller);
	enum cli_exit code;

	job->t.socket = cli.socket;
	job->t.host = cli.host;
	code = run_apply_transaction(&cli, job);
	if (code == CLI_OK)
		*ret_result = describe_apply_result(
			&job->t, json_object_get(job->comparison, "differences"));
	json_decref(job->comparison);
	config_txn_cleanup(&job->t);
	return code;
}

enum cli_exit config_apply_edit(struct cli *cli, const struct cli_args *args,
				const struct config_edit *edit, json_t **ret_result)
{
	static struct apply_job job;
	enum cli_exit code;

	job = (struct apply_job){.t = {.text = edit->text,
				       .status = call_get_status(cli),
				       .may_discard_missed = edit->force},
				 .args = args,
				 .file = "holdfast.conf",
				 .edit = edit};
	code = run_apply_job(cli, &job, ret_result);
	if (job.t.interrupted && code == CLI_OK)
		return cli_report_error(cli, CLI_FAILED, "Interrupted",
					"interrupted after the change was applied. Check: holdfast "
					"status");
	remove_interrupt_handler();
	return code;
}

static _Noreturn void exec_offline_config_install(struct cli *cli, const struct cli_args *args)
{
	char *argv[] = {(char *)TOOL, (char *)"install", tool_escape_file_arg(cli, args->arg[0]),
			(char *)cli_option_value(args, "config"), NULL};

	tool_exec(cli, argv, NULL);
}

enum cli_exit cli_config_apply(struct cli *cli, const struct cli_args *args)
{
	static struct apply_job job;
	json_t *result = NULL;
	enum cli_exit code;

	if (cli_has_option(args, "offline"))
		exec_offline_config_install(cli, args);
	if (cli_has_option(args, "config"))
		cli_usage_error(cli, "--config requires --offline");
	job = (struct apply_job){.t = {.text = read_config_file(cli, args->arg[0]),
				       .leave_running = cli_has_option(args, "leave-running"),
				       .may_discard_missed = cli_has_option(args, "force")},
				 .args = args,
				 .file = args->arg[0]};
	call_redirect_to_member(cli, cli->err);
	job.t.status = call_get_status(cli);
	code = run_apply_job(cli, &job, &result);
	return code == CLI_OK && cli->json ? cli_print_json(cli, result) : code;
}
