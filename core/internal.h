/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_INTERNAL_H
#define HF_CORE_INTERNAL_H

/*
 * The core's state. Its files are layers: calls.h lists them from the bottom to the top, and each
 * calls only files above it on that page. core.c steps them in a fixed order.
 */

#include "include/core.h"

#include <string.h>

#define EPOCH_BLOCK	    1000 /* epochs reserved on disk ahead of use (rule P2) */
#define REQUESTS_MAX	    16	 /* admin commands waiting at one node */
#define FLAPS_MAX	    8
#define STEP_PASSES_MAX	    16 /* passes of one step; more would be a loop without progress */
#define SMALL_CLUSTER_MAX		    8  /* more nodes than this tell of each other with their beats */
#define FULL_SYNC_REPEATS	    3  /* all rows to who may lack them, in case the first are lost */
#define STOP_RETRY_US	    (30 * USEC_PER_SEC)
#define FAILOVERS_HALTED    UINT8_MAX /* row.failovers: stopped for good by a final action (G14) */
#define CONFIRM_SECONDS_MAX (1ULL << 36) /* of the calendar: beyond, the clock is wrong */
#define CONFIRM_BLOCK_BITS  20		 /* of epochs that a person's word begins (rule X11) */
#define KILL_GRACE_US	    (10 * USEC_PER_SEC)
#define STORE_RETRY_US	    USEC_PER_SEC
/* a lease of this with the largest ratio is still a number that the wire carries */
#define LEASE_CONFIG_MAX_US (EPOCH_MAX / RATIO_MAX / 2)

/* What a peer's kernel answered (docs/kernel.md, K11). Silences are counted by rule D3. */
struct peer_responder {
	uint64_t incarnation; /* of its agent, in the newest answer; 0: none came */
	ha_time stamp;	      /* of the probe that was answered */
	uint64_t silence_us;  /* since that probe was sent */
	ha_time link_stamp[LINKS_MAX];
	uint64_t link_silence_us[LINKS_MAX];
	uint8_t paths;	   /* bit k: answers come by link k */
	bool daemon_gone;	   /* there is no agent */
	bool lease_valid;	   /* its lease is valid */
	bool daemon_late;	   /* its agent was late with a vector when the answer was made */
	uint64_t fips_blocked_epoch;	   /* no lease there by a view up to this one, now or later (rule Q6) */
	uint64_t age_us;   /* of its agent's last vector, counted on since the answer */
	uint64_t awake_us; /* since the first answer that said so, if it is not idle */
	uint64_t rtt_us;
	ha_time probed_at;	      /* when the last probe was sent */
	uint64_t base_rtt_us;    /* for the first answer, without a queue; 0: not known */
	ha_time queued_until; /* so long its last answer tells of a queue (rule D9) */
	/* what a probe grants to, and when that was received (K6) */
	uint64_t token, lease_epoch;
	ha_time received;
};

struct peer {
	struct heartbeat_header header; /* the newest verified one (rules D1, D2) */
	ha_time header_received;
	bool verified; /* `head` is valid */
	bool reachable;
	bool unresponsive; /* heard by the word of its kernel only (rule K11) */
	ha_time unresponsive_since;
	ha_time reachable_since;   /* while `heard` */
	ha_time outside_since; /* not in any view installed here; ZERO: it is, or none was */
	bool late;	       /* the warning of this silence has been given */
	bool isolated;	       /* the event of this isolation has been given */
	bool mismatch;
	bool config_differs, config_diff_logged;
	ha_time config_since;
	uint64_t silence_us; /* counted by rule D3 */
	uint64_t link_silence_us[LINKS_MAX];
	ha_time link_received[LINKS_MAX];	     /* the newest vector */
	uint64_t limit_us, link_limit_us[LINKS_MAX]; /* of these silences (rule R4) */
	uint8_t links_known;			     /* bit k: link k was heard at least once */
	uint8_t paths;

	uint64_t last_seen;	     /* newest incarnation ever heard, also before our start (rule P6) */
	ha_time last_seen_stamp; /* of the first vector of it */
	bool never_joined;	     /* as its newest vector said: it had nothing to forget */
	/* the newest authentic vector, verified or not: what we echo */
	uint64_t echo_incarnation, echo_sequence;
	ha_time echo_stamp, echo_received;

	ha_time lease_until;	     /* ours from this peer, on our clock (rule L2) */
	ha_time grant_expiry;	     /* our grants to it have surely run out then (rule L4) */
	uint64_t member_incarnation; /* when the accepted view was accepted */
	uint64_t excluded;	     /* newest epoch accepted here without it (rule L8) */
	uint64_t excluded_before;    /* the same, but for the newest accepted view */
	uint64_t included;	     /* newest epoch accepted here with it (rule Q5) */
	uint64_t revoking_delegation;	     /* number of the delegation that first left it out (K9) */
	struct peer_responder responder;

	struct fence_target_record fences[NODES_MAX]; /* what it says about fencing, by target */

