/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_STORE_H
#define HF_INCLUDE_STORE_H

/*
 * Persistent storage: the state file, which holds promised epochs and the desired state, and the
 * event ring. A child process, holdfast-store, does all writes, so that a hung disk cannot delay
 * heartbeats. The child is started before the daemon switches to real-time scheduling.
 * docs/design/disk-formats.md describes both files.
 */

#include "include/cluster.h"
#include "include/event.h"
#include "lib/util/cleanup.h"
#include "lib/util/codec.h"

#define STORE_ERROR_SIZE 512
#define STATE_FILE	 "state" /* in the state directory, /var/lib/holdfast */
#define EVENTS_FILE	 "events"

/*
 * ---- state file ----
 *
 * The file has two slots, and a write goes to the slot that does not hold the confirmed state. A
 * slot consists of 160 sectors of 512 bytes, each with its own generation and CRC-32C. A write torn
 * by a power cut (a mix of valid old and new sectors) can thus be distinguished from corruption.
 */

#define STATE_SECTOR_BYTES   512
#define STATE_SECTOR_PAYLOAD 484 /* Payload bytes per sector. */
#define STATE_SECTORS	     160
#define STATE_SLOT_BYTES     (STATE_SECTORS * STATE_SECTOR_BYTES)
#define STATE_PAYLOAD_BYTES  (STATE_SECTORS * STATE_SECTOR_PAYLOAD)

/*
 * Encodes or decodes the payload of a slot: the state without its generation, padded with zeros. A
 * decoded state is validated, including state->generation. Like all codecs here, it does no I/O.
 */
void codec_durable_state(struct codec *c, struct durable_state *state);
/* The same without the padding. It needs at most STATE_PAYLOAD_BYTES. */
void codec_unpadded_state(struct codec *c, struct durable_state *state);

/*
 * Encodes `state` as one slot of exactly STATE_SLOT_BYTES. `base` is the generation of the last
 * confirmed write, which is in the other slot, or 0 if there is none.
 */
void state_encode_slot(const struct durable_state *state, uint64_t base,
		       uint8_t out[STATE_SLOT_BYTES]);
/* Decodes one slot of the state file. Returns -EBADMSG unless it is complete and valid. */
_must_check_ int state_decode_slot(const uint8_t in[STATE_SLOT_BYTES], struct durable_state *ret);

/*
 * The values needed to recover a damaged or lost state file (docs/design/disk-formats.md,
 * Recovery). An administrator takes them from the status of the other nodes. They are lower bounds
 * for the new file, as are any values still readable in the damaged file. The damaged file is kept
 * as "state.damaged-N".
 */
struct state_reset_options {
	uint64_t epoch; /* The highest epoch in the status of any other node; must not be 0. */
	/* This node's highest incarnation in the status of any other node; must not be 0. */
	uint64_t incarnation;
	uint64_t lease_max_us; /* The longest lease that was ever configured; must not be 0. */
};
#define STATE_RESET_EPOCHS	 (1ULL << 20) /* A reset adds this to the highest epoch known. */
#define STATE_RESET_INCARNATIONS 1000 /* A reset adds this to the highest incarnation known. */
/*
 * Writes a new state file, and returns its content in *ret. Returns -EINVAL if an option is 0 or
 * too large, -EEXIST if the file is intact, and -EBUSY if a daemon is running, with a message in
 * `error`.
 */
_must_check_ int state_reset(const char *directory, const char *lock_name,
			     const struct state_reset_options *options, struct durable_state *ret,
			     char error[STORE_ERROR_SIZE]);
/*
 * Checks that the state directory of a running daemon is writable and has an intact state file.
 * Changes nothing. Returns 0, or -errno with a message in `error`.
 */
_must_check_ int state_check_directory(const char *directory, char error[STORE_ERROR_SIZE]);
/*
 * Like state_reset(), but also replaces an intact file, and keeps the records that the caller has
 * put in *state (BK7). Returns a descriptor or -errno. The state directory stays locked until the
 * caller closes the descriptor.
 */
_must_check_ int state_replace(const char *directory, const struct state_reset_options *options,
			       struct durable_state *state, char error[STORE_ERROR_SIZE]);

/* ---- event records ---- */

#define EVENT_RECORD_BYTES 512
#define EVENT_NAMES_BYTES  276
/*
 * The largest time in an event, in microseconds. The limit ensures that sums and differences never
 * overflow.
 */
#define EVENT_TIME_MAX	   (1ULL << 56)
#define EVENT_RING_DEFAULT 8192 /* Default number of records in the event ring. */

/* An event as stored in the event log of one node. */
struct event_record {
	struct event event;
	/*
	 * The event's number in this node's log. Numbers increase from 1, may have gaps and are
	 * never reused.
	 */
	uint64_t number;
	/*
	 * The event's number in the log of event.origin. It is the same on all nodes that store the
	 * event.
	 */
	uint64_t origin_number;
	uint64_t origin_incarnation;
	uint64_t wall_us; /* Wall-clock time on the originating node, for display. */
	/*
	 * The time of the event, converted to the clocks of the node that stores this record.
	 * Events from different nodes can thus be ordered even if the nodes' clocks disagree.
	 */
	uint64_t local_wall_us;
	int64_t local_us; /* On the boot-time clock; negative if it was before this node booted. */
	/*
	 * This node's incarnation when it stored the record. `local_us` values are comparable
	 * within one incarnation.
	 */
	uint64_t local_incarnation;
	/*
	 * The names of the objects that the event refers to, saved because indexes change with the
	 * configuration (lib/status/event_names.h).
	 */
	uint8_t names[EVENT_NAMES_BYTES];
};

