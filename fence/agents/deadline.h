/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_DEADLINE_H
#define HF_FENCE_AGENTS_DEADLINE_H

/* The overall deadline of a fence agent, and running other programs within it. */

#include "include/proc.h"

/* Runs a program and waits for it. The program is killed if this process exits. */
void fence_run_program(const struct proc_program *program, struct proc_output *output,
		       struct proc_result *ret);

/*
 * Arms the overall deadline. After `us` microseconds, this process prints a message, kills any
 * program that it is running, and exits with FENCE_EXIT_FAILED, even if it is blocked in a library.
 */
void fence_deadline_arm(const char *program, uint64_t us);
/* Sleeps for the full time, even if signals arrive. */
void fence_sleep_us(uint64_t us);
/* Returns the time left until `until`, but at most `us`, and at least 50 ms. */
uint64_t fence_remaining_us(ha_time until, uint64_t us);
/*
 * Records that the node is confirmed to be off. Reaching the deadline is then no longer a failure.
 */
void fence_deadline_set_confirmed(void);

#endif
