/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_OPERATION_H
#define HF_CLI_OPERATION_H

/*
 * Hands a command to holdfast-operation (include/ipc/operation.h), and shows its plan, its
 * questions and its progress. The command line decides nothing about a change.
 */

#include "cli/cli.h"

/* Runs the command with its arguments and options, and prints the result with --json. */
cli_function cli_run_operation;
/* Likewise, and takes ownership of `input`, which may be NULL. */
enum cli_exit cli_run_operation_with_input(struct cli *cli, const struct cli_args *args,
					   json_t *input);
/*
 * Runs the operation `name`, and prints no result. Stores it in *ret_result, or NULL after an
 * error. The caller owns it. For errors, see cli/call.h.
 */
enum cli_exit cli_call_operation(struct cli *cli, const char *name, const struct cli_args *args,
				 json_t *input, json_t **ret_result);

#endif
