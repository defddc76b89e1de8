/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The overall deadline of a fence agent, and running other programs within it. */
#include "fence/agents/deadline.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define SESSION_MIN_US (50 * USEC_PER_MSEC)

/*
 * State for the signal handler; these are the only global variables of the drivers. `child` is the
 * process group to kill.
 */
static volatile pid_t child;
static volatile sig_atomic_t off_confirmed;
static char deadline_message[128];

/*
 * Kills the running program and exits, at the deadline or on a termination signal. It must be
 * async-signal-safe, because it can interrupt a library anywhere.
 */
static void on_fatal_signal(int signal)
{
	if (child > 0)
		(void)kill(-child, SIGKILL);
	if (signal == SIGALRM &&
	    write(STDERR_FILENO, deadline_message, strlen(deadline_message)) < 0)
		_exit(1);
	_exit(signal == SIGALRM && off_confirmed ? 0 : 1);
}

void fence_deadline_arm(const char *program, uint64_t us)
{
	struct sigaction sa = {.sa_handler = on_fatal_signal};
	struct itimerspec t = {
		.it_value = {.tv_sec = (time_t)(us / USEC_PER_SEC),
			     .tv_nsec = (long)(us % USEC_PER_SEC * 1000)},
	};
	timer_t timer;

	(void)snprintf(deadline_message, sizeof deadline_message, "%s: deadline of %g s reached\n",
		       program, (double)us / USEC_PER_SEC);
	(void)sigfillset(&sa.sa_mask);
	(void)sigaction(SIGALRM, &sa, NULL);
	(void)sigaction(SIGTERM, &sa, NULL);
	(void)sigaction(SIGINT, &sa, NULL);
	(void)sigaction(SIGHUP, &sa, NULL);
	(void)signal(SIGPIPE, SIG_IGN);
	if (timer_create(CLOCK_BOOTTIME, NULL, &timer) < 0 ||
	    timer_settime(timer, 0, &t, NULL) < 0) {
		(void)fputs("cannot create a timer to enforce the deadline\n", stderr);
		exit(1);
	}
}

void fence_sleep_us(uint64_t us)
{
	struct timespec t = {.tv_sec = (time_t)(us / USEC_PER_SEC),
			     .tv_nsec = (long)(us % USEC_PER_SEC * 1000)};

	while (clock_nanosleep(CLOCK_BOOTTIME, 0, &t, &t) == EINTR)
		;
}

uint64_t fence_remaining_us(ha_time until, uint64_t us)
{
	uint64_t left = ha_time_since(until, clock_boottime());

	left = left < us ? left : us;
	return left < SESSION_MIN_US ? SESSION_MIN_US : left;
}

void fence_deadline_set_confirmed(void)
{
	off_confirmed = 1;
}

void fence_run_program(const struct proc_program *program, struct proc_output *output,
		       struct proc_result *ret)
{
	struct proc_watch watch;

	proc_watch_start(&watch, program, output);
	child = watch.pid;
	proc_watch_wait(&watch);
	child = 0;
	*ret = watch.result;
}
