/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STORE_INTERNAL_H
#define HF_LIB_STORE_INTERNAL_H

/*
 * Internal interfaces of the store, which keeps the node's durable state and event log on disk. Its
 * tests also use this header. The layers, from the bottom, are: codecs without I/O, files that are
 * accessed through a table of system calls, the child process that writes them, and the parent's
 * interface. docs/design/disk-formats.md describes the files and explains why the order of writes
 * is safe.
 */

#include "include/store.h"
#include "lib/util/codec.h"
#include "lib/util/errmsg.h"

#include <string.h>
#include <sys/types.h>

/* ---- system calls on the state directory; tests replace them to simulate disk failures ---- */

/*
 * The file operations through which the store accesses its directory. Operations that have a return
 * value return -errno on failure.
 */
struct store_io {
	int (*open)(void *userdata, const char *name, int flags);
	ssize_t (*pread)(void *userdata, int fd, void *buf, size_t n, uint64_t offset);
	ssize_t (*pwrite)(void *userdata, int fd, const void *buf, size_t n, uint64_t offset);
	int (*sync)(void *userdata, int fd);
	int (*size)(void *userdata, int fd, uint64_t *ret_bytes);
	int (*rename)(void *userdata, const char *from, const char *to);
	int (*link)(void *userdata, const char *from, const char *to);
	int (*sync_directory)(void *userdata);
	void (*close)(void *userdata, int fd);
	void *userdata;
};

/*
 * Initializes `io` with the real system calls. *directory_fd must remain valid at the same address.
 */
void store_io_init(struct store_io *io, const int *directory_fd);

/* A file opened through a struct store_io. Use store_file_close() with _cleanup_(). */
struct store_file {
	const struct store_io *io;
	int fd; /* The descriptor, or -1 if no file is open. */
};
void store_file_close(const struct store_file *file);

/*
 * These two functions read or write exactly `n` bytes at `offset`. They return 0 or -errno, which
 * is -EIO if a read reaches the end of the file or a write makes no progress.
 */
_must_check_ int store_io_read(const struct store_io *io, int fd, void *buf, size_t n,
			       uint64_t offset);
_must_check_ int store_io_write(const struct store_io *io, int fd, const void *buf, size_t n,
				uint64_t offset);
/* Syncs a new file, renames it to `to`, and syncs the directory. */
_must_check_ int store_io_commit_rename(const struct store_io *io, int fd, const char *from,
					const char *to);

/*
 * Both macros write a message to the buffer `error` and evaluate to the error code `r`.
 * store_fail() appends the strerror() text of `r` to the message.
 */
#define store_error(error, r, ...) set_errmsg(error, STORE_ERROR_SIZE, r, __VA_ARGS__)
#define store_fail(error, r, what) store_error(error, r, "%s: %s", what, strerror(-(r)))

/* ---- state file ---- */

#define STATE_SLOTS	 2
#define STATE_FILE_BYTES (STATE_SLOTS * STATE_SLOT_BYTES)
#define STATE_FILE_NEW	 STATE_FILE ".new"
#define STATE_VERSION	 7U
/* The newest version that is written while all nodes vote (V16). */
#define STATE_VERSION_ALL_VOTERS 6U
/*
 * The oldest version of the state file format that can be read. It is also the version written,
 * unless the state needs the newer format.
 */
#define STATE_VERSION_NO_SITES 5U

enum slot_condition {
	SLOT_DAMAGED, /* A sector is corrupt. */
	/* Intact, but with a version or values that this program does not support. */
	SLOT_UNSUPPORTED,
	/* An interrupted write: all sectors are valid, but they come from different writes. */
	SLOT_TORN,
	SLOT_VALID,
};

struct slot_info {
	enum slot_condition condition;
	unsigned int sector; /* For SLOT_DAMAGED, the index of the first corrupt sector. */
	uint32_t version;    /* For SLOT_UNSUPPORTED, the format version that was found. */
	/*
	 * The highest generation (write counter) found in a valid sector, or 0 if no sector is
	 * valid.
	 */
	uint64_t generation;
	/* The last generation known to be on disk when the write of `generation` began. */
	uint64_t base;
};
void state_slot_inspect(const uint8_t in[STATE_SLOT_BYTES], struct slot_info *ret);

/*
 * The values recovered from one sector of a damaged state file. A field is 0 if this sector does
 * not contain it.
 */
struct salvaged_values {
	uint64_t generation, incarnation, epoch_reserve, lease_max_us;
};
/*
 * Extracts the recoverable values from one sector of a damaged state file. Returns false if the
 * sector itself is corrupt.
 */
bool state_salvage_sector(const uint8_t in[STATE_SECTOR_BYTES], struct salvaged_values *ret);

