/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_CORE_STATE_H
#define HF_AGENT_CORE_STATE_H

/*
 * The state of the core. The core's source files form layers, which agent/core/calls.h lists from
 * the lowest to the highest; each file calls only files that are listed before it.
 * agent/core/core.c steps them in a fixed order.
 */

#include "agent/core/qdisk_state.h"
#include "include/core.h"

#include <string.h>

#define EPOCH_BLOCK  1000 /* epochs reserved on disk ahead of use (rule P2) */
#define REQUESTS_MAX 16	  /* requests that can be queued on one node */
#define FLAPS_MAX    8
/*
 * The maximum number of evaluation passes in one step of the core. More would indicate a loop that
 * makes no progress.
 */
#define STEP_PASSES_MAX 16
/*
 * The largest cluster in which a change of reachability is sent at once. In larger clusters it
 * waits for the next periodic heartbeat.
 */
#define SMALL_CLUSTER_MAX 8
/* How many times all records are sent to a peer that may lack them, to allow for packet loss. */
#define FULL_SYNC_REPEATS 3
/* The first wait before a group that has failed everywhere is tried again (G20). */
#define START_RETRY_US (10 * USEC_PER_SEC)
#define STOP_RETRY_US  (30 * USEC_PER_SEC)
/* Value of group_desired.failovers: a final action has stopped the group permanently (G14). */
#define FAILOVERS_HALTED UINT8_MAX
/*
 * An administrator's confirmation that a node is off begins a new block of epochs (X11). This is
 * the base-2 logarithm of the block's size.
 */
#define CONFIRM_BLOCK_BITS 20
/*
 * An upper bound on the number of epochs that a node can have accepted without its peers'
 * knowledge.
 */
#define LOST_EPOCHS_BOUND (1ULL << 20)
#define KILL_GRACE_US	  (10 * USEC_PER_SEC)
#define STORE_RETRY_US	  USEC_PER_SEC
/*
 * The longest configurable lease. It still fits the wire format when multiplied by the largest
 * timeout multiplier.
 */
#define LEASE_CONFIG_MAX_US (EPOCH_MAX / RATIO_MAX / 2)

/*
 * The state learned from the replies of a peer's BPF responder (docs/design/kernel.md, K11). The
 * time without a reply is measured only while the local daemon runs (D3).
 */
struct peer_responder {
	/* incarnation of the peer's daemon in the newest reply; 0: no reply yet */
	uint64_t incarnation;
	ha_time stamp;	     /* send time of the probe that was answered */
	uint64_t silence_us; /* time since the answered probe was sent */
	ha_time link_stamp[LINKS_MAX];
	uint64_t link_silence_us[LINKS_MAX];
	uint8_t paths; /* Bit k is set if replies arrive on link k. */
	bool daemon_gone;
	bool lease_valid;
	bool daemon_late; /* The peer's daemon had missed a heartbeat at the time of the reply. */
	/*
	 * The peer's kernel has permanently blocked floating IPs for all leases from views up to
	 * this epoch (Q6).
	 */
	uint64_t fips_blocked_epoch;
	/* age of the daemon's last heartbeat, including the time since the reply */
	uint64_t age_us;
	/* time since the first reply that showed the daemon running; valid unless `daemon_late` */
	uint64_t awake_us;
	uint64_t rtt_us;
	ha_time probed_at;    /* when the last probe was sent */
	uint64_t base_rtt_us; /* usual time to the first reply without queueing delay; 0: unknown */
	ha_time queued_until; /* Until this time, the path to the peer counts as congested (D9). */
	/*
	 * The token and lease epoch from the peer's newest probe reply. The token is a timestamp of
	 * the peer's kernel. This node echoes it when it grants a lease in a probe, and counts the
	 * grant's expiry from `received` (K6).
	 */
	uint64_t token, lease_epoch;
	ha_time received;
};

struct peer {
	struct heartbeat_header header; /* the newest verified header (D1, D2) */
	ha_time header_received;
	/*
	 * The send time, on the peer's clock, and the arrival of the last heartbeat that caused a
	 * placement pass. Timers count from them, so that later heartbeats do not move a timer
	 * (T4). ZERO: no such heartbeat yet.
	 */
	ha_time news_stamp, news_received;
	bool verified; /* `header` is valid. */
	bool reachable;
	/* The peer's daemon is silent, but its BPF responder still answers (K11). */
	bool unresponsive;
	ha_time unresponsive_since;
	ha_time reachable_since; /* valid while `reachable` */
	/*
	 * The time since which the peer has not been a member of any view installed on this node.
	 * ZERO if the peer is a member, or if no view has been installed.
	 */
	ha_time outside_since;
	/* The warning about late heartbeats has been logged since the peer's last heartbeat. */
	bool late;
	/* The event that the peer is reachable but outside the view has been logged. */
	bool isolated;
	bool mismatch;
	bool config_differs, config_diff_logged;
	ha_time config_since;
	/* time since the peer's last heartbeat, counted only while this daemon runs (D3) */
	uint64_t silence_us;
	uint64_t link_silence_us[LINKS_MAX];
	ha_time link_received[LINKS_MAX]; /* arrival of the newest heartbeat on each link */
	/* timeouts for `silence_us` and `link_silence_us` (R4) */
	uint64_t limit_us, link_limit_us[LINKS_MAX];
	uint8_t links_known; /* Bit k is set if link k has ever delivered a heartbeat. */
	uint8_t paths;

	/* the peer's newest incarnation ever received, even before this daemon started (P6) */
	uint64_t last_seen;
	ha_time last_seen_stamp; /* timestamp of the first heartbeat from incarnation `last_seen` */
	/*
	 * The peer's newest heartbeat says that it has never joined a view, so it had no state to
	 * lose.
	 */
	bool never_joined;
	/* The newest authenticated heartbeat, verified or not, which our heartbeats echo. */
	uint64_t echo_incarnation, echo_sequence;
	ha_time echo_stamp, echo_received;

	ha_time lease_until;  /* end of this peer's grant to us, on our clock (L2) */
	ha_time grant_expiry; /* when our grants to this peer have certainly expired (L4) */
	/* the peer's incarnation when this node accepted the current view */
	uint64_t member_incarnation;
	/* epoch of the newest accepted view that excludes this peer (L8) */
	uint64_t excluded;
	uint64_t excluded_before; /* the value of `excluded` before the newest accepted view */
	/* epoch of the newest accepted view that includes this peer (Q5) */
	uint64_t included;
	/*
	 * The number of the first update of the BPF grant table that omitted this peer. The
	 * kernel's grants to the peer have ended once the kernel confirms that update (K9).
	 */
	uint64_t revoking_delegation;
	struct peer_responder responder;

	/* what the peer reports about fencing, indexed by target node */
	struct fence_target_record fences[NODES_MAX];

