/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_COMPAT_H
#define HF_CLI_COMPAT_H

/* The CLUSTERPRO X commands, implemented on top of holdfast(8). See holdfast-compat(8). */

#include "cli/cli.h"

/*
 * Option values indexed by letter: NULL if absent, "" if given without an argument. Long options
 * use capital letters.
 */
struct compat_options {
	const char *value[128];
	const char *name; /* The first positional argument, or NULL. */
};

struct compat {
	const char *command; /* Name under which the program was invoked, such as "clpgrp". */
	struct compat_options options;
	struct cli cli;	      /* Used for queries to the agent. */
	const json_t *status; /* The cluster status; NULL until get_target_node() has fetched it. */
};

struct long_option {
	const char *name;
	char letter;
	bool argument;
};

struct compat_command {
	const char *name, *letters; /* `letters` is an option string for getopt(3). */
	const struct long_option *options;
	int (*run)(struct compat *c);
	const char *usage;
};
extern const struct compat_command compat_commands[]; /* Terminated by an entry with a NULL name. */

static inline bool compat_has_option(const struct compat *c, char letter)
{
	return c->options.value[(unsigned char)letter];
}
/*
 * Runs a holdfast(8) command, given as a NULL-terminated list, on the node named with -h if any.
 * Only errors are printed. Returns its exit status.
 */
int compat_run_holdfast(struct compat *c, const char *const *args);
#define compat_run(c, ...) compat_run_holdfast((c), (const char *const[]){__VA_ARGS__, NULL})
/* Prints the success message if `code` is 0, and returns `code`. */
int compat_report_success(int code);
/* Prints the usage message and exits. */
_Noreturn void compat_usage_error(const struct compat *c);

int compat_run_clpstat(struct compat *c);

#endif
