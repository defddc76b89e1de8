/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_PIDFD_H
#define HF_LIB_UTIL_PIDFD_H

/*
 * pidfd_open(2) and pidfd_send_signal(2). Include this header instead of <sys/pidfd.h>, because
 * glibc has these wrappers only since version 2.36, and RHEL 9 has version 2.34.
 */

#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#if __GLIBC_PREREQ(2, 36)
#include <sys/pidfd.h>
#else
static inline int pidfd_open(pid_t pid, unsigned int flags)
{
	return (int)syscall(SYS_pidfd_open, pid, flags);
}

static inline int pidfd_send_signal(int fd, int number, siginfo_t *info, unsigned int flags)
{
	return (int)syscall(SYS_pidfd_send_signal, fd, number, info, flags);
}
#endif

#endif
