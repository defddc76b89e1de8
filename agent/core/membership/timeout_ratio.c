/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The timeout multiplier ("ratio"): which timeouts and lease duration are in force on this node,
 * and when the multiplier ends (R1 to R6).
 */
#include "agent/core/state.h"

/*
 * After the multiplier shrinks, a dead peer is detected within this time, however large the
 * multiplier was (R4).
 */
#define OLD_TIMEOUT_MAX_US (60 * USEC_PER_SEC)

/* While a multiplier is in force, its remaining time is written to disk this often (R6). */
#define REMAINING_WRITE_INTERVAL_US (60 * USEC_PER_SEC)

/*
 * Returns the multiplier according to the cluster record and the local countdown. It may not be in
 * force yet, because a longer lease must first be on disk (R5).
 */
static uint16_t desired_ratio(const struct core *c)
{
	if (c->desired.cluster.ratio <= 1 || ha_time_reached(c->ratio.until, c->now))
		return 1;
	return c->desired.cluster.ratio;
}

static uint64_t desired_lease_us(const struct core *c)
{
	return c->cfg.lease_us * desired_ratio(c);
}

/*
 * Returns the heartbeat timeout to apply to a peer, whose timeout multiplier may briefly differ
 * from ours. This is the longer of the two nodes' timeouts, but never more than the peer's lease
 * duration (R4, R5).
 */
static uint64_t compute_peer_timeout_us(const struct core *c, const struct peer *p)
{
	const struct heartbeat_header *h = &p->header;
	uint64_t ours = local_hb(c)->timeout_us;

	if (!p->verified || !member_change_grants_count(c, (unsigned int)(p - c->peers)) ||
	    !h->lease_us)
		return ours;
	if (ours > h->lease_us)
		ours = h->lease_us;
	return h->timeout_us > ours && h->timeout_us <= h->lease_us ? h->timeout_us : ours;
}

static void raise_timeout_to(uint64_t *limit, uint64_t us)
{
	*limit = *limit > us ? *limit : us;
}

/*
 * Recomputes a peer's timeout when a heartbeat arrives from the peer. The timeout may shrink only
 * at this point. Between heartbeats it can only grow (R4).
 */
void timeout_reset_on_heartbeat(struct core *c, uint8_t node, uint8_t link)
{
	struct peer *p = &c->peers[node];

	p->limit_us = compute_peer_timeout_us(c, p);
	if (link < LINKS_MAX)
		p->link_limit_us[link] = p->limit_us;
}

static void raise_peer_timeouts(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct peer *p = &c->peers[n];
		uint64_t us = compute_peer_timeout_us(c, p);

		if (p->reachable)
			raise_timeout_to(&p->limit_us, us);
		for (uint8_t k = 0; k < c->cfg.n_links; k++)
			if (p->paths & 1U << k)
				raise_timeout_to(&p->link_limit_us[k], us);
	}
}

/*
 * Returns the time until a peer that has been silent for `silence_us` times out. After the timeout
 * has been reduced, the old timeout remains in force only for a limited time. Without that limit,
 * the failure of a node under a multiplier of 10000 would be detected only days later.
 */
static uint64_t remaining_silence_us(const struct core *c, uint64_t silence_us, uint64_t limit_us)
{
	uint64_t ours = c->cfg.timeout_us * desired_ratio(c);
	uint64_t max_us = ours > OLD_TIMEOUT_MAX_US ? ours : OLD_TIMEOUT_MAX_US;
	uint64_t since =
		silence_us < c->ratio.since_shrink_us ? silence_us : c->ratio.since_shrink_us;
	uint64_t left = limit_us > silence_us ? limit_us - silence_us : 0;

	max_us = max_us > since ? max_us - since : 0;
	return left < max_us ? left : max_us;
}

uint64_t timeout_for_peer_us(const struct core *c, unsigned int node)
{
	return c->peers[node].limit_us;
}

uint64_t timeout_peer_remaining_us(const struct core *c, unsigned int node)
{
	return remaining_silence_us(c, c->peers[node].silence_us, c->peers[node].limit_us);
}

uint64_t timeout_link_remaining_us(const struct core *c, unsigned int node, uint8_t link)
{
	const struct peer *p = &c->peers[node];

	return remaining_silence_us(c, p->link_silence_us[link], p->link_limit_us[link]);
}

uint64_t timeout_responder_remaining_us(const struct core *c, unsigned int node,
					uint64_t silence_us)
{
	return remaining_silence_us(c, silence_us, c->peers[node].limit_us);
}

uint64_t timeout_ratio_remaining_us(const struct core *c, ha_time now)
{
	return c->desired.cluster.ratio > 1 ? ha_time_since(c->ratio.until, now) : 0;
}

void timeout_ratio_start_countdown(struct core *c, uint64_t left_us)
{
	uint64_t us = left_us < RATIO_TIME_MAX_US ? left_us : RATIO_TIME_MAX_US;
	ha_time until = ha_time_add(c->now, us);

	if (c->desired.cluster.ratio == c->ratio.reported &&
	    ha_time_before(ha_time_add(c->ratio.until, USEC_PER_SEC), until))
		c->ratio.renewed = true;
	c->ratio.until = until;
}

/*
 * Adopts the remaining time that a peer reports for the same timeout multiplier, if the peer's
 * value is shorter than the local value (R2).
 */
