/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_MEMBERSHIP_H
#define HF_CORE_MEMBERSHIP_H

/* Heartbeats, failure detection and the agreement on views. */

#include "core/internal.h"

/* ---- clique.c: the best one of `base`, which is one, and of some `candidates` (rule V1) ---- */
node_mask clique_find_best(const struct core *c, const struct clique_input *in, node_mask base,
		      node_mask candidates);
/* All of them hear each other. */
bool clique_is_fully_connected(const struct clique_input *in, node_mask set);

/* ---- connectivity.c: what each node reports of its network (rules A22 to A24, L20, L21) ---- */
struct connectivity connectivity_get_report(const struct core *c, unsigned int node);
/* `node` is starved of grants and has no lease now, so it could start nothing. */
bool connectivity_lacks_lease(const struct core *c, unsigned int node);
uint8_t connectivity_placement_bits(const struct heartbeat_header *header, struct connectivity report);
/* The round trip to `node`, if it has been too long for `phase` for a timeout; otherwise 0. */
uint64_t connectivity_excess_rtt_us(const struct core *c, unsigned int node, enum lease_phase phase);
void connectivity_measure_round_trip(struct core *c, uint8_t node); /* it has a new head */
void connectivity_on_ping_reply(struct core *c, const struct core_event *event);
void connectivity_update_report(struct core *c);

/* ---- regroup.c: other nodes or votes while the cluster runs (rules J) ---- */
int member_change_validate(const struct core *c, const struct core_config *next); /* core_regroups() */
node_mask member_change_removed_nodes(const struct core *c, const struct core_config *next); /* rule J8 */
void member_change_migrate_state(const struct core *old, struct core *c);
bool member_change_grants_count(const struct core *c, unsigned int node); /* its grants count here */
bool member_change_sender_is_newer(const struct core *c, const struct heartbeat_header *h);
/* The newest row of a configuration that some quorum has agreed on. */
const struct cluster_desired *member_change_newest_record(const struct core *c);
bool member_change_is_local_turn(const struct core *c);
ha_time member_change_view_frozen_until(const struct core *c); /* views stay as they are; ZERO: they do not */
/* Ends the change once all go by it. `others_off`: all who are no members are off (J9). */
void member_change_try_complete(struct core *c, bool others_off);

/* ---- ratio.c: what is in force here now ---- */
/* Silence of `node` that counts as failed (rule R4). */
uint64_t timeout_for_peer_us(const struct core *c, unsigned int node);
/* How much longer a node may be silent, on any link and on this one. */
uint64_t timeout_peer_remaining_us(const struct core *c, unsigned int node);
uint64_t timeout_link_remaining_us(const struct core *c, unsigned int node, uint8_t link);
/* How much longer the kernel of a node may be silent, after `silence_us`. */
uint64_t timeout_responder_remaining_us(const struct core *c, unsigned int node, uint64_t silence_us);
void timeout_reset_on_heartbeat(struct core *c, uint8_t node, uint8_t link);
void timeout_ratio_on_write_start(struct core *c);
uint64_t timeout_ratio_remaining_us(const struct core *c, ha_time now);
void timeout_ratio_start_countdown(struct core *c, uint64_t left_us);
void timeout_ratio_sync_countdown(struct core *c, uint64_t left_us);
void timeout_ratio_update(struct core *c);
void timeout_ratio_apply(struct core *c);
void timeout_lower_max_lease(struct core *c);
ha_time timeout_ratio_next_deadline(const struct core *c);

/* ---- lull.c: while nothing happens, the kernels keep the beat (rules K19 to K22) ---- */
bool offload_is_local_prober(const struct core *c);
/* `node` may sleep, by its newest vector; and for how long it may then send none. */
bool offload_peer_may_be_idle(const struct core *c, unsigned int node);
uint64_t offload_max_heartbeat_gap_us(const struct core *c);
uint64_t offload_max_probe_gap_us(const struct core *c); /* between two beats: it ends the lull */
/* Returns how much of that time counts for rule D3. */
uint64_t offload_advance_time(struct core *c, const struct core_event *event, uint64_t elapsed_us);
bool offload_must_probe(const struct core *c, unsigned int node); /* each probe to it is due */
void offload_on_probe_reply(struct core *c, const struct core_event *event, uint64_t silence_us);
uint64_t offload_token_age_us(const struct core *c, unsigned int node, ha_time now);
void offload_begin_or_end(struct core *c);
void offload_end(struct core *c);
ha_time offload_next_deadline(const struct core *c);

