/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_API_INTERNAL_H
#define HF_FENCE_AGENTS_API_INTERNAL_H

#include "fence/agents/agent_main.h"

#include "lib/util/secret.h"

#define FENCE_INPUT_MAX	 (64U * 1024) /* maximum number of bytes read from standard input */
#define FENCE_SECRET_MAX 512	      /* maximum length of a password, in bytes */
#define FENCE_PARAMS_MAX 64

struct fence_args {
	const struct fence_driver *driver;
	enum fence_action action;
	const struct fence_param *params[FENCE_PARAMS_MAX]; /* all known parameters */
	const char *values[FENCE_PARAMS_MAX]; /* the value given for each parameter, or NULL */
	size_t n;
	const char *unknown; /* the last unrecognized name, or NULL */
};

/*
 * Initializes `args` with the common parameters and the driver's parameters. Like the following
 * functions, this function does no I/O.
 */
_must_check_ int fence_args_init(struct fence_args *args, const struct fence_driver *driver,
				 struct fence_error *error);
/* Sets the value of a parameter. Returns -ENOENT if there is no parameter of that name. */
_must_check_ int fence_args_set(struct fence_args *args, const char *name, const char *value);
/* Validates the action, and the types and ranges of all values. */
_must_check_ int fence_args_validate(struct fence_args *args, struct fence_error *error);
const struct fence_param *fence_args_find_param(const struct fence_args *args, const char *name);
const char *fence_action_name(enum fence_action action);
/* Returns the bit mask of all actions that the driver supports. */
unsigned int fence_supported_actions(const struct fence_driver *driver);

/*
 * Parses the NAME=VALUE lines that were read from standard input, modifying them in place. `text`
 * has `n` bytes, and space for a NUL after them.
 */
_must_check_ int fence_args_parse_stdin(struct fence_args *args, char *text, size_t n,
					struct fence_error *error);
/* Parses the command line. Sets *ret_stop if --help or --version was printed. */
_must_check_ int fence_args_parse_argv(struct fence_args *args, int argc, char **argv,
				       bool *ret_stop, struct fence_error *error);

/*
 * Loads each secret parameter NAME that was not given directly, from the file in NAME_file or the
 * program in NAME_script.
 */
_must_check_ int fence_secrets_load(struct fence_args *args, struct secret_arena *arena,
				    struct fence_error *error);
/*
 * Buffer size for the path returned by fence_check_path_permissions(), which is a wrapper around
 * secret_check_path_perms().
 */
#define FENCE_PATH_SIZE PATH_MAX
_must_check_ int fence_check_path_permissions(const char *path, bool secret,
					      char ret_path[FENCE_PATH_SIZE],
					      struct fence_error *error);

void fence_print_metadata_xml(const struct fence_args *args, FILE *out);
void fence_print_help(const struct fence_args *args, FILE *out);

#endif
