/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_UNIT_JOBS_H
#define HF_LIB_RESOURCE_UNIT_JOBS_H

/*
 * Jobs that follow a systemd unit while it stops or is upgraded (G97, G98). They block, so they run
 * as proc_program.entry. argv[0] is the unit's name, and the exit status is an enum unit_job_exit.
 */

#include "lib/util/distribution.h"

/* The package manager locks this file while it runs. Only root can take that lock. */
#define PACKAGE_LOCK \
	(distribution_is_rhel() ? "/var/lib/rpm/.rpm.lock" : "/var/lib/dpkg/lock-frontend")

enum unit_job_exit {
	UNIT_JOB_NOTHING = 1, /* The job does not apply, or has failed. */
	UNIT_JOB_KILLED_COMMAND,
	UNIT_JOB_KILLED_SERVICE,
	UNIT_JOB_RUNS_AGAIN,
	UNIT_JOB_NEEDS_START,
	UNIT_JOB_STOP_REQUESTED,
	UNIT_JOB_LOST_DEPENDENCY,
};

/* Kills the stop command of a unit that is idle for 1 s. systemd then sends the stop signal. */
int unit_job_stop_blocked(int argc, char **argv);
/* Kills all processes of a unit that is idle for 5 s while it stops. */
int unit_job_stop_hung(int argc, char **argv);
/* Waits until the unit runs again, or until the upgrade that has stopped it is complete. */
int unit_job_await_upgrade(int argc, char **argv);
/* The same for a unit that has ended by itself. Only an upgrade of its own package is awaited. */
int unit_job_await_own_upgrade(int argc, char **argv);
/* Finds out whether a command or the end of another unit has caused the unit's stop job (G98a). */
int unit_job_judge_stop(int argc, char **argv);
/* Waits until systemd begins to start the unit again. */
int unit_job_await_start(int argc, char **argv);
/* Whether PACKAGE_LOCK, open as `fd`, is locked. False if `fd` is negative. Never blocks. */
bool unit_package_manager_runs(int fd);

#endif
