/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_CONFIG_H
#define HF_CLI_CONFIG_H

/* Access to the configuration text, for commands that change it. */

#include "cli/cli.h"

#define CONFIG_TEXT_MAX (1024 * 1024)

/*
 * Returns an array of sentences describing how the prepared configuration with this hash differs
 * from the node's active one.
 */
json_t *config_diff_prepared(struct cli *cli, const char *hash);
/*
 * Passes the active configuration and `key`: `value` to `holdfast-tool SUBCOMMAND`, which edits it.
 * The reply has the result in "text".
 */
json_t *config_edit_with_tool(struct cli *cli, const char *subcommand, const char *key,
			      const char *value);
/*
 * Applies a text by running `holdfast config apply`: every node validates it, and running groups
 * are not stopped.
 */
void config_apply_text(struct cli *cli, const char *text);

#endif
