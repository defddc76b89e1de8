/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_WORLD_H
#define HF_SIM_WORLD_H

/*
 * The state of one simulated cluster. True time is in microseconds from 0 and is known only to the
 * simulator; each node sees only its own clock. All events are kept in one heap, except the nodes'
 * ticks, which come from core_next_deadline().
 *
 * Times are true times unless their name or comment says "local". A function that detects a
 * violation reports it through world_report_violation().
 */

#include "include/core.h"
#include "include/hb.h"
#include "include/clone.h"
#include "tests/sim/fence.h"
#include "tests/sim/bpf.h"
#include "tests/sim/qdisk.h"
#include "tests/sim/schedule.h"
#include "tests/sim/sites.h"
#include "tests/sim/arbiter.h"
#include "tests/sim/volume.h"
#include "tests/sim/witness.h"

#include <stdarg.h>
#include <stdio.h>

#define NEVER UINT64_MAX
/* The maximum number of events, not counting datagrams, that can be queued for a stalled daemon. */
#define DEFERRED_MAX	 640
#define SIM_COMMANDS_MAX 512
#define RECORDINGS_MAX	 24 /* datagrams recorded per sender, for replay attacks */

struct world;

/* ---- datagrams ---- */

/* A decoded heartbeat datagram. It is reference-counted and shared by all receivers. */
struct sim_datagram {
	uint32_t references;
	uint8_t from;
	bool for_witness; /* A data node has signed it with a witness key (WT2). */
	struct heartbeat heartbeat;
};
/* Drops a reference. Accepts NULL, and always returns NULL. */
struct sim_datagram *datagram_unref(struct sim_datagram *datagram);

/* ---- the event queue ---- */

enum sim_event_type {
	SIM_EVENT_DELIVER,
	SIM_EVENT_PROBE,   /* a BPF probe or its reply */
	SIM_EVENT_OP_DONE, /* a = operation, b = run ID */
	SIM_EVENT_DISK_DONE,
	SIM_EVENT_RESERVATION, /* a = resource, b = send time of the reading */
	SIM_EVENT_FAULT_BEGIN, /* a = fault */
	SIM_EVENT_FAULT_END,
	SIM_EVENT_FLAP,
	SIM_EVENT_BOOT,
	SIM_EVENT_RETRY,  /* a = index of the command */
	SIM_EVENT_FENCED, /* a = victim, b = incarnation */
	SIM_EVENT_WATCHDOG,
	SIM_EVENT_MONITOR,    /* a = monitor, b = cycle ID */
	SIM_EVENT_SCRIPT,     /* a = operation, b = run ID */
	SIM_EVENT_DEVICE,     /* a = index of the fence operation, b = its serial, link = device */
	SIM_EVENT_FENCE_DONE, /* a = index of the fence operation, b = its serial */
	SIM_EVENT_FENCE_CHECK,
	SIM_EVENT_ARBITER,   /* link = enum ping_stage; a reply has a = operation, b = send time */
	SIM_EVENT_ARP_PROBE, /* a = group, b = operation */
	SIM_EVENT_QDISK,     /* a step of a quorum disk cycle; b = the cycle's serial */
	/* a = volume, b = number of the replica directive or connection, link = kind of event */
	SIM_EVENT_REPLICA,
	SIM_EVENT_SITE, /* see tests/sim/sites.c */
	/* the BPF wakeup timer for probes from node `from`, armed at local time b */
	SIM_EVENT_WAKEUP,
	SIM_EVENT_BY_HAND,	  /* a = resource */
	SIM_EVENT_RESOURCE_PROBE, /* a = resource, b = run ID */
	SIM_EVENT_SNAPSHOT,	  /* a = enum snapshot_message */
	SIM_EVENT_HOSTILE,	  /* the timer of a hostile witness */
	SIM_EVENT_CHECK,	  /* periodic check of the whole cluster */
};

struct sim_event {
	uint64_t at, seq;
	uint64_t b;
	union {
		struct sim_datagram *datagram; /* SIM_EVENT_DELIVER */
		struct kernel_probe *probe;    /* SIM_EVENT_PROBE */
		struct sim_snapshot *snapshot; /* SIM_EVENT_SNAPSHOT */
	};
	uint32_t a;
	uint8_t type; /* enum sim_event_type */
	uint8_t node, from, link;
};