	/*
	 * The stored down confirmation, from here to `storage_fenced_epoch`. Only
	 * agent/core/quorum/down_record.c writes these fields.
	 */
	uint64_t left_incarnation; /* the incarnation that reported STOPPED (Q3); 0: none */
	/*
	 * The incarnation that is confirmed off (Q2), or 0. If it is 0 and `fenced_at` is set, the
	 * node was confirmed off while no incarnation was known.
	 */
	uint64_t fenced_incarnation;
	ha_time fenced_at; /* The node was off at some point after this time; ZERO: unknown. */
	/*
	 * If the node may only have been cut off from its storage, the epoch of the view for which
	 * that was established (X23); otherwise 0.
	 */
	uint64_t storage_fenced_epoch;

	ha_time incarnation_since; /* when `header.incarnation` was first verified */
	/*
	 * when the peer last reported that a group's missing prerequisite (PREREQ_MISSING) is
	 * available again (E22)
	 */
	ha_time prereq_restored_at;

	/* digest of the local copy of the peer's observed-state records */
	uint64_t observed_digest;
	bool observed_digest_stale; /* The digest must be recomputed. */
	struct group_observed groups[GROUPS_MAX];
	struct resource_observed resources[RESOURCES_MAX];
	struct monitor_observed monitors[MONITORS_MAX];
	struct volume_observed volumes[VOLUMES_MAX];

	ha_time flaps[FLAPS_MAX];
	uint32_t n_flaps, strikes;
	ha_time quarantine_until;

	/*
	 * A hash that changes when either node restarts or is reconfigured. The peer is then sent
	 * all records again (heartbeat_tx.c).
	 */
	uint64_t sync_identity;
	uint8_t full_syncs_due; /* how many more times all records are to be sent to the peer */
	/* number of heartbeats since the peer's desired-state records began to differ from ours */
	uint8_t out_of_sync_beats;

	/*
	 * The peer has other groups or resources configured, so its indexes may differ from ours
	 * (C3).
	 */
	bool objects_differ;
	ha_time objects_differ_since;
};

/*
 * The progress of the final action after a failed start. FINAL_OPEN means that the action has not
 * been considered yet. FINAL_NOT_TAKEN means that the action was FINAL_NONE or was suppressed.
 */
enum final_progress { FINAL_OPEN, FINAL_NOT_TAKEN, FINAL_TAKEN };

/* The readings of a disk's reservation since its group was parked (L43). */
struct reservation_reading {
	bool pending;
	/* When the last reading was sent, and the last good one; ZERO: there was none. */
	ha_time sent_at, confirmed_at;
	uint64_t sent_epoch, confirmed_epoch; /* the installed view at those times; 0: none */
};

struct resource {
	uint8_t state;	   /* enum resource_state */
	uint8_t unmanaged; /* enum unmanaged_state, while OFFLINE (G22) */
	/*
	 * `unmanaged_at_start`: the resource was found running when the daemon started. `adopting`:
	 * the start in progress takes over an instance that is already running.
	 */
	bool unmanaged_at_start, adopting;
	bool probe_failed; /* Still UNMANAGED_PROBING, because a probe gave no answer (G22b). */
	/*
	 * An administrator may have started the resource here during maintenance, so an agent or
	 * stop command that cannot run does not show that the resource is stopped (G37a).
	 */
	bool in_doubt;
	/* The resource was found running on the wrong node, and has not been stopped yet (G22). */
	bool misplaced;
	uint8_t failures;
	/* how often the resource has exited unexpectedly and been restarted here (G18) */
	uint8_t losses;
	uint8_t stop_tries;  /* immediate retries made so far for the current stop (G15, E13) */
	uint8_t start_final; /* enum final_progress */
	/* the group's start attempt in which the final action for a failed stop was taken */
	uint8_t stop_final_attempt;
	bool killed, standby;
	uint8_t upgrade; /* enum upgrade_phase, while ONLINE (G98) */
	uint8_t leak;	 /* enum leak_kind, as of the last check of this instance (K23) */
	/* An automatic attempt has repeated the failed start, without lasting success (G20a). */
	bool retried;
	/*
	 * A final action has stopped the resource. It stays stopped until an administrator starts
	 * it or the group starts again.
	 */
	bool halted;
	bool stop;    /* The resource must be stopped although its group runs (G12). */
	bool restart; /* The resource must be stopped and then restarted in place (M2). */
	/* The resource has failed, but is configured to let the group continue. */
	bool failure_ignored;
	/*
	 * The resource was requested to run again while it was stopping, so it is started even if
	 * the stop fails (G17).
	 */
	bool stop_overruled;
	uint32_t operation; /* the operation in progress; 0: none */
	ha_time started;    /* start time of `operation` */
	/* deadline of `operation`, or time of the next retry of a failed stop */
	ha_time deadline;
	struct reservation_reading reading;
};

/*
 * In a two-node cluster with an arbiter, the groups that this node could take over are divided into
 * sets, according to the last known holder of their floating IPs. The groups of a set share their
 * ARP or ND probes and are taken over together (A5).
 */
enum probe_set {
	PROBE_SET_NONE, /* the group is not to be taken over */
	/*
	 * groups that the peer has reported online or answered probes for, and groups without a
	 * floating IP
	 */
	PROBE_SET_PEER,
	PROBE_SET_UNKNOWN, /* no machine is known to hold the group's floating IPs */
	/* a machine outside the cluster has answered for one of the group's floating IPs */
	PROBE_SET_FOREIGN,
	PROBE_SET_COUNT_
};

/*
 * The state of the probes for a group's floating IPs while this node is without its peer (A5, A6).
 */
struct address_probe_state {
	uint32_t operation; /* ID of the probe in progress; 0: none */
	ha_time sent;
	ha_time next; /* after a probe could not be sent, the group is skipped until this time */
	uint8_t set;  /* enum probe_set */
	/*
	 * last known holder of the address: PROBE_SET_PEER, PROBE_SET_FOREIGN, or PROBE_SET_NONE if
	 * unknown
	 */
	uint8_t holder;
	/*
	 * number of valid probe rounds since the group joined its probe set (a saturating counter)
	 */
	uint8_t valid_rounds;
	uint16_t address_index; /* which of the group's floating IPs is probed */
	bool assigned;		/* `operation` probes an address that this node holds (rule A8) */
	bool yields; /* the peer holds the probed address too, so this node stops the group */
	/*
	 * The final probe round has succeeded, so the group may be taken over. The flag lasts for
	 * one core_step() call.
	 */
	bool claimed;
	bool replied;
	bool replier_is_peer; /* `replier` is one of the peer's hardware addresses */
	char replier[20];
};

/* The evidence collected so far that no machine holds the floating IPs of a probe set. */
struct probe_count {
	ha_time since; /* time of the first probe round without a reply; ZERO: none */
	ha_time next;  /* after a reply, the earliest time for the next round */
	/*
	 * The probe rounds after `since`: `valid` counts the rounds in which the arbiter answered
	 * the ping, and `lost` counts the others.
	 */
	uint16_t valid, lost;
	/* number of groups in the set, and how many of them have a floating IP */
	uint16_t members, addressed;
	uint16_t cursor; /* the group that is probed next */
};

