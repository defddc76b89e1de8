/* SPDX-License-Identifier: GPL-3.0-or-later */
/* site: other clusters, and which of two sites is active. */
#include "cli/call.h"
#include "cli/change.h"
#include "cli/render.h"
#include "cli/text.h"
#include "include/status.h"
#include "util/clock.h"

#include <poll.h>
#include <string.h>

#define ACCEPT_TIMEOUT_US (180 * USEC_PER_SEC) /* the other site answers, every node agrees */
#define CONNECT_US	  (30 * USEC_PER_SEC)
#define LOOK_MS		  200

/* ---- list ---- */

static void say_messages(const struct cli *cli, const json_t *sites)
{
	const json_t *site;

	field_each (site, sites, "sites")
		if (*field_string(site, "message"))
			text_print(cli->out, "%s: %s\n", field_string(site, "name"),
				   field_string(site, "message"));
}

enum cli_exit cli_site_list(struct cli *cli, const struct cli_args *)
{
	const struct render render = {.out = cli->out, .color = cli->color};
	json_t *reply;

	call_member(cli, cli->err);
	reply = call_agent(cli, "SiteList", NULL, CALL_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	render_rows(&render, fields_of_site, json_object_get(reply, "sites"));
	say_messages(cli, reply);
	return CLI_OK;
}

/* ---- pair ---- */

static enum cli_exit make_key(struct cli *cli)
{
	return call_for_key(cli, "SiteStart", NULL, ACCEPT_TIMEOUT_US,
			    "At the other cluster, within 24 hours: holdfast site pair --key");
}

/* The site with this number, when it is connected or the time is over. */
static json_t *wait_for_site(struct cli *cli, json_int_t id)
{
	ha_time end = ha_time_add(clock_boot(), CONNECT_US);

	for (;;) {
		_cleanup_json_ json_t *reply = call_agent(cli, "SiteList", NULL, CALL_TIMEOUT_US);
		bool last = !ha_time_before(clock_boot(), end);
		json_t *site;

		field_each (site, reply, "sites")
			if (field_integer(site, "id") == id &&
			    (last || field_is(site, "state", "connected")))
				return json_incref(site);
		if (last)
			cli_fail(cli, CLI_FAILED, "NoSuchSite", "the site was removed");
		(void)poll(NULL, 0, LOOK_MS);
	}
}

static enum cli_exit use_key(struct cli *cli, const struct cli_args *args)
{
	const json_t *reply, *site;
	char key[KEY_SIZE];

	key_read(cli, args, key);
	reply = call_agent(cli, "SiteComplete", json_pack("{s:s}", "key", key), ACCEPT_TIMEOUT_US);
	explicit_bzero(key, sizeof key);
	site = wait_for_site(cli, field_integer(reply, "id"));
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:O}", "site", site));
	if (!field_is(site, "state", "connected"))
		cli_fail(cli, CLI_FAILED, "NotConnected",
			 "paired with %s, but there is no connection yet: %s",
			 field_string(site, "name"), field_string(site, "message"));
	text_print(cli->out, "paired with %s\n", field_string(site, "name"));
	return CLI_OK;
}

enum cli_exit cli_site_pair(struct cli *cli, const struct cli_args *args)
{
	if (args->arg[0])
		key_refuse(cli, "--key");
	call_member(cli, cli->err);
	return cli_has(args, "key") ? use_key(cli, args) : make_key(cli);
}

/* ---- remove ---- */

enum cli_exit cli_site_remove(struct cli *cli, const struct cli_args *args)
{
	json_t *reply;

	confirm(cli, args, "End the pairing with site %.40s", args->arg[0]);
	call_member(cli, cli->err);
	reply = call_agent(cli, "SiteRemove", json_pack("{s:s}", "site", args->arg[0]),
			   ACCEPT_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	text_print(cli->out, "site %s: removed here. Remove it at the other cluster, too\n",
		   args->arg[0]);
	return CLI_OK;
}

/* ---- which one is active ---- */

enum cli_exit cli_site_status(struct cli *cli, const struct cli_args *)
{
	json_t *reply = call_agent(cli, "SiteStatus", NULL, CALL_TIMEOUT_US);
	const json_t *site;

	if (cli->json)
		return cli_print_json(cli, reply);
	field_each (site, reply, "sites")
		text_print(cli->out, "%-20s %s%s\n", field_string(site, "name"),
			   field_string(site, "status"),
			   field_bool(site, "self") ? " (this site)" : "");
	if (*field_string(reply, "message"))
		text_print(cli->out, "%s\n", field_string(reply, "message"));
	text_print(cli->out, "If a site is lost, the other one becomes active %s\n",
		   field_bool(reply, "failover") ? "by itself" : "only by command");
	return field_is(reply, "status", "unknown") ? CLI_FAILED : CLI_OK;
}

enum cli_exit cli_site_promote(struct cli *cli, const struct cli_args *args)
{
	return change_run(
		cli, args,
		json_pack("{s:b}", "accept_data_loss", cli_has(args, "accept-data-loss")));
}

enum cli_exit cli_site_failover(struct cli *cli, const struct cli_args *args)
{
	bool on = strcmp(args->arg[0], "on") == 0;
	json_t *reply;

	if (!on && strcmp(args->arg[0], "off") != 0)
		cli_fail(cli, CLI_USAGE, "Usage", "site failover: say on or off");
	reply = call_agent(cli, "SiteFailover", json_pack("{s:b}", "enabled", on),
			   ACCEPT_TIMEOUT_US);
	if (cli->json)
		return cli_print_json(cli, reply);
	text_print(cli->out, "a lost site is %s\n",
		   on ? "replaced by itself again, where site.failover says so"
		      : "not replaced by itself any more");
	return CLI_OK;
}
