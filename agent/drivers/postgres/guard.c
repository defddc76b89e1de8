/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/guard.h"

#include "lib/util/log.h"
#include "lib/util/pidfd.h"

#include <poll.h>
#include <sys/prctl.h>

static pid_t postmaster;

static int run_guard(int, char **)
{
	struct pollfd exits[] = {{.fd = pidfd_open(postmaster, 0), .events = POLLIN},
				 {.fd = pidfd_open(getppid(), 0), .events = POLLIN}};

	/* Up to here this process dies with the supervisor, so neither PID can be stale. */
	if (exits[0].fd < 0 || exits[1].fd < 0 || prctl(PR_SET_PDEATHSIG, 0) < 0 ||
	    poll(exits, 2, -1) < 0)
		return EXIT_FAILURE;
	if (poll(exits, 1, SERVER_QUIT_US / USEC_PER_MSEC) == 0) {
		proc_kill_descendants(postmaster);
		log_notice("killed the processes that delayed the exit of PostgreSQL (PID %d) "
			   "after the death of its supervisor",
			   (int)postmaster);
	}
	return EXIT_SUCCESS;
}

void pg_guard_start(struct proc_watch *guard, const struct pg_server *server)
{
	char *argv[] = {(char *)POSTGRES_PROGRAM, NULL};

	if (guard->pid > 0)
		return;
	postmaster = server->process.pid;
	proc_watch_start(guard,
			 &(struct proc_program){.name = "pg-guard",
						.argv = argv,
						.entry = run_guard,
						.dies_with_parent = true},
			 NULL);
}

void pg_guard_stop(struct proc_watch *guard)
{
	proc_watch_kill(guard);
	proc_watch_wait(guard);
}
