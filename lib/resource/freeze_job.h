/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_FREEZE_JOB_H
#define HF_LIB_RESOURCE_FREEZE_JOB_H

/*
 * The jobs that freeze a parked instance and end that state (docs/design/parking.md, L44). They may
 * block, and do not run in holdfastd. lib/resource/freezer.c starts them.
 *
 * The arguments are UNIT ("" for a resource that runs programs), RUN_DIRECTORY, RESOURCE and
 * SUPERVISOR, the name of a program that keeps running, or "". A job exits with 0, or prints a
 * reason as footprint_main() does and exits with 1. An instance without a cgroup is no error.
 */

/* Freezes the instance and whatever joins it later. Returns only if that fails. */
int freeze_job_hold(int argc, char **argv);
/* Lets the instance continue. */
int freeze_job_thaw(int argc, char **argv);
/* Shuts down the Unix sockets on which the instance serves clients, and then thaws it. */
int freeze_job_seal(int argc, char **argv);
/* Kills the instance without letting it run again, and keeps systemd from restarting it. */
int freeze_job_kill(int argc, char **argv);

#endif
