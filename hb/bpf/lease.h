/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_LEASE_H
#define HF_HB_BPF_LEASE_H

/*
 * The kernel's decisions about probes and leases (docs/design/kernel.md, rules K1 to K9). They work
 * on plain memory, without a packet, so that BPF, the simulator, the unit tests and the fuzzer
 * share this source. The including file must define __u8 to __u64 and whatever else hb/bpf/layout.h
 * needs.
 *
 * Several CPUs run this code concurrently with the agent. Each word that a decision depends on is
 * accessed once and atomically (LEASE_READ, LEASE_WRITE). Ordering matters only in
 * lease_try_delegated_grant(). Elsewhere a lost update only loses a grant, which the next one
 * replaces.
 */

#include "hb/bpf/layout.h"

#define LEASE_READ(x)	  (*(const volatile __typeof__(x) *)&(x))
#define LEASE_WRITE(x, v) (*(volatile __typeof__(x) *)&(x) = (v))
/* Compare-and-swap. Returns the old value, and is a full barrier if it succeeds. */
#define LEASE_CMPXCHG(x, was, v) __sync_val_compare_and_swap(&(x), (was), (v))
#define LEASE_COUNT(s, what)	 __sync_fetch_and_add(&(s)->count[what], 1)

#define LEASE_INLINE static inline __attribute__((always_inline))
/* In BPF not static: see PACKET_GLOBAL in hb/bpf/packet.h. */
#ifdef __bpf__
#define LEASE_GLOBAL __attribute__((noinline))
#else
#define LEASE_GLOBAL LEASE_INLINE
#endif

#define LEASE_US_MAX (1ULL << 42) /* 50 days; the timeout multiplier can lengthen leases. */

LEASE_INLINE __u64 lease_unpack_generation(__u64 packed)
{
	return packed >> KERNEL_TIME_BITS;
}

LEASE_INLINE __u64 lease_unpack_time(__u64 packed)
{
	return packed & KERNEL_TIME_MASK;
}

/*
 * Returns true if this node and its unexpired grants make up a majority of the votes (rule K3,
 * second half).
 */
LEASE_INLINE int lease_has_grant_quorum(const struct kernel_state *s, __u64 generation, __u64 now)
{
	__u64 votes = s->votes_self;

	for (__u32 n = 0; n < KERNEL_NODES_MAX; n++) {
		__u64 grant = LEASE_READ(s->peer[n].grant);

		if (lease_unpack_generation(grant) == generation && lease_unpack_time(grant) > now)
			votes += s->peer[n].votes;
	}
	return votes * 2 > s->votes_total;
}

/*
 * Returns true if this generation was refused, or if a newer view than the agent's excludes us
 * (rule K5).
 */
LEASE_INLINE int lease_is_refused(const struct kernel_state *s, __u64 generation)
{
	return LEASE_READ(s->refused) == (generation << KERNEL_TIME_BITS | 1) ||
	       LEASE_READ(s->installed) < LEASE_READ(s->refused_epoch);
}

/*
 * The lease is valid until the time that the agent wrote, and beyond it while a quorum's grants
 * last (K3).
 */
LEASE_GLOBAL int lease_is_valid_at(const struct kernel_state *s, __u64 now);
LEASE_GLOBAL int lease_is_valid_at(const struct kernel_state *s, __u64 now)
{
	__u64 packed = s ? LEASE_READ(s->lease) : 0, generation = lease_unpack_generation(packed);

	if (lease_unpack_time(packed) == 0 || lease_is_refused(s, generation))
		return 0;
	return lease_unpack_time(packed) > now || lease_has_grant_quorum(s, generation, now);
}

/*
 * Returns the token that peers echo in their grants. A grant with an older generation is void (K1).
 */
LEASE_INLINE __u64 lease_make_token(const struct kernel_state *s, __u64 now)
{
	return lease_unpack_generation(LEASE_READ(s->lease)) << KERNEL_TIME_BITS |
	       (now & KERNEL_TIME_MASK);
}

/*
 * Atomically raises *number to at least `minimum`, with a full barrier. Returns 0 if it keeps
 * losing the race.
 */
LEASE_INLINE int lease_atomic_max(__u64 *number, __u64 minimum)
{
	__u64 was = LEASE_READ(*number);

	for (int i = 0; i < 8; i++) {
		__u64 is = LEASE_CMPXCHG(*number, was, was > minimum ? was : minimum);

		if (is == was)
			return 1;
		was = is;
	}
	return 0;
}

/*
 * Handles a probe from a quorum that has installed a newer view without us (rule K5). The lease
 * ends even if the agent is not running, and so does any lease from an older view that the agent
 * writes later. Returns 1 if that is now permanently the case (Q6).
 */
LEASE_INLINE int lease_apply_refusal(struct kernel_state *s, const struct kernel_probe *p)
{
	__u64 packed = LEASE_READ(s->lease), installed = LEASE_READ(s->installed);
	int was = lease_is_refused(s, lease_unpack_generation(packed));

	if (!(p->flags & KERNEL_FLAG_OUTSIDE) || p->installed <= installed)
		return 0;
	if (p->installed > LEASE_READ(s->refused_epoch))
		LEASE_WRITE(s->refused_by, p->from);
	if (!lease_atomic_max(&s->refused_epoch, p->installed))
		return 0;
	if (lease_unpack_time(packed) && !was) {
		LEASE_WRITE(s->refused, lease_unpack_generation(packed) << KERNEL_TIME_BITS | 1);
		LEASE_COUNT(s, KERNEL_COUNT_REFUSAL);
	}
	return LEASE_READ(s->installed) < p->installed;
}

/*
 * Grants are accepted only while the lease is valid, because after a gap other nodes may have taken
 * over (K4).
 */
