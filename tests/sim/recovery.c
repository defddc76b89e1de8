/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/sim/world.h"

/*
 * I2: once faults have stopped, the cluster is whole again within a bound that follows from its
 * timing. Where only a person can help (a resource that cannot be stopped, a group that failed
 * everywhere, a node stopped by command) that person acts here, a bounded number of times, and
 * the bound counts from his last action.
 */

static ha_time local(const struct world *w, const struct node *n)
{
	return (ha_time){node_local(n, w->now)};
}

node_mask recovery_kept_out(const struct world *w)
{
	struct core_peer_info info;
	node_mask mask = 0;

	for (uint8_t i = 0; i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];

		for (uint8_t p = 0; n->core && p < w->n_nodes; p++) {
			if (p == i || regroup_is_gone(w, p) || world_lacks(w, i))
				continue;
			core_peer_info(n->core, p, local(w, n), &info);
			mask |= info.quarantine_us ? node_bit(p) : 0;
		}
	}
	return mask;
}

struct survey {
	node_mask here; /* agents that run */
	node_mask in;	/* those that should be in the view */
	struct view view;
	const struct node *coordinator;
};

static bool same_view(struct world *w, struct survey *s, char *why, size_t size)
{
	for (uint8_t i = 0; i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];
		struct core_self_info self;

		if (!node_mask_has(s->here, i))
			continue;
		core_self_info(n->core, local(w, n), &self);
		if (self.mode != NODE_MODE_ONLINE) {
			(void)snprintf(why, size, "n%u: mode %s", i,
				       node_mode_to_string(self.mode));
			return false;
		}
		if (!node_mask_has(s->in, i))
			continue;
		if (!s->view.epoch)
			s->view = self.view;
		if (self.view.epoch != s->view.epoch || !self.view.epoch || !self.lease_valid ||
		    (n->kernel.works && !kernel_leased(w, n)) || (s->in & ~self.view.members) ||
		    (self.view.members & ~s->here)) {
			(void)snprintf(why, size,
				       "n%u: view %llu of %#x, lease %d, in its kernel %d", i,
				       (unsigned long long)self.view.epoch, self.view.members,
				       self.lease_valid, kernel_leased(w, n));
			return false;
		}
	}
	if (!s->view.epoch || s->view.coordinator >= w->n_nodes) {
		(void)snprintf(why, size, "no view");
		return false;
	}
	s->coordinator = &w->node[s->view.coordinator];
	return true;
}

static bool placeable(const struct world *w, const struct survey *s, unsigned int group)
{
	const struct core_group_config *g = &w->s->config.groups[group];

	for (unsigned int i = 0; i < g->n_nodes; i++)
		if (node_mask_has(s->in, g->nodes[i]) && w->s->config.nodes[g->nodes[i]].hosts)
			return true;
	return false;
}

/* It is to run on its owner: not stopped singly (G12), not given up for a final action (G14). */
static bool is_due(const struct world *w, const struct core_group_info *info, unsigned int r)
{
	const struct core_config *c = &w->s->config;
	unsigned int bit = 0;

	while (bit < r && c->resources[r - bit - 1].group == c->resources[r].group)
		bit++;
	return !(info->intent.stopped[bit / 8] & 1U << bit % 8) &&
	       c->resources[r].start_final != FINAL_CONTINUE;
}

/* Wanted, and rightly not placed: a rule keeps it, or what it waits for does not run. */
static bool is_blocked(const struct core_group_info *info)
{
	return info->blocked == GROUP_BLOCK_EXCLUDED || info->blocked == GROUP_BLOCK_WAIT ||
	       info->blocked == GROUP_BLOCK_WAIT_FAILED || info->blocked == GROUP_BLOCK_SITE;
}

/* It runs nowhere because of its failures, or only a command places it. */
static bool is_down(const struct core_group_info *info)
{
	return info->failed || info->blocked == GROUP_BLOCK_MANUAL ||
	       info->blocked == GROUP_BLOCK_LIMIT || info->blocked == GROUP_BLOCK_HALTED;
}

/* Rule G21: where all are that it must be with. */
static bool is_with_others(const struct world *w, const struct survey *s, unsigned int group,
			   uint8_t owner)
{
	const struct core_group_config *g = &w->s->config.groups[group];
	struct core_group_info info;

	for (unsigned int i = 0;
	     g->start_same_node && !g->start_wait_continue && i < g->n_start_after; i++) {
		core_group_info(s->coordinator->core, g->start_after[i], local(w, s->coordinator),
				&info);
		if (info.intent.owner != owner || info.state != GROUP_ONLINE)
			return false;
	}
	return true;
}

