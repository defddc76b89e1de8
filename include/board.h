/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_BOARD_H
#define HF_INCLUDE_BOARD_H

/*
 * The board: what holdfastd knows beside its core, in memory that the manager can read
 * (docs/manager.md). holdfastd writes it before each question (agent/api/board.c), the process of
 * the question makes a copy (manage/look.c). There are no pointers in it. Of each list only as much
 * counts as the configuration has objects, or as its n_... says; the rest takes no memory.
 */

#include "include/ctl.h"
#include "include/etcd.h"
#include "include/fence.h"
#include "include/kernel.h"
#include "include/monitor.h"
#include "include/pairs.h"
#include "include/volume.h"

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
	bool enforces[GROUPS_MAX]; /* the lease of all floating IPs of a group */
};

struct shm_watchdog {
	bool armed, expiring, nowayout;
	uint64_t timeout_us;
	char device[STATUS_SHM_TEXT_SIZE], identity[64], error[EVENT_TEXT_SIZE]; /* "": none */
};

enum arbiter_state {
	ARBITER_UNKNOWN, /* it was just asked for the first time */
	ARBITER_REACHABLE,
	ARBITER_UNREACHABLE,
};

struct arbiter_info {
	char address[INET6_ADDRSTRLEN];
	enum arbiter_state state;
	bool is_local; /* it is an address of this node */
	uint64_t since_wall_us;
	uint64_t rtt_us; /* of its newest answer */
	uint64_t n_probes, n_replies;
	unsigned int percent; /* of the last regular questions, that were answered */
};

/* ---- other nodes ---- */

/* What a node has reported about its own network, by enum network_problem; "": nothing. */
struct network_problems {
	char text[NETWORK_PROBLEM_COUNT_][EVENT_TEXT_SIZE];
};

/* How far the fencing of a node is verified, according to all nodes that are heard. */
struct fence_summary {
	uint8_t verification;	     /* enum fence_verification */
	char fault[FENCE_TEXT];	     /* why a level is not trusted; "": none was seen to be wrong */
	char on_failure[FENCE_TEXT]; /* why it could not be switched on again from here; or "" */
};

/* What a node has reported about its paths to shared disks (docs/storage-paths.md, E20). */
#define NODE_DISKS_MAX 32 /* beyond this number, disks with failed paths are preferred */
struct node_storage {
	struct disk_paths disks[NODE_DISKS_MAX];
	char problem[EVENT_TEXT_SIZE]; /* "": none */
};

struct shm_node {
	char command_error[STATUS_SHM_TEXT_SIZE]; /* why commands do not reach it; "": they do */
	bool off_disk;			   /* a member that has not written to the quorum disk */
	uint64_t fence_failed_wall_us;	   /* of the newest order to switch it off; 0: it has not */
	char fence_failure[FENCE_TEXT];
	struct fence_summary fence;
	struct hb_link_stats links[LINKS_MAX]; /* as of `links_at` */
	struct network_problems network;
	struct node_storage storage;
};

enum fence_device_state { FENCE_DEVICE_UNKNOWN, FENCE_DEVICE_NORMAL, FENCE_DEVICE_ERROR };

/* A device, perhaps with a plug, of a level of a target, and what its last check said. */
struct fence_device {
	uint8_t target, level;
	char target_name[NAME_SIZE], device[NAME_SIZE], plug[NAME_SIZE];
	enum fence_device_state state;
	uint8_t verification; /* enum fence_verification */
	uint64_t checked_wall_us, took_us;
	char text[FENCE_TEXT];
	uint64_t last_off_us, longest_off_us;
};

/* ---- what events have said ---- */

/* What a node last said of an obstacle of a group; node NODE_NONE: why a start or stop of the group
 * failed last, anywhere. */
#define PREREQ_MESSAGES_MAX 64 /* of more than that, only the kind is told */
struct prereq_message {
	uint16_t group;
	uint8_t node;
	char text[EVENT_TEXT_SIZE]; /* "": free */
};

/* Why a copy of a volume or database does not work, by its node's word. */
#define REPLICA_PROBLEMS_MAX (VOLUMES_MAX * VOLUME_REPLICAS)
struct replica_problem {
	uint32_t id; /* of the volume; 0: none */
	uint8_t node;
	char text[EVENT_TEXT_SIZE];
};

struct shm_monitor {
	struct monitor_stats stats;
	uint64_t wall_us; /* of its last verdict on this node; 0: there was none */
	char text[EVENT_TEXT_SIZE];
};

