/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_QUORUM_H
#define HF_CORE_QUORUM_H

/* Votes, tiebreakers, leases and the confirmation that a node is down. */

#include "core/internal.h"

/* ---- alone.c: two nodes with an arbiter ---- */
bool alone_is_enough(const struct core *c); /* for a view (rule A3) */
ha_time alone_until(const struct core *c);
ha_time alone_lease_limit(const struct core *c);
bool alone_in_view(const struct core *c);
bool alone_is_overtaken(const struct core *c, const struct view *v);
/* The first one from `epoch` on that is this node's (rule A4). */
uint64_t alone_epoch(const struct core *c, uint64_t epoch);
bool alone_may_hold(const struct core *c, uint16_t group); /* whatever the other does (A8) */
void alone_step(struct core *c);
ha_time alone_deadline(const struct core *c);
bool alone_has_address(const struct core *c, uint16_t group);
void alone_arbiter_replied(struct core *c, const struct core_event *event);
bool alone_peer_has_left(const struct core *c);
/* Authentic heartbeats of the peer arrive, verified or not. */
bool alone_receives_peer(const struct core *c);
/* Rule A12: this node stopped cleanly, and takes nothing before it has heard the peer. */
bool alone_awaits_peer(const struct core *c);
bool alone_may_announce_stop(const struct core *c);
bool alone_stop_mark_is_pending(const struct core *c); /* a write of it is outstanding */
/* Rule A13: an administrator has just confirmed that the peer is off; and that is in force. */
void alone_confirmed(struct core *c);
bool alone_ignores_replies(const struct core *c);

/* ---- hold.c: the quorum disk, for who asks ---- */
uint64_t hold_length_us(const struct core *c);
uint64_t hold_interval_us(const struct core *c); /* between two rounds */
/* This node has the hold against all of `outside` (rule B5). */
bool hold_lasts(const struct core *c, node_mask outside);
bool hold_is_steady(const struct core *c, node_mask outside); /* for a while yet (rule B10) */
bool hold_outlives_halves(const struct core *c);	      /* the hold keeps the lease (J4) */
bool hold_is_given_back(const struct core *c); /* others need not wait, as far as we can see */

/* ---- votes.c: sets of nodes; who was removed is in none (rule J8) ---- */
void core_count_votes(struct core *c); /* of another configuration */
node_mask core_all(const struct core *c);
uint32_t core_votes(const struct core *c, node_mask mask);
node_mask core_voters(const struct core *c);
bool core_majority(const struct core *c, node_mask mask);
bool core_needs_off(const struct core *c);     /* the end of a lease is no proof (rules Q4, J9) */
bool core_fences_halves(const struct core *c); /* rules X8, J9 */
/* Exactly half of the votes, where fencing decides between two halves (rule X8). */
bool core_tie(const struct core *c, node_mask mask);
/* Exactly half of the votes, where that can be enough: by fencing, or the quorum disk (B10). */
bool core_half(const struct core *c, node_mask mask);
/* Such a half, and this node has the hold against all others now: enough for a lease. */
bool core_half_held(const struct core *c, node_mask mask);
/* A majority, or half of the votes and all others are waived (rule X9), or held out (B10). */
bool core_quorate(const struct core *c, node_mask mask);
/* These could go on if all other members left in good order. */
bool core_can_go_on(const struct core *c, node_mask staying);

/* ---- proof.c: why an absent node holds nothing ---- */
/* `incarnation` of `target`, and all before it, are over; it was off at some time since `at`. */
void fence_is_off(struct core *c, uint8_t target, uint64_t incarnation, ha_time at);
enum proof place_proof(const struct core *c, unsigned int a, ha_time *ret_at);
bool place_is_dark(const struct core *c, unsigned int a); /* rule Q6, for floating IPs */
/* With an arbiter: how long a lease of the other may go on that nobody sees (rule A5). */
uint64_t place_silence_us(const struct core *c);
void proof_step(struct core *c); /* who holds nothing by its own word (rule Q5) */
/* With takeover = fence: absent nodes without a proof, for which somebody has to be fenced (G3). */
node_mask place_unproven(const struct core *c);
bool place_are_out(const struct core *c, node_mask nodes); /* all have a proof (rule J8) */
bool place_are_off(const struct core *c, node_mask nodes); /* but not by a lease's end (J9) */

