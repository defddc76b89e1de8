/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_CALLS_H
#define HF_CORE_CALLS_H

/* The calls between the core's files, from the bottom to the top: each file calls only those above
 * it on this page. Included by core/internal.h, which has the types. */
#include "core/internal.h"

/* ---- say.c: acting and saying, and what is left to be done (enum todo, as bits) ---- */
void todo(struct core *c, unsigned int what);
void todo_done(struct core *c, unsigned int what);
bool todo_is(const struct core *c, enum todo what);
struct core_action *core_act(struct core *c, enum core_action_type type);
/* An event with these arguments, as the catalogue has them. The caller may fill in more. */
#define core_say(c, id, node, ...) core_say_with(c, id, node, (const uint64_t[4]){__VA_ARGS__})
#define group_say(c, id, group, node, ...) \
	group_say_with(c, id, group, node, (const uint64_t[4]){__VA_ARGS__})
/* The monitor is the first argument. */
#define monitor_say(c, id, ...) core_say(c, id, (c)->self, __VA_ARGS__)
struct event *core_say_with(struct core *c, enum event_id id, uint8_t node, const uint64_t arg[4]);
struct event *group_say_with(struct core *c, enum event_id id, uint16_t group, uint8_t node,
			     const uint64_t arg[4]);
void core_say_text(struct event *e, const char *text); /* what there is room for; NULL: none */
struct event *resource_say(struct core *c, enum event_id id, uint16_t index);
uint32_t operation_next(struct core *c);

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

/* ---- clique.c: the best one of `base`, which is one, and of some `candidates` (rule V1) ---- */
node_mask clique_best(const struct core *c, const struct clique_input *in, node_mask base,
		      node_mask candidates);
/* All of them hear each other. */
bool clique_is(const struct clique_input *in, node_mask set);

/* ---- known.c: questions about any node, this one included ---- */
/* What we tell of our configuration, and whose head this is. */
void core_identify(struct core *c);
/* The newest vector of `node` has accepted exactly the view that is installed here. */
bool core_settled(const struct core *c, unsigned int node);
/* Rule C3: rows of this peer mean what ours mean. */
bool core_same_objects(const struct core *c, unsigned int node);
bool core_suspended(const struct core *c);
/* Rule K11: what is taken away now would wait for that member to say that it has stopped. */
bool core_any_stalled(const struct core *c);
/* This node is the coordinator, and may write rows now (N2, N3). */
bool core_decides(const struct core *c);
bool place_failed(const struct core *c, uint16_t group, unsigned int node);
node_mask place_failed_on(const struct core *c, uint16_t group); /* members where it failed */
/* A start has failed there for good, and what was started stays as it is (rule G14). */
bool place_gave_up(const struct core *c, uint16_t group, unsigned int node);
/* `node` leaves in good order, by its own word or by its row (rules S3, O2). */
bool place_leaves(const struct core *c, unsigned int node);
bool place_has_permit(const struct core *c, unsigned int node);
bool monitor_critical_error(const struct core *c, unsigned int node);
bool monitor_any_error(const struct core *c, unsigned int node);
bool mode_holds_nothing(const struct core *c); /* every group here is OFFLINE */
bool mode_is_empty(const struct core *c);      /* so is every resource, and there is no lease */
/* `node` has a new head; a restart, ours too, changes whom all others hear. */
void view_heard(struct core *c, uint8_t node, bool restarted);
/* The members of the newest installed view that anybody tells. */
node_mask view_newest_members(const struct core *c);
uint64_t waive_newest_known(const struct core *c, unsigned int n);
uint64_t lease_clear_us(const struct core *c, uint64_t lease_us);
/* Newest epoch accepted here without `node`: no older lease of that node is prolonged (L8). */
uint64_t lease_excluded(const struct core *c, unsigned int node);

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

/* ---- rows.c ---- */
int version_compare(const struct version *a, const struct version *b); /* -1, 0, 1 */
/* No view may be proposed with this epoch any more. */
void epoch_heard(struct core *c, uint64_t epoch);
void intent_changed(struct core *c);
struct version intent_next_version(struct core *c);
uint64_t rows_newest(const struct core *c); /* the epoch of the newest one */
uint64_t intent_digest(const struct core *c);
/* Of the rows that this peer, or we, tell of its groups, resources and monitors. */
uint64_t actual_digest(const struct core *c, const struct peer *p);
bool peer_actual_complete(struct core *c, unsigned int node);
/* Whether all rows that are known here are on the disk of every member (rule N4). */
enum durability { DURABLE_NOT_YET, DURABLE_EVERYWHERE, DURABLE_FAILED };
enum durability rows_durability(const struct core *c);
/* The rows are on enough disks for every later view to know them (docs/volumes.md, U4a). */
bool rows_are_kept(const struct core *c);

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

