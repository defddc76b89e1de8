/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Uses ARP and ND probes to find out whether floating IPs are in use, in a two-node cluster with an
 * arbiter (A5, A6, A8).
 *
 * An unanswered probe proves nothing if this node is losing packets. Evidence is therefore
 * collected in rounds: one probe, followed at once by a control ping to the arbiter. A round is
 * valid only if the ping is answered and the probe is not. Only one round is open at a time,
 * whatever the number of groups, so the groups that this node could take over are judged in sets
 * (enum probe_set). A last round, the claim, also announces that this node is about to take the
 * addresses.
 *
 * Separately, and more slowly, a node without its peer probes the addresses that it holds itself.
 */
#include "agent/core/state.h"
#include "include/pair.h"

#define NO_GROUP UINT16_MAX
/*
 * A host outside the cluster that answered for an address counts as gone after this many valid
 * probe rounds without a reply.
 */
#define FOREIGN_ROUNDS 3

static bool group_lists_node(const struct core *c, uint16_t group, uint8_t node)
{
	const struct core_group_config *g = &c->cfg.groups[group];

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (g->nodes[i] == node)
			return true;
	return false;
}

static bool is_group_active_locally(const struct core *c, uint16_t group)
{
	return c->groups.entries[group].run || c->groups.entries[group].state != GROUP_OFFLINE;
}

bool address_probe_allows_start(const struct core *c, uint16_t group)
{
	ha_time at;

	if (!arbiter_in_single_node_view(c))
		return true;
	return down_get_confirmation(c, core_pair_peer(c), &at) != DOWN_UNCONFIRMED &&
	       (c->groups.entries[group].address_probe.claimed || arbiter_ignores_probe_replies(c));
}

static bool is_without_peer(const struct core *c)
{
	return arbiter_in_single_node_view(c) || local_hb(c)->proposed == node_bit(c->self);
}

/*
 * Returns whether this node should be probing floating IPs now. Probing begins as soon as a
 * heartbeat from the peer is overdue. A node in a single-node view also probes if the peer is
 * reachable but is configured with different groups, because the peer's records then do not show
 * which addresses the peer serves (A8, C3).
 */
static bool may_probe_addresses(const struct core *c)
{
	unsigned int other = core_pair_peer(c);

	/* The switch would not deliver the peer's reply, and silence would prove nothing (A25). */
	if (arbiter_find_shared_mac(c) && !arbiter_peer_has_left(c))
		return false;
	return !arbiter_ignores_probe_replies(c) &&
	       (c->arbiter.quorate_since.us ||
		(arbiter_in_single_node_view(c) && c->peers[other].reachable &&
		 !node_has_same_objects(c, other)));
}

/*
 * Returns whether this node has listened for probe replies continuously since `at`. Returns false
 * if the daemon has stalled or has stopped probing since then.
 */
static bool has_listened_since(const struct core *c, ha_time at)
{
	return may_probe_addresses(c) && !ha_time_before(at, c->arbiter.quorate_since) &&
	       !ha_time_before(at, c->node.gap_end);
}

/* ---- evidence that the floating IPs are unused ---- */

static void reset_set_evidence(struct core *c, enum probe_set set)
{
	struct probe_count *count = &c->arbiter.probing.count[set];

	count->since = HA_TIME_ZERO;
	count->valid = count->lost = 0;
}

static void reset_takeover_evidence(struct core *c)
{
	reset_set_evidence(c, PROBE_SET_PEER);
	reset_set_evidence(c, PROBE_SET_UNKNOWN);
}

static unsigned int probe_rounds_needed(const struct core *c, enum probe_set set)
{
	const struct probe_count *count = &c->arbiter.probing.count[set];
	unsigned int recent = c->connectivity.local.loss_percent * PAIR_RECENT_PINGS / 100;
	unsigned int lost = count->lost > recent ? count->lost : recent;
	unsigned int n = PAIR_ROUNDS_CLEAN + PAIR_ROUNDS_PER_LOSS * lost;
	unsigned int sweep = set == PROBE_SET_UNKNOWN ? PAIR_ROUNDS_A_GROUP * count->addressed : 0;

	if (n > PAIR_ROUNDS_MAX || c->arbiter.probing.peer_alive)
		n = PAIR_ROUNDS_MAX;
	return n > sweep ? n : sweep;
}

