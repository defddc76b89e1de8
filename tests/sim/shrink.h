/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs schedules in child processes and reduces failing ones to a minimal test case. */
#ifndef HF_SIM_SHRINK_H
#define HF_SIM_SHRINK_H

#include "tests/sim/world.h"

#define RUN_LIMIT_S 100 /* CPU time limit per schedule; exceeding it indicates an endless loop */

struct run_outcome {
	bool violated;
	char text[512];
};

/* Arms a timer that kills this process with SIGPROF after RUN_LIMIT_S of CPU time. */
void shrink_arm_cpu_limit(void);
/*
 * Runs one schedule in a child process, so that a failed assertion is reported as an outcome too.
 */
void shrink_run_in_child(const struct schedule_options *options, struct run_outcome *ret);
/*
 * Removes faults from a failing schedule for as long as the run still violates the same invariant.
 * Updates both arguments.
 */
void shrink_failing_schedule(struct schedule_options *options, struct run_outcome *outcome);
/* Formats the command-line options that reproduce the run. Returns buf. */
char *shrink_format_options(const struct schedule_options *options, char *buf, size_t size);
/* Runs the schedule again and prints the last `lines` lines of its trace. */
void shrink_print_trace_tail(const struct schedule_options *options, size_t lines, bool datagrams);

#endif