/* ---- copies.c: which copies of volumes have the data ---- */
bool copy_is_whole(uint8_t copy); /* by its own metadata: neither old nor half written */
/* The copy on `node` is whole, or a command says that it may be used as it is (U12). */
bool copies_usable(const struct core *c, unsigned int volume, unsigned int node);
/* `node` has all data of all volumes of the group (U5); at least one of `nodes` has. */
bool copies_complete(const struct core *c, uint16_t group, unsigned int node);
bool copies_complete_in(const struct core *c, uint16_t group, node_mask nodes);
/* Some of `nodes` have data of the group's volumes, and none of those has all. */
bool copies_old_in(const struct core *c, uint16_t group, node_mask nodes);
/* A volume of the group is neither complete on `node` nor promoted there already. */
bool copies_lost(const struct core *c, uint16_t group, unsigned int node);
/* `node` has yet to report a copy that the group needs, or that copy is being created. */
bool copies_unknown(const struct core *c, uint16_t group, unsigned int node);
/* Rule Y5: another site may have a volume of the group in use. Here only its volumes run then. */
bool copies_away(const struct core *c, uint16_t group);
/* A volume of the group is paired with one of another site. */
bool copies_paired(const struct core *c, uint16_t group);
/* This resource promotes a volume. */
bool copies_is_volume(const struct core *c, uint16_t resource);
/* A member uses the volume, or may for all that is known. */
bool copies_in_use(const struct core *c, unsigned int volume);
/* An event about the volume arg[0] becomes that about a database, if it is one. Returns it. */
struct event *copies_say(const struct core *c, struct event *e);
/* This node may have lost rows of volumes: it doubts them all until it has learned them (U11). */
void copies_forget(struct core *c);
/* In each step: ends the doubt about rows that it has learned since. */
void copies_recall(struct core *c);
uint8_t copies_doubt(const struct core *c, unsigned int volume); /* enum volume_doubt */
bool copies_are_known(const struct core *c); /* all rows are of the installed view */
/* A newer row of the volume may exist than any member knows (U11). */
bool copies_in_doubt(const struct core *c, unsigned int volume);
/* By the row here, no node was ever given the volume, and no command has chosen a copy. */
bool copies_unused(const struct core *c, unsigned int volume);
/* As coordinator: brings the rows of volumes into this view, and up to date. True: one changed. */
bool copies_take(struct core *c);
/* `node` becomes the owner of the group, and so of its volumes, but for those in doubt. */
void copies_given(struct core *c, uint16_t group, uint8_t node);
uint8_t copies_promote(struct core *c, const struct request *r);
/* The row is the result of this very command, which is not to be carried out twice (N4). */
bool copies_written(const struct core *c, const struct request *r);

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

/* ---- right.c: what only the active one of two sites may run ---- */
bool site_is_active(uint8_t role);
/* No other site can be active before that; ZERO: this one is not. */
ha_time site_until(const struct core *c);
bool site_holds(const struct core *c); /* site_until() is still ahead */
void site_take_right(struct core *c, ha_time until, uint32_t term);
uint64_t site_wait_us(const struct core *c); /* for others, when it is not renewed any more */
/* What runs of the group may go on; it may start; it may be given to a node. One whose volumes are
 * copied between the sites runs at the passive one, too, but nothing of it but volumes. */
bool site_may_run(const struct core *c, uint16_t group);
bool site_may_start(const struct core *c, uint16_t group);
bool site_lets_place(const struct core *c, uint16_t group);
bool site_lets_serve(const struct core *c, uint16_t group);
/* After a look at all groups. `proven`: nobody outside holds anything, and all members know all. */
void site_look(struct core *c, bool proven);
/* What vectors tell of the right to be active (`site_left`): ours, and a peer's. */
uint16_t site_told(const struct core *c, ha_time now);
void site_right_heard(struct core *c, const struct vector_head *h);
/* The record in etcd is read again and again; and makes sense. */
bool site_reads(const struct core *c, ha_time now);
bool site_knows(const struct core *c, ha_time now);

/* ---- core/pledge.h, then site.c: which of two sites is active ---- */
void site_event(struct core *c, const struct core_event *event);
/* The cluster row is another one. */
void site_changed(struct core *c, const struct cluster_intent *former);
void site_resume(struct core *c);
void site_reconfigured(struct core *c, const struct core_config *former);
void site_step(struct core *c);
ha_time site_deadline(const struct core *c);
uint64_t site_order(const struct core *c);
/* Orders are decided by what stands in etcd now. False: that is being asked. */
bool site_may_decide(struct core *c);
uint8_t site_promote(struct core *c, const struct request *r);
uint8_t site_demote(struct core *c, const struct request *r);