	uint64_t left_incarnation; /* said STOPPED (rule Q3); 0: no */
	/* confirmed off (rule Q2); 0 with `fenced_at`: when no life of it was known; 0: no */
	uint64_t fenced_incarnation;
	ha_time fenced_at;  /* it was off at some time since then; ZERO: unknown when */
	ha_time incarnation_since; /* when `head.incarnation` was first verified */
	/* when it last stopped reporting OBSTACLE_MISSING for any group (rule E22) */
	ha_time prereq_restored_at;

	uint64_t observed_digest; /* of our copy of its rows below */
	bool observed_digest_stale;	/* the digest must be computed again */
	struct group_observed groups[GROUPS_MAX];
	struct resource_observed resources[RESOURCES_MAX];
	struct monitor_observed monitors[MONITORS_MAX];
	struct volume_observed volumes[VOLUMES_MAX];

	ha_time flaps[FLAPS_MAX];
	uint32_t n_flaps, strikes;
	ha_time quarantine_until;

	uint64_t sync_identity; /* of its knowledge of our rows: send.c */
	uint8_t full_syncs_due;     /* so often it is still sent all of them */
	uint8_t out_of_sync_beats;    /* beats since its rows of intents differ from ours */

	bool objects_differ; /* its indexes may mean other groups and resources than ours (C3) */
	ha_time objects_differ_since;
};

/* How far the final action of a failed start is; NOT_TAKEN: it was NONE, or suppressed. */
enum final_progress { FINAL_OPEN, FINAL_NOT_TAKEN, FINAL_TAKEN };

struct resource {
	uint8_t state;	      /* enum resource_state */
	uint8_t unmanaged;	      /* enum found_state, while OFFLINE (rule G22) */
	bool unmanaged_at_start, adopting; /* found when the agent started; found, and its start takes it over */
	bool misplaced;	      /* what was found is being stopped, and has not yet (rule G22) */
	uint8_t failures;
	uint8_t losses;	     /* after which it was started again here (rule G18) */
	uint8_t stop_tries;  /* at once, of the present stop (rules G15, E13) */
	uint8_t start_final; /* enum final_progress */
	uint8_t stop_final_attempt; /* in which the final action of a failed stop was taken */
	bool killed, standby;
	bool halted;	    /* by a final action, until the next order or start */
	bool stop;	    /* to be stopped though the group runs (rule G12) */
	bool restart;	    /* to be stopped, and then started again in place (rule M2) */
	bool failure_ignored;	    /* it failed, and its final action is to go on as if it had not */
	bool stop_overruled;	    /* a later order wants it to run: its stop need not succeed (G17) */
	uint32_t operation; /* in progress; 0: none */
	ha_time started;    /* that operation */
	ha_time deadline;   /* of that operation, or of the next stop retry */
};

/* The groups that this node could take are probed, and taken, in sets (rule A5). */
enum probe_set {
	PROBE_SET_NONE,	   /* not to be taken */
	PROBE_SET_PEER,	   /* the peer has reported it online or replied, or it has no address */
	PROBE_SET_UNKNOWN, /* no machine is known to hold its addresses */
	PROBE_SET_FOREIGN, /* a third machine has replied */
	PROBE_SET_COUNT_
};

/* Who answers for the floating IPs of a group, while this node is alone (rules A5, A6). */
struct address_probe_state {
	uint32_t operation; /* in progress; 0: none */
	ha_time sent;
	ha_time next;	/* it could not be probed, and is skipped until then */
	uint8_t set;	/* enum probe_set */
	uint8_t holder; /* enum probe_set: PEER, FOREIGN, or NONE if unknown */
	uint8_t valid_rounds;	/* valid rounds that probed it since it joined its set; saturates */
	uint16_t address_index;	/* selects one of its addresses */
	bool assigned;	/* `operation` probes an address that this node holds (rule A8) */
	bool yields;	/* the peer holds it too, and this node gives it up */
	bool claimed;	/* it may be taken: only in the step in which the claim ends */
	bool replied;
	bool replier_is_peer; /* `by` is one of the peer's hardware addresses */
	char replier[20];
};

/* The evidence that no machine holds the addresses of a set. */
struct probe_count {
	ha_time since;		     /* the first round without a reply; ZERO: none */
	ha_time next;		     /* after a reply, no round before then */
	uint16_t valid, lost;	     /* rounds since, by the fate of their control ping */
	uint16_t members, addressed; /* groups in the set; those of them with a floating IP */
	uint16_t cursor;	     /* the group that is probed next */
};

struct probe_round {
	uint32_t operation; /* of its control ping; 0: no round is open */
	ha_time sent, ends;
	uint16_t target; /* the group that is probed; UINT16_MAX: the set has no address */
	uint8_t set;	 /* enum probe_set */
	bool claim;
	bool echoed;  /* the control ping was answered */
	bool spoiled; /* a machine replied or claimed, or the probe could not be sent */
};

