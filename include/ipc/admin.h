/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_ADMIN_H
#define HF_IPC_ADMIN_H

/*
 * One-shot tasks that a running daemon does not need are in a separate program, which a holdfastd
 * process executes (docs/decisions/024-once.md):
 *
 *   holdfast-once --hand-over ABI_HASH CONFIG_FILE
 *   holdfast-once --reset-state ABI_HASH CONFIG_FILE <epoch> <incarnation> <lease>
 *   holdfast-once --script DIRECTORY NAME [USER LOG]
 *   holdfast-once --fence ... test    see include/fence.h
 *   holdfast-once --check NAME        reads a text, prints config_report_to_lines()
 *   holdfast-once --check-restart CONFIG_FILE RUN_DIRECTORY
 *
 * ABI_HASH is hot_restart_abi_hash() of the calling holdfastd, on whose behalf the program decides
 * whether a hot restart is possible. After an upgrade, the old daemon may run a newer
 * holdfast-once, so the arguments of the other options must never change.
 */

#include <inttypes.h>
#include <stdbool.h>
#include <string.h>

#define ADMIN_PROGRAM	"holdfast-once"
#define ABI_HASH_FORMAT "%016" PRIx64
#define ABI_HASH_SIZE	17

/* ---- --script ---- */

#define SCRIPT_NAME_MAX 64
/*
 * The values of USER. The log is opened with the privileges of USER, so that an unprivileged client
 * cannot write to root's files.
 */
#define SCRIPT_LOG_ROOT	  "root"
#define SCRIPT_LOG_NOBODY "nobody"

/* Exit codes of `holdfastd --script` that mean that the script was not run. */
enum script_error {
	SCRIPT_ERROR_MISSING = 200, /* no such file in the directory */
	SCRIPT_ERROR_UNSAFE, /* the script is not a regular file owned and writable only by root */
	SCRIPT_ERROR_LOG,    /* the log file cannot be opened */
	SCRIPT_ERROR_EXEC,   /* the script cannot be executed */
	SCRIPT_ERROR_DIRECTORY, /* users other than root can modify the directory */
};

/*
 * Returns whether `name` is a plain file name: letters, digits, '.', '_' and '-', without a leading
 * '.'.
 */
static inline bool script_name_valid(const char *name)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_-.";
	size_t n = strlen(name);

	return n > 0 && n <= SCRIPT_NAME_MAX && name[0] != '.' && strspn(name, allowed) == n;
}

#endif
