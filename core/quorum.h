/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_QUORUM_H
#define HF_CORE_QUORUM_H

/* Votes, tiebreakers, leases and the confirmation that a node is down. */

#include "core/internal.h"

/* ---- alone.c: two nodes with an arbiter ---- */
bool arbiter_gives_quorum(const struct core *c); /* for a view (rule A3) */
ha_time arbiter_lease_until(const struct core *c);
ha_time arbiter_lease_limit(const struct core *c);
bool arbiter_in_single_node_view(const struct core *c);
bool arbiter_is_view_superseded(const struct core *c, const struct view *v);
/* The first one from `epoch` on that is this node's (rule A4). */
uint64_t arbiter_next_local_epoch(const struct core *c, uint64_t epoch);
bool arbiter_may_keep_group(const struct core *c, uint16_t group); /* whatever the other does (A8) */
void arbiter_update_quorum_state(struct core *c);
ha_time arbiter_next_deadline(const struct core *c);
bool arbiter_group_has_fip(const struct core *c, uint16_t group);
void arbiter_record_ping_reply(struct core *c, const struct core_event *event);
bool arbiter_peer_has_left(const struct core *c);
/* Authentic heartbeats of the peer arrive, verified or not. */
bool arbiter_receives_peer_heartbeats(const struct core *c);
/* Rule A12: this node stopped cleanly, and takes nothing before it has heard the peer. */
bool arbiter_must_await_peer(const struct core *c);
bool arbiter_may_announce_stop(const struct core *c);
bool arbiter_stop_mark_is_pending(const struct core *c); /* a write of it is outstanding */
/* Rule A13: an administrator has just confirmed that the peer is off; and that is in force. */
void arbiter_on_admin_confirm(struct core *c);
bool arbiter_ignores_probe_replies(const struct core *c);

/* ---- hold.c: the quorum disk, for who asks ---- */
uint64_t qdisk_lock_duration_us(const struct core *c);
uint64_t qdisk_cycle_interval_us(const struct core *c); /* between two rounds */
/* This node has the hold against all of `outside` (rule B5). */
bool qdisk_lock_is_held(const struct core *c, node_mask outside);
bool qdisk_lock_has_time_left(const struct core *c, node_mask outside); /* for a while yet (rule B10) */
bool qdisk_lock_delays_member_change(const struct core *c);	      /* the hold keeps the lease (J4) */
bool qdisk_lock_is_released(const struct core *c); /* others need not wait, as far as we can see */

/* ---- votes.c: sets of nodes; who was removed is in none (rule J8) ---- */
void votes_load_from_config(struct core *c); /* of another configuration */
node_mask votes_all_nodes(const struct core *c);
uint32_t votes_sum(const struct core *c, node_mask mask);
node_mask votes_voting_nodes(const struct core *c);
bool votes_is_majority(const struct core *c, node_mask mask);
bool votes_takeover_needs_fencing(const struct core *c);     /* the end of a lease is no proof (rules Q4, J9) */
bool votes_fencing_decides_split(const struct core *c); /* rules X8, J9 */
/* Exactly half of the votes, where fencing decides between two halves (rule X8). */
bool votes_is_fencing_split(const struct core *c, node_mask mask);
/* Exactly half of the votes, where that can be enough: by fencing, or the quorum disk (B10). */
bool votes_is_decidable_half(const struct core *c, node_mask mask);
/* Such a half, and this node has the hold against all others now: enough for a lease. */
bool votes_is_half_with_disk_lock(const struct core *c, node_mask mask);
/* A majority, or half of the votes and all others are waived (rule X9), or held out (B10). */
bool votes_is_quorate(const struct core *c, node_mask mask);
/* These could go on if all other members left in good order. */
bool votes_keep_quorum_after_leave(const struct core *c, node_mask staying);

/* ---- proof.c: why an absent node holds nothing ---- */
/* `incarnation` of `target`, and all before it, are over; it was off at some time since `at`. */
void down_record_node_off(struct core *c, uint8_t target, uint64_t incarnation, ha_time at);
enum down_confirmation down_get_confirmation(const struct core *c, unsigned int a, ha_time *ret_at);
bool down_fips_are_blocked(const struct core *c, unsigned int a); /* rule Q6, for floating IPs */
/* With an arbiter: how long a lease of the other may go on that nobody sees (rule A5). */
uint64_t down_arbiter_wait_us(const struct core *c);
void down_update_released_nodes(struct core *c); /* who holds nothing by its own word (rule Q5) */
/* With takeover = fence: absent nodes without a proof, for which somebody has to be fenced (G3). */
node_mask down_nodes_needing_fencing(const struct core *c);
bool down_all_confirmed(const struct core *c, node_mask nodes); /* all have a proof (rule J8) */
bool down_all_confirmed_stopped(const struct core *c, node_mask nodes); /* but not by a lease's end (J9) */

