/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Who is heard, late, silent, isolated, quarantined (rules D1 to D5). */
#include "core/internal.h"
#include "util/backoff.h"

/* ---- quarantine: nodes that left too often are kept out of views for a while (rule D5) ---- */

void detect_departed(struct core *c, node_mask departed)
{
	unsigned int n;

	node_mask_for_each (n, departed) {
		struct peer *p = &c->peers[n];
		uint32_t recent = 0;

		/* with an arbiter each would keep out the other, and none is needed (rule A4) */
		if (is_self(c, n) || p->left_incarnation || c->cfg.flap_limit == 0 ||
		    c->cfg.arbiter)
			continue;
		p->flaps[p->n_flaps++ % FLAPS_MAX] = c->now;
		for (uint32_t i = 0; i < FLAPS_MAX && i < p->n_flaps; i++)
			recent += ha_time_since(c->now, p->flaps[i]) < c->cfg.flap_window_us;
		if (recent < c->cfg.flap_limit)
			continue;
		uint64_t us = backoff_delay_us(p->strikes, c->cfg.quarantine_us,
					       c->cfg.quarantine_max_us);
		p->strikes++;
		p->n_flaps = 0;
		p->quarantine_until = ha_time_add(c->now, us);
		core_say(c, EVENT_NODE_QUARANTINED, (uint8_t)n, us, recent);
	}
}

/* Who was needed and let in is not kept out any more; its strikes stay. */
void detect_admitted(struct core *c, node_mask members)
{
	unsigned int n;

	node_mask_for_each (n, members) {
		if (!c->peers[n].quarantine_until.us)
			continue;
		c->peers[n].quarantine_until = HA_TIME_ZERO;
		core_say(c, EVENT_NODE_RELEASED, (uint8_t)n);
	}
}

void detect_release(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];

	if (p->quarantine_until.us)
		core_say(c, EVENT_NODE_RELEASED, node);
	p->quarantine_until = HA_TIME_ZERO;
	p->n_flaps = p->strikes = 0;
	todo(c, TODO_AGAIN);
}

/* Only a member of an installed view judges (rule D5). */
node_mask detect_quarantined_here(const struct core *c)
{
	node_mask mask = 0;

	for (uint8_t n = 0; own(c)->installed.epoch && n < c->cfg.n_nodes; n++)
		mask |= c->peers[n].quarantine_until.us ? node_bit(n) : 0;
	return mask;
}

/* Ours, and what those say whom we hear (rule D5 for who is kept out of a view). */
node_mask detect_quarantined(const struct core *c)
{
	node_mask mask = detect_quarantined_here(c);

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];

		if (!is_self(c, n) && p->heard && !p->mismatch)
			mask |= p->head.quarantined;
	}
	return mask & ~view_newest_members(c);
}

/* ---- silence ---- */

/* A step that comes late adds at most this much silence (rule D3). */
static uint64_t advance_cap_us(const struct core *c)
{
	return 2 * c->cfg.interval_us;
}

static uint64_t late_us(const struct core *c, uint8_t node)
{
	return c->cfg.late_percent ? peer_timeout_us(c, node) / 100 * c->cfg.late_percent
				   : UINT64_MAX;
}

/*
 * Rule D3: what came while this agent did not run may have been lost, and may not have been read
 * yet. The next beat shall be in time to say so.
 */
static uint64_t silence_after(const struct core *c, uint8_t node, uint64_t add_us, bool late)
{
	uint64_t was = c->peers[node].silence_us, is = was + add_us;
	uint64_t most = peer_timeout_us(c, node) - c->cfg.interval_us * 3 / 2;

	if (!late || is <= most)
		return is;
	return was > most ? was : most;
}

void detect_advance(struct core *c, uint64_t elapsed_us)
{
	uint64_t add = elapsed_us < advance_cap_us(c) ? elapsed_us : advance_cap_us(c);
	bool late = elapsed_us > add || c->node.input_missed;

	c->node.input_missed = false;
	if (elapsed_us > add) {
		c->node.gap_end = c->now;
		c->node.gap_us = elapsed_us - add;
	}
	if (elapsed_us > own(c)->timeout_us && c->node.incarnation_stored)
		core_say(c, EVENT_AGENT_STALLED, c->self, elapsed_us);
	c->ratio.since_shrink_us += c->ratio.since_shrink_us < UINT64_MAX / 2 ? add : 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		p->silence_us = silence_after(c, n, add, late);
		for (uint8_t k = 0; k < c->cfg.n_links; k++)
			p->link_silence_us[k] += add;
	}
	kernel_advance(c, add);
}

static void judge_links(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];

	for (uint8_t k = 0; k < c->cfg.n_links; k++) {
		bool was = p->paths & (1U << k);
		bool up = (p->links_known & (1U << k)) && p->verified &&
			  (was || !p->link_silence_us[k]) && link_silence_left(c, node, k);

		if (was == up)
			continue;
		p->paths = (uint8_t)(p->paths ^ (1U << k));
		core_say(c, up ? EVENT_LINK_UP : EVENT_LINK_DOWN, node, k, p->link_silence_us[k]);
	}
}

static uint64_t groups_held(const struct core *c, uint8_t node)
{
	uint64_t n = 0;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		n += c->peers[node].groups[g].state != GROUP_OFFLINE;
	return n;
}

/*
 * A member whose kernel answers for an agent that does not run is waited for: it still has its
 * lease, and its groups serve (K11).
 */
