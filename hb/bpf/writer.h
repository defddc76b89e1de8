/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_WRITER_H
#define HF_HB_BPF_WRITER_H

/*
 * The agent's updates to the state map (docs/design/kernel.md, rules K1, K2, K7 to K10). The BPF
 * programs keep answering probes meanwhile, and rely on the order of these stores. This file is
 * included by the loader and the simulator, and is never compiled for BPF.
 */

#include "hb/bpf/lease.h"

#define LEASE_BARRIER()	      __sync_synchronize()
#define LEASE_GENERATION_MASK (~0ULL >> KERNEL_TIME_BITS)

/*
 * Stops answering probes, revokes all delegations and ends the lease. Earlier grants and tokens
 * become void (rule K10).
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
 * Publishes the agent's lease (rules K1, K2). `until` is in microseconds; 0 means no lease. Every
 * intermediate state that the kernel can observe is safe.
 */
LEASE_INLINE void lease_publish(struct kernel_state *s, __u64 generation, __u64 until, __u64 epoch,
				__u64 installed)
{
	generation &= LEASE_GENERATION_MASK;
	if (until > KERNEL_TIME_MASK)
		until = KERNEL_TIME_MASK;
	/* Generations wrap around, so clear an old refusal that would match the new one. */
	if (generation != lease_unpack_generation(LEASE_READ(s->lease)) &&
	    lease_is_refused(s, generation))
		LEASE_WRITE(s->refused, 0);
	LEASE_WRITE(s->lease_epoch, epoch);
	LEASE_WRITE(s->installed, installed);
	LEASE_BARRIER();
	LEASE_WRITE(s->lease, generation << KERNEL_TIME_BITS | until);
}

/*
 * Sets the peers to which the kernel may grant on our behalf (rules K8, K9). All arrays are indexed
 * by node. It first revokes all changed delegations, then reads ret_granted_at for the peers
 * without a delegation, and finally writes the new delegations.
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

/* Call this before adding `address` to hf_addresses (rule K12). */
LEASE_INLINE void lease_set_hint_bit(struct kernel_state *s, const __u8 address[16])
{
	__u32 tail, class;

	__builtin_memcpy(&tail, address + 12, sizeof(tail));
	class = kernel_hint_class(tail);
	LEASE_WRITE(s->hint[class / 64], LEASE_READ(s->hint[class / 64]) | 1ULL << class % 64);
	LEASE_BARRIER();
}

/*
 * Rebuilds the hint bitmap from the `n` addresses of 16 bytes each that remain in hf_addresses
 * (rule K12).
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
 * Returns when the grant of peer `n` in the current generation expires, or 0 if there is none (rule
 * K7).
 */
LEASE_INLINE __u64 lease_get_grant_expiry(const struct kernel_state *s, __u32 n)
{
	__u64 grant = LEASE_READ(s->peer[n].grant);

	return lease_unpack_generation(grant) == lease_unpack_generation(LEASE_READ(s->lease))
		       ? lease_unpack_time(grant)
		       : 0;
}

#endif
