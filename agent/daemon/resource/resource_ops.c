/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Connects the resource drivers (include/resource.h) to the daemon: their callbacks, and probing of
 * local resources.
 */
#include "agent/daemon/agent.h"
#include "lib/resource/confine.h"
#include "agent/daemon/node/bpf.h"
#include "agent/daemon/orphans.h"

#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <stdio.h>
#include <string.h>

static void post_resource_event(const struct core_event *event, void *userdata)
{
	struct agent *agent = userdata;

	if (!conflicts_on_probe_result(&agent->prereqs.conflicts, event))
		event_queue_push(&agent->queue, event);
}

static void on_resource_progress(void *userdata)
{
	struct agent *agent = userdata;

	/* clone instances may need to be started, stopped or promoted now */
	agent->roles.dirty = true;
	agent->ctx.run_iteration(&agent->ctx);
}

static void on_readiness_changed(void *userdata)
{
	struct agent *agent = userdata;

	prereq_schedule_check(&agent->prereqs, clock_boottime());
}

static struct event make_resource_event(struct agent *agent, enum event_id id, uint16_t resource,
					const char *text)
{
	struct event event = context_make_event(&agent->ctx, id);

	event.resource = resource;
	event.group = agent->ctx.config->resources[resource].group;
	(void)snprintf(event.text, sizeof event.text, "%s", text);
	return event;
}

static void log_resource_event(enum event_id id, uint16_t resource, const char *text,
			       void *userdata)
{
	struct agent *agent = userdata;
	struct event event = make_resource_event(agent, id, resource, text);

	agent->ctx.log_event(&agent->ctx, &event);
}

static void log_repair(uint16_t resource, uint64_t down_us, const char *text, void *userdata)
{
	struct agent *agent = userdata;
	struct event event = make_resource_event(agent, EVENT_RESOURCE_LOST, resource, text);

	event.arg[2] = down_us;
	agent->ctx.log_event(&agent->ctx, &event);
}

/* Whether a monitor that asks the service itself has failed because it got no answer (G97). */
static bool has_check_timed_out(const struct agent *agent, uint16_t resource)
{
	for (uint16_t i = 0; i < agent->ctx.config->n_monitors; i++) {
		const struct monitor_config *m = &agent->ctx.config->monitors[i];
		struct core_monitor_info info;
		struct monitor_stats stats;

		if (m->recovery != RECOVER_RESOURCE || m->target != resource ||
		    (m->type != MONITOR_HTTP && m->type != MONITOR_TCP && m->type != MONITOR_UDP &&
		     m->type != MONITOR_SCRIPT))
			continue;
		core_get_monitor_info(agent->ctx.core, i, &info);
		monitor_get_stats(agent->monitors, i, &stats);
		if (info.on[agent->ctx.self].status == MONITOR_ERROR &&
		    stats.last_us >= m->timeout_us)
			return true;
	}
	return false;
}

static void fill_exec_context(uint16_t resource, struct exec_context *context, void *userdata)
{
	struct agent *agent = userdata;
	uint16_t g = agent->ctx.config->resources[resource].group;
	const struct group_config *group = &agent->ctx.config->groups[g];
	struct core_group_info info;
	struct core_self_info self;
	ha_time now = clock_boottime();

	core_get_group_info(agent->ctx.core, g, now, &info);
	core_get_self_info(agent->ctx.core, now, &self);
	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (group->nodes[i] == agent->ctx.self)
			context->priority = (uint8_t)(i + 1);
	context->node = agent->ctx.self;
	context->epoch = info.desired.version.epoch;
	context->fenced_nodes = node_bit(agent->ctx.self);
	for (uint8_t n = 0; n < agent->ctx.config->n_nodes; n++) {
		struct core_peer_info peer;

		core_get_peer_info(agent->ctx.core, n, now, &peer);
		context->fenced_nodes |= peer.down_confirmation == DOWN_FENCED ? node_bit(n) : 0;
	}
	context->must_stop = core_resource_must_stop(agent->ctx.core, resource);
	context->hung = context->stop && has_check_timed_out(agent, resource);
	context->unconfirmed = core_nodes_not_confirmed_stopped(agent->ctx.core, resource);
	context->leaving = agent->leaving || self.mode == NODE_MODE_STOPPING;
	context->in_maintenance = info.in_maintenance;
	context->wanted_online = info.desired.target_state == TARGET_ONLINE;
	context->restart =
		context->wanted_online && info.desired.owner == agent->ctx.self && self.lease_valid;
}

/*
 * Returns the cluster state that decides whether the local instance of a clone should run. The
 * lease is checked against the clock, because it may have expired since the core last ran.
 */
static void get_clone_instance_input(uint16_t resource, struct clone_input *ret, void *userdata)
{
	struct agent *agent = userdata;

	core_get_clone_input(agent->ctx.core, resource, ret);
	ret->lease_valid = ha_time_before(clock_boottime(), agent->bpf.lease_until);
}

static bool is_in_doubt(uint16_t resource, void *userdata)
{
	const struct agent *agent = userdata;

	return core_resource_is_in_doubt(agent->ctx.core, resource);
}

