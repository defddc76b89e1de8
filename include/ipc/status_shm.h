/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_STATUS_SHM_H
#define HF_IPC_STATUS_SHM_H

/*
 * The status snapshot: the state of holdfastd outside its core, in shared memory that the manager
 * reads (docs/design/manager.md). holdfastd updates it before each request
 * (agent/daemon/api/status_shm.c), and the request's process copies it
 * (agent/manager/state_copy.c). It contains no pointers. Each array is valid only up to the number
 * of configured objects or its n_* field; the unused part takes no physical memory.
 */

#include "include/hardware.h"
#include "include/varlink.h"
#include "include/ipc/etcd.h"
#include "include/fence.h"
#include "include/hb_bpf.h"
#include "include/ipc/follower.h"
#include "include/ipc/monitor.h"
#include "include/site_pairs.h"
#include "include/ipc/volume.h"

#include <netinet/in.h>

#define STATUS_SHM_TEXT_SIZE 512

/* ---- this node ---- */

struct shm_counters {
	uint8_t n;
	struct {
		char name[24];
		uint64_t value;
	} entries[32];
};

struct shm_bpf {
	bool on, refused, lease_valid;
	char reason[HB_ERROR_SIZE];
	unsigned int interfaces;
	uint8_t n_programs, n_problems;
	struct hb_bpf_program_info programs[8];
	struct hb_bpf_problem problems[32];
	struct shm_counters counts;
	bool enforces[GROUPS_MAX]; /* the lease filter covers all floating IPs of the group */
};

struct shm_watchdog {
	bool armed, expiring, nowayout;
	uint64_t timeout_us;
	/* Each string is empty if there is no value. */
	char device[STATUS_SHM_TEXT_SIZE], identity[64], error[EVENT_TEXT_SIZE];
};

enum arbiter_state {
	ARBITER_UNKNOWN, /* the first ping is still outstanding */
	ARBITER_REACHABLE,
	ARBITER_UNREACHABLE,
};

struct arbiter_info {
	char address[INET6_ADDRSTRLEN];
	enum arbiter_state state;
	bool is_local; /* the address belongs to this node */
	uint64_t since_wall_us;
	uint64_t rtt_us; /* round-trip time of the latest reply */
	uint64_t n_probes, n_replies;
	unsigned int percent; /* share of the recent periodic pings that were answered */
};

/* ---- other nodes ---- */

/*
 * The problems that a node has reported about its network, indexed by enum network_problem; "":
 * none.
 */
struct network_problems {
	char text[NETWORK_PROBLEM_COUNT_][EVENT_TEXT_SIZE];
};

/* The verification state of a node's fencing, combined from the reports of all reachable nodes. */
struct fence_summary {
	uint8_t verification;	/* enum fence_verification */
	char fault[FENCE_TEXT]; /* why a fencing level is not trusted; "": no fault was observed */
	/* why this node could not power the fenced node on again, or "" */
	char on_failure[FENCE_TEXT];
	char race[FENCE_TEXT]; /* why priority_delay is too short for this node (X10), or "" */
};

/* Maximum number of disks reported. If there are more, disks with failed paths are preferred. */
#define NODE_DISKS_MAX 32

/* A node's report about its paths to shared disks (docs/design/disk-paths.md, E20). */
struct node_storage {
	struct disk_paths disks[NODE_DISKS_MAX];
	char problem[EVENT_TEXT_SIZE]; /* description of a problem with the paths, or "" */
	bool pausable;		       /* it was not detected as a physical machine (E38) */
};

struct shm_node {
	/* Why commands cannot reach the node, or "" if they can. */
	char command_error[STATUS_SHM_TEXT_SIZE];
	bool off_disk; /* the node is a member, but has not written to the quorum disk */
	/* When the latest attempt to power the node off failed, or 0 if it did not fail. */
	uint64_t fence_failed_wall_us;
	char fence_failure[FENCE_TEXT];
	struct fence_summary fence;
	struct hb_link_stats links[LINKS_MAX]; /* link statistics at the time `links_at` */
	struct network_problems network;
	struct node_storage storage;
	char restart_problem[EVENT_TEXT_SIZE]; /* why the node would not rejoin (P10), or "" */
	char failed_disk[EVENT_TEXT_SIZE]; /* the last failure of its system disk (P12), or "" */
	char hardware_faults[CONDITION_COUNT_][EVENT_TEXT_SIZE]; /* each is "" if absent (P20) */
};

enum fence_device_state { FENCE_DEVICE_UNKNOWN, FENCE_DEVICE_NORMAL, FENCE_DEVICE_ERROR };

/*
 * A fence device (and plug, if any) in one fencing level of a target, with the result of its last
 * check.
 */
struct fence_device {
	uint8_t target, level;
	char target_name[NAME_SIZE], device[NAME_SIZE], plug[NAME_SIZE];
	enum fence_device_state state;
	uint8_t verification; /* enum fence_verification */
	uint64_t checked_wall_us, took_us;
	char text[FENCE_TEXT];
	uint64_t last_off_us, longest_off_us;
};

