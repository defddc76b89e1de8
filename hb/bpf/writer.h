/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_WRITER_H
#define HF_HB_BPF_WRITER_H

/*
 * The daemon's updates to the BPF state map (docs/design/kernel.md, rules K1, K2, K7 to K10). The
 * BPF programs keep answering probes during an update, and rely on the order of these stores. This
 * file is included by the loader and the simulator, and is never compiled for BPF.
 */

#include "hb/bpf/lease.h"

#define LEASE_BARRIER()	      __sync_synchronize()
#define LEASE_GENERATION_MASK (~0ULL >> KERNEL_TIME_BITS)

/*
 * Makes the kernel stop answering probes and granting leases on the daemon's behalf, and ends this
 * node's lease. Earlier grants and tokens become void (rule K10).
 */
LEASE_INLINE void lease_reset_state(struct kernel_state *s)
{
	__u64 generation = lease_unpack_generation(LEASE_READ(s->lease));

	LEASE_WRITE(s->incarnation, 0);
	for (__u32 n = 0; n < KERNEL_NODES_MAX; n++)
		LEASE_WRITE(s->peer[n].grant_incarnation, 0);
	LEASE_WRITE(s->lease, ((generation + 1) & LEASE_GENERATION_MASK) << KERNEL_TIME_BITS);
	LEASE_BARRIER();
	LEASE_WRITE(s->refused, 0);
	LEASE_WRITE(s->refused_epoch, 0);
	LEASE_WRITE(s->lease_epoch, 0);
	LEASE_WRITE(s->installed, 0);
}

/*
 * Sets the votes, by node, with which grants are counted (rule K3). If the total rises, it is
 * written first. If it falls, it is written last. The programs thus never see a false majority.
 */
LEASE_INLINE void lease_set_votes(struct kernel_state *s, const __u32 votes[KERNEL_NODES_MAX])
{
	__u32 total = s->votes_total & KERNEL_VOTES_IGNORED;

	for (__u32 n = 0; n < KERNEL_NODES_MAX; n++)
		total += votes[n];
	if (total > s->votes_total)
		LEASE_WRITE(s->votes_total, total);
	LEASE_BARRIER();
	LEASE_WRITE(s->votes_self, votes[s->self]);
	for (__u32 n = 0; n < KERNEL_NODES_MAX; n++)
		LEASE_WRITE(s->peer[n].votes, n == s->self ? 0 : votes[n]);
	LEASE_BARRIER();
	LEASE_WRITE(s->votes_total, total);
}

/* While `ignore` is set, the lease ends at the time that the daemon has published (rule V14). */
LEASE_INLINE void lease_ignore_grants(struct kernel_state *s, int ignore)
{
	__u32 total = s->votes_total & ~KERNEL_VOTES_IGNORED;

	LEASE_WRITE(s->votes_total, ignore ? total | KERNEL_VOTES_IGNORED : total);
	LEASE_BARRIER();
}

/*
 * Writes the daemon's lease to the state map (rules K1, K2). `until` is the expiry time in
 * microseconds, or 0 for no lease. The stores are ordered so that every intermediate state that a
 * BPF program can observe is safe.
 */
LEASE_INLINE void lease_publish(struct kernel_state *s, __u64 generation, __u64 until, __u64 epoch,
				__u64 installed)
{
	generation &= LEASE_GENERATION_MASK;
	if (until > KERNEL_TIME_MASK)
		until = KERNEL_TIME_MASK;
	/*
	 * The generation counter wraps around, so `refused` may still mark a much older lease with
	 * the same generation as ended. Clear it, or the new lease would be void.
	 */
	if (generation != lease_unpack_generation(LEASE_READ(s->lease)) &&
	    lease_is_ended_by_newer_view(s, generation))
		LEASE_WRITE(s->refused, 0);
	LEASE_WRITE(s->lease_epoch, epoch);
	LEASE_WRITE(s->installed, installed);
	LEASE_BARRIER();
	LEASE_WRITE(s->lease, generation << KERNEL_TIME_BITS | until);
}

/*
 * Sets the peers to which the kernel may grant leases on the daemon's behalf (rules K8, K9). All
 * arrays are indexed by node. The function first revokes each permission that changes. For each
 * peer that has no permission afterwards, it then stores the time of the last grant in
 * ret_granted_at. Finally it writes the new permissions.
 */
LEASE_INLINE void lease_set_delegations(struct kernel_state *s,
					const __u64 incarnation[KERNEL_NODES_MAX],
					const __u64 excluded[KERNEL_NODES_MAX], __u64 lease_us,
					__u64 ret_granted_at[KERNEL_NODES_MAX])
{
	for (__u32 n = 0; n < KERNEL_NODES_MAX; n++)
		if (LEASE_READ(s->peer[n].grant_incarnation) != incarnation[n] ||
		    LEASE_READ(s->peer[n].grant_excluded) != excluded[n])
			LEASE_WRITE(s->peer[n].grant_incarnation, 0);
	LEASE_BARRIER();
	for (__u32 n = 0; n < KERNEL_NODES_MAX; n++)
		ret_granted_at[n] = incarnation[n] ? 0 : LEASE_READ(s->peer[n].granted_at);
	LEASE_WRITE(s->grant_lease_us, lease_us);
	for (__u32 n = 0; n < KERNEL_NODES_MAX; n++)
		LEASE_WRITE(s->peer[n].grant_excluded, excluded[n]);
	LEASE_BARRIER();
	for (__u32 n = 0; n < KERNEL_NODES_MAX; n++)
		LEASE_WRITE(s->peer[n].grant_incarnation, incarnation[n]);
}

/*
 * Sets the bit for `address` in the hint bitmap, which tells the lease filter to look the address
 * up. Call this before adding the address to hf_addresses (rule K12).
 */
LEASE_INLINE void lease_set_hint_bit(struct kernel_state *s, const __u8 address[16])
{
	__u32 tail, class;

	__builtin_memcpy(&tail, address + 12, sizeof(tail));
	class = kernel_hint_class(tail);
	LEASE_WRITE(s->hint[class / 64], LEASE_READ(s->hint[class / 64]) | 1ULL << class % 64);
	LEASE_BARRIER();
}

/*
 * Rebuilds the hint bitmap from the addresses that remain in hf_addresses (rule K12). `addresses`
 * holds `n` addresses of 16 bytes each.
 */
LEASE_INLINE void lease_rebuild_hints(struct kernel_state *s, const __u8 *addresses, __u32 n)
{
	__u64 hint[KERNEL_HINT_WORDS] = {};

	for (__u32 i = 0; i < n; i++) {
		__u32 tail, class;

		__builtin_memcpy(&tail, addresses + 16 * i + 12, sizeof(tail));
		class = kernel_hint_class(tail);
		hint[class / 64] |= 1ULL << class % 64;
	}
	for (__u32 i = 0; i < KERNEL_HINT_WORDS; i++)
		LEASE_WRITE(s->hint[i], hint[i]);
}

/*
 * Returns the expiry time of the lease grant from peer `n`, or 0 if that peer has made no grant for
 * the current lease generation (rule K7).
 */
LEASE_INLINE __u64 lease_get_grant_expiry(const struct kernel_state *s, __u32 n)
{
	__u64 grant = LEASE_READ(s->peer[n].grant);

	return lease_unpack_generation(grant) == lease_unpack_generation(LEASE_READ(s->lease))
		       ? lease_unpack_time(grant)
		       : 0;
}

#endif
