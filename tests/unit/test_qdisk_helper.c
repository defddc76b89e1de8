/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/*
 * Tests the quorum disk helper, with two instances that stand for two nodes, on a disk that can
 * fail in every way at every call. A cycle that reports success must have taken effect. Requires
 * root.
 */
#include "disk/quorum/quorum.h"
#include "tests/unit/faulty_disk.h"

#include "tests/unit/test.h"
#include "lib/util/clock.h"

#include <sched.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define ID		0x0123456789abcdefULL
#define REPLY_TIMEOUT_S 20
#define N_HELPERS	4 /* Several helpers may belong to the same node. */
#define INCARNATION	7

struct fixture {
	struct faulty_disk *disk;
	char directory[64], path[80], lock[N_HELPERS][96];
	struct qdisk_settings quorum[N_HELPERS];
	int socket[N_HELPERS];
	pid_t pid[N_HELPERS];
	/* Number of node 0's latest heartbeat that is known to be written. */
	uint64_t last_written;
	uint32_t round;
};

static void write_label(struct fixture *r, uint64_t id, const char *cluster)
{
	struct qdisk_label label = {.id = id, .bytes = QDISK_BYTES, .name = "q"};

	snprintf(label.cluster, sizeof label.cluster, "%s", cluster);
	qdisk_encode_label(&label, r->disk->data);
}

static int setup(void **state)
{
	struct fixture *r = calloc(1, sizeof *r);

	if (geteuid() != 0) {
		free(r);
		skip();
	}
	assert_int_equal(unshare(CLONE_NEWNS), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	strcpy(r->directory, "/tmp/hf-quorum-XXXXXX");
	assert_non_null(mkdtemp(r->directory));
	snprintf(r->path, sizeof r->path, "%s/disk", r->directory);
	r->disk = faulty_new(r->directory);
	assert_non_null(r->disk);
	write_label(r, ID, "demo");
	for (unsigned int i = 0; i < N_HELPERS; i++) {
		snprintf(r->lock[i], sizeof r->lock[i], "%s.%u", r->directory, i);
		r->quorum[i] = (struct qdisk_settings){.device = r->path,
						       .cluster = "demo",
						       .name = i ? "beta" : "alpha",
						       .lock = r->lock[i],
						       .id = ID,
						       .node = (uint8_t)i,
						       .n_nodes = N_HELPERS};
	}
	*state = r;
	return 0;
}

static void start_helper(struct fixture *r, unsigned int i)
{
	const struct timeval soon = {.tv_sec = REPLY_TIMEOUT_S};
	int pair[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair), 0);
	r->pid[i] = fork();
	assert_int_not_equal(r->pid[i], -1);
	if (r->pid[i] == 0) {
		for (unsigned int k = 0; k < N_HELPERS; k++)
			if (r->socket[k])
				(void)close(r->socket[k]);
		(void)close(pair[0]);
		_exit(qdisk_serve_daemon(&r->quorum[i], pair[1]) < 0);
	}
	(void)close(pair[1]);
	(void)setsockopt(pair[0], SOL_SOCKET, SO_RCVTIMEO, &soon, sizeof soon);
	r->socket[i] = pair[0];
}

/* Closes the helper's socket, and checks that the helper then exits. */
static void stop_helper(struct fixture *r, unsigned int i)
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
	struct fixture *r = *state;

	if (!r)
		return 0;
	r->disk->hangs = false;
	for (unsigned int i = 0; i < N_HELPERS; i++) {
		stop_helper(r, i);
		(void)unlink(r->lock[i]);
	}
	assert_int_equal(umount2(r->directory, MNT_DETACH), 0);
	(void)rmdir(r->directory);
	(void)munmap(r->disk, sizeof *r->disk);
	free(r);
	return 0;
}

/* ---- I/O cycles ---- */

static uint8_t local_state[STATE_SLOT_BYTES], received_state[STATE_SLOT_BYTES];

static void send_task(struct fixture *r, unsigned int i, const struct qdisk_task *task)
{
	struct qdisk_task copy = *task;
	struct iovec part[2] = {{&copy, sizeof copy}, {local_state, sizeof local_state}};
	const struct msghdr message = {.msg_iov = part, .msg_iovlen = task->state ? 2 : 1};

	copy.cycle = ++r->round;
	assert_true(sendmsg(r->socket[i], &message, MSG_NOSIGNAL) > 0);
}

/*
 * Waits for the end of the cycle. Returns the nodes whose state was received; the last of these
 * states is in received_state.
 */
