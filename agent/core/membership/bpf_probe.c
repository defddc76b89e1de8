/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The core's side of the BPF datapath: builds the probes for the peers' BPF responders, evaluates
 * their replies, and decides which leases the local responder may grant (K6, K8, K9, K11).
 */
#include "agent/core/state.h"

#include <string.h>

/*
 * Probes are sent less often than heartbeats only if the timeout is at least this many heartbeat
 * intervals long.
 */
#define PROBE_BEATS_MIN	   6
#define QUEUED_BEATS	   2
#define BASE_RTT_SMOOTHING 256

void responder_advance_time(struct core *c, uint64_t add_us)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer_responder *k = &c->peers[n].responder;

		k->silence_us += add_us;
		k->age_us += add_us;
		k->awake_us += add_us;
		for (uint8_t i = 0; i < c->cfg.n_links; i++)
			k->link_silence_us[i] += add_us;
	}
}

/*
 * Returns the time since a probe was sent, excluding the time in which this daemon did not run
 * (D3).
 */
static uint64_t running_time_since(const struct core *c, ha_time stamp)
{
	uint64_t within = ha_time_since(c->node.gap_end, stamp);

	return ha_time_since(c->now, stamp) - (within < c->node.gap_us ? within : c->node.gap_us);
}

/*
 * Returns whether a peer's daemon has skipped a heartbeat. `age_us` is the time since that daemon's
 * last heartbeat, as reported by the peer's kernel, so packet loss does not affect the result.
 */
static bool is_peer_daemon_late(const struct core *c, uint64_t age_us)
{
	return age_us >= c->cfg.interval_us + c->cfg.interval_us / 2;
}

/*
 * Returns how much longer to wait for the first heartbeat from a peer's daemon that, according to
 * the peer's kernel, has just resumed after a stall.
 */
static uint64_t wakeup_grace_left_us(const struct core *c, const struct peer_responder *k)
{
	uint64_t max_us = 2 * c->cfg.interval_us;

	return k->awake_us < max_us ? max_us - k->awake_us : 0;
}

static void mark_probe_link_up(struct core *c, uint8_t node, uint8_t link, uint64_t silence_us)
{
	struct peer_responder *k = &c->peers[node].responder;

	k->link_silence_us[link] = silence_us;
	if (k->paths & 1U << link)
		return;
	k->paths = (uint8_t)(k->paths | 1U << link);
	core_log(c, EVENT_RESPONDER_UP, node, link, k->rtt_us);
}

/*
 * Records the peer's report that its kernel is blocking its floating IPs. The report is ignored if
 * the peer's daemon has restarted since its last heartbeat, because this node does not know which
 * groups the new daemon runs (Q6).
 */
static void record_fips_blocked(struct core *c, struct peer *p, const struct bpf_probe_reply *a)
{
	if (a->fips_blocked_epoch <= p->responder.fips_blocked_epoch ||
	    a->from_incarnation != p->header.incarnation || !member_change_grants_count(c, a->from))
		return;
	p->responder.fips_blocked_epoch = a->fips_blocked_epoch;
	core_set_pending(c, TODO_PLACE | TODO_AGAIN);
}

bool responder_path_is_congested(const struct core *c, unsigned int node)
{
	return ha_time_before(c->now, c->peers[node].responder.queued_until);
}

static bool is_first_reply_to_probe(const struct core *c, const struct peer_responder *k,
				    ha_time stamp)
{
	for (uint8_t i = 0; i < c->cfg.n_links; i++)
		if (ha_time_reached(stamp, k->link_stamp[i]))
			return false;
	return true;
}

/*
 * Marks the path to the peer as congested if the round trip `us` is well above the base round trip.
 * The base slowly follows a lasting increase, so that a path that is merely long does not count as
 * congested (D9).
 */
static void update_congestion_estimate(struct core *c, struct peer_responder *k, uint64_t us)
{
	if (!k->base_rtt_us || us < k->base_rtt_us)
		k->base_rtt_us = us + 1;
	else
		k->base_rtt_us += (us - k->base_rtt_us) / BASE_RTT_SMOOTHING;
	k->queued_until = us > k->base_rtt_us + QUEUED_BEATS * c->cfg.interval_us
				  ? ha_time_add(c->now, c->cfg.timeout_us)
				  : HA_TIME_ZERO;
}