/* Returns true if state_decode_slot() would accept the encoded state. */
bool state_is_valid(const struct durable_state *state);

/*
 * Tracks which of the state file's two slots holds the newest state that is known to be on disk.
 * The next write goes to the other slot. All fields are zero if there is no file.
 */
struct state_position {
	/* The generation of the newest state known to be on disk, or 0 if there is none. */
	uint64_t confirmed;
	unsigned int slot; /* The slot that holds the generation `confirmed`. */
	bool dir_synced;   /* The file's directory entry is known to be on disk. */
};

struct state_target {
	uint64_t base;
	uint32_t slot;
	bool sync_directory;
};
void state_choose_write_target(const struct state_position *position, struct state_target *ret);
void state_record_write_result(struct state_position *position, const struct state_target *target,
			       uint64_t generation, int result);

/*
 * Loads the state from the newer valid slot of the state file, and returns 1. If there is no file,
 * as on the first start, zeroes *ret and returns 0. `ret_position` may be NULL.
 *
 * If any sector is corrupt, the node may have forgotten an epoch that it promised, so the function
 * returns -EBADMSG with recovery instructions in `error`. A partly written slot is normal after a
 * power cut, and is ignored as long as the other slot holds the last confirmed state.
 */
_must_check_ int state_file_load(const struct store_io *io, struct durable_state *ret,
				 struct state_position *ret_position, char error[STORE_ERROR_SIZE]);
/*
 * Rewrites and syncs the slot from which the state was loaded, because its content may have reached
 * only the page cache. This must be done before the other slot is overwritten.
 */
_must_check_ int state_file_resync_slot(const struct store_io *io, struct state_position *position);
/*
 * Writes `state` to the slot given by `target` and syncs it. Creates the state file if it does not
 * exist.
 */
_must_check_ int state_file_write(const struct store_io *io, const struct state_target *target,
				  const struct durable_state *state);
/* Creates a file with `state` in both slots, replacing any existing one. */
_must_check_ int state_file_create(const struct store_io *io, const struct durable_state *state,
				   uint64_t base);

/* ---- event ring ---- */

#define RING_HEADER_BYTES 4096
#define EVENTS_FILE_NEW	  EVENTS_FILE ".new"

/* An event record together with its position in the ring file. */
struct ring_record {
	struct event_record record;
	/*
	 * The record's sequence number, counted from 1 in each file. It determines the record's
	 * slot.
	 */
	uint64_t sequence;
	/* The highest sequence number that was known to be on disk when this record was written. */
	uint64_t confirmed;
};
void codec_ring_record(struct codec *c, struct ring_record *record);
void event_record_sanitize(struct event_record *record);

void ring_header_encode(uint32_t records, uint8_t out[RING_HEADER_BYTES]);
/*
 * Decodes the header of the event ring file, and stores its number of slots in *ret_records.
 * Returns -EBADMSG if the header is damaged, or -EPROTONOSUPPORT if it has another format version.
 */
_must_check_ int ring_header_decode(const uint8_t in[RING_HEADER_BYTES], uint32_t *ret_records);

/* The contents of an event ring file after loading. `items` holds `n` records, oldest first. */
struct ring_image {
	uint32_t records; /* Number of slots in the file. */
	uint32_t n;
	/*
	 * The highest sequence number known to be on disk. Later records may be only in the page
	 * cache.
	 */
	uint64_t confirmed;
	uint64_t last; /* The sequence number of the newest record, or 0 if there is none. */
	/* The number of records that were discarded because the last write was interrupted. */
	uint32_t dropped;
	struct event_record *items;
};
void ring_image_free_items(struct ring_image *image);

/*
 * Loads the event ring file. Returns 1 on success, 0 if there is no file, or -errno with a message
 * in `error`. A damaged file yields -EBADMSG.
 */
_must_check_ int ring_file_load(const struct store_io *io, struct ring_image *ret,
				char error[STORE_ERROR_SIZE]);
/*
 * Replaces the event ring file with a new one that has `records` slots. The `n` items, which must
 * all fit, get the sequence numbers 1 to n.
 */
_must_check_ int ring_file_create(const struct store_io *io, uint32_t records,
				  const struct event_record *items, uint32_t n);

struct ring_batch {
	uint32_t records; /* Number of slots in the file. */
	uint32_t n;	  /* The number of records in the batch, from 1 to STORE_BATCH. */
	/* The sequence number of the first record. All earlier records are known to be on disk. */
	uint64_t first;
	struct event_record items[STORE_BATCH];
};
_must_check_ int ring_file_write_batch(const struct store_io *io, const struct ring_batch *batch);

/* ---- records in memory ---- */