struct probe_round {
	uint32_t operation; /* ID of the round's control ping to the arbiter; 0: no round is open */
	ha_time sent, ends;
	uint16_t target; /* the group that is probed; UINT16_MAX: the set has no address */
	uint8_t set;	 /* enum probe_set */
	bool claim;
	bool echoed; /* the arbiter has answered the round's control ping */
	/* the round does not count: a machine replied or claimed the address, or sending failed */
	bool spoiled;
};

struct probing {
	struct probe_round round;
	struct probe_count count[PROBE_SET_COUNT_];
	ha_time next_round, next_assigned_probe;
	uint64_t rtt_us; /* round-trip time of the newest ping to the arbiter */
	uint16_t last_assigned_group;
	/* the peer has replied to an address probe although its heartbeats do not arrive */
	bool peer_alive;
};

struct pair_state {
	/*
	 * The stop mark records that this node has stopped cleanly, which allows the peer to run
	 * without an arbiter (A12). The three fields hold the mark's value in memory, in the write
	 * in progress, and on disk.
	 */
	bool stop_mark, stop_mark_in_flight, stop_mark_stored;
	bool awaits_logged;
	ha_time awaits_since;
	/* The state of an administrator's confirmation that the peer is off (A13). */
	/*
	 * the value of lease.number that identifies the lease for which the confirmation is valid
	 */
	uint64_t confirmed_lease;
	/* start of the period in which an arbiter has answered pings continuously */
	ha_time reached_since;
	bool arbiter_is_back; /* an arbiter has become reachable again since the confirmation */
	ha_time detour_until; /* Until then, heartbeats are also sent through the gateway (A27). */
};

/*
 * Exponential backoff for automatic moves. The first move is immediate, and each repetition waits
 * longer.
 */
struct flap_damping {
	uint8_t doublings;
	ha_time at; /* time of the last move; ZERO: never */
};

/* The state of a group for which this node has lost all paths to one of its disks (E21 to E23). */
struct storage_loss {
	/* enum storage_access; while it is 0, all other fields except `gave_up` are unused */
	uint8_t access;
	bool extended;	  /* `earliest` was postponed because a storage path answers again */
	bool wait_logged; /* EVENT_STORAGE_WAIT has been logged */
	bool gave_up;	  /* the group has failed on this node because its disk was unreachable */
	ha_time since;	  /* when the disk last answered */
	ha_time earliest; /* the group is not handed over before this time */
};

struct group {
	uint8_t state;	 /* enum group_state */
	bool run;	 /* The group should run on this node. */
	bool urgent;	 /* The stop is urgent because the lease is lost. */
	bool exclusive;	 /* No other node can be running the group that is being started. */
	bool restarting; /* A monitor's recovery is restarting the group in place. */
	/* The restarts that count towards the group's limit, and the time of the last (G18a). */
	uint8_t restarts;
	ha_time restarted_at;
	uint8_t failed_attempt;
	uint8_t failed_cause; /* CAUSE_FAILURE or CAUSE_MONITOR */
	/* for CAUSE_MONITOR: index of the monitor that failed the group, plus 1; 0: unknown */
	uint16_t failed_by;
	/*
	 * A final action stopped the group in `failed_attempt`, and no other node may take it over
	 * (G14).
	 */
	bool halted;
	uint8_t tried_attempt;	/* the start attempt for which a failed stop was last retried */
	uint8_t unmet_prereq;	/* enum unmet_prereq, on this node */
	bool last_start_failed; /* as of the last CORE_EVENT_PREREQ (G16b) */
	/* This node is cut off from the clients, so the group reports PREREQ_NO_LINK (A24). */
	bool cut_off;
	uint8_t client_links;	  /* as of the last CORE_EVENT_CLIENT_LINKS (A28) */
	uint8_t holds[NODES_MAX]; /* enum hold_kind, as of the last CORE_EVENT_HOLD (G120) */
	/* the last request seen in the group's desired-state record */
	struct request_id last_request;
	uint8_t cause; /* why `run` last changed, as an enum placement_cause */
	/* Index of the group's first resource, and the number of its contiguous resources. */
	uint16_t first, n;
	/*
	 * Identifies the colocation set: the lowest index among the groups that are colocated with
	 * this one (G21).
	 */
	uint16_t colocation_set;
	uint16_t colocation_end; /* the highest index in the set, plus 1; 0: unknown */
	/*
	 * `banned_on`: the nodes on which a required location constraint fails. `unchecked`: the
	 * nodes on which such a constraint has no result yet (M8).
	 */
	node_mask banned_on, unchecked;
	/*
	 * Results of the group's preference monitors (M9): the total weight of the failing monitors
	 * on each node, and the set of nodes on which a monitor has no result yet.
	 */
	uint16_t failed_preferences[NODES_MAX];
	node_mask preference_unchecked;
	ha_time since, goal_since;
	/* When the parked group will be stopped; ZERO: it is not parked. `run` stays set (L30). */
	ha_time parked_until;
	/* The instance is parked, or is stopping only because a lease has ended (L33, L36). */
	bool outlasts_lease;
	bool spent;	      /* Such a stop has used up the assignment (L36). */
	bool was_parked;      /* The group is parked, or has been stopping since it was. */
	bool parked_in_start; /* The group was STARTING when it was last parked. */
	bool unfiltered;      /* as of the last CORE_EVENT_PREREQ */
	bool leak_unstored; /* A proven leak was found here, and is not in the record yet (K23). */
	/* when a member that was serving the group released it; ZERO: none did (G29) */
	ha_time released_at;
	/* A hung or failed disk keeps the group from stopping here (U15b, G100a); ZERO: no. */
	ha_time hung_since, hand_over_at;
	bool hang_logged;
	bool abandoned; /* This node gave up its lease, because the group cannot stop (U15c). */
	/* The remaining fields, up to `address_probe`, are used by the coordinator. */
	uint8_t last_owner; /* the owner before the group was unassigned, or NODE_NONE */
	uint8_t may_run_on;
	uint8_t no_target_attempt;
	/*
	 * The deadline for the database's last primary to report its state (U47). ZERO if the group
	 * has not begun to wait for that report.
	 */
	ha_time last_primary_due;
	bool conflict;
	/* The group is stopped except for an unmanaged resource that was found here (G22). */
	bool stopping_misplaced;
	/* The group began to move to another node before maintenance mode began (O1). */
	bool in_transit;
	/*
	 * `hands_off`: maintenance mode applies, so an administrator may start the group here by
	 * hand. `was_home`: the group was meant to run here at some time meanwhile (G37).
	 */
	bool hands_off, was_home;
	bool owner_hands_off; /* `hands_off` applies to the group's owner too. */
	/* Maintenance mode has ended, and other members may still run parts of the group (G37). */
	bool awaits_recheck;
	bool maintenance_logged; /* The start of maintenance mode (O8) was logged on this node. */
	/*
	 * The last logged reason why the group cannot be placed, and the start attempt in which it
	 * was logged.
	 */
	uint8_t block_logged, block_attempt;
	/* the attempt in which the group's start began to wait for another group */
	uint8_t wait_attempt;
	bool waiting, wait_over, stop_waiting, stop_wait_over;
	/*
	 * When the group's preference monitors began to favour another node (M9). ZERO if they
	 * favour no other node.
	 */
	ha_time worse_since;
	ha_time diskless_since; /* since when the owner has had no in-sync replica; ZERO: it has */
	/* The node to which the group could fail back, and since when (G9); ZERO: to none. */
	uint8_t failback_node;
	ha_time failback_since;
	/* when the coordinator completes an abandoned restart (G49); ZERO: it is not waiting */
	ha_time restart_due;
	/* delays repeated moves of the group's colocation set (G21) */
	struct flap_damping colocation_damping;
	/* Delays repeated failbacks to a node that the group left because of a lost link (G16). */
	struct flap_damping failback_damping;
	uint8_t retries;  /* how often the wait before a retry has doubled (G20) */
	ha_time retry_at; /* time of the next retry; ZERO: none is scheduled */
	ha_time wait_since, stop_wait_since;
	struct address_probe_state address_probe;
	struct storage_loss storage;
};