/* ---- waive.c: two halves ---- */
/* Half of the votes, which is enough for a lease here (rule L9). */
bool split_half_sustains_lease(const struct core *c, node_mask mask);
void split_discount_down_voters(struct core *c);
void split_restore_votes(struct core *c, node_mask members);
void split_reset_state(struct core *c);
/* A person's word; an enum answer_code. */
uint8_t split_handle_admin_confirm(struct core *c, const struct request *r);

/* ---- ask.c: who answers for floating IPs ---- */
/* The group may start here as far as the arbiter's rules go; true unless alone (A5, A6). */
bool address_probe_allows_start(const struct core *c, uint16_t group);
void address_probe_on_ping_reply(struct core *c, const struct core_event *event);
void address_probe_on_result(struct core *c, const struct core_event *event);
void address_probe_finish_round(struct core *c); /* before groups are placed */
void address_probe_schedule(struct core *c);	    /* at the end of a step */

/* ---- lease.c ---- */
void lease_end_if_expired(struct core *c);
void lease_apply_bpf_grants(struct core *c, const struct core_event *event, uint64_t elapsed_us);
/* A grant of `node` for a stamp of ours. */
void lease_record_grant(struct core *c, uint8_t node, ha_time stamp, uint64_t lease_us);
void lease_acquire_or_extend(struct core *c);
void lease_apply_heartbeat_grant(struct core *c, uint8_t node, const struct heartbeat_header *header);
void lease_check_for_exclusion(struct core *c, uint8_t node, const struct heartbeat_header *header);
/* A row that `node` tells is newer than ours; then its epoch has been taken in (rules N1, L6). */
bool lease_check_newer_record(struct core *c, uint8_t node, const struct record_version *theirs,
			const struct record_version *ours);
void lease_terminate(struct core *c);
/* Ends our lease: `node` has a view of this epoch without us. */
void lease_end_on_exclusion(struct core *c, uint8_t node, uint64_t epoch);
/* This node may grant `node` a lease (L1); lease_grants() also checks the stamp, and rule L8. */
bool lease_may_grant(const struct core *c, unsigned int node);
bool lease_is_granted_to(const struct core *c, unsigned int node);

/* ---- half.c: which of two halves goes on (rules X10, B10a) ---- */
/* Exactly half of the votes, that is left with this node; 0: there are more, or fewer. */
node_mask split_find_local_half(const struct core *c);
/* Something that is wanted could be served by one of `nodes`, or nothing is. */
bool split_half_can_serve(const struct core *c, node_mask nodes);
/* Those of `nodes` that write to the quorum disk could serve what is wanted. */
bool split_writers_can_serve(const struct core *c, node_mask nodes);
/* Rule V2: which of them proposes their view. */
uint8_t split_choose_proposer(const struct core *c, node_mask nodes);
/* This half runs more groups than the other one, by the rows that both know. */
bool split_half_has_priority(const struct core *c, node_mask half);
/* From then on this node knows who is silent. */
ha_time split_listening_done_at(const struct core *c);
ha_time split_lock_claim_time(const struct core *c); /* not before, if nothing else is in the way */
ha_time split_next_deadline(const struct core *c);

/* ---- beats.c: what others have written to the quorum disk ---- */
void qdisk_on_peer_slot(struct core *c, unsigned int n, const struct qdisk_heartbeat *slot);
void qdisk_evaluate_peer_slots(struct core *c);
/* What `n` has written down does not stand in the way any more (rule B6, 1). */
ha_time qdisk_peer_lock_expiry(const struct core *c, unsigned int n);
/* Rule B9, by what stands in our slot. 1: done; 0: not yet; -EBUSY: another writes there. */
_must_check_ int qdisk_inherit_local_slot(struct core *c, const struct qdisk_heartbeat *slot);

/* ---- disk.c: the quorum disk ---- */
void qdisk_on_peer_records(struct core *c, const struct core_event *event);
void qdisk_on_cycle_done(struct core *c, const struct core_event *event);
void qdisk_update_state(struct core *c);
void qdisk_start_cycle_if_due(struct core *c);
void qdisk_after_hot_restart(struct core *c); /* whoever was to answer has gone */
ha_time qdisk_next_deadline(const struct core *c);

#endif
