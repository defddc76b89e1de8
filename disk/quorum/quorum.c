/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reads and writes the quorum disk for holdfastd (docs/design/disk.md, B1 to B3). Any I/O call may
 * hang forever. This process then hangs too, and its lock file keeps a replacement process from
 * writing. holdfastd treats a missing reply as a failure.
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

/*
 * Number of attempts to acquire the lock file and to open the disk. A previous process that is
 * exiting may still hold them.
 */
#define TRIES  10
#define TRY_NS 50000000L

/* Which of a record's two copies (banks) is written next, and with which serial number. */
struct next_write {
	uint64_t serial; /* serial number of the next write; 0 if not known yet */
	unsigned int bank;
	/* the last serial number that this process has written successfully; 0: none */
	uint64_t written;
};

struct qdisk_worker {
	struct qdisk_device disk;
	uint8_t out[QDISK_BANK_MAX] __attribute__((aligned(QDISK_BLOCK))); /* write buffer */
	const struct qdisk_settings *quorum;
	uint64_t timeout_us; /* the quorum disk timeout that holdfastd sent last */
	int lock;	     /* descriptor of the lock file; -1: not held */
	bool udev_triggered;
	struct next_write slot, state;
};

/* ---- locking, opening and verifying the disk ---- */

/* Sleeps before the next attempt. Returns false if all attempts are used up. */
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
			return qdisk_fail(&w->disk, -EBUSY, "earlier I/O to %.40s is still hung",
					  w->quorum->device);
	w->lock = TAKE_FD(fd);
	return 0;
}

/*
 * Opens the quorum disk with O_EXCL, which prevents it from being mounted or formatted on this
 * node.
 */
static int open_disk_exclusively(struct qdisk_worker *w)
{
	int r, tries = 0;

	do
		r = qdisk_open(&w->disk, O_RDWR | O_EXCL);
	while (r == -EBUSY && pause_before_retry(&tries));
	w->slot.serial = w->state.serial = 0;
	/*
	 * The udev link may be missing, because `disk init` on another node has notified only that
	 * node's udev.
	 */
	if (r == -ENOENT && !w->udev_triggered &&
	    strncmp(w->disk.device, UDEV_LINKS, strlen(UDEV_LINKS)) == 0) {
		w->udev_triggered = true;
		udev_trigger_all_devices();
	}
	/*
	 * Flush anything that a failed write has left in the disk's cache, before the other copy of
	 * that record is written.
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
		return qdisk_fail(disk, -EPERM, "%.40s is a different quorum disk: its id is %s",
				  disk->device, qdisk_format_id(id, disk->label.id));
	return 0;
}

/*
 * Checks that the device still has this cluster's label. This is done in every I/O cycle, because
 * the disk may have been overwritten or replaced.
 */
static int verify_label(struct qdisk_worker *w)
{
	int r = qdisk_read_label(&w->disk);

	/*
	 * Do not give the usual advice to run `disk init`. The device used to be the quorum disk,
	 * and may now hold other data.
	 */
	if (r == -ENOENT)
		return qdisk_fail(&w->disk, r,
				  "%.40s is a different disk, or its label was overwritten",
				  w->disk.device);
	return r < 0 ? r : qdisk_verify_identity(&w->disk, w->quorum);
}

static int lock_open_and_verify_disk(struct qdisk_worker *w)
{
	int r = w->lock < 0 ? acquire_writer_lock(w) : 0;

	if (r >= 0 && w->disk.fd < 0)
		r = open_disk_exclusively(w);
	return r < 0 ? r : verify_label(w);
}

/* ---- writes ---- */

/*
 * Determines the bank and the serial number for the next write of a record. The bank with the last
 * completed write is never overwritten. One serial number is skipped, because an incomplete write
 * may have used that number.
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
	/*
	 * Other nodes also write poison pills, so the next bank for a pill is looked up each time
	 * instead of being cached.
	 */
	struct next_write shared_next = {0};
	uint8_t self = w->quorum->node;
	int r = task->state ? write_record(w, QDISK_KIND_STATE, self, &w->state, &state) : 0;

	if (r >= 0 && task->pill_target != NODE_NONE)
		r = write_record(w, QDISK_KIND_PILL, task->pill_target, &shared_next, &pill);
	if (r >= 0 && task->write)
		r = write_record(w, QDISK_KIND_SLOT, self, &w->slot, &slot);
	return r;
}

/* ---- reads ---- */

/*
 * Sets the error message for a record whose copies are both damaged, and returns -EBADMSG. Such a
 * record must not be treated as empty, because its last write is unknown (B2a).
 */
static int fail_damaged_record(struct qdisk_worker *w, const char *what, unsigned int node)
{
	return qdisk_fail(&w->disk, -EBADMSG, "%s of node %u on %.40s is damaged", what, node + 1,
			  w->disk.device);
}

/*
 * Returns whether the disk has lost acknowledged writes to this node's heartbeat slot (B3b). Either
 * the slot is older than this process's last write, or the serial numbers of its two copies, which
 * are written alternately, are more than 2 apart.
 */
static bool has_lost_writes(const struct qdisk_worker *w, const struct qdisk_newest *slot)
{
	uint64_t serial = slot->record.serial;

	return slot->status != QDISK_RECORD_DAMAGED &&
	       (serial < w->slot.written ||
		(slot->other_serial < serial && serial - slot->other_serial > 2));
}

/*
 * Reads the disk heartbeats of all nodes. A damaged slot of another node is an error. Damage to
 * this node's own slot is tolerated, but the node must then assume that it held the disk lock
 * before its daemon restarted. It must also assume that the lock is still valid (B9).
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
		r = qdisk_fail(&w->disk, -ESTALE, "%.48s has lost acknowledged writes",
			       w->disk.device);
	return r;
}

/*
 * Reads the poison pill addressed to this node. A damaged pill record is ignored, because it does
 * not prove that a pill was written (B13).
 */
static int read_poison_pill(struct qdisk_worker *w, struct qdisk_poison_pill *ret)
{
	struct qdisk_newest last;
	int r = qdisk_read_newest_record(&w->disk, QDISK_KIND_PILL, w->quorum->node, &last);

	if (r >= 0)
		*ret = last.record.pill;
	return r;
}

/* ---- messages with holdfastd ---- */

/*
 * Sends a reply to holdfastd. Errors are ignored, because a closed socket is noticed when the next
 * task is read.
 */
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
	int r = lock_open_and_verify_disk(w);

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

/*
 * Receives a task from holdfastd. If the task carries a saved state, that goes directly into the
 * write buffer. Returns the size of the message, 0 at EOF, or -errno.
 */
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
