/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_TOOL_H
#define HF_CLI_TOOL_H

/* Programs that do the work, and need no agent: holdfast-tool, for files (tools/tools.h), and
 * holdfast-disk. argv[0] is the name. */

#include "cli/cli.h"

#include <limits.h>

#define TOOL "holdfast-tool"

/* Becomes the program, with `input` (NULL: none) as JSON on its standard input. */
_Noreturn void tool_exec(struct cli *cli, char *const argv[], const json_t *input);

/* Runs it with our own standard input and output, and returns its exit status. */
enum cli_exit tool_run_and_wait(struct cli *cli, char *const argv[]);

/* Runs it likewise and reads one JSON object from its standard output; its standard error is ours.
 * If the object has a member "error", that is a cli_trouble(). */
json_t *tool_run_json(struct cli *cli, char *const argv[], const json_t *input);

void config_print_detection_hint(FILE *out, const json_t *status);

cli_function cli_run_setup_tool, cli_node_remove;

/* What would become of the groups, by the code that decides in the agent. `fault` is an option of
 * `simulate`, and `what` its value. */
json_t *tool_simulate_fault(struct cli *cli, const char *fault, const char *value);

/* A file name that begins with '-' must not become an option. */
char *tool_escape_file_arg(struct cli *cli, const char *name);

#endif
