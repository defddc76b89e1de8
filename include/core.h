/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_H
#define HF_CORE_H

/* The core: all decisions of one node. Pure: no descriptor, no clock, no allocation after
 * core_new(), and the same events give the same actions. The agent and the simulator run the
 * same object code. docs/protocol.md is the specification; code cites its rule numbers. */

#include "include/core_config.h"
#include "include/event.h"
#include "include/quorum_disk.h"
#include "include/site_role.h"
#include "util/cleanup.h"

struct core;

enum core_event_type {
	CORE_EVENT_TICK,	  /* core_deadline() was reached */
	CORE_EVENT_HEARTBEAT,	  /* an authentic vector of a peer */
	CORE_EVENT_PERSISTED,	  /* answer to CORE_ACTION_PERSIST */
	CORE_EVENT_RESOURCE_DONE, /* answer to RESOURCE_START or RESOURCE_STOP */
	CORE_EVENT_RESOURCE_LOST, /* a started resource is gone and was not repaired */
	CORE_EVENT_REQUEST,	  /* an admin command entered at this node */
	CORE_EVENT_FENCED,	  /* a node was confirmed off */
	CORE_EVENT_LEAVE,	  /* this agent is to stop in good order (SIGTERM) */
	CORE_EVENT_MONITOR,	  /* a monitor's verdict; ERROR again after each round of retries */
	CORE_EVENT_SCRIPT_DONE,	  /* answer to CORE_ACTION_SCRIPT */
	CORE_EVENT_CONFIG_READY,  /* this node has a configuration ready to apply */
	CORE_EVENT_PROBE_REPLY,  /* an authentic answer of a peer's kernel */
	CORE_EVENT_BPF_STATE,	 /* what this node's kernel was granted: before it is missed (K7) */
	CORE_EVENT_DELEGATION_REVOKED,	 /* answer to CORE_ACTION_DELEGATE */
	CORE_EVENT_FENCE_DONE,	 /* answer to CORE_ACTION_FENCE, also after a FENCE_CANCEL */
	CORE_EVENT_FENCE_CHECK,	 /* a target's devices were checked */
	CORE_EVENT_PREREQ,	 /* whether a group could run on this node has changed */
	CORE_EVENT_UNMANAGED,	 /* whether a resource that is OFFLINE here runs (G22) */
	CORE_EVENT_ARBITER,	 /* an arbiter has answered */
	CORE_EVENT_ADDRESS_PROBED,	 /* answer to CORE_ACTION_ASK */
	CORE_EVENT_DISK_RECORDS,	 /* what another node's state on the quorum disk says */
	CORE_EVENT_DISK,	 /* answer to CORE_ACTION_DISK, after its DISK_ROWS */
	CORE_EVENT_VOLUME,	 /* what this node's DRBD says of a volume has changed */
	CORE_EVENT_SITE_REPORT,	 /* what the other site says of itself */
	CORE_EVENT_SITE_RECORD,	 /* answer to CORE_ACTION_SITE */
	CORE_EVENT_STAY_STOPPED, /* first of all: stay stopped, as the killed agent was (O4) */
	CORE_EVENT_PEER_WAS_ABSENT,	 /* at a cold start: the last daemon ran without its peer (K16a) */
	CORE_EVENT_MACS,	 /* with which this node answers for floating IPs (rule A8) */
	CORE_EVENT_STORAGE,	 /* whether the disks that a group uses here have a path (E21) */
	CORE_EVENT_TYPE_COUNT_
};

enum storage_access {
	STORAGE_AVAILABLE,  /* or not in use, or not known */
	STORAGE_LOST,	    /* a disk has no working path */
	STORAGE_RECOVERING, /* a path answers, but its multipath map does not use it yet */
	STORAGE_ACCESS_COUNT_
};

enum resource_result {
	RESOURCE_RESULT_UNCONFIRMED, /* zero: nothing is known, treated as a failure */
	RESOURCE_RESULT_OK,
	RESOURCE_RESULT_FAILED,	 /* start: not running or half running; stop: may be running */
	RESOURCE_RESULT_TIMEOUT, /* the same, after its time limit */
};

