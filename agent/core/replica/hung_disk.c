/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Takes a group from an owner whose replica has a hung disk (docs/design/volumes.md, U15b and
 * U15c), or whose system disk has failed (G100a). The group cannot stop, so its owner gives up the
 * lease or resets itself. `v` is the hung volume, or n_volumes if the system disk is the cause.
 */
#include "agent/core/state.h"

/*
 * How long another node must be able to take the group while the local disk hangs. If the disks of
 * both nodes stall together, they neither stop nor resume at exactly the same time.
 */
#define HUNG_DISK_HANDOVER_US (10 * USEC_PER_SEC)
#define RESET_RETRY_US	      (60 * USEC_PER_SEC)

static node_mask get_other_nodes(const struct core *c)
{
	return c->self < NODES_MAX ? ~node_bit(c->self) : 0;
}

static bool is_stuck_on_system_disk(const struct core *c, uint16_t group)
{
	return node_has_failed_system_disk(c, c->self) &&
	       c->groups.entries[group].state == GROUP_STOP_FAILED &&
	       c->desired.groups[group].owner == NODE_NONE;
}

static uint8_t find_successor(const struct core *c, uint16_t group)
{
	return placement_select_among(c, group, get_other_nodes(c));
}

/* Returns why the group would not start on another node, or NULL. */
static const char *find_failover_obstacle(const struct core *c, uint16_t group)
{
	uint16_t other;

	if (find_successor(c, group) == NODE_NONE)
		return switchover_group_has_replicas(c, group)
			       ? "no other node with an in-sync replica can run the group"
			       : "no other node can run the group";
	if (c->desired.groups[group].owner == NODE_NONE)
		return placement_blocking_reason(c, group, &other) != GROUP_BLOCK_NONE
			       ? "the group has failed, and may not start elsewhere"
			       : NULL;
	return c->cfg.groups[group].failover_manual ? "the group has manual failover" : NULL;
}

/* Returns why all local groups must stay on this node, or NULL. */
static const char *find_reason_to_keep_node(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		if (c->groups.entries[g].state == GROUP_OFFLINE)
			continue;
		if (group_in_maintenance_mode(c, g))
			return "a group on this node is in maintenance mode";
		if (c->desired.groups[g].owner == c->self && !replicas_disk_hangs(c, g) &&
		    (find_failover_obstacle(c, g) ||
		     switchover_check(c, g, get_other_nodes(c)) != SWITCHOVER_SAFE))
			return "another group on this node could not fail over";
	}
	return NULL;
}

static bool has_run_on_volumes(const struct core *c, uint16_t group)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++)
		if (replicas_is_drbd_volume_of(c, v, group) && !c->replicas.entries[v].ran)
			return false;
	return true;
}

/* A unit that this daemon has not started may have been started by hand, without isolation. */
static bool may_release_by_lease(const struct core *c, uint16_t group, unsigned int v)
{
	if (v == c->cfg.n_volumes)
		return has_run_on_volumes(c, group) && parking_is_blocked_without_lease(c, group);
	return c->replicas.entries[v].ran && parking_is_blocked_without_lease(c, group);
}

/* Returns why the group cannot be handed over now, or NULL. */
static const char *find_handover_obstacle(const struct core *c, uint16_t group, unsigned int v)
{
	if (c->desired.groups[group].target_state != TARGET_ONLINE)
		return "the group is being stopped";
	if (find_failover_obstacle(c, group))
		return find_failover_obstacle(c, group);
	if (!may_release_by_lease(c, group, v) && !c->cfg.groups[group].reset_action)
		return v < c->cfg.n_volumes
			       ? "the service is not isolated, and there is no watchdog and no "
				 "fencing"
			       : "neither a watchdog nor fencing protects the group";
	return find_reason_to_keep_node(c);
}

static void log_handover(struct core *c, uint16_t group, unsigned int v, const char *how)
{
	uint8_t successor = find_successor(c, group);

	core_set_event_text(
		v < c->cfg.n_volumes
			? core_log_group(c, EVENT_VOLUME_DISK_HUNG, group, c->self, v, successor)
			: core_log_group(c, EVENT_SYSTEM_DISK_HANDOVER, group, c->self, successor),
		how);
}

