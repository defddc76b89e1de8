/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The kernel path: what peers' kernels are asked, what their answers mean, and what this node's
 * kernel may grant (K6, K8, K9, K11). */
#include "core/internal.h"

#include <string.h>

#define PROBE_BEATS_MIN 6 /* to a timeout; of fewer each one may be needed */
#define QUEUED_BEATS	2
#define USUAL_ANSWERS	256

void kernel_advance(struct core *c, uint64_t add_us)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer_kernel *k = &c->peers[n].kernel;

		k->silence_us += add_us;
		k->age_us += add_us;
		k->awake_us += add_us;
		for (uint8_t i = 0; i < c->cfg.n_links; i++)
			k->link_silence_us[i] += add_us;
	}
}

/* Since a probe was sent, without the time that this agent did not run (rule D3). */
static uint64_t silence_since(const struct core *c, ha_time stamp)
{
	uint64_t within = ha_time_since(c->node.gap_end, stamp);

	return ha_time_since(c->now, stamp) - (within < c->node.gap_us ? within : c->node.gap_us);
}

/* The agent of the peer has sent nothing for longer than any beat takes: what is missing was not
 * lost. */
static bool is_idle(const struct core *c, uint64_t age_us)
{
	return age_us >= c->cfg.interval_us + c->cfg.interval_us / 2;
}

/* How much longer a woken agent's first vector may be on its way, behind its kernel's answer. */
static uint64_t awake_left(const struct core *c, const struct peer_kernel *k)
{
	uint64_t most = 2 * c->cfg.interval_us;

	return k->awake_us < most ? most - k->awake_us : 0;
}

static void path_up(struct core *c, uint8_t node, uint8_t link, uint64_t silence_us)
{
	struct peer_kernel *k = &c->peers[node].kernel;

	k->link_silence_us[link] = silence_us;
	if (k->paths & 1U << link)
		return;
	k->paths = (uint8_t)(k->paths | 1U << link);
	core_say(c, EVENT_KERNEL_UP, node, link, k->rtt_us);
}

/* Rule Q6. Of a life whose rows are not known here nobody can tell what it may hold. */
static void note_dark(struct core *c, struct peer *p, const struct probe_answer *a)
{
	if (a->dark <= p->kernel.dark || a->from_incarnation != p->head.incarnation ||
	    !regroup_counts(c, a->from))
		return;
	p->kernel.dark = a->dark;
	todo(c, TODO_PLACE | TODO_AGAIN);
}

bool kernel_queued(const struct core *c, unsigned int node)
{
	return ha_time_before(c->now, c->peers[node].kernel.queued_until);
}

static bool is_first_answer(const struct core *c, const struct peer_kernel *k, ha_time stamp)
{
	for (uint8_t i = 0; i < c->cfg.n_links; i++)
		if (ha_time_reached(stamp, k->link_stamp[i]))
			return false;
	return true;
}

/* Rule D9. A line that is long has no queue; that it has become longer is learnt slowly. */
static void note_delay(struct core *c, struct peer_kernel *k, uint64_t us)
{
	if (!k->usual_us || us < k->usual_us)
		k->usual_us = us + 1;
	else
		k->usual_us += (us - k->usual_us) / USUAL_ANSWERS;
	k->queued_until = us > k->usual_us + QUEUED_BEATS * c->cfg.interval_us
				  ? ha_time_add(c->now, c->cfg.timeout_us)
				  : HA_TIME_ZERO;
}

/* Rule K11. The peer's last vector was sent while this agent stood still: its loss is not the
 * peer's fault, and an earlier stall of the peer is over. */
static void note_missed(struct core *c, const struct probe_answer *a)
{
	struct peer *p = &c->peers[a->from];
	uint64_t since_us = ha_time_since(a->stamp, c->node.gap_end);
	uint64_t us = peer_timeout_us(c, a->from);

	if (!p->stalled || a->from_incarnation != p->head.incarnation || a->age_us <= since_us ||
	    a->age_us - since_us > c->node.gap_us)
		return;
	us = a->age_us > us ? a->age_us : us;
	p->silence_us = us < p->silence_us ? us : p->silence_us;
}