struct probing {
	struct probe_round round;
	struct probe_count count[PROBE_SET_COUNT_];
	ha_time next_round, next_assigned_probe;
	uint64_t rtt_us; /* of the newest ping */
	uint16_t last_assigned_group;
	bool peer_alive; /* it has replied to a probe although its heartbeats do not arrive */
};

struct pair_state {
	/* Rule A12: the peer may run without an arbiter. In memory, being written, and on disk. */
	bool stop_mark, stop_mark_in_flight, stop_mark_stored;
	bool awaits_logged;
	ha_time awaits_since;
	/* Rule A13 */
	uint64_t confirmed_lease; /* the lease_number for which the confirmation was given */
	ha_time reached_since;	  /* arbiters have replied without a break since then */
	bool arbiter_is_back;	  /* since the confirmation */
};

/* Slows down what is done at once the first time, but then ever more rarely. */
struct flap_damping {
	uint8_t doublings;
	ha_time at; /* last; ZERO: never */
};

/* Rules E21 to E23: this node has no path to a disk that the group uses here. */
struct storage_loss {
	uint8_t access;	  /* enum storage_access; if it is 0, only `gave_up` is valid */
	bool extended;	  /* `earliest` was postponed for a path that answers again */
	bool wait_logged; /* EVENT_STORAGE_WAIT */
	bool gave_up;	  /* the group's failure on this node is due to the loss */
	ha_time since;	  /* the disk last answered */
	ha_time earliest; /* the group is not handed over before this time */
};

struct group {
	uint8_t state;	 /* enum group_state */
	bool run;	 /* the goal: running here */
	bool urgent;	 /* stop: the lease is lost */
	bool exclusive;	 /* start: nobody else can have it */
	bool restarting; /* in place, by the recovery of a monitor */
	uint8_t failed_attempt;
	uint8_t failed_cause;  /* CAUSE_FAILURE or CAUSE_MONITOR, */
	uint16_t failed_by;    /* with MONITOR: which monitor, + 1; 0: not known */
	bool halted;	       /* by a final action, in that attempt: nobody is to have it (G14) */
	uint8_t tried_attempt; /* a failed stop was tried again for this one */
	uint8_t unmet_prereq;      /* enum group_obstacle, here */
	bool cut_off;	       /* rule A24 adds OBSTACLE_LINK to that */
	struct request_id last_request; /* the last command seen in its row */
	uint8_t cause;		 /* enum intent_cause of the goal */
	uint16_t first, n;	 /* its resources are neighbours in the configuration */
	uint16_t colocation_set;		 /* lowest group of those that share their node (rule G21) */
	/* where a gate of it fails, or has not said anything yet (rule M8) */
	node_mask banned_on, unchecked;
	/* of its preferences (M9): how many fail there, and where one has said nothing yet */
	uint16_t failed_preferences[NODES_MAX];
	node_mask preference_unchecked;
	ha_time since, goal_since;
	ha_time released_at; /* by a member that served it until then; ZERO: by none (rule G29) */
	/* as coordinator */
	uint8_t last_owner; /* before the row was revoked; NODE_NONE */
	uint8_t may_run_on;
	uint8_t no_target_attempt;
	bool conflict;
	bool stopping_misplaced;	/* stopped, but for something that was found here (G22) */
	bool in_transit; /* it has left its node for another one, before maintenance mode (O1) */
	uint8_t block_logged, block_attempt; /* the block of the last event, in which attempt */
	uint8_t wait_attempt;		   /* in which it began to wait for its start */
	bool waiting, wait_over, stop_waiting, stop_wait_over;
	ha_time worse_since;   /* another node is better by M9; ZERO: none is */
	struct flap_damping colocation_damping;   /* of its team (rule G21) */
	struct flap_damping failback_damping; /* to a node that it had left for want of a link (rule G16) */
	uint8_t retries;       /* how often its wait for another attempt has doubled (rule G20) */
	ha_time retry_at;      /* the next one; ZERO: it does not wait for it */
	ha_time wait_since, stop_wait_since;
	struct address_probe_state address_probe;
	struct storage_loss storage;
};

struct monitor {
	uint8_t result;   /* enum monitor_status: OFFLINE before the first one */
	bool run, failing; /* as its driver was told */
	bool suspended;	   /* as the last event said */
	bool result_logged;	   /* its verdict was logged, since it began to check */
	bool recovery_due;	   /* an error that nothing was done about yet */
	bool recovering;	   /* its recovery goes on: it does not check (rule M3) */
	uint8_t skips;	   /* bit of an enum monitor_skip: said since its last step or good check */
	bool final;	   /* taken or suppressed */
	bool untried; /* added while its target ran, and not well since: it may be wrong (M3) */
	uint8_t restarts, failovers;
	uint8_t step;	 /* enum recovery_stage that `script` comes before */
	uint32_t script; /* operation; 0: none */
	ha_time script_deadline, normal_since;
};

/* Whether a copy is to be promoted without the others (docs/volumes.md, rule U6). */
enum standalone_state {
	STANDALONE_NO,
	STANDALONE_REQUESTED,  /* they are cut off, then the row says so, then it is promoted */
	STANDALONE_REVERTING, /* it was not: the row is to say what it said before */
};