struct event_heap {
	struct sim_event *entry;
	size_t n, capacity;
	uint64_t next_seq;
};

/* ---- a node ---- */

struct sim_resource {
	/*
	 * True from the start request until a stop succeeds. The resource may serve clients during
	 * that time.
	 */
	bool running;
	bool online;	/* the last start succeeded */
	bool unmanaged; /* the resource runs, but no daemon has started it */
	bool pending;	/* an operation is in progress */
	bool starting;	/* the pending operation is a start */
	bool hangs;	/* the pending operation ends only when killed */
	bool killed;
	bool stop_failed;
	bool superseded; /* Another node has started the group since this instance began (L31). */
	/*
	 * The resource may keep running after the lease ends without violating I1. See README.md.
	 */
	bool excused;
	bool standalone, force; /* how a volume is to be promoted */
	uint8_t result;		/* planned result of the operation */
	uint32_t operation;
	uint64_t began_us, ended_us; /* start and end of the last operation, in local time */
	/* For reservation.c. `*_in_view`: no view was installed after the reading was sent. */
	bool holds_reservation, reading_is_good, reading_in_view, confirmed_in_view;
	uint64_t reading_sent_us, confirmed_us; /* of the last and the last good reading; 0: none */
};

/*
 * This flag marks the operation numbers of clone instances. The structure below is the state of one
 * instance (tests/sim/clone.c).
 */
#define CLONE_OPERATION_FLAG 0x40000000u
struct sim_instance {
	struct clone_instance instance;
	uint8_t marker; /* the instance's marker, as the daemon has written it to disk */
	bool running;	/* some part of the instance is running */
	bool urgent, fails;
	bool ended;	  /* the step has ended, but the daemon has not seen that yet */
	uint32_t step_id; /* ID of the current step; 0: none */
	bool reported, reported_up, reported_down;
};

/* Datagrams from one peer that wait in the sockets of a stalled daemon. */
struct inbox {
	uint16_t count[LINKS_MAX];
	struct sim_datagram *newest; /* the datagram that hb_udp_receive() would return */
	uint8_t link;
};

struct deferred_event {
	struct core_event event;
};

/* The plan for FAULT_FREEZE_IN_STEP: the daemon freezes before an action of a step. */
struct step_interruption {
	bool armed;
	bool mid_action;       /* freeze after the first part of a two-part action */
	bool from_delegate;    /* skip_actions counts only from the next CORE_ACTION_DELEGATE */
	bool key_actions_only; /* skip_actions counts only lease, delegation and send actions */
	bool kill;	       /* kill the daemon instead of freezing it */
	uint32_t skip_actions; /* actions to execute before the interruption */
};

struct interrupted_step;

