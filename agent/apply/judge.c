/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What another configuration costs (rules C4, J7 to J9): which resources have to stop first, and
 * whether this process can take it, or only its successor, or none while the cluster runs.
 */
#include "agent/apply/apply.h"

#include "include/copies.h"
#include "util/clock.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- what has to stop first ---- */

/* The resource was told to stop, and does not: its own stop program need not be what helps. */
static bool is_stuck(const struct host *host, uint16_t resource, uint8_t node)
{
	enum resource_state state = core_resource_state(host->core, resource, node);
	struct core_group_info info;

	core_group_info(host->core, host->config->resources[resource].group, HA_TIME_ZERO, &info);
	return (info.intent.wanted == WANTED_OFFLINE || info.intent.paused) &&
	       (state == RESOURCE_STOP_FAILED || state == RESOURCE_STOPPING);
}

/* The volume that this resource is loses its copy on that node (docs/volumes.md, U17). */
static bool loses_copy(const struct config *from, const struct config *to, uint16_t resource,
		       uint8_t node)
{
	uint8_t v = from->resources[resource].volume;
	const struct volume_config *was = v < from->n_volumes ? &from->volumes[v] : NULL;
	int now = was ? config_volume_by_id(to, was->id) : -1;

	return now >= 0 && config_copy_of(from, was, node) == CONFIG_COPY_USED &&
	       config_copy_of(to, &to->volumes[now], node) != CONFIG_COPY_USED;
}

static bool is_named(const struct config *config, const struct group_config *group,
		     const char *node)
{
	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (strcmp(config->nodes[group->nodes[i]].name, node) == 0)
			return true;
	return false;
}

/* The database that this resource is has no copy on that node any more. */
static bool loses_database(const struct config *from, const struct config *to, uint16_t resource,
			   uint8_t node)
{
	for (uint8_t i = 0; i < from->n_databases; i++)
		for (uint8_t k = 0; k < to->n_databases; k++) {
			const struct group_config *group =
				&to->groups[to->resources[to->databases[k].resource].group];

			if (from->databases[i].resource == resource &&
			    from->databases[i].id == to->databases[k].id)
				return !is_named(to, group, from->nodes[node].name);
		}
	return false;
}

bool apply_can_take(const struct host *host, const struct config *config, uint8_t node, bool leave,
		    char why[APPLY_PROBLEM])
{
	const struct config *from = host->config;

	for (uint16_t i = 0; i < from->n_resources; i++) {
		const struct resource_config *r = &from->resources[i];
		const char *group = from->groups[r->group].name, *at = from->nodes[node].name;
		enum resource_state state = core_resource_state(host->core, i, node);
		enum config_fate fate;

		if (state == RESOURCE_OFFLINE)
			continue;
		if (loses_copy(from, config, i, node) ||
		    (state != RESOURCE_STANDBY && loses_database(from, config, i, node))) {
			(void)snprintf(why, APPLY_PROBLEM,
				       "group %s uses the copy of its data on %s, which is to go. "
				       "Move it first: holdfast group move %s",
				       group, at, group);
			return false;
		}
		fate = config_fate(from, config, i);
		if (fate == CONFIG_KEEPS)
			continue;
		if (!is_stuck(host, i, node))
			(void)snprintf(why, APPLY_PROBLEM,
				       "group %s must be stopped first: its resource %s is changed "
				       "or removed, and runs on %s",
				       group, r->name, at);
		else if (fate == CONFIG_REMOVES && !leave)
			(void)snprintf(why, APPLY_PROBLEM,
				       "resource %s of group %s has not stopped on %s, and may "
				       "still run there afterwards. Stop it by hand, or accept "
				       "that: --leave-running",
				       r->name, group, at);
		else
			continue;
		return false;
	}
	return true;
}

/* ---- which process can take it ---- */

int apply_regroups(const struct host *host, const struct config *config)
{
	_cleanup_free_ struct core_config *next = calloc(1, sizeof *next);

	if (!next)
		return -ENOMEM;
	config_to_core(config, host->self, next);
	return core_regroups(host->core, next);
}

node_mask apply_removes(const struct host *host, const struct config *config)
{
	const struct config *from = host->config;
	node_mask mask = 0;

	for (uint8_t n = 0; n < from->n_nodes && n < config->n_nodes; n++)
		mask |= !from->nodes[n].removed && config->nodes[n].removed ? node_bit(n) : 0;
	return mask;
}