/*
 * Encodes or decodes an event record of EVENT_RECORD_BYTES bytes. Encoding does not validate, so
 * the record should come from the store or from a decoder. Decoding fails on a wrong checksum, or
 * if an index, epoch, time or number is out of range.
 */
void codec_event_record(struct codec *c, struct event_record *record);

/* ---- the store: start-up, writing, child process ---- */

struct store;
struct store_io;

struct store_config {
	const char *directory;
	uint32_t ring_records; /* 0: EVENT_RING_DEFAULT */
	/*
	 * The file that is locked with flock() to exclude a second daemon: a name in the directory,
	 * an absolute path, or NULL for STORE_LOCK_FILE. The child shares the lock, so that a new
	 * daemon cannot read the files while an old write may still complete.
	 */
	const char *lock_name;
	const struct store_io *io; /* NULL: the real system calls */
};

#define STORE_LOCK_FILE "lock"
#define STORE_RING_MIN	128
#define STORE_RING_MAX	(1U << 20)
#define STORE_BATCH	32 /* Number of event records that are written together. */

/*
 * These constants keep event numbers from being reused after a restart. Numbering skips
 * STORE_NUMBER_GAP, in case the last records reached peers but not the disk. Numbering also starts
 * no lower than STORE_NUMBERS_PER_RUN times the new incarnation, in case the whole ring was lost.
 */
#define STORE_NUMBER_GAP      1000
#define STORE_NUMBERS_PER_RUN 10000

/*
 * Locks the state directory, starts the child process, and reads the state file and the event ring.
 * Returns -EBUSY if another daemon holds the lock, and -EBADMSG if a file is damaged, with details
 * in `error`. If a power cut tore the last batch of events, those records are dropped with a
 * warning. Any other damage is an error. A missing state file is also an error if the ring has
 * records, because the file must then have been deleted.
 *
 * On the first start, *ret_state has generation 0, and events stay in memory until the first state
 * is on disk.
 */
_must_check_ int store_new(const struct store_config *config, struct store **ret,
			   struct durable_state *ret_state, char error[STORE_ERROR_SIZE]);
/*
 * Waits up to `wait_us` for pending writes, then ends the child and frees the store. Returns NULL.
 */
struct store *store_free(struct store *store, uint64_t wait_us);

/*
 * Returns a descriptor that is readable when the child has replied or died. The descriptor stays
 * valid when the child is restarted.
 */
int store_fd(const struct store *store);
/*
 * Sends `state` to the child process without blocking. Returns -EBUSY while the previous write is
 * pending, and -EINVAL if the generation has not increased or a value is out of range. Returns
 * -EAGAIN if the child has died too often recently, and another -errno if starting a child failed.
 */
_must_check_ int store_write_state(struct store *store, const struct durable_state *state);
/*
 * Assigns the record its number, appends it to the in-memory ring and queues it for the child.
 * Returns the number. An `origin_number` of 0 denotes a local event, and is replaced by that
 * number. Indexes that are out of range become "none". If the child falls behind until the
 * in-memory ring is full, the oldest unwritten records never reach the disk and are counted as
 * lost.
 */
uint64_t store_append_event(struct store *store, const struct event_record *record);

struct store_result {
	/* Generation of the state that was written; 0 for a batch of events. */
	uint64_t generation;
	int result; /* 0 or -errno. -EPIPE means that the child died and the outcome is unknown. */
};
/*
 * Reads one write result from the child process. Returns 1, or 0 if there is none. If the child has
 * died, a pending state write is first reported with the result -EPIPE, and then the function
 * returns -EPIPE; the next write starts a new child. The function also sends queued events to the
 * child, except that a failed write is retried only after the next append.
 */
_must_check_ int store_dispatch(struct store *store, struct store_result *ret);

/*
 * Returns the number that the next event will get. The following functions give access to the
 * newest `ring_records` events, which are kept in memory. Their numbers can have gaps.
 */
uint64_t store_next_event_number(const struct store *store);
/*
 * Returns the first record with a number above `number`, or NULL. The pointer is valid until the
 * next append.
 */
const struct event_record *store_event_after(const struct store *store, uint64_t number);
/* Returns the highest origin_number known from node `origin`, or 0 if there is none. */
uint64_t store_newest_from_origin(const struct store *store, uint8_t origin);
/*
 * Returns the record from `origin` with the lowest origin_number above `after`, or NULL. This is
 * fast even with many records from other nodes in between.
 */
const struct event_record *store_next_from_origin(const struct store *store, uint8_t origin,
						  uint64_t after);
uint64_t store_count_lost_events(const struct store *store);

/*
 * Returns the memfd that holds the in-memory ring, for other processes. The descriptor never
 * changes, and the store owns it.
 */
int store_events_fd(const struct store *store);
/* Wakes the other processes that wait for records. */
void store_wake_event_readers(const struct store *store);

/* ---- reading from another process, without coordination with the writer ---- */

struct event_ring;
/* Maps the ring. Returns -EBADMSG if an incompatible build created it. */
_must_check_ int event_ring_open(int fd, const struct event_ring **ret);
void event_ring_close(const struct event_ring *ring);
/*
 * A position is a consecutive record index; unlike event numbers, positions have no gaps. These
 * functions return the position of the oldest record, and the position of the next record to be
 * written.
 */
uint64_t event_ring_first_position(const struct event_ring *ring);
uint64_t event_ring_end_position(const struct event_ring *ring);
/*
 * Returns the position of the first record whose event number is above `number`, or the end
 * position if there is none.
 */
uint64_t event_ring_find_above(const struct event_ring *ring, uint64_t number);
/* Copies the record at `position`. Returns false if it has been overwritten. */
bool event_ring_read(const struct event_ring *ring, uint64_t position, struct event_record *ret);
/* Blocks until there is a record at `position`. */
void event_ring_wait(const struct event_ring *ring, uint64_t position);

#endif