/* ---- restore.c: rows of a former run ---- */
void restore_intents(struct core *c, const struct durable_state *durable);
void restore_defaults(struct core *c);
/* Takes in what is newer of what another node has on the quorum disk (rule B12). */
void restore_merge(struct core *c, const struct durable_state *durable);
/* By name; UINT16_MAX: none. */
uint16_t restore_find_group(const struct core_config *cfg, const char name[NAME_SIZE]);
uint16_t restore_find_monitor(const struct core_config *cfg, const char name[NAME_SIZE]);
uint16_t restore_find_volume(const struct core_config *cfg, const char name[NAME_SIZE],
			     uint32_t id);
/* Rule P5: the row of a volume that leaves the configuration, and may come back. */
void restore_put_away(struct core *c, const struct volume_row *row);
void restore_take_out(struct core *c, uint16_t volume);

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

/* ---- able.c: which nodes could take a group ---- */
/*
 * Exclusion rules (G11): the two groups never share a node; another group on `node` forbids this
 * one there; or only makes `node` a worse choice.
 */
bool exclude_parts(const struct core *c, uint16_t group, uint16_t other);
bool exclude_forbids(const struct core *c, uint16_t group, unsigned int node);
bool exclude_avoids(const struct core *c, uint16_t group, unsigned int node);
bool place_listed(const struct core *c, uint16_t group, unsigned int node); /* in its list */
bool place_candidate(const struct core *c, uint16_t group, unsigned int node);
/* One of `nodes` could take the group and has no obstacle. */
bool place_possible(const struct core *c, uint16_t group, node_mask nodes);
/* The group could not run on `node`, or no client would reach it there (rule G16). */
bool place_barred(const struct core *c, uint16_t group, unsigned int node);
/* In a view of half of the votes each member needs the hold for a lease (rule B10). */
bool place_misses_hold(const struct core *c, unsigned int node);
/* A member has this incarnation of `node` on record as off. Its groups would be taken over without
 * fencing at its next silence, so it must not get any (X22). */
bool place_recorded_off(const struct core *c, unsigned int node);
/* A monitor keeps the group from `node`: a critical one, or a gate (rule M8). */
bool place_unfit(const struct core *c, uint16_t group, unsigned int node);
node_mask place_in_use(const struct core *c, uint16_t group); /* where others use it (G30) */
/* Nodes that `block` (EXCLUDED, UNFIT, UNCHECKED, MISSING, DATA) keeps from being candidates. */
node_mask place_left_out(const struct core *c, uint16_t group, enum group_block block);
/* An absent node that may run the group (Q6), or on which it did not stop (Q4); NODE_NONE. */
uint8_t place_may_run_on(const struct core *c, uint16_t group, node_mask unproven);
bool place_waits_for_stalled(const struct core *c, uint16_t group);
/* One more failover of the group would be one too many (rule G10). */
bool place_worn_out(const struct core *c, uint16_t group);

/* ---- team.c: groups that share their node (rule G21) ---- */
void team_find(struct core *c);
bool team_has(const struct core *c, uint16_t group, uint16_t other);
/* The group has a node, and is to go to another one as soon as those who follow it have stopped. */
bool team_is_sent(const struct group_intent *row);
/* The group is to stay where it is, and so are all whom it follows. */
bool team_stays(const struct core *c, uint16_t group);
/* A group that follows this one and stops before it; UINT16_MAX. */
uint16_t team_stops_first(const struct core *c, uint16_t group);
/* All others of its team that are to run could run there. */
bool team_fits(const struct core *c, uint16_t group, unsigned int node);
/* One of its team is to stay on another node. */
bool team_is_elsewhere(const struct core *c, uint16_t group, unsigned int node);

/* ---- wait.c (rule G13): for others to start ---- */
enum group_block wait_block(const struct core *c, uint16_t group, uint16_t *ret_for);
node_mask wait_nodes(const struct core *c, uint16_t group); /* where its wait lets it go */
void wait_start(struct core *c, uint16_t group, uint16_t other);
void wait_clear(struct core *c, uint16_t group);
/* Waits for others to stop. True: the owner keeps the group for now. */
bool wait_stop(struct core *c, uint16_t group);
uint16_t wait_stop_for(const struct core *c, uint16_t group); /* whom; UINT16_MAX */
void wait_stop_clear(struct core *c, uint16_t group);

