/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/stage.h"

#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define PATH_VARIABLE "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
#define VARIABLE_SIZE 80

/* ---- verdicts ---- */

/* A verdict of a resource's own check, not of a configured monitor. */
static void resource_verdict(struct host *host, uint16_t resource, uint8_t status, const char *text)
{
	struct event event = host_event(host, EVENT_RESOURCE_CHECK);

	if (status == MONITOR_ERROR) {
		host->post(host, &(struct core_event){
					 .type = CORE_EVENT_RESOURCE_LOST,
					 .resource_lost = {.resource = resource, .text = text}});
	} else if (status == MONITOR_CAUTION) {
		event.resource = resource;
		event.group = host->config->resources[resource].group;
		(void)snprintf(event.text, sizeof event.text, "%s", text);
		host->record(host, &event);
	}
}

static void on_verdict(uint16_t monitor, uint8_t status, const char *text, void *userdata)
{
	struct host *host = userdata;
	uint16_t n = host->config->n_monitors;

	if (monitor >= n) {
		resource_verdict(host, (uint16_t)(monitor - n), status, text);
		return;
	}
	host->post(host, &(struct core_event){
				 .type = CORE_EVENT_MONITOR,
				 .monitor = {.monitor = monitor, .status = status, .text = text}});
}

static void on_settled(void *userdata)
{
	struct host *host = userdata;

	host->turn(host);
}

static void on_died(const char *text, uint64_t again_us, void *userdata)
{
	host_say(userdata, EVENT_MONITORS_DIED, again_us, 0, text);
}

int stage_new(struct host *host, struct monitors **ret)
{
	const struct monitors_config config = {
		.event = host->event,
		.priority = AGENT_PRIORITY_EXEC,
		.jobs = host->work,
		.config = host->config,
		.text = host->text,
		.verdict = on_verdict,
		.settled = on_settled,
		.died = on_died,
		.userdata = host,
	};

	return monitor_new(&config, ret);
}

/* ---- programs ---- */

static void answer(struct host *host, uint32_t operation, bool ok, const char *text)
{
	host->post(host, &(struct core_event){
				 .type = CORE_EVENT_SCRIPT_DONE,
				 .script_done = {.operation = operation, .ok = ok, .text = text}});
}

static char **argv_of(const struct monitor_config *m, uint8_t stage, const char **ret_action)
{
	switch ((enum recovery_stage)stage) {
	case STAGE_RESTART:
		*ret_action = "RESTART";
		return m->before_restart;
	case STAGE_FAILOVER:
		*ret_action = "FAILOVER";
		return m->before_failover;
	case STAGE_FINAL:
		*ret_action = "FINALACTION";
		return m->before_final;
	case STAGE_COUNT_:
	default:
		*ret_action = "";
		return NULL;
	}
}

static void program_done(uint32_t job, const struct proc_end *end, void *userdata)
{
	struct stages *stages = userdata;
	struct stage *stage = stages->of;
	char cut[EVENT_TEXT_SIZE], limit[DURATION_STRLEN];

	while (stage->job != job)
		stage++;
	(void)snprintf(cut, sizeof cut, "stopped, because it took longer than %s",
		       format_duration(limit, stage->limit_us));
	answer(stages->host, stage->operation, proc_is_good(end), end->cut ? cut : end->text);
	stage->job = 0;
	stages->host->turn(stages->host);
}

static int run_program(struct stages *stages, const struct core_action *action)
{
	const struct monitor_config *m = &stages->host->config->monitors[action->script.monitor];
	char path[] = PATH_VARIABLE, user[] = "USER=root", logname[] = "LOGNAME=root";
	char name[VARIABLE_SIZE], step[VARIABLE_SIZE], restarts[VARIABLE_SIZE],
		failovers[VARIABLE_SIZE];
	char *env[] = {path, user, logname, name, step, restarts, failovers, NULL};
	struct core_monitor_info info;
	const char *word;
	const struct proc_program program = {
		.name = m->name,
		.argv = argv_of(m, action->script.stage, &word),
		.env = env,
		.limit_us = m->script_timeout_us,
	};

	if (!program.argv)
		return -ENOENT;
	(void)snprintf(name, sizeof name, "CLP_MONITORNAME=%s", m->name);
	(void)snprintf(step, sizeof step, "CLP_ACTION=%s", word);
	core_monitor_info(stages->host->core, action->script.monitor, &info);
	(void)snprintf(restarts, sizeof restarts, "CLP_RESTARTCOUNT=%u",
		       info.on[stages->host->self].restarts);
	(void)snprintf(failovers, sizeof failovers, "CLP_FAILOVERCOUNT=%u",
		       info.on[stages->host->self].failovers);
	return proc_job_run(stages->host->jobs, &program, program_done, stages);
}

static struct stage *free_place(struct stages *stages)
{
	for (unsigned int i = 0; i < MONITORS_MAX; i++)
		if (!stages->of[i].job)
			return &stages->of[i];
	return NULL;
}

void stage_run(struct stages *stages, const struct core_action *action)
{
	const struct monitor_config *m = &stages->host->config->monitors[action->script.monitor];
	struct stage *stage = free_place(stages);
	char text[EVENT_TEXT_SIZE];
	int r = stage ? run_program(stages, action) : -EAGAIN;

	if (r < 0) {
		(void)snprintf(text, sizeof text, "cannot start a process: %s", strerror(-r));
		answer(stages->host, action->script.operation, false, text);
		return;
	}
	*stage = (struct stage){.job = (uint32_t)r,
				.operation = action->script.operation,
				.limit_us = m->script_timeout_us};
}