/* ---- waive.c: two halves ---- */
/* Half of the votes, which is enough for a lease here (rule L9). */
bool waive_half_holds(const struct core *c, node_mask mask);
void waive_step(struct core *c);
void waive_end(struct core *c, node_mask members);
void waive_forget(struct core *c);
/* A person's word; an enum answer_code. */
uint8_t waive_confirm(struct core *c, const struct request *r);

/* ---- ask.c: who answers for floating IPs ---- */
/* The group may start here as far as the arbiter's rules go; true unless alone (A5, A6). */
bool ask_is_free(const struct core *c, uint16_t group);
void ask_arbiter_answered(struct core *c, const struct core_event *event);
void ask_answered(struct core *c, const struct core_event *event);
void ask_end_round(struct core *c); /* before groups are placed */
void ask_step(struct core *c);	    /* at the end of a step */

/* ---- lease.c ---- */
void lease_check(struct core *c);
void lease_kernel_heard(struct core *c, const struct core_event *event, uint64_t elapsed_us);
/* A grant of `node` for a stamp of ours. */
void lease_granted(struct core *c, uint8_t node, ha_time stamp, uint64_t lease_us);
void lease_step(struct core *c);
void lease_grant_heard(struct core *c, uint8_t node, const struct vector_head *head);
void lease_refusal_heard(struct core *c, uint8_t node, const struct vector_head *head);
/* A row that `node` tells is newer than ours; then its epoch has been taken in (rules N1, L6). */
bool lease_row_is_newer(struct core *c, uint8_t node, const struct version *theirs,
			const struct version *ours);
void lease_end(struct core *c);
/* Ends our lease: `node` has a view of this epoch without us. */
void lease_refused(struct core *c, uint8_t node, uint64_t epoch);
/* This node may grant `node` a lease (L1); lease_grants() also checks the stamp, and rule L8. */
bool lease_may_grant(const struct core *c, unsigned int node);
bool lease_grants(const struct core *c, unsigned int node);

/* ---- half.c: which of two halves goes on (rules X10, B10a) ---- */
/* Exactly half of the votes, that is left with this node; 0: there are more, or fewer. */
node_mask half_find(const struct core *c);
/* Something that is wanted could be served by one of `nodes`, or nothing is. */
bool half_could_serve(const struct core *c, node_mask nodes);
/* Those of `nodes` that write to the quorum disk could serve what is wanted. */
bool half_is_fit(const struct core *c, node_mask nodes);
/* Rule V2: which of them proposes their view. */
uint8_t half_proposer(const struct core *c, node_mask nodes);
/* This half runs more groups than the other one, by the rows that both know. */
bool half_goes_first(const struct core *c, node_mask half);
/* From then on this node knows who is silent. */
ha_time half_listened_at(const struct core *c);
ha_time half_claims_at(const struct core *c); /* not before, if nothing else is in the way */
ha_time half_deadline(const struct core *c);

/* ---- beats.c: what others have written to the quorum disk ---- */
void beats_see(struct core *c, unsigned int n, const struct disk_beat *beat);
void beats_judge(struct core *c);
/* What `n` has written down does not stand in the way any more (rule B6, 1). */
ha_time beats_free_at(const struct core *c, unsigned int n);
/* Rule B9, by what stands in our slot. 1: done; 0: not yet; -EBUSY: another writes there. */
_must_check_ int beats_inherit(struct core *c, const struct disk_beat *slot);

/* ---- disk.c: the quorum disk ---- */
void disk_rows(struct core *c, const struct core_event *event);
void disk_done(struct core *c, const struct core_event *event);
void disk_step(struct core *c);
void disk_send(struct core *c);
void disk_resume(struct core *c); /* whoever was to answer has gone */
ha_time disk_deadline(const struct core *c);

#endif
