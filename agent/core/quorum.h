/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_QUORUM_H
#define HF_AGENT_CORE_QUORUM_H

/* Votes, tiebreakers, leases and the confirmation that a node is down. */

#include "agent/core/state.h"

/* ---- agent/core/quorum/arbiter.c: quorum for two nodes with an arbiter ---- */
bool arbiter_gives_quorum(const struct core *c); /* Whether this node alone may form a view (A3). */
ha_time arbiter_lease_until(const struct core *c);
ha_time arbiter_lease_limit(const struct core *c);
bool arbiter_in_single_node_view(const struct core *c);
bool arbiter_is_view_superseded(const struct core *c, const struct view *v);
/* Returns the lowest epoch from `epoch` on that this node may propose (A4). */
uint64_t arbiter_next_local_epoch(const struct core *c, uint64_t epoch);
/* Whether the group may keep running here, even if the peer runs it too (A8). */
bool arbiter_may_keep_group(const struct core *c, uint16_t group);
void arbiter_update_quorum_state(struct core *c);
ha_time arbiter_next_deadline(const struct core *c);
bool arbiter_group_has_fip(const struct core *c, uint16_t group);
void arbiter_record_ping_reply(struct core *c, const struct core_event *event);
bool arbiter_peer_has_left(const struct core *c);
/* Returns a MAC address that both nodes use for floating IPs (A25), or NULL. It points into `c`. */
const uint8_t *arbiter_find_shared_mac(const struct core *c);
/* Whether authenticated heartbeats of the peer arrive, verified or not. */
bool arbiter_receives_peer_heartbeats(const struct core *c);
/*
 * Returns whether this node must hear from its peer before it may take a group. The wait is
 * required after a clean stop, which allowed the peer to run without an arbiter (A12).
 */
bool arbiter_must_await_peer(const struct core *c);
bool arbiter_may_announce_stop(const struct core *c);
/* Returns whether this node's mark of a clean stop has yet to be written to disk. */
bool arbiter_stop_mark_is_pending(const struct core *c);
/*
 * The first function records that an administrator has confirmed the peer off. The second tells
 * whether that confirmation is still in force (A13).
 */
void arbiter_on_admin_confirm(struct core *c);
bool arbiter_ignores_probe_replies(const struct core *c);

/* ---- agent/core/quorum/qdisk_lock.c: queries about the quorum disk lock ---- */
uint64_t qdisk_lock_duration_us(const struct core *c);
/* Returns the time between two I/O cycles on the quorum disk. */
uint64_t qdisk_cycle_interval_us(const struct core *c);
/*
 * Returns whether this node holds the quorum disk lock, and the lock excludes all nodes in
 * `outside` (B5).
 */
bool qdisk_lock_is_held(const struct core *c, node_mask outside);
/*
 * Like qdisk_lock_is_held(), but also requires that more than half of the lock's duration is left
 * (B10).
 */
bool qdisk_lock_has_time_left(const struct core *c, node_mask outside);
/*
 * Returns whether a membership change must wait because this node's lease still depends on the
 * quorum disk lock (J4).
 */
bool qdisk_lock_delays_member_change(const struct core *c);
/*
 * Returns whether, as far as this node can tell, it has released the quorum disk lock, so that its
 * peers need not wait for the lock to expire.
 */
bool qdisk_lock_is_released(const struct core *c);

/* ---- agent/core/quorum/votes.c: node sets and their votes; removed nodes are in no set (J8)
 * ---- */