/* Rule G22: that is stopped, or taken over. */
static bool is_found(const struct world *w, const struct survey *s, unsigned int group)
{
	unsigned int n;

	node_mask_for_each (n, s->in) {
		for (unsigned int r = 0; r < w->s->config.n_resources; r++)
			if (w->s->config.resources[r].group == group &&
			    w->node[n].resource[r].foreign)
				return true;
	}
	return false;
}

static bool group_done(struct world *w, const struct survey *s, unsigned int group, char *why,
		       size_t size)
{
	const struct core_config *c = &w->s->config;
	struct core_group_info info;
	node_mask any = 0, due = 0;
	bool all = true;

	core_group_info(s->coordinator->core, (uint16_t)group, local(w, s->coordinator), &info);
	for (unsigned int r = 0; r < c->n_resources; r++) {
		if (c->resources[r].group != group)
			continue;
		any |= w->inv.running[r];
		for (unsigned int i = 0; i < w->n_nodes; i++)
			if (i == info.intent.owner && is_due(w, &info, r)) {
				due = node_bit(i);
				all = all && w->node[i].resource[r].online;
			}
	}
	any &= ~w->lost; /* what runs there answers no more: I1 looks at that */
	if (info.intent.owner != NODE_NONE && is_found(w, s, group)) {
		(void)snprintf(why, size, "g%u also runs where nobody has started it", group);
		return false;
	}
	if (info.intent.wanted == WANTED_OFFLINE || !placeable(w, s, group) || is_blocked(&info) ||
	    (volume_is_blocked(w, group, &info, s->in) && !w->repairing) ||
	    (is_down(&info) && !w->repairing)) {
		(void)snprintf(why, size, "g%u should be offline, runs on %#x", group, any);
		/* rule G14: what failed for good may stay as it is where it failed */
		return info.failed && info.intent.owner < w->n_nodes
			       ? (any & ~node_bit(info.intent.owner)) == 0
			       : any == 0;
	}
	if (!reach_is_best(w, group, &info, s->in)) {
		(void)snprintf(why, size, "g%u: clients would reach it on another node than %u",
			       group, info.intent.owner);
		return false;
	}
	if (!operate_is_best(w, group, &info, s->in)) {
		(void)snprintf(why, size, "g%u: fewer monitors fail on another node than on %u",
			       group, info.intent.owner);
		return false;
	}
	(void)snprintf(why, size,
		       "g%u: owner %u, runs on %#x, all online %d, %s, may run on %u%s, "
		       "not started: %s",
		       group, info.intent.owner, any, all, group_state_to_string(info.state),
		       info.may_run_on, info.failed ? ", failed" : "",
		       group_block_to_string(info.blocked));
	return info.intent.owner < w->n_nodes && (any & ~node_bit(info.intent.owner)) == 0 &&
	       (any & due) == due && all && info.state == GROUP_ONLINE &&
	       is_with_others(w, s, group, info.intent.owner);
}

/* Rule X2: a half that has nothing to do lets the other half alone, and installs nothing. */
static bool is_half(const struct world *w, node_mask mask)
{
	uint32_t total = 0, votes = 0;

	for (unsigned int i = 0; i < w->n_nodes; i++) {
		total += world_votes(w, i);
		votes += node_mask_has(mask, i) ? world_votes(w, i) : 0;
	}
	return votes * 2 == total;
}

static bool rests_in_tie(const struct world *w)
{
	struct core_self_info self;
	struct core_group_info info;
	bool any = false;

	for (unsigned int i = 0; regroup_ties(w) && i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];

		if (!n->core || world_lacks(w, i))
			continue;
		core_self_info(n->core, local(w, n), &self);
		if (!(self.tie || (!self.view.epoch && is_half(w, self.wanted))) ||
		    self.mode != NODE_MODE_ONLINE)
			return false;
		for (uint16_t g = 0; g < w->s->config.n_groups; g++) {
			core_group_info(n->core, g, local(w, n), &info);
			if (info.intent.wanted == WANTED_ONLINE)
				return false;
		}
		any = true;
	}
	return any;
}

