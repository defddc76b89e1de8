/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Final actions: the last resort when a resource cannot be started or stopped, a monitor's recovery
 * has failed (F1, F2, G14, G15), or the lease is lost (W5).
 *
 * EVENT_FINAL_ACTION and EVENT_FINAL_SUPPRESSED carry the group and resource if they are known.
 * arg[0] is the enum final_action, and arg[1] the monitor's index, or UINT16_MAX for a resource's
 * action. For EVENT_FINAL_SUPPRESSED, arg[2] holds the members that were considered.
 */
#include "agent/core/state.h"

static void request_service_stop(struct core *c, enum final_action power,
				 const struct final_origin *origin)
{
	if (!c->node.stop_latched)
		c->node.stop_request = c->desired.nodes[c->self].request;
	c->node.stop_latched = true;
	if (power != FINAL_NONE && c->node.power_action == FINAL_NONE) {
		c->node.power_action = (uint8_t)power;
		c->node.power_origin = *origin;
	}
	core_set_pending(c, TODO_AGAIN);
}

/* Whether another member could take over this node's groups and would keep its lease (F2). */
static bool has_other_healthy_node(const struct core *c)
{
	node_mask others = local_hb(c)->installed.members & ~node_bit(c->self);
	unsigned int n;

	/* Do not count members that are leaving: they may be taking a final action too. */
	node_mask_for_each (n, local_hb(c)->installed.members)
		if (node_is_leaving(c, n))
			others &= ~node_bit(n);
	if (!votes_keep_quorum_after_leave(c, others))
		return false;
	node_mask_for_each (n, others) {
		const struct peer *p = &c->peers[n];

		if (c->cfg.nodes[n].hosts && p->reachable && !p->unresponsive &&
		    p->header.mode == NODE_MODE_ONLINE && p->header.lease_epoch &&
		    !node_has_critical_error(c, n) && !node_is_out_of_service(c, n))
			return true;
	}
	return false;
}

static struct event *log_final_action(struct core *c, enum event_id id, enum final_action action,
				      const struct final_origin *origin)
{
	struct event *e = core_log_group(c, id, origin->group, c->self);

	e->resource = origin->resource;
	e->arg[0] = action;
	e->arg[1] = origin->monitor;
	return e;
}

void final_action_emit_power(struct core *c, enum final_action action,
			     const struct final_origin *origin)
{
	struct core_action *a = core_emit_action(c, CORE_ACTION_POWER);

	a->power.action = (uint8_t)action;
	a->power.resource = origin->resource;
	a->power.monitor = origin->monitor;
}

/* Carries out the actions that affect the whole node, not only a group. */
static void apply_node_level_action(struct core *c, enum final_action action,
				    const struct final_origin *origin)
{
	switch (action) {
	case FINAL_STOP_SERVICE:
		request_service_stop(c, FINAL_NONE, origin);
		break;
	case FINAL_SHUTDOWN:
	case FINAL_REBOOT:
		request_service_stop(c, action, origin);
		break;
	case FINAL_PANIC:
	case FINAL_WATCHDOG_RESET:
	case FINAL_WATCHDOG_PANIC:
	case FINAL_BMC_RESET:
	case FINAL_BMC_OFF:
	case FINAL_BMC_CYCLE:
	case FINAL_BMC_NMI:
	case FINAL_IO_FENCE:
		final_action_emit_power(c, action, origin);
		break;
	case FINAL_NONE:
	case FINAL_CONTINUE:
	case FINAL_STOP_GROUP:
	case FINAL_STOP_RESOURCE:
	case FINAL_ACTION_COUNT_:
		break;
	}
}

bool final_action_execute(struct core *c, enum final_action action, bool even_if_last,
			  const struct final_origin *origin)
{
	bool group_level = action == FINAL_NONE || action == FINAL_CONTINUE ||
			   action == FINAL_STOP_GROUP || action == FINAL_STOP_RESOURCE;

	if (!group_level && !even_if_last && !has_other_healthy_node(c)) {
		log_final_action(c, EVENT_FINAL_SUPPRESSED, action, origin)->arg[2] =
			local_hb(c)->installed.members & ~node_bit(c->self);
		return false;
	}
	log_final_action(c, EVENT_FINAL_ACTION, action, origin);
	apply_node_level_action(c, action, origin);
	return true;
}

/*
 * Takes the `on_quorum_loss` action, except in maintenance mode (O1). The groups are stopped
 * regardless of this action.
 */
void final_action_on_quorum_loss(struct core *c)
{
	static const struct final_origin no_origin = {UINT16_MAX, UINT16_MAX, UINT16_MAX};
	enum final_action action = c->cfg.quorum_loss;

	if (!c->lease.valid || local_hb(c)->mode != NODE_MODE_ONLINE || core_in_maintenance_mode(c))
		return;
	if (action == FINAL_NONE || action == FINAL_CONTINUE || action == FINAL_STOP_GROUP ||
	    action == FINAL_STOP_RESOURCE)
		return;
	core_log(c, EVENT_QUORUM_LOSS, c->self, action);
	(void)final_action_execute(c, action, true, &no_origin);
}
