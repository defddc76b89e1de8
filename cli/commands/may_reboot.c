/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast may reboot` checks whether a node can go down now. The coordinator grants the reboot
 * lock to one node at a time (O6). The effect on the groups comes from the predictor (G95).
 */
#include "cli/call.h"
#include "cli/ssh_session.h"
#include "cli/text.h"
#include "include/status.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#define TIMEOUT_US   (300 * USEC_PER_SEC)
#define COPY_WAIT_US (20 * USEC_PER_SEC)

struct reboot_check {
	struct cli *cli;
	const char *node;
	bool holds_lock;  /* The node holds the reboot lock. */
	bool awaits_copy; /* One of the reasons ends by itself (G120). */
	json_t *reasons;
	ha_time deadline;
};

static void __attribute__((format(printf, 2, 3)))
add_blocking_reason(struct reboot_check *check, const char *format, ...)
{
	char text[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof text, format, args);
	va_end(args);
	(void)json_array_append_new(check->reasons, status_string_to_json(text));
}

/* ---- Checks ---- */

/* Blocks the reboot while another node holds the reboot lock. */
static void check_reboot_lock_free(struct reboot_check *check, const json_t *status)
{
	const json_t *server;

	field_each (server, status, "nodes") {
		const char *name = field_get_string(server, "name");

		if (strcmp(name, check->node) != 0 && field_get_bool(server, "reboot_lock"))
			add_blocking_reason(
				check,
				"node %s was stopped or is rebooting, and has not rejoined the "
				"cluster. Start it, or if it stays down, run: holdfast may reboot "
				"%s --release",
				name, name);
	}
}

/* Such a node may not come up again, and services may not start on it (P20). */
static void check_system_disks(struct reboot_check *check, const json_t *status)
{
	const json_t *problem;

	field_each (problem, field_get_object(status, "verdict"), "problems")
		if (field_equals(problem, "code", "system-disk-full"))
			add_blocking_reason(check,
					    "the system disk of node %s is full. Delete files",
					    field_get_string(problem, "object"));
}

static void check_prediction(struct reboot_check *check)
{
	_cleanup_json_ json_t *reply =
		call_agent(check->cli, "GetPrediction", NULL, CALL_TIMEOUT_US);
	const json_t *node = field_find_by_name(reply, "nodes", check->node), *item;

	if (!field_get_bool(node, "member"))
		add_blocking_reason(check, "the membership of node %s is changing", check->node);
	check->awaits_copy = field_get_bool(node, "stop_awaits_copy");
	field_each (item, node, "stop_risks")
		add_blocking_reason(check, "%s", json_string_value(item) ?: "");
	field_each (item, node, "stop_outages")
		add_blocking_reason(check, "%s", field_get_string(item, "text"));
}

static void evaluate_reboot_safety(struct reboot_check *check)
{
	_cleanup_json_ json_t *status = NULL;
	const json_t *server;

	json_array_clear(check->reasons);
	check->awaits_copy = false;
	call_redirect_to_member(check->cli, check->cli->err);
	status = call_get_status(check->cli);
	server = field_find_by_name(status, "nodes", check->node);
	if (!server)
		cli_fail_exit(check->cli, CLI_FAILED, "NoSuchNode",
			      "there is no node '%s'. To list them: holdfast node list",
			      check->node);
	check->holds_lock =
		field_get_bool(server, "reboot_lock") && field_equals(server, "mode", "stopped");
	if (check->holds_lock)
		return;
	if (field_get_bool(server, "reboot_lock")) {
		add_blocking_reason(
			check,
			"node %s is still stopping, or has not fully rejoined since it was stopped",
			check->node);
		return;
	}
	check_reboot_lock_free(check, status);
	check_system_disks(check, status);
	if (!field_get_bool(status, "quorate"))
		add_blocking_reason(check, "node %s has no quorum",
				    field_get_string(status, "self"));
	else if (field_equals(status, "mode", "maintenance"))
		add_blocking_reason(
			check,
			"groups cannot be moved while the cluster is in maintenance mode. To end "
			"it: holdfast maintenance off");
	else if (field_equals(server, "state", "unreachable") ||
		 field_equals(server, "state", "unknown"))
		add_blocking_reason(check, "node %s is unreachable", check->node);
	else if (string_array_contains(field_get_array(field_get_object(status, "view"), "members"),
				       check->node))
		check_prediction(check);
}

/* ---- Acquiring the lock ---- */

/*
 * Sends a request that acquires or releases the reboot lock. If the agent rejects the request, the
 * agent's message is recorded as a blocking reason rather than as an error, because the next
 * attempt may succeed. Returns true if the request may have taken effect.
 */
static bool send_reboot_lock_request(struct reboot_check *check, const char *method,
				     uint64_t wait_us)
{
	_cleanup_client_ struct varlink_client *client = call_connect_agent(check->cli);
	_cleanup_json_ json_t *reply = NULL;
	int r;

	if (!client)
		return false;
	r = varlink_client_call(client, method,
				json_pack("{s:s, s:b, s:b}", "node", check->node, "reboot_lock", 1,
					  "wait", wait_us > 0),
				wait_us ?: TIMEOUT_US, &reply);
	if (r == -EREMOTEIO &&
	    strcmp(varlink_client_error(client), VARLINK_INTERFACE "Refused") == 0)
		add_blocking_reason(
			check, "%s",
			field_get_string(varlink_client_error_parameters(client), "message"));
	else if (r < 0)
		(void)call_report_error(check->cli, client, r);
	else if (field_get_bool(reply, "failed"))
		add_blocking_reason(check, "%s", field_get_string(reply, "progress"));
	return r != -EREMOTEIO;
}

/* A member's status can lag, and then still shows a group as online on the stopped `node`. */
static size_t count_groups_not_back_online(const json_t *before, const json_t *now,
					   const char *node)
{
	const json_t *group;
	size_t n = 0;

	field_each (group, before, "groups") {
		const json_t *later =
			field_find_by_name(now, "groups", field_get_string(group, "name"));

		n += field_equals(group, "status", "Online") &&
		     (!field_equals(later, "status", "Online") ||
		      field_equals(later, "current", node));
	}
	return n;
}

/*
 * Acquires the reboot lock, stops the cluster service on the node, and waits until the node's
 * groups run elsewhere. If the groups do not come up elsewhere, the cluster service on the node is
 * started again.
 */
static void take_reboot_lock_and_move_groups(struct reboot_check *check)
{
	ha_time now = clock_boottime(),
		until = ha_time_max(ha_time_add(now, TIMEOUT_US), check->deadline);
	struct cli *cli = check->cli;
	_cleanup_json_ json_t *before = call_get_status(cli);
	bool moved = false, requested;

	/* Errors must not exit the process here, because that would leave the node stopped. */
	cli->keep_going = true;
	requested = send_reboot_lock_request(check, "NodeStop", ha_time_since(until, now));
	while (requested && !cli->failure && !json_array_size(check->reasons) && !moved &&
	       !ha_time_reached(until, clock_boottime())) {
		_cleanup_json_ json_t *status = NULL;

		call_redirect_to_member(cli, cli->err);
		status = call_get_status(cli);
		moved = status && count_groups_not_back_online(before, status, check->node) == 0;
		if (!moved)
			(void)usleep(100000);
	}
	if (requested && ssh_session_is_lost(cli)) { /* The shell that would reboot is gone. */
		(void)send_reboot_lock_request(check, "NodeStart", 0);
		cli_flush_and_exit(cli, CLI_FAILED);
	}
	if (requested && !moved) {
		(void)send_reboot_lock_request(check, "NodeStart", 0);
		cli_fail_exit(
			cli, CLI_FAILED, "NotMoved",
			"not all groups could be moved off node %s, so the node was returned to "
			"service. For details: holdfast status",
			check->node);
	}
	if (cli->failure)
		cli_flush_and_exit(cli, cli->failure);
	cli->keep_going = false;
	check->holds_lock = moved;
}

/* ---- Running the command ---- */

static enum cli_exit print_reboot_decision(struct reboot_check *check)
{
	bool may = json_array_size(check->reasons) == 0;

	if (check->cli->json) {
		cli_print_json(check->cli, json_pack("{s:s, s:b, s:b, s:O}", "node", check->node,
						     "safe", may, "reboot_lock", check->holds_lock,
						     "reasons", check->reasons));
		return may ? CLI_OK : CLI_FAILED;
	}
	text_printf(check->cli->out,
		    check->holds_lock ? "node %s holds the reboot lock and may reboot\n"
		    : may	      ? "node %s may reboot\n"
				      : "node %s must not reboot now:\n",
		    check->node);
	for (size_t i = 0; i < json_array_size(check->reasons); i++)
		text_printf(check->cli->out, "  %s\n",
			    json_string_value(json_array_get(check->reasons, i)));
	return may ? CLI_OK : CLI_FAILED;
}

/*
 * Checks whether the node may reboot and prints the decision. With --wait, repeats the check until
 * the reboot is allowed or the timeout expires.
 */
static enum cli_exit check_or_wait_until_reboot_allowed(struct reboot_check *check,
							const struct cli_args *args)
{
	const ha_time copied_by = ha_time_add(clock_boottime(), COPY_WAIT_US);

	for (bool reported = false;; reported = true) {
		bool waits;

		evaluate_reboot_safety(check);
		if (ssh_session_is_lost(check->cli))
			return CLI_FAILED;
		if (!json_array_size(check->reasons) && cli_has_option(args, "take") &&
		    !check->holds_lock)
			take_reboot_lock_and_move_groups(check);
		waits = cli_has_option(args, "wait") ||
			(check->awaits_copy && !ha_time_reached(copied_by, clock_boottime()));
		if (!json_array_size(check->reasons) || !waits ||
		    ha_time_reached(check->deadline, clock_boottime()))
			return print_reboot_decision(check);
		if (!reported)
			text_printf(cli_progress_stream(check->cli), "%s\n",
				    json_string_value(json_array_get(check->reasons, 0)));
		fflush(cli_progress_stream(check->cli));
		(void)sleep(1);
	}
}

enum cli_exit cli_may_reboot(struct cli *cli, const struct cli_args *args)
{
	struct reboot_check check = {.cli = cli, .reasons = json_array()};

	check.deadline = ha_time_add(clock_boottime(),
				     cli_option_duration_us(cli, args, "timeout", TIMEOUT_US));
	check.node = args->arg[0] ? args->arg[0] : field_get_string(call_get_status(cli), "self");
	if (!cli_has_option(args, "release"))
		return check_or_wait_until_reboot_allowed(&check, args);
	call_redirect_to_member(cli, cli->err);
	(void)send_reboot_lock_request(&check, "NodeStart", 0);
	if (json_array_size(check.reasons))
		cli_fail_exit(cli, CLI_FAILED, "Refused", "refused: %s",
			      json_string_value(json_array_get(check.reasons, 0)));
	if (cli->json)
		return cli_print_json(
			cli, json_pack("{s:s, s:b}", "node", check.node, "reboot_lock", 0));
	text_printf(cli->out, "node %s no longer holds the reboot lock\n", check.node);
	return CLI_OK;
}
