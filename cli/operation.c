/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/operation.h"

#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/text.h"
#include "include/operation_client.h"
#include "include/status.h"
#include "lib/util/delegation.h"
#include "lib/util/program.h"

#include <signal.h>
#include <string.h>

/* ---- interruption ---- */

static struct operation_client runner;
static volatile sig_atomic_t last_signal;

static void forward_signal(int number)
{
	last_signal = number;
	(void)kill(runner.pid, SIGINT);
}

/*
 * The first signal asks the runner to give up, and the user sees how that ends. A second one ends
 * only this process.
 */
static void handle_signals(void (*handler)(int))
{
	static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
	const struct sigaction once = {.sa_handler = handler,
				       .sa_flags = (int)SA_RESETHAND | SA_RESTART};
	struct sigaction old;

	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		if (sigaction(signals[i], NULL, &old) == 0 && old.sa_handler != SIG_IGN)
			(void)sigaction(signals[i], &once, NULL);
}

/* ---- the request ---- */

/* Returns NULL if a word is not UTF-8. */
static json_t *make_request(struct cli *cli, const char *name, const struct cli_args *args,
			    json_t *input)
{
	json_auto_t *arguments = json_array(), *options = json_object(), *owned = input;
	int r = 0;

	for (size_t i = 0; i < CLI_ARGS_MAX && args->arg[i]; i++)
		r |= json_array_append_new(arguments, json_string(args->arg[i]));
	for (size_t i = 0; args->options && args->options[i].name; i++)
		if (args->value[i])
			r |= json_object_set_new(options, args->options[i].name,
						 json_string(args->value[i]));
	if (json_object_get(options, "timeout"))
		r |= json_object_set_new(
			options, "timeout",
			json_integer((json_int_t)cli_option_duration_us(cli, args, "timeout", 0)));
	return r ? NULL
		 : json_pack("{s:s, s:s, s:s*, s:b, s:O, s:O, s:O*}", "operation", name, "socket",
			     cli->socket, "host", cli->host, "interactive", cli->interactive,
			     "arguments", arguments, "options", options, "input", owned);
}

/* ---- the replies ---- */

static void print_line(const struct cli *cli, FILE *out, const json_t *message)
{
	text_printf_color(out, cli->color && field_get_bool(message, "failed"), TEXT_BAD, "%s",
			  field_get_string(message, "text"));
	(void)fputc('\n', out);
	(void)fflush(out);
}

static enum cli_exit ask(struct cli *cli, const json_t *message)
{
	char option[64];
	enum cli_exit code;

	(void)snprintf(option, sizeof option, "--%s", field_get_string(message, "option"));
	handle_signals(SIG_DFL);
	code = confirm_prompt(cli, option, field_get_string(message, "text"));
	handle_signals(forward_signal);
	if (code == CLI_OK)
		operation_client_agree(&runner);
	return code;
}

static enum cli_exit report_error(struct cli *cli, const json_t *message)
{
	const char *text = field_get_string(message, "text");

	if (*field_get_string(message, "error"))
		return call_report_error_reply(cli, field_get_string(message, "error"),
					       field_get_object(message, "parameters"));
	if (field_get_int(message, "errno"))
		return call_report_error(cli, NULL, -(int)field_get_int(message, "errno"));
	if (field_equals(message, "name", "Usage"))
		cli_usage_error(cli, "%s", text);
	return cli_report_error(cli, (enum cli_exit)field_get_int(message, "exit"),
				field_get_string(message, "name"), "%s", text);
}

static enum cli_exit follow(struct cli *cli, json_t **ret_result)
{
	for (;;) {
		_cleanup_json_ json_t *message = operation_client_read(&runner);
		enum operation_message kind =
			(enum operation_message)field_get_int(message, "kind");

		/* The runner dies of an interruption as long as it has changed nothing. */
		if (!message && last_signal)
			return CLI_FAILED;
		if (!message)
			return cli_report_error(cli, CLI_FAILED, "RunnerDied",
						OPERATION_PROGRAM
						" has died. The cluster finishes or "
						"undoes what it has begun. Check: holdfast events");
		last_signal = kind == OPERATION_END || kind == OPERATION_ERROR ? 0 : last_signal;
		if (kind == OPERATION_END) {
			*ret_result = json_incref(json_object_get(message, "result"));
			return (enum cli_exit)field_get_int(message, "exit");
		}
		if (kind == OPERATION_ERROR)
			return report_error(cli, message);
		if (kind == OPERATION_QUESTION && ask(cli, message) != CLI_OK)
			return cli->failure;
		if (kind == OPERATION_NOTICE)
			print_line(cli, cli->err, message);
		/* With --json, the result has the plan. The web UI shows it as text too. */
		if (kind == OPERATION_PROGRESS ||
		    (kind == OPERATION_PLAN && (!cli->json || delegation_is_active())))
			print_line(cli, cli_progress_stream(cli), message);
	}
}

enum cli_exit cli_call_operation(struct cli *cli, const char *name, const struct cli_args *args,
				 json_t *input, json_t **ret_result)
{
	_cleanup_json_ json_t *request = make_request(cli, name, args, input);
	struct cli nonfatal = cli_copy_nonfatal(cli);
	char reason[PROGRAM_REASON_SIZE];
	struct varlink_client *probe;
	enum cli_exit code;
	int r;

	*ret_result = NULL;
	if (!request)
		cli_usage_error(cli, "the arguments must be UTF-8");
	/* This explains a daemon that is not running as every other command does. */
	probe = call_connect_agent(cli);
	if (!probe)
		return cli->failure;
	(void)varlink_client_free(probe);
	r = operation_client_start(&runner, request);
	if (r < 0)
		return cli_report_error(cli, CLI_FAILED, "NoTool",
					"cannot run " OPERATION_PROGRAM ": %s",
					program_strerror(r, reason));
	handle_signals(forward_signal);
	code = follow(&nonfatal, ret_result);
	operation_client_end(&runner);
	handle_signals(SIG_DFL);
	if (last_signal)
		(void)raise(last_signal);
	return *ret_result ? code : cli_exit_unless_keep_going(cli, code);
}

enum cli_exit cli_run_operation_with_input(struct cli *cli, const struct cli_args *args,
					   json_t *input)
{
	json_t *result;
	enum cli_exit code;

	call_redirect_to_member(cli, cli->err);
	code = cli_call_operation(cli, cli->command, args, input, &result);
	if (result && cli->json)
		return cli_print_json(cli, result) ?: code;
	json_decref(result);
	return code;
}

enum cli_exit cli_run_operation(struct cli *cli, const struct cli_args *args)
{
	return cli_run_operation_with_input(cli, args, NULL);
}