/* On `node` the group is apart from those it follows, and elsewhere it could join them (G21). */
bool wait_drawn_from(const struct core *c, uint16_t group, uint8_t node);
/* No node that hosts is to stay. */
bool wait_all_leave(const struct core *c);
/* The group is not where those are whom it follows, and is to go there, or to stop (rule G21). */
bool wait_parted(const struct core *c, uint16_t group);

/* ---- pause.c: groups that have stopped for another configuration (rule C7) ---- */
bool pause_may_begin(const struct core *c); /* every member has the same one ready */
bool pause_lasts(const struct core *c, uint16_t group);

/* ---- choose.c: the best node for a group ---- */
uint8_t place_choose(const struct core *c, uint16_t group);
/* A node before the owner in the list that could take it as it is; NODE_NONE (rule G9). */
uint8_t place_better(const struct core *c, uint16_t group);
/* The best of `nodes` where it, and all that it must be with, could run well; NODE_NONE. */
uint8_t place_other(const struct core *c, uint16_t group, node_mask nodes);
uint8_t place_preferred(const struct core *c, uint16_t group, uint8_t than); /* by M9 */
/* Why a group that is wanted and has no owner cannot be placed; *ret_for: a group it waits for. */
enum group_block place_block(const struct core *c, uint16_t group, uint16_t *ret_for);

/* ---- retry.c: what time does to failures ---- */
/* `active`: where it runs. True: its row has changed. */
bool retry_step(struct core *c, uint16_t group, node_mask active);

/* ---- ask.c: who answers for floating IPs ---- */
/* The group may start here as far as the arbiter's rules go; true unless alone (A5, A6). */
bool ask_is_free(const struct core *c, uint16_t group);
void ask_arbiter_answered(struct core *c, const struct core_event *event);
void ask_answered(struct core *c, const struct core_event *event);
void ask_end_round(struct core *c); /* before groups are placed */
void ask_step(struct core *c);	    /* at the end of a step */

/* ---- found.c: what runs here although no agent has started it (rule G22) ---- */
void found_note(struct core *c, const struct core_event *event);
/* Of the group, as this node tells it: enum found_state. */
uint8_t found_of(const struct core *c, uint16_t group);
bool found_in_use(const struct core *c, uint16_t group); /* here, by others (rule G30) */
/* This resource was found, and is to be stopped. */
bool found_astray(const struct core *c, uint16_t index);
/* A resource of the group is astray, or still looked for: the group does not start here yet. */
bool found_in_the_way(const struct core *c, uint16_t group);

/* ---- final.c: takes a final action, with its event. `alone`: also if no other node is healthy;
 * else false (F2). Of those that end no service there is only the event: see group_final(). */
bool final_take(struct core *c, enum final_action action, bool alone,
		const struct final_origin *origin);
/* Does `action` to this machine, at once. The driver says what became of it. */
void final_give_power(struct core *c, enum final_action action, const struct final_origin *origin);
/* Rule W5, before a lease ends: on_quorum_loss, if it was valid and this node does not leave. */
void final_quorum_lost(struct core *c);

/* ---- volume.c: this node's copies of volumes ---- */
void volume_heard(struct core *c, const struct core_event *event);
void volume_step(struct core *c);
/* True if this resource promotes none, or can now; else that is prepared (rule U6). */
bool volume_may_start(struct core *c, uint16_t index);
/* Fills in how the resource's volume is to be promoted: alone, by force. */
void volume_order(const struct core *c, uint16_t index, struct core_action *start);

/* ---- group.c: this node's groups and their resources ---- */
void group_init(struct core *c, const bool *leftovers);
void group_step(struct core *c);
void resource_done(struct core *c, const struct core_event *event);
void resource_lost(struct core *c, const struct core_event *event);
void resource_expire(struct core *c);
/* The group failed here: all of it is stopped, and the coordinator places it elsewhere (G6).
 * `resource`: which one; UINT16_MAX. `cause`: FAILURE or MONITOR. */
void group_fail(struct core *c, uint16_t group, uint16_t resource, enum intent_cause cause);
/* final_take(), also of the actions that stop a group or a resource. */
bool group_final(struct core *c, enum final_action action, bool alone,
		 const struct final_origin *origin);
/* Restarted in place (rule M2): `resource` and what depends on it; UINT16_MAX: all of the group. */
void group_restart(struct core *c, uint16_t group, uint16_t resource);
/* A resource of the group is being started or stopped. */
bool group_busy(const struct core *c, uint16_t group);
/* Rule G16, of this node. */
void group_obstacle(struct core *c, const struct core_event *event);

/* ---- storage.c: an owner without a path to its disk (rules E21 to E23) ---- */
void storage_report(struct core *c, const struct core_event *event);
void storage_step(struct core *c);

