/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STORE_INTERNAL_H
#define HF_LIB_STORE_INTERNAL_H

/*
 * Internal interfaces of the store, also used by its tests. The layers, from the bottom: pure
 * codecs, files accessed through a table of system calls, the child process, and the parent.
 * docs/design/disk-formats.md describes the files and why the order of writes is safe.
 */

#include "include/store.h"
#include "lib/util/codec.h"
#include "lib/util/errmsg.h"

#include <string.h>
#include <sys/types.h>

/* ---- system calls on the state directory; tests replace them to simulate disk failures ---- */

/* All return -errno on failure. */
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
	int fd; /* -1: none */
};
void store_file_close(const struct store_file *file);

/*
 * Transfer exactly `n` bytes. Return -EIO at the end of the file, or if a write makes no progress.
 */
_must_check_ int store_io_read(const struct store_io *io, int fd, void *buf, size_t n,
			       uint64_t offset);
_must_check_ int store_io_write(const struct store_io *io, int fd, const void *buf, size_t n,
				uint64_t offset);
/* Syncs a new file, renames it to `to`, and syncs the directory. */
_must_check_ int store_io_commit_rename(const struct store_io *io, int fd, const char *from,
					const char *to);

/*
 * Both macros format an error message and evaluate to `r`. store_fail() appends the description of
 * `r`.
 */
#define store_error(error, r, ...) set_errmsg(error, STORE_ERROR_SIZE, r, __VA_ARGS__)
#define store_fail(error, r, what) store_error(error, r, "%s: %s", what, strerror(-(r)))

/* ---- state file ---- */

#define STATE_SLOTS	 2
#define STATE_FILE_BYTES (STATE_SLOTS * STATE_SLOT_BYTES)
#define STATE_FILE_NEW	 STATE_FILE ".new"
#define STATE_VERSION	 6U
/* The oldest readable version. It is also written as long as it can represent the state. */
#define STATE_VERSION_NO_SITES 5U

enum slot_condition {
	SLOT_DAMAGED, /* A sector is corrupt. */
	/* Intact, but with a version or values that this program does not support. */
	SLOT_UNSUPPORTED,
	SLOT_TORN, /* Valid sectors from more than one write. */
	SLOT_VALID,
};

struct slot_info {
	enum slot_condition condition;
	unsigned int sector; /* SLOT_DAMAGED: the first bad one */
	uint32_t version;    /* SLOT_UNSUPPORTED */
	/* The newest generation among the valid sectors; 0 if there is none. */
	uint64_t generation;
	uint64_t base; /* The base recorded in that sector. */
};
void state_slot_inspect(const uint8_t in[STATE_SLOT_BYTES], struct slot_info *ret);

/*
 * The values that can be recovered from a single sector of a damaged file. Values stored in other
 * sectors are 0.
 */
struct salvaged_values {
	uint64_t generation, incarnation, epoch_reserve, lease_max_us;
};
/* Returns false if the sector is corrupt. */
bool state_salvage_sector(const uint8_t in[STATE_SECTOR_BYTES], struct salvaged_values *ret);

/* Returns true if state_decode_slot() would accept the encoded state. */
bool state_is_valid(const struct durable_state *state);

/*
 * The slot that holds the confirmed state, which determines where the next write goes. All zero if
 * there is no file.
 */
