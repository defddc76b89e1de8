/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_VOLUME_H
#define HF_IPC_VOLUME_H

/*
 * The interface between holdfastd, the volume driver (lib/resource/volume.c) and
 * `holdfast-volume`, for the replicated volumes of one node (docs/design/volumes.md). The core
 * makes the decisions, and holdfast-volume does everything that may hang.
 */

#include "include/cluster.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#define VOLUME_PROGRAM "holdfast-volume"
/* On the node that uses a volume, its device is this directory plus the volume's name. */
#define VOLUME_DEVICES "/dev/holdfast/volume/"
/*
 * The subdirectory of the run directory in which `holdfast-volume watch` writes files for the other
 * holdfast-volume commands.
 */
#define VOLUME_RUN_SUBDIR "volumes"
/* In VOLUME_RUN_SUBDIR, the settings file of a volume is named by its ID plus this suffix. */
#define VOLUME_SETTINGS_SUFFIX ".volume"

/*
 * The holdfast-volume commands start, stop, find and look report their results like holdfast-disk
 * (include/ipc/disk.h).
 */

/*
 * DRBD listens on this port plus the volume ID modulo VOLUME_PORTS. No two volumes have IDs with
 * the same remainder.
 */
#define VOLUME_PORT  7500
#define VOLUME_PORTS 256

/*
 * For replication between sites, DRBD talks to the local proxy `holdfast-site` on the loopback
 * address VOLUME_LOOPBACK + (volume ID % VOLUME_PORTS) (Y3). Both use ports below 1024, so that an
 * unprivileged user cannot impersonate either of them.
 */
#define VOLUME_LOOPBACK	  0x7f484600U /* 127.72.70.0 */
#define VOLUME_SITE_PORT  290
#define VOLUME_PROXY_PORT 291

/* `holdfast-volume checksums` divides a range of at most this size into equal parts (U19). */
#define VOLUME_CHECKSUM_BYTES_MAX (64ULL << 20)
#define VOLUME_CHECKSUM_PARTS	  64
#define VOLUME_CHECKSUM_IGNORED	  0 /* matches any checksum of the other replica */

#define VOLUME_LVM_SIZE	    64
#define VOLUME_PAIR_SIZE    37 /* Size of a UUID as text. */
#define VOLUME_PROBLEM_SIZE 160

/*
 * ---- Messages between holdfastd and `holdfast-volume watch` ----
 *
 * They pass over a SOCK_SEQPACKET, which is the program's standard input. Both sides are the same
 * build, on one machine. Each message begins with its kind. Volumes are identified by ID, because
 * their indexes change with the configuration.
 */
enum volume_message {
	/* Messages from holdfastd to holdfast-volume. */
	VOLUME_MESSAGE_SETTINGS,
	VOLUME_MESSAGE_DIRECTIVE,
	VOLUME_MESSAGE_COMMAND,
	VOLUME_MESSAGE_PAIR,
	/* Messages from holdfast-volume to holdfastd. */
	VOLUME_MESSAGE_REPORT,
	VOLUME_MESSAGE_SNAPSHOT,
	VOLUME_MESSAGE_DONE,
	VOLUME_MESSAGE_PAIR_REPORT,
};

enum volume_target_state {
	VOLUME_IN_USE,
	VOLUME_KEPT,   /* deleted: the replica is kept, but not used */
	VOLUME_PURGED, /* remove the replica and its snapshots, then report REPLICA_NONE */
};

/*
 * One message for each volume with a replica on this node. The whole list is sent at the start and
 * after each change. A volume that is not in the list is taken down, but never removed.
 *
 * A message with n = 0 means that there are no volumes; it is also sent when holdfastd shuts down
 * gracefully. The reply to that message is a struct volume_done with number 0, once all volumes
 * have disconnected gracefully.
 */
struct volume_settings {
	uint8_t kind; /* enum volume_message, as in all messages */
	uint8_t index, n;
	uint8_t target_state; /* enum volume_target_state */
	uint32_t id;
	uint64_t bytes;
	char name[NAME_SIZE];
	char group[VOLUME_LVM_SIZE]; /* LVM volume group on this node */
	/* name of the thin pool, or "" for a thick volume, which cannot have snapshots */
	char pool[VOLUME_LVM_SIZE];
	struct {
		char name[NAME_SIZE];
		struct sockaddr_storage address; /* the port is ignored */
	} replica[2]; /* element 0 is this node's replica, and element 1 the peer's */
	char secret[VOLUME_LVM_SIZE]; /* secret of the replication link; letters and digits */
	/*
	 * If the replica was moved to this node, the ID of that move; otherwise 0. Each move
	 * recreates the DRBD metadata once, so that metadata left by an earlier replica is never
	 * used (U17).
	 */
	uint64_t moved;
	bool first; /* set on exactly one of the two nodes, to give them different DRBD node IDs */
	/*
	 * Number of the link whose addresses are used, from 1. holdfast-volume saves the number for
	 * the next daemon, as a line such as "link=2" in the settings file (U9b).
	 */
	uint8_t link;
};

