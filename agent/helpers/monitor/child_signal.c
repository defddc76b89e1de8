/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Sends a signal to the process group of a child. */
#include "agent/helpers/monitor/worker.h"

#include <errno.h>
#include <signal.h>

int child_signal_group(pid_t pid, int number)
{
	/* Right after the fork, the child may not have created its process group yet. */
	if (kill(-pid, number) < 0 && kill(pid, number) < 0)
		return -errno;
	return 0;
}
