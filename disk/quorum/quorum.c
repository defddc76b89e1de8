/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * I/O cycles on the quorum disk (docs/design/disk.md, B1 to B3). Any call may hang forever. This
 * process then hangs too, and its lock keeps a successor from writing. holdfastd treats a missing
 * reply as a failure.
 */
#include "disk/quorum/quorum.h"

#include "lib/util/clock.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <time.h>

/* Attempts to get the lock and the disk, which an exiting predecessor may still hold. */
#define TRIES  10
#define TRY_NS 50000000L

/* The bank and serial number of the next write. */
struct next_write {
	uint64_t serial; /* 0: not known yet */
	unsigned int bank;
	uint64_t written; /* the last serial known to be on the disk; 0: none by this process */
};

struct qdisk_worker {
	struct qdisk_device disk;
	uint8_t out[QDISK_BANK_MAX] __attribute__((aligned(QDISK_BLOCK))); /* write buffer */
	const struct qdisk_settings *quorum;
	uint64_t timeout_us; /* the disk timeout from the latest task */
	int lock;	     /* descriptor of the lock file; -1: not held */
	bool udev_triggered;
	struct next_write slot, state;
};

/* ---- before anything is written ---- */

/* Returns false if the attempts are used up. */
static bool pause_before_retry(int *tries)
{
	const struct timespec pause = {.tv_nsec = TRY_NS};

	return (*tries)++ < TRIES && nanosleep(&pause, NULL) == 0;
}