/* The layout of the memfd that holds the records. */
struct event_ring {
	/* The size of one record. A reader that expects another size is an incompatible build. */
	uint64_t record_size;
	uint64_t capacity;
	/*
	 * The index of the next record to be written. Once the ring is full, each new record
	 * overwrites the oldest.
	 */
	uint64_t next;
	uint32_t wakeups; /* A futex on which readers wait for records. */
	struct event_record items[];
};

static inline size_t event_ring_size_bytes(uint64_t capacity)
{
	return sizeof(struct event_ring) + capacity * sizeof(struct event_record);
}

struct event_memory {
	uint32_t capacity, n_blocks;
	/* The stored records have the indexes first to next - 1, oldest first. */
	uint64_t first, next;
	/* Counts the records and index blocks that event_memory_origin_next() has examined. */
	uint64_t search_steps;
	struct event_ring *ring; /* Shared with other processes; `items` points into it. */
	struct event_record *items;
	struct event_block *blocks;
	int fd; /* The memfd of the ring. */
};
_must_check_ int event_memory_new(uint32_t capacity, struct event_memory **ret);
struct event_memory *event_memory_free(struct event_memory *memory);
/* Returns the event record with this index, or NULL if the ring does not hold it. */
const struct event_record *event_memory_get_record(const struct event_memory *memory,
						   uint64_t index);
void event_memory_append(struct event_memory *memory, const struct event_record *record);
/* Wakes the processes that are waiting for new event records; see store_wake_event_readers(). */
void event_memory_wake_readers(struct event_memory *memory);
/*
 * Returns the index of the first event record whose number is above `number`, or memory->next if
 * there is none.
 */
uint64_t event_memory_find_above(const struct event_memory *memory, uint64_t number);
/*
 * These two functions look up events by the node on which they originated. They implement
 * store_newest_from_origin() and store_next_from_origin().
 */
uint64_t event_memory_origin_newest(const struct event_memory *memory, uint8_t origin);
const struct event_record *event_memory_origin_next(struct event_memory *memory, uint8_t origin,
						    uint64_t after);

/* ---- lock ---- */

/*
 * Opens and locks the lock file of the state directory. If the previous daemon is dead and only its
 * store process still holds the lock, waits briefly for that process to exit.
 */
_must_check_ int store_lock_directory(int directory_fd, const char *name, int *ret_fd,
				      char error[STORE_ERROR_SIZE]);
/*
 * Writes the PIDs of the daemon and its store process into the lock file, so that a second daemon
 * can name both processes in its error message. `child` may be 0. The write can block on the disk,
 * so after start-up only the store process calls this function.
 */
void store_write_lock_holder(int lock_fd, pid_t agent, pid_t child);

/* ---- child process ---- */

enum store_message_kind { STORE_MESSAGE_STATE = 1, STORE_MESSAGE_EVENTS };

/*
 * A write request from the daemon to the store process. Both run the same executable, so the
 * message is a plain struct. At most one state message and one event message are in flight. The
 * socket buffer has room for both, so sending never blocks.
 */
struct store_message {
	uint32_t kind; /* enum store_message_kind */
	union {
		struct {
			struct state_target target;
			struct durable_state state;
		} state;
		struct ring_batch events;
	};
};

/*
 * Returns the number of bytes to send for a message. For a batch of events, only the used records
 * are sent, because the full struct is as large as the whole durable state.
 */
static inline size_t store_message_size(const struct store_message *m)
{
	size_t n = m->events.n < STORE_BATCH ? m->events.n : STORE_BATCH;

	return m->kind == STORE_MESSAGE_STATE
		       ? sizeof *m
		       : offsetof(struct store_message, events.items) + n * sizeof *m->events.items;
}

struct store_reply {
	uint32_t kind;
	int32_t result;
};

struct store_child {
	pid_t parent;
	int socket;
	int lock_fd, directory_fd;
	const struct store_io *io;
};
/*
 * Forks the store process, which runs store_child_main_loop() with its end of a new socket as
 * `child->socket`. Returns the child's PID and stores the parent's end in *ret_fd, or returns
 * -errno.
 */
_must_check_ pid_t store_spawn_child(const struct store_child *child, int *ret_fd);
/* Carries out write requests until the parent has exited or shut the socket down. */
void store_child_main_loop(const struct store_child *child) __attribute__((noreturn));
/* Processes the pending messages. Returns false if the parent has closed its end. */
bool store_child_process_requests(const struct store_child *child);

/* Opens the state directory. On failure returns -errno with a message in `error`. */
_must_check_ int store_open_directory(const char *directory, int *ret_fd,
				      char error[STORE_ERROR_SIZE]);
/* Prefixes the message in `error` with the directory name, and returns `r`. */
int store_prefix_error_with_dir(const char *directory, int r, char error[STORE_ERROR_SIZE]);

#endif