static void judge_stall(struct core *c, uint8_t node, bool beats, bool stalled)
{
	struct peer *p = &c->peers[node];
	uint64_t limit_us = kernel_stall_limit(c), age_us = kernel_stall_age(c, node);

	if (p->stalled == stalled)
		return;
	p->stalled = stalled;
	todo(c, TODO_PLACE | TODO_AGAIN);
	if (stalled) {
		core_say(c, EVENT_NODE_STALLED, node, age_us, limit_us, groups_held(c, node));
		p->stall_since = p->head_received;
		if (vector_pacers(&p->head)) /* its last beat was no vector (K20) */
			p->stall_since =
				ha_time_max(p->stall_since, (ha_time){c->now.us - p->silence_us});
	} else if (beats) {
		if (p->kernel.incarnation == p->head.incarnation) /* else: restarted */
			core_say(c, EVENT_NODE_RESUMED, node,
				 ha_time_since(c->now, p->stall_since));
	} else if (age_us >= limit_us) {
		core_say(c, EVENT_NODE_STALL_EXPIRED, node, age_us, limit_us);
	}
}

static void judge_silence(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];
	uint64_t timeout_us = peer_timeout_us(c, node);
	bool lively = p->heard && !p->stalled;
	/* only a beat brings it back: a limit that grows does not */
	bool beats = p->verified && (lively || !p->silence_us) && peer_silence_left(c, node);
	bool stalled = !beats && p->heard && kernel_stalled(c, node);
	bool heard = beats || stalled;

	judge_stall(c, node, beats, stalled);

	if (p->heard && heard && !p->late && p->silence_us >= late_us(c, node)) {
		core_say(c, EVENT_NODE_LATE, node, p->silence_us, timeout_us);
		p->late = true;
	}
	if (p->heard == heard)
		return;
	p->heard = heard;
	p->late = false;
	todo(c, TODO_PLACE | TODO_AGAIN);
	if (heard) {
		p->heard_since = c->now;
		core_say(c, EVENT_NODE_HEARD, node, p->head.incarnation);
		return;
	}
	if (p->left_incarnation == p->head.incarnation)
		return; /* it said that it goes */
	core_say(c, EVENT_NODE_SILENT, node, p->silence_us, timeout_us, p->paths,
		 c->cfg.interval_us);
}

/* Heard, but outside the clique for longer than a timeout: for the status and an event. Who has
 * just come has yet to hear the others. */
static void judge_isolation(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];
	bool isolated = p->heard && own(c)->installed.epoch && !p->left_incarnation &&
			!p->mismatch && !node_mask_has(own(c)->wanted, node) &&
			!node_mask_has(detect_quarantined(c), node) &&
			ha_time_since(c->now, c->membership.proposed_since) > c->cfg.timeout_us &&
			ha_time_since(c->now, p->heard_since) > c->cfg.timeout_us &&
			ha_time_since(c->now, p->life_since) > c->cfg.timeout_us;
	node_mask hears = 0;

	if (isolated == p->isolated)
		return;
	p->isolated = isolated;
	if (!isolated || p->objects_differ) /* it is not the network, but its configuration (C3) */
		return;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		hears |= p->head.peer[n].heard ? node_bit(n) : 0;
	core_say(c, EVENT_NODE_ISOLATED, node, hears);
}

/* Rule C2: one of the two is about to apply what the cluster has agreed on. */
static bool is_applying(const struct core *c, const struct peer *p)
{
	uint64_t agreed = c->desired.cluster.config_hash;

	return agreed && (p->head.config_hash == agreed || c->cfg.config_hash == agreed) &&
	       ha_time_since(c->now, p->config_since) < c->cfg.request_timeout_us;
}

static void judge_config(struct core *c, uint8_t node)
{
	struct peer *p = &c->peers[node];
	bool differs = p->config_differs;

	if (differs == p->config_said || !p->verified || (differs && is_applying(c, p)))
		return;
	p->config_said = differs;
	core_say(c, differs ? EVENT_CONFIG_MISMATCH : EVENT_CONFIG_MATCH, node, p->head.config_hash,
		 c->cfg.config_hash);
}

void detect_judge(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];

		if (is_self(c, n))
			continue;
		judge_silence(c, n);
		judge_links(c, n);
		kernel_judge_links(c, n);
		judge_isolation(c, n);
		judge_config(c, n);
		if (p->quarantine_until.us && ha_time_reached(p->quarantine_until, c->now)) {
			p->quarantine_until = HA_TIME_ZERO;
			core_say(c, EVENT_NODE_RELEASED, n);
			todo(c, TODO_AGAIN);
		}
	}
}

ha_time detect_deadline(const struct core *c)
{
	uint64_t soonest = UINT64_MAX;
	ha_time t = HA_TIME_NEVER;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];
		uint64_t left = p->stalled ? kernel_stall_left(c, n) : peer_silence_left(c, n);
		uint64_t late = late_us(c, n);

		if (p->quarantine_until.us)
			t = ha_time_min(t, p->quarantine_until);
		if (is_self(c, n) || !p->heard)
			continue;
		if (!p->late && p->silence_us < late && late - p->silence_us < left)
			left = late - p->silence_us;
		soonest = left < soonest ? left : soonest;
	}
	return soonest == UINT64_MAX ? t : ha_time_min(t, ha_time_add(c->now, soonest));
}