struct node {
	uint8_t id;
	bool up;     /* has power */
	bool frozen; /* the daemon is not scheduled */
	bool paused; /* the virtual machine is not scheduled */
	bool leave_requested;
	bool unpowered;		 /* off because of a power failure, not fencing or a shutdown */
	struct core *core;	 /* NULL: no daemon runs */
	struct core *saved_core; /* state of a killed daemon, for a hot restart; or NULL */
	uint64_t killed_local;
	uint64_t run_id; /* incremented at each daemon start */
	uint64_t booted_at;
	struct view view; /* the installed view after the node's last step */
	struct core_config config;
	struct rng rng;
	/* The node's clock. */
	uint64_t base_true, base_local, paused_at_local;
	uint64_t rate; /* microseconds on the local clock per second of true time */
	/* State of the daemon. */
	uint64_t next_tick_at;
	uint64_t last_step_at;
	uint32_t steps_at_once;
	uint32_t sends_in_interval;
	uint64_t send_interval_at;
	struct step_interruption interruption;
	struct interrupted_step *interrupted; /* the remaining actions of an interrupted step */
	/* The actions of the interrupted step are being executed. */
	bool resuming_step;
	/* lease filter of a node without the BPF datapath */
	ha_time lease_until;
	uint64_t addresses_until_local; /* when the kernel removes unfiltered addresses */
	uint64_t lease_end_local;	/* when the lease ends or ended */
	bool watchdog_armed;
	/*
	 * The local time at which the last pause ended. Rule L6 briefly exempts a node after a
	 * pause.
	 */
	uint64_t woke_local;
	/*
	 * The node has resumed from a pause and has not yet learned of an eviction, so I1 is not
	 * checked for it.
	 */
	bool just_woke;
	uint64_t stalled_local; /* end of the last freeze or pause */
	/* The node's state disk. */
	bool has_state_file, disk_pending;
	struct durable_state disk, disk_next, backup;
	bool has_backup;
	/* The node's resources. */
	struct sim_resource resource[RESOURCES_MAX];
	struct sim_instance instance[RESOURCES_MAX];
	uint32_t instance_steps;
	bool reconcile_queued; /* the daemon is about to reconcile the clone instances */
	/* number of active faults of each kind */
	uint8_t disk_slow, disk_fail, start_slow, stop_slow, start_fail, stop_fail, hang;
	uint32_t disk_slow_us, start_slow_us, stop_slow_us;
	uint64_t resource_fault_local; /* when the last of these faults ended, in local time */
	uint8_t client_link_faults;    /* number of faults that cut the node off from clients */
	/* input that waits while the daemon is stalled */
	struct inbox inbox[NODES_MAX];
	size_t n_deferred;
	/*
	 * The newest datagram that was delivered from each sender. This is the ground truth for L6.
	 */
	uint64_t seen_incarnation[NODES_MAX], seen_sequence[NODES_MAX];
	uint64_t promised_us[NODES_MAX]; /* the timeout in each peer's newest verified heartbeat */
	/* The state of the monitors, indexed by monitor, and of configuration changes. */
	uint32_t monitor_cycle[SIM_MONITORS_MAX];
	uint8_t monitor_broken[SIM_MONITORS_MAX];
	uint32_t monitor_failing;    /* one bit per monitor with a simulated failure */
	bool suspended;		     /* in maintenance mode, according to its newest record */
	uint64_t pending_config;     /* hash of a configuration that the node has prepared */
	bool reload_delayed;	     /* the node has postponed applying pending_config */
	struct hb_tx_state tx_state; /* tracks which records the node has sent */
	struct sim_bpf bpf;
	struct sim_fencer fencer;
	struct sim_witness witness;
	/* This field comes last, because it is large and is not cleared between runs. */
	struct deferred_event deferred[DEFERRED_MAX];
};

/* ---- the network ---- */

struct sim_net {
	/* Used only for probes. Heartbeats use their sender's random number generator. */
	struct rng rng;
	/* number of faults that cut only probes and replies */
	uint8_t cut_probes[NODES_MAX][NODES_MAX][LINKS_MAX];
	/* number of faults that cut everything but probes and replies */
	uint8_t cut_heartbeats[NODES_MAX][NODES_MAX][LINKS_MAX];
	struct probe_record probe[NODES_MAX][RECORDINGS_MAX];
	uint32_t probes_recorded[NODES_MAX];
	/* by sender, receiver and link: number of faults that cut the path */
	uint8_t cut[NODES_MAX][NODES_MAX][LINKS_MAX];
	uint32_t loss_permille, duplicate_permille;
	uint64_t delay_us;
	struct sim_datagram *recording[NODES_MAX][RECORDINGS_MAX];
	uint32_t n_recorded[NODES_MAX];
	uint64_t record_at[NODES_MAX];
};

/* ---- active faults ---- */

struct active_fault {
	struct fault fault; /* the fault, with its roles resolved to node IDs */
	bool in_effect;
	bool disruptive; /* counted by invariant_count_disruption() */
	bool released;	 /* a flapping link is up, or an overloaded daemon runs */
};

/* ---- commands ---- */

struct sim_command {
	uint8_t node, kind, target, retries;
	uint16_t group, object, ratio;
	uint64_t value;
	uint64_t precondition; /* the newest command that the client knew of, or 0 */
	uint64_t issued_at, issued_local, run_id;
	bool awaiting_reply;
	bool replied; /* stays false if the daemon exited first; the command may still execute */
};