/* Recomputes the node sets and vote totals. Call this after the configuration has changed. */
void votes_load_from_config(struct core *c);
node_mask votes_all_nodes(const struct core *c);
uint32_t votes_sum(const struct core *c, node_mask mask);
node_mask votes_voting_nodes(const struct core *c);
/* Whether `mask` has more than half of the votes of `voters`, or of all nodes if that is 0. */
bool votes_is_majority_of(const struct core *c, node_mask mask, node_mask voters);
/* Whether `mask` is a majority of the voters and, while they change, of the next voters (V11). */
bool votes_is_majority(const struct core *c, node_mask mask);
/* Whether `mask` is a majority of either set, and so for a node that is a step behind or ahead. */
bool votes_could_be_majority(const struct core *c, node_mask mask);
/* Whether a majority of the configured votes needs every node that has one, as with two nodes. */
bool votes_majority_needs_all(const struct core *c);
/* Whether an arbiter, fencing or a quorum disk is configured to decide even splits. */
bool votes_has_tie_breaker(const struct core *c);
/* Whether this node must meet all others first, because they may have replaced it (V19). */
bool votes_await_all_nodes(const struct core *c);
/* Whether lease expiry is not enough to confirm a node down (Q4, J9). */
bool votes_takeover_needs_fencing(const struct core *c);
/* Returns whether fencing is the tie-breaker when the votes are split evenly (X8, J9). */
bool votes_fencing_decides_split(const struct core *c);
/*
 * Returns whether the nodes in `mask` have exactly half of the votes, and fencing is the
 * tie-breaker for such a split (X8).
 */
bool votes_is_fencing_split(const struct core *c, node_mask mask);
/*
 * Whether `mask` has exactly half of the votes, and fencing or the quorum disk is available to
 * break the tie (B10).
 */
bool votes_is_decidable_half(const struct core *c, node_mask mask);
/*
 * Returns whether `mask` has exactly half of the votes, and this node holds a quorum disk lock that
 * excludes all other nodes. Grants from such a set of nodes are sufficient for a lease.
 */
bool votes_is_half_with_disk_lock(const struct core *c, node_mask mask);
/*
 * Returns whether `mask` has a quorum: a majority of the votes, or exactly half if the other nodes
 * are known to be off or to have left (X9), or are locked out by the quorum disk (B10).
 */
bool votes_is_quorate(const struct core *c, node_mask mask);
/* Whether `staying` would keep quorum if all other members left gracefully. */
bool votes_keep_quorum_after_leave(const struct core *c, node_mask staying);

/* ---- agent/core/quorum/down_record.c: storing and ending down confirmations ---- */
/*
 * Records that the daemon run `incarnation` of `node` has ended, as have all earlier runs, and that
 * the node was powered off at some point after time `at`.
 */
void down_record_node_off(struct core *c, uint8_t node, uint64_t incarnation, ha_time at);
/*
 * Records the same for a confirmation by the fencing level `level`, which began to work at `at`. If
 * the level cuts off storage, the confirmation counts only in the view in which it began (X23).
 */
void down_record_fenced(struct core *c, uint8_t node, uint8_t level, uint64_t incarnation,
			ha_time at);
/*
 * Records what the newest heartbeat of `reporter` says about `node`, unless that may be outdated
 * (X6). `requested` is true if the report answers this node's fence request in the installed view.
 */
void down_record_report(struct core *c, uint8_t reporter, uint8_t node, uint64_t incarnation,
			bool requested);
/* Records that `incarnation` of `node` has reported STOPPED (Q3). */
void down_record_left(struct core *c, uint8_t node, uint64_t incarnation);
enum down_record { DOWN_RECORD_LEFT = 1, DOWN_RECORD_OFF = 2, DOWN_RECORD_ALL = 3 };
/* Ends the given confirmations for `node`, because there is evidence that it runs again. */
void down_end_confirmation(struct core *c, uint8_t node, enum down_record records);
/* Ends the confirmations that a newly accepted view makes outdated (X22, X23). */
void down_on_view_accepted(struct core *c, node_mask members);

/* ---- agent/core/quorum/down_confirm.c: confirming that an absent node runs nothing ---- */
enum down_confirmation down_get_confirmation(const struct core *c, unsigned int a, ha_time *ret_at);
/* Whether the BPF filter of absent node `a` blocks its floating IPs (Q6). */
bool down_fips_are_blocked(const struct core *c, unsigned int a);
/*
 * In a cluster with an arbiter, returns how long the peer's lease may remain valid without this
 * node's knowledge (A5).
 */
