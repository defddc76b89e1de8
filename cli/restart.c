/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast group restart` and `holdfast resource restart`: a stop followed by a start. Unlike a
 * restart that a monitor triggers, these commands also restart the instances of a clone on all
 * nodes.
 */
#include "cli/call.h"
#include "cli/change.h"
#include "cli/text.h"
#include "include/status.h"
#include "lib/util/time.h"

#include <signal.h>
#include <string.h>

#define STEP_TIMEOUT_US (300 * USEC_PER_SEC)

struct restart {
	struct cli *cli;
	const char *kind; /* "group" or "resource" */
	const char *name;
	uint64_t timeout_us;
};

/* Runs one command to completion and prints its result. Sets cli->failure if it fails. */
static void run_step(const struct restart *r, struct cli *cli, const char *method, const char *name,
		     const char *node)
{
	_cleanup_json_ json_t *reply = call_agent(
		cli, method,
		json_pack("{s:s, s:s*, s:b}", r->kind, name, "server", node, "wait", true),
		r->timeout_us);
	FILE *out = cli_progress_stream(r->cli);

	if (reply && !field_get_bool(reply, "done"))
		(void)cli_report_error(r->cli, CLI_FAILED, "Failed", "%s failed: %s", cli->command,
				       field_get_string(reply, "progress"));
	else if (reply)
		text_printf(out, "%s\n", field_get_string(reply, "progress"));
	(void)fflush(out);
	/*
	 * Standard output must hold a single JSON object, so only the first error is printed as
	 * JSON.
	 */
	r->cli->json &= r->cli->failure == CLI_OK;
}

static void start_group_again(const struct restart *r, const char *node)
{
	struct cli quiet = cli_copy_quiet(r->cli);

	/*
	 * Try the group's previous node first. The cluster may refuse that node, for example if a
	 * clone instance has not started there yet.
	 */
	if (*node)
		run_step(r, &quiet, "GroupStart", r->name, node);
	if (!*node || quiet.failure)
		run_step(r, r->cli, "GroupStart", r->name, NULL);
}

/* Starts the resource again, together with the dependent resources that were stopped with it. */
static void start_resources_again(const struct restart *r, const json_t *before, const json_t *now)
{
	const char *group =
		field_get_string(field_find_by_name(before, "resources", r->name), "group");
	const json_t *resource;

	field_each (resource, now, "resources") {
		const char *name = field_get_string(resource, "name");

		if (field_equals(resource, "group", group) && field_get_bool(resource, "stopped") &&
		    !field_get_bool(field_find_by_name(before, "resources", name), "stopped"))
			run_step(r, r->cli, "ResourceStart", name, NULL);
	}
}

/*
 * Refuses the restart while a node outside the membership is not confirmed down. The coordinator
 * starts no group in that state (X1), so the group would stop and stay stopped.
 */
static void refuse_unconfirmed_node(const struct restart *r, const json_t *status)
{
	const json_t *members = field_get_array(field_get_object(status, "view"), "members"), *node;

	field_each (node, status, "servers") {
		const char *name = field_get_string(node, "name");

		if (!string_array_contains(members, name) &&
		    field_equals(node, "proof", "not-confirmed"))
			cli_fail_exit(
				r->cli, CLI_FAILED, "unproven",
				"group %s was not stopped: it could not start again until node "
				"%s is confirmed down. Check: holdfast status",
				r->name, name);
	}
}

/*
 * Refuses the restart if the resource has a clone instance on a node in maintenance mode. That
 * instance would not be stopped (O8), so the restart would hang with the service down.
 */
static void refuse_clone_in_maintenance(const struct restart *r, const json_t *status,
					const json_t *resource)
{
	const json_t *node;

	field_each (node, status, "servers") {
		const char *name = field_get_string(node, "name");

		if (field_get_bool(node, "maintenance") &&
		    string_array_contains(field_get_array(resource, "standby"), name))
			cli_fail_exit(r->cli, CLI_FAILED, "suspended",
				      "%s %s has an instance on node %s, which is in maintenance "
				      "mode. To end it: holdfast maintenance off --node %s",
				      r->kind, r->name, name, name);
	}
}

enum cli_exit cli_restart(struct cli *cli, const struct cli_args *args)
{
	const struct change *stop = args->userdata;
	const struct restart r = {cli, stop->kind, args->arg[0],
				  cli_option_duration_us(cli, args, "timeout", STEP_TIMEOUT_US)};
	bool whole = strcmp(r.kind, "group") == 0;
	const json_t *before, *now, *resource, *group;

	call_redirect_to_member(cli, cli->err);
	before = call_get_status(cli);
	resource = whole ? NULL : field_find_by_name(before, "resources", r.name);
	group = field_find_by_name(before, "groups",
				   whole ? r.name : field_get_string(resource, "group"));
	if (field_equals(group, "wanted", "offline") || field_get_bool(resource, "stopped"))
		cli_fail_exit(cli, CLI_FAILED, "offline",
			      "%s %s is stopped. To start it: holdfast %s start %s", r.kind, r.name,
			      r.kind, r.name);
	if (whole && *field_get_string(group, "current") && field_get_bool(before, "quorate"))
		refuse_unconfirmed_node(&r, before);
	field_each (resource, before, "resources")
		if (field_equals(resource, whole ? "group" : "name", r.name))
			refuse_clone_in_maintenance(&r, before, resource);
	/*
	 * Stopping a floating IP may drop the user's SSH session. Keep running, to issue the start.
	 */
	(void)signal(SIGHUP, SIG_IGN);
	(void)signal(SIGPIPE, SIG_IGN);
	cli->keep_going = true;
	run_step(&r, cli, stop->method, r.name, NULL);
	/*
	 * Issue the start even if the stop has failed, so that the desired state does not remain
	 * "stopped".
	 */
	now = call_get_status(cli);
	if (!whole)
		start_resources_again(&r, before, now);
	else if (field_equals(field_find_by_name(now, "groups", r.name), "wanted", "offline"))
		start_group_again(&r, field_get_string(group, "current"));
	if (cli->json && !cli->failure)
		return cli_print_json(cli, json_pack("{s:s, s:s, s:b}", "command", cli->command,
						     r.kind, r.name, "done", true));
	return cli->failure;
}