bool recovery_done(struct world *w, char *why, size_t size)
{
	struct survey s = {.view.coordinator = NODE_NONE};
	node_mask out = recovery_kept_out(w);

	for (unsigned int i = 0; i < w->n_nodes; i++) {
		if (!w->node[i].core || world_lacks(w, i))
			continue;
		s.here |= node_bit(i);
		s.in |= node_mask_has(out, i) ? 0 : node_bit(i);
	}
	if (rests_in_tie(w))
		return true;
	if (!same_view(w, &s, why, size))
		return false;
	for (unsigned int g = 0; g < w->s->config.n_groups; g++)
		if (!group_done(w, &s, g, why, size))
			return false;
	return true;
}

/* ---- the bound ---- */

static uint64_t resource_bound(const struct schedule *s)
{
	const struct core_config *c = &s->config;
	uint64_t longest = 0;

	for (unsigned int g = 0; g < c->n_groups; g++) {
		uint64_t n = 0;

		for (unsigned int r = 0; r < c->n_resources; r++)
			n += c->resources[r].group == g;
		longest = n > longest ? n : longest;
	}
	return longest * (s->start_us + s->stop_us);
}

static bool drew(const struct schedule *s, enum fault_type type)
{
	for (size_t i = 0; i < s->n_faults; i++)
		if (s->faults[i].type == type && !s->faults[i].dropped)
			return true;
	return false;
}

/* Waits run out one after the other; groups make room, move back to where they belong. */
static uint64_t rules_bound(const struct schedule *s)
{
	const struct core_config *c = &s->config;
	uint64_t bound = 2 * c->timeout_us + 4 * resource_bound(s);

	for (unsigned int g = 0; g < c->n_groups; g++)
		bound += c->groups[g].start_wait_us + c->groups[g].stop_wait_us;
	return bound;
}

/*
 * From the end of faults: silence is noticed and the lease of whoever was lost runs out; boots
 * wait for peers; a quarantine that holds ends; three views at most (departures, returns, a
 * node that came late), each with a stable timeout and three exchanges; operations under way
 * end, resources stop and start once.
 */
static uint64_t bound_of(const struct world *w, bool fencing)
{
	const struct schedule *s = w->s;
	const struct core_config *c = &s->config;
	uint64_t exchange =
		2 * (s->delay_us + s->delay_jitter_us) + c->interval_us + 2 * s->disk_us;
	uint64_t bound = 4 * c->timeout_us + 9 * exchange + c->startup_wait_us;

	bound += s->lease_most_us + s->lease_most_us * c->drift_ppm / 1000000 + c->lease_margin_us;
	/* a row, a view or a command waits for an agent that was stalled when the faults ended */
	bound += s->kernels ? c->stall_timeout_us : 0;
	bound += 2 * resource_bound(s);
	for (size_t i = 0; i < s->n_faults; i++) {
		const struct fault *f = &s->faults[i];
		bool slow = f->type == FAULT_START_SLOW || f->type == FAULT_STOP_SLOW ||
			    f->type == FAULT_DISK_SLOW || f->type == FAULT_DELAY ||
			    f->type == FAULT_QUORUM_SLOW;

		bound += slow && !f->dropped ? f->value : 0;
	}
	if (drew(s, FAULT_DISK_FAIL))
		bound += USEC_PER_SEC;
	if (drew(s, FAULT_HANG) || drew(s, FAULT_START_SLOW) || drew(s, FAULT_STOP_SLOW))
		bound += c->resources[0].start_timeout_us + c->resources[0].stop_timeout_us;
	if (fencing)
		bound += fence_bound(s);
	if (c->disk_timeout_us)
		bound += quorum_wait(s);
	if (s->rules)
		bound += rules_bound(s);
	bound += volume_bound(s) + two_probing_us(s);
	if (s->everywhere) /* a node is none where it failed to run, for a second (rule G44) */
		bound += USEC_PER_SEC + 2 * resource_bound(s);
	if (s->reach) /* then it goes where it is reached */
		bound += 2 * resource_bound(s) + 6 * exchange;
	bound += w->quarantine_seen ? c->quarantine_max_us : 0;
	bound += w->retry_us ? w->retry_us + 2 * resource_bound(s) : 0;
	if (s->operate) /* a ratio may have been in force; nodes come back one after the other */
		bound = RATIO_MOST * bound + c->request_timeout_us + 12 * c->timeout_us;
	return bound;
}

