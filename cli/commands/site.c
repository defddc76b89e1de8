/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast site`: pairing with other clusters, and choosing the active site. */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/render/render.h"
#include "cli/text.h"
#include "include/status.h"
#include "lib/util/clock.h"

#include <poll.h>
#include <string.h>

/*
 * Timeout for site commands. It includes the time for the other site to reply and for all nodes to
 * accept the change.
 */
#define ACCEPT_TIMEOUT_US (180 * USEC_PER_SEC)
#define CONNECT_US	  (30 * USEC_PER_SEC)
#define POLL_MS		  200

/* ---- list ---- */

static void print_site_messages(const struct cli *cli, const json_t *sites)
{
	const json_t *site;

	field_each (site, sites, "sites")
		if (*field_get_string(site, "message"))
			text_printf(cli->out, "%s: %s\n", field_get_string(site, "name"),
				    field_get_string(site, "message"));
}

enum cli_exit cli_site_list(struct cli *cli, const struct cli_args *)
{
	const struct render render = {.out = cli->out, .color = cli->color};
	json_t *reply;

	call_redirect_to_member(cli, cli->err);
	reply = call_agent(cli, "SiteList", NULL, CALL_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	render_table(&render, fields_of_site, json_object_get(reply, "sites"));
	print_site_messages(cli, reply);
	return CLI_OK;
}

/* ---- pair ---- */

static enum cli_exit create_site_pairing_key(struct cli *cli)
{
	return call_and_print_pairing_key(
		cli, "SiteStart", NULL, ACCEPT_TIMEOUT_US,
		"Run on the other cluster within 24 hours: holdfast site pair --key");
}

/* Returns the site's status once it is connected or the timeout has passed. */
static json_t *wait_for_site_connected(struct cli *cli, json_int_t id)
{
	ha_time end = ha_time_add(clock_boottime(), CONNECT_US);

	for (;;) {
		_cleanup_json_ json_t *reply = call_agent(cli, "SiteList", NULL, CALL_TIMEOUT_US);
		bool last = !ha_time_before(clock_boottime(), end);
		json_t *site;

		field_each (site, reply, "sites")
			if (field_get_int(site, "id") == id &&
			    (last || field_equals(site, "state", "connected")))
				return json_incref(site);
		if (last)
			cli_fail_exit(cli, CLI_FAILED, "NoSuchSite", "the site was removed");
		(void)poll(NULL, 0, POLL_MS);
	}
}

static enum cli_exit pair_site_with_key(struct cli *cli, const struct cli_args *args)
{
	const json_t *reply, *site;
	char key[KEY_SIZE];

	cli_read_pairing_key(cli, args, key);
	reply = call_agent(cli, "SiteComplete", json_pack("{s:s}", "key", key), ACCEPT_TIMEOUT_US);
	explicit_bzero(key, sizeof key);
	site = wait_for_site_connected(cli, field_get_int(reply, "id"));
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:O}", "site", site));
	if (!field_equals(site, "state", "connected"))
		cli_fail_exit(cli, CLI_FAILED, "NotConnected",
			      "paired with %s, but there is no connection yet: %s",
			      field_get_string(site, "name"), field_get_string(site, "message"));
	text_printf(cli->out, "paired with %s\n", field_get_string(site, "name"));
	return CLI_OK;
}

enum cli_exit cli_site_pair(struct cli *cli, const struct cli_args *args)
{
	if (args->arg[0])
		cli_reject_key_argument(cli, "--key");
	call_redirect_to_member(cli, cli->err);
	return cli_has_option(args, "key") ? pair_site_with_key(cli, args)
					   : create_site_pairing_key(cli);
}

/* ---- remove ---- */

enum cli_exit cli_site_remove(struct cli *cli, const struct cli_args *args)
{
	json_t *reply;

	confirm_unless_yes(cli, args, "End the pairing with site %.40s", args->arg[0]);
	call_redirect_to_member(cli, cli->err);
	reply = call_agent(cli, "SiteRemove", json_pack("{s:s}", "site", args->arg[0]),
			   ACCEPT_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	text_printf(cli->out,
		    "site %s: removed from this cluster. Also remove the pairing on the other "
		    "cluster\n",
		    args->arg[0]);
	return CLI_OK;
}

/* ---- The active site ---- */

enum cli_exit cli_site_status(struct cli *cli, const struct cli_args *)
{
	json_t *reply = call_agent(cli, "SiteStatus", NULL, CALL_TIMEOUT_US);
	const json_t *site;

	if (cli->json)
		return cli_print_json(cli, reply);
	field_each (site, reply, "sites")
		text_printf(cli->out, "%-20s %s%s\n", field_get_string(site, "name"),
			    field_get_string(site, "status"),
			    field_get_bool(site, "self") ? " (this site)" : "");
	if (*field_get_string(reply, "message"))
		text_printf(cli->out, "%s\n", field_get_string(reply, "message"));
	text_printf(cli->out, "If a site fails, the other site becomes active %s\n",
		    field_get_bool(reply, "failover") ? "automatically" : "only by command");
	return field_equals(reply, "status", "unknown") ? CLI_FAILED : CLI_OK;
}

enum cli_exit cli_site_promote(struct cli *cli, const struct cli_args *args)
{
	return change_execute(
		cli, args,
		json_pack("{s:b}", "accept_data_loss", cli_has_option(args, "accept-data-loss")));
}

enum cli_exit cli_site_set_auto_failover(struct cli *cli, const struct cli_args *args)
{
	bool on = strcmp(args->arg[0], "on") == 0;
	json_t *reply;

	if (!on && strcmp(args->arg[0], "off") != 0)
		cli_fail_exit(cli, CLI_USAGE, "Usage", "the argument must be 'on' or 'off'");
	reply = call_agent(cli, "SiteFailover", json_pack("{s:b}", "enabled", on),
			   ACCEPT_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	text_printf(cli->out, "automatic site failover is %s\n",
		    on ? "enabled, but only if site.failover is \"auto\" in the configuration"
		       : "disabled");
	return CLI_OK;
}
