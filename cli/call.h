/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_CALL_H
#define HF_CLI_CALL_H

/*
 * Calls from the CLI to the agent. These functions print an error message on failure and exit. If
 * `keep_going` is set (cli.h), they return NULL instead.
 */

#include "cli/cli.h"

#define CALL_TIMEOUT_US 5000000ULL /* Timeout for calls that the agent answers from memory. */

/*
 * Directs all further calls to a current cluster member if the local node is not a member, and
 * prints a message about the redirection to `notice`. Cluster-wide commands call this first. If the
 * local agent returns an error, the next call reports that error.
 */
void call_redirect_to_member(struct cli *cli, FILE *notice);
struct varlink_client *call_connect_agent(struct cli *cli);
/*
 * Translates the error `r` (a negative errno from the Varlink client) into a message and an exit
 * code, and reports it through cli_report_error().
 */
enum cli_exit call_report_error(struct cli *cli, const struct varlink_client *client, int r);
/* Likewise for the Varlink error with this name and these parameters. */
enum cli_exit call_report_error_reply(struct cli *cli, const char *error, const json_t *p);
/*
 * Makes one call on a new connection. `method` omits the interface name. Takes ownership of
 * `parameters`; the caller owns the reply.
 */
json_t *call_agent(struct cli *cli, const char *method, json_t *parameters, uint64_t timeout_us);
/*
 * Calls a read-only method of the agent that takes no parameters, and returns the reply. A timeout
 * gives the same exit code as an agent that is not running.
 */
json_t *call_read_only_method(struct cli *cli, const char *method);
/*
 * Calls `method` and prints the pairing key from its reply. On a terminal, also prints the hint
 * `next`, which says where to use the key.
 */
enum cli_exit call_and_print_pairing_key(struct cli *cli, const char *method, json_t *parameters,
					 uint64_t timeout_us, const char *next);
/* Returns the Status object, which the caller owns. */
json_t *call_get_status(struct cli *cli);
/* Likewise, with the list "services" unless the daemon is too old. It is never freed. */
const json_t *call_get_status_with_services(struct cli *cli, uint64_t timeout_us);
/* Finds a service in the status by its name or its unit. Returns NULL if there is none. */
const json_t *call_status_find_service(const json_t *status, const char *name);
/* Returns whether the verdict has a problem with this code (docs/problems.md). */
bool call_status_has_problem(const json_t *status, const char *code);
/*
 * Returns the cluster status for display. It is read from the manager's status socket if possible,
 * and otherwise from the agent chosen by call_redirect_to_member(). If `notice` is NULL, the local
 * node is queried even if it is not a cluster member.
 */
json_t *call_get_display_status(struct cli *cli, FILE *notice);

/*
 * Size of the buffer for a site or volume pairing key, in bytes. Pairing keys are read from a file
 * or standard input and not from an argument, because every local user can see command lines.
 */

#define KEY_SIZE 4096

/* Reads the first line of the file named by --key, or of standard input. */
void cli_read_pairing_key(struct cli *cli, const struct cli_args *args, char ret[KEY_SIZE]);
/*
 * Exits with a usage error, warning that the secret has been exposed by passing it on the command
 * line. `option` is the option that the user should use instead.
 */
_Noreturn void cli_reject_key_argument(struct cli *cli, const char *option);

void call_cleanup_json(json_t **json);
void call_cleanup_client(struct varlink_client **client);
#define _cleanup_json_	 _cleanup_(call_cleanup_json)
#define _cleanup_client_ _cleanup_(call_cleanup_client)

#endif
