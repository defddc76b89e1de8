/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Replaces the configuration of a running daemon. All steps that can fail are done first, and then
 * all modules switch at once. Running resources and their operations in progress are not
 * interrupted, although resource indexes may change.
 */
#include "agent/daemon/agent.h"
#include "agent/daemon/api/config_txn.h"

#include "agent/daemon/worker_client.h"
#include "agent/daemon/modules.h"
#include "lib/startup/hot_restart.h"
#include "agent/daemon/resource/recovery_hook.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define RETRY_INTERVAL_US (100 * USEC_PER_MSEC)

/* The objects that are allocated before the daemon switches to the new configuration. */
struct prepared_reload {
	struct core_config *core_config;
	struct core *core;
	struct event_queue queue;
};

static void free_prepared_reload(struct prepared_reload *prepared)
{
	free(prepared->core_config);
	prepared->core = core_free(prepared->core);
	event_queue_destroy(&prepared->queue);
}

/* ---- preconditions ---- */

/*
 * Checks that the resources that `config` changes or removes are stopped (C4). Returns 0, or -EBUSY
 * with the reason in `errmsg`. A stop that is still in progress uses the old configuration, so it
 * is aborted.
 */
static int check_changed_are_stopped(struct agent *agent, const struct config *config,
				     char errmsg[CONFIG_TXN_ERROR_SIZE])
{
	struct daemon_context *ctx = &agent->ctx;

	if (!config_txn_node_can_apply(ctx, config, ctx->self, LEAVE_AS_AGREED, errmsg)) {
		ctx->post_event(ctx, &(struct core_event){.type = CORE_EVENT_CONFIG_BLOCKED});
		return -EBUSY;
	}
	for (uint16_t i = 0; i < ctx->config->n_resources; i++) {
		if (core_get_resource_state(ctx->core, i, ctx->self) != RESOURCE_STOPPING ||
		    config_classify_change(ctx->config, config, i) == CONFIG_RESOURCE_UNCHANGED)
			continue;
		resources_abort_stop(agent->resources, i);
		(void)snprintf(
			errmsg, CONFIG_TXN_ERROR_SIZE,
			"the new configuration changes or removes resource %s, which is still "
			"stopping. The stop operation is being aborted",
			ctx->config->resources[i].name);
		return -EBUSY;
	}
	return 0;
}

static int prepare_new_core(struct agent *agent, const struct config *config, uint64_t generation,
			    struct prepared_reload *prepared)
{
	prepared->core_config = calloc(1, sizeof *prepared->core_config);
	if (event_queue_init(&prepared->queue, config) < 0 || !prepared->core_config)
		return -ENOMEM;
	config_to_core(config, agent->ctx.self, prepared->core_config);
	prepared->core_config->config_generation = generation;
	prepared->core_config->kernel = agent->bpf.programs != NULL;
	return core_reconfigure(agent->ctx.core, prepared->core_config, &prepared->core);
}

/* ---- switching to the new configuration ---- */

static void reconfigure_heartbeat(struct agent *agent)
{
	const struct config *config = agent->ctx.config;
	const struct hb_limits limits = {
		.n_nodes = config->n_nodes,
		.n_groups = config->n_groups,
		.n_resources = config->n_resources,
		.n_monitors = config->n_monitors,
		.n_volumes = config_count_core_volumes(config),
		.objects_hash = config->objects_hash,
	};

	hb_udp_set_object_limits(agent->lan, &limits);
	hb_udp_set_timing(agent->lan, config->timing.timeout_us, config->timing.late_percent);
}

static void switch_to_new_core(struct agent *agent, struct prepared_reload *prepared)
{
	if (agent->trace)
		trace_record_reconfigure(agent->trace, clock_boottime(), prepared->core_config);
	agent->ctx.core = hot_restart_store_core(agent->hot_restart, TAKE_PTR(prepared->core),
						 prepared->core_config->config_hash);
	hot_restart_record_config(agent->hot_restart, agent->config_txn->pending.text);
	agent_save_active_config(agent->ctx.config->run_directory, agent->config_txn->pending.text);
	event_queue_destroy(&agent->queue);
	agent->queue = prepared->queue;
	prepared->queue = (struct event_queue){0};
	agent->peers_changed = agent->resources_changed = true;
}

