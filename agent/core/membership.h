/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_MEMBERSHIP_H
#define HF_AGENT_CORE_MEMBERSHIP_H

/* Heartbeats, failure detection and the agreement on views. */

#include "agent/core/state.h"

/*
 * ---- agent/core/membership/clique.c: clique search (V1) ----
 *
 * Returns the best clique that consists of the clique `base` and some of `candidates`.
 */
node_mask clique_find_best(const struct core *c, const struct clique_input *in, node_mask base,
			   node_mask candidates);
/* Whether all nodes in `set` can reach each other. */
bool clique_is_fully_connected(const struct clique_input *in, node_mask set);

/* ---- agent/core/membership/client_link.c: a dead port on the clients' network (A28) ---- */
void client_link_on_report(struct core *c, const struct core_event *event);
/* Updates `cut_links`, and `recovering_links`, in which a link stays for `recovery_us` longer. */
void client_link_update(struct core *c, uint64_t recovery_us);
/* Returns for how long the first of `links`, which must not be 0, has been silent. */
uint64_t client_link_silence_us(const struct core *c, uint8_t links);

/* ---- agent/core/membership/connectivity.c: what each node reports about its network (A22 to A24,
 * L20, L21) ---- */
struct connectivity connectivity_get_report(const struct core *c, unsigned int node);
/*
 * Returns whether `node` receives too few grants and has no lease at present, so that it could not
 * start any group.
 */
bool connectivity_lacks_lease(const struct core *c, unsigned int node);
uint8_t connectivity_placement_bits(const struct heartbeat_header *header,
				    struct connectivity report);
/*
 * Returns the round-trip time to `node` if it has been too long, for a whole heartbeat timeout, to
 * renew or to acquire a lease, as selected by `phase`. Otherwise returns 0.
 */
uint64_t connectivity_excess_rtt_us(const struct core *c, unsigned int node,
				    enum lease_phase phase);
/* Updates the round-trip time to `node`. Call this for each new heartbeat header from that node. */
void connectivity_measure_round_trip(struct core *c, uint8_t node);
void connectivity_on_ping_reply(struct core *c, const struct core_event *event);
/* Whether the arbiter has fallen silent, although the last report of one of `peers` was good. */
bool connectivity_lost_arbiter_with(const struct core *c, node_mask peers);
void connectivity_update_report(struct core *c);

/* ---- agent/core/membership/member_change.c: changing nodes or votes while the cluster runs (J1 to
 * J9) ---- */
/*
 * Checks whether the membership can be changed to the membership in `next`. Returns 1 if so, and
 * otherwise
 * -EINVAL or -EBUSY, as core_check_member_change() does.
 */
int member_change_validate(const struct core *c, const struct core_config *next);
/* Returns the nodes that `next` removes and that must first be confirmed down (J8). */
node_mask member_change_removed_nodes(const struct core *c, const struct core_config *next);
void member_change_migrate_state(const struct core *old, struct core *c);
/* Returns whether lease grants from `node` count toward this node's lease. */
bool member_change_grants_count(const struct core *c, unsigned int node);
bool member_change_peer_has_other_voters(const struct core *c, unsigned int node);
bool member_change_sender_is_newer(const struct core *c, const struct heartbeat_header *h);
/* Returns the cluster record with the newest configuration on which a quorum has agreed. */
const struct cluster_desired *member_change_newest_record(const struct core *c);
bool member_change_is_local_turn(const struct core *c);
/* Returns the nodes that the change in progress removes. They join no view any more (J8). */
node_mask member_change_nodes_being_removed(const struct core *c);
/*
 * Returns the time until which a membership change prevents new views, or HA_TIME_ZERO if it does
 * not.
 */
ha_time member_change_view_frozen_until(const struct core *c);
/*
 * Completes the change once all nodes use the new configuration. `others_off` says that all
 * non-members are confirmed off (J9).
 */
void member_change_try_complete(struct core *c, bool others_off);

/* ---- agent/core/membership/timeout_ratio.c: the timeout multiplier and the timeouts in force
 * ---- */
/* Returns how long `node` may be silent before it is considered failed (R4). */
uint64_t timeout_for_peer_us(const struct core *c, unsigned int node);
/*
 * These return how much longer `node` may stay silent before its timeout expires: the first for all
 * links together, the second for one link.
 */
