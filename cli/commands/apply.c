/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast config apply` reads the file for the runner, or installs it on a stopped node. */
#include "cli/commands/config.h"
#include "cli/operation.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "lib/util/conftext.h"
#include "lib/util/file.h"
#include "lib/util/hostname.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

/* ---- Reading the configuration file ---- */

/* Returns the line number of the first invalid UTF-8 byte, or 0 if the text is valid. */
static unsigned int find_invalid_utf8_line(const char *text, size_t n)
{
	unsigned int line = 1;
	uint32_t code;

	for (size_t at = 0, step; at < n; at += step) {
		step = utf8_decode_char(text + at, n - at, &code);
		if (step == 0)
			return line;
		line += code == '\n';
	}
	return 0;
}

static void print_host_name_note(bool failed, unsigned int line, const char *message, void *stream)
{
	text_printf(stream, "line %u: %s: %s\n", line, failed ? "error" : "note", message);
}

static char *read_config_file(struct cli *cli, const char *path)
{
	char *text = NULL;
	size_t n = 0;
	int r = file_load_input(path, CONFIG_TEXT_MAX + 1, &text, &n, NULL);

	if (r >= 0 && n > CONFIG_TEXT_MAX)
		cli_fail_exit(cli, CLI_FAILED, "TooLong", "%s: over 1 MiB", path);
	if (r < 0 || !text)
		cli_fail_exit(cli, CLI_FAILED, "NoFile", "%s: %s", path, strerror(-r));
	if (memchr(text, '\0', n))
		cli_fail_exit(cli, CLI_FAILED, "NoText",
			      "%s is not a text file: it contains a NUL byte. Save it as UTF-8",
			      path);
	n = conftext_normalize(text, n);
	if (find_invalid_utf8_line(text, n))
		cli_fail_exit(cli, CLI_FAILED, "NoText", "%s:%u: this line is not UTF-8", path,
			      find_invalid_utf8_line(text, n));
	if (hostname_replace_in_config(&text, print_host_name_note, cli->err) < 0)
		cli_fail_exit(cli, CLI_FAILED, "NotResolved",
			      "%s: some host names cannot be resolved", path);
	return text;
}

/* ---- The command ---- */

static _Noreturn void exec_offline_config_install(struct cli *cli, const struct cli_args *args)
{
	char *argv[] = {(char *)TOOL, (char *)"install", tool_escape_file_arg(cli, args->arg[0]),
			(char *)cli_option_value(args, "config"), NULL};

	tool_exec(cli, argv, NULL);
}

/* args->userdata is the text that `config edit` has begun with, or NULL. */
enum cli_exit cli_config_apply(struct cli *cli, const struct cli_args *args)
{
	struct cli_args options = *args;
	_cleanup_free_ char *text = NULL;

	if (cli_has_option(args, "offline"))
		exec_offline_config_install(cli, args);
	if (cli_has_option(args, "config"))
		cli_usage_error(cli, "--config requires --offline");
	text = read_config_file(cli, args->arg[0]);
	options.arg[0] = NULL; /* The name of a file need not be UTF-8. */
	return cli_run_operation_with_input(cli, &options,
					    json_pack("{s:s, s:o, s:s*}", "text", text, "file",
						      status_string_to_json(args->arg[0]), "base",
						      args->userdata));
}
