/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Helpers for all commands: exiting, error messages, JSON output and option values. */
#include "cli/cli.h"
#include "cli/text.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#ifdef HF_COVERAGE
#include <gcov.h>
#endif

/* ---- Exiting ---- */

void cli_flush_and_exit(struct cli *cli, enum cli_exit code)
{
	if (fflush(cli->out) != 0 || ferror(cli->out)) {
		fprintf(cli->err, "holdfast: cannot write: %s\n", strerror(errno));
		code = code == CLI_OK ? CLI_FAILED : code;
	}
	(void)fflush(cli->err);
#ifdef HF_COVERAGE
	__gcov_dump();
#endif
	_exit((int)code);
}

static bool compat_exit_codes;

void cli_use_compat_exit_codes(void)
{
	compat_exit_codes = true;
}

enum cli_exit cli_exit_unless_keep_going(struct cli *cli, enum cli_exit code)
{
	bool shifted = compat_exit_codes && (code == CLI_DOWN || code == CLI_NO_AGENT);

	if (!cli->keep_going)
		cli_flush_and_exit(cli, (enum cli_exit)(code + shifted));
	return cli->failure = code;
}

struct cli cli_copy_nonfatal(const struct cli *cli)
{
	struct cli nonfatal = *cli;

	nonfatal.keep_going = true;
	return nonfatal;
}

struct cli cli_copy_quiet(const struct cli *cli)
{
	static FILE *nowhere;
	struct cli quiet = cli_copy_nonfatal(cli);

	if (!nowhere)
		nowhere = fopen("/dev/null", "we");
	quiet.err = nowhere ? nowhere : cli->err;
	quiet.json = false;
	return quiet;
}

/* ---- JSON output and error messages ---- */

static bool write_json(const struct cli *cli, json_t *object)
{
	size_t flags = JSON_ENSURE_ASCII | (cli->json_lines ? JSON_COMPACT : JSON_INDENT(2));
	json_t *all = json_pack("{s:i}", "schema", 1);
	bool written =
		json_object_update_new(all, object) == 0 && json_dumpf(all, cli->out, flags) == 0;

	fputc('\n', cli->out);
	json_decref(all);
	return written;
}

enum cli_exit cli_print_json(struct cli *cli, json_t *object)
{
	return write_json(cli, object) ? CLI_OK : cli_exit_unless_keep_going(cli, CLI_FAILED);
}

/* Escapes a message for the terminal. Text from a user or the agent may not even be valid UTF-8. */
static char *escape_message(const char *message)
{
	char *text = NULL;
	size_t n = 0;
	FILE *f = open_memstream(&text, &n);

	if (!f)
		return NULL;
	text_put_escaped(f, message);
	return fclose(f) == 0 ? text : NULL;
}

/* Adds the question after the first sentence of the message. */
static void insert_suggestion(char **message, const char *name)
{
	const char *end = strstr(*message, ". ") ?: strchr(*message, '\0');
	char *longer;

	if (asprintf(&longer, "%.*s. Did you mean '%s'?%s", (int)(end - *message), *message, name,
		     *end ? end + 1 : "") < 0)
		return;
	free(*message);
	*message = longer;
}

static void __attribute__((format(printf, 3, 0)))
print_error_message(const struct cli *cli, const char *error_id, const char *format, va_list args)
{
	_cleanup_free_ char *message = NULL, *text = NULL;

	if (vasprintf(&message, format, args) < 0)
		message = NULL;
	if (message && cli->meant_name && strncmp(error_id, "NoSuch", strlen("NoSuch")) == 0)
		insert_suggestion(&message, cli->meant_name);
	text = escape_message(message ? message : "out of memory");
	fprintf(cli->err, "holdfast: %s\n", text ? text : "out of memory");
	if (cli->json && text)
		(void)write_json(cli, json_pack("{s:{s:s, s:s}}", "error", "name", error_id,
						"message", text));
}

enum cli_exit cli_report_error(struct cli *cli, enum cli_exit code, const char *error_id,
			       const char *format, ...)
{
	va_list args;

	va_start(args, format);
	print_error_message(cli, error_id, format, args);
	va_end(args);
	return cli_exit_unless_keep_going(cli, code);
}

void cli_fail_exit(struct cli *cli, enum cli_exit code, const char *error_id, const char *format,
		   ...)
{
	va_list args;

	va_start(args, format);
	print_error_message(cli, error_id, format, args);
	va_end(args);
	cli_flush_and_exit(cli, code);
}

void cli_usage_error(struct cli *cli, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	print_error_message(cli, "Usage", format, args);
	va_end(args);
	fprintf(cli->err, "Try 'holdfast%s%s --help'.\n", *cli->command ? " " : "", cli->command);
	cli_flush_and_exit(cli, CLI_USAGE);
}

/* ---- Running a command in a child process ---- */

/*
 * Waits for the child and forwards the `blocked` signals to it. Signals from the terminal are not
 * forwarded, because the child receives them directly. Returns the last signal received, or 0.
 */
static int wait_for_child(pid_t pid, const sigset_t *blocked, int *ret_status)
{
	siginfo_t info;
	int last = 0;

	while (waitpid(pid, ret_status, WNOHANG) == 0) {
		if (sigwaitinfo(blocked, &info) < 0 || info.si_signo == SIGCHLD)
			continue;
		last = info.si_signo;
		if (info.si_code != SI_KERNEL)
			(void)kill(pid, last);
	}
	return last;
}

