/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_H
#define HF_CORE_H

/*
 * The core makes all decisions of one node, as a pure state machine. It uses no file descriptor and
 * no clock, allocates nothing after core_new(), and always turns the same events into the same
 * actions. The daemon and the simulator run the same object code. docs/design/protocol.md is the
 * specification, and comments cite its rule numbers.
 *
 * Fields that end in _us are microseconds. An ha_time is on the local boot-time clock unless a
 * comment says otherwise. Pointers in an event belong to the caller and are read only during
 * core_step().
 */

#include "include/core_config.h"
#include "include/event.h"
#include "include/ipc/qdisk.h"
#include "include/site_role.h"
#include "lib/util/cleanup.h"

struct core;
struct witness_snapshot;

enum core_event_type {
	CORE_EVENT_TICK,      /* core_next_deadline() has been reached. */
	CORE_EVENT_HEARTBEAT, /* An authenticated heartbeat has arrived from a peer. */
	CORE_EVENT_PERSISTED, /* result of CORE_ACTION_PERSIST */
	/* result of CORE_ACTION_RESOURCE_START or CORE_ACTION_RESOURCE_STOP */
	CORE_EVENT_RESOURCE_DONE,
	CORE_EVENT_RESOURCE_LOST, /* A started resource has disappeared and was not repaired. */
	CORE_EVENT_REQUEST,	  /* An administrator's request was submitted on this node. */
	CORE_EVENT_FENCED,	  /* A node was confirmed off. */
	CORE_EVENT_LEAVE,	  /* This daemon must stop gracefully (SIGTERM). */
	/*
	 * The result of a monitor's check. If the check keeps failing, the error is reported again
	 * after each full series of retries.
	 */
	CORE_EVENT_MONITOR,
	CORE_EVENT_SCRIPT_DONE,	 /* result of CORE_ACTION_SCRIPT */
	CORE_EVENT_CONFIG_READY, /* This node has staged a configuration. */
	/* An authenticated reply has arrived from a peer's BPF responder. */
	CORE_EVENT_PROBE_REPLY,
	/*
	 * Reports the lease grants that the local BPF datapath has received from peers. These
	 * grants may extend the lease, so the caller must pass this event before any core_step()
	 * that would otherwise find the lease expired (K7).
	 */
	CORE_EVENT_BPF_STATE,
	CORE_EVENT_DELEGATION_REVOKED, /* result of CORE_ACTION_DELEGATE */
	/* result of CORE_ACTION_FENCE, also after CORE_ACTION_FENCE_CANCEL */
	CORE_EVENT_FENCE_DONE,
	CORE_EVENT_FENCE_CHECK, /* A target's fence devices were checked. */
	CORE_EVENT_PREREQ,	/* A group's prerequisites on this node have changed. */
	/* Reports whether a resource runs here although the cluster has not started it (G22). */
	CORE_EVENT_UNMANAGED,
	CORE_EVENT_ARBITER,	   /* An arbiter has replied to a ping. */
	CORE_EVENT_ADDRESS_PROBED, /* result of CORE_ACTION_PROBE_ADDRESS */
	CORE_EVENT_DISK_RECORDS,   /* the records that another node has stored on the quorum disk */
	CORE_EVENT_DISK,	/* result of CORE_ACTION_DISK, after any CORE_EVENT_DISK_RECORDS */
	CORE_EVENT_VOLUME,	/* The local DRBD state of a volume has changed. */
	CORE_EVENT_SITE_REPORT, /* the other site's report of its role */
	CORE_EVENT_SITE_RECORD, /* result of CORE_ACTION_SITE */
	/*
	 * The cluster service was stopped on this node when the previous daemon was killed, and
	 * must stay stopped (O4). This must be the first event.
	 */
	CORE_EVENT_STAY_STOPPED,
	/* Passed at a cold start if the previous daemon was running without its peer (K16a). */
	CORE_EVENT_PEER_WAS_ABSENT,
	CORE_EVENT_MACS, /* the MAC addresses that this node uses for floating IPs (A8) */
	/* Reports whether the disks that a group uses here have a working path (E21). */
	CORE_EVENT_STORAGE,
	CORE_EVENT_UPGRADE,	/* A package manager is stopping or restarting a resource (G98). */
	CORE_EVENT_LEAK,	/* the result of a check of an isolated resource (K23) */
	CORE_EVENT_RESERVATION, /* result of CORE_ACTION_READ_RESERVATION */
	CORE_EVENT_SYSTEM_DISK, /* The state of this node's system disk has changed (P12). */
	CORE_EVENT_SNAPSHOT,	/* result of CORE_ACTION_FETCH_SNAPSHOT */
	/* The cluster keys have changed, so the witnesses' snapshots need a new seal (WT9). */
	CORE_EVENT_KEYS_CHANGED,
	CORE_EVENT_HARDWARE, /* The verdict about this node's hardware has changed (P20). */
	/* Names the heartbeat links that share an interface with a group's floating IPs (A28). */
	CORE_EVENT_CLIENT_LINKS,
	/* Running resources keep this node from applying the agreed configuration (C2b). */
	CORE_EVENT_CONFIG_BLOCKED,
	CORE_EVENT_HOLD, /* A node has become ready for a group, or ceased to be so (G120). */
	CORE_EVENT_TYPE_COUNT_
};

enum upgrade_phase {
	UPGRADE_NONE,
	UPGRADE_RUNNING,	/* The monitors that could recover the resource's group rest. */
	UPGRADE_NEEDS_START,	/* The CORE_EVENT_RESOURCE_LOST that follows is not a failure. */
	UPGRADE_STOP_REQUESTED, /* Like UPGRADE_RUNNING, after `systemctl stop` (G98a). */
};

enum storage_access {
	/* the disks have a working path, are unused, or are in an unknown state */
	STORAGE_AVAILABLE,
	STORAGE_LOST,	    /* a disk has no working path */
	STORAGE_RECOVERING, /* a path answers, but its multipath map does not use it yet */
	STORAGE_ACCESS_COUNT_
};

enum resource_result {
	/* The zero value: nothing is known, which is treated as a failure. */
	RESOURCE_RESULT_UNCONFIRMED,
	RESOURCE_RESULT_OK,
	/*
	 * The operation failed. A failed start may leave the resource partly running, and a failed
	 * stop may leave it running.
	 */
	RESOURCE_RESULT_FAILED,
	/* The operation timed out. This is handled like RESOURCE_RESULT_FAILED. */
	RESOURCE_RESULT_TIMEOUT,
	/* A promotion has failed because of the cluster's state, not a fault of the node (G16b). */
	RESOURCE_RESULT_REFUSED,
};