/* Who answers for the floating IPs of a group. Only NOBODY says that they are free. */
enum address_probe_result {
	ADDRESS_PROBE_UNCONFIRMED, /* the probe could not be sent, or replies may have been missed */
	ADDRESS_PROBE_NO_REPLY,
	ADDRESS_PROBE_REPLIED,
	ADDRESS_PROBE_CLAIMED, /* nobody, but somebody else claims one at the same time */
	ADDRESS_PROBE_FOREIGN, /* answered, but by none of the hardware addresses in `ask.peer` */
	ADDRESS_PROBE_RESULT_COUNT_
};

/*
 * What this node's DRBD says of a volume: all of it, each time that something has changed. Masks
 * are of nodes. The first report comes when the state is known.
 */
struct replica_report {
	uint8_t volume;
	uint8_t state;	    /* enum copy_state */
	uint8_t percent;    /* done of a resync */
	bool frozen;	    /* writes wait */
	bool ahead;	    /* by its numbers it was written without another copy (rule U8) */
	bool site_may_use;	    /* of one that is paired: programs of this site may use it (rule Y5) */
	uint32_t seq;    /* a new number with each report, unless only `clearance` has changed */
	uint32_t applied_directive; /* newest copy_clearance that has been carried out; 0: none */
	node_mask connected;
	node_mask in_sync;  /* those of `connected` that have everything that this copy has */
	node_mask promoted; /* where it is promoted: here, and as far as DRBD hears of others */
	uint64_t wall_s;    /* calendar, for people */
};

/*
 * What DRBD may do with a volume, until the next clearance about it (rules U4, U8, U16). The first
 * clearance comes after the first report: until then DRBD connects to nobody. Each is carried out
 * even if nothing is to be done for it, and reported, unless a newer one has come.
 */
struct replica_directive {
	uint8_t volume;
	/* writes need not wait for others; void if there is a newer report than `change` */
	bool resume_io;
	bool leaving; /* others are cut off in good order, since this node leaves; else by force */
	bool never_used;  /* nobody remembers that it was ever used: two copies without data are good */
	uint32_t number;
	uint32_t report_seq; /* of the report that it is about */
	node_mask may_connect;	 /* may be connected to these; others are cut off */
};

