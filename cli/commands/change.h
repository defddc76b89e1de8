/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_COMMANDS_CHANGE_H
#define HF_CLI_COMMANDS_CHANGE_H

/*
 * Commands that change cluster state: they call the agent, follow the progress with --wait, and
 * print the result.
 */

#include "cli/cli.h"

/*
 * Describes a command in the command table, for cli_run_change_command() and callers of
 * change_execute().
 */
struct change {
	const char *method; /* Method name without the interface. */
	const char *kind;   /* Type of object for messages, such as "group". */
	/* Name of the method parameter that carries the object's name, or NULL if there is none. */
	const char *parameter;
	/*
	 * Verb for the confirmation prompt, such as "Stop"; NULL if the command is not disruptive.
	 */
	const char *verb;
	/*
	 * The command's effect on the machines: "powered off" or "rebooted"; NULL if they keep
	 * running.
	 */
	const char *power;
};

/*
 * Describes a fence command in the command table, for cli_fence_power_command() and
 * cli_fence_test().
 */
struct fence_command {
	const char *method;
	const char *done; /* Success message, such as "is off, confirmed". */
	/*
	 * For the confirmation prompt: the verb ("Switch off") and the effect on the node
	 * ("switched off").
	 */
	const char *verb, *power;
};

/*
 * Runs the command, honoring --wait, --timeout and --node. Takes ownership of `more`, which holds
 * additional parameters.
 */
enum cli_exit change_execute(struct cli *cli, const struct cli_args *args, json_t *more);

/*
 * Prompts with `question`, such as "Stop node n1". `option` names the flag that confirms without a
 * terminal. Any answer except yes is reported through cli_report_error().
 */
enum cli_exit confirm_prompt(struct cli *cli, const char *option, const char *question);
/* Like confirm_prompt(), but skipped if --yes was given. */
enum cli_exit confirm_unless_yes(struct cli *cli, const struct cli_args *args, const char *format,
				 ...) __attribute__((format(printf, 3, 4)));
/*
 * Prints where the groups of node `server` will move, or that all groups will stop if `server` is
 * NULL. Returns the number of groups that run on that node, or in the whole cluster. `fault` is the
 * option of `holdfast simulate` that describes what happens to the node.
 */
size_t confirm_print_group_impact(struct cli *cli, const json_t *status, const char *server,
				  const char *fault);

#endif