/*
 * The result of an ARP or ND probe for a group's floating IPs. Only ADDRESS_PROBE_NO_REPLY shows
 * that the addresses are free.
 */
enum address_probe_result {
	/* the probe could not be sent, or replies may have been missed */
	ADDRESS_PROBE_UNCONFIRMED,
	ADDRESS_PROBE_NO_REPLY,
	ADDRESS_PROBE_REPLIED,
	/* No reply came, but another host is claiming one of the addresses at the same time. */
	ADDRESS_PROBE_CLAIMED,
	/* A reply came from a MAC address that does not belong to the peer node. */
	ADDRESS_PROBE_FOREIGN,
	ADDRESS_PROBE_RESULT_COUNT_
};

/*
 * The complete local DRBD state of a volume, reported whenever any of it changes. The first report
 * is sent as soon as the state is known.
 */
struct replica_report {
	uint8_t volume;
	uint8_t state;	 /* enum replica_state */
	uint8_t percent; /* resync progress */
	bool frozen;	 /* Writes are suspended. */
	bool hung;	 /* The replica's disk has stopped completing requests (U15b). */
	bool deadlocked; /* With `hung`: only a reboot can end the hang (U15d). */
	/*
	 * DRBD's generation identifiers show that this replica has accepted writes while another
	 * replica was disconnected (U8).
	 */
	bool ahead;
	/* With site replication: programs at this site may use the volume (Y5). */
	bool site_may_use;
	/*
	 * Sequence number of this report. It stays the same if only `applied_directive` has
	 * changed.
	 */
	uint32_t seq;
	/*
	 * Acknowledges the newest struct replica_directive that was applied, by its number; 0:
	 * none.
	 */
	uint32_t applied_directive;
	node_mask connected;
	node_mask in_sync; /* the connected replicas that have all data of this replica */
	/* nodes on which the volume is promoted: this one, and peers as far as DRBD knows */
	node_mask promoted;
	uint64_t wall_s; /* Unix time, for display */
	/*
	 * For databases only. On a primary, `in_sync` is 0 until the standbys' WAL positions are
	 * known, and then includes the primary itself (U22).
	 */
	struct database_observed database;
	struct log_history history; /* the ancestors of `database.position` */
	/* The WAL position that a write quorum has stored, as reported by a primary (U30). */
	struct log_position acknowledged;
	/* For DRBD volumes only: the stamp on the replica's disk; 0: none or unreadable (U18). */
	uint64_t stamp;
	/*
	 * The report of a promotable clone is a single request, and uses only these fields:
	 *  - `acknowledged`: the primary has published this position (G83).
	 *  - `in_sync` and `database.position`: only these nodes have stored that position (G71).
	 *  - `database.verified` and `database.position`: this replica has reached it (G84).
	 */
};

/*
 * Tells the daemon what DRBD may do with a volume (U4, U8, U16). A directive stays in force until
 * the next one for that volume. The core sends the first directive after the first replica_report;
 * until then, DRBD connects to no peer. The daemon acknowledges every directive that has not been
 * superseded, even if there is nothing to change.
 */
struct replica_directive {
	uint8_t volume;
	/*
	 * Suspended writes may resume without the disconnected replicas. The daemon ignores this
	 * flag if it has sent a report newer than `report_seq`. For a database, the flag means that
	 * the cluster has recorded which standbys are in sync, so commits need no longer wait for
	 * the other standbys.
	 */
	bool resume_io;
	/* This node is leaving, so disconnect peers gracefully instead of by force. */
	bool leaving;
	/* No node has a record of the volume being used, so two empty replicas count as in sync. */
	bool never_used;
	uint32_t number;
	uint32_t report_seq;   /* `seq` of the replica_report to which this instruction refers */
	node_mask may_connect; /* the peers that may be connected; all others are disconnected */
	uint8_t stamp_action;  /* enum stamp_action */
	/* the stamp that the cluster remembers of this replica; 0 with STAMP_ADVANCE */
	uint64_t required_stamp;
};

/* Why a planned action must not bring a group to a node, in ascending order of weight (G120). */
enum hold_kind {
	HOLD_NONE,
	HOLD_COPYING,	  /* Changes of the owner are on their way. This ends by itself. */
	HOLD_DATA_LEFT,	  /* The owner has data outside the group's storage. */
	HOLD_DIFFERS,	  /* The node would serve other content. */
	HOLD_START_FAILS, /* The rehearsal of the start fails there. */
	HOLD_COUNT_
};

struct hold {
	uint16_t group;
	uint8_t node;
	uint8_t kind; /* enum hold_kind */
};

