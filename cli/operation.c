/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "cli/operation.h"

#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/text.h"
#include "include/ipc/operation.h"
#include "include/status.h"
#include "lib/util/delegation.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

/* ---- interruption ---- */

static pid_t runner;
static volatile sig_atomic_t last_signal;

static void forward_signal(int number)
{
	last_signal = number;
	(void)kill(runner, SIGINT);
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

/* A session of its own keeps the terminal's signals from the runner. Returns its socket. */
static int start_runner(void)
{
	char path[PATH_MAX];
	int fds[2], r = program_find_executable(OPERATION_PROGRAM, path);

	if (r < 0)
		return r;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
		return -errno;
	(void)fflush(NULL);
	runner = fork();
	if (runner == 0) {
		(void)signal(SIGINT, SIG_DFL);
		if (setsid() >= 0 && prctl(PR_SET_PDEATHSIG, SIGINT) == 0 &&
		    dup2(fds[1], STDIN_FILENO) >= 0) {
			closefrom(3);
			(void)execl(path, OPERATION_PROGRAM, "run", (char *)NULL);
		}
		_exit(CLI_FAILED);
	}
	r = runner < 0 ? -errno : fds[0];
	(void)close(fds[1]);
	if (r < 0)
		(void)close(fds[0]);
	return r;
}

/* Returns NULL if a word is not UTF-8. */
static json_t *make_request(const struct cli *cli, const char *name, const struct cli_args *args,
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
	return r ? NULL
		 : json_pack("{s:s, s:s, s:s*, s:b, s:O, s:O, s:O*}", "operation", name, "socket",
			     cli->socket, "host", cli->host, "interactive", cli->interactive,
			     "arguments", arguments, "options", options, "input", owned);
}

static void send_message(FILE *stream, const json_t *message)
{
	_cleanup_free_ char *text = json_dumps(message, JSON_COMPACT);

	if (!text || file_write_all(fileno(stream), text, strlen(text)) < 0)
		(void)shutdown(fileno(stream), SHUT_WR);
}

/* ---- the replies ---- */

static void print_line(FILE *out, const json_t *message)
{
	text_printf(out, "%s\n", field_get_string(message, "text"));
	(void)fflush(out);
}

static enum cli_exit ask(struct cli *cli, FILE *stream, const json_t *message)
{
	_cleanup_json_ json_t *yes = json_pack("{s:b}", "yes", true);
	char option[64];
	enum cli_exit code;

	(void)snprintf(option, sizeof option, "--%s", field_get_string(message, "option"));
	handle_signals(SIG_DFL);
	code = confirm_prompt(cli, option, field_get_string(message, "text"));
	handle_signals(forward_signal);
	if (code == CLI_OK)
		send_message(stream, yes);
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

static enum cli_exit follow(struct cli *cli, FILE *stream, json_t **ret_result)
{
	for (;;) {
		_cleanup_json_ json_t *message = json_loadf(stream, JSON_DISABLE_EOF_CHECK, NULL);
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
		if (kind == OPERATION_QUESTION && ask(cli, stream, message) != CLI_OK)
			return cli->failure;
		if (kind == OPERATION_NOTICE)
			print_line(cli->err, message);
		/* With --json, the result has the plan. The web UI shows it as text too. */
		if (kind == OPERATION_PROGRESS ||
		    (kind == OPERATION_PLAN && (!cli->json || delegation_is_active())))
			print_line(cli_progress_stream(cli), message);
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
	FILE *stream;
	int fd;

	*ret_result = NULL;
	if (!request)
		cli_usage_error(cli, "the arguments must be UTF-8");
	/* This explains a daemon that is not running as every other command does. */
	probe = call_connect_agent(cli);
	if (!probe)
		return cli->failure;
	(void)varlink_client_free(probe);
	fd = start_runner();
	stream = fd < 0 ? NULL : fdopen(fd, "r");
	if (!stream)
		return cli_report_error(cli, CLI_FAILED, "NoTool",
					"cannot run " OPERATION_PROGRAM ": %s",
					program_strerror(fd < 0 ? fd : -errno, reason));
	(void)signal(SIGPIPE, SIG_IGN);
	handle_signals(forward_signal);
	send_message(stream, request);
	code = follow(&nonfatal, stream, ret_result);
	(void)fclose(stream);
	/* The nodes must be released before the user's next command. */
	(void)waitpid(runner, NULL, 0);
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