void kernel_answer(struct core *c, const struct core_event *event)
{
	const struct probe_answer *a = &event->probe.answer;
	uint8_t link = event->probe.link;
	struct peer_kernel *k;
	struct peer *p;
	uint64_t silence_us;

	if (a->from >= c->cfg.n_nodes || is_self(c, a->from) || link >= c->cfg.n_links)
		return;
	p = &c->peers[a->from];
	k = &p->kernel;
	/* an answer to this life of ours, newer than the last one: no recording (D1) */
	if (a->incarnation != own(c)->incarnation || !c->node.incarnation_stored || !p->verified ||
	    !ha_time_reached(a->stamp, c->now) || !ha_time_before(k->link_stamp[link], a->stamp))
		return;
	silence_us = silence_since(c, a->stamp);
	if (is_first_answer(c, k, a->stamp))
		note_delay(c, k, silence_us);
	k->link_stamp[link] = a->stamp;
	if (!kernel_silence_left(c, a->from, silence_us))
		return;
	k->rtt_us = ha_time_since(c->now, a->stamp);
	path_up(c, a->from, link, silence_us);
	note_dark(c, p, a);
	lull_answered(c, event, silence_us);
	if (a->grant &&
	    regroup_counts(c, a->from)) /* in the name of its agent, which may be frozen (K8) */
		lease_granted(c, a->from, a->stamp, a->lease_us);
	if (ha_time_before(a->stamp, k->stamp))
		return; /* a slower link */
	k->stamp = a->stamp;
	k->silence_us = silence_us;
	k->incarnation = a->from_incarnation;
	k->gone = a->gone;
	k->leased = a->leased;
	bool idle = is_idle(c, a->age_us) && !(c->offload.on && lull_may_sleep(c, a->from));

	if (k->idle || idle)
		k->awake_us = 0;
	k->idle = idle;
	k->age_us = a->age_us;
	note_missed(c, a);
	k->token = a->token;
	k->lease_epoch = a->lease_epoch;
	k->received = c->now;
}

/* Only an answer brings a path back. One that never answered is not told about. */
void kernel_judge_links(struct core *c, uint8_t node)
{
	struct peer_kernel *k = &c->peers[node].kernel;

	for (uint8_t i = 0; i < c->cfg.n_links; i++) {
		if (!(k->paths & 1U << i) || kernel_silence_left(c, node, k->link_silence_us[i]))
			continue;
		k->paths = (uint8_t)(k->paths & ~(1U << i));
		core_say(c, EVENT_KERNEL_DOWN, node, i, k->link_silence_us[i]);
	}
}

uint64_t kernel_stall_limit(const struct core *c)
{
	return c->cfg.stall_timeout_us * c->ratio.applied;
}

/*
 * How long `node` has stalled, by its kernel's word or by its silence, whichever is longer: an
 * agent that runs now and then, but is never heard, is waited for no longer than one that does
 * nothing.
 */
uint64_t kernel_stall_age(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];
	uint64_t slept_us = lull_may_sleep(c, node) ? lull_longest_us(c) : 0;
	uint64_t age_us = p->kernel.age_us > slept_us ? p->kernel.age_us - slept_us : 0;

	return age_us > p->silence_us ? age_us : p->silence_us;
}

uint64_t kernel_stall_left(const struct core *c, unsigned int node)
{
	const struct peer_kernel *k = &c->peers[node].kernel;
	uint64_t limit = kernel_stall_limit(c);
	uint64_t age = kernel_stall_age(c, node), left = limit > age ? limit - age : 0;
	uint64_t answers = kernel_silence_left(c, node, k->silence_us);

	left = left < answers ? left : answers;
	if (!k->idle && awake_left(c, k) < left)
		left = awake_left(c, k);
	return left;
}

/* Rule K16: an agent that was killed has left its service to its kernel; any other end ends it. */
static bool is_kept(const struct peer_kernel *k)
{
	return !k->gone || k->leased;
}

bool kernel_stalled(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];
	const struct peer_kernel *k = &p->kernel;
	node_mask members = own(c)->installed.members | own(c)->accepted.members;

	/* rule A3: who serves nothing must not keep the other from serving */
	if (c->cfg.arbiter && !p->head.lease_epoch)
		return false;
	return p->verified && regroup_counts(c, node) && !p->left_incarnation &&
	       node_mask_has(members, node) && k->incarnation == p->head.incarnation &&
	       is_kept(k) && (k->idle || p->stalled) && kernel_stall_left(c, node);
}

/* A probe grants as a vector does, but not to a lease older than a view without `node` (K6). */
static bool grants(const struct core *c, uint8_t node)
{
	const struct peer *p = &c->peers[node];
	const struct peer_kernel *k = &p->kernel;

	return lease_may_grant(c, node) && k->incarnation == p->member_incarnation &&
	       k->lease_epoch && k->lease_epoch >= lease_excluded(c, node);
}

/*
 * The kernel of a member whose beats come needs no grants, and is asked only now and then: often
 * enough for its links and for a token that is young (K6). One that is late is asked each time,
 * unless that would make a queue longer (D9).
 */
