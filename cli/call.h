/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_CALL_H
#define HF_CLI_CALL_H

/*
 * Calls from the CLI to the agent. These functions print an error message on failure and exit. If
 * `keep_going` is set (cli.h), they return NULL instead.
 */

#include "cli/cli.h"

#define CALL_TIMEOUT_US 5000000ULL /* Timeout for calls that the agent serves from memory. */

/*
 * For cluster-wide commands: if this node is not a member, directs further calls to a member and
 * prints a notice to `notice`. An error from the local agent is left for the next call to report.
 */
void call_select_member(struct cli *cli, FILE *notice);
struct varlink_client *call_connect_agent(struct cli *cli);
/* Reports a negative result of the Varlink client through cli_report_error(). */
enum cli_exit call_report_error(struct cli *cli, const struct varlink_client *client, int r);
/*
 * Makes one call on a new connection. `method` omits the interface name. Takes ownership of
 * `parameters`; the caller owns the reply.
 */
json_t *call_agent(struct cli *cli, const char *method, json_t *parameters, uint64_t timeout_us);
/* Queries the agent's state. A timeout is treated as if no agent were running. */
json_t *call_query_state(struct cli *cli, const char *method);
/* Prints the key from the reply and, on a terminal, the hint `next` about where to use it. */
enum cli_exit call_and_print_key(struct cli *cli, const char *method, json_t *parameters,
				 uint64_t timeout_us, const char *next);
/* Returns the Status object, which the caller owns. */
json_t *call_get_status(struct cli *cli);
/*
 * Returns the status for display, from the manager's status socket if possible, and otherwise from
 * the agent chosen by call_select_member(). If `notice` is NULL, the local node is queried even if
 * it is not a member.
 */
json_t *call_get_display_status(struct cli *cli, FILE *notice);

/* Pairing keys are never passed as arguments, because every local user can see command lines. */

#define KEY_SIZE 4096

/* Reads the first line of the file named by --key, or of standard input. */
void cli_read_pairing_key(struct cli *cli, const struct cli_args *args, char ret[KEY_SIZE]);
/*
 * Fails because a key was given on the command line and is now exposed. `option` names the safe
 * alternative.
 */
_Noreturn void cli_reject_key_argument(struct cli *cli, const char *option);

void call_cleanup_json(json_t **json);
void call_cleanup_client(struct varlink_client **client);
#define _cleanup_json_	 _cleanup_(call_cleanup_json)
#define _cleanup_client_ _cleanup_(call_cleanup_client)

#endif