uint64_t timeout_peer_remaining_us(const struct core *c, unsigned int node);
uint64_t timeout_link_remaining_us(const struct core *c, unsigned int node, uint8_t link);
/*
 * Returns how much longer the BPF heartbeat responder of `node` may stay silent before its timeout
 * expires, given that it has been silent for `silence_us`.
 */
uint64_t timeout_responder_remaining_us(const struct core *c, unsigned int node,
					uint64_t silence_us);
void timeout_reset_on_heartbeat(struct core *c, uint8_t node, uint8_t link);
void timeout_ratio_on_write_start(struct core *c);
uint64_t timeout_ratio_remaining_us(const struct core *c, ha_time now);
void timeout_ratio_start_countdown(struct core *c, uint64_t left_us);
void timeout_ratio_sync_countdown(struct core *c, uint64_t left_us);
void timeout_ratio_update(struct core *c);
void timeout_ratio_apply(struct core *c);
void timeout_lower_max_lease(struct core *c);
ha_time timeout_ratio_next_deadline(const struct core *c);

/* ---- agent/core/membership/offload.c: heartbeat offload, in which BPF probes replace heartbeats
 * (K19 to K22) ---- */
bool offload_is_local_prober(const struct core *c);
/*
 * The first function returns whether the newest heartbeat of `node` announces that its daemon may
 * sleep under heartbeat offload. The second returns the longest time for which a sleeping daemon
 * may send no heartbeat.
 */
bool offload_peer_may_be_idle(const struct core *c, unsigned int node);
uint64_t offload_max_heartbeat_gap_us(const struct core *c);
/*
 * Returns the longest allowed gap between two BPF probes. A longer gap ends the heartbeat offload.
 */
uint64_t offload_max_probe_gap_us(const struct core *c);
/*
 * Advances the timers of the heartbeat offload. Returns the part of the elapsed time that counts
 * towards the peers' heartbeat timeouts (D3).
 */
uint64_t offload_advance_time(struct core *c, const struct core_event *event, uint64_t elapsed_us);
/* Whether `node` must be probed at every opportunity. */
bool offload_must_probe(const struct core *c, unsigned int node);
void offload_on_probe_reply(struct core *c, const struct core_event *event, uint64_t silence_us);
uint64_t offload_token_age_us(const struct core *c, unsigned int node, ha_time now);
void offload_begin_or_end(struct core *c);
void offload_end(struct core *c);
ha_time offload_next_deadline(const struct core *c);

/* ---- agent/core/membership/bpf_probe.c: BPF probes and delegated grants ---- */
void responder_advance_time(struct core *c, uint64_t add_us);
void responder_on_probe_reply(struct core *c, const struct core_event *event);
void responder_expire_links(struct core *c, uint8_t node);
/* Whether the newest answered probe was delayed by a queue on every link (D9). */
bool responder_path_is_congested(const struct core *c, unsigned int node);
/* Whether the daemon of `node` is not running, but the node does not count as failed yet (K11). */
bool responder_peer_is_unresponsive(const struct core *c, unsigned int node);
/*
 * Returns how much longer the daemon of `node` may stay unresponsive before the node counts as
 * failed, if nothing more arrives from it.
 */
uint64_t responder_stall_left_us(const struct core *c, unsigned int node);
/*
 * Returns the heartbeat age at which an unresponsive node counts as failed, under the current
 * timeout multiplier.
 */
uint64_t responder_stall_timeout_us(const struct core *c);
uint64_t responder_stall_age_us(const struct core *c, unsigned int node);
/* Updates the leases that our BPF responder may grant on the daemon's behalf. */
void delegation_update(struct core *c);
void delegation_on_revoked(struct core *c, const struct core_event *event);

/* ---- agent/core/membership/failure_detector.c: the failure detector ---- */
void detector_advance_time(struct core *c, uint64_t elapsed_us);
void detector_evaluate_peers(struct core *c);
ha_time detector_next_deadline(const struct core *c);
/* Quarantine of flapping nodes (D5). */
void quarantine_count_departures(struct core *c, node_mask departed);
void quarantine_end_for_members(struct core *c, node_mask members);
void quarantine_release_node(struct core *c, uint8_t node);
node_mask quarantine_local_set(const struct core *c);
node_mask quarantine_cluster_set(const struct core *c);

