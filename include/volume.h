/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_VOLUME_H
#define HF_INCLUDE_VOLUME_H

/*
 * Replicated volumes on one node (docs/volumes.md): how the agent, resources of type volume
 * (resource/volume.c) and the program `holdfast-volume` (volume/) agree. The core decides, that
 * program does what may hang.
 */

#include "include/cluster.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#define VOLUME_PROGRAM "holdfast-volume"
/* A volume where it is in use: this and its name. */
#define VOLUME_DEVICES "/dev/holdfast/volume/"
/* Below the run directory: what `holdfast-volume watch` tells the other ones. */
#define VOLUME_RUN_SUBDIR "volumes"
/* There, behind the id of a volume: its settings. */
#define VOLUME_SETTINGS_SUFFIX ".volume"

/* Exit statuses of `holdfast-volume start, stop, find, look`, and the mark before a reason, are
 * those of include/disk.h. */

/* DRBD listens at this port and the next 255. No two volumes have ids with the same remainder. */
#define VOLUME_PORT  7500
#define VOLUME_PORTS 256

/*
 * The resource between sites (rule Y3) has an address on the loopback interface, with the id modulo
 * VOLUME_PORTS: there DRBD listens, and there it finds `holdfast-site`, which carries its
 * connections. Only root can take ports below 1024, and so come between the two.
 */
#define VOLUME_LOOPBACK	    0x7f484600U /* 127.72.70.0 */
#define VOLUME_SITE_PORT    290
#define VOLUME_PROXY_PORT 291

#define VOLUME_LVM_SIZE	    64
#define VOLUME_PAIR_SIZE    37 /* a UUID as text */
#define VOLUME_PROBLEM_SIZE 160

/*
 * ---- Between the agent and `holdfast-volume watch`: messages of a SOCK_SEQPACKET, which is the
 * program's standard input. Both are of one build, on one machine. Each begins with its kind.
 * Volumes are named by their id, since their places change with the configuration. ----
 */
enum volume_message {
	/* to the program */
	VOLUME_MESSAGE_SETTINGS,
	VOLUME_MESSAGE_DIRECTIVE,
	VOLUME_MESSAGE_COMMAND,
	VOLUME_MESSAGE_PAIR,
	/* to the agent */
	VOLUME_MESSAGE_REPORT,
	VOLUME_MESSAGE_SNAPSHOT,
	VOLUME_MESSAGE_DONE,
	VOLUME_MESSAGE_PAIR_REPORT,
};

enum volume_target_state {
	VOLUME_IN_USE,
	VOLUME_KEPT,   /* deleted: its copy is kept, and nobody uses it */
	VOLUME_PURGED, /* the copy and its snapshots are removed, and then reported as COPY_NONE */
};

/*
 * All volumes that have a copy here, one message each; at the start, and all again after each
 * change. One with n = 0: there are none (any more), also when the agent leaves in good order. It
 * is answered by a struct volume_done, number 0, once all have said goodbye to their other
 * copies. What is not among them is taken down, and never removed.
 */
struct volume_settings {
	uint8_t kind; /* enum volume_message, as below */
	uint8_t index, n;
	uint8_t target_state; /* enum volume_wanted */
	uint32_t id;
	uint64_t bytes;
	char name[NAME_SIZE];
	char group[VOLUME_LVM_SIZE]; /* of LVM, here */
	char pool[VOLUME_LVM_SIZE];  /* ""; not thin, so it has no snapshots */
	struct {
		char name[NAME_SIZE];
		struct sockaddr_storage address; /* its port does not count */
	} replica[2];				 /* [0]: this node */
	char secret[VOLUME_LVM_SIZE];		 /* of the link between them: letters and digits */
	/* Not 0: this copy has moved here (rule U17). It begins with new metadata, whatever an
	 * earlier one has left, once for each such number. */
	uint64_t moved;
	bool first; /* of the two nodes: just one of them is */
	/* Of the addresses, from 1. The program keeps it for the next agent, as a line "link=2" of
	 * the file VOLUME_NOTE (rule U9b). */
	uint8_t link;
};

/*
 * What another site has to do with a volume (rules Y3 to Y9): one for each that has a copy here,
 * paired or not, behind the settings, and again after each change. Before the first one nobody
 * knows whether the volume may be used here: its start waits.
 */
struct volume_pair {
	uint8_t kind;
	/* The volume is in use at this site, and has its device here. From true to false: whoever
	 * still uses the device is ended, and the other site gets all that was written. */
	bool serves;
	uint32_t id;
	/* Of the pair; "": there is none. If it changes, all data are copied anew from the site
	 * where the volume serves. */
	char uuid[VOLUME_PAIR_SIZE];
	bool first; /* of the two sites: just one of them is, where the key of the sites was made */
	bool link;  /* be connected to the other site */
	bool sync;  /* each write waits for the other site (protocol C) */
	bool wait;  /* writes wait while the link is cut (rule Y9) */
	/* What is here may be overwritten, though it was written without the other site: a person
	 * said so. It is kept as a snapshot, if there can be one. */
	bool discard;
	char secret[VOLUME_LVM_SIZE]; /* that both sites know: letters and digits */
	/* Not of a pair: the snapshot whose data it gets back where it is promoted (rule U14a).
	 * Nobody has its device meanwhile. "": none */
	char rollback[NAME_SIZE];
};

/* As `back`, in the place of a snapshot: the data stay, but what uses the volume starts only when
 * it has its device, as after the end of a pair. */
#define VOLUME_ROLLBACK_NONE "+now"