struct core_event {
	enum core_event_type type;
	union {
		struct {
			const struct heartbeat *heartbeat; /* read only during the call */
			uint8_t link;
		} heartbeat;
		struct {
			uint64_t generation; /* generation of the durable_state that was written */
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
			uint16_t resource;
			uint8_t phase; /* enum upgrade_phase */
		} upgrade;
		struct {
			uint16_t resource;
			uint8_t kind; /* enum leak_kind */
			const char *text;
		} leak;
		struct {
			uint16_t resource;
			/* This node holds the reservation, and the storage keeps it (APTPL). */
			bool held;
			ha_time sent_at;  /* as in the action */
			const char *text; /* why not, or NULL */
		} reservation;
		struct {
			uint8_t state;	  /* enum system_disk */
			const char *text; /* the device and its error, or NULL */
		} system_disk;
		struct {
			uint8_t state; /* enum hardware_state */
		} hardware;
		struct {
			uint8_t kind;	/* enum request_kind */
			uint8_t target; /* node or NODE_NONE */
			uint16_t group, object;
			/* the timeout multiplier or the `force` flag, as in struct request */
			uint16_t ratio;
			uint64_t value; /* for REQUEST_FENCE_CONFIRM: Unix time in seconds */
			/* opaque value that the core returns in CORE_ACTION_REPLY */
			uint64_t token;
			const char *text; /* the requester, for the event log, or NULL */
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
			/* hash of the staged configuration, or 0 if none is staged any more */
			uint64_t hash;
			/*
			 * Properties of the staged configuration. `abandoned`: its client has given
			 * up (C7). `changes_members`: it changes nodes or votes.
			 * `changes_takeover`: it changes `takeover` (J9) or the margin (J11).
			 */
			bool abandoned, changes_members, changes_takeover;
			node_mask removes; /* the nodes that the configuration removes (J8) */
			/* Bit g: group g has a resource that is changed or removed (C4). */
			uint64_t affected_groups[GROUPS_MAX / 64];
		} config_ready;
		struct {
			uint8_t node;
			/*
			 * the node's newest incarnation that is known to be dead; 0: none is known
			 */
			uint64_t incarnation;
			/*
			 * The node is known to have been off at some point after this time;
			 * HA_TIME_ZERO if unknown.
			 */
			ha_time since;
			/*
			 * An administrator requested the fencing, so the node must stay off (X12).
			 */
			bool by_admin;
			/* The fencing level that confirmed the node off, counted from 0 (X16). */
			uint8_t level;
		} fenced;
		struct {
			uint32_t operation;
			/*
			 * enum resource_result. For FENCE_COMMAND_OFF, OK means confirmed off
			 * (X7a).
			 */
			uint8_t result;
			const char *text; /* detail for the event, or NULL */
		} fence_done;
		struct {
			uint8_t target, check; /* a node index and an enum fence_check */
			const char *text;
			/*
			 * A bit mask of the unverified fencing levels, whose results are not
			 * trusted (X16).
			 */
			uint8_t unverified;
		} fence_check;
		struct {
			uint16_t group;
			uint8_t prereq;		/* enum unmet_prereq */
			bool last_start_failed; /* G16b */
			bool unfiltered; /* The kernel would not block the whole group (L30). */
			/* how long clients could not reach the group on this node, or 0 */
			uint64_t unreachable_us;
			const char *text; /* a description, or NULL */
		} prereq;
		struct {
			uint16_t group;
			uint8_t links; /* bit k: link k */
		} client_links;
		struct hold hold;
		struct {
			uint16_t group;
			uint8_t access;	    /* enum storage_access */
			uint64_t silent_us; /* time since the lost disk last answered */
		} storage;
		struct {
			ha_time asked; /* send time of the ping that was answered */
			/* share of the recent pings to the best arbiter that were lost */
			uint8_t loss_percent;
			/* ID of the CORE_ACTION_PING that sent the ping; 0: none */
			uint32_t operation;
		} arbiter;
		struct mac_list macs;
		struct {
			uint32_t operation;
			uint8_t result; /* enum address_probe_result */
			/* the MAC address that replied, or why the probe failed, or NULL */
			const char *text;
		} asked;
		struct {
			const struct durable_state *state; /* read only during the call */
		} disk_records;
		struct {
			uint8_t node;	       /* the witness */
			struct snapshot_id id; /* as the witness states it */
			/* NULL if the seal is invalid. Read only during the call. */
			const struct witness_snapshot *snapshot;
		} snapshot;
		struct {
			uint32_t round;
			int result; /* 0 if all requested I/O has completed, or -errno */
			/*
			 * The slots of all nodes as read after the write. Read only during the
			 * call.
			 */
			const struct qdisk_heartbeat *slots;
			/* the poison pill addressed to this node, if any (B13) */
			struct qdisk_poison_pill poison_pill;
			const char *text; /* detail of a failure, or NULL */
		} disk;
		struct replica_report volume;
		struct peer_site_report site_report;
		struct site_record_reply site_record;
		struct {
			uint16_t resource;
			/*
			 * enum unmanaged_state. UNMANAGED_PROBING and UNMANAGED_PROBE_FAILED are
			 * always followed by another event.
			 */
			uint8_t unmanaged;
			const char *text; /* a suggested remedy, or NULL */
		} unmanaged;
		struct {
			struct bpf_probe_reply reply;
			uint8_t link;
		} probe;
		struct {
			/*
			 * Identifies the lease that these grants extend (lease.number in
			 * CORE_ACTION_LEASE).
			 */
			uint64_t lease;
			/* end of each peer's grant; HA_TIME_ZERO: no grant */
			ha_time until[NODES_MAX];
			/*
			 * epoch of the view that ended the lease by excluding this node (K5); 0:
			 * none
			 */
			uint64_t refused_epoch;
			uint8_t refused_by;
			/*
			 * For each peer, when one of its probes last restarted the wakeup timer
			 * (K21), or HA_TIME_ZERO.
			 */
			ha_time probed_at[OFFLOAD_NODES_MAX];
		} kernel;
		struct {
			/* number of the struct delegation that the kernel now uses */
			uint64_t number;
			/*
			 * For each node to which the kernel may no longer grant leases, the time of
			 * its last grant.
			 */
			ha_time granted_at[NODES_MAX];
		} revoked;
	};
};

/* Operation numbers run from 1 to this value and then wrap to 1. 0 means no operation. */
#define OPERATION_MAX 0x0fffffffu

/*
 * FENCE_COMMAND_ON_IF_OFF first reads the node's power state. If the node is off, the command
 * reports CORE_EVENT_FENCED and powers the node on. If the node is not off, the command produces no
 * event (X15).
 */
enum core_fence_command { FENCE_COMMAND_OFF, FENCE_COMMAND_ON, FENCE_COMMAND_ON_IF_OFF };

enum core_action_type {
	CORE_ACTION_SEND, /* Send core_build_heartbeat() to every peer. */
	/* Write core_get_durable_state() to disk. At most one write is in progress. */
	CORE_ACTION_PERSIST,
	/* Start a resource, and report the result with CORE_EVENT_RESOURCE_DONE. */
	CORE_ACTION_RESOURCE_START,
	CORE_ACTION_RESOURCE_STOP,
	CORE_ACTION_RESOURCE_KILL, /* Abort `operation` now. Its result must still be reported. */
	CORE_ACTION_LEASE,	   /* This node's lease is valid until `lease.until`. */
	/*
	 * Pass core_get_delegation() to the BPF datapath. Then pass CORE_EVENT_DELEGATION_REVOKED
	 * to the core before carrying out any later action.
	 */
	CORE_ACTION_DELEGATE,
	CORE_ACTION_EVENT,
	CORE_ACTION_REPLY,
	CORE_ACTION_LEFT,    /* CORE_EVENT_LEAVE has completed, and the daemon may exit. */
	CORE_ACTION_MONITOR, /* Start, stop or change a monitor. */
	CORE_ACTION_SCRIPT,  /* Run a pre-recovery hook, and report with CORE_EVENT_SCRIPT_DONE. */
	CORE_ACTION_POWER,   /* Apply a power action to this machine now. */
	CORE_ACTION_RATIO,   /* Multiply the timeouts of monitors by `ratio.ratio`. */
	CORE_ACTION_CONFIG,  /* Apply this configuration, on which the cluster has agreed. */
	/*
	 * Operate the devices of one fencing level of a node, and report with
	 * CORE_EVENT_FENCE_DONE.
	 */
	CORE_ACTION_FENCE,
	/* Abort `fence.operation` now. Its result must still be reported. */
	CORE_ACTION_FENCE_CANCEL,
	/* Probe a group's floating IPs, and report with CORE_EVENT_ADDRESS_PROBED. */
	CORE_ACTION_PROBE_ADDRESS,
	/* Send no more probes for `address_probe.operation`. Its result must still be reported. */
	CORE_ACTION_PROBE_CANCEL,
	/*
	 * Run one I/O cycle on the quorum disk. Always report the result with CORE_EVENT_DISK, even
	 * if it is late.
	 */
	CORE_ACTION_DISK,
	/*
	 * Set which peers a volume may connect to and whether its writes may resume (struct
	 * replica_directive).
	 */
	CORE_ACTION_VOLUME,
	/* Read or write the site record in etcd, and report with CORE_EVENT_SITE_RECORD. */
	CORE_ACTION_SITE,
	/*
	 * Send the probes that are due (core_build_probe()), without a heartbeat. If `send.beat` is
	 * set, the local BPF responder reports progress to peers as if the daemon had sent a
	 * heartbeat (K20).
	 */
	CORE_ACTION_PROBE,
	/* Send one ping to one arbiter now. Report a reply with CORE_EVENT_ARBITER. */
	CORE_ACTION_PING,
	/* Read the reservation of a parked disk, and report with CORE_EVENT_RESERVATION (L43). */
	CORE_ACTION_READ_RESERVATION,
	/* Seal core_get_snapshot_offer() and send it to a witness (WT4). It may get lost. */
	CORE_ACTION_OFFER_SNAPSHOT,
	/* Ask a witness for its snapshot. Report a reply, if any, with CORE_EVENT_SNAPSHOT. */
	CORE_ACTION_FETCH_SNAPSHOT,
	CORE_ACTION_TYPE_COUNT_
};

