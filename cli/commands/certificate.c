/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast certificate`: the authority that issues the certificates of the API servers. */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"

enum cli_exit cli_certificate_show(struct cli *cli, const struct cli_args *)
{
	json_t *reply = call_agent(cli, "AuthorityGet", NULL, CALL_TIMEOUT_US);

	if (cli->json)
		return cli_print_json(cli, reply);
	(void)fputs(field_get_string(reply, "certificate"), cli->out);
	json_decref(reply);
	return CLI_OK;
}

enum cli_exit cli_certificate_renew(struct cli *cli, const struct cli_args *args)
{
	char socket[PATH_MAX];
	char *argv[] = {(char *)"holdfast-setup", (char *)"authority", socket, NULL};
	const json_t *name;
	enum cli_exit code;
	json_t *reply;

	if (cli->host)
		cli_usage_error(cli, "'%s' acts on all nodes, so it does not accept --host",
				cli->command);
	code = confirm_unless_yes(cli, args,
				  "Replace the certificates of all API servers, which every "
				  "client must then trust again");
	if (code != CLI_OK)
		return code;
	(void)snprintf(socket, sizeof socket, "socket=%s", cli->socket);
	reply = tool_run_and_parse_json(cli, argv, NULL);
	if (!reply)
		return CLI_FAILED;
	if (cli->json)
		return cli_print_json(cli, reply);
	(void)fputs("The cluster has a new certificate authority, which can vouch for:\n",
		    cli->out);
	field_each (name, reply, "names")
		text_printf(cli->out, "  %s\n", json_string_value(name));
	(void)fputs(
		"Give its certificate to the clients: holdfast certificate show > holdfast.pem\n",
		cli->out);
	json_decref(reply);
	return CLI_OK;
}
