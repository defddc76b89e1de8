/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The lull (docs/kernel.md, K19 to K22): while nothing happens, only the pacers keep the beat, by
 * probes. The other agents sleep, and their kernels wake them when a probe is missing.
 *
 *   awake -> the first pacer offers it -> the others do -> all have: it is on
 *     ^------- anything changes, anything is late, or somebody offers it no more -------'
 */
#include "core/internal.h"

static node_mask others(const struct core *c)
{
	return core_all(c) & ~node_bit(c->self);
}

static node_mask offer_of(const struct core *c, unsigned int node)
{
	return c->peers[node].heard ? vector_pacers(&c->peers[node].head) : 0;
}

/* What another node offers as the first pacer; 0: none does. */
static node_mask first_offer(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, others(c)) {
		node_mask pacers = offer_of(c, n);

		if (pacers && node_mask_first(pacers) == n)
			return pacers;
	}
	return 0;
}

bool lull_paces(const struct core *c)
{
	return node_mask_has(c->offload.pacers, c->self);
}

bool core_sleeps(const struct core *c)
{
	return c->offload.on && !lull_paces(c);
}

node_mask core_paced_by(const struct core *c)
{
	node_mask pacers =
		c->offload.pacers || !c->cfg.lull_us ? c->offload.pacers : first_offer(c);

	return node_mask_has(pacers, c->self) ? 0 : pacers;
}

bool lull_may_sleep(const struct core *c, unsigned int node)
{
	node_mask pacers = vector_pacers(&c->peers[node].head);

	return pacers && !node_mask_has(pacers, node);
}

/* ---- time ---- */

uint64_t lull_late_us(const struct core *c)
{
	return c->cfg.interval_us + c->cfg.interval_us / 4;
}

uint64_t lull_longest_us(const struct core *c)
{
	return c->cfg.lull_us + c->cfg.timeout_us + c->cfg.interval_us;
}

/* When a vector or an answer is overdue on a link that works. */
static ha_time stale_at(const struct core *c)
{
	ha_time oldest = c->now;
	unsigned int n;

	node_mask_for_each (n, others(c)) {
		const struct peer *p = &c->peers[n];

		for (uint8_t k = 0; k < c->cfg.n_links; k++)
			if (p->paths & 1U << k)
				oldest = ha_time_min(oldest, ha_time_min(p->link_received[k],
									 p->kernel.link_stamp[k]));
	}
	return ha_time_add(oldest, lull_longest_us(c));
}

/* When a beat is late on a link that works. */
static ha_time late_at(const struct core *c)
{
	uint64_t longest = 0, late = lull_late_us(c);
	unsigned int n;

	node_mask_for_each (n, others(c)) {
		const struct peer *p = &c->peers[n];

		for (uint8_t k = 0; k < c->cfg.n_links; k++)
			if (p->paths & 1U << k && p->link_silence_us[k] > longest)
				longest = p->link_silence_us[k];
	}
	return ha_time_add(c->now, longest < late ? late - longest : 0);
}

/* When our kernel rings, if no more probes of these come. */
static ha_time alarm_at(const struct core *c, node_mask pacers)
{
	ha_time oldest = c->now;
	unsigned int n;

	node_mask_for_each (n, pacers)
		oldest = ha_time_min(oldest, c->offload.paced[n]);
	return ha_time_add(oldest, lull_late_us(c));
}

/* Rule K21: a pacer was there until its last probe, and all others as long as no pacer says
 * otherwise. Only from the alarm on this agent should have run. */
uint64_t lull_advance(struct core *c, const struct core_event *event, uint64_t elapsed_us)
{
	uint64_t overslept_us;
	unsigned int n;

	for (n = 0; event->type == CORE_EVENT_KERNEL && n < LULL_NODES_MAX; n++)
		c->offload.paced[n] = ha_time_min(event->kernel.paced[n], c->now);
	if (!core_sleeps(c))
		return elapsed_us;
	node_mask_for_each (n, others(c)) {
		struct peer *p = &c->peers[n];
		uint64_t us = ha_time_since(c->now, c->offload.paced[n]);

		us = us < lull_late_us(c) ? us : lull_late_us(c);
		p->silence_us = node_mask_has(c->offload.pacers, n) ? us : 0;
		for (uint8_t k = 0; k < c->cfg.n_links; k++)
			if (p->paths & 1U << k)
				p->link_silence_us[k] = p->silence_us;
	}
	overslept_us =
		ha_time_since(c->now, ha_time_min(alarm_at(c, c->offload.pacers), stale_at(c)));
	/* Rule D3: as late as a step that comes two intervals after the last beat. */
	c->node.input_missed |= lull_late_us(c) + overslept_us > 2 * c->cfg.interval_us;
	return overslept_us < elapsed_us ? overslept_us : elapsed_us;
}

/* ---- probes ---- */

bool lull_asks(const struct core *c, unsigned int node)
{
	return c->offload.pacers || node_mask_has(c->offload.owed, node);
}

/* Rule K20: for a pacer the answer stands for the vector. */
void lull_answered(struct core *c, const struct core_event *event, uint64_t silence_us)
{
	const struct probe_answer *a = &event->probe.answer;
	struct peer *p = &c->peers[a->from];
	uint64_t *link_us = &p->link_silence_us[event->probe.link];

	if (node_mask_has(c->offload.owed, a->from) &&
	    ha_time_reached(c->offload.since, a->stamp)) {
		c->offload.owed &= ~node_bit(a->from);
		c->offload.grants_due = true;
	}
	if (!lull_paces(c) || offer_of(c, a->from) != c->offload.pacers || a->gone || !a->grant ||
	    !a->leased || a->from_incarnation != p->head.incarnation ||
	    (!lull_may_sleep(c, a->from) && a->age_us >= lull_late_us(c)))
		return;
	p->silence_us = silence_us < p->silence_us ? silence_us : p->silence_us;
	if (p->paths & 1U << event->probe.link && silence_us < *link_us)
		*link_us = silence_us;
}

