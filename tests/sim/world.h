/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_WORLD_H
#define HF_SIM_WORLD_H

/*
 * One simulated cluster. True time is in microseconds from 0 and only the simulator knows it; a
 * node sees its own clock. Everything that happens is an event in one heap, but for the nodes'
 * ticks, which come from core_deadline().
 */

#include "include/core.h"
#include "include/hb.h"
#include "include/instance.h"
#include "tests/sim/fence.h"
#include "tests/sim/kernel.h"
#include "tests/sim/quorum.h"
#include "tests/sim/schedule.h"
#include "tests/sim/sites.h"
#include "tests/sim/two.h"
#include "tests/sim/volume.h"

#include <stdarg.h>
#include <stdio.h>

#define NEVER	     UINT64_MAX
#define DEFERRED_MAX 640 /* what waits for a stalled agent, besides datagrams */
#define SIM_COMMANDS_MAX   512
#define RECORDINGS_MAX  24 /* recordings of one sender, for the replayer */

struct world;

/* ---- datagrams ---- */

/* What one datagram carried, decoded. All receivers share it. */
struct sim_datagram {
	uint32_t references;
	uint8_t from;
	struct heartbeat heartbeat;
};
struct sim_datagram *datagram_unref(struct sim_datagram *datagram);

/* ---- the heap ---- */

enum sim_event_type {
	SIM_EVENT_DELIVER,
	SIM_EVENT_PROBE,		/* or an answer to one */
	SIM_EVENT_OP_DONE, /* a = operation, b = incarnation of the run */
	SIM_EVENT_DISK_DONE,
	SIM_EVENT_FAULT_BEGIN, /* a = fault */
	SIM_EVENT_FAULT_END,
	SIM_EVENT_FLAP,
	SIM_EVENT_BOOT,
	SIM_EVENT_RETRY, /* a = token */
	SIM_EVENT_FENCED,	 /* a = victim, b = incarnation */
	SIM_EVENT_WATCHDOG,
	SIM_EVENT_MONITOR,    /* a = monitor, b = round */
	SIM_EVENT_SCRIPT,	    /* a = operation, b = run */
	SIM_EVENT_DEVICE,	    /* a = slot of the order, b = its number; link = device */
	SIM_EVENT_FENCE_DONE, /* likewise */
	SIM_EVENT_FENCE_CHECK,
	SIM_EVENT_ARBITER,  /* a = 0: it is asked; 1: it answers what was asked at b (two.c) */
	SIM_EVENT_ARP_PROBE, /* a = group, b = operation */
	SIM_EVENT_QDISK,	  /* a step of a round on the quorum disk; b = number of the round */
	SIM_EVENT_REPLICA,	  /* a = volume, b = number, link = what (volume.c) */
	SIM_EVENT_SITE,	  /* between two clusters (sites.c) */
	SIM_EVENT_WAKEUP,	  /* of a kernel, for pacer `from`, as it was set at b */
	SIM_EVENT_CHECK,	  /* at the cluster as a whole: recovery, answers that are due */
};

struct sim_event {
	uint64_t at, seq;
	uint64_t b;
	union {
		struct sim_datagram *datagram;	    /* HAPPENS_DELIVER */
		struct kernel_probe *probe; /* HAPPENS_PROBE */
	};
	uint32_t a;
	uint8_t type; /* enum happening */
	uint8_t node, from, link;
};

struct event_heap {
	struct sim_event *entry;
	size_t n, capacity;
	uint64_t next_seq;
};

/* ---- a node ---- */

struct sim_resource {
	bool running;  /* may answer: from the start order to the end of a good stop */
	bool online;   /* the last start ended well */
	bool unmanaged;  /* it runs, and no agent has started it */
	bool pending;  /* an operation has not ended */
	bool starting; /* that operation is a start */
	bool hangs;    /* it ends only when killed */
	bool killed;
	bool stop_failed;
	bool excused;	   /* may outlive the lease, see README */
	bool standalone, force; /* of a volume, as it was ordered */
	uint8_t result;	   /* how it will end */
	uint32_t operation;
	uint64_t began_us, ended_us; /* of the last operation, on its clock */
};

/* Of a service that runs on all nodes (instance.c). */
#define CLONE_OPERATION_FLAG 0x40000000u
struct sim_instance {
	struct clone_instance instance;
	uint8_t marker; /* as its agent has written it down */
	bool running;    /* something of it does */
	bool urgent, fails;
	bool ended;	 /* the step, and its agent has not read that yet */
	uint32_t step_id; /* of that step; 0: none */
	bool reported, reported_up, reported_down;
};

