/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STARTUP_LOAD_FILES_H
#define HF_LIB_STARTUP_LOAD_FILES_H

/*
 * Loads the daemon's configuration and key files, and defines its exit codes. All errors are
 * logged.
 */

#include "include/config.h"
#include "include/hb.h"

/* Exit codes of the daemon. They are a stable interface (holdfastd(8)). */
enum agent_exit {
	AGENT_EXIT_OK = 0,
	AGENT_EXIT_FAILURE = 1,
	AGENT_EXIT_USAGE = 64,
	AGENT_EXIT_DAMAGED = 65, /* a file in the state directory is corrupt */
	AGENT_EXIT_NO_INPUT = 66,
	AGENT_EXIT_BUSY = 75, /* another daemon is running on this node */
	AGENT_EXIT_PERMISSION = 77,
	AGENT_EXIT_CONFIG = 78,
	AGENT_EXIT_HOT_RESTART = 79, /* planned; the next daemon resumes from the saved state */
	AGENT_EXIT_REEXEC = 256,     /* internal only: the daemon executes itself again */
};

/* Maps a -errno from agent_new(), agent_cleanup_fips() or the functions below to an exit code. */
int agent_exit_code(int error);

/*
 * Validates a configuration text by running holdfast-once and waiting for it. This replaces the
 * worker's "check" job during start-up, when there is no worker yet. `name` identifies the text in
 * messages. Returns 0, -EINVAL if `report` has errors, or -ENOEXEC if the text could not be
 * checked, which is logged.
 */
_must_check_ int worker_check_config_sync(const char *name, const char *text,
					  struct config_report *report);
/*
 * Validates a configuration like worker_check_config_sync(). If a killed daemon was running with
 * the same text, the text is known to be valid, and holdfast-once is not run. A missing or hung
 * holdfast-once thus cannot delay a hot restart and cause a failover.
 */
_must_check_ int agent_check_config(const char *path, const char *text,
				    struct config_report *report);
/*
 * Loads the configuration into *ret and its source text into *ret_text; the caller frees both.
 * Returns -EINVAL if it has errors, -ENOEXEC if it could not be validated, or another -errno. If
 * `check` is false, only individual values are validated, and the daemon must not run with the
 * result.
 */
_must_check_ int agent_load_config(const char *path, bool check, struct config **ret,
				   struct config_report *report, char **ret_text);
_must_check_ int agent_load_keys(const char *path, struct hb_keys *ret);

/* Saves the configuration in force for the next daemon. A failure is only logged. */
void agent_save_active_config(const char *run_directory, const char *text);
/*
 * Makes sure that the daemon starts with a configuration that can stop the resources which its
 * predecessor has left (G38). If the file at `path` has unapplied changes, frees and replaces
 * *config and *text. *config is NULL if the file has errors. Returns 0, or -errno if the daemon
 * must not start, in which case the reason has been logged.
 */
_must_check_ int agent_match_config_to_leftovers(const char *path, struct config **config,
						 char **text);

#endif
