/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_API_SCRIPT_H
#define HF_AGENT_DAEMON_API_SCRIPT_H

/*
 * `holdfast script run` runs a program from the script directory for a client, which specifies it
 * by name and never by path. The checks that access the disk (the script must be a regular file
 * that is owned by root and writable only by root) are done in a child process, `holdfastd
 * --script`. That process executes holdfast-once, which performs the checks and then executes the
 * script.
 */

#include "agent/daemon/api/methods.h"
#include "include/ipc/admin.h"

#define SCRIPT_TIMEOUT_S     180 /* default timeout */
#define SCRIPT_TIMEOUT_MAX_S 86400

/* Handles the API method ScriptRun. */
void method_script_run(struct varlink_call *call, json_t *parameters, void *userdata);
/*
 * Detaches a call whose client has disconnected; the script keeps running. Returns true if the call
 * belonged to a script.
 */
bool script_drop_call(struct api *api, const struct varlink_call *call);

const char *script_error_to_string(int code); /* NULL if `code` is not an enum script_error */

#endif