bool apply_has_stopped(const struct host *host)
{
	struct core_self_info self = {0};

	if (host->core)
		core_self_info(host->core, clock_boot(), &self);
	return self.mode == NODE_MODE_STOPPED;
}

/* Rule J8. Who has just stopped is still in the view for a moment. */
static bool may_still_run(const struct host *host, node_mask removed)
{
	struct core_peer_info info;
	unsigned int n;

	node_mask_for_each (n, removed) {
		core_peer_info(host->core, (uint8_t)n, clock_boot(), &info);
		if (info.state != PEER_LEFT && info.proof == PROOF_NOT_CONFIRMED)
			return true;
	}
	return false;
}

/* Rule J9: a node outside the view is not known to be off. That its lease ended is not enough. */
static bool is_any_on(const struct host *host)
{
	struct core_self_info self;
	struct core_peer_info info;

	core_self_info(host->core, clock_boot(), &self);
	for (uint8_t n = 0; self.view.epoch && n < host->config->n_nodes; n++) {
		if (node_mask_has(self.view.members, n) || host->config->nodes[n].removed)
			continue;
		core_peer_info(host->core, n, clock_boot(), &info);
		if (!proof_is_off(info.proof))
			return true;
	}
	return false;
}

/* Why `takeover` cannot change while groups run (rule J9). */
static const char *no_takeover(const struct config *from, const struct config *to)
{
	for (uint8_t n = 0; from->takeover == TAKEOVER_FENCE && n < from->n_nodes; n++)
		if (n < to->n_nodes && from->nodes[n].n_fence_levels &&
		    !to->nodes[n].n_fence_levels)
			return "takeover can change while groups run if the nodes keep their "
			       "fencing devices. Remove these with another holdfast config apply";
	return "takeover can change while groups run, but not together with nodes or votes";
}

/* Why a successor cannot take other nodes, votes, links or takeover while groups run; NULL: it can.
 */
static const char *no_successor(const struct apply *a, const struct config *config)
{
	int r;

	if (!a->host->core)
		return NULL; /* said when it begins */
	if (apply_has_stopped(a->host))
		return "";
	if (!getenv("INVOCATION_ID"))
		return "holdfastd has to restart for this, but systemd does not run it here";
	if (!a->lasts)
		return "groups would stop: kernel support does not protect all floating IPs here";
	r = apply_regroups(a->host, config);
	if (r == -EBUSY)
		return "the nodes that are up now would not have a majority of the votes";
	if (r == -EADDRINUSE)
		return may_still_run(a->host, apply_removes(a->host, config)) ? APPLY_MAY_STILL_RUN
									      : NULL;
	if (r < 0 && config->takeover != a->host->config->takeover)
		return no_takeover(a->host->config, config);
	if (config->takeover != a->host->config->takeover && is_any_on(a->host))
		return "a node cannot be reached, and may still have power. Start it; or, if it "
		       "is off: "
		       "holdfast fence confirm NODE";
	return r < 0 ? "this cannot change while groups run. One vote or node at a time can, but "
		       "not if one node alone is the majority"
		     : NULL;
}

int apply_judge(struct apply *a, const struct config *config)
{
	_cleanup_free_ char *all = config_restart_reasons(a->host->config, config, false);
	_cleanup_free_ char *hard = config_restart_reasons(a->host->config, config, true);
	const char *why = all && *all && hard && !*hard ? no_successor(a, config) : "";

	a->pending_removes_us = node_mask_has(apply_removes(a->host, config), a->host->self);
	if (a->pending_removes_us) { /* it is written here, and that was all (J8) */
		a->pending_reasons = strdup("");
		return a->pending_reasons ? 0 : -ENOMEM;
	}

	if (!all || !hard)
		return -ENOMEM;
	a->pending_successor = *all && !why;
	a->pending_restart = *all && why;
	if (!a->pending_restart)
		a->pending_reasons = strdup("");
	else if (asprintf(&a->pending_reasons, "%s%s%s", all, why, *why ? "\n" : "") < 0)
		a->pending_reasons = NULL;
	return a->pending_reasons ? 0 : -ENOMEM;
}