/*
 * Returns whether, at time `at` and after `more` further valid rounds, there is enough evidence
 * that the addresses of `set` are unused (A5).
 */
static bool is_evidence_complete(const struct core *c, enum probe_set set, unsigned int more,
				 ha_time at)
{
	const struct probe_count *count = &c->arbiter.probing.count[set];

	return count->since.us && count->valid + more >= probe_rounds_needed(c, set) &&
	       ha_time_reached(ha_time_add(count->since, down_arbiter_wait_us(c)), at);
}

/*
 * Returns whether the peer is known to run no groups. A takeover then needs only the final probe
 * round, which announces it (A6).
 */
static bool peer_holds_nothing(const struct core *c)
{
	ha_time at;
	enum down_confirmation proof = down_get_confirmation(c, core_pair_peer(c), &at);

	return proof == DOWN_RELEASED || proof == DOWN_NEVER_HOSTS ||
	       (proof == DOWN_LEFT && arbiter_peer_has_left(c));
}

/*
 * Returns whether the results of the address probes for the group's probe set also apply to this
 * group.
 */
static bool evidence_covers_group(const struct core *c, uint16_t group)
{
	const struct address_probe_state *q = &c->groups.entries[group].address_probe;

	return q->set == PROBE_SET_PEER || (q->set == PROBE_SET_UNKNOWN && q->valid_rounds > 0);
}

/* ---- dividing the groups into probe sets ---- */

static void update_address_holder(struct core *c, uint16_t group)
{
	const struct peer *other = &c->peers[core_pair_peer(c)];
	struct address_probe_state *q = &c->groups.entries[group].address_probe;
	bool reported = other->verified && other->header_received.us == c->now.us &&
			node_has_same_objects(c, core_pair_peer(c));

	if (reported && other->groups[group].state == GROUP_ONLINE)
		q->holder = PROBE_SET_PEER;
	else if (q->holder == PROBE_SET_PEER ? reported : !may_probe_addresses(c))
		q->holder = PROBE_SET_NONE;
	if (c->groups.entries[group].run)
		q->holder = PROBE_SET_NONE;
}

static enum probe_set choose_probe_set(const struct core *c, uint16_t group)
{
	const struct address_probe_state *q = &c->groups.entries[group].address_probe;

	/*
	 * A group that failed to stop here must be probed too before it may continue to run (G17).
	 */
	if (!may_probe_addresses(c) || c->groups.entries[group].run ||
	    (is_group_active_locally(c, group) && !is_without_peer(c)) ||
	    (c->desired.groups[group].target_state != TARGET_ONLINE &&
	     !record_awaits_restart(&c->desired.groups[group])) ||
	    !group_lists_node(c, group, c->self))
		return PROBE_SET_NONE;
	if (!arbiter_group_has_fip(c, group))
		return PROBE_SET_PEER;
	return q->holder == PROBE_SET_NONE ? PROBE_SET_UNKNOWN : (enum probe_set)q->holder;
}

/*
 * Assigns the group to the set of groups with which it shares address probes. If the group is new
 * to that set, the set's count of unanswered probes restarts, because the earlier probes did not
 * cover this group.
 */
static void assign_to_probe_set(struct core *c, uint16_t group)
{
	struct address_probe_state *q = &c->groups.entries[group].address_probe;
	enum probe_set set = choose_probe_set(c, group);

	if (set != q->set) {
		q->set = (uint8_t)set;
		q->valid_rounds = 0;
		q->next = HA_TIME_ZERO;
		q->replied = q->replied && set != PROBE_SET_NONE;
		reset_set_evidence(c, set);
	}
	c->arbiter.probing.count[set].members++;
	if (arbiter_group_has_fip(c, group))
		c->arbiter.probing.count[set].addressed++;
}