/* This node's copy of a volume. */
struct local_replica {
	bool reported;	   /* `report` is the newest one */
	bool directive_sent;	   /* the kernel was told `clearance` */
	bool waits;	   /* its start waits for the other copies to connect */
	bool ready;	   /* SOLO_ASKED, and the row says so, and is kept (rule U4a) */
	uint8_t standalone;	   /* enum solo */
	node_mask disconnected;	   /* were connected since `clearance`, and are not any more */
	node_mask previous_up_to_date;  /* what the row said when that began */
	node_mask missing; /* copies that were said to be, while this node has the volume */
	bool wait_logged;	   /* that writes wait for long */
	bool used;	   /* it was promoted or connected in this life of the agent */
	bool ran;	   /* its resource was online since SOLO_ASKED */
	/* rule U11: this node may have forgotten rows from before that epoch; UINT64_MAX: it was in
	 * no view since; 0: it has not */
	uint64_t maybe_stale_before;
	ha_time frozen_since;
	ha_time standalone_requested_at; /* SOLO_ASKED: when */
	struct replica_report report;
	struct replica_directive directive;
};

/* Whose final action it is; UINT16_MAX for what is not known. */
struct final_origin {
	uint16_t group, resource, monitor;
};

enum fence_cancel_reason { CANCEL_REACHABLE, CANCEL_WITHDRAWN, CANCEL_CONFIRMED_DOWN, CANCEL_SUSPENDED };

/* Of this node as executor, for one target (docs/fencing.md). */
struct fence_job {
	uint8_t state; /* enum fence_state */
	uint8_t level, tries;
	bool cancelled; /* the try was cancelled; its answer still comes */
	uint8_t cancel_reason;	/* it was cancelled (enum cancel) */
	uint8_t on_level;
	uint8_t unverified;    /* bit by level: it is not used and confirms nothing (rule X16) */
	uint32_t operation;    /* while RUNNING */
	uint32_t on_operation; /* switches it on again; 0: none */
	uint32_t rounds;       /* through all levels that failed, since it was heard or confirmed */
	uint64_t incarnation;  /* that a confirmation of this try is for */
	uint64_t epoch;	       /* of the installed view when it was ordered; 0: none */
	ha_time since, started, deadline, on_deadline;
	ha_time due;	  /* of the first try while DELAYED, of the next round after FAILED */
	ha_time power_check_at;  /* whether it is off, and needed (rule X15); ZERO: it is not */
	uint64_t power_check_interval_us; /* from there to the next time */
};

enum fence_reason { FENCE_REASON_GROUP, FENCE_REASON_EVEN_SPLIT };

/* Whose order it is: of the view's coordinator, of a tie's lowest node, or of one that is both. */
enum fence_mandate { FENCE_MANDATE_NONE, FENCE_MANDATE_VIEW, FENCE_MANDATE_EVEN_SPLIT, FENCE_MANDATE_BOTH };

struct pending_request {
	struct request request;
	uint64_t token;
	ha_time deadline;
	bool restarted; /* it made this node come back at once */
};

/* Nobody else can be active before `until`, if this site is by that term. */
struct site_lease {
	ha_time until;
	uint32_t term;
};

/* The other site, and the record in etcd (docs/sites.md). */
struct site {
	struct peer_site_report peer_report;
	ha_time peer_report_at; /* when that was said; ZERO: never */
	bool term_rejected[2];   /* the term that was told last is not taken: by the other site, in etcd */
	bool cold_start;     /* the whole cluster has started, and does not know what the other one did */
	/* the record */
	struct site_record record;
	ha_time read_at;	 /* when it was read last; ZERO: never */
	ha_time unchanged_since;	 /* it was watched without a break, and has not changed, since then */
	ha_time renewed; /* somebody else has written the same again; ZERO: not since `stands` */
	uint32_t round;	 /* in progress; 0: none */
	ha_time sent, next;
	bool writes;		  /* that round writes the record */
	struct site_record pending_record; /* what it writes */
	bool etcd_lost_logged;		  /* etcd does not answer: said */
	bool auto_failover;	  /* as it was last said */
	struct site_lease acquired_lease;	  /* by what this node has written, */
	struct site_lease lease;  /* and others who told it */
	ha_time peer_lease_until;	  /* this site will not begin to be active before (rule Z12) */
	bool peer_lease_logged;		  /* active by the other site's word: said */
	/* a switch */
	ha_time since;	/* the role is as it is */
	ha_time drained_at;	/* nothing of the active site runs here, nor can start; ZERO: it may */
	uint8_t undo;	/* enum site_undo: it is to be active again */
	bool handover_unsent;	/* nobody can have given the role away since it is to be */
	bool automatic; /* nobody ordered it */
	bool serves;
};

enum qdisk_lock_phase { DISK_IDLE, DISK_CLAIMING, DISK_HOLDING, DISK_CONTESTED };

