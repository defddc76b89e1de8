/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service list` and `service restart`, and the client of `service add`. */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/render/render.h"
#include "cli/text.h"

static const json_t *get_services(struct cli *cli)
{
	const json_t *status;

	call_redirect_to_member(cli, cli->err);
	status = call_get_status_with_services(cli, CALL_TIMEOUT_US);
	if (!json_object_get(status, "services"))
		cli_fail_exit(cli, CLI_FAILED, "NotImplemented",
			      "holdfastd does not support '%s': its version differs from that of "
			      "this command (%s)",
			      cli->command, HOLDFAST_VERSION);
	return status;
}

static const json_t *require_service(struct cli *cli, const json_t *status, const char *name)
{
	const json_t *service = call_status_find_service(status, name);

	if (service)
		return service;
	cli_fail_exit(cli, CLI_FAILED, "NoSuchService",
		      "there is no service '%s'. To list them: holdfast service list", name);
}

enum cli_exit cli_service_list(struct cli *cli, const struct cli_args *args)
{
	const json_t *status = get_services(cli);
	const struct render render = {.out = cli->out, .color = cli->color, .status = status};
	json_t *rows = json_object_get(status, "services");

	if (args->arg[0])
		rows = json_pack("[O]", require_service(cli, status, args->arg[0]));
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:O}", "services", rows));
	render_table(&render, fields_of_service, rows);
	return CLI_OK;
}

/* The other services of the group keep running, unless they depend on this one. */
enum cli_exit cli_service_restart(struct cli *cli, const struct cli_args *args)
{
	static const struct change of_group = {"GroupRestart", "group", "group", NULL, NULL};
	static const struct change of_resource = {"ResourceRestart", "resource", "resource", NULL,
						  NULL};
	const json_t *service = require_service(cli, get_services(cli), args->arg[0]);
	const struct change *change =
		field_get_bool(service, "shares_group") ? &of_resource : &of_group;
	struct cli_args named = *args;

	named.userdata = change;
	named.arg[0] = field_get_string(service, change->kind);
	return cli_restart(cli, &named);
}