void timeout_ratio_sync_countdown(struct core *c, uint64_t left_us)
{
	if (c->desired.cluster.ratio > 1)
		c->ratio.until = ha_time_min(c->ratio.until, ha_time_add(c->now, left_us));
}

static void log_ratio_change(struct core *c, uint16_t ratio)
{
	core_log(c, ratio > 1 ? EVENT_RATIO_SET : EVENT_RATIO_ENDED, NODE_NONE,
		 ratio > 1 ? ratio : c->ratio.reported, timeout_ratio_remaining_us(c, c->now));
	c->ratio.renewed = false;
}

/*
 * Passes a changed timeout multiplier to the drivers. Unlike the lease duration, their timeouts may
 * change before the new value is on disk.
 */
static void send_ratio_to_drivers(struct core *c)
{
	uint16_t ratio = desired_ratio(c), last_sent = c->ratio.reported ? c->ratio.reported : 1;

	if (ratio == last_sent && !(c->ratio.renewed && ratio > 1))
		return;
	log_ratio_change(c, ratio);
	if (ratio < last_sent)
		c->ratio.since_shrink_us = 0;
	if (ratio != last_sent)
		core_emit_action(c, CORE_ACTION_RATIO)->ratio.ratio = ratio;
	c->ratio.reported = ratio;
	core_set_pending(c, TODO_PERSIST | TODO_AGAIN);
}

/*
 * Applies the timeout multiplier to this node's lease duration and timeout. Longer values take
 * effect only once the lease duration is on disk. Shorter ones take effect immediately (P4, R5).
 */
void timeout_ratio_apply(struct core *c)
{
	uint64_t lease_us = desired_lease_us(c), timeout_us = c->cfg.timeout_us * desired_ratio(c);

	if (lease_us > c->lease.longest_us) {
		c->lease.longest_us = lease_us;
		core_set_pending(c, TODO_PERSIST);
	}
	if (lease_us > local_hb(c)->lease_us && lease_us > c->persist.lease_max_us)
		return;
	c->ratio.applied = desired_ratio(c);
	if (lease_us == local_hb(c)->lease_us && timeout_us == local_hb(c)->timeout_us)
		return;
	if (lease_us < local_hb(c)->lease_us)
		c->lease.shortened_at = c->now;
	if (timeout_us < local_hb(c)->timeout_us)
		c->ratio.since_shrink_us = 0;
	local_hb(c)->lease_us = lease_us;
	local_hb(c)->timeout_us = timeout_us;
	core_set_pending(c, TODO_SEND | TODO_AGAIN);
}

/*
 * On the coordinator, resets an expired timeout multiplier for all nodes. A coordinator that has
 * promised a newer view must not do so (R3, N2).
 */
static void reset_expired_ratio_record(struct core *c)
{
	if (c->desired.cluster.ratio <= 1 || !ha_time_reached(c->ratio.until, c->now) ||
	    !core_may_write_records(c))
		return;
	c->desired.cluster.version = records_next_version(c);
	c->desired.cluster.ratio = 1;
	records_on_desired_change(c);
}

/*
 * Returns when the multiplier's remaining time must next be written to disk. It is written
 * periodically, so that restarts cannot prolong the multiplier forever (R6).
 */
static ha_time next_countdown_write_at(const struct core *c)
{
	return desired_ratio(c) > 1 ? ha_time_add(c->ratio.stored_at, REMAINING_WRITE_INTERVAL_US)
				    : HA_TIME_NEVER;
}

void timeout_ratio_update(struct core *c)
{
	reset_expired_ratio_record(c);
	send_ratio_to_drivers(c);
	timeout_ratio_apply(c);
	raise_peer_timeouts(c);
	if (ha_time_reached(next_countdown_write_at(c), c->now))
		core_set_pending(c, TODO_PERSIST);
}

/*
 * Lowers the recorded maximum lease to the current lease duration, once all longer grants have
 * expired (P4).
 */
void timeout_lower_max_lease(struct core *c)
{
	uint64_t lease_us = desired_lease_us(c);

	if (lease_us < local_hb(c)->lease_us)
		lease_us = local_hb(c)->lease_us;
	/* The BPF responder may still be granting longer leases on our behalf (K9). */
	if (c->bpf.longest_lease_us > lease_us)
		return;
	if (c->lease.longest_us <= lease_us || ha_time_since(c->now, c->lease.shortened_at) <=
						       lease_expiry_wait_us(c, c->lease.longest_us))
		return;
	c->lease.longest_us = lease_us;
	core_set_pending(c, TODO_PERSIST);
}

/*
 * Records the maximum lease duration that is about to be written to the state file. A crash during
 * the write may leave either the old or the new value on disk, so only the smaller one can be
 * relied on until the write completes.
 */
void timeout_ratio_on_write_start(struct core *c)
{
	c->ratio.stored_at = c->now;
	c->persist.lease_max_in_flight = c->lease.longest_us;
	if (c->persist.lease_max_us > c->persist.lease_max_in_flight)
		c->persist.lease_max_us = c->persist.lease_max_in_flight;
}

ha_time timeout_ratio_next_deadline(const struct core *c)
{
	if (desired_ratio(c) == 1)
		/* No timeout multiplier is in force, so no timer is needed. */
		return HA_TIME_NEVER;
	return ha_time_reached(next_countdown_write_at(c), c->now)
		       ? c->ratio.until
		       : ha_time_min(c->ratio.until, next_countdown_write_at(c));
}