/* What another node has written to the quorum disk. */
struct qdisk_peer_slot {
	struct qdisk_heartbeat slot; /* as last read */
	bool read;
	ha_time lock_since; /* the first read that showed what it says of the hold */
	ha_time written;    /* the newest read that showed something new; ZERO: none has */
	uint64_t locked_incarnation;	    /* the newest life that has written down a hold */
	ha_time expected;   /* since then its writes should be seen: it says so; ZERO: not */
};

/* The quorum disk (docs/disk.md). */
struct quorum_disk {
	uint8_t state;		    /* enum disk_state */
	uint8_t phase;		    /* enum disk_stage: what the newest round is for */
	bool inherited;		    /* `beat` goes on where the last life ended (rule B9) */
	uint64_t inherited_number;		    /* before that: the number in the slot, */
	ha_time inherited_number_at;	    /* and since when it stands there */
	bool can_serve;		    /* something that is wanted could be served in this half */
	uint32_t round, last_round; /* in progress; 0: none */
	ha_time sent, next;	    /* that round, or the last one; the next one */
	ha_time retry_at;	    /* after one that failed, not before */
	ha_time succeeded_at, claim_read_at;   /* the newest round that succeeded; before the last claim */
	ha_time no_claim_until;	    /* somebody may have a hold that the disk has lost */
	bool overtaken;		    /* somebody outside has had one since ours was renewed */
	uint64_t took_us;
	struct qdisk_heartbeat slot; /* as last written */
	ha_time stale_lock_until;    /* so long what is written down of a hold that ended may last */
	node_mask half;	       /* exactly half of the votes, that is left with this node; 0 */
	ha_time half_since;    /* when that began, or a rival was last faster */
	uint8_t yields;	       /* how often a rival was faster, in a row */
	node_mask against;     /* of the claim, or the hold */
	ha_time lock_until;    /* ZERO: it is not held */
	uint64_t epoch;	       /* of views by half, that the slot tells (rule B12) */
	uint64_t digest, digest_in_flight; /* of the rows in the state on the disk */
	bool replaces, replaced;	   /* that state, by this round; in this life */
	node_mask writers, disk_only;		   /* whose slots are written; of them, said */
	node_mask on_other_disk;		   /* who writes to another disk (rule B3a) */
	uint64_t poisoned[NODES_MAX];	   /* by node: the life that was told to end (rule B13) */
	uint64_t pill_incarnation;			   /* the life of ours that was told to end, */
	ha_time pill_read_at;		   /* when that was first read, */
	uint64_t pill_handled;		   /* and of which nothing more follows */
	struct qdisk_peer_slot seen[NODES_MAX];
};

/* docs/kernel.md, K19 to K22 */
struct offload_state {
	node_mask probers; /* as this node offers it; 0: it does not */
	bool on;	  /* all nodes offer it */
	ha_time since;	  /* it offers, or does not any more */
	node_mask tokens_needed;	  /* pacers of whose kernels it has no token since it woke up */
	bool grants_due;  /* such a token has just come */
	ha_time probed_at[OFFLOAD_NODES_MAX];
};

enum lease_phase { LEASE_RENEW, LEASE_BEGIN, LEASE_PHASE_COUNT_ };

/* Of heartbeats to one peer (rule L20). */
struct round_trip {
	uint64_t us;
	ha_time slow_since[LEASE_PHASE_COUNT_]; /* too long for that phase; ZERO: it is not */
};

/* connectivity.c */
struct connectivity_state {
	struct connectivity local;
	uint8_t summary;      /* connectivity_summary() in the last step */
	bool lossy;	      /* too many pings are lost, with hysteresis (rule A22) */
	bool recovering;      /* it was cut off, and the connection is not stable yet (A24) */
	ha_time lost_at;      /* the last step in which the arbiter was LOST; ZERO: none */
	ha_time behind_since; /* LOST here and GOOD on another node (rule A23); ZERO: not so */
	ha_time starved_at;   /* the last step in which grants were too late (rule L21) */
	struct round_trip round_trips[NODES_MAX];
};

struct clique_input {
	node_mask edges[NODES_MAX]; /* by node: its mutual neighbours among the candidates */
	uint8_t groups[NODES_MAX];  /* by node: how many it is to run */
	node_mask preferred;	    /* members of the newest installed view */
};

/* All that the clique follows from. Compared as bytes: no padding. */
struct clique_cache_key {
	node_mask reaches[NODES_MAX];	/* by node: whom of the candidates it hears */
	node_mask quarantines[NODES_MAX]; /* by node: whom it has in quarantine */
	node_mask candidates;
	node_mask members;	/* of the newest installed view */
	uint64_t discounted;	/* decides what a quorum is, */
	uint64_t locked_out;	/* and so do those against whom the quorum disk is held */
	uint64_t desired_digest; /* of the rows: who runs what */
};