/* Rule K22: the token is a beat old, and a sleeper has no other grants. Rounded so that the lease
 * is over in time on the slowest clock, too. */
uint64_t lull_token_age(const struct core *c, unsigned int node, ha_time now)
{
	uint64_t us = ha_time_since(now, c->peers[node].kernel.received);

	if (!lull_paces(c) || !lull_may_sleep(c, node) || !us || us > lull_late_us(c))
		return 0;
	return us - us * c->cfg.drift_ppm / 1000000 - 1;
}

/* ---- beginning and end ---- */

static bool runs_nothing(const struct core *c, unsigned int node)
{
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (c->peers[node].groups[g].state != GROUP_OFFLINE)
			return false;
	return true;
}

static bool keep_all_leases(const struct core *c, node_mask pacers)
{
	unsigned int n;

	node_mask_for_each (n, core_all(c) & ~pacers) {
		if (!core_majority(c, pacers | node_bit(n)))
			return false;
	}
	return pacers != 0;
}

/* Rule K19: who runs something, and as many others as the leases of the sleepers need. */
static node_mask choose_pacers(const struct core *c)
{
	node_mask pacers = 0;
	unsigned int n;

	node_mask_for_each (n, core_all(c))
		pacers |= runs_nothing(c, n) ? 0 : node_bit(n);
	while (!keep_all_leases(c, pacers))
		pacers |= node_bit(node_mask_first(core_all(c) & ~pacers));
	return pacers;
}

/* Arbiters, quorum disks and sites go by each vector. */
static bool can_lull(const struct core *c)
{
	return c->cfg.lull_us && c->cfg.kernel && c->cfg.n_nodes <= LULL_NODES_MAX && others(c) &&
	       !c->cfg.arbiter && !c->cfg.pings_arbiter && !c->cfg.disk_timeout_us &&
	       !c->cfg.site_lease_us && !c->connectivity.own.starved;
}

static bool is_settled(const struct core *c)
{
	const struct vector_head *h = own(c);

	return h->mode == NODE_MODE_ONLINE && h->installed.members == core_all(c) &&
	       h->wanted == core_all(c) && c->lease.valid && h->lease_epoch == h->promised &&
	       !c->requests.n_queued && !h->pending_hash && c->ratio.applied == 1 &&
	       c->desired.cluster.ratio <= 1 && !c->desired.cluster.regroups &&
	       ha_time_since(c->now, c->heartbeat.changed_at) >= c->cfg.timeout_us;
}

static bool is_quiet(struct core *c)
{
	unsigned int n;

	if (!can_lull(c) || !is_settled(c))
		return false;
	node_mask_for_each (n, others(c)) {
		const struct peer *p = &c->peers[n];

		if (p->stalled || p->config_differs || !p->paths || p->paths != p->kernel.paths ||
		    !core_settled(c, n) || p->head.intent_digest != own(c)->intent_digest ||
		    !peer_actual_complete(c, n))
			return false;
	}
	return ha_time_before(c->now, ha_time_min(late_at(c), stale_at(c)));
}

/* All kernels answer fast enough: with a longer round trip a pacer would find each answer late. */
static bool answers_are_prompt(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, others(c)) {
		if (c->peers[n].kernel.rtt_us >= lull_late_us(c) - c->cfg.interval_us)
			return false;
	}
	return true;
}

/* The first pacer waits longest, so that all have been awake for a timeout when he offers it. */
static void offer(struct core *c)
{
	uint64_t awake_us = ha_time_since(c->now, c->offload.since);
	node_mask pacers;

	if (awake_us < c->cfg.timeout_us || !is_quiet(c) || !answers_are_prompt(c))
		return;
	pacers = choose_pacers(c);
	if (node_mask_first(pacers) == c->self ? awake_us < 2 * c->cfg.timeout_us
					       : pacers != first_offer(c))
		return;
	if (!node_mask_has(pacers, c->self) && ha_time_reached(alarm_at(c, pacers), c->now))
		return; /* our kernel would not ring */
	c->offload.pacers = pacers;
	c->offload.owed = 0;
	c->offload.since = c->now;
	todo(c, TODO_SEND);
}

static bool all_offer(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, others(c)) {
		if (offer_of(c, n) != c->offload.pacers)
			return false;
	}
	return true;
}

void lull_end(struct core *c)
{
	if (core_sleeps(c)) {
		/* a beat now, and the next one half an interval later */
		c->heartbeat.next_at = (ha_time){c->now.us - c->cfg.interval_us / 2};
		c->offload.owed = c->offload.pacers;
	}
	c->offload.on = false;
	c->offload.pacers = 0;
	c->offload.since = c->now;
	todo(c, TODO_SEND);
}

void lull_step(struct core *c)
{
	if (!c->offload.pacers)
		offer(c);
	if (!c->offload.pacers)
		return;
	bool all = all_offer(c);
	bool waits = !c->offload.on && ha_time_since(c->now, c->offload.since) < c->cfg.timeout_us;

	if (is_quiet(c) && (all || waits))
		c->offload.on = all;
	else
		lull_end(c);
}

ha_time lull_deadline(const struct core *c)
{
	if (!c->offload.on)
		return HA_TIME_NEVER;
	return lull_paces(c) ? ha_time_min(late_at(c), stale_at(c)) : stale_at(c);
}
