/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_PROC_HIDDEN_FILES_H
#define HF_LIB_PROC_HIDDEN_FILES_H

/*
 * Finds the files with which a process keeps a mount busy, although no link in /proc/PID leads to
 * them. Each function returns an O_PATH descriptor, or a negative number if there is no such file.
 * Close it before the unmount.
 */

#include <sys/types.h>

/* Opens the file to which the process's descriptor `fd` is bound, if it is a Unix socket. */
int proc_open_socket_file(pid_t pid, int fd);
/*
 * Opens the file for which the thread waits in open(2), such as a FIFO without a peer, or its
 * directory if the name has been removed. This needs Linux 5.12.
 */
int proc_open_awaited_file(pid_t tid);

#endif