struct core_event {
	enum core_event_type type;
	union {
		struct {
			const struct heartbeat *heartbeat; /* read during the call only */
			uint8_t link;
		} heartbeat;
		struct {
			uint64_t generation; /* of the durable_state that was written */
			int result;	     /* 0 or -errno */
		} persisted;
		struct {
			uint32_t operation;
			uint8_t result;	  /* enum resource_result */
			const char *text; /* detail for the event, or NULL */
		} resource_done;
		struct {
			uint16_t resource;
			const char *text;
		} resource_lost;
		struct {
			uint8_t kind;	/* enum request_kind */
			uint8_t target; /* node or NODE_NONE */
			uint16_t group, object;
			uint16_t ratio;	  /* or force, as in struct request */
			uint64_t value;	  /* FENCE_CONFIRM: seconds of the calendar */
			uint64_t token;	  /* given back in CORE_ACTION_ANSWER */
			const char *text; /* who gives it, for the event, or NULL */
		} request;
		struct {
			uint16_t monitor;
			uint8_t status; /* NORMAL, CAUTION or ERROR of enum monitor_status */
			const char *text;
		} monitor;
		struct {
			uint32_t operation;
			bool ok;
			const char *text;
		} script_done;
		struct {
			uint64_t hash;			 /* 0: it has none any more */
			bool abandoned, changes_members, changes_takeover; /* C7; core_regroups(); J9 */
			node_mask removes;		 /* nodes that it removes (rule J8) */
		} config_ready;
		struct {
			uint8_t node;
			uint64_t incarnation; /* newest one known to be dead; 0: none is known */
			ha_time since;	/* it was off at some time since then; ZERO: unknown */
			bool by_admin; /* on a person's order: it is to stay off (rule X12) */
			uint8_t level;	/* of the devices that read "off", from 0 (rule X16) */
		} fenced;
		struct {
			uint32_t operation;
			uint8_t result;	  /* enum resource_result; OK of an OFF: confirmed (X7a) */
			const char *text; /* detail for the event, or NULL */
		} fence_done;
		struct {
			uint8_t target, check; /* node, enum fence_check */
			const char *text;
			uint8_t unverified; /* bit by level: it confirms nothing (rule X16) */
		} fence_check;
		struct {
			uint16_t group;
			uint8_t prereq;      /* enum group_obstacle */
			uint64_t unreachable_us; /* how long clients could not reach it here, or 0 */
			const char *text;      /* what it is, or NULL */
		} prereq;
		struct {
			uint16_t group;
			uint8_t access;	    /* enum storage_access */
			uint64_t silent_us; /* since the lost disk last answered */
		} storage;
		struct {
			ha_time asked;	      /* when the question was sent that was answered */
			uint8_t loss_percent; /* of the recent pings to the best arbiter */
			uint32_t operation;   /* of the CORE_ACTION_PING that sent it; 0: none */
		} arbiter;
		struct mac_list macs;
		struct {
			uint32_t operation;
			uint8_t result;	  /* enum asked_result */
			const char *text; /* who: a hardware address; or why not; or NULL */
		} asked;
		struct {
			const struct durable_state *state; /* read during the call only */
		} disk_records;
		struct {
			uint32_t round;
			int result; /* 0: all that was ordered is done; or -errno */
			/* slots of all nodes, as they were after the write; read during the call */
			const struct qdisk_heartbeat *slots;
			struct qdisk_poison_pill poison_pill; /* to this node */
			const char *text;	 /* detail of a failure, or NULL */
		} disk;
		struct replica_report volume;
		struct peer_site_report site_report;
		struct site_record_reply site_record;
		struct {
			uint16_t resource;
			uint8_t unmanaged;	  /* enum found_state; LOOKING is followed by another one */
			const char *text; /* what helps against it, or NULL */
		} unmanaged;
		struct {
			struct bpf_probe_reply reply;
			uint8_t link;
		} probe;
		struct {
			uint64_t lease;		  /* CORE_ACTION_LEASE's number that it is about */
			ha_time until[NODES_MAX]; /* by peer; HA_TIME_ZERO: no grant */
			uint64_t refused_epoch;	  /* rule K5; 0: it was not */
			uint8_t refused_by;
			/* by pacer: its newest probe that has set the alarm (K21); ZERO: none */
			ha_time probed_at[OFFLOAD_NODES_MAX];
		} kernel;
		struct {
			uint64_t number; /* of the delegation that is in force now */
			/* by node: the newest grant in our name, of those that it leaves out */
			ha_time granted_at[NODES_MAX];
		} revoked;
	};
};

/* Numbers of operations are from 1 to this, and then from 1 again; 0 is none. */
#define OPERATION_MAX 0x0fffffffu

/* LOOK: what reads off is switched on, and answered with FENCED; the rest with nothing (X15) */
enum core_fence_command { FENCE_COMMAND_OFF, FENCE_COMMAND_ON, FENCE_COMMAND_ON_IF_OFF };

enum core_action_type {
	CORE_ACTION_SEND,	    /* send core_vector() to every peer */
	CORE_ACTION_PERSIST,	    /* write core_durable(); one at a time */
	CORE_ACTION_RESOURCE_START, /* answer with RESOURCE_DONE */
	CORE_ACTION_RESOURCE_STOP,
	CORE_ACTION_RESOURCE_KILL, /* end operation `operation` now; it still answers */
	CORE_ACTION_LEASE,	   /* this node's lease is valid until `lease.until` */
	CORE_ACTION_DELEGATE,	   /* hand core_delegation() to the kernel; answer with TAKEN_BACK
				    * before anything that comes after it is carried out */
	CORE_ACTION_EVENT,
	CORE_ACTION_REPLY,
	CORE_ACTION_LEFT,	  /* a LEAVE is complete: the agent may exit */
	CORE_ACTION_MONITOR,	  /* how a monitor is to work from now on */
	CORE_ACTION_SCRIPT,	  /* run a program of a recovery; answer with SCRIPT_DONE */
	CORE_ACTION_POWER,	  /* to this machine, now */
	CORE_ACTION_RATIO,	  /* timeouts of monitors are to be multiplied by this */
	CORE_ACTION_CONFIG,	  /* the cluster has agreed on this configuration: apply it */
	CORE_ACTION_FENCE,	  /* run one level of a node's devices; answer with FENCE_DONE */
	CORE_ACTION_FENCE_CANCEL, /* end operation `fence.operation` now; it still answers */
	CORE_ACTION_PROBE_ADDRESS,	  /* who answers for a group's floating IPs; answer with ASKED */
	CORE_ACTION_DISK,	  /* one round on the quorum disk; answer with DISK, however late */
	CORE_ACTION_VOLUME,	  /* what DRBD may do with a volume, until the next one about it */
	CORE_ACTION_SITE,	  /* read etcd's record, or write it; answer with SITE_RECORD */
	CORE_ACTION_PROBE, /* core_probe() where it is due, but no vector; with `send.beat` it
				   * counts as one for who asks our kernel (K20) */
	CORE_ACTION_PING,  /* one ping to one arbiter, now; a reply becomes CORE_EVENT_ARBITER */
	CORE_ACTION_TYPE_COUNT_
};