uint64_t down_arbiter_wait_us(const struct core *c);
/* Updates the set of nodes that report that they run nothing (Q5). */
void down_update_released_nodes(struct core *c);
/* With takeover = "fence": returns the absent nodes that only fencing can confirm down (G3). */
node_mask down_nodes_needing_fencing(const struct core *c);
/* The same for one group, which may need fencing in either takeover mode (Q8). */
node_mask down_nodes_to_fence_for_group(const struct core *c, uint16_t group);
/* Returns the absent nodes that may run the group even when their leases have expired (Q8). */
node_mask down_nodes_outlasting_lease(const struct core *c, uint16_t group);
bool down_all_confirmed(const struct core *c, node_mask nodes);
/* Whether all `nodes` are confirmed down for every group, so that they can be forgotten (J8). */
bool down_allows_removal(const struct core *c, node_mask nodes);
/* Like down_all_confirmed(), but an expired lease does not count as a confirmation (J9). */
bool down_all_confirmed_stopped(const struct core *c, node_mask nodes);

/* ---- agent/core/quorum/even_split.c: even splits ---- */
/*
 * Whether `mask` has exactly half of the votes and whether the lease grants of these nodes are
 * sufficient to keep this node's lease (L9).
 */
bool split_half_sustains_lease(const struct core *c, node_mask mask);
void split_discount_down_voters(struct core *c);
void split_restore_votes(struct core *c, node_mask members);
void split_reset_state(struct core *c);
/* Returns an epoch from a range that only this node uses. `seconds` is the Unix time (X11). */
uint64_t split_next_private_epoch(const struct core *c, uint64_t seconds);
/* Applies an administrator's confirmation that a node is off. Returns an enum reply_code. */
uint8_t split_handle_admin_confirm(struct core *c, const struct request *r);

/* ---- agent/core/quorum/arbiter_probe.c: probing whether floating IPs are in use ---- */
/*
 * Whether the arbiter rules allow the group to start here. Always true except in a single-node view
 * (A5, A6).
 */
bool address_probe_allows_start(const struct core *c, uint16_t group);
void address_probe_on_ping_reply(struct core *c, const struct core_event *event);
void address_probe_on_result(struct core *c, const struct core_event *event);
/*
 * Evaluates the current round of ARP and ND probes if it is complete. Call this before groups are
 * placed.
 */
void address_probe_finish_round(struct core *c);
/*
 * Starts the next round of ARP and ND probes when it is due. Call this at the end of each step of
 * the core.
 */
void address_probe_schedule(struct core *c);

/* ---- agent/core/quorum/lease.c: leases ---- */
void lease_end_if_expired(struct core *c);
void lease_apply_bpf_grants(struct core *c, const struct core_event *event, uint64_t elapsed_us);
/*
 * Records that `node` has granted this node a lease of `lease_us`, counted from the local heartbeat
 * timestamp `stamp`.
 */
void lease_record_grant(struct core *c, uint8_t node, ha_time stamp, uint64_t lease_us);
void lease_acquire_or_extend(struct core *c);
void lease_apply_heartbeat_grant(struct core *c, uint8_t node,
				 const struct heartbeat_header *header);
void lease_check_for_exclusion(struct core *c, uint8_t node, const struct heartbeat_header *header);
/*
 * Returns whether the record version `theirs`, received from `node`, is newer than `ours`. A newer
 * version from an epoch that this node never promised also ends this node's lease (N1, L6).
 */
bool lease_check_newer_record(struct core *c, uint8_t node, const struct record_version *theirs,
			      const struct record_version *ours);
void lease_terminate(struct core *c);
/* Whether a change of the voters must wait, because the lease still rests on the old ones (V14). */
bool lease_delays_voter_change(const struct core *c);
/*
 * Lets the votes of the configuration `former` extend the lease during the membership change that
 * this node has just applied, if the new majority needs a keyless witness (J12).
 */
void lease_keep_former_votes(struct core *c, const struct core_config *former);
/* Whether the next membership change must wait, because the lease still rests on them (J12). */
bool lease_delays_member_change(const struct core *c);
/* Ends our lease, because `node` has installed a view of this epoch without us. */
void lease_end_on_exclusion(struct core *c, uint8_t node, uint64_t epoch);
/*
 * lease_may_grant() returns whether this node may grant `node` a lease (L1). lease_is_granted_to()
 * also checks the peer's heartbeat timestamp and lease epoch (L8).
 */
