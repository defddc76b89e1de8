/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_STORE_H
#define HF_INCLUDE_STORE_H

/*
 * What survives a restart: the state file (promises, intents) and the event ring. The agent
 * never writes to disk itself: a child process ("holdfast-store", started before the agent
 * becomes real-time) does it, so that a disk that hangs delays a promise but no heartbeat.
 * docs/disk-formats.md describes both files.
 */

#include "include/cluster.h"
#include "include/event.h"
#include "util/cleanup.h"
#include "util/codec.h"

#define STORE_ERROR_SIZE 512
#define STATE_FILE	 "state" /* in the state directory, /var/lib/holdfast */
#define EVENTS_FILE	 "events"

/*
 * ---- state file: two slots; the one that does not hold the confirmed state is written ----
 *
 * A slot is 160 sectors of 512 bytes, each with generation and CRC-32C of its own: what a power
 * cut leaves (new and old sectors, each of them sound) can be told from damage.
 */

#define STATE_SECTOR_BYTES  512
#define STATE_SECTOR_PAYLOAD   484 /* of the payload in each sector */
#define STATE_SECTORS	    160
#define STATE_SLOT_BYTES    (STATE_SECTORS * STATE_SECTOR_BYTES)
#define STATE_PAYLOAD_BYTES (STATE_SECTORS * STATE_SECTOR_PAYLOAD)

/*
 * The payload: the state but for its generation. Fills the codec up with zeros, or needs them. What
 * is read is checked, together with state->generation. Pure, as all codecs here.
 */
void codec_durable_state(struct codec *c, struct durable_state *state);

/*
 * Writes exactly STATE_SLOT_BYTES. `base` is the generation in the other slot that was confirmed
 * when this write began, 0 for none.
 */
void state_encode_slot(const struct durable_state *state, uint64_t base, uint8_t out[STATE_SLOT_BYTES]);
/* -EBADMSG: not a whole and valid slot. */
_must_check_ int state_decode_slot(const uint8_t in[STATE_SLOT_BYTES], struct durable_state *ret);

/*
 * Recovery of a damaged or lost state file by an operator who knows what the rest of the cluster
 * has seen (docs/disk-formats.md, Recovery). Nothing in the new file is lower than what is given
 * here or can still be read from the damaged file, which is kept as "state.damaged-N".
 */
struct state_reset_options {
	uint64_t epoch;	       /* highest one that the status of any other node shows; not 0 */
	uint64_t incarnation;  /* highest one of this node that the others show; not 0 */
	uint64_t lease_max_us; /* longest lease that was configured; not 0 */
};
#define STATE_RESET_EPOCHS	 (1ULL << 20) /* added to the highest epoch known */
#define STATE_RESET_INCARNATIONS 1000	      /* added to the highest incarnation known */
/*
 * -EINVAL: an option is 0 or too large, -EEXIST: the file is sound, -EBUSY: an agent runs. The
 * sentence is in `error`. *ret is what was written.
 */
_must_check_ int state_reset(const char *directory, const char *lock_name,
			     const struct state_reset_options *options, struct durable_state *ret,
			     char error[STORE_ERROR_SIZE]);

/* ---- event records ---- */

#define EVENT_RECORD_BYTES 512
#define EVENT_NAMES_BYTES  276
#define EVENT_TIME_MAX	   (1ULL << 56) /* microseconds: sums and differences never overflow */
#define EVENT_RING_DEFAULT 8192		/* records */

/* An event with its place in the story of one node. */
struct event_record {
	struct event event;
	uint64_t number;	/* grows in each journal, from 1, with gaps; never reused */
	uint64_t origin_number; /* number in the journal of event.origin: the same on all nodes */
	uint64_t origin_incarnation;
	uint64_t wall_us; /* clock of the origin, for people */
	/* When the event was on the clocks of the node that keeps this record: one measure for the
	 * events of all nodes, however wrong their own clocks are. */
	uint64_t local_wall_us;
	int64_t local_us;	   /* boot-time clock; below 0: before this node booted */
	uint64_t local_incarnation; /* of this node, whose clock that is */
	/* What the indexes in the event meant, see report/names.h. */
	uint8_t names[EVENT_NAMES_BYTES];
};

/* EVENT_RECORD_BYTES. One that is written must be valid: what the store gives and what was read
 * is. A reader is bad by a wrong checksum, or an index, epoch, time or number out of range. */
void codec_event_record(struct codec *c, struct event_record *record);

/* ---- the store: start-up, writing, child process ---- */

struct store;
struct store_io;

