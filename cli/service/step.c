/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What all parts of the `service` commands use: plans, other commands, steps and signals. */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "lib/util/conftext.h"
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
#define LONG_STEP_TIMEOUT_US (600 * USEC_PER_SEC)

struct service service_new(struct cli *cli)
{
	return (struct service){.cli = cli,
				.resolved = message_empty(resolution),
				.request = message_empty(plan_request),
				.plan = message_empty(plan),
				.data = message_keep(json_array()),
				.risks = message_keep(json_array()),
				.used = message_keep(json_array()),
				.writable = message_keep(json_array())};
}

static uint64_t get_step_timeout_us(const struct service *s, const char *step)
{
	static const char *const long_steps[] = {"check-standby", "sync-standby",
						 "inspect-directory"};

	for (size_t i = 0; i < sizeof long_steps / sizeof *long_steps; i++)
		if (strcmp(step, long_steps[i]) == 0)
			return LONG_STEP_TIMEOUT_US;
	if (strcmp(step, "start") == 0 || strcmp(step, "stop") == 0)
		return STEP_TIMEOUT_US +
		       (uint64_t)(s->request.start_limit_us + 2 * s->request.stop_limit_us);
	return STEP_TIMEOUT_US;
}

const json_t *service_run_step(const struct service *s, const char *node, const char *unit,
			       const char *step, json_t *input)
{
	struct cli target = cli_copy_nonfatal(s->cli);
	const json_t *output;

	target.json = false; /* Standard output is reserved for the final result. */
	target.host = node;
	output = json_object_get(call_agent(&target, "UnitStep",
					    json_pack("{s:s, s:s, s:s*, s:o}", "unit", unit, "step",
						      step, "mount_point", s->mount_point, "input",
						      input ?: json_object()),
					    get_step_timeout_us(s, step)),
				 "output");
	if (!json_object_get(output, "failure"))
		return output;
	text_printf(s->cli->err, "%s: %s\n", node ?: "this node",
		    field_get_string(output, "failure"));
	return NULL;
}

const json_t *service_try_step(const struct service *s, const char *node, const char *unit,
			       const char *step, json_t *input)
{
	struct cli quiet = cli_copy_quiet(s->cli);

	return service_run_step(&(struct service){.cli = &quiet}, node, unit, step, input);
}

struct unit_state service_inspect_unit(const struct service *s, const char *node, const char *unit)
{
	return message_decode(unit_state, service_run_step(s, node, unit, "inspect", NULL));
}

const char *service_get_floating_ip(const struct service *s)
{
	return message_format("%.*s", (int)strcspn(s->request.address, "/"), s->request.address);
}

bool service_is_utf8(const char *text)
{
	json_auto_t *string = json_string(text);

	return string;
}

void service_make_plan(struct service *s, const char *subcommand)
{
	char *argv[] = {(char *)TOOL, (char *)(uintptr_t)subcommand, NULL};
	json_auto_t *input = NULL;

	if (!service_is_utf8(s->old_text))
		cli_usage_error(s->cli, "the configuration must be valid UTF-8");
	s->request.text = s->old_text;
	s->request.name = s->name;
	s->request.unit = s->unit;
	s->request.units = s->resolved.units;
	input = message_encode(plan_request, &s->request);
	s->plan = message_decode(plan, tool_run_and_parse_json(s->cli, argv, input));
	if (json_array_size(s->plan.omitted_timers)) {
		s->omitted_timers = s->plan.omitted_timers;
		s->resolved.units = s->plan.kept_units;
	}
}

const char *service_find_resource(const struct service *s, const char *unit)
{
	each_item (entry, s->plan.resources)
		if (strcmp(entry->unit, unit) == 0)
			return entry->resource;
	return NULL;
}

bool service_relies_on_isolation(const struct service *s)
{
	return s->plan.isolated && !s->plan.best_effort;
}

bool service_can_forgo_isolation(const struct service *s)
{
	return s->plan.best_effort || s->plan.prefers_isolation;
}

void service_print_protection(const struct service *s, FILE *out)
{
	static const char *const texts[][2] = {
		{"isolation", "the kernel blocks its network traffic when its node loses quorum"},
		{"watchdog", "the watchdog resets a node that cannot stop it in time"},
		{"fencing", "a failed node is fenced before another node starts it"},
		{"clone", "none is needed; it runs on all nodes, and only the address moves"},
		{"none", "none; nothing prevents a second instance"}};

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		if (strcmp(s->plan.protection, texts[i][0]) == 0)
			text_printf(out, "Protection of %s: %s.\n", s->unit, texts[i][1]);
}

void service_forgo_isolation(struct service *s, const char *format, ...)
{
	char reason[SERVICE_LINE_SIZE];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(reason, sizeof reason, format, args);
	va_end(args);
	if (!*s->request.not_isolated_because)
		s->request.not_isolated_because = message_keep_text(reason);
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

/* Our text derives from the active one, so it is not outdated even if it reverts a change (C9). */
static void print_relevant_messages(char *messages, FILE *out)
{
	const char *line;

	while ((line = strsep(&messages, "\n")))
		if (*line && !strstr(line, "warning: the file reverts changes"))
			fprintf(out, "%s\n", line);
}

json_t *service_apply_text(struct cli *cli, const char *text, const char *option,
			   enum apply_output output)
{
	_cleanup_close_ int fd = file_create_memfd("service", text, strlen(text));
	FILE *err = cli_capture_open();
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
	if (!result || output == PRINT_ALWAYS)
		print_relevant_messages(messages, cli->err);
	return result;
}

bool service_is_config_active(struct cli *cli, const char *expected)
{
	_cleanup_free_ char *text = config_fetch_text(cli);

	return conftext_admin_parts_equal(text, expected);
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
