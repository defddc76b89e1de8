/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_WITNESS_COMMANDS_H
#define HF_WITNESS_COMMANDS_H

/* The commands of holdfast-witness. Each reports its own errors, and returns the exit code. */

#include <stdbool.h>

/* The codes mean the same as those of the holdfast command. */
enum witness_exit {
	WITNESS_EXIT_OK = 0,
	WITNESS_EXIT_FAILED = 1, /* The command has failed, or a cluster is not healthy. */
	WITNESS_EXIT_NOT_RUNNING = 3,
	WITNESS_EXIT_USAGE = 64,
	WITNESS_EXIT_DENIED = 77,
	WITNESS_EXIT_TIMEOUT = 124,
};

struct witness_options {
	const char *state_dir;
	const char *argument; /* of the command, or NULL */
	bool json;
};

enum witness_exit witness_command_add(const struct witness_options *options);
enum witness_exit witness_command_remove(const struct witness_options *options);
enum witness_exit witness_command_status(const struct witness_options *options);

/* Calls witness_enter_state_dir(), and reports its error. */
enum witness_exit witness_command_enter_state_dir(const char *path, bool create);
/* Prints a message with the text of the error `r`, and returns the exit code for it. */
enum witness_exit witness_command_fail(int r, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif
