/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Handles unmanaged resources, which run on this node although no Holdfast daemon started them.
 * They may have been started by systemd at boot, or by an administrator (G22). Such a resource is
 * adopted on the node where its group is to run, and stopped everywhere else. Leases and down
 * confirmations do not cover an unmanaged resource.
 */
#include "agent/core/state.h"

static void log_unmanaged_change(struct core *c, uint16_t index, uint8_t previous, const char *text)
{
	uint8_t state = c->groups.resources[index].unmanaged;

	if (previous == UNMANAGED_DISK_IN_USE)
		core_log_resource_event(c, EVENT_DISK_FREE, index);
	if (state == UNMANAGED_RUNNING && c->cfg.resources[index].restart_if_found)
		text = "this instance is not isolated, so a start of its group restarts it";
	if (state == UNMANAGED_RUNNING)
		core_set_event_text(core_log_resource_event(c, EVENT_RESOURCE_FOUND, index), text);
	if (state == UNMANAGED_DISK_IN_USE)
		core_set_event_text(core_log_resource_event(c, EVENT_DISK_IN_USE, index), text);
}

/* The resource keeps counting as being probed, which holds its group back (G22b). */
static void on_probe_failed(struct core *c, uint16_t index, const char *text)
{
	struct resource *r = &c->groups.resources[index];

	if (r->state != RESOURCE_OFFLINE || r->unmanaged != UNMANAGED_PROBING || r->probe_failed)
		return;
	r->probe_failed = true;
	core_set_event_text(core_log_resource_event(c, EVENT_RESOURCE_UNKNOWN, index), text);
	core_set_pending(c, TODO_GROUPS);
}

/* Whether only a stop, which cannot run yet, will make the resource's state known (G37a). */
static bool awaits_stop_command(const struct core *c, uint16_t index)
{
	const struct core_resource_config *cfg = &c->cfg.resources[index];
	const struct resource *r = &c->groups.resources[index];

	return r->in_doubt && r->state == RESOURCE_OFFLINE && cfg->recheck == RECHECK_STOP &&
	       placement_group_lists_node(c, cfg->group, c->self);
}

bool core_resource_is_in_doubt(const struct core *c, uint16_t resource)
{
	return c->groups.resources[resource].in_doubt;
}

void unmanaged_on_probe_result(struct core *c, const struct core_event *event)
{
	uint16_t i = event->unmanaged.resource;
	uint8_t state = event->unmanaged.unmanaged;
	struct resource *r;
	uint8_t previous;

	if (i >= c->cfg.n_resources || state > UNMANAGED_PROBE_FAILED)
		return;
	if (state == UNMANAGED_PROBE_FAILED) {
		on_probe_failed(c, i, event->unmanaged.text);
		return;
	}
	r = &c->groups.resources[i];
	if (awaits_stop_command(c, i))
		return;
	/* For a clone instance, the report only says whether it runs as a standby (G47). */
	if (state == UNMANAGED_STANDBY || r->standby) {
		r->standby = state == UNMANAGED_STANDBY;
		core_set_pending(c, TODO_GROUPS);
		return;
	}
	previous = r->unmanaged;
	/*
	 * Apply the report only if the resource is offline and the reported state is new. A disk
	 * that was in use still counts as in use while it is being checked again.
	 */
	if (r->state != RESOURCE_OFFLINE || previous == state ||
	    (previous == UNMANAGED_DISK_IN_USE && state == UNMANAGED_PROBING))
		return;
	r->unmanaged_at_start =
		state == UNMANAGED_PROBING
			? local_hb(c)->mode == NODE_MODE_STARTING
			: r->unmanaged_at_start && r->unmanaged == UNMANAGED_PROBING;
	r->unmanaged = state;
	r->probe_failed = r->in_doubt = false;
	log_unmanaged_change(c, i, previous, event->unmanaged.text);
	core_set_pending(c, TODO_PLACE | TODO_GROUPS);
}

/* Whether the owner has lost the resource. An administrator may have moved it by hand. */
static bool is_lost_on_owner(const struct core *c, uint16_t group, uint16_t index)
{
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t state;

	if (!c->groups.entries[group].owner_hands_off || record->owner == NODE_NONE ||
	    record->target_state != TARGET_ONLINE ||
	    record_stops_resource(record, index - c->groups.entries[group].first))
		return false;
	state = c->peers[record->owner].resources[index].state;
	return state != RESOURCE_ONLINE && state != RESOURCE_STARTING;
}

/* The local state of the storage below a resource. Of several states, the last one counts. */
enum storage_below { BELOW_NONE, BELOW_INACTIVE, BELOW_MAYBE_ACTIVE, BELOW_PROBING };

static enum storage_below classify_storage(const struct core *c, uint16_t index)
{
	const struct resource *r = &c->groups.resources[index];

	if (c->cfg.resources[index].purpose != PURPOSE_STORAGE)
		return BELOW_NONE;
	if (r->unmanaged == UNMANAGED_PROBING && c->cfg.resources[index].recheck == RECHECK_PROBE)
		return BELOW_PROBING;
	return r->state == RESOURCE_OFFLINE && r->unmanaged == UNMANAGED_NONE ? BELOW_INACTIVE
									      : BELOW_MAYBE_ACTIVE;
}

