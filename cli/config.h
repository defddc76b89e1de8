/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_CONFIG_H
#define HF_CLI_CONFIG_H

/* The text of the configuration, for commands that change it. */

#include "cli/cli.h"

#define CONFIG_TEXT_MAX (1024 * 1024)

/* The whole text of the configuration that the agent works by, for the caller to free. */
_must_check_ enum cli_exit config_get_text(struct cli *cli, char **ret, size_t *ret_n);
/* Sentences: what the configuration that the node has ready by this hash would change there. */
_must_check_ enum cli_exit config_compare_prepared(struct cli *cli, const char *hash,
						   json_t **ret_lines);
/* The configuration in force as holdfast-tool WORD changes it, which is told `key`: `value`.
 * *ret, the caller's, has it as "text". */
_must_check_ enum cli_exit config_ask_changed(struct cli *cli, const char *word, const char *key,
					      const char *value, json_t **ret);
/* Applies a text as a person would: every node checks it, and what runs goes on. */
enum cli_exit config_apply_text(const struct cli *cli, const char *text);

/* The text of a file; CLI_FAILED with a message if it cannot be sent. */
_must_check_ enum cli_exit config_read_file(struct cli *cli, const char *path, char **ret,
					    size_t *ret_n);

#endif