/* Datagrams in the sockets of an agent that does not read them. */
struct inbox {
	uint16_t count[LINKS_MAX];
	struct sim_datagram *newest; /* what hb_lan_receive() would hand out */
	uint8_t link;
};

struct deferred_event {
	struct core_event event;
};

/* FAULT_SPLIT: the agent freezes before an action of a step. */
struct step_interruption {
	bool armed;
	bool mid_action;	/* the first half of that action is carried out */
	bool from_delegate;	/* only from the next change of delegations on */
	bool key_actions_only;	/* only at an action of the kernel path, or at sending */
	bool kill;	/* it does not freeze, it is killed */
	uint32_t skip_actions; /* so many more go on well */
};

struct interrupted_step;

struct node {
	uint8_t id;
	bool up;     /* has power */
	bool frozen; /* agent not scheduled */
	bool paused; /* virtual machine not scheduled */
	bool leave_requested;
	bool unpowered;	     /* by a power failure: not by a device, nor by itself */
	struct core *core;   /* NULL: no agent runs */
	struct core *saved_core; /* of one that was killed; NULL: there is none */
	uint64_t killed_local;
	uint64_t run_id; /* counts agent starts */
	uint64_t booted_at;
	struct view view; /* installed, after its last step */
	struct core_config config;
	struct rng rng;
	/* clock */
	uint64_t base_true, base_local, paused_at_local;
	uint64_t rate; /* local microseconds in a million true ones */
	/* agent */
	uint64_t next_tick_at; /* true time of the next tick */
	uint64_t last_step_at;
	uint32_t steps_at_once;
	uint32_t sends_in_interval;
	uint64_t send_interval_at;
	struct step_interruption interruption;
	struct interrupted_step *interrupted; /* of a step that was interrupted */
	bool resuming_step;	   /* it is being carried out */
	/* lease filter of a node without the kernel path */
	ha_time lease_until;
	uint64_t lease_end_local; /* when it ends or ended */
	bool watchdog_armed;
	uint64_t woke_local;	/* last pause ended (local), for the exemption of L6 */
	bool just_woke;		/* I1 is not asserted: nothing was heard since the pause */
	uint64_t stalled_local; /* last freeze or pause ended */
	/* disk */
	bool has_state_file, disk_pending;
	struct durable_state disk, disk_next, backup;
	bool has_backup;
	/* resources */
	struct sim_resource resource[RESOURCES_MAX];
	struct sim_instance instance[RESOURCES_MAX];
	uint32_t instance_steps;
	bool reconcile_queued; /* its agent is about to look at them */
	/* faults that hold now */
	uint8_t disk_slow, disk_fail, start_slow, stop_slow, start_fail, stop_fail, hang;
	uint32_t disk_slow_us, start_slow_us, stop_slow_us;
	uint64_t resource_fault_local; /* when the last one ended */
	uint8_t client_link_faults;	       /* by clients: how many faults make it so */
	/* stalled */
	struct inbox inbox[NODES_MAX];
	size_t n_deferred;
	/* newest verified datagram delivered, by sender: ground truth of L6 */
	uint64_t seen_incarnation[NODES_MAX], seen_sequence[NODES_MAX];
	uint64_t promised_us[NODES_MAX]; /* the timeout that its newest verified vector told */
	/* monitors, by index; configuration */
	uint32_t monitor_cycle[SIM_MONITORS_MAX];
	uint8_t monitor_broken[SIM_MONITORS_MAX];
	uint32_t monitor_failing; /* bits */
	bool suspended;		  /* by its newest row */
	uint64_t pending_config;	  /* hash of a configuration that it has ready */
	bool reload_delayed;		  /* it has been told to take that, and has not */
	struct hb_tx_state tx_state;  /* which rows it has sent */
	struct sim_bpf bpf;
	struct sim_fencer fencer;
	struct deferred_event deferred[DEFERRED_MAX]; /* last, since it is large and not cleared */
};

/* ---- the network ---- */