struct core_action {
	enum core_action_type type;
	union {
		struct {
			/* peers that may be missing records and must be sent all of them */
			node_mask full_sync;
			/* a periodic heartbeat, not an extra one that announces a change */
			bool beat;
		} send;
		struct {
			uint32_t operation;
			uint16_t resource;
			uint8_t cause; /* enum placement_cause */
			/*
			 * For a start: no other node can be running the resource, so the start need
			 * not wait for a duplicate address check.
			 */
			bool exclusive;
			/*
			 * For a stop: the lease is lost, and another node may start the resource
			 * soon.
			 */
			bool urgent;
			/*
			 * These flags apply to the start of a volume. `standalone` allows promotion
			 * while the other replicas are disconnected. `force` allows promotion of an
			 * inconsistent replica, at an administrator's request (U6, U12).
			 */
			bool standalone, force;
		} resource;
		struct {
			/* when the lease expires; HA_TIME_ZERO if there is no lease */
			ha_time until;
			/*
			 * A counter that increases whenever this node acquires or loses a lease
			 * (K1).
			 */
			uint64_t number;
			uint64_t epoch;	    /* epoch of the view in which the lease was acquired */
			uint64_t installed; /* epoch of the installed view */
			/* Grants must not extend the lease in the kernel (V14). */
			bool daemon_only;
		} lease;
		struct event event;
		struct {
			uint16_t monitor;
			/*
			 * Whether the monitor must run its checks. The first check follows the
			 * monitor's initial delay.
			 */
			bool run;
			bool failing; /* dummy failure: every check counts as failed */
		} monitor;
		struct {
			uint32_t operation;
			uint16_t monitor;
			uint8_t step; /* enum recovery_step */
		} script;
		struct {
			/* enum final_action: SHUTDOWN, REBOOT, PANIC or a higher value */
			uint8_t action;
			/* the resource or monitor whose final action this is, or UINT16_MAX */
			uint16_t resource, monitor;
		} power;
		struct {
			uint16_t ratio; /* the timeout multiplier, at least 1 */
		} ratio;
		struct {
			uint64_t generation, hash;
		} config;
		struct {
			uint32_t operation;
			uint8_t target, level;
			uint8_t command; /* enum core_fence_command */
		} fence;
		struct {
			uint32_t operation;
			uint16_t group;
			/* Probe as a host that is about to take the addresses (RFC 5227). */
			bool claim;
			uint64_t wait_us; /* longest wait for replies */
			/*
			 * With `listen`, no probe is sent. With `all`, every address of the group
			 * is probed. If neither is set, only one address is probed: the first if
			 * `claim` is set, and otherwise the address selected by `address_index`
			 * (modulo the number of addresses that can be probed). In every mode, a
			 * reply for any address of the group is reported.
			 */
			bool listen, all;
			/* Also probe the other addresses, but only by unicast to `peer`. */
			bool unicast;
			uint16_t address_index;
			struct mac_list peer; /* the peer's MAC addresses, as in struct net_query */
		} address_probe;
		struct {
			uint32_t operation;
		} ping;
		struct {
			uint16_t resource;
			ha_time sent_at; /* identifies the reading */
		} reservation;
		struct {
			uint8_t node; /* the witness */
			/* The previous offer is still good, so its bytes may be sent again. */
			bool repeat;
		} snapshot;
		/*
		 * One I/O cycle on the quorum disk. The helper does the following, in this order.
		 * If `state` is set, it writes the last persisted state to this node's state area.
		 * It writes the poison pill `command` for node `command_to`. If `write` is set, it
		 * writes `beat` to this node's slot. It reads all slots. If `read_records` is set,
		 * it reads the states of all other nodes.
		 */
		struct {
			uint32_t round;
			bool state, write, read_records;
			uint8_t command_to; /* the node that gets the poison pill, or NODE_NONE */
			struct qdisk_poison_pill command;
			struct qdisk_heartbeat beat;
			uint64_t timeout_us; /* the current disk timeout */
		} disk;
		struct replica_directive volume;
		/*
		 * An etcd operation on the site record. If `write` is false, read the record. If
		 * `write` is true, replace the record with `record` by compare-and-swap against
		 * `record.revision`.
		 */
		struct {
			uint32_t round;
			bool write;
			struct site_record record;
		} site;
		struct {
			uint64_t token;
			uint8_t code; /* enum reply_code */
			struct request_id id;
		} reply;
	};
};

/*
 * The maximum number of actions from one core_step(). In the worst case, each resource completes an
 * operation, aborts a second and begins a third, and each of the three is logged.
 */
#define CORE_ACTIONS_MAX (8 * RESOURCES_MAX + 8 * MONITORS_MAX)
struct core_actions {
	size_t n;
	struct core_action action[CORE_ACTIONS_MAX];
};