bool lease_may_grant(const struct core *c, unsigned int node);
bool lease_is_granted_to(const struct core *c, unsigned int node);

/* ---- agent/core/quorum/qdisk_priority.c: which half of an even split continues (X10, B10a)
 * ---- */
/*
 * Returns the nodes on this node's side of a network partition if they have exactly half of the
 * votes, and otherwise 0.
 */
node_mask split_find_local_half(const struct core *c);
enum half_rating {
	HALF_UNFIT,	   /* It should continue only if the other half does not try to. */
	HALF_LOST_CLIENTS, /* It can run groups, but only the other half has the clients of one. */
	HALF_SERVES,
};
/* Rates how well `half` could serve. Every tie-breaker that chooses a half must use this (X10b). */
enum half_rating split_rate_half(const struct core *c, node_mask half);
/* Returns the node that proposes the view of `nodes` (V2). */
uint8_t split_choose_proposer(const struct core *c, node_mask nodes);
/*
 * Returns whether `half` has priority in an even split because it owns more groups than the other
 * half, according to the records that both halves know.
 */
bool split_half_has_priority(const struct core *c, node_mask half);
/*
 * Returns the time from which this node has listened long enough to know which peers are
 * unreachable.
 */
ha_time split_listening_done_at(const struct core *c);
/*
 * Returns the earliest time at which this node may claim the quorum disk lock, if nothing else
 * prevents it.
 */
ha_time split_lock_claim_time(const struct core *c);
ha_time split_next_deadline(const struct core *c);

/* ---- agent/core/quorum/qdisk_slots.c: the slots of other nodes on the quorum disk ---- */
void qdisk_on_peer_slot(struct core *c, unsigned int n, const struct qdisk_heartbeat *slot);
void qdisk_evaluate_peer_slots(struct core *c);
/*
 * Returns when the quorum disk lock recorded in the slot of node `n` expires, after which that lock
 * no longer blocks a claim by this node (B6, step 1).
 */
ha_time qdisk_peer_lock_expiry(const struct core *c, unsigned int n);
/*
 * Takes over the quorum disk slot that this node wrote before its daemon restarted (B9). Returns 1
 * when done, 0 if the slot must be read again, and -EBUSY if another machine writes to the slot.
 */
_must_check_ int qdisk_inherit_local_slot(struct core *c, const struct qdisk_heartbeat *slot);

/* ---- agent/core/quorum/voters.c: reducing and restoring the voters ---- */
/* Whether the members in `staying` may become the only voters when the others leave (V13). */
bool voters_may_reduce_to(const struct core *c, node_mask staying);
/* Takes the next step of a change (V12). Only a node that may write records calls this. */
void voters_update_record(struct core *c);
/* Whether this leaving node must stay until the other members no longer need its vote (V13). */
bool voters_delay_leave(const struct core *c);
/* The same for a node without a lease, whose vote the others need for their next view (V13). */
bool voters_await_next_view(const struct core *c);

/* ---- agent/core/quorum/forced_quorum.c: quorum for the last node ---- */
/* Whether the unreachable nodes may have written records that no reachable node knows (V17). */
bool forced_quorum_may_lack_records(const struct core *c);
/* Executes REQUEST_FORCE_QUORUM, and returns an enum reply_code. */
uint8_t forced_quorum_handle_request(struct core *c, const struct request *r);

/* ---- agent/core/quorum/qdisk.c: acquiring and renewing the quorum disk lock ---- */
void qdisk_on_peer_records(struct core *c, const struct core_event *event);
void qdisk_on_cycle_done(struct core *c, const struct core_event *event);
void qdisk_update_state(struct core *c);
void qdisk_start_cycle_if_due(struct core *c);
/* Abandons the I/O cycle that was in progress during a hot restart, because its result is lost. */
void qdisk_after_hot_restart(struct core *c);
ha_time qdisk_next_deadline(const struct core *c);

#endif