static void rebuild_probe_sets(struct core *c)
{
	for (enum probe_set set = 0; set < PROBE_SET_COUNT_; set++) {
		struct probe_count *count = &c->arbiter.probing.count[set];

		count->members = count->addressed = 0;
		if (!has_listened_since(c, count->since) && count->since.us)
			reset_set_evidence(c, set);
	}
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct address_probe_state *q = &c->groups.entries[g].address_probe;

		/*
		 * The permission to take over the addresses is valid only for the step in which the
		 * last probe round ended.
		 */
		q->claimed = false;
		q->yields = q->yields && c->groups.entries[g].run;
		q->replied = q->replied && may_probe_addresses(c);
		if (q->operation && ha_time_since(c->now, q->sent) >= c->cfg.request_timeout_us)
			q->operation = 0; /* The probe's result was lost. */
		update_address_holder(c, g);
		assign_to_probe_set(c, g);
	}
	if (!arbiter_in_single_node_view(c) && c->peers[core_pair_peer(c)].reachable)
		c->arbiter.probing.peer_alive = false;
}

/* ---- starting a round ---- */

static uint64_t probe_round_interval_us(const struct core *c)
{
	return pair_probe_interval_us(c->cfg.timeout_us);
}

/*
 * Returns how long a probe round waits for replies. The wait grows with the round trip, so that the
 * control ping can return in time even on a slow path.
 */
static uint64_t probe_reply_wait_us(const struct core *c, bool claim)
{
	uint64_t us = 2 * c->arbiter.probing.rtt_us;

	if (us > c->cfg.timeout_us)
		us = c->cfg.timeout_us;
	if (claim && us < c->cfg.interval_us)
		us = c->cfg.interval_us;
	return us > probe_round_interval_us(c) ? us : probe_round_interval_us(c);
}

static struct core_action *emit_address_probe(struct core *c, uint16_t group, uint64_t us)
{
	struct address_probe_state *q = &c->groups.entries[group].address_probe;
	struct core_action *a = core_emit_action(c, CORE_ACTION_PROBE_ADDRESS);

	q->operation = core_next_operation_id(c);
	q->sent = c->now;
	q->assigned = c->groups.entries[group].run;
	a->address_probe.operation = q->operation;
	a->address_probe.group = group;
	a->address_probe.wait_us = us;
	a->address_probe.address_index = q->address_index;
	/*
	 * In the final round before a takeover, also probe the peer by unicast, because the earlier
	 * rounds may have missed the one address that the peer still serves (A6).
	 */
	a->address_probe.unicast =
		!q->assigned && c->arbiter.probing.round.claim && !peer_holds_nothing(c);
	a->address_probe.peer = c->peers[core_pair_peer(c)].header.macs;
	return a;
}

static bool can_probe_group(const struct core *c, uint16_t group, enum probe_set set)
{
	const struct address_probe_state *q = &c->groups.entries[group].address_probe;

	return q->set == set && !q->operation && ha_time_reached(q->next, c->now) &&
	       arbiter_group_has_fip(c, group);
}

/* Returns the next group of `set` to probe, in round-robin order, or NO_GROUP. */
static uint16_t next_group_to_probe(const struct core *c, enum probe_set set)
{
	for (uint16_t i = 0; i < c->cfg.n_groups; i++) {
		uint16_t g =
			(uint16_t)((c->arbiter.probing.count[set].cursor + i) % c->cfg.n_groups);

		if (can_probe_group(c, g, set))
			return g;
	}
	return NO_GROUP;
}

/*
 * Returns the group of `set` whose address is used to announce the takeover. A group that the peer
 * may run is preferred, because the peer listens only for the addresses of such groups.
 */
static uint16_t choose_group_to_claim(const struct core *c, enum probe_set set)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (can_probe_group(c, g, set) && group_lists_node(c, g, core_pair_peer(c)))
			return g;
	return next_group_to_probe(c, set);
}

static bool is_set_ready_to_probe(const struct core *c, enum probe_set set)
{
	const struct probe_count *count = &c->arbiter.probing.count[set];

	return count->members && ha_time_reached(count->next, c->now) &&
	       (!count->addressed || next_group_to_probe(c, set) != NO_GROUP);
}

static bool would_place_group_locally(const struct core *c, uint16_t group)
{
	uint16_t waits_for;

	return placement_blocking_reason(c, group, &waits_for) == GROUP_BLOCK_NONE &&
	       placement_select_node(c, group) == c->self;
}