/* What a change leaves to be done, in this step or soon after it. */
enum pending_work {
	TODO_PLACE = 1,	   /* the coordinator looks at who owns what */
	TODO_GROUPS = 2,   /* this node looks at its groups */
	TODO_MONITORS = 4, /* somebody's monitor has another status */
	TODO_PERSIST = 8,  /* something must be on disk */
	TODO_SEND = 16,	   /* others should hear of it at once */
	TODO_AGAIN = 32,   /* another pass of this step: earlier parts of it did not see this */
};

#define STAMP_WORDS 256

/* The life cycle of the local node: start-up, shutdown and final actions. */
struct core_node_state {
	/* The first incarnation of this process; it has lost no state since then. */
	uint64_t first_incarnation;
	ha_time started_at;
	/* The current incarnation is on disk (P1). */
	bool incarnation_stored;
	/* The node has been in a view since this process started. */
	bool has_joined;
	bool startup_logged;
	/* CORE_EVENT_PEER_WAS_ABSENT was received. */
	bool was_alone;
	/* CORE_EVENT_LEAVE was received. */
	bool leave_requested;
	/* CORE_ACTION_LEFT was issued. */
	bool left_reported;
	ha_time stopping_since;
	ha_time stopped_at;
	/* The request that made this node rejoin the cluster. */
	struct request_id start_request;
	/* A final action (F1) or CORE_EVENT_STAY_STOPPED has stopped the cluster service here. */
	bool stop_latched;
	/*
	 * The request in this node's record when the stop was latched. Only a newer one ends the
	 * stop.
	 */
	struct request_id stop_request;
	/*
	 * After CORE_EVENT_STAY_STOPPED: the incarnation that was stopped, whose records still
	 * apply. Otherwise 0.
	 */
	uint64_t stopped_incarnation;
	/*
	 * FINAL_SHUTDOWN or FINAL_REBOOT, to be issued once all groups have stopped; or FINAL_NONE.
	 */
	uint8_t power_action;
	bool power_issued;
	struct final_origin power_origin;
	/* Recent input was lost in a hot restart (K16), or has not been read yet (K21). */
	bool input_missed;
	/*
	 * The end and the length of the latest period in which the daemon did not run, beyond the
	 * part that counts as silence of its peers (D3).
	 */
	ha_time gap_end;
	uint64_t gap_us;
};

/* The configured nodes, their connectivity, and the agreement on views. */
struct core_membership_state {
	/* All nodes that have not been removed (J8). */
	node_mask configured;
	/* The highest epoch that this node has heard of. */
	uint64_t highest_epoch;
	/* The newest epoch accepted with a node that the accepted view excludes (Q5). */
	uint64_t left_out_epoch;
	/* The previously accepted view, which another node may or may not have installed (L8). */
	struct view unconfirmed_view;
	/* For each peer, the nodes that it reports as reachable. */
	node_mask reachable_from[NODES_MAX];
	/* The input of the last clique search, and its cached result. */
	struct clique_cache_key clique_key;
	node_mask clique;
	/* The proposed membership last changed, or a view was installed. */
	ha_time proposed_since;
	ha_time installed_at;
	/* The node began to take part in the membership protocol. */
	ha_time active_since;
};

/* Votes, and the evidence that lets exactly half of them continue (docs/fencing.md). */
struct core_quorum_state {
	uint32_t votes[NODES_MAX];
	uint32_t votes_total;
	/* Peers that have shared an installed view and its records with this incarnation. */
	node_mask synced_peers;
	/* Nodes that are known to be down, so that their votes are not required (X9). */
	node_mask discounted;
	/* Nodes that an administrator has confirmed as off, or has had fenced (X11, X12). */
	node_mask admin_confirmed;
};

/* Two nodes with an arbiter as their tiebreaker (A1 to A9). */
struct core_arbiter_state {
	/* The send time of the newest ping that an arbiter has answered. */
	ha_time last_ping_at;
	/*
	 * Since then the node has been able to run without its peer, with no break. ZERO: it is
	 * not.
	 */
	ha_time quorate_since;
	ha_time probe_deadline;
	struct probing probing;
	struct pair_state pair;
};

/* The local node's lease, without which it runs no group. */
struct core_lease_state {
	bool valid;
	ha_time until;
	/* The end of the lease as far as a quorum has granted it. */
	ha_time quorum_until;
	/* The lease continues only by the rule for an even split (L9), and that was logged. */
	bool by_even_split;
	/* Grants for timestamps up to this time are ignored (L7). */
	ha_time grants_after;
	/* Even while the lease is valid (K1). */
	uint64_t number;
	/* The contents of the last CORE_ACTION_LEASE. */
	struct {
		ha_time until;
		uint64_t number, epoch, installed;
	} reported;
	/* The longest lease duration for which a grant of this node may still be running. */
	uint64_t longest_us;
	/* Grants became shorter at this time, or the previous run ended. */
	ha_time shortened_at;
};