/*
 * Avoids blaming a peer for a stall of the local daemon. If the probe reply shows that the peer
 * sent a heartbeat during that stall, the peer was running and this node missed the packet. The
 * peer's time without a heartbeat is reduced accordingly (K11).
 */
static void reduce_silence_after_local_stall(struct core *c, const struct bpf_probe_reply *a)
{
	struct peer *p = &c->peers[a->from];
	uint64_t since_us = ha_time_since(a->stamp, c->node.gap_end);
	uint64_t us = timeout_for_peer_us(c, a->from);

	if (!p->unresponsive || a->from_incarnation != p->header.incarnation ||
	    a->age_us <= since_us || a->age_us - since_us > c->node.gap_us)
		return;
	us = a->age_us > us ? a->age_us : us;
	p->silence_us = us < p->silence_us ? us : p->silence_us;
}

void responder_on_probe_reply(struct core *c, const struct core_event *event)
{
	const struct bpf_probe_reply *a = &event->probe.reply;
	uint8_t link = event->probe.link;
	struct peer_responder *k;
	struct peer *p;
	uint64_t silence_us;

	if (a->from >= c->cfg.n_nodes || is_self(c, a->from) || link >= c->cfg.n_links)
		return;
	p = &c->peers[a->from];
	k = &p->responder;
	/*
	 * Reject replays: the reply must be addressed to the current run of this daemon, and must
	 * be newer than the last reply on this link (D1).
	 */
	if (a->incarnation != local_hb(c)->incarnation || !c->node.incarnation_stored ||
	    !p->verified || !ha_time_reached(a->stamp, c->now) ||
	    !ha_time_before(k->link_stamp[link], a->stamp))
		return;
	silence_us = running_time_since(c, a->stamp);
	if (is_first_reply_to_probe(c, k, a->stamp))
		update_congestion_estimate(c, k, silence_us);
	k->link_stamp[link] = a->stamp;
	if (!timeout_responder_remaining_us(c, a->from, silence_us))
		return;
	k->rtt_us = ha_time_since(c->now, a->stamp);
	mark_probe_link_up(c, a->from, link, silence_us);
	record_fips_blocked(c, p, a);
	offload_on_probe_reply(c, event, silence_us);
	/*
	 * The peer's kernel can grant this node a lease even while the peer's daemon is stalled
	 * (K8).
	 */
	if (a->grant && member_change_grants_count(c, a->from))
		lease_record_grant(c, a->from, a->stamp, a->lease_us);
	if (ha_time_before(a->stamp, k->stamp))
		return; /* A newer reply has already arrived on a faster link. */
	k->stamp = a->stamp;
	k->silence_us = silence_us;
	k->incarnation = a->from_incarnation;
	k->daemon_gone = a->daemon_gone;
	k->lease_valid = a->lease_valid;
	bool daemon_late = is_peer_daemon_late(c, a->age_us) &&
			   !(c->offload.on && offload_peer_may_be_idle(c, a->from));

	if (k->daemon_late || daemon_late)
		k->awake_us = 0;
	k->daemon_late = daemon_late;
	k->age_us = a->age_us;
	reduce_silence_after_local_stall(c, a);
	k->token = a->token;
	k->lease_epoch = a->lease_epoch;
	k->received = c->now;
}

/* Marks a link as down, and logs that, if the peer's probe replies on it have timed out. */
void responder_expire_links(struct core *c, uint8_t node)
{
	struct peer_responder *k = &c->peers[node].responder;

	for (uint8_t i = 0; i < c->cfg.n_links; i++) {
		if (!(k->paths & 1U << i) ||
		    timeout_responder_remaining_us(c, node, k->link_silence_us[i]))
			continue;
		k->paths = (uint8_t)(k->paths & ~(1U << i));
		core_log(c, EVENT_RESPONDER_DOWN, node, i, k->link_silence_us[i]);
	}
}

uint64_t responder_stall_timeout_us(const struct core *c)
{
	return c->cfg.stall_timeout_us * c->ratio.applied;
}

/*
 * Returns how long the peer's daemon has been stalled. The result is the age of the daemon's last
 * sent heartbeat (reported by the peer's kernel) or of the last heartbeat received here, whichever
 * is greater. A daemon whose occasional heartbeats never arrive thus times out as early as a hung
 * daemon.
 */
