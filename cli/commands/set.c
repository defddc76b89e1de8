/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The commands that change settings: they list the keys of an object, or read a password. */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "cli/operation.h"
#include "cli/render/render.h"
#include "lib/util/secret.h"

#include <string.h>

/* ---- listing the keys ---- */

const json_t *config_describe_keys(struct cli *cli, const char *command, const char *object,
				   const char *type)
{
	json_t *result;

	(void)cli_call_operation(cli, "keys", &(struct cli_args){.arg = {command, object, type}},
				 NULL, &result);
	return result;
}

/* Returns the key with its choices appended to its help. */
static json_t *make_key_row(const json_t *key)
{
	const json_t *choice;
	json_t *row = json_deep_copy(key), *meaning = json_copy(json_object_get(key, "help"));
	const char *separator = " One of: ";

	field_each (choice, key, "choices") {
		json_t *longer = json_sprintf("%s%s%s", json_string_value(meaning) ?: "", separator,
					      json_string_value(choice));

		json_decref(meaning);
		meaning = longer;
		separator = ", ";
	}
	(void)json_object_set_new(row, "help", meaning);
	return row;
}

static enum cli_exit list_keys(struct cli *cli, const char *object)
{
	static const struct status_field columns[] = {
		{"key", STATUS_TEXT, .column = "KEY"},
		{"value", STATUS_TEXT, .column = "VALUE", .none = "-"},
		{"help", STATUS_TEXT, .column = "MEANING"},
		{}};
	const json_t *reply, *key;
	json_t *rows = json_array();

	call_redirect_to_member(cli, cli->err);
	reply = config_describe_keys(cli, cli->command, object, NULL);
	if (cli->json)
		return cli_print_json(cli,
				      json_pack("{s:O}", "keys", json_object_get(reply, "keys")));
	field_each (key, reply, "keys")
		(void)json_array_append_new(rows, make_key_row(key));
	render_table(&(struct render){.out = cli->out}, columns, rows);
	fputs("\nholdfast.conf(5) has their ranges and rules.\n", cli->out);
	return CLI_OK;
}

enum cli_exit cli_set(struct cli *cli, const struct cli_args *args)
{
	return args->arg[1] ? cli_run_operation(cli, args) : list_keys(cli, args->arg[0]);
}

/* ---- fence devices ---- */

/* Returns whether a new device lacks a password that its agent could use. */
static bool may_need_password(struct cli *cli, const struct cli_args *args)
{
	const char *agent = NULL;

	for (size_t i = 1; i < CLI_ARGS_MAX && args->arg[i]; i++) {
		if (strncmp(args->arg[i], "secrets", strlen("secrets")) == 0)
			return false;
		if (strncmp(args->arg[i], "agent=", strlen("agent=")) == 0)
			agent = args->arg[i] + strlen("agent=");
	}
	return agent &&
	       !field_get_bool(config_describe_keys(cli, cli->command, args->arg[0], agent),
			       "has_no_password");
}

/* Returns "" if the command is to leave the password alone. */
static const char *read_password(struct cli *cli, const struct cli_args *args)
{
	static char password[SECRET_SIZE];
	const char *file = cli_option_value(args, "password-file");
	bool is_new = strcmp(cli->command, "fence add") == 0;
	char errmsg[SECRET_ERRMSG_SIZE];

	secret_harden_process();
	if (file && secret_read_file(file, password, errmsg) < 0)
		cli_fail_exit(cli, CLI_FAILED, "NoPassword", "%s", errmsg);
	if (file)
		return password;
	if (cli_has_option(args, "ask-password") && !cli->interactive)
		cli_usage_error(cli, "--ask-password needs a terminal. Use --password-file");
	if (cli_has_option(args, "ask-password") ||
	    (is_new && cli->interactive && may_need_password(cli, args)))
		return getpass("Password of the device (Enter for none): ") ?: "";
	return "";
}

enum cli_exit cli_fence_change(struct cli *cli, const struct cli_args *args)
{
	const char *password = read_password(cli, args);
	json_t *input;

	if (!*password)
		return cli_set(cli, args);
	input = strlen(password) <= SECRET_SIZE - 2 ? json_pack("{s:s}", "password", password)
						    : NULL;
	if (!input)
		cli_usage_error(cli, "the password must be UTF-8, with at most %d bytes",
				SECRET_SIZE - 2);
	return cli_run_operation_with_input(cli, args, input);
}