/* How its copy at this site stands to the one at the other site, from the node that has the volume
 * promoted; again after each change. Nothing before all of it is known. */
struct volume_pair_report {
	uint8_t kind;
	bool up; /* there is a resource between the sites here; else nothing else counts */
	uint32_t id;
	bool serves;	/* it has its device, or somebody may still write */
	bool connected; /* to the other site */
	/* Connected, and both are the same. Where it does not serve (any more) the other site has
	 * each write on its disk. */
	bool in_sync;
	bool ahead;	 /* it was written here, or may be, since both were the same */
	bool written;	 /* it surely was written here since then, by its numbers */
	bool consistent;	 /* not half overwritten */
	bool split;	 /* both were written: they do not connect */
	bool frozen;	 /* writes wait for the other site */
	bool rolled_back;	 /* it has the data of volume_pair.back, which counts without `up`, too */
	uint8_t percent; /* done of what is copied, to here or from here; else 100 */
	uint64_t behind_bytes, left_us; /* as in struct volume_report */
	uint64_t consistent_wall_us; /* not `whole`: the state of then is kept here; 0: none is */
	char problem[VOLUME_PROBLEM_SIZE];
};

/* CORE_ACTION_VOLUME (struct copy_clearance): what DRBD may do, until the next clearance. Before
 * the first clearance DRBD connects to nobody. Each is carried out even if nothing is to be done
 * for it, and reported, unless a newer one has come. */
struct volume_directive {
	uint8_t kind;
	uint32_t id;
	uint32_t number;
	uint32_t change; /* of the report that it answers */
	/* Writes need not wait for the other copy. Void if there is a newer report, or something to
	 * report (rule U4). */
	bool allow_standalone;
	bool link;   /* may be connected to the other copy; else that one is cut off */
	bool leaving; /* cut off in good order, not by force: this node leaves (rule U16) */
	/* Nobody remembers that the volume was ever used (rule U11b). Then two empty copies are
	 * complete, else their data are lost. */
	bool never_used;
};

/* What is told of a copy (struct copy_report): all of it, when the state is known, and each time
 * that it has changed. */
struct volume_report {
	uint8_t kind;
	uint8_t replica_state; /* enum copy_state: this one, by its own metadata. UNKNOWN: nothing but
		       * `problem` counts, and the core hears nothing */
	uint32_t id;
	uint32_t change;    /* a new number with each report, unless only `clearance` has changed */
	uint32_t directive; /* number of the newest clearance that has been carried out; 0: none */
	bool promoted;	    /* here */
	bool peer_promoted;	    /* the other copy is promoted, as far as it is heard */
	bool frozen;	    /* writes wait */
	bool ahead;	    /* by its numbers it was written without the other copy (rule U8) */
	bool connected;
	bool in_sync;	       /* connected, and the other copy has everything */
	uint8_t percent;       /* done of a resync, to here or from here; else 100 */
	uint64_t behind_bytes; /* what is left of the resync */
	uint64_t left_us;      /* how long that will take; 0: not known */
	uint64_t bytes; /* as programs see it; where it is not in use, as this copy allows; 0: ? */
	uint64_t pool_bytes, pool_free;	   /* of the volume group or thin pool; 0: not known */
	char problem[VOLUME_PROBLEM_SIZE]; /* a sentence for people; "": none */
};

enum volume_command_type {
	/*
	 * A snapshot of all copies at one moment (rule U14): HOLD at the node that has the volume
	 * in use, if any; when it is done, SNAPSHOT at all; then GO_ON at the first one. A hold
	 * ends by itself after 2 s, and then GO_ON fails: the snapshots are of different moments.
	 */
	VOLUME_SUSPEND_IO,
	VOLUME_SNAPSHOT,
	VOLUME_RESUME_IO,
	VOLUME_SNAPSHOT_REMOVE,
	/* To heal a split (rule U13): DISCARD at the copy that is to be overwritten, of which a
	 * snapshot `name` is made first; KEEP at the other one. */
	VOLUME_DISCARD,
	VOLUME_KEEP,
	/* Writes wait here, and no clearance will come, since this node has lost the group or its
	 * lease. Nothing that uses the volume can be stopped before this (rule U7). */
	VOLUME_ABORT_IO,
	/* Whether the copy here has room for as many bytes as `name` says. Nothing is changed. */
	VOLUME_CHECK_SPACE,
	/* A snapshot is mounted in the folder `path` of this node, to be read. */
	VOLUME_MOUNT,
	/* Whether the copy here has this snapshot, whole. */
	VOLUME_CHECK_SNAPSHOT,
};
#define VOLUME_PATH_SIZE 128

struct volume_command {
	uint8_t kind;
	uint8_t type; /* enum volume_order_kind */
	uint32_t id;
	uint32_t number;      /* of the answer, above 0 */
	bool force;	      /* DISCARD: also if there is no room for the snapshot */
	char name[NAME_SIZE]; /* of a snapshot; FIT: a number */
	char path[VOLUME_PATH_SIZE];
};

struct volume_done {
	uint8_t kind;
	uint32_t number;
	bool ok;
	char problem[VOLUME_PROBLEM_SIZE]; /* why not */
};

/* The snapshots of a copy, one message each; all again when one has come or gone. n = 0: none. */
struct volume_snapshot {
	uint8_t kind;
	uint8_t index, n;
	uint32_t id;
	char name[NAME_SIZE];
	uint64_t created_wall_us;
	uint64_t bytes; /* of the volume then */
};
#define VOLUME_SNAPSHOTS_MAX 32 /* of a copy */

#endif