/*
 * Creates a core and stores it in *ret; the caller frees it with core_free(). `config` is copied.
 * `durable` is the state that the previous run left, or NULL at the first start; the new
 * incarnation is one higher. `orphans` is NULL or has `n_resources` entries, true for each resource
 * that may still be running. Those resources are stopped first.
 *
 * Nothing is sent until the first CORE_ACTION_PERSIST has completed. The previous run may have
 * granted leases up to its end, so `now` counts as the newest grant to every peer (L5).
 *
 * Returns 0, -ENOMEM, or -EINVAL if the configuration is invalid: a count exceeds its limit, `self`
 * is out of range, the timeout is below 3 intervals, the lease is below the timeout, or there are
 * no votes.
 */
_must_check_ int core_new(const struct core_config *config, const struct durable_state *durable,
			  const bool *orphans, ha_time now, struct core **ret);
/* Frees a core, which may be NULL, and returns NULL. */
struct core *core_free(struct core *core);

/*
 * Hot restart (K16). core_move_to_memory() moves a core to `memory`, which has core_state_size()
 * bytes and the alignment of malloc(). The caller owns that memory, and must no longer call
 * core_free() for this core.
 *
 * Another process of the same build continues with that core by calling
 * core_resume_after_restart(). This requires a valid lease in the BPF datapath, and that the first
 * process did not die inside a core function other than a query. `durable` is the state on disk.
 * The next step is handled as after a stall, and CORE_EVENT_BPF_STATE must come first.
 *
 * On failure nothing is changed, and the caller must create a new core:
 *   -EINVAL     the configuration differs, or there is no BPF datapath
 *   -ESTALE     another incarnation has written the state file
 *   -ESHUTDOWN  this node was about to leave, or had not joined yet
 */
size_t core_state_size(void);
struct core *core_move_to_memory(struct core *core, void *memory);
_must_check_ int core_resume_after_restart(struct core *core, const struct core_config *config,
					   const struct durable_state *durable);
/*
 * Returns whether this node of a two-node cluster runs resources under a lease that depends on ping
 * replies from the arbiter, as of the last core_step(). Only the daemon can renew such a lease, so
 * a hot restart may interrupt the resources (K16a).
 */
bool core_lease_needs_daemon(const struct core *core);
/*
 * Returns whether the heartbeats and probes of the last core_step() must be sent through the
 * gateway too, because the direct path between two nodes with an arbiter may be blocked (A27).
 */
bool core_seeks_peer_through_gateway(const struct core *core);
/*
 * Returns whether this node runs resources under a lease that needs the grants of a keyless
 * witness. Only the daemon receives those, so a hot restart may interrupt the resources (K16a).
 */
bool core_lease_needs_witness(const struct core *core);
/*
 * Returns the votes of each node by which the BPF datapath counts grants (K3, J12). Pass them on
 * after core_reconfigure(), and with each CORE_ACTION_LEASE.
 */
void core_get_kernel_votes(const struct core *core, uint32_t ret[NODES_MAX]);

/*
 * Processes one event; this is the only way to advance the core. Clears `actions` and then fills
 * it. The caller must carry out the actions in order.
 */
void core_step(struct core *core, const struct core_event *event, ha_time now,
	       struct core_actions *actions);
/*
 * Returns the time at which to call core_step() with CORE_EVENT_TICK, unless another event comes
 * first.
 */
ha_time core_next_deadline(const struct core *core);

/*
 * Builds the heartbeat to send now. The core owns the result, which is valid until the next step.
 * Each call counts as one transmission.
 */
const struct heartbeat *core_build_heartbeat(struct core *core, ha_time now);

/*
 * core_build_probe() builds the probe to send to the BPF responder of `node` on every link. Call it
 * for each CORE_ACTION_SEND and CORE_ACTION_PROBE if core_probe_is_due() returns true. Each call
 * counts as one transmission, so any grant in the probe is recorded as given.
 */
bool core_probe_is_due(const struct core *core, uint8_t node);
void core_build_probe(struct core *core, uint8_t node, ha_time now, struct bpf_probe_request *ret);

/*
 * Queries for heartbeat offload, in which the BPF datapath watches the peers while the daemon
 * sleeps (K21).
 *
 * core_offload_probers() returns the nodes that send probes. If there are any, the caller must
 * report their probes with CORE_EVENT_BPF_STATE before each other event.
 *
 * If core_is_offload_idle() returns true, the core's state may be out of date. The caller must then
 * call core_step() before any query, and whenever the BPF datapath wakes the daemon.
 */
node_mask core_offload_probers(const struct core *core);
bool core_is_offload_idle(const struct core *core);

/*
 * Returns whether the cluster is large and idle. If so, the caller may postpone reading heartbeats
 * until `*ret_read_at`.
 */
bool core_is_quiescent(const struct core *core, ha_time now, ha_time *ret_read_at);
/* Copies the delegation that CORE_ACTION_DELEGATE refers to. */
void core_get_delegation(const struct core *core, struct delegation *ret);

/*
 * Returns 1 if `config` changes nodes or votes, and 0 if it does not. The caller passes the result
 * on in CORE_EVENT_CONFIG_READY. Returns -EINVAL if the change is impossible in a running cluster
 * (J1, J2), -EBUSY if the current members would lose their majority, or -EADDRINUSE if a node to be
 * removed may still run resources (J8).
 */
_must_check_ int core_check_member_change(const struct core *core,
					  const struct core_config *config);

/*
 * Returns whether a change of the configuration that is committed now may remove running resources
 * of `group`. The group must be in maintenance mode, and all its nodes must be members (C4a).
 */
bool core_can_hand_over(const struct core *core, uint16_t group);

/*
 * Creates a core that continues from `old` with another configuration (C4, J1 to J9). Call it
 * between two steps. `old` is not changed, and the caller frees it after success. Monitors are
 * reset, and count as stopped until CORE_ACTION_MONITOR starts them.
 *
 * Returns 0, -ENOMEM, -EBUSY if a group that loses or changes a resource is not OFFLINE here, or
 * -EINVAL as for core_new() and core_check_member_change().
 */
_must_check_ int core_reconfigure(const struct core *old, const struct core_config *config,
				  struct core **ret);

/* Fills in the state to write for CORE_ACTION_PERSIST. */
void core_get_durable_state(const struct core *core, struct durable_state *ret);

