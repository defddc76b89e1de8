/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_RUN_H
#define HF_FENCE_AGENTS_RUN_H

/* Other programs, with a deadline, and the deadline of this program. */

#include "include/proc.h"

/* Runs it and waits for it. It ends with this program, too. */
void fence_run_program(const struct proc_program *program, struct proc_output *output,
	       struct proc_result *ret);

/*
 * The wall deadline: after `us` this program says so in one sentence and exits with FAILED,
 * whatever a library is doing, and takes the program it runs with it.
 */
void fence_deadline_arm(const char *program, uint64_t us);
/* Goes on after that time, whatever signal comes. */
void fence_sleep_us(uint64_t us);
/* What is left until `until`, but at most `us`; a session gets 50 ms in any case. */
uint64_t fence_remaining_us(ha_time until, uint64_t us);
/* The off that was asked for is confirmed: from now on the deadline is no failure. */
void fence_deadline_set_confirmed(void);

#endif