uint64_t recovery_bound(const struct world *w)
{
	return bound_of(w, w->s->fencing);
}

/* When a node came or went: until then views may change. */
uint64_t recovery_change(const struct world *w)
{
	return bound_of(w, false);
}

/* ---- what a person does ---- */

static bool stop_failed(const struct node *n)
{
	for (uint16_t r = 0; r < n->config.n_resources; r++)
		if (core_resource_state(n->core, r, n->id) == RESOURCE_STOP_FAILED)
			return true;
	return false;
}

static void repaired(struct world *w, unsigned int node)
{
	if (w->s->cuts || w->s->quorum)
		world_violate(w, "I2", "a person is needed (n%u)", node);
	w->repair_at = w->now;
	w->next_repair = w->now + 2 * w->s->config.timeout_us;
	if (++w->n_repairs > 8U + 6U * w->n_nodes + 6U * w->s->config.n_groups)
		world_violate(w, "I2", "repairs do not end (n%u)", node);
}

/* Something waits for the word that this node is off. */
static bool is_waited_for(const struct world *w, const struct node *n)
{
	uint8_t id = world_coordinator(w);
	struct core_group_info info;

	if (two_is_awaited(w, n))
		return true;
	for (uint16_t g = 0; id < w->n_nodes && w->node[id].core && g < w->s->config.n_groups;
	     g++) {
		core_group_info(w->node[id].core, g, local(w, &w->node[id]), &info);
		if (info.may_run_on == n->id)
			return true;
	}
	return false;
}

static void confirm_by_hand(struct world *w, struct node *n, const struct node *dead)
{
	struct core_fence_info info;

	core_fence_info(n->core, dead->id, local(w, n), &info);
	/* once more, if somebody has started since, and cannot know (Q4) */
	if (info.confirmed_by_person && (n->id != world_coordinator(w) || !is_waited_for(w, dead)))
		return;
	fence_confirm(w, n, dead);
	repaired(w, dead->id);
}

static void confirm_off(struct world *w, const struct node *dead)
{
	uint64_t incarnation = w->inv.told[dead->id].incarnation;

	for (uint8_t i = 0; i < w->n_nodes; i++) {
		struct core_peer_info info;
		const struct node *n = &w->node[i];

		if (!n->core || n == dead || regroup_is_gone(w, i))
			continue;
		core_peer_info(n->core, dead->id, local(w, n), &info);
		if (w->s->fencing)
			confirm_by_hand(w, &w->node[i], dead);
		else if (info.proof != PROOF_FENCED)
			world_push(w, w->now,
				   (struct happening_entry){.type = HAPPENS_FENCED,
							    .node = i,
							    .a = dead->id,
							    .b = incarnation ? incarnation : 1});
	}
}

/*
 * The cluster cannot switch it off: no device works, all is suspended, or only a person can break
 * the tie (X11), since who speaks for the half that runs was not with it in its present life.
 */
static bool needs_person(const struct world *w, const struct node *dead)
{
	uint32_t total = 0, here = 0;
	const struct node *lowest = NULL;
	struct core_fence_info info;

	if (!w->s->fencing || !fence_works(w, dead->id))
		return true;
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];

		total += world_votes(w, i);
		if (n == dead || !n->core || world_lacks(w, i))
			continue;
		here += world_votes(w, i);
		lowest = lowest ? lowest : n;
	}
	if (!lowest || lowest->suspended)
		return true;
	core_fence_info(lowest->core, dead->id, local(w, lowest), &info);
	return regroup_ties(w) && here * 2 == total &&
	       (!info.with || volume_lets_live(w, lowest, dead));
}

static bool waits_for_person(const struct world *w, const struct node *n)
{
	if (!w->s->fencing)
		return is_waited_for(w, n);
	return needs_person(w, n) && (is_waited_for(w, n) || regroup_ties(w));
}

/* What did not stop there may go on, whatever a lease and an arbiter say (rule G17). */
static bool is_told_stuck(const struct world *w, const struct node *dead)
{
	uint8_t id = world_coordinator(w);

	for (uint16_t r = 0; id < w->n_nodes && w->node[id].core && r < dead->config.n_resources;
	     r++)
		if (core_resource_state(w->node[id].core, r, dead->id) == RESOURCE_STOP_FAILED)
			return true;
	return false;
}

