/* SPDX-License-Identifier: GPL-3.0-or-later */
/* script: a program that says by its exit code whether all is well. What it prints goes to the log,
 * so many lines at most; the last one is the reason of a failure. Resources are asked likewise. */
#include "monitor/worker.h"

#include "monitor/parse.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#define PATH_VARIABLE "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* Lines of one run that are handed on; of the others only the last one counts. */
#define LINES_OF_RUN 10

struct run {
	struct lines lines;
	const char *mark;
	char *reason;
	unsigned int said; /* lines */
};

static volatile sig_atomic_t terminated;

/* The whole group got the signal: the program may clean up, its parent waits for that. */
static void on_terminate(int)
{
	terminated = 1;
}

static void take_line(struct run *run)
{
	size_t n = strlen(run->mark);

	if (strncmp(run->lines.last, run->mark, n) == 0)
		(void)snprintf(run->reason, EVENT_TEXT_SIZE, "%.*s", EVENT_TEXT_SIZE - 1,
			       run->lines.last + n);
	if (run->said++ < LINES_OF_RUN)
		job_say_line(run->lines.last);
}

static void take_output(const char *data, size_t n, void *userdata)
{
	struct run *run = userdata;

	for (size_t at = 0; at < n;) {
		bool line;

		at += lines_feed(&run->lines, data + at, n - at, &line);
		if (line)
			take_line(run);
	}
}

/* Orphans of the program came to us. True: some go on, so this process has to go with them. */
static bool orphans_are_left(void)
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

void job_run_program(struct proc_program *program, const char *mark, struct proc_end *ret,
		     char ret_reason[static EVENT_TEXT_SIZE], void *userdata)
{
	struct run run = {.mark = mark, .reason = ret_reason};
	struct job_result *result = userdata;

	program->ends_with_us = program->in_our_group = true;
	ret_reason[0] = '\0';
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	(void)sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_terminate}, NULL);
	*ret = proc_complete(program, &(struct proc_output){.take = take_output, .userdata = &run});
	if (lines_end(&run.lines))
		take_line(&run);
	if (terminated)
		_exit(0);
	(void)signal(SIGTERM, SIG_DFL);
	result->omitted = run.said > LINES_OF_RUN ? run.said - LINES_OF_RUN : 0;
	result->spent = orphans_are_left();
}

static void run_script(const struct monitor *m, struct job_result *ret)
{
	const struct monitor_config *config = m->config;
	const char *user = config->user ? config->user : "root";
	char path[] = PATH_VARIABLE, user_variable[80], logname[80], name[80];
	struct proc_program program = {.argv = config->command,
				       .env = (char *[]){path, user_variable, logname, name, NULL},
				       .user = config->user};
	char last[EVENT_TEXT_SIZE];
	struct proc_end end;

	(void)snprintf(user_variable, sizeof user_variable, "USER=%s", user);
	(void)snprintf(logname, sizeof logname, "LOGNAME=%s", user);
	(void)snprintf(name, sizeof name, "HOLDFAST_MONITOR=%s", config->name);
	job_run_program(&program, "", &end, last, ret);
	if (proc_is_good(&end))
		return;
	if (last[0])
		job_failed(ret, "%.22s: %.70s", end.text, last);
	else
		job_failed(ret, "%s", end.text);
	if (end.how == PROC_NOT_RUN && access(config->command[0], X_OK) < 0)
		ret->outcome = MONITOR_IMPOSSIBLE;
}

static const struct job script_job = {.run = run_script, .waits_for = "not finished"};

const struct monitor_driver monitor_driver_script = {.job = &script_job};
