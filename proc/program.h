/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_PROC_PROGRAM_H
#define HF_PROC_PROGRAM_H

/* The new process of a program, from fork to exec. */

#include "include/proc.h"

#define PROGRAM_ERRMSG_SIZE 96 /* at most so much is written to `failure_fd` */

/* Becomes the program, with `fds` as standard input (-1: nothing to read), output and error. Why it
 * cannot goes to `failure_fd` as a text, and the process ends. `parent`: who forked it. */
_Noreturn void program_exec(const struct proc_program *program, pid_t parent, const int fds[3],
			      int failure_fd);

/* Kills a program, or signals it otherwise, with its group. */
int program_signal_group(pid_t pid, int number);
/* A process that has ended, and is still a zombie: what became of the program. */
void program_decode_exit(const siginfo_t *si, int failure_fd, struct proc_result *ret);

#endif