#include "tests/sim/invariant.h"

/* ---- statistics, for the summary and for judging the coverage of the schedules ---- */

struct sim_stats {
	uint64_t schedules, steps, datagrams, simulated_us;
	uint64_t views, starts, stops, failovers, urgent_stops, refusals, restarts, commands,
		accepted, resets, conflicts, quarantines, overlaps, probes, probe_replies,
		interrupted_steps, stalls, fence_requests, fenced, fence_cancels, powered_on,
		confirms, even_split_views, fence_races, hot_restarts, disks_replaced, wakeups,
		parked, resumed, voters_reduced, quorums_forced, snapshots_taken, snapshots_fetched,
		invalid_seals;
	/* longest time that two nodes served on one segment (tests/sim/arbiter.c) */
	uint64_t longest_double_us;
	double worst_recovery; /* longest recovery, as a fraction of its time bound */
	uint64_t worst_seed;
};

/* State of the checks for --cuts. */
struct partition_checker {
	node_mask mutual[NODES_MAX]; /* by node: the peers connected in both directions */
	uint64_t connected_since[NODES_MAX][NODES_MAX];
	uint64_t view_changed_at[NODES_MAX]; /* by node */
	uint64_t changed_at;		     /* last change of the reachability */
	node_mask serving;  /* nodes that served at changed_at, if the cluster was stable */
	bool must_continue; /* the nodes in `serving` must keep serving */
};

struct trace_output {
	FILE *file;	/* NULL if the trace is not written to a file */
	bool datagrams; /* also trace every datagram */
	char (*ring)[256];
	size_t ring_capacity, ring_n;
};

struct world {
	const struct schedule *s;
	uint64_t now;
	struct event_heap heap;
	unsigned int n_nodes; /* entries in use in node[] */
	struct node node[NODES_MAX];
	struct sim_net net;
	struct active_fault active[FAULTS_MAX];
	struct sim_command command[SIM_COMMANDS_MAX];
	size_t n_commands;
	struct invariants inv;
	struct sim_fence_state fencing;
	struct partition_checker partitions;
	struct sim_arbiter arbiter;
	struct sim_volumes volumes;
	struct sim_witnesses witnesses;
	struct sim_stats stats;
	struct trace_output trace;
	struct core_actions actions, nested_actions;
	const struct core_actions *decided; /* the actions of the step being checked */
	/* State of the recovery phase, which follows the faults. */
	bool faults_over;
	bool recovered;
	/* The cluster is healthy and no fault disturbs it, so invariant I3 is checked. */
	bool steady;
	bool quarantine_seen;
	bool absent_nodes_returned; /* with schedule.last_node */
	bool was_forced;	    /* An administrator has forced a quorum in this schedule. */
	node_mask ever_left;	    /* nodes that have stopped cleanly at some time */
	uint64_t next_replacement;  /* earliest time for sim_voters_replace_owner() to act again */
	uint64_t retry_us;	    /* longest retry delay of a failed group (G20) */
	node_mask lost;		    /* nodes that have power but will never rejoin */
	uint64_t n_configs;	    /* configurations generated so far */
	node_mask handed_over;	    /* nodes that have released a running resource (C4a) */
	bool spare_added;
	bool node_removed; /* some node has applied a configuration without leaving_node */
	unsigned int n_repairs;
	uint64_t next_repair;
	uint64_t repair_at, done_since, broken_at, ends_at;
	/* views may change until this time, because a node joined or left */
	uint64_t changing_until;
	void (*on_check)(const struct world *w); /* called at each periodic check; or NULL */
	bool violated;
	char violation[512];
	struct sim_sites *sites; /* NULL without --sites */
	uint8_t site;		 /* index of this site */
	/* comes last, because it is large and only partly cleared between runs */
	struct sim_qdisk qdisk;
};

/* ---- tests/sim/world.c ---- */
struct world *world_new(void);
/* Frees the world and its trace ring. Accepts NULL, and always returns NULL. */
struct world *world_free(struct world *w);
/*
 * Runs a schedule from the start; statistics accumulate across runs. Returns false on a violation,
 * which w->violation describes.
 */
