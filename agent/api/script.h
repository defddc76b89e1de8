/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_SCRIPT_H
#define HF_AGENT_API_SCRIPT_H

/*
 * `holdfast script run` runs a program from the script directory for a client, which specifies it
 * by name and never by path. The checks that access the disk (the script must be a regular file
 * that is owned by root and writable only by root) are done in a child process, `holdfastd
 * --script`. That process executes holdfast-once, which performs the checks and then executes the
 * script.
 */

#include "agent/api/methods.h"

#include <string.h>

#define SCRIPT_TIMEOUT_S     180 /* default timeout */
#define SCRIPT_TIMEOUT_MAX_S 86400

/* Exit codes of `holdfastd --script` that mean that the script was not run. */
enum script_error {
	SCRIPT_ERROR_MISSING = 200, /* no such file in the directory */
	SCRIPT_ERROR_UNSAFE, /* the script is not a regular file owned and writable only by root */
	SCRIPT_ERROR_LOG,    /* the log file cannot be opened */
	SCRIPT_ERROR_EXEC,   /* the script cannot be executed */
	SCRIPT_ERROR_DIRECTORY, /* users other than root can modify the directory */
};

/* Handles the API method ScriptRun. */
void method_script_run(struct varlink_call *call, json_t *parameters, void *userdata);
/*
 * Detaches a call whose client has disconnected; the script keeps running. Returns true if the call
 * belonged to a script.
 */
bool script_drop_call(struct api *api, const struct varlink_call *call);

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

const char *script_error_to_string(int code); /* NULL if `code` is not an enum script_error */

/*
 * script_main() implements `holdfastd --script DIRECTORY NAME [USER LOG]`; argv[0] is "--script".
 * It returns only on failure. The log is opened with the privileges of USER, so that an
 * unprivileged client cannot write to root's files.
 */
#define SCRIPT_LOG_ROOT	  "root"
#define SCRIPT_LOG_NOBODY "nobody"
int script_main(int argc, char **argv);

#endif