/* ---- data from events ---- */

/*
 * The maximum number of stored messages about unmet prerequisites. For further problems, the status
 * shows only their kind.
 */
#define PREREQ_MESSAGES_MAX 64
/* The `node` of the message that describes the leak of a group (K23). */
#define PREREQ_MESSAGE_LEAK 0xfe

/*
 * A node's last message about an unmet prerequisite of a group. If `node` is NODE_NONE, the message
 * instead gives the reason for the group's last failed start or stop.
 */
struct prereq_message {
	uint16_t group;
	uint16_t resource; /* the resource that failed, if `node` is NODE_NONE */
	uint8_t node;
	char text[EVENT_TEXT_SIZE]; /* the message, or "" if this entry is unused */
};

enum standby_topic {
	STANDBY_DIFFERENCE, /* from the owner (G16c) */
	STANDBY_RISK,	    /* to acknowledged writes (G16e) */
	STANDBY_OBSTACLE,   /* to the start (G16c) */
	STANDBY_UNCHECKED,  /* why the comparison has no result (G16c) */
	STANDBY_TOPIC_COUNT_,
};

/* What a standby has found for a group. A name outlasts a reload. */
struct standby_difference {
	char group[NAME_SIZE];
	uint8_t node;
	uint8_t topic;		    /* enum standby_topic */
	bool in_files;		    /* A difference concerns more than packages and accounts. */
	char text[EVENT_TEXT_SIZE]; /* "" if this entry is unused */
};
#define STANDBY_DIFFERENCES_MAX 64

/* What the nodes have reported about the files that standbys follow (G16f). */
struct followed_files {
	struct followed_group {
		char name[NAME_SIZE];	   /* "" if this entry is unused */
		uint8_t states[NODES_MAX]; /* enum files_state */
	} groups[GROUPS_MAX];
	struct standby_difference reasons[STANDBY_DIFFERENCES_MAX]; /* without a topic */
	char node_differences[NODES_MAX][EVENT_TEXT_SIZE]; /* of the nodes' own files, or "" */
};

/* A directory of a node in which a service has stored data that do not move with it (G16d). */
struct unprotected_data {
	char resource[NAME_SIZE]; /* "" if this entry is unused; all other fields are zero then */
	uint8_t node;
	char directory[EVENT_TEXT_SIZE];
};
#define UNPROTECTED_DATA_MAX 64

enum fill_state { FILL_UNKNOWN, FILL_SOUND, FILL_LOW_SPACE, FILL_LOW_INODES };

/* How full the file system of a resource is, or was when it was last mounted (E36). */
struct fill_level {
	/* As in df(1), the size is the sum of the used and the available space. */
	uint64_t size_bytes, available_bytes;
	uint64_t inodes, free_inodes; /* both 0 if unknown */
	uint64_t full_in_us;	      /* 0 unless its growth will fill it soon */
	uint8_t state;		      /* enum fill_state */
};

#define REPLICA_PROBLEMS_MAX (VOLUMES_MAX * DATABASE_REPLICAS_MAX)

/*
 * The reason why a replica of a volume or database does not work, as reported by the replica's
 * node.
 */
struct replica_problem {
	uint32_t id; /* ID of the volume; 0: none */
	uint8_t node;
	uint8_t kind; /* enum volume_problem_kind */
	char text[EVENT_TEXT_SIZE];
};

/* A warning about a database, as reported by one node (enum postgres_warning). */
#define DATABASE_WARNINGS_MAX 64
struct database_warning {
	uint32_t id; /* ID of the database; 0: the slot is free */
	uint8_t node, topic;
	char text[EVENT_TEXT_SIZE];
};

struct shm_monitor {
	struct monitor_stats stats;
	/* wall-clock time of the monitor's last result on this node; 0: none yet */
	uint64_t wall_us;
	char text[EVENT_TEXT_SIZE];
};

#define JOBS_MAX 256 /* Maximum number of jobs; only the newest are kept. */

/*
 * A job is an operation that continues after its client has disconnected (docs/design/volumes.md,
 * H1).
 */
enum job_state { JOB_RUNNING, JOB_SUCCEEDED, JOB_FAILED, JOB_STATE_COUNT_ };
struct job {
	/*
	 * The job's ID, which is unique in the cluster. It is the sequence number of the job's
	 * first event times NODES_MAX, plus the index of the node that started the job.
	 */
	uint64_t number;
	uint8_t kind;	/* enum job_kind */
	uint8_t state;	/* enum job_state */
	uint32_t id;	/* ID of the volume or site */
	uint64_t value; /* target value, such as a size */
	uint64_t uid;
	uint64_t incarnation; /* incarnation of the node that started the job */
	bool reached;	      /* an event has reported that the target value was reached */
	bool process_running; /* the local process that started the job is still running */
	char from[NAME_SIZE]; /* the requester's node */
	char requester[VARLINK_REQUESTER_SIZE];
	char object[EVENT_TEXT_SIZE];
	char message[256]; /* why the job has failed. Other nodes have only the event's text. */
	uint64_t began_wall_us, ended_wall_us;
};