/*
 * Returns whether the peer may install a common view at any moment and start groups in it. Its
 * check for duplicate addresses would fail if it received a claim from this node (A6, G24).
 */
static bool has_accepted_common_view(const struct core *c)
{
	return node_mask_has(local_hb(c)->accepted.members, core_pair_peer(c));
}

/*
 * Returns whether the next probe round should announce the takeover (a claim round). That is the
 * case if one more valid round would let this node take over a group of `set` (A6).
 */
static bool is_address_claim_due(const struct core *c, enum probe_set set)
{
	ha_time end = ha_time_add(c->now, probe_reply_wait_us(c, true)), at;
	bool free;

	if (!local_hb(c)->startup_done || !arbiter_in_single_node_view(c) ||
	    has_accepted_common_view(c) || !is_set_ready_to_probe(c, set))
		return false;
	free = peer_holds_nothing(c);
	if (down_get_confirmation(c, core_pair_peer(c), &at) == DOWN_UNCONFIRMED &&
	    !ha_time_reached(at, end))
		return false;
	if (!free && !is_evidence_complete(c, set, 1, end))
		return false;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].address_probe.set == set &&
		    (free || evidence_covers_group(c, g)) && would_place_group_locally(c, g))
			return true;
	return false;
}

/*
 * Returns the set to probe in the next round. The peer's groups have priority over groups with an
 * unknown holder, because the clients of the peer's groups are waiting.
 */
static enum probe_set choose_next_probe_set(const struct core *c)
{
	bool peer = is_set_ready_to_probe(c, PROBE_SET_PEER),
	     unknown = is_set_ready_to_probe(c, PROBE_SET_UNKNOWN);
	enum probe_set last = (enum probe_set)c->arbiter.probing.round.set;

	if (is_set_ready_to_probe(c, PROBE_SET_FOREIGN) && last != PROBE_SET_FOREIGN)
		return PROBE_SET_FOREIGN;
	if (peer && (!unknown || last != PROBE_SET_PEER ||
		     !is_evidence_complete(c, PROBE_SET_PEER, 0, c->now)))
		return PROBE_SET_PEER;
	if (unknown)
		return PROBE_SET_UNKNOWN;
	return is_set_ready_to_probe(c, PROBE_SET_FOREIGN) ? PROBE_SET_FOREIGN : PROBE_SET_NONE;
}

/*
 * Begins a probe round. Only one address is probed, but the node listens for all addresses that it
 * could take over. The node thus notices a late reply to an earlier round, an announcement, or the
 * peer's claim for any of these addresses.
 */
static void begin_probe_round(struct core *c, enum probe_set set, bool claim)
{
	struct probe_round *round = &c->arbiter.probing.round;
	uint16_t target = claim ? choose_group_to_claim(c, set) : next_group_to_probe(c, set);
	uint64_t us = probe_reply_wait_us(c, claim);

	*round = (struct probe_round){.operation = core_next_operation_id(c),
				      .sent = c->now,
				      .ends = ha_time_add(c->now, us),
				      .target = target,
				      .set = (uint8_t)set,
				      .claim = claim};
	c->arbiter.probing.next_round =
		ha_time_add(c->now, (claim ? PAIR_CLAIM_ROUNDS : 1) * probe_round_interval_us(c));
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct address_probe_state *q = &c->groups.entries[g].address_probe;

		if (q->set == PROBE_SET_NONE || q->operation || g == target)
			continue;
		q->sent = c->now;
		if (arbiter_group_has_fip(c, g))
			emit_address_probe(c, g, us)->address_probe.listen = true;
	}
	/*
	 * Send the address probe and the ping to the arbiter back to back, so that a burst of
	 * packet loss affects both.
	 */
	if (target != NO_GROUP) {
		emit_address_probe(c, target, us)->address_probe.claim = claim;
		c->groups.entries[target].address_probe.address_index++;
		c->arbiter.probing.count[set].cursor = (uint16_t)(target + 1);
	}
	core_emit_action(c, CORE_ACTION_PING)->ping.operation = round->operation;
}

