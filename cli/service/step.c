/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What all parts of the `service` commands use: plans, other commands, steps and signals. */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "lib/util/file.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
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

void service_make_plan(struct service *s, const char *subcommand)
{
	char *argv[] = {(char *)TOOL, (char *)(uintptr_t)subcommand, NULL};

	if (json_object_update_new(s->options,
				   json_pack("{s:s, s:s, s:s, s:O*}", "text", s->old_text, "unit",
					     s->unit, "name", s->name, "units",
					     json_object_get(s->resolved, "units"))) < 0)
		cli_usage_error(s->cli, "the configuration must be valid UTF-8");
	s->plan = tool_run_and_parse_json(s->cli, argv, s->options);
}

bool service_relies_on_isolation(const struct service *s)
{
	return field_get_bool(s->plan, "isolated") && !field_get_bool(s->plan, "best_effort");
}

void service_forgo_isolation(const struct service *s, const char *format, ...)
{
	char reason[SERVICE_LINE_SIZE];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(reason, sizeof reason, format, args);
	va_end(args);
	if (!json_object_get(s->options, "not_isolated_because"))
		(void)json_object_set_new(s->options, "not_isolated_because",
					  status_string_to_json(reason));
}

json_t *service_run_command(struct cli *cli, const char *const words[], FILE *err)
{
	const char *argv[16] = {"holdfast"};
	FILE *out = cli_capture_open();
	_cleanup_free_ char *text = NULL;
	size_t n = 1;

	if (!out)
		cli_fail_exit(cli, CLI_FAILED, "Error", "%s", strerror(errno));
	while (*words)
		argv[n++] = *words++;
	memcpy(argv + n,
	       (const char *[]){"--json", "--socket", cli->socket, cli->host ? "--host" : NULL,
				cli->host},
	       5 * sizeof *argv);
	cli->failure = cli->run_nested((char **)argv, cli->in, out, err);
	text = cli_capture_finish(out);
	return cli->failure == CLI_OK && text ? json_loads(text, 0, NULL) : NULL;
}

json_t *service_apply_text(struct cli *cli, const char *text, const char *option,
			   enum apply_output output)
{
	_cleanup_close_ int fd = file_create_memfd("service", text, strlen(text));
	FILE *err = output == PRINT_ALWAYS ? NULL : cli_capture_open();
	_cleanup_free_ char *messages = NULL;
	json_t *result;
	char path[32];

	if (fd < 0)
		cli_fail_exit(cli, CLI_FAILED, "Error", "%s", strerror(-fd));
	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	result = service_run_command(
		cli, (const char *[]){"config", "apply", path, "--yes", option, NULL},
		err ?: cli->err);
	messages = err ? cli_capture_finish(err) : NULL;
	if (!result && messages)
		fputs(messages, cli->err);
	return result;
}

bool service_is_config_active(struct cli *cli, const char *expected)
{
	_cleanup_free_ char *text = config_fetch_text(cli);

	return strcmp(text, expected) == 0;
}

static const int interrupting_signals[] = {SIGINT, SIGTERM, SIGHUP};

void service_defer_signals(void)
{
	struct sigaction action;
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGPIPE);
	/* A blocked signal becomes pending even if it is ignored, as SIGHUP is under nohup. */
	for (size_t i = 0; i < sizeof interrupting_signals / sizeof *interrupting_signals; i++)
		if (sigaction(interrupting_signals[i], NULL, &action) == 0 &&
		    action.sa_handler != SIG_IGN)
			(void)sigaddset(&set, interrupting_signals[i]);
	(void)sigprocmask(SIG_BLOCK, &set, NULL);
}

bool service_is_interrupted(struct service *s)
{
	sigset_t pending;

	(void)sigpending(&pending);
	for (size_t i = 0; i < sizeof interrupting_signals / sizeof *interrupting_signals; i++)
		s->interrupted |= sigismember(&pending, interrupting_signals[i]) > 0;
	if (s->interrupted)
		(void)snprintf(s->failure, sizeof s->failure, "the command was interrupted");
	return s->interrupted;
}