LEASE_INLINE void lease_apply_grant(struct kernel_state *s, struct kernel_peer *peer,
				    const struct kernel_probe *p, __u64 now)
{
	__u64 generation = lease_unpack_generation(p->token), from = lease_unpack_time(p->token),
	      until;

	if (!(p->flags & KERNEL_FLAG_GRANT))
		return;
	if (generation != lease_unpack_generation(LEASE_READ(s->lease)) ||
	    lease_unpack_time(p->token) > now || p->lease_us > LEASE_US_MAX ||
	    !lease_is_valid_at(s, now)) {
		LEASE_COUNT(s, KERNEL_COUNT_LAPSED);
		return;
	}
	from = p->age_us < now - from ? from + p->age_us : now; /* rule K22 */
	until = generation << KERNEL_TIME_BITS | ((from + p->lease_us) & KERNEL_TIME_MASK);
	if (lease_unpack_generation(LEASE_READ(peer->grant)) != generation ||
	    LEASE_READ(peer->grant) < until)
		LEASE_WRITE(peer->grant, until);
	LEASE_COUNT(s, KERNEL_COUNT_GRANT);
}

/* The prober's lease must not predate a view that excluded it (rule L8). */
LEASE_INLINE int lease_epoch_allows_grant(const struct kernel_peer *peer,
					  const struct kernel_probe *p)
{
	return p->lease_epoch != 0 && p->lease_epoch >= LEASE_READ(peer->grant_excluded);
}

/*
 * Decides whether to grant the prober's timestamp on behalf of our agent (rules K8, K9). To revoke,
 * the agent clears the incarnation and then reads granted_at, with a full barrier in between. We do
 * the same in reverse, so either the agent sees our time or we see the revocation. The agent may
 * also have delegated again meanwhile, after a view without the prober. L8 is therefore checked
 * again after the incarnation, which the agent stores after the epoch. The no-op compare-and-swap
 * is the barrier.
 */
LEASE_INLINE int lease_try_delegated_grant(struct kernel_state *s, struct kernel_peer *peer,
					   const struct kernel_probe *p, __u64 now)
{
	__u64 incarnation = LEASE_READ(peer->grant_incarnation);

	if (incarnation == 0 || incarnation != p->incarnation ||
	    !lease_epoch_allows_grant(peer, p) || !lease_atomic_max(&peer->granted_at, now) ||
	    LEASE_CMPXCHG(peer->grant_incarnation, incarnation, incarnation) != incarnation ||
	    !lease_epoch_allows_grant(peer, p))
		return 0;
	LEASE_COUNT(s, KERNEL_COUNT_GRANTED);
	return 1;
}

/* Returns true unless the probe is newer than all earlier ones from this peer on this link. */
LEASE_INLINE int lease_is_probe_replayed(const struct kernel_peer *peer,
					 const struct kernel_probe *p)
{
	if (p->incarnation != peer->seen_incarnation)
		return p->incarnation < peer->seen_incarnation;
	return p->stamp <= peer->seen_stamp[p->link & (KERNEL_LINKS_MAX - 1)];
}

LEASE_INLINE void lease_record_probe_seen(struct kernel_peer *peer, const struct kernel_probe *p)
{
	if (p->incarnation != peer->seen_incarnation) {
		for (__u32 k = 0; k < KERNEL_LINKS_MAX; k++)
			peer->seen_stamp[k] = 0;
		peer->seen_incarnation = p->incarnation;
	}
	peer->seen_stamp[p->link & (KERNEL_LINKS_MAX - 1)] = p->stamp;
}

/*
 * Processes an authenticated probe that arrived at `now` (in microseconds), and turns it into the
 * reply in place. Returns 0 if there is no reply. `gone` means that no agent process is running.
 * The caller has checked the MAC, cluster ID, type and addresses, and that from, to and link are
 * valid for this node.
 */
LEASE_INLINE int lease_process_probe(struct kernel_state *s, struct kernel_probe *p, int gone,
				     __u64 now)
{
	struct kernel_peer *peer = &s->peer[p->from & (KERNEL_NODES_MAX - 1)];
	__u64 incarnation = LEASE_READ(s->incarnation), at;
	__u8 from = p->from, flags = 0;

	if (incarnation == 0)
		return 0;
	if (lease_is_probe_replayed(peer, p)) {
		LEASE_COUNT(s, KERNEL_COUNT_REPLAY);
		return 0;
	}
	lease_record_probe_seen(peer, p);
	if (p->to_incarnation == incarnation) {
		flags |= lease_apply_refusal(s, p) ? KERNEL_FLAG_FIPS_BLOCKED : 0;
		lease_apply_grant(s, peer, p, now);
		if (lease_try_delegated_grant(s, peer, p, now))
			flags |= KERNEL_FLAG_GRANT;
	} else {
		LEASE_COUNT(s, KERNEL_COUNT_UNVERIFIED);
	}
	at = LEASE_READ(s->progress_at);
	flags |= gone ? KERNEL_FLAG_GONE : 0;
	flags |= lease_is_valid_at(s, now) ? KERNEL_FLAG_LEASED : 0;
	p->type = KERNEL_REPLY;
	p->from = p->to;
	p->to = from;
	p->flags = flags;
	p->to_incarnation = incarnation;
	p->token = lease_make_token(s, now);
	p->lease_us = flags & KERNEL_FLAG_GRANT ? LEASE_READ(s->grant_lease_us) : 0;
	p->to_lease_epoch = LEASE_READ(s->lease_epoch);
	p->progress = LEASE_READ(s->progress);
	p->age_us = now > at ? now - at : 0;
	LEASE_COUNT(s, KERNEL_COUNT_ANSWERED);
	return 1;
}

#endif