uint64_t responder_stall_age_us(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];
	uint64_t slept_us = offload_peer_may_be_idle(c, node) ? offload_max_heartbeat_gap_us(c) : 0;
	uint64_t age_us = p->responder.age_us > slept_us ? p->responder.age_us - slept_us : 0;

	return age_us > p->silence_us ? age_us : p->silence_us;
}

uint64_t responder_stall_left_us(const struct core *c, unsigned int node)
{
	const struct peer_responder *k = &c->peers[node].responder;
	uint64_t limit = responder_stall_timeout_us(c);
	uint64_t age = responder_stall_age_us(c, node), left = limit > age ? limit - age : 0;
	uint64_t reply_left_us = timeout_responder_remaining_us(c, node, k->silence_us);

	left = left < reply_left_us ? left : reply_left_us;
	if (!k->daemon_late && wakeup_grace_left_us(c, k) < left)
		left = wakeup_grace_left_us(c, k);
	return left;
}

/*
 * Returns whether the peer may still be serving its groups: either its daemon exists, or the daemon
 * was killed and the BPF datapath keeps its lease alive (K16).
 */
static bool peer_may_still_serve(const struct peer_responder *k)
{
	return !k->daemon_gone || k->lease_valid;
}

bool responder_peer_is_unresponsive(const struct core *c, unsigned int node)
{
	const struct peer *p = &c->peers[node];
	const struct peer_responder *k = &p->responder;
	node_mask members = local_hb(c)->installed.members | local_hb(c)->accepted.members;

	/*
	 * With an arbiter, do not wait for a stalled peer that has no lease. Such a peer runs no
	 * groups, and waiting would keep this node from starting the groups (A3).
	 */
	if (c->cfg.arbiter && !p->header.lease_epoch)
		return false;
	return p->verified && member_change_grants_count(c, node) && !p->left_incarnation &&
	       node_mask_has(members, node) && k->incarnation == p->header.incarnation &&
	       peer_may_still_serve(k) && (k->daemon_late || p->unresponsive) &&
	       responder_stall_left_us(c, node);
}

/*
 * Returns whether a probe to `node` may carry a lease grant. The same conditions apply as for a
 * grant in a heartbeat. In addition, the peer's lease must not predate a view that excluded the
 * peer (K6).
 */
static bool may_grant_by_probe(const struct core *c, uint8_t node)
{
	const struct peer *p = &c->peers[node];
	const struct peer_responder *k = &p->responder;

	return lease_may_grant(c, node) && k->incarnation == p->member_incarnation &&
	       k->lease_epoch && k->lease_epoch >= lease_exclusion_epoch(c, node);
}

/*
 * Returns whether a BPF probe should be sent to `node` now. While the peer's heartbeats arrive on
 * time, about three probes per timeout are enough to monitor its links (K6). If a heartbeat is
 * late, the peer's lease may depend on the probes. The peer is then probed at every opportunity
 * unless the path is congested (D9).
 */
bool core_probe_is_due(const struct core *c, uint8_t node)
{
	const struct peer *p = &c->peers[node];
	uint64_t interval = c->cfg.interval_us, beats = c->cfg.timeout_us / interval;
	uint64_t rarely_us = beats / 3 * interval - interval / 2;

	if (is_keyless(c, node))
		return false;
	if (beats < PROBE_BEATS_MIN || p->unresponsive || offload_must_probe(c, node))
		return true;
	if (responder_path_is_congested(c, node))
		return ha_time_since(c->now, p->responder.probed_at) >= rarely_us;
	return !p->reachable || !node_mask_has(local_hb(c)->installed.members, node) ||
	       p->silence_us > interval + interval / 4 || p->responder.silence_us >= rarely_us;
}