static void repair_node(struct world *w, struct node *n)
{
	struct core_self_info self;

	if (regroup_is_gone(w, n->id) || regroup_is_out(w, n))
		return;
	if (world_lacks(w, n->id)) {
		if (waits_for_person(w, n)) { /* he pulls the plug */
			w->lost &= ~node_bit(n->id);
			invariant_departs(w, n);
			node_crash(w, n, false);
			repaired(w, n->id);
		}
		return;
	}
	if (!n->core) {
		if (!n->up && (!w->s->two || is_told_stuck(w, n) || two_is_awaited(w, n)) &&
		    (regroup_fences(w) || is_waited_for(w, n)) && needs_person(w, n))
			confirm_off(w, n);
		return;
	}
	core_self_info(n->core, local(w, n), &self);
	if (stop_failed(n)) {
		trace(w, n->id, "reboot: a resource cannot be stopped");
		invariant_departs(w, n);
		node_crash(w, n, false);
		node_boot(w, n);
		repaired(w, n->id);
	} else if (self.mode == NODE_MODE_STOPPED && !n->leave_asked && !w->s->quorum) {
		const struct token start = {
			.node = n->id, .kind = REQUEST_NODE_START, .target = n->id};

		request_issue(w, &start);
		repaired(w, n->id);
	}
}

static void repair_group(struct world *w, uint16_t group)
{
	uint8_t id = world_coordinator(w);
	const struct node *n;
	struct core_group_info info;

	if (id >= w->n_nodes || !w->node[id].core)
		return;
	n = &w->node[id];
	core_group_info(n->core, group, local(w, n), &info);
	if (volume_repair(w, group, &info)) {
		repaired(w, id);
		return;
	}
	if (info.retry_us > w->retry_us) /* rule G20: nobody is needed */
		w->retry_us = info.retry_us;
	if (is_down(&info) && !info.retry_us) {
		const struct token start = {.node = id,
					    .kind = REQUEST_GROUP_START,
					    .target = NODE_NONE,
					    .group = group};

		request_issue(w, &start);
		repaired(w, id);
	}
}

/* A node that restarts itself too soon for any command comes to rest when there is another one. */
static void start_absent(struct world *w)
{
	unsigned int i;

	node_mask_for_each (i, w->s->absence == ABSENCE_OFF ? w->s->absent : 0)
		node_boot(w, &w->node[i]);
}

/* True if one is in force that has to end. */
static bool end_commands(struct world *w)
{
	if (!w->s->operate || !operate_repair(w))
		return false;
	repaired(w, 0);
	return true;
}

static void repair(struct world *w)
{
	if (w->now < w->next_repair)
		return;
	if (w->n_repairs == 8)
		start_absent(w);
	/* now and then the nodes come first: without a quorum no command is accepted */
	unsigned int before = w->n_repairs;
	bool first = before % 4 == 3;
	if (!first && end_commands(w))
		return;
	for (unsigned int i = 0; i < w->n_nodes && !w->violated; i++)
		repair_node(w, &w->node[i]);
	for (uint16_t g = 0; g < w->s->config.n_groups && !w->violated; g++)
		repair_group(w, g);
	if (first && w->n_repairs == before)
		(void)end_commands(w);
}

/* ---- the look at the whole ---- */

static void check_answers(struct world *w)
{
	const struct core_config *c = &w->s->config;

	for (size_t i = 0; i < w->n_tokens; i++) {
		const struct token *t = &w->token[i];
		const struct node *n = &w->node[t->node];
		uint64_t waited;

		if (!t->open || !n->core || node_stalled(n) || n->stalled_local >= t->issued_local)
			continue;
		waited = node_local(n, w->now) - t->issued_local;
		if (waited > 17 * c->request_timeout_us + c->stall_timeout_us)
			world_violate(w, "N4", "n%u has not answered command %zu for %llu us",
				      n->id, i, (unsigned long long)waited);
	}
}