struct core_action {
	enum core_action_type type;
	union {
		struct {
			node_mask full_sync; /* lack rows: they get all of them */
			bool beat;	 /* a regular beat, not a sending in between for a change */
		} send;
		struct {
			uint32_t operation;
			uint16_t resource;
			uint8_t cause; /* enum intent_cause */
			bool exclusive;   /* start: a takeover proof shows that nobody else has it, so
					  a duplicate check need not delay it */
			bool urgent;   /* stop: the lease is lost, others may start it soon */
			/* start of a volume. `alone`: without the other copies, as the row says;
			 * `force`: though the copy is not whole, by command (rules U6, U12) */
			bool standalone, force;
		} resource;
		struct {
			ha_time until;	    /* HA_TIME_ZERO: not valid */
			uint64_t number;    /* grows whenever a lease begins or ends (rule K1) */
			uint64_t epoch;	    /* lease epoch */
			uint64_t installed; /* epoch of the installed view */
		} lease;
		struct event event;
		struct {
			uint16_t monitor;
			bool run;     /* it checks; false to true begins with its first wait */
			bool failing; /* dummy failure: every check counts as failed */
		} monitor;
		struct {
			uint32_t operation;
			uint16_t monitor;
			uint8_t step; /* enum recovery_stage */
		} script;
		struct {
			uint8_t action; /* enum final_action: SHUTDOWN, REBOOT, PANIC and later */
			uint16_t resource, monitor; /* whose final action; UINT16_MAX */
		} power;
		struct {
			uint16_t ratio; /* at least 1 */
		} ratio;
		struct {
			uint64_t generation, hash;
		} config;
		struct {
			uint32_t operation;
			uint8_t target, level;
			uint8_t command; /* enum fence_order */
		} fence;
		struct {
			uint32_t operation;
			uint16_t group;
			bool claim; /* in our own name, as who is about to take them (RFC 5227) */
			uint64_t wait_us; /* for answers, at most */
			/* One address is probed: of those that can be, the first for a claim, else
			 * number `turn`, modulo their count. With `listen`, none is. Replies count
			 * for all of them. With `all`, every address is probed. */
			bool listen, all;
			bool unicast; /* the other addresses are probed too, but only at `peer` */
			uint16_t address_index;
			struct mac_list peer; /* as in struct net_question */
		} address_probe;
		struct {
			uint32_t operation;
		} ping;
		/*
		 * In this order: what was persisted last is written to this node's state
		 * (`state`), `order` to the place of node `order_to`, `beat` to this node's slot
		 * (`write`); all slots are read; then the states of all other nodes (`rows`).
		 */
		struct {
			uint32_t round;
			bool state, write, read_records;
			uint8_t command_to; /* NODE_NONE: no order */
			struct qdisk_poison_pill command;
			struct qdisk_heartbeat beat;
			uint64_t timeout_us; /* of the disk at present */
		} disk;
		struct replica_directive volume;
		/* `record` is written if `write`, if what stands there has its revision. */
		struct {
			uint32_t round;
			bool write;
			struct site_record record;
		} site;
		struct {
			uint64_t token;
			uint8_t code; /* enum answer_code */
			struct request_id id;
		} reply;
	};
};

/* One step can give each resource an end, a kill or an order, each with its event. */
#define CORE_ACTIONS_MAX (8 * RESOURCES_MAX + 8 * MONITORS_MAX)
struct core_actions {
	size_t n;
	struct core_action action[CORE_ACTIONS_MAX];
};