struct monitor {
	uint8_t result; /* enum monitor_status; MONITOR_OFFLINE before the first result */
	/* the last instructions to the monitor's driver: run the check, and simulate a failure */
	bool run, failing;
	bool suspended;	    /* whether the monitor was last logged as suspended */
	bool result_logged; /* A result has been logged since the monitor started. */
	bool recovery_due;  /* The monitor has reported an error that has not been handled yet. */
	/* A recovery is in progress, so the monitor's checks are paused (M3). */
	bool recovering;
	/*
	 * The reasons for skipping recovery that have been logged since the last recovery step or
	 * successful check, with one bit for each enum monitor_skip.
	 */
	uint8_t skips;
	bool final; /* The monitor's final action was taken or suppressed. */
	/*
	 * The monitor was added while its target was already running, and no check has passed yet.
	 * The monitor may be misconfigured (M3).
	 */
	bool untried;
	uint8_t restarts, failovers;
	uint8_t step; /* the enum recovery_step to take when the pre-recovery hook has finished */
	uint32_t script; /* operation number of the running pre-recovery hook; 0: none */
	ha_time script_deadline, normal_since;
};

/* Whether the local replica is to be promoted without the others (docs/design/volumes.md, U6). */
enum standalone_state {
	STANDALONE_NO,
	/* The peers are disconnected, then the record is updated, then the replica is promoted. */
	STANDALONE_REQUESTED,
	STANDALONE_REVERTING, /* The promotion did not happen, so the record must be restored. */
};

/* This node's replica of a volume. */
struct local_replica {
	bool reported; /* `report` is current. */
	/* `directive` has been sent to the process that manages the replica. */
	bool directive_sent;
	bool waits; /* The volume's start waits for the other replicas to connect. */
	/* The volume's record confirms the standalone promotion and is safely on disk (U4a). */
	bool ready;
	uint8_t standalone; /* enum standalone_state */
	/* peers that have disconnected since the last instruction to the volume helper */
	node_mask disconnected;
	/* the up-to-date replicas in the record before standalone promotion was requested */
	node_mask previous_up_to_date;
	/* replicas that were logged as missing while this node owns the volume */
	node_mask missing;
	bool wait_logged; /* The long suspension of writes has been logged. */
	bool used;	  /* The replica was promoted or connected during this run of the daemon. */
	/* The volume's resource has been online since standalone promotion was requested. */
	bool ran;
	/*
	 * This node may have lost records that were written before this epoch (U11). The value is
	 * UINT64_MAX if the node has not joined a view since the loss, and 0 if no records were
	 * lost.
	 */
	uint64_t maybe_stale_before;
	ha_time frozen_since;
	ha_time standalone_requested_at;
	/* Databases only (agent/core/replica/database.c). */
	ha_time primary_until; /* when the replica was last the primary */
	/* when this node began to wait for the WAL positions of the other replicas */
	ha_time comparing_since;
	ha_time position_due; /* when a missing position counts as a failure; ZERO: never */
	bool role_outdated;   /* The resource has been stopped since the role was last asked for. */
	bool behind_logged;
	bool comparing;	  /* `comparing_since` is valid. */
	bool position_ok; /* the last result of database_may_promote() */
	/* Clones only: the lowest position with which a replica may join the in-sync set (G75). */
	struct log_position required_position;
	/* DRBD volumes only (agent/core/replica/stamp.c). */
	node_mask stamps_heard; /* the nodes whose remembered stamps have arrived */
	/* the remembered stamp with which the other replica's node has compared its own */
	uint64_t peer_checked_stamp;
	struct replica_report report;
	struct replica_directive directive;
};

/* The objects that caused a final action. Unknown indexes are UINT16_MAX. */
struct final_origin {
	uint16_t group, resource, monitor;
};

enum fence_cancel_reason {
	CANCEL_REACHABLE,
	CANCEL_WITHDRAWN,
	CANCEL_CONFIRMED_DOWN,
	CANCEL_SUSPENDED
};

/* This node's state as the fence executor for one target (docs/design/fencing.md). */
struct fence_job {
	uint8_t state; /* enum fence_state */
	uint8_t level, tries;
	bool cancelled;	       /* The attempt was cancelled, but its result is still outstanding. */
	uint8_t cancel_reason; /* enum fence_cancel_reason */
	uint8_t on_level;
	/*
	 * One bit for each unverified fencing level. Such a level is not used, and its power
	 * readings are not trusted (X16).
	 */
	uint8_t unverified;
	uint32_t operation;    /* ID of the power-off operation, while the state is FENCE_RUNNING */
	uint32_t on_operation; /* the operation that powers the target on again; 0: none */
	/*
	 * failed passes through all fencing levels since the target was last reachable or confirmed
	 * off
	 */
	uint32_t rounds;
	uint64_t incarnation; /* the target's incarnation that this attempt would confirm off */
	uint64_t epoch;	      /* epoch of the installed view when fencing was requested; 0: none */
	ha_time since, started, deadline, on_deadline;
	/*
	 * In FENCE_DELAYED, the time of the next attempt. In FENCE_FAILED, the time of the next
	 * pass through the fencing levels.
	 */
	ha_time due;
	/*
	 * When to check next whether the target is off, in order to power it on for a group that
	 * needs it (X15). ZERO if no group needs the target.
	 */
	ha_time power_check_at;
	/* the delay from the check at `power_check_at` to the following check */
	uint64_t power_check_interval_us;
	/*
	 * When a power-off that this node's view has requested must have taken effect, whichever
	 * member sent it (X7c). ZERO if there is no recent request.
	 */
	ha_time request_settles_at;
};

enum fence_reason { FENCE_REASON_GROUP, FENCE_REASON_EVEN_SPLIT };

/*
 * Why this node may fence a target: the coordinator has chosen this node as the executor, or this
 * node has the lowest number in its half of an even split. Both reasons can apply.
 */
