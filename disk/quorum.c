/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Rounds on the quorum disk (docs/disk.md, rules B1 to B3). Any call may hang for ever; then so
 * does this process, and its lock keeps the next one from writing. The agent takes no answer for a
 * failure.
 */
#include "disk/quorum.h"

#include "util/clock.h"
#include "util/why.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <time.h>

/* Tries for the lock and the disk, which a former process that is about to end may still have. */
#define TRIES  10
#define TRY_NS 50000000L

/* Where and as what the next record is written. */
struct next {
	uint64_t serial; /* 0: not known yet */
	unsigned int place;
	uint64_t written; /* the last one that is on the disk for sure; 0: none in this life */
};

struct worker {
	struct medium disk;
	uint8_t out[AREA_PLACE_MAX] __attribute__((aligned(AREA_BLOCK))); /* to be written */
	const struct quorum *quorum;
	uint64_t timeout_us; /* of the disk, by the newest task */
	int lock;	     /* -1: not ours */
	bool asked_udev;
	struct next slot, state;
};

/* ---- before anything is written ---- */

/* Waits before the next try. False: there were enough. */
static bool wait_again(int *tries)
{
	const struct timespec pause = {.tv_nsec = TRY_NS};

	return (*tries)++ < TRIES && nanosleep(&pause, NULL) == 0;
}