/*
 * The settings for replicating a volume to another site (Y3 to Y9). This message follows struct
 * volume_settings for every local replica, even an unpaired one, and is repeated after each change.
 * A volume cannot start until the first such message has said whether this site may use it.
 */
struct volume_pair {
	uint8_t kind;
	/*
	 * Set if this site is the replication source and must provide the volume's block device.
	 * When the flag is cleared, processes that still use the device are terminated, and
	 * outstanding writes are sent to the other site.
	 */
	bool serves;
	uint32_t id;
	/*
	 * Identifies the pair; "" if there is none. If it changes, all data are copied again from
	 * the site where the volume is in use.
	 */
	char uuid[VOLUME_PAIR_SIZE];
	bool first; /* Set only at the site that issued the pairing key. */
	bool link;  /* connect to the other site */
	bool sync;  /* each write waits for the other site (protocol C) */
	bool wait;  /* writes wait while the link is down (Y9) */
	/*
	 * An administrator has allowed the local data to be overwritten, although it contains
	 * writes that the other site lacks. The data is first saved as a snapshot if possible.
	 */
	bool discard;
	char secret[VOLUME_LVM_SIZE]; /* the secret shared by both sites; letters and digits */
	/*
	 * The snapshot to which an unpaired volume must be rolled back, or "" (U14a). The primary
	 * node performs the rollback, during which the device is unavailable.
	 */
	char rollback[NAME_SIZE];
};

/*
 * A special value of volume_pair.rollback, used after site replication has ended. No rollback takes
 * place, but the volume's services wait until its device exists.
 */
#define VOLUME_ROLLBACK_NONE "+now"

/*
 * The state of the replication between the sites. The volume's primary node sends this report once
 * it has read the complete state, and again after each change.
 */
struct volume_pair_report {
	uint8_t kind;
	/*
	 * The inter-site DRBD resource exists on this node. If not, the other fields are invalid.
	 */
	bool up;
	uint32_t id;
	bool serves;	/* the volume's block device exists here, or writes to it may still occur */
	bool connected; /* DRBD is connected to the other site */
	/*
	 * Both sites are connected and have identical data. If this site does not serve the volume,
	 * the other site has every write on its disk.
	 */
	bool in_sync;
	bool ahead; /* the volume was or may have been written here since it was last in sync */
	/* DRBD's generation UUIDs confirm writes since the sites were last in sync */
	bool written;
	bool consistent;  /* the local data is not partly overwritten by a resync */
	bool split;	  /* split brain: both sides were written, and do not connect */
	bool frozen;	  /* writes wait for the other site */
	bool rolled_back; /* the requested rollback is complete; valid even if `up` is false */
	uint8_t percent;  /* progress of a resync in either direction; otherwise 100 */
	uint64_t behind_bytes, left_us; /* data and time that remain in a resync */
	/*
	 * If the data is inconsistent: when the snapshot of its last consistent state was taken, or
	 * 0 if there is none.
	 */
	uint64_t consistent_wall_us;
	char problem[VOLUME_PROBLEM_SIZE];
};

/*
 * Tells holdfast-volume whether DRBD may connect to the peer and write without it (see struct
 * replica_directive). Each directive replaces the previous one, and DRBD stays disconnected until
 * the first arrives. holdfast-volume always acknowledges the newest directive, even if it changes
 * nothing.
 */
struct volume_directive {
	uint8_t kind;
	uint32_t id;
	uint32_t number;
	/* the change counter of the volume_report to which this directive responds */
	uint32_t change;
	/*
	 * Writes need not wait for the other replica. The flag is ignored if there is a newer
	 * report, or a change that has yet to be reported (U4).
	 */
	bool allow_standalone;
	bool link;    /* may connect to the other replica; otherwise disconnect */
	bool leaving; /* disconnect gracefully, because this node is leaving (U16) */
	/*
	 * The cluster has no record that the volume was ever used (U11b). Two empty replicas then
	 * count as consistent. For a volume that has been used, two empty replicas indicate data
	 * loss.
	 */
	bool never_used;
	bool was_assigned;    /* A new replica gets a full resync instead of zeroes (U1b). */
	uint8_t stamp_action; /* enum stamp_action */
	/* the stamp that the cluster remembers of this replica; 0 with STAMP_ADVANCE (U18) */
	uint64_t required_stamp;
};

/* The kind of a replica's problem. It is the second argument of EVENT_VOLUME_PROBLEM. */
enum volume_problem_kind {
	VOLUME_PROBLEM_OTHER,
	VOLUME_PROBLEM_POOL,	/* The replica works, but its thin pool is nearly full. */
	VOLUME_PROBLEM_DIFFERS, /* A verification has found differences (U19). */
};

/*
 * The complete state of the local replica, which holdfastd converts to a struct replica_report for
 * the core. holdfast-volume sends it as soon as the state is known, and after each change.
 */
