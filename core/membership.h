/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_MEMBERSHIP_H
#define HF_CORE_MEMBERSHIP_H

/* Heartbeats, failure detection and the agreement on views. */

#include "core/internal.h"

/* ---- clique.c: the best one of `base`, which is one, and of some `candidates` (rule V1) ---- */
node_mask clique_best(const struct core *c, const struct clique_input *in, node_mask base,
		      node_mask candidates);
/* All of them hear each other. */
bool clique_is(const struct clique_input *in, node_mask set);

/* ---- connectivity.c: what each node reports of its network (rules A22 to A24, L20, L21) ---- */
struct connectivity connectivity_of(const struct core *c, unsigned int node);
/* `node` is starved of grants and has no lease now, so it could start nothing. */
bool connectivity_lacks_lease(const struct core *c, unsigned int node);
uint8_t connectivity_summary(const struct vector_head *head, struct connectivity report);
/* The round trip to `node`, if it has been too long for `phase` for a timeout; otherwise 0. */
uint64_t connectivity_delay_us(const struct core *c, unsigned int node, enum lease_phase phase);
void connectivity_heard(struct core *c, uint8_t node); /* it has a new head */
void connectivity_arbiter_replied(struct core *c, const struct core_event *event);
void connectivity_step(struct core *c);

/* ---- regroup.c: other nodes or votes while the cluster runs (rules J) ---- */
int regroup_judge(const struct core *c, const struct core_config *next); /* core_regroups() */
node_mask regroup_removes(const struct core *c, const struct core_config *next); /* rule J8 */
void regroup_carry(const struct core *old, struct core *c);
bool regroup_counts(const struct core *c, unsigned int node); /* its grants count here */
bool regroup_has_newer(const struct core *c, const struct vector_head *h);
/* The newest row of a configuration that some quorum has agreed on. */
const struct cluster_intent *regroup_agreed(const struct core *c);
bool regroup_is_our_turn(const struct core *c);
ha_time regroup_until(const struct core *c); /* views stay as they are; ZERO: they do not */
/* Ends the change once all go by it. `others_off`: all who are no members are off (J9). */
void regroup_settle(struct core *c, bool others_off);

/* ---- ratio.c: what is in force here now ---- */
/* Silence of `node` that counts as failed (rule R4). */
uint64_t peer_timeout_us(const struct core *c, unsigned int node);
/* How much longer a node may be silent, on any link and on this one. */
uint64_t peer_silence_left(const struct core *c, unsigned int node);
uint64_t link_silence_left(const struct core *c, unsigned int node, uint8_t link);
/* How much longer the kernel of a node may be silent, after `silence_us`. */
uint64_t kernel_silence_left(const struct core *c, unsigned int node, uint64_t silence_us);
void ratio_beat_heard(struct core *c, uint8_t node, uint8_t link);
void ratio_persist_begun(struct core *c);
uint64_t ratio_left_us(const struct core *c, ha_time now);
void ratio_begin(struct core *c, uint64_t left_us);
void ratio_heard(struct core *c, uint64_t left_us);
void ratio_step(struct core *c);
void ratio_adopt(struct core *c);
void ratio_lower_lease_max(struct core *c);
ha_time ratio_deadline(const struct core *c);

/* ---- lull.c: while nothing happens, the kernels keep the beat (rules K19 to K22) ---- */
bool lull_paces(const struct core *c);
/* `node` may sleep, by its newest vector; and for how long it may then send none. */
bool lull_may_sleep(const struct core *c, unsigned int node);
uint64_t lull_longest_us(const struct core *c);
uint64_t lull_late_us(const struct core *c); /* between two beats: it ends the lull */
/* Returns how much of that time counts for rule D3. */
uint64_t lull_advance(struct core *c, const struct core_event *event, uint64_t elapsed_us);
bool lull_asks(const struct core *c, unsigned int node); /* each probe to it is due */
void lull_answered(struct core *c, const struct core_event *event, uint64_t silence_us);
uint64_t lull_token_age(const struct core *c, unsigned int node, ha_time now);
void lull_step(struct core *c);
void lull_end(struct core *c);
ha_time lull_deadline(const struct core *c);

/* ---- kernel.c: the kernel path ---- */
void kernel_advance(struct core *c, uint64_t add_us);
void kernel_answer(struct core *c, const struct core_event *event);
void kernel_judge_links(struct core *c, uint8_t node);
/* Rule D9: the newest probe that was answered has waited in a queue, on every link. */
bool kernel_queued(const struct core *c, unsigned int node);
/* Rule K11: the agent of `node` does not run, and the node is not to count as failed yet. */
bool kernel_stalled(const struct core *c, unsigned int node);
/* How much longer such a stall may last, if nothing is heard. */
uint64_t kernel_stall_left(const struct core *c, unsigned int node);
/* The age of a node's last vector at which a stall counts as a failure, by the ratio in force. */
uint64_t kernel_stall_limit(const struct core *c);
uint64_t kernel_stall_age(const struct core *c, unsigned int node);
/* What our kernel may grant in our name. */
void delegate_step(struct core *c);
void delegate_taken_back(struct core *c, const struct core_event *event);

/* ---- detect.c: who is heard ---- */
void detect_advance(struct core *c, uint64_t elapsed_us);
void detect_judge(struct core *c);
ha_time detect_deadline(const struct core *c);
/* Quarantine (rule D5). */
void detect_departed(struct core *c, node_mask departed);
void detect_admitted(struct core *c, node_mask members);
void detect_release(struct core *c, uint8_t node);
node_mask detect_quarantined_here(const struct core *c);
node_mask detect_quarantined(const struct core *c);

/* ---- mode.c ---- */
void mode_step(struct core *c);
void mode_restart(struct core *c);
/* A later order keeps this node from leaving, unless it has said STOPPED (rule G17). */
void mode_stay(struct core *c);
ha_time mode_deadline(const struct core *c);

/* ---- forget.c: lost memory ---- */
/* An authentic vector tells of us: perhaps of a life that we do not remember (rule P6). */
void forget_heard(struct core *c, const struct vector_head *h);
/* A vector of a node that has lost its memory, and is to hear so first. */
bool forget_is_stranger(struct core *c, uint8_t node, const struct vector_head *h);
void forget_step(struct core *c);
void forget_sends(struct core *c, ha_time stamp); /* a vector */
/* The slot on the quorum disk is of a life that we do not remember. */
void forget_read(struct core *c, const struct disk_beat *slot);
/* Rule B9: until then this node wants no view; zero: it does not wait. */
ha_time forget_waits_until(const struct core *c);
/* Rule P7: the nodes that say that they have lost their memory, as far as they are heard. */
node_mask forget_who(const struct core *c);
/* Every member of the view tells the rows that are on our disk: together they know all of them. */
bool forget_has_caught_up(const struct core *c);
bool forget_knows_all(const struct core *c, node_mask members); /* that was ever accepted */

/* ---- view.c ---- */
void view_step(struct core *c);
/* All of the wanted view want exactly it, and know that of each other (rule V2). */
bool view_agreed(const struct core *c);
ha_time view_deadline(const struct core *c);

/* ---- vector.c: what heartbeats carry ---- */
void vector_heard(struct core *c, const struct vector *v, uint8_t link);

/* ---- send.c: when they are sent ---- */
void send_step(struct core *c);
ha_time send_deadline(const struct core *c);

#endif
