/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast token`: API tokens for scripts. */
#include "cli/call.h"
#include "cli/render/render.h"
#include "cli/text.h"
#include "include/status.h"
#include "lib/util/time.h"

/* All nodes must accept the change. */
#define ACCEPT_TIMEOUT_US   (120 * USEC_PER_SEC)
#define DEFAULT_LIFETIME_US (90 * 86400 * USEC_PER_SEC)

enum cli_exit cli_token_create(struct cli *cli, const struct cli_args *args)
{
	uint64_t lifetime_us = cli_option_duration_us(cli, args, "expires", DEFAULT_LIFETIME_US);
	const json_t *token;
	json_t *reply;

	call_redirect_to_member(cli, cli->err);
	reply = call_agent(
		cli, "TokenCreate",
		json_pack("{s:o, s:o, s:I}", "name", status_string_to_json(args->arg[0]), "role",
			  status_string_to_json(cli_option_value(args, "role") ?: "view"),
			  "lifetime_us", (json_int_t)lifetime_us),
		ACCEPT_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	token = field_get_object(reply, "token");
	text_printf(cli->err,
		    "Token %s has the role %s, and expires at %s. It is shown only once:\n",
		    args->arg[0], field_get_string(token, "role"),
		    text_timestamp(field_get_int(token, "expires_wall_us")));
	text_printf(cli->out, "%s\n", field_get_string(reply, "secret"));
	return CLI_OK;
}

enum cli_exit cli_token_list(struct cli *cli, const struct cli_args *)
{
	json_t *reply;

	call_redirect_to_member(cli, cli->err);
	reply = call_agent(cli, "TokenList", NULL, CALL_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	render_table(&(struct render){.out = cli->out}, fields_of_token,
		     json_object_get(reply, "tokens"));
	return CLI_OK;
}

enum cli_exit cli_token_revoke(struct cli *cli, const struct cli_args *args)
{
	const json_t *node;
	json_t *reply;

	call_redirect_to_member(cli, cli->err);
	reply = call_agent(cli, "TokenRevoke",
			   json_pack("{s:o}", "name", status_string_to_json(args->arg[0])),
			   ACCEPT_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	text_printf(cli->out, "Token %s was revoked.\n", args->arg[0]);
	field_each (node, reply, "absent_nodes")
		text_printf(cli->err,
			    "%s is unreachable, and accepts the token until it reaches the "
			    "cluster again.\n",
			    json_string_value(node));
	return CLI_OK;
}