enum cli_exit cli_run_function_in_child(struct cli *cli, cli_function *run,
					const struct cli_args *args, bool return_on_failure)
{
	static const int signals[] = {SIGCHLD, SIGINT, SIGTERM, SIGHUP};
	pid_t parent = getpid(), pid;
	sigset_t blocked, old;
	/* Default to failure, in case waitpid() does not set `status`. */
	int status = W_EXITCODE(CLI_FAILED, 0), last;

	(void)fflush(NULL);
	/* If SIGCHLD is ignored, the kernel discards the child's exit status. */
	(void)signal(SIGCHLD, SIG_DFL);
	(void)sigemptyset(&blocked);
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		(void)sigaddset(&blocked, signals[i]);
	(void)sigprocmask(SIG_BLOCK, &blocked, &old);
	pid = fork();
	if (pid == 0) {
		(void)sigprocmask(SIG_SETMASK, &old, NULL);
		if (prctl(PR_SET_PDEATHSIG, SIGTERM) < 0 || getppid() != parent)
			_exit(CLI_FAILED);
		cli_flush_and_exit(cli, run(cli, args));
	}
	if (pid < 0)
		fprintf(cli->err, "holdfast: cannot start a process: %s\n", strerror(errno));
	last = pid < 0 ? 0 : wait_for_child(pid, &blocked, &status);
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	if (WIFSIGNALED(status))
		(void)raise(WTERMSIG(status));
	else if (last && (!return_on_failure || WEXITSTATUS(status) == CLI_OK))
		(void)raise(last);
	return pid > 0 && WIFEXITED(status) ? (enum cli_exit)WEXITSTATUS(status) : CLI_FAILED;
}

FILE *cli_capture_open(void)
{
	return fdopen(memfd_create("holdfast-output", MFD_CLOEXEC), "w");
}

char *cli_capture_finish(FILE *f)
{
	off_t size = fflush(f) == 0 ? lseek(fileno(f), 0, SEEK_END) : -1;
	char *text = NULL;
	size_t n;

	if (size < 0 || lseek(fileno(f), 0, SEEK_SET) < 0 ||
	    file_read_all(fileno(f), (size_t)size, &text, &n) < 0)
		text = NULL;
	(void)fclose(f);
	return text;
}

/* ---- Option values ---- */

const char *cli_option_value(const struct cli_args *args, const char *name)
{
	for (size_t i = 0; args->options && args->options[i].name; i++)
		if (strcmp(args->options[i].name, name) == 0)
			return args->value[i];
	assert(false); /* The caller asked for an option that this command does not define. */
	return NULL;
}

uint64_t cli_option_number(struct cli *cli, const struct cli_args *args, const char *name)
{
	const char *text = cli_option_value(args, name);
	uint64_t value = 0;

	if (text && parse_u64(text, 0, INT64_MAX, &value) < 0)
		cli_usage_error(cli, "--%s: '%s' is not a number", name, text);
	return value;
}

static void refuse_ambiguous_duration(struct cli *cli, const char *name, const char *text)
{
	if (parse_explain_ambiguity(text))
		cli_usage_error(cli, "--%s: '%s': %s", name, text, parse_explain_ambiguity(text));
}

uint64_t cli_option_duration_us(struct cli *cli, const struct cli_args *args, const char *name,
				uint64_t default_us)
{
	const char *text = cli_option_value(args, name);
	char with_unit[64];
	uint64_t us;

	if (!text)
		return default_us;
	refuse_ambiguous_duration(cli, name, text);
	snprintf(with_unit, sizeof(with_unit), "%s%s", text,
		 text[strspn(text, "0123456789. ")] ? "" : "s");
	if (parse_duration_us(with_unit, &us) < 0)
		cli_usage_error(cli, "--%s: '%s' is not a duration, such as 30s, 500ms or 2m", name,
				text);
	if (us == 0)
		cli_usage_error(cli, "--%s: the duration must be longer than 0", name);
	return us;
}

int64_t cli_option_wall_us(struct cli *cli, const struct cli_args *args, const char *name,
			   const char *hint)
{
	static const char *const formats[] = {"%F %T", "%FT%T", "%F %R", "%F",
					      "%T",    "%R",	"today", "yesterday"};
	const char *text = cli_option_value(args, name);
	uint64_t now_us = clock_wall_us(), us;
	time_t now = (time_t)(now_us / USEC_PER_SEC);
	struct tm tm;

	if (!text)
		return 0;
	refuse_ambiguous_duration(cli, name, text + (*text == '-'));
	if (parse_duration_us(text + (*text == '-'), &us) >= 0)
		return us < now_us ? (int64_t)(now_us - us) : 1;
	for (size_t i = 0; i < sizeof formats / sizeof *formats && localtime_r(&now, &tm); i++) {
		const char *end;

		tm.tm_hour = tm.tm_min = tm.tm_sec = 0;
		tm.tm_isdst = -1;
		tm.tm_mday -= strcmp(text, "yesterday") == 0;
		end = strptime(text, formats[i], &tm);
		if (end && !*end)
			return mktime(&tm) * (int64_t)USEC_PER_SEC;
	}
	cli_usage_error(cli,
			"--%s: '%s' is not a duration (30m, 1h, 2d) or a time (14:30, 2026-01-31 "
			"14:30)%s",
			name, text, hint);
}