static void cancel_claim(struct core *c)
{
	struct probe_round *round = &c->arbiter.probing.round;
	uint32_t operation = round->target < c->cfg.n_groups
				     ? c->groups.entries[round->target].address_probe.operation
				     : 0;

	round->claim = false;
	round->spoiled = true;
	if (operation)
		core_emit_action(c, CORE_ACTION_PROBE_CANCEL)->address_probe.operation = operation;
}

static bool awaits_probe_result(const struct core *c)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->groups.entries[g].address_probe.operation &&
		    !c->groups.entries[g].address_probe.assigned)
			return true;
	return false;
}

static void schedule_probe_rounds(struct core *c)
{
	struct probing *p = &c->arbiter.probing;

	if (p->round.operation && p->round.claim && has_accepted_common_view(c))
		cancel_claim(c);
	if (!p->round.operation && p->count[PROBE_SET_NONE].members == c->cfg.n_groups)
		return;
	if (!p->round.operation && ha_time_reached(p->next_round, c->now)) {
		p->next_round = ha_time_add(c->now, probe_round_interval_us(c));
		if (is_address_claim_due(c, PROBE_SET_PEER))
			begin_probe_round(c, PROBE_SET_PEER, true);
		else if (is_address_claim_due(c, PROBE_SET_UNKNOWN))
			begin_probe_round(c, PROBE_SET_UNKNOWN, true);
		else if (choose_next_probe_set(c) != PROBE_SET_NONE)
			begin_probe_round(c, choose_next_probe_set(c), false);
	}
	if (!p->round.operation)
		c->arbiter.probe_deadline = p->next_round;
	/*
	 * Once `round.ends` has passed, no timer is needed: the last probe result ends the round.
	 */
	else if (ha_time_before(c->now, p->round.ends) || !awaits_probe_result(c))
		c->arbiter.probe_deadline = p->round.ends;
}

static bool has_assigned_fip(const struct core *c, uint16_t group)
{
	return c->groups.entries[group].run && arbiter_group_has_fip(c, group);
}

/*
 * Probes the floating IPs that this node holds, to detect a second owner (A8). Each group is probed
 * once per timeout, but the probes are sent at no more than half the rate of takeover rounds.
 */
static void probe_assigned_fips(struct core *c)
{
	struct probing *p = &c->arbiter.probing;
	bool any = false;
	uint64_t gap_us;

	for (uint16_t g = 0; may_probe_addresses(c) && is_without_peer(c) && g < c->cfg.n_groups;
	     g++)
		any |= has_assigned_fip(c, g);
	if (!any)
		return;
	gap_us = c->cfg.timeout_us / c->cfg.n_groups;
	if (gap_us < 2 * probe_round_interval_us(c))
		gap_us = 2 * probe_round_interval_us(c);
	if (ha_time_reached(p->next_assigned_probe, c->now)) {
		p->next_assigned_probe = ha_time_add(c->now, gap_us);
		do
			p->last_assigned_group =
				(uint16_t)((p->last_assigned_group + 1) % c->cfg.n_groups);
		while (!has_assigned_fip(c, p->last_assigned_group));
		if (!c->groups.entries[p->last_assigned_group].address_probe.operation) {
			(void)emit_address_probe(c, p->last_assigned_group,
						 probe_reply_wait_us(c, true));
			c->groups.entries[p->last_assigned_group].address_probe.address_index++;
		}
	}
	c->arbiter.probe_deadline = ha_time_min(c->arbiter.probe_deadline, p->next_assigned_probe);
}

void address_probe_schedule(struct core *c)
{
	c->arbiter.probe_deadline = HA_TIME_NEVER;
	if (!c->cfg.arbiter)
		return;
	rebuild_probe_sets(c);
	schedule_probe_rounds(c);
	probe_assigned_fips(c);
}

/* ---- replies ---- */

