/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast cluster force-quorum`: lets the last node serve (docs/design/voters.md, V17). */
#include "cli/call.h"
#include "cli/text.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <poll.h>

#define CONFIRM_OPTION "i-checked-that-they-are-off"
/* A view needs two timeouts, and a parked group may have to stop before its replica is promoted. */
#define STEP_TIMEOUT_US (120 * USEC_PER_SEC)
#define POLL_MS		200

static bool needs_promotion(const json_t *replica)
{
	return field_equals(replica, "state", "maybe-stale") ||
	       field_equals(replica, "state", "stale");
}

static bool may_lose_data(const json_t *plan)
{
	const json_t *replica;

	field_each (replica, plan, "replicas")
		if (needs_promotion(replica))
			return true;
	return false;
}

static void print_replica(FILE *out, const json_t *replica)
{
	json_int_t since_us = field_get_int(replica, "stale_since_wall_us");
	uint64_t now_us = clock_wall_us();
	char span[DURATION_STRLEN];

	text_printf(out, "  %s: ", field_get_string(replica, "name"));
	if (field_equals(replica, "state", "current"))
		fputs("has every acknowledged write", out);
	else if (field_equals(replica, "state", "elsewhere"))
		fputs("is not promoted, because another node may have the better replica", out);
	else if (field_equals(replica, "state", "maybe-stale"))
		fputs("may be stale, because the other nodes may have newer writes", out);
	else if (since_us && (uint64_t)since_us < now_us)
		text_printf(out, "STALE for %s",
			    format_time_span(span, now_us - (uint64_t)since_us));
	else
		fputs("STALE", out);
	if (*field_get_string(replica, "last_owner"))
		text_printf(out, " (last known owner: %s)",
			    field_get_string(replica, "last_owner"));
	fputc('\n', out);
}

static void print_plan(FILE *out, const json_t *plan)
{
	const char *node = field_get_string(plan, "node");
	const json_t *replica;

	text_printf(out, "%s will have quorum by itself. These nodes must be off: ", node);
	text_put_joined(out, field_get_array(plan, "absent"), ", ");
	text_printf(out,
		    "\nHoldfast cannot verify that. If they run, the groups run twice, which can "
		    "destroy their data.\n"
		    "Keep them off until they can reach %s and have this version of Holdfast.\n",
		    node);
	if (field_get_bool(plan, "may_lack_records"))
		text_printf(out, "Any commands that they have accepted without %s are lost.\n",
			    node);
	if (json_array_size(field_get_array(plan, "replicas")))
		text_printf(out, "The data on %s:\n", node);
	field_each (replica, plan, "replicas")
		print_replica(out, replica);
}

static void require_consent(struct cli *cli, const struct cli_args *args, const json_t *plan)
{
	bool lossy = may_lose_data(plan);

	if (!cli_has_option(args, CONFIRM_OPTION))
		cli_fail_exit(cli, CLI_USAGE, "NotConfirmed",
			      "nothing was changed. To proceed: holdfast cluster force-quorum "
			      "--" CONFIRM_OPTION "%s",
			      lossy ? " --accept-data-loss" : "");
	if (lossy && !cli_has_option(args, "accept-data-loss"))
		cli_fail_exit(
			cli, CLI_FAILED, "data-loss",
			"nothing was changed, because newer writes on the other nodes would be "
			"lost. To proceed anyway, add --accept-data-loss");
}

static _Noreturn void fail_with_quorum(struct cli *cli, const char *node)
{
	cli_fail_exit(cli, CLI_FAILED, "HasQuorum", "%s has quorum, so nothing was changed", node);
}

/* Returns false if enough nodes have returned meanwhile. No replica may then be promoted. */
static bool force_quorum(struct cli *cli, bool accept_data_loss)
{
	_cleanup_json_ json_t *reply = call_agent(
		cli, "ClusterForceQuorum", json_pack("{s:b}", "accept_data_loss", accept_data_loss),
		CALL_TIMEOUT_US);

	return field_equals(reply, "outcome", "accepted");
}

static void wait_for_quorum(struct cli *cli)
{
	ha_time end = ha_time_add(clock_boottime(), STEP_TIMEOUT_US);

	do {
		_cleanup_json_ json_t *status = call_get_status(cli);

		if (field_get_bool(status, "quorate"))
			return;
		(void)poll(NULL, 0, POLL_MS);
	} while (ha_time_before(clock_boottime(), end));
	cli_fail_exit(cli, CLI_FAILED, "NoQuorum",
		      "this node has not formed a cluster. For the reason: holdfast status");
}

static bool try_promotion(struct cli *cli, const char *node, const char *name)
{
	_cleanup_json_ json_t *reply =
		call_agent(cli, "VolumePromote",
			   json_pack("{s:s, s:s, s:b, s:b}", "volume", name, "node", node,
				     "accept_data_loss", true, "wait", false),
			   CALL_TIMEOUT_US);

	return reply != NULL;
}

/* The promotion is refused until the replica has reported its state, and its group has stopped. */
static bool promote_replica(struct cli *cli, const char *node, const char *name)
{
	ha_time end = ha_time_add(clock_boottime(), STEP_TIMEOUT_US);
	struct cli quiet = cli_copy_quiet(cli), last = cli_copy_nonfatal(cli);

	text_printf(cli_progress_stream(cli), "Promoting the replica of %s on %s.\n", name, node);
	while (ha_time_before(clock_boottime(), end)) {
		if (try_promotion(&quiet, node, name))
			return true;
		(void)poll(NULL, 0, 5 * POLL_MS);
	}
	last.json = false;
	return try_promotion(&last, node, name);
}

enum cli_exit cli_cluster_force_quorum(struct cli *cli, const struct cli_args *args)
{
	_cleanup_json_ json_t *plan = call_read_only_method(cli, "GetQuorumPlan");
	const char *node = field_get_string(plan, "node");
	const json_t *replica;
	bool promoted = true;

	if (field_get_bool(plan, "quorate"))
		fail_with_quorum(cli, node);
	print_plan(cli_progress_stream(cli), plan);
	fflush(cli_progress_stream(cli));
	require_consent(cli, args, plan);
	if (!force_quorum(cli, cli_has_option(args, "accept-data-loss")))
		fail_with_quorum(cli, node);
	wait_for_quorum(cli);
	field_each (replica, plan, "replicas")
		if (needs_promotion(replica))
			promoted &= promote_replica(cli, node, field_get_string(replica, "name"));
	if (!promoted)
		cli_fail_exit(
			cli, CLI_FAILED, "NotPromoted",
			"%s has quorum, but not all of its replicas could be promoted. For the "
			"next step: holdfast status",
			node);
	if (cli->json)
		return cli_print_json(cli, json_pack("{s:s, s:O, s:O}", "node", node, "absent",
						     json_object_get(plan, "absent"), "replicas",
						     json_object_get(plan, "replicas")));
	text_printf(cli->out, "%s has quorum. To see which groups have started: holdfast status\n",
		    node);
	return CLI_OK;
}