static int take_lock(struct worker *w)
{
	int tries = 0;
	_cleanup_close_ int fd = open(w->quorum->lock, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return medium_fail(&w->disk, -errno, "cannot open %.48s: %s", w->quorum->lock,
				   strerror(errno));
	while (flock(fd, LOCK_EX | LOCK_NB) < 0)
		if (errno != EWOULDBLOCK || !wait_again(&tries))
			return medium_fail(&w->disk, -EBUSY,
					   "an earlier access to %.40s still hangs",
					   w->quorum->device);
	w->lock = TAKE_FD(fd);
	return 0;
}

/* O_EXCL: whoever wants to mount or format it here is refused. */
static int open_disk(struct worker *w)
{
	int r, tries = 0;

	do
		r = medium_open(&w->disk, O_RDWR | O_EXCL);
	while (r == -EBUSY && wait_again(&tries));
	w->slot.serial = w->state.serial = 0;
	/* `disk init` on another node has told only that node's udev */
	if (r == -ENOENT && !w->asked_udev &&
	    strncmp(w->disk.device, UDEV_LINKS, strlen(UDEV_LINKS)) == 0) {
		w->asked_udev = true;
		udev_look_at_all();
	}
	/* what a failed write has left in its cache comes before the other place is written */
	if (r >= 0 && fdatasync(w->disk.fd) < 0)
		return medium_fail(&w->disk, -errno, "cannot write to %.48s: %s", w->disk.device,
				   strerror(errno));
	return r;
}

int quorum_compare(struct medium *m, const struct quorum *q)
{
	char id[AREA_ID_SIZE];

	if (strcmp(m->label.cluster, q->cluster) != 0)
		return medium_fail(m, -EPERM, "%.40s belongs to cluster %s", m->device,
				   m->label.cluster);
	if (m->label.id != q->id)
		return medium_fail(m, -EPERM, "%.40s is another quorum disk: its id is %s",
				   m->device, area_format_id(id, m->label.id));
	return 0;
}

/* Each time: somebody may have put something else there. */
static int look_at_label(struct worker *w)
{
	int r = medium_look(&w->disk);

	if (r == -ENOENT) /* it was a quorum disk: no advice to run `disk init` on what is there */
		return medium_fail(&w->disk, r,
				   "%.40s is another disk, or its label was overwritten",
				   w->disk.device);
	return r < 0 ? r : quorum_compare(&w->disk, w->quorum);
}

static int begin(struct worker *w)
{
	int r = w->lock < 0 ? take_lock(w) : 0;

	if (r >= 0 && w->disk.fd < 0)
		r = open_disk(w);
	return r < 0 ? r : look_at_label(w);
}

/* ---- writes ---- */

/* The place of the last finished write is left alone. One that did not finish may have had the next
 * number. */
static int find_next(struct worker *w, enum area_kind kind, unsigned int node, struct next *next)
{
	struct newest last;
	int r = medium_newest(&w->disk, kind, node, &last);

	if (r < 0)
		return r;
	next->serial =
		(last.record.serial > next->written ? last.record.serial : next->written) + 2;
	next->place = last.found == AREA_WHOLE ? !last.place : 0;
	return 0;
}

static int put(struct worker *w, enum area_kind kind, unsigned int node, struct next *next,
	       struct area_record *record)
{
	int r = next->serial ? 0 : find_next(w, kind, node, next);

	if (r < 0)
		return r;
	record->serial = next->serial;
	record->wall_us = clock_wall_us();
	record->timeout_us = w->timeout_us;
	(void)snprintf(record->writer, sizeof record->writer, "%s", w->quorum->name);
	area_encode(w->quorum->id, kind, record, w->out);
	r = medium_write(&w->disk, area_place_at(kind, node, next->place), w->out,
			 area_place_bytes(kind));
	if (r < 0)
		return r;
	next->written = next->serial++;
	next->place = !next->place;
	return 0;
}

static int write_all(struct worker *w, const struct disk_task *task)
{
	struct area_record state = {0}, order = {.order = task->order}, slot = {.beat = task->beat};
	struct next of_others = {0}; /* whoever else writes there */
	uint8_t self = w->quorum->node;
	int r = task->state ? put(w, AREA_STATE, self, &w->state, &state) : 0;

	if (r >= 0 && task->order_to != NODE_NONE)
		r = put(w, AREA_ORDER, task->order_to, &of_others, &order);
	if (r >= 0 && task->write)
		r = put(w, AREA_SLOT, self, &w->slot, &slot);
	return r;
}

/* ---- reads ---- */

/* Rule B2a: somebody may have written there what nobody can read any more. */
static int damaged(struct worker *w, const char *what, unsigned int node)
{
	return medium_fail(&w->disk, -EBADMSG, "%s of node %u on %.40s is damaged", what, node + 1,
			   w->disk.device);
}

/* Rule B3b. The two places are written in turn, with serials that are 1 or 2 apart. */
static bool is_older(const struct worker *w, const struct newest *slot)
{
	uint64_t serial = slot->record.serial;

	return slot->found != AREA_DAMAGED &&
	       (serial < w->slot.written || (slot->former < serial && serial - slot->former > 2));
}

/* A node can do without its own slot if that is damaged: it only has to assume that a hold of its
 * last life still lasts (rule B9). */
static int read_slots(struct worker *w, struct disk_beat beats[NODES_MAX])
{
	const struct quorum *q = w->quorum;
	struct newest slots[NODES_MAX];
	int r = medium_slots(&w->disk, q->n_nodes, slots);

	for (unsigned int node = 0; r >= 0 && node < q->n_nodes; node++) {
		beats[node] = slots[node].record.beat;
		if (slots[node].found == AREA_DAMAGED && node == q->node)
			beats[node].hold_us = w->timeout_us;
		else if (slots[node].found == AREA_DAMAGED)
			r = damaged(w, "the slot", node);
	}
	if (r >= 0 && is_older(w, &slots[q->node]))
		r = medium_fail(&w->disk, -ESTALE, "%.48s has lost what was written to it",
				w->disk.device);
	return r;
}

/* An order that is damaged counts as none: it is no proof either way (rule B13). */
static int read_order(struct worker *w, struct disk_order *ret)
{
	struct newest last;
	int r = medium_newest(&w->disk, AREA_ORDER, w->quorum->node, &last);

	if (r >= 0)
		*ret = last.record.order;
	return r;
}

/* ---- the agent ---- */

/* The end of the socket is seen when the next task is awaited. */
static void answer(int socket, const struct disk_reply *reply, const uint8_t *state)
{
	struct iovec part[2] = {{(void *)(uintptr_t)reply, sizeof *reply},
				{(void *)(uintptr_t)state, STATE_SLOT_BYTES}};
	const struct msghdr message = {.msg_iov = part, .msg_iovlen = state ? 2 : 1};

	(void)sendmsg(socket, &message, MSG_NOSIGNAL);
}

static int tell_states(struct worker *w, int socket, uint32_t round)
{
	for (uint8_t node = 0; node < w->quorum->n_nodes; node++) {
		struct disk_reply reply = {.round = round, .kind = DISK_REPLY_ROWS, .node = node};
		struct newest last;
		int r = node == w->quorum->node ? 0
						: medium_newest(&w->disk, AREA_STATE, node, &last);

		if (r < 0)
			return r;
		if (node == w->quorum->node || last.found == AREA_EMPTY)
			continue;
		if (last.found == AREA_DAMAGED)
			return damaged(w, "the state", node);
		answer(socket, &reply, last.bytes + AREA_BLOCK);
	}
	return 0;
}

static void do_round(struct worker *w, int socket, const struct disk_task *task)
{
	struct disk_reply reply = {.round = task->round, .kind = DISK_REPLY_DONE};
	int r = begin(w);

	w->timeout_us = task->timeout_us;
	if (r >= 0)
		r = write_all(w, task);
	if (r >= 0)
		r = read_slots(w, reply.beats);
	if (r >= 0)
		r = read_order(w, &reply.order);
	if (r >= 0 && task->rows)
		r = tell_states(w, socket, task->round);
	if (r < 0) {
		medium_close(&w->disk);
		(void)snprintf(reply.text, sizeof reply.text, "%.*s", DISK_TEXT_SIZE - 1,
			       w->disk.why);
	}
	reply.result = r < 0 ? r : 0;
	answer(socket, &reply, NULL);
}

/* The state of a task is put where it will be written from. 0: there is none any more. */
static ssize_t await_task(struct worker *w, int socket, struct disk_task *ret)
{
	struct iovec part[2] = {{ret, sizeof *ret}, {w->out + AREA_BLOCK, STATE_SLOT_BYTES}};
	struct msghdr message = {.msg_iov = part, .msg_iovlen = 2};
	ssize_t n = recvmsg(socket, &message, 0);

	if (n == 0 || (n < 0 && errno == ECONNRESET))
		return 0;
	if (n < 0)
		return -errno;
	return n == (ssize_t)(sizeof *ret + (ret->state ? STATE_SLOT_BYTES : 0)) ? n : -EBADMSG;
}

int quorum_serve(const struct quorum *quorum, int socket)
{
	static struct worker w;
	struct disk_task task = {0};
	ssize_t n;

	w.quorum = quorum;
	w.disk.device = quorum->device;
	w.disk.fd = w.lock = -1;
	while ((n = await_task(&w, socket, &task)) > 0)
		do_round(&w, socket, &task);
	medium_close(&w.disk);
	return (int)n;
}