static void record_probe_reply(struct core *c, uint16_t group, const struct core_event *event)
{
	struct address_probe_state *q = &c->groups.entries[group].address_probe;
	uint64_t outcome = !is_group_active_locally(c, group) ? 0 : q->yields ? 2 : 1;
	bool by_peer = event->asked.result == ADDRESS_PROBE_REPLIED &&
		       c->peers[core_pair_peer(c)].header.macs.n > 0;

	if (!is_without_peer(c))
		return; /* A heartbeat is merely late, which is not worth an event. */
	memset(q->replier, 0, sizeof q->replier);
	if (event->asked.text)
		(void)strncpy(q->replier, event->asked.text, sizeof q->replier - 1);
	if (!q->replied || q->replier_is_peer != by_peer || q->yields)
		core_set_event_text(
			core_log_group(c, EVENT_ADDRESS_ANSWERED, group, c->self, outcome, by_peer),
			event->asked.text);
	q->replied = true;
	q->replier_is_peer = by_peer;
}

/*
 * Handles a probe reply from the peer. One reply shows that the peer is alive, and so counts for
 * all its groups (A5).
 */
static void on_reply_from_peer(struct core *c, uint16_t group, const struct core_event *event)
{
	struct probing *p = &c->arbiter.probing;

	if (c->groups.entries[group].address_probe.holder != PROBE_SET_PEER)
		reset_set_evidence(c, PROBE_SET_UNKNOWN);
	c->groups.entries[group].address_probe.holder = PROBE_SET_PEER;
	reset_set_evidence(c, PROBE_SET_PEER);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (g == group || c->groups.entries[g].address_probe.set == PROBE_SET_PEER)
			record_probe_reply(c, g, event);
	/*
	 * An early reply does not prove that the peer's daemon is alive, because the peer's kernel
	 * keeps answering until its lease expires.
	 */
	if (!arbiter_in_single_node_view(c) ||
	    ha_time_since(c->now, c->membership.installed_at) < down_arbiter_wait_us(c))
		return;
	p->peer_alive = true;
	p->count[PROBE_SET_PEER].next = ha_time_add(c->now, c->cfg.timeout_us);
}

static void on_reply_from_foreign_host(struct core *c, uint16_t group,
				       const struct core_event *event)
{
	c->groups.entries[group].address_probe.holder = PROBE_SET_FOREIGN;
	c->groups.entries[group].address_probe.valid_rounds = 0;
	c->arbiter.probing.count[PROBE_SET_FOREIGN].next = ha_time_add(c->now, c->cfg.timeout_us);
	record_probe_reply(c, group, event);
}

static void apply_takeover_probe_result(struct core *c, uint16_t group,
					const struct core_event *event)
{
	struct probe_round *round = &c->arbiter.probing.round;
	struct address_probe_state *q = &c->groups.entries[group].address_probe;

	switch (event->asked.result) {
	case ADDRESS_PROBE_NO_REPLY:
		break;
	case ADDRESS_PROBE_REPLIED:
		on_reply_from_peer(c, group, event);
		round->spoiled = true;
		break;
	case ADDRESS_PROBE_FOREIGN:
		on_reply_from_foreign_host(c, group, event);
		round->spoiled |= group == round->target;
		break;
	case ADDRESS_PROBE_CLAIMED:
		if (round->claim && !core_is_higher_of_pair(c))
			/*
			 * If both nodes claim the address at the same time, the lower-numbered node
			 * wins (A6).
			 */
			break;
		reset_takeover_evidence(c);
		round->spoiled = true;
		break;
	/* No address of this group can be probed now, so probe the other groups instead. */
	default:
		q->next = ha_time_add(c->now, c->cfg.timeout_us);
		round->spoiled |= group == round->target;
	}
}

/*
 * Handles the result of a probe for an address that this node holds. If the peer answers too, the
 * node with the higher number gives the group up. A node never yields to a host outside the cluster
 * (A8).
 */
static void apply_assigned_probe_result(struct core *c, uint16_t group,
					const struct core_event *event)
{
	struct address_probe_state *q = &c->groups.entries[group].address_probe;
	uint8_t result = event->asked.result;
	bool may_be_peer =
		c->peers[core_pair_peer(c)].header.macs.n > 0 || !arbiter_peer_has_left(c);

	if (result == ADDRESS_PROBE_NO_REPLY)
		q->replied = false;
	if (result != ADDRESS_PROBE_REPLIED && result != ADDRESS_PROBE_FOREIGN)
		return;
	q->yields = result == ADDRESS_PROBE_REPLIED && may_be_peer && core_is_higher_of_pair(c) &&
		    arbiter_in_single_node_view(c);
	c->arbiter.probing.peer_alive |= q->yields;
	record_probe_reply(c, group, event);
}