void core_build_probe(struct core *c, uint8_t node, ha_time now, struct bpf_probe_request *ret)
{
	struct peer *p = &c->peers[node];

	*ret = (struct bpf_probe_request){
		.incarnation = local_hb(c)->incarnation,
		.stamp = ha_time_max(now, c->now),
		.lease_epoch = local_hb(c)->lease_epoch,
		.to_incarnation = p->echo_incarnation,
	};
	p->responder.probed_at = c->now;
	/*
	 * Tell the peer's kernel about the installed view, since a newer view without the peer ends
	 * the peer's lease. This applies only if both nodes have the same cluster configuration
	 * (K5, D4).
	 */
	if (local_hb(c)->installed.epoch && member_change_grants_count(c, node)) {
		ret->installed = local_hb(c)->installed.epoch;
		ret->excluded =
			!c->cfg.arbiter && !node_mask_has(local_hb(c)->installed.members, node);
	}
	if (offload_is_local_prober(c) && !node_mask_has(c->offload.probers, node))
		ret->wakeup_us = offload_max_probe_gap_us(c);
	if (!may_grant_by_probe(c, node))
		return;
	ret->grant = true;
	ret->token = p->responder.token;
	ret->lease_us = local_hb(c)->lease_us;
	p->grant_expiry =
		ha_time_max(p->grant_expiry, ha_time_add(p->responder.received,
							 lease_expiry_wait_us(c, ret->lease_us)));
	ret->token_age_us = offload_token_age_us(c, node, ret->stamp);
	if (ret->token_age_us)
		p->grant_expiry = ha_time_max(
			p->grant_expiry,
			ha_time_add(ret->stamp, lease_expiry_wait_us(c, ret->lease_us)));
}

/* ---- grants that the local BPF responder makes on the daemon's behalf (K8, K9) ---- */

/*
 * Builds the delegation: the table of peers to which the local kernel may grant leases on the
 * daemon's behalf.
 */
static void fill_delegation(const struct core *c, struct delegation *d)
{
	memset(d, 0, sizeof *d);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		if (!c->cfg.kernel || is_keyless(c, n) || !lease_may_grant(c, n))
			continue;
		d->incarnation[n] = c->peers[n].member_incarnation;
		d->excluded[n] = lease_exclusion_epoch(c, n);
		d->lease_us = local_hb(c)->lease_us;
	}
	d->number = c->bpf.delegation.number;
}

void delegation_update(struct core *c)
{
	struct delegation next;

	fill_delegation(c, &next);
	if (memcmp(&next, &c->bpf.delegation, sizeof next) == 0 && !c->bpf.must_resend)
		return;
	c->bpf.must_resend = false;
	next.number++;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		if (next.incarnation[n])
			c->bpf.delegated |= node_bit(n);
		else if (c->bpf.delegation.incarnation[n])
			c->peers[n].revoking_delegation = next.number;
	}
	if (next.lease_us > c->bpf.longest_lease_us)
		c->bpf.longest_lease_us = next.lease_us;
	c->bpf.delegation = next;
	(void)core_emit_action(c, CORE_ACTION_DELEGATE);
}

/*
 * Records when the kernel switched to granting shorter leases, so that this node can tell when the
 * earlier, longer grants have expired (R5).
 */
static void record_shorter_delegated_lease(struct core *c)
{
	if (c->bpf.longest_lease_us <= c->bpf.delegation.lease_us)
		return;
	c->bpf.longest_lease_us = c->bpf.delegation.lease_us;
	c->lease.shortened_at = c->now;
}

void delegation_on_revoked(struct core *c, const struct core_event *event)
{
	uint64_t number = event->revoked.number;
	unsigned int n;

	if (number > c->bpf.delegation.number)
		return;
	if (number == c->bpf.delegation.number)
		record_shorter_delegated_lease(c);
	node_mask_for_each (n, c->bpf.delegated) {
		struct peer *p = &c->peers[n];
		ha_time at = event->revoked.granted_at[n];

		if (c->bpf.delegation.incarnation[n] || number < p->revoking_delegation)
			continue;
		c->bpf.delegated &= ~node_bit(n);
		/*
		 * The BPF responder made its last grant at time `at`. Assume that this grant had
		 * the longest lease duration (P4).
		 */
		if (at.us)
			p->grant_expiry = ha_time_max(
				p->grant_expiry,
				ha_time_add(at, lease_expiry_wait_us(c, c->lease.longest_us)));
		/*
		 * Send a heartbeat now. The coordinator needs to know when our grants expire, and
		 * the heartbeats sent during the revocation could not report that time.
		 */
		if (node_mask_has(c->bpf.sent_while_revoking, n))
			core_set_pending(c, TODO_SEND);
		c->bpf.sent_while_revoking &= ~node_bit(n);
		core_set_pending(c, TODO_PLACE | TODO_AGAIN);
	}
}

void core_get_delegation(const struct core *c, struct delegation *ret)
{
	*ret = c->bpf.delegation;
}