/* ---- agent/core/membership/node_mode.c: starting and stopping this node's cluster service ---- */
void node_mode_advance(struct core *c);
void node_mode_start_incarnation(struct core *c);
/*
 * Cancels this node's graceful leave because a later request wants the node online. Has no effect
 * if the node has already reported STOPPED (G17).
 */
void node_mode_cancel_leave(struct core *c);
ha_time node_mode_next_deadline(const struct core *c);

/* ---- agent/core/membership/state_loss.c: loss of the state directory ---- */
/*
 * Detects that this node has lost its state: checks whether an authenticated heartbeat refers to an
 * incarnation of this node of which there is no local record (P6).
 */
void state_loss_check_heartbeat(struct core *c, const struct heartbeat_header *h);
/* Whether state_loss_check_heartbeat() would find a loss. Changes nothing. */
bool state_loss_is_reported(struct core *c, const struct heartbeat_header *h);
/* Whether this node has no records, or already knows that it has lost state. */
bool state_loss_would_cost_nothing(const struct core *c);
/*
 * Makes the same check with the incarnation of this node that a witness's snapshot names (WT12).
 * `lease_us` is the longest lease of the snapshot's writer.
 */
void state_loss_on_sealed_incarnation(struct core *c, const struct known_incarnation *own,
				      uint64_t lease_us);
/* Whether the heartbeat comes from a node that has lost its state and does not know it yet. */
bool state_loss_peer_is_unaware(struct core *c, uint8_t node, const struct heartbeat_header *h);
/*
 * Begins an incarnation above all that this node may have forgotten, unless it has been in a view
 * since its start. `elapsed_s` is the calendar time in seconds from a fixed date, or 0 if unknown.
 */
void state_loss_skip_unknown_incarnations(struct core *c, uint64_t elapsed_s);
void state_loss_on_view_accepted(struct core *c, node_mask members);
void state_loss_update_recovery(struct core *c);
/* Remembers the timestamp of a heartbeat that this node sends. Call this for every heartbeat. */
void state_loss_record_sent_stamp(struct core *c, ha_time stamp);
/*
 * Handles the discovery that this node's slot on the quorum disk was written by an incarnation that
 * the node does not remember.
 */
void state_loss_on_unknown_slot(struct core *c, const struct qdisk_heartbeat *slot);
/*
 * Returns the time until which a node without saved state waits for its first read of the quorum
 * disk before it proposes a view (B9). Returns HA_TIME_ZERO if the node is not waiting.
 */
ha_time state_loss_qdisk_wait_until(const struct core *c);
/*
 * Returns the nodes that report a loss of state, considering only this node and its reachable peers
 * (P7).
 */
node_mask state_loss_affected_nodes(const struct core *c);
/*
 * Returns whether this node's records are up to date: they are on its disk, and every member of the
 * view reports the same records.
 */
bool state_loss_has_caught_up(const struct core *c);
/*
 * Whether `members` may form a view despite any state loss. A view is allowed if every request that
 * the cluster has accepted is known to at least one member.
 */
bool state_loss_allows_view(const struct core *c, node_mask members);

/* ---- agent/core/membership/view.c: the membership protocol ---- */
void view_run_membership_protocol(struct core *c);
/*
 * Whether all nodes of the proposed view propose that same view, and each of them has seen the
 * proposals of the others (V2).
 */
bool view_is_agreed_by_all(const struct core *c);
ha_time view_next_deadline(const struct core *c);

/* ---- agent/core/membership/heartbeat.c: the contents of heartbeats ---- */
void heartbeat_receive(struct core *c, const struct heartbeat *v, uint8_t link);
/* Points `v` at the desired records, and at the observed records of `node`. */
void heartbeat_attach_records(const struct core *c, uint8_t node, struct heartbeat *v);

/* ---- agent/core/membership/heartbeat_tx.c: when heartbeats are sent ---- */
void heartbeat_send_if_due(struct core *c);
ha_time heartbeat_next_deadline(const struct core *c);

#endif