/* The leases that the BPF datapath may grant on behalf of this node (K8, K9). */
struct core_bpf_state {
	struct delegation delegation;
	/* Peers that may still receive grants from it, until the revocation is confirmed. */
	node_mask delegated;
	/* Those of them for which a heartbeat was built while the revocation was pending. */
	node_mask sent_while_revoking;
	/* The longest lease that it may be granting. */
	uint64_t longest_lease_us;
	/* The datapath may not have received the current delegation (K16). */
	bool must_resend;
};

/* Outgoing heartbeats. */
struct core_heartbeat_state {
	uint64_t sequence;
	/* One hashed bit for the timestamp of each heartbeat sent before the node joined (P6). */
	uint64_t sent_stamps[STAMP_WORDS];
	/* The next periodic heartbeat. */
	ha_time next_at;
	ha_time last_sent_at;
	/* A heartbeat or a probe was last due. */
	ha_time last_attempt_at;
	/* Detects changes that the peers have not been sent yet. */
	uint64_t sent_hash;
	/* The accepted epoch at the time of the last heartbeat. */
	uint64_t sent_epoch;
	/* The last change, on any node, that other nodes act on. */
	ha_time changed_at;
	struct heartbeat out;
};

/* The replicated records of the desired state, which the coordinator writes. */
struct core_desired_state {
	struct group_desired groups[GROUPS_MAX];
	struct node_desired nodes[NODES_MAX];
	struct monitor_desired monitors[MONITORS_MAX];
	struct volume_desired volumes[VOLUMES_MAX];
	struct cluster_desired cluster;
	/* Numbers the record versions within the installed epoch. */
	uint32_t version_counter;
	/* The records have been rewritten in the installed view (N3). */
	bool recommitted;
};

/* The timeout multiplier, which users know as the timeout ratio. */
struct core_ratio_state {
	/* The multiplier of the timeout and the lease that are in force (R5). */
	uint16_t applied;
	/* The multiplier in the cluster record expires then, by the local clock (R2). */
	ha_time until;
	/* Its remaining time was last written to disk. */
	ha_time stored_at;
	/* The multiplier that the drivers were last given; 0: none yet. */
	uint16_t reported;
	/* The same multiplier was set again. */
	bool renewed;
	/* The time since the local timeout became shorter, counted as silence is (R4). */
	uint64_t since_shrink_us;
};

/* A change of the configuration while the cluster runs. */
struct core_reconfig_state {
	/*
	 * The hash of the configuration that is prepared on this node, or 0. It is announced for as
	 * long as the change is in progress (C7).
	 */
	uint64_t ready_hash;
	/* The prepared configuration has other nodes or votes (J3). */
	bool changes_members;
	/* It has another takeover policy (J9). */
	bool changes_takeover;
	/* The nodes that it removes (J8). */
	node_mask removes;
	/* This node saw the agreement on the newest configuration. */
	ha_time agreed_at;
	/* The last change only removed nodes; all other votes are unchanged (J4). */
	bool only_removed;
	/* The generation whose record is known to have been on every disk (J9). */
	uint64_t durable_generation;
	/* The generation that was last passed to the daemon (C2). */
	uint64_t reported_generation;
};

/* Writes to the state file. A field ending in _in_flight belongs to the write in progress. */
struct core_persist_state {
	uint64_t generation;
	uint64_t generation_in_flight;
	/* Epochs up to this one are reserved on disk (P2). */
	uint64_t epoch_reserve;
	uint64_t reserve_in_flight;
	/* The value of lease.longest_us that is on disk. */
	uint64_t lease_max_us;
	uint64_t lease_max_in_flight;
	/* The digest of the records that are on disk. */
	uint64_t digest;
	uint64_t digest_in_flight;
	uint64_t incarnation_in_flight;
	/* A write is in progress. */
	bool busy;
	/* After a failed write, the next one waits until then. */
	ha_time retry_at;
};

/* Groups and their resources on this node. */
struct core_groups_state {
	struct group entries[GROUPS_MAX];
	struct resource resources[RESOURCES_MAX];
	/* A start has failed here permanently; another node may become eligible. */
	bool start_failed;
	/* A resource runs here that no daemon has started (G22). */
	bool has_unmanaged;
	ha_time deadline;
};

/* Monitors on this node, and a summary of those on all nodes. */
struct core_monitors_state {
	struct monitor entries[MONITORS_MAX];
	/* Nodes on which any monitor reports an error. */
	node_mask error_on;
	/* Nodes on which a critical monitor reports an error. */
	node_mask critical_on;
	ha_time deadline;
};

/* This node's replicas of volumes (docs/volumes.md). */
struct core_replicas_state {
	struct local_replica entries[VOLUMES_MAX];
	/*
	 * The nodes of quorum.synced_peers since whose entry there this node has known all volume
	 * records (U11a).
	 */
	node_mask known_peers;
	/* The epoch of the view from which the members of the view proposed here came. */
	uint64_t source_epoch;
	/* The records of volumes that are no longer in the configuration (P5). */
	struct stored_volume_record retired[VOLUMES_MAX];
	uint16_t n_retired;
};

