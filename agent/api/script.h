/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_SCRIPT_H
#define HF_AGENT_API_SCRIPT_H

/*
 * `holdfast script run`: programs of the script directory, run by order of a client and never by
 * path. What must be looked at on a disk (is it a regular file of root that nobody else may write)
 * is looked at by the new process, `holdfastd --script`, which becomes holdfast-once for that, and
 * then the script.
 */

#include "agent/api/api.h"

#include <string.h>

#define SCRIPT_TIMEOUT_S     180 /* if the client names none */
#define SCRIPT_TIMEOUT_MAX_S 86400

/* Exit codes of `holdfastd --script` itself: the script was not run. */
enum script_error {
	SCRIPT_ERROR_MISSING = 200, /* no such file in the directory */
	SCRIPT_ERROR_UNSAFE,	      /* not a regular file of root that only root may write */
	SCRIPT_ERROR_LOG,	      /* the log file cannot be opened */
	SCRIPT_ERROR_EXEC,	      /* it cannot be executed */
	SCRIPT_ERROR_DIRECTORY,	      /* others than root can change what is in the directory */
};

/* The method ScriptRun. */
void method_script_run(struct varlink_call *call, json_t *parameters, void *userdata);
/* The client has gone: the script goes on. True if `call` was one of these. */
bool script_drop_call(struct api *api, const struct varlink_call *call);

/* A plain file name: letters, digits, '.', '_' and '-', and no '.' in front. */
static inline bool script_name_valid(const char *name)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_-.";
	size_t n = strlen(name);

	return n > 0 && n <= SCRIPT_NAME_MAX && name[0] != '.' && strspn(name, allowed) == n;
}

const char *script_error_to_string(int code); /* NULL: it is none */

/*
 * `holdfastd --script DIRECTORY NAME [RIGHTS LOG]`; argv[0] is "--script". Returns only if it
 * fails. RIGHTS: with whose the log is opened. Whoever is not root reaches no file of root's.
 */
#define SCRIPT_LOG_ROOT	  "root"
#define SCRIPT_LOG_NOBODY "nobody"
int script_main(int argc, char **argv);

#endif
