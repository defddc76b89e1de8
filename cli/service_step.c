/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs a step of a `holdfast service` command on a node (cli/application/step.c). */
#include "cli/call.h"
#include "cli/service.h"
#include "cli/text.h"
#include "include/status.h"

#include <string.h>

#define STEP_TIMEOUT_US (60 * USEC_PER_SEC)
/*
 * A standby may wait for two rehearsals, or fetch a few hundred files one by one. A directory may
 * have millions of files.
 */
#define STANDBY_TIMEOUT_US (600 * USEC_PER_SEC)

const json_t *service_run_step(const struct service *s, const char *node, const char *unit,
			       const char *step, json_t *input)
{
	struct cli target = cli_copy_nonfatal(s->cli);
	uint64_t timeout_us = strstr(step, "-standby") || strstr(step, "-directory")
				      ? STANDBY_TIMEOUT_US
				      : STEP_TIMEOUT_US;
	const json_t *output;

	if (strcmp(step, "start") == 0 || strcmp(step, "stop") == 0)
		timeout_us += (uint64_t)(field_get_int(s->options, "start_limit_us") +
					 2 * field_get_int(s->options, "stop_limit_us"));
	target.json = false; /* Standard output is reserved for the final result. */
	target.host = node;
	output = json_object_get(call_agent(&target, "UnitStep",
					    json_pack("{s:s, s:s, s:s*, s:o}", "unit", unit, "step",
						      step, "mount_point", s->mount_point, "input",
						      input ?: json_object()),
					    timeout_us),
				 "output");
	if (!json_object_get(output, "failure"))
		return output;
	text_printf(s->cli->err, "%s: %s\n", node, field_get_string(output, "failure"));
	return NULL;
}
