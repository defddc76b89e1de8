/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * The program that works on the quorum disk, two of them as on two nodes, on a disk that fails in
 * every way at every call (root). A round that says "done" is done.
 */
#include "disk/quorum.h"
#include "tests/unit/faulty_disk.h"

#include "tests/unit/test.h"
#include "util/clock.h"

#include <sched.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define ID	    0x0123456789abcdefULL
#define SOON_S	    20
#define PROGRAMS    4 /* of which some have the same node */
#define INCARNATION 7

struct rig {
	struct faulty_disk *disk;
	char folder[64], path[80], lock[PROGRAMS][96];
	struct quorum quorum[PROGRAMS];
	int socket[PROGRAMS];
	pid_t pid[PROGRAMS];
	uint64_t sure; /* the number of the last beat of node 0 that was written for sure */
	uint32_t round;
};

static void put_label(struct rig *r, uint64_t id, const char *cluster)
{
	struct area_label label = {.id = id, .bytes = AREA_BYTES, .name = "q"};

	snprintf(label.cluster, sizeof label.cluster, "%s", cluster);
	area_encode_label(&label, r->disk->data);
}

static int setup(void **state)
{
	struct rig *r = calloc(1, sizeof *r);

	if (geteuid() != 0) {
		free(r);
		skip();
	}
	assert_int_equal(unshare(CLONE_NEWNS), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	strcpy(r->folder, "/tmp/hf-quorum-XXXXXX");
	assert_non_null(mkdtemp(r->folder));
	snprintf(r->path, sizeof r->path, "%s/disk", r->folder);
	r->disk = faulty_new(r->folder);
	assert_non_null(r->disk);
	put_label(r, ID, "demo");
	for (unsigned int i = 0; i < PROGRAMS; i++) {
		snprintf(r->lock[i], sizeof r->lock[i], "%s.%u", r->folder, i);
		r->quorum[i] = (struct quorum){.device = r->path,
					       .cluster = "demo",
					       .name = i ? "beta" : "alpha",
					       .lock = r->lock[i],
					       .id = ID,
					       .node = (uint8_t)i,
					       .n_nodes = PROGRAMS};
	}
	*state = r;
	return 0;
}

static void begin(struct rig *r, unsigned int i)
{
	const struct timeval soon = {.tv_sec = SOON_S};
	int pair[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair), 0);
	r->pid[i] = fork();
	assert_int_not_equal(r->pid[i], -1);
	if (r->pid[i] == 0) {
		for (unsigned int k = 0; k < PROGRAMS; k++)
			if (r->socket[k])
				(void)close(r->socket[k]);
		(void)close(pair[0]);
		_exit(quorum_serve(&r->quorum[i], pair[1]) < 0);
	}
	(void)close(pair[1]);
	(void)setsockopt(pair[0], SOL_SOCKET, SO_RCVTIMEO, &soon, sizeof soon);
	r->socket[i] = pair[0];
}

/* It ends by itself. */
static void end(struct rig *r, unsigned int i)
{
	int status = -1;

	if (!r->socket[i])
		return;
	(void)close(r->socket[i]);
	r->socket[i] = 0;
	assert_int_equal(waitpid(r->pid[i], &status, 0), r->pid[i]);
	assert_true(WIFSIGNALED(status) || WEXITSTATUS(status) == 0);
}

static int teardown(void **state)
{
	struct rig *r = *state;

	if (!r)
		return 0;
	r->disk->hangs = false;
	for (unsigned int i = 0; i < PROGRAMS; i++) {
		end(r, i);
		(void)unlink(r->lock[i]);
	}
	assert_int_equal(umount2(r->folder, MNT_DETACH), 0);
	(void)rmdir(r->folder);
	(void)munmap(r->disk, sizeof *r->disk);
	free(r);
	return 0;
}

/* ---- rounds ---- */

static uint8_t own_state[STATE_SLOT_BYTES], told_state[STATE_SLOT_BYTES];

static void order(struct rig *r, unsigned int i, const struct disk_task *task)
{
	struct disk_task copy = *task;
	struct iovec part[2] = {{&copy, sizeof copy}, {own_state, sizeof own_state}};
	const struct msghdr message = {.msg_iov = part, .msg_iovlen = task->state ? 2 : 1};

	copy.round = ++r->round;
	assert_true(sendmsg(r->socket[i], &message, MSG_NOSIGNAL) > 0);
}