enum fence_mandate {
	FENCE_MANDATE_NONE,
	FENCE_MANDATE_VIEW,
	FENCE_MANDATE_EVEN_SPLIT,
	FENCE_MANDATE_BOTH
};

struct pending_request {
	struct request request;
	uint64_t token;
	ha_time deadline;
	/* The request restarted this node's cluster service as soon as it was submitted. */
	bool restarted;
};

/* If this site is active in `term`, no other site can become active before `until`. */
struct site_lease {
	ha_time until;
	uint32_t term;
};

/* The other site, and the record in etcd (docs/design/sites.md). */
struct site {
	struct peer_site_report peer_report;
	ha_time peer_report_at; /* when the other site's last report arrived; ZERO: never */
	/*
	 * The last site term received was rejected as too far ahead: [0] from the other site, [1]
	 * from etcd.
	 */
	bool term_rejected[2];
	/*
	 * The whole cluster has just started, and does not know whether the other site became
	 * active while it was down.
	 */
	bool cold_start;
	/* The site record as last read from etcd. */
	struct site_record record;
	ha_time read_at; /* time of the last read; ZERO: never */
	/* The record has been watched continuously and has not changed since this time. */
	ha_time unchanged_since;
	/* when another writer renewed the record; ZERO: not since `unchanged_since` */
	ha_time renewed;
	uint32_t round; /* the etcd operation in progress; 0: none */
	ha_time sent, next;
	bool writes;			   /* The etcd operation in progress is a write. */
	struct site_record pending_record; /* the site record that is being written to etcd */
	bool etcd_lost_logged;
	/* whether automatic site failover is enabled, as last reported by the etcd helper */
	bool auto_failover;
	struct site_lease acquired_lease; /* the site lease that this node acquired itself */
	struct site_lease lease;	  /* the site lease, including what peers have reported */
	/*
	 * End of the lease granted to the other site. This site will not become active before then
	 * (Z12).
	 */
	ha_time peer_lease_until;
	/* The event that this site is running on a lease from the other site has been logged. */
	bool peer_lease_logged;
	/* The remaining fields describe the site switchover in progress. */
	ha_time since; /* time of the last role change */
	/*
	 * The time since which all groups that require the active site have been stopped and unable
	 * to start here. ZERO if one of them may be running.
	 */
	ha_time drained_at;
	uint8_t undo; /* enum site_undo: why this site must become active again */
	/*
	 * True if the etcd write that hands the active role to the other site is known not to have
	 * been sent in this switchover.
	 */
	bool handover_unsent;
	bool automatic; /* The switchover was not requested by an administrator. */
	bool serves;
};

/* Heartbeat offload (docs/design/kernel.md, K19 to K22). */
struct offload_state {
	/* the nodes that send probes in this node's offload proposal; 0: it proposes no offload */
	node_mask probers;
	bool on;       /* All nodes propose the same offload, so it is in force. */
	ha_time since; /* when this node made or withdrew its proposal */
	/*
	 * The probing nodes that have not answered a probe since the local daemon woke up. The
	 * token in the reply is needed to grant them a lease.
	 */
	node_mask tokens_needed;
	/*
	 * A lease token has just arrived from a node in `tokens_needed`, which must now be sent a
	 * grant.
	 */
	bool grants_due;
	ha_time probed_at[OFFLOAD_NODES_MAX];
};

enum lease_phase { LEASE_RENEW, LEASE_BEGIN, LEASE_PHASE_COUNT_ };

/* The round trip of heartbeats to one peer (L20). */
struct round_trip {
	uint64_t us;
	/*
	 * For renewing and for acquiring a lease: the time since which the round trip has been too
	 * slow, or ZERO.
	 */
	ha_time slow_since[LEASE_PHASE_COUNT_];
};

/* A heartbeat link on the network of a group's clients (A28). */
struct client_link {
	/* since when this node has reached no node on the link while others do, or ZERO */
	ha_time behind_since;
	ha_time silent_at; /* when this node last reached no node on the link */
};

/* The state of agent/core/membership/connectivity.c. */
struct connectivity_state {
	struct connectivity local;
	/* result of connectivity_placement_bits() in the previous step of the core */
	uint8_t summary;
	bool lossy; /* too many pings to the arbiter are lost, with hysteresis (A22) */
	/* this node was cut off from the arbiter, and the connection is not stable yet (A24) */
	bool recovering;
	ha_time lost_at; /* when the arbiter last counted as lost; ZERO: never */
	/*
	 * when this node found that it has lost the arbiter while another node still reaches it
	 * (A23), or ZERO
	 */
	ha_time behind_since;
	ha_time starved_at; /* when lease grants last arrived too late (L21) */
	struct round_trip round_trips[NODES_MAX];
	struct client_link client_links[LINKS_MAX];
	/* Masks of links: those on which this node is cut off, and those not yet stable. */
	uint8_t cut_links, recovering_links;
	uint8_t used_links; /* the union of the groups' `client_links` */
};

struct clique_input {
	/* for each node, the candidates with which it has two-way connectivity */
	node_mask edges[NODES_MAX];
	uint8_t groups[NODES_MAX]; /* for each node, the number of groups assigned to it */
	node_mask preferred;	   /* members of the newest installed view */
};

/* All inputs of the clique search. The struct is compared with memcmp(), so it must have no
 * padding. */
struct clique_cache_key {
	node_mask reaches[NODES_MAX];	  /* for each node, the candidates that it can reach */
	node_mask quarantines[NODES_MAX]; /* for each node, the nodes that it has quarantined */
	node_mask candidates;
	node_mask members;   /* members of the newest installed view */
	uint64_t discounted; /* nodes known to be down, whose votes a quorum does not need */
	/* nodes that the quorum disk lock excludes, whose votes a quorum does not need either */
	uint64_t locked_out;
	/* digest of the records, which covers the assignment of groups to nodes */
	uint64_t desired_digest;
};

/*
 * Flags for follow-up work after a state change. The work is done in the current step or soon
 * afterwards.
 */
enum pending_work {
	TODO_PLACE = 1,	   /* The coordinator must re-evaluate placement. */
	TODO_GROUPS = 2,   /* This node must re-evaluate its groups. */
	TODO_MONITORS = 4, /* A monitor's status has changed on some node. */
	TODO_PERSIST = 8,  /* The durable state must be written. */
	TODO_SEND = 16,	   /* Peers must be sent a heartbeat promptly. */
	/* This step needs another pass, because earlier stages have not seen the change. */
	TODO_AGAIN = 32,
};

#define STAMP_WORDS 256