static node_mask await_reply(const struct fixture *r, unsigned int i, struct qdisk_reply *ret)
{
	struct iovec part[2] = {{ret, sizeof *ret}, {received_state, sizeof received_state}};
	struct msghdr message = {.msg_iov = part, .msg_iovlen = 2};
	node_mask received = 0;

	for (;;) {
		ssize_t n = recvmsg(r->socket[i], &message, 0);

		assert_int_equal(ret->cycle, r->round);
		if (ret->kind == QDISK_REPLY_DONE) {
			assert_int_equal(n, sizeof *ret);
			assert_true(ret->result == 0 || *ret->text);
			return received;
		}
		assert_int_equal(n, sizeof *ret + sizeof received_state);
		received |= node_bit(ret->node);
	}
}

static int run_cycle(struct fixture *r, unsigned int i, const struct qdisk_task *task,
		     struct qdisk_reply *ret)
{
	send_task(r, i, task);
	(void)await_reply(r, i, ret);
	return ret->result;
}

static struct qdisk_task make_write_task(uint64_t number)
{
	return (struct qdisk_task){.write = true,
				   .pill_target = NODE_NONE,
				   .timeout_us = 5000000,
				   .heartbeat = {.incarnation = INCARNATION,
						 .number = number,
						 .claim = 32 * number,
						 .lock_us = 5000000,
						 .mode = NODE_MODE_ONLINE,
						 .eligible = true}};
}

static const struct qdisk_task read_only_task = {.pill_target = NODE_NONE, .timeout_us = 5000000};

#define assert_beat(a, b) assert_memory_equal(&(a), &(b), sizeof(struct qdisk_heartbeat))

TEST(cycles_exchange_heartbeats, setup, teardown)
{
	struct fixture *r = *state;
	struct qdisk_task task = make_write_task(1);
	struct qdisk_reply reply;

	start_helper(r, 0);
	start_helper(r, 1);
	assert_int_equal(run_cycle(r, 0, &read_only_task, &reply), 0);
	assert_int_equal(reply.heartbeats[0].number, 0);
	assert_int_equal(r->disk->writes, 0);
	assert_int_equal(run_cycle(r, 0, &task, &reply), 0);
	assert_beat(reply.heartbeats[0], task.heartbeat);
	task.heartbeat.incarnation = 9;
	task.pill_target = 0;
	task.pill = (struct qdisk_poison_pill){.incarnation = INCARNATION, .by = 1};
	assert_int_equal(run_cycle(r, 1, &task, &reply), 0);
	assert_int_equal(reply.heartbeats[0].incarnation, INCARNATION);
	assert_int_equal(reply.heartbeats[1].incarnation, 9);
	assert_int_equal(reply.pill.incarnation, 0);
	assert_int_equal(run_cycle(r, 0, &read_only_task, &reply), 0);
	assert_int_equal(reply.pill.incarnation, INCARNATION);
	assert_int_equal(reply.pill.by, 1);
}

TEST(state_reaches_other_node, setup, teardown)
{
	struct fixture *r = *state;
	struct qdisk_task task = make_write_task(1),
			  read_states = {.read_records = true, .pill_target = NODE_NONE};
	struct qdisk_reply reply;

	start_helper(r, 0);
	start_helper(r, 1);
	send_task(r, 1, &read_states);
	assert_int_equal(await_reply(r, 1, &reply), 0);
	task.state = true;
	for (unsigned int i = 1; i < 5; i++) {
		memset(local_state, (int)i, sizeof local_state);
		assert_int_equal(run_cycle(r, 0, &task, &reply), 0);
		send_task(r, 1, &read_states);
		assert_int_equal(await_reply(r, 1, &reply), node_bit(0));
		assert_int_equal(reply.result, 0);
		assert_memory_equal(local_state, received_state, sizeof local_state);
		send_task(r, 0, &read_states);
		/* A node does not receive its own state. */
		assert_int_equal(await_reply(r, 0, &reply), 0);
	}
}

/* A cache would hide the other nodes' heartbeats, or lose this node's claim in a power cut. */
TEST(io_bypasses_all_caches, setup, teardown)
{
	static struct qdisk_device disk;
	struct fixture *r = *state;
	int flags;

	disk.device = r->path;
	assert_int_equal(qdisk_open(&disk, O_RDWR), 0);
	flags = fcntl(disk.fd, F_GETFL);
	qdisk_close(&disk);
	assert_int_equal(flags & (O_DIRECT | O_DSYNC), O_DIRECT | O_DSYNC);
}

