/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_FS_HOLDERS_H
#define HF_DISK_FS_HOLDERS_H

/* The users of a file system that no signal can end: systemd and the kernel (E13). */

#include "include/proc.h"

#define HOLDER_TEXT_SIZE 48

/*
 * Stops the socket units that listen on the file system. Stores the name of one of them in `ret`,
 * which stays unchanged if none was stopped.
 */
void holders_stop_socket_units(const struct proc_users *users, char ret[static HOLDER_TEXT_SIZE]);
/* Names what still uses the file system after its processes have been ended. Returns `ret`. */
const char *holders_describe(const struct proc_users *users, char ret[static HOLDER_TEXT_SIZE]);

#endif