/*
 * Copies `config`. `durable` is what the last run left (NULL: first start); the new incarnation
 * is one higher. `leftovers` has `n_resources` entries, true where a resource may still be
 * running (NULL: none): those are stopped first. Nothing is sent before the first PERSIST was
 * answered. `now` counts as the newest grant to every peer (rule L5).
 * -ENOMEM, -EINVAL (a count over its limit, self out of range, timeout below 3 intervals, lease
 * below timeout, no votes).
 */
_must_check_ int core_new(const struct core_config *config, const struct durable_state *durable,
			  const bool *orphans, ha_time now, struct core **ret);
struct core *core_free(struct core *core);

/*
 * For an agent whose core is to outlive it (rule K16). core_place() moves a core to `memory`, of
 * core_size() bytes and aligned as malloc() does; it is the caller's, and core_free() is not
 * called for it any more. Another process of the same build goes on with what is there by
 * core_resume(), if no function of the core but queries was running when the first one died, and
 * if the kernel has a valid lease. `durable` is what is on disk. The next step is as after a
 * stall, with CORE_EVENT_BPF_STATE first. On failure nothing is changed, and a new core has to be
 * made: -EINVAL: another configuration, or no kernel path; -ESTALE: another life wrote to the
 * disk; -ESHUTDOWN: this node was about to leave, or did not take part yet.
 */
size_t core_state_size(void);
struct core *core_move_to_memory(struct core *core, void *memory);
_must_check_ int core_resume_after_restart(struct core *core, const struct core_config *config,
			     const struct durable_state *durable);
/* Whether this node of a pair runs resources under a lease that only its daemon can renew, by
 * asking the arbiter. A hot restart may then interrupt them (K16a). Refers to the last step. */
bool core_lease_needs_daemon(const struct core *core);

/* The one door. Empties `actions` first; they are to be carried out in order. */
void core_step(struct core *core, const struct core_event *event, ha_time now,
	       struct core_actions *actions);
/* When to step with CORE_EVENT_TICK, if nothing else happens before. */
ha_time core_next_deadline(const struct core *core);

/* What to send now; owned by the core, valid until its next step. Each call is one sending. */
const struct heartbeat *core_build_heartbeat(struct core *core, ha_time now);

/* What to ask the kernel of `node` now, on every link; with each CORE_ACTION_SEND and PROBE, if it
 * is due. Each call is one sending: what it grants counts as granted. */
bool core_probe_is_due(const struct core *core, uint8_t node);
void core_build_probe(struct core *core, uint8_t node, ha_time now, struct bpf_probe_request *ret);

/*
 * The lull (K21). While core_paced_by() names nodes, CORE_EVENT_BPF_STATE tells of them before each
 * other event. While core_sleeps(), it is to be stepped when the kernel rings, and before it is
 * asked anything.
 */
node_mask core_offload_probers(const struct core *core);
bool core_is_offload_idle(const struct core *core);

/* There are many nodes, and nothing happens: what they say may wait for a look at `*ret_look`. */
bool core_is_quiescent(const struct core *core, ha_time now, ha_time *ret_read_at);
/* What CORE_ACTION_DELEGATE is about. */
void core_get_delegation(const struct core *core, struct delegation *ret);

/* A state of the whole cluster, as a status tells it: for asking what would happen alone. */
struct core_sim_state {
	struct view view;	/* installed by `up` */
	node_mask up;		/* nodes whose agents run */
	node_mask offline;	/* of them: said STOPPED */
	node_mask arbiter_lost; /* of them: get no reply from the arbiter; for the caller */
	struct cluster_desired cluster;
	uint64_t ratio_left_us;
	struct group_desired desired_groups[GROUPS_MAX];
	struct group_observed observed_groups[NODES_MAX][GROUPS_MAX];
	uint8_t resource_states[NODES_MAX][RESOURCES_MAX]; /* enum resource_state */
	struct monitor_desired desired_monitors[MONITORS_MAX];
	struct monitor_observed observed_monitors[NODES_MAX][MONITORS_MAX];
};
/* A core in the middle of that state, with a fresh lease. Errors as core_new(). */
_must_check_ int core_new_from_sim_state(const struct core_config *config, const struct core_sim_state *snapshot,
				 ha_time now, struct core **ret);