/* The life cycle of the local node: start-up, shutdown and final actions. */
struct core_node_state {
	/*
	 * The incarnation with which this process started. The node has lost no state since then.
	 */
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
	/* Since when only a change of the voters has delayed the stop (V13), or ZERO. */
	ha_time awaits_voters_since;
	/* The request that made this node rejoin the cluster. */
	struct request_id start_request;
	/* A final action (F1) or CORE_EVENT_STAY_STOPPED has stopped the cluster service here. */
	bool stop_latched;
	/*
	 * The ID of the last administrator's request for this node at the time when `stop_latched`
	 * was set. Only a later start request ends the stop.
	 */
	struct request_id stop_request;
	/*
	 * After CORE_EVENT_STAY_STOPPED, the incarnation that was stopped; 0 without that event. A
	 * start request for that incarnation also applies to the current incarnation.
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
	/* No step has run since a hot restart (K16). */
	bool just_resumed;
	/*
	 * The end time and the duration of this daemon's latest stall. The duration excludes the
	 * part that was counted towards the peers' heartbeat timeouts (D3).
	 */
	ha_time gap_end;
	uint64_t gap_us;
};

/* The configured nodes, their connectivity, and the agreement on views. */
struct core_membership_state {
	/* All nodes that have not been removed (J8). */
	node_mask configured;
	/* The witness without the cluster key, if there is one (WT1). */
	node_mask keyless;
	/* The highest epoch that this node has heard of. */
	uint64_t highest_epoch;
	/*
	 * The epoch of the newest view accepted by this node that contained a node which the
	 * currently accepted view excludes (Q5).
	 */
	uint64_t left_out_epoch;
	/* The previously accepted view, which another node may or may not have installed (L8). */
	struct view unconfirmed_view;
	/* The voters and the next voters at the time of this node's last proposal (V11). */
	node_mask proposal_voters, proposal_next_voters;
	/* For each peer, the nodes that it reports as reachable. */
	node_mask reachable_from[NODES_MAX];
	/* The input of the last clique search, and its cached result. */
	struct clique_cache_key clique_key;
	node_mask clique;
	/* When the proposed membership last changed, or a view was last installed. */
	ha_time proposed_since;
	ha_time installed_at;
	/* When this node last installed a view after it had none. */
	ha_time quorate_since;
	/* An earlier run may have received records up to this epoch without storing them (L31). */
	uint64_t forgotten_epoch;
	/* The newest accepted view whose coordinator does not read `may_continue` (L35). */
	uint64_t unproven_epoch;
	/*
	 * With an arbiter: this node has neither restarted nor started a group alone since it last
	 * shared the records of a view with its peer (L39).
	 */
	bool vouches_for_peer;
	/* Until then no view without a majority is proposed; ZERO: no wait has begun (L39). */
	ha_time stragglers_until;
	/* When the node began to take part in the membership protocol. */
	ha_time active_since;
};

/*
 * Vote counts, and the evidence that allows nodes with exactly half of the votes to continue
 * (docs/design/fencing.md).
 */
struct core_quorum_state {
	uint32_t votes[NODES_MAX];
	uint32_t votes_total;
	/* Peers that have shared an installed view and its records with this incarnation. */
	node_mask synced_peers;
	/* Nodes that are known to be down, so that their votes are not required (X9). */
	node_mask discounted;
	/* Nodes that an administrator has confirmed as off, or has had fenced (X11, X12). */
	node_mask admin_confirmed;
	/* On the coordinator: since when a departure has called for fewer voters (V13), or ZERO. */
	ha_time departure_since;
	/* This incarnation has installed a view, or was given a quorum by force (V19). */
	bool has_had_view;
};

/* Two nodes with an arbiter as their tiebreaker (A1 to A9). */
struct core_arbiter_state {
	/* The send time of the newest ping that an arbiter has answered. */
	ha_time last_ping_at;
	/*
	 * The start of the current period in which this node may run without its peer. ZERO if it
	 * currently may not.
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
	/* The end of the lease, counting only grants from a quorum. */
	ha_time quorum_until;
	/*
	 * The lease is supported by only half of the votes (L9), and the event for that has been
	 * logged.
	 */
	bool by_even_split;
	/* Grants for timestamps up to this time are ignored (L7). */
	ha_time grants_after;
	/* The short losses of the lease since `losses_since`, and the longest of them (L22). */
	uint32_t short_losses;
	ha_time losses_since;
	uint64_t longest_loss_us;
	/*
	 * A counter that is incremented whenever the lease is acquired or lost, and thus identifies
	 * the current lease. The counter is an even number while the lease is valid, and odd at all
	 * other times (K1).
	 */
	uint64_t number;
	/* The votes before the present membership change, while they extend this lease (J12). */
	struct {
		bool count;
		uint32_t votes[NODES_MAX];
		/* The end of the lease, counting only their majorities. */
		ha_time until;
	} former;
	/* The contents of the last CORE_ACTION_LEASE. */
	struct {
		ha_time until;
		uint64_t number, epoch, installed;
		bool daemon_only, by_former_votes;
	} reported;
	/* The longest duration among this node's grants that may not have expired yet. */
	uint64_t longest_us;
	/*
	 * When this node's grants last became shorter, or when the previous run of the daemon
	 * ended.
	 */
	ha_time shortened_at;
};

/* The leases that the BPF datapath may grant on behalf of this node (K8, K9). */
struct core_bpf_state {
	struct delegation delegation;
	/*
	 * Peers to which the BPF datapath may still grant leases. A peer stays in the set until the
	 * revocation is confirmed.
	 */
	node_mask delegated;
	/*
	 * The peers in `delegated` that were sent a heartbeat while the revocation of their
	 * delegation was pending.
	 */
	node_mask sent_while_revoking;
	/* The longest lease that the BPF datapath may be granting. */
	uint64_t longest_lease_us;
	/* The datapath may not have received the current delegation (K16). */
	bool must_resend;
};

/* Outgoing heartbeats. */
struct core_heartbeat_state {
	uint64_t sequence;
	/*
	 * A hashed bit set of the timestamps of all heartbeats that this node sent before it joined
	 * a view. It is used to detect state loss (P6).
	 */
	uint64_t sent_stamps[STAMP_WORDS];
	/* The timestamp of the newest heartbeat. */
	ha_time last_stamp;
	/* When the next periodic heartbeat is due. */
	ha_time next_at;
	ha_time last_sent_at;
	/* When a heartbeat or a probe was last due. */
	ha_time last_attempt_at;
	/*
	 * Hash of the state that was last sent, used to detect changes that the peers do not know
	 * yet.
	 */
	uint64_t sent_hash;
	/* The accepted epoch at the time of the last heartbeat. */
	uint64_t sent_epoch;
	/* When any node's state last changed in a way that other nodes act on. */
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
	/* The coordinator has rewritten all records with the epoch of the installed view (N3). */
	bool recommitted;
};

/* The timeout multiplier, which users know as the timeout ratio. */
struct core_ratio_state {
	/* The multiplier that currently applies to this node's timeout and lease (R5). */
	uint16_t applied;
	/* When the multiplier in the cluster record expires, by the local clock (R2). */
	ha_time until;
	/* When the multiplier's remaining time was last written to disk. */
	ha_time stored_at;
	/* The multiplier that the drivers were last given; 0: none yet. */
	uint16_t reported;
	/* The timeout multiplier was set again to its current value. */
	bool renewed;
	/*
	 * The time since the local timeout became shorter, counted only while the daemon runs (R4).
	 */
	uint64_t since_shrink_us;
};