/* Returns the nodes whose state was told; the last one is in told_state. */
static node_mask await(const struct rig *r, unsigned int i, struct disk_reply *ret)
{
	struct iovec part[2] = {{ret, sizeof *ret}, {told_state, sizeof told_state}};
	struct msghdr message = {.msg_iov = part, .msg_iovlen = 2};
	node_mask told = 0;

	for (;;) {
		ssize_t n = recvmsg(r->socket[i], &message, 0);

		assert_int_equal(ret->round, r->round);
		if (ret->kind == DISK_REPLY_DONE) {
			assert_int_equal(n, sizeof *ret);
			assert_true(ret->result == 0 || *ret->text);
			return told;
		}
		assert_int_equal(n, sizeof *ret + sizeof told_state);
		told |= node_bit(ret->node);
	}
}

static int go(struct rig *r, unsigned int i, const struct disk_task *task, struct disk_reply *ret)
{
	order(r, i, task);
	(void)await(r, i, ret);
	return ret->result;
}

static struct disk_task task_of(uint64_t number)
{
	return (struct disk_task){.write = true,
				  .order_to = NODE_NONE,
				  .timeout_us = 5000000,
				  .beat = {.incarnation = INCARNATION,
					   .number = number,
					   .claim = 32 * number,
					   .hold_us = 5000000,
					   .mode = NODE_MODE_ONLINE,
					   .fit = true}};
}

static const struct disk_task only_read = {.order_to = NODE_NONE, .timeout_us = 5000000};

#define assert_beat(a, b) assert_memory_equal(&(a), &(b), sizeof(struct disk_beat))

TEST(rounds, setup, teardown)
{
	struct rig *r = *state;
	struct disk_task task = task_of(1);
	struct disk_reply reply;

	begin(r, 0);
	begin(r, 1);
	assert_int_equal(go(r, 0, &only_read, &reply), 0);
	assert_int_equal(reply.beats[0].number, 0);
	assert_int_equal(r->disk->writes, 0);
	assert_int_equal(go(r, 0, &task, &reply), 0);
	assert_beat(reply.beats[0], task.beat);
	task.beat.incarnation = 9;
	task.order_to = 0;
	task.order = (struct disk_order){.incarnation = INCARNATION, .by = 1};
	assert_int_equal(go(r, 1, &task, &reply), 0);
	assert_int_equal(reply.beats[0].incarnation, INCARNATION);
	assert_int_equal(reply.beats[1].incarnation, 9);
	assert_int_equal(reply.order.incarnation, 0);
	assert_int_equal(go(r, 0, &only_read, &reply), 0);
	assert_int_equal(reply.order.incarnation, INCARNATION);
	assert_int_equal(reply.order.by, 1);
}

TEST(states, setup, teardown)
{
	struct rig *r = *state;
	struct disk_task task = task_of(1), asks = {.rows = true, .order_to = NODE_NONE};
	struct disk_reply reply;

	begin(r, 0);
	begin(r, 1);
	order(r, 1, &asks);
	assert_int_equal(await(r, 1, &reply), 0);
	task.state = true;
	for (unsigned int i = 1; i < 5; i++) {
		memset(own_state, (int)i, sizeof own_state);
		assert_int_equal(go(r, 0, &task, &reply), 0);
		order(r, 1, &asks);
		assert_int_equal(await(r, 1, &reply), node_bit(0));
		assert_int_equal(reply.result, 0);
		assert_memory_equal(own_state, told_state, sizeof own_state);
		order(r, 0, &asks);
		assert_int_equal(await(r, 0, &reply), 0); /* not its own */
	}
}

/* ---- the k-th call fails, for every k ---- */

static struct newest on_disk(const struct rig *r, enum area_kind kind)
{
	struct newest newest = {.found = AREA_EMPTY};

	for (unsigned int i = 0; i < 2; i++) {
		const uint8_t *place = r->disk->data + area_place_at(kind, 0, i);
		struct area_record record;

		if (area_decode(ID, kind, place, &record) == AREA_WHOLE &&
		    record.serial > newest.record.serial)
			newest = (struct newest){AREA_WHOLE, i, place, 0, record};
	}
	return newest;
}

/* Whatever has failed, what was written for sure is there, or what came after it. */
static void check_round(struct rig *r, const struct disk_task *task, const struct disk_reply *reply)
{
	const struct disk_beat newest = on_disk(r, AREA_SLOT).record.beat;

	if (reply->result == 0) {
		r->sure = task->beat.number;
		assert_beat(reply->beats[0], task->beat);
	}
	assert_in_range(newest.number, r->sure, task->beat.number);
	if (reply->result == 0 && task->state) {
		const struct newest last = on_disk(r, AREA_STATE);

		assert_int_equal(last.found, AREA_WHOLE);
		assert_memory_equal(r->disk->data + area_place_at(AREA_STATE, 0, last.place) +
					    AREA_BLOCK,
				    own_state, sizeof own_state);
	}
}