struct sim_net {
	struct rng rng; /* of probes; vectors draw from that of their sender */
	uint8_t cut_probes[NODES_MAX][NODES_MAX][LINKS_MAX];  /* and answers */
	uint8_t cut_heartbeats[NODES_MAX][NODES_MAX][LINKS_MAX]; /* but not those */
	struct probe_record probe[NODES_MAX][RECORDINGS_MAX];
	uint32_t probes_recorded[NODES_MAX];
	uint8_t cut[NODES_MAX][NODES_MAX][LINKS_MAX]; /* from, to: how many faults cut it */
	uint32_t loss_permille, duplicate_permille;
	uint64_t delay_us;
	struct sim_datagram *recording[NODES_MAX][RECORDINGS_MAX];
	uint32_t n_recorded[NODES_MAX];
	uint64_t record_at[NODES_MAX];
};

/* ---- faults that hold now ---- */

struct active_fault {
	struct fault fault; /* with its roles resolved */
	bool in_effect;
	bool disruptive; /* invariant_disturb() was told */
	bool released;   /* FAULT_FLAP: not cut at this moment */
};

/* ---- commands ---- */

struct sim_command {
	uint8_t node, kind, target, retries;
	uint16_t group, object, ratio;
	uint64_t value;
	uint64_t precondition; /* the newest order that the client knew, or 0 */
	uint64_t issued_at, issued_local, run_id;
	bool awaiting_reply; /* waits for its answer */
};

#include "tests/sim/invariant.h"

/* ---- counts, for the last line and for judging whether the schedules reach anything ---- */

struct sim_stats {
	uint64_t schedules, steps, datagrams, simulated_us;
	uint64_t views, starts, stops, failovers, urgent_stops, refusals, restarts, commands,
		accepted, resets, conflicts, quarantines, overlaps, probes, probe_replies, interrupted_steps, stalls,
		fence_requests, fenced, fence_cancels, powered_on, confirms, even_split_views, fence_races, hot_restarts,
		disks_replaced, wakeups;
	uint64_t longest_double_us; /* us in which two nodes answered on one segment (two.c) */
	double worst_recovery;	 /* as a share of the bound */
	uint64_t worst_seed;
};

/* Of --cuts. */
struct partition_checker {
	node_mask mutual[NODES_MAX]; /* by node: who reaches it and is reached */
	uint64_t connected_since[NODES_MAX][NODES_MAX];
	uint64_t view_changed_at[NODES_MAX]; /* by node: its view changed last */
	uint64_t changed_at;		     /* it is so */
	node_mask serving;		     /* nodes that served then, all being well */
	bool must_continue;		     /* they are to go on */
};

struct trace_output {
	FILE *file;	/* NULL: none */
	bool datagrams; /* them too */
	char (*ring)[256];
	size_t ring_capacity, ring_n;
};

struct world {
	const struct schedule *s;
	uint64_t now;
	struct event_heap heap;
	unsigned int n_nodes; /* in use below */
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
	struct sim_stats stats;
	struct trace_output trace;
	struct core_actions actions, nested_actions;
	const struct core_actions *decided; /* by the step that is being looked at */
	/* the end game */
	bool faults_over; /* the faults are over */
	bool recovered;
	bool steady; /* all is as it should be and nothing is done to it: I3 holds */
	bool quarantine_seen;
	uint64_t retry_us; /* longest wait of a group that failed (rule G20) */
	node_mask lost;	   /* running in some way, but never to be a member again */
	uint64_t n_configs;  /* configurations made so far */
	bool spare_added;	   /* the spare node was brought in */
	bool node_removed;	   /* somebody goes by a configuration without the leaver */
	unsigned int n_repairs;
	uint64_t next_repair;
	uint64_t repair_at, done_since, broken_at, ends_at;
	uint64_t changing_until;	      /* a node came or went: views may change */
	void (*on_check)(const struct world *w); /* called now and then; NULL */
	bool violated;
	char violation[512];
	struct sim_sites *sites;  /* of --sites; NULL */
	uint8_t site;	      /* which one of two this is */
	struct sim_qdisk qdisk; /* last, since it is large and not cleared as a whole */
};

