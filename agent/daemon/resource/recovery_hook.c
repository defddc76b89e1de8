/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The daemon's side of monitors: passes their results to the core, and runs the hooks that precede
 * a recovery step (docs/design/operations.md, M5).
 */
#include "agent/daemon/resource/recovery_hook.h"

#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define PATH_VARIABLE "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
#define VARIABLE_SIZE 80

/* ---- monitor results ---- */

/* Handles the result of a resource's built-in check, as opposed to a configured monitor. */
static void handle_resource_check_result(struct daemon_context *ctx, uint16_t resource,
					 uint8_t status, const char *text)
{
	struct event event = context_make_event(ctx, EVENT_RESOURCE_CHECK);

	if (status == MONITOR_ERROR) {
		ctx->post_event(ctx, &(struct core_event){.type = CORE_EVENT_RESOURCE_LOST,
							  .resource_lost = {.resource = resource,
									    .text = text}});
	} else if (status == MONITOR_CAUTION) {
		event.resource = resource;
		event.group = ctx->config->resources[resource].group;
		(void)snprintf(event.text, sizeof event.text, "%s", text);
		ctx->log_event(ctx, &event);
	}
}

static void on_monitor_result(uint16_t monitor, uint8_t status, const char *text, void *userdata)
{
	struct daemon_context *ctx = userdata;
	uint16_t n = ctx->config->n_monitors;

	if (monitor >= n) {
		handle_resource_check_result(ctx, (uint16_t)(monitor - n), status, text);
		return;
	}
	ctx->post_event(ctx,
			&(struct core_event){
				.type = CORE_EVENT_MONITOR,
				.monitor = {.monitor = monitor, .status = status, .text = text}});
}

static void on_monitor_batch_done(void *userdata)
{
	struct daemon_context *ctx = userdata;

	ctx->run_iteration(ctx);
}

static void on_monitor_process_died(const char *text, uint64_t again_us, void *userdata)
{
	context_log_event(userdata, EVENT_MONITORS_DIED, again_us, 0, text);
}

int recovery_hook_start_monitors(struct daemon_context *ctx, struct monitors **ret)
{
	const struct monitors_config config = {
		.event = ctx->event,
		.priority = AGENT_PRIORITY_EXEC,
		.jobs = ctx->worker,
		.config = ctx->config,
		.text = ctx->config_text,
		.on_result = on_monitor_result,
		.on_batch_end = on_monitor_batch_done,
		.on_process_died = on_monitor_process_died,
		.userdata = ctx,
	};

	return monitor_new(&config, ret);
}

/* ---- hooks ---- */

static void post_hook_result(struct daemon_context *ctx, uint32_t operation, bool ok,
			     const char *text)
{
	ctx->post_event(ctx,
			&(struct core_event){
				.type = CORE_EVENT_SCRIPT_DONE,
				.script_done = {.operation = operation, .ok = ok, .text = text}});
}

static char **get_hook_argv(const struct monitor_config *m, uint8_t stage, const char **ret_action)
{
	switch ((enum recovery_step)stage) {
	case RECOVERY_RESTART:
		*ret_action = "RESTART";
		return m->before_restart;
	case RECOVERY_FAILOVER:
		*ret_action = "FAILOVER";
		return m->before_failover;
	case RECOVERY_FINAL:
		*ret_action = "FINALACTION";
		return m->before_final;
	case RECOVERY_STEP_COUNT_:
	default:
		*ret_action = "";
		return NULL;
	}
}

static void on_hook_exit(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct recovery_hooks *hooks = userdata;
	struct recovery_hook *hook = hooks->slots;
	char timeout_text[EVENT_TEXT_SIZE], limit[DURATION_STRLEN];

	while (hook->job != job)
		hook++;
	(void)snprintf(timeout_text, sizeof timeout_text, "timed out after %s",
		       format_duration(limit, hook->limit_us));
	post_hook_result(hooks->ctx, hook->operation, proc_succeeded(end),
			 end->aborted ? timeout_text : end->text);
	hook->job = 0;
	hooks->ctx->run_iteration(hooks->ctx);
}

static int spawn_hook_program(struct recovery_hooks *hooks, const struct core_action *action)
{
	const struct monitor_config *m = &hooks->ctx->config->monitors[action->script.monitor];
	char path[] = PATH_VARIABLE, user[] = "USER=root", logname[] = "LOGNAME=root";
	char name[VARIABLE_SIZE], step[VARIABLE_SIZE], restarts[VARIABLE_SIZE],
		failovers[VARIABLE_SIZE];
	char *env[] = {path, user, logname, name, step, restarts, failovers, NULL};
	struct core_monitor_info info;
	const char *action_name;
	const struct proc_program program = {
		.name = m->name,
		.argv = get_hook_argv(m, action->script.step, &action_name),
		.env = env,
		.timeout_us = m->script_timeout_us,
	};

	if (!program.argv)
		return -ENOENT;
	(void)snprintf(name, sizeof name, "CLP_MONITORNAME=%s", m->name);
	(void)snprintf(step, sizeof step, "CLP_ACTION=%s", action_name);
	core_get_monitor_info(hooks->ctx->core, action->script.monitor, &info);
	(void)snprintf(restarts, sizeof restarts, "CLP_RESTARTCOUNT=%u",
		       info.on[hooks->ctx->self].restarts);
	(void)snprintf(failovers, sizeof failovers, "CLP_FAILOVERCOUNT=%u",
		       info.on[hooks->ctx->self].failovers);
	return proc_job_start(hooks->ctx->jobs, &program, on_hook_exit, hooks);
}

static struct recovery_hook *find_free_hook_slot(struct recovery_hooks *hooks)
{
	for (unsigned int i = 0; i < MONITORS_MAX; i++)
		if (!hooks->slots[i].job)
			return &hooks->slots[i];
	return NULL;
}

void recovery_hook_run(struct recovery_hooks *hooks, const struct core_action *action)
{
	const struct monitor_config *m = &hooks->ctx->config->monitors[action->script.monitor];
	struct recovery_hook *hook = find_free_hook_slot(hooks);
	char text[EVENT_TEXT_SIZE];
	int r = hook ? spawn_hook_program(hooks, action) : -EAGAIN;

	if (r < 0) {
		(void)snprintf(text, sizeof text, "cannot start a process: %s", strerror(-r));
		post_hook_result(hooks->ctx, action->script.operation, false, text);
		return;
	}
	*hook = (struct recovery_hook){.job = (uint32_t)r,
				       .operation = action->script.operation,
				       .limit_us = m->script_timeout_us};
}