/* It has to last: what a fault broke may not have been noticed yet. */
static void wait_for_recovery(struct world *w, bool done, const char *why)
{
	uint64_t bound = recovery_bound(w);
	double share;

	if (!done) {
		w->done_since = NEVER;
		if (w->now - w->repair_at > bound)
			world_violate(w, "I2", "not recovered within %.6f s: %s",
				      (double)bound / 1e6, why);
		repair(w);
		return;
	}
	if (w->done_since == NEVER)
		w->done_since = w->now;
	if (w->now - w->done_since < 2 * w->s->config.timeout_us)
		return;
	share = (double)(w->done_since - w->repair_at) / (double)bound;
	w->recovered = true;
	w->ends_at = w->now + w->s->quiet_us;
	if (share > w->counts.worst_recovery) {
		w->counts.worst_recovery = share;
		w->counts.worst_seed = w->s->seed;
	}
	trace(w, -1, "recovered after %.6f s, %.2f of the bound",
	      (double)(w->done_since - w->repair_at) / 1e6, share);
}

/*
 * A node whose quarantine ends joins late; that may take a view, not more. In a half, one that has
 * just restarted does not grant to older leases (L8), which then end. Who could not write what was
 * agreed on tries that again after a second, and goes by the former configuration until then.
 */
static uint64_t relapse_us(const struct world *w)
{
	uint64_t store = drew(w->s, FAULT_DISK_FAIL) ? USEC_PER_SEC : 0;
	uint64_t ratio = w->s->operate ? RATIO_MOST : 1; /* one may still be in force */

	return w->s->config.disk_timeout_us ? recovery_change(w)
					    : 4 * ratio * w->s->config.timeout_us + store;
}

/*
 * A node came back late, and a group that no node of its list could have may now run there, if a
 * person says so: the newest data are on one that stays away, or only a command places it.
 */
static bool needs_person_again(const struct world *w)
{
	uint8_t id = world_coordinator(w);
	node_mask here = 0;
	struct core_group_info info;

	if (id >= w->n_nodes || !w->node[id].core)
		return false;
	for (unsigned int i = 0; i < w->n_nodes; i++)
		here |= w->node[i].core && !world_lacks(w, i) ? node_bit(i) : 0;
	for (uint16_t g = 0; g < w->s->config.n_groups; g++) {
		core_group_info(w->node[id].core, g, local(w, &w->node[id]), &info);
		if (volume_is_away(w, g, &info, here) || info.blocked == GROUP_BLOCK_MANUAL)
			return true;
	}
	return false;
}

static void look_for_recovery(struct world *w)
{
	char why[200] = "";
	bool done = recovery_done(w, why, sizeof(why));

	if (done && w->s->operate && operate_left(w, &(struct token){0})) {
		(void)snprintf(why, sizeof(why), "a command is still in force");
		done = false;
	}
	w->quarantine_seen = w->quarantine_seen || recovery_kept_out(w);
	if (!w->recovered) {
		wait_for_recovery(w, done, why);
		return;
	}
	if (done)
		w->broken_at = NEVER;
	else if (w->broken_at == NEVER)
		w->broken_at = w->now;
	if (!done && w->now > w->broken_at + relapse_us(w)) {
		if (needs_person_again(w)) {
			w->recovered = false;
			w->repair_at = w->now;
			w->done_since = w->ends_at = NEVER;
			return;
		}
		world_violate(w, "I2", "recovered, and again not: %s", why);
	}
	if (!done) /* whether it ends well is seen to the end */
		w->ends_at = w->now + w->s->quiet_us;
}

static bool is_undisturbed(const struct world *w)
{
	return !w->sites && w->inv.disturbing == 0 && w->now >= w->changing_until &&
	       w->now >= w->inv.undisturbed_at + 3 * w->s->config.timeout_us &&
	       (w->repairing || w->s->loss_permille == 0);
}

void recovery_look(struct world *w)
{
	const struct core_config *c = &w->s->config;
	char why[200];

	if (!w->repairing && w->now >= w->s->faults_end_us) {
		trace(w, -1, "FAULTS END");
		w->repairing = true; /* no more loss either */
		w->inv.undisturbed_at = w->now;
		w->repair_at = w->now;
		w->broken_at = w->done_since = NEVER;
		fault_end_all(w);
	}
	check_answers(w);
	operate_look(w);
	cuts_look(w);
	two_look(w);
	quorum_look(w);
	if (w->watch)
		w->watch(w);
	if (w->repairing)
		look_for_recovery(w);
	if (!w->calm && is_undisturbed(w) && recovery_done(w, why, sizeof(why))) {
		w->calm = true;
		trace(w, -1, "calm");
	}
	world_push(w, w->now + (w->repairing ? c->interval_us : c->timeout_us / 2),
		   (struct happening_entry){.type = HAPPENS_LOOK});
}
