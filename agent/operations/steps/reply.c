/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Prints the output of a step, which holdfastd forwards to the command. */
#include "agent/operations/steps/application.h"

#include <limits.h>

int step_reply(json_t *reply)
{
	int r = json_dumpf(reply, stdout, JSON_ENSURE_ASCII);

	json_decref(reply);
	return r < 0 || fflush(stdout) != 0 ? EX_IOERR : EX_OK;
}

void step_fail(const char *format, ...)
{
	char text[PATH_MAX];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof text, format, args);
	va_end(args);
	exit(step_reply(json_pack("{s:o}", "failure", status_string_to_json(text))));
}