/* A failed write of the previous helper may still be in the disk's cache. */
TEST(disk_is_flushed_when_it_is_opened, setup, teardown)
{
	struct fixture *r = *state;
	struct qdisk_reply reply;

	r->disk->fail_at[0] = 1;
	start_helper(r, 0);
	assert_int_equal(run_cycle(r, 0, &read_only_task, &reply), -EIO);
	assert_non_null(strstr(reply.text, "cannot write to"));
}

/* ---- the k-th call fails, for every k ---- */

static struct qdisk_newest newest_record_on_disk(const struct fixture *r,
						 enum qdisk_record_kind kind)
{
	struct qdisk_newest newest = {.status = QDISK_RECORD_EMPTY};

	for (unsigned int i = 0; i < 2; i++) {
		const uint8_t *place = r->disk->data + qdisk_bank_offset(kind, 0, i);
		struct qdisk_record record;

		if (qdisk_decode_record(ID, kind, place, &record) == QDISK_RECORD_VALID &&
		    record.serial > newest.record.serial)
			newest = (struct qdisk_newest){QDISK_RECORD_VALID, i, place, 0, record};
	}
	return newest;
}

/* Checks that, regardless of faults, the disk holds the last confirmed write or a later one. */
static void check_cycle_durability(struct fixture *r, const struct qdisk_task *task,
				   const struct qdisk_reply *reply)
{
	const struct qdisk_heartbeat newest =
		newest_record_on_disk(r, QDISK_KIND_SLOT).record.heartbeat;

	if (reply->result == 0) {
		r->last_written = task->heartbeat.number;
		assert_beat(reply->heartbeats[0], task->heartbeat);
	}
	assert_in_range(newest.number, r->last_written, task->heartbeat.number);
	if (reply->result == 0 && task->state) {
		const struct qdisk_newest last = newest_record_on_disk(r, QDISK_KIND_STATE);

		assert_int_equal(last.status, QDISK_RECORD_VALID);
		assert_memory_equal(r->disk->data +
					    qdisk_bank_offset(QDISK_KIND_STATE, 0, last.bank) +
					    QDISK_BLOCK,
				    local_state, sizeof local_state);
	}
}

/* Runs a new helper for six cycles on an empty disk. Returns the number of cycles that failed. */
static unsigned int run_helper_lifetime(struct fixture *r)
{
	unsigned int failed = 0;

	memset(r->disk->data + QDISK_BLOCK, 0,
	       qdisk_bank_offset(QDISK_KIND_STATE, N_HELPERS, 0) - QDISK_BLOCK);
	r->last_written = 0;
	r->disk->calls = 0;
	start_helper(r, 0);
	for (unsigned int i = 1; i <= 6; i++) {
		struct qdisk_task task = make_write_task(i);
		struct qdisk_reply reply;

		task.state = i % 3 != 0;
		task.read_records = i % 2;
		task.pill_target = i == 4 ? 1 : NODE_NONE;
		memset(local_state, (int)i, sizeof local_state);
		failed += run_cycle(r, 0, &task, &reply) < 0;
		check_cycle_durability(r, &task, &reply);
		assert_true(reply.result == 0 || strstr(reply.text, r->path));
	}
	stop_helper(r, 0);
	return failed;
}

/* Returns the number of I/O calls in a run without faults. */
static unsigned int count_calls(struct fixture *r)
{
	memset(r->disk->fail_at, 0, sizeof r->disk->fail_at);
	assert_int_equal(run_helper_lifetime(r), 0);
	return r->disk->calls;
}

TEST(fault_in_every_call, setup, teardown)
{
	struct fixture *r = *state;
	unsigned int n = count_calls(r), least;

	assert_true(n > 30);
	for (r->disk->fault = 0; r->disk->fault < FAULTY_KINDS; r->disk->fault++) {
		/* A corrupt read is retried, unless it affects the label. */
		least = r->disk->fault != FAULTY_NOISE;
		for (r->disk->fail_at[0] = 1; r->disk->fail_at[0] <= n; r->disk->fail_at[0]++)
			/* Only one cycle may fail. */
			assert_in_range(run_helper_lifetime(r), least, 1);
	}
}

