/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_TOOL_H
#define HF_CLI_TOOL_H

/*
 * Runs the helper programs that work without an agent: holdfast-tool for configuration files
 * (cli/tool/tools.h), and holdfast-disk. argv[0] is the program's name.
 */

#include "cli/cli.h"

#include <limits.h>

#define TOOL "holdfast-tool"

/*
 * Replaces this process with the program. `input`, unless NULL, is passed as JSON on its standard
 * input.
 */
_Noreturn void tool_exec(struct cli *cli, char *const argv[], const json_t *input);

/* Runs the program with our standard input and output, and returns its exit status. */
enum cli_exit tool_run_and_wait(struct cli *cli, char *const argv[]);

/*
 * Runs the program and parses one JSON object from its standard output. The program inherits our
 * standard error. An "error" field in the object is reported through cli_report_error().
 */
json_t *tool_run_and_parse_json(struct cli *cli, char *const argv[], const json_t *input);

void config_suggest_detection_time(FILE *out, const json_t *status);

cli_function cli_certificate_show, cli_certificate_renew;
cli_function cli_run_setup_tool, cli_config_ticket, cli_run_archive_tool;

/*
 * Simulates a fault with the agent's decision code and returns the predicted effect on the groups.
 * `fault` is an option of `holdfast simulate`, such as "down", and `value` is its argument.
 */
json_t *tool_simulate_fault(struct cli *cli, const char *fault, const char *value);

/* Returns the file name in a static buffer, prefixed with "./" if it would look like an option. */
char *tool_escape_file_arg(struct cli *cli, const char *name);

#endif