/* Queries for status displays and tests. They do not change the core. */
struct core_self_info {
	uint64_t incarnation;
	uint8_t mode;
	struct view view; /* the installed view; epoch 0: none */
	ha_time lease_until;
	/*
	 * The time until which resources may run on this node, or HA_TIME_ZERO if they must stop.
	 */
	ha_time may_run_until;
	bool lease_valid, quorate, startup_done, store_failed;
	/*
	 * The cluster service on this node is stopping or stopped, by request or as a recovery
	 * action, while the machine stays up.
	 */
	bool service_stopped;
	node_mask proposed;
	/* votes of all configured nodes, and of the members of the installed view */
	uint32_t votes_total, votes_view;
	node_mask voters;      /* the only nodes whose votes count at present (V10); 0: all */
	bool may_lack_records; /* An absent node may know more than a forced quorum would (V17). */
	bool awaits_all_nodes; /* This node has just started, and cannot continue alone (V19). */
	bool holds_nothing;    /* Every group is OFFLINE here. */
	/* Every group is OFFLINE here, or is parked or stopping behind the lease filter (W2). */
	bool offline_or_contained;
	/* Only an answer from a parked group's disk is missing for that (L43). */
	bool awaits_reservation;
	bool invariant_violated; /* EVENT_INVARIANT_VIOLATED has been logged. */
	/* The nodes that support the lease have exactly half of the votes (L9). */
	bool lease_by_even_split;
	/* The reachable members have exactly half of the votes, so the others are being fenced. */
	bool even_split;
	/* nodes that have lost their state, among this node and its reachable peers (P7) */
	node_mask lost_state;
	/* This node is the only member of its view, and is quorate through the arbiter. */
	bool arbiter_quorum;
	/* This node stopped cleanly and has not heard from its peer since (A12). */
	bool awaits_peer;
	/* Both nodes use `shared_mac` for floating IPs, so address probes do not work (A25). */
	bool has_shared_mac;
	uint8_t shared_mac[MAC_LIST_BYTES];
	/* send time of the newest ping that the arbiter answered; ZERO: none */
	ha_time arbiter_reached_at;
	/*
	 * The longest remaining wait before groups start without the absent nodes; 0 if the wait is
	 * over.
	 */
	uint64_t startup_left_us;
};
void core_get_self_info(const struct core *core, ha_time now, struct core_self_info *ret);

struct core_disk_info {
	uint8_t state;		   /* enum qdisk_state */
	bool locked;		   /* This node holds the disk lock (B5). */
	node_mask against;	   /* the nodes that this node's disk lock excludes */
	uint64_t lock_left_us;	   /* time until the lock expires unless it is renewed */
	uint64_t since_success_us; /* time since the last successful I/O cycle; UINT64_MAX: none */
	uint64_t round_us;	   /* duration of the last I/O cycle */
	node_mask writers;	   /* peers that are writing heartbeats to the quorum disk (B4) */
	/* peers that write to the quorum disk but are unreachable on every link */
	node_mask cut_off;
	node_mask holders;			 /* peers whose disk lock may still be valid */
	struct qdisk_heartbeat slots[NODES_MAX]; /* each node's disk heartbeat, as last read */
};
void core_get_disk_info(const struct core *core, ha_time now, struct core_disk_info *ret);

enum peer_state {
	PEER_UNKNOWN,	/* No heartbeat has arrived since this daemon started. */
	PEER_REACHABLE, /* reachable, but not in the view */
	PEER_MEMBER,
	/* A member whose BPF responder replies while its daemon does not run (K11). */
	PEER_UNRESPONSIVE,
	PEER_UNREACHABLE, /* The peer was reachable earlier, but no longer is. */
	PEER_LEFT,	  /* left gracefully */
	PEER_ISOLATED,	  /* reachable from here, but not connected to enough members to join */
	PEER_QUARANTINED, /* kept out of views for a while because it flapped */
	PEER_MISMATCH,	  /* The peer's configured nodes or votes differ from ours. */
	PEER_STATE_COUNT_
};
/* These and the other *_to_string() functions return static strings. */
const char *peer_state_to_string(enum peer_state state);
const char *node_mode_to_string(enum node_mode mode);
const char *group_state_to_string(enum group_state state);
const char *resource_state_to_string(enum resource_state state);
const char *reply_code_to_string(enum reply_code code);

struct core_peer_info {
	uint8_t state; /* enum peer_state */
	uint8_t mode;  /* enum node_mode, from the peer's newest heartbeat */
	uint8_t paths; /* Bit k is set if link k delivered a heartbeat within the timeout. */
	/* Bit k is set if the peer's BPF responder replied on link k within the timeout. */
	uint8_t kernel_paths;
	/* The peer's BPF responder has replied during the current incarnation of its daemon. */
	bool kernel_known;
	bool daemon_gone; /* The peer's BPF responder reports that no daemon is running. */
	/* how long the peer's daemon has been stalled, or 0 if it is running */
	uint64_t unresponsive_us;
	uint64_t kernel_rtt_us; /* round trip of the newest probe */
	/* When the newest probe that the peer's BPF responder has answered was sent, or zero. */
	ha_time kernel_alive_at;
	uint8_t reaches_us; /* Bit 0 is set if the peer reports this node as reachable. */
	uint64_t incarnation;
	/* A local time at which the peer was certainly alive, because it sent a heartbeat later. */
	ha_time alive_at;
	uint64_t silence_us;	/* time since the newest heartbeat on any link */
	uint64_t quarantine_us; /* remaining quarantine time */
	bool quarantines_us;
	bool config_differs;
	/*
	 * `grants_us`: the peer grants this node a lease. `we_grant`: this node grants the peer a
	 * lease. `has_reboot_lock`: the peer holds the reboot lock (O6).
	 */
	bool grants_us, we_grant, has_reboot_lock;
	bool standby, maintenance; /* as in struct node_desired */
	uint8_t down_confirmation; /* enum down_confirmation, for a node outside the view */
	struct view installed;
	struct request_id last_request; /* the newest request about this node, if any */
	/* the nodes that the peer reaches, according to its newest heartbeat */
	node_mask reachable_peers;
	/*
	 * The node mode that is shown to a client waiting for a request. Unlike `mode`, it becomes
	 * STARTING or STOPPING as soon as the request is accepted, and stays STARTING until the
	 * node joins a view.
	 */
	uint8_t phase;
	/* the peer's report about its own network, from its newest heartbeat */
	struct connectivity connectivity;
	bool store_failed;   /* The peer's last write of its state file has failed. */
	uint8_t system_disk; /* enum system_disk, from the peer's newest heartbeat */
	uint8_t hardware;    /* enum hardware_state, likewise */
	bool lacks_lease; /* The peer has no lease now, because grants reach it too late (L21). */
	/* The round-trip time to the peer if it is too long for lease renewal (L20), or else 0. */
	uint64_t delay_us;
};
/*
 * Returns the links on which `from` receives heartbeats of `to`, according to the newest report of
 * `from`. Bit k is link k.
 */