/* A second fault follows soon after the first, when the disk has just been reopened. */
TEST(two_faults_in_succession, setup, teardown)
{
	struct fixture *r = *state;
	unsigned int n = count_calls(r);

	r->disk->fault = FAULTY_TORN;
	for (unsigned int first = n / 3; first <= n / 2; first++)
		for (unsigned int second = first + 1; second <= first + 8; second++) {
			r->disk->fail_at[0] = first;
			r->disk->fail_at[1] = second;
			assert_in_range(run_helper_lifetime(r), 1, 2);
		}
}

/* ---- corruption (B2a) ---- */

TEST(corrupt_slot_falls_back_to_older, setup, teardown)
{
	struct fixture *r = *state;
	struct qdisk_task one = make_write_task(1), two = make_write_task(2);
	struct qdisk_reply reply;
	struct qdisk_newest newest;
	uint64_t at;

	start_helper(r, 0);
	start_helper(r, 1);
	assert_int_equal(run_cycle(r, 0, &one, &reply), 0);
	assert_int_equal(run_cycle(r, 0, &two, &reply), 0);
	newest = newest_record_on_disk(r, QDISK_KIND_SLOT);
	at = qdisk_bank_offset(QDISK_KIND_SLOT, 0, newest.bank);

	/*
	 * If a write of node 0 is torn, readers fall back to that node's previous complete write.
	 */
	r->disk->data[at + 300] ^= 1;
	assert_int_equal(run_cycle(r, 1, &read_only_task, &reply), 0);
	assert_beat(reply.heartbeats[0], one.heartbeat);
	r->disk->data[at + 300] ^= 1;
	r->disk->bad_at = at;
	r->disk->bad = ENODATA;
	assert_int_equal(run_cycle(r, 1, &read_only_task, &reply), 0);
	assert_beat(reply.heartbeats[0], one.heartbeat);
	/* Any other read error may hide the newest record, so the cycle fails. */
	r->disk->bad = EIO;
	assert_int_equal(run_cycle(r, 1, &read_only_task, &reply), -EIO);
	r->disk->bad_at = 0;

	r->disk->data[at] ^= 1;
	r->disk->data[qdisk_bank_offset(QDISK_KIND_SLOT, 0, !newest.bank)] ^= 1;
	assert_int_equal(run_cycle(r, 1, &read_only_task, &reply), -EBADMSG);
	assert_non_null(strstr(reply.text, "the slot of node 1 on /tmp/"));
	assert_int_equal(run_cycle(r, 0, &read_only_task, &reply), 0);
	assert_int_equal(reply.heartbeats[0].incarnation, 0);
	/* The slot counts as locked, because the node may have held the disk lock. */
	assert_int_equal(reply.heartbeats[0].lock_us, 5000000);
	assert_int_equal(run_cycle(r, 0, &one, &reply), 0); /* This repairs the slot. */
	assert_int_equal(run_cycle(r, 1, &read_only_task, &reply), 0);
	assert_beat(reply.heartbeats[0], one.heartbeat);
}

/* A node must not continue without knowing the other node's decisions (B12). */
TEST(damaged_state_of_a_peer_fails_the_cycle, setup, teardown)
{
	const struct qdisk_task read_states = {.read_records = true, .pill_target = NODE_NONE};
	struct fixture *r = *state;
	struct qdisk_reply reply;

	for (unsigned int bank = 0; bank < 2; bank++)
		memset(r->disk->data + qdisk_bank_offset(QDISK_KIND_STATE, 0, bank), 'x',
		       QDISK_BLOCK);
	start_helper(r, 1);
	assert_int_equal(run_cycle(r, 1, &read_states, &reply), -EBADMSG);
	assert_non_null(strstr(reply.text, "the state of node 1"));
}

/* ---- stale contents (B3b) ---- */

/* Rolls the disk back to a snapshot, either while it is in use or while it is unavailable. */
static void check_snapshot_rollback(struct fixture *r, uint64_t number, bool unavailable)
{
	static uint8_t snapshot[QDISK_BYTES];
	struct qdisk_task task = make_write_task(number);
	struct qdisk_reply reply;

	for (unsigned int i = 0; i < 7; i++, task.heartbeat.number++) {
		if (i == 3)
			memcpy(snapshot, r->disk->data, sizeof snapshot);
		assert_int_equal(run_cycle(r, 0, &task, &reply), 0);
	}
	memcpy(r->disk->data, snapshot, sizeof snapshot);
	r->disk->gone = unavailable;
	if (unavailable)
		assert_int_equal(run_cycle(r, 0, &task, &reply), -EIO);
	r->disk->gone = false;
	assert_int_equal(run_cycle(r, 0, &task, &reply), -ESTALE);
	assert_non_null(strstr(reply.text, "has lost acknowledged writes"));
	for (unsigned int i = 0; i < 4; i++, task.heartbeat.number++)
		assert_int_equal(run_cycle(r, 0, &task, &reply), 0);
}