static int activate_pending_config(struct agent *agent, uint64_t generation,
				   char errmsg[CONFIG_TXN_ERROR_SIZE])
{
	_cleanup_(free_prepared_reload) struct prepared_reload prepared = {0};
	struct config *config = agent->config_txn->pending.config, *old = agent->ctx.config;
	int r = check_changed_are_stopped(agent, config, errmsg);

	if (r < 0)
		return r;
	r = prepare_new_core(agent, config, generation, &prepared);
	if (r < 0) {
		(void)snprintf(errmsg, CONFIG_TXN_ERROR_SIZE, "%s",
			       r == -EBUSY ? "stop the group before removing one of its resources"
			       : r == -EADDRINUSE ? CONFIG_TXN_MAY_STILL_RUN
						  : strerror(-r));
		return r;
	}
	/* publish events while their indexes still match the configuration */
	agent->ctx.publish_events(&agent->ctx);
	agent->ctx.config = config;
	r = monitor_reconfigure(agent->monitors, config, agent->config_txn->pending.text);
	if (r < 0) {
		agent->ctx.config = old;
		(void)snprintf(errmsg, CONFIG_TXN_ERROR_SIZE, "%s", strerror(-r));
		return r;
	}
	agent->config_txn->pending.config = NULL;
	agent->ctx.config = old;
	api_on_config_change(&agent->api);
	agent->ctx.config = config;
	prereq_reset_for_reload(&agent->prereqs);
	resources_reload(agent->resources, config);
	switch_to_new_core(agent, &prepared);
	resource_probe_changed(agent, old);
	/* check the prerequisites before a new group is placed */
	prereq_schedule_check(&agent->prereqs, clock_boottime());
	reconfigure_heartbeat(agent);
	modules_reload_config(agent);
	roles_reload(&agent->roles, old);
	(void)config_free(old);
	return 0;
}

/*
 * Performs a hot restart to activate a configuration that changes nodes or links. Such a change
 * affects all sockets, keys and BPF maps (J7), so a new process recreates them and resumes this
 * core (K16). The restart waits for operations in progress, because an interrupted operation would
 * be repeated and its client would get no reply.
 */
static void reload_by_hot_restart(struct agent *agent, ha_time now)
{
	_cleanup_(free_prepared_reload) struct prepared_reload prepared = {0};
	struct config_txn *apply = agent->config_txn;
	int r;

	if (loop_has_resource_in_transition(agent) || fencing_is_busy(agent->fencing) ||
	    config_txn_has_waiting_client(&agent->api)) {
		apply->due_at = ha_time_add(now, RETRY_INTERVAL_US);
		return;
	}
	if (!config_txn_prepare_restart(apply, now))
		return;
	r = prepare_new_core(agent, apply->pending.config, apply->due_generation, &prepared);
	if (r < 0) {
		config_txn_retry_later(apply, now,
				       r == -EBUSY ? "a membership change is in progress"
						   : strerror(-r));
		return;
	}
	log_notice("holdfastd is restarting because the nodes, links or watchdog have changed");
	agent->ctx.publish_events(&agent->ctx);
	switch_to_new_core(agent, &prepared);
	datapath_update_votes(&agent->bpf);
	hot_restart_exit(agent->hot_restart);
	/*
	 * hot_restart_exit() returned because the state is not backed by a file, so the daemon
	 * restarts cold.
	 */
	(void)sd_event_exit(agent->ctx.event, AGENT_EXIT_REEXEC);
}

static void on_config_warnings(void *userdata, bool ok, const char *reply, size_t)
{
	if (ok)
		warnings_set_from_config(userdata, reply);
	else
		log_warning("cannot check the configuration for warnings: %s", reply);
}

void reload_collect_warnings(struct agent *agent, bool log)
{
	const struct worker_job job = {
		/*
		 * use the network queue, because a slow job in the disk queue could delay the start
		 * of a group
		 */
		.queue = WORKER_QUEUE_NETWORK,
		.limit_us = 30 * USEC_PER_SEC,
		.args = {"warnings", agent->config_txn->path, log ? "log" : "quiet"},
		.text = agent->config_txn->text,
		.n = strlen(agent->config_txn->text),
		.done = on_config_warnings,
		.userdata = &agent->warnings,
	};
	int r = worker_submit_job(agent->files, &job);

	if (r < 0)
		on_config_warnings(NULL, false, strerror(-r), 0);
}

bool reload_apply_if_due(struct agent *agent, ha_time now)
{
	struct config_txn *apply = agent->config_txn;
	char errmsg[CONFIG_TXN_ERROR_SIZE] = "";
	int r;

	if (!config_txn_is_due(apply, now))
		return false;
	if (apply->pending.hot_restart) {
		reload_by_hot_restart(agent, now);
		return false;
	}
	r = activate_pending_config(agent, apply->due_generation, errmsg);
	if (r < 0) {
		config_txn_retry_later(apply, now, errmsg);
		return false;
	}
	config_txn_complete(apply, now);
	reload_collect_warnings(agent, false);
	return true;
}