static void protect_fips(struct net_guard_request *list, size_t n, void *userdata)
{
	struct agent *agent = userdata;

	datapath_protect_fips(&agent->bpf, list, n);
}

static void unprotect_fip(const struct net_fip_config *fip, void *userdata)
{
	struct agent *agent = userdata;

	if (resources_fip_group_may_run(agent->resources, fip->family, &fip->address))
		datapath_retire_fip(&agent->bpf, fip);
	else
		datapath_unprotect_fip(&agent->bpf, fip);
}

static int offer_lease_filter(char ret_path[static PATH_MAX], char errmsg[static EVENT_TEXT_SIZE],
			      void *userdata)
{
	const struct agent *agent = userdata;
	char error[HB_ERROR_SIZE] = "";
	int r = datapath_pin_unit_filter(&agent->bpf, ret_path, error);

	(void)snprintf(errmsg, EVENT_TEXT_SIZE, "%.*s", EVENT_TEXT_SIZE - 1, error);
	return r;
}

static int get_lease_fd(void *userdata)
{
	struct agent *agent = userdata;

	return datapath_share_lease(&agent->bpf);
}

static uint64_t get_lease_generation(void *userdata)
{
	const struct agent *agent = userdata;

	return hb_bpf_get_lease_generation(agent->bpf.programs);
}

void resource_report_macs(struct agent *agent)
{
	const struct config *config = agent->ctx.config;
	struct core_event event = {.type = CORE_EVENT_MACS};
	bool complete = config_has_arbiter(config);

	for (uint16_t i = 0; complete && i < config->n_resources; i++)
		if (config->resources[i].fip)
			complete = net_fip_collect_mac(agent->net, config->resources[i].fip,
						       &event.macs);
	/*
	 * Do not report an incomplete list of MAC addresses, because the peer could then mistake
	 * this node for a machine outside the cluster.
	 */
	if (!complete)
		event.macs = (struct mac_list){0};
	if (memcmp(&event.macs, &agent->macs, sizeof agent->macs) == 0)
		return;
	agent->macs = event.macs;
	agent->ctx.post_event(&agent->ctx, &event);
}

/* A network change may affect whether groups can run here (G16). */
static void on_network_changed(bool addresses, void *userdata)
{
	struct agent *agent = userdata;

	if (addresses) {
		(void)hb_udp_reopen_links(agent->lan);
		/* a floating IP may have been added to this node by other means */
		conflicts_scan_local(&agent->prereqs.conflicts);
	}
	prereq_schedule_check(&agent->prereqs, clock_boottime());
	resource_report_macs(agent);
}

int resource_ops_init(struct agent *agent)
{
	const struct resource_context callbacks = {
		.drivers = resource_drivers,
		.config = agent->ctx.config,
		.event = agent->ctx.event,
		.priority = AGENT_PRIORITY_EXEC,
		.net = agent->net,
		.jobs = agent->ctx.jobs,
		.userdata = agent,
		.post = post_resource_event,
		.process_events = on_resource_progress,
		.readiness_changed = on_readiness_changed,
		.log_event = log_resource_event,
		.log_repair = log_repair,
		.describe = fill_exec_context,
		.is_in_doubt = is_in_doubt,
		.instance = get_clone_instance_input,
		.unprotect = unprotect_fip,
		.get_lease_filter = offer_lease_filter,
		.get_lease_fd = get_lease_fd,
		.get_lease_generation = get_lease_generation,
		.confine = confine_this_process,
		.check_isolation = confine_check_main,
		.resume_connections = confine_resume_main,
		.filter_instance = confine_instance_main,
		.network_changed = on_network_changed,
	};
	int r = resources_new(&callbacks, agent->ctx.config->run_directory, &agent->resources);

	net_set_guard(agent->net, protect_fips, agent);
	if (r < 0)
		log_err("cannot use the run directory %s: %s", agent->ctx.config->run_directory,
			strerror(-r));
	agent->prereqs.conflicts.resources = agent->resources;
	if (r < 0)
		return r;
	return tcp_client_new(&agent->ctx, agent->resources, &agent->bpf.lease_until, &agent->tcp);
}

void resource_update_health_checks(struct agent *agent)
{
	const struct config *config = agent->ctx.config;

	agent->resources_changed = agent->prereqs.storage.pause_changed = false;
	if (agent->bpf.retains)
		datapath_prune_retired_fips(&agent->bpf, agent->resources);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		uint8_t state = core_get_resource_state(agent->ctx.core, i, agent->ctx.self);

		/*
		 * Suspend the health check while a storage path is down or the group is parked,
		 * because it would time out and cause a restart (E21, L30).
		 */
		if (r->type->has_monitor && !r->everywhere)
			monitor_set_running(
				agent->monitors, monitor_index_of_resource(config, i),
				state == RESOURCE_ONLINE &&
					!core_group_is_parked(agent->ctx.core, r->group) &&
					!agent->prereqs.storage.paused[r->group],
				false);
	}
}