static int acquire_writer_lock(struct qdisk_worker *w)
{
	int tries = 0;
	_cleanup_close_ int fd = open(w->quorum->lock, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return qdisk_fail(&w->disk, -errno, "cannot open %.48s: %s", w->quorum->lock,
				  strerror(errno));
	while (flock(fd, LOCK_EX | LOCK_NB) < 0)
		if (errno != EWOULDBLOCK || !pause_before_retry(&tries))
			return qdisk_fail(&w->disk, -EBUSY,
					  "an earlier access to %.40s still hangs",
					  w->quorum->device);
	w->lock = TAKE_FD(fd);
	return 0;
}

/* O_EXCL prevents mounting or formatting the disk on this node. */
static int open_disk_exclusively(struct qdisk_worker *w)
{
	int r, tries = 0;

	do
		r = qdisk_open(&w->disk, O_RDWR | O_EXCL);
	while (r == -EBUSY && pause_before_retry(&tries));
	w->slot.serial = w->state.serial = 0;
	/* `disk init` on another node has notified only that node's udev. */
	if (r == -ENOENT && !w->udev_triggered &&
	    strncmp(w->disk.device, UDEV_LINKS, strlen(UDEV_LINKS)) == 0) {
		w->udev_triggered = true;
		udev_trigger_all_devices();
	}
	/*
	 * Flush what a failed write has left in the disk's cache, before the other bank is written.
	 */
	if (r >= 0 && fdatasync(w->disk.fd) < 0)
		return qdisk_fail(&w->disk, -errno, "cannot write to %.48s: %s", w->disk.device,
				  strerror(errno));
	return r;
}

int qdisk_verify_identity(struct qdisk_device *disk, const struct qdisk_settings *q)
{
	char id[QDISK_ID_SIZE];

	if (strcmp(disk->label.cluster, q->cluster) != 0)
		return qdisk_fail(disk, -EPERM, "%.40s belongs to cluster %s", disk->device,
				  disk->label.cluster);
	if (disk->label.id != q->id)
		return qdisk_fail(disk, -EPERM, "%.40s is another quorum disk: its id is %s",
				  disk->device, qdisk_format_id(id, disk->label.id));
	return 0;
}

/* Done in every cycle, because the disk may have been overwritten or replaced. */
static int verify_label(struct qdisk_worker *w)
{
	int r = qdisk_read_label(&w->disk);

	/* it was a quorum disk, so do not advise `disk init` on its new contents */
	if (r == -ENOENT)
		return qdisk_fail(&w->disk, r,
				  "%.40s is another disk, or its label was overwritten",
				  w->disk.device);
	return r < 0 ? r : qdisk_verify_identity(&w->disk, w->quorum);
}

static int prepare_cycle(struct qdisk_worker *w)
{
	int r = w->lock < 0 ? acquire_writer_lock(w) : 0;

	if (r >= 0 && w->disk.fd < 0)
		r = open_disk_exclusively(w);
	return r < 0 ? r : verify_label(w);
}

/* ---- writes ---- */

/*
 * Never overwrites the bank of the last completed write. Skips one serial number, which an
 * incomplete write may have used.
 */
static int find_next_bank(struct qdisk_worker *w, enum qdisk_record_kind kind, unsigned int node,
			  struct next_write *next)
{
	struct qdisk_newest last;
	int r = qdisk_read_newest_record(&w->disk, kind, node, &last);

	if (r < 0)
		return r;
	next->serial =
		(last.record.serial > next->written ? last.record.serial : next->written) + 2;
	next->bank = last.status == QDISK_RECORD_VALID ? !last.bank : 0;
	return 0;
}

static int write_record(struct qdisk_worker *w, enum qdisk_record_kind kind, unsigned int node,
			struct next_write *next, struct qdisk_record *record)
{
	int r = next->serial ? 0 : find_next_bank(w, kind, node, next);

	if (r < 0)
		return r;
	record->serial = next->serial;
	record->wall_us = clock_wall_us();
	record->timeout_us = w->timeout_us;
	(void)snprintf(record->writer, sizeof record->writer, "%s", w->quorum->name);
	qdisk_encode_record(w->quorum->id, kind, record, w->out);
	r = qdisk_write(&w->disk, qdisk_bank_offset(kind, node, next->bank), w->out,
			qdisk_bank_size(kind));
	if (r < 0)
		return r;
	next->written = next->serial++;
	next->bank = !next->bank;
	return 0;
}

static int write_task_records(struct qdisk_worker *w, const struct qdisk_task *task)
{
	struct qdisk_record state = {0}, pill = {.pill = task->pill},
			    slot = {.heartbeat = task->heartbeat};
	struct next_write shared_next = {0}; /* not cached, because other nodes also write there */
	uint8_t self = w->quorum->node;
	int r = task->state ? write_record(w, QDISK_KIND_STATE, self, &w->state, &state) : 0;

	if (r >= 0 && task->pill_target != NODE_NONE)
		r = write_record(w, QDISK_KIND_PILL, task->pill_target, &shared_next, &pill);
	if (r >= 0 && task->write)
		r = write_record(w, QDISK_KIND_SLOT, self, &w->slot, &slot);
	return r;
}

/* ---- reads ---- */

/* A damaged record may hide a write that can no longer be read, so the cycle fails (B2a). */
static int fail_damaged_record(struct qdisk_worker *w, const char *what, unsigned int node)
{
	return qdisk_fail(&w->disk, -EBADMSG, "%s of node %u on %.40s is damaged", what, node + 1,
			  w->disk.device);
}

/*
 * Whether the disk has lost writes to our slot. The two banks are written alternately, with serials
 * that are 1 or 2 apart (B3b).
 */
static bool has_lost_writes(const struct qdisk_worker *w, const struct qdisk_newest *slot)
{
	uint64_t serial = slot->record.serial;

	return slot->status != QDISK_RECORD_DAMAGED &&
	       (serial < w->slot.written ||
		(slot->other_serial < serial && serial - slot->other_serial > 2));
}

/*
 * A node can tolerate damage to its own slot. It only has to assume that a disk lock of its
 * previous incarnation is still valid (B9).
 */
static int read_heartbeats(struct qdisk_worker *w, struct qdisk_heartbeat heartbeats[NODES_MAX])
{
	const struct qdisk_settings *q = w->quorum;
	struct qdisk_newest slots[NODES_MAX];
	int r = qdisk_read_slots(&w->disk, q->n_nodes, slots);

	for (unsigned int node = 0; r >= 0 && node < q->n_nodes; node++) {
		heartbeats[node] = slots[node].record.heartbeat;
		if (slots[node].status == QDISK_RECORD_DAMAGED && node == q->node)
			heartbeats[node].lock_us = w->timeout_us;
		else if (slots[node].status == QDISK_RECORD_DAMAGED)
			r = fail_damaged_record(w, "the slot", node);
	}
	if (r >= 0 && has_lost_writes(w, &slots[q->node]))
		r = qdisk_fail(&w->disk, -ESTALE, "%.48s has lost what was written to it",
			       w->disk.device);
	return r;
}

/* A damaged poison pill counts as none, because it proves nothing either way (B13). */
static int read_poison_pill(struct qdisk_worker *w, struct qdisk_poison_pill *ret)
{
	struct qdisk_newest last;
	int r = qdisk_read_newest_record(&w->disk, QDISK_KIND_PILL, w->quorum->node, &last);

	if (r >= 0)
		*ret = last.record.pill;
	return r;
}

/* ---- messages with holdfastd ---- */

/* Errors are ignored: a closed socket is noticed when the next task is read. */
static void send_reply(int socket, const struct qdisk_reply *reply, const uint8_t *state)
{
	struct iovec part[2] = {{(void *)(uintptr_t)reply, sizeof *reply},
				{(void *)(uintptr_t)state, STATE_SLOT_BYTES}};
	const struct msghdr message = {.msg_iov = part, .msg_iovlen = state ? 2 : 1};

	(void)sendmsg(socket, &message, MSG_NOSIGNAL);
}

static int send_peer_states(struct qdisk_worker *w, int socket, uint32_t cycle)
{
	for (uint8_t node = 0; node < w->quorum->n_nodes; node++) {
		struct qdisk_reply reply = {
			.cycle = cycle, .kind = QDISK_REPLY_RECORDS, .node = node};
		struct qdisk_newest last;
		int r = node == w->quorum->node
				? 0
				: qdisk_read_newest_record(&w->disk, QDISK_KIND_STATE, node, &last);

		if (r < 0)
			return r;
		if (node == w->quorum->node || last.status == QDISK_RECORD_EMPTY)
			continue;
		if (last.status == QDISK_RECORD_DAMAGED)
			return fail_damaged_record(w, "the state", node);
		send_reply(socket, &reply, last.bytes + QDISK_BLOCK);
	}
	return 0;
}

static void run_io_cycle(struct qdisk_worker *w, int socket, const struct qdisk_task *task)
{
	struct qdisk_reply reply = {.cycle = task->cycle, .kind = QDISK_REPLY_DONE};
	int r = prepare_cycle(w);

	w->timeout_us = task->timeout_us;
	if (r >= 0)
		r = write_task_records(w, task);
	if (r >= 0)
		r = read_heartbeats(w, reply.heartbeats);
	if (r >= 0)
		r = read_poison_pill(w, &reply.pill);
	if (r >= 0 && task->read_records)
		r = send_peer_states(w, socket, task->cycle);
	if (r < 0) {
		qdisk_close(&w->disk);
		(void)snprintf(reply.text, sizeof reply.text, "%.*s", QDISK_TEXT_SIZE - 1,
			       w->disk.errmsg);
	}
	reply.result = r < 0 ? r : 0;
	send_reply(socket, &reply, NULL);
}

/* The state of a task is received directly into the write buffer. Returns 0 at EOF. */
static ssize_t receive_task(struct qdisk_worker *w, int socket, struct qdisk_task *ret)
{
	struct iovec part[2] = {{ret, sizeof *ret}, {w->out + QDISK_BLOCK, STATE_SLOT_BYTES}};
	struct msghdr message = {.msg_iov = part, .msg_iovlen = 2};
	ssize_t n = recvmsg(socket, &message, 0);

	if (n == 0 || (n < 0 && errno == ECONNRESET))
		return 0;
	if (n < 0)
		return -errno;
	return n == (ssize_t)(sizeof *ret + (ret->state ? STATE_SLOT_BYTES : 0)) ? n : -EBADMSG;
}

int qdisk_serve_daemon(const struct qdisk_settings *quorum, int socket)
{
	static struct qdisk_worker w;
	struct qdisk_task task = {0};
	ssize_t n;

	w.quorum = quorum;
	w.disk.device = quorum->device;
	w.disk.fd = w.lock = -1;
	while ((n = receive_task(&w, socket, &task)) > 0)
		run_io_cycle(&w, socket, &task);
	qdisk_close(&w.disk);
	return (int)n;
}