/* Whether `config` has other nodes or votes: 1, and the core is told so when it is ready. -EINVAL:
 * not while the cluster runs (J1, J2); -EBUSY: not now, members would be no majority; -EADDRINUSE:
 * a node that it removes may still hold something (J8). */
_must_check_ int core_check_member_change(const struct core *core, const struct core_config *config);

/*
 * A new core that goes on where `old` is, with another configuration (rules C4, J). Between two
 * steps. `old` is not changed; the caller frees it when this has succeeded. Monitors begin anew,
 * and are stopped until CORE_ACTION_MONITOR says otherwise. -EBUSY: a group that loses or changes a
 * resource is not OFFLINE here; -EINVAL: as core_new() or core_regroups(); -ENOMEM. */
_must_check_ int core_reconfigure(const struct core *old, const struct core_config *config,
				  struct core **ret);

/* What to write for CORE_ACTION_PERSIST. */
void core_get_durable_state(const struct core *core, struct durable_state *ret);

/* Queries, for status displays and tests. */
struct core_self_info {
	uint64_t incarnation;
	uint8_t mode;
	struct view view; /* installed; epoch 0: none */
	ha_time lease_until;
	ha_time may_run_until; /* all that runs here may run so long; ZERO: no more */
	bool lease_valid, quorate, startup_done, store_failed;
	bool service_stopped; /* an order or final action stops or stopped its service, not its power */
	node_mask proposed;
	uint32_t votes_total, votes_view; /* all configured; of the installed members */
	bool holds_nothing;		  /* every group here is OFFLINE */
	bool lease_by_even_split;		  /* the lease goes on by rule L9 only */
	bool even_split; /* members of the view that are heard are half of the votes: others are fenced */
	node_mask lost_state;	  /* rule P7: here, and of those who are heard */
	bool arbiter_quorum;		  /* its view is of itself, by the word of the arbiter */
	bool awaits_peer;	  /* after a clean stop it has not heard the other node (A12) */
	ha_time arbiter_reached_at;	  /* newest question that the arbiter has answered; ZERO: none */
	uint64_t startup_left_us; /* at most, until groups start without who is away; 0: they do */
};
void core_get_self_info(const struct core *core, ha_time now, struct core_self_info *ret);

struct core_disk_info {
	uint8_t state;	       /* enum disk_state */
	bool locked;	       /* this node has the hold (rule B5), */
	node_mask against;     /* the nodes against which it holds */
	uint64_t lock_left_us; /* so long, if it is not renewed */
	uint64_t since_success_us;  /* since the last round that succeeded; UINT64_MAX: none */
	uint64_t round_us;     /* how long the last one took */
	node_mask writers;       /* others whose slots are written (rule B4) */
	node_mask cut_off;     /* those of them that are silent on every link */
	node_mask holders;     /* others who have written down a hold that may last */
	struct qdisk_heartbeat slots[NODES_MAX]; /* as last read */
};
void core_get_disk_info(const struct core *core, ha_time now, struct core_disk_info *ret);

enum peer_state {
	PEER_UNKNOWN, /* never heard since this agent started */
	PEER_REACHABLE,   /* heard, not (yet) in the view */
	PEER_MEMBER,
	PEER_UNRESPONSIVE,	  /* a member whose kernel answers and whose agent does not run (K11) */
	PEER_UNREACHABLE,	  /* was heard, is not any more */
	PEER_LEFT,	  /* left in good order */
	PEER_ISOLATED,	  /* heard, but does not hear enough of us to be in the clique */
	PEER_QUARANTINED, /* flapped; kept out for a while */
	PEER_MISMATCH,	  /* its nodes or votes differ from ours */
	PEER_STATE_COUNT_
};
const char *peer_state_to_string(enum peer_state state);
const char *node_mode_to_string(enum node_mode mode);
const char *group_state_to_string(enum group_state state);
const char *resource_state_to_string(enum resource_state state);
const char *reply_code_to_string(enum reply_code code);