/* ---- kernel.c: the kernel path ---- */
void responder_advance_time(struct core *c, uint64_t add_us);
void responder_on_probe_reply(struct core *c, const struct core_event *event);
void responder_expire_links(struct core *c, uint8_t node);
/* Rule D9: the newest probe that was answered has waited in a queue, on every link. */
bool responder_path_is_congested(const struct core *c, unsigned int node);
/* Rule K11: the agent of `node` does not run, and the node is not to count as failed yet. */
bool responder_peer_is_unresponsive(const struct core *c, unsigned int node);
/* How much longer such a stall may last, if nothing is heard. */
uint64_t responder_stall_left_us(const struct core *c, unsigned int node);
/* The age of a node's last vector at which a stall counts as a failure, by the ratio in force. */
uint64_t responder_stall_timeout_us(const struct core *c);
uint64_t responder_stall_age_us(const struct core *c, unsigned int node);
/* What our kernel may grant in our name. */
void delegation_update(struct core *c);
void delegation_on_revoked(struct core *c, const struct core_event *event);

/* ---- detect.c: who is heard ---- */
void detector_advance_time(struct core *c, uint64_t elapsed_us);
void detector_evaluate_peers(struct core *c);
ha_time detector_next_deadline(const struct core *c);
/* Quarantine (rule D5). */
void quarantine_count_departures(struct core *c, node_mask departed);
void quarantine_end_for_members(struct core *c, node_mask members);
void quarantine_release_node(struct core *c, uint8_t node);
node_mask quarantine_local_set(const struct core *c);
node_mask quarantine_cluster_set(const struct core *c);

/* ---- mode.c ---- */
void node_mode_advance(struct core *c);
void node_mode_start_incarnation(struct core *c);
/* A later order keeps this node from leaving, unless it has said STOPPED (rule G17). */
void node_mode_cancel_leave(struct core *c);
ha_time node_mode_next_deadline(const struct core *c);

/* ---- forget.c: lost memory ---- */
/* An authentic vector tells of us: perhaps of a life that we do not remember (rule P6). */
void state_loss_check_heartbeat(struct core *c, const struct heartbeat_header *h);
/* A vector of a node that has lost its memory, and is to hear so first. */
bool state_loss_peer_is_unaware(struct core *c, uint8_t node, const struct heartbeat_header *h);
void state_loss_update_recovery(struct core *c);
void state_loss_record_sent_stamp(struct core *c, ha_time stamp); /* a vector */
/* The slot on the quorum disk is of a life that we do not remember. */
void state_loss_on_unknown_slot(struct core *c, const struct qdisk_heartbeat *slot);
/* Rule B9: until then this node wants no view; zero: it does not wait. */
ha_time state_loss_qdisk_wait_until(const struct core *c);
/* Rule P7: the nodes that say that they have lost their memory, as far as they are heard. */
node_mask state_loss_affected_nodes(const struct core *c);
/* Every member of the view tells the rows that are on our disk: together they know all of them. */
bool state_loss_has_caught_up(const struct core *c);
bool state_loss_allows_view(const struct core *c, node_mask members); /* that was ever accepted */

/* ---- view.c ---- */
void view_run_membership_protocol(struct core *c);
/* All of the wanted view want exactly it, and know that of each other (rule V2). */
bool view_is_agreed_by_all(const struct core *c);
ha_time view_next_deadline(const struct core *c);

/* ---- vector.c: what heartbeats carry ---- */
void heartbeat_receive(struct core *c, const struct heartbeat *v, uint8_t link);

/* ---- send.c: when they are sent ---- */
void heartbeat_send_if_due(struct core *c);
ha_time heartbeat_next_deadline(const struct core *c);

#endif
