/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_CONFIG_H
#define HF_CLI_CONFIG_H

/* The text of the configuration, for commands that change it. */

#include "cli/cli.h"

#define CONFIG_TEXT_MAX (1024 * 1024)

/* Sentences: what the configuration that the node has ready by this hash would change there. */
json_t *config_diff_prepared(struct cli *cli, const char *hash);
/* The configuration in force as holdfast-tool WORD changes it, which is told `key`: `value`. The
 * answer has it as "text". */
json_t *config_edit_with_tool(struct cli *cli, const char *subcommand, const char *key, const char *value);
/* Applies a text as a person would: every node checks it, and what runs goes on. */
void config_apply_text(struct cli *cli, const char *text);

#endif