struct state_position {
	uint64_t confirmed; /* generation; 0: none */
	unsigned int slot;  /* The slot that holds it. */
	bool dir_synced;    /* The file's directory entry is known to be on disk. */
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
 * Reads the newer valid slot and returns 1. Returns 0 and zeroes *ret if there is no file (first
 * start). Any corrupt sector could mean a forgotten promise, and yields -EBADMSG with recovery
 * instructions in `error`. One torn slot is normal after a power cut, as that write was never
 * confirmed. It is accepted if the other slot holds the state confirmed before it. `ret_position`
 * may be NULL.
 */
_must_check_ int state_file_load(const struct store_io *io, struct durable_state *ret,
				 struct state_position *ret_position, char error[STORE_ERROR_SIZE]);
/*
 * Rewrites and syncs the loaded slot, which may have been only in the page cache. This must be done
 * before the other slot is written.
 */
_must_check_ int state_file_resync_slot(const struct store_io *io, struct state_position *position);
/* Writes and syncs; creates the file if there is none. */
_must_check_ int state_file_write(const struct store_io *io, const struct state_target *target,
				  const struct durable_state *state);
/* Creates a file with `state` in both slots, replacing any existing one. */
_must_check_ int state_file_create(const struct store_io *io, const struct durable_state *state,
				   uint64_t base);

/* ---- event ring ---- */

#define RING_HEADER_BYTES 4096
#define EVENTS_FILE_NEW	  EVENTS_FILE ".new"

/* A record with its position in the ring file. */
struct ring_record {
	struct event_record record;
	uint64_t sequence; /* Consecutive from 1 in each file; determines the slot. */
	/* All sequences up to this one were on disk before this record was written. */
	uint64_t confirmed;
};
void codec_ring_record(struct codec *c, struct ring_record *record);
void event_record_sanitize(struct event_record *record);

void ring_header_encode(uint32_t records, uint8_t out[RING_HEADER_BYTES]);
/* Returns -EBADMSG if the header is damaged, or -EPROTONOSUPPORT for another version. */
_must_check_ int ring_header_decode(const uint8_t in[RING_HEADER_BYTES], uint32_t *ret_records);

/* A ring file as it was read: `n` records, oldest first. */
struct ring_image {
	uint32_t records; /* Number of slots in the file. */
	uint32_t n;
	uint64_t confirmed; /* Records after this sequence may be only in the page cache. */
	uint64_t last;	    /* sequence of the newest record; 0: none */
	uint32_t dropped;   /* torn records of the last batch */
	struct event_record *items;
};
void ring_image_free_items(struct ring_image *image);

/*
 * Returns 1, 0 if there is no file, or -errno (-EBADMSG if it is damaged) with a message in
 * `error`.
 */
_must_check_ int ring_file_load(const struct store_io *io, struct ring_image *ret,
				char error[STORE_ERROR_SIZE]);
/* Replaces the file with a new one. The items get the sequences 1 to n, where n <= records. */
_must_check_ int ring_file_create(const struct store_io *io, uint32_t records,
				  const struct event_record *items, uint32_t n);

struct ring_batch {
	uint32_t records; /* Number of slots in the file. */
	uint32_t n;	  /* 1..STORE_BATCH */
	uint64_t first;	  /* Sequence of the first record; all earlier ones are confirmed. */
	struct event_record items[STORE_BATCH];
};
_must_check_ int ring_file_write_batch(const struct store_io *io, const struct ring_batch *batch);

/* ---- records in memory ---- */

/* The layout of the memfd that holds the records. */
struct event_ring {
	uint64_t record_size; /* A different size indicates an incompatible build. */
	uint64_t capacity;
	uint64_t next;	  /* Index of the next record, which overwrites the oldest one. */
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
	/* Records and blocks that event_memory_origin_next() has examined. */
	uint64_t search_steps;
	struct event_ring *ring; /* Shared with other processes; `items` points into it. */
	struct event_record *items;
	struct event_block *blocks;
	int fd; /* The memfd of the ring. */
};
_must_check_ int event_memory_new(uint32_t capacity, struct event_memory **ret);
struct event_memory *event_memory_free(struct event_memory *memory);
/* Returns NULL if the index is not in memory. */
const struct event_record *event_memory_get_record(const struct event_memory *memory,
						   uint64_t index);
void event_memory_append(struct event_memory *memory, const struct event_record *record);
/* See store_wake_event_readers(). */
void event_memory_wake_readers(struct event_memory *memory);
/* Index of the first record with a number above `number`; `next` if there is none. */
uint64_t event_memory_find_above(const struct event_memory *memory, uint64_t number);
/* See store_newest_from_origin() and store_next_from_origin(). */
uint64_t event_memory_origin_newest(const struct event_memory *memory, uint8_t origin);
const struct event_record *event_memory_origin_next(struct event_memory *memory, uint8_t origin,
						    uint64_t after);

/* ---- lock ---- */

/*
 * Opens and locks the lock file. Waits briefly if only the store process of a dead agent holds the
 * lock.
 */
_must_check_ int store_lock_directory(int directory_fd, const char *name, int *ret_fd,
				      char error[STORE_ERROR_SIZE]);
/*
 * Writes the PIDs of the holders into the lock file, for the error message of a second agent.
 * `child` may be 0. This can block on the disk, so after start-up only the store process calls it.
 */
void store_write_lock_holder(int lock_fd, pid_t agent, pid_t child);

/* ---- child process ---- */

enum store_message_kind { STORE_MESSAGE_STATE = 1, STORE_MESSAGE_EVENTS };

/*
 * Both processes run the same program, so messages are plain structs. At most one of each kind is
 * in flight, so a socket buffer for two messages never blocks.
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

/* An event message is truncated after its last record, because the union is as large as a state. */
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
 * Forks a process that runs store_child_main_loop() with its own `child->socket`. Returns like
 * proc_fork_helper().
 */
_must_check_ pid_t store_spawn_child(const struct store_child *child, int *ret_fd);
/* Serves until the parent is gone or has shut the socket down. */
void store_child_main_loop(const struct store_child *child) __attribute__((noreturn));
/* Processes the pending messages. Returns false if the parent has closed its end. */
bool store_child_process_requests(const struct store_child *child);

/* Opens the state directory. On failure returns -errno with a message in `error`. */
_must_check_ int store_open_directory(const char *directory, int *ret_fd,
				      char error[STORE_ERROR_SIZE]);
/* Prefixes the message in `error` with the directory name, and returns `r`. */
int store_prefix_error_with_dir(const char *directory, int r, char error[STORE_ERROR_SIZE]);

#endif
