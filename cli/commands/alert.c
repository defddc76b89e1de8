/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast alert test`. The request and the results are events, so the test uses the same service
 * and the same channels as a real alert.
 */
#include "cli/call.h"
#include "cli/text.h"
#include "include/status.h"
#include "lib/util/clock.h"

#include <string.h>
#include <unistd.h>

#define WAIT_US (20 * USEC_PER_SEC)
#define POLL_US (200 * USEC_PER_MSEC)

/* Returns an object with an empty result for each node that could send an alert. */
static json_t *list_senders(struct cli *cli)
{
	_cleanup_json_ json_t *status = call_get_status(cli);
	json_t *results = json_object();
	const json_t *node;

	field_each (node, status, "nodes")
		if (field_equals(node, "state", "member") && !field_get_bool(node, "keyless"))
			(void)json_object_set_new(results, field_get_string(node, "name"),
						  json_null());
	return results;
}

/* Returns the number of nodes that have answered. The text of an answer is "ID CHANNELS". */
static size_t read_answers(struct cli *cli, const char *id, json_int_t *since, json_t *results)
{
	_cleanup_json_ json_t *reply =
		call_agent(cli, "GetEvents", json_pack("{s:I}", "since", *since), CALL_TIMEOUT_US);
	const json_t *event;
	size_t n = 0;

	field_each (event, reply, "events") {
		const char *text = field_get_string(event, "text");
		const char *node = field_get_string(event, "origin");
		bool sent = field_equals(event, "name", "alert-sent");

		*since = field_get_int(event, "number");
		if ((!sent && !field_equals(event, "name", "alert-failed")) ||
		    strncmp(text, id, strlen(id)) != 0 || text[strlen(id)] != ' ' ||
		    !json_is_null(json_object_get(results, node)))
			continue;
		(void)json_object_set_new(
			results, node,
			json_pack("{s:b, s:s}", "sent", sent, "channels", text + strlen(id) + 1));
		n++;
	}
	return n;
}

static void print_result(struct cli *cli, const char *node, const json_t *result)
{
	if (json_is_null(result))
		text_printf(cli->out,
			    "%s: no answer. Set alert_mail or alert_snmp, or check there: "
			    "systemctl status holdfast-notify\n",
			    node);
	else if (field_get_bool(result, "sent"))
		text_printf(cli->out, "%s: sent (%s)\n", node,
			    field_get_string(result, "channels"));
	else
		text_printf(cli->out,
			    "%s: failed (%s). For details, run there: journalctl -u "
			    "holdfast-notify\n",
			    node, field_get_string(result, "channels"));
}

enum cli_exit cli_alert_test(struct cli *cli, const struct cli_args *)
{
	const ha_time deadline = ha_time_add(clock_boottime(), WAIT_US);
	_cleanup_json_ json_t *results = list_senders(cli);
	_cleanup_json_ json_t *newest =
		call_agent(cli, "GetEvents", json_pack("{s:i}", "limit", 1), CALL_TIMEOUT_US);
	_cleanup_json_ json_t *test = call_agent(cli, "AlertTest", NULL, CALL_TIMEOUT_US);
	json_int_t since =
		field_get_int(json_array_get(field_get_array(newest, "events"), 0), "number");
	size_t answers = 0;
	bool all_sent = true;
	const char *node;
	json_t *result;

	(void)fputs("Each node sends a test message...\n", cli_progress_stream(cli));
	(void)fflush(cli_progress_stream(cli));
	while (answers < json_object_size(results) &&
	       !ha_time_reached(deadline, clock_boottime())) {
		(void)usleep(POLL_US);
		answers += read_answers(cli, field_get_string(test, "incident"), &since, results);
	}
	json_object_foreach (results, node, result) {
		all_sent &= field_get_bool(result, "sent");
		if (!cli->json)
			print_result(cli, node, result);
	}
	if (cli->json)
		(void)cli_print_json(cli, json_pack("{s:s, s:O}", "incident",
						    field_get_string(test, "incident"), "nodes",
						    results));
	return all_sent ? CLI_OK : CLI_FAILED;
}