static enum storage_below find_storage_below(const struct core *c, uint16_t index)
{
	const struct group *g = &c->groups.entries[c->cfg.resources[index].group];
	enum storage_below found = BELOW_NONE;
	bool below[RESOURCES_MAX] = {false};

	below[index] = true;
	group_mark_dependencies(c, g, below);
	for (uint16_t i = g->first; i < index; i++)
		if (below[i] && classify_storage(c, i) > found)
			found = classify_storage(c, i);
	return found;
}

/*
 * Makes the state of the group's stopped resources unknown. A resource without a probe is stopped
 * only where the group does not run, and only if `may_stop` is set or the owner has lost it.
 */
static void recheck_resources(struct core *c, uint16_t group, bool may_stop)
{
	const struct group *g = &c->groups.entries[group];
	bool any = false;

	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];
		struct resource *r = &c->groups.resources[i];

		if (r->state != RESOURCE_OFFLINE || r->unmanaged == UNMANAGED_DISK_IN_USE)
			continue;
		/* An agent may need files on the group's disk, which has a check of its own. */
		if (cfg->recheck == RECHECK_PROBE)
			r->in_doubt = find_storage_below(c, i) == BELOW_NONE ||
				      cfg->purpose == PURPOSE_STORAGE;
		else if (cfg->recheck == RECHECK_STOP && !g->run &&
			 (may_stop || is_lost_on_owner(c, group, i)))
			r->in_doubt = true;
		else
			continue;
		r->unmanaged = UNMANAGED_PROBING;
		any = true;
	}
	if (any)
		core_log_group(c, EVENT_GROUP_RECHECK, group, c->self);
}

/* Whether the stop command has failed, and is not to be repeated yet. */
static bool awaits_retry(const struct core *c, const struct resource *r)
{
	return r->stop_tries &&
	       (!ha_time_reached(r->deadline, c->now) || local_hb(c)->mode != NODE_MODE_ONLINE);
}

/*
 * Has the resources without a probe stopped. The stop waits for a missing prerequisite, such as its
 * program, and for the probes of its storage, which decide what a failure means (G37b).
 */
static void stop_resources_in_doubt(struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	bool probing = false;

	/* All stops begin together, so that they keep their order. */
	for (uint16_t i = g->first; i < g->first + g->n; i++)
		probing |= awaits_stop_command(c, i) && find_storage_below(c, i) == BELOW_PROBING;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		if (!awaits_stop_command(c, i))
			continue;
		if (g->unmet_prereq == PREREQ_MISSING)
			on_probe_failed(c, i, "its stop command waits for a missing prerequisite");
		else if (awaits_retry(c, &c->groups.resources[i]))
			on_probe_failed(c, i, "its stop command has failed");
		else if (!probing)
			c->groups.resources[i].state = RESOURCE_UNKNOWN;
	}
}

bool unmanaged_lacks_storage(const struct core *c, uint16_t index)
{
	return c->cfg.resources[index].purpose != PURPOSE_STORAGE &&
	       find_storage_below(c, index) == BELOW_INACTIVE;
}

void unmanaged_on_stop_failed(struct core *c, uint16_t index)
{
	struct resource *r = &c->groups.resources[index];

	r->state = RESOURCE_OFFLINE;
	r->unmanaged = UNMANAGED_PROBING;
	r->in_doubt = true;
	r->stop_tries = 1;
	r->deadline = ha_time_add(c->now, STOP_RETRY_US);
	c->groups.entries[c->cfg.resources[index].group].stopping_misplaced = true;
	if (c->cfg.resources[index].recheck == RECHECK_PROBE) /* configured during the stop */
		core_log_group(c, EVENT_GROUP_RECHECK, c->cfg.resources[index].group, c->self);
	else
		on_probe_failed(c, index, "its stop command has failed");
}

/* Whether all other members have seen the end of maintenance mode, and run nothing of the group. */
static bool have_members_rechecked(struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self)) {
		if (c->peers[n].groups[group].state != GROUP_OFFLINE ||
		    c->peers[n].groups[group].unmanaged != UNMANAGED_NONE)
			return false;
	}
	return !(placement_disk_in_use_nodes(c, group) & ~node_bit(c->self)) &&
	       placement_members_in_sync(c);
}