struct core_peer_info {
	uint8_t state;		/* enum peer_state */
	uint8_t mode;		/* enum node_mode, by its newest vector */
	uint8_t paths;		/* bit k: link k heard within the timeout */
	uint8_t kernel_paths;	/* likewise, answers of its kernel */
	bool kernel_known;	/* its kernel has answered in this incarnation of its agent */
	bool daemon_gone;	/* its kernel answers, and says that it has no agent */
	uint64_t unresponsive_us;	/* for how long its agent has not run; 0: it does */
	uint64_t kernel_rtt_us; /* of the newest answer */
	uint8_t reaches_us;	/* bit 0: the peer says it hears us */
	uint64_t incarnation;
	ha_time alive_at;	/* it sent a heartbeat after this time, on our clock */
	uint64_t silence_us;	/* since the newest beat on any link */
	uint64_t quarantine_us; /* left of its quarantine */
	bool quarantines_us;	/* it has quarantined this node */
	bool config_differs;
	bool grants_us, we_grant, has_reboot_lock; /* rule O6 */
	uint8_t down_confirmation;			  /* enum proof, for a node outside the view */
	struct view installed;
	struct request_id last_request; /* the newest command about it, if any */
	node_mask reachable_peers;	 /* whom it hears, by its newest vector */
	/* `mode` for who waits for the end of an order: STARTING or STOPPING as soon as that is
	 * agreed upon, and STARTING until a view has it */
	uint8_t phase;
	struct connectivity connectivity; /* by its newest heartbeat */
	bool lacks_lease;		  /* it is starved, and has no lease now (rule L21) */
	uint64_t delay_us; /* round trip from here, if too long for a lease (rule L20); else 0 */
};
/* Links on which `from` hears `to`, by the newest word of `from` (or our own): bit k is link k. */
uint8_t core_get_working_links(const struct core *core, uint8_t from, uint8_t to);
void core_get_peer_info(const struct core *core, uint8_t node, ha_time now, struct core_peer_info *ret);

enum group_block {
	GROUP_BLOCK_NONE,
	GROUP_BLOCK_SUSPENDED,
	GROUP_BLOCK_MANUAL,	 /* failover is manual (rule G8) */
	GROUP_BLOCK_LIMIT,	 /* too many failovers (rule G10) */
	GROUP_BLOCK_EXCLUDED,	 /* no node that an exclusion rule leaves (rule G11) */
	GROUP_BLOCK_MONITOR_ERROR,	 /* a critical monitor or a gate fails wherever it could go */
	GROUP_BLOCK_WAIT,	 /* for another group */
	GROUP_BLOCK_WAIT_FAILED, /* the other group did not come in time */
	GROUP_BLOCK_UNRESPONSIVE,	 /* for a member whose agent does not run (K11) */
	GROUP_BLOCK_MISSING,	 /* something that it needs, on every node that is left (G16) */
	GROUP_BLOCK_ADDRESS_IN_USE,	 /* somebody answers for a floating IP of it (A5) */
	GROUP_BLOCK_UNCHECKED, /* its gates, or a copy of its data, have yet to be looked at (M8) */
	GROUP_BLOCK_HALTED,    /* a final action has stopped it (rule G14) */
	GROUP_BLOCK_DATA,      /* no node that is left has all data of its volumes (rule U5) */
	GROUP_BLOCK_SITE,      /* this site is not the active one (docs/sites.md) */
	GROUP_BLOCK_IN_USE,    /* somebody uses its disk on another node (rule G30) */
	GROUP_BLOCK_CONFIG_CHANGE,    /* it has stopped for a change of the configuration (rule C7) */
	GROUP_BLOCK_COUNT_
};
const char *group_block_to_string(enum group_block block);
/* For people, as the end of "group web is not started: "; "" for GROUP_BLOCK_NONE. */
const char *group_block_description(enum group_block block);
/* Nothing but a start or move command ends this block. */
bool group_block_needs_start(enum group_block block);
/* The group is down for failures: its status is Error. */
bool group_block_is_error(enum group_block block);