struct store_config {
	const char *directory;
	uint32_t ring_records; /* 0: EVENT_RING_DEFAULT */
	/* File that is flock()ed against two agents on one node: in the directory, or an
	 * absolute path. NULL: STORE_LOCK_FILE. The child holds the lock too, so that no new
	 * agent reads the files while an old write may still land. */
	const char *lock_name;
	const struct store_io *io; /* NULL: the real system calls */
};

#define STORE_LOCK_FILE "lock"
#define STORE_RING_MIN	128
#define STORE_RING_MAX	(1U << 20)
#define STORE_BATCH	32 /* records that are written together */

/*
 * The first number after a start: at least the gap beyond the last one on disk, as records that
 * peers have seen may be lost; and at least this times the new incarnation, as the ring may be.
 */
#define STORE_NUMBER_GAP      1000
#define STORE_NUMBERS_PER_RUN 10000

/*
 * Locks the directory (-EBUSY: another agent has it, its pid is in `error`), starts the child,
 * reads both files. -EBADMSG: a damaged file, see `error`. Records of the last batch may be torn
 * by a power cut and are dropped, with a warning in the log; damage anywhere else is an error,
 * and so is a ring with records but no state file: somebody removed the promises.
 * On the first start (*ret_state is of generation 0) events wait in memory until the first state is
 * on disk.
 */
_must_check_ int store_new(const struct store_config *config, struct store **ret,
			   struct durable_state *ret_state, char error[STORE_ERROR_SIZE]);
/* Lets the child finish what was handed to it (at most `wait_us`), then ends it. */
struct store *store_free(struct store *store, uint64_t wait_us);

/* Readable when the child answered or died. It stays the same when the child is restarted. */
int store_fd(const struct store *store);
/*
 * Hands `state` to the child, never blocks. One at a time: -EBUSY before the former one was
 * answered. -EINVAL: its generation is not above the former one, or a value is out of range, so
 * that it could not be read back. Otherwise -errno: no child could be started; -EAGAIN if it
 * died too often lately.
 */
_must_check_ int store_write_state(struct store *store, const struct durable_state *state);
/*
 * Adds to the ring in memory at once (the number is given here) and hands it to the child.
 * `origin_number` 0: an event of this node, its origin number is its number. Indexes out of range
 * become "none". If the child lags, records wait in the ring in memory; when that is full the
 * oldest waiting ones are lost to the disk, and counted. Returns the record's number.
 */
uint64_t store_append_event(struct store *store, const struct event_record *record);

struct store_result {
	uint64_t generation; /* of the state that was written; 0: it is about events */
	int result;	     /* 0 or -errno; -EPIPE: not known, the child has died */
};
/*
 * Reads one answer: 1, or 0 if there is none; -EPIPE: the child has died (it is restarted by
 * the next write); a state that was not answered is answered with -EPIPE before that is said.
 * Also hands waiting records on; after a failed write they wait for the next append.
 */
_must_check_ int store_dispatch(struct store *store, struct store_result *ret);

/* Records in memory, oldest first: the newest `ring_records` ones. Some numbers are left out. */
uint64_t store_next_event_number(const struct store *store);
/* The record with the next higher number than `number`, which need not exist; NULL: none. Valid
 * until the next append. */
const struct event_record *store_event_after(const struct store *store, uint64_t number);
/* Highest origin_number known from `origin`; 0: none. */
uint64_t store_newest_from_origin(const struct store *store, uint8_t origin);
/* The record of `origin` in memory with the lowest origin_number above `after`; NULL: none. Quick,
 * however many records of others stand between them. */
const struct event_record *store_next_from_origin(const struct store *store, uint8_t origin,
					     uint64_t after);
uint64_t store_count_lost_events(const struct store *store);

/* A file in memory with these records, for other processes. It stays the same. */
int store_events_fd(const struct store *store);
/* Wakes the other processes that wait for records. */
void store_wake_event_readers(const struct store *store);

/* ---- in a reading process: the store goes on meanwhile, and knows nothing of it ---- */

struct event_ring;
/* -EBADMSG: it is of another build. */
_must_check_ int event_ring_open(int fd, const struct event_ring **ret);
void event_ring_close(const struct event_ring *ring);
/* Places count the records in the order of their numbers: the oldest one's, and that of the next
 * one to come. */
uint64_t event_ring_first_position(const struct event_ring *ring);
uint64_t event_ring_end_position(const struct event_ring *ring);
/* The place of the first record with a higher number; the end if there is none. */
uint64_t event_ring_find_above(const struct event_ring *ring, uint64_t number);
/* False: another record has been written over it. */
bool event_ring_read(const struct event_ring *ring, uint64_t position, struct event_record *ret);
/* Waits until there is a record at `place`. */
void event_ring_wait(const struct event_ring *ring, uint64_t position);

#endif