TEST(rolled_back_disk_is_detected, setup, teardown)
{
	struct fixture *r = *state;

	start_helper(r, 0);
	check_snapshot_rollback(r, 1, false);
	check_snapshot_rollback(r, 20, true);
}

/* ---- a disk that hangs ---- */

TEST(hanging_helper_blocks_successor, setup, teardown)
{
	const struct timespec step = {.tv_nsec = 1000000};
	struct fixture *r = *state;
	struct qdisk_task old = make_write_task(1), new = make_write_task(2);
	struct qdisk_reply reply;
	unsigned int writes;

	start_helper(r, 0);
	assert_int_equal(run_cycle(r, 0, &old, &reply), 0);
	writes = r->disk->writes;
	r->disk->hangs = true;
	send_task(r, 0, &old);
	while (!r->disk->waits)
		(void)nanosleep(&step, NULL);

	r->quorum[2] = r->quorum[0]; /* Start the next helper of the same node. */
	start_helper(r, 2);
	assert_int_equal(run_cycle(r, 2, &new, &reply), -EBUSY);
	assert_non_null(strstr(reply.text, "earlier I/O to /tmp/"));
	/* The process cannot die while its I/O hangs. */
	assert_int_equal(kill(r->pid[0], SIGKILL), 0);
	assert_int_equal(run_cycle(r, 2, &new, &reply), -EBUSY);
	assert_int_equal(r->disk->writes, writes);

	r->disk->hangs = false;
	stop_helper(r, 0);
	assert_int_equal(run_cycle(r, 2, &new, &reply), 0);
	assert_beat(reply.heartbeats[0], new.heartbeat);
}

TEST(recovers_when_disk_returns, setup, teardown)
{
	struct fixture *r = *state;
	struct qdisk_task task = make_write_task(1);
	struct qdisk_reply reply;

	start_helper(r, 0);
	assert_int_equal(run_cycle(r, 0, &task, &reply), 0);
	r->disk->gone = true;
	assert_int_equal(run_cycle(r, 0, &task, &reply), -EIO);
	assert_int_equal(run_cycle(r, 0, &task, &reply), -ENXIO);
	assert_non_null(strstr(reply.text, "cannot open /tmp/"));
	r->disk->gone = false;
	assert_int_equal(run_cycle(r, 0, &task, &reply), 0);
}

/* ---- disks that must not be written ---- */

static void expect_rejected(struct fixture *r, int result, const char *text)
{
	struct qdisk_task task = make_write_task(3);
	struct qdisk_reply reply;
	unsigned int writes = r->disk->writes;

	assert_int_equal(run_cycle(r, 0, &task, &reply), result);
	if (!strstr(reply.text, text) || !strstr(reply.text, r->path))
		fail_msg("it says: %s", reply.text);
	assert_int_equal(r->disk->writes, writes);
}

TEST(wrong_disk_is_never_written, setup, teardown)
{
	struct fixture *r = *state;
	struct qdisk_task task = make_write_task(1);
	struct qdisk_reply reply;

	r->disk->read_only = true;
	start_helper(r, 0);
	expect_rejected(r, -EROFS, "it is read-only");
	r->disk->read_only = false;
	assert_int_equal(run_cycle(r, 0, &task, &reply), 0);

	/* The label changes while the disk is in use. */
	write_label(r, ID + 1, "demo");
	expect_rejected(r, -EPERM, "is a different quorum disk: its id is 0123456789abcdf0");
	write_label(r, ID, "other");
	expect_rejected(r, -EPERM, "belongs to cluster other");
	write_label(r, ID, "demo");
	r->disk->data[40]++;
	expect_rejected(r, -EBADMSG, "is damaged");
	memset(r->disk->data, 0, QDISK_BLOCK);
	expect_rejected(r, -ENOENT, "is a different disk, or its label was overwritten");
	write_label(r, ID, "demo");
	r->disk->size /= 2;
	expect_rejected(r, -ENOSPC, "is smaller than the size recorded");
	r->disk->size *= 2;
	assert_int_equal(run_cycle(r, 0, &task, &reply), 0);
}