/* A life of rounds on an empty disk. Returns how many failed. */
static unsigned int live(struct rig *r)
{
	unsigned int failed = 0;

	memset(r->disk->data + AREA_BLOCK, 0, area_place_at(AREA_STATE, PROGRAMS, 0) - AREA_BLOCK);
	r->sure = 0;
	r->disk->calls = 0;
	begin(r, 0);
	for (unsigned int i = 1; i <= 6; i++) {
		struct disk_task task = task_of(i);
		struct disk_reply reply;

		task.state = i % 3 != 0;
		task.rows = i % 2;
		task.order_to = i == 4 ? 1 : NODE_NONE;
		memset(own_state, (int)i, sizeof own_state);
		failed += go(r, 0, &task, &reply) < 0;
		check_round(r, &task, &reply);
		assert_true(reply.result == 0 || strstr(reply.text, r->path));
	}
	end(r, 0);
	return failed;
}

/* The calls of a life without a fault. */
static unsigned int count_calls(struct rig *r)
{
	memset(r->disk->fail_at, 0, sizeof r->disk->fail_at);
	assert_int_equal(live(r), 0);
	return r->disk->calls;
}

TEST(every_call, setup, teardown)
{
	struct rig *r = *state;
	unsigned int n = count_calls(r), least;

	assert_true(n > 30);
	for (r->disk->fault = 0; r->disk->fault < FAULTY_KINDS; r->disk->fault++) {
		/* noise is read again, unless it hits the label */
		least = r->disk->fault != FAULTY_NOISE;
		for (r->disk->fail_at[0] = 1; r->disk->fail_at[0] <= n; r->disk->fail_at[0]++)
			assert_in_range(live(r), least, 1); /* and the next one works */
	}
}

/* One that fails, and another one soon after, when the disk has just been opened anew. */
TEST(two_calls, setup, teardown)
{
	struct rig *r = *state;
	unsigned int n = count_calls(r);

	r->disk->fault = FAULTY_TORN;
	for (unsigned int first = n / 3; first <= n / 2; first++)
		for (unsigned int second = first + 1; second <= first + 8; second++) {
			r->disk->fail_at[0] = first;
			r->disk->fail_at[1] = second;
			assert_in_range(live(r), 1, 2);
		}
}

/* ---- damage (rule B2a) ---- */

TEST(damage, setup, teardown)
{
	struct rig *r = *state;
	struct disk_task one = task_of(1), two = task_of(2);
	struct disk_reply reply;
	struct newest newest;
	uint64_t at;

	begin(r, 0);
	begin(r, 1);
	assert_int_equal(go(r, 0, &one, &reply), 0);
	assert_int_equal(go(r, 0, &two, &reply), 0);
	newest = on_disk(r, AREA_SLOT);
	at = area_place_at(AREA_SLOT, 0, newest.place);

	/* a write that node 0 did not finish: what it had finished before counts */
	r->disk->data[at + 300] ^= 1;
	assert_int_equal(go(r, 1, &only_read, &reply), 0);
	assert_beat(reply.beats[0], one.beat);
	r->disk->data[at + 300] ^= 1;
	r->disk->bad_at = at;
	r->disk->bad = ENODATA;
	assert_int_equal(go(r, 1, &only_read, &reply), 0);
	assert_beat(reply.beats[0], one.beat);
	/* any other error may hide the newest one */
	r->disk->bad = EIO;
	assert_int_equal(go(r, 1, &only_read, &reply), -EIO);
	r->disk->bad_at = 0;

	r->disk->data[at] ^= 1;
	r->disk->data[area_place_at(AREA_SLOT, 0, !newest.place)] ^= 1;
	assert_int_equal(go(r, 1, &only_read, &reply), -EBADMSG);
	assert_non_null(strstr(reply.text, "the slot of node 1 on /tmp/"));
	assert_int_equal(go(r, 0, &only_read, &reply), 0);
	assert_int_equal(reply.beats[0].incarnation, 0);
	assert_int_equal(reply.beats[0].hold_us, 5000000); /* it may have had one */
	assert_int_equal(go(r, 0, &one, &reply), 0);	   /* which mends it */
	assert_int_equal(go(r, 1, &only_read, &reply), 0);
	assert_beat(reply.beats[0], one.beat);
}

/* ---- older content (rule B3b) ---- */