bool world_run_schedule(struct world *w, const struct schedule *s);
/*
 * These functions run a schedule one event at a time. `s` must outlive the run.
 * world_next_event_time() returns the time of the next event, or NEVER, and
 * world_process_next_event() processes that event.
 */
void world_start_schedule(struct world *w, const struct schedule *s);
uint64_t world_next_event_time(struct world *w);
void world_process_next_event(struct world *w);
/*
 * Queues an event for true time `at`, or nothing if `at` is NEVER. The queue takes ownership of the
 * event's reference to a datagram or snapshot, or of its probe.
 */
void world_schedule_event(struct world *w, uint64_t at, struct sim_event entry);
bool world_pop_event(struct event_heap *heap, struct sim_event *ret);
/* Records a violation of `invariant`. Only the first violation of a run is kept. */
void world_report_violation(struct world *w, const char *invariant, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Returns whether the node is permanently lost or has been removed from the configuration. */
bool world_is_node_gone(const struct world *w, unsigned int node);
/* Returns the coordinator of the newest installed view, or NODE_NONE. */
uint8_t world_find_coordinator(const struct world *w);
/* Returns a node on which a resource of the group runs, or NODE_NONE. */
uint8_t world_find_group_owner(const struct world *w, unsigned int group);
/* Returns the node's votes in the newest configuration that any node uses. */
uint32_t world_node_votes(const struct world *w, unsigned int node);

/* ---- tests/sim/node.c ---- */
uint64_t node_local_time(const struct node *n, uint64_t true_us);
uint64_t node_true_time(const struct node *n, uint64_t local_us);
void node_boot(struct world *w, struct node *n);
void node_crash(struct world *w, struct node *n, bool daemon_only);
/* Discards the state that is lost when the daemon exits. Does not free n->core. */
void node_on_daemon_exit(struct world *w, struct node *n);
void node_freeze(struct world *w, struct node *n, bool pause);
void node_resume(struct world *w, struct node *n);
/* ---- tests/sim/wakeup.c ---- */
/* Reports a violation if the step that the node has just taken has left a decision open (T4). */
void wakeup_check(struct world *w, const struct node *n);
/* ---- tests/sim/step.c ---- */
void node_tick(struct world *w, struct node *n);
void node_set_timer(struct world *w, struct node *n);
void node_step(struct world *w, struct node *n, const struct core_event *event);
void step_resume_interrupted(struct world *w, struct node *n);
void step_discard_interrupted(struct node *n);
/* Runs one step, or queues a copy of the event if the daemon is stalled. */
void node_post_event(struct world *w, struct node *n, const struct core_event *event);
void node_deliver_datagram(struct world *w, struct node *n, struct sim_datagram *datagram,
			   uint8_t link);
/* Frees the node's memory, without any simulated effect. */
void node_free_memory(struct node *n);
void node_complete_state_write(struct world *w, struct node *n, uint64_t run_id);
bool node_is_stalled(const struct node *n);

/* ---- tests/sim/state_loss.c ---- */
void sim_replace_node_disk(struct world *w, struct node *n, const struct fault *f);
void sim_back_up_node_disk(struct node *n);

/* ---- tests/sim/hot_restart.c ---- */
void sim_kill_daemon_from_fault(struct world *w, struct node *n, const struct fault *f);
void sim_kill_daemon(struct world *w, struct node *n);
_must_check_ bool sim_try_hot_restart(struct world *w, struct node *n);

/* ---- tests/sim/resource.c ---- */
void sim_resource_start_op(struct world *w, struct node *n, const struct core_action *action);
/* Lets a newly started daemon probe which resources are already running on its node. */
void sim_resource_probe_unmanaged(struct world *w, struct node *n, const bool *orphans,
				  bool booted);
/* Reacts to an event of the core as the daemon, or an administrator who reads it, does (G37). */
void sim_resource_on_logged_event(struct world *w, struct node *n, const struct event *e);
/* Stops the resource if it runs on the node, and starts it otherwise. The daemon is not told. */
void sim_resource_work_by_hand(struct world *w, struct node *n, uint32_t resource);
void sim_resource_complete_probe(struct world *w, struct node *n, uint32_t resource,
				 uint64_t run_id);
void sim_resource_kill_op(struct world *w, struct node *n, uint32_t operation);
void sim_resource_complete_op(struct world *w, struct node *n, uint32_t operation, uint64_t run_id);
void sim_resource_inject_crash(struct world *w, struct node *n, uint32_t resource);
void sim_reservation_take(struct world *w, struct node *n, unsigned int resource);
void sim_reservation_send_reading(struct world *w, struct node *n,
				  const struct core_action *action);
void sim_reservation_answer(struct world *w, struct node *n, uint32_t resource, uint64_t sent_us);
void sim_reservation_on_logged_event(struct world *w, struct node *n, const struct event *e);
void sim_reservation_check_watchdog(struct world *w, const struct node *n);
void sim_watchdog_arm(struct world *w, struct node *n);
void sim_watchdog_on_timer(struct world *w, struct node *n);
bool sim_resource_is_serving(const struct world *w, const struct node *n, unsigned int resource);
/* Returns whether the node has a valid lease, so that the lease filter lets its addresses serve. */
bool node_has_valid_lease(const struct world *w, const struct node *n);

void sim_resource_set_running(struct world *w, struct node *n, unsigned int resource, bool running);

/* ---- tests/sim/clone.c ---- */
void sim_clone_start_operation(struct world *w, struct node *n, const struct core_action *action);
void sim_clone_abort_operation(struct world *w, struct node *n, unsigned int index);
void sim_clone_handle_event(struct world *w, struct node *n, uint32_t number, uint64_t run_id);
void sim_clone_queue_reconcile(struct world *w, struct node *n);
void sim_clone_on_daemon_wake(struct world *w, struct node *n);
void sim_clone_instance_failed(struct world *w, struct node *n, uint16_t resource);
void sim_clone_restore_state(struct world *w, struct node *n, bool *orphans);
void sim_clone_on_power_off(struct node *n);

/* ---- tests/sim/net.c ---- */
void sim_net_reset(struct sim_net *net);
/*
 * Returns the heartbeat as decoded by `n`, whose configuration may have a different number of nodes
 * than the sender's. The result is valid until the next call.
 */
const struct heartbeat *sim_net_decode_for_node(const struct node *n,
						const struct sim_datagram *datagram);
void sim_net_send_heartbeat(struct world *w, struct node *n, const struct core_action *action);
/* Sends `v` with its records, unless the wire format cannot carry its header. */
void sim_net_send_forged_heartbeat(struct world *w, struct node *n, uint8_t to,
				   const struct heartbeat *v);
/* Decides the fate of one datagram. Returns the number of copies that arrive, with their delays. */
unsigned int sim_net_draw_delays(struct world *w, struct node *n, uint8_t to, uint8_t link,
				 uint64_t ret_us[2]);
/*
 * Adds `delta` to the number of faults that cut a path. `cut` is the sender's row of one of the
 * tables in struct sim_net.
 */
void sim_net_adjust_cut(uint8_t cut[NODES_MAX][LINKS_MAX], uint8_t to, uint8_t link, int delta);
void sim_net_replay_heartbeats(struct world *w, uint8_t from, uint8_t to, struct rng *rng);

/* ---- tests/sim/fault.c and tests/sim/command.c ---- */
void fault_begin(struct world *w, uint32_t index);
void fault_end(struct world *w, uint32_t index);
void fault_toggle(struct world *w, uint32_t index);
/* Ends all faults and boots every node that is not meant to stay absent. */
void fault_end_all(struct world *w);
void command_retry(struct world *w, uint32_t index);
/* Issues the command that a FAULT_REQUEST describes. */
void command_issue_from_fault(struct world *w, const struct fault *f);
void command_issue(struct world *w, const struct sim_command *cmd);
void command_on_reply(struct world *w, struct node *n, const struct core_action *action);

/* ---- tests/sim/handover.c ---- */
/* Returns whether the daemon of `n` would accept the removal of the resource (ConfigCommit). */
bool sim_handover_may_commit(const struct world *w, const struct node *n);
/* Completes a CORE_EVENT_CONFIG_READY of `n`. */
void sim_handover_mark_affected(const struct world *w, const struct node *n,
				struct core_event *event);
/* Releases the resource if the new configuration of `n` no longer has it. */
void sim_handover_on_reload(struct world *w, struct node *n);
void sim_handover_check_start(struct world *w, const struct node *n, unsigned int resource);
/* Returns `record` without the stop mark of the resource that only some configurations have. */
struct group_desired sim_handover_common_record(const struct world *w, unsigned int group,
						const struct group_desired *record);

#define CONFIG_HASH 1000 /* hash of the first configuration; later ones add an offset */

/* How a configuration differs from the first one (tests/sim/member_change.c). */
struct config_variant {
	unsigned int extra_voter; /* 1 + the node with an extra vote; 0: none */
	bool with_spare, node_removed;
	bool takeover_swapped;
	bool resource_removed; /* tests/sim/handover.c */
};
void sim_member_apply_variant(const struct world *w, struct core_config *config,
			      const struct config_variant *v);
/*
 * The first function returns whether an even split may be resolved by fencing. The second returns
 * whether a takeover may require fencing. Both consider the current takeover mode and any mode that
 * the schedule may change to.
 */
bool sim_may_fence_even_split(const struct world *w);
bool sim_may_require_fencing(const struct world *w);
/*
 * Returns whether the node was removed from the configuration. Such a node must no longer be able
 * to harm the cluster.
 */
bool sim_member_is_removed(const struct world *w, unsigned int node);
/* Returns whether the schedule removes a node, and that node is down or stopped. */
bool sim_member_can_remove_node(const struct world *w);
bool sim_member_is_unused_spare(const struct world *w, const struct node *n);
/* Returns whether `n` is the spare node and the other nodes do not know it yet. */
bool sim_member_is_unknown_spare(const struct world *w, const struct node *n);

/* ---- tests/sim/operations.c ---- */
void ops_control_monitor(struct world *w, struct node *n, const struct core_action *action);
void ops_run_monitor_check(struct world *w, struct node *n, unsigned int monitor, uint64_t cycle);
void ops_start_recovery_hook(struct world *w, struct node *n, const struct core_action *action);
void ops_finish_recovery_hook(struct world *w, struct node *n, uint32_t operation, uint64_t run_id);
void ops_power_cycle_node(struct world *w, struct node *n);
void ops_propose_new_config(struct world *w, struct node *n);
/* Returns whether no configuration change is in progress. */
bool ops_is_config_converged(const struct world *w);
void ops_apply_config(struct world *w, struct node *n, uint64_t hash, uint64_t generation);
void ops_fetch_missing_configs(struct world *w);
/* Reports the pending configuration as one whose client has closed its connection (C7). */
void ops_abandon_pending_config(struct world *w, struct node *n);
/*
 * Copies the newest configuration to `n`. This simulates an administrator who sets up a replacement
 * machine with the files of a working node.
 */
void ops_copy_newest_config(const struct world *w, struct node *n);
/* Gives `n`, whose daemon must not be running, the configuration of `from`. */
void ops_copy_config(const struct world *w, struct node *n, const struct node *from);
bool ops_admin_repair(struct world *w);
bool ops_find_undo_command(const struct world *w, struct sim_command *ret);
void ops_check_logged_event(struct world *w, const struct node *n, const struct event *e);
void ops_record_maintenance_mode(struct node *n);
void ops_check_heartbeat_lease(struct world *w, const struct node *n,
			       const struct heartbeat_header *h);

/* ---- tests/sim/system_disk.c ---- */
#define SIM_HANDOVER_US (10 * USEC_PER_SEC) /* how long a node waits for a failed stop (G100a) */
void sim_system_disk_report(struct world *w, struct node *n);

/* ---- tests/sim/unfiltered.c ---- */
/* Returns how long such an address can outlive its last renewal. */
uint64_t sim_unfiltered_address_life_us(uint64_t lease_us);
void sim_unfiltered_report(struct world *w, struct node *n); /* call for each new daemon */
void sim_unfiltered_renew(const struct world *w, struct node *n);
bool sim_unfiltered_answers(const struct world *w, const struct node *n);

/* ---- tests/sim/client_links.c ---- */
void client_link_report_state(struct world *w, struct node *n);
/* Tells a new daemon which heartbeat links are on the clients' network (A28). */
void client_link_report_shared_links(struct world *w, struct node *n);
void client_link_apply_fault(struct world *w, node_mask nodes, int delta);
/*
 * Returns true if clients can reach the group's owner. Also returns true if clients cannot reach
 * any eligible node in `members`, because moving the group would not help.
 */
bool client_link_is_owner_best(const struct world *w, unsigned int group,
			       const struct core_group_info *info, node_mask members);
/*
 * Returns whether the owner is among the eligible nodes in `members` with the fewest failing
 * preference monitors (M9).
 */
bool ops_is_owner_preferred(const struct world *w, unsigned int group,
			    const struct core_group_info *info, node_mask members);

/* ---- tests/sim/partitions.c ---- */
uint64_t partitions_recovery_bound(const struct schedule *s);
/* Call whenever the reachability between nodes may have changed. */
void partitions_on_link_change(struct world *w);
void partitions_check_stop(struct world *w, const struct node *n, unsigned int resource);
/* Call when `n` has installed another view or lost its view, before n->view is updated. */
void partitions_check_view_change(struct world *w, const struct node *n, node_mask members);
void partitions_check_service(struct world *w);

/* ---- tests/sim/recovery.c ---- */
void recovery_periodic_check(struct world *w);
/*
 * Returns whether all running nodes are in one view and all groups are where they should be. If
 * not, `reason` describes the problem.
 */
bool recovery_is_complete(struct world *w, char *reason, size_t size);
/* Returns the nodes that some peer has quarantined, rightly or wrongly. */
node_mask recovery_quarantined_nodes(const struct world *w);
/* Returns the time, in microseconds, within which the cluster must recover (I2). */
uint64_t recovery_bound(const struct world *w);
#define SIM_STRAGGLER_US (2 * USEC_PER_SEC) /* the wait for nodes that return late (L34, L39) */
/* The longest time for which the cluster waits for an owner or for the other half (L34, L39). */
uint64_t recovery_owner_wait_us(const struct schedule *s);
uint64_t recovery_view_change_bound(const struct world *w);

/* ---- tests/sim/trace.c ---- */
#define sim_trace(w, node, ...)                                          \
	do {                                                             \
		if ((w)->trace.file || (w)->trace.ring)                  \
			sim_trace_printf((w), (int)(node), __VA_ARGS__); \
	} while (0)
void sim_trace_printf(struct world *w, int node, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void sim_trace_actions(struct world *w, const struct node *n, const struct core_actions *actions);
void sim_trace_print_tail(const struct world *w, FILE *to, size_t lines);

/* The Unix time on the administrators' clocks, which agree. Each millisecond counts as a second. */
static inline uint64_t world_calendar_time(const struct world *w)
{
	return 1800000000 + w->now / 1000;
}

/* ---- voters.c ---- */

bool sim_voters_are_reduced_on(const struct world *w, const struct node *n);
/* Whether any running node has a record in which not all nodes vote. */
bool sim_voters_are_reduced(const struct world *w);
/* Whether V13 promises that the nodes in `staying` keep their leases when `n` goes away. */
bool sim_voters_must_outlast_departure(const struct world *w, const struct node *n,
				       node_mask staying);
/* Whether all nodes are back, but not all of them vote. */
bool sim_voters_await_restoration(const struct world *w);
/* Forces a quorum if a voter is gone for good. Returns true if the administrator has acted. */
bool sim_voters_admin_repair(struct world *w);
/* In manual mode, forces a quorum while the peer is off, even though the faults continue. */
void sim_voters_replace_owner(struct world *w);
void sim_voters_on_logged_event(struct world *w, const struct event *e);
/* Boots the nodes that were off during a forced quorum. Returns true if there were any. */
bool sim_voters_bring_nodes_back(struct world *w);

#endif
