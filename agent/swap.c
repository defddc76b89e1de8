/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * One configuration in the place of another, within a running agent. Everything that can fail is
 * done first; from then on all drivers change over in one go, and what runs keeps its numbers of
 * operations and addresses while its index becomes another one.
 */
#include "agent/agent.h"
#include "agent/api/apply.h"

#include "agent/files/files.h"
#include "agent/modules.h"
#include "agent/resume.h"
#include "agent/stage.h"
#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define AGAIN_US (100 * USEC_PER_MSEC)

/* What is made before the change. */
struct fresh {
	struct core_config *core_config;
	struct core *core;
	struct queue queue;
};

static void fresh_done(struct fresh *fresh)
{
	free(fresh->core_config);
	fresh->core = core_free(fresh->core);
	queue_done(&fresh->queue);
}

/* ---- what forbids it ---- */

/* Rule C4. A stop that goes on is that of the old configuration: it is ended first. */
static int check_stopped(struct agent *agent, const struct config *config, char why[APPLY_PROBLEM])
{
	const struct host *host = &agent->host;

	if (!apply_can_take(host, config, host->self, true, why))
		return -EBUSY;
	for (uint16_t i = 0; i < host->config->n_resources; i++) {
		if (core_resource_state(host->core, i, host->self) != RESOURCE_STOPPING ||
		    config_fate(host->config, config, i) == CONFIG_KEEPS)
			continue;
		resources_end_stop(agent->resources, i);
		(void)snprintf(why, APPLY_PROBLEM,
			       "resource %s is changed or removed, but still stopping. Its stop "
			       "is being aborted",
			       host->config->resources[i].name);
		return -EBUSY;
	}
	return 0;
}

static int make(struct agent *agent, const struct config *config, uint64_t generation,
		struct fresh *fresh)
{
	fresh->core_config = calloc(1, sizeof *fresh->core_config);
	if (queue_init(&fresh->queue, config) < 0 || !fresh->core_config)
		return -ENOMEM;
	config_to_core(config, agent->host.self, fresh->core_config);
	fresh->core_config->config_generation = generation;
	fresh->core_config->kernel = agent->kernel.programs != NULL;
	return core_reconfigure(agent->host.core, fresh->core_config, &fresh->core);
}

/* ---- the change ---- */

static void change_heartbeat(struct agent *agent)
{
	const struct config *config = agent->host.config;
	const struct hb_limits limits = {
		.n_nodes = config->n_nodes,
		.n_groups = config->n_groups,
		.n_resources = config->n_resources,
		.n_monitors = config->n_monitors,
		.n_volumes = config_core_volumes(config),
		.objects_hash = config->objects_hash,
	};

	hb_lan_set_objects(agent->lan, &limits);
	hb_lan_set_timing(agent->lan, config->timing.timeout_us, config->timing.late_percent);
}

static void change_core(struct agent *agent, struct fresh *fresh)
{
	if (agent->trace)
		trace_reconfigure(agent->trace, clock_boot(), fresh->core_config);
	agent->host.core =
		resume_place(agent->resume, TAKE_PTR(fresh->core), fresh->core_config->config_hash);
	resume_note_text(agent->resume, agent->apply->pending_text);
	queue_done(&agent->queue);
	agent->queue = fresh->queue;
	fresh->queue = (struct queue){0};
	agent->peers_changed = agent->resources_changed = true;
}

static int swap(struct agent *agent, uint64_t generation, char why[APPLY_PROBLEM])
{
	_cleanup_(fresh_done) struct fresh fresh = {0};
	struct config *config = agent->apply->pending, *old = agent->host.config;
	int r = check_stopped(agent, config, why);

	if (r < 0)
		return r;
	r = make(agent, config, generation, &fresh);
	if (r < 0) {
		(void)snprintf(why, APPLY_PROBLEM, "%s",
			       r == -EBUSY ? "a group that loses a resource must be stopped first"
			       : r == -EADDRINUSE ? APPLY_MAY_STILL_RUN
						  : strerror(-r));
		return r;
	}
	agent->host.publish(&agent->host); /* while numbers mean what they did */
	agent->host.config = config;
	r = monitor_reconfigure(agent->monitors, config, agent->apply->pending_text);
	if (r < 0) {
		agent->host.config = old;
		(void)snprintf(why, APPLY_PROBLEM, "%s", strerror(-r));
		return r;
	}
	agent->apply->pending = NULL;
	agent->host.config = old;
	ctl_config_changed(&agent->api);
	obstacles_reload(&agent->obstacles);
	agent->host.config = config;
	resources_reload(agent->resources, config);
	change_core(agent, &fresh);
	resource_look_new(agent, old);
	obstacles_changed(&agent->obstacles, clock_boot()); /* before a new group is placed */
	change_heartbeat(agent);
	modules_reload_config(agent);
	roles_reload(&agent->roles, old);
	(void)config_free(old);
	return 0;
}

/*
 * Rule J7. Other nodes and links mean other sockets, keys and maps everywhere: the next process
 * makes them, and goes on with this core (K16). What is only half started would begin anew, and
 * whoever has ordered it would not be answered.
 */
static void hand_on(struct agent *agent, ha_time now)
{
	_cleanup_(fresh_done) struct fresh fresh = {0};
	struct apply *apply = agent->apply;
	int r;

	if (loop_starts_or_stops(agent) || ctl_config_is_awaited(&agent->api)) {
		apply->due_at = ha_time_add(now, AGAIN_US);
		return;
	}
	if (!apply_hand_on(apply, now))
		return;
	r = make(agent, apply->pending, apply->due_generation, &fresh);
	if (r < 0) {
		apply_failed(apply, now,
			     r == -EBUSY ? "a change of the cluster's members is under way"
					 : strerror(-r));
		return;
	}
	log_notice("holdfastd restarts, because nodes or links have changed in the configuration");
	agent->host.publish(&agent->host);
	change_core(agent, &fresh);
	resume_hand_over(agent->resume);
	/* without a memory that it could go on with, it begins anew */
	(void)sd_event_exit(agent->host.event, AGENT_EXIT_AGAIN);
}

static void on_warnings(void *userdata, bool ok, const char *answer, size_t)
{
	if (ok)
		warnings_config(userdata, answer);
	else
		log_warning("cannot find the warnings of the configuration: %s", answer);
}

void swap_find_warnings(struct agent *agent, bool log)
{
	const struct files_job job = {
		.lane = FILES_NETWORK, /* nothing that starts a group waits there */
		.limit_us = 30 * USEC_PER_SEC,
		.args = {"warnings", agent->apply->path, log ? "log" : "quiet"},
		.text = agent->apply->text,
		.n = strlen(agent->apply->text),
		.done = on_warnings,
		.userdata = &agent->warnings,
	};
	int r = files_run(agent->files, &job);

	if (r < 0)
		on_warnings(NULL, false, strerror(-r), 0);
}

bool swap_settle(struct agent *agent, ha_time now)
{
	struct apply *apply = agent->apply;
	char why[APPLY_PROBLEM] = "";
	int r;

	if (!apply_is_due(apply, now))
		return false;
	if (apply->pending_successor) {
		hand_on(agent, now);
		return false;
	}
	r = swap(agent, apply->due_generation, why);
	if (r < 0) {
		apply_failed(apply, now, why);
		return false;
	}
	apply_done(apply, now);
	swap_find_warnings(agent, false);
	return true;
}