/* An order that goes on without who gave it (docs/volumes.md, H1). */
#define JOBS_MAX 256 /* the newest ones are known */
enum job_state { JOB_RUNNING, JOB_SUCCEEDED, JOB_FAILED, JOB_STATE_COUNT_ };
struct job {
	uint64_t number; /* of its first event at the node that was asked x NODES_MAX + that node */
	uint8_t kind;	 /* enum job_kind */
	uint8_t state;	 /* enum job_state */
	uint32_t id;	 /* of the volume or site */
	uint64_t value;	 /* what it is to reach, such as a size */
	uint64_t uid;
	uint64_t incarnation;	      /* incarnation of the node that was asked */
	bool reached;	      /* an event says so */
	bool process_running;	      /* the process that began it here still runs */
	char from[NAME_SIZE]; /* node of the user */
	char object[EVENT_TEXT_SIZE];
	char message[EVENT_TEXT_SIZE]; /* why it has failed */
	uint64_t began_wall_us, ended_wall_us;
};

/* ---- volumes ---- */

struct shm_pair {
	uint8_t state;			  /* enum pair_state */
	bool consistent;			  /* the data here are those of one moment, or can be */
	bool paused_remotely;		  /* by the word of the node that has the volume there */
	uint64_t newest_term;		  /* that is known of the other site */
	uint64_t since_us, complete_us;	  /* of the calendar; 0: not known */
	struct volume_pair_report report; /* not `up`: this node does not have the volume */
};

struct shm_volume {
	struct volume_report report; /* of the copy here; id 0: nothing is known of one */
	uint64_t deleted_us;	     /* for how long this agent has seen it deleted */
	uint64_t create_failed_us;	     /* for how long the copy that is to move here cannot be made */
	struct shm_pair pair;
	uint8_t n_snapshots;
	struct volume_snapshot snapshots[VOLUME_SNAPSHOTS_MAX];
};

/* ---- the whole ---- */

/* What changes while holdfastd works. A count is odd while its memory is written: a copy is good if
 * the count was even before, and is the same afterwards. */
struct shm_seqlock {
	uint64_t status_seq, core_seq;
	ha_time iteration_at;	/* the core is right for this moment */
	ha_time next_iteration_at;	/* and stays so until then, unless something comes */
	uint64_t config_number; /* of the configuration that the core goes by */
	uint64_t event_count;		/* grows with events */
	uint64_t refreshes;	/* grows when the board was written for MANAGER_WANTS_BOARD */
	ha_time valid_until; /* the shortcut need not ask for that; ZERO: something has happened */
};

struct status_shm {
	struct shm_seqlock seqlock;
	uint64_t core_size; /* in the build of holdfastd */
	struct varlink_groups groups;

	/* when the rest was written, and the signs of then */
	ha_time at, links_at;
	uint64_t wall_us, config_number, event_count;

	uint8_t self;
	bool realtime, memory_locked;
	bool changing; /* an order that changes the configuration is in hand here */
	uint64_t late_us_max, events_lost;
	uint64_t applied_wall_us, pending_hash; /* of configurations; 0: none is pending */
	char config_problem[STATUS_SHM_TEXT_SIZE], disk_problem[STATUS_SHM_TEXT_SIZE];
	struct shm_counters dropped; /* heartbeats */
	struct shm_bpf bpf;
	struct shm_watchdog watchdog;
	struct etcd_reply etcd;
	uint32_t failovers[GROUPS_MAX];	      /* that this agent has heard of */
	ha_time check_passed_at[RESOURCES_MAX];      /* by its own check, running; ZERO: never */
	bool blind_monitors[RESOURCES_MAX];   /* see resources_monitor_is_blind() */
	int64_t database_behind[VOLUMES_MAX]; /* bytes; -1: not known */
	struct prereq_message prereq_messages[PREREQ_MESSAGES_MAX];
	struct replica_problem replica_problems[REPLICA_PROBLEMS_MAX];
	size_t n_arbiters, n_warnings, n_devices, n_jobs;
	struct arbiter_info arbiters[CONFIG_ARBITERS_MAX];

	/* the lists that may be long */
	struct shm_node nodes[NODES_MAX];
	struct shm_monitor monitors[MONITORS_MAX];
	struct shm_volume volumes[VOLUMES_MAX];
	struct remote_site_state sites[SITES_MAX];
	char warnings[66][STATUS_SHM_TEXT_SIZE];
	struct fence_device devices[NODES_MAX * FENCE_LEVELS_MAX * FENCE_LEVEL_DEVICES_MAX];
	struct job jobs[JOBS_MAX];	/* the newest first */
	char text[2 * CONFIG_FILE_MAX]; /* of the configuration */
};

#endif
