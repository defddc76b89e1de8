/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_ADMIN_ADMIN_H
#define HF_AGENT_HELPERS_ADMIN_ADMIN_H

/* The tasks of holdfast-once. include/ipc/admin.h describes its command line. */

#include "include/config.h"
#include "include/ipc/admin.h"

/*
 * Replaces the running daemon with this build by a hot restart, while the groups keep running.
 * `config` was loaded from `path`, which the new daemon will read. Returns 0 or -errno.
 */
int hot_restart_running_daemon(const struct config *config, const char *path);

struct daemon_identity;
/*
 * Returns whether a daemon would start with `config`, which was loaded from `path`, and be accepted
 * in place of the `running` one (P10). If not, logs the reason as an error.
 */
bool successor_can_start(const struct config *config, const char *path,
			 const struct daemon_identity *running);
/* Implements --check-restart: prints the problem, and returns the exit code. */
int successor_print_problem(const char *path, const char *run_directory);

/* Implements --script; argv[0] is "--script". Returns an enum script_error, and only on failure. */
int script_main(int argc, char **argv);

#endif