/* ---- volumes ---- */

struct shm_pair {
	uint8_t state; /* enum pair_state */
	/* the local data is consistent, or can be restored to a consistent state */
	bool consistent;
	/* The other site reports that replication is paused. */
	bool paused_remotely;
	uint64_t newest_term;		  /* newest known term of the other site */
	uint64_t since_us, complete_us;	  /* wall-clock times, or 0 if unknown */
	struct volume_pair_report report; /* `up` is false if this node does not have the volume */
};

struct shm_volume {
	/* the report of the local replica; its id is 0 if there is none */
	struct volume_report report;
	uint64_t deleted_us; /* time since this daemon first saw the volume marked as deleted */
	/*
	 * While a replica is being moved to this node: how long the attempts to create it have been
	 * failing.
	 */
	uint64_t create_failed_us;
	struct shm_pair pair;
	uint8_t n_snapshots;
	struct volume_snapshot snapshots[VOLUME_SNAPSHOTS_MAX];
};

/* ---- the complete snapshot ---- */

/*
 * Sequence counters and other fields that change while holdfastd runs. A counter is odd while its
 * memory is being written. A copy is valid if the counter was even before and is unchanged
 * afterwards.
 */
struct shm_seqlock {
	uint64_t status_seq, core_seq;
	ha_time iteration_at; /* the time for which the core's state is valid */
	/* the core's state stays valid until this time, unless input arrives */
	ha_time next_iteration_at;
	uint64_t config_number; /* identifies the version of the configuration that the core uses */
	uint64_t event_count;	/* incremented for each event */
	uint64_t refreshes;	/* incremented after each refresh for MANAGER_WANTS_REFRESH */
	/*
	 * The manager's cached status needs no refresh before this time. ZERO if it was
	 * invalidated.
	 */
	ha_time valid_until;
};

struct status_shm {
	struct shm_seqlock seqlock;
	uint64_t core_size; /* sizeof the core in this build of holdfastd */
	struct varlink_groups groups;

	/*
	 * `at` is the time of this snapshot; `wall_us`, `config_number` and `event_count` were read
	 * at that time. `links_at` is when the link statistics were last updated.
	 */
	ha_time at, links_at;
	uint64_t wall_us, config_number, event_count;

	uint8_t self;
	bool realtime, memory_locked;
	bool changing; /* a local job is changing the configuration */
	uint64_t late_us_max, events_lost;
	/*
	 * When the configuration was applied, and the hash of a pending configuration (0 if there
	 * is none).
	 */
	uint64_t applied_wall_us, pending_hash;
	char config_problem[STATUS_SHM_TEXT_SIZE], disk_problem[STATUS_SHM_TEXT_SIZE];
	struct shm_counters dropped; /* dropped heartbeat datagrams */
	struct shm_bpf bpf;
	struct shm_watchdog watchdog;
	struct etcd_reply etcd;
	uint32_t failovers[GROUPS_MAX]; /* failovers of each group, as seen by this daemon */
	/* when the built-in check last found the resource running; ZERO: never */
	ha_time check_passed_at[RESOURCES_MAX];
	/* The resource's monitor reported "running" even after a successful stop (G22a). */
	bool blind_monitors[RESOURCES_MAX];
	/* The resource's stop script mentions the client of an engine (G34b). */
	bool script_needs_guests[RESOURCES_MAX];
	int64_t database_behind[VOLUMES_MAX]; /* replication lag in bytes; -1: unknown */
	struct prereq_message prereq_messages[PREREQ_MESSAGES_MAX];
	struct standby_difference differences[STANDBY_DIFFERENCES_MAX];
	struct followed_files followed;
	struct unprotected_data unprotected_data[UNPROTECTED_DATA_MAX];
	struct fill_level fill_levels[RESOURCES_MAX];
	char observer_limitation[EVENT_TEXT_SIZE]; /* why this node may not see writes, or "" */
	struct replica_problem replica_problems[REPLICA_PROBLEMS_MAX];
	struct database_warning database_warnings[DATABASE_WARNINGS_MAX];
	size_t n_arbiters, n_warnings, n_devices, n_jobs;
	struct arbiter_info arbiters[CONFIG_ARBITERS_MAX];

	struct shm_node nodes[NODES_MAX];
	struct shm_monitor monitors[MONITORS_MAX];
	struct shm_volume volumes[VOLUMES_MAX];
	struct remote_site_state sites[SITES_MAX];
	char warnings[66][STATUS_SHM_TEXT_SIZE];
	struct fence_device devices[NODES_MAX * FENCE_LEVELS_MAX * FENCE_LEVEL_DEVICES_MAX];
	struct job jobs[JOBS_MAX];	/* newest first */
	char text[2 * CONFIG_FILE_MAX]; /* the text of the configuration */
};

#endif