struct core_group_info {
	struct group_desired desired;
	uint8_t state;	    /* enum group_state, over all members */
	uint8_t current;    /* the node where it runs or is being started; NODE_NONE */
	uint8_t may_run_on; /* an absent node whose proof is missing; NODE_NONE */
	bool failed;	    /* wanted, but failed on every node that could take it */
	uint16_t waits_for; /* a group that it waits for (rule G13); UINT16_MAX */
	uint8_t waits_node; /* STALLED: the member it waits for; ANSWERED: whose MAC; NODE_NONE */
	uint8_t blocked;    /* enum group_block: why it is wanted and not placed */
	const char *address_holder; /* GROUP_BLOCK_ANSWERED: who, until the next step; else "" */
	uint64_t online_us;	 /* for how long it is online */
	uint64_t retry_us; /* until it is tried again after it has failed; 0: not, or not known */
	node_mask failed_on;
	node_mask banned_on;	     /* by its gates (rule M8) */
	uint8_t unmet_prereq[NODES_MAX]; /* enum group_obstacle, of members and self */
	uint8_t local_unmet_prereq;	     /* as of the last CORE_EVENT_PREREQ */
	uint8_t storage_access;	     /* as of the last CORE_EVENT_STORAGE */
};
const char *unmet_prereq_to_string(enum unmet_prereq obstacle);
/* For people, between "group web " and " on n2". */
const char *unmet_prereq_description(enum unmet_prereq obstacle);
void core_get_group_info(const struct core *core, uint16_t group, ha_time now,
		     struct core_group_info *ret);
struct core_cluster_info {
	struct cluster_desired desired;
	uint64_t ratio_left_us;
	uint64_t timeout_us, lease_us; /* in force at this node */
};
void core_get_cluster_info(const struct core *core, ha_time now, struct core_cluster_info *ret);

/*
 * A number for the newest order that is known here about what `r` is about: a group, resource
 * or node, or all nodes. The next order changes it. A request with it as `value` is refused as busy
 * if another one came first. 0: orders of this kind have none.
 */
uint64_t core_get_request_revision(const struct core *core, const struct request *r);

struct core_fence_info {
	struct fence_target_record local;	     /* as this node tells it */
	uint8_t executor;	     /* who fences it, as far as is known here; NODE_NONE */
	uint8_t state;		     /* enum fence_state, of the executor */
	uint8_t level, try_number;   /* here, while RUNNING; both from 0 */
	uint32_t rounds;	     /* through all levels, that failed here */
	uint64_t wait_us;	     /* until it begins, or is tried again */
	uint64_t off_incarnation;		     /* newest incarnation known to be off */
	bool confirmed_by_admin;    /* the newest one, here (rule X11) */
	bool votes_discounted, was_synced_member;	     /* rule X9 */
	uint8_t check_by[NODES_MAX]; /* enum fence_check, by each node's word */
};
void core_get_fence_info(const struct core *core, uint8_t target, ha_time now,
		     struct core_fence_info *ret);
const char *fence_state_to_string(enum fence_state state);
const char *fence_check_to_string(enum fence_check check);

struct core_monitor_info {
	struct monitor_desired desired;
	uint8_t status;			     /* over all nodes: enum monitor_status */
	struct monitor_observed on[NODES_MAX]; /* UNUSED for nodes outside its list or the view */
};
void core_get_monitor_info(const struct core *core, uint16_t monitor, struct core_monitor_info *ret);
const char *monitor_status_to_string(enum monitor_status status);

struct core_volume_info {
	struct volume_desired desired;
	node_mask up_to_date; /* members that the volume could be given (rule U5) */
	bool maybe_stale;	    /* an absent node may have newer data than the row says (rule U11) */
	bool never_used;	    /* it has never been given to anybody: there are no data to lose */
	bool frozen;	    /* on this node: writes wait */
	bool at_other_site;	    /* another site has it in use, or may (rule Y5) */
	bool quiesced;	    /* `away`, and of its group only volumes still run on this node */
	struct volume_observed on[NODES_MAX]; /* of members and self; else zeros */
};
void core_get_volume_info(const struct core *core, uint8_t volume, struct core_volume_info *ret);
const char *replica_state_to_string(enum replica_state state);

/* State of a resource on `node` by its newest vector (or our own): enum resource_state. */
enum resource_state core_get_resource_state(const struct core *core, uint16_t resource, uint8_t node);
/* Whether the resource is being stopped on this node, or waits for its dependents to stop. */
bool core_resource_must_stop(const struct core *core, uint16_t resource);
/*
 * The other nodes on which the resource is not confirmed to be stopped: members that do not report
 * it offline or run an older version, and absent nodes of its group that are not known to be off
 * (rule E8).
 */
node_mask core_nodes_not_confirmed_stopped(const struct core *core, uint16_t resource);

/* Asserts the internal invariants. The simulator and debug builds call it after each step. */
void core_assert_invariants(const struct core *core);

#endif