/* Set back to a snapshot, at once or while it is away. */
static void set_back(struct rig *r, uint64_t number, bool away)
{
	static uint8_t snapshot[AREA_BYTES];
	struct disk_task task = task_of(number);
	struct disk_reply reply;

	for (unsigned int i = 0; i < 7; i++, task.beat.number++) {
		if (i == 3)
			memcpy(snapshot, r->disk->data, sizeof snapshot);
		assert_int_equal(go(r, 0, &task, &reply), 0);
	}
	memcpy(r->disk->data, snapshot, sizeof snapshot);
	r->disk->gone = away;
	if (away)
		assert_int_equal(go(r, 0, &task, &reply), -EIO);
	r->disk->gone = false;
	assert_int_equal(go(r, 0, &task, &reply), -ESTALE);
	assert_non_null(strstr(reply.text, "has lost what was written to it"));
	for (unsigned int i = 0; i < 4; i++, task.beat.number++)
		assert_int_equal(go(r, 0, &task, &reply), 0);
}

TEST(older, setup, teardown)
{
	struct rig *r = *state;

	begin(r, 0);
	set_back(r, 1, false);
	set_back(r, 20, true);
}

/* ---- a disk that hangs ---- */

TEST(hang, setup, teardown)
{
	const struct timespec step = {.tv_nsec = 1000000};
	struct rig *r = *state;
	struct disk_task old = task_of(1), new = task_of(2);
	struct disk_reply reply;
	unsigned int writes;

	begin(r, 0);
	assert_int_equal(go(r, 0, &old, &reply), 0);
	writes = r->disk->writes;
	r->disk->hangs = true;
	order(r, 0, &old);
	while (!r->disk->waits)
		(void)nanosleep(&step, NULL);

	r->quorum[2] = r->quorum[0]; /* the next one of this node */
	begin(r, 2);
	assert_int_equal(go(r, 2, &new, &reply), -EBUSY);
	assert_non_null(strstr(reply.text, "an earlier access to /tmp/"));
	assert_int_equal(kill(r->pid[0], SIGKILL), 0); /* which the kernel holds back */
	assert_int_equal(go(r, 2, &new, &reply), -EBUSY);
	assert_int_equal(r->disk->writes, writes);

	r->disk->hangs = false;
	end(r, 0);
	assert_int_equal(go(r, 2, &new, &reply), 0);
	assert_beat(reply.beats[0], new.beat);
}

TEST(away, setup, teardown)
{
	struct rig *r = *state;
	struct disk_task task = task_of(1);
	struct disk_reply reply;

	begin(r, 0);
	assert_int_equal(go(r, 0, &task, &reply), 0);
	r->disk->gone = true;
	assert_int_equal(go(r, 0, &task, &reply), -EIO);
	assert_int_equal(go(r, 0, &task, &reply), -ENXIO);
	assert_non_null(strstr(reply.text, "cannot open /tmp/"));
	r->disk->gone = false;
	assert_int_equal(go(r, 0, &task, &reply), 0);
}

/* ---- disks that are not to be written ---- */

static void expect_refused(struct rig *r, int result, const char *text)
{
	struct disk_task task = task_of(3);
	struct disk_reply reply;
	unsigned int writes = r->disk->writes;

	assert_int_equal(go(r, 0, &task, &reply), result);
	if (!strstr(reply.text, text) || !strstr(reply.text, r->path))
		fail_msg("it says: %s", reply.text);
	assert_int_equal(r->disk->writes, writes);
}

TEST(refused, setup, teardown)
{
	struct rig *r = *state;
	struct disk_task task = task_of(1);
	struct disk_reply reply;

	r->disk->read_only = true;
	begin(r, 0);
	expect_refused(r, -EROFS, "it is read-only");
	r->disk->read_only = false;
	assert_int_equal(go(r, 0, &task, &reply), 0);

	/* while it is in use */
	put_label(r, ID + 1, "demo");
	expect_refused(r, -EPERM, "is another quorum disk: its id is 0123456789abcdf0");
	put_label(r, ID, "other");
	expect_refused(r, -EPERM, "belongs to cluster other");
	put_label(r, ID, "demo");
	r->disk->data[40]++;
	expect_refused(r, -EBADMSG, "is damaged");
	memset(r->disk->data, 0, AREA_BLOCK);
	expect_refused(r, -ENOENT, "is another disk, or its label was overwritten");
	put_label(r, ID, "demo");
	r->disk->size /= 2;
	expect_refused(r, -ENOSPC, "is smaller than its label says");
	r->disk->size *= 2;
	assert_int_equal(go(r, 0, &task, &reply), 0);
}
