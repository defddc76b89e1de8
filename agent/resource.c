/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the resources of this node (include/resource.h) are given by the agent. */
#include "agent/agent.h"
#include "agent/machine/kernel.h"
#include "agent/leftover.h"

#include "util/clock.h"
#include "util/log.h"

#include <stdio.h>
#include <string.h>

static void post(const struct core_event *event, void *userdata)
{
	struct agent *agent = userdata;

	if (!conflicts_answered(&agent->obstacles.conflicts, event))
		queue_add(&agent->queue, event);
}

static void turn(void *userdata)
{
	struct agent *agent = userdata;

	agent->roles.due = true; /* and instances may have more to do */
	agent->host.turn(&agent->host);
}

static void say(enum event_id id, uint16_t resource, const char *text, void *userdata)
{
	struct agent *agent = userdata;
	struct event event = host_event(&agent->host, id);

	event.resource = resource;
	event.group = agent->host.config->resources[resource].group;
	(void)snprintf(event.text, sizeof event.text, "%s", text);
	agent->host.record(&agent->host, &event);
}

static void describe(uint16_t resource, struct exec_context *context, void *userdata)
{
	struct agent *agent = userdata;
	uint16_t g = agent->host.config->resources[resource].group;
	const struct group_config *group = &agent->host.config->groups[g];
	struct core_group_info info;
	struct core_self_info self;
	ha_time now = clock_boot();

	core_group_info(agent->host.core, g, now, &info);
	core_self_info(agent->host.core, now, &self);
	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (group->nodes[i] == agent->host.self)
			context->priority = (uint8_t)(i + 1);
	context->node = agent->host.self;
	context->epoch = info.intent.version.epoch;
	context->off = node_bit(agent->host.self);
	for (uint8_t n = 0; n < agent->host.config->n_nodes; n++) {
		struct core_peer_info peer;

		core_peer_info(agent->host.core, n, now, &peer);
		context->off |= peer.proof == PROOF_FENCED ? node_bit(n) : 0;
	}
	context->must_stop = core_resource_must_stop(agent->host.core, resource);
	context->unconfirmed = core_resource_unconfirmed(agent->host.core, resource);
	context->leaving = agent->leaving || self.mode == NODE_MODE_STOPPING;
	context->wanted_online = info.intent.wanted == WANTED_ONLINE;
	context->restart =
		context->wanted_online && info.intent.owner == agent->host.self && self.lease_valid;
}

/* The lease may have ended since the core was last stepped. */
static void instance(uint16_t resource, struct instance_facts *ret, void *userdata)
{
	struct agent *agent = userdata;

	core_instance_facts(agent->host.core, resource, ret);
	ret->leased = ha_time_before(clock_boot(), agent->kernel.lease_until);
}

static void protect_addresses(struct net_guarded *list, size_t n, void *userdata)
{
	struct agent *agent = userdata;

	kernel_protect(&agent->kernel, list, n);
}

static void unprotect_address(const struct net_fip_config *fip, void *userdata)
{
	struct agent *agent = userdata;

	if (resources_may_serve(agent->resources, fip->family, &fip->address))
		kernel_retire(&agent->kernel, fip);
	else
		kernel_unprotect(&agent->kernel, fip);
}

static int offer(char ret_path[static PATH_MAX], char why[static EVENT_TEXT_SIZE], void *userdata)
{
	const struct agent *agent = userdata;
	char error[HB_ERROR_SIZE] = "";
	int r = kernel_offer(&agent->kernel, ret_path, error);

	(void)snprintf(why, EVENT_TEXT_SIZE, "%.*s", EVENT_TEXT_SIZE - 1, error);
	return r;
}

static bool holds(pid_t process, char why[static EVENT_TEXT_SIZE], void *userdata)
{
	const struct agent *agent = userdata;
	char error[HB_ERROR_SIZE] = "";
	bool held = kernel_holds(&agent->kernel, process, error);

	(void)snprintf(why, EVENT_TEXT_SIZE, "%.*s", EVENT_TEXT_SIZE - 1, error);
	return held;
}

/* Whether groups can run here may have changed (rule G16). */
void resource_report_macs(struct agent *agent)
{
	const struct config *config = agent->host.config;
	struct core_event event = {.type = CORE_EVENT_MACS};
	bool complete = config_has_arbiter(config);

	for (uint16_t i = 0; complete && i < config->n_resources; i++)
		if (config->resources[i].fip)
			complete =
				net_fip_add_mac(agent->net, config->resources[i].fip, &event.macs);
	if (!complete) /* with a part of them, the peer would take this node for a third machine */
		event.macs = (struct mac_list){0};
	if (memcmp(&event.macs, &agent->macs, sizeof agent->macs) == 0)
		return;
	agent->macs = event.macs;
	agent->host.post(&agent->host, &event);
}

