/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_WORKER_WORKER_H
#define HF_AGENT_HELPERS_WORKER_WORKER_H

/* The jobs of holdfast-work (include/ipc/worker.h). They may block. */

#include "include/ipc/etcd.h"
#include "include/ipc/worker.h"

#include <stdio.h>

/*
 * Entry point of a file job in the worker process. `argv` holds the program name, the job name and
 * the job's arguments. Returns the exit code.
 */
int file_jobs_main(int argc, char **argv);

/* Implements the job "missing": checks each line of `request`, and prints the reply. */
void prereq_scan_run(const char *request, FILE *reply);

/* Implements the job "disks". */
void system_disk_read_all(const char *state_directory,
			  struct system_disk_reading ret[static SYSTEM_DISK_ROLE_COUNT_]);

/* Implements the job "machine". */
void machine_read_all(const char *root, const char *state_directory, struct machine_reading *ret);

/* Implements the job "fill". Modifies `request`. */
void fill_read_all(char *request, FILE *reply);

/* Returns whether etcd answers a read-only request, and otherwise sets `errmsg`. */
bool etcd_is_reachable(const struct config *config, char errmsg[static ETCD_TEXT_SIZE]);

#endif
