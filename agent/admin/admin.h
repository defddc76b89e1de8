/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_ADMIN_ADMIN_H
#define HF_AGENT_ADMIN_ADMIN_H

/*
 * One-shot tasks that a running daemon does not need are in a separate program, which a holdfastd
 * process executes (docs/decisions/024-once.md):
 *
 *   holdfast-once --hand-over ABI_HASH CONFIG_FILE
 *   holdfast-once --reset-state ABI_HASH CONFIG_FILE <epoch> <incarnation> <lease>
 *   holdfast-once --script ...        see agent/api/script.h
 *   holdfast-once --fence ... test    see include/fence.h
 *   holdfast-once --check NAME        reads a text, prints config_report_to_lines()
 *   holdfast-once --check-restart CONFIG_FILE RUN_DIRECTORY
 *
 * ABI_HASH is hot_restart_abi_hash() of the calling holdfastd, on whose behalf the program decides
 * whether a hot restart is possible. After an upgrade, the old daemon may run a newer
 * holdfast-once, so the arguments of the other options must never change.
 */

#include "include/config.h"

#include <inttypes.h>

#define ADMIN_PROGRAM	"holdfast-once"
#define ABI_HASH_FORMAT "%016" PRIx64
#define ABI_HASH_SIZE	17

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

#endif
