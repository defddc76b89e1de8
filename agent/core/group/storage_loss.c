/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Handles a group whose owner has lost all paths to one of the group's disks
 * (docs/design/disk-paths.md, E21 to E23). The group pauses: none of its resources is started or
 * restarted on this node. If another node has a path to the disk, the owner hands the group over by
 * reporting it as failed. The usual failover rules (G3) then keep the group from running twice.
 */
#include "agent/core/state.h"

/*
 * The minimum time from the disk's last response until the group is handed over. A standby node
 * reports an unanswered disk check within 6 s, and the last response on the owner can precede the
 * outage by 1 s. A standby that has reported no error after this time can therefore still reach the
 * disk.
 */
#define HANDOVER_US (9 * USEC_PER_SEC)
/*
 * The extra wait before a handover when a storage path answers again. multipathd checks a failed
 * path every 5 s, and only then reinstates it.
 */
#define REINSTATE_US (15 * USEC_PER_SEC)
/*
 * The wait before a handover to a node that has itself just regained its storage. After a common
 * outage the nodes log in again at different times, since an iSCSI login times out after 15 s.
 */
#define RECONNECT_US (30 * USEC_PER_SEC)

void storage_loss_on_report(struct core *c, const struct core_event *event)
{
	struct storage_loss *loss;
	uint64_t silent_us = event->storage.silent_us;

	if (event->storage.group >= c->cfg.n_groups ||
	    event->storage.access >= STORAGE_ACCESS_COUNT_)
		return;
	loss = &c->groups.entries[event->storage.group].storage;
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
	if (event->storage.access == STORAGE_AVAILABLE) {
		*loss = (struct storage_loss){.gave_up = loss->gave_up};
		return;
	}
	if (!loss->access) {
		loss->since.us = c->now.us > silent_us ? c->now.us - silent_us : 0;
		loss->earliest = loss->since;
	}
	loss->access = event->storage.access;
	/*
	 * Postpone the handover only once, so that a flapping path cannot keep the group here
	 * forever.
	 */
	if (loss->access == STORAGE_RECOVERING && !loss->extended) {
		loss->extended = true;
		loss->earliest = ha_time_max(loss->earliest, ha_time_add(c->now, REINSTATE_US));
	}
}

static ha_time get_handover_time(const struct core *c, const struct storage_loss *loss)
{
	return ha_time_max(loss->earliest,
			   ha_time_add(loss->since, ha_time_scale(HANDOVER_US, c->ratio.applied)));
}

/*
 * Returns whether `node` has a path to the disk, so that the outage affects only this node (E22).
 */
static bool peer_has_storage_path(struct core *c, const struct storage_loss *loss,
				  unsigned int node)
{
	const struct peer *p = &c->peers[node];
	ha_time returned = ha_time_max(p->prereq_restored_at, p->incarnation_since),
		at = get_handover_time(c, loss);

	if (ha_time_before(loss->since, returned))
		at = ha_time_max(at, ha_time_add(returned, RECONNECT_US));
	/*
	 * Require a report that the peer sent no earlier than `at`. The peer's heartbeat echoes one
	 * of our timestamps, which gives the earliest possible send time.
	 */
	return ha_time_reached(at, p->header.peer[c->self].stamp) &&
	       records_peer_is_complete(c, node);
}

static uint8_t find_node_with_storage(struct core *c, uint16_t group)
{
	node_mask nodes = 0;
	unsigned int n;

	if (group_in_maintenance_mode(c, group) || c->cfg.groups[group].failover_manual)
		return NODE_NONE;
	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self)) {
		if (peer_has_storage_path(c, &c->groups.entries[group].storage, n))
			nodes |= node_bit(n);
	}
	return placement_select_among(c, group, nodes);
}

static void hand_over_group_if_possible(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];
	uint64_t lost_us = ha_time_since(c->now, g->storage.since);
	uint8_t successor = find_node_with_storage(c, group);

	if (successor != NODE_NONE) {
		core_log_group(c, EVENT_STORAGE_HANDOVER, group, c->self, successor, lost_us);
		g->storage.gave_up = true;
		group_fail_locally(c, group, UINT16_MAX, CAUSE_MONITOR);
	} else if (!g->storage.wait_logged &&
		   ha_time_reached(
			   ha_time_add(get_handover_time(c, &g->storage), c->cfg.timeout_us),
			   c->now)) {
		g->storage.wait_logged = true;
		core_log_group(c, EVENT_STORAGE_WAIT, group, c->self, lost_us);
	}
}

/*
 * Clears the failure mark of a group that was handed over because of a lost disk. The group itself
 * was not at fault, so this node is eligible again as soon as it has a path. Until then, the unmet
 * prerequisite keeps the group away (E23).
 */
static void clear_storage_failure(struct core *c, uint16_t group)
{
	struct group *g = &c->groups.entries[group];

	if (g->state != GROUP_OFFLINE || g->unmet_prereq == PREREQ_MISSING || g->storage.access ||
	    c->desired.groups[group].owner == c->self)
		return;
	g->storage.gave_up = false;
	g->failed_attempt = 0;
	core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
}

/*
 * Hands over groups that have lost their disk, and clears their failure marks afterwards. No timer
 * is needed: a handover requires a heartbeat from the successor, and every heartbeat runs this
 * function.
 */
void storage_loss_update_groups(struct core *c)
{
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		struct group *g = &c->groups.entries[i];

		if (g->run)
			g->storage.gave_up = false;
		if (g->run && g->storage.access)
			hand_over_group_if_possible(c, i);
		else if (g->storage.gave_up)
			clear_storage_failure(c, i);
	}
}
