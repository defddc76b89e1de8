/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a process that runs cannot take: its successor can, or all have to stop for it (C4, J7). */
#include "agent/apply/apply.h"
#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool apply_agreed(const struct apply *a)
{
	struct core_cluster_info info;

	if (!a->pending || !a->host->core)
		return false;
	core_cluster_info(a->host->core, clock_boot(), &info);
	return info.intent.config_hash == a->pending->hash &&
	       info.intent.config_hash != a->host->config->hash;
}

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

static void on_removed(void *userdata, bool ok, const char *why)
{
	struct apply *a = userdata;

	if (ok)
		a->again_at = HA_TIME_ZERO;
	else
		log_err("this node was removed, but its configuration file cannot say so: %s", why);
}

/* A removed node ends only when the cluster has agreed: until then it can be started again. */
void apply_end_removed(struct apply *a, ha_time now)
{
	struct core_cluster_info info;

	if (!a->pending_removes_us || a->state != APPLY_READY || !apply_agreed(a))
		return;
	core_cluster_info(a->host->core, now, &info);
	if (apply_install(a, info.intent.config_generation, on_removed, a) >= 0)
		a->pending_removes_us = false; /* once */
}