void address_probe_on_result(struct core *c, const struct core_event *event)
{
	for (uint16_t g = 0; event->asked.operation && g < c->cfg.n_groups; g++) {
		struct address_probe_state *q = &c->groups.entries[g].address_probe;

		if (q->operation != event->asked.operation)
			continue;
		q->operation = 0;
		if (!has_listened_since(c, q->sent))
			return;
		if (!q->assigned)
			apply_takeover_probe_result(c, g, event);
		else if (c->groups.entries[g].run)
			apply_assigned_probe_result(c, g, event);
		if (event->asked.result != ADDRESS_PROBE_NO_REPLY)
			core_set_pending(c, TODO_PLACE | TODO_GROUPS);
		return;
	}
}

void address_probe_on_ping_reply(struct core *c, const struct core_event *event)
{
	if (!ha_time_reached(event->arbiter.asked, c->now))
		return; /* Ignore a timestamp that lies in the future. */
	arbiter_record_ping_reply(c, event);
	c->arbiter.probing.rtt_us = ha_time_since(c->now, event->arbiter.asked);
	if (event->arbiter.operation &&
	    event->arbiter.operation == c->arbiter.probing.round.operation)
		c->arbiter.probing.round.echoed = true;
}

/* ---- the end of a round ---- */

static void count_finished_round(struct core *c)
{
	const struct probe_round *round = &c->arbiter.probing.round;
	struct probe_count *count = &c->arbiter.probing.count[round->set];

	if (!count->since.us)
		count->since = round->sent;
	if (!round->echoed) {
		count->lost = (uint16_t)(count->lost + (count->lost < UINT16_MAX));
		return;
	}
	count->valid = (uint16_t)(count->valid + (count->valid < UINT16_MAX));
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct address_probe_state *q = &c->groups.entries[g].address_probe;

		if (g == round->target && q->valid_rounds < UINT8_MAX)
			q->valid_rounds++;
		if (q->set == PROBE_SET_FOREIGN && q->valid_rounds >= FOREIGN_ROUNDS)
			q->holder = PROBE_SET_NONE;
		else if (q->set == round->set && q->set != PROBE_SET_FOREIGN)
			q->replied = q->replied && count->valid < PAIR_ROUNDS_CLEAN;
	}
}

/*
 * Evaluates the final probe round before a takeover. If enough probes went unanswered, allows the
 * probed groups to start here (A6). The round counts only if the arbiter answered the round's ping.
 * No answer is needed if the peer has stopped cleanly.
 */
static void finish_address_claim(struct core *c)
{
	const struct probe_round *round = &c->arbiter.probing.round;
	const struct probe_count *count = &c->arbiter.probing.count[round->set];
	bool free = peer_holds_nothing(c);

	if (!round->echoed && !arbiter_peer_has_left(c))
		return;
	if (!free && !is_evidence_complete(c, (enum probe_set)round->set, 0, c->now))
		return;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct address_probe_state *q = &c->groups.entries[g].address_probe;

		if (q->set != round->set || q->holder == PROBE_SET_FOREIGN ||
		    q->sent.us != round->sent.us || !(free || evidence_covers_group(c, g)))
			continue;
		q->claimed = true;
		q->replied = false;
	}
	if (!free)
		core_log(c, EVENT_PROBES_UNANSWERED, core_pair_peer(c), count->valid, count->lost,
			 ha_time_since(c->now, count->since));
	if (round->set == PROBE_SET_PEER)
		c->arbiter.probing.peer_alive = false;
	core_set_pending(c, TODO_PLACE | TODO_GROUPS);
}

void address_probe_finish_round(struct core *c)
{
	struct probe_round *round = &c->arbiter.probing.round;

	if (!round->operation || !ha_time_reached(round->ends, c->now) || awaits_probe_result(c))
		return;
	round->operation = 0;
	if (round->spoiled || !has_listened_since(c, round->sent))
		return;
	count_finished_round(c);
	if (round->claim)
		finish_address_claim(c);
}
