/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_LEASE_H
#define HF_HB_BPF_LEASE_H

/*
 * The decisions that the BPF programs make about probes and leases (docs/design/kernel.md, rules K1
 * to K9). The functions work on plain memory, without a packet, so that BPF, the simulator, the
 * unit tests and the fuzzer can share this source. The including file must define __u8 to __u64 and
 * whatever else hb/bpf/layout.h needs.
 *
 * Several CPUs run this code concurrently with the daemon. Each word on which a decision depends is
 * accessed once and atomically (LEASE_READ, LEASE_WRITE). Memory ordering matters only in
 * lease_try_delegated_grant(). Elsewhere, a lost update only loses one lease grant, which the next
 * grant replaces.
 */

#include "hb/bpf/layout.h"

#define LEASE_READ(x)	  (*(const volatile __typeof__(x) *)&(x))
#define LEASE_WRITE(x, v) (*(volatile __typeof__(x) *)&(x) = (v))
/* Compare-and-swap. Returns the old value, and is a full barrier if it succeeds. */
#define LEASE_CMPXCHG(x, was, v) __sync_val_compare_and_swap(&(x), (was), (v))
#define LEASE_COUNT(s, what)	 __sync_fetch_and_add(&(s)->count[what], 1)

#define LEASE_INLINE static inline __attribute__((always_inline))
/*
 * Marks a function that is global in BPF, so that the verifier checks it only once, and inline
 * elsewhere. See PACKET_GLOBAL in hb/bpf/packet.h.
 */
#ifdef __bpf__
#define LEASE_GLOBAL __attribute__((noinline))
#else
#define LEASE_GLOBAL LEASE_INLINE
#endif

/*
 * The longest lease grant that is accepted, about 50 days. It is this large because an
 * administrator can lengthen leases with the timeout multiplier.
 */
#define LEASE_US_MAX (1ULL << 42)

LEASE_INLINE __u64 lease_unpack_generation(__u64 packed)
{
	return packed >> KERNEL_TIME_BITS;
}

LEASE_INLINE __u64 lease_unpack_time(__u64 packed)
{
	return packed & KERNEL_TIME_MASK;
}

/*
 * Returns whether the unexpired lease grants form a quorum: the votes of the granting peers plus
 * this node's own votes must be a majority (rule K3, second half).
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
 * Returns whether this node's lease is void because the other nodes have formed a membership view
 * without this node (rule K5). Either this lease generation is marked as ended, or the excluding
 * view is newer than the view that the daemon has installed.
 */
LEASE_INLINE int lease_is_ended_by_newer_view(const struct kernel_state *s, __u64 generation)
{
	return LEASE_READ(s->refused) == (generation << KERNEL_TIME_BITS | 1) ||
	       LEASE_READ(s->installed) < LEASE_READ(s->refused_epoch);
}

/*
 * Returns whether this node's lease is valid at the time `now`. The lease is valid until the expiry
 * time that the daemon has published. After that time, the lease stays valid while this node holds
 * unexpired lease grants from a quorum (rule K3).
 */
LEASE_GLOBAL int lease_is_valid_at(const struct kernel_state *s, __u64 now);
LEASE_GLOBAL int lease_is_valid_at(const struct kernel_state *s, __u64 now)
{
	__u64 packed = s ? LEASE_READ(s->lease) : 0, generation = lease_unpack_generation(packed);

	if (lease_unpack_time(packed) == 0 || lease_is_ended_by_newer_view(s, generation))
		return 0;
	return lease_unpack_time(packed) > now || lease_has_grant_quorum(s, generation, now);
}

/*
 * Returns a token that peers echo in their lease grants. It packs the current time with the lease
 * generation, a counter that distinguishes this node's successive leases. A grant that echoes an
 * older generation is void (rule K1).
 */
LEASE_INLINE __u64 lease_make_token(const struct kernel_state *s, __u64 now)
{
	return lease_unpack_generation(LEASE_READ(s->lease)) << KERNEL_TIME_BITS |
	       (now & KERNEL_TIME_MASK);
}

/*
 * Atomically raises *number to at least `minimum`, with a full memory barrier. Returns 1 on
 * success, or 0 if concurrent updates made all attempts fail.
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
 * Ends this node's lease if the probe reports that a quorum has installed a newer view without this
 * node (rule K5). This works even if the daemon is not running. If the daemon later publishes a
 * lease from an older view, that lease is void too. Returns 1 if no lease from an older view can
 * become valid again (rule Q6).
 */
LEASE_INLINE int lease_end_if_excluded_by_view(struct kernel_state *s, const struct kernel_probe *p)
{
	__u64 packed = LEASE_READ(s->lease), installed = LEASE_READ(s->installed);
	int was = lease_is_ended_by_newer_view(s, lease_unpack_generation(packed));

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
 * Records the lease grant that a probe may carry. A grant can only extend a valid lease: once the
 * lease has expired, other nodes may have taken over this node's groups (rule K4).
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
	/*
	 * The token holds the time at which this node issued the token. The peer kept the token for
	 * `age_us` before granting. The grant therefore starts at the issue time plus `age_us`, but
	 * never in the future (rule K22).
	 */
	from = p->age_us < now - from ? from + p->age_us : now;
	until = generation << KERNEL_TIME_BITS | ((from + p->lease_us) & KERNEL_TIME_MASK);
	if (lease_unpack_generation(LEASE_READ(peer->grant)) != generation ||
	    LEASE_READ(peer->grant) < until)
		LEASE_WRITE(peer->grant, until);
	LEASE_COUNT(s, KERNEL_COUNT_GRANT);
}

/*
 * Returns whether the prober's lease may be extended. A lease must not be extended if the prober
 * has been excluded from a membership view since it acquired the lease (rule L8).
 */
LEASE_INLINE int lease_epoch_allows_grant(const struct kernel_peer *peer,
					  const struct kernel_probe *p)
{
	return p->lease_epoch != 0 && p->lease_epoch >= LEASE_READ(peer->grant_excluded);
}

/*
 * Decides whether the kernel grants the prober a lease on the daemon's behalf (rules K8, K9), and
 * returns 1 if the lease is granted.
 *
 * The daemon may concurrently revoke the kernel's permission to grant leases. The daemon clears
 * grant_incarnation and then reads granted_at, with a full barrier in between. This function writes
 * granted_at and then reads grant_incarnation, with a no-op compare-and-swap as the barrier. So
 * either the daemon sees the new grant, or this function sees the revocation.
 *
 * The daemon may also have renewed the permission meanwhile, after a view without the prober. Rule
 * L8 is therefore checked again after reading grant_incarnation, which the daemon stores after the
 * epoch.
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

/*
 * Returns whether the probe is a replay, that is, not newer than all earlier probes from this peer
 * on this link.
 */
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
 * reply in place. Returns 1 if the reply is to be sent, and otherwise 0. `gone` means that no
 * daemon is running on this node. The caller has checked the MAC, cluster ID, type and addresses,
 * and that the fields `from`, `to` and `link` are valid for this node.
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
		flags |= lease_end_if_excluded_by_view(s, p) ? KERNEL_FLAG_FIPS_BLOCKED : 0;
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