/* ---- recover.c: what follows a monitor's error ---- */
void recover_step(struct core *c);
/* The monitor does not check for a while, since its target is being recovered (rules M1, M3). */
bool recover_pauses(const struct core *c, uint16_t monitor);
void recover_script_done(struct core *c, const struct core_event *event);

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

/* ---- view.c ---- */
void view_step(struct core *c);
/* All of the wanted view want exactly it, and know that of each other (rule V2). */
bool view_agreed(const struct core *c);
ha_time view_deadline(const struct core *c);

/* ---- execute.c: this node as executor of orders to fence ---- */
void execute_order(struct core *c, uint8_t target, enum fence_told told);
void execute_done(struct core *c, const struct core_event *event);
ha_time execute_deadline(const struct core *c);
void fence_say_ordered(struct core *c, uint8_t target, uint8_t by, enum fence_why why);

/* ---- rouse.c: `nodes` go on, and have switched on whom they cannot do without (X15) ---- */
void rouse_step(struct core *c, node_mask nodes);

/* ---- fence.c: who is to be fenced, and by whom ---- */
void fence_step(struct core *c);
/* A group that starts anew would wait for a proof that no device can give, as far as is known. */
bool fence_is_stuck(const struct core *c);
/* Rule X16: whether this node trusts a level (from 0) of the devices of `target`. */
bool fence_is_verified(const struct core *c, unsigned int target, unsigned int level);
/* For a new daemon or configuration, whose levels may mean other devices. */
void fence_reset_verification(struct core *c);
/* `levels`: bit by level, those of `target` that are not verified from now on. */
void execute_set_unverified(struct core *c, uint8_t target, uint8_t levels);
void fence_checked(struct core *c, const struct core_event *event);
/* From when on `n`, which no installed view has, may be fenced though it is heard (rule X3a). */
ha_time fence_patience(const struct core *c, unsigned int n);
void fence_heard(struct core *c, uint8_t node, const struct vector *v);

/* ---- monitor.c ---- */
void monitor_step(struct core *c);
void monitor_verdict(struct core *c, const struct core_event *event);
uint8_t monitor_request(struct core *c, const struct request *r);
bool monitor_written(const struct core *c, const struct request *r);
bool monitor_merge(struct core *c, const struct vector *v);
void monitor_reaffirm(struct core *c);

/* ---- operate.c: the cluster row, and commands about nodes and the whole cluster ---- */
void operate_merge(struct core *c, uint8_t node, const struct vector_head *h);
void operate_reaffirm(struct core *c);
uint8_t operate_node_come(struct core *c, const struct request *r);
uint8_t operate_node_leave(struct core *c, const struct request *r);
uint8_t operate_cluster_come(struct core *c, const struct request *r);
uint8_t operate_cluster_leave(struct core *c, const struct request *r);
uint8_t operate_set_mode(struct core *c, const struct request *r);
uint8_t operate_set_ratio(struct core *c, const struct request *r);
uint8_t operate_reset_ratio(struct core *c, const struct request *r);
uint8_t operate_set_config(struct core *c, const struct request *r);
bool operate_written(const struct core *c, const struct request *r);
void operate_config_ready(struct core *c, const struct core_event *event);
void operate_config_step(struct core *c);

/* ---- request.c: admin commands ---- */
void request_enter(struct core *c, const struct core_event *event);
void request_tell(const struct core *c, struct vector_head *h); /* in a heartbeat */
void request_step(struct core *c);
ha_time request_deadline(const struct core *c);
/* The group and those of its team that have a node are sent to `target`. True if any is. */
bool command_set_target(struct core *c, uint16_t group, uint8_t target, uint8_t cause);

/* ---- move.c: moves without a command, if nothing would hold them up ---- */
bool move_where_reached(struct core *c, uint16_t group); /* G16, M9: to a better node */
bool move_back(struct core *c, uint16_t group);		 /* G9 */
bool move_together(struct core *c, uint16_t group);	 /* G21: with those whom it follows */

/* ---- place.c: as coordinator, which node runs which group ---- */
void place_step(struct core *c);

/* ---- persist.c: what goes to disk ---- */
void persist_step(struct core *c);
void persist_done(struct core *c, uint64_t generation, int result);

/* ---- vector.c: what heartbeats carry ---- */
void vector_heard(struct core *c, const struct vector *v, uint8_t link);

/* ---- send.c: when they are sent ---- */
void send_step(struct core *c);
ha_time send_deadline(const struct core *c);

/* ---- core.c ---- */
_must_check_ int core_config_validate(const struct core_config *cfg);

#endif
