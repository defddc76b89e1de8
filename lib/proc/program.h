/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_PROC_PROGRAM_H
#define HF_LIB_PROC_PROGRAM_H

/* Setup of a program's process between fork() and execve(), and decoding of its exit. */

#include "include/proc.h"

/* The maximum length of the error message that program_exec() writes to `failure_fd`. */
#define PROGRAM_ERRMSG_SIZE 96

/* Adds the arguments and parameters to program->redactor. program_exec() adds the secret files. */
void program_record_private_values(const struct proc_program *program);

/*
 * Executes the program with `fds` as standard input (-1 for /dev/null), output and error. On
 * failure, writes a message to `failure_fd` and exits. `parent` is the process that forked the
 * caller.
 */
_Noreturn void program_exec(const struct proc_program *program, pid_t parent, const int fds[3],
			    int failure_fd);

/* Sends a signal to a program and its process group. */
int program_signal_group(pid_t pid, int number);
/* Builds the result of a program from the siginfo of its exit and any message in `failure_fd`. */
void program_decode_exit(const siginfo_t *si, int failure_fd, struct proc_result *ret);

#endif