static void log_wait(struct core *c, uint16_t group, unsigned int v, const char *obstacle)
{
	core_set_event_text(v < c->cfg.n_volumes
				    ? core_log_group(c, EVENT_VOLUME_DISK_WAIT, group, c->self, v)
				    : core_log_group(c, EVENT_SYSTEM_DISK_WAIT, group, c->self),
			    obstacle);
}

static void hand_over_group(struct core *c, uint16_t group, unsigned int v)
{
	const struct final_origin origin = {
		group, v < c->cfg.n_volumes ? c->cfg.volumes[v].resource : UINT16_MAX, UINT16_MAX};

	if (!may_release_by_lease(c, group, v)) {
		log_handover(c, group, v, "it resets itself");
		(void)final_action_execute(c, c->cfg.groups[group].reset_action, false, &origin);
		return;
	}
	/* The end of the lease stops all groups, so those on the same disk need not wait longer. */
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		v = replicas_find_hung_volume(c, g);
		if (g == group ||
		    ((v < c->cfg.n_volumes || is_stuck_on_system_disk(c, g)) &&
		     c->groups.entries[g].hung_since.us && may_release_by_lease(c, g, v) &&
		     !find_handover_obstacle(c, g, v))) {
			log_handover(c, g, v, "it gives up its lease");
			c->groups.entries[g].abandoned = true;
		}
	}
	lease_terminate(c);
}

/* Waiting cannot help, and no other node has the data, so this node restarts (U15d). */
static bool must_restart_node(const struct core *c, uint16_t group, unsigned int v)
{
	return v < c->cfg.n_volumes && c->replicas.entries[v].report.deadlocked &&
	       c->cfg.groups[group].reset_action &&
	       c->desired.groups[group].target_state == TARGET_ONLINE &&
	       find_successor(c, group) == NODE_NONE && !find_reason_to_keep_node(c);
}

/* After a panic, no node would fence this one for a group that cannot start elsewhere (U5). */
static void restart_node(struct core *c, uint16_t group, unsigned int v)
{
	const struct final_origin origin = {group, c->cfg.volumes[v].resource, UINT16_MAX};
	enum final_action action = c->cfg.groups[group].reset_action;

	(void)final_action_execute(c, action == FINAL_PANIC ? FINAL_REBOOT : action, true, &origin);
}

static void update_hung_group(struct core *c, uint16_t group, unsigned int v)
{
	struct group *g = &c->groups.entries[group];
	bool restarts = must_restart_node(c, group, v);
	const char *obstacle = restarts ? NULL : find_handover_obstacle(c, group, v);
	uint64_t wait_us = ha_time_scale(HUNG_DISK_HANDOVER_US, c->ratio.applied);

	if (!g->hung_since.us)
		g->hung_since = c->now;
	if (obstacle || !g->hand_over_at.us)
		g->hand_over_at = ha_time_add(c->now, wait_us);
	/* The wait ends early if the ratio does. */
	g->hand_over_at = ha_time_min(
		g->hand_over_at,
		ha_time_add(c->now, wait_us > RESET_RETRY_US ? wait_us : RESET_RETRY_US));
	if (ha_time_reached(g->hand_over_at, c->now)) {
		g->hand_over_at = ha_time_add(c->now, RESET_RETRY_US);
		(restarts ? restart_node : hand_over_group)(c, group, v);
	} else if (obstacle && !g->hang_logged && ha_time_since(c->now, g->hung_since) >= wait_us) {
		g->hang_logged = true;
		log_wait(c, group, v, obstacle);
	}
}

/* No timer is needed, because each heartbeat runs this. */
void hung_disk_update_groups(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		struct group *g = &c->groups.entries[i];
		unsigned int v = replicas_find_hung_volume(c, i);
		uint8_t owner = c->desired.groups[i].owner;

		g->abandoned &= g->state != GROUP_OFFLINE;
		if ((v < c->cfg.n_volumes || is_stuck_on_system_disk(c, i)) &&
		    g->state != GROUP_OFFLINE && (owner == NODE_NONE || owner == c->self) &&
		    !(g->abandoned && parking_is_blocked_without_lease(c, i))) {
			update_hung_group(c, i, v);
		} else {
			g->hung_since = g->hand_over_at = HA_TIME_ZERO;
			g->hang_logged = false;
		}
	}
}
