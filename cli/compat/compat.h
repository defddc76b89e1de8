/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_COMPAT_H
#define HF_CLI_COMPAT_H

/* The commands of CLUSTERPRO X, made of those of holdfast(8): holdfast-compat(8). */

#include "cli/cli.h"

/* The options of the old commands, by letter: NULL: not given; "": without an argument. Long ones
 * have capitals. */
struct compat_options {
	const char *value[128];
	const char *name; /* the first word that is no option; NULL: there is none */
};

struct compat {
	const char *command; /* "clpgrp" */
	struct compat_options options;
	struct cli cli;	      /* for questions */
	const json_t *status; /* once the node was asked for its name */
};

struct long_option {
	const char *name;
	char letter;
	bool argument;
};

struct compat_command {
	const char *name, *letters; /* as for getopt(3) */
	const struct long_option *options;
	int (*run)(struct compat *c);
	const char *usage;
};
extern const struct compat_command compat_commands[]; /* ended by a NULL name */

static inline bool compat_has_option(const struct compat *c, char letter)
{
	return c->options.value[(unsigned char)letter];
}
/* Runs a command of holdfast(8), up to the first NULL, by the node of -h if that was given. Only
 * errors are shown. Its exit status. */
int compat_run_holdfast(struct compat *c, const char *const *args);
#define compat_run(c, ...) compat_run_holdfast((c), (const char *const[]){__VA_ARGS__, NULL})
/* The end of most commands. */
int compat_report_success(int code);
/* A wrong command line. */
_Noreturn void compat_usage_error(const struct compat *c);

int compat_run_clpstat(struct compat *c);

#endif