/* A change of the configuration while the cluster runs. */
struct core_reconfig_state {
	/*
	 * The hash of the configuration that is prepared on this node, or 0. The hash is announced
	 * for as long as the change is in progress (C7).
	 */
	uint64_t ready_hash;
	/* The prepared configuration has other nodes or votes (J3). */
	bool changes_members;
	/* The prepared configuration has another `takeover`, or margin for watchdogs (J9, J11). */
	bool changes_takeover;
	/* The nodes that the prepared configuration removes (J8). */
	node_mask removes;
	/* Bit g: the prepared configuration changes or removes a resource of group g (C4). */
	uint64_t affected_groups[GROUPS_MAX / 64];
	bool blocked; /* CORE_EVENT_CONFIG_BLOCKED has arrived for the prepared configuration. */
	/* When this node learned that the newest configuration had been agreed. */
	ha_time agreed_at;
	/* The last change only removed nodes; all other votes are unchanged (J4). */
	bool only_removed;
	/*
	 * The configuration generation whose record is known to have been on every member's disk
	 * (J9).
	 */
	uint64_t durable_generation;
	/* The configuration generation that the daemon was last told to apply (C2). */
	uint64_t reported_generation;
	/* The promised epoch at the time when this node last changed its configuration. */
	uint64_t applied_epoch;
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
	/* The earliest time of the next write after a failed one. */
	ha_time retry_at;
};

/* Groups and their resources on this node. */
struct core_groups_state {
	struct group entries[GROUPS_MAX];
	struct resource resources[RESOURCES_MAX];
	/*
	 * A resource has used up its start retries here. Its group may still fail over if another
	 * node becomes eligible.
	 */
	bool start_failed;
	/* A resource runs here that no daemon has started (G22), or may run elsewhere (G37). */
	bool has_unmanaged;
	ha_time deadline;
};

/* Monitors on this node, and a summary of the monitors on all nodes. */
struct core_monitors_state {
	struct monitor entries[MONITORS_MAX];
	/* Nodes on which any monitor reports an error. */
	node_mask error_on;
	/* Nodes on which a critical monitor reports an error. */
	node_mask critical_on;
	ha_time deadline;
};

/* This node's replicas of volumes (docs/design/volumes.md). */
struct core_replicas_state {
	struct local_replica entries[VOLUMES_MAX];
	/*
	 * The peers that have shared a view and its records with this node while all its volume
	 * records were current (U11a).
	 */
	node_mask known_peers;
	/*
	 * The epoch of the newest view that any member had installed when this node last proposed a
	 * view.
	 */
	uint64_t source_epoch;
	/* The records of volumes that are no longer in the configuration (P5). */
	struct stored_volume_record retired[VOLUMES_MAX];
	uint16_t n_retired;
	bool positions_unsaved; /* An acknowledged position is newer than the state file (U30). */
	ha_time save_positions_at; /* the earliest time for writing the unsaved WAL positions */
};

/* The scheduler, which runs on the coordinator. */
struct core_placement_state {
	/*
	 * The epoch of the view in which the whole cluster started, or 0. Reset to 0 once the
	 * coordinator has rewritten the records in that view (G8).
	 */
	uint64_t cold_start_epoch;
	ha_time deadline;
	/* Absent nodes whose down confirmation has been logged. */
	node_mask down_logged;
	/* Absent nodes whose blocked floating IPs have been logged (Q6). */
	node_mask fips_blocked_logged;
	/* Absent nodes for which the wait for a down confirmation has already been logged. */
	node_mask wait_logged;
};

/* Administrators' commands that wait at this node. */
struct core_requests_state {
	struct pending_request queue[REQUESTS_MAX];
	uint32_t n_queued;
	/* The number in the newest request ID that this node has assigned. */
	uint32_t last_number;
};

/* Fencing (docs/design/fencing.md). */
struct core_fencing_state {
	/* On the coordinator: nodes whose down confirmation a group is waiting for (X1). */
	node_mask needed;
	/* The fencing jobs, indexed by target node. */
	struct fence_job jobs[NODES_MAX];
};

enum snapshot_state {
	SNAPSHOT_NOT_READ,
	SNAPSHOT_UNREADABLE,   /* The seal is invalid (WT9). */
	SNAPSHOT_OTHER_CONFIG, /* The writer had other nodes or objects (WT8). */
	SNAPSHOT_MERGED,
};

/* The last snapshot that a data node has fetched from the witness. */
struct read_snapshot {
	struct snapshot_id id;
	uint8_t state; /* enum snapshot_state */
	/* The remaining fields are copies from the snapshot, or zeros if it is unreadable. */
	uint64_t safety_hash, objects_hash;
	struct cluster_desired cluster;
	uint64_t ratio_left_us;
};

/* The last snapshot that a data node has offered to the witness (WT4). */
struct offered_snapshot {
	struct snapshot_id id, base;
	uint64_t content;   /* a hash of its records and settings; 0: a new offer is needed */
	uint64_t positions; /* a hash of its stamps and WAL positions */
	ha_time at;	    /* when it was last sent */
};

/* An incarnation of a node, as in `last_seen` and the following fields of struct durable_state. */
struct known_incarnation {
	uint64_t incarnation;
	ha_time stamp;
	bool never_joined;
};

/* The witness without the cluster key (docs/design/witness.md). */
struct core_witness_state {
	/* On a data node: the exchange of snapshots. */
	struct read_snapshot read;
	struct offered_snapshot offer;
	/* This node's offers up to this number are older than `read`, and must be read again. */
	uint32_t offers_before_read;
	struct known_incarnation sealed_incarnations[NODES_MAX];
	struct snapshot_id fetched; /* the snapshot that the witness named at `fetched_at` */
	ha_time fetched_at;
	bool needs_evidence; /* The witness reports that this node has lost state (WT12). */

	/* On a data node: the limits of its trust. */
	uint64_t spent; /* of the allowance, as of `spent_at` (WT11) */
	ha_time spent_at;
	bool implausible;      /* The witness's last heartbeat has exceeded the allowance. */
	ha_time waiting_since; /* Since then the data nodes have waited for the witness, or ZERO. */
	ha_time settled_since; /* Since then they have waited for nothing, or ZERO. */
	uint64_t waited_us;    /* the balance of the earlier periods of both kinds */
	/* The last time for which the witness was left out; ZERO: that time is over (WT13). */
	ha_time penalized_at, penalty_until;
	uint64_t penalty_us;
	bool left_out;	     /* The witness is reported as unreachable, for any reason. */
	ha_time quiet_until; /* EVENT_WITNESS_LEFT_OUT is not repeated before then. */

	/* On the witness. */
	struct snapshot_label label;
	bool unsaved; /* The snapshot has newer stamps or WAL positions than the one on disk. */
	ha_time saved_at;
};