/* world.c */
struct world *world_new(void);
struct world *world_free(struct world *w);
/* Runs one schedule from its beginning; the counts add up over runs. False: violated. */
bool world_run_schedule(struct world *w, const struct schedule *s);
/* The same in steps: when something happens next (NEVER: nothing does), and that. */
void world_start_schedule(struct world *w, const struct schedule *s);
uint64_t world_next_event_time(struct world *w);
void world_process_next_event(struct world *w);
void world_schedule_event(struct world *w, uint64_t at, struct sim_event entry);
bool world_pop_event(struct event_heap *heap, struct sim_event *ret);
/* Only the first one is kept. */
void world_report_violation(struct world *w, const char *invariant, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* The node with the newest installed view's coordinator; NODE_NONE. */
bool world_is_node_gone(const struct world *w, unsigned int node); /* it is lost, or was removed */
uint8_t world_find_coordinator(const struct world *w);
uint8_t world_find_group_owner(const struct world *w, unsigned int group);
/* By the newest configuration that any node goes by. */
uint32_t world_node_votes(const struct world *w, unsigned int node);

/* node.c */
uint64_t node_local_time(const struct node *n, uint64_t true_us);
uint64_t node_true_time(const struct node *n, uint64_t local_us);
void node_boot(struct world *w, struct node *n);
void node_crash(struct world *w, struct node *n, bool daemon_only);
/* What is lost with its process, but for its core. */
void node_on_daemon_exit(struct world *w, struct node *n);
void node_freeze(struct world *w, struct node *n, bool pause);
void node_resume(struct world *w, struct node *n);
/* step.c */
void node_tick(struct world *w, struct node *n);
void node_set_timer(struct world *w, struct node *n);
void node_step(struct world *w, struct node *n, const struct core_event *event);
void step_resume_interrupted(struct world *w, struct node *n);
void step_discard_interrupted(struct node *n);
/* One step; if the agent is stalled the event waits. */
void node_post_event(struct world *w, struct node *n, const struct core_event *event);
void node_deliver_datagram(struct world *w, struct node *n, struct sim_datagram *datagram, uint8_t link);
/* Releases what it holds, without any effect. */
void node_free_memory(struct node *n);
void node_complete_state_write(struct world *w, struct node *n, uint64_t run_id);
bool node_is_stalled(const struct node *n);

/* replace.c */
void sim_replace_node_disk(struct world *w, struct node *n, const struct fault *f);
void sim_back_up_node_disk(struct node *n);

/* kill.c */
void sim_kill_daemon_from_fault(struct world *w, struct node *n, const struct fault *f);
void sim_kill_daemon(struct world *w, struct node *n);
_must_check_ bool sim_try_hot_restart(struct world *w, struct node *n);

/* service.c */
void sim_resource_start_op(struct world *w, struct node *n, const struct core_action *action);
/* The agent of a node has started, and looks what runs there. */
void sim_resource_probe_unmanaged(struct world *w, struct node *n, const bool *orphans, bool booted);
void sim_resource_kill_op(struct world *w, struct node *n, uint32_t operation);
void sim_resource_complete_op(struct world *w, struct node *n, uint32_t operation, uint64_t run_id);
void sim_resource_inject_crash(struct world *w, struct node *n, uint32_t resource);
void sim_watchdog_arm(struct world *w, struct node *n);
void sim_watchdog_on_timer(struct world *w, struct node *n);
bool sim_resource_is_serving(const struct world *w, const struct node *n, unsigned int resource);
/* Its addresses are let answer. */
bool node_has_valid_lease(const struct world *w, const struct node *n);

void sim_resource_set_running(struct world *w, struct node *n, unsigned int resource, bool running);

/* instance.c */
void sim_clone_start_operation(struct world *w, struct node *n, const struct core_action *action);
void sim_clone_abort_operation(struct world *w, struct node *n, unsigned int index);
void sim_clone_handle_event(struct world *w, struct node *n, uint32_t number, uint64_t run_id);
void sim_clone_queue_reconcile(struct world *w, struct node *n);
void sim_clone_on_daemon_wake(struct world *w, struct node *n);
void clones_on_instance_failed(struct world *w, struct node *n, uint16_t resource);
void sim_clone_restore_state(struct world *w, struct node *n, bool *orphans);
void sim_clone_on_power_off(struct node *n);

/* net.c */
void sim_net_reset(struct sim_net *net);
/* As a node reads it that may know of more or fewer nodes; valid until the next call. */
const struct heartbeat *sim_net_decode_for_node(const struct node *n, const struct sim_datagram *datagram);
void sim_net_send_heartbeat(struct world *w, struct node *n, const struct core_action *action);
/* `cut` is a row of one of the tables of struct net. */
void sim_net_adjust_cut(uint8_t cut[NODES_MAX][LINKS_MAX], uint8_t to, uint8_t link, int delta);
void sim_net_replay_heartbeats(struct world *w, uint8_t from, uint8_t to, struct rng *rng);

/* fault.c */
void fault_begin(struct world *w, uint32_t index);
void fault_end(struct world *w, uint32_t index);
void fault_toggle(struct world *w, uint32_t index);
/* Ends all of them and lets all nodes run that are not to stay absent. */
void fault_end_all(struct world *w);
void command_retry(struct world *w, uint32_t index);
/* The command of a fault. */
void command_issue_from_fault(struct world *w, const struct fault *f);
void command_issue(struct world *w, const struct sim_command *cmd);
void command_on_reply(struct world *w, struct node *n, const struct core_action *action);

/* regroup.c: nodes and votes of a configuration. */
struct config_variant {
	unsigned int extra_voter; /* the node with one more vote, from 1 on; 0: none */
	bool with_spare, node_removed; /* with the spare node; without the leaver */
	bool takeover_swapped;	    /* the other takeover */
};
void sim_member_apply_variant(const struct world *w, struct core_config *config, const struct config_variant *v);
/* Halves may go on by fencing; somebody may have to be off: now, or after a change. */
bool sim_may_fence_even_split(const struct world *w);
bool sim_may_require_fencing(const struct world *w);
/* It was removed: what it does now must harm nobody. */
bool sim_member_is_removed(const struct world *w, unsigned int node);
/* The leaver is there to be removed, and away. */
bool sim_member_can_remove_node(const struct world *w);
bool sim_member_is_unused_spare(const struct world *w, const struct node *n);
/* The others do not know of it yet. */
bool sim_member_is_unknown_spare(const struct world *w, const struct node *n);

/* operate.c */
void ops_control_monitor(struct world *w, struct node *n, const struct core_action *action);
void ops_run_monitor_check(struct world *w, struct node *n, unsigned int monitor, uint64_t cycle);
void ops_start_recovery_hook(struct world *w, struct node *n, const struct core_action *action);
void ops_finish_recovery_hook(struct world *w, struct node *n, uint32_t operation, uint64_t run_id);
void ops_power_cycle_node(struct world *w, struct node *n);
void ops_propose_new_config(struct world *w, struct node *n);
void ops_apply_config(struct world *w, struct node *n, uint64_t hash);
void ops_fetch_missing_configs(struct world *w);
/* Whoever sets up a new machine takes the files of a node that works. */
void ops_copy_newest_config(const struct world *w, struct node *n);
bool ops_admin_repair(struct world *w);
bool ops_find_undo_command(const struct world *w, struct sim_command *ret);
void ops_check_logged_event(struct world *w, const struct node *n, const struct event *e);
void ops_record_maintenance_mode(struct node *n);
void ops_check_heartbeat_lease(struct world *w, const struct node *n, const struct heartbeat_header *h);

/* reach.c */
void client_link_report_state(struct world *w, struct node *n);
void client_link_apply_fault(struct world *w, node_mask nodes, int delta);
/* Clients reach it, or would nowhere: `members` can be its owner. */
bool client_link_is_owner_best(const struct world *w, unsigned int group, const struct core_group_info *info,
		   node_mask members);
/* Rule M9, likewise for monitors. */
bool ops_is_owner_preferred(const struct world *w, unsigned int group, const struct core_group_info *info,
		     node_mask members);

/* cuts.c */
uint64_t partitions_recovery_bound(const struct schedule *s);
/* Who reaches whom may have changed. */
void partitions_on_link_change(struct world *w);
void partitions_check_stop(struct world *w, const struct node *n, unsigned int resource);
/* `n` has another view now, or none. */
void partitions_check_view_change(struct world *w, const struct node *n, node_mask members);
void partitions_check_service(struct world *w);

/* recovery.c */
void recovery_periodic_check(struct world *w);
/* All nodes that run are in one view, and all groups are where they should be. */
bool recovery_is_complete(struct world *w, char *reason, size_t size);
/* Nodes that others keep out, rightly or wrongly. */
node_mask recovery_quarantined_nodes(const struct world *w);
uint64_t recovery_bound(const struct world *w);
uint64_t recovery_view_change_bound(const struct world *w);

/* trace.c */
#define sim_trace(w, node, ...)                                        \
	do {                                                       \
		if ((w)->trace.file || (w)->trace.ring)            \
			sim_trace_printf((w), (int)(node), __VA_ARGS__); \
	} while (0)
void sim_trace_printf(struct world *w, int node, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void sim_trace_actions(struct world *w, const struct node *n, const struct core_actions *actions);
void sim_trace_print_tail(const struct world *w, FILE *to, size_t lines);

#endif