void unmanaged_track_maintenance(struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	struct group *g = &c->groups.entries[group];
	bool on_owner = core_in_maintenance_mode(c) || group_has_maintenance_flag(c, group) ||
			(record->owner != NODE_NONE && c->desired.nodes[record->owner].maintenance);
	bool on_self = c->desired.nodes[c->self].maintenance;
	/* The owner acts again even if this node stays in maintenance mode. */
	bool ended = g->hands_off && !on_owner && (g->owner_hands_off || !on_self);

	/*
	 * A stop program may touch what the owner uses, so it is run only if the group has no
	 * owner, or where the administrator had reason to start the service.
	 */
	if (ended && placement_group_lists_node(c, group, c->self))
		recheck_resources(c, group,
				  record->target_state == TARGET_ONLINE &&
					  (record->owner == NODE_NONE || g->was_home));
	g->hands_off = on_owner || on_self;
	g->owner_hands_off = on_owner;
	g->was_home = g->hands_off && ((g->was_home && !ended) || record->owner == c->self ||
				       record->target == c->self);
	if (on_owner)
		return;
	stop_resources_in_doubt(c, group);
	/* The coordinator waits for the members only before a new assignment. */
	g->awaits_recheck = record->owner != NODE_NONE && is_self(c, record->owner) &&
			    (ended || g->awaits_recheck) && !have_members_rechecked(c, group);
}

uint8_t unmanaged_group_state(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	uint8_t all = UNMANAGED_NONE;

	for (uint16_t i = g->first; !g->run && i < g->first + g->n; i++) {
		if (c->groups.resources[i].unmanaged == UNMANAGED_PROBING)
			return UNMANAGED_PROBING;
		if (c->groups.resources[i].unmanaged == UNMANAGED_RUNNING)
			all = UNMANAGED_RUNNING;
	}
	return all;
}

bool unmanaged_disk_in_use(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].unmanaged == UNMANAGED_DISK_IN_USE)
			return true;
	return false;
}

/*
 * Returns whether an unmanaged resource runs although one of its dependencies does not. The
 * resource may then use the wrong data, such as the files below a mount point that is mounted
 * later. While a dependency is still being checked, the answer is unknown, and
 * unmanaged_blocks_start() delays the group's start.
 */
static bool started_before_dependencies(const struct core *c, uint16_t index)
{
	const struct core_resource_config *cfg = &c->cfg.resources[index];

	for (uint8_t d = 0; d < cfg->n_deps; d++) {
		const struct resource *r = &c->groups.resources[cfg->deps[d]];

		if (!c->cfg.resources[cfg->deps[d]].address && r->unmanaged != UNMANAGED_RUNNING &&
		    r->unmanaged != UNMANAGED_PROBING && r->state != RESOURCE_ONLINE &&
		    !(r->state == RESOURCE_STARTING && r->adopting))
			return true;
	}
	return false;
}

/*
 * Whether an unmanaged resource cannot be adopted. This includes the dependents of such a resource,
 * so that they are stopped before it.
 */
static bool needs_restart(const struct core *c, uint16_t index)
{
	const struct group *g = &c->groups.entries[c->cfg.resources[index].group];
	bool restart[RESOURCES_MAX] = {false};

	for (uint16_t i = g->first; i <= index; i++) {
		const struct core_resource_config *cfg = &c->cfg.resources[i];

		if (c->groups.resources[i].unmanaged != UNMANAGED_RUNNING)
			continue;
		restart[i] = cfg->restart_if_found || started_before_dependencies(c, i);
		for (uint8_t d = 0; d < cfg->n_deps; d++)
			if (!c->cfg.resources[cfg->deps[d]].address)
				restart[i] |= restart[cfg->deps[d]];
	}
	return restart[index];
}

/* Whether the group's placement is known, and this node may act on it automatically. */
static bool is_placement_decided(const struct core *c, uint16_t group)
{
	return local_hb(c)->installed.epoch && c->lease.valid && local_hb(c)->startup_done &&
	       local_hb(c)->mode == NODE_MODE_ONLINE && !core_in_maintenance_mode(c) &&
	       c->desired.groups[group].version.epoch == local_hb(c)->installed.epoch;
}

bool unmanaged_is_misplaced(const struct core *c, uint16_t index)
{
	const struct resource *r = &c->groups.resources[index];
	uint16_t group = c->cfg.resources[index].group;
	const struct group_desired *record = &c->desired.groups[group];
	uint8_t next;

	if (r->state != RESOURCE_OFFLINE || r->unmanaged != UNMANAGED_RUNNING ||
	    !is_placement_decided(c, group))
		return false;
	/*
	 * An administrator's request to stop the group remains in force after a reboot, so stop a
	 * resource that was found running at start-up. A resource that an administrator has started
	 * manually since then is left alone.
	 */
	if (record->target_state == TARGET_OFFLINE)
		return r->unmanaged_at_start && record->request.number;
	next = record->owner != NODE_NONE ? record->owner
	       : record->paused && record->cause == CAUSE_CONFIG_CHANGE
		       /*
		        * A group that is paused for a configuration change may resume on any node
		        * (C7).
		        */
		       ? (uint8_t)NODE_NONE
		       : record->target;
	if (next != c->self)
		return next != NODE_NONE && node_mask_has(local_hb(c)->installed.members, next);
	if (record->owner == NODE_NONE)
		return false;
	return r->stop ? r->unmanaged_at_start : needs_restart(c, index);
}

bool unmanaged_blocks_start(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].misplaced ||
		    c->groups.resources[i].state == RESOURCE_UNKNOWN ||
		    c->groups.resources[i].unmanaged == UNMANAGED_PROBING ||
		    unmanaged_is_misplaced(c, i))
			return true;
	return false;
}