static void network_changed(bool addresses, void *userdata)
{
	struct agent *agent = userdata;

	if (addresses) {
		(void)hb_lan_retry(agent->lan);
		conflicts_look(&agent->obstacles.conflicts); /* one more may be ours */
	}
	obstacles_changed(&agent->obstacles, clock_boot());
	resource_report_macs(agent);
}

int resource_new(struct agent *agent)
{
	const struct resource_host host = {
		.types = resource_types,
		.config = agent->host.config,
		.event = agent->host.event,
		.priority = AGENT_PRIORITY_EXEC,
		.net = agent->net,
		.jobs = agent->host.jobs,
		.userdata = agent,
		.post = post,
		.turn = turn,
		.say = say,
		.describe = describe,
		.instance = instance,
		.unprotect = unprotect_address,
		.offer = offer,
		.holds = holds,
		.network_changed = network_changed,
	};
	int r = resources_new(&host, agent->host.config->run_directory, &agent->resources);

	net_set_guard(agent->net, protect_addresses, agent);
	if (r < 0)
		log_err("cannot use the run directory %s: %s", agent->host.config->run_directory,
			strerror(-r));
	agent->obstacles.conflicts.resources = agent->resources;
	return r;
}

void resource_watch(struct agent *agent)
{
	const struct config *config = agent->host.config;

	agent->resources_changed = agent->obstacles.storage.pause_changed = false;
	if (agent->kernel.retains)
		kernel_prune(&agent->kernel, agent->resources);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		uint8_t state = core_resource_state(agent->host.core, i, agent->host.self);

		/* A check that waits for a path would time out, and cause a restart (rule E21). */
		if (r->type->asked && !r->everywhere)
			monitor_order(agent->monitors, monitor_of_resource(config, i),
				      state == RESOURCE_ONLINE &&
					      !agent->obstacles.storage.paused[r->group],
				      false);
	}
}

static bool is_listed(const struct agent *agent, uint16_t group)
{
	const struct group_config *g = &agent->host.config->groups[group];

	return memchr(g->nodes, agent->host.self, g->n_nodes) != NULL;
}

/* Rule G22: what runs here and should not is stopped by the core's next step. A look at an address
 * puts it back: only one that is to be here is looked at. */
void resource_look(struct agent *agent)
{
	const struct config *config = agent->host.config;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		uint8_t state = core_resource_state(agent->host.core, i, agent->host.self);

		if (state == RESOURCE_ONLINE ||
		    ((state == RESOURCE_OFFLINE || state == RESOURCE_STANDBY) &&
		     !config->resources[i].type->address &&
		     is_listed(agent, config->resources[i].group)))
			resources_look(agent->resources, i);
	}
}

bool resource_set_aside(struct agent *agent, const struct core_event *event)
{
	const struct config *config = agent->host.config;
	uint16_t i = event->resource_lost.resource;
	struct core_cluster_info info;
	const char *why = event->resource_lost.text;
	char text[EVENT_TEXT_SIZE];

	if (event->type != CORE_EVENT_RESOURCE_LOST || i >= config->n_resources ||
	    config->resources[i].type->address || !config->resources[i].type->look)
		return false;
	core_cluster_info(agent->host.core, clock_boot(), &info);
	if (info.intent.mode != CLUSTER_SUSPENDED)
		return false;
	(void)snprintf(text, sizeof text, "%.45s. Nothing is done until maintenance mode ends",
		       why && *why ? why : "unknown reason");
	if (!agent->aside[i])
		say(EVENT_RESOURCE_LOST, i, text, agent);
	agent->aside[i] = true;
	return true;
}

void resource_look_aside(struct agent *agent)
{
	bool any = false;

	for (uint16_t i = 0; i < RESOURCES_MAX; i++)
		any |= agent->aside[i];
	memset(agent->aside, 0, sizeof agent->aside);
	if (any)
		resource_look(agent);
}

void resource_look_new(struct agent *agent, const struct config *old)
{
	const struct config *config = agent->host.config;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (!config->resources[i].type->address &&
		    is_listed(agent, config->resources[i].group) &&
		    config_fate(config, old, i) != CONFIG_KEEPS)
			resources_look(agent->resources, i);
	resource_look_aside(agent); /* resources have other indexes now */
}

void resource_resume(struct agent *agent)
{
	resource_look(agent);
	agent->resources_changed = true;
	while (net_add(agent->net, clock_boot())) { /* the kernel's lease is valid (rule K16) */
	}
	resources_dispatch(agent->resources);
	leftover_clean(agent); /* of all that is not held by now */
}