uint8_t core_get_working_links(const struct core *core, uint8_t from, uint8_t to);
void core_get_peer_info(const struct core *core, uint8_t node, ha_time now,
			struct core_peer_info *ret);

enum group_block {
	GROUP_BLOCK_NONE,
	GROUP_BLOCK_SUSPENDED,
	GROUP_BLOCK_MANUAL,   /* failover is manual (rule G8) */
	GROUP_BLOCK_LIMIT,    /* The failover limit is reached (G10). */
	GROUP_BLOCK_EXCLUDED, /* Exclusion rules leave no node (G11). */
	/* A critical monitor or a location constraint fails on every available node. */
	GROUP_BLOCK_MONITOR_ERROR,
	GROUP_BLOCK_WAIT,	 /* The group waits for another group. */
	GROUP_BLOCK_WAIT_FAILED, /* A group that this one waits for did not come online in time. */
	/* The group waits for a member whose daemon is unresponsive (K11). */
	GROUP_BLOCK_UNRESPONSIVE,
	GROUP_BLOCK_MISSING, /* A prerequisite is missing on every available node (G16). */
	/* Another host answers for one of the group's floating IPs (A5). */
	GROUP_BLOCK_ADDRESS_IN_USE,
	/* The group's location constraints or a replica have not been checked yet (M8). */
	GROUP_BLOCK_UNCHECKED,
	GROUP_BLOCK_HALTED, /* A final action has stopped the group (G14). */
	/* No available node has up-to-date replicas of all the group's volumes (U5). */
	GROUP_BLOCK_DATA,
	GROUP_BLOCK_SITE, /* this site is not the active one (docs/design/sites.md) */
	/* The group's disk is in use outside the cluster on another node (G30). */
	GROUP_BLOCK_IN_USE,
	GROUP_BLOCK_CONFIG_CHANGE, /* The group is paused for a configuration change (C7). */
	/* The group's nodes are in standby or in maintenance mode (O7, O8). */
	GROUP_BLOCK_STANDBY,
	GROUP_BLOCK_OWNER_ABSENT, /* The owner may return and resume the group (L34). */
	GROUP_BLOCK_COUNT_
};
const char *group_block_to_string(enum group_block block);
/* Returns a static text that completes "group web is not started: ", or "" for GROUP_BLOCK_NONE. */
const char *group_block_description(enum group_block block);
/*
 * Returns whether a group that is blocked for this reason stays stopped until an administrator
 * starts or moves it.
 */
bool group_block_needs_start(enum group_block block);
/* Returns whether a group that is blocked for this reason is shown with the status Error. */
bool group_block_is_error(enum group_block block);

/* Whether a planned action may move a group without endangering its data (G80). */
enum switchover_state {
	SWITCHOVER_SAFE, /* A standby is in sync, or the group has no replicated data. */
	SWITCHOVER_NOT_IN_SYNC,
	SWITCHOVER_UNVERIFIED, /* A clone has no replication check. */
	SWITCHOVER_STATE_COUNT_
};
const char *switchover_state_to_string(enum switchover_state state);

struct core_group_info {
	struct group_desired desired;
	/*
	 * Maintenance mode applies to this group, whether it was set for the cluster, a group or
	 * the owning node (O1, O8).
	 */
	bool in_maintenance;
	uint8_t state;		 /* enum group_state, combined from the reports of all members */
	uint8_t current;	 /* the node where the group runs or is starting, or NODE_NONE */
	node_mask without_slots; /* standbys that lack a logical failover slot (U43) */
	/* an absent node on which the group may still be running, or NODE_NONE */
	uint8_t may_run_on;
	bool failed; /* The group should run, but has failed on every eligible node. */
	/* A resource has failed on `current`, but another service of the group runs (G20a). */
	bool partly_failed;
	bool upgrading;	      /* The group is online, but a resource waits for an upgrade (G98). */
	bool stop_requested;  /* Likewise, but the resource was stopped with systemctl (G98a). */
	uint16_t failed_part; /* with `partly_failed`: the index of that resource */
	uint16_t waits_for;   /* another group that this group waits for (G13), or UINT16_MAX */
	/*
	 * For GROUP_BLOCK_UNRESPONSIVE, the member that the group waits for. For
	 * GROUP_BLOCK_ADDRESS_IN_USE, the node whose MAC address replied. NODE_NONE for all other
	 * reasons.
	 */
	uint8_t waits_node;
	uint8_t blocked; /* enum group_block: why the group is not placed although it should run */
	/*
	 * For GROUP_BLOCK_ADDRESS_IN_USE, the host that replied; otherwise "". The string is valid
	 * until the next core_step().
	 */
	const char *address_holder;
	uint64_t online_us; /* how long the group has been online */
	uint64_t retry_us;  /* time until the next retry after a failure; 0: none, or unknown */
	uint8_t switchover; /* enum switchover_state, for a move to any other node */
	/* The nodes with an in-sync standby, or 0 for a group without replicated data. */
	node_mask standbys_in_sync;
	/* The standbys that a failover could choose, and whose databases have space (U45a). */
	node_mask successors;
	/*
	 * For a database in strict mode with only two in-sync replicas, the nodes of those
	 * replicas. Losing either node would block commits.
	 */
	node_mask needed_for_commits;
	/* The node that is not the owner, but has the only in-sync replica of a volume (U15a). */
	node_mask last_replica;
	node_mask stale_on; /* the group's members that lack up-to-date replicas of its data */
	node_mask failed_on;
	node_mask banned_on; /* nodes that the group's location constraints exclude (M8) */
	uint8_t unmet_prereq[NODES_MAX]; /* enum unmet_prereq, for the members and this node */
	uint8_t local_unmet_prereq;	 /* enum unmet_prereq, as of the last CORE_EVENT_PREREQ */
	bool unfiltered;		 /* as of the last CORE_EVENT_PREREQ */
	uint8_t client_links;		 /* as of the last CORE_EVENT_CLIENT_LINKS */
	uint8_t holds[NODES_MAX];	 /* enum hold_kind, as of the last CORE_EVENT_HOLD */
	uint8_t storage_access; /* enum storage_access, as of the last CORE_EVENT_STORAGE */
};
/*
 * Returns the weightiest reason to hold up a request of that enum request_kind (G120). `group` and
 * `target` are those of the request, and must be valid for it.
 */
struct hold core_find_hold(const struct core *core, uint8_t kind, uint16_t group, uint8_t target);
const char *unmet_prereq_to_string(enum unmet_prereq obstacle);
/* Returns a static text that fits between "group web " and " on n2". */
const char *unmet_prereq_description(enum unmet_prereq obstacle);
void core_get_group_info(const struct core *core, uint16_t group, ha_time now,
			 struct core_group_info *ret);

