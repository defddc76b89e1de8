/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_CHANGE_H
#define HF_CLI_CHANGE_H

/* A command that changes something: asks the agent, follows it with --wait, says how it ended. */

#include "cli/cli.h"

/* In the table of commands, for cli_change() and those that call change_run(). */
struct change {
	const char *method;    /* without its interface */
	const char *kind;      /* "group", for messages */
	const char *parameter; /* which the name is given as; NULL: there is no name */
	const char *verb;  /* "Stop", "Reboot": is confirmed first; NULL: it takes nothing away */
	const char *power; /* "powered off", "rebooted"; NULL: the machines go on */
};

/* As struct change, for cli_fence_order() and cli_fence_test(). */
struct fence_command {
	const char *method;
	const char *done;	  /* "is off, confirmed" */
	const char *verb, *power; /* as above; "switched off" */
};

/* Reads --wait, --timeout and --server, and does it. `more`: other parameters, taken over. */
enum cli_exit change_execute(struct cli *cli, const struct cli_args *args, json_t *more);

/* Asks `question`, as in "Stop node n1"; `option` is what answers it without a terminal. Any answer
 * but yes is a cli_trouble(). */
enum cli_exit confirm_prompt(struct cli *cli, const char *option, const char *question);
/* The same, unless --yes was given. */
enum cli_exit confirm_unless_yes(struct cli *cli, const struct cli_args *args, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Says where the groups of a server go (NULL: that all groups stop). Returns how many there are.
 * `fault`: what befalls it, as an option of simulate. */
size_t confirm_print_group_impact(struct cli *cli, const json_t *status, const char *server, const char *fault);

#endif
