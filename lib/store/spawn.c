/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Starts the store's child process. */
#include "lib/store/internal.h"

#include "include/proc.h"

static void store_child_entry(int fd, void *userdata)
{
	struct store_child child = *(const struct store_child *)userdata;

	child.socket = fd;
	store_child_main_loop(&child);
}

/*
 * Forks the store process. This function has a file of its own so that tests can replace it at link
 * time and run the store inside the test process.
 */
pid_t store_spawn_child(const struct store_child *child, int *ret_fd)
{
	return proc_fork_helper(
		&(struct proc_child){.name = "holdfast-store",
				     .run = store_child_entry,
				     .userdata = (void *)(uintptr_t)child,
				     .keep_fds = {child->lock_fd, child->directory_fd},
				     .ignore_signals = true},
		ret_fd);
}