struct core_cluster_info {
	struct cluster_desired desired;
	bool config_replaced; /* The text that `desired` names must not be applied again (C6). */
	uint64_t ratio_left_us;
	uint64_t timeout_us, lease_us; /* the values in force on this node */
};
void core_get_cluster_info(const struct core *core, ha_time now, struct core_cluster_info *ret);

/*
 * Returns the revision of the object that `r` refers to: a group, a resource, a node or all nodes.
 * Each request about the object changes its revision. A client can pass the revision in
 * request.value; its request is then rejected as busy if another request came first. Returns 0 for
 * kinds of request that have no revision.
 */
uint64_t core_get_request_revision(const struct core *core, const struct request *r);

struct core_fence_info {
	struct fence_target_record local; /* the record that this node reports */
	/* the node that fences the target, as far as is known here, or NODE_NONE */
	uint8_t executor;
	uint8_t state; /* enum fence_state on the node that executes the fencing */
	/* fencing level and try of the local attempt that is running; both count from 0 */
	uint8_t level, try_number;
	/* how many times this node has tried all fencing levels without success */
	uint32_t rounds;
	uint64_t wait_us;	  /* time until fencing begins or is retried */
	uint64_t off_incarnation; /* newest incarnation known to be off */
	/* The target was last confirmed off by an administrator, on this node (X11). */
	bool confirmed_by_admin;
	/*
	 * `votes_discounted`: the target is known to be down, so a quorum does not need its votes.
	 * `was_synced_member`: the target has been in a view with this daemon, and both had the
	 * same records (X9).
	 */
	bool votes_discounted, was_synced_member;
	uint8_t check_by[NODES_MAX]; /* enum fence_check, as reported by each node */
};
void core_get_fence_info(const struct core *core, uint8_t target, ha_time now,
			 struct core_fence_info *ret);
const char *fence_state_to_string(enum fence_state state);
const char *fence_check_to_string(enum fence_check check);

struct core_monitor_info {
	struct monitor_desired desired;
	uint8_t status; /* enum monitor_status, combined from the reports of all nodes */
	/*
	 * The monitor's state on each node. It is MONITOR_UNUSED for nodes outside the monitor's
	 * list or the view.
	 */
	struct monitor_observed on[NODES_MAX];
};
void core_get_monitor_info(const struct core *core, uint16_t monitor,
			   struct core_monitor_info *ret);
const char *monitor_status_to_string(enum monitor_status status);

struct core_volume_info {
	struct volume_desired desired;
	node_mask up_to_date; /* members to which the volume could be assigned (U5) */
	/*
	 * For databases only. Commits must not rely on the nodes in `out_of_service`, of which the
	 * `reserves` have working standbys (U38).
	 */
	node_mask out_of_service, reserves;
	bool maybe_stale; /* An absent node may have newer data than the record says (U11). */
	/* The volume has never been assigned to a node, so there is no data to lose. */
	bool never_used;
	bool frozen; /* Writes are suspended on this node. */
	/* The suspended writes must be discarded, so that the volume's group can stop (U7). */
	bool discards_writes;
	bool at_other_site; /* Another site uses the volume, or may do so (Y5). */
	/*
	 * The volume is at another site, and all resources of its group except the volumes have
	 * stopped on this node.
	 */
	bool quiesced;
	bool lacks_standby; /* Strict mode blocks the commits of this database (U33). */
	/* The core's newest instruction to the local replica. */
	struct replica_directive directive;
	/* The volume's state on each member and on this node. Other entries are zero. */
	struct volume_observed on[NODES_MAX];
};
void core_get_volume_info(const struct core *core, uint8_t volume, struct core_volume_info *ret);

/* What this node would know about its replica of a volume if quorum were forced now (V17). */
enum forced_replica {
	FORCED_REPLICA_NONE, /* The volume has no data yet. */
	FORCED_REPLICA_CURRENT,
	/* This node has no replica, or another reachable node may have a better one. */
	FORCED_REPLICA_ELSEWHERE,
	FORCED_REPLICA_MAYBE_STALE,
	FORCED_REPLICA_STALE,
};
enum forced_replica core_judge_forced_replica(const struct core *core, uint8_t volume);

/*
 * The record of a promotable clone (G71 to G78). Its positions are the sequence numbers of the
 * clone's attributes: an epoch in `timeline`, and a counter in `lsn`.
 */
struct core_clone_record {
	struct volume_desired desired;
	/* On the primary: the position that a replica must verify to join the in-sync set. */
	struct log_position required;
	bool maybe_stale; /* An absent node may have a newer record (U11). */
	/* On the primary: its newest in-sync set is in the record, and safely stored (U4a). */
	bool committed;
	bool may_promote; /* This node may be promoted now. */
};
/* `volume` must stand for a clone. `position` is the number of this node's attributes. */
void core_get_clone_record(const struct core *core, uint8_t volume, struct log_position position,
			   ha_time now, struct core_clone_record *ret);
const char *replica_state_to_string(enum replica_state state);

/* Returns the state of a resource on `node`; for a peer, according to its newest heartbeat. */
enum resource_state core_get_resource_state(const struct core *core, uint16_t resource,
					    uint8_t node);
/* Returns the members on which the resource is unknown because its probe has failed (G22b). */
node_mask core_get_failed_probes(const struct core *core, uint16_t resource);
/*
 * Whether an administrator may have started the resource on this node during maintenance, and no
 * probe or stop has settled that since (G37a).
 */
bool core_resource_is_in_doubt(const struct core *core, uint16_t resource);
/*
 * Whether the resource is being stopped on this node, or waits for its dependents to stop. After
 * the resource has stopped, the result stays true until the resources on which it depends have
 * finished stopping, or all resources if the whole group stops (E15).
 */
bool core_resource_must_stop(const struct core *core, uint16_t resource);
/* Whether the group is parked on this node (L30). */
bool core_group_is_parked(const struct core *core, uint16_t group);
/*
 * Returns the other nodes on which the resource is not confirmed to be stopped (E8). A member is
 * included if it does not report the resource as offline. An absent node of the resource's group
 * is included if it is not known to be off.
 */
node_mask core_nodes_not_confirmed_stopped(const struct core *core, uint16_t resource);

/*
 * Aborts if an internal invariant is or was violated. The simulator and the tests call it after
 * each step; core_step() itself only logs a violation.
 */
void core_assert_invariants(const struct core *core);

#endif
