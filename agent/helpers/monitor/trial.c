/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs one check of a monitor that is not configured yet (docs/design/settings.md). */
#include "agent/helpers/monitor/worker.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define TRIAL_CONFIG                                              \
	"cluster = { name = \"trial\"; };\n"                      \
	"nodes = ( { name = \"n\"; links = \"192.0.2.1\"; } );\n" \
	"monitors = ( %s );\n"

int monitor_trial_main(void)
{
	static struct config_report report;
	json_auto_t *input = json_loadf(stdin, 0, NULL), *output = NULL;
	const char *entry = json_string_value(json_object_get(input, "monitor"));
	_cleanup_free_ char *text = NULL;
	struct monitor_update result;
	struct config *config = NULL;
	int r;

	if (!entry || asprintf(&text, TRIAL_CONFIG, entry) < 0)
		return EX_USAGE;
	if (config_load_text("the monitor", text, &config, &report) < 0 ||
	    config->n_monitors != 1 || config->monitors[0].type == MONITOR_USERSPACE) {
		log_err("the monitor is invalid, or cannot be tried");
		return EX_DATAERR;
	}
	(void)signal(SIGPIPE, SIG_IGN);
	r = monitor_check_once(config, &result);
	if (r < 0) {
		log_err("cannot run the check: %s", strerror(-r));
		return EX_OSERR;
	}
	output = json_pack("{s:b, s:s}", "passed", result.status == MONITOR_NORMAL, "text",
			   result.text);
	return json_dumpf(output, stdout, 0) < 0 || fflush(stdout) != 0 ? EX_IOERR : EX_OK;
}