/*
 * The complete state of one node. In a hot restart, each field is carried over by its name and path
 * (lib/startup/btf_migrate.h).
 */
struct core {
	struct core_config cfg;
	uint8_t self;
	ha_time now;
	uint32_t last_operation; /* The ID of the newest operation given to a driver. */
	/*
	 * Bits of enum pending_work; changed only by core_set_pending() and core_clear_pending().
	 */
	unsigned int todo;
	/*
	 * TODO_AGAIN was still set after STEP_PASSES_MAX passes. core_assert_invariants() reports
	 * this defect.
	 */
	bool not_converged;
	bool invariant_violated; /* A violation has been logged since this core was created. */
	bool simulated;		 /* Created by core_new_simulated(), so it has no drivers (G96). */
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
	struct core_witness_state witness;

	/*
	 * The local node has an entry too, so that most queries treat all nodes alike. The local
	 * entry holds the header and records that this node sends; core_build_heartbeat() adds the
	 * fields that differ in each heartbeat. The local entry never counts as reachable.
	 */
	struct peer peers[NODES_MAX];
};

/* This node's own heartbeat header, which holds its membership and lease state. */
#define local_hb(c) (&(c)->peers[(c)->self].header)

static inline bool is_self(const struct core *c, unsigned int node)
{
	return node == c->self;
}

static inline bool is_keyless(const struct core *c, unsigned int node)
{
	return node_mask_has(c->membership.keyless, node);
}

/* Whether this is a data node of a cluster that has a witness without the cluster key. */
static inline bool core_has_witness_peer(const struct core *c)
{
	return c->membership.keyless && !is_keyless(c, c->self);
}

/* Returns the witness without the cluster key, which must exist. */
static inline uint8_t core_witness_node(const struct core *c)
{
	return (uint8_t)node_mask_first(c->membership.keyless);
}

/* Whether `node` is a witness that this node reports as unreachable (WT13). */
static inline bool is_left_out(const struct core *c, unsigned int node)
{
	return c->witness.left_out && is_keyless(c, node);
}

/* Returns the other node. A cluster with an arbiter has exactly two (A1). */
static inline uint8_t core_pair_peer(const struct core *c)
{
	return (uint8_t)node_mask_first(c->membership.configured & ~node_bit(c->self));
}

/*
 * Whether this node has the higher number of the two. The peer need not be node 0, because removed
 * nodes keep their numbers (J8).
 */
static inline bool core_is_higher_of_pair(const struct core *c)
{
	return c->self > core_pair_peer(c);
}

/*
 * Returns how long a starting node waits for its peers, so that groups can start on their preferred
 * nodes (S2). Returns 0 if the previous daemon had already found that the peer is absent (K16a).
 */
static inline uint64_t core_startup_wait_us(const struct core *c)
{
	return c->node.was_alone ? 0 : c->cfg.startup_wait_us;
}

static inline bool is_coordinator(const struct core *c)
{
	return local_hb(c)->installed.epoch && local_hb(c)->installed.coordinator == c->self;
}

/* Returns the first group from index `g` on that is colocated with `group`, or UINT16_MAX. */
static inline uint16_t colocation_next_group(const struct core *c, uint16_t group, unsigned int g)
{
	const struct group *entries = c->groups.entries;

	for (; g < (entries[group].colocation_end ?: c->cfg.n_groups); g++)
		if (entries[g].colocation_set == entries[group].colocation_set)
			return (uint16_t)g;
	return UINT16_MAX;
}

/* Declares `g`, and sets it to each group in the colocation set of `group`, including itself. */
#define colocation_for_each(g, c, group)                                                \
	for (uint16_t g = (c)->groups.entries[group].colocation_set; (g) != UINT16_MAX; \
	     (g) = colocation_next_group(c, group, (g) + 1U))

static inline bool group_is_parked(const struct group *g)
{
	return g->parked_until.us != 0;
}

static inline bool view_equal(const struct view *a, const struct view *b)
{
	return a->epoch == b->epoch && a->members == b->members && a->coordinator == b->coordinator;
}

static inline bool request_id_equal(const struct request_id *a, const struct request_id *b)
{
	return a->node == b->node && a->incarnation == b->incarnation && a->number == b->number;
}

static inline bool snapshot_id_equal(const struct snapshot_id *a, const struct snapshot_id *b)
{
	return a->node == b->node && a->incarnation == b->incarnation && a->number == b->number;
}

static inline bool object_name_equal(const char a[NAME_SIZE], const char b[NAME_SIZE])
{
	return strncmp(a, b, NAME_SIZE) == 0;
}

/* Whether resource `i` of the group must be stopped although the group runs (G12). */
static inline bool record_stops_resource(const struct group_desired *record, unsigned int i)
{
	return record->stopped[i / 8] & 1U << i % 8;
}

/* Why a resource is stopped although its group runs (G12). */
enum stop_mark {
	STOP_MARK_NONE,
	STOP_MARK_RESTART, /* until the restart is complete or abandoned (G49) */
	STOP_MARK_ADMIN,   /* until a start command */
};

static inline uint64_t restart_mark_bit(unsigned int i)
{
	return i < 64 ? 1ULL << i : 0;
}

static inline enum stop_mark record_get_stop_mark(const struct group_desired *record,
						  unsigned int i)
{
	if (record->restarting & restart_mark_bit(i))
		return STOP_MARK_RESTART;
	return record_stops_resource(record, i) ? STOP_MARK_ADMIN : STOP_MARK_NONE;
}

/* Beyond the 64th resource of a group, STOP_MARK_RESTART is stored as STOP_MARK_ADMIN. */
static inline void record_set_stop_mark(struct group_desired *record, unsigned int i,
					enum stop_mark mark)
{
	uint8_t bit = (uint8_t)(1U << i % 8);

	record->stopped[i / 8] &= (uint8_t)~bit;
	record->restarting &= ~restart_mark_bit(i);
	if (mark != STOP_MARK_NONE)
		record->stopped[i / 8] |= bit;
	if (mark == STOP_MARK_RESTART)
		record->restarting |= restart_mark_bit(i);
}

static inline void record_clear_stop_marks(struct group_desired *record)
{
	memset(record->stopped, 0, sizeof record->stopped);
	record->restarting = 0;
}

/* Whether the group must stop, either permanently or for a configuration change (C7). */
static inline bool record_stops_group(const struct group_desired *record)
{
	return record->target_state == TARGET_OFFLINE || record->paused;
}

/* Whether the group is stopped only for a restart, after which it returns to its target (G49). */
static inline bool record_awaits_restart(const struct group_desired *record)
{
	return record->target_state == TARGET_OFFLINE && record->target != NODE_NONE &&
	       record->request.number;
}

/*
 * Returns the number of a group's next start attempt. It wraps around and skips 0, which means that
 * no attempt has failed.
 */
static inline uint8_t next_attempt_number(uint8_t attempt)
{
	return attempt == UINT8_MAX ? 1 : (uint8_t)(attempt + 1);
}

#include "agent/core/calls.h"

#endif