bool core_probe_is_due(const struct core *c, uint8_t node)
{
	const struct peer *p = &c->peers[node];
	uint64_t interval = c->cfg.interval_us, beats = c->cfg.timeout_us / interval;
	uint64_t rarely_us = beats / 3 * interval - interval / 2;

	if (beats < PROBE_BEATS_MIN || p->stalled || lull_asks(c, node))
		return true;
	if (kernel_queued(c, node))
		return ha_time_since(c->now, p->kernel.asked) >= rarely_us;
	return !p->heard || !node_mask_has(own(c)->installed.members, node) ||
	       p->silence_us > interval + interval / 4 || p->kernel.silence_us >= rarely_us;
}

void core_probe(struct core *c, uint8_t node, ha_time now, struct probe *ret)
{
	struct peer *p = &c->peers[node];

	*ret = (struct probe){
		.incarnation = own(c)->incarnation,
		.stamp = ha_time_max(now, c->now),
		.lease_epoch = own(c)->lease_epoch,
		.to_incarnation = p->echo_incarnation,
	};
	p->kernel.asked = c->now;
	/* a newer view without it ends its lease; not by the word of another cluster (K5, D4) */
	if (own(c)->installed.epoch && regroup_counts(c, node)) {
		ret->installed = own(c)->installed.epoch;
		ret->outside = !c->cfg.arbiter && !node_mask_has(own(c)->installed.members, node);
	}
	if (lull_paces(c) && !node_mask_has(c->offload.pacers, node))
		ret->alarm_us = lull_late_us(c);
	if (!grants(c, node))
		return;
	ret->grant = true;
	ret->token = p->kernel.token;
	ret->lease_us = own(c)->lease_us;
	p->granted_clear =
		ha_time_max(p->granted_clear,
			    ha_time_add(p->kernel.received, lease_clear_us(c, ret->lease_us)));
	ret->token_age_us = lull_token_age(c, node, ret->stamp);
	if (ret->token_age_us)
		p->granted_clear =
			ha_time_max(p->granted_clear,
				    ha_time_add(ret->stamp, lease_clear_us(c, ret->lease_us)));
}

/* ---- what this node's kernel may grant in its agent's name (rules K8, K9) ---- */

/* The table is handed over before anything is sent; who is left out counts as granted to until the
 * kernel has let go. */
static void fill_delegation(const struct core *c, struct delegation *d)
{
	memset(d, 0, sizeof *d);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		if (!c->cfg.kernel || !lease_may_grant(c, n))
			continue;
		d->incarnation[n] = c->peers[n].member_incarnation;
		d->excluded[n] = lease_excluded(c, n);
		d->lease_us = own(c)->lease_us;
	}
	d->number = c->bpf.delegation.number;
}

void delegate_step(struct core *c)
{
	struct delegation now;

	fill_delegation(c, &now);
	if (memcmp(&now, &c->bpf.delegation, sizeof now) == 0 && !c->bpf.must_resend)
		return;
	c->bpf.must_resend = false;
	now.number++;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		if (now.incarnation[n])
			c->bpf.delegated |= node_bit(n);
		else if (c->bpf.delegation.incarnation[n])
			c->peers[n].taking_back = now.number;
	}
	if (now.lease_us > c->bpf.longest_lease_us)
		c->bpf.longest_lease_us = now.lease_us;
	c->bpf.delegation = now;
	(void)core_act(c, CORE_ACTION_DELEGATE);
}

/* Rule R5: longer leases than these are not granted from here on. */
static void note_lease(struct core *c)
{
	if (c->bpf.longest_lease_us <= c->bpf.delegation.lease_us)
		return;
	c->bpf.longest_lease_us = c->bpf.delegation.lease_us;
	c->lease.shortened_at = c->now;
}

void delegate_taken_back(struct core *c, const struct core_event *event)
{
	uint64_t number = event->taken_back.number;
	unsigned int n;

	if (number > c->bpf.delegation.number)
		return;
	if (number == c->bpf.delegation.number)
		note_lease(c);
	node_mask_for_each (n, c->bpf.delegated) {
		struct peer *p = &c->peers[n];
		ha_time at = event->taken_back.granted_at[n];

		if (c->bpf.delegation.incarnation[n] || number < p->taking_back)
			continue;
		c->bpf.delegated &= ~node_bit(n);
		if (at.us) /* rule P4: with the longest lease */
			p->granted_clear = ha_time_max(
				p->granted_clear,
				ha_time_add(at, lease_clear_us(c, c->lease.longest_us)));
		/* what was told meanwhile is no end that anybody can wait for */
		if (node_mask_has(c->bpf.sent_while_revoking, n))
			todo(c, TODO_SEND);
		c->bpf.sent_while_revoking &= ~node_bit(n);
		todo(c, TODO_PLACE | TODO_AGAIN);
	}
}

void core_delegation(const struct core *c, struct delegation *ret)
{
	*ret = c->bpf.delegation;
}
