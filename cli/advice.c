/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Advice from what this node has measured: how fast a failure could be detected here. */
#include "cli/call.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "util/clock.h"

#define ENOUGH_US ((json_int_t)(7 * 86400 * USEC_PER_SEC))
#define MARGIN	  4 /* times the longest pause between heartbeats */
#define STEP_US	  10000
#define LEAST_US  30000 /* of detection_time */

/* The pauses of a node on its best link, since all others could fail but that one. */
static void look_at(const json_t *server, json_int_t *worst_us, json_int_t *for_us)
{
	json_int_t best_us = 0, heard_us = 0;
	const json_t *link;

	field_each (link, server, "links") {
		json_int_t gap_us = field_integer(link, "gap_us_max");

		if (gap_us > 0 && (!best_us || gap_us < best_us)) {
			best_us = gap_us;
			heard_us = field_integer(link, "heard_us");
		}
	}
	*worst_us = best_us > *worst_us ? best_us : *worst_us;
	*for_us = heard_us < *for_us ? heard_us : *for_us;
}

void advice_print(FILE *out, const json_t *status)
{
	json_int_t worst_us = 0, for_us = INT64_MAX, could_us;
	const json_t *server;

	field_each (server, status, "servers")
		if (!field_bool(server, "self"))
			look_at(server, &worst_us, &for_us);
	could_us = (MARGIN * worst_us + STEP_US - 1) / STEP_US * STEP_US;
	could_us = could_us < LEAST_US ? LEAST_US : could_us;
	if (!worst_us || for_us < ENOUGH_US ||
	    could_us * 10 > field_integer(status, "timeout_us") * 7)
		return;
	fputs("In the last ", out);
	text_put_time(out, for_us);
	fputs(" no heartbeat came more than ", out);
	text_put_time(out, worst_us);
	fprintf(out,
		" after the one before it.\nFailures could be detected faster: detection_time = "
		"\"%lldms\"\n\n",
		(long long)could_us / 1000);
}

void advise_detection(const struct cli *cli)
{
	_cleanup_json_ json_t *status = NULL;
	struct cli quiet = call_quietly(cli);

	if (call_status(&quiet, &status) == CLI_OK)
		advice_print(cli->out, status);
	(void)fflush(cli->out);
}
