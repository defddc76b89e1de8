/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_LOGIN_H
#define HF_LIB_UTIL_LOGIN_H

/* Finds the login name of the person behind a process, for the audit trail (docs/monitoring.md). */

#include <sys/types.h>

#define LOGIN_SIZE 48
/* The longest time for which the name service may delay a command. */
#define LOGIN_TIMEOUT_MS 1000

/* Returns the account that is responsible for process `pid` of user `uid`. Does not block. */
uid_t login_find_uid(pid_t pid, uid_t uid);

/* Writes the name of an account to `fd`, and returns an exit status. Can block indefinitely. */
int login_write_name(uid_t uid, int fd);
/* Reads what login_write_name() has written. Stores "user UID" if that fails or `fd` is -1. */
void login_read_name(uid_t uid, int fd, char ret[static LOGIN_SIZE]);
/* Does both with a child process, and blocks for up to LOGIN_TIMEOUT_MS. */
void login_look_up_name(uid_t uid, char ret[static LOGIN_SIZE]);

#endif
