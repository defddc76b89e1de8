/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_VOLUME_STAMP_H
#define HF_DISK_VOLUME_STAMP_H

/*
 * The stamp of a replica is a counter in the logical volume "hf-ID-stamp", by which the cluster
 * detects a disk that was rolled back (docs/design/volumes.md, U18). Access to that disk may hang,
 * so the watcher (stamp_watch.c) leaves it to the process `holdfast-volume stamp` (stamp.c).
 */

#include "disk/volume/plan.h"
#include "disk/volume/volume.h"

/* ---- disk_activity.c ---- */

/* The kernel's statistics of a block device. Discards count as writes. */
struct disk_activity {
	uint64_t read_ms, write_ms; /* the total time of the completed requests */
	uint64_t written_sectors, pending_writes;
};

/* Returns zeros if the statistics are unavailable. Never touches the disk. */
struct disk_activity disk_activity_read(const char *path);
/* Whether requests have waited between two samples, and none has ended. */
bool disk_activity_is_stalled(const struct disk_activity *before, const struct disk_activity *now,
			      bool probe_waits);
/* Returns false for a process that is stopped, or only lacks a processor. */
bool disk_activity_is_process_asleep(pid_t pid);

/* ---- stamp.c ---- */

/*
 * A request to the stamp process, whose standard input is a SOCK_SEQPACKET. The reply is the stamp
 * that is now safely on disk, as a uint64_t. A request of zeros only reads the stamp.
 */
struct stamp_request {
	uint64_t step;	  /* added to the stamp if the replica was written since the last request */
	uint64_t minimum; /* a lower stamp is raised to this value */
};

/* Executes one request, as if the replica had been written, and stores the stamp in *ret. */
bool stamp_update(struct volume_op *op, struct stamp_request request, uint64_t *ret);
/* Zeroes both slots durably, so that the stamp reads as 0. Only for a new logical volume. */
bool stamp_erase(struct volume_op *op);
/* Answers requests until standard input is closed or the disk fails. Returns an exit status. */
int stamp_serve_requests(struct volume_op *op);

/* ---- stamp_watch.c ---- */

/* The watcher's side of one volume's stamp process. */
struct stamp_watch {
	struct proc_watch child;
	struct proc_output output;
	char printed[256];
	int fd;	       /* socket to the process; -1: none */
	bool waiting;  /* a request is unanswered */
	bool waited;   /* it was unanswered at the last sample too */
	ha_time due;   /* when that request times out, or else when the next one may be sent */
	uint64_t step; /* the step that the replica's use since the last request calls for */
	struct disk_activity activity; /* of the replica, at the last sample */
	ha_time sample_due;
	unsigned int stalled_samples;
	struct disk_activity drbd_activity; /* of the DRBD device, at the last sample */
	unsigned int deadlocked_samples;
	char problem[PROC_TEXT_SIZE]; /* why the stamp cannot be read or written; "": it can */
};

void stamp_watch_init(struct stamp_watch *watch);
/*
 * Starts or ends the process as the replica's state requires, exchanges messages with it, and
 * updates `stamp`, `stamp_state`, `hung` and `deadlocked` of the replica. Never blocks.
 */
void stamp_watch_poll(struct stamp_watch *watch, struct replica *replica, const char *directory);
/* Ends the process, so that the next stamp_watch_poll() reads the stamp again. */
void stamp_watch_reset(struct stamp_watch *watch, struct replica *replica);
/* Returns the latest time at which stamp_watch_poll() must be called again. */
ha_time stamp_watch_deadline(const struct stamp_watch *watch, const struct replica *replica);

#endif
