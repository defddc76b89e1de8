/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_CALL_H
#define HF_CLI_CALL_H

/* Asking the agent. What goes wrong is said once, here, in a sentence that names the thing.
 * Then the command ends; with `goes_on` (cli.h) the result is NULL. */

#include "cli/cli.h"

#define CALL_TIMEOUT_US 5000000ULL /* of what the agent answers from memory */

/*
 * For what is about the cluster: if this node is not in it, another one is asked from now on, and a
 * line on `say` tells so. An error of this node's agent is left to the next call.
 */
void call_select_member(struct cli *cli, FILE *notice);
struct varlink_client *call_connect_agent(struct cli *cli);
/* What a negative result of the client means to people: a cli_trouble(). */
enum cli_exit call_report_error(struct cli *cli, const struct varlink_client *client, int r);
/* One call on a connection of its own. `method` without its interface. Takes over `parameters`.
 * The reply is the caller's. */
json_t *call_agent(struct cli *cli, const char *method, json_t *parameters, uint64_t timeout_us);
/* A question about its state: an agent that does not answer counts as one that is not there. */
json_t *call_query_state(struct cli *cli, const char *method);
/* Prints the key of the reply, and for a person where it is to be used. */
enum cli_exit call_and_print_key(struct cli *cli, const char *method, json_t *parameters,
			   uint64_t timeout_us, const char *next);
/* The Status object. */
json_t *call_get_status(struct cli *cli);
/* The same for who only shows it: by the manager's shortcut if that answers, else as after
 * call_member(cli, say). `say` NULL: this node is asked, whether it is in the cluster or not. */
json_t *call_get_display_status(struct cli *cli, FILE *notice);

/* Keys of other sites. They are no part of a command: each user of a machine sees the arguments of
 * all programs that run there. */

#define KEY_SIZE 4096

/* The first line of the file that --key names, or of what is typed. */
void cli_read_pairing_key(struct cli *cli, const struct cli_args *args, char ret[KEY_SIZE]);
/* To who has written it into the command: it is known now. `option`: what to use. */
_Noreturn void cli_reject_key_argument(struct cli *cli, const char *option);

void call_cleanup_json(json_t **json);
void call_cleanup_client(struct varlink_client **client);
#define _cleanup_json_	 _cleanup_(call_cleanup_json)
#define _cleanup_client_ _cleanup_(call_cleanup_client)

#endif