/* The scheduler, which runs on the coordinator. */
struct core_placement_state {
	/*
	 * The view in which the whole cluster started, until its records are recommitted (G8).
	 * Otherwise 0.
	 */
	uint64_t cold_start_epoch;
	ha_time deadline;
	/* Absent nodes whose down confirmation has been logged. */
	node_mask down_logged;
	/* Absent nodes whose blocked floating IPs have been logged (Q6). */
	node_mask fips_blocked_logged;
	/* Absent nodes for which the wait for a confirmation has been logged. */
	node_mask wait_logged;
};

/* Administrators' commands that wait at this node. */
struct core_requests_state {
	struct pending_request queue[REQUESTS_MAX];
	uint32_t n_queued;
	/* The number in the newest request ID that this node has assigned. */
	uint32_t last_number;
};

/* Fencing (docs/fencing.md). */
struct core_fencing_state {
	/* On the coordinator: nodes whose down confirmation a group is waiting for (X1). */
	node_mask needed;
	/* Indexed by target. */
	struct fence_job jobs[NODES_MAX];
};

/* The complete state of one node. A hot restart maps it by field path (agent/layout.h). */
struct core {
	struct core_config cfg;
	uint8_t self;
	ha_time now;
	uint32_t last_operation; /* The ID of the newest operation given to a driver. */
	unsigned int todo;	 /* Bits of enum todo; changed only by todo() and todo_done(). */
	/* TODO_AGAIN was still set after SETTLE_MAX passes. core_check() reports this defect. */
	bool not_converged;
	struct core_actions *actions;

	struct core_node_state node;
	struct core_membership_state membership;
	struct connectivity_state connectivity;
	struct core_quorum_state quorum;
	struct core_arbiter_state arbiter;
	struct quorum_disk qdisk;
	struct core_lease_state lease;
	struct core_bpf_state bpf;
	struct core_heartbeat_state heartbeat;
	struct offload_state offload;
	struct core_desired_state desired;
	struct core_ratio_state ratio;
	struct core_reconfig_state reconfig;
	struct core_persist_state persist;
	struct core_groups_state groups;
	struct core_monitors_state monitors;
	struct core_replicas_state replicas;
	struct core_placement_state placement;
	struct core_requests_state requests;
	struct core_fencing_state fencing;
	struct site site;

	/*
	 * The local node has an entry too, so that most queries treat all nodes alike. Its header
	 * and records are the ones that it sends; core_vector() adds the fields that differ in each
	 * heartbeat. The local entry never counts as reachable.
	 */
	struct peer peers[NODES_MAX];
};

#define local_hb(c) (&(c)->peers[(c)->self].header)

static inline bool is_self(const struct core *c, unsigned int node)
{
	return node == c->self;
}

/* The other node: with an arbiter there are just two (rule A1). */
static inline uint8_t core_pair_peer(const struct core *c)
{
	return (uint8_t)node_mask_first(c->membership.configured & ~node_bit(c->self));
}

/* Of two nodes this one has the higher number. The other one need not have 0 (rule J8). */
static inline bool core_is_higher_of_pair(const struct core *c)
{
	return c->self > core_pair_peer(c);
}

/* The wait only lets groups start on their preferred nodes (S2). It is pointless for a peer that
 * the previous daemon had already found absent (K16a). */
static inline uint64_t core_startup_wait_us(const struct core *c)
{
	return c->node.was_alone ? 0 : c->cfg.startup_wait_us;
}

static inline bool is_coordinator(const struct core *c)
{
	return local_hb(c)->installed.epoch && local_hb(c)->installed.coordinator == c->self;
}

static inline bool view_equal(const struct view *a, const struct view *b)
{
	return a->epoch == b->epoch && a->members == b->members && a->coordinator == b->coordinator;
}

static inline bool request_id_equal(const struct request_id *a, const struct request_id *b)
{
	return a->node == b->node && a->incarnation == b->incarnation && a->number == b->number;
}

static inline bool object_name_equal(const char a[NAME_SIZE], const char b[NAME_SIZE])
{
	return strncmp(a, b, NAME_SIZE) == 0;
}

/* Resource `i` of the group is to be stopped although the group runs (G12). */
static inline bool record_stops_resource(const struct group_desired *record, unsigned int i)
{
	return record->stopped[i / 8] & 1U << i % 8;
}

static inline void record_set_resource_stop(struct group_desired *record, unsigned int i, bool stop)
{
	record->stopped[i / 8] =
		(uint8_t)((record->stopped[i / 8] & ~(1U << i % 8)) | (unsigned int)stop << i % 8);
}

/* The group is to stop: for good, or for a change of the configuration (C7). */
static inline bool record_stops_group(const struct group_desired *record)
{
	return record->target_state == TARGET_OFFLINE || record->paused;
}

/* 0 is left out: it means that nothing failed. */
static inline uint8_t next_attempt_number(uint8_t attempt)
{
	return attempt == UINT8_MAX ? 1 : (uint8_t)(attempt + 1);
}

#include "core/calls.h"

#endif
