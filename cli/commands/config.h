/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_COMMANDS_CONFIG_H
#define HF_CLI_COMMANDS_CONFIG_H

/* Access to the configuration text, for commands that change it. */

#include "cli/cli.h"

/* The file that `config check` reads if it has no argument. */
#define CLI_DEFAULT_CONFIG "/etc/holdfast/holdfast.conf"

#define CONFIG_TEXT_MAX (1024 * 1024)

/* Returns the active configuration's text, which the caller frees. For errors, see cli/call.h. */
char *config_fetch_text(struct cli *cli);

/*
 * Returns an object with the "keys" (include/config_settings.h) that a command such as "monitor
 * set" takes for `object`. `type` is that of a new object, or NULL. The result is never freed.
 */
const json_t *config_describe_keys(struct cli *cli, const char *command, const char *object,
				   const char *type);

cli_function cli_config_log, cli_fence_change;

#endif