static bool can_host_group(const struct agent *agent, uint16_t group)
{
	const struct group_config *g = &agent->ctx.config->groups[group];

	return memchr(g->nodes, agent->ctx.self, g->n_nodes) != NULL;
}

/*
 * Probes the local resources. The core then stops any resource that runs here but should not (G22).
 * Probing a floating IP assigns the address again, so a floating IP is probed only if it should be
 * online.
 */
void resource_probe_all(struct agent *agent)
{
	const struct config *config = agent->ctx.config;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		uint8_t state = core_get_resource_state(agent->ctx.core, i, agent->ctx.self);

		if (state == RESOURCE_ONLINE ||
		    ((state == RESOURCE_OFFLINE || state == RESOURCE_STANDBY) &&
		     !config->resources[i].type->is_address &&
		     can_host_group(agent, config->resources[i].group)))
			resources_probe(agent->resources, i);
	}
}

void resource_probe_group(struct agent *agent, uint16_t group)
{
	const struct config *config = agent->ctx.config;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].group == group && !config->resources[i].fip &&
		    core_get_resource_state(agent->ctx.core, i, agent->ctx.self) ==
			    RESOURCE_OFFLINE)
			resources_probe(agent->resources, i);
}

bool resource_defer_loss(struct agent *agent, const struct core_event *event)
{
	const struct config *config = agent->ctx.config;
	uint16_t i = event->resource_lost.resource;
	struct core_group_info info;
	const char *reason = event->resource_lost.text;
	char text[EVENT_TEXT_SIZE];

	if (event->type != CORE_EVENT_RESOURCE_LOST || i >= config->n_resources ||
	    config->resources[i].type->is_address || !resource_has_probe(&config->resources[i]))
		return false;
	core_get_group_info(agent->ctx.core, config->resources[i].group, clock_boottime(), &info);
	if (!info.in_maintenance)
		return false;
	(void)snprintf(text, sizeof text, "%.45s. No recovery until maintenance mode ends",
		       reason && *reason ? reason : "unknown reason");
	if (!agent->loss_deferred[i])
		log_resource_event(EVENT_RESOURCE_LOST, i, text, agent);
	agent->loss_deferred[i] = true;
	return true;
}

void resource_probe_deferred(struct agent *agent)
{
	bool any = false;

	for (uint16_t i = 0; i < RESOURCES_MAX; i++)
		any |= agent->loss_deferred[i];
	memset(agent->loss_deferred, 0, sizeof agent->loss_deferred);
	if (any)
		resource_probe_all(agent);
}

void resource_end_maintenance(struct agent *agent, uint16_t group)
{
	const struct config *config = agent->ctx.config;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if ((group == UINT16_MAX || config->resources[i].group == group) &&
		    core_get_resource_state(agent->ctx.core, i, agent->ctx.self) == RESOURCE_ONLINE)
			resources_check_isolated_processes(agent->resources, i);
	resource_probe_deferred(agent);
}

/* A status command can be added while the resource runs, and counts as no change (G37c). */
static bool has_gained_probe(const struct resource_config *r, const struct config *old)
{
	int before = config_find_resource(old, r->name);

	return before >= 0 && resource_has_probe(r) && !resource_has_probe(&old->resources[before]);
}

void resource_probe_changed(struct agent *agent, const struct config *old)
{
	const struct config *config = agent->ctx.config;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		bool probes = !r->type->is_address && can_host_group(agent, r->group);

		/* A probe that has failed is not repeated for what the resource is now (G22b). */
		if (!(probes && resource_has_probe(r) && !r->everywhere) &&
		    core_get_resource_state(agent->ctx.core, i, agent->ctx.self) ==
			    RESOURCE_UNKNOWN)
			agent->ctx.post_event(
				&agent->ctx,
				&(struct core_event){.type = CORE_EVENT_UNMANAGED,
						     .unmanaged = {i, UNMANAGED_NONE, NULL}});
		if (probes &&
		    (config_classify_change(config, old, i) != CONFIG_RESOURCE_UNCHANGED ||
		     has_gained_probe(r, old)))
			resources_probe(agent->resources, i);
	}
	/*
	 * Run the deferred probes now, because they are recorded by resource index and the indexes
	 * have changed.
	 */
	resource_probe_deferred(agent);
}

void resource_adopt_after_restart(struct agent *agent)
{
	conflicts_adopt_muted(&agent->prereqs.conflicts);
	/* The previous daemon may have died between regaining the lease and thawing (L33). */
	if (!ha_time_reached(agent->bpf.lease_until, clock_boottime()))
		for (uint16_t g = 0; g < agent->ctx.config->n_groups; g++)
			resources_thaw_group(agent->resources, g);
	resource_probe_all(agent);
	agent->resources_changed = true;
	/*
	 * The floating IPs can be added at once, because the lease in the kernel has stayed valid
	 * across the hot restart (K16).
	 */
	while (net_add_pending_fips(agent->net, clock_boottime())) {
	}
	resources_dispatch_events(agent->resources);
	orphans_remove_unowned_fips(agent); /* remove the addresses that were not adopted */
}
