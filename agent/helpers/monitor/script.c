/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The script monitor runs a program and evaluates its exit code. A limited number of its output
 * lines is logged, and the last line is the reason for a failure. The checks of resources run their
 * programs in the same way.
 */
#include "agent/helpers/monitor/worker.h"

#include "agent/helpers/monitor/parse.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#define PATH_VARIABLE "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/*
 * Maximum number of output lines that are logged for one run of a program. Further lines are not
 * logged, but the last line still serves as the failure reason.
 */
#define LINES_OF_RUN 10

struct program_run {
	struct line_buffer lines;
	const char *mark;
	char reason[REDACT_LINE_SIZE];
	unsigned int n_lines; /* output lines so far */
};

static volatile sig_atomic_t terminated;

/*
 * Handles SIGTERM, which the whole process group receives. This process does not exit yet, but
 * waits while the program cleans up.
 */
static void on_sigterm(int)
{
	terminated = 1;
}

static void process_output_line(struct program_run *run)
{
	size_t n = strlen(run->mark);

	if (strncmp(run->lines.last, run->mark, n) == 0)
		(void)snprintf(run->reason, sizeof run->reason, "%s", run->lines.last + n);
	if (run->n_lines++ < LINES_OF_RUN)
		job_log_line(run->lines.last);
}

static void on_program_output(const char *data, size_t n, void *userdata)
{
	struct program_run *run = userdata;

	for (size_t at = 0; at < n;) {
		bool line;

		at += line_buffer_feed(&run->lines, data + at, n - at, &line);
		if (line)
			process_output_line(run);
	}
}

/*
 * Reaps the processes that the program has left behind. Returns true if some are still running;
 * this process must then exit, so that the leftover processes are killed too.
 */
static bool reap_and_check_orphans(void)
{
	siginfo_t si;

	for (;;) {
		si.si_pid = 0;
		if (waitid(P_ALL, 0, &si, WEXITED | WNOHANG) < 0)
			return errno != ECHILD;
		if (si.si_pid == 0)
			return true;
	}
}

void job_run_program(struct proc_program *program, const char *mark, struct proc_result *ret,
		     char ret_reason[static EVENT_TEXT_SIZE], void *userdata)
{
	struct program_run run = {.mark = mark};
	struct job_result *result = userdata;

	program->dies_with_parent = program->shares_process_group = true;
	program->redactor = program->redact_reason ? redactor_new() : NULL;
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	(void)sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_sigterm}, NULL);
	*ret = proc_run_and_wait(
		program, &(struct proc_output){.on_data = on_program_output, .userdata = &run});
	if (line_buffer_flush(&run.lines))
		process_output_line(&run);
	if (program->redact_reason)
		redactor_filter_line(program->redactor, run.reason, ret_reason, EVENT_TEXT_SIZE);
	else
		(void)snprintf(ret_reason, EVENT_TEXT_SIZE, "%.*s", EVENT_TEXT_SIZE - 1,
			       run.reason);
	redactor_freep(&program->redactor);
	if (terminated)
		_exit(0);
	(void)signal(SIGTERM, SIG_DFL);
	result->omitted = run.n_lines > LINES_OF_RUN ? run.n_lines - LINES_OF_RUN : 0;
	result->must_exit = reap_and_check_orphans();
}

static void run_script_check(const struct monitor *m, struct job_result *ret)
{
	const struct monitor_config *config = m->config;
	const char *user = config->user ? config->user : "root";
	char path[] = PATH_VARIABLE, user_variable[80], logname[80], name[80];
	struct proc_program program = {.argv = config->command,
				       .env = (char *[]){path, user_variable, logname, name, NULL},
				       .user = config->user,
				       .redact_reason = true};
	char last[EVENT_TEXT_SIZE], text[EVENT_TEXT_SIZE];
	struct proc_result end;

	(void)snprintf(user_variable, sizeof user_variable, "USER=%s", user);
	(void)snprintf(logname, sizeof logname, "LOGNAME=%s", user);
	(void)snprintf(name, sizeof name, "HOLDFAST_MONITOR=%s", config->name);
	job_run_program(&program, "", &end, last, ret);
	if (proc_succeeded(&end))
		return;
	utf8_format(text, sizeof text, "%.22s: %s", end.text, last);
	job_failed(ret, "%s", last[0] ? text : end.text);
	if (end.outcome == PROC_NOT_RUN && access(config->command[0], X_OK) < 0)
		ret->outcome = MONITOR_IMPOSSIBLE;
}

static const struct check_job script_job = {.run = run_script_check,
					    .timeout_text = "not finished"};

const struct monitor_driver monitor_driver_script = {.job = &script_job};