struct volume_report {
	uint8_t kind;
	/*
	 * enum replica_state, according to the local metadata. If UNKNOWN, only `problem` is valid
	 * and the core is not informed.
	 */
	uint8_t replica_state;
	bool deadlocked; /* the cause of `hung` is DRBD, which only a reboot repairs (U15d) */
	uint32_t id;
	/* a counter of changes in the replicas' state, not including resync progress */
	uint32_t change;
	uint32_t directive; /* number of the newest volume_directive that was executed; 0: none */
	bool promoted;	    /* the replica is promoted on this node */
	bool peer_promoted; /* the other replica is promoted, as far as is known */
	bool frozen;	    /* writes are blocked */
	bool hung;	    /* the local disk has stopped completing requests (U15b) */
	/* DRBD's generation UUIDs show that this replica has writes that the other lacks (U8) */
	bool ahead;
	bool connected;
	/* the replicas are connected, and the other one has all of this one's data */
	bool in_sync;
	/* progress of a resync in either direction, or of zeroing a new replica; otherwise 100 */
	uint8_t percent;
	uint64_t behind_bytes; /* remaining data of the resync */
	uint64_t left_us;      /* estimated remaining time; 0: unknown */
	/*
	 * Size of the volume's device or, on a standby node, the size that the replica can hold. 0
	 * if unknown.
	 */
	uint64_t bytes;
	/* size and free space of the volume group or thin pool; 0: unknown */
	uint64_t pool_bytes, pool_free;
	uint64_t stamp; /* the stamp that the replica's disk has stored; 0: none or unreadable */
	uint64_t verified_wall_s; /* when the replicas were last compared; 0: never, or unknown */
	uint8_t problem_kind;	  /* enum volume_problem_kind */
	char problem[VOLUME_PROBLEM_SIZE]; /* a problem to show to the administrator; "": none */
};

enum volume_command_type {
	/*
	 * A consistent snapshot of all replicas takes three steps (U14): VOLUME_SUSPEND_IO on the
	 * primary, if there is one, VOLUME_SNAPSHOT on all nodes, and VOLUME_RESUME_IO on the
	 * primary. If I/O stays suspended for 2 s, it resumes automatically. VOLUME_RESUME_IO then
	 * fails, because the snapshots may differ.
	 */
	VOLUME_SUSPEND_IO,
	VOLUME_SNAPSHOT,
	VOLUME_RESUME_IO,
	VOLUME_SNAPSHOT_REMOVE,
	/*
	 * To resolve a split brain, send VOLUME_DISCARD to the replica to be overwritten, which is
	 * first saved as snapshot `name`, and VOLUME_KEEP to the other one (U13).
	 */
	VOLUME_DISCARD,
	VOLUME_KEEP,
	/*
	 * Makes blocked writes fail after this node has lost the group or its lease. Those writes
	 * can never complete, and a process that waits for such a write cannot be stopped (U7).
	 */
	VOLUME_ABORT_IO,
	/*
	 * Checks that the local replica has enough space. `name` holds the required size in bytes,
	 * as text.
	 */
	VOLUME_CHECK_SPACE,
	/* Mounts a snapshot read-only on the local directory `path`. */
	VOLUME_MOUNT,
	/* Checks that the local replica has this snapshot, and that the snapshot is usable. */
	VOLUME_CHECK_SNAPSHOT,
	/*
	 * Stores the result of a verification (U19). `name` is the number of bytes that differ, or
	 * VOLUME_HEALED, which only forgets the differences.
	 */
	VOLUME_STORE_VERIFICATION,
	/* Like VOLUME_DISCARD, but for a connected replica. It gets a full resync. */
	VOLUME_OVERWRITE,
	VOLUME_COMMAND_COUNT_
};
#define VOLUME_PATH_SIZE 128
#define VOLUME_HEALED	 "healed"

struct volume_command {
	uint8_t kind;
	uint8_t type; /* enum volume_command_type */
	uint32_t id;
	uint32_t number; /* a nonzero number that the reply echoes */
	bool force; /* for VOLUME_DISCARD: proceed even if there is no space for the snapshot */
	char name[NAME_SIZE]; /* name of a snapshot; for VOLUME_CHECK_SPACE, a number */
	char path[VOLUME_PATH_SIZE];
};

struct volume_done {
	uint8_t kind;
	uint32_t number;
	bool ok;
	char problem[VOLUME_PROBLEM_SIZE]; /* the reason for a failure */
};

/* The problem if writes have resumed before all snapshots were taken (U14). */
#define VOLUME_SUSPENDED_TOO_LONG \
	"writes were suspended for too long. Try again, or first stop the group"

/*
 * One message for each snapshot of a replica. The whole list is sent after each change; n = 0 means
 * that there are none.
 */
struct volume_snapshot {
	uint8_t kind;
	uint8_t index, n;
	uint32_t id;
	char name[NAME_SIZE];
	uint64_t created_wall_us;
	uint64_t bytes; /* size of the volume when the snapshot was taken */
};
#define VOLUME_SNAPSHOTS_MAX 32 /* Maximum number of snapshots of each replica. */

#endif
