/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Orders to end, by way of the quorum disk (docs/disk.md, rule B13). */
#include "core/internal.h"

/* Who cannot be heard, and holds something that this view needs; NODE_NONE. */
static uint8_t whom_to_end(const struct core *c)
{
	unsigned int n;

	if (!core_decides(c) || core_suspended(c))
		return NODE_NONE;
	node_mask_for_each (n, c->fence_needed & ~own(c)->installed.members) {
		if (!c->peers[n].heard && c->disk.seen[n].beat.incarnation > c->disk.ordered[n])
			return (uint8_t)n;
	}
	return NODE_NONE;
}

void poison_order(struct core *c, struct core_action *round)
{
	uint8_t n = whom_to_end(c);

	round->disk.order_to = n;
	if (n == NODE_NONE)
		return;
	round->disk.order =
		(struct disk_order){.incarnation = c->disk.seen[n].beat.incarnation, .by = c->self};
	c->disk.ordered[n] = round->disk.order.incarnation;
	core_say(c, EVENT_DISK_ORDERED, n, round->disk.order.incarnation);
}

/* Whoever has a valid lease, or is heard again, has not been left; who runs nothing is in nobody's
 * way. */
static bool has_to_end(const struct core *c, uint8_t by)
{
	const struct peer *p = &c->peers[by];

	return !c->lease_valid && !mode_is_empty(c) && !(p->heard && p->head.peer[c->self].heard);
}

/* The order, which stays on the disk, is void: this node was in a view with its giver since. */
static bool is_settled(struct core *c, const struct disk_order *order)
{
	struct quorum_disk *d = &c->disk;

	if (d->told != order->incarnation) {
		d->told = order->incarnation;
		d->told_at = c->now;
	}
	return node_mask_has(own(c)->installed.members, order->by) &&
	       ha_time_before(d->told_at, c->installed_at);
}

/* Obeys an order to end by the action of on_quorum_loss; by a reboot if that is too mild. */
void poison_obey(struct core *c, const struct disk_order *order)
{
	static const struct final_origin nobody = {UINT16_MAX, UINT16_MAX, UINT16_MAX};
	enum final_action action = c->cfg.quorum_loss;
	bool settled;

	if (order->incarnation != own(c)->incarnation || order->by >= c->cfg.n_nodes ||
	    is_self(c, order->by) || c->disk.obeyed == order->incarnation)
		return;
	settled = is_settled(c, order);
	if (!settled && !has_to_end(c, order->by))
		return;
	c->disk.obeyed = order->incarnation;
	if (settled)
		return;
	if (action < FINAL_SHUTDOWN || action == FINAL_STOP_RESOURCE || action == FINAL_IO_FENCE)
		action = FINAL_REBOOT;
	core_say(c, EVENT_DISK_ORDER, order->by, action, order->incarnation);
	(void)final_take(c, action, true, &nobody);
}
